//! Checks the files inside attached emails.

use std::{borrow::Cow, iter};

use mail_parser::{HeaderForm, MessagePart, PartFlags, PartKind};
use memchr::memmem;

use super::{AllowedTypes, OCTET_STREAM, check_without_opening, is_executable, is_program_name, refused_extension};
use crate::message::{
    MediaType, opens_as_email,
    parser::{self, Unreadable},
};

/// The limit on how deeply emails may be attached inside each other as files, since each level is parsed again.
const MAX_DEPTH: usize = 10;

/// The emails inside a forwarded one may together have this multiple of its size. Each is decoded and read once more.
const MAX_SIZE_FACTOR: usize = 4;

/// A smaller email counts as this large for [`MAX_SIZE_FACTOR`], so that a short thread can use every level.
const MIN_COUNTED_BYTES: usize = 64 * 1024;

const UNCLEAR_BOUNDARIES: &str = "parts with unclear boundaries";

/// Where an email was found.
#[derive(Clone, Copy)]
enum Place {
    /// Inside this many attached emails.
    Depth(usize),
    /// In a [hidden part](hidden_parts). Nothing may be nested in it, since its bytes are also read as those of the part
    /// around it.
    Hidden,
}

/// Describes the first part of a forwarded email that would be refused as an attachment. Signatures and other
/// unrecognized data are allowed.
pub(super) fn first_refused_part(content: &[u8], allowed: &AllowedTypes) -> Option<String> {
    let bytes_left = MAX_SIZE_FACTOR * content.len().max(MIN_COUNTED_BYTES);
    let mut search = Search { allowed, unread: Vec::new(), bytes_left };
    search.read_all(content).err()
}

/// A search through a forwarded email, and through those inside it. An error describes a refused part.
struct Search<'a> {
    allowed: &'a AllowedTypes,
    unread: Vec<(Vec<u8>, Place)>,
    bytes_left: usize,
}

impl Search<'_> {
    fn read_all(&mut self, content: &[u8]) -> Result<(), String> {
        self.read(content, Place::Depth(0))?;
        // Each email is freed before those inside it are read, so the memory does not grow with the depth.
        while let Some((email, place)) = self.unread.pop() {
            self.read(&email, place)?;
        }
        Ok(())
    }

    fn read(&mut self, content: &[u8], place: Place) -> Result<(), String> {
        let parsed = parser::parse(content).map_err(|error| match error {
            Unreadable::TooDeep => format!("emails nested more than {} levels deep", parser::MAX_DEPTH),
            Unreadable::TooManyParts => "too many parts, or parts that never end".to_owned(),
        });
        let Some(email) = parsed? else { return Ok(()) };
        for file in email.parts().filter(|part| !part.is_multipart() && !part.is_message() && !is_body(part)) {
            self.check_file(&file, place)?;
        }
        for text in email.parts().flat_map(hidden_parts) {
            if let Place::Hidden = place {
                return Err(UNCLEAR_BOUNDARIES.to_owned());
            }
            self.read_later(text.into(), Place::Hidden)?;
        }
        Ok(())
    }

    fn check_file(&mut self, part: &MessagePart<'_>, place: Place) -> Result<(), String> {
        // The parser leaves an encoded email unopened if it is inside another encoded one. As with the emails that it
        // opens, its name does not count, which may be a subject such as "About Node.js".
        let is_unopened = part.flags().contains(PartFlags::NESTING_LIMIT);
        let name = part.attachment_name().filter(|_| !is_unopened).map(with_decoded_words).unwrap_or_default();
        // Signatures and delivery reports are harmless text with special media types. So the declared type is ignored,
        // unless it is the type of a program or a script.
        let declared = declared_type(part);
        let is_declared_email = declared.as_ref().is_some_and(|declared| opens_as_email(declared.essence(), ""));
        let declared = declared.filter(|declared| is_executable(declared.essence()));
        let text = part.text();
        let content = text.as_ref().map_or_else(|| part.decoded(), |text| text.as_bytes().into());
        let checked = check_without_opening(&content, &name, declared.as_ref(), self.allowed);
        if let Some(inside) = checked.refused_part {
            return Err(inside);
        }
        let other_name = name_in_type(part).filter(|_| !is_unopened).unwrap_or_default();
        if let Some(program) = checked.refused_extension.or(refused_extension(&other_name, &content, self.allowed)) {
            return Err(format!("a file \".{}\"", program.extension));
        }
        if !checked.content_allowed && checked.detected != OCTET_STREAM {
            return Err(checked.detected.to_owned());
        }
        if is_unopened || is_declared_email || checked.is_email || opens_as_email("", &other_name) {
            self.open_later(content, place)?;
        }
        Ok(())
    }

    /// Notes an email that is attached to the one at this place.
    fn open_later(&mut self, email: Cow<'_, [u8]>, place: Place) -> Result<(), String> {
        let Place::Depth(depth) = place else { return Err(UNCLEAR_BOUNDARIES.to_owned()) };
        if depth + 1 == MAX_DEPTH {
            return Err(format!("emails attached inside each other more than {MAX_DEPTH} levels deep"));
        }
        self.read_later(email, Place::Depth(depth + 1))
    }

    fn read_later(&mut self, email: Cow<'_, [u8]>, place: Place) -> Result<(), String> {
        let too_large = || format!("emails inside each other that together have over {MAX_SIZE_FACTOR} times its size");
        self.bytes_left = self.bytes_left.checked_sub(email.len()).ok_or_else(too_large)?;
        self.unread.push((email.into_owned(), place));
        Ok(())
    }
}

