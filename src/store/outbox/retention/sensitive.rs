//! Removes the bodies of sensitive emails once nothing can send them any more, and the hashes of those bodies.
//!
//! Removing the body of a sensitive email leaves plain content. Search and erasure then need no special case.

use std::{collections::BTreeSet, time::Duration};

use uuid::Uuid;

use crate::{
    Outbox, StoreError,
    day::{Day, Span, id_spans},
    error::interval,
    outbox::{change, content},
};

/// The maximum number of messages in one transaction, which takes a lock for each.
const BATCH_MESSAGES: i64 = 200;

/// A batch ends once its content reaches this size, because the whole batch is held in memory.
const BATCH_BYTES: i64 = 8 * 1024 * 1024;

impl Outbox {
    /// Forbids the retry of codes and resets that failed more than `max_age` ago, in batches.
    pub(super) async fn end_sensitive_retries(&self, max_age: Duration) -> Result<(), StoreError> {
        let database = &self.database.slow_query_pool;
        let statement =
            || sqlx::query_file!("outbox/retention/sensitive_failed.sql", interval(max_age), BATCH_MESSAGES);
        while database.execute_with_retries("spent", statement).await?.rows_affected() > 0 {}
        Ok(())
    }

    /// Removes the body of each sensitive email that is finished or cannot be retried, in batches. Returns how many.
    pub(super) async fn remove_sensitive_bodies(&self) -> Result<u64, StoreError> {
        let (database, mut removed) = (&self.database.slow_query_pool, 0);
        loop {
            let statement = || {
                sqlx::query_file_scalar!("outbox/retention/sensitive_finished.sql", BATCH_MESSAGES, BATCH_BYTES)
                    .fetch_all(database)
            };
            let ids = database.with_retries("spent", statement).await?;
            if ids.is_empty() {
                return Ok(removed);
            }
            for span in id_spans(ids) {
                removed += database.with_retries("spent", || self.remove_bodies(&span)).await?;
            }
        }
    }

    /// Removes the bodies in one transaction. Skips messages whose content was already removed by retention or by an
    /// erasure.
    async fn remove_bodies(&self, Span { items: ids, range }: &Span<Uuid>) -> sqlx::Result<u64> {
        let (min_id, max_id) = (range.min(), range.max());
        let days: BTreeSet<Day> = ids.iter().map(|id| Day::from_id(*id)).collect();
        let mut tx = self.begin_with_content_locks(days).await?;
        // An erasure takes the same locks, so it runs before the content is read or after it is written.
        change::lock(&mut tx, ids).await?;
        let rows =
            sqlx::query_file!("outbox/retention/sensitive_take.sql", ids, min_id, max_id).fetch_all(&mut tx).await?;

        let (mut found, mut versions, mut contents) = (Vec::new(), Vec::new(), Vec::new());
        for row in rows {
            let (version, content) = content::remove_body(row.content_version, row.content);
            found.push(row.id);
            versions.push(version);
            contents.push(content);
        }

        let replace =
            sqlx::query_file!("outbox/retention/sensitive_replace.sql", &found, &contents, min_id, max_id, &versions);
        let removed = replace.execute(&mut tx).await?.rows_affected();
        sqlx::query_file!("outbox/retention/sensitive_keys.sql", ids, min_id, max_id).execute(&mut tx).await?;
        tx.commit().await?;
        Ok(removed)
    }
}
