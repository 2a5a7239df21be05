//! Scans JSON text before it is decoded: to limit the memory that decoding and its errors take, and for characters that
//! cannot be decoded.

use std::ops::Range;

use memchr::memmem;
use postrider_email::policy::BROKEN_CHARACTER;
use serde::de::IgnoredAny;

/// A string above this size counts as long. No field name, time, number or enum value is that long.
const LONG_STRING_BYTES: usize = 64 * 1024;

/// How much of a long field name an error shows.
const SHOWN_NAME_BYTES: usize = 240;

/// Estimates the number of JSON values by counting the commas and opening brackets outside of strings. Each value in a
/// list or an object follows one of these characters.
pub(crate) fn count_values(mut json: &[u8]) -> usize {
    let mut count = 0;
    while let Some((byte, rest)) = json.split_first() {
        count += usize::from(matches!(byte, b',' | b'[' | b'{'));
        json = if *byte == b'"' { after_string(rest) } else { rest };
    }
    count
}

/// Returns a copy in which long strings are replaced by short ones, or `None` if there are no long strings.
///
/// serde's errors quote an unknown name or a string of the wrong type in full, in several copies, and escaping can turn
/// one byte into six. Decoding this copy first finds the same errors, with short quotes.
pub(crate) fn shortened(json: &[u8]) -> Option<Vec<u8>> {
    let mut short = Vec::new();
    let mut copied_bytes = 0;
    while let Some(string) = next_long_string(json, copied_bytes) {
        short.extend_from_slice(&json[copied_bytes..string.start]);
        if json[string.end..].trim_ascii_start().starts_with(b":") {
            // This string is a field name. Keep its beginning, up to the first escape sequence.
            let prefix = &json[string.start + 1..][..SHOWN_NAME_BYTES];
            let prefix = prefix.split(|byte| *byte == b'\\').next().unwrap_or_default();
            short.extend_from_slice(format!("\"{}…\"", String::from_utf8_lossy(prefix)).as_bytes());
        } else {
            // The placeholder "long" is valid base64, so it is accepted in every field that may hold a long string.
            short.extend_from_slice(b"\"long\"");
        }
        copied_bytes = string.end;
    }
    if copied_bytes == 0 {
        return None;
    }
    short.extend_from_slice(&json[copied_bytes..]);
    Some(short)
}

/// Replaces each escape of half a surrogate pair, as JavaScript writes for a text that was cut inside an emoji, by that
/// of [`BROKEN_CHARACTER`].
pub(crate) fn mark_broken_characters(json: &mut [u8]) {
    const ESCAPE_BYTES: usize = r"\ud83d".len();
    let (finder, mut from) = (memmem::Finder::new(br"\u"), 0);
    while let Some(offset) = finder.find(&json[from..]) {
        let at = from + offset;
        from = match (escaped_unit(&json[at..]), json.get(at + ESCAPE_BYTES..).and_then(escaped_unit)) {
            _ if is_escaped(json, at) => at + 2,
            (Some(0xd800..0xdc00), Some(0xdc00..0xe000)) => at + 2 * ESCAPE_BYTES,
            (Some(0xd800..0xe000), _) => {
                let escape = format!(r"\u{:04x}", u32::from(BROKEN_CHARACTER));
                json[at..at + ESCAPE_BYTES].copy_from_slice(escape.as_bytes());
                at + ESCAPE_BYTES
            }
            _ => at + 2,
        };
    }
}

/// The UTF-16 code unit of the `\u` escape with which the text begins.
fn escaped_unit(text: &[u8]) -> Option<u16> {
    let digits = text.strip_prefix(br"\u")?.get(..4)?;
    u16::from_str_radix(str::from_utf8(digits).ok()?, 16).ok()
}

/// Finds the syntax error in the original text. The error of its [`shortened`] copy would have a wrong position.
pub(crate) fn syntax_error(json: &[u8]) -> Option<serde_json::Error> {
    serde_json::from_slice::<IgnoredAny>(json).err()
}

/// Finds the next long string, including its quotes. `from` must not be inside a string.
fn next_long_string(json: &[u8], mut from: usize) -> Option<Range<usize>> {
    while json.len() - from > LONG_STRING_BYTES {
        let start = from + memchr::memchr(b'"', &json[from..])?;
        from = json.len() - after_string(&json[start + 1..]).len();
        if from - start > LONG_STRING_BYTES {
            return Some(start..from);
        }
    }
    None
}

/// Returns the text after the closing quote of a string. `json` must begin just after the opening quote.
fn after_string(json: &[u8]) -> &[u8] {
    memchr::memchr_iter(b'"', json).find(|at| !is_escaped(json, *at)).map_or(&[], |end| &json[end + 1..])
}

/// Whether an odd number of backslashes stands before this offset.
fn is_escaped(json: &[u8], at: usize) -> bool {
    json[..at].iter().rev().take_while(|byte| **byte == b'\\').count() % 2 == 1
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn values_are_counted_outside_of_strings() {
        for (json, expected) in [(r#"{"a": [1, 2]}"#, 3), (r#"["{,[\\", "\",", 3]"#, 3), (r#"["a,\"#, 1), ("", 0)] {
            assert_eq!(count_values(json.as_bytes()), expected, "{json}");
        }
    }

    #[test]
    fn only_halves_of_surrogate_pairs_are_marked() {
        for (json, expected) in [
            (r"a\ud83d", r"a\uffff"),
            (r"\\\ud83d\u", r"\\\uffff\u"),
            (r"\uDE00\ud83d\ude00\ud83d\n", r"\uffff\ud83d\ude00\uffff\n"),
            (r"\\ud83d \u00e4 \ud8 \", r"\\ud83d \u00e4 \ud8 \"),
        ] {
            let mut marked = json.as_bytes().to_vec();
            mark_broken_characters(&mut marked);
            assert_eq!(marked, expected.as_bytes(), "{json}");
        }
    }

    #[test]
    fn only_long_strings_are_shortened() {
        let long = "x".repeat(LONG_STRING_BYTES);
        let shorten = |json: &str| shortened(json.replace("LONG", &long).as_bytes()).map(String::from_utf8);
        for (json, expected) in [
            (r#"{"a\"": "LONG\"", "b": ["LONG", "c"]}"#, r#"{"a\"": "long", "b": ["long", "c"]}"#.to_owned()),
            (r#"{"LONG" : 1}"#, format!(r#"{{"{}…" : 1}}"#, &long[..SHOWN_NAME_BYTES])),
            (r#"{"text\u0041LONG": 1}"#, r#"{"text…": 1}"#.to_owned()),
            (r#"["LONG"#, r#"["long""#.to_owned()),
        ] {
            assert_eq!(shorten(json), Some(Ok(expected)), "{json}");
        }
        assert_eq!(shorten(&r#""a", "#.repeat(LONG_STRING_BYTES)), None);
    }
}
