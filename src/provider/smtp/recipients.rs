//! Tracks the recipients of one envelope (one SMTP transaction), and the result for each of them.

use lettre::transport::smtp::commands::Rcpt;
use postrider_email::{
    delivery::{Outcome, OutcomeClass, OutcomeScope, ProviderSignal},
    message::RecipientIndex,
};

use super::{
    classify::{ClassifiedReply, classify, is_envelope_full, signal_priority},
    failure::{Cause, LocalRefusal, SmtpFailure, Stage},
    message_data::MessageData,
    reply::Reply,
    session::Extensions,
};

/// The maximum number of recipients in one envelope. Every server must accept at least this many (RFC 5321, section
/// 4.5.3.1.8).
const MAX_RECIPIENTS: usize = 100;

/// The result of an envelope.
pub(super) struct TransactionResult {
    /// The outcome for the recipients that got a verdict.
    pub(super) outcome: Outcome,
    /// The recipients that need another envelope.
    pub(super) remaining: Vec<RecipientIndex>,
}

impl TransactionResult {
    /// The same result for all recipients.
    pub(super) fn uniform(recipients: &[RecipientIndex], classified: ClassifiedReply) -> Self {
        let outcome = Outcome::uniform(recipients, &classified.verdict, classified.signal).with_cause(classified.cause);
        Self { outcome, remaining: Vec::new() }
    }
}

/// The recipients of an envelope, with the results so far.
pub(super) struct Envelope {
    states: Vec<(RecipientIndex, State)>,
    /// The recipients that only get a copy.
    copies: Vec<RecipientIndex>,
}

enum State {
    /// This RCPT command has no reply yet.
    Offered(String),
    Accepted,
    Refused(ClassifiedReply),
    /// Refused by us, without a command to the server.
    RefusedLocally(ClassifiedReply),
    /// Refused because the envelope is full. The reply is used only if the server had room for no recipient.
    EnvelopeFull(ClassifiedReply),
    /// Needs another envelope, since this one has [`MAX_RECIPIENTS`] recipients.
    OverLimit,
}

impl Envelope {
    /// Selects the recipients for the next envelope. Refuses those whose address cannot be written for this server.
    pub(super) fn new(message: &MessageData, recipients: &[RecipientIndex], extensions: &Extensions) -> Self {
        let mut offered = 0;
        let mut states = Vec::with_capacity(recipients.len());
        for &recipient in recipients {
            let state = match rcpt_command(message, recipient, extensions) {
                Err(refusal) => State::RefusedLocally(classify(&SmtpFailure::local(Stage::Rcpt, refusal))),
                Ok(_) if offered == MAX_RECIPIENTS => State::OverLimit,
                Ok(command) => {
                    offered += 1;
                    State::Offered(command)
                }
            };
            states.push((recipient, state));
        }
        let copies = recipients.iter().copied().filter(|&recipient| !message.email().is_main_recipient(recipient));
        Self { states, copies: copies.collect() }
    }

    /// The RCPT commands without a reply, in order.
    pub(super) fn commands(&self) -> impl Iterator<Item = &str> {
        self.states.iter().filter_map(|(_, state)| match state {
            State::Offered(command) => Some(command.as_str()),
            _ => None,
        })
    }

    pub(super) fn next_command(&self) -> Option<String> {
        self.commands().next().map(str::to_owned)
    }

    /// Records the reply to the next RCPT command. An error means that the server refused the recipient.
    pub(super) fn record_reply(&mut self, message: &MessageData, reply: Result<Reply, SmtpFailure>) {
        let next = self.states.iter_mut().find(|(_, state)| matches!(state, State::Offered(_)));
        let Some((recipient, state)) = next else { return };
        *state = match reply {
            Ok(_) => State::Accepted,
            Err(failure) if reports_full_envelope(&failure) => {
                State::EnvelopeFull(message.classify_rcpt(&failure, *recipient))
            }
            Err(failure) => State::Refused(message.classify_rcpt(&failure, *recipient)),
        };
    }

    /// Whether the server accepted any recipient.
    pub(super) fn has_accepted(&self) -> bool {
        self.states.iter().any(|(_, state)| matches!(state, State::Accepted))
    }

    /// Whether the server reported a full envelope after accepting a recipient, so that the others need another
    /// envelope.
    pub(super) fn is_full(&self) -> bool {
        self.has_accepted() && self.has_overflow()
    }

    /// Whether the server refused every recipient as one too many.
    pub(super) fn has_no_room(&self) -> bool {
        self.has_overflow()
            && !self.states.iter().any(|(_, state)| matches!(state, State::Accepted | State::Refused(_)))
    }

    /// Whether the server refused a recipient as one too many.
    fn has_overflow(&self) -> bool {
        self.states.iter().any(|(_, state)| matches!(state, State::EnvelopeFull(_)))
    }

    /// Whether the server ends the session (421) after it has refused recipients of this envelope, and names no other
    /// cause. It then has counted too many errors, and another session takes the other recipients.
    pub(super) fn had_too_many_errors(&self, failure: &SmtpFailure) -> bool {
        let is_bad_recipient =
            |state: &State| matches!(state, State::Refused(refusal) if refusal.signal == ProviderSignal::Healthy);
        matches!(&failure.cause, Cause::Reply(reply) if reply.code == 421)
            && classify(failure).cause.is_none()
            && self.states.iter().any(|(_, state)| is_bad_recipient(state))
    }

