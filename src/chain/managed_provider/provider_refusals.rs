//! Logs when a provider refuses a message.
//!
//! The history of each message has every refusal. The log has at most one per code and hour, so that operators notice a
//! provider that refuses everything.

use std::{collections::HashSet, num::NonZeroU32};

use governor::{DefaultKeyedRateLimiter, Quota, RateLimiter};
use postrider_email::{
    delivery::{Outcome, OutcomeClass, OutcomeScope, ProviderName, ProviderSignal, Verdict},
    eml,
    message::{Email, Message, header_section, may_hold_address},
};

const LOG_QUOTA: Quota = Quota::per_hour(NonZeroU32::MIN);

/// How many codes are tracked. A provider that uses a different code for each message must not fill the log and the
/// memory.
const MAX_CODES: usize = 50;

/// How many words of the provider's answer are logged, and how long each may be.
const MAX_WORDS: usize = 40;
const MAX_WORD_BYTES: usize = 40;

/// The codes of one provider that were logged lately.
pub(super) struct ProviderRefusalLog(DefaultKeyedRateLimiter<String>);

impl ProviderRefusalLog {
    pub(super) fn new() -> Self {
        Self(RateLimiter::keyed(LOG_QUOTA))
    }

    /// Logs a refusal, unless its code was logged lately.
    pub(super) fn record(&self, provider: &ProviderName, message: &Message, outcome: &Outcome) {
        // `Refusing` means that the reply may be about our account or about the message. Such a reply is logged
        // whatever its verdict says. The limit of one log line per code and hour still applies.
        let is_unclear = outcome.signal == ProviderSignal::Refusing;
        let mut verdicts = outcome.verdicts.iter().map(|(_, verdict)| verdict);
        let Some(verdict) = verdicts.find(|verdict| is_unclear || refuses_message(verdict)) else { return };
        if !self.try_take_log_permit(&verdict.code) {
            return;
        }
        tracing::warn!(
            provider = provider.as_str(),
            code = verdict.code,
            said = mask_content(&verdict.detail, &message.email),
            message_id = %message.id,
            "provider refused a message"
        );
    }

    /// Returns whether this code may be logged. If so, it may not be logged again for an hour.
    fn try_take_log_permit(&self, code: &str) -> bool {
        if self.0.len() >= MAX_CODES {
            self.0.retain_recent();
        }
        self.0.len() < MAX_CODES && self.0.check_key(&code.to_owned()).is_ok()
    }
}

/// Whether the provider refused the message itself, not a recipient. A code that does not start with a digit was set by
/// Postrider, not by the provider, so it does not count.
fn refuses_message(verdict: &Verdict) -> bool {
    let is_about_message = match verdict.class {
        OutcomeClass::MessageRejected => true,
        OutcomeClass::Declined => verdict.scope == OutcomeScope::MessageAtProvider,
        _ => false,
    };
    is_about_message && verdict.code.starts_with(|c: char| c.is_ascii_digit())
}

/// Masks the email's content in the provider's answer:
///
/// - addresses, and every word of a single-line value such as the subject;
/// - any three words in a row from a body;
/// - any word from a body that is not all lowercase letters.
///
/// The headers of a MIME original count as a body.
fn mask_content(answer: &str, email: &Email) -> String {
    let headers =
        email.original().map(|original| String::from_utf8_lossy(header_section::find(&original.mime)).into_owned());
    let preview = email.original().map(|_| eml::preview(email));
    let email = preview.as_ref().unwrap_or(email);

    // These escaped at signs contain word separators, which would split an address into unmasked words.
    let answer = answer.replace("&#64;", "@").replace("\\u0040", "@");
    let answer: Vec<&str> = words(&answer).take(MAX_WORDS).collect();
    let answer_words: HashSet<&str> = answer.iter().copied().collect();
    let answer_trigrams: HashSet<_> = trigrams(&answer).collect();

    // Find the words and the runs of three words (trigrams) that may have come from the email.
    let mut private_words: HashSet<&str> = single_line_values(email).flat_map(words).collect();
    let mut private_trigrams = HashSet::new();
    for body in [&email.text, &email.html, &headers].into_iter().flatten() {
        // The last three words of the body that were read.
        let mut trigram = [""; 3];
        for word in words(body) {
            trigram = [trigram[1], trigram[2], word];
            if answer_words.contains(word) && !word.bytes().all(|byte| byte.is_ascii_lowercase()) {
                private_words.insert(word);
            }
            if answer_trigrams.contains(&trigram) {
                private_trigrams.insert(trigram);
            }
        }
    }

    // Replace them in the answer, and merge adjacent replacements.
    let mut masked = answer.clone();
    for word in &mut masked {
        if may_hold_address(word) || word.len() > MAX_WORD_BYTES || private_words.contains(*word) {
            *word = "…";
        }
    }
    for (index, trigram) in trigrams(&answer).enumerate() {
        if private_trigrams.contains(&trigram) {
            masked[index..index + trigram.len()].fill("…");
        }
    }
    masked.dedup_by(|next, previous| *next == "…" && *previous == "…");
    masked.join(" ")
}

