//! The adapters, each against a real peer.

mod gateway;
mod http_api;
mod smtp;
