//! Recognizes deferrals that say nothing about the provider, because they are about one mailbox or are routine.

use postrider_primitives::phrase::Fit;

/// Enhanced status codes without their class: unknown mailbox, unknown domain, null MX, full mailbox (RFC 3463 and RFC
/// 7505), and Exchange Online's limits for what one recipient receives in an hour.
const STATUS_CODES: [&str; 6] = ["1.1", "1.2", "1.10", "2.2", "2.121", "2.122"];

/// The categories of Amazon SES and Postmark. They are the code of an event that has no SMTP status.
const CATEGORIES: [&str; 2] = ["MailboxFull", "DnsError"];

const PHRASES: &[&str] = &[
    // The mailbox is full.
    "mailbox full",
    "mailbox is full",
    "inbox is full",
    "mailfolder is full",
    "over quota",
    "overquota",
    "mailbox quota",
    "disk quota",
    "out of storage",
    "storage allocation",
    "mailbox size limit",
    // Greylisting. Mimecast calls it "internal resources temporarily unavailable".
    "greylist",
    "greylisted",
    "greylisting",
    "graylist",
    "graylisted",
    "graylisting",
    "grey listed",
    "grey listing",
    "gray listed",
    "postgrey",
    "internal resource temporarily unavailable",
    "internal resources temporarily unavailable",
    // This one user gets too much email. The last is iCloud's text without the address.
    "is receiving mail",
    "is receiving email",
    "to this recipient",
    "messages to deferred due to excessive volume",
    // The recipient's domain does not resolve.
    "no mx",
    "unable to get mx",
    "mx lookup",
    "null mx",
    "no such host",
    "no such domain",
    "host not found",
    "domain not found",
    "domain name not found",
    "domain does not exist",
    "unable to lookup dns",
    "nxdomain",
];

/// With one of these, a quota or a failed lookup is about the sending side.
const ABOUT_SENDER: [&str; 5] = ["sender address", "sender domain", "sending", "helo", "client host"];

/// Whether a deferral is about the recipient's mailbox or is routine: the mailbox is full or gets email too fast, the
/// receiver greylists, or the recipient's domain does not resolve. Another provider would be deferred too.
///
/// `code` and `detail` are those of a [`DeliveryEvent`](super::DeliveryEvent) that is a delay without a cause. The
/// result is false for a deferral without a reason, for throttling, and for a timeout or a general "try again later".
pub fn is_mailbox_deferral(code: &str, detail: &str) -> bool {
    let enhanced = code.rsplit(' ').next().and_then(|enhanced| enhanced.split_once('.'));
    if CATEGORIES.contains(&code) || enhanced.is_some_and(|(_class, rest)| STATUS_CODES.contains(&rest)) {
        return true;
    }

    let words = plain_words(detail);
    let is_greylisting = Fit::Words.contains(&words, "greylist~|graylist~");
    Fit::Words.contains_any(&words, PHRASES) && (is_greylisting || !Fit::Words.contains_any(&words, &ABOUT_SENDER))
}

/// The words of a text in lowercase, separated by spaces. Addresses, links and host names are left out, since they may
/// contain any word, and so are numbers, since each line of a reply repeats its codes.
fn plain_words(text: &str) -> String {
    let text = text.to_lowercase();
    let tokens = text.split_whitespace().filter(|token| !is_name(token));
    let words = tokens.flat_map(|token| token.split(|c: char| !c.is_alphabetic())).filter(|word| !word.is_empty());
    words.collect::<Vec<_>>().join(" ")
}

fn is_name(token: &str) -> bool {
    let mut after_dots = token.split('.').skip(1);
    token.contains('@') || after_dots.any(|label| label.starts_with(char::is_alphabetic))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_deferral_about_the_mailbox_or_its_domain_is_recognized() {
        let deferrals = [
            ("452 4.2.2", ""),
            ("MailboxFull", ""),
            ("452", "452 The account is over\r\n452 quota"),
            ("450 4.2.0", "450 4.2.0 <anna@example.org>: Sender address rejected: Greylisted for 5 minutes"),
            ("450 4.2.1", "450-4.2.1 This user is receiving\n450 4.2.1 mail too quickly"),
            ("", "unable to get mx info: failed to get IPs from PTR record"),
            ("421 4.7.1", "421 4.7.1 Messages to anna@example.org deferred due to excessive volume"),
            ("498", "No MX for example.org"),
            ("4.4.3", "Host or domain name not found. Name service error for name=example.org type=MX"),
        ];
        for (code, detail) in deferrals {
            assert!(is_mailbox_deferral(code, detail), "{code} {detail}");
        }
    }

    #[test]
    fn any_other_deferral_is_not() {
        let deferrals = [
            ("", ""),
            ("SendingDeferral", ""),
            ("", "Email was deferred due to the following reason(s): [IPs reached ISP-suggested hourly limits]"),
            ("451 4.3.0", "451 4.3.0 <greylisted@example.org>: Try again later"),
            ("421 4.2.0", "421 4.2.0 greylist.example.org Throttled"),
            ("4.4.1", "Connection timed out"),
            ("450 4.1.8", "450 4.1.8 <shop@example.com>: Sender address rejected: Domain not found"),
        ];
        for (code, detail) in deferrals {
            assert!(!is_mailbox_deferral(code, detail), "{code} {detail}");
        }
    }
}
