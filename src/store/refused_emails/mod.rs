//! Stores the emails that were refused, so that an operator can find them. They are not messages: nothing sends them.
//!
//! Each client keeps its newest refusals for each reason. So a client in a loop pushes out neither the refusals of other
//! clients, nor its own for other reasons.

mod queue;
mod reused_keys;
mod summary;

use std::{collections::BTreeMap, mem, sync::Arc, time::Duration};

use parking_lot::Mutex;
use postrider_email::message::{ClientId, EmailAddress, is_hidden_subject};
use postrider_primitives::boxed;
use time::OffsetDateTime;
use tokio::sync::Notify;
use uuid::Uuid;

use super::{Database, ErasureMode, Filter, ListQuery, SearchText, StoreError, address_pattern::AddressPattern};
use crate::{
    day::IdRange,
    outbox::{comparable, sender_pattern},
};
pub use queue::NewRefusal;
use queue::Queue;
pub use summary::EmailSummary;

/// How many refusals are kept for each client and reason.
const MAX_PER_GROUP: i64 = 10_000;

/// How many clients have their refusals kept.
const MAX_CLIENTS: i64 = 1_000;

/// How many refusals [`RefusedEmails::newest`] returns in all.
const MAX_NEWEST: usize = 1_000;

/// How many refusals a list reads at a time, if the first read has not filled it.
const SCAN_BATCH: usize = 2_000;

/// The refused emails. Clones share those that are not written yet.
#[derive(Clone)]
pub struct RefusedEmails {
    database: Arc<Database>,
    unwritten: Arc<Unwritten>,
}

#[derive(Default)]
struct Unwritten {
    queue: Mutex<Queue>,
    added: Notify,
    /// The refusals that a write has taken from the queue, until the database has confirmed them.
    unconfirmed: tokio::sync::Mutex<Queue>,
}

/// A stored refusal. Its email has the fields of an [`EmailSummary`]. No `Debug`, since it has addresses.
pub struct RefusedEmail {
    /// Its position in the list. It is not the ID of a message.
    pub id: Uuid,
    pub refused_at: OffsetDateTime,
    pub client: String,
    pub protocol: String,
    pub reason: String,
    pub detail: String,
    pub is_temporary: bool,
    /// Whether an operator has marked it as seen.
    pub is_seen: bool,
    pub sender: String,
    pub recipients: Vec<String>,
    pub subject: String,
    pub message_id_header: String,
    pub idempotency_key: String,
    pub correlation_id: String,
    /// The message as which the email was probably accepted after all: see `list.sql`.
    pub accepted_as: Option<Uuid>,
}

impl RefusedEmail {
    /// Checks the conditions that `list.sql` cannot decide.
    fn meets(&self, filter: &Filter) -> bool {
        if filter.is_not_arrived() && self.accepted_as.is_some() {
            return false;
        }
        let is_in_subject = |wanted| comparable(&self.subject).contains(&comparable(wanted));
        filter.subject.as_deref().is_none_or(|wanted| !is_hidden_subject(&self.subject) && is_in_subject(wanted))
    }
}

impl RefusedEmails {
    /// How many refusals of each client and reason [`Self::newest`] returns.
    pub const MAX_NEWEST_PER_GROUP: usize = 50;

    pub(super) fn new(database: Arc<Database>) -> Self {
        Self { database, unwritten: Arc::default() }
    }

    /// Queues a refusal for the next [`write`](Self::write), or drops it if too many are waiting.
    pub fn add(&self, refusal: NewRefusal) {
        self.unwritten.queue.lock().add(refusal, self.database.clock().now());
        self.unwritten.added.notify_one();
        self.database.activity.record_change();
    }

    /// Waits until a refusal has been added since this last returned.
    #[boxed]
    pub async fn added(&self) {
        self.unwritten.added.notified().await;
    }

