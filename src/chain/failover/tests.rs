//! Tests of a message's round through a chain of mock providers.
//!
//! `offer(n)` offers a message to `n` recipients, and `will` queues the answers of a mock provider. `summary` lists a
//! round's attempts as `a:ACCEPTED`, and then its skipped providers as `b(reason)`. Four failures open a circuit for 10
//! s.

use std::{collections::BTreeMap, time::Duration};

use postrider_config as config;
use postrider_email::{
    delivery::{Conclusion, HealthCause, Outcome, OutcomeScope, ProviderSignal, Skip, Verdict},
    message::{EmailAddress, Requirement},
};
use postrider_provider::{Capabilities, MissingCapability};
use postrider_shared_health::{CircuitState, ProviderMode, UnavailableReason};
use time::OffsetDateTime;
use tokio::time::{Instant, advance};
use tower::ServiceExt;

use super::{OutcomeClass::*, *};
use crate::{
    BlockState, ChainCapacity, ReadyChain,
    test_support::{
        MockAnswer, MockAttemptLog, MockProvider, TestChain, accept, answer, attachment, down, first_ready, message,
        mime_message, offer, offer_of, settings, summary, verdict,
    },
};

const HEALTHY: ProviderSignal = ProviderSignal::Healthy;

/// The seconds until `time`. They are rounded up, because the database clock keeps running while Tokio's clock is
/// paused.
fn seconds_until(time: Option<OffsetDateTime>) -> i64 {
    (time.expect("a time is known") - OffsetDateTime::now_utc()).as_seconds_f64().ceil() as i64
}

#[tokio::test(start_paused = true)]
async fn the_outcome_class_decides_whether_the_next_provider_is_tried() {
    let failing = ProviderSignal::Failing { retry_after: None };
    let cooldown = ProviderSignal::Cooldown { retry_after: None };
    let table = [
        (Accepted, HEALTHY, "a:ACCEPTED"),
        (RecipientRejected, HEALTHY, "a:RECIPIENT_REJECTED"),
        (MessageRejected, HEALTHY, "a:MESSAGE_REJECTED"),
        (Declined, HEALTHY, "a:UNFIT_HERE b:ACCEPTED"),
        (Deferred, HEALTHY, "a:DEFERRED b:ACCEPTED"),
        (Unavailable, failing, "a:UNAVAILABLE b:ACCEPTED"),
        (Throttled, cooldown, "a:THROTTLED b:ACCEPTED"),
        (QuotaUsedUp, cooldown, "a:QUOTA_USED_UP b:ACCEPTED"),
        (Misconfigured, ProviderSignal::Misconfigured, "a:MISCONFIGURED b:ACCEPTED"),
        (OutcomeUnknown, failing, "a:OUTCOME_UNKNOWN"),
    ];
    for (class, health, expected) in table {
        let test = TestChain::with_names(["a", "b"]);
        test.mock("a").will([answer(class, health)]);
        assert_eq!(summary(&test.send(offer(1)).await), expected);
    }
}

#[tokio::test(start_paused = true)]
async fn only_a_code_goes_on_in_the_round_of_its_first_lost_reply() {
    use postrider_email::message::{BlanketMark, Message, Priority};
    let code = || Message { sensitive: true, ..message(1) };
    let lost = || answer(OutcomeUnknown, ProviderSignal::Failing { retry_after: None });
    for (sent, expected) in [
        (code(), "a:OUTCOME_UNKNOWN b:OUTCOME_UNKNOWN"),
        (Message { unknown_outcome: UnknownOutcome::Hold, ..code() }, "a:OUTCOME_UNKNOWN"),
        (Message { blanket_mark: Some(BlanketMark::WithoutPhrases), ..code() }, "a:OUTCOME_UNKNOWN"),
        (Message { priority: Priority::High, ..message(1) }, "a:OUTCOME_UNKNOWN"),
    ] {
        let test = TestChain::with_names(["a", "b", "c"]);
        test.mock("a").will([lost()]);
        test.mock("b").will([lost()]);
        let round = test.send(offer_of(sent)).await;
        assert_eq!(summary(&Round { skipped: Vec::new(), ..round }), expected);
    }
}

#[tokio::test(start_paused = true)]
async fn a_stand_in_is_an_acceptance_by_another_than_the_first_provider_in_any_round() {
    let b = Some(ProviderName::new("b"));
    let mut copy = message(1);
    copy.not_through = Some("a".into());
    for (name, offer, failing, expected) in [
        ("the first accepts", offer(1), vec![], None),
        ("the first fails", offer(1), vec!["a"], b.clone()),
        ("both fail", offer(1), vec!["a", "b"], None),
        ("the first has lost a reply", offer(1).last_at("a"), vec![], b.clone()),
        ("the backup may have it", offer(1).first_at("b"), vec![], b),
        ("back at the first", offer(1).last_at("a"), vec!["b"], None),
        ("a copy avoids the first", offer_of(copy), vec![], None),
    ] {
        let test = TestChain::with_names(["a", "b"]);
        for provider in failing {
            test.mock(provider).will([down()]);
        }
        let conclusions = test.send(offer).await.conclusions;
        let stand_in = conclusions.into_iter().find(|(conclusion, _)| *conclusion == Conclusion::StoodIn);
        assert_eq!(stand_in.and_then(|(_, attempt)| attempt.provider), expected, "{name}");
    }
}

