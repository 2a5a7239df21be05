//! Finds providers that are unavailable, slow, fail often, or report many bounces.

use postrider_email::{
    delivery::{ProviderName, Status, StepResult},
    message::ClientId,
};
use postrider_monitoring::{
    problem::{AffectedMessages, Problem, ProblemCode, ProblemSubject, Severity},
    wording,
};
use postrider_shared_health::{Assessment, Condition, DemotionScope, FailureKind};
use postrider_store::{DeliveryFilter, Filter, RecentBounces, Statistics, StoreError};
use time::{Duration, OffsetDateTime};

use super::{Snapshot, command, correct_rejection, diagnosis::Diagnosis, effects::is_likely_to_fail, with_delivery};
use crate::{
    operator::Operator,
    providers::{ProviderLabel, ProviderView},
    routes::Assumption,
};

/// A provider is slow if its median attempt takes longer than this.
const SLOW_MEDIAN: Duration = Duration::seconds(10);
/// A slow median is reported only if it is based on at least this many attempts.
const MIN_ATTEMPTS_FOR_MEDIAN: u64 = 5;

/// The window for the failure rate, in minutes. A slow median must also be this recent.
pub(super) const RECENT_MINUTES: usize = 5;
/// A failure rate is reported only if at least this many attempts have failed in the window.
const MANY_FAILURES: u64 = 20;
/// An available provider is reported if at least this percentage of its attempts has failed.
const FAILURE_PERCENT: u64 = 20;

/// A client's bounces are reported only if there are at least this many in an hour.
const MANY_BOUNCES: u32 = 20;
/// A client is reported if its bounces reach this percentage of its delivery events. If the provider reports only
/// bounces, the percentage refers to the number of emails that the provider has sent.
const BOUNCE_PERCENT: u64 = 5;

/// The problems about the state of providers. One that says more about a provider comes first.
pub const PROVIDER_CODES: [ProblemCode; 14] = [
    ProblemCode::ProviderOff,
    ProblemCode::ProviderFailing,
    ProblemCode::ProviderDemoted,
    ProblemCode::ProviderMonthlyLimit,
    ProblemCode::ProviderDailyLimit,
    ProblemCode::ProviderHourlyLimit,
    ProblemCode::ProviderSlow,
    ProblemCode::SenderDomainMissing,
    ProblemCode::EmailsWithoutBackup,
    ProblemCode::TestSenderNotValidated,
    ProblemCode::MappingMissing,
    ProblemCode::EventsRefused,
    ProblemCode::EventsMissing,
    ProblemCode::NoSecondProvider,
];

/// The problem that says most about the state of a provider.
pub fn of_provider<'a>(problems: &'a [Problem], name: &str) -> Option<&'a Problem> {
    let own = problems.iter().filter(|problem| problem.subject.provider.as_deref() == Some(name));
    let ranked =
        own.filter_map(|problem| Some((PROVIDER_CODES.iter().position(|code| *code == problem.code)?, problem)));
    ranked.min_by_key(|(rank, _)| *rank).map(|(_, problem)| problem)
}

/// Returns a problem for each provider that is off or does not work.
pub(super) fn impaired(snapshot: &Snapshot) -> Vec<Problem> {
    use ProviderLabel::{AtLimit, Available, Demoted, PartlyDemoted, Untested};
    // Demotions and plan limits are problems of their own.
    let impaired = snapshot
        .providers
        .iter()
        .filter(|view| !matches!(view.label, Available | Untested | Demoted | PartlyDemoted | AtLimit(_)));
    let impaired =
        impaired.filter(|view| !has_recovered(view.label, &view.provider.assessment, view.provider.check, view.since));
    let impaired = impaired.filter(|view| !refuses_only_lacking_domains(view));
    impaired.map(|view| impaired_provider(snapshot, view)).collect()
}

/// The problems of [`lacking_domains`] then say it all. They must not supersede the provider's problem in general, or
/// the end of an outage would go untold.
fn refuses_only_lacking_domains(ProviderView { provider, label, .. }: &ProviderView) -> bool {
    let is_lacking = |domain| provider.evidence.lacking_domains.contains(domain);
    let refused = &provider.refused_domains;
    *label == ProviderLabel::PartlyAvailable && !refused.is_empty() && refused.iter().all(is_lacking)
}

