//! Finds the parts of a MIME email, without decoding them. The policy (the rules for what a client may send) and the
//! conversion to fields both read these parts, so a converted email cannot contain anything that the policy has not
//! checked.
//!
//! `mail_parser` is not used for this: it settles on one reading of a malformed email. Here an email is refused if mail
//! clients could disagree about its parts, even after the repairs of `part_repair.rs`.

use std::borrow::Cow;

use bytes::Bytes;
use mail_parser::Encoding;
use memchr::memmem;

use super::{
    charset::Hints,
    content_headers::{ContentHeaders, HeaderError, NO_BOUNDARY, contains},
    fields::{self, HeaderSection, NonHeaderLine, with_crlf},
    transfer_encoding::{decode, decode_base64},
};
use crate::{
    message::{EMAIL_TYPE, header_section, opens_as_email},
    policy::{DraftPart, PartRole, Violation},
};

/// How deeply multiparts and forwarded emails may be nested. Each level is searched for its own delimiters.
pub(super) const MAX_DEPTH: usize = 30;

/// The maximum number of parts, multiparts included: twice the highest value of `policy.max_attachments`.
pub(super) const MAX_PARTS: usize = 2_000;

/// The limit on the bytes decoded to read forwarded emails, as a multiple of the size of the largest part.
const MAX_DECODING_FACTOR: usize = 4;

const UNTERMINATED_HEADERS: &str = "has a line among its headers that is not a header; an empty line must end them";

/// Alternative text formats that only some programs show.
const ALTERNATIVE_FORMATS: [&str; 4] = ["text/enriched", "text/richtext", "text/watch-html", "text/x-amp-html"];

const SIGNATURE_TYPES: [&str; 3] =
    ["application/pgp-signature", "application/pkcs7-signature", "application/x-pkcs7-signature"];

/// The media types of S/MIME content that is encrypted or opaque-signed.
pub(super) const SMIME: [&str; 2] = ["application/pkcs7-mime", "application/x-pkcs7-mime"];

/// The media types of the parts that a report, such as a bounce, has besides its text (RFC 3464, 5965, 6522, 6533 and
/// 8098).
const REPORT_PART_TYPES: [&str; 8] = [
    "message/delivery-status",
    "message/disposition-notification",
    "message/feedback-report",
    "message/global-delivery-status",
    "message/global-disposition-notification",
    "message/global-headers",
    "text/rfc822-headers",
    EMAIL_TYPE,
];

/// Why the parts of an email cannot be read.
pub(super) enum PartError {
    /// A repair may make the email readable.
    Malformed(Violation),
    /// A repair would have to drop content, or guess how it is encoded.
    UnreadableContent(Violation),
}

impl From<PartError> for Violation {
    fn from(error: PartError) -> Self {
        let (PartError::Malformed(violation) | PartError::UnreadableContent(violation)) = error;
        violation
    }
}

/// A part of an email, which may be a multipart.
#[derive(Clone)]
pub(super) struct Part {
    /// The part number as in IMAP, such as `2.1`. It is empty for the multipart that is the whole email.
    number: String,
    pub(super) headers: ContentHeaders,
    /// The part's role, such as body or file; `None` for a multipart.
    pub(super) role: Option<PartRole>,
    /// The outermost `multipart/alternative` around this part, as an index into the list of parts.
    pub(super) alternative: Option<usize>,
    /// Whether it is a version of the text by its position: directly in a `multipart/alternative`, or the first part of
    /// a multipart in one, or of a `multipart/related`.
    pub(super) is_version: bool,
    /// Its raw bytes: the header section and the body.
    pub(super) text: Bytes,
    /// Its content, still encoded.
    body: Bytes,
    /// How many multiparts and emails are around it.
    pub(super) depth: usize,
}

/// The position of a part in the MIME tree.
#[derive(Clone, Default)]
struct Position {
    number: String,
    /// The type of the multipart that it is in; empty for a whole email.
    parent: String,
    /// Its index in that multipart.
    index: usize,
    alternative: Option<usize>,
    depth: usize,
    /// The delimiters (`--BOUNDARY`) of enclosing multiparts that also occur other than on a line of their own. A
    /// lenient mail client could start a part at such a place.
    stray_delimiters: Vec<String>,
    /// Whether the email is only ever sent as fields. It then does not matter how mail clients would read its bytes,
    /// but only that no part is lost.
    is_rebuilt: bool,
}

