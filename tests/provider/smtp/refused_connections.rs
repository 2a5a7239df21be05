//! Connections that a relay refuses or closes: a connection limit if it still works over others, else an outage.

use std::time::Duration;

use postrider_config::SmtpProvider as Settings;
use postrider_email::delivery::{OutcomeClass, ProviderSignal};
use postrider_provider::Provider;
use postrider_test_support::{clock::TestClock, small_relay::SmallRelay};
use tokio::time::timeout;

use super::{classes, message, provider, settings};

const LONG: Duration = Duration::from_secs(60);

#[tokio::test]
async fn a_connection_refused_while_another_works_is_above_a_limit_whatever_the_reply() {
    let _clock = TestClock::without_stalls();
    for refusal in ["421 4.3.2 Service not available", "421 Try again later", "554 no", ""] {
        let relay = SmallRelay::refusing_by(refusal, 1, Duration::from_millis(300)).await;
        let adapter = provider(&settings(relay.address));
        let (one, other) = tokio::join!(adapter.send(message()), adapter.send(message()));
        let mut seen = [one, other].map(|outcome| (classes(&outcome), outcome.signal));
        seen.sort_by_key(|(classes, _)| classes[0] != OutcomeClass::Accepted);
        let expected = [
            (vec![OutcomeClass::Accepted], ProviderSignal::Healthy),
            (vec![OutcomeClass::Throttled], ProviderSignal::ConnectionLimit { others: 1 }),
        ];
        assert_eq!(seen, expected, "{refusal}");
    }
}

#[tokio::test]
async fn a_relay_that_fails_while_it_takes_emails_is_down_immediately() {
    let relay = SmallRelay::start(3, LONG).await;
    let adapter = provider(&Settings { connect_timeout: LONG, data_timeout: Some(LONG), ..settings(relay.address) });
    let under_way = async { tokio::join!(adapter.send(message()), adapter.send(message()), adapter.send(message())) };
    let down = async {
        relay.wait_for_contents(3).await;
        drop(relay);
        timeout(LONG / 2, adapter.send(message())).await.expect("no timeout is waited for")
    };
    let (_, outcome) = tokio::join!(under_way, down);
    assert_eq!(
        (classes(&outcome), outcome.signal),
        (vec![OutcomeClass::Unavailable], ProviderSignal::Failing { retry_after: None })
    );
}

#[tokio::test]
async fn a_relay_that_refuses_connections_and_does_not_respond_on_others_is_down() {
    let _clock = TestClock::without_stalls();
    let relay = SmallRelay::refusing_by("421 Try again later", 1, LONG).await;
    let little = Duration::from_millis(500);
    let adapter = provider(&Settings { connect_timeout: little, data_timeout: Some(LONG), ..settings(relay.address) });
    let refused = async {
        relay.wait_for_contents(1).await;
        adapter.send(message()).await
    };
    tokio::select! {
        outcome = adapter.send(message()) => panic!("the silent one ended: {outcome:?}"),
        outcome = refused => {
            assert_eq!((classes(&outcome), outcome.signal), (vec![OutcomeClass::Unavailable], ProviderSignal::Failing { retry_after: None }));
        }
    }
}
