//! Sums up what the database holds about one provider.

use postrider_config::Settings;
use postrider_email::delivery::HealthCause;
use postrider_monitoring::problem::{Problem, ProblemCode};
use postrider_primitives::rfc3339;
use postrider_shared_health::{
    Assessment, Availability, CircuitState, Demotion, Evidence, LimitUsage, ProblemOrigin, ProviderMode,
    ProviderStatus, UnavailableReason, with_cause,
};
use postrider_store::{ProviderRecord, ProviderTimes, Store, StoreError};
use time::OffsetDateTime;

use super::delivery_watch::DeliveryWatch;
use crate::checks::has_regular_checks;

/// A provider that one process shows as failing still serves the others if it has accepted an email this recently.
const RECENT_ACCEPTANCE: time::Duration = time::Duration::MINUTE;

/// The state of a provider at one moment.
pub struct ProviderSummary {
    pub name: String,
    pub kind: String,
    pub mode: ProviderMode,
    pub circuit: CircuitState,
    pub availability: Availability,
    /// Whether it fails for emails in general, and not only for a sender.
    pub(crate) fails_for_all_senders: bool,
    /// The domains of the sender addresses that it has refused.
    pub(crate) refused_domains: Vec<String>,
    /// The error that has made it unavailable or misconfigured, if one is recorded.
    pub(crate) unavailable_cause: Option<HealthCause>,
    /// All reasons why the provider is not used, joined by semicolons; empty if there is no reason.
    pub reason: String,
    /// Whether it has refused our credentials or settings.
    pub(crate) is_misconfigured: bool,
    /// Its current demotions. `reason` leaves them out.
    pub demotions: Vec<Demotion>,
    /// Whether it is known to work, judged by its checks, test emails and real emails, and its problem if it has one.
    pub assessment: Assessment,
    /// Whether it sends only to approved addresses, as its refusal of an email has shown.
    pub(crate) is_in_sandbox: bool,
    /// When its last delivery event arrived.
    pub last_event_at: Option<OffsetDateTime>,
    /// Whether a failure to deliver would be noticed.
    pub watch: DeliveryWatch,
    /// How much of each plan limit is used, the shortest period first.
    pub limits: Vec<LimitUsage>,
    /// The names of the chains that include it, as the dispatchers have stored them.
    pub(crate) chains: Vec<String>,
    /// What checks and emails have shown.
    pub evidence: Box<Evidence>,
    pub(crate) times: ProviderTimes,
    pub(crate) read_at: OffsetDateTime,
}

impl ProviderSummary {
    /// The providers of all processes, by name.
    pub(crate) async fn read_all(store: &Store, settings: &Settings) -> Result<Vec<Self>, StoreError> {
        Self::read(store, settings, &store.cluster.provider_states().await?).await
    }

    pub(crate) async fn read(
        store: &Store,
        settings: &Settings,
        states: &[ProviderStatus],
    ) -> Result<Vec<Self>, StoreError> {
        let names: Vec<&str> = states.iter().map(|state| state.provider.as_str()).collect();
        let mut records = store.checks.records(&names).await?;
        let histories = store.events.delivery_histories().await?;
        let all_times = store.cluster.provider_times().await?;
        let now = store.outbox.clock().now();
        let mut summaries = Vec::new();
        for (state, name) in states.iter().zip(names) {
            let mut record = records.remove(name).unwrap_or_default();
            let has_checks = has_regular_checks(settings, &record);
            record.evidence.describe_checks(has_checks, false);
            let watch = DeliveryWatch::new(name, histories.get(name), &record, settings, now);
            let times = all_times.get(name).copied().unwrap_or_default();
            let mut summary = Self { watch, times, ..Box::pin(Self::of_cluster(store, state, record, now)).await? };
            // If the problem was found through clients' emails, quote the attempt that last showed it. Other attempts
            // may have failed for reasons of their own.
            if let Some(problem) = &mut summary.assessment.problem
                && problem.origin == ProblemOrigin::Emails
            {
                let seen_at = problem.at.unwrap_or(now);
                let attempts = store.checks.failed_attempts(name).await?;
                let earlier = attempts.into_iter().filter(|attempt| attempt.at <= seen_at);
                let nearest = earlier.min_by_key(|attempt| (attempt.ended_at - seen_at).abs());
                problem.reply = nearest.map(|attempt| attempt.reply).unwrap_or_default();
            }
            summaries.push(summary);
        }
        Ok(summaries)
    }

