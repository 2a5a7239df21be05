//! Decides which problem tells of a chain's waiting emails, and words what it says about them.

use std::collections::BTreeMap;

use postrider_email::{delivery::ProviderName, message::MessageId};
use postrider_monitoring::{
    problem::{ProblemCode, ProblemSubject},
    wording,
};

use super::{
    facts::WaitingEmails,
    judgment::{Judgment, Verdict},
};

/// How many reasons a problem names for the emails of one chain.
const MAX_REASONS: usize = 5;

/// The notes about waiting emails, by the key of the problem that includes them.
pub(super) struct WaitNotes(BTreeMap<String, WaitNote>);

/// What one problem says about waiting emails. The default says nothing.
#[derive(Clone, Default)]
pub(super) struct WaitNote {
    /// How many messages wait in an outage.
    messages: u64,
    /// For each chain, why no provider takes some of its emails.
    sentences: Vec<String>,
    /// The oldest email of each group that the sentences count.
    counted: Vec<MessageId>,
    /// A provider that is set aside for them, and its reply.
    refusal: Option<(ProviderName, String)>,
}

impl WaitNotes {
    /// In a chain that sends other emails, the problem of its first provider that has one says why some wait. An outage
    /// says so only if a provider is set aside, since its repair is not noticed.
    pub(super) fn new(judgment: &Judgment<'_>) -> Self {
        let mut notes: BTreeMap<String, WaitNote> = BTreeMap::new();
        for chain in &judgment.chains {
            let name = chain.route.chain;
            let cause = chain.route.views().find_map(|view| judgment.cause_key(view));
            // People see the causes of such an outage in its place, so the first has its number too.
            if let Some(cause) = cause.clone().filter(|_| chain.verdict == Verdict::NoProvider) {
                notes.entry(cause).or_default().messages += judgment.facts.count_waiting(Some(name));
            }
            let groups = Vec::from_iter(judgment.facts.waiting().iter().filter(|emails| emails.chain == name));
            let refusal = groups.iter().find_map(|emails| emails.answers.set_aside.first());
            let key = if chain.verdict.is_outage() {
                refusal.map(|_| judgment.outage_subject(chain).key(ProblemCode::NothingSent))
            } else {
                cause.filter(|_| !groups.is_empty())
            };
            let Some(key) = key else { continue };
            let note = notes.entry(key).or_default();
            note.sentences.push(reasons(name, &groups));
            note.counted.extend(groups.iter().map(|emails| emails.oldest));
            note.refusal = note.refusal.take().or_else(|| refusal.cloned());
        }
        Self(notes)
    }

    pub(super) fn of(&self, code: ProblemCode, subject: &ProblemSubject) -> WaitNote {
        self.0.get(&subject.key(code)).cloned().unwrap_or_default()
    }

    /// The key of the problem that counts the oldest email of a lane among those that no provider takes.
    pub(super) fn counting(&self, oldest: MessageId) -> Option<String> {
        self.0.iter().find(|(_, note)| note.counted.contains(&oldest)).map(|(key, _)| key.clone())
    }

    /// The note of an outage in which so many messages wait.
    pub(super) fn of_outage(&self, subject: &ProblemSubject, messages: u64) -> WaitNote {
        WaitNote { messages, ..self.of(ProblemCode::NothingSent, subject) }
    }
}

impl WaitNote {
    /// The problem's own detail, and then what waits.
    pub(super) fn detail(&self, own: &str) -> String {
        let mut sentences = vec![own.to_owned()];
        if self.messages > 0 {
            sentences.push(format!("{} waiting.", wording::count(self.messages, "message")));
        }
        sentences.extend_from_slice(&self.sentences);
        sentences.join(" ")
    }

    /// Quotes the provider that is set aside.
    pub(super) fn reply(&self) -> String {
        let quote =
            self.refusal.as_ref().map(|(provider, reply)| format!("{provider}: {}", reply.trim_end_matches('.')));
        quote.unwrap_or_default()
    }

    /// Like [`Self::reply`], for the problem of a provider that has a reply of its own.
    pub(super) fn reply_before(&self, provider: &str, own: &str) -> String {
        match &self.refusal {
            None => own.to_owned(),
            Some((set_aside, _)) if set_aside.as_str() == provider || own.is_empty() => self.reply(),
            Some(_) => format!("{}; {provider}: {own}", self.reply()),
        }
    }

    /// The problem's own next step, and then how to have the provider that is set aside asked again.
    pub(super) fn next_step(&self, own: &str) -> String {
        let Some((provider, _)) = &self.refusal else { return own.to_owned() };
        format!(
            "{own} If you repair {provider} instead, `postrider providers set {provider} on` offers it the waiting \
             emails immediately."
        )
    }
}

fn reasons(chain: &str, groups: &[&WaitingEmails]) -> String {
    let mut reasons = Vec::new();
    for reason in groups.iter().flat_map(|emails| emails.answers.clauses()) {
        if reasons.len() < MAX_REASONS && !reasons.contains(&reason) {
            reasons.push(reason);
        }
    }
    let emails = wording::count(groups.iter().map(|emails| emails.count).sum(), "email");
    format!("No provider takes {emails} of chain {chain}: {}.", reasons.join("; "))
}
