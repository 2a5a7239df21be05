//! Takes messages from the outbox and sends each through its chain of providers.

pub mod chain;
pub mod dispatcher;