    /// Leaves out an outage that only one process has. That process reports it as a problem of its own.
    async fn of_cluster(
        store: &Store,
        state: &ProviderStatus,
        mut record: ProviderRecord,
        now: OffsetDateTime,
    ) -> Result<Self, StoreError> {
        let summary = ProviderSummary::new(state, record.clone(), now);
        if summary.circuit == CircuitState::Closed && !summary.fails_for_all_senders {
            return Ok(summary);
        }
        let reports = store.cluster.process_reports().await?;
        if !reports.problems.iter().any(|report| summary.serves_others(report, now)) {
            return Ok(summary);
        }
        let mut state = state.clone();
        state.known.circuit = None;
        record.evidence.forget_outage();
        Ok(ProviderSummary::new(&state, record, now))
    }

    /// Whether `report` says that this provider fails for one process, and it still takes the emails of another.
    pub(crate) fn serves_others(&self, report: &Problem, now: OffsetDateTime) -> bool {
        let Some((accepted_at, since)) = self.evidence.accepted_at().zip(report.since) else { return false };
        report.code == ProblemCode::ProviderFailing
            && report.subject.provider.as_ref() == Some(&self.name)
            && accepted_at > since
            && (!self.fails_for_all_senders || now - accepted_at < RECENT_ACCEPTANCE)
    }

    /// The provider as operators see it, from what the database holds.
    pub fn new(state: &ProviderStatus, record: ProviderRecord, now: OffsetDateTime) -> Self {
        let health = &state.known;
        let assessment = record.evidence.assess(health, &state.demotions, now);
        let failing_after = record.evidence.failing_after(health, now);
        let rank = record.evidence.shown_rank(health, Demotion::strongest_for_all(&state.demotions), now);
        let availability = Availability::from_shared(state.mode, health, &record.limits, rank, now)
            .until_recovery(health, failing_after);
        Self {
            name: state.provider.as_str().to_owned(),
            kind: state.kind.clone(),
            mode: state.mode,
            circuit: state.known.circuit_state(now),
            reason: reasons(state, &availability, now).join("; "),
            unavailable_cause: health
                .causes
                .get(availability.reason().unwrap_or(&UnavailableReason::Misconfigured))
                .cloned(),
            availability,
            fails_for_all_senders: failing_after.is_some(),
            refused_domains: health.domains.keys().cloned().collect(),
            is_misconfigured: state.known.misconfigured_until.is_some(),
            demotions: state.demotions.clone(),
            assessment,
            is_in_sandbox: record.evidence.is_in_sandbox(now),
            last_event_at: record.last_event_at,
            watch: DeliveryWatch::default(),
            times: ProviderTimes::default(),
            read_at: now,
            limits: record.limits,
            chains: record.chains,
            evidence: Box::new(record.evidence),
        }
    }
}

/// All reasons why the provider is not used: that of its availability, and then the others that are recorded.
fn reasons(state: &ProviderStatus, availability: &Availability, now: OffsetDateTime) -> Vec<String> {
    let health = &state.known;
    let circuit = health.circuit.map(|circuit| (UnavailableReason::CircuitOpen, circuit.until));
    let cooldown = health.cooldown.clone().map(|cooldown| (cooldown.reason, cooldown.until));
    let mut recorded = Vec::from_iter(circuit.into_iter().chain(cooldown).filter(|(_, until)| *until > now));
    recorded.extend(health.misconfigured_until.map(|until| (UnavailableReason::Misconfigured, until)));
    for (domain, until) in &health.domains {
        recorded.push((UnavailableReason::MisconfiguredForSenderDomain(domain.clone()), *until));
    }
    recorded.retain(|(reason, _)| Some(reason) != availability.reason());
    let first = availability.unavailable.clone().map(|unavailable| (unavailable.reason, unavailable.until));
    first.into_iter().chain(recorded).map(|(reason, until)| describe_reason(state, &reason, until, now)).collect()
}

