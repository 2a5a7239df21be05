//! Connects to the database, migrates it, and measures its clock.

use std::{sync::Arc, time::Duration};

use postrider_config::{self as config, Pooling};
use postrider_email::message::Clock;
use postrider_monitoring::telemetry;
use postrider_primitives::boxed;
use secrecy::SecretString;
use sqlx::{
    AssertSqlSafe, Connection, Executor as _, PgConnection, Row as _,
    migrate::{Migrate, MigrateError, Migrator},
};
use time::OffsetDateTime;
use tokio::time::Instant;
use tracing::{Dispatch, instrument::WithSubscriber as _};

use super::{
    Database, LONG_TIMEOUT, Plans, Runner, Servers,
    blockers::Blockers,
    close_connection, quoted,
    requirements::ServerFacts,
    transaction::{self, OptionalSettings},
    within,
};
use crate::{DatabaseFault, FaultKind, StoreError, error::has_code};

/// The search for a lock delays the report of a database that hangs, so it gets little time.
const LOCK_QUERY_TIMEOUT: Duration = Duration::from_secs(2);

/// A round trip this short measures the clock well enough.
const SHORT_ROUND_TRIP: Duration = Duration::from_millis(2);

/// How long migrations may take, including the wait for another process that migrates.
const MIGRATION_TIMEOUT: Duration = Duration::from_secs(60 * 60);

const LOCK_TIMEOUT: &str = "set local lock_timeout = '500ms';";

/// The delay between tries of a migration, during which other sessions can use the tables.
const RETRY_DELAY: Duration = Duration::from_millis(500);

/// After how many tries the wait is logged.
const TRIES_BEFORE_WARNING: u32 = 5;

impl Database {
    /// Connects to the database at `url`, checks it and measures its clock.
    pub(crate) async fn connect(settings: &config::Database, url: &SecretString) -> Result<Self, StoreError> {
        let servers = Servers::parse(url, settings.url_file.as_deref(), &settings.schema)?;
        let connected = tokio::time::timeout(settings.acquire_timeout, Self::open(settings, &servers)).await;
        connected.unwrap_or_else(|_| Err(sqlx::Error::from(servers.no_answer(settings.acquire_timeout)).into()))
    }

    /// Fails immediately with the cause, whereas a pool would retry. The first connection gets its settings only when
    /// it is known that no other client will inherit them.
    async fn open(settings: &config::Database, servers: &Arc<Servers>) -> Result<Self, StoreError> {
        let mut first = servers.connect("").await.map_err(sqlx::Error::from)?;
        let server = ServerFacts::read(&mut first.connection, &settings.schema).await?;
        server.check()?;
        let detected = if server.is_direct { Pooling::Session } else { Pooling::Transaction };
        let database = Self::new(settings, servers, settings.pooling.unwrap_or(detected), server.optional_settings);
        let setup_sql = database.general_pool.session_setup_sql.clone();
        sqlx::raw_sql(AssertSqlSafe(setup_sql)).execute(&mut first.connection).await?;
        database.general_pool.pool.add(first);
        database.measure_clock().await?;
        Ok(database)
    }

    /// Creates the pools without connecting.
    pub(crate) fn new(
        settings: &config::Database,
        servers: &Arc<Servers>,
        pooling: Pooling,
        optional: OptionalSettings,
    ) -> Self {
        // Half of the connections are reserved for frequent statements, so that lists and reports cannot delay them.
        let general_size = (settings.max_connections / 2).max(1);
        let hot_path_size = settings.max_connections.div_ceil(2);
        let hot_path_plans = match pooling {
            Pooling::Session => Plans::Cached,
            // Behind a pooler in transaction mode, prepared statements are unnamed. Postgres plans those on every call,
            // so no plan could be cached.
            Pooling::Transaction => Plans::PerCall,
        };
        let mut general_pool = Runner::new(settings, servers, pooling, optional, general_size, Plans::PerCall);
        let mut hot_path_pool = Runner::new(settings, servers, pooling, optional, hot_path_size, hot_path_plans);
        general_pool.pool.pair_with(&mut hot_path_pool.pool);
        // Sending needs the general pool too, for retries and failovers, so scans must not fill it.
        let slow_query_pool = general_pool.with_statement_timeout(LONG_TIMEOUT).with_share(general_size.div_ceil(2));
        Self {
            general_pool,
            hot_path_pool,
            slow_query_pool,
            clock: Clock::default(),
            activity: Default::default(),
            schema: settings.schema.as_str().into(),
        }
    }

