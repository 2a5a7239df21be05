//! Finds phrases in the texts of providers and receiving servers. Both are in lowercase.
//!
//! A phrase is a sequence of words, with these signs:
//!
//! | sign | stands for | example |
//! | --- | --- | --- |
//! | `\|` | a choice for one word | `grey\|gray list` |
//! | `#` | a digit | `ts0#` |
//! | `~` | any ending of a word | `throttl~` |
//! | `_` | one word or none | `box _ full` |
//! | `*` | any text | `daily*limit` |

/// The endings with which a word is still the same word.
const INFLECTIONS: [&str; 6] = ["", "s", "es", "d", "ed", "ing"];

/// Where a phrase may begin and end in a text.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Fit {
    /// At the edges of words.
    Words,
    /// The same, but the last word may be inflected.
    Inflected,
    /// Also inside a word, as "quota" in "OverQuota".
    Anywhere,
}

/// A place where a text has a phrase.
#[derive(Debug, PartialEq, Eq)]
pub struct Occurrence<'a> {
    /// The byte offset of the phrase, or of its part after the last `*`.
    pub start: usize,
    /// The word that stands for `_`.
    pub optional_word: Option<&'a str>,
    /// The text after the phrase.
    pub rest: &'a str,
}

impl Fit {
    pub fn contains(self, text: &str, phrase: &str) -> bool {
        self.occurrences(text, phrase).next().is_some()
    }

    pub fn contains_any(self, text: &str, phrases: &[&str]) -> bool {
        phrases.iter().any(|phrase| self.contains(text, phrase))
    }

    /// The occurrences of a phrase, in no particular order.
    pub fn occurrences<'a>(self, text: &'a str, phrase: &'a str) -> impl Iterator<Item = Occurrence<'a>> {
        let mut parts = phrase.split('*');
        let last_part = parts.next_back().unwrap_or_default();
        // The first occurrence of a part leaves the most text for the later ones, so no other is tried.
        let from = parts.try_fold(0, |from, part| {
            let first = self.occurrences_from(text, from, part).min_by_key(|found| found.start)?;
            Some(text.len() - first.rest.len())
        });
        from.into_iter().flat_map(move |from| self.occurrences_from(text, from, last_part))
    }

    /// The occurrences of words without `*` that start at the offset `from` or later.
    fn occurrences_from<'a>(self, text: &'a str, from: usize, words: &'a str) -> impl Iterator<Item = Occurrence<'a>> {
        let first_choices = words.split(' ').next().unwrap_or_default().split('|');
        let beginnings = first_choices.filter_map(|choice| choice.split(['#', '~']).next());
        let starts = beginnings.flat_map(move |beginning| text[from..].match_indices(beginning));
        starts
            .map(move |(offset, _)| from + offset)
            .filter(move |start| self == Self::Anywhere || !text[..*start].ends_with(char::is_alphanumeric))
            .filter_map(move |start| Some(Occurrence { start, ..self.at_start(&text[start..], words)? }))
    }

    /// Reads the words at the start of the text.
    fn at_start<'a>(self, text: &'a str, words: &str) -> Option<Occurrence<'a>> {
        let (choices, later_words) = words.split_once(' ').map_or((words, None), |(first, later)| (first, Some(later)));
        choices.split('|').find_map(|word| {
            let rest = strip_word(text, word)?;
            match later_words.map(|later| (later, later.strip_prefix("_ "))) {
                None => Some(Occurrence { start: 0, optional_word: None, rest: self.after_ending(rest)? }),
                Some((later, None)) => self.at_start(rest.strip_prefix(' ')?, later),
                Some((_, Some(after_optional))) => {
                    self.after_optional_word(self.after_ending(rest)?.trim_start(), after_optional)
                }
            }
        })
    }

    fn after_optional_word<'a>(self, text: &'a str, words: &str) -> Option<Occurrence<'a>> {
        self.at_start(text, words).or_else(|| {
            let (word, rest) = text.split_once(' ')?;
            Some(Occurrence { optional_word: Some(word), ..self.at_start(rest, words)? })
        })
    }

    /// Takes the text after a word of a phrase. Returns it without the ending of that word, if the word may end there.
    fn after_ending(self, text: &str) -> Option<&str> {
        let rest = text.trim_start_matches(char::is_alphanumeric);
        let ending = &text[..text.len() - rest.len()];
        match self {
            Self::Words => ending.is_empty().then_some(rest),
            Self::Inflected => INFLECTIONS.contains(&ending).then_some(rest),
            Self::Anywhere => Some(text),
        }
    }
}

/// The text after one word of a phrase, if the text starts with it.
fn strip_word<'a>(text: &'a str, word: &str) -> Option<&'a str> {
    word.chars().try_fold(text, |rest, wanted| match wanted {
        '#' => rest.strip_prefix(|found: char| found.is_ascii_digit()),
        '~' => Some(rest.trim_start_matches(char::is_alphanumeric)),
        _ => rest.strip_prefix(wanted),
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_sign_has_its_meaning() {
        let cases = [
            ("grey|gray list|listed", "you are gray listed", "grey lists"),
            ("ts0#", "deferred (ts03)", "ts0x ts031"),
            ("throttl~", "we are throttling you", "unthrottled"),
            ("user _ unknown", "user anna unknown", "user anna is unknown"),
            ("your _ account", "your account", "yourhost.com account"),
            ("daily*limit", "limit: the daily sending limit", "the limit is daily"),
        ];
        for (phrase, with, without) in cases {
            assert!(Fit::Words.contains(with, phrase), "{phrase}");
            assert!(!Fit::Words.contains(without, phrase), "{phrase}");
        }
    }

    #[test]
    fn the_fit_says_where_a_phrase_may_begin_and_end() {
        let fits = |text| [Fit::Words, Fit::Inflected, Fit::Anywhere].map(|fit| fit.contains(text, "quota"));

        assert_eq!(fits("über quota."), [true, true, true]);
        assert_eq!(fits("all quotas"), [false, true, true]);
        assert_eq!(fits("a quotation"), [false, false, true]);
        assert_eq!(fits("überquota"), [false, false, true]);
        assert!(Fit::Anywhere.contains("mailboxfull", "box _ full"));
    }

    #[test]
    fn an_occurrence_has_its_offset_and_its_optional_word() {
        let found: Vec<_> = Fit::Words.occurrences("no user anna unknown here", "user _ unknown").collect();

        assert_eq!(found, [Occurrence { start: 3, optional_word: Some("anna"), rest: " here" }]);
    }
}
