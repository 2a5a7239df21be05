//! Quick retries: when a message need not wait for its backoff, because its provider is at fault or its time is short.
//! None waits longer than `retry.pause`. The circuit breaker limits how often a provider that is down is called, and
//! `copy_limit.rs` how often one that may have sent the message.

use std::time::Duration;

use postrider_config::PROBE_INTERVAL;
use time::OffsetDateTime;

use super::{Attempt, DeliveryState, OutcomeClass, OutcomeScope, ProviderSignal, RetryPolicy, Round};

pub(super) const DELAY: Duration = Duration::from_secs(5);

/// How much longer than its provider's timeout the [`confirmation_wait`] is.
const CONFIRMATION_MARGIN: Duration = Duration::from_secs(15);

/// The longest [`confirmation_wait`]. With one more timeout, this stays below 90 seconds.
const MAX_CONFIRMATION_WAIT: Duration = Duration::from_secs(45);

/// Replaces the [`confirmation_wait`] while the provider answers that it is still working on the first request.
const CONFIRMATION_WAIT_WHILE_WORKING: Duration = Duration::from_secs(75);

/// Lost replies at further providers are retried quickly for this long. Each retry may be one more copy.
const QUICK_RETRY_WINDOW: Duration = Duration::from_secs(180);

/// How much time a message needs for an attempt that hangs, and for one more at another provider.
const TIME_FOR_TWO_ATTEMPTS: Duration = Duration::from_secs(60);

/// When the message is retried instead of after its backoff; `None` if the backoff applies.
pub(super) fn retry_at(
    state: &DeliveryState,
    round: &Round,
    policy: &RetryPolicy,
    now: OffsetDateTime,
) -> Option<OffsetDateTime> {
    uncapped_retry_at(state, round, now).map(|at| at.min(now + policy.base_delay))
}

fn uncapped_retry_at(state: &DeliveryState, round: &Round, now: OffsetDateTime) -> Option<OffsetDateTime> {
    if round.block_reason.is_some() || state.is_bound_after(round) {
        return None;
    }
    if let Some(lost) = round.attempt_to_confirm() {
        return after_lost_reply(state, round, lost, now);
    }
    // A receiver that greylists expects the backoff. A backup that defers is set aside, and so delays nothing.
    if round.deciding_attempts().any(|attempt| attempt.has_class(OutcomeClass::Deferred)) {
        return None;
    }
    let failures = round.last_attempts().filter(|attempt| blames_provider(attempt));
    failures.map(|attempt| now + delay_after(attempt)).min()
}

fn after_lost_reply(
    state: &DeliveryState,
    round: &Round,
    lost: &Attempt,
    now: OffsetDateTime,
) -> Option<OffsetDateTime> {
    let is_recent = state.unknown_since.is_none_or(|since| now < since + QUICK_RETRY_WINDOW);
    if lost.recognizes_key_for.is_some() {
        let is_outage = blames_provider(lost) && lost.outcome.signal != ProviderSignal::Healthy;
        return (is_recent || is_outage)
            .then(|| now + if round.has_other_provider { DELAY } else { delay_after(lost) });
    }
    let is_worth_a_copy = state.unknown_since.is_none() || (is_recent && round.has_other_provider);
    is_worth_a_copy.then(|| (now + DELAY).max(lost.started_at + confirmation_wait(round)))
}

/// For this long after the start of an attempt whose reply was lost, no other provider gets the message. A retry under
/// its key, or a delivery event, may confirm it meanwhile.
fn confirmation_wait(round: &Round) -> Duration {
    let by_timeout = round.reply_timeout.map(|timeout| timeout + CONFIRMATION_MARGIN);
    by_timeout.map_or(MAX_CONFIRMATION_WAIT, |wait| wait.min(MAX_CONFIRMATION_WAIT))
}

fn blames_provider(attempt: &Attempt) -> bool {
    use OutcomeClass::{OutcomeUnknown, Throttled, Unavailable};
    let mut verdicts = attempt.outcome.verdicts.iter().map(|(_, verdict)| verdict);
    attempt.outcome.signal != ProviderSignal::Refusing
        && verdicts.any(|verdict| {
            matches!(verdict.class, Unavailable | Throttled | OutcomeUnknown)
                && verdict.scope != OutcomeScope::MessageAtProvider
        })
}

/// No circuit breaker limits the retries of a failure that does not count against the provider.
fn delay_after(attempt: &Attempt) -> Duration {
    if attempt.outcome.signal == ProviderSignal::Neutral { PROBE_INTERVAL } else { DELAY }
}

/// Whether a provider that recognizes the retry is asked first once more, at `due_at`.
pub(super) fn awaits_confirmation(
    state: &DeliveryState,
    round: &Round,
    lost: &Attempt,
    due_at: OffsetDateTime,
) -> bool {
    let wait = if lost.outcome.signal == ProviderSignal::Healthy {
        CONFIRMATION_WAIT_WHILE_WORKING
    } else {
        confirmation_wait(round)
    };
    state.unknown_since.is_some_and(|since| due_at < since + wait)
}

/// If a message that is due at `due_at` might expire before another provider is asked, when that one is asked instead.
pub(super) fn before_expiry(
    state: &DeliveryState,
    round: &Round,
    due_at: OffsetDateTime,
    now: OffsetDateTime,
) -> Option<OffsetDateTime> {
    let expire_at = state.expire_at.filter(|_| round.has_other_provider)?;
    let is_pressed = expire_at < due_at + (due_at - now).unsigned_abs().max(TIME_FOR_TWO_ATTEMPTS);
    let is_free_to_move = !state.is_bound_after(round) && !round.attempts.is_empty() && round.block_reason.is_none();
    let half_time = now + (expire_at - now) / 2_u32;
    (is_pressed && is_free_to_move).then(|| due_at.min(half_time.max(now + DELAY)))
}
