//! Encodes the content of emails for the database, and reads messages back as they were accepted.

use std::collections::HashMap;

use bytes::Bytes;
use prost::{Message as _, encode_length_delimiter, length_delimiter_len};
use time::OffsetDateTime;
use uuid::Uuid;

use super::Outbox;
use crate::{
    delivery::SuppressedRecipients,
    message::{
        Attachment, ClientId, EMAIL_TYPE, Email, EmailAddress, EmailHeader, Mailbox, Message, MessageId, Origin,
        Original, Requirement, TraceContext, UnknownOutcome,
    },
    proto::stored,
    store::{
        StoreError,
        day::id_range,
        error::{read_priority, unreadable},
        read_suppressed,
    },
};

/// The version of the encoding of an email that came as fields. Fields may be added within a version; a row has a later
/// version only if an older reader would send something else than what was accepted.
pub(super) const FIELDS_VERSION: i16 = 1;

/// The version for a submitted email, and the newest that can be read.
pub(super) const ORIGINAL_VERSION: i16 = 2;

/// The most bytes of an encoded mailbox: an address of 254 bytes, a name of 256 characters, and their tags.
pub(super) const MAILBOX_AT_MOST: i32 = 1_500;

/// The most mailboxes besides the recipients: the sender and those in Reply-To.
pub(super) const OTHER_MAILBOXES_AT_MOST: i32 = 30;

/// The first byte of the fields `text` and `html` of [`stored::Content`]: the field number, and the wire type of strings.
const TEXT_KEY: u8 = 7 << 3 | 2;
const HTML_KEY: u8 = 8 << 3 | 2;

/// The field `head_length`: its key, its length, and four bytes for its value. `erase_candidates.sql` reads these.
const HEAD_LENGTH_FIELD: [u8; 6] = [14 << 3 | 2, 4, 0, 0, 0, 0];

struct ContentRow {
    id: Uuid,
    client: String,
    accepted_at: OffsetDateTime,
    priority: String,
    unknown_outcome: String,
    document_type: Option<String>,
    correlation_id: String,
    traceparent: String,
    tracestate: String,
    content_version: i16,
    content: Vec<u8>,
    suppression_reasons: Vec<String>,
}

/// A message with its suppressed recipients, as [`read_suppressed`] returns them.
type MessageToSend = (Message, Option<SuppressedRecipients>);

/// Who gets a message that is read.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Reader {
    Provider,
    Person,
}

impl Outbox {
    /// Reads messages, with a result for each id: one that cannot be read does not affect the others. A sensitive email
    /// is returned [without its body](Email::without_body).
    pub async fn contents(
        &self,
        ids: &[MessageId],
    ) -> Result<Vec<(MessageId, Result<Message, StoreError>)>, StoreError> {
        let read = self.read_contents(ids, Reader::Person).await?.into_iter();
        Ok(read.map(|(id, result)| (id, result.map(|(message, _)| message))).collect())
    }

    /// Reads whole messages, and looks up their recipients in the suppression list. One statement.
    pub(crate) async fn contents_to_send(
        &self,
        ids: &[MessageId],
    ) -> Result<Vec<(MessageId, Result<MessageToSend, StoreError>)>, StoreError> {
        self.read_contents(ids, Reader::Provider).await
    }

