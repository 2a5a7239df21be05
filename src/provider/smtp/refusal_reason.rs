//! Finds the reason of a refusal (our account, sender or rate, a recipient, the content) by its enhanced code and its
//! text.
//!
//! A server may give any reason in reply to any command. [`super::classify`](mod@super::classify) combines the reason
//! with the stage of the session at which the reply came.

mod rules;

use postrider_email::delivery::HealthCause;
use postrider_primitives::phrase::Fit;

pub(super) use self::rules::OWN_MAILBOX_FULL;
use self::rules::{ACCOUNT_MAY_NOT_SEND, KNOWN_NAMES, PREFIXES, RULES, Rule};
use super::reply::{Reply, SYSTEM_SUBJECT};

/// The reason of a refusal.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum RefusalReason {
    /// We have too many concurrent connections.
    Connections,
    /// We send too many messages per second or minute.
    Rate,
    /// We have sent too many messages this day or hour.
    Quota,
    /// Our account may not send, or our authentication is refused. Holds the cause that operators see.
    Account(&'static str),
    /// The server denies us access, for example to relaying. That may apply to this message only, or to all. Holds the
    /// cause that operators see.
    Access(&'static str),
    /// The reply names an account. In reply to RCPT that is the recipient's, otherwise ours.
    UnspecifiedAccount,
    /// The IP address that we connect from.
    OurIpAddress,
    /// A block list has our IP address or a link in the message.
    BlockList,
    /// The sender's address or domain.
    Sender,
    /// The size of the message.
    Size,
    /// Spam or a virus.
    Content,
    /// The message is malformed, so every other provider would refuse it too.
    Malformed,
    Recipient,
    /// Greylisting: the server accepts the message some minutes later.
    Greylisting,
    /// The server has an internal problem.
    Outage,
}

impl RefusalReason {
    /// Finds the reason, if the reply has a known one.
    pub(crate) fn find(reply: &Reply) -> Option<Self> {
        let text = normalized_text(reply);
        // Postfix begins a refusal with a prefix such as "Recipient address rejected". The prefix suggests a reason,
        // but the rest of the text may overrule it.
        for (prefix, prefix_reason) in PREFIXES {
            if let Some((before, after)) = text.split_once(prefix) {
                return match Self::by_rules(reply, &format!("{before}{after}")) {
                    Some(reason) if reason.outweighs(prefix_reason, reply) => Some(reason),
                    reason if prefix_reason == Self::Recipient && !is_about_recipient(reply) => reason,
                    _ => Some(prefix_reason),
                };
            }
        }
        Self::by_rules(reply, &text)
    }

    fn by_rules(reply: &Reply, text: &str) -> Option<Self> {
        RULES.iter().find(|rule| rule.matches(reply, text)).map(|rule| rule.reason)
    }

    /// Describes the reason in the words that operators see.
    pub(super) fn cause(self) -> HealthCause {
        HealthCause::new(match self {
            RefusalReason::Connections => "too many connections",
            RefusalReason::Rate => "sending too fast",
            RefusalReason::Quota => "quota used up",
            RefusalReason::Account(cause) | RefusalReason::Access(cause) => cause,
            RefusalReason::UnspecifiedAccount => ACCOUNT_MAY_NOT_SEND,
            RefusalReason::OurIpAddress | RefusalReason::BlockList => "our address is blocked",
            RefusalReason::Sender => "sender not verified",
            RefusalReason::Size => "message too large",
            RefusalReason::Content => "classified as spam",
            RefusalReason::Malformed => "message malformed",
            RefusalReason::Recipient => "recipient refused",
            RefusalReason::Greylisting => "greylisting",
            RefusalReason::Outage => "server error",
        })
    }

    /// Whether this reason takes precedence over `prefix_reason`, the reason in Postfix's prefix.
    fn outweighs(self, prefix_reason: Self, reply: &Reply) -> bool {
        match self {
            RefusalReason::Greylisting
            | RefusalReason::Connections
            | RefusalReason::Rate
            | RefusalReason::Quota
            | RefusalReason::Size => true,
            // Administrators usually put all kinds of checks into Postfix's recipient restrictions, so the recipient
            // prefix says little about the reason.
            RefusalReason::Account(_)
            | RefusalReason::Access(_)
            | RefusalReason::OurIpAddress
            | RefusalReason::BlockList
            | RefusalReason::Sender
            | RefusalReason::Content => prefix_reason == RefusalReason::Recipient,
            // A system error, such as a policy service that does not respond (4.3.5), overrules the prefix. A network
            // code (5.4.1) does not, since it may be about the recipient's domain.
            RefusalReason::Outage => reply.has_subject(SYSTEM_SUBJECT),
            // These reasons are about the address that the prefix names.
            RefusalReason::Recipient | RefusalReason::UnspecifiedAccount | RefusalReason::Malformed => false,
        }
    }
}

/// Whether a prefix that names the recipient is believed without further words. A deferral is, since it loses no email.
/// So are the codes with which Exchange Online (5.4.1) and Cisco's gateways (5.1.0) refuse an unknown user.
fn is_about_recipient(reply: &Reply) -> bool {
    reply.is_temporary() || matches!(reply.enhanced, Some((4, 1) | (1, 0))) || reply.text().starts_with("#5.1.0")
}

impl Rule {
    fn matches(&self, reply: &Reply, text: &str) -> bool {
        if let Some((subject, detail)) = reply.enhanced
            && self.codes.iter().any(|(rule_subject, details)| *rule_subject == subject && details.contains(&detail))
        {
            return true;
        }
        Fit::Inflected.contains_any(text, self.phrases)
    }
}

/// The text that RFC 5321 (section 4.2.3) gives for 550. Some servers write it before the reason of every refusal.
const TEXT_OF_550: &str = "requested action not taken: mailbox unavailable";

/// Returns the reply's text in lowercase, for matching phrases. Removes addresses, links and host names, since they may
/// contain any words. Also removes [`TEXT_OF_550`] if a more specific reason follows it.
pub(crate) fn normalized_text(reply: &Reply) -> String {
    let text = reply.text().to_ascii_lowercase();
    let mut plain = String::with_capacity(text.len());
    let mut rest = text.as_str();
    while let Some((before, inside)) = rest.split_once('<')
        && let Some((_, after)) = inside.split_once('>')
    {
        plain.push_str(before);
        rest = after;
    }
    plain.push_str(rest);

    let words: Vec<&str> =
        plain.split_whitespace().filter(|word| !word.contains('@') && !word.contains("://")).map(hide_host).collect();
    let plain = words.join(" ");

    // Up to three more words, such as "(state 14)" or "for explanation visit", do not count as a reason.
    match plain.strip_prefix(TEXT_OF_550) {
        Some(reason) if reason.split_whitespace().count() > 3 => reason.trim_start().to_owned(),
        _ => plain,
    }
}

/// Replaces a word with a host name by a dash, or by the known name that it ends in. The exceptions of Exchange have
/// dots too, and stay.
fn hide_host(word: &str) -> &str {
    let is_host = word
        .as_bytes()
        .windows(4)
        .any(|bytes| matches!(bytes, [b'a'..=b'z' | b'0'..=b'9', b'.', b'a'..=b'z', b'a'..=b'z']));
    if !is_host || word.contains(".exception:") {
        return word;
    }
    let host = word.split('/').next().unwrap_or_default().trim_end_matches(|c: char| !c.is_alphanumeric());
    KNOWN_NAMES.into_iter().find(|name| host.ends_with(name)).unwrap_or("-")
}
