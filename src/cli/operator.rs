//! `postrider lanes` and `postrider overview`.

use std::time::Duration;

use clap::{Args, Subcommand};
use postrider_monitoring::wording;
use postrider_primitives::duration;
use postrider_proto::v1::{
    ChainQueue, DeliveryCount, DeliveryOverview, GetOverviewRequest, GetOverviewResponse, Lane, ListLanesRequest,
    ListLanesResponse, OldestDue, Priority, RunningVersion, SetLaneModeRequest,
};
use serde_json::{Map, Value, json};

use super::{
    CommandError, ExitStatus,
    connection::{ConnectionOptions, OperatorClient},
    output::{Format, cell, print_note, table},
    overview_clients::{clients_json, clients_text},
    providers::{demotion_json, demotions_table},
    send::PriorityArg,
    table::{Table, fit_lines},
    values::{enum_name, or_null, status_name, time_text, time_to_second},
};

/// Show the lanes (queues of one chain, priority and client), or pause one.
#[derive(Debug, Args)]
#[command(after_help = "\
Examples:
  postrider lanes
  postrider lanes pause default bulk shop
  postrider lanes resume default bulk shop")]
pub(super) struct Lanes {
    #[command(flatten)]
    format: Format,
    #[command(flatten)]
    service: ConnectionOptions,
    #[command(subcommand)]
    action: Option<LanesAction>,
}

#[derive(Debug, Subcommand)]
enum LanesAction {
    /// Show the lanes. This is the default.
    List,
    /// Hold back the messages of a lane until it is resumed.
    Pause(LaneName),
    /// Continue to send the messages of a lane.
    Resume(LaneName),
}

#[derive(Debug, Args)]
struct LaneName {
    /// Chain of the lane.
    chain: String,
    /// Priority of the lane.
    #[arg(value_enum, ignore_case = true)]
    priority: PriorityArg,
    /// Client of the lane.
    #[arg(value_name = "OF_CLIENT")]
    of_client: String,
}

impl Lanes {
    pub(super) async fn run(&self) -> Result<ExitStatus, CommandError> {
        let mut operator = self.service.connect_as_operator().await?;
        match &self.action {
            None | Some(LanesAction::List) => {
                let ListLanesResponse { lanes, queues } =
                    operator.list_lanes(self.service.request(ListLanesRequest {})).await?.into_inner();
                let json = lanes.iter().map(|lane| lane_json(lane, &queues)).collect();
                self.format.print(&json, &(lanes_table(&lanes) + &queues_text(&queues)))?;
            }
            Some(action @ (LanesAction::Pause(lane) | LanesAction::Resume(lane))) => {
                self.set(action, lane, &mut operator).await?;
            }
        }
        Ok(ExitStatus::Done)
    }

    async fn set(
        &self,
        action: &LanesAction,
        lane: &LaneName,
        operator: &mut OperatorClient,
    ) -> Result<(), CommandError> {
        let paused = matches!(action, LanesAction::Pause(_));
        let (chain, priority, client) = (&lane.chain, Priority::from(lane.priority), &lane.of_client);
        let request =
            SetLaneModeRequest { chain: chain.clone(), priority: priority.into(), client: client.clone(), paused };
        let response = operator.set_lane_mode(self.service.request(request)).await?.into_inner();
        if !response.warning.is_empty() {
            print_note(&response.warning)?;
        }
        let mode = lane_mode(response.paused);
        let priority = enum_name(priority.as_str_name(), "PRIORITY_");
        let json = json!({ "chain": chain, "priority": priority, "client": client, "mode": mode });
        self.format.print_line(&json, &format!("{chain}  {priority}  {client}  {mode}\n"))
    }
}

fn lane_mode(paused: bool) -> &'static str {
    if paused { "paused" } else { "on" }
}

fn longest_wait(lane: &Lane) -> Option<Duration> {
    lane.counts.as_ref()?.longest_wait?.try_into().ok()
}

/// Says for each queue what it waits for, after an empty line.
fn queues_text(queues: &[ChainQueue]) -> String {
    fit_lines(&queues.iter().map(|queue| format!("\n{}\n", queue.summary)).collect::<String>())
}

/// The same as an addition to the text of another command, which does not fail without it.
pub(super) async fn read_queues_text(service: &ConnectionOptions, client: &mut OperatorClient) -> String {
    let answer = client.list_lanes(service.request(ListLanesRequest {})).await;
    answer.map(|answer| queues_text(&answer.into_inner().queues)).unwrap_or_default()
}

