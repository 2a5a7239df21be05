//! Leaves out of a provider's refusal what the provider only quotes.
//!
//! Anybody can choose a recipient's address, a name or the reply of a receiving server. So such text must not decide
//! about our account, quota or sender domain. The adapters read a refusal again without it, and believe the reading
//! that blames the provider less.

use std::ops::Range;

use postrider_email::delivery::ProviderSignal;

/// What stands for a quotation. It has the form of an address, which no phrase matches.
const PLACEHOLDER: &str = "quoted@text.invalid";

/// The phrases with which Postfix, qmail, Exim and Exchange introduce the reply of a receiving server.
const BEFORE_RECEIVER_REPLY: [&str; 5] =
    [" said:", "undeliverable address:", "unverified address:", "callout verification failed", "server returned"];

/// The end of the text, from where it repeats the reply of a receiving server; `None` if it does not.
pub(super) fn receiver_reply(text: &str) -> Option<&str> {
    let lowercase = text.to_ascii_lowercase();
    let introductions = BEFORE_RECEIVER_REPLY.iter().filter_map(|phrase| lowercase.find(phrase));
    // Both codes of an SMTP refusal, as in "550 5.1.1".
    let codes = text.as_bytes().windows(7).position(|bytes| {
        matches!(bytes, [b'4' | b'5', b'0'..=b'9', b'0'..=b'9', b' ' | b'-', b'4' | b'5', b'.', b'0'..=b'9'])
    });
    introductions.chain(codes).min().map(|start| &text[start..])
}

/// The texts, and the local part and the domain of each address among them.
pub(super) fn with_address_parts<'a>(texts: &[&'a str]) -> Vec<&'a str> {
    let parts = texts.iter().copied().filter_map(|text| text.rsplit_once('@'));
    parts.flat_map(|(local, domain)| [local, domain]).chain(texts.iter().copied()).collect()
}

/// Replaces each of the `quotes` in a text. Only their words are compared, since a provider may change case, spaces and
/// quotation marks. The sender's address and its parts stay: a refusal that names them is about us.
pub(super) fn without_quotes(text: &str, quotes: &[&str], sender: &str) -> String {
    let (words, sender_words) = (lowercase_words(text), lowercase_words(sender));
    let mut is_quoted = vec![false; words.len()];
    for quote in quotes.iter().copied().map(lowercase_words) {
        if quote.is_empty() || sender_words.windows(quote.len()).any(|part| part == quote) {
            continue;
        }
        for (start, _) in words.windows(quote.len()).enumerate().filter(|(_, part)| *part == quote) {
            is_quoted[start..start + quote.len()].fill(true);
        }
    }

    let mut rest = String::with_capacity(text.len());
    let mut copied_to = 0;
    for (index, range) in word_ranges(text).enumerate().filter(|(index, _)| is_quoted[*index]) {
        if index == 0 || !is_quoted[index - 1] {
            rest.push_str(&text[copied_to..range.start]);
            rest.push_str(PLACEHOLDER);
        }
        copied_to = range.end;
    }
    rest.push_str(&text[copied_to..]);
    rest
}

fn lowercase_words(text: &str) -> Vec<String> {
    word_ranges(text).map(|range| text[range].to_lowercase()).collect()
}

/// Where the text has runs of letters and digits.
fn word_ranges(text: &str) -> impl Iterator<Item = Range<usize>> {
    let mut end = 0;
    std::iter::from_fn(move || {
        let start = end + text[end..].find(char::is_alphanumeric)?;
        end = text.len() - text[start..].trim_start_matches(char::is_alphanumeric).len();
        Some(start..end)
    })
}

/// How much a signal holds against the provider.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Blame {
    None,
    /// The signal counts if several emails in a row give it.
    Possible,
    Certain,
}

impl From<ProviderSignal> for Blame {
    fn from(signal: ProviderSignal) -> Self {
        match signal {
            ProviderSignal::Healthy | ProviderSignal::Neutral => Self::None,
            ProviderSignal::Deferring | ProviderSignal::Refusing => Self::Possible,
            _ => Self::Certain,
        }
    }
}
