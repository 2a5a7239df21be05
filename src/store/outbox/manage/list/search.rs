//! The text of a search.
//!
//! An exact match is a message that an index finds: `find_by_index.sql` finds it, and `summaries.sql` verifies it. The
//! other matches are decided in Rust, by `matching.rs`, so that they do not depend on the locale of the database.

use postrider_email::message::{EmailAddress, MessageId};

use super::{
    folding::{Folded, fold},
    window::Lookup,
};
use crate::address_pattern::AddressPattern;

const MAX_BYTES: usize = 1_000;

/// The minimum number of hexadecimal digits for a match on a part of a random ID. Fewer would match by chance.
pub(super) const MIN_ID_PART_DIGITS: usize = 6;

/// What callers put between the words of a key, as in `invoice-4711`.
const KEY_SEPARATORS: [&str; 4] = ["-", "_", "/", ":"];

/// A parsed search text. No `Debug`, since it may be an address or a subject.
#[derive(Clone)]
pub struct SearchText {
    /// The text as it was entered, trimmed.
    whole: String,
    /// The address if the text has the form `Name <address>`, otherwise the whole text.
    pub(super) bare: String,
    /// The text without surrounding quotation marks, case-folded by [`fold`].
    pub(super) folded: String,
    pub(super) folded_bare: Folded,
    /// The case-folded words. The list is never empty.
    pub(super) words: Vec<Folded>,
    /// If the text could be the end of a message ID: the value of its digits, and their bit mask.
    pub(super) id_suffix: Option<(u128, u128)>,
    /// If the text is a whole address: its key.
    pub(super) address_key: Option<String>,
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
        let words = words(&folded).iter().map(|word| Folded::new(word)).collect();
        let folded_bare = Folded::new(bare);
        let (id_suffix, address_key) = (id_suffix(whole), EmailAddress::parse(bare).ok().map(|address| address.key()));
        Ok(Self { whole: whole.into(), bare: bare.into(), folded, folded_bare, words, id_suffix, address_key })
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

    /// Whether the text is this ID, or its end.
    pub fn is_id_of(&self, id: MessageId) -> bool {
        let is_end = self.id_suffix.is_some_and(|(end, mask)| id.as_uuid().as_u128() & mask == end);
        is_end || self.message_id() == Some(id)
    }

    /// Builds the index lookup for exact matches. `names` are looked up as correlation IDs and providers' message IDs,
    /// and `keys` as idempotency keys. `ids`, the message IDs, is left empty for the caller to fill.
    pub(super) fn lookup(&self) -> Lookup {
        // Providers differ in whether their IDs have angle brackets.
        let mut names = vec![self.whole.clone(), self.bare.clone(), format!("<{}>", self.bare)];
        names.dedup();
        let mut keys = vec![self.whole.clone(), self.whole.to_lowercase(), self.whole.to_uppercase()];
        // So "invoice 4711" finds its key without a scan. Folding may give a letter that the database's encoding lacks.
        if self.words.len() > 1 && self.whole.is_ascii() {
            let words: Vec<&str> = self.words.iter().map(|word| word.exact.as_str()).collect();
            for joined in KEY_SEPARATORS.map(|separator| words.join(separator)) {
                keys.extend([joined.to_uppercase(), joined.clone()]);
                names.push(joined);
            }
        }
        Lookup {
            address: self.address().map(|address| AddressPattern::new(address.as_str())),
            names: names.iter().map(|name| name.to_ascii_lowercase()).collect(),
            keys,
            ids: Vec::new(),
        }
    }

    /// Joins texts in both spellings, so that a statement can search them for [`folded_words`](Self::folded_words).
    pub(crate) fn fold_for_storage(addresses: &[String], texts: &[&String]) -> String {
        let addresses = addresses.iter().map(|address| Folded::address(address));
        let mut spellings: Vec<String> = addresses
            .chain(texts.iter().map(|text| Folded::new(text)))
            .flat_map(|text| [text.exact, text.loose])
            .collect();
        spellings.dedup();
        spellings.join(" ").replace('\0', " ")
    }

    /// The words that a matching text contains, in the exact or in the loose spelling. Of `Name <address>`, only the
    /// address counts.
    pub(crate) fn folded_words(&self) -> (Vec<String>, Vec<String>) {
        let words = self.address().map_or_else(|| self.words.clone(), |address| vec![Folded::new(address.as_str())]);
        words.iter().map(|word| (word.exact.clone(), word.loose_part().unwrap_or(&word.exact).to_owned())).unzip()
    }
}

/// Removes the quotation marks around a text, unless there is only whitespace between them.
fn unquote(text: &str) -> &str {
    let unquoted = text.strip_circumfix(['"', '“', '„'], ['"', '”', '“']);
    match unquoted {
        Some(unquoted) if !unquoted.trim().is_empty() => unquoted,
        _ => text,
    }
}

/// Returns the address of `Name <address>` or `mailto:address`, and any other text unchanged.
fn bare_address(text: &str) -> &str {
    let address = match text.strip_suffix('>').and_then(|rest| rest.rsplit_once('<')) {
        Some((_, address)) => address.trim(),
        None => text.trim_prefix("mailto:"),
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
    text.strip_circumfix('\'', '\'').unwrap_or(text)
}

/// Parses the last digits of a message ID, with or without the ellipsis that the console puts before them.
fn id_suffix(text: &str) -> Option<(u128, u128)> {
    let digits = text.trim_start_matches(['…', '.']).replace('-', "");
    if !(MIN_ID_PART_DIGITS..=32).contains(&digits.len()) || !digits.bytes().all(|digit| digit.is_ascii_hexdigit()) {
        return None;
    }
    Some((u128::from_str_radix(&digits, 16).ok()?, u128::MAX >> (128 - 4 * digits.len())))
}

#[cfg(test)]
mod tests {
    use super::{
        super::{Phase, folding::Fit, texts::MessageTexts},
        *,
    };

    fn search(text: &str) -> SearchText {
        SearchText::read(text).unwrap()
    }

    fn message() -> MessageTexts {
        MessageTexts {
            id: uuid::Uuid::nil(),
            recipients: vec!["countess@example.org".into(), "jo@xn--bcher-kva.example".into()],
            names: vec![Some("Ada Lovelace".into()), Some("Zoë O'Neill".into())],
            labels: vec!["order-77".into(), "#rush".into()],
            values: Vec::new(),
            subject: Some("Your invoice 4711 (100%)".into()),
            privacy: Default::default(),
            whole_subject: String::new(),
            is_sensitive: false,
            request: Default::default(),
        }
    }

    #[test]
    fn each_word_may_match_the_subject_an_address_or_a_name() {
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
            assert_eq!(search(text).fit(&message()) != Fit::Missing, is_found, "{text}");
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
        let message = message();
        for (text, expected) in
            [("Ada Lovelace <JO@bücher.example>", Some(1)), ("invoice, Zoe", Some(1)), ("invoice", None)]
        {
            let found = search(text).explain(&message, Phase::Remaining);
            assert_eq!(found.address.as_ref(), expected.map(|index| &message.recipients[index]), "{text}");
        }
    }
}
