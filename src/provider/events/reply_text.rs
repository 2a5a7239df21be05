//! Finds status codes, addresses and the refused command in the text of a bounce. Servers and providers wrap the
//! receiving server's reply in their own words, each in a different way.

use memchr::memmem;
use postrider_email::message::EmailAddress;

/// How many bytes of a reply are examined.
const MAX_REPLY_BYTES: usize = 2000;

/// The phrases with which Postfix, IronPort, Exchange and Momentum introduce another server's reply.
const QUOTATION_STARTS: [&str; 5] =
    [" said: ", "Unknown address error ", "Remote Server returned ", "Remote server returned ", "last transfail: "];

/// A number is taken for a status code only at the start of a line, or after one of these.
const BEFORE_A_CODE: [&str; 14] =
    ["\n", ":", ";", "'", "\"", "#", "<", ">", "--", "...", "returned", "said", "with", "error"];

/// An address after one of these words is a contact for help, not the address that bounced.
const ADVICE_WORDS: [&str; 8] = ["contact", "assistance", "help", "questions", "write", "instead", "mean", "notify"];

/// Phrases with which servers name an SMTP step before RCPT. A refusal at that point cannot be about the recipient.
const BEFORE_RCPT: [&str; 23] = [
    "mail from:",
    "mail from command",
    " mail command",
    "after mail from",
    "our mail from",
    "in mail from",
    "[mail_from]",
    "smtp:mail",
    "smtp command mail",
    "sender was rejected",
    "(state 13)",
    "helo command",
    "ehlo command",
    "after helo",
    "after ehlo",
    "> helo",
    "> ehlo",
    "our helo",
    "our ehlo",
    "my name was rejected",
    "initial connection",
    "greeting failed",
    "refused to talk to me",
];

const RCPT_OR_LATER: [&str; 6] =
    ["rcpt", "does not like recipient", "data command", "end of data", "> data", "final data"];

/// The codes of an SMTP reply, as far as a provider passes them on.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) struct SmtpStatus {
    basic: Option<u16>,
    /// Class, subject and detail (RFC 3463).
    enhanced: Option<(u16, u16, u16)>,
}

/// The part of the SMTP session in which the server refused.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum RefusedStep {
    /// The connection, our EHLO or HELO, or MAIL FROM.
    Sender,
    /// RCPT TO or DATA.
    Recipient,
}

impl SmtpStatus {
    /// Takes the codes from the start of the reply, or else from `code`, the status field of the provider's event. The
    /// reply comes first because that field is often a generic 5.0.0.
    pub(super) fn find(code: &str, reply: &str) -> Self {
        // qmail writes the enhanced code last: "(#5.1.1)".
        let trailing = beginning(reply).split_once("(#").and_then(|(_, rest)| rest.split([')', ' ']).next());
        let candidates = || leading_words(reply).chain(trailing).chain(leading_words(code));
        Self { basic: candidates().find_map(parse_basic), enhanced: candidates().find_map(parse_enhanced) }
    }

    /// "550 5.1.1", or the part of it that is known.
    pub(super) fn text(self) -> Option<String> {
        let enhanced = self.enhanced.map(|(class, subject, detail)| format!("{class}.{subject}.{detail}"));
        match (self.basic, enhanced) {
            (Some(basic), Some(enhanced)) => Some(format!("{basic} {enhanced}")),
            (basic, enhanced) => enhanced.or(basic.map(|basic| basic.to_string())),
        }
    }

    /// Whether one of the codes has this class: 4 for temporary, 5 for permanent.
    pub(super) fn has_class(self, class: u16) -> bool {
        self.basic.is_some_and(|code| code / 100 == class) || self.enhanced.is_some_and(|code| code.0 == class)
    }

    /// The enhanced code without its class.
    pub(super) fn subject_and_detail(self) -> Option<(u16, u16)> {
        self.enhanced.map(|(_, subject, detail)| (subject, detail))
    }
}

impl RefusedStep {
    /// The last step that the text names. A transcript also names the earlier ones, which succeeded.
    pub(super) fn find(text: &str) -> Option<Self> {
        let text = in_one_line(text).to_ascii_lowercase();
        match (last_position(&text, &BEFORE_RCPT), last_position(&text, &RCPT_OR_LATER)) {
            (None, None) => None,
            (Some(_), None) => Some(Self::Sender),
            (Some(sender), Some(recipient)) if sender > recipient => Some(Self::Sender),
            (_, Some(_)) => Some(Self::Recipient),
        }
    }
}

/// The byte offset of the last occurrence of any of the phrases.
fn last_position(text: &str, phrases: &[&str]) -> Option<usize> {
    phrases.iter().filter_map(|phrase| text.rfind(phrase)).max()
}

/// The part of a reply that is examined.
pub(super) fn beginning(text: &str) -> &str {
    &text[..text.floor_char_boundary(MAX_REPLY_BYTES)]
}

