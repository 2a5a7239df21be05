//! Turns the bytes of an email into text: by the charset that it declares, or else as `chardetng` decides.

use std::borrow::Cow;

use chardetng::{EncodingDetector, Iso2022JpDetection, Utf8Detection};
use mail_parser::Charset;

/// Programs write these whatever their text is in.
const ASCII_NAMES: [&str; 3] = ["us-ascii", "ascii", "ansi_x3.4-1968"];

/// Decodes text by its declared charset, or else by [`detect`].
pub(super) fn decode(bytes: &[u8], charset: &str) -> String {
    declared(bytes, charset).unwrap_or_else(|| detect(bytes).into_owned())
}

/// Decodes text in this charset. Returns `None` if that is ASCII or unknown, or if the bytes violate it.
pub(super) fn declared(bytes: &[u8], charset: &str) -> Option<String> {
    let name = Some(charset.trim().to_ascii_lowercase()).filter(|name| !ASCII_NAMES.contains(&name.as_str()))?;
    let alias = OTHER_CHARSET_NAMES.iter().find(|(_, names)| names.split(' ').any(|other| other == name));
    let text = Charset::from_label(alias.map_or(name.as_str(), |(known, _)| known).as_bytes())?.decode(bytes);
    (!text.contains(char::REPLACEMENT_CHARACTER)).then(|| text.into_owned())
}

/// Decodes text that declares no charset.
pub(super) fn detect(bytes: &[u8]) -> Cow<'_, str> {
    let mut detector = EncodingDetector::new(Iso2022JpDetection::Allow);
    detector.feed(bytes, true);
    detector.guess(None, Utf8Detection::Allow).decode(bytes).0
}

/// The charset in the `<meta>` element of an HTML page, which is near its beginning.
pub(super) fn from_meta_tag(html: &[u8]) -> Option<String> {
    let beginning = html.get(..1024).unwrap_or(html);
    let meta = beginning.windows(5).position(|word| word.eq_ignore_ascii_case(b"<meta"))?;
    const PREFIX: &[u8] = b"charset=";
    let start = beginning[meta..].windows(PREFIX.len()).position(|word| word.eq_ignore_ascii_case(PREFIX))?;
    let name = beginning[meta + start + PREFIX.len()..].iter().map(|byte| char::from(*byte));
    let name =
        name.skip_while(|c| "\"' ".contains(*c)).take_while(|c| c.is_ascii_alphanumeric() || "-_:.".contains(*c));
    // In a page that really is UTF-16, these ASCII bytes would not occur.
    Some(name.collect::<String>()).filter(|name| !name.to_ascii_lowercase().starts_with("utf-16"))
}

/// Pairs of a charset name that `mail_parser` knows and its other names, separated by spaces.
const OTHER_CHARSET_NAMES: [(&str, &str); 11] = [
    ("big5", "cp950 ms950 x-windows-950"),
    ("euc-jp", "cp51932 euc-jp-ms eucjp eucjp-ms eucjp-win"),
    ("euc-kr", "ms949 x-windows-949"),
    ("iso-2022-jp", "cp50220 cp50221 cp50222 iso-2022-jp-ms"),
    ("iso-8859-1", "latin-1"),
    ("iso-8859-15", "latin9"),
    ("shift_jis", "cp932 cp943 ibm943 sjis-win x-ms-cp932"),
    ("utf-7", "unicode-1-1-utf-7 unicode-2-0-utf-7"),
    ("windows-1251", "win-1251 win1251 windows1251"),
    ("windows-1252", "win-1252 win1252 windows1252"),
    ("windows-874", "cp874 x-windows-874"),
];
