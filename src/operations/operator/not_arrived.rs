//! Counts the emails that did not arrive, for the overview.
//!
//! The count is one page of their list. So it agrees with that list, and its cost does not grow with the outbox.

use std::{sync::Arc, time::Duration};

use postrider_primitives::boxed;
use postrider_store::{DeliveryFilter, Filter, ListQuery, PageCursor};
use time::OffsetDateTime;
use tokio::{
    sync::Mutex,
    time::{Instant, timeout},
};

use super::{MAX_PAGE_SIZE, Operator};

/// How long a caller waits for the count.
const MAX_WAIT: Duration = Duration::from_millis(500);

/// A count is reused for this many times as long as it took, but no longer than `MAX_AGE`.
const REUSE_FACTOR: u32 = 50;
const MAX_AGE: Duration = Duration::from_secs(30);

/// How many emails did not arrive.
#[derive(Clone, Copy)]
pub struct NotArrivedCount {
    pub emails: u64,
    /// How far back the count goes; `None` if it covers the whole outbox.
    pub since: Option<OffsetDateTime>,
}

/// The last count, and until when it is valid. It is locked during a count, so that only one runs at a time.
pub(super) type CountCache = Arc<Mutex<Option<(NotArrivedCount, Instant)>>>;

impl Operator {
    /// Returns `None` if the database fails, or does not answer in time.
    #[boxed]
    pub async fn count_not_arrived(&self) -> Option<NotArrivedCount> {
        timeout(MAX_WAIT, self.current_not_arrived()).await.ok()?
    }

    async fn current_not_arrived(&self) -> Option<NotArrivedCount> {
        let mut cached = self.not_arrived.clone().lock_owned().await;
        let started_at = Instant::now();
        if let Some((count, valid_until)) = *cached
            && started_at < valid_until
        {
            return Some(count);
        }
        let outbox = self.store.outbox.clone();
        // The count runs in its own task, so that later callers get the result even if this one stops waiting.
        let task = tokio::spawn(async move {
            let filter = Filter {
                delivery: Some(DeliveryFilter::NotArrived),
                is_canceled_untried: Some(false),
                ..Filter::default()
            };
            let (emails, next) = outbox.count_listed(&ListQuery { filter, search: None }, MAX_PAGE_SIZE).await.ok()?;
            let count = NotArrivedCount { emails, since: next.and_then(PageCursor::time) };
            let valid_for = MAX_AGE.min(started_at.elapsed() * REUSE_FACTOR);
            *cached = Some((count, Instant::now() + valid_for));
            Some(count)
        });
        task.await.ok()?
    }
}
