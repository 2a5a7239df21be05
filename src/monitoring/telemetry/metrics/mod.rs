//! The metric instruments, with their names, units and buckets. Each is created at its first use, after the exporters
//! have been set up. Without an exporter or a scrape endpoint, they cost nothing.
//!
//! Names and attributes follow OpenTelemetry's semantic conventions where there are any. They are the same over OTLP
//! and at `/metrics`, where dots become underscores and unit and `_total` are appended. No attribute holds an address,
//! a subject or an id, and each has few values.
//!
//! `docs/reference.md` lists them, with their attributes and meaning.
//!
//! Each file covers one area. `delivery.rs` covers API calls, sending and providers. `outbox.rs` covers the outbox, SQL
//! statements and database connections.

mod checks;
mod content_store;
mod delivery;
mod events;
mod intake;
mod outbox;
mod problems;
mod settings;
mod webhooks;

use std::{
    fs,
    sync::{LazyLock, OnceLock},
    time::Instant,
};

use opentelemetry::{
    KeyValue, global,
    metrics::{AsyncInstrument, Counter, Histogram, Meter},
};
use opentelemetry_prometheus::PrometheusExporter;
use opentelemetry_sdk::error::OTelSdkError;
use prometheus::{Registry, TextEncoder};
use rustix::param::{clock_ticks_per_second, page_size};

pub use checks::{CheckGauges, observe_checks};
pub use content_store::{count_content_failure, observe_content_store, record_content_request};
pub use delivery::{
    CallTimer, LimitGauges, ProviderGauges, count_circuit_change, count_claim, count_failover, count_group_commit,
    count_late_outcome, count_lease_lost, count_sent, count_settle, count_unsent, init_circuit_change_counters,
    observe_providers, observe_send_slots, record_attempt,
};
pub use events::{
    count_bounce, count_delivery_events, count_event_requests, count_suppressed_message, count_suppressed_recipient,
    init_suppression_counters, record_delivery,
};
pub use intake::{
    SourceGauges, count_accepted, count_duplicate, count_refusal, count_source_refusal, count_submission_reply,
    count_unsigned_requests, init_source_refusal_counters, observe_sources, observe_submission_sessions,
};
pub use outbox::{
    OutboxGauges, PoolUsage, UnreportedMessages, observe_connections, observe_database, record_statement,
};
pub use problems::{ProblemGauges, ProblemLabels, observe_problems};
pub use settings::{count_reload, observe_reloads, record_provider_added, record_provider_removed};
pub use webhooks::{WebhookBacklog, WebhookGauges, count_webhook_attempts};

/// Histogram buckets for calls and statements: from half a millisecond to a minute.
const CALL_BUCKETS: &[f64] =
    &[0.0005, 0.001, 0.0025, 0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1.0, 2.5, 5.0, 10.0, 30.0, 60.0];

/// Histogram buckets for attempts. RFC 5321 lets a relay take ten minutes for its reply to the final dot.
const ATTEMPT_BUCKETS: &[f64] =
    &[0.001, 0.0025, 0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1.0, 2.5, 5.0, 10.0, 30.0, 60.0, 300.0, 600.0];

/// Histogram buckets for the time until a message is sent: from milliseconds to the three days that it may wait.
const MESSAGE_BUCKETS: &[f64] = &[
    0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1.0, 2.5, 5.0, 10.0, 15.0, 30.0, 60.0, 300.0, 900.0, 3600.0, 14400.0,
    86400.0, 259_200.0,
];

/// Histogram buckets for the time until delivery. They are closest in the minutes that a person waits for a code.
const DELIVERY_BUCKETS: &[f64] =
    &[1.0, 2.5, 5.0, 10.0, 20.0, 30.0, 60.0, 120.0, 300.0, 600.0, 1800.0, 3600.0, 14400.0, 86400.0, 259_200.0];

/// Histogram buckets for batch sizes. The first one counts empty batches.
const SIZE_BUCKETS: &[f64] = &[0.0, 1.0, 2.0, 5.0, 10.0, 20.0, 50.0, 100.0, 200.0, 500.0, 1000.0];

fn meter() -> &'static Meter {
    static METER: LazyLock<Meter> = LazyLock::new(|| global::meter("postrider"));
    &METER
}

fn duration_histogram(name: &'static str, description: &'static str, boundaries: &[f64]) -> Histogram<f64> {
    let histogram = meter().f64_histogram(name).with_description(description).with_unit("s");
    histogram.with_boundaries(boundaries.to_vec()).build()
}

fn size_histogram(name: &'static str, description: &'static str) -> Histogram<u64> {
    let histogram = meter().u64_histogram(name).with_description(description).with_unit("{message}");
    histogram.with_boundaries(SIZE_BUCKETS.to_vec()).build()
}

