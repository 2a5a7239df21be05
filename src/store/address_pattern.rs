//! Builds the regular expressions that SQL statements use to find an email address. The *key* of an address is its
//! normalized lowercase form. A *spelling* of an address or of a letter is any way to write it that gives the same key.
//!
//! Case-insensitive matching in Postgres depends on the locale of the database. So a pattern lists the spellings of
//! each letter that [`address_key`] allows, and is matched case-sensitively.

use std::{collections::HashMap, sync::LazyLock};

use postrider_email::message::address_key;
use unicode_normalization::UnicodeNormalization as _;

/// The maximum number of spellings that are looked up in an index.
const MAX_SPELLINGS: usize = 256;

/// Each pattern for `like` costs a pass over the bytes. Four cover the last two letters of the local part.
const MAX_LIKE_PATTERNS: usize = 4;

/// The maximum size of a stored local part.
const MAX_LOCAL_BYTES: usize = 64;

/// A regular expression for a digit or a letter. Its ranges leave out U+2000 to U+303F, which are punctuation and
/// symbols.
const LETTER: &str = r"[0-9A-Za-z\u00c0-\u1fff\u3040-\ud7ff]";

/// Maps each lowercase key to the capital letters that have this key. Leaves out characters that NFC replaces, since no
/// address contains them.
static CAPITALS: LazyLock<HashMap<String, Vec<char>>> = LazyLock::new(|| {
    let mut capitals: HashMap<String, Vec<char>> = HashMap::new();
    // Only the first two planes have letters with a case.
    for letter in ('A'..='\u{1ffff}').filter(|&c| c.to_lowercase().ne([c]) && [c].into_iter().nfc().eq([c])) {
        capitals.entry(address_key(&letter.to_string())).or_default().push(letter);
    }
    // Sigma has a different lowercase form at the end of a word.
    capitals.insert("ς".to_owned(), vec!['Σ']);
    capitals
});

/// The spellings of one letter.
type Spellings = Vec<String>;

/// All spellings of an address. It does not implement `Debug`, so that the address cannot be logged.
#[derive(Clone)]
pub(super) struct AddressPattern {
    local: Vec<Spellings>,
    /// The domain in lowercase ASCII (Punycode) form.
    domain: String,
}

impl AddressPattern {
    /// `address` has the form in which addresses are stored.
    pub(super) fn new(address: &str) -> Self {
        let key = address_key(address);
        let (local, domain) = key.rsplit_once('@').unwrap_or((&key, ""));
        Self { local: split_letters(local), domain: domain.to_owned() }
    }

    /// Matches a whole stored address that equals this one, in any letter case.
    pub(super) fn exact(&self) -> String {
        format!("^{}@{}$", build_pattern(&self.local, literal), literal(&self.domain))
    }

    /// Patterns for `like`, one of which matches any bytes that contain the address. Each has one spelling of its end.
    pub(super) fn like_patterns(&self) -> Vec<Vec<u8>> {
        let mut ends = vec![format!("@{}", self.domain)];
        for letter in self.local.iter().rev() {
            if ends.len() * letter.len() > MAX_LIKE_PATTERNS {
                break;
            }
            ends = letter.iter().flat_map(|form| ends.iter().map(move |end| format!("{form}{end}"))).collect();
        }
        // A wildcard in the address only lets more bytes match.
        ends.iter().map(|end| format!("%{}%", end.replace('\\', "_")).into_bytes()).collect()
    }

    /// Matches a text that contains the address anywhere, with its domain in Punycode or Unicode, and in composed (NFC)
    /// or decomposed (NFD) form.
    pub(super) fn anywhere(&self) -> String {
        let mut domains = vec![self.domain.clone(), idna::domain_to_unicode(&self.domain).0];
        domains.dedup();
        let domains: Vec<String> =
            domains.iter().map(|domain| build_pattern(&split_letters(domain), composed_or_decomposed)).collect();
        format!("{}@(?:{})", build_pattern(&self.local, composed_or_decomposed), domains.join("|"))
    }

    /// Like [`anywhere`](Self::anywhere), but does not match a part of a longer address. So no letter or digit may
    /// stand next to the match, either directly or with a dot in between. Other punctuation is a boundary:
    /// `ada@example.org` is found in the tag `to-ada@example.org`. This pattern is much slower to match, so statements
    /// try `anywhere` first.
    pub(super) fn whole(&self) -> String {
        format!(r"(?<!{LETTER}\.?){}(?!\.?[0-9A-Za-z])", self.anywhere())
    }