#[tokio::test(start_paused = true)]
async fn only_recipients_that_may_be_retried_go_to_the_next_provider() {
    let nobody: [Vec<u16>; 0] = [];
    let table = [
        (vec![RecipientRejected, Deferred, Unavailable], " b:ACCEPTED,ACCEPTED", &[vec![1, 2]][..]),
        // There is no failover for the other recipient either: the message's row in the database can name only one
        // provider that may have the message.
        (vec![OutcomeUnknown, Unavailable], "", &nobody[..]),
        (vec![Unavailable, MessageRejected], "", &nobody[..]),
    ];
    for (classes, next, offered) in table {
        let test = TestChain::with_names(["a", "b"]);
        let names: Vec<_> = classes.iter().map(|class| class.as_str()).collect();
        test.mock("a").will([MockAnswer::Each(classes.clone())]);
        let round = test.send(offer(classes.len() as u16)).await;
        assert_eq!(summary(&round), format!("a:{}{next}", names.join(",")));
        assert_eq!(test.mock("b").offered(), offered);
    }
}

#[tokio::test(start_paused = true)]
async fn missing_capabilities_are_listed_unless_one_provider_can_send_the_message() {
    let narrow = || MockProvider::for_one_recipient("a");
    let plain = MockProvider::new("b").with(|capabilities| capabilities.inline_images = false);
    let test = TestChain::new([narrow(), plain]);
    let mut email = message(2).email;
    assert_eq!(test.chain.missing_capabilities(&email), []);
    email.attachments.push(attachment(10, Some("logo")));
    let missing = [
        (ProviderName::new("a"), MissingCapability::Recipients(1)),
        (ProviderName::new("b"), MissingCapability::InlineImages),
    ];
    assert_eq!(test.chain.missing_capabilities(&email), missing);
}

#[tokio::test(start_paused = true)]
async fn a_mime_email_is_converted_only_when_a_provider_needs_it_and_must_then_fit() {
    // `relay` can send a 7-bit MIME email unchanged. The other providers need its converted form.
    let relay = MockProvider::new("relay").with(|capabilities| capabilities.originals = Some(Requirement::SevenBit));
    let small = MockProvider::new("small").with(|capabilities| capabilities.max_bytes = Some(15));
    let test = TestChain::new([relay, small, MockProvider::new("large")]);
    let offer = || offer_of(mime_message(b"Subject: Your order\r\n\r\nIt is on its way.\r\n"));
    let was_converted = |provider: &str| {
        let call = test.mock(provider).last_call().unwrap();
        let mut tiny = Capabilities::unlimited();
        tiny.max_bytes = Some(15);
        call.conversion.fit(&call.message, &tiny, &call.recipients) != postrider_provider::Fit::Yes
    };
    assert_eq!(summary(&test.send(offer()).await), "relay:ACCEPTED");
    assert!(!was_converted("relay"));

    test.mock("relay").will([down()]);
    let expected = "relay:UNAVAILABLE large:ACCEPTED small(message is larger than the 15 bytes that it takes)";
    assert_eq!(summary(&test.send(offer()).await), expected);
    assert!(was_converted("relay"), "the attempts of a round share the conversion");
}

#[tokio::test(start_paused = true)]
async fn an_incapable_provider_is_skipped_without_a_time() {
    let test = TestChain::new([
        MockProvider::new("a").with(|capabilities| capabilities.max_bytes = Some(5_000)),
        MockProvider::new("b"),
    ]);
    let large = || {
        let mut message = message(1);
        message.email.attachments.push(attachment(10_000, None));
        message
    };
    let round = test.send(offer_of(large())).await;
    assert_eq!(summary(&round), "b:ACCEPTED a(message is larger than the 5000 bytes that it takes)");
    assert_eq!(round.skipped[0].until, SkipEnd::Never);

    test.mock("b").will([answer(Throttled, ProviderSignal::Cooldown { retry_after: Some(Duration::from_secs(7)) })]);
    assert_eq!(seconds_until(test.send(offer_of(large())).await.ready_at), 7, "only providers that can send it count");
}

/// The answer of a provider that rejects the recipient `bad`, and therefore declines all other recipients too.
fn refuses(bad: u16, recipients: &[u16]) -> MockAnswer {
    let class = |recipient| if recipient == bad { RecipientRejected } else { Declined };
    let verdict =
        |&index: &u16| (RecipientIndex(index), Verdict::new(class(index), OutcomeScope::Recipient, "400", ""));
    let verdicts = recipients.iter().map(verdict).collect();
    MockAnswer::Exactly(Outcome { verdicts, provider_message_id: None, signal: HEALTHY, cause: None })
}

