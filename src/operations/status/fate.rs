//! Names the last thing that has happened to an email for each recipient. Whether the recipient has the email is another
//! question: a canceled one may have arrived. [`Reach`] answers that, and overrules the fate in the result.

use postrider_email::{
    delivery::{DeliveryEvent, DeliveryEventKind, Doubt, OutcomeClass, ProviderName, Reach, RecipientState, Status},
    message::RecipientIndex,
};
use postrider_primitives::named_enum;
use postrider_store::{HistoryKind, MessageStatus};

use super::{
    NotArrivedReason, Recipient, has_expired, is_partly_sent, is_unsent,
    reason::{Reason, ended_by, event_reason, lost_reply_reason, unreported_reason},
    recipients, was_canceled, was_canceled_for_copy,
};

const EXPIRED_IN_DOUBT: &str = "it expired after a server error, so it may have been sent";

named_enum! {
    /// What has become of an email, worst first. Programs rely on these names, so they never change.
    #[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
    pub enum Fate {
        Bounced = "BOUNCED",
        /// Some recipients were accepted, and others got nothing. Only a whole message has this fate.
        PartlySent = "PARTLY_SENT",
        Rejected = "REJECTED",
        RetriesExhausted = "FAILED_RETRIES_EXHAUSTED",
        Expired = "EXPIRED",
        Canceled = "CANCELED",
        OutcomeUnknown = "FAILED_OUTCOME_UNKNOWN",
        WaitingToRetry = "WAITING_TO_RETRY",
        NotYetSent = "NOT_YET_SENT",
        InProcess = "IN_PROCESS",
        Complained = "COMPLAINED",
        Delayed = "DELAYED",
        Unsubscribed = "UNSUBSCRIBED",
        /// A provider has accepted it, and has reported nothing since.
        Sent = "SENT",
        Delivered = "DELIVERED",
    }
}

/// The fate of one recipient, and what has decided it. No `Debug`, since a reply may quote an address.
pub struct RecipientFate {
    pub fate: Fate,
    /// Why the email has not arrived, in a few words without personal data. Empty if nothing has gone wrong.
    pub reason: &'static str,
    /// The kind of that reason, if the email has not arrived.
    pub(super) reason_kind: NotArrivedReason,
    pub provider: Option<ProviderName>,
    /// The code of the reply; empty without a reason.
    pub code: String,
    /// The text of that reply.
    pub detail: String,
}

/// The recipients of a message and their fates, in the order to, cc, bcc. Finding them weighs every report, so a list
/// does that once for each row.
pub(crate) struct OwnFates<'a> {
    pub(crate) recipients: Vec<Recipient<'a>>,
    pub(crate) fates: Vec<RecipientFate>,
}

impl<'a> OwnFates<'a> {
    pub(crate) fn of(message: &'a MessageStatus) -> Self {
        let recipients = recipients(message);
        Self { fates: fates_of(message, &recipients), recipients }
    }
}

impl Fate {
    /// The fate of a whole message: a sent one is as good as its worst recipient.
    pub fn of_message(message: &MessageStatus) -> Self {
        Self::of_recipients(message, &recipient_fates(message))
    }

    /// The same, from the fates of its recipients.
    pub(crate) fn of_recipients(message: &MessageStatus, fates: &[RecipientFate]) -> Self {
        match fates.iter().map(|recipient| recipient.fate).min() {
            Some(Self::Bounced) => Self::Bounced,
            Some(worst) if worst <= Self::Canceled && is_partly_sent(message) => Self::PartlySent,
            Some(worst) if message.status == Status::SuccessSent || is_replaced(message) => worst,
            _ => Self::of_status(message.status),
        }
    }

    /// The fate as far as a status tells it.
    pub fn of_status(status: Status) -> Self {
        match status {
            Status::NotYetSent => Self::NotYetSent,
            Status::InProcess => Self::InProcess,
            Status::RequiredResend => Self::WaitingToRetry,
            Status::SuccessSent => Self::Sent,
            Status::FailedNotRetryable => Self::Rejected,
            Status::FailedRetriesExhausted => Self::RetriesExhausted,
            Status::FailedOutcomeUnknown => Self::OutcomeUnknown,
            Status::Expired => Self::Expired,
            Status::Canceled => Self::Canceled,
        }
    }

    pub fn of_event(kind: DeliveryEventKind) -> Self {
        match kind {
            DeliveryEventKind::Delivered => Self::Delivered,
            DeliveryEventKind::Delayed => Self::Delayed,
            DeliveryEventKind::Bounced => Self::Bounced,
            DeliveryEventKind::Complained => Self::Complained,
            DeliveryEventKind::Unsubscribed => Self::Unsubscribed,
        }
    }
}

