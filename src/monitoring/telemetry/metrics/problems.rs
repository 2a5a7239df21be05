//! The list of problems as metrics.

use std::collections::BTreeMap;

use opentelemetry::KeyValue;

use super::{gauge, gauge_by};

/// The name of the list at `/metrics`.
pub(super) const EXPORTED_NAME: &str = "postrider_problems";

/// The attributes of a series. One that does not apply is empty, which Prometheus treats as missing.
pub type ProblemLabels = [(&'static str, String); 8];

/// One reading of the list. The default stands for a list that is not known.
#[derive(Clone, Default)]
pub struct ProblemGauges {
    pub counts: BTreeMap<ProblemLabels, u64>,
    pub is_complete: bool,
}

/// Exports the gauges. `read` is called at each export.
pub fn observe_problems(read: impl Fn() -> ProblemGauges + Clone + Send + Sync + 'static) {
    let list = read.clone();
    gauge_by("postrider.problems", "The problems that need attention.", "{problem}", move || {
        let counts = list().counts.into_iter();
        counts.map(|(labels, count)| (count, labels.map(|(name, value)| KeyValue::new(name, value))))
    });
    let description = "1 if the exported list of problems is recent and was read completely.";
    gauge("postrider.problem_list.complete", description, "{list}", move || Some(read().is_complete.into()));
}