#[tokio::test(start_paused = true)]
async fn recipients_refused_because_of_another_are_sent_to_the_same_provider_again() {
    let test = TestChain::new([
        MockProvider::new("a").with(|capabilities| capabilities.separate_envelope = false),
        MockProvider::new("b"),
    ]);
    test.mock("a").will([refuses(1, &[0, 1, 2]), refuses(0, &[0, 2])]);
    let round = test.send(offer(3)).await;
    let (first, second) = ("UNFIT_HERE,RECIPIENT_REJECTED,UNFIT_HERE", "RECIPIENT_REJECTED,UNFIT_HERE");
    assert_eq!(summary(&round), format!("a:{first} a:{second} a:ACCEPTED"));
    assert_eq!(test.mock("a").offered(), [vec![0, 1, 2], vec![0, 2], vec![2]]);
}

#[tokio::test(start_paused = true)]
async fn a_provider_that_closes_no_recipient_is_tried_once() {
    let test = TestChain::with_names(["a", "b"]);
    test.mock("a").will([refuses(7, &[0, 1])]);
    assert_eq!(summary(&test.send(offer(2)).await), "a:UNFIT_HERE,UNFIT_HERE b:ACCEPTED,ACCEPTED");
}

#[tokio::test(start_paused = true)]
async fn a_busy_provider_that_refused_because_of_another_recipient_is_waited_for_again() {
    let narrow = || config::Provider { rate_per_second: Some(1.0), when_busy: config::WhenBusy::Next, ..settings() };
    let test = TestChain::with_settings([(MockProvider::new("a"), narrow()), (MockProvider::new("b"), settings())]);
    while test.send(offer(1)).await.attempts[0].provider.as_ref().unwrap().as_str() == "a" {}
    test.mock("a").will([refuses(1, &[0, 1])]);
    test.mock("b").will([down()]);
    let round = test.send(offer(2)).await;
    let tried: Vec<_> = round.attempts.iter().map(|attempt| attempt.provider.as_ref().unwrap().as_str()).collect();
    assert_eq!(tried, ["b", "a", "a"], "{}", summary(&round));
    assert_eq!(round.last_class(RecipientIndex(0)), Some(Accepted));
}

#[tokio::test(start_paused = true)]
async fn the_open_recipients_go_on_together_even_without_a_separate_envelope() {
    for (other, expected) in
        [(Accepted, "a:ACCEPTED,UNAVAILABLE b:ACCEPTED"), (Deferred, "a:DEFERRED,UNAVAILABLE b:ACCEPTED,ACCEPTED")]
    {
        let test = TestChain::new([
            MockProvider::new("a"),
            MockProvider::new("b").with(|capabilities| capabilities.separate_envelope = false),
        ]);
        test.mock("a").will([MockAnswer::Each(vec![other, Unavailable])]);
        assert_eq!(summary(&test.send(offer(2)).await), expected);
    }
}

#[tokio::test(start_paused = true)]
async fn each_round_starts_with_the_first_provider_and_tries_each_at_most_once() {
    let test = TestChain::with_names(["a", "b", "c"]);
    for _ in 0..3 {
        test.mock("a").will([answer(Declined, HEALTHY)]);
        test.mock("b").will([answer(Declined, HEALTHY)]);
        test.mock("c").will([answer(Declined, HEALTHY)]);
        assert_eq!(summary(&test.send(offer(1)).await), "a:UNFIT_HERE b:UNFIT_HERE c:UNFIT_HERE");
    }
    assert_eq!(summary(&test.send(offer(1)).await), "a:ACCEPTED");
}

#[tokio::test(start_paused = true)]
async fn the_provider_to_try_first_comes_before_the_chains_order() {
    let test = TestChain::with_names(["a", "b", "c"]);
    test.mock("c").will([answer(Declined, HEALTHY)]);
    let first = offer(1).first_at("c");
    assert_eq!(summary(&test.send(first).await), "c:UNFIT_HERE a:ACCEPTED");
}

#[tokio::test(start_paused = true)]
async fn the_others_are_tried_if_the_first_is_unavailable_unless_only_it_may_be_tried() {
    let test = TestChain::with_names(["a", "b"]);
    test.open_circuit("a").await;
    let first = || offer(1).first_at("a");
    assert_eq!(summary(&test.send(first()).await), "b:ACCEPTED a(circuit is open)");

    let b_before = test.mock("b").calls();
    let round = test.send(offer(1).only_at("a")).await;
    assert_eq!(summary(&round), "a(circuit is open)");
    assert_eq!(seconds_until(round.skipped[0].until.time()), 10);
    assert_eq!(seconds_until(round.ready_at), 10, "the other provider does not count");
    assert_eq!(test.mock("b").calls(), b_before);
}

