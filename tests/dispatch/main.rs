//! The dispatcher and the chain: routing, failover and demotion, also while processes and databases fail.

#![allow(clippy::unwrap_used, clippy::print_stderr)]

mod demotion;
mod dispatcher;
mod endurance;
mod faults;
mod histories;
mod routing;
mod simulation;
