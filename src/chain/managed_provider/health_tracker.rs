//! Health of one provider: its circuit breaker, cooldowns and mode under one lock. Publishes, logs and shares changes.
//! Our own rate and concurrency limits are not part of it.

use std::{collections::BTreeMap, sync::Arc, time::Duration};

use parking_lot::{Mutex, MutexGuard};
use tokio::{
    sync::{Notify, watch},
    time::Instant,
};

use super::{
    circuit_breaker::{BreakerCall, CallResult, CircuitBreaker, Generation},
    cooldown::{CallReport, CooldownCall, Cooldowns, Unavailable, jitter},
    health_log::{LoggedHealth, log_changes},
    unclear_refusals::UnclearRefusals,
};
use crate::{
    chain::clock_pair::ClockPair,
    config,
    delivery::{HealthCause, Outcome, ProviderName, ProviderSignal},
    message::{ClientId, Clock, Message, MessageId, Priority},
    provider_health::{
        HealthChange, ProviderHealth, ProviderMode, UnavailableReason,
        registry::{ProviderRegistry, ProviderState},
    },
};

/// When to ask again for a provider that an operator turned off.
const MODE_RETRY: Duration = Duration::from_secs(30);

/// For the log line about failover, an outage is over when the provider succeeds this long after the last message that
/// was sent without it.
const OUTAGE_ENDS_AFTER: Duration = Duration::from_secs(60);

/// What admission needs to know of a message.
#[derive(Clone, Copy, Debug)]
pub(in crate::chain) struct CallContext<'a> {
    /// The sender domain; `None` stands for one that is correctly configured.
    pub(in crate::chain) domain: Option<&'a str>,
    /// The client of the message; `None` if only availability is checked.
    pub(in crate::chain) client: Option<&'a ClientId>,
    pub(in crate::chain) priority: Priority,
    /// Whether this provider is to be asked again before any other: it deferred the message or may have it.
    pub(in crate::chain) is_retry: bool,
}

impl<'a> CallContext<'a> {
    /// The first call for a message from a correctly configured sender domain.
    pub(in crate::chain) const NEW: Self =
        Self { domain: None, client: None, priority: Priority::Normal, is_retry: false };

    /// The first call for a message.
    pub(in crate::chain) fn of(message: &'a Message) -> Self {
        Self {
            domain: Some(message.email.from.address.domain()),
            client: Some(&message.client),
            priority: message.priority,
            is_retry: false,
        }
    }
}

/// Tracks the health of one provider. Clones share the state.
#[derive(Clone)]
pub(in crate::chain) struct HealthTracker {
    shared: Arc<TrackerInner>,
}

/// What all trackers of a process share.
#[derive(Clone)]
pub(in crate::chain) struct TrackerContext {
    pub(in crate::chain) registry: ProviderRegistry,
    /// Gives database time.
    pub(in crate::chain) clock: Clock,
    /// Notified when there are health changes to share.
    pub(in crate::chain) changed: Arc<Notify>,
    /// Determines the jitter of this process for cooldowns, from 0 to 1.
    pub(in crate::chain) random: f64,
}

struct TrackerInner {
    provider: ProviderName,
    settings: config::Provider,
    context: TrackerContext,
    changes: watch::Sender<()>,
    state: Mutex<TrackerState>,
}

struct TrackerState {
    breaker: CircuitBreaker,
    cooldowns: Cooldowns,
    deferrals: Deferrals,
    unclear_refusals: UnclearRefusals,
    mode: ProviderMode,
    /// The cause of each reason why the provider is unavailable.
    causes: BTreeMap<UnavailableReason, HealthCause>,
    /// Whether the account is misconfigured only by what was found before this process read the provider's settings.
    is_from_before_start: bool,
    logged: LoggedHealth,
    /// When a message was last sent through another provider in the current outage.
    failed_over: Option<Instant>,
    /// The changes to share with other processes.
    unshared: HealthChange<Instant>,
    /// The health, and the state of breaker and cooldowns, when changes were last collected.
    collected: ProviderHealth<Instant>,
    collected_at: (Generation, u64),
    /// The last merged version.
    version: i64,
    /// A reload has removed or replaced the provider, so changes are neither published nor logged.
    is_retired: bool,
}

