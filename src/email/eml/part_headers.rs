//! Rewrites the `Content-` headers of one part, so that every mail client reads them in the same way.

use std::borrow::Cow;

use super::{
    charset::Hints,
    content_headers::{self, ContentHeaders, contains, is_unsupported},
    fields::{self, HeaderSection, NonHeaderLine},
    headers::{self, split_parameters},
    structure::Pieces,
};
use crate::message::header_section;

const TYPE: &str = "Content-Type";
const DISPOSITION: &str = "Content-Disposition";
const ENCODING: &str = "Content-Transfer-Encoding";

/// The header section of a part, without the empty line.
pub(super) struct PartHeaders<'a> {
    bytes: Cow<'a, [u8]>,
}

impl<'a> PartHeaders<'a> {
    pub(super) fn new(bytes: &'a [u8]) -> Self {
        Self { bytes: Cow::Borrowed(bytes) }
    }

    pub(super) fn bytes(&self) -> &[u8] {
        &self.bytes
    }

    pub(super) fn is_changed(&self) -> bool {
        matches!(self.bytes, Cow::Owned(_))
    }

    /// Parses the headers. Returns `None` if they are ambiguous.
    pub(super) fn read(&self) -> Option<ContentHeaders> {
        let section = HeaderSection::read(&self.bytes, NonHeaderLine::BeginsBody)?;
        ContentHeaders::read(&section, "text/plain", &Hints::default()).ok()
    }

    /// Repairs headers that `structure.rs` would refuse, and leaves all others as they are. Returns whether the body is
    /// uuencoded, so that the caller must encode it again. Returns `None` if the headers allow different contents.
    pub(super) fn repair(&mut self, body: &[u8]) -> Option<bool> {
        let is_named_multipart = |read: &ContentHeaders| read.boundary.is_some() && !read.filenames.is_empty();
        if self.read().is_some_and(|read| !is_named_multipart(&read)) {
            return Some(false);
        }
        let values = [TYPE, DISPOSITION, ENCODING].map(|name| self.values(name));
        if values.iter().flatten().any(|value| value.len() > content_headers::MAX_VALUE_BYTES) {
            return None;
        }
        let [types, dispositions, encodings] = values;
        if dispositions.len() > 1 {
            self.set(DISPOSITION, &dispositions[0]);
        }
        self.repair_type(&types, body)?;

        let names: Vec<&str> = encodings
            .iter()
            .map(|value| encoding_name(&headers::text(value, &Hints::default())))
            .collect::<Option<_>>()?;
        // A text body gets its first encoding. For a file, the wrong choice would damage it unnoticed.
        let is_file = dispositions.iter().any(|value| contains(value, "attachment") || contains(value, "name"));
        let is_text_body = !is_file && types.iter().all(|value| is_body_type(value));
        if !is_text_body && names.iter().any(|name| *name != names[0]) {
            return None;
        }
        match names.first().copied() {
            Some("uuencode") => self.set(ENCODING, "base64"),
            Some("") => self.set_unencoded(body),
            Some(name) => self.set(ENCODING, name),
            None => {}
        }
        Some(names.first() == Some(&"uuencode"))
    }

    /// Keeps one Content-Type: that of a multipart whose boundary occurs in the body, or else the first of a file, or
    /// else the first of a text. Returns `None` if two boundaries occur, or if there are only boundaries that do not.
    fn repair_type(&mut self, types: &[Vec<u8>], body: &[u8]) -> Option<()> {
        // Each boundary costs a search of the body.
        const MAX_TYPES: usize = 4;
        if types.len() > MAX_TYPES {
            return None;
        }
        let mut multiparts = types.iter().filter_map(|value| {
            let (essence, boundary) = content_headers::lenient_multipart(value)?;
            Pieces::split(body, &format!("--{boundary}")).map(|_| (value, essence, boundary))
        });
        let Some((value, essence, boundary)) = multiparts.next() else {
            // As a body, a file would be shown as garbled text.
            match types.iter().filter(|value| !contains(value, "multipart/")).min_by_key(|value| is_body_type(value)) {
                Some(value) => self.set(TYPE, value),
                None if types.is_empty() => {}
                None if types.iter().any(|value| contains(value, "boundary")) => return None,
                None => self.set(TYPE, &types[0]),
            }
            return Some(());
        };
        if multiparts.any(|(_, _, other)| other != boundary) {
            return None;
        }
        // A mail client could save a multipart with a name as one file.
        let value = String::from_utf8_lossy(value);
        let is_kept = |parameter: &&str| {
            parameter.contains('=') && !["boundary", "name"].iter().any(|word| contains(parameter.as_bytes(), word))
        };
        let kept: String = split_parameters(&value).skip(1).filter(is_kept).flat_map(|it| [";", it]).collect();
        self.set(TYPE, format!("{essence};\r\n boundary=\"{boundary}\"{kept}"));
        self.remove(DISPOSITION);
        Some(())
    }

    pub(super) fn set_unencoded(&mut self, body: &[u8]) {
        self.set(ENCODING, if body.is_ascii() { "7bit" } else { "8bit" });
    }

    /// Names the charset of a text that names none.
    pub(super) fn add_charset(&mut self, charset: &str) {
        let declared = self.values(TYPE).into_iter().find(|value| !value.is_empty()).unwrap_or("text/plain".into());
        if !contains(&declared, "charset") {
            let declared = declared.trim_suffix(b";");
            self.set(TYPE, [declared, b"; charset=", charset.as_bytes()].concat());
        }
    }

    /// Without this header, a mail client may ignore the `Content-` headers of an email.
    pub(super) fn add_mime_version(&mut self) {
        if self.values("MIME-Version").is_empty() {
            self.set("MIME-Version", "1.0");
        }
    }

    /// Replaces all headers of this name by one at the end.
    pub(super) fn set(&mut self, name: &str, value: impl AsRef<[u8]>) {
        self.remove(name);
        self.bytes.to_mut().extend([name.as_bytes(), b": ", value.as_ref(), b"\r\n"].concat());
    }

    fn remove(&mut self, name: &str) {
        let is_other = |field: &&[u8]| fields::name(field).is_none_or(|(other, _)| !other.eq_ignore_ascii_case(name));
        self.bytes = header_section::fields(&self.bytes).filter(is_other).flatten().copied().collect();
    }

    fn values(&self, name: &str) -> Vec<Vec<u8>> {
        let section = HeaderSection::read(&self.bytes, NonHeaderLine::BeginsBody);
        section.iter().flat_map(|section| section.all(name)).map(|value| value.trim_ascii().to_vec()).collect()
    }
}

fn is_body_type(value: &[u8]) -> bool {
    contains(value, "text/") && !contains(value, "name")
}

/// The transfer encoding that a value means, however it is spelled. It is empty for content without an encoding, and
/// `None` for an encoding that cannot be decoded.
fn encoding_name(value: &str) -> Option<&'static str> {
    let value = value.split(['(', ';']).next().unwrap_or_default().to_ascii_lowercase();
    let names = [("base64", "base64"), ("quoted", "quoted-printable"), ("uu", "uuencode"), ("binary", "binary")];
    let found = names.into_iter().find(|(word, _)| value.contains(word));
    found.map(|(_, name)| name).or((!is_unsupported(&value)).then_some(""))
}
