//! Tests of how demotions change the order of providers, and of trials.
//!
//! `offer(n)` offers a message to `n` recipients, and `will` queues the answers of a mock provider. `summary` lists a
//! round's attempts as `a:ACCEPTED`, and then its skipped providers as `b(reason)`.

use std::{sync::Arc, time::Duration};

use postrider_config::{LimitPeriod, PlanLimits, Provider, WhenBusy};
use postrider_email::{
    delivery::{self, DeliveryState, EventCause, Next, OutcomeClass, ProviderSignal, RetryPolicy, Round, Status},
    message::{Message, RecipientIndex, UnknownOutcome},
};
use postrider_shared_health::{DemotionReason, DemotionScope, LimitUsage, ProviderMode, ProviderStatus, SharedHealth};
use time::{OffsetDateTime, macros::datetime};
use tokio::time::advance;

use super::*;
use crate::{
    BlockState, MessageTimes,
    test_support::{
        MockAttemptLog, MockProvider, TestChain, answer, down, first_ready, having_waited, mailbox, message, offer,
        offer_of, settings, shared, summary, takes,
    },
};

const DEMOTED: &str = "demoted for all emails since 2020-01-01T10:00:00Z: \
    3 of the last 6 addresses were blocked or deferred because of its IP address";

/// Demotes a provider for each pair of sender domain and recipient domain. A trial is due immediately for each
/// demotion.
fn demote(test: &TestChain, provider: &str, scopes: &[(Option<&str>, Option<&str>)], version: i64) {
    let demotion = |&(sender, recipient): &(Option<&str>, Option<&str>)| {
        let scope =
            DemotionScope { sender_domain: sender.map(str::to_owned), recipient_domain: recipient.map(str::to_owned) };
        let reason = DemotionReason::Cause(EventCause::Ip);
        Demotion {
            affected: 3,
            examined: 6,
            ..Demotion::new(scope, reason, datetime!(2020-01-01 10:00 UTC), Duration::ZERO)
        }
    };
    let demotions = scopes.iter().map(demotion).collect();
    test.providers.merge(ProviderStatus { demotions, ..shared(provider, SharedHealth::default(), version) });
}

fn demoted_for_all<const N: usize>(names: [&str; N], demoted: &[&str]) -> TestChain {
    let test = TestChain::with_names(names);
    demoted.iter().for_each(|provider| demote(&test, provider, &[(None, None)], 1));
    test
}

/// The one-letter names of the providers that were tried, joined in order, such as "ba".
fn tried(round: &Round) -> String {
    round.attempts.iter().map(|attempt| attempt.provider.as_ref().unwrap().as_str()).collect()
}

/// An offer that gets every trial it asks for. In production, the attempt log asks the database, so that only one
/// process runs a due trial.
fn granting_trials(offer: Offer) -> Offer {
    offer.with_log(Arc::new(MockAttemptLog::granting_trials()))
}

/// An offer of a copy that must not go through this provider.
fn avoiding(provider: &str) -> Offer {
    offer_of(Message { not_through: Some(provider.to_owned()), ..message(1) })
}

/// Decides what happens to the message after this round, with the default retry policy.
fn next(round: &Round) -> Next {
    let now = OffsetDateTime::now_utc();
    let state = DeliveryState::new(None, now + time::Duration::DAY, UnknownOutcome::Resend);
    delivery::next(
        &state,
        &[RecipientIndex(0)],
        round,
        &RetryPolicy::from(&postrider_config::Retry::default()),
        now,
        0.5,
    )
}

#[tokio::test(start_paused = true)]
async fn demoted_providers_are_tried_last_and_in_their_configured_order() {
    let table: [(&[&str], &str); 4] =
        [(&["a"], "bca"), (&["b"], "acb"), (&["a", "b"], "cab"), (&["a", "b", "c"], "abc")];
    for (demoted, expected) in table {
        let test = demoted_for_all(["a", "b", "c"], demoted);
        assert_eq!(first_ready(&test.chain).unwrap().as_str(), &expected[..1], "messages are claimed for it");
        ["a", "b", "c"].iter().for_each(|provider| test.mock(provider).will([down()]));
        assert_eq!(tried(&test.send(having_waited(offer(1))).await), expected);
    }
}

