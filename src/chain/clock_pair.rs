//! Converts between the monotonic clock of this process and the database's time.

use postrider_email::message::Clock;
use time::OffsetDateTime;
use tokio::time::Instant;

/// One moment, as read from the monotonic clock and from the database's clock.
#[derive(Clone, Copy)]
pub(crate) struct ClockPair {
    pub(crate) instant: Instant,
    pub(crate) time: OffsetDateTime,
}

impl ClockPair {
    pub(crate) fn now(clock: &Clock) -> Self {
        Self { instant: Instant::now(), time: clock.now() }
    }

    pub(crate) fn to_time(self, instant: Instant) -> OffsetDateTime {
        match instant.checked_duration_since(self.instant) {
            Some(ahead) => self.time + ahead,
            None => self.time - self.instant.saturating_duration_since(instant),
        }
    }

    /// Converts a database time. If an [`Instant`] cannot represent it, as with a time before this machine booted, the
    /// result is the moment at which this pair was read.
    pub(crate) fn to_instant(self, time: OffsetDateTime) -> Instant {
        let offset = time - self.time;
        let instant = if offset.is_negative() {
            self.instant.checked_sub(offset.unsigned_abs())
        } else {
            self.instant.checked_add(offset.unsigned_abs())
        };
        instant.unwrap_or(self.instant)
    }
}
