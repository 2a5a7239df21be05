//! Decodes text files. Also finds typographic characters, such as curly quotes, that word processors put into TOML and
//! JSON.

use std::{borrow::Cow, fs, io, path::Path};

use encoding_rs::UTF_8;

/// The bytes are not text in a supported encoding.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum EncodingError {
    /// The number is the line of the first invalid byte.
    #[error("line {0} has characters that are not {1}; save the file as UTF-8")]
    Invalid(usize, &'static str),
    #[error("it has null characters, like UTF-32 or UTF-16 without a byte-order mark; save the file as UTF-8")]
    Null,
}

/// Reads a text file; see [`decode_text`]. An unsupported encoding is an error of the kind `InvalidData`.
pub(crate) fn read_text(file: &Path) -> io::Result<String> {
    decode_text(&fs::read(file)?).map_err(|error| io::Error::new(io::ErrorKind::InvalidData, error))
}

/// Decodes UTF-8, or the UTF-16 that a byte-order mark names. Removes the mark.
pub fn decode_text(bytes: &[u8]) -> Result<String, EncodingError> {
    let (text, encoding, is_malformed) = UTF_8.decode(bytes);
    let text = without_null(text)?;
    if is_malformed {
        let line = text.chars().take_while(|c| *c != char::REPLACEMENT_CHARACTER).filter(|c| *c == '\n').count() + 1;
        return Err(EncodingError::Invalid(line, encoding.name()));
    }
    Ok(text)
}

/// Like [`decode_text`], but replaces each invalid character by U+FFFD.
pub fn decode_text_lossy(bytes: &[u8]) -> Result<String, EncodingError> {
    without_null(UTF_8.decode(bytes).0)
}

fn without_null(text: Cow<'_, str>) -> Result<String, EncodingError> {
    if text.contains('\0') { Err(EncodingError::Null) } else { Ok(text.into_owned()) }
}

/// Explains a syntax error at `error_offset` (in bytes) if a word processor caused it. The explanation names the curly
/// quote, no-break space or similar character in that line, and says what to write instead.
pub fn find_typographic(text: &str, error_offset: usize) -> Option<String> {
    let before = &text.as_bytes()[..error_offset.min(text.len())];
    let start = before.iter().rposition(|byte| *byte == b'\n').map_or(0, |end| end + 1);
    let line = before.iter().filter(|byte| **byte == b'\n').count() + 1;
    let (column, found) = find_misplaced_character(text[start..].lines().next()?)?;
    let advice = advice_for(found)?;
    Some(format!("line {line}, column {} has U+{:04X} \"{found}\": {advice}", column + 1, u32::from(found)))
}

/// Finds the first typographic character outside of strings, or else the curly quote that was meant to end a string.
fn find_misplaced_character(line: &str) -> Option<(usize, char)> {
    let (mut open_quote, mut intended_closing_quote) = (None, None);
    let mut characters = line.chars().enumerate();
    while let Some((column, character)) = characters.next() {
        match open_quote {
            None if matches!(character, '"' | '\'') => open_quote = Some(character),
            // The rest of the line is a TOML comment.
            None if character == '#' => return None,
            None if advice_for(character).is_some() => return Some((column, character)),
            // Skip the escaped character.
            Some('"') if character == '\\' => drop(characters.next()),
            Some(mark) if mark == character => open_quote = None,
            // This is a curly quote inside a string. If a delimiter or the end of the line comes next, the quote was
            // probably meant to close the string. It is reported only if the line ends with a string still open.
            Some(_) if intended_closing_quote.is_none() && advice_for(character) == Some(QUOTE_ADVICE) => {
                let next = characters.clone().map(|(_, next)| next).find(|next| !next.is_whitespace());
                intended_closing_quote = next.is_none_or(|next| ",:]}#".contains(next)).then_some((column, character));
            }
            _ => {}
        }
    }
    intended_closing_quote.filter(|_| open_quote.is_some())
}

