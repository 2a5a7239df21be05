//! Words the problems of providers that are near a limit of their plan.

use postrider_email::message::Priority;
use postrider_monitoring::{
    problem::{Problem, ProblemSubject, RELOAD, Severity},
    wording,
};
use postrider_primitives::rfc3339;
use postrider_shared_health::{DemotionScope, LimitUsage};

use super::{
    facts::Facts,
    judgment::{Judgment, LimitState, limit_code},
    waits::WaitNotes,
};
use crate::providers::ProviderView;

/// One problem for each limit, from the point where `BULK` stops until its period ends. Reaching the limit changes only
/// its text, so that there is no second notice.
pub(super) fn find(judgment: &Judgment<'_>, notes: &WaitNotes) -> Vec<Problem> {
    let mut problems = Vec::new();
    for view in &judgment.facts.providers {
        problems.extend(view.provider.limits.iter().rev().filter_map(|usage| problem(judgment, notes, view, usage)));
    }
    problems
}

fn problem(judgment: &Judgment<'_>, notes: &WaitNotes, view: &ProviderView, usage: &LimitUsage) -> Option<Problem> {
    let name = &view.provider.name;
    let setting = format!("`providers.{name}.{}`", usage.period.setting());
    let raise = format!("If its plan allows more, raise {setting}, {RELOAD}.");
    let (severity, detail, next_step) = match judgment.limit_state(view, usage)? {
        LimitState::Near => (Severity::Warning, fate_of_further(judgment, view, usage), raise),
        LimitState::HoldsForMonth => (Severity::Critical, fate_of_waiting(usage, judgment.facts), raise),
        LimitState::HoldsAtReserve(severity) => {
            let release = format!(
                "To release them, raise {setting} or the first provider's limit if the plan allows more, {RELOAD}. \
                 Or turn off the providers before {name}, so that they may use the reserve."
            );
            (severity, fate_at_reserve(usage), release)
        }
    };
    let [used, limit] = [usage.recipients, usage.limit].map(wording::number);
    let summary = format!("Provider {name} has used {used} of its {} limit of {limit}", usage.period.adjective());
    let code = limit_code(usage.period);
    let subject = ProblemSubject::provider(name);
    let note = notes.of(code, &subject);
    Some(Problem {
        subject,
        detail: note.detail(&detail),
        reply: note.reply(),
        ..Problem::new(code, severity, summary, note.next_step(&next_step))
    })
}

fn fate_of_further(judgment: &Judgment<'_>, view: &ProviderView, usage: &LimitUsage) -> String {
    let reset = rfc3339::rounded_up(usage.resets_at);
    if usage.is_reached() {
        let effects = judgment.effects(view, &DemotionScope::default());
        return format!("It gets no emails until {reset}. {}", judgment.describe_effects(&effects, "they", "wait"));
    }
    let name = &view.provider.name;
    let chains = judgment.chains_with(name);
    let mut sentences = Vec::new();
    for chain in chains.iter().filter(|chain| chain.flow.main().contains(name)) {
        let Some(remaining) = chain.remaining else { continue };
        let in_chain =
            if judgment.chains.len() > 1 { format!("in chain {}, ", chain.route.chain) } else { String::new() };
        sentences
            .push(wording::capitalized(&format!("{in_chain}after {} more, emails wait.", wording::number(remaining))));
    }
    sentences.push(if chains.iter().any(|chain| chain.flow.senders.contains_key(&Priority::Bulk)) {
        format!("It gets no BULK emails until {reset}. They wait unless another provider takes them.")
    } else {
        format!("Until {reset}, it has only its reserve left.")
    });
    sentences.join(" ")
}

fn fate_of_waiting(usage: &LimitUsage, facts: &Facts) -> String {
    let emails = if usage.is_reached() { "Emails" } else { "BULK emails, or emails with many recipients," };
    let reset = rfc3339::rounded_up(usage.resets_at);
    let longest_wait = wording::duration(facts.settings.retry.longest_wait);
    format!(
        "{emails} wait for its next month, which begins at {reset}, unless another provider takes them. An email that \
         was never tried is sent then, however late, if it has not expired. One that was tried fails after {longest_wait}."
    )
}

fn fate_at_reserve(usage: &LimitUsage) -> String {
    let reset = rfc3339::rounded_up(usage.resets_at);
    format!(
        "Until {reset}, the rest is its reserve for marked emails and for outages. Other emails wait for the first provider."
    )
}
