//! Decodes the values of headers.
//!
//! Mail programs split long text into encoded words (RFC 2047) and long file names into sections (RFC 2231), sometimes
//! in the middle of a character. The pieces are joined and decoded here, because `mail_parser` ("the parser") lacks
//! some names of charsets, and does not detect one.

use std::{borrow::Cow, collections::BTreeMap, fmt::Write};

use mail_parser::Encoding;
use percent_encoding::{NON_ALPHANUMERIC, percent_decode_str, utf8_percent_encode};

use super::{
    charset::{self, Hints},
    transfer_encoding::decode_strictly,
};

/// A value as text, with its encoded words still encoded.
pub(super) fn with_words_kept(value: &[u8], hints: &Hints<'_>) -> String {
    hints.decode_header(&with_escaped_words(value)).into_owned()
}

/// Unfolds a value and decodes its encoded words.
pub(super) fn text(value: &[u8], hints: &Hints<'_>) -> String {
    joined(value, " ", hints)
}

/// Like `text`, for an id or a URL, whose lines are joined without a space.
pub(super) fn url(value: &[u8], hints: &Hints<'_>) -> String {
    joined(value, "", hints)
}

/// Rewrites a value with parameters, such as a Content-Type, so that `mail_parser` reads it correctly.
pub(super) fn parameters(value: &[u8], hints: &Hints<'_>) -> String {
    join_sections(&prepare_for_parser(&with_words_kept(value, hints)), hints)
}

fn joined(value: &[u8], separator: &str, hints: &Hints<'_>) -> String {
    join_words(&with_words_kept(value, hints).trim().lines().map(str::trim).collect::<Vec<_>>().join(separator), hints)
}

/// Escapes the raw bytes that some programs write into Q-encoded words. They are in the charset of the word, and would
/// be decoded twice otherwise.
fn with_escaped_words(value: &[u8]) -> Cow<'_, [u8]> {
    if value.is_ascii() {
        return Cow::Borrowed(value);
    }
    let (mut escaped, mut rest) = (Vec::with_capacity(value.len()), value);
    while let Some(word) = find_ignore_case(rest, b"=?")
        && let Some(start) = find_ignore_case(&rest[word..], b"?Q?").map(|mark| word + mark + "?Q?".len())
        && let Some(length) = find_ignore_case(&rest[start..], b"?=")
    {
        escaped.extend_from_slice(&rest[..start]);
        for &byte in &rest[start..start + length] {
            if byte.is_ascii() {
                escaped.push(byte);
            } else {
                escaped.extend(format!("={byte:02X}").bytes());
            }
        }
        rest = &rest[start + length..];
    }
    escaped.extend_from_slice(rest);
    Cow::Owned(escaped)
}

/// The position of `needle` in `text`. Case is ignored.
fn find_ignore_case(text: &[u8], needle: &[u8]) -> Option<usize> {
    text.windows(needle.len()).position(|window| window.eq_ignore_ascii_case(needle))
}

/// The decoded bytes of an encoded word, and their charset.
struct EncodedWord<'a> {
    charset: &'a str,
    bytes: Vec<u8>,
}

/// Replaces each run of adjacent encoded words by its text.
fn join_words(text: &str, hints: &Hints<'_>) -> String {
    let (mut joined, mut rest) = (String::with_capacity(text.len()), text);
    while let Some((before, first, after)) = next_word(rest) {
        let mut words = vec![first];
        rest = after;
        while let Some((_, word, after)) = next_word(rest).filter(|(between, ..)| between.trim().is_empty()) {
            words.push(word);
            rest = after;
        }
        joined.push_str(before);
        for run in words.chunk_by(|word, next| word.charset.eq_ignore_ascii_case(next.charset)) {
            joined += &decode_words(run, hints);
        }
    }
    joined.push_str(rest);
    joined
}

