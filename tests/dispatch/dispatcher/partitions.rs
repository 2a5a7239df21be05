//! Daily partitions that run short or are missing.

use std::sync::Arc;

use postrider_test_support::{
    app::TestApp,
    caller::{email_to, until},
    postgres::Database,
    process::Process,
    setup::Setup,
    web::WebPort,
};
use serde_json::json;
use time::{Duration, OffsetDateTime, macros::format_description};
use tonic::Code;

const EMAIL: &str = "postrider.v1.EmailService";
const DAYS_AHEAD: &str = "postrider.outbox.days_ahead";

fn setup(roles: &[&str]) -> Setup {
    Setup::new()
        .http("nobody", "http://127.0.0.1:1/")
        .set("process.roles", json!(roles))
        .set("retention.interval", "100ms")
}

/// The date in that many days, as in the names of partitions.
async fn day(database: &Database, days: i64) -> String {
    let now: OffsetDateTime = database.scalar("select now()").await;
    (now + Duration::days(days)).format(format_description!("[year][month][day]")).unwrap()
}

async fn drop_day(database: &Database, day: &str) {
    database.execute(&format!("drop table message_{day}, event_{day}")).await;
}

#[tokio::test]
async fn a_shortage_of_partitions_is_reported_before_messages_are_refused() {
    let database = Database::new().await;
    drop_day(&database, &day(&database, 2).await).await;
    // No process creates partitions.
    let setup = setup(&["api"]);
    let process = Process::start_as_is(&database, &setup).await;
    let told = process.wrote("there are tables for only a few days ahead").await;
    assert!(told.contains("\"days_ahead\":1") && told.contains("WARN"), "{told}");
    assert!(process.is_serving(EMAIL).await && process.is_ready().await && !process.is_serving(DAYS_AHEAD).await);
    process.send(email_to("ada@example.net")).await;

    database.outbox.create_partitions(3).await.unwrap();
    until("it is well", || async { process.is_serving(DAYS_AHEAD).await }).await;
    let told = process.wrote("there are enough tables ahead again").await;
    // It may have checked while the last partition was being dropped or created.
    assert!(["2", "3"].iter().any(|days| told.contains(&format!("\"days_ahead\":{days}"))), "{told}");
    assert_eq!(process.log().matches("few days ahead").count(), 1);
    process.finish().await;
}

#[tokio::test]
async fn a_partition_that_all_processes_lack_leaves_them_ready() {
    let database = Database::new().await;
    // No process creates partitions.
    let process = Process::start_as_is(&database, &setup(&["api"]).set("web.listen", "127.0.0.1:0")).await;
    let web = WebPort::of(&process).await;
    drop_day(&database, &day(&database, 0).await).await;
    until("it says so", || async { web.get("/readyz").await.1.contains("no table for today") }).await;
    assert_eq!(web.get("/readyz").await.0, 200);
    process.finish().await;
}

#[tokio::test]
async fn without_a_partition_for_today_the_email_service_is_not_serving() {
    let database = Arc::new(Database::new().await);
    let today = day(&database, 0).await;
    drop_day(&database, &today).await;
    // Another table has the name of the partition.
    database.execute(&format!("create table message_{today} (of_somebody_else integer)")).await;
    let app = TestApp::start_on(database.clone(), &setup(&["api", "dispatch", "maintain"])).await;
    until("it says so", || async { !app.is_serving(EMAIL).await }).await;
    assert!(app.is_ready().await && app.is_serving("postrider.v1.OperatorService").await, "the other services work");
    let refused = app.try_send(email_to("ada@example.net")).await.unwrap_err();
    assert_ne!(refused.code(), Code::InvalidArgument, "the message is valid");

    database.execute(&format!("drop table message_{today}")).await;
    until("it is well", || async { app.is_serving(EMAIL).await }).await;
    app.send(email_to("ada@example.net")).await;
    app.finish().await;
}
