//! Finds where the headers of a MIME email end. If the sending program writes a line break into a header value, the
//! header section ends too early, and the remaining headers land in the body. This module calls them "cut off".

use memchr::memmem;
use postrider_primitives::letter_case::starts_with_ignore_case;

use super::{
    addresses::entries,
    fields::{self, HeaderSection, NonHeaderLine},
};
use crate::{
    message::Repair,
    policy::{Violation, own_headers},
};

/// An empty line inside a header value moves the following headers into the body. This many bytes at the start of the
/// body are searched for the header that marks a sensitive email, in case it was among them.
pub(super) const MAX_CUT_OFF_BYTES: usize = 16 * 1024;

/// Reads the header section of an email. An email that was saved as a file may begin with a byte-order mark, or with
/// the `From ` line of an mbox file (RFC 4155). These are dropped, since all headers would be sent as text otherwise.
pub(super) fn read_header_section(data: &[u8]) -> Result<HeaderSection<'_>, Violation> {
    let data = data.strip_prefix("\u{feff}".as_bytes()).unwrap_or(data);
    let section = read_section(data)?;
    if section.fields.is_empty()
        && data.starts_with(b"From ")
        && let Some(end) = memchr::memchr(b'\n', data)
    {
        let after_mbox_line = read_section(&data[end + 1..])?;
        if after_mbox_line.first("From").is_some() {
            return Ok(after_mbox_line);
        }
    }
    Ok(section)
}

fn read_section(text: &[u8]) -> Result<HeaderSection<'_>, Violation> {
    HeaderSection::read(text, NonHeaderLine::BeginsBody)
        .filter(|section| section.fields.len() <= fields::MAX_FIELDS)
        .ok_or_else(|| Violation::new("email", fields::TOO_MANY))
}

/// Removes every second line of an email in which each line end was doubled, as by a program that converts both the CR
/// and the LF. Returns `None` unless the result begins with several headers, From among them, and an empty line.
pub(super) fn without_double_spacing(data: &[u8]) -> Option<Vec<u8>> {
    let lines = || data.split_inclusive(|byte| *byte == b'\n');
    if !lines().skip(1).step_by(2).all(|line| line == b"\r\n") {
        return None;
    }
    let email: Vec<u8> = lines().step_by(2).flatten().copied().collect();
    let section = read_header_section(&email).ok()?;
    let has_headers = section.fields.len() > 1 && section.first("From").is_some() && section.rest.starts_with(b"\r\n");
    has_headers.then_some(email)
}

/// Repairs an email whose header section ends early. Returns `None` if it needs no repair.
pub(super) fn repair(section: &HeaderSection<'_>) -> Option<(Vec<u8>, Repair)> {
    match rejoin_broken_header(section) {
        Some(email) => Some((email, Repair::BrokenHeader)),
        None => without_bcc(section).map(|email| (email, Repair::HeaderLeftOut)),
    }
}

/// Repairs a header that a stray line break has split: each line among the headers that is not a header becomes a
/// continuation of the header before it. Returns `None` if those lines may be the first paragraph of the text.
fn rejoin_broken_header(section: &HeaderSection<'_>) -> Option<Vec<u8>> {
    // If the lines include a MIME delimiter, their `Content-` headers may belong to a part, not to the email.
    let has_delimiter = cut_off_lines(section).any(|line| line.starts_with(b"--"));
    let expects_content_headers = section.first("MIME-Version").is_some() || has_broken_subject(section);
    let mut missing = vec!["Content-Type", "Content-Transfer-Encoding"];
    missing.retain(|name| expects_content_headers && !has_delimiter && section.first(name).is_none());

    // A header shows that the lines before it are cut off if it is rare in text, and only headers follow it. A header
    // for Postrider always does, since it must not be overlooked, and so does a Bcc after it.
    let (mut last_header, mut last_certain) = (None, None);
    for (index, (line, is_in_bcc)) in mark_bcc_lines(section).enumerate() {
        if starts_with_ignore_case(line, own_headers::PREFIX) || (last_certain.is_some() && is_bcc(line)) {
            (last_header, last_certain) = (Some(index), Some(index));
        } else if is_bcc(line) || is_header(line, "MIME-Version") || missing.iter().any(|name| is_header(line, name)) {
            last_header = Some(index);
        } else if is_in_bcc {
            last_header = Some(index + 1);
            last_certain = last_certain.and(last_header);
        } else if fields::name(line).is_none() && !is_continuation(line) {
            last_header = last_certain;
        }
    }
    let last_header = last_header?;
    let mut email: Vec<u8> = section.fields.iter().flat_map(|field| field.bytes).copied().collect();
    let mut copied = 0;
    for line in cut_off_lines(section).take(last_header) {
        if fields::name(line).is_none() {
            // Give up if no header precedes the line, since there is nothing to continue.
            email.first()?;
            email.push(b' ');
        }
        email.extend_from_slice(line);
        copied += line.len();
    }
    email.extend_from_slice(&section.body()[copied..]);
    Some(email)
}

