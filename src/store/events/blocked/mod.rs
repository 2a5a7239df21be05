//! The queue of blocked recipients, whose email bounced through the provider's fault. The background job for
//! `policy.resend_blocked` sends them a copy.
//!
//! Each run of the job fills the queue by advancing a cursor over the delivery events. So receiving an event takes no
//! extra work, and the cost of a run does not depend on how many events are stored.

use std::{collections::BTreeMap, time::Duration};

use postrider_email::message::{MessageId, RecipientIndex};
use postrider_primitives::boxed;
use time::OffsetDateTime;

use super::{EventLog, newest_position::query_with_newest_position};
use crate::{
    StoreError,
    error::{interval, unreadable},
    outbox::envelopes,
};

/// How far one statement advances the cursor, in positions. An event's position is its sequence number.
const EVENT_BATCH_SIZE: i64 = 5_000;

/// The maximum number of waiting recipients that one run reads. They are taken round-robin by domain.
const MAX_WAITING_RECIPIENTS: i64 = 1_000;

/// How long a sent copy counts in `BlockedRecipients::unrefused_copies`.
const COPY_LIMIT_PERIOD: Duration = Duration::from_mins(10);

/// If a run is overdue by this much, `policy.resend_blocked` is assumed to be off in every process. Until then, a blocked
/// email is pending.
const ABANDONED_AFTER: Duration = Duration::from_secs(30);

/// The clients whose blocked emails are sent again.
pub struct ResendingClients<'a> {
    /// If true, all clients except `exceptions` are included. If false, only `exceptions` are.
    pub resends_by_default: bool,
    pub exceptions: Vec<&'a str>,
}

/// The recipients that wait for a copy.
#[derive(Default)]
pub struct BlockedRecipients {
    pub messages: BTreeMap<MessageId, BlockedMessage>,
    /// For each recipient domain, the number of recent copies sent since a copy was last refused. A copy counts as
    /// refused if it bounced or was deferred through the provider's fault. A run may send more copies to a domain the
    /// higher this number is.
    pub unrefused_copies: BTreeMap<String, u64>,
}

/// A message with recipients that wait for a copy. Domains are in lower case.
#[derive(Default)]
pub struct BlockedMessage {
    pub sender_domain: String,
    /// The waiting recipients, each with its domain.
    pub recipients: Vec<(RecipientIndex, String)>,
}

impl ResendingClients<'_> {
    pub fn is_empty(&self) -> bool {
        !self.resends_by_default && self.exceptions.is_empty()
    }

    pub fn contains(&self, client: &str) -> bool {
        self.exceptions.contains(&client) != self.resends_by_default
    }
}

impl EventLog {
    /// Claims the job's next run, which is due once per `period`. If this process got it, returns when the run after it
    /// is due. The very first run starts after the newest event. Runs one SQL statement.
    #[boxed]
    pub async fn claim_resend_run(
        &self,
        period: Duration,
        clients: &ResendingClients<'_>,
    ) -> Result<Option<OffsetDateTime>, StoreError> {
        let statement = || {
            query_with_newest_position!(
                "
                insert into resend_cursor as known (position, due_at, resends_by_default, exceptions)
                select coalesce(newest.position, 0), now() + $1::interval, $2::boolean, $3::text[]
                from newest
                on conflict (is_only) do update
                set due_at = excluded.due_at,
                    resends_by_default = excluded.resends_by_default,
                    exceptions = excluded.exceptions
                where known.due_at <= now()
                returning due_at
                ",
                interval(period),
                clients.resends_by_default,
                &clients.exceptions as _
            )
            .fetch_optional(&self.database.slow_query_pool)
        };
        Ok(self.database.slow_query_pool.with_retries("resend_blocked", statement).await?.map(|row| row.due_at))
    }

    /// Moves the job's next run to another time. Returns `false`, and changes nothing, if another process has claimed a
    /// run since it was due at `from`. Runs one SQL statement.
    #[boxed]
    pub async fn move_resend_run(&self, from: OffsetDateTime, to: OffsetDateTime) -> Result<bool, StoreError> {
        let statement = || {
            sqlx::query!("update resend_cursor set due_at = $2 where due_at in ($1, $2)", from, to)
                .execute(&self.database.slow_query_pool)
        };
        Ok(self.database.slow_query_pool.with_retries("resend_blocked", statement).await?.rows_affected() > 0)
    }