pub(super) fn in_one_line(text: &str) -> String {
    text.split_whitespace().collect::<Vec<_>>().join(" ")
}

/// The text without the known introductions of a quoted reply.
pub(super) fn without_introduction(text: &str) -> &str {
    QUOTATION_STARTS.iter().fold(beginning(text), |text, start| {
        memmem::find(text.as_bytes(), start.as_bytes()).map_or(text, |at| &text[at + start.len()..])
    })
}

/// The reply of the receiving server: the text from its status code on, or all of it.
pub(super) fn quoted_reply(text: &str) -> &str {
    let text = without_introduction(text);
    // A success reply (250) is returned whole: a later number in it, as in "queued as: 512", is not a status code.
    let is_success = text.trim_start_matches(|c: char| !c.is_ascii_digit()).starts_with("250");
    match code_position(text) {
        Some(at) if !is_success => &text[at..],
        _ => text,
    }
}

/// The byte offset of the first 4xx or 5xx status code, basic or enhanced.
pub(super) fn code_position(text: &str) -> Option<usize> {
    let mut candidates = text.match_indices(['4', '5']).map(|(at, _)| at);
    candidates.find(|&at| can_precede_code(&text[..at]) && starts_with_code(&text[at..]))
}

fn can_precede_code(before: &str) -> bool {
    let trimmed = before.trim_end_matches([' ', '\t']);
    trimmed.is_empty() || (BEFORE_A_CODE.iter().any(|end| trimmed.ends_with(end)) && !before.ends_with("(#"))
}

fn starts_with_code(text: &str) -> bool {
    let length = text.bytes().take("5.999.999".len()).take_while(|byte| byte.is_ascii_digit() || *byte == b'.').count();
    let (number, rest) = text.split_at(length);
    let is_other_number = match rest.as_bytes() {
        // A telephone number, but not "550-5.1.1".
        [b'-', b'0'..=b'9', b'0'..=b'9', ..] => true,
        // 465 and 587 are the SMTP submission ports, and a number before "bytes" is a size.
        _ => matches!(number, "465" | "587") || rest.starts_with(" bytes"),
    };
    let is_whole = rest.chars().next().is_none_or(|next| next.is_whitespace() || "-:,;".contains(next));
    is_whole && !is_other_number && (parse_basic(number).is_some() || parse_enhanced(number).is_some())
}

/// The addresses in a text, normalized by [`EmailAddress::key`]. The search stops at a word such as "contact" (see
/// [`ADVICE_WORDS`]).
pub(super) fn addresses(text: &str) -> impl Iterator<Item = String> {
    // Skip addresses that a server has masked with asterisks, such as `a***@example.org`.
    let candidates = words(text).take_while(|word| !is_advice_word(word)).filter(|word| !word.contains('*'));
    candidates.filter(|word| word.contains('@')).filter_map(|word| {
        // Exchange writes "SMTP=" before an address, and a line of a longer reply begins with "550-".
        let after_code =
            word.split_once('-').filter(|(code, _)| ["550", "553", "554"].contains(code)).map(|(_, rest)| rest);
        let address = EmailAddress::parse(word.strip_prefix("SMTP=").or(after_code).unwrap_or(word));
        address.ok().map(|address| address.key())
    })
}

pub(super) fn gives_advice(text: &str) -> bool {
    words(text).any(is_advice_word)
}

/// The words of a text, without the punctuation around them. Addresses and host names stay whole.
pub(super) fn words(text: &str) -> impl Iterator<Item = &str> {
    let pieces =
        text.split(|c: char| c.is_whitespace() || "<>()[],;:\"".contains(c)).flat_map(|word| word.split("..."));
    pieces.map(|word| word.trim_matches(['\'', '.', '!', '?'])).filter(|word| !word.is_empty())
}

fn is_advice_word(word: &str) -> bool {
    ADVICE_WORDS.iter().any(|advice| word.eq_ignore_ascii_case(advice))
}

/// The first three words of the quoted reply, which are enough for "smtp; 550-5.1.1".
fn leading_words(text: &str) -> impl Iterator<Item = &str> {
    quoted_reply(text).split([' ', '\'', ';', ':', ',', '-', '#', '\r', '\n']).filter(|word| !word.is_empty()).take(3)
}

fn parse_basic(word: &str) -> Option<u16> {
    word.parse().ok().filter(|code| matches!(code, 200..260 | 400..600))
}

fn parse_enhanced(word: &str) -> Option<(u16, u16, u16)> {
    let mut parts = word.split('.').map(|part| part.parse().ok().filter(|number| *number < 1000));
    let code = (parts.next()??, parts.next()??, parts.next()??);
    (parts.next().is_none() && matches!(code.0, 2 | 4 | 5)).then_some(code)
}
