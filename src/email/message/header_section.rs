//! Finds the end of the header section of an email, and splits it into fields (RFC 5322, section 2.2).
//!
//! Nothing is copied or validated: the caller decides what to do with a line that has no valid field name.

use std::iter;

use memchr::{memchr_iter, memmem};

/// The bytes before the first `CRLF CRLF`, or the whole email if it has none.
pub fn find(email: &[u8]) -> &[u8] {
    let end = memmem::find(email, b"\r\n\r\n").unwrap_or(email.len());
    &email[..end]
}

/// The fields of a header section, each with its continuation lines and its line end. Lines end in CRLF or LF.
pub fn fields(section: &[u8]) -> impl Iterator<Item = &[u8]> {
    let mut rest = section;
    iter::from_fn(move || {
        let (field, after) = split_first_field(rest);
        rest = after;
        (!field.is_empty()).then_some(field)
    })
}

/// Splits after the first line and its continuation lines, which begin with a space or a tab.
pub(crate) fn split_first_field(text: &[u8]) -> (&[u8], &[u8]) {
    let mut line_ends = memchr_iter(b'\n', text).map(|at| at + 1);
    let field_end = line_ends.find(|end| !matches!(text.get(*end), Some(b' ' | b'\t')));
    text.split_at(field_end.unwrap_or(text.len()))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_field_includes_its_continuation_lines() {
        let section = find(b"A: 1\r\n 2\r\n\t3\r\nno name\nB: 4\r\n\r\nC: body\r\n");
        let found: Vec<_> = fields(section).map(String::from_utf8_lossy).collect();
        assert_eq!(found, ["A: 1\r\n 2\r\n\t3\r\n", "no name\n", "B: 4"]);
        assert_eq!(find(b"A: 1\r\n"), b"A: 1\r\n");
        assert_eq!(fields(b"").count(), 0);
    }
}