/// Some mail clients also begin a part at a delimiter that is not on a line of its own. Returns what they take for
/// parts in the body of a leaf, or before the first part of a multipart.
fn hidden_parts(part: MessagePart<'_>) -> Vec<&[u8]> {
    let first_child = part.children().next();
    let end = first_child.map_or(part.offset_end(), |child| child.offset_header());
    let text = part.raw_body().get(..end.saturating_sub(part.offset_body()) as usize).filter(|_| !part.is_message());
    let boundary = iter::once(part).chain(parser::enclosing(part)).find_map(|multipart| multipart.boundary());
    let Some((text, boundary)) = text.zip(boundary) else { return Vec::new() };
    let delimiter = format!("--{boundary}");
    let starts = Vec::from_iter(memmem::find_iter(text, &delimiter).chain([text.len()]));
    let pieces = starts.array_windows().map(|[start, end]| text[start + delimiter.len()..*end].trim_ascii_start());
    pieces.filter(|piece| !piece.is_empty()).collect()
}

/// Some mail clients take this name, even if the disposition has another.
fn name_in_type(part: &MessagePart<'_>) -> Option<String> {
    part.content_type()?.attribute("name").map(with_decoded_words)
}

fn declared_type(part: &MessagePart<'_>) -> Option<MediaType> {
    let declared = part.content_type()?;
    MediaType::parse(&format!("{}/{}", declared.ctype(), declared.subtype()?)).ok()
}

/// Whether mail clients show a part as the text of its email. Some programs give their HTML a file name, which the
/// settings may not allow for a file. For those, this follows the algorithm of RFC 8621, section 4.1.4.
fn is_body(part: &MessagePart<'_>) -> bool {
    if !part.is_text() || part.content_disposition().is_some_and(|disposition| disposition.is_attachment()) {
        return false;
    }
    let is_html = matches!(part.kind(), PartKind::Html);
    let is_in = |subtype| part.parent().is_some_and(|parent| parent.is_content_type("multipart", subtype));
    let Some(name) = part.attachment_name() else {
        let is_other_format = |declared: MediaType| is_in("alternative") && !is_executable(declared.essence());
        return is_html || part.is_content_type("text", "plain") || declared_type(part).is_none_or(is_other_format);
    };
    let is_first =
        part.parent().and_then(|parent| parent.children().next()).is_none_or(|first| first.id() == part.id());
    let is_resource_or_file = is_in("related") || name_in_type(part).is_some();
    let mut names = iter::once(with_decoded_words(name)).chain(name_in_type(part));
    let is_harmless = is_html && !names.any(|name| is_program_name(&name) || opens_as_email("", &name));
    is_harmless && (is_in("alternative") || is_first || !is_resource_or_file)
}

/// Decodes the encoded words that were split over the sections of a file name, which the parser leaves as they are.
/// Mail clients differ in which blanks around such words they keep, so the name loses all its spaces.
fn with_decoded_words(name: &str) -> String {
    if !name.contains("=?") {
        return name.to_owned();
    }
    let line = name.replace(['\r', '\n'], "");
    HeaderForm::Text.parse(line.as_bytes()).value().as_text().unwrap_or(name).replace(' ', "")
}
