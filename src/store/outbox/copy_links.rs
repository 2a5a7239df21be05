//! Reads and writes the links between a message and its copies, and decides which copies conflict.
//! The SQL function `copy_family` decides for whom a copy replaces a message.

use std::{
    collections::{BTreeMap, BTreeSet, HashMap, HashSet},
    iter,
};

use postrider_email::{
    delivery::History,
    message::{MessageId, RecipientIndex},
};
use postrider_primitives::boxed;
use sqlx::PgExecutor;
use uuid::Uuid;

use super::Outbox;
use crate::{Change, NewMessage, StoreError, database::Tx};

pub struct NewCopy {
    /// The copy itself. It must have an idempotency key, because the link refers to it by that key.
    pub new: NewMessage,
    /// The first message: the one that is copied.
    pub first: MessageId,
    /// The recipients of the first message that this copy goes to.
    pub recipients: Vec<RecipientIndex>,
    /// Whether a bulk or automatic resend has made it. Such a copy is only for an email that has not arrived.
    pub is_exclusive: bool,
    /// The copies that the caller has taken into account. Any other copy for one of the recipients prevents this one.
    pub known: BTreeSet<MessageId>,
    /// The [revisions](History::revision) of the first message and its relatives, as the caller has read them. If one has
    /// changed since, that prevents this copy too.
    pub revisions: BTreeMap<MessageId, usize>,
}

/// A copy that replaces a message: one of its own, or a later copy of the same original.
struct CopyLink {
    /// The id of the copy; `None` if retention has removed it.
    copy: Option<MessageId>,
    /// The recipients of the message for whom it does that; `None` for all.
    recipients: Option<Vec<i16>>,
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
    /// For each copy of these families but the extra ones, the message that it is a copy of.
    firsts: HashMap<Uuid, Uuid>,
    /// The extra copies of these families.
    extras: HashSet<Uuid>,
}

/// A copy that was sent for one recipient of a message.
pub struct RecipientCopy {
    /// The copy, and the index of that person among its recipients; `None` if retention has removed it.
    pub copy: Option<(MessageId, RecipientIndex)>,
    /// The same for the message that it is a copy of.
    pub first: Option<(MessageId, RecipientIndex)>,
}

/// The tries before and after a message, oldest first.
pub struct OtherTries {
    pub earlier: Vec<(MessageId, RecipientIndex)>,
    pub later: Vec<(MessageId, RecipientIndex)>,
}

impl CopyLinks {
    /// Finds a copy of `first` for one of these recipients that is not among the `known` ones.
    pub fn conflict(
        &self,
        first: MessageId,
        recipients: &[RecipientIndex],
        known: &BTreeSet<MessageId>,
    ) -> Option<MessageId> {
        let mut copies = self.of(first).filter(|link| link.is_for_any(recipients)).filter_map(|link| link.copy);
        copies.find(|copy| !known.contains(copy))
    }

    /// All copies of the message's original that are kept.
    pub fn family(&self, message: MessageId) -> BTreeSet<MessageId> {
        self.of(message).filter_map(|link| link.copy).collect()
    }

    /// The copies that were made of the message itself, and are kept.
    pub(super) fn direct_copies(&self, message: MessageId) -> impl Iterator<Item = MessageId> {
        self.of(message).filter(move |link| link.first == message.as_uuid()).filter_map(|link| link.copy)
    }

    /// Whether a copy takes the place of the message for this recipient.
    pub fn is_sent_again(&self, message: MessageId, recipient: RecipientIndex) -> bool {
        self.of(message).any(|link| link.is_for_any(&[recipient]))
    }

    /// The recipients for whom a copy takes the place of the message.
    pub fn copied(&self, message: MessageId, history: History<'_>) -> Vec<RecipientIndex> {
        history.recipients().filter(|recipient| self.is_sent_again(message, *recipient)).collect()
    }

    /// The copies that take the place of the message for this recipient, oldest first.
    pub fn copies_for(&self, message: MessageId, recipient: RecipientIndex) -> Vec<RecipientCopy> {
        let person = self.person(message, recipient);
        let copies = self.of(message).filter(|link| link.is_for_any(&[recipient])).map(|link| RecipientCopy {
            copy: link.copy.and_then(|copy| self.locate(copy.as_uuid(), person)),
            first: self.locate(link.first, person),
        });
        copies.collect()
    }

    /// The other tries to send the email to this recipient, including canceled ones. Each has the index of that person.
    pub fn other_tries(&self, message: MessageId, recipient: RecipientIndex) -> OtherTries {
        let source = self.source(message.as_uuid());
        let copies = self.of(message).filter_map(|link| link.copy).map(MessageId::as_uuid);
        let tries = iter::once(source).chain(copies.filter(|copy| *copy != source && self.source(*copy) == source));
        let mut tries = tries.filter_map(|id| self.locate(id, self.person(message, recipient)));
        let earlier = tries.by_ref().take_while(|(id, _)| *id != message).collect();
        OtherTries { earlier, later: tries.collect() }
    }

