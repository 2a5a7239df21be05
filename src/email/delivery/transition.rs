//! Decides what happens to a message: [`next`] after a round, [`reclaim`] when a claim finds that its lease has
//! expired, its time is over, or it was canceled. Both are pure functions: the time and the random number are
//! arguments.
//!
//! [`super::change`] applies their decisions to the stored message, which others may have changed meanwhile.
//!
//! The store's `claim.sql` and `reclaim.sql` select the messages for [`reclaim`]. Another reason to end a message needs
//! a condition there too.

use std::time::Duration;

use time::OffsetDateTime;

use super::{
    Attempt, BlockReason, OutcomeClass, PossibleCopies, ProviderName, ProviderSignal, RetryPolicy, Round, Skip,
    SkipEnd, Status, quick_retry, retry::DEFAULT_MAX_ROUNDS,
};
use crate::message::{RecipientIndex, UnknownOutcome};

/// A blocked message is retried after this time, even if no process has noticed that it is unblocked.
const BLOCKED_RECHECK_DELAY: Duration = Duration::from_secs(60 * 60);

/// The longest retry delay for a message whose chain has no available provider. Nothing is claimed for such a chain, so
/// the short delay causes no retries. It only keeps the message due, so that it is claimed as soon as any provider
/// becomes available.
const MAX_CHAIN_DELAY: Duration = Duration::from_secs(1);

/// When a message is due that is handed over to the other processes.
const HANDOVER_DELAY: Duration = Duration::from_secs(2);

/// When a message is claimed again if its process ends before the delivery events have settled it.
const REPORTED_RECHECK_DELAY: Duration = Duration::from_secs(30);

/// What a message remembers of its earlier rounds, as it was when this round began.
#[derive(Clone, Debug, PartialEq)]
pub struct DeliveryState {
    /// The number of earlier rounds that count towards the maximum. An operator's retry resets it.
    pub rounds: u32,
    /// Whether a recipient was accepted in an earlier round.
    pub accepted_before: bool,
    /// When the first attempt with an unknown outcome began, if there was one.
    pub unknown_since: Option<OffsetDateTime>,
    /// The provider of the last attempt before this round, if its outcome was unknown. It is asked after all others,
    /// unless it is to be tried first (see `provider_to_try_first`).
    pub unknown_provider: Option<ProviderName>,
    /// The provider to try before the others, because it may have the message.
    pub try_first: Option<ProviderName>,
    /// The providers that the last round has skipped since its last attempt.
    pub skipped: Vec<Skip>,
    /// The earlier attempts that may have sent it.
    pub possible_copies: PossibleCopies,
    /// Whether it was never tried (its status was NOT_YET_SENT before the claim).
    pub untried: bool,
    pub cancel_requested: bool,
    pub expire_at: Option<OffsetDateTime>,
    /// When its maximum waiting time is over.
    pub give_up_at: OffsetDateTime,
    /// The length of that time, as it was stored; `None` stands for the current setting.
    pub longest_wait: Option<Duration>,
    /// What to do when it is unknown whether the message was sent.
    pub unknown_outcome: UnknownOutcome,
}

/// What happens to a message after a round.
#[derive(Clone, Debug, PartialEq)]
pub enum Next {
    /// Finished: SUCCESS_SENT, EXPIRED or CANCELED.
    Finished(Status),
    /// An operator must act: one of the FAILED statuses.
    Failed {
        /// Which of the FAILED statuses the message gets.
        status: Status,
        /// The recipients that are not finished.
        open: Vec<RecipientIndex>,
    },
    /// Another round follows.
    Retry {
        /// NOT_YET_SENT if it was never tried, otherwise REQUIRED_RESEND.
        status: Status,
        /// When the message is due: at the next try, at `give_up_at` or at `expire_at`, whichever comes first.
        due_at: OffsetDateTime,
        /// The recipients left to try.
        open: Vec<RecipientIndex>,
        /// The provider to try first, because it may have the message.
        try_first: Option<ProviderName>,
        /// The block reason, if it affects only some messages of the chain. The message is tried as soon as it is
        /// unblocked, and at `due_at` at the latest.
        block_reason: Option<BlockReason>,
    },
}

impl Next {
    /// Ends a round early and makes the message due immediately, starting with the provider that was to be tried next.
    pub fn resume(open: &[RecipientIndex], provider: &ProviderName, now: OffsetDateTime) -> Self {
        Next::Retry {
            status: Status::RequiredResend,
            due_at: now,
            open: open.to_vec(),
            try_first: Some(provider.clone()),
            block_reason: None,
        }
    }
}

