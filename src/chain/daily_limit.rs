//! Keeps the attempts of a round within their provider's daily limit. The recipients are counted before the provider is
//! called, and those that it refuses are taken out of the count afterwards.
//!
//! A retry that the provider recognizes does not count again, but it waits at the limit too.

use postrider_email::{
    delivery::{Attempt, DeliveryState, ProviderName},
    message::Priority,
};
use postrider_shared_health::{DailyUsage, refused_recipients};

use super::{
    AttemptLog, Chain,
    managed_provider::{ManagedProvider, cooldown::Unavailable, health_tracker::CallContext},
};

/// The number of recipients that one attempt has added to its provider's daily count, and the usage afterwards.
pub(crate) struct DailyCharge(Option<(u64, DailyUsage)>);

impl DailyCharge {
    /// Adds the recipients of a call to the daily count. The error is `Some` if the limit has no room for them, and
    /// `None` if the count could not be written.
    pub(crate) async fn add(
        provider: &ManagedProvider,
        call: CallContext<'_>,
        log: &dyn AttemptLog,
    ) -> Result<Self, Option<Unavailable>> {
        let limits = provider.settings.messages_per_day.zip(provider.health.daily_max_for(call));
        let Some((limit, max)) = limits.filter(|_| call.recipients > 0) else { return Ok(Self(None)) };
        let count = log.add_to_daily_count(provider.name(), call.recipients, max).await.ok_or(None)?;
        let usage = DailyUsage { day: count.day, recipients: count.recipients, limit };
        provider.health.record_daily_usage(usage);
        if !count.is_granted {
            return Err(Some(provider.health.until_reset(usage, call)));
        }
        Ok(Self(Some((call.recipients, usage))))
    }

    /// Subtracts the recipients that the provider has refused, or all of them if there was no attempt.
    pub(crate) async fn refund(self, provider: &ManagedProvider, attempt: Option<&Attempt>, log: &dyn AttemptLog) {
        let Some((charged, usage)) = self.0 else { return };
        let unsent = attempt.map_or(charged, |attempt| refused_recipients(&attempt.outcome));
        if unsent > 0 {
            let remaining = log.subtract_from_daily_count(provider.name(), usage.day, unsent).await;
            provider
                .health
                .record_daily_usage(DailyUsage { recipients: remaining.unwrap_or(usage.recipients), ..usage });
        }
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

impl ManagedProvider {
    /// Why the provider cannot send a message to this many recipients on any day.
    pub(crate) fn never_fits_daily_limit(&self, priority: Priority, recipients: usize) -> Option<String> {
        let max = self.health.daily_max(priority)?;
        (recipients as u64 > max).then(|| format!("{recipients} recipients, and messages_per_day allows {max}"))
    }
}

#[cfg(test)]
mod tests;
