//! The API, by gRPC and as JSON over HTTP: connections, authentication, the services, and their status codes.
//!
//! [`postrider_intake`] accepts emails, and [`postrider_operations::operator`] carries out the calls of operators. No
//! call waits for a provider.

mod batch_status;
mod body_drainer;
mod connect;
mod connections;
mod context;
mod email_service;
mod errors;
mod event_cursor;
mod health;
mod idempotency_header;
mod layers;
mod operator_service;
mod request_body;
mod send_call;
mod sensitive_header;
mod server;
mod stream_events;
mod watch_status;

pub use context::{ApiContext, CLIENT_ID};
pub use health::GrpcHealth;
pub use layers::public_paths::PublicPaths;
pub use server::{Api, ServeError};
