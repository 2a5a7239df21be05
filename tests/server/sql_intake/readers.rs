//! Installation, grants, and what both readers do alike.

use std::{fs, os::unix::fs::MetadataExt as _, path::Path};

use postrider_config as config;
use postrider_devtools::sandbox::postgres::Mode;
use postrider_sql_intake as sql_intake;
use postrider_test_support::{
    caller::until,
    certificates::TestCa,
    database_relay::DatabaseRelay,
    documents::read,
    intake_source::{ORDER, ORDERS, Shop, logical_server, reading_by, reports, reports_nothing},
    pgbouncer::Pgbouncer,
    postgres::Database,
    process::Process,
    program::{postrider, run},
};
use secrecy::ExposeSecret as _;
use sqlx::AssertSqlSafe;

async fn only_commits_count(shop: &Shop) {
    let mut late = shop.sql.begin().await.unwrap();
    sqlx::raw_sql(ORDER).execute(&mut *late).await.unwrap();
    shop.execute(&format!("begin; {ORDER}; rollback")).await;
    shop.execute(&format!("begin; {ORDER}; savepoint s; {ORDER}; rollback to s; {ORDER}; commit")).await;
    assert_eq!(shop.orders_become_messages().await, 2);
    late.commit().await.unwrap();
    assert_eq!(shop.orders_become_messages().await, 3);
}

/// The block of SQL in the documentation that has these words.
fn documented(words: &str) -> String {
    let page = read("docs/sql.md");
    let mut blocks = page.split("```").filter_map(|block| block.strip_prefix("sql"));
    blocks.find(|block| block.contains(words)).unwrap().to_owned()
}

#[tokio::test]
async fn the_table_reader_takes_what_is_committed_however_late() {
    let shop = Shop::new("table").await;
    let process = shop.start().await;
    only_commits_count(&shop).await;

    // A row that another session has locked holds up no other, and is reported when it is old.
    process.kill().await;
    shop.execute(&format!("{ORDER}; update postrider_intake.request set created_at = now() - interval '1h'")).await;
    let mut lock = shop.sql.begin().await.unwrap();
    sqlx::raw_sql("select from postrider_intake.request for update").execute(&mut *lock).await.unwrap();
    shop.execute(ORDER).await;
    let process = shop.start().await;
    reports(&process, "BACKLOG").await;
    until("the other is read", || async { shop.outbox.count("message").await == 4 }).await;
    lock.rollback().await.unwrap();
    assert_eq!(shop.orders_become_messages().await, 5);
    reports_nothing(&process).await;
    process.finish().await;
}

#[tokio::test]
async fn the_log_reader_takes_what_is_committed_without_the_table() {
    let shop = Shop::new("log").await;
    let process = shop.start_reading().await;
    only_commits_count(&shop).await;

    // Messages of others, one of them too large to be held, and a request that the function has not signed.
    shop.execute(
        "select pg_logical_emit_message(true, 'other', repeat('x', 18000000));
        select pg_logical_emit_message(true, 'postrider_intake', 'short');
        select pg_logical_emit_message(true, 'postrider_intake',
            sha256('') || uuid_send('019b5400-0000-7000-8000-000000000000') || '{}'::bytea)",
    )
    .await;
    process.wrote("send_email has not signed").await;
    shop.execute(&format!("update postrider_intake.installation set secret = default; {ORDER}")).await;
    shop.slot_catches_up().await;
    assert_eq!(shop.orders_become_messages().await, 4);
    assert!(!shop.table_was_used().await);
    process.finish().await;
}

#[tokio::test]
#[ignore = "slow"]
async fn the_log_reader_lets_the_server_of_its_own_database_shut_down() {
    let server = logical_server().await;
    let (outbox, setup) = (Database::on(&server).await, reading_by("log").unset("database.acquire_timeout"));
    let shop = Shop { sql: outbox.sql.clone(), outbox, setup, server };
    shop.command("install").await.expect_success();
    let _process = shop.start_reading().await;
    shop.execute(&format!("{ORDERS}; {ORDER}; create unlogged table emptied_by_a_crash as select 1")).await;
    shop.slot_catches_up().await;
    shop.server.restart(Mode::Fast).await.unwrap();
    assert!(shop.has("emptied_by_a_crash").await);
    assert_eq!(shop.orders_become_messages().await, 1);
}

#[tokio::test]
async fn a_source_that_is_not_installed_or_does_not_answer_is_reported_and_read_later() {
    let (source, outbox) = tokio::join!(Database::new(), Database::new());
    let relay = DatabaseRelay::before(&source).await;
    let setup = reading_by("table").set("intake.shop.url", relay.url().expose_secret());
    let process = Process::start_as_is(&outbox, &setup.set("intake.shop.timeout", "1s")).await;
    reports(&process, "NOT_INSTALLED").await;
    let script = run(postrider(["intake", "sql"])).await;
    source.execute(&format!("begin; {0} {0} {ORDERS}; commit", script.expect_success())).await;
    reports_nothing(&process).await;

    relay.freeze_all();
    source.execute(ORDER).await;
    reports(&process, "UNREADABLE").await;
    relay.thaw();
    until("it is read", || async { outbox.count("message").await == 1 }).await;
}

#[tokio::test]
async fn requests_wait_while_the_outbox_fails_and_the_reader_can_be_changed() {
    let mut shop = Shop::new("table").await;
    shop.setup = shop.setup.set("intake.shop.reader", "log");
    shop.command("install").await.expect_success();
    let process = shop.start_reading().await;
    shop.outbox.execute("alter table message rename to away").await;
    shop.execute(ORDER).await;
    reports(&process, "NOT_ACCEPTED").await;

    shop.setup = shop.setup.set("intake.shop.reader", "table");
    shop.command("install").await.expect_success();
    shop.execute(ORDER).await;
    assert!(shop.has("postrider_intake.request").await);
    shop.outbox.execute("alter table away rename to message").await;
    shop.slot_catches_up().await;
    assert_eq!(shop.orders_become_messages().await, 2);
}

