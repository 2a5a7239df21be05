//! The retry policy: how many rounds a message gets, the backoff between them, and how long a provider may defer it.
//!
//! The defaults are in `config/dispatch.rs` (`Retry`).

use std::time::Duration;

use postrider_config::{self as config, Growth};

use super::ProviderName;

/// How often a message is tried, and the backoff between the rounds.
#[derive(Clone, Debug, PartialEq)]
pub struct RetryPolicy {
    pub max_rounds: u32,
    /// The delay after the first round, from which the backoff grows.
    pub base_delay: Duration,
    pub growth: Growth,
    /// The longest delay, before the jitter is applied.
    pub ceiling: Duration,
    /// The random variation of a delay, as a fraction of it: 0.1 turns 10 minutes into 9 to 11.
    pub jitter: f64,
    /// How often a provider that defers a message is retried before the other providers are tried first.
    pub max_deferral_retries: u32,
    /// Whether a message whose provider is at fault is retried within seconds, in extra rounds.
    pub has_quick_retries: bool,
    /// How long a message may wait in total.
    pub longest_wait: Duration,
}

impl From<&config::Retry> for RetryPolicy {
    fn from(retry: &config::Retry) -> Self {
        Self {
            max_rounds: retry.max_rounds,
            base_delay: retry.first_backoff(),
            growth: retry.growth,
            ceiling: retry.ceiling,
            jitter: retry.jitter,
            max_deferral_retries: MAX_DEFERRAL_RETRIES,
            // Fewer rounds than usual ask for an early failure.
            has_quick_retries: retry.pause.is_none() && retry.max_rounds >= config::Retry::default().max_rounds,
            longest_wait: retry.longest_wait,
        }
    }
}

impl RetryPolicy {
    /// How long all rounds take with their backoff.
    pub(super) fn total_backoff(&self) -> Duration {
        (1..self.max_rounds).map(|rounds| self.delay_after(rounds, 0.5)).sum()
    }

    /// The retry delay after `rounds` rounds. `random`, from 0 to 1, determines the jitter.
    pub(super) fn delay_after(&self, rounds: u32, random: f64) -> Duration {
        let rounds = rounds.max(1);
        let factor = match self.growth {
            Growth::Linear => f64::from(rounds),
            Growth::Exponential => 2_f64.powi(i32::try_from(rounds - 1).unwrap_or(i32::MAX)),
        };
        let jitter = 1.0 + self.jitter * (2.0 * random - 1.0);
        let seconds = (self.base_delay.as_secs_f64() * factor).min(self.ceiling.as_secs_f64()) * jitter;
        Duration::try_from_secs_f64(seconds).unwrap_or(self.ceiling)
    }
}

/// How often a provider that defers a message is retried before the message moves to the next provider of its chain.
///
/// Greylisting accepts a message when the same sender retries, usually after 5 minutes. With the default backoff, the
/// third retry comes after 6 minutes. If the provider still defers the message then, the next provider gets it a few
/// minutes later.
pub(super) const MAX_DEFERRAL_RETRIES: u32 = 3;

/// Which provider defers a message, and for how many rounds in a row.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Deferral {
    /// The provider that deferred it last.
    pub by: ProviderName,
    /// The number of rounds in which that provider has deferred the message. The count restarts when another provider
    /// defers it.
    pub rounds: u32,
}

impl Deferral {
    /// The deferral after one more round in which `by` deferred the message.
    pub(super) fn after(before: Option<&Self>, by: &ProviderName) -> Self {
        let earlier_rounds = match before {
            Some(before) if before.by == *by => before.rounds,
            _ => 0,
        };
        Self { by: by.clone(), rounds: earlier_rounds.saturating_add(1) }
    }

    /// Whether the provider has had all its retries. From then on the other providers are tried first.
    pub(super) fn is_exhausted(&self, max_deferral_retries: u32) -> bool {
        self.rounds > max_deferral_retries
    }
}
