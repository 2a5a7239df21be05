//! Metrics of the SMTP server.

use std::sync::LazyLock;

use opentelemetry::{KeyValue, metrics::Counter};

use super::{counter, gauge};

/// Exports the number of open sessions.
pub fn observe_submission_sessions(open: impl Fn() -> usize + Send + Sync + 'static) {
    gauge("postrider.submission.sessions", "SMTP sessions that are open.", "{session}", move || Some(open() as u64));
}

/// Counts replies that accept an email or refuse something, by their SMTP reply code and the API's reason.
pub fn count_submission_reply(code: &'static str, reason: &'static str, count: u64) {
    static REPLIES: LazyLock<Counter<u64>> = LazyLock::new(|| {
        counter("postrider.submission.replies", "SMTP replies that accept an email or refuse something.", "{reply}")
    });
    REPLIES.add(count, &[KeyValue::new("code", code), KeyValue::new("reason", reason)]);
}
