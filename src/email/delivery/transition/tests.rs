use time::macros::datetime;

use super::{OutcomeClass::*, *};
use crate::delivery::{Attempt, Growth, Outcome, OutcomeScope, ProviderSignal, Refusal, Skip, SkipReason, Verdict};

const NOW: OffsetDateTime = datetime!(2026-12-01 12:00 UTC);
const MINUTE: Duration = Duration::from_secs(60);

fn policy() -> RetryPolicy {
    RetryPolicy {
        max_rounds: Some(3),
        base_delay: MINUTE,
        growth: Growth::Linear,
        ceiling: 60 * MINUTE,
        jitter: 0.0,
        longest_wait: 72 * 60 * MINUTE,
    }
}

fn state() -> DeliveryState {
    DeliveryState::new(None, NOW + 72 * 60 * MINUTE, UnknownOutcome::Resend)
}

fn attempt(provider: &str, classes: &[OutcomeClass]) -> Attempt {
    let verdicts = (0u16..)
        .zip(classes)
        .map(|(index, &class)| (RecipientIndex(index), Verdict::new(class, OutcomeScope::Provider, "", "")))
        .collect();
    Attempt {
        provider: Some(ProviderName::new(provider)),
        started_at: NOW - MINUTE,
        duration: Duration::from_secs(1),
        recognizes_key_for: None,
        outcome: Outcome { verdicts, provider_message_id: None, signal: ProviderSignal::Neutral, cause: None },
        skipped: Vec::new(),
    }
}

fn round(attempts: &[(&str, OutcomeClass)]) -> Round {
    round_of(attempts.iter().map(|(provider, class)| attempt(provider, &[*class])).collect())
}

fn round_of(attempts: Vec<Attempt>) -> Round {
    Round { attempts, ..Round::default() }
}

fn skip(provider: &str, until: SkipEnd) -> Skip {
    Skip { provider: ProviderName::new(provider), reason: SkipReason::parse("circuit is open"), until, cause: None }
}

fn set_aside(provider: &str, until: OffsetDateTime) -> Skip {
    let until = SkipEnd::AfterRefusal { refused_at: NOW - MINUTE, until };
    Skip { reason: SkipReason::SetAside(Refusal::Declined), ..skip(provider, until) }
}

/// A first crash, with default settings.
fn crash() -> ReclaimFacts {
    ReclaimFacts {
        interrupted_at: Some(NOW - MINUTE),
        provider: Some(ProviderName::new("a")),
        recognizes_key: false,
        may_wait_again: false,
        crashes: 0,
        max_rounds: None,
    }
}

/// The open recipients are those of the first attempt, or one if there is no attempt.
fn next_after(state: &DeliveryState, round: &Round) -> Next {
    let recipients = round.attempts.first().map_or(1, |attempt| attempt.outcome.verdicts.len());
    let open: Vec<_> = (0..).map(RecipientIndex).take(recipients).collect();
    next(state, &open, round, &policy(), NOW, 0.5)
}

/// A short form of the result, for the tables below. `in` is the time until the message is due, `open` the number of
/// open recipients, `spent` whether the round counts towards the maximum, and `first` the provider to try first.
fn summary(state: &DeliveryState, round: &Round) -> String {
    match next_after(state, round) {
        Next::Finished(status) => format!("{status}"),
        Next::Failed { status, open } => format!("{status} open={}", open.len()),
        Next::Retry { status, due_at, open, try_first, .. } => format!(
            "{status} in={}s open={} spent={} first={}",
            (due_at - NOW).whole_seconds(),
            open.len(),
            round.counts(),
            try_first.as_ref().map_or("-", ProviderName::as_str)
        ),
    }
}

#[test]
fn each_class_decides_what_happens_next() {
    let table = [
        (Accepted, "SUCCESS_SENT"),
        (RecipientRejected, "FAILED_NOT_RETRYABLE open=0"),
        (MessageRejected, "FAILED_NOT_RETRYABLE open=0"),
        (Declined, "FAILED_NOT_RETRYABLE open=1"),
        (Deferred, "REQUIRED_RESEND in=60s open=1 spent=true first=-"),
        (Unavailable, "REQUIRED_RESEND in=15s open=1 spent=true first=-"),
        (Throttled, "REQUIRED_RESEND in=15s open=1 spent=false first=-"),
        (QuotaUsedUp, "REQUIRED_RESEND in=60s open=1 spent=false first=-"),
        (Misconfigured, "REQUIRED_RESEND in=60s open=1 spent=false first=-"),
        (OutcomeUnknown, "REQUIRED_RESEND in=5s open=1 spent=true first=-"),
    ];
    for (class, expected) in table {
        assert_eq!(summary(&state(), &round(&[("a", class)])), expected, "{class:?}");
    }
}

