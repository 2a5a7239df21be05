//! The ways in: gRPC and HTTP, SMTP, SQL, and the events of providers.
//!
//! Begin with [`api`], which has the tonic services. [`submission`] and [`sql_intake`] pass their emails to the same
//! intake. [`contract`] converts between the protobuf types and those of the other crates.

pub mod api;
pub mod clients;
pub mod contract;
pub mod event_receiver;
mod refusal;
pub mod sql_intake;
pub mod submission;
pub mod web;
mod wrong_protocol;
