//! Metrics of delivery events.

use std::sync::LazyLock;

use opentelemetry::{KeyValue, metrics::Counter};

use super::counter;

static EVENTS: LazyLock<Counter<u64>> =
    LazyLock::new(|| counter("postrider.delivery.events", "Delivery events, without duplicates.", "{event}"));

/// Counts delivery events that were stored.
pub fn count_delivery_events(provider: String, kind: String, bounce_reason: Option<String>, count: u64) {
    let mut attributes = vec![KeyValue::new("provider", provider), KeyValue::new("kind", kind)];
    attributes.extend(bounce_reason.map(|reason| KeyValue::new("bounce_reason", reason)));
    EVENTS.add(count, &attributes);
}

/// Counts a bounce of a client's message.
pub fn count_bounce(client: &str) {
    static BOUNCES: LazyLock<Counter<u64>> =
        LazyLock::new(|| counter("postrider.delivery.bounces", "Bounces of stored messages.", "{event}"));
    BOUNCES.add(1, &[KeyValue::new("client", client.to_owned())]);
}

static REQUESTS: LazyLock<Counter<u64>> = LazyLock::new(|| {
    counter("postrider.delivery.event_requests", "Requests with delivery events, by provider and result.", "{request}")
});

/// Counts requests to the endpoint of a provider.
pub fn count_event_requests(provider: &str, result: &'static str, count: u64) {
    REQUESTS.add(count, &[KeyValue::new("provider", provider.to_owned()), KeyValue::new("result", result)]);
}
