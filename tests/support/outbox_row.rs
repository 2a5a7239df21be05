//! What the dispatcher's statements make of a row of `pending`, as pure functions.
//!
//! The generated histories use these as their outbox, and `tests/store/model` checks the SQL against them. Leases and
//! events are left to those two.

use postrider_email::{
    delivery::{
        self, Attempt, BlockReason, DeliveryState, EndReason, Next, OutcomeClass, ProviderName, ReclaimFacts, Status,
    },
    message::{RecipientIndex, UnknownOutcome},
};
use postrider_store::{AttemptStart, Settlement};
use time::OffsetDateTime;

#[derive(Clone, Debug, PartialEq)]
pub struct Row {
    pub status: Status,
    /// What the next round is told.
    pub state: DeliveryState,
    /// When its next round is due; `None` while it is being sent, and after its end.
    pub due_at: Option<OffsetDateTime>,
    pub block_reason: Option<BlockReason>,
    pub open: Vec<RecipientIndex>,
    /// The provider that is being asked, that is to be asked first, or that may have the failed message.
    pub provider: Option<ProviderName>,
    /// When the attempt at that provider may have begun.
    pub begun_at: Option<OffsetDateTime>,
    pub account: Option<Vec<u8>>,
    pub attempts: u32,
    pub crashes: u32,
    pub last_provider: Option<ProviderName>,
    pub last_class: Option<OutcomeClass>,
}

/// What a claim knows besides the row.
pub struct Claim<'a> {
    /// The first provider of the chain.
    pub first: &'a ProviderName,
    /// The providers that recognize a key.
    pub idempotent: &'a [ProviderName],
    pub max_rounds: Option<u32>,
}

impl Row {
    pub fn new(state: DeliveryState, open: Vec<RecipientIndex>, now: OffsetDateTime) -> Self {
        Self {
            status: Status::NotYetSent,
            due_at: Some(until_the_end(&state, now)),
            state,
            block_reason: None,
            open,
            provider: None,
            begun_at: None,
            account: None,
            attempts: 0,
            crashes: 0,
            last_provider: None,
            last_class: None,
        }
    }

    /// `claim.sql` and `settle_reclaimed.sql`. Fails with the reason why the message ends instead.
    pub fn claim(&mut self, claim: &Claim<'_>, now: OffsetDateTime) -> Result<(), EndReason> {
        let was_held = self.status == Status::InProcess;
        let decision = delivery::reclaim(&self.state, &self.reclaim_facts(claim.idempotent, claim.max_rounds), now);
        if self.begun_at.is_some() {
            self.state.try_first = self.provider.clone();
            self.count_attempt(self.provider.clone(), OutcomeClass::OutcomeUnknown);
        }
        (self.state.rounds, self.crashes) = (decision.rounds, decision.crashes);
        (self.state.unknown_since, self.state.possible_copies) = (decision.unknown_since, decision.possible_copies);
        if let Some((reason, status)) = decision.end {
            let may_have_it = self.provider.take().or(self.last_provider.clone());
            self.provider = may_have_it.filter(|_| status == Status::FailedOutcomeUnknown);
            self.end(status);
            return Err(reason);
        }
        (self.status, self.due_at, self.block_reason) = (Status::InProcess, None, None);
        self.provider = Some(self.state.try_first.as_ref().unwrap_or(claim.first).clone());
        self.begun_at = (self.state.unknown_outcome != UnknownOutcome::Hold && !was_held).then_some(now);
        Ok(())
    }

    /// `record_attempt.sql`. Returns false, and stores nothing, if a late outcome has closed one of the recipients.
    pub fn start_attempt(&mut self, start: &AttemptStart<'_>, now: OffsetDateTime) -> bool {
        if !start.open.iter().all(|recipient| self.open.contains(recipient)) {
            return false;
        }
        self.count_attempts(start.finished);
        self.open = start.open.to_vec();
        self.account = start.account_hash.map(<[u8]>::to_vec);
        let state = &mut self.state;
        state.accepted_before |= start.finished.iter().any(|attempt| attempt.has_class(OutcomeClass::Accepted));
        state.unknown_since = state.unknown_since.or(delivery::unknown_since(start.finished));
        state.try_first.take_if(|first| first != start.provider);
        if let Some(copies) = start.possible_copies.filter(|copies| !copies.0.is_empty()) {
            state.possible_copies = copies.clone();
        }
        self.begun_at = (!state.cancel_requested).then_some(now);
        if !state.cancel_requested {
            self.provider = Some(start.provider.clone());
        }
        true
    }

