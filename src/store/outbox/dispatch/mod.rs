//! The dispatcher's statements (claim, renew, settle), and the types that the outbox takes and returns.

pub(super) mod block_reasons;
mod claim;
pub(super) mod history;
mod lease;
pub(super) mod overdue;
mod reclaim;
pub(super) mod records;
mod refused_text;
pub(super) mod reported;
pub(super) mod settle;
pub(super) mod unconfirmed;
pub(super) mod waits;

use std::{sync::Arc, time::Duration};

pub use postrider_email::delivery::{HistoryEntry, HistoryKind, Lane, LaneId, Lease, Settlement};
use postrider_email::{
    delivery::{Attempt, DeliveryState, History, PossibleCopies, ProviderName, RecordedEvent, Skip, Status},
    message::{ClientId, EmailAddress, Message, MessageId, Priority, RecipientIndex},
};
use time::OffsetDateTime;

/// Which messages to claim.
#[derive(Clone, Debug)]
pub struct ClaimRequest {
    /// The lanes, in the order in which they are scanned.
    pub lanes: Vec<LaneClaim>,
    /// The maximum number of messages over all lanes.
    pub limit: usize,
    /// How long the lease lasts.
    pub lease: Duration,
    /// The setting `retry.max_rounds`. An attempt that was interrupted by a lost lease counts as a round.
    pub max_rounds: Option<u32>,
    /// The providers that deduplicate by idempotency key. If such a provider may already have a message, the message is
    /// offered to it again. This applies even under the policy HOLD, which otherwise forbids resending after an unknown
    /// outcome.
    pub idempotent: Vec<ProviderName>,
    /// Whether to reclaim messages whose lease has expired.
    pub may_reclaim: bool,
    /// The tokens of the leases that the caller still works under. They are not reclaimed, even if they have expired.
    pub own_tokens: Vec<i64>,
}

/// What to claim from one lane.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct LaneClaim {
    pub lane: LaneId,
    /// The name of the lane's chain.
    pub chain: String,
    /// The provider of the chain that is tried first.
    pub provider: ProviderName,
    /// Messages that were due earlier are skipped; `None` to skip none.
    pub since: Option<OffsetDateTime>,
    /// The maximum number of messages from this lane.
    pub limit: usize,
}

/// The result of a claim.
#[derive(Clone, Debug)]
pub struct ClaimResult {
    pub messages: Vec<ClaimedMessage>,
    /// What was found in each scanned lane, in the order of the request.
    pub lanes: Vec<LaneResult>,
    /// The database's time. Nothing that is due later was claimed.
    pub at: OffsetDateTime,
    /// Whether the statement was retried because its connection was lost. The first try may still have been running,
    /// and the retry skipped the messages that it had locked.
    pub was_retried: bool,
}

impl ClaimResult {
    /// Whether a lane may have more due messages.
    pub fn has_remaining(&self) -> bool {
        self.lanes.iter().any(|lane| lane.remaining != Remaining::Nothing)
    }
}

/// What was found in one lane.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct LaneResult {
    pub lane: LaneId,
    /// How many messages were found.
    pub found: usize,
    /// Whether the lane may have more due messages.
    pub remaining: Remaining,
}

/// What is left in a lane after a claim.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Remaining {
    /// No more messages are due.
    Nothing,
    /// There may be more messages, due at that time or later.
    From(OffsetDateTime),
}

/// A claimed message.
#[derive(Clone, Debug, PartialEq)]
pub struct ClaimedMessage {
    /// The lease under which it may be sent.
    pub lease: Lease,
    /// When the lease expires, by the database's clock.
    pub leased_until: OffsetDateTime,
    pub lane: LaneId,
    /// The chain whose providers are tried.
    pub chain: String,
    /// The provider that may have the message, or else the first of its chain.
    pub provider: ProviderName,
    /// Whether the start of an attempt with `provider` is already recorded. If not, it must be recorded before the
    /// first byte is sent.
    pub is_start_recorded: bool,
    /// The recipients still open; `None` for all.
    pub open: Option<Vec<RecipientIndex>>,
    /// The delivery state, including the changes made by a reclaim.
    pub state: DeliveryState,
    /// The size of the encoded content before compression.
    pub size_bytes: u64,
    /// Its wait before this claim, if spans are exported.
    pub wait: Option<Box<waits::Wait>>,
}