fn describe_reason(
    state: &ProviderStatus,
    reason: &UnavailableReason,
    until: OffsetDateTime,
    now: OffsetDateTime,
) -> String {
    let text = match reason {
        UnavailableReason::TurnedOff | UnavailableReason::Draining => return reason.describe_for(&state.provider),
        // Only the emails from the refused address are held, but an address is not stored here.
        UnavailableReason::MisconfiguredForSenderDomain(domain) => {
            format!("provider {} refuses a sender address at {domain}", state.provider)
        }
        _ => reason.describe_for(&state.provider),
    };
    let cause = state.known.causes.get(reason);
    if until > now {
        with_cause(format!("{text} until {}", rfc3339::rounded_up(until)), cause)
    } else {
        format!("{}, and is tried again", with_cause(text, cause))
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use postrider_email::delivery::{HealthCause, ProviderName};
    use postrider_shared_health::{Cooldown, Failure, FailureKind, Observations, OpenCircuit, SharedHealth};
    use time::{Duration, macros::datetime};

    use super::*;
    use crate::providers::ProviderLabel;

    const NOW: OffsetDateTime = datetime!(2026-12-01 12:00 UTC);

    fn state(mode: ProviderMode, known: SharedHealth) -> ProviderStatus {
        ProviderStatus {
            provider: ProviderName::new("primary"),
            kind: "http".into(),
            mode,
            known,
            version: 1,
            reenabled_at_version: 0,
            demotions: Vec::new(),
        }
    }

    #[test]
    fn an_available_provider_has_no_reason() {
        let summary =
            ProviderSummary::new(&state(ProviderMode::On, SharedHealth::default()), ProviderRecord::default(), NOW);
        assert_eq!((summary.mode, summary.circuit), (ProviderMode::On, CircuitState::Closed));
        assert_eq!((summary.availability.known_end(), summary.reason.as_str()), (None, ""));
    }

    #[test]
    fn every_reason_is_named_with_the_latest_end_unless_an_operator_has_to_end_it() {
        let known = SharedHealth {
            circuit: Some(OpenCircuit { until: NOW + Duration::SECOND, reopened: 0 }),
            cooldown: Some(Cooldown { reason: UnavailableReason::QuotaUsedUp, until: NOW + Duration::HOUR }),
            misconfigured_until: Some(NOW),
            domains: BTreeMap::from([("shop.example".to_owned(), NOW + Duration::MINUTE)]),
            causes: BTreeMap::from([
                (UnavailableReason::CircuitOpen, HealthCause::SLOW),
                (UnavailableReason::Misconfigured, HealthCause::CERTIFICATE_EXPIRED),
            ]),
        };
        let end = Some(NOW + Duration::HOUR);
        for (mode, until) in [(ProviderMode::On, end), (ProviderMode::Drain, None), (ProviderMode::Off, None)] {
            assert_eq!(
                ProviderSummary::new(&state(mode, known.clone()), ProviderRecord::default(), NOW)
                    .availability
                    .known_end(),
                until,
                "{mode:?}"
            );
        }
        let summary = ProviderSummary::new(&state(ProviderMode::Off, known), ProviderRecord::default(), NOW);
        assert_eq!((summary.mode, summary.circuit), (ProviderMode::Off, CircuitState::Open));
        assert_eq!(
            summary.reason,
            "provider primary is turned off by an operator; \
             circuit of provider primary is open until 2026-12-01T12:00:01Z (slow answers); \
             quota of provider primary is used up until 2026-12-01T13:00:00Z; \
             provider primary is misconfigured (certificate expired), and is tried again; \
             provider primary refuses a sender address at shop.example until 2026-12-01T12:01:00Z"
        );
    }

    #[test]
    fn a_reason_outlasts_its_time_until_the_provider_has_recovered() {
        use UnavailableReason::{CircuitOpen, Misconfigured, QuotaUsedUp, Throttled};
        let ago = |minutes| NOW - Duration::minutes(minutes);
        let cooldown =
            |reason| SharedHealth { cooldown: Some(Cooldown { reason, until: ago(5) }), ..Default::default() };
        let open = SharedHealth { circuit: Some(OpenCircuit { until: ago(5), reopened: 0 }), ..Default::default() };
        let wrong_key = SharedHealth { misconfigured_until: Some(ago(5)), ..Default::default() };
        let with_sender =
            |until| SharedHealth { domains: [("shop.example".to_owned(), until)].into(), ..cooldown(QuotaUsedUp) };
        for (name, health, kind, failed_at, accepted_at, expected) in [
            ("an outage", open.clone(), FailureKind::Outage, ago(6), None, Some(CircuitOpen)),
            ("a probe was accepted", open, FailureKind::Outage, ago(6), Some(ago(4)), None),
            ("a wrong key", wrong_key, FailureKind::Setup, ago(6), Some(ago(9)), Some(Misconfigured)),
            ("a quota", cooldown(QuotaUsedUp), FailureKind::Refusal, ago(6), Some(ago(9)), Some(QuotaUsedUp)),
            ("a past quota", cooldown(QuotaUsedUp), FailureKind::Outage, ago(1), Some(ago(4)), None),
            ("throttling", cooldown(Throttled), FailureKind::Outage, ago(6), None, None),
            ("a quota after a sender", with_sender(ago(8)), FailureKind::Refusal, ago(6), None, Some(QuotaUsedUp)),
            ("a sender after a quota", with_sender(ago(1)), FailureKind::Refusal, ago(2), None, None),
        ] {
            let failure = Failure::new(failed_at, false);
            let evidence =
                Observations { accepted_at, failed_email: Some((kind, failure)), ..Default::default() }.into();
            let record = ProviderRecord { evidence, ..ProviderRecord::default() };
            let availability = ProviderSummary::new(&state(ProviderMode::On, health), record, NOW).availability;
            assert_eq!((availability.reason(), availability.known_end()), (expected.as_ref(), None), "{name}");
        }
    }

    #[test]
    fn a_refusal_without_a_cooldown_counts_for_all_senders_unless_it_blames_one() {
        let misconfigured = SharedHealth { misconfigured_until: Some(NOW - Duration::MINUTE), ..Default::default() };
        for (cause, health, expected) in [
            (HealthCause::SENDER_NOT_VERIFIED, SharedHealth::default(), ProviderLabel::PartlyAvailable),
            (HealthCause::SENDER_NOT_VERIFIED, misconfigured, ProviderLabel::Unavailable),
            (HealthCause::ACCOUNT_BLOCKED, SharedHealth::default(), ProviderLabel::Failing),
        ] {
            let failure = Failure { cause: Some(cause), ..Failure::new(NOW - Duration::minutes(2), false) };
            let evidence =
                Observations { failed_email: Some((FailureKind::Refusal, failure)), ..Default::default() }.into();
            let record = ProviderRecord { evidence, ..ProviderRecord::default() };
            let summary = ProviderSummary::new(&state(ProviderMode::On, health), record, NOW);
            assert_eq!(summary.label(), expected);
        }
    }

    #[test]
    fn expired_reasons_are_left_out() {
        let known = SharedHealth {
            circuit: Some(OpenCircuit { until: NOW, reopened: 2 }),
            cooldown: Some(Cooldown { reason: UnavailableReason::Throttled, until: NOW }),
            ..SharedHealth::default()
        };
        let summary = ProviderSummary::new(&state(ProviderMode::Drain, known), ProviderRecord::default(), NOW);
        assert_eq!(summary.circuit, CircuitState::HalfOpen);
        assert_eq!(summary.reason, "provider primary is being drained for an operator");
        assert_eq!(summary.availability.known_end(), None);
    }
}
