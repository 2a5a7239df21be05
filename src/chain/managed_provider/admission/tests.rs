//! Tests of when a provider admits a call, and of what happens to the message when it does not.
//!
//! `offer(n)` offers a message to `n` recipients, `will` queues the answers of a mock provider, and `takes(n)` accepts
//! after `n` seconds. `summary` lists a round's attempts as `a:ACCEPTED`, and then its skipped providers as
//! `b(reason)`. A slot is the right to make one concurrent call.

use std::{collections::BTreeMap, time::Duration};

use futures_util::{FutureExt, future::join_all, poll};
use postrider_config::WhenBusy;
use postrider_email::delivery::{OutcomeClass, ProviderName, ProviderSignal, Round};
use postrider_shared_health::{CircuitState, ProviderMode, ProviderStatus, SharedHealth};
use tokio::time::advance;

use super::*;
use crate::{
    ChainCapacity, Offer,
    test_support::{
        MockAnswer, MockProvider, TestChain, accept, answer, down, first_ready, message, offer, offer_of, settings,
        shared, summary, takes,
    },
};

/// Two providers, the first with changed settings.
fn test_chain(change: impl FnOnce(&mut config::Provider)) -> TestChain {
    let mut first = settings();
    change(&mut first);
    TestChain::with_settings([(MockProvider::new("a"), first), (MockProvider::new("b"), settings())])
}

async fn send_concurrently(test: &TestChain, messages: usize) -> Vec<Round> {
    join_all((0..messages).map(|_| test.send(offer(1)))).await
}

#[tokio::test(start_paused = true)]
async fn a_call_waiting_for_a_slot_is_failed_over_when_the_circuit_opens() {
    let test = test_chain(|a| a.concurrency = 5);
    test.mock("a").will(vec![takes(1000); 5]);
    let mut sends = Box::pin(send_concurrently(&test, 9));
    assert!(poll!(&mut sends).is_pending());
    advance(Duration::from_secs(19)).await;
    assert!(poll!(&mut sends).is_pending());
    assert_eq!(test.mock("b").calls(), 0);

    advance(Duration::from_secs(1)).await;
    assert!(poll!(&mut sends).is_pending(), "every slot is still taken");
    assert_eq!(test.circuit("a"), CircuitState::Open);
    assert_eq!((test.mock("a").calls(), test.mock("b").calls()), (5, 4));
}

#[tokio::test(start_paused = true)]
async fn a_dropped_call_returns_its_slot_and_does_not_affect_health() {
    let test = test_chain(|a| a.concurrency = 1);
    test.open_circuit("a").await;
    advance(Duration::from_secs(10)).await;
    for _ in 0..5 {
        test.mock("a").will([MockAnswer::Hang]);
        assert!(test.send(offer(1)).now_or_never().is_none());
        assert_eq!(test.circuit("a"), CircuitState::HalfOpen);
        assert_eq!(first_ready(&test.chain), Some(ProviderName::new("a")));
    }
    test.mock("a").will([accept(), accept()]);
    for _ in 0..2 {
        assert_eq!(summary(&test.send(offer(1)).await), "a:ACCEPTED");
    }
    assert_eq!(test.circuit("a"), CircuitState::Closed);
}

#[tokio::test(start_paused = true)]
async fn throttle_rest_begins_only_when_pacing_has_not_helped() {
    for retry_after in [None, Some(Duration::ZERO)] {
        let test = test_chain(|_| ());
        test.mock("a").will(vec![answer(OutcomeClass::Throttled, ProviderSignal::Cooldown { retry_after }); 3]);
        for pause in [0, 3, 3] {
            advance(Duration::from_secs(pause)).await;
            assert!(summary(&test.send(offer(1)).await).starts_with("a:THROTTLED b:ACCEPTED"));
        }
        advance(Duration::from_millis(6_999)).await;
        assert_eq!(summary(&test.send(offer(1)).await), "b:ACCEPTED a(in cooldown after throttling)");
        advance(Duration::from_millis(1)).await;
        assert_eq!(first_ready(&test.chain), Some(ProviderName::new("a")));
    }
}

