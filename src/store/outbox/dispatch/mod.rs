//! The dispatcher's statements (claim, renew, settle), and the types that the outbox takes and returns.

mod claim;
pub(super) mod history;
mod lease;
pub(super) mod obstacles;
pub(super) mod overdue;
mod refused_text;
pub(super) mod settle;
pub(super) mod unconfirmed;

use std::{fmt, sync::Arc, time::Duration};

use time::OffsetDateTime;

use crate::{
    delivery::{
        self, Attempt, DeliveryState, Next, OutcomeClass, OutcomeScope, ProviderName, RecordedEvent, Round, Skip,
        Status, Verdict, named_enum,
    },
    message::{ClientId, EmailAddress, Message, MessageId, Priority, RecipientIndex},
};

/// Which messages to claim.
#[derive(Clone, Debug)]
pub struct ClaimRequest {
    /// The lanes, in the order in which they are scanned.
    pub lanes: Vec<LaneClaim>,
    /// The most messages in all.
    pub limit: usize,
    /// How long the lease lasts.
    pub lease: Duration,
    /// How many rounds a message may have. A takeover counts as one.
    pub max_rounds: u32,
    /// The providers that recognize a message by its idempotency key. If one of them may have a message, the message is
    /// offered to it again even under HOLD.
    pub idempotent: Vec<ProviderName>,
    /// Whether to take over messages whose lease has expired.
    pub may_reclaim: bool,
}

/// What to claim from one lane.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct LaneClaim {
    /// The lane.
    pub lane: LaneId,
    /// Its chain.
    pub chain: String,
    /// The provider of the chain that is tried first.
    pub provider: ProviderName,
    /// Messages that were due earlier are skipped; `None` to skip none.
    pub since: Option<OffsetDateTime>,
    /// The most messages.
    pub limit: usize,
}

/// The result of a claim.
#[derive(Clone, Debug)]
pub struct ClaimResult {
    /// The claimed messages.
    pub messages: Vec<ClaimedMessage>,
    /// What was found in each scanned lane, in their order.
    pub lanes: Vec<LaneResult>,
    /// The database's time. Nothing that is due later was claimed.
    pub at: OffsetDateTime,
    /// Whether the statement was repeated because its connection was lost. Messages that the first try still held were
    /// skipped.
    pub was_repeated: bool,
}

impl ClaimResult {
    /// Whether a lane may have more due messages.
    pub fn has_rest(&self) -> bool {
        self.lanes.iter().any(|lane| lane.rest != Remaining::Nothing)
    }
}

/// What was found in one lane.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct LaneResult {
    /// The lane.
    pub lane: LaneId,
    /// How many messages were found.
    pub found: usize,
    /// What is left.
    pub rest: Remaining,
}

/// What is left in a lane after a claim.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Remaining {
    /// Nothing that is due.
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
    /// The lane it waited in.
    pub lane: LaneId,
    /// The chain whose providers are tried.
    pub chain: String,
    /// The provider to try first.
    pub provider: ProviderName,
    /// Whether `provider` was chosen before this claim, because it deferred the message or may already have it.
    pub ask_first: bool,
    /// Whether it is recorded that `provider` may have been tried. If not, that has to be recorded before the first
    /// byte is sent.
    pub is_begun: bool,
    /// The recipients still open; `None` for all.
    pub open: Option<Vec<RecipientIndex>>,
    /// Its delivery state, a takeover included.
    pub state: DeliveryState,
    /// The size of its content as it is stored.
    pub size_bytes: u64,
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
    /// The earliest time to send it, if the caller asked for one.
    pub scheduled_for: Option<OffsetDateTime>,
    /// When it is first due.
    pub send_at: OffsetDateTime,
    /// When it expires.
    pub expire_at: Option<OffsetDateTime>,
    /// When its longest wait ends.
    pub give_up_at: OffsetDateTime,
}

