//! Tracks the health of one provider: its circuit breaker, cooldowns, demotions, evidence and mode (on, draining or
//! off), under one lock. It also knows whether its daily limit has room. Our own rate and concurrency limits are not
//! part of it.
//!
//! Each change is logged, *published* to the `ProviderRegistry` for readers in this process, and *shared* with other
//! processes through the database.

mod daily_limit;
mod demotions;
mod permit;
mod state;

use std::{sync::Arc, time::Duration};

use parking_lot::{Mutex, MutexGuard};
use postrider_config as config;
use postrider_email::{
    delivery::{HealthCause, ProviderName, ProviderSignal},
    message::{ClientId, Clock, Email, EmailAddress, Message, MessageId, Priority},
};
use postrider_shared_health::{
    Condition, Demotion, DemotionStrength, Evidence, HealthChange, ProviderMode, Rank, RankPurpose, SharedHealth,
    UnavailableReason,
    open_calls::OpenCall,
    registry::{ProviderRegistry, ProviderState},
};
use time::OffsetDateTime;
use tokio::{
    sync::{Notify, watch},
    time::Instant,
};

pub(super) use self::permit::HealthPermit;
use self::state::TrackerState;
use super::{
    cooldown::{Sender, Unavailable, being_probed},
    health_log::log_changes,
    takeovers::{FirstAttempt, TakeoverShare, Takeovers},
    throttle::Throttle,
};
use crate::{clock_pair::ClockPair, reservations::Counter};

/// The facts about a message that decide whether a provider admits a call for it.
#[derive(Clone, Copy, Debug)]
pub(crate) struct CallContext<'a> {
    pub(crate) message: Option<MessageId>,
    /// `None` ignores refused senders.
    pub(crate) sender: Option<Sender<'a>>,
    /// The client of the message; `None` if only availability is checked.
    pub(crate) client: Option<&'a ClientId>,
    pub(crate) priority: Priority,
    /// How many recipients must fit into the daily limit; 1 if the number is not known.
    pub(crate) recipients: u64,
    /// Whether the last fifth of the daily limit is kept from the message: nobody waits for it, and another provider
    /// is merely busy.
    pub(crate) leaves_reserve: bool,
    /// Whether this provider is to be tried again before any other, because it may already have the message.
    pub(crate) is_retry: bool,
    pub(crate) is_urgent: bool,
    pub(crate) content_bytes: u64,
    /// Whether the message stops waiting for our own limits if the provider turns out to be failing.
    pub(crate) has_alternative: bool,
    /// Whether another provider of the chain could send the message, at present or later.
    pub(crate) has_backup: bool,
    /// Whether the message's round has already made an attempt at this provider.
    pub(crate) was_tried: bool,
}

impl<'a> CallContext<'a> {
    /// The context of a first call for any message. It ignores refused senders.
    pub(crate) const ANY_MESSAGE: Self = Self {
        message: None,
        sender: None,
        client: None,
        priority: Priority::Normal,
        recipients: 1,
        leaves_reserve: false,
        is_retry: false,
        is_urgent: false,
        content_bytes: 0,
        has_alternative: false,
        has_backup: false,
        was_tried: false,
    };

    /// The context of the first call for this message.
    pub(crate) fn for_message(message: &'a Message) -> Self {
        Self {
            message: Some(message.id),
            sender: Some(Sender::new(&message.email.from.address)),
            client: Some(&message.client),
            priority: message.priority,
            content_bytes: message.email.content_bytes(),
            ..Self::ANY_MESSAGE
        }
    }
}

/// The health of a provider for one call. [`crate::decision::Candidate`] explains the fields.
pub(crate) struct CallHealth {
    pub(crate) unavailable: Option<Unavailable>,
    pub(crate) down_for: Duration,
    pub(crate) failing_for: Duration,
    pub(crate) is_down: bool,
    pub(crate) yields_until: Option<Instant>,
}

/// Tracks the health of one provider. Clones share the state.
#[derive(Clone)]
pub(crate) struct HealthTracker {
    shared: Arc<TrackerInner>,
}

