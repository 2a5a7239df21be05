//! Checks the files inside attached emails.

use std::iter;

use mail_parser::{HeaderForm, MessagePart, PartFlags, PartKind};
use memchr::memmem;

use super::{AllowedTypes, OCTET_STREAM, check, is_executable};
use crate::message::{
    MediaType,
    parser::{self, Unreadable},
};

/// The limit on how deeply emails may be attached inside each other as files. It bounds the work, since each level
/// parses its content again.
const MAX_DEPTH: usize = 10;

/// The depth of a [hidden part](hidden_parts). Nothing may be nested in it, since its bytes are also read as those of
/// the part around it.
const HIDDEN: usize = MAX_DEPTH + 1;

/// Describes the first part of a forwarded email that would be refused as an attachment. Signatures and other
/// unrecognized data are allowed. `depth` is the number of attached emails that enclose this one, or [`HIDDEN`].
pub(super) fn first_refused_part(content: &[u8], allowed: &AllowedTypes, depth: usize) -> Option<String> {
    if depth == MAX_DEPTH {
        return Some(format!("emails attached inside each other more than {MAX_DEPTH} levels deep"));
    }
    if depth > HIDDEN {
        return Some("parts with unclear boundaries".to_owned());
    }
    let email = match parser::parse(content) {
        Ok(email) => email?,
        Err(Unreadable::TooDeep) => return Some(format!("emails nested more than {} levels deep", parser::MAX_DEPTH)),
        Err(Unreadable::TooManyParts) => return Some("too many parts, or parts that never end".to_owned()),
    };
    let mut files = email.parts().filter(|part| !part.is_multipart() && !part.is_message() && !is_body(part));
    // The parser opens only three levels of encoded emails.
    let mut unopened = email.parts().filter(|part| part.flags().contains(PartFlags::NESTING_LIMIT));
    let mut hidden = email.parts().flat_map(hidden_parts);
    files
        .find_map(|part| refused_file(&part, allowed, depth))
        .or_else(|| unopened.find_map(|part| first_refused_part(&part.decoded(), allowed, depth + 1)))
        .or_else(|| hidden.find_map(|text| first_refused_part(text, allowed, HIDDEN.max(depth + 1))))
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

/// Whether mail clients show a part as the text of its email. Some programs give such a text a file name. For
/// those, this follows the algorithm of RFC 8621, section 4.1.4.
fn is_body(part: &MessagePart<'_>) -> bool {
    if part.attachment_name().is_none() {
        return part.is_text();
    }
    let is_plain = part.content_type().is_none() || part.is_content_type("text", "plain");
    if !part.is_text() || !(is_plain || matches!(part.kind(), PartKind::Html)) {
        return false;
    }
    let is_in = |subtype| part.parent().is_some_and(|parent| parent.is_content_type("multipart", subtype));
    if is_in("alternative") {
        return true;
    }
    let is_attachment = part.content_disposition().is_some_and(|disposition| disposition.is_attachment());
    let is_first =
        part.parent().and_then(|parent| parent.children().next()).is_none_or(|first| first.id() == part.id());
    let has_name_in_type = part.content_type().is_some_and(|declared| declared.has_attribute("name"));
    let is_resource_or_file = is_in("related") || has_name_in_type;
    !is_attachment && (is_first || !is_resource_or_file)
}

fn refused_file(part: &MessagePart<'_>, allowed: &AllowedTypes, depth: usize) -> Option<String> {
    let name = part.attachment_name().map(with_decoded_words).unwrap_or_default();
    // Signatures and delivery reports are harmless text with special media types. So the declared type is ignored,
    // unless it is the type of a program or a script.
    let declared = part
        .content_type()
        .and_then(|declared| MediaType::parse(&format!("{}/{}", declared.ctype(), declared.subtype()?)).ok())
        .filter(|declared| is_executable(declared.essence()));
    let text = part.text();
    let content = text.as_ref().map_or_else(|| part.decoded(), |text| text.as_bytes().into());
    let checked = check(&content, &name, declared.as_ref(), allowed, depth + 1);
    let is_refused = !checked.content_allowed && checked.detected != OCTET_STREAM;
    match (checked.refused_extension, checked.refused_part) {
        (_, Some(inside)) => Some(inside),
        (Some(program), _) => Some(format!("a file \".{}\"", program.extension)),
        _ => is_refused.then(|| checked.detected.to_owned()),
    }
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
