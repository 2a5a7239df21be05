//! The schema that a benchmark scenario uses, and the benchmark's own SQL: generated messages, counters, and a plain
//! table.

use postrider_config as config;
use postrider_email::message::MessageId;
use postrider_store::{Outbox, Store, StoreError};
use secrecy::SecretString;
use sqlx::{AssertSqlSafe, PgPool, Postgres, Transaction};
use time::OffsetDateTime;
use tokio::time::{Duration, Instant, sleep};
use uuid::Uuid;

use super::{BenchError, Figure, Unit};

/// The age of an [`ExpiredDay`], in days. It is well beyond the default retention.
const DAYS_AGO: i64 = 9;

/// One in this many messages of the expired day has only just finished, so retention must keep it.
const KEPT_ONE_IN: u64 = 1000;

/// How long to wait for the statistics of sessions that have ended.
const STATISTICS_TIMEOUT: Duration = Duration::from_secs(5);
const POLL_INTERVAL: Duration = Duration::from_millis(50);

/// A temporary Postgres schema with the tables of the outbox.
#[derive(Clone)]
pub(super) struct Schema {
    pub(super) settings: config::Database,
    pub(super) outbox: Outbox,
    pool: PgPool,
}

impl Schema {
    /// Creates the schema. The caller must drop it with [`Schema::remove`].
    pub(super) async fn create(url: &SecretString) -> Result<Self, StoreError> {
        let schema = format!("postrider_bench_{:016x}", rand::random::<u64>());
        let settings = config::Database { url: Some(url.clone()), schema, ..config::Database::default() };
        let outbox = Store::connect(&settings, url).await?.outbox;
        outbox.database().migrate().await?;
        outbox.create_partitions(config::Retention::default().days_ahead).await?;
        // One connection is for a long transaction, the other for everything else.
        let pool = outbox.database().plain_pool(&settings, 2);
        Ok(Self { settings, outbox, pool })
    }

    /// Drops the schema with everything in it.
    pub(super) async fn remove(self) -> Result<(), StoreError> {
        // One transaction could not lock the tables of a year.
        let partitions = "select inhrelid::regclass::text from pg_inherits \
                          where inhparent in ('message'::regclass, 'event'::regclass)";
        for table in sqlx::query_scalar::<_, String>(partitions).fetch_all(&self.pool).await? {
            self.execute(format!("drop table {table}")).await?;
        }
        self.execute(format!("drop schema {} cascade", self.settings.schema)).await?;
        self.pool.close().await;
        self.outbox.database().close().await;
        Ok(())
    }

    /// Creates empty partitions for so many days before today, on connections that are closed afterwards.
    pub(super) async fn create_past_days(&self, days: u16) -> Result<(), StoreError> {
        let url = self.settings.url.as_ref().expect("the schema was created with one");
        let store = Store::connect(&self.settings, url).await?;
        let today = store.outbox.clock().now().date();
        for age in 1..=days {
            store.outbox.create_partitions_of(today - time::Duration::days(age.into())).await?;
        }
        store.close().await;
        // Otherwise autovacuum does this during the measurement. Postgres skips the tables that the role may not vacuum.
        let catalogs = "select string_agg(oid::regclass::text, ', ') from pg_class \
            where relnamespace = 'pg_catalog'::regnamespace and relkind = 'r' and not relisshared";
        let catalogs: String = sqlx::query_scalar(catalogs).fetch_one(&self.pool).await?;
        self.execute(format!("vacuum (analyze, skip_locked) {catalogs}")).await?;
        Ok(())
    }

    async fn execute(&self, sql: String) -> sqlx::Result<()> {
        sqlx::raw_sql(AssertSqlSafe(sql)).execute(&self.pool).await.map(drop)
    }

    /// The server's version, without the distribution's suffix.
    pub(super) async fn server_version(&self) -> sqlx::Result<String> {
        sqlx::query_scalar("select split_part(current_setting('server_version'), ' ', 1)").fetch_one(&self.pool).await
    }

