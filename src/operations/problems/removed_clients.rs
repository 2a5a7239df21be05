//! Finds clients that were removed from the settings, and whose scheduled emails are still to be sent.

use std::collections::BTreeMap;

use postrider_config::Client;
use postrider_email::{
    delivery::Status,
    filter::{Filter, Scheduled},
    message::ClientId,
};
use postrider_monitoring::{
    problem::{AffectedMessages, Problem, ProblemCode, ProblemSubject, Severity},
    wording,
};
use postrider_store::LaneBacklog;

use super::{command, facts::Facts};

pub(super) fn find(facts: &Facts) -> Vec<Problem> {
    let lanes = Vec::from_iter(facts.lanes.iter().map(|due| (&due.lane.client, facts.backlog(&due.lane))));
    let counts = count_left_behind(&facts.settings.clients, &lanes);
    counts.into_iter().map(|(client, count)| problem(client, count)).collect()
}

/// Counts the queued emails of each removed client that has scheduled ones. Emails that are due leave within moments,
/// or have a problem of their own. Without clients in the settings, each caller chooses its own name.
fn count_left_behind<'a>(
    clients: &BTreeMap<String, Client>,
    lanes: &[(&'a ClientId, LaneBacklog)],
) -> BTreeMap<&'a ClientId, u64> {
    let mut counts = BTreeMap::new();
    for &(client, backlog) in lanes {
        if backlog.scheduled > 0 && !clients.is_empty() && !clients.contains_key(client.as_str()) {
            counts.insert(client, 0);
        }
    }
    for &(client, backlog) in lanes {
        if let Some(count) = counts.get_mut(client) {
            *count += backlog.scheduled + backlog.waiting + backlog.restored;
        }
    }
    counts
}

fn problem(client: &ClientId, count: u64) -> Problem {
    let messages = AffectedMessages::matching(Filter {
        statuses: Filter::default().statuses_among(Status::is_queued),
        client: Some(client.clone()),
        scheduled: Some(Scheduled::Included),
        ..Filter::default()
    });
    let summary = format!("Client {client} is not in the settings, but has scheduled emails");
    let next_step = format!("Cancel them if they must not be sent. {} does that.", command("cancel", &messages));
    Problem {
        subject: ProblemSubject { client: Some(client.to_string()), ..ProblemSubject::default() },
        detail: format!("Postrider will still send {}.", wording::count(count, "email")),
        messages: Some(AffectedMessages { count, ..messages }),
        ..Problem::new(ProblemCode::ClientRemoved, Severity::Warning, summary, next_step)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_removed_client_with_scheduled_emails_is_counted() {
        let shop = ClientId::new("shop");
        // The client in the settings, then the scheduled emails of one lane and the waiting ones of another.
        for (known, scheduled, waiting, expected) in [
            (Some("billing"), 2, 0, Some(2)),
            (Some("billing"), 2, 1, Some(3)),
            (Some("billing"), 0, 1, None),
            (Some("shop"), 2, 0, None),
            (None, 2, 0, None),
        ] {
            let clients = BTreeMap::from_iter(known.map(|name| (name.to_owned(), Client::default())));
            let lanes = [
                (&shop, LaneBacklog { waiting, failed: 1, ..LaneBacklog::default() }),
                (&shop, LaneBacklog { scheduled, ..LaneBacklog::default() }),
            ];
            let count = count_left_behind(&clients, &lanes).into_values().next();
            assert_eq!(count, expected, "{known:?} {scheduled} {waiting}");
        }
    }
}
