//! Removes data that is past retention: first failed messages that nobody dealt with, then the messages of old days,
//! their idempotency keys, aliases and links to copies, their partitions, and their objects in the content store.

mod expire_day;
mod ownership;
pub(super) mod purge;
mod sensitive;
mod sweep;

use std::{
    collections::{BTreeMap, BTreeSet},
    time::Duration,
};

use postrider_config as config;
use postrider_email::message::MessageId;
use postrider_primitives::boxed;
use time::OffsetDateTime;

use super::{Outbox, partitions::Partition, partly_sent};
use crate::{StoreError, day::Day};
use expire_day::ExpiryResult;

/// Removes the data that is past retention. Any number of processes may run the job concurrently: only one of them at a
/// time empties a day's partitions, but all of them remove idempotency keys.
pub struct RetentionJob {
    outbox: Outbox,
    settings: config::Retention,
    /// The days whose expired data was completely removed, each with the cutoff day at that time. The cutoff day is the
    /// first day that is not past retention.
    processed: BTreeMap<Day, Day>,
    /// Like `processed`, for the days whose unneeded objects were deleted from the content store.
    swept: BTreeMap<Day, Day>,
    /// The days whose partitions were not emptied because too many of their messages must be kept. Each is logged once.
    postponed: BTreeSet<Day>,
    /// The days that were skipped because other sessions were using their partitions. Each is logged once.
    locked: BTreeSet<Day>,
    /// The warning that this database and a clone of it (a restored backup, for example) use the same content store.
    /// It is logged once.
    clone_warning: Option<&'static str>,
    /// The oldest day that had a partition at the last run.
    oldest: Option<Day>,
    /// The time that the last run used as the current time.
    ran_at: Option<OffsetDateTime>,
}

/// What is still stored after a run.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct RetentionBacklog {
    /// How many finished messages past retention remain because other sessions are using their partitions.
    pub overdue: u64,
    /// The time since the start of the oldest day that has a partition.
    pub oldest: Duration,
}

/// The counts of one retention run.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct RetentionResult {
    /// How many messages were removed because they were finished long enough ago.
    pub finished: u64,
    /// How many failed messages were removed because nobody dealt with them within `retention.unresolved`.
    pub unresolved: u64,
    /// How many days had rows deleted at their last cleanup, because most of their messages have to be kept.
    pub days_postponed: usize,
    /// How many days are postponed because other sessions are using their partitions.
    pub days_locked: usize,
}

impl Outbox {
    /// Whether retention may already have removed a message with this id, assuming that the message finished
    /// immediately. If such an id is not found, that does not prove that the message never existed.
    pub fn is_past_retention(&self, id: MessageId, retention: &config::Retention) -> bool {
        id.time() + retention.finished < self.database.clock.now()
    }
}

impl RetentionJob {
    /// Creates the job. It removes nothing until it is run.
    pub fn new(outbox: Outbox, settings: config::Retention) -> Self {
        Self {
            outbox,
            settings,
            processed: BTreeMap::new(),
            swept: BTreeMap::new(),
            postponed: BTreeSet::new(),
            locked: BTreeSet::new(),
            clone_warning: None,
            oldest: None,
            ran_at: None,
        }
    }

    /// Removes what is past retention by the database's time. Days that other sessions use are left to the next run.
    ///
    /// A day is past retention once it ended at least `retention.finished` ago. A message of such a day is removed if
    /// the day on which it finished is past retention too, and so is that of its `send_at`. A canceled reminder thus keeps
    /// its idempotency key for as long as its application may repeat the request.
    #[boxed]
    pub async fn run_once(&mut self) -> Result<RetentionResult, StoreError> {
        let now = self.outbox.database.read_time().await?;
        self.run_at(now).await
    }

