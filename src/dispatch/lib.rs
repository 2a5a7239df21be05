//! Takes messages from the outbox and sends each through its chain of providers.
//!
//! The [`dispatcher`] claims messages and writes their outcomes back. The [`chain`] is the tower service that it calls,
//! with failover, circuit breakers and limits. A chain needs no database, so its tests run in paused time.

pub mod chain;
pub mod dispatcher;
