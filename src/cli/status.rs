//! `postrider status` and `postrider watch`, and how a status is printed.

use std::time::Duration;

use clap::Args;
use serde_json::{Value, json};
use time::OffsetDateTime;
use tokio::time::{Instant, sleep};

use super::{
    CommandError, ExitStatus, any_client,
    connection::{ConnectionOptions, EmailClient},
    output::{self, Format},
};
use crate::{
    backoff::Backoff,
    proto::v1::{self, GetStatusRequest, GetStatusResponse, WatchStatusRequest},
    rfc3339,
};

/// Show the status and the history of a message.
#[derive(Debug, Args)]
#[command(after_help = "\
Examples:
  postrider status 01a231ab-bfb8-7e39-84bf-7aabb408eade
  postrider status 01a231ab-bfb8-7e39-84bf-7aabb408eade --output json")]
pub(super) struct ShowStatus {
    /// The message ID, as printed by `send`.
    message_id: String,
    #[command(flatten)]
    format: Format,
    #[command(flatten)]
    service: ConnectionOptions,
}

impl ShowStatus {
    pub(super) async fn run(&self) -> Result<ExitStatus, CommandError> {
        let mut client = self.service.connect().await?;
        let response = get(&self.service, &mut client, &self.message_id).await?;
        self.format.print(&to_json(&response), &for_people(&response))?;
        Ok(exit(response.status()))
    }
}

/// `wait` prints no progress during this time, so an email that is sent quickly produces none.
const USUAL_WAIT: Duration = Duration::from_millis(300);

/// Polls until the message is finished or has failed, or the time is up, and returns the last status. It continues
/// while the service is unavailable, since the message is already accepted. What happens meanwhile goes to standard
/// error.
pub(super) async fn wait(
    service: &ConnectionOptions,
    client: &mut EmailClient,
    message_id: &str,
    longest: Duration,
) -> Result<GetStatusResponse, CommandError> {
    let (deadline, quiet_until) = (Instant::now() + longest, Instant::now() + USUAL_WAIT);
    let mut backoff = Backoff::new(Duration::from_millis(50), Duration::from_secs(1));
    let mut shown = Vec::new();
    loop {
        let answer = get(service, client, message_id).await;
        let goes_on = match &answer {
            Ok(response) => exit(response.status()) == ExitStatus::Waiting,
            Err(failure) => matches!(failure, CommandError::Unavailable(_)),
        };
        let delay = backoff.next_delay();
        if !goes_on || Instant::now() + delay > deadline {
            return answer;
        }
        let lines = answer.as_ref().map_or_else(|failure| vec![format!("    no status: {failure}")], progress_lines);
        for line in lines.into_iter().filter(|_| Instant::now() >= quiet_until) {
            if !shown.contains(&line) {
                output::step(&line)?;
                shown.push(line);
            }
        }
        tokio::time::sleep(delay).await;
    }
}

/// The history of an unfinished message, and what it waits for.
fn progress_lines(response: &GetStatusResponse) -> Vec<String> {
    let mut lines = Vec::new();
    for event in &response.events {
        lines.push(event_line(event));
        lines.extend(event.skipped.iter().map(skipped_line));
    }
    lines.extend(response.skipped.iter().map(skipped_line));
    if response.status() != v1::Status::InProcess && !response.waiting_for.is_empty() {
        lines.push(format!("    waiting for: {}", response.waiting_for));
    }
    lines
}

async fn get(
    service: &ConnectionOptions,
    client: &mut EmailClient,
    id: &str,
) -> Result<GetStatusResponse, CommandError> {
    let request = service.request(GetStatusRequest { message_id: id.to_owned() });
    match client.get_status(request).await {
        Ok(response) => Ok(response.into_inner()),
        Err(refusal) if any_client::is_worth_trying(&refusal) => {
            any_client::status(service, &mut service.connect_as_operator().await?, id, &refusal).await
        }
        Err(status) => Err(CommandError::of_one_client(&status)),
    }
}

/// The exit code for a status.
pub(super) fn exit(status: v1::Status) -> ExitStatus {
    match status {
        v1::Status::SuccessSent => ExitStatus::Done,
        v1::Status::FailedNotRetryable | v1::Status::FailedRetriesExhausted | v1::Status::FailedOutcomeUnknown => {
            ExitStatus::Failed
        }
        v1::Status::Expired | v1::Status::Canceled => ExitStatus::NotSent,
        v1::Status::Unspecified | v1::Status::NotYetSent | v1::Status::InProcess | v1::Status::RequiredResend => {
            ExitStatus::Waiting
        }
    }
}

