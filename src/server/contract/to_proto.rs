//! Converts domain types to protobuf: the status, history and recipients of messages, lanes, and counts.

use std::time::Duration;

use postrider_email::{
    delivery::{
        BounceReason, DeliveryEvent, DeliveryEventKind, EventCause, OutcomeClass, OutcomeScope, ProviderName,
        RecipientResult, RecipientState, RecordedEvent, Skip, Status, StatusEvent, StatusEventKind, StepResult,
        SuppressionReason,
    },
    message::{Priority, UnknownOutcome},
};
use postrider_intake::IntakeResult;
use postrider_operations::{
    operator::ResendStep,
    status::{
        DecidingCopy, EmailResult, Fate, HistoryItem, MessageResult, NotArrivedReason, Recipient, RecipientEmailResult,
        history, recipients, unsent_recipients,
    },
};
use postrider_proto::v1 as pb;
use postrider_shared_health::{CircuitState, Condition, LimitPeriod, ProviderMode};
use postrider_store::{Backlog, DeliveryFilter, HistoryEntry, HistoryKind, LaneDue, LaneId, MessageStatus};
use prost_types::Timestamp;
use time::OffsetDateTime;

/// Builds the response to an accepted request.
pub(crate) fn intake_result(result: IntakeResult) -> pb::SendEmailResponse {
    let (id, status, deduplicated) = match result {
        IntakeResult::Valid => (None, pb::Status::NotYetSent, false),
        IntakeResult::New(id) => (Some(id), pb::Status::NotYetSent, false),
        IntakeResult::Duplicate { id, status } => {
            (Some(id), status.map_or(pb::Status::Unspecified, self::status), true)
        }
    };
    let message_id = id.map(|id| id.to_string()).unwrap_or_default();
    pb::SendEmailResponse { message_id, status: status.into(), deduplicated }
}

pub(crate) fn message_status(
    message: MessageStatus,
    result: MessageResult,
    waiting_for: Option<String>,
) -> pb::GetStatusResponse {
    pb::GetStatusResponse {
        result: email_result(result.result).into(),
        duplicate_of: String::new(),
        fate: Fate::of_message(&message).as_str().to_owned(),
        unsent_recipients: unsent_recipients(&message).iter().map(|address| address.as_str().to_owned()).collect(),
        copy_of: message.copy_of.map(|id| id.to_string()).unwrap_or_default(),
        copies: message.copies.iter().map(ToString::to_string).collect(),
        recipients: recipients(&message)
            .into_iter()
            .zip(result.recipients)
            .map(|(own, overall)| recipient(own, overall))
            .collect(),
        message_id: message.id.to_string(),
        status: status(message.status).into(),
        accepted_at: Some(timestamp(message.accepted_at)),
        next_attempt_at: message.due_at.filter(|_| message.status.is_queued()).map(timestamp),
        finished_at: message.finished_at.map(timestamp),
        rounds: message.rounds,
        events: history(message.events, message.delivery_events).into_iter().map(history_item).collect(),
        waiting_for: waiting_for.unwrap_or_default(),
        correlation_id: message.correlation_id,
        document_type: message.document_type.unwrap_or_default(),
        tags: message.tags,
        metadata: message.metadata.0.into_iter().collect(),
        skipped: message.skipped.into_iter().map(skipped).collect(),
        chain: message.chain,
    }
}

pub(crate) fn overview(counts: &[(Status, u64)], oldest_due: &[(Priority, Duration)]) -> pb::GetOverviewResponse {
    pb::GetOverviewResponse {
        counts: counts.iter().map(status_count).collect(),
        oldest_due: oldest_due.iter().map(oldest_due_age).collect(),
        ..Default::default()
    }
}

fn status_count(&(value, count): &(Status, u64)) -> pb::StatusCount {
    pb::StatusCount { status: status(value).into(), count }
}

fn oldest_due_age(&(value, age): &(Priority, Duration)) -> pb::OldestDue {
    pb::OldestDue { priority: priority(value).into(), age: age.try_into().ok() }
}

/// Converts lanes, sorted by chain, priority and client.
pub(crate) fn lanes(mut lanes: Vec<LaneDue>, backlog: Option<&Backlog>, now: OffsetDateTime) -> Vec<pb::Lane> {
    lanes.sort_by_cached_key(|LaneDue { lane, .. }| (lane.chain.clone(), lane.priority, lane.client.clone()));
    lanes.into_iter().map(|due| lane(due, backlog, now)).collect()
}

fn lane(LaneDue { lane, earliest }: LaneDue, backlog: Option<&Backlog>, now: OffsetDateTime) -> pb::Lane {
    pb::Lane {
        chain: lane.chain,
        priority: priority(lane.priority).into(),
        client: lane.client.as_str().to_owned(),
        paused: lane.paused,
        next_due_at: earliest.map(timestamp),
        counts: backlog.map(|backlog| lane_counts(backlog, lane.id, now)),
    }
}

