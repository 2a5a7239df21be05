//! Deletes the objects in the content store that no message needs any more.
//!
//! A lifecycle rule of the store cannot tell which messages are still needed. Comparing a day's folder with its
//! remaining rows needs no table of objects, and also finds uploads whose commit has failed.

use std::collections::HashSet;

use postrider_primitives::boxed;
use uuid::Uuid;

use super::RetentionJob;
use crate::{
    Outbox, StoreError,
    day::Day,
    outbox::content::{self, ContentKind, NEWEST_VERSION},
};

/// Objects younger than this are kept, because the rows of their messages may not be committed yet.
const MIN_OBJECT_AGE: time::Duration = time::Duration::DAY;

impl RetentionJob {
    /// Deletes unneeded objects of the days that [`run_once`](Self::run_once) has emptied, and returns how many. It
    /// revisits each such day daily, since the day's failed messages are kept longer, and their objects become unneeded
    /// later.
    #[boxed]
    pub async fn sweep(&mut self) -> Result<u64, StoreError> {
        let Some(store) = self.outbox.content_store().cloned() else { return Ok(0) };
        // A clone of the database may use the same content store, and still need objects that this one does not.
        if !self.may_sweep(&store).await? {
            return Ok(0);
        }
        let Some(now) = self.ran_at else { return Ok(0) };
        let cutoff_day = Day::from_time(now - self.settings.finished);
        self.swept.retain(|_, cutoff_used| *cutoff_used == cutoff_day);
        let days = store.days().await?.into_iter().map(Day::from);
        let mut days: Vec<Day> = days.filter(|day| *day < cutoff_day && !self.swept.contains_key(day)).collect();
        if !days.is_empty() {
            // Sweep only days whose expired messages were removed (`processed`), or that have no partitions. The other
            // days are still full, or their partitions are being detached, which hides their rows.
            let tables = self.outbox.list_partitions().await?;
            days.retain(|day| self.processed.contains_key(day) || tables.iter().all(|table| table.day != *day));
        }
        let (mut deleted, mut first_error) = (0, None);
        for day in days {
            let sweep = async {
                let needed = self.outbox.objects_of(day, self.settings.batch).await?;
                Ok(store.delete_unneeded(day.date(), &needed, now - MIN_OBJECT_AGE).await?)
            };
            match sweep.await {
                Ok(objects) => {
                    deleted += objects;
                    self.swept.insert(day, cutoff_day);
                }
                // An error for one day must not stop the sweep of the other days.
                Err(error) => first_error = first_error.or(Some(error)),
            }
        }
        first_error.map_or(Ok(deleted), Err)
    }
}

impl Outbox {
    /// Returns the objects that a day's messages refer to, reading in batches. Fails if any message is unreadable.
    async fn objects_of(&self, day: Day, batch: u32) -> Result<HashSet<Uuid>, StoreError> {
        let (mut from, to) = day.ids();
        let mut objects = HashSet::new();
        loop {
            let statement = || async {
                // Emptying a day removes all its rows and reinserts those that are kept. The lock waits for that to
                // end. Otherwise the kept rows could be missed, and their objects deleted.
                let mut tx = self.begin_with_content_locks([day]).await?;
                // Only packed content can have its body in the content store.
                let min_packed_version = ContentKind::Fields.packed_version();
                let rows =
                    sqlx::query_file!("outbox/retention/locations.sql", from, to, min_packed_version, i64::from(batch));
                let rows = rows.fetch_all(&mut tx).await?;
                tx.commit().await.map(|()| rows)
            };
            let rows = self.database.slow_query_pool.with_retries("remove", statement).await?;
            let Some(last) = rows.last() else { return Ok(objects) };
            from = Uuid::from_u128(last.id.as_u128() + 1);
            for row in rows {
                if row.content_version > NEWEST_VERSION {
                    return Err(StoreError::NewerVersion { stored: row.content_version, reads: NEWEST_VERSION });
                }
                if let Some(location) = content::parse(row.location.into())?.location {
                    objects.insert(content::into_location(&location, day)?.object);
                }
            }
        }
    }
}