/// The inputs of [`reclaim`] besides the delivery state.
#[derive(Clone, Debug)]
pub struct ReclaimFacts {
    /// The start of the interrupted attempt, if any: one whose lease expired before its outcome was stored.
    pub interrupted_at: Option<OffsetDateTime>,
    /// The provider of that attempt.
    pub provider: Option<ProviderName>,
    /// Whether the provider of that attempt recognizes the message by its idempotency key.
    pub recognizes_key: bool,
    /// Whether the maximum waiting time may begin again. That happens only if none of the message's rounds has
    /// counted, and once at most if it was ever tried. It never does if its request or a phrase has marked it sensitive.
    pub may_wait_again: bool,
    /// How many earlier attempts were interrupted.
    pub crashes: u32,
    /// As in [`RetryPolicy`].
    pub max_rounds: Option<u32>,
}

/// What happens to a reclaimed message.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ReclaimDecision {
    /// The number of rounds that count towards the maximum, including an interrupted round.
    pub rounds: u32,
    /// The number of interrupted attempts, including this one.
    pub crashes: u32,
    /// The attempts that may have sent it, including an interrupted one.
    pub possible_copies: PossibleCopies,
    /// When the first attempt with an unknown outcome began. An interrupted attempt has an unknown outcome too.
    pub unknown_since: Option<OffsetDateTime>,
    /// Whether its maximum waiting time begins again.
    pub waits_again: bool,
    /// Why it ends, and with which status; `None` if it gets another round.
    pub end: Option<(EndReason, Status)>,
}

/// Why a message ends although it has open recipients.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum EndReason {
    Canceled,
    /// Its `expire_at` has passed.
    Expired,
    /// Its maximum waiting time is over.
    GaveUp,
    /// Its rounds are used up, or another one could send a duplicate that the caller does not accept.
    NoRoundLeft,
}

/// What the replies say about the message as a whole. This is not the question of [`Reach`](super::Reach): it decides
/// the status and what `HOLD` forbids, for which neither a server error nor a bounce counts. A dispatcher asks it from
/// the row alone, without reading the history.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Sent {
    No,
    /// It was sent to at least one recipient.
    Partly,
    /// The outcome is unknown for at least one recipient.
    Unknown,
}

impl Sent {
    fn new(has_accepted: bool, has_unknown_outcome: bool) -> Self {
        if has_unknown_outcome {
            Sent::Unknown
        } else if has_accepted {
            Sent::Partly
        } else {
            Sent::No
        }
    }
}

/// Decides what happens to a message after a round for the recipients in `open`.
///
/// `random`, from 0 to 1, determines the jitter of the backoff.
pub fn next(
    state: &DeliveryState,
    open: &[RecipientIndex],
    round: &Round,
    policy: &RetryPolicy,
    now: OffsetDateTime,
    random: f64,
) -> Next {
    let open = round.still_open(open);
    let has_accepted = state.accepted_before || round.has_class(OutcomeClass::Accepted);
    if open.is_empty() {
        let status = if has_accepted { Status::SuccessSent } else { Status::FailedNotRetryable };
        return end(status, open);
    }

    // The store settles a reported message before this retry is due, so its client is never told that it has failed.
    let end = |status, open: Vec<_>| match (status, round.lost_at()) {
        (Status::FailedOutcomeUnknown | Status::FailedRetriesExhausted, Some(provider)) if round.is_reported => {
            Next::resume(&open, provider, now + REPORTED_RECHECK_DELAY)
        }
        _ => end(status, open),
    };
    let has_unknown_outcome = state.unknown_since.is_some() || round.has_class(OutcomeClass::OutcomeUnknown);
    let sent = Sent::new(has_accepted, has_unknown_outcome);
    if let Some(reason) = state.canceled_or_expired(now) {
        return end(state.end_status(reason, sent), open);
    }
    if no_provider_is_left(round, &open) {
        return end(status_without_provider(round, &open, sent), open);
    }

    match plan_next_round(state, round, policy, sent, now, random) {
        Err(reason) => end(state.end_status(reason, sent), open),
        Ok(NextRound { due_at, try_first }) => Next::Retry {
            status: if state.untried && round.attempts.is_empty() {
                Status::NotYetSent
            } else {
                Status::RequiredResend
            },
            due_at: due_at.min(state.give_up_at).min(state.expire_at.unwrap_or(due_at)),
            try_first,
            open,
            block_reason: round.block_reason.clone().filter(|block_reason| !block_reason.blocks_whole_chain()),
        },
    }
}

