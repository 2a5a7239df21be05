//! Finds and lists what needs attention, for the overview.

use std::collections::BTreeSet;

use maud::{Markup, html};
use time::{Duration, OffsetDateTime};

use super::{
    filter::{FAILED, QUEUED},
    lanes,
    providers::{self, Availability, ProviderView},
};
use crate::{
    api::{DatabaseState, Readiness},
    console::{
        error::PageError,
        format::{self, Severity},
        parameters::{Parameters, link},
        request::PageContext,
        session::Access,
    },
    delivery::{OutcomeClass, Status},
    outbox::{AuditAction, Backlog, Dispatchers, FailedGroup, Filter, Lane, Statistics},
};

/// A lane needs attention if a message has waited in it for longer.
const LONG_WAIT: Duration = Duration::minutes(5);

/// The same for a deferred message. Greylisting delays some emails for minutes every day.
const LONG_DEFERRAL: Duration = Duration::HOUR;

/// For how long messages with an unknown outcome need attention. They cannot be canceled, so an operator who has found
/// that they arrived has no way to remove them.
const UNKNOWN_OUTCOME_SHOWN: Duration = Duration::days(3);

/// A provider needs attention if a call has waited for its answer for longer.
const LONG_CALL: Duration = Duration::seconds(30);

/// An available provider needs attention if in this many minutes …
const RECENT_MINUTES: usize = 5;
/// … at least this many attempts have failed, …
const MANY_FAILURES: u64 = 20;
/// … and they are at least this percentage of its attempts.
const FAILURE_PERCENT: u64 = 20;

/// How many groups of failed messages, lanes and clients are named. The rest are counted.
const NAMED: usize = 5;

/// Something that needs attention.
pub struct Problem {
    severity: Severity,
    title: String,
    detail: String,
    since: Option<OffsetDateTime>,
    buttons: Markup,
}

impl Problem {
    fn new(severity: Severity, title: String) -> Self {
        Self { severity, title, detail: String::new(), since: None, buttons: Markup::default() }
    }
}

pub fn list(context: &PageContext, problems: &[Problem]) -> Markup {
    html! {
        @if problems.is_empty() {
            p.notice.good {
                strong { "Nothing needs attention." }
                " All providers are available, and no lane is paused or delayed."
            }
        } @else {
            h2 { "Needs attention" }
            ul.problems {
                @for problem in problems {
                    li.notice.heading.(problem.severity.class()) {
                        div {
                            strong { (problem.title) }
                            p { (context.hide_if_address(&problem.detail)) }
                            @if let Some(since) = problem.since {
                                small { "Since " (format::time_and_age(since, context.now)) }
                            }
                        }
                        div.buttons { (problem.buttons) }
                    }
                }
            }
        }
    }
}

/// Causes come before their effects: the process, providers, lanes, messages, webhooks.
pub async fn find(context: &PageContext, backlog: &Backlog, last_hour: &Statistics) -> Result<Vec<Problem>, PageError> {
    let (providers, lanes) = (providers::list(context).await?, lanes::list(context).await?);
    let mut problems = process_problems(context);
    // Dispatchers cannot record their heartbeats while the database refuses writes.
    if context.process.readiness.database == DatabaseState::Healthy
        && let Dispatchers::Stopped { since } = context.outbox().dispatchers().await?
    {
        let title = "Nothing is sent: no process with the role dispatch is running".to_owned();
        problems.push(Problem { since, ..Problem::new(Severity::Bad, title) });
    }
    problems.extend(providers.iter().filter_map(|view| slow_calls(&view.provider.name, backlog)));
    let impaired = providers.iter().filter(|view| view.state != Availability::Available);
    problems.extend(impaired.map(|view| impaired_provider(context, view, &providers, &lanes)));
    let available = providers.iter().filter(|view| view.state.takes_messages());
    problems.extend(available.filter_map(|view| high_failure_rate(&view.provider.name, last_hour)));
    let blocked_lanes = lanes.iter().filter_map(|lane| blocked_lane(context, lane, backlog));
    problems.extend(first_few(blocked_lanes.collect(), "more lane", "lanes"));
    let failed_groups = backlog.failed.iter().filter_map(|group| failed_group(context, group));
    problems.extend(first_few(failed_groups.collect(), "more group", &link("messages", &[("status", FAILED)])));
    if let Some(webhook) = context.outbox().failed_webhooks(None, ("", 0), 1).await?.pop() {
        let detail =
            format!("For example those of client {}. “postrider webhooks” lists and retries them.", webhook.client);
        problems.push(Problem { detail, ..Problem::new(Severity::Warning, "Webhooks have failed".to_owned()) });
    }
    Ok(problems)
}

