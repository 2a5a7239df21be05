//! Keeps the attempts of a round within their provider's daily limit. The recipients are counted before the provider is
//! called, and those that it refuses are taken out of the count afterwards.
//!
//! Admission refuses a call by the count that this process has last seen, which saves a statement for each refusal. The
//! database decides about the others. A retry that the provider recognizes does not count again, but it waits at the
//! limit too.

use postrider_config as config;
use postrider_email::{
    delivery::{Attempt, DeliveryState, ProviderName},
    message::Priority,
};
use postrider_shared_health::{DailyUsage, UnavailableReason, bulk_limit, refused_recipients};
use tokio::time::Instant;

use super::{AttemptLog, Chain, call_context::CallContext, health::Unavailable, managed_provider::TrackerContext};

/// The setting `messages_per_day` of one provider.
pub(crate) struct DailyLimit {
    provider: ProviderName,
    limit: Option<u64>,
    context: TrackerContext,
}

/// The number of recipients that one attempt has added to its provider's daily count, and the usage afterwards.
pub(crate) struct DailyCharge(Option<(u64, DailyUsage)>);

impl DailyLimit {
    pub(crate) fn new(provider: &ProviderName, settings: &config::Provider, context: &TrackerContext) -> Self {
        Self { provider: provider.clone(), limit: settings.messages_per_day, context: context.clone() }
    }

    pub(crate) fn fits(&self, call: CallContext<'_>) -> Result<(), Unavailable> {
        let Some(max) = self.max_for(call) else { return Ok(()) };
        match self.context.registry.daily_usage(&self.provider, self.context.clock.now()) {
            Some(usage) if usage.recipients + call.recipients > max => Err(self.until_reset(usage, call)),
            _ => Ok(()),
        }
    }

    /// Why the provider cannot send a message to this many recipients on any day.
    pub(crate) fn never_fits(&self, priority: Priority, recipients: usize) -> Option<String> {
        let max = self.max(priority)?;
        (recipients as u64 > max).then(|| format!("{recipients} recipients, and messages_per_day allows {max}"))
    }

    /// Adds the recipients of a call to the daily count. The error is `Some` if the limit has no room for them, and
    /// `None` if the count could not be written.
    pub(crate) async fn charge(
        &self,
        call: CallContext<'_>,
        log: &dyn AttemptLog,
    ) -> Result<DailyCharge, Option<Unavailable>> {
        let limits = self.limit.zip(self.max_for(call));
        let Some((limit, max)) = limits.filter(|_| call.recipients > 0) else { return Ok(DailyCharge(None)) };
        let count = log.add_to_daily_count(&self.provider, call.recipients, max).await.ok_or(None)?;
        let usage = DailyUsage { day: count.day, recipients: count.recipients, limit };
        self.context.registry.set_daily_usage(&self.provider, usage);
        if !count.is_granted {
            return Err(Some(self.until_reset(usage, call)));
        }
        Ok(DailyCharge(Some((call.recipients, usage))))
    }

    /// Subtracts the recipients that the provider has refused, or all of them if there was no attempt.
    pub(crate) async fn refund(&self, charge: DailyCharge, attempt: Option<&Attempt>, log: &dyn AttemptLog) {
        let Some((charged, usage)) = charge.0 else { return };
        let unsent = attempt.map_or(charged, |attempt| refused_recipients(&attempt.outcome));
        if unsent > 0 {
            let remaining = log.subtract_from_daily_count(&self.provider, usage.day, unsent).await;
            let recipients = remaining.unwrap_or(usage.recipients);
            self.context.registry.set_daily_usage(&self.provider, DailyUsage { recipients, ..usage });
        }
    }

    /// The count up to which the provider gets emails of this priority; `None` if it has no daily limit.
    fn max(&self, priority: Priority) -> Option<u64> {
        self.limit.map(|limit| if priority == Priority::Bulk { bulk_limit(limit) } else { limit })
    }

    fn max_for(&self, call: CallContext<'_>) -> Option<u64> {
        self.max(if call.leaves_reserve { Priority::Bulk } else { call.priority })
    }

    /// The refusal for a call that does not fit. It lasts until the count starts again.
    fn until_reset(&self, usage: DailyUsage, call: CallContext<'_>) -> Unavailable {
        let fits_other_priorities = self.limit.is_some_and(|max| usage.recipients + call.recipients <= max);
        let reason = match call.priority {
            _ if !fits_other_priorities => UnavailableReason::DailyLimit,
            Priority::Bulk => UnavailableReason::DailyBulkLimit,
            Priority::Normal | Priority::High => UnavailableReason::DailyReserve,
        };
        // The monotonic clock is read first, so that the end is never after midnight, and is shown as 00:00:00.
        let now = Instant::now();
        let time_left = usage.resets_at() - self.context.clock.now();
        Unavailable::ends_at(now + time_left.try_into().unwrap_or_default(), reason)
    }
}

impl Chain {
    /// The provider at which a retry does not count toward the daily limit again, because it may have the message and
    /// would recognize the retry.
    pub fn has_counted(&self, state: &DeliveryState) -> Option<ProviderName> {
        // The outbox forgets that provider when a later attempt has a known outcome. In a chain of one, it can only be
        // that one.
        let only = self.providers().next().filter(|_| state.unknown_since.is_some() && self.providers().count() == 1);
        let provider = state.unknown_provider.as_ref().or(only.map(|only| only.name()))?;
        self.idempotency_window(provider).map(|_| provider.clone())
    }
}

#[cfg(test)]
mod tests;
