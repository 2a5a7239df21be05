//! Reads emails in the format of RFC 5322. They come from two places: an .eml file, which is read into a
//! [`Draft`](crate::policy::Draft) (the unchecked fields of an email), and SMTP, which gives a MIME email.
//!
//! [`read_mime`] repairs a MIME email and finds its parts; [`repair_headers`] adapts it to a provider that takes MIME,
//! and [`convert`] turns it into fields. [`read`] uses the same reader of parts for an .eml file.

mod addresses;
mod attachments;
mod bodies;
mod charset;
mod content;
mod content_headers;
mod conversion;
mod copy;
mod fields;
mod file;
mod flowed;
mod header_end;
mod header_repair;
mod headers;
mod html_text;
mod images;
mod mime_email;
mod part_headers;
mod part_repair;
pub mod passes;
mod requirement;
mod returned;
mod sender;
mod source;
mod structure;
mod transfer_encoding;

pub use self::addresses::read_mailboxes;
pub use self::{
    conversion::{convert, preview},
    copy::copy_of_original,
    file::{EmlError, EmlFile, is_sensitive, read, read_delivered},
    header_end::has_sensitive_mark,
    header_repair::{file_names, repair_headers},
    html_text::to_text,
    mime_email::{read_mime, repairs_at_intake},
    sender::{has_dkim_signature, has_other_sender, with_sender},
};

/// Why an email is refused whose parts could not be read, or made a decoder panic.
const MALFORMED: &str = "it is malformed: its parts cannot be told apart";

/// Decodes the encoded words (RFC 2047) in the value of a header.
pub fn decode_words(value: &str) -> String {
    headers::text(value.as_bytes(), &charset::Hints::default())
}
