//! What the overview and the lanes report.

use std::time::{Duration, SystemTime};

use postrider::proto::v1::{Priority, SendEmailRequest};

use super::{KEY, System, short, visitor::Visitor};
use crate::support::{
    app::TestApp,
    caller::{email_to, emails, until},
    postgres::Database,
};

/// For faults that only the HTTP provider has.
async fn gateway_first() -> System {
    System::start_on(Database::new().await, |setup| setup.set("chains.default", vec!["backup", "primary"])).await
}

#[tokio::test]
async fn failed_messages_are_grouped_by_client_across_lanes_and_their_provider_is_named() {
    let system = System::start().await;
    let visitor = Visitor::signed_in(&system.app, KEY).await;
    visitor.get("").await.assert(200, "Nothing needs attention");
    let urgent = SendEmailRequest { priority: Priority::High.into(), ..email_to("b@example.net") };
    system.failed("shop", emails("a", 14).into_iter().chain([urgent])).await;
    for client in ["c1", "c2", "c3", "c4", "c5"] {
        system.failed(client, emails(client, 1)).await;
    }
    let overview = visitor.get("").await;
    overview.assert(
        200,
        "15 messages of client shop failed: not retryable Last outcome: recipient rejected, at provider primary",
    );
    overview.assert(200, "And 1 more group");
    let warning = "Many attempts have failed at provider primary 20 of 20";
    until(warning, || async { visitor.get("").await.text().contains(warning) }).await;
    system.app.finish().await;
}

