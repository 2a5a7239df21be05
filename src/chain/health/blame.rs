//! Decides whether a failure is the provider's fault or the message's. How the provider treats other messages shows
//! which it is, whatever the words of its reply. So one bad message cannot keep a provider out of use.
//!
//! A refusal is *unclear* if, like "relay access denied", it does not even claim to be about our account. It is
//! *unconfirmed* if it blames our account, but the provider may only be passing on the words of a recipient's server.
//!
//! An email that is refused as invalid counts against neither provider if two refuse it and none takes it. A rejected
//! recipient, and a class that a gateway names itself, are final and do not count either.

mod streak;
mod suspects;
#[cfg(test)]
mod tests;

use std::collections::BTreeMap;

use postrider_email::{
    delivery::{HealthCause, Outcome, OutcomeClass, OutcomeScope, ProviderSignal},
    message::{Email, Message, MessageId},
};
use tokio::time::Instant;

use self::{
    streak::{Streak, recipients_hash, similarity_hash},
    suspects::{Failure, Suspects},
};
use crate::call_context::{OwnedSender, Sender};

/// A provider that defers this many different emails in a row without a reason is down.
const DEFERRALS_OF_AN_OUTAGE: usize = 5;

/// The most messages, refusals or senders that are remembered.
const MAX_REMEMBERED: usize = 1000;

/// What the failures at one provider show.
#[derive(Default)]
pub(super) struct Blame {
    pub(super) suspects: Suspects,
    streak: Streak,
    /// The last email that was accepted for some recipients and left open for others.
    last_partial: Option<PartialAcceptance>,
}

/// The blame for refusals that depend on the sender, which only an accepted email of the same sender can clear.
/// Unconfirmed refusals are kept under the whole domain.
#[derive(Default)]
pub(super) struct BlameBySender(BTreeMap<OwnedSender, Blame>);

/// Hashes of the recipients.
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

/// Whose fault an outcome is.
enum Fault {
    /// Not the message's. This signal says whether it is the provider's.
    Provider(ProviderSignal),
    /// The same for a deferral, which then counts like an outage.
    ProviderByDeferral(ProviderSignal),
    /// The message's, so it uses up a round. The provider's health gets this signal.
    Message(ProviderSignal),
}

impl Fault {
    fn applied_to(self, mut outcome: Outcome) -> Outcome {
        match self {
            Self::Provider(signal) => Outcome { signal, ..outcome },
            Self::ProviderByDeferral(signal) => Outcome { signal, ..outcome.with_deferrals_as_outage() },
            Self::Message(signal) => {
                for (_, verdict) in &mut outcome.verdicts {
                    let blames_provider = matches!(verdict.scope, OutcomeScope::Provider | OutcomeScope::Connection);
                    if blames_provider || !verdict.class.counts_as_round() {
                        verdict.scope = OutcomeScope::MessageAtProvider;
                    }
                }
                Outcome { signal, ..outcome }
            }
        }
    }
}

impl Blame {
    /// Records an outcome, and returns it adjusted to whose fault it is.
    pub(super) fn classify(&mut self, message: &Message, outcome: Outcome, now: Instant) -> Outcome {
        use ProviderSignal::{
            Cooldown, Deferring, Failing, Healthy, Misconfigured, MisconfiguredForSenderDomain, Refusing,
        };
        let fault = match outcome.signal {
            Refusing => self.record_unclear(message, &outcome, now),
            Deferring if outcome.is_acceptance() => Fault::Provider(Healthy),
            _ if outcome.is_acceptance() || outcome.is_unconfirmed_refusal() => return outcome,
            Failing { retry_after: None } | Deferring => self.record_failure(message.id, outcome.signal, now),
            Cooldown { retry_after: None } if outcome.has_class(OutcomeClass::QuotaUsedUp) => {
                self.record_refusal(message.id, outcome.signal, now)
            }
            Misconfigured | MisconfiguredForSenderDomain => self.record_refusal(message.id, outcome.signal, now),
            _ => return outcome,
        };
        fault.applied_to(outcome)
    }

