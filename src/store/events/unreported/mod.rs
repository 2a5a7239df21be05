//! Counts the sent messages that their provider has not reported on in time.
//!
//! Each provider has two cursors. The cursor over sent messages adds a message to the table `unreported` if one of its
//! recipients has no delivery event. The cursor over delivery events removes it again when each has one. So the work of
//! a run depends on the traffic since the last run, and not on how many messages are stored or unreported.

use std::time::Duration;

use postrider_monitoring::telemetry::UnreportedMessages;
use postrider_primitives::boxed;

use super::EventLog;
use crate::{StoreError, database::BY_INDEX, day::ids_sent_since, error::interval};

/// How long a message still counts as unreported after `ReportCheck::timeout` has passed.
const COUNTED_FOR: Duration = Duration::from_secs(24 * 60 * 60);

/// If no process has run a `ReportCheck` for a provider for this long, its delivery events are assumed to be turned
/// off. The next run for that provider starts counting from zero.
const ABANDONED_AFTER: Duration = Duration::from_secs(60 * 60);

/// Finds unreported messages, one run at a time. Any number of processes may run it concurrently.
pub struct ReportCheck {
    /// The log that the delivery events are read from.
    pub events: EventLog,
    /// The providers that are expected to report on every message.
    pub providers: Vec<String>,
    /// How long a provider may take to report on a message.
    pub timeout: Duration,
    /// How many rows one statement reads.
    pub batch: u32,
}

impl ReportCheck {
    /// Updates the counts and returns them, ordered by provider. Messages that were sent before the first run for their
    /// provider are not counted.
    #[boxed]
    pub async fn run_once(&self) -> Result<Vec<UnreportedMessages>, StoreError> {
        let database = &self.events.database.slow_query_pool;
        database.with_retries("unreported", || self.remove_abandoned()).await?;
        for provider in &self.providers {
            while database.with_retries("unreported", || self.advance(provider)).await? {}
        }
        database.with_retries("unreported", || self.counts()).await
    }

    async fn remove_abandoned(&self) -> sqlx::Result<()> {
        let statement = sqlx::query!(
            r#"
            with abandoned as (
                delete from report_check
                where checked_at < now() - $1::interval
                returning provider
            )
            delete from unreported
            where provider in (select provider from abandoned)
                and exists (select from abandoned)
            "#,
            interval(ABANDONED_AFTER)
        );
        statement.execute(&self.events.database.slow_query_pool).await.map(drop)
    }

    /// Moves both cursors by a batch, in one transaction. Returns whether there may be more to read.
    async fn advance(&self, provider: &str) -> sqlx::Result<bool> {
        let mut tx = self.events.database.slow_query_pool.begin(BY_INDEX).await?;
        let lock = sqlx::query!(
            r#"
            insert into report_check (provider)
            values ($1)
            on conflict (provider) do update set checked_at = now()
            returning sent_until, event_position, messages
            "#,
            provider
        );
        let check = lock.fetch_one(&mut tx).await?;
        let (timeout, batch) = (interval(self.timeout), i64::from(self.batch));
        let now = self.events.database.clock.now();
        let (min_id, max_id) = ids_sent_since(now - self.timeout - COUNTED_FOR, now);
        // `remove.sql` must run before `add.sql`. Then `add.sql` sees every event that the cursor over delivery events
        // has passed, and does not add the message of such an event.
        let remove = sqlx::query_file_scalar!(
            "events/unreported/remove.sql",
            provider,
            check.event_position,
            check.messages,
            interval(self.timeout + COUNTED_FOR),
            batch,
            min_id,
            max_id
        );
        let more_to_remove = remove.fetch_one(&mut tx).await?;
        let (min_id, max_id) = ids_sent_since(check.sent_until, now);
        let add = sqlx::query_file_scalar!(
            "events/unreported/add.sql",
            provider,
            check.sent_until,
            timeout,
            batch,
            min_id,
            max_id
        );
        let more_to_add = add.fetch_one(&mut tx).await?;
        tx.commit().await?;
        Ok(more_to_remove || more_to_add)
    }

    async fn counts(&self) -> sqlx::Result<Vec<UnreportedMessages>> {
        let counts = sqlx::query!(
            r#"
            select
                provider, messages,
                (
                    select extract(epoch from now() - min(sent_at))::bigint
                    from unreported
                    where unreported.provider = report_check.provider
                ) as oldest_seconds
            from report_check
            where provider = any ($1)
            order by provider
            "#,
            &self.providers
        );
        let counts = counts.map(|row| UnreportedMessages {
            provider: row.provider,
            messages: row.messages.try_into().unwrap_or(0),
            oldest: Duration::from_secs(row.oldest_seconds.unwrap_or(0).try_into().unwrap_or(0)),
        });
        counts.fetch_all(&self.events.database.slow_query_pool).await
    }
}
