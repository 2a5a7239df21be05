//! The recipients of one envelope, and the result for each.

use lettre::transport::smtp::commands::Rcpt;

use super::{
    classify::{ClassifiedReply, classify, is_envelope_full, weight},
    failure::{Cause, LocalRefusal, SmtpFailure, Stage},
    message_data::MessageData,
    reply::Reply,
    session::Extensions,
};
use crate::{
    delivery::{Outcome, OutcomeClass, OutcomeScope, ProviderSignal},
    message::RecipientIndex,
};

/// The most recipients of one envelope. Every server must accept as many (RFC 5321, section 4.5.3.1.8).
const LIMIT: usize = 100;

/// The result of an envelope.
pub(super) struct TransactionResult {
    /// The outcome for the recipients that got a verdict.
    pub(super) outcome: Outcome,
    /// The recipients that need another envelope.
    pub(super) left: Vec<RecipientIndex>,
}

/// The recipients of an envelope, with the results so far.
pub(super) struct Envelope(Vec<(RecipientIndex, State)>);

enum State {
    /// This RCPT command has no reply yet.
    Offered(String),
    Accepted,
    Refused(ClassifiedReply),
    /// Refused by us, without a command to the server.
    RefusedLocally(ClassifiedReply),
    /// Refused because the envelope is full. The meaning is used only if the server accepted no recipient at all.
    EnvelopeFull(ClassifiedReply),
    /// Needs another envelope, since this one has [`LIMIT`] recipients.
    Beyond,
}

impl Envelope {
    /// Selects the recipients for the next envelope. Refuses those whose address cannot be written for this server.
    pub(super) fn new(message: &MessageData, recipients: &[RecipientIndex], extensions: &Extensions) -> Self {
        let mut offered = 0;
        let state = |&recipient: &RecipientIndex| match command(message, recipient, extensions) {
            Err(refusal) => (recipient, State::RefusedLocally(classify(&SmtpFailure::local(Stage::Rcpt, refusal)))),
            Ok(_) if offered == LIMIT => (recipient, State::Beyond),
            Ok(command) => {
                offered += 1;
                (recipient, State::Offered(command))
            }
        };
        Self(recipients.iter().map(state).collect())
    }

    /// The RCPT commands without a reply, in order.
    pub(super) fn commands(&self) -> impl Iterator<Item = &str> {
        self.0.iter().filter_map(|(_, state)| match state {
            State::Offered(command) => Some(command.as_str()),
            _ => None,
        })
    }

    pub(super) fn next_command(&self) -> Option<String> {
        self.commands().next().map(str::to_owned)
    }

    /// Records the reply to the next RCPT command. An error means that the server refused the recipient.
    pub(super) fn record_reply(&mut self, reply: Result<Reply, SmtpFailure>) {
        let next = self.0.iter_mut().map(|(_, state)| state).find(|state| matches!(state, State::Offered(_)));
        let Some(state) = next else { return };
        let is_full = |failure: &SmtpFailure| matches!(&failure.cause, Cause::Reply(reply) if is_envelope_full(reply));
        *state = match reply {
            Ok(_) => State::Accepted,
            Err(failure) if is_full(&failure) => State::EnvelopeFull(classify(&failure)),
            Err(failure) => State::Refused(classify(&failure)),
        };
    }

    /// Whether the server accepted any recipient.
    pub(super) fn has_accepted(&self) -> bool {
        self.0.iter().any(|(_, state)| matches!(state, State::Accepted))
    }

    /// Whether the server reported a full envelope after accepting a recipient, so that the others need another
    /// envelope.
    pub(super) fn is_full(&self) -> bool {
        self.has_accepted() && self.0.iter().any(|(_, state)| matches!(state, State::EnvelopeFull(_)))
    }

    /// The result if the server accepted no recipient. An "envelope full" reply is not retried here: if the first
    /// recipient did not fit, it would not fit into another envelope either.
    pub(super) fn settle_refused(self) -> TransactionResult {
        self.settle(None)
    }