    /// The id of one of the server's backend processes, if the server is on this machine.
    pub(super) async fn local_backend(&self) -> sqlx::Result<Option<u32>> {
        let sql = "select pg_backend_pid() where inet_client_addr() is not distinct from inet_server_addr()";
        Ok(sqlx::query_scalar(sql).fetch_optional(&self.pool).await?.map(i32::unsigned_abs))
    }

    async fn count(&self, rows: &str) -> sqlx::Result<u64> {
        let sql = format!("select count(*) from {rows}");
        let count: i64 = sqlx::query_scalar(AssertSqlSafe(sql)).fetch_one(&self.pool).await?;
        Ok(count.unsigned_abs())
    }

    /// How many messages are not finished.
    pub(super) async fn count_pending(&self) -> sqlx::Result<u64> {
        self.count("pending").await
    }

    /// How many of those were accepted before a time.
    pub(super) async fn count_pending_from_before(&self, time: OffsetDateTime) -> sqlx::Result<u64> {
        self.count(&format!("pending where id < '{}'", MessageId::new_at(time))).await
    }

    /// How many messages of a client are not finished.
    pub(super) async fn count_pending_of(&self, client: &str) -> sqlx::Result<u64> {
        self.count(&format!("pending join lane on lane.id = pending.lane where lane.client = '{client}'")).await
    }

    /// How many messages are SUCCESS_SENT.
    pub(super) async fn count_sent(&self) -> sqlx::Result<u64> {
        self.count("event where status = 'SUCCESS_SENT'").await
    }

    /// Runs `work`, and returns its rate, the WAL bytes per message and the commits per message. The counters are
    /// server-wide, so nothing else may use the server meanwhile.
    pub(super) async fn with_cost(
        &self,
        messages: u64,
        work: impl Future<Output = Result<f64, BenchError>>,
    ) -> Result<[f64; 3], BenchError> {
        let (bytes_before, commits_before) = self.write_counters().await?;
        let rate = work.await?;
        let (bytes_after, commits_after) = self.write_counters().await?;
        let bytes_per_message = (bytes_after - bytes_before) as f64 / messages as f64;
        let commits_per_message = (commits_after - commits_before) as f64 / messages as f64;
        Ok([rate, bytes_per_message, commits_per_message])
    }

    /// Bytes of write-ahead log, and transactions that wrote something, since the server was created.
    async fn write_counters(&self) -> sqlx::Result<(i64, i64)> {
        let sql = "select pg_wal_lsn_diff(pg_current_wal_insert_lsn(), '0/0')::bigint, \
                   pg_snapshot_xmax(pg_current_snapshot())::text::bigint";
        sqlx::query_as(sql).fetch_one(&self.pool).await
    }

    /// The dead row versions per thousand messages. Sessions flush their statistics when they end, so the numbers
    /// arrive late. Each finished message deletes one row from the table `pending`, so this waits until the statistics
    /// show `messages` such deletions.
    pub(super) async fn dead_rows(&self, messages: u64) -> sqlx::Result<Figure> {
        let sql = "select coalesce(sum(n_tup_upd + n_tup_del), 0)::bigint, \
                   coalesce(sum(n_tup_del) filter (where relname = 'pending'), 0)::bigint \
                   from pg_stat_user_tables where schemaname = current_schema()";
        let deadline = Instant::now() + STATISTICS_TIMEOUT;
        let mut last = None;
        loop {
            let (dead, finished): (i64, i64) = sqlx::query_as(sql).fetch_one(&self.pool).await?;
            let is_stable = finished.unsigned_abs() >= messages && last == Some(dead);
            if is_stable || Instant::now() >= deadline {
                let per_thousand = dead as f64 * 1000.0 / messages as f64;
                return Ok(Figure::new("dead_rows_a_thousand", per_thousand, Unit::Count));
            }
            last = Some(dead);
            sleep(POLL_INTERVAL).await;
        }
    }

    async fn tables(&self) -> sqlx::Result<Vec<String>> {
        let sql = "select relname::text from pg_class \
                   where relnamespace = current_schema()::regnamespace and relkind in ('r', 'p') order by relname";
        sqlx::query_scalar(sql).fetch_all(&self.pool).await
    }

