//! Shows the status of a message: as text, as JSON and as an exit code.

use std::time::SystemTime;

use postrider_monitoring::wording;
use postrider_operations::status::{EmailResult, Headline};
use postrider_proto::v1::{self, GetStatusResponse};
use serde_json::{Value, json};

use super::{
    ExitStatus, output,
    values::{enum_name, or_null, specified_name, status_name, time_cell, time_text},
};

pub(super) fn exit_status(status: v1::Status) -> ExitStatus {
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

/// The exit code of `status`, `watch` and `send --wait`.
pub(super) fn exit_status_of_result(message: &GetStatusResponse) -> ExitStatus {
    let of_status = exit_status(message.status());
    match message.result() {
        v1::EmailResult::Sent | v1::EmailResult::Delivered => ExitStatus::Done,
        v1::EmailResult::Pending => ExitStatus::Waiting,
        v1::EmailResult::Unknown => ExitStatus::Failed,
        v1::EmailResult::NotArrived if of_status == ExitStatus::Failed => ExitStatus::Failed,
        v1::EmailResult::NotArrived => ExitStatus::NotSent,
        v1::EmailResult::Unspecified => of_status,
    }
}

/// The ID, the result and one reason. A result that this version does not know gives way to the status.
fn first_line(response: &GetStatusResponse) -> String {
    let id = &response.message_id;
    let Some(result) = EmailResult::parse(result_name(response.result())) else {
        return format!("{id}  {}", status_name(response.status));
    };
    // The first recipient with the email's result is the one who decides.
    let deciding = response.recipients.iter().find(|recipient| recipient.result == response.result);
    let reason = deciding.map_or("", |recipient| &recipient.reason);
    let address = deciding.map(|one| one.deciding_copy.as_ref().map_or(&one.address, |copy| &copy.address).as_str());
    format!("{id}  {}", Headline { result, reason, address })
}

/// Empty without a result, as for a damaged message.
pub(super) fn result_name(result: v1::EmailResult) -> &'static str {
    specified_name(result.as_str_name(), "EMAIL_RESULT_").unwrap_or_default()
}

/// The status that is shown beside a result: none once the message is finished.
pub(super) fn unfinished_status(result: v1::EmailResult, status: v1::Status) -> &'static str {
    let is_unfinished = matches!(exit_status(status), ExitStatus::Waiting | ExitStatus::Failed);
    if is_unfinished && result != v1::EmailResult::Unspecified { status_name(status.into()) } else { "" }
}

pub(super) fn to_text(response: &GetStatusResponse) -> String {
    let mut lines = vec![first_line(response)];
    let mut add_field = |name: &str, value: String| {
        if !value.is_empty() {
            lines.push(format!("  {name:<13} {value}"));
        }
    };
    add_field("status", unfinished_status(response.result(), response.status()).to_owned());
    let with_that_result = response.recipients.iter().filter(|recipient| recipient.result == response.result);
    for copy in with_that_result.filter_map(|recipient| recipient.deciding_copy.as_ref()) {
        add_field("decided by", format!("copy {} to {}", copy.message_id, copy.address));
    }
    add_field("duplicate of", response.duplicate_of.clone());
    add_field("copy of", response.copy_of.clone());
    for copy in &response.copies {
        let mut deciding = response.recipients.iter().filter_map(|recipient| recipient.deciding_copy.as_ref());
        let counts = deciding.any(|deciding| deciding.message_id == *copy);
        add_field(if counts { "sent again as" } else { "other copy" }, copy.clone());
    }
    add_field("accepted", time_text(response.accepted_at));
    let now = prost_types::Timestamp::from(SystemTime::now());
    add_field("next attempt", time_text(response.next_attempt_at.filter(|at| at.seconds >= now.seconds)));
    add_field("finished", time_text(response.finished_at));
    add_field("chain", response.chain.clone());
    for attempt in response.events.iter().filter(|event| event.kind() == v1::EventKind::Attempt) {
        let id = attempt.provider_message_id.replace('\n', " ");
        add_field("provider's ID", enclosed("", &id, &format!(" ({})", attempt.provider)));
    }
    if response.rounds > 0 {
        add_field("rounds", response.rounds.to_string());
    }
    let has_failed = exit_status(response.status()) == ExitStatus::Failed;
    add_field(if has_failed { "needs" } else { "waiting for" }, response.waiting_for.clone());
    add_field("correlation", response.correlation_id.clone());
    add_field("document type", response.document_type.clone());

    let recipients = response
        .recipients
        .iter()
        .map(|recipient| (recipient_cells(recipient), recipient.delivery.iter().map(delivery_line)));
    lines.extend(table_section("recipients", ["ADDRESS", "RESULT", "WHY", "PROVIDER", "CODE", "REPLY"], recipients));
    let history = response.events.iter().map(|event| (event_cells(event), skipped_lines(event)));
    lines.extend(table_section("history", ["TIME", "EVENT", "PROVIDER", "OUTCOME", "CODE", "TOOK", "REPLY"], history));
    if !response.skipped.is_empty() {
        // These are the providers that the last round has skipped since its last attempt.
        lines.push("  skipped since".to_owned());
    }
    lines.extend(response.skipped.iter().map(skipped_line));
    lines.join("\n") + "\n"
}

