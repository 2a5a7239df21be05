//! Stores one group of messages, and handles what can go wrong: a row that is refused, a lost connection, a wrong
//! clock.

use std::{sync::Arc, time::Duration};

use futures_util::future::join_all;
use tokio::time::Instant;
use uuid::Uuid;

use super::commit_queue::{IdOrigin, PendingCommit, Receipt, Shared};
use crate::{
    backoff::Backoff,
    delivery::{DeliveryState, ProviderName, SuppressedRecipients},
    dispatcher::{ExpressPath, ExpressSlot},
    message::{MessageId, UnknownOutcome},
    store::{
        AcceptResult, ClaimedMessage, CommitError, LaneId, Lease, NewMessage, NewRow, StoreError, StoredMessages,
        encode_content, read_suppressed,
    },
    telemetry,
};

/// The maximum number of times that a message is stored again because of a wrong clock or a changing idempotency key.
const TRIES: u32 = 3;

const SHORTEST_DELAY: Duration = Duration::from_millis(20);
const LONGEST_DELAY: Duration = Duration::from_secs(1);

/// How long a commit is retried in total, such as during a database failover. The longer limit below applies if it is
/// unknown whether the messages were stored.
const RETRY_FOR: Duration = Duration::from_secs(5);
const RETRY_FOR_IN_DOUBT: Duration = Duration::from_secs(20);

/// A message of a group, with its express claim if it got one.
struct GroupMember {
    entry: PendingCommit,
    lane: LaneId,
    claim: Option<ExpressClaim>,
    tries: u32,
}

/// A send slot of this process's dispatcher, and the lease token under which the message is stored for it.
struct ExpressClaim {
    slot: ExpressSlot,
    token: i64,
}

impl Shared {
    /// Stores a group, answers its callers, and hands the messages that can be sent immediately to the dispatcher.
    pub(super) async fn flush(self: &Arc<Self>, group: Vec<PendingCommit>) {
        // Messages whose callers have gone are not stored.
        let group: Vec<PendingCommit> = group.into_iter().filter(|entry| !entry.answer.is_closed()).collect();
        if !group.is_empty() {
            match self.outbox.lanes_of(group.iter().map(|entry| &entry.new)).await {
                Ok(lanes) => self.store_all(self.members(group, &lanes)).await,
                Err(error) => fail_all(group, &error),
            }
        }
    }

    /// Reserves send slots for messages that the dispatcher of this process can take immediately.
    fn members(&self, group: Vec<PendingCommit>, lanes: &[LaneId]) -> Vec<GroupMember> {
        let now = self.outbox.clock().now();
        let claim = |lane: LaneId, new: &NewMessage| {
            let is_due = new.send_at <= now && new.expire_at.is_none_or(|at| at > new.send_at);
            let express = self.express.as_ref().filter(|_| is_due)?;
            Some(ExpressClaim { slot: express.reserve(lane, new)?, token: rand::random() })
        };
        let member = |(entry, &lane): (PendingCommit, &LaneId)| GroupMember {
            claim: claim(lane, &entry.new),
            lane,
            entry,
            tries: 0,
        };
        group.into_iter().zip(lanes).map(member).collect()
    }

    /// Stores the members in one commit. If the database rejects it, bisects the group until the bad message is alone.
    async fn store_all(&self, members: Vec<GroupMember>) {
        let mut groups = vec![members];
        while let Some(mut members) = groups.pop() {
            let began = self.outbox.clock().now();
            match self.store_with_retries(&members).await {
                Ok(fresh) => {
                    telemetry::count_flush(fresh.len());
                    groups.extend(self.answer_group(members, &fresh, began).await);
                }
                Err(CommitError { error, .. }) if error.is_refusal() && members.len() > 1 => {
                    let half = members.split_off(members.len() / 2);
                    groups.extend([half, members]);
                }
                Err(CommitError { error, may_be_stored: true, .. }) => self.fail_in_doubt(members, &error, began),
                Err(CommitError { error, .. }) => fail_all(members.into_iter().map(|member| member.entry), &error),
            }
        }
    }

    /// Returns an error to the callers of messages that may or may not have been stored.
    fn fail_in_doubt(&self, members: Vec<GroupMember>, error: &StoreError, began: time::OffsetDateTime) {
        self.release_unconfirmed(&members, began);
        fail_all(members.into_iter().map(|member| member.entry), error);
    }

    /// Asks the dispatcher to release the leases that these messages may have been stored with, since nobody will send
    /// under those leases.
    fn release_unconfirmed(&self, members: &[GroupMember], began: time::OffsetDateTime) {
        let claimed = members.iter().filter_map(|member| Some((member.lane.as_i32(), member.claim.as_ref()?.token)));
        let (lanes, tokens): (Vec<i32>, Vec<i64>) = claimed.unzip();
        if !tokens.is_empty() {
            self.outbox.record_unconfirmed(lanes, tokens, began, self.lease());
        }
        self.notifier.rescan();
    }

