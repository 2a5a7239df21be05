//! The state of a recipient, which follows from the verdicts in the history of its message.

use super::{OutcomeClass, ProviderName, Status, Verdict};
use crate::message::RecipientIndex;

named_enum! {
    /// What has become of a recipient.
    #[derive(Clone, Copy, Debug, PartialEq, Eq)]
    pub enum RecipientState {
        /// Neither accepted nor rejected.
        Open = "OPEN",
        /// A provider has accepted the message for it.
        Accepted = "ACCEPTED",
        /// It does not get the message.
        Rejected = "REJECTED",
    }
}

/// A verdict in the history of a message.
#[derive(Clone, Copy, Debug)]
pub struct RecordedVerdict<'a> {
    /// Whom it is about.
    pub recipient: RecipientIndex,
    /// The verdict.
    pub verdict: &'a Verdict,
    /// The provider that gave it.
    pub provider: Option<&'a ProviderName>,
    /// Whether it arrived after its lease was lost.
    pub is_late: bool,
}

impl RecipientState {
    /// The state that follows from the verdict that counts, and from the status of the message.
    pub fn of(verdict: Option<&Verdict>, status: Status) -> Self {
        match verdict.map(|verdict| verdict.class) {
            Some(OutcomeClass::Accepted) => Self::Accepted,
            Some(class) if class.is_final() => Self::Rejected,
            // Every provider refused this recipient, and the message was sent to the others.
            Some(OutcomeClass::UnfitHere) if status == Status::SuccessSent => Self::Rejected,
            _ => Self::Open,
        }
    }
}

/// The verdict that counts for each of `recipients` recipients. `history` has the oldest verdict first.
pub fn latest_verdicts<'a>(
    recipients: usize,
    history: impl Iterator<Item = RecordedVerdict<'a>>,
) -> Vec<Option<RecordedVerdict<'a>>> {
    let mut latest = vec![None; recipients];
    for next in history {
        if let Some(before) = latest.get_mut(usize::from(next.recipient.0))
            && replaces(next, *before)
        {
            *before = Some(next);
        }
    }
    latest
}

/// An acceptance is never replaced. A later attempt replaces a rejection, since only an operator's retry sends to that
/// recipient again. A late outcome replaces an earlier verdict only if it is an acceptance.
fn replaces(next: RecordedVerdict<'_>, before: Option<RecordedVerdict<'_>>) -> bool {
    match before {
        None => true,
        Some(before) if before.verdict.class == OutcomeClass::Accepted => false,
        Some(_) => !next.is_late || next.verdict.class == OutcomeClass::Accepted,
    }
}
