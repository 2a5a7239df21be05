//! Classifies ambiguous refusals, such as "relay access denied", which may be about our account or about the message.
//! How the provider treats other messages shows which it is.

use std::{
    collections::VecDeque,
    hash::{DefaultHasher, Hash, Hasher},
};

use crate::{
    delivery::{HealthCause, Outcome, OutcomeClass, OutcomeScope, ProviderSignal},
    message::{Email, Message, MessageId},
};

/// How many different emails refused in a row show that our account is misconfigured.
const ENOUGH: usize = 3;

/// How many messages are remembered of each kind.
const REMEMBERED: usize = 1000;

/// The messages that a provider refused without a clear reason.
#[derive(Debug, Default)]
pub(super) struct UnclearRefusals {
    /// Refused since the provider last accepted a message.
    undecided: VecDeque<MessageId>,
    /// The different emails among them that count against our account.
    in_a_row: VecDeque<Refused>,
    /// Messages that the provider refused before it accepted others, so the cause lies in these messages.
    alone: VecDeque<MessageId>,
}

#[derive(Debug)]
struct Refused {
    fingerprint: u64,
    /// Whether it was refused again since our account was last found misconfigured.
    again: bool,
}

impl UnclearRefusals {
    /// Classifies an ambiguous refusal, and returns the adjusted outcome. After enough refusals in a row, our account
    /// counts as misconfigured. If the provider has accepted other messages meanwhile, the refusal is about this
    /// message only.
    pub(super) fn classify(&mut self, message: &Message, outcome: Outcome) -> Outcome {
        if outcome.verdicts.iter().any(|(_, verdict)| verdict.class == OutcomeClass::Accepted) {
            self.in_a_row.clear();
            self.alone.append(&mut self.undecided);
            let surplus = self.alone.len().saturating_sub(REMEMBERED);
            self.alone.drain(..surplus);
        }
        if outcome.signal != ProviderSignal::Refusing {
            return outcome;
        }
        if self.alone.contains(&message.id) {
            return about_message(outcome);
        }
        if !self.undecided.contains(&message.id) {
            self.undecided.push_back(message.id);
        }
        if self.undecided.len() > REMEMBERED {
            self.undecided.pop_front();
        }
        // The provider says that it would send to other recipients.
        let is_about_recipient = outcome.cause == Some(HealthCause::ACCOUNT_IN_SANDBOX);
        if !is_about_recipient && self.is_about_account(fingerprint(&message.email, &outcome)) {
            return Outcome { signal: ProviderSignal::Misconfigured, ..outcome };
        }
        outcome
    }

    /// Forgets the current streak of refusals, because an operator has re-enabled the provider.
    pub(super) fn reset(&mut self) {
        self.undecided.clear();
        self.in_a_row.clear();
    }

    /// Adds a refused email. Returns whether the refusals in a row are about our account.
    fn is_about_account(&mut self, fingerprint: u64) -> bool {
        match self.in_a_row.iter_mut().find(|refused| refused.fingerprint == fingerprint) {
            // The messages that were refused first are the first to be tried after a cooldown. They must not trigger
            // the next cooldown before other messages have had their turn.
            Some(refused) if !refused.again => {
                refused.again = true;
                return false;
            }
            Some(_) => {}
            None => self.in_a_row.push_back(Refused { fingerprint, again: false }),
        }
        if self.in_a_row.len() < ENOUGH {
            return false;
        }
        if self.in_a_row.len() > REMEMBERED {
            self.in_a_row.pop_front();
        }
        self.in_a_row.iter_mut().for_each(|refused| refused.again = false);
        true
    }
}

