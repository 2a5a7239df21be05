//! Metrics of the databases that the SQL intake reads. The attribute `source` has only names from the settings.

use std::sync::LazyLock;

use opentelemetry::{KeyValue, metrics::Counter};

use super::{counter, gauge_by};

/// The last observed state of a source.
#[derive(Clone, Debug)]
pub struct SourceGauges {
    /// The source's name in the settings.
    pub source: String,
    /// Each possible problem, and whether the source has it.
    pub problems: Vec<(&'static str, bool)>,
    /// The age of the oldest request in its table.
    pub oldest_seconds: u64,
    /// The bytes of write-ahead log that its replication slot retains.
    pub retained_bytes: u64,
}

/// Exports the gauges of all sources.
pub fn observe_sources(read: impl Fn() -> Vec<SourceGauges> + Clone + Send + Sync + 'static) {
    let export = |name, description, unit, value: fn(&SourceGauges) -> u64| {
        let read = read.clone();
        let series = move |seen: SourceGauges| (value(&seen), [KeyValue::new("source", seen.source)]);
        gauge_by(name, description, unit, move || read().into_iter().map(series));
    };
    export("postrider.source.oldest", "Age of the oldest request in the table.", "s", |seen| seen.oldest_seconds);
    export("postrider.source.retained", "Write-ahead log that the slot retains.", "By", |seen| seen.retained_bytes);
    let series = |SourceGauges { source, problems, .. }| {
        problems.into_iter().map(move |(reason, is_so)| {
            (u64::from(is_so), [KeyValue::new("source", source.clone()), KeyValue::new("reason", reason)])
        })
    };
    let description = "1 while a source has the problem.";
    gauge_by("postrider.source.problem", description, "{problem}", move || read().into_iter().flat_map(series));
}

/// Counts messages in a source's write-ahead log that have the prefix of requests, but were not written by
/// `send_email`.
pub fn count_unsigned_requests(source: &str, count: u64) {
    static UNSIGNED: LazyLock<Counter<u64>> =
        LazyLock::new(|| counter("postrider.source.unsigned", "Log messages without a valid signature.", "{message}"));
    UNSIGNED.add(count, &[KeyValue::new("source", source.to_owned())]);
}

static REFUSALS: LazyLock<Counter<u64>> = LazyLock::new(|| {
    let description = "Requests by SQL that were refused and stored as failed messages.";
    counter("postrider.source.refusals", description, "{request}")
});

/// Starts the counters of a source at zero, so that its first refusals show as an increase.
pub fn observe_intake_refusals(source: &str, reasons: &[&'static str]) {
    reasons.iter().for_each(|reason| REFUSALS.add(0, &labels(source, reason)));
}

/// Counts a refused request of a source.
pub fn count_intake_refusal(source: &str, reason: &'static str) {
    REFUSALS.add(1, &labels(source, reason));
}

fn labels(source: &str, reason: &'static str) -> [KeyValue; 2] {
    [KeyValue::new("source", source.to_owned()), KeyValue::new("reason", reason)]
}