/// Reads the parts of one email, and counts them against the limits.
pub(super) struct Reader {
    part_count: usize,
    header_bytes: usize,
    decoded_bytes: usize,
}

impl Reader {
    pub(super) fn new() -> Self {
        Self { part_count: 0, header_bytes: 0, decoded_bytes: 0 }
    }

    /// Returns the parts of an email whose lines end in CRLF. Each multipart comes before the parts that it contains. A
    /// forwarded email is one part.
    pub(super) fn read(&mut self, email: &Bytes) -> Result<Vec<Part>, Violation> {
        let mut parts = Vec::new();
        self.read_part(email, &Position::default(), &Hints::of(email), &mut parts)?;
        Ok(parts)
    }

    /// Like [`read`](Self::read), to find the [`Hints`] themselves.
    pub(super) fn read_without_hints(&mut self, email: &Bytes) -> Result<Vec<Part>, PartError> {
        let mut parts = Vec::new();
        self.read_part(email, &Position::default(), &Hints::default(), &mut parts).map(|()| parts)
    }

    /// Like [`read`](Self::read), for an email whose original is never sent.
    pub(super) fn read_to_rebuild(&mut self, email: &Bytes) -> Result<Vec<Part>, PartError> {
        let mut parts = Vec::new();
        let position = Position { is_rebuilt: true, ..Position::default() };
        self.read_part(email, &position, &Hints::of(email), &mut parts).map(|()| parts)
    }

    /// Converts the parts to drafts, the form in which the policy checks them. Multiparts are skipped, and each
    /// forwarded email is followed by the files that it contains. The bodies stay encoded unless `bodies` says
    /// otherwise.
    pub(super) fn drafts(&mut self, parts: Vec<Part>, bodies: Bodies) -> Result<Vec<DraftPart>, Violation> {
        self.drafts_from_stack(parts.into_iter().rev().map(|part| (part, false)).collect(), bodies)
    }

    /// Like [`drafts`](Self::drafts), for one part, which may be inside a forwarded email.
    pub(super) fn drafts_for_part(&mut self, part: Part, is_forwarded: bool) -> Result<Vec<DraftPart>, Violation> {
        self.drafts_from_stack(vec![(part, is_forwarded)], Bodies::Encoded)
    }

    /// Converts the parts on `stack` for the policy, last element first. The flag beside each part says whether it is
    /// inside a forwarded email.
    fn drafts_from_stack(&mut self, mut stack: Vec<(Part, bool)>, bodies: Bodies) -> Result<Vec<DraftPart>, Violation> {
        let budget = MAX_DECODING_FACTOR * stack.iter().map(|(part, _)| part.body.len()).max().unwrap_or_default();
        let mut drafts = Vec::new();
        while let Some((part, is_forwarded)) = stack.pop() {
            let Some(role) = part.role.filter(|role| !is_forwarded || *role != PartRole::Body) else { continue };
            let mut content = match (role, bodies) {
                (PartRole::Body, Bodies::Encoded) => part.body.clone(),
                _ => part.content()?,
            };
            // Add the files inside a forwarded email to the drafts. The policy also looks into that email itself, but
            // with `mail_parser`, which sees only one reading of it.
            if part.is_email() {
                let inside = self.read_forwarded(&part, &content, budget)?;
                stack.extend(inside.into_iter().rev().map(|part| (part, true)));
                // A nested email needs no content here: the policy reads the outermost one with everything in it.
                if is_forwarded {
                    content = Bytes::new();
                }
            }
            let label = label(&part.number);
            let ContentHeaders { essence, filenames, is_inline, .. } = part.headers;
            drafts.push(DraftPart { label, role, is_forwarded, is_inline, content_type: essence, filenames, content });
        }
        Ok(drafts)
    }

    fn read_forwarded(&mut self, part: &Part, content: &Bytes, budget: usize) -> Result<Vec<Part>, Violation> {
        let email = match with_crlf(content) {
            Cow::Borrowed(_) => content.clone(),
            Cow::Owned(email) => email.into(),
        };
        self.decoded_bytes += if part.headers.encoding == Encoding::None { 0 } else { email.len() };
        if self.decoded_bytes > budget {
            return Err(violation(&part.number, "is one of too many encoded emails inside each other"));
        }
        let position = Position { number: part.number.clone(), depth: part.depth + 1, ..Position::default() };
        let mut parts = Vec::new();
        self.read_part(&email, &position, &Hints::of(&email), &mut parts)?;
        Ok(parts)
    }