    /// Adds the recipients of the bounces that have arrived since the last call. Runs one SQL statement for each batch
    /// of events.
    #[boxed]
    pub async fn queue_blocked(&self, clients: &ResendingClients<'_>) -> Result<(), StoreError> {
        let statement = || {
            sqlx::query_file_scalar!(
                "events/blocked/add.sql",
                clients.resends_by_default,
                &clients.exceptions as _,
                EVENT_BATCH_SIZE,
                interval(COPY_LIMIT_PERIOD)
            )
            .fetch_optional(&self.database.slow_query_pool)
        };
        while self.database.slow_query_pool.with_retries("resend_blocked", statement).await? == Some(true) {}
        Ok(())
    }

    /// The recipients that have waited longest at each domain. Runs one SQL statement if none waits.
    #[boxed]
    pub async fn blocked_recipients(&self) -> Result<BlockedRecipients, StoreError> {
        let mut blocked = BlockedRecipients::default();
        let pool = &self.database.slow_query_pool;
        let statement = || sqlx::query_file!("events/blocked/waiting.sql", MAX_WAITING_RECIPIENTS);
        let rows = pool.fetch_all_with_retries("resend_blocked", statement).await?;
        let envelopes =
            envelopes::read(pool, "resend_blocked", rows.iter().map(|row| row.message_id).collect()).await?;
        for row in rows {
            let id = MessageId::from_uuid(row.message_id).map_err(unreadable)?;
            let sender_domain = envelopes.get(&row.message_id).and_then(|envelope| envelope.sender.rsplit_once('@'));
            blocked.unrefused_copies.insert(row.domain.clone(), row.unrefused_copies.unsigned_abs());
            let message = blocked.messages.entry(id).or_default();
            message.sender_domain = sender_domain.map(|(_, domain)| domain.to_lowercase()).unwrap_or_default();
            message.recipients.push((RecipientIndex(row.recipient_index.unsigned_abs()), row.domain));
        }
        Ok(blocked)
    }

    /// Takes these recipients of the first message off the queue. `copy` is the copy that they got, or `None` if they
    /// get none. Runs one SQL statement.
    #[boxed]
    pub async fn dequeue_blocked(
        &self,
        first: MessageId,
        recipients: &[RecipientIndex],
        copy: Option<MessageId>,
    ) -> Result<(), StoreError> {
        let indexes: Vec<i32> = recipients.iter().map(|index| i32::from(index.0)).collect();
        let statement = || {
            sqlx::query!(
                "
                with copied as (
                    update blocked_recipient
                    set copy_id = $3::uuid, copied_at = now()
                    where message_id = $1
                        and recipient_index = any ($2::integer[])
                        and $3::uuid is not null
                )
                delete from blocked_recipient
                where message_id = $1
                    and recipient_index = any ($2::integer[])
                    and copy_id is null
                    and $3::uuid is null
                ",
                first.as_uuid(),
                &indexes,
                copy.map(MessageId::as_uuid)
            )
            .execute(&self.database.general_pool)
        };
        self.database.general_pool.with_retries("resend_blocked", statement).await.map(drop)
    }

    /// Removes the cursor and the queue if no process runs the job, so that turning the setting on later sends no
    /// copies for earlier bounces. Runs one SQL statement.
    #[boxed]
    pub async fn remove_abandoned_blocked(&self) -> Result<(), StoreError> {
        let statement = || {
            sqlx::query!(
                "
                with emptied as (
                    delete from blocked_recipient
                    where not exists (select from resend_cursor where due_at >= now() - $1::interval)
                )
                delete from resend_cursor
                where due_at < now() - $1::interval
                ",
                interval(ABANDONED_AFTER)
            )
            .execute(&self.database.slow_query_pool)
        };
        self.database.slow_query_pool.with_retries("resend_blocked", statement).await.map(drop)
    }
}
