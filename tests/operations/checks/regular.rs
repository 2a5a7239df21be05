//! The checks that nobody asks for.

use std::{sync::Arc, time::Duration};

use postrider_proto::v1::{
    CircuitState,
    ProviderCondition::{Failing, Unknown, Working},
    ProviderMode, SendEmailRequest, Status,
};
use postrider_test_support::{
    app::TestApp,
    caller::{email_to, until},
    http_peer::{Behaviour, HttpPeer, response},
    postgres::Database,
    process::Process,
    setup::Setup,
    web::WebPort,
};
use tokio::time::{Instant, sleep};

use super::{FROM, PASSWORD, TO, becomes, gateway, list, provider, relay, test, with_relay};

fn checked_every(interval: &str) -> Setup {
    Setup::new().set("checks.interval", interval)
}

#[tokio::test]
async fn a_wrong_password_is_found_at_the_start_and_a_corrected_one_at_the_next() {
    let (database, primary, relay) = (Database::new().await, gateway().await, relay().await);
    let setup = checked_every("1h").set("web.listen", "127.0.0.1:0").http("primary", &primary.url());
    let service = Process::start(&database, &with_relay(setup.clone(), &relay, "wrong-passw0rd")).await;
    let broken = becomes(&service, "relay", Failing).await;
    let problem = broken.problem.clone().unwrap();
    assert_eq!(problem.summary, "the check failed at login (credentials refused)");
    assert!(problem.reply.contains("535"), "{problem:?}");
    assert_eq!((broken.worked_at, broken.reason.as_str(), broken.circuit()), (None, "", CircuitState::Closed));
    let unused = becomes(&service, "primary", Working).await;
    assert!(unused.worked_at.is_some() && unused.accepted_at.is_none());
    let chain = list(&service).await.chains.remove(0);
    assert_eq!((chain.has_second_provider, chain.working_providers), (false, vec!["primary".to_owned()]));

    let line = service.wrote("provider does not work").await;
    assert!(line.contains("credentials refused") && !service.log().contains(&problem.reply), "{line}");
    let web = WebPort::of(&service).await;
    let failing = || async {
        let metrics = web.metrics().await;
        metrics.value("postrider_provider_condition", &[("provider", "relay"), ("state", "failing")])
            + metrics.value("postrider_chain_providers", &[("chain", "default"), ("state", "working")])
    };
    until("the metrics show it", || async { failing().await == 2.0 }).await;
    assert_eq!(service.log().matches("provider does not work").count(), 1);
    service.finish().await;

    let service = Process::start(&database, &with_relay(setup, &relay, PASSWORD)).await;
    becomes(&service, "relay", Working).await;
    assert!(list(&service).await.chains[0].has_second_provider);
    service.wrote("provider no longer fails").await;
    assert!(service.log().contains("did not work before the start") && !service.log().contains("ERROR"));
    assert_eq!(primary.inbox().count() + relay.inbox().count(), 0);
    service.finish().await;
}

#[tokio::test]
#[ignore = "slow"]
async fn processes_share_the_checks_and_take_over_those_of_one_that_died() {
    let (database, relay, other) = (Database::new().await, relay().await, gateway().await);
    let setup = with_relay(checked_every("2s"), &relay, PASSWORD);
    // The oldest process does not have the provider.
    let without = Process::start(&database, &checked_every("2s").http("other", &other.url())).await;
    let (one, two) = tokio::join!(Process::start(&database, &setup), Process::start(&database, &setup));
    until("both have made their first check", || async { relay.connections() >= 2 }).await;
    let (before, began) = (relay.connections(), Instant::now());
    until("five more checks are made", || async { relay.connections() >= before + 5 }).await;
    assert!(relay.connections() - before <= began.elapsed().as_secs() / 2 + 2, "one check in each interval");

    one.kill().await;
    relay.set_fault("refuse".parse().unwrap()).unwrap();
    // A check that is in progress fails at a later step.
    until("a check fails at the connection", || async {
        becomes(&without, "relay", Failing).await.problem.unwrap().summary.contains("at connection")
    })
    .await;
    relay.set_fault("none".parse().unwrap()).unwrap();
    becomes(&without, "relay", Working).await;
    tokio::join!(without.finish(), two.finish());
}

