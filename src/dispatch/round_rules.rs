//! What the dispatcher decides before, during and after the round of a claimed message. Nothing here reads or writes
//! the outbox: `send.rs` does that for the program, and `tests/dispatch/histories` does it in memory.

use std::{sync::Arc, time::Duration};

use postrider_chain::{AttemptLog, Chain, DemotionPolicy, EarlierRounds, MessageTimes, Offer, SharedCounts};
use postrider_email::{
    delivery::{
        self, Attempt, CopyLimit, DeliveryState, Next, PartialReports, PossibleCopies, ProviderName, RetryPolicy,
        Round, Skip, SkipEnd, SkipReason, Status,
    },
    message::{Message, RecipientIndex},
};
use postrider_store::{ClaimedMessage, EarlierAttempts, Settlement};
use time::OffsetDateTime;
use tokio::time::Instant;

use super::suppression::CheckedRecipients;

/// The rules for one round. What the message remembers of earlier rounds is the [`DeliveryState`] of its claim.
pub struct RoundRules {
    pub claimed: ClaimedMessage,
    pub message: Arc<Message>,
    pub recipients: CheckedRecipients,
    pub chain: Chain,
    pub retry: RetryPolicy,
}

/// What the process contributes to an [`Offer`].
pub struct RoundSetup {
    pub may_hand_over: bool,
    pub demotion_policy: DemotionPolicy,
    pub started_at: Instant,
    pub round_timeout: Duration,
    pub attempt_log: Arc<dyn AttemptLog>,
    pub shared_counts: Arc<dyn SharedCounts>,
}

/// What a round has written to the outbox, and learned from it.
#[derive(Clone, Copy, Default)]
pub struct Recorded {
    /// How many of its attempts are in the history.
    pub attempts: usize,
    pub cancel_requested: bool,
}

impl RoundRules {
    fn state(&self) -> &DeliveryState {
        &self.claimed.state
    }

    /// How delivery events settle recipients before the round, so that nobody gets an email that a provider has
    /// reported. `None` if no provider can have the message.
    pub fn reports_to_settle(&self, now: OffsetDateTime) -> Option<PartialReports> {
        let is_retry_under_key = self.state().key_time_left(self.key_window(), now).is_some();
        let partial = if is_retry_under_key { PartialReports::Ignore } else { PartialReports::Settle };
        (!self.state().untried).then_some(partial)
    }

    /// Whether [`Self::offer`] looks at the [`EarlierAttempts`].
    pub fn needs_earlier_attempts(&self) -> bool {
        self.state().unknown_since.is_some() && !self.chain.idempotent_providers().is_empty()
    }

    /// The offer to the chain. Fails with the settlement of a message that must not be sent twice, and could be.
    pub fn offer(
        &self,
        earlier: EarlierAttempts,
        setup: RoundSetup,
        now: OffsetDateTime,
    ) -> Result<Offer, Box<Settlement>> {
        let state = self.state();
        let time_left = state.time_to_send(self.key_window(), now).ok_or_else(|| self.unknown_outcome(None))?;
        if state.is_bound()
            && let Some(cause) = self.why_retry_differs(&earlier)
        {
            return Err(self.unknown_outcome(Some(cause)));
        }
        let wait_ends_at = delivery::wait_end(&state.skipped);
        Ok(Offer {
            message: self.message.clone(),
            open: self.recipients.allowed.clone(),
            earlier: EarlierRounds {
                has_attempt: !state.untried,
                has_unknown_outcome: state.unknown_since.is_some(),
                lost_replies: earlier.lost_replies,
                try_first: state.try_first.clone(),
                try_last: state.unknown_provider.clone(),
                only_first: state.is_bound(),
                refusals: state.set_aside().cloned().collect(),
            },
            copy_limit: CopyLimit::new(state, &self.retry),
            may_hand_over: setup.may_hand_over,
            times: MessageTimes { due_since: self.due_since(), expire_at: state.expire_at, wait_ends_at },
            demotion_policy: setup.demotion_policy,
            deadline: setup.started_at + setup.round_timeout.min(time_left),
            attempt_log: setup.attempt_log,
            shared_counts: setup.shared_counts,
        })
    }

