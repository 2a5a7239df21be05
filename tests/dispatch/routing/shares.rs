//! Providers that share a position: the same choice each time, the others next in line.

use std::collections::BTreeMap;

use postrider_devtools::sandbox::http::Fault;
use postrider_proto::v1::Status;
use postrider_test_support::{
    app::TestApp,
    caller::{email_to, emails, history, until},
    setup::Setup,
};

use super::{gateway, status, taken_by};

/// Long enough for a busy machine: a reclaimed message would have an additional attempt.
const LEASE: &str = "5m";

#[tokio::test]
#[ignore = "slow"]
async fn providers_that_share_a_position_follow_each_other_in_the_same_order_each_time() {
    let (east, west, backup) = (gateway("east").await, gateway("west").await, gateway("backup").await);
    let setup = Setup::new().http("east", &east.url()).http("west", &west.url()).http("backup", &backup.url());
    let setup = setup.set("dispatch.lease", LEASE);
    let app = TestApp::start(&setup.default_chain("[{ east = 1, west = 1 }, \"backup\"]")).await;
    app.database.postpone_retries().await;
    for sink in [&east, &west, &backup] {
        sink.set_fault(status(503)).unwrap();
    }
    // After the first email all three are failing, so none is preferred because it has not failed yet.
    let mut ids = vec![app.send(email_to("first@example.net")).await];
    app.wait_for(&ids[0], Status::RequiredResend).await;
    ids.extend(app.send_all(emails("down", 19)).await);
    for _ in 0..2 {
        app.wait_for_all(&ids, Status::RequiredResend).await;
        let attempts = app.database.count("event").await;
        app.database.end_retry_delays().await;
        until("each has had another round", || async { app.database.count("event").await == attempts + 60 }).await;
    }
    let mut lines: BTreeMap<Vec<String>, u32> = BTreeMap::new();
    for status in app.wait_for_all(&ids, Status::RequiredResend).await {
        let asked: Vec<String> = status.events.iter().map(|event| event.provider.clone()).collect();
        let (first, rest) = asked.split_at(3);
        assert_eq!(rest, [first, first].concat(), "another order at another try: {:?}", history(&status));
        assert_eq!(first[2], "backup");
        *lines.entry(first.to_vec()).or_default() += 1;
    }
    assert_eq!(lines.len(), 2, "each of the two is first for some: {lines:?}");

    west.set_fault(Fault::None).unwrap();
    for index in 0..20 {
        let id = app.send(email_to(&format!("up-{index}@example.net"))).await;
        let status = app.wait_for(&id, Status::SuccessSent).await;
        assert_eq!((status.rounds, taken_by(&status)), (1, "west".to_owned()));
    }
    app.finish().await;
}
