//! The times of the alerts. All follow from `alerts.after`; the docs give them for its default.

use std::time::Duration;

/// How often a problem that lasts is told again.
pub(super) const REMINDER_INTERVAL: Duration = Duration::from_hours(24);

/// The times for one value of `alerts.after`.
#[derive(Clone, Copy)]
pub(super) struct Timing {
    /// How long a warning lasts before it is told.
    pub(super) after: Duration,
}

impl Timing {
    /// The time between two looks at the problems: 30 seconds.
    pub(super) fn interval(self) -> Duration {
        (self.after / 10).clamp(Duration::from_secs(1), Duration::from_secs(30))
    }

    /// How long a critical problem lasts before it is told: a minute.
    pub(super) fn critical_after(self) -> Duration {
        self.after / 5
    }

    /// Problems that begin or end within this time come in one notice: a minute.
    pub(super) fn grouping(self) -> Duration {
        self.critical_after().max(2 * self.interval())
    }

    /// The most time that counts between two looks. Nobody knows what happened during a longer gap.
    pub(super) fn max_step(self) -> Duration {
        3 * self.interval()
    }

    /// How long a problem must be absent to be over: 5 minutes, and four times as long each time that it has come back.
    pub(super) fn end_after(self, recurrences: u32) -> Duration {
        self.after.saturating_mul(4_u32.saturating_pow(recurrences)).min(self.max_delay())
    }

    /// The delay before a channel is tried again after this many failures in a row.
    pub(super) fn backoff(self, failures: u32) -> Duration {
        self.interval().saturating_mul(2_u32.saturating_pow(failures.saturating_sub(1))).min(self.max_delay())
    }

    /// The upper limit of `end_after` and `backoff`: an hour. A problem that begins again within this time after its
    /// end counts as having come back.
    pub(super) fn max_delay(self) -> Duration {
        12 * self.after
    }

    /// How long the others wait for a process that has stopped looking.
    pub(super) fn lease(self) -> Duration {
        self.max_step() + Duration::from_secs(5)
    }

    /// How long a process waits before it asks for the lease again. On average, all that wait ask once in an interval
    /// together. `random`, from 0 to 1, spreads those that have started together.
    pub(super) fn standby(self, processes: u32, random: f64) -> Duration {
        let others_waiting = f64::from(processes.saturating_sub(2));
        self.interval().mul_f64(1.0 + 2.0 * random * others_waiting)
    }
}