/// The handles and values that all trackers of a process share.
#[derive(Clone)]
pub(crate) struct TrackerContext {
    pub(crate) registry: ProviderRegistry,
    /// The clock that tells the database's time.
    pub(crate) clock: Clock,
    /// Notified when there are health changes to share.
    pub(crate) changed: Arc<Notify>,
    /// A random number from 0 to 1, chosen at startup. It determines the jitter that this process adds to cooldowns.
    pub(crate) random: f64,
}

struct TrackerInner {
    provider: ProviderName,
    settings: config::Provider,
    /// The address of the setting `from`.
    own_sender: Option<EmailAddress>,
    context: TrackerContext,
    changes: watch::Sender<()>,
    state: Mutex<TrackerState>,
    throttle: Throttle,
    slow_calls: Counter,
}

impl HealthTracker {
    /// A provider counts as healthy until a call shows otherwise.
    pub(super) fn new(provider: ProviderName, settings: config::Provider, context: TrackerContext) -> Self {
        let state = TrackerState::new(&settings, Instant::now());
        context.registry.set(&provider, ProviderState::default());
        let throttle = Throttle::new(&settings);
        let inner = TrackerInner {
            provider,
            own_sender: settings.from.as_deref().and_then(|from| EmailAddress::parse(from).ok()),
            settings,
            context,
            changes: watch::Sender::new(()),
            state: Mutex::new(state),
            throttle,
            slow_calls: Counter::default(),
        };
        Self { shared: Arc::new(inner) }
    }

    /// Sets the mode of a provider that was just added. It applies until `merge` brings the mode from the database.
    pub(crate) fn set_initial_mode(&self, mode: ProviderMode) {
        self.shared.change(Instant::now(), |state| state.mode = mode);
    }

    /// Stops publishing and logging changes, because a reload has removed or replaced the provider.
    pub(super) fn retire(&self) {
        self.shared.state.lock().is_retired = true;
    }

    /// Creates the tracker for the same provider with reloaded settings. It keeps the mode, cooldown and demotions. The
    /// settings may have repaired an open circuit or a misconfiguration, so these are probed immediately.
    pub(super) fn successor(&self, settings: config::Provider) -> Self {
        let now = Instant::now();
        let TrackerInner { provider, context, state, .. } = &*self.shared;
        let before = state.lock();

        let mut health = before.health();
        // End the waits of the circuit, the account and the domains, so that the next call probes them.
        let circuit = health.circuit.iter_mut().map(|circuit| &mut circuit.until);
        for until in circuit.chain(&mut health.misconfigured_until).chain(health.domains.values_mut()) {
            *until = now.min(*until);
        }

        let next = Self::new(provider.clone(), settings, context.clone());
        let mut state = next.shared.state.lock();
        state.version = before.version;
        state.mode = before.mode;
        state.logged = before.logged.clone();
        state.demotions.clone_from(&before.demotions);
        // A misconfiguration was seen with the old settings. It is logged again if it recurs with these.
        state.is_misconfiguration_inherited = health.misconfigured_until.is_some();
        state.unshared = before.unshared.clone();
        state.unshared.extend(HealthChange::changes_since(&before.health(), &health));
        state.adopt(health, context.random, now);

        next.shared.write_to_registry(&state);
        next.shared.publish_if_changed(state, now);
        context.changed.notify_one();
        next
    }

    pub(crate) fn throttle(&self) -> &Throttle {
        &self.shared.throttle
    }

    /// The address under which this provider sends the email.
    fn sender_of<'a>(&'a self, email: &'a Email) -> Sender<'a> {
        Sender::new(self.shared.own_sender.as_ref().unwrap_or(&email.from.address))
    }

    /// The call with the sender that this provider uses for it.
    fn with_own_sender<'a>(&'a self, call: CallContext<'a>) -> CallContext<'a> {
        let sender = call.sender.map(|sender| self.shared.own_sender.as_ref().map_or(sender, Sender::new));
        CallContext { sender, ..call }
    }

    /// Whether a call would be admitted now.
    pub(crate) fn admits(&self, call: CallContext<'_>) -> Result<(), Unavailable> {
        self.shared.state.lock().admits(self.with_own_sender(call), Instant::now())?;
        self.fits_daily_limit(call)
    }