    fn read_part(
        &mut self,
        text: &Bytes,
        position: &Position,
        hints: &Hints<'_>,
        parts: &mut Vec<Part>,
    ) -> Result<(), PartError> {
        let refused = |reason: &str| PartError::Malformed(violation(&position.number, reason));
        let section = self.read_header_section(text, position).map_err(|reason| refused(&reason))?;
        let default_type = if position.parent == "multipart/digest" { EMAIL_TYPE } else { "text/plain" };
        let headers = ContentHeaders::read(&section, default_type, hints).map_err(|error| match error {
            HeaderError::UnsupportedEncoding => {
                PartError::UnreadableContent(violation(&position.number, &error.to_string()))
            }
            HeaderError::Malformed(reason) => refused(&reason),
        })?;
        // Without an empty line after the headers, mail clients differ in where the content begins. That is harmless
        // only for a text or HTML body.
        let is_unterminated =
            !section.fields.is_empty() && !section.rest.is_empty() && !section.rest.starts_with(b"\r\n");
        if is_unterminated && (headers.is_file || !matches!(headers.essence.as_str(), "text/plain" | "text/html")) {
            return Err(refused(UNTERMINATED_HEADERS));
        }
        // If a delimiter follows the headers at once, some mail clients give their file name to the next part.
        let has_only_headers = section.rest.is_empty() && !text.ends_with(b"\r\n");
        if has_only_headers && !headers.filenames.is_empty() && !position.is_rebuilt {
            return Err(refused(UNTERMINATED_HEADERS));
        }
        let body = text.slice_ref(section.body());
        let part = Part {
            number: position.number.clone(),
            headers,
            role: None,
            alternative: position.alternative,
            is_version: position.parent == "multipart/alternative"
                || (position.index == 0 && (position.alternative.is_some() || position.parent == "multipart/related")),
            text: text.clone(),
            body,
            depth: position.depth,
        };
        if part.headers.essence.starts_with("multipart/") {
            return self.read_multipart(part, position, hints, parts);
        }
        parts.push(part.into_leaf(position)?);
        Ok(())
    }

    /// Adds a multipart to `parts`, followed by the parts in it.
    fn read_multipart(
        &mut self,
        mut part: Part,
        position: &Position,
        hints: &Hints<'_>,
        parts: &mut Vec<Part>,
    ) -> Result<(), PartError> {
        let refused = |reason: &str| PartError::Malformed(violation(&position.number, reason));
        let body = part.body.clone();
        let headers = &part.headers;
        if is_encoded(&body, headers.encoding) {
            return Err(refused("is a multipart, which must not be encoded as base64 or quoted-printable"));
        }
        // A mail client could save a multipart with a file name as one file. The policy would not have checked that
        // file, because it checks only the parts inside a multipart.
        if !headers.filenames.is_empty() {
            return Err(refused("is a multipart, which must not have a file name"));
        }

        let delimiter = headers.delimiter();
        let found = delimiter.as_ref().ok_or(NO_BOUNDARY).and_then(|delimiter| split(&body, delimiter, position));
        let pieces = match found {
            Ok(found) => found,
            Err(reason) if has_content_headers(&body) => return Err(refused(reason)),
            // It has no part headers, so no mail client can find more than text in it.
            Err(_) => {
                (part.headers.essence, part.headers.boundary) = ("text/plain".to_owned(), None);
                parts.push(part.into_leaf(position)?);
                return Ok(());
            }
        };
        if position.is_rebuilt && delimiter.as_ref().is_some_and(|delimiter| pieces.has_part_outside(delimiter)) {
            let reason = "has a part before its first boundary or after its last one";
            return Err(PartError::UnreadableContent(violation(&position.number, reason)));
        }

        let mut inner = Position { parent: headers.essence.clone(), depth: position.depth + 1, ..position.clone() };
        if inner.alternative.is_none() && headers.essence == "multipart/alternative" {
            inner.alternative = Some(parts.len());
        }
        if pieces.has_stray_delimiter {
            inner.stray_delimiters.extend(delimiter);
        }
        parts.push(part);
        for (index, child) in pieces.parts.into_iter().enumerate() {
            (inner.number, inner.index) = (child_number(&position.number, index), index);
            self.read_part(&body.slice_ref(child), &inner, hints, parts)?;
        }
        Ok(())
    }