const QUOTE_ADVICE: &str = "write a straight quotation mark (\") instead";

/// Returns advice for the user if the character is one that word processors insert.
fn advice_for(character: char) -> Option<&'static str> {
    match character {
        '“' | '”' | '„' | '‟' | '«' | '»' | '″' | '‘' | '’' | '‚' | '‛' | '‹' | '›' | '′' => {
            Some(QUOTE_ADVICE)
        }
        '\u{ad}' | '\u{200b}'..='\u{200f}' | '\u{2060}' | '\u{feff}' => Some("remove this invisible character"),
        '\u{2010}'..='\u{2015}' | '\u{2212}' => Some("write a hyphen (-) instead"),
        _ if character.is_whitespace() && !character.is_ascii() => Some("write a plain space instead"),
        _ => None,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_character_of_a_word_processor_is_found_in_the_line_of_the_error() {
        for (text, expected) in [
            ("a = 1\nb = “x”", Some("line 2, column 5 has U+201C \"“\": write a straight quotation mark (\") instead")),
            ("a = 1\n\u{a0}b = 1", Some("line 2, column 1 has U+00A0 \"\u{a0}\": write a plain space instead")),
            ("{\"a“: 1}", Some("line 1, column 4 has U+201C")),
            ("{\"a\": \"ü”, \"b\": 1}", Some("line 1, column 9 has U+201D")),
            ("a = \"x” # y", Some("line 1, column 7 has U+201D")),
            ("a = –5", Some("line 1, column 5 has U+2013 \"–\": write a hyphen (-) instead")),
            ("a = \u{200b}5", Some("line 1, column 5 has U+200B \"\u{200b}\": remove this invisible character")),
            // Typographic characters in strings and comments are valid.
            ("{\"a\": \"say “x” \\\" and “y”\",}", None),
            ("a = x # “y”", None),
            ("a = ü", None),
            ("", None),
        ] {
            let found = find_typographic(text, text.len());
            assert_eq!(found.is_some(), expected.is_some(), "{text}: {found:?}");
            assert!(found.unwrap_or_default().starts_with(expected.unwrap_or_default()), "{text}");
        }
    }

    /// Encodes a text as UTF-16, without a mark.
    fn utf16(text: &str, bytes: fn(u16) -> [u8; 2]) -> Vec<u8> {
        text.encode_utf16().flat_map(bytes).collect()
    }

    #[test]
    fn text_is_decoded_from_each_encoding() {
        let text = "name = \"Köln 東京\"\nnext = 1\n";
        let little = utf16(text, u16::to_le_bytes);
        let big = utf16(text, u16::to_be_bytes);
        for saved in [
            text.as_bytes().to_vec(),
            [b"\xef\xbb\xbf", text.as_bytes()].concat(),
            [b"\xff\xfe", &little[..]].concat(),
            [b"\xfe\xff", &big[..]].concat(),
        ] {
            assert_eq!(decode_text(&saved).as_deref(), Ok(text), "{}", saved.escape_ascii());
        }
        let windows = text.replace('\n', "\r\n");
        assert_eq!(decode_text(windows.as_bytes()), Ok(windows), "CRLF stays");
        assert_eq!(decode_text(b"").as_deref(), Ok(""));
    }

    #[test]
    fn an_unsupported_encoding_is_refused_with_the_line() {
        for (saved, expected) in [
            (&b"a = 1\nb = \"K\xf6ln\"\n"[..], EncodingError::Invalid(2, "UTF-8")),
            (b"\xff\xfea\0b", EncodingError::Invalid(1, "UTF-16LE")),
            (b"\xff\xfe\n\0\x00\xd8a\0", EncodingError::Invalid(2, "UTF-16LE")),
            (b"a\0b\0", EncodingError::Null),
            (b"\xff\xfe\0\0a\0\0\0", EncodingError::Null),
        ] {
            assert_eq!(decode_text(saved), Err(expected), "{}", saved.escape_ascii());
        }
    }
}
