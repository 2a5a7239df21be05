//! Decides when operators get a notice about a problem. [`notice`](crate::notice) sends it.
//!
//! `ledger.rs` has the rules, and `tracker.rs` sends the notices that are due. One process applies the rules to the
//! problems of the whole cluster (`job.rs`). That needs the database, so each process reports a database outage by
//! itself (`outage.rs`).

mod job;
mod ledger;
mod outage;
#[cfg(test)]
mod tests;
mod timing;
mod tracker;

pub use job::AlertJob;
pub(crate) use outage::OutageAlerts;
