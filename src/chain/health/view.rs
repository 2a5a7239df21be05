//! Reads the health of a provider. A round decides by a [`HealthView`]. What is asked for every claim or call, such as
//! admission and capacity, has a cheaper method of its own.

use std::time::Duration;

use postrider_email::{
    delivery::{HealthCause, ProviderName},
    message::{Email, RecipientIndex},
};
use postrider_monitoring::problem::Problem;
use postrider_shared_health::{
    CircuitState, Demotion, Evidence, ProviderFacts, ProviderMode, Rank, SharedHealth, UnavailableReason,
    registry::ProviderState,
};
use time::OffsetDateTime;
use tokio::time::Instant;

use super::{ProviderHealth, Throttle, Unavailable};
use crate::{
    call_context::{CallContext, OwnedSender, Sender},
    clock_pair::ClockPair,
};

/// The default of `breaker.slow_call`.
const SLOW_CALL: Duration = Duration::from_secs(15);

/// When probing begins, a message that has failed at the provider lets others go first for this long. After a short
/// cooldown it is a quarter of that cooldown.
const MAX_YIELD: Duration = Duration::from_secs(2);

/// A provider that has accepted an email this lately and then throttles raises no warning.
const BUSY_WINDOW: Duration = Duration::from_secs(120);

/// The health of a provider for one call, at one moment. [`crate::decision::ProviderSnapshot`] explains its fields
/// of the same names.
pub(crate) struct HealthView {
    pub(crate) facts: ProviderFacts<Instant>,
    /// Its rank by its failures, leaving demotions aside.
    pub(crate) rank: Rank,
    pub(crate) down_for: Duration,
    pub(crate) failing_for: Duration,
    pub(crate) is_down: bool,
    pub(crate) yields_until: Option<Instant>,
    pub(crate) is_on: bool,
    /// Whether emails may be moved to it: it has passed a check or accepted an email, and nothing has failed since.
    pub(crate) is_proven_backup: bool,
    /// Whether it is being probed, or its last email or check has failed. A throttle is no fault.
    pub(crate) has_fault: bool,
    /// Whether it has accepted an email lately, and nothing but throttling keeps it from taking more.
    pub(crate) is_sending: bool,
    /// What it does, if it is [slow](super::slowness).
    pub(crate) slowness: Option<&'static str>,
    pub(crate) was_last_call_slow: bool,
    /// Whether the call's sender is known to be refused, even if it is being probed.
    pub(crate) refuses_sender: bool,
    /// Why checks say that its account cannot send the email.
    pub(crate) finding: Option<HealthCause>,
    /// Whether a check has listed its account's domains without the sender's. Only the rehearsal reads it.
    pub(crate) lacks_domain: bool,
    /// When it last accepted an email.
    pub(crate) accepted_at: Option<OffsetDateTime>,
}

/// The part of the health whose changes are published and logged. The default is that of a healthy provider.
#[derive(Clone, Debug, Default, PartialEq)]
pub(crate) struct HealthSummary {
    pub(crate) circuit: CircuitState,
    /// Why the provider is unavailable for every sender domain.
    pub(crate) unavailable: Option<Unavailable>,
    /// Whether the account is misconfigured, even if it is being probed.
    pub(crate) is_misconfigured: bool,
    pub(crate) mode: ProviderMode,
    /// The provider's error that showed the account to be misconfigured, if it is.
    pub(crate) account_cause: Option<HealthCause>,
    /// Whether the misconfiguration was found before this process started or reloaded its settings, and no call or
    /// check has confirmed it since.
    pub(crate) is_misconfiguration_inherited: bool,
    /// Why the circuit is not closed, if it is not.
    pub(crate) circuit_cause: Option<HealthCause>,
}