fn lane_counts(backlog: &Backlog, lane: LaneId, now: OffsetDateTime) -> pb::LaneCounts {
    let counts = backlog.lane(lane);
    let wait = counts.oldest.map(|oldest| Duration::try_from(now - oldest.since).unwrap_or_default());
    pb::LaneCounts {
        waiting: counts.waiting,
        scheduled: counts.scheduled,
        failed: counts.failed,
        longest_wait: wait.and_then(|wait| wait.try_into().ok()),
        oldest_message_id: counts.oldest.map(|oldest| oldest.id.to_string()).unwrap_or_default(),
        counted_at: Some(timestamp(backlog.counted_at)),
    }
}

/// Defines the conversion of an enum whose variants have the same names in protobuf. `A = B` maps a variant whose
/// name differs.
macro_rules! same_names {
    ($visibility:vis fn $convert:ident($domain:ident -> $contract:ident): $($value:ident $(= $other:ident)?)+) => {
        $visibility fn $convert(value: $domain) -> pb::$contract {
            match value { $($domain::$value => same_names!(@variant $contract $value $($other)?),)+ }
        }
    };
    (@variant $contract:ident $value:ident) => { pb::$contract::$value };
    (@variant $contract:ident $value:ident $other:ident) => { pb::$contract::$other };
}

same_names!(pub(crate) fn priority(Priority -> Priority): High Normal Bulk);
same_names!(pub fn status(Status -> Status): NotYetSent InProcess RequiredResend FailedNotRetryable
    FailedRetriesExhausted FailedOutcomeUnknown Expired Canceled SuccessSent);
same_names!(pub(crate) fn class(OutcomeClass -> OutcomeClass): Accepted RecipientRejected MessageRejected
    Declined = UnfitHere Deferred Unavailable Throttled QuotaUsedUp Misconfigured OutcomeUnknown);
same_names!(pub(crate) fn suppression_reason(SuppressionReason -> SuppressionReason): Bounce Complaint Unsubscribe
    Manual);
same_names!(pub(crate) fn mode(ProviderMode -> ProviderMode): On Off Drain);
same_names!(pub(crate) fn circuit(CircuitState -> CircuitState): Closed Open HalfOpen);
same_names!(pub(crate) fn unknown_outcome(UnknownOutcome -> UnknownOutcomePolicy): Resend Hold);
same_names!(fn scope(OutcomeScope -> OutcomeScope): Recipient RecipientAtProvider Message MessageAtProvider Provider
    Account SenderDomain Connection = Wire);
same_names!(fn kind(HistoryKind -> EventKind): Attempt Reclaim = Takeover Canceled Expired Retried LateOutcome GaveUp
    Reported);
same_names!(pub(crate) fn delivery_kind(DeliveryEventKind -> DeliveryEventKind): Delivered Delayed Bounced Complained
    Unsubscribed);
same_names!(pub(crate) fn delivery_filter(DeliveryFilter -> DeliveryFilter): Delivered Delayed Bounced Complained
    Unsubscribed None Blocked Unsent NotArrived Arrived);
same_names!(pub fn email_result(EmailResult -> EmailResult): Pending Sent Delivered NotArrived Unknown);
same_names!(fn status_kind(StatusEventKind -> StatusEventKind): Sent Failed Expired Canceled);
same_names!(fn recipient_state(RecipientState -> RecipientState): Open Accepted Rejected);
same_names!(fn not_arrived_reason(NotArrivedReason -> NotArrivedReason):
    Canceled Expired NoSuchAddress MailboxFull Blocked Refused SuppressedAfterBounce SuppressedAfterComplaint Suppressed
    ProviderFailure);
same_names!(fn bounce_reason(BounceReason -> BounceReason): NoSuchAddress MailboxFull Blocked Content Other);
same_names!(pub(crate) fn event_cause(EventCause -> EventCause): Ip Authentication Account);
same_names!(pub(crate) fn condition(Condition -> ProviderCondition): Working Failing Unknown);
same_names!(pub(crate) fn limit_period(LimitPeriod -> LimitPeriod): Hour Day Month);
same_names!(pub(crate) fn step_result(StepResult -> TestStepResult): Passed Failed Inconclusive);
same_names!(pub(crate) fn resend_step(ResendStep -> ResendStep): Resend UnsuppressAndResend Retry UnsuppressAndRetry
    Cancel ResendLater ReadHistory AskApplication);

fn history_item(item: HistoryItem) -> pb::Event {
    match item {
        HistoryItem::Entry(entry) => event(entry),
        HistoryItem::Delivery(recorded) => delivery_history_event(recorded),
    }
}

