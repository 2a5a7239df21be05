//! The adapters, each against a real peer.

mod gateway;
pub mod http_api;
pub mod smtp;
