//! Words the problems of providers that are unavailable, slow, fail often, or report many bounces.

use postrider_email::{
    delivery::{ProviderName, Status},
    message::{ClientId, EmailAddress},
};
use postrider_monitoring::{
    problem::{AffectedMessages, Problem, ProblemCode, ProblemSubject, Severity},
    wording,
};
use postrider_shared_health::{DemotionScope, FailureKind, HashedSender};
use postrider_store::{DeliveryFilter, Filter, RecentBounces, Statistics, Store, StoreError};
use time::Duration;

use super::{
    command, correct_rejection,
    diagnosis::Diagnosis,
    effects::{ChainEffect, WAIT},
    facts::Facts,
    judgment::{Judgment, RECENT_MINUTES, Slowness, is_impaired, slowness},
    waits::WaitNotes,
    with_delivery,
};
use crate::{providers::ProviderSummary, routes::Assumption};

/// A failure rate is reported only if at least this many attempts have failed in the recent minutes.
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

/// Whether [`find`] decides about a process's report with this code.
pub(super) fn words_report(code: ProblemCode) -> bool {
    matches!(code, ProblemCode::ProviderFailing | ProblemCode::ProviderSlow | ProblemCode::ManyAttemptsFailed)
}

pub(super) fn find(judgment: &Judgment<'_>, notes: &WaitNotes) -> Vec<Problem> {
    let facts = judgment.facts;
    let mut problems = Vec::new();
    for provider in &facts.providers {
        // If the provider serves no other process either, its own problem says more than that of a refused process.
        let refused = facts.reports.problems.iter().filter(|report| provider.serves_others(report, facts.now));
        problems.extend(refused.cloned());
        problems.extend(is_impaired(provider).then(|| impaired_provider(judgment, notes, provider)));
        problems.extend(lacking_domains(judgment, notes, provider));
        problems.extend(slow_provider(judgment, notes, provider));
        problems.extend(reroutes(facts, provider).or_else(|| high_failure_rate(judgment, provider)));
    }
    problems
}

/// A process's warning that the provider's emails are rerouted, unless the provider has a problem that says more.
fn reroutes(facts: &Facts, provider: &ProviderSummary) -> Option<Problem> {
    let name = &provider.name;
    let report = facts.report(ProblemCode::ManyAttemptsFailed, name).filter(|_| provider.problem().is_none())?;
    Some(Problem { reply: facts.reroute_replies.get(name).cloned().unwrap_or_default(), ..report.clone() })
}

/// Returns a problem for each sender domain that a provider in use lacks.
fn lacking_domains(judgment: &Judgment<'_>, notes: &WaitNotes, provider: &ProviderSummary) -> Vec<Problem> {
    let name = &provider.name;
    let is_in_use = provider.is_on() && !provider.chains.is_empty();
    let problems = provider.evidence.lacking_domains().iter().filter(|_| is_in_use).map(|domain| {
        let summary = format!("Provider {name} has no verified domain {domain}");
        let next_step = format!("Verify {domain} at the provider, or remove it from the settings.");
        let scope = DemotionScope { sender_domain: Some(domain.clone()), recipient_domain: None };
        let effects = judgment.effects(provider, &scope);
        let subject = ProblemSubject { sender_domain: Some(domain.clone()), ..ProblemSubject::provider(name) };
        let note = notes.of(ProblemCode::SenderDomainMissing, &subject);
        let detail = judgment.describe_effects(&effects, &note, "emails from that domain", WAIT);
        let is_critical = judgment.held_domains(provider).contains(&domain.as_str());
        let severity = if is_critical { Severity::Critical } else { Severity::Warning };
        note.apply(Problem {
            subject,
            detail,
            ..Problem::new(ProblemCode::SenderDomainMissing, severity, summary, next_step)
        })
    });
    problems.collect()
}