#[tokio::test(start_paused = true)]
async fn with_only_first_no_other_provider_is_tried_after_a_failure() {
    let test = TestChain::with_names(["a", "b"]);
    test.mock("a").will([down()]);
    let only = |name| offer(1).only_at(name);
    assert_eq!(summary(&test.send(only("a")).await), "a:UNAVAILABLE");
    assert_eq!(summary(&test.send(only("gone")).await), "gone(not in this chain)");
    assert_eq!(test.mock("b").calls(), 0);
}

#[tokio::test(start_paused = true)]
async fn the_provider_to_try_last_is_tried_if_the_others_fail() {
    let test = TestChain::with_names(["a", "b", "c"]);
    let last = || offer(1).last_at("a");
    assert_eq!(summary(&test.send(last()).await), "b:ACCEPTED");
    test.mock("b").will([down()]);
    test.mock("c").will([down()]);
    assert_eq!(summary(&test.send(last()).await), "b:UNAVAILABLE c:UNAVAILABLE a:ACCEPTED");
    // The provider that may have the message still goes first.
    let both = last().first_at("c");
    test.mock("c").will([down()]);
    test.mock("b").will([down()]);
    assert_eq!(summary(&test.send(both).await), "c:UNAVAILABLE b:UNAVAILABLE a:ACCEPTED");
}

#[tokio::test(start_paused = true)]
async fn the_order_starts_behind_the_provider_to_try_last() {
    let test = TestChain::with_names(["a", "b", "c"]);
    for (last, first) in [("a", "b"), ("b", "c"), ("c", "a"), ("gone", "a")] {
        let offer = offer(1).last_at(last);
        assert_eq!(summary(&test.send(offer).await), format!("{first}:ACCEPTED"), "{last}");
    }
}

/// Builds another chain from the test's providers, with these positions. A position is one step of a chain: one or more
/// providers that split the traffic by weight.
fn sharing(test: &TestChain, positions: Vec<config::Position>) -> Chain {
    Chain::new("shared", &config::Chain::new(positions), &test.providers).unwrap()
}

#[tokio::test(start_paused = true)]
async fn all_providers_of_a_position_are_tried_before_the_next_position() {
    let test = TestChain::with_names(["a", "b", "c"]);
    let chain = sharing(&test, vec![config::Position::new([("a", 1), ("b", 1)]), config::Position::new([("c", 1)])]);
    for _ in 0..20 {
        let offer = offer(1);
        let expected = match chain.first_for(offer.message.id).unwrap().as_str() {
            "a" => "a:UNFIT_HERE b:UNFIT_HERE c:ACCEPTED",
            _ => "b:UNFIT_HERE a:UNFIT_HERE c:ACCEPTED",
        };
        for name in ["a", "b"] {
            test.mock(name).will([answer(Declined, HEALTHY)]);
        }
        let Ok(round): Result<Round, _> = chain.clone().oneshot(offer).await;
        assert_eq!(summary(&round), expected);
    }
}

#[tokio::test(start_paused = true)]
async fn a_shared_position_takes_no_more_than_its_weights_allow() {
    let mut small = settings();
    small.concurrency = 2;
    let test =
        TestChain::with_settings([(MockProvider::new("a"), small.clone()), (MockProvider::new("b"), settings())]);
    let capacity_of = |chain: &Chain| match chain.readiness() {
        ChainCapacity::Ready(ready) => (ready.free, ready.capacity),
        ChainCapacity::UnavailableUntil(_) => panic!("no provider is available"),
    };
    // `a` has room for four messages and gets three quarters of the traffic, so the position has room for five.
    let shared = sharing(&test, vec![config::Position::new([("a", 3), ("b", 1)])]);
    assert_eq!(capacity_of(&shared), (5, 68));
    let _one = shared.reserve(&ProviderName::new("a")).unwrap();
    assert_eq!(capacity_of(&shared), (4, 68));

    small.when_busy = config::WhenBusy::Next;
    let test = TestChain::with_settings([(MockProvider::new("a"), small), (MockProvider::new("b"), settings())]);
    assert_eq!(capacity_of(&test.chain), (66, 66), "the second takes what the first does not");
}

#[tokio::test(start_paused = true)]
async fn each_attempt_lists_the_providers_skipped_since_the_previous_one() {
    let (small, any) = (MockProvider::for_one_recipient, MockProvider::new);
    let test = TestChain::new([small("a"), any("b"), small("c"), any("d"), small("e")]);
    test.mock("b").will([down()]);
    test.mock("d").will([down()]);
    let round = test.send(offer(2)).await;
    let names = |skipped: &[Skip]| skipped.iter().map(|skip| skip.provider.to_string()).collect::<Vec<_>>();
    assert_eq!(round.attempts.iter().map(|attempt| names(&attempt.skipped)).collect::<Vec<_>>(), [["a"], ["c"]]);
    assert_eq!(names(round.skipped_since_last_attempt()), ["e"]);
    assert_eq!(names(&round.skipped), ["a", "c", "e"]);
}

