//! The state that the health tracker of a provider keeps under its lock.
//!
//! Processes share health through the database: `collect_changes` gathers the local changes, and `adopt` merges the
//! changes of other processes.

use std::{collections::BTreeMap, time::Duration};

use postrider_config as config;
use postrider_email::delivery::HealthCause;
use postrider_shared_health::{
    CircuitState, Demotion, DemotionScope, Evidence, HealthChange, MODE_RECHECK_DELAY, ProviderMode, SharedHealth,
    UnavailableReason,
};
use time::OffsetDateTime;
use tokio::time::Instant;

use super::{CallContext, demotions::TrialPacing};
use crate::managed_provider::{
    blame::Blame,
    circuit_breaker::{BreakerCall, CallResult, CircuitBreaker, Generation},
    cooldown::{Cooldowns, Sender, Unavailable, jitter},
    health_log::LoggedHealth,
    takeovers::Takeovers,
};

/// The default of `breaker.slow_call`.
const SLOW_CALL: Duration = Duration::from_secs(15);

/// When probing begins, a message that has failed at the provider lets others go first for this long. After a short
/// cooldown it is a quarter of that cooldown.
const MAX_YIELD: Duration = Duration::from_secs(2);

/// A provider that has accepted an email this lately and then throttles or defers is merely busy.
const BUSY_WINDOW: Duration = Duration::from_secs(120);

/// For how many senders the blame is remembered.
const MAX_SENDERS: usize = 1000;

/// An outage ends at the first success that comes at least this long after the last failover. Used only for logging.
const OUTAGE_ENDS_AFTER: Duration = Duration::from_secs(60);

pub(super) struct TrackerState {
    pub(super) breaker: CircuitBreaker,
    pub(super) cooldowns: Cooldowns,
    pub(super) blame: Blame,
    /// The blame for refusals that depend on the sender, which only an accepted email of the same sender can clear. The
    /// key is the sender's domain and the hash of its address. For unconfirmed refusals it has no hash.
    pub(super) blame_by_sender: BTreeMap<(String, Option<u32>), Blame>,
    pub(super) evidence: Evidence,
    pub(super) takeovers: Takeovers,
    /// When the last call began.
    pub(super) called_at: Option<Instant>,
    /// How long the last successful call took.
    pub(super) success_duration: Duration,
    pub(super) mode: ProviderMode,
    pub(super) demotions: Vec<Demotion>,
    pub(super) trial_pacing: BTreeMap<DemotionScope, TrialPacing>,
    /// For each kind of unavailability (open circuit, misconfigured account, …), the provider error that led to it.
    pub(super) causes: BTreeMap<UnavailableReason, HealthCause>,
    /// Whether the account's misconfiguration is left over from before this process read its settings. It stops
    /// counting as inherited once a call or a check confirms it.
    pub(super) is_misconfiguration_inherited: bool,
    pub(super) logged: LoggedHealth,
    /// When a message was last sent through another provider in the current outage.
    pub(super) last_failover_at: Option<Instant>,
    /// The changes to share with other processes.
    pub(super) unshared: HealthChange<Instant>,
    /// The health when `collect_changes` or `adopt` last ran. Local changes are found by comparing with it.
    collected: SharedHealth<Instant>,
    /// The value of `change_token()` at that time.
    collected_token: (Generation, u64),
    /// The shared health has a counter that grows with each change. This is its value at the last merge; 0 before the
    /// first merge.
    pub(super) version: i64,
    /// A reload has removed or replaced the provider, so changes are neither published nor logged.
    pub(super) is_retired: bool,
}