impl ProviderHealth {
    pub(crate) fn view(&self, call: CallContext<'_>, now: ClockPair) -> HealthView {
        let sender = self.sender_of(call);
        HealthView {
            facts: self.facts(call, now.instant),
            rank: self.rank(call, now),
            down_for: self.breaker.down_since().map(|since| now.instant - since).unwrap_or_default(),
            failing_for: self.evidence.failing_for(),
            is_down: self.breaker.down_since().is_some(),
            yields_until: self.yields_until(call).filter(|until| *until > now.instant),
            is_on: self.mode == ProviderMode::On,
            is_proven_backup: self.evidence.is_proven(now.time),
            has_fault: self.has_fault(),
            is_sending: self.is_sending(now),
            slowness: self.slowness.symptom(now.time),
            was_last_call_slow: self.slowness.was_last_call_slow(),
            refuses_sender: sender.is_some_and(|sender| self.cooldowns.refuses(sender)),
            finding: match sender {
                Some(sender) => self.evidence.finding_for(sender.domain, |address| sender.is(address)),
                None => self.evidence.finding_for_all(),
            },
            lacks_domain: sender.is_some_and(|sender| self.evidence.lacks_domain(sender.domain)),
            accepted_at: self.evidence.accepted_at(),
        }
    }

    pub(crate) fn evidence(&self) -> &Evidence {
        &self.evidence
    }

    /// What its mode, its circuit and its cooldowns have against a call.
    pub(crate) fn facts(&self, call: CallContext<'_>, now: Instant) -> ProviderFacts<Instant> {
        let is_retry_while_draining = self.mode == ProviderMode::Drain && call.is_retry;
        let refusals = [self.cooldowns.admits(self.sender_of(call), now), self.breaker.check(now)];
        let ending_last = refusals.into_iter().filter_map(Result::err).max_by_key(|unavailable| unavailable.until);
        ProviderFacts::new(if is_retry_while_draining { ProviderMode::On } else { self.mode }, ending_last)
    }

    /// Its rank for an email, leaving demotions aside. One email at a time probes a gateway with foreign answers.
    pub(crate) fn rank(&self, call: CallContext<'_>, now: ClockPair) -> Rank {
        let is_called = self.called_at.is_some_and(|at| now.instant - at <= self.slow_after());
        if call.is_gateway_probe && !is_called {
            return Rank::Working;
        }
        self.evidence.rank_for_email(call.is_urgent(), now.time)
    }

    /// When an operator last set it to `on`, or a reload changed it. Its earlier refusals of emails do not count.
    pub(crate) fn repaired_at(&self) -> Option<OffsetDateTime> {
        self.repaired_at
    }

    /// The same, or when it accepted a sender that it had refused. Its refusals end then too. That is no sign of
    /// recovery, since it says nothing about an email that may have been sent.
    pub(crate) fn senders_repaired_at(&self) -> Option<OffsetDateTime> {
        self.repaired_at.max(self.sender_cleared_at)
    }

    pub(crate) fn demotions(&self) -> &[Demotion] {
        &self.demotions
    }

    /// The strongest demotion that applies to any of the open recipients. Of equally strong ones, the one that covers
    /// all emails wins.
    pub(crate) fn demotion_for(&self, email: &Email, open: &[RecipientIndex]) -> Option<Demotion> {
        let recipients = || open.iter().filter_map(|index| email.recipient(*index));
        let applicable = self.demotions.iter().filter(|demotion| {
            let sender = self.sender_for(email);
            recipients().any(|recipient| demotion.covers(sender.domain, recipient.address.domain()))
        });
        applicable.max_by_key(|demotion| (demotion.strength(), demotion.covers_all())).cloned()
    }

    /// The duration after which a call counts as failed. By default, a provider that is slow and works stays in use.
    pub(crate) fn slow_after(&self) -> Duration {
        self.settings.breaker.slow_call.unwrap_or(SLOW_CALL.max(2 * self.success_duration))
    }

    /// How many more probes may start; `None` if the provider is not being probed.
    pub(crate) fn probe_capacity(&self) -> Option<usize> {
        let probes = [self.breaker.probes_left(), self.cooldowns.probe_capacity()];
        probes.into_iter().flatten().min().map(|probes| probes as usize)
    }

    /// How many more calls may start while the provider is being probed or is in slow start; `None` at other times.
    pub(crate) fn calls_left(&self) -> Option<usize> {
        let slow_start = self.cooldowns.slow_start_capacity().map(|calls| calls as usize);
        [self.probe_capacity(), slow_start].into_iter().flatten().min()
    }

    pub(crate) fn throttle(&self) -> &Throttle {
        &self.throttle
    }

