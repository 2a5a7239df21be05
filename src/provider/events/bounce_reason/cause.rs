//! Finds out whether a bounce or a delay is the fault of the provider, in which case another provider may be able to
//! deliver the email. Such a fault is called the cause ([`EventCause`]).
//!
//! Events with a cause can move traffic to other providers, and can have the email sent again. A wrong cause would do
//! harm, so an ambiguous reply gets none. [`cause_of_reply`] has the rules, and [`tables`] has what they look for.
//!
//! The rules give a cause to 266 of 272 public replies where another provider helps, and to none of 200 others
//! (model-labelled). Before they were fitted to a reply, the shares were 77 % and 1.1 %.

mod reply_words;
mod tables;

use postrider_email::{
    delivery::{BounceReason, EventCause},
    message::EmailAddress,
};
use postrider_primitives::phrase::Fit;

use self::{
    reply_words::ReplyWords,
    tables::{
        ACCOUNT_LIMITS, ADVICE, AUTHENTICATION_FAILURES, AUTHENTICATION_HOSTS, BLAMES_IP, BLAMES_MESSAGE,
        BLOCK_LIST_HOSTS, BLOCK_LISTS, BLOCKS, CLIENT, GREETING_INTRODUCTIONS, MECHANISMS, NO_FAILURE,
        NOT_THE_PROVIDER, OTHER_SUBJECTS, RECEIVER_CODES, REFUSALS, REVERSE_DNS, UNAUTHENTICATED, UNREACHABLE,
    },
};
use super::{Evidence, is_among, phrases::UNKNOWN_MAILBOX};
use crate::events::reply_text::{SmtpStatus, beginning};

/// Finds the cause that a reply gives. The first matching rule wins.
pub(in crate::events) fn cause_of_reply(
    status: SmtpStatus,
    reply: &str,
    recipient: Option<&EmailAddress>,
) -> Option<EventCause> {
    let words = ReplyWords::new(reply, recipient);
    if let Some(cause) = cause_of_code(status, &words) {
        return Some(cause);
    }
    if words.has(NOT_THE_PROVIDER) || is_about_mailbox(&Evidence::new(status, reply, recipient)) {
        return None;
    }
    if words.has(ACCOUNT_LIMITS) {
        return Some(EventCause::Account);
    }

    // A reply about the message may name the IP address, or the results of SPF and DKIM, in passing.
    let blames_message = words.has(BLAMES_MESSAGE);
    if !blames_message && fails_authentication(&words) {
        return Some(EventCause::Authentication);
    }
    if words.has(BLAMES_IP) || words.has(RECEIVER_CODES) {
        return Some(EventCause::Ip);
    }
    if blames_message {
        return None;
    }

    let names_block_list = words.has(BLOCK_LISTS) || words.names_host_in(BLOCK_LIST_HOSTS);
    (names_block_list || refuses_client(reply, &words)).then_some(EventCause::Ip)
}

/// Maps an enhanced status code to a cause. The codes from x.7.20 to x.7.26 are from RFC 7372, and those without a
/// comment from Exchange Online.
fn cause_of_code(status: SmtpStatus, words: &ReplyWords) -> Option<EventCause> {
    match status.subject_and_detail()? {
        // Gmail uses 4.7.23 for a missing PTR record.
        (7, 23) if words.has(REVERSE_DNS) => Some(EventCause::Ip),
        (7, 20..=24 | 26 | 509 | 515) => Some(EventCause::Authentication),
        // Yahoo's reply to an email that fails DMARC.
        (7, 9) if words.has(&["policy reasons"]) => Some(EventCause::Authentication),
        (7, 500..=699 | 850..=899) if status.has_class(4) => Some(EventCause::Ip),
        (7, 25 | 500 | 506..=508 | 511 | 513 | 606..=699 | 708) => Some(EventCause::Ip),
        (1, 90) | (7, 232 | 233 | 236 | 501..=503 | 705 | 750) => Some(EventCause::Account),
        _ => None,
    }
}

fn is_about_mailbox(evidence: &Evidence) -> bool {
    // If a reply suggests both a block and an unknown mailbox, `evidence.reason()` reports the block. Here such a
    // reply is ambiguous and gets no cause, so look for an unknown mailbox separately.
    matches!(evidence.reason(), Some(BounceReason::NoSuchAddress | BounceReason::MailboxFull))
        || evidence.states(UNKNOWN_MAILBOX)
}

/// Whether the reply names the sending server and refuses it.
fn refuses_client(reply: &str, words: &ReplyWords) -> bool {
    // A text without a status code is the provider's own, and so is one with the code of a network failure (x.4.x).
    let status = SmtpStatus::find("", reply);
    let is_network_failure = matches!(status.subject_and_detail(), Some((4, _)));
    let is_from_receiver = status != SmtpStatus::default() && !is_network_failure;
    if !is_from_receiver && words.has(UNREACHABLE) {
        return false;
    }
    let names_client = words.has(CLIENT) || Fit::Anywhere.contains_any(beginning(reply), GREETING_INTRODUCTIONS);
    let refuses = words.has(BLOCKS) || (is_from_receiver && words.has(REFUSALS) && !words.has(OTHER_SUBJECTS));
    words.has(REVERSE_DNS) || (names_client && refuses)
}

fn fails_authentication(words: &ReplyWords) -> bool {
    words.has(UNAUTHENTICATED)
        || words.names_host_in(AUTHENTICATION_HOSTS)
        || words.sentences().any(reports_failed_mechanism)
}

/// Whether a sentence says that SPF, DKIM or DMARC has failed. Advice ("please set up SPF") does not count, and neither
/// does a result such as "spf=pass".
fn reports_failed_mechanism(sentence: &str) -> bool {
    let advice = ADVICE.iter().flat_map(|phrase| Fit::Words.occurrences(sentence, phrase));
    let statement = &sentence[..advice.map(|found| found.start).min().unwrap_or(sentence.len())];
    let names_mechanism = Fit::Words
        .occurrences(statement, MECHANISMS)
        .any(|found| !found.rest.split_whitespace().next().is_some_and(|result| is_among(result, NO_FAILURE)));
    names_mechanism && Fit::Words.contains_any(statement, AUTHENTICATION_FAILURES)
}

#[cfg(test)]
mod tests;