/// Removes the reports of [refused processes](Problem::refused_process) if the provider serves no other process either.
/// Its own problem then says more.
pub(super) fn confirm_refused_processes(snapshot: &Snapshot, reported: &mut Vec<Problem>) {
    reported.retain(|problem| {
        let serves_others = snapshot.providers.iter().any(|view| view.provider.serves_others(problem, snapshot.now));
        problem.code != ProblemCode::ProviderFailing || serves_others
    });
}

/// Completes the warnings of processes about a provider whose emails are rerouted, with its reply to the example.
/// Removes them while the provider has a problem of its own, which says more.
pub(super) async fn explain_reroutes(
    operator: &Operator,
    snapshot: &Snapshot,
    reported: &mut Vec<Problem>,
) -> Result<(), StoreError> {
    for view in &snapshot.providers {
        let name = &view.provider.name;
        let is_own = |problem: &Problem| {
            problem.code == ProblemCode::ManyAttemptsFailed && problem.subject.provider.as_ref() == Some(name)
        };
        let Some(index) = reported.iter().position(is_own) else { continue };
        if view.problem().is_some() {
            reported.remove(index);
        } else if let Some(example) = reported[index].example {
            let mut attempts = operator.store.checks.failed_attempts_of(name, &[example.as_uuid()]).await?;
            reported[index].reply = attempts.pop().map(|first| first.reply).unwrap_or_default();
        }
    }
    Ok(())
}

/// Whether a provider with a half-open circuit (`Probing`) has accepted an email or had a check that did not fail since
/// it became unavailable. A backup provider gets no emails that would close its circuit, so otherwise its problem would
/// never end. The check of some accounts is always inconclusive.
fn has_recovered(
    label: ProviderLabel,
    assessment: &Assessment,
    check: Option<(OffsetDateTime, StepResult)>,
    unavailable_since: Option<OffsetDateTime>,
) -> bool {
    let answered_at = check.filter(|(_, result)| *result != StepResult::Failed).map(|(at, _)| at);
    let mut good_signs = assessment.worked_at.into_iter().chain(answered_at);
    let has_good_sign = unavailable_since.is_some_and(|since| good_signs.any(|at| at > since));
    label == ProviderLabel::Probing && assessment.condition != Condition::Failing && has_good_sign
}

/// Returns a warning for each sender domain that a provider in use lacks.
pub(super) fn lacking_domains(snapshot: &Snapshot, view: &ProviderView) -> Vec<Problem> {
    let ProviderView { provider, label, .. } = view;
    let name = &provider.name;
    let is_in_use = *label < ProviderLabel::Draining && !provider.chains.is_empty();
    let problems = provider.evidence.lacking_domains.iter().filter(|_| is_in_use).map(|domain| {
        let summary = format!("Provider {name} has no verified domain {domain}");
        let next_step = format!("Verify {domain} at the provider, or remove it from the settings.");
        let scope = DemotionScope { sender_domain: Some(domain.clone()), recipient_domain: None };
        let effects = snapshot.effects(view, &scope);
        Problem {
            subject: ProblemSubject { sender_domain: Some(domain.clone()), ..ProblemSubject::provider(name) },
            detail: snapshot.describe_effects(&effects, "emails from that domain", "cannot be sent"),
            ..Problem::new(ProblemCode::SenderDomainMissing, Severity::Warning, summary, next_step)
        }
    });
    problems.collect()
}

pub(super) fn slow_or_failing_often(snapshot: &Snapshot, last_hour: &Statistics) -> Vec<Problem> {
    let mut problems = Vec::new();
    for view in &snapshot.providers {
        let name = &view.provider.name;
        if let Some((since, median)) = slow_since(name, last_hour).filter(|_| view.problem().is_none()) {
            let detail = format!("Emails are delayed: the median attempt takes {}.", wording::duration(median));
            problems.push(Problem::slow_provider(name, since, detail));
        }
        let is_in_use = view.provider.availability.unavailable.is_none() && view.label != ProviderLabel::Probing;
        if is_in_use && !is_backup_without_fault(snapshot, view) {
            problems.extend(high_failure_rate(snapshot, name, last_hour));
        }
    }
    problems
}

