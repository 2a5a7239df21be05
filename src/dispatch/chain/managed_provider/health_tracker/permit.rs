//! Reports the result of one call to the tracker of its provider.

use std::time::Duration;

use tokio::time::Instant;

use super::{HealthTracker, TrackerInner};
use crate::{
    dispatch::chain::managed_provider::{
        circuit_breaker::{BreakerCall, CallResult},
        cooldown::{CallReport, CooldownCall},
        unclear_refusals::Judgment,
    },
    email::{
        delivery::{HealthCause, Outcome},
        message::{Message, MessageId},
    },
    monitoring::telemetry::log,
    provider::health::UnavailableReason,
};

/// For how many sender domains unconfirmed refusals are remembered.
const MAX_SENDER_DOMAINS: usize = 1000;

/// The right to make one call. Its result is reported once. Dropping it without an outcome, because the call was
/// canceled, does not affect the provider's health.
pub(in crate::dispatch::chain::managed_provider) struct HealthPermit {
    pub(super) health: HealthTracker,
    pub(super) domain: String,
    pub(super) breaker: Option<BreakerCall>,
    pub(super) cooldowns: Option<CooldownCall>,
}

impl HealthPermit {
    /// The duration after which a call counts as slow.
    pub(in crate::dispatch::chain::managed_provider) fn slow_after(&self) -> Duration {
        self.health.shared.settings.breaker.slow_call
    }

    /// Reports a slow call, which counts as a failure even if it succeeds later. It is reported during the call, so
    /// that other messages need not wait until the call to a silent provider times out.
    pub(in crate::dispatch::chain::managed_provider) fn report_slow(&mut self) {
        self.report(CallResult::Failure { retry_after: None }, None, Some(HealthCause::SLOW));
    }

    /// Decides whether an ambiguous refusal is about our account or only about this message. Returns the outcome,
    /// adjusted to that decision.
    pub(in crate::dispatch::chain::managed_provider) fn classify_refusal(
        &self,
        message: &Message,
        outcome: Outcome,
    ) -> Outcome {
        let mut state = self.health.shared.state.lock();
        if let Some(refusals) = state.unconfirmed_refusals.get_mut(&self.domain) {
            refusals.record_acceptance(&outcome);
        }
        state.unclear_refusals.classify(message, outcome)
    }

    /// Reports what the outcome says about the provider. Returns whether the provider is deferring every message, not
    /// just this one.
    pub(in crate::dispatch::chain::managed_provider) fn finish(
        mut self,
        message: MessageId,
        outcome: &Outcome,
    ) -> bool {
        let TrackerInner { settings, context, throttle, .. } = &*self.health.shared;
        let is_brief_throttle = throttle.record(outcome);
        // An unconfirmed refusal is reported at the end of the round, by `judge_refusal`.
        let report = if is_brief_throttle || outcome.is_unconfirmed_refusal() {
            CallReport::Nothing
        } else {
            CallReport::from_outcome(outcome, settings, context.random)
        };
        let threshold = settings.breaker.consecutive_failures;
        let defers_all = self.health.shared.state.lock().deferrals.record(message, outcome.signal, threshold);
        let result = if defers_all { CallResult::Outage } else { CallResult::from_signal(outcome.signal) };
        self.report(result, Some(report), outcome.health_cause());
        defers_all
    }

    /// Reports to the breaker and the cooldowns. This runs twice for a slow call: when it becomes slow, and when it
    /// ends. The breaker uses only the first report. The cooldowns use only the second, which has a [`CallReport`].
    fn report(&mut self, result: CallResult, report: Option<CallReport>, cause: Option<HealthCause>) {
        let now = Instant::now();
        let Self { health, domain, breaker, cooldowns } = self;
        let should_log_domain = health.shared.change(now, |state| {
            if let Some(call) = breaker.take() {
                state.report_to_breaker(call, result, cause.as_ref(), now);
            }
            let Some(report) = report else { return false };
            let Some(call) = cooldowns.take() else { return false };

            let revision_before = state.cooldowns.revision();
            let reason = report.reason(domain);
            let mut should_log_domain = state.cooldowns.finish_call(call, domain, report, now);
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
    pub(in crate::dispatch::chain) fn judge_refusal(
        &self,
        message: &Message,
        outcome: Outcome,
        has_failed_over: bool,
    ) -> Judgment {
        let domain = message.email.from.address.domain().to_owned();
        let mut state = self.shared.state.lock();
        if state.unconfirmed_refusals.len() > MAX_SENDER_DOMAINS {
            state.unconfirmed_refusals.clear();
        }
        let refusals = state.unconfirmed_refusals.entry(domain.clone()).or_default();
        let judgment = refusals.judge(message, outcome, has_failed_over);
        let call = state.cooldowns.past_call();
        drop(state);

        let report = CallReport::from_outcome(&judgment.outcome, &self.shared.settings, self.shared.context.random);
        let mut permit = HealthPermit { health: self.clone(), domain, breaker: None, cooldowns: Some(call) };
        permit.report(CallResult::Neutral, Some(report), judgment.outcome.health_cause());
        judgment
    }
}

impl Drop for HealthPermit {
    fn drop(&mut self) {
        if self.cooldowns.is_some() {
            self.report(CallResult::Neutral, Some(CallReport::Nothing), None);
        }
    }
}
