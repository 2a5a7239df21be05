//! Checks the files inside attached emails.

use mail_parser::{Message, MessageParser, MessagePart, MimeHeaders, parsers::MessageStream};

use super::{AllowedTypes, OCTET_STREAM, check, is_executable};
use crate::message::{
    MediaType,
    parser::{self, Unreadable},
};

/// The limit on how deeply emails may be attached inside each other as files. It bounds the work, since each level
/// parses its content again.
const MAX_DEPTH: usize = 10;

/// Describes the first part of a forwarded email that would be refused as an attachment. Signatures and other
/// unrecognized data are allowed. `depth` is the number of attached emails that enclose this one.
pub(super) fn first_refused_part(content: &[u8], allowed: &AllowedTypes, depth: usize) -> Option<String> {
    if depth == MAX_DEPTH {
        return Some(format!("emails attached inside each other more than {MAX_DEPTH} levels deep"));
    }
    let email = match parser::parse(&MessageParser::new().with_mime_headers(), content) {
        Ok(email) => email?,
        Err(Unreadable::TooDeep) => return Some(format!("emails nested more than {} levels deep", parser::MAX_DEPTH)),
        Err(Unreadable::TooManyParts) => return Some("too many parts, or parts that never end".to_owned()),
        Err(Unreadable::Malformed) => return Some("parts with unclear boundaries".to_owned()),
    };
    let mut emails: Vec<&Message<'_>> = vec![&email];
    while let Some(email) = emails.pop() {
        for part in email.attachments() {
            if let Some(inside) = part.message() {
                emails.push(inside);
            } else if let Some(refused) = refused_file(part, allowed, depth) {
                return Some(refused);
            }
        }
    }
    None
}

fn refused_file(part: &MessagePart<'_>, allowed: &AllowedTypes, depth: usize) -> Option<String> {
    let name = match part.attachment_name() {
        Some(name) => with_decoded_words(name),
        // A text without a name is an alternative body.
        None if part.is_text() => return None,
        None => String::new(),
    };
    // Signatures and delivery reports are harmless text with special media types. So the declared type is ignored,
    // unless it is the type of a program or a script.
    let declared = part
        .content_type()
        .and_then(|declared| MediaType::parse(&format!("{}/{}", declared.ctype(), declared.subtype()?)).ok())
        .filter(|declared| is_executable(declared.essence()));
    let checked = check(part.contents(), &name, declared.as_ref(), allowed, depth + 1);
    let is_refused = !checked.content_allowed && checked.detected != OCTET_STREAM;
    match (checked.refused_extension, checked.refused_part) {
        (_, Some(inside)) => Some(inside),
        (Some(program), _) => Some(format!("a file \".{}\"", program.extension)),
        _ => is_refused.then(|| checked.detected.to_owned()),
    }
}

/// Decodes the encoded words that were split over the sections of a file name, which the parser leaves as they are. The
/// parser puts spaces around encoded words, even within the extension, so such a name loses all its spaces.
fn with_decoded_words(name: &str) -> String {
    if !name.contains("=?") {
        return name.to_owned();
    }
    let line = format!("{}\n", name.replace(['\r', '\n'], ""));
    let decoded = MessageStream::new(line.as_bytes()).parse_unstructured();
    decoded.as_text().unwrap_or(name).replace(' ', "")
}
