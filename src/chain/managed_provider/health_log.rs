//! Logs each change of a provider's health once.

use std::{collections::BTreeMap, time::Duration};

use postrider_email::delivery::{HealthCause, ProviderName};
use postrider_monitoring::telemetry;
use postrider_shared_health::{CircuitState, UnavailableReason};
use tokio::time::Instant;

use crate::health::{HealthSummary, ProviderHealth, Unavailable};

/// An outage ends at the first success that comes at least this long after the last failover.
const OUTAGE_ENDS_AFTER: Duration = Duration::from_secs(60);

/// What the log has said about one provider.
#[derive(Default)]
pub(super) struct HealthLog {
    logged: HealthSummary,
    /// When a message was last sent through another provider in the current outage.
    last_failover_at: Option<Instant>,
}

/// A change to log.
pub(super) struct Transition {
    before: HealthSummary,
    after: HealthSummary,
    causes: BTreeMap<UnavailableReason, HealthCause>,
}

impl HealthLog {
    /// The log of the same provider after a reload.
    pub(super) fn successor(&self) -> Self {
        Self { logged: self.logged.clone(), last_failover_at: None }
    }

    /// Takes the current summary of `health`. Returns the change, if there is one.
    pub(super) fn advance(&mut self, after: HealthSummary, health: &ProviderHealth) -> Option<Transition> {
        if after == self.logged {
            return None;
        }
        if after.is_healthy() {
            self.last_failover_at = None;
        }
        let before = std::mem::replace(&mut self.logged, after.clone());
        Some(Transition { before, after, causes: health.shared().causes })
    }

    /// Returns whether it is the first failover of an outage, which is the only one that is logged.
    pub(super) fn record_failover(&mut self, now: Instant) -> bool {
        self.last_failover_at.replace(now).is_none()
    }

    /// If the circuit never opened, no change of health marks the end of an outage. So a success does.
    pub(super) fn record_success(&mut self, now: Instant) {
        self.last_failover_at.take_if(|last| *last + OUTAGE_ENDS_AFTER <= now);
    }
}

impl HealthSummary {
    fn is_healthy(&self) -> bool {
        self.circuit == CircuitState::Closed && self.unavailable.is_none() && !self.is_misconfigured
    }

    fn cooldown(&self) -> Option<&Unavailable> {
        self.unavailable.as_ref().filter(|unavailable| unavailable.reason.is_cooldown())
    }

    fn is_unavailable(&self) -> bool {
        self.is_misconfigured || self.cooldown().is_some()
    }
}

impl Transition {
    /// A misconfigured account is logged as an error, because only a person can fix it. While the misconfiguration
    /// lasts, it is logged again only if its cause changes or it is confirmed after a start or reload.
    pub(super) fn log(&self, name: &ProviderName, now: Instant) {
        let Self { before, after, causes } = self;
        let provider = name.as_str();
        let for_ms = after.unavailable.as_ref().and_then(|unavailable| remaining_ms(unavailable, now));

        if before.mode != after.mode {
            tracing::info!(provider, mode = after.mode.as_str(), "provider mode changed");
        }

        if before.circuit != after.circuit {
            telemetry::count_circuit_change(name, after.circuit.label());
            match after.circuit {
                CircuitState::Open => {
                    let cause = causes.get(&UnavailableReason::CircuitOpen).map(HealthCause::as_str);
                    tracing::warn!(provider, for_ms, cause, "circuit opened");
                }
                CircuitState::HalfOpen => tracing::info!(provider, "circuit is half-open"),
                CircuitState::Closed => tracing::info!(provider, "circuit closed"),
            }
        } else if before.circuit_cause != after.circuit_cause
            && let Some(cause) = &after.circuit_cause
        {
            tracing::warn!(provider, cause = cause.as_str(), "the cause of an open circuit has changed");
        }

        log_account(provider, before, after, for_ms);

        match after.cooldown() {
            Some(cooldown) if before.cooldown() != Some(cooldown) => {
                let reason = &cooldown.reason;
                let cause = causes.get(reason).map(HealthCause::as_str);
                tracing::warn!(provider, %reason, for_ms, cause, "provider left out");
            }
            None if before.is_unavailable() && !after.is_unavailable() => {
                tracing::info!(provider, "provider available again")
            }
            _ => {}
        }
    }
}

fn remaining_ms(unavailable: &Unavailable, now: Instant) -> Option<u64> {
    u64::try_from(unavailable.until.saturating_duration_since(now).as_millis()).ok()
}

fn log_account(provider: &str, before: &HealthSummary, after: &HealthSummary, for_ms: Option<u64>) {
    let has_another_cause = after.account_cause.is_some() && after.account_cause != before.account_cause;
    let is_confirmed = before.is_misconfiguration_inherited && !after.is_misconfiguration_inherited;
    let is_already_logged = before.is_misconfigured && !has_another_cause && !is_confirmed;
    if !after.is_misconfigured || is_already_logged {
        return;
    }

    let reason = UnavailableReason::Misconfigured;
    let cause = after.account_cause.as_ref().map(HealthCause::as_str);
    if after.is_misconfiguration_inherited {
        tracing::warn!(provider, %reason, cause, "provider was left out before the start or reload; it is tried again");
    } else {
        tracing::error!(provider, %reason, for_ms, cause, "provider left out");
    }
}
