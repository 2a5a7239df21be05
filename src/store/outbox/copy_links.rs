//! Reads and writes the links between a message and its copies, and decides which copies conflict.
//! The SQL function `copy_family` decides for whom a copy replaces a message.

use std::collections::{BTreeSet, HashMap};

use postrider_email::message::{MessageId, RecipientIndex};
use postrider_primitives::boxed;
use sqlx::PgExecutor;
use uuid::Uuid;

use super::Outbox;
use crate::{
    NewMessage, StoreError,
    database::Tx,
    day::{Day, id_range, ids_since},
    error::unreadable,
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
    /// Confirmed by an operator who saw this message as the [newest of the family](CopyLinks::newest_of_family). Any
    /// newer copy prevents it, whomever that is for.
    After(MessageId),
}

/// A copy that replaces a message: one of its own, or a later copy of the same original.
pub struct CopyLink {
    /// The id of the copy; `None` if retention has removed it.
    pub copy: Option<MessageId>,
    /// The recipients of the message for whom it does that; `None` for all.
    recipients: Option<Vec<i16>>,
    is_exclusive: bool,
    /// The message that it is a copy of.
    first: Uuid,
}

/// The copies and the originals of some messages, keyed by the id of the message.
#[derive(Default)]
pub struct CopyLinks {
    copies: HashMap<Uuid, Vec<CopyLink>>,
    originals: HashMap<Uuid, MessageId>,
    /// For each message of these families, the persons that its recipients stand for. Without an entry, they are the
    /// same indexes.
    persons: HashMap<Uuid, Vec<i16>>,
}

/// A copy that was sent for one recipient of a message.
pub struct RecipientCopy {
    /// The copy, and the index of that person among its recipients; `None` if retention has removed it.
    pub copy: Option<(MessageId, RecipientIndex)>,
    /// The same for the message that it is a copy of.
    pub first: Option<(MessageId, RecipientIndex)>,
}

impl CopyLinks {
    /// Finds a copy that prevents another copy of `first` of this kind for these recipients.
    pub fn conflict(&self, first: MessageId, kind: CopyKind, recipients: &[RecipientIndex]) -> Option<&CopyLink> {
        self.copies.get(&first.as_uuid())?.iter().find(|link| link.conflicts_with(kind, recipients))
    }

    /// Whether a copy takes the place of the message for this recipient.
    pub fn is_sent_again(&self, message: MessageId, recipient: RecipientIndex) -> bool {
        self.conflict(message, CopyKind::Exclusive, &[recipient]).is_some()
    }

    /// The copies that take the place of the message for this recipient, oldest first.
    pub fn copies_for(&self, message: MessageId, recipient: RecipientIndex) -> Vec<RecipientCopy> {
        let own_persons = self.persons.get(&message.as_uuid());
        let person = own_persons.and_then(|persons| persons.get(usize::from(recipient.0)));
        let person = person.map_or(recipient, |person| RecipientIndex(person.unsigned_abs()));
        let links = self.copies.get(&message.as_uuid()).into_iter().flatten();
        let copies = links.filter(|link| link.is_for_any(&[recipient])).map(|link| RecipientCopy {
            copy: link.copy.and_then(|copy| self.locate(copy.as_uuid(), person)),
            first: self.locate(link.first, person),
        });
        copies.collect()
    }

    /// The latest copy that takes the place of the message for one of these recipients.
    pub fn latest_copy(&self, message: MessageId, recipients: &[RecipientIndex]) -> Option<MessageId> {
        let links = self.copies.get(&message.as_uuid())?.iter();
        links.filter(|link| link.is_for_any(recipients)).filter_map(|link| link.copy).max()
    }

    /// The newest copy of the same original, or the message itself if there is none.
    pub fn newest_of_family(&self, message: MessageId) -> MessageId {
        let links = self.copies.get(&message.as_uuid()).into_iter().flatten();
        links.filter_map(|link| link.copy).max().unwrap_or(message)
    }

    /// The distinct copies of these families that are kept, and the originals of the messages that are copies.
    pub fn relatives(&self) -> Vec<MessageId> {
        let mut ids: BTreeSet<MessageId> = self.copies.values().flatten().filter_map(|link| link.copy).collect();
        let originals = self.originals.iter().filter(|(member, original)| **member != original.as_uuid());
        ids.extend(originals.map(|(_, original)| *original));
        ids.into_iter().collect()
    }

