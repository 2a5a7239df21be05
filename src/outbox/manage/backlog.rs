//! Counts the unfinished messages by lane, and the failed ones by cause, for the console.

use std::{cmp::Reverse, collections::HashMap, sync::Arc, time::Duration};

use parking_lot::Mutex;
use time::OffsetDateTime;
use tokio::time::Instant;
use uuid::Uuid;

use crate::{
    delivery::{OutcomeClass, Status},
    message::MessageId,
    outbox::{LaneId, Outbox, OutboxError},
};

/// With fewer unfinished messages than this, each page counts them anew.
const CACHED_FROM: u64 = 10_000;

/// A count is kept for this multiple of the time that it took.
const CACHE_FACTOR: u32 = 20;

/// The unfinished messages at one time.
#[derive(Debug)]
pub(crate) struct Backlog {
    pub counted_at: OffsetDateTime,
    lanes: HashMap<LaneId, LaneBacklog>,
    /// The largest group first.
    pub failed: Vec<FailedGroup>,
}

/// The unfinished messages of one lane.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct LaneBacklog {
    /// Those that are neither scheduled nor failed.
    pub waiting: u64,
    /// Those whose `send_at` is still to come.
    pub scheduled: u64,
    pub failed: u64,
    pub oldest: Option<OldestWaiting>,
}

/// The message that has waited longest.
#[derive(Clone, Copy, Debug)]
pub(crate) struct OldestWaiting {
    pub id: MessageId,
    /// When it was accepted, reached its `send_at`, or was retried by an operator.
    pub since: OffsetDateTime,
}

/// The failed messages of a client that have the same status and last attempt.
#[derive(Debug)]
pub(crate) struct FailedGroup {
    pub client: String,
    pub status: Status,
    /// Empty if no provider was called.
    pub last_provider: String,
    pub last_outcome: Option<OutcomeClass>,
    pub count: u64,
    /// When the first of them failed.
    pub since: OffsetDateTime,
}

struct BacklogRow {
    lane: i32,
    client: String,
    is_scheduled: bool,
    failed_status: Option<String>,
    last_provider: Option<String>,
    last_class: Option<String>,
    count: i64,
    failed_at: Option<OffsetDateTime>,
    give_up_at: OffsetDateTime,
    oldest: Option<Uuid>,
}

impl Backlog {
    pub fn of(&self, lane: LaneId) -> LaneBacklog {
        self.lanes.get(&lane).copied().unwrap_or_default()
    }

    pub fn oldest(&self) -> Option<OldestWaiting> {
        self.lanes.values().filter_map(|lane| lane.oldest).min_by_key(|oldest| oldest.since)
    }

    fn total(&self) -> u64 {
        self.lanes.values().map(|lane| lane.waiting + lane.scheduled + lane.failed).sum()
    }

    fn add(&mut self, row: BacklogRow, longest_wait: Duration) {
        let (lane, count) = (self.lanes.entry(LaneId::new(row.lane)).or_default(), row.count.unsigned_abs());
        if let (Some(status), Some(since)) = (row.failed_status.as_deref().and_then(Status::parse), row.failed_at) {
            lane.failed += count;
            let last_outcome = row.last_class.as_deref().and_then(OutcomeClass::parse);
            let last_provider = row.last_provider.unwrap_or_default();
            self.add_failed(FailedGroup { client: row.client, status, last_provider, last_outcome, count, since });
        } else if row.is_scheduled {
            lane.scheduled += count;
        } else if let Some(id) = row.oldest.and_then(|id| MessageId::from_uuid(id).ok()) {
            lane.waiting += count;
            // Only the end of a wait is stored. If `retry.longest_wait` has changed since, its start may be impossible.
            let since =
                Some(row.give_up_at - longest_wait).filter(|since| (id.time()..=self.counted_at).contains(since));
            lane.oldest = Some(OldestWaiting { id, since: since.unwrap_or(id.time()) });
        }
    }

    /// Joins the groups of a client's lanes, whose rows follow each other.
    fn add_failed(&mut self, group: FailedGroup) {
        match self.failed.last_mut().filter(|last| last.key() == group.key()) {
            Some(last) => (last.count, last.since) = (last.count + group.count, last.since.min(group.since)),
            None => self.failed.push(group),
        }
    }
}

impl FailedGroup {
    fn key(&self) -> (&str, Status, &str, Option<OutcomeClass>) {
        (&self.client, self.status, &self.last_provider, self.last_outcome)
    }
}

/// Counts the backlog. A large one is counted less often, so that open pages do not slow down its sending.
pub(crate) struct BacklogCache {
    outbox: Outbox,
    /// Held during a count: other pages wait for its result.
    counting: tokio::sync::Mutex<()>,
    /// The last count, and until when it is used.
    cached: Mutex<Option<(Arc<Backlog>, Instant)>>,
}

impl BacklogCache {
    pub fn new(outbox: Outbox) -> Self {
        Self { outbox, counting: tokio::sync::Mutex::default(), cached: Mutex::default() }
    }

    /// At most one statement.
    pub async fn get(&self) -> Result<Arc<Backlog>, OutboxError> {
        let _counting = self.counting.lock().await;
        let began = Instant::now();
        if let Some((backlog, _)) = self.cached.lock().clone().filter(|(_, until)| *until > began) {
            return Ok(backlog);
        }
        let backlog = Arc::new(self.count().await?);
        let until = began + began.elapsed() * CACHE_FACTOR;
        *self.cached.lock() = (backlog.total() >= CACHED_FROM).then(|| (backlog.clone(), until));
        Ok(backlog)
    }

    /// Makes the next page count again, so that it shows the effect of an action.
    pub fn clear(&self) {
        *self.cached.lock() = None;
    }

    async fn count(&self) -> Result<Backlog, OutboxError> {
        let Outbox { slow, clock, longest_wait, .. } = &self.outbox;
        let statement = || sqlx::query_file_as!(BacklogRow, "src/outbox/manage/backlog.sql").fetch_all(slow);
        let rows: Vec<BacklogRow> = slow.repeat("backlog", statement).await?;
        let mut backlog = Backlog { counted_at: clock.now(), lanes: HashMap::new(), failed: Vec::new() };
        rows.into_iter().for_each(|row| backlog.add(row, longest_wait.unwrap_or_default()));
        backlog.failed.sort_by_key(|group| Reverse(group.count));
        Ok(backlog)
    }
}
