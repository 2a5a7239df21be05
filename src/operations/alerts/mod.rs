//! Decides when operators get a notice about a problem. [`notice`](crate::notice) sends it.
//!
//! `ledger.rs` records which problems were seen and reported, and decides which notices are due. `tracker.rs` sends
//! them. One process does this for the problems of the whole cluster (`job.rs`). That needs the database, so each
//! process reports a database outage by itself (`outage.rs`).
//!
//! The end of a problem is reported in the words of its last notice.

mod job;
mod ledger;
mod outage;
#[cfg(test)]
mod tests;
mod timing;
mod tracker;

pub use job::AlertJob;
pub use outage::OutageAlerts;
