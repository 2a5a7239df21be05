//! Changes the headers of a stored original, so that it can be accepted again as a separate email.
//!
//! The body stays as it is, so S/MIME and PGP signatures stay valid.

use super::{
    fields::{Field, HeaderSection, NonHeaderLine},
    mime_email::format_mailbox,
};
use crate::{message::Mailbox, policy::own_headers};

/// These headers are removed from a copy, because mailbox providers drop an email with a known Message-ID as a
/// duplicate. Intake then adds them again with fresh values.
const REGENERATED_HEADERS: [&str; 2] = ["Message-ID", "Date"];

/// The headers that name the recipients of the email that is copied.
const RECIPIENT_HEADERS: [&str; 7] =
    ["To", "Cc", "Resent-To", "Resent-Cc", "Apparently-To", "Delivered-To", "X-Original-To"];

/// Copies an original without its Message-ID and Date, and without the DKIM and ARC signatures that their removal
/// invalidates. If `to` is given, it replaces all recipients in the headers. Returns `None` if the email has too many
/// headers to be read.
pub fn copy_of_original(mime: &[u8], to: Option<&Mailbox>) -> Option<Vec<u8>> {
    let section = HeaderSection::read(mime, NonHeaderLine::BeginsBody)?;
    let mut changed: Vec<&str> = REGENERATED_HEADERS.to_vec();
    if to.is_some() {
        changed.extend(RECIPIENT_HEADERS);
    }
    let mut copy = Vec::with_capacity(mime.len());
    if let Some(to) = to {
        copy.extend_from_slice(format!("To: {}\r\n", format_mailbox(to)).as_bytes());
    }
    for field in &section.fields {
        let is_changed = changed.iter().any(|name| field.is(name));
        if !is_changed && !is_invalidated_signature(field, &changed) {
            copy.extend_from_slice(field.bytes);
        }
    }
    copy.extend_from_slice(section.rest);
    Some(copy)
}

/// Whether the header is a signature that the change invalidates. The ARC headers (RFC 8617) are always treated as
/// invalid: they are valid only together, and describe the route of the email that is copied.
fn is_invalidated_signature(field: &Field<'_>, changed: &[&str]) -> bool {
    if !field.is("DKIM-Signature") {
        return ["ARC-Seal", "ARC-Message-Signature", "ARC-Authentication-Results"].iter().any(|name| field.is(name));
    }
    signed_headers(field.value).any(|signed| {
        // The header with Postrider's message ID changes too, because intake gives the copy its own ID.
        changed.iter().chain(&[own_headers::ID]).any(|name| name.as_bytes().eq_ignore_ascii_case(signed))
    })
}

/// The names of the headers that a DKIM signature covers, from its `h=` tag (RFC 6376, sections 3.2 and 3.5).
fn signed_headers(signature: &[u8]) -> impl Iterator<Item = &[u8]> {
    let tags = signature.split(|byte| *byte == b';');
    let lists = tags.filter_map(|tag| tag.trim_ascii().strip_prefix(b"h")?.trim_ascii().strip_prefix(b"="));
    lists.flat_map(|list| list.split(|byte| *byte == b':')).map(<[u8]>::trim_ascii)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::message::EmailAddress;

    const SIGNS_DATE: &str = "DKIM-Signature: v=1; bh=AA==;\r\n h = from :\r\n\tDATE; b=AA==\r\n";
    const SIGNS_TO: &str = "DKIM-Signature: v=1; h=from:to; b=AA==\r\n";
    const SIGNS_FROM: &str = "DKIM-Signature: v=1; h=from:subject; bh=date; b=AA==\r\n";
    const TO_AND_CC: &str = "To: ada@example.org,\r\n bob@example.org\r\nCC: eve@example.org\r\n";
    const REST: &str = "From: shop@example.com\r\n\r\nDate: in the body\r\nTo: too\r\n";

    fn copy(to: Option<&Mailbox>) -> String {
        let first = format!(
            "Message-Id: <1@a>\r\n{SIGNS_DATE}{SIGNS_TO}{SIGNS_FROM}ARC-Seal: i=1\r\nDate: today\r\n{TO_AND_CC}{REST}"
        );
        String::from_utf8(copy_of_original(first.as_bytes(), to).expect("it can be read")).expect("text")
    }

    #[test]
    fn a_copy_loses_its_id_its_date_and_their_signatures() {
        assert_eq!(copy(None), format!("{SIGNS_TO}{SIGNS_FROM}{TO_AND_CC}{REST}"));
    }

    #[test]
    fn a_copy_for_one_recipient_names_no_other() {
        let to = Mailbox { name: Some("Bob".into()), address: EmailAddress::parse("bob@example.org").expect("valid") };
        assert_eq!(copy(Some(&to)), format!("To: \"Bob\" <bob@example.org>\r\n{SIGNS_FROM}{REST}"));
    }
}