#[test]
fn a_message_refused_again_for_an_unclear_reason_waits_longer() {
    let mut refused = attempt("a", &[Misconfigured]);
    refused.outcome.signal = ProviderSignal::Refusing;
    let round = round_of(vec![refused]);
    assert_eq!(summary(&state(), &round), "REQUIRED_RESEND in=60s open=1 spent=false first=-");
    let tried = DeliveryState { untried: false, ..state() };
    assert_eq!(summary(&tried, &round), "REQUIRED_RESEND in=300s open=1 spent=false first=-");
}

#[test]
fn a_recipient_that_every_provider_refuses_is_rejected_where_others_have_the_message() {
    for (scope, expected) in [
        (OutcomeScope::RecipientAtProvider, "SUCCESS_SENT"),
        // This provider cannot send the message: another provider, or a change of the settings, may still send it to
        // that recipient.
        (OutcomeScope::MessageAtProvider, "FAILED_NOT_RETRYABLE open=1"),
    ] {
        let mut partly = attempt("a", &[Accepted, Declined]);
        partly.outcome.verdicts[1].1.scope = scope;
        let round = round_of(vec![partly]);
        assert_eq!(summary(&state(), &round), expected, "{scope:?}");
    }
}

#[test]
fn after_a_failover_the_last_attempt_decides() {
    let table = [
        (Unavailable, Accepted, "SUCCESS_SENT"),
        (Unavailable, RecipientRejected, "FAILED_NOT_RETRYABLE open=0"),
        (Unavailable, Unavailable, "REQUIRED_RESEND in=15s open=1 spent=true first=-"),
        (Misconfigured, Unavailable, "REQUIRED_RESEND in=15s open=1 spent=true first=-"),
        (Misconfigured, Throttled, "REQUIRED_RESEND in=15s open=1 spent=false first=-"),
        (Declined, Declined, "FAILED_NOT_RETRYABLE open=1"),
        (Declined, Unavailable, "REQUIRED_RESEND in=15s open=1 spent=true first=-"),
        (Unavailable, Deferred, "REQUIRED_RESEND in=60s open=1 spent=true first=-"),
    ];
    for (first, second, expected) in table {
        let round = round(&[("a", first), ("b", second)]);
        assert_eq!(summary(&state(), &round), expected, "{first:?} then {second:?}");
    }
}

#[test]
fn each_recipient_has_its_own_outcome() {
    let three = round_of(vec![attempt("b", &[Accepted, RecipientRejected, Deferred])]);
    let Next::Retry { open, .. } = next_after(&state(), &three) else { panic!("not tried again") };
    assert_eq!(open, [RecipientIndex(2)]);

    let partly_sent = DeliveryState { accepted_before: true, rounds: 1, ..state() };
    let rejected = round(&[("b", RecipientRejected)]);
    assert_eq!(next_after(&partly_sent, &rejected), Next::Finished(Status::SuccessSent));
}

#[test]
fn the_delay_grows_linearly_and_the_rounds_are_limited() {
    let failed = round(&[("a", Deferred)]);
    let table = [
        (0, "REQUIRED_RESEND in=60s open=1 spent=true first=-"),
        (1, "REQUIRED_RESEND in=120s open=1 spent=true first=-"),
        (2, "FAILED_RETRIES_EXHAUSTED open=1"),
    ];
    for (rounds, expected) in table {
        let state = DeliveryState { rounds, untried: false, ..state() };
        assert_eq!(summary(&state, &failed), expected, "{rounds} rounds before");
    }
}

#[test]
fn the_delay_grows_up_to_the_ceiling_and_varies_in_both_directions() {
    let linear = policy();
    let exponential = RetryPolicy { growth: Growth::Exponential, ..policy() };
    let jittery = RetryPolicy { jitter: 0.1, ..policy() };
    let table = [
        (&linear, 1, 0.5, 60),
        (&linear, 4, 0.5, 240),
        (&linear, 1000, 0.5, 3600),
        (&exponential, 1, 0.5, 60),
        (&exponential, 4, 0.5, 480),
        (&exponential, 4000, 0.5, 3600),
        (&jittery, 1, 0.0, 54),
        (&jittery, 1, 1.0, 66),
    ];
    for (policy, rounds, random, seconds) in table {
        let delay = policy.delay_after(rounds, random);
        assert_eq!(delay.as_secs_f64().round() as u64, seconds, "{policy:?} after {rounds} rounds, random {random}");
    }
}