impl TrackerState {
    pub(super) fn new(settings: &config::Provider, now: Instant) -> Self {
        let breaker = CircuitBreaker::new(settings.breaker.clone(), now);
        let cooldowns = Cooldowns::new(settings.account_cooldown(), now);
        Self {
            collected_token: (breaker.generation(), cooldowns.revision()),
            breaker,
            cooldowns,
            blame: Blame::default(),
            blame_by_sender: BTreeMap::new(),
            evidence: Evidence::default(),
            takeovers: Takeovers::default(),
            called_at: None,
            success_duration: Duration::ZERO,
            mode: ProviderMode::On,
            demotions: Vec::new(),
            trial_pacing: BTreeMap::new(),
            causes: BTreeMap::new(),
            is_misconfiguration_inherited: false,
            logged: LoggedHealth::HEALTHY,
            last_failover_at: None,
            unshared: HealthChange::default(),
            collected: SharedHealth::default(),
            version: 0,
            is_retired: false,
        }
    }

    /// Merges the health from other processes, or from the tracker that a reload replaced, without marking it as a
    /// change to share. `random`, from 0 to 1, determines the jitter that is added to a cooldown.
    pub(super) fn adopt(&mut self, remote: SharedHealth<Instant>, random: f64, now: Instant) {
        let cooldown =
            remote.cooldown.as_ref().map_or(Duration::ZERO, |cooldown| cooldown.until.saturating_duration_since(now));
        // Keep our causes only for the reasons that the remote health does not report.
        self.causes.retain(|reason, _| !remote.has_recorded_reason(reason));
        self.causes.extend(remote.causes.clone());
        self.breaker.merge(remote.circuit, now);
        self.cooldowns.merge(remote, jitter(cooldown, random), now);
        self.collected = self.health();
        self.collected_token = self.change_token();
    }

    /// The value of `is_misconfiguration_inherited` once the remote health is merged.
    pub(super) fn is_misconfiguration_inherited_after(&self, remote: &SharedHealth<Instant>) -> bool {
        let is_first_merge = self.version == 0;
        if is_first_merge {
            return remote.misconfigured_until.is_some() && !self.cooldowns.is_misconfigured();
        }

        let local_cause = self.causes.get(&UnavailableReason::Misconfigured);
        let remote_cause = remote.causes.get(&UnavailableReason::Misconfigured);
        let has_same_cause = remote_cause.is_none() || remote_cause == local_cause;
        self.is_misconfiguration_inherited && self.cooldowns.is_misconfigured() && has_same_cause
    }

    pub(super) fn admits(&self, call: CallContext<'_>, now: Instant) -> Result<(), Unavailable> {
        let is_retry_while_draining = self.mode == ProviderMode::Drain && call.is_retry;
        if !is_retry_while_draining && let Some(reason) = self.mode.unavailable_reason() {
            return Err(Unavailable::recheck_at(now + MODE_RECHECK_DELAY, reason));
        }

        let circuit = self.breaker.check(now);
        // If both refuse the call, report the reason that ends later.
        match (circuit, self.cooldowns.admits(call.sender, now)) {
            (Err(circuit), Err(cooldown)) if circuit.until >= cooldown.until => Err(circuit),
            (Err(circuit), Ok(())) => Err(circuit),
            (_, cooldown) => cooldown,
        }
    }

    /// Until when the message leaves the probes to others, because it may itself have caused the failures.
    pub(super) fn yields_until(&self, call: CallContext<'_>) -> Option<Instant> {
        let (message, sender) = call.message.zip(call.sender)?;
        let circuit = self.breaker.snapshot().map(|circuit| circuit.until);
        let probed_from = circuit.into_iter().chain(self.cooldowns.probed_from(sender)).max()?;
        let by_sender = self
            .blame_by_sender
            .get(&(sender.domain.to_owned(), sender.hash))
            .and_then(|blame| blame.failed_lately(message));
        let failed_at = self.blame.failed_lately(message).or(by_sender)?;
        Some(probed_from + MAX_YIELD.min(probed_from.saturating_duration_since(failed_at) / 4))
    }

    pub(super) fn has_accepted_lately(&self, now: OffsetDateTime) -> bool {
        self.evidence.accepted_at.is_some_and(|at| now < at + BUSY_WINDOW)
    }

    pub(super) fn blame_for(&mut self, sender: Sender<'_>) -> &mut Blame {
        if self.blame_by_sender.len() > MAX_SENDERS {
            self.blame_by_sender.clear();
        }
        self.blame_by_sender.entry((sender.domain.to_owned(), sender.hash)).or_default()
    }