/// A backup is offered the emails that it refuses several times in an outage, so their share says nothing about it.
/// `waits.rs` tells of those emails.
fn is_backup_without_fault(snapshot: &Snapshot, ProviderView { provider, .. }: &ProviderView) -> bool {
    let recent = snapshot.now - Duration::MINUTE * RECENT_MINUTES as u32;
    let has_failed = provider.failed_email.is_some_and(|(kind, at)| kind != FailureKind::Refusal && at > recent);
    !has_failed && !snapshot.routes().iter().any(|route| route.begins_with(&provider.name))
}

/// Completes the problems of slow providers. Draining is suggested only if each of the provider's chains has another
/// one that works and is not slow, and still sends. Otherwise it would stop or delay the emails.
pub(super) fn advise_on_slow(snapshot: &Snapshot, problems: &mut [Problem]) {
    let is_slow = |name: &String| {
        problems.iter().any(|one| one.code == ProblemCode::ProviderSlow && one.subject.provider.as_ref() == Some(name))
    };
    let mut drainable = Vec::new();
    for view in snapshot.providers.iter().filter(|view| is_slow(&view.provider.name)) {
        let name = &view.provider.name;
        let can_be_drained = snapshot.routes().iter().filter(|route| route.contains(name)).all(|route| {
            let others = route.assuming(&[name], Assumption::IsOff).senders(&DemotionScope::default());
            others.is_some_and(|others| others.are_ready() && !others.flow.all().iter().any(is_slow))
                && !problems.iter().any(|problem| problem.stops(route.chain))
        });
        drainable.extend(can_be_drained.then_some(name));
    }
    for problem in problems.iter_mut().filter(|problem| problem.code == ProblemCode::ProviderSlow) {
        let Some(name) = &problem.subject.provider else { continue };
        problem.next_step = if drainable.contains(&name) {
            format!(
                "If this lasts, drain it, so that emails go elsewhere. `postrider providers set {name} drain` does that."
            ).into()
        } else {
            "Check its status page. Leave it on: no other provider is known to be faster.".into()
        };
        let in_process = Filter { statuses: vec![Status::InProcess], ..Filter::default() };
        problem.messages = Some(AffectedMessages::matching(in_process));
    }
}

pub(super) async fn many_bounces(operator: &Operator, last_hour: &Statistics) -> Result<Vec<Problem>, StoreError> {
    let bounces = operator.store.events.recent_bounces(MANY_BOUNCES).await?;
    Ok(bounces.iter().filter_map(|bounces| high_bounce_rate(bounces, last_hour)).collect())
}

fn impaired_provider(snapshot: &Snapshot, view: &ProviderView) -> Problem {
    let provider = &view.provider;
    let name = &provider.name;
    let may_send = view.fails_for_one_call();
    let cannot_send = provider.fails_for_all_senders && !may_send;
    let effects = snapshot.effects(view, &DemotionScope::default());
    let is_critical = effects.iter().any(|effect| stops_chain(view.label, cannot_send, effect.fallback));
    let severity = if is_critical { Severity::Critical } else { Severity::Warning };

    let settings = snapshot.settings.providers.get(name);
    let diagnosis = Diagnosis::of(view, settings);
    let emails = match view.label {
        ProviderLabel::PartlyAvailable if settings.is_none_or(|own| own.from.is_none()) => "emails from that address",
        label if may_send || label == ProviderLabel::Probing => "emails that it does not take",
        _ => "emails",
    };
    let details = effects.iter().map(|effect| {
        let detail = snapshot.describe_effects(std::slice::from_ref(effect), emails, diagnosis.without_fallback);
        let is_last = effect.fallback.is_some() && view.is_stopped() && effect.route.next_senders().is_none();
        if is_last { detail + " If that fails too, emails have to wait." } else { detail }
    });
    let mut detail = Vec::from_iter(details).join(" ");

    let (code, cause, next_step) = if matches!(view.label, ProviderLabel::Off | ProviderLabel::Draining) {
        if view.problem().is_some() {
            detail += &format!(" Provider {name} also {}.", diagnosis.cause);
        }
        let turn_on = format!("Turn it on when it may send again. `postrider providers set {name} on` does that.");
        (ProblemCode::ProviderOff, format!("is {} at an operator's request", view.label.text()), turn_on)
    } else {
        let test = if view.needs_test_email() {
            format!("`postrider providers test {name} --from SENDER --to RECIPIENT` sends a test email through it.")
        } else {
            format!("`postrider providers test {name}` tests the provider.")
        };
        let mut next_step = format!("{} {test}", diagnosis.action);
        // Only an application's email ends the refusal of a sender, and a backup may get none.
        if view.label == ProviderLabel::PartlyAvailable {
            next_step += &format!(" Once that passes, `postrider providers set {name} on` ends the warning.");
        }
        (ProblemCode::ProviderFailing, diagnosis.cause, next_step)
    };
    Problem {
        subject: ProblemSubject::provider(name),
        since: view.since,
        detail,
        reply: view.problem().map(|problem| problem.reply.clone()).unwrap_or_default(),
        ..Problem::new(code, severity, format!("Provider {name} {cause}"), next_step)
    }
}

