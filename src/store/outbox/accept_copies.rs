//! Stores copies of messages, each with a link to its first message, so that no recipient gets a second copy by
//! mistake. The same transaction cancels the failed messages whose place the copies take.
//!
//! Every process takes the same advisory lock before it reads the links, since two resends can be for overlapping sets of
//! recipients, which no idempotency key rules out. It then locks the messages of each family, and checks that none was
//! retried, canceled, confirmed or erased since the caller has read it.
//!
//! Copies use neither the queue in which incoming emails wait for a group commit, nor the express path. So they do not
//! compete with incoming emails for either.

use std::collections::HashMap;

use futures_util::future::try_join_all;
use postrider_email::{delivery::Event, message::MessageId};
use postrider_primitives::boxed;

use super::{
    Outbox,
    accept::{NewRow, StoredMessages, insert_unclaimed},
    change, content,
    copy_links::{self, NewCopy},
};
use crate::{
    AcceptResult, Change, CopyLinks, Extent, LaneId, Mode, NewMessage, StoreError,
    database::{BY_INDEX, Tx, transaction::COPIES_LOCK},
    day::spans,
};

/// The result of storing a [`NewCopy`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum CopyResult {
    Stored {
        id: MessageId,
        lane: LaneId,
    },
    /// An identical request with the same key has already stored this copy.
    Duplicate(MessageId),
    /// A different request with the same key has already stored this copy.
    KeyReused(MessageId),
    /// Another copy for one of the same recipients prevents this one.
    Conflict(MessageId),
    /// The first message or one of its copies has changed since the caller read it.
    Changed,
}

/// The copies that were refused, each with the cause.
type Conflicts = HashMap<MessageId, CopyResult>;

