//! Attachments and the syntax of media types. Which types may be sent is decided in [`crate::policy`].

use std::fmt;

use bytes::Bytes;

use super::{on_one_line, quoted};

/// An attached file.
#[derive(Clone, PartialEq, Eq)]
pub struct Attachment {
    /// The file name that the recipient sees.
    pub filename: String,
    /// The media type, for example `application/pdf`.
    pub content_type: String,
    /// The bytes of the file, without any transfer encoding.
    pub content: Bytes,
    /// For an image shown in the HTML body: the id that `cid:` refers to, without angle brackets.
    pub content_id: Option<String>,
}

impl fmt::Debug for Attachment {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Attachment").field("bytes", &self.content.len()).finish_non_exhaustive()
    }
}

/// The default name of a file that has no name and no well-known type.
pub(crate) const FALLBACK_NAME: &str = "attachment";

/// The longest file name in bytes, as in most file systems.
pub(crate) const MAX_FILENAME_BYTES: usize = 255;

/// The file name without the folders of an absolute path, and without control characters, direction marks, slashes
/// and colons.
pub(crate) fn file_name(raw: &str) -> String {
    let raw = &raw.replace(is_direction_mark, "");
    let is_path = raw.starts_with(['/', '\\']) || raw.get(1..3) == Some(":\\");
    let name = if is_path { raw.rsplit(['/', '\\']).next().unwrap_or_default() } else { raw };
    // The dots that begin a relative path would make it the name of a hidden file.
    let name = if name.contains(['/', '\\']) { name.trim_start_matches(['.', '/', '\\']) } else { name };
    on_one_line(name).replace(['/', '\\', ':'], "_")
}

/// Whether this is one of the invisible marks that translation libraries and address books put around a name or number.
pub(crate) fn is_direction_mark(c: char) -> bool {
    matches!(c, '\u{61c}' | '\u{200e}' | '\u{200f}') || is_direction_bracket(c)
}

/// Whether this direction mark begins or ends a run of text, which is then displayed as a unit.
pub(crate) fn is_direction_bracket(c: char) -> bool {
    matches!(c, '\u{202a}'..='\u{202c}' | '\u{2066}'..='\u{2069}')
}

/// Gives a file without a name the default name of its type, and shortens a long name before its extension.
pub(crate) fn valid_name(name: &str, content_type: impl FnOnce() -> String) -> String {
    if matches!(name.trim(), "" | "." | ".." | FALLBACK_NAME) {
        return default_name(&content_type());
    }
    let (stem, extension) = split_extension(name);
    // An empty title leaves a name such as `.pdf`.
    if stem.is_empty() && infer::is_supported(extension.trim_start_matches('.')) {
        return format!("{FALLBACK_NAME}{extension}");
    }
    if name.len() <= MAX_FILENAME_BYTES {
        return name.to_owned();
    }
    // Dots are replaced, so that truncating the name cannot create an extension that the policy has not checked.
    stem[..stem.floor_char_boundary(MAX_FILENAME_BYTES - extension.len())].replace('.', "_") + extension
}

/// A default file name, with an extension by which the recipient can open it.
pub fn default_name(content_type: &str) -> String {
    match content_type.split(';').next().unwrap_or_default() {
        "text/calendar" => "invite.ics".to_owned(),
        "text/vcard" => "contact.vcf".to_owned(),
        "message/rfc822" => "forwarded.eml".to_owned(),
        "text/plain" => "attachment.txt".to_owned(),
        "application/vnd.openxmlformats-officedocument.wordprocessingml.document" => "attachment.docx".to_owned(),
        "application/vnd.openxmlformats-officedocument.spreadsheetml.sheet" => "attachment.xlsx".to_owned(),
        essence @ ("application/pdf" | "application/zip" | "application/json" | "application/xml" | "text/csv") => {
            format!("attachment.{}", essence.rsplit('/').next().unwrap_or_default())
        }
        "image/jpeg" => "image.jpg".to_owned(),
        image @ ("image/png" | "image/gif" | "image/webp") => image.replace('/', "."),
        _ => FALLBACK_NAME.to_owned(),
    }
}