/// The fates of the recipients, in the order to, cc, bcc.
pub fn recipient_fates(message: &MessageStatus) -> Vec<RecipientFate> {
    OwnFates::of(message).fates
}

fn fates_of(message: &MessageStatus, all: &[Recipient<'_>]) -> Vec<RecipientFate> {
    let are_alike = all.windows(2).all(|pair| pair[0].state == pair[1].state);
    let fates = all.iter().zip(0..).map(|(recipient, index)| {
        let status = if are_alike && !is_replaced(message) { message.status } else { own_status(message, recipient) };
        // A recipient that was never accepted can have an event too, if a reply was lost.
        match recipient
            .delivery
            .filter(|event| status == Status::SuccessSent || event.kind != DeliveryEventKind::Delayed)
        {
            Some(event) => RecipientFate::reported(event),
            None if status == Status::Expired
                && message.history().reach(RecipientIndex(index)) == Reach::Maybe(Doubt::ServerError) =>
            {
                RecipientFate {
                    reason: EXPIRED_IN_DOUBT,
                    ..RecipientFate::unreported(message, Fate::Expired, recipient)
                }
            }
            // A cancellation does not change this status.
            None if status == Status::FailedOutcomeUnknown && was_canceled(message) => RecipientFate {
                reason: lost_reply_reason(message, Fate::Canceled).text,
                ..RecipientFate::unreported(message, Fate::OutcomeUnknown, recipient)
            },
            None => RecipientFate::unreported(message, Fate::of_status(status), recipient),
        }
    });
    fates.collect()
}

/// A resend cancels a failed message. That must not hide why it has failed.
fn is_replaced(message: &MessageStatus) -> bool {
    message.status == Status::Canceled && !message.copies.is_empty()
}

/// The status that the message would have with this recipient alone.
fn own_status(message: &MessageStatus, recipient: &Recipient<'_>) -> Status {
    match recipient.state {
        RecipientState::Accepted => Status::SuccessSent,
        RecipientState::Rejected => Status::FailedNotRetryable,
        RecipientState::Open if is_unsent(message, recipient) && has_expired(message) => Status::Expired,
        RecipientState::Open if is_unsent(message, recipient) && was_canceled_for_copy(message) => {
            status_before_resend(message, recipient)
        }
        RecipientState::Open if message.status == Status::SuccessSent => Status::Canceled,
        RecipientState::Open => message.status,
    }
}

/// How the message had failed for an open recipient: its time or its rounds were used up, a reply was lost, or no
/// provider would take it.
fn status_before_resend(message: &MessageStatus, recipient: &Recipient<'_>) -> Status {
    let is_refused = recipient.verdict.is_none_or(|verdict| verdict.class == OutcomeClass::Declined);
    let has_given_up = message.events.iter().any(|entry| entry.kind == HistoryKind::GaveUp);
    match recipient.verdict {
        _ if has_given_up => Status::FailedRetriesExhausted,
        Some(verdict) if verdict.class == OutcomeClass::OutcomeUnknown => Status::FailedOutcomeUnknown,
        _ if is_refused => Status::FailedNotRetryable,
        _ => Status::FailedRetriesExhausted,
    }
}

impl RecipientFate {
    fn reported(event: &DeliveryEvent) -> Self {
        let reason = (!event.kind.shows_delivery()).then(|| event_reason(event));
        Self::new(Fate::of_event(event.kind), reason, Some(&event.provider), Some((&event.code, &event.detail)))
    }

    fn unreported(message: &MessageStatus, fate: Fate, recipient: &Recipient<'_>) -> Self {
        let verdict = recipient.verdict.filter(|_| !recipient.is_suppressed());
        let reply = verdict.map(|verdict| (&*verdict.code, &*verdict.detail));
        Self::new(fate, unreported_reason(message, fate, recipient), recipient.provider, reply)
    }

    fn new(fate: Fate, reason: Option<Reason>, provider: Option<&ProviderName>, reply: Option<(&str, &str)>) -> Self {
        let (code, detail) = reply.filter(|_| reason.is_some()).unwrap_or_default();
        let Reason { kind, text } = reason.unwrap_or(ended_by(fate).saying(""));
        Self {
            fate,
            reason: text,
            reason_kind: kind,
            provider: provider.cloned(),
            code: code.to_owned(),
            detail: detail.to_owned(),
        }
    }
}
