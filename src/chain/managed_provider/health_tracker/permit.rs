//! Reports the result of one call to the tracker of its provider.

use std::time::Duration;

use postrider_email::{
    delivery::{Attempt, HealthCause, Outcome, ProviderSignal},
    message::Message,
};
use postrider_monitoring::telemetry::log;
use postrider_shared_health::{Failure, FailureKind, UnavailableReason};
use tokio::time::Instant;

use super::{HealthTracker, TrackerInner};
use crate::{
    managed_provider::{
        blame::Judgment,
        circuit_breaker::{BreakerCall, CallResult},
        cooldown::{CallReport, CooldownCall, Sender},
    },
    reservations::CapacityReservation,
};

/// The right to make one call. Its result is reported once. Dropping it without an outcome, because the call was
/// canceled, does not affect the provider's health.
pub(in crate::managed_provider) struct HealthPermit {
    pub(super) health: HealthTracker,
    pub(super) domain: String,
    pub(super) sender_hash: Option<u32>,
    pub(super) started_at: Instant,
    /// The part of the call that was spent on its upload.
    pub(in crate::managed_provider) upload_time: Duration,
    pub(super) has_backup: bool,
    pub(super) breaker: Option<BreakerCall>,
    pub(super) cooldowns: Option<CooldownCall>,
}

impl HealthPermit {
    /// The duration after which a call counts as slow.
    pub(in crate::managed_provider) fn slow_after(&self) -> Duration {
        self.health.shared.state.lock().slow_after(&self.health.shared.settings)
    }

    /// Reports a slow call, which counts as a failure even if it succeeds later. It is reported during the call, so
    /// that other messages need not wait until the call to a silent provider times out.
    ///
    /// The call counts among the provider's slow calls until the result is dropped.
    pub(in crate::managed_provider) fn report_slow(&mut self) -> CapacityReservation {
        let counted = self.health.shared.slow_calls.add_one();
        self.report(CallResult::Failure { retry_after: None }, None, Some(HealthCause::SLOW));
        let now = self.health.shared.context.clock.now();
        let failure = Failure { cause: Some(HealthCause::SLOW), ..Failure::new(now, true) };
        self.health.update_evidence(|evidence| evidence.record_failed_email(FailureKind::Outage, failure));
        counted
    }

    /// Decides whether a failure is the provider's fault or the message's. Returns the outcome, adjusted to that.
    pub(in crate::managed_provider) fn assign_blame(&self, message: &Message, outcome: Outcome) -> Outcome {
        let mut state = self.health.shared.state.lock();
        let outcome = state.blame.mark_copies(&message.email, outcome);
        // The first emails that a broken provider calls invalid look like any invalid email, so none is given up while
        // another provider could send it. `judge_invalid` decides at the end of the round whose fault it was.
        let outcome =
            if outcome.claims_invalid() && self.has_backup { outcome.with_invalid_as_declined() } else { outcome };
        if outcome.claims_invalid() && outcome.signal == ProviderSignal::Healthy {
            return Outcome { signal: ProviderSignal::Refusing, ..outcome };
        }

        if outcome.is_acceptance() {
            state.success_duration = self.started_at.elapsed().saturating_sub(self.upload_time);
            state.blame.record_acceptance(self.started_at);
            let of_domain = state.blame_by_sender.iter_mut().filter(|((domain, _), _)| *domain == self.domain);
            for (_, blame) in of_domain.filter(|((_, hash), _)| hash.is_none() || *hash == self.sender_hash) {
                blame.record_acceptance(self.started_at);
            }
            // The breaker's part of the permit was spent when this call was reported as slow. Its success ends that
            // failure.
            if self.breaker.is_none() {
                state.evidence.accepted_at = Some(self.health.shared.context.clock.now());
            }
        }
        let is_about_sender = outcome.signal == ProviderSignal::MisconfiguredForSenderDomain;
        let blame =
            if is_about_sender { state.blame_for(self.health.sender_of(&message.email)) } else { &mut state.blame };
        blame.classify(message, outcome, Instant::now())
    }

    /// Reports what the outcome says about the provider.
    pub(in crate::managed_provider) fn finish(mut self, outcome: &Outcome) {
        let TrackerInner { settings, context, throttle, .. } = &*self.health.shared;
        let is_brief_throttle = throttle.record(outcome, self.started_at);
        // An unconfirmed refusal is reported at the end of the round, by `judge_refusal`.
        let report = if is_brief_throttle || outcome.is_unconfirmed_refusal() {
            CallReport::Nothing
        } else {
            CallReport::from_outcome(outcome, settings, context.random)
        };
        self.report(CallResult::from_signal(outcome.signal), Some(report), outcome.health_cause());
    }

