//! While no provider is available, messages wait without using rounds, and continue by themselves.

use postrider_devtools::sandbox::http;
use postrider_proto::v1::Status;
use postrider_test_support::{
    app::TestApp,
    caller::{email_to, emails, history},
    http_peer::{Behaviour, HttpPeer, response},
    setup::Setup,
};

use super::gateway;

#[tokio::test]
#[ignore = "slow"]
async fn behind_an_open_circuit_messages_wait_without_using_rounds() {
    let down = Behaviour::Answer(response(503, "", ""));
    let well = Behaviour::Answer(response(200, "content-type: application/json\r\n", r#"{"id":"g-1"}"#));
    let mut gateway = HttpPeer::start(&[down.clone(), down.clone(), down, well]).await;
    let setup = Setup::new().http("gateway", &gateway.url()).set("retry.pause", "2s");
    let setup = setup.set("providers.gateway.breaker.min_calls", 3).set("providers.gateway.breaker.open_for", "5s");
    let app = TestApp::start(&setup).await;
    let broke = app.send_all(emails("broke", 3)).await;
    for _ in &broke {
        gateway.request().await;
    }
    for id in &broke {
        app.wait(id, |status| status.waiting_for.starts_with("provider gateway is failing")).await;
    }

    let waiting = app.send_all(emails("waiting", 20)).await;
    for id in &waiting {
        let status = app.status(id).await;
        assert_eq!((status.status(), status.rounds, status.events.len()), (Status::NotYetSent, 0, 0));
        assert!(status.waiting_for.starts_with("provider gateway is failing"), "{}", status.waiting_for);
    }
    assert!(gateway.is_quiet(), "the gateway was asked though its circuit is open");

    for status in app.wait_for_all(&waiting, Status::SuccessSent).await {
        assert_eq!((status.rounds, history(&status)), (1, vec!["1 ATTEMPT gateway ACCEPTED".into()]));
    }
    for status in app.wait_for_all(&broke, Status::SuccessSent).await {
        // A message that finds the circuit open after its attempt has not used the round.
        let again = format!("{} ATTEMPT gateway ACCEPTED", status.rounds);
        assert_eq!(history(&status), ["1 ATTEMPT gateway UNAVAILABLE", &again]);
        assert!((1..=2).contains(&status.rounds), "{}", status.rounds);
    }
    app.finish().await;
}

/// Starts a service, and opens the circuit of its first provider for that long.
async fn with_open_circuit(first: &http::HttpServer, second: &http::HttpServer, open_for: &str) -> TestApp {
    let setup = Setup::new().http("first", &first.url()).http("second", &second.url());
    let setup = setup.set("providers.first.breaker.min_calls", 2).set("providers.first.breaker.open_for", open_for);
    let app = TestApp::start(&setup).await;
    first.set_fault(http::Fault::Status { code: 503, retry_after: None }).unwrap();
    let ids = app.send_all(emails("broke", 2)).await;
    app.wait_for_all(&ids, Status::SuccessSent).await;
    app
}

#[tokio::test]
async fn a_provider_with_an_open_circuit_is_skipped_and_the_circuit_closes_by_itself() {
    let first = gateway("first").await;
    let second = gateway("second").await;
    let app = with_open_circuit(&first, &second, "1h").await;
    let id = app.send(email_to("meanwhile@example.net")).await;
    let status = app.wait_for(&id, Status::SuccessSent).await;
    assert_eq!(history(&status), ["1 ATTEMPT second ACCEPTED"]);
    app.finish().await;

    let app = with_open_circuit(&first, &second, "500ms").await;
    first.set_fault(http::Fault::None).unwrap();
    for index in 0.. {
        let id = app.send(email_to(&format!("later-{index}@example.net"))).await;
        app.wait_for(&id, Status::SuccessSent).await;
        if first.inbox().count() >= 3 {
            break;
        }
        assert!(index < 10_000, "the circuit never closes");
    }
    app.finish().await;
}
