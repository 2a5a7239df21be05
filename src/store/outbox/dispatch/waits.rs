//! Tells a message's trace what the message has waited for in the outbox, once it is claimed or has ended.
//!
//! Until its due time, the message's own row has the reason. After that, its lane was held back. That reason is not
//! stored, and has usually ended by the claim. So each dispatcher remembers what has held back each lane.
//!
//! Each claim, release and round stores its time in `pending.not_before`. The next wait begins there.
//!
//! A dispatcher remembers the last `MAX_REASONS` reasons of a lane, from when it found the lane. The reason is
//! `UNKNOWN` for an earlier time, and in a process that cancels a message but does not send. A database outage
//! becomes a reason once a claim has failed, so a statement that hangs counts only after its timeout.

use std::{
    collections::{HashMap, VecDeque},
    sync::Arc,
    time::{Duration, SystemTime},
};

use parking_lot::Mutex;
use postrider_email::{
    delivery::{Skip, SkipEnd, Status},
    message::{MessageId, TraceContext},
};
use postrider_monitoring::telemetry::{MIN_WAIT, MessageTrace};
use postrider_primitives::boxed;
use postrider_shared_health::{registry::QueueReason, skip_text};
use time::OffsetDateTime;

use crate::{ClaimRequest, ContentFault, LaneId, Outbox, day::id_spans};

/// How often [`Outbox::record_lane_wait`] is to be called for each lane.
pub const LANE_WAIT_INTERVAL: Duration = Duration::from_millis(200);

/// How many reasons are kept for each lane. This also limits the spans of one wait.
const MAX_REASONS: usize = 32;

const UNKNOWN: &str = "not known: this process has no record of that time";

const MANUAL_ACTION: &str = "manual action";

/// What has held back the claims of this process. Clones share it.
#[derive(Clone, Default)]
pub(crate) struct LaneWaits {
    /// The reasons of each lane, oldest first.
    periods: Arc<Mutex<HashMap<LaneId, VecDeque<Period>>>>,
    /// Until when expired leases were left to their owners, as they are after an outage of the database.
    expired_leases_from: Arc<Mutex<Option<OffsetDateTime>>>,
}

impl LaneWaits {
    pub(super) fn record_claim(&self, request: &ClaimRequest, now: OffsetDateTime) {
        let mut from = self.expired_leases_from.lock();
        *from = if request.may_reclaim { from.map(|from| from.min(now)) } else { Some(now + request.lease) };
    }
}

/// A reason with its start. It lasts until the start of the next.
type Period = (OffsetDateTime, Arc<QueueReason>);

/// What a message's row says about its latest wait.
#[derive(Clone, Debug, PartialEq)]
pub struct Wait {
    pub(crate) id: MessageId,
    pub(crate) lane: LaneId,
    /// When it was last claimed, released or settled, or when its interrupted attempt began.
    pub(crate) since: Option<OffsetDateTime>,
    /// When it was claimed or ended.
    pub(crate) until: OffsetDateTime,
    /// `None` if it has failed.
    pub(crate) due_at: Option<OffsetDateTime>,
    pub(crate) give_up_at: OffsetDateTime,
    pub(crate) longest_wait: Option<Duration>,
    pub(crate) rounds: u32,
    pub(crate) has_lease_expired: bool,
    /// The stored block reason or content fault.
    pub(crate) obstacle: Option<String>,
    pub(crate) skipped: Vec<Skip>,
}

impl Outbox {
    /// Records what a due message of this lane would wait for at this moment.
    pub fn record_lane_wait(&self, lane: LaneId, reason: &QueueReason) {
        let now = self.clock().now();
        let mut lanes = self.lane_waits.periods.lock();
        let periods = lanes.entry(lane).or_default();
        let is_latest = |periods: &VecDeque<Period>| periods.back().is_some_and(|(_, latest)| **latest == *reason);
        if is_latest(periods) {
            return;
        }
        // A reason that was seen only once is dropped. Otherwise a backlog's brief changes would push out all others.
        let mut since = now - LANE_WAIT_INTERVAL;
        if let Some((brief_since, _)) = periods.back().filter(|(start, _)| since - *start < MIN_WAIT) {
            since = *brief_since;
            periods.pop_back();
        }
        if !is_latest(periods) {
            periods.push_back((since, Arc::new(reason.clone())));
        }
        if periods.len() > MAX_REASONS {
            periods.pop_front();
        }
    }

    /// Writes the spans of a claimed message up to this moment, at which its content has been read.
    pub fn trace_claimed(&self, wait: &Wait, context: &TraceContext) {
        let Some(trace) = MessageTrace::stored(wait.id, context) else { return };
        self.write_waits(&trace, wait);
        self.write_wait(&trace, "its content to be read", wait.until, self.clock().now());
    }

