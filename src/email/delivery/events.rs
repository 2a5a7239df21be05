//! Delivery events: a provider's reports about an email that it has accepted, such as deliveries, bounces and
//! complaints.

use std::fmt;

use postrider_primitives::named_enum;
use time::OffsetDateTime;

use super::ProviderName;
use crate::message::{ERASED_ADDRESS, EmailAddress, MessageId, RecipientIndex, address_key};

named_enum! {
    /// What became of an email.
    #[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
    pub enum DeliveryEventKind {
        /// The recipient's mail server accepted it.
        Delivered = "DELIVERED",
        /// The provider could not deliver it yet, and keeps trying.
        Delayed = "DELAYED",
        /// The provider has given up.
        Bounced = "BOUNCED",
        /// The recipient marked it as spam.
        Complained = "COMPLAINED",
        /// The recipient unsubscribed.
        Unsubscribed = "UNSUBSCRIBED",
    }
}

impl DeliveryEventKind {
    /// Whether the email has arrived. A recipient who complains or unsubscribes must have received it too.
    pub fn shows_delivery(self) -> bool {
        matches!(self, Self::Delivered | Self::Complained | Self::Unsubscribed)
    }

    /// Whether an email that has had such an event counts as bounced or complained of, whatever came later.
    pub fn is_lasting(self) -> bool {
        matches!(self, Self::Bounced | Self::Complained)
    }
}

named_enum! {
    /// Why an email bounced.
    #[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
    pub enum BounceReason {
        /// The mailbox or its domain does not exist.
        NoSuchAddress = "NO_SUCH_ADDRESS",
        MailboxFull = "MAILBOX_FULL",
        /// The receiving server refuses the sender or its IP address.
        Blocked = "BLOCKED",
        /// The receiving server refuses the content or its size.
        Content = "CONTENT",
        /// Any other reason, or none was given.
        Other = "OTHER",
    }
}

named_enum! {
    /// The fault at the provider that made an email bounce or be delayed. Another provider may be able to deliver it.
    #[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, PartialOrd, Ord)]
    pub enum EventCause {
        /// The receiving server blocks or defers the provider's IP address.
        Ip = "IP",
        /// The email fails SPF, DKIM or DMARC.
        Authentication = "AUTHENTICATION",
        /// The provider does not send for this account or sender.
        Account = "ACCOUNT",
    }
}

named_enum! {
    /// Why an address is on the suppression list.
    #[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
    pub enum SuppressionReason {
        /// It does not exist.
        Bounce = "BOUNCE",
        /// Its owner marked an email as spam.
        Complaint = "COMPLAINT",
        /// Its owner unsubscribed. Only operators add such entries, for example by an import.
        Unsubscribe = "UNSUBSCRIBE",
        /// An operator added it for another reason.
        Manual = "MANUAL",
    }
}

/// The details of a bounce.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Bounce {
    /// Whether a later email to this recipient is expected to bounce too.
    pub permanent: bool,
    pub reason: BounceReason,
}

/// A provider's report about one recipient, in the same form for all providers.
#[derive(Clone, PartialEq, Eq)]
pub struct DeliveryEvent {
    pub kind: DeliveryEventKind,
    /// Set if, and only if, the email bounced.
    pub bounce: Option<Bounce>,
    /// Set for a bounce or a delay that is clearly the fault of the provider.
    pub cause: Option<EventCause>,
    /// When it happened, by the provider's clock.
    pub at: OffsetDateTime,
    /// The recipient that the event is about; `None` if the provider does not identify one for certain.
    pub recipient: Option<EmailAddress>,
    pub provider: ProviderName,
    /// The SMTP status ("550 5.1.1"), or else the provider's own code; may be empty.
    pub code: String,
    /// The text of the receiving server or of the provider. It may contain addresses.
    pub detail: String,
}

impl fmt::Debug for DeliveryEvent {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let mut event = f.debug_struct("DeliveryEvent");
        event.field("kind", &self.kind).field("bounce", &self.bounce).field("cause", &self.cause);
        event.field("at", &self.at).finish_non_exhaustive()
    }
}

