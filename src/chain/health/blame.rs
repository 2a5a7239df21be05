//! Decides whether a failure is the provider's fault or the message's. How the provider treats other messages shows
//! which it is, whatever the words of its reply. So one bad message cannot keep a provider out of use.
//!
//! A message is *singled out* when it fails and the provider then accepts another. A refusal is *unclear* if, like
//! "relay access denied", it does not even claim to be about our account. It is *unconfirmed* if it blames our account,
//! but the provider may only be passing on the words of a recipient's server.
//!
//! An email that is refused as invalid counts against neither provider if two refuse it and none takes it. A rejected
//! recipient, and a class that a gateway names itself, are final and do not count either.

use std::{
    collections::{BTreeMap, BTreeSet, VecDeque},
    hash::{DefaultHasher, Hash, Hasher},
};

use postrider_email::{
    delivery::{HealthCause, Outcome, OutcomeClass, OutcomeScope, ProviderSignal},
    message::{Email, Message, MessageId, RecipientIndex},
};
use tokio::time::Instant;

use crate::call_context::{OwnedSender, Sender};

/// The account counts as misconfigured once this many different emails get an unclear refusal in a row.
const MISCONFIGURED_THRESHOLD: usize = 3;

/// A provider that defers this many different emails in a row without a reason is down.
const DEFERRALS_OF_AN_OUTAGE: usize = 5;

/// If more messages than this fail in a row, that was an outage, and it singles out none of them.
const MAX_SUSPECTS: usize = 8;

/// The maximum length of each list in [`Blame`], and the number of senders in [`BlameBySender`].
const MAX_REMEMBERED: usize = 1000;

/// The messages that have failed at one provider.
#[derive(Debug, Default)]
pub(super) struct Blame {
    /// The messages that have failed since the provider last accepted one, in the order of their last failures.
    undecided: VecDeque<FailedMessage>,
    /// The refused emails that count toward [`MISCONFIGURED_THRESHOLD`], one for each hash.
    streak: VecDeque<RefusedEmail>,
    /// The last email that was accepted for some recipients and left open for others.
    last_partial: Option<PartialAcceptance>,
    /// The messages that were singled out, once for each time.
    singled_out: VecDeque<FailedMessage>,
}

/// The blame for refusals that depend on the sender, which only an accepted email of the same sender can clear.
/// Unconfirmed refusals are kept under the whole domain.
#[derive(Default)]
pub(super) struct BlameBySender(BTreeMap<OwnedSender, Blame>);

#[derive(Debug)]
struct FailedMessage {
    id: MessageId,
    at: Instant,
    kind: Symptom,
}

#[derive(Debug, PartialEq)]
enum Symptom {
    /// An error, a deferral or a lost reply.
    Error,
    /// A refusal that blames our account.
    Refusal,
    Unclear,
}

/// Hashes of the recipients.
#[derive(Debug)]
struct PartialAcceptance {
    accepted: u64,
    open: u64,
}

/// The decision about an unconfirmed refusal.
pub(crate) struct Judgment {
    /// The outcome. Unless our account is found at fault, its signal is `Refusing`, which starts no cooldown.
    pub(crate) outcome: Outcome,
    /// Whether the provider has accepted other messages since it first refused this one.
    pub(crate) is_message_specific: bool,
}

#[derive(Debug)]
struct RefusedEmail {
    similarity_hash: u64,
    /// Whether it was refused again since our account was last found misconfigured.
    was_refused_again: bool,
}

impl Blame {
    /// Returns the outcome, adjusted to whose fault it is.
    pub(super) fn classify(&mut self, message: &Message, outcome: Outcome, now: Instant) -> Outcome {
        use ProviderSignal::{
            Cooldown, Deferring, Failing, Healthy, Misconfigured, MisconfiguredForSenderDomain, Refusing,
        };
        match outcome.signal {
            Refusing => self.classify_unclear(message, outcome, now),
            Deferring if outcome.is_acceptance() => Outcome { signal: Healthy, ..outcome },
            _ if outcome.is_acceptance() || outcome.is_unconfirmed_refusal() => outcome,
            Failing { retry_after: None } | Deferring => self.classify_failure(message.id, outcome, now),
            Cooldown { retry_after: None } if outcome.has_class(OutcomeClass::QuotaUsedUp) => {
                self.classify_refusal(message.id, outcome, now)
            }
            Misconfigured | MisconfiguredForSenderDomain => self.classify_refusal(message.id, outcome, now),
            _ => outcome,
        }
    }

