//! The health of one provider in this process. [`ProviderHealth`] owns it, and this file has every event that changes
//! it. It has no lock and no clock: `managed_provider/health_tracker.rs` adds these, and carries out its [`Effects`].
//! `view.rs` reads it.
//!
//! | part | what it keeps | what it decides |
//! | --- | --- | --- |
//! | [`blame`] | the emails that failed since one was accepted | whether a failure is the email's fault |
//! | [`throttle`] | the pace after a brief throttle | when the next call may start |
//! | [`circuit_breaker`] | the results of recent calls | whether calls are refused, or only probes admitted |
//! | [`cooldown`] | Retry-After, quotas, misconfigurations, and the slow start after them | the same |
//! | [`Evidence`] | the last accepted and failed emails and checks | whether emails ask other providers first |
//! | [`slowness`] | answers that take long or announce a delay, and cuts | whether awaited emails do so |
//! | [`foreign_answers`], [`reroutes`] | what operators are warned of | nothing |
//!
//! [`ProviderHealth::on_call_end`] gives each result to the parts. This is all that a 503 changes:
//!
//! 1. Without a Retry-After, the blame remembers the email, which then lets others probe first. If the email has been
//!    singled out, steps 2 and 4 do not count its 503. From the second time on, it can use up the email's own rounds.
//! 2. The circuit breaker counts a failure, unless it has counted the call as slow. Enough failures open the circuit,
//!    and a failed probe opens it for longer. A Retry-After sets that time. The 503 is kept as the cause.
//! 3. A Retry-After also starts a cooldown with the 503 as its cause, and a slow start follows.
//! 4. The evidence records a failed email, so urgent emails ask other providers first. All do if it took a second.
//!    The failure is also stored with the statistics. Other processes read it there, and divert their emails too.
//! 5. An opened circuit and a cooldown are published, logged, and shared with other processes. A cooldown that ends
//!    within [`MIN_SHARED_COOLDOWN`] is not shared.
//! 6. After any change in steps 4 and 5, the calls that queue for the provider are woken, so that they can leave.
//! 7. If it was the email's first attempt and a backup takes the email, the round later counts a reroute.
//!
//! The throttle, the slowness and the foreign answers stay as they are.

mod blame;
mod circuit_breaker;
mod cooldown;
mod foreign_answers;
mod reroutes;
mod sharing;
mod slow_start;
mod slowness;
mod throttle;
mod view;

use std::{collections::BTreeMap, mem, sync::Arc, time::Duration};

use postrider_config as config;
use postrider_email::{
    delivery::{Attempt, HealthCause, Outcome, ProviderSignal},
    message::{EmailAddress, Message, Urgency},
};
use postrider_shared_health::{
    Demotion, Evidence, Failure, FailureKind, FinishedCheck, HealthChange, ProviderMode, ProviderStatus, Rank,
    SharedHealth, UnavailableReason,
};
use time::OffsetDateTime;
use tokio::time::Instant;

use self::{
    blame::{Blame, BlameBySender, Judgment},
    circuit_breaker::{BreakerCall, CallResult, CircuitBreaker},
    cooldown::{CallReport, CooldownCall, Cooldowns, jitter},
    foreign_answers::ForeignAnswers,
    reroutes::Reroutes,
    sharing::Sharing,
    slowness::Slowness,
    throttle::Throttle,
};
pub(crate) use self::{
    cooldown::{MIN_SHARED_COOLDOWN, Unavailable},
    reroutes::FirstAttempt,
    view::{HealthSummary, HealthView},
};
use crate::{
    call_context::{CallContext, OwnedSender, Sender},
    clock_pair::ClockPair,
};

