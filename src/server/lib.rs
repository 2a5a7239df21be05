//! The ways in: gRPC and HTTP, SMTP, the events of providers, and the port for operators.
//!
//! Begin with [`api`], which has the tonic services. [`submission`] passes its emails to the same intake.
//! [`contract`] converts between the protobuf types and those of the other crates.

pub mod api;
pub mod clients;
pub mod contract;
pub mod event_receiver;
mod refusal;
pub mod submission;
pub mod web;
mod wrong_protocol;