/// The name of a status without its prefix.
pub(super) fn word(status: i32) -> &'static str {
    strip(v1::Status::try_from(status).unwrap_or_default().as_str_name(), "STATUS_")
}

/// An enum name without its prefix; a dash if it is unspecified.
pub(super) fn strip(name: &'static str, prefix: &str) -> &'static str {
    match name.strip_prefix(prefix) {
        Some("UNSPECIFIED") | None => "-",
        Some(word) => word,
    }
}

/// The status as text.
pub(super) fn for_people(response: &GetStatusResponse) -> String {
    let mut lines = vec![format!("{}  {}", response.message_id, word(response.status))];
    let mut fact = |name: &str, value: String| {
        if !value.is_empty() {
            lines.push(format!("  {name:<13} {value}"));
        }
    };
    fact("duplicate of", response.duplicate_of.clone());
    fact("copy of", response.copy_of.clone());
    response.copies.iter().for_each(|copy| fact("sent again as", copy.clone()));
    fact("accepted", time(response.accepted_at));
    fact("next attempt", time(response.next_attempt_at));
    fact("finished", time(response.finished_at));
    fact("chain", response.chain.clone());
    fact("rounds", response.rounds.to_string());
    let has_failed = exit(response.status()) == ExitStatus::Failed;
    fact(if has_failed { "needs" } else { "waiting for" }, response.waiting_for.clone());
    fact("correlation", response.correlation_id.clone());
    fact("document type", response.document_type.clone());
    let recipients =
        response.recipients.iter().map(|one| (recipient_cells(one), one.delivery.iter().map(delivery_line)));
    lines.extend(section("recipients", ["ADDRESS", "STATE", "OUTCOME", "PROVIDER", "CODE", "REPLY"], recipients));
    let history = response.events.iter().map(|event| (event_cells(event), event.skipped.iter().map(skipped_line)));
    lines.extend(section("history", ["TIME", "EVENT", "PROVIDER", "OUTCOME", "CODE", "TOOK", "REPLY"], history));
    if !response.skipped.is_empty() {
        lines.push("  skipped since".to_owned());
    }
    lines.extend(response.skipped.iter().map(skipped_line));
    lines.join("\n") + "\n"
}

/// A table with a title, and with further lines below each row. Nothing if it has no rows.
fn section<const N: usize>(
    title: &str,
    heads: [&str; N],
    rows: impl Iterator<Item = ([String; N], impl Iterator<Item = String>)>,
) -> Vec<String> {
    let (cells, below): (Vec<_>, Vec<_>) = rows.unzip();
    if cells.is_empty() {
        return Vec::new();
    }
    let table = output::table(heads, cells.into_iter().map(|row| row.map(|cell| cell.replace('\n', " "))));
    let mut table = table.lines().map(|line| format!("    {line}"));
    let mut lines: Vec<String> = [format!("  {title}")].into_iter().chain(table.next()).collect();
    lines.extend(table.zip(below).flat_map(|(row, below)| [row].into_iter().chain(below)));
    lines
}

fn recipient_cells(recipient: &v1::RecipientStatus) -> [String; 6] {
    let state = strip(recipient.state().as_str_name(), "RECIPIENT_STATE_");
    let outcome = strip(recipient.outcome().as_str_name(), "OUTCOME_CLASS_");
    let v1::RecipientStatus { address, provider, code, detail, .. } = recipient;
    [address.as_str(), state, outcome, provider.as_str(), code.as_str(), detail.as_str()].map(str::to_owned)
}

fn event_cells(event: &v1::Event) -> [String; 7] {
    let kind = strip(event.kind().as_str_name(), "EVENT_KIND_").to_owned();
    let outcome = match &event.delivery {
        Some(delivery) => delivery_words(delivery) + &enclosed(" to ", &delivery.recipient, ""),
        None => strip(event.outcome().as_str_name(), "OUTCOME_CLASS_").to_owned(),
    };
    let took = event.duration.as_ref().map_or(String::new(), |d| format!("{:.3} s", seconds(d)));
    [time_cell(event.started_at), kind, event.provider.clone(), outcome, event.code.clone(), took, event.detail.clone()]
}

/// Formats an event as a single line, for live output outside a table.
fn event_line(event: &v1::Event) -> String {
    format!("    {}", event_cells(event).join("  ")).trim_end().to_owned()
}

/// Formats the latest delivery event of a recipient, for the line below the recipient's row.
fn delivery_line(event: &v1::DeliveryEvent) -> String {
    let v1::DeliveryEvent { occurred_at, code, detail, .. } = event;
    format!("      {}  {}  {code}  {detail}", delivery_words(event), time(*occurred_at)).trim_end().to_owned()
}

/// The kind of a delivery event, with the details of a bounce.
pub(super) fn delivery_words(event: &v1::DeliveryEvent) -> String {
    let kind = strip(event.kind().as_str_name(), "DELIVERY_EVENT_KIND_");
    let permanence = if event.permanent { "permanent" } else { "temporary" };
    let bounce = bounce_reason(event).map(|reason| format!("{reason}, {permanence}"));
    let cause = event_cause(event).map(|cause| format!("cause {cause}"));
    let details: Vec<String> = bounce.into_iter().chain(cause).collect();
    format!("{kind}{}", enclosed(" (", &details.join(", "), ")"))
}

pub(super) fn event_cause(event: &v1::DeliveryEvent) -> Option<&'static str> {
    (event.cause() != v1::EventCause::Unspecified).then(|| strip(event.cause().as_str_name(), "EVENT_CAUSE_"))
}

