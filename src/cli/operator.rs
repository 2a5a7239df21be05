//! `postrider lanes` and `postrider overview`.

use std::time::Duration;

use clap::{Args, Subcommand};
use serde_json::{Map, Value, json};

use super::{
    CommandError, ExitStatus,
    connection::{ConnectionOptions, OperatorClient},
    output::{Format, cell, table},
    send::PriorityWord,
    status::{or_null, strip, time, word},
};
use crate::proto::v1::{
    GetOverviewRequest, GetOverviewResponse, Lane, ListLanesRequest, OldestDue, Priority, SetLaneModeRequest,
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
    priority: PriorityWord,
    /// Client of the lane.
    #[arg(value_name = "OF_CLIENT")]
    of_client: String,
}

impl Lanes {
    pub(super) async fn run(&self) -> Result<ExitStatus, CommandError> {
        let mut operator = self.service.connect_as_operator().await?;
        match &self.action {
            None => {
                let lanes = operator.list_lanes(self.service.request(ListLanesRequest {})).await?.into_inner().lanes;
                self.format.print(&lanes.iter().map(lane_json).collect(), &lanes_table(&lanes))?;
            }
            Some(action) => self.set(action, &mut operator).await?,
        }
        Ok(ExitStatus::Done)
    }

    async fn set(&self, action: &LanesAction, operator: &mut OperatorClient) -> Result<(), CommandError> {
        let (LanesAction::Pause(lane) | LanesAction::Resume(lane)) = action;
        let paused = matches!(action, LanesAction::Pause(_));
        let (chain, priority, client) = (&lane.chain, Priority::from(lane.priority), &lane.of_client);
        let request =
            SetLaneModeRequest { chain: chain.clone(), priority: priority.into(), client: client.clone(), paused };
        let mode = lane_mode(operator.set_lane_mode(self.service.request(request)).await?.into_inner().paused);
        let priority = strip(priority.as_str_name(), "PRIORITY_");
        let json = json!({ "chain": chain, "priority": priority, "client": client, "mode": mode });
        self.format.print_line(&json, &format!("{chain}  {priority}  {client}  {mode}\n"))
    }
}

fn lane_mode(paused: bool) -> &'static str {
    if paused { "paused" } else { "on" }
}

fn lane_json(lane: &Lane) -> Value {
    json!({
        "chain": lane.chain,
        "priority": strip(lane.priority().as_str_name(), "PRIORITY_"),
        "client": lane.client,
        "mode": lane_mode(lane.paused),
        "next_due_at": or_null(time(lane.next_due_at)),
    })
}

fn lanes_table(lanes: &[Lane]) -> String {
    let row = |lane: &Lane| {
        [
            lane.chain.clone(),
            strip(lane.priority().as_str_name(), "PRIORITY_").to_owned(),
            lane.client.clone(),
            lane_mode(lane.paused).to_owned(),
            cell(&time(lane.next_due_at)),
        ]
    };
    table(["CHAIN", "PRIORITY", "CLIENT", "MODE", "NEXT DUE"], lanes.iter().map(row))
}

/// Show how many messages are in each status, and how long the oldest has been due.
#[derive(Debug, Args)]
#[command(after_help = "\
Examples:
  postrider overview
  postrider overview --output json")]
pub(super) struct Overview {
    #[command(flatten)]
    format: Format,
    #[command(flatten)]
    service: ConnectionOptions,
}

impl Overview {
    pub(super) async fn run(&self) -> Result<ExitStatus, CommandError> {
        let mut client = self.service.connect_as_operator().await?;
        let overview = client.get_overview(self.service.request(GetOverviewRequest {})).await?.into_inner();
        self.format.print(&overview_json(&overview), &overview_text(&overview))?;
        Ok(ExitStatus::Done)
    }
}

fn oldest_age(oldest: &OldestDue) -> Duration {
    oldest.age.and_then(|age| age.try_into().ok()).unwrap_or_default()
}

fn oldest_priority(oldest: &OldestDue) -> &'static str {
    strip(oldest.priority().as_str_name(), "PRIORITY_")
}

fn overview_json(overview: &GetOverviewResponse) -> Value {
    let counts = overview.counts.iter().map(|count| (word(count.status).to_owned(), count.count.into()));
    let oldest =
        overview.oldest_due.iter().map(|one| (oldest_priority(one).to_owned(), oldest_age(one).as_secs_f64().into()));
    let (counts, oldest): (Map<String, Value>, Map<String, Value>) = (counts.collect(), oldest.collect());
    serde_json::json!({ "messages": counts, "oldest_due_seconds": oldest })
}

fn overview_text(overview: &GetOverviewResponse) -> String {
    let counts = overview.counts.iter().map(|count| [word(count.status).to_owned(), count.count.to_string()]);
    let due = |oldest: &OldestDue| match oldest_age(oldest) {
        Duration::ZERO => "-".to_owned(),
        age => humantime::format_duration(Duration::from_secs(age.as_secs().max(1))).to_string(),
    };
    let oldest = overview.oldest_due.iter().map(|one| [oldest_priority(one).to_owned(), due(one)]);
    format!("{}\n{}", table(["STATUS", "MESSAGES"], counts), table(["PRIORITY", "OLDEST DUE FOR"], oldest))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::proto::v1::{Priority, Status, StatusCount};

    #[test]
    fn the_overview_is_printed_as_tables() {
        let oldest = |priority: Priority, seconds| OldestDue {
            priority: priority.into(),
            age: Some(prost_types::Duration { seconds, nanos: 500_000_000 * i32::from(seconds > 0) }),
        };
        let overview = GetOverviewResponse {
            counts: vec![StatusCount { status: Status::SuccessSent.into(), count: 7 }],
            oldest_due: vec![oldest(Priority::High, 0), oldest(Priority::Bulk, 75)],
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