#[test]
fn waiting_does_not_count_as_a_round_and_ends_when_a_provider_is_available() {
    let waiting = Round {
        skipped: vec![skip("a", SkipEnd::At(NOW + MINUTE / 2)), skip("b", SkipEnd::Never)],
        ready_at: Some(NOW + MINUTE / 2),
        ..Round::default()
    };
    assert_eq!(summary(&state(), &waiting), "NOT_YET_SENT in=30s open=1 spent=false first=-");

    let tried = DeliveryState { rounds: 2, untried: false, ..state() };
    assert_eq!(summary(&tried, &waiting), "REQUIRED_RESEND in=30s open=1 spent=false first=-");

    let too_long = DeliveryState { give_up_at: NOW, ..tried };
    assert_eq!(summary(&too_long, &waiting), "FAILED_RETRIES_EXHAUSTED open=1");
    // The next claim may still get it sent.
    let never_tried = DeliveryState { give_up_at: NOW, ..state() };
    assert_eq!(summary(&never_tried, &waiting), "NOT_YET_SENT in=0s open=1 spent=false first=-");
}

#[test]
fn a_message_that_waits_for_its_whole_chain_is_due_after_a_second_at_most() {
    let chain = BlockReason {
        chain: "default".into(),
        bound_to: None,
        left_out: Vec::new(),
        sender_domain: None,
        sender_hash: None,
        awaits_sign_after: None,
        ignores_signs_from: Vec::new(),
        demotion_wait: None,
        limit_demand: None,
    };
    let of_domain = BlockReason { sender_domain: Some("shop.example".into()), ..chain.clone() };
    let a_day = Some(NOW + 24 * 60 * MINUTE);
    for (class, ready_at, block_reason, expected, is_kept) in [
        (Throttled, a_day, &chain, "in=1s open=1 spent=false", false),
        (Throttled, Some(NOW), &chain, "in=0s open=1 spent=false", false),
        (Unavailable, a_day, &chain, "in=1s open=1 spent=false", false),
        (Misconfigured, a_day, &of_domain, "in=3600s open=1 spent=false", true),
    ] {
        let round = Round { ready_at, block_reason: Some(block_reason.clone()), ..round(&[("a", class)]) };
        assert_eq!(summary(&state(), &round), format!("REQUIRED_RESEND {expected} first=-"), "{round:?}");
        let Next::Retry { block_reason, .. } = next_after(&state(), &round) else { panic!("not tried again") };
        assert_eq!(block_reason.is_some(), is_kept);
    }
}

#[test]
fn a_round_that_counts_has_its_delay_unless_all_providers_tried_ask_for_a_longer_one() {
    let failed = |provider, cooldown_secs: Option<u64>| {
        let mut attempt = attempt(provider, &[Unavailable]);
        // A failure that is not of this message alone is followed by a quick retry.
        attempt.outcome.verdicts[0].1.scope = OutcomeScope::MessageAtProvider;
        attempt.outcome.signal = ProviderSignal::Failing { retry_after: cooldown_secs.map(Duration::from_secs) };
        attempt
    };
    for (first, second, seconds) in [(Some(3600), Some(60), 1), (Some(3600), Some(59), 60), (Some(3600), None, 60)] {
        let round = round_of(vec![failed("a", first), failed("b", second)]);
        let expected = format!("REQUIRED_RESEND in={seconds}s open=1 spent=true first=-");
        assert_eq!(summary(&state(), &round), expected, "{first:?}, {second:?}");
    }
}

#[test]
fn a_message_that_no_provider_can_send_fails() {
    let nobody = Round { skipped: vec![skip("a", SkipEnd::Never), skip("b", SkipEnd::Never)], ..Round::default() };
    assert_eq!(summary(&state(), &nobody), "FAILED_NOT_RETRYABLE open=1");

    // After an unknown outcome the message must not be reported as unsent.
    let maybe_sent = DeliveryState { unknown_since: Some(NOW - MINUTE), untried: false, ..state() };
    assert_eq!(summary(&maybe_sent, &nobody), "FAILED_OUTCOME_UNKNOWN open=1");
}

