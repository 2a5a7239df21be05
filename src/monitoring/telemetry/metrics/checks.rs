//! Metrics that show whether providers and chains are known to work.

use opentelemetry::KeyValue;

use super::gauge_by;

/// The latest known state of the providers and chains of this process.
#[derive(Clone, Debug, Default)]
pub struct CheckGauges {
    /// Each row is a provider, a condition (`working`, `failing` or `unknown`), and 1 if the provider is in that
    /// condition.
    pub conditions: Vec<(String, &'static str, u64)>,
    /// Each provider that has ever worked, with the seconds since its last success.
    pub seconds_since_success: Vec<(String, u64)>,
    /// Each row is a chain, a state (one of the conditions, or `off`), and how many of the chain's providers are in
    /// that state.
    pub chains: Vec<(String, &'static str, u64)>,
}

/// Exports the gauges. `read` is called at each export.
pub fn observe_checks(read: impl Fn() -> CheckGauges + Clone + Send + Sync + 'static) {
    let (conditions, chains) = (read.clone(), read.clone());
    let description = "Whether each provider is known to work: 1 for the current state.";
    gauge_by("postrider.provider.condition", description, "{provider}", move || {
        conditions().conditions.into_iter().map(|row| state_series("provider", row))
    });
    let description = "The providers of each chain, by whether they are known to work.";
    gauge_by("postrider.chain.providers", description, "{provider}", move || {
        chains().chains.into_iter().map(|row| state_series("chain", row))
    });
    let description = "The time since a provider last passed a check or accepted an email.";
    gauge_by("postrider.provider.success.age", description, "s", move || {
        let ages = read().seconds_since_success.into_iter();
        ages.map(|(provider, seconds)| (seconds, [KeyValue::new("provider", provider)]))
    });
}

/// Builds the metric series for a provider or a chain in one state. `key` is the attribute that holds its name.
fn state_series(key: &'static str, (name, state, value): (String, &'static str, u64)) -> (u64, [KeyValue; 2]) {
    (value, [KeyValue::new(key, name), KeyValue::new("state", state)])
}
