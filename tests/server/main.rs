//! The ways in: gRPC, HTTP, SMTP and SQL, and the ports for operators.

#![allow(clippy::unwrap_used, clippy::print_stderr)]

mod access;
mod api;
mod bad_input;
mod connect;
mod console;
mod content;
mod openapi;
mod process;
mod public_port;
mod readiness;
mod repairs;
mod sql_intake;
mod submission;
mod tracking;
mod web;
mod wrong_protocol;
