//! Writes header lines: folded, and with encoded words (RFC 2047) where they are needed.
//!
//! Spam filters penalize encoded words that hold only ASCII, so no text is encoded just to keep its lines short.

use std::{
    borrow::Cow,
    fmt::{self, Write},
};

use email_encoding::headers::{rfc2047, rfc2231, writer::EmailWriter};

use super::{MAX_LINE_BYTES, MimeError};
use crate::message::{HeaderKind, MAX_TOKEN_BYTES, Mailbox, quoted, structured::split_name};

/// The preferred maximum length of a header line (RFC 2047, section 2).
const LINE_LENGTH: usize = 76;

/// The longest word or quoted string that fits into a line with the name of any header.
const MAX_RAW_WORD_BYTES: usize = 900;

/// Appends a header whose value is written by `value`.
pub(super) fn write(out: &mut String, name: &str, value: impl FnOnce(&mut EmailWriter<'_>) -> fmt::Result) {
    out.push_str(name);
    out.push_str(": ");
    let mut writer = EmailWriter::new(out, name.len() + 2, 0, false);
    value(&mut writer).expect("writing to a string cannot fail");
    drop(writer);
    out.push_str("\r\n");
}

/// Appends a header of mailboxes, one per line, or nothing if there are none.
pub(super) fn write_mailboxes(out: &mut String, name: &str, mailboxes: &[Mailbox]) -> Result<(), MimeError> {
    for display in mailboxes.iter().filter_map(|m| m.name.as_deref()) {
        refuse_control(display, "a display name")?;
    }
    if let Some((first, rest)) = mailboxes.split_first() {
        write(out, name, |w| {
            write_mailbox(w, first)?;
            for mailbox in rest {
                w.write_char(',')?;
                w.new_line()?;
                w.space();
                write_mailbox(w, mailbox)?;
            }
            Ok(())
        });
    }
    Ok(())
}

pub(super) fn write_subject(out: &mut String, subject: &str) -> Result<(), MimeError> {
    refuse_control(subject, "the subject")?;
    write(out, "Subject", |w| write_unstructured(w, subject));
    Ok(())
}

/// Appends a caller's header.
pub(super) fn write_custom(out: &mut String, name: &str, value: &str) -> Result<(), MimeError> {
    if name.is_empty() || name.len() > LINE_LENGTH || !name.bytes().all(|b| b.is_ascii_graphic() && b != b':') {
        return Err(MimeError::HeaderName);
    }
    refuse_control(value, "the value of a header")?;
    write(out, name, |w| write_value(w, name, value));
    Ok(())
}

/// The value of a caller's header on one line, without encoding if it is ASCII.
pub(super) fn unfolded(name: &str, value: &str) -> String {
    let kind = HeaderKind::for_name(name);
    if value.is_ascii() {
        return kind.normalize(value).map_or_else(|_| value.to_owned(), Cow::into_owned);
    }
    let mut folded = String::new();
    let mut writer = EmailWriter::new(&mut folded, 0, 0, false);
    write_value(&mut writer, name, value).expect("writing to a string cannot fail");
    drop(writer);
    folded.replace("\r\n", "")
}

fn write_value(w: &mut EmailWriter<'_>, name: &str, value: &str) -> fmt::Result {
    let kind = HeaderKind::for_name(name);
    let normalized = kind.normalize(value);
    let value = normalized.as_deref().unwrap_or(value);
    // `Text` is unstructured text. The other kinds hold ids or URLs, which must stay unencoded for programs to read
    // them. `Named` is a display name followed by an identifier in angle brackets, as in List-Id.
    match (kind, split_name(value)) {
        (HeaderKind::Text, _) => write_unstructured(w, value),
        _ if is_printable_ascii(value) && value.split(' ').all(|token| token.len() <= MAX_TOKEN_BYTES) => {
            w.folding().write_str(value)
        }
        (HeaderKind::Named, Some((display, identifier))) if is_printable_ascii(identifier) => {
            rfc2047::encode(display, w)?;
            w.space();
            w.folding().write_str(identifier)
        }
        _ => rfc2047::encode(value, w),
    }
}

/// Writes `; name="value"` on a new line. The value must be printable ASCII.
pub(super) fn write_parameter(w: &mut EmailWriter<'_>, name: &str, value: &str) -> fmt::Result {
    w.write_char(';')?;
    w.new_line()?;
    w.space();
    write!(w, "{name}={}", quoted(value))
}

/// Writes a file name as the parameter `name` of Content-Type, for mail clients that do not know RFC 2231. They expect
/// encoded words inside the quotes, although RFC 2047, section 5 forbids that. Other clients read `filename`.
pub(super) fn write_legacy_filename(w: &mut EmailWriter<'_>, filename: &str) -> fmt::Result {
    if is_plain_filename(filename) && filename.len() <= MAX_RAW_WORD_BYTES {
        return write_parameter(w, "name", filename);
    }
    w.write_char(';')?;
    w.new_line()?;
    w.space();
    w.write_str("name=\"")?;
    rfc2047::encode(filename, w)?;
    w.write_char('"')
}

/// Writes a file name of any script and length as the parameter `filename` of Content-Disposition (RFC 2231).
pub(super) fn write_filename(w: &mut EmailWriter<'_>, filename: &str) -> fmt::Result {
    let name = "filename";
    let is_plain = is_plain_filename(filename);
    // Write a short, plain name directly, on a line of its own (the 4 is for a space, `=` and two quotes). The RFC 2231
    // encoder might split it into sections, which not all mail clients support.
    if is_plain && name.len() + filename.len() + 4 < LINE_LENGTH {
        return write_parameter(w, name, filename);
    }
    w.write_char(';')?;
    w.space();
    // The encoder would write any ASCII name as a quoted string. But some mail clients wrongly decode "=?…?=" inside
    // quotes, and they differ in how they handle backslashes. So the name is percent-encoded here, with three
    // characters per byte.
    if !is_plain && filename.is_ascii() && 3 * filename.len() <= MAX_RAW_WORD_BYTES {
        w.new_line()?;
        let escaped: String = filename.bytes().map(|b| format!("%{b:02X}")).collect();
        return write!(w, "{name}*=utf-8''{escaped}");
    }
    rfc2231::encode(name, filename, w)
}

/// Refuses control characters, which could end a header.
pub(super) fn refuse_control(text: &str, field: &'static str) -> Result<(), MimeError> {
    if text.chars().any(char::is_control) { Err(MimeError::Control(field)) } else { Ok(()) }
}

fn write_mailbox(w: &mut EmailWriter<'_>, mailbox: &Mailbox) -> fmt::Result {
    let address = mailbox.address.as_str();
    let Some(display) = mailbox.name.as_deref().filter(|name| !name.is_empty()) else {
        return w.write_str(address);
    };
    // A plain name is quoted here, and stays on one line: many mail clients do not unfold a quoted string.
    // `email-encoding` would fold it, and would leave a name with dots unquoted, which is invalid.
    let in_quotes = quoted(display);
    if needs_no_encoding(display) && in_quotes.len() <= MAX_RAW_WORD_BYTES {
        w.write_str(&in_quotes)?;
    } else {
        rfc2047::encode(display, w)?;
    }
    w.space();
    if w.projected_line_len() + address.len() + 2 > LINE_LENGTH {
        w.new_line()?;
    }
    write!(w, "<{address}>")
}

fn write_unstructured(w: &mut EmailWriter<'_>, text: &str) -> fmt::Result {
    let is_plain = needs_no_encoding(text);
    // Not all mail clients preserve repeated spaces when a line is folded.
    let can_be_folded = text.split(' ').all(|word| !word.is_empty() && word.len() <= MAX_RAW_WORD_BYTES);
    if is_plain && can_be_folded {
        w.folding().write_str(text)
    } else if is_plain && w.line_len() + text.len() <= MAX_LINE_BYTES {
        w.write_str(text)
    } else {
        rfc2047::encode(text, w)
    }
}

fn is_plain_filename(filename: &str) -> bool {
    needs_no_encoding(filename) && !filename.contains(['"', '\\'])
}

/// Whether a text needs no encoding: printable ASCII without anything that looks like an encoded word.
fn needs_no_encoding(text: &str) -> bool {
    is_printable_ascii(text) && !text.contains("=?")
}

fn is_printable_ascii(text: &str) -> bool {
    text.bytes().all(|b| (b' '..=b'~').contains(&b))
}
