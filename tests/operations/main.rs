//! What clients and operators learn about emails and providers, and what they can do about it.

#![allow(clippy::unwrap_used, clippy::print_stderr)]

mod advice;
mod alert_channels;
mod alert_job;
mod alerts;
mod availability;
mod checks;
mod cluster_problems;
mod database_proxy;
mod deferred;
mod events;
mod further_recipients;
mod problem_texts;
mod refused_emails;
mod reminders;
mod resend;
mod search;
mod sensitive;
mod sensitive_settings;
mod versions;