#[tokio::test(start_paused = true)]
async fn each_attempt_is_recorded_before_and_after() {
    let test = TestChain::with_names(["a", "b", "c"]);
    let attempt_log = Arc::new(MockAttemptLog::default());
    test.mock("a").will([MockAnswer::Each(vec![Accepted, Deferred, Unavailable])]);
    test.mock("b").will([answer(Declined, HEALTHY)]);
    test.send(offer(3).with_log(attempt_log.clone())).await;
    // Before each attempt the mock records: the providers tried so far / the open recipients / the next provider.
    let expected = [" / 0,1,2 / a", "a answered", "a / 1,2 / b", "b answered", "a,b / 1,2 / c", "c answered"];
    assert_eq!(attempt_log.steps(), expected);
    assert_eq!(test.mock("c").offered(), [[1, 2]]);
}

#[tokio::test(start_paused = true)]
async fn a_stop_ends_the_round_and_does_not_affect_the_provider() {
    let test = TestChain::with_names(["a", "b"]);
    test.mock("a").will([down()]);
    let attempt_log = Arc::new(MockAttemptLog::stopping_before("b"));
    let round = test.send(Offer { attempt_log, ..offer(1) }).await;
    assert_eq!(summary(&round), "a:UNAVAILABLE b(the round was ended)");
    assert_eq!(round.skipped[0].until, SkipEnd::Unknown, "it could have sent the message");
    assert_eq!(test.mock("b").calls(), 0);
    assert_eq!(first_ready(&test.chain), Some(ProviderName::new("a")));
}

#[tokio::test(start_paused = true)]
async fn no_provider_is_tried_after_the_deadline() {
    let test = TestChain::with_names(["a", "b"]);
    test.mock("a").will([MockAnswer::Answer(Unavailable, HEALTHY, Duration::from_secs(60))]);
    let short = Offer { deadline: Instant::now() + Duration::from_secs(60), ..offer(1) };
    assert_eq!(summary(&test.send(short).await), "a:UNAVAILABLE b(no time left in this round)");
    assert_eq!(test.mock("b").calls(), 0);
}

#[tokio::test(start_paused = true)]
async fn after_a_panic_the_outcome_is_unknown_and_the_adapter_stays_usable() {
    let test = TestChain::with_names(["a"]);
    test.mock("a").will([MockAnswer::Panic]);
    let round = test.send(offer(2)).await;
    assert_eq!(summary(&round), "a:OUTCOME_UNKNOWN,OUTCOME_UNKNOWN");
    assert_eq!(round.attempts[0].outcome.signal, ProviderSignal::Failing { retry_after: None });
    assert_eq!(summary(&test.send(offer(1)).await), "a:ACCEPTED");
}

#[tokio::test(start_paused = true)]
async fn a_missing_verdict_becomes_an_unknown_outcome() {
    let test = TestChain::with_names(["a", "b"]);
    let accepted = |recipient| (RecipientIndex(recipient), verdict(Accepted));
    let verdicts = vec![accepted(1), accepted(7)];
    let incomplete = Outcome { verdicts, provider_message_id: None, signal: HEALTHY, cause: None };
    test.mock("a").will([MockAnswer::Exactly(incomplete)]);
    let round = test.send(offer(2)).await;
    assert_eq!(summary(&round), "a:OUTCOME_UNKNOWN,ACCEPTED");
    assert_eq!(test.mock("b").calls(), 0);
}

#[tokio::test(start_paused = true)]
async fn chains_and_attempts_say_which_providers_recognize_idempotency_keys() {
    let day = Duration::from_secs(24 * 60 * 60);
    let test = TestChain::new([
        MockProvider::new("a"),
        MockProvider::new("b").with(|capabilities| capabilities.idempotency = Some(day)),
    ]);
    assert_eq!(test.chain.idempotent_providers(), [ProviderName::new("b")]);
    test.mock("a").will([down()]);
    let round = test.send(offer(1)).await;
    let windows: Vec<_> = round.attempts.iter().map(|attempt| attempt.recognizes_key_for).collect();
    assert_eq!(windows, [None, Some(day)]);
}

#[tokio::test(start_paused = true)]
async fn an_attempt_has_the_duration_of_the_call() {
    let test = TestChain::with_names(["a"]);
    test.mock("a").will([MockAnswer::Answer(Accepted, HEALTHY, Duration::from_secs(4)), accept()]);
    let round = test.send(offer(1)).await;
    assert_eq!(round.attempts[0].duration, Duration::from_secs(4));
}

#[tokio::test(start_paused = true)]
async fn an_open_circuit_gets_no_calls_and_recovers_by_itself() {
    let test = TestChain::with_names(["a", "b"]);
    test.open_circuit("a").await;
    assert_eq!(first_ready(&test.chain), Some(ProviderName::new("b")));
    for _ in 0..20 {
        assert_eq!(summary(&test.send(offer(1)).await), "b:ACCEPTED a(circuit is open)");
    }
    assert_eq!(test.mock("a").calls(), 4);

    advance(Duration::from_secs(10)).await;
    assert_eq!(first_ready(&test.chain), Some(ProviderName::new("a")), "without a call");
    for _ in 0..2 {
        assert_eq!(summary(&test.send(offer(1)).await), "a:ACCEPTED");
    }
    assert_eq!(test.circuit("a"), CircuitState::Closed);
}

