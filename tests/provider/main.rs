//! The adapters, each against a real peer.

#![allow(clippy::unwrap_used, clippy::print_stderr)]

mod gateway;
mod http_api;
mod smtp;
