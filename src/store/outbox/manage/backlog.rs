//! Counts the unfinished messages by lane, and the failed ones by cause, for the console and `ListLanes`.

use std::{cmp::Reverse, collections::HashMap, sync::Arc, time::Duration};

use parking_lot::Mutex;
use postrider_email::{
    delivery::{OutcomeClass, ProviderName, Status},
    message::MessageId,
};
use postrider_primitives::boxed;
use time::OffsetDateTime;
use tokio::time::{Instant, timeout};
use uuid::Uuid;

use super::waiting_senders::WaitingSender;
use crate::{
    Database, FaultKind, LaneId, Outbox, StoreError,
    day::Day,
    error::{interval, unreadable},
    outbox::{
        dispatch::history::read_provider,
        partly_sent::{self, PartlySentGroup},
    },
};

/// With fewer unfinished messages than this, the count is not cached.
const MIN_MESSAGES_TO_CACHE: u64 = 10_000;

/// A count is cached for this multiple of the time that it took.
const CACHE_FACTOR: u32 = 20;

/// How long a console page waits for a fresh count before it shows the previous count.
const COUNT_WAIT: Duration = Duration::from_secs(2);

/// The unfinished messages at one time.
#[derive(Debug)]
pub struct Backlog {
    pub counted_at: OffsetDateTime,
    pub lanes: HashMap<LaneId, LaneBacklog>,
    /// The largest group first.
    pub unsent: Vec<UnsentGroup>,
    pub waiting_senders: Vec<WaitingSender>,
    /// The failed messages other than those in `wrong_addresses`, the largest group first.
    pub failed: Vec<FailedGroup>,
    pub wrong_addresses: Vec<WrongAddresses>,
    /// The recent sent messages with refused recipients who have no copy.
    pub partly_sent: Vec<PartlySentGroup>,
    /// The number of messages that are held because the database was restored. They do not count as waiting, since no
    /// lane is late with them.
    pub restored: u64,
}

/// The unfinished messages of one lane.
#[derive(Clone, Copy, Debug, Default)]
pub struct LaneBacklog {
    /// The number of messages that are neither scheduled nor failed.
    pub waiting: u64,
    /// Like `waiting`, but without the messages that `oldest_not_deferred` ignores.
    pub not_deferred: u64,
    /// Like `waiting`, but only the messages that are due, or have had no attempt.
    pub not_in_backoff: u64,
    /// The number of messages whose `send_at` is in the future.
    pub scheduled: u64,
    /// Its part of [`Backlog::restored`].
    pub restored: u64,
    pub failed: u64,
    pub oldest: Option<OldestWaiting>,
    /// Like `oldest`, but ignores messages that were deferred (by greylisting, for example) and wait for their next
    /// attempt.
    pub oldest_not_deferred: Option<OldestWaiting>,
}

/// The waiting messages of a lane that a round could not send, for the same reasons. Deferred ones are left out.
#[derive(Debug)]
pub struct UnsentGroup {
    pub lane: LaneId,
    pub count: u64,
    pub oldest: MessageId,
}

/// The message that has waited longest.
#[derive(Clone, Copy, Debug)]
pub struct OldestWaiting {
    pub id: MessageId,
    /// When it was accepted, reached its `send_at`, was retried by an operator, or had its deadline extended because
    /// it had never been tried.
    pub since: OffsetDateTime,
}

/// The failed messages of a client that have the same status and last attempt.
#[derive(Debug)]
pub struct FailedGroup {
    pub client: String,
    pub status: Status,
    /// `None` if no provider was called.
    pub last_provider: Option<ProviderName>,
    pub last_outcome: Option<OutcomeClass>,
    pub count: u64,
    /// How many of these messages a retry of all would send.
    pub retryable: u64,
    /// When the first of them failed.
    pub since: OffsetDateTime,
    /// When the last of them failed.
    pub latest: OffsetDateTime,
}

/// The messages of a client that have failed because their recipients were rejected or suppressed.
#[derive(Clone, Debug)]
pub struct WrongAddresses {
    pub client: String,
    /// The provider that rejected them; `None` if they were suppressed.
    pub provider: Option<ProviderName>,
    /// How many of these messages failed in the last hour.
    pub last_hour: u64,
    /// How many of these messages were accepted today or yesterday (UTC).
    pub since_yesterday: u64,
}

struct BacklogRow {
    lane: i32,
    client: String,
    is_scheduled: bool,
    is_deferred: bool,
    failed_status: Option<String>,
    last_provider: Option<String>,
    last_class: Option<String>,
    count: i64,
    retryable: i64,
    last_hour: i64,
    since_yesterday: i64,
    failed_at: Option<OffsetDateTime>,
    last_failed_at: Option<OffsetDateTime>,
    wanted_at: OffsetDateTime,
    oldest: Option<Uuid>,
    has_had_round: bool,
    is_restored: bool,
    not_in_backoff: i64,
}

