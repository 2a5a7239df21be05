//! Collects the events of a request, and parses the fields that all providers have.

use postrider_email::{
    delivery::{Bounce, BounceReason, DeliveryEvent, DeliveryEventKind, EventCause, IncomingEvent},
    message::{EmailAddress, MessageId},
};
use serde::{Deserialize, de::DeserializeOwned};
use serde_json::value::RawValue;
use time::{Duration, OffsetDateTime, format_description::well_known::Rfc3339};

use super::{
    EventRequest,
    bounce_reason::{self, ClassifiedBounce, cause::cause_of_reply},
    reply_text::{SmtpStatus, addresses},
};

/// The maximum number of error texts that are kept for one request's unreadable events.
const MAX_ERRORS: usize = 10;

/// The events of an authenticated request.
#[derive(Default)]
pub struct EventBatch {
    /// The events to record.
    pub events: Vec<IncomingEvent>,
    /// Events read from an email, which anyone could have written. They are all about one message. An event counts only
    /// if that message is stored, and the event's recipient is one of its recipients.
    pub unverified: Vec<IncomingEvent>,
    /// When the provider last dropped an email because the account's quota is used up, by its own clock.
    pub quota_used_up_at: Option<OffsetDateTime>,
    /// When the provider last ended a suspension of the account, by its own clock. This is not among the `events`.
    pub reactivated_at: Option<OffsetDateTime>,
    /// How many events are dropped on purpose.
    pub ignored: usize,
    /// How many events could not be read.
    pub unreadable: usize,
    /// The errors of the first unreadable events. Only the sender of the request may see them: they may quote
    /// addresses.
    pub errors: Vec<String>,
}

/// The kind of an event, as the provider gives it.
#[derive(Clone, Copy)]
pub(crate) enum RawEventKind {
    Delivered,
    Delayed,
    /// A receiving server refused the email. The provider's category is only a hint: the reply may overrule it.
    BounceWithHint(Bounce),
    /// A bounce whose reason needs no classification, such as an email that the provider did not send.
    BounceWithFinalReason(Bounce),
    /// A bounce at an address that the recipient forwards to, perhaps one of several.
    ForwardedBounce {
        permanent: bool,
    },
    Complained,
    Unsubscribed,
}

/// Where to find the cause of a bounce or a delay. A cause ([`EventCause`]) is a fault on the provider's side: its IP
/// address, the email's authentication, or our account.
#[derive(Clone, Copy)]
pub(crate) enum CauseSource {
    /// The event's text is the reply of a receiving server, which may reveal a cause.
    Reply,
    /// The provider's own category gives the cause.
    Stated(EventCause),
    /// The provider itself says that our account is suspended. Such an event names no email. Never derive this or the
    /// next two from a text that a receiving server may have written.
    Suspension,
    /// The provider says that a suspension has ended.
    Reactivation,
    /// The provider says that it has dropped the email because our quota is used up.
    Quota,
    /// The event has no cause, whatever its text says.
    Never,
}

impl CauseSource {
    /// Returns `Reply` if a receiving server refused or deferred the email, and `Never` otherwise.
    pub(crate) fn for_kind(kind: RawEventKind) -> Self {
        if matches!(kind, RawEventKind::Delayed | RawEventKind::BounceWithHint(_)) { Self::Reply } else { Self::Never }
    }

    /// Reads the provider's explanation for an email that it accepted and then did not send. The only cause that this
    /// finds is a problem with our account.
    pub(crate) fn from_provider_error(text: &str) -> Self {
        const ABOUT_ACCOUNT: [&str; 7] = ["account", "sender", "quota", "credits", "key", "verified", "verification"];
        let text = text.to_ascii_lowercase();
        let without_addresses = text.split_whitespace().filter(|word| !word.contains('@'));
        let words: Vec<&str> = without_addresses.flat_map(|word| word.split(|c: char| !c.is_alphabetic())).collect();
        let is_about_account = words.iter().any(|word| ABOUT_ACCOUNT.contains(word)) && !words.contains(&"recipient");
        if !is_about_account {
            return Self::Never;
        }
        // A quota stops all emails, so the text must not be about an address, which a stranger may have chosen.
        let is_about_address = text.contains('@') || words.contains(&"mailbox");
        let is_about_quota = words.contains(&"quota") || words.contains(&"credits");
        if is_about_quota && !is_about_address { Self::Quota } else { Self::Stated(EventCause::Account) }
    }
}

