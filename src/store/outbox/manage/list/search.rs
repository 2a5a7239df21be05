//! The text of a search, and which messages match it.
//!
//! An exact match is a message that an index finds: `find_by_index.sql` finds it, and `summaries.sql` verifies it. All
//! other matches are partial. They are decided here in Rust, so that case folding does not depend on the locale of the
//! database.

use unicode_normalization::UnicodeNormalization as _;

use super::{texts::MessageTexts, window::Lookup};
use crate::{
    message::{EmailAddress, MessageId},
    store::address_pattern::AddressPattern,
};

const MAX_BYTES: usize = 1_000;

/// The minimum number of hexadecimal digits for a match on the end of a message ID. Fewer would match by chance.
const MIN_ID_SUFFIX_DIGITS: usize = 6;

/// A parsed search text. No `Debug`, since it may be an address or a subject.
#[derive(Clone)]
pub struct SearchText {
    /// The text as it was entered, trimmed.
    whole: String,
    /// The address if the text has the form `Name <address>`, otherwise the whole text.
    bare: String,
    /// The text without surrounding quotation marks, case-folded by [`fold`].
    folded: String,
    folded_bare: String,
    /// The case-folded words. The list is never empty.
    words: Vec<String>,
    /// If the text could be the end of a message ID: the value of its digits, and their bit mask.
    id_suffix: Option<(u128, u128)>,
}

impl SearchText {
    /// Trims and parses a search text. The error is worded to follow a field name, as in "is empty".
    pub fn read(text: &str) -> Result<Self, String> {
        let whole = text.trim();
        if whole.len() > MAX_BYTES {
            return Err(format!("is longer than {MAX_BYTES} bytes"));
        }
        if whole.contains('\0') {
            return Err("contains a null character".to_owned());
        }
        let text = unquote(whole);
        let folded = fold(text);
        if folded.trim().is_empty() {
            return Err("is empty".to_owned());
        }
        let text = if text.contains('@') { trim_address(text) } else { text };
        let bare = bare_address(text);
        let words = words(&folded);
        let folded_bare = fold(bare);
        Ok(Self { whole: whole.into(), bare: bare.into(), folded, folded_bare, words, id_suffix: id_suffix(whole) })
    }

    /// The text as it was written.
    pub fn as_str(&self) -> &str {
        &self.whole
    }

    /// Returns the address if the text is a complete email address, with or without a display name.
    pub fn address(&self) -> Option<EmailAddress> {
        EmailAddress::parse(&self.bare).ok()
    }

    /// Returns the ID if the text is a complete message ID, or a Message-ID header built from one.
    pub(super) fn message_id(&self) -> Option<MessageId> {
        self.bare.split('@').next()?.parse().ok()
    }

    /// Builds the index lookup for exact matches. `names` are looked up as correlation IDs and providers' message IDs,
    /// and `keys` as idempotency keys. `ids`, the message IDs, is left empty for the caller to fill.
    pub(super) fn lookup(&self) -> Lookup {
        // Providers differ in whether their IDs have angle brackets.
        let mut names = vec![self.whole.clone(), self.bare.clone(), format!("<{}>", self.bare)];
        names.dedup();
        let keys = vec![self.whole.clone(), self.whole.to_lowercase(), self.whole.to_uppercase()];
        Lookup {
            address: self.address().map(|address| AddressPattern::new(address.as_str())),
            names: names.iter().map(|name| name.to_ascii_lowercase()).collect(),
            keys,
            ids: Vec::new(),
        }
    }

    /// Returns the first address that contains the whole text, or else the first that contains one of its words.
    pub(crate) fn find_address<'a>(&self, addresses: &'a [String]) -> Option<&'a String> {
        let mut parts = std::iter::once(&self.folded_bare).chain(&self.words);
        parts.find_map(|part| addresses.iter().find(|address| fold_address(address).contains(part.as_str())))
    }

    /// Joins and case-folds texts, so that a statement can search them for [`folded_words`](Self::folded_words).
    pub(in crate::store) fn fold_for_storage(addresses: &[String], texts: &[&String]) -> String {
        let addresses = addresses.iter().map(|address| fold_address(address).replace('\0', " "));
        addresses.chain(texts.iter().map(|text| fold(text))).collect::<Vec<_>>().join(" ")
    }

    /// The words that a matching text contains. Of `Name <address>`, only the address counts.
    pub(in crate::store) fn folded_words(&self) -> Vec<String> {
        self.address().map_or_else(|| self.words.clone(), |address| vec![fold(address.as_str())])
    }

    /// Whether the message is a partial match. It may be an exact one too.
    pub(super) fn matches(&self, message: &MessageTexts) -> bool {
        let addresses: Vec<String> = message.recipients.iter().map(|address| fold_address(address)).collect();
        let phrases: Vec<String> = message.subject.iter().chain(&message.names).map(|text| fold(text)).collect();
        let has_word = |word: &String| addresses.iter().chain(&phrases).any(|text| text.contains(word.as_str()));
        self.words.iter().all(has_word)
            || (self.bare.contains('@') && addresses.iter().any(|address| address.contains(&self.folded_bare)))
            || message.labels.iter().any(|label| self.is_label(&fold(label.trim())))
            || self.id_suffix.is_some_and(|(end, mask)| message.id.as_u128() & mask == end)
    }

    /// Whether the search text equals a case-folded label (a tag, for example), ignoring punctuation around the text.
    fn is_label(&self, label: &str) -> bool {
        label == self.folded || matches!(self.words.as_slice(), [word] if word == label)
    }
}