    /// Writes the queued refusals, with two SQL statements for each client and reason, and more if a sensitive email
    /// has reused a key. If the call fails or is dropped, the next one writes the rest.
    #[boxed]
    pub async fn write(&self) -> Result<(), StoreError> {
        let mut unconfirmed = self.unwritten.unconfirmed.lock().await;
        self.write_queue(&mut unconfirmed).await?;
        *unconfirmed = mem::take(&mut *self.unwritten.queue.lock());
        if unconfirmed.dropped > 0 {
            tracing::warn!(count = unconfirmed.dropped, "too many emails were refused to keep a record of each");
        }
        self.write_queue(&mut unconfirmed).await
    }

    async fn write_queue(&self, queue: &mut Queue) -> Result<(), StoreError> {
        while let Some((key, group)) = queue.groups.iter_mut().next() {
            let key = key.clone();
            Box::pin(self.note_other_subjects(&key.0, group)).await?;
            let rows = group.rows();
            match self.insert(&rows).await {
                // The encoding of the database lacks a character.
                Err(error) if error.is_refusal() => self.insert(&rows.replace(|c: char| !c.is_ascii(), "?")).await?,
                result => result?,
            }
            self.remove_excess(&key.0, key.1).await?;
            queue.groups.remove(&key);
        }
        Ok(())
    }

    async fn insert(&self, rows: &str) -> Result<(), StoreError> {
        let pool = &self.database.general_pool;
        let statement = || sqlx::query_file!("refused_emails/insert.sql", rows);
        pool.execute_with_retries("store_refusals", statement).await.map(drop)
    }

    async fn remove_excess(&self, client: &ClientId, reason: &str) -> Result<(), StoreError> {
        let statement = || {
            sqlx::query!(
                "delete from refused_email
                where client = $1
                    and reason = $2
                    and id <= (
                        select id
                        from refused_email
                        where client = $1
                            and reason = $2
                        order by id desc
                        offset $3
                        limit 1
                    )",
                client.as_str(),
                reason,
                MAX_PER_GROUP
            )
        };
        self.database.general_pool.execute_with_retries("store_refusals", statement).await.map(drop)
    }

    /// Lists the matching refusals below an id, newest first. The filter must [apply to
    /// them](Filter::applies_to_refusals).
    #[boxed]
    pub async fn list(
        &self,
        query: &ListQuery,
        mut below: Option<Uuid>,
        limit: usize,
    ) -> Result<Vec<RefusedEmail>, StoreError> {
        let mut matching = Vec::new();
        let mut batch_size = limit.max(1);
        loop {
            let batch = self.read(query, below, batch_size, batch_size).await?;
            let is_last = batch.len() < batch_size;
            below = batch.last().map(|email| email.id);
            matching.extend(batch.into_iter().filter(|email| email.meets(&query.filter)));
            if is_last || matching.len() >= limit {
                matching.truncate(limit);
                return Ok(matching);
            }
            batch_size = SCAN_BATCH;
        }
    }

    /// Returns the newest refusals of each client and reason since a time.
    #[boxed]
    pub async fn newest(&self, since: OffsetDateTime) -> Result<Vec<RefusedEmail>, StoreError> {
        let query = ListQuery { filter: Filter { accepted_after: Some(since), ..Filter::default() }, search: None };
        self.read(&query, None, MAX_NEWEST, Self::MAX_NEWEST_PER_GROUP).await
    }

