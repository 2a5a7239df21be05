//! Stores the lease of the one process that sends notices, and the *ledger*: the record of the problems that have
//! already been reported.

use std::time::Duration;

use uuid::Uuid;

use super::{Cluster, HEARTBEAT_TIMEOUT};
use crate::store::{StoreError, error::interval};

/// The answer to a process that asks to send the notices.
pub(crate) enum NoticeLease {
    /// The calling process holds the lease.
    Acquired {
        /// The ledger as it was last saved, in JSON.
        ledger: String,
    },
    /// Another process holds the lease.
    HeldByAnother {
        /// How many processes are running.
        processes: u32,
    },
}

impl Cluster {
    /// Acquires the lease for the duration `lease`, unless another process has it. Runs one SQL statement.
    pub(crate) async fn acquire_notice_lease(&self, holder: Uuid, lease: Duration) -> Result<NoticeLease, StoreError> {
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
                    returning ledger
                )
                select
                    (select ledger from claimed) as "ledger?",
                    (select count(*) from dispatcher where seen_at > now() - $3::interval) as "processes!""#,
                holder,
                interval(lease),
                interval(HEARTBEAT_TIMEOUT)
            )
            .fetch_one(&self.database.general_pool)
        };
        let row = self.database.general_pool.with_retries("alerts", statement).await?;
        Ok(match row.ledger {
            Some(ledger) => NoticeLease::Acquired { ledger },
            None => NoticeLease::HeldByAnother { processes: u32::try_from(row.processes).unwrap_or(u32::MAX) },
        })
    }

    /// Sets the lease to expire after `lease`, and saves the ledger if one is given. Returns `false`, and changes
    /// nothing, if another process has taken the lease. Runs one SQL statement.
    pub(crate) async fn renew_notice_lease(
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
            .execute(&self.database.general_pool)
        };
        Ok(self.database.general_pool.with_retries("alerts", statement).await?.rows_affected() == 1)
    }
}
