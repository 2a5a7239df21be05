//! Chooses the next window, which is the batch of messages that a list examines next: by an index lookup if
//! possible, otherwise by scanning the day.

use std::collections::BTreeSet;

use postrider_email::message::{ClientId, MessageId};
use sqlx::AssertSqlSafe;
use time::OffsetDateTime;
use uuid::Uuid;

use super::{
    Filter,
    filter::{id_range, is_for_pending, is_for_unfinished, recipient_pattern, scheduled_since},
};
use crate::{Outbox, StoreError, address_pattern::AddressPattern, database::BY_INDEX, day::Day, error::has_code};

/// The maximum work in one window. The unit of work is examining one message with small content.
pub(super) const MAX_WINDOW_WORK: usize = 2_000;

/// This many bytes of content count as one more unit of work, because Postgres reads the whole value even to decompress
/// only its beginning.
const BYTES_PER_WORK_UNIT: i64 = 32 * 1024;

const TRACE_ID_DIGITS: usize = 32;

/// Some indexes do not return their matches in the order of the ids. If such an index returns this many for a day,
/// scanning the day in order is faster.
const TOO_MANY_UNORDERED: i64 = 5_000;

/// Planner settings for the index lookup. Bitmap scans are on, because a GIN index supports no other scan. Sorting is
/// off, so that the other indexes are read in order, and only as far as needed.
const LOOKUP_SETTINGS: &str =
    "set local enable_seqscan = off; set local enable_bitmapscan = on; set local enable_sort = off;";

/// The values to look up in the indexes. A message matches if it has any of them. No `Debug`, since it may contain an
/// address.
#[derive(Default)]
pub(super) struct Lookup {
    /// A recipient, in any letter case.
    pub address: Option<AddressPattern>,
    /// Correlation IDs or providers' message IDs, with ASCII letters in lower case.
    pub names: Vec<String>,
    /// Idempotency keys.
    pub keys: Vec<String>,
    pub ids: Vec<Uuid>,
}

impl Lookup {
    /// Builds a lookup that finds every message matching the filter; `None` if no condition of the filter has an index.
    pub(crate) fn for_filter(filter: &Filter) -> Option<Self> {
        if let Some(recipient) = filter.recipient.as_deref() {
            return Some(Self { address: Some(AddressPattern::new(recipient)), ..Self::default() });
        }

        let correlation_id = filter.correlation_id.as_ref()?;
        // A message without a correlation ID of its own has its trace ID in that column, and the index leaves such
        // messages out. So a value that could be a trace ID needs a scan.
        if correlation_id.len() == TRACE_ID_DIGITS {
            return None;
        }
        let ids = Uuid::parse_str(correlation_id).into_iter().collect();
        Some(Self { names: vec![correlation_id.to_ascii_lowercase()], ids, ..Self::default() })
    }
}

/// The id range of the next window: from `min_id` (inclusive) to `below` (exclusive). It is within one
/// [group of days](super::days::DayGroup).
#[derive(Clone, Copy)]
pub(super) struct Bounds {
    pub min_id: Uuid,
    pub below: Uuid,
    /// The maximum number of messages in the window.
    pub size: usize,
    /// Whether its days have so few messages that one scan may go through all of them.
    pub is_sparse: bool,
}

/// The messages that are examined together.
#[derive(Clone)]
pub(super) struct IdWindow {
    /// Newest first.
    pub ids: Vec<Uuid>,
    /// The content size of each message in `ids`, with a surcharge for its metadata (the SQL function `read_cost`).
    sizes: Vec<i64>,
    /// The work of reading the content of these messages, in the unit of [`MAX_WINDOW_WORK`].
    pub read_work: usize,
    /// Whether this is the last window within the bounds.
    pub is_last: bool,
}

impl IdWindow {
    fn new(ids: Vec<Uuid>, sizes: Vec<i64>, bounds: Bounds) -> Self {
        Self { is_last: ids.len() < bounds.size, ids, sizes, read_work: 0 }
    }

    /// A window of these messages, which no limit on work shortens.
    pub(super) fn of(ids: &[MessageId]) -> Self {
        let ids = Vec::from_iter(BTreeSet::from_iter(ids).into_iter().rev().map(|id| id.as_uuid()));
        Self { sizes: vec![0; ids.len()], ids, read_work: 0, is_last: true }
    }

    /// Adds up the work of reading the content of the messages that `is_read` selects. Truncates the window after the
    /// message that reaches the limit.
    pub(crate) fn truncate_to_read_limit(&mut self, is_read: impl Fn(&Uuid) -> bool) {
        let mut length = 0;
        for (id, size) in self.ids.iter().zip(&self.sizes) {
            if self.read_work >= MAX_WINDOW_WORK {
                break;
            }
            if is_read(id) {
                self.read_work += usize::try_from(size / BYTES_PER_WORK_UNIT).unwrap_or(0);
            }
            length += 1;
        }
        if length < self.ids.len() {
            self.is_last = false;
        }
        self.ids.truncate(length);
    }
}

