//! Checks the files inside attached emails.

use mail_parser::{Message, MessageParser, MessagePart, MimeHeaders};

use super::{AllowedTypes, OCTET_STREAM, check, is_executable};
use crate::message::{
    MediaType,
    parser::{self, Unreadable},
};

/// The deepest nesting of attached emails. Each level is parsed again.
const DEEPEST: usize = 10;

/// Describes the first part of a forwarded email that would be refused as an attachment. Signatures and other
/// unrecognized data are allowed. `around` is the number of attached emails that enclose this one.
pub(super) fn first_refused_part(content: &[u8], allowed: &AllowedTypes, around: usize) -> Option<String> {
    if around == DEEPEST {
        return Some(format!("emails attached inside each other more than {DEEPEST} levels deep"));
    }
    let email = match parser::parse(&MessageParser::new().with_mime_headers(), content) {
        Ok(email) => email?,
        Err(Unreadable::TooDeep) => return Some(format!("emails nested more than {} levels deep", parser::DEEPEST)),
        Err(Unreadable::TooManyParts) => return Some("too many parts, or parts that never end".to_owned()),
        Err(Unreadable::Malformed) => return Some("parts with unclear boundaries".to_owned()),
    };
    let mut emails: Vec<&Message<'_>> = vec![&email];
    while let Some(email) = emails.pop() {
        for part in email.attachments() {
            if let Some(inside) = part.message() {
                emails.push(inside);
            } else if let Some(refused) = refused_file(part, allowed, around) {
                return Some(refused);
            }
        }
    }
    None
}

fn refused_file(part: &MessagePart<'_>, allowed: &AllowedTypes, around: usize) -> Option<String> {
    // A text without a name is an alternative body.
    let name = part.attachment_name().or_else(|| (!part.is_text()).then_some(""))?;
    // Signatures and delivery reports are texts with types of their own. Only types that make a text executable matter.
    let declared = part
        .content_type()
        .and_then(|declared| MediaType::parse(&format!("{}/{}", declared.ctype(), declared.subtype()?)).ok())
        .filter(|declared| is_executable(declared.essence()));
    let checked = check(part.contents(), name, declared.as_ref(), allowed, around + 1);
    let is_refused = !checked.content_allowed && checked.found != OCTET_STREAM;
    match (checked.refused_extension, checked.inside) {
        (_, Some(inside)) => Some(inside),
        (Some(program), _) => Some(format!("a file \".{}\"", program.extension)),
        _ => is_refused.then(|| checked.found.to_owned()),
    }
}
