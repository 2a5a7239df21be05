//! Converts between the monotonic clock of this process and the database's time.

use time::OffsetDateTime;
use tokio::time::Instant;

use crate::message::Clock;

/// The same instant on both clocks.
pub(super) struct ClockPair {
    pub(super) moment: Instant,
    time: OffsetDateTime,
}

impl ClockPair {
    pub(super) fn now(clock: &Clock) -> Self {
        Self { moment: Instant::now(), time: clock.now() }
    }

    pub(super) fn time_of(&self, moment: Instant) -> OffsetDateTime {
        match moment.checked_duration_since(self.moment) {
            Some(ahead) => self.time + ahead,
            None => self.time - self.moment.saturating_duration_since(moment),
        }
    }

    /// Converts a database time. If an [`Instant`] cannot represent it, as with a time before this machine booted, the
    /// result is the present.
    pub(super) fn moment_of(&self, time: OffsetDateTime) -> Instant {
        let away = time - self.time;
        let moment = match away.is_negative() {
            true => self.moment.checked_sub(away.unsigned_abs()),
            false => self.moment.checked_add(away.unsigned_abs()),
        };
        moment.unwrap_or(self.moment)
    }
}
