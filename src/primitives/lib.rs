//! Small building blocks that know nothing about email.

pub mod backoff;
pub mod blocking;
pub mod byte_budget;
pub mod file_watch;
pub mod jq;
pub mod letter_case;
pub mod phrase;
pub mod plural;
pub mod rfc3339;
pub mod sha256;
pub mod webhook_secret;