    async fn read_contents(
        &self,
        ids: &[MessageId],
        reader: Reader,
    ) -> Result<Vec<(MessageId, Result<MessageToSend, StoreError>)>, StoreError> {
        let uuids: Vec<Uuid> = ids.iter().map(|id| id.as_uuid()).collect();
        let (least, greatest) = id_range(&uuids);
        let statement = || async {
            sqlx::query_as!(
                ContentRow,
                r#"
                select
                    message.id as "id!", message.client as "client!", message.accepted_at as "accepted_at!",
                    message.priority::text as "priority!",
                    message.unknown_outcome::text as "unknown_outcome!",
                    message.document_type, message.correlation_id as "correlation_id!",
                    message.traceparent as "traceparent!", message.tracestate as "tracestate!",
                    message.content_version as "content_version!", message.content as "content!",
                    array(select reason from suppression_reasons(message.client, message.recipients))
                        as "suppression_reasons!"
                from unnest($1::uuid[]) as wanted (id)
                cross join lateral (
                    select
                        id, client, accepted_at, priority, unknown_outcome, recipients, document_type, correlation_id,
                        traceparent, tracestate, content_version, content
                    from message
                    where message.id = wanted.id
                        and message.id >= $2
                        and message.id <= $3
                    limit 1
                ) as message
                "#,
                &uuids,
                least,
                greatest
            )
            .fetch_all(&self.database.general)
            .await
        };
        let rows = self.database.general.repeat("content", statement).await?;
        let mut found: HashMap<Uuid, ContentRow> = rows.into_iter().map(|row| (row.id, row)).collect();
        let read = |id: MessageId| match found.remove(&id.as_uuid()) {
            Some(row) => (id, row.into_message(id, reader)),
            None => (id, Err(unreadable("no content is stored for it"))),
        };
        Ok(ids.iter().copied().map(read).collect())
    }
}

impl ContentRow {
    fn into_message(self, id: MessageId, reader: Reader) -> Result<MessageToSend, StoreError> {
        if self.content.is_empty() {
            return Err(StoreError::Erased);
        }
        if self.content_version > ORIGINAL_VERSION {
            return Err(StoreError::NewerVersion { stored: self.content_version, reads: ORIGINAL_VERSION });
        }
        let content = parse(Bytes::from(self.content))?;
        if self.content_version == ORIGINAL_VERSION && content.original.is_empty() {
            return Err(unreadable("it has no original"));
        }
        if content.is_body_removed && reader == Reader::Provider {
            return Err(StoreError::Erased);
        }
        let mut message = Message {
            id,
            client: ClientId::new(&self.client),
            accepted_at: self.accepted_at,
            correlation_id: self.correlation_id,
            trace: TraceContext { traceparent: self.traceparent, tracestate: self.tracestate },
            priority: read_priority(&self.priority)?,
            unknown_outcome: parse_unknown_outcome(&self.unknown_outcome)?,
            ignores_suppression: content.ignores_suppression,
            sensitive: content.sensitive,
            email: into_email(content, self.document_type)?,
        };
        if message.sensitive && reader == Reader::Person {
            message.email = message.email.without_body();
        }
        let suppressed = read_suppressed(&message, &self.suppression_reasons);
        Ok((message, suppressed))
    }
}

pub(super) fn unknown_outcome_word(policy: UnknownOutcome) -> &'static str {
    match policy {
        UnknownOutcome::Resend => "RESEND",
        UnknownOutcome::Hold => "HOLD",
    }
}

fn parse_unknown_outcome(word: &str) -> Result<UnknownOutcome, StoreError> {
    match word {
        "RESEND" => Ok(UnknownOutcome::Resend),
        "HOLD" => Ok(UnknownOutcome::Hold),
        other => Err(unreadable(format_args!("unknown policy {other}"))),
    }
}

/// The version of the content that [`encode_message`] returns.
pub(super) fn version(message: &Message) -> i16 {
    if message.email.original().is_some() { ORIGINAL_VERSION } else { FIELDS_VERSION }
}

/// Encodes the content of a message.
pub(crate) fn encode_message(message: &Message) -> Vec<u8> {
    let mut encoded = encode(&message.email);
    let Message { ignores_suppression, sensitive, .. } = *message;
    // Fields that are false take no bytes.
    encoded.extend(stored::Content { ignores_suppression, sensitive, ..Default::default() }.encode_to_vec());
    encoded
}

/// The content of a sensitive email without its body. It has the same version and layout, so that search and erasure
/// of every version read it as before. Content that cannot be read is removed as a whole.
pub(super) fn remove_body(version: i16, content: Vec<u8>) -> Vec<u8> {
    let content = parse(content.into()).ok().filter(|_| version <= ORIGINAL_VERSION);
    let Some(email) = content.and_then(|content| into_email(content, None).ok()) else { return Vec::new() };
    let marks = stored::Content { sensitive: true, is_body_removed: true, ..Default::default() };
    [encode(&email.without_body()), marks.encode_to_vec()].concat()
}