    /// Applies the missing migrations. Several processes may call this concurrently: one migrates, the others wait. A
    /// database that a newer version has migrated is left as it is.
    ///
    /// If another session has locked a table, for a backup for example, this keeps retrying with a short lock timeout.
    /// A long wait for the lock would block every session that uses the table. An autovacuum is made to yield.
    #[boxed]
    pub async fn migrate(&self) -> Result<(), StoreError> {
        self.check_permission(&self.general_pool).await?;
        let mut connection = self.general_pool.dedicated_connection().await?;
        let migrated = within(MIGRATION_TIMEOUT, self.migrate_with_retries(&mut connection)).await;
        close_connection(connection).await;
        migrated?;
        // The tables can be used with either owner, and maintenance tries again.
        if let Err(error) = self.correct_owners().await {
            tracing::warn!(%error, "some tables do not belong to the owner of the schema");
        }
        Ok(())
    }

    async fn migrate_with_retries(&self, connection: &mut PgConnection) -> Result<(), StoreError> {
        let mut tries = 1;
        let mut blockers = Blockers::default();
        let mut logged = None;
        while !Box::pin(self.migrate_once(connection, &mut blockers)).await? {
            if tries >= TRIES_BEFORE_WARNING && logged.as_ref() != Some(&blockers.sessions) {
                tracing::warn!(
                    blocked_by = %blockers.sessions,
                    "migration delayed: another session is migrating or has locked a table; will retry"
                );
                logged = Some(blockers.sessions.clone());
            }
            tries += 1;
            tokio::time::sleep(RETRY_DELAY).await;
        }
        Ok(())
    }

