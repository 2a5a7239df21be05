//! Metrics of incoming emails: counts for each client, and metrics of the SMTP server and the SQL intake.
//!
//! The attribute `source` holds only names from the settings, so its cardinality is low.

use std::sync::LazyLock;

use opentelemetry::{KeyValue, metrics::Counter};

use super::{counter, gauge, gauge_by};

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

/// Exports the number of open sessions.
pub fn observe_submission_sessions(open: impl Fn() -> usize + Send + Sync + 'static) {
    gauge("postrider.submission.sessions", "SMTP sessions that are open.", "{session}", move || Some(open() as u64));
}

/// Counts the SMTP replies that accept an email or report an error, by reply code and by the reason that the API would
/// give.
pub fn count_submission_reply(code: &'static str, reason: &'static str, count: u64) {
    static REPLIES: LazyLock<Counter<u64>> = LazyLock::new(|| {
        counter("postrider.submission.replies", "SMTP replies that accept an email or refuse something.", "{reply}")
    });
    REPLIES.add(count, &[KeyValue::new("code", code), KeyValue::new("reason", reason)]);
}

/// The last observed state of a source: a database that the SQL intake reads.
#[derive(Clone, Debug)]
pub struct SourceGauges {
    pub source: String,
    /// Each possible problem, and whether the source has it.
    pub problems: Vec<(&'static str, bool)>,
    /// The age of the oldest request that waits in the source's table of requests.
    pub oldest_seconds: u64,
    /// The bytes of write-ahead log that its replication slot retains.
    pub retained_bytes: u64,
}

/// Exports the gauges of all sources.
pub fn observe_sources(read: impl Fn() -> Vec<SourceGauges> + Clone + Send + Sync + 'static) {
    let export = |name, description, unit, value: fn(&SourceGauges) -> u64| {
        let read = read.clone();
        let series = move |gauges: SourceGauges| (value(&gauges), [KeyValue::new("source", gauges.source)]);
        gauge_by(name, description, unit, move || read().into_iter().map(series));
    };
    export("postrider.source.oldest", "Age of the oldest request in the table.", "s", |gauges| gauges.oldest_seconds);
    export("postrider.source.retained", "Write-ahead log that the slot retains.", "By", |gauges| gauges.retained_bytes);
    let description = "1 while a source has the problem.";
    gauge_by("postrider.source.problem", description, "{problem}", move || read().into_iter().flat_map(problem_series));
}

fn problem_series(SourceGauges { source, problems, .. }: SourceGauges) -> impl Iterator<Item = (u64, [KeyValue; 2])> {
    problems.into_iter().map(move |(reason, applies)| (u64::from(applies), source_labels(&source, reason)))
}

/// Counts entries in a source's write-ahead log that are marked as requests to Postrider, but have no valid signature.
/// The SQL function `send_email` signs each request, so something else wrote them.
pub fn count_unsigned_requests(source: &str, count: u64) {
    static UNSIGNED: LazyLock<Counter<u64>> =
        LazyLock::new(|| counter("postrider.source.unsigned", "Log messages without a valid signature.", "{message}"));
    UNSIGNED.add(count, &[KeyValue::new("source", source.to_owned())]);
}

static SOURCE_REFUSALS: LazyLock<Counter<u64>> = LazyLock::new(|| {
    let description = "Requests by SQL that were refused and stored as failed messages.";
    counter("postrider.source.refusals", description, "{request}")
});

/// Starts the counters of a source at zero, so that its first refusals show as an increase.
pub fn init_source_refusal_counters(source: &str, reasons: &[&'static str]) {
    for reason in reasons {
        SOURCE_REFUSALS.add(0, &source_labels(source, reason));
    }
}

/// Counts a refused request of a source.
pub fn count_source_refusal(source: &str, reason: &'static str) {
    SOURCE_REFUSALS.add(1, &source_labels(source, reason));
}

fn source_labels(source: &str, reason: &'static str) -> [KeyValue; 2] {
    [KeyValue::new("source", source.to_owned()), KeyValue::new("reason", reason)]
}
