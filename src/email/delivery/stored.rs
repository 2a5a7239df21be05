//! A message as the outbox stores it: its row, its history, and what providers have reported. [`super::change`] is what
//! changes it.

use std::time::Duration;

use time::OffsetDateTime;

use super::{
    BlockReason, DeliveryState, History, HistoryEntry, OutcomeClass, PossibleCopies, ProviderName, RecordedEvent, Skip,
    Status,
};
use crate::message::{RecipientIndex, UnknownOutcome};

/// All that a decision about a message depends on.
#[derive(Clone, Debug, PartialEq)]
pub struct StoredMessage {
    pub row: Row,
    /// Oldest first. A long one may lack attempts that only repeat others.
    pub entries: Vec<HistoryEntry>,
    pub reports: Vec<RecordedEvent>,
    pub recipient_count: usize,
    /// Whether its content and the texts of its providers were removed.
    pub is_erased: bool,
    /// Whether its request or a phrase has marked it as sensitive. It then holds a code or a link, which gets old.
    pub is_sensitive: bool,
}

/// The row in the table `pending`, whose columns `docs/schema.sql` explains. Of a finished message, only the status and
/// the counts of rounds and attempts are read.
#[derive(Clone, Debug, PartialEq)]
pub struct Row {
    pub status: Status,
    /// When it can be claimed. While it is being sent, this is the end of its lease.
    pub due_at: Option<OffsetDateTime>,
    pub failed_at: Option<OffsetDateTime>,
    /// Identifies the lease.
    pub token: Option<i64>,
    /// Since when an attempt may be in progress under that lease.
    pub begun_at: Option<OffsetDateTime>,
    /// The recipients that are neither accepted nor rejected; `None` for all.
    pub open_recipients: Option<Vec<RecipientIndex>>,
    pub accepted_before: bool,
    /// When the first attempt with a lost reply began, or a restore was noticed. A provider's key lasts from then.
    pub unknown_since: Option<OffsetDateTime>,
    pub possible_copies: PossibleCopies,
    /// The provider that is being asked, that is to be asked first, or that may have the failed message.
    pub provider: Option<ProviderName>,
    pub ask_first: bool,
    pub unknown_outcome: UnknownOutcome,
    pub cancel_requested: bool,
    pub rounds: u32,
    pub attempts: u32,
    pub crashes: u32,
    pub last_attempt: Option<LastAttempt>,
    pub skipped: Vec<Skip>,
    pub deferred_by: Option<ProviderName>,
    pub wait_reason: Option<WaitReason>,
    /// When its latest wait began.
    pub not_before: Option<OffsetDateTime>,
    pub postponed_until: Option<OffsetDateTime>,
    pub due_before_restore: Option<OffsetDateTime>,
    pub expire_at: Option<OffsetDateTime>,
    pub give_up_at: OffsetDateTime,
    pub longest_wait: Option<Duration>,
    pub waits_again: bool,
}

/// What lists and filters show of the last attempt.
#[derive(Clone, Debug, PartialEq)]
pub struct LastAttempt {
    pub at: OffsetDateTime,
    /// `None` if no provider was called.
    pub provider: Option<ProviderName>,
    pub class: OutcomeClass,
    pub code: Option<String>,
    pub provider_message_id: Option<String>,
}

/// Why a message waits while its lane goes on.
#[derive(Clone, Debug, PartialEq)]
pub enum WaitReason {
    Blocked(BlockReason),
    /// It is held because the database was restored.
    Restored,
    /// A reason in the store's own words, such as that the content was not read. No decision looks at it.
    Stored(String),
}

impl StoredMessage {
    /// A message without a history.
    pub fn new(row: Row, recipient_count: usize) -> Self {
        Self { row, entries: Vec::new(), reports: Vec::new(), recipient_count, is_erased: false, is_sensitive: false }
    }

    pub fn history(&self) -> History<'_> {
        History { entries: &self.entries, reports: &self.reports, recipient_count: self.recipient_count }
    }

    /// The recipients that are neither accepted nor rejected.
    pub fn open(&self) -> Vec<RecipientIndex> {
        self.row.open_recipients.clone().unwrap_or_else(|| self.history().recipients().collect())
    }

    /// Whether anybody has it or may have it, counting an attempt that is in progress.
    pub fn may_have_been_sent(&self) -> bool {
        let history = self.history();
        self.row.status == Status::InProcess || history.recipients().any(|recipient| history.may_have(recipient))
    }

    /// Whether it is a sign-in code or a reset whose longest wait is over. It would only alarm its recipient.
    pub fn is_too_old(&self, now: OffsetDateTime) -> bool {
        self.is_sensitive && self.row.give_up_at <= now
    }
}

