//! Fairness between lanes, paused lanes, and the limit for content in memory.

use std::time::Duration;

use postrider_config::DEFAULT_CLIENT;
use postrider_devtools::sandbox::{Inbox, http::Fault};
use postrider_proto::v1::{Attachment, Priority, SendEmailRequest, SetLaneModeRequest, Status};
use postrider_test_support::{
    app::TestApp,
    caller::{WAIT_TIMEOUT, email_to, emails, until},
    setup::Setup,
};
use tonic::Code;

use super::{arrived, gateway};

async fn arrived_at(inbox: &Inbox, address: &str) {
    let arrived = inbox.wait_until(|inbox| !inbox.by_recipient(address).is_empty(), WAIT_TIMEOUT).await;
    arrived.expect("it arrives");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow"]
async fn a_client_that_floods_delays_others_only_by_messages_already_claimed() {
    let gateway = gateway().await;
    let setup = Setup::new().http("gateway", &gateway.url()).set("providers.gateway.concurrency", 2);
    let app = TestApp::start(&setup).await;
    // Creates its lane.
    app.send_as("single", email_to("first@example.net")).await;
    arrived_at(&gateway.inbox(), "first@example.net").await;
    // Nothing is answered until both clients have messages waiting.
    gateway.set_fault(Fault::Hold).unwrap();
    let flood = app.send_all(emails("flood", 150)).await;
    app.send_as("single", email_to("single@example.net")).await;
    let before = gateway.inbox().count();
    gateway.set_fault(Fault::Delay(Duration::from_millis(5))).unwrap();
    arrived_at(&gateway.inbox(), "single@example.net").await;
    let mail = gateway.inbox().by_recipient("single@example.net").remove(0);
    // Twice as many messages are claimed as are sent at a time. The others come while it is claimed.
    assert!(mail.number < before + 60, "{} came before it, {before} before it was accepted", mail.number);
    app.wait_for_all(&flood, Status::SuccessSent).await;
    app.finish().await;
}

fn lane(paused: bool) -> SetLaneModeRequest {
    SetLaneModeRequest {
        chain: "default".into(),
        priority: Priority::Normal.into(),
        client: DEFAULT_CLIENT.into(),
        paused,
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_paused_lane_waits_until_it_is_resumed_and_the_others_do_not() {
    let gateway = gateway().await;
    let setup = Setup::new().http("gateway", &gateway.url());
    let app = TestApp::start(&setup.set("dispatch.poll_shortest", "30s").set("dispatch.poll_longest", "30s")).await;
    let first = app.send(email_to("first@example.net")).await;
    app.wait_for(&first, Status::SuccessSent).await;
    assert!(app.set_lane_mode(lane(true)).await.unwrap());
    // Once the process knows of the pause, messages of the lane do not use the express path either.
    let mut paused = Vec::new();
    for index in 0.. {
        let id = app.send(email_to(&format!("paused-{index}@example.net"))).await;
        let other = format!("other-{index}@example.net");
        app.send_as("other", email_to(&other)).await;
        arrived_at(&gateway.inbox(), &other).await;
        match app.status(&id).await.status() {
            Status::NotYetSent if paused.len() == 5 => break,
            Status::NotYetSent => paused.push(id),
            _ => assert!(paused.is_empty() && index < 100, "it was sent though the lane is paused"),
        }
    }
    assert!(!app.set_lane_mode(lane(false)).await.unwrap());
    app.wait_for_all(&paused, Status::SuccessSent).await;

    let refused = app.set_lane_mode(SetLaneModeRequest { chain: "defualt".into(), ..lane(true) }).await.unwrap_err();
    assert_eq!(refused.code(), Code::InvalidArgument);
    let empty = SetLaneModeRequest { priority: 0, client: String::new(), ..lane(true) };
    assert!(app.set_lane_mode(empty).await.unwrap_err().message().contains("2 violations"));
    until("nothing waits", || async { app.database.count("pending").await == 0 }).await;
    app.finish().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn content_in_memory_stays_within_its_limit() {
    let gateway = gateway().await;
    gateway.set_fault(Fault::Silent).unwrap();
    // With its MIME form, each message takes half of the three quarters that are not kept for small ones.
    let setup = Setup::new().http("gateway", &gateway.url()).set("dispatch.content_bytes", 1024 * 1024);
    let app = TestApp::start(&setup.set("dispatch.drain_limit", "0ms")).await;
    let large = |index: usize| {
        let mut request = email_to(&format!("ada-{index}@example.net"));
        let content = vec![b'x'; 155_000];
        let attachment = Attachment {
            filename: "a.txt".into(),
            content_type: "text/plain".into(),
            content: content.into(),
            ..Default::default()
        };
        request.email.as_mut().unwrap().attachments.push(attachment);
        request
    };
    let ids = app.send_all((0..20).map(large)).await;
    let taken = || async { app.database.count("pending where status = 'IN_PROCESS'").await == 20 };
    until("all are taken", taken).await;
    until("two are sent", || async { gateway.connections() == 2 }).await;
    // Waiting messages keep their leases, and continue when memory is free.
    gateway.set_fault(Fault::Delay(Duration::from_millis(5))).unwrap();
    gateway.cut_connections();
    arrived(&gateway.inbox(), 18).await;
    app.wait_for_all(&ids, Status::SuccessSent).await;
    app.finish().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow"]
async fn a_silent_provider_leaves_send_slots_and_memory_to_other_chains() {
    let (silent, working) = (gateway().await, gateway().await);
    let setup = Setup::new().http("silent", &silent.url()).http("working", &working.url());
    let setup = setup.set("chains.default", vec!["silent"]).set("chains.urgent", vec!["working"]);
    let setup = setup.route("priorities = [\"HIGH\"]", "urgent").set("providers.silent.concurrency", 4);
    let setup = setup.set("providers.silent.timeout", "5m").set("dispatch.concurrency", 16);
    let setup = setup.set("dispatch.attempt_timeout", "10m");
    let app = TestApp::start(&setup.set("dispatch.content_bytes", 1024 * 1024)).await;
    let clients = ["a", "b", "c", "d", "e", "f", "g", "h", "i", "j", "k", "l"];
    // Creates their lanes.
    for client in clients {
        app.send_as(client, email_to("first@example.net")).await;
    }
    let taken = || app.database.count("pending where status = 'IN_PROCESS'");
    for (text_bytes, address) in [(10, "slots@example.net"), (100_000, "memory@example.net")] {
        until("all are sent", || async { app.database.count("pending").await == 0 }).await;
        silent.set_fault(Fault::Silent).unwrap();
        let mut request = SendEmailRequest { idempotency_key: String::new(), ..email_to("backlog@example.net") };
        request.email.as_mut().unwrap().text = "x".repeat(text_bytes);
        app.send_all(vec![request; 20]).await;
        until("the provider has all that it takes", || async { taken().await >= 8 }).await;
        for client in clients {
            app.send_as(client, email_to(address)).await;
        }
        app.send(SendEmailRequest { priority: Priority::High.into(), ..email_to(address) }).await;
        arrived_at(&working.inbox(), address).await;
        assert!(taken().await >= 8, "the other messages still wait");
        silent.set_fault(Fault::Delay(Duration::ZERO)).unwrap();
        silent.cut_connections();
    }
    until("all are sent", || async { app.database.count("pending").await == 0 }).await;
    app.finish().await;
}