/// The history of an unfinished message, and what it waits for.
pub(super) fn progress_lines(response: &GetStatusResponse) -> Vec<String> {
    let mut lines = Vec::new();
    for event in &response.events {
        lines.push(event_line(event));
        lines.extend(skipped_lines(event));
    }
    lines.extend(response.skipped.iter().map(skipped_line));
    if response.status() != v1::Status::InProcess && !response.waiting_for.is_empty() {
        lines.push(format!("    waiting for: {}", response.waiting_for));
    }
    lines
}

/// Formats the events that are not in `before`, followed by the current result.
pub(super) fn change_text(before: Option<&GetStatusResponse>, message: &GetStatusResponse) -> String {
    // Compare events by value, not by position: a delivery event may be stored before the attempt that it follows.
    let printed_events = before.map(|before| before.events.as_slice()).unwrap_or_default();
    let new_events = message.events.iter().filter(|event| !printed_events.contains(event));
    let mut lines: Vec<String> = new_events.map(event_line).collect();
    let waiting = if message.waiting_for.is_empty() { String::new() } else { wording::waiting(&message.waiting_for) };
    let status = unfinished_status(message.result(), message.status());
    let parts: [&str; 4] = [&first_line(message), &enclosed("copy of ", &message.copy_of, ""), status, &waiting];
    lines.push(Vec::from_iter(parts.into_iter().filter(|part| !part.is_empty())).join("  "));
    lines.join("\n") + "\n"
}

/// Formats a table with a title. Each item of `rows` has the cells of a row, and extra lines to print below that row.
/// Returns no lines if there are no rows.
fn table_section<const N: usize>(
    title: &str,
    headers: [&str; N],
    rows: impl Iterator<Item = ([String; N], impl Iterator<Item = String>)>,
) -> Vec<String> {
    let (cells, below): (Vec<_>, Vec<_>) = rows.unzip();
    if cells.is_empty() {
        return Vec::new();
    }
    let table = output::table(headers, cells.into_iter().map(|row| row.map(|cell| cell.replace('\n', " "))));
    let mut table = table.lines().map(|line| format!("    {line}"));
    let mut lines = vec![format!("  {title}")];
    // The header row.
    lines.extend(table.next());
    for (row, lines_below) in table.zip(below) {
        lines.push(row);
        lines.extend(lines_below);
    }
    lines
}

fn recipient_cells(recipient: &v1::RecipientStatus) -> [String; 6] {
    let v1::RecipientStatus { address, reason, provider, code, detail, deciding_copy, .. } = recipient;
    // A good result would otherwise seem to be about this row's address and reply.
    let why = match deciding_copy {
        Some(copy) if reason.is_empty() => &format!("sent again to {}", copy.address),
        _ => reason,
    };
    [address.as_str(), result_name(recipient.result()), why, provider, code, detail].map(str::to_owned)
}

fn event_cells(event: &v1::Event) -> [String; 7] {
    let kind = enum_name(event.kind().as_str_name(), "EVENT_KIND_").to_owned();
    let outcome = match &event.delivery {
        Some(delivery) => delivery_label(delivery) + &enclosed(" to ", &delivery.recipient, ""),
        None => enum_name(event.outcome().as_str_name(), "OUTCOME_CLASS_").to_owned(),
    };
    let took = event.duration.as_ref().map_or(String::new(), |duration| format!("{:.3} s", to_seconds(duration)));
    [time_cell(event.started_at), kind, event.provider.clone(), outcome, event.code.clone(), took, event.detail.clone()]
}

