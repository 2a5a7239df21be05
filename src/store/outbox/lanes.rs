//! Lanes: the messages of one chain, priority and client wait in one queue. Lanes are found, created, paused and listed
//! here; the dispatcher decides which one is next.

use std::collections::{BTreeMap, BTreeSet};

use parking_lot::RwLock;
use postrider_email::message::{ClientId, Priority};
use postrider_primitives::boxed;
use time::OffsetDateTime;

use super::{
    Outbox,
    dispatch::{Lane, LaneId},
};
use crate::{NewMessage, StoreError, database::Runner, error::read_priority};

/// Whether messages are claimed from a lane.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum LaneMode {
    /// Messages are claimed.
    Open,
    /// Nothing is claimed, until an operator resumes it.
    Paused,
}

pub(super) type LaneKey = (String, Priority, ClientId);

/// The lanes that this process has seen. A restore of the database can remove a lane, and give its id to another. So a
/// statement that stores a cached id must check it.
#[derive(Default)]
pub(super) struct LaneCache {
    known: RwLock<BTreeMap<LaneKey, LaneId>>,
}

impl LaneCache {
    /// Returns the lane of each message, in input order. Runs two SQL statements if a lane is not cached yet.
    pub(super) async fn ids<'a>(
        &self,
        database: &Runner,
        messages: impl IntoIterator<Item = &'a NewMessage>,
    ) -> Result<Vec<LaneId>, StoreError> {
        let keys: Vec<LaneKey> = messages.into_iter().map(lane_key).collect();
        if let Some(lanes) = self.cached(&keys) {
            return Ok(lanes);
        }
        self.read(database, &keys).await
    }

    /// Finds or creates the lanes in the database, whatever is cached, and updates the cache. Runs two SQL statements.
    pub(super) async fn read(&self, database: &Runner, keys: &[LaneKey]) -> Result<Vec<LaneId>, StoreError> {
        let wanted: BTreeSet<&LaneKey> = keys.iter().collect();
        let found = find_or_create(database, &wanted).await?;
        self.known.write().extend(found);
        self.cached(keys).ok_or_else(|| StoreError::Unreadable("a lane is missing after it was created".into()))
    }

    fn cached(&self, keys: &[LaneKey]) -> Option<Vec<LaneId>> {
        let known = self.known.read();
        keys.iter().map(|key| known.get(key).copied()).collect()
    }
}

impl Outbox {
    /// Like [`Outbox::lanes_of`], but does not trust the cache. Runs two SQL statements.
    #[boxed]
    pub async fn read_lanes_of(&self, messages: &[&NewMessage]) -> Result<Vec<LaneId>, StoreError> {
        let keys: Vec<LaneKey> = messages.iter().copied().map(lane_key).collect();
        self.lanes.read(&self.database.general_pool, &keys).await.inspect_err(|_| self.write_health.record(false))
    }

    /// Whether the chain has a lane, or a process has it in its settings. Runs one SQL statement.
    #[boxed]
    pub async fn knows_chain(&self, chain: &str) -> Result<bool, StoreError> {
        let statement = || {
            sqlx::query_scalar!(
                r#"
                select exists (select from lane where chain = $1)
                    or exists (select from dispatcher where $1 = any (chains)) as "known!"
                "#,
                chain
            )
            .fetch_one(&self.database.general_pool)
        };
        self.database.general_pool.with_retries("lanes", statement).await
    }

    /// Pauses or resumes a lane, and creates it if it does not exist. Returns `false`, and does nothing, if the chain
    /// has no lane and is in no process's settings. Runs one SQL statement.
    ///
    /// No later claim takes anything from a paused lane. But until a process has rescanned its lanes, it may still send
    /// the messages that it accepts itself, on the express path.
    #[boxed]
    pub async fn set_lane_mode(
        &self,
        chain: &str,
        priority: Priority,
        client: &ClientId,
        mode: LaneMode,
    ) -> Result<bool, StoreError> {
        let statement = || {
            sqlx::query!(
                r#"
                insert into lane (chain, priority, client, paused, paused_since)
                select $1, $2::text::priority, $3, $4, case when $4 then now() end
                where exists (select from lane where chain = $1)
                    or exists (select from dispatcher where $1 = any (chains))
                on conflict (chain, priority, client) do update
                set paused = excluded.paused,
                    paused_since = case when $4 and lane.paused then lane.paused_since else excluded.paused_since end
                "#,
                chain,
                priority.as_str(),
                client.as_str(),
                mode == LaneMode::Paused
            )
        };
        Ok(self.database.general_pool.execute_with_retries("lanes", statement).await?.rows_affected() > 0)
    }
}

fn lane_key(new: &NewMessage) -> LaneKey {
    (new.chain.clone(), new.message.priority, new.message.client.clone())
}

