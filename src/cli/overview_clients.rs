//! The numbers of emails of each client, as `postrider overview` prints them. The service divides the reported period
//! into *intervals* of equal length, and counts the emails in each.

use std::time::Duration;

use postrider_proto::v1::{ClientEmails, ClientOverview, EmailCounts};
use prost_types::Timestamp;
use serde_json::{Map, Value, json};

use super::{
    output::{cell, table},
    values::time_to_second,
};

pub(super) fn clients_json(overview: &ClientOverview) -> Value {
    json!({
        "since": time_to_second(overview.since),
        "interval_seconds": interval(overview).as_secs(),
        "clients": overview.clients.iter().map(client_json).collect::<Value>(),
    })
}

/// Formats the table of clients. Without delivery events, bounces are unknown, so they show as a dash rather than 0.
pub(super) fn clients_text(overview: &ClientOverview, events_are_set_up: bool) -> String {
    let since = time_to_second(overview.since);
    if overview.clients.is_empty() {
        return format!("No client has sent an email since {since}.\n");
    }
    let rows = overview.clients.iter().map(|client| {
        let total = client.total.unwrap_or_default();
        let reasons: Vec<String> =
            client.refusals.iter().map(|refusal| format!("{} {}", refusal.count, refusal.reason)).collect();
        [
            client.client.clone(),
            total.accepted.to_string(),
            if events_are_set_up { total.bounced.to_string() } else { cell("") },
            total.refused.to_string(),
            cell(&peak_text(overview, client).unwrap_or_default()),
            cell(&reasons.join(", ")),
        ]
    });
    let peak_header = format!("MOST IN {} MIN", interval(overview).as_secs() / 60);
    let headers = ["CLIENT", "ACCEPTED", "BOUNCED", "REFUSED", &peak_header, "REFUSED FOR"];
    format!("Emails since {since}:\n{}", table(headers, rows))
}

fn client_json(client: &ClientEmails) -> Value {
    let total = client.total.unwrap_or_default();
    let series = |count: fn(&EmailCounts) -> u64| client.intervals.iter().map(count).collect::<Value>();
    let refusals = client.refusals.iter().map(|refusal| (refusal.reason.clone(), refusal.count.into()));
    json!({
        "client": client.client,
        "accepted": total.accepted,
        "bounced": total.bounced,
        "refused": total.refused,
        "refusals": refusals.collect::<Map<String, Value>>(),
        "intervals": {
            "accepted": series(|counts| counts.accepted),
            "bounced": series(|counts| counts.bounced),
            "refused": series(|counts| counts.refused),
        },
    })
}

fn interval(overview: &ClientOverview) -> Duration {
    overview.interval.and_then(|interval| interval.try_into().ok()).unwrap_or_default()
}

/// The number of accepted emails in the client's busiest interval, and the start of that interval.
fn peak_text(overview: &ClientOverview, client: &ClientEmails) -> Option<String> {
    let (index, counts) = client.intervals.iter().enumerate().max_by_key(|(_, counts)| counts.accepted)?;
    let seconds = overview.since?.seconds + (interval(overview).as_secs() * index as u64).cast_signed();
    let start = time_to_second(Some(Timestamp { seconds, nanos: 0 }));
    (counts.accepted > 0).then(|| format!("{} from {start}", counts.accepted))
}

#[cfg(test)]
mod tests {
    use postrider_proto::v1::RefusalCount;

    use super::*;

    #[test]
    fn a_client_is_printed_with_its_busiest_interval_and_its_reasons() {
        let counts = |accepted, bounced, refused| EmailCounts { accepted, bounced, refused };
        let shop = ClientEmails {
            client: "shop".into(),
            total: Some(counts(5003, 2, 4)),
            intervals: vec![counts(1, 0, 0), counts(5000, 2, 0), counts(2, 0, 4)],
            refusals: vec![RefusalCount { reason: "RATE_LIMITED".into(), count: 4 }],
        };
        let overview = ClientOverview {
            since: Some(Timestamp::default()),
            interval: Some(prost_types::Duration { seconds: 1200, nanos: 0 }),
            clients: vec![shop],
        };
        let expected = "\
Emails since 1970-01-01T00:00:00Z:
CLIENT  ACCEPTED  BOUNCED  REFUSED  MOST IN 20 MIN                  REFUSED FOR
shop    5003      2        4        5000 from 1970-01-01T00:20:00Z  4 RATE_LIMITED
";
        assert_eq!(clients_text(&overview, true), expected);
        assert!(clients_text(&overview, false).contains("5003      -        4"));
        assert_eq!(clients_json(&overview)["clients"][0]["intervals"]["accepted"], json!([1, 5000, 2]));
    }
}