/// A backup is offered the emails that it refuses several times in an outage, so their share says nothing about it.
/// `waits.rs` tells of those emails. Until it is set aside, a deferral can look like an outage.
fn is_backup_without_fault(judgment: &Judgment<'_>, provider: &ProviderSummary) -> bool {
    let recent = judgment.facts.now - Duration::MINUTE * RECENT_MINUTES as u32;
    let has_failed =
        provider.evidence.last_failed_email().is_some_and(|(kind, at)| kind != FailureKind::Refusal && at > recent);
    let is_set_aside = judgment.facts.waiting().iter().any(|emails| emails.has_set_aside(&provider.name));
    (is_set_aside || !has_failed) && !judgment.chains.iter().any(|chain| chain.route.begins_with(&provider.name))
}

fn slow_provider(judgment: &Judgment<'_>, notes: &WaitNotes, provider: &ProviderSummary) -> Option<Problem> {
    let name = &provider.name;
    let (since, detail) = match slowness(provider, judgment.facts)? {
        Slowness::Reported(report) => (report.since?, report.detail.clone()),
        Slowness::Median(since, median) => {
            (since, format!("Emails are delayed: the median attempt takes {}.", wording::duration(median)))
        }
    };
    let next_step = if can_be_drained(judgment, name) {
        format!(
            "If this lasts, drain it, so that emails go elsewhere. `postrider providers set {name} drain` does that."
        )
    } else {
        "Check its status page. Leave it on: no other provider is known to be faster.".to_owned()
    };
    let note = notes.of(ProblemCode::ProviderSlow, &ProblemSubject::provider(name));
    Some(note.apply(Problem {
        next_step: next_step.into(),
        messages: Some(AffectedMessages::matching(Filter { statuses: vec![Status::InProcess], ..Filter::default() })),
        ..Problem::slow_provider(name, since, detail)
    }))
}

/// Whether each of the provider's chains still sends, and has another provider that works and is not slow. Otherwise
/// draining would stop or delay the emails.
fn can_be_drained(judgment: &Judgment<'_>, name: &str) -> bool {
    judgment.chains_with(name).iter().all(|chain| {
        let others = chain.route.assuming(&[name], Assumption::IsOff).senders(&DemotionScope::default());
        let mut slow = chain.route.providers().filter(|provider| slowness(provider, judgment.facts).is_some());
        !chain.state.is_outage()
            && others.is_some_and(|others| {
                others.are_ready() && !slow.any(|provider| others.flow.all().contains(&provider.name))
            })
    })
}

pub(super) async fn many_bounces(store: &Store, last_hour: &Statistics) -> Result<Vec<Problem>, StoreError> {
    let bounces = store.events.recent_bounces(MANY_BOUNCES).await?;
    Ok(bounces.iter().filter_map(|bounces| high_bounce_rate(bounces, last_hour)).collect())
}

fn impaired_provider(judgment: &Judgment<'_>, notes: &WaitNotes, provider: &ProviderSummary) -> Problem {
    let name = &provider.name;
    let effects = judgment.effects(provider, &DemotionScope::default());
    let is_critical = effects.iter().any(|effect| effect.is_affected && stops_chain(provider, effect));
    let holds_sender = !judgment.held_domains(provider).is_empty();
    let severity = if is_critical || holds_sender { Severity::Critical } else { Severity::Warning };

    let settings = judgment.facts.settings.providers.get(name);
    let senders = refused_senders(judgment.facts, provider);
    let diagnosis = Diagnosis::of(provider, settings, &senders);
    let mut sending = judgment.chains.iter().filter(|chain| !chain.state.is_outage());
    let is_asked = sending.any(|chain| chain.flow.tried_first.contains(name) || chain.flow.all().contains(name));
    let emails = if provider.refuses_a_sender() {
        if settings.is_none_or(|own| own.from.is_none()) { "emails from that address" } else { "emails" }
    } else if provider.is_probed() || (is_asked && !provider.is_in_cooldown()) {
        "emails that it does not take"
    } else {
        "emails"
    };
    let is_off = !provider.is_on();
    let code = if is_off { ProblemCode::ProviderOff } else { ProblemCode::ProviderFailing };
    let subject = ProblemSubject::provider(name);
    let note = notes.of(code, &subject);
    let mut detail = judgment.describe_effects(&effects, &note, emails, diagnosis.without_fallback);
    let has_no_further_backup =
        |effect: &ChainEffect<'_>| !effect.is_likely_to_fail() && effect.route.next_senders().is_none();
    let is_counted = note.count > 0 || !note.told_elsewhere.is_empty();
    if provider.is_stopped() && !is_counted && effects.iter().any(has_no_further_backup) {
        detail += " If that fails too, emails have to wait.";
    } else if is_counted && provider.refuses_a_sender() {
        // The route does not know whether the others refuse the same sender.
        detail.clear();
    }

    let (cause, next_step) = if is_off {
        if provider.problem().is_some() {
            detail += &format!(" Provider {name} also {}.", diagnosis.cause);
        }
        let turn_on = format!("Turn {name} on when it may send again. `postrider providers set {name} on` does that.");
        (format!("is {} at an operator's request", provider.label().text()), turn_on)
    } else {
        (diagnosis.cause, format!("{} {}", diagnosis.action, test_step(provider)))
    };
    note.apply(Problem {
        subject,
        refused_senders: senders.iter().map(|sender| sender.as_str().to_owned()).collect(),
        since: provider.since(),
        detail,
        reply: provider.problem().map(|problem| problem.reply.clone()).unwrap_or_default(),
        ..Problem::new(code, severity, format!("Provider {name} {cause}"), next_step)
    })
}

