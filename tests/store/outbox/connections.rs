//! Database connections that stop responding without being closed, or lead to a read-only server.

use std::{future::Future, time::Duration};

use postrider_config as config;
use postrider_devtools::sandbox::postgres::Postgres;
use postrider_email::delivery::OutcomeClass;
use postrider_intake::{CommitQueue, Receipt};
use postrider_store::{AcceptResult, FaultKind, LeaseStatus, Notifier, SettleResult, Store, StoreError};
use postrider_test_support::{
    caller::until,
    clock::TestClock,
    database_relay::DatabaseRelay,
    outbox::{Draft, HOUR, attempt, claim, insert, settlement, until_blocked_on},
    own_server::from_template,
    postgres::Database,
};
use secrecy::ExposeSecret;
use tokio::time::{sleep, timeout};

use super::begin;

/// More than the time limits of a statement, of the check of an idle connection and of a new connection together.
const IN_TIME: Duration = Duration::from_secs(10);

async fn in_time<T>(work: impl Future<Output = T>) -> T {
    timeout(IN_TIME, work).await.expect("it ends in time")
}

#[tokio::test]
#[ignore = "slow"]
async fn work_continues_over_new_connections_when_the_old_ones_stop_responding() {
    let db = Database::new().await;
    let relay = DatabaseRelay::before(&db).await;
    let _clock = relay.clock();
    let outbox = relay.store(&db).await.outbox;
    let ids = Draft::default().accept(&outbox, 1).await;
    // Each pool has a connection by now. Recently used ones are not checked before use.
    outbox.status(&ids, None).await.unwrap();

    relay.freeze_connections();
    in_time(Draft::default().accept(&outbox, 1)).await;
    relay.freeze_connections();
    let claimed = in_time(claim(&outbox, 10)).await.remove(0);
    relay.freeze_connections();
    let renewed = in_time(outbox.renew(&[claimed.lease], HOUR)).await.unwrap();
    assert_eq!(renewed, [(claimed.lease, LeaseStatus::Held { cancel_requested: false })]);
    relay.freeze_connections();
    in_time(begin(&db, &claimed)).await;
    let settled =
        in_time(outbox.settle(&[settlement(&claimed, 1, vec![attempt("primary", &[OutcomeClass::Accepted])])])).await;
    assert_eq!(settled.unwrap(), [SettleResult::Done]);
    relay.freeze_connections();
    assert_eq!(in_time(outbox.status(&ids, None)).await.unwrap().len(), 1);
    relay.freeze_connections();
    in_time(outbox.database().close()).await;
}

#[tokio::test]
#[ignore = "slow"]
async fn no_call_waits_for_ever_for_a_database_that_does_not_respond() {
    let db = Database::new().await;
    let relay = DatabaseRelay::before(&db).await;
    let _clock = relay.clock();
    let outbox = relay.store(&db).await.outbox;
    let message = Draft::default().new_message(&outbox);
    insert(&outbox, std::slice::from_ref(&message)).await.unwrap();
    let id = message.message.id;
    relay.freeze_all();
    let errors: Vec<StoreError> = vec![
        in_time(insert(&outbox, &[Draft::default().new_message(&outbox)])).await.unwrap_err(),
        in_time(outbox.status(&[id], None)).await.unwrap_err(),
        in_time(outbox.database().ping()).await.unwrap_err(),
        in_time(outbox.counts()).await.unwrap_err(),
        in_time(Store::connect(&db.settings, relay.url())).await.err().expect("it does not answer"),
    ];
    for error in errors {
        let fault = error.database_fault();
        assert!(matches!(fault, Some(FaultKind::TimedOut | FaultKind::Unreachable)), "{error}");
    }
    relay.thaw();
    in_time(async {
        while outbox.database().ping().await.is_err() {
            sleep(Duration::from_millis(20)).await;
        }
    })
    .await;
    assert_eq!(outbox.status(&[id], None).await.unwrap().len(), 1);
    relay.freeze_all();
    in_time(outbox.database().close()).await;
}

