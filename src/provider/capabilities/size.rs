//! Decides whether an email is too large for a provider. The exact size is computed only near the limit.

use postrider_email::message::{ClientId, Email, Message, RecipientIndex, mime};
use time::OffsetDateTime;

use super::{Capabilities, Encoding};

/// The largest factor by which encoding can grow a text: JSON writes a control character as `\u0001`.
const MAX_TEXT_GROWTH: usize = 6;

/// An upper bound for the MIME size of a mailbox, a custom header or the headers of an attachment.
const MAX_ITEM_BYTES: usize = 16 * 1024;

/// An upper bound for the total size of the headers that `MAX_ITEM_BYTES` does not cover. It includes long lists of
/// message IDs, as in References.
const MAX_FIXED_BYTES: usize = 128 * 1024;

/// Whether the email has more than `limit` bytes in the provider's encoding. This is exact for MIME. For JSON only the
/// subject, the bodies and the attachments are counted; the adapter checks the size of the full request later.
pub(super) fn exceeds(capabilities: &Capabilities, email: &Email, offered: &[RecipientIndex], limit: u64) -> bool {
    // An original is already in the form in which it is sent, so its stored size counts.
    if email.original().is_some() {
        return email.content_bytes() > limit;
    }
    let limit = usize::try_from(limit).unwrap_or(usize::MAX);
    let texts = [Some(&email.subject), email.text.as_ref(), email.html.as_ref()];
    let text_bytes: usize = texts.into_iter().flatten().map(String::len).sum();
    let base64_bytes: usize = email.attachments.iter().map(|file| file.content.len().div_ceil(3) * 4).sum();
    if text_bytes + base64_bytes > limit {
        return true;
    }
    let items = email.recipient_count() + email.reply_to.len() + email.headers.len() + email.attachments.len();
    // This is an upper bound for either encoding. Attachments get 50% extra, because MIME adds line ends to base64 and
    // to a forwarded email.
    let max_bytes = MAX_TEXT_GROWTH * text_bytes + base64_bytes / 2 * 3 + items * MAX_ITEM_BYTES + MAX_FIXED_BYTES;
    if max_bytes <= limit {
        return false;
    }
    match capabilities.encoding {
        Encoding::Json => {
            let json_bytes: usize = texts.into_iter().flatten().map(|text| json_length(text)).sum();
            json_bytes + base64_bytes > limit
        }
        Encoding::Mime => mime_length(capabilities, email, offered) > limit,
    }
}

/// The length of a text in JSON (RFC 8259, section 7), without its quotation marks.
fn json_length(text: &str) -> usize {
    text.bytes().map(escaped_length).sum()
}

fn escaped_length(byte: u8) -> usize {
    match byte {
        b'"' | b'\\' | b'\x08' | b'\x0c' | b'\n' | b'\r' | b'\t' => 2,
        ..b' ' => MAX_TEXT_GROWTH,
        _ => 1,
    }
}

/// Measures the email as MIME, with a placeholder ID and time, which do not change the length. Returns 0 if the email
/// cannot be rendered; the adapter reports that error.
fn mime_length(capabilities: &Capabilities, email: &Email, offered: &[RecipientIndex]) -> usize {
    let message = Message::new(ClientId::new(""), OffsetDateTime::UNIX_EPOCH, email.clone());
    let rendered =
        if capabilities.separate_envelope { mime::render(&message) } else { mime::render_for(&message, offered) };
    rendered.map_or(0, |mime| mime.len())
}