/// Finds or creates lanes. They are sorted, so that two processes that create the same lanes do not deadlock.
pub(super) async fn find_or_create(
    database: &Runner,
    wanted: &BTreeSet<&LaneKey>,
) -> Result<Vec<(LaneKey, LaneId)>, StoreError> {
    let chains: Vec<&str> = wanted.iter().map(|(chain, ..)| chain.as_str()).collect();
    let priorities: Vec<&str> = wanted.iter().map(|(_, priority, _)| priority.as_str()).collect();
    let clients: Vec<&str> = wanted.iter().map(|(.., client)| client.as_str()).collect();
    let statement = || {
        sqlx::query!(
            r#"
            insert into lane (chain, priority, client)
            select chain, priority::priority, client
            from unnest($1::text[], $2::text[], $3::text[]) as wanted (chain, priority, client)
            where not exists (
                select
                from lane
                where lane.chain = wanted.chain
                    and lane.priority = wanted.priority::priority
                    and lane.client = wanted.client
            )
            on conflict do nothing
            "#,
            &chains as _,
            &priorities as _,
            &clients as _
        )
        .execute(database)
    };
    database.with_retries("lanes", statement).await?;
    let rows = sqlx::query!(
        r#"
        select lane.id, lane.chain, lane.priority::text as "priority!", lane.client
        from unnest($1::text[], $2::text[], $3::text[]) as wanted (chain, priority, client)
        join lane
            on lane.chain = wanted.chain
            and lane.priority = wanted.priority::priority
            and lane.client = wanted.client
        "#,
        &chains as _,
        &priorities as _,
        &clients as _
    )
    .fetch_all(database)
    .await?;

    let mut lanes = Vec::with_capacity(rows.len());
    for row in rows {
        let key = (row.chain, read_priority(&row.priority)?, ClientId::new(&row.client));
        lanes.push((key, LaneId::new(row.id)));
    }
    Ok(lanes)
}

/// A lane and its earliest due time.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct LaneDue {
    /// The lane, including whether it is paused.
    pub lane: Lane,
    /// The earliest due time in it, past or future; `None` if there is none.
    pub earliest: Option<OffsetDateTime>,
}

impl Outbox {
    // `list_lanes` and `next_due` use `hot_path_pool`, whose settings force index scans. On another connection,
    // Postgres could choose a sequential scan while the table is empty. For a statement without parameters, the session
    // would keep that plan after the table has grown.

    /// Lists all lanes with their earliest due times. Runs one SQL statement with one index lookup for each lane. A
    /// lookup also has to skip dead index entries that vacuum could not remove.
    #[boxed]
    pub async fn list_lanes(&self) -> Result<Vec<LaneDue>, StoreError> {
        let statement = || {
            sqlx::query!(
                r#"
            select
                lane.id as "id!", lane.chain as "chain!",
                lane.priority::text as "priority!",
                lane.client as "client!", lane.paused as "paused!", lane.paused_since as "paused_since?",
                earliest.due_at as "due_at?"
            from lane
            left join lateral (
                select pending.due_at
                from pending
                where pending.lane = lane.id
                    and pending.due_at is not null
                order by pending.due_at
                limit 1
            ) as earliest on true
            "#
            )
        };
        let rows = self.database.hot_path_pool.fetch_all_with_retries("look", statement).await?;

        let mut lanes = Vec::with_capacity(rows.len());
        for row in rows {
            let lane = Lane {
                id: LaneId::new(row.id),
                chain: row.chain,
                priority: read_priority(&row.priority)?,
                client: ClientId::new(&row.client),
                paused: row.paused,
                paused_since: row.paused_since,
            };
            lanes.push(LaneDue {
                lane,
                earliest: row.due_at.filter(|due_at| *due_at < postrider_email::delivery::NEVER_DUE),
            });
        }
        Ok(lanes)
    }

    /// Returns the next due time in each of these lanes, after the time given for that lane. Runs one SQL statement.
    #[boxed]
    pub async fn next_due(
        &self,
        lanes: &[(LaneId, OffsetDateTime)],
    ) -> Result<Vec<(LaneId, OffsetDateTime)>, StoreError> {
        let ids: Vec<i32> = lanes.iter().map(|(lane, _)| lane.as_i32()).collect();
        let after: Vec<OffsetDateTime> = lanes.iter().map(|(_, after)| *after).collect();
        let statement = || {
            sqlx::query!(
                r#"
            select input.lane as "lane!", next.due_at as "due_at!"
            from unnest($1::integer[], $2::timestamptz[]) as input (lane, after)
            cross join lateral (
                select pending.due_at
                from pending
                where pending.lane = input.lane
                    and pending.due_at > input.after
                order by pending.due_at
                limit 1
            ) as next
            "#,
                &ids,
                &after
            )
        };
        let rows = self.database.hot_path_pool.fetch_all_with_retries("look", statement).await?;
        Ok(rows.into_iter().map(|row| (LaneId::new(row.lane), row.due_at)).collect())
    }
}
