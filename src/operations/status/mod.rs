//! Finds a message by its ID or an alias, and describes its status. Callers and operators get the same answer. An alias
//! is the ID of a duplicate request, which refers to the original message.

mod banner;
mod copies;
mod departure;
mod fate;
mod headline;
mod history;
pub(crate) mod pending_reason;
mod provider_answers;
mod reason;
mod result;
mod summary;
mod unsent;

use std::{
    collections::{BTreeSet, HashMap, HashSet},
    time::Duration,
};

use postrider_config::Retention;
use postrider_email::message::{ClientId, MessageId};
use postrider_monitoring::wording;
use postrider_primitives::boxed;
use postrider_shared_health::registry::ProviderRegistry;
use postrider_store::{MessageStatus, Outbox, ShortHistories, StoreError};
use time::OffsetDateTime;

pub use banner::Banner;
pub(crate) use copies::blocking_bounce;
pub use copies::{Copies, Tries};
pub use departure::Departure;
pub(crate) use fate::OwnFates;
pub use fate::{Fate, RecipientFate, recipient_fates};
pub use headline::Headline;
pub(crate) use history::sending_provider;
pub use history::{HistoryItem, Recipient, history, recipients};
pub use postrider_email::delivery::EmailResult;
pub(crate) use provider_answers::{ProviderAnswer, ProviderAnswers, WaitCause};
pub use reason::NotArrivedReason;
pub use result::{DecidingCopy, MessageResult, RecipientEmailResult};
pub(crate) use result::{deciding_recipient, own_results};
pub use summary::{Disclosure, describe_copies};
pub use unsent::{
    confirmable_recipients, has_expired, is_resolved_failure, is_unsent, possibly_reached, unsent_recipients,
    was_canceled,
};
pub(crate) use unsent::{is_partly_sent, retried_recipients, unaccepted_indexes, was_canceled_for_copy, was_replaced};

/// Looks up the status of messages.
#[derive(Clone)]
pub struct StatusLookup {
    outbox: Outbox,
    registry: ProviderRegistry,
    retention: Retention,
}

/// Why there is no message with an ID.
#[derive(Clone, Copy, Debug, thiserror::Error)]
pub enum NotFound {
    #[error("there is no message {id} of {owner}")]
    Unknown { id: MessageId, owner: &'static str },
    #[error(
        "finished messages are kept for {}, and message {id} is older",
        wording::retention(*kept)
    )]
    RetentionPassed { id: MessageId, kept: Duration },
}

/// For each message that was found, its status or the error from reading it.
pub type FoundMessages = HashMap<MessageId, Result<MessageStatus, StoreError>>;

impl StatusLookup {
    /// `registry` is used to explain which providers a message waits for, and `retention` to explain why an old message
    /// is missing.
    pub fn new(outbox: Outbox, registry: ProviderRegistry, retention: &Retention) -> Self {
        Self { outbox, registry, retention: retention.clone() }
    }

    /// Finds messages by ID or alias, keyed by the ID that was asked for. If `client` is given, only its messages are
    /// found. Aliases are looked up only for IDs that match no message.
    #[boxed]
    pub async fn find_all(&self, ids: &[MessageId], client: Option<&ClientId>) -> Result<FoundMessages, StoreError> {
        let mut found = self.read(ids, client).await?;
        let unknown: Vec<MessageId> = ids.iter().copied().filter(|id| !found.contains_key(id)).collect();
        let aliases = self.outbox.originals_of(&unknown).await?;
        if aliases.is_empty() {
            return Ok(found);
        }

        let target_ids = Vec::from_iter(BTreeSet::from_iter(aliases.values().copied()));
        let targets = self.read(&target_ids, client).await?;
        for (alias, id) in aliases.iter() {
            if let Some(status) = targets.get(id) {
                found.insert(*alias, status.clone());
            }
        }
        Ok(found)
    }