    /// Matches the stored content of an email (protobuf, hex-encoded) if one of its mailboxes has this address. The
    /// pattern covers the whole protobuf field: its tag, its length, and the address.
    pub(super) fn in_content(&self) -> String {
        let shortest: usize = self.local.iter().filter_map(|letter| letter.iter().map(String::len).min()).sum();
        let longest: usize = self.local.iter().filter_map(|letter| letter.iter().map(String::len).max()).sum();

        // Spellings may differ in length, so the pattern has one alternative for each possible value of the field's
        // length. In each, a lookahead checks that the "@" (hex 40) is at the offset that this length implies. Hex 0a,
        // below, is the protobuf tag of the address field.
        let mut lengths = Vec::new();
        for local_bytes in shortest..=longest.min(MAX_LOCAL_BYTES) {
            let mut varint = Vec::new();
            prost::encoding::encode_varint((local_bytes + 1 + self.domain.len()) as u64, &mut varint);
            lengths.push(format!("{}(?=(?:..){{{local_bytes}}}40)", hex(&varint)));
        }

        let local = build_pattern(&self.local, |text| hex(text.as_bytes()));
        format!("0a(?:{}){local}40{}", lengths.join("|"), hex(self.domain.as_bytes()))
    }

    /// Returns the spellings to look up in an index on `lower(address)`; `None` if there are too many. Several are
    /// needed because the result of `lower` depends on the database's locale. Locales differ for non-ASCII letters, and
    /// Turkish also differs for "I".
    pub(super) fn index_spellings(&self) -> Option<Vec<String>> {
        let mut spellings = vec![String::new()];
        for letter in &self.local {
            let forms: Vec<&String> =
                letter.iter().filter(|form| !form.starts_with(|c: char| c.is_ascii_uppercase() && c != 'I')).collect();
            if spellings.len() * forms.len() > MAX_SPELLINGS {
                return None;
            }
            spellings =
                spellings.iter().flat_map(|start| forms.iter().map(move |form| format!("{start}{form}"))).collect();
        }
        Some(spellings.iter().map(|local| format!("{local}@{}", self.domain)).collect())
    }
}

/// Matches a stored address at this domain, which is in lowercase ASCII.
pub(super) fn domain_pattern(domain: &str) -> String {
    format!("@{}$", literal(domain))
}

/// Splits a key into letters, each with all its spellings that give the same key.
fn split_letters(key: &str) -> Vec<Spellings> {
    // The lower case of "İ" has two characters.
    const DOTTED_I: &str = "i\u{307}";
    let (mut letters, mut start) = (Vec::new(), 0);
    while let Some(first) = key[start..].chars().next() {
        let is_dotted_i = key[start..].starts_with(DOTTED_I);
        let end = start + if is_dotted_i { DOTTED_I.len() } else { first.len_utf8() };
        let (before, lowercase, after) = (&key[..start], &key[start..end], &key[end..]);
        let mut forms = vec![lowercase.to_owned()];
        forms.extend(CAPITALS.get(lowercase).into_iter().flatten().map(char::to_string));
        forms.retain(|form| address_key(&format!("{before}{form}{after}")) == key);
        letters.push(forms);
        start = end;
    }
    letters
}

/// Builds a regular expression with one group of alternatives for each letter. `write` converts one spelling.
fn build_pattern(letters: &[Spellings], write: impl Fn(&str) -> String) -> String {
    let mut groups = Vec::new();
    for letter in letters {
        let alternatives: Vec<String> = letter.iter().map(|form| write(form)).collect();
        groups.push(format!("(?:{})", alternatives.join("|")));
    }
    groups.concat()
}

/// Matches a text as it is, or in its decomposed form (NFD).
fn composed_or_decomposed(text: &str) -> String {
    let decomposed: String = text.nfd().collect();
    if decomposed == text { literal(text) } else { format!("{}|{}", literal(text), literal(&decomposed)) }
}

/// Escapes a text for use in a regular expression.
fn literal(text: &str) -> String {
    let mut escaped = String::new();
    for c in text.chars() {
        if c.is_ascii_punctuation() {
            escaped.push('\\');
        }
        escaped.push(c);
    }
    escaped
}

fn hex(bytes: &[u8]) -> String {
    bytes.iter().map(|byte| format!("{byte:02x}")).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_letter_is_among_the_spellings_of_its_key() {
        for letter in ('!'..=char::MAX).filter(|&c| c.to_lowercase().ne([c]) && [c].into_iter().nfc().eq([c])) {
            for text in [format!("a{letter}"), format!("a{letter}a")] {
                assert!(split_letters(&address_key(&text))[1].contains(&letter.to_string()), "{text}");
            }
        }
    }

    #[test]
    fn an_index_is_searched_for_each_case_of_the_letters_outside_ascii() {
        let spellings = |address| AddressPattern::new(address).index_spellings();
        assert_eq!(spellings("Ada@example.org").unwrap(), ["ada@example.org"]);
        assert_eq!(spellings("ÉMa@example.org").unwrap(), ["éma@example.org", "Éma@example.org"]);
        assert_eq!(spellings("константин@example.org"), None);
    }
}
