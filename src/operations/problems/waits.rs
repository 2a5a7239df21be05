//! Decides which problem counts a chain's waiting emails: the one whose action would release them.

use std::collections::BTreeMap;

use postrider_email::{delivery::ProviderName, message::MessageId};
use postrider_monitoring::{
    problem::{Problem, ProblemCode, ProblemSubject},
    wording,
};

use super::{
    facts::WaitingEmails,
    judgment::{ChainState, JudgedChain, Judgment, is_impaired},
};
use crate::{
    providers::ProviderSummary,
    status::{ProviderAnswer, WaitCause},
};

/// The notes about waiting emails, by the key of the problem that includes them.
pub(super) struct WaitNotes(BTreeMap<String, WaitNote>);

/// What one problem says about waiting emails. The default says nothing.
#[derive(Clone, Default)]
pub(super) struct WaitNote {
    pub(super) count: u64,
    /// Why another provider does not take them instead.
    other: Option<String>,
    /// The chains whose waiting emails another problem tells of.
    pub(super) told_elsewhere: Vec<String>,
    /// The oldest email of each group that it counts.
    counted: Vec<MessageId>,
    replies: BTreeMap<ProviderName, String>,
    set_aside: Option<ProviderName>,
}

impl WaitNotes {
    pub(super) fn new(judgment: &Judgment<'_>) -> Self {
        let mut notes = Self(BTreeMap::new());
        for chain in &judgment.chains {
            notes.add_chain(judgment, chain);
        }
        notes
    }

    fn add_chain(&mut self, judgment: &Judgment<'_>, chain: &JudgedChain<'_>) {
        let name = chain.route.chain;
        let mut causes = Vec::from_iter(
            chain.route.providers().filter_map(|provider| Some((provider, judgment.cause_key(provider)?))),
        );
        let mut uncounted = judgment.facts.count_waiting(Some(name));
        let groups = judgment.facts.waiting().iter().filter(|_| chain.state != ChainState::NoProvider);
        for emails in groups.filter(|emails| emails.chain == name) {
            let cause_at = |provider: &ProviderSummary| {
                emails.answers.of(&provider.name).map_or(WaitCause::NotAccepted, |answer| answer.cause)
            };
            // A plan limit, a demotion or another email's sender is not why a provider has refused an email.
            let explains = |provider: &ProviderSummary| {
                if cause_at(provider) == WaitCause::RefusesSender {
                    true
                } else if is_impaired(provider) {
                    !provider.refuses_a_sender()
                } else {
                    !emails.has_set_aside(&provider.name)
                }
            };
            let relevant = causes.iter().filter(|(provider, _)| explains(provider));
            let Some((provider, key)) = relevant.min_by_key(|(provider, _)| cause_at(provider)) else { continue };
            self.note(key).add(&provider.name, emails);
            uncounted = uncounted.saturating_sub(emails.count);
            let others = causes.iter().filter(|(_, other)| other != key);
            others.for_each(|(_, other)| self.note(other).told_elsewhere.push(name.to_owned()));
        }

        // People see the causes of an outage in its place, so they count all emails. A fault comes first, since a
        // provider that is off or at a plan limit may be old news.
        causes.sort_by_key(|&(provider, _)| (provider.reached_limit().is_some(), !provider.is_on(), &provider.name));
        if matches!(chain.state, ChainState::NoProvider | ChainState::Stalled(_))
            && let Some(((_, first), others)) = causes.split_first()
        {
            self.note(first).count += uncounted;
            others.iter().for_each(|(_, key)| self.note(key).told_elsewhere.push(name.to_owned()));
        }
    }

    fn note(&mut self, key: &str) -> &mut WaitNote {
        self.0.entry(key.to_owned()).or_default()
    }

    pub(super) fn of(&self, code: ProblemCode, subject: &ProblemSubject) -> WaitNote {
        self.0.get(&subject.key(code)).cloned().unwrap_or_default()
    }

    /// The key of the problem that counts the oldest email of a lane among those that no provider takes.
    pub(super) fn counting(&self, oldest: MessageId) -> Option<String> {
        self.0.iter().find(|(_, note)| note.counted.contains(&oldest)).map(|(key, _)| key.clone())
    }

    /// The note of an outage of one chain, or of all. It leaves out the emails that the problem of a provider explains.
    pub(super) fn of_outage(&self, judgment: &Judgment<'_>, chain: Option<&str>) -> WaitNote {
        let mut note = WaitNote::default();
        let mut explained = 0;
        for emails in judgment.facts.waiting().iter().filter(|emails| chain.is_none_or(|chain| emails.chain == chain)) {
            note.add_replies(emails);
            explained += self.counting(emails.oldest).map_or(0, |_| emails.count);
        }
        WaitNote { count: judgment.facts.count_waiting(chain).saturating_sub(explained), ..note }
    }
}

impl WaitNote {
    fn add(&mut self, provider: &str, emails: &WaitingEmails) {
        let other = emails.answers.answers.iter().find(|answer| answer.provider.as_str() != provider);
        let bound = emails.answers.bound_to.as_ref();
        let hold = bound.map(|only| format!("HOLD allows no other provider after an unknown outcome at {only}"));
        self.other = self.other.take().or(hold).or(other.map(ProviderAnswer::brief));
        self.count += emails.count;
        self.counted.push(emails.oldest);
        self.add_replies(emails);
    }

    fn add_replies(&mut self, emails: &WaitingEmails) {
        for answer @ ProviderAnswer { provider, reply, .. } in &emails.answers.answers {
            if !reply.is_empty() {
                self.replies.entry(provider.clone()).or_insert_with(|| reply.clone());
            }
            self.set_aside = self.set_aside.take().or(answer.is_set_aside().then(|| provider.clone()));
        }
    }

    /// Such as "3 emails wait"; `None` if none does.
    pub(super) fn count_text(&self) -> Option<String> {
        let verb = if self.count == 1 { "waits" } else { "wait" };
        (self.count > 0).then(|| format!("{} {verb}", wording::count(self.count, "email")))
    }

    /// Adds the waiting emails to the problem of a provider. Their number leads its effect.
    pub(super) fn apply(self, problem: Problem) -> Problem {
        let why = self.other.as_deref().unwrap_or("no other provider can take over");
        let count = self.count_text().map(|count| format!("{count}, since {why}. ")).unwrap_or_default();
        let detail = format!("{count}{}", problem.detail).trim_end().to_owned();
        self.quote(Problem { detail, ..problem })
    }

    /// Adds the replies to the waiting emails, and how to have a provider that is set aside asked again.
    pub(super) fn quote(mut self, mut problem: Problem) -> Problem {
        let own = problem.subject.provider.as_deref().map(ProviderName::new);
        if let Some(own) = own.as_ref().filter(|_| !problem.reply.is_empty()) {
            self.replies.entry(own.clone()).or_insert(problem.reply);
        }
        let is_only_own = self.replies.keys().eq(&own);
        let lines = self
            .replies
            .iter()
            .map(|(name, reply)| if is_only_own { reply.clone() } else { format!("{name}: {reply}") });
        problem.reply = Vec::from_iter(lines).join("\n");
        // The problem of a provider that refuses a sender names this command already.
        if let Some(provider) = self.set_aside.filter(|provider| own.as_ref() != Some(provider)) {
            let command =
                format!("`postrider providers set {provider} on` offers the waiting emails to {provider} again.");
            problem.next_step = format!("{} {command}", problem.next_step).into();
        }
        problem
    }
}
