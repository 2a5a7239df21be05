//! The intervals and delays of alerts. All derive from `alerts.after`; the values in the comments are for its default.

use std::time::Duration;

use crate::backoff::doubled;

/// How often a lasting problem is reported again.
pub(super) const REMINDER_INTERVAL: Duration = Duration::from_hours(24);

/// The times for one value of `alerts.after`.
#[derive(Clone, Copy)]
pub(super) struct Timing {
    /// How long a warning must last before it is reported.
    pub(super) after: Duration,
}

impl Timing {
    /// The time between two polls of the problems: 30 seconds.
    pub(super) fn interval(self) -> Duration {
        (self.after / 10).clamp(Duration::from_secs(1), Duration::from_secs(30))
    }

    /// How long a critical problem must last before it is reported: a minute.
    pub(super) fn critical_after(self) -> Duration {
        self.after / 5
    }

    /// Problems that begin or end within this time of each other are reported in one notice: a minute.
    pub(super) fn grouping(self) -> Duration {
        self.critical_after().max(2 * self.interval())
    }

    /// The cap on the time that is counted between two polls, since the state during a longer gap is unknown.
    pub(super) fn max_step(self) -> Duration {
        3 * self.interval()
    }

    /// How long a problem must be absent to count as ended: 5 minutes, multiplied by four for each recurrence.
    pub(super) fn end_after(self, recurrences: u32) -> Duration {
        self.after.saturating_mul(4_u32.saturating_pow(recurrences)).min(self.max_delay())
    }

    /// The delay before a channel is tried again after this many failures in a row.
    pub(super) fn backoff(self, failures: u32) -> Duration {
        doubled(self.interval(), failures.saturating_sub(1)).min(self.max_delay())
    }

    /// The upper limit of `end_after` and `backoff`: an hour. A problem that begins again within this time after its
    /// end counts as having come back.
    pub(super) fn max_delay(self) -> Duration {
        12 * self.after
    }

    /// The duration of the lease: how long other processes wait before they take over from one that has stopped
    /// polling.
    pub(super) fn lease(self) -> Duration {
        self.max_step() + Duration::from_secs(5)
    }

    /// How long a standby process waits before it tries to claim the lease again. Together, the standby processes make
    /// one attempt per interval on average. `random`, from 0 to 1, is jitter for processes that started together.
    pub(super) fn standby(self, processes: u32, random: f64) -> Duration {
        let others_waiting = f64::from(processes.saturating_sub(2));
        self.interval().mul_f64(1.0 + 2.0 * random * others_waiting)
    }
}
