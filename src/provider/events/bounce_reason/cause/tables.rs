//! The phrases that give a reply a cause, or rule one out.
//!
//! They are [phrases](postrider_primitives::phrase) of whole words. The word "ip" also matches an IP address.
//! Punctuation separates words, so "didn't" is "didn t".

/// If a reply has one of these phrases, another provider would fail too, whatever else it says.
pub(super) const NOT_THE_PROVIDER: &[&str] = &[
    // Greylisting, which affects every new sender.
    "greylist|greylisted|greylisting|graylist|graylisted|graylisting|postgrey",
    "grey|gray list|listed|listing",
    // The reply blames the sender's domain or address, or a link.
    "domain reputation|listed|blocked|blacklisted|blocklisted",
    "domain is|was listed|blocked|blacklisted|blocklisted|banned",
    "domain s reputation",
    "reputation of the|your domain",
    "reputation of the|your sending|sender domain",
    "listed|blacklisted|blocklisted domain",
    "your dkim|spf domain",
    "sender address blocked|blacklisted|blocklisted",
    "url domain|domains",
    "dbl|zrd|rhsbl|uribl|surbl",
    // The recipient's own block list.
    "blocked|blacklisted|rejected|refused by recipient|user",
    "by the|this recipient|user",
    "personal",
    // Spamhaus refuses the receiver's queries, and the receiver takes that for a listing of every sender.
    "open|public resolver",
];

/// The provider limits or blocks our account, and says so in a bounce email: Microsoft 365 (5.1.8, a code that
/// otherwise means an unknown sender domain), Gmail and cPanel.
pub(super) const ACCOUNT_LIMITS: &[&str] = &[
    "bad outbound sender",
    "recognized as a valid sender",
    "reached a limit for sending",
    "daily sending|relay limit|quota",
    "daily user|smtp sending|relay limit|quota",
    "exceeded the max emails|defers",
    "outgoing mail|email disabled|suspended",
];

/// The reply blames the email itself.
pub(super) const BLAMES_MESSAGE: &[&str] = &[
    "content|virus|malware|attachment|compliant|url|urls|uri",
    "as spam|junk",
    "spam score|message|detected",
    "message|mail|email is|looks likely|like|spam",
];

pub(super) const MECHANISMS: &str = "spf|dkim|dmarc";

/// After the name of a mechanism, these results show that it is not the reason.
pub(super) const NO_FAILURE: &str = "pass passed ok none neutral";

/// In a sentence with the name of a mechanism, these say that it has failed.
pub(super) const AUTHENTICATION_FAILURES: &[&str] = &[
    "fail|fails|failed|failing|failure|softfail|hardfail|error|permerror|temperror|invalid|bad|missing|no|not|t",
    "reject|rejected|rejecting|refused|denied|blocked|prohibited|violation|violates|unauthorized|unauthenticated",
    "policy|check|checks|required|requires|must|alignment|verification|validation",
];

/// The rest of a sentence after one of these is advice.
pub(super) const ADVICE: &[&str] = &[
    "please|see|visit|learn|ensure|consider|recommend|should",
    "make|be sure",
    "set up",
    "check|verify|review your|that",
];

/// These report failed authentication without naming a mechanism. The last is Comcast's code.
pub(super) const UNAUTHENTICATED: &[&str] = &[
    "sender policy framework",
    "sender s policy",
    "softfail",
    "unauthenticated email|mail",
    "sender is unauthenticated",
    "pass authentication checks",
    "dm00000#",
];

/// Receivers link to these sites to explain an SPF failure.
pub(super) const AUTHENTICATION_HOSTS: &[&str] = &["openspf.org", "openspf.net", "open-spf.org", "spf.pobox.com"];

/// These phrases blame the IP address, even if the reply also speaks of spam or of a refused connection.
pub(super) const BLAMES_IP: &[&str] = &[
    "your|this|sending|sender|source|connecting|bad|spam ip",
    "ip reputation|blocked|blacklisted|blocklisted|listed|banned|rejected|refused|denied|frequency",
    "ip is|was blocked|blacklisted|blocklisted|listed|banned|rejected",
    "ip has sent|been",
    "ip you re using",
    "ip not in whitelist",
    "connections|sessions from ip",
    "connection rate|frequency",
    "too many connections",
    "too many invalid|unknown recipients",
    "spam source",
    "mta s poor reputation",
    "poor|bad reputation sender",
    "host network not allowed",
    // SendGrid's own texts, when it slows down for a receiver.
    "ips were|reached throttled|isp",
];