#[tokio::test(start_paused = true)]
async fn errors_of_recipients_and_messages_do_not_open_the_circuit() {
    let test = TestChain::with_names(["a", "b"]);
    for class in [RecipientRejected, MessageRejected, Declined, Deferred] {
        for _ in 0..20 {
            test.mock("a").will([answer(class, HEALTHY)]);
            test.send(offer(1)).await;
        }
        assert_eq!(test.circuit("a"), CircuitState::Closed, "{class:?}");
    }
    assert_eq!(test.mock("a").calls(), 80);
}

#[tokio::test(start_paused = true)]
async fn a_misconfigured_provider_returns_after_a_probe_and_its_circuit_stays_closed() {
    let test = TestChain::with_names(["a", "b"]);
    test.mock("a").will([answer(Misconfigured, ProviderSignal::Misconfigured)]);
    assert_eq!(summary(&test.send(offer(1)).await), "a:MISCONFIGURED b:ACCEPTED");
    assert_eq!(summary(&test.send(offer(1)).await), "b:ACCEPTED a(misconfigured)");
    assert_eq!(test.circuit("a"), CircuitState::Closed);

    advance(Duration::from_secs(300)).await;
    assert_eq!(summary(&test.send(offer(1)).await), "a:ACCEPTED");
    assert_eq!(summary(&test.send(offer(1)).await), "a:ACCEPTED");
}

#[tokio::test(start_paused = true)]
async fn the_cause_is_shown_with_each_wait_and_shared_with_other_processes() {
    let test = TestChain::with_names(["a"]);
    let expired = Outcome::uniform(&[RecipientIndex(0)], &verdict(Misconfigured), ProviderSignal::Misconfigured)
        .with_cause(HealthCause::CERTIFICATE_EXPIRED);
    test.mock("a").will([MockAnswer::Exactly(expired)]);
    test.send(offer(1)).await;
    assert_eq!(summary(&test.send(offer(1)).await), "a(misconfigured (certificate expired))");
    let waiting = test.waiting_for().expect("the chain waits");
    assert!(waiting.starts_with("provider a is misconfigured until "), "{waiting}");
    assert!(waiting.ends_with(" (certificate expired)"), "{waiting}");

    let [(_, change)] = &test.providers.take_unshared()[..] else { panic!("expected changes of one provider") };
    let cause = Some(HealthCause::CERTIFICATE_EXPIRED);
    assert_eq!(change.causes, BTreeMap::from([(UnavailableReason::Misconfigured, cause)]));

    advance(Duration::from_secs(300)).await;
    test.send(offer(1)).await;
    let [(_, change)] = &test.providers.take_unshared()[..] else { panic!("expected changes of one provider") };
    assert_eq!(change.causes, BTreeMap::from([(UnavailableReason::Misconfigured, None)]), "the account works again");
}

#[tokio::test(start_paused = true)]
async fn the_providers_code_is_the_cause_if_the_adapter_names_none() {
    let test = TestChain::with_names(["a"]);
    let answers = |code: &str, health| {
        let verdict = Verdict::new(Unavailable, OutcomeScope::Provider, code, "not for the log");
        MockAnswer::Exactly(Outcome::uniform(&[RecipientIndex(0)], &verdict, health))
    };
    test.mock("a").will(vec![answers("503", ProviderSignal::Failing { retry_after: None }); 4]);
    test.send_many(4).await;
    assert_eq!(summary(&test.send(offer(1)).await), "a(circuit is open (503))");
    advance(Duration::from_secs(10)).await;
    test.mock("a").will([answers("550 5.7.1", ProviderSignal::MisconfiguredForSenderDomain)]);
    test.send(offer(1)).await;
    let skipped = summary(&test.send(offer(1)).await);
    assert_eq!(skipped, "a(misconfigured for sender domain example.org (550 5.7.1))");
}

#[tokio::test(start_paused = true)]
async fn a_misconfigured_sender_domain_affects_only_its_own_messages() {
    let test = TestChain::with_names(["a", "b"]);
    test.mock("a").will([answer(Misconfigured, ProviderSignal::MisconfiguredForSenderDomain)]);
    test.send(offer(1)).await;
    assert_eq!(summary(&test.send(offer(1)).await), "b:ACCEPTED a(misconfigured for sender domain example.org)");

    let mut other = message(1);
    other.email.from.address = EmailAddress::parse("shop@other.example").unwrap();
    assert_eq!(summary(&test.send(offer_of(other)).await), "a:ACCEPTED");
    assert_eq!(first_ready(&test.chain), Some(ProviderName::new("a")));
    assert_eq!(test.waiting_for(), None);
}