/// Encodes an email. The document type has a column of its own.
fn encode(email: &Email) -> Vec<u8> {
    let mailboxes = |list: &[Mailbox]| list.iter().map(from_mailbox).collect();
    let without_bodies = stored::Content {
        from: Some(from_mailbox(&email.from)),
        to: mailboxes(&email.to),
        cc: mailboxes(&email.cc),
        bcc: mailboxes(&email.bcc),
        reply_to: mailboxes(&email.reply_to),
        subject: email.subject.clone(),
        attachments: email.attachments.iter().map(from_attachment).collect(),
        headers: email.headers.iter().map(from_header).collect(),
        tags: email.tags.clone(),
        metadata: email.metadata.clone().into_iter().collect(),
        ..Default::default()
    };
    if let Some(original) = email.original() {
        return encode_submitted(without_bodies, original);
    }
    // The generated type would need copies of the bodies. Protobuf allows fields in any order, so they are appended.
    let bodies = [(TEXT_KEY, &email.text), (HTML_KEY, &email.html)];
    let bodies = bodies.into_iter().filter_map(|(key, body)| Some((key, body.as_ref()?)));
    let body_bytes: usize = bodies.clone().map(|(_, body)| 1 + length_delimiter_len(body.len()) + body.len()).sum();
    let mut encoded = Vec::with_capacity(without_bodies.encoded_len() + body_bytes);
    without_bodies.encode(&mut encoded).expect("a vector grows as needed");
    for (key, body) in bodies {
        encoded.push(key);
        encode_length_delimiter(body.len(), &mut encoded).expect("a vector grows as needed");
        encoded.extend_from_slice(body.as_bytes());
    }
    encoded
}

/// Encodes the length of the head, then the head with all addresses, then the original.
fn encode_submitted(fields: stored::Content, original: &Original) -> Vec<u8> {
    let head = stored::Content {
        other_addresses: original.other_addresses.iter().map(from_address).collect(),
        mail_from: original.mail_from.as_ref().map(from_address),
        requirement: from_requirement(original.requirement).into(),
        ..fields
    };
    let rest = stored::Content { original: original.mime.clone(), ..Default::default() };
    let head_length = HEAD_LENGTH_FIELD.len() + head.encoded_len();
    let mut encoded = Vec::with_capacity(head_length + rest.encoded_len());
    encoded.extend(HEAD_LENGTH_FIELD);
    encoded[2..].copy_from_slice(&i32::try_from(head_length).unwrap_or(i32::MAX).to_be_bytes());
    head.encode(&mut encoded).expect("a vector grows as needed");
    rest.encode(&mut encoded).expect("a vector grows as needed");
    encoded
}

/// The bytes of an address in encoded content: a tag, which is a line feed, the length, and the address. In plain text
/// they would be a line that begins with a stray character and that address.
pub(super) fn address_field(address: &EmailAddress) -> Vec<u8> {
    from_address(address).encode_to_vec()
}

fn parse(bytes: Bytes) -> Result<stored::Content, StoreError> {
    stored::Content::decode(bytes).map_err(unreadable)
}

fn into_email(mut content: stored::Content, document_type: Option<String>) -> Result<Email, StoreError> {
    let origin = take_origin(&mut content)?;
    let from = content.from.ok_or_else(|| unreadable("it has no sender"))?;
    Ok(Email {
        from: into_mailbox(from)?,
        to: into_mailboxes(content.to)?,
        cc: into_mailboxes(content.cc)?,
        bcc: into_mailboxes(content.bcc)?,
        reply_to: into_mailboxes(content.reply_to)?,
        subject: content.subject,
        text: content.text,
        html: content.html,
        attachments: content.attachments.into_iter().map(into_attachment).collect(),
        headers: content.headers.into_iter().map(into_header).collect(),
        tags: content.tags,
        metadata: content.metadata.into_iter().collect(),
        document_type,
        origin,
    })
}

