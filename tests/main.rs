//! The tests of the program as a whole, and of the crates that have no test program of their own.
//!
//! Most modules test the crate that has their name. `deploy`, `documents`, `peers`, `released` and `workspace` test the
//! project.

#![allow(clippy::unwrap_used, clippy::print_stderr)]

mod app;
mod cli;
mod config;
mod deploy;
mod devtools;
mod documents;
mod monitoring;
mod peers;
mod released;
mod workspace;