/// The longest name of a saved attachment, in bytes. File systems allow 255, and room is left for a number that makes
/// the name unique.
const MAX_SAVED_NAME_BYTES: usize = 200;

/// The longest extension that a shortened name keeps, in bytes.
const MAX_EXTENSION_BYTES: usize = 20;

/// Returns a name under which an attachment can safely be saved. The name is not empty, not that of a hidden file, and
/// not a path. It has no character that a common file system refuses, that controls a terminal, or that changes the
/// direction of text.
pub fn safe_filename(name: &str) -> String {
    let name = name.replace(is_unsafe_in_filename, "_");
    let name = name.trim_start_matches(['.', ' ', '-']).trim_end_matches(['.', ' ']);
    let (stem, extension) = split_extension(name);
    match &stem[..stem.floor_char_boundary(MAX_SAVED_NAME_BYTES - extension.len())] {
        "" => "attachment".to_owned(),
        stem => format!("{stem}{extension}"),
    }
}

fn is_unsafe_in_filename(c: char) -> bool {
    c.is_control() || r#"/\:*?"<>|"#.contains(c) || is_direction_mark(c) || matches!(c, '\u{2028}'..='\u{202e}')
}

/// Splits a file name before the dot of its extension. The second part is empty if there is no extension, or if it is
/// longer than `MAX_EXTENSION_BYTES`.
pub fn split_extension(name: &str) -> (&str, &str) {
    match name.rfind('.') {
        Some(dot) if name.len() - dot <= MAX_EXTENSION_BYTES => name.split_at(dot),
        _ => (name, ""),
    }
}

/// The media type of a forwarded email.
pub const EMAIL_TYPE: &str = "message/rfc822";

/// Whether a mail client may open a file with this declared type or this name as an email, whatever it contains.
pub(crate) fn opens_as_email(essence: &str, filename: &str) -> bool {
    let name = filename.trim_end_matches(['.', ' ']).to_ascii_lowercase();
    essence.ends_with("rfc822") || essence.ends_with("eml") || name.ends_with(".eml")
}

/// The longest media type including parameters, in bytes.
const MAX_MEDIA_TYPE_BYTES: usize = 500;
/// The longest type or subtype (RFC 6838, section 4.2).
const MAX_TYPE_NAME_BYTES: usize = 127;
/// The longest parameter name. It leaves room on the header line for a part of the value.
const MAX_PARAMETER_NAME_BYTES: usize = 32;

/// A media type (RFC 2045, section 5.1): `text/csv; charset=utf-8`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct MediaType {
    essence: String,
    parameters: Vec<Parameter>,
}

/// The text is not a media type.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error("is not a media type of the form type/subtype; attribute=value")]
pub struct MediaTypeError;

impl MediaType {
    /// Parses type, subtype and parameters. Type, subtype and parameter names are converted to lowercase; comments and
    /// non-ASCII characters are refused.
    pub fn parse(text: &str) -> Result<Self, MediaTypeError> {
        if text.len() > MAX_MEDIA_TYPE_BYTES {
            return Err(MediaTypeError);
        }
        let (essence, mut rest) = text.split_at(text.find(';').unwrap_or(text.len()));
        let (kind, subtype) = essence.trim_matches([' ', '\t']).split_once('/').ok_or(MediaTypeError)?;
        if !is_token(kind) || !is_token(subtype) || kind.len().max(subtype.len()) > MAX_TYPE_NAME_BYTES {
            return Err(MediaTypeError);
        }
        let mut parameters = Vec::new();
        while let Some(after) = rest.strip_prefix(';') {
            let (parameter, after) = parse_parameter(after)?;
            parameters.extend(parameter);
            rest = after;
        }
        if !rest.is_empty() {
            return Err(MediaTypeError);
        }
        Ok(Self { essence: format!("{kind}/{subtype}").to_ascii_lowercase(), parameters })
    }