    /// The result of an envelope that ends with its refusals. Recipients that were not refused get another envelope. An
    /// "envelope full" reply is final if all got it: they would not fit into another envelope either.
    pub(super) fn finish_refused(self) -> TransactionResult {
        self.finish(None)
    }

    /// Builds the result after DATA or the content was answered. `classified` applies to all recipients whose RCPT was
    /// accepted. Recipients that did not fit into this envelope get another envelope.
    ///
    /// A server may refuse a recipient only after it has received the content. That reply does not say which recipient
    /// it means. So if several recipients were accepted at RCPT, none of them counts as rejected. The message goes to
    /// the next provider, which may name the faulty recipient.
    pub(super) fn finish_sent(self, mut classified: ClassifiedReply, message_id: Option<String>) -> TransactionResult {
        let accepted = self.states.iter().filter(|(_, state)| matches!(state, State::Accepted)).count();
        if classified.verdict.class == OutcomeClass::RecipientRejected && accepted > 1 {
            classified.verdict.class = OutcomeClass::Declined;
            classified.verdict.scope = OutcomeScope::MessageAtProvider;
        }
        let mut transaction = self.finish(Some(&classified));
        transaction.outcome.provider_message_id = message_id;
        transaction
    }

    /// The session failed before the content: all recipients that were not refused get the same verdict.
    pub(super) fn finish_failed(self, failure: &ClassifiedReply) -> TransactionResult {
        self.finish_except(|state| matches!(state, State::Refused(_) | State::RefusedLocally(_)), failure)
    }

    /// The replies do not match our commands, so it is unknown which recipients they were about. All recipients that we
    /// did not refuse ourselves get the verdict of the failure. The content was not sent.
    pub(super) fn finish_mismatched(self, failure: &SmtpFailure) -> TransactionResult {
        self.finish_except(|state| matches!(state, State::RefusedLocally(_)), &classify(failure))
    }

    fn finish_except(mut self, keeps_verdict: fn(&State) -> bool, failure: &ClassifiedReply) -> TransactionResult {
        // `finish` gives the verdict that it is passed to all recipients in the state `Accepted`. So those that should
        // get the verdict of the failure are put into that state, although nothing was sent.
        for (_, state) in &mut self.states {
            if !keeps_verdict(state) {
                *state = State::Accepted;
            }
        }
        self.finish(Some(failure))
    }

    /// Builds the result. Recipients in the state `Accepted` get the verdict of `classified`, or without one another
    /// envelope.
    fn finish(self, classified: Option<&ClassifiedReply>) -> TransactionResult {
        let (mut refused, mut accepted, mut remaining) = (Vec::new(), Vec::new(), Vec::new());
        let has_no_room = self.has_no_room();
        for (recipient, state) in self.states {
            match (state, classified) {
                (State::Refused(refusal) | State::RefusedLocally(refusal), _) => refused.push((recipient, refusal)),
                (State::EnvelopeFull(refusal), None) if has_no_room => refused.push((recipient, refusal)),
                (State::Accepted, Some(classified)) => accepted.push((recipient, classified.verdict.clone())),
                _ => remaining.push(recipient),
            }
        }

        // If the server accepted other recipients, a refusal's signal counts only if it asks us to back off. But
        // accepted copies do not outweigh the refusal of a main recipient.
        let has_only_copies = accepted.iter().all(|(recipient, _)| self.copies.contains(recipient));
        let relevant = refused.iter().filter(|(recipient, refusal)| {
            classified.is_none() || asks_to_back_off(refusal) || (has_only_copies && !self.copies.contains(recipient))
        });
        let relevant = relevant.map(|(_, refusal)| refusal);
        let (signal, cause) = match relevant.chain(classified).max_by_key(|reply| signal_priority(reply.signal)) {
            Some(worst) => (worst.signal, worst.cause.clone()),
            None => (ProviderSignal::Neutral, None),
        };

        let verdicts = refused.into_iter().map(|(recipient, refusal)| (recipient, refusal.verdict)).chain(accepted);
        TransactionResult {
            outcome: Outcome { verdicts: verdicts.collect(), provider_message_id: None, signal, cause },
            remaining,
        }
    }
}

fn rcpt_command(
    message: &MessageData,
    recipient: RecipientIndex,
    extensions: &Extensions,
) -> Result<String, LocalRefusal> {
    if message.has_non_ascii(&[recipient]) && !extensions.smtputf8 {
        return Err(LocalRefusal::NeedsSmtpUtf8);
    }
    let path = message.recipient(recipient).ok_or(LocalRefusal::UnsafeAddress)?;
    Ok(Rcpt::new(path, Vec::new()).to_string())
}

fn reports_full_envelope(failure: &SmtpFailure) -> bool {
    matches!(&failure.cause, Cause::Reply(reply) if is_envelope_full(reply))
}

fn asks_to_back_off(classified: &ClassifiedReply) -> bool {
    matches!(classified.signal, ProviderSignal::ConnectionLimit { .. } | ProviderSignal::Cooldown { .. })
}
