//! Parses the `Content-` headers of a part of a MIME email. If mail clients read a header in different ways, it is
//! refused, or all its interpretations are kept for the policy to check.

use mail_parser::{Encoding, HeaderForm};
use percent_encoding::percent_decode;

use super::{charset::Hints, fields::HeaderSection, headers};
use crate::message::{EMAIL_TYPE, MediaType};

/// The maximum size of a `Content-` header's value, in bytes.
pub(super) const MAX_VALUE_BYTES: usize = 4 * 1024;

/// The maximum number of file names in one header.
const MAX_FILENAMES: usize = 4;

pub(super) const NO_BOUNDARY: &str = "is a multipart without exactly one valid boundary parameter";

/// Unregistered names of text types that some programs use, each with the registered media type.
const TEXT_TYPES: [(&str, &str); 4] =
    [("text", "text/plain"), ("plain", "text/plain"), ("plain/text", "text/plain"), ("html", "text/html")];

/// Why the headers of a part cannot be read. The text tells the sender what is wrong with the part.
#[derive(Debug, thiserror::Error)]
pub(super) enum HeaderError {
    #[error("has a Content-Transfer-Encoding that cannot be decoded")]
    UnsupportedEncoding,
    #[error("{0}")]
    Malformed(String),
}

impl From<String> for HeaderError {
    fn from(description: String) -> Self {
        Self::Malformed(description)
    }
}

/// The parsed `Content-` headers of one part.
#[derive(Clone)]
pub(super) struct ContentHeaders {
    /// The media type without parameters, such as `text/html`, in lower case; empty if it is invalid.
    pub(super) essence: String,
    /// The boundary of a multipart, if it names one.
    pub(super) boundary: Option<String>,
    pub(super) encoding: Encoding,
    /// Whether its encoding is `binary`, in which CR and LF are data.
    pub(super) is_binary: bool,
    /// Whether it has a disposition other than `inline`.
    pub(super) is_attachment: bool,
    /// Whether it has such a disposition, or a file name.
    pub(super) is_file: bool,
    /// Whether it has a Content-ID or the disposition `inline`.
    pub(super) is_inline: bool,
    /// Every name that a mail client may give the file. The converted email uses the first.
    pub(super) filenames: Vec<String>,
    /// The decoded parameters of its Content-Type, with their names in lower case.
    pub(super) parameters: Vec<(String, String)>,
    /// Its Content-ID without the angle brackets.
    pub(super) content_id: Option<String>,
    /// Its Content-Location.
    pub(super) location: Option<String>,
}

impl ContentHeaders {
    /// Parses the headers of a part. `default_type` is the media type to assume if it has no Content-Type.
    pub(super) fn read(
        section: &HeaderSection<'_>,
        default_type: &str,
        hints: &Hints<'_>,
    ) -> Result<Self, HeaderError> {
        let declared = unambiguous_value(section, "Content-Type", is_same_type)?;
        let disposition = unambiguous_value(section, "Content-Disposition", |_, _| false)?;
        let essence = if declared.is_empty() { default_type.to_owned() } else { essence(declared)? };
        let encoding = unambiguous_value(section, "Content-Transfer-Encoding", is_same_encoding)?;
        let encoding = String::from_utf8_lossy(encoding).to_ascii_lowercase();
        if is_unsupported(&encoding) || encoding.contains("=?") {
            return Err(HeaderError::UnsupportedEncoding);
        }

        let parameters = read_parameters(declared, hints);
        let disposition_parameters = read_parameters(disposition, hints);
        let declared_names = [
            find(&disposition_parameters, "filename"),
            find(&parameters, "name"),
            // Some mail clients also take each parameter from the other header.
            find(&parameters, "filename"),
            find(&disposition_parameters, "name"),
        ];
        let mut filenames: Vec<String> = declared_names.into_iter().flatten().map(str::to_owned).collect();
        // Some mail clients also decode the encoded words in a percent-encoded name.
        let with_words = declared_names.into_iter().flatten().filter(|name| name.contains("=?"));
        filenames.extend(with_words.map(|name| headers::text(name.as_bytes(), hints)));
        filenames.extend([possible_names(disposition)?, possible_names(declared)?].concat());
        filenames.retain(|name| !name.is_empty());

        let has_boundary = essence.starts_with("multipart/") && contains(declared, "boundary");
        let boundary = if has_boundary { Some(boundary(declared)?) } else { None };
        // An unknown disposition means an attachment (RFC 2183, section 2.8).
        let is_attachment = !matches!(first_word(disposition).as_str(), "" | "inline");
        Ok(Self {
            boundary,
            encoding: match encoding.as_str() {
                "base64" => Encoding::Base64,
                "quoted-printable" => Encoding::QuotedPrintable,
                _ => Encoding::None,
            },
            is_binary: encoding == "binary",
            is_attachment,
            is_file: is_attachment || !filenames.is_empty(),
            is_inline: first_word(disposition) == "inline" || section.all("Content-ID").next().is_some(),
            filenames,
            parameters,
            content_id: url_value(section, "Content-ID", hints),
            location: url_value(section, "Content-Location", hints),
            essence,
        })
    }

