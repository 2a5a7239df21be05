//! The state of a recipient, which follows from the verdicts in the history of its message.

use postrider_primitives::named_enum;

use super::{History, HistoryKind, OutcomeClass, ProviderName, Status, Verdict};

named_enum! {
    /// What has become of a recipient.
    #[derive(Clone, Copy, Debug, PartialEq, Eq)]
    pub enum RecipientState {
        /// Neither accepted nor rejected.
        Open = "OPEN",
        /// A provider has accepted the message for it.
        Accepted = "ACCEPTED",
        /// The recipient was rejected permanently and does not get the message.
        Rejected = "REJECTED",
    }
}

/// What has become of a recipient, and the reply that decides it. `GetStatus` and the status events both show this.
#[derive(Clone, Copy)]
pub struct RecipientOutcome<'a> {
    pub state: RecipientState,
    pub verdict: Option<&'a Verdict>,
    /// The provider that gave the verdict or, after a confirmation, the only one that can have the email.
    pub provider: Option<&'a ProviderName>,
    /// Whether only an operator says that it was sent.
    pub is_confirmed: bool,
}

/// A verdict in the history of a message.
#[derive(Clone, Copy)]
struct RecordedVerdict<'a> {
    verdict: &'a Verdict,
    provider: Option<&'a ProviderName>,
    /// Whether it came without the lease on the message.
    is_late: bool,
}

impl<'a> History<'a> {
    /// The outcome of each recipient of a message with this status, in the order to, cc, bcc.
    pub fn outcomes(self, status: Status) -> Vec<RecipientOutcome<'a>> {
        let outcomes = self.latest_verdicts().into_iter().zip(self.recipients()).map(|(recorded, recipient)| {
            let verdict = recorded.map(|recorded| recorded.verdict);
            let confirmation = self.confirmation(recipient);
            RecipientOutcome {
                state: RecipientState::from_verdict(verdict, status),
                verdict,
                provider: confirmation.map_or(recorded.and_then(|it| it.provider), |handover| handover.provider),
                is_confirmed: confirmation.is_some(),
            }
        });
        outcomes.collect()
    }

    /// The effective verdict of each recipient.
    fn latest_verdicts(self) -> Vec<Option<RecordedVerdict<'a>>> {
        let mut latest = vec![None; self.recipient_count];
        for entry in self.entries {
            // A restore must not hide which provider was asked last, and what it answered.
            let is_late = entry.kind == HistoryKind::LateOutcome || entry.is_restore();
            for (recipient, verdict) in &entry.verdicts {
                let next = RecordedVerdict { verdict, provider: entry.provider.as_ref(), is_late };
                if let Some(previous) = latest.get_mut(usize::from(recipient.0))
                    && replaces(next, *previous)
                {
                    *previous = Some(next);
                }
            }
        }
        latest
    }
}

impl RecipientState {
    fn from_verdict(verdict: Option<&Verdict>, status: Status) -> Self {
        match verdict.map(|verdict| verdict.class) {
            Some(OutcomeClass::Accepted) => Self::Accepted,
            Some(class) if class.is_final() => Self::Rejected,
            // Every provider refused this recipient, and the message was sent to the others.
            Some(OutcomeClass::Declined) if status == Status::SuccessSent => Self::Rejected,
            _ => Self::Open,
        }
    }
}

/// Whether `next` replaces `previous` as the effective verdict. An acceptance is never replaced. A rejection is
/// replaced by a later attempt, which happens only if an operator retries the message. A late outcome replaces an
/// earlier verdict only if it is an acceptance.
fn replaces(next: RecordedVerdict<'_>, previous: Option<RecordedVerdict<'_>>) -> bool {
    match previous {
        None => true,
        Some(previous) if previous.verdict.class == OutcomeClass::Accepted => false,
        Some(_) => !next.is_late || next.verdict.class == OutcomeClass::Accepted,
    }
}