#[tokio::test]
#[ignore = "needs pgbouncer"]
async fn the_table_is_read_behind_a_pooler_in_transaction_mode() {
    let database = Database::new().await;
    let pooler = Pgbouncer::start(config::Pooling::Transaction, &database.url).await;
    let url = pooler.url(Some(&database.scalar::<String>("select current_database()::text").await));
    let setup = reading_by("table").set("intake.shop.url", url.expose_secret());
    sql_intake::install(&setup.settings(&database), "shop").await.unwrap();
    let _process = Process::start_as_is(&database, &setup).await;
    database.execute(&format!("{ORDERS}; {ORDER} from generate_series(1, 501)")).await;
    until("the table is empty", || async { database.count("postrider_intake.request").await == 0 }).await;
    assert_eq!(database.count("message").await, 501);
}

#[tokio::test]
#[ignore = "slow"]
async fn the_documented_grants_are_needed_and_suffice_over_tls_with_scram() {
    let mut shop = Shop::new("log").await;
    shop.execute("create role shop; grant insert on orders to shop; create role postrider login password 'p@ss'").await;
    let is_refused = async |sql: &str| {
        let done = sqlx::raw_sql(AssertSqlSafe(format!("set local role shop; {sql}"))).execute(&shop.sql).await;
        assert_eq!(done.unwrap_err().as_database_error().unwrap().code().unwrap(), "42501", "{sql}");
    };
    shop.execute("grant usage on schema postrider_intake to shop").await;
    is_refused(ORDER).await;
    shop.execute(&documented("grant execute")).await;
    is_refused("table postrider_intake.installation").await;
    is_refused("table postrider_intake.request").await;
    // An upgrade keeps grants and waiting requests.
    shop.execute(ORDER).await;
    sql_intake::install(&shop.setup.settings(&shop.outbox), "shop").await.unwrap();

    let url = require_tls(&shop).await;
    shop.setup = shop.setup.set("intake.shop.url", url);
    let process = shop.start_reading().await;
    shop.execute(&format!("set local role shop; {ORDER}")).await;
    assert_eq!(shop.orders_become_messages().await, 2);

    process.finish().await;
    shop.slot_is("not active").await;
    shop.execute(&documented("drop schema")).await;
    assert!(!shop.has("pg_replication_slots").await);
}

/// Admits the role `postrider` only with TLS and SCRAM, and returns its URL.
async fn require_tls(shop: &Shop) -> String {
    let (ca, folder) = (TestCa::new(), shop.text("show data_directory").await);
    let pair = ca.issue("localhost");
    let access = "host all postgres all trust\nhostssl all postrider all scram-sha-256\n".to_owned();
    let files =
        [("server.crt", pair.certificate), ("server.key", pair.key), ("ca.crt", ca.pem()), ("pg_hba.conf", access)];
    let private = fs::metadata(Path::new(&folder).join("pg_hba.conf")).unwrap();
    for (name, content) in files {
        let file = Path::new(&folder).join(name);
        fs::write(&file, content).unwrap();
        fs::set_permissions(&file, private.permissions()).unwrap();
        std::os::unix::fs::chown(&file, Some(private.uid()), None).unwrap();
    }
    shop.execute("alter system set ssl = on").await;
    shop.server.restart(Mode::Fast).await.unwrap();
    let port = shop.server.port();
    format!("postgres://postrider:p%40ss@localhost:{port}/postgres?sslmode=verify-full&sslrootcert={folder}/ca.crt")
}

#[test]
fn mistakes_in_the_settings_of_a_source_are_named() {
    for (path, value, expected) in [
        ("intake.shop.url", "mysql://a:hidden@b/c", "its scheme is not postgres"),
        ("intake.twin.client", "other", "is the database of intake.shop"),
        ("intake.shop.client", "a b", "expected a name"),
        ("clients.billing.scopes", "read", "with the scope send"),
        ("database.pooling", "transaction", "expected a direct connection"),
    ] {
        let file = tempfile::NamedTempFile::new().unwrap();
        reading_by("log").set(path, value).write("postgres://localhost/postrider", file.path());
        let errors = config::load::<&str, &str>(Some(file.path()), []).unwrap_err().to_string();
        assert!(errors.contains(expected) && !errors.contains("hidden"), "{errors}");
    }
}

#[tokio::test]
async fn a_request_joins_the_trace_that_it_names() {
    let (database, setup) = (Database::new().await, reading_by("table"));
    sql_intake::install(&setup.settings(&database), "shop").await.unwrap();
    let process = Process::start_as_is(&database, &setup).await;
    let parent = "00-4bf92f3577b34da6a3ce929d0e0e4736-00f067aa0ba902b7-01";
    // An invalid value is ignored, as in a header.
    for traceparent in [parent, "none"] {
        let mut request = postrider_test_support::json_caller::email();
        (request["traceparent"], request["tracestate"]) = (traceparent.into(), "shop=1".into());
        database.execute(&format!("select postrider_intake.send_email('{request}')")).await;
    }
    until("both are accepted", || async { database.count("pending").await == 2 }).await;
    let stored: Vec<String> =
        database.scalar("select array_agg(traceparent || tracestate order by id) from message").await;
    assert_eq!(stored, [format!("{parent}shop=1"), String::new()]);
    process.finish().await;
}
