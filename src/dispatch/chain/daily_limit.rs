//! Keeps the attempts of a round within their provider's daily limit. The recipients are counted before the provider is
//! called, and those that it refuses are taken out of the count afterwards.

use std::sync::Arc;

use super::{
    failover::{FailoverRound, NextStep},
    managed_provider::{ManagedProvider, admission::Permits, health_tracker::CallContext},
};
use crate::{
    email::{
        delivery::{DailyDemand, SkipEnd},
        message::Priority,
    },
    provider::health::{DailyUsage, refused_recipients},
};

impl FailoverRound {
    /// Calls the provider, unless its daily limit has no room for the offered recipients.
    pub(super) async fn make_attempt(&mut self, provider: &Arc<ManagedProvider>, permits: Permits) -> NextStep {
        let max = provider.health.daily_max(self.offer.message.priority);
        let Some((limit, max)) = provider.settings.messages_per_day.zip(max) else {
            return self.call_provider(provider, permits).await;
        };

        let offered = self.offered.len() as u64;
        let Some(count) = self.offer.attempt_log.add_to_daily_count(provider.name(), offered, max).await else {
            self.skip(provider.name(), "the round was ended", SkipEnd::Unknown);
            return NextStep::EndRound;
        };
        let usage = DailyUsage { day: count.day, recipients: count.recipients, limit };
        provider.health.record_daily_usage(usage);
        if !count.is_granted {
            let unavailable = provider.health.until_reset(usage, self.call_context(provider));
            self.skip_unavailable(provider, &unavailable);
            return NextStep::NextProvider;
        }

        let attempts_before = self.round.attempts.len();
        let next_step = self.call_provider(provider, permits).await;
        let attempt = self.round.attempts.get(attempts_before);
        let unsent = attempt.map_or(offered, |attempt| refused_recipients(&attempt.outcome));
        if unsent > 0 {
            let remaining = self.offer.attempt_log.subtract_from_daily_count(provider.name(), usage.day, unsent).await;
            provider
                .health
                .record_daily_usage(DailyUsage { recipients: remaining.unwrap_or(usage.recipients), ..usage });
        }
        next_step
    }

    /// Why the provider cannot send the message to this many recipients on any day.
    pub(super) fn never_fits_daily_limit(&self, provider: &ManagedProvider, recipients: usize) -> Option<String> {
        let max = provider.health.daily_max(self.offer.message.priority)?;
        (recipients as u64 > max).then(|| format!("{recipients} recipients, and messages_per_day allows {max}"))
    }

    /// What the message needs of a daily limit, if one of these providers has room for other messages but not for it.
    pub(super) fn unmet_daily_demand(&self, providers: &[Arc<ManagedProvider>]) -> Option<DailyDemand> {
        let is_unmet = providers.iter().any(|provider| {
            provider.health.fits_daily_limit(self.call_context(provider)).is_err()
                && provider.health.fits_daily_limit(CallContext::ANY_MESSAGE).is_ok()
        });
        let is_bulk = self.offer.message.priority == Priority::Bulk;
        is_unmet.then_some(DailyDemand { recipients: self.offered.len() as u64, is_bulk })
    }
}

#[cfg(test)]
mod tests;
