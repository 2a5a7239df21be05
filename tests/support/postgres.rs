//! A private Postgres for the tests: one cluster a run, and one database a test, which is dropped after the test.
//!
//! `POSTRIDER_TEST_DATABASE_URL` names another server to use; its user must be allowed to create databases.

use std::{
    cell::RefCell,
    env,
    fs::{self, Permissions},
    os::unix::fs::PermissionsExt,
    path::{Path, PathBuf},
    process::{Child, Command, Stdio},
    str::FromStr,
    sync::{
        LazyLock, OnceLock,
        atomic::{AtomicU32, Ordering},
    },
    thread,
    time::Duration,
};

use postrider_config as config;
use postrider_devtools::sandbox::postgres::{Postgres, PostgresOptions};
use postrider_store::{Outbox, Store};
use secrecy::SecretString;
use sqlx::{
    AssertSqlSafe, ConnectOptions, Connection, PgPool,
    postgres::{PgConnectOptions, PgPoolOptions},
};
use tokio::{
    runtime::{self, Runtime},
    task::JoinHandle,
};

/// A database of one test, migrated, with the tables of the days around now.
pub struct Database {
    pub store: Store,
    /// The outbox of `store`.
    pub outbox: Outbox,
    /// For preparation and checks: not what is tested.
    pub sql: PgPool,
    pub settings: config::Database,
    pub url: SecretString,
}

impl Database {
    /// A fresh one. It exists until the calling thread ends, so its URL can outlive this value.
    pub async fn new() -> Self {
        let server = server();
        let name = server.unique_name();
        // Copying the files takes half the CPU time of the default strategy, and writes nothing to the log.
        let create = format!("create database {name} template {} strategy file_copy", server.template);
        server.execute(create).await.expect("a database for the test");
        CREATED.with_borrow_mut(|created| created.0.push(name.clone()));
        let database = Self::at(server.options.clone().database(&name)).await;
        // A copy of the template would count as a restored database.
        let mark = "update postrider.restore_marker
            set xact = pg_current_xact_id(),
                database_oid = (select oid from pg_database where datname = current_database())";
        sqlx::raw_sql(mark).execute(&database.sql).await.expect("the marker");
        database
    }

    /// A fresh one on a separate server, for tests that depend on all transactions of a server.
    pub async fn on(server: &Postgres) -> Self {
        server.create_database("postrider_test").await.expect("a database for the test");
        Self::migrated(&server.url("postrider_test")).await
    }

    /// The database at that URL. Missing tables are created.
    pub async fn migrated(url: &str) -> Self {
        let options = PgConnectOptions::from_str(url).expect("a URL");
        let database = Self::at(options).await;
        database.store.database.migrate().await.expect("the migrations");
        database.outbox.create_partitions(2).await.expect("the tables of the days");
        database
    }

    async fn at(options: PgConnectOptions) -> Self {
        // On a busy machine a statement may take long.
        let settings = config::Database { statement_timeout: Duration::from_secs(30), ..Default::default() };
        let url = SecretString::from(options.to_url_lossy().to_string());
        let store = Store::connect(&settings, &url).await.expect("the test's database can be reached");
        let sql = PgPoolOptions::new()
            .max_connections(5)
            .connect_lazy_with(options.options([("search_path", settings.schema.as_str())]));
        Self { outbox: store.outbox.clone(), store, sql, settings, url }
    }

    /// The store as another process has it: with its own connections and memory.
    pub async fn another_process(&self) -> Store {
        Store::connect(&self.settings, &self.url).await.expect("the test's database can be reached")
    }

    /// Runs statements as they are.
    pub async fn execute(&self, sql: &str) {
        sqlx::raw_sql(AssertSqlSafe(sql.to_owned())).execute(&self.sql).await.expect("the statement is right");
    }

