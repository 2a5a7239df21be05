//! What happens around sending: the actions of operators, status, checks, alerts and webhooks.
//!
//! The servers call [`operator`] and [`status`]. [`checks`], [`alerts`] and [`webhooks`] run in the background.
//! [`providers`] describes the state of each provider, [`routes`] says which of them get a chain's emails, and [`queues`]
//! how long those take. From these, [`problems`] finds what needs attention. None of the four uses [`operator`].

pub mod alerts;
pub mod checks;
mod formulas;
pub mod list;
pub mod notice;
pub mod operator;
pub mod problems;
pub mod providers;
pub mod queues;
pub mod report;
pub mod routes;
pub mod status;
pub mod suppression_csv;
pub mod webhooks;