impl HealthTracker {
    /// A provider counts as healthy until a call shows otherwise.
    pub(super) fn new(provider: ProviderName, settings: config::Provider, context: TrackerContext) -> Self {
        let now = Instant::now();
        let breaker = CircuitBreaker::new(settings.breaker.clone(), now);
        let cooldowns = Cooldowns::new(settings.account_rest, now);
        let mode = ProviderMode::On;
        let state = TrackerState {
            collected_at: (breaker.generation(), cooldowns.revision()),
            breaker,
            cooldowns,
            deferrals: Deferrals::default(),
            unclear_refusals: UnclearRefusals::default(),
            mode,
            causes: BTreeMap::new(),
            is_from_before_start: false,
            logged: LoggedHealth::HEALTHY,
            failed_over: None,
            unshared: HealthChange::default(),
            collected: ProviderHealth::default(),
            version: 0,
            is_retired: false,
        };
        context.registry.set(&provider, ProviderState::default());
        let (changes, state) = (watch::Sender::new(()), Mutex::new(state));
        Self { shared: Arc::new(TrackerInner { provider, settings, context, changes, state }) }
    }

    /// Sets the mode of a provider that was just added, until the shared state is merged.
    pub(in crate::chain) fn start_in(&self, mode: ProviderMode) {
        self.shared.change(Instant::now(), |state| state.mode = mode);
    }

    pub(super) fn retire(&self) {
        self.shared.state.lock().is_retired = true;
    }

    /// The tracker for the same provider with other settings. Mode and cooldown stay. The settings may have repaired an
    /// open circuit or a misconfiguration, so these are probed at once.
    pub(super) fn successor(&self, settings: config::Provider) -> Self {
        let now = Instant::now();
        let TrackerInner { provider, context, state, .. } = &*self.shared;
        let before = state.lock();
        let mut health = before.health();
        let circuit = health.circuit.iter_mut().map(|circuit| &mut circuit.until);
        for until in circuit.chain(&mut health.misconfigured_until).chain(health.domains.values_mut()) {
            *until = now.min(*until);
        }
        let next = Self::new(provider.clone(), settings, context.clone());
        let mut state = next.shared.state.lock();
        (state.version, state.mode, state.logged) = (before.version, before.mode, before.logged.clone());
        // If the account is refused with these settings too, that is logged again.
        state.is_from_before_start = health.misconfigured_until.is_some();
        state.unshared = before.unshared.clone();
        state.unshared.extend(HealthChange::changes_since(&before.health(), &health));
        state.adopt(health, context.random, now);
        next.shared.register(&state);
        next.shared.publish(state, now);
        context.changed.notify_one();
        next
    }

    /// Whether a call would be admitted now.
    pub(in crate::chain) fn admits(&self, call: CallContext<'_>) -> Result<(), Unavailable> {
        self.shared.state.lock().admits(call, Instant::now())
    }

    /// Whether the provider fails for every message.
    pub(in crate::chain) fn is_down(&self) -> bool {
        self.shared.state.lock().breaker.is_down()
    }

    /// How many more calls may start before one ends; `None` if there is no limit.
    pub(in crate::chain) fn calls_left(&self) -> Option<usize> {
        let state = self.shared.state.lock();
        let slow_start = state.cooldowns.slow_start_capacity().map(|calls| calls as usize);
        [state.probe_capacity(), slow_start].into_iter().flatten().min()
    }

    /// How many more probes may start; `None` if the provider is not being probed.
    pub(in crate::chain) fn probe_capacity(&self) -> Option<usize> {
        self.shared.state.lock().probe_capacity()
    }

