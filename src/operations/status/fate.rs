//! Names the last thing that has happened to an email for each recipient, and words its reason. Whether the recipient has
//! the email is another question: a canceled one may have arrived. [`Reach`] answers that, and overrules the fate in the
//! result.

use postrider_email::{
    delivery::{
        BounceReason, DeliveryEvent, DeliveryEventKind, Doubt, EventCause, OutcomeClass, ProviderName, Reach,
        RecipientState, Status, Verdict,
    },
    message::RecipientIndex,
};
use postrider_primitives::named_enum;
use postrider_provider::events::bounce_of_reply;
use postrider_store::{HistoryEntry, HistoryKind, MessageStatus};

use super::{Recipient, has_expired, is_partly_sent, is_unsent, recipients, was_canceled, was_canceled_for_copy};

const MAILBOX_FULL: &str = "the mailbox is full";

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
    pub provider: Option<ProviderName>,
    /// The code of the reply; empty without a reason.
    pub code: String,
    /// The text of that reply.
    pub detail: String,
}

impl Fate {
    /// The fate of a whole message: a sent one is as good as its worst recipient.
    pub fn of_message(message: &MessageStatus) -> Self {
        match recipient_fates(message).iter().map(|recipient| recipient.fate).min() {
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
    let all = recipients(message);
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
                reason: lost_reply_reason(message, Fate::Canceled),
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
        let reason = if event.kind.shows_delivery() { "" } else { event_reason(event) };
        Self::new(Fate::of_event(event.kind), reason, Some(&event.provider), Some((&event.code, &event.detail)))
    }

    fn unreported(message: &MessageStatus, fate: Fate, recipient: &Recipient<'_>) -> Self {
        let verdict = recipient.verdict.filter(|_| !recipient.is_suppressed());
        let reply = verdict.map(|verdict| (&*verdict.code, &*verdict.detail));
        Self::new(fate, unreported_reason(message, fate, recipient), recipient.provider, reply)
    }

    fn new(fate: Fate, reason: &'static str, provider: Option<&ProviderName>, reply: Option<(&str, &str)>) -> Self {
        let (code, detail) = reply.filter(|_| !reason.is_empty()).unwrap_or_default();
        Self { fate, reason, provider: provider.cloned(), code: code.to_owned(), detail: detail.to_owned() }
    }
}

/// Why an email has bounced or is delayed.
fn event_reason(event: &DeliveryEvent) -> &'static str {
    match (event.cause, event.bounce) {
        _ if event.is_dropped_for_complaint() => "the recipient has marked an earlier email as spam",
        (Some(EventCause::Ip), _) => "the receiver objects to the provider's IP address",
        (Some(EventCause::Authentication), _) => "the receiver objects to SPF, DKIM or DMARC",
        (Some(EventCause::Account), _) => "the account at the provider has a problem",
        (None, Some(bounce)) => bounce_reason(bounce.reason).unwrap_or("the receiving server did not take it"),
        (None, None) => "the provider keeps trying",
    }
}

pub(super) fn bounce_reason(reason: BounceReason) -> Option<&'static str> {
    match reason {
        BounceReason::NoSuchAddress => Some("the address does not exist"),
        BounceReason::MailboxFull => Some(MAILBOX_FULL),
        BounceReason::Blocked => Some("the receiving server blocks the sender"),
        BounceReason::Content => Some("the receiving server refuses its content or size"),
        BounceReason::Other => None,
    }
}

pub(super) fn lost_reply_reason(message: &MessageStatus, fate: Fate) -> &'static str {
    match fate {
        Fate::Canceled if is_unknown_by_restore(message) => "it was canceled after a restore, so it may have been sent",
        _ if is_unknown_by_restore(message) => "the database was restored, so it may have been sent",
        Fate::Canceled => "it was canceled after a lost reply, so it may have been sent",
        _ => "a reply was lost, so it may have been sent",
    }
}

/// Whether its latest unknown outcome is that of a restore.
fn is_unknown_by_restore(message: &MessageStatus) -> bool {
    let latest = message.events.iter().rfind(|entry| entry.class == Some(OutcomeClass::OutcomeUnknown));
    latest.is_some_and(HistoryEntry::is_restore)
}

fn is_mailbox_full(verdict: &Verdict) -> bool {
    bounce_of_reply(&verdict.code, &verdict.detail, None).reason == BounceReason::MailboxFull
}

/// Why an email has not been sent to a recipient. The last verdict says it, unless something else has ended the email.
fn unreported_reason(message: &MessageStatus, fate: Fate, recipient: &Recipient<'_>) -> &'static str {
    match (fate, recipient.verdict.map(|verdict| verdict.class)) {
        _ if recipient.verdict.is_some_and(Verdict::is_unread_answer) => {
            "the gateway's answer was not understood, so it may have been sent"
        }
        (Fate::OutcomeUnknown, _) | (_, Some(OutcomeClass::OutcomeUnknown)) => lost_reply_reason(message, fate),
        (Fate::Expired, _) => "it expired before it could be sent",
        _ if recipient.is_suppressed() => "the address was on the suppression list",
        (Fate::Canceled, Some(OutcomeClass::RecipientRejected)) => "it was canceled after the address was rejected",
        (Fate::Canceled, Some(OutcomeClass::MessageRejected)) => "it was canceled after it was rejected",
        (_, Some(OutcomeClass::RecipientRejected)) if recipient.verdict.is_some_and(is_mailbox_full) => MAILBOX_FULL,
        (_, Some(OutcomeClass::RecipientRejected)) => "the address was rejected",
        (_, Some(OutcomeClass::MessageRejected)) => "the email was rejected",
        (Fate::Canceled, Some(_)) => "it was canceled after a failed attempt",
        (Fate::Canceled, None) => "it was canceled before it was sent",
        (Fate::Rejected | Fate::RetriesExhausted, None) => "no provider could send it",
        (Fate::Rejected, Some(OutcomeClass::Declined)) => "no provider would take it",
        (_, Some(OutcomeClass::Declined)) => "one provider declined it",
        (_, Some(OutcomeClass::Deferred)) => "the provider deferred it",
        (_, Some(OutcomeClass::Unavailable)) => "the provider was unavailable",
        (_, Some(OutcomeClass::Throttled)) => "the provider throttled it",
        (_, Some(OutcomeClass::QuotaUsedUp)) => "the provider's quota was used up",
        (_, Some(OutcomeClass::Misconfigured)) => "the provider refused the account or the sender",
        (_, Some(OutcomeClass::Accepted) | None) => "",
    }
}
