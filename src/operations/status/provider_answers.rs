//! Says why each provider does not take a waiting message. The registry has what keeps all emails from a provider, and
//! the message's history has what the chain has answered for this one. `waiting_for` and the problems both read it
//! here.

use postrider_email::delivery::{
    OutcomeScope, ProviderName, Skip, SkipEnd, SkipReason, UnavailableReason, text_after_code,
};
use postrider_shared_health::{registry::ProviderRegistry, skip_text};
use postrider_store::{HistoryKind, MessageStatus};
use time::OffsetDateTime;

/// The answers of the providers that may get a message.
pub(crate) struct ProviderAnswers {
    /// In the order of the chain. A provider against which nothing is known has no entry.
    answers: Vec<(ProviderName, Answer)>,
    /// The providers that are set aside for the message, each with its reply.
    pub(crate) set_aside: Vec<(ProviderName, String)>,
    /// Whether no provider takes the message.
    pub(crate) finds_no_provider: bool,
}

enum Answer {
    /// It gets only probes, because its calls fail.
    Failing,
    /// It gets no email at all, for the reason in this text.
    Unavailable(String),
    Skipped(Skip),
    /// It has not accepted the message at the last attempt, whose outcome had this scope.
    NotAccepted(Option<OutcomeScope>),
}

impl ProviderAnswers {
    pub(super) fn new(message: &MessageStatus, registry: &ProviderRegistry, now: OffsetDateTime) -> Self {
        // `bound_to` is the only provider that may be tried, because it may already have the message.
        let providers = match (&message.bound_to, registry.providers_of(&message.chain)) {
            (Some(only), _) => vec![only.clone()],
            (None, Some(all)) => all,
            // The settings of this process do not have the chain, so use the providers that the last round skipped.
            (None, None) => message.skipped.iter().map(|skip| skip.provider.clone()).collect(),
        };
        let mut answers = Vec::new();
        for provider in &providers {
            let answer = general_answer(provider, registry, now).or_else(|| recorded_answer(message, provider, now));
            answers.extend(answer.map(|answer| (provider.clone(), answer)));
        }
        // Without the chain's settings, only the history shows which of all providers belong to it.
        if !registry.has_chain(&message.chain) && answers.len() < providers.len() {
            answers.retain(|(provider, _)| recorded_answer(message, provider, now).is_some());
        }
        // If nothing but its own attempts has failed, the message only waits for its next round.
        if !is_blocked(message) && answers.iter().all(|(_, answer)| matches!(answer, Answer::NotAccepted(_))) {
            answers.clear();
        }
        let finds_no_provider = !answers.is_empty() && (is_blocked(message) || answers.len() == providers.len());
        let set_aside = message.skipped.iter().filter(|skip| skip.refusal().is_some());
        let set_aside = set_aside.map(|skip| (skip.provider.clone(), last_reply(message, &skip.provider))).collect();
        Self { answers, set_aside, finds_no_provider }
    }

    /// One clause for each provider. Those that are failing share the first.
    pub(crate) fn clauses(&self) -> Vec<String> {
        let mut failing = Vec::new();
        let mut others = Vec::new();
        for (provider, answer) in &self.answers {
            match answer {
                Answer::Failing => failing.push(provider.as_str()),
                Answer::Unavailable(text) => others.push(text.clone()),
                Answer::Skipped(skip) => others.push(skip_text(skip)),
                Answer::NotAccepted(Some(OutcomeScope::SenderDomain)) => {
                    others.push(format!("provider {provider} refuses its sender address"));
                }
                Answer::NotAccepted(_) => {
                    others.push(format!("provider {provider} did not accept it at the last attempt"));
                }
            }
        }
        failing_clause(&failing).into_iter().chain(others).collect()
    }

    /// Why the provider is unavailable to this message, although it takes others.
    pub(crate) fn unavailable_reason(&self, provider: &str) -> Option<&UnavailableReason> {
        match self.answers.iter().find(|(name, _)| name.as_str() == provider)? {
            (_, Answer::Skipped(Skip { reason: SkipReason::Unavailable(reason), .. })) => Some(reason),
            _ => None,
        }
    }
}

fn general_answer(provider: &ProviderName, registry: &ProviderRegistry, now: OffsetDateTime) -> Option<Answer> {
    if registry.is_failing(provider, now) {
        return Some(Answer::Failing);
    }
    registry.unavailable_text(provider, now).map(Answer::Unavailable)
}

/// The latest skip of the provider or attempt at it. A skip that came before an attempt is stored with that attempt.
fn recorded_answer(message: &MessageStatus, provider: &ProviderName, now: OffsetDateTime) -> Option<Answer> {
    if let Some(skip) = last_skip(&message.skipped, provider) {
        return current_skip(message, skip, now).map(Answer::Skipped);
    }
    for entry in message.events.iter().rev().take_while(|entry| entry.kind != HistoryKind::Retried) {
        if entry.class.is_some() && entry.provider.as_ref() == Some(provider) {
            return Some(Answer::NotAccepted(entry.scope));
        }
        if let Some(skip) = last_skip(&entry.skipped, provider) {
            return current_skip(message, skip, now).map(Answer::Skipped);
        }
    }
    None
}

fn last_reply(message: &MessageStatus, provider: &ProviderName) -> String {
    let attempt =
        message.events.iter().rfind(|entry| entry.class.is_some() && entry.provider.as_ref() == Some(provider));
    let Some(attempt) = attempt else { return String::new() };
    let code = attempt.code.as_deref().unwrap_or_default();
    let text = text_after_code(code, attempt.detail.as_deref().unwrap_or_default());
    format!("{code} {text}").trim().to_owned()
}

fn last_skip<'a>(skipped: &'a [Skip], provider: &ProviderName) -> Option<&'a Skip> {
    skipped.iter().rfind(|skip| skip.provider == *provider)
}

/// The skip, if its reason still applies or the message is still blocked.
fn current_skip(message: &MessageStatus, skip: &Skip, now: OffsetDateTime) -> Option<Skip> {
    if matches!(skip.reason, SkipReason::AskedLast(_)) {
        return None;
    }
    let applies = match skip.until {
        SkipEnd::At(until) | SkipEnd::AfterWait(until) | SkipEnd::AfterRefusal { until, .. } => now < until,
        // The registry would have reported any other such reason. It does not know what checks have found.
        SkipEnd::Unknown => skip.reason == SkipReason::Unavailable(UnavailableReason::Misconfigured),
        SkipEnd::Never => true,
    };
    if applies {
        return Some(skip.clone());
    }
    // A refusal stands until the provider has answered again.
    (is_blocked(message) || skip.refusal().is_some()).then(|| Skip { until: SkipEnd::Unknown, ..skip.clone() })
}

/// Whether a queued message waits for a provider, and so has no due time.
fn is_blocked(message: &MessageStatus) -> bool {
    message.due_at.is_none() && message.content_fault.is_none()
}

fn failing_clause(providers: &[&str]) -> Option<String> {
    Some(match providers.split_last()? {
        (only, []) => format!("provider {only} is failing"),
        (last, others) => format!("providers {} and {last} are failing", others.join(", ")),
    })
}