    /// Admits a call. Probes are left to messages of lower priority if enough of them (`less_urgent`) are about to be
    /// offered.
    pub(super) fn start_call(&self, call: CallContext<'_>, less_urgent: usize) -> Result<HealthPermit, Unavailable> {
        let now = Instant::now();
        let domain = call.domain.unwrap_or_default();
        let (breaker, cooldowns) = self.shared.change(now, |state| {
            state.admits(call, now)?;
            if state.probe_capacity().is_some_and(|capacity| less_urgent >= capacity) {
                return Err(Unavailable::being_probed(now));
            }
            let breaker = state.breaker.start_call(now)?;
            Ok((breaker, state.cooldowns.start_call(domain)))
        })?;
        let (breaker, cooldowns) = (Some(breaker), Some(cooldowns));
        Ok(HealthPermit { health: self.clone(), domain: domain.to_owned(), breaker, cooldowns })
    }

    /// Signals each change, so that a call does not wait for a limit of a provider that has become unavailable.
    pub(super) fn changes(&self) -> watch::Receiver<()> {
        self.shared.changes.subscribe()
    }

    /// Whether this sender domain is known to be misconfigured, even if it is being probed.
    pub(in crate::chain) fn is_misconfigured_for(&self, domain: &str) -> bool {
        self.shared.state.lock().cooldowns.is_misconfigured_for(domain)
    }

    pub(in crate::chain) fn is_on(&self) -> bool {
        self.shared.state.lock().mode == ProviderMode::On
    }

    pub(in crate::chain) fn cause(&self, reason: &UnavailableReason) -> Option<HealthCause> {
        self.shared.state.lock().causes.get(reason).cloned()
    }

    /// Records that a message was sent through another provider. Returns whether it was the first since this one was
    /// healthy.
    pub(in crate::chain) fn note_failover(&self) -> bool {
        self.shared.state.lock().failed_over.replace(Instant::now()).is_none()
    }

    /// Whether an account check is needed, and can be trusted.
    pub(in crate::chain) fn wants_account_check(&self) -> bool {
        self.shared.state.lock().cooldowns.wants_account_check()
    }

    pub(in crate::chain) fn finish_account_check(&self, signal: ProviderSignal, cause: Option<HealthCause>) {
        let succeeded = match signal {
            ProviderSignal::Healthy | ProviderSignal::MisconfiguredForSenderDomain => true,
            ProviderSignal::Misconfigured => false,
            ProviderSignal::Failing { .. }
            | ProviderSignal::Deferring
            | ProviderSignal::Refusing
            | ProviderSignal::Crowded { .. }
            | ProviderSignal::Resting { .. }
            | ProviderSignal::Neutral => return,
        };
        let now = Instant::now();
        self.shared.change(now, |state| {
            state.cooldowns.finish_account_check(succeeded, now);
            if !succeeded {
                state.set_cause(UnavailableReason::Misconfigured, cause);
            }
        });
    }

    /// Replaces the cause of an account that is known to be misconfigured.
    pub(in crate::chain) fn correct_account_cause(&self, cause: Option<HealthCause>) {
        self.shared.change(Instant::now(), |state| {
            if state.cooldowns.is_misconfigured() && cause.is_some() {
                if state.causes.get(&UnavailableReason::Misconfigured) != cause.as_ref() {
                    state.unshared.causes.insert(UnavailableReason::Misconfigured, cause.clone());
                    self.shared.context.changed.notify_one();
                }
                state.set_cause(UnavailableReason::Misconfigured, cause);
            }
        });
    }

    /// Takes the changes to share with other processes.
    pub(in crate::chain) fn take_unshared(&self) -> HealthChange<Instant> {
        let mut state = self.shared.state.lock();
        HealthChange { known_version: Some(state.version), ..std::mem::take(&mut state.unshared) }
    }

