//! Decides which emails of a client are sensitive because the operator's settings say so.

use postrider_config as config;
use postrider_primitives::letter_case::fold;

use crate::message::BlanketMark;

#[derive(Clone, Debug, Default)]
pub struct SensitiveRule {
    covers_all: bool,
    /// The phrases of `sensitive_subjects`, each as it is written and [`normalized`].
    phrases: Vec<(String, String)>,
}

impl SensitiveRule {
    pub(super) fn new(client: &config::Client) -> Self {
        let phrases = client.sensitive_subjects.iter().map(|phrase| (phrase.clone(), normalized(phrase))).collect();
        Self { covers_all: client.sensitive, phrases }
    }

    /// The name of the client's setting that marks an email with this decoded subject, if one does.
    pub fn setting_for(&self, subject: &str) -> Option<&'static str> {
        if self.covers_all {
            return Some("sensitive");
        }
        self.phrase_in(subject).map(|_| "sensitive_subjects")
    }

    /// The mark of an email with this decoded subject, if only the setting `sensitive` covers it.
    pub fn blanket_mark(&self, subject: &str) -> Option<BlanketMark> {
        let mark = if self.phrases.is_empty() { BlanketMark::WithoutPhrases } else { BlanketMark::BesidePhrases };
        (self.covers_all && self.phrase_in(subject).is_none()).then_some(mark)
    }

    /// The first of the client's phrases that this decoded subject contains.
    pub fn phrase_in(&self, subject: &str) -> Option<&str> {
        let subject = (!self.phrases.is_empty()).then(|| normalized(subject))?;
        self.phrases.iter().find(|(_, phrase)| subject.contains(phrase)).map(|(written, _)| written.as_str())
    }
}

/// Folds the letter case. Also leaves one space between words, since a folded header can have several.
fn normalized(text: &str) -> String {
    fold(text).split_whitespace().collect::<Vec<_>>().join(" ")
}
