//! A database that answers queries, but cannot store emails: the process is not ready, and reports the reason.

use postrider_devtools::sandbox::postgres::Postgres;
use postrider_test_support::{
    caller::{email_to, until},
    own_server::own_server,
    postgres::Database,
    process::Process,
    setup::Setup,
    small_disk::SmallDisk,
    web::WebPort,
};
use serde_json::{Value, json};
use sqlx::{AssertSqlSafe, Connection, PgConnection};

const EMAIL: &str = "postrider.v1.EmailService";
const OPERATOR: &str = "postrider.v1.OperatorService";

/// A server that no other test uses.
async fn server() -> (Postgres, PgConnection) {
    let postgres = own_server().await;
    let admin = PgConnection::connect(&postgres.url("postgres")).await.expect("it takes connections");
    (postgres, admin)
}

async fn execute(admin: &mut PgConnection, sql: &str) {
    sqlx::query(AssertSqlSafe(sql.to_owned())).execute(admin).await.expect("the statement is right");
}

/// A process with a provider that is never asked.
async fn start(url: &str, roles: &[&str]) -> (Process, WebPort) {
    let setup = Setup::new().http("nobody", "http://127.0.0.1:1/").set("web.listen", "127.0.0.1:0");
    let process = Process::start_at(url, &setup.set("process.roles", json!(roles))).await;
    let web = WebPort::of(&process).await;
    until("it is ready", || async { web.get("/readyz").await == (200, "ready\n".to_owned()) }).await;
    (process, web)
}

/// Checks what the process reports of such a database, with that reason.
async fn says(process: &Process, web: &WebPort, words: &str, reason: &str) {
    let told = (503, format!("not ready\n- {words}\n"));
    until("it is not ready for that reason", || async { web.get("/readyz").await == told }).await;
    let told = (200, format!("ready\n- {words}\n"));
    until("it is ready but for writes", || async { web.get("/readyz?exclude=writes").await == told }).await;
    until("it says so over gRPC", || async { !process.is_ready().await }).await;
    let line = process.wrote(words).await;
    assert!(line.contains("ERROR") && line.contains(&format!("\"reason\":\"{reason}\"")), "{line}");
    let fault = || async { web.metrics().await.value("postrider_database_fault", &[("reason", reason)]) };
    until("its metrics say so", || async { fault().await == 1.0 }).await;
}

/// Checks that the process is ready again, and logged each change once.
async fn is_well_again(process: &Process, web: &WebPort) {
    until("it is ready", || async { web.get("/readyz").await == (200, "ready\n".to_owned()) }).await;
    until("it says so over gRPC", || async { process.is_ready().await }).await;
    process.wrote("the database is back").await;
    let log = process.log();
    // On a slow machine the database may not answer in time either.
    let told: Vec<Value> = log.lines().filter(|line| line.contains("postrider::app::readiness")).map(reason).collect();
    assert!(told.windows(2).all(|two| two[0] != two[1]), "{log}");
    assert!(web.metrics().await.series("postrider_database_fault").iter().all(|(_, value)| *value == 0.0));
}

/// The reason in a line of the log, null where there is none.
fn reason(line: &str) -> Value {
    let line: Value = serde_json::from_str(line).expect("a line of JSON");
    line["reason"].clone()
}

#[tokio::test]
#[ignore = "slow"]
async fn a_read_only_database_is_reported_by_processes_of_every_role() {
    let (postgres, mut admin) = server().await;
    let url = postgres.url("postrider");
    let (api, api_web) = start(&url, &["api", "maintain"]).await;
    let (dispatch, dispatch_web) = start(&url, &["dispatch"]).await;
    let id = api.send(email_to("ada@example.net")).await;

    execute(&mut admin, "alter system set default_transaction_read_only = on").await;
    execute(&mut admin, "select pg_reload_conf()").await;
    let words = "the database is read-only";
    // The server's processes apply the setting one after the other.
    until("no email is stored", || async { api.try_send(email_to("bob@example.net")).await.is_err() }).await;
    says(&api, &api_web, words, "READ_ONLY").await;
    assert!(!api.is_serving(EMAIL).await);
    until("operators can look for the cause", || api.is_serving(OPERATOR)).await;
    assert_eq!(api.wait(&id, |_| true).await.message_id, id, "queries are answered");
    // This needs no traffic.
    says(&dispatch, &dispatch_web, words, "READ_ONLY").await;

    execute(&mut admin, "alter system reset default_transaction_read_only").await;
    execute(&mut admin, "select pg_reload_conf()").await;
    is_well_again(&api, &api_web).await;
    is_well_again(&dispatch, &dispatch_web).await;
    api.send(email_to("bob@example.net")).await;
    api.finish().await;
    dispatch.finish().await;
}

