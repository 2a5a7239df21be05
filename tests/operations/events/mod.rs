//! Delivery events, status events and the suppression list.

mod attempts;
mod confirmations;
mod demotion_check;
mod doubts;
mod figures;
mod history;
mod lost_replies;
mod metadata;
mod receive;
pub(super) mod reports;
mod resend_blocked;
mod resend_suppressed;
mod sandbox;
mod status;
pub mod stream;
mod suppression;
mod undelivered;
mod unreported;
mod webhook_cost;
pub(crate) mod webhooks;