    /// The latest copy that takes the place of the message for one of these recipients.
    pub fn latest_copy(&self, message: MessageId, recipients: &[RecipientIndex]) -> Option<MessageId> {
        self.of(message).filter(|link| link.is_for_any(recipients)).filter_map(|link| link.copy).max()
    }

    /// The newest copy of the same original, or the message itself if there is none.
    pub fn newest_of_family(&self, message: MessageId) -> MessageId {
        self.family(message).pop_last().unwrap_or(message)
    }

    /// The distinct copies of these families that are kept, and the originals of the messages that are copies.
    pub fn relatives(&self) -> Vec<MessageId> {
        let mut ids: BTreeSet<MessageId> = self.copies.values().flatten().filter_map(|link| link.copy).collect();
        let originals = self.originals.iter().filter(|(member, original)| **member != original.as_uuid());
        ids.extend(originals.map(|(_, original)| *original));
        ids.into_iter().collect()
    }

    /// Whether a message of these families counts for nobody: it is an extra copy, or a further try of one.
    pub fn is_extra(&self, message: MessageId) -> bool {
        self.extras.contains(&self.source(message.as_uuid()))
    }

    fn of(&self, message: MessageId) -> impl Iterator<Item = &CopyLink> {
        self.copies.get(&message.as_uuid()).into_iter().flatten()
    }

    /// The original, or the extra copy, of which the message is a further try.
    fn source(&self, message: Uuid) -> Uuid {
        self.firsts.get(&message).map_or(message, |first| self.source(*first))
    }

    /// The person whom a recipient stands for, as an index into the recipients of the [source](Self::source).
    fn person(&self, message: MessageId, recipient: RecipientIndex) -> RecipientIndex {
        let person = self.persons.get(&message.as_uuid()).and_then(|persons| persons.get(usize::from(recipient.0)));
        person.map_or(recipient, |person| RecipientIndex(person.unsigned_abs()))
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
    fn is_for_any(&self, recipients: &[RecipientIndex]) -> bool {
        let Some(linked) = &self.recipients else { return true };
        linked.iter().any(|index| recipients.contains(&RecipientIndex(index.unsigned_abs())))
    }
}

pub(super) fn failed_among(changes: &[Change]) -> Vec<MessageId> {
    let failed = changes.iter().filter(|change| change.message.row.status.is_failed());
    failed.filter_map(|change| MessageId::from_uuid(change.id).ok()).collect()
}

/// Runs at most one SQL statement.
pub(super) async fn read<'e>(database: impl PgExecutor<'e>, messages: &[MessageId]) -> sqlx::Result<CopyLinks> {
    if messages.is_empty() {
        return Ok(CopyLinks::default());
    }
    let ids: Vec<Uuid> = messages.iter().map(|id| id.as_uuid()).collect();
    let rows = sqlx::query!(
        r#"
        select
            member as "member!", id, first_id, replaces, persons,
            -- A link of an early version has no recipients, and then no persons either.
            first_id is not null and persons is null and (
                select recipients = '{}'
                from idempotency
                join copy_link on (copy_link.client, idempotency_key) = (idempotency.client, key)
                where message_id = family.id
                limit 1
            ) is true as "is_extra!"
        from unnest($1::uuid[]) as member
        cross join copy_family_with_persons(member) as family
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
            links.firsts.extend(row.id.filter(|_| !row.is_extra).map(|copy| (copy, first)));
            links.extras.extend(row.id.filter(|_| row.is_extra));
            let link = CopyLink { copy: id, recipients: row.replaces, first };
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
    let are_exclusive: Vec<bool> = copies.iter().map(|copy| copy.is_exclusive).collect();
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
        let (ids, pool) = (super::change::uuids(messages), &self.database.general_pool);
        pool.with_retries("query", || awaiting(pool, &ids)).await
    }
}

/// As [`Outbox::awaiting_copy`]. Runs at most one SQL statement.
pub(crate) async fn awaiting(
    database: impl sqlx::PgExecutor<'_>,
    ids: &[Uuid],
) -> sqlx::Result<Vec<(MessageId, RecipientIndex)>> {
    if ids.is_empty() {
        return Ok(Vec::new());
    }
    let rows = sqlx::query_file!("events/blocked/awaiting.sql", ids).fetch_all(database).await?.into_iter();
    let recipient = |id, index: i16| Some((MessageId::from_uuid(id).ok()?, RecipientIndex(index.unsigned_abs())));
    Ok(rows.filter_map(|row| recipient(row.message_id, row.recipient_index)).collect())
}