    /// Like [`run_once`](Self::run_once), but days are past retention as of `now`. A time in the future removes
    /// finished messages early.
    #[boxed]
    pub async fn run_at(&mut self, now: OffsetDateTime) -> Result<RetentionResult, StoreError> {
        self.ran_at = Some(now);
        let mut removed = RetentionResult { unresolved: self.remove_unresolved().await?, ..RetentionResult::default() };
        let cutoff_day = Day::from_time(now - self.settings.finished);
        let mut days: BTreeMap<Day, Vec<Partition>> = BTreeMap::new();
        let tables = self.outbox.list_partitions().await?;
        self.oldest = tables.iter().map(|table| table.day).min();
        for table in tables.into_iter().filter(|table| table.day < cutoff_day) {
            days.entry(table.day).or_default().push(table);
        }
        for set in [&mut self.postponed, &mut self.locked] {
            set.retain(|day| days.contains_key(day));
        }
        // The cutoff day changes only at midnight, so a processed day is skipped until then. But if failed messages
        // were removed, a day may have become empty, so all days are processed again.
        self.processed.retain(|_, cutoff_used| *cutoff_used == cutoff_day && removed.unresolved == 0);

        days.retain(|day, _| !self.processed.contains_key(day));
        for (day, tables) in days {
            removed.finished += self.process_day(day, cutoff_day, &tables).await?;
        }
        Box::pin(partly_sent::delete_old(&self.outbox, self.settings.batch)).await?;
        Ok(RetentionResult { days_postponed: self.postponed.len(), days_locked: self.locked.len(), ..removed })
    }

    /// Reports what is still stored after the last run. Messages count as overdue only if their day could not be
    /// locked. Messages of other days are kept on purpose: they are unfinished, or they finished recently.
    #[boxed]
    pub async fn backlog(&self) -> Result<RetentionBacklog, StoreError> {
        let mut overdue = 0;
        for day in &self.locked {
            overdue += self.outbox.count_finished(*day).await?;
        }
        let age = self.oldest.map(|day| self.outbox.database.clock.now() - day.start());
        Ok(RetentionBacklog { overdue, oldest: age.and_then(|age| age.try_into().ok()).unwrap_or_default() })
    }

    async fn remove_unresolved(&self) -> Result<u64, StoreError> {
        let removed = self.outbox.remove_failed(self.settings.unresolved, self.settings.batch).await?;
        self.outbox.statistics.record_status_changes(removed as usize);
        if removed > 0 {
            tracing::warn!(messages = removed, "removed failed messages older than retention.unresolved");
        }
        Ok(removed)
    }

    /// Removes a day's data that is past retention, and returns the number of removed messages.
    async fn process_day(&mut self, day: Day, cutoff_day: Day, tables: &[Partition]) -> Result<u64, StoreError> {
        let result = if Partition::are_attached(tables, day) {
            self.outbox.empty_day(day, cutoff_day, self.settings.batch).await?
        } else {
            ExpiryResult::NothingToRemove
        };
        self.log_if_kept(day, result);
        let removed = match result {
            ExpiryResult::Emptied(removed) | ExpiryResult::Postponed { removed, .. } => removed,
            ExpiryResult::NothingToRemove => 0,
            ExpiryResult::HeldByAnotherProcess | ExpiryResult::LockTimedOut => return Ok(0),
        };
        // This also runs if another process emptied the day, because that process may not have removed these rows.
        self.outbox.remove_orphans(day, self.oldest, self.settings.batch).await?;
        if !self.outbox.drop_if_empty(day, tables).await? {
            self.processed.insert(day, cutoff_day);
        }
        Ok(removed)
    }

    /// Logs why a day is kept, once each time the reason starts to apply.
    fn log_if_kept(&mut self, day: Day, result: ExpiryResult) {
        let table = day.table("message");
        if result != ExpiryResult::LockTimedOut {
            self.locked.remove(&day);
        } else if self.locked.insert(day) {
            tracing::warn!(table, "partition kept: other sessions are using it; will retry");
        }
        let ExpiryResult::Postponed { kept, total, .. } = result else {
            self.postponed.remove(&day);
            return;
        };
        if self.postponed.insert(day) {
            tracing::info!(
                table,
                staying = kept,
                all = total,
                "partition kept: most of its messages are still needed; the others were deleted"
            );
        }
    }
}