/// Formats an event as a single line, for live output outside a table.
fn event_line(event: &v1::Event) -> String {
    format!("    {}", event_cells(event).join("  ")).trim_end().to_owned()
}

/// Formats the latest delivery event of a recipient, for the line below the recipient's row.
fn delivery_line(event: &v1::DeliveryEvent) -> String {
    let v1::DeliveryEvent { occurred_at, code, detail, .. } = event;
    format!("      {}  {}  {code}  {detail}", delivery_label(event), time_text(*occurred_at)).trim_end().to_owned()
}

/// The kind of a delivery event, with the details of a bounce.
pub(super) fn delivery_label(event: &v1::DeliveryEvent) -> String {
    let kind = enum_name(event.kind().as_str_name(), "DELIVERY_EVENT_KIND_");
    let permanence = if event.permanent { "permanent" } else { "temporary" };
    let bounce = bounce_reason(event).map(|reason| format!("{reason}, {permanence}"));
    let cause = event_cause(event).map(|cause| format!("cause {cause}"));
    let details: Vec<String> = bounce.into_iter().chain(cause).collect();
    format!("{kind}{}", enclosed(" (", &details.join(", "), ")"))
}

pub(super) fn event_cause(event: &v1::DeliveryEvent) -> Option<&'static str> {
    specified_name(event.cause().as_str_name(), "EVENT_CAUSE_")
}

pub(super) fn bounce_reason(event: &v1::DeliveryEvent) -> Option<&'static str> {
    let is_bounce = event.kind() == v1::DeliveryEventKind::Bounced;
    is_bounce.then(|| enum_name(event.bounce_reason().as_str_name(), "BOUNCE_REASON_"))
}

/// The lines for the skips that preceded an event. A skip of the event's own provider is only a note, as for a trial.
fn skipped_lines(event: &v1::Event) -> impl Iterator<Item = String> {
    event.skipped.iter().map(|skipped| {
        if skipped.provider == event.provider { format!("      {}", skipped.reason) } else { skipped_line(skipped) }
    })
}

fn skipped_line(skipped: &v1::SkippedProvider) -> String {
    let until = enclosed(" until ", &time_text(skipped.until), "");
    let cause = enclosed(" (", &skipped.cause, ")");
    format!("      not {}: {}{until}{cause}", skipped.provider, skipped.reason)
}

/// Wraps `text` in `before` and `after`. Returns an empty string if `text` is empty.
fn enclosed(before: &str, text: &str, after: &str) -> String {
    if text.is_empty() { String::new() } else { format!("{before}{text}{after}") }
}

fn to_seconds(duration: &prost_types::Duration) -> f64 {
    duration.seconds as f64 + f64::from(duration.nanos) / 1e9
}

pub(super) fn to_json(response: &GetStatusResponse) -> Value {
    json!({
        "message_id": response.message_id,
        "duplicate_of": or_null(response.duplicate_of.clone()),
        "copy_of": or_null(response.copy_of.clone()),
        "copies": response.copies,
        "status": status_name(response.status),
        "result": or_null(result_name(response.result()).to_owned()),
        "fate": or_null(response.fate.clone()),
        "accepted_at": or_null(time_text(response.accepted_at)),
        "next_attempt_at": or_null(time_text(response.next_attempt_at)),
        "finished_at": or_null(time_text(response.finished_at)),
        "rounds": response.rounds,
        "waiting_for": or_null(response.waiting_for.clone()),
        "correlation_id": or_null(response.correlation_id.clone()),
        "document_type": or_null(response.document_type.clone()),
        "tags": response.tags,
        "metadata": response.metadata,
        "chain": response.chain,
        "recipients": response.recipients.iter().map(recipient_with_result_json).collect::<Vec<_>>(),
        "events": response.events.iter().map(event_json).collect::<Vec<_>>(),
        "skipped": response.skipped.iter().map(skipped_json).collect::<Vec<_>>(),
    })
}

