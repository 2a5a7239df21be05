//! Removes, in batches, failed messages that nobody dealt with, rows that refer to removed messages, and the
//! content of finished messages that is not to be kept.

use std::{collections::BTreeSet, time::Duration};

use postrider_primitives::boxed;
use time::OffsetDateTime;
use uuid::Uuid;

use crate::{
    Outbox, StoreError,
    database::BY_INDEX,
    day::{Day, IdRange, Span, id_spans},
    error::interval,
    outbox::tally,
};

/// How many of the oldest failed messages are read to find the days that need purging.
const MAX_OLDEST_FAILED: i64 = 10_000;

impl Outbox {
    /// Removes, in batches, the messages that failed more than `max_age` ago. Returns how many it removed.
    pub(crate) async fn remove_failed(&self, max_age: Duration, batch: u32) -> Result<u64, StoreError> {
        let days = sqlx::query_scalar!(
            r#"
            select distinct day_of(id) as "day!"
            from (
                select id
                from pending
                where failed_at < now() - $1::interval
                order by failed_at
                limit $2
            ) as oldest
            "#,
            interval(max_age),
            MAX_OLDEST_FAILED
        )
        .fetch_all(&self.database.slow_query_pool)
        .await?;
        let mut removed = 0;
        for day in days {
            removed += self.remove_unresolved_of(Day::from(day), max_age, i64::from(batch)).await?;
        }
        Ok(removed)
    }

    async fn remove_unresolved_of(&self, day: Day, max_age: Duration, batch: i64) -> Result<u64, StoreError> {
        let (from, to) = day.ids();
        let mut removed = 0;
        loop {
            let statement = || {
                sqlx::query_file_scalar!("outbox/retention/remove.sql", from, to, interval(max_age), batch)
                    .fetch_one(&self.database.slow_query_pool)
            };
            let count = self.database.slow_query_pool.with_retries("remove", statement).await?;
            removed += u64::try_from(count).unwrap_or(0);
            if count < batch {
                return Ok(removed);
            }
        }
    }

    /// Removes, in batches, the idempotency keys, aliases and links to copies of a day's removed messages.
    ///
    /// `oldest` is the oldest day that has partitions. If that is `day`, the call also covers all earlier days, because
    /// an older release may have dropped their partitions and left such rows behind.
    pub(super) async fn remove_orphans(&self, day: Day, oldest: Option<Day>, batch: u32) -> Result<(), StoreError> {
        let (first, to) = day.ids();
        let mut from = if oldest == Some(day) { Uuid::nil() } else { first };
        loop {
            let statement = || {
                sqlx::query_file_scalar!("outbox/retention/orphans.sql", from, to, i64::from(batch))
                    .fetch_optional(&self.database.slow_query_pool)
            };
            let last = self.database.slow_query_pool.with_retries("remove", statement).await?;
            match last {
                Some(last) => from = Uuid::from_u128(last.as_u128() + 1),
                None => return Ok(()),
            }
        }
    }
}

/// How far each run overlaps the previous run. The overlap is needed because a message's finish time is the start of
/// its transaction, but the row becomes visible only at the commit.
const OVERLAP: Duration = Duration::from_secs(60);

/// Removes the content of finished messages that must not be kept: sensitive bodies, and optionally all sent content.
/// Any number of processes may run it concurrently.
pub struct ContentPurge {
    outbox: Outbox,
    /// How many messages one statement reads.
    batch: u32,
    /// When the last complete run began.
    examined_until: OffsetDateTime,
}

struct FinishedRow {
    id: Uuid,
    finished_at: OffsetDateTime,
    is_sent: bool,
}

impl ContentPurge {
    /// A job that begins at the oldest message.
    pub fn new(outbox: Outbox, batch: u32) -> Self {
        Self { outbox, batch, examined_until: OffsetDateTime::UNIX_EPOCH }
    }

