//! A restore under a running process, which remembers lanes that the backup lacks.

use postrider_devtools::sandbox::http::{HttpOptions, HttpServer};
use postrider_proto::v1::{SendEmailRequest, Status};
use postrider_test_support::{
    caller::{email_to, until},
    postgres::Database,
    process::Process,
    setup::Setup,
};

/// No connection is closed, as behind a pooler.
const RESTORE: &str = "delete from pending; delete from lane; alter table lane alter id restart";

/// An email without a key is stored by another statement than one with a key.
fn with_and_without_key() -> [SendEmailRequest; 2] {
    [email_to("ada@example.org"), SendEmailRequest { idempotency_key: String::new(), ..email_to("bob@example.org") }]
}

/// Starts a process that sends nothing, and remembers one lane.
async fn start_api(database: &Database, gateway: &HttpServer) -> Process {
    let setup = Setup::new().http("gateway", &gateway.url()).set("process.roles", vec!["api"]);
    let api = Process::start(database, &setup).await;
    api.send(email_to("first@example.org")).await;
    api
}

#[tokio::test]
async fn emails_leave_after_a_restore_has_removed_their_lane() {
    let database = Database::new().await;
    let gateway = HttpServer::start(HttpOptions::default()).await.unwrap();
    let api = start_api(&database, &gateway).await;
    let sender = Process::start(&database, &Setup::new().http("gateway", &gateway.url())).await;
    until("the first email is sent", || async { database.count("pending").await == 0 }).await;

    for request in with_and_without_key() {
        database.execute(RESTORE).await;
        let id = api.send(request).await;
        assert_eq!(database.count("lane").await, 1);
        api.wait_for(&id, Status::SuccessSent).await;
    }
    assert_eq!(gateway.inbox().count(), 3);
    tokio::join!(api.finish(), sender.finish());
}

#[tokio::test]
async fn an_email_does_not_join_the_lane_that_has_taken_the_id_of_its_own() {
    let gateway = HttpServer::start(HttpOptions::default()).await.unwrap();
    for request in with_and_without_key() {
        let database = Database::new().await;
        let api = start_api(&database, &gateway).await;
        database.execute(RESTORE).await;
        database.execute("insert into lane (chain, priority, client) values ('default', 'NORMAL', 'other')").await;

        api.send(request).await;
        assert_eq!(database.count("pending join lane on lane.id = pending.lane where client <> 'other'").await, 1);
        api.finish().await;
    }
}

#[tokio::test]
async fn a_lane_that_the_backup_has_is_still_used_and_stays_paused() {
    let database = Database::new().await;
    let gateway = HttpServer::start(HttpOptions::default()).await.unwrap();
    let api = start_api(&database, &gateway).await;
    database.execute("delete from pending; update lane set paused = true").await;

    for request in with_and_without_key() {
        api.send(request).await;
    }
    assert_eq!(database.count("pending join lane on lane.id = pending.lane where paused").await, 2);
    api.finish().await;
}