    /// `settle.sql`. `is_closed` says whether the last attempt of the round has left none of its recipients open. The
    /// attempts of the settlement are those that the history lacks.
    pub fn settle(&mut self, settlement: &Settlement, is_closed: bool, now: OffsetDateTime) {
        let (status, open) = match &settlement.next {
            Next::Finished(status) => (*status, &[][..]),
            Next::Failed { status, open } | Next::Retry { status, open, .. } => (*status, &open[..]),
        };
        // A late outcome, which the dispatcher did not know of, may have closed recipients.
        self.open.retain(|recipient| open.contains(recipient));
        let is_sent = self.state.accepted_before
            && if open.is_empty() { status == Status::FailedNotRetryable && is_closed } else { self.open.is_empty() };

        self.count_attempts(&settlement.attempts);
        let state = &mut self.state;
        state.rounds += u32::from(settlement.round_spent);
        state.accepted_before |= settlement.accepted;
        state.unknown_since = state.unknown_since.or(settlement.unknown_since);
        state.skipped.clone_from(&settlement.skipped);
        if !settlement.possible_copies.0.is_empty() {
            state.possible_copies = settlement.possible_copies.clone();
        }
        // After a round without an attempt, the message keeps the provider that it waits for.
        let kept = state.try_first.take().filter(|_| settlement.attempts.is_empty());
        match &settlement.next {
            Next::Retry { due_at, try_first, block_reason, .. } if !is_sent => {
                state.try_first = try_first.clone().or(kept);
                let due_at = if state.cancel_requested { now.min(*due_at) } else { *due_at };
                self.wait(due_at);
                self.block_reason.clone_from(block_reason);
            }
            _ => {
                if status != Status::FailedOutcomeUnknown {
                    self.provider = kept;
                }
                self.end(if is_sent { Status::SuccessSent } else { status });
            }
        }
    }

    /// `release.sql`.
    pub fn release(&mut self, now: OffsetDateTime) {
        self.wait(if self.state.cancel_requested { now } else { until_the_end(&self.state, now) });
    }

    /// `settle_late.sql`, for the recipients that a late outcome shows as accepted.
    pub fn accept_late(&mut self, accepted: &[RecipientIndex]) {
        if accepted.is_empty() || self.status == Status::SuccessSent {
            return;
        }
        self.open.retain(|recipient| !accepted.contains(recipient));
        self.state.accepted_before = true;
        if self.open.is_empty() || self.status.is_finished() {
            self.end(Status::SuccessSent);
        }
    }

    /// Whether a cancellation changes anything.
    pub fn is_cancelable(&self) -> bool {
        !self.status.is_finished() && self.status != Status::FailedOutcomeUnknown && !self.state.cancel_requested
    }

    /// `cancel.sql`. A waiting or failed message ends. One that is being sent is left to its dispatcher.
    pub fn cancel(&mut self, now: OffsetDateTime) {
        if !self.is_cancelable() {
            return;
        }
        self.state.cancel_requested = true;
        if self.status != Status::InProcess {
            let (_, status) = delivery::reclaim(&self.state, &self.reclaim_facts(&[], None), now).end.unwrap();
            self.end(status);
        }
    }

    fn reclaim_facts(&self, idempotent: &[ProviderName], max_rounds: Option<u32>) -> ReclaimFacts {
        ReclaimFacts {
            interrupted_at: self.begun_at,
            provider: self.provider.clone(),
            recognizes_key: self.provider.as_ref().is_some_and(|provider| idempotent.contains(provider)),
            may_wait_again: false,
            crashes: self.crashes,
            max_rounds,
        }
    }

    fn count_attempts(&mut self, attempts: &[Attempt]) {
        for attempt in attempts {
            self.count_attempt(attempt.provider.clone(), attempt.outcome.overall_verdict().unwrap().class);
        }
    }

    fn count_attempt(&mut self, provider: Option<ProviderName>, class: OutcomeClass) {
        self.attempts += 1;
        (self.last_provider, self.last_class) = (provider.or(self.last_provider.take()), Some(class));
        self.state.untried = false;
        self.state.unknown_provider = self.last_provider.clone().filter(|_| class == OutcomeClass::OutcomeUnknown);
    }

    fn wait(&mut self, due_at: OffsetDateTime) {
        self.status = if self.attempts == 0 { Status::NotYetSent } else { Status::RequiredResend };
        (self.due_at, self.begun_at, self.provider) = (Some(due_at), None, self.state.try_first.clone());
    }

    fn end(&mut self, status: Status) {
        (self.status, self.due_at, self.begun_at) = (status, None, None);
        (self.state.try_first, self.block_reason) = (None, None);
    }
}

/// The earliest of a time and those at which the message ends.
fn until_the_end(state: &DeliveryState, at: OffsetDateTime) -> OffsetDateTime {
    at.min(state.give_up_at).min(state.expire_at.unwrap_or(at))
}
