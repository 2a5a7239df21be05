//! Processes that notify each other of accepted messages, and those that cannot.

use std::{sync::Arc, time::Duration};

use postrider_proto::v1::Status;
use postrider_test_support::{
    app::TestApp,
    caller::{email_to, until},
    postgres::Database,
    setup::Setup,
};
use serde_json::json;
use tokio::time::Instant;

use super::gateway;

/// A process that only accepts, and one that only sends, which polls too rarely for a test.
async fn pair(database: &Arc<Database>, gateway_url: &str, change: impl Fn(Setup) -> Setup) -> (TestApp, TestApp) {
    let setup = || change(Setup::new().set("dispatch.poll_shortest", "50s").set("dispatch.poll_longest", "60s"));
    let sending = setup().set("process.roles", json!(["dispatch", "maintain"])).http("gateway", gateway_url);
    let dispatch = TestApp::start_on(database.clone(), &sending).await;
    until("it is there", || async { database.count("dispatcher").await == 1 }).await;
    let accepting = setup().set("process.roles", json!(["api"]));
    let api = TestApp::start_on(database.clone(), &accepting).await;
    until("both are there", || async { database.count("dispatcher").await == 2 }).await;
    (api, dispatch)
}

async fn listeners(database: &Database) -> Vec<i32> {
    sqlx::query_scalar(
        "select pid from pg_stat_activity
        where datname = current_database() and application_name = 'postrider listener' and state = 'idle'",
    )
    .fetch_all(&database.sql)
    .await
    .unwrap()
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_process_is_notified_of_messages_that_another_accepted_also_after_it_reconnected() {
    let (database, gateway) = (Arc::new(Database::new().await), gateway().await);
    let (api, dispatch) = pair(&database, &gateway.url(), |setup| setup).await;
    until("both listen", || async { listeners(&database).await.len() == 2 }).await;
    let began = Instant::now();
    for index in 0..5 {
        let id = api.send(email_to(&format!("ada-{index}@example.net"))).await;
        api.wait_for(&id, Status::SuccessSent).await;
    }

    let lost = listeners(&database).await;
    for pid in &lost {
        database.execute(&format!("select pg_terminate_backend({pid})")).await;
    }
    let id = api.send(email_to("meanwhile@example.net")).await;
    api.wait_for(&id, Status::SuccessSent).await;
    let again = || async { listeners(&database).await.iter().filter(|pid| !lost.contains(pid)).count() };
    until("both listen again", || async { again().await == 2 }).await;
    let id = api.send(email_to("afterwards@example.net")).await;
    api.wait_for(&id, Status::SuccessSent).await;
    assert!(began.elapsed() < Duration::from_secs(20), "{:?}", began.elapsed());

    api.finish().await;
    dispatch.finish().await;
    let there = "dispatcher where seen_at > now() - interval '30 seconds'";
    assert_eq!(database.count(there).await, 0, "a process that stops signs off");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow"]
async fn behind_a_transaction_pooler_polling_is_enough() {
    let (database, gateway) = (Arc::new(Database::new().await), gateway().await);
    let by_transaction = |setup: Setup| {
        let setup = setup.set("database.pooling", "transaction");
        setup.set("dispatch.poll_shortest", "20ms").set("dispatch.poll_longest", "200ms")
    };
    let (api, dispatch) = pair(&database, &gateway.url(), by_transaction).await;
    for index in 0..5 {
        let id = api.send(email_to(&format!("ada-{index}@example.net"))).await;
        api.wait_for(&id, Status::SuccessSent).await;
    }
    assert!(listeners(&database).await.is_empty());
    api.finish().await;
    dispatch.finish().await;
}
