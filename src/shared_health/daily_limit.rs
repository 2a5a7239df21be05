//! The rules of a provider's daily limit, the setting `messages_per_day`. It counts recipients, as providers do.

use postrider_email::delivery::{Outcome, OutcomeClass};
use time::{Date, OffsetDateTime};

/// The percentage of the limit at which `BULK` stops, and so does the overflow of a busy provider. The rest is kept for
/// outages, and for emails that somebody waits for.
const BULK_PERCENT: u64 = 80;

/// How much of its daily limit a provider has used.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct DailyUsage {
    /// The day in UTC.
    pub day: Date,
    /// The recipients counted on that day, including those of attempts in progress.
    pub recipients: u64,
    /// The setting `messages_per_day`.
    pub limit: u64,
}

/// The answer to a request to count recipients for today.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct DailyCount {
    /// Whether they were counted. If not, they do not fit and must not be sent.
    pub is_granted: bool,
    /// The day in UTC.
    pub day: Date,
    /// The count of that day afterwards.
    pub recipients: u64,
}

impl DailyUsage {
    /// Midnight in UTC, when the count starts again.
    pub fn resets_at(&self) -> OffsetDateTime {
        self.day.midnight().assume_utc() + time::Duration::DAY
    }

    pub fn is_reached(&self) -> bool {
        self.recipients >= self.limit
    }

    pub fn stops_bulk(&self) -> bool {
        self.recipients >= bulk_limit(self.limit)
    }
}

/// The count up to which `BULK` emails are sent.
pub fn bulk_limit(limit: u64) -> u64 {
    (limit * BULK_PERCENT / 100).max(1)
}

/// How many recipients of an attempt the provider has certainly not accepted. They do not count. A recipient with an
/// unknown outcome does, since the provider may have counted it.
pub fn refused_recipients(outcome: &Outcome) -> u64 {
    let classes = outcome.verdicts.iter().map(|(_, verdict)| verdict.class);
    classes.filter(|class| !matches!(class, OutcomeClass::Accepted | OutcomeClass::OutcomeUnknown)).count() as u64
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn bulk_gets_at_most_four_fifths_and_at_least_one() {
        assert_eq!([1, 2, 7, 100, 1_000_000_000_000].map(bulk_limit), [1, 1, 5, 80, 800_000_000_000]);
    }
}
