//! A server that has no connection left, that ends connections, or that its host has made read-only.

use std::{
    iter::zip,
    time::{Duration, Instant},
};

use futures_util::future::join_all;
use postrider_devtools::sandbox::postgres::Mode;
use postrider_store::{FaultKind, Store};
use postrider_test_support::{
    caller::{WAIT_TIMEOUT, email_to, emails, until},
    outbox::Draft,
    own_server::own_server,
    postgres::Database,
    process::Process,
    setup::Setup,
    web::WebPort,
};
use secrecy::ExposeSecret as _;
use tokio::time::{sleep, timeout};

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow"]
async fn calls_share_the_connections_that_the_server_allows() {
    let server = own_server().await;
    let database = Database::on(&server).await;
    for limit in [1, 3] {
        database.execute(&format!("create role app{limit} login connection limit {limit} in role postgres")).await;
        let mut url: url::Url = database.url.expose_secret().parse().unwrap();
        url.set_username(&format!("app{limit}")).unwrap();
        let store = Store::connect(&database.settings, &url.to_string().into()).await.unwrap();
        let call = || async {
            let ids = Draft::default().accept(&store.outbox, 1).await;
            assert_eq!(store.outbox.status(&ids, None).await.unwrap().len(), 1);
        };
        join_all((0..60).map(|_| call())).await;
        store.close().await;
    }
    assert_eq!(database.count("message").await, 120);
}

#[tokio::test]
#[ignore = "slow"]
async fn a_call_succeeds_if_the_server_ends_a_connection_that_is_being_opened() {
    let server = own_server().await;
    let database = Database::on(&server).await;
    let store = database.another_process().await;
    // Every login reads this table, and the first email opens a connection.
    let mut lock = database.sql.begin().await.unwrap();
    sqlx::raw_sql("lock table pg_db_role_setting").execute(&mut *lock).await.unwrap();
    let end_the_login = async {
        let terminate = "select pg_terminate_backend(pid) from pg_locks
            where relation = 'pg_db_role_setting'::regclass and not granted";
        while sqlx::raw_sql(terminate).fetch_all(&mut *lock).await.unwrap().is_empty() {
            sleep(Duration::from_millis(10)).await;
        }
        lock.rollback().await.unwrap();
    };
    let draft = Draft::default();
    let (_, ended) = tokio::join!(draft.accept(&store.outbox, 1), timeout(WAIT_TIMEOUT, end_the_login));

    ended.expect("a login waits for the lock");
    assert_eq!(database.count("message").await, 1);
    store.close().await;
}

/// A second wait for a connection would take twice the timeout.
#[tokio::test]
#[ignore = "slow"]
async fn each_call_waits_only_once_for_a_server_that_has_ended_its_connections() {
    const ACQUIRE_TIMEOUT: Duration = Duration::from_secs(8);
    let server = own_server().await;
    let database = Database::on(&server).await;
    let setup = Setup::new().http("nobody", "http://127.0.0.1:1/").set("process.roles", ["api"]);
    let setup = setup.set("database.acquire_timeout", "8s").set("database.compression", false);
    let process = Process::start(&database, &setup).await;
    process.send(email_to("first@example.org")).await;

    // Two commits lose their connections, and a third call waits behind them. Large emails have their own queue.
    let mut lock = database.sql.begin().await.unwrap();
    sqlx::raw_sql("lock table pending in share mode").execute(&mut *lock).await.unwrap();
    let commits_wait = async |count| {
        let waiting = "pg_locks where relation = 'pending'::regclass and not granted";
        until("the commits wait", || async { database.count(waiting).await >= count }).await;
    };
    let call = async |index| {
        commits_wait(index).await;
        process.try_send(email_to(&format!("customer{index}@example.org"))).await.unwrap_err().code()
    };
    let stop = async {
        commits_wait(2).await;
        // Unlike a fast shutdown, this cannot release the lock before the commits have ended.
        server.stop(Mode::Immediate).await.unwrap();
        let stopped_at = Instant::now();
        let later = zip(emails("later", 6), [1, 30_000, 30_000, 30_000, 30_000, 30_000]).map(|(mut request, lines)| {
            request.email.as_mut().unwrap().text = "Thank you.\n".repeat(lines);
            process.try_send(request)
        });
        let codes: Vec<_> = join_all(later).await.into_iter().map(|result| result.unwrap_err().code()).collect();
        (codes, stopped_at)
    };
    let (first, second, (later, stopped_at)) = tokio::join!(call(0), call(1), stop);

    assert_eq!([first, second], [tonic::Code::Unavailable; 2]);
    assert_eq!(later, [tonic::Code::Unavailable; 6]);
    assert!(stopped_at.elapsed() < ACQUIRE_TIMEOUT * 2, "{:?}", stopped_at.elapsed());
    process.kill().await;
}

async fn set_read_only(database: &Database, value: &str) {
    database.execute(&format!("alter system set default_transaction_read_only = {value}")).await;
    database.execute("select pg_reload_conf()").await;
    until("the setting applies", || async { database.scalar::<String>("show transaction_read_only").await == value })
        .await;
}

#[tokio::test]
#[ignore = "slow"]
async fn a_read_only_server_gets_a_write_only_until_it_has_refused_it() {
    let server = own_server().await;
    let database = Database::on(&server).await;
    let store = database.another_process().await;
    set_read_only(&database, "on").await;
    for _ in 0..200 {
        let error = store.outbox.probe_write().await.unwrap_err();
        assert_eq!(error.database_fault(), Some(FaultKind::ReadOnly), "{error}");
    }
    store.outbox.counts().await.expect("queries are answered");
    store.close().await;
    let ours = "pg_stat_activity where application_name = 'postrider' and backend_start > now() - interval '1 hour'";
    database.store.close().await;
    until("the sessions have ended", || async { database.count(ours).await == 0 }).await;
    let refused = "select xact_rollback from pg_stat_database where datname = current_database()";
    let refused: i64 = database.scalar(refused).await;
    assert!((1..=3).contains(&refused), "{refused}");
}

#[tokio::test]
#[ignore = "slow"]
async fn a_process_starts_on_a_read_only_server_names_the_disk_and_recovers() {
    let server = own_server().await;
    let database = Database::on(&server).await;
    set_read_only(&database, "on").await;
    let setup = Setup::new().http("nobody", "http://127.0.0.1:1/").set("web.listen", "127.0.0.1:0");
    let process = Process::start(&database, &setup.set("retention.days_ahead", 5)).await;
    assert_eq!(WebPort::of(&process).await.get("/readyz?exclude=writes").await.0, 200);
    let mut problems = postrider_test_support::program::postrider(["problems", "--address", process.url()]);
    problems.kill_on_drop(true);
    let problems = postrider_test_support::program::run(problems).await;
    assert!(problems.out.contains("check its disk"), "{problems:?}");

    set_read_only(&database, "off").await;
    until("an email is accepted", || async {
        tokio::time::sleep(Duration::from_millis(50)).await;
        process.try_send(email_to("ada@example.org")).await.is_ok()
    })
    .await;
    process.kill().await;
}
