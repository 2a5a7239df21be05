//! Stores messages, each at most once per idempotency key.

use std::{collections::HashMap, time::Duration};

use postrider_email::{delivery::ProviderName, message::Email};
use postrider_primitives::boxed;
use sqlx::{
    Encode, PgExecutor, Postgres, Type,
    encode::IsNull,
    error::BoxDynError,
    postgres::{PgArgumentBuffer, PgTypeInfo},
};
use time::OffsetDateTime;
use uuid::Uuid;

use super::{
    Outbox,
    content::{Metadata, RowContent},
};
use crate::{
    LaneId, NewMessage, StoreError,
    database::{Tx, measured},
    error::{interval, is_lost_connection, may_succeed_soon},
};

/// How far the time in an id may be from the database's clock before the local clock counts as wrong.
const MAX_CLOCK_SKEW: Duration = Duration::from_secs(15 * 60);

#[derive(Clone, Copy)]
pub struct NewRow<'a> {
    pub new: &'a NewMessage,
    pub content: &'a RowContent,
    pub lane: LaneId,
    /// For a message that is stored under a lease: the lease token, and the provider to try first.
    pub claim: Option<(i64, &'a ProviderName)>,
}

#[derive(Clone, Copy)]
struct InsertOptions {
    /// How long the lease of a message with a `claim` lasts.
    lease: Duration,
    /// How far the time in an id may be from the database's clock.
    max_clock_skew: Duration,
}

/// The rows that exist under the given ids after an insert, including those that an earlier try has stored.
pub type StoredMessages = HashMap<Uuid, StoredRow>;

pub struct StoredRow {
    id: Uuid,
    /// Whether this statement inserted the row. If not, the row already existed.
    pub is_inserted: bool,
    /// For a claimed message, the suppression reasons of its recipients, as
    /// [`read_suppressed`](crate::read_suppressed) takes them.
    pub suppression_reasons: Option<Vec<String>>,
}

/// Why messages were not stored.
pub struct CommitError {
    pub error: StoreError,
    /// Whether the messages may have been committed anyway, because the connection was lost before the reply.
    pub may_be_stored: bool,
    /// Whether the error is transient, so that a retry may succeed soon.
    pub may_succeed_soon: bool,
}

impl Outbox {
    /// Returns the lane of each message. Runs two SQL statements if a lane is not cached yet, otherwise none.
    pub async fn lanes_of(&self, messages: impl IntoIterator<Item = &NewMessage>) -> Result<Vec<LaneId>, StoreError> {
        self.lanes.ids(&self.database.general_pool, messages).await.inspect_err(|_| self.write_health.record(false))
    }