#[tokio::test(start_paused = true)]
async fn a_cooldown_lasts_as_long_as_the_provider_asked_or_as_configured() {
    let throttled = |retry_after| answer(OutcomeClass::Throttled, ProviderSignal::Cooldown { retry_after });
    let quota = |retry_after| answer(OutcomeClass::QuotaUsedUp, ProviderSignal::Cooldown { retry_after });
    let failing = |retry_after| answer(OutcomeClass::Unavailable, ProviderSignal::Failing { retry_after });
    let retry_after = Some(Duration::from_secs(33));
    let table = [
        (throttled(retry_after), 33, "in cooldown after throttling"),
        (quota(None), 300, "quota used up"),
        (quota(retry_after), 33, "quota used up"),
        (quota(Some(Duration::MAX)), 24 * 60 * 60, "quota used up"),
        (failing(retry_after), 33, "in cooldown (Retry-After)"),
        (failing(Some(Duration::MAX)), 24 * 60 * 60, "in cooldown (Retry-After)"),
        (answer(OutcomeClass::Misconfigured, ProviderSignal::Misconfigured), 300, "misconfigured"),
    ];
    for (answer, seconds, reason) in table {
        let test = test_chain(|_| ());
        test.mock("a").will([answer.clone()]);
        test.send(offer(1)).await;
        assert_eq!(test.circuit("a"), CircuitState::Closed);
        assert_eq!(summary(&test.send(offer(1)).await), format!("b:ACCEPTED a({reason})"), "{answer:?}");
        advance(Duration::from_secs(seconds) - Duration::from_millis(1)).await;
        assert_eq!(first_ready(&test.chain), Some(ProviderName::new("b")), "{answer:?}");
        advance(Duration::from_millis(1)).await;
        assert_eq!(first_ready(&test.chain), Some(ProviderName::new("a")), "{answer:?}");
    }
}

#[tokio::test(start_paused = true)]
async fn the_longer_of_open_circuit_and_cooldown_is_waited_for_and_named() {
    let fails_with_retry_after = |seconds| {
        let health = ProviderSignal::Failing { retry_after: Some(Duration::from_secs(seconds)) };
        MockAnswer::Answer(OutcomeClass::Unavailable, health, Duration::from_secs(1))
    };
    // Four failures open the circuit for 10 s. The first call ends a second later, too late to count for the breaker,
    // and its Retry-After starts a cooldown.
    for (seconds, reason) in [(5, "circuit is open"), (9, "circuit is open"), (40, "in cooldown (Retry-After)")] {
        let test = test_chain(|_| ());
        test.mock("a").will([fails_with_retry_after(seconds)]);
        let mut late = Box::pin(test.send(offer(1)));
        assert!(poll!(&mut late).is_pending());
        test.open_circuit("a").await;
        late.await;
        assert_eq!(summary(&test.send(offer(1)).await), format!("b:ACCEPTED a({reason})"), "{seconds} s");
        advance(Duration::from_secs(seconds.max(9)) - Duration::from_millis(1)).await;
        let is_ready = || test.providers.get(&ProviderName::new("a")).unwrap().is_ready();
        assert!(!is_ready(), "{seconds} s");
        advance(Duration::from_millis(1)).await;
        assert!(is_ready(), "{seconds} s");
    }
}

#[tokio::test(start_paused = true)]
async fn a_neutral_outcome_does_not_affect_health() {
    let test = test_chain(|_| ());
    test.mock("a").will(vec![answer(OutcomeClass::OutcomeUnknown, ProviderSignal::Neutral); 20]);
    send_concurrently(&test, 20).await;
    assert_eq!(test.circuit("a"), CircuitState::Closed);
    assert_eq!(first_ready(&test.chain), Some(ProviderName::new("a")));
}

#[tokio::test(start_paused = true)]
async fn a_provider_turned_off_gets_nothing_and_a_draining_one_only_retries() {
    let test = test_chain(|_| ());
    let retry = || offer(1).first_at("a");
    test.set_mode("a", ProviderMode::Off, 1);
    for offer in [offer(1), retry()] {
        assert_eq!(summary(&test.send(offer).await), "b:ACCEPTED a(turned off by an operator)");
    }
    test.set_mode("a", ProviderMode::Drain, 2);
    assert_eq!(summary(&test.send(offer(1)).await), "b:ACCEPTED a(being drained for an operator)");
    assert_eq!(summary(&test.send(retry()).await), "a:ACCEPTED");
    assert_eq!(first_ready(&test.chain), Some(ProviderName::new("b")));
    test.set_mode("a", ProviderMode::Off, 1);
    assert_eq!(summary(&test.send(retry()).await), "a:ACCEPTED", "an outdated version is ignored");
    test.set_mode("a", ProviderMode::On, 3);
    assert_eq!(summary(&test.send(offer(1)).await), "a:ACCEPTED");
}

