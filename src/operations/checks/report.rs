//! Exports as metrics whether providers and chains work, and logs each change once. A provider's *condition* (working,
//! failing or unknown) is assessed from its *evidence*: the recorded results of its checks and emails.

use std::{collections::BTreeMap, sync::Arc};

use parking_lot::Mutex;
use postrider_config::Settings;
use postrider_email::{delivery::ProviderName, message::Clock};
use postrider_monitoring::telemetry::{self, CheckGauges};
use postrider_shared_health::{
    Assessment, ChainCondition, Condition, Demotion, ProblemOrigin,
    registry::{Assessed, ProviderRegistry},
};
use postrider_store::ProviderRecord;
use time::OffsetDateTime;

use super::chains_with;

pub(super) struct CheckReporter {
    clock: Clock,
    started_at: OffsetDateTime,
    gauges: Arc<Mutex<CheckGauges>>,
    /// The problem that was last logged for each provider, and whether it was found before this process started.
    logged: BTreeMap<String, (String, bool)>,
}

impl CheckReporter {
    /// Creates the reporter, and registers its gauges with the metrics.
    pub(super) fn register(clock: Clock) -> Self {
        let gauges: Arc<Mutex<CheckGauges>> = Arc::default();
        let exported = gauges.clone();
        telemetry::observe_checks(move || exported.lock().clone());
        Self { started_at: clock.now(), clock, gauges, logged: BTreeMap::new() }
    }

    pub(super) fn update(
        &mut self,
        settings: &Settings,
        records: &BTreeMap<String, ProviderRecord>,
        registry: &ProviderRegistry,
    ) {
        let now = self.clock.now();
        let mut gauges = CheckGauges::default();
        let mut states = BTreeMap::new();
        self.logged.retain(|provider, _| records.contains_key(provider));
        let mut assessed = BTreeMap::new();
        // A provider that is in no chain must raise no alert.
        for (provider, record) in records.iter().filter(|(provider, _)| !chains_with(settings, provider).is_empty()) {
            let name = ProviderName::new(provider);
            let state = registry.provider(&name).unwrap_or_default();
            let assessment = record.evidence.assess(&state.health, &state.demotions, now);
            self.log_change(provider, &assessment);
            let in_chain = registry.availability(&name, &state, now).condition_in_chain(assessment.condition);
            states.insert(provider.as_str(), (state.mode, in_chain));
            let demotion = Demotion::strongest_for_all(&state.demotions);
            let rank = record.evidence.shown_rank(&state.health, demotion, now);
            let failing_after = record.evidence.failing_after(&state.health, now);
            assessed.insert(name, Assessed { rank, failing_after, accepted_at: record.evidence.accepted_at() });
            let values = Condition::ALL
                .map(|condition| (provider.clone(), condition.as_str(), (condition == assessment.condition).into()));
            gauges.conditions.extend(values);
            let age = assessment.worked_at.map(|at| (now - at).whole_seconds().max(0).unsigned_abs());
            gauges.seconds_since_success.extend(age.map(|age| (provider.clone(), age)));
        }
        for (name, chain) in &settings.chains {
            let ChainCondition { chain, working, failing, unknown, off } =
                ChainCondition::new(name, chain.providers(), |provider| states.get(provider).copied());
            let counts = [("working", working), ("failing", failing), ("unknown", unknown), ("off", off)];
            gauges.chains.extend(counts.map(|(state, providers)| (chain.clone(), state, providers.len() as u64)));
        }
        registry.replace_assessed(assessed);
        *self.gauges.lock() = gauges;
    }

    fn log_change(&mut self, provider: &str, assessment: &Assessment) {
        let Some(problem) = &assessment.problem else {
            if self.logged.remove(provider).is_some() {
                tracing::info!(provider, condition = assessment.condition.as_str(), "provider no longer fails");
            }
            return;
        };
        // These problems are logged elsewhere: failed emails by the chain, and a demotion by the code that demotes.
        if matches!(problem.origin, ProblemOrigin::Emails | ProblemOrigin::Demotion) {
            return;
        }

        let cause = problem.summary.clone();
        let is_from_before_start = problem.at.is_none_or(|at| at < self.started_at);
        let current = (cause.clone(), is_from_before_start);
        if self.logged.get(provider) == Some(&current) {
            return;
        }
        self.logged.insert(provider.to_owned(), current);
        if is_from_before_start {
            tracing::warn!(provider, cause, "provider did not work before the start");
        } else {
            tracing::error!(provider, cause, "provider does not work");
        }
    }
}