/// Of a refused sender, only a hash is stored. The waiting emails, the provider's reply and the settings have the
/// addresses.
fn refused_senders(facts: &Facts, provider: &ProviderSummary) -> Vec<EmailAddress> {
    let reply = provider.problem().map_or("", |problem| &problem.reply);
    let words = reply.split(|c: char| c.is_whitespace() || "<>\"'(),;:".contains(c));
    let named = words.chain(facts.settings.checks.from.as_deref());
    let named = named.filter_map(|word| EmailAddress::parse(&word.trim_end_matches('.').to_lowercase()).ok());
    let mut senders = Vec::from_iter(facts.waiting_senders(provider).map(|one| one.address.clone()).chain(named));
    senders.retain(|sender| provider.evidence.has_refused_sender(HashedSender::new(sender).hash));
    senders.sort_by(|one, other| one.as_str().cmp(other.as_str()));
    senders.dedup();
    senders
}

/// Says how to test a provider after its repair.
fn test_step(provider: &ProviderSummary) -> String {
    let name = &provider.name;
    let with_email = format!("`postrider providers test {name} --from SENDER --to RECIPIENT` sends a test email");
    if provider.refuses_a_sender() {
        format!(
            "{with_email}, and releases the waiting emails if it passes for the refused sender. \
             `postrider providers set {name} on` releases them without a test."
        )
    } else if provider.needs_test_email() {
        format!("{with_email} through it.")
    } else {
        format!("`postrider providers test {name}` tests the provider.")
    }
}

/// Whether this provider's state leaves a chain unable to send. One that only throttles us, refuses a sender, or waits
/// for the call that shows whether it has recovered has no fault, and stops no chain.
fn stops_chain(provider: &ProviderSummary, effect: &ChainEffect<'_>) -> bool {
    if !provider.is_on() {
        return effect.fallback.is_none();
    }
    provider.fails_for_all_senders && !provider.may_work() && effect.is_likely_to_fail()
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
fn high_failure_rate(judgment: &Judgment<'_>, provider: &ProviderSummary) -> Option<Problem> {
    let is_in_use = provider.availability.unavailable.is_none() && !provider.is_probed();
    if !is_in_use || is_backup_without_fault(judgment, provider) {
        return None;
    }
    let recent = judgment.attempts_since_outage(provider);
    let provider = provider.name.as_str();
    let failures: u64 = recent.iter().map(|minute| minute.failures).sum();
    let attempts: u64 = recent.iter().map(|minute| minute.failures + minute.sent).sum();
    if failures < MANY_FAILURES || failures * 100 < attempts * FAILURE_PERCENT {
        return None;
    }
    let failed_provider = Some(ProviderName::new(provider));
    let messages = AffectedMessages::matching(Filter { failed_provider, ..Filter::default() });
    let summary = format!("Many attempts have failed at provider {provider}");
    let action = correct_rejection(&judgment.facts.settings, provider);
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
