//! Whether a provider takes an email; if not, why and until when; and how early in its chain it is asked.
//!
//! A chain acts on this answer, and statuses, `postrider providers`, problems, notices and metrics show it.

use std::time::Duration;

use time::OffsetDateTime;

use super::{DailyUsage, DemotionStrength, ProviderHealth, ProviderMode, UnavailableReason};

/// How soon to look again at the mode of a provider that an operator turned off.
pub(crate) const MODE_RECHECK_DELAY: Duration = Duration::from_secs(30);

/// A provider's answer for one email, or for emails in general. `T` is the type of the times.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Availability<T = OffsetDateTime> {
    /// Why it gets no call; `None` if it does.
    pub unavailable: Option<Unavailable<T>>,
    pub rank: Rank,
}

/// Why a provider gets no call, and until when.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Unavailable<T = OffsetDateTime> {
    pub reason: UnavailableReason,
    /// When to look again.
    pub until: T,
    /// Whether the provider is expected to be available then. If not, the time is not shown.
    pub has_known_end: bool,
}

/// How far a provider is trusted, best first. It orders the providers of a chain before the configured order does.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub enum Rank {
    /// Nothing speaks against it.
    #[default]
    Working,
    /// An email, a check or a test email has failed, and nothing has shown since that it works.
    Failing,
    /// It accepts emails and does not deliver them. A suspended provider gets only trials.
    Demoted(DemotionStrength),
}

impl Availability {
    /// The answer for emails in general, from the state that processes share.
    pub fn from_shared(
        mode: ProviderMode,
        health: &ProviderHealth,
        daily_usage: Option<DailyUsage>,
        rank: Rank,
        now: OffsetDateTime,
    ) -> Self {
        let by_mode = mode.unavailable_reason().map(|reason| Unavailable::recheck_at(now + MODE_RECHECK_DELAY, reason));
        let used_up = daily_usage.filter(|usage| usage.is_reached() && now < usage.resets_at());
        let by_limit = used_up.map(|usage| Unavailable::ends_at(usage.resets_at(), UnavailableReason::DailyLimit));
        let by_health = health.unavailable(now).map(|(reason, until)| Unavailable::ends_at(until, reason));
        Self { unavailable: by_mode.or(by_limit).or(by_health), rank }
    }
}

impl<T> Unavailable<T> {
    /// For a reason that ends at a known time.
    pub fn ends_at(until: T, reason: UnavailableReason) -> Self {
        Self { reason, until, has_known_end: true }
    }

    /// For a reason that lasts until something else happens, such as a probe or a command of an operator.
    pub fn recheck_at(until: T, reason: UnavailableReason) -> Self {
        Self { reason, until, has_known_end: false }
    }
}

impl Rank {
    /// The rank of a provider whose strongest demotion for the email is `demotion`.
    pub fn new(is_failing: bool, demotion: Option<DemotionStrength>) -> Self {
        match demotion {
            Some(strength) => Self::Demoted(strength),
            None if is_failing => Self::Failing,
            None => Self::Working,
        }
    }
}
