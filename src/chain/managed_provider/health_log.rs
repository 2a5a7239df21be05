//! Logs each change of a provider's health once.

use std::collections::BTreeMap;

use postrider_email::delivery::{HealthCause, ProviderName};
use postrider_monitoring::telemetry::{self, log};
use postrider_shared_health::{CircuitState, ProviderMode, UnavailableReason};
use tokio::time::Instant;

use super::cooldown::Unavailable;

/// The state that was last logged.
#[derive(Clone, Debug, PartialEq)]
pub(super) struct LoggedHealth {
    pub(super) circuit: CircuitState,
    /// Why the provider is unavailable for every sender domain.
    pub(super) unavailable: Option<Unavailable>,
    /// Whether the account is misconfigured, even if it is being probed.
    pub(super) is_misconfigured: bool,
    pub(super) mode: ProviderMode,
    /// The provider's error that showed the account to be misconfigured, if it is.
    pub(super) account_cause: Option<HealthCause>,
    /// Whether the misconfiguration was found before this process started or reloaded its settings, and no call or
    /// check has confirmed it since.
    pub(super) is_misconfiguration_inherited: bool,
    /// Why the circuit is not closed, if it is not.
    pub(super) circuit_cause: Option<HealthCause>,
}

impl LoggedHealth {
    pub(super) const HEALTHY: Self = Self {
        circuit: CircuitState::Closed,
        unavailable: None,
        is_misconfigured: false,
        mode: ProviderMode::On,
        account_cause: None,
        is_misconfiguration_inherited: false,
        circuit_cause: None,
    };

    pub(super) fn is_healthy(&self) -> bool {
        self.circuit == CircuitState::Closed && self.unavailable.is_none() && !self.is_misconfigured
    }

    fn cooldown(&self) -> Option<&Unavailable> {
        self.unavailable.as_ref().filter(|unavailable| unavailable.reason.is_cooldown())
    }

    fn is_unavailable(&self) -> bool {
        self.is_misconfigured || self.cooldown().is_some()
    }
}

/// Logs the differences between `before` and `after`. A misconfigured account is logged as an error, because only a
/// person can fix it. While the misconfiguration lasts, it is logged again only if its cause changes or it is confirmed
/// after a start or reload.
pub(super) fn log_changes(
    name: &ProviderName,
    before: &LoggedHealth,
    after: &LoggedHealth,
    causes: &BTreeMap<UnavailableReason, HealthCause>,
    now: Instant,
) {
    let provider = name.as_str();
    let for_ms = after.unavailable.as_ref().and_then(|unavailable| remaining_ms(unavailable, now));

    if before.mode != after.mode {
        log::info!(provider, mode = after.mode.as_str(), "provider mode changed");
    }

    if before.circuit != after.circuit {
        telemetry::count_circuit_change(name, after.circuit.label());
        match after.circuit {
            CircuitState::Open => {
                let cause = causes.get(&UnavailableReason::CircuitOpen).map(HealthCause::as_str);
                log::warn!(provider, for_ms, cause, "circuit opened");
            }
            CircuitState::HalfOpen => log::info!(provider, "circuit is half-open"),
            CircuitState::Closed => log::info!(provider, "circuit closed"),
        }
    } else if before.circuit_cause != after.circuit_cause
        && let Some(cause) = &after.circuit_cause
    {
        log::warn!(provider, cause = cause.as_str(), "the cause of an open circuit has changed");
    }

    log_account(provider, before, after, for_ms);

    match after.cooldown() {
        Some(cooldown) if before.cooldown() != Some(cooldown) => {
            let reason = &cooldown.reason;
            let cause = causes.get(reason).map(HealthCause::as_str);
            log::warn!(provider, %reason, for_ms, cause, "provider left out");
        }
        None if before.is_unavailable() && !after.is_unavailable() => {
            log::info!(provider, "provider available again")
        }
        _ => {}
    }
}

fn remaining_ms(unavailable: &Unavailable, now: Instant) -> Option<u64> {
    u64::try_from(unavailable.until.saturating_duration_since(now).as_millis()).ok()
}

fn log_account(provider: &str, before: &LoggedHealth, after: &LoggedHealth, for_ms: Option<u64>) {
    let has_another_cause = after.account_cause.is_some() && after.account_cause != before.account_cause;
    let is_confirmed = before.is_misconfiguration_inherited && !after.is_misconfiguration_inherited;
    let is_already_logged = before.is_misconfigured && !has_another_cause && !is_confirmed;
    if !after.is_misconfigured || is_already_logged {
        return;
    }

    let reason = UnavailableReason::Misconfigured;
    let cause = after.account_cause.as_ref().map(HealthCause::as_str);
    if after.is_misconfiguration_inherited {
        log::warn!(provider, %reason, cause, "provider was left out before the start or reload; it is tried again");
    } else {
        log::error!(provider, %reason, for_ms, cause, "provider left out");
    }
}
