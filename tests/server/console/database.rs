//! The console while the database is slow or read-only. Locks make statements wait at a known point.

use std::time::{Duration, Instant};

use postrider_test_support::{
    caller::{emails, until},
    own_server::own_server,
    postgres::Database,
    visitor::Visitor,
};
use reqwest::Method;
use sqlx::{AssertSqlSafe, Postgres, Transaction};

use super::{KEY, System};

/// Blocks all statements on a table until the transaction is dropped.
async fn lock(system: &System, table: &str) -> Transaction<'static, Postgres> {
    let mut lock = system.app.database.sql.begin().await.unwrap();
    sqlx::query(AssertSqlSafe(format!("lock table {table}"))).execute(&mut *lock).await.unwrap();
    lock
}

/// How many statements that contain the text wait for a lock.
async fn blocked(system: &System, text: &str) -> i64 {
    let waiting = "pg_stat_activity where datname = current_database() and wait_event_type = 'Lock'";
    system.count(&format!("{waiting} and query like '%{text}%'")).await
}

/// Makes a request, and closes its connection as soon as a statement with that text waits for a lock.
async fn abandon(system: &System, request: reqwest::RequestBuilder, text: &str) {
    tokio::select! {
        answer = request.send() => panic!("the request did not wait: {answer:?}"),
        () = until(text, || async { blocked(system, text).await > 0 }) => {}
    }
}

#[tokio::test]
async fn an_action_outlasts_the_browser_and_changes_no_more_messages_than_were_confirmed() {
    let system = System::start().await;
    let (visitor, database) = (Visitor::signed_in(&system.app, KEY).await, &system.app.database);
    for (page, result) in [("retry", "2 retried"), ("cancel", "2 canceled")] {
        let ids = system.failed(page, emails(page, 3)).await;
        let set_provider = |name| format!("update pending set last_provider = '{name}' where id = '{}'", ids[0]);
        database.execute(&set_provider("backup")).await;
        let form = visitor.get(&format!("{page}?all=1&client={page}&provider=primary")).await.hidden_fields();

        // The entry is written after the second count, and before the first change.
        let audit_log = lock(&system, "audit_log").await;
        abandon(&system, visitor.form(page, &form), "insert into audit_log").await;
        database.execute(&set_provider("primary")).await;
        drop(audit_log);
        let ended = format!("audit_log where action ilike '{page}%' and result is not null");
        until("the action ends", || async { system.count(&ended).await == 1 }).await;
        assert_eq!(database.scalar::<String>("select result from audit_log order by id desc limit 1").await, result);
        assert_eq!(
            system.count(&format!("outbox where client = '{page}' and status = 'FAILED_NOT_RETRYABLE'")).await,
            1
        );
    }
    system.app.finish().await;
}

#[tokio::test]
async fn reloading_a_slow_count_takes_no_further_connection() {
    let system = System::start().await;
    system.failed("shop", emails("ada", 1)).await;
    let visitor = Visitor::signed_in(&system.app, KEY).await;
    let (messages, count) = (lock(&system, "message").await, "Returns the newest messages in a range");
    abandon(&system, visitor.request(Method::GET, "cancel?all=1"), count).await;
    for _ in 0..3 {
        let reload = visitor.request(Method::GET, "cancel?all=1").timeout(Duration::from_millis(300));
        assert!(reload.send().await.is_err_and(|error| error.is_timeout()));
    }
    assert_eq!(blocked(&system, count).await, 1);
    drop(messages);
    visitor.get("retry?all=1").await.assert(200, "Retry 1 message?");
    system.app.finish().await;
}

#[tokio::test]
async fn a_large_backlog_is_counted_again_after_an_action() {
    let system = System::start().await;
    system.failed("shop", emails("a", 1)).await;
    let database = &system.app.database;
    let fill = "insert into pending (id, failed_at, give_up_at, lane, status, hold)
        select gen_random_uuid(), now(), now(), lane, status, false from pending, generate_series(1, 10000)";
    database.execute(fill).await;
    let visitor = Visitor::signed_in(&system.app, KEY).await;
    visitor.get("lanes").await.assert(200, "10,001");
    database.execute("delete from pending where attempts = 0").await;

    visitor.post("add-suppression", "address=a@example.org").await;
    let began = Instant::now();
    let is_outdated = visitor.get("lanes").await.text().contains("10,001");
    // On a busy machine, a page stops waiting for the count after 2 seconds.
    assert!(!is_outdated || began.elapsed() > Duration::from_secs(2));
    system.app.finish().await;
}

#[tokio::test]
#[ignore = "slow"]
async fn a_session_can_read_while_the_database_is_read_only() {
    let server = own_server().await;
    let system = System::start_on(Database::on(&server).await, |setup| setup).await;
    let ids = system.failed("shop", emails("ada", 1)).await;
    let (visitor, database) = (Visitor::signed_in(&system.app, KEY).await, &system.app.database);
    let set_read_only = async |value: &str| {
        database.execute(&format!("alter system set default_transaction_read_only = {value}")).await;
        database.execute("select pg_reload_conf()").await;
    };
    let is_reported = async || visitor.get("").await.text().contains("Needs attention The database is read-only");
    set_read_only("on").await;
    until("the overview reports it", || async { is_reported().await }).await;
    visitor.get(&format!("message?id={}", ids[0])).await.assert(200, "Subject Invoice");
    let refusal = visitor.post("retry", "all=1").await;
    refusal.assert(503, "The database is read-only");
    assert_eq!(refusal.header("refresh"), "", "the error page of a form stays");
    Visitor::new(&system.app).await.post("sign-in", &format!("key={KEY}")).await.assert(503, "is read-only");

    set_read_only("off").await;
    until("it is writable", || async { !is_reported().await }).await;
    assert_eq!(system.count("event where kind = 'RETRIED'").await, 0);
    system.app.finish().await;
}
