//! Classifies the replies of receiving servers in a file, with a cache so that each distinct reply is classified once.
//!
//! A large export has few distinct replies, apart from the address and the IDs that they quote.

use std::collections::HashMap;

use postrider_email::{delivery::Bounce, message::EmailAddress};
use postrider_provider::events::{bounce_of_reply, contradicts_unknown_address};

/// The maximum number of cached replies. A full cache is cleared.
const MAX_CACHED_REPLIES: usize = 50_000;

/// The classification of a reply.
#[derive(Clone, Copy)]
pub(super) struct ReplyClass {
    pub(super) bounce: Bounce,
    /// Whether the reply gives a cause other than an unknown address.
    pub(super) contradicts_unknown_address: bool,
}

/// A cache of classified replies. The key is the code, the reply's [`pattern`] and its [`quoted_address_parts`].
#[derive(Default)]
pub(super) struct ReplyCache(HashMap<[String; 3], ReplyClass>);

impl ReplyCache {
    /// Classifies a reply, or takes the result from the cache. `address` is the row's address as the file writes it.
    pub(super) fn classify(&mut self, code: &str, reply: &str, address: &str) -> ReplyClass {
        if self.0.len() == MAX_CACHED_REPLIES {
            self.0.clear();
        }
        let pattern = pattern(reply, address);
        let named = quoted_address_parts(&pattern, address);
        *self.0.entry([code.to_owned(), pattern, named]).or_insert_with(|| {
            let recipient = EmailAddress::parse(address).ok();
            ReplyClass {
                bounce: bounce_of_reply(code, reply, recipient.as_ref()),
                contradicts_unknown_address: contradicts_unknown_address(code, reply, recipient.as_ref()),
            }
        })
    }
}

/// Returns the address's mailbox (its local part without any `+tag`) and its domain, each only if the pattern still
/// contains it. The pattern is the reply without the whole address and without session IDs. These parts are in the
/// cache key, because "Domain example.org not found" means something else for an address at another domain.
fn quoted_address_parts(pattern: &str, address: &str) -> String {
    let (pattern, address) = (pattern.to_lowercase(), address.to_lowercase());
    // The reply may write an internationalized domain in its other form (Unicode or Punycode), so use the whole
    // address.
    if !address.is_ascii() || address.contains("xn--") {
        return address;
    }
    let (local, domain) = address.rsplit_once('@').unwrap_or_default();
    let mailbox = local.split_once('+').map_or(local, |(mailbox, _)| mailbox);
    [mailbox, domain].map(|part| if pattern.contains(part) { part } else { "" }).join("@")
}

/// Returns the reply with the address replaced by `@` and session IDs by `#`, so that similar replies are equal.
pub(super) fn pattern(reply: &str, address: &str) -> String {
    let mut pattern = String::with_capacity(reply.len());
    for word in reply.split(' ') {
        if word.contains('@')
            && let Some((before, after)) = word.split_once(address)
        {
            pattern.extend([before, "@", after]);
        } else {
            pattern.push_str(if is_session_id(word) { "#" } else { word });
        }
        pattern.push(' ');
    }
    pattern
}

/// Whether a word looks like a session ID: letters and digits alternate in it, and no part of it is an ordinary word. A
/// server's error code, such as "S2017062302", does not match, because its letters are all at one end.
fn is_session_id(word: &str) -> bool {
    let parts = word.split(|c: char| !c.is_alphanumeric());
    word.len() >= 12 && parts.clone().any(alternates_letters_and_digits) && !parts.clone().any(is_word)
}

fn alternates_letters_and_digits(part: &str) -> bool {
    let changes = part.as_bytes().windows(2).filter(|pair| pair[0].is_ascii_digit() != pair[1].is_ascii_digit());
    changes.count() >= 3
}

fn is_word(part: &str) -> bool {
    part.len() > 2 && part.chars().all(char::is_alphabetic)
}