    /// Returns changes that could not be shared.
    pub(in crate::chain) fn restore_unshared(&self, mut changes: HealthChange<Instant>) {
        let mut state = self.shared.state.lock();
        changes.extend(std::mem::take(&mut state.unshared));
        state.unshared = changes;
    }

    /// Merges what other processes know and the mode set by an operator, unless this version is outdated. If an
    /// operator re-enabled the provider since the last version, earlier findings of this process are dropped.
    pub(in crate::chain) fn merge(
        &self,
        mut remote: ProviderHealth<Instant>,
        mode: ProviderMode,
        version: i64,
        reenabled_at_version: i64,
    ) {
        let now = Instant::now();
        let mut state = self.shared.state.lock();
        if version <= state.version {
            return;
        }
        if reenabled_at_version > state.version {
            state.unshared = HealthChange::default();
            state.cooldowns.reenable();
            state.unclear_refusals.start_again();
        }
        // Others do not know these changes yet.
        remote.apply(&state.unshared);
        let misconfigured = UnavailableReason::Misconfigured;
        state.is_from_before_start = match state.version {
            0 => remote.misconfigured_until.is_some() && !state.cooldowns.is_misconfigured(),
            _ => {
                let is_same = remote
                    .causes
                    .get(&misconfigured)
                    .is_none_or(|cause| state.causes.get(&misconfigured) == Some(cause));
                state.is_from_before_start && state.cooldowns.is_misconfigured() && is_same
            }
        };
        state.version = version;
        state.mode = mode;
        state.adopt(remote, self.shared.context.random, now);
        self.shared.publish(state, now);
    }
}

impl TrackerInner {
    /// Changes the state by what this process found, and signals changes to share.
    fn change<T>(&self, now: Instant, change: impl FnOnce(&mut TrackerState) -> T) -> T {
        let mut state = self.state.lock();
        let result = change(&mut state);
        if state.collect_changes() {
            self.context.changed.notify_one();
        }
        self.publish(state, now);
        result
    }

    /// Publishes and logs changes. Publishes under the lock, so that the registry gets changes in order.
    fn publish(&self, mut state: MutexGuard<'_, TrackerState>, now: Instant) {
        let current = state.to_log(now);
        if current == state.logged {
            return;
        }
        let before = std::mem::replace(&mut state.logged, current.clone());
        if current.is_healthy() {
            state.failed_over = None;
        }
        let causes = state.health().causes;
        let is_retired = state.is_retired;
        if !is_retired {
            self.register(&state);
        }
        drop(state);
        self.changes.send_replace(());
        if !is_retired {
            log_changes(&self.provider, &before, &current, &causes, now);
        }
    }

    fn register(&self, state: &TrackerState) {
        let mut health = state.health();
        // Readers want to know when this process calls again, which is a little later than the provider said.
        if let Some((cooldown, active)) = health.rest.as_mut().zip(state.cooldowns.active()) {
            cooldown.until = active.until;
        }
        let times = ClockPair::now(&self.context.clock);
        let health = health.map(|moment| times.time_of(moment));
        self.context.registry.set(&self.provider, ProviderState { health, mode: state.mode });
    }
}

impl TrackerState {
    /// Merges a health that was found elsewhere, and that needs no sharing.
    fn adopt(&mut self, remote: ProviderHealth<Instant>, random: f64, now: Instant) {
        let cooldown = remote.rest.as_ref().map_or(Duration::ZERO, |rest| rest.until.saturating_duration_since(now));
        // Causes that others do not report stay.
        self.causes.retain(|reason, _| !remote.is_unavailable_for(reason));
        self.causes.extend(remote.causes.clone());
        self.breaker.merge(remote.circuit, now);
        self.cooldowns.merge(remote, jitter(cooldown, random), now);
        self.collected = self.health();
        self.collected_at = self.changed_at();
    }