/// What the outbox has on record about the attempts of a message with an unknown outcome.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct EarlierAttempts {
    /// The account hash that was last recorded with the start of an attempt. A stored row may have none.
    pub account: Option<Vec<u8>>,
    /// The providers whose reply was lost, and that have answered no attempt with an HTTP error.
    pub lost_replies: Vec<ProviderName>,
}

/// A message to accept.
#[derive(Clone, Debug)]
pub struct NewMessage {
    /// The message, with its id and accepted time.
    pub message: Arc<Message>,
    /// The chain whose providers will be tried.
    pub chain: String,
    /// The caller's idempotency key, if there is one.
    pub idempotency: Option<IdempotencyKey>,
    /// When it is first due.
    pub send_at: OffsetDateTime,
    /// When the message expires, if it has an expiry time.
    pub expire_at: Option<OffsetDateTime>,
    /// When the message reaches `retry.longest_wait` and may be given up.
    pub give_up_at: OffsetDateTime,
}

/// Whether a lease is still held.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum LeaseStatus {
    Held {
        /// Whether somebody asked to cancel the message.
        cancel_requested: bool,
    },
    /// The lease is held, but was not renewed, because another transaction has locked its row.
    Locked { cancel_requested: bool },
    /// The lease was lost: another dispatcher may have claimed or finished the message.
    Lost,
}

/// The start of an attempt, to be recorded before its provider is called.
#[derive(Clone, Copy, Debug)]
pub struct AttemptStart<'a> {
    /// The number of the round, starting at 1.
    pub round: u32,
    /// The attempts of this round that are not stored yet.
    pub finished: &'a [Attempt],
    /// The recipients that are still open.
    pub open: &'a [RecipientIndex],
    /// The provider that is tried next.
    pub provider: &'a ProviderName,
    /// Identifies our account with that provider.
    pub account_hash: Option<&'a [u8]>,
    /// All attempts of the message that may have sent it; `None` leaves the stored ones.
    pub possible_copies: Option<&'a PossibleCopies>,
}

impl<'a> AttemptStart<'a> {
    pub fn new(round: u32, finished: &'a [Attempt], open: &'a [RecipientIndex], provider: &'a ProviderName) -> Self {
        Self { round, finished, open, provider, account_hash: None, possible_copies: None }
    }
}

/// The result of a settlement.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum SettleResult {
    /// The settlement was stored.
    Done,
    /// The lease was lost, so the attempts were added to the history as late outcomes. Recipients that were accepted in
    /// these attempts are not tried again, and a message without other open recipients becomes SUCCESS_SENT.
    Late,
    /// The message has been removed.
    Gone,
}