#[test]
fn a_round_is_judged_without_the_providers_that_are_set_aside() {
    let asked = |first, signal, second| {
        let mut first = attempt("a", &[first]);
        first.outcome.signal = signal;
        let mut second = attempt("b", &[second]);
        second.outcome.verdicts[0].1.scope = OutcomeScope::MessageAtProvider;
        round_of(vec![first, second])
    };
    let cooldown = ProviderSignal::Cooldown { retry_after: None };
    // Whether the round counts if `b` is set aside, and if it is not.
    let table = [
        (asked(QuotaUsedUp, cooldown, Misconfigured), [false, true]),
        (asked(QuotaUsedUp, cooldown, Deferred), [false, true]),
        (asked(Throttled, cooldown, Unavailable), [false, true]),
        (asked(Throttled, cooldown, Declined), [false, false]),
        (asked(Misconfigured, ProviderSignal::Refusing, Declined), [false, false]),
        (asked(Misconfigured, ProviderSignal::Refusing, Misconfigured), [false, true]),
        (asked(Deferred, ProviderSignal::Healthy, Declined), [true, true]),
    ];
    for (round, are_spent) in table {
        let rounds = [Round { skipped: vec![set_aside("b", NOW + MINUTE)], ..round.clone() }, round];
        for (round, is_spent) in rounds.iter().zip(are_spent) {
            let seconds = if round.attempts[0].has_class(Throttled) { 5 } else { 60 };
            let expected = format!("REQUIRED_RESEND in={seconds}s open=1 spent={is_spent} first=-");
            assert_eq!(summary(&state(), round), expected, "{round:?}");
        }
    }
}

#[test]
fn a_blocked_message_is_due_when_a_provider_that_is_set_aside_may_be_asked_again() {
    let block_reason = BlockReason {
        chain: "default".into(),
        bound_to: None,
        left_out: vec![ProviderName::new("b")],
        sender_domain: None,
        sender_hash: None,
        awaits_sign_after: None,
        ignores_signs_from: Vec::new(),
        demotion_wait: None,
        limit_demand: None,
    };
    let blocked = Round { block_reason: Some(block_reason), ..round(&[("b", Declined)]) };
    for (until, seconds) in [(NOW + 3 * MINUTE, 180), (NOW - MINUTE, 0)] {
        let round = Round { skipped: vec![set_aside("b", until)], ..blocked.clone() };
        assert_eq!(summary(&state(), &round), format!("REQUIRED_RESEND in={seconds}s open=1 spent=false first=-"));
    }
}

#[test]
fn a_message_whose_rounds_all_run_out_of_time_after_a_refusal_ends_with_its_waiting_time() {
    let skipped = vec![skip("b", SkipEnd::Unknown), set_aside("a", NOW + MINUTE)];
    let cut_off = Round { skipped, ..round(&[("a", Declined)]) };
    let overdue = DeliveryState { give_up_at: NOW, untried: false, ..state() };
    assert_eq!(summary(&overdue, &cut_off), "REQUIRED_RESEND in=0s open=1 spent=false first=-");

    let claim =
        |may_wait_again| reclaim(&overdue, &ReclaimFacts { interrupted_at: None, may_wait_again, ..crash() }, NOW);
    assert!(claim(true).waits_again);
    assert_eq!(claim(false).end, Some((EndReason::GaveUp, Status::FailedRetriesExhausted)));
}

#[test]
fn with_hold_an_unknown_outcome_fails_unless_the_provider_recognizes_the_key() {
    let hold = DeliveryState { unknown_outcome: UnknownOutcome::Hold, ..state() };
    let mut unknown = round(&[("a", OutcomeUnknown)]);
    assert_eq!(summary(&hold, &unknown), "FAILED_OUTCOME_UNKNOWN open=1");

    unknown.attempts[0].recognizes_key_for = Some(24 * 60 * MINUTE);
    assert_eq!(summary(&hold, &unknown), "REQUIRED_RESEND in=60s open=1 spent=true first=a");

    let long_ago = DeliveryState { unknown_since: Some(NOW - 25 * 60 * MINUTE), ..hold.clone() };
    assert_eq!(summary(&long_ago, &unknown), "FAILED_OUTCOME_UNKNOWN open=1");

    // The provider did not accept the retry, but it still knows whether it accepted the earlier attempt.
    let before = DeliveryState { unknown_since: Some(NOW - MINUTE), untried: false, rounds: 1, ..hold.clone() };
    let mut down = round(&[("a", Unavailable)]);
    assert_eq!(summary(&before, &down), "FAILED_OUTCOME_UNKNOWN open=1", "it has no idempotency keys");
    down.attempts[0].recognizes_key_for = Some(24 * 60 * MINUTE);
    assert_eq!(summary(&before, &down), "REQUIRED_RESEND in=120s open=1 spent=true first=a");

    let last_round = DeliveryState { rounds: 2, ..hold };
    assert_eq!(summary(&last_round, &unknown), "FAILED_OUTCOME_UNKNOWN open=1");
}

