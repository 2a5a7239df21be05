//! Two processes on one database.

use std::time::Duration;

use postrider_devtools::sandbox::http::Fault;
use postrider_proto::v1::Status;
use postrider_test_support::{
    caller::{emails, history},
    postgres::Database,
    process::Process,
    setup::Setup,
};

use super::gateway;

#[tokio::test]
async fn two_processes_share_the_work_and_each_message_is_sent_once() {
    let (database, gateway) = (Database::new().await, gateway().await);
    gateway.set_fault(Fault::Delay(Duration::from_millis(5))).unwrap();
    let setup = Setup::new().http("gateway", &gateway.url());
    // Low limits, so that neither can do all the work.
    let setup = setup.set("dispatch.concurrency", 8).set("dispatch.claim_size", 4);
    let setup = setup.set("telemetry.log_level", "info,postrider::dispatch=debug");
    let (one, other) = tokio::join!(Process::start(&database, &setup), Process::start(&database, &setup));
    let (some, more) = tokio::join!(one.send_all(emails("some", 120)), other.send_all(emails("more", 120)));

    // Each process is asked about messages that the other accepted.
    let (some, more) =
        tokio::join!(other.wait_for_all(&some, Status::SuccessSent), one.wait_for_all(&more, Status::SuccessSent));
    for status in some.iter().chain(&more) {
        assert_eq!(history(status), ["1 ATTEMPT gateway ACCEPTED"]);
    }
    let counts = gateway.inbox().counts();
    assert_eq!((counts.mails, counts.recipients, counts.duplicates), (240, 240, 0));
    let settled = |process: &Process| process.log().matches("\"settled\"").count();
    let (by_one, by_other) = (settled(&one), settled(&other));
    assert!(by_one > 0 && by_other > 0, "one did nothing: {by_one} and {by_other}");
    one.finish().await;
    other.finish().await;
}

#[tokio::test]
#[ignore = "slow"]
async fn a_process_at_its_limit_continues_with_waiting_messages() {
    let (database, gateway) = (Database::new().await, gateway().await);
    gateway.set_fault(Fault::Delay(Duration::from_millis(20))).unwrap();
    // The provider takes more at a time than the process does, and the process polls too rarely for a test.
    let setup = Setup::new().http("gateway", &gateway.url()).set("dispatch.concurrency", 2);
    let setup = setup.set("dispatch.express", false).set("dispatch.poll_longest", "10m");
    let process = Process::start(&database, &setup).await;
    let ids = process.send_all(emails("some", 60)).await;
    process.wait_for_all(&ids, Status::SuccessSent).await;
    process.finish().await;
}
