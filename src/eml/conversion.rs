//! Converts a MIME email to fields, for a provider that cannot send its original, and for previews.

use std::panic::{AssertUnwindSafe, catch_unwind};

use mail_parser::{DateTime, MimeHeaders as _};

use super::{
    content::{self, Content},
    fields::{Field, HeaderSection, OtherLine},
    headers::Decoder,
    mime_email::{MAX_SUBJECT_BYTES, REPAIRED, reply_to, subject},
    on_one_line,
    structure::{Part, Reader, SMIME},
};
use crate::{
    message::{
        ConversionError, Converted, Email, EmailHeader, HeaderKind, MAX_TOKEN, Origin, Original, Repair, Repairs,
        unfold,
    },
    policy::{self, MAX_HEADER_BYTES, MAX_HEADERS, MAX_SUBJECT},
};

/// The maximum size of a header that is decoded, in bytes. `SendEmail` refuses a larger one, however it was encoded.
const MAX_ENCODED_BYTES: usize = 40 * 1024;

/// The converted form of a MIME email, with [`Origin::Converted`]. It has the same mailboxes in the same order. It
/// does not depend on the settings, so an email that could be converted when it was accepted always can.
///
/// Fails if the email is signed or encrypted. An email that was not submitted as MIME is returned unchanged.
pub fn convert(email: &Email) -> Result<Email, ConversionError> {
    let Some(original) = email.original() else { return Ok(email.clone()) };
    let mut converted = read(email, original, protection)?;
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

/// Converts the original, or fails with the first error that `check` returns for a part. A panic of a decoder is an
/// error too.
fn read(
    email: &Email,
    original: &Original,
    check: fn(&Part) -> Option<ConversionError>,
) -> Result<Email, ConversionError> {
    let read = || {
        let decoder = Decoder::new(&original.mime);
        let parts = Reader::new(&decoder).read(&original.mime).map_err(|_| ConversionError::Unreadable)?;
        match parts.iter().find_map(check) {
            Some(error) => Err(error),
            None => as_fields(email, original, &parts, &decoder).ok_or(ConversionError::Unreadable),
        }
    };
    catch_unwind(AssertUnwindSafe(read)).unwrap_or(Err(ConversionError::Unreadable))
}

fn as_fields(email: &Email, original: &Original, parts: &[Part], decoder: &Decoder<'_>) -> Option<Email> {
    let head = HeaderSection::read(&original.mime, OtherLine::BeginsBody)?;
    let mut repairs = Repairs::new();
    let Content { text, html, attachments } = content::read(parts, &mut repairs)?;
    let headers = headers(&head, decoder, &mut repairs);
    // The subject and the mailboxes were read when the email was accepted.
    let is_subject_cut = head.first("Subject").is_some_and(|value| value.len() > MAX_SUBJECT_BYTES)
        || subject(&head, decoder).chars().count() > MAX_SUBJECT;
    let mailboxes = email.recipients().map(|(_, mailbox)| mailbox).chain(&email.reply_to).chain([&email.from]);
    let names = mailboxes.filter_map(|mailbox| mailbox.name.as_ref());
    let texts = names.chain([&email.subject]).chain(headers.iter().map(|header| &header.value));
    let has_replacement = texts.flat_map(|text| text.chars()).any(|c| c == char::REPLACEMENT_CHARACTER);
    let found = [
        (Repair::Charset, has_replacement),
        (Repair::SubjectCut, is_subject_cut),
        (Repair::ReplyTo, reply_to(&head, decoder).nth(email.reply_to.len()).is_some()),
        (Repair::RepeatedHeader, ["Subject", "Content-Type"].iter().any(|name| head.all(name).count() > 1)),
        (Repair::Report, parts.iter().any(|part| part.description.essence == "multipart/report")),
    ];
    repairs.extend(found.into_iter().filter_map(|(repair, is_made)| is_made.then_some(repair)));
    Some(Email { text, html, attachments, headers, origin: origin(&head, original, decoder, repairs), ..email.clone() })
}

/// Why an email with this part cannot be converted.
fn protection(part: &Part) -> Option<ConversionError> {
    match part.description.essence.as_str() {
        "multipart/signed" => Some(ConversionError::Signed),
        "multipart/encrypted" => Some(ConversionError::Encrypted),
        essence if SMIME.contains(&essence) => {
            let parsed = part.parsed();
            let kind = parsed.content_type().and_then(|declared| declared.attribute("smime-type"));
            let is_signed = kind.is_some_and(|kind| kind.eq_ignore_ascii_case("signed-data"));
            Some(if is_signed { ConversionError::Signed } else { ConversionError::Encrypted })
        }
        _ => None,
    }
}

/// The custom headers that `SendEmail` would accept, decoded.
fn headers(head: &HeaderSection<'_>, decoder: &Decoder<'_>, repairs: &mut Repairs) -> Vec<EmailHeader> {
    let custom = head.fields.iter().filter(|field| policy::is_custom_header(field.name) && !field.is(REPAIRED));
    let custom: Vec<&Field<'_>> = custom.filter(|field| !field.value.trim_ascii().is_empty()).collect();
    let headers = within_limits(custom.iter().filter_map(|field| header(field, decoder)).collect());
    if headers.len() < custom.len() {
        repairs.insert(Repair::HeaderLeftOut);
    }
    headers
}

fn header(field: &Field<'_>, decoder: &Decoder<'_>) -> Option<EmailHeader> {
    if field.value.len() > MAX_ENCODED_BYTES {
        return None;
    }
    let written = decoder.utf8(field.value);
    let is_text = HeaderKind::of(field.name) == HeaderKind::Text || written.contains("=?");
    let value = if is_text { on_one_line(&decoder.text(field.value)) } else { unfold(written.trim()) };
    policy::accepted_header(field.name, &value)
}

/// As many headers as `SendEmail` would accept, in their order. Extensions (`X-…`) are left out first.
fn within_limits(headers: Vec<EmailHeader>) -> Vec<EmailHeader> {
    let mut headers: Vec<(usize, EmailHeader)> = headers.into_iter().enumerate().collect();
    headers.sort_by_key(|(_, header)| header.name.starts_with("X-") || header.name.starts_with("x-"));
    let mut free_bytes = MAX_HEADER_BYTES;
    headers.retain(|(_, EmailHeader { name, value })| {
        let left = free_bytes.checked_sub(name.len() + value.len());
        free_bytes = left.unwrap_or(free_bytes);
        left.is_some()
    });
    headers.truncate(MAX_HEADERS);
    headers.sort_by_key(|(index, _)| *index);
    headers.into_iter().map(|(_, header)| header).collect()
}

fn origin(head: &HeaderSection<'_>, original: &Original, decoder: &Decoder<'_>, repairs: Repairs) -> Origin {
    let printable = |name: &str| {
        let value = decoder.text(head.first(name).filter(|value| value.len() <= 4 * MAX_TOKEN)?);
        (value.len() <= MAX_TOKEN && value.bytes().all(|byte| matches!(byte, b' '..=b'~'))).then_some(value)
    };
    let message_id = printable("Message-ID").and_then(|value| {
        let bracketed = value.strip_prefix('<').and_then(|rest| rest.split_once('>')).map(|(id, _)| id);
        let id = bracketed.or(value.contains('@').then_some(&value))?;
        (!id.is_empty() && !id.contains([' ', '<', '>'])).then(|| format!("<{id}>"))
    });
    let date = printable("Date").filter(|date| DateTime::parse_rfc822(date).is_some_and(|date| date.is_valid()));
    Origin::Converted(Box::new(Converted { message_id, date, mail_from: original.mail_from.clone(), repairs }))
}

#[cfg(test)]
mod tests;
