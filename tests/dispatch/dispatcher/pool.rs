//! Shared resources that a process holds: database connections and parts of quotas.

use std::time::Duration;

use futures_util::future::join_all;
use postrider_config::KeyHash;
use postrider_devtools::sandbox::http::Fault;
use postrider_proto::v1::{BatchGetStatusRequest, Status, email_service_client::EmailServiceClient};
use postrider_test_support::{
    app::TestApp,
    caller::{email_to, emails, until},
    setup::Setup,
};
use serde_json::json;
use tokio::time::timeout;
use tonic::{Request, metadata::MetadataValue};

use super::gateway;

const OURS: &str = "pg_stat_activity where datname = current_database() and application_name = 'postrider'";

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_provider_that_does_not_respond_blocks_no_connection_and_no_call() {
    let gateway = gateway().await;
    gateway.set_fault(Fault::Silent).unwrap();
    let setup = Setup::new().http("gateway", &gateway.url()).set("dispatch.concurrency", 100);
    let setup = setup.set("database.max_connections", 2).set("dispatch.drain_limit", "0ms");
    let app = TestApp::start(&setup).await;
    // The test's own connections must not be taken for the service's.
    app.database.store.close().await;
    let held = app.send_all(emails("held", 100)).await;
    until("a hundred sends are held", || async { gateway.connections() == 100 }).await;

    let promptly = Duration::from_secs(20);
    for (index, id) in held.iter().take(20).enumerate() {
        let call = async {
            let more = app.send(email_to(&format!("more-{index}@example.net"))).await;
            app.status(&more).await;
            app.status(id).await
        };
        let status = timeout(promptly, call).await.expect("answered while the provider is silent");
        assert_eq!(
            (status.status(), status.waiting_for.as_str()),
            (Status::InProcess, "the answer of provider gateway")
        );
        let ours = app.database.count(OURS).await;
        assert!(ours <= 2, "{ours} connections");
        // Periodic jobs have short transactions.
        let in_transaction = format!("{OURS} and state like 'idle in transaction%'");
        until("no transaction is open", || async { app.database.count(&in_transaction).await == 0 }).await;
    }
    assert_eq!(gateway.connections(), 100, "no more than there are permits for");
    app.finish().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow"]
async fn an_idle_process_releases_connections_and_quota() {
    let gateway = gateway().await;
    let setup = Setup::new().http("gateway", &gateway.url()).set("database.max_connections", 20);
    let setup = setup.set("dispatch.poll_longest", "5s").set("clients.billing.messages_per_day", 64_000);
    let setup = setup.set("clients.billing.keys", json!([KeyHash::from_key(b"k3y").to_string()]));
    let app = TestApp::start(&setup).await;
    app.database.store.close().await;
    let connect = async || EmailServiceClient::connect(app.url().to_owned()).await.unwrap();
    let send = async |address: String| {
        connect().await.send_email(with_key(email_to(&address))).await.unwrap().into_inner().message_id
    };
    let ids = join_all((0..100).map(|index| send(format!("ada-{index}@example.net")))).await;
    let taken = "select taken from client_quota";
    assert!(app.database.scalar::<i64>(taken).await >= 500);
    until("all are sent", || async { gateway.inbox().count() == 100 }).await;
    // Each call that waits for the lock needs a connection of its own. Calls of `GetStatus` would share one.
    let mut lock = app.database.sql.begin().await.unwrap();
    sqlx::raw_sql("lock table message").execute(&mut *lock).await.unwrap();
    let unlock = async {
        until("more connections are opened", || async { app.database.count(OURS).await > 5 }).await;
        lock.rollback().await.unwrap();
    };
    let read = |id: &String| {
        let request = with_key(BatchGetStatusRequest { message_ids: vec![id.clone()] });
        async { connect().await.batch_get_status(request).await.unwrap() }
    };
    tokio::join!(join_all(ids[..8].iter().map(read)), unlock);

    until("quota is given back", || async { app.database.scalar::<i64>(taken).await == 100 }).await;
    until("connections are given back", || async { app.database.count(OURS).await <= 3 }).await;
    send("late@example.net".to_owned()).await;
    assert!(app.database.scalar::<i64>(taken).await >= 500);
    let database = app.database.clone();
    app.finish().await;
    assert_eq!(database.scalar::<i64>(taken).await, 101, "a process that ends keeps nothing");
}

fn with_key<T>(message: T) -> Request<T> {
    let mut request = Request::new(message);
    request.metadata_mut().insert("authorization", MetadataValue::from_static("Bearer k3y"));
    request
}
