//! The [phrases](postrider_primitives::phrase) that show the reason of a bounce. They also count inside a word. In
//! those that cause an address to be suppressed, the optional word must be one of [`FILLERS`] or a mailbox name.
//!
//! A phrase in [`UNKNOWN_MAILBOX`] or [`UNKNOWN_DOMAIN`] suppresses addresses, so it must have no other meaning. A
//! phrase in the lists from [`MAILBOX_FULL`] to [`UNCERTAIN`] can only prevent a suppression.

pub(super) const MAILBOX_FULL: &[&str] = &[
    "box _ full",
    "folder _ full",
    "over quota",
    "overquota",
    "over*allowed quota",
    "quota exceeded",
    "quotaexceeded",
    "out of storage",
    "storage allocation",
    "insufficient storage",
    "storage limit",
    "disk space",
    "mailbox size",
    "postfach _ voll",
];

/// These phrases mean a full mailbox, unless the reply is about our own sending limits.
pub(super) const PROBABLY_MAILBOX_FULL: &[&str] =
    &["quota", "space _ enough", "enough space", "mailbox*exceed", "is full"];

/// The receiver refuses the sending server or the sender's address. Such a reply may call that server or address
/// "unknown", which must not be taken for an unknown recipient.
pub(super) const BLOCKED: &[&str] = &[
    "blocked",
    "banned",
    "policy",
    "policies",
    "rbl",
    "sender",
    "originator",
    "not authorized",
    "unauthorized",
    "not allowed",
    "not permitted",
    "permission",
    "prohibited",
    "forbidden",
    "access denied",
    "preferences",
    "whitelist",
    "allowlist",
    "listed at",
    "listed by",
    "too many*recipients",
    "number of recipients",
    "mail from",
    "messages from",
    "connection from",
    "connections from",
    "from unknown",
    "from an unknown",
    "from you",
    "from domain",
    "from address",
    "return-path",
    "reverse-path",
    "reply-to",
    "your domain",
    "your address",
    "your email address",
    "your e-mail address",
    "your host",
    "your server",
    "your mail server",
    "sending _ server",
    "sending _ host",
    "source _ address",
    "client",
    "helo",
    "ehlo",
    "verification failed for",
    "callout",
    "resource record",
    "rdns",
    "reverse",
    "tls",
    "encryption",
    "certificate",
    "authenticat",
];

/// The provider gave up after temporary failures.
pub(super) const GAVE_UP: &[&str] = &[
    "try again later",
    "not found, try again",
    "timed out",
    "timeout",
    "delivery expired",
    "too old",
    "temporar",
    "deferred",
    "at this time",
    "currently un",
    "currently not",
    "servfail",
    "unreachable",
    "connection refused",
];

/// The mailbox exists but is not in use, or the provider has suppressed the address and never asked the receiving
/// server.
pub(super) const NOT_IN_USE: &[&str] =
    &["suppress", "disabled", "suspended", "inactive", "deactivated", "frozen", " locked", "expired", "not active"];

/// The server itself is not sure, or names several causes.
pub(super) const UNCERTAIN: &[&str] = &[
    "may not",
    "may be",
    "might",
    "possibl",
    "perhaps",
    "either",
    "or not local",
    "loop",
    "unknown error",
    "unknown reason",
    "unknown failure",
    "internal error",
    "database _ not",
    "table _ not",
    "offline",
    "lookup error",
    "user lookup fail",
    "ldap _ error",
    "ldap _ fail",
    "ldap _ unavailable",
    "database _ error",
    "database _ fail",
    "database _ down",
    "database _ unavailable",
    "directory _ error",
    "directory _ unavailable",
];

/// The mailbox does not exist. The recipient phrases in `refusal_reason`, such as "no such" and "mailbox", are broader
/// on purpose: they only decide that a refusal is not the provider's fault, and suppress nobody.
pub(super) const UNKNOWN_MAILBOX: &[&str] = &[
    "user _ unknown",
    "recipient _ unknown",
    "address _ unknown",
    "addressee unknown",
    "mailbox _ unknown",
    "unknown _ user",
    "unknown or illegal user",
    "unknown or illegal alias",
    "unknown recipient",
    "unknown _ address",
    "unknown mailbox",
    "unknown local part",
    "unknown local-part",
    "unknown account",
    "user not known",
    "not a known user",
    "no such _ user",
    "no such recipient",
    "no such mailbox",
    "no such _ address",
    "no such person",
    "no such account",
    "no mailbox",
    "no mail box",
    "no user by that name",
    "no account by that name",
    "no one at this address",
    "invalid recipient",
    "invalid mailbox",
    "bad recipient",
    "bad_recipient",
    "not an active address",
    "invalid final delivery user",
    "not a valid mailbox",
    "not a valid user",
    "not a valid recipient",
    "non-existent user",
    "nonexistent user",
    "non-existent mailbox",
    "nonexistent mailbox",
    "user _ not found",
    "recipient _ not found",
    "address _ not found",
    "mailbox _ not found",
    "account _ not found",
    "recipientnotfound",
    "recipnotfound",
    "address couldn't be found",
    "address could not be found",
    "recipient name is not recognized",
    "not listed in*directory",
    "not listed in*address book",
    "user _ not exist",
    "recipient _ not exist",
    "address _ not exist",
    "mailbox _ not exist",
    "account _ not exist",
    "account that you tried to reach does not exist",
    "user doesn't exist",
    "recipient doesn't exist",
    "address doesn't exist",
    "mailbox doesn't exist",
    "account doesn't exist",
    "user doesn't have*account",
    "address _ no longer exists",
    "user _ no longer exists",
    "mailbox _ no longer exists",
    "address*no longer valid",
    "mailbox unavailable (s2017062302)",
    "empfänger _ unbekannt",
    "benutzer _ unbekannt",
    "unbekannter empfänger",
    "unbekannter benutzer",
    "utilisateur inconnu",
    "destinataire inconnu",
    "adresse*n'existe pas",
    "usuario desconocido",
    "destinatario desconocido",
    "utente sconosciuto",
    // The Domino mail server may fold the line after the first word.
    "ディレクトリ _ には見つかりません",
    "ディレクトリ _ のリストにありません",
];