    /// Like `find_all`, with a limit on memory. Also returns the IDs that it has left out: those of long histories, and
    /// aliases, whose histories may be long. Pass them to `find_all` in small groups.
    #[boxed]
    pub async fn find_short(
        &self,
        ids: &[MessageId],
        client: Option<&ClientId>,
    ) -> Result<(FoundMessages, Vec<MessageId>), StoreError> {
        let ShortHistories { snapshots, long: mut left_out } = self.outbox.short_statuses(ids, client).await?;
        let found: FoundMessages = snapshots.into_iter().map(|message| (message.id, message.status)).collect();
        let known: HashSet<&MessageId> = found.keys().chain(&left_out).collect();
        let unknown: Vec<MessageId> = ids.iter().copied().filter(|id| !known.contains(id)).collect();
        left_out.extend(self.outbox.originals_of(&unknown).await?.into_keys());
        Ok((found, left_out))
    }

    /// Like `find_all`, for one ID.
    #[boxed]
    pub async fn find(&self, id: MessageId, client: Option<&ClientId>) -> Result<Option<MessageStatus>, StoreError> {
        self.outbox.poll(id, client).await
    }

    async fn read(&self, ids: &[MessageId], client: Option<&ClientId>) -> Result<FoundMessages, StoreError> {
        let messages = self.outbox.statuses(ids, client).await?;
        Ok(messages.into_iter().map(|message| (message.id, message.status)).collect())
    }

    /// Decides whether the email has arrived. Only a message with copies or a blocked recipient needs SQL statements.
    #[boxed]
    pub async fn result(&self, message: &MessageStatus) -> Result<MessageResult, StoreError> {
        Ok(self.copies(&[message]).await?.result(message))
    }

    /// The copies that are kept, oldest first. For an original, that includes the copies of its copies.
    #[boxed]
    pub async fn copies_of(&self, message: &MessageStatus, copies: &Copies) -> Result<Vec<MessageStatus>, StoreError> {
        let mut ids = BTreeSet::from_iter(message.copies.iter().copied());
        ids.extend(copies.result(message).deciding_copies().map(|copy| copy.id));
        if message.copy_of.is_none() {
            ids.extend(copies.links().family(message.id));
        }
        self.read_in_order(Vec::from_iter(ids)).await
    }

    /// All other copies of the message's original that are kept, oldest first.
    #[boxed]
    pub async fn family_of(&self, message: MessageId, copies: &Copies) -> Result<Vec<MessageStatus>, StoreError> {
        self.read_in_order(copies.links().family(message).into_iter().filter(|id| *id != message).collect()).await
    }

    async fn read_in_order(&self, ids: Vec<MessageId>) -> Result<Vec<MessageStatus>, StoreError> {
        let mut found = if ids.is_empty() { FoundMessages::new() } else { self.read(&ids, None).await? };
        Ok(ids.iter().filter_map(|id| found.remove(id)?.ok()).collect())
    }

    /// Reads what the results of these messages depend on.
    #[boxed]
    pub async fn copies(&self, messages: &[&MessageStatus]) -> Result<Copies, StoreError> {
        Box::pin(Copies::read(&self.outbox, messages)).await
    }

    /// Describes what the message is waiting for; `None` once it is finished, or its failure is resolved.
    pub fn waiting_for(&self, message: &MessageStatus, result: &MessageResult, now: OffsetDateTime) -> Option<String> {
        if is_resolved_failure(message, result) {
            return None;
        }
        pending_reason::pending_reason(message, &self.registry, now)
    }

    pub(crate) fn provider_answers(&self, message: &MessageStatus, now: OffsetDateTime) -> ProviderAnswers {
        ProviderAnswers::new(message, &self.registry, now)
    }

    /// Says why no provider takes the message; `None` if it waits for something else, or not at all.
    pub fn banner(&self, message: &MessageStatus, now: OffsetDateTime) -> Option<Banner> {
        Banner::of(message, &self.registry, now)
    }

    /// Summarizes the status of the message in one sentence.
    pub fn summary(
        &self,
        message: &MessageStatus,
        result: &MessageResult,
        now: OffsetDateTime,
        disclosure: Disclosure,
    ) -> String {
        let waiting_for = self.waiting_for(message, result, now).unwrap_or_default();
        summary::summary(message, result, &waiting_for, disclosure)
    }

    /// Explains why a message was not found. `owner` says whose messages were searched: "this client" or "any client".
    pub fn not_found(&self, id: MessageId, owner: &'static str) -> NotFound {
        if self.outbox.is_past_retention(id, &self.retention) {
            NotFound::RetentionPassed { id, kept: self.retention.finished }
        } else {
            NotFound::Unknown { id, owner }
        }
    }
}