#[test]
fn with_resend_a_provider_that_recognizes_the_retry_is_tried_first_once_and_then_last() {
    let mut unknown = round(&[("a", OutcomeUnknown)]);
    unknown.attempts[0].recognizes_key_for = Some(24 * 60 * MINUTE);
    let after_backup = round_of(vec![attempt("b", &[Unavailable]), unknown.attempts[0].clone()]);
    let asked_again = |by: &str| DeliveryState {
        rounds: 1,
        untried: false,
        unknown_since: Some(NOW - MINUTE),
        unknown_provider: Some(ProviderName::new(by)),
        ..state()
    };
    let table = [
        (state(), &unknown, "REQUIRED_RESEND in=15s open=1 spent=true first=a"),
        (asked_again("a"), &unknown, "REQUIRED_RESEND in=15s open=1 spent=true first=-"),
        // The first unknown outcome of the next provider.
        (asked_again("b"), &unknown, "REQUIRED_RESEND in=15s open=1 spent=true first=a"),
        (asked_again("a"), &round(&[("a", Deferred)]), "REQUIRED_RESEND in=120s open=1 spent=true first=-"),
        (asked_again("a"), &after_backup, "REQUIRED_RESEND in=15s open=1 spent=true first=-"),
        // This provider would send a second copy.
        (asked_again("b"), &round(&[("a", OutcomeUnknown)]), "REQUIRED_RESEND in=120s open=1 spent=true first=-"),
    ];
    for (state, round, expected) in table {
        assert_eq!(summary(&state, round), expected, "{state:?}");
    }

    // With `UnknownOutcome::Hold`, the caller accepts no duplicate. So no other provider may be tried, however often
    // the outcome stays unknown.
    let hold = DeliveryState { unknown_outcome: UnknownOutcome::Hold, ..asked_again("a") };
    assert_eq!(summary(&hold, &unknown), "REQUIRED_RESEND in=120s open=1 spent=true first=a");
}

#[test]
fn after_a_round_that_does_not_count_the_backoff_or_an_available_provider_ends_the_wait() {
    let in_seconds = |seconds| Some(NOW + Duration::from_secs(seconds));
    for (class, ready_at, expected) in [
        (QuotaUsedUp, in_seconds(12 * 3600), "in=60s open=1 spent=false"),
        (QuotaUsedUp, in_seconds(10), "in=10s open=1 spent=false"),
        (Misconfigured, in_seconds(12 * 3600), "in=60s open=1 spent=false"),
        (Deferred, in_seconds(10), "in=60s open=1 spent=true"),
    ] {
        let round = Round { ready_at, ..round(&[("a", class)]) };
        assert_eq!(summary(&state(), &round), format!("REQUIRED_RESEND {expected} first=-"), "{round:?}");
    }
}

#[test]
fn an_expired_or_canceled_message_that_may_have_been_sent_is_not_reported_as_unsent() {
    let failed = round(&[("a", Unavailable)]);
    let unknown = round(&[("a", OutcomeUnknown)]);
    let accepted = round(&[("a", Accepted)]);
    let expired = DeliveryState { expire_at: Some(NOW), ..state() };
    let canceled = DeliveryState { cancel_requested: true, ..state() };
    let table = [
        (&expired, &failed, "EXPIRED"),
        (&expired, &unknown, "FAILED_OUTCOME_UNKNOWN open=1"),
        (&expired, &accepted, "SUCCESS_SENT"),
        (&canceled, &failed, "CANCELED"),
        (&canceled, &unknown, "FAILED_OUTCOME_UNKNOWN open=1"),
        (&canceled, &accepted, "SUCCESS_SENT"),
    ];
    for (state, round, expected) in table {
        assert_eq!(summary(state, round), expected);
    }

    let partly = round_of(vec![attempt("a", &[Accepted, Deferred])]);
    assert_eq!(summary(&expired, &partly), "FAILED_RETRIES_EXHAUSTED open=1");
    assert_eq!(summary(&canceled, &partly), "SUCCESS_SENT");
}

