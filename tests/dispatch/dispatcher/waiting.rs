//! Messages that wait for their chain continue as soon as a provider is available, and none fails because of an outage
//! alone.

use std::{sync::Arc, time::Duration};

use postrider_devtools::sandbox::http::Fault;
use postrider_proto::v1::{GetStatusResponse, ProviderMode, Status};
use postrider_test_support::{
    app::TestApp,
    caller::{email_to, emails, history, until},
    postgres::Database,
    process::Process,
    setup::Setup,
    statements::StatementCounter,
};
use serde_json::json;
use tokio::time::{Instant, sleep};

use super::gateway;

/// The maximum delay of a message on a busy machine. Without a notification it would be a day.
const SOON: Duration = Duration::from_secs(10);

/// A response that asks the service to wait until tomorrow.
fn until_tomorrow(code: u16) -> Fault {
    Fault::Status { code, retry_after: Some(24 * 3600) }
}

#[tokio::test]
#[ignore = "slow"]
async fn messages_held_back_by_a_cooldown_are_sent_when_an_operator_turns_the_provider_on() {
    for code in [429, 402, 401] {
        let gateway = gateway().await;
        gateway.set_fault(until_tomorrow(code)).unwrap();
        let setup = Setup::new().http("gateway", &gateway.url()).set("providers.gateway.account_rest", "1h");
        let app = TestApp::start(&setup.set("retry.pause", "1h")).await;
        let id = app.send(email_to("ada@example.net")).await;
        app.wait(&id, |status| status.events.len() == 1 && status.status() == Status::RequiredResend).await;
        gateway.set_fault(Fault::None).unwrap();
        let put_back_at = Instant::now();
        app.set_provider_mode("gateway", ProviderMode::On).await.unwrap();
        let sent = app.wait_for(&id, Status::SuccessSent).await;
        assert!(put_back_at.elapsed() < SOON, "{code}: {:?}", put_back_at.elapsed());
        assert_eq!(sent.rounds, 1, "{code}");
        app.finish().await;
    }
}

#[tokio::test]
async fn messages_held_back_by_a_cooldown_are_sent_by_a_provider_added_to_the_chain() {
    let (database, full, new) = (Arc::new(Database::new().await), gateway().await, gateway().await);
    full.set_fault(until_tomorrow(402)).unwrap();
    let setup = Setup::new().http("full", &full.url());
    let app = TestApp::start_on(database.clone(), &setup).await;
    let ids = app.send_all(emails("ada", 5)).await;
    // Any of them may be the one that is tried; the others then wait.
    until("one was tried", || async { database.count("event").await > 0 }).await;
    app.finish().await;

    let restarted_at = Instant::now();
    let app = TestApp::start_on(database, &setup.http("new", &new.url())).await;
    app.wait_for_all(&ids, Status::SuccessSent).await;
    assert!(restarted_at.elapsed() < SOON, "{:?}", restarted_at.elapsed());
    assert_eq!(new.inbox().count(), 5);
    app.finish().await;
}

#[tokio::test]
async fn messages_held_back_by_a_failing_provider_are_sent_when_one_is_turned_on() {
    let turn_on = async |turned_on: &str| {
        let (failing, spare) = (gateway().await, gateway().await);
        let setup = Setup::new().http("failing", &failing.url()).http("spare", &spare.url()).set("retry.pause", "1h");
        failing.set_fault(until_tomorrow(503)).unwrap();
        let app = TestApp::start(&setup).await;
        app.set_provider_mode("spare", ProviderMode::Off).await.unwrap();
        let id = app.send(email_to("ada@example.net")).await;
        app.wait(&id, |status| status.rounds == 1).await;
        until("it is due", || async { app.database.count("pending where due_at <= now()").await == 1 }).await;
        failing.set_fault(Fault::None).unwrap();
        let turned_on_at = Instant::now();
        app.set_provider_mode(turned_on, ProviderMode::On).await.unwrap();
        let sent = app.wait_for(&id, Status::SuccessSent).await;
        assert!(turned_on_at.elapsed() < SOON, "{turned_on}: {:?}", turned_on_at.elapsed());
        assert_eq!(history(&sent).last().unwrap(), &format!("2 ATTEMPT {turned_on} ACCEPTED"));
        app.finish().await;
    };
    tokio::join!(Box::pin(turn_on("spare")), Box::pin(turn_on("failing")));
}

/// Statuses of messages after an outage in which the provider was probed many times.
async fn survive_an_outage(count: usize) -> Vec<GetStatusResponse> {
    let gateway = gateway().await;
    gateway.set_fault(Fault::Status { code: 503, retry_after: None }).unwrap();
    let at = |key: &str| format!("providers.gateway.breaker.{key}");
    let setup = Setup::new().http("gateway", &gateway.url()).set("retry.pause", "10ms").set("retry.max_rounds", 6);
    let setup = setup.set(&at("consecutive_failures"), 3).set(&at("open_for"), "10ms").set(&at("open_longest"), "20ms");
    let app = TestApp::start(&setup).await;
    let ids = app.send_all(emails("ada", count)).await;
    // More attempts than all messages together have rounds.
    let tries = "event where kind = 'ATTEMPT'";
    until("it was tried often", || async { app.database.count(tries).await > 8 * count as i64 }).await;
    for id in &ids {
        let status = app.status(id).await;
        assert!(!matches!(status.status(), Status::FailedRetriesExhausted), "given up: {:?}", history(&status));
    }
    gateway.set_fault(Fault::None).unwrap();
    let sent = app.wait_for_all(&ids, Status::SuccessSent).await;
    app.finish().await;
    sent
}