#[tokio::test]
async fn a_provider_whose_check_failed_still_gets_messages_and_one_that_it_accepts_clears_the_failure() {
    let relay = relay().await;
    relay.set_fault("refuse".parse().unwrap()).unwrap();
    let app = TestApp::start(&with_relay(checked_every("1h"), &relay, PASSWORD)).await;
    let checked_at = becomes(&app, "relay", Failing).await.checked_at;
    relay.set_fault("none".parse().unwrap()).unwrap();
    let sent = app.wait_for(&app.send(email_to(TO)).await, Status::SuccessSent).await;
    assert_eq!(sent.rounds, 1);
    let relay = becomes(&app, "relay", Working).await;
    assert_eq!((relay.worked_at, relay.checked_at), (relay.accepted_at, checked_at));
    app.finish().await;
}

#[tokio::test]
#[ignore = "slow"]
async fn a_passed_login_does_not_hide_that_emails_fail() {
    let (relay, backup) = (relay().await, gateway().await);
    let setup = with_relay(checked_every("1s"), &relay, PASSWORD).http("backup", &backup.url());
    let app = TestApp::start(&setup).await;
    becomes(&app, "relay", Working).await;
    relay.set_fault("status:mail:421 4.3.2 Maintenance".parse().unwrap()).unwrap();
    app.wait_for(&app.send(email_to(TO)).await, Status::SuccessSent).await;
    let checked_at = becomes(&app, "relay", Failing).await.checked_at;
    until("it is checked again", || async { provider(&app, "relay").await.checked_at != checked_at }).await;
    let problem = provider(&app, "relay").await.problem.expect("it still fails");
    assert!(problem.summary.starts_with("emails fail") && problem.reply.contains("Maintenance"), "{problem:?}");

    assert_eq!(app.set_provider_mode("relay", ProviderMode::On).await.unwrap().condition(), Working);
    app.finish().await;
}

#[tokio::test]
async fn nothing_is_checked_if_checks_or_the_provider_are_off() {
    let (database, relay) = (Arc::new(Database::new().await), relay().await);
    let app = TestApp::start_on(database.clone(), &with_relay(checked_every("0s"), &relay, PASSWORD)).await;
    app.set_provider_mode("relay", ProviderMode::Off).await.unwrap();
    let setup = with_relay(checked_every("1s"), &relay, PASSWORD).set("checks.from", FROM).set("checks.to", TO);
    let second = gateway().await;
    let other = TestApp::start_on(database, &setup.http("second", &second.url())).await;
    becomes(&other, "second", Working).await;
    sleep(Duration::from_millis(1_500)).await;
    assert_eq!((relay.connections(), provider(&app, "relay").await.condition()), (0, Unknown));
    assert!(!test(&app, "relay", "", "").await.unwrap()[0].failed, "an operator can still test it");
    tokio::join!(app.finish(), other.finish());
}