#[tokio::test]
async fn a_missing_dispatcher_and_the_longest_wait_are_shown_and_scheduled_messages_do_not_count() {
    let System { app: dispatcher, setup, .. } = System::start().await;
    let app = TestApp::start_on(dispatcher.database.clone(), &setup.set("process.roles", vec!["api"])).await;
    dispatcher.finish().await;
    let send_at = Some((SystemTime::now() + Duration::from_secs(86_400)).into());
    app.send(SendEmailRequest { send_at, ..email_to("later@example.net") }).await;
    let oldest = app.send(email_to("a@example.net")).await;
    app.send(email_to("b@example.net")).await;
    let visitor = Visitor::signed_in(&app, KEY).await;
    let stopped = "no process with the role dispatch is running Since";
    until(stopped, || async { visitor.get("").await.text().contains(stopped) }).await;
    let overview = visitor.get("").await;
    overview.assert(200, &format!("message {}", short(&oldest)));
    assert!(!overview.text().contains("is delayed"));
    let delayed = "is delayed 2 messages waiting, the oldest for 2 h";
    until(delayed, || async {
        // Maintenance corrects the clock from time to time.
        app.set_clock_ahead(time::Duration::minutes(130));
        visitor.get("").await.text().contains(delayed)
    })
    .await;
    let lanes = visitor.get("lanes").await.body;
    assert!(lanes.contains(r#""Waiting">2<"#) && lanes.contains(r#""Scheduled">1<"#), "{lanes}");
    app.finish().await;
}

#[tokio::test]
async fn a_paused_lane_is_reported_with_the_start_of_its_pause() {
    let system = System::start().await;
    let (visitor, database) = (Visitor::signed_in(&system.app, KEY).await, &system.app.database);
    let set_mode = async |mode: &str| {
        let form = format!("client=shop&chain=default&priority=NORMAL&mode={mode}");
        assert_eq!(visitor.post("lane-mode", &form).await.status, 303);
    };
    database
        .execute("insert into lane (chain, priority, client, paused) values ('default', 'NORMAL', 'shop', true)")
        .await;
    visitor.get("").await.assert(200, "is paused 0 messages waiting. Since");
    database.execute("update lane set paused_since = '2020-01-02 03:04:05Z'").await;
    set_mode("pause").await;
    visitor.get("").await.assert(200, "Since 2020-01-02 03:04:05");
    set_mode("resume").await;
    assert_eq!(system.count("lane where paused_since is not null").await, 0);
    set_mode("pause").await;
    assert_eq!(system.count("lane where paused_since > now() - interval '1 hour'").await, 1);
    system.app.finish().await;
}

#[tokio::test]
async fn a_call_that_hangs_is_reported() {
    let system = gateway_first().await;
    system.backup.set_fault("hold".parse().unwrap()).unwrap();
    system.app.send(email_to("a@example.net")).await;
    until("the call", || async { system.count("pending where begun_at is not null").await == 1 }).await;
    system.app.database.execute("update pending set begun_at = begun_at - interval '1 minute'").await;
    let overview = Visitor::signed_in(&system.app, KEY).await.get("").await;
    overview.assert(200, "Provider backup is slow to answer 1 call in progress. Since");
    system.backup.set_fault("none".parse().unwrap()).unwrap();
    system.app.finish().await;
}

#[tokio::test]
async fn a_chain_is_not_said_to_continue_with_a_provider_that_has_problems_itself() {
    let system = System::start().await;
    let visitor = Visitor::signed_in(&system.app, KEY).await;
    for (state, text) in [
        (r#"domains = '{"shop.example": "2999-01-01T00:00:00Z"}'"#, "backup, which refuses some sender domains"),
        ("domains = '{}', open_until = now() - interval '1 minute'", "backup, which may not have recovered"),
    ] {
        system.app.database.execute(&format!("update provider_state set {state}")).await;
        visitor.get("").await.assert(200, text);
        visitor.get("provider-mode?provider=primary&mode=off").await.assert(200, text);
    }
    system.app.finish().await;
}

#[tokio::test]
async fn the_cause_is_shown_again_if_a_provider_still_fails_after_its_cooldown_was_ended() {
    let system = gateway_first().await;
    let visitor = Visitor::signed_in(&system.app, KEY).await;
    let end_cooldown = || visitor.post("provider-mode", "provider=backup&mode=on&only_if_on=1");
    system.backup.set_fault("status:401".parse().unwrap()).unwrap();
    for _ in 0..2 {
        until("the provider is unavailable", || async {
            system.sent(SendEmailRequest { idempotency_key: String::new(), ..email_to("a@example.net") }).await;
            system.count("provider_state where misconfigured_until > now()").await == 1
        })
        .await;
        visitor.get("providers").await.assert(200, "(401 SANDBOX_FAULT)");
        end_cooldown().await;
    }
    visitor.post("provider-mode", "provider=backup&mode=off").await;
    end_cooldown().await;
    assert_eq!(system.count("provider_state where mode = 'off'").await, 1, "an outdated page turned it on");
    system.app.finish().await;
}

#[tokio::test]
async fn the_link_of_a_lane_lists_and_cancels_only_its_messages() {
    let system = System::start().await;
    let bulk = SendEmailRequest { priority: Priority::Bulk.into(), ..email_to("bulk@example.net") };
    let ids = system.failed("shop", [bulk, email_to("normal@example.net")]).await;
    let lane: i32 = system.app.database.scalar("select id from lane where priority = 'BULK'").await;
    let (visitor, list) = (Visitor::signed_in(&system.app, KEY).await, format!("messages?lane={lane}"));
    assert!(visitor.get("lanes").await.body.contains(&list));
    let listed = visitor.get(&list).await.text();
    assert!(listed.contains("bulk@example.net") && !listed.contains("normal@"), "{listed}");
    let question = visitor.get(&format!("cancel?all=1&lane={lane}")).await;
    question.assert(200, "Cancel 1 message? Lane Client shop (chain default, bulk priority)");
    visitor.post("cancel", &format!("all=1&lane={lane}&count=1")).await;
    visitor.get(&format!("message?id={}", ids[0])).await.assert(200, "Message Canceled");
    visitor.get(&format!("message?id={}", ids[1])).await.assert(200, "not retryable 1 recipient not reached");
    system.app.finish().await;
}

#[tokio::test]
async fn a_large_backlog_is_counted_again_after_an_action() {
    let system = System::start().await;
    system.failed("shop", emails("a", 1)).await;
    let database = &system.app.database;
    let fill = "insert into pending (id, failed_at, give_up_at, lane, status, hold)
        select gen_random_uuid(), now(), now(), lane, status, false from pending, generate_series(1, 10000)";
    database.execute(fill).await;
    let visitor = Visitor::signed_in(&system.app, KEY).await;
    visitor.get("lanes").await.assert(200, "10,001");
    database.execute("delete from pending where attempts = 0").await;
    // Any action makes the next page count again.
    visitor.post("add-suppression", "address=a@example.org").await;
    until("the next count", || async { !visitor.get("lanes").await.text().contains("10,001") }).await;
    system.app.finish().await;
}
