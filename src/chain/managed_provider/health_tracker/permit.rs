//! Reports the result of one call to the tracker of its provider.

use std::time::Duration;

use tokio::time::Instant;

use super::{HealthTracker, TrackerInner};
use crate::{
    chain::managed_provider::{
        circuit_breaker::{BreakerCall, CallResult},
        cooldown::{CallReport, CooldownCall},
    },
    delivery::{HealthCause, Outcome},
    message::{Message, MessageId},
    provider_health::UnavailableReason,
};

/// The released name of this module in logs and log filters.
const LOG_TARGET: &str = "postrider::chain::managed_provider::health_tracker";

/// The right to make one call. Its result is reported once. If it is dropped without an outcome (the call was
/// canceled), it says nothing about the provider.
pub(in crate::chain::managed_provider) struct HealthPermit {
    pub(super) health: HealthTracker,
    pub(super) domain: String,
    pub(super) breaker: Option<BreakerCall>,
    pub(super) cooldowns: Option<CooldownCall>,
}

impl HealthPermit {
    pub(in crate::chain::managed_provider) fn slow_after(&self) -> Duration {
        self.health.shared.settings.breaker.slow_call
    }

    /// Reports a slow call, which counts as a failure however it ends. Reported during the call, so that other messages
    /// need not wait until the call to a silent provider times out.
    pub(in crate::chain::managed_provider) fn report_slow(&mut self) {
        self.report(CallResult::Failure { retry_after: None }, None, Some(HealthCause::SLOW));
    }

    /// Decides whether an ambiguous refusal is about our account or only about this message.
    pub(in crate::chain::managed_provider) fn classify_refusal(&self, message: &Message, outcome: Outcome) -> Outcome {
        self.health.shared.state.lock().unclear_refusals.classify(message, outcome)
    }

    /// Reports what the outcome says about the provider. Returns whether the provider is deferring every message, not
    /// just this one.
    pub(in crate::chain::managed_provider) fn finish(mut self, message: MessageId, outcome: &Outcome) -> bool {
        let TrackerInner { settings, context, .. } = &*self.health.shared;
        let report = CallReport::of(outcome, settings, context.random);
        let enough = settings.breaker.consecutive_failures;
        let defers_all = self.health.shared.state.lock().deferrals.record(message, outcome.signal, enough);
        let result = if defers_all { CallResult::Outage } else { CallResult::of(outcome.signal) };
        self.report(result, Some(report), outcome.health_cause());
        defers_all
    }

    /// Reports to the breaker and the cooldowns. A slow call reports twice: the breaker takes only the first report,
    /// and the cooldowns only the one with a [`CallReport`].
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
            tracing::error!(
                target: LOG_TARGET,
                provider, domain, cause, "provider left out for a sender domain: misconfigured"
            );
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
