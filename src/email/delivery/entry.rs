//! The entries in the history of a message.

use std::time::Duration;

use postrider_primitives::named_enum;
use time::OffsetDateTime;

use super::{Attempt, OutcomeClass, OutcomeScope, ProviderName, Skip, Verdict};
use crate::message::RecipientIndex;

/// An entry in the history of a message.
#[derive(Clone, Debug, PartialEq)]
pub struct HistoryEntry {
    pub kind: HistoryKind,
    /// When it happened. For an attempt, this is the start time.
    pub at: OffsetDateTime,
    /// How long the provider took, for an attempt.
    pub duration: Option<Duration>,
    /// For an attempt, the number of its round, starting at 1.
    pub round: Option<u32>,
    /// The provider, if one was involved.
    pub provider: Option<ProviderName>,
    /// The class of the outcome for the message as a whole.
    pub class: Option<OutcomeClass>,
    /// What that outcome applies to, such as one recipient, the message or the whole provider.
    pub scope: Option<OutcomeScope>,
    /// The code of that outcome, such as an SMTP reply code.
    pub code: Option<String>,
    /// What the provider answered.
    pub detail: Option<String>,
    /// The provider's own id of the message.
    pub provider_message_id: Option<String>,
    /// The verdict for each recipient that was tried.
    pub verdicts: Vec<(RecipientIndex, Verdict)>,
    /// The providers that were skipped before this attempt.
    pub skipped: Vec<Skip>,
    /// What a cancellation meant. Entries from before 0.18.0 do not say.
    pub cancel_cause: Option<CancelCause>,
}

named_enum! {
    /// The kind of an entry in the history.
    #[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
    pub enum HistoryKind {
        /// A provider was tried.
        Attempt = "ATTEMPT",
        /// The message was reclaimed from a dispatcher whose lease had expired, or the database was restored.
        Reclaim = "TAKEOVER",
        /// The message was canceled.
        Canceled = "CANCELED",
        /// Its `expire_at` passed.
        Expired = "EXPIRED",
        /// An operator retried the message, which reset its count of rounds.
        Retried = "RETRIED",
        /// An outcome arrived without the lease: from a dispatcher, by a delivery event, or from an operator.
        LateOutcome = "LATE_OUTCOME",
        /// The message was given up after `retry.longest_wait`.
        GaveUp = "GAVE_UP",
        /// A delivery event. These are stored in a table of their own, and the API adds them to the history.
        Reported = "REPORTED",
    }
}

named_enum! {
    /// What a cancellation meant. The names are part of the stored data.
    #[derive(Clone, Copy, Debug, PartialEq, Eq)]
    pub enum CancelCause {
        /// It was taken back before anybody could get it. Such a copy counts as never made.
        Withdrawn = "WITHDRAWN",
        /// Somebody has ended it after it had failed, or when somebody may have had it. Nobody wants another try.
        Closed = "CLOSED",
        /// It had failed, and a copy takes its place.
        Replaced = "REPLACED",
        /// Only its automatic copy was canceled, before that was made.
        AutomaticCopy = "AUTOMATIC_COPY",
        /// Its application has ended it.
        Application = "APPLICATION",
        /// Its application has canceled it after it had ended, or during an attempt. That leaves its status as it is.
        ApplicationTooLate = "APPLICATION_TOO_LATE",
    }
}

impl HistoryEntry {
    /// The code of an acceptance that no reply has shown, but a report.
    pub(super) const REPORTED: &str = "event";

    /// An entry without an outcome.
    pub fn new(kind: HistoryKind, at: OffsetDateTime) -> Self {
        Self {
            kind,
            at,
            duration: None,
            round: None,
            provider: None,
            class: None,
            scope: None,
            code: None,
            detail: None,
            provider_message_id: None,
            verdicts: Vec::new(),
            skipped: Vec::new(),
            cancel_cause: None,
        }
    }

    pub fn of_attempt(kind: HistoryKind, round: u32, attempt: &Attempt) -> Self {
        // Without a verdict, the message may or may not have been sent.
        let unknown = Verdict::new(OutcomeClass::OutcomeUnknown, OutcomeScope::Connection, "", "");
        let overall = attempt.outcome.overall_verdict().unwrap_or(&unknown);
        Self {
            duration: Some(attempt.duration),
            round: Some(round),
            provider: attempt.provider.clone(),
            provider_message_id: attempt.outcome.provider_message_id.clone(),
            verdicts: attempt.outcome.verdicts.clone(),
            skipped: attempt.skipped.clone(),
            // The database keeps microseconds.
            ..Self::with_verdict(kind, attempt.started_at.truncate_to_microsecond(), &[], overall)
        }
    }

    /// An entry with the same verdict for each of these recipients.
    pub fn with_verdict(
        kind: HistoryKind,
        at: OffsetDateTime,
        recipients: &[RecipientIndex],
        verdict: &Verdict,
    ) -> Self {
        Self {
            class: Some(verdict.class),
            scope: Some(verdict.scope),
            code: Some(verdict.code.clone()),
            detail: Some(verdict.detail.clone()),
            verdicts: recipients.iter().map(|recipient| (*recipient, verdict.clone())).collect(),
            ..Self::new(kind, at)
        }
    }

    /// Whether it says that the database was restored, and that its original may have sent the message.
    pub fn is_restore(&self) -> bool {
        self.kind == HistoryKind::Reclaim && self.provider.is_none()
    }

    /// Whether it is an operator's word that the email was sent. It names no provider, which would otherwise seem to
    /// have accepted an email and never reported on it. That can demote a provider.
    pub fn is_confirmation(&self) -> bool {
        self.kind == HistoryKind::LateOutcome && self.provider.is_none() && self.class == Some(OutcomeClass::Accepted)
    }

    /// Whether it closes recipients because a report shows that a provider has the email. It is no attempt.
    pub(super) fn is_acceptance_by_report(&self) -> bool {
        self.kind == HistoryKind::LateOutcome && self.code.as_deref() == Some(Self::REPORTED)
    }

    /// Whether a cancellation has ended the message itself, and not only what might follow it.
    pub fn is_cancellation(&self) -> bool {
        self.kind == HistoryKind::Canceled
            && !matches!(self.cancel_cause, Some(CancelCause::AutomaticCopy | CancelCause::ApplicationTooLate))
    }

    pub fn verdict_for(&self, recipient: RecipientIndex) -> Option<&Verdict> {
        self.verdicts.iter().find(|(index, _)| *index == recipient).map(|(_, verdict)| verdict)
    }

    /// The outcome for one recipient. An entry without verdicts is about all of them.
    pub fn class_for(&self, recipient: RecipientIndex) -> Option<OutcomeClass> {
        if self.verdicts.is_empty() { self.class } else { self.verdict_for(recipient).map(|verdict| verdict.class) }
    }

    /// Whether both are the same call, as when a write is retried after the database's reply was lost.
    pub(super) fn is_same_attempt(&self, other: &Self) -> bool {
        matches!(self.kind, HistoryKind::Attempt | HistoryKind::LateOutcome)
            && (self.at, &self.provider, self.round) == (other.at, &other.provider, other.round)
    }

    /// Removes the texts, which may quote an address.
    pub(super) fn erase(&mut self) {
        self.detail = None;
        self.verdicts.iter_mut().for_each(|(_, verdict)| verdict.detail.clear());
    }
}
