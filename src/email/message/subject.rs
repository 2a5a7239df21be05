//! Decides what the help desk and operators see of a subject, which may hold a one-time code.

use std::time::Duration;

use time::OffsetDateTime;

/// How long the words of a subject are masked. A code has expired by then, and an invoice is searched for.
const MASKED_FOR: Duration = Duration::from_hours(24);

/// What stands for a masked word. `store/refused_emails/list.sql` depends on it, and on the text of a hidden subject.
const MASK: &str = "****";

/// How much of a subject is shown and searched.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub enum SubjectPrivacy {
    #[default]
    Shown,
    /// Only its client's setting `sensitive` marks the email, which may as well be an invoice.
    Masked,
    /// Its request or a phrase marks it.
    Hidden,
}

impl SubjectPrivacy {
    /// For a stored email that was first due at `due_at`.
    pub fn new(is_sensitive: bool, has_blanket_mark: bool, due_at: OffsetDateTime, now: OffsetDateTime) -> Self {
        match (is_sensitive, has_blanket_mark) {
            (true, false) => Self::Hidden,
            (true, true) if now - due_at < MASKED_FOR => Self::Masked,
            _ => Self::Shown,
        }
    }

    /// For an email that its request marks as sensitive, or does not.
    pub fn of_request(is_sensitive: bool) -> Self {
        if is_sensitive { Self::Hidden } else { Self::Shown }
    }

    /// What is shown for a subject. `kind` stands in for a hidden one: the phrase that it has, or the document type.
    pub fn show(self, subject: &str, kind: Option<&str>) -> String {
        match (self, kind) {
            (Self::Shown, _) => subject.to_owned(),
            (Self::Masked, _) => mask(subject),
            (Self::Hidden, Some(kind)) => format!("(hidden: {kind})"),
            (Self::Hidden, None) => "(hidden)".to_owned(),
        }
    }
}

/// Whether this text stands in for a hidden subject. A refusal stores only what is shown.
pub fn is_hidden_subject(shown: &str) -> bool {
    shown == "(hidden)" || shown.starts_with("(hidden: ")
}

/// Replaces each run of ASCII letters and of digits in any script that has a digit or two capitals. Other letters end a
/// run, since a subject in Chinese has no spaces and would be masked as a whole.
fn mask(subject: &str) -> String {
    let is_in_run = |character: &char| character.is_ascii_alphabetic() || character.is_numeric();
    let characters = Vec::from_iter(subject.chars());
    let runs = characters.chunk_by(|one, next| is_in_run(one) && is_in_run(next)).map(|run| {
        let may_be_code =
            run.iter().any(|c| c.is_numeric()) || run.iter().filter(|c| c.is_ascii_uppercase()).count() > 1;
        if may_be_code { MASK.to_owned() } else { String::from_iter(run) }
    });
    runs.collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_word_with_a_digit_or_two_capitals_is_masked() {
        for (subject, expected) in [
            ("482913 is your verification code", "**** is your verification code"),
            ("Your code: KXWQPZ", "Your code: ****"),
            ("K7X 9QP, or K7X-9QP", "**** ****, or ****-****"),
            ("482.913 or 48 29 13", "****.**** or **** **** ****"),
            ("a1b2 or aBcDef", "**** or ****"),
            ("您的验证码是K7X9QP，5分钟内有效", "您的验证码是****，****分钟内有效"),
            ("验证码４８２９１３。 ٤٨٢٩١٣", "验证码****。 ****"),
            ("Grüße: A reset of your password", "Grüße: A reset of your password"),
            ("", ""),
        ] {
            assert_eq!(SubjectPrivacy::Masked.show(subject, None), expected);
        }
    }
}
