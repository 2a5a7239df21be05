//! Metrics of the object store for the bodies of emails.

use std::{sync::LazyLock, time::Duration};

use opentelemetry::{
    KeyValue,
    metrics::{Counter, Histogram},
};

use super::{CALL_BUCKETS, counter, duration_histogram, gauge};

static REQUESTS: LazyLock<Histogram<f64>> = LazyLock::new(|| {
    duration_histogram(
        "postrider.content_store.request.duration",
        "How long requests take, with their retries.",
        CALL_BUCKETS,
    )
});

static TRANSFERRED_BYTES: LazyLock<Counter<u64>> =
    LazyLock::new(|| counter("postrider.content_store.transferred", "Bytes that were written and read.", "By"));

static CONTENT_FAILURES: LazyLock<Counter<u64>> = LazyLock::new(|| {
    let description = "Times that the content of a message could not be written to the store or read from it.";
    counter("postrider.content_store.missed", description, "{message}")
});

/// Exports whether the content store works. `is_up` returns `None` if the process has no content store.
pub fn observe_content_store(is_up: impl Fn() -> Option<bool> + Send + Sync + 'static) {
    // The counters start at zero, or the first failures would not show as an increase.
    for action in ["kept_in_database", "refused", "postponed"] {
        CONTENT_FAILURES.add(0, &[KeyValue::new("action", action)]);
    }
    let description = "1 if the last check of the store has passed and no requests are paused.";
    gauge("postrider.content_store.up", description, "{store}", move || is_up().map(u64::from));
}

/// Records a request, with its bytes or the kind of its error.
pub fn record_content_request(operation: &'static str, duration: Duration, outcome: Result<u64, &'static str>) {
    let mut attributes = vec![KeyValue::new("operation", operation)];
    match outcome {
        Ok(0) => {}
        Ok(bytes) => TRANSFERRED_BYTES.add(bytes, &attributes),
        Err(kind) => attributes.push(KeyValue::new("error.type", kind)),
    }
    REQUESTS.record(duration.as_secs_f64(), &attributes);
}

/// Counts a message whose content could not be written or read. `action` says what Postrider did instead:
/// `kept_in_database`, `refused` or `postponed`.
pub fn count_content_failure(action: &'static str) {
    CONTENT_FAILURES.add(1, &[KeyValue::new("action", action)]);
}
