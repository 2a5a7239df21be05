//! Finds the reason of a refusal (our account, sender or rate, a recipient, the content) by its enhanced code and its
//! text.
//!
//! A server may give any reason in reply to any command. [`super::classify`](mod@super::classify) combines it with the
//! stage.

mod rules;

use self::rules::{ACCOUNT_MAY_NOT_SEND, RESTRICTION_LISTS, RULES, Rule};
use super::reply::Reply;
use crate::delivery::HealthCause;

/// The reason of a refusal.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(in crate::provider) enum RefusalReason {
    /// We have too many concurrent connections.
    Connections,
    /// We send too many messages per second or minute.
    Rate,
    /// We have sent too many messages this day or hour.
    Quota,
    /// Our account, or how we authenticate, with the cause for operators.
    Account(&'static str),
    /// The server refuses to send for us, at least this message. Holds the cause for operators.
    Access(&'static str),
    /// The reply names an account. In reply to RCPT that is the recipient's, otherwise ours.
    SomeAccount,
    /// The IP address that we connect from.
    ClientAddress,
    /// A block list has our IP address or a link in the message.
    BlockList,
    /// The sender's address or domain.
    Sender,
    /// The size of the message.
    Size,
    /// Spam or a virus.
    Content,
    /// The format of the message, which is the same at every provider.
    Form,
    Recipient,
    /// Greylisting: the server accepts the message some minutes later.
    Greylisting,
    /// The server has an internal problem.
    Outage,
}

impl RefusalReason {
    /// Finds the reason, if the reply has a known one.
    pub(in crate::provider) fn of(reply: &Reply) -> Option<Self> {
        let text = own_words(reply);
        let named = RESTRICTION_LISTS.iter().find_map(|(list, kind)| Some((text.split_once(list)?, *kind)));
        let Some(((before, reason), named)) = named else { return Self::by_rules(reply, &text) };
        let found = Self::by_rules(reply, &format!("{before}{reason}"));
        Some(found.filter(|found| found.outweighs(named, reply)).unwrap_or(named))
    }

    fn by_rules(reply: &Reply, text: &str) -> Option<Self> {
        let fits = |rule: &&Rule| {
            let has_code = |(subject, detail)| {
                rule.codes.iter().any(|(meant, details)| *meant == subject && details.contains(&detail))
            };
            reply.enhanced.is_some_and(has_code) || rule.phrases.iter().any(|phrase| has(text, phrase))
        };
        RULES.iter().find(fits).map(|rule| rule.reason)
    }

    /// The reason for operators.
    pub(super) fn cause(self) -> HealthCause {
        HealthCause::new(match self {
            RefusalReason::Connections => "too many connections",
            RefusalReason::Rate => "sending too fast",
            RefusalReason::Quota => "quota used up",
            RefusalReason::Account(cause) | RefusalReason::Access(cause) => cause,
            RefusalReason::SomeAccount => ACCOUNT_MAY_NOT_SEND,
            RefusalReason::ClientAddress | RefusalReason::BlockList => "our address is blocked",
            RefusalReason::Sender => "sender not verified",
            RefusalReason::Size => "message too large",
            RefusalReason::Content => "classified as spam",
            RefusalReason::Form => "message malformed",
            RefusalReason::Recipient => "recipient refused",
            RefusalReason::Greylisting => "greylisting",
            RefusalReason::Outage => "server error",
        })
    }

    /// Whether this reason takes precedence over `named`, the reason in Postfix's prefix.
    fn outweighs(self, named: Self, reply: &Reply) -> bool {
        match self {
            RefusalReason::Greylisting
            | RefusalReason::Connections
            | RefusalReason::Rate
            | RefusalReason::Quota
            | RefusalReason::Size => true,
            // Postfix's recipient restriction list may contain any kind of restriction, and usually does.
            RefusalReason::Account(_)
            | RefusalReason::Access(_)
            | RefusalReason::ClientAddress
            | RefusalReason::BlockList
            | RefusalReason::Sender
            | RefusalReason::Content => named == RefusalReason::Recipient,
            // A policy service that does not respond (4.3.5), but not a recipient's domain (5.4.1).
            RefusalReason::Outage => reply.is_about(3),
            // These are about the named address.
            RefusalReason::Recipient | RefusalReason::SomeAccount | RefusalReason::Form => false,
        }
    }
}

/// Whether the text contains the parts of the phrase, in order.
pub(in crate::provider) fn has(text: &str, phrase: &str) -> bool {
    if let Some((before, after)) = phrase.split_once(" _ ") {
        let after_next_word = |rest: &str| rest.split_once(' ').is_some_and(|(_, rest)| rest.starts_with(after));
        let follows = |rest: &str| rest.starts_with(after) || after_next_word(rest);
        return text.match_indices(before).any(|(at, _)| follows(text[at + before.len()..].trim_start()));
    }
    let after = |text: &str, part: &str| text.find(part).map(|at| at + part.len());
    let mut from = 0;
    phrase.split('*').all(|part| after(&text[from..], part).inspect(|end| from += end).is_some())
}

/// The text that RFC 5321 (section 4.2.3) gives for 550. Some servers write it before the reason of every refusal.
const TEXT_OF_550: &str = "requested action not taken: mailbox unavailable";

/// The text in lowercase, without addresses and links, which may contain any words, and without a general sentence
/// before the reason.
pub(in crate::provider) fn own_words(reply: &Reply) -> String {
    let text = reply.text().to_ascii_lowercase();
    let mut own = String::with_capacity(text.len());
    let mut rest = text.as_str();
    while let Some((before, after)) = rest.split_once('<') {
        own.push_str(before);
        rest = after.split_once('>').map_or("", |(_, after)| after);
    }
    own.push_str(rest);
    let own: Vec<&str> = own.split_whitespace().filter(|word| !word.contains('@') && !word.contains("://")).collect();
    let own = own.join(" ");
    // Up to three more words, such as "(state 14)" or "for explanation visit", do not count as a reason.
    match own.strip_prefix(TEXT_OF_550) {
        Some(reason) if reason.split_whitespace().count() > 3 => reason.trim_start().to_owned(),
        _ => own,
    }
}
