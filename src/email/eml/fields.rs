//! Splits the headers of a MIME email, or of one of its parts, into fields, without changing a byte.

use std::{borrow::Cow, iter, ops::Range};

use bytes::Bytes;

use crate::message::header_section;

/// The maximum size of all headers of an email, including those of its parts, in bytes.
pub(super) const MAX_BYTES: usize = 1024 * 1024;

/// The maximum number of header fields in one part.
pub(super) const MAX_FIELDS: usize = 1_000;

/// An original is read again with the fields that Postrider has added to it.
const MAX_ADDED_FIELDS: usize = 20;

/// The description of the violation for an email that exceeds `MAX_BYTES` or `MAX_FIELDS`.
pub(super) const TOO_MANY: &str = "has more than 1000 headers in one place, or more than 1 MiB of headers";

/// A header with all its lines.
#[derive(Clone, Copy)]
pub(super) struct Field<'a> {
    pub(super) name: &'a str,
    /// The bytes after the colon, including line ends.
    pub(super) value: &'a [u8],
    /// The whole field as written: name, colon and value.
    pub(super) bytes: &'a [u8],
}

impl Field<'_> {
    pub(super) fn is(&self, name: &str) -> bool {
        self.name.eq_ignore_ascii_case(name)
    }
}

/// How to treat a line in the header section that is not a header.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum NonHeaderLine {
    BeginsBody,
    IsSkipped,
}

/// The header section of an email or a part.
pub(super) struct HeaderSection<'a> {
    pub(super) fields: Vec<Field<'a>>,
    /// Everything after the header fields. It begins with the empty line, if there is one.
    pub(super) rest: &'a [u8],
}

impl<'a> HeaderSection<'a> {
    /// Reads text whose lines end in CRLF. Returns `None` if it has too many headers.
    pub(super) fn read(text: &'a [u8], non_header_line: NonHeaderLine) -> Option<Self> {
        let (mut fields, mut rest) = (Vec::new(), text);
        while !rest.is_empty() && !rest.starts_with(b"\r\n") {
            let name = name(rest);
            if name.is_none() && non_header_line == NonHeaderLine::BeginsBody {
                break;
            }
            let (bytes, after) = header_section::split_first_field(rest);
            fields.extend(name.map(|(name, colon)| Field { name, value: &bytes[colon + 1..], bytes }));
            rest = after;
            if fields.len() > MAX_FIELDS + MAX_ADDED_FIELDS || text.len() - rest.len() > MAX_BYTES {
                return None;
            }
        }
        Some(Self { fields, rest })
    }

    /// The values of all headers of this name.
    pub(super) fn all(&self, name: &str) -> impl Iterator<Item = &'a [u8]> {
        self.fields.iter().filter(move |field| field.is(name)).map(|field| field.value)
    }

    /// The value of the first header of this name.
    pub(super) fn first(&self, name: &str) -> Option<&'a [u8]> {
        self.all(name).next()
    }

    /// The body: everything after the empty line.
    pub(super) fn body(&self) -> &'a [u8] {
        self.rest.trim_prefix(b"\r\n")
    }
}

/// If the text begins with a header, returns the header's name and the offset of its colon. Blanks may stand before the
/// colon (RFC 5322, section 4.5).
pub(super) fn name(text: &[u8]) -> Option<(&str, usize)> {
    let length = text.iter().position(|byte| !byte.is_ascii_graphic() || *byte == b':')?;
    let colon = length + text[length..].iter().position(|byte| !matches!(byte, b' ' | b'\t'))?;
    let name = str::from_utf8(&text[..length]).ok()?;
    (length > 0 && text[colon] == b':').then_some((name, colon))
}

/// Replaces each line end by CRLF. The text is not copied if there is nothing to replace.
pub(super) fn with_crlf(text: &[u8]) -> Cow<'_, [u8]> {
    let cr_count = memchr::memchr_iter(b'\r', text).count();
    let lf_count = memchr::memchr_iter(b'\n', text).count();
    if cr_count == lf_count && memchr::memchr_iter(b'\n', text).all(|at| text[..at].ends_with(b"\r")) {
        return Cow::Borrowed(text);
    }
    let (mut repaired, mut copied) = (Vec::with_capacity(text.len() + text.len() / 32), 0);
    for line_end in line_ends(text) {
        repaired.extend_from_slice(&text[copied..line_end.start]);
        repaired.extend_from_slice(b"\r\n");
        copied = line_end.end;
    }
    repaired.extend_from_slice(&text[copied..]);
    Cow::Owned(repaired)
}

/// Finds the line ends: an LF with any number of CRs before it, or a CR that no LF follows. A program that converts
/// line ends twice writes CR CR LF.
pub(super) fn line_ends(text: &[u8]) -> impl Iterator<Item = Range<usize>> {
    let (mut end, mut after_crs) = (0, 0);
    iter::from_fn(move || {
        let start = end + memchr::memchr2(b'\r', b'\n', &text[end..])?;
        if after_crs <= start {
            after_crs = start + text[start..].iter().take_while(|byte| **byte == b'\r').count();
        }
        end = if text.get(after_crs) == Some(&b'\n') { after_crs + 1 } else { start + 1 };
        Some(start..end)
    })
}

/// The byte range of `slice` within `text`. `slice` must be a subslice of `text`.
pub(super) fn range_in(text: &[u8], slice: &[u8]) -> Range<usize> {
    text.subslice_range(slice).expect("the slice was cut from this text").into()
}

/// Replaces byte ranges of the text. The ranges must be in order, and must not overlap.
pub(super) fn replace_ranges(text: &[u8], replacements: Vec<(Range<usize>, Vec<u8>)>) -> Bytes {
    let added_bytes: usize = replacements.iter().map(|(_, replacement)| replacement.len()).sum();
    let removed_bytes: usize = replacements.iter().map(|(range, _)| range.len()).sum();
    let (mut replaced, mut copied) = (Vec::with_capacity(text.len() + added_bytes - removed_bytes + 2), 0);
    for (range, replacement) in replacements {
        replaced.extend_from_slice(&text[copied..range.start]);
        replaced.extend(replacement);
        copied = range.end;
    }
    replaced.extend_from_slice(&text[copied..]);
    if !replaced.ends_with(b"\r\n") {
        replaced.extend_from_slice(b"\r\n");
    }
    replaced.into()
}