impl Backlog {
    pub fn lane(&self, lane: LaneId) -> LaneBacklog {
        self.lanes.get(&lane).copied().unwrap_or_default()
    }

    pub fn oldest(&self) -> Option<OldestWaiting> {
        self.lanes.values().filter_map(|lane| lane.oldest).min_by_key(|oldest| oldest.since)
    }

    pub fn waiting(&self) -> u64 {
        self.lanes.values().map(|lane| lane.waiting).sum()
    }

    fn total(&self) -> u64 {
        self.lanes.values().map(|lane| lane.waiting + lane.scheduled + lane.failed).sum::<u64>() + self.restored
    }

    fn add(&mut self, row: BacklogRow) {
        if row.failed_status.as_deref() == Some(Status::SuccessSent.as_str()) {
            return self.add_partly_sent(row);
        }
        let lane = self.lanes.entry(LaneId::new(row.lane)).or_default();
        let count = row.count.unsigned_abs();
        if let (Some(status), Some(since)) = (row.failed_status.as_deref().and_then(Status::parse), row.failed_at) {
            lane.failed += count;
            let last_outcome = row.last_class.as_deref().and_then(OutcomeClass::parse);
            if (status, last_outcome) == (Status::FailedNotRetryable, Some(OutcomeClass::RecipientRejected)) {
                return self.add_wrong_addresses(row);
            }
            self.add_failed(FailedGroup {
                client: row.client,
                status,
                last_provider: read_provider(row.last_provider.as_deref()),
                last_outcome,
                count,
                retryable: row.retryable.unsigned_abs(),
                since,
                latest: row.last_failed_at.unwrap_or(since),
            });
        } else if row.is_restored {
            self.restored += count;
            lane.restored += count;
        } else if row.is_scheduled {
            lane.scheduled += count;
        } else if let Some(id) = row.oldest.and_then(|id| MessageId::from_uuid(id).ok()) {
            lane.waiting += count;
            lane.not_in_backoff += row.not_in_backoff.unsigned_abs();
            if row.has_had_round && !row.is_deferred {
                self.unsent.push(UnsentGroup { lane: LaneId::new(row.lane), count, oldest: id });
            }
            // For a row of an older version, the time is derived from `retry.longest_wait`. If that setting has changed
            // and the result is impossible, use the time of acceptance.
            let is_possible = (id.time()..=self.counted_at).contains(&row.wanted_at);
            let oldest = OldestWaiting { id, since: if is_possible { row.wanted_at } else { id.time() } };
            lane.oldest = Some(oldest.or_older(lane.oldest));
            if !row.is_deferred {
                lane.not_deferred += count;
                lane.oldest_not_deferred = Some(oldest.or_older(lane.oldest_not_deferred));
            }
        }
    }

    /// Adds a group, or merges it into the previous one if the keys match. Only the previous group is compared, because
    /// the statement returns rows with the same key next to each other.
    fn add_failed(&mut self, group: FailedGroup) {
        let Some(last) = self.failed.last_mut().filter(|last| last.key() == group.key()) else {
            return self.failed.push(group);
        };
        last.count += group.count;
        last.retryable += group.retryable;
        last.since = last.since.min(group.since);
        last.latest = last.latest.max(group.latest);
    }

    fn add_partly_sent(&mut self, row: BacklogRow) {
        let Some(outcome) = row.last_class.as_deref().and_then(OutcomeClass::parse) else { return };
        let Some(oldest) = row.oldest.and_then(|id| MessageId::from_uuid(id).ok()) else { return };
        self.partly_sent.push(PartlySentGroup {
            client: row.client,
            provider: read_provider(row.last_provider.as_deref()),
            outcome,
            count: row.count.unsigned_abs(),
            last_hour: row.last_hour.unsigned_abs(),
            since_yesterday: row.since_yesterday.unsigned_abs(),
            accepted_since: oldest.time(),
            since: row.wanted_at,
            latest: row.last_failed_at.unwrap_or(row.wanted_at),
        });
    }

    /// Like `add_failed`, for wrong addresses.
    fn add_wrong_addresses(&mut self, row: BacklogRow) {
        let (client, provider) = (row.client, read_provider(row.last_provider.as_deref()));
        let [last_hour, since_yesterday] = [row.last_hour, row.since_yesterday].map(i64::unsigned_abs);
        let Some(last) =
            self.wrong_addresses.last_mut().filter(|last| last.client == client && last.provider == provider)
        else {
            return self.wrong_addresses.push(WrongAddresses { client, provider, last_hour, since_yesterday });
        };
        last.last_hour += last_hour;
        last.since_yesterday += since_yesterday;
    }
}

