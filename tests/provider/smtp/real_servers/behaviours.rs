//! What must hold behind every mail server. Each behaviour counts what arrives at the sink, and reads the problems.

use std::{fs, time::Duration};

use postrider_proto::v1::{BounceReason, ProblemSeverity, RecipientState, Status};
use postrider_test_support::{
    caller::{WAIT_TIMEOUT, email_to, until},
    events::signing::SECRET,
    problems::{not_listed, problems},
    program::{postrider, run_with_input},
};
use time::OffsetDateTime;
use tokio::{
    sync::Mutex,
    time::{interval, sleep, timeout},
};

use super::site::{GONE, IN_TIME, Relay, Sent, Site};

/// The promise for an email whose first provider fails.
const FAILOVER: Duration = Duration::from_secs(30);

/// A burst uses all cores, so one runs at a time.
static BURSTS: Mutex<()> = Mutex::const_new(());

pub fn addresses(name: &str, count: usize) -> Vec<String> {
    (0..count).map(|n| format!("{name}-{n}@example.net")).collect()
}

/// Addresses in the relay's own domain, which it refuses.
fn unknown_addresses(name: &str, count: usize) -> Vec<String> {
    (0..count).map(|n| format!("{name}-{n}@relay.example")).collect()
}

pub async fn a_burst_and_then_steady_traffic_are_delivered_in_time(relay: Relay) {
    let turn = BURSTS.lock().await;
    let site = Site::start(relay).await;
    // Fifty at a time fill all connections. With more, the delay would measure the speed of this machine.
    for burst in addresses("burst", 300).chunks(50) {
        site.assert_delivered(&site.sink, &site.send_each(burst).await, IN_TIME).await;
    }
    drop(turn);
    let mut seconds = interval(Duration::from_secs(1));
    for to in addresses("steady", 25) {
        seconds.tick().await;
        site.deliver(&to).await;
    }
    site.assert_no_problem().await;
    site.assert_deliveries(325, 0);
}

pub async fn a_limit_of_emails_for_each_session_delays_none(relay: Relay) {
    let site = Site::start(relay).await;
    for to in addresses("ada", 12) {
        site.deliver(&to).await;
        site.assert_no_problem().await;
    }
    site.assert_deliveries(12, 0);
}

pub async fn a_limit_of_recipients_delays_none(relay: Relay) {
    let site = Site::start(relay).await;
    let email = site.send(&addresses("team", 25)).await;
    site.assert_delivered(&site.sink, &[email], IN_TIME).await;
    site.assert_no_problem().await;
    site.assert_deliveries(25, 0);
}

pub async fn a_limit_of_connections_is_no_outage(relay: Relay) {
    let _turn = BURSTS.lock().await;
    let site = Site::start(relay).await;
    let burst = site.send_each(&addresses("burst", 60)).await;
    site.assert_delivered(&site.sink, &burst, IN_TIME).await;
    assert_relay_is_not_blamed(&site).await;
    site.assert_deliveries(60, 0);
}

pub async fn a_limit_of_errors_delays_no_other_email(relay: Relay) {
    let site = Site::start(relay).await;
    for round in 0..2 {
        for to in unknown_addresses(&format!("unknown-{round}"), 12) {
            first_attempt(&site, &site.send(&[to]).await).await;
        }
        site.deliver(&format!("ada-{round}@example.net")).await;
        assert_relay_is_not_blamed(&site).await;
    }
    site.assert_deliveries(2, 0);
}

pub async fn an_email_above_the_size_limit_takes_the_backup_alone(relay: Relay) {
    let site = Site::with_backup(relay).await;
    let mut large = email_to("large@example.net");
    large.email.as_mut().unwrap().text = "A line of a long report.\n".repeat(2000);
    site.assert_delivered(&site.backup, &[site.send_request(large).await], IN_TIME).await;
    site.deliver("small@example.net").await;
    site.assert_no_problem().await;
    site.assert_deliveries(1, 1);
}

pub async fn an_idle_timeout_delays_no_email(relay: Relay) {
    let site = Site::start(relay).await;
    site.deliver("before@example.net").await;
    sleep(Duration::from_secs(4)).await;
    site.deliver("after@example.net").await;
    site.assert_no_problem().await;
    site.assert_deliveries(2, 0);
}

pub async fn the_backup_delivers_if_relaying_is_denied(relay: Relay) {
    let site = Site::with_backup(relay).await;
    let emails = site.send_each(&addresses("ada", 40)).await;
    site.assert_delivered(&site.backup, &emails, FAILOVER).await;
    site.relay_problem().await;
    assert_eq!(site.database.count("suppression").await, 0);
    site.assert_deliveries(0, 40);
}

