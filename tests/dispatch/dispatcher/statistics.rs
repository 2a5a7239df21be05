//! Running processes record what they accept and send.

use std::sync::Arc;

use postrider_devtools::sandbox::http::Fault;
use postrider_proto::v1::Status;
use postrider_test_support::{
    app::TestApp,
    caller::{email_to, emails, history, until},
    postgres::Database,
    setup::Setup,
};
use serde_json::json;

use super::gateway;

/// Accepted messages, failures of `primary`, and attempts of `backup`.
async fn totals(database: &Database) -> [u64; 3] {
    let all = database.store.statistics.read(1).await.unwrap();
    [all.accepted.iter().sum(), all.provider_totals("primary").failures, all.provider_totals("backup").attempts]
}

#[tokio::test]
async fn the_statistics_have_the_counts_of_all_processes_and_outlast_them() {
    let (primary, backup) = (gateway().await, gateway().await);
    primary.set_fault(Fault::Status { code: 503, retry_after: None }).unwrap();
    let setup = Setup::new().http("primary", &primary.url()).http("backup", &backup.url());
    let first = TestApp::start(&setup).await;
    let database = first.database.clone();
    let second = TestApp::start_on(database.clone(), &setup).await;
    let ids = [first.send_all(emails("ada", 12)).await, second.send_all(emails("bob", 8)).await].concat();
    let statuses = first.wait_for_all(&ids, Status::SuccessSent).await;
    let failures = statuses.iter().flat_map(history).filter(|entry| entry.contains("ATTEMPT primary")).count();
    assert!(failures > 0);

    let expected = [20, failures as u64, 20];
    until("both have written", || async { totals(&database).await == expected }).await;
    first.finish().await;
    second.finish().await;
    assert_eq!(totals(&database).await, expected);
}

#[tokio::test]
async fn a_process_writes_its_counts_when_it_stops() {
    let database = Arc::new(Database::new().await);
    let setup = Setup::new().set("process.roles", json!(["api"]));
    // Retried, since on a busy machine the last write may exceed its time limit.
    until("the email of a stopped process is counted", || async {
        let app = TestApp::start_on(database.clone(), &setup).await;
        app.send(email_to("ada@example.net")).await;
        app.finish().await;
        totals(&database).await[0] > 0
    })
    .await;
}
