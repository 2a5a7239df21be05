//! Finds providers that are unavailable, slow, fail often, or report many bounces.

use std::collections::{BTreeSet, HashMap};

use maud::html;
use time::{Duration, OffsetDateTime};

use super::{NAMED, Problem, first_few};
use crate::{
    console::{
        error::PageError,
        format::{self, Severity},
        pages::{
            chain_effects::{self, Traffic},
            provider_checks,
            providers::{Availability, ProviderView},
        },
        parameters::link,
        request::PageContext,
    },
    delivery::Status,
    store::{AttemptCounts, CallsInProgress, Lane, RecentBounces, Statistics},
};

/// A provider is slow if its median attempt takes longer, …
const SLOW_MEDIAN: Duration = Duration::seconds(10);
/// … in at least this many attempts.
const SLOW_ATTEMPTS: u64 = 5;

/// An available provider needs attention if in this many minutes …
const RECENT_MINUTES: usize = 5;
/// … at least this many attempts have failed, …
const MANY_FAILURES: u64 = 20;
/// … and they are at least this percentage of its attempts.
const FAILURE_PERCENT: u64 = 20;

/// A client's bounces need attention if there are this many in an hour, …
const MANY_BOUNCES: u32 = 20;
/// … and they are at least this percentage of the client's events or, without those, of what the provider has sent.
const BOUNCE_PERCENT: u64 = 5;

/// `long_calls` has the providers at which a message has been in process for long.
pub(super) async fn find(
    context: &PageContext,
    providers: &[ProviderView],
    lanes: &[Lane],
    long_calls: &HashMap<String, CallsInProgress>,
    last_hour: &Statistics,
) -> Result<Vec<Problem>, PageError> {
    // Demotions have problems of their own.
    let others = [Availability::Available, Availability::Untested, Availability::Demoted, Availability::PartlyDemoted];
    let impaired = providers.iter().filter(|view| !others.contains(&view.state));
    let mut problems: Vec<Problem> = impaired.map(|view| impaired_provider(context, view, providers, lanes)).collect();
    for view in providers {
        let name = &view.provider.name;
        let slow_since = slow_since(name, last_hour).filter(|_| view.state != Availability::Off);
        problems.extend(slow_provider(name, slow_since, long_calls.get(name)));
        problems.extend(high_failure_rate(name, last_hour).filter(|_| view.state.takes_messages()));
    }
    let bounces = context.store().events.recent_bounces(MANY_BOUNCES).await?;
    let bounces = bounces.iter().filter_map(|bounces| high_bounce_rate(bounces, last_hour));
    problems.extend(first_few(bounces.collect(), "more bounce warning", None));
    Ok(problems)
}

fn impaired_provider(context: &PageContext, view: &ProviderView, all: &[ProviderView], lanes: &[Lane]) -> Problem {
    let provider = &view.provider;
    let reason = match provider.reason.as_str() {
        "" if view.state == Availability::Failing => None,
        "" => Some(
            "its circuit is half-open: calls have failed or were slow, and the next ones will show whether it has recovered",
        ),
        reason => Some(reason),
    };
    let reason = reason.map(|reason| format!("{}.", format::capitalized(&format::plain_times(reason))));
    let problem = view.problem().map(|problem| provider_checks::problem_text(context, problem));
    let (mut severity, mut detail) =
        (view.state.severity(), reason.into_iter().chain(problem).collect::<Vec<_>>().join(" "));
    if view.state == Availability::Partly {
        detail += " For those senders:";
    }
    let chains = context.operator().chains(all.iter().map(|view| &view.provider));
    let lacks_second_provider = |name| chains.iter().any(|chain| chain.chain == name && !chain.has_second_provider());
    for effect in chain_effects::find(&context.settings, all, &provider.name, Traffic::of(view)) {
        detail += &format!(" {}", effect.text);
        if effect.severity == Severity::Good && lacks_second_provider(effect.chain) {
            detail += " It has no working second provider.";
        }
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

/// The start of the slow minutes up to now, and the median of the latest. Minutes without attempts are passed over.
fn slow_since(provider: &str, last_hour: &Statistics) -> Option<(OffsetDateTime, std::time::Duration)> {
    let minutes = last_hour.providers.get(provider)?;
    let median = |(nth, minute): (usize, &AttemptCounts)| Some((nth, minute.percentile(50)?));
    // In the current minute the fast calls end first, so it cannot show that the provider has recovered.
    let is_conclusive = |&(nth, median): &(usize, _)| nth + 1 < minutes.len() || median > SLOW_MEDIAN;
    let latest_first = minutes.iter().enumerate().rev().filter_map(median).filter(is_conclusive);
    let slow: Vec<_> = latest_first.take_while(|(_, median)| *median > SLOW_MEDIAN).collect();
    let (&(latest, median), &(first, _)) = (slow.first()?, slow.last()?);
    let attempts: u64 = minutes[first..].iter().map(|minute| minute.sent + minute.failures).sum();
    let is_slow = latest + RECENT_MINUTES >= minutes.len() && attempts >= SLOW_ATTEMPTS;
    is_slow.then(|| (last_hour.start + last_hour.step * first as u32, median))
}

/// A call that hangs is in no statistics until it ends, so messages in process count too.
fn slow_provider(
    provider: &str,
    slow_since: Option<(OffsetDateTime, std::time::Duration)>,
    hanging: Option<&CallsInProgress>,
) -> Option<Problem> {
    let (since, detail) = match slow_since {
        Some((since, median)) => (since, format!("The median attempt takes {}.", format::duration(median))),
        None => (hanging?.since, format!("{} in process.", format::count(hanging?.count, "message"))),
    };
    let messages = link("messages", &[("status", Status::InProcess.as_str())]);
    Some(Problem {
        severity: Severity::Warning,
        title: format!("Provider {provider} is slow to answer"),
        detail,
        since: Some(since),
        buttons: html! { a.button href=(messages) { "Show messages" } },
    })
}

/// Bounced messages keep the status `SUCCESS_SENT`, so nothing else on the overview shows them.
fn high_bounce_rate(bounces: &RecentBounces, last_hour: &Statistics) -> Option<Problem> {
    let RecentBounces { client, provider, count, events, reason, since, example } = bounces;
    let totals = last_hour.of_provider(provider);
    if count * 100 < events.unwrap_or(totals.attempts - totals.failures) * BOUNCE_PERCENT {
        return None;
    }
    let period = match events {
        Some(events) => format!("among its last {} from this provider", format::count(*events, "delivery event")),
        None => "in the last hour".to_owned(),
    };
    let reason = format::label(reason.as_str()).to_lowercase();
    Some(Problem {
        severity: Severity::Bad,
        title: format!("Many emails of client {client} bounce at provider {provider}"),
        detail: format!("{} {period}. Most frequent reason: {reason}.", format::count(*count, "bounce")),
        since: Some(*since),
        buttons: html! { a.button href=(link("message", &[("id", &example.to_string())])) { "Show the latest" } },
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

pub(super) fn affected_clients(chain: &str, lanes: &[Lane]) -> String {
    let clients: BTreeSet<&str> =
        lanes.iter().filter(|lane| lane.chain == chain).map(|lane| lane.client.as_str()).collect();
    let names = clients.iter().copied().take(NAMED).collect::<Vec<_>>().join(", ");
    match clients.len() {
        0 => String::new(),
        1..=NAMED => format!(" Affected clients: {names}."),
        count => format!(" Affected clients: {names} and {} more.", count - NAMED),
    }
}

#[cfg(test)]
mod tests {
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
}
