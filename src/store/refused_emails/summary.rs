//! What is kept of a refused email: enough to recognize it, within a size limit, and nothing of its body.

use postrider_email::message::{EmailAddress, SubjectPrivacy};

/// The size limit of a text. The longest line of an email has this size (RFC 5322, section 2.1.1).
const MAX_TEXT_BYTES: usize = 998;

/// The size limit of an address or an ID. No valid one is longer.
const MAX_NAME_BYTES: usize = 255;

/// The addresses, subject and IDs of an email as its client wrote them, valid or not. A value that is not known is
/// empty. No `Debug`, since it has addresses.
#[derive(Clone, Default)]
pub struct EmailSummary {
    pub sender: String,
    pub recipients: Vec<String>,
    /// Reply-To and the other addresses by which an erasure finds the email.
    pub other_addresses: Vec<String>,
    pub subject: String,
    /// The header Message-ID of an email by SMTP, without angle brackets.
    pub message_id_header: String,
    pub idempotency_key: String,
    pub correlation_id: String,
    /// How much of the subject is kept, and the phrase that stands in for a hidden one.
    pub privacy: SubjectPrivacy,
    pub phrase: Option<String>,
}

impl EmailSummary {
    /// A list of addresses ends at this many entries.
    pub const MAX_ADDRESSES: usize = 100;

    /// Copies a subject or another long text, within its limit.
    pub fn text(text: &str) -> String {
        cut(text, MAX_TEXT_BYTES)
    }

    /// Copies an address or an ID, within its limit.
    pub fn name(text: &str) -> String {
        cut(text, MAX_NAME_BYTES)
    }

    /// Copies a list of addresses, within its limits.
    pub fn addresses<'a>(addresses: impl Iterator<Item = &'a str>) -> Vec<String> {
        addresses.take(Self::MAX_ADDRESSES).map(Self::name).collect()
    }

    /// The subject as it is stored, shown and searched.
    pub(super) fn visible_subject(&self) -> String {
        self.privacy.show(&self.subject, self.phrase.as_deref())
    }

    /// Returns the memory that its texts take.
    pub(super) fn size_bytes(&self) -> usize {
        let texts = [&self.sender, &self.subject, &self.message_id_header, &self.idempotency_key, &self.correlation_id];
        let texts = texts.into_iter().chain(&self.recipients).chain(&self.other_addresses);
        texts.map(|text| size_of::<String>() + text.len()).sum()
    }
}

/// Returns a valid address in the form in which messages store it, and any other text as it is.
pub(super) fn normalized(address: &str) -> String {
    EmailAddress::parse(address).map_or_else(|_| address.to_owned(), |address| address.as_str().to_owned())
}

/// Also replaces null characters, which Postgres cannot store.
fn cut(text: &str, max_bytes: usize) -> String {
    text[..text.floor_char_boundary(max_bytes)].replace('\0', "?")
}