    /// Creates a media type. `essence` must be a valid `type/subtype` in lowercase.
    pub(crate) fn new<'a>(essence: &str, parameters: impl IntoIterator<Item = (&'a str, &'a str)>) -> Self {
        let parameters = parameters.into_iter().map(|(name, value)| (name.to_owned(), value.to_owned())).collect();
        Self { essence: essence.to_owned(), parameters }
    }

    /// Type and subtype in lowercase: `text/csv`.
    pub fn essence(&self) -> &str {
        &self.essence
    }

    /// The type alone, in lowercase: `text`.
    pub(crate) fn kind(&self) -> &str {
        self.essence.split_once('/').map_or("", |(kind, _)| kind)
    }

    /// The parameters in order, with lowercase names and unquoted values.
    pub fn parameters(&self) -> impl Iterator<Item = (&str, &str)> {
        self.parameters.iter().map(|(name, value)| (name.as_str(), value.as_str()))
    }
}

/// Writes the type as in a header: `text/csv; charset=utf-8`.
impl fmt::Display for MediaType {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.essence)?;
        for (name, value) in self.parameters() {
            if is_token(value) {
                write!(f, "; {name}={value}")?;
            } else {
                write!(f, "; {name}={}", quoted(value))?;
            }
        }
        Ok(())
    }
}

/// The longest content id in bytes.
const MAX_CONTENT_ID_BYTES: usize = 128;

/// Whether attachments may have this content id.
pub(crate) fn is_content_id(id: &str) -> bool {
    id.len() <= MAX_CONTENT_ID_BYTES
        && id.chars().all(|c| c.is_ascii_alphanumeric() || "!#$%&'()*+-/=?^_`{|}~.@".contains(c))
}

/// A Content-ID as HTML refers to it: without angle brackets, the spaces inside them, and the `cid:` of Postmark's API.
pub(crate) fn bare_content_id(id: &str) -> &str {
    let id = id.trim();
    let id = id.strip_circumfix('<', '>').unwrap_or(id).trim();
    match id.split_once(':') {
        Some((scheme, bare)) if scheme.eq_ignore_ascii_case("cid") => bare.trim_start(),
        _ => id,
    }
}

/// A parameter of a media type: its name in lowercase, and its value.
type Parameter = (String, String);

/// Parses ` name=value ` up to the next semicolon or the end, and returns it with the remaining text. Some programs
/// write a parameter without a value, or only its semicolon: the parameter is then returned as `None`.
fn parse_parameter(text: &str) -> Result<(Option<Parameter>, &str), MediaTypeError> {
    let text = text.trim_start_matches([' ', '\t']);
    if text.is_empty() || text.starts_with(';') {
        return Ok((None, text));
    }
    let (name, rest) = text.split_once('=').ok_or(MediaTypeError)?;
    let name = name.trim_matches([' ', '\t']);
    if !is_token(name) || name.len() > MAX_PARAMETER_NAME_BYTES {
        return Err(MediaTypeError);
    }
    let (value, rest) = match rest.strip_prefix('"') {
        Some(quoted) => parse_quoted(quoted)?,
        None => {
            let (value, rest) = rest.split_at(rest.find([';', ' ', '\t']).unwrap_or(rest.len()));
            if !value.is_empty() && !is_token(value) {
                return Err(MediaTypeError);
            }
            (value.to_owned(), rest)
        }
    };
    let parameter = if value.is_empty() { None } else { Some((name.to_ascii_lowercase(), value)) };
    Ok((parameter, rest.trim_start_matches([' ', '\t'])))
}

