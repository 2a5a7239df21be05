//! The ways in: gRPC and HTTP, SMTP, SQL, the events of providers, and the console.

pub mod api;
pub mod clients;
pub(crate) mod console;
pub(crate) mod contract;
pub(crate) mod event_receiver;
pub(crate) mod refusal;
pub mod sql_intake;
pub mod submission;
pub(crate) mod web;