/// The health of one provider. It counts as healthy until a call shows otherwise.
pub(crate) struct ProviderHealth {
    settings: Arc<config::Provider>,
    /// The address of the setting `from`.
    own_sender: Option<OwnedSender>,
    /// A random number from 0 to 1. It determines the jitter that this process adds to cooldowns.
    random: f64,
    mode: ProviderMode,
    demotions: Vec<Demotion>,
    blame: Blame,
    blame_by_sender: BlameBySender,
    throttle: Throttle,
    breaker: CircuitBreaker,
    cooldowns: Cooldowns,
    /// For each kind of unavailability (open circuit, misconfigured account, …), the provider error that led to it.
    causes: BTreeMap<UnavailableReason, HealthCause>,
    /// Whether the account's misconfiguration is left over from before this process read its settings. It stops
    /// counting as inherited once a call or a check confirms it.
    is_misconfiguration_inherited: bool,
    evidence: Evidence,
    repaired_at: Option<OffsetDateTime>,
    sender_cleared_at: Option<OffsetDateTime>,
    /// When the last call began.
    called_at: Option<Instant>,
    /// How long the last successful call took.
    success_duration: Duration,
    slowness: Slowness,
    foreign_answers: ForeignAnswers,
    reroutes: Reroutes,
    sharing: Sharing,
    effects: Effects,
}

/// What has to be done after an event.
#[derive(Default)]
pub(crate) struct Effects {
    pub(crate) has_changes_to_share: bool,
    /// The state to publish and log, if it differs from the one that was logged last.
    pub(crate) summary: Option<HealthSummary>,
    /// Whether to publish even if the summary is the same.
    pub(crate) must_publish: bool,
    /// Whether the provider is failing, so that the calls that queue for it may want to leave.
    pub(crate) is_failing: bool,
    /// Whether a call has succeeded in time, which may end an outage in the log.
    pub(crate) has_succeeded: bool,
    /// A sender domain that was found misconfigured for the first time or for another cause, with that cause.
    pub(crate) refused_domain: Option<(String, Option<HealthCause>)>,
}

/// An admitted call. It must be handed back when it ends or is dropped, or a probe would stay in progress.
pub(crate) struct StartedCall {
    sender: OwnedSender,
    started_at: Instant,
    has_backup: bool,
    /// `None` once the call has counted as slow.
    breaker: Option<BreakerCall>,
    cooldown: CooldownCall,
}

impl ProviderHealth {
    /// `mode` applies until [`Self::on_shared_status`] brings the one from the database.
    pub(crate) fn new(settings: Arc<config::Provider>, mode: ProviderMode, random: f64, now: Instant) -> Self {
        let own_address = settings.from.as_deref().and_then(|from| EmailAddress::parse(from).ok());
        let mut health = Self {
            own_sender: own_address.map(|address| Sender::new(&address).into_owned()),
            random,
            mode,
            demotions: Vec::new(),
            blame: Blame::default(),
            blame_by_sender: BlameBySender::default(),
            throttle: Throttle::new(&settings, now),
            breaker: CircuitBreaker::new(settings.breaker.clone(), now),
            cooldowns: Cooldowns::new(settings.account_cooldown(), now),
            causes: BTreeMap::new(),
            is_misconfiguration_inherited: false,
            evidence: Evidence::default(),
            repaired_at: None,
            sender_cleared_at: None,
            called_at: None,
            success_duration: Duration::ZERO,
            slowness: Slowness::default(),
            foreign_answers: ForeignAnswers::default(),
            reroutes: Reroutes::default(),
            sharing: Sharing::default(),
            effects: Effects { must_publish: true, ..Effects::default() },
            settings,
        };
        health.announce(now);
        health
    }

    /// The health of the same provider with reloaded settings. It keeps the mode, cooldown and demotions. The settings
    /// may have repaired an open circuit or a misconfiguration, so these are probed immediately.
    pub(crate) fn successor(&self, settings: Arc<config::Provider>, clocks: ClockPair) -> Self {
        let now = clocks.instant;
        let mut shared = self.shared();
        let circuit = shared.circuit.iter_mut().map(|circuit| &mut circuit.until);
        for until in circuit.chain(&mut shared.misconfigured_until).chain(shared.domains.values_mut()) {
            *until = now.min(*until);
        }

        let mut next = Self::new(settings, self.mode, self.random, now);
        next.demotions = self.demotions.clone();
        next.repaired_at = Some(clocks.time);
        // A misconfiguration was seen with the old settings. It is logged again if it recurs with these.
        next.is_misconfiguration_inherited = shared.misconfigured_until.is_some();
        next.sharing = self.sharing.clone();
        next.sharing.add(HealthChange::changes_since(&self.shared(), &shared));
        next.effects.has_changes_to_share = true;
        next.adopt(shared, now);
        next
    }

