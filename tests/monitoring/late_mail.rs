//! The gauge of the longest wait shows an outage, in which no email is due for long.

use postrider_devtools::sandbox::http::{Fault, HttpOptions, HttpServer};
use postrider_proto::v1::Status;
use postrider_test_support::{
    caller::{email_to, until},
    postgres::Database,
    process::Process,
    setup::Setup,
    web::WebPort,
};

const GAUGE: &str = "postrider_outbox_oldest_waiting_seconds";

#[tokio::test]
#[ignore = "slow"]
async fn mail_is_late_while_both_providers_are_down_unless_its_lane_is_paused() {
    let database = Database::new().await;
    database.set_clock("2041-02-26 10:00").await;
    let gateway = HttpServer::start(HttpOptions::default()).await.unwrap();
    gateway.set_fault(Fault::Status { code: 503, retry_after: None }).unwrap();
    let setup = Setup::defaults().http("main", &gateway.url()).http("backup", &gateway.url());
    // The process soon follows a moved clock, and counts as often.
    let setup = setup.set("retention.interval", "1s").set("web.listen", "127.0.0.1:0");
    let process = Process::start(&database, &setup).await;
    let web = WebPort::of(&process).await;
    process.wait_for(&process.send(email_to("ada@example.net")).await, Status::RequiredResend).await;
    until("the gauge is exported", || async { !web.metrics().await.series(GAUGE).is_empty() }).await;
    let wait = async |priority| web.metrics().await.value(GAUGE, &[("priority", priority)]);

    database.set_clock("2041-02-26 10:10").await;
    until("the email is nine minutes late", || async { wait("NORMAL").await >= 540.0 }).await;
    assert_eq!([wait("HIGH").await, wait("BULK").await], [0.0; 2]);

    database.execute("update lane set paused = true").await;
    until("a paused email is not late", || async { wait("NORMAL").await == 0.0 }).await;
    process.finish().await;
}