fn take_origin(content: &mut stored::Content) -> Result<Origin, StoreError> {
    if content.original.is_empty() {
        return Ok(Origin::Fields);
    }
    let into_address = |mailbox| into_mailbox(mailbox).map(|mailbox| mailbox.address);
    Ok(Origin::Submitted(Box::new(Original {
        requirement: into_requirement(content.requirement())?,
        mime: std::mem::take(&mut content.original),
        mail_from: content.mail_from.take().map(into_address).transpose()?,
        other_addresses: content.other_addresses.drain(..).map(into_address).collect::<Result<_, _>>()?,
    })))
}

fn from_requirement(requirement: Requirement) -> stored::Requirement {
    match requirement {
        Requirement::SevenBit => stored::Requirement::SevenBit,
        Requirement::EightBitBody => stored::Requirement::EightBitBody,
        Requirement::Utf8Headers => stored::Requirement::Utf8Headers,
        Requirement::Conversion => stored::Requirement::Conversion,
    }
}

fn into_requirement(requirement: stored::Requirement) -> Result<Requirement, StoreError> {
    match requirement {
        stored::Requirement::Unspecified => Err(unreadable("the requirement of its original is unknown")),
        stored::Requirement::SevenBit => Ok(Requirement::SevenBit),
        stored::Requirement::EightBitBody => Ok(Requirement::EightBitBody),
        stored::Requirement::Utf8Headers => Ok(Requirement::Utf8Headers),
        stored::Requirement::Conversion => Ok(Requirement::Conversion),
    }
}

fn from_address(address: &EmailAddress) -> stored::Mailbox {
    stored::Mailbox { address: address.as_str().to_owned(), name: None }
}

fn from_mailbox(mailbox: &Mailbox) -> stored::Mailbox {
    stored::Mailbox { address: mailbox.address.as_str().to_owned(), name: mailbox.name.clone() }
}

fn into_mailbox(mailbox: stored::Mailbox) -> Result<Mailbox, StoreError> {
    let address = EmailAddress::parse(&mailbox.address).map_err(|e| unreadable(format_args!("an address {e}")))?;
    Ok(Mailbox { name: mailbox.name, address })
}

fn into_mailboxes(mailboxes: Vec<stored::Mailbox>) -> Result<Vec<Mailbox>, StoreError> {
    mailboxes.into_iter().map(into_mailbox).collect()
}

fn from_attachment(attachment: &Attachment) -> stored::Attachment {
    let is_email = attachment.content_type.starts_with(EMAIL_TYPE);
    stored::Attachment {
        filename: attachment.filename.clone(),
        content_type: if is_email { "application/octet-stream".to_owned() } else { attachment.content_type.clone() },
        content: attachment.content.clone(),
        content_id: attachment.content_id.clone(),
        is_email,
    }
}

fn into_attachment(attachment: stored::Attachment) -> Attachment {
    Attachment {
        filename: attachment.filename,
        content_type: if attachment.is_email { EMAIL_TYPE.to_owned() } else { attachment.content_type },
        content: attachment.content,
        content_id: attachment.content_id,
    }
}

fn from_header(header: &EmailHeader) -> stored::Header {
    stored::Header { name: header.name.clone(), value: header.value.clone() }
}

fn into_header(header: stored::Header) -> EmailHeader {
    EmailHeader { name: header.name, value: header.value }
}

#[cfg(test)]
#[allow(clippy::unwrap_used)]
mod tests {
    use super::*;

    fn mailbox(name: Option<&str>, address: &str) -> Mailbox {
        Mailbox { name: name.map(str::to_owned), address: EmailAddress::parse(address).unwrap() }
    }

    fn decode(bytes: Bytes, document_type: Option<String>) -> Result<Email, StoreError> {
        into_email(parse(bytes)?, document_type)
    }

