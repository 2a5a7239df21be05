//! What happens around sending: the actions of operators, status, checks, alerts and webhooks.
//!
//! The servers call [`operator`] and [`status`]. [`checks`], [`alerts`] and [`webhooks`] run in the background.

pub mod alerts;
pub mod checks;
mod formulas;
pub mod notice;
pub mod operator;
pub mod status;
pub mod suppression_csv;
pub mod webhooks;