    /// Makes a message wait for an hour after each round with an attempt, or until its time is over. The test
    /// then decides when the next round begins, with [`Self::end_retry_delays`].
    ///
    /// A long `retry.pause` does that only after a deferral, or under HOLD. After a provider's failure or a lost reply,
    /// the retry comes within seconds, which a test on a busy machine may need for its next step.
    pub async fn postpone_retries(&self) {
        self.execute(
            "create function postpone_retry() returns trigger language plpgsql as $$
            begin
                new.due_at = least(now() + interval '1 hour', new.expire_at, new.give_up_at);
                return new;
            end $$;
            create trigger postpone_retry before update on pending for each row
            when (new.status = 'REQUIRED_RESEND' and new.attempts > old.attempts and not new.cancel_requested)
            execute function postpone_retry()",
        )
        .await;
    }

    /// Makes the messages due that wait for their next round.
    pub async fn end_retry_delays(&self) {
        self.execute("update pending set due_at = now() where status = 'REQUIRED_RESEND'").await;
    }

    /// Sets the time of this database, from which it runs on. Processes follow within `retention.interval`. The first
    /// call must come before they start.
    pub async fn set_clock(&self, time: &str) {
        // The planner inlines these definitions in place of the built-in functions.
        self.execute(&format!(
            "create or replace function public.clock_offset() returns interval language plpgsql stable security definer
                as 'begin return (select ahead from public.clock); end';
            create table if not exists public.clock as select interval '0' as ahead;
            update public.clock set ahead = make_interval(secs => extract(epoch from '{time}Z' - transaction_timestamp()));
            create or replace function pg_catalog.now() returns timestamptz language sql stable
                as 'select transaction_timestamp() + public.clock_offset()';
            create or replace function pg_catalog.clock_timestamp() returns timestamptz language sql
                as 'select timeofday()::timestamptz + public.clock_offset()'"
        ))
        .await;
        let store = self.another_process().await;
        store.database.measure_clock().await.expect("the database's time");
        store.outbox.create_partitions(2).await.expect("the tables of the days");
        store.close().await;
    }

    /// One value of one row.
    pub async fn scalar<T>(&self, sql: &str) -> T
    where
        T: Send + Unpin + for<'r> sqlx::Decode<'r, sqlx::Postgres> + sqlx::Type<sqlx::Postgres>,
    {
        sqlx::query_scalar(AssertSqlSafe(sql.to_owned())).fetch_one(&self.sql).await.expect("the statement is right")
    }

    /// Waits until the sessions of closed outboxes have ended: only then do they report their statistics.
    pub async fn sessions_ended(&self) {
        let theirs = "pg_stat_activity where application_name = 'postrider' and datname = current_database()";
        while self.count(theirs).await > 0 {
            tokio::time::sleep(Duration::from_millis(5)).await;
        }
    }

    /// How often Postgres had to end a deadlock. Closes the outbox.
    pub async fn deadlocks(&self) -> i64 {
        self.store.close().await;
        self.sessions_ended().await;
        self.scalar("select deadlocks from pg_stat_database where datname = current_database()").await
    }

