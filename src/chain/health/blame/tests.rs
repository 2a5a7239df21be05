use std::time::Duration;

use postrider_email::{delivery::Verdict, message::RecipientIndex};
use tokio::time::advance;

use super::*;
use crate::{
    Offer,
    test_support::{MockAnswer, TestChain, answer, mailbox, message, offer_of, summary},
};

// Summaries of a round: `a` was skipped as misconfigured, or `a` was tried and refused the email.
const LEFT_OUT: &str = "b:ACCEPTED a(misconfigured)";
const FAILED_OVER: &str = "a:MISCONFIGURED b:ACCEPTED";

fn refused() -> MockAnswer {
    answer(OutcomeClass::Misconfigured, ProviderSignal::Refusing)
}

/// An email with a subject of its own.
fn distinct_offer() -> Offer {
    let mut message = message(1);
    message.email.subject = message.id.to_string();
    offer_of(message)
}

#[tokio::test(start_paused = true)]
async fn only_emails_that_differ_in_what_may_be_refused_count_against_the_account() {
    let (same, different) = (["a", "a", "a"], ["a", "b", "c"]);
    // Each row: the recipients, the subjects, the refusal, its cause, and what happens to the next email.
    let table = [
        (same, same, "blocked", None, "a:ACCEPTED"),
        (same, different, "blocked", None, LEFT_OUT),
        (different, same, "blocked", None, LEFT_OUT),
        (same, different, "<RCPT>: relay access denied", None, "a:ACCEPTED"),
        (different, same, "<RCPT>: relay access denied", None, LEFT_OUT),
        (different, different, "not verified: RCPT", Some(HealthCause::ACCOUNT_IN_SANDBOX), "a:ACCEPTED"),
    ];
    for (recipients, subjects, refusal, cause, expected) in table {
        let test = TestChain::with_names(["a", "b"]);
        for (recipient, subject) in recipients.into_iter().zip(subjects) {
            let address = format!("{recipient}@example.net");
            let detail = refusal.replace("RCPT", &address);
            let verdict = Verdict::new(OutcomeClass::Misconfigured, OutcomeScope::Account, "", detail.as_str());
            let outcome = Outcome::uniform(&[RecipientIndex(0)], &verdict, ProviderSignal::Refusing);
            test.mock("a").will([MockAnswer::Exactly(Outcome { cause: cause.clone(), ..outcome })]);
            let mut message = message(1);
            message.email.to = vec![mailbox(&address)];
            message.email.subject = subject.to_owned();
            message.email.text = Some(message.id.to_string());
            assert_eq!(summary(&test.send(offer_of(message)).await), FAILED_OVER);
        }
        assert_eq!(summary(&test.send(distinct_offer()).await), expected, "{recipients:?} {subjects:?} {refusal}");
    }
}

#[tokio::test(start_paused = true)]
async fn a_message_refused_alone_uses_up_its_rounds_and_the_provider_stays_in_service() {
    let test = TestChain::with_names(["a", "b"]);
    let bad = distinct_offer();
    for (index, counts) in [false, true, true, true, true].into_iter().enumerate() {
        test.mock("a").will([refused()]);
        test.mock("b").will([refused()]);
        let round = test.send(bad.clone()).await;
        assert_eq!((summary(&round).as_str(), round.counts()), ("a:MISCONFIGURED b:MISCONFIGURED", counts), "{index}");
        assert_eq!(round.block_reason, None);
        assert_eq!(summary(&test.send(distinct_offer()).await), "a:ACCEPTED");
    }
}

#[tokio::test(start_paused = true)]
async fn words_that_may_be_a_receivers_use_up_a_round_only_after_another_email_was_accepted() {
    let test = TestChain::with_names(["a"]);
    let verdict = Verdict::new(OutcomeClass::QuotaUsedUp, OutcomeScope::Account, "550", "");
    let verdict = Verdict { is_unconfirmed: true, ..verdict };
    let outcome = Outcome::uniform(&[RecipientIndex(0)], &verdict, ProviderSignal::Cooldown { retry_after: None });
    let bad = distinct_offer();
    for (follows_acceptance, counts) in [(false, false), (false, false), (true, true), (false, false), (true, true)] {
        if follows_acceptance {
            assert_eq!(summary(&test.send(distinct_offer()).await), "a:ACCEPTED");
        }
        test.mock("a").will([MockAnswer::Exactly(outcome.clone())]);
        let round = test.send(bad.clone()).await;
        assert_eq!((round.block_reason.is_some(), round.counts()), (false, counts));
    }
}

#[tokio::test(start_paused = true)]
async fn several_messages_refused_in_a_row_show_that_the_account_is_misconfigured() {
    let test = TestChain::with_names(["a", "b"]);
    test.mock("a").will(vec![refused(); 5]);
    let same = distinct_offer();
    for offer in [same.clone(), same.clone(), same, distinct_offer(), distinct_offer()] {
        assert_eq!(summary(&test.send(offer).await), FAILED_OVER);
    }
    assert_eq!(summary(&test.send(distinct_offer()).await), LEFT_OUT);

    advance(Duration::from_secs(300)).await;
    test.mock("a").will([refused()]);
    assert_eq!(summary(&test.send(distinct_offer()).await), FAILED_OVER, "another message is refused too");
    assert_eq!(summary(&test.send(distinct_offer()).await), LEFT_OUT);
}

#[tokio::test(start_paused = true)]
async fn messages_that_caused_a_cooldown_cause_the_next_one_only_if_no_other_is_accepted() {
    for others_wait in [true, false] {
        let test = TestChain::with_names(["a", "b"]);
        let bad = [distinct_offer(), distinct_offer(), distinct_offer()];
        for _ in 0..2 {
            test.mock("a").will(vec![refused(); 3]);
            for bad in &bad {
                assert_eq!(summary(&test.send(bad.clone()).await), FAILED_OVER);
            }
            // The cooldown, and the time for which these messages let others probe first.
            advance(Duration::from_secs(302)).await;
        }
        if others_wait {
            assert_eq!(summary(&test.send(distinct_offer()).await), "a:ACCEPTED");
        }
        test.mock("a").will([refused()]);
        assert_eq!(summary(&test.send(bad[0].clone()).await), FAILED_OVER);
        let expected = if others_wait { "a:ACCEPTED" } else { LEFT_OUT };
        assert_eq!(summary(&test.send(distinct_offer()).await), expected);
    }
}
