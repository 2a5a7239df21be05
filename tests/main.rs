//! The integration tests, in one program so that they are linked once.

#![allow(clippy::unwrap_used, clippy::print_stderr)]

mod access;
mod api;
mod bad_input;
mod bench;
mod checks;
mod cli;
mod config;
mod connect;
mod console;
mod database;
mod deploy;
mod dispatch;
mod documents;
mod endurance;
mod events;
mod faults;
mod gateway;
mod map;
mod model;
mod outbox;
mod peers;
mod pooling;
mod providers;
mod readiness;
mod released;
mod reload;
mod routing;
mod sandbox;
mod smtp;
mod sql_intake;
mod submission;
mod support;
mod telemetry;
mod web;
