//! Reads emails in the format of RFC 5322. They come from two places: an .eml file, which is read into a [`Draft`] (the
//! unchecked fields of an email), and SMTP, which gives a MIME email.
//!
//! [`read_mime`] repairs a MIME email and finds its parts; [`repair_headers`] adapts it to a provider that takes MIME,
//! and [`convert`] turns it into fields. The code that decodes headers and builds bodies and attachments is used both
//! for .eml files and by `convert`.

mod addresses;
mod attachments;
mod bodies;
mod charset;
mod content;
mod content_headers;
mod conversion;
mod copy;
mod fields;
mod flowed;
mod header_end;
mod header_repair;
mod headers;
mod images;
mod mime_email;
mod part_headers;
mod part_repair;
mod parts;
mod requirement;
mod returned;
mod sender;
mod source;
mod structure;
mod transfer_encoding;

use std::panic;

use mail_parser::{
    Address, Encoding, Message, MessageParser, MessagePart, MimeHeaders,
    decoders::{base64::base64_decode, quoted_printable::quoted_printable_decode},
};

use self::source::Source;
pub use self::{
    bodies::to_text,
    conversion::{convert, preview},
    copy::copy_of_original,
    header_repair::{file_names, repair_headers},
    mime_email::{read_mime, repairs_at_intake},
    sender::{has_dkim_signature, has_other_sender, with_sender},
};
use crate::{
    message::{
        on_one_line,
        parser::{self, Unreadable},
        quoted, unfold,
    },
    policy::{Draft, DraftHeader, DraftMailbox},
};

/// The headers that are kept besides the addresses and the subject. The other headers of an .eml file mostly record how
/// that email was once delivered.
const PRESERVED_HEADERS: [&str; 6] =
    ["In-Reply-To", "References", "List-Unsubscribe", "List-Unsubscribe-Post", "List-Id", "Auto-Submitted"];

/// Why an .eml file cannot be read into a draft. The text may quote the file, so it is not for logs.
#[derive(Debug, thiserror::Error)]
#[error("{0}")]
pub struct EmlError(String);

/// Reads an email in one of the forms in which editors and mail programs save it. Fails if a text would be lost or
/// changed. Addresses and limits are checked later, by [`policy`](crate::policy).
///
/// A panic of the parser or its decoders is returned as an error. The panic hook of the process still runs.
pub fn read(file: Vec<u8>) -> Result<Draft, EmlError> {
    let source = Source::new(file).map_err(EmlError)?;
    panic::catch_unwind(|| parse(&source)).unwrap_or_else(|_| Err(Unreadable::Malformed.to_string())).map_err(EmlError)
}

/// Decodes the encoded words (RFC 2047) in the value of a header.
pub fn decode_words(value: &str) -> String {
    headers::Decoder::new(b"").text(value.as_bytes())
}

/// Whether an .eml file has the header that marks a sensitive email. A match in the body counts too.
pub fn is_sensitive(file: Vec<u8>) -> bool {
    Source::new(file).is_ok_and(|source| header_end::has_sensitive_mark(&source.bytes))
}

fn parse(source: &Source) -> Result<Draft, String> {
    let message_parser =
        PRESERVED_HEADERS.into_iter().fold(MessageParser::new().with_minimal_headers(), MessageParser::header_text);
    let email = parts::repaired(&source.bytes)?;
    let message =
        parser::parse(&message_parser, &email).map_err(|error| error.to_string())?.ok_or("is not an email")?;
    check_encodings(&message)?;
    let mut html = bodies::html(source, &message)?;
    let text = bodies::text(source, &message)?;
    let headers = PRESERVED_HEADERS.iter().filter_map(|&name| {
        let value = match message.header_raw(name)? {
            encoded if encoded.contains("=?") => message.header(name)?.as_text()?.to_owned(),
            folded => unfold(folded.trim()),
        };
        Some(DraftHeader { name: name.to_owned(), value })
    });
    let attachments = attachments::read(source, &message, &mut html);
    // Emails from scanners contain only attachments, but the service and most providers require a text.
    let text = if text.is_empty() && html.is_empty() { "\n".to_owned() } else { text };
    Ok(Draft {
        from: mailboxes(message.from()).into_iter().next(),
        to: mailboxes(message.all_to()),
        cc: mailboxes(message.all_cc()),
        bcc: mailboxes(message.all_bcc()),
        reply_to: mailboxes(message.reply_to()),
        // If the header is folded before its first encoded word, the parsed subject begins with a space.
        subject: on_one_line(message.subject().unwrap_or_default().trim_start()),
        text,
        attachments,
        headers: headers.collect(),
        html,
        ..Default::default()
    })
}

/// Checks that each part has a supported transfer encoding, and really uses it. Otherwise it would be sent undecoded.
fn check_encodings(message: &Message<'_>) -> Result<(), String> {
    for part in &message.parts {
        let encoding = part.content_transfer_encoding().unwrap_or_default();
        if is_unsupported(&encoding.to_ascii_lowercase()) {
            return Err(format!("a part is encoded as {encoding:?}, which is not supported"));
        }
        if part.is_encoding_problem && part.encoding == Encoding::None && encoding.eq_ignore_ascii_case("base64") {
            return Err("a part with the encoding base64 contains other text".to_owned());
        }
    }
    Ok(())
}

/// Whether the parser cannot decode a transfer encoding, given in lowercase. This includes base64 and quoted-printable
/// with a comment or a semicolon, because the parser recognizes only their bare names.
fn is_unsupported(encoding: &str) -> bool {
    !matches!(encoding, "base64" | "quoted-printable")
        && ["uu", "binhex", "yenc", "base64", "quoted"].iter().any(|other| encoding.contains(other))
}

fn mailboxes<'a>(addresses: impl IntoIterator<Item = &'a Address<'a>>) -> Vec<DraftMailbox> {
    addresses
        .into_iter()
        .flat_map(Address::iter)
        .filter_map(|addr| {
            let (name, address) = (addr.name.as_deref().unwrap_or_default(), addr.address.as_deref()?);
            // The parser mistakes a quoted local part for a display name.
            if address.starts_with('@') && !name.is_empty() {
                return Some(DraftMailbox { address: format!("{}{address}", quoted(name)), name: String::new() });
            }
            Some(DraftMailbox { address: address.to_owned(), name: on_one_line(name) })
        })
        .collect()
}

/// The charset of a text part. A file that was saved with a byte-order mark or as UTF-16 has been converted to UTF-8 as
/// a whole. Its parts without a transfer encoding are therefore UTF-8, whatever charset they declare.
fn declared_charset<'a>(source: &Source, part: &'a MessagePart<'_>) -> Option<&'a str> {
    if source.is_utf8_throughout && part.encoding == Encoding::None {
        return Some("utf-8");
    }
    part.content_type().and_then(|declared| declared.attribute("charset"))
}

/// Returns the bytes of a part with only the transfer encoding removed. Texts and forwarded emails are decoded here
/// from the raw email, because the parser changes their bytes.
fn decoded_content(message: &Message<'_>, part: &MessagePart<'_>) -> Vec<u8> {
    let (start, end) = (part.raw_body_offset() as usize, part.raw_end_offset() as usize);
    let raw = message.raw_message.get(start..end).filter(|_| part.is_text() || part.is_message());
    let decoded = raw.and_then(|raw| match part.encoding {
        Encoding::None => Some(raw.to_vec()),
        Encoding::QuotedPrintable => quoted_printable_decode(raw),
        Encoding::Base64 => base64_decode(raw),
    });
    decoded.unwrap_or_else(|| part.contents().to_vec())
}

#[cfg(test)]
mod tests;