pub(super) fn bounce_reason(event: &v1::DeliveryEvent) -> Option<&'static str> {
    let is_bounce = event.kind() == v1::DeliveryEventKind::Bounced;
    is_bounce.then(|| strip(event.bounce_reason().as_str_name(), "BOUNCE_REASON_"))
}

/// Formats a skipped provider. The line goes below the event before which the provider was skipped.
fn skipped_line(skipped: &v1::SkippedProvider) -> String {
    let until = enclosed(" until ", &time(skipped.until), "");
    let cause = enclosed(" (", &skipped.cause, ")");
    format!("      not {}: {}{until}{cause}", skipped.provider, skipped.reason)
}

/// Wraps `text` in `before` and `after`. Returns an empty string if `text` is empty.
fn enclosed(before: &str, text: &str, after: &str) -> String {
    if text.is_empty() { String::new() } else { format!("{before}{text}{after}") }
}

fn seconds(duration: &prost_types::Duration) -> f64 {
    duration.seconds as f64 + f64::from(duration.nanos) / 1e9
}

/// A time as RFC 3339, to the millisecond; empty if there is none.
pub(super) fn time(timestamp: Option<prost_types::Timestamp>) -> String {
    let time = timestamp.and_then(|at| {
        OffsetDateTime::from_unix_timestamp(at.seconds).ok()?.replace_nanosecond(at.nanos.try_into().ok()?).ok()
    });
    time.and_then(|time| rfc3339::milliseconds(time).ok()).unwrap_or_default()
}

/// Like `time`, but always with three decimals, so that the times in a column have the same width.
pub(super) fn time_cell(timestamp: Option<prost_types::Timestamp>) -> String {
    match time(timestamp).strip_suffix('Z').map(|at| at.split_once('.').unwrap_or((at, ""))) {
        Some((seconds, fraction)) => format!("{seconds}.{fraction:0<3}Z"),
        None => String::new(),
    }
}

/// A text as JSON; null if it is empty.
pub(super) fn or_null(text: String) -> Value {
    if text.is_empty() { Value::Null } else { Value::String(text) }
}

pub(super) fn to_json(response: &GetStatusResponse) -> Value {
    json!({
        "message_id": response.message_id,
        "duplicate_of": or_null(response.duplicate_of.clone()),
        "copy_of": or_null(response.copy_of.clone()),
        "copies": response.copies,
        "status": word(response.status),
        "accepted_at": or_null(time(response.accepted_at)),
        "next_attempt_at": or_null(time(response.next_attempt_at)),
        "finished_at": or_null(time(response.finished_at)),
        "rounds": response.rounds,
        "waiting_for": or_null(response.waiting_for.clone()),
        "correlation_id": or_null(response.correlation_id.clone()),
        "document_type": or_null(response.document_type.clone()),
        "chain": response.chain,
        "recipients": response.recipients.iter().map(recipient_json).collect::<Vec<_>>(),
        "events": response.events.iter().map(event_json).collect::<Vec<_>>(),
        "skipped": response.skipped.iter().map(skipped_json).collect::<Vec<_>>(),
    })
}