    pub(crate) fn for_call(&self, call: CallContext<'_>) -> CallHealth {
        let call = self.with_own_sender(call);
        let (now, daily_limit) = (Instant::now(), self.fits_daily_limit(call));
        let state = self.shared.state.lock();
        CallHealth {
            unavailable: state.admits(call, now).and(daily_limit).err(),
            down_for: state.breaker.down_since().map(|since| now - since).unwrap_or_default(),
            failing_for: state.evidence.failing_for(),
            is_down: state.breaker.is_down(),
            yields_until: state.yields_until(call).filter(|until| *until > now),
        }
    }

    /// Its rank for a call. `is_stuck` says that calls that hang hold all its slots.
    pub(super) fn rank(&self, call: CallContext<'_>, is_stuck: bool, demotion: Option<DemotionStrength>) -> Rank {
        self.shared.rank(&self.shared.state.lock(), call.is_urgent, is_stuck, demotion)
    }

    /// Whether its failures are a reason for the call to ask the other providers first.
    pub(crate) fn is_avoided(&self, call: CallContext<'_>) -> bool {
        self.rank(call, false, None) == Rank::Failing
    }

    /// Whether emails may be moved to it: it has passed a check or accepted an email, and nothing has failed since.
    pub(crate) fn is_proven_backup(&self) -> bool {
        let now = self.shared.context.clock.now();
        self.shared.state.lock().evidence.assess(&SharedHealth::default(), &[], now).condition == Condition::Working
    }

    /// Why checks say that its account cannot send the email of this call.
    pub(crate) fn finding_for(&self, call: CallContext<'_>) -> Option<HealthCause> {
        let state = self.shared.state.lock();
        match self.with_own_sender(call).sender {
            Some(sender) => state.evidence.finding_for(sender.domain, |address| sender.is(address)),
            None => state.evidence.finding_for_all(),
        }
    }

    /// How many of the calls in progress have been reported as slow.
    pub(crate) fn slow_calls(&self) -> usize {
        self.shared.slow_calls.get()
    }

    /// Whether an email or a check has shown since then that it works again.
    pub(crate) fn has_recovered_since(&self, since: OffsetDateTime) -> bool {
        self.shared.state.lock().evidence.has_recovered_since(since)
    }

    /// Whether it has accepted an email lately, and nothing but throttling keeps it from taking more.
    pub(crate) fn is_sending(&self) -> bool {
        let state = self.shared.state.lock();
        let cooldown = state.cooldowns.unavailable(Instant::now());
        state.mode == ProviderMode::On
            && state.probe_capacity().is_none()
            && cooldown.is_none_or(|cooldown| cooldown.reason == UnavailableReason::Throttled)
            && !state.evidence.has_recent_failure()
            && state.has_accepted_lately(self.shared.context.clock.now())
    }

    /// Counts the first attempt of an email. Returns whether a backup has taken over all recent ones.
    pub(crate) fn count_first_attempt(&self, attempt: FirstAttempt) -> bool {
        let now = self.shared.context.clock.now();
        let mut state = self.shared.state.lock();
        state.takeovers.count(attempt, now);
        state.takeovers.are_all(now)
    }

    /// How many of its recent emails a backup has taken over, if those are many.
    pub(super) fn large_takeover_share(&self, now: OffsetDateTime) -> Option<TakeoverShare> {
        self.shared.state.lock().takeovers.large_share(now)
    }

    /// When it last accepted an email.
    pub(crate) fn accepted_at(&self) -> Option<OffsetDateTime> {
        self.shared.state.lock().evidence.accepted_at
    }

    /// Updates its evidence. If the provider is failing afterwards, wakes the calls that queue for it, so that they can
    /// leave.
    pub(crate) fn update_evidence<T>(&self, update: impl FnOnce(&mut Evidence) -> T) -> T {
        let mut state = self.shared.state.lock();
        let result = update(&mut state.evidence);
        if self.shared.rank(&state, true, false, None) == Rank::Failing {
            self.shared.changes.send_replace(());
        }
        result
    }