/// Whether this provider's state leaves a chain unable to send. One that only throttles us, refuses a sender, or waits
/// for the call that shows whether it has recovered has no fault, and stops no chain.
fn stops_chain(label: ProviderLabel, cannot_send: bool, fallback: Option<ProviderLabel>) -> bool {
    match label {
        ProviderLabel::Off | ProviderLabel::Draining => fallback.is_none(),
        _ => cannot_send && is_likely_to_fail(fallback),
    }
}

/// Returns when the provider's current run of slow minutes began, and the median attempt duration in the latest slow
/// minute. Minutes without attempts are skipped, and so are those in which most failed: a timeout is no slow answer.
fn slow_since(provider: &str, last_hour: &Statistics) -> Option<(OffsetDateTime, std::time::Duration)> {
    let minutes = last_hour.providers.get(provider)?;
    // The index and the median of each slow minute, the latest first.
    let mut slow = Vec::new();
    for (index, minute) in minutes.iter().enumerate().rev() {
        let Some(median) = minute.percentile(50).filter(|_| minute.sent >= minute.failures) else { continue };
        // Fast calls end first, so a low median in the unfinished minute does not prove that the provider has
        // recovered.
        let is_complete = index + 1 < minutes.len();
        if median > SLOW_MEDIAN {
            slow.push((index, median));
        } else if is_complete {
            break;
        }
    }

    let &(latest, median) = slow.first()?;
    let &(first, _) = slow.last()?;
    let attempts: u64 = minutes[first..].iter().map(|minute| minute.sent + minute.failures).sum();
    let is_slow = latest + RECENT_MINUTES >= minutes.len() && attempts >= MIN_ATTEMPTS_FOR_MEDIAN;
    is_slow.then(|| (last_hour.start + last_hour.step * first as u32, median))
}

/// Reports a high bounce rate. Bounced messages keep the status `SUCCESS_SENT`, so no other problem shows them.
fn high_bounce_rate(bounces: &RecentBounces, last_hour: &Statistics) -> Option<Problem> {
    let RecentBounces { client, provider, count, events, reason, since, example } = bounces;
    let totals = last_hour.provider_totals(provider);
    if count * 100 < events.unwrap_or(totals.attempts - totals.failures) * BOUNCE_PERCENT {
        return None;
    }
    let period = match events {
        Some(events) => format!("among its last {} from this provider", wording::count(*events, "delivery event")),
        None => "in the last hour".to_owned(),
    };
    let reason = wording::label(reason.as_str()).to_lowercase();
    let filter = Filter { client: Some(ClientId::new(client)), ..with_delivery(provider, DeliveryFilter::Bounced) };
    let list = command("list", &AffectedMessages::matching(filter));
    let next_step = format!("Read the bounces, and correct what they name. {list} lists the emails.");
    let summary = format!("Many emails of client {client} bounce at provider {provider}");
    Some(Problem {
        subject: ProblemSubject { client: Some(client.clone()), ..ProblemSubject::provider(provider) },
        since: Some(*since),
        detail: format!(
            "{} {period}. Most frequent reason: {reason}. Those emails have not arrived.",
            wording::count(*count, "bounce")
        ),
        example: Some(*example),
        ..Problem::new(ProblemCode::ManyBounces, Severity::Warning, summary, next_step)
    })
}