fn delivery_history_event(recorded: RecordedEvent) -> pb::Event {
    let delivery = delivery_event(recorded.event);
    pb::Event {
        kind: pb::EventKind::Reported.into(),
        started_at: Some(timestamp(recorded.received_at)),
        provider: delivery.provider.clone(),
        code: delivery.code.clone(),
        detail: delivery.detail.clone(),
        delivery: Some(delivery),
        ..Default::default()
    }
}

pub(crate) fn delivery_event(event: DeliveryEvent) -> pb::DeliveryEvent {
    pb::DeliveryEvent {
        kind: delivery_kind(event.kind).into(),
        occurred_at: Some(timestamp(event.at)),
        recipient: event.recipient.map(|address| address.as_str().to_owned()).unwrap_or_default(),
        provider: name(event.provider),
        code: event.code,
        detail: event.detail,
        permanent: event.bounce.is_some_and(|bounce| bounce.permanent),
        bounce_reason: event.bounce.map_or(pb::BounceReason::Unspecified, |bounce| bounce_reason(bounce.reason)).into(),
        cause: event.cause.map_or(pb::EventCause::Unspecified, event_cause).into(),
    }
}

pub(crate) fn status_event(event: StatusEvent) -> pb::StatusEvent {
    pb::StatusEvent {
        kind: status_kind(event.kind).into(),
        status: status(event.status).into(),
        occurred_at: Some(timestamp(event.at)),
        recipients: event.recipients.into_iter().map(recipient_result).collect(),
    }
}

fn event(event: HistoryEntry) -> pb::Event {
    pb::Event {
        kind: kind(event.kind).into(),
        started_at: Some(timestamp(event.at)),
        duration: event.duration.and_then(|duration| duration.try_into().ok()),
        round: event.round.unwrap_or_default(),
        provider: event.provider.map(name).unwrap_or_default(),
        outcome: event.class.map_or(pb::OutcomeClass::Unspecified, class).into(),
        scope: event.scope.map_or(pb::OutcomeScope::Unspecified, scope).into(),
        code: event.code.unwrap_or_default(),
        detail: event.detail.unwrap_or_default(),
        provider_message_id: event.provider_message_id.unwrap_or_default(),
        skipped: event.skipped.into_iter().map(skipped).collect(),
        delivery: None,
    }
}

fn skipped(skip: Skip) -> pb::SkippedProvider {
    pb::SkippedProvider {
        provider: name(skip.provider),
        reason: skip.reason.to_string(),
        until: skip.until.time().map(timestamp),
        cause: skip.cause.map(|cause| cause.to_string()).unwrap_or_default(),
    }
}

fn recipient(recipient: Recipient<'_>, overall: RecipientEmailResult) -> pb::RecipientStatus {
    let Recipient { address, state, verdict, provider, delivery, .. } = recipient;
    let result = recipient_result(RecipientResult {
        address: address.as_str().to_owned(),
        state,
        verdict: verdict.cloned(),
        provider: provider.cloned(),
    });
    pb::RecipientStatus {
        delivery: delivery.cloned().map(delivery_event),
        result: email_result(overall.result).into(),
        deciding_copy: overall.copy.map(deciding_copy),
        reason: overall.reason.to_owned(),
        not_arrived_reason: overall.not_arrived_reason.map(not_arrived_reason).unwrap_or_default().into(),
        ..result
    }
}

fn deciding_copy(copy: DecidingCopy) -> pb::DecidingCopy {
    pb::DecidingCopy {
        message_id: copy.id.to_string(),
        address: copy.address.as_str().to_owned(),
        fate: copy.fate.as_str().to_owned(),
    }
}

fn recipient_result(result: RecipientResult) -> pb::RecipientStatus {
    let RecipientResult { address, state, verdict, provider } = result;
    let outcome = verdict.as_ref().map_or(pb::OutcomeClass::Unspecified, |verdict| class(verdict.class));
    let (code, detail) = verdict.map(|verdict| (verdict.code, verdict.detail)).unwrap_or_default();
    pb::RecipientStatus {
        address,
        state: recipient_state(state).into(),
        outcome: outcome.into(),
        provider: provider.map(name).unwrap_or_default(),
        code,
        detail,
        ..Default::default()
    }
}

pub(crate) fn name(provider: ProviderName) -> String {
    provider.as_str().to_owned()
}

pub fn timestamp(time: OffsetDateTime) -> Timestamp {
    // Nanoseconds are below 1,000,000,000, so they always fit into an `i32`.
    Timestamp { seconds: time.unix_timestamp(), nanos: i32::try_from(time.nanosecond()).unwrap_or_default() }
}

#[cfg(test)]
mod tests;