pub(crate) fn permanent(reason: BounceReason) -> Bounce {
    Bounce { permanent: true, reason }
}

pub(crate) fn temporary(reason: BounceReason) -> Bounce {
    Bounce { permanent: false, reason }
}

/// An event with its fields as the provider wrote them.
#[derive(Clone)]
pub(crate) struct RawEvent {
    pub(crate) kind: RawEventKind,
    pub(crate) cause: CauseSource,
    pub(crate) deduplication_key: String,
    pub(crate) message_id: Option<String>,
    pub(crate) provider_message_id: Option<String>,
    pub(crate) at: Option<OffsetDateTime>,
    pub(crate) recipient: Option<String>,
    /// An SMTP status, a part of one, or the provider's own code.
    pub(crate) code: Option<String>,
    pub(crate) detail: Option<String>,
}

/// The custom fields that we attach to an email, and that the provider returns in its events.
#[derive(Deserialize, Hash)]
pub(crate) struct CustomFields {
    // Some providers write `[]` for an empty object. Serde accepts that only if the field has a default.
    #[serde(default)]
    pub(crate) postrider_id: Option<String>,
}

impl EventBatch {
    /// Parses each item separately, so that a malformed item does not affect the others. `convert` returns no event for
    /// a kind that we ignore.
    pub(crate) fn from_items<T: DeserializeOwned, E: IntoIterator<Item = RawEvent>>(
        request: &EventRequest<'_>,
        items: &[&RawValue],
        convert: impl Fn(T) -> E,
    ) -> Self {
        let mut batch = Self::default();
        for (index, item) in items.iter().enumerate() {
            match serde_json::from_str(item.get()) {
                Ok(item) => batch.add(request, index, convert(item)),
                Err(error) => batch.add_unreadable(index, &error.to_string()),
            }
        }
        batch
    }

    /// The batch of a request whose only item is ignored.
    pub(crate) fn ignored() -> Self {
        Self { ignored: 1, ..Self::default() }
    }

    /// Adds the events of the request's item at `index`.
    pub(crate) fn add(&mut self, request: &EventRequest<'_>, index: usize, events: impl IntoIterator<Item = RawEvent>) {
        let mut events = events.into_iter().peekable();
        if events.peek().is_none() {
            self.ignored += 1;
        }
        for event in events {
            let at = Some(event.at.map_or(request.received_at, |at| at.min(request.received_at)));
            match event.cause {
                CauseSource::Quota => self.quota_used_up_at = self.quota_used_up_at.max(at),
                CauseSource::Reactivation => {
                    self.reactivated_at = self.reactivated_at.max(at);
                    continue;
                }
                _ => {}
            }
            match event.parse(request) {
                Ok(event) => self.events.push(event),
                Err(error) => self.add_unreadable(index, &error),
            }
        }
    }

    pub(crate) fn add_unreadable(&mut self, index: usize, error: &str) {
        self.unreadable += 1;
        if self.errors.len() < MAX_ERRORS {
            self.errors.push(format!("events[{index}]: {error:.200}"));
        }
    }
}

