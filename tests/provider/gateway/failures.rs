//! Outcomes without a response.

use postrider_test_support::port::ReservedPort;

use super::*;

#[tokio::test]
async fn trickling_headers_are_ended_by_the_timeout() {
    let outcome = outcome_at_the_timeout(Behaviour::Trickle("HTTP/1.1 200 OK\r\nx-slow:".to_owned())).await;
    assert_outcome(&outcome, OutcomeClass::OutcomeUnknown, OutcomeScope::Connection, "timeout", FAILING);
}

#[tokio::test]
async fn a_connection_lost_after_the_request_has_an_unknown_outcome() {
    let cut_short = "HTTP/1.1 200 OK\r\ncontent-length: 100\r\n\r\n{\"id\":";
    let table = [("", "connection_lost"), ("220 mx.example ESMTP\r\n", "connection_lost"), (cut_short, "200")];
    for (answer, code) in table {
        let outcome = outcome_of(Behaviour::AnswerAndClose(answer.to_owned()), message()).await;
        assert_outcome(&outcome, OutcomeClass::OutcomeUnknown, OutcomeScope::Connection, code, FAILING);
    }
}

#[tokio::test]
async fn a_reset_within_a_request_that_was_written_whole_has_an_unknown_outcome() {
    let outcome = outcome_of(Behaviour::ResetAfter(100), bare(UnknownOutcome::Hold)).await;
    assert_outcome(&outcome, OutcomeClass::OutcomeUnknown, OutcomeScope::Connection, "connection_lost", FAILING);
}

#[tokio::test]
async fn a_timeout_has_an_unknown_outcome() {
    for behaviour in [Behaviour::Silent, Behaviour::StopReading] {
        let outcome = outcome_at_the_timeout(behaviour).await;
        assert_outcome(&outcome, OutcomeClass::OutcomeUnknown, OutcomeScope::Connection, "timeout", FAILING);
    }
}

#[tokio::test]
async fn the_deadline_can_end_a_send_before_the_configured_timeout() {
    let _clock = TestClock::without_stalls();
    let peer = HttpPeer::start(&[Behaviour::Silent]).await;
    let provider = provider(&peer.url());
    let started = Instant::now();
    let soon = SendRequest { deadline: started + Duration::from_secs(1), ..send_request(message(), &[0]) };
    let outcome = provider.send(soon).await;
    assert_outcome(&outcome, OutcomeClass::OutcomeUnknown, OutcomeScope::Connection, "timeout", FAILING);
    assert!(started.elapsed() < Duration::from_secs(5), "took {:?}", started.elapsed());
}

#[tokio::test]
async fn after_the_deadline_no_request_is_sent() {
    let mut peer = HttpPeer::start(&[Behaviour::Answer(response(200, "", ""))]).await;
    let provider = provider(&peer.url());
    let [first, late, next] = [message(), message(), message()];
    let keys = [first.id.to_string(), next.id.to_string()];
    provider.send(send_request(first, &[0])).await;
    let outcome = provider.send(SendRequest { deadline: Instant::now(), ..send_request(late, &[0]) }).await;
    assert_outcome(&outcome, OutcomeClass::Unavailable, OutcomeScope::Provider, "deadline", ProviderSignal::Neutral);
    provider.send(send_request(next, &[0])).await;

    for (key, connection) in keys.iter().zip([0, 0]) {
        let request = peer.request().await;
        assert_eq!(request.header("idempotency-key"), Some(key.as_str()));
        assert_eq!(request.connection, connection, "the late one cost a connection");
    }
}

#[tokio::test]
async fn without_a_connection_the_email_was_definitely_not_sent() {
    let closed = ReservedPort::any();
    let hold = || send_request(bare(UnknownOutcome::Hold), &[0]);
    let outcome = provider(&format!("http://{}/", closed.address)).send(hold()).await;
    assert_outcome(&outcome, OutcomeClass::Unavailable, OutcomeScope::Provider, "connect", FAILING);

    // A label of more than 63 bytes: the resolver refuses it without a query.
    let nowhere = format!("http://{}.example/", "a".repeat(64));
    let outcome = provider(&nowhere).send(hold()).await;
    assert_outcome(&outcome, OutcomeClass::Unavailable, OutcomeScope::Provider, "dns", FAILING);
}

#[tokio::test]
async fn a_connection_that_the_gateway_closed_while_idle_is_replaced() {
    let ok = response(200, "", "");
    let mut peer = HttpPeer::start(&[Behaviour::AnswerAndClose(ok.clone()), Behaviour::Answer(ok)]).await;
    let provider = provider(&peer.url());
    provider.send(send_request(message(), &[0])).await;
    peer.closed().await;
    // The socket has received the close; each yield lets the runtime poll its sockets once.
    for _ in 0..10 {
        tokio::task::yield_now().await;
    }
    let outcome = provider.send(send_request(message(), &[0])).await;
    assert_outcome(&outcome, OutcomeClass::Accepted, OutcomeScope::Recipient, "200", ProviderSignal::Healthy);
    assert_eq!(peer.request().await.connection, 1);
}
