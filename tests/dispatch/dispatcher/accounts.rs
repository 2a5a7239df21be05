//! Processes that send through the same accounts: they share limits and provider health.

use std::{
    sync::{
        Arc, Mutex,
        atomic::{AtomicUsize, Ordering},
    },
    time::Duration,
};

use axum::{Json, Router, http::Uri};
use postrider_devtools::sandbox::http::Fault;
use postrider_proto::v1::{ProviderMode, Status};
use postrider_test_support::{
    app::TestApp,
    caller::{email_to, emails, history, until},
    certificates::TestCa,
    checks::passing_checks,
    http_peer::{Behaviour, HttpPeer, response},
    postgres::Database,
    process::Process,
    setup::Setup,
    smtp_peer::{Script, SmtpPeer},
};
use serde_json::{Value, json};
use tokio::{
    net::TcpListener,
    task::JoinHandle,
    time::{Instant, sleep},
};

use super::{gateway, relay};

/// A provider that counts its calls. Each process calls its own path.
struct Counting {
    address: String,
    calls: Arc<Mutex<Vec<(Instant, String)>>>,
    max_concurrent: Arc<AtomicUsize>,
    serving: JoinHandle<()>,
}

impl Counting {
    /// Starts a provider with that response time.
    async fn start(takes: Duration) -> Self {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let address = format!("http://{}", listener.local_addr().unwrap());
        let (calls, max_concurrent, in_flight) =
            (Arc::default(), Arc::<AtomicUsize>::default(), Arc::<AtomicUsize>::default());
        let (noted, peak): (Arc<Mutex<Vec<_>>>, _) = (Arc::clone(&calls), max_concurrent.clone());
        let answer = async move |uri: Uri| {
            noted.lock().unwrap().push((Instant::now(), uri.path().to_owned()));
            peak.fetch_max(in_flight.fetch_add(1, Ordering::SeqCst) + 1, Ordering::SeqCst);
            sleep(takes).await;
            in_flight.fetch_sub(1, Ordering::SeqCst);
            Json(json!({ "id": "mail" }))
        };
        let router = passing_checks(Router::new().fallback(answer));
        let serving = tokio::spawn(async move { axum::serve(listener, router).await.unwrap() });
        Self { address, calls, max_concurrent, serving }
    }

    fn url(&self, process: &str) -> String {
        format!("{}/{process}", self.address)
    }

    fn count(&self) -> usize {
        self.calls.lock().unwrap().len()
    }

    /// Waits for that many calls.
    async fn called(&self, times: usize) {
        until(&format!("{times} calls"), || async { self.count() >= times }).await;
    }

    /// The calls after the first so many: how many each process made, and the most in any second.
    fn after(&self, first: usize) -> (impl Fn(&str) -> usize, usize) {
        let calls = self.calls.lock().unwrap()[first..].to_vec();
        let within = |from: Instant| {
            let of_second = |at: Instant| at >= from && at < from + Duration::from_secs(1);
            calls.iter().filter(|(at, _)| of_second(*at)).count()
        };
        let peak = calls.iter().map(|(at, _)| within(*at)).max().unwrap_or(0);
        (move |process: &str| calls.iter().filter(|(_, path)| path.trim_start_matches('/') == process).count(), peak)
    }
}

impl Drop for Counting {
    fn drop(&mut self) {
        self.serving.abort();
    }
}

/// Two processes that know of each other.
async fn pair(database: &Database, gateway: &Counting, change: impl Fn(Setup) -> Setup) -> (Process, Process) {
    let setup = |name: &str| change(Setup::new().http("gateway", &gateway.url(name)));
    let (one, other) = (setup("one"), setup("other"));
    let (one, other) = tokio::join!(Process::start(database, &one), Process::start(database, &other));
    for process in [&one, &other] {
        process.wrote("\"processes\":2").await;
    }
    (one, other)
}

#[tokio::test]
async fn the_reason_for_an_unavailable_provider_is_logged_and_reported_by_every_process() {
    let (database, ca) = (Database::new().await, TestCa::new());
    let expired = ca.issue_expired("localhost").serving();
    let peer = HttpPeer::start_tls(&[Behaviour::Answer(response(200, "", ""))], expired).await;
    let file = tempfile::NamedTempFile::new().unwrap();
    std::fs::write(file.path(), ca.pem()).unwrap();
    let setup = Setup::new().http("gateway", &peer.url());
    let setup = setup.set("providers.gateway.ca_file", file.path().to_str().unwrap());
    let one = Process::start(&database, &setup).await;
    let id = one.send(email_to("ada@example.net")).await;
    let line = one.wrote("\"provider left out\"").await;
    for field in ["\"reason\":\"misconfigured\"", "\"cause\":\"certificate expired\""] {
        assert!(line.contains(field), "{line}");
    }

    let other = Process::start(&database, &setup).await;
    let is_told = |words: &str| {
        words.starts_with("provider gateway is misconfigured until ") && words.contains("(certificate expired)")
    };
    until("the other process tells it", || async { is_told(&other.list_providers().await[0].reason) }).await;
    // One of them may be trying the message at this moment.
    until("the message waits for it", || async { is_told(&one.status(&id).await.waiting_for) }).await;
    one.finish().await;
    other.finish().await;
}