#[tokio::test(start_paused = true)]
async fn a_skip_names_a_time_only_if_its_reason_ends_by_itself() {
    let test = test_chain(|a| a.concurrency = 1);
    let only_a = || offer(1).only_at("a");
    let end = |round: &Round| (round.skipped[0].reason.to_string(), round.skipped[0].until.time().is_some());

    test.set_mode("a", ProviderMode::Off, 1);
    let round = test.send(only_a()).await;
    assert_eq!(end(&round), ("turned off by an operator".into(), false));
    assert!(round.ready_at.is_some(), "the dispatcher checks again");
    test.set_mode("a", ProviderMode::Drain, 2);
    assert_eq!(end(&test.send(offer(1)).await), ("being drained for an operator".into(), false));
    test.set_mode("a", ProviderMode::On, 3);

    test.mock("a").will([takes(5)]);
    let in_a_moment = Offer { deadline: Instant::now() + Duration::from_secs(1), ..only_a() };
    let (_, round) = tokio::join!(test.send(offer(1)), test.send(in_a_moment));
    assert_eq!(end(&round), ("concurrency limit".into(), false));

    test.mock("a").will([answer(OutcomeClass::Misconfigured, ProviderSignal::Misconfigured), takes(5)]);
    test.send(offer(1)).await;
    assert_eq!(end(&test.send(only_a()).await), ("misconfigured".into(), true));
    advance(Duration::from_secs(300)).await;
    let (_, round) = tokio::join!(test.send(offer(1)), test.send(only_a()));
    assert_eq!(end(&round), ("misconfigured".into(), false), "it is being probed");
}

#[tokio::test(start_paused = true)]
async fn a_call_waiting_for_a_slot_is_failed_over_when_the_provider_is_turned_off() {
    let test = test_chain(|a| a.concurrency = 1);
    test.mock("a").will([takes(100)]);
    let mut sends = Box::pin(send_concurrently(&test, 2));
    assert!(poll!(&mut sends).is_pending());
    test.set_mode("a", ProviderMode::Off, 1);
    assert!(poll!(&mut sends).is_pending());
    assert_eq!((test.mock("a").calls(), test.mock("b").calls()), (1, 1));
    let rounds = sends.await;
    assert_eq!(summary(&rounds[0]), "a:ACCEPTED", "a call in progress is finished");
}

#[tokio::test(start_paused = true)]
async fn health_found_by_one_process_applies_in_another() {
    let (one, other) = (test_chain(|_| ()), test_chain(|_| ()));
    one.open_circuit("a").await;
    let mut known = SharedHealth::default();
    known.apply(&one.providers.take_unshared().remove(0).1);
    other.providers.merge(shared("a", known, 7));
    assert_eq!(summary(&other.send(offer(1)).await), "b:ACCEPTED a(circuit is open)");
    assert_eq!(other.mock("a").calls(), 0);
    assert!(other.providers.take_unshared().is_empty(), "it is not shared again");

    // Changes that could not be shared are shared later, and survive a merge of the health from other processes.
    advance(Duration::from_secs(10)).await;
    one.mock("a").will([down()]);
    one.send(offer(1)).await;
    let (provider, changes) = one.providers.take_unshared().remove(0);
    one.providers.restore_unshared(&provider, changes);
    one.set_mode("a", ProviderMode::On, 8);
    assert_eq!(one.circuit("a"), CircuitState::Open);
    assert_eq!(one.providers.take_unshared().remove(0).1.circuit.flatten().map(|opened| opened.reopened), Some(1));
}