pub(super) fn recipient_json(recipient: &v1::RecipientStatus) -> Value {
    json!({
        "address": recipient.address,
        "state": strip(recipient.state().as_str_name(), "RECIPIENT_STATE_"),
        "outcome": strip(recipient.outcome().as_str_name(), "OUTCOME_CLASS_"),
        "provider": recipient.provider,
        "code": recipient.code,
        "detail": recipient.detail,
        "delivery": recipient.delivery.as_ref().map(delivery_json),
    })
}

fn event_json(event: &v1::Event) -> Value {
    json!({
        "kind": strip(event.kind().as_str_name(), "EVENT_KIND_"),
        "started_at": time(event.started_at),
        "duration_seconds": event.duration.as_ref().map(seconds),
        "round": event.round,
        "provider": event.provider,
        "outcome": strip(event.outcome().as_str_name(), "OUTCOME_CLASS_"),
        "scope": strip(event.scope().as_str_name(), "OUTCOME_SCOPE_"),
        "code": event.code,
        "detail": event.detail,
        "provider_message_id": event.provider_message_id,
        "delivery": event.delivery.as_ref().map(delivery_json),
        "skipped": event.skipped.iter().map(skipped_json).collect::<Vec<_>>(),
    })
}

pub(super) fn delivery_json(event: &v1::DeliveryEvent) -> Value {
    json!({
        "kind": strip(event.kind().as_str_name(), "DELIVERY_EVENT_KIND_"),
        "occurred_at": time(event.occurred_at),
        "recipient": or_null(event.recipient.clone()),
        "provider": event.provider,
        "code": event.code,
        "detail": event.detail,
        "permanent": bounce_reason(event).map(|_| event.permanent),
        "bounce_reason": bounce_reason(event),
        "cause": event_cause(event),
    })
}

fn skipped_json(skipped: &v1::SkippedProvider) -> Value {
    let (until, cause) = (or_null(time(skipped.until)), or_null(skipped.cause.clone()));
    json!({ "provider": skipped.provider, "reason": skipped.reason, "until": until, "cause": cause })
}

/// The delay before the stream is reopened, and between polls when watching as an operator.
const WATCH_DELAY: Duration = Duration::from_millis(500);

/// Show the status of a message, and each change, until it is finished.
///
/// If the service stops meanwhile, the command tries to connect again. JSON output has one object per line.
#[derive(Debug, Args)]
#[command(after_help = "\
Examples:
  postrider watch 01a231ab-bfb8-7e39-84bf-7aabb408eade
  postrider watch 01a231ab-bfb8-7e39-84bf-7aabb408eade --until-failed")]
pub(super) struct Watch {
    /// The message ID, as printed by `send`.
    message_id: String,
    /// Also end when the message has failed.
    #[arg(long)]
    until_failed: bool,
    /// Also wait for delivery events.
    #[arg(long)]
    until_reported: bool,
    #[command(flatten)]
    format: Format,
    #[command(flatten)]
    service: ConnectionOptions,
}

/// What was printed so far.
#[derive(Default)]
struct PrintedState {
    last: Option<GetStatusResponse>,
    /// Since when the service has sent nothing but errors.
    failing_since: Option<Instant>,
}

impl Watch {
    pub(super) async fn run(&self) -> Result<ExitStatus, CommandError> {
        let mut client = self.service.connect().await?;
        let mut shown = PrintedState::default();
        loop {
            let failure = match self.follow(&mut client, &mut shown).await {
                Ok(exit) => return Ok(exit),
                Err(failure) => failure,
            };
            let since = *shown.failing_since.get_or_insert_with(Instant::now);
            let may_recover = matches!(failure, CommandError::Unavailable(_)) && shown.last.is_some();
            if !may_recover || since.elapsed() > self.service.timeout() {
                return Err(failure);
            }
            sleep(WATCH_DELAY).await;
        }
    }

    /// Prints the changes of one stream until it ends.
    async fn follow(&self, client: &mut EmailClient, shown: &mut PrintedState) -> Result<ExitStatus, CommandError> {
        let request = WatchStatusRequest {
            message_id: self.message_id.clone(),
            until_failed: self.until_failed,
            until_reported: self.until_reported,
        };
        let mut changes = match client.watch_status(self.service.request(request)).await {
            Err(refusal) if any_client::is_worth_trying(&refusal) => return self.poll(&refusal, shown).await,
            answered => answered.map_err(|status| CommandError::of_one_client(&status))?.into_inner(),
        };
        while let Some(change) = changes.message().await.map_err(|status| CommandError::of_one_client(&status))? {
            change.message.map_or(Ok(()), |message| self.print(message, shown))?;
        }
        let last = shown.last.as_ref().ok_or_else(|| CommandError::other("the service sent no status"))?;
        Ok(exit(last.status()))
    }

