//! Debian's Sendmail, which gives a client 10 connections in 10 minutes and counts the refused ones too.

use std::time::Duration;

use postrider_test_support::{
    caller::history,
    mail_server::{Software, greets},
};
use tokio::time::sleep;

use super::{
    behaviours::addresses,
    site::{IN_TIME, Relay, Site},
};

const SENDMAIL: Relay = Relay { software: Software::Sendmail, settings: "" };

async fn use_up_connections(site: &Site) {
    while greets(site.port.address).await {}
}

#[tokio::test]
#[ignore = "needs mail servers and root"]
async fn the_connection_that_a_burst_leaves_open_carries_later_emails() {
    let site = Site::start(SENDMAIL).await;
    site.assert_delivered(&site.sink, &site.send_each(&addresses("burst", 20)).await, IN_TIME).await;
    tokio::join!(use_up_connections(&site), sleep(Duration::from_secs(35)));
    site.deliver("later@example.net").await;
    assert_eq!(site.service.connections_to(site.port.address).len(), 1);
    site.assert_delivered(&site.sink, &site.send_each(&addresses("again", 10)).await, IN_TIME).await;
    site.assert_deliveries(31, 0);
}

#[tokio::test]
#[ignore = "needs mail servers and root"]
async fn retries_are_rarer_than_the_limit_and_the_problem_names_the_settings() {
    let site = Site::start(SENDMAIL).await;
    use_up_connections(&site).await;
    let email = site.send(&["ada@example.net"]).await;
    let problem = site.relay_problem().await;
    sleep(Duration::from_secs(75)).await;
    assert_eq!(history(&site.service.status(&email.id).await), ["1 ATTEMPT relay THROTTLED"]);
    for setting in ["`providers.relay.concurrency`", "`providers.relay.idle`"] {
        assert!(problem.next_step.contains(setting), "{problem:?}");
    }
}
