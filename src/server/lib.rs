//! The ways in: gRPC and HTTP, SMTP, SQL, the events of providers, and the console.

pub mod api;
pub mod clients;
pub mod console;
pub mod contract;
pub mod event_receiver;
mod refusal;
pub mod sql_intake;
pub mod submission;
pub mod web;
