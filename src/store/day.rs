//! Maps days to ranges of message IDs. Tables are partitioned by day, using the timestamp in the ID (UUIDv7).
//!
//! A statement on `message` or `event` plans and locks each partition that its IDs may be in, with all indexes.
//! Postgres has room for a few thousand locks in all, and reminders can keep 400 days. So each such statement gets its
//! bounds from an [`IdRange`], which is never wider than a month. A transaction keeps its locks, so it reads several
//! ranges through [`InTurn`](crate::database::InTurn).

use std::collections::BTreeMap;

use time::{Date, OffsetDateTime, Time, macros::format_description};
use uuid::Uuid;

const MAX_DAYS: i64 = 32;

/// The lowest and the highest message ID that a statement may read.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct IdRange {
    min: Uuid,
    max: Uuid,
}

/// Items whose messages one statement may read.
#[derive(Clone)]
pub(super) struct Span<T> {
    pub items: Vec<T>,
    pub range: IdRange,
}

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

impl IdRange {
    /// It opens no partition.
    pub(super) const EMPTY: Self = Self { min: Uuid::max(), max: Uuid::nil() };

    /// The days from `first` to `last`, or the last month of them.
    pub(super) fn of_days(first: Day, last: Day) -> Self {
        let max = Uuid::from_u128(last.plus(1).first_id().as_u128().saturating_sub(1));
        Self { min: first.max(last.plus(1 - MAX_DAYS)).first_id(), max }
    }

    pub(super) fn month_until(last: Day) -> Self {
        Self::of_days(last.plus(-MAX_DAYS), last)
    }

    /// The messages that were accepted since a time, or in the last month. It leaves out the partitions of the coming
    /// days, but for an hour in case the clocks differ.
    pub(super) fn accepted_since(since: OffsetDateTime, now: OffsetDateTime) -> Self {
        Self::of_days(Day::from_time(since), Day::from_time(now + time::Duration::HOUR))
    }

    /// Of the messages that were sent since a time, those that had waited for less than a day. These are nearly all,
    /// unless they are reminders. [`sent_since`](crate::outbox::tally::sent_since) finds the others.
    pub(super) fn sent_promptly_since(since: OffsetDateTime, now: OffsetDateTime) -> Self {
        Self::accepted_since(since - time::Duration::DAY, now)
    }

    pub(super) fn min(self) -> Uuid {
        self.min
    }

    pub(super) fn max(self) -> Uuid {
        self.max
    }

    /// The lowest ID above it.
    pub(super) fn below(self) -> Uuid {
        Uuid::from_u128(self.max.as_u128().saturating_add(1))
    }

    pub(super) fn first_day(self) -> Day {
        Day::from_id(self.min)
    }

    pub(super) fn contains(self, id: Uuid) -> bool {
        (self.min..=self.max).contains(&id)
    }
}

/// Divides items among statements, the newest first. Within a span, they keep their order. Mostly there is only one.
pub(super) fn spans<T>(items: impl IntoIterator<Item = T>, id: impl Fn(&T) -> Uuid) -> Vec<Span<T>> {
    const MS_PER_DAY: u128 = 24 * 60 * 60 * 1_000;
    let day = |id: Uuid| (id.as_u128() >> 80) / MS_PER_DAY;
    let items = Vec::from_iter(items);
    let newest = items.iter().map(|item| day(id(item))).max().unwrap_or_default();
    let mut spans = BTreeMap::new();
    for item in items {
        let id = id(&item);
        let month = (newest - day(id)) / u128::from(MAX_DAYS.unsigned_abs());
        let span = spans.entry(month).or_insert(Span { items: Vec::new(), range: IdRange::EMPTY });
        span.range = IdRange { min: span.range.min.min(id), max: span.range.max.max(id) };
        span.items.push(item);
    }
    spans.into_values().collect()
}

pub(super) fn id_spans(ids: impl IntoIterator<Item = Uuid>) -> Vec<Span<Uuid>> {
    spans(ids, |id| *id)
}

/// The same for whole days. Each range has all IDs of its days.
pub(super) fn day_spans<T>(items: impl IntoIterator<Item = T>, day: impl Fn(&T) -> Day) -> Vec<Span<T>> {
    let mut spans = spans(items, |item| day(item).first_id());
    for Span { range, .. } in &mut spans {
        *range = IdRange::of_days(range.first_day(), Day::from_id(range.max));
    }
    spans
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
    fn no_range_is_wider_than_a_month_and_spans_have_each_id_in_their_range() {
        let now = datetime!(2026-12-01 23:30 UTC);
        let today = Day::from_time(now);
        let ids = Vec::from_iter((0..400).map(|days| MessageId::new_at(now - time::Duration::days(days)).as_uuid()));
        let by_id = id_spans(ids.iter().copied());
        let by_day = day_spans(ids.iter().copied(), |id| Day::from_id(*id));
        for spans in [&by_id, &by_day] {
            assert_eq!(Vec::from_iter(spans.iter().flat_map(|span| span.items.clone())), ids);
            assert!(spans.iter().all(|span| span.items.iter().all(|id| span.range.contains(*id))));
        }
        let long_ago = today.plus(-400);
        let others = [
            IdRange::of_days(long_ago, today),
            IdRange::month_until(today),
            IdRange::sent_promptly_since(long_ago.start(), now),
        ];
        for range in by_id.iter().chain(&by_day).map(|span| span.range).chain(others) {
            assert!(Day::from_id(range.max()) < range.first_day().plus(MAX_DAYS), "{range:?}");
        }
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
