//! Logs when a provider refuses a message.
//!
//! The history of each message has every refusal. The log has at most one per code and hour, so that operators notice a
//! provider that refuses everything.

use std::{collections::HashSet, num::NonZeroU32};

use governor::{DefaultKeyedRateLimiter, Quota, RateLimiter};

use crate::{
    delivery::{Outcome, OutcomeClass, OutcomeScope, ProviderName, ProviderSignal, Verdict},
    eml,
    message::{Email, Message, header_section},
};

const LINES: Quota = Quota::per_hour(NonZeroU32::MIN);

/// How many codes are tracked. A provider that uses a different code for each message must not fill the log and the
/// memory.
const MAX_CODES: usize = 50;

/// How many words of the provider's answer are logged, and how long each may be.
const MAX_WORDS: usize = 40;
const LONGEST_WORD: usize = 40;

/// The codes of one provider that were logged lately.
pub(super) struct RefusalLog(DefaultKeyedRateLimiter<String>);

impl RefusalLog {
    pub(super) fn new() -> Self {
        Self(RateLimiter::keyed(LINES))
    }

    /// Logs a refusal, unless its code was logged lately.
    pub(super) fn record(&self, provider: &ProviderName, message: &Message, outcome: &Outcome) {
        let is_unclear = outcome.signal == ProviderSignal::Refusing;
        let mut verdicts = outcome.verdicts.iter().map(|(_, verdict)| verdict);
        let Some(verdict) = verdicts.find(|verdict| is_unclear || refuses_message(verdict)) else { return };
        if !self.is_due(&verdict.code) {
            return;
        }
        tracing::warn!(
            provider = provider.as_str(),
            code = verdict.code,
            said = without_content(&verdict.detail, &message.email),
            message_id = %message.id,
            "provider refused a message"
        );
    }

    fn is_due(&self, code: &str) -> bool {
        if self.0.len() >= MAX_CODES {
            self.0.retain_recent();
        }
        self.0.len() < MAX_CODES && self.0.check_key(&code.to_owned()).is_ok()
    }
}

/// Whether the provider refused the message itself, not a recipient. A code that does not start with a digit is our
/// own: the provider did not answer.
fn refuses_message(verdict: &Verdict) -> bool {
    let is_about_message = match verdict.class {
        OutcomeClass::MessageRejected => true,
        OutcomeClass::Declined => verdict.scope == OutcomeScope::MessageAtProvider,
        _ => false,
    };
    is_about_message && verdict.code.starts_with(|c: char| c.is_ascii_digit())
}

/// Removes the email's content from the provider's answer. It masks addresses, every word of a single-line value such
/// as the subject, any three words in a row from a body, and any word from a body that is not all lowercase letters.
/// The headers of a MIME original count as a body.
fn without_content(said: &str, email: &Email) -> String {
    let headers =
        email.original().map(|original| String::from_utf8_lossy(header_section::of(&original.mime)).into_owned());
    let preview = email.original().map(|_| eml::preview(email));
    let email = preview.as_ref().unwrap_or(email);
    let said: Vec<&str> = words(said).take(MAX_WORDS).collect();
    let mut content: HashSet<&str> = lines(email).flat_map(words).collect();
    let mut in_a_row = HashSet::new();
    let (asked, asked_in_a_row) = (said.iter().copied().collect::<HashSet<_>>(), rows(&said).collect::<HashSet<_>>());
    for body in [&email.text, &email.html, &headers].into_iter().flatten() {
        let mut row = [""; 3];
        for word in words(body) {
            row = [row[1], row[2], word];
            if asked.contains(word) && !word.bytes().all(|byte| byte.is_ascii_lowercase()) {
                content.insert(word);
            }
            if asked_in_a_row.contains(&row) {
                in_a_row.insert(row);
            }
        }
    }
    let is_hidden = |word: &str| word.contains('@') || word.len() > LONGEST_WORD || content.contains(word);
    let mut kept: Vec<&str> = said.iter().map(|&word| if is_hidden(word) { "…" } else { word }).collect();
    for (at, row) in rows(&said).enumerate().filter(|(_, row)| in_a_row.contains(row)) {
        kept[at..at + row.len()].fill("…");
    }
    kept.dedup_by(|next, before| *next == "…" && *before == "…");
    kept.join(" ")
}

/// The single-line values of an email.
fn lines(email: &Email) -> impl Iterator<Item = &str> {
    let mailboxes = email.recipients().map(|(_, mailbox)| mailbox).chain(&email.reply_to).chain([&email.from]);
    let mailboxes = mailboxes.flat_map(|mailbox| [Some(mailbox.address.as_str()), mailbox.name.as_deref()]).flatten();
    let headers = email.headers.iter().map(|header| header.value.as_str());
    let files = email.attachments.iter().map(|file| file.filename.as_str());
    let labels = email.tags.iter().chain(email.metadata.values()).map(String::as_str);
    mailboxes.chain(headers).chain(files).chain(labels).chain([email.subject.as_str()])
}

fn words(text: &str) -> impl Iterator<Item = &str> {
    let is_of_word = |c: char| c.is_alphanumeric() || "@._-+%".contains(c);
    text.split(move |c| !is_of_word(c)).map(|word| word.trim_matches(['.', '-', '_'])).filter(|word| !word.is_empty())
}

fn rows<'a>(words: &[&'a str]) -> impl Iterator<Item = [&'a str; 3]> {
    words.windows(3).map(|row| [row[0], row[1], row[2]])
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::chain::test_support;

    #[test]
    fn content_of_the_email_is_hidden() {
        let mut email = test_support::message(1).email;
        email.text = Some("Dear Ada, your loan was refused. The code is 4711.".into());
        for (said, expected) in [
            ("Property 'stream' is not allowed: use \"channel\"", "Property stream is not allowed use channel"),
            ("'reader0@example.net' is on no list", "… is on no list"),
            ("the subject \"Your order\" has a word too many", "the subject … has a word too many"),
            (r#"{"error":"template","text":"Dear Ada, your loan was refused. The code"}"#, "error template text …"),
            ("line 3: 4711 is no name", "line 3 … is no name"),
            ("your message was refused", "your message was refused"),
        ] {
            assert_eq!(without_content(said, &email), expected);
        }
        assert_eq!(words(&without_content(&"no ".repeat(500), &email)).count(), MAX_WORDS);
    }

    #[test]
    fn content_of_an_original_is_hidden() {
        let mime = b"Received: by Host-7\r\nContent-Transfer-Encoding: base64\r\n\r\nVGhlIGNvZGUgaXMgNDcxMS4=\r\n";
        let email = test_support::mime_message(mime).email;
        assert_eq!(without_content("bad hop Host-7 or number 4711 here", &email), "bad hop … or number … here");
    }

    #[test]
    fn each_code_is_logged_once_and_the_number_of_codes_is_limited() {
        let refusals = RefusalLog::new();
        assert_eq!(["400", "400", "422 too_long"].map(|code| refusals.is_due(code)), [true, false, true]);
        assert!((0..10 * MAX_CODES).filter(|n| refusals.is_due(&n.to_string())).count() < MAX_CODES);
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