    pub(crate) fn take_effects(&mut self) -> Effects {
        mem::take(&mut self.effects)
    }
}

/// The events of a call.
impl ProviderHealth {
    /// A call asks for its turn in the pace. The error says when to ask again. See [`Throttle::take_turn`].
    pub(crate) fn on_turn_request(&mut self, may_pass: bool, now: Instant) -> Result<(), Instant> {
        self.throttle.take_turn(may_pass, now)
    }

    /// A call wants to start.
    pub(crate) fn on_call_start(
        &mut self,
        call: CallContext<'_>,
        clocks: ClockPair,
    ) -> Result<StartedCall, Unavailable> {
        let now = clocks.instant;
        let started = self.facts(call, now).unavailable(now).map_or(Ok(()), Err).and_then(|()| {
            let breaker = self.breaker.start_call(now)?;
            let sender = self.sender_of(call).unwrap_or(Sender::whole_domain("")).into_owned();
            let cooldown = self.cooldowns.start_call(sender.as_sender());
            self.called_at = Some(now);
            self.slowness.record_call(clocks.time);
            Ok(StartedCall { sender, started_at: now, has_backup: call.has_backup, breaker: Some(breaker), cooldown })
        });
        self.announce(now);
        started
    }

    /// A call has become slow. It counts as a failure even if it succeeds later, so that other messages need not wait
    /// until the call to a silent provider times out.
    pub(crate) fn on_slow_call(&mut self, call: &mut StartedCall, now: ClockPair) {
        let cause = Some(HealthCause::SLOW);
        self.tell_breaker(call.breaker.take(), CallResult::Failure { retry_after: None }, &cause, now.instant);
        self.cooldowns.leave_slow_start(&mut call.cooldown);
        self.evidence.record_failed_email(FailureKind::Outage, Failure { cause, ..Failure::new(now.time, true) });
        self.announce(now.instant);
        self.wake_if_failing(now);
    }

    /// A call has ended. Returns its attempt, with the outcome adjusted to whose fault it is. `upload_time` is the part
    /// of the call that was spent on its upload.
    pub(crate) fn on_call_end(
        &mut self,
        call: StartedCall,
        message: &Message,
        attempt: Attempt,
        upload_time: Duration,
        now: ClockPair,
    ) -> Attempt {
        let outcome = self.assign_blame(&call, message, attempt.outcome, now.instant);
        let cause = outcome.health_cause();
        if outcome.is_acceptance() {
            self.success_duration = (now.instant - call.started_at).saturating_sub(upload_time);
            self.slowness.record_acceptance(&outcome, self.success_duration, attempt.started_at);
            if call.breaker.is_none() {
                self.evidence.record_slow_success(now.time);
                // Probes that are this slow would keep a provider from its emails for minutes, though no other takes them.
                let is_slow = self.cause(&UnavailableReason::CircuitOpen) == Some(&HealthCause::SLOW);
                if is_slow && !call.has_backup && self.settings.breaker.slow_call.is_none() {
                    self.breaker.close_if_open(now.instant);
                }
            }
        }
        if outcome.is_cut() {
            self.slowness.record_cut(attempt.started_at);
        }

        let is_brief_throttle = self.throttle.record(&outcome, call.started_at, now.instant);
        self.tell_breaker(call.breaker, CallResult::from_signal(outcome.signal), &cause, now.instant);
        // An unconfirmed refusal waits for the judgment of its round.
        let report = if is_brief_throttle || outcome.is_unconfirmed_refusal() {
            CallReport::Nothing
        } else {
            CallReport::from_outcome(&outcome, &self.settings, self.random)
        };
        self.tell_cooldowns(call.cooldown, call.sender.as_sender(), report, cause, now.instant);

        let attempt = Attempt { outcome, ..attempt };
        self.evidence.record_attempt(&attempt);
        self.foreign_answers.record(message.id, &attempt.outcome, attempt.started_at);
        self.announce(now.instant);
        self.wake_if_failing(now);
        attempt
    }