#[test]
fn the_next_try_is_never_later_than_the_expiry_or_the_longest_wait() {
    let failed = round(&[("a", Deferred)]);
    let expiring = DeliveryState { expire_at: Some(NOW + Duration::from_secs(20)), ..state() };
    assert_eq!(summary(&expiring, &failed), "REQUIRED_RESEND in=20s open=1 spent=true first=-");
    let ending = DeliveryState { give_up_at: NOW + Duration::from_secs(30), ..state() };
    assert_eq!(summary(&ending, &failed), "REQUIRED_RESEND in=30s open=1 spent=true first=-");
}

#[test]
fn a_retry_is_quick_if_the_provider_is_at_fault_or_the_time_is_short() {
    let policy = RetryPolicy { max_rounds: None, ..policy() };
    let failed = |class, has_key: bool, scope| {
        let mut attempt = Attempt { started_at: NOW, ..attempt("a", &[class]) };
        attempt.recognizes_key_for = has_key.then_some(24 * 60 * MINUTE);
        attempt.outcome.signal = ProviderSignal::Failing { retry_after: None };
        attempt.outcome.verdicts[0].1.scope = scope;
        Round { has_other_provider: true, ..round_of(vec![attempt]) }
    };
    let [down, lost, lost_with_key, deferred] =
        [(Unavailable, false), (OutcomeUnknown, false), (OutcomeUnknown, true), (Deferred, false)]
            .map(|(class, has_key)| failed(class, has_key, OutcomeScope::Provider));
    let own_fault = failed(Unavailable, false, OutcomeScope::MessageAtProvider);
    let with_backup = |first: &Round, backup: &Round| {
        let at_backup = Attempt { provider: Some(ProviderName::new("b")), ..backup.attempts[0].clone() };
        round_of(vec![first.attempts[0].clone(), at_backup])
    };
    let retried = DeliveryState { rounds: 1, ..state() };
    let unknown_for = |seconds| DeliveryState {
        unknown_since: Some(NOW - Duration::from_secs(seconds)),
        unknown_provider: Some(ProviderName::new("a")),
        ..retried.clone()
    };
    let held = DeliveryState { unknown_outcome: UnknownOutcome::Hold, ..state() };
    let expiring = DeliveryState { expire_at: Some(NOW + MINUTE), ..state() };

    // The delay in seconds, whether the round is used up, and whether the same provider is asked first.
    for (row, (state, round, expected)) in [
        (state(), &down, (5, true, false)),
        (retried.clone(), &down, (5, false, false)),
        (retried.clone(), &own_fault, (120, true, false)),
        (state(), &lost, (45, true, false)),
        (unknown_for(200), &lost, (120, true, false)),
        (state(), &lost_with_key, (5, true, true)),
        (unknown_for(30), &lost_with_key, (5, false, true)),
        (unknown_for(40), &lost_with_key, (5, false, false)),
        (held, &lost_with_key, (60, true, true)),
        (expiring, &lost_with_key, (5, true, false)),
        (state(), &deferred, (60, true, false)),
        (state(), &with_backup(&deferred, &down), (60, true, false)),
        (state(), &Round { skipped: vec![set_aside("b", NOW)], ..with_backup(&down, &deferred) }, (5, true, false)),
        // A backup with a share by weight is asked before the first provider, which is not set aside for a deferral.
        (state(), &with_backup(&down, &deferred), (60, true, false)),
    ]
    .into_iter()
    .enumerate()
    {
        let Next::Retry { due_at, try_first, .. } = next(&state, &[RecipientIndex(0)], round, &policy, NOW, 0.5) else {
            panic!("row {row} has ended")
        };
        let found = ((due_at - NOW).whole_seconds(), uses_up_round(&state, round, &policy, NOW), try_first.is_some());
        assert_eq!(found, expected, "row {row}");
    }
}

/// A lost reply at `a`, in a call that has begun and ended at [`NOW`].
fn lost_reply(recognizes_key_for: Option<Duration>) -> Attempt {
    let mut lost = Attempt { started_at: NOW, recognizes_key_for, ..attempt("a", &[OutcomeUnknown]) };
    lost.outcome.signal = ProviderSignal::Failing { retry_after: None };
    lost
}

