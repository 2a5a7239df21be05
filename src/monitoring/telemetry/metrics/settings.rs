//! Metrics of reloads of the settings.

use std::{
    collections::BTreeSet,
    sync::{Arc, LazyLock},
};

use opentelemetry::{KeyValue, metrics::Counter};
use parking_lot::Mutex;
use postrider_email::delivery::ProviderName;
use prometheus::proto::{LabelPair, MetricFamily};

use super::{counter, gauge, problems};

static RELOADS: LazyLock<Counter<u64>> =
    LazyLock::new(|| counter("postrider.settings.reloads", "Reloads of the settings, by result.", "{reload}"));

/// The providers that a reload has removed. The OpenTelemetry SDK cannot remove a series from a counter or a histogram,
/// so their series are filtered out at each scrape.
static REMOVED_PROVIDERS: Mutex<BTreeSet<Arc<str>>> = Mutex::new(BTreeSet::new());

/// Exports whether the last reload failed, so that the process still uses its previous settings.
pub fn observe_reloads(has_failed: impl Fn() -> bool + Send + Sync + 'static) {
    // Start the counters at zero, so that the first reload shows as an increase.
    for result in ["applied", "failed"] {
        RELOADS.add(0, &[KeyValue::new("result", result)]);
    }
    let description = "1 while the process keeps its previous settings because a reload has failed.";
    gauge("postrider.settings.reload_failed", description, "{process}", move || Some(has_failed().into()));
}

/// Counts a reload that was applied, or has failed.
pub fn count_reload<T, E>(result: &Result<T, E>) {
    RELOADS.add(1, &[KeyValue::new("result", if result.is_ok() { "applied" } else { "failed" })]);
}

/// Leaves the series of a provider out of [`metrics_text`](super::metrics_text), until it is added again.
pub fn record_provider_removed(provider: &ProviderName) {
    REMOVED_PROVIDERS.lock().insert(provider.shared());
}

/// Exports the series of a provider again, if it was removed before.
pub fn record_provider_added(provider: &ProviderName) {
    REMOVED_PROVIDERS.lock().remove(provider.as_str());
}

pub(super) fn drop_removed_providers(families: &mut Vec<MetricFamily>) {
    let removed = REMOVED_PROVIDERS.lock();
    // The label `by` names a provider too: the one that accepted a message in a failover.
    let is_removed = |label: &LabelPair| matches!(label.name(), "provider" | "by") && removed.contains(label.value());
    families.retain_mut(|family| {
        // A removed provider can leave problems behind, such as failed messages.
        if family.name() != problems::EXPORTED_NAME {
            family.mut_metric().retain(|series| !series.get_label().iter().any(is_removed));
        }
        !family.get_metric().is_empty()
    });
}