    /// Once a message was singled out, its failures do not count against the provider. That can happen once by chance,
    /// so they use up the message's own rounds only after the second time, and only while no other message is failing
    /// too.
    fn classify_failure(&mut self, message: MessageId, outcome: Outcome, now: Instant) -> Outcome {
        let is_first = self.add_undecided(FailedMessage { id: message, at: now, kind: Symptom::Error });
        let neutral = |outcome| Outcome { signal: ProviderSignal::Neutral, ..outcome };
        match self.singled_out.iter().filter(|failed| failed.id == message).count() {
            0 if outcome.signal == ProviderSignal::Deferring => self.classify_deferral(outcome, is_first),
            0 => outcome,
            2.. if is_first || !self.has_fresh_failure() => scope_to_message(neutral(outcome)),
            _ => neutral(outcome),
        }
    }

    fn is_singled_out(&self, message: MessageId) -> bool {
        self.singled_out.iter().any(|failed| failed.id == message)
    }

    /// Whether a message that was never singled out has failed since the provider last accepted one.
    fn has_fresh_failure(&self) -> bool {
        self.undecided.iter().any(|failed| !self.is_singled_out(failed.id))
    }

    /// Anybody can choose a recipient that is deferred, so each message counts only once against the provider, and only
    /// several show an outage.
    fn classify_deferral(&self, outcome: Outcome, is_first: bool) -> Outcome {
        let signal = if self.undecided.len() >= DEFERRALS_OF_AN_OUTAGE {
            ProviderSignal::Failing { retry_after: None }
        } else if is_first {
            ProviderSignal::Deferring
        } else {
            ProviderSignal::Neutral
        };
        Outcome { signal, ..outcome.with_deferrals_as_outage() }
    }

    /// The refusal of a message that was singled out by a refusal starts no cooldown. The message goes on waiting for an
    /// operator.
    fn classify_refusal(&mut self, message: MessageId, outcome: Outcome, now: Instant) -> Outcome {
        self.add_undecided(FailedMessage { id: message, at: now, kind: Symptom::Refusal });
        if self.singled_out.iter().any(|failed| failed.id == message && failed.kind != Symptom::Error) {
            Outcome { signal: ProviderSignal::Refusing, ..outcome }
        } else {
            outcome
        }
    }

    /// After enough unclear refusals in a row, our account counts as misconfigured.
    fn classify_unclear(&mut self, message: &Message, outcome: Outcome, now: Instant) -> Outcome {
        if self.is_singled_out(message.id) {
            return scope_to_message(outcome);
        }
        self.add_undecided(FailedMessage { id: message.id, at: now, kind: Symptom::Unclear });

        // A sandbox (a restricted account at the provider) refuses only the recipients that are not approved, and still
        // sends to others. So its refusal does not show that the account is misconfigured.
        let is_about_recipient = outcome.cause == Some(HealthCause::ACCOUNT_IN_SANDBOX);
        if !is_about_recipient && self.is_about_account(similarity_hash(&message.email, &outcome)) {
            return Outcome { signal: ProviderSignal::Misconfigured, ..outcome };
        }
        outcome
    }

    /// Adds an email that was refused as invalid. Returns whether enough were in a row to blame the provider.
    pub(super) fn record_invalid(&mut self, message: &Message, outcome: &Outcome) -> bool {
        self.is_about_account(similarity_hash(&message.email, outcome))
    }