    /// Removes the bodies of finished sensitive emails, in batches. Returns the number of emails. A failed
    /// one that its request or a phrase has marked keeps its body for `retryable_for`.
    #[boxed]
    pub async fn remove_sensitive_bodies(&self, retryable_for: Duration) -> Result<u64, StoreError> {
        self.outbox.end_sensitive_retries(retryable_for).await?;
        self.outbox.remove_sensitive_bodies().await
    }

    /// Removes the content of all sent messages, in batches, and returns their number. The first run reads every
    /// finished message that is stored.
    #[boxed]
    pub async fn remove_sent_content(&mut self) -> Result<u64, StoreError> {
        let (pool, now) = (&self.outbox.database.slow_query_pool, self.outbox.database.clock.now());
        let since = self.examined_until - OVERLAP;
        let mut dropped = 0;
        for days in pool.with_retries("spent", || tally::sent_since(pool, since, now)).await? {
            dropped += self.remove_sent_content_in(days.range, since).await?;
        }
        self.examined_until = now;
        Ok(dropped)
    }

    async fn remove_sent_content_in(&self, range: IdRange, since: OffsetDateTime) -> Result<u64, StoreError> {
        let mut dropped = 0;
        let mut last = (since, Uuid::nil());
        loop {
            let finished = self.finished_after(last, range).await?;
            let sent: Vec<Uuid> = finished.iter().filter(|row| row.is_sent).map(|row| row.id).collect();
            for span in id_spans(sent) {
                dropped += self.outbox.remove_contents(&span).await?;
            }
            if let Some(row) = finished.last() {
                last = (row.finished_at, row.id);
            }
            if finished.len() < usize::try_from(self.batch).unwrap_or(usize::MAX) {
                return Ok(dropped);
            }
        }
    }

    async fn finished_after(
        &self,
        (time, id): (OffsetDateTime, Uuid),
        range: IdRange,
    ) -> Result<Vec<FinishedRow>, StoreError> {
        let database = self.outbox.database.slow_query_pool.with_settings(BY_INDEX);
        let statement = || {
            sqlx::query_as!(
                FinishedRow,
                r#"
                select
                    message_id as "id!",
                    finished_at as "finished_at!",
                    status = 'SUCCESS_SENT' as "is_sent!"
                from event
                where finished_at is not null
                    and (finished_at, message_id) > ($1, $2)
                    and message_id >= $4
                    and message_id <= $5
                order by finished_at, message_id
                limit $3
                "#,
                time,
                id,
                i64::from(self.batch),
                range.min(),
                range.max()
            )
        };
        database.fetch_all_with_retries("spent", statement).await
    }
}

impl Outbox {
    /// Removes the content of these messages in one transaction, and returns how many still had content.
    async fn remove_contents(&self, Span { items: ids, range }: &Span<Uuid>) -> Result<u64, StoreError> {
        let (min_id, max_id) = (range.min(), range.max());
        let days: BTreeSet<Day> = ids.iter().map(|id| Day::from_id(*id)).collect();
        let statement = || async {
            let mut tx = self.begin_with_content_locks(days.iter().copied()).await?;
            let dropped = sqlx::query!(
                r#"
                update message
                set
                    size_bytes = 0,
                    content = ''
                from (
                    select found.id
                    from unnest($1::uuid[]) as wanted (id)
                    cross join lateral (
                        select id
                        from message
                        where message.id = wanted.id
                            and message.id >= $2
                            and message.id <= $3
                            and octet_length(message.content) > 0
                        limit 1
                    ) as found
                ) as found_sent
                where message.id = found_sent.id
                    and message.id >= $2
                    and message.id <= $3
                "#,
                ids,
                min_id,
                max_id
            )
            .execute(&mut tx)
            .await?
            .rows_affected();
            tx.commit().await?;
            Ok(dropped)
        };
        self.database.slow_query_pool.with_retries("spent", statement).await
    }
}