    /// Writes the spans of claimed messages whose content was not read. The trace context comes with the content, so
    /// this takes a statement, unless there is no wait. If that fails, the spans are lost.
    #[boxed]
    pub async fn trace_unread(&self, waits: &[&Wait]) {
        for span in id_spans(waits.iter().map(|wait| wait.id.as_uuid())) {
            let statement = sqlx::query!(
                r#"
            select id, traceparent, tracestate
            from message
            where id = any ($1)
                and id >= $2
                and id <= $3
            "#,
                &span.items,
                span.range.min(),
                span.range.max()
            );
            for row in statement.fetch_all(&self.database.general_pool).await.unwrap_or_default() {
                if let Some(wait) = waits.iter().find(|wait| wait.id.as_uuid() == row.id) {
                    self.trace_claimed(
                        wait,
                        &TraceContext { traceparent: row.traceparent, tracestate: row.tracestate },
                    );
                }
            }
        }
    }

    /// Writes the spans of a message that has ended without a round.
    pub(crate) fn trace_ended(&self, wait: &Wait, context: &TraceContext, status: Status) {
        let Some(trace) = MessageTrace::stored(wait.id, context) else { return };
        self.write_waits(&trace, wait);
        trace.write_end(status, self.local_time(wait.until));
    }

    fn write_waits(&self, trace: &MessageTrace, wait: &Wait) {
        let mut start = wait.since.unwrap_or(wait.id.time());
        if wait.until - start < MIN_WAIT {
            return;
        }
        let Some(due_at) = wait.due_at else { return self.write_wait(trace, MANUAL_ACTION, start, wait.until) };
        // The longest wait counts from `send_at`, or from an operator's retry.
        let wanted_at = wait.give_up_at - wait.longest_wait.or(self.longest_wait).unwrap_or_default();
        if let Some(reason) = wait.reason_before_wanted().filter(|_| wanted_at - start > MIN_WAIT) {
            let end = wanted_at.min(due_at).min(wait.until);
            self.write_wait(trace, reason, start, end);
            start = start.max(end);
        }

        // Unblocking makes a message due as of its acceptance, which puts it first in its lane.
        let was_unblocked = wait.since.is_some() && due_at <= wait.id.time() + Duration::from_millis(1);
        let due_at = if was_unblocked { wait.until } else { due_at };
        let expired_leases_from = self.lane_waits.expired_leases_from.lock().filter(|_| wait.has_lease_expired);
        let due_at = expired_leases_from.map_or(due_at, |from| from.max(due_at));
        let own_reason = wait.reason_before_due(was_unblocked);
        let periods = self.lane_waits.periods.lock().get(&wait.lane).cloned().unwrap_or_default();
        let reason_at = |time| match periods.iter().rfind(|(since, _)| *since <= time) {
            Some((_, lane)) if lane.is_blocked || time >= due_at => lane.text.as_str(),
            _ if time < due_at => own_reason.as_str(),
            _ => UNKNOWN,
        };

        let mut changes: Vec<_> = periods.iter().map(|(since, _)| *since).chain([start, due_at]).collect();
        changes.retain(|time| (start..wait.until).contains(time));
        changes.sort_unstable();
        changes.dedup_by_key(|time| reason_at(*time));
        changes.push(wait.until);
        for (start, end) in changes.iter().zip(&changes[1..]) {
            self.write_wait(trace, reason_at(*start), *start, *end);
        }
    }

    fn write_wait(&self, trace: &MessageTrace, reason: &str, start: OffsetDateTime, end: OffsetDateTime) {
        if let Ok(duration) = Duration::try_from(end - start) {
            trace.write_wait(reason, self.local_time(start), duration);
        }
    }

    /// Converts a time of the database to the local clock, which all other spans use.
    fn local_time(&self, time: OffsetDateTime) -> SystemTime {
        SystemTime::now() - (self.clock().now() - time)
    }
}

impl Wait {
    /// What the message waited for if nobody wanted it sent yet.
    fn reason_before_wanted(&self) -> Option<&'static str> {
        if self.has_lease_expired {
            return None;
        }
        // An operator's retry clears these columns.
        let is_cleared = self.rounds == 0 && self.skipped.is_empty() && self.obstacle.is_none();
        if self.since.is_none() { Some("its scheduled time") } else { is_cleared.then_some(MANUAL_ACTION) }
    }

    /// Why the message was not due, at times when its lane was not blocked as a whole.
    fn reason_before_due(&self, was_unblocked: bool) -> String {
        if self.has_lease_expired {
            return "the end of the lease of a process that has stopped".to_owned();
        }
        if self.since.is_none() {
            return UNKNOWN.to_owned();
        }
        if let Some(fault) = self.obstacle.as_deref().and_then(ContentFault::parse) {
            return format!("its content, which could not be read{}", fault.cause_text());
        }

        let skipped: Vec<String> =
            self.skipped.iter().filter(|skip| skip.until != SkipEnd::Never).map(skip_text).collect();
        let was_blocked = was_unblocked || self.obstacle.is_some();
        if !skipped.is_empty() && (was_blocked || self.rounds == 0) {
            return skipped.join("; ");
        }
        if was_blocked { UNKNOWN } else { "the backoff before the next round" }.to_owned()
    }
}

/// Reads the column `longest_wait_ms`.
pub(crate) fn stored_wait(longest_wait_ms: Option<i64>) -> Option<Duration> {
    u64::try_from(longest_wait_ms?).ok().map(Duration::from_millis)
}
