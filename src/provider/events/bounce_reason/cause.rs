//! Finds out whether a bounce or a delay is the fault of the provider, so that another one may get the email through.
//!
//! A cause moves traffic and may send a copy. So a reply that leaves doubt has none.

use std::net::{Ipv4Addr, Ipv6Addr};

use super::{Evidence, has_any, is_among};
use crate::{
    delivery::{BounceReason, EventCause},
    message::EmailAddress,
    provider::events::reply_text::{SmtpStatus, quoted_reply},
};

/// These blame the IP address, whatever else the reply says: Gmail, and SendGrid about a receiver.
const BLAMES_IP: &[&str] = &["reputation of the sending ip", "ips were throttled"];

/// With one of these, another provider would fare no better.
const NOT_THE_PROVIDER: &[&str] = &[
    // Greylisting, which every new sender meets.
    "greylist",
    "graylist",
    "grey list",
    "gray list",
    "grey-list",
    "gray-list",
    // The message.
    "content",
    "as spam",
    "spam score",
    "url domain",
    "listed url",
    "uribl",
    "surbl",
    // The domain of the sender.
    "domain reputation",
    "domain's reputation",
    "reputation of*domain",
    "your dkim domain",
    "your spf domain",
    "domain _ listed",
    "domain _ blocked",
    "domain _ blacklisted",
    "domain _ blocklisted",
    "listed domain",
    "sender address*blocked",
    "dbl.",
    "rhsbl",
    // A list of the recipient.
    "by _ recipient",
    "by _ user",
    "personal",
    // The receiving server was not reached, so an IP address in the text is its own.
    "unable to get mx",
    "timed out",
    "timeout",
    "connection refused",
    "connection reset",
    "no route",
    "unreachable",
];

const AUTHENTICATION_WORDS: &str = "spf dkim dmarc";

const REVERSE_DNS_WORDS: &str = "ptr rdns fcrdns";
const REVERSE_DNS: &[&str] = &["reverse dns", "reverse hostname", "reverse lookup", "cannot find your hostname"];

/// A reply is about the IP address if it names the sending server and has a word for a block.
const SERVER_WORDS: &str = "ip helo ehlo";
const BLOCK_WORDS: &str = "block blocked blocklist blocklisted blacklist blacklisted banned listed dnsbl dnsbls rbl \
    reputation deferred throttled ratelimited";
const BLOCK_PHRASES: &[&str] = &["rate limit", "rate-limit", "black list"];

/// The cause that the reply of a receiving server shows.
pub(in crate::provider::events) fn cause_of_reply(
    status: SmtpStatus,
    reply: &str,
    recipient: Option<&EmailAddress>,
) -> Option<EventCause> {
    if let Some(cause) = status.subject_and_detail().and_then(cause_of_code) {
        return Some(cause);
    }
    let evidence = Evidence::new(status, reply, recipient);
    let text = evidence.reply.as_str();
    if has_any(text, BLAMES_IP) {
        return Some(EventCause::Ip);
    }
    let has_other_reason = matches!(
        evidence.reason(),
        Some(BounceReason::NoSuchAddress | BounceReason::MailboxFull | BounceReason::Content)
    );
    if has_other_reason || has_any(text, NOT_THE_PROVIDER) {
        return None;
    }
    if has_word(text, AUTHENTICATION_WORDS) {
        return Some(EventCause::Authentication);
    }
    let lacks_reverse_dns = has_word(text, REVERSE_DNS_WORDS) || has_any(text, REVERSE_DNS);
    // An address before the status code is that of the receiving server.
    let names_server = has_word(text, SERVER_WORDS) || text.contains("client host") || has_ip(quoted_reply(reply));
    let names_block = has_word(text, BLOCK_WORDS) || has_any(text, BLOCK_PHRASES);
    (lacks_reverse_dns || names_server && names_block).then_some(EventCause::Ip)
}

/// The details up to 26 are from RFC 7372, the others from Exchange Online.
fn cause_of_code(subject_and_detail: (u16, u16)) -> Option<EventCause> {
    match subject_and_detail {
        (7, 25 | 500 | 511 | 606..=699 | 708) => Some(EventCause::Ip),
        (7, 20..=24 | 26 | 509 | 515) => Some(EventCause::Authentication),
        (7, 501..=503 | 705) => Some(EventCause::Account),
        _ => None,
    }
}

/// Whole words only: the queue ID in a reply may contain any letters.
fn has_word(text: &str, list: &str) -> bool {
    text.split(|c: char| !c.is_alphanumeric()).any(|word| is_among(word, list))
}

fn has_ip(text: &str) -> bool {
    let mut dotted = text.split(|c: char| !c.is_ascii_digit() && c != '.');
    let mut with_colons = text.split(|c: char| !c.is_ascii_alphanumeric() && c != ':');
    dotted.any(|word| word.trim_matches('.').parse::<Ipv4Addr>().is_ok())
        || with_colons.any(|word| word.len() > "::1".len() && word.parse::<Ipv6Addr>().is_ok())
}
