//! Metrics of the suppression list.

use std::sync::LazyLock;

use opentelemetry::{KeyValue, metrics::Counter};

use super::counter;
use crate::delivery::SuppressionReason;

static REJECTIONS: LazyLock<Counter<u64>> = LazyLock::new(|| {
    let description = "Recipients that were rejected because they are on the suppression list.";
    counter("postrider.suppression.rejections", description, "{recipient}")
});

static FAILED_MESSAGES: LazyLock<Counter<u64>> = LazyLock::new(|| {
    let description = "Messages that failed because all their recipients are on the suppression list.";
    counter("postrider.suppression.failed_messages", description, "{message}")
});

/// Starts the counters at zero, so that the first rejections show as an increase.
pub fn observe_suppression() {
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