/// The status and the history of a message.
#[derive(Clone, Debug, PartialEq)]
pub struct MessageStatus {
    pub id: MessageId,
    /// The client that sent it.
    pub client: ClientId,
    pub status: Status,
    /// When it was accepted.
    pub accepted_at: OffsetDateTime,
    /// When the message is next due. It is also `None` for a blocked message, which resumes when its block reason is
    /// gone.
    pub due_at: Option<OffsetDateTime>,
    /// When it was finished.
    pub finished_at: Option<OffsetDateTime>,
    /// How many rounds have counted toward the limit.
    pub rounds: u32,
    /// The chain whose providers are tried. For a finished message, this is the chain that was chosen at intake.
    pub chain: String,
    /// The priority of its lane; `None` once it is finished.
    pub priority: Option<Priority>,
    /// Whether an operator has paused that lane.
    pub is_paused: bool,
    /// Whether it waits for its `send_at`, also while it is held. Filters and the backlog ask the same SQL function.
    pub is_scheduled: bool,
    /// Whether the message waits in a chain that no running dispatcher has configured.
    pub lacks_dispatcher: bool,
    /// Whether it is held because the database was restored.
    pub is_restored: bool,
    /// Why the last try could not read its content; `None` if it could.
    pub content_fault: Option<block_reasons::ContentFault>,
    /// The providers that the last round skipped since its last attempt.
    pub skipped: Vec<Skip>,
    /// The only provider that may be tried. It is set if that provider may already have the message, and the message
    /// must not be sent twice.
    pub bound_to: Option<ProviderName>,
    /// Whether it is unfinished, and has the policy `HOLD`.
    pub has_hold: bool,
    /// Whether it has failed and cannot be retried, because it has expired or was canceled or erased.
    pub forbids_retry: bool,
    /// The provider that the message waits for, if it waits for one.
    pub provider: Option<ProviderName>,
    /// The caller's id that links the message to the caller's own work.
    pub correlation_id: String,
    /// The kind of document that the message contains, as the caller named it.
    pub document_type: Option<String>,
    /// Its tags; none after an erasure.
    pub tags: Vec<String>,
    /// The caller's own keys and values; none for a sensitive email, or after an erasure.
    pub metadata: super::Metadata,
    /// Its recipients: to, cc, bcc.
    pub recipients: Vec<EmailAddress>,
    /// How many of them are in To.
    pub to_count: usize,
    /// The first message, if this message is a copy.
    pub copy_of: Option<MessageId>,
    /// The copies that were made by resending this message, oldest first.
    pub copies: Vec<MessageId>,
    /// Whether it had another copy, which is no longer kept.
    pub has_removed_copy: bool,
    /// Its history, oldest first. A long one lacks most of its repeated attempts, as `manage/history.rs` says.
    pub events: Vec<HistoryEntry>,
    /// The delivery events that providers have reported, in order of arrival.
    pub delivery_events: Vec<RecordedEvent>,
}

impl MessageStatus {
    pub fn history(&self) -> History<'_> {
        History { entries: &self.events, reports: &self.delivery_events, recipient_count: self.recipients.len() }
    }
}

/// An idempotency key, and the request it was used for.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct IdempotencyKey {
    /// The key, which is unique within a client.
    pub key: String,
    /// Identifies the request: the version of the fingerprint's format, and a hash of the parsed request.
    pub fingerprint: Vec<u8>,
    /// The fingerprint without the body. It is stored only for a sensitive email, and replaces `fingerprint` when the
    /// body is removed.
    pub redacted_fingerprint: Option<Vec<u8>>,
    /// Whether the request itself marks the email as sensitive.
    pub is_marked_by_caller: bool,
    /// Whether the request is a duplicate only if its body can still be compared.
    pub needs_body: bool,
    /// If set, the key expires after this time, or as soon as its message has failed, expired or was canceled.
    /// Otherwise the key is valid as long as its message is kept.
    pub lifetime: Option<Duration>,
    /// If set, this request takes the key over from a message that is older than this, whatever its status.
    /// Unlike `lifetime`, it is not stored, and never frees a key early: Resend's callers may retry a canceled email.
    pub max_owner_age: Option<Duration>,
}

/// The result of accepting a message.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum AcceptResult {
    /// It was stored and committed.
    New,
    /// The request is a duplicate: the key was used for an identical request before.
    Duplicate {
        /// The message that owns the key.
        id: MessageId,
        /// Its status; `None` if it has been removed since.
        status: Option<Status>,
    },
    /// The key was used for a different request; nothing was stored.
    KeyReused {
        /// The message that owns the key.
        id: MessageId,
    },
    /// The request equals the earlier one except perhaps for the body, which is removed; nothing was stored. Only a key
    /// with `needs_body` has this result.
    BodyRemoved {
        /// The message that owns the key.
        id: MessageId,
    },
}