    /// How many more calls may start while the provider is being probed or is in slow start; `None` at other times.
    /// Slow start raises the number of concurrent calls step by step after a cooldown.
    pub(crate) fn calls_left(&self) -> Option<usize> {
        let state = self.shared.state.lock();
        let slow_start = state.cooldowns.slow_start_capacity().map(|calls| calls as usize);
        [state.probe_capacity(), slow_start].into_iter().flatten().min()
    }

    /// How many more probes may start; `None` if the provider is not being probed.
    pub(crate) fn probe_capacity(&self) -> Option<usize> {
        self.shared.state.lock().probe_capacity()
    }

    /// Admits a call. `less_urgent` is the number of messages of lower priority that are about to be offered.
    ///
    /// While the provider is being probed, those messages should take the risk of a failure. So this call is refused
    /// if they can fill every probe slot.
    pub(super) fn start_call(&self, call: CallContext<'_>, less_urgent: usize) -> Result<HealthPermit, Unavailable> {
        let now = Instant::now();
        let call = self.with_own_sender(call);
        let sender = call.sender.unwrap_or(Sender::whole_domain(""));
        let (breaker, cooldowns) = self.shared.change(now, |state| {
            state.admits(call, now)?;
            if state.probe_capacity().is_some_and(|capacity| less_urgent >= capacity) {
                return Err(being_probed(now));
            }
            let breaker = state.breaker.start_call(now)?;
            state.called_at = Some(now);
            Ok((breaker, state.cooldowns.start_call(sender)))
        })?;
        Ok(HealthPermit {
            health: self.clone(),
            domain: sender.domain.to_owned(),
            sender_hash: sender.hash,
            started_at: now,
            upload_time: Duration::ZERO,
            has_backup: call.has_backup,
            breaker: Some(breaker),
            cooldowns: Some(cooldowns),
        })
    }

    /// Signals each change. Calls that wait for a rate or concurrency limit use it to stop waiting if the provider
    /// becomes unavailable.
    pub(super) fn changes(&self) -> watch::Receiver<()> {
        self.shared.changes.subscribe()
    }

    /// Lists a call in the registry, so that statuses and traces can say what it waits for.
    pub(super) fn open_call(&self, call: CallContext<'_>) -> OpenCall {
        self.shared.context.registry.calls.open(call.message, &self.shared.provider)
    }

    /// Whether the call's sender is known to be refused, even if it is being probed.
    pub(crate) fn refuses_sender(&self, call: CallContext<'_>) -> bool {
        self.with_own_sender(call).sender.is_some_and(|sender| self.shared.state.lock().cooldowns.refuses(sender))
    }

    pub(crate) fn is_on(&self) -> bool {
        self.shared.state.lock().mode == ProviderMode::On
    }

    pub(crate) fn cause(&self, reason: &UnavailableReason) -> Option<HealthCause> {
        self.shared.state.lock().causes.get(reason).cloned()
    }

    /// Records that a message was sent through another provider. Returns whether it is the first such message since
    /// this provider was last healthy.
    pub(crate) fn record_failover(&self) -> bool {
        self.shared.state.lock().last_failover_at.replace(Instant::now()).is_none()
    }

    /// Whether to check the account: it is misconfigured, no probe is in progress, and checks have not proved
    /// unreliable.
    pub(crate) fn wants_account_check(&self) -> bool {
        self.shared.state.lock().cooldowns.wants_account_check()
    }