#[tokio::test]
async fn a_commit_without_a_response_is_verified_by_its_ids() {
    let db = Database::new().await;
    let relay = DatabaseRelay::before(&db).await;
    let _clock = relay.clock();
    let outbox = relay.store(&db).await.outbox;
    Draft::default().accept(&outbox, 1).await;
    let intake = CommitQueue::new(outbox.clone(), usize::MAX, None, Notifier::default());
    let mut lock = db.sql.begin().await.unwrap();
    sqlx::query("lock table pending in share mode").execute(&mut *lock).await.unwrap();
    let new = Draft::keyed("order 7", "a").new_message(&outbox);
    let id = new.message.id;
    let accepting = tokio::spawn(async move { intake.accept(new).await });
    until_blocked_on(&db, "pending").await;
    relay.freeze_connections();
    lock.commit().await.unwrap();

    let receipt = in_time(accepting).await.unwrap().unwrap();
    assert_eq!(receipt, Receipt { id, accepted: AcceptResult::New });
    assert_eq!((db.count("message").await, db.count("pending").await), (2, 2));
}

#[tokio::test]
async fn a_listener_soon_detects_that_its_connection_is_dead() {
    let db = Database::new().await;
    let relay = DatabaseRelay::before(&db).await;
    let _clock = relay.clock();
    let Store { outbox, cluster, .. } = relay.store(&db).await;
    let listener = cluster.listener().await.unwrap().expect("there are sessions");
    let wake = Notifier::default();
    let hearing = tokio::spawn({
        let wake = wake.clone();
        async move { listener.forward_to(&wake).await }
    });
    while !wake.is_listening() {
        tokio::task::yield_now().await;
    }
    relay.freeze_connections();
    in_time(Draft::default().accept(&outbox, 1)).await;
    in_time(hearing).await.unwrap().unwrap_err();
    assert!(!wake.is_listening());
}

/// A separate server, which can be set read-only, with a database.
async fn own_server() -> (Postgres, Database) {
    let postgres = Postgres::start(from_template()).await.unwrap();
    let database = Database::on(&postgres).await;
    (postgres, database)
}

async fn set_read_only(db: &Database, value: &str) {
    db.execute(&format!("alter system set default_transaction_read_only = {value}")).await;
    db.execute("select pg_reload_conf()").await;
    while db.scalar::<String>("show default_transaction_read_only").await != value {
        sleep(Duration::from_millis(5)).await;
    }
    // The server signals its sessions one after another, and accepts a connection only when it has signaled all.
    sqlx::ConnectOptions::connect(&*db.sql.connect_options()).await.unwrap();
}

#[tokio::test]
async fn a_read_only_connection_is_dropped_immediately() {
    let (_postgres, db) = own_server().await;
    Draft::default().accept(&db.outbox, 1).await;
    let backends = "select array_agg(pid order by pid) from pg_stat_activity where application_name = 'postrider'";
    let before: Vec<i32> = db.scalar(backends).await;
    set_read_only(&db, "on").await;
    let refused = insert(&db.outbox, &[Draft::default().new_message(&db.outbox)]).await.unwrap_err();
    assert_eq!(refused.database_fault(), Some(FaultKind::ReadOnly), "{refused}");
    let settings = config::Database { acquire_timeout: Duration::from_secs(1), ..db.settings.clone() };
    let mut url: url::Url = db.url.expose_secret().parse().unwrap();
    url.query_pairs_mut().append_pair("target_session_attrs", "read-write");
    let clock = TestClock::slow();
    let refused = Store::connect(&settings, &url.to_string().into()).await.err().expect("it takes no writes");
    drop(clock);
    assert_eq!(refused.database_fault(), Some(FaultKind::ReadOnly), "{refused}");

    // The pool backs off before it connects again.
    set_read_only(&db, "off").await;
    let is_accepted = || async { insert(&db.outbox, &[Draft::default().new_message(&db.outbox)]).await.is_ok() };
    until("it takes writes", is_accepted).await;
    let after: Vec<i32> = db.scalar(backends).await;
    assert!(after.iter().any(|pid| !before.contains(pid)), "{before:?}, then {after:?}");
}

