//! The intervals and delays of alerts. All derive from `alerts.after`; the values in the comments are for its default.

use std::time::Duration;

use postrider_primitives::backoff::doubled;

/// How often a lasting problem is reported again.
pub(super) const REMINDER_INTERVAL: Duration = Duration::from_hours(24);

/// The times for one value of `alerts.after`.
#[derive(Clone, Copy)]
pub(super) struct Timing {
    /// How long a warning must last before it is confirmed and reported. This is `alerts.after`.
    pub(super) confirm_after: Duration,
}

impl Timing {
    /// The time between two polls of the problems: 15 seconds. An outage must be told within two minutes. Up to 45
    /// seconds of those pass until it is listed, and a minute until it is confirmed.
    pub(super) fn poll_interval(self) -> Duration {
        (self.confirm_after / 20).clamp(Duration::from_secs(1), Duration::from_secs(15))
    }

    /// The time between two lists of the problems while the cluster is idle and has none: a minute.
    pub(super) fn idle_list_interval(self) -> Duration {
        self.confirm_critical_after().min(4 * self.poll_interval())
    }

    /// How long a critical problem must last before it is reported: a minute.
    pub(super) fn confirm_critical_after(self) -> Duration {
        self.confirm_after / 5
    }

    /// Problems that begin or end within this time of each other are reported in one notice: a minute.
    pub(super) fn grouping_window(self) -> Duration {
        self.confirm_critical_after().max(2 * self.poll_interval())
    }

    /// The most time that one poll adds to a problem's presence or absence. If polls are further apart, the state of
    /// the problem between them is unknown.
    pub(super) fn max_counted_gap(self) -> Duration {
        3 * self.poll_interval()
    }

    /// How long a problem must be absent to count as ended: 5 minutes, multiplied by four for each recurrence.
    pub(super) fn end_after(self, recurrences: u32) -> Duration {
        self.confirm_after.saturating_mul(4_u32.saturating_pow(recurrences)).min(self.max_delay())
    }

    /// The delay before a channel is tried again after this many failures in a row.
    pub(super) fn backoff(self, failures: u32) -> Duration {
        doubled(self.poll_interval(), failures.saturating_sub(1)).min(self.max_delay())
    }

    /// A problem that begins again within this time after its end counts as a recurrence: an hour.
    pub(super) fn recurrence_window(self) -> Duration {
        self.max_delay()
    }

    /// The upper limit of `end_after` and `backoff`: an hour.
    fn max_delay(self) -> Duration {
        12 * self.confirm_after
    }

    /// The duration of the lease for sending notices: how long other processes wait before they take over from one that
    /// has stopped polling. It is short, because the process that has died may have been the only dispatcher.
    pub(super) fn lease_duration(self) -> Duration {
        self.poll_interval() * 3 / 2 + Duration::from_secs(5)
    }

    /// If the lease has been expired for this long, a database outage may have been reported meanwhile: 30 seconds.
    pub(super) fn min_interruption(self) -> Duration {
        2 * self.poll_interval()
    }
}
