//! Delivery events: how providers write and sign them, and how tests store them directly.

pub mod bodies;
pub mod reports;
pub mod signing;
pub mod undelivered;

use serde_json::Value;

use self::{
    bodies::Report,
    signing::{Post, Signing},
};
use super::{
    http_peer::{Behaviour, response},
    setup::Setup,
};

/// How a kind of provider reports events. Each is in the provider's file in `tests/support/providers`.
pub struct EventFormat {
    /// Adds the settings of its events to the provider "mail". The text is the URL of the test's SNS server.
    pub settings: fn(Setup, &str) -> Setup,
    /// The response that accepts an email, with this ID in the provider's own form.
    pub acceptance: fn(&str) -> Behaviour,
    /// What the provider echoes in events, from the body of our request or from our SMTP commands.
    pub custom_fields: fn(&str) -> Value,
    /// One event.
    pub event: fn(&Report<'_>) -> Value,
    /// The request that posts events.
    pub post: fn(&Signing<'_>) -> Post,
    /// Whether a request can have several events.
    pub has_batches: bool,
}

/// What a provider knows of an email that it accepted.
#[derive(Clone)]
pub struct Sent {
    pub id: String,
    pub to: Vec<String>,
    /// The part of our request that the provider echoes in events.
    pub custom: Value,
}

pub const CLOSE: &str = "Connection: close\r\n";

/// A response that accepts an email.
pub(crate) fn accepted(body: &Value) -> Behaviour {
    Behaviour::Answer(response(200, &format!("{CLOSE}Content-Type: application/json\r\n"), &body.to_string()))
}

/// The JSON body of our request.
pub(crate) fn parsed(body: &str) -> Value {
    serde_json::from_str(body).unwrap()
}

pub fn now() -> i64 {
    time::OffsetDateTime::now_utc().unix_timestamp()
}