    pub(crate) fn finish_account_check(&self, signal: ProviderSignal, cause: Option<HealthCause>) {
        let succeeded = match signal {
            ProviderSignal::Healthy | ProviderSignal::MisconfiguredForSenderDomain => true,
            ProviderSignal::Misconfigured => false,
            ProviderSignal::Failing { .. }
            | ProviderSignal::Deferring
            | ProviderSignal::Refusing
            | ProviderSignal::ConnectionLimit { .. }
            | ProviderSignal::Cooldown { .. }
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

    /// If the account is known to be misconfigured, replaces the provider error that is recorded as the cause.
    pub(crate) fn correct_account_cause(&self, cause: Option<HealthCause>) {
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
    pub(crate) fn take_unshared(&self) -> HealthChange<Instant> {
        let mut state = self.shared.state.lock();
        HealthChange { known_version: Some(state.version), ..std::mem::take(&mut state.unshared) }
    }

    /// Puts back changes that could not be shared.
    pub(crate) fn restore_unshared(&self, mut changes: HealthChange<Instant>) {
        let mut state = self.shared.state.lock();
        changes.extend(std::mem::take(&mut state.unshared));
        state.unshared = changes;
    }

    /// Merges the health that other processes shared and the mode set by an operator, unless they are outdated.
    /// `version` counts the changes to the shared health, and must be higher than at the last merge. If an operator has
    /// re-enabled the provider since the last merge, unshared local health changes are dropped.
    pub(crate) fn merge(
        &self,
        mut remote: SharedHealth<Instant>,
        demotions: Vec<Demotion>,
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
            state.blame.reset();
            state.blame_by_sender.clear();
            state.takeovers = Takeovers::default();
            state.evidence = Evidence::default();
        }

        // The shared health lacks our unshared changes, so apply them on top of it.
        remote.apply(&state.unshared);
        state.is_misconfiguration_inherited = state.is_misconfiguration_inherited_after(&remote);
        state.version = version;
        state.mode = mode;
        state.adopt(remote, self.shared.context.random, now);

        if state.demotions != demotions && !state.is_retired {
            state.trial_pacing.retain(|scope, _| demotions.iter().any(|demotion| demotion.scope == *scope));
            state.demotions = demotions;
            self.shared.write_to_registry(&state);
        }
        self.shared.publish_if_changed(state, now);
    }
}

impl TrackerInner {
    /// The provider's rank for an email. After a costly failure, one email at a time probes the provider.
    fn rank(&self, state: &TrackerState, is_urgent: bool, is_stuck: bool, demotion: Option<DemotionStrength>) -> Rank {
        let (now, max_avoidance) = (self.context.clock.now(), self.settings.breaker.open_longest);
        let probe_time = max_avoidance.unwrap_or(Duration::MAX).min(state.slow_after(&self.settings));
        let is_being_probed =
            state.evidence.has_costly_outage(now) && state.called_at.is_some_and(|at| at.elapsed() <= probe_time);
        let purpose = RankPurpose::Send { is_urgent, is_occupied: is_stuck || is_being_probed, max_avoidance };
        state.evidence.rank(purpose, demotion, now)
    }

    /// Applies a local health change to the state, and signals if there are changes to share.
    fn change<T>(&self, now: Instant, change: impl FnOnce(&mut TrackerState) -> T) -> T {
        let mut state = self.state.lock();
        let result = change(&mut state);
        if state.collect_changes() {
            self.context.changed.notify_one();
        }
        self.publish_if_changed(state, now);
        result
    }

    /// Publishes and logs changes. Publishes under the lock, so that the registry gets changes in order.
    fn publish_if_changed(&self, mut state: MutexGuard<'_, TrackerState>, now: Instant) {
        let current = state.health_for_log(now);
        if current == state.logged {
            return;
        }
        let before = std::mem::replace(&mut state.logged, current.clone());
        if current.is_healthy() {
            state.last_failover_at = None;
        }
        let causes = state.health().causes;
        let is_retired = state.is_retired;
        if !is_retired {
            self.write_to_registry(&state);
        }
        drop(state);
        self.changes.send_replace(());
        if !is_retired {
            log_changes(&self.provider, &before, &current, &causes, now);
        }
    }

    /// Writes the current health to the registry.
    fn write_to_registry(&self, state: &TrackerState) {
        let mut health = state.health();
        // Publish when this process will call again. Because of jitter, that is a little later than the provider asked
        // for.
        if let Some(cooldown) = &mut health.cooldown
            && let Some(active) = state.cooldowns.active()
        {
            cooldown.until = active.until;
        }

        let clocks = ClockPair::now(&self.context.clock);
        let health = health.map(|instant| clocks.to_time(instant));
        let published = ProviderState { health, mode: state.mode, demotions: state.demotions.clone() };
        self.context.registry.set(&self.provider, published);
    }
}