#[tokio::test(start_paused = true)]
async fn findings_from_before_an_operator_reenabled_the_provider_are_ignored() {
    let test = TestChain::with_names(["a", "b"]);
    let cooldown = ProviderSignal::Cooldown { retry_after: None };
    test.mock("a").will(vec![MockAnswer::Answer(OutcomeClass::QuotaUsedUp, cooldown, Duration::from_secs(5)); 2]);
    test.send(offer(1)).await;
    advance(Duration::from_secs(400)).await;
    // The operator re-enables the provider during a call, while the result of the previous call is not shared yet.
    let reenabled = async {
        advance(Duration::from_secs(1)).await;
        test.providers.merge(ProviderStatus { reenabled_at_version: 5, ..shared("a", SharedHealth::default(), 5) });
        assert!(test.providers.take_unshared().is_empty());
    };
    tokio::join!(test.send(offer(1)), reenabled);
    assert!(test.providers.take_unshared().is_empty());
    assert_eq!(summary(&test.send(offer(1)).await), "a:ACCEPTED");
}

fn at_connection_limit() -> MockAnswer {
    answer(OutcomeClass::Throttled, ProviderSignal::ConnectionLimit { others: 0 })
}

fn deferred() -> MockAnswer {
    answer(OutcomeClass::Deferred, ProviderSignal::Deferring)
}

#[tokio::test(start_paused = true)]
async fn a_provider_that_takes_two_connections_gets_two_messages_and_the_next_the_others() {
    let test = test_chain(|a| a.concurrency = 5);
    test.mock("a").will([takes(5), takes(5), at_connection_limit()]);
    for refused in [1, 0] {
        let rounds = send_concurrently(&test, 5).await;
        let count = |expected: &str| rounds.iter().filter(|round| summary(round) == expected).count();
        let failed_over = (count("a:THROTTLED b:ACCEPTED"), count("b:ACCEPTED a(concurrency limit)"));
        assert_eq!(
            (count("a:ACCEPTED"), failed_over),
            (2, (refused, 3 - refused)),
            "a limit of ours would be waited for"
        );
        test.mock("a").will(vec![takes(5); 2]);
    }
    assert_eq!((test.circuit("a"), test.waiting_for()), (CircuitState::Closed, None));
}

#[tokio::test(start_paused = true)]
async fn a_message_without_an_alternative_waits_for_a_free_connection() {
    let test = TestChain::with_names(["a"]);
    test.mock("a").will([takes(5), at_connection_limit()]);
    let started_at = Instant::now();
    let rounds = send_concurrently(&test, 2).await;
    assert_eq!([summary(&rounds[0]), summary(&rounds[1])], ["a:ACCEPTED", "a:THROTTLED a:ACCEPTED"]);
    assert_eq!(started_at.elapsed(), Duration::from_secs(5));
}

#[tokio::test(start_paused = true)]
async fn a_provider_whose_connections_are_all_taken_by_others_gets_a_short_cooldown() {
    let test = test_chain(|_| {});
    test.mock("a").will([at_connection_limit()]);
    assert_eq!(summary(&test.send(offer(1)).await), "a:THROTTLED b:ACCEPTED");
    assert_eq!(summary(&test.send(offer(1)).await), "b:ACCEPTED a(in cooldown after throttling)");
    advance(Duration::from_secs(3)).await;
    assert_eq!(summary(&test.send(offer(1)).await), "a:ACCEPTED");
}

#[tokio::test(start_paused = true)]
async fn a_brief_throttle_is_waited_for_unless_it_lasts_or_the_settings_say_next() {
    for (when_busy, seconds, throttles, expected) in [
        (WhenBusy::Wait, 2, 1, "a:THROTTLED a:ACCEPTED"),
        (WhenBusy::Wait, 2, 9, "a:THROTTLED a:THROTTLED a:THROTTLED a:THROTTLED b:ACCEPTED"),
        (WhenBusy::Wait, 3, 1, "a:THROTTLED b:ACCEPTED"),
        (WhenBusy::Next, 1, 1, "a:THROTTLED b:ACCEPTED"),
    ] {
        let test = test_chain(|a| a.when_busy = when_busy);
        let signal = ProviderSignal::Cooldown { retry_after: Some(Duration::from_secs(seconds)) };
        test.mock("a").will(vec![answer(OutcomeClass::Throttled, signal); throttles]);
        assert_eq!(summary(&test.send(offer(1)).await), expected);
    }
}

