//! Tests of when a message is withheld from a demoted provider, and of when its wait ends.

use std::sync::Arc;

use postrider_config::{self as config, WhenBusy};
use postrider_email::{
    delivery::{self, DeliveryState, EventCause, Next, OutcomeClass, ProviderSignal, RetryPolicy, Round},
    message::{Message, RecipientIndex, UnknownOutcome},
};
use postrider_shared_health::{Demotion, DemotionReason, DemotionScope, ProviderMode, ProviderStatus, SharedHealth};
use time::{Duration as Span, OffsetDateTime};
use tokio::time::advance;

use super::*;
use crate::{
    BlockState,
    test_support::{
        DEMOTION_POLICY, MockAnswer, MockAttemptLog, MockProvider, TestChain, answer, down, first_ready, having_waited,
        message, offer, offer_of, settings, shared, takes,
    },
};
use DemotionStrength::{Blocked, Slow, Suspended};

/// A demotion that begins now, with a trial in an hour. Only a suspension is for all emails; the others are for the
/// domain of the tests' recipients.
fn demotion(strength: DemotionStrength) -> Demotion {
    let domain = DemotionScope { recipient_domain: Some("example.net".to_owned()), sender_domain: None };
    let (scope, reason) = match strength {
        Slow => (domain, DemotionReason::Silent),
        Blocked => (domain, DemotionReason::Cause(EventCause::Ip)),
        Suspended => (DemotionScope::default(), DemotionReason::Cause(EventCause::Account)),
    };
    let demotion = Demotion::new(scope, reason, OffsetDateTime::now_utc(), Duration::from_hours(1));
    assert_eq!(demotion.strength(), strength);
    demotion
}

fn set_demotions(test: &TestChain, provider: &str, demotions: Vec<Demotion>, version: i64) {
    test.providers.merge(ProviderStatus { demotions, ..shared(provider, SharedHealth::default(), version) });
}

/// A chain of `a`, which is demoted, and `b`.
fn with_backup(strength: DemotionStrength, backup: config::Provider) -> TestChain {
    let test = TestChain::with_settings([(MockProvider::new("a"), settings()), (MockProvider::new("b"), backup)]);
    set_demotions(&test, "a", vec![demotion(strength)], 1);
    test
}

fn throttled(seconds: u64) -> MockAnswer {
    answer(OutcomeClass::Throttled, ProviderSignal::Cooldown { retry_after: Some(Duration::from_secs(seconds)) })
}

fn tried(round: &Round) -> String {
    round.attempts.iter().map(|attempt| attempt.provider.as_ref().unwrap().as_str()).collect()
}

fn check(test: &TestChain, round: &Round) -> BlockState {
    check_with(test, round, DEMOTION_POLICY)
}

fn check_with(test: &TestChain, round: &Round, policy: DemotionPolicy) -> BlockState {
    let reason = round.block_reason.as_ref().expect("the message is blocked");
    test.chain.check_block(reason, policy)
}

#[tokio::test(start_paused = true)]
async fn the_strongest_demotion_of_each_provider_orders_the_chain() {
    let test = TestChain::with_names(["a", "b", "c", "d", "e"]);
    let slow_for_all = Demotion { scope: DemotionScope::default(), ..demotion(Slow) };
    set_demotions(&test, "a", vec![demotion(Slow), demotion(Suspended)], 1);
    set_demotions(&test, "b", vec![slow_for_all.clone(), demotion(Blocked)], 1);
    set_demotions(&test, "c", vec![slow_for_all], 1);
    set_demotions(&test, "d", vec![demotion(Slow)], 1);
    ["b", "c", "d", "e"].iter().for_each(|provider| test.mock(provider).will([down()]));
    assert_eq!(tried(&test.send(having_waited(offer(1))).await), "ecdb");

    for provider in ["d", "e"] {
        test.set_mode(provider, ProviderMode::Off, 2);
    }
    assert_eq!(first_ready(&test.chain), Some(ProviderName::new("b")), "claims go by the demotions for all emails");
}