    /// Like `follow`, but polls as an operator, because `OperatorService` has no status stream.
    async fn poll(&self, refusal: &tonic::Status, shown: &mut PrintedState) -> Result<ExitStatus, CommandError> {
        let mut client = self.service.connect_as_operator().await?;
        loop {
            let message = any_client::status(&self.service, &mut client, &self.message_id, refusal).await?;
            let exit = exit(message.status());
            let has_ended = match exit {
                ExitStatus::Waiting => false,
                ExitStatus::Failed => self.until_failed,
                ExitStatus::Done => !self.until_reported || any_client::is_reported(&message),
                _ => true,
            };
            self.print(message, shown)?;
            if has_ended {
                return Ok(exit);
            }
            sleep(WATCH_DELAY).await;
        }
    }

    /// Prints a status, unless it is the one printed last.
    fn print(&self, message: GetStatusResponse, shown: &mut PrintedState) -> Result<(), CommandError> {
        shown.failing_since = None;
        if shown.last.as_ref() != Some(&message) {
            self.format.print_line(&to_json(&message), &change_line(shown.last.as_ref(), &message))?;
            shown.last = Some(message);
        }
        Ok(())
    }
}

/// Formats the events that are not in `before`, followed by the current status.
fn change_line(before: Option<&GetStatusResponse>, message: &GetStatusResponse) -> String {
    // Compare events by value, not by position: a delivery event may be stored before the attempt that it follows.
    let is_new = |event: &&v1::Event| before.is_none_or(|before| !before.events.contains(event));
    let mut lines: Vec<String> = message.events.iter().filter(is_new).map(event_line).collect();
    let waits = enclosed("  waiting for ", &message.waiting_for, "");
    lines.push(format!("{}  {}{waits}", message.message_id, word(message.status)));
    lines.join("\n") + "\n"
}

#[cfg(test)]
mod tests {
    use prost_types::Timestamp;

    use super::*;

    #[test]
    fn the_history_is_a_table_with_times_of_one_width() {
        let event = |provider: &str, nanos| v1::Event {
            kind: v1::EventKind::Attempt.into(),
            provider: provider.into(),
            started_at: Some(Timestamp { seconds: 0, nanos }),
            ..Default::default()
        };
        let events = vec![event("a", 0), event("long-provider", 120_000_000)];
        let shown = for_people(&GetStatusResponse { events, ..Default::default() });
        for line in [
            "  history\n    TIME                      EVENT    PROVIDER       OUTCOME  CODE",
            "\n    1970-01-01T00:00:00.000Z  ATTEMPT  a              -",
            "\n    1970-01-01T00:00:00.120Z  ATTEMPT  long-provider  -",
        ] {
            assert!(shown.contains(line), "{shown}");
        }
        assert!(!shown.contains("recipients"), "{shown}");
    }

    #[test]
    fn skipped_providers_are_listed_below_their_event() {
        let skipped = |provider: &str, until: Option<i64>| v1::SkippedProvider {
            provider: provider.into(),
            reason: "why".into(),
            until: until.map(|seconds| Timestamp { seconds, nanos: 0 }),
            cause: until.map(|_| "401".to_owned()).unwrap_or_default(),
        };
        let event =
            v1::Event { provider: "second".into(), skipped: vec![skipped("first", Some(0))], ..Default::default() };
        let response = GetStatusResponse {
            chain: "bulk".into(),
            events: vec![event],
            skipped: vec![skipped("third", None)],
            ..Default::default()
        };
        let shown = for_people(&response);
        let tail = "\n      not first: why until 1970-01-01T00:00:00Z (401)\n  skipped since\n      not third: why\n";
        assert!(shown.ends_with(tail), "{shown}");
        assert!(shown.contains("  chain         bulk\n"), "{shown}");
        let json = to_json(&response);
        assert_eq!(json["skipped"], json!([{ "provider": "third", "reason": "why", "until": null, "cause": null }]));
        assert_eq!(json["events"][0]["skipped"][0]["until"], "1970-01-01T00:00:00Z");
    }
}
