//! While no provider is available, messages wait without using rounds, and continue by themselves.

use postrider_proto::v1::Status;
use postrider_test_support::{
    app::TestApp,
    caller::{emails, history},
    http_peer::{Behaviour, HttpPeer, response},
    setup::Setup,
};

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
