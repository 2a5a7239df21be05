//! Finds the *requirement* of MIME: the support that a provider needs to send it unchanged.

use crate::message::Requirement;

/// The longest line without its CRLF (RFC 5322, section 2.1.1).
pub(super) const MAX_LINE_BYTES: usize = 998;

/// Returns the MIME support that a provider needs to send `mime`, whose first `header_bytes` bytes are headers.
pub(super) fn requirement(mime: &[u8], header_bytes: usize) -> Requirement {
    let (section, body) = mime.split_at(header_bytes);
    if has_long_line(mime) || memchr::memchr(0, mime).is_some() || str::from_utf8(section).is_err() {
        Requirement::Conversion
    } else if !section.is_ascii() {
        Requirement::Utf8Headers
    } else if !body.is_ascii() {
        Requirement::EightBitBody
    } else {
        Requirement::SevenBit
    }
}

/// Whether a line exceeds the limit. It jumps to the last line end within the limit each time, so most bytes are not
/// read.
fn has_long_line(mut text: &[u8]) -> bool {
    while let Some(longest_line) = text.get(..MAX_LINE_BYTES + 2) {
        let Some(end) = memchr::memrchr(b'\n', longest_line) else { return true };
        text = &text[end + 1..];
    }
    false
}