    /// Stores the members, and returns the ids of those that are new. Retries with the same ids and tokens while a
    /// retry may succeed soon and a caller still waits. It retries for longer if it is unknown whether the members were
    /// stored.
    async fn store_with_retries(&self, members: &[GroupMember]) -> Result<StoredMessages, CommitError> {
        let rows: Vec<NewRow<'_>> = members.iter().map(GroupMember::row).collect();
        let began = Instant::now();
        let mut backoff = Backoff::new(SHORTEST_DELAY, LONGEST_DELAY);
        let mut is_in_doubt = false;
        loop {
            let failure = match self.outbox.store(&rows, self.lease()).await {
                Ok(fresh) => return Ok(fresh),
                Err(failure) => failure,
            };
            is_in_doubt |= failure.may_be_stored;
            let retry_for = if is_in_doubt { RETRY_FOR_IN_DOUBT } else { RETRY_FOR };
            let is_waited_for = members.iter().any(|member| !member.entry.answer.is_closed());
            if !failure.may_succeed_soon || !is_waited_for || began.elapsed() > retry_for {
                return Err(CommitError { may_be_stored: is_in_doubt, ..failure });
            }
            tracing::debug!(error = %failure.error, messages = members.len(), "storing messages failed; will retry");
            tokio::time::sleep(backoff.next_delay().mul_f64(rand::random_range(0.5..1.0))).await;
        }
    }

    /// How long the leases of claimed messages last.
    fn lease(&self) -> Duration {
        self.express.as_ref().map_or(Duration::ZERO, ExpressPath::lease)
    }

    /// Answers the callers of stored messages, then those whose keys were used before. Returns the members that have to
    /// be stored again, if there are any.
    async fn answer_group(
        &self,
        members: Vec<GroupMember>,
        fresh: &StoredMessages,
        began: time::OffsetDateTime,
    ) -> Option<Vec<GroupMember>> {
        let (stored, others): (Vec<_>, Vec<_>) =
            members.into_iter().partition(|member| fresh.contains_key(&member.uuid()));
        self.answer_stored(stored, fresh, began).await;
        let (keyed, mut again): (Vec<_>, Vec<_>) =
            others.into_iter().partition(|member| member.entry.new.idempotency.is_some());
        if !keyed.is_empty() {
            again.extend(self.answer_used_keys(keyed, began).await);
        }
        if again.is_empty() { None } else { self.with_new_ids(again).await }
    }

    async fn answer_stored(&self, stored: Vec<GroupMember>, fresh: &StoredMessages, began: time::OffsetDateTime) {
        let (stored, replayed): (Vec<_>, Vec<_>) = stored.into_iter().partition(|member| {
            member.entry.origin == IdOrigin::Generated || fresh.get(&member.uuid()).is_some_and(|row| row.is_inserted)
        });
        if !replayed.is_empty() {
            self.answer_replayed(replayed, began);
        }
        for member in stored {
            let reasons = fresh.get(&member.uuid()).and_then(|row| row.suppression_reasons.as_deref());
            let suppressed = reasons.and_then(|reasons| read_suppressed(&member.entry.new.message, reasons));
            self.answer(member, suppressed, began).await;
        }
    }

    /// Answers the callers of messages whose assigned ids were already stored, either by a commit whose reply was lost
    /// or by another process. That process may have sent them, so they must not take the express path.
    fn answer_replayed(&self, members: Vec<GroupMember>, began: time::OffsetDateTime) {
        self.release_unconfirmed(&members, began);
        for GroupMember { entry, .. } in members {
            let id = entry.new.message.id;
            drop(entry.answer.send(Ok(Receipt { id, accepted: AcceptResult::Duplicate { id, status: None } })));
        }
    }

    /// Answers the caller of a stored message. A claimed message goes to the dispatcher of this process. For any other
    /// message, the dispatchers are notified.
    async fn answer(&self, member: GroupMember, suppressed: Option<SuppressedRecipients>, began: time::OffsetDateTime) {
        let GroupMember { entry, lane, claim, .. } = member;
        let PendingCommit { new, answer, content, reserved, recipients, .. } = entry;
        // Free the bytes before answering, because the caller may then send its next message.
        drop(reserved);
        if let Some(recipients) = recipients {
            recipients.confirm(new.message.id);
        }
        let receipt = Receipt { id: new.message.id, accepted: AcceptResult::New };
        // The caller may have gone.
        drop(answer.send(Ok(receipt)));
        let Some(ExpressClaim { slot, token }) = claim else {
            return self.notifier.accepted(lane, new.send_at);
        };
        // The lease is counted from before the statement, so that it never ends later here than in the database.
        let claimed = claimed(&new, lane, content.size_bytes, token, &slot.provider, began + self.lease());
        if let Err(lease) = slot.deliver(claimed, new.message, suppressed)
            && let Err(error) = self.outbox.release(&[lease]).await
        {
            tracing::warn!(message_id = %lease.id, %error, "message not released; its lease will expire");
        }
    }