    async fn read(
        &self,
        ListQuery { filter, search }: &ListQuery,
        below: Option<Uuid>,
        limit: usize,
        limit_per_group: usize,
    ) -> Result<Vec<RefusedEmail>, StoreError> {
        let recipient = filter.recipient.as_deref().map(|address| AddressPattern::new(address).exact());
        let (mut words, mut loose_words) = search.as_ref().map(SearchText::folded_words).unwrap_or_default();
        // The search text includes the subject, so its words rule out most other emails.
        for word in comparable(filter.subject.as_deref().unwrap_or_default()).split_whitespace() {
            words.push(word.to_owned());
            loose_words.push(word.to_owned());
        }
        let since = filter.accepted_after.unwrap_or(OffsetDateTime::UNIX_EPOCH);
        let statement = |range: IdRange| {
            sqlx::query_file_as!(
                RefusedEmail,
                "refused_emails/list.sql",
                below,
                filter.client.as_ref().map(ClientId::as_str),
                filter.accepted_after,
                filter.accepted_before,
                recipient.as_deref(),
                filter.correlation_id.as_deref(),
                &words,
                i64::try_from(limit).unwrap_or(i64::MAX),
                i64::try_from(limit_per_group).unwrap_or(i64::MAX),
                &loose_words,
                range.min(),
                range.max(),
                sender_pattern(filter)
            )
        };
        let pool = &self.database.general_pool;
        let mut range =
            IdRange::accepted_since(since.saturating_sub(time::Duration::MINUTE), self.database.clock().now());
        let mut refusals = pool.fetch_all_with_retries("list_refusals", || statement(range)).await?;
        // With a long retention, the retry of an old refusal is in an earlier month.
        while refusals.last().is_some_and(|oldest| oldest.refused_at < range.first_day().start()) {
            range = IdRange::month_until(range.first_day().plus(-1));
            for earlier in pool.fetch_all_with_retries("list_refusals", || statement(range)).await? {
                if let Some(refusal) = refusals.iter_mut().find(|refusal| refusal.id == earlier.id) {
                    refusal.accepted_as = earlier.accepted_as.or(refusal.accepted_as);
                }
            }
        }
        Box::pin(self.unlink_other_emails(&mut refusals)).await?;
        Ok(refusals)
    }

    /// Deletes the refusals that have the address in any of their texts, and returns their number. Writes those of this
    /// process first.
    #[boxed]
    pub async fn erase(&self, address: &EmailAddress, mode: ErasureMode) -> Result<u64, StoreError> {
        if mode == ErasureMode::Erase {
            self.write().await?;
        }
        let pattern = AddressPattern::new(address.as_str());
        // These characters would make it the end of another person's address.
        let whole = format!("(?<![-+_]){}", pattern.whole());
        let statement = || {
            sqlx::query_scalar!(
                r#"with found as (
                    select id
                    from refused_email
                    cross join concat_ws(
                        ' ', sender, array_to_string(recipients || other_addresses, ' '), subject, detail,
                        message_id_header, idempotency_key, correlation_id
                    ) as texts
                    where case when texts ~ $1 then texts ~ $2 else false end
                ),
                erased as (
                    delete from refused_email
                    where $3::boolean
                        and id in (select id from found)
                )
                select count(*) as "count!"
                from found"#,
                pattern.anywhere(),
                whole,
                mode == ErasureMode::Erase
            )
            .fetch_one(&self.database.slow_query_pool)
        };
        Ok(self.database.slow_query_pool.with_retries("erase", statement).await?.unsigned_abs())
    }

    /// Marks the refusals of a client as seen, and returns how many it changed. Writes those of this process first.
    #[boxed]
    pub async fn mark_seen(&self, client: &ClientId) -> Result<u64, StoreError> {
        self.write().await?;
        let statement =
            sqlx::query!("update refused_email set is_seen = true where client = $1 and not is_seen", client.as_str());
        Ok(statement.execute(&self.database.slow_query_pool).await?.rows_affected())
    }

    /// Stores which client has each credential, by fingerprint. Returns these, and those that were lately removed.
    #[boxed]
    pub async fn remember_credentials(
        &self,
        listed: BTreeMap<i64, String>,
    ) -> Result<BTreeMap<i64, String>, StoreError> {
        let (fingerprints, clients): (Vec<i64>, Vec<String>) = listed.into_iter().unzip();
        let statement = sqlx::query_file!("refused_emails/remember_credentials.sql", &fingerprints, &clients);
        let rows = statement.fetch_all(&self.database.general_pool).await?;
        Ok(rows.into_iter().map(|row| (row.fingerprint, row.client)).collect())
    }

    /// Removes the refusals that are older than `retention`. Runs one SQL statement.
    #[boxed]
    pub async fn remove_old(&self, retention: Duration) -> Result<(), StoreError> {
        let statement = sqlx::query_file!("refused_emails/remove_old.sql", retention.as_secs_f64(), MAX_CLIENTS);
        statement.execute(&self.database.slow_query_pool).await?;
        Ok(())
    }
}
