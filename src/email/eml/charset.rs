//! Decodes text by its declared charset.
//!
//! In an .eml file, text that cannot be decoded is an error. An email that came in by SMTP is decoded leniently, as by
//! a mail client.

use mail_parser::Charset;

/// Decodes text in this charset. Without a charset, the text is read as UTF-8, or as ISO-2022-JP if it has the escape
/// sequences by which old Japanese programs switch to that (RFC 1468).
pub(super) fn decode(bytes: &[u8], charset: Option<&str>) -> Result<String, String> {
    let declared = charset.map(str::trim).filter(|name| !name.is_empty());
    let charset = declared.filter(|name| !is_ascii_or_unknown(name));
    // Coloured terminal output has one of these escape sequences too, so a failure here falls through to UTF-8.
    if charset.is_none()
        && has_iso_2022_escape(bytes)
        && let Some(text) = read(bytes, "iso-2022-jp")
    {
        return Ok(text);
    }
    let (text, name) = match charset.filter(|name| !is_utf8(name)) {
        Some(name) => (read(bytes, name), Some(name)),
        // Programs that name no charset, or ASCII, mostly write UTF-8. Any other charset would be a guess.
        None => (String::from_utf8(bytes.to_vec()).ok(), declared),
    };
    text.ok_or_else(|| match name {
        Some(name) => format!("a text cannot be read as {name:?}, the charset that it names"),
        None => "a text names no charset and is not UTF-8".to_owned(),
    })
}

fn has_iso_2022_escape(bytes: &[u8]) -> bool {
    bytes.windows(2).any(|pair| matches!(pair, b"\x1b$" | b"\x1b("))
}

/// Decodes text that [`decode`] refuses. If it is damaged UTF-8, or declares another known charset, each invalid
/// sequence becomes U+FFFD. Any other text is read as windows-1252.
pub(super) fn decode_lossy(bytes: &[u8], charset: Option<&str>) -> String {
    let declared =
        charset.map(str::trim).filter(|name| !name.is_empty() && !is_ascii_or_unknown(name) && !is_utf8(name));
    match declared.and_then(|name| read_lossy(bytes, name)) {
        Some(text) if str::from_utf8(bytes).is_err() || bytes.is_ascii() => text,
        _ if is_damaged_utf8(bytes) => String::from_utf8_lossy(bytes).into_owned(),
        _ => decode_windows_1252(bytes),
    }
}

/// Whether the text looks like damaged UTF-8: it has no more invalid sequences than valid non-ASCII characters, or its
/// only invalid sequence is a truncated character at the end.
fn is_damaged_utf8(bytes: &[u8]) -> bool {
    let bytes = bytes.trim_ascii_end();
    let valid: usize = bytes.utf8_chunks().map(|chunk| chunk.valid().chars().filter(|c| !c.is_ascii()).count()).sum();
    let invalid = bytes.utf8_chunks().filter(|chunk| !chunk.invalid().is_empty()).count();
    // A single invalid byte at the end is more likely a windows-1252 letter than truncated UTF-8. The exception is
    // 0xC3, the first byte of most accented Latin letters in UTF-8.
    let is_truncated = matches!(bytes.utf8_chunks().last().map(|chunk| chunk.invalid()), Some([0xc3] | [_, _, ..]));
    invalid <= valid.max(usize::from(is_truncated))
}

/// Reads windows-1252, in which every byte is a character.
fn decode_windows_1252(bytes: &[u8]) -> String {
    encoding_rs::WINDOWS_1252.decode_without_bom_handling(bytes).0.into_owned()
}

/// The charset in the `<meta>` element of an HTML page, which is near its beginning.
pub(super) fn from_meta_tag(html: &[u8]) -> Option<String> {
    let beginning = html.get(..1024).unwrap_or(html);
    let meta = beginning.windows(5).position(|word| word.eq_ignore_ascii_case(b"<meta"))?;
    declared_in(&beginning[meta..]).next()
}

/// The charsets that follow `charset=` in an email or an HTML page. UTF-16 is skipped: in text that really is UTF-16,
/// these ASCII bytes would not occur.
pub(super) fn declared_in(text: &[u8]) -> impl Iterator<Item = String> {
    const PREFIX: &[u8] = b"charset=";
    let matches = text.windows(PREFIX.len()).enumerate().filter(|(_, word)| word.eq_ignore_ascii_case(PREFIX));
    let names = matches.map(move |(at, _)| {
        let name = text[at + PREFIX.len()..].iter().map(|byte| char::from(*byte)).skip_while(|c| "\"' ".contains(*c));
        name.take_while(|c| c.is_ascii_alphanumeric() || "-_:.".contains(*c)).take(64).collect::<String>()
    });
    names.filter(|name| !name.is_empty() && !name.to_ascii_lowercase().starts_with("utf-16"))
}

/// Whether the name is that of ASCII, or one that programs use for an unknown charset.
fn is_ascii_or_unknown(charset: &str) -> bool {
    let names = ["us-ascii", "ascii", "ansi_x3.4-1968", "unknown-8bit", "x-unknown", "unknown"];
    names.iter().any(|known| charset.eq_ignore_ascii_case(known))
}

fn is_utf8(charset: &str) -> bool {
    matches!(charset.to_ascii_lowercase().as_str(), "utf-8" | "utf8" | "utf-8-sig" | "cp65001" | "unicode-1-1-utf-8")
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

fn read(bytes: &[u8], charset: &str) -> Option<String> {
    read_lossy(bytes, charset).filter(|text| !text.contains('\u{fffd}'))
}

/// Decodes text, with U+FFFD for each invalid sequence. Returns `None` if the charset is unknown.
fn read_lossy(bytes: &[u8], charset: &str) -> Option<String> {
    let lower = charset.to_ascii_lowercase();
    let alias = OTHER_CHARSET_NAMES.iter().find(|(_, names)| names.split(' ').any(|name| name == lower));
    let name = alias.map_or(charset, |(known, _)| known).as_bytes();
    Some(Charset::from_label(name)?.decode(bytes).into_owned())
}