/// The right to send one message until a time: while it holds, nobody else can settle the message.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct Lease {
    /// The message.
    pub id: MessageId,
    /// Identifies the claim. It is random, so that no two claims share it.
    pub token: i64,
}

/// Whether a lease still holds.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum LeaseStatus {
    /// It holds.
    Held {
        /// Whether somebody asked to cancel the message.
        cancel_requested: bool,
    },
    /// It was lost: others may have claimed or finished the message.
    Lost,
}

/// The result of a round, to be stored.
#[derive(Clone, Debug, PartialEq)]
pub struct Settlement {
    /// The lease under which the round ran.
    pub lease: Lease,
    /// The round, from 1.
    pub round: u32,
    /// The attempts that are not stored yet.
    pub attempts: Vec<Attempt>,
    /// The providers that were skipped since the last attempt, or in a round without one.
    pub skipped: Vec<Skip>,
    /// Whether any attempt of the round, stored or not, left a recipient accepted.
    pub accepted: bool,
    /// When the first attempt of unknown outcome of the round began.
    pub unknown_since: Option<OffsetDateTime>,
    /// Whether any attempt of the round, stored or not, makes the round count.
    pub round_spent: bool,
    /// What happens next.
    pub next: Next,
}

impl Settlement {
    /// The settlement of the round with that number, with all its attempts.
    pub fn new(lease: Lease, number: u32, round: Round, next: Next) -> Self {
        Self {
            lease,
            round: number,
            accepted: round.left_any(OutcomeClass::Accepted),
            unknown_since: delivery::unknown_since(&round.attempts),
            round_spent: round.counts(),
            skipped: round.skipped_since_last_attempt().to_vec(),
            attempts: round.attempts,
            next,
        }
    }
}

/// The result of a settlement.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum SettleResult {
    /// It was written.
    Done,
    /// The lease no longer held: the attempts were added to the history as late outcomes. Recipients that they left
    /// accepted are not tried again, and a message without other open recipients is SUCCESS_SENT.
    Late,
    /// The message has been removed.
    Gone,
}

/// The status and the history of a message.
#[derive(Clone, Debug, PartialEq)]
pub struct MessageStatus {
    /// The message.
    pub id: MessageId,
    /// The client that sent it.
    pub client: ClientId,
    /// Its status.
    pub status: Status,
    /// When it was accepted.
    pub accepted_at: OffsetDateTime,
    /// When it is due next; `None` also while an obstacle blocks it: it goes on when that is gone.
    pub due_at: Option<OffsetDateTime>,
    /// When it was finished.
    pub finished_at: Option<OffsetDateTime>,
    /// The rounds that count.
    pub rounds: u32,
    /// The chain whose providers are tried; for a finished message the one it was accepted for.
    pub chain: String,
    /// The priority of its lane; `None` once it is finished.
    pub priority: Option<Priority>,
    /// Whether an operator has paused that lane.
    pub is_paused: bool,
    /// Whether it waits in a chain that no running dispatcher has in its settings.
    pub lacks_dispatcher: bool,
    /// Why the last try could not read its content; `None` if it could.
    pub content_fault: Option<obstacles::ContentFault>,
    /// The providers that the last round skipped since its last attempt.
    pub skipped: Vec<Skip>,
    /// The only provider that may be tried, if there is one: it may already have the message, which must not be sent
    /// twice.
    pub bound_to: Option<ProviderName>,
    /// The provider that the message waits for, if it waits for one.
    pub provider: Option<ProviderName>,
    /// Connects the message with the caller's own work.
    pub correlation_id: String,
    /// What kind of document it contains, in the caller's words.
    pub document_type: Option<String>,
    /// Its recipients: to, cc, bcc.
    pub recipients: Vec<EmailAddress>,
    /// The message that an operator has sent again as this one.
    pub copy_of: Option<MessageId>,
    /// The copies that operators have sent of it, oldest first.
    pub copies: Vec<MessageId>,
    /// Its history, oldest first.
    pub events: Vec<HistoryEntry>,
    /// What providers have reported, in the order of arrival.
    pub delivery_events: Vec<RecordedEvent>,
}

