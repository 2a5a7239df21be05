//! Removes old events, and erases addresses from delivery events whose messages were already removed.

use std::time::Duration;

use postrider_config as config;
use postrider_email::message::{ERASED_ADDRESS, EmailAddress};
use postrider_primitives::boxed;
use uuid::Uuid;

use super::EventLog;
use crate::{
    StoreError,
    address_pattern::AddressPattern,
    day::{Day, IdRange},
    error::interval,
};

/// Removes events past their retention. Any number of processes may run it concurrently.
pub struct EventRetention {
    log: EventLog,
    kept_for: Duration,
    messages: config::Retention,
    /// The oldest day that the last complete run has kept.
    last_cutoff_day: Option<Day>,
}

impl EventRetention {
    /// Creates the job. It removes nothing until it is run.
    pub fn new(log: EventLog, events: &config::Events, messages: config::Retention) -> Self {
        Self { log, kept_for: events.retention, messages, last_cutoff_day: None }
    }

    /// Removes, in batches, old status events, and old delivery events whose messages are gone. Messages are removed by
    /// whole days, so this removes nothing until another day has passed retention.
    ///
    /// Each run also publishes the staged status events: it moves them from the table in which they are first written
    /// to the table that streams and webhooks read. Streams and webhooks normally do that themselves, so without any,
    /// the staged events would pile up.
    #[boxed]
    pub async fn run_once(&mut self) -> Result<(), StoreError> {
        self.log.publish_status_events().await?;
        let age = self.kept_for.max(self.messages.finished);
        if self.last_cutoff_day == Some(Day::from_time(self.log.database.clock.now() - age)) {
            return Ok(());
        }
        let cutoff_day = Day::from_time(self.log.database.read_time().await? - age);

        self.remove_delivery_events(cutoff_day.first_id()).await?;
        self.log.remove_withheld(cutoff_day.first_id()).await?;
        self.log.remove_status_events(self.kept_for, self.messages.batch).await?;
        self.last_cutoff_day = Some(cutoff_day);
        Ok(())
    }

    /// Goes through the events of the messages below an ID, a month at a time and the newest month first.
    async fn remove_delivery_events(&self, mut below: Uuid) -> Result<(), StoreError> {
        let database = &self.log.database.slow_query_pool;
        let batch = i64::from(self.messages.batch);
        let kept_for = interval(self.kept_for);
        loop {
            let newest = || {
                sqlx::query_scalar!(
                    "select message_id from delivery_event where message_id < $1 order by message_id desc limit 1",
                    below
                )
                .fetch_optional(database)
            };
            let Some(newest) = database.with_retries("remove", newest).await? else { return Ok(()) };
            let month = IdRange::month_until(Day::from_id(newest));
            let mut after = Some((month.min(), i64::MIN));
            while let Some((id, fingerprint)) = after {
                let statement = || {
                    sqlx::query_file!("events/remove.sql", id, fingerprint, month.below(), batch, kept_for)
                        .fetch_optional(database)
                };
                let last = database.with_retries("remove", statement).await?;
                after = last.map(|last| (last.message_id, last.fingerprint));
            }
            below = month.min();
        }
    }
}

impl EventLog {
    /// Returns the newest day with events that may contain an address, among the message ids below `id`.
    pub(crate) async fn day_of_events_below(&self, id: Uuid) -> Result<Option<Day>, StoreError> {
        let statement = || {
            sqlx::query_scalar!(
                "
                select message_id
                from delivery_event
                where message_id < $1
                    and client is not null
                order by message_id desc
                limit 1
                ",
                id
            )
            .fetch_optional(&self.database.slow_query_pool)
        };
        Ok(self.database.slow_query_pool.with_retries("erase", statement).await?.map(Day::from_id))
    }

    /// Erases an address from the events of removed messages whose ids are in `min_id..below`.
    pub(crate) async fn erase_events_without_message(
        &self,
        address: &EmailAddress,
        min_id: Uuid,
        below: Uuid,
    ) -> Result<(), StoreError> {
        let pattern = AddressPattern::new(address.as_str());
        let statement = || {
            sqlx::query!(
                "
                update delivery_event
                set
                    recipient = case when recipient ~ $3 then $4 else recipient end,
                    detail = ''
                where message_id >= $1
                    and message_id < $2
                    and (recipient ~ $3 or (detail ~ $5 and detail ~ $6))
                    and not exists (
                        select
                        from message
                        where message.id = delivery_event.message_id
                            and message.id >= $1
                            and message.id < $2
                    )
                ",
                min_id,
                below,
                pattern.exact(),
                ERASED_ADDRESS,
                pattern.anywhere(),
                pattern.whole()
            )
        };
        self.database.slow_query_pool.execute_with_retries("erase", statement).await.map(drop)
    }
}