fn single_line_values(email: &Email) -> impl Iterator<Item = &str> {
    let mailboxes = email.recipients().map(|(_, mailbox)| mailbox).chain(&email.reply_to).chain([&email.from]);
    let mailboxes = mailboxes.flat_map(|mailbox| [Some(mailbox.address.as_str()), mailbox.name.as_deref()]).flatten();
    let headers = email.headers.iter().map(|header| header.value.as_str());
    let files = email.attachments.iter().map(|file| file.filename.as_str());
    let labels = email.tags.iter().chain(email.metadata.values()).map(String::as_str);
    mailboxes.chain(headers).chain(files).chain(labels).chain([email.subject.as_str()])
}

fn words(text: &str) -> impl Iterator<Item = &str> {
    text.split(is_word_separator).map(|word| word.trim_matches(['.', '-', '_'])).filter(|word| !word.is_empty())
}

fn is_word_separator(c: char) -> bool {
    !c.is_alphanumeric() && !"@._-+%".contains(c)
}

/// Each run of three consecutive words.
fn trigrams<'a>(words: &[&'a str]) -> impl Iterator<Item = [&'a str; 3]> {
    words.windows(3).map(|window| [window[0], window[1], window[2]])
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::test_support;

    #[test]
    fn content_of_the_email_is_hidden() {
        let mut email = test_support::message(1).email;
        email.text = Some("Dear Ada, your loan was refused. The code is 4711.".into());
        for (answer, expected) in [
            ("Property 'stream' is not allowed: use \"channel\"", "Property stream is not allowed use channel"),
            ("'reader0@example.net' is on no list", "… is on no list"),
            ("the subject \"Your order\" has a word too many", "the subject … has a word too many"),
            (r#"{"error":"template","text":"Dear Ada, your loan was refused. The code"}"#, "error template text …"),
            ("ada%40example.org is unknown", "… is unknown"),
            ("ada&#64;example.org is unknown", "… is unknown"),
            (r"ada\u0040example.org is unknown", "… is unknown"),
            ("line 3: 4711 is no name", "line 3 … is no name"),
            ("your message was refused", "your message was refused"),
        ] {
            assert_eq!(mask_content(answer, &email), expected);
        }
        assert_eq!(words(&mask_content(&"no ".repeat(500), &email)).count(), MAX_WORDS);
    }

    #[test]
    fn content_of_an_original_is_hidden() {
        let mime = b"Received: by Host-7\r\nContent-Transfer-Encoding: base64\r\n\r\nVGhlIGNvZGUgaXMgNDcxMS4=\r\n";
        let email = test_support::mime_message(mime).email;
        assert_eq!(mask_content("bad hop Host-7 or number 4711 here", &email), "bad hop … or number … here");
    }

    #[test]
    fn each_code_is_logged_once_and_the_number_of_codes_is_limited() {
        let refusals = ProviderRefusalLog::new();
        assert_eq!(["400", "400", "422 too_long"].map(|code| refusals.try_take_log_permit(code)), [true, false, true]);
        assert!((0..10 * MAX_CODES).filter(|n| refusals.try_take_log_permit(&n.to_string())).count() < MAX_CODES);
    }

    #[test]
    fn only_an_answer_about_the_message_is_a_refusal() {
        for (class, scope, code, expected) in [
            (OutcomeClass::Declined, OutcomeScope::MessageAtProvider, "400", true),
            (OutcomeClass::MessageRejected, OutcomeScope::Message, "554 5.6.0", true),
            (OutcomeClass::Declined, OutcomeScope::MessageAtProvider, "capability", false),
            (OutcomeClass::Declined, OutcomeScope::Recipient, "400", false),
            (OutcomeClass::RecipientRejected, OutcomeScope::Recipient, "550 5.1.1", false),
        ] {
            assert_eq!(refuses_message(&Verdict::new(class, scope, code, "")), expected, "{code}");
        }
    }
}