#[tokio::test(start_paused = true)]
async fn what_the_better_provider_answers_decides_whether_a_blocked_one_is_tried() {
    for (better, expected) in [
        (throttled(1), "bb"),
        (throttled(3), "b"),
        (down(), "b"),
        (throttled(3_600), "ba"),
        (answer(OutcomeClass::Declined, ProviderSignal::Healthy), "ba"),
        (answer(OutcomeClass::Misconfigured, ProviderSignal::Misconfigured), "ba"),
    ] {
        let test = with_backup(Blocked, settings());
        test.mock("b").will([better.clone()]);
        let round = test.send(offer(1)).await;
        assert_eq!(tried(&round), expected, "{better:?}");
        assert!(expected != "b" || !round.counts(), "waiting uses up no round: {better:?}");
    }
}

#[tokio::test(start_paused = true)]
async fn a_waiting_message_is_due_at_the_end_of_its_wait_and_then_goes_to_the_demoted_provider() {
    let test = with_backup(Slow, settings());
    test.mock("b").will([throttled(60)]);
    let round = test.send(offer(1)).await;
    let (now, end) = (OffsetDateTime::now_utc(), round.wait_end().unwrap());
    assert!(now + Span::minutes(4) < end && end <= now + Span::minutes(5));

    let state = DeliveryState::new(None, now + Span::DAY, UnknownOutcome::Resend);
    let policy = RetryPolicy::from(&config::Retry::default());
    let next = delivery::next(&state, &[RecipientIndex(0)], &round, &policy, now, 0.5);
    assert!(matches!(next, Next::Retry { due_at, block_reason: Some(_), .. } if due_at == end), "{next:?}");
    assert_eq!(tried(&test.send(having_waited(offer(1))).await), "a");
}

#[tokio::test(start_paused = true)]
async fn a_wait_ends_when_the_better_provider_is_back_or_off_or_the_demotion_ends() {
    for event in ["back", "off", "ended"] {
        let test = with_backup(Blocked, settings());
        test.mock("b").will([throttled(3)]);
        let round = test.send(offer(1)).await;
        assert_eq!(check(&test, &round), BlockState::Blocked);
        match event {
            "back" => advance(Duration::from_secs(3)).await,
            "off" => test.set_mode("b", ProviderMode::Off, 1),
            _ => set_demotions(&test, "a", Vec::new(), 2),
        }
        assert!(matches!(check(&test, &round), BlockState::Clear(_)), "{event}");
        assert_eq!(tried(&test.send(offer(1)).await), if event == "back" { "b" } else { "a" });
    }
}

#[tokio::test(start_paused = true)]
async fn a_provider_that_has_been_down_for_slow_after_is_not_waited_for() {
    let test = with_backup(Blocked, settings());
    test.open_circuit("b").await;
    let round = test.send(offer(1)).await;
    assert_eq!((check(&test, &round), test.mock("a").calls()), (BlockState::Blocked, 0));

    advance(DEMOTION_POLICY.slow_after).await;
    test.mock("b").will([down()]);
    assert_eq!(tried(&test.send(offer(1)).await), "ba");
    assert!(matches!(check(&test, &round), BlockState::Clear(_)));
}

#[tokio::test(start_paused = true)]
async fn only_a_few_diverted_messages_queue_for_a_busy_provider_and_an_urgent_one_still_may() {
    for when_busy in [WhenBusy::Wait, WhenBusy::Next] {
        let test = with_backup(Blocked, config::Provider { concurrency: 1, when_busy, ..settings() });
        test.mock("b").will([takes(5)]);
        let send = |priority| test.send(offer_of(Message { priority, ..message(1) }));
        let third = async {
            let round = send(Priority::Bulk).await;
            assert_eq!(check(&test, &round), BlockState::Blocked);
            round
        };
        let rounds = tokio::join!(biased; send(Priority::Bulk), send(Priority::Bulk), third, send(Priority::High));
        assert_eq!([&rounds.0, &rounds.1, &rounds.2, &rounds.3].map(tried), ["b", "b", "", "b"], "{when_busy:?}");
        assert_eq!(check(&test, &rounds.2), BlockState::Clear(2));
    }
}

