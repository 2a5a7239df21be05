//! Repairs single parts of a MIME email, and leaves all other bytes as they are.
//!
//! Where mail clients could read a part in several ways, it is rewritten so that only the intended reading is left.
//! These repairs decide nothing about what may be sent: `structure.rs` reads their result, and refuses what is still
//! ambiguous. Signed and encrypted content is never changed.

use std::{borrow::Cow, ops::Range};

use bytes::Bytes;
use mail_parser::Encoding;
use memchr::memmem;

use super::{
    content_headers::{ContentHeaders, contains},
    fields::{HeaderSection, MAX_BYTES, NonHeaderLine, line_ends, range_in, replace_ranges, with_crlf},
    part_headers::PartHeaders,
    requirement::requirement,
    structure::{MAX_DEPTH, MAX_PARTS, Pieces, has_content_headers, is_base64, is_encoded},
    transfer_encoding::{decode, uudecode},
};
use crate::message::{EMAIL_TYPE, Repair, Repairs, Requirement, mime};

/// Repairs the parts of an original, and encodes those that need more than `supported`. `submitted` is the email before
/// its line ends were repaired, if they were. Returns `None` if no part is changed.
pub(super) fn repair_parts(mime: &[u8], submitted: Option<&[u8]>, supported: Requirement) -> Option<(Bytes, Repairs)> {
    let mut repairer = Repairer::new(mime, supported);
    repairer.submitted = submitted.and_then(|submitted| SubmittedLines::new(mime, submitted));
    repairer.repair_part(mime, Kind::Email, 0);
    let Repairer { replacements, repairs, .. } = repairer;
    (!replacements.is_empty()).then(|| (replace_ranges(mime, replacements), repairs))
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Kind {
    Email,
    Part,
}

/// Collects the replacements for an email, in the order of their bytes.
struct Repairer<'a> {
    mime: &'a [u8],
    supported: Requirement,
    submitted: Option<SubmittedLines<'a>>,
    part_count: usize,
    header_bytes: usize,
    replacements: Vec<(Range<usize>, Vec<u8>)>,
    repairs: Repairs,
}

impl<'a> Repairer<'a> {
    fn new(mime: &'a [u8], supported: Requirement) -> Self {
        let (replacements, repairs) = (Vec::new(), Repairs::new());
        Self { mime, supported, submitted: None, part_count: 0, header_bytes: 0, replacements, repairs }
    }

    /// Repairs a part and the parts in it. Returns `None` if it cannot be read, and then leaves it as it is.
    fn repair_part(&mut self, text: &'a [u8], kind: Kind, depth: usize) -> Option<()> {
        let section = HeaderSection::read(text, NonHeaderLine::BeginsBody)?;
        let (written, body) = (&text[..text.len() - section.rest.len()], section.body());
        self.part_count += 1;
        self.header_bytes += written.len();
        if depth > MAX_DEPTH || self.part_count > MAX_PARTS || self.header_bytes > MAX_BYTES || body.is_empty() {
            return None;
        }

        let mut headers = PartHeaders::new(written);
        let is_uuencoded = headers.repair(body)?;
        let read = headers.read()?;
        let is_terminated = section.rest.starts_with(b"\r\n");
        let begins_with_delimiter = read.delimiter().is_some_and(|delimiter| body.starts_with(delimiter.as_bytes()));
        if !is_terminated && !begins_with_delimiter {
            return None;
        }

        let is_multipart = read.essence.starts_with("multipart/");
        let content = if is_uuencoded {
            Some(encode(&uudecode(body)?, &read, &mut headers))
        } else if is_multipart {
            repair_multipart(body, &read, &mut headers)
        } else {
            self.encode_if_needed(body, &read, &mut headers)
        };
        let has_other_content = content.is_some();
        if headers.is_changed() || !is_terminated {
            if kind == Kind::Email {
                headers.add_mime_version();
            }
            let is_only_encoded = has_other_content && !is_multipart;
            self.repairs.insert(if is_only_encoded { Repair::EncodedPart } else { Repair::Structure });
            self.replace(&text[..text.len() - body.len()], [headers.bytes(), b"\r\n"].concat());
        }
        match content {
            Some(content) => self.replace(body, content),
            None => self.repair_inside(body, &headers.read()?, depth + 1)?,
        }
        Some(())
    }