    fn email() -> Email {
        Email {
            from: mailbox(Some("Счета"), "billing@example.com"),
            to: vec![mailbox(None, "a@example.org"), mailbox(Some("B"), "b@example.org")],
            cc: vec![mailbox(None, "c@example.org")],
            bcc: vec![mailbox(None, "d@bücher.example")],
            reply_to: vec![mailbox(None, "reply@example.com")],
            subject: "Счёт № 7".into(),
            text: Some(String::new()),
            html: None,
            attachments: vec![Attachment {
                filename: "счёт.pdf".into(),
                content_type: "application/pdf".into(),
                content: Bytes::from_static(b"%PDF-1.7\n\0\xff"),
                content_id: None,
            }],
            headers: vec![EmailHeader { name: "X-A".into(), value: "1".into() }],
            tags: vec!["invoice".into()],
            metadata: [("order".to_owned(), "7".to_owned())].into(),
            document_type: Some("INVOICE".into()),
            origin: Default::default(),
        }
    }

    #[test]
    fn an_email_is_read_back_as_it_was_written() {
        let bytes = Bytes::from(encode(&email()));
        assert!(decode(bytes, Some("INVOICE".into())).unwrap() == email());
    }

    #[test]
    fn a_submitted_email_is_read_back_and_says_where_its_original_begins() {
        use Requirement::{Conversion, EightBitBody, SevenBit, Utf8Headers};
        for requirement in [SevenBit, EightBitBody, Utf8Headers, Conversion] {
            let original = Original {
                mime: Bytes::from_static(b"Subject: a\r\n\r\n\xff\r\n"),
                requirement,
                mail_from: Some(mailbox(None, "bounces@example.com").address),
                other_addresses: vec![mailbox(None, "other@example.org").address; 20],
            };
            let (origin, attachments, headers) = (Origin::Submitted(original.clone().into()), Vec::new(), Vec::new());
            let submitted = Email { text: None, attachments, headers, origin, ..email() };
            let bytes = Bytes::from(encode(&submitted));
            assert!(decode(bytes.clone(), Some("INVOICE".into())).unwrap() == submitted);

            assert_eq!(parse(bytes.clone()).unwrap().head_length, bytes[2..6]);
            let rest = bytes.slice(u32::from_be_bytes(bytes[2..6].try_into().unwrap()) as usize..);
            assert_eq!(parse(rest).unwrap(), stored::Content { original: original.mime, ..Default::default() });
        }
    }

    #[test]
    fn a_forwarded_email_is_a_file_that_older_versions_can_send() {
        let content = Bytes::from_static(b"Subject: a\r\n\r\nb");
        let mut forwarding = email();
        forwarding.attachments[0] =
            Attachment { filename: "a.eml".into(), content_type: EMAIL_TYPE.into(), content, content_id: None };
        let bytes = encode(&forwarding);
        let stored = stored::Content::decode(&bytes[..]).unwrap();
        assert_eq!(stored.attachments[0].content_type, "application/octet-stream");
        assert!(decode(Bytes::from(bytes), Some("INVOICE".into())).unwrap() == forwarding);
    }

    #[test]
    fn an_email_without_its_body_is_shown_and_never_sent() {
        let row = || ContentRow {
            id: Uuid::nil(),
            client: "shop".into(),
            accepted_at: OffsetDateTime::UNIX_EPOCH,
            priority: "NORMAL".into(),
            unknown_outcome: "RESEND".into(),
            document_type: Some("INVOICE".into()),
            correlation_id: String::new(),
            traceparent: String::new(),
            tracestate: String::new(),
            content_version: FIELDS_VERSION,
            content: remove_body(FIELDS_VERSION, encode(&email())),
            suppression_reasons: Vec::new(),
        };
        let id = MessageId::new_at(OffsetDateTime::UNIX_EPOCH);
        let (shown, _) = row().into_message(id, Reader::Person).unwrap();
        assert!(shown.sensitive && shown.email == email().without_body());
        assert!(matches!(row().into_message(id, Reader::Provider), Err(StoreError::Erased)));
        assert!(remove_body(ORIGINAL_VERSION + 1, encode(&email())).is_empty());
    }

    #[test]
    fn damaged_content_is_reported_as_unreadable() {
        let whole = encode(&email());
        let cut_off = Bytes::copy_from_slice(&whole[..whole.len() - 1]);
        assert!(matches!(decode(cut_off, None), Err(StoreError::Unreadable(_))));
        assert!(matches!(decode(Bytes::new(), None), Err(StoreError::Unreadable(_))), "empty content has no sender");
    }
}
