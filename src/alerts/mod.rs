//! Decides when operators get a notice about a problem. [`notice`](crate::notice) sends it.
//!
//! `ledger.rs` has the rules, and `tracker.rs` sends what they find due. One process applies them to the list of
//! problems for all (`job.rs`). That needs the database, so each process applies them to an outage of the database
//! itself (`outage.rs`).

mod job;
mod ledger;
mod outage;
#[cfg(test)]
mod tests;
mod timing;
mod tracker;

pub use job::AlertJob;
pub use outage::OutageAlerts;