    /// Repairs the parts of a multipart, or a forwarded email.
    fn repair_inside(&mut self, body: &'a [u8], headers: &ContentHeaders, depth: usize) -> Option<()> {
        if headers.essence == EMAIL_TYPE && headers.encoding == Encoding::None {
            return self.repair_part(body, Kind::Email, depth);
        }
        let delimiter = headers.delimiter()?;
        let Pieces { preamble, parts, epilogue, .. } = Pieces::split(body, &delimiter)?;
        // If only the closing delimiter occurs, the preamble is all that the email says, and must not be dropped.
        if parts.is_empty() {
            return None;
        }
        self.drop_if_harmful(preamble, &delimiter);
        // The parts of a digest are emails unless they name a type, which `PartHeaders` does not assume.
        if !matches!(headers.essence.as_str(), "multipart/signed" | "multipart/encrypted" | "multipart/digest") {
            for part in parts {
                self.repair_part(part, Kind::Part, depth);
            }
        }
        self.drop_if_harmful(epilogue, &delimiter);
        Some(())
    }

    /// Drops the text before the first part or after the last one, which mail clients do not show, if it would stop the
    /// email. It stays if some mail client may show a part of it.
    fn drop_if_harmful(&mut self, text: &[u8], delimiter: &str) {
        let is_harmful = has_content_headers(text) || !self.supports(text);
        if is_harmful && memmem::find(text, delimiter.as_bytes()).is_none() && !may_have_file(text) {
            self.replace(text, Vec::new());
            self.repairs.insert(Repair::Structure);
        }
    }

    /// Encodes a file whose line ends are data or that has a footer, and any content that the provider cannot send.
    fn encode_if_needed(
        &mut self,
        body: &[u8],
        read: &ContentHeaders,
        headers: &mut PartHeaders<'_>,
    ) -> Option<Vec<u8>> {
        // These types allow no encoding (RFC 2046, section 5.2).
        if read.essence.starts_with("message/") {
            return None;
        }
        if read.encoding == Encoding::None
            && let Some((submitted, line_end)) = self.submitted.as_mut().and_then(|lines| lines.find(body))
            && submitted != body
            && is_data(submitted, line_end, read)
        {
            return Some(encode_as_base64(submitted, headers));
        }
        if read.is_file
            && read.encoding == Encoding::Base64
            && let Some(encoded) = without_footer(body)
        {
            return Some(encode_as_base64(&decode(encoded, Encoding::Base64)?, headers));
        }
        match read.encoding {
            _ if self.supports(body) => None,
            Encoding::None => Some(encode(body, read, headers)),
            encoding => Some(encode(&decode(body, encoding)?, read, headers)),
        }
    }

    fn supports(&self, body: &[u8]) -> bool {
        self.supported == Requirement::Conversion || requirement(body, 0) <= self.supported
    }

    fn replace(&mut self, slice: &[u8], replacement: Vec<u8>) {
        self.replacements.push((range_in(self.mime, slice), replacement));
    }
}

/// Repairs the label of a multipart, which must have parts and no encoding. Returns its body if it was encoded.
fn repair_multipart(body: &[u8], read: &ContentHeaders, headers: &mut PartHeaders<'_>) -> Option<Vec<u8>> {
    let has_parts = |body: &[u8]| read.delimiter().is_some_and(|delimiter| Pieces::split(body, &delimiter).is_some());
    if has_parts(body) {
        if is_encoded(body, read.encoding) {
            headers.set_unencoded(body);
        }
        return None;
    }
    let decoded = Some(read.encoding).filter(|it| *it != Encoding::None).and_then(|encoding| decode(body, encoding));
    if let Some(decoded) = decoded.as_deref().map(with_crlf).filter(|decoded| has_parts(decoded)) {
        headers.set_unencoded(&decoded);
        return Some(decoded.into_owned());
    }
    if has_content_headers(body) && !may_have_file(body) {
        headers.set("Content-Type", "text/plain");
    }
    None
}

