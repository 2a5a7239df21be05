//! Decides whether the texts of a message match a search, how well, and which of them did.

use postrider_email::message::address_key;

use super::{
    Phase, SearchText,
    folding::{Fit, Folded, fold},
    search::MIN_ID_PART_DIGITS,
    texts::MessageTexts,
};

/// The number of hexadecimal digits in a UUID.
const UUID_DIGITS: usize = 32;

/// Why a search has found a message. No `Debug`, since it has an address and a name.
#[derive(Clone, Default, PartialEq)]
pub struct SearchMatch {
    /// Whether a word of the search was found only within a longer word or number.
    pub is_partial: bool,
    /// The address of the recipient that matches best, by address or by name.
    pub address: Option<String>,
    /// The name of that recipient, if the name matches.
    pub name: Option<String>,
    /// The idempotency key, correlation ID, metadata entry, file name or sender that matches best.
    pub value: Option<String>,
}

impl SearchText {
    /// How well a message matches by its texts: as well as the word that matches worst.
    pub(super) fn fit(&self, message: &MessageTexts) -> Fit {
        let labels: Vec<String> = message.labels.iter().map(|label| fold(label.trim())).collect();
        if labels.contains(&self.folded) || self.id_suffix.is_some_and(|(end, mask)| message.id.as_u128() & mask == end)
        {
            return Fit::Whole;
        }
        // A whole address names one person.
        if let Some(address) = &self.address_key {
            let mut texts =
                message.searched_subject().into_iter().chain(message.names.iter().flatten()).chain(&message.values);
            let is_recipient = message.recipients.iter().any(|own| address_key(own) == *address);
            return if is_recipient || texts.any(|text| has_address(text, address)) {
                Fit::Whole
            } else {
                Fit::Missing
            };
        }
        let addresses: Vec<Folded> = message.recipients.iter().map(|address| Folded::address(address)).collect();
        let phrases = message.searched_subject().into_iter().chain(message.names.iter().flatten());
        let phrases: Vec<Folded> = phrases.map(|text| Folded::new(text)).collect();
        let values: Vec<Folded> = message.values.iter().map(|value| Folded::new(value)).collect();

        let by_word = self.words.iter().map(|word| {
            if labels.contains(&word.exact) {
                return Fit::Whole;
            }
            let in_texts = addresses.iter().chain(&phrases).map(|text| word.fit(text));
            in_texts.chain(values.iter().map(|value| fit_in_value(word, value))).max().unwrap_or(Fit::Missing)
        });
        let by_address = addresses.iter().map(|address| self.fit_as_address(address));
        by_address.chain(by_word.min()).max().unwrap_or(Fit::Missing)
    }

    /// Explains a match that was found in this phase.
    pub(super) fn explain(&self, message: &MessageTexts, phase: Phase) -> SearchMatch {
        let recipients = message.recipients.iter().enumerate().map(|(index, address)| {
            let name = message.names.get(index).and_then(Option::as_ref);
            let (folded, folded_name) = (Folded::address(address), Folded::new(name.map_or("", String::as_str)));
            let name = name.filter(|_| self.score(|word| word.fit(&folded_name)) > 0);
            let score = self.score(|word| word.fit(&folded).max(word.fit(&folded_name)));
            // The address outweighs the words of `Name <address>`.
            (self.score(|_| self.fit_as_address(&folded)) * 2 + score, (address, name))
        });
        let values = message.values.iter().map(|value| {
            let folded = Folded::new(value);
            (self.score(|word| fit_in_value(word, &folded)), value)
        });
        let recipient = best(recipients);
        SearchMatch {
            is_partial: phase == Phase::Remaining && self.fit(message) != Fit::Whole,
            address: recipient.map(|(address, _)| address.clone()),
            name: recipient.and_then(|(_, name)| name.cloned()),
            value: best(values).cloned(),
        }
    }

    fn fit_as_address(&self, address: &Folded) -> Fit {
        if self.bare.contains('@') { self.folded_bare.fit(address) } else { Fit::Missing }
    }

    /// Adds up how well the words match; 0 if none does.
    fn score(&self, fit: impl Fn(&Folded) -> Fit) -> usize {
        self.words.iter().map(|word| fit(word) as usize).sum()
    }
}

/// Whether the text contains the address, and not only a longer one.
fn has_address(text: &str, address: &str) -> bool {
    let text = address_key(text);
    text.match_indices(address).any(|(start, _)| {
        let (before, after) = (&text[..start], &text[start + address.len()..]);
        let is_joined_before = before.trim_end_matches(['.', '_', '+']).ends_with(char::is_alphanumeric);
        !is_joined_before && !after.trim_start_matches('.').starts_with(char::is_alphanumeric)
    })
}

/// The first item with the highest score; `None` if all have 0.
fn best<T>(scored: impl DoubleEndedIterator<Item = (usize, T)>) -> Option<T> {
    scored.rev().filter(|(score, _)| *score > 0).max_by_key(|(score, _)| *score).map(|(_, item)| item)
}

/// In a value with a UUID or a hash, a short word must stand alone. Otherwise "Ada" would often match by chance.
fn fit_in_value(word: &Folded, value: &Folded) -> Fit {
    let fit = word.fit(value);
    let is_by_chance = fit != Fit::Missing
        && word.exact.len() < MIN_ID_PART_DIGITS
        && word.exact.bytes().all(|byte| byte.is_ascii_hexdigit())
        && value.exact.split(|c: char| !c.is_ascii_hexdigit() && c != '-').any(|run| run.len() >= UUID_DIGITS)
        && !value.exact.split(|c: char| !c.is_alphanumeric()).any(|part| part == word.exact);
    if is_by_chance { Fit::Missing } else { fit }
}
