//! Compares a word with a text, whatever their letter case and accents.

use std::borrow::Cow;

use unicode_normalization::UnicodeNormalization as _;

pub(super) use postrider_primitives::letter_case::fold;

/// A shorter word matches in its loose spelling only as a whole word. Otherwise "Noel" would find "technology".
const MIN_LOOSE_PART_CHARS: usize = 4;

/// How well a word matches a text. The better match is the greater one.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Fit {
    Missing,
    /// It is part of a longer word or number.
    Part,
    Whole,
}

/// A text in the two spellings that a search compares. No `Debug`, since it may be an address or a subject.
#[derive(Clone)]
pub(super) struct Folded {
    /// The result of [`fold`].
    pub exact: String,
    /// The result of [`loosen`].
    pub loose: String,
}

impl Folded {
    pub(super) fn new(text: &str) -> Self {
        let exact = fold(text);
        Self { loose: loosen(&exact), exact }
    }

    /// For an international domain the result has both the Punycode and the Unicode form, separated by NUL, which no
    /// search text contains.
    pub(super) fn address(address: &str) -> Self {
        match address.rsplit_once('@') {
            Some((local, domain)) if domain.contains("xn--") => {
                Self::new(&format!("{address}\0{local}@{}", idna::domain_to_unicode(domain).0))
            }
            _ => Self::new(address),
        }
    }

    /// The loose spelling, if it is long enough to be looked for within other words.
    pub(super) fn loose_part(&self) -> Option<&str> {
        (self.loose.chars().count() >= MIN_LOOSE_PART_CHARS).then_some(&self.loose)
    }

    /// How well this word matches a text.
    pub(super) fn fit(&self, text: &Self) -> Fit {
        let loose = fit(&self.loose, &text.loose);
        let loose = if loose == Fit::Part && self.loose_part().is_none() { Fit::Missing } else { loose };
        fit(&self.exact, &text.exact).max(loose)
    }
}

/// A number is whole if no digit is next to it, as in "INV4711". Any other word is whole if it is not continued by a
/// letter or a digit.
fn fit(word: &str, text: &str) -> Fit {
    if word.is_empty() || !text.contains(word) {
        return Fit::Missing;
    }
    let is_number = word.chars().all(char::is_numeric);
    let is_in_word = |c: char| if is_number { c.is_numeric() } else { c.is_alphanumeric() };
    let is_whole = text.match_indices(word).any(|(start, _)| {
        let continues_before = word.starts_with(is_in_word) && text[..start].ends_with(is_in_word);
        let continues_after = word.ends_with(is_in_word) && text[start + word.len()..].starts_with(is_in_word);
        !continues_before && !continues_after
    });
    if is_whole { Fit::Whole } else { Fit::Part }
}

/// Gives the spellings of a name one form: "müller" and "mueller" become "muller", and "o'brien" becomes "obrien". The
/// "e" at the end of a word stays, so that "value" does not find "evaluation".
fn loosen(folded: &str) -> String {
    let plain = if folded.is_ascii() { Cow::Borrowed(folded) } else { Cow::Owned(without_accents(folded)) };
    let mut loose = String::with_capacity(plain.len());
    for (index, letter) in plain.char_indices() {
        let spells_umlaut = letter == 'e'
            && plain[..index].ends_with(['a', 'o', 'u'])
            && plain[index + 1..].starts_with(char::is_alphabetic);
        if !spells_umlaut && letter != '\'' {
            loose.push(letter);
        }
    }
    loose
}

fn without_accents(folded: &str) -> String {
    let letters = folded.nfd().filter(|c| !('\u{300}'..='\u{36f}').contains(c)).nfc();
    // Unicode does not decompose these letters.
    let plain = letters.map(|letter| match letter {
        'æ' => 'a',
        'đ' | 'ð' => 'd',
        'ł' => 'l',
        'ø' | 'œ' => 'o',
        other => other,
    });
    plain.collect()
}