#[test]
fn the_wait_for_a_confirmation_is_the_timeout_and_15_s_and_45_s_at_most() {
    let unknown_for = |seconds| DeliveryState {
        unknown_since: Some(NOW - Duration::from_secs(seconds)),
        unknown_provider: Some(ProviderName::new("a")),
        ..state()
    };
    let key = Some(24 * 60 * MINUTE);
    for (timeout, state, key, expected) in [
        (3, state(), None, "in=18s open=1 spent=true first=-"),
        (30, state(), None, "in=45s open=1 spent=true first=-"),
        (600, state(), None, "in=45s open=1 spent=true first=-"),
        (3, unknown_for(12), key, "in=5s open=1 spent=true first=a"),
        (3, unknown_for(13), key, "in=5s open=1 spent=true first=-"),
        (30, unknown_for(13), key, "in=5s open=1 spent=true first=a"),
    ] {
        let reply_timeout = Some(Duration::from_secs(timeout));
        let round = Round { reply_timeout, has_other_provider: true, ..round_of(vec![lost_reply(key)]) };
        assert_eq!(summary(&state, &round), format!("REQUIRED_RESEND {expected}"), "{timeout} s, {state:?}");
    }
}

#[test]
fn a_code_awaits_no_confirmation_of_a_call_that_was_cut_or_that_it_has_gone_on_from() {
    for key in [None, Some(24 * 60 * MINUTE)] {
        let lost = lost_reply(key);
        let cut = Attempt { outcome: lost.outcome.clone().into_cut(), ..lost.clone() };
        let mut down = attempt("b", &[Unavailable]);
        down.outcome.signal = ProviderSignal::Failing { retry_after: None };
        let lost_at_backup = Attempt { provider: Some(ProviderName::new("b")), ..lost_reply(None) };
        for (attempts, seconds) in [
            (vec![cut.clone()], 15),
            (vec![cut.clone(), down.clone()], 5),
            (vec![lost, down], 5),
            (vec![cut, lost_at_backup], 45),
        ] {
            let round = round_of(attempts);
            let expected = format!("REQUIRED_RESEND in={seconds}s open=1 spent=true first=-");
            assert_eq!(summary(&state(), &round), expected, "{round:?}");
        }
    }
}

#[test]
fn by_default_the_tenth_round_ends_only_a_message_that_is_itself_at_fault() {
    use OutcomeScope::{Account, Connection, MessageAtProvider as Alone, Provider, RecipientAtProvider};
    let answer = |class, scope, code: &str| Verdict::new(class, scope, code, "");
    let greylisted = || answer(Deferred, RecipientAtProvider, "450 4.2.0");
    let tenth = DeliveryState { rounds: 9, untried: false, give_up_at: NOW + 71 * 60 * MINUTE, ..state() };
    let default = postrider_config::Retry::default();
    let written = postrider_config::Retry { max_rounds: Some(10), ..default.clone() };

    // The answers of the providers, whether the message ends, and whether it counts as deferred.
    for (verdicts, ends, is_deferred) in [
        (vec![greylisted()], false, true),
        (vec![answer(Unavailable, Alone, "451 4.3.0")], false, true),
        (vec![answer(Unavailable, Alone, "421")], false, true),
        (vec![answer(Misconfigured, Alone, "454 4.7.1")], false, true),
        (vec![answer(QuotaUsedUp, Alone, "452 4.2.2")], false, true),
        (vec![answer(OutcomeUnknown, Connection, "504")], false, false),
        (vec![answer(QuotaUsedUp, Account, "550"), greylisted()], false, true),
        (vec![answer(Misconfigured, Alone, "553"), greylisted()], false, true),
        (vec![answer(Declined, Alone, "552"), greylisted()], false, true),
        (vec![answer(OutcomeUnknown, Alone, "504")], true, false),
        (vec![answer(Unavailable, Alone, "500")], true, false),
        (vec![answer(Unavailable, Alone, "408")], true, false),
        // The relay restarts while it is asked for a message that its 451 has singled out.
        (vec![answer(Unavailable, Alone, "connect")], false, true),
        (vec![answer(Unavailable, Alone, "503")], false, true),
        (vec![greylisted(), answer(OutcomeUnknown, Alone, "timeout")], true, true),
        (vec![answer(Misconfigured, Alone, "553")], true, false),
        (vec![answer(Misconfigured, Alone, "403")], true, false),
        (vec![greylisted(), answer(Unavailable, Provider, "451")], false, true),
    ] {
        let attempts = verdicts.iter().zip(["a", "b"]).map(|(verdict, provider)| Attempt {
            outcome: Outcome::uniform(&[RecipientIndex(0)], verdict, ProviderSignal::Neutral),
            ..attempt(provider, &[])
        });
        // A provider that is turned off changes nothing.
        let round = Round { skipped: vec![skip("c", SkipEnd::Unknown)], ..round_of(attempts.collect()) };
        let state = DeliveryState { unknown_since: Some(NOW - 60 * MINUTE), ..tenth.clone() };
        let due_at = |state: &DeliveryState, retry: &postrider_config::Retry| match next(
            state,
            &[RecipientIndex(0)],
            &round,
            &retry.into(),
            NOW,
            0.5,
        ) {
            Next::Retry { due_at, .. } => Some(due_at),
            Next::Failed { .. } | Next::Finished(_) => None,
        };
        assert_eq!(due_at(&state, &default), (!ends).then_some(NOW + 10 * MINUTE), "{verdicts:?}");
        let later = DeliveryState { rounds: 90, ..state.clone() };
        assert_eq!(due_at(&later, &default), (!ends).then_some(NOW + 60 * MINUTE), "{verdicts:?}");
        assert_eq!(due_at(&DeliveryState { give_up_at: NOW, ..later }, &default), None, "{verdicts:?}");
        assert_eq!(due_at(&state, &written), None, "{verdicts:?}");
        assert_eq!(round.deferred_by().is_some(), is_deferred, "{verdicts:?}");
    }
}

