//! Finds the reason of a refusal (our account, sender or rate, a recipient, the content) by its enhanced code and its
//! text.
//!
//! A server may give any reason in reply to any command. [`super::classify`](mod@super::classify) combines it with the
//! stage.
//!
//! The rules cover documented and known replies of Amazon SES, Exchange Online, Gmail, SendGrid, Mailgun, Mimecast,
//! Postfix, Exim, Sendmail, qmail, cPanel, Zoho and OVH. To add a reply, add a phrase or an enhanced code to a rule,
//! and the reply to the table in the tests.

use std::ops::RangeInclusive;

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

/// How to recognize a reason.
struct Rule {
    topic: RefusalReason,
    /// Enhanced codes without their class: the subject and a range of details.
    codes: &'static [(u16, RangeInclusive<u16>)],
    /// Lowercase phrases. `*` matches any text between two parts, `_` one optional word.
    phrases: &'static [&'static str],
}

/// The first match wins, so specific rules come before general ones.
const RULES: &[Rule] = &[
    Rule {
        topic: RefusalReason::Greylisting,
        codes: &[],
        phrases: &["greylist", "graylist", "grey list", "gray list", "grey-list", "gray-list"],
    },
    // These use codes for mailboxes or addresses, but are about us.
    Rule {
        topic: RefusalReason::Quota,
        codes: &[(1, 90..=90), (7, 232..=233)],
        phrases: &["submissionquota", "smtp relay limit", "smtp relay sending limit"],
    },
    Rule { topic: RefusalReason::Sender, codes: &[(1, 7..=8), (2, 252..=252)], phrases: &[] },
    // These use words for spam or accounts, but are about a recipient.
    Rule {
        topic: RefusalReason::Recipient,
        codes: &[],
        phrases: &[
            "address no longer",
            "mailbox no longer",
            "recipient no longer",
            "user no longer",
            "mailbox*closed",
            "suppression list",
            "suppressed",
            "spam trap",
            "spamtrap",
        ],
    },
    // These use words for blocked addresses, but are about the message.
    Rule {
        topic: RefusalReason::Content,
        codes: &[],
        phrases: &[
            "message not accepted",
            "message contains",
            "message contained",
            "contains a url",
            "contains a link",
            "contains url",
            "url in",
            "urls in",
            "link in",
            "links in",
            "attachment",
            "a virus",
        ],
    },
    Rule {
        topic: RefusalReason::Size,
        codes: &[(2, 3..=3), (3, 4..=4)],
        phrases: &[
            "too large",
            "too big",
            "size limit",
            "exceeds*size",
            "size exceeds",
            "maximum message size",
            "large batches",
        ],
    },
    // These use codes for mailboxes or words for rates, but are about our account.
    Rule {
        topic: RefusalReason::Account(ACCOUNT_MAY_NOT_SEND),
        codes: &[],
        phrases: &[
            "sending account",
            "sender account",
            "sender's account",
            "invalid license",
            "outgoing*suspen",
            "outgoing*disabled",
            "outgoing*blocked",
        ],
    },
    Rule {
        topic: RefusalReason::Recipient,
        // 2.121 and 2.122: Exchange Online, for recipients that get too much. 7.124 and 7.133 to 7.136: Exchange Online,
        // for recipients that accept only some senders.
        codes: &[(1, 1..=999), (2, 1..=4), (2, 121..=122), (7, 124..=124), (7, 133..=136)],
        phrases: &["storedrv.deliver", "send to this", "send to the"],
    },
    Rule {
        topic: RefusalReason::Quota,
        codes: &[],
        phrases: &[
            "daily*quota",
            "daily*limit",
            "hourly*quota",
            "hourly*limit",
            "monthly*quota",
            "monthly*limit",
            "per hour",
            "this hour",
            "per day",
            "sending limit",
            "sending quota",
            "relay quota",
            "outgoing*limit",
            "limit*outgoing",
            "outgoing*quota",
            "limit for sending",
            "quota*for sender",
            "send limit",
            "send quota",
            "email quota exceeded",
            "messaging limit",
            "recipient limit exceeded",
            "credits exceeded",
            "not enough credits",
            "insufficient credits",
            "out of credits",
        ],
    },
    Rule {
        topic: RefusalReason::Rate,
        // 7.28 is a flood of mail (RFC 7372); the others are from Exchange Online.
        codes: &[(7, 28..=28), (7, 500..=500), (7, 508..=508), (7, 650..=699)],
        phrases: &["connection rate", "connections per minute", "connections per second", "too frequent"],
    },
    Rule {
        topic: RefusalReason::Connections,
        codes: &[],
        phrases: &[
            "too many connections",
            "too many concurrent",
            "too many simultaneous",
            "too many open connections",
            "too many smtp connections",
            "too many sessions",
            "concurrent connection",
            "concurrent smtp connection",
            "concurrent session",
            "simultaneous connection",
            "connection limit",
            "connections limit",
            "maximum number of connections",
            "maximum connections",
            "max connections",
            "thread limit",
            "too many tls sessions",
            "too many active",
            "too many parallel",
            "concurrency limit",
            "parallel session",
            "parallel connection",
        ],
    },
    Rule {
        topic: RefusalReason::Rate,
        codes: &[],
        phrases: &[
            "throttl",
            "sending rate",
            "rate limit",
            "rate-limit",
            "ratelimit",
            "rate exceeded",
            "unusual rate",
            "unusual sending",
            "unexpected volume",
            "user complaints",
            "too fast",
            "slow down",
            "too much mail",
            "too many messages",
            "too many mails",
            "too many emails",
            "too many recipients from",
            "too many new tls sessions",
            "too many login attempts",
        ],
    },
    Rule {
        topic: RELAYING_DENIED,
        codes: &[(7, 54..=54), (7, 64..=64)],
        phrases: &["relay access denied", "relaying denied"],
    },
    Rule {
        topic: RefusalReason::Sender,
        // Sender authentication (RFC 7372, section 3), a domain without mail (RFC 7505), and codes of Exchange Online.
        codes: &[(7, 20..=24), (7, 26..=27), (7, 60..=60), (7, 509..=509), (7, 750..=750)],
        phrases: &[
            "sender address",
            "sender domain",
            "sender identity",
            "sending address",
            "sending domain",
            "sending identity",
            "sender verify",
            "sender rejected",
            "sender denied",
            "sender is not",
            "sender not",
            "invalid sender",
            "blocked sender",
            "verified sender",
            "unauthenticated sender",
            "unauthorized sender",
            "unauthorised sender",
            "from address",
            "from header",
            "from domain",
            "envelope from",
            "return-path",
            "authorized to send from",
            "authorized to send emails from",
            "authorised to send from",
            "return path",
            "domain of sender",
            "send as",
            "sendas",
            "address is not verified",
            "address not verified",
            "domain is not verified",
            "domain not verified",
            "domain is unverified",
            "domain*not allowed to send",
            "not owned",
            "not owner",
            "relaying disallowed as",
            "spf",
            "dkim",
            "dmarc",
        ],
    },
    Rule {
        topic: RELAYING_DENIED,
        codes: &[],
        phrases: &[
            "relay*denied",
            "relay*not permitted",
            "relay*not allowed",
            "relay*prohibited",
            "relay*disallowed",
            "relay*reject",
            "denied*relay",
            "not permitted*relay",
            "not allowed*relay",
            "unable to relay",
            "not relay",
            "rcpthosts",
        ],
    },
    Rule {
        topic: RefusalReason::Account("credentials refused"),
        codes: &[(7, 8..=9), (7, 30..=30), (7, 57..=57), (7, 139..=139)],
        phrases: &[
            "authentication required",
            "authentication is required",
            "authentication needed",
            "not authenticated",
            "must authenticate",
            "please authenticate",
            "smtp auth",
            "log in first",
            "invalid credentials",
        ],
    },
    Rule {
        topic: RefusalReason::Account(ACCOUNT_MAY_NOT_SEND),
        codes: &[(7, 501..=503), (7, 700..=702), (7, 704..=707), (7, 709..=749)],
        phrases: &[
            "your _ account",
            "activate*account",
            "sending paused",
            "sending suspended",
            "sending privileges",
            "authorized to send",
            "authorised to send",
            "not authorized to perform",
            "configuration set",
            "tenant has exceeded",
        ],
    },
    Rule {
        topic: RefusalReason::SomeAccount,
        codes: &[],
        phrases: &[
            "this account",
            "account*suspended",
            "account*disabled",
            "account*locked",
            "account*not active",
            "account*inactive",
            "account*activated",
            "account*expired",
            "account*closed",
            "account*paused",
            "account*terminated",
        ],
    },
    Rule {
        topic: RefusalReason::Access("account in the sandbox, recipient not verified"),
        codes: &[],
        phrases: &["free account", "test purposes"],
    },
    Rule { topic: RefusalReason::Content, codes: &[], phrases: &["message is likely"] },
    Rule {
        topic: RefusalReason::ClientAddress,
        // 7.25 is about the reverse DNS name of our address. Exchange Online uses 7.606 to 7.649 for banned addresses.
        codes: &[(7, 25..=25), (7, 511..=511), (7, 513..=513), (7, 606..=649), (7, 708..=708)],
        phrases: &[
            "client host",
            "your ip",
            "sending ip",
            "this ip",
            "from ip",
            "ip address",
            "reverse dns",
            "ptr record",
        ],
    },
    Rule {
        topic: RefusalReason::BlockList,
        codes: &[],
        phrases: &[
            "blocked using",
            "blocked - see",
            "spamhaus",
            "spamcop",
            "barracuda",
            "dnsbl",
            "blacklist",
            "blocklist",
            "block list",
            "black list",
        ],
    },
    Rule { topic: HELLO_NAME_REFUSED, codes: &[(7, 506..=506)], phrases: &["bad helo", "invalid helo"] },
    Rule {
        topic: RefusalReason::Content,
        codes: &[],
        phrases: &[
            "spam",
            "unsolicited",
            "virus",
            "malware",
            "phish",
            "suspicious",
            "its content",
            "message content",
            "security polic",
            "junk",
            "abuse",
        ],
    },
    Rule { topic: RefusalReason::BlockList, codes: &[], phrases: &["reputation"] },
    Rule {
        topic: RefusalReason::Form,
        codes: &[(6, 0..=999), (7, 512..=512)],
        phrases: &["rfc 5322", "rfc5322", "rfc 2822", "rfc2822", "malformed", "bare lf", "invalid header"],
    },
    // Any fault of a recipient. Whether the address is also suppressed is decided by the stricter phrases of
    // `events::bounce_reason`.
    Rule {
        topic: RefusalReason::Recipient,
        codes: &[],
        phrases: &[
            "user unknown",
            "unknown user",
            "unknown recipient",
            "recipient unknown",
            "recipient rejected",
            "invalid recipient",
            "inactive recipient",
            "marked as inactive",
            "no such",
            "not exist",
            "n't exist",
            "nonexistent",
            "non-existent",
            "user not found",
            "recipient not found",
            "address not found",
            "domain not found",
            "host not found",
            "mailbox",
            "over quota",
            "unrouteable",
            "unroutable",
            "undeliverable",
            "address unknown",
            "unknown address",
            "address rejected",
        ],
    },
    Rule {
        topic: RefusalReason::Quota,
        codes: &[],
        phrases: &[
            "limit exceeded",
            "exceeded*limit",
            // If the text does not say whose quota it is, it is mostly the recipient's.
            "you have exceeded*quota",
            "you've exceeded*quota",
            "your*quota",
            "policy rejection*quota",
        ],
    },
    Rule {
        topic: RefusalReason::Outage,
        codes: &[(3, 0..=999), (4, 0..=999)],
        phrases: &[
            "service failure",
            "service unavailable",
            "service not available",
            "service is unavailable",
            "internal error",
            "server error",
            "server busy",
            "server is busy",
            "system problem",
            "system error",
            "local problem",
            "local error",
            "insufficient system",
            "unable to process",
        ],
    },
];

/// The prefixes that Postfix writes before the reason of a refusal, even that of a policy service. The prefix depends
/// on the restriction list, and names an address that may have nothing to do with the reason.
const RESTRICTION_LISTS: [(&str, RefusalReason); 4] = [
    ("recipient address rejected", RefusalReason::Recipient),
    ("sender address rejected", RefusalReason::Sender),
    ("client host rejected", RefusalReason::ClientAddress),
    ("helo command rejected", HELLO_NAME_REFUSED),
];

const ACCOUNT_MAY_NOT_SEND: &str = "account may not send";
const RELAYING_DENIED: RefusalReason = RefusalReason::Access("relaying denied");
const HELLO_NAME_REFUSED: RefusalReason = RefusalReason::Access("hello_name refused");

impl RefusalReason {
    /// Finds the reason, if the reply has a known one.
    pub(in crate::provider) fn of(reply: &Reply) -> Option<Self> {
        let text = own_words(reply);
        let named = RESTRICTION_LISTS.iter().find_map(|(list, topic)| Some((text.split_once(list)?, *topic)));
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
        RULES.iter().find(fits).map(|rule| rule.topic)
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

    /// Whether this reason takes precedence over `named`, the topic of Postfix's prefix.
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