    fn admits(&self, call: CallContext<'_>, now: Instant) -> Result<(), Unavailable> {
        let by_operator = self.mode.unavailable_reason();
        if let Some(reason) = by_operator.filter(|_| !(self.mode == ProviderMode::Drain && call.is_retry)) {
            return Err(Unavailable::ask_again_at(now + MODE_RETRY, reason));
        }
        let circuit = self.breaker.check(now);
        match (circuit, self.cooldowns.admits(call.domain, now)) {
            (Err(circuit), Err(cooldown)) if circuit.until >= cooldown.until => Err(circuit),
            (Err(circuit), Ok(())) => Err(circuit),
            (_, cooldown) => cooldown,
        }
    }

    fn probe_capacity(&self) -> Option<usize> {
        let probes = [self.breaker.probes_left(), self.cooldowns.probe_capacity()];
        probes.into_iter().flatten().min().map(|probes| probes as usize)
    }

    fn health(&self) -> ProviderHealth<Instant> {
        let mut health = ProviderHealth { circuit: self.breaker.snapshot(), ..self.cooldowns.known() };
        let causes = self.causes.iter().filter(|(reason, _)| health.is_unavailable_for(reason));
        health.causes = causes.map(|(reason, cause)| (reason.clone(), cause.clone())).collect();
        health
    }

    fn set_cause(&mut self, reason: UnavailableReason, cause: Option<HealthCause>) {
        self.is_from_before_start &= reason != UnavailableReason::Misconfigured;
        match cause {
            Some(cause) => _ = self.causes.insert(reason, cause),
            None => _ = self.causes.remove(&reason),
        }
    }

    /// Differs after each change to share, so that the health need not be compared after each call.
    fn changed_at(&self) -> (Generation, u64) {
        (self.breaker.generation(), self.cooldowns.revision())
    }

    /// Collects the changes to share. Returns whether there are any.
    fn collect_changes(&mut self) -> bool {
        if self.collected_at == self.changed_at() {
            return false;
        }
        self.collected_at = self.changed_at();
        let health = self.health();
        let changes = HealthChange::changes_since(&self.collected, &health);
        self.causes.clone_from(&health.causes);
        self.collected = health;
        let has_changes = !changes.is_empty();
        self.unshared.extend(changes);
        has_changes
    }

    fn report_to_breaker(&mut self, call: BreakerCall, result: CallResult, cause: Option<&HealthCause>, now: Instant) {
        let generation = self.breaker.generation();
        // An outage in which no circuit opened ends once the provider has been healthy for a while.
        self.failed_over.take_if(|last| result == CallResult::Success && *last + OUTAGE_ENDS_AFTER <= now);
        self.breaker.finish_call(call, result, now);
        if self.breaker.generation() != generation {
            self.set_cause(UnavailableReason::CircuitOpen, cause.cloned());
        }
    }

    fn to_log(&self, now: Instant) -> LoggedHealth {
        let open = self.breaker.check(now).err().filter(|unavailable| unavailable.has_known_end);
        let cause = |reason, applies: bool| applies.then(|| self.causes.get(&reason).cloned()).flatten();
        let is_misconfigured = self.cooldowns.is_misconfigured();
        LoggedHealth {
            account_cause: cause(UnavailableReason::Misconfigured, is_misconfigured),
            is_from_before_start: self.is_from_before_start && is_misconfigured,
            circuit_cause: cause(UnavailableReason::CircuitOpen, self.breaker.snapshot().is_some()),
            circuit: self.breaker.circuit_state(now),
            unavailable: self.cooldowns.unavailable(now).into_iter().chain(open).max_by_key(|reason| reason.until),
            is_misconfigured,
            mode: self.mode,
        }
    }
}

/// The different messages deferred since the provider was last healthy. One message may be deferred for its content;
/// several in a row show that the provider is unhealthy, though it answers.
#[derive(Debug, Default)]
struct Deferrals(Vec<MessageId>);