    /// See [`Cooldowns::wants_account_check`](super::Cooldowns::wants_account_check).
    pub(crate) fn wants_account_check(&self) -> bool {
        self.cooldowns.wants_account_check()
    }

    pub(crate) fn cause(&self, reason: &UnavailableReason) -> Option<&HealthCause> {
        self.causes.get(reason)
    }

    /// The problems that only this process knows of.
    pub(crate) fn problems(&self, name: &ProviderName, now: OffsetDateTime) -> [Option<Problem>; 3] {
        let reroutes = self.reroutes.problem(name, now);
        [self.slowness.problem(name, now), self.foreign_answers.problem(name, now), reroutes]
    }

    /// The state for readers in this process. Its cooldown ends when this process will call again. Because of jitter,
    /// that is a little later than the provider asked for.
    pub(crate) fn published(&self, now: ClockPair) -> ProviderState {
        let mut health = self.shared();
        if let Some(cooldown) = &mut health.cooldown
            && let Some(active) = self.cooldowns.active()
        {
            cooldown.until = active.until;
        }
        let health = health.map(|instant| now.to_time(instant));
        ProviderState { health, mode: self.mode, demotions: self.demotions.clone() }
    }

    pub(crate) fn shared(&self) -> SharedHealth<Instant> {
        let mut health = SharedHealth { circuit: self.breaker.snapshot(), ..self.cooldowns.snapshot() };
        let causes = self.causes.iter().filter(|(reason, _)| health.has_recorded_reason(reason));
        health.causes = causes.map(|(reason, cause)| (reason.clone(), cause.clone())).collect();
        health
    }

    pub(super) fn summary(&self, now: Instant) -> HealthSummary {
        let open_circuit = self.breaker.check(now).err().filter(|unavailable| unavailable.has_known_end);
        let reasons = self.cooldowns.unavailable(now).into_iter().chain(open_circuit);
        let is_misconfigured = self.cooldowns.is_misconfigured();
        let circuit = self.breaker.circuit_state(now);
        let is_closed = circuit == CircuitState::Closed;
        HealthSummary {
            account_cause: self.cause(&UnavailableReason::Misconfigured).filter(|_| is_misconfigured).cloned(),
            is_misconfiguration_inherited: self.is_misconfiguration_inherited && is_misconfigured,
            circuit_cause: self.cause(&UnavailableReason::CircuitOpen).filter(|_| !is_closed).cloned(),
            circuit,
            unavailable: reasons.max_by_key(|reason| reason.until),
            is_misconfigured,
            mode: self.mode,
        }
    }

    /// The sender that this provider uses for the call.
    pub(super) fn sender_of<'a>(&'a self, call: CallContext<'a>) -> Option<Sender<'a>> {
        call.sender.map(|sender| self.own_sender.as_ref().map_or(sender, OwnedSender::as_sender))
    }

    /// The address under which this provider sends the email.
    pub(super) fn sender_for<'a>(&'a self, email: &'a Email) -> Sender<'a> {
        self.own_sender.as_ref().map_or_else(|| Sender::new(&email.from.address), OwnedSender::as_sender)
    }

    /// Until when the message leaves the probes to others, because it may itself have caused the failures.
    fn yields_until(&self, call: CallContext<'_>) -> Option<Instant> {
        let (message, sender) = call.message.zip(self.sender_of(call))?;
        let circuit = self.breaker.snapshot().map(|circuit| circuit.until);
        let probed_from = circuit.into_iter().chain(self.cooldowns.probed_from(sender)).max()?;
        let failed_at =
            self.blame.suspects.failed_lately(message).or(self.blame_by_sender.failed_lately(sender, message))?;
        Some(probed_from + MAX_YIELD.min(probed_from.saturating_duration_since(failed_at) / 4))
    }

    fn has_fault(&self) -> bool {
        self.probe_capacity().is_some() || self.evidence.has_recent_failure()
    }

    fn is_sending(&self, now: ClockPair) -> bool {
        let cooldown = self.cooldowns.unavailable(now.instant);
        self.mode == ProviderMode::On
            && cooldown.is_none_or(|cooldown| cooldown.reason == UnavailableReason::Throttled)
            && !self.has_fault()
            && self.evidence.accepted_at().is_some_and(|at| now.time < at + BUSY_WINDOW)
    }
}