/// Reports a high failure rate. The circuit breaker does not cover this: rejections and deferrals never open it.
fn high_failure_rate(snapshot: &Snapshot, provider: &str, last_hour: &Statistics) -> Option<Problem> {
    let recent = last_hour.providers.get(provider)?.iter().rev().take(RECENT_MINUTES);
    let failures: u64 = recent.clone().map(|minute| minute.failures).sum();
    let attempts: u64 = recent.map(|minute| minute.failures + minute.sent).sum();
    if failures < MANY_FAILURES || failures * 100 < attempts * FAILURE_PERCENT {
        return None;
    }
    let failed_provider = Some(ProviderName::new(provider));
    let messages = AffectedMessages::matching(Filter { failed_provider, ..Filter::default() });
    let summary = format!("Many attempts have failed at provider {provider}");
    let action = correct_rejection(&snapshot.settings, provider);
    let next_step = format!("{action}. {} lists them.", command("list", &messages));
    let [failures, attempts] = [failures, attempts].map(wording::number);
    Some(Problem {
        subject: ProblemSubject::provider(provider),
        detail: format!(
            "{failures} of {attempts} in the last {RECENT_MINUTES} minutes. Those emails were delayed, or have failed."
        ),
        messages: Some(messages),
        ..Problem::new(ProblemCode::ManyAttemptsFailed, Severity::Warning, summary, next_step)
    })
}

#[cfg(test)]
mod tests {
    use postrider_store::AttemptCounts;

    use super::*;

    /// The first slow minute. Each minute has a number of attempts, and their duration in seconds.
    fn first_slow_minute(minutes: &[(usize, u64)]) -> Option<i64> {
        let counts = minutes.iter().map(|&(attempts, seconds)| {
            let mut counts = AttemptCounts::default();
            (0..attempts).for_each(|_| counts.count_sent(std::time::Duration::from_secs(seconds)));
            counts
        });
        let statistics = Statistics {
            start: OffsetDateTime::UNIX_EPOCH,
            step: std::time::Duration::from_mins(1),
            now: OffsetDateTime::UNIX_EPOCH,
            accepted: Vec::new(),
            unfinished: Vec::new(),
            providers: [("relay".to_owned(), counts.collect())].into(),
        };
        slow_since("relay", &statistics).map(|(since, _)| since.unix_timestamp() / 60)
    }

    #[test]
    fn a_provider_is_slow_until_a_whole_minute_was_fast() {
        assert_eq!(first_slow_minute(&[(9, 1), (5, 18)]), Some(1));
        assert_eq!(first_slow_minute(&[(9, 1), (4, 18)]), None);
        assert_eq!(first_slow_minute(&[(3, 18), (0, 0), (2, 18), (1, 1)]), Some(0));
        assert_eq!(first_slow_minute(&[(9, 18), (1, 1), (0, 0)]), None);
    }

    #[test]
    fn a_half_open_provider_has_recovered_once_it_has_worked_again() {
        let since = OffsetDateTime::UNIX_EPOCH;
        for (label, condition, worked_at, expected) in [
            (ProviderLabel::Probing, Condition::Working, since + Duration::MINUTE, true),
            (ProviderLabel::Probing, Condition::Working, since - Duration::MINUTE, false),
            (ProviderLabel::Probing, Condition::Failing, since + Duration::MINUTE, false),
            (ProviderLabel::Unavailable, Condition::Working, since + Duration::MINUTE, false),
        ] {
            let assessment = Assessment { condition, worked_at: Some(worked_at), problem: None };
            assert_eq!(
                has_recovered(label, &assessment, None, Some(since)),
                expected,
                "{label:?} {condition:?} {worked_at}"
            );
        }
        let unknown = Assessment { condition: Condition::Unknown, worked_at: None, problem: None };
        for (result, expected) in [(StepResult::Inconclusive, true), (StepResult::Failed, false)] {
            let check = Some((since + Duration::MINUTE, result));
            assert_eq!(has_recovered(ProviderLabel::Probing, &unknown, check, Some(since)), expected);
        }
    }

    #[test]
    fn a_provider_is_critical_only_if_its_chain_sends_nothing() {
        use ProviderLabel::{
            Available, Draining, Failing, InCooldown, Off, PartlyAvailable, Probing, Unavailable, Untested,
        };
        for (label, cannot_send, fallback, expected) in [
            (Unavailable, true, None, true),
            (Failing, true, Some(Failing), true),
            (Unavailable, true, Some(Available), false),
            (Unavailable, true, Some(Untested), false),
            (Unavailable, true, Some(InCooldown), false),
            (InCooldown, false, None, false),
            (Probing, false, None, false),
            (PartlyAvailable, false, None, false),
            (Off, false, None, true),
            (Draining, false, Some(Available), false),
        ] {
            assert_eq!(stops_chain(label, cannot_send, fallback), expected, "{label:?} {fallback:?}");
        }
    }
}
