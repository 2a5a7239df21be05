//! Converts between an email and its content in the format `stored::Content`.

use std::ops::Range;

use bytes::Bytes;
use postrider_email::message::{
    Attachment, BlanketMark, EMAIL_TYPE, Email, EmailAddress, EmailHeader, Mailbox, Message, Origin, Original,
    Requirement,
};
use postrider_proto::stored;
use prost::{Message as _, encode_length_delimiter, length_delimiter_len};
use time::OffsetDateTime;

use super::{ContentKind, NEWEST_VERSION};
use crate::{StoreError, error::unreadable};

/// Stands for `Email::has_invalid_pdf` among the stored repairs. Rows store it, so it must not change.
const INVALID_PDF: &str = "an attached PDF is not a PDF file";

/// The first byte of the fields `text` and `html` of [`stored::Content`]: the field number, and the wire type of
/// strings.
const TEXT_KEY: u8 = 7 << 3 | 2;
const HTML_KEY: u8 = 8 << 3 | 2;

/// The encoded field `head_length`: its key, its length, and four bytes for its value. The value is the offset at which
/// the head ends. SQL statements read it from these bytes.
const HEAD_LENGTH_FIELD: [u8; 6] = [14 << 3 | 2, 4, 0, 0, 0, 0];

/// How many file names the head keeps for searches. The limit keeps the head short enough to be packed.
const MAX_HEAD_FILENAMES: usize = 50;

/// Encoded content that is neither compressed nor uploaded.
pub struct PlainContent {
    pub(in crate::outbox) kind: ContentKind,
    pub bytes: Vec<u8>,
    /// The position of the head in `bytes`. The body follows it.
    pub(super) head: Range<usize>,
}

impl PlainContent {
    pub(super) fn body(&self) -> &[u8] {
        &self.bytes[self.head.end..]
    }
}

pub fn encode_message(message: &Message) -> PlainContent {
    let flags = stored::Content {
        ignores_suppression: message.ignores_suppression,
        sensitive: message.sensitive,
        scheduled_for_us: message.scheduled_for.and_then(to_microseconds),
        expire_at_us: message.expire_at.and_then(to_microseconds),
        // For a copy of another message, this is the provider that must not send it.
        not_through: message.not_through.clone(),
        tracking_opt_outs: message.tracking_opt_outs.iter().cloned().collect(),
        marked_by: message.marked_by.clone(),
        phrase: message.phrase.clone(),
        blanket_mark: from_blanket_mark(message.blanket_mark).into(),
        ..Default::default()
    };
    encode(&message.email, flags)
}

fn to_microseconds(time: OffsetDateTime) -> Option<i64> {
    i64::try_from(time.unix_timestamp_nanos() / 1_000).ok()
}

/// Reads a time that is stored as microseconds since 1970.
pub(super) fn into_time(microseconds: i64) -> Result<OffsetDateTime, StoreError> {
    OffsetDateTime::from_unix_timestamp_nanos(i128::from(microseconds) * 1_000).map_err(unreadable)
}

fn from_blanket_mark(mark: Option<BlanketMark>) -> stored::BlanketMark {
    match mark {
        None => stored::BlanketMark::Unspecified,
        Some(BlanketMark::WithoutPhrases) => stored::BlanketMark::WithoutPhrases,
        Some(BlanketMark::BesidePhrases) => stored::BlanketMark::BesidePhrases,
    }
}

pub(super) fn into_blanket_mark(mark: stored::BlanketMark) -> Option<BlanketMark> {
    match mark {
        stored::BlanketMark::Unspecified => None,
        stored::BlanketMark::WithoutPhrases => Some(BlanketMark::WithoutPhrases),
        stored::BlanketMark::BesidePhrases => Some(BlanketMark::BesidePhrases),
    }
}

/// Strips the body from a sensitive email, and returns the format version and the content. The content is not packed.
/// Unreadable content is removed completely.
pub(in crate::outbox) fn remove_body(version: i16, content: Vec<u8>) -> (i16, Vec<u8>) {
    let Some(plain) = encode_without_body(version, content) else { return (version, Vec::new()) };
    (plain.kind.plain_version(), plain.bytes)
}

/// Returns `None` if the content is unreadable or its format version is newer than this build reads.
fn encode_without_body(version: i16, content: Vec<u8>) -> Option<PlainContent> {
    let mut content = parse(content.into()).ok()?;
    if version > NEWEST_VERSION {
        return None;
    }
    let (marked_by, phrase) = (content.marked_by.take(), content.phrase.take());
    let stored::Content { blanket_mark, scheduled_for_us, .. } = content;
    let email = into_email_without_body(content, ContentKind::from_version(version), None).ok()?;
    Some(encode(
        &email,
        stored::Content {
            sensitive: true,
            marked_by,
            phrase,
            blanket_mark,
            scheduled_for_us,
            is_body_removed: true,
            ..Default::default()
        },
    ))
}