    /// Answers callers whose keys were used before; returns the members whose keys are free again.
    async fn answer_used_keys(&self, losers: Vec<GroupMember>, began: time::OffsetDateTime) -> Vec<GroupMember> {
        let news: Vec<&NewMessage> = losers.iter().map(|member| &member.entry.new).collect();
        let answers = match self.outbox.resolve_duplicates(&news).await {
            Ok(answers) => answers,
            Err(error) => {
                self.fail_in_doubt(losers, &error, began);
                return Vec::new();
            }
        };
        let (mut stored, mut again) = (Vec::new(), Vec::new());
        for (member, answer) in losers.into_iter().zip(answers) {
            match answer {
                // The key belongs to this very message: it was stored, but the database's reply was lost.
                Some(AcceptResult::New) => stored.push(member),
                Some(accepted) => {
                    let receipt = Receipt { id: member.entry.new.message.id, accepted };
                    drop(member.entry.answer.send(Ok(receipt)));
                }
                None => again.push(member),
            }
        }
        self.answer_stored(stored, &StoredMessages::new(), began).await;
        again
    }

    /// Gives the members fresh ids based on the database's clock; an assigned id is kept. These members were not stored
    /// although nothing conflicts with them: their ids came from a wrong clock, or their keys have just become free.
    async fn with_new_ids(&self, again: Vec<GroupMember>) -> Option<Vec<GroupMember>> {
        let (mut again, given_up): (Vec<_>, Vec<_>) = again.into_iter().partition(|member| member.tries < TRIES);
        let lasting = StoreError::Unavailable("the clock or an idempotency key keeps changing; try again".into());
        fail_all(given_up.into_iter().map(|member| member.entry), &lasting);
        if let Err(error) = self.outbox.database().measure_clock().await {
            fail_all(again.into_iter().map(|member| member.entry), &error);
            return None;
        }
        let now = self.outbox.clock().now();
        for member in &mut again {
            member.tries += 1;
            member.entry.new.set_accepted_at(now, member.entry.origin);
            // The message may have been due only because the clock was wrong.
            if member.entry.new.send_at > now {
                member.claim = None;
            }
        }
        self.with_content_of_their_day(again).await
    }

    /// Uploads a member's body again if its id has moved to another day.
    async fn with_content_of_their_day(&self, members: Vec<GroupMember>) -> Option<Vec<GroupMember>> {
        let upload = |mut member: GroupMember| async move {
            let message = &member.entry.new.message;
            if !member.entry.content.is_valid_for(message.id) {
                match self.outbox.pack(message.id, encode_content(message)).await {
                    Ok(content) => member.entry.content = content,
                    Err(error) => {
                        fail_all([member.entry], &error);
                        return None;
                    }
                }
            }
            Some(member)
        };
        let members: Vec<GroupMember> = join_all(members.into_iter().map(upload)).await.into_iter().flatten().collect();
        Some(members).filter(|members| !members.is_empty())
    }
}

impl GroupMember {
    fn uuid(&self) -> Uuid {
        self.entry.new.message.id.as_uuid()
    }

    fn row(&self) -> NewRow<'_> {
        NewRow {
            new: &self.entry.new,
            content: &self.entry.content,
            lane: self.lane,
            claim: self.claim.as_ref().map(|claim| (claim.token, &claim.slot.provider)),
        }
    }
}

impl NewMessage {
    /// Sets another accepted time, and an id of that time unless the id was assigned.
    fn set_accepted_at(&mut self, now: time::OffsetDateTime, origin: IdOrigin) {
        let longest_wait = self.give_up_at - self.send_at;
        self.send_at = self.scheduled_for.map_or(now, |asked_for| asked_for.max(now));
        self.give_up_at = self.send_at.saturating_add(longest_wait);
        let message = Arc::make_mut(&mut self.message);
        let id = if origin == IdOrigin::Assigned { message.id } else { MessageId::new_at(now) };
        if message.correlation_id == message.id.to_string() {
            // If the caller gave no correlation id, it equals the message id and must change with it.
            message.correlation_id = id.to_string();
        }
        message.id = id;
        message.accepted_at = now;
    }
}

fn claimed(
    new: &NewMessage,
    lane: LaneId,
    size_bytes: usize,
    token: i64,
    provider: &ProviderName,
    leased_until: time::OffsetDateTime,
) -> ClaimedMessage {
    ClaimedMessage {
        lease: Lease { id: new.message.id, token },
        leased_until,
        lane,
        chain: new.chain.clone(),
        provider: provider.clone(),
        ask_first: false,
        is_begun: new.message.unknown_outcome != UnknownOutcome::Hold,
        open: None,
        state: DeliveryState::new(new.expire_at, new.give_up_at, new.message.unknown_outcome),
        size_bytes: size_bytes as u64,
    }
}

fn fail_all(entries: impl IntoIterator<Item = PendingCommit>, error: &StoreError) {
    for entry in entries {
        drop(entry.answer.send(Err(error.clone())));
    }
}
