//! Notices that the database was restored, and holds the messages that waited in it until an operator releases them.
//! The original database may have sent or canceled them since.
//!
//! The row in `restore_marker` names the transaction that wrote it, and the OIDs of its database and its table. Loading
//! a dump writes the row in another transaction, and a copy by template has another database OID. A standby, a vacuum
//! and `pg_upgrade` keep all three. So do snapshots and point-in-time recovery, which therefore stay unnoticed.
//!
//! A held message waits like a blocked one: it has the obstacle `RESTORED`, and is not due before it expires.

use postrider_primitives::boxed;
use time::{OffsetDateTime, macros::datetime};

use crate::{Outbox, StoreError, database::Tx, error::interval};

/// The value of `pending.obstacle` for a held message. Version 0.15.0 ignores it.
pub(super) const RESTORED: &str = "RESTORED";

/// The due time of a held message without `expire_at`. Only a failed message can have none.
pub(super) const NEVER_DUE: OffsetDateTime = datetime!(3000-01-01 0:00 UTC);

/// What the marker says about the database.
enum Origin {
    /// No process of a version that writes the marker has used it.
    Unmarked,
    Original,
    /// With the keys of the markers that another database has written.
    Restored(Vec<String>),
}

impl Outbox {
    /// Holds the waiting messages if the database was restored, and marks a database that has no marker. A process
    /// calls this before it accepts or sends anything. Fails if it cannot hold them. Usually runs one statement.
    #[boxed]
    pub async fn mark_or_hold_restored(&self) -> Result<(), StoreError> {
        match self.read_origin().await? {
            Origin::Original => {}
            Origin::Restored(markers) => self.hold_restored(&markers).await?,
            // On a database that takes no writes, the process can still answer queries.
            Origin::Unmarked => {
                if let Err(error) = self.mark().await {
                    tracing::warn!(%error, "the database was not marked; a restore stays unnoticed until the next start");
                }
            }
        }
        Ok(())
    }

    /// Holds the waiting messages if the database was restored while this process could not reach it. It marks no other
    /// database, since a dump may still be loading its marker. Usually runs one SQL statement.
    #[boxed]
    pub async fn hold_if_restored(&self) -> Result<(), StoreError> {
        match self.read_origin().await? {
            Origin::Restored(markers) => self.hold_restored(&markers).await,
            Origin::Original | Origin::Unmarked => Ok(()),
        }
    }

    /// Lets the held messages be sent, and returns how many there were. Runs one SQL statement, which reads all
    /// unfinished messages. A retry after a lost reply counts only those that the first try did not release.
    #[boxed]
    pub async fn release_restored(&self) -> Result<u64, StoreError> {
        let pool = &self.database.slow_query_pool;
        let longest_wait = self.longest_wait.unwrap_or_default();
        let statement = || sqlx::query_file!("outbox/restored/release.sql", interval(longest_wait)).execute(pool);
        Ok(pool.with_retries("restored", statement).await?.rows_affected())
    }

    /// When the marker was written. While messages are held, that is when the restore was noticed.
    #[boxed]
    pub async fn marked_at(&self) -> Result<Option<OffsetDateTime>, StoreError> {
        let pool = &self.database.general_pool;
        let statement = || sqlx::query_scalar!("select max(written_at) from restore_marker").fetch_one(pool);
        pool.with_retries("restored", statement).await
    }

    async fn read_origin(&self) -> Result<Origin, StoreError> {
        let pool = &self.database.general_pool;
        let statement = || {
            sqlx::query!(
                r#"
                select
                    xact::text as "key!",
                    xmin = xact::xid
                        and table_oid = tableoid
                        and database_oid = (select oid from pg_database where datname = current_database()) as "is_own!"
                from restore_marker
                "#
            )
            .fetch_all(pool)
        };
        let markers = pool.with_retries("restored", statement).await?;
        if markers.is_empty() {
            return Ok(Origin::Unmarked);
        }
        let foreign = Vec::from_iter(markers.into_iter().filter(|marker| !marker.is_own).map(|marker| marker.key));
        Ok(if foreign.is_empty() { Origin::Original } else { Origin::Restored(foreign) })
    }

    async fn mark(&self) -> Result<(), StoreError> {
        let pool = &self.database.general_pool;
        let transaction = || async {
            let mut tx = pool.begin("").await?;
            write_marker(&mut tx).await?;
            tx.commit().await
        };
        pool.with_retries("restored", transaction).await
    }

    async fn hold_restored(&self, markers: &[String]) -> Result<(), StoreError> {
        let held = self.database.slow_query_pool.with_retries("restored", || self.try_hold(markers)).await?;
        if let Some(messages) = held {
            tracing::warn!(
                messages,
                "the database was restored; the emails that waited are held until `postrider release`"
            );
        }
        Ok(())
    }

    /// Returns how many messages it has held; `None` if another process was first.
    async fn try_hold(&self, markers: &[String]) -> sqlx::Result<Option<i64>> {
        let mut tx = self.database.slow_query_pool.begin("").await?;
        // Processes that start together wait here for the first. If they went on, they would hold what it has accepted.
        let deleted =
            sqlx::query!("delete from restore_marker where xact::text = any ($1)", markers).execute(&mut tx).await?;
        if deleted.rows_affected() == 0 {
            tx.commit().await?;
            return Ok(None);
        }
        let held = sqlx::query_file_scalar!("outbox/restored/hold.sql", NEVER_DUE).fetch_one(&mut tx).await?;
        write_marker(&mut tx).await?;
        tx.commit().await?;
        Ok(Some(held))
    }
}

/// It must not run in a subtransaction, whose ID would be the row's `xmin`. Processes that start together may each
/// write a marker, which does no harm.
async fn write_marker(tx: &mut Tx) -> sqlx::Result<()> {
    sqlx::query!(
        r#"
        insert into restore_marker (xact, database_oid, table_oid, written_at)
        select pg_current_xact_id(), oid, 'restore_marker'::regclass::oid, now()
        from pg_database
        where datname = current_database()
        "#
    )
    .execute(tx)
    .await?;
    Ok(())
}
