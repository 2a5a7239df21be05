//! Reads and writes the links between a message and its copies, and decides which copies conflict.
//! `manage/status.sql` reads the links too.

use std::collections::HashMap;

use postrider_email::message::{MessageId, RecipientIndex};
use postrider_monitoring::telemetry::log;
use sqlx::PgExecutor;
use uuid::Uuid;

use super::Outbox;
use crate::{
    NewMessage, StoreError,
    database::Tx,
    day::{Day, id_range, ids_since},
};

pub struct NewCopy {
    /// The copy itself. It must have an idempotency key, because the link refers to it by that key.
    pub new: NewMessage,
    /// The first message: the one that is copied.
    pub first: MessageId,
    /// The recipients of the first message that this copy goes to.
    pub recipients: Vec<RecipientIndex>,
    pub kind: CopyKind,
}

/// The kind of a copy. It determines whether the copy conflicts with another copy for the same recipient.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum CopyKind {
    /// Made by a bulk resend or automatically. Any earlier copy prevents it, and it prevents later `Single` and
    /// `Exclusive` copies.
    Exclusive,
    /// Requested for one message, which an operator may do more than once. Only an earlier `Exclusive` copy prevents
    /// it.
    Single,
    /// Sent to a different address, which has not received the email. It conflicts with no earlier copy.
    Redirected,
}

/// The link from a first message to one of its stored copies.
pub struct CopyLink {
    /// The id of the copy; `None` if retention has removed it.
    pub copy: Option<MessageId>,
    /// The recipients of the copy. `None` if an older version made the copy, which then counts for all recipients.
    recipients: Option<Vec<i16>>,
    is_exclusive: bool,
}

/// The links of some messages to their copies, keyed by the id of the first message.
#[derive(Default)]
pub struct CopyLinks(HashMap<Uuid, Vec<CopyLink>>);

impl CopyLinks {
    /// Finds a copy of `first` that prevents another copy of this kind for these recipients.
    pub fn conflict(&self, first: MessageId, kind: CopyKind, recipients: &[RecipientIndex]) -> Option<&CopyLink> {
        self.0.get(&first.as_uuid())?.iter().find(|link| link.conflicts_with(kind) && link.is_for_any(recipients))
    }
}

impl CopyLink {
    fn conflicts_with(&self, kind: CopyKind) -> bool {
        match kind {
            CopyKind::Exclusive => true,
            CopyKind::Single => self.is_exclusive,
            CopyKind::Redirected => false,
        }
    }

    fn is_for_any(&self, recipients: &[RecipientIndex]) -> bool {
        let Some(linked) = &self.recipients else { return true };
        linked.iter().any(|index| recipients.contains(&RecipientIndex(index.unsigned_abs())))
    }
}

/// Reads the links to the copies of these messages, except for canceled copies. Runs one SQL statement.
///
/// A `CANCELED` copy is left out because no provider can have received it, and nothing can retry it. But a canceled
/// copy that was itself copied is included. `manage/list/summaries.sql` has the same rule.
pub(super) async fn read<'e>(database: impl PgExecutor<'e>, first_ids: &[MessageId]) -> sqlx::Result<CopyLinks> {
    let ids: Vec<Uuid> = first_ids.iter().map(|id| id.as_uuid()).collect();
    let rows = sqlx::query!(
        r#"
        select
            link.first_id as "first_id!", link.recipients as "recipients?", link.is_exclusive as "is_exclusive!",
            stored.message_id as "copy_id?"
        from copy_link as link
        -- `limit 1` forces an index lookup for each link.
        left join lateral (
            select message_id
            from idempotency
            where idempotency.client = link.client
                and idempotency.key = link.idempotency_key
            limit 1
        ) as stored on true
        left join lateral (
            select event.message_id
            from event
            where event.message_id = stored.message_id
                and event.status = 'CANCELED'
                and not exists (select from copy_link as further where further.first_id = stored.message_id)
            limit 1
        ) as canceled on true
        where link.first_id = any ($1::uuid[])
            and canceled.message_id is null
        "#,
        &ids
    )
    .fetch_all(database)
    .await?;
    let mut links = CopyLinks::default();
    for row in rows {
        // Skip a link that has neither a copy nor recipients. It comes from an older version, which writes the link
        // first and may then fail to store the copy.
        if row.copy_id.is_some() || row.recipients.is_some() {
            let copy = row.copy_id.and_then(|id| MessageId::from_uuid(id).ok());
            let link = CopyLink { copy, recipients: row.recipients, is_exclusive: row.is_exclusive };
            links.0.entry(row.first_id).or_default().push(link);
        }
    }
    Ok(links)
}

/// Stores the links of the copies that this transaction has inserted. Runs one SQL statement.
pub(super) async fn insert(tx: &mut Tx, copies: &[&NewCopy]) -> sqlx::Result<()> {
    let clients: Vec<&str> = copies.iter().map(|copy| copy.new.message.client.as_str()).collect();
    let keys: Vec<Option<&str>> =
        copies.iter().map(|copy| copy.new.idempotency.as_ref().map(|key| key.key.as_str())).collect();
    let first_ids: Vec<Uuid> = copies.iter().map(|copy| copy.first.as_uuid()).collect();
    let recipients: Vec<String> = copies.iter().map(|copy| join_indexes(&copy.recipients)).collect();
    let are_exclusive: Vec<bool> = copies.iter().map(|copy| copy.kind == CopyKind::Exclusive).collect();
    sqlx::query!(
        "
        insert into copy_link (client, idempotency_key, first_id, recipients, is_exclusive)
        select client, key, first_id, string_to_array(recipients, ',')::smallint[], is_exclusive
        from unnest($1::text[], $2::text[], $3::uuid[], $4::text[], $5::boolean[])
            as link (client, key, first_id, recipients, is_exclusive)
        on conflict do nothing
        ",
        &clients as _,
        &keys as _,
        &first_ids,
        &recipients,
        &are_exclusive
    )
    .execute(tx)
    .await?;
    Ok(())
}

/// Joins the indexes with commas, because Postgres has no arrays of arrays of different lengths.
fn join_indexes(recipients: &[RecipientIndex]) -> String {
    recipients.iter().map(|index| index.0.to_string()).collect::<Vec<_>>().join(",")
}

impl Outbox {
    /// Reads the links to the copies of these messages, leaving out the same canceled copies as `read`. Runs one SQL
    /// statement.
    pub async fn copy_links(&self, first_ids: &[MessageId]) -> Result<CopyLinks, StoreError> {
        self.database.general_pool.with_retries("query", || read(&self.database.general_pool, first_ids)).await
    }

    /// Keeps the copies of these distinct messages from recipients who have received the email since the copy was made.
    /// A copy without another recipient is canceled. Runs one SQL statement, and another one to cancel.
    pub(crate) async fn cancel_needless_copies(&self, first_ids: &[Uuid]) -> Result<(), StoreError> {
        if first_ids.is_empty() {
            return Ok(());
        }
        let (min_id, max_id) = ids_since(Day::from_id(id_range(first_ids).0).start(), self.database.clock.now());
        let statement = || {
            sqlx::query_file_scalar!("outbox/needless_copies.sql", first_ids, min_id, max_id)
                .fetch_all(&self.database.general_pool)
        };
        let needless = self.database.general_pool.with_retries("cancel", statement).await?;
        let ids: Vec<MessageId> = needless.into_iter().filter_map(|id| MessageId::from_uuid(id).ok()).collect();
        if !ids.is_empty() {
            let count = self.cancel_many(&ids).await?.len();
            log::info!(count, "copies were canceled, because their first emails have arrived");
        }
        Ok(())
    }
}