    /// Checks that the tally has the right count for each day and status, however it is read.
    pub async fn tally_is_exact(&self) {
        let wrong: Option<Vec<String>> = self
            .scalar(
                "with counted as (
                    select day_of(id) as day, status, count(*) as n from outbox group by day_of(id), status
                ),
                added as (
                    select day, status, sum(n) as n from tally group by day, status having sum(n) <> 0
                )
                select array_agg(concat_ws(' ', day, status, counted.n, 'are there, the sum is', tallied.n, added.n))
                from counted
                full join tally_sum() as tallied using (day, status)
                full join added using (day, status)
                where counted.n is distinct from tallied.n or counted.n is distinct from added.n",
            )
            .await;
        assert_eq!(wrong, None, "the tally is wrong");
    }

    /// Every column of every table that contains a word, in upper or lower case.
    pub async fn columns_containing(&self, word: &str) -> Vec<String> {
        let columns: Vec<(String, String, bool)> = sqlx::query_as(
            "select relname::text, attname::text, atttypid = 'bytea'::regtype
            from pg_class
            join pg_attribute on attrelid = pg_class.oid
            where relnamespace = current_schema()::regnamespace and relkind = 'r' and attnum > 0 and not attisdropped
            order by relname, attnum",
        )
        .fetch_all(&self.sql)
        .await
        .expect("the tables");
        let mut matching = Vec::new();
        for of_table in columns.chunk_by(|one, next| one.0 == next.0) {
            let table = &of_table[0].0;
            let tests = of_table.iter().map(|(_, column, is_bytes)| {
                let text = if *is_bytes { format!("encode({column}, 'escape')") } else { format!("{column}::text") };
                format!("bool_or(position(lower($1) in lower({text})) > 0) is true")
            });
            let sql = format!("select array[{}] from {table}", Vec::from_iter(tests).join(", "));
            let found = sqlx::query_scalar(AssertSqlSafe(sql)).bind(word).fetch_one(&self.sql).await;
            let found: Vec<bool> = found.expect("the statement is right");
            let columns = of_table.iter().zip(found).filter(|(_, is_found)| *is_found);
            matching.extend(columns.map(|((_, column, _), _)| format!("{table}.{column}")));
        }
        matching
    }

    /// How many rows there are.
    pub async fn count(&self, from: &str) -> i64 {
        self.scalar(&format!("select count(*) from {from}")).await
    }
}

thread_local! {
    static CREATED: RefCell<Created> = const { RefCell::new(Created(Vec::new())) };
}

/// The names of the databases that a thread has created. Each test has a thread of its own, which ends with the test.
struct Created(Vec<String>);

impl Drop for Created {
    fn drop(&mut self) {
        // Otherwise a run would fill gigabytes of disk.
        for name in self.0.drain(..) {
            server().execute(format!("drop database {name} with (force)"));
        }
    }
}

/// The server of this run.
struct Server {
    options: PgConnectOptions,
    template: String,
    databases: AtomicU32,
    /// Creates and drops the databases. Its connections belong to [`RUNTIME`].
    admin: PgPool,
    _cluster: Option<Cluster>,
}

/// A cluster of this run, and what removes it in the end.
struct Cluster {
    _postgres: Postgres,
    _cleanup: Child,
}

fn server() -> &'static Server {
    static SERVER: OnceLock<Server> = OnceLock::new();
    SERVER.get_or_init(|| run_shared(Server::start))
}

/// Runs what all tests share. The runtime of a test ends with the test.
static RUNTIME: LazyLock<Runtime> =
    LazyLock::new(|| runtime::Builder::new_multi_thread().worker_threads(1).enable_all().build().expect("a runtime"));

/// Runs work in [`RUNTIME`], and blocks until it is done.
pub(super) fn run_shared<T: Send + 'static>(work: impl AsyncFnOnce() -> T + Send + 'static) -> T {
    // On a separate thread, since the test that comes here already runs in a runtime.
    thread::spawn(|| RUNTIME.block_on(work())).join().expect("what the tests share is set up")
}

impl Server {
    async fn start() -> Self {
        let (options, cluster) = match env::var("POSTRIDER_TEST_DATABASE_URL") {
            Ok(url) => (PgConnectOptions::from_str(&url).expect("POSTRIDER_TEST_DATABASE_URL is a URL"), None),
            Err(_) => {
                let (options, cluster) = start_cluster().await;
                (options, Some(cluster))
            }
        };
        let template = format!("postrider_test_{}_template", std::process::id());
        let admin = PgPoolOptions::new()
            .max_connections(8)
            .acquire_timeout(Duration::from_secs(300))
            .connect_lazy_with(options.clone());
        let server = Self { options, template, databases: AtomicU32::new(0), admin, _cluster: cluster };
        server.execute(format!("create database {}", server.template)).await.expect("the template");
        fill_template(server.options.clone().database(&server.template)).await;
        server
    }

    fn unique_name(&self) -> String {
        let index = self.databases.fetch_add(1, Ordering::Relaxed);
        format!("postrider_test_{}_{index}", std::process::id())
    }