pub async fn denied_relaying_without_a_backup_is_a_critical_problem(relay: Relay) {
    let site = Site::start(relay).await;
    site.send_each(&addresses("ada", 10)).await;
    site.relay_problem().await;
    // OpenSMTPD says the same of unknown users, so its refusals have to go on for a while.
    until("a problem is critical", || async {
        site.send(&[format!("bob-{}@example.net", rand::random::<u32>())]).await;
        sleep(Duration::from_secs(1)).await;
        problems(&site.service).await.iter().any(|problem| problem.severity() == ProblemSeverity::Critical)
    })
    .await;
    assert_eq!(site.database.count("suppression").await, 0);
    site.assert_deliveries(0, 0);
}

pub async fn an_unknown_recipient_delays_nobody_else(relay: Relay) {
    let site = Site::start(relay).await;
    site.deliver("before@example.net").await;
    let mixed = site.send(&["unknown@relay.example", "beside@example.net"]).await;
    assert_last_recipient_gets(&site, &mixed, IN_TIME).await;
    for to in unknown_addresses("unknown", 2) {
        first_attempt(&site, &site.send(&[to]).await).await;
    }
    site.deliver("after@example.net").await;
    assert_ne!(site.service.status(&mixed.id).await.recipients[0].state(), RecipientState::Accepted);
    assert_relay_is_not_blamed(&site).await;
    site.assert_deliveries(3, 0);
}

pub async fn many_unknown_recipients_delay_nobody_else(relay: Relay) {
    let site = Site::start(relay).await;
    site.deliver("before@example.net").await;
    let mixed = site.send(&[unknown_addresses("unknown", 25), vec!["beside@example.net".to_owned()]].concat()).await;
    first_attempt(&site, &mixed).await;
    site.deliver("after@example.net").await;
    // Postfix waits a second before each reply once it has counted ten errors.
    assert_last_recipient_gets(&site, &mixed, FAILOVER).await;
    assert_relay_is_not_blamed(&site).await;
    site.assert_deliveries(3, 0);
}

pub async fn emails_wait_for_a_restart(relay: Relay) {
    let mut site = Site::start(relay).await;
    let before = site.send_each(&addresses("before", 10)).await;
    site.assert_delivered(&site.sink, &before, IN_TIME).await;

    site.stop_relay().await;
    let mut waiting = site.send_each(&addresses("during", 10)).await;
    site.relay_problem().await;

    site.start_relay().await;
    // The promise of 20 s counts from the relay's recovery.
    waiting.iter_mut().for_each(|email| email.at = OffsetDateTime::now_utc());
    site.assert_delivered(&site.sink, &waiting, Duration::from_secs(20)).await;
    not_listed(&site.service, "PROVIDER_FAILING").await;
    site.assert_deliveries(20, 0);
}

pub async fn its_bounce_email_is_read_as_a_bounce(relay: Relay) {
    let site = Site::start(relay).await;
    let email = site.send(&["ada@example.net", GONE]).await;
    site.service.wait_for(&email.id, Status::SuccessSent).await;
    let inbox = site.sink.inbox();
    inbox.wait_until(|inbox| inbox.count() == 2, WAIT_TIMEOUT).await.expect("the email and its bounce arrive");

    let bounce = inbox.by_recipient("billing@shop.example").remove(0);
    let bounce = String::from_utf8_lossy(bounce.content.bytes().unwrap());
    let secret = tempfile::NamedTempFile::new().unwrap();
    fs::write(&secret, SECRET).unwrap();
    let url = format!("http://{}/events/relay", site.service.events_address().await);
    let mut command = postrider(["bounce", "--url", &url, "--secret-file"]);
    command.arg(secret.path());
    run_with_input(command, bounce.as_bytes()).await.expect_success();

    let recipients = site.service.status(&email.id).await.recipients;
    let reasons = Vec::from_iter(recipients.iter().map(|to| to.delivery.as_ref().map(|event| event.bounce_reason())));
    // Haraka does not say why a recipient has failed, and then the address must not be suppressed.
    let has_reason = bounce.contains("5.1.1");
    let reason = if has_reason { BounceReason::NoSuchAddress } else { BounceReason::Other };
    assert_eq!(reasons, [None, Some(reason)], "{bounce}");
    assert_eq!(site.database.count("suppression").await, i64::from(has_reason));
    assert_relay_is_not_blamed(&site).await;
    site.assert_deliveries(2, 0);
}

/// Waits until the relay has been offered the email.
async fn first_attempt(site: &Site, email: &Sent) {
    let status = site.service.wait(&email.id, |status| status.events.iter().any(|event| event.provider == "relay"));
    timeout(FAILOVER, status).await.expect("the email does not wait for its first attempt");
}

async fn assert_last_recipient_gets(site: &Site, email: &Sent, limit: Duration) {
    site.assert_arrives(&site.sink, email, &email.to[email.to.len() - 1..], limit).await;
}

/// A warning about failed emails or attempts is true. One about the relay's health, or anything critical, is not.
async fn assert_relay_is_not_blamed(site: &Site) {
    let mut problems = problems(&site.service).await;
    problems.retain(|problem| problem.code.starts_with("PROVIDER_") || problem.severity() == ProblemSeverity::Critical);
    assert_eq!(problems, []);
}