    /// Stores the messages whose idempotency keys are unused, and returns their ids. Skips messages whose id has a time
    /// far from the database's clock, or whose lane is out of date. Runs one SQL statement; a retry stores nothing
    /// twice.
    ///
    /// The intake's commit queue calls this, and takes care of retries and used keys.
    #[boxed]
    pub async fn try_accept_once(&self, rows: &[NewRow<'_>], lease: Duration) -> Result<StoredMessages, CommitError> {
        let stored =
            measured("accept", self.insert(rows, InsertOptions { lease, max_clock_skew: MAX_CLOCK_SKEW })).await;
        self.write_health.record(stored.is_ok());
        stored.map_err(|error| CommitError {
            may_be_stored: is_lost_connection(&error),
            may_succeed_soon: may_succeed_soon(&error),
            error: error.into(),
        })
    }

    /// For tests: like [`Self::try_accept_once`], but with retries, without leases, and for IDs of any time.
    #[doc(hidden)]
    #[boxed]
    pub async fn insert_of_any_time(&self, rows: &[NewRow<'_>]) -> Result<StoredMessages, StoreError> {
        let options = InsertOptions { lease: Duration::ZERO, max_clock_skew: Duration::from_hours(100 * 366 * 24) };
        self.database.hot_path_pool.with_retries("accept", || self.insert(rows, options)).await
    }

    /// Remembers the leases of an insert whose result is unknown. Its messages may have been stored under these leases,
    /// but no dispatcher is sending them, so the leases must be released later. `sent_at` is when the statement was
    /// sent.
    pub fn record_unconfirmed_leases(
        &self,
        lanes: Vec<i32>,
        tokens: Vec<i64>,
        sent_at: OffsetDateTime,
        lease: Duration,
    ) {
        self.unconfirmed.record(lanes, tokens, sent_at, lease);
    }

    /// Inserts the messages whose keys are unused, and returns their ids. Runs one SQL statement; a retry stores
    /// nothing twice.
    async fn insert(&self, rows: &[NewRow<'_>], options: InsertOptions) -> sqlx::Result<StoredMessages> {
        let stored = match rows {
            [row] if row.new.idempotency.is_none() && !row.new.message.sensitive => {
                self.insert_one(row, options).await?
            }
            _ => {
                let database =
                    self.database.hot_path_pool.for_payload_size(rows.iter().map(|row| row.content.bytes.len()).sum());
                insert_many(&database, rows, options).await?
            }
        };
        // An earlier try has stored them all, so this one has written nothing.
        if !stored.is_empty() && stored.values().all(|row| !row.is_inserted) {
            self.try_wait_for_standby().await?;
        }
        self.count_accepted(rows, &stored);
        Ok(stored)
    }

    /// Waits until a synchronous standby, if there is one, has all that was read so far. Call it before confirming a
    /// message that was only found: a commit whose wait was interrupted is visible, although the standby may lack it.
    #[boxed]
    pub async fn wait_for_standby(&self) -> Result<(), StoreError> {
        self.database.general_pool.with_retries("accept", || self.try_wait_for_standby()).await
    }

    async fn try_wait_for_standby(&self) -> sqlx::Result<()> {
        Box::pin(self.database.general_pool.transact(include_str!("wait_for_standby.sql"))).await
    }

    /// Adds the rows that a statement has inserted to the statistics.
    pub(super) fn count_accepted(&self, rows: &[NewRow<'_>], stored: &StoredMessages) {
        let messages = rows.iter().map(|row| &*row.new.message);
        let inserted = messages.filter(|message| stored.get(&message.id.as_uuid()).is_some_and(|row| row.is_inserted));
        self.statistics.count_accepted(&inserted.collect::<Vec<_>>());
    }
}

/// Like [`Outbox::try_accept_once`], within a transaction and for messages without a claim.
pub(super) async fn insert_unclaimed(tx: &mut Tx, rows: &[NewRow<'_>]) -> sqlx::Result<StoredMessages> {
    insert_many(tx, rows, InsertOptions { lease: Duration::ZERO, max_clock_skew: MAX_CLOCK_SKEW }).await
}

async fn insert_many<'e>(
    database: impl PgExecutor<'e>,
    rows: &[NewRow<'_>],
    options: InsertOptions,
) -> sqlx::Result<StoredMessages> {
    let mut columns = MessageColumns::default();
    for row in rows {
        columns.push(row);
    }
    let stored = sqlx::query_file_as!(
        StoredRow,
        "outbox/accept.sql",
        &columns.id,
        &columns.client as _,
        &columns.accepted_at,
        &columns.chain as _,
        &columns.priority as _,
        &columns.unknown_outcome as _,
        &columns.sender as _,
        &columns.recipients,
        &columns.tags,
        &columns.document_type as _,
        &columns.correlation_id as _,
        &columns.traceparent as _,
        &columns.tracestate as _,
        &columns.key as _,
        &columns.fingerprint as _,
        &columns.metadata,
        &columns.lane,
        &columns.send_at,
        &columns.expire_at as _,
        &columns.give_up_at,
        &columns.content_version,
        &columns.token as _,
        &columns.provider as _,
        interval(options.lease),
        interval(options.max_clock_skew),
        &columns.sensitive_ids,
        &columns.size_bytes,
        &columns.key_expires_at as _,
        &columns.redacted_fingerprint as _,
        &columns.to_count,
        &columns.marked_ids,
        Contents(&columns.content) as _
    )
    .fetch_all(database)
    .await?;
    Ok(stored.into_iter().map(|row| (row.id, row)).collect())
}

/// A `bytea[]` that reserves its room among the parameters, which sqlx would otherwise copy each time their buffer
/// grows. It must be the last parameter, or the next one makes the buffer grow again.
struct Contents<'a>(&'a [&'a [u8]]);

impl Type<Postgres> for Contents<'_> {
    fn type_info() -> PgTypeInfo {
        <Vec<Vec<u8>> as Type<Postgres>>::type_info()
    }
}

impl<'q> Encode<'q, Postgres> for Contents<'q> {
    fn encode_by_ref(&self, buffer: &mut PgArgumentBuffer) -> Result<IsNull, BoxDynError> {
        const ARRAY_HEADER_BYTES: usize = 20;
        let element_bytes: usize = self.0.iter().map(|content| size_of::<i32>() + content.len()).sum();
        buffer.reserve(ARRAY_HEADER_BYTES + element_bytes);
        Encode::<Postgres>::encode_by_ref(&self.0, buffer)
    }
}

#[derive(Default)]
struct MessageColumns<'a> {
    id: Vec<Uuid>,
    client: Vec<&'a str>,
    accepted_at: Vec<OffsetDateTime>,
    chain: Vec<&'a str>,
    priority: Vec<&'a str>,
    unknown_outcome: Vec<&'a str>,
    sender: Vec<&'a str>,
    recipients: Vec<String>,
    to_count: Vec<i16>,
    tags: Vec<String>,
    metadata: Vec<Vec<u8>>,
    document_type: Vec<Option<&'a str>>,
    correlation_id: Vec<&'a str>,
    traceparent: Vec<&'a str>,
    tracestate: Vec<&'a str>,
    key: Vec<Option<&'a str>>,
    /// A hash of the request, which tells a duplicate from a different request with the same key.
    fingerprint: Vec<Option<&'a [u8]>>,
    key_expires_at: Vec<Option<OffsetDateTime>>,
    /// For a sensitive email, the fingerprint without its body.
    redacted_fingerprint: Vec<Option<&'a [u8]>>,
    content: Vec<&'a [u8]>,
    content_version: Vec<i16>,
    size_bytes: Vec<i64>,
    lane: Vec<i32>,
    send_at: Vec<OffsetDateTime>,
    /// The client's deadline, after which the message must not be sent.
    expire_at: Vec<Option<OffsetDateTime>>,
    /// When the message reaches `retry.longest_wait`.
    give_up_at: Vec<OffsetDateTime>,
    /// The lease token of a claimed message.
    token: Vec<Option<i64>>,
    provider: Vec<Option<&'a str>>,
    sensitive_ids: Vec<Uuid>,
    /// Those of them that their request or a phrase has marked.
    marked_ids: Vec<Uuid>,
}

impl<'a> MessageColumns<'a> {
    fn push(&mut self, row: &NewRow<'a>) {
        let new = row.new;
        let message = &*new.message;
        self.id.push(message.id.as_uuid());
        self.client.push(message.client.as_str());
        self.accepted_at.push(message.accepted_at);
        self.chain.push(&new.chain);
        self.priority.push(message.priority.as_str());
        self.unknown_outcome.push(message.unknown_outcome.as_str());
        self.sender.push(message.email.from.address.as_str());
        self.recipients.push(join_lines(message.email.recipients().map(|(_, mailbox)| mailbox.address.as_str())));
        self.to_count.push(to_count(&message.email));
        self.tags.push(join_lines(message.email.tags.iter().map(String::as_str)));
        self.metadata.push(Metadata::of(message).encode());
        self.document_type.push(message.email.document_type.as_deref());
        self.correlation_id.push(&message.correlation_id);
        self.traceparent.push(&message.trace.traceparent);
        self.tracestate.push(&message.trace.tracestate);
        let key = new.idempotency.as_ref();
        self.key.push(key.map(|key| key.key.as_str()));
        self.fingerprint.push(key.map(|key| key.fingerprint.as_slice()));
        self.key_expires_at.push(key.and_then(|key| key.lifetime).map(|lifetime| message.accepted_at + lifetime));
        self.redacted_fingerprint
            .push(key.and_then(|key| key.redacted_fingerprint.as_deref()).filter(|_| message.sensitive));
        self.content.push(&row.content.bytes);
        self.content_version.push(row.content.version);
        self.size_bytes.push(row.content.size_bytes as i64);
        self.lane.push(row.lane.as_i32());
        self.send_at.push(new.send_at);
        self.expire_at.push(new.expire_at);
        self.give_up_at.push(new.give_up_at);
        self.token.push(row.claim.map(|(token, _)| token));
        self.provider.push(row.claim.map(|(_, provider)| provider.as_str()));
        if message.sensitive {
            self.sensitive_ids.push(message.id.as_uuid());
        }
        if message.is_marked_itself() {
            self.marked_ids.push(message.id.as_uuid());
        }
    }
}

pub(super) fn to_count(email: &Email) -> i16 {
    i16::try_from(email.to.len()).unwrap_or(i16::MAX)
}

/// Joins a list into one text, one item per line: Postgres has no arrays of arrays of different lengths. Neither
/// addresses nor tags contain control characters.
pub(super) fn join_lines<'a>(list: impl Iterator<Item = &'a str>) -> String {
    list.collect::<Vec<_>>().join("\n")
}

impl Outbox {
    /// Inserts one message that has no idempotency key and is not sensitive, with a simpler statement. Returns its id
    /// if it was stored. A retry stores nothing twice.
    async fn insert_one(&self, row: &NewRow<'_>, options: InsertOptions) -> sqlx::Result<StoredMessages> {
        let new = row.new;
        let message = &*new.message;
        let email = &message.email;
        let (token, provider) = row.claim.map(|(token, provider)| (token, provider.as_str())).unzip();
        let stored = sqlx::query_file_as!(
            StoredRow,
            "outbox/accept_one.sql",
            message.id.as_uuid(),
            message.client.as_str(),
            message.accepted_at,
            &new.chain,
            message.priority.as_str(),
            message.unknown_outcome.as_str(),
            email.from.address.as_str(),
            join_lines(email.recipients().map(|(_, mailbox)| mailbox.address.as_str())),
            join_lines(email.tags.iter().map(String::as_str)),
            email.document_type.as_deref(),
            &message.correlation_id,
            &message.trace.traceparent,
            &message.trace.tracestate,
            &row.content.bytes,
            row.lane.as_i32(),
            new.send_at,
            new.expire_at,
            row.content.version,
            token,
            provider,
            interval(options.lease),
            interval(options.max_clock_skew),
            new.give_up_at,
            row.content.size_bytes as i64,
            Metadata::of(message).encode(),
            to_count(email)
        )
        .fetch_optional(&self.database.hot_path_pool.for_payload_size(row.content.bytes.len()))
        .await?;
        Ok(stored.into_iter().map(|row| (row.id, row)).collect())
    }
}