    /// Runs a statement in the background.
    fn execute(&self, sql: String) -> JoinHandle<()> {
        let admin = self.admin.clone();
        RUNTIME.spawn(async move {
            let result = sqlx::raw_sql(AssertSqlSafe(sql.clone())).execute(&admin).await;
            result.unwrap_or_else(|error| panic!("{sql}: {error}"));
        })
    }
}

/// Creates the tables in the database that every test copies.
async fn fill_template(options: PgConnectOptions) {
    let url = options.to_url_lossy().to_string();
    let store = Store::connect(&config::Database::default(), &url.into()).await.expect("the template");
    store.database.migrate().await.expect("the migrations");
    store.outbox.create_partitions(2).await.expect("the tables of the days");
    store.close().await;

    // The migrations leave dead rows in the catalogs, which every test would copy and read. Our own tables are left
    // alone, since a vacuum would change the plans for them.
    let mut connection = options.connect().await.expect("the template");
    let catalogs = "select string_agg(relname::text, ', ')
        from pg_class
        where relnamespace = 'pg_catalog'::regnamespace and relkind = 'r' and not relisshared";
    let catalogs: String = sqlx::query_scalar(catalogs).fetch_one(&mut connection).await.expect("the catalogs");
    let vacuum = AssertSqlSafe(format!("vacuum (full, freeze) {catalogs}"));
    sqlx::raw_sql(vacuum).execute(&mut connection).await.expect("the catalogs are compacted");
    connection.close().await.expect("it closes");

    // The next session writes the cache file of the catalogs, which each copy would otherwise have to build.
    options.connect().await.expect("the template").close().await.expect("it closes");
}

/// Starts a cluster in a folder of its own. Tests connect through its socket, which only its owner can reach, so that
/// no password proof has to be computed for each connection.
async fn start_cluster() -> (PgConnectOptions, Cluster) {
    let folder = cluster_folder();
    let access = folder.join("access.conf");
    fs::write(&access, "local all all trust\n").expect("the folder is ours");
    let setting = |name: &str, value: &str| (name.to_owned(), value.to_owned());
    let options = PostgresOptions {
        dir: Some(folder.join("cluster")),
        template: None,
        preferred_port: None,
        fsync: false,
        settings: vec![
            setting("hba_file", access.to_str().expect("a path of letters")),
            setting("max_connections", "400"),
            // Most databases are dropped before autovacuum would visit them.
            setting("autovacuum", "off"),
            // Otherwise each backend loads it.
            setting("shared_preload_libraries", "plpgsql"),
        ],
    };
    let postgres = Postgres::start(options).await.expect("Postgres starts");
    let options = PgConnectOptions::new_without_pgpass()
        .socket(folder.join("cluster/data"))
        .port(postgres.port())
        .username("postgres")
        .database("postgres");
    let cleanup = remove_at_exit(&folder, postgres.pid());
    (options, Cluster { _postgres: postgres, _cleanup: cleanup })
}

/// Creates a temporary folder that Postgres can enter, also if it runs as another account.
pub(super) fn cluster_folder() -> PathBuf {
    let folder = tempfile::Builder::new().prefix("postrider-test-").tempdir().expect("a folder").keep();
    fs::set_permissions(&folder, Permissions::from_mode(0o711)).expect("the folder is ours");
    folder
}

/// Stops the server, if any, and removes the folder when this program ends, however it ends. Nothing static is dropped,
/// but `cat` ends when this program's end of the pipe is closed.
pub(super) fn remove_at_exit(folder: &Path, server: Option<u32>) -> Child {
    let script = r#"
        trap "" INT
        cat >/dev/null
        while [ -n "$1" ] && kill -QUIT "$1" 2>/dev/null; do sleep 0.1; done
        rm -rf "$0""#;
    Command::new("sh")
        .args(["-c", script])
        .arg(folder)
        .args(server.map(|pid| pid.to_string()))
        .stdin(Stdio::piped())
        .stdout(Stdio::null())
        .stderr(Stdio::null())
        .spawn()
        .expect("a shell")
}