/// Replaces all but the first problems by one that counts them and links to a list.
fn first_few(mut problems: Vec<Problem>, noun: &str, list: &str) -> Vec<Problem> {
    if problems.len() > NAMED {
        let rest = problems.split_off(NAMED);
        let title = format!("And {}", format::count(rest.len() as u64, noun));
        problems.push(Problem {
            buttons: html! { a.button href=(list) { "Show all" } },
            ..Problem::new(rest[0].severity, title)
        });
    }
    problems
}

fn process_problems(context: &PageContext) -> Vec<Problem> {
    // The providers have entries of their own.
    let readiness = Readiness { providers: true, ..context.process.readiness };
    let problems = readiness.problems().into_iter().map(|text| Problem::new(Severity::Bad, format::capitalized(&text)));
    let mut problems: Vec<Problem> = problems.collect();
    if let Some(database) = problems.first_mut().filter(|_| readiness.database != DatabaseState::Healthy) {
        database.since = Some(context.process.database_since);
    }
    problems
}

fn impaired_provider(context: &PageContext, view: &ProviderView, all: &[ProviderView], lanes: &[Lane]) -> Problem {
    let provider = &view.provider;
    let reason = if provider.reason.is_empty() {
        "its circuit is half-open: calls have failed, and the next ones will show whether it has recovered"
    } else {
        &provider.reason
    };
    let (mut severity, mut detail) =
        (view.state.severity(), format!("{}.", format::capitalized(&format::plain_times(reason))));
    if view.state == Availability::Partly {
        detail += " For those senders:";
    }
    for effect in providers::chains_without(context, all, &provider.name) {
        detail += &format!(" {}", effect.text);
        if effect.severity != Severity::Good {
            severity = Severity::Bad;
            detail += &affected_clients(effect.chain, lanes);
        }
    }
    let buttons = html! { a.button href="providers" { "Show providers" } };
    Problem {
        severity,
        title: format!("Provider {} is {}", provider.name, view.state.label()),
        detail,
        since: view.since,
        buttons,
    }
}

/// A call that hangs is in no chart until it ends.
fn slow_calls(provider: &str, backlog: &Backlog) -> Option<Problem> {
    let calls = backlog.calls.get(provider).filter(|calls| backlog.counted_at - calls.since > LONG_CALL)?;
    let messages = link("messages", &[("status", Status::InProcess.as_str())]);
    Some(Problem {
        severity: Severity::Warning,
        title: format!("Provider {provider} is slow to answer"),
        detail: format!("{} in progress.", format::count(calls.count, "call")),
        since: Some(calls.since),
        buttons: html! { a.button href=(messages) { "Show messages" } },
    })
}

/// Many failures do not always open the circuit: rejections and deferrals never do.
fn high_failure_rate(provider: &str, last_hour: &Statistics) -> Option<Problem> {
    let recent = last_hour.providers.get(provider)?.iter().rev().take(RECENT_MINUTES);
    let (failures, all) = recent
        .fold((0, 0), |(failures, all), minute| (failures + minute.failures, all + minute.failures + minute.sent));
    (failures >= MANY_FAILURES && failures * 100 >= all * FAILURE_PERCENT).then(|| Problem {
        detail: format!(
            "{} of {} in the last {RECENT_MINUTES} minutes.",
            format::number(failures),
            format::number(all)
        ),
        buttons: html! { a.button href=(link("messages", &[("provider", provider)])) { "Show messages" } },
        ..Problem::new(Severity::Warning, format!("Many attempts have failed at provider {provider}"))
    })
}