    fn read_header_section<'t>(&mut self, text: &'t [u8], position: &Position) -> Result<HeaderSection<'t>, String> {
        self.part_count += 1;
        if self.part_count > MAX_PARTS {
            return Err(format!("is past the limit of {MAX_PARTS} parts"));
        }
        if position.depth > MAX_DEPTH {
            return Err(format!("is nested more than {MAX_DEPTH} deep"));
        }
        // A forwarded email may begin with the `From ` line of an mbox file, or have a header that was folded wrongly.
        let non_header_line =
            if position.parent.is_empty() { NonHeaderLine::IsSkipped } else { NonHeaderLine::BeginsBody };
        let section = HeaderSection::read(text, non_header_line).ok_or(fields::TOO_MANY)?;
        self.header_bytes += text.len() - section.rest.len();
        if self.header_bytes > fields::MAX_BYTES {
            return Err(fields::TOO_MANY.to_owned());
        }
        if section.rest.is_empty() || section.rest.starts_with(b"\r\n") {
            return Ok(section);
        }
        // A line that is not a header has ended the section. Some mail clients go on reading headers up to the next
        // empty line, so the part is refused if the lines up to there could change its type, encoding or file name.
        let block = header_section::find(text);
        if !has_content_headers(block) {
            return Ok(HeaderSection { fields: Vec::new(), rest: text });
        }
        let cut_off = block.get(text.len() - section.rest.len()..).unwrap_or_default();
        let may_name_file = cut_off.contains(&b'=') && contains(cut_off, "name");
        if has_content_headers(cut_off) || may_name_file { Err(UNTERMINATED_HEADERS.to_owned()) } else { Ok(section) }
    }
}

/// In which form the text and HTML bodies are needed.
#[derive(Clone, Copy)]
pub(super) enum Bodies {
    Encoded,
    Decoded,
}

impl Part {
    /// Its content, decoded.
    pub(super) fn content(&self) -> Result<Bytes, Violation> {
        let decoded = match self.headers.encoding {
            Encoding::None => return Ok(self.body.clone()),
            // The policy does not check the content of a text body, so lenient decoding cannot hide anything from it.
            Encoding::Base64 if self.role == Some(PartRole::Body) && !self.is_alternative_format() => {
                decode_base64(&self.body).or_else(|| Some(text_after_base64(&self.body)))
            }
            Encoding::Base64 => {
                // Some mail clients stop decoding at the padding, and would see a different file than the policy did.
                let padding = &self.body[memchr::memchr(b'=', &self.body).unwrap_or(self.body.len())..];
                let ends_at_padding = padding.iter().all(|byte| b"= \t\r\n".contains(byte));
                if ends_at_padding || self.role == Some(PartRole::Body) { decode_base64(&self.body) } else { None }
            }
            Encoding::QuotedPrintable => decode(&self.body, Encoding::QuotedPrintable),
        };
        decoded.map(Bytes::from).ok_or_else(|| self.undecodable())
    }

    /// Refuses a non-text part with the encoding `binary`, whose data the repair of line ends would corrupt.
    pub(super) fn check_binary(&self) -> Result<(), Violation> {
        let is_text = ["text/", "message/", "multipart/"].iter().any(|prefix| self.headers.essence.starts_with(prefix));
        if self.headers.is_binary && !is_text {
            return Err(violation(&self.number, "has the encoding binary, which SMTP does not carry; use base64"));
        }
        Ok(())
    }

    /// Whether it is attached to the email, or is an inline image.
    pub(super) fn is_file(&self) -> bool {
        self.role.is_some_and(|role| role != PartRole::Body)
    }

    /// Returns a clone of this part with `body` as its content, without a transfer encoding.
    pub(super) fn with_content(&self, body: Bytes) -> Self {
        Self { body, headers: ContentHeaders { encoding: Encoding::None, ..self.headers.clone() }, ..self.clone() }
    }

    /// Gives a part that is not a multipart its role and its number.
    fn into_leaf(mut self, position: &Position) -> Result<Self, PartError> {
        for delimiter in &position.stray_delimiters {
            if position.is_rebuilt && self.runs_past(delimiter) {
                let reason = "contains a boundary that is not on a line of its own";
                return Err(PartError::UnreadableContent(violation(&self.number, reason)));
            }
            if !position.is_rebuilt && has_content_headers_after(&self.text, delimiter) {
                let reason = "contains the boundary of a multipart around it, followed by headers";
                return Err(PartError::Malformed(violation(&self.number, reason)));
            }
        }
        if position.parent.is_empty() {
            self.number = child_number(&self.number, 0);
        }
        self.role = Some(role(&self.headers, position));
        self.into_file_if_binary().map_err(PartError::Malformed)
    }

