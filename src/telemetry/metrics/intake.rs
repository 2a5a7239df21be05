//! Metrics of the emails that each client submits, by any protocol.

use std::sync::LazyLock;

use opentelemetry::{KeyValue, metrics::Counter};

use super::counter;

/// Counts emails that were stored as messages.
pub fn count_accepted(client: &str, count: u64) {
    static ACCEPTED: LazyLock<Counter<u64>> =
        LazyLock::new(|| counter("postrider.intake.accepted", "Emails that were stored as messages.", "{email}"));
    ACCEPTED.add(count, &[KeyValue::new("client", client.to_owned())]);
}

/// Counts an email that was refused.
pub fn count_refusal(client: &str, protocol: &'static str, reason: &'static str) {
    static REFUSALS: LazyLock<Counter<u64>> =
        LazyLock::new(|| counter("postrider.intake.refusals", "Emails that were refused.", "{email}"));
    let client = KeyValue::new("client", client.to_owned());
    REFUSALS.add(1, &[client, KeyValue::new("protocol", protocol), KeyValue::new("reason", reason)]);
}

/// Counts a duplicate: an email that was answered with the ID of an earlier one.
pub fn count_duplicate(client: &str) {
    static DUPLICATES: LazyLock<Counter<u64>> = LazyLock::new(|| {
        counter("postrider.intake.duplicates", "Emails that were answered with the ID of an earlier one.", "{email}")
    });
    DUPLICATES.add(1, &[KeyValue::new("client", client.to_owned())]);
}
