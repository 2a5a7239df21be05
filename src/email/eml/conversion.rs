//! Converts a MIME email to fields, for a provider that cannot send its original, and for previews.

use std::{
    collections::HashSet,
    panic::{AssertUnwindSafe, catch_unwind},
};

use mail_parser::DateTime;

use super::{
    addresses::entries,
    charset::Hints,
    content::{self, DecodedContent},
    fields::{Field, HeaderSection, NonHeaderLine},
    headers,
    mime_email::{MAX_SUBJECT_BYTES, REPAIR_HEADER, reply_to, subject},
    structure::{Part, Reader, SMIME},
};
use crate::{
    message::{
        Attachment, ConversionError, Converted, EMAIL_TYPE, Email, EmailHeader, FALLBACK_NAME, HeaderKind,
        MAX_TOKEN_BYTES, Origin, Original, Repair, Repairs, is_content_id, on_one_line, unfold, valid_name,
    },
    policy::{self, DraftAttachment, MAX_HEADER_BYTES, MAX_HEADERS, MAX_SUBJECT_CHARS, non_empty},
};

/// A header with more bytes than this is left out without being decoded. It would exceed the limits of `SendEmail` even
/// after decoding.
const MAX_ENCODED_BYTES: usize = 40 * 1024;

/// Returns the converted form of a MIME email, with [`Origin::Converted`]. The mailboxes and their order stay the same.
/// The conversion does not depend on the settings, so an email that could be converted when it was accepted can also be
/// converted later.
///
/// Fails if the email is signed or encrypted. An email that was not submitted as MIME is returned unchanged.
pub fn convert(email: &Email) -> Result<Email, ConversionError> {
    let Some(original) = email.original() else { return Ok(email.clone()) };
    let mut converted = read(email, original, signed_or_encrypted_error)?;
    if converted.text.is_none() && converted.html.is_none() {
        // Emails from scanners contain only attachments, but most providers require a text.
        converted.text = Some("\n".to_owned());
    }
    Ok(converted)
}

/// Converts as much of a MIME email as possible to fields, for display. It also reads an email that `convert`
/// refuses: signatures and encrypted parts become attachments.
pub fn preview(email: &Email) -> Email {
    let Some(original) = email.original() else { return email.clone() };
    convert(email).or_else(|_| read(email, original, |_| None)).unwrap_or_else(|_| email.clone())
}

/// Converts the original, or fails with the error that `part_error` returns for the parts. A panic of a decoder
/// is an error too.
fn read(
    email: &Email,
    original: &Original,
    part_error: fn(&[Part]) -> Option<ConversionError>,
) -> Result<Email, ConversionError> {
    let result = catch_unwind(AssertUnwindSafe(|| {
        let mut parts = Reader::new().read(&original.mime).map_err(|_| ConversionError::Unreadable)?;
        if let Some(error) = part_error(&parts) {
            return Err(error);
        }
        content::show_named_alternatives(&mut parts);
        as_fields(email, original, &parts).ok_or(ConversionError::Unreadable)
    }));
    result.unwrap_or(Err(ConversionError::Unreadable))
}

fn as_fields(email: &Email, original: &Original, parts: &[Part]) -> Option<Email> {
    let section = HeaderSection::read(&original.mime, NonHeaderLine::BeginsBody)?;
    let mut repairs = Repairs::new();
    let hints = Hints::of(&original.mime);
    let DecodedContent { text, html, files } = content::read(parts, &hints, &mut repairs)?;
    let mut content_ids = HashSet::new();
    let attachments = files.into_iter().map(|file| attachment(file, &mut content_ids, &mut repairs)).collect();
    let headers = headers(&section, &hints, &mut repairs);
    // The subject and the mailboxes were already read at intake. Find out which repairs were made to them then.
    let is_subject_cut = section.first("Subject").is_some_and(|value| value.len() > MAX_SUBJECT_BYTES)
        || subject(&section, &hints).chars().count() > MAX_SUBJECT_CHARS;
    let has_invalid_reply_to = section.all("Reply-To").flat_map(entries).any(|entry| entry.address().is_none());

    let candidates = [
        (Repair::SubjectCut, is_subject_cut),
        (Repair::ReplyTo, has_invalid_reply_to || reply_to(&section, &hints).nth(email.reply_to.len()).is_some()),
        (Repair::RepeatedHeader, ["Subject", "Content-Type"].iter().any(|name| section.all(name).count() > 1)),
        (Repair::Report, parts.iter().any(|part| part.headers.essence == "multipart/report")),
    ];
    repairs.extend(candidates.into_iter().filter_map(|(repair, was_made)| was_made.then_some(repair)));
    Some(Email {
        text: non_empty(text),
        html: non_empty(html),
        attachments,
        headers,
        origin: origin(&section, original, repairs),
        ..email.clone()
    })
}

/// Converts the file to an attachment, repairing its name, type and Content-ID into values that the API call
/// `SendEmail` would accept.
fn attachment(mut file: DraftAttachment, content_ids: &mut HashSet<String>, repairs: &mut Repairs) -> Attachment {
    let essence = file.content_type.split(';').next().unwrap_or_default();
    // The parts of a delivery or read report (`message/*`) are text, but their media types are not allowed for
    // attachments.
    let report_kind = match essence {
        EMAIL_TYPE => None,
        "text/rfc822-headers" => Some("headers"),
        _ => essence.strip_prefix("message/"),
    };
    if let Some(kind) = report_kind {
        if file.filename == FALLBACK_NAME {
            file.filename = format!("{kind}.txt");
        }
        file.content_type = "text/plain".to_owned();
    }
    let mut content_id = non_empty(file.content_id.clone());
    if content_id.take_if(|id| !is_content_id(id) || !content_ids.insert(id.clone())).is_some() {
        repairs.insert(Repair::ImageAttached);
    }
    let name = file.filename.clone();
    let content = file.content.clone();
    let declared = non_empty(file.content_type.clone());
    let content_type = policy::detect_content_type(file).or(declared);
    let content_type = content_type.unwrap_or_else(|| "application/octet-stream".to_owned());
    let filename = valid_name(&name, || content_type.clone());
    if filename != name {
        repairs.insert(Repair::FileRenamed);
    }
    Attachment { filename, content_type, content, content_id }
}

