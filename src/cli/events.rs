//! `postrider events`: prints the events of a client.

use std::time::Duration;

use clap::Args;
use postrider_email::delivery::text_after_code;
use postrider_proto::v1::{
    DeliveryEvent, RecipientState, RecipientStatus, StatusEvent, StreamEventsRequest, StreamedEvent,
};
use serde_json::{Value, json};
use tokio::time::sleep;

use super::{
    CommandError, ExitStatus,
    connection::{ConnectionOptions, EmailClient},
    output::{self, Format, cell},
    status_output::{bounce_reason, delivery_json, event_cause, recipient_json},
    values::{enum_name, or_null, status_name, time_text},
};

/// The delay before the stream is reopened.
const RECONNECT_DELAY: Duration = Duration::from_secs(1);

/// Show this client's events, oldest first.
///
/// Each line has the cursor that continues after it. JSON output has one object per line.
#[derive(Debug, Args)]
#[command(after_help = "\
Examples:
  postrider events
  postrider events --follow --from-now
  postrider events --follow --status-events
  postrider events --follow --cursor AQAAAAAAAAAHq3Zk0n1c --output json")]
pub(super) struct Events {
    /// Wait for further events; reconnect if the service stops.
    #[arg(long, short)]
    follow: bool,
    /// Begin after the event with this cursor.
    #[arg(long)]
    cursor: Option<String>,
    /// Without a cursor, skip the events so far.
    #[arg(long, requires = "follow")]
    from_now: bool,
    /// Also show how each message ends: SENT, FAILED, EXPIRED, CANCELED.
    ///
    /// These events are stored from the first time that the client asks for them.
    #[arg(long)]
    status_events: bool,
    #[command(flatten)]
    format: Format,
    #[command(flatten)]
    service: ConnectionOptions,
}

impl Events {
    pub(super) async fn run(&self) -> Result<ExitStatus, CommandError> {
        let mut client = self.service.connect().await?;
        let mut resume_cursor = None;
        loop {
            let mut printed_cursor = None;
            let result = self
                .print_stream(&mut client, resume_cursor.as_ref().or(self.cursor.as_ref()), &mut printed_cursor)
                .await;
            let may_resume = self.follow && (printed_cursor.is_some() || resume_cursor.is_some());
            if !may_resume || !matches!(result, Err(CommandError::Unavailable(_))) {
                return result.map(|()| ExitStatus::Done);
            }
            if printed_cursor.is_some() {
                output::print_note("the stream was interrupted; connecting again")?;
                resume_cursor = printed_cursor;
            }
            sleep(RECONNECT_DELAY).await;
        }
    }

    /// Prints one stream until it ends or nobody reads the output. Sets `printed_cursor` to the position after the last
    /// printed event, from which the caller can resume.
    async fn print_stream(
        &self,
        client: &mut EmailClient,
        cursor: Option<&String>,
        printed_cursor: &mut Option<String>,
    ) -> Result<(), CommandError> {
        let cursor = cursor.cloned().unwrap_or_default();
        let Self { from_now, follow, status_events, .. } = *self;
        let request = StreamEventsRequest { cursor, from_now, until_caught_up: !follow, status_events };
        let mut stream = client.stream_events(self.service.request(request)).await?.into_inner();
        while let Some(response) = stream.message().await? {
            let lines: String = response.events.into_iter().map(|event| self.line(event) + "\n").collect();
            if output::print_part(&lines)?.is_break() {
                break;
            }
            *printed_cursor = Some(response.cursor);
        }
        Ok(())
    }

    fn line(&self, mut event: StreamedEvent) -> String {
        let delivery = event.delivery.take().unwrap_or_default();
        let is_json = self.format.is_json();
        match event.status.take() {
            Some(status) if is_json => to_json(event, status_json(&status)).to_string(),
            Some(status) => status_line(&event, &status),
            None if is_json => to_json(event, delivery_json(&delivery)).to_string(),
            None => delivery_line(&event, &delivery),
        }
    }
}

fn status_kind(status: &StatusEvent) -> &'static str {
    enum_name(status.kind().as_str_name(), "STATUS_EVENT_KIND_")
}

/// Names each recipient, with the reason for those that were not accepted.
fn status_line(event: &StreamedEvent, status: &StatusEvent) -> String {
    let recipients = status.recipients.iter().map(recipient_text).collect::<Vec<_>>().join(", ");
    let StreamedEvent { cursor, message_id, .. } = event;
    let at = time_text(status.occurred_at);
    let line =
        format!("{cursor}  {at}  {message_id}  {}  {}  {recipients}", status_kind(status), status_name(status.status));
    line.trim_end().to_owned()
}

fn recipient_text(recipient: &RecipientStatus) -> String {
    let state = enum_name(recipient.state().as_str_name(), "RECIPIENT_STATE_");
    let code = if recipient.state() == RecipientState::Accepted { "" } else { &recipient.code };
    format!("{} {state} {code}", recipient.address).trim_end().to_owned()
}

fn status_json(status: &StatusEvent) -> Value {
    json!({
        "kind": status_kind(status),
        "status": status_name(status.status),
        "occurred_at": time_text(status.occurred_at),
        "recipients": status.recipients.iter().map(recipient_json).collect::<Value>(),
    })
}

fn delivery_kind(delivery: &DeliveryEvent) -> &'static str {
    enum_name(delivery.kind().as_str_name(), "DELIVERY_EVENT_KIND_")
}

fn delivery_line(event: &StreamedEvent, delivery: &DeliveryEvent) -> String {
    let StreamedEvent { cursor, message_id, .. } = event;
    let at = time_text(delivery.occurred_at);
    let kind = delivery_kind(delivery);
    let recipient = cell(&delivery.recipient);
    let reason = bounce_reason(delivery).unwrap_or_default();
    let cause = event_cause(delivery).map(|cause| format!("cause {cause}")).unwrap_or_default();
    let text = text_after_code(&delivery.code, &delivery.detail);
    let fields = [cursor, &at, message_id, kind, &recipient, reason, &cause, &delivery.code, text];
    fields.into_iter().filter(|field| !field.is_empty()).collect::<Vec<_>>().join("  ")
}

/// Adds the fields that all events have.
fn to_json(event: StreamedEvent, mut json: Value) -> Value {
    json["cursor"] = event.cursor.into();
    json["event_id"] = event.event_id.into();
    json["message_id"] = event.message_id.into();
    json["correlation_id"] = or_null(event.correlation_id);
    json["idempotency_key"] = or_null(event.idempotency_key);
    json["copy_of"] = or_null(event.copy_of);
    json["tags"] = event.tags.into();
    json["metadata"] = json!(event.metadata);
    json["received_at"] = time_text(event.received_at).into();
    json
}