#[tokio::test(start_paused = true)]
async fn a_round_without_attempts_says_why_and_until_when() {
    let test = TestChain::with_names(["a", "b"]);
    test.mock("b").will(vec![down(); 4]);
    test.open_circuit("a").await;
    advance(Duration::from_secs(4)).await;
    let round = test.send(offer(1)).await;
    assert_eq!(summary(&round), "a(circuit is open) b(circuit is open)");
    assert_eq!(seconds_until(round.skipped[0].until.time()), 6);
    assert_eq!(seconds_until(round.ready_at), 6);
    assert_eq!(first_ready(&test.chain), None);
    assert_eq!(test.chain.readiness(), ChainCapacity::UnavailableUntil(Instant::now() + Duration::from_secs(6)));
    let waiting = test.waiting_for().expect("the chain waits");
    assert!(waiting.starts_with("circuit of provider a is open until "), "{waiting}");

    advance(Duration::from_secs(6)).await;
    assert_eq!(first_ready(&test.chain), Some(ProviderName::new("a")));
    let ready =
        ReadyChain { provider: ProviderName::new("a"), free: 4, probes: 4, capacity: 4, is_for_high_only: false };
    assert_eq!(test.chain.readiness(), ChainCapacity::Ready(ready), "two probes each");
}

#[tokio::test(start_paused = true)]
async fn each_circuit_stays_open_as_long_as_its_own_settings_say() {
    let mut long_open = settings();
    long_open.breaker.open_for = Duration::from_secs(30);
    let test = TestChain::with_settings([(MockProvider::new("a"), long_open), (MockProvider::new("b"), settings())]);
    for name in ["a", "b"] {
        test.mock(name).will(vec![down(); 4]);
    }
    test.send_many(4).await;
    assert_eq!(first_ready(&test.chain), None);
    advance(Duration::from_secs(10)).await;
    assert_eq!(first_ready(&test.chain), Some(ProviderName::new("b")));
    advance(Duration::from_secs(20)).await;
    assert_eq!(first_ready(&test.chain), Some(ProviderName::new("a")));
}

#[tokio::test(start_paused = true)]
async fn the_retry_time_includes_cooldowns_found_in_the_round() {
    let test = TestChain::with_names(["a", "b"]);
    test.mock("a").will([answer(Throttled, ProviderSignal::Cooldown { retry_after: Some(Duration::from_secs(7)) })]);
    test.mock("b").will([answer(Throttled, ProviderSignal::Cooldown { retry_after: Some(Duration::from_secs(3)) })]);
    let round = test.send(offer(1)).await;
    assert_eq!(summary(&round), "a:THROTTLED b:THROTTLED");
    assert_eq!(seconds_until(round.ready_at), 3);
}

#[tokio::test(start_paused = true)]
async fn a_provider_that_declined_without_a_cooldown_sets_no_retry_time() {
    let test = TestChain::with_names(["a"]);
    test.mock("a").will([answer(Throttled, HEALTHY)]);
    assert_eq!(test.send(offer(1)).await.ready_at, None);
}

#[tokio::test(start_paused = true)]
async fn a_provider_in_several_chains_has_one_circuit() {
    let test = TestChain::with_names(["a", "b"]);
    let bulk = Chain::new("bulk", &config::Chain::from_iter(["a"]), &test.providers).unwrap();
    test.open_circuit("a").await;
    assert_eq!(first_ready(&bulk), None);
    assert_eq!(bulk.name(), "bulk");

    let error = Chain::new("odd", &config::Chain::from_iter(["missing"]), &test.providers)
        .err()
        .expect("there is no such provider");
    assert_eq!(error.to_string(), "chain odd names the provider missing, which is not configured");
}

#[tokio::test(start_paused = true)]
async fn a_message_declined_by_others_waits_for_the_unavailable_provider_without_counting_the_round() {
    let test = TestChain::with_names(["a", "b"]);
    test.open_circuit("a").await;
    test.mock("b").will([answer(Declined, HEALTHY)]);
    let round = test.send(offer(1)).await;
    assert_eq!(
        summary(&round),
        "b:UNFIT_HERE a(circuit is open) a(circuit is open) b(declined it, so it is set aside)"
    );
    assert!(!round.counts());
    let block_reason = round.block_reason.expect("the message waits for a");
    assert_eq!(block_reason.left_out, [ProviderName::new("b")]);
    assert_eq!(test.check_block(&block_reason), BlockState::Blocked, "even though b is available");
    advance(Duration::from_secs(10)).await;
    assert_eq!(test.check_block(&block_reason), BlockState::Probe(2));

    // The result is the same if the provider becomes unavailable during this round.
    let test = TestChain::with_names(["a", "b"]);
    test.mock("a").will([answer(QuotaUsedUp, ProviderSignal::Cooldown { retry_after: None })]);
    test.mock("b").will([answer(Declined, HEALTHY)]);
    let round = test.send(offer(1)).await;
    assert_eq!(summary(&round), "a:QUOTA_USED_UP b:UNFIT_HERE a(quota used up) b(declined it, so it is set aside)");
    assert_eq!(
        (round.counts(), round.block_reason.map(|reason| reason.left_out)),
        (false, Some(vec![ProviderName::new("b")]))
    );
}