#[test]
fn by_default_the_tenth_round_still_ends_a_message_that_is_held() {
    let policy = RetryPolicy::from(&postrider_config::Retry::default());
    let mut lost = round(&[("a", OutcomeUnknown)]);
    lost.attempts[0].recognizes_key_for = Some(24 * 60 * MINUTE);
    let held = DeliveryState { rounds: 9, untried: false, unknown_outcome: UnknownOutcome::Hold, ..state() };
    let after = |round| next(&held, &[RecipientIndex(0)], round, &policy, NOW, 0.5);
    assert!(matches!(after(&lost), Next::Failed { status: Status::FailedOutcomeUnknown, .. }));
    let deferred = round(&[("a", Deferred)]);
    assert!(matches!(after(&deferred), Next::Retry { due_at, .. } if due_at == NOW + 10 * MINUTE));
}

#[test]
fn no_quick_retry_waits_longer_than_the_pause() {
    let policy = RetryPolicy { base_delay: Duration::from_secs(2), max_rounds: None, ..policy() };
    for class in [Unavailable, Throttled, OutcomeUnknown] {
        let round = round_of(vec![Attempt { started_at: NOW, ..attempt("a", &[class]) }]);
        let state = DeliveryState { rounds: 40, untried: false, ..state() };
        let next = next(&state, &[RecipientIndex(0)], &round, &policy, NOW, 0.5);
        assert!(matches!(next, Next::Retry { due_at, .. } if due_at == NOW + policy.base_delay), "{class:?}: {next:?}");
    }
}

#[test]
fn an_outage_counts_as_one_round_whatever_the_written_number() {
    let down = round(&[("a", Unavailable)]);
    let in_outage = DeliveryState { rounds: 1, untried: false, ..state() };
    for (max_rounds, state, ends) in [(1, state(), true), (2, state(), false), (2, in_outage, false)] {
        let policy = RetryPolicy { max_rounds: Some(max_rounds), ..policy() };
        let next = next(&state, &[RecipientIndex(0)], &down, &policy, NOW, 0.5);
        assert_eq!(matches!(next, Next::Failed { .. }), ends, "{max_rounds}: {next:?}");
    }
}

#[test]
fn only_crashes_count_toward_the_limit_on_crashes() {
    let deferred = DeliveryState { rounds: 50, untried: false, ..state() };
    let decision = reclaim(&deferred, &crash(), NOW);
    assert_eq!((decision.end, decision.crashes, decision.possible_copies.0.len()), (None, 1, 1));
    assert_eq!(reclaim(&deferred, &ReclaimFacts { crashes: 8, ..crash() }, NOW).end, None);
    let end = reclaim(&deferred, &ReclaimFacts { crashes: 9, ..crash() }, NOW).end;
    assert_eq!(end, Some((EndReason::NoRoundLeft, Status::FailedRetriesExhausted)));
}
