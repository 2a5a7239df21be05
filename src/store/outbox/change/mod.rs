//! The one way to change a stored message: [`lock`] it, [`read`] it, let [`StoredMessage::apply`] decide, and
//! [`write`](write()) the difference. Nothing here decides anything.
//!
//! **An email and its copies change as one.** Whoever makes a copy locks all messages of the family, and whoever changes
//! one of them locks that one. Only a reclaim takes no lock. It writes only rows that have not changed since the read.
//!
//! The lock also makes retries safe. After a lost connection, the first try may still be running on the server. The
//! second waits for it, and then reads what it has written.

mod records;

use std::collections::HashSet;

use postrider_email::{
    delivery::{Event, HistoryEntry, HistoryKind, OutcomeClass, Row, Status, StoredMessage, Unchanged},
    message::{MessageId, Priority, TraceContext},
};
use postrider_monitoring::telemetry;
use sqlx::{PgExecutor, types::Json};
use time::OffsetDateTime;
use uuid::Uuid;

use self::records::{ChangeRecord, RowRecord, stored_wait_reason};
use super::manage::history::condensed_entries;
use crate::{
    ContentFault, LaneId, Outbox, StoreError, Wait,
    database::{BY_INDEX, Database, InTurn, Tx},
    day::{IdRange, Span, id_spans, spans},
    events::read_reports,
};

/// How many messages an action locks in one transaction. Postgres has room for a few thousand locks in all.
pub(crate) const MAX_LOCKED: usize = 500;

/// A message as it was read, and what events have made of it since.
pub struct Change {
    pub id: Uuid,
    pub message: StoredMessage,
    /// What each event has done, in their order.
    pub results: Vec<Result<(), Unchanged>>,
    /// `None` if it was finished when it was read.
    pub lane: Option<LaneId>,
    /// The database's time.
    pub now: OffsetDateTime,
    pub(crate) before: Row,
    pub(crate) client: String,
    priority: Priority,
    pub(crate) addresses: Vec<String>,
    pub(crate) size_bytes: u64,
    /// Identifies our account with the provider of the last recorded attempt.
    pub(crate) account: Option<Vec<u8>>,
    pub(crate) trace: TraceContext,
    /// The row's `xmin`, which changes with every update of the row.
    pub(crate) version: Option<String>,
    /// Whether a report on it waits in `withheld_bounce`.
    pub(crate) has_withheld_bounce: bool,
    stored_entries: usize,
    /// The index of the entry that has finished the message, if that is not stored yet.
    final_entry: Option<usize>,
}

/// Whether an action writes what it has decided.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Mode {
    Write,
    /// Nothing is locked or written.
    DryRun,
}

/// How much of a message is read.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Extent {
    /// Only its row in `pending`, which works even if its other rows are damaged.
    Row,
    /// Its history too, without attempts that only repeat others.
    History,
    /// The same, but with all attempts that began at this time or later.
    AllSince(OffsetDateTime),
}

impl Change {
    pub(crate) fn apply(&mut self, event: Event<'_>) {
        let result = self.apply_without_result(event);
        self.results.push(result);
    }

    /// Applies an event that the caller has not asked for, so it is not among the `results`.
    pub(crate) fn apply_without_result(&mut self, event: Event<'_>) -> Result<(), Unchanged> {
        let status = self.message.row.status;
        let result = self.message.apply(event, self.now);
        if self.message.row.status != status && self.message.row.status.is_finished() {
            self.final_entry = self.message.entries.len().checked_sub(1);
        }
        result
    }

    /// Whether an event has applied to it.
    pub fn is_applied(&self) -> bool {
        self.results.iter().any(Result::is_ok)
    }

    /// Why the last event has not applied to it.
    pub fn skipped_for(&self) -> Option<Unchanged> {
        self.results.last()?.err()
    }

    pub(crate) fn has_changed(&self) -> bool {
        self.message.row != self.before || !self.added_entries().is_empty()
    }

    pub(crate) fn added_entries(&self) -> &[HistoryEntry] {
        &self.message.entries[self.stored_entries..]
    }

    /// What its trace needs to know about the wait that this change ends; `None` if spans are not exported.
    pub(crate) fn wait(&self) -> Option<Wait> {
        let row = &self.before;
        let last_attempt_at = row.last_attempt.as_ref().map(|last| last.at);
        // Unblocking clears the reason, and makes a message due before the end of its postponement.
        let is_unblocked = row.postponed_until.zip(row.due_at).is_some_and(|(end, due_at)| due_at < end);
        let unblocked = is_unblocked.then(|| ContentFault::StoreUnavailable.as_str().to_owned());
        Some(Wait {
            id: MessageId::from_uuid(self.id).ok().filter(|_| telemetry::is_exported())?,
            lane: self.lane?,
            since: [row.not_before, last_attempt_at, row.begun_at].into_iter().flatten().max(),
            until: self.now,
            due_at: row.due_at,
            give_up_at: self.message.row.give_up_at,
            longest_wait: self.message.row.longest_wait,
            rounds: self.message.row.rounds,
            has_lease_expired: row.token.is_some(),
            obstacle: row.wait_reason.as_ref().and_then(stored_wait_reason).or(unblocked),
            skipped: row.skipped.clone(),
        })
    }
}