/// A delivery event as it arrives, before its message has been looked up.
#[derive(Clone, PartialEq, Eq)]
pub struct IncomingEvent {
    pub event: DeliveryEvent,
    /// A key that is the same for every duplicate of this event, such as the provider's event ID. It need not be unique
    /// across providers, messages, kinds or recipients. Only a hash of it is stored.
    pub deduplication_key: String,
    /// Our ID of the message, if the provider returns it.
    pub message_id: Option<MessageId>,
    /// The provider's ID of the message, exactly as in [`Outcome`](super::Outcome).
    pub provider_message_id: Option<String>,
    /// Whether it is a bounce which says that another address does not exist, such as one member of an alias.
    pub is_about_other_address: bool,
}

impl IncomingEvent {
    /// Whether it may be a bounce of another address than its message has. An erased address cannot be compared.
    pub fn may_be_about_other_address(&self, recipients: &[String]) -> bool {
        let names_address = self.event.bounce.is_some() && self.event.recipient.is_some();
        self.is_about_other_address || (names_address && recipients == [ERASED_ADDRESS])
    }

    /// Whether the event says that the provider has suspended the whole account. Such an event names no email.
    pub fn suspends_account(&self) -> bool {
        let names_email =
            self.message_id.is_some() || self.provider_message_id.is_some() || self.event.recipient.is_some();
        self.event.cause == Some(EventCause::Account) && !names_email
    }
}

impl fmt::Debug for IncomingEvent {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let mut incoming = f.debug_struct("IncomingEvent");
        incoming.field("event", &self.event).field("message_id", &self.message_id).finish_non_exhaustive()
    }
}

/// A delivery event in the history of a message.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RecordedEvent {
    pub event: DeliveryEvent,
    /// Which recipient of the message it is about, if that is known.
    pub recipient_index: Option<RecipientIndex>,
    /// When it was stored, by the database's clock.
    pub received_at: OffsetDateTime,
    /// As in [`IncomingEvent`].
    pub is_about_other_address: bool,
}

impl RecordedEvent {
    pub fn is_bounce(&self) -> bool {
        self.event.kind == DeliveryEventKind::Bounced
    }

    /// Whether it is a permanent bounce which says that the recipient's address does not exist.
    pub(super) fn denies_address(&self) -> bool {
        self.is_permanent_bounce() && self.event.bounce.is_some_and(|it| it.reason == BounceReason::NoSuchAddress)
    }

    /// Whether it is a permanent bounce of the recipient itself. That overrules its provider's deliveries.
    pub fn is_permanent_bounce(&self) -> bool {
        self.event.bounce.is_some_and(|bounce| bounce.permanent) && !self.is_about_other_address
    }
}

impl DeliveryEvent {
    /// Its time, or the end of that second for a bounce that is stamped in whole seconds. Amazon SES stamps bounces
    /// like that, but deliveries in milliseconds.
    pub fn latest_possible_time(&self) -> OffsetDateTime {
        let is_truncated = self.kind == DeliveryEventKind::Bounced && self.at.nanosecond() == 0;
        if is_truncated { self.at.saturating_add(time::Duration::microseconds(999_999)) } else { self.at }
    }

    /// The index of the event's recipient among the recipients of the message. An event that names no recipient matches
    /// only if the message has exactly one. So does any event, if that one is erased.
    pub fn find_recipient(&self, recipients: &[String]) -> Option<usize> {
        let Some(address) = self.recipient.as_ref().filter(|_| recipients != [ERASED_ADDRESS]) else {
            return if recipients.len() == 1 { Some(0) } else { None };
        };
        if let Some(index) = recipients.iter().position(|recipient| recipient == address.as_str()) {
            return Some(index);
        }

        // Some providers report addresses in lower case.
        let key = address.key();
        recipients.iter().position(|recipient| address_key(recipient) == key)
    }
}

/// The latest of these events, regardless of the order in which they arrived.
///
/// Providers' timestamps are too coarse to sort by alone, so events are sorted by stage first: a delay, then a delivery
/// or a bounce, then a complaint or an unsubscribe. Within a stage the event that may be later wins, and on a tie a
/// bounce or a complaint wins.
pub(super) fn latest_event<'a>(events: impl Iterator<Item = &'a DeliveryEvent>) -> Option<&'a DeliveryEvent> {
    use DeliveryEventKind::{Bounced, Complained, Delayed, Delivered, Unsubscribed};
    events.max_by_key(|event| {
        let stage = match event.kind {
            Delayed => 0,
            Delivered | Bounced => 1,
            Complained | Unsubscribed => 2,
        };
        (stage, event.latest_possible_time(), matches!(event.kind, Bounced | Complained))
    })
}
