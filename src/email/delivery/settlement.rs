//! What a dispatcher writes back after a round, and the lease under which it may.

use time::OffsetDateTime;

use super::{Attempt, Next, OutcomeClass, PossibleCopies, ProviderName, Round, Skip, Status, unknown_since};
use crate::message::MessageId;

/// The exclusive right to send one message for a limited time. While it is held, nobody else can settle the message.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct Lease {
    pub id: MessageId,
    /// Identifies the claim. It is random, so that no two claims share it.
    pub token: i64,
}

/// The result of a round, to be stored.
#[derive(Clone, Debug, PartialEq)]
pub struct Settlement {
    /// The lease under which the round ran.
    pub lease: Lease,
    /// The number of the round, starting at 1.
    pub round: u32,
    /// The attempts that are not stored yet.
    pub attempts: Vec<Attempt>,
    /// The providers that were skipped since the last attempt, or in a round without one.
    pub skipped: Vec<Skip>,
    /// Whether a provider accepted a recipient in any attempt of the round, stored or not.
    pub accepted: bool,
    /// The start time of the round's first attempt with an unknown outcome.
    pub unknown_since: Option<OffsetDateTime>,
    /// A provider that deferred a recipient in any attempt of the round, and is not set aside.
    pub deferred_by: Option<ProviderName>,
    /// Whether the round counts toward the limit of rounds, judged by all its attempts, stored or not.
    pub round_spent: bool,
    /// All attempts of the message that may have sent it. If this is empty, the stored ones stay.
    pub possible_copies: PossibleCopies,
    /// What happens next.
    pub next: Next,
}

impl Settlement {
    /// Builds the settlement of round `number`, with all its attempts.
    pub fn new(lease: Lease, number: u32, round: Round, next: Next) -> Self {
        Self {
            lease,
            round: number,
            accepted: round.has_class(OutcomeClass::Accepted),
            unknown_since: unknown_since(&round.attempts),
            deferred_by: round.deferred_by().cloned(),
            round_spent: round.counts(),
            skipped: round.skipped_since_last_attempt().to_vec(),
            possible_copies: PossibleCopies::default(),
            attempts: round.attempts,
            next,
        }
    }

    /// Whether the last attempt left none of its recipients open. A recipient that every provider refused counts as
    /// closed if the message was sent to other recipients.
    pub(super) fn closes_all_recipients(&self) -> bool {
        let Some(last_attempt) = self.attempts.last() else { return false };
        let is_sent = self.next == Next::Finished(Status::SuccessSent);
        let mut verdicts = last_attempt.outcome.verdicts.iter();
        verdicts.all(|(_, verdict)| verdict.class.is_final() || (is_sent && verdict.declines_only_recipient()))
    }
}