/// Encodes an email. `flags` has the fields that describe the message rather than the email, such as `sensitive`. The
/// document type is left out, because it has a column of its own.
pub(super) fn encode(email: &Email, flags: stored::Content) -> PlainContent {
    let head = head_of(email, flags);
    let body = stored::Content {
        attachments: email.attachments.iter().map(from_attachment).collect(),
        headers: email.headers.iter().map(from_header).collect(),
        metadata: email.metadata.clone().into_iter().collect(),
        original: email.original().map(|original| original.mime.clone()).unwrap_or_default(),
        ..Default::default()
    };
    // Putting `text` and `html` into `body` would copy them. Protobuf allows fields in any order, so these two are
    // encoded by hand and appended.
    let texts = [(TEXT_KEY, &email.text), (HTML_KEY, &email.html)];
    let texts = texts.into_iter().filter_map(|(key, text)| Some((key, text.as_ref()?)));
    let text_bytes: usize = texts.clone().map(|(_, text)| 1 + length_delimiter_len(text.len()) + text.len()).sum();
    let (head_bytes, body_bytes) = (head.encoded_len(), body.encoded_len() + text_bytes);
    let (kind, mut bytes) = match email.original() {
        Some(_) => (ContentKind::Mime, with_head_length(head_bytes, body_bytes)),
        None => (ContentKind::Fields, Vec::with_capacity(head_bytes + body_bytes)),
    };
    let start = bytes.len();
    for fields in [head, body] {
        fields.encode(&mut bytes).expect("a vector grows as needed");
    }
    for (key, text) in texts {
        bytes.push(key);
        encode_length_delimiter(text.len(), &mut bytes).expect("a vector grows as needed");
        bytes.extend_from_slice(text.as_bytes());
    }
    PlainContent { kind, bytes, head: start..start + head_bytes }
}

/// Builds the head: all addresses, everything else that [`Email::without_body`] keeps, and the file names.
fn head_of(email: &Email, flags: stored::Content) -> stored::Content {
    let in_original = email.original().into_iter().flat_map(|original| &original.filenames);
    let filenames = email.attachments.iter().map(|attachment| &attachment.filename).chain(in_original);
    let head = stored::Content {
        filenames: if flags.sensitive { Vec::new() } else { filenames.take(MAX_HEAD_FILENAMES).cloned().collect() },
        from: Some(from_mailbox(&email.from)),
        to: from_mailboxes(&email.to),
        cc: from_mailboxes(&email.cc),
        bcc: from_mailboxes(&email.bcc),
        reply_to: from_mailboxes(&email.reply_to),
        subject: email.subject.clone(),
        tags: email.tags.clone(),
        repairs: email.repairs.iter().cloned().chain(email.has_invalid_pdf.then(|| INVALID_PDF.to_owned())).collect(),
        ..flags
    };
    let Some(original) = email.original() else { return head };
    stored::Content {
        other_addresses: original.other_addresses.iter().map(from_address).collect(),
        mail_from: original.mail_from.as_ref().map(from_address),
        requirement: from_requirement(original.requirement).into(),
        ..head
    }
}

/// Returns a buffer that starts with the field `head_length`, and has room for a head and a body of these sizes.
pub(super) fn with_head_length(head_bytes: usize, body_bytes: usize) -> Vec<u8> {
    let head_length = HEAD_LENGTH_FIELD.len() + head_bytes;
    let mut bytes = Vec::with_capacity(head_length + body_bytes);
    bytes.extend(HEAD_LENGTH_FIELD);
    // The value follows the field's key and length, which take one byte each.
    bytes[2..].copy_from_slice(&i32::try_from(head_length).unwrap_or(i32::MAX).to_be_bytes());
    bytes
}

pub(in crate::outbox) fn parse(bytes: Bytes) -> Result<stored::Content, StoreError> {
    stored::Content::decode(bytes).map_err(unreadable)
}

pub(super) fn into_email(mut content: stored::Content, document_type: Option<String>) -> Result<Email, StoreError> {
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
        has_invalid_pdf: content.repairs.iter().any(|text| text == INVALID_PDF),
        repairs: content.repairs.into_iter().filter(|text| text != INVALID_PDF).collect(),
    })
}

/// Builds an email [without its body](Email::without_body) from a head.
pub(super) fn into_email_without_body(
    mut content: stored::Content,
    kind: ContentKind,
    document_type: Option<String>,
) -> Result<Email, StoreError> {
    if kind == ContentKind::Mime {
        // A placeholder: an empty `original` would mean that this is not a MIME email.
        content.original = Bytes::from_static(b"\r\n");
    }
    into_email(content, document_type).map(Email::without_body)
}

fn take_origin(content: &mut stored::Content) -> Result<Origin, StoreError> {
    if content.original.is_empty() {
        return Ok(Origin::Fields);
    }
    Ok(Origin::Mime(Box::new(Original {
        requirement: into_requirement(content.requirement())?,
        mime: std::mem::take(&mut content.original),
        filenames: std::mem::take(&mut content.filenames),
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

fn from_mailboxes(mailboxes: &[Mailbox]) -> Vec<stored::Mailbox> {
    mailboxes.iter().map(from_mailbox).collect()
}

fn into_address(mailbox: stored::Mailbox) -> Result<EmailAddress, StoreError> {
    Ok(into_mailbox(mailbox)?.address)
}

fn into_mailbox(mailbox: stored::Mailbox) -> Result<Mailbox, StoreError> {
    let address = EmailAddress::parse(&mailbox.address).map_err(|e| unreadable(format_args!("an address {e}")))?;
    Ok(Mailbox { name: mailbox.name, address })
}

fn into_mailboxes(mailboxes: Vec<stored::Mailbox>) -> Result<Vec<Mailbox>, StoreError> {
    mailboxes.into_iter().map(into_mailbox).collect()
}

fn from_attachment(attachment: &Attachment) -> stored::Attachment {
    stored::Attachment {
        filename: attachment.filename.clone(),
        content_type: attachment.content_type.clone(),
        content: attachment.content.clone(),
        content_id: attachment.content_id.clone(),
        // Only stored rows have this mark.
        is_email: false,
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
