//! The time zone in which a report reads and writes its times.

use jiff::{Timestamp, tz::TimeZone};
use time::{Duration, OffsetDateTime, UtcOffset};

use super::values::term;

/// A zone of the IANA database. The default is UTC.
#[derive(Clone)]
pub struct Zone(TimeZone);

impl Default for Zone {
    fn default() -> Self {
        Self(TimeZone::UTC)
    }
}

impl Zone {
    /// Reads a name in any letter case. The error completes a sentence about the text.
    pub fn parse(name: &str) -> Result<Self, String> {
        let zone = TimeZone::get(term(name)?);
        zone.map(Self).map_err(|_| "is not the name of a time zone, such as Europe/Berlin".to_owned())
    }

    pub fn name(&self) -> &str {
        self.0.iana_name().unwrap_or("UTC")
    }

    /// The same time with the offset of this zone, so that its date and hour are the local ones.
    pub fn local(&self, time: OffsetDateTime) -> OffsetDateTime {
        let seconds = Timestamp::from_second(time.unix_timestamp()).map_or(0, |at| self.0.to_offset(at).seconds());
        let offset = UtcOffset::from_whole_seconds(seconds).unwrap_or(UtcOffset::UTC);
        time.checked_to_offset(offset).unwrap_or(time)
    }

    /// When the clocks of this zone show the date and time of day of `clock`, whose own offset is ignored. If they show it
    /// twice, this is the first time. If they skip it, this is as long after the change.
    pub fn instant(&self, clock: OffsetDateTime) -> OffsetDateTime {
        let clock = clock.replace_offset(UtcOffset::UTC);
        let seconds = clock.unix_timestamp();
        let at = Timestamp::from_second(seconds).and_then(|at| self.0.to_timestamp(TimeZone::UTC.to_datetime(at)));
        clock.saturating_add(Duration::seconds(at.map_or(0, |at| at.as_second() - seconds)))
    }

    /// Writes a time like `2026-12-24 18:00:00`.
    pub fn write(&self, time: OffsetDateTime) -> String {
        let local = self.local(time);
        format!("{} {:02}:{:02}:{:02}", local.date(), local.hour(), local.minute(), local.second())
    }
}