    /// Reports to the breaker and the cooldowns. This runs twice for a slow call: when it becomes slow, and when it
    /// ends. The breaker uses only the first report. The cooldowns use only the second, which has a [`CallReport`].
    fn report(&mut self, result: CallResult, report: Option<CallReport>, cause: Option<HealthCause>) {
        let now = Instant::now();
        let Self { health, domain, sender_hash, breaker, cooldowns, .. } = self;
        let sender = Sender::from_hash(domain, *sender_hash);
        let should_log_domain = health.shared.change(now, |state| {
            if let Some(call) = breaker.take() {
                state.report_to_breaker(call, result, cause.as_ref(), now);
            }
            let Some(report) = report else { return false };
            let Some(call) = cooldowns.take() else { return false };

            let revision_before = state.cooldowns.revision();
            let reason = report.reason(domain);
            let mut should_log_domain = state.cooldowns.finish_call(call, sender, report, now);
            if state.cooldowns.revision() != revision_before
                && let Some(reason) = reason
            {
                // A misconfigured domain is logged when it is first found, and again when its cause changes.
                let is_about_domain = matches!(reason, UnavailableReason::MisconfiguredForSenderDomain(_));
                let has_other_cause = cause.is_some() && state.causes.get(&reason) != cause.as_ref();
                should_log_domain |= is_about_domain && has_other_cause;
                state.set_cause(reason, cause.clone());
            }
            should_log_domain
        });

        if should_log_domain {
            let provider = health.shared.provider.as_str();
            let cause = cause.as_ref().map(HealthCause::as_str);
            log::error!(provider, domain, cause, "provider left out for a sender domain: misconfigured");
        }
    }
}

impl HealthTracker {
    /// Decides whether an unconfirmed refusal is about us, and starts its cooldown if it is. `has_failed_over` says
    /// that no other provider gave such a refusal, and that one took the message.
    pub(crate) fn judge_refusal(&self, message: &Message, outcome: Outcome, has_failed_over: bool) -> Judgment {
        let (sender, now) = (self.sender_of(&message.email), Instant::now());
        let mut state = self.shared.state.lock();
        let judgment =
            state.blame_for(Sender::whole_domain(sender.domain)).judge(message, outcome, has_failed_over, now);
        drop(state);
        self.report_judged(sender, &judgment.outcome);
        judgment
    }

    /// Notes an unconfirmed throttle that is not judged, because the email is asked again. An email that the provider
    /// accepts meanwhile then singles this one out.
    pub(crate) fn suspect(&self, message: &Message) {
        let domain = Sender::whole_domain(self.sender_of(&message.email).domain);
        self.shared.state.lock().blame_for(domain).suspect(message.id, Instant::now());
    }

    /// Decides whether an attempt that was refused as invalid shows that the provider is failing. If so, returns the
    /// attempt with that signal.
    ///
    /// A cooldown starts only if another provider took the email (`has_failed_over`). Otherwise a batch of emails that
    /// really are invalid would hold up all others, with one cooldown for each.
    pub(crate) fn judge_invalid(&self, message: &Message, attempt: &Attempt, has_failed_over: bool) -> Option<Attempt> {
        let mut state = self.shared.state.lock();
        let has_accepted_since = state.evidence.accepted_at.is_some_and(|at| at > attempt.started_at);
        if has_accepted_since || !state.blame.record_invalid(message, &attempt.outcome) {
            return None;
        }
        let mut judged = attempt.clone();
        judged.outcome.signal = ProviderSignal::Misconfigured;
        judged.outcome.cause = Some(HealthCause::ALL_INVALID);
        state.evidence.record_attempt(&judged);
        drop(state);

        if has_failed_over {
            self.report_judged(self.sender_of(&message.email), &judged.outcome);
        }
        Some(judged)
    }

    /// Reports the outcome of a call that has ended already to the cooldowns.
    fn report_judged(&self, sender: Sender<'_>, outcome: &Outcome) {
        let call = self.shared.state.lock().cooldowns.past_call();
        let report = CallReport::from_outcome(outcome, &self.shared.settings, self.shared.context.random);
        let mut permit = HealthPermit {
            health: self.clone(),
            domain: sender.domain.to_owned(),
            sender_hash: sender.hash,
            started_at: Instant::now(),
            upload_time: Duration::ZERO,
            has_backup: false,
            breaker: None,
            cooldowns: Some(call),
        };
        permit.report(CallResult::Neutral, Some(report), outcome.health_cause());
    }
}

impl Drop for HealthPermit {
    fn drop(&mut self) {
        if self.cooldowns.is_some() {
            self.report(CallResult::Neutral, Some(CallReport::Nothing), None);
        }
    }
}