/// When a message is tried again, and where first.
struct NextRound {
    due_at: OffsetDateTime,
    try_first: Option<ProviderName>,
}

/// Fails with the reason why the message gets no further round.
fn plan_next_round(
    state: &DeliveryState,
    round: &Round,
    policy: &RetryPolicy,
    sent: Sent,
    now: OffsetDateTime,
    random: f64,
) -> Result<NextRound, EndReason> {
    let is_used_up = uses_up_round(state, round, policy, now);
    let rounds = state.rounds + u32::from(is_used_up);
    let is_limited_by_default = round.blames_message() || state.is_bound_after(round);
    let max_rounds = policy.max_rounds.or(is_limited_by_default.then_some(DEFAULT_MAX_ROUNDS));
    if is_used_up && max_rounds.is_some_and(|max| rounds >= max) {
        return Err(EndReason::NoRoundLeft);
    }

    let backoff_steps = if round.counts() { rounds } else { uncounted_backoff_steps(state, round) };
    let after_backoff = quick_retry::retry_at(state, round, policy, now)
        .unwrap_or_else(|| next_try_at(round, backoff_steps, policy, now, random));
    // The message is due earlier for a last try before it expires, or when its wait for a better provider ends.
    let before_expiry = quick_retry::before_expiry(state, round, after_backoff, now);
    let due_at = before_expiry.into_iter().chain(round.wait_end()).fold(after_backoff, OffsetDateTime::min);

    let must_not_duplicate = state.must_not_duplicate(sent);
    if must_not_duplicate && !key_is_valid_at(state, round, due_at) {
        return Err(EndReason::NoRoundLeft);
    }
    // A message is not given up here if none of its rounds has counted, as during an outage. It becomes due once more,
    // even after its maximum waiting time, because the next claim may still get it sent.
    if rounds > 0 && state.give_up_at <= now {
        return Err(EndReason::GaveUp);
    }

    let try_first = if must_not_duplicate {
        provider_bound_to(round)
    } else if before_expiry.is_some() {
        None
    } else {
        provider_to_try_first(state, round, due_at)
    };
    let due_at = if round.hands_over() { due_at.min(now + HANDOVER_DELAY) } else { due_at };
    Ok(NextRound { due_at, try_first })
}

/// Whether the round counts towards the message's maximum number of rounds. Of the rounds that are followed by a quick
/// retry, only a message's first does.
pub fn uses_up_round(state: &DeliveryState, round: &Round, policy: &RetryPolicy, now: OffsetDateTime) -> bool {
    round.counts() && (state.rounds == 0 || quick_retry::retry_at(state, round, policy, now).is_none())
}

/// Decides what happens to a message whose round was interrupted or did not begin.
///
/// An interrupted attempt has an unknown outcome, and counts as a round. Crashes also have a limit of their own, so that
/// a message that crashes its process is not tried forever. Its other rounds may have been mere deferrals.
pub fn reclaim(state: &DeliveryState, facts: &ReclaimFacts, now: OffsetDateTime) -> ReclaimDecision {
    let is_interrupted = facts.interrupted_at.is_some();
    let rounds = state.rounds + u32::from(is_interrupted);
    let crashes = facts.crashes + u32::from(is_interrupted);
    let mut possible_copies = state.possible_copies.clone();
    if let Some((provider, at)) = facts.provider.as_ref().zip(facts.interrupted_at) {
        possible_copies.add(provider, at, facts.recognizes_key.then_some(Duration::MAX));
    }
    let unknown_since = state.unknown_since.or(facts.interrupted_at);
    let sent = Sent::new(state.accepted_before, unknown_since.is_some());

    let is_overdue = state.give_up_at <= now;
    let waits_again = is_overdue && rounds == 0 && facts.may_wait_again;
    let is_used_up = facts.max_rounds.map_or(crashes >= DEFAULT_MAX_ROUNDS, |max| rounds >= max);
    let was_last_round = is_used_up || (state.must_not_duplicate(sent) && !facts.recognizes_key);
    let reason = match state.canceled_or_expired(now) {
        None if is_overdue && !waits_again => Some(EndReason::GaveUp),
        None if is_interrupted && was_last_round => Some(EndReason::NoRoundLeft),
        reason => reason,
    };
    ReclaimDecision {
        rounds,
        crashes,
        possible_copies,
        unknown_since,
        waits_again,
        end: reason.map(|reason| (reason, state.end_status(reason, sent))),
    }
}

