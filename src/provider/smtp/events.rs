//! Reads the delivery events of an SMTP provider. They are bounce and complaint emails that the operator's mail server
//! posts to us, JSON in the format of the HTTP gateway, or the relay's own webhook, which a mapping reads.
//!
//! The signature of the request proves only that our mail server received the email; anyone may have written it. So an
//! event counts only for an address that its message was sent to. A VERP return path (see `verp.rs`) can prove that.
//! Other events are passed on as unverified, to be compared with the recipients of the stored message.

use futures_util::future::BoxFuture;
use postrider_config::ProviderEvents;
use postrider_email::{delivery::IncomingEvent, message::MessageId};
use postrider_net::outbound::SettingsError;
use secrecy::SecretString;

use super::verp::{ReturnPath, Verp};
use crate::{
    events::{
        EventBatch, EventRefusal, EventRequest, EventSource,
        authentication::StandardWebhooks,
        batch::parse_message_id_header,
        report_email::{EMAIL_TYPE, ReportEmail},
    },
    gateway::{self, events::MappedEvents},
};

pub(crate) struct SmtpEvents {
    signatures: StandardWebhooks,
    verp: Option<Verp>,
    mapped: Option<MappedEvents>,
}

impl SmtpEvents {
    pub(crate) fn new(settings: &ProviderEvents, mapping: Option<&SecretString>) -> Result<Self, SettingsError> {
        let mapped = MappedEvents::new(mapping, None, settings)?;
        let signatures = if mapped.is_some() {
            StandardWebhooks::from_passwords(settings)
        } else {
            StandardWebhooks::new(settings)?
        };
        Ok(Self { signatures, verp: Verp::new(settings), mapped })
    }

    fn read_email(&self, request: &EventRequest<'_>) -> EventBatch {
        let email = ReportEmail::parse(request.body);
        let path = return_path(&email);
        let Some(id) = path.as_ref().map(|path| path.id).or_else(|| returned_id(&email)) else {
            return EventBatch::ignored();
        };
        let mut batch = EventBatch::from_email(request, &email, id);
        let events = std::mem::take(&mut batch.events);
        (batch.events, batch.unverified) = events.into_iter().partition(|event| self.is_verified(path.as_ref(), event));
        batch
    }

    /// Whether the return path proves that the email was sent to the event's recipient.
    fn is_verified(&self, path: Option<&ReturnPath>, incoming: &IncomingEvent) -> bool {
        match (&self.verp, path, &incoming.event.recipient) {
            (Some(verp), Some(path), Some(recipient)) => verp.verifies(path, recipient),
            _ => false,
        }
    }
}

impl EventSource for SmtpEvents {
    fn read<'a>(&'a self, request: &'a EventRequest<'a>) -> BoxFuture<'a, Result<EventBatch, EventRefusal>> {
        Box::pin(async move {
            // A vendor may send a signature of its own beside our password.
            let needs_signature =
                request.header("webhook-signature").is_some() && request.header("authorization").is_none();
            match (self.signatures.verify(request), &self.mapped) {
                (Ok(_), _) if request.has_media_type(EMAIL_TYPE) => Ok(self.read_email(request)),
                (Ok(_), _) => gateway::events::read_json(request),
                (Err(_), Some(mapped)) if !needs_signature => mapped.read(request).await.map(without_angle_brackets),
                (Err(refusal), _) => Err(refusal),
            }
        })
    }

    fn answers_url_tests(&self) -> bool {
        self.mapped.is_some()
    }
}

/// The ID that a relay's event gives may be a Message-ID, which is stored without its angle brackets.
fn without_angle_brackets(mut batch: EventBatch) -> EventBatch {
    for id in batch.events.iter_mut().filter_map(|incoming| incoming.provider_message_id.as_mut()) {
        *id = id.trim().trim_matches(['<', '>']).to_owned();
    }
    batch
}

/// Finds our VERP return path. A bounce is sent to it; a complaint (feedback report) goes to another address and quotes
/// it.
fn return_path(email: &ReportEmail) -> Option<ReturnPath> {
    let sent_to = ["x-original-to", "delivered-to", "envelope-to", "to"].map(|name| email.headers.all(name));
    let quoted = email.feedback.all("original-mail-from").chain(email.returned.all("return-path"));
    sent_to.into_iter().flatten().chain(quoted).find_map(ReturnPath::find)
}

/// Finds our message ID in the returned email, which is the copy of our email that a bounce or complaint quotes. A MIME
/// email has it in X-Postrider-Id, since the client chose its Message-ID.
fn returned_id(email: &ReportEmail) -> Option<MessageId> {
    // Take only the first word: text that follows the header in the bounce may have been parsed as part of its value.
    let in_our_header =
        email.returned.get("x-postrider-id").and_then(|value| value.split_whitespace().next()?.parse().ok());
    // In the bounce's References header, only the last ID is that of the returned email. The earlier ones are the
    // emails that it referred to.
    let reference = email.headers.get("references").and_then(|ids| ids.split_whitespace().next_back());
    let ids = email.returned.get("message-id").into_iter().chain(email.headers.all("in-reply-to"));
    in_our_header.or_else(|| ids.chain(reference).find_map(parse_message_id_header))
}
