//! Turns the bytes of an email into text: by the charset that it declares, or else as `chardetng` decides.

use std::{borrow::Cow, cell::OnceCell};

use bytes::Bytes;
use chardetng::{EncodingDetector, Iso2022JpDetection, Utf8Detection};
use mail_parser::Charset;

use super::{
    addresses::entries,
    bodies,
    fields::{HeaderSection, NonHeaderLine},
    structure::Reader,
};
use crate::policy::PartRole;

/// Programs write these whatever their text is in.
const ASCII_NAMES: [&str; 3] = ["us-ascii", "ascii", "ansi_x3.4-1968"];

/// The hint for a sender whose domain names no country. Most emails without a label are Western, and with no hint
/// `chardetng` reads `£125` as `Ł125`.
const WESTERN_DOMAIN: &str = "uk";

/// The two-letter domains from which `chardetng` infers no single country.
const GENERIC_DOMAINS: [&str; 21] = [
    "ac", "ai", "bz", "cb", "cc", "cd", "cx", "dj", "eu", "fm", "in", "la", "me", "ms", "nu", "st", "tk", "to", "tv",
    "vc", "vu",
];

/// What an email says about the charset of its texts that declare none. It is read only for text that is not UTF-8.
/// The default is for a value that belongs to no email, or that no person has written.
#[derive(Default)]
pub(super) struct Hints<'a> {
    email: &'a [u8],
    top_level_domain: OnceCell<Option<String>>,
    body_charset: OnceCell<Option<String>>,
}

impl<'a> Hints<'a> {
    /// The lines of `email` end in CRLF.
    pub(super) fn of(email: &'a [u8]) -> Self {
        Self { email, ..Self::default() }
    }

    /// Decodes text by its declared charset, or else as [`Self::detect`] does.
    pub(super) fn decode(&self, bytes: &[u8], charset: &str) -> String {
        declared(bytes, charset).unwrap_or_else(|| self.detect(bytes).into_owned())
    }

    /// Decodes the raw bytes of a header. Unless they are UTF-8, their program has written them like the body.
    pub(super) fn decode_header<'b>(&self, bytes: &'b [u8]) -> Cow<'b, str> {
        let charset = str::from_utf8(bytes).is_err().then(|| self.body_charset()).flatten();
        charset.and_then(|charset| declared(bytes, charset)).map_or_else(|| self.detect(bytes), Cow::Owned)
    }

    /// Decodes text that declares no charset.
    pub(super) fn detect<'b>(&self, bytes: &'b [u8]) -> Cow<'b, str> {
        let mut detector = EncodingDetector::new(Iso2022JpDetection::Allow);
        detector.feed(bytes, true);
        let domain = str::from_utf8(bytes).is_err().then(|| self.top_level_domain()).flatten();
        detector.guess(Some(domain.unwrap_or(WESTERN_DOMAIN).as_bytes()), Utf8Detection::Allow).decode(bytes).0
    }

    /// That of the sender, if it names a country.
    fn top_level_domain(&self) -> Option<&str> {
        let find = || {
            let section = HeaderSection::read(self.email, NonHeaderLine::IsSkipped)?;
            let sender = section.all("From").flat_map(entries).find_map(|entry| entry.address())?;
            let (_, label) = sender.domain().rsplit_once('.')?;
            let is_country = (label.len() == 2 && !GENERIC_DOMAINS.contains(&label)) || label.starts_with("xn--");
            is_country.then(|| label.to_owned())
        };
        self.top_level_domain.get_or_init(find).as_deref()
    }

    /// The charset that the first body declares, unless a header that is not UTF-8 cannot be in it.
    fn body_charset(&self) -> Option<&str> {
        let find = || {
            let parts = Reader::new().read_without_hints(&Bytes::copy_from_slice(self.email)).ok()?;
            let body = parts.iter().find(|part| part.role == Some(PartRole::Body))?;
            let charset = bodies::charset_of(&body.headers, &body.content().ok()?)?;
            let is_unfit = matches!(
                from_name(&charset)?,
                Charset::Utf8
                    | Charset::Utf7
                    | Charset::Utf16
                    | Charset::Utf16Le
                    | Charset::Utf16Be
                    | Charset::Iso2022Jp
            );
            (!is_unfit).then_some(charset)
        };
        self.body_charset.get_or_init(find).as_deref()
    }
}

/// Decodes text in this charset, and replaces each broken character. Returns `None` if the charset is ASCII or unknown.
pub(super) fn declared(bytes: &[u8], charset: &str) -> Option<String> {
    Some(from_name(charset)?.decode(bytes).into_owned())
}

fn from_name(charset: &str) -> Option<Charset> {
    let name = Some(charset.trim().to_ascii_lowercase()).filter(|name| !ASCII_NAMES.contains(&name.as_str()))?;
    let alias = OTHER_CHARSET_NAMES.iter().find(|(_, names)| names.split(' ').any(|other| other == name));
    let charset = Charset::from_label(alias.map_or(name.as_str(), |(known, _)| known).as_bytes())?;
    // This stands for charsets without a decoder, such as ISO-2022-KR. It would turn a whole text into one character.
    (charset != Charset::Replacement).then_some(charset)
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
