//! Reads the delivery events that providers post. An [`EventSource`] authenticates the raw request, and converts it to
//! a common event format. Each provider has one in its own folder; this folder has the shared code.
//!
//! Opens, clicks and unknown kinds are dropped. An unreadable event is reported, and does not affect the others in its
//! request.

pub(super) mod authentication;
pub(super) mod batch;
mod bounce_reason;
mod bounce_text;
mod email_events;
mod forward;
mod reply_text;
pub(super) mod report_email;
#[cfg(test)]
pub(super) mod variants;

use futures_util::future::BoxFuture;
use http::{HeaderMap, StatusCode};
use postrider_email::delivery::ProviderName;
use serde::Deserialize;
use time::OffsetDateTime;

pub use batch::EventBatch;
pub use bounce_reason::{bounce_of_reply, contradicts_unknown_address, is_unknown_address};
pub use forward::BounceForwarder;

/// Reads the requests of one provider account.
pub trait EventSource: Send + Sync {
    /// Authenticates the request and returns its events.
    fn read<'a>(&'a self, request: &'a EventRequest<'a>) -> BoxFuture<'a, Result<EventBatch, EventRefusal>>;

    /// Whether GET and HEAD get 200. Some vendors test a webhook's URL that way before they save it.
    fn answers_url_tests(&self) -> bool {
        false
    }

    /// The HTTP status that makes the provider retry the request later.
    fn retry_status(&self) -> StatusCode {
        StatusCode::SERVICE_UNAVAILABLE
    }
}

/// An event request as it arrived, not yet authenticated.
pub struct EventRequest<'a> {
    /// The provider named in the request's path.
    pub provider: &'a ProviderName,
    /// The HTTP headers, which carry most providers' signatures or credentials.
    pub headers: &'a HeaderMap,
    /// The unmodified body, as signatures cover it.
    pub body: &'a [u8],
    /// The time of arrival. Signature timestamps are checked against it, and events without a time get it.
    pub received_at: OffsetDateTime,
}

impl<'a> EventRequest<'a> {
    pub(super) fn header(&self, name: &str) -> Option<&'a str> {
        self.headers.get(name)?.to_str().ok()
    }

    pub(super) fn has_media_type(&self, expected: &str) -> bool {
        self.header("content-type").is_some_and(|given| given.to_ascii_lowercase().starts_with(expected))
    }

    pub(super) fn parse_json<T: Deserialize<'a>>(&self) -> Result<T, EventRefusal> {
        self.parse_json_expecting("JSON")
    }

    /// Parses the body as JSON. `expected` describes a valid body. The error gives only that description and the
    /// position of the fault, since serde's own error text may quote an address.
    pub(super) fn parse_json_expecting<T: Deserialize<'a>>(&self, expected: &str) -> Result<T, EventRefusal> {
        serde_json::from_slice(self.body).map_err(|error| {
            let (line, column) = (error.line(), error.column());
            EventRefusal::Malformed(format!("body: expected {expected} (line {line}, column {column})"))
        })
    }
}

/// Why a whole request is refused. The text quotes nothing from the request, so it may be logged.
#[derive(Debug, thiserror::Error)]
pub enum EventRefusal {
    /// The request does not prove that it is from the provider.
    #[error("{0}")]
    Unauthenticated(&'static str),
    /// The body does not have the provider's format.
    #[error("{0}")]
    Malformed(String),
    /// The body has more than this many bytes.
    #[error("body: larger than {0} bytes")]
    TooLarge(usize),
    /// The request cannot be processed at the moment, and the provider should retry it.
    #[error("{0}")]
    Unavailable(&'static str),
    /// A mapping has failed on an authenticated request, and the provider should retry it.
    #[error("the mapping's `events` (line {line}) failed: {reason}")]
    MappingFailed {
        /// The line of the mistake, or else the one in which the function begins.
        line: usize,
        /// The error without its values.
        reason: String,
        /// The whole error. It may quote the request, so only the sender sees it.
        detail: String,
    },
}
