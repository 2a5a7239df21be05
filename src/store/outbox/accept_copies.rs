//! Stores copies of messages, each with a link to its first message, so that no recipient gets a second copy by
//! mistake.
//!
//! Every process takes the same advisory lock before it reads the links and stores copies. Copies use neither the queue
//! in which incoming emails wait for a group commit, nor the express path. So they do not compete with incoming emails
//! for either. The lock is needed because two resends can be for overlapping sets of recipients, which no idempotency key
//! rules out.

use std::collections::HashMap;

use futures_util::future::try_join_all;
use postrider_email::message::MessageId;
use postrider_primitives::boxed;

use super::{
    Outbox,
    accept::{NewRow, StoredMessages, insert_unclaimed},
    content,
    copy_links::{self, NewCopy},
};
use crate::{AcceptResult, LaneId, NewMessage, StoreError, database::transaction::COPIES_LOCK};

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
}

/// Maps each rejected copy to the earlier copy that it conflicts with.
type Conflicts = HashMap<MessageId, MessageId>;

impl Outbox {
    /// Stores copies of different messages, and returns the result of each, in their order. Runs two statements for
    /// their lanes, one transaction, and further statements if a key was used before.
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
        let (stored, conflicts) =
            self.database.general_pool.with_retries("accept", || self.commit_copies(copies, &rows)).await?;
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
                Some(earlier) => CopyResult::Conflict(*earlier),
                None if stored.contains_key(&id.as_uuid()) => CopyResult::Stored { id, lane: row.lane },
                None => self.resolve_copy(row).await?,
            });
        }
        Ok(results)
    }

    /// Stores the copies that have no conflict, and their links. A retry after a lost reply stores nothing twice.
    async fn commit_copies(
        &self,
        copies: &[NewCopy],
        rows: &[NewRow<'_>],
    ) -> sqlx::Result<(StoredMessages, Conflicts)> {
        let first_ids: Vec<MessageId> = copies.iter().map(|copy| copy.first).collect();
        let database =
            self.database.general_pool.for_payload_size(rows.iter().map(|row| row.content.row_bytes()).sum());
        let lock = format!("select pg_advisory_xact_lock({COPIES_LOCK});");
        let mut tx = database.begin(&lock).await?;
        let links = copy_links::read(&mut tx, &first_ids).await?;

        let (mut allowed, mut conflicts) = (Vec::new(), Conflicts::new());
        for (copy, row) in copies.iter().zip(rows) {
            let id = copy.new.message.id;
            match links.conflict(copy.first, &copy.recipients, &copy.known) {
                // A link to this same copy is no conflict: an earlier try of this call stored it.
                Some(other) if other != id => {
                    conflicts.insert(id, other);
                }
                _ => allowed.push(*row),
            }
        }
        let stored = insert_unclaimed(&mut tx, &allowed).await?;
        let linked: Vec<&NewCopy> =
            copies.iter().filter(|copy| stored.contains_key(&copy.new.message.id.as_uuid())).collect();
        copy_links::insert(&mut tx, &linked).await?;
        tx.commit().await?;
        Ok((stored, conflicts))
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