    /// A call was canceled. That says nothing about the provider, but frees the slot of a probe.
    pub(crate) fn on_dropped_call(&mut self, call: StartedCall, now: Instant) {
        self.tell_breaker(call.breaker, CallResult::Neutral, &None, now);
        self.tell_cooldowns(call.cooldown, call.sender.as_sender(), CallReport::Nothing, None, now);
        self.announce(now);
    }

    /// Decides whether a failure is the provider's fault or the message's. Returns the outcome, adjusted to that.
    fn assign_blame(&mut self, call: &StartedCall, message: &Message, outcome: Outcome, now: Instant) -> Outcome {
        let outcome = self.blame.mark_copies(&message.email, outcome);
        // The first emails that a broken provider calls invalid look like any invalid email, so none is given up while
        // another provider could send it. The round decides at its end whose fault it was.
        let outcome =
            if outcome.claims_invalid() && call.has_backup { outcome.with_invalid_as_declined() } else { outcome };
        if outcome.claims_invalid() && outcome.signal == ProviderSignal::Healthy {
            return Outcome { signal: ProviderSignal::Refusing, ..outcome };
        }

        let sender = call.sender.as_sender();
        if outcome.is_acceptance() {
            self.blame.record_acceptance(call.started_at);
            self.blame_by_sender.record_acceptance(sender, call.started_at);
        }
        let is_about_sender = outcome.signal == ProviderSignal::MisconfiguredForSenderDomain;
        let blame = if is_about_sender { self.blame_by_sender.of(sender) } else { &mut self.blame };
        blame.classify(message, outcome, now)
    }
}

/// The events of a round, which knows what the other providers did with the email.
impl ProviderHealth {
    /// Decides whether an unconfirmed refusal is about us, and starts its cooldown if it is. `has_failed_over` says
    /// that no other provider gave such a refusal, and that one took the message.
    pub(crate) fn on_unconfirmed_refusal(
        &mut self,
        message: &Message,
        outcome: Outcome,
        has_failed_over: bool,
        now: Instant,
    ) -> Judgment {
        let judgment = self.blame_of_domain(message).judge(message, outcome, has_failed_over, now);
        self.start_judged_cooldown(message, &judgment.outcome, now);
        judgment
    }

    /// Decides whether an attempt that was refused as invalid shows that the provider is failing. If so, returns the
    /// attempt with that signal.
    ///
    /// A cooldown starts only if another provider took the email (`has_failed_over`). Otherwise a batch of emails that
    /// really are invalid would hold up all others, with one cooldown for each.
    pub(crate) fn on_refusal_as_invalid(
        &mut self,
        message: &Message,
        attempt: &Attempt,
        has_failed_over: bool,
        now: Instant,
    ) -> Option<Attempt> {
        let has_accepted_since = self.evidence.accepted_at().is_some_and(|at| at > attempt.started_at);
        if has_accepted_since || !self.blame.record_invalid(message, &attempt.outcome) {
            return None;
        }
        let mut judged = attempt.clone();
        judged.outcome.signal = ProviderSignal::Misconfigured;
        judged.outcome.cause = Some(HealthCause::ALL_INVALID);
        self.evidence.record_attempt(&judged);
        if has_failed_over {
            self.start_judged_cooldown(message, &judged.outcome, now);
        }
        Some(judged)
    }

    /// An unconfirmed throttle is not judged, because the email is asked again. An email that the provider accepts
    /// meanwhile then singles this one out.
    pub(crate) fn on_throttled_retry(&mut self, message: &Message, now: Instant) {
        self.blame_of_domain(message).suspect(message.id, now);
    }

    /// An email that it had throttled was accepted, so the throttle was about our rate.
    pub(crate) fn on_confirmed_throttle(&mut self, now: Instant) {
        self.throttle.confirm(now);
    }

    /// Counts the first attempt of an email. Returns whether all recent ones were rerouted.
    pub(crate) fn on_first_attempt(&mut self, attempt: FirstAttempt, now: ClockPair) -> bool {
        self.reroutes.count(attempt, now.time);
        self.reroutes.are_all(now.time)
    }

    fn blame_of_domain(&mut self, message: &Message) -> &mut Blame {
        let domain = self.sender_for(&message.email).domain.to_owned();
        self.blame_by_sender.of(Sender::whole_domain(&domain))
    }

