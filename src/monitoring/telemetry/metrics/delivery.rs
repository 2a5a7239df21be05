//! Metrics of calls to the server, of messages being sent, and of providers.

use std::{
    sync::LazyLock,
    time::{Duration, Instant},
};

use opentelemetry::{
    KeyValue,
    metrics::{Counter, Histogram},
};
use postrider_config::LimitPeriod;
use postrider_email::{
    delivery::{Outcome, ProviderName},
    message::Priority,
};

use super::{
    ATTEMPT_BUCKETS, CALL_BUCKETS, MESSAGE_BUCKETS, counter, duration_histogram, gauge, gauge_by, size_histogram,
};

static CALLS: LazyLock<Histogram<f64>> = LazyLock::new(|| {
    duration_histogram("rpc.server.call.duration", "How long calls take, by method and answer.", CALL_BUCKETS)
});

/// Records the duration of a call exactly once. If it is dropped before `end`, the call counts as cancelled by the
/// caller.
pub struct CallTimer {
    system: &'static str,
    method: KeyValue,
    started_at: Instant,
    is_recorded: bool,
}

impl CallTimer {
    /// Starts the measurement. `system` is the protocol, and `method` the full name.
    pub fn begin(system: &'static str, method: &std::sync::Arc<str>) -> Self {
        Self {
            system,
            method: KeyValue::new("rpc.method", method.clone()),
            started_at: Instant::now(),
            is_recorded: false,
        }
    }

    /// Records that the call was answered with this code, and whether the server caused an error.
    pub fn end(mut self, code: &'static str, is_server_error: bool) {
        self.record(code, is_server_error);
    }

    fn record(&mut self, code: &'static str, is_server_error: bool) {
        self.is_recorded = true;
        let attributes = [
            KeyValue::new("rpc.system.name", self.system),
            self.method.clone(),
            KeyValue::new("rpc.status_code", code),
            KeyValue::new("error.type", code),
        ];
        // The last attribute, `error.type`, is recorded only for server errors.
        let attributes = if is_server_error { &attributes[..] } else { &attributes[..3] };
        CALLS.record(self.started_at.elapsed().as_secs_f64(), attributes);
    }
}

impl Drop for CallTimer {
    fn drop(&mut self) {
        if !self.is_recorded {
            self.record("CANCELLED", false);
        }
    }
}

static GROUP_COMMITS: LazyLock<Histogram<u64>> =
    LazyLock::new(|| size_histogram("postrider.intake.flush.size", "Messages that one commit accepts."));

static CLAIMS: LazyLock<Histogram<u64>> = LazyLock::new(|| {
    size_histogram("postrider.dispatch.claim.size", "Messages that one claim takes; none where it found nothing.")
});

static SETTLES: LazyLock<Histogram<u64>> =
    LazyLock::new(|| size_histogram("postrider.dispatch.settle.size", "Outcomes that are written together."));

static LEASES_LOST: LazyLock<Counter<u64>> = LazyLock::new(|| {
    let description = "Messages that another process reclaimed while they were being sent.";
    counter("postrider.dispatch.leases_lost", description, "{lease}")
});

static LATE_OUTCOMES: LazyLock<Counter<u64>> = LazyLock::new(|| {
    let description = "Outcomes that arrived after their message had been continued without them.";
    counter("postrider.outbox.late_outcomes", description, "{message}")
});

static MESSAGES: LazyLock<Histogram<f64>> = LazyLock::new(|| {
    let description = "The time from when a message is due until it is sent.";
    duration_histogram("postrider.message.duration", description, MESSAGE_BUCKETS)
});

static UNSENT: LazyLock<Counter<u64>> =
    LazyLock::new(|| counter("postrider.messages.unsent", "The messages that have failed or expired.", "{message}"));

/// Counts the messages that one commit accepted.
pub fn count_group_commit(messages: usize) {
    GROUP_COMMITS.record(messages as u64, &[]);
}