impl Outbox {
    /// Lets `decide` apply events to each of these messages that exists, and returns them in the order of their IDs. Runs
    /// one transaction for every few hundred. After a lost reply, `decide` sees what the first try has written.
    pub(crate) async fn change(
        &self,
        operation: &'static str,
        ids: &[Uuid],
        mode: Mode,
        decide: impl Fn(&mut Change),
    ) -> Result<Vec<Change>, StoreError> {
        self.change_with(operation, ids, mode, Extent::History, decide).await
    }

    /// Reads those of these messages that exist, without a lock, in the order of their IDs.
    pub(crate) async fn read_stored(&self, operation: &'static str, ids: &[Uuid]) -> Result<Vec<Change>, StoreError> {
        self.change(operation, ids, Mode::DryRun, |_| {}).await
    }

    /// As [`change`](Self::change), for a decision that needs more or less of each message.
    pub(crate) async fn change_with(
        &self,
        operation: &'static str,
        ids: &[Uuid],
        mode: Mode,
        extent: Extent,
        decide: impl Fn(&mut Change),
    ) -> Result<Vec<Change>, StoreError> {
        let mut all = Vec::new();
        for ids in &batches(ids) {
            let transaction = || async {
                let (tx, mut changes) = begin(&self.database, ids, mode, extent).await?;
                changes.iter_mut().for_each(&decide);
                self.commit(tx, &mut changes, mode).await.map(|()| changes)
            };
            all.extend(self.database.general_pool.with_retries(operation, transaction).await?);
        }
        Ok(all)
    }

    /// Writes the changes, unless it is a dry run, and ends the transaction. Any change can end the wait of a withheld
    /// report.
    pub(crate) async fn commit(&self, mut tx: Tx, changes: &mut [Change], mode: Mode) -> sqlx::Result<()> {
        if mode == Mode::DryRun {
            return tx.commit().await;
        }
        let bounces = Box::pin(self.events.release_withheld(&mut tx, changes)).await?;
        let written = write(&mut tx, changes).await?;
        tx.commit().await?;
        self.events.count_stored(bounces);
        self.count_written(changes.iter().filter(|change| written.contains(&change.id)));
        Ok(())
    }

    /// Counts changes that are committed, for the statistics and the metrics.
    pub(crate) fn count_written<'a>(&self, changes: impl Iterator<Item = &'a Change> + Clone) {
        self.statistics.record_status_changes(changes.clone().count());
        for change in changes.filter(|change| change.before.status.is_queued()) {
            let status = change.message.row.status;
            if status.is_failed() || status == Status::Expired {
                telemetry::count_unsent(change.priority, 1);
            }
        }
    }

    /// Writes the spans of the messages that have left the queue without a round, or have left the failed ones.
    pub(crate) fn trace_ends(&self, changes: &[Change]) {
        for change in changes {
            let status = change.message.row.status;
            if let Some(wait) = change.wait().filter(|_| status != change.before.status && !status.is_queued()) {
                self.trace_ended(&wait, &change.trace, status);
            }
        }
    }
}

/// Begins a transaction, locks these distinct messages unless it is a dry run, and [reads](read) them.
pub(crate) async fn begin(
    database: &Database,
    ids: &[Uuid],
    mode: Mode,
    extent: Extent,
) -> sqlx::Result<(Tx, Vec<Change>)> {
    let mut tx = database.general_pool.begin(BY_INDEX).await?;
    if mode == Mode::Write {
        lock(&mut tx, ids).await?;
    }
    let changes = read(&mut tx, ids, extent).await?;
    Ok((tx, changes))
}

/// Locks these messages until the transaction ends.
pub(crate) async fn lock(tx: &mut Tx, ids: &[Uuid]) -> sqlx::Result<()> {
    let mut keys = Vec::from_iter(ids.iter().copied().map(lock_key));
    keys.sort_unstable();
    sqlx::query_file!("outbox/change/lock.sql", &keys, &distinct(ids)).fetch_one(tx).await.map(drop)
}

/// Takes only the advisory lock of a message, for a statement that locks the row itself.
pub(crate) async fn lock_history(tx: &mut Tx, id: Uuid) -> sqlx::Result<()> {
    sqlx::query!("select pg_advisory_xact_lock($1)", lock_key(id)).execute(tx).await.map(drop)
}

/// If two messages share a key, they merely wait for each other.
fn lock_key(id: Uuid) -> i64 {
    let (_, random) = id.as_u64_pair();
    random.cast_signed()
}

/// Reads those of these distinct messages that exist, in the order of their IDs. Runs up to three SQL statements for
/// those of a month.
pub(crate) async fn read(tx: &mut Tx, ids: &[Uuid], extent: Extent) -> sqlx::Result<Vec<Change>> {
    let mut changes = Vec::new();
    let mut spans = InTurn::new(id_spans(ids.iter().copied()));
    while let Some(span) = spans.next(tx).await? {
        changes.extend(read_span(tx, &span, extent).await?);
    }
    changes.sort_unstable_by_key(|change| change.id);
    Ok(changes)
}

