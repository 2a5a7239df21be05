//! Stores the lease of the one process that sends notices, and the *ledger*: the record of the problems that have
//! already been reported. It also stores the channels on which notices fail.

use std::time::Duration;

use postrider_email::message::MIN_CLOCK_STEP;
use postrider_primitives::boxed;
use time::OffsetDateTime;
use uuid::Uuid;

use super::Cluster;
use crate::{StoreError, error::interval};

/// The answer to a process that asks to send the notices.
pub enum NoticeLease {
    /// The calling process holds the lease.
    Acquired {
        /// The ledger as it was last saved, in JSON.
        ledger: String,
        /// The end of the previous lease, of this process or another one.
        previous_end: Option<OffsetDateTime>,
    },
    /// Another process holds the lease.
    HeldByAnother,
}

/// A channel on which the last notice could not be sent.
pub struct FailingChannel {
    pub channel: String,
    pub since: OffsetDateTime,
    pub error: String,
}

impl Cluster {
    /// Acquires the lease for the duration `lease`, unless another process has it. One that ends much too late was
    /// taken while the clock was ahead, and is over. Runs one SQL statement.
    #[boxed]
    pub async fn acquire_notice_lease(&self, holder: Uuid, lease: Duration) -> Result<NoticeLease, StoreError> {
        let statement = || {
            sqlx::query!(
                r#"with claimed as (
                    insert into alert_state as stored (holder, lease_until)
                    values ($1, now() + $2::interval)
                    on conflict (singleton) do update
                    set holder = excluded.holder,
                        lease_until = excluded.lease_until
                    where stored.holder = excluded.holder
                        or stored.lease_until <= now()
                        or stored.lease_until > excluded.lease_until + $2::interval + $3::interval
                    returning ledger
                )
                select
                    (select ledger from claimed) as "ledger?",
                    (select lease_until from alert_state) as "previous_end?""#,
                holder,
                interval(lease),
                interval(MIN_CLOCK_STEP)
            )
        };
        let row = self.database.general_pool.fetch_one_with_retries("alerts", statement).await?;
        Ok(match row.ledger {
            Some(ledger) => NoticeLease::Acquired { ledger, previous_end: row.previous_end },
            None => NoticeLease::HeldByAnother,
        })
    }

    /// Sets the lease to expire after `lease`, and saves the ledger if one is given. Returns `false`, and changes
    /// nothing, if another process has taken the lease. Runs one SQL statement.
    #[boxed]
    pub async fn renew_notice_lease(
        &self,
        holder: Uuid,
        lease: Duration,
        ledger: Option<&str>,
    ) -> Result<bool, StoreError> {
        let statement = || {
            sqlx::query!(
                "update alert_state
                set lease_until = now() + $2::interval,
                    ledger = coalesce($3, ledger)
                where holder = $1",
                holder,
                interval(lease),
                ledger
            )
        };
        Ok(self.database.general_pool.execute_with_retries("alerts", statement).await?.rows_affected() == 1)
    }

    /// Marks the channel as failing with this error, or as working if there is none. Runs one SQL statement.
    #[boxed]
    pub async fn record_notice_result(&self, channel: &str, error: Option<&str>) -> Result<(), StoreError> {
        let statement = || {
            let query = match error {
                Some(error) => sqlx::query!(
                    "insert into failing_alert_channel (channel, error)
                    values ($1, $2)
                    on conflict (channel) do update
                    set error = excluded.error",
                    channel,
                    error
                ),
                None => sqlx::query!("delete from failing_alert_channel where channel = $1", channel),
            };
            query.execute(&self.database.general_pool)
        };
        self.database.general_pool.with_retries("alerts", statement).await?;
        Ok(())
    }

    /// Reads the channels that fail. Runs one SQL statement.
    #[boxed]
    pub async fn failing_channels(&self) -> Result<Vec<FailingChannel>, StoreError> {
        let statement = || {
            sqlx::query_as!(FailingChannel, "select channel, since, error from failing_alert_channel order by channel")
        };
        self.database.general_pool.fetch_all_with_retries("alerts", statement).await
    }
}
