//! Finds and lists what needs attention, for the overview.

mod demotions;
mod failed_messages;
mod lane_problems;
mod provider_problems;

use maud::{Markup, html};
use time::{Duration, OffsetDateTime};

use super::{
    lanes,
    providers::{Availability, ProviderView},
    webhooks,
};
use crate::{
    console::{
        error::PageError,
        format::{self, Severity},
        request::PageContext,
        session::Access,
    },
    readiness::{DatabaseState, Readiness},
    store::{Backlog, Dispatchers, FailedWebhookCount, ReloadFailure, Statistics},
};

/// How many lanes, clients and groups of messages with one status are named. The rest are counted.
const NAMED: usize = 5;

/// A provider is slow if a message has been in process at it for longer.
const LONG_CALL: Duration = Duration::seconds(30);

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

pub fn list(context: &PageContext, providers: &[ProviderView], problems: &[Problem]) -> Markup {
    let untested = providers.iter().filter(|view| view.state == Availability::Untested);
    let untested = untested.map(|view| view.provider.name.as_str()).collect::<Vec<_>>().join(", ");
    html! {
        @if problems.is_empty() {
            p.notice.good {
                strong { "Nothing needs attention." }
                @if untested.is_empty() {
                    " All providers are available, and no lane is paused or delayed."
                } @else {
                    " No lane is paused or delayed. " a href="providers" { "Not known to work yet" } ": " (untested) "."
                }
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

/// Failures come before warnings. Within each, causes come before their effects: the process, providers, lanes,
/// messages, webhooks.
pub async fn find(
    context: &PageContext,
    providers: &[ProviderView],
    backlog: &Backlog,
    last_hour: &Statistics,
) -> Result<Vec<Problem>, PageError> {
    let (lanes, mut problems) = (lanes::list(context).await?, process_problems(context));
    problems.extend(reload_problems(context).await?);
    let mut calls = backlog.calls.clone();
    calls.retain(|_, calls| backlog.counted_at - calls.since > LONG_CALL);
    // Dispatchers cannot record their heartbeats while the database refuses writes.
    if context.process.readiness.database == DatabaseState::Healthy
        && let Dispatchers::Stopped { since } = context.store().cluster.dispatchers().await?
    {
        let title = "Nothing is sent: no process with the role dispatch is running".to_owned();
        problems.push(Problem { since, ..Problem::new(Severity::Bad, title) });
        // The calls of a process that has died say nothing about their provider.
        calls.clear();
    }
    problems.extend(demotions::find(context, providers, &lanes).await?);
    problems.extend(provider_problems::find(context, providers, &lanes, &calls, last_hour).await?);
    problems.extend(lane_problems::find(context, &lanes, backlog));
    problems.extend(failed_messages::find(context, backlog, last_hour).await?);
    problems.extend(context.store().webhooks.count_failed(None).await?.map(|failed| failed_webhooks(context, &failed)));
    problems.sort_by_key(|problem| problem.severity);
    Ok(problems)
}

fn failed_webhooks(context: &PageContext, failed: &FailedWebhookCount) -> Problem {
    let (given_up, retried) = (format::number(failed.given_up), format::number(failed.count - failed.given_up));
    Problem {
        severity: Severity::Warning,
        title: format!("{} failed", webhooks::counted(failed)),
        detail: format!("{given_up} given up, {retried} still being retried."),
        since: Some(failed.since),
        buttons: html! { @if context.may(Access::Inspect) { a.button href="webhooks" { "Show webhooks" } } },
    }
}

/// Replaces all but the first problems by one that counts them, and links to their list if there is one.
fn first_few(mut problems: Vec<Problem>, noun: &str, list: Option<&str>) -> Vec<Problem> {
    if problems.len() > NAMED {
        let rest = problems.split_off(NAMED);
        let title = format!("And {}", format::count(rest.len() as u64, noun));
        problems.push(Problem {
            buttons: html! { @if let Some(list) = list { a.button href=(list) { "Show all" } } },
            ..Problem::new(rest[0].severity, title)
        });
    }
    problems
}

async fn reload_problems(context: &PageContext) -> Result<Vec<Problem>, PageError> {
    let problem = |(processes, failure): (u64, ReloadFailure)| {
        let title = match processes {
            1 => "A process could not reload its settings, and keeps the previous ones".to_owned(),
            _ => format!("{processes} processes could not reload their settings, and keep the previous ones"),
        };
        Problem { detail: failure.error, since: Some(failure.at), ..Problem::new(Severity::Warning, title) }
    };
    Ok(context.store().cluster.reload_failures().await?.into_iter().map(problem).collect())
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