/// Parses a quoted string after its opening quote. Returns the text after the closing quote too.
fn parse_quoted(text: &str) -> Result<(String, &str), MediaTypeError> {
    let mut value = String::new();
    let mut chars = text.char_indices();
    while let Some((index, c)) = chars.next() {
        let c = match c {
            '"' => return Ok((value, &text[index + 1..])),
            '\\' => chars.next().ok_or(MediaTypeError)?.1,
            c => c,
        };
        if c != ' ' && !c.is_ascii_graphic() {
            return Err(MediaTypeError);
        }
        value.push(c);
    }
    Err(MediaTypeError)
}

/// Whether a text is a token (RFC 2045, section 5.1).
fn is_token(text: &str) -> bool {
    !text.is_empty() && text.bytes().all(|b| b.is_ascii_graphic() && !b"()<>@,;:\\\"/[]?=".contains(&b))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_saved_name_is_no_path_and_hides_nothing() {
        let [long, shortened] = [200, 98].map(|count| format!("{}.pdf", "ä".repeat(count)));
        for (name, saved) in [
            ("März 2026.pdf", "März 2026.pdf"),
            ("../../etc/passwd", "_.._etc_passwd"),
            ("C:\\a\"b\r\n.txt", "C__a_b__.txt"),
            (".bashrc", "bashrc"),
            ("-rf", "rf"),
            ("a\u{202e}fdp.exe. ", "a_fdp.exe"),
            ("..", "attachment"),
            ("", "attachment"),
            (long.as_str(), shortened.as_str()),
        ] {
            assert_eq!(safe_filename(name), saved);
        }
    }

    #[test]
    fn media_types_are_read_with_their_parameters() {
        let table = [
            ("application/pdf", "application/pdf", &[][..]),
            ("Image/PNG", "image/png", &[]),
            (" text/csv ", "text/csv", &[]),
            ("text/csv; charset=UTF-8", "text/csv", &[("charset", "UTF-8")]),
            ("text/csv;Header=present;charset=utf-8", "text/csv", &[("header", "present"), ("charset", "utf-8")]),
            ("a/b; x=\"p; q=\\\"r\\\\\" ; y=z", "a/b", &[("x", "p; q=\"r\\"), ("y", "z")]),
            ("application/vnd.a-b+xml", "application/vnd.a-b+xml", &[]),
            ("a/b;", "a/b", &[]),
            ("a/b; charset=", "a/b", &[]),
            ("a/b; charset=\"\" ;; c=d ; ", "a/b", &[("c", "d")]),
        ];
        for (input, essence, parameters) in table {
            let parsed = MediaType::parse(input).unwrap_or_else(|_| panic!("{input} is a media type"));
            assert_eq!(parsed.essence(), essence);
            assert_eq!(parsed.parameters().collect::<Vec<_>>(), parameters, "{input}");
            assert_eq!(MediaType::parse(&parsed.to_string()), Ok(parsed), "{input}");
        }
        assert_eq!(MediaType::parse("text/csv; a=b").map(|t| t.kind().to_owned()).as_deref(), Ok("text"));
    }

    #[test]
    fn invalid_media_types_are_refused() {
        let long = format!("a/{}", "b".repeat(128));
        let long_attribute = format!("a/b; {}=d", "c".repeat(33));
        let table = [
            "",
            "/",
            "pdf",
            "application/",
            "/pdf",
            "a/b/c",
            "a b/c",
            "a/b c",
            "a/b; c",
            "a/b; =d",
            "a/b; c=\"d",
            "a/b; c=\"d\\",
            "a/b; c=\"d\"e",
            "a/b; c=d e",
            "a/b (comment)",
            "a/b\r\nBcc: c@d.e",
            "a/b; c=\"\r\n\"",
            "a/b; c=é",
            "é/b",
            "a/b\0",
            &long,
            &long_attribute,
        ];
        for input in table {
            assert_eq!(MediaType::parse(input), Err(MediaTypeError), "{input:?}");
        }
    }
}
