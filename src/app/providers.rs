//! Builds the providers of the settings, and exports metrics on them.
//!
//! Each provider is built once, so that the chains that name it share its circuit breaker and its limits.

use postrider_chain::{ConfiguredProvider, ManagedProviders};
use postrider_config::{ApiProvider, ApiService, Changes, LimitPeriod, ProviderKind, Settings};
use postrider_email::{
    delivery::{EventCause, ProviderName},
    message::Clock,
};
use postrider_monitoring::telemetry::{self, LimitGauges, ProviderGauges};
use postrider_provider::{self as provider, registry::BuildError};
use postrider_shared_health::{
    CircuitState, Demotion, DemotionReason, ProviderMode, UnavailableReason,
    registry::{ProviderRegistry, ProviderState},
};
use postrider_store::{Cluster, content_store::ContentStore};
use time::OffsetDateTime;

use super::StartError;

/// Builds the providers of the settings. A provider whose settings did not change keeps its current adapter.
pub(super) fn build(
    settings: &Settings,
    changes: &Changes,
    in_use: &ManagedProviders,
) -> Result<Vec<ConfiguredProvider>, BuildError> {
    let in_use = in_use.adapters();
    let mut providers = Vec::new();
    for (name, settings) in &settings.providers {
        let adapter = match in_use.iter().find(|adapter| adapter.name().as_str() == name) {
            Some(adapter) if !changes.affect_table(&format!("providers.{name}")) => adapter.clone(),
            _ => provider::registry::build(name, settings)?,
        };
        providers.push(ConfiguredProvider { adapter, settings: settings.clone(), mode: ProviderMode::On });
    }
    Ok(providers)
}

/// If a provider was added, reads the modes (on, off, drain) that operators have set, so that a provider that is turned
/// off gets no message.
pub(super) async fn read_modes(providers: &mut [ConfiguredProvider], in_use: &ManagedProviders, cluster: &Cluster) {
    let in_use = in_use.adapters();
    if providers.iter().all(|provider| in_use.iter().any(|adapter| adapter.name() == provider.adapter.name())) {
        return;
    }
    // An error is ignored, because the next heartbeat reads the modes too.
    let modes = cluster.provider_modes().await.unwrap_or_default();
    for provider in providers {
        provider.mode = modes.get(provider.adapter.name().as_str()).copied().unwrap_or(ProviderMode::On);
    }
}

/// Builds the providers and the content store as `serve` would, without connecting, and returns the errors and the
/// warnings. Missing environment variables for an AWS role are only a warning, since they exist only where the service
/// runs.
pub fn check_providers(settings: &Settings) -> (Vec<String>, Vec<String>) {
    let mut errors = Vec::new();
    let mut warnings = Vec::new();
    warnings.extend(super::connections::test_email_warning(settings));
    warnings.extend(postrider_operations::notice::email_warning(settings));
    for (name, provider) in &settings.providers {
        warnings.extend(provider::registry::warnings(name, provider));
        let Err(error) = provider::registry::build(name, provider) else { continue };
        match &provider.kind {
            ProviderKind::Api(ApiProvider { service: ApiService::Ses(ses), .. }) if ses.role.is_some() => {
                warnings.push(error.to_string())
            }
            _ => errors.push(error.to_string()),
        }
    }
    if let Err(error) = ContentStore::new(&settings.content_store) {
        let list = if settings.content_store.role.is_some() { &mut warnings } else { &mut errors };
        list.push(StartError::ContentStore(error).to_string());
    }
    (errors, warnings)
}

/// Exports metrics on the state of each provider.
pub(super) fn observe_providers(registry: ProviderRegistry, clock: Clock) {
    telemetry::observe_providers(move || {
        let now = clock.now();
        let providers = registry.providers().into_iter();
        providers.map(|(provider, state)| provider_gauges(&registry, provider, &state, now)).collect()
    });
}

fn provider_gauges(
    registry: &ProviderRegistry,
    provider: ProviderName,
    state: &ProviderState,
    now: OffsetDateTime,
) -> ProviderGauges {
    let availability = registry.availability(&provider, state, now);
    let reasons = [
        ("THROTTLED", UnavailableReason::Throttled),
        ("QUOTA_USED_UP", UnavailableReason::QuotaUsedUp),
        ("ASKED_TO_WAIT", UnavailableReason::AskedToWait),
        ("MISCONFIGURED", UnavailableReason::Misconfigured),
        ("CIRCUIT_OPEN", UnavailableReason::CircuitOpen),
        ("HOURLY_LIMIT", UnavailableReason::PlanLimit(LimitPeriod::Hour)),
        ("DAILY_LIMIT", UnavailableReason::PlanLimit(LimitPeriod::Day)),
        ("MONTHLY_LIMIT", UnavailableReason::PlanLimit(LimitPeriod::Month)),
        ("OFF", UnavailableReason::TurnedOff),
        ("DRAIN", UnavailableReason::Draining),
    ];
    let circuit = state.health.circuit_state(now);
    let circuit = CircuitState::ALL.map(|candidate| (candidate.label(), candidate == circuit));
    let limits = registry.limit_usage(&provider, now).into_iter();
    let limits = limits.map(|usage| LimitGauges { period: usage.period, limit: usage.limit, used: usage.recipients });
    ProviderGauges {
        provider,
        limits: limits.collect(),
        circuit: circuit.to_vec(),
        out: reasons.map(|(label, reason)| (label, availability.reason() == Some(&reason))).to_vec(),
        demotions: demotion_counts(&state.demotions),
        has_outage: state.demotions.iter().any(Demotion::is_outage),
    }
}

