//! What is stored: the outbox and its model, content, and the databases that teams run.

mod content;
mod database;
mod evidence;
mod model;
mod outbox;
mod pooling;