/// Counts the messages that one claim took.
pub fn count_claim(messages: usize) {
    CLAIMS.record(messages as u64, &[]);
}

/// Counts the outcomes that are written together.
pub fn count_settle(outcomes: usize) {
    SETTLES.record(outcomes as u64, &[]);
}

/// Counts a message that another process reclaimed while this one was sending it.
pub fn count_lease_lost() {
    LEASES_LOST.add(1, &[]);
}

/// Counts a late outcome: an outcome that arrived after the lease on its message was lost.
pub fn count_late_outcome() {
    LATE_OUTCOMES.add(1, &[]);
}

/// Records a sent message, and how long after its due time it was sent.
pub fn count_sent(priority: Priority, duration: Duration) {
    MESSAGES.record(duration.as_secs_f64(), &[KeyValue::new("priority", priority.as_str())]);
}

/// Counts messages that have failed or expired. A count of zero starts the counter, so that the first shows as an increase.
pub fn count_unsent(priority: Priority, messages: u64) {
    UNSENT.add(messages, &[KeyValue::new("priority", priority.as_str())]);
}

/// Exports how many messages are being sent, and how many can be.
pub fn observe_send_slots(total: usize, in_use: impl Fn() -> usize + Send + Sync + 'static) {
    // Start the counters at zero, so that the first event shows as an increase.
    LEASES_LOST.add(0, &[]);
    LATE_OUTCOMES.add(0, &[]);
    gauge("postrider.dispatch.sends", "Messages that are being sent.", "{message}", move || Some(in_use() as u64));
    let description = "How many messages may be sent at a time.";
    gauge("postrider.dispatch.concurrency", description, "{message}", move || Some(total as u64));
}

static ATTEMPTS: LazyLock<Histogram<f64>> = LazyLock::new(|| {
    let description = "How long providers take, by class of outcome.";
    duration_histogram("postrider.provider.attempt.duration", description, ATTEMPT_BUCKETS)
});

static CIRCUIT_CHANGES: LazyLock<Counter<u64>> = LazyLock::new(|| {
    let description = "Changes of circuit breakers, by their new state.";
    counter("postrider.provider.circuit.changes", description, "{change}")
});

static FAILOVERS: LazyLock<Counter<u64>> = LazyLock::new(|| {
    let description = "Messages accepted by another provider than the first of their chain, which failed.";
    counter("postrider.chain.failovers", description, "{message}")
});

/// The state of a provider.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ProviderGauges {
    pub provider: ProviderName,
    /// Each state of the circuit breaker, with whether it is the current one.
    pub circuit: Vec<(&'static str, bool)>,
    /// Each possible reason why the provider is out of use, with whether it currently applies.
    pub out: Vec<(&'static str, bool)>,
    /// Each row is a scope, a reason, and the number of such demotions. The scope says which emails a demotion applies
    /// to: `all`, those of one `sender_domain`, or those of one `recipient_domain`.
    pub demotions: Vec<(&'static str, &'static str, u64)>,
    /// Whether it is confirmed that the provider accepts emails and delivers none.
    pub has_outage: bool,
    pub limits: Vec<LimitGauges>,
}

/// One plan limit of a provider, in recipients.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct LimitGauges {
    pub period: LimitPeriod,
    pub limit: u64,
    pub used: u64,
}

/// Records the outcome and the duration of an attempt.
pub fn record_attempt(provider: &ProviderName, outcome: &Outcome, duration: Duration) {
    if let Some(verdict) = outcome.overall_verdict() {
        let attributes = [provider_label(provider), KeyValue::new("outcome", verdict.class.as_str())];
        ATTEMPTS.record(duration.as_secs_f64(), &attributes);
    }
}