/// A hash that is equal for emails that are probably refused for the same reason of their own. It covers the recipients
/// that the refusal names, or else the sender, recipients and subject. It leaves out the body, because copies often
/// differ by a timestamp there.
///
/// Refusals that name different recipients count as different emails, since a relay that refuses everything names each
/// of them.
fn fingerprint(email: &Email, outcome: &Outcome) -> u64 {
    let mut recipients: Vec<String> = email.recipients().map(|(_, mailbox)| mailbox.address.key()).collect();
    recipients.sort_unstable();
    let refusal = outcome.verdicts.iter().find(|(_, verdict)| verdict.class == OutcomeClass::Misconfigured);
    let refusal = refusal.map(|(_, verdict)| verdict.detail.to_lowercase()).unwrap_or_default();
    let named: Vec<&String> = recipients.iter().filter(|recipient| refusal.contains(recipient.as_str())).collect();
    let mut hasher = DefaultHasher::new();
    if named.is_empty() {
        (email.from.address.key(), &recipients, &email.subject).hash(&mut hasher);
    } else {
        named.hash(&mut hasher);
    }
    hasher.finish()
}

fn about_message(mut outcome: Outcome) -> Outcome {
    for (_, verdict) in outcome.verdicts.iter_mut().filter(|(_, verdict)| verdict.class == OutcomeClass::Misconfigured)
    {
        verdict.scope = OutcomeScope::MessageAtProvider;
    }
    outcome
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use tokio::time::advance;

    use super::*;
    use crate::{
        chain::{
            Offer,
            test_support::{MockAnswer, TestChain, answer, mailbox, message, offer_of, summary},
        },
        delivery::Verdict,
        message::RecipientIndex,
    };

    const LEFT_OUT: &str = "b:ACCEPTED a(misconfigured)";
    const FAILED_OVER: &str = "a:MISCONFIGURED b:ACCEPTED";

    fn refused() -> MockAnswer {
        answer(OutcomeClass::Misconfigured, ProviderSignal::Refusing)
    }

    /// An email with a subject of its own.
    fn another() -> Offer {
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
            let test = TestChain::of(["a", "b"]);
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
            assert_eq!(summary(&test.send(another()).await), expected, "{recipients:?} {subjects:?} {refusal}");
        }
    }

    #[tokio::test(start_paused = true)]
    async fn a_message_refused_alone_uses_up_its_rounds_and_the_provider_stays_in_service() {
        let test = TestChain::of(["a", "b"]);
        let bad = another();
        for (index, counts) in [false, true, true, true, true].into_iter().enumerate() {
            test.mock("a").will([refused()]);
            test.mock("b").will([refused()]);
            let round = test.send(bad.clone()).await;
            assert_eq!(
                (summary(&round).as_str(), round.counts()),
                ("a:MISCONFIGURED b:MISCONFIGURED", counts),
                "{index}"
            );
            assert_eq!(round.block_reason, None);
            assert_eq!(summary(&test.send(another()).await), "a:ACCEPTED");
        }
    }

    #[tokio::test(start_paused = true)]
    async fn several_messages_refused_in_a_row_show_that_the_account_is_misconfigured() {
        let test = TestChain::of(["a", "b"]);
        test.mock("a").will(vec![refused(); 5]);
        let same = another();
        for offer in [same.clone(), same.clone(), same, another(), another()] {
            assert_eq!(summary(&test.send(offer).await), FAILED_OVER);
        }
        assert_eq!(summary(&test.send(another()).await), LEFT_OUT);

        advance(Duration::from_secs(300)).await;
        test.mock("a").will([refused()]);
        assert_eq!(summary(&test.send(another()).await), FAILED_OVER, "another message is refused too");
        assert_eq!(summary(&test.send(another()).await), LEFT_OUT);
    }

    #[tokio::test(start_paused = true)]
    async fn messages_that_caused_a_cooldown_cause_the_next_one_only_if_no_other_is_accepted() {
        for others_wait in [true, false] {
            let test = TestChain::of(["a", "b"]);
            let bad = [another(), another(), another()];
            for _ in 0..2 {
                test.mock("a").will(vec![refused(); 3]);
                for bad in &bad {
                    assert_eq!(summary(&test.send(bad.clone()).await), FAILED_OVER);
                }
                advance(Duration::from_secs(300)).await;
            }
            if others_wait {
                assert_eq!(summary(&test.send(another()).await), "a:ACCEPTED");
            }
            test.mock("a").will([refused()]);
            assert_eq!(summary(&test.send(bad[0].clone()).await), FAILED_OVER);
            let expected = if others_wait { "a:ACCEPTED" } else { LEFT_OUT };
            assert_eq!(summary(&test.send(another()).await), expected);
        }
    }
}