    /// For how long the provider that is asked first recognizes a key.
    fn key_window(&self) -> Option<Duration> {
        self.chain.idempotency_window(self.state().try_first.as_ref()?)
    }

    /// Why the provider that may have the message would not recognize the retry. Another account does not know its key.
    /// With an excluded recipient, the same request could reach that one, and any other request is a different one.
    fn why_retry_differs(&self, earlier: &EarlierAttempts) -> Option<&'static str> {
        let account = self.chain.account_hash(&self.claimed.provider);
        let is_replaced = earlier.account.as_deref().is_some_and(|recorded| account != Some(recorded));
        is_replaced.then_some("the account was replaced").or(self.recipients.exclusion())
    }

    /// Fails the message without a round, so that an operator decides.
    fn unknown_outcome(&self, cause: Option<&str>) -> Box<Settlement> {
        let reason = cause.map(|cause| SkipReason::Other(format!("the request cannot be retried: {cause}")));
        let skip =
            |reason| Skip { provider: self.claimed.provider.clone(), reason, until: SkipEnd::Never, cause: None };
        let round = Round { skipped: Vec::from_iter(reason.map(skip)), ..Round::default() };
        let next = Next::Failed { status: Status::FailedOutcomeUnknown, open: self.recipients.open.clone() };
        Box::new(Settlement::new(self.claimed.lease, self.round_number(), round, next))
    }

    /// Whether no further attempt may begin, because the message was canceled or has expired.
    pub fn has_ended(&self, recorded: Recorded, now: OffsetDateTime) -> bool {
        recorded.cancel_requested || self.state().expire_at.is_some_and(|at| at <= now)
    }

    /// What must be stored before `next` is called: the attempts that the history lacks, and all possible copies.
    /// `None` if the claim has stored all that, as it does for a first provider unless the message has `HOLD` or was
    /// reclaimed.
    ///
    /// The rejection of excluded recipients counts as the first attempt. A retry after a crash then leaves out the same
    /// recipients, so the provider gets the same request again.
    pub fn to_record(
        &self,
        finished: &[Attempt],
        next: &ProviderName,
        recorded: Recorded,
    ) -> Option<(Vec<Attempt>, PossibleCopies)> {
        let all = self.recipients.rejection.iter().chain(finished);
        let unwritten = Vec::from_iter(all.skip(recorded.attempts).cloned());
        let is_recorded = unwritten.is_empty() && self.claimed.is_start_recorded && self.claimed.provider == *next;
        (!is_recorded).then(|| (unwritten, self.state().possible_copies.with_attempts(finished)))
    }

    /// Decides what happens to the message after this round. `random`, from 0 to 1, determines the jitter.
    pub fn settlement(&self, round: Round, recorded: Recorded, now: OffsetDateTime, random: f64) -> Settlement {
        // Canceled messages are not claimed, so a cancel request can only have arrived during the send.
        let state = DeliveryState { cancel_requested: recorded.cancel_requested, ..self.state().clone() };
        let next = delivery::next(&state, &self.recipients.allowed, &round, &self.retry, now, random);
        let mut settlement = Settlement {
            round_spent: delivery::uses_up_round(&state, &round, &self.retry, now),
            possible_copies: state.possible_copies.with_attempts(&round.attempts),
            ..Settlement::new(self.claimed.lease, self.round_number(), round, next)
        };
        self.recipients.add_rejection(&mut settlement);
        Settlement { attempts: settlement.attempts.into_iter().skip(recorded.attempts).collect(), ..settlement }
    }

    /// The recipients whom delivery events must show for [`Round::is_reported`]; `None` if no reply was lost.
    pub fn to_confirm(&self, round: &Round) -> Option<Vec<RecipientIndex>> {
        round.lost_at().map(|_| round.still_open(&self.recipients.allowed))
    }

    pub fn round_number(&self) -> u32 {
        self.state().rounds + 1
    }

    /// When the message was to be sent: later than its acceptance if it was scheduled, or if an operator retried it.
    pub(crate) fn due_since(&self) -> OffsetDateTime {
        self.state().wanted_at(&self.retry).max(self.message.accepted_at)
    }
}
