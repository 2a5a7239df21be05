//! Finds messages that have failed, have expired or are partly sent, and failed webhooks. Recipients that were
//! rejected or suppressed ("wrong addresses") are a problem only above a certain rate.
//!
//! None of these problems is critical: they describe past failures, and stay until somebody deals with them.

use postrider_config::Settings;
use postrider_email::{
    delivery::{OutcomeClass, Status},
    message::ClientId,
};
use postrider_monitoring::{
    problem::{AffectedMessages, Problem, ProblemCode, ProblemSubject, Severity},
    wording,
};
use postrider_primitives::plural;
use postrider_store::{
    Backlog, DeliveryFilter, FailedGroup, FailedWebhookCount, Filter, LastProvider, PartlySentGroup, Statistics, Store,
    StoreError, WrongAddresses,
};
use time::{Date, Duration, OffsetDateTime};

use super::{command, correct_rejection, some_names};

/// The statuses of failed messages, ordered by how likely a retry is to help.
const FAILED_STATUSES: [Status; 3] =
    [Status::FailedRetriesExhausted, Status::FailedOutcomeUnknown, Status::FailedNotRetryable];

/// Wrong addresses are a problem if there are at least this many, and they also reach `WRONG_ADDRESS_PERCENT`.
const MANY_WRONG_ADDRESSES: u64 = 20;
/// The threshold for wrong addresses per 100 sent messages.
const WRONG_ADDRESS_PERCENT: u64 = 5;

/// Expired messages need attention if they are at least this percentage of the messages accepted today and yesterday.
const EXPIRED_PERCENT: u64 = 1;

pub(super) async fn find(
    store: &Store,
    settings: &Settings,
    now: OffsetDateTime,
    backlog: &Backlog,
    last_hour: &Statistics,
) -> Result<Vec<Problem>, StoreError> {
    let yesterday = (now - Duration::DAY).to_utc().date();
    let counts = store.outbox.counts_since(Some(yesterday)).await?;
    let mut problems: Vec<Problem> =
        FAILED_STATUSES.into_iter().flat_map(|status| failed_groups(settings, backlog, status)).collect();

    let mut sent_in_hour: u64 = last_hour.providers.values().flatten().map(|minute| minute.sent).sum();
    let mut sent_since_yesterday = status_count(&counts, Status::SuccessSent);
    let mut groups = backlog.wrong_addresses.clone();
    for group in &backlog.partly_sent {
        if group.outcome == OutcomeClass::RecipientRejected {
            sent_in_hour = sent_in_hour.saturating_sub(group.last_hour);
            sent_since_yesterday = sent_since_yesterday.saturating_sub(group.since_yesterday);
            add_wrong_addresses(&mut groups, group.clone());
        } else {
            problems.push(partly_sent(group));
        }
    }
    let wrong_addresses = many_wrong_addresses(&groups, |group| group.last_hour, sent_in_hour, "In the last hour")
        .or_else(|| {
            many_wrong_addresses(&groups, |group| group.since_yesterday, sent_since_yesterday, "Today and yesterday")
        });
    problems.extend(wrong_addresses);

    problems.extend(expired_messages(&counts, yesterday));
    Ok(problems)
}

pub(super) fn failed_webhooks(failed: &FailedWebhookCount) -> Problem {
    let count = wording::count(failed.count, "webhook");
    let at_least = if failed.has_more { "At least " } else { "" };
    let noun = plural::form(failed.clients.len() as u64, "client", "clients");
    let summary =
        format!("{at_least}{count} of {noun} {} failed", some_names(failed.clients.iter().map(String::as_str)));
    let next_step = match failed.clients.as_slice() {
        [client] => format!(
            "Repair the endpoint, then retry the webhooks. `postrider webhooks --of-client {client}` shows their \
             errors. `postrider webhooks retry {client}` retries them."
        ),
        _ => "Repair the endpoints, then retry the webhooks. `postrider webhooks` shows their errors.".to_owned(),
    };
    let given_up = wording::number(failed.given_up);
    let retried = wording::number(failed.count - failed.given_up);
    Problem {
        since: Some(failed.since),
        detail: format!(
            "The application has not learnt of these events: {given_up} given up, {retried} still being retried."
        ),
        ..Problem::new(ProblemCode::WebhooksFailed, Severity::Warning, summary, next_step)
    }
}

fn status_count(counts: &[(Status, u64)], wanted: Status) -> u64 {
    counts.iter().find(|(status, _)| *status == wanted).map_or(0, |(_, count)| *count)
}