#[tokio::test(start_paused = true)]
async fn the_history_has_the_demotion_only_if_it_has_moved_the_message() {
    let test = demoted_for_all(["a", "b", "c"], &["a", "c"]);
    let round = test.send(offer(1)).await;
    assert_eq!(summary(&round), format!("b:ACCEPTED a({DEMOTED})"));
    assert_eq!(round.attempts[0].skipped, round.skipped);

    test.set_mode("b", ProviderMode::Off, 1);
    assert_eq!(first_ready(&test.chain), Some(ProviderName::new("a")));
    assert_eq!(summary(&test.send(offer(1)).await), "a:ACCEPTED b(turned off by an operator)");
    assert_eq!(summary(&demoted_for_all(["a"], &["a"]).send(offer(1)).await), "a:ACCEPTED");
}

#[tokio::test(start_paused = true)]
async fn a_message_moves_if_the_demotion_covers_one_of_its_open_recipients() {
    let mut message = message(1);
    message.email.bcc.push(mailbox("ada@blocked.example"));
    let (blocked, our_domain) = (Some("blocked.example"), Some("example.org"));
    let table = [
        ((None, blocked), &[0, 1][..], "b"),
        ((None, blocked), &[0][..], "a"),
        ((our_domain, blocked), &[1][..], "b"),
        ((our_domain, None), &[0][..], "b"),
        ((Some("other.example"), None), &[0, 1][..], "a"),
    ];
    let test = TestChain::with_names(["a", "b"]);
    for ((scope, open, expected), version) in table.into_iter().zip(1..) {
        demote(&test, "a", &[scope], version);
        let open = open.iter().copied().map(RecipientIndex).collect();
        assert_eq!(tried(&test.send(Offer { open, ..offer_of(message.clone()) }).await), expected, "{scope:?}");
        assert_eq!(first_ready(&test.chain), Some(ProviderName::new("a")));
    }
}

#[tokio::test(start_paused = true)]
async fn a_demoted_provider_keeps_its_retries_and_gets_those_that_another_cannot_finish() {
    let test = demoted_for_all(["a", "b"], &["a"]);
    let lost_at_a = offer(1).first_at("a");
    assert_eq!(summary(&test.send(lost_at_a).await), "a:ACCEPTED");
    let given_up_by_b = offer(1).last_at("b");
    assert_eq!(summary(&test.send(given_up_by_b).await), "a:ACCEPTED");
}

#[tokio::test(start_paused = true)]
async fn a_busy_provider_is_waited_for_instead_of_a_demoted_one() {
    let mut small = settings();
    (small.concurrency, small.when_busy) = (1, WhenBusy::Next);
    for names in [&["a", "b"][..], &["a", "b", "off"][..]] {
        let test = TestChain::with_settings(names.iter().map(|name| (MockProvider::new(name), small.clone())));
        test.set_mode("off", ProviderMode::Off, 1);
        demote(&test, "a", &[(None, None)], 1);
        test.mock("b").will([takes(5)]);
        let (first, second) = tokio::join!(test.send(offer(1)), test.send(offer(1)));
        assert_eq!([tried(&first), tried(&second)], ["b", "b"], "{names:?}");
    }
}

#[tokio::test(start_paused = true)]
async fn a_message_that_every_provider_declines_fails_in_spite_of_a_demotion() {
    let test = demoted_for_all(["a", "b"], &["a"]);
    for provider in ["a", "b"] {
        test.mock(provider).will([answer(OutcomeClass::Declined, ProviderSignal::Healthy)]);
    }
    let round = test.send(offer(1)).await;
    assert_eq!(tried(&round), "ba");
    assert!(matches!(next(&round), Next::Failed { status: Status::FailedNotRetryable, .. }));
}

#[tokio::test(start_paused = true)]
async fn at_most_one_message_in_ten_is_a_trial_and_its_history_says_so() {
    let test = demoted_for_all(["a", "b"], &["a"]);
    for count in 1..=30 {
        advance(Duration::from_secs(1)).await;
        let expected = match count % 10 {
            0 => format!("a:ACCEPTED b(this email is a trial of a, which is {DEMOTED})"),
            _ => format!("b:ACCEPTED a({DEMOTED})"),
        };
        assert_eq!(summary(&test.send(granting_trials(offer(1))).await), expected, "{count}");
    }
}