fn lane_json(lane: &Lane, queues: &[ChainQueue]) -> Value {
    let counts = lane.counts.as_ref();
    let queue = queues.iter().find(|queue| queue.chain == lane.chain);
    json!({
        "chain": lane.chain,
        "priority": enum_name(lane.priority().as_str_name(), "PRIORITY_"),
        "client": lane.client,
        "mode": lane_mode(lane.paused),
        "next_due_at": or_null(time_text(lane.next_due_at)),
        "waiting": counts.map(|counts| counts.waiting),
        "scheduled": counts.map(|counts| counts.scheduled),
        "failed": counts.map(|counts| counts.failed),
        "longest_wait_seconds": longest_wait(lane).map(|wait| wait.as_secs_f64()),
        "oldest_message_id": counts.map(|counts| or_null(counts.oldest_message_id.clone())),
        "counted_at": or_null(time_text(counts.and_then(|counts| counts.counted_at))),
        "chain_queue": queue.map(|queue| &queue.summary),
    })
}

fn lanes_table(lanes: &[Lane]) -> String {
    let headers = ["CHAIN", "PRIORITY", "CLIENT", "MODE", "NEXT DUE", "WAITING", "SCHEDULED", "FAILED", "LONGEST WAIT"];
    let by_importance =
        ["CLIENT", "PRIORITY", "CHAIN", "MODE", "WAITING", "LONGEST WAIT", "FAILED", "SCHEDULED", "NEXT DUE"];
    Table::fitted(headers, by_importance).format_rows(lanes.iter().map(lane_row))
}

fn lane_row(lane: &Lane) -> [String; 9] {
    let [waiting, scheduled, failed] = match &lane.counts {
        Some(counts) => [counts.waiting, counts.scheduled, counts.failed].map(|count| count.to_string()),
        None => ["?"; 3].map(str::to_owned),
    };
    [
        lane.chain.clone(),
        enum_name(lane.priority().as_str_name(), "PRIORITY_").to_owned(),
        lane.client.clone(),
        lane_mode(lane.paused).to_owned(),
        cell(&time_text(lane.next_due_at)),
        waiting,
        scheduled,
        failed,
        cell(&longest_wait(lane).map(whole_seconds).unwrap_or_default()),
    ]
}

/// Formats a duration in whole seconds. Anything shorter than a second is shown as `1s`.
fn whole_seconds(duration: Duration) -> String {
    duration::format(Duration::from_secs(duration.as_secs().max(1)))
}

/// Show the messages by status, the emails of each client, and the deliveries.
#[derive(Debug, Args)]
#[command(after_help = "\
Examples:
  postrider overview
  postrider overview --hours 1 --output json")]
pub(super) struct Overview {
    /// Count the emails of each client for this many hours, from 1 to 24.
    #[arg(long, default_value_t = 24, value_name = "N", value_parser = clap::value_parser!(u32).range(1..=24))]
    hours: u32,
    #[command(flatten)]
    format: Format,
    #[command(flatten)]
    service: ConnectionOptions,
}

impl Overview {
    pub(super) async fn run(&self) -> Result<ExitStatus, CommandError> {
        let mut client = self.service.connect_as_operator().await?;
        let request = GetOverviewRequest { hours: self.hours };
        let overview = client.get_overview(self.service.request(request)).await?.into_inner();
        let may_have_queue = overview.oldest_due.iter().any(|oldest| !oldest_age(oldest).is_zero());
        let shows_queues = may_have_queue && !self.format.is_json();
        let queues = if shows_queues { read_queues_text(&self.service, &mut client).await } else { String::new() };
        self.format.print(&overview_json(&overview), &(overview_text(&overview) + &queues))?;
        Ok(ExitStatus::Done)
    }
}

fn oldest_age(oldest: &OldestDue) -> Duration {
    oldest.age.and_then(|age| age.try_into().ok()).unwrap_or_default()
}

fn oldest_priority(oldest: &OldestDue) -> &'static str {
    enum_name(oldest.priority().as_str_name(), "PRIORITY_")
}

fn overview_json(overview: &GetOverviewResponse) -> Value {
    let counts = overview.counts.iter().map(|count| (status_name(count.status), count.count));
    let oldest = overview.oldest_due.iter().map(|due| (oldest_priority(due), oldest_age(due).as_secs_f64()));
    let deliveries = overview.deliveries.as_ref().map(deliveries_json);
    let demotions: Value = overview.demotions.iter().map(demotion_json).collect();
    json!({
        "messages": counts.collect::<Value>(),
        "oldest_due_seconds": oldest.collect::<Value>(),
        "deliveries": deliveries,
        "saved_by_failover": overview.saved_by_failover,
        "emails": overview.clients.as_ref().map(clients_json),
        "demotions": demotions,
        "versions": overview.versions.iter().map(version_json).collect::<Value>(),
    })
}

