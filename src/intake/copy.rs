//! Accepts a copy of a stored message: a separate message of the same client, under that client's present policy,
//! routes and quota.
//!
//! A copy keeps priority, correlation ID and the policy for unknown outcomes. It is due at once, does not expire, and
//! respects the suppression list.

use std::iter;

use tracing::Span;

use super::{
    Answer, Caller, Error, IdOrigin, Intake, RequestParser,
    fingerprint::{of_copy, of_copy_key},
    parse_requests,
};
use crate::{
    eml,
    message::{Email, EmailAddress, Mailbox, Message, MessageId, Original, TraceContext},
    policy::{Draft, DraftAttachment, DraftHeader, DraftMailbox, EmailRequest, MimeRequest, Violations},
    store::{IdempotencyKey, NewMessage},
};

/// A copy that has passed the checks, and is not stored yet.
pub struct CheckedCopy {
    first: MessageId,
    message: NewMessage,
}

/// The idempotency key of a copy. Requests for a copy of the same message with the same `key` get the same one, and are
/// equal if they name the same recipient.
pub fn copy_key(first: MessageId, key: &str, to: Option<&EmailAddress>) -> IdempotencyKey {
    let key = format!("copy:{}", hex::encode(&of_copy_key(first, key)[1..17]));
    IdempotencyKey { key, fingerprint: of_copy(to), ..IdempotencyKey::default() }
}

impl Intake {
    /// Checks a copy for all recipients of the message, or for `to` alone. It stores nothing.
    pub async fn check_copy(&self, first: Message, to: Option<EmailAddress>) -> Result<CheckedCopy, Error> {
        let caller = Caller { client: first.client.clone(), correlation_id: None, trace: TraceContext::default() };
        let (parser, id) = (self.parser_of_known(caller)?, first.id);
        let size_bytes = usize::try_from(first.email.content_bytes()).unwrap_or(usize::MAX);
        let parsed = parse_requests(iter::once_with(move || parser.parse_copy(first, to)), size_bytes).await?;
        let message = parsed.into_iter().next().ok_or(Error::Panicked)?.map_err(Error::Invalid)?;
        Ok(CheckedCopy { first: id, message })
    }

    /// Stores a copy under a key from [`copy_key`], and links it to the first message.
    pub async fn submit_copy(&self, copy: CheckedCopy, key: IdempotencyKey) -> Answer {
        // The link comes first, so that no copy is without one.
        self.outbox.link_copy(&copy.message.message.client, &key, copy.first).await?;
        self.accept(NewMessage { idempotency: Some(key), ..copy.message }, IdOrigin::Generated, &Span::none()).await
    }
}

impl RequestParser {
    fn parse_copy(&self, first: Message, to: Option<EmailAddress>) -> Result<NewMessage, Violations> {
        let Message { priority, unknown_outcome, correlation_id, mut email, .. } = first;
        let request = EmailRequest { priority, unknown_outcome, correlation_id, ..EmailRequest::default() };
        let to = to.map(|address| mailbox_of(&email, address));
        if let Some(to) = &to {
            (email.to, email.cc, email.bcc) = (vec![to.clone()], Vec::new(), Vec::new());
        }
        match email.original() {
            Some(original) => self.copy_submitted(request, &email, original, to.as_ref()),
            None => self.message(EmailRequest { email: Some(draft(email)), ..request }, None),
        }
    }

    fn copy_submitted(
        &self,
        request: EmailRequest,
        email: &Email,
        original: &Original,
        to: Option<&Mailbox>,
    ) -> Result<NewMessage, Violations> {
        let submitted = MimeRequest {
            mail_from: original.mail_from.as_ref().map_or("", EmailAddress::as_str).to_owned(),
            recipients: email.recipients().map(|(_, mailbox)| mailbox.address.clone()).collect(),
            data: eml::copy_of_original(&original.mime, to)
                .ok_or_else(|| Violations::one("email", "has too many headers"))?,
        };
        let id = MessageId::new_at(self.now);
        let mut draft = eml::read_submitted(&submitted, id, self.now, &self.policy)?;
        drop(submitted);
        // The original does not have the headers that these came in.
        draft.email.tags.clone_from(&email.tags);
        draft.email.document_type.clone_from(&email.document_type);
        self.policy.check_mime(&draft, self.now)?;
        drop(draft.parts);
        self.route(request, draft.email, id)
    }
}

/// A recipient of the email keeps its display name.
fn mailbox_of(email: &Email, address: EmailAddress) -> Mailbox {
    let wanted = address.key();
    let own = email.recipients().find(|(_, mailbox)| mailbox.address.key() == wanted);
    own.map_or(Mailbox { name: None, address }, |(_, mailbox)| mailbox.clone())
}

/// The email as a caller would write it.
fn draft(email: Email) -> Draft {
    let mailbox = |mailbox: Mailbox| DraftMailbox {
        address: mailbox.address.as_str().to_owned(),
        name: mailbox.name.unwrap_or_default(),
    };
    let mailboxes = |list: Vec<Mailbox>| list.into_iter().map(mailbox).collect();
    let attachments = email.attachments.into_iter().map(|attachment| DraftAttachment {
        filename: attachment.filename,
        content_type: attachment.content_type,
        content: attachment.content,
        content_id: attachment.content_id.unwrap_or_default(),
    });
    Draft {
        from: Some(mailbox(email.from)),
        to: mailboxes(email.to),
        cc: mailboxes(email.cc),
        bcc: mailboxes(email.bcc),
        reply_to: mailboxes(email.reply_to),
        subject: email.subject,
        text: email.text.unwrap_or_default(),
        html: email.html.unwrap_or_default(),
        attachments: attachments.collect(),
        headers: email.headers.into_iter().map(|it| DraftHeader { name: it.name, value: it.value }).collect(),
        tags: email.tags,
        metadata: email.metadata,
        document_type: email.document_type.unwrap_or_default(),
    }
}
