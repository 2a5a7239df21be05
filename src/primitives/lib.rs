//! Small building blocks that know nothing about email.

pub mod backoff;
pub mod blocking;
pub mod byte_budget;
pub mod domain;
pub mod duration;
pub mod file_watch;
pub mod jq;
pub mod letter_case;
mod named_enum;
pub mod phrase;
pub mod plural;
pub mod rfc3339;
pub mod sha256;
pub mod webhook_secret;

/// Makes an `async fn` return a boxed future, so that its body is compiled in its own crate and not in each that awaits
/// it. `docs/contributing.md` says where to use it.
pub use async_recursion::async_recursion as boxed;
