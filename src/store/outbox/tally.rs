//! The tally counts the messages in each status. Every statement that changes a status also inserts a delta row. This
//! module compacts the deltas into sums, reads the counts, and reserves quotas.

use std::{cmp::Reverse, time::Duration};

use postrider_email::{
    delivery::Status,
    message::{ClientId, Priority},
};
use postrider_primitives::boxed;
use sqlx::PgExecutor;
use time::{Date, OffsetDateTime};
use uuid::Uuid;

use super::Outbox;
use crate::{
    StoreError,
    database::{BY_INDEX, Runner, transaction},
    day::{Day, IdRange, Span, day_spans},
    error::unreadable,
};

/// The minimum number of deltas that is worth compacting. A query sums fewer deltas in less than a millisecond.
const MIN_DELTAS: i64 = 1000;

/// The maximum number of deltas that one transaction compacts.
const MAX_DELTAS_PER_TRANSACTION: i64 = 10_000;

impl Outbox {
    /// Replaces deltas by their sums if there are many, and returns how many it compacted. Any number of processes may
    /// call it concurrently; only one compacts at a time.
    ///
    /// After compacting, a count reads only the latest sums for each day and status, and the deltas written since. The
    /// replaced rows stay on disk as dead rows while a session holds a snapshot. Most of them do not slow a count,
    /// because its index scan starts at the latest sums, after them. The scan has to pass only those dead rows that
    /// were written after the oldest open write transaction began.
    #[boxed]
    pub async fn compact_tally(&self) -> Result<u64, StoreError> {
        let mut compacted = 0;
        while is_worth_compacting(&self.database.slow_query_pool).await? {
            let in_batch = compact(&self.database.slow_query_pool).await?;
            compacted += in_batch;
            if in_batch == 0 {
                break;
            }
        }
        Ok(compacted)
    }
}

/// Whether there are at least `MIN_DELTAS` deltas, or rows that were copied from another server. Rows with `is_opening`
/// are the sums of the last compaction. `xact` is the transaction ID of a row, and `tally_from()` returns that of the
/// sums. A row from another server is recognized by an `xact` that this server has not assigned yet.
async fn is_worth_compacting(database: &Runner) -> sqlx::Result<bool> {
    let statement = sqlx::query_scalar!(
        r#"
        select
            (
                select count(*)
                from (
                    select
                    from tally
                    where xact >= (select tally_from())
                        and not is_opening
                    limit $1
                ) as deltas
            ) = $1
            or exists (
                select
                from tally
                where xact >= pg_snapshot_xmax(pg_current_snapshot())
            ) as "is_worth_it!"
        "#,
        MIN_DELTAS
    );
    statement.fetch_one(&database.with_settings(BY_INDEX)).await
}

/// Compacts in one transaction; does nothing if another process is compacting.
async fn compact(database: &Runner) -> sqlx::Result<u64> {
    let mut tx = database.begin(BY_INDEX).await?;
    let has_lock =
        sqlx::query_scalar!(r#"select pg_try_advisory_xact_lock($1) as "has_lock!""#, transaction::COMPACT_TALLY_LOCK)
            .fetch_one(&mut tx)
            .await?;
    if !has_lock {
        return Ok(0);
    }
    let compacted =
        sqlx::query_file_scalar!("outbox/compact_tally.sql", MAX_DELTAS_PER_TRANSACTION).fetch_one(&mut tx).await?;
    tx.commit().await?;
    Ok(u64::try_from(compacted).unwrap_or(0))
}

impl Outbox {
    /// Returns the number of stored messages in each status. The counts are exact, and need no scan of the messages.
    #[boxed]
    pub async fn counts(&self) -> Result<Vec<(Status, u64)>, StoreError> {
        self.counts_since(None).await
    }

    /// Like `counts`, but only for messages that were accepted on `day` (UTC) or later, if it is given.
    #[boxed]
    pub async fn counts_since(&self, day: Option<Date>) -> Result<Vec<(Status, u64)>, StoreError> {
        let rows = sqlx::query!(
            r#"
            select status::text as "status!", sum(n)::bigint as "n!"
            from tally_sum()
            where $1::date is null
                or day >= $1
            group by status
            "#,
            day
        )
        .fetch_all(&self.database.slow_query_pool)
        .await?;

        let mut counts = Vec::new();
        for status in Status::ALL {
            let row = rows.iter().find(|row| row.status == status.as_str());
            counts.push((status, row.map_or(0, |row| u64::try_from(row.n).unwrap_or(0))));
        }
        Ok(counts)
    }

    /// Returns, for each priority, how long the oldest due message has been due, or zero if no message is due. Paused
    /// lanes are left out, since they wait for an operator. Each other lane costs one index lookup.
    #[boxed]
    pub async fn oldest_due(&self) -> Result<Vec<(Priority, Duration)>, StoreError> {
        let rows = sqlx::query!(
            r#"
            select
                lane.priority::text as "priority!",
                extract(epoch from now() - min(oldest.due_at))::double precision as "age_seconds!"
            from lane
            cross join lateral (
                select due_at
                from pending
                where pending.lane = lane.id
                    and pending.due_at <= now()
                order by pending.due_at
                limit 1
            ) as oldest
            where not lane.paused
            group by lane.priority
            "#
        )
        .fetch_all(&self.database.slow_query_pool)
        .await?;

        let mut ages = Vec::new();
        for priority in Priority::ALL {
            let age = match rows.iter().find(|row| row.priority == priority.as_str()) {
                Some(row) => Duration::try_from_secs_f64(row.age_seconds).map_err(unreadable)?,
                None => Duration::ZERO,
            };
            ages.push((priority, age));
        }
        Ok(ages)
    }

    /// Counts the lanes that an operator has paused. This is cheap, since there are few lanes.
    #[boxed]
    pub async fn lanes_paused(&self) -> Result<u64, StoreError> {
        let lanes = sqlx::query_scalar!(
            r#"
            select count(*) as "lanes!"
            from lane
            where paused
            "#
        )
        .fetch_one(&self.database.slow_query_pool)
        .await?;
        Ok(u64::try_from(lanes).unwrap_or(0))
    }
}

/// One of the two counts of a client's daily quota. Each has the whole limit.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct QuotaKey {
    pub client: ClientId,
    /// Whether it counts the messages that are due on a later day than that of their acceptance.
    pub is_for_later_days: bool,
}

