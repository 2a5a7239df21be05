//! A table of bounded size that counts emails, keyed by a hash of client, address and due hour.

use std::time::Duration;

use postrider_email::message::MessageId;

/// The table is set-associative: a hash selects a group, and an entry is evicted only if its group is full. So a lookup
/// takes constant time, and the table has at most 131,072 entries in 8 MB.
const GROUP_COUNT: usize = 16_384;
const ENTRIES_PER_GROUP: usize = 8;

const HOUR_MS: u64 = 60 * 60 * 1000;

/// The ordinary rate: up to this many emails an hour to one address are not reported as a mail loop. If the client's
/// hourly limit per address is higher, that limit counts as the ordinary rate.
const ORDINARY_EMAILS_PER_HOUR: u32 = 1_200;

/// A leaky bucket detects mail loops: each email adds to it, it drains at the ordinary rate, and a full bucket means a
/// loop. This is the bucket's size, as the time that a full bucket needs to drain. At 1,200 emails an hour, ten minutes
/// equal 200 emails.
const BUCKET_SIZE_MS: u64 = 10 * 60 * 1000;

pub(super) struct RecipientTable {
    groups: Vec<Vec<RecipientEntry>>,
}

/// The emails of one client to one address. Times are milliseconds since the table was created.
#[derive(Default)]
pub(super) struct RecipientEntry {
    key: u64,
    /// The end of the one-hour window. A window begins with the first email after the previous window has ended.
    hour_ends_ms: u64,
    /// The time at which the leaky bucket is empty, if it drains at the ordinary rate.
    empty_at_ms: u64,
    accepted: u32,
    refused: u32,
    /// The emails that have passed the client's hourly limit and are still being committed. It stays 0 for a client
    /// without a limit.
    pub(super) reserved: u32,
    pub(super) last_message: Option<MessageId>,
}

impl RecipientTable {
    pub(super) fn new() -> Self {
        Self { groups: std::iter::repeat_with(Vec::new).take(GROUP_COUNT).collect() }
    }

    pub(super) fn find(&mut self, key: u64) -> Option<&mut RecipientEntry> {
        self.group(key).iter_mut().find(|entry| entry.key == key)
    }

    /// Finds or adds an entry. In a full group, the entry with the fewest emails is evicted. A flood of distinct
    /// addresses therefore evicts its own entries, not the entry of a mail loop.
    pub(super) fn find_or_add(&mut self, key: u64, now_ms: u64) -> &mut RecipientEntry {
        let group = self.group(key);
        if let Some(index) = group.iter().position(|entry| entry.key == key) {
            return &mut group[index];
        }
        if group.len() == ENTRIES_PER_GROUP {
            // Among entries of equal weight, this picks the oldest.
            let lightest = (0..ENTRIES_PER_GROUP).min_by_key(|&index| group[index].weight(now_ms));
            group.remove(lightest.unwrap_or(0));
        }
        group.push_mut(RecipientEntry { key, ..RecipientEntry::default() })
    }

    fn group(&mut self, key: u64) -> &mut Vec<RecipientEntry> {
        &mut self.groups[(key % GROUP_COUNT as u64) as usize]
    }
}

impl RecipientEntry {
    /// The emails that were accepted in the current hour.
    pub(super) fn accepted(&self, now_ms: u64) -> u32 {
        if now_ms < self.hour_ends_ms { self.accepted } else { 0 }
    }

    pub(super) fn until_hour_ends(&self, now_ms: u64) -> Duration {
        Duration::from_millis(self.hour_ends_ms.saturating_sub(now_ms))
    }

    /// Counts an accepted email, and returns whether the address gets unusually many emails. `limit` is the client's
    /// hourly limit per address, or 0 for no limit.
    pub(super) fn add_accepted(&mut self, id: MessageId, limit: u32, now_ms: u64) -> bool {
        if now_ms >= self.hour_ends_ms {
            self.hour_ends_ms = now_ms + HOUR_MS;
            self.accepted = 0;
            self.refused = 0;
        }
        self.accepted = self.accepted.saturating_add(1);
        self.last_message = Some(id);

        let interval_ms = HOUR_MS / u64::from(limit.max(ORDINARY_EMAILS_PER_HOUR));
        let level_ms = (self.level_ms(now_ms) + interval_ms).min(BUCKET_SIZE_MS);
        self.empty_at_ms = now_ms + level_ms;
        level_ms == BUCKET_SIZE_MS
    }

    /// Counts a refusal, and returns how many emails were refused in the current hour.
    pub(super) fn add_refused(&mut self) -> u32 {
        self.refused = self.refused.saturating_add(1);
        self.refused
    }

    /// The level of the leaky bucket, as the time that it needs to drain.
    fn level_ms(&self, now_ms: u64) -> u64 {
        self.empty_at_ms.saturating_sub(now_ms)
    }

    /// The entry with the lowest weight is evicted first. Entries with a reservation rank highest; the others rank by
    /// their number of emails. That number includes the leaky bucket's level, because even a mail loop has few emails
    /// in a window that has just begun.
    fn weight(&self, now_ms: u64) -> (bool, u64) {
        let in_hour = if now_ms < self.hour_ends_ms { self.accepted.saturating_add(self.refused) } else { 0 };
        let in_bucket = self.level_ms(now_ms) * u64::from(ORDINARY_EMAILS_PER_HOUR) / HOUR_MS;
        (self.reserved > 0, u64::from(in_hour) + in_bucket)
    }
}

#[cfg(test)]
mod tests {
    use time::OffsetDateTime;

    use super::*;

    #[test]
    fn only_hundreds_of_emails_in_minutes_are_unusual() {
        let id = MessageId::new_at(OffsetDateTime::UNIX_EPOCH);
        // Each case has the time between emails, the limit, and the number of the first email that is unusual.
        let cases = [
            (0, 0, Some(200)),
            (1_000, 0, Some(300)),
            (3_000, 0, None),
            (60_000, 0, None),
            (0, 500, Some(200)),
            (1_000, 3_600, None),
            (0, 3_600, Some(600)),
        ];
        for (interval_ms, limit, expected) in cases {
            let mut entry = RecipientEntry::default();
            let first = (1..=5_000_u64).find(|&count| entry.add_accepted(id, limit, count * interval_ms));
            assert_eq!(first, expected, "every {interval_ms} ms with the limit {limit}");
        }
    }

    #[test]
    fn many_distinct_addresses_fill_bounded_memory_and_do_not_evict_a_loop() {
        let (mut table, id) = (RecipientTable::new(), MessageId::new_at(OffsetDateTime::UNIX_EPOCH));
        let looping = u64::MAX;
        for _ in 0..3 {
            table.find_or_add(looping, 0).add_accepted(id, 0, 0);
        }
        let later_ms = HOUR_MS / 2;
        for key in 0..(2 * GROUP_COUNT * ENTRIES_PER_GROUP) as u64 {
            table.find_or_add(key, later_ms).add_accepted(id, 0, later_ms);
        }
        assert_eq!(table.find(looping).unwrap().accepted(later_ms), 3);
        assert!(table.find(0).is_none());
        let bytes = |group: &Vec<RecipientEntry>| {
            size_of::<Vec<RecipientEntry>>() + group.capacity() * size_of::<RecipientEntry>()
        };
        assert!(table.groups.iter().map(bytes).sum::<usize>() <= 8_000_000);
    }
}