    /// Marks the accepted recipients if they only get a copy. A relay that relays nothing still takes the one for an
    /// archive at its own domain. Copies are in Cc or Bcc, or they stay the same while the refused recipients change.
    pub(super) fn mark_copies(&mut self, email: &Email, outcome: Outcome) -> Outcome {
        let accepted = || outcome.recipients_with(|verdict| verdict.class == OutcomeClass::Accepted);
        let open = || outcome.recipients_with(|verdict| !verdict.class.is_final());
        if open().next().is_none() || accepted().next().is_none() {
            return outcome;
        }
        let is_main = |recipient| email.is_main_recipient(recipient);
        let are_named_as_copies = open().any(is_main) && !accepted().any(is_main);
        let partial =
            PartialAcceptance { accepted: recipients_hash(email, accepted()), open: recipients_hash(email, open()) };
        let stay_the_same = self
            .last_partial
            .as_ref()
            .is_some_and(|last| last.accepted == partial.accepted && last.open != partial.open);
        self.last_partial = Some(partial);
        if are_named_as_copies || stay_the_same { outcome.with_accepted_as_copies() } else { outcome }
    }

    /// Singles out the messages that failed before this accepted call began.
    pub(super) fn record_acceptance(&mut self, started_at: Instant) {
        self.streak.clear();
        let was_outage = self.undecided.len() > MAX_SUSPECTS;
        while let Some(failed) = self.undecided.pop_front_if(|failed| failed.at <= started_at) {
            if failed.kind == Symptom::Unclear || !was_outage {
                self.singled_out.push_back(failed);
            }
        }
        let surplus = self.singled_out.len().saturating_sub(MAX_REMEMBERED);
        self.singled_out.drain(..surplus);
    }

    /// When the message failed, if it is among the last that did and no other was accepted since.
    pub(super) fn failed_lately(&self, message: MessageId) -> Option<Instant> {
        self.undecided.iter().rev().take(MAX_SUSPECTS).find(|failed| failed.id == message).map(|failed| failed.at)
    }

    /// Decides whether an unconfirmed refusal is our account's fault. It is if enough different recipients were refused
    /// in a row. It also is if another provider took the message, since a cooldown then delays no email.
    pub(super) fn judge(
        &mut self,
        message: &Message,
        outcome: Outcome,
        has_failed_over: bool,
        now: Instant,
    ) -> Judgment {
        let is_message_specific = self.is_singled_out(message.id);
        // The refusal uses up a round only if the provider has accepted another email since the last one. Otherwise the
        // account may be at fault after all.
        let follows_acceptance = self.add_undecided(FailedMessage { id: message.id, at: now, kind: Symptom::Unclear });
        let counts_as_round = is_message_specific && follows_acceptance;

        let refused =
            recipients_hash(&message.email, outcome.recipients_with(|verdict| !verdict.class.counts_as_round()));
        let is_believed = !is_message_specific && (has_failed_over || self.is_about_account(refused));
        let outcome = if is_believed { outcome } else { Outcome { signal: ProviderSignal::Refusing, ..outcome } };
        let outcome = if counts_as_round { scope_to_message(outcome) } else { outcome };
        Judgment { outcome, is_message_specific }
    }

    /// Lets the next accepted email single out this message.
    pub(super) fn suspect(&mut self, message: MessageId, now: Instant) {
        if !self.is_singled_out(message) {
            self.add_undecided(FailedMessage { id: message, at: now, kind: Symptom::Unclear });
        }
    }

    /// Returns whether this is the message's first failure since the provider accepted one.
    fn add_undecided(&mut self, failed: FailedMessage) -> bool {
        let count_before = self.undecided.len();
        self.undecided.retain(|earlier| earlier.id != failed.id);
        let is_first = self.undecided.len() == count_before;
        self.undecided.push_back(failed);
        if self.undecided.len() > MAX_REMEMBERED {
            self.undecided.pop_front();
        }
        is_first
    }

    /// Forgets the current streak of refusals, because an operator has re-enabled the provider.
    pub(super) fn reset(&mut self) {
        self.undecided.clear();
        self.streak.clear();
    }