impl Row {
    /// A row with this status, and with nothing else on record.
    pub fn new(status: Status, give_up_at: OffsetDateTime) -> Self {
        Self {
            status,
            due_at: None,
            failed_at: None,
            token: None,
            begun_at: None,
            open_recipients: None,
            accepted_before: false,
            unknown_since: None,
            possible_copies: PossibleCopies::default(),
            provider: None,
            ask_first: false,
            unknown_outcome: UnknownOutcome::Resend,
            cancel_requested: false,
            rounds: 0,
            attempts: 0,
            crashes: 0,
            last_attempt: None,
            skipped: Vec::new(),
            deferred_by: None,
            wait_reason: None,
            not_before: None,
            postponed_until: None,
            due_before_restore: None,
            expire_at: None,
            give_up_at,
            longest_wait: None,
            waits_again: false,
        }
    }

    /// What a round is told.
    pub fn delivery_state(&self) -> DeliveryState {
        DeliveryState {
            rounds: self.rounds,
            accepted_before: self.accepted_before,
            unknown_since: self.unknown_since,
            unknown_provider: self.lost_at().cloned(),
            try_first: self.provider.clone().filter(|_| self.ask_first),
            skipped: self.skipped.clone(),
            possible_copies: self.possible_copies.clone(),
            untried: self.attempts == 0,
            cancel_requested: self.cancel_requested,
            expire_at: self.expire_at,
            give_up_at: self.give_up_at,
            longest_wait: self.longest_wait,
            unknown_outcome: self.unknown_outcome,
        }
    }

    /// The provider of the last attempt, if its reply was lost.
    pub fn lost_at(&self) -> Option<&ProviderName> {
        self.last_attempt.as_ref().filter(|last| last.class == OutcomeClass::OutcomeUnknown)?.provider.as_ref()
    }

    /// Whether it waits for its release after a restore.
    pub fn is_held(&self) -> bool {
        self.wait_reason == Some(WaitReason::Restored) && self.status.is_queued() && !self.cancel_requested
    }

    pub fn has_expired(&self, now: OffsetDateTime) -> bool {
        self.expire_at.is_some_and(|at| at <= now)
    }

    /// Whether the outcome of an attempt in progress is overdue.
    pub(super) fn has_lease_expired(&self, now: OffsetDateTime) -> bool {
        self.due_at.is_some_and(|end| end <= now)
    }

    /// Counts an entry of the history, if it is an attempt.
    pub fn count_attempt(&mut self, entry: &HistoryEntry) {
        if let Some(attempt) = LastAttempt::of(entry) {
            self.attempts += 1;
            self.last_attempt = Some(attempt);
        }
    }

    /// The earliest of a time and the expiry.
    pub(super) fn until_expiry(&self, at: OffsetDateTime) -> OffsetDateTime {
        self.expire_at.map_or(at, |expiry| expiry.min(at))
    }

    /// Puts it into the queue. It keeps its provider only if that is to be asked first.
    pub(super) fn wait_until(&mut self, due_at: OffsetDateTime) {
        self.status = if self.attempts == 0 { Status::NotYetSent } else { Status::RequiredResend };
        self.due_at = Some(due_at);
        self.failed_at = None;
        self.token = None;
        self.begun_at = None;
        self.provider.take_if(|_| !self.ask_first);
    }

    /// Takes it out of the queue, as finished or failed. One that has failed before keeps that time.
    pub(super) fn end_as(&mut self, status: Status, now: OffsetDateTime) {
        self.status = status;
        self.due_at = None;
        self.failed_at = self.failed_at.or(Some(now));
        self.token = None;
        self.begun_at = None;
        self.ask_first = false;
    }
}

impl LastAttempt {
    /// `None` if the entry has no outcome.
    pub(super) fn of(entry: &HistoryEntry) -> Option<Self> {
        Some(Self {
            at: entry.at,
            provider: entry.provider.clone(),
            class: entry.class?,
            code: entry.code.clone(),
            provider_message_id: entry.provider_message_id.clone(),
        })
    }
}