    /// The duration after which a call counts as failed. By default, a provider that is slow and works stays in use.
    pub(super) fn slow_after(&self, settings: &config::Provider) -> Duration {
        settings.breaker.slow_call.unwrap_or(SLOW_CALL.max(2 * self.success_duration))
    }

    pub(super) fn probe_capacity(&self) -> Option<usize> {
        let probes = [self.breaker.probes_left(), self.cooldowns.probe_capacity()];
        probes.into_iter().flatten().min().map(|probes| probes as usize)
    }

    pub(super) fn health(&self) -> SharedHealth<Instant> {
        let mut health = SharedHealth { circuit: self.breaker.snapshot(), ..self.cooldowns.snapshot() };
        let causes = self.causes.iter().filter(|(reason, _)| health.has_recorded_reason(reason));
        health.causes = causes.map(|(reason, cause)| (reason.clone(), cause.clone())).collect();
        health
    }

    pub(super) fn set_cause(&mut self, reason: UnavailableReason, cause: Option<HealthCause>) {
        if reason == UnavailableReason::Misconfigured {
            self.is_misconfiguration_inherited = false;
        }
        match cause {
            Some(cause) => self.causes.insert(reason, cause),
            None => self.causes.remove(&reason),
        };
    }

    /// A token that changes whenever there is something to share, so that the whole health need not be compared after
    /// each call.
    fn change_token(&self) -> (Generation, u64) {
        (self.breaker.generation(), self.cooldowns.revision())
    }

    /// Collects the changes to share. Returns whether there are any.
    pub(super) fn collect_changes(&mut self) -> bool {
        if self.collected_token == self.change_token() {
            return false;
        }
        self.collected_token = self.change_token();
        let health = self.health();
        let changes = HealthChange::changes_since(&self.collected, &health);
        self.causes.clone_from(&health.causes);
        self.collected = health;
        let has_changes = !changes.is_empty();
        self.unshared.extend(changes);
        has_changes
    }

    pub(super) fn report_to_breaker(
        &mut self,
        call: BreakerCall,
        result: CallResult,
        cause: Option<&HealthCause>,
        now: Instant,
    ) {
        let generation = self.breaker.generation();
        // Only the first failover of an outage is logged. If the circuit never opened, no change of health marks the
        // end of the outage. So end it here, once no message has failed over for a while.
        if result == CallResult::Success && self.last_failover_at.is_some_and(|last| last + OUTAGE_ENDS_AFTER <= now) {
            self.last_failover_at = None;
        }
        self.breaker.finish_call(call, result, now);
        if self.breaker.generation() != generation {
            self.set_cause(UnavailableReason::CircuitOpen, cause.cloned());
            // An outage has its own problem, and must not leave a warning behind.
            if self.breaker.down_since().is_none() {
                self.takeovers = Takeovers::default();
            }
        }
    }

    pub(super) fn health_for_log(&self, now: Instant) -> LoggedHealth {
        let open_circuit = self.breaker.check(now).err().filter(|unavailable| unavailable.has_known_end);
        let reasons = self.cooldowns.unavailable(now).into_iter().chain(open_circuit);
        let is_misconfigured = self.cooldowns.is_misconfigured();
        let is_closed = self.breaker.circuit_state(now) == CircuitState::Closed;
        LoggedHealth {
            account_cause: if is_misconfigured { self.cause(&UnavailableReason::Misconfigured) } else { None },
            is_misconfiguration_inherited: self.is_misconfiguration_inherited && is_misconfigured,
            circuit_cause: if is_closed { None } else { self.cause(&UnavailableReason::CircuitOpen) },
            circuit: self.breaker.circuit_state(now),
            unavailable: reasons.max_by_key(|reason| reason.until),
            is_misconfigured,
            mode: self.mode,
        }
    }

    fn cause(&self, reason: &UnavailableReason) -> Option<HealthCause> {
        self.causes.get(reason).cloned()
    }
}