/// An entry in the history of a message.
#[derive(Clone, Debug, PartialEq)]
pub struct HistoryEntry {
    /// What happened.
    pub kind: HistoryKind,
    /// When it began.
    pub at: OffsetDateTime,
    /// How long the provider took, for an attempt.
    pub duration: Option<Duration>,
    /// The round it belongs to, from 1, for an attempt.
    pub round: Option<u32>,
    /// The provider, if one was involved.
    pub provider: Option<ProviderName>,
    /// The class of the outcome for the message as a whole.
    pub class: Option<OutcomeClass>,
    /// Its scope.
    pub scope: Option<OutcomeScope>,
    /// The code.
    pub code: Option<String>,
    /// What the provider answered.
    pub detail: Option<String>,
    /// The provider's own id of the message.
    pub provider_message_id: Option<String>,
    /// The verdict for each recipient that was tried.
    pub verdicts: Vec<(RecipientIndex, Verdict)>,
    /// The providers that were skipped before.
    pub skipped: Vec<Skip>,
}

named_enum! {
    /// The kind of an entry in the history.
    #[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
    pub enum HistoryKind {
        /// A provider was tried.
        Attempt = "ATTEMPT",
        /// The message was taken over from a dispatcher whose lease had expired.
        Takeover = "TAKEOVER",
        /// The message was canceled.
        Canceled = "CANCELED",
        /// Its `expire_at` passed.
        Expired = "EXPIRED",
        /// An operator started the count of rounds again.
        Retried = "RETRIED",
        /// An outcome arrived after the lease was lost.
        LateOutcome = "LATE_OUTCOME",
        /// The longest wait ended.
        GaveUp = "GAVE_UP",
        /// A delivery event. These are stored in a table of their own, and the API adds them to the history.
        Reported = "REPORTED",
    }
}

/// The number of a lane.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct LaneId(i32);

impl LaneId {
    pub(crate) fn new(id: i32) -> Self {
        Self(id)
    }

    pub(crate) fn as_i32(self) -> i32 {
        self.0
    }
}

impl fmt::Display for LaneId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.fmt(f)
    }
}

/// The queue for messages of one chain, priority and client.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Lane {
    /// Its number.
    pub id: LaneId,
    /// The chain whose providers are tried.
    pub chain: String,
    /// Their priority.
    pub priority: Priority,
    /// The client that sent them.
    pub client: ClientId,
    /// Whether an operator has paused it: nothing is claimed from it.
    pub paused: bool,
    /// When the pause began, if that is known.
    pub paused_since: Option<OffsetDateTime>,
}

/// "client shop (chain default, normal priority)".
impl std::fmt::Display for Lane {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "client {} (chain {}, {} priority)", self.client, self.chain, self.priority.as_str().to_lowercase())
    }
}

/// An idempotency key, and the request it was used for.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct IdempotencyKey {
    /// The key, up to 255 bytes. Unique within a client.
    pub key: String,
    /// Identifies the request: a version, and a hash of the parsed request.
    pub fingerprint: Vec<u8>,
    /// For a sensitive email, the fingerprint without its body. It replaces the other one when the body is removed.
    pub redacted_fingerprint: Option<Vec<u8>>,
    /// If set, the key expires after this time, or as soon as its message has failed, expired or was canceled.
    /// Otherwise it counts as long as its message is kept.
    pub lifetime: Option<Duration>,
}

/// The result of accepting a message.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Accepted {
    /// It was stored and committed.
    New,
    /// The key was used for the same request before; this is that message.
    Duplicate {
        /// The message of that key.
        id: MessageId,
        /// Its status; `None` if it has been removed since.
        status: Option<Status>,
    },
    /// The key was used for another request; nothing was stored.
    KeyReused {
        /// The message of that key.
        id: MessageId,
    },
}