    /// Whether it has a delimiter that was meant to end it: one that a part follows, or a closing one at its end.
    fn runs_past(&self, delimiter: &str) -> bool {
        let is_email = self.is_email();
        // The delimiters of a forwarded email may begin like this one.
        let mut starts =
            memmem::find_iter(&self.text, delimiter).filter(|at| !(is_email && self.text[..*at].ends_with(b"\n")));
        starts.next().is_some_and(|at| has_part(&self.text[at..]))
            || self.text.trim_ascii_end().ends_with(format!("{delimiter}--").as_bytes())
    }

    /// Treats an alternative text format as a file if it has a NUL, as archives and programs do.
    fn into_file_if_binary(mut self) -> Result<Self, Violation> {
        if self.is_alternative_format() && self.content()?.contains(&0) {
            self.role = Some(PartRole::File);
        }
        Ok(self)
    }

    /// Whether it is a body in an alternative text format, such as `text/enriched`.
    pub(super) fn is_alternative_format(&self) -> bool {
        self.role == Some(PartRole::Body) && ALTERNATIVE_FORMATS.contains(&self.headers.essence.as_str())
    }

    fn undecodable(&self) -> Violation {
        violation(&self.number, "cannot be decoded: it is not in its Content-Transfer-Encoding")
    }

    /// Whether a mail client may open it as an email.
    pub(super) fn is_email(&self) -> bool {
        let ContentHeaders { essence, filenames, .. } = &self.headers;
        opens_as_email(essence, "") || filenames.iter().any(|name| opens_as_email("", name))
    }
}

/// Whether the delimiter occurs in the text with headers after it. A lenient mail client would find a part there.
fn has_content_headers_after(text: &[u8], delimiter: &str) -> bool {
    memmem::find(text, delimiter.as_bytes()).is_some_and(|at| has_content_headers(&text[at..]))
}

/// Whether the text has a type or a disposition, then an empty line, and then content.
fn has_part(text: &[u8]) -> bool {
    let text = text.trim_ascii_end();
    let before_content = &text[..memmem::rfind(text, b"\r\n\r\n").unwrap_or(0)];
    contains(before_content, "content-type:") || contains(before_content, "content-disposition:")
}

/// Whether decoding would change the body of a multipart. Some mail clients decode such a body and others do not, so
/// they could find different parts in it.
pub(super) fn is_encoded(body: &[u8], encoding: Encoding) -> bool {
    if encoding != Encoding::QuotedPrintable {
        return encoding == Encoding::Base64;
    }
    let has_escape = body.windows(3).any(|bytes| bytes[0] == b'=' && bytes[1..].iter().all(u8::is_ascii_hexdigit));
    has_escape || body.split(|byte| *byte == b'\n').any(is_changed_by_decoding)
}

/// Whether a quoted-printable line ends in a soft line break, or has only blanks. Decoding turns a line of blanks into
/// an empty line, and an empty line ends a header section.
fn is_changed_by_decoding(line: &[u8]) -> bool {
    line.trim_ascii_end().ends_with(b"=") || (line.len() > 1 && line.trim_ascii().is_empty())
}

/// Decodes the lines of base64 and keeps the text after them, such as the footer of a mailing list.
fn text_after_base64(body: &[u8]) -> Vec<u8> {
    let lines = body.split_inclusive(|byte| *byte == b'\n');
    let length = lines.take_while(|line| is_base64(line)).map(<[u8]>::len).sum();
    let (encoded, text) = body.split_at(length);
    decode_base64(encoded).map_or_else(|| body.to_vec(), |decoded| [&decoded, text].concat())
}

pub(super) fn is_base64(line: &[u8]) -> bool {
    line.trim_ascii().iter().all(|byte| byte.is_ascii_alphanumeric() || b"+/=".contains(byte))
}

fn role(headers: &ContentHeaders, position: &Position) -> PartRole {
    match (position.parent.as_str(), headers.essence.as_str()) {
        ("multipart/encrypted", _) => PartRole::Encrypted("application/pgp-encrypted"),
        (_, essence) if SMIME.contains(&essence) => PartRole::Encrypted(SMIME[0]),
        ("multipart/signed", essence)
            if position.index == 1 && (position.is_rebuilt || SIGNATURE_TYPES.contains(&essence)) =>
        {
            PartRole::Signature
        }
        ("multipart/report", essence) if REPORT_PART_TYPES.contains(&essence) => PartRole::Report,
        _ if headers.is_file => PartRole::File,
        (_, "text/plain" | "text/html") => PartRole::Body,
        ("multipart/alternative", essence) if ALTERNATIVE_FORMATS.contains(&essence) => PartRole::Body,
        _ => PartRole::File,
    }
}