/// Counts demotions by reason and by kind of scope. The scope says which emails a demotion applies to: all, those from
/// one domain, or those to some domains. The domains themselves are not used as labels, since there can be very many.
fn demotion_counts(demotions: &[Demotion]) -> Vec<(&'static str, &'static str, u64)> {
    let reasons = EventCause::ALL.map(DemotionReason::Cause).into_iter().chain([DemotionReason::Silent]);
    let mut counts = Vec::new();
    for reason in reasons {
        for scope in ["all", "sender_domain", "recipient_domain"] {
            let matching =
                demotions.iter().filter(|demotion| demotion.reason == reason && scope_label(demotion) == scope);
            counts.push((scope, reason.as_str(), matching.count() as u64));
        }
    }
    counts
}

fn scope_label(demotion: &Demotion) -> &'static str {
    if demotion.covers_all() {
        "all"
    } else if demotion.scope.recipient_domain.is_none() && demotion.scope.sender_domain.is_some() {
        "sender_domain"
    } else {
        "recipient_domain"
    }
}

#[cfg(test)]
mod tests {
    use postrider_shared_health::{Cooldown, DemotionScope, OpenCircuit, SharedHealth};
    use time::{Duration, macros::datetime};

    use super::*;

    const NOW: OffsetDateTime = datetime!(2026-12-01 12:00 UTC);

    fn labels(state: &ProviderState) -> (Vec<&'static str>, Vec<&'static str>) {
        let gauges = provider_gauges(&ProviderRegistry::default(), ProviderName::new("primary"), state, NOW);
        assert_eq!((gauges.circuit.len(), gauges.out.len()), (3, 10), "labels that do not apply are exported too");
        let set_labels =
            |all: Vec<(&'static str, bool)>| all.into_iter().filter(|(_, is_set)| *is_set).map(|(label, _)| label);
        (set_labels(gauges.circuit).collect(), set_labels(gauges.out).collect())
    }

    #[test]
    fn demotions_are_counted_by_scope_and_reason() {
        let demotion = |recipient_domain: Option<&str>, reason| {
            let scope = DemotionScope { recipient_domain: recipient_domain.map(str::to_owned), sender_domain: None };
            Demotion::new(scope, reason, NOW, std::time::Duration::ZERO)
        };
        let ip = DemotionReason::Cause(EventCause::Ip);
        let demotions =
            [demotion(None, DemotionReason::Silent), demotion(Some("a.example"), ip), demotion(Some("b.example"), ip)];
        let mut counts = demotion_counts(&demotions);
        assert_eq!(counts.len(), 12, "labels that do not apply are exported too");
        counts.retain(|(.., count)| *count > 0);
        assert_eq!(counts, [("recipient_domain", "IP", 2), ("all", "SILENT", 1)]);
    }

    #[test]
    fn each_state_has_its_label() {
        let state = |health| ProviderState { health, ..ProviderState::default() };
        assert_eq!(labels(&ProviderState::default()), (vec!["closed"], vec![]));
        for (mode, label) in [(ProviderMode::Off, "OFF"), (ProviderMode::Drain, "DRAIN")] {
            assert_eq!(labels(&ProviderState { mode, ..ProviderState::default() }), (vec!["closed"], vec![label]));
        }

        let open = |duration| {
            let circuit = Some(OpenCircuit { until: NOW + duration, reopened: 0 });
            state(SharedHealth { circuit, ..SharedHealth::default() })
        };
        assert_eq!(labels(&open(Duration::SECOND)), (vec!["open"], vec!["CIRCUIT_OPEN"]));
        assert_eq!(labels(&open(Duration::ZERO)), (vec!["half_open"], vec![]), "its time has passed");

        for (reason, label) in [
            (UnavailableReason::Throttled, "THROTTLED"),
            (UnavailableReason::QuotaUsedUp, "QUOTA_USED_UP"),
            (UnavailableReason::AskedToWait, "ASKED_TO_WAIT"),
        ] {
            let cooldown = Some(Cooldown { reason, until: NOW + Duration::SECOND });
            let in_cooldown = state(SharedHealth { cooldown, ..SharedHealth::default() });
            assert_eq!(labels(&in_cooldown), (vec!["closed"], vec![label]));
        }
        let misconfigured_until = Some(NOW + Duration::SECOND);
        let misconfigured = state(SharedHealth { misconfigured_until, ..SharedHealth::default() });
        assert_eq!(labels(&misconfigured), (vec!["closed"], vec!["MISCONFIGURED"]));
    }
}