fn affected_clients(chain: &str, lanes: &[Lane]) -> String {
    let clients: BTreeSet<&str> =
        lanes.iter().filter(|lane| lane.chain == chain).map(|lane| lane.client.as_str()).collect();
    let names = clients.iter().copied().take(NAMED).collect::<Vec<_>>().join(", ");
    match clients.len() {
        0 => String::new(),
        1..=NAMED => format!(" Affected clients: {names}."),
        count => format!(" Affected clients: {names} and {} more.", count - NAMED),
    }
}

fn blocked_lane(context: &PageContext, lane: &Lane, backlog: &Backlog) -> Option<Problem> {
    let backlog = backlog.of(lane.id);
    let is_delayed = [(backlog.oldest_not_deferred, LONG_WAIT), (backlog.oldest, LONG_DEFERRAL)]
        .into_iter()
        .any(|(oldest, limit)| oldest.is_some_and(|oldest| context.now - oldest.since >= limit));
    if !lane.paused && !is_delayed {
        return None;
    }
    let title = format!("The lane of {} is {}", lanes::name(lane), if lane.paused { "paused" } else { "delayed" });
    let wait = backlog.oldest.map(|oldest| format!(", the oldest for {}", format::age(oldest.since, context.now)));
    let detail = format!("{} waiting{}.", format::count(backlog.waiting, "message"), wait.unwrap_or_default());
    let buttons = html! {
        a.button href=(lanes::messages_link(lane, QUEUED)) { "Show messages" }
        @if lane.paused {
            a.button href=(link("audit", &[("action", AuditAction::SetLaneMode.as_str())])) { "Who paused it" }
            (lanes::switch(context, lane))
        }
    };
    Some(Problem { detail, since: lane.paused_since, buttons, ..Problem::new(Severity::Warning, title) })
}

fn failed_group(context: &PageContext, group: &FailedGroup) -> Option<Problem> {
    let is_unknown = group.status == Status::FailedOutcomeUnknown;
    if is_unknown && (group.retryable == 0 || context.now - group.latest > UNKNOWN_OUTCOME_SHOWN) {
        return None;
    }
    let filter = Parameters::of(&[
        ("status", group.status.as_str()),
        ("client", &group.client),
        ("provider", if group.last_provider.is_empty() { Filter::NO_PROVIDER } else { &group.last_provider }),
        ("last_outcome", group.last_outcome.map_or("", OutcomeClass::as_str)),
    ]);
    let all = filter.clone().with("all", "1");
    let retry = all.clone().with("include_unknown", if is_unknown { "1" } else { "" });
    let buttons = html! {
        a.button href=(filter.link("messages")) { "Show messages" }
        // No filter selects exactly the messages without an outcome.
        @if context.may(Access::Operate) && group.last_outcome.is_some() {
            @if group.retryable > 0 { a.button href=(retry.link("retry")) { "Retry…" } }
            @if !is_unknown { a.button href=(all.link("cancel")) { "Cancel…" } }
        }
    };
    let (messages, status) = (format::count(group.count, "message"), format::label(group.status.as_str()));
    let title = format!("{messages} of client {} {}", group.client, status.to_lowercase());
    Some(Problem { severity: Severity::Bad, title, detail: failure_cause(group), since: Some(group.since), buttons })
}

fn failure_cause(group: &FailedGroup) -> String {
    let label = |outcome: OutcomeClass| format::label(outcome.as_str()).to_lowercase();
    let cause = match (group.last_provider.as_str(), group.last_outcome) {
        (_, None) => "No provider was tried.".to_owned(),
        ("", Some(OutcomeClass::RecipientRejected)) => "The recipients were on the suppression list.".to_owned(),
        ("", Some(outcome)) => format!("Last outcome: {}, before any provider was called.", label(outcome)),
        (provider, Some(outcome)) => format!("Last outcome: {}, at provider {provider}.", label(outcome)),
    };
    match group.count - group.retryable {
        0 => cause,
        count => format!("{cause} {} cannot be retried: expired, canceled or erased.", format::number(count)),
    }
}