/// The body of a multipart, split at its delimiters.
#[derive(Default)]
pub(super) struct Pieces<'t> {
    pub(super) preamble: &'t [u8],
    pub(super) parts: Vec<&'t [u8]>,
    pub(super) epilogue: &'t [u8],
    /// Whether the delimiter occurs anywhere other than on a line of its own.
    has_stray_delimiter: bool,
}

impl<'t> Pieces<'t> {
    /// Returns `None` if no line is a delimiter. Without a closing delimiter, the last part goes to the end.
    pub(super) fn split(body: &'t [u8], delimiter: &str) -> Option<Self> {
        let (mut parts, mut start, mut has_stray_delimiter, mut is_closed) = (Vec::new(), 0, false, false);
        for at in memmem::find_iter(body, delimiter.as_bytes()) {
            let after = &body[at + delimiter.len()..];
            let (after, closes) = after.strip_prefix(b"--").map_or((after, false), |after| (after, true));
            let after = &after[after.iter().take_while(|byte| matches!(byte, b' ' | b'\t')).count()..];
            let next_line = after.strip_prefix(b"\r\n").or(after.is_empty().then_some(after));
            let Some(next_line) = next_line.filter(|_| at == 0 || body[at - 1] == b'\n') else {
                has_stray_delimiter = true;
                continue;
            };
            let piece = &body[start..at];
            parts.push(piece.trim_suffix(b"\r\n"));
            (start, is_closed) = (body.len() - next_line.len(), closes);
            // Stop just past the limit, so that the caller notices it and refuses the email.
            if is_closed || parts.len() > MAX_PARTS {
                break;
            }
        }
        if parts.is_empty() {
            return None;
        }
        if !is_closed {
            parts.push(&body[start..]);
            start = body.len();
        }
        Some(Self { preamble: parts.remove(0), parts, epilogue: &body[start..], has_stray_delimiter })
    }

    /// Whether the preamble or the epilogue has a part, because a delimiter is missing or closes the multipart early.
    fn has_part_outside(&self, delimiter: &str) -> bool {
        let further = Pieces::split(self.epilogue, delimiter).unwrap_or_default();
        has_part(self.preamble)
            || has_part(self.epilogue)
            || has_content_headers(further.preamble)
            || further.parts.iter().any(|part| !part.trim_ascii().is_empty())
    }
}

/// Splits the body of a multipart. Fails if its content is outside its parts.
fn split<'t>(body: &'t [u8], delimiter: &str, position: &Position) -> Result<Pieces<'t>, &'static str> {
    let Some(pieces) = Pieces::split(body, delimiter) else {
        // A blank body is allowed, because a report, such as a bounce, may return only the headers of a multipart
        // email.
        let is_blank = body.trim_ascii().is_empty();
        return if is_blank {
            Ok(Pieces::default())
        } else {
            Err("is a multipart in which its boundary does not occur")
        };
    };
    if !position.is_rebuilt && (has_content_headers(pieces.preamble) || has_content_headers(pieces.epilogue)) {
        return Err("has the headers of a part before its first boundary or after its last one");
    }
    if pieces.parts.is_empty() && !pieces.preamble.trim_ascii().is_empty() {
        return Err("is a multipart whose text is in no part");
    }
    Ok(pieces)
}

/// Whether the text has a `Content-` header that could make a part something other than plain text.
pub(super) fn has_content_headers(text: &[u8]) -> bool {
    memchr::memchr_iter(b':', text).any(|colon| {
        let before = text[..colon].trim_ascii_end();
        ["content-type", "content-disposition", "content-transfer-encoding"].iter().any(|name| {
            let start = before.len().checked_sub(name.len());
            start.is_some_and(|start| before[start..].eq_ignore_ascii_case(name.as_bytes()))
        })
    })
}

fn child_number(parent: &str, index: usize) -> String {
    if parent.is_empty() { (index + 1).to_string() } else { format!("{parent}.{}", index + 1) }
}

fn label(number: &str) -> String {
    if number.is_empty() { "email".to_owned() } else { format!("part {number}") }
}

fn violation(number: &str, description: &str) -> Violation {
    Violation { field: label(number), description: description.to_owned() }
}

#[cfg(test)]
pub(super) mod tests;
