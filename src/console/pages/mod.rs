//! The pages. Each file has one page, or one part of a page, with the actions that belong to it.

pub mod address;
mod address_link;
pub mod audit;
pub mod bulk;
pub mod bulk_resend;
pub mod clients;
pub mod content;
mod deliveries;
mod filter;
pub mod lanes;
pub mod message;
mod message_list;
pub mod messages;
pub mod overview;
mod period;
mod problems;
pub mod provider_checks;
pub mod providers;
pub mod resend;
pub mod sign_in;
pub mod suppressed;
pub mod suppressions;
pub mod webhooks;

/// The rows on one page of a list.
const PAGE_SIZE: usize = 50;