#[tokio::test(start_paused = true)]
async fn no_message_that_must_arrive_soon_is_moved_for_a_trial() {
    let test = demoted_for_all(["a", "b", "c"], &["a"]);
    test.send_many(10).await;
    assert_eq!(test.mock("a").calls(), 0, "another process has claimed the trial");
    assert_eq!(tried(&test.send(granting_trials(offer(1))).await), "b", "the next claim waits for a moment");

    advance(Duration::from_secs(1)).await;
    let unsuited = [
        offer_of(Message { priority: Priority::High, ..message(1) }),
        offer_of(Message { sensitive: true, ..message(1) }),
        Offer {
            times: MessageTimes { expire_at: Some(OffsetDateTime::now_utc() + time::Duration::DAY), ..offer(1).times },
            ..offer(1)
        },
        offer(1).first_at("b"),
        avoiding("c"),
    ];
    for offer in unsuited {
        assert_eq!(tried(&test.send(granting_trials(offer)).await), "b");
    }
    assert_eq!(tried(&test.send(granting_trials(offer(1))).await), "a");
}

#[tokio::test(start_paused = true)]
async fn a_trial_is_claimed_only_by_a_message_that_the_provider_gets() {
    let claims_trial = async |test: &TestChain, offer: Offer| {
        let log = Arc::new(MockAttemptLog::granting_trials());
        test.send(offer.with_log(log.clone())).await;
        log.steps().contains(&"trial of a".to_owned())
    };
    let test = TestChain::new([MockProvider::for_one_recipient("a"), MockProvider::new("b")]);
    demote(&test, "a", &[(None, None)], 1);
    test.send_many(9).await;
    assert!(!claims_trial(&test, offer(2)).await);
    assert!(claims_trial(&test, offer(1)).await);

    let urgent = offer_of(Message { priority: Priority::High, ..message(1) });
    assert!(claims_trial(&demoted_for_all(["a"], &["a"]), urgent).await, "it goes there anyway");
}

#[tokio::test(start_paused = true)]
async fn a_copy_waits_for_other_providers_and_never_goes_through_the_one_that_it_avoids() {
    let skipped = "a(this copy must go through another provider)";
    let test = demoted_for_all(["a", "b"], &["b"]);
    assert_eq!(summary(&test.send(avoiding("a")).await), format!("b:ACCEPTED {skipped}"));

    test.set_mode("b", ProviderMode::Off, 2);
    let block_reason = test.send(avoiding("a")).await.block_reason.unwrap();
    assert_eq!(test.check_block(&block_reason), BlockState::Blocked);
    test.set_mode("b", ProviderMode::On, 3);
    assert!(matches!(test.check_block(&block_reason), BlockState::Clear(_)));

    let round = TestChain::with_names(["a"]).send(avoiding("a")).await;
    assert_eq!(summary(&round), skipped);
    assert!(matches!(next(&round), Next::Failed { status: Status::FailedNotRetryable, .. }));
}

#[tokio::test(start_paused = true)]
async fn a_real_email_is_the_trial_while_a_plan_limit_stops_the_test_emails() {
    for (recipients, expected) in [(78, false), (79, true)] {
        let limits = PlanLimits { per_month: Some(100), ..PlanLimits::default() };
        let test = TestChain::with_settings([
            (MockProvider::new("a"), Provider { limits, ..settings() }),
            (MockProvider::new("b"), settings()),
        ]);
        demote(&test, "a", &[(None, None)], 1);
        let resets_at = OffsetDateTime::now_utc() + time::Duration::DAY;
        let usage = LimitUsage { period: LimitPeriod::Month, limit: 100, recipients, resets_at };
        test.providers.set_limit_usage([(ProviderName::new("a"), vec![usage])].into());
        let mut providers = String::new();
        for _ in 0..10 {
            let mut offer = granting_trials(offer(1));
            offer.demotion_policy.has_test_emails = true;
            providers += &tried(&test.send(offer).await);
        }
        assert_eq!(providers.contains('a'), expected, "{providers}");
    }
}