/// Whether the cut-off lines are the second line of the subject, and then a Content-Type that the body proves right.
fn has_broken_subject(section: &HeaderSection<'_>) -> bool {
    let mut lines = cut_off_lines(section);
    let is_sentence = lines.next().is_some_and(|line| matches!(line.trim_ascii_end().last(), Some(b':' | b'.' | b',')));
    let body = &section.body()[cut_off_lines(section).map(<[u8]>::len).sum::<usize>()..];
    let is_type_of_body = |line: &[u8]| {
        (starts_with_ignore_case(line, "Content-Type: text/html") && body.trim_ascii_start().starts_with(b"<"))
            || (starts_with_ignore_case(line, "Content-Type: multipart/") && memmem::find(body, b"\n--").is_some())
    };
    let mut headers = lines.take_while(|line| fields::name(line).is_some() || is_continuation(line));
    let has_type = headers.find(|line| is_header(line, "Content-Type")).is_some_and(is_type_of_body);
    has_type && !is_sentence && section.fields.last().is_some_and(|field| field.is("Subject"))
}

/// Returns the cut-off lines, and for each whether it belongs to a Bcc header.
fn mark_bcc_lines<'a>(section: &HeaderSection<'a>) -> impl Iterator<Item = (&'a [u8], bool)> {
    let mut previous_in_bcc = section.fields.last().map(|field| field.bytes).filter(|field| is_bcc(field));
    cut_off_lines(section).map(move |line| {
        let is_in_bcc = is_bcc(line) || previous_in_bcc.is_some_and(|previous| continues_list(previous, line));
        previous_in_bcc = is_in_bcc.then_some(line);
        (line, is_in_bcc)
    })
}

/// Whether a line continues a list of addresses, even if it is not indented. A sentence can look like a name and an
/// address, so a name counts only if the previous line is unfinished.
fn continues_list(previous: &[u8], line: &[u8]) -> bool {
    let is_unfinished = matches!(previous.trim_ascii_end().last(), Some(b',' | b';' | b':'));
    let is_address = if is_unfinished {
        entries(line).last().is_some_and(|entry| entry.address().is_some())
    } else {
        line.contains(&b'@') && entries(line).all(|entry| entry.address().is_some() && !entry.is_bracketed())
    };
    is_continuation(line) || (is_address && fields::name(line).is_none())
}

pub(super) fn is_continuation(line: &[u8]) -> bool {
    matches!(line.first(), Some(b' ' | b'\t'))
}

fn is_bcc(line: &[u8]) -> bool {
    is_header(line, "Bcc") || is_header(line, "Resent-Bcc")
}

pub(super) fn is_header(line: &[u8], wanted: &str) -> bool {
    fields::name(line).is_some_and(|(name, _)| name.eq_ignore_ascii_case(wanted))
}

/// Removes Bcc from the cut-off lines. Those lines are sent as the body, so recipients would see the Bcc addresses.
/// Returns `None` if there is no Bcc.
fn without_bcc(section: &HeaderSection<'_>) -> Option<Vec<u8>> {
    if !mark_bcc_lines(section).any(|(_, is_in_bcc)| is_in_bcc) {
        return None;
    }
    let mut email: Vec<u8> = section.fields.iter().flat_map(|field| field.bytes).chain(b"\r\n").copied().collect();
    let mut read_bytes = 0;
    for (line, is_in_bcc) in mark_bcc_lines(section) {
        if !is_in_bcc {
            email.extend_from_slice(line);
        }
        read_bytes += line.len();
    }
    email.extend_from_slice(&section.body()[read_bytes..]);
    Some(email)
}

/// Whether a line of the text is the header that marks a sensitive email.
pub fn has_sensitive_mark(text: &[u8]) -> bool {
    let starts = memmem::find_iter(text, b"\n").map(|end| end + 1).chain([0]);
    starts.map(|start| &text[start..]).filter(|line| starts_with_ignore_case(line, own_headers::SENSITIVE)).any(
        |line| {
            let value = line[own_headers::SENSITIVE.len()..].trim_ascii_start().strip_prefix(b":");
            value.is_some_and(own_headers::is_sensitive_mark)
        },
    )
}

/// Returns the lines that may be cut-off headers: the start of the body, up to its first empty line. There are none if
/// the email has a header section that ends properly, with an empty line.
fn cut_off_lines<'a>(section: &HeaderSection<'a>) -> impl Iterator<Item = &'a [u8]> {
    // `section.rest` is everything after the header fields, including the empty line if there is one.
    let has_ended_early = section.fields.is_empty() || !section.rest.starts_with(b"\r\n");
    let body = if has_ended_early { section.body() } else { &[] };
    body.split_inclusive(|byte| *byte == b'\n').take_while(|line| *line != b"\r\n")
}