impl RawEvent {
    fn parse(self, request: &EventRequest<'_>) -> Result<IncomingEvent, String> {
        let recipient = match self.recipient.as_deref() {
            None | Some("") => None,
            Some(text) => Some(address(text)?),
        };
        let code = self.code.unwrap_or_default();
        let detail = self.detail.unwrap_or_default();
        let status = SmtpStatus::find(&code, &detail);
        let (kind, classified) = match self.kind {
            RawEventKind::Delivered => (DeliveryEventKind::Delivered, None),
            RawEventKind::Delayed => (DeliveryEventKind::Delayed, None),
            RawEventKind::BounceWithHint(category) => (
                DeliveryEventKind::Bounced,
                Some(bounce_reason::classify(category, status, &detail, recipient.as_ref())),
            ),
            RawEventKind::BounceWithFinalReason(bounce) => {
                (DeliveryEventKind::Bounced, Some(ClassifiedBounce { bounce, is_about_other_address: false }))
            }
            RawEventKind::ForwardedBounce { permanent } => {
                (DeliveryEventKind::Bounced, Some(bounce_reason::classify_forwarded(permanent, status, &detail)))
            }
            RawEventKind::Complained => (DeliveryEventKind::Complained, None),
            RawEventKind::Unsubscribed => (DeliveryEventKind::Unsubscribed, None),
        };
        let mut bounce = classified.as_ref().map(|classified| classified.bounce);

        let is_about_mailbox = bounce
            .is_some_and(|bounce| matches!(bounce.reason, BounceReason::NoSuchAddress | BounceReason::MailboxFull));
        let cause = match self.cause {
            CauseSource::Reply if !is_about_mailbox => cause_of_reply(status, &detail, recipient.as_ref()),
            CauseSource::Stated(cause) => Some(cause),
            CauseSource::Suspension | CauseSource::Quota => Some(EventCause::Account),
            CauseSource::Reply | CauseSource::Reactivation | CauseSource::Never => None,
        };
        // A reply with a cause is about the sender, even if it speaks of spam.
        if let Some(Bounce { reason: reason @ BounceReason::Content, .. }) = &mut bounce
            && cause.is_some()
        {
            *reason = BounceReason::Blocked;
        }

        let at = self.at.unwrap_or(request.received_at);
        let provider = request.provider.clone();
        let code = status.text().unwrap_or(code);
        let mut incoming = IncomingEvent {
            event: DeliveryEvent { kind, bounce, cause, at, recipient, provider, code, detail },
            deduplication_key: self.deduplication_key,
            message_id: self.message_id.and_then(|id| id.parse().ok()),
            provider_message_id: self.provider_message_id.filter(|id| !id.is_empty()),
            is_about_other_address: classified.is_some_and(|classified| classified.is_about_other_address),
        };
        // Otherwise a receiver's reply would suspend the account whenever its event happens to name no email.
        if incoming.suspends_account() && !matches!(self.cause, CauseSource::Suspension) {
            incoming.event.cause = None;
        }
        Ok(incoming)
    }
}

/// Parses an address that may have a display name or angle brackets.
pub(crate) fn address(text: &str) -> Result<EmailAddress, String> {
    let bracketed = text.trim_end().strip_suffix('>').and_then(|text| text.rsplit_once('<'));
    EmailAddress::parse(bracketed.map_or(text, |(_, address)| address)).map_err(|error| format!("recipient: {error}"))
}

/// Whether the text names an address other than the recipient.
pub(crate) fn names_another_address(text: &str, recipient: &EmailAddress) -> bool {
    let recipient = recipient.key();
    addresses(text).any(|named| named != recipient)
}

/// Whether the text has the status code of an SMTP reply.
pub(crate) fn has_status_code(text: &str) -> bool {
    SmtpStatus::find("", text) != SmtpStatus::default()
}

/// Whether the provider's code or the reply has a status code of class 5.
pub(crate) fn has_permanent_code(code: &str, reply: &str) -> bool {
    SmtpStatus::find(code, reply).has_class(5)
}

pub(crate) fn parse_rfc3339(text: &str) -> Option<OffsetDateTime> {
    OffsetDateTime::parse(text, &Rfc3339).ok()
}

/// Converts a Unix timestamp in seconds, rounded to the millisecond.
pub(crate) fn unix_time(seconds: f64) -> Option<OffsetDateTime> {
    let milliseconds = (seconds * 1000.0).round() as i64;
    OffsetDateTime::UNIX_EPOCH.checked_add(Duration::milliseconds(milliseconds))
}

/// Extracts our message ID from the value of a Message-ID header.
pub(crate) fn parse_message_id_header(header: &str) -> Option<MessageId> {
    header.trim_start_matches('<').split_once('@')?.0.parse().ok()
}

/// A Message-ID with its angle brackets, as Mailgun and Brevo give it when they accept an email.
pub(crate) fn in_angle_brackets(id: String) -> String {
    if id.is_empty() || id.starts_with('<') { id } else { format!("<{id}>") }
}