impl OldestWaiting {
    /// Returns `other` if it has waited longer, and otherwise `self`.
    fn or_older(self, other: Option<Self>) -> Self {
        match other {
            Some(other) if other.since < self.since => other,
            _ => self,
        }
    }
}

impl FailedGroup {
    fn key(&self) -> (&str, Status, Option<&ProviderName>, Option<OutcomeClass>) {
        (&self.client, self.status, self.last_provider.as_ref(), self.last_outcome)
    }
}

/// Counts and caches the backlog. A large backlog is counted less often, so that open console pages do not slow down
/// sending.
#[derive(Clone)]
pub struct BacklogCache {
    outbox: Outbox,
    /// How long finished messages are kept.
    retention: Duration,
    /// Held during a count, so that only one runs at a time.
    count_lock: Arc<tokio::sync::Mutex<()>>,
    cached: Arc<Mutex<Cached>>,
}

#[derive(Clone, Default)]
struct Cached {
    /// The last count, if the backlog was large.
    backlog: Option<Arc<Backlog>>,
    valid_until: Option<Instant>,
    cleared_at: Option<Instant>,
}

impl Cached {
    fn is_valid_at(&self, now: Instant) -> bool {
        self.valid_until.is_some_and(|valid_until| valid_until > now)
    }

    fn was_cleared_since(&self, start: Instant) -> bool {
        self.cleared_at.is_some_and(|cleared_at| cleared_at >= start)
    }
}

impl BacklogCache {
    pub fn new(outbox: Outbox, retention: Duration) -> Self {
        Self { outbox, retention, count_lock: Arc::default(), cached: Arc::default() }
    }

    /// The current count, or the previous one while a slow count runs. Runs at most two SQL statements.
    #[boxed]
    pub async fn get(&self) -> Result<Arc<Backlog>, StoreError> {
        let Some(previous) = self.cached.lock().backlog.clone() else { return self.current().await };
        timeout(COUNT_WAIT, self.current()).await.unwrap_or(Ok(previous))
    }

    /// Invalidates the cached count, so that the next console page shows the effect of an operator's action.
    pub fn clear(&self) {
        let mut cached = self.cached.lock();
        cached.valid_until = None;
        cached.cleared_at = Some(Instant::now());
    }

    async fn current(&self) -> Result<Arc<Backlog>, StoreError> {
        let count_lock = self.count_lock.clone().lock_owned().await;
        let previous = self.cached.lock().clone();
        let started_at = Instant::now();
        if previous.is_valid_at(started_at)
            && let Some(backlog) = previous.backlog
        {
            return Ok(backlog);
        }

        // The count runs in its own task, so that later pages get the result even if this one stops waiting.
        let cache = self.clone();
        let count = tokio::spawn(async move {
            let _counting = count_lock;
            let backlog = Arc::new(cache.count().await?);

            let mut cached = cache.cached.lock();
            let is_large = backlog.total() >= MIN_MESSAGES_TO_CACHE;
            cached.backlog = if is_large { Some(backlog.clone()) } else { None };
            let valid_until = started_at + started_at.elapsed() * CACHE_FACTOR;
            cached.valid_until = if cached.was_cleared_since(started_at) { None } else { Some(valid_until) };
            Ok(backlog)
        });
        count.await.map_err(unreadable)?
    }

    async fn count(&self) -> Result<Backlog, StoreError> {
        let Database { slow_query_pool, clock, .. } = &*self.outbox.database;
        let now = clock.now();
        let yesterday = Day::from_time(now).plus(-1).first_id();
        let statement = || {
            let longest_wait = interval(self.outbox.longest_wait.unwrap_or_default());
            let max_age = interval(partly_sent::MAX_AGE.min(self.retention));
            sqlx::query_file_as!(BacklogRow, "outbox/manage/backlog.sql", yesterday, longest_wait, max_age)
        };
        let rows: Vec<BacklogRow> = slow_query_pool.fetch_all_with_retries("backlog", statement).await?;
        let mut backlog = Backlog {
            counted_at: clock.now(),
            lanes: HashMap::new(),
            unsent: Vec::new(),
            waiting_senders: Vec::new(),
            failed: Vec::new(),
            wrong_addresses: Vec::new(),
            partly_sent: Vec::new(),
            restored: 0,
        };
        if rows.iter().any(|row| row.has_had_round && !row.is_deferred && !row.is_restored) {
            backlog.waiting_senders = match self.outbox.waiting_senders().await {
                // One damaged email must not hide the counts, which show that it is stuck.
                Err(error) if error.database_fault() == Some(FaultKind::Damaged) => Vec::new(),
                senders => senders?,
            };
        }
        for row in rows {
            backlog.add(row);
        }
        backlog.unsent.sort_by_key(|group| (Reverse(group.count), group.oldest));
        backlog.failed.sort_by_key(|group| Reverse(group.count));
        Ok(backlog)
    }
}
