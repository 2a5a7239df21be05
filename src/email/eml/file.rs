//! Reads an .eml file into the fields of an email.
//!
//! Its parts are read like those of an email that came by SMTP. But the person who sends a file can correct it, so a text
//! that would be lost or changed is refused instead of repaired.

use std::{borrow::Cow, panic};

use bytes::Bytes;
use mail_parser::Encoding;

use super::{
    MALFORMED,
    addresses::{Entry, entries, repair_list, with_punctuation_encoded},
    charset::Hints,
    content::{self, DecodedContent},
    content_headers::is_body_type,
    fields::{HeaderSection, NonHeaderLine, TOO_MANY, with_crlf},
    header_end, headers,
    part_repair::repair_parts,
    source::{self, Source},
    structure::{Part, PartError, Reader},
    transfer_encoding::decode,
};
use crate::{
    message::{
        Repairs, Requirement, on_one_line,
        parser::{self, Unreadable},
        unfold,
    },
    policy::{Draft, DraftHeader, DraftMailbox, PartRole, Violation, non_empty, own_headers},
};

/// The headers that are kept besides the addresses and the subject. The other headers of an .eml file mostly record how
/// that email was once delivered.
const PRESERVED_HEADERS: [&str; 6] =
    ["In-Reply-To", "References", "List-Unsubscribe", "List-Unsubscribe-Post", "List-Id", "Auto-Submitted"];

/// What an .eml file contains.
pub struct EmlFile {
    pub draft: Draft,
    /// The value of `X-Postrider-Idempotency-Key`; empty without that header.
    pub idempotency_key: String,
    /// What its sender may have meant differently. The texts quote the file, so they are not for logs.
    pub warnings: Vec<String>,
}

/// Why an .eml file cannot be read into a draft. The text may quote the file, so it is not for logs.
#[derive(Debug, thiserror::Error)]
#[error("{0}")]
pub struct EmlError(String);

/// Reads an email in one of the forms in which editors and mail programs save it. Fails if a text would be lost or
/// changed. Addresses and limits are checked later, by [`policy`](crate::policy).
///
/// A panic of a decoder is returned as an error. The panic hook of the process still runs.
pub fn read(file: Vec<u8>) -> Result<EmlFile, EmlError> {
    let source = Source::new(file).map_err(EmlError)?;
    panic::catch_unwind(|| parse(&source)).unwrap_or_else(|_| Err(MALFORMED.to_owned())).map_err(EmlError)
}

/// Reads an email that has been delivered, as a mail client shows it. Unlike [`read`], it accepts a damaged text.
/// Returns `None` if its parts cannot be told apart, or a file cannot be decoded.
pub fn read_delivered(mime: &[u8]) -> Option<Draft> {
    let read = || {
        let email = Bytes::from(with_crlf(mime).into_owned());
        // The second reader accepts some of what is refused in a file, such as a boundary within a line.
        let mut parts = read_parts(&email, None).or_else(|_| Reader::new().read(&email)).ok()?;
        show_named_text(&mut parts);
        draft(&HeaderSection::read(&email, NonHeaderLine::IsSkipped)?, &parts, &Hints::of(&email))
    };
    panic::catch_unwind(read).ok()?
}

/// Whether an .eml file has the header that marks a sensitive email. A match in the body counts too.
pub fn is_sensitive(file: Vec<u8>) -> bool {
    Source::new(file).is_ok_and(|source| header_end::has_sensitive_mark(&source.bytes))
}

fn parse(source: &Source) -> Result<EmlFile, String> {
    // The reader of parts does not look into forwarded emails.
    if let Err(error @ Unreadable::TooDeep) = parser::parse(&source.bytes) {
        return Err(error.to_string());
    }
    let data = with_crlf(&source.bytes);
    let saved = matches!(data, Cow::Owned(_)).then_some(source.bytes.as_slice());
    let (headers, body) = source::split_headers(&data)?;
    let email = Bytes::from([&headers, b"\r\n".as_slice(), body].concat());
    let mut parts = read_parts(&email, saved)?;
    show_named_text(&mut parts);
    let parts: Vec<Part> = parts.into_iter().map(|part| decoded(part, source)).collect::<Result<_, _>>()?;
    let section = HeaderSection::read(&email, NonHeaderLine::IsSkipped).ok_or(TOO_MANY)?;
    let hints = Hints::of(&email);
    let draft = draft(&section, &parts, &hints).ok_or(MALFORMED)?;
    let idempotency_key = headers::text(section.first(own_headers::IDEMPOTENCY_KEY).unwrap_or_default(), &hints);
    Ok(EmlFile { draft, idempotency_key, warnings: address_warnings(&section, &hints) })
}

/// Returns `None` if a file cannot be decoded.
fn draft(section: &HeaderSection<'_>, parts: &[Part], hints: &Hints<'_>) -> Option<Draft> {
    let DecodedContent { text, html, files } = content::read(parts, hints, &mut Repairs::new())?;
    let mailboxes = |name| mailboxes(section, name, hints);
    let headers = PRESERVED_HEADERS.into_iter().filter_map(|name| {
        let value = section.first(name)?;
        let raw = hints.decode_header(value);
        let value = if raw.contains("=?") { headers::text(value, hints) } else { unfold(raw.trim()) };
        Some(DraftHeader { name: name.to_owned(), value })
    });
    Some(Draft {
        from: mailboxes("From").into_iter().next(),
        to: mailboxes("To"),
        cc: mailboxes("Cc"),
        bcc: mailboxes("Bcc"),
        reply_to: mailboxes("Reply-To"),
        subject: on_one_line(&headers::text(section.first("Subject").unwrap_or_default(), hints)),
        // Emails from scanners contain only attachments, but the service and most providers require a text.
        text: if text.is_empty() && html.is_empty() { "\n".to_owned() } else { text },
        attachments: files,
        headers: headers.collect(),
        html,
        ..Default::default()
    })
}

