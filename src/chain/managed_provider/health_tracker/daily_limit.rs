//! Refuses calls that the provider's daily limit has no room for, by the count that this process has last seen. That
//! saves a statement for each refusal. The database decides about the calls that are admitted here.

use postrider_email::message::Priority;
use postrider_shared_health::{DailyUsage, UnavailableReason, bulk_limit};
use tokio::time::Instant;

use super::{CallContext, HealthTracker, TrackerInner};
use crate::managed_provider::cooldown::Unavailable;

impl HealthTracker {
    /// The count up to which the provider gets emails of this priority; `None` if it has no daily limit.
    pub(crate) fn daily_max(&self, priority: Priority) -> Option<u64> {
        let limit = self.shared.settings.messages_per_day?;
        Some(if priority == Priority::Bulk { bulk_limit(limit) } else { limit })
    }

    /// The count up to which the provider gets this call.
    pub(crate) fn daily_max_for(&self, call: CallContext<'_>) -> Option<u64> {
        self.daily_max(if call.leaves_reserve { Priority::Bulk } else { call.priority })
    }

    pub(crate) fn fits_daily_limit(&self, call: CallContext<'_>) -> Result<(), Unavailable> {
        let TrackerInner { provider, context, .. } = &*self.shared;
        let Some(max) = self.daily_max_for(call) else { return Ok(()) };
        match context.registry.daily_usage(provider, context.clock.now()) {
            Some(usage) if usage.recipients + call.recipients > max => Err(self.until_reset(usage, call)),
            _ => Ok(()),
        }
    }

    /// The refusal for a call that does not fit into the daily limit. It lasts until the count starts again.
    pub(crate) fn until_reset(&self, usage: DailyUsage, call: CallContext<'_>) -> Unavailable {
        let fits_other_priorities =
            self.daily_max(Priority::Normal).is_some_and(|max| usage.recipients + call.recipients <= max);
        let reason = match call.priority {
            _ if !fits_other_priorities => UnavailableReason::DailyLimit,
            Priority::Bulk => UnavailableReason::DailyBulkLimit,
            Priority::Normal | Priority::High => UnavailableReason::DailyReserve,
        };
        // The monotonic clock is read first, so that the end is never after midnight, and is shown as 00:00:00.
        let now = Instant::now();
        let time_left = usage.resets_at() - self.shared.context.clock.now();
        Unavailable::ends_at(now + time_left.try_into().unwrap_or_default(), reason)
    }

    pub(crate) fn record_daily_usage(&self, usage: DailyUsage) {
        self.shared.context.registry.set_daily_usage(&self.shared.provider, usage);
    }
}