/// Removes the quotation marks around a text, unless there is only whitespace between them.
fn unquote(text: &str) -> &str {
    let unquoted = text.strip_prefix(['"', '“', '„']).and_then(|rest| rest.strip_suffix(['"', '”', '“']));
    match unquoted {
        Some(unquoted) if !unquoted.trim().is_empty() => unquoted,
        _ => text,
    }
}

/// Returns the address of `Name <address>` or `mailto:address`, and any other text unchanged.
fn bare_address(text: &str) -> &str {
    let address = match text.strip_suffix('>').and_then(|rest| rest.rsplit_once('<')) {
        Some((_, address)) => address.trim(),
        None => text.strip_prefix("mailto:").unwrap_or(text),
    };
    if address.is_empty() { text } else { address }
}

/// Splits a text into words and trims their punctuation. "@" is kept, since it anchors a word within an address. A text
/// that consists only of punctuation is searched for as it is.
fn words(text: &str) -> Vec<String> {
    let is_punctuation = |c: char| !c.is_alphanumeric() && c != '@';
    let trimmed = text.split(|c: char| c.is_whitespace() || c == '#').map(|word| word.trim_matches(is_punctuation));
    let words: Vec<String> = trimmed.filter(|word| word.contains(char::is_alphanumeric)).map(str::to_owned).collect();
    if words.is_empty() { text.split_whitespace().map(str::to_owned).collect() } else { words }
}

/// Removes the punctuation around an address that was copied from a sentence or a list.
fn trim_address(text: &str) -> &str {
    let text = text.trim_start_matches('(').trim_end_matches(['.', ',', ';', ':', '!', '?', ')']);
    // An address can begin with an apostrophe, but cannot end with one.
    text.strip_prefix('\'').and_then(|rest| rest.strip_suffix('\'')).unwrap_or(text)
}

/// Case-folds an address. For an international domain the result has both the Punycode and the Unicode form, separated
/// by NUL, which no search text contains.
fn fold_address(address: &str) -> String {
    match address.rsplit_once('@') {
        Some((local, domain)) if domain.contains("xn--") => {
            fold(&format!("{address}\0{local}@{}", idna::domain_to_unicode(domain).0))
        }
        _ => fold(address),
    }
}

/// Normalizes letter case and Unicode form (NFKC). The detour through upper case turns "ß" into "ss" and "ς" into
/// "σ". The Turkish "İ" loses its dot, and a typographic apostrophe becomes a plain one.
fn fold(text: &str) -> String {
    if text.is_ascii() {
        return text.to_ascii_lowercase();
    }
    let letters = text.nfkc().flat_map(char::to_lowercase).flat_map(char::to_uppercase).flat_map(char::to_lowercase);
    letters.filter(|&letter| letter != '\u{307}').map(|letter| if letter == '’' { '\'' } else { letter }).collect()
}

/// Parses the last digits of a message ID, with or without the ellipsis that the console puts before them.
fn id_suffix(text: &str) -> Option<(u128, u128)> {
    let digits = text.trim_start_matches(['…', '.']).replace('-', "");
    if !(MIN_ID_SUFFIX_DIGITS..=32).contains(&digits.len()) || !digits.bytes().all(|digit| digit.is_ascii_hexdigit()) {
        return None;
    }
    Some((u128::from_str_radix(&digits, 16).ok()?, u128::MAX >> (128 - 4 * digits.len())))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn search(text: &str) -> SearchText {
        SearchText::read(text).unwrap()
    }

    #[test]
    fn each_word_may_match_the_subject_an_address_or_a_name() {
        let message = MessageTexts {
            id: uuid::Uuid::nil(),
            recipients: vec!["countess@example.org".into(), "jo@xn--bcher-kva.example".into()],
            names: vec!["Ada Lovelace".into(), "Zoë O'Neill".into()],
            labels: vec!["order-77".into(), "#rush".into()],
            subject: Some("Your invoice 4711 (100%)".into()),
        };
        for (text, is_found) in [
            ("Ada invoice 4711", true),
            ("Lovelace, Ada", true),
            ("invoice #4711", true),
            ("„Ada“ – invoice: 4711?", true),
            ("invoice#4711", true),
            ("ZOË o'neill", true),
            ("O’Neill", true),
            ("4711 (countess@example.org)", true),
            ("invoice @bücher.example", true),
            ("Somebody <countess@example.org>", true),
            ("(order-77)", true),
            ("#rush", true),
            ("%", true),
            ("Ada invoice 4712", false),
            ("Ada Byron", false),
            ("Byron <count>", false),
            ("47-11", false),
            ("LovelaceZoë", false),
            ("examplejo", false),
            ("count@", false),
            ("#", false),
            ("? !", false),
        ] {
            assert_eq!(search(text).matches(&message), is_found, "{text}");
        }
    }

    #[test]
    fn an_address_is_recognized_within_the_punctuation_of_a_sentence() {
        for text in ["ada@example.org?", "(ada@example.org).", "'ada@example.org'", "(Ada <ada@example.org>)"] {
            assert_eq!(search(text).address().unwrap().as_str(), "ada@example.org", "{text}");
        }
        assert_eq!(search("'t.hart@example.org").address().unwrap().as_str(), "'t.hart@example.org");
    }

    #[test]
    fn the_address_that_was_searched_for_is_found_among_several() {
        let addresses = ["bob@example.org".to_owned(), "ada@example.org".to_owned()];
        for (text, expected) in [("Bob <ADA@example.org>", Some(1)), ("invoice, Ada", Some(1)), ("invoice", None)] {
            assert_eq!(search(text).find_address(&addresses), expected.map(|index| &addresses[index]), "{text}");
        }
    }
}