#[tokio::test]
#[ignore = "needs root"]
async fn a_full_disk_is_reported_without_traffic() {
    let (postgres, mut admin) = server().await;
    let disk = SmallDisk::mount(48, postgres.pid().expect("it runs"));
    execute(&mut admin, &format!("create tablespace small location '{}'", disk.path().display())).await;
    execute(&mut admin, "alter database postrider set tablespace small").await;
    let (process, web) = start(&postgres.url("postrider"), &["api", "dispatch", "maintain"]).await;

    disk.fill();
    let words = "the database's disk is full";
    says(&process, &web, words, "DISK_FULL").await;
    process.try_send(email_to("ada@example.net")).await.expect_err("it cannot be stored");

    disk.free();
    is_well_again(&process, &web).await;
    process.send(email_to("ada@example.net")).await;
    process.finish().await;
    // The server has open files on the disk.
    drop((admin, postgres));
}

#[tokio::test]
#[ignore = "slow"]
async fn a_locked_table_is_reported_while_queries_are_answered() {
    let (postgres, _admin) = server().await;
    let (process, web) = start(&postgres.url("postrider"), &["api", "dispatch", "maintain"]).await;
    let mut operator = PgConnection::connect(&postgres.url("postrider")).await.expect("it takes connections");
    let mut lock = operator.begin().await.expect("a transaction");
    execute(&mut lock, "lock table postrider.message in exclusive mode").await;
    process.try_send(email_to("ada@example.net")).await.expect_err("it cannot be stored");
    let told = (503, "not ready\n- a table of the database is locked\n".to_owned());
    until("it is not ready for that reason", || async { web.get("/readyz").await == told }).await;

    lock.rollback().await.expect("the lock is given back");
    is_well_again(&process, &web).await;
    process.send(email_to("ada@example.net")).await;
    process.finish().await;
}

#[tokio::test]
#[ignore = "slow"]
async fn a_database_without_free_connections_is_not_reported_as_unreachable() {
    let (postgres, mut admin) = server().await;
    // Those that the server keeps for its administrators are never all in use.
    execute(&mut admin, "create role app login").await;
    execute(&mut admin, "alter database postrider owner to app").await;
    let url = postgres.url("postrider").replace("//postgres:", "//app:");
    let (process, web) = start(&url, &["api", "dispatch", "maintain"]).await;

    execute(&mut admin, "alter role app connection limit 0").await;
    let words = "the database has no free connections";
    let told = (503, format!("not ready\n- {words}\n"));
    // A session that was starting has passed the limit, but is not listed yet. So the sessions are ended each time.
    until("it says why it is not ready", || async {
        let mut admin = PgConnection::connect(&postgres.url("postgres")).await.expect("it takes connections");
        execute(&mut admin, "select pg_terminate_backend(pid) from pg_stat_activity where usename = 'app'").await;
        web.get("/readyz").await == told
    })
    .await;
    process.wrote(words).await;

    execute(&mut admin, "alter role app connection limit -1").await;
    until("it is ready", || async { web.get("/readyz").await.0 == 200 }).await;
    process.finish().await;
}

#[tokio::test]
async fn a_missing_partition_is_created_immediately_for_an_email() {
    let database = Database::new().await;
    // Otherwise the process would look for it every minute.
    let setup = Setup::new().http("nobody", "http://127.0.0.1:1/");
    let process = Process::start(&database, &setup).await;
    let today: String = database.scalar("select to_char(now() at time zone 'UTC', 'YYYYMMDD')").await;
    database.execute(&format!("drop table message_{today}, event_{today}")).await;
    process.send(email_to("ada@example.net")).await;
    assert!(process.is_ready().await);
    process.finish().await;
}

#[tokio::test]
async fn a_trial_insert_leaves_nothing_behind() {
    let database = Database::new().await;
    database.outbox.probe_write().await.expect("an email can be stored");
    for table in ["message", "pending", "event", "idempotency", "tally", "lane"] {
        assert_eq!(database.count(table).await, 0, "{table}");
    }
}
