//! Counts the sent messages that their provider has not reported on in time.
//!
//! Each provider has two cursors. The cursor over sent messages adds a message to the table `unreported` if one of its
//! recipients has no delivery event. The cursor over delivery events removes it again when each has one. So the work of
//! a run depends on the traffic since the last run, and not on how many messages are stored or unreported.

use std::time::Duration;

use postrider_monitoring::telemetry::UnreportedMessages;
use postrider_primitives::boxed;
use time::OffsetDateTime;

use super::EventLog;
use crate::{
    StoreError,
    database::{BY_INDEX, Tx},
    day::IdRange,
    error::interval,
    outbox::tally,
};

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

/// The state of a provider's check after a batch of delivery events.
struct Progress {
    has_more: bool,
    /// The cursor over sent messages.
    sent_until: OffsetDateTime,
    /// The database's time.
    now: OffsetDateTime,
}

/// The row of a provider's check.
struct CheckRow {
    sent_until: OffsetDateTime,
    event_position: i64,
    messages: i64,
    now: OffsetDateTime,
}

impl ReportCheck {
    /// Updates the counts and returns them, ordered by provider. Messages that were sent before the first run for their
    /// provider are not counted.
    #[boxed]
    pub async fn run_once(&self) -> Result<Vec<UnreportedMessages>, StoreError> {
        let database = &self.events.database.slow_query_pool;
        database.with_retries("unreported", || self.remove_abandoned()).await?;
        for provider in &self.providers {
            let mut check = database.with_retries("unreported", || self.remove_reported(provider)).await?;
            while check.has_more {
                check = database.with_retries("unreported", || self.remove_reported(provider)).await?;
            }
            self.add_unreported(provider, check.sent_until, check.now - self.timeout).await?;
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

    /// Begins a transaction that has the provider's check to itself. So `add.sql` sees every event that the cursor over
    /// delivery events has passed, and does not add the message of such an event.
    async fn lock(&self, provider: &str) -> sqlx::Result<(Tx, CheckRow)> {
        let mut tx = self.events.database.slow_query_pool.begin(BY_INDEX).await?;
        let lock = sqlx::query_as!(
            CheckRow,
            r#"
            insert into report_check (provider)
            values ($1)
            on conflict (provider) do update set checked_at = now()
            returning sent_until, event_position, messages, now() as "now!"
            "#,
            provider
        );
        let check = lock.fetch_one(&mut tx).await?;
        Ok((tx, check))
    }

    /// Moves the cursor over delivery events by a batch. A message that had waited for over a day is outside the range
    /// that this reads, so its first event removes it.
    async fn remove_reported(&self, provider: &str) -> sqlx::Result<Progress> {
        let (mut tx, check) = self.lock(provider).await?;
        let recent = IdRange::sent_promptly_since(check.now - self.timeout - COUNTED_FOR, check.now);
        let remove = sqlx::query_file_scalar!(
            "events/unreported/remove.sql",
            provider,
            check.event_position,
            check.messages,
            interval(self.timeout + COUNTED_FOR),
            i64::from(self.batch),
            recent.min(),
            recent.max()
        );
        let has_more = remove.fetch_one(&mut tx).await?;
        tx.commit().await?;
        Ok(Progress { has_more, sent_until: check.sent_until, now: check.now })
    }

    /// Moves the cursor over sent messages from `since` to `until`. If that is interrupted, the next run reads the same
    /// messages again, which adds none twice.
    async fn add_unreported(
        &self,
        provider: &str,
        since: OffsetDateTime,
        until: OffsetDateTime,
    ) -> Result<(), StoreError> {
        let pool = self.events.database.slow_query_pool.with_settings(BY_INDEX);
        let now = self.events.database.clock.now();
        for days in pool.with_retries("unreported", || tally::sent_since(&pool, since, now)).await? {
            let mut from = Some(since);
            while let Some(since) = from {
                from = pool.with_retries("unreported", || self.add_batch(provider, since, until, days.range)).await?;
            }
        }
        let statement = || {
            sqlx::query!(
                "update report_check set sent_until = $3 where provider = $1 and sent_until = $2 and sent_until < $3",
                provider,
                since,
                until
            )
        };
        pool.execute_with_retries("unreported", statement).await.map(drop)
    }

    /// Returns where the next batch begins, if there may be one.
    async fn add_batch(
        &self,
        provider: &str,
        since: OffsetDateTime,
        until: OffsetDateTime,
        range: IdRange,
    ) -> sqlx::Result<Option<OffsetDateTime>> {
        let (mut tx, _) = self.lock(provider).await?;
        let add = sqlx::query_file_scalar!(
            "events/unreported/add.sql",
            provider,
            since,
            until,
            i64::from(self.batch),
            range.min(),
            range.max()
        );
        let next = add.fetch_one(&mut tx).await?;
        tx.commit().await?;
        Ok(next)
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
