//! Repairs an .eml file before `mail_parser` reads it.
//!
//! That parser recognizes only the delimiter of the innermost multipart, stops decoding at the first mistake, and does
//! not join text that is split over several encoded words or parameter sections.

use mail_parser::{MessageParser, MimeHeaders as _};

use super::headers;
use crate::message::parser::MAX_DEPTH;

/// A multipart that contains the current line.
struct Multipart {
    delimiter: Vec<u8>,
    /// Whether its first delimiter has been read.
    has_started: bool,
}

/// The kind of body that a part has, according to its headers.
struct Part {
    multipart: Option<Multipart>,
    is_quoted_printable: bool,
    /// Whether the body is an email, which begins with headers of its own.
    is_email: bool,
}

/// The state of the repair: the output so far, and what the next line belongs to.
struct Repairer<'a> {
    original: &'a [u8],
    email: Vec<u8>,
    open_multiparts: Vec<Multipart>,
    /// The offset in `email` at which the current header section begins; `None` in a body.
    header_start: Option<usize>,
    /// While an attached email is being read, the number of multiparts around it; otherwise `None`. The headers of an
    /// attached email are left unchanged.
    attached_depth: Option<usize>,
    is_quoted_printable: bool,
}

/// Rewrites the headers in UTF-8, encodes each literal `=` in quoted-printable text, and adds missing closing
/// delimiters. A multipart without one is closed at the next delimiter of an outer multipart, or at the end of the
/// email. Fails if a header cannot be decoded, or if a header section has a line that is not a header.
pub(super) fn repaired(email: &[u8]) -> Result<Vec<u8>, String> {
    let mut repairer = Repairer {
        original: email,
        email: Vec::with_capacity(email.len()),
        open_multiparts: Vec::new(),
        header_start: Some(0),
        attached_depth: None,
        is_quoted_printable: false,
    };
    let mut lines = email.split_inclusive(|byte| *byte == b'\n');
    while let Some(line) = lines.next() {
        let content = line.trim_ascii_end();
        if let Some((level, is_last)) = delimiter_level(content, &repairer.open_multiparts) {
            repairer.end_parts(level, is_last)?;
            repairer.email.extend_from_slice(line);
            repairer.header_start = (!is_last).then_some(repairer.email.len());
        } else if repairer.header_start.is_some() && content.is_empty() {
            let before = &repairer.email[repairer.header_start.unwrap_or_default()..];
            if b" \t".contains(&line[0]) && headers::header_section_continues(before, lines.clone()) {
                continue;
            }
            // Remove blanks from the empty line: the parser would read it as a continuation of the last header.
            repairer.email.extend(line.iter().filter(|byte| !b" \t".contains(byte)));
            repairer.end_headers()?;
            if repairer.open_multiparts.len() > MAX_DEPTH {
                // The email is nested too deeply. Return it unrepaired, and the parser reports that.
                return Ok(email.to_vec());
            }
        } else if repairer.header_start.is_some() {
            if repairer.attached_depth.is_none() {
                check_header(content)?;
            }
            repairer.email.extend_from_slice(line);
        } else if repairer.is_quoted_printable {
            escape_equals_signs(&mut repairer.email, line);
        } else {
            repairer.email.extend_from_slice(line);
        }
    }
    repairer.end_headers()?;
    if !email.ends_with(b"\n") && !repairer.open_multiparts.is_empty() {
        repairer.email.extend_from_slice(b"\r\n");
    }
    repairer.close_from(0);
    Ok(repairer.email)
}

impl Repairer<'_> {
    /// Ends the current header section: rewrites it in UTF-8, and records which kind of body follows.
    fn end_headers(&mut self) -> Result<(), String> {
        let Some(start) = self.header_start.take() else { return Ok(()) };
        if self.attached_depth.is_none() {
            let rewritten = headers::in_utf8(&self.email[start..], self.original)?;
            self.email.truncate(start);
            self.email.extend(rewritten);
        }
        let part = Part::read(&self.email[start..]);
        self.is_quoted_printable = part.is_quoted_printable;
        if part.is_email {
            self.header_start = Some(self.email.len());
            self.attached_depth.get_or_insert(self.open_multiparts.len());
        }
        self.open_multiparts.extend(part.multipart);
        Ok(())
    }

    /// Handles a delimiter of the multipart at index `level` of `open_multiparts`: ends the current part, and closes
    /// all multiparts inside it. `is_last` is true for a closing delimiter.
    fn end_parts(&mut self, level: usize, is_last: bool) -> Result<(), String> {
        if self.header_start.is_some() {
            self.email.extend_from_slice(b"\r\n");
            self.end_headers()?;
        }
        self.close_from(level + 1);
        self.open_multiparts[level].has_started = true;
        self.open_multiparts.truncate(if is_last { level } else { level + 1 });
        self.attached_depth = self.attached_depth.filter(|depth| level >= *depth);
        self.is_quoted_printable = false;
        Ok(())
    }

    /// Writes the closing delimiters of the open multiparts at `level` and deeper, the innermost first.
    fn close_from(&mut self, level: usize) {
        for multipart in self.open_multiparts.drain(level..).rev().filter(|multipart| multipart.has_started) {
            self.email.extend([&multipart.delimiter[..], b"--\r\n"].concat());
        }
    }
}

