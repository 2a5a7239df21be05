//! The state that a badge shows for a message, or for one of its recipients.

use maud::Markup;
use postrider_email::delivery::{DeliveryEventKind, RecipientState, Status};
use postrider_operations::status::{self, Recipient};
use postrider_store::MessageStatus;

use crate::format::{self, Severity};

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum MessageState {
    Status(Status),
    Reported(DeliveryEventKind),
    PartlySent,
    /// A status that only a newer version of Postrider knows.
    Unknown,
}

impl MessageState {
    /// The delivery event of a sent message, otherwise its status.
    pub(super) fn new(status: Status, delivery: Option<DeliveryEventKind>) -> Self {
        delivery.filter(|_| status == Status::SuccessSent).map_or(Self::Status(status), Self::Reported)
    }

    /// The state of a whole message. `delivery` is the worst of its recipients' latest events.
    pub(super) fn of_message(message: &MessageStatus, delivery: Option<DeliveryEventKind>) -> Self {
        let has_unreported = status::recipients(message).iter().any(|recipient| recipient.delivery.is_none());
        match Self::new(message.status, delivery) {
            bounced @ Self::Reported(DeliveryEventKind::Bounced) => bounced,
            _ if status::is_partly_sent(message) => Self::PartlySent,
            Self::Reported(DeliveryEventKind::Delivered) if has_unreported => Self::Status(message.status),
            state => state,
        }
    }

    /// The state that the message would have with this recipient alone.
    pub(super) fn of_recipient(message: &MessageStatus, recipient: &Recipient<'_>) -> Self {
        let is_unsent = status::is_unsent(message, recipient);
        let status = match recipient.state {
            _ if message.recipients.len() == 1 => message.status,
            RecipientState::Accepted => Status::SuccessSent,
            RecipientState::Rejected => Status::FailedNotRetryable,
            RecipientState::Open if is_unsent && status::has_expired(message) => Status::Expired,
            RecipientState::Open if message.status == Status::SuccessSent => Status::Canceled,
            RecipientState::Open => message.status,
        };
        Self::new(status, recipient.delivery.map(|event| event.kind))
    }

    pub(super) fn severity(self) -> Severity {
        match self {
            Self::Status(status) => Severity::for_status(status),
            Self::Reported(kind) => Severity::for_delivery(kind),
            Self::PartlySent => Severity::Bad,
            Self::Unknown => Severity::Neutral,
        }
    }

    pub(super) fn badge(self) -> Markup {
        let name = match self {
            Self::Status(status) => status.as_str(),
            Self::Reported(kind) => kind.as_str(),
            Self::PartlySent => "PARTLY_SENT",
            Self::Unknown => "UNKNOWN",
        };
        self.severity().badge(&format::label(name))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_report_replaces_only_the_status_of_a_sent_message() {
        let bounced = Some(DeliveryEventKind::Bounced);
        for (status, delivery, severity, text) in [
            (Status::SuccessSent, None, Severity::Good, "Sent"),
            (Status::SuccessSent, bounced, Severity::Bad, "Bounced"),
            (Status::RequiredResend, bounced, Severity::Warning, "Waiting to retry"),
            (Status::FailedNotRetryable, None, Severity::Bad, "Rejected"),
        ] {
            assert_eq!(MessageState::new(status, delivery).badge().into_string(), severity.badge(text).into_string());
        }
    }
}
