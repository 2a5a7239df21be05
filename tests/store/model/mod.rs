//! A model of the rules of the outbox, explored exhaustively and compared with a real Postgres.
//!
//! [`record`], [`write_back`], [`dispatcher`] and [`world`] are the model: one message, its dispatchers, and what can
//! happen. [`properties`] defines what must be true. [`exhaustive`] explores every state; [`interleavings`] runs random
//! walks in the model and, through [`outbox_driver`], on Postgres, and compares them after each step.

mod canonical;
mod choices;
mod dispatcher;
mod exhaustive;
mod explore;
mod interleavings;
mod outbox_driver;
mod picture;
mod properties;
mod record;
mod seen;
mod values;
mod world;
mod write_back;
