//! The dispatcher and the chain: routing, failover and demotion, also while processes and databases fail.

mod demotion;
mod dispatcher;
mod endurance;
mod faults;
mod histories;
mod routing;
mod simulation;