/// Exim says this about an unknown mailbox, an unknown domain, and every address if its routing is broken.
pub(super) const UNROUTABLE: &[&str] = &["unrouteable address", "unroutable address"];

/// The words that may stand for `_` in a phrase that suppresses an address. Other words change its meaning: "address
/// book not found".
pub(super) const FILLERS: &str = "is was does ist name id account address mailbox email e-mail mail local virtual \
    destination recipient user";

/// A phrase that is followed by one of these words is about something else: "invalid mailbox format".
pub(super) const OTHER_TOPICS: &str = "error format database table list lookup type family count";

/// A host name without a dot, such as "mailrelay", is recognized by one of these words next to it.
pub(super) const HOST_CONTEXT_WORDS: &str =
    "host hostname domain server name named lookup found exist unknown nxdomain mx";

/// Ordinary words in replies about a domain. They are not taken for host names next to a word of `HOST_CONTEXT_WORDS`.
pub(super) const DOMAIN_WORDS: &str = "any such service bad invalid illegal destination system doesn't doesnt couldn't \
    could find null nullmx dns type record records that said remote please check because and with has was were its \
    nonexistent non-existent responded returned accept accepts unable permanent failure delivery";

/// The domain does not exist. Receiving servers use the same phrases about the sender's domain.
pub(super) const UNKNOWN_DOMAIN: &[&str] = &[
    "no such domain",
    "domain _ not found",
    "domain name not found",
    "domain _ not exist",
    "domain doesn't exist",
    "domain doesnt exist",
    "domain couldn't be found",
    "unknown domain",
    "nonexistentdomain",
    "nxdomain",
    "host unknown",
    "unknown host",
    "host not found",
    "no mx found",
    "illegal host/domain",
    "couldn't find any host",
    "unable to find mx",
    "null mx",
    "nullmx",
];

/// Words for an address. A reply means that the address does not exist if it has a status code for a bad address, one
/// of these words, and a phrase from [`ABSENT`].
pub(super) const ADDRESS_WORDS: &[&str] = &[
    "user",
    "recipient",
    "rcpt",
    "address",
    "mailbox",
    "account",
    "alias",
    "customer",
    "domain",
    "destinat",
    "adress",
    "utilisateur",
    "usuario",
    "empfänger",
];

pub(super) const ABSENT: &[&str] = &[
    "unknown",
    "not known",
    "not found",
    "n't be found",
    "not be found",
    "not exist",
    "n't exist",
    "nonexist",
    "non-exist",
    "invalid",
    "not valid",
    "no valid",
    "illegal",
    "bad",
    "no such",
    "no longer",
    "not our",
    "not recogni",
    "unrecogni",
    "has moved",
    "unbekannt",
    "existiert nicht",
    "inconnu",
    "n'existe",
    "no existe",
    "inexist",
];

/// Some servers use these phrases alone for an unknown address. Others use them for any refusal, and add the reason.
pub(super) const AMBIGUOUS: &[&str] = &["mailbox unavailable", "address rejected", "action: failed"];

/// The words of the `AMBIGUOUS` phrases, and other common words that give no reason.
pub(super) const GENERAL_WORDS: &str = "smtp requested action failed not taken mailbox unavailable recipient address \
    rejected undeliverable for more information explanation see visit reply rcpt command state gsmtp sorry the this \
    here mail user error code";

/// Words for "does not exist". If a reply names the recipient, and has only these words and `GENERAL_WORDS`, it means
/// that the address does not exist.
pub(super) const ABSENT_WORDS: &str = "does exist was found unknown invalid";

/// Dotted names that do give a reason: Exchange error names and block lists. Other host names are ignored.
pub(super) const NAMES_WITH_A_REASON: &[&str] =
    &["resolver.", "smtpsend.", "storedrv.", "queue.", "spamhaus", "spamcop", "barracudacentral", "dnsbl"];