    /// Adds a refused email. Returns whether the refusals in a row are about our account.
    fn is_about_account(&mut self, similarity_hash: u64) -> bool {
        match self.streak.iter_mut().find(|refused| refused.similarity_hash == similarity_hash) {
            // An account that is found misconfigured gets a cooldown. After the cooldown, the emails that caused it are
            // tried first, and may well be refused again. The first repeated refusal of each email does not count, so
            // that other emails are tried before the next cooldown begins.
            Some(refused) if !refused.was_refused_again => {
                refused.was_refused_again = true;
                return false;
            }
            Some(_) => {}
            None => self.streak.push_back(RefusedEmail { similarity_hash, was_refused_again: false }),
        }

        if self.streak.len() < MISCONFIGURED_THRESHOLD {
            return false;
        }
        if self.streak.len() > MAX_REMEMBERED {
            self.streak.pop_front();
        }
        for refused in &mut self.streak {
            refused.was_refused_again = false;
        }
        true
    }
}

impl BlameBySender {
    pub(super) fn of(&mut self, sender: Sender<'_>) -> &mut Blame {
        if self.0.len() > MAX_REMEMBERED {
            self.0.clear();
        }
        self.0.entry(sender.into_owned()).or_default()
    }

    /// Records an accepted call for its sender and for the sender's domain.
    pub(super) fn record_acceptance(&mut self, sender: Sender<'_>, started_at: Instant) {
        for (known, blame) in &mut self.0 {
            if known.domain == sender.domain && (known.hash.is_none() || known.hash == sender.hash) {
                blame.record_acceptance(started_at);
            }
        }
    }

    pub(super) fn failed_lately(&self, sender: Sender<'_>, message: MessageId) -> Option<Instant> {
        self.0.get(&sender.into_owned())?.failed_lately(message)
    }
}

/// A hash that is equal for emails that a provider would probably refuse for the same reason. If the refusal names
/// recipients, the hash covers only those. Otherwise it covers the sender, the recipients and the subject. The body is
/// left out, because two emails often differ only by a timestamp in the body.
///
/// Refusals that name different recipients count as different emails. A relay that refuses everything names a different
/// recipient each time, so its refusals still reach the threshold.
fn similarity_hash(email: &Email, outcome: &Outcome) -> u64 {
    let mut recipients: Vec<String> = email.recipients().map(|(_, mailbox)| mailbox.address.key()).collect();
    recipients.sort_unstable();
    let refusal = outcome.verdicts.iter().find(|(_, verdict)| !verdict.class.counts_as_round());
    let refusal = refusal.map(|(_, verdict)| verdict.detail.to_lowercase()).unwrap_or_default();
    let named_recipients: Vec<&String> =
        recipients.iter().filter(|recipient| refusal.contains(recipient.as_str())).collect();
    let mut hasher = DefaultHasher::new();
    if named_recipients.is_empty() {
        (email.from.address.key(), &recipients, &email.subject).hash(&mut hasher);
    } else {
        named_recipients.hash(&mut hasher);
    }
    hasher.finish()
}

/// A hash of these recipients. Any number of emails to them count as one.
fn recipients_hash(email: &Email, indexes: impl Iterator<Item = RecipientIndex>) -> u64 {
    let mailboxes = indexes.filter_map(|index| email.recipient(index));
    let recipients: BTreeSet<String> = mailboxes.map(|mailbox| mailbox.address.key()).collect();
    let mut hasher = DefaultHasher::new();
    recipients.hash(&mut hasher);
    hasher.finish()
}

/// Marks the verdicts that blame the provider or our account as being about this message at this provider.
fn scope_to_message(mut outcome: Outcome) -> Outcome {
    for (_, verdict) in &mut outcome.verdicts {
        if !verdict.class.counts_as_round()
            || matches!(verdict.scope, OutcomeScope::Provider | OutcomeScope::Connection)
        {
            verdict.scope = OutcomeScope::MessageAtProvider;
        }
    }
    outcome
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use postrider_email::delivery::Verdict;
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
            assert_eq!(
                (summary(&round).as_str(), round.counts()),
                ("a:MISCONFIGURED b:MISCONFIGURED", counts),
                "{index}"
            );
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
        for (follows_acceptance, counts) in [(false, false), (false, false), (true, true), (false, false), (true, true)]
        {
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
}
