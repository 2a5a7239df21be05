//! Says how long an email has waited for a provider, and whether that makes it late.

use std::time::Duration;

use postrider_email::{delivery::EmailResult, filter::Filter};
use time::OffsetDateTime;

use super::ListRow;
use crate::status::{Departure, NotArrivedReason};

/// What has followed since an email was due, for the recipient who decides.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Wait {
    /// A provider has accepted it after this time.
    Left(Duration),
    /// It has waited so long, and still waits or was canceled then. Canceling an overdue email does not undo that.
    Unsent(Duration),
    /// It has failed or expired.
    Failed,
    /// It was never meant to leave, so it says nothing about an outage.
    Suppressed,
}

impl Wait {
    pub(crate) fn is_late(self, within: Duration) -> bool {
        match self {
            Self::Left(time) | Self::Unsent(time) => time > within,
            Self::Failed => true,
            Self::Suppressed => false,
        }
    }

    /// `None` if it has not left.
    pub(crate) fn delay(self) -> Option<Duration> {
        if let Self::Left(delay) = self { Some(delay) } else { None }
    }
}

impl ListRow {
    /// `departure` is its [first one](Self::first_departure).
    pub(crate) fn wait(&self, departure: Option<&Departure>, now: OffsetDateTime) -> Wait {
        let since_due = |time: OffsetDateTime| Duration::try_from(time - self.summary.due_since).unwrap_or_default();
        if let Some(departure) = departure {
            return Wait::Left(since_due(departure.ended_at));
        }
        if self.headline().is_some_and(|headline| headline.result == EmailResult::Pending) {
            return Wait::Unsent(since_due(now));
        }
        if self.not_arrived_reason().is_some_and(NotArrivedReason::is_suppression) {
            return Wait::Suppressed;
        }
        let canceled_at = self.summary.finished_at.filter(|_| self.is_canceled);
        canceled_at.map_or(Wait::Failed, |at| Wait::Unsent(since_due(at)))
    }

    /// That of the recipient who decides.
    pub(crate) fn not_arrived_reason(&self) -> Option<NotArrivedReason> {
        self.result.as_ref()?.recipients.get(self.deciding)?.not_arrived_reason
    }

    /// Whether it meets the conditions on when and by which provider it has left.
    pub(super) fn matches_departure(&self, filter: &Filter, now: OffsetDateTime) -> bool {
        if filter.late_after.is_none() && !filter.is_by_backup {
            return true;
        }
        let departure = self.first_departure();
        filter.late_after.is_none_or(|within| self.wait(departure.as_ref(), now).is_late(within))
            && (!filter.is_by_backup || departure.is_some_and(|left| left.is_by_backup))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_email_is_late_if_it_has_waited_too_long_or_has_failed() {
        let [within, longer] = [10, 11].map(Duration::from_secs);
        for (wait, is_late) in [
            (Wait::Left(within), false),
            (Wait::Left(longer), true),
            (Wait::Unsent(within), false),
            (Wait::Unsent(longer), true),
            (Wait::Failed, true),
            (Wait::Suppressed, false),
        ] {
            assert_eq!(wait.is_late(within), is_late, "{wait:?}");
        }
    }
}