fn recipient_with_result_json(recipient: &v1::RecipientStatus) -> Value {
    let copy = recipient.deciding_copy.as_ref();
    let mut json = recipient_json(recipient);
    json["result"] = or_null(result_name(recipient.result()).to_owned());
    json["reason"] = or_null(recipient.reason.clone());
    let kind = Some(recipient.not_arrived_reason()).filter(|kind| *kind != v1::NotArrivedReason::Unspecified);
    json["not_arrived_reason"] = json!(kind.map(|kind| enum_name(kind.as_str_name(), "NOT_ARRIVED_REASON_")));
    json["deciding_copy"] =
        json!(copy.map(|copy| json!({ "message_id": copy.message_id, "address": copy.address, "fate": copy.fate })));
    json
}

pub(super) fn recipient_json(recipient: &v1::RecipientStatus) -> Value {
    json!({
        "address": recipient.address,
        "state": enum_name(recipient.state().as_str_name(), "RECIPIENT_STATE_"),
        "outcome": enum_name(recipient.outcome().as_str_name(), "OUTCOME_CLASS_"),
        "provider": recipient.provider,
        "code": recipient.code,
        "detail": recipient.detail,
        "delivery": recipient.delivery.as_ref().map(delivery_json),
    })
}

fn event_json(event: &v1::Event) -> Value {
    json!({
        "kind": enum_name(event.kind().as_str_name(), "EVENT_KIND_"),
        "started_at": time_text(event.started_at),
        "duration_seconds": event.duration.as_ref().map(to_seconds),
        "round": event.round,
        "provider": event.provider,
        "outcome": enum_name(event.outcome().as_str_name(), "OUTCOME_CLASS_"),
        "scope": enum_name(event.scope().as_str_name(), "OUTCOME_SCOPE_"),
        "code": event.code,
        "detail": event.detail,
        "provider_message_id": event.provider_message_id,
        "delivery": event.delivery.as_ref().map(delivery_json),
        "skipped": event.skipped.iter().map(skipped_json).collect::<Vec<_>>(),
    })
}

pub(super) fn delivery_json(event: &v1::DeliveryEvent) -> Value {
    json!({
        "kind": enum_name(event.kind().as_str_name(), "DELIVERY_EVENT_KIND_"),
        "occurred_at": time_text(event.occurred_at),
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
    let (until, cause) = (or_null(time_text(skipped.until)), or_null(skipped.cause.clone()));
    json!({ "provider": skipped.provider, "reason": skipped.reason, "until": until, "cause": cause })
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
        let text = to_text(&GetStatusResponse { events, ..Default::default() });
        for line in [
            "  history\n    TIME                      EVENT    PROVIDER       OUTCOME  CODE",
            "\n    1970-01-01T00:00:00.000Z  ATTEMPT  a              -",
            "\n    1970-01-01T00:00:00.120Z  ATTEMPT  long-provider  -",
        ] {
            assert!(text.contains(line), "{text}");
        }
        assert!(!text.contains("recipients"), "{text}");
    }

    #[test]
    fn skipped_providers_are_listed_below_their_event() {
        let skipped = |provider: &str, until: Option<i64>| v1::SkippedProvider {
            provider: provider.into(),
            reason: "why".into(),
            until: until.map(|seconds| Timestamp { seconds, nanos: 0 }),
            cause: until.map(|_| "401".to_owned()).unwrap_or_default(),
        };
        let skips = vec![skipped("second", None), skipped("first", Some(0))];
        let event = v1::Event { provider: "second".into(), skipped: skips, ..Default::default() };
        let response = GetStatusResponse {
            chain: "bulk".into(),
            events: vec![event],
            skipped: vec![skipped("third", None)],
            ..Default::default()
        };
        let text = to_text(&response);
        let tail = "\n      not first: why until 1970-01-01T00:00:00Z (401)\n  skipped since\n      not third: why\n";
        assert!(text.ends_with(&format!("\n      why{tail}")), "{text}");
        assert!(text.contains("  chain         bulk\n"), "{text}");
        let json = to_json(&response);
        assert_eq!(json["skipped"], json!([{ "provider": "third", "reason": "why", "until": null, "cause": null }]));
        assert_eq!(json["events"][0]["skipped"][1]["until"], "1970-01-01T00:00:00Z");
    }
}
