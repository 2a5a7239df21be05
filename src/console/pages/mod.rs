//! The pages. Each file has one page, or one part of a page, with the actions that belong to it.

pub(crate) mod address;
mod address_link;
pub(crate) mod audit;
pub(crate) mod bulk;
pub(crate) mod bulk_resend;
mod chains;
pub(crate) mod clients;
pub(crate) mod content;
mod copies;
mod counted;
mod deliveries;
pub(crate) mod export;
mod filter;
pub(crate) mod lanes;
mod left_out;
pub(crate) mod message;
mod message_list;
pub(crate) mod messages;
mod not_arrived;
pub(crate) mod overview;
mod period;
mod problems;
pub(crate) mod provider_checks;
pub(crate) mod provider_mode;
mod provider_usage;
pub(crate) mod providers;
pub(crate) mod refused;
pub(crate) mod report;
pub(crate) mod resend;
mod resend_report;
pub(crate) mod setup;
pub(crate) mod sign_in;
pub(crate) mod suppressed;
pub(crate) mod suppressions;
pub(crate) mod webhooks;

/// The number of rows on one page of a list.
const PAGE_SIZE: usize = 50;