    /// Collects the planner's statistics.
    pub(super) async fn analyze(&self) -> sqlx::Result<()> {
        self.execute(format!("analyze {}", self.tables().await?.join(", "))).await
    }

    /// Opens a transaction that has read every table. While it lasts, no dead row can be vacuumed and no table that it
    /// has read can be dropped.
    pub(super) async fn read_everything(&self) -> sqlx::Result<Transaction<'static, Postgres>> {
        let reads = self.tables().await?.into_iter().map(|table| format!("select exists (select from {table});"));
        let sql: String = reads.collect();
        let mut transaction = self.pool.begin_with("begin isolation level repeatable read").await?;
        sqlx::raw_sql(AssertSqlSafe(sql)).execute(&mut *transaction).await?;
        Ok(transaction)
    }

    /// Adds `messages` due messages, spread over `lanes` lanes of `chain`. They have no content, so they can be claimed
    /// but not sent. Their column `hold` is false, as for a message with the default rule for unknown outcomes.
    pub(super) async fn add_waiting(&self, chain: &str, lanes: u32, messages: u64) -> sqlx::Result<()> {
        sqlx::query!(
            r#"
            with lanes as (
                insert into lane (chain, priority, client)
                select $1, 'NORMAL', 'client-' || number
                from generate_series(1, $2::bigint) as number
                on conflict (chain, priority, client) do update set client = excluded.client
                returning id
            ),
            numbered as (
                select array_agg(id) as ids
                from lanes
            )
            insert into pending (id, lane, status, due_at, give_up_at, hold)
            select
                -- A UUID of version 7 whose time is when it was accepted.
                (
                    lpad(to_hex((extract(epoch from accepted.at) * 1000)::bigint), 12, '0')
                    || '7' || lpad(to_hex(message.number & 4095), 3, '0')
                    || '8' || substr(md5(random()::text), 1, 15)
                )::uuid,
                numbered.ids[1 + message.number % $2::bigint],
                'NOT_YET_SENT',
                accepted.at,
                accepted.at + interval '3 days',
                false
            from numbered
            cross join generate_series(0, $3::bigint - 1) as message (number)
            cross join lateral (
                select now() - interval '1 hour' + message.number * interval '1 hour' / $3::bigint as at
            ) as accepted
            "#,
            chain,
            i64::from(lanes),
            messages.cast_signed()
        )
        .execute(&self.pool)
        .await?;
        Ok(())
    }

    /// Vacuums and analyzes `pending`, so that this does not happen during a measurement.
    pub(super) async fn vacuum_pending(&self) -> sqlx::Result<()> {
        self.execute("vacuum analyze pending".to_owned()).await
    }

    /// Adds delivered messages; `fill_delivered.sql` explains the arguments.
    pub(super) async fn add_delivered(&self, first_ms: u64, step_ms: u64, from: u64, count: u64) -> sqlx::Result<()> {
        let [first_ms, step_ms, from, count] = [first_ms, step_ms, from, count].map(u64::cast_signed);
        let fill = sqlx::query_file!("bench/fill_delivered.sql", first_ms, step_ms, from, count);
        fill.execute(&self.pool).await.map(drop)
    }

    /// Adds messages to search; `fill_searched.sql` explains the arguments.
    pub(super) async fn add_searched(&self, arguments: [u64; 5]) -> sqlx::Result<()> {
        let [first_ms, step_ms, from, count, addresses] = arguments.map(u64::cast_signed);
        let fill = sqlx::query_file!("bench/fill_searched.sql", first_ms, step_ms, from, count, addresses);
        fill.execute(&self.pool).await.map(drop)
    }

    /// Vacuums and analyzes the tables of delivered messages, so that this does not happen during a measurement.
    pub(super) async fn vacuum_delivered(&self) -> sqlx::Result<()> {
        self.execute("vacuum analyze message, delivery_event".to_owned()).await
    }

    /// The position of the newest delivery event about a generated message.
    pub(super) async fn last_event_position(&self) -> sqlx::Result<i64> {
        let sql = "select coalesce(max(position), 0) from delivery_event where client = 'bench'";
        sqlx::query_scalar(sql).fetch_one(&self.pool).await
    }

    /// How many delivery events about generated messages follow this position.
    pub(super) async fn count_events_after(&self, position: i64) -> sqlx::Result<u64> {
        self.count(&format!("delivery_event where client = 'bench' and position > {position}")).await
    }

    /// Creates the partitions of a day that is past retention.
    pub(super) async fn create_expired_day(&self) -> Result<ExpiredDay, StoreError> {
        let day = (self.outbox.clock().now() - time::Duration::days(DAYS_AGO)).date();
        self.outbox.create_partitions_of(day).await?;
        Ok(ExpiredDay { schema: self.clone(), start: day.midnight().assume_utc() })
    }

    /// Creates a two-column table that stores content as the outbox does, with its own connection pool.
    pub(super) async fn plain_table(&self, connections: u32) -> sqlx::Result<PlainTable> {
        self.execute(
            "create table if not exists plain (id uuid primary key, content bytea compression lz4 not null); \
             alter table plain alter content set storage main"
                .to_owned(),
        )
        .await?;
        Ok(PlainTable(self.outbox.database().plain_pool(&self.settings, connections)))
    }
}