#[tokio::test]
#[ignore = "slow"]
async fn a_rate_limit_is_shared_and_the_last_process_gets_all_of_it() {
    let (database, gateway) = (Database::new().await, Counting::start(Duration::ZERO).await);
    let (one, other) = pair(&database, &gateway, |setup| setup.set("providers.gateway.rate_per_second", 20)).await;
    one.send_all(emails("both", 100)).await;
    gateway.called(80).await;
    let (calls_of, peak) = gateway.after(0);
    // Without sharing, each of them would have made twenty.
    assert!((15..=26).contains(&peak), "{peak} in a second");
    assert!(calls_of("one") >= 20 && calls_of("other") >= 20, "{} and {}", calls_of("one"), calls_of("other"));

    other.kill().await;
    // As if half a minute had passed.
    database.execute("update dispatcher set seen_at = now() - interval '31 seconds'").await;
    database.execute("select pg_notify('postrider', 'company')").await;
    one.wrote("\"processes\":1").await;
    let before = gateway.count();
    one.send_all(emails("left", 100)).await;
    gateway.called(before + 60).await;
    let (calls_of, peak) = gateway.after(before);
    assert!((15..=26).contains(&peak), "{peak} in a second");
    assert_eq!(calls_of("other"), 0);
    one.kill().await;
}

#[tokio::test]
#[ignore = "slow"]
async fn a_concurrency_limit_is_shared() {
    let (database, gateway) = (Database::new().await, Counting::start(Duration::from_millis(20)).await);
    let (one, other) = pair(&database, &gateway, |setup| setup.set("providers.gateway.concurrency", 3)).await;
    let ids = one.send_all(emails("ada", 100)).await;
    other.wait_for_all(&ids, Status::SuccessSent).await;
    assert_eq!(gateway.max_concurrent.load(Ordering::SeqCst), 3);
    let (calls_of, _) = gateway.after(0);
    assert!(calls_of("one") >= 10 && calls_of("other") >= 10, "{} and {}", calls_of("one"), calls_of("other"));
    one.finish().await;
    other.finish().await;
}

#[tokio::test]
#[ignore = "slow"]
async fn a_process_without_a_share_of_the_limit_leaves_its_messages_to_others() {
    let (database, gateway) = (Database::new().await, Counting::start(Duration::from_millis(1)).await);
    let (one, other) = pair(&database, &gateway, |setup| setup.set("providers.gateway.concurrency", 1)).await;
    // One of them has no share: the other is notified of what it accepts.
    let mut ids = one.send_all(emails("one", 10)).await;
    ids.extend(other.send_all(emails("other", 10)).await);
    one.wait_for_all(&ids, Status::SuccessSent).await;
    assert_eq!(gateway.max_concurrent.load(Ordering::SeqCst), 1);
    let (calls_of, _) = gateway.after(0);
    assert!(calls_of("one") == 20 || calls_of("other") == 20, "{} and {}", calls_of("one"), calls_of("other"));
    one.finish().await;
    other.finish().await;
}

#[tokio::test]
#[ignore = "slow"]
async fn a_new_process_skips_providers_that_others_know_to_be_unavailable() {
    let faults = [
        (Fault::Status { code: 503, retry_after: None }, "open_until"),
        (Fault::Status { code: 429, retry_after: Some(3600) }, "resting_until"),
        (Fault::Status { code: 402, retry_after: Some(3600) }, "resting_until"),
    ];
    for (fault, column) in faults {
        let (database, broken, backup) = (Database::new().await, gateway().await, gateway().await);
        broken.set_fault(fault.clone()).unwrap();
        let setup = Setup::new().http("broken", &broken.url()).http("backup", &backup.url());
        let setup = setup.set("providers.broken.breaker.min_calls", 2);
        let setup =
            setup.set("providers.broken.breaker.open_for", "1h").set("providers.broken.breaker.open_longest", "1h");
        let knows = Process::start(&database, &setup).await;
        let ids = knows.send_all(emails("first", 2)).await;
        knows.wait_for_all(&ids, Status::SuccessSent).await;
        let known = format!("provider_state where provider = 'broken' and {column} > now() + interval '50 minutes'");
        until("it is known to all", || async { database.count(&known).await == 1 }).await;
        // A killed process does not sign off, and is still counted.
        knows.kill().await;

        let fresh = Process::start(&database, &setup).await;
        for index in 0..5 {
            let id = fresh.send(email_to(&format!("second-{index}@example.net"))).await;
            let status = fresh.wait_for(&id, Status::SuccessSent).await;
            assert_eq!(history(&status), ["1 ATTEMPT backup ACCEPTED"], "{fault}");
        }
        fresh.finish().await;
    }
}