impl Deferrals {
    /// Records how a call ended. Returns whether the message was deferred, and at least `enough` different ones in a
    /// row.
    fn note(&mut self, message: MessageId, signal: ProviderSignal, enough: u32) -> bool {
        let enough = usize::try_from(enough).unwrap_or(usize::MAX);
        match signal {
            ProviderSignal::Healthy => self.0.clear(),
            ProviderSignal::Deferring if self.0.len() < enough && !self.0.contains(&message) => self.0.push(message),
            _ => {}
        }
        signal == ProviderSignal::Deferring && self.0.len() >= enough
    }
}

/// The right to make one call. Its result is reported once. If it is dropped without an outcome (the call was
/// canceled), it says nothing about the provider.
pub(super) struct HealthPermit {
    health: HealthTracker,
    domain: String,
    breaker: Option<BreakerCall>,
    cooldowns: Option<CooldownCall>,
}

impl HealthPermit {
    pub(super) fn slow_after(&self) -> Duration {
        self.health.shared.settings.breaker.slow_call
    }

    /// Reports a slow call, which counts as a failure however it ends. Reported during the call, so that other messages
    /// need not wait until the call to a silent provider times out.
    pub(super) fn report_slow(&mut self) {
        self.report(CallResult::Failure { retry_after: None }, None, Some(HealthCause::SLOW));
    }

    /// Decides whether a refusal that may be about our account or about the message is about the account.
    pub(super) fn judge_refusal(&self, message: MessageId, outcome: Outcome) -> Outcome {
        self.health.shared.state.lock().unclear_refusals.judge(message, outcome)
    }

    /// Reports what the outcome says about the provider. Returns whether the provider is deferring every message, not
    /// just this one.
    pub(super) fn finish(mut self, message: MessageId, outcome: &Outcome) -> bool {
        let TrackerInner { settings, context, .. } = &*self.health.shared;
        let report = CallReport::of(outcome, settings, context.random);
        let enough = settings.breaker.consecutive_failures;
        let defers_all = self.health.shared.state.lock().deferrals.note(message, outcome.signal, enough);
        let result = if defers_all { CallResult::Outage } else { CallResult::of(outcome.signal) };
        self.report(result, Some(report), outcome.why());
        defers_all
    }

    /// The breaker gets only the first report of a call, the cooldowns only the one with a [`CallReport`].
    fn report(&mut self, result: CallResult, report: Option<CallReport>, cause: Option<HealthCause>) {
        let now = Instant::now();
        let Self { health, domain, breaker, cooldowns } = self;
        let domain_failed = health.shared.change(now, |state| {
            if let Some(call) = breaker.take() {
                state.report_to_breaker(call, result, cause.as_ref(), now);
            }
            let Some(report) = report else { return false };
            let Some(call) = cooldowns.take() else { return false };
            let (revision, reason) = (state.cooldowns.revision(), report.reason(domain));
            let mut domain_failed = state.cooldowns.finish_call(call, domain, report, now);
            if let Some(reason) = reason.filter(|_| state.cooldowns.revision() != revision) {
                let is_of_domain = matches!(reason, UnavailableReason::MisconfiguredForSenderDomain(_));
                domain_failed |= is_of_domain && cause.is_some() && state.causes.get(&reason) != cause.as_ref();
                state.set_cause(reason, cause.clone());
            }
            domain_failed
        });
        if domain_failed {
            let provider = health.shared.provider.as_str();
            let cause = cause.as_ref().map(HealthCause::as_str);
            tracing::error!(provider, domain, cause, "provider left out for a sender domain: misconfigured");
        }
    }
}

impl Drop for HealthPermit {
    fn drop(&mut self) {
        if self.cooldowns.is_some() {
            self.report(CallResult::Neutral, Some(CallReport::Nothing), None);
        }
    }
}