impl Outbox {
    /// Stores copies of different messages, and returns the result of each, in their order. Runs two statements for
    /// their lanes, one transaction for those of a month, and further statements if a key was used before.
    #[boxed]
    pub async fn accept_copies(&self, copies: &[NewCopy]) -> Result<Vec<CopyResult>, StoreError> {
        if copies.is_empty() {
            return Ok(Vec::new());
        }
        let messages: Vec<&NewMessage> = copies.iter().map(|copy| &copy.new).collect();
        let lanes = self.read_lanes_of(&messages).await?;
        let mut packing = Vec::new();
        for new in &messages {
            packing.push(self.pack(new.message.id, content::encode_message(&new.message)));
        }
        let contents = try_join_all(packing).await?;
        let rows: Vec<NewRow<'_>> = (0..copies.len())
            .map(|index| NewRow { new: messages[index], content: &contents[index], lane: lanes[index], claim: None })
            .collect();
        let (mut stored, mut conflicts) = (StoredMessages::new(), Conflicts::new());
        for span in spans(copies.iter().zip(rows.iter().copied()), |(copy, _)| copy.first.as_uuid()) {
            let (copies, rows): (Vec<&NewCopy>, Vec<NewRow<'_>>) = span.items.into_iter().unzip();
            let of_span =
                self.database.general_pool.with_retries("accept", || self.commit_copies(&copies, &rows)).await?;
            stored.extend(of_span.0);
            conflicts.extend(of_span.1);
        }
        if stored.values().any(|row| !row.is_inserted) {
            self.wait_for_standby().await?;
        }
        self.count_accepted(&rows, &stored);

        // A delivery may have been reported after the recipients were chosen, and before the copy could be seen.
        let exclusive = copies.iter().filter(|copy| copy.is_exclusive);
        let first_ids: Vec<_> = exclusive.map(|copy| copy.first.as_uuid()).collect();
        if let Err(error) = self.cancel_needless_copies(&first_ids).await {
            tracing::warn!(%error, "copies were not compared with the latest delivery events");
        }

        let mut results = Vec::new();
        for row in &rows {
            let id = row.new.message.id;
            results.push(match conflicts.get(&id) {
                Some(refusal) => *refusal,
                None if stored.contains_key(&id.as_uuid()) => CopyResult::Stored { id, lane: row.lane },
                None => self.resolve_copy(row).await?,
            });
        }
        Ok(results)
    }

    /// Stores the copies that have no conflict, and their links. A retry after a lost reply stores nothing twice.
    async fn commit_copies(
        &self,
        copies: &[&NewCopy],
        rows: &[NewRow<'_>],
    ) -> sqlx::Result<(StoredMessages, Conflicts)> {
        let first_ids: Vec<MessageId> = copies.iter().map(|copy| copy.first).collect();
        let database =
            self.database.general_pool.for_payload_size(rows.iter().map(|row| row.content.row_bytes()).sum());
        let lock = format!("{BY_INDEX} select pg_advisory_xact_lock({COPIES_LOCK});");
        let mut tx = database.begin(&lock).await?;
        let links = copy_links::read(&mut tx, &first_ids).await?;
        let members = change::distinct(&change::uuids(&[first_ids, links.relatives()].concat()));
        change::lock(&mut tx, &members).await?;
        let mut members = change::read(&mut tx, &members, Extent::History).await?;

        let (mut allowed, mut conflicts) = (Vec::new(), Conflicts::new());
        for (copy, row) in copies.iter().zip(rows) {
            match refusal(copy, &links, &members) {
                Some(refusal) => drop(conflicts.insert(copy.new.message.id, refusal)),
                None => allowed.push(*row),
            }
        }
        let stored = insert_unclaimed(&mut tx, &allowed).await?;
        let linked: Vec<&NewCopy> =
            copies.iter().copied().filter(|copy| stored.contains_key(&copy.new.message.id.as_uuid())).collect();
        copy_links::insert(&mut tx, &linked).await?;
        give_way(&mut tx, &mut members).await?;
        self.commit(tx, &mut members, Mode::Write).await?;
        self.trace_ends(&members);
        Ok((stored, conflicts))
    }

    /// Cancels those of these failed messages whose place copies have taken. That can come about after the copies were
    /// made, as when another recipient is confirmed.
    #[boxed]
    pub async fn cancel_replaced(&self, ids: &[MessageId]) -> Result<(), StoreError> {
        for ids in &change::batches(&change::uuids(ids)) {
            let transaction = || async {
                let (mut tx, mut changes) = change::begin(&self.database, ids, Mode::Write, Extent::History).await?;
                give_way(&mut tx, &mut changes).await?;
                self.commit(tx, &mut changes, Mode::Write).await?;
                self.trace_ends(&changes);
                Ok(())
            };
            self.database.general_pool.with_retries("cancel", transaction).await?;
        }
        Ok(())
    }

    /// Finds out why a copy was not inserted although it conflicts with no link.
    async fn resolve_copy(&self, row: &NewRow<'_>) -> Result<CopyResult, StoreError> {
        match self.resolve_duplicates(&[row.new]).await?.pop().flatten() {
            Some(AcceptResult::New) => Ok(CopyResult::Stored { id: row.new.message.id, lane: row.lane }),
            Some(AcceptResult::Duplicate { id, .. }) => Ok(CopyResult::Duplicate(id)),
            Some(AcceptResult::KeyReused { id } | AcceptResult::BodyRemoved { id }) => Ok(CopyResult::KeyReused(id)),
            None => {
                // No message owns the key. Either the key has become free since the insert, or the insert skipped the
                // copy because this process's clock is far from the database's. Correct the clock for the next try.
                self.database.measure_clock().await?;
                Err(StoreError::Unavailable("the clock or an idempotency key has changed; try again".into()))
            }
        }
    }
}

/// Why a copy must not be stored, if there is a reason.
fn refusal(copy: &NewCopy, links: &CopyLinks, members: &[Change]) -> Option<CopyResult> {
    // An earlier try of this call has stored it.
    if links.family(copy.first).contains(&copy.new.message.id) {
        return None;
    }
    if let Some(other) = links.conflict(copy.first, &copy.recipients, &copy.known) {
        return Some(CopyResult::Conflict(other));
    }
    let is_erased = change::find(members, copy.first).is_none_or(|first| first.message.is_erased);
    let has_changed = copy.revisions.iter().any(|(id, seen)| {
        change::find(members, *id).is_some_and(|member| member.message.history().revision() != *seen)
    });
    (is_erased || has_changed).then_some(CopyResult::Changed)
}

/// Tells the failed ones among these locked messages for whom they have a copy.
async fn give_way(tx: &mut Tx, members: &mut [Change]) -> sqlx::Result<()> {
    let failed = copy_links::failed_among(members);
    let links = copy_links::read(tx, &failed).await?;
    for id in failed {
        if let Some(member) = change::position(members, id.as_uuid()).map(|index| &mut members[index]) {
            member.apply(Event::Copied(&links.copied(id, member.message.history())));
        }
    }
    Ok(())
}
