//! Notices that the database was restored, and holds the messages that waited in it until an operator releases them.
//! The original database may have sent or canceled them since.
//!
//! The row in `restore_marker` names the transaction that wrote it, and the OIDs of its database and its table. Loading
//! a dump writes the row in another transaction, and a copy by template has another database OID. A standby, a vacuum
//! and `pg_upgrade` keep all three. So do snapshots and point-in-time recovery, which therefore stay unnoticed.
//!
//! Claims and reclaims find nothing unless the marker is this database's own. Only a migration writes the first one, so
//! a database without a marker is a dump that is still being loaded.
//!
//! `delivery/change.rs` says what holding and releasing do to a message.

use postrider_email::{delivery::Event, message::MessageId};
use postrider_primitives::boxed;
use time::OffsetDateTime;
use uuid::Uuid;

use crate::{
    Change, Extent, Mode, Outbox, StoreError,
    database::{BY_INDEX, Tx},
    outbox::change,
};

/// How many messages are read and held at a time.
const HOLD_BATCH_SIZE: i64 = 2_000;

/// The value of `pending.obstacle` for a held message.
pub(super) const RESTORED: &str = "RESTORED";

/// What the marker says about the database.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Marker {
    Missing,
    /// Another database has written it, and the messages are not held yet.
    Foreign,
    /// While messages are held, the time is when the restore was noticed.
    Own {
        written_at: OffsetDateTime,
    },
}

/// How to release held messages.
#[derive(Clone, Copy, Debug)]
pub struct ReleaseOptions {
    /// Whether to include messages with `HOLD` that may have been sent, and may then arrive twice.
    pub include_outcome_unknown: bool,
    pub mode: Mode,
}

impl Outbox {
    /// Holds the waiting messages if the database was restored. A process calls this before it accepts anything, and
    /// when a claim has not found the database's own marker. Usually runs one SQL statement.
    #[boxed]
    pub async fn hold_if_restored(&self) -> Result<(), StoreError> {
        if self.marker().await? == Marker::Foreign { self.hold().await } else { Ok(()) }
    }

    /// The same, but fails while the marker is missing, since nobody can tell then whether a message may have been sent.
    pub(super) async fn hold_before_change(&self) -> Result<(), StoreError> {
        match self.marker().await? {
            Marker::Own { .. } => Ok(()),
            Marker::Foreign => self.hold().await,
            Marker::Missing => Err(StoreError::Unavailable("the database has no restore marker".into())),
        }
    }

    async fn hold(&self) -> Result<(), StoreError> {
        if let Some(messages) = self.database.slow_query_pool.with_retries("restored", || self.try_hold()).await? {
            tracing::warn!(
                messages,
                "the database was restored; the emails that waited are held until `postrider release`"
            );
        }
        Ok(())
    }

    /// Lets the held messages among `ids` be sent, and returns those that exist. Runs one transaction for every few
    /// hundred. After a lost reply, the messages of the first try count as not held.
    #[boxed]
    pub async fn release_held(&self, ids: &[MessageId], options: ReleaseOptions) -> Result<Vec<Change>, StoreError> {
        let longest_wait = self.longest_wait.unwrap_or_default();
        let event = Event::Released { includes_unknown: options.include_outcome_unknown, longest_wait };
        self.change("restored", &change::uuids(ids), options.mode, |change: &mut Change| change.apply(event)).await
    }

    /// Runs one SQL statement.
    #[boxed]
    pub async fn marker(&self) -> Result<Marker, StoreError> {
        let pool = &self.database.general_pool;
        let statement =
            || sqlx::query!("select bool_and(is_own) as is_own, max(written_at) as written_at from restore_origin");
        let row = pool.fetch_one_with_retries("restored", statement).await?;
        Ok(match row.is_own.zip(row.written_at) {
            None => Marker::Missing,
            Some((false, _)) => Marker::Foreign,
            Some((true, written_at)) => Marker::Own { written_at },
        })
    }

    /// Returns how many messages it has held; `None` if another process was first.
    async fn try_hold(&self) -> sqlx::Result<Option<usize>> {
        let mut tx = self.database.slow_query_pool.begin(BY_INDEX).await?;
        // A parallel `pg_restore` may still be loading the messages when the marker is there. Processes that start
        // together also wait here for the first. If they went on, they would hold what it has accepted.
        sqlx::query!("lock table pending in exclusive mode").execute(&mut tx).await?;
        let deleted =
            sqlx::query!("delete from restore_marker where xact in (select xact from restore_origin where not is_own)")
                .execute(&mut tx)
                .await?;
        if deleted.rows_affected() == 0 {
            tx.commit().await?;
            return Ok(None);
        }
        sqlx::query_file!("outbox/restored/drop_automatic_copies.sql").execute(&mut tx).await?;
        // A dump sets its sequences last, so the entries could get numbers that the histories have already.
        sqlx::query!("select advance_event_sequences()").fetch_one(&mut tx).await?;
        let held = hold_queued(&mut tx).await?;
        write_marker(&mut tx).await?;
        tx.commit().await?;
        Ok(Some(held))
    }
}

/// Returns how many messages it has added to the held ones. The caller has locked the table.
async fn hold_queued(tx: &mut Tx) -> sqlx::Result<usize> {
    let mut held = 0;
    let mut after = Uuid::nil();
    loop {
        let next = sqlx::query_scalar!(
            "select id from pending where id > $1 and failed_at is null order by id limit $2",
            after,
            HOLD_BATCH_SIZE
        );
        let ids = next.fetch_all(&mut *tx).await?;
        let Some(last) = ids.last() else { return Ok(held) };
        after = *last;
        // The transaction would otherwise collect the locks on the partitions of all batches.
        sqlx::raw_sql("savepoint batch").execute(&mut *tx).await?;
        let mut changes = change::read(tx, &ids, Extent::History).await?;
        sqlx::raw_sql("rollback to savepoint batch; release savepoint batch").execute(&mut *tx).await?;
        changes.iter_mut().for_each(|change| change.apply(Event::Restored));
        held += changes.iter().filter(|change| change.is_applied() && !change.before.is_held()).count();
        change::write(&mut *tx, &changes).await?;
    }
}

/// It must not run in a subtransaction, whose ID would be the row's `xmin`.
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