    pub(super) fn parameter(&self, name: &str) -> Option<&str> {
        find(&self.parameters, name)
    }

    pub(super) fn has_parameter(&self, name: &str, value: &str) -> bool {
        self.parameter(name).is_some_and(|own| own.eq_ignore_ascii_case(value))
    }

    pub(super) fn set_charset(&mut self, charset: &str) {
        self.parameters.retain(|(name, _)| name != "charset");
        self.parameters.insert(0, ("charset".to_owned(), charset.to_owned()));
    }

    /// What begins the lines that separate the parts of a multipart.
    pub(super) fn delimiter(&self) -> Option<String> {
        self.boundary.as_ref().map(|boundary| format!("--{boundary}"))
    }
}

/// Whether a transfer encoding, given in lowercase, cannot be decoded. This includes base64 and quoted-printable with a
/// comment or a semicolon, because some mail clients recognize only their bare names.
pub(super) fn is_unsupported(encoding: &str) -> bool {
    !matches!(encoding, "base64" | "quoted-printable")
        && ["uu", "binhex", "yenc", "base64", "quoted"].iter().any(|other| encoding.contains(other))
}

/// The first value of a header, or an empty slice. If the header occurs several times, some mail clients read the first
/// and others the last, so the values must be equal or pass `are_equivalent`.
fn unambiguous_value<'a>(
    section: &HeaderSection<'a>,
    name: &str,
    are_equivalent: fn(&[u8], &[u8]) -> bool,
) -> Result<&'a [u8], String> {
    if section.all(name).any(|value| value.trim_ascii().len() > MAX_VALUE_BYTES) {
        return Err(format!("has a {name} header of more than {MAX_VALUE_BYTES} bytes"));
    }
    let mut values = section.all(name).map(<[u8]>::trim_ascii);
    let value = values.next().unwrap_or_default();
    if values.any(|other| other != value && !are_equivalent(value, other)) {
        return Err(format!("has two different {name} headers"));
    }
    Ok(value)
}

/// Whether two Content-Type values are equivalent. They are if they have the same type and boundary. `text/plain` and
/// `text/html` also count as equivalent. A value that names a file is never equivalent to another.
fn is_same_type(one: &[u8], other: &[u8]) -> bool {
    let (Some(one), Some(other)) = (type_and_boundary(one), type_and_boundary(other)) else { return false };
    one == other || (is_body_type(&one.0) && is_body_type(&other.0))
}

/// The type in a Content-Type value, and its boundary if it is a multipart. Returns `None` if the value is invalid or
/// may name a file.
fn type_and_boundary(declared: &[u8]) -> Option<(String, Option<String>)> {
    let essence = essence(declared).ok()?;
    let mut before_equals_signs = declared.split(|byte| *byte == b'=').rev().skip(1);
    if essence.is_empty() || before_equals_signs.any(|text| contains(text, "name")) {
        return None;
    }
    let boundary = if essence.starts_with("multipart/") { Some(boundary(declared).ok()?) } else { None };
    Some((essence, boundary))
}

pub(super) fn is_body_type(essence: &str) -> bool {
    matches!(essence, "text/plain" | "text/html")
}

/// Whether two transfer encodings are equivalent: they differ only in case, or each is `7bit` or `8bit`.
fn is_same_encoding(one: &[u8], other: &[u8]) -> bool {
    one.eq_ignore_ascii_case(other) || (is_7bit_or_8bit(one) && is_7bit_or_8bit(other))
}

fn is_7bit_or_8bit(encoding: &[u8]) -> bool {
    encoding.eq_ignore_ascii_case(b"7bit") || encoding.eq_ignore_ascii_case(b"8bit")
}

fn first_word(value: &[u8]) -> String {
    let mut words = value.split(|byte| byte.is_ascii_whitespace() || b";,".contains(byte));
    String::from_utf8_lossy(words.next().unwrap_or_default()).to_ascii_lowercase()
}

fn essence(declared: &[u8]) -> Result<String, String> {
    let word = first_word(declared);
    let word = TEXT_TYPES.iter().find(|(name, _)| *name == word).map_or(word.as_str(), |(_, known)| known);
    match MediaType::parse(word) {
        Ok(_) if word == "message/global" => Ok(EMAIL_TYPE.to_owned()),
        Ok(_) => Ok(word.to_owned()),
        // Refuse an invalid type that a mail client may still treat as a container with further parts.
        Err(_) if ["multipart", "message", "boundary", "=?"].iter().any(|word| contains(declared, word)) => {
            Err("has a Content-Type that is not of the form type/subtype".to_owned())
        }
        Err(_) => Ok(String::new()),
    }
}

pub(super) fn contains(text: &[u8], word: &str) -> bool {
    text.windows(word.len()).any(|window| window.eq_ignore_ascii_case(word.as_bytes()))
}