impl QuotaKey {
    /// The key of its row in `client_quota`. No client has a slash in its name.
    fn stored(&self) -> String {
        if self.is_for_later_days { format!("{}/later", self.client) } else { self.client.to_string() }
    }
}

/// A part of a client's daily quota that this process may use without querying the database again.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct QuotaReservation {
    /// The day in UTC.
    pub day: Date,
    /// How many messages are reserved; zero if the day's quota is used up.
    pub messages: u64,
}

impl Outbox {
    /// Reserves a part of today's quota for a client that may send `per_day` messages a day. Runs one SQL statement.
    /// The caller must release the unused part. If a process dies, its part is lost, which is at most 1/64 of the quota
    /// that remained.
    #[boxed]
    pub async fn reserve_quota(&self, key: &QuotaKey, per_day: u64) -> Result<QuotaReservation, StoreError> {
        let key = key.stored();
        let per_day = i64::try_from(per_day).unwrap_or(i64::MAX);
        // A retry after a lost reply reserves a second part. That errs on the side of refusing too many messages.
        let statement = || {
            sqlx::query!(
                r#"
                insert into client_quota as known (client, day, taken, last_taken)
                values (
                    $1,
                    (now() at time zone 'utc')::date,
                    quota_part($2, 0),
                    quota_part($2, 0)
                )
                on conflict (client) do update
                set
                    day = excluded.day,
                    taken = case when known.day = excluded.day then known.taken else 0 end
                        + quota_part($2, case when known.day = excluded.day then known.taken else 0 end),
                    last_taken = quota_part($2, case when known.day = excluded.day then known.taken else 0 end)
                returning day, last_taken
                "#,
                key.as_str(),
                per_day
            )
        };
        let row = self.database.general_pool.fetch_one_with_retries("quota", statement).await?;
        Ok(QuotaReservation { day: row.day, messages: u64::try_from(row.last_taken).unwrap_or(0) })
    }

    /// Gives back the unused part of a reservation. The statement is not retried after a lost reply: if the part were
    /// given back twice, the client could exceed its quota.
    #[boxed]
    pub async fn release_quota(&self, key: &QuotaKey, unused: QuotaReservation) -> Result<(), StoreError> {
        let key = key.stored();
        let messages = i64::try_from(unused.messages).unwrap_or(i64::MAX);
        sqlx::query!(
            "update client_quota set taken = greatest(taken - $3, 0) where client = $1 and day = $2",
            key.as_str(),
            unused.day,
            messages
        )
        .execute(&self.database.general_pool)
        .await?;
        Ok(())
    }
}

/// Days on which messages were accepted that have been sent lately.
pub(crate) struct SentDays {
    pub range: IdRange,
    /// None of their messages was sent later.
    pub until: OffsetDateTime,
}

/// Where the messages are that were sent since a time. The first range has the recent days. The others have days whose
/// messages had waited for longer, those that have sent last first. Runs one SQL statement, which opens no partition.
pub(crate) async fn sent_since(
    database: impl PgExecutor<'_>,
    since: OffsetDateTime,
    now: OffsetDateTime,
) -> sqlx::Result<Vec<SentDays>> {
    let recent = IdRange::sent_promptly_since(since, now);
    let statement = sqlx::query!(
        r#"
        select day, max(changed_at) as "until!"
        from tally
        where xact >= (select tally_from())
            and status = 'SUCCESS_SENT'
            and n > 0
            and changed_at > $1
            and day < $2
        group by day
        "#,
        since,
        recent.first_day().date()
    );
    let spans = day_spans(statement.fetch_all(database).await?, |row| Day::from(row.day));
    let mut all = Vec::from_iter(spans.into_iter().map(|Span { items, range }| SentDays {
        range,
        until: items.iter().map(|row| row.until).fold(since, Ord::max),
    }));
    all.sort_by_key(|days| Reverse(days.until));
    all.insert(0, SentDays { range: recent, until: now });
    Ok(all)
}

/// The ranges of the days below an ID that have messages which a provider may have seen, newest first. Runs one SQL
/// statement.
pub(crate) async fn tried_below(database: impl PgExecutor<'_>, below: Uuid) -> sqlx::Result<Vec<IdRange>> {
    let statement = sqlx::query_scalar!(
        r#"select distinct day as "day!" from tally_sum() where status <> 'NOT_YET_SENT' and day < $1"#,
        Day::from_id(below).date()
    );
    let spans = day_spans(statement.fetch_all(database).await?, |day| Day::from(*day));
    Ok(spans.into_iter().map(|span| span.range).collect())
}
