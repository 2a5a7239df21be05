//! Finds whose address or domain a reply names. "Does not exist" may be about our sender or our relay.

use std::net::Ipv4Addr;

use super::{
    has_any, is_among,
    phrases::{ABSENT_WORDS, DOMAIN_WORDS, FILLERS, GENERAL_WORDS, NAMES_WITH_A_REASON, NEXT_TO_A_NAME},
};
use crate::{
    message::EmailAddress,
    provider::events::reply_text::{addresses, words},
};

/// Whose address or domain a reply names.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum NamedAddress {
    Recipient,
    /// Our own address, or one that the recipient forwards to.
    Other,
    Unknown,
}

impl NamedAddress {
    /// Decides by the first address in the reply. A mailbox name without a domain can only prove `Other`.
    pub(super) fn of(reply: &str, recipient: Option<&EmailAddress>) -> Self {
        let Some(recipient) = recipient.map(EmailAddress::key) else { return Self::Unknown };
        let (mailbox, domain) = mailbox_and_domain(&recipient);
        let Some(named) = addresses(reply).next() else {
            let is_another = |name: &str| name != domain && without_tag(name) != mailbox;
            return if bare_name(&reply.to_lowercase()).is_some_and(is_another) { Self::Other } else { Self::Unknown };
        };
        let (named, host) = mailbox_and_domain(&named);
        // Servers rewrite an address to that of an internal host.
        let is_within = host.strip_suffix(domain).is_some_and(|sub| sub.is_empty() || sub.ends_with('.'));
        if named == mailbox && is_within { Self::Recipient } else { Self::Other }
    }
}

/// Finds a mailbox name without a domain in a lowercase reply. Servers name the members of an alias this way:
/// `bob... user unknown`, `<bob>`, `"bob"`, `user bob not found` or `unknown user bob`.
fn bare_name(reply: &str) -> Option<&str> {
    const NOUNS: &str = "user mailbox recipient account part";
    let is_name = |word: &&str| {
        word.starts_with(char::is_alphabetic)
            && word.chars().all(|c| c.is_alphanumeric() || "._-+".contains(c))
            && !is_host(word)
            && ![GENERAL_WORDS, ABSENT_WORDS, FILLERS].iter().any(|list| is_among(word, list))
    };
    let marked = reply.split_whitespace().filter_map(|word| {
        let word = word.trim_end_matches([':', ',', ';']);
        let enclosed = |start, end| word.strip_prefix(start)?.split_once(end).map(|(name, _)| name);
        word.strip_suffix("...").or_else(|| enclosed('<', '>')).or_else(|| enclosed('"', '"'))
    });
    let all: Vec<&str> = words(reply).collect();
    let before_verb = all.windows(3).filter_map(|three| {
        (is_among(three[0], NOUNS) && is_among(three[2], "unknown not does doesn't is was")).then_some(three[1])
    });
    let is_missing = |before: &str, noun: &str| is_among(before, "unknown such invalid local") && is_among(noun, NOUNS);
    let last = all.last_chunk().filter(|[before, noun, _]| is_missing(before, noun)).map(|[_, _, name]| *name);
    // Gmail ends a reply with the ID of the session.
    let last = last.filter(|word| word.bytes().filter(u8::is_ascii_digit).count() <= 4);
    marked.chain(before_verb).chain(last).find(is_name)
}

/// The domain of an address, in lowercase.
pub(super) fn domain(address: &EmailAddress) -> String {
    mailbox_and_domain(&address.key()).1.to_owned()
}

/// The local parts of the recipient and of the addresses in a text.
pub(super) fn mailboxes(text: &str, recipient: Option<&EmailAddress>) -> Vec<String> {
    let all = recipient.map(EmailAddress::key).into_iter().chain(addresses(text));
    all.map(|address| mailbox_and_domain(&address).0.to_owned()).collect()
}

/// Whether the text names a host or domain other than `domain`, which is empty if the recipient is unknown.
pub(super) fn names_another_domain(text: &str, domain: &str) -> bool {
    let text = text.to_lowercase();
    let pieces = text.split_whitespace().filter(|word| !word.contains("://")).flat_map(words);
    // "lookup of mailrelay", "name=mailrelay", "host/domain".
    let pieces = pieces.flat_map(|word| if word.contains('@') { vec![word] } else { word.split(['=', '/']).collect() });
    let all: Vec<&str> = pieces.filter(|word| !["", "of", "for"].contains(word)).collect();
    let is_ordinary = |word: &str| {
        word.len() < 3 && word.chars().all(char::is_alphabetic)
            || !word.contains(char::is_alphabetic)
            || word.contains('@')
            || has_any(word, NAMES_WITH_A_REASON)
            || [NEXT_TO_A_NAME, DOMAIN_WORDS, GENERAL_WORDS, "does"].iter().any(|list| is_among(word, list))
    };
    let is_name = |at: usize| {
        let neighbors = &all[at.saturating_sub(1)..all.len().min(at + 2)];
        let is_in_place = neighbors.iter().any(|word| is_among(word, NEXT_TO_A_NAME));
        has_form_of_host(all[at]) || all[at].parse::<Ipv4Addr>().is_ok() || is_in_place && !is_ordinary(all[at])
    };
    (0..all.len()).any(|at| all[at] != domain && is_name(at))
}

/// Whether a word is certainly a host name. A word with a single dot must end in a common or two-letter top-level
/// domain, since it could also be two sentences with no space between them.
pub(super) fn is_host(word: &str) -> bool {
    const ENDINGS: &str = "com net org edu gov info biz local example";
    let is_usual = |(name, ending): (&str, &str)| ending.len() == 2 || name.contains('.') || is_among(ending, ENDINGS);
    word.rsplit_once('.').is_some_and(is_usual) && has_form_of_host(word)
}

fn has_form_of_host(word: &str) -> bool {
    let Some((name, ending)) = word.rsplit_once('.') else { return false };
    let is_ending = ending.len() > 1 && ending.chars().all(char::is_alphabetic) || ending.starts_with("xn--");
    is_ending && name.chars().all(|c| c.is_alphanumeric() || "-_.".contains(c)) && !has_any(word, NAMES_WITH_A_REASON)
}

/// The local part without a "+tag", and the domain.
fn mailbox_and_domain(address: &str) -> (&str, &str) {
    let (local, domain) = address.rsplit_once('@').unwrap_or_default();
    (without_tag(local), domain)
}

fn without_tag(local: &str) -> &str {
    local.split_once('+').map_or(local, |(mailbox, _)| mailbox)
}