#[tokio::test]
async fn a_running_process_is_notified_of_provider_health() {
    let (database, broken, backup) = (Arc::new(Database::new().await), gateway().await, gateway().await);
    broken.set_fault(Fault::Status { code: 429, retry_after: Some(3600) }).unwrap();
    let setup = Setup::new().http("broken", &broken.url()).http("backup", &backup.url());
    let (one, other) = (
        TestApp::start_on(database.clone(), &setup).await,
        TestApp::start_on(database.clone(), &setup.clone().set("process.roles", json!(["dispatch", "maintain"]))).await,
    );
    let id = one.send(email_to("ada@example.net")).await;
    let status = one.wait_for(&id, Status::SuccessSent).await;
    assert_eq!(history(&status), ["1 ATTEMPT broken THROTTLED", "1 ATTEMPT backup ACCEPTED"]);
    // Either of them may have sent it.
    until("both know", || async { one.waits("broken") && other.waits("broken") }).await;
    one.finish().await;
    other.finish().await;
}

#[tokio::test]
#[ignore = "slow"]
async fn a_message_that_every_relay_refuses_for_its_own_sake_keeps_no_other_waiting_and_ends() {
    let refusal = |line: &str| {
        let is_outside = line.to_ascii_uppercase().starts_with("RCPT TO:<") && line.contains("@outside.example");
        is_outside.then(|| "554 5.7.1 <x@outside.example>: Relay access denied".to_owned())
    };
    let peer = || SmtpPeer::start(vec![Script::default().answering(refusal); 1000]);
    let (first, second) = (peer().await, peer().await);
    let setup = Setup::new().smtp("first", first.address).smtp("second", second.address);
    let app = TestApp::start(&setup.set("retry.max_rounds", 3)).await;
    let refused = app.send_all((0..2).map(|index| email_to(&format!("x{index}@outside.example")))).await;
    for index in 0..20 {
        let id = app.send(email_to(&format!("ada-{index}@example.net"))).await;
        let status = app.wait_for(&id, Status::SuccessSent).await;
        assert_eq!(history(&status), ["1 ATTEMPT first ACCEPTED"]);
    }
    for status in app.wait_for_all(&refused, Status::FailedRetriesExhausted).await {
        assert_eq!(status.rounds, 3, "{:?}", history(&status));
    }
    app.finish().await;
}

#[tokio::test]
async fn messages_that_show_that_a_relay_refuses_all_of_them_wait_for_it_and_lose_no_round() {
    let relay = relay().await;
    relay.set_fault("status:rcpt:554 5.7.1 Relay access denied".parse().unwrap()).unwrap();
    let setup = Setup::new().smtp("relay", relay.address()).set("providers.relay.account_rest", "1h");
    let app = TestApp::start(&setup.set("retry.max_rounds", 1)).await;
    let ids = app.send_all(emails("ada", 5)).await;
    until("it is left out", || async { app.waits("relay") }).await;
    relay.set_fault("none".parse().unwrap()).unwrap();
    app.set_provider_mode("relay", ProviderMode::On).await.unwrap();
    for status in app.wait_for_all(&ids, Status::SuccessSent).await {
        assert_eq!(status.rounds, 1, "{:?}", history(&status));
    }
    app.finish().await;
}

#[tokio::test]
#[ignore = "slow"]
async fn a_misconfigured_account_is_unavailable_to_all_processes_for_the_same_time() {
    let (database, broken, backup) = (Database::new().await, gateway().await, gateway().await);
    broken.set_fault(Fault::Status { code: 401, retry_after: None }).unwrap();
    let setup = Setup::new().http("broken", &broken.url()).http("backup", &backup.url());
    let setup = setup.set("providers.broken.account_rest", "5m");
    let (one, other) = tokio::join!(Process::start(&database, &setup), Process::start(&database, &setup));
    for process in [&one, &other] {
        process.wrote("\"processes\":2").await;
    }
    let id = one.send(email_to("ada@example.net")).await;
    let status = one.wait_for(&id, Status::SuccessSent).await;
    assert_eq!(history(&status), ["1 ATTEMPT broken MISCONFIGURED", "1 ATTEMPT backup ACCEPTED"]);
    for process in [&one, &other] {
        let line = process.wrote("\"provider left out\"").await;
        let told: Value = serde_json::from_str(&line).unwrap();
        assert!(told["for_ms"].as_u64() > Some(200_000), "{line}");
    }
    let (mut ids, more) = tokio::join!(one.send_all(emails("some", 20)), other.send_all(emails("more", 20)));
    ids.extend(more);
    for status in one.wait_for_all(&ids, Status::SuccessSent).await {
        assert_eq!(history(&status), ["1 ATTEMPT backup ACCEPTED"]);
    }
    one.finish().await;
    other.finish().await;
}