async fn read_span(tx: &mut Tx, Span { items: ids, range }: &Span<Uuid>, extent: Extent) -> sqlx::Result<Vec<Change>> {
    let rows = sqlx::query_file!("outbox/change/read.sql", ids, range.min(), range.max(), extent != Extent::Row)
        .fetch_all(&mut *tx)
        .await?;
    let all_since = if let Extent::AllSince(time) = extent { Some(time) } else { None };
    let with_entries = Vec::from_iter(rows.iter().filter(|row| row.has_entries).map(|row| row.id));
    let with_reports = Vec::from_iter(rows.iter().filter(|row| row.has_reports).map(|row| row.id));
    let mut entries = condensed_entries(tx, &with_entries, all_since).await?;
    let mut reports = read_reports(&mut *tx, &with_reports, i64::MAX).await?;

    let mut changes = Vec::with_capacity(rows.len());
    for row in rows {
        let before = row.columns.0.into_row(row.now).map_err(|error| sqlx::Error::Decode(error.into()))?;
        let addresses = row.recipients.unwrap_or_default();
        // An entry that only a later version can read may have sent the email.
        let unknown = |at| HistoryEntry {
            class: Some(OutcomeClass::OutcomeUnknown),
            ..HistoryEntry::new(HistoryKind::Attempt, at)
        };
        let entries = entries.remove(&row.id).into_iter().flatten().map(|entry| {
            let at = entry.at;
            entry.into_entry(addresses.len()).unwrap_or_else(|_| unknown(at))
        });
        let message = StoredMessage {
            entries: entries.collect(),
            reports: reports.remove(&row.id).into_iter().flatten().flatten().collect(),
            is_erased: row.is_erased,
            is_sensitive: row.is_sensitive,
            ..StoredMessage::new(before.clone(), addresses.len())
        };
        changes.push(Change {
            id: row.id,
            stored_entries: message.entries.len(),
            message,
            results: Vec::new(),
            lane: row.lane.map(LaneId::new),
            now: row.now,
            before,
            client: row.client.unwrap_or_default(),
            priority: row.priority.as_deref().and_then(Priority::parse).unwrap_or_default(),
            addresses,
            size_bytes: row.size_bytes.map_or(0, i64::unsigned_abs),
            account: row.account,
            trace: TraceContext {
                traceparent: row.traceparent.unwrap_or_default(),
                tracestate: row.tracestate.unwrap_or_default(),
            },
            version: row.version,
            has_withheld_bounce: row.has_withheld_bounce,
            final_entry: None,
        });
    }
    Ok(changes)
}

/// Writes the messages that events have changed, and returns those that nobody else has changed since they were read.
/// Runs at most one SQL statement for those of a month.
pub(crate) async fn write(tx: &mut Tx, changes: &[Change]) -> sqlx::Result<HashSet<Uuid>> {
    let mut written = HashSet::new();
    for span in changed(changes) {
        written.extend(write_span(&mut *tx, &span).await?);
    }
    Ok(written)
}

/// The messages that events have changed.
pub(crate) fn changed(changes: &[Change]) -> Vec<Span<&Change>> {
    spans(changes.iter().filter(|change| change.has_changed()), |change| change.id)
}

/// As [`write`](write()), in one SQL statement.
pub(crate) async fn write_span(database: impl PgExecutor<'_>, span: &Span<&Change>) -> sqlx::Result<Vec<Uuid>> {
    let records = Vec::from_iter(span.items.iter().map(|change| Json(ChangeRecord::new(change))));
    // The statement reads the history only of a finished message.
    let has_finished = span.items.iter().any(|change| change.version.is_none());
    let range = if has_finished { span.range } else { IdRange::EMPTY };
    sqlx::query_file_scalar!("outbox/change/write.sql", &records as _, range.min(), range.max())
        .fetch_all(database)
        .await
}

/// Finds a message among those that [`read`] has returned.
pub(crate) fn position(changes: &[Change], id: Uuid) -> Option<usize> {
    changes.binary_search_by_key(&id, |change| change.id).ok()
}

pub(crate) fn find(changes: &[Change], id: MessageId) -> Option<&Change> {
    position(changes, id.as_uuid()).map(|index| &changes[index])
}

/// The IDs in their order, each once, divided among transactions.
pub(crate) fn batches(ids: &[Uuid]) -> Vec<Vec<Uuid>> {
    let spans = id_spans(distinct(ids));
    spans.iter().rev().flat_map(|span| span.items.chunks(MAX_LOCKED)).map(<[Uuid]>::to_vec).collect()
}

/// The IDs in their order, each once.
pub(crate) fn distinct(ids: &[Uuid]) -> Vec<Uuid> {
    let mut ids = ids.to_vec();
    ids.sort_unstable();
    ids.dedup();
    ids
}

pub(crate) fn uuids(ids: &[MessageId]) -> Vec<Uuid> {
    ids.iter().map(|id| id.as_uuid()).collect()
}
