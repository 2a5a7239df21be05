//! Says why an email has not reached a recipient: in a few words for people, and as a kind for programs.

use postrider_email::delivery::{BounceReason, DeliveryEvent, EventCause, OutcomeClass, SuppressionReason, Verdict};
use postrider_provider::events::bounce_of_reply;
use postrider_store::{HistoryEntry, MessageStatus};

use self::NotArrivedReason::{
    Blocked, Canceled, Expired, MailboxFull, NoSuchAddress, ProviderFailure, Refused, Suppressed,
    SuppressedAfterBounce, SuppressedAfterComplaint,
};
use super::{Fate, Recipient};

/// The kinds of reasons that an application can tell apart. `email.proto` describes them.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum NotArrivedReason {
    Canceled,
    Expired,
    NoSuchAddress,
    MailboxFull,
    Blocked,
    Refused,
    SuppressedAfterBounce,
    SuppressedAfterComplaint,
    Suppressed,
    ProviderFailure,
}

/// What has gone wrong.
#[derive(Clone, Copy)]
pub(super) struct Reason {
    /// It matters only if the result is that the email has not arrived.
    pub kind: NotArrivedReason,
    /// It has no personal data.
    pub text: &'static str,
}

impl NotArrivedReason {
    pub(crate) fn is_suppression(self) -> bool {
        matches!(self, Suppressed | SuppressedAfterBounce | SuppressedAfterComplaint)
    }

    pub(super) const fn saying(self, text: &'static str) -> Reason {
        Reason { kind: self, text }
    }
}

/// Why an email has bounced or is delayed.
pub(super) fn event_reason(event: &DeliveryEvent) -> Reason {
    match (event.cause, event.bounce) {
        _ if event.is_dropped_for_complaint() => {
            SuppressedAfterComplaint.saying("the recipient has marked an earlier email as spam")
        }
        (Some(EventCause::Ip), _) => Blocked.saying("the receiver objects to the provider's IP address"),
        (Some(EventCause::Authentication), _) => Blocked.saying("the receiver objects to SPF, DKIM or DMARC"),
        (Some(EventCause::Account), _) => ProviderFailure.saying("the account at the provider has a problem"),
        (None, Some(bounce)) => {
            bounce_reason(bounce.reason).unwrap_or(Refused.saying("the receiving server did not take it"))
        }
        (None, None) => ProviderFailure.saying("the provider keeps trying"),
    }
}

pub(super) fn bounce_reason(reason: BounceReason) -> Option<Reason> {
    match reason {
        BounceReason::NoSuchAddress => Some(NoSuchAddress.saying("the address does not exist")),
        BounceReason::MailboxFull => Some(MailboxFull.saying("the mailbox is full")),
        BounceReason::Blocked => Some(Blocked.saying("the receiving server blocks the sender")),
        BounceReason::Content => Some(Refused.saying("the receiving server refuses its content or size")),
        BounceReason::Other => None,
    }
}

pub(super) fn lost_reply_reason(message: &MessageStatus, fate: Fate) -> Reason {
    ended_by(fate).saying(match fate {
        Fate::Canceled if is_unknown_by_restore(message) => "it was canceled after a restore, so it may have been sent",
        _ if is_unknown_by_restore(message) => "the database was restored, so it may have been sent",
        Fate::Canceled => "it was canceled after a lost reply, so it may have been sent",
        _ => "a reply was lost, so it may have been sent",
    })
}

/// Why an email has not been sent to a recipient. The last verdict says it, unless something else has ended the email.
pub(super) fn unreported_reason(message: &MessageStatus, fate: Fate, recipient: &Recipient<'_>) -> Option<Reason> {
    let verdict = recipient.verdict;
    Some(match (fate, verdict.map(|verdict| verdict.class)) {
        _ if verdict.is_some_and(Verdict::is_unread_answer) => {
            ended_by(fate).saying("the gateway's answer was not understood, so it may have been sent")
        }
        (Fate::OutcomeUnknown, _) | (_, Some(OutcomeClass::OutcomeUnknown)) => lost_reply_reason(message, fate),
        (Fate::Expired, _) => Expired.saying("it expired before it could be sent"),
        _ if recipient.is_suppressed() => suppression(verdict?),
        (Fate::Canceled, Some(OutcomeClass::RecipientRejected)) => {
            Canceled.saying("it was canceled after the address was rejected")
        }
        (Fate::Canceled, Some(OutcomeClass::MessageRejected)) => {
            Canceled.saying("it was canceled after it was rejected")
        }
        (_, Some(OutcomeClass::RecipientRejected)) => rejection(verdict?),
        (_, Some(OutcomeClass::MessageRejected)) => Refused.saying("the email was rejected"),
        (Fate::Canceled, Some(_)) => Canceled.saying("it was canceled after a failed attempt"),
        (Fate::Canceled, None) => Canceled.saying("it was canceled before it was sent"),
        (Fate::Rejected | Fate::RetriesExhausted, None) => ProviderFailure.saying("no provider could send it"),
        (Fate::Rejected, Some(OutcomeClass::Declined)) => Refused.saying("no provider would take it"),
        (_, Some(OutcomeClass::Declined)) => ProviderFailure.saying("one provider declined it"),
        (_, Some(OutcomeClass::Deferred)) => ProviderFailure.saying("the provider deferred it"),
        (_, Some(OutcomeClass::Unavailable)) => ProviderFailure.saying("the provider was unavailable"),
        (_, Some(OutcomeClass::Throttled)) => ProviderFailure.saying("the provider throttled it"),
        (_, Some(OutcomeClass::QuotaUsedUp)) => ProviderFailure.saying("the provider's quota was used up"),
        (_, Some(OutcomeClass::Misconfigured)) => {
            ProviderFailure.saying("the provider refused the account or the sender")
        }
        (_, Some(OutcomeClass::Accepted) | None) => return None,
    })
}

/// The kind of a reason that says nothing about the recipient.
pub(super) fn ended_by(fate: Fate) -> NotArrivedReason {
    match fate {
        Fate::Canceled => Canceled,
        Fate::Expired => Expired,
        _ => ProviderFailure,
    }
}

fn suppression(verdict: &Verdict) -> Reason {
    let kind = match verdict.suppression_reason() {
        Some(SuppressionReason::Bounce) => SuppressedAfterBounce,
        Some(SuppressionReason::Complaint) => SuppressedAfterComplaint,
        Some(SuppressionReason::Unsubscribe | SuppressionReason::Manual) | None => Suppressed,
    };
    kind.saying("the address was on the suppression list")
}

/// A reply that rejects an address is read like a bounce.
fn rejection(verdict: &Verdict) -> Reason {
    match bounce_reason(bounce_of_reply(&verdict.code, &verdict.detail, None).reason) {
        Some(reason) if reason.kind == MailboxFull => reason,
        other => other.map_or(Refused, |reason| reason.kind).saying("the address was rejected"),
    }
}

/// Whether its latest unknown outcome is that of a restore.
fn is_unknown_by_restore(message: &MessageStatus) -> bool {
    let latest = message.events.iter().rfind(|entry| entry.class == Some(OutcomeClass::OutcomeUnknown));
    latest.is_some_and(HistoryEntry::is_restore)
}