    /// Migrates in one transaction; `false` if a lock is not available.
    async fn migrate_once(&self, connection: &mut PgConnection, blockers: &mut Blockers) -> Result<bool, StoreError> {
        let mut migrator = sqlx::migrate!("../../migrations");
        migrator.set_ignore_missing(true);
        // `migrate_in` takes a transaction-level lock instead of sqlx's session-level one, because behind a pooler the
        // session may go to another client next.
        migrator.set_locking(false);
        let mut transaction = connection.begin_with(self.general_pool.begin_sql(LOCK_TIMEOUT)).await?;
        let pid = sqlx::query_scalar!(r#"select pg_backend_pid() as "pid!""#).fetch_one(&mut *transaction).await?;
        let first_sql = blockers.stop_autovacuum_sql();
        // Keeps sqlx from logging slow migrations.
        let migrating = self.migrate_in(&mut migrator, first_sql, &mut transaction).with_subscriber(Dispatch::none());
        let migrated = tokio::select! {
            migrated = migrating => migrated,
            never = blockers.watch(&self.general_pool, pid) => match never {},
        };
        // Deallocate the named prepared statements, even after a failure. Behind a pooler, other clients use the
        // connection next, and a rollback does not remove these statements.
        transaction.clear_cached_statements().await?;
        match migrated {
            Ok(()) => {
                transaction.commit().await?;
                Ok(true)
            }
            Err(error) => {
                transaction.rollback().await?;
                match &error {
                    // The lock timeout has expired, or Postgres has ended a deadlock.
                    MigrateError::Execute(cause) | MigrateError::ExecuteMigration(cause, _)
                        if has_code(cause, &["55P03", "40P01"]) =>
                    {
                        Ok(false)
                    }
                    _ => Err(error.into()),
                }
            }
        }
    }

    async fn migrate_in(
        &self,
        migrator: &mut Migrator,
        first_sql: Option<String>,
        connection: &mut PgConnection,
    ) -> Result<(), MigrateError> {
        sqlx::query!("select pg_advisory_xact_lock($1)", transaction::DDL_LOCK).execute(&mut *connection).await?;
        if let Some(sql) = first_sql {
            sqlx::raw_sql(AssertSqlSafe(sql)).execute(&mut *connection).await?;
        }
        // Check first, because `create schema if not exists` needs the privilege to create schemas even if the schema
        // exists.
        let schema = quoted(&self.schema);
        let is_present = sqlx::query_scalar!(r#"select to_regnamespace($1) is not null as "is_present!""#, schema)
            .fetch_one(&mut *connection)
            .await?;
        if !is_present {
            migrator.create_schema(schema);
        }
        migrator.run_direct(None, connection, false).await
    }

    /// Fails if the role may not use the schema. Without this check, Postgres would misleadingly report that the tables
    /// are missing.
    async fn check_permission(&self, executor: impl sqlx::PgExecutor<'_>) -> Result<(), StoreError> {
        let owner = sqlx::query_scalar!(
            r#"select pg_get_userbyid(nspowner)::text as "owner!"
            from pg_namespace
            where nspname = $1 and not has_schema_privilege(oid, 'usage')"#,
            &*self.schema as _
        );
        let Some(owner) = owner.fetch_optional(executor).await? else { return Ok(()) };
        let text = format!("no permission on schema {}, which belongs to the role {owner}", self.schema);
        Err(StoreError::NotSetUp(DatabaseFault::new(FaultKind::NotSetUp, text)))
    }

    /// How many migrations of this release have not been applied.
    #[boxed]
    pub async fn missing_migrations(&self) -> Result<usize, StoreError> {
        let migrator = sqlx::migrate!("../../migrations");
        let mut tx = self.general_pool.begin("").await?;
        self.check_permission(&mut tx).await?;
        let has_table =
            sqlx::query_scalar!(r#"select to_regclass($1) is not null as "is_present!""#, &*migrator.table_name)
                .fetch_one(&mut tx)
                .await?;
        let applied = if has_table {
            within(LONG_TIMEOUT, tx.connection()?.list_applied_migrations(&migrator.table_name)).await
        } else {
            Ok(Vec::new())
        };
        tx.deallocate_statements().await?;
        let applied = applied?;
        tx.commit().await?;

        let applied_versions: Vec<i64> = applied.iter().map(|migration| migration.version).collect();
        Ok(migrator.iter().filter(|migration| !applied_versions.contains(&migration.version)).count())
    }

    /// Whether any version has created its tables.
    #[boxed]
    pub async fn has_tables(&self) -> Result<bool, StoreError> {
        let statement = sqlx::query_scalar!(r#"select to_regclass('dispatcher') is not null as "is_present!""#);
        Ok(statement.fetch_one(&self.general_pool).await?)
    }

    /// The database's clock, as last measured.
    pub fn clock(&self) -> &Clock {
        &self.clock
    }

    /// Measures the offset between the local clock and the database's, and corrects [`Database::clock`] by it. Takes up
    /// to three measurements and uses the one with the shortest round trip. The error is at most half of that round
    /// trip.
    #[boxed]
    pub async fn measure_clock(&self) -> Result<(), StoreError> {
        let mut best: Option<(Duration, time::Duration)> = None;
        for _ in 0..3 {
            let sent_at = OffsetDateTime::now_utc();
            let timer = Instant::now();
            let statement = sqlx::query_scalar!(r#"select clock_timestamp() as "now!""#);
            let database_time = statement.fetch_one(&self.general_pool).await?;
            let round_trip = timer.elapsed();
            if best.is_none_or(|(shortest, _)| round_trip < shortest) {
                best = Some((round_trip, database_time - (sent_at + round_trip / 2)));
            }
            if round_trip < SHORT_ROUND_TRIP {
                break;
            }
        }
        if let Some((_, offset)) = best {
            self.clock.correct(offset);
        }
        Ok(())
    }

    /// Reads the current time from the database. Code that deletes data uses this instead of [`Database::clock`]. That
    /// clock is the local clock plus a measured offset, so after a jump of the local clock it is wrong until the next
    /// measurement. Runs one SQL statement.
    pub(crate) async fn read_time(&self) -> Result<OffsetDateTime, StoreError> {
        let statement = || sqlx::query_scalar!(r#"select now() as "now!""#).fetch_one(&self.general_pool);
        self.general_pool.with_retries("remove", statement).await
    }

    /// Whether the database answers. Runs one SQL statement.
    #[boxed]
    pub async fn ping(&self) -> Result<(), StoreError> {
        sqlx::query_scalar!(r#"select true as "is_there!""#).fetch_one(&self.general_pool).await?;
        Ok(())
    }

    /// Whether a session holds or awaits a lock that stops writes to a table of the schema. `false` if the database
    /// does not answer. It opens a connection of its own, because those of the pool may all wait for that lock.
    #[boxed]
    pub async fn has_locked_table(&self) -> bool {
        let statement = "select exists (
                select
                from pg_locks
                join pg_database on pg_database.oid = pg_locks.database
                where datname = current_database()
                    and locktype = 'relation'
                    and pg_table_is_visible(relation)
                    and mode in ('ShareLock', 'ShareRowExclusiveLock', 'ExclusiveLock', 'AccessExclusiveLock')
            );
            commit";
        let query = async {
            let mut connection = self.general_pool.dedicated_connection().await?;
            let rows = connection.fetch_all(sqlx::raw_sql(self.general_pool.begin_sql(statement))).await?;
            close_connection(connection).await;
            rows.first().map_or(Ok(false), |row| row.try_get::<bool, _>(0))
        };
        within(LOCK_QUERY_TIMEOUT, Box::pin(query)).await.unwrap_or(false)
    }

    /// The hosts of the URL that do not answer, while another one answers and is read-only.
    pub fn missing_servers(&self) -> Vec<&str> {
        self.general_pool.servers.missing_while_read_only()
    }

    /// Exports the number of connections as metrics.
    pub fn observe_connections(&self) {
        let (frequent, general) = (self.hot_path_pool.clone(), self.general_pool.clone());
        telemetry::observe_connections(move || [("hot", frequent.connections()), ("rest", general.connections())]);
    }

    /// Closes the connections. Later calls fail.
    #[boxed]
    pub async fn close(&self) {
        self.general_pool.close().await;
        self.hot_path_pool.close().await;
    }
}