#[tokio::test(start_paused = true)]
async fn a_suspended_provider_gets_no_message_that_has_waited_for_a_throttling_or_failing_backup() {
    for backup in [throttled(1), throttled(3), throttled(3_600), down()] {
        let test = with_backup(Suspended, settings());
        test.mock("b").will([backup.clone()]);
        for _ in 0..2 {
            test.send(having_waited(offer(1))).await;
        }
        assert_eq!(test.mock("a").calls(), 0, "{backup:?}");
    }
}

#[tokio::test(start_paused = true)]
async fn a_backup_that_is_blocked_itself_is_still_better_than_a_suspended_provider() {
    let test = with_backup(Suspended, settings());
    set_demotions(&test, "b", vec![demotion(Blocked)], 1);
    assert_eq!(tried(&test.send(offer(1)).await), "b");
}

#[tokio::test(start_paused = true)]
async fn a_suspended_provider_gets_no_retry_and_no_copy() {
    let test = with_backup(Suspended, settings());
    for offer in [offer(1).first_at("a"), offer(1).last_at("b")] {
        assert_eq!(tried(&test.send(offer).await), "b");
    }
    let bound = offer(1).only_at("a");
    let copy = offer_of(Message { not_through: Some("b".to_owned()), ..message(1) });
    for offer in [bound, copy] {
        let round = test.send(having_waited(offer)).await;
        assert_eq!((check(&test, &round), round.counts()), (BlockState::Blocked, false));
    }
    assert_eq!(test.mock("a").calls(), 0);
}

#[tokio::test(start_paused = true)]
async fn any_waiting_message_is_the_trial_of_the_only_provider_but_ordinary_ones_go_first() {
    let test = TestChain::with_names(["a"]);
    let send = |priority| {
        let attempt_log = Arc::new(MockAttemptLog::granting_trials());
        test.send(offer_of(Message { priority, ..message(1) }).with_log(attempt_log))
    };
    // For how many seconds the trial has been due, and whether a normal and an urgent message may be it.
    for ((seconds, expected), version) in
        [(-60, [false, false]), (0, [true, false]), (60, [true, true])].into_iter().zip(1..)
    {
        set_demotions(&test, "a", vec![demotion(Suspended)], 2 * version);
        let waiting = [send(Priority::Normal).await, send(Priority::High).await];
        let next_trial_at = OffsetDateTime::now_utc() - Span::seconds(seconds);
        set_demotions(&test, "a", vec![Demotion { next_trial_at, ..demotion(Suspended) }], 2 * version + 1);

        for (index, priority) in [Priority::Normal, Priority::High].into_iter().enumerate() {
            let with_test_emails = DemotionPolicy { has_test_emails: true, ..DEMOTION_POLICY };
            assert_eq!(check_with(&test, &waiting[index], with_test_emails), BlockState::Blocked);
            assert_eq!(check(&test, &waiting[index]) == BlockState::Probe(1), expected[index], "{seconds}");
            advance(Duration::from_secs(1)).await;
            assert_eq!(tried(&send(priority).await) == "a", expected[index], "{seconds} {priority:?}");
        }
    }
}

#[tokio::test(start_paused = true)]
async fn a_suspended_provider_gets_one_in_ten_messages_at_most_while_a_backup_works() {
    let test = TestChain::with_names(["a", "b"]);
    let next_trial_at = OffsetDateTime::now_utc() - Span::MINUTE;
    set_demotions(&test, "a", vec![Demotion { next_trial_at, ..demotion(Suspended) }], 2);
    for number in 1..=19 {
        advance(Duration::from_secs(1)).await;
        let round = test.send(offer(1).with_log(Arc::new(MockAttemptLog::granting_trials()))).await;
        assert_eq!(tried(&round), if number == 10 { "a" } else { "b" }, "{number}");
    }
}