#[tokio::test(start_paused = true)]
async fn a_provider_that_throttles_without_a_time_is_paced_and_the_next_takes_the_rest() {
    let test = test_chain(|_| ());
    test.mock("a").will([answer(OutcomeClass::Throttled, ProviderSignal::Cooldown { retry_after: None })]);
    assert_eq!(summary(&test.send(offer(1)).await), "a:THROTTLED b:ACCEPTED");
    advance(Duration::from_secs(1)).await;
    assert_eq!(summary(&test.send(offer(1)).await), "a:ACCEPTED");
    assert_eq!(summary(&test.send(offer(1)).await), "b:ACCEPTED a(rate limit)");
    advance(Duration::from_secs(30)).await;
    assert!(send_concurrently(&test, 9).await.iter().all(|round| summary(round) == "a:ACCEPTED"));
}

#[tokio::test(start_paused = true)]
async fn a_deferral_without_a_reason_is_a_failure_unless_the_provider_accepts_other_messages() {
    let test = test_chain(|a| (a.breaker.consecutive_failures, a.breaker.min_calls) = (3, 100));
    test.mock("a").will([deferred(), accept()]);
    test.mock("a").will(vec![deferred(); 4]);
    let same = offer(1);
    let mut summaries = Vec::new();
    for offer in [same.clone(), offer(1), same, offer(1), offer(1), offer(1), offer(1)] {
        summaries.push(summary(&test.send(offer).await));
    }
    let failed_over = "a:UNAVAILABLE b:ACCEPTED";
    let open = "b:ACCEPTED a(circuit is open)";
    assert_eq!(
        summaries,
        [failed_over, "a:ACCEPTED", "a:DEFERRED b:ACCEPTED", failed_over, failed_over, failed_over, open]
    );

    // A probe that is deferred counts as failed.
    advance(Duration::from_secs(10)).await;
    test.mock("a").will([deferred()]);
    assert_eq!(summary(&test.send(offer(1)).await), failed_over);
    assert_eq!(test.circuit("a"), CircuitState::Open);
}

#[tokio::test(start_paused = true)]
async fn a_full_provider_is_waited_for_and_not_failed_over() {
    let test = test_chain(|a| a.concurrency = 2);
    test.mock("a").will(vec![takes(5); 6]);
    let started_at = Instant::now();
    let rounds = send_concurrently(&test, 6).await;
    assert!(rounds.iter().all(|round| summary(round) == "a:ACCEPTED"));
    assert_eq!(started_at.elapsed(), Duration::from_secs(15), "two at a time");
}

#[tokio::test(start_paused = true)]
async fn a_rate_that_is_used_up_is_waited_for_and_not_failed_over() {
    let test = test_chain(|a| a.rate_per_second = Some(2.0));
    let started_at = Instant::now();
    let rounds = send_concurrently(&test, 7).await;
    assert!(rounds.iter().all(|round| summary(round) == "a:ACCEPTED"));
    let elapsed = started_at.elapsed();
    assert!(elapsed >= Duration::from_secs(3) && elapsed < Duration::from_millis(3_100), "{elapsed:?}");
}

#[tokio::test(start_paused = true)]
async fn with_when_busy_next_messages_are_failed_over_at_a_limit() {
    let test = test_chain(|a| (a.concurrency, a.when_busy) = (2, WhenBusy::Next));
    test.mock("a").will(vec![takes(5); 2]);
    let started_at = Instant::now();
    let rounds = send_concurrently(&test, 6).await;
    let count = |expected: &str| rounds.iter().filter(|round| summary(round) == expected).count();
    assert_eq!((count("a:ACCEPTED"), count("b:ACCEPTED a(concurrency limit)")), (2, 4));
    assert_eq!(started_at.elapsed(), Duration::from_secs(5));

    let test = test_chain(|a| (a.rate_per_second, a.when_busy) = (Some(1.0), WhenBusy::Next));
    let rounds = send_concurrently(&test, 3).await;
    let count = |expected: &str| rounds.iter().filter(|round| summary(round) == expected).count();
    assert_eq!((count("a:ACCEPTED"), count("b:ACCEPTED a(rate limit)")), (1, 2));
}