/// The boundary parameter. Fails if it is missing or ambiguous.
fn boundary(declared: &[u8]) -> Result<String, String> {
    let declared = String::from_utf8_lossy(declared);
    match boundary_parameter(&declared) {
        Some(boundary) if is_unambiguous_boundary(boundary) => Ok(boundary.to_owned()),
        _ => Err(NO_BOUNDARY.to_owned()),
    }
}

/// The type and the boundary of a multipart as a lenient mail client reads them. The boundary may be folded, encoded or
/// split into sections (RFC 2231).
pub(super) fn lenient_multipart(declared: &[u8]) -> Option<(String, String)> {
    let essence = essence(declared).ok().filter(|essence| essence.starts_with("multipart/"))?;
    // The semicolon after the type may be missing.
    let parameters = declared.get(essence.len()..)?.iter().filter(|byte| !b"\r\n".contains(byte));
    let unfolded: Vec<u8> = b"multipart/mixed;".iter().chain(parameters).copied().collect();
    let boundary = find(&read_parameters(&unfolded, &Hints::default()), "boundary")?.trim_end().to_owned();
    is_unambiguous_boundary(&boundary).then_some((essence, boundary))
}

/// The value of the boundary parameter without its quotes, if no other parameter contains the word "boundary".
fn boundary_parameter(declared: &str) -> Option<&str> {
    let mut mentions = headers::split_parameters(declared).filter(|part| contains(part.as_bytes(), "boundary"));
    let (name, value) = mentions.next()?.split_once('=')?;
    if mentions.next().is_some() || !name.trim().eq_ignore_ascii_case("boundary") {
        return None;
    }

    let value = value.trim();
    match value.strip_prefix('"') {
        Some(quoted) => quoted.strip_suffix('"'),
        None if value.contains([' ', '(']) => None,
        None => Some(value),
    }
}

fn is_unambiguous_boundary(boundary: &str) -> bool {
    let is_plain = boundary.bytes().all(|byte| matches!(byte, b' '..=b'~') && !matches!(byte, b'"' | b'\\'));
    is_plain && !boundary.is_empty() && !boundary.ends_with(' ') && !boundary.contains("=?")
}

/// The decoded parameters of a Content-Type or a Content-Disposition, with their names in lower case.
fn read_parameters(value: &[u8], hints: &Hints<'_>) -> Vec<(String, String)> {
    let decoded = headers::parameters(value, hints) + "\r\n";
    let parsed = HeaderForm::ContentType.parse(decoded.as_bytes());
    let Some(header) = parsed.value().as_content_type() else { return Vec::new() };
    header.attributes().map(|(name, value)| (name.to_owned(), value.to_owned())).collect()
}

fn find<'a>(parameters: &'a [(String, String)], name: &str) -> Option<&'a str> {
    parameters.iter().find(|(own, _)| own == name).map(|(_, value)| value.as_str())
}

/// Every file name that follows `name=` or `name*=` in a header. That includes a duplicate parameter, the plain
/// fallback beside an RFC 2231 parameter, and a parameter after a missing semicolon.
fn possible_names(value: &[u8]) -> Result<Vec<String>, String> {
    const AMBIGUOUS: &str = "has a file name that can be read in several ways";
    if !headers::has_unambiguous_sections(&String::from_utf8_lossy(value)) {
        return Err(AMBIGUOUS.to_owned());
    }

    let mut names = Vec::new();
    let values = memchr::memchr_iter(b'=', value).filter_map(|at| {
        let before = value[..at].trim_ascii_end();
        let (name, is_encoded) = before.strip_suffix(b"*").map_or((before, false), |name| (name, true));
        name.last_chunk::<4>()?.eq_ignore_ascii_case(b"name").then(|| (value[at + 1..].trim_ascii(), is_encoded))
    });
    for (index, (rest, is_encoded)) in values.enumerate() {
        if index == MAX_FILENAMES {
            return Err(AMBIGUOUS.to_owned());
        }
        // Mail clients differ in which characters end an unquoted name, so both readings are kept.
        let (rest, terminator_sets): (&[u8], &[&[u8]]) = match rest.strip_prefix(b"\"") {
            Some(quoted) => (quoted, &[b"\""]),
            None => (rest, &[b";", b"; \t\r("]),
        };
        for terminators in terminator_sets {
            let name = rest.split(|byte| terminators.contains(byte)).next().unwrap_or_default();
            let name: Vec<u8> = if is_encoded { percent_decode(name).collect() } else { name.to_vec() };
            // Some mail clients do not go by the charset of the body.
            names.push(headers::text(&name, &Hints::default()));
        }
    }
    Ok(names)
}

/// The decoded value of a header with an ID or a URL, without its angle brackets.
fn url_value(section: &HeaderSection<'_>, name: &str, hints: &Hints<'_>) -> Option<String> {
    let raw = section.first(name).filter(|raw| raw.len() <= MAX_VALUE_BYTES)?;
    let url = headers::url(raw, hints);
    let bracketed = url.strip_prefix('<').and_then(|url| url.split('>').next());
    Some(bracketed.unwrap_or(&url).to_owned())
}