    fn start_judged_cooldown(&mut self, message: &Message, outcome: &Outcome, now: Instant) {
        let sender = self.sender_for(&message.email).into_owned();
        let report = CallReport::from_outcome(outcome, &self.settings, self.random);
        self.tell_cooldowns(self.cooldowns.past_call(), sender.as_sender(), report, outcome.health_cause(), now);
        self.announce(now);
    }
}

/// The events of checks and of other processes.
impl ProviderHealth {
    /// A regular check has ended. It can end a misconfiguration, or correct its cause, but never starts or extends one.
    pub(crate) fn on_check(&mut self, finished: FinishedCheck<'_>, now: ClockPair) {
        self.evidence.record_check(finished);
        self.wake_if_failing(now);
        match finished.check.signal {
            ProviderSignal::Healthy => self.cooldowns.finish_account_check(true, now.instant),
            ProviderSignal::Misconfigured => self.correct_account_cause(finished.check.cause.clone()),
            _ => return,
        }
        self.announce(now.instant);
    }

    /// A check of a misconfigured account has ended.
    pub(crate) fn on_account_check(&mut self, signal: ProviderSignal, cause: Option<HealthCause>, now: Instant) {
        match signal {
            ProviderSignal::Healthy | ProviderSignal::MisconfiguredForSenderDomain => {
                self.cooldowns.finish_account_check(true, now);
            }
            ProviderSignal::Misconfigured => {
                self.cooldowns.finish_account_check(false, now);
                self.set_cause(UnavailableReason::Misconfigured, cause);
            }
            _ => return,
        }
        self.announce(now);
    }

    /// The stored evidence of all processes was read. Returns it together with that of this process. `is_stuck` says
    /// that calls that hang hold all slots.
    pub(crate) fn on_stored_evidence(&mut self, stored: Evidence, is_stuck: bool, now: ClockPair) -> Evidence {
        // A refused sender got through, in any process. Its older emails must not wait out their backoff.
        if self.evidence.refused_senders().any(|sender| !stored.has_refused_sender(sender)) {
            self.sender_cleared_at = Some(now.time);
        }
        // The stored evidence is corrected after a step of the clock, and ours would undo that.
        if self.evidence.is_from_future(now.time) {
            self.evidence = Evidence::default();
        }
        self.evidence.merge(stored);
        if is_stuck {
            self.evidence.record_stuck(now.time);
        }
        self.wake_if_failing(now);
        self.evidence.clone()
    }

    /// The status that processes share was read. It is ignored if it is outdated. If an operator has re-enabled the
    /// provider since the last one, what this process holds against the provider is forgotten.
    pub(crate) fn on_shared_status(&mut self, status: ProviderStatus, now: ClockPair) {
        let known_version = self.sharing.version();
        if status.version <= known_version {
            return;
        }
        if status.reenabled_at_version > known_version {
            // The changes that are not shared yet are dropped too.
            self.sharing.take();
            self.cooldowns.reenable();
            self.blame.reset();
            self.blame_by_sender = BlameBySender::default();
            self.reroutes = Reroutes::default();
            self.evidence = Evidence::default();
            // The first status that a process reads may tell of a command from long ago.
            if known_version > 0 {
                self.repaired_at = Some(now.time);
            }
        }

        let mut remote = status.known.map(|time| now.to_instant(time));
        self.sharing.merge_version(status.version, &mut remote);
        self.is_misconfiguration_inherited = if known_version == 0 {
            remote.misconfigured_until.is_some() && !self.cooldowns.is_misconfigured()
        } else {
            let remote_cause = remote.causes.get(&UnavailableReason::Misconfigured);
            let has_same_cause =
                remote_cause.is_none() || remote_cause == self.cause(&UnavailableReason::Misconfigured);
            self.is_misconfiguration_inherited && self.cooldowns.is_misconfigured() && has_same_cause
        };
        self.mode = status.mode;
        self.effects.must_publish |= self.demotions != status.demotions;
        self.demotions = status.demotions;
        self.adopt(remote, now.instant);
    }

    /// Takes the changes to share with other processes.
    pub(crate) fn take_unshared(&mut self) -> HealthChange<Instant> {
        self.sharing.take()
    }