#[tokio::test(start_paused = true)]
async fn if_all_providers_are_busy_the_first_with_a_free_slot_is_tried() {
    // No call counts as slow, so there is no spare slot.
    let breaker = || config::Breaker { slow_call: Some(Duration::from_secs(200)), ..settings().breaker };
    let busy = || config::Provider { concurrency: 1, when_busy: WhenBusy::Next, breaker: breaker(), ..settings() };
    let test = TestChain::with_settings([(MockProvider::new("a"), busy()), (MockProvider::new("b"), busy())]);
    test.mock("a").will([takes(50)]);
    test.mock("b").will([takes(5)]);
    let started_at = Instant::now();
    let rounds = send_concurrently(&test, 3).await;
    assert_eq!(summary(&rounds[2]), "b:ACCEPTED a(concurrency limit) b(concurrency limit)");
    assert_eq!(started_at.elapsed(), Duration::from_secs(50), "only the first takes so long");

    // The provider with a free slot does not take the message: the other is waited for until the deadline.
    test.mock("a").will([takes(50)]);
    test.mock("b").will([takes(5), down()]);
    let last = async { test.send(Offer { deadline: Instant::now() + Duration::from_secs(30), ..offer(1) }).await };
    let (_, _, round) = tokio::join!(test.send(offer(1)), test.send(offer(1)), last);
    assert_eq!(summary(&round), "b:UNAVAILABLE a(concurrency limit) b(concurrency limit) a(concurrency limit)");
}

#[tokio::test(start_paused = true)]
async fn the_provider_to_try_first_is_waited_for_even_with_when_busy_next() {
    let test = test_chain(|a| (a.concurrency, a.when_busy) = (1, WhenBusy::Next));
    test.mock("a").will([takes(5)]);
    let first = || offer(1).first_at("a");
    let (_, round) = tokio::join!(test.send(offer(1)), test.send(first()));
    assert_eq!(summary(&round), "a:ACCEPTED");
    assert_eq!(test.mock("b").calls(), 0);
}

#[tokio::test(start_paused = true)]
async fn a_message_leaves_the_queue_of_a_provider_that_turns_out_to_hang() {
    let test = test_chain(|a| a.concurrency = 1);
    test.mock("a").will([takes(100)]);
    let started_at = Instant::now();
    let waiting = async { (summary(&test.send(offer(1)).await), started_at.elapsed()) };
    let (_, left) = tokio::join!(biased; test.send(offer(1)), waiting);
    assert_eq!(left, ("b:ACCEPTED a(failing, so it is asked last)".to_owned(), Duration::from_secs(20)));
}

#[tokio::test(start_paused = true)]
async fn a_limit_is_waited_for_until_the_deadline_of_the_round() {
    let test = test_chain(|a| (a.concurrency, a.breaker.slow_call) = (1, Some(Duration::from_secs(200))));
    test.mock("a").will([takes(100)]);
    let waiting = async { test.send(Offer { deadline: Instant::now() + Duration::from_secs(30), ..offer(1) }).await };
    let (_, round) = tokio::join!(test.send(offer(1)), waiting);
    assert_eq!(summary(&round), "a(concurrency limit) b(no time left in this round)");
    assert_eq!(test.mock("b").calls(), 0);
}

#[tokio::test(start_paused = true)]
async fn a_concurrency_of_zero_means_one() {
    let test = test_chain(|a| a.concurrency = 0);
    assert_eq!(summary(&test.send(offer(1)).await), "a:ACCEPTED");
}

/// The share of `a`'s limits for one process. There are `others` other processes, and `before` of them rank ahead of it
/// when the slots are divided.
fn shares(before: usize, others: usize) -> BTreeMap<ProviderName, LimitShare> {
    [(ProviderName::new("a"), LimitShare::new(before, others))].into()
}

/// How many messages are claimed for the idle chain.
fn free(test: &TestChain) -> usize {
    match test.chain.readiness() {
        ChainCapacity::Ready(ready) => ready.free,
        ChainCapacity::UnavailableUntil(_) => 0,
    }
}