#[tokio::test]
async fn a_stored_cause_is_marked_as_earlier_and_the_next_one_is_logged() {
    let (database, relay, backup) = (Database::new().await, relay().await, gateway().await);
    let setup = |password| with_relay(checked_every("1h"), &relay, password).http("backup", &backup.url());
    let service = Process::start(&database, &setup("wrong-passw0rd")).await;
    service.wait_for(&service.send(email_to(TO)).await, Status::SuccessSent).await;
    service.finish().await;
    database.execute(r#"update provider_state set causes = '{"MISCONFIGURED": "certificate expired"}'"#).await;

    let service = Process::start(&database, &setup("wrong-passw0rd")).await;
    let stored = service.wrote("certificate expired").await;
    assert!(stored.contains("before the start") && stored.contains("WARN"), "{stored}");
    assert!(service.wrote("\"provider left out\"").await.contains("credentials refused"));
    until("the cause is replaced", || async { provider(&service, "relay").await.reason.contains("credentials") }).await;
    service.finish().await;

    let service = Process::start(&database, &setup(PASSWORD)).await;
    assert_eq!(becomes(&service, "relay", Working).await.reason, "");
    service.finish().await;
}

#[tokio::test]
#[ignore = "slow"]
async fn checks_test_emails_and_trials_of_all_processes_stop_after_four_refused_logins() {
    let (database, relay, backup) = (Arc::new(Database::new().await), relay().await, gateway().await);
    relay.set_fault("status:auth:535 5.7.8 Locked".parse().unwrap()).unwrap();
    let setup = with_relay(checked_every("1s"), &relay, PASSWORD).http("backup", &backup.url());
    let setup = setup.set("providers.relay.account_rest", "100ms").set("checks.from", FROM).set("checks.to", TO);
    let start = || TestApp::start_on(database.clone(), &setup);
    let (one, two) = tokio::join!(start(), start());
    let send = async |app: &TestApp| {
        let request = SendEmailRequest { idempotency_key: rand::random::<u64>().to_string(), ..email_to(TO) };
        app.wait_for(&app.send(request).await, Status::SuccessSent).await;
    };
    let refusals = || database.scalar::<i32>("select coalesce(max(refused_logins), 0) from provider_check");
    until("the login is refused four times", || async { refusals().await >= 4 }).await;
    for _ in 0..3 {
        let checked_at = provider(&one, "backup").await.checked_at;
        send(&one).await;
        send(&two).await;
        until("the other is checked", || async { provider(&one, "backup").await.checked_at != checked_at }).await;
    }
    // A process tries its own password once, however late it starts.
    assert!(matches!(refusals().await, 4 | 5));
    let before = relay.connections();
    send(&two).await;
    assert_eq!((relay.connections(), provider(&one, "relay").await.condition()), (before, Failing));

    relay.set_fault("none".parse().unwrap()).unwrap();
    one.set_provider_mode("relay", ProviderMode::On).await.unwrap();
    until("the relay gets emails again", || async {
        send(&one).await;
        relay.inbox().count() > 1
    })
    .await;
    tokio::join!(one.finish(), two.finish());
}

#[tokio::test]
async fn a_sandbox_keeps_failing_although_it_accepts_emails() {
    // The same answer serves for checks and for emails.
    let answer = r#"{"DeliveryType":"Sandbox","ErrorCode":0,"MessageID":"id-1"}"#;
    let peer = HttpPeer::start(&[Behaviour::Answer(response(200, "", answer))]).await.scripting_checks();
    let app = TestApp::start(&checked_every("1h").api("postmark", "postmark", &peer.base())).await;
    becomes(&app, "postmark", Failing).await;
    app.wait_for(&app.send(email_to(TO)).await, Status::SuccessSent).await;
    until("the email is noted", || async { provider(&app, "postmark").await.accepted_at.is_some() }).await;
    let problem = provider(&app, "postmark").await.problem.expect("it still fails");
    assert_eq!(problem.summary, "the check failed: account is a sandbox");
    app.finish().await;
}

#[tokio::test]
async fn emails_skip_a_sandbox_and_wait_for_the_other_provider() {
    let answer = r#"{"DeliveryType":"Sandbox","ErrorCode":0,"MessageID":"id-1"}"#;
    let peer = HttpPeer::start(&[Behaviour::Answer(response(200, "", answer))]).await.scripting_checks();
    let primary = gateway().await;
    let setup = checked_every("1h").api("postmark", "postmark", &peer.base()).http("primary", &primary.url());
    let app = TestApp::start(&setup).await;
    becomes(&app, "postmark", Failing).await;
    app.set_provider_mode("primary", ProviderMode::Off).await.unwrap();
    until("it is off", || async { app.mode_is("primary", "off") }).await;
    let id = app.send(email_to(TO)).await;
    let reason = "provider postmark: misconfigured (account is a sandbox)";
    until("the status says why", || async { app.status(&id).await.waiting_for.contains(reason) }).await;
    app.set_provider_mode("primary", ProviderMode::On).await.unwrap();
    let status = app.wait_for(&id, Status::SuccessSent).await;
    assert_eq!(primary.inbox().count(), 1);
    assert!(format!("{:?}", status.events).contains("account is a sandbox"), "{:?}", status.events);
    app.finish().await;
}

#[tokio::test]
async fn a_denied_check_of_ses_proves_nothing_and_is_not_due_for_a_day() {
    let denied = response(403, "", r#"{"__type":"AccessDeniedException","message":"may not ses:GetAccount"}"#);
    let answers = [response(200, "", "{}"), denied].map(Behaviour::Answer);
    let (database, peer) = (Arc::new(Database::new().await), HttpPeer::start(&answers).await.scripting_checks());
    let setup = checked_every("1s").api("ses", "ses", &peer.base()).set("providers.ses.region", "eu-central-1");
    let app = TestApp::start_on(database.clone(), &setup.set("providers.ses.access_key_id", "AKIDEXAMPLE")).await;
    let waiting = "provider_check where next_check_at = checked_at + interval '24 hours'";
    until("the second check is denied", || async { database.count(waiting).await == 1 }).await;
    assert_eq!(provider(&app, "ses").await.condition(), Unknown);
    app.finish().await;
}

#[tokio::test]
async fn a_provider_is_neither_called_nor_reported_until_it_is_in_a_chain() {
    let (database, primary, relay) = (Database::new().await, gateway().await, relay().await);
    let setup = checked_every("1s").set("checks.from", FROM).set("checks.to", TO).set("web.listen", "127.0.0.1:0");
    let setup = with_relay(setup.http("primary", &primary.url()), &relay, PASSWORD);
    let service = Process::start(&database, &setup.default_chain(r#"["primary"]"#)).await;
    let checked_at = becomes(&service, "primary", Working).await.checked_at;
    until("the other is checked again", || async { provider(&service, "primary").await.checked_at != checked_at })
        .await;
    assert_eq!(relay.connections(), 0);
    let metrics = WebPort::of(&service).await.metrics().await;
    let conditions = metrics.series("postrider_provider_condition");
    assert!(!conditions.is_empty() && conditions.iter().all(|(labels, _)| labels["provider"] == "primary"));

    service.reload(r#"["primary"]"#, r#"["primary", "relay"]"#);
    until("it is checked", || async { provider(&service, "relay").await.checked_at.is_some() }).await;
    until("it gets the test email", || async { relay.inbox().count() == 1 }).await;
    service.finish().await;
}

#[tokio::test]
#[ignore = "slow"]
async fn a_success_counts_only_for_the_account_and_the_credentials_that_had_it() {
    let (database, relay, other) = (Database::new().await, relay().await, relay().await);
    let setup = with_relay(checked_every("0s"), &relay, PASSWORD);
    // A process saves its accounts before its chains.
    let start = async |setup: &Setup| {
        database.execute("update provider_check set chains = '{}'").await;
        let service = Process::start(&database, setup).await;
        until("its account is saved", || async { database.count("provider_check where chains <> '{}'").await == 1 })
            .await;
        service
    };
    let first = start(&setup).await;
    first.wait_for(&first.send(email_to(TO)).await, Status::SuccessSent).await;
    becomes(&first, "relay", Working).await;
    let limited = start(&setup.clone().set("providers.relay.concurrency", 3)).await;
    assert_eq!(provider(&first, "relay").await.condition(), Working);
    limited.finish().await;

    let moved = start(&setup.set("providers.relay.port", other.address().port())).await;
    let shown = provider(&moved, "relay").await;
    assert_eq!((shown.condition(), shown.worked_at), (Unknown, None));
    test(&moved, "relay", "", "").await.unwrap();
    let changed_at = || database.scalar::<String>("select account_changed_at::text from provider_check");
    let before = changed_at().await;
    first.reload(r#"chains.default = ["relay"]"#, "chains.default = [\"relay\"]\nchains.more = [\"relay\"]");
    until("the first one has looked again", || async {
        database.count("provider_check where 'more' = any (chains)").await == 1
    })
    .await;
    assert_eq!((provider(&moved, "relay").await.condition(), changed_at().await), (Working, before));

    moved.reload(PASSWORD, "wrong-passw0rd");
    becomes(&moved, "relay", Unknown).await;
    tokio::join!(first.finish(), moved.finish());
}

#[tokio::test]
#[ignore = "slow"]
async fn a_provider_that_fails_for_one_of_two_processes_is_checked_by_that_one() {
    let (database, right, wrong) = (Arc::new(Database::new().await), relay().await, relay().await);
    wrong.set_fault("status:auth:454 4.7.0 Not from there".parse().unwrap()).unwrap();
    let setup = |relay| with_relay(checked_every("3s"), relay, PASSWORD);
    let good = TestApp::start_on(database.clone(), &setup(&right)).await;
    becomes(&good, "relay", Working).await;
    let bad = TestApp::start_on(database.clone(), &setup(&wrong)).await;
    // A stalled process loses its turn to the other, so one undisturbed series is enough.
    until("it stays failing for three checks in a row", || async {
        becomes(&good, "relay", Failing).await;
        let (passed, failed) = (right.connections(), wrong.connections());
        until("checks follow", || async { wrong.connections() >= failed + 3 || right.connections() > passed }).await;
        right.connections() == passed
    })
    .await;
    bad.finish().await;
    becomes(&good, "relay", Working).await;
    good.finish().await;
}
