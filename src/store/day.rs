//! Maps days to ranges of message IDs. Tables are partitioned by day, using the timestamp in the ID (UUIDv7).

use std::collections::BTreeMap;

use time::{Date, OffsetDateTime, Time, macros::format_description};
use uuid::Uuid;

/// A statement locks each partition in its range with all indexes, and Postgres has room for a few thousand locks in all.
/// Reminders can keep 400 days, so statements that many callers run at once span at most this many.
pub(super) const MAX_DAYS_PER_STATEMENT: usize = 32;

/// A day in UTC. A message belongs to the day of its id.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(super) struct Day(Date);

impl Day {
    pub(super) fn from_time(time: OffsetDateTime) -> Self {
        Self(time.to_utc().date())
    }

    /// The day of a message's id, whose top 48 bits are the milliseconds since 1970.
    pub(super) fn from_id(id: Uuid) -> Self {
        let ms = i128::try_from(id.as_u128() >> 80).unwrap_or(0);
        Self::from_time(OffsetDateTime::from_unix_timestamp_nanos(ms * 1_000_000).unwrap_or(OffsetDateTime::UNIX_EPOCH))
    }

    pub(super) fn plus(self, days: i64) -> Self {
        Self(self.0.saturating_add(time::Duration::days(days)))
    }

    pub(super) fn start(self) -> OffsetDateTime {
        self.0.with_time(Time::MIDNIGHT).assume_utc()
    }

    /// The lower bound of the day's ids: its first millisecond, followed by zeros.
    pub(super) fn first_id(self) -> Uuid {
        let ms = u128::try_from(self.start().unix_timestamp_nanos() / 1_000_000).unwrap_or(0);
        Uuid::from_u128(ms << 80)
    }

    /// The half-open range of the day's IDs: its first ID, and the first ID of the next day.
    pub(super) fn ids(self) -> (Uuid, Uuid) {
        (self.first_id(), self.plus(1).first_id())
    }

    pub(super) fn date(self) -> Date {
        self.0
    }

    /// The name of this day's partition of the table `parent`.
    pub(super) fn table(self, parent: &str) -> String {
        let day = self.0.format(format_description!("[year][month][day]"));
        format!("{parent}_{}", day.expect("a date has year, month and day"))
    }

    pub(super) fn attach_statement(self, parent: &str) -> String {
        let table = self.table(parent);
        let (from, to) = self.ids();
        format!("alter table {parent} attach partition {table} for values from ('{from}') to ('{to}')")
    }

    /// The day in the name of a partition; `None` for any other name.
    pub(super) fn parse(parent: &str, table: &str) -> Option<Self> {
        let day = table.strip_prefix(parent)?.strip_prefix('_')?;
        Date::parse(day, format_description!("[year][month][day]")).ok().map(Self)
    }
}

impl From<Date> for Day {
    fn from(date: Date) -> Self {
        Self(date)
    }
}

/// The lowest and the highest of these ids. With these bounds in a statement, Postgres opens only the partitions in
/// between.
pub(super) fn id_range(ids: &[Uuid]) -> (Uuid, Uuid) {
    let min_id = ids.iter().min().copied().unwrap_or(Uuid::max());
    let max_id = ids.iter().max().copied().unwrap_or(Uuid::nil());
    (min_id, max_id)
}

/// Divides items into the groups that one statement may read, the newest first. Mostly there is only one.
pub(super) fn by_span<T>(items: Vec<T>, id: fn(&T) -> Uuid) -> Vec<Vec<T>> {
    let day = |item: &T| Day::from_id(id(item)).0.to_julian_day();
    let newest = items.iter().map(day).max().unwrap_or_default();
    let mut spans = BTreeMap::<usize, Vec<T>>::new();
    for item in items {
        spans.entry(newest.abs_diff(day(&item)) as usize / MAX_DAYS_PER_STATEMENT).or_default().push(item);
    }
    spans.into_values().collect()
}

/// The range of the ids of messages that were accepted since a time, for the same purpose. It leaves out the
/// partitions of the coming days, but for an hour in case the clocks differ.
pub(super) fn ids_since(since: OffsetDateTime, now: OffsetDateTime) -> (Uuid, Uuid) {
    let below = Day::from_time(now + time::Duration::HOUR).plus(1).first_id();
    (Day::from_time(since).first_id(), Uuid::from_u128(below.as_u128() - 1))
}

/// The same for messages that were sent since a time. It leaves out those that had waited for over a day, so it suits
/// only a sample: the exact answer would take an index lookup in the partition of every day.
pub(super) fn ids_sent_since(since: OffsetDateTime, now: OffsetDateTime) -> (Uuid, Uuid) {
    ids_since(since - time::Duration::DAY, now)
}

#[cfg(test)]
mod tests {
    use postrider_email::message::MessageId;
    use time::macros::datetime;

    use super::*;

    #[test]
    fn the_ids_of_a_day_lie_between_its_bounds() {
        let day = Day::from_time(datetime!(2026-12-01 11:38 UTC));
        let id_at = |time| MessageId::new_at(time).as_uuid();
        let first = id_at(datetime!(2026-12-01 00:00 UTC));
        let last = id_at(datetime!(2026-12-01 23:59:59.999 UTC));
        assert!(day.first_id() <= first && last < day.plus(1).first_id());
        assert!(id_at(datetime!(2026-11-30 23:59:59.999 UTC)) < day.first_id());
        assert!(id_at(datetime!(2026-12-02 00:00 UTC)) >= day.plus(1).first_id());
        assert_eq!((Day::from_id(first), Day::from_id(last)), (day, day));
    }

    #[test]
    fn the_name_of_a_partition_contains_its_day() {
        let day = Day::from_time(datetime!(2026-12-01 11:38 UTC));
        assert_eq!(day.table("message"), "message_20261201");
        assert_eq!(Day::parse("message", "message_20261201"), Some(day));
        assert_eq!(Day::parse("message", "message_copy"), None);
        assert_eq!(Day::parse("event", "message_20261201"), None);
    }

    #[test]
    fn days_are_in_utc() {
        let evening = datetime!(2026-12-01 23:30 -02:00);
        assert_eq!(Day::from_time(evening), Day::from_time(datetime!(2026-12-02 01:30 UTC)));
    }
}