/// The receivers' own codes and texts for an IP address that they block or throttle.
pub(super) const RECEIVER_CODES: &[&str] = &[
    // Orange and La Poste.
    "ofr|ofr###|lpn###|lpnaaa 10#|999",
    // Cox.
    "cxbl|cdrbl|cxdns|cxcnct|cxmxrt|ipbl####|ipbl#####",
    // Spectrum.
    "aup i|in 1000|110#|111#|112#|113#|114#|1150|12##|13##|14##",
    // Comcast.
    "bl00####|rl0000##|es0000##",
    // Outlook.com.
    "from ip weren t sent",
    // Yahoo and AOL.
    "ts0#|tss##|bl2#",
    "rtr|dyn|con|dns bl|sc|du|t1|b1|nr",
    // GMX and Web.de, in their greeting.
    "no smtp service",
    // T-Online.
    "ip a problem occurred",
    // Cisco's gateways.
    "your access to submit messages",
    "you are not allowed to connect",
];

/// Block lists of IP addresses, by name or by kind.
pub(super) const BLOCK_LISTS: &[&str] = &[
    "spamhaus|spamcop|sorbs|uceprotect|abusix|invaluement|hostkarma|senderscore|sbl|xbl|pbl",
    "dnsbl|dnsbls|rbl|rbls",
    "barracuda reputation",
    "cloudmark csi|sender",
];

/// The domains of those lists.
pub(super) const BLOCK_LIST_HOSTS: &[&str] = &[
    "spamhaus.org",
    "spamhaus.net",
    "spamcop.net",
    "sorbs.net",
    "abuseat.org",
    "uceprotect.net",
    "barracudacentral.org",
    "senderscore.org",
    "senderscore.com",
    "csi.cloudmark.com",
    "mail.abusix.zone",
    "spamrats.com",
];

pub(super) const REVERSE_DNS: &[&str] =
    &["ptr|rdns|fcrdns", "reverse dns|hostname|lookup", "cannot find your hostname"];

/// The ways in which a reply names the sending server.
pub(super) const CLIENT: &[&str] = &[
    "ip|ips|helo|ehlo",
    "client host",
    "from host",
    "your|sending server|host|mta|network|mailserver",
    "your|sending mail server",
    "mail server is|has",
    "connection|connections refused|rejected|denied|blocked",
];

/// How Postfix and Exim introduce a server's greeting. At that point the server knows only the IP address, so this
/// counts as naming the sending server. These are parts of the whole text, not phrases.
pub(super) const GREETING_INTRODUCTIONS: &[&str] = &["refused to talk to me", "after initial connection"];

/// A reply that names the sending server is about it if it has one of these.
pub(super) const BLOCKS: &[&str] = &[
    "block|blocked|blocklist|blocklisted|blacklist|blacklisted|black|banned|listed|listing|reputation|dynamic",
    "deferred|throttled|throttling|ratelimit|ratelimited|spammer|spammers|spamming",
    "rate limit|limited|limits",
    "too many|much connections|sessions|messages|emails|mails|mail|errors|invalid|unknown",
    "client host rejected",
    "helo|ehlo command rejected",
];

/// These vaguer words are enough in the reply of a receiver, unless it has one of [`OTHER_SUBJECTS`].
pub(super) const REFUSALS: &[&str] = &[
    "rejected|reject|refused|denied|forbidden|prohibited|unauthorized|invalid|bad|missing|spam|abuse",
    "not accept|accepted|accepting|allowed|authorized|permitted|welcome",
    "lookup failed",
];

pub(super) const OTHER_SUBJECTS: &[&str] = &[
    "relay|relaying|recipient|recipients|user|mailbox|account|message|domain|authentication|mx|tls|starttls",
    "sender|from address",
];

/// The receiving server was not reached, so an IP address in the text is that server's, not the provider's.
pub(super) const UNREACHABLE: &[&str] =
    &["unable to get mx", "timed out", "timeout|unreachable|dial", "connection refused|reset", "no route"];