fn end(status: Status, open: Vec<RecipientIndex>) -> Next {
    if status.is_finished() { Next::Finished(status) } else { Next::Failed { status, open } }
}

/// The status of a message that no provider can send to the open recipients.
fn status_without_provider(round: &Round, open: &[RecipientIndex], sent: Sent) -> Status {
    match sent {
        Sent::Unknown => Status::FailedOutcomeUnknown,
        // Recipients refused by every provider count as rejected: the others have the message.
        Sent::Partly if open.iter().all(|&recipient| round.was_declined_alone(recipient)) => Status::SuccessSent,
        Sent::No | Sent::Partly => Status::FailedNotRetryable,
    }
}

/// The round number to use for the backoff when this round does not count. It is normally 1. If a provider refuses a
/// retried message without saying whether our account or the message is at fault, the retries may go on for days. The
/// message then gets the longer delay of a fifth round.
fn uncounted_backoff_steps(state: &DeliveryState, round: &Round) -> u32 {
    let is_refused = round.deciding_attempts().any(|attempt| attempt.outcome.signal == ProviderSignal::Refusing);
    if is_refused && !state.untried { 5 } else { 1 }
}

/// When the next try is due. After a round that counts, the message waits for the backoff, unless every provider that
/// was tried sent a Retry-After at least as long.
///
/// After any other round, it is due as soon as a provider is available. A provider that has just refused it may be
/// available all the time, so only a blocked message waits longer than the backoff. It is due again when a provider
/// that is set aside or held back may be asked.
fn next_try_at(
    round: &Round,
    backoff_steps: u32,
    policy: &RetryPolicy,
    now: OffsetDateTime,
    random: f64,
) -> OffsetDateTime {
    let delay = policy.delay_after(backoff_steps, random);
    if round.counts() {
        let all_cool_down_longer = round.deciding_attempts().all(|attempt| has_retry_after_of_at_least(attempt, delay));
        return if all_cool_down_longer { now + delay.min(MAX_CHAIN_DELAY) } else { now + delay };
    }

    let latest = match &round.block_reason {
        Some(block_reason) if block_reason.blocks_whole_chain() => now + MAX_CHAIN_DELAY,
        Some(_) => {
            let hold_end = round.held_back().filter_map(|skip| skip.until.time()).min();
            let backoff_ends = round.set_aside().filter_map(|skip| skip.until.time());
            return backoff_ends.fold(hold_end.unwrap_or(now + BLOCKED_RECHECK_DELAY), OffsetDateTime::min).max(now);
        }
        None => now + delay,
    };
    round.ready_at.map_or(latest, |ready_at| ready_at.clamp(now, latest))
}

fn has_retry_after_of_at_least(attempt: &Attempt, delay: Duration) -> bool {
    matches!(attempt.outcome.signal, ProviderSignal::Failing { retry_after: Some(retry_after) } if retry_after >= delay)
}

impl DeliveryState {
    /// The state of a message that was never tried.
    pub fn new(expire_at: Option<OffsetDateTime>, give_up_at: OffsetDateTime, unknown_outcome: UnknownOutcome) -> Self {
        Self {
            rounds: 0,
            accepted_before: false,
            unknown_since: None,
            unknown_provider: None,
            try_first: None,
            skipped: Vec::new(),
            possible_copies: PossibleCopies::default(),
            untried: true,
            cancel_requested: false,
            expire_at,
            give_up_at,
            longest_wait: None,
            unknown_outcome,
        }
    }

    /// When its waiting time began: at its acceptance, its `send_at`, or an operator's retry.
    pub fn wanted_at(&self, policy: &RetryPolicy) -> OffsetDateTime {
        self.give_up_at - self.longest_wait.unwrap_or(policy.longest_wait)
    }

    /// Whether only the provider that may have the message may be asked, because the caller accepts no duplicate.
    pub fn is_bound(&self) -> bool {
        self.must_not_duplicate(Sent::new(self.accepted_before, self.unknown_since.is_some()))
    }

    /// The skips of the providers that the last round has set aside.
    pub fn set_aside(&self) -> impl Iterator<Item = &Skip> {
        self.skipped.iter().filter(|skip| skip.refusal().is_some())
    }

    /// For how much longer the provider that may have the message recognizes its key; `None` if it does not. `window`
    /// is how long that provider keeps a key.
    pub fn key_time_left(&self, window: Option<Duration>, now: OffsetDateTime) -> Option<Duration> {
        super::copy_limit::key_time_left(self.unknown_since?, window?, now)
    }

