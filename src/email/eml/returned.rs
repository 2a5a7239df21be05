//! Removes parts from the returned email inside a report, such as a bounce, if the policy (the rules for what a client
//! may send) refuses them. Refusing the whole report would hide from its recipient that an email has failed.

use bytes::Bytes;

use super::{
    fields::{HeaderSection, NonHeaderLine, range_in, replace_ranges, with_crlf},
    structure::{Part, Reader},
};
use crate::policy::{PartRole, Policy};

/// The placeholder for a removed part.
const PLACEHOLDER: &str =
    "Content-Type: text/plain\r\n\r\n[A part of the returned email was left out: it may not be sent.]";

/// Returns `mime` with a placeholder for each returned part that the policy refuses, or `None` if nothing is replaced.
/// Signed parts stay unchanged. `parts` must have been read from `mime`.
pub(super) fn without_refused_parts(mime: &Bytes, parts: &[Part], policy: &Policy) -> Option<Bytes> {
    // `PartRole::Report` marks the parts that a `multipart/report` has besides its text.
    let returned = parts.iter().filter(|part| part.role == Some(PartRole::Report) && part.is_email());
    let mut replacements = Vec::new();
    for part in returned {
        if !is_signed(part, parts) && !is_allowed(part, Location::InReport, policy) {
            let replacement = with_placeholders(part, policy).unwrap_or_else(|| PLACEHOLDER.into());
            replacements.push((range_in(mime, &part.text), replacement));
        }
    }
    if replacements.is_empty() { None } else { Some(replace_ranges(mime, replacements)) }
}

/// Whether `part` lies inside a `multipart/signed`. The `text` of a part is its raw headers and body. All these texts
/// are slices of one buffer, so pointers are compared.
fn is_signed(part: &Part, parts: &[Part]) -> bool {
    let mut signed = parts.iter().filter(|multipart| multipart.headers.essence == "multipart/signed");
    signed.any(|multipart| multipart.text.as_ptr_range().contains(&part.text.as_ptr()))
}

/// Whether a part belongs to the report itself, or to the email that the report returns.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Location {
    InReport,
    InReturnedEmail,
}

/// Whether the policy allows the part and all that is in it.
fn is_allowed(part: &Part, location: Location, policy: &Policy) -> bool {
    let is_forwarded = location == Location::InReturnedEmail;
    let unvalidated_parts = Reader::new().drafts_for_part(part.clone(), is_forwarded);
    unvalidated_parts.is_ok_and(|parts| parts.iter().all(|part| policy.allows_part(part)))
}

/// Rebuilds the returned email with placeholders for its refused parts. Returns `None` if its structure is
/// ambiguous or the result is still refused.
fn with_placeholders(returned: &Part, policy: &Policy) -> Option<Vec<u8>> {
    let email = Bytes::from(with_crlf(&returned.content().ok()?).into_owned());
    let parts = Reader::new().read(&email).ok()?;
    let refused =
        parts.iter().filter(|part| !part.text.is_empty() && !is_allowed(part, Location::InReturnedEmail, policy));
    let replacements = refused.map(|part| (range_in(&email, &part.text), placeholder_for(part))).collect();
    let cleaned = replace_ranges(&email, replacements);
    let is_clean = is_allowed(&returned.with_content(cleaned.clone()), Location::InReport, policy);
    is_clean.then(|| [b"Content-Type: message/rfc822\r\n\r\n", &cleaned[..]].concat())
}

/// The placeholder for a refused part. It keeps all headers except `Content-` ones: the part may be the whole returned
/// email, whose headers say which email has failed.
fn placeholder_for(part: &Part) -> Vec<u8> {
    let fields =
        HeaderSection::read(&part.text, NonHeaderLine::IsSkipped).map(|section| section.fields).unwrap_or_default();
    let kept = fields.iter().filter(|field| !field.name.to_ascii_lowercase().starts_with("content-"));
    kept.flat_map(|field| field.bytes).copied().chain(PLACEHOLDER.bytes()).collect()
}