impl Outbox {
    /// Finds the next window through the indexes; `None` if they cannot give a complete answer. The day must have its
    /// indexes. Runs one transaction.
    pub(super) async fn find_by_index(&self, lookup: &Lookup, bounds: Bounds) -> Result<Option<IdWindow>, StoreError> {
        let Some(spellings) = lookup.address.as_ref().map_or(Some(Vec::new()), AddressPattern::index_spellings) else {
            return Ok(None);
        };
        let day = Day::from_id(bounds.min_id);
        let sql = include_str!("find_by_index.sql").replace("MESSAGES", &day.table("message"));
        let sql = sql.replace("EVENTS", &day.table("event"));
        let statement = || async {
            let mut tx = self.database.slow_query_pool.begin(LOOKUP_SETTINGS).await?;
            let found = sqlx::query_as::<_, (bool, Vec<Uuid>, Vec<i64>)>(AssertSqlSafe(sql.clone()))
                .bind(bounds.min_id)
                .bind(bounds.below)
                .bind(sql_limit(bounds.size))
                .bind(&spellings)
                .bind(&lookup.names)
                .bind(&lookup.keys)
                .bind(&lookup.ids)
                .bind(TOO_MANY_UNORDERED)
                .persistent(false)
                .fetch_one(&mut tx)
                .await;
            let (is_complete, ids, sizes) = match found {
                // Retention has dropped the partitions.
                Err(error) if has_code(&error, &["42P01"]) => return Ok(None),
                found => found?,
            };
            tx.commit().await?;
            Ok(is_complete.then(|| IdWindow::new(ids, sizes, bounds)))
        };
        self.database.slow_query_pool.with_retries("examine", statement).await
    }

    /// Returns the next window by reading the day's ids in order. If the filter selects only unfinished messages,
    /// finished messages are not read. Runs one transaction.
    pub(super) async fn scan(&self, filter: &Filter, bounds: Bounds) -> Result<IdWindow, StoreError> {
        let is_before_period = bounds.below <= id_range(filter).0;
        let scheduled_since = scheduled_since(filter).filter(|_| is_before_period);
        if let Some(since) = filter.accepted_after.filter(|_| is_before_period && scheduled_since.is_none()) {
            return self.scan_sent_later(filter, since, bounds).await;
        }
        let only_unfinished = is_for_unfinished(filter);
        if is_for_pending(filter) && !only_unfinished {
            return self.scan_pending(bounds).await;
        }
        let only_failed = !filter.statuses.is_empty() && filter.statuses.iter().all(|status| status.is_failed());
        let database = self.database.slow_query_pool.with_settings(BY_INDEX);
        let statement = || {
            sqlx::query_file!(
                "outbox/manage/list/scan.sql",
                bounds.min_id,
                bounds.below,
                sql_limit(bounds.size),
                only_unfinished,
                only_failed,
                filter.client.as_ref().map(ClientId::as_str),
                scheduled_since,
                recipient_pattern(filter).filter(|_| bounds.is_sparse)
            )
        };
        let found = database.fetch_one_with_retries("examine", statement).await?;
        Ok(IdWindow::new(found.ids, found.sizes, bounds))
    }

    /// Returns the next window of messages whose result may be PENDING. Runs one transaction.
    async fn scan_pending(&self, bounds: Bounds) -> Result<IdWindow, StoreError> {
        let Bounds { min_id, below, size, .. } = bounds;
        let database = self.database.slow_query_pool.with_settings(BY_INDEX);
        let statement = || sqlx::query_file!("outbox/manage/list/scan_pending.sql", min_id, below, sql_limit(size));
        let found = database.fetch_one_with_retries("examine", statement).await?;
        Ok(IdWindow::new(found.ids, found.sizes, bounds))
    }

    /// Returns the next window of messages from before `since` that may have been sent or become due after it. Runs one
    /// transaction.
    async fn scan_sent_later(
        &self,
        filter: &Filter,
        since: OffsetDateTime,
        bounds: Bounds,
    ) -> Result<IdWindow, StoreError> {
        let database = self.database.slow_query_pool.with_settings(BY_INDEX);
        let statement = || {
            sqlx::query_file!(
                "outbox/manage/list/scan_sent_later.sql",
                bounds.min_id,
                bounds.below,
                sql_limit(bounds.size),
                since,
                filter.includes_sent_later(),
                filter.includes_due
            )
        };
        let found = database.fetch_one_with_retries("examine", statement).await?;
        Ok(IdWindow::new(found.ids, found.sizes, bounds))
    }
}

pub(super) fn sql_limit(count: usize) -> i64 {
    i64::try_from(count).unwrap_or(i64::MAX)
}
