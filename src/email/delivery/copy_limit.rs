//! Limits how often a message is sent without a clear answer.
//!
//! A provider that answers 500, or loses its reply, may have sent the message. Each such attempt is a *possible copy*.
//! **The time from the first possible copy to the next doubles with their count, and a provider that has had one is
//! *held back* until then.** A *sign of recovery* ends that wait two steps early. The rule only ever delays a retry,
//! and a provider without a possible copy is asked as usual.

use std::time::Duration;

use time::OffsetDateTime;

use super::{Attempt, DeliveryState, ProviderName, RetryPolicy};

const MAX_COPIES: usize = 20;
const MAX_COPIES_IN_FIRST_HOUR: usize = 12;

/// A sign can be false, as when a provider accepts every email but this one. The second step is then left for a true
/// one.
const EARLY_STEPS: usize = 2;

/// The last try comes this long before the end of the message's time, or an eighth of that time if it is shorter. It is
/// longer than the longest default backoff, so the message is due in between.
const LAST_TRY_LEAD: Duration = Duration::from_hours(2);

/// An attempt that may have sent the message.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct PossibleCopy {
    pub provider: ProviderName,
    /// When the attempt began.
    pub at: OffsetDateTime,
}

/// The possible copies of one message, oldest first. An operator's retry empties the list.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct PossibleCopies(pub Vec<PossibleCopy>);

/// Decides which providers are held back for one message.
#[derive(Clone, Debug)]
pub struct CopyLimit {
    pub copies: PossibleCopies,
    /// The delay of a quick retry, from which the doubling begins.
    first_step: Duration,
    /// When the message expires or is given up.
    ends_at: OffsetDateTime,
}

/// What the limit needs to know about the message's chain.
#[derive(Clone, Copy, Debug)]
pub struct ChainFacts {
    pub providers: usize,
    /// How many of them have had no possible copy.
    pub providers_without_copy: usize,
    /// The latest sign of recovery from any of them.
    pub last_sign_at: Option<OffsetDateTime>,
}

/// For how long a provider is held back.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct HoldBack {
    pub until: OffsetDateTime,
    /// Whether a sign of recovery would end it sooner.
    pub awaits_sign: bool,
}

impl PossibleCopies {
    /// These, and those of the attempts that may have sent the message.
    pub fn with_attempts(&self, attempts: &[Attempt]) -> Self {
        let mut copies = self.clone();
        for attempt in attempts {
            let is_possible_copy = attempt.outcome.verdicts.iter().any(|(_, verdict)| verdict.is_possible_copy());
            if is_possible_copy && let Some(provider) = &attempt.provider {
                copies.add(provider, attempt.started_at, attempt.recognizes_key_for);
            }
        }
        copies
    }

    /// Adds an attempt that may have sent the message, unless its provider has recognized it as a retry.
    pub(super) fn add(&mut self, provider: &ProviderName, at: OffsetDateTime, recognizes_key_for: Option<Duration>) {
        if !self.recognizes_retry(provider, recognizes_key_for, at) {
            self.0.push(PossibleCopy { provider: provider.clone(), at });
        }
    }

    /// When this provider had its latest possible copy.
    pub fn last_at(&self, provider: &ProviderName) -> Option<OffsetDateTime> {
        self.0.iter().rfind(|copy| copy.provider == *provider).map(|copy| copy.at)
    }

    fn recognizes_retry(&self, provider: &ProviderName, window: Option<Duration>, at: OffsetDateTime) -> bool {
        self.last_at(provider).zip(window).is_some_and(|(last_at, window)| at - last_at < window)
    }
}

impl CopyLimit {
    pub fn new(state: &DeliveryState, policy: &RetryPolicy) -> Self {
        Self {
            copies: state.possible_copies.clone(),
            first_step: policy.quick_delay(),
            ends_at: state.expire_at.map_or(state.give_up_at, |expire_at| expire_at.min(state.give_up_at)),
        }
    }

    /// Says for how long a provider is held back; `None` if it may be asked.
    pub fn hold_back(
        &self,
        provider: &ProviderName,
        recognizes_key_for: Option<Duration>,
        chain: ChainFacts,
        now: OffsetDateTime,
    ) -> Option<HoldBack> {
        let last_at = self.copies.last_at(provider)?;
        if self.copies.0.len() < 2 || self.copies.recognizes_retry(provider, recognizes_key_for, now) {
            return None;
        }
        let with_sign = self.next_copy_at(last_at, EARLY_STEPS, chain);
        let has_sign = chain.last_sign_at.is_some_and(|last_sign_at| last_sign_at > last_at);
        let until = if has_sign { with_sign } else { self.next_copy_at(last_at, 0, chain) };
        // A message whose time is over is still offered once, and must not pass the limit then.
        (now < until || until >= self.ends_at).then_some(HoldBack { until, awaits_sign: with_sign < until })
    }

    /// Whether a provider goes before the others with possible copies, because it has shown a sign itself. It does not if
    /// signs have been used already. Otherwise one that accepts every email but this one would get all the turns.
    pub fn goes_first(
        &self,
        provider: &ProviderName,
        own_sign_at: Option<OffsetDateTime>,
        now: OffsetDateTime,
    ) -> bool {
        let has_sign =
            self.copies.last_at(provider).zip(own_sign_at).is_some_and(|(last_at, last_sign_at)| last_sign_at > last_at);
        has_sign && self.step_end(EARLY_STEPS - 1) <= now
    }

    /// When a provider may be asked again whose latest possible copy was at `last_at`.
    ///
    /// The limits leave room for the first try of each provider that has had no copy, and for a last try at each.
    fn next_copy_at(&self, last_at: OffsetDateTime, early_steps: usize, chain: ChainFacts) -> OffsetDateTime {
        let count = self.copies.0.len();
        let with_first_tries = count + chain.providers_without_copy;
        let mut at = self.ends_at;
        if count + chain.providers < MAX_COPIES {
            at = self.step_end(early_steps);
        }
        if with_first_tries < MAX_COPIES && last_at < self.last_try_at() {
            at = at.min(self.last_try_at());
        }
        if with_first_tries >= MAX_COPIES_IN_FIRST_HOUR {
            at = at.max(self.first_at() + Duration::from_hours(1));
        }
        at.min(self.ends_at)
    }

    fn step_end(&self, early_steps: usize) -> OffsetDateTime {
        let steps = self.copies.0.len().min(MAX_COPIES).saturating_sub(early_steps);
        self.first_at() + self.first_step * (1 << steps)
    }

    fn last_try_at(&self) -> OffsetDateTime {
        self.ends_at - ((self.ends_at - self.first_at()).unsigned_abs() / 8).min(LAST_TRY_LEAD)
    }

    fn first_at(&self) -> OffsetDateTime {
        self.copies.0.first().map_or(self.ends_at, |copy| copy.at)
    }
}

#[cfg(test)]
mod tests;