    /// These changes could not be shared.
    pub(crate) fn on_failed_sharing(&mut self, changes: HealthChange<Instant>) {
        self.sharing.restore(changes);
        self.effects.has_changes_to_share = true;
    }

    fn correct_account_cause(&mut self, cause: Option<HealthCause>) {
        let reason = UnavailableReason::Misconfigured;
        if !self.cooldowns.is_misconfigured() || cause.is_none() {
            return;
        }
        if self.cause(&reason) != cause.as_ref() {
            let causes = BTreeMap::from([(reason.clone(), cause.clone())]);
            self.sharing.add(HealthChange { causes, ..HealthChange::default() });
            self.effects.has_changes_to_share = true;
        }
        self.set_cause(reason, cause);
    }

    /// Merges the health of other processes, or that from before a reload, without sharing it again.
    fn adopt(&mut self, remote: SharedHealth<Instant>, now: Instant) {
        let cooldown =
            remote.cooldown.as_ref().map_or(Duration::ZERO, |cooldown| cooldown.until.saturating_duration_since(now));
        // Keep our causes only for the reasons that the remote health does not report.
        self.causes.retain(|reason, _| !remote.has_recorded_reason(reason));
        self.causes.extend(remote.causes.clone());
        self.breaker.merge(remote.circuit, now);
        self.cooldowns.merge(remote, jitter(cooldown, self.random), now);
        self.sharing.mark_collected(self.shared(), (self.breaker.generation(), self.cooldowns.revision()));
        self.announce(now);
    }
}

/// The steps that several events have in common.
impl ProviderHealth {
    fn tell_breaker(
        &mut self,
        call: Option<BreakerCall>,
        result: CallResult,
        cause: &Option<HealthCause>,
        now: Instant,
    ) {
        let Some(call) = call else { return };
        self.effects.has_succeeded |= result == CallResult::Success;
        let generation = self.breaker.generation();
        self.breaker.finish_call(call, result, now);
        if self.breaker.generation() != generation {
            self.set_cause(UnavailableReason::CircuitOpen, cause.clone());
            // The circuit has closed. An outage has its own problem, and must not leave a warning behind.
            if self.breaker.down_since().is_none() {
                self.reroutes = Reroutes::default();
            }
        }
    }

    fn tell_cooldowns(
        &mut self,
        call: CooldownCall,
        sender: Sender<'_>,
        report: CallReport,
        cause: Option<HealthCause>,
        now: Instant,
    ) {
        let revision = self.cooldowns.revision();
        let reason = report.reason(sender.domain);
        let is_first_of_domain = self.cooldowns.finish_call(call, sender, report, now);
        let Some(reason) = reason.filter(|_| self.cooldowns.revision() != revision) else { return };

        let is_about_domain = matches!(reason, UnavailableReason::MisconfiguredForSenderDomain(_));
        let has_other_cause = cause.is_some() && self.cause(&reason) != cause.as_ref();
        if is_first_of_domain || (is_about_domain && has_other_cause) {
            self.effects.refused_domain = Some((sender.domain.to_owned(), cause.clone()));
        }
        self.set_cause(reason, cause);
    }

    fn set_cause(&mut self, reason: UnavailableReason, cause: Option<HealthCause>) {
        if reason == UnavailableReason::Misconfigured {
            self.is_misconfiguration_inherited = false;
        }
        match cause {
            Some(cause) => self.causes.insert(reason, cause),
            None => self.causes.remove(&reason),
        };
    }

    /// Has the changes of the circuit and the cooldowns shared, published and logged.
    fn announce(&mut self, now: Instant) {
        let revision = (self.breaker.generation(), self.cooldowns.revision());
        if !self.sharing.has_collected(revision) {
            let shared = self.shared();
            self.causes.clone_from(&shared.causes);
            self.effects.has_changes_to_share |= self.sharing.collect(shared, revision);
        }
        self.effects.summary = Some(self.summary(now));
    }

    fn wake_if_failing(&mut self, now: ClockPair) {
        self.effects.is_failing |=
            self.rank(CallContext { urgency: Urgency::Urgent, ..CallContext::ANY_MESSAGE }, now) == Rank::Failing;
    }
}