/// `saved` is the email before its line ends were converted, if they were. The parts are repaired only if they cannot
/// be read otherwise, or if that conversion may have changed a file.
fn read_parts(email: &Bytes, saved: Option<&[u8]>) -> Result<Vec<Part>, String> {
    let mut parts = Reader::new().read_to_rebuild(email);
    let needs_repair = match &parts {
        Ok(parts) => saved.is_some() && parts.iter().any(|part| is_unencoded(part) && part.is_file()),
        Err(PartError::Malformed(_)) => true,
        Err(PartError::UnreadableContent(_)) => false,
    };
    if needs_repair && let Some((repaired, _)) = repair_parts(email, saved, Requirement::Conversion) {
        parts = Reader::new().read_to_rebuild(&repaired);
    }
    parts.map_err(Violation::from).map_err(|violation| format!("{} {}", violation.field, violation.description))
}

/// Some mail programs give the text of an email a file name. Such an inline text is a body unless another precedes it.
fn show_named_text(parts: &mut [Part]) {
    content::show_named_alternatives(parts);
    let mut texts = parts.iter_mut().filter(|part| is_body_type(&part.headers.essence) && !part.headers.is_attachment);
    if let Some(first) = texts.next().filter(|part| part.role == Some(PartRole::File)) {
        first.role = Some(PartRole::Body);
    }
}

fn is_unencoded(part: &Part) -> bool {
    part.headers.encoding == Encoding::None
}

/// Returns the part without its transfer encoding.
fn decoded(mut part: Part, source: &Source) -> Result<Part, String> {
    let section = HeaderSection::read(&part.text, NonHeaderLine::IsSkipped).ok_or(TOO_MANY)?;
    match part.role {
        None => return Ok(part),
        // A signature would be invalid in the rebuilt email.
        Some(PartRole::Signature) => part.role = None,
        // The service detects the type of this file.
        Some(PartRole::File) if part.headers.essence == "text/plain" && section.first("Content-Type").is_none() => {
            part.headers.essence.clear();
        }
        Some(_) => {}
    }
    // An editor has converted the whole file, whatever charset its parts declare.
    let is_text = part.role == Some(PartRole::Body) || part.headers.parameter("charset").is_some();
    if source.is_utf8_throughout && is_unencoded(&part) && is_text {
        part.headers.set_charset("utf-8");
    }
    let (_, body) = source::split_headers(&part.text)?;
    let content = decode(body, part.headers.encoding).ok_or("a part with the encoding base64 contains other text")?;
    Ok(part.with_content(content.into()))
}

/// The entries that are meant as addresses. The service says what is wrong with an invalid one.
fn mailboxes(section: &HeaderSection<'_>, name: &str, hints: &Hints<'_>) -> Vec<DraftMailbox> {
    let mut mailboxes = Vec::new();
    for list in address_lists(section, name, hints) {
        let list = repair_list(name, &list, hints).unwrap_or(list);
        for entry in entries(&list).filter(|entry| is_meant_as_address(entry, hints)) {
            let entry = if name == "From" && mailboxes.is_empty() { entry.with_whole_name(&list) } else { entry };
            let address = headers::text(&entry.written_address(), hints);
            mailboxes.push(DraftMailbox { address, name: entry.name(hints).unwrap_or_default() });
        }
    }
    mailboxes
}

/// Names each text in the address headers that may be a mistyped recipient. The file is not refused for it, since it may
/// also be part of a name, or a placeholder that an option of the command replaces.
fn address_warnings(section: &HeaderSection<'_>, hints: &Hints<'_>) -> Vec<String> {
    let mut warnings = Vec::new();
    for name in ["To", "Cc", "Bcc", "Reply-To"] {
        for list in address_lists(section, name, hints) {
            for text in entries(&with_punctuation_encoded(&list)).filter_map(|entry| unused_text(&entry, hints)) {
                warnings.push(format!("{text:?} in {name} is not read as an address"));
            }
        }
    }
    warnings
}

/// The text of an entry without an address, or what a missing comma has put after its address or into its name.
fn unused_text(entry: &Entry, hints: &Hints<'_>) -> Option<String> {
    if !is_meant_as_address(entry, hints) {
        return non_empty(headers::text(&entry.text_outside_brackets(), hints));
    }
    if let Some(text) = entry.trailing_text() {
        return Some(headers::text(text, hints));
    }
    let own = entry.address()?;
    entry.addresses_in_name().find(|other| other.key() != own.key()).map(|other| other.as_str().to_owned())
}

/// The values of the headers of this name, in UTF-8. Some charsets write letters with the bytes of a parenthesis or a
/// quotation mark, so a list is decoded before it is split.
fn address_lists(section: &HeaderSection<'_>, name: &str, hints: &Hints<'_>) -> Vec<Vec<u8>> {
    section.all(name).map(|list| headers::with_words_kept(list, hints).into_bytes()).collect()
}

fn is_meant_as_address(entry: &Entry, hints: &Hints<'_>) -> bool {
    let address = headers::text(&entry.written_address(), hints);
    entry.has_at() || address.contains('@') || (entry.is_bracketed() && !address.is_empty())
}

#[cfg(test)]
mod tests;
