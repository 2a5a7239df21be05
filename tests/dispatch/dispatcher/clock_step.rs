//! A backoff, a cooldown or an unrenewed lease that began in the future is over.

use std::{sync::Arc, time::Duration};

use postrider_proto::v1::{SendEmailRequest, Status};
use postrider_store::NoticeLease;
use postrider_test_support::{
    app::TestApp,
    caller::{email_to, until},
    http_peer::{Behaviour, HttpPeer, response},
    outbox::claim,
    postgres::Database,
    setup::Setup,
};
use time::macros::datetime;
use uuid::Uuid;

const AHEAD: &str = "2041-02-27 10:00";
const RIGHT: &str = "2041-02-26 10:00";

/// A database whose clock is a day ahead, and a gateway that gives these answers.
async fn prepare(answers: &[(u16, &str)]) -> (Arc<Database>, HttpPeer, Setup) {
    let database = Arc::new(Database::new().await);
    database.set_clock(AHEAD).await;
    let answer = |&(status, headers): &(u16, &str)| Behaviour::Answer(response(status, headers, ""));
    let peer = HttpPeer::start(&Vec::from_iter(answers.iter().map(answer))).await;
    let setup = Setup::new().http("gateway", &peer.url()).set("retention.interval", "200ms");
    (database, peer, setup)
}

async fn until_one(database: &Database, rows: &str) {
    until(rows, || async { database.count(rows).await == 1 }).await;
}

/// Waits until the statement has run, which a failed webhook from the future shows.
async fn until_waits_are_ended(database: &Database) {
    database
        .execute(
            "delete from webhook_queue;
            insert into webhook_queue (client, position, last_attempt_at, due_at)
            values ('other', 1, now() + interval '1 day', now() + interval '1 day')",
        )
        .await;
    until_one(database, "webhook_queue where due_at <= now()").await;
}

#[tokio::test]
async fn a_backoff_is_over_and_neither_a_send_at_nor_a_record_changes() {
    let (database, _peer, setup) = prepare(&[(500, "")]).await;
    let app = TestApp::start_on(database.clone(), &setup).await;
    database.postpone_retries().await;
    let retried = app.send(email_to("ada@example.net")).await;
    app.wait_for(&retried, Status::RequiredResend).await;
    database.execute("update lane set paused = true").await;
    let api = TestApp::start_on(database.clone(), &setup.set("process.roles", ["api"])).await;
    let send_at = Some(std::time::SystemTime::from(datetime!(2041-02-28 10:00 UTC)).into());
    let planned = api.send(SendEmailRequest { send_at, ..email_to("bob@example.net") }).await;
    let untried = api.send(email_to("cy@example.net")).await;
    api.finish().await;
    let record = format!("select concat(possible_copies, last_attempt_at) from pending where id = '{retried}'");
    let before: String = database.scalar(&record).await;

    database.set_clock(RIGHT).await;
    until_waits_are_ended(&database).await;
    assert_eq!(database.scalar::<String>(&record).await, before);
    assert_eq!(database.count(&format!("pending where id in ('{retried}', '{untried}') and due_at <= now()")).await, 2);
    assert_eq!(database.count(&format!("pending where id = '{planned}' and due_at = '2041-02-28 10:00Z'")).await, 1);
    app.finish().await;
}

#[tokio::test]
async fn a_statement_that_has_waited_for_a_lock_ends_no_backoff() {
    let (database, _peer, setup) = prepare(&[(500, "")]).await;
    let app = TestApp::start_on(database.clone(), &setup).await;
    database.postpone_retries().await;
    let id = app.send(email_to("ada@example.net")).await;
    app.wait_for(&id, Status::RequiredResend).await;
    let due_at = format!("select due_at::text from pending where id = '{id}'");
    let before: String = database.scalar(&due_at).await;
    // Each statement seems to have begun 75 s before it runs.
    database
        .execute(
            "create or replace function pg_catalog.now() returns timestamptz language sql stable
                as $$ select transaction_timestamp() + public.clock_offset() - interval '75 seconds' $$",
        )
        .await;
    until_waits_are_ended(&database).await;
    assert_eq!(database.scalar::<String>(&due_at).await, before);
    app.finish().await;
}

#[tokio::test]
async fn the_lease_of_a_process_that_died_ends_and_a_renewed_one_stays() {
    let (database, _peer, setup) = prepare(&[(200, "")]).await;
    let setup = setup.set("process.roles", ["api", "maintain"]).set("dispatch.lease", "10m");
    let app = TestApp::start_on(database.clone(), &setup).await;
    let (dead, renewed) = (app.send(email_to("ada@example.net")).await, app.send(email_to("bob@example.net")).await);
    assert_eq!(claim(&database.outbox, 2).await.len(), 2);
    database
        .execute(&format!("update pending set due_at = '{RIGHT}Z'::timestamptz + '5 min' where id = '{renewed}'"))
        .await;

    database.set_clock(RIGHT).await;
    until_waits_are_ended(&database).await;
    let within_a_lease = "due_at between now() + interval '5 min' and now() + interval '10 min'";
    assert_eq!(database.count(&format!("pending where id = '{dead}' and {within_a_lease}")).await, 1);
    assert_eq!(database.count(&format!("pending where id = '{renewed}' and due_at = '2041-02-26 10:05Z'")).await, 1);
    let taken_over = TestApp::start_on(database.clone(), &setup.unset("process.roles")).await;
    database.execute("update pending set due_at = now()").await;
    taken_over.wait_for_all(&[dead, renewed], Status::SuccessSent).await;
    taken_over.finish().await;
    app.finish().await;
}

#[tokio::test]
async fn a_cooldown_is_over_also_after_a_restart() {
    let (database, _peer, setup) = prepare(&[(429, "retry-after: 600\r\n"), (200, "")]).await;
    let app = TestApp::start_on(database.clone(), &setup).await;
    let id = app.send(email_to("ada@example.net")).await;
    until_one(&database, "provider_state where resting_until > now()").await;
    app.finish().await;

    database.set_clock(RIGHT).await;
    let app = TestApp::start_on(database, &setup).await;
    app.wait_for(&id, Status::SuccessSent).await;
    app.finish().await;
}

#[tokio::test]
async fn checks_and_the_lease_for_notices_do_not_wait_for_the_time_of_the_last_ones() {
    let (database, _peer, setup) = prepare(&[(200, "")]).await;
    let setup = setup.set("checks.interval", "1h");
    let app = TestApp::start_on(database.clone(), &setup).await;
    until_one(&database, "provider_check where checked_at is not null").await;
    app.wait_for(&app.send(email_to("ada@example.net")).await, Status::SuccessSent).await;
    app.finish().await;
    assert_eq!(database.count("provider_traffic where accepted_at is not null").await, 1);
    database.execute("delete from alert_state").await;
    let take_lease = async || {
        let lease = database.store.cluster.acquire_notice_lease(Uuid::now_v7(), Duration::from_secs(600)).await;
        matches!(lease.unwrap(), NoticeLease::Acquired { .. })
    };
    assert!(take_lease().await && !take_lease().await);

    database.set_clock(RIGHT).await;
    assert!(take_lease().await);
    let app = TestApp::start_on(database.clone(), &setup).await;
    until_one(&database, "provider_check where checked_at <= now()").await;
    assert_eq!(database.count("provider_traffic where accepted_at <= now()").await, 1);
    app.finish().await;
}
