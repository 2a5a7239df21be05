//! Ends the backoff of waiting messages, and moves orphaned messages to the default chain. A message is orphaned if no
//! sending process has its chain in its settings.

use std::{num::NonZeroUsize, time::Duration};

use postrider_config::DEFAULT_CHAIN;
use postrider_email::message::{ClientId, MIN_CLOCK_STEP, Priority};
use postrider_primitives::boxed;
use time::OffsetDateTime;
use uuid::Uuid;

use crate::{
    LaneId, Outbox, StoreError,
    cluster::CHAIN_GRACE_PERIOD,
    database::{LONG_TIMEOUT, Runner},
    error::{interval, read_priority},
    outbox::lanes::find_or_create,
};

/// The maximum number of messages that one statement moves.
const MAX_MOVED_PER_STATEMENT: i64 = 1000;

/// The maximum number of messages that one statement reads to end their backoff.
const MAX_READ_PER_STATEMENT: i64 = 1000;

/// An operator cannot shorten a backoff to less than this, so a repeated command does not use up a message's rounds.
const MIN_BACKOFF: Duration = Duration::from_mins(3);

impl Outbox {
    /// Moves messages of chains that no sending process has in its settings to the default chain, with the same
    /// priority and client. Does nothing while no process sends for the default chain. Returns how many messages it
    /// moved.
    ///
    /// Runs one SQL statement if there is nothing to move. Leased messages are left alone until their lease expires,
    /// and those of a paused lane until it is resumed.
    #[boxed]
    pub async fn requeue_orphans(&self) -> Result<u64, StoreError> {
        let mut moved = 0;
        for (orphan, priority, client) in self.orphaned_lanes().await? {
            let default = (DEFAULT_CHAIN.to_owned(), priority, client);
            let lanes = find_or_create(&self.requeue_pool(), &[&default].into()).await?;
            let Some((_, default)) = lanes.into_iter().next() else { continue };
            moved += self.move_lane(orphan, default).await?;
        }
        Ok(moved)
    }

    /// The process's heartbeat waits for the statements that move messages, so they must not queue behind scans.
    fn requeue_pool(&self) -> Runner {
        self.database.general_pool.with_statement_timeout(LONG_TIMEOUT)
    }

    /// The lanes with messages that no process will send.
    async fn orphaned_lanes(&self) -> Result<Vec<(LaneId, Priority, ClientId)>, StoreError> {
        let database = self.requeue_pool();
        let statement = || {
            sqlx::query!(
                r#"
                with served as materialized (
                    select distinct unnest(chains) as chain
                    from dispatcher
                    where seen_at > now() - $2::interval
                        and 'dispatch' = any (roles)
                )
                select lane.id as "id!", lane.priority::text as "priority!", lane.client as "client!"
                from lane
                cross join lateral (
                    select
                    from pending
                    where pending.lane = lane.id
                        and pending.due_at is not null
                    order by pending.due_at
                    limit 1
                ) as waiting
                where lane.chain not in (select chain from served)
                    and $1 in (select chain from served)
                    and not lane.paused
                "#,
                DEFAULT_CHAIN,
                interval(CHAIN_GRACE_PERIOD)
            )
            .fetch_all(&database)
        };
        let rows = database.with_retries("adopt", statement).await?;
        rows.into_iter()
            .map(|row| Ok((LaneId::new(row.id), read_priority(&row.priority)?, ClientId::new(&row.client))))
            .collect()
    }

    async fn move_lane(&self, from: LaneId, to: LaneId) -> Result<u64, StoreError> {
        let database = self.requeue_pool();
        let mut total = 0;
        loop {
            let statement = || {
                sqlx::query!(
                    r#"
                update pending
                set
                    lane = $2,
                    -- A block reason belonged to the old chain. A restored message stays held.
                    due_at = case when obstacle <> 'RESTORED' and status <> 'IN_PROCESS' then now() else due_at end,
                    obstacle = case when obstacle = 'RESTORED' then obstacle end
                where ctid = any (array(
                    select pending.ctid
                    from pending
                    where pending.lane = $1
                        and pending.due_at is not null
                        and (pending.status <> 'IN_PROCESS' or pending.due_at < now())
                        and not (select lane.paused from lane where lane.id = $1)
                    order by pending.due_at
                    limit $3
                    for update of pending skip locked
                ))
                "#,
                    from.as_i32(),
                    to.as_i32(),
                    MAX_MOVED_PER_STATEMENT
                )
                .execute(&database)
            };
            let moved = database.with_retries("adopt", statement).await?.rows_affected();
            total += moved;
            if moved < MAX_MOVED_PER_STATEMENT.unsigned_abs() {
                return Ok(total);
            }
        }
    }
}

/// How far [`Outbox::end_backoffs`] has read the unfinished messages. The default is their beginning.
#[derive(Clone, Copy, Debug, Default)]
pub struct BackoffPosition(Uuid);

/// The result of [`Outbox::end_backoffs`].
#[derive(Clone, Debug)]
pub struct EndedBackoffs {
    /// The lanes in which messages have become due.
    pub lanes: Vec<LaneId>,
    pub due_at: OffsetDateTime,
    /// Where to go on; `None` if all messages were read.
    pub next: Option<BackoffPosition>,
}

impl Outbox {
    /// Ends the waits that began while the database's clock was ahead, and returns the number of messages among them,
    /// which is at most 5,000. Runs one SQL statement.
    #[boxed]
    pub async fn end_waits_from_future(&self, lease: Duration) -> Result<u64, StoreError> {
        let pool = &self.database.slow_query_pool;
        let statement = || {
            sqlx::query_file!("outbox/manage/clock_step.sql", interval(MIN_CLOCK_STEP), interval(lease)).execute(pool)
        };
        Ok(pool.with_retries("query", statement).await?.rows_affected())
    }

    /// Makes up to `limit` messages of a chain due that wait for their backoff, if an operator has set the provider of
    /// their last attempt to `on`, over `MIN_BACKOFF` after that attempt. Runs one SQL statement, which reads one page
    /// of the unfinished messages.
    #[boxed]
    pub async fn end_backoffs(
        &self,
        chain: &str,
        after: BackoffPosition,
        limit: NonZeroUsize,
    ) -> Result<EndedBackoffs, StoreError> {
        let pool = &self.database.general_pool;
        let statement = || {
            sqlx::query_file!(
                "outbox/manage/end_backoffs.sql",
                chain,
                interval(MIN_BACKOFF),
                after.0,
                MAX_READ_PER_STATEMENT,
                i64::try_from(limit.get()).unwrap_or(i64::MAX)
            )
            .fetch_one(pool)
        };
        let page = pool.with_retries("obstacles", statement).await?;
        Ok(EndedBackoffs {
            lanes: page.lanes.into_iter().map(LaneId::new).collect(),
            due_at: page.due_at,
            next: page.continue_after.map(BackoffPosition),
        })
    }
}