    /// Finds the recipient that stands for a person in a message.
    fn locate(&self, message: Uuid, person: RecipientIndex) -> Option<(MessageId, RecipientIndex)> {
        let id = MessageId::from_uuid(message).ok()?;
        let Some(persons) = self.persons.get(&message) else { return Some((id, person)) };
        let (index, _) = (0..).zip(persons).find(|(_, listed)| listed.unsigned_abs() == person.0)?;
        Some((id, RecipientIndex(index)))
    }

    /// If the message is a copy, the message that its client has sent.
    pub fn original_of(&self, message: MessageId) -> Option<MessageId> {
        self.originals.get(&message.as_uuid()).copied().filter(|original| *original != message)
    }
}

impl CopyLink {
    fn conflicts_with(&self, kind: CopyKind, recipients: &[RecipientIndex]) -> bool {
        match kind {
            CopyKind::Exclusive => self.is_for_any(recipients),
            CopyKind::Single => self.is_exclusive && self.is_for_any(recipients),
            CopyKind::Redirected => false,
            CopyKind::After(newest) => self.copy.is_some_and(|copy| copy > newest),
        }
    }

    fn is_for_any(&self, recipients: &[RecipientIndex]) -> bool {
        let Some(linked) = &self.recipients else { return true };
        linked.iter().any(|index| recipients.contains(&RecipientIndex(index.unsigned_abs())))
    }
}

/// Runs one SQL statement.
pub(super) async fn read<'e>(database: impl PgExecutor<'e>, messages: &[MessageId]) -> sqlx::Result<CopyLinks> {
    let ids: Vec<Uuid> = messages.iter().map(|id| id.as_uuid()).collect();
    let rows = sqlx::query!(
        r#"
        select member as "member!", id, first_id, is_exclusive as "is_exclusive!", replaces, persons
        from unnest($1::uuid[]) as member
        cross join copy_family_with_persons(member)
        order by id nulls first
        "#,
        &ids
    )
    .fetch_all(database)
    .await?;
    let mut links = CopyLinks::default();
    for row in rows {
        let id = row.id.and_then(|id| MessageId::from_uuid(id).ok());
        links.persons.extend(row.id.zip(row.persons));
        if let Some(first) = row.first_id {
            let link = CopyLink { copy: id, recipients: row.replaces, is_exclusive: row.is_exclusive, first };
            links.copies.entry(row.member).or_default().push(link);
        } else {
            links.originals.extend(id.map(|original| (row.member, original)));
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
    /// Reads which copies replace these messages. Runs one SQL statement.
    #[boxed]
    pub async fn copy_links(&self, first_ids: &[MessageId]) -> Result<CopyLinks, StoreError> {
        self.database.general_pool.with_retries("query", || read(&self.database.general_pool, first_ids)).await
    }

    /// The recipients of these messages whose bounce the job for `policy.resend_blocked` has yet to read, or that wait in
    /// its queue. Runs one SQL statement.
    #[boxed]
    pub async fn awaiting_copy(&self, messages: &[MessageId]) -> Result<Vec<(MessageId, RecipientIndex)>, StoreError> {
        let ids: Vec<Uuid> = messages.iter().map(|id| id.as_uuid()).collect();
        let statement =
            || sqlx::query_file!("events/blocked/awaiting.sql", &ids).fetch_all(&self.database.general_pool);
        let mut awaiting = Vec::new();
        for row in self.database.general_pool.with_retries("query", statement).await? {
            let id = MessageId::from_uuid(row.message_id).map_err(unreadable)?;
            awaiting.push((id, RecipientIndex(row.recipient_index.unsigned_abs())));
        }
        Ok(awaiting)
    }

    /// The other failed messages of this one's family that copies replace for all their unsent recipients. One that may
    /// have been sent is left out. Runs one SQL statement.
    #[boxed]
    pub async fn replaced_relatives(&self, message: MessageId) -> Result<Vec<MessageId>, StoreError> {
        let statement = || {
            sqlx::query_scalar!(
                r#"
                select family.id as "id!"
                from copy_family($1) as family
                where family.id <> $1
                    and (select failed_at is not null and unknown_since is null from pending where id = family.id)
                    and unsent_without_copy(family.id) = '{}'
                "#,
                message.as_uuid()
            )
            .fetch_all(&self.database.general_pool)
        };
        let ids = self.database.general_pool.with_retries("query", statement).await?;
        Ok(ids.into_iter().filter_map(|id| MessageId::from_uuid(id).ok()).collect())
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
            tracing::info!(count, "copies were canceled, because their first emails have arrived");
        }
        Ok(())
    }
}
