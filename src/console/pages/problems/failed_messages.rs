//! Finds messages that have failed or expired. Wrong addresses are a problem only above a rate.

use maud::html;
use time::{Date, Duration};

use super::{NAMED, Problem};
use crate::{
    console::{
        error::PageError,
        format::{self, Severity},
        pages::deliveries::wrong_address_filter,
        parameters::{Parameters, link},
        request::PageContext,
        session::Access,
    },
    delivery::{OutcomeClass, Status},
    store::{Backlog, FailedGroup, LastProvider, Statistics, WrongAddresses},
};

/// The statuses of failed messages. Those that a retry helps most come first.
const FAILURES: [Status; 3] =
    [Status::FailedRetriesExhausted, Status::FailedOutcomeUnknown, Status::FailedNotRetryable];

/// For how long messages with an unknown outcome need attention. They cannot be canceled, so an operator who has found
/// that they arrived has no way to remove them.
const UNKNOWN_OUTCOME_SHOWN: Duration = Duration::days(3);

/// Wrong addresses need attention if there are this many, …
const MANY_WRONG_ADDRESSES: u64 = 20;
/// … and this many for 100 sent messages. The alert PostriderManyRefused has the same thresholds.
const WRONG_ADDRESS_PERCENT: u64 = 5;

/// Expired messages need attention if they are at least this percentage of those accepted today and yesterday.
const EXPIRED_PERCENT: u64 = 1;

pub(super) async fn find(
    context: &PageContext,
    backlog: &Backlog,
    last_hour: &Statistics,
) -> Result<Vec<Problem>, PageError> {
    let yesterday = (context.now - Duration::DAY).to_utc().date();
    let counts = context.outbox().counts_since(Some(yesterday)).await?;
    let mut problems: Vec<Problem> =
        FAILURES.into_iter().flat_map(|status| failed_groups(context, backlog, status)).collect();
    let sent_in_hour = last_hour.providers.values().flatten().map(|minute| minute.sent).sum();
    let in_hour = many_wrong_addresses(backlog, |group| group.of_hour, sent_in_hour, "In the last hour");
    let sent = count_of(&counts, Status::SuccessSent);
    problems.extend(
        in_hour.or_else(|| many_wrong_addresses(backlog, |group| group.since_yesterday, sent, "Today and yesterday")),
    );
    problems.extend(expired_messages(&counts, yesterday));
    Ok(problems)
}

fn count_of(counts: &[(Status, u64)], wanted: Status) -> u64 {
    counts.iter().find(|(status, _)| *status == wanted).map_or(0, |(_, count)| *count)
}

/// The largest groups of one status, and a count of the others. So no status hides another.
fn failed_groups(context: &PageContext, backlog: &Backlog, status: Status) -> Vec<Problem> {
    let is_over = |group: &FailedGroup| {
        status == Status::FailedOutcomeUnknown
            && (group.retryable == 0 || context.now - group.latest > UNKNOWN_OUTCOME_SHOWN)
    };
    let groups: Vec<_> = backlog.failed.iter().filter(|group| group.status == status && !is_over(group)).collect();
    let (named, rest) = groups.split_at(groups.len().min(NAMED));
    let words = format::label(status.as_str()).to_lowercase();
    let mut problems: Vec<Problem> = named.iter().map(|group| failed_group(context, group, &words)).collect();
    if !rest.is_empty() {
        let messages = format::count(rest.iter().map(|group| group.count).sum(), "message");
        problems.push(Problem {
            detail: format!("{messages} {words}."),
            buttons: html! { a.button href=(link("messages", &[("status", status.as_str())])) { "Show all" } },
            ..Problem::new(Severity::Bad, format!("And {}", format::count(rest.len() as u64, "more group")))
        });
    }
    problems
}

fn failed_group(context: &PageContext, group: &FailedGroup, words: &str) -> Problem {
    let is_unknown = group.status == Status::FailedOutcomeUnknown;
    let provider = group.last_provider.clone().map_or(LastProvider::NotCalled, LastProvider::Named);
    let filter = Parameters::of(&[
        ("status", group.status.as_str()),
        ("client", &group.client),
        ("provider", provider.label()),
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
    let title = format!("{} of client {} {words}", format::count(group.count, "message"), group.client);
    Problem { severity: Severity::Bad, title, detail: failure_cause(group), since: Some(group.since), buttons }
}

fn failure_cause(group: &FailedGroup) -> String {
    let label = |outcome: OutcomeClass| format::label(outcome.as_str()).to_lowercase();
    let cause = match (&group.last_provider, group.last_outcome) {
        (_, None) => "No provider was tried.".to_owned(),
        (None, Some(outcome)) => format!("Last outcome: {}, before any provider was called.", label(outcome)),
        (Some(provider), Some(outcome)) => format!("Last outcome: {}, at provider {provider}.", label(outcome)),
    };
    match group.count - group.retryable {
        0 => cause,
        count => format!("{cause} {} cannot be retried: expired, canceled or erased.", format::number(count)),
    }
}

/// `in_period` gives the count of a group in the period, and `sent` is the number of sent messages in it.
fn many_wrong_addresses(
    backlog: &Backlog,
    in_period: fn(&WrongAddresses) -> u64,
    sent: u64,
    period: &str,
) -> Option<Problem> {
    let count: u64 = backlog.wrong_addresses.iter().map(in_period).sum();
    if count < MANY_WRONG_ADDRESSES || count * 100 < sent * WRONG_ADDRESS_PERCENT {
        return None;
    }
    let largest = backlog.wrong_addresses.iter().max_by_key(|group| in_period(group))?;
    let (provider, cause) = match &largest.provider {
        Some(name) => (LastProvider::Named(name.clone()), format!("rejected by provider {name}")),
        None => (LastProvider::NotCalled, "on the suppression list".to_owned()),
    };
    let list = wrong_address_filter().with("client", &largest.client).with("provider", provider.label());
    Some(Problem {
        detail: format!(
            "{period}: {}, against {} sent. The largest group is {} of client {}, {cause}.",
            format::count(count, "message"),
            format::number(sent),
            format::number(in_period(largest)),
            largest.client
        ),
        buttons: html! { a.button href=(list.link("messages")) { "Show messages" } },
        ..Problem::new(Severity::Warning, "Many addresses are wrong".to_owned())
    })
}

/// Expired messages are not in the backlog. The tally counts them by the day on which they were accepted.
fn expired_messages(counts: &[(Status, u64)], yesterday: Date) -> Option<Problem> {
    let (expired, all) = (count_of(counts, Status::Expired), counts.iter().map(|(_, count)| count).sum::<u64>());
    let list = link("messages", &[("status", Status::Expired.as_str()), ("accepted_after", &yesterday.to_string())]);
    (expired > 0 && expired * 100 >= all * EXPIRED_PERCENT).then(|| Problem {
        detail: format!("{} of {} accepted today and yesterday.", format::number(expired), format::number(all)),
        buttons: html! { a.button href=(list) { "Show messages" } },
        ..Problem::new(Severity::Warning, "Messages have expired before they could be sent".to_owned())
    })
}