/// A day whose partitions are past retention. Its messages have filler content and cannot be sent.
pub(super) struct ExpiredDay {
    schema: Schema,
    start: OffsetDateTime,
}

impl ExpiredDay {
    /// Adds `messages` sent messages, each with an idempotency key and 1 KB of content.
    pub(super) async fn fill(&self, messages: u64) -> sqlx::Result<()> {
        let kept_one_in = KEPT_ONE_IN.cast_signed();
        sqlx::query_file!("bench/fill_day.sql", self.start, messages.cast_signed(), kept_one_in)
            .execute(&self.schema.pool)
            .await?;
        Ok(())
    }

    /// How many of `messages` generated messages retention must keep, because they have only just finished.
    pub(super) fn retained_count(messages: u64) -> u64 {
        messages.div_ceil(KEPT_ONE_IN)
    }

    /// Whether at most `messages` messages of this day are left. The query counts no further than `messages + 1`.
    pub(super) async fn has_at_most(&self, messages: u64) -> sqlx::Result<bool> {
        let next_day = MessageId::new_at(self.start + time::Duration::DAY).as_uuid();
        let found = format!("(select from message where id < '{next_day}' limit {}) as found", messages + 1);
        Ok(self.schema.count(&found).await? <= messages)
    }
}

/// A table of two columns: the baseline for the cost of storing data by plain statements.
pub(super) struct PlainTable(PgPool);

impl PlainTable {
    /// Commits one row.
    pub(super) async fn insert(&self, content: &[u8]) -> sqlx::Result<()> {
        let insert = sqlx::query("insert into plain (id, content) values ($1, $2)");
        insert.bind(Uuid::now_v7()).bind(content).execute(&self.0).await.map(drop)
    }

    /// Commits all rows by one statement.
    pub(super) async fn insert_batch(&self, contents: &[&[u8]]) -> sqlx::Result<()> {
        let ids: Vec<Uuid> = contents.iter().map(|_| Uuid::now_v7()).collect();
        let insert = sqlx::query("insert into plain (id, content) select * from unnest($1::uuid[], $2::bytea[])");
        insert.bind(ids).bind(contents).execute(&self.0).await.map(drop)
    }

    /// Commits records that are written to the write-ahead log only: the cost of a commit without any table.
    pub(super) async fn log(&self, contents: &[&[u8]]) -> sqlx::Result<()> {
        let log = sqlx::query(
            "select count(pg_logical_emit_message(true, 'postrider_bench', content)) \
             from unnest($1::bytea[]) as input (content)",
        );
        log.bind(contents).execute(&self.0).await.map(drop)
    }
}
