//! What is stored: the outbox and its model, content, and the databases that teams run.

#![allow(clippy::unwrap_used, clippy::print_stderr)]

mod content;
mod database;
mod evidence;
mod model;
mod outbox;
mod pooling;
