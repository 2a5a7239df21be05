//! Metrics of delivery events, and of the suppression list to which those events add addresses.

use std::{sync::LazyLock, time::Duration};

use opentelemetry::{
    KeyValue,
    metrics::{Counter, Histogram},
};
use postrider_email::delivery::SuppressionReason;

use super::{DELIVERY_BUCKETS, counter, duration_histogram};

static EVENTS: LazyLock<Counter<u64>> =
    LazyLock::new(|| counter("postrider.delivery.events", "Delivery events, without duplicates.", "{event}"));

/// Counts delivery events that were stored.
pub fn count_delivery_events(provider: String, kind: String, bounce_reason: Option<String>, count: u64) {
    let mut attributes = vec![KeyValue::new("provider", provider), KeyValue::new("kind", kind)];
    attributes.extend(bounce_reason.map(|reason| KeyValue::new("bounce_reason", reason)));
    EVENTS.add(count, &attributes);
}

static DELIVERIES: LazyLock<Histogram<f64>> = LazyLock::new(|| {
    let description = "The time from when a message is due until the delivery that its provider reports.";
    duration_histogram("postrider.delivery.duration", description, DELIVERY_BUCKETS)
});

/// Records how long after its due time a message was delivered to one recipient.
pub fn record_delivery(provider: &str, duration: Duration) {
    DELIVERIES.record(duration.as_secs_f64(), &[KeyValue::new("provider", provider.to_owned())]);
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

/// Counts the requests in which a provider posts delivery events to Postrider.
pub fn count_event_requests(provider: &str, result: &'static str, count: u64) {
    REQUESTS.add(count, &[KeyValue::new("provider", provider.to_owned()), KeyValue::new("result", result)]);
}

static REJECTIONS: LazyLock<Counter<u64>> = LazyLock::new(|| {
    let description = "Recipients that were rejected because they are on the suppression list.";
    counter("postrider.suppression.rejections", description, "{recipient}")
});

static FAILED_MESSAGES: LazyLock<Counter<u64>> = LazyLock::new(|| {
    let description = "Messages that failed because all their recipients are on the suppression list.";
    counter("postrider.suppression.failed_messages", description, "{message}")
});

/// Starts the counters at zero, so that the first rejections show as an increase.
pub fn init_suppression_counters() {
    FAILED_MESSAGES.add(0, &[]);
    for reason in SuppressionReason::ALL {
        REJECTIONS.add(0, &[KeyValue::new("reason", reason.as_str())]);
    }
}

/// Counts a recipient that was rejected because of an entry with this reason.
pub fn count_suppressed_recipient(reason: SuppressionReason) {
    REJECTIONS.add(1, &[KeyValue::new("reason", reason.as_str())]);
}

/// Counts a message that failed because all its recipients are suppressed.
pub fn count_suppressed_message() {
    FAILED_MESSAGES.add(1, &[]);
}