#[tokio::test]
async fn a_reachable_server_is_used_if_there_are_several() {
    let (_postgres, db) = own_server().await;
    let url: url::Url = db.url.expose_secret().parse().unwrap();
    let (password, port) = (url.password().unwrap(), url.port().unwrap());
    let url = format!("postgres://postgres:{password}@127.0.0.1:1,127.0.0.1:{port}/postrider_test");
    for parameters in ["", "?target_session_attrs=read-write", "?target_session_attrs=primary"] {
        let outbox = Store::connect(&db.settings, &format!("{url}{parameters}").into()).await.unwrap().outbox;
        Draft::default().accept(&outbox, 1).await;
        outbox.database().close().await;
    }
    assert_eq!(db.count("pending").await, 3);
}

#[tokio::test]
async fn an_error_names_the_server_and_never_the_password() {
    let settings = config::Database { acquire_timeout: Duration::from_secs(1), ..Default::default() };
    for (url, words) in [
        ("postgres://ada:Hemlig%40@127.0.0.1:1/postrider", "127.0.0.1:1: Connection refused"),
        ("postgres://ada:Hemlig%40@127.0.0.1:1,127.0.0.1:2/postrider", "127.0.0.1:2: Connection refused"),
        ("postgres://ada:Hemlig%40@127.0.0.1:http/postrider", "cannot be parsed: invalid port number"),
        ("postgres://ada:Hemlig%40@127.0.0.1/postrider?target_session_attrs=standby", "takes no writes"),
        ("postgres://ada:Hemlig%40@a,b/postrider?port=1,2,3", "fewer values for host than servers"),
    ] {
        let error = Store::connect(&settings, &url.into()).await.err().expect("no server listens there").to_string();
        assert!(error.contains(words) && !error.contains("Hemlig"), "{error}");
    }
}

#[tokio::test]
async fn an_abandoned_statement_ends_on_the_server_too() {
    let db = Database::new().await;
    let settings = config::Database { statement_timeout: Duration::from_millis(500), ..db.settings.clone() };
    let clock = TestClock::slow();
    let outbox = Store::connect(&settings, &db.url).await.unwrap().outbox;
    drop(clock);
    let ids = Draft::default().accept(&db.outbox, 1).await;
    let mut other = db.sql.begin().await.unwrap();
    sqlx::query("lock table message in access exclusive mode").execute(&mut *other).await.unwrap();
    let error = in_time(outbox.status(&ids, None)).await.unwrap_err();
    assert_eq!(error.database_fault(), Some(FaultKind::TimedOut), "{error}");
    let waiting = "pg_stat_activity where datname = current_database() and wait_event_type = 'Lock'";
    until("none is left that waits for the lock", || async { db.count(waiting).await == 0 }).await;
    other.rollback().await.unwrap();
    let _clock = TestClock::slow();
    assert_eq!(outbox.status(&ids, None).await.unwrap().len(), 1);
}

#[tokio::test]
async fn scans_leave_connections_for_sending() {
    let db = Database::new().await;
    let claimed = super::claimed_one(&db, &Draft::default()).await;
    // The lock makes every scan of the suppression list last until the test ends it.
    let mut lock = db.sql.begin().await.unwrap();
    sqlx::raw_sql("lock table suppression").execute(&mut *lock).await.unwrap();
    let mut scans = tokio::task::JoinSet::new();
    for _ in 0..12 {
        let list = db.store.suppressions.clone();
        scans.spawn(async move { list.list(&Default::default(), &Default::default(), 1).await.map(drop) });
    }
    let waiting = "pg_locks where not granted and relation = 'suppression'::regclass
        and database = (select oid from pg_database where datname = current_database())";
    until("the scans have their connections", || async { db.count(waiting).await >= 3 }).await;

    begin(&db, &claimed).await;
    lock.rollback().await.unwrap();
    assert!(scans.join_all().await.iter().all(Result::is_ok));
}
