//! Keeps the plan of a backup for an outage. A provider that is only slowed down must not use it up.

use postrider_config::WhenBusy;
use postrider_shared_health::UnavailableReason;

use super::{Chain, call_context::CallContext, managed_provider::ManagedProvider};

impl Chain {
    /// Whether one of the provider's backups is on, and has a plan limit.
    pub(crate) fn has_limited_backup(&self, provider: &ManagedProvider) -> bool {
        self.providers()
            .any(|other| !other.settings.limits.is_empty() && self.is_backup_of(other, provider) && is_on(other))
    }

    /// Whether messages go to the next provider while this one is busy. Normally the setting `when_busy` decides. If
    /// the provider slows us down, going on is faster, so they do that unless it would use up a plan.
    pub(crate) fn overflows(&self, provider: &ManagedProvider) -> bool {
        provider.settings.when_busy == WhenBusy::Next
            || (provider.admission.is_limited_by_provider() && !self.has_limited_backup(provider))
    }

    /// Whether a wait for the provider counts as one for a rate limit, which marked emails may pass.
    pub(crate) fn is_limited_by_rate(&self, provider: &ManagedProvider) -> bool {
        provider.admission.has_rate_limit()
            || (self.has_limited_backup(provider) && provider.admission.is_limited_by_provider())
    }

    /// Whether an email that nobody waits for leaves this provider's reserve alone. It does while the first provider is
    /// busy, throttles, or is at a limit that we count. Rounds and the release of blocked messages both ask here.
    ///
    /// `has_passed_without_fault` says whether the email has gone past a provider that could still send it later.
    pub(crate) fn keeps_reserve(
        &self,
        provider: &ManagedProvider,
        call: CallContext<'_>,
        has_passed_without_fault: impl FnOnce(&ManagedProvider) -> bool,
    ) -> bool {
        if provider.settings.limits.is_empty() {
            return false;
        }
        let Some(first) = self.providers_by_weight().find(|provider| is_on(provider)) else { return false };
        let health = first.health.view(call);
        let takes_sender = !health.refuses_sender && !self.excludes(first, call);
        if provider.name() == first.name() || !takes_sender || !has_passed_without_fault(first) {
            return false;
        }
        match first.admission.admits(call).map_err(|unavailable| unavailable.reason) {
            // The slow start after a throttle is reported as probing too.
            Ok(()) | Err(UnavailableReason::BeingProbed) => !health.has_fault,
            Err(reason) => only_puts_off(&reason),
        }
    }

    /// Whether `backup` has a later position than `provider`, or the same one and a lesser weight.
    fn is_backup_of(&self, backup: &ManagedProvider, provider: &ManagedProvider) -> bool {
        let mut later = self.positions.iter().skip_while(|position| position.weight(provider).is_none()).skip(1);
        later.any(|position| position.weight(backup).is_some()) || self.outweighs(provider, backup)
    }
}

/// Whether a first provider that is unavailable for this reason will send the email later.
pub(crate) fn only_puts_off(reason: &UnavailableReason) -> bool {
    *reason == UnavailableReason::Throttled || reason.is_plan_limit()
}

fn is_on(provider: &ManagedProvider) -> bool {
    provider.health.view(CallContext::ANY_MESSAGE).is_on
}
