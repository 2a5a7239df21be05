//! Keeps the attempts of a round within the limits of their provider's plan. The recipients are counted before the
//! provider is called, and those that it does not accept are taken out of the count afterwards.
//!
//! Admission refuses a call by the counts that this process has last seen, which saves a statement for each refusal.
//! The database decides about the others.

use postrider_config::{self as config, PlanLimits};
use postrider_email::{
    delivery::{Attempt, ProviderName},
    message::{Clock, Priority},
};
use postrider_shared_health::{
    LimitCharge, LimitUsage, UnavailableReason, bulk_limit, lesser_weight_limit, registry::ProviderRegistry,
    unaccepted_recipients,
};
use time::OffsetDateTime;
use tokio::time::Instant;

use super::{SharedCounts, call_context::CallContext, health::Unavailable};

/// Applies the plan limits of one provider.
pub(crate) struct PlanLimiter {
    provider: ProviderName,
    limits: PlanLimits,
    registry: ProviderRegistry,
    clock: Clock,
}

/// What one attempt has added to its provider's counts, and when.
pub(crate) struct Receipt(Option<(LimitCharge, OffsetDateTime)>);

impl PlanLimiter {
    pub(crate) fn new(
        provider: &ProviderName,
        settings: &config::Provider,
        registry: &ProviderRegistry,
        clock: &Clock,
    ) -> Self {
        Self { provider: provider.clone(), limits: settings.limits, registry: registry.clone(), clock: clock.clone() }
    }

    pub(crate) fn fits(&self, call: CallContext<'_>) -> Result<(), Unavailable> {
        self.refusal(&self.usage(), call).map_or(Ok(()), Err)
    }

    /// Why the provider cannot send a message to this many recipients at any time.
    pub(crate) fn never_fits(&self, priority: Priority, recipients: usize) -> Option<String> {
        let max = self.max_for(CallContext { priority, ..CallContext::ANY_MESSAGE });
        let (period, max) = max.iter().find(|(_, max)| recipients as u64 > *max)?;
        Some(format!("{recipients} recipients, and {} allows {max}", period.setting()))
    }

    /// Whether it has room for an email that a lesser weight sends to it.
    pub(crate) fn has_room_by_weight(&self) -> bool {
        self.fits(CallContext { gets_half_of_plan: true, ..CallContext::ANY_MESSAGE }).is_ok()
    }

    pub(crate) fn stops_test_emails(&self) -> bool {
        self.usage().iter().any(LimitUsage::stops_test_emails)
    }

    /// Adds the recipients of a call to the counts. The error is `Some` if a limit has no room for them, and `None` if
    /// the counts could not be written.
    pub(crate) async fn charge(
        &self,
        call: CallContext<'_>,
        counts: &dyn SharedCounts,
    ) -> Result<Receipt, Option<Unavailable>> {
        if self.limits.is_empty() {
            return Ok(Receipt(None));
        }
        let charge = LimitCharge { recipients: call.recipients, limits: self.limits, max: self.max_for(call) };
        let count = counts.charge_limits(&self.provider, charge).await.ok_or(None)?;
        self.registry.set_limit_usage(&self.provider, count.usage.clone());
        match count.granted_at {
            Some(at) => Ok(Receipt(Some((charge, at)))),
            None => Err(self.refusal(&count.usage, call)),
        }
    }

    /// Subtracts the recipients that the provider has not accepted, or all of them if there was no attempt.
    pub(crate) async fn refund(&self, receipt: Receipt, attempt: Option<&Attempt>, counts: &dyn SharedCounts) {
        let Some((charge, granted_at)) = receipt.0 else { return };
        let recipients = attempt.map_or(charge.recipients, |attempt| unaccepted_recipients(&attempt.outcome));
        let unsent = LimitCharge { recipients, ..charge };
        if recipients > 0
            && let Some(usage) = counts.refund_limits(&self.provider, unsent, granted_at).await
        {
            self.registry.set_limit_usage(&self.provider, usage);
        }
    }

    fn usage(&self) -> Vec<LimitUsage> {
        if self.limits.is_empty() {
            return Vec::new();
        }
        self.registry.limit_usage(&self.provider, self.clock.now())
    }

    /// The counts up to which the provider gets this call.
    fn max_for(&self, call: CallContext<'_>) -> PlanLimits {
        self.limits.map(|limit| max_for(limit, call))
    }

    /// The refusal for a call that does not fit. It lasts until the longest period without room has ended.
    fn refusal(&self, usage: &[LimitUsage], call: CallContext<'_>) -> Option<Unavailable> {
        let mut longest_first = usage.iter().rev();
        let (usage, reason) = longest_first
            .find_map(|usage| Some((usage, limit_reason(usage, self.limits.get(usage.period)?, call)?)))?;
        // The monotonic clock is read first, so that the end is never after the reset, and is shown as a full hour.
        let now = Instant::now();
        let time_left = usage.resets_at - self.clock.now();
        Some(Unavailable::ends_at(now + time_left.try_into().unwrap_or_default(), reason))
    }
}

/// Why a call does not fit into one limit; `None` if it does.
pub(crate) fn limit_reason(usage: &LimitUsage, limit: u64, call: CallContext<'_>) -> Option<UnavailableReason> {
    let count = usage.recipients + call.recipients;
    (count > max_for(limit, call)).then_some(match call.priority {
        _ if count > limit => UnavailableReason::PlanLimit(usage.period),
        Priority::Bulk => UnavailableReason::BulkLimit(usage.period),
        Priority::Normal | Priority::High => UnavailableReason::Reserve(usage.period),
    })
}

fn max_for(limit: u64, call: CallContext<'_>) -> u64 {
    if call.gets_half_of_plan {
        lesser_weight_limit(limit)
    } else if call.leaves_reserve || call.priority == Priority::Bulk {
        bulk_limit(limit)
    } else {
        limit
    }
}

#[cfg(test)]
mod tests;