/// Returns a problem for each group of failed messages with this status, the largest group first. The messages of a
/// group have the same client, status, last provider and last outcome.
fn failed_groups(settings: &Settings, backlog: &Backlog, status: Status) -> Vec<Problem> {
    let groups = backlog.failed.iter().filter(|group| group.status == status && needs_attention(group));
    groups.map(|group| failed_group(settings, group)).collect()
}

/// An email that may have been sent, and that was canceled or has expired since, leaves nothing to decide.
fn needs_attention(group: &FailedGroup) -> bool {
    group.status != Status::FailedOutcomeUnknown || group.retryable > 0
}

fn failed_group(settings: &Settings, group: &FailedGroup) -> Problem {
    let provider = group.last_provider.clone().map_or(LastProvider::NotCalled, LastProvider::Named);
    let status = group.status.as_str();
    let outcome = group.last_outcome.map(OutcomeClass::as_str);
    let messages = AffectedMessages::matching(Filter {
        statuses: vec![group.status],
        client: Some(ClientId::new(&group.client)),
        provider: Some(provider),
        last_outcome: group.last_outcome,
        ..Filter::default()
    });
    let subject = ProblemSubject {
        provider: group.last_provider.as_ref().map(|name| name.as_str().to_owned()),
        client: Some(group.client.clone()),
        status: Some(status.to_owned()),
        outcome: outcome.map(str::to_owned),
        ..ProblemSubject::default()
    };
    let count = wording::count(group.count, "message");
    let status_label = wording::label(status).to_lowercase();
    let summary = format!("{count} of client {} {status_label}", group.client);
    let advice = match (group.status, &group.last_provider) {
        (Status::FailedOutcomeUnknown, _) => {
            "Look them up at the provider. Confirm those that it has sent, and retry or cancel the others".to_owned()
        }
        (Status::FailedRetriesExhausted, _) if group.retryable == 0 => {
            "Cancel them, or send those again that are still wanted".to_owned()
        }
        _ if group.retryable == 0 => "Cancel them".to_owned(),
        (_, Some(provider)) if group.last_outcome == Some(OutcomeClass::Declined) => {
            format!("{}, then retry them", correct_rejection(settings, provider.as_str()))
        }
        _ => "Retry them once the cause is gone, or cancel them".to_owned(),
    };
    let next_step = format!("{advice}. {} lists them.", command("list", &messages));
    Problem {
        subject,
        since: Some(group.since),
        detail: failure_cause(group),
        messages: Some(AffectedMessages { count: group.count, retryable: group.retryable, ..messages }),
        ..Problem::new(ProblemCode::MessagesFailed, Severity::Warning, summary, next_step)
    }
}

fn failure_cause(group: &FailedGroup) -> String {
    let cause = match (&group.last_provider, group.last_outcome) {
        (_, None) => "No provider was tried.".to_owned(),
        (None, Some(OutcomeClass::Declined)) => "No provider can send such an email.".to_owned(),
        (Some(last), Some(OutcomeClass::Declined)) => format!("No provider took them. The last one tried was {last}."),
        (None, Some(outcome)) => format!("Last outcome: {}, before any provider was called.", outcome_label(outcome)),
        (Some(provider), Some(outcome)) => format!("Last outcome: {}, at provider {provider}.", outcome_label(outcome)),
    };
    match group.count - group.retryable {
        0 => cause,
        count => format!(
            "{cause} {} cannot be retried: expired, canceled, erased, or sensitive and too old.",
            wording::number(count)
        ),
    }
}

fn outcome_label(outcome: OutcomeClass) -> String {
    wording::label(outcome.as_str()).to_lowercase()
}