/// Decodes adjacent words of one charset. If a word cannot be decoded alone, it may be split inside a character, so the
/// bytes of all words are decoded together.
fn decode_words(words: &[EncodedWord<'_>], hints: &Hints<'_>) -> String {
    let word_by_word: Option<String> = words.iter().map(|word| charset::declared(&word.bytes, word.charset)).collect();
    word_by_word.filter(|text| !text.contains(char::REPLACEMENT_CHARACTER)).unwrap_or_else(|| {
        let bytes: Vec<u8> = words.iter().flat_map(|word| &word.bytes).copied().collect();
        hints.decode(&bytes, words[0].charset)
    })
}

/// The first encoded word (`=?charset*language?encoding?text?=`), with the text before and after it.
fn next_word(text: &str) -> Option<(&str, EncodedWord<'_>, &str)> {
    text.match_indices("=?").find_map(|(start, mark)| {
        let (charset, rest) = text[start + mark.len()..].split_once('?')?;
        let (encoding, rest) = rest.split_once('?')?;
        let decode: fn(&str) -> Option<Vec<u8>> = match encoding {
            "b" | "B" => |encoded| decode_strictly(encoded.as_bytes(), Encoding::Base64),
            "q" | "Q" => {
                |encoded| decode_strictly(encoded.replace(['_', ' '], "=20").as_bytes(), Encoding::QuotedPrintable)
            }
            _ => return None,
        };
        // The encoded text should contain no "?", but a few are tolerated. Without a limit, many unterminated words
        // would take quadratic time.
        let (end, _) = rest.match_indices('?').take(16).find(|(at, _)| rest[*at..].starts_with("?="))?;
        let (encoded, after) = (&rest[..end], &rest[end + "?=".len()..]);
        let charset = charset.split('*').next().filter(|charset| !charset.contains(char::is_whitespace))?;
        Some((&text[..start], EncodedWord { charset, bytes: decode(encoded)? }, after))
    })
}

/// Escapes the backslashes of paths, and unfolds quoted strings (RFC 5322, section 3.2.4). Other line ends stay, since
/// the parser reads them as a missing semicolon.
fn prepare_for_parser(value: &str) -> String {
    let mut prepared = String::with_capacity(value.len());
    let mut is_quoted = false;
    let mut characters = value.chars().peekable();
    while let Some(character) = characters.next() {
        is_quoted ^= character == '"';
        match character {
            '\\' => prepared.extend(['\\', characters.next_if(|next| matches!(next, '"' | '\\')).unwrap_or('\\')]),
            '\r' | '\n' if is_quoted => {}
            _ => prepared.push(character),
        }
    }
    prepared
}

/// One numbered piece of a long parameter value (RFC 2231). `is_encoded` means percent-encoded.
struct Section {
    text: String,
    is_encoded: bool,
}

/// Joins the sections of each parameter, decodes its encoded words and charset, and writes it in UTF-8. A plain
/// parameter of the same name is a fallback for older programs and is left out.
fn join_sections(value: &str, hints: &Hints<'_>) -> String {
    let content = value.trim_end();
    let (mut plain, mut extended) = (Vec::new(), BTreeMap::<String, BTreeMap<u32, Section>>::new());
    for part in split_parameters(content) {
        match section(part) {
            Some((name, number, section)) => drop(extended.entry(name).or_default().insert(number, section)),
            None => plain.push(part),
        }
    }
    plain.retain(|part| {
        let name = part.split_once('=').map(|(name, _)| name.trim().to_ascii_lowercase());
        name.is_none_or(|name| !extended.contains_key(&name))
    });

    // JavaMail splits encoded words over sections at any place. Percent-encoded text is literal, even if it looks like
    // an encoded word.
    for sections in extended.values_mut().filter(|sections| sections.values().all(|section| !section.is_encoded)) {
        let whole: String = sections.values().map(|section| section.text.as_str()).collect();
        let text = join_words(&whole, hints);
        *sections = BTreeMap::from([(0, Section { text, is_encoded: false })]);
    }

    // A plain parameter with encoded words is decoded, and then treated as a parameter with one section.
    let mut joined = Vec::new();
    for part in plain {
        let decoded = join_words(part, hints);
        match section(&decoded.replacen('=', "*0=", 1)).filter(|_| decoded != part) {
            Some((name, number, section)) => drop(extended.entry(name).or_default().insert(number, section)),
            None => joined.push(part),
        }
    }
    let mut joined = joined.join(";");
    for (name, sections) in extended {
        let text = utf8_percent_encode(&decode_sections(sections, hints), NON_ALPHANUMERIC).to_string();
        write!(joined, "; {name}*=utf-8''{text}").expect("writing to a string cannot fail");
    }
    joined + &value[content.len()..]
}

/// Joins and decodes sections. The first one names the charset.
fn decode_sections(mut sections: BTreeMap<u32, Section>, hints: &Hints<'_>) -> String {
    let mut charset = String::new();
    if let Some(mut first) = sections.first_entry().filter(|first| first.get().is_encoded) {
        let mut fields = first.get().text.splitn(3, '\'');
        if let (Some(name), Some(_language), Some(text)) = (fields.next(), fields.next(), fields.next()) {
            charset = name.to_owned();
            first.get_mut().text = text.to_owned();
        }
    }
    let mut bytes: Vec<u8> = Vec::new();
    for section in sections.into_values() {
        if section.is_encoded {
            bytes.extend(percent_decode_str(&section.text));
        } else {
            bytes.extend_from_slice(section.text.as_bytes());
        }
    }
    hints.decode(&bytes, &charset)
}

/// Whether the RFC 2231 sections of each parameter are numbered without a gap or a duplicate. Otherwise mail clients
/// differ in which of them they join.
pub(super) fn has_unambiguous_sections(value: &str) -> bool {
    let mut sections: Vec<_> =
        split_parameters(value).filter_map(section).map(|(name, index, _)| (name, index)).collect();
    sections.sort();
    // Neighbors must belong to different parameters, or have consecutive numbers.
    sections.windows(2).all(|pair| pair[0].0 != pair[1].0 || pair[1].1 - pair[0].1 == 1)
}

/// Splits a value at its semicolons, except for those in quotes.
pub(super) fn split_parameters(value: &str) -> impl Iterator<Item = &str> {
    let (mut is_quoted, mut is_escaped) = (false, false);
    value.split(move |c| {
        let is_end = c == ';' && !is_quoted;
        is_quoted ^= c == '"' && !is_escaped;
        is_escaped = c == '\\' && is_quoted && !is_escaped;
        is_end
    })
}

/// Parses a parameter of RFC 2231: `name*=`, `name*0=` or `name*0*=`.
fn section(part: &str) -> Option<(String, u32, Section)> {
    let (name, text) = part.split_once('=')?;
    let (name, number) = name.trim().split_once('*')?;
    let is_encoded = number.is_empty() || number.ends_with('*');
    let number = number.trim_suffix('*');
    let text = text.trim();
    let quoted = text.strip_prefix('"').map(|text| text.trim_suffix('"'));
    let text = quoted.map_or_else(|| text.to_owned(), |text| text.replace("\\\"", "\"").replace("\\\\", "\\"));
    let number = if number.is_empty() { 0 } else { number.parse().ok()? };
    Some((name.to_ascii_lowercase(), number, Section { text, is_encoded }))
}

#[cfg(test)]
mod tests {
    use super::Hints;

    fn join_words(text: &str) -> String {
        super::join_words(text, &Hints::default())
    }

    fn join_sections(value: &str) -> String {
        super::join_sections(value, &Hints::default())
    }

    #[test]
    fn encoded_words_that_were_split_anywhere_are_joined() {
        for (value, expected) in [
            ("=?utf-8?B?6KuL5rE=?=\r\n =?UTF-8?B?gg==?= x", "請求 x"),
            ("=?utf-8?Q?Gr=C3?= =?utf-8?Q?=BC=C3=9Fe_aus?= =?iso-8859-1?q?_K=F6ln?=", "Grüße aus Köln"),
            ("Re: =?utf-8*de?Q?Gr=C3=BC=C3=9Fe aus?=", "Re: Grüße aus"),
            ("=?cp932?B?kL8=?==?Shift-JIS?B?i4GPkQ==?=", "請求書"),
            ("=?iso-2022-jp?B?GyRCQEEbKEI=?= =?iso-2022-jp?B?GyRCNWEbKEI=?=", "請求"),
            ("=?utf-8?B?S8O2bG4?=", "Köln"),
            ("=?a?= =?utf-8?Q?=3D=3F?=", "=?a?= =?"),
        ] {
            assert_eq!(join_words(value), expected, "{value}");
        }
        assert_eq!(join_words("=?x-klingon?Q?K=C3=B6ln?="), "Köln");
        assert_eq!(join_words("1 =? 2 ?b?"), "1 =? 2 ?b?");
    }

    #[test]
    fn sections_of_a_file_name_are_joined() {
        for (value, expected) in [
            (
                " attachment;\r\n filename*1*=%A4rz%20;\r\n FileName*0*=UTF-8'de'M%C3;\r\n filename*2=\"a;b.pdf\"\r\n",
                " attachment; filename*=utf-8''M%C3%A4rz%20a%3Bb%2Epdf\r\n",
            ),
            ("a; name=\"M.pdf\"; name*=iso-8859-1''M%E4.pdf", "a; name*=utf-8''M%C3%A4%2Epdf"),
            ("a; name*0=\"one \\\"two\\\"\"; name*1=.pdf", "a; name*=utf-8''one%20%22two%22%2Epdf"),
            ("a; name=\"x;y*=z\"; b=c", "a; name=\"x;y*=z\"; b=c"),
            ("a; name=\"b-=?iso-8859-1?Q?M=E4?=.pdf\"", "a; name*=utf-8''b%2DM%C3%A4%2Epdf"),
            ("a; name=\"=?utf-8?Q?M?=\"; name*1=c; name*0=b", "a; name*=utf-8''bc"),
        ] {
            assert_eq!(join_sections(value), expected, "{value}");
        }
        assert_eq!(join_sections("a; name*=x-klingon''b"), "a; name*=utf-8''b");
    }

    #[test]
    fn encoded_words_are_decoded_wherever_the_sections_split_them() {
        let words = "=?UTF-8?B?TcOkcg==?= =?UTF-8?Q?z=2Epdf?=";
        for at in 0..=words.len() {
            let (first, second) = words.split_at(at);
            let value = format!("a;\r\n name*0=\"{first}\";\r\n name*1=\"{second}\"");
            assert_eq!(join_sections(&value), "a; name*=utf-8''M%C3%A4rz%2Epdf", "{value}");
        }
    }

    #[test]
    fn an_escaped_name_that_looks_like_an_encoded_word_is_decoded_once() {
        for value in [
            "a; name*=utf-8''%3D%3Futf-8%3FQ%3Fa%3F%3D",
            "a; name*0*=utf-8''%3D%3Futf-8; name*1=\"?Q?a?=\"",
            "a; name=\"=?utf-8?Q?=3D=3Futf-8=3FQ=3Fa=3F=3D?=\"",
        ] {
            assert_eq!(join_sections(value), "a; name*=utf-8''%3D%3Futf%2D8%3FQ%3Fa%3F%3D");
        }
    }
}