    /// The result after the content: `meaning` is for all accepted recipients. Those refused by a full envelope get
    /// another one.
    ///
    /// A server that refuses a recipient only after the content does not say which one, so the message goes to the next
    /// provider, which may name it.
    pub(super) fn settle_sent(self, mut meaning: ClassifiedReply, message_id: Option<String>) -> TransactionResult {
        let accepted = self.0.iter().filter(|(_, state)| matches!(state, State::Accepted)).count();
        if meaning.verdict.class == OutcomeClass::RecipientRejected && accepted > 1 {
            meaning.verdict.class = OutcomeClass::Declined;
            meaning.verdict.scope = OutcomeScope::MessageAtProvider;
        }
        let mut transaction = self.settle(Some(&meaning));
        transaction.outcome.provider_message_id = message_id;
        transaction
    }

    /// The session failed before the content: all recipients that were not refused get the same verdict.
    pub(super) fn settle_failed(self, failure: &SmtpFailure) -> TransactionResult {
        self.settle_except(|state| matches!(state, State::Refused(_) | State::RefusedLocally(_)), failure)
    }

    /// The replies do not match our commands, so it is unknown which recipients they were about. All get the same
    /// verdict, and none of them has the content.
    pub(super) fn settle_mismatched(self, failure: &SmtpFailure) -> TransactionResult {
        self.settle_except(|state| matches!(state, State::RefusedLocally(_)), failure)
    }

    fn settle_except(mut self, keeps_its_own: fn(&State) -> bool, failure: &SmtpFailure) -> TransactionResult {
        let others = self.0.iter_mut().map(|(_, state)| state).filter(|state| !keeps_its_own(state));
        others.for_each(|state| *state = State::Accepted);
        self.settle(Some(&classify(failure)))
    }

    /// The result with this meaning for the accepted recipients, if there are any.
    fn settle(self, meaning: Option<&ClassifiedReply>) -> TransactionResult {
        let (mut refused, mut accepted, mut left) = (Vec::new(), Vec::new(), Vec::new());
        for (recipient, state) in self.0 {
            match (state, meaning) {
                (State::Refused(own) | State::RefusedLocally(own), _) | (State::EnvelopeFull(own), None) => {
                    refused.push((recipient, own));
                }
                (State::Accepted, Some(meaning)) => accepted.push((recipient, meaning.verdict.clone())),
                _ => left.push(recipient),
            }
        }
        // If the server accepted other recipients, a refusal's signal counts only if it asks us to back off.
        let counts = |refusal: &&ClassifiedReply| meaning.is_none() || asks_to_back_off(refusal);
        let signals = refused.iter().map(|(_, refusal)| refusal).filter(counts).chain(meaning);
        let worst = signals.max_by_key(|meaning| weight(meaning.signal));
        let (signal, cause) =
            worst.map_or((ProviderSignal::Neutral, None), |worst| (worst.signal, worst.cause.clone()));
        let verdicts = refused.into_iter().map(|(recipient, refusal)| (recipient, refusal.verdict)).chain(accepted);
        TransactionResult {
            outcome: Outcome { verdicts: verdicts.collect(), provider_message_id: None, signal, cause },
            left,
        }
    }
}

fn command(message: &MessageData, recipient: RecipientIndex, extensions: &Extensions) -> Result<String, LocalRefusal> {
    if message.has_non_ascii(&[recipient]) && !extensions.smtputf8 {
        return Err(LocalRefusal::NeedsSmtpUtf8);
    }
    let path = message.recipient(recipient).ok_or(LocalRefusal::UnsafeAddress)?;
    Ok(Rcpt::new(path, Vec::new()).to_string())
}

fn asks_to_back_off(meaning: &ClassifiedReply) -> bool {
    matches!(meaning.signal, ProviderSignal::ConnectionLimit { .. } | ProviderSignal::Cooldown { .. })
}