#[tokio::test(start_paused = true)]
async fn after_two_refusals_of_its_content_a_message_waits_only_for_a_provider_before_them() {
    let test = TestChain::with_names(["a", "b", "c", "d"]);
    test.open_circuit("a").await;
    let spam = Verdict::new(Declined, OutcomeScope::MessageAtProvider, "550 5.7.1", "looks like spam");
    for provider in ["b", "c"] {
        test.mock(provider).will([MockAnswer::Exactly(Outcome::uniform(&[RecipientIndex(0)], &spam, HEALTHY))]);
    }
    let round = test.send(offer(1)).await;
    assert_eq!(round.attempts.len(), 2, "{}", summary(&round));
    let block_reason = round.block_reason.expect("the message waits for a");
    assert_eq!(block_reason.left_out, ["b", "c", "d"].map(ProviderName::new));
}

/// The offer of the round after this one.
fn after(round: &Round, offer: &Offer) -> Offer {
    let refusals = round.set_aside().cloned().collect();
    Offer { earlier: crate::EarlierRounds { has_attempt: true, refusals, ..offer.earlier.clone() }, ..offer.clone() }
}

#[tokio::test(start_paused = true)]
async fn two_refusals_of_its_content_are_remembered_for_the_providers_after_them() {
    let test = TestChain::with_names(["a", "b", "c", "d"]);
    test.set_mode("a", ProviderMode::Off, 1);
    let spam = Verdict::new(Declined, OutcomeScope::MessageAtProvider, "550 5.7.1", "looks like spam");
    for provider in ["b", "c"] {
        test.mock(provider).will([MockAnswer::Exactly(Outcome::uniform(&[RecipientIndex(0)], &spam, HEALTHY))]);
    }
    let email = offer(1);
    let first = test.send(email.clone()).await;
    let second = test.send(after(&first, &email)).await;
    assert_eq!((second.attempts.len(), second.block_reason), (0, first.block_reason));
}

#[tokio::test(start_paused = true)]
async fn a_provider_that_is_set_aside_is_asked_again_once_the_other_has_refused_too() {
    let test = TestChain::with_names(["a", "b"]);
    test.set_mode("a", ProviderMode::Off, 1);
    test.mock("b").will([answer(Declined, HEALTHY)]);
    let email = offer(1);
    let first = test.send(email.clone()).await;

    test.set_mode("a", ProviderMode::On, 2);
    test.mock("a").will([answer(Declined, HEALTHY)]);
    assert_eq!(summary(&test.send(after(&first, &email)).await), "a:UNFIT_HERE b:ACCEPTED");
}

#[tokio::test(start_paused = true)]
async fn the_history_says_why_a_provider_that_is_set_aside_was_not_asked() {
    let test = TestChain::with_names(["a", "b"]);
    test.mock("a").will([answer(Declined, HEALTHY)]);
    test.mock("b").will([down()]);
    let email = offer(1);
    let first = test.send(email.clone()).await;
    assert_eq!(summary(&test.send(after(&first, &email)).await), "b:ACCEPTED a(declined it, so it is set aside)");
}

#[tokio::test(start_paused = true)]
async fn a_round_with_a_failure_counts_even_if_a_provider_was_unavailable() {
    let test = TestChain::with_names(["a", "b", "c"]);
    test.open_circuit("a").await;
    test.mock("b").will([answer(Declined, HEALTHY)]);
    test.mock("c").will([down()]);
    let round = test.send(offer(1)).await;
    assert_eq!(summary(&round), "b:UNFIT_HERE c:UNAVAILABLE a(circuit is open) b(declined it, so it is set aside)");
    assert_eq!((round.counts(), round.block_reason), (true, None));
}

#[tokio::test(start_paused = true)]
async fn a_failed_probe_of_a_provider_that_is_down_does_not_count_as_a_round() {
    let mut settings = settings();
    settings.breaker.consecutive_failures = 4;
    let test = TestChain::with_settings([(MockProvider::new("a"), settings)]);
    test.mock("a").will(vec![down(); 6]);
    let mut counted = Vec::new();
    for _ in 0..6 {
        counted.push(test.send(offer(1)).await.counts());
        advance(Duration::from_secs(60)).await;
    }
    assert_eq!(counted, [true, true, true, false, false, false], "the fourth failure opens the circuit");
}

#[tokio::test(start_paused = true)]
async fn a_message_that_starts_the_last_cooldown_waits_for_the_whole_chain() {
    for (class, health) in [
        (Throttled, ProviderSignal::Cooldown { retry_after: Some(Duration::from_secs(3600)) }),
        (QuotaUsedUp, ProviderSignal::Cooldown { retry_after: None }),
        (Misconfigured, ProviderSignal::Misconfigured),
    ] {
        let test = TestChain::with_names(["a"]);
        test.mock("a").will([answer(class, health)]);
        let block_reason = test.send(offer(1)).await.block_reason;
        assert!(block_reason.is_some_and(|reason| reason.blocks_whole_chain()), "{class:?}");
    }
}