    /// Once a message was singled out, its failures do not count against the provider. That can happen once by chance,
    /// so they use up the message's own rounds only after the second time, and only while no other message is failing
    /// too.
    ///
    /// Anybody can choose a recipient that is deferred, so each message counts only once against the provider for
    /// that, and only several show an outage.
    fn record_failure(&mut self, message: MessageId, signal: ProviderSignal, at: Instant) -> Fault {
        use ProviderSignal::{Deferring, Failing, Neutral};
        let is_first = self.suspects.add(Failure { message, at, is_unclear: false });
        let is_outage = self.suspects.failed_in_a_row() >= DEFERRALS_OF_AN_OUTAGE;
        match self.suspects.times_singled_out(message) {
            0 if signal != Deferring => Fault::Provider(signal),
            0 if is_outage => Fault::ProviderByDeferral(Failing { retry_after: None }),
            0 => Fault::ProviderByDeferral(if is_first { Deferring } else { Neutral }),
            2.. if is_first || !self.suspects.has_fresh_failure() => Fault::Message(Neutral),
            _ => Fault::Provider(Neutral),
        }
    }

    /// The refusal of a message that was singled out starts no cooldown. The message goes on waiting for an operator.
    fn record_refusal(&mut self, message: MessageId, signal: ProviderSignal, at: Instant) -> Fault {
        self.suspects.add(Failure { message, at, is_unclear: false });
        Fault::Provider(if self.is_singled_out(message) { ProviderSignal::Refusing } else { signal })
    }

    /// After enough unclear refusals in a row, our account counts as misconfigured.
    fn record_unclear(&mut self, message: &Message, outcome: &Outcome, now: Instant) -> Fault {
        if self.is_singled_out(message.id) {
            return Fault::Message(ProviderSignal::Refusing);
        }
        self.suspect(message.id, now);
        // A sandbox (a restricted account at the provider) refuses only the recipients that are not approved.
        let is_about_recipient = outcome.cause == Some(HealthCause::ACCOUNT_IN_SANDBOX);
        let is_about_account = !is_about_recipient && self.streak.add(similarity_hash(&message.email, outcome));
        Fault::Provider(if is_about_account { ProviderSignal::Misconfigured } else { ProviderSignal::Refusing })
    }

    /// Adds an email that was refused as invalid. Returns whether enough were in a row to blame the provider.
    pub(super) fn record_invalid(&mut self, message: &Message, outcome: &Outcome) -> bool {
        self.streak.add(similarity_hash(&message.email, outcome))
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

    pub(super) fn record_acceptance(&mut self, started_at: Instant) {
        self.streak = Streak::default();
        self.suspects.single_out(started_at);
    }

    /// Decides whether an unconfirmed refusal is our account's fault. It is if enough different recipients were refused
    /// in a row. It also is if another provider took the message, since a cooldown then delays no email.
    pub(super) fn judge(
        &mut self,
        message: &Message,
        outcome: Outcome,
        has_failed_over: bool,
        at: Instant,
    ) -> Judgment {
        let is_message_specific = self.is_singled_out(message.id);
        let follows_acceptance = self.suspects.add(Failure { message: message.id, at, is_unclear: true });
        let refused = outcome.recipients_with(|verdict| !verdict.class.counts_as_round());
        let refused = recipients_hash(&message.email, refused);
        // Without an accepted email since the last refusal, the account may be at fault after all.
        let fault = if is_message_specific && follows_acceptance {
            Fault::Message(ProviderSignal::Refusing)
        } else if !is_message_specific && (has_failed_over || self.streak.add(refused)) {
            Fault::Provider(outcome.signal)
        } else {
            Fault::Provider(ProviderSignal::Refusing)
        };
        Judgment { outcome: fault.applied_to(outcome), is_message_specific }
    }

    /// Lets the next accepted email single out this message.
    pub(super) fn suspect(&mut self, message: MessageId, at: Instant) {
        if !self.is_singled_out(message) {
            self.suspects.add(Failure { message, at, is_unclear: true });
        }
    }

    /// Forgets the failures in a row, because an operator has turned the provider on.
    pub(super) fn reset(&mut self) {
        self.suspects.forget_undecided();
        self.streak = Streak::default();
    }

    fn is_singled_out(&self, message: MessageId) -> bool {
        self.suspects.times_singled_out(message) > 0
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
        self.0.get(&sender.into_owned())?.suspects.failed_lately(message)
    }
}