#[tokio::test(start_paused = true)]
async fn each_process_gets_its_share_of_the_account_limits() {
    let test = test_chain(|a| (a.concurrency, a.rate_per_second) = (4, Some(10.0)));
    test.providers.set_shares(&shares(0, 1));
    test.mock("a").will(vec![takes(5); 4]);
    let started_at = Instant::now();
    send_concurrently(&test, 4).await;
    assert!(started_at.elapsed() >= Duration::from_secs(10), "two at a time: {:?}", started_at.elapsed());

    let started_at = Instant::now();
    send_concurrently(&test, 20).await;
    assert!(started_at.elapsed() >= Duration::from_millis(3_500), "five a second: {:?}", started_at.elapsed());

    test.providers.set_shares(&BTreeMap::new());
    let started_at = Instant::now();
    send_concurrently(&test, 20).await;
    assert!(started_at.elapsed() < Duration::from_millis(2_200), "all of it: {:?}", started_at.elapsed());
}

#[tokio::test(start_paused = true)]
async fn a_process_without_slots_claims_nothing_and_causes_no_failover() {
    let test = test_chain(|a| a.concurrency = 3);
    for (before, expected) in [(0, 2), (1, 2), (2, 2), (3, 0), (4, 0)] {
        test.providers.set_shares(&shares(before, 4));
        assert_eq!(free(&test), expected, "{before} of 5");
        assert_eq!(first_ready(&test.chain), Some(ProviderName::new("a")));
    }
    // Messages that are claimed already are still sent.
    assert_eq!(summary(&test.send(offer(1)).await), "a:ACCEPTED");
}

#[tokio::test(start_paused = true)]
async fn no_more_is_claimed_than_the_rate_limit_allows() {
    let test = test_chain(|a| a.rate_per_second = Some(10.0));
    assert_eq!(free(&test), 20);
    test.providers.set_shares(&shares(0, 3));
    assert_eq!(free(&test), 5);
}

#[tokio::test(start_paused = true)]
async fn a_half_open_circuit_gets_only_probes_and_the_rest_is_failed_over() {
    let test = test_chain(|_| ());
    test.open_circuit("a").await;
    advance(Duration::from_secs(10)).await;
    test.mock("a").will(vec![takes(1); 2]);
    let rounds = send_concurrently(&test, 10).await;
    let by_a = rounds.iter().filter(|round| summary(round) == "a:ACCEPTED").count();
    let by_b = rounds.iter().filter(|round| summary(round) == "b:ACCEPTED a(being probed)").count();
    assert_eq!((by_a, by_b), (2, 8));
    assert_eq!(test.circuit("a"), CircuitState::Closed);
}

#[tokio::test(start_paused = true)]
async fn slow_calls_open_the_circuit_before_they_end_even_if_they_succeed() {
    let test = test_chain(|_| ());
    test.mock("a").will(vec![takes(60); 4]);
    let mut slow = Box::pin(send_concurrently(&test, 4));
    assert!(poll!(&mut slow).is_pending());
    advance(Duration::from_secs(20)).await;
    assert!(poll!(&mut slow).is_pending());
    assert_eq!(test.circuit("a"), CircuitState::Open);

    let rounds = slow.await;
    assert!(rounds.iter().all(|round| summary(round) == "a:ACCEPTED"), "a slow acceptance is an acceptance");
    assert_eq!(test.circuit("a"), CircuitState::HalfOpen, "and comes too late to close the circuit");
}

#[tokio::test(start_paused = true)]
async fn a_slow_probe_is_a_failed_probe() {
    let test = test_chain(|a| a.breaker.slow_call = Some(Duration::from_secs(5)));
    test.open_circuit("a").await;
    advance(Duration::from_secs(10)).await;
    test.mock("a").will([takes(6)]);
    test.send(offer(1)).await;
    assert_eq!(test.circuit("a"), CircuitState::Open);
}

#[tokio::test(start_paused = true)]
async fn calls_just_fast_enough_keep_the_circuit_closed() {
    let test = test_chain(|_| ());
    test.mock("a").will(vec![takes(19); 8]);
    send_concurrently(&test, 8).await;
    assert_eq!(test.circuit("a"), CircuitState::Closed);
}

#[tokio::test(start_paused = true)]
async fn lanes_take_turns_for_slots() {
    let test = test_chain(|a| a.concurrency = 1);
    test.mock("a").will(vec![takes(1); 11]);
    let mut single = message(2);
    single.client = ClientId::new("another");
    tokio::join!(send_concurrently(&test, 10), test.send(offer_of(single)));
    // The single message is third: it follows the call in progress and the first call that waited.
    assert_eq!(test.mock("a").offered().iter().position(|recipients| recipients.len() == 2), Some(2));
}
