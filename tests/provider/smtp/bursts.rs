//! How many connections a burst and a backlog open, and how long those stay.

use std::{sync::Arc, time::Duration};

use futures_util::future::join_all;
use postrider_config::SmtpProvider as Settings;
use postrider_email::delivery::{OutcomeClass, ProviderSignal};
use postrider_provider::{Provider, smtp::SmtpProvider};
use postrider_test_support::{caller::until, clock::TestClock};
use tokio::{
    sync::Barrier,
    time::{sleep, timeout},
};

use super::{
    classes, message, provider, send, settings,
    smtp_peer::{Script, SmtpPeer, say},
};

async fn send_burst(relay: &SmtpProvider, count: usize) {
    for outcome in join_all((0..count).map(|_| relay.send(message()))).await {
        assert_eq!(classes(&outcome), [OutcomeClass::Accepted]);
    }
}

/// A server that confirms no email until it has one on each of so many connections.
async fn needing_connections(count: usize) -> SmtpPeer {
    let barrier = Arc::new(Barrier::new(count));
    let script = Script::default().taking(move |_| {
        let barrier = barrier.clone();
        async move {
            barrier.wait().await;
        }
    });
    SmtpPeer::start(vec![script; count]).await
}

#[tokio::test]
async fn a_small_burst_takes_few_connections() {
    // A stall of the machine would make the burst a backlog.
    let _clock = TestClock::without_stalls();
    let peer = SmtpPeer::start(vec![Script::default().taking(|_| sleep(Duration::from_millis(20))); 20]).await;
    send_burst(&provider(&settings(peer.address)), 20).await;
    let connections = peer.seen().commands.len();
    assert!(connections <= 4, "{connections} connections");
}

#[tokio::test]
async fn a_backlog_gets_a_connection_for_each_email() {
    let _clock = TestClock::without_stalls();
    let peer = needing_connections(32).await;
    let relay = provider(&settings(peer.address));
    timeout(Duration::from_secs(4), send_burst(&relay, 32)).await.expect("all are sent concurrently");
}

#[tokio::test]
#[ignore = "slow"]
async fn spare_connections_close_soon_unless_idle_is_set() {
    let keeping = needing_connections(6).await;
    let with_idle = provider(&settings(keeping.address));
    send_burst(&with_idle, 6).await;
    let closing = needing_connections(6).await;
    let without_idle = provider(&Settings { idle: None, ..settings(closing.address) });
    send_burst(&without_idle, 6).await;

    closing.wait(|seen| seen.ended.len() >= 5).await;
    sleep(Duration::from_secs(1)).await;
    assert_eq!((closing.seen().ended.len(), keeping.seen().ended.len()), (5, 0));
}

#[tokio::test]
async fn only_the_rate_of_connections_has_a_long_cooldown() {
    for (greeting, retry_after) in [
        ("421 4.3.2 Connection rate limit exceeded.", Some(Duration::from_mins(2))),
        ("421 4.7.0 sending rate exceeded", None),
    ] {
        let peer = SmtpPeer::start([Script::default().on("banner", say(greeting))]).await;
        assert_eq!(send(&settings(peer.address), message()).await.signal, ProviderSignal::Cooldown { retry_after });
    }
}

#[tokio::test]
#[ignore = "slow"]
async fn a_connection_on_which_an_email_was_refused_closes_soon() {
    let peer = SmtpPeer::start([Script::default().on("RCPT", say("450 4.1.2 Domain not found"))]).await;
    let relay = provider(&Settings { idle: None, ..settings(peer.address) });
    assert_eq!(classes(&relay.send(message()).await), [OutcomeClass::Deferred]);
    until("it is closed", || async { peer.seen().ended.len() == 1 }).await;
}