/// Starts the counters for these circuit states at zero, so that the first change shows as an increase.
pub fn init_circuit_change_counters(provider: &ProviderName, states: impl IntoIterator<Item = &'static str>) {
    for state in states {
        CIRCUIT_CHANGES.add(0, &[provider_label(provider), KeyValue::new("state", state)]);
    }
}

/// Counts a change of a provider's circuit to this state.
pub fn count_circuit_change(provider: &ProviderName, state: &'static str) {
    CIRCUIT_CHANGES.add(1, &[provider_label(provider), KeyValue::new("state", state)]);
}

/// Counts a failover: the provider `by` accepted a message after `failed`, the first of the chain, did not.
pub fn count_failover(chain: &str, failed: &ProviderName, by: &ProviderName) {
    let attributes =
        [KeyValue::new("chain", chain.to_owned()), provider_label(failed), KeyValue::new("by", by.as_str().to_owned())];
    FAILOVERS.add(1, &attributes);
}

/// Exports the state of each provider. States that do not apply are exported as zero, so that an alert can tell them
/// from missing data.
pub fn observe_providers(read: impl Fn() -> Vec<ProviderGauges> + Clone + Send + Sync + 'static) {
    let limits = read.clone();
    let description = "The recipients that each provider may get in an hour, a day or a month.";
    gauge_by("postrider.provider.limit", description, "{recipient}", move || {
        limit_series(limits(), |gauges| gauges.limit)
    });
    let usage = read.clone();
    let description = "The recipients that all processes have counted against that limit in the current period.";
    gauge_by("postrider.provider.limit.used", description, "{recipient}", move || {
        limit_series(usage(), |gauges| gauges.used)
    });
    let (circuits, demotions, outages) = (read.clone(), read.clone(), read.clone());
    let description = "The state of each provider's circuit breaker: 1 for the current one.";
    gauge_by("postrider.provider.circuit", description, "{provider}", move || {
        circuits().into_iter().flat_map(|gauges| flag_series(provider_label(&gauges.provider), "state", gauges.circuit))
    });
    let description = "Why a provider is not used: 1 for the current reason.";
    gauge_by("postrider.provider.out", description, "{provider}", move || {
        read().into_iter().flat_map(|gauges| flag_series(provider_label(&gauges.provider), "reason", gauges.out))
    });
    let description = "1 if it is confirmed that a provider accepts emails and delivers none.";
    gauge_by("postrider.provider.not_delivering", description, "{provider}", move || {
        outages().into_iter().map(|gauges| (u64::from(gauges.has_outage), [provider_label(&gauges.provider)]))
    });
    let description = "The demotions of each provider, by what they apply to and why.";
    gauge_by("postrider.provider.demotions", description, "{demotion}", move || {
        demotions().into_iter().flat_map(|ProviderGauges { provider, demotions, .. }| {
            demotions.into_iter().map(move |(scope, reason, count)| {
                (count, [provider_label(&provider), KeyValue::new("scope", scope), KeyValue::new("reason", reason)])
            })
        })
    });
}

fn limit_series(
    providers: Vec<ProviderGauges>,
    value: fn(&LimitGauges) -> u64,
) -> impl Iterator<Item = (u64, [KeyValue; 2])> {
    providers.into_iter().flat_map(move |ProviderGauges { provider, limits, .. }| {
        limits.into_iter().map(move |gauges| {
            (value(&gauges), [provider_label(&provider), KeyValue::new("period", gauges.period.as_str())])
        })
    })
}

/// Builds a series for each label value: 1 if it applies to the provider, and 0 otherwise.
fn flag_series(
    provider: KeyValue,
    attribute: &'static str,
    labels: Vec<(&'static str, bool)>,
) -> impl Iterator<Item = (u64, [KeyValue; 2])> {
    labels
        .into_iter()
        .map(move |(label, applies)| (applies.into(), [provider.clone(), KeyValue::new(attribute, label)]))
}

fn provider_label(provider: &ProviderName) -> KeyValue {
    KeyValue::new("provider", provider.shared())
}