/// Returns an error if the email is signed or encrypted, because it then cannot be converted.
pub(super) fn signed_or_encrypted_error(parts: &[Part]) -> Option<ConversionError> {
    let multipart_error = parts.iter().find_map(|part| match part.headers.essence.as_str() {
        "multipart/signed" => Some(ConversionError::Signed),
        "multipart/encrypted" => Some(ConversionError::Encrypted),
        _ => None,
    });
    multipart_error.or_else(|| {
        let body = parts.iter().find(|part| part.role.is_some()).filter(|part| is_smime_body(part))?;
        let is_signed = body.headers.has_parameter("smime-type", "signed-data");
        Some(if is_signed { ConversionError::Signed } else { ConversionError::Encrypted })
    })
}

/// Whether the first part of an email is its S/MIME body, and not a signed document such as `invoice.xml.p7m`. A mailing
/// list may have wrapped the body in a multipart, where it keeps the name `smime` (RFC 8551, section 3.2.1).
fn is_smime_body(part: &Part) -> bool {
    let is_document = part.headers.filenames.first().is_some_and(|name| !name.to_lowercase().starts_with("smime."));
    SMIME.contains(&part.headers.essence.as_str()) && (part.depth == 0 || !is_document)
}

/// Decodes the custom headers, and returns those that `SendEmail` would accept. Records a repair if any is left out.
fn headers(section: &HeaderSection<'_>, hints: &Hints<'_>, repairs: &mut Repairs) -> Vec<EmailHeader> {
    let custom = section.fields.iter().filter(|field| policy::is_custom_header(field.name) && !field.is(REPAIR_HEADER));
    // The Sender of an original need not be a valid mailbox.
    let custom = custom.filter(|field| !field.is("Sender"));
    let custom: Vec<&Field<'_>> = custom.filter(|field| !field.value.trim_ascii().is_empty()).collect();
    let headers = within_limits(custom.iter().filter_map(|field| header(field, hints)).collect());
    if headers.len() < custom.len() {
        repairs.insert(Repair::HeaderLeftOut);
    }
    headers
}

fn header(field: &Field<'_>, hints: &Hints<'_>) -> Option<EmailHeader> {
    if field.value.len() > MAX_ENCODED_BYTES {
        return None;
    }
    let raw = hints.decode_header(field.value);
    let is_text = HeaderKind::for_name(field.name) == HeaderKind::Text || raw.contains("=?");
    let value = if is_text { on_one_line(&headers::text(field.value, hints)) } else { unfold(raw.trim()) };
    policy::accepted_header(field.name, &value)
}

/// Leaves out headers until the rest fit the limits of `SendEmail` on number and size. Extension headers (`X-…`) are
/// left out first. The remaining headers keep their order.
fn within_limits(headers: Vec<EmailHeader>) -> Vec<EmailHeader> {
    let mut headers: Vec<(usize, EmailHeader)> = headers.into_iter().enumerate().collect();
    headers.sort_by_key(|(_, header)| header.name.starts_with("X-") || header.name.starts_with("x-"));
    let mut remaining_bytes = MAX_HEADER_BYTES;
    headers.retain(|(_, EmailHeader { name, value })| {
        let size = name.len() + value.len();
        let fits = size <= remaining_bytes;
        if fits {
            remaining_bytes -= size;
        }
        fits
    });
    headers.truncate(MAX_HEADERS);
    headers.sort_by_key(|(index, _)| *index);
    headers.into_iter().map(|(_, header)| header).collect()
}

fn origin(section: &HeaderSection<'_>, original: &Original, repairs: Repairs) -> Origin {
    let message_id = printable_value(section, "Message-ID").and_then(|value| normalize_message_id(&value));
    let date = printable_value(section, "Date").filter(|date| is_valid_date(date));
    Origin::Converted(Box::new(Converted { message_id, date, mail_from: original.mail_from.clone(), repairs }))
}

/// The decoded value of a header, if it is short and in printable ASCII.
fn printable_value(section: &HeaderSection<'_>, name: &str) -> Option<String> {
    // The raw value may be four times as long as the limit, because encoded words shrink when they are decoded. The
    // exact limit is checked after decoding.
    let raw = section.first(name).filter(|raw| raw.len() <= 4 * MAX_TOKEN_BYTES)?;
    let value = headers::text(raw, &Hints::default());
    let is_printable = value.bytes().all(|byte| matches!(byte, b' '..=b'~'));
    (value.len() <= MAX_TOKEN_BYTES && is_printable).then_some(value)
}

/// The ID in a Message-ID header, in angle brackets. An ID without brackets is accepted if it has an `@`.
fn normalize_message_id(value: &str) -> Option<String> {
    let id = match value.strip_prefix('<').and_then(|rest| rest.split_once('>')) {
        Some((id, _)) => id,
        None if value.contains('@') => value,
        None => return None,
    };
    if id.is_empty() || id.contains([' ', '<', '>']) {
        return None;
    }
    Some(format!("<{id}>"))
}

fn is_valid_date(date: &str) -> bool {
    DateTime::parse_rfc822(date).is_some_and(|date| date.is_valid())
}

#[cfg(test)]
mod tests;