impl Part {
    fn read(headers: &[u8]) -> Self {
        let headers = MessageParser::new().with_mime_headers().parse_headers(headers);
        let declared = headers.as_ref().and_then(|headers| headers.content_type());
        let encoding = headers.as_ref().and_then(|headers| headers.content_transfer_encoding()).unwrap_or_default();
        let is_quoted_printable = encoding.eq_ignore_ascii_case("quoted-printable");
        let is_encoded = is_quoted_printable || encoding.eq_ignore_ascii_case("base64");
        let boundary =
            declared.filter(|media| media.ctype() == "multipart").and_then(|media| media.attribute("boundary"));
        let is_email = declared.is_some_and(|media| media.ctype() == "message" && media.subtype() == Some("rfc822"));
        Self {
            multipart: boundary
                .filter(|boundary| !boundary.is_empty())
                .map(|boundary| Multipart { delimiter: format!("--{boundary}").into_bytes(), has_started: false }),
            is_quoted_printable,
            is_email: is_email && !is_encoded,
        }
    }
}

/// The level of the multipart that this line delimits, and whether it is the closing delimiter.
fn delimiter_level(line: &[u8], open_multiparts: &[Multipart]) -> Option<(usize, bool)> {
    if !line.starts_with(b"--") {
        return None;
    }
    open_multiparts.iter().enumerate().rev().find_map(|(level, multipart)| {
        match line.strip_prefix(&*multipart.delimiter)? {
            b"" => Some((level, false)),
            b"--" => Some((level, true)),
            _ => None,
        }
    })
}

/// Rejects a line that is not a header, a continuation line or the `From ` line of an mbox file. Otherwise the text
/// that begins with it would be lost.
fn check_header(line: &[u8]) -> Result<(), String> {
    if headers::name(line).is_some()
        || [&b" "[..], b"\t", b"From ", b">From "].iter().any(|beginning| line.starts_with(beginning))
    {
        return Ok(());
    }
    let line: String = String::from_utf8_lossy(line).chars().take(60).collect();
    Err(format!("{line:?} is not a header; there must be an empty line before the text"))
}

/// Appends a line of quoted-printable text, and encodes each stray `=` as `=3D`. A `=` at the end of the line is a soft
/// line break, unless another `=` precedes it.
pub(super) fn escape_equals_signs(email: &mut Vec<u8>, line: &[u8]) {
    let (mut copied, length) = (0, line.trim_ascii_end().len());
    for at in memchr::memchr_iter(b'=', line) {
        let is_stray = match &line[at + 1..] {
            [first, second, ..] if first.is_ascii_hexdigit() && second.is_ascii_hexdigit() => false,
            _ => at + 1 < length || line[..at].ends_with(b"="),
        };
        if is_stray {
            email.extend_from_slice(&line[copied..=at]);
            email.extend_from_slice(b"3D");
            copied = at + 1;
        }
    }
    email.extend_from_slice(&line[copied..]);
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_literal_equals_sign_is_encoded() {
        for (line, expected) in [
            ("a=3Db=\r\n", "a=3Db=\r\n"),
            ("a = 5, class=\"x\"= \n", "a =3D 5, class=3D\"x\"= \n"),
            ("a=1\n", "a=3D1\n"),
            ("===\n", "=3D=3D=3D\n"),
            ("=\n", "=\n"),
        ] {
            let mut encoded = Vec::new();
            escape_equals_signs(&mut encoded, line.as_bytes());
            assert_eq!(String::from_utf8_lossy(&encoded), expected, "{line:?}");
        }
    }

    #[test]
    fn inner_parts_end_with_their_multipart() {
        let multipart = |boundary: &str| format!("Content-Type: multipart/mixed; boundary={boundary}\n\n");
        let email = format!(
            "{}--x\n{}--y\n\na\n--x\nContent-Type: message/rfc822\n\n{}--z\n\nb\n--x\n{}no part",
            multipart("x"),
            multipart("y"),
            multipart("z"),
            multipart("none"),
        );
        let expected =
            email.replace("a\n--x", "a\n--y--\r\n--x").replace("b\n--x", "b\n--z--\r\n--x") + "\r\n--x--\r\n";
        let repaired = repaired(email.as_bytes()).expect("an email");
        assert_eq!(String::from_utf8_lossy(&repaired), expected);
        assert_eq!(super::repaired(&repaired).as_ref(), Ok(&repaired), "a complete email stays unchanged");
    }
}