/// The problem of messages that would have failed without their other recipients.
fn partly_sent(group: &PartlySentGroup) -> Problem {
    let provider = group.provider.clone().map_or(LastProvider::NotCalled, LastProvider::Named);
    let status = Status::SuccessSent.as_str();
    let messages = AffectedMessages::matching(Filter {
        statuses: vec![Status::SuccessSent],
        accepted_after: Some(group.accepted_since),
        ..unsent(&group.client, provider, group.outcome)
    });
    let subject = ProblemSubject {
        provider: group.provider.as_ref().map(|name| name.as_str().to_owned()),
        client: Some(group.client.clone()),
        status: Some(status.to_owned()),
        outcome: Some(group.outcome.as_str().to_owned()),
        ..ProblemSubject::default()
    };
    let summary = format!("{} of client {} partly sent", wording::count(group.count, "message"), group.client);
    let next_step = format!(
        "Correct what the replies in the history of the emails name, then send them again. {} lists them. {} sends \
         them to those who got nothing.",
        command("list", &messages),
        command("resend", &messages)
    );
    Problem {
        subject,
        since: Some(group.since),
        detail: "Some of their recipients got nothing, because no provider took the email for them.".to_owned(),
        messages: Some(AffectedMessages { count: group.count, ..messages }),
        ..Problem::new(ProblemCode::MessagesFailed, Severity::Warning, summary, next_step)
    }
}

/// Selects a client's emails with a recipient who got nothing, after this outcome at this provider.
fn unsent(client: &str, provider: LastProvider, outcome: OutcomeClass) -> Filter {
    Filter {
        client: Some(ClientId::new(client)),
        provider: Some(provider),
        last_outcome: Some(outcome),
        delivery: Some(DeliveryFilter::Unsent),
        ..Filter::default()
    }
}

fn add_wrong_addresses(groups: &mut Vec<WrongAddresses>, partly_sent: PartlySentGroup) {
    let PartlySentGroup { client, provider, last_hour, since_yesterday, .. } = partly_sent;
    match groups.iter_mut().find(|group| group.client == client && group.provider == provider) {
        Some(group) => {
            group.last_hour += last_hour;
            group.since_yesterday += since_yesterday;
        }
        None => groups.push(WrongAddresses { client, provider, last_hour, since_yesterday }),
    }
}

/// Returns a problem if many addresses were wrong in one period. Wrong addresses are counted in groups, by
/// client and provider. `in_period` returns a group's count in that period, and `sent` is the number of messages sent
/// in the same period.
fn many_wrong_addresses(
    groups: &[WrongAddresses],
    in_period: fn(&WrongAddresses) -> u64,
    sent: u64,
    period: &str,
) -> Option<Problem> {
    let count: u64 = groups.iter().map(in_period).sum();
    if count < MANY_WRONG_ADDRESSES || count * 100 < sent * WRONG_ADDRESS_PERCENT {
        return None;
    }
    let largest = groups.iter().max_by_key(|group| in_period(group))?;
    let (provider, cause) = match &largest.provider {
        Some(name) => (LastProvider::Named(name.clone()), format!("rejected by provider {name}")),
        None => (LastProvider::NotCalled, "on the suppression list".to_owned()),
    };
    let messages = AffectedMessages::matching(Filter {
        statuses: vec![Status::FailedNotRetryable, Status::SuccessSent],
        ..unsent(&largest.client, provider, OutcomeClass::RecipientRejected)
    });
    let next_step =
        format!("Find out where the client gets these addresses. {} lists the emails.", command("list", &messages));
    Some(Problem {
        detail: format!(
            "{period}: {} not sent, against {} sent. The largest group is {} of client {}, {cause}.",
            wording::count(count, "message"),
            wording::number(sent),
            wording::number(in_period(largest)),
            largest.client
        ),
        messages: Some(messages),
        ..Problem::new(ProblemCode::ManyWrongAddresses, Severity::Warning, "Many addresses are wrong", next_step)
    })
}

/// Returns a problem if many messages have expired. The backlog counts only waiting and failed messages, not expired
/// ones, so `counts` comes from the tally. The tally counts messages by the day on which they were accepted.
fn expired_messages(counts: &[(Status, u64)], yesterday: Date) -> Option<Problem> {
    let expired = status_count(counts, Status::Expired);
    let total: u64 = counts.iter().map(|(_, count)| count).sum();
    if expired == 0 || expired * 100 < total * EXPIRED_PERCENT {
        return None;
    }
    let accepted_after = Some(yesterday.midnight().assume_utc());
    let messages =
        AffectedMessages::matching(Filter { statuses: vec![Status::Expired], accepted_after, ..Filter::default() });
    let summary = "Messages have expired before a provider accepted them";
    let next_step = format!("Read in their history what they waited for. {} lists them.", command("list", &messages));
    Some(Problem {
        detail: format!("{} of {} accepted today and yesterday.", wording::number(expired), wording::number(total)),
        messages: Some(AffectedMessages { count: expired, ..messages }),
        ..Problem::new(ProblemCode::MessagesExpired, Severity::Warning, summary, next_step)
    })
}
