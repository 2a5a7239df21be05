//! Converts a submitted email to fields, for a provider that cannot carry its original, and for people to look at.

use std::{
    borrow::Cow,
    collections::HashSet,
    panic::{AssertUnwindSafe, catch_unwind},
};

use bytes::Bytes;
use mail_parser::{DateTime, Message, MessagePart, MimeHeaders as _, PartType};

use super::{
    Source, attachments, bodies,
    fields::{Head, OtherLine},
    headers::Decoder,
    on_one_line,
    structure::{Part, Reader, SMIME},
    submitted::{MAX_SUBJECT_BYTES, subject},
};
use crate::{
    message::{
        Attachment, ConversionError, Converted, Email, EmailHeader, HeaderKind, MAX_TOKEN, Origin, Original, unfold,
    },
    policy::{self, Draft, DraftHeader, DraftMailbox, PartRole, Policy, Violations, filled},
};

const UNREADABLE: ConversionError = ConversionError::Invalid("its parts cannot be read");

/// The most bytes of a header that is decoded. `SendEmail` refuses a larger one, however it was encoded.
const MAX_HEADER_BYTES: usize = 40 * 1024;

/// The converted form of a submitted email, with [`Origin::Converted`]. It has the same mailboxes in the same order. It
/// does not depend on the settings, so an email that could be converted when it was accepted always can.
///
/// Any other email is returned as it is.
pub fn convert(email: &Email) -> Result<Email, ConversionError> {
    let Some(original) = email.original() else { return Ok(email.clone()) };
    catch_unwind(AssertUnwindSafe(|| convert_original(email, original))).unwrap_or(Err(UNREADABLE))
}

/// What can be read of a submitted email as fields, for people to look at. It also reads one that cannot be converted:
/// signatures and the parts of reports are attachments, and a text that is not in its charset is read as windows-1252.
pub fn preview(email: &Email) -> Email {
    let Some(original) = email.original() else { return email.clone() };
    let partly = || catch_unwind(AssertUnwindSafe(|| preview_original(email, original))).ok().flatten();
    convert(email).ok().or_else(partly).unwrap_or_else(|| email.clone())
}

fn convert_original(email: &Email, original: &Original) -> Result<Email, ConversionError> {
    let decoder = Decoder::new(&original.mime);
    let head = Head::read(&original.mime, OtherLine::BeginsBody).ok_or(UNREADABLE)?;
    let parts = Reader::new(&decoder).read(&original.mime).map_err(|_| UNREADABLE)?;
    if let Some(obstacle) = parts.iter().find_map(obstacle) {
        return Err(obstacle);
    }
    let mut draft = read_content(&parts, None)?;
    if draft.text.is_empty() && draft.html.is_empty() {
        if parts.iter().any(Part::is_other_form) {
            return Err(ConversionError::Invalid("its text is neither plain text nor HTML"));
        }
        // Emails from scanners contain only attachments, but most providers require a text.
        draft.text.push('\n');
    }
    if head.first("Subject").is_some_and(|value| value.len() > MAX_SUBJECT_BYTES) {
        return Err(ConversionError::Invalid(LONG_SUBJECT));
    }
    if draft.attachments.iter().any(|file| file.content.is_empty()) {
        return Err(ConversionError::Invalid("a file is empty"));
    }
    // The mailboxes were checked when the email was accepted. The sender stands in for them here.
    let sender = DraftMailbox { address: email.from.address.as_str().to_owned(), name: String::new() };
    (draft.from, draft.to) = (Some(sender.clone()), vec![sender]);
    (draft.subject, draft.headers) = (subject(&head, &decoder), headers(&head, &decoder));
    let Email { text, html, attachments, headers, .. } =
        Policy::without_settings().admit(draft).map_err(|violations| refusal(&violations))?;
    Ok(Email { text, html, attachments, headers, origin: origin(&head, original, &decoder), ..email.clone() })
}

fn preview_original(email: &Email, original: &Original) -> Option<Email> {
    let decoder = Decoder::new(&original.mime);
    let head = Head::read(&original.mime, OtherLine::BeginsBody)?;
    let parts = Reader::new(&decoder).read(&original.mime).ok()?;
    let draft = read_content(&parts, None).or_else(|_| read_content(&parts, Some(&decoder))).ok()?;
    let attachments = draft.attachments.into_iter().map(|file| Attachment {
        filename: file.filename,
        content_type: filled(file.content_type).unwrap_or_else(|| "application/octet-stream".to_owned()),
        content: file.content,
        content_id: filled(file.content_id),
    });
    let headers = headers(&head, &decoder).into_iter().map(|DraftHeader { name, value }| EmailHeader { name, value });
    Some(Email {
        text: filled(draft.text),
        html: filled(draft.html),
        attachments: attachments.collect(),
        headers: headers.collect(),
        origin: origin(&head, original, &decoder),
        ..email.clone()
    })
}