fn counter(name: &'static str, description: &'static str, unit: &'static str) -> Counter<u64> {
    meter().u64_counter(name).with_description(description).with_unit(unit).build()
}

/// A gauge whose value is read when it is exported.
fn gauge(
    name: &'static str,
    description: &'static str,
    unit: &'static str,
    value: impl Fn() -> Option<u64> + Send + Sync + 'static,
) {
    gauge_by(name, description, unit, move || value().map(|value| (value, [])));
}

/// A gauge with a value for each set of attributes, all read when it is exported.
fn gauge_by<T: IntoIterator<Item = (u64, [KeyValue; N])>, const N: usize>(
    name: &'static str,
    description: &'static str,
    unit: &'static str,
    values: impl Fn() -> T + Send + Sync + 'static,
) {
    let gauge = meter().u64_observable_gauge(name).with_description(description).with_unit(unit);
    gauge
        .with_callback(move |instrument: &dyn AsyncInstrument<u64>| {
            for (value, attributes) in values() {
                instrument.observe(value, &attributes);
            }
        })
        .build();
}

/// Exports the resource usage of the process. Most of it is read from `/proc`, so it exists on Linux only.
///
/// The tasks are those of the current runtime, so call this in the service's runtime and not in that of the export.
pub(super) fn observe_process() {
    let started_at = Instant::now();
    gauge("process.uptime", "How long the process has run.", "s", move || Some(started_at.elapsed().as_secs()));
    gauge("process.memory.usage", "Memory in use.", "By", resident_bytes);
    let description = "Files and connections that are open.";
    gauge("process.unix.file_descriptor.count", description, "{file_descriptor}", open_files);
    let runtime = tokio::runtime::Handle::try_current().ok();
    let tasks = move || Some(runtime.as_ref()?.metrics().num_alive_tasks() as u64);
    gauge("postrider.runtime.tasks", "Tasks of the runtime that have not ended.", "{task}", tasks);
    meter()
        .f64_observable_counter("process.cpu.time")
        .with_description("Processor time spent, by mode.")
        .with_unit("s")
        .with_callback(|counter| {
            let stat = fs::read_to_string("/proc/self/stat").unwrap_or_default();
            for (mode, ticks) in ["user", "system"].into_iter().zip(processor_ticks(&stat)) {
                let seconds = ticks as f64 / clock_ticks_per_second() as f64;
                counter.observe(seconds, &[KeyValue::new("cpu.mode", mode)]);
            }
        })
        .build();
}

fn resident_bytes() -> Option<u64> {
    let pages: u64 = fs::read_to_string("/proc/self/statm").ok()?.split(' ').nth(1)?.parse().ok()?;
    Some(pages * page_size() as u64)
}

fn open_files() -> Option<u64> {
    // Subtract the descriptor of the directory itself, which is open while it is read.
    fs::read_dir("/proc/self/fd").ok().map(|files| (files.count() as u64).saturating_sub(1))
}

/// The clock ticks in user and in kernel mode: fields 14 and 15 of `proc_pid_stat(5)`. The second field is the
/// program's name in parentheses, which may contain spaces.
fn processor_ticks(stat: &str) -> Vec<u64> {
    let after_name = stat.rsplit_once(") ").map_or("", |(_, rest)| rest);
    after_name.split(' ').skip(11).take(2).filter_map(|ticks| ticks.parse().ok()).collect()
}

/// The media type of [`metrics_text`].
pub const TEXT_FORMAT: &str = prometheus::TEXT_FORMAT;

static REGISTRY: OnceLock<Registry> = OnceLock::new();

/// Creates the Prometheus reader that collects the metrics for [`metrics_text`].
pub(super) fn reader() -> Result<PrometheusExporter, OTelSdkError> {
    let registry = REGISTRY.get_or_init(Registry::new).clone();
    opentelemetry_prometheus::exporter().with_registry(registry).scope_info_enabled(false).build()
}

/// All current metrics in Prometheus' text format; `None` if they are not kept for scraping.
pub fn metrics_text() -> Option<String> {
    let mut families = REGISTRY.get()?.gather();
    settings::drop_removed_providers(&mut families);
    TextEncoder::new()
        .encode_to_string(&families)
        .inspect_err(|error| tracing::warn!(%error, "metrics could not be written"))
        .ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn processor_time_is_read_whatever_the_program_is_called() {
        let stat = "42 (a ) b) S 1 42 42 0 -1 4194304 100 0 0 0 730 55 0 0 20 0 9 0 1234 5 6";
        assert_eq!(processor_ticks(stat), [730, 55]);
        assert!(processor_ticks("").is_empty());
    }
}
