//! The text of a search, and which messages match it.
//!
//! An exact match is one that an index finds: `look_up.sql` finds it, and `summaries.sql` recognizes it. All other
//! matches are partial ones. They are decided here, so letter case does not depend on the locale of the database.

use unicode_normalization::UnicodeNormalization as _;

use super::{texts::MessageTexts, window::Lookup};
use crate::{
    message::{EmailAddress, MessageId},
    store::address_pattern::AddressPattern,
};

/// The most bytes of a search text.
const MAX_BYTES: usize = 1_000;

/// The fewest hexadecimal digits that count as the end of a message ID. Fewer would match by chance.
const SHORTEST_ID_END: usize = 6;

/// What somebody searches for. No `Debug`, since it may be an address or a subject.
#[derive(Clone)]
pub struct SearchText {
    /// As it was written.
    whole: String,
    /// What is between the angle brackets of `Name <address>`; else the whole text.
    bare: String,
    folded: String,
    folded_bare: String,
    /// The number in the last digits of a message ID, and the mask of those digits.
    id_end: Option<(u128, u128)>,
}

impl SearchText {
    /// Reads a text without the white space at its ends. The error follows the name of a field: "is empty".
    pub fn read(text: &str) -> Result<Self, String> {
        let whole = text.trim();
        if whole.len() > MAX_BYTES {
            return Err(format!("is longer than {MAX_BYTES} bytes"));
        }
        if whole.contains('\0') {
            return Err("contains a null character".to_owned());
        }
        let unquoted = whole.strip_prefix(['"', '“', '„']).and_then(|rest| rest.strip_suffix(['"', '”', '“']));
        let text = unquoted.filter(|text| !text.trim().is_empty()).unwrap_or(whole);
        let folded = fold(text);
        if folded.trim().is_empty() {
            return Err("is empty".to_owned());
        }
        // An address that was copied from a sentence or a list.
        let text = if text.contains('@') { text.trim_end_matches(['.', ',', ';']) } else { text };
        let inner = text.strip_suffix('>').and_then(|rest| rest.rsplit_once('<')).map(|(_, inner)| inner.trim());
        let bare = inner.or_else(|| text.strip_prefix("mailto:")).filter(|bare| !bare.is_empty()).unwrap_or(text);
        Ok(Self { whole: whole.into(), bare: bare.into(), folded, folded_bare: fold(bare), id_end: id_end(whole) })
    }

    /// The address, if the text is a whole one, with or without a name.
    pub fn address(&self) -> Option<EmailAddress> {
        EmailAddress::parse(&self.bare).ok()
    }

    /// The ID, if the text is a whole one or the header Message-ID that is made of it.
    pub(super) fn message_id(&self) -> Option<MessageId> {
        self.bare.split('@').next()?.parse().ok()
    }

    /// What its exact matches have, besides their ID.
    pub(super) fn lookup(&self) -> Lookup {
        // Providers differ in whether their IDs have angle brackets.
        let mut names = vec![self.whole.clone(), self.bare.clone(), format!("<{}>", self.bare)];
        names.dedup();
        let keys = vec![self.whole.clone(), self.whole.to_lowercase(), self.whole.to_uppercase()];
        Lookup {
            address: self.address().map(|address| AddressPattern::of(address.as_str())),
            names: names.iter().map(|name| name.to_ascii_lowercase()).collect(),
            keys,
            ids: Vec::new(),
        }
    }

    /// Whether the message is a partial match. It may be an exact one too.
    pub(super) fn matches(&self, message: &MessageTexts) -> bool {
        let has_words = |subject: String| self.folded.split_whitespace().all(|word| subject.contains(word));
        message.recipients.iter().any(|recipient| self.is_part_of(recipient))
            || message.subject.as_deref().map(fold).is_some_and(has_words)
            || message.labels.iter().any(|label| fold(label.trim()) == self.folded)
            || self.id_end.is_some_and(|(end, mask)| message.id.as_u128() & mask == end)
    }

    fn is_part_of(&self, address: &str) -> bool {
        let in_unicode = |(local, domain): (&str, &str)| {
            domain.contains("xn--")
                && fold(&format!("{local}@{}", idna::domain_to_unicode(domain).0)).contains(&self.folded_bare)
        };
        fold(address).contains(&self.folded_bare) || address.rsplit_once('@').is_some_and(in_unicode)
    }
}

/// The same text for all letter cases and Unicode forms of a text. By way of upper case, "ß" becomes "ss" and "ς"
/// becomes "σ". The Turkish "İ" loses its dot.
fn fold(text: &str) -> String {
    if text.is_ascii() {
        return text.to_ascii_lowercase();
    }
    let letters = text.nfkc().flat_map(char::to_lowercase).flat_map(char::to_uppercase).flat_map(char::to_lowercase);
    letters.filter(|&letter| letter != '\u{307}').collect()
}

/// Reads the end of a message ID, also after the ellipsis with which the console shows it.
fn id_end(text: &str) -> Option<(u128, u128)> {
    let digits = text.trim_start_matches(['…', '.']).replace('-', "");
    if !(SHORTEST_ID_END..=32).contains(&digits.len()) || !digits.bytes().all(|digit| digit.is_ascii_hexdigit()) {
        return None;
    }
    Some((u128::from_str_radix(&digits, 16).ok()?, u128::MAX >> (128 - 4 * digits.len())))
}