fn version_json(running: &RunningVersion) -> Value {
    json!({ "version": running.version, "processes": running.processes })
}

fn kind_name(count: &DeliveryCount) -> &'static str {
    enum_name(count.kind().as_str_name(), "DELIVERY_EVENT_KIND_")
}

fn event_rate(count: &DeliveryCount) -> Option<f64> {
    (count.recipients > 0).then(|| count.count as f64 / count.recipients as f64)
}

fn deliveries_json(deliveries: &DeliveryOverview) -> Value {
    let mut events: Map<String, Value> = Map::new();
    for count in &deliveries.counts {
        let json = json!({ "count": count.count, "recipients": count.recipients, "rate": event_rate(count) });
        events.insert(kind_name(count).to_owned(), json);
    }
    json!({
        "since": time_to_second(deliveries.since),
        "events_are_set_up": deliveries.events_are_set_up,
        "events": events,
    })
}

fn deliveries_text(deliveries: &DeliveryOverview) -> String {
    let since = time_to_second(deliveries.since);
    if !deliveries.events_are_set_up {
        return "Deliveries, bounces and complaints are unknown: no provider is set up to report them.\n".to_owned();
    }
    if deliveries.counts.iter().all(|count| count.count == 0) {
        return format!("No delivery, bounce or complaint was counted since {since}.\n");
    }
    table(["EVENT", "COUNT", "RATE", "SINCE"], deliveries.counts.iter().map(|count| delivery_row(count, &since)))
}

fn delivery_row(events: &DeliveryCount, since: &str) -> [String; 4] {
    let (count, rate) = match event_rate(events) {
        Some(rate) => (events.count.to_string(), format!("{:.2}% of {}", rate * 100.0, events.recipients)),
        None => ("-".to_owned(), "not reported".to_owned()),
    };
    [kind_name(events).to_owned(), count, rate, since.to_owned()]
}

fn oldest_row(oldest: &OldestDue) -> [String; 2] {
    let age = oldest_age(oldest);
    let age = if age.is_zero() { "-".to_owned() } else { whole_seconds(age) };
    [oldest_priority(oldest).to_owned(), age]
}

fn overview_text(overview: &GetOverviewResponse) -> String {
    let counts = overview.counts.iter().map(|count| [status_name(count.status).to_owned(), count.count.to_string()]);
    let oldest = overview.oldest_due.iter().map(oldest_row);
    let mut parts = vec![table(["STATUS", "MESSAGES"], counts), table(["PRIORITY", "OLDEST DUE FOR"], oldest)];
    parts.extend(overview.deliveries.as_ref().map(deliveries_text));
    parts.extend(wording::saved_by_failover(overview.saved_by_failover).map(|saved| saved + "\n"));
    let events_are_set_up = overview.deliveries.as_ref().is_some_and(|deliveries| deliveries.events_are_set_up);
    parts.extend(overview.clients.as_ref().map(|clients| clients_text(clients, events_are_set_up)));
    parts.extend(demotions_table(overview.demotions.iter()));
    let versions = overview.versions.iter().map(|running| (running.version.as_str(), running.processes));
    parts.extend(wording::mixed_versions(versions).map(|notice| notice + "\n"));
    parts.join("\n")
}

#[cfg(test)]
mod tests {
    use postrider_proto::v1::{Priority, Status, StatusCount};

    use super::*;

    #[test]
    fn the_overview_is_printed_as_tables() {
        let oldest = |priority: Priority, seconds| OldestDue {
            priority: priority.into(),
            age: Some(prost_types::Duration { seconds, nanos: 500_000_000 * i32::from(seconds > 0) }),
        };
        let overview = GetOverviewResponse {
            counts: vec![StatusCount { status: Status::SuccessSent.into(), count: 7 }],
            oldest_due: vec![oldest(Priority::High, 0), oldest(Priority::Bulk, 75)],
            ..GetOverviewResponse::default()
        };
        let expected = "\
STATUS        MESSAGES
SUCCESS_SENT  7

PRIORITY  OLDEST DUE FOR
HIGH      -
BULK      1m 15s
";
        assert_eq!(overview_text(&overview), expected);
        assert_eq!(overview_json(&overview)["oldest_due_seconds"]["BULK"], 75.5);
    }
}