    /// For how long the message may be sent; `None` if any attempt could be a duplicate that the caller does not accept.
    pub fn time_to_send(&self, key_window: Option<Duration>, now: OffsetDateTime) -> Option<Duration> {
        if self.is_bound() { self.key_time_left(key_window, now) } else { Some(Duration::MAX) }
    }

    pub(super) fn is_bound_after(&self, round: &Round) -> bool {
        self.is_bound()
            || (self.unknown_outcome == UnknownOutcome::Hold && round.has_class(OutcomeClass::OutcomeUnknown))
    }

    /// Whether a provider may have the message and the caller asked not to risk a duplicate.
    fn must_not_duplicate(&self, sent: Sent) -> bool {
        sent == Sent::Unknown && self.unknown_outcome == UnknownOutcome::Hold
    }

    fn canceled_or_expired(&self, now: OffsetDateTime) -> Option<EndReason> {
        if self.cancel_requested {
            Some(EndReason::Canceled)
        } else if self.expire_at.is_some_and(|at| at <= now) {
            Some(EndReason::Expired)
        } else {
            None
        }
    }

    /// The status of a message that ends with open recipients. It is not reported as unsent if it may have been sent.
    fn end_status(&self, reason: EndReason, sent: Sent) -> Status {
        match (reason, sent) {
            (EndReason::Canceled, Sent::No) => Status::Canceled,
            (EndReason::Canceled, Sent::Partly) => Status::SuccessSent,
            (EndReason::Expired, Sent::No) => Status::Expired,
            (EndReason::Canceled | EndReason::Expired, Sent::Unknown) => Status::FailedOutcomeUnknown,
            _ if self.must_not_duplicate(sent) => Status::FailedOutcomeUnknown,
            _ => Status::FailedRetriesExhausted,
        }
    }
}

/// Whether no provider of the chain can ever send the message to the open recipients. That is so if every provider was
/// permanently skipped or declined the message.
fn no_provider_is_left(round: &Round, open: &[RecipientIndex]) -> bool {
    let all_skips_are_permanent = round.skipped.iter().all(|skip| skip.until == SkipEnd::Never);
    let all_declined = round
        .attempts
        .iter()
        .flat_map(|attempt| &attempt.outcome.verdicts)
        .all(|(recipient, verdict)| verdict.class == OutcomeClass::Declined || !open.contains(recipient));
    let considered_any = !round.skipped.is_empty() || !round.attempts.is_empty();
    considered_any && all_skips_are_permanent && all_declined
}

/// Whether the provider that may have the message will still recognize its idempotency key at the next try.
fn key_is_valid_at(state: &DeliveryState, round: &Round, due_at: OffsetDateTime) -> bool {
    let unknown = round.attempts.iter().rev().find(|attempt| attempt.has_class(OutcomeClass::OutcomeUnknown));
    // If the outcome became unknown in an earlier round, this round has tried only the provider that may have the
    // message. So the last attempt was made at that provider.
    let Some(attempt) = unknown.or(round.attempts.last()) else {
        // This round made no attempt, because the provider that may have the message was not available. The dispatcher
        // checks the key's validity before it calls that provider again.
        return true;
    };
    let since = state.unknown_since.unwrap_or(attempt.started_at);
    attempt.recognizes_key_for.is_some_and(|window| due_at < since + window)
}

/// With [`UnknownOutcome::Hold`] (the caller accepts no duplicate): the provider that may have the message, which is
/// the only one that may be tried. Its unknown outcome ends the round, so that provider has made the last attempt.
fn provider_bound_to(round: &Round) -> Option<ProviderName> {
    round.attempts.last()?.provider.clone()
}

/// With [`UnknownOutcome::Resend`] (the caller accepts a duplicate): the provider that may have the message.
///
/// Only a provider that recognizes the retry is asked first, and only for as long as a confirmation is awaited. It may
/// never work for this message, although its circuit stays closed because other messages succeed.
fn provider_to_try_first(state: &DeliveryState, round: &Round, due_at: OffsetDateTime) -> Option<ProviderName> {
    let lost = round.attempt_to_confirm()?;
    let is_first_loss = state.unknown_provider != lost.provider;
    let is_asked_again = lost.recognizes_key_for.is_some()
        && (is_first_loss || quick_retry::awaits_confirmation(state, round, lost, due_at));
    lost.provider.clone().filter(|_| is_asked_again)
}

#[cfg(test)]
mod tests;