/// Cuts off a text that follows the padding of a file in base64. Some mail clients ignore it, and others decode it into
/// the file. Returns `None` if there is none, or if it may be more of this file or another one.
fn without_footer(body: &[u8]) -> Option<&[u8]> {
    let padding = memchr::memchr(b'=', body)?;
    let (encoded, footer) = body.split_at(padding + memchr::memchr(b'\n', &body[padding..])?);
    let first_line = footer.trim_ascii_start().split(|byte| *byte == b'\n').next()?;
    let is_text = !is_base64(first_line) && !has_content_headers(footer) && !may_have_file(footer);
    (is_text && encoded.trim_ascii_end().ends_with(b"=")).then_some(encoded)
}

/// Whether a text that is in no part seems to have a file, which would not arrive as one.
fn may_have_file(text: &[u8]) -> bool {
    ["base64", "name=", "name*", "attachment"].iter().any(|word| contains(text, word))
}

/// Whether the CR and LF in a part are data. `line_end` is what ends the lines of its headers.
fn is_data(content: &[u8], line_end: &[u8], headers: &ContentHeaders) -> bool {
    if headers.essence.starts_with("text/") {
        return headers.is_file && content.contains(&0);
    }
    let seems_binary = content.starts_with(b"%PDF-") || content.contains(&0) || str::from_utf8(content).is_err();
    line_end == b"\r\n" || headers.is_binary || seems_binary
}

/// Encodes a text body as quoted-printable if possible, and all else as base64.
fn encode(content: &[u8], read: &ContentHeaders, headers: &mut PartHeaders<'_>) -> Vec<u8> {
    let text = str::from_utf8(content).ok().filter(|_| read.essence.starts_with("text/") && !read.is_file);
    let Some(text) = text else { return encode_as_base64(content, headers) };
    if !text.is_ascii() {
        headers.add_charset("utf-8");
    }
    let encoded = mime::to_quoted_printable(text);
    // A line with two hyphens could be the delimiter of a part that the policy has not checked. Quoted-printable would
    // also change a bare CR or LF.
    if encoded.split("\r\n").any(|line| line.starts_with("--")) || matches!(with_crlf(content), Cow::Owned(_)) {
        return encode_as_base64(content, headers);
    }
    headers.set("Content-Transfer-Encoding", "quoted-printable");
    encoded.into_bytes()
}

fn encode_as_base64(content: &[u8], headers: &mut PartHeaders<'_>) -> Vec<u8> {
    headers.set("Content-Transfer-Encoding", "base64");
    mime::to_base64(content).into_bytes()
}

/// Finds the submitted bytes of a part. The repair of line ends keeps the number of lines, so both forms of the body
/// are read side by side.
struct SubmittedLines<'a> {
    /// The lines of the original that have not been passed yet.
    repaired: &'a [u8],
    /// The same lines as they were submitted.
    submitted: &'a [u8],
}

impl<'a> SubmittedLines<'a> {
    fn new(mime: &'a [u8], submitted: &'a [u8]) -> Option<Self> {
        let repaired = HeaderSection::read(mime, NonHeaderLine::BeginsBody)?.rest;
        let lines = line_ends(submitted).count() + usize::from(!matches!(submitted.last(), Some(b'\r' | b'\n')));
        let header_lines = lines.checked_sub(line_ends(repaired).count())?;
        Some(Self { repaired, submitted: skip_lines(submitted, header_lines)? })
    }

    /// Returns the submitted form of the body of a part, and the line end of the empty line before it. Parts must be
    /// given in their order. Returns `None` if that line end shows that the client has already changed the bytes.
    fn find(&mut self, body: &[u8]) -> Option<(&'a [u8], &'a [u8])> {
        let (passed, repaired) = self.repaired.split_at(range_in(self.repaired, body).start - "\r\n".len());
        *self = Self { repaired, submitted: skip_lines(self.submitted, line_ends(passed).count())? };
        let mut ends = line_ends(self.submitted);
        let first = ends.next()?;
        let (start, line_end) = (first.end, &self.submitted[first]);
        // The line end before a delimiter belongs to the delimiter, but a CR before that belongs to the file.
        let content = match ends.nth(line_ends(body).count()) {
            Some(last) => self.submitted[start..last.end].strip_suffix(line_end)?,
            None => &self.submitted[start..],
        };
        matches!(line_end, b"\r\n" | b"\n").then_some((content, line_end))
    }
}

fn skip_lines(text: &[u8], count: usize) -> Option<&[u8]> {
    let Some(last) = count.checked_sub(1) else { return Some(text) };
    Some(&text[line_ends(text).nth(last)?.end..])
}
