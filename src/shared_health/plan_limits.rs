//! The rules of a provider's plan limits: the settings `messages_per_hour`, `messages_per_day` and
//! `messages_per_month`. They count recipients, as providers do. The database says when a period ends.

use postrider_config::{LimitPeriod, PlanLimits};
use postrider_email::delivery::{Outcome, OutcomeClass};
use time::OffsetDateTime;

/// The percentage of the limit at which `BULK` stops, and so does the overflow of a busy provider. The rest is kept for
/// outages, and for emails that somebody waits for.
const BULK_PERCENT: u64 = 80;

/// How much of one limit a provider has used.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct LimitUsage {
    pub period: LimitPeriod,
    pub limit: u64,
    /// The recipients counted in this period, including those of attempts in progress.
    pub recipients: u64,
    /// When the count starts again.
    pub resets_at: OffsetDateTime,
}

/// A request to count recipients against all limits of a provider.
#[derive(Clone, Copy, Debug)]
pub struct LimitCharge {
    pub recipients: u64,
    /// The provider's settings.
    pub limits: PlanLimits,
    /// The counts that this request must not exceed.
    pub max: PlanLimits,
}

/// The answer to a [`LimitCharge`].
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct LimitCount {
    /// When the recipients were counted. `None` if they do not fit and must not be sent.
    pub granted_at: Option<OffsetDateTime>,
    /// The usage afterwards, the shortest period first.
    pub usage: Vec<LimitUsage>,
}

impl LimitUsage {
    pub fn is_reached(&self) -> bool {
        self.recipients >= self.limit
    }

    pub fn stops_bulk(&self) -> bool {
        self.recipients >= bulk_limit(self.limit)
    }

    /// Regular test emails stop one short of the reserve, so that they never cause its warning.
    pub fn stops_test_emails(&self) -> bool {
        self.recipients + 1 >= bulk_limit(self.limit)
    }
}

/// The count up to which `BULK` emails are sent.
pub fn bulk_limit(limit: u64) -> u64 {
    (limit * BULK_PERCENT / 100).max(1)
}

/// The count up to which a provider gets its share by weight beside a heavier one.
pub fn lesser_weight_limit(limit: u64) -> u64 {
    limit / 2
}

/// How many recipients of an attempt the provider has not accepted. They do not count, even if their outcome is unknown:
/// the retries in one outage could otherwise use up the limit. An unread answer has no retry there, and counts.
pub fn unaccepted_recipients(outcome: &Outcome) -> u64 {
    outcome.recipients_with(|verdict| verdict.class != OutcomeClass::Accepted && !verdict.is_unread_answer()).count()
        as u64
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn bulk_gets_at_most_four_fifths_and_at_least_one() {
        assert_eq!([1, 2, 7, 100, 1_000_000_000_000].map(bulk_limit), [1, 1, 5, 80, 800_000_000_000]);
    }
}
