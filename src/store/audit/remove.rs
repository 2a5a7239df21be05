//! Removes old entries and erased addresses from the audit log.

use postrider_config as config;
use postrider_email::message::{ERASED_ADDRESS, EmailAddress};
use postrider_primitives::boxed;

use super::{AuditKey, AuditLog};
use crate::{StoreError, address_pattern::AddressPattern, day::Day};

/// Removes entries past their retention. Any number of processes may run it concurrently.
pub struct AuditRetention {
    log: AuditLog,
    settings: config::Retention,
    /// The oldest day that the last complete run has kept.
    last_cutoff_day: Option<Day>,
}

impl AuditRetention {
    /// Creates the job. It removes nothing until it is run.
    pub fn new(log: AuditLog, settings: config::Retention) -> Self {
        Self { log, settings, last_cutoff_day: None }
    }

    /// Removes the entries of whole days, in batches. After a complete run, it does nothing until the next day's
    /// entries have expired.
    #[boxed]
    pub async fn run_once(&mut self) -> Result<(), StoreError> {
        if self.last_cutoff_day == Some(Day::from_time(self.log.database.clock.now() - self.settings.audit_log)) {
            return Ok(());
        }
        let cutoff_day = Day::from_time(self.log.database.read_time().await? - self.settings.audit_log);
        let database = &self.log.database.slow_query_pool;
        let batch = self.settings.batch;
        let statement = || {
            sqlx::query!(
                "
                delete from audit_log
                where key = any (array(
                    select key
                    from audit_log
                    where at < $1
                    order by at
                    limit $2
                    for update skip locked
                ))
                ",
                cutoff_day.start(),
                i64::from(batch)
            )
        };
        while database.execute_with_retries("remove", statement).await?.rows_affected() == u64::from(batch) {}
        self.last_cutoff_day = Some(cutoff_day);
        Ok(())
    }
}

impl AuditLog {
    /// Replaces an address in the entries that name it, or whose search terms contain it as a complete address. Runs
    /// one SQL statement.
    #[boxed]
    pub async fn erase_from_audit_log(&self, address: &EmailAddress) -> Result<(), StoreError> {
        let pattern = AddressPattern::new(address.as_str());
        let statement = || {
            sqlx::query!(
                "
                update audit_log
                set
                    address = case when address = $1 then $3 else address end,
                    terms = regexp_replace(terms, $2, $3, 'g')
                where address = $1
                    or (terms ~ $4 and terms ~ $2)
                ",
                address.key(),
                pattern.whole(),
                ERASED_ADDRESS,
                pattern.anywhere()
            )
        };
        self.database.slow_query_pool.execute_with_retries("erase", statement).await.map(drop)
    }

    /// Removes an entry that has no result yet. Runs one SQL statement.
    #[boxed]
    pub async fn discard_audit_entry(&self, key: AuditKey) -> Result<(), StoreError> {
        let statement = || sqlx::query!("delete from audit_log where key = $1 and result is null", key.0);
        self.database.general_pool.execute_with_retries("audit", statement).await.map(drop)
    }
}