/// Why an email with this part cannot be converted.
fn obstacle(part: &Part) -> Option<ConversionError> {
    match part.description.essence.as_str() {
        "multipart/signed" => Some(ConversionError::Signed),
        "multipart/encrypted" => Some(ConversionError::Encrypted),
        "multipart/report" => Some(ConversionError::Report),
        essence if SMIME.contains(&essence) => {
            let parsed = MessagePart { headers: part.description.headers.clone(), ..Default::default() };
            let kind = parsed.content_type().and_then(|declared| declared.attribute("smime-type"));
            let is_signed = kind.is_some_and(|kind| kind.eq_ignore_ascii_case("signed-data"));
            Some(if is_signed { ConversionError::Signed } else { ConversionError::Encrypted })
        }
        _ => None,
    }
}

/// The text, the HTML and the attachments, made as from an .eml file. With `guess`, the bodies are read like headers,
/// in whichever charset fits.
fn read_content(parts: &[Part], guess: Option<&Decoder<'_>>) -> Result<Draft, ConversionError> {
    let contents = parts.iter().map(|part| match (part.role, guess) {
        (None, _) => Ok(Bytes::new()),
        (Some(PartRole::Body), Some(decoder)) => part.content().map(|text| decoder.utf8(&text).into_owned().into()),
        (Some(_), _) => part.content(),
    });
    let contents: Vec<Bytes> = contents.collect::<Result<_, _>>().map_err(|_| UNREADABLE)?;
    let message = as_parsed(parts, &contents).ok_or(UNREADABLE)?;
    let [of_bodies, of_files] =
        [guess.is_some(), false].map(|is_utf8_throughout| Source { bytes: Vec::new(), is_utf8_throughout });
    let mut html = bodies::html(&of_bodies, &message).map_err(|_| ConversionError::Charset)?;
    let text = bodies::text(&of_bodies, &message).map_err(|_| ConversionError::Charset)?;
    let attachments = attachments::read(&of_files, &message, &mut html);
    Ok(Draft { text, html, attachments, ..Default::default() })
}

/// The parts in the form of the parser's result. Each is a body, an attachment, a multipart or another form of the
/// text.
fn as_parsed<'a>(parts: &[Part], contents: &'a [Bytes]) -> Option<Message<'a>> {
    let is_body = |part: &Part| part.role == Some(PartRole::Body) && !part.is_other_form();
    let is_html = |part: &Part| part.description.essence == "text/html";
    let forms: HashSet<(usize, bool)> =
        parts.iter().filter(|part| is_body(part)).filter_map(|part| Some((part.alternative?, is_html(part)))).collect();
    let (mut message, mut texts) = (Message::default(), Vec::new());
    for ((part, content), id) in parts.iter().zip(contents).zip(0..) {
        let mut parsed = MessagePart { headers: part.description.headers.clone(), ..Default::default() };
        if is_body(part) {
            // The readers of bodies take the bytes from the raw message, and decode the charset themselves.
            parsed.offset_body = texts.len().try_into().ok()?;
            texts.extend_from_slice(content);
            parsed.offset_end = texts.len().try_into().ok()?;
            parsed.body = if is_html(part) { PartType::Html("".into()) } else { PartType::Text("".into()) };
            // A body without an alternative of the other kind belongs to the text and to the HTML.
            let is_alone = part.alternative.is_none_or(|around| !forms.contains(&(around, !is_html(part))));
            message.html_body.extend((is_alone || is_html(part)).then_some(id));
            message.text_body.extend((is_alone || !is_html(part)).then_some(id));
        } else if part.role.is_some_and(|role| role != PartRole::Body) {
            parsed.body = PartType::Binary(Cow::Borrowed(content));
            message.attachments.push(id);
        }
        message.parts.push(parsed);
    }
    message.raw_message = texts.into();
    Some(message)
}

/// The headers that `SendEmail` would accept, decoded.
fn headers(head: &Head<'_>, decoder: &Decoder<'_>) -> Vec<DraftHeader> {
    let headers = head.fields.iter().filter(|field| field.value.len() <= MAX_HEADER_BYTES).map(|field| {
        let written = decoder.utf8(field.value);
        let value = match HeaderKind::of(field.name) == HeaderKind::Text || written.contains("=?") {
            true => on_one_line(&decoder.text(field.value)),
            false => unfold(written.trim()),
        };
        DraftHeader { name: field.name.to_owned(), value }
    });
    headers.filter(policy::accepts_header).collect()
}

fn origin(head: &Head<'_>, original: &Original, decoder: &Decoder<'_>) -> Origin {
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
    Origin::Converted(Box::new(Converted { message_id, date, mail_from: original.mail_from.clone() }))
}

const LONG_SUBJECT: &str = "the subject is too long";

/// The reason for which `SendEmail` would refuse the converted form.
fn refusal(violations: &Violations) -> ConversionError {
    let field = violations.listed().first().map_or("", |violation| violation.field.as_str());
    ConversionError::Invalid(match field.rsplit('.').next().unwrap_or_default() {
        "subject" => LONG_SUBJECT,
        "headers" => "it has too many headers",
        "filename" => "the name of a file is too long or invalid",
        "content_id" => "a Content-ID is invalid, or two files have the same",
        _ => "a part cannot be attached as a file",
    })
}

#[cfg(test)]
mod tests;