#[tokio::test]
#[ignore = "slow"]
async fn a_single_message_survives_an_outage_like_one_of_many() {
    for count in [1, 6] {
        for status in survive_an_outage(count).await {
            // The outage counts as one round at most, and the success as another.
            assert!(status.rounds <= 2, "{} rounds of one of {count}", status.rounds);
        }
    }
}

#[tokio::test]
async fn an_untried_message_is_tried_after_an_outage_longer_than_the_maximum_wait() {
    let (database, gateway) = (Database::new().await, gateway().await);
    let setup = Setup::new().http("gateway", &gateway.url()).set("retry.longest_wait", "1s");
    let setup = setup.set("retry.pause", "200ms");
    let accepts = Process::start(&database, &setup.clone().set("process.roles", json!(["api"]))).await;
    let ids = accepts.send_all(emails("ada", 20)).await;
    let over = "pending where give_up_at < now() - interval '1 second'";
    until("their time has passed", || async { database.count(over).await == 20 }).await;

    // The extra wait must not end before they are sent.
    let sends = Process::start(&database, &setup.set("retry.longest_wait", "1h")).await;
    accepts.wait_for_all(&ids, Status::SuccessSent).await;
    let told = sends.wrote("they get a try now").await;
    assert!(told.contains("\"messages\":20"), "{told}");
    sends.finish().await;
    accepts.finish().await;
}

/// Waits until the only message meets the condition, and then shortens its waits by an hour.
async fn skip_an_hour(database: &Database, condition: &str) {
    let update = format!(
        "with changed as (
            update pending
            set give_up_at = give_up_at - interval '1 hour', due_at = greatest(due_at - interval '1 hour', now())
            where {condition}
            returning id
        )
        select exists (select from changed)"
    );
    until(condition, || database.scalar::<bool>(&update)).await;
}

#[tokio::test]
#[ignore = "slow"]
async fn a_message_that_waited_too_long_for_its_chain_gets_one_more_wait_only() {
    let (database, gateway) = (Database::new().await, gateway().await);
    let setup = Setup::new().http("gateway", &gateway.url()).set("retry.longest_wait", "1h");
    // One round only: a message whose wait ends during a round is given up without the log line.
    database.postpone_retries().await;
    let process = Process::start(&database, &setup).await;
    process.set_provider_mode("gateway", ProviderMode::Off).await.unwrap();
    until("the process knows the mode", || async { !process.is_serving("postrider.providers").await }).await;
    let id = process.send(email_to("ada@example.net")).await;
    skip_an_hour(&database, "status = 'NOT_YET_SENT'").await;
    let over = "pending where give_up_at < now() - interval '2 seconds' and status = 'NOT_YET_SENT'";
    until("it waits on", || async { database.count(over).await == 1 }).await;

    gateway.set_fault(Fault::Status { code: 503, retry_after: None }).unwrap();
    process.set_provider_mode("gateway", ProviderMode::On).await.unwrap();
    skip_an_hour(&database, "status = 'REQUIRED_RESEND' and rounds > 0").await;
    let given_up = process.wait_for(&id, Status::FailedRetriesExhausted).await;
    assert!(given_up.rounds > 0, "{:?}", history(&given_up));
    assert_eq!(history(&given_up).last().unwrap(), "GAVE_UP");
    let told = process.wrote("given up after retry.longest_wait").await;
    assert!(told.contains("\"messages\":1"), "{told}");
    process.finish().await;
}

#[tokio::test]
async fn a_clock_ahead_of_the_database_costs_few_statements_and_no_delay() {
    let gateway = gateway().await;
    // Polling alone would be too slow.
    let setup = Setup::new().http("gateway", &gateway.url()).set("dispatch.poll_longest", "30s");
    let app = TestApp::start(&setup.set("dispatch.express", false).set("retry.pause", "500ms")).await;
    let first = app.send(email_to("first@example.net")).await;
    app.wait_for(&first, Status::SuccessSent).await;
    gateway.set_fault(Fault::Status { code: 503, retry_after: None }).unwrap();
    let again = app.send(email_to("again@example.net")).await;
    app.wait(&again, |status| status.rounds >= 1).await;
    gateway.set_fault(Fault::None).unwrap();

    let statements = StatementCounter::start();
    app.set_clock_ahead(time::Duration::milliseconds(400));
    let ahead = app.send(email_to("ahead@example.net")).await;
    sleep(Duration::from_millis(1500)).await;
    let count = statements.take();
    assert!(count <= 31, "{count} statements");
    for id in [again, ahead] {
        tokio::time::timeout(Duration::from_secs(5), app.wait_for(&id, Status::SuccessSent))
            .await
            .expect("before a poll");
    }
    app.finish().await;
}
