//! Status events by stream, by command and by webhook. `outbox/status_events.rs` tries each way in which a message ends.

use std::{
    collections::BTreeMap,
    time::{Duration, SystemTime},
};

use futures_util::future::join_all;
use postrider_devtools::sandbox::http::{HttpOptions, HttpServer};
use postrider_email::{
    delivery::{Bounce, BounceReason, DeliveryEventKind, EventCause},
    message::ClientId,
};
use postrider_proto::v1::{
    EmailResult, ListFailedWebhooksRequest, Priority, RecipientState, RecipientStatus, SendEmailRequest,
    SetLaneModeRequest, Status, StatusEventKind, StreamEventsRequest, StreamedEvent,
    operator_service_client::OperatorServiceClient,
};
use postrider_test_support::{
    app::TestApp,
    caller::{Caller, WAIT_TIMEOUT, email_to, emails, until},
    documents::blocks,
    events::reports::{delays, message, record},
    http_peer::HttpPeer,
    installed::openapi_script,
    postgres::Database,
    process::Process,
    program::{run, run_with_input},
    setup::Setup,
};
use serde_json::{Value, json};
use tokio::time::timeout;

use super::{
    reports::{command, setup},
    stream::{Events, next, open, read, read_all, reason},
    suppression::{email, suppress},
    webhooks::{answer, id_of, posting_to, queued, with_webhook},
};

fn asking(cursor: &str) -> StreamEventsRequest {
    StreamEventsRequest { cursor: cursor.into(), status_events: true, ..Default::default() }
}

/// All events so far that follow the cursor, with status events.
async fn read_asking(url: &str, cursor: &str) -> Result<Vec<StreamedEvent>, tonic::Status> {
    read_all(url, "default", asking(cursor)).await
}

/// Subscribes, and returns the cursor before all events.
async fn subscribe(url: &str) -> String {
    open(url, "default", asking("")).await.unwrap().1
}

async fn next_event(stream: &mut Events) -> StreamedEvent {
    let [event] = next(stream).await.unwrap().expect("no end").events.try_into().expect("one event");
    event
}

fn tomorrow(request: SendEmailRequest) -> SendEmailRequest {
    SendEmailRequest { send_at: Some((SystemTime::now() + Duration::from_hours(24)).into()), ..request }
}

/// Stores a message and cancels it.
async fn canceled(service: &Caller) -> String {
    let id = service.send(tomorrow(email("anna@example.net", &[], &[]))).await;
    service.cancel(&id).await;
    id
}

fn messages(events: &[StreamedEvent]) -> Vec<&str> {
    events.iter().map(|event| event.message_id.as_str()).collect()
}

#[tokio::test]
async fn each_kind_comes_by_stream_and_webhook_and_names_refused_and_suppressed_addresses() {
    let gateway = HttpServer::start(HttpOptions::default()).await.unwrap();
    gateway.switch().switch_to("reject:*@bad.example").unwrap();
    let mut endpoint = HttpPeer::start(&[answer(200, "")]).await;
    let setup = with_webhook(Setup::new().http("primary", &gateway.url()), "events", &endpoint);
    let app =
        TestApp::start(&setup.set("events.webhook.kinds", json!(["SENT", "FAILED", "EXPIRED", "CANCELED"]))).await;
    suppress(&app, "gone@example.net").await;
    let (mut stream, _) = open(app.url(), "default", asking("")).await.unwrap();
    // Compares the next event of the stream with the message and with the webhook, and returns the webhook's body.
    let mut ended = async |id: String, kind: StatusEventKind, name: &str| {
        let (event, posted) = (next_event(&mut stream).await, endpoint.request().await);
        let (status, message, body) = (event.status.unwrap(), app.status(&id).await, posted.json());
        assert_eq!((&event.message_id, event.delivery, status.kind()), (&id, None, kind));
        // An event has no result.
        let without_result =
            |recipient| RecipientStatus { result: 0, reason: String::new(), not_arrived_reason: 0, ..recipient };
        let recipients = Vec::from_iter(message.recipients.into_iter().map(without_result));
        assert_eq!((status.status, &status.recipients), (message.status, &recipients));
        assert_eq!((id_of(&posted), &body["type"]), (event.event_id, &json!(name)));
        assert_eq!(status.recipients.len(), body["data"]["recipients"].as_array().unwrap().len());
        (status.recipients, body)
    };

    let mut request = email("anna@example.net", &["bob@bad.example"], &["gone@example.net"]);
    (request.correlation_id, request.idempotency_key) = ("order-4711".into(), "invoice-4711".into());
    let fields = request.email.as_mut().unwrap();
    (fields.tags, fields.metadata) = (vec!["invoice".into()], [("order".into(), "4711".into())].into());
    let (_, body) = ended(app.send(request).await, StatusEventKind::Sent, "email.sent").await;
    let documented = blocks("docs/events.md", "json").into_iter().find(|block| block.contains("email.sent")).unwrap();
    let mut expected: Value = serde_json::from_str(&documented).unwrap();
    for varying in ["/timestamp", "/data/event_id", "/data/message_id", "/data/received_at"] {
        *expected.pointer_mut(varying).unwrap() = body.pointer(varying).unwrap().as_str().unwrap().into();
    }
    assert_eq!(body, expected);

    for (address, code) in [("bob@bad.example", "550 5.1.1"), ("gone@example.net", "SUPPRESSED")] {
        let (recipients, body) =
            ended(app.send(email_to(address)).await, StatusEventKind::Failed, "email.failed").await;
        let recipient = &recipients[0];
        assert_eq!(
            (&*recipient.address, recipient.state(), &*recipient.code),
            (address, RecipientState::Rejected, code)
        );
        assert_eq!(body["data"]["status"], "FAILED_NOT_RETRYABLE");
    }
    ended(canceled(&app).await, StatusEventKind::Canceled, "email.canceled").await;
    let expiring = app.send(tomorrow(email_to("late@example.net"))).await;
    app.database.execute("update pending set due_at = now(), expire_at = now() where due_at is not null").await;
    // Setting the mode of a lane makes the dispatcher read the lanes again.
    let (chain, client, priority) = ("default".into(), "default".into(), Priority::Normal.into());
    app.set_lane_mode(SetLaneModeRequest { chain, client, priority, paused: false }).await.unwrap();
    ended(expiring, StatusEventKind::Expired, "email.expired").await;

    let printed = run(command(app.url(), "events --status-events")).await;
    let sent = "SENT  SUCCESS_SENT  anna@example.net ACCEPTED, bob@bad.example REJECTED 550 5.1.1, gone@example.net \
                REJECTED SUPPRESSED\n";
    assert!(printed.expect_success().contains(sent) && printed.expect_success().lines().count() == 5, "{printed:?}");
    let printed = run(command(app.url(), "events --status-events --output=json")).await;
    let first: Value = serde_json::from_str(printed.expect_success().lines().next().unwrap()).unwrap();
    assert_eq!((&first["kind"], &first["recipients"][2]["code"]), (&json!("SENT"), &json!("SUPPRESSED")));
    queued(&app.database, 0, "true").await;
    assert!(endpoint.is_quiet());
    app.finish().await;
}

#[tokio::test]
async fn a_webhook_without_kinds_hears_of_a_suppressed_customer_with_or_without_an_archive() {
    let gateway = HttpServer::start(HttpOptions::default()).await.unwrap();
    let mut endpoint = HttpPeer::start(&[answer(200, "")]).await;
    let setup = with_webhook(Setup::defaults().http("primary", &gateway.url()), "events", &endpoint);
    let app = TestApp::start(&setup).await;
    until("the webhook has subscribed", || async { app.database.count("status_subscription").await > 0 }).await;
    suppress(&app, "gone@example.net").await;

    for (bcc, kind) in [(&["archive@example.com"][..], "email.sent"), (&[], "email.failed")] {
        let request = SendEmailRequest { idempotency_key: kind.to_owned(), ..email("gone@example.net", &[], bcc) };
        let id = app.send(request).await;
        let event = endpoint.request().await.json();
        assert_eq!((&event["type"], &event["data"]["message_id"]), (&json!(kind), &json!(id)));
        assert_eq!(app.status(&id).await.result(), EmailResult::NotArrived);
    }
    app.finish().await;
}

#[tokio::test]
#[ignore = "slow"]
async fn a_stream_and_a_webhook_that_do_not_ask_get_none_and_keep_their_cursor() {
    let mut endpoint = HttpPeer::start(&[answer(200, "")]).await;
    let app = TestApp::start(&posting_to(&endpoint).set("events.webhook.kinds", ["DELAYED"])).await;
    let url = app.url();
    let (mut stream, plain) = open(url, "default", StreamEventsRequest::default()).await.unwrap();
    canceled(&app).await;
    assert_eq!(app.database.count("status_subscription").await + app.database.count("status_event_staged").await, 0);

    let start = subscribe(url).await;
    let (first, second) = (canceled(&app).await, canceled(&app).await);
    assert_eq!(messages(&read_asking(url, &start).await.unwrap()), [&first, &second]);
    record(&app.database, delays(&first, 0..1)).await;
    assert!(next_event(&mut stream).await.delivery.is_some());
    assert_eq!(endpoint.request().await.json()["type"], "email.delayed");
    let all = read_asking(url, &start).await.unwrap();
    assert_eq!(messages(&all), [&first, &second, &first]);

    // Retention removes the first status event.
    let position: i64 = app.database.scalar("select min(position) from status_event").await;
    app.database.execute(&format!("delete from status_event where position = {position}")).await;
    app.database
        .execute(&format!("insert into delivery_event_removed values (status_log('default'), {position})"))
        .await;
    assert_eq!(reason(read_asking(url, &start).await), "CURSOR_EXPIRED");
    assert_eq!(messages(&read(url, "default", &plain).await.unwrap()), [&first]);
    // A caller may begin and cease to ask with the cursor that it has.
    for cursor in ["", &plain, &all[0].cursor] {
        assert_eq!(read_asking(url, cursor).await.unwrap(), all[1..]);
    }
    assert_eq!(messages(&read(url, "default", &all[1].cursor).await.unwrap()), [&first]);
    assert_eq!(reason(read_all(url, "orders", asking(&all[1].cursor)).await), "INVALID_REQUEST");
    queued(&app.database, 0, "true").await;
    assert!(endpoint.is_quiet());
    app.finish().await;
}

#[tokio::test]
async fn a_stream_that_stops_asking_and_asks_again_neither_duplicates_nor_skips() {
    let endpoint = HttpPeer::start(&[answer(200, "")]).await;
    let app = TestApp::start(&posting_to(&endpoint)).await;
    let url = app.url();
    let start = subscribe(url).await;
    let first = canceled(&app).await;
    let [event] = read_asking(url, &start).await.unwrap().try_into().expect("one event");
    let second = canceled(&app).await;
    record(&app.database, delays(&first, 0..1)).await;
    let [delay] = read(url, "default", &event.cursor).await.unwrap().try_into().expect("one event");
    assert!(delay.delivery.is_some());
    assert_eq!(messages(&read_asking(url, &delay.cursor).await.unwrap()), [&second]);
    app.finish().await;
}

#[tokio::test]
async fn a_subscription_outlasts_all_processes_and_its_cursors_expire_when_it_lapses() {
    let (database, setup) = (Database::new().await, setup().set("events.retention", "30days"));
    let service = Process::start(&database, &setup).await;
    let start = subscribe(service.url()).await;
    service.kill().await;
    let service = Process::start(&database, &setup).await;
    let first = canceled(&service).await;
    service.kill().await;
    database.execute("update status_subscription set expires_at = expires_at - interval '29 days'").await;

    let service = Process::start(&database, &setup).await;
    let second = canceled(&service).await;
    let all = read_asking(service.url(), &start).await.unwrap();
    assert_eq!(messages(&all), [&first, &second]);

    database.execute("update status_subscription set expires_at = now()").await;
    canceled(&service).await;
    assert_eq!(reason(read_asking(service.url(), &all[1].cursor).await), "CURSOR_EXPIRED");
    assert_eq!(messages(&read_asking(service.url(), "").await.unwrap()), [&first, &second]);

    // An open stream renews it.
    let from_now = StreamEventsRequest { from_now: true, ..asking("") };
    let (mut stream, _) = open(service.url(), "default", from_now).await.unwrap();
    database.execute("update status_subscription set expires_at = now() + interval '1 day'").await;
    let renewed = "status_subscription where expires_at > now() + interval '30 days'";
    until("it is renewed", || async { database.count(renewed).await == 4 }).await;
    let third = canceled(&service).await;
    assert_eq!(next_event(&mut stream).await.message_id, third);
    service.kill().await;
}

#[tokio::test]
#[ignore = "slow"]
async fn readers_at_two_processes_get_each_event_once_and_in_one_order_despite_slow_commits() {
    let first = TestApp::start(&setup()).await;
    let second = TestApp::start_on(first.database.clone(), &setup()).await;
    let slow_commits = "
        create function slow_commit() returns trigger language plpgsql
            as $$ begin perform pg_sleep(random() * 0.02); return null; end $$;
        create constraint trigger slow_commit after insert on status_event_staged initially deferred
            for each row execute function slow_commit();
        create constraint trigger slow_commit after insert on status_event initially deferred
            for each row execute function slow_commit()";
    first.database.execute(slow_commits).await;
    let start = subscribe(first.url()).await;
    let mut ids = first.send_all(emails("anna", 60).into_iter().map(tomorrow)).await;
    let write = async |ids: &[String]| {
        for id in ids {
            second.cancel(id).await;
            record(&first.database, delays(id, 0..1)).await;
        }
    };
    let follow = async |url: &str| {
        let mut seen: Vec<StreamedEvent> = Vec::new();
        while seen.len() < 120 {
            seen.extend(read_asking(url, seen.last().map_or(&start, |last| &last.cursor)).await.unwrap());
        }
        seen
    };
    let reading = timeout(WAIT_TIMEOUT, join_all([first.url(), second.url()].map(follow)));
    let (seen, _) = tokio::join!(reading, join_all(ids.chunks(10).map(write)));
    let all = read_asking(first.url(), &start).await.unwrap();
    assert!(seen.expect("no event is missed").iter().all(|seen| *seen == all));
    let mut ended: Vec<&str> = all.iter().filter(|event| event.status.is_some()).map(|one| &*one.message_id).collect();
    ended.sort_unstable();
    ids.sort_unstable();
    assert_eq!(ended, ids);
    second.finish().await;
    first.finish().await;
}

#[tokio::test]
async fn failed_webhooks_of_both_sorts_are_listed_in_order_counted_and_retried() {
    let mut endpoint = HttpPeer::start(&[500, 500, 500, 200].map(|status| answer(status, ""))).await;
    let setup = posting_to(&endpoint).set("events.webhook.retry_for", "0s");
    let app = TestApp::start(&setup.set("events.webhook.kinds", json!(["CANCELED", "DELAYED"]))).await;
    let (url, mut posted) = (app.url(), Vec::new());
    for index in 0..3 {
        match index {
            1 => record(&app.database, delays(&message(url, "default").await, 0..1)).await,
            _ => assert_eq!(app.status(&canceled(&app).await).await.status(), Status::Canceled),
        }
        posted.push(id_of(&endpoint.request().await));
    }
    queued(&app.database, 3, "due_at is null").await;
    let client = ClientId::new("default");
    assert_eq!(app.database.store.webhooks.webhook_backlogs(&[client]).await.unwrap()[0].given_up, 3);
    let mut operator = OperatorServiceClient::connect(url.to_owned()).await.unwrap();
    let mut page_token = String::new();
    for id in &posted {
        let request = ListFailedWebhooksRequest { client: String::new(), page_size: 1, page_token };
        let page = operator.list_failed_webhooks(request).await.unwrap().into_inner();
        assert_eq!((&*page.webhooks[0].client, &page.webhooks[0].event_id), ("default", id));
        page_token = page.next_page_token;
    }
    assert_eq!(page_token, "");
    assert_eq!(run(command(url, "webhooks --of-client default")).await.expect_success().matches("given up").count(), 3);
    assert_eq!(run(command(url, "webhooks --of-client orders")).await.expect_success().matches("given up").count(), 0);

    assert_eq!(
        run(command(url, &format!("webhooks retry default {}", posted[2]))).await.expect_success(),
        "1 queued again\n"
    );
    assert_eq!(id_of(&endpoint.request().await), posted[2]);
    assert_eq!(run(command(url, "webhooks retry default")).await.expect_success(), "2 queued again\n");
    queued(&app.database, 0, "true").await;
    app.finish().await;
}

#[tokio::test]
#[ignore = "needs node"]
async fn webhooks_conform_to_the_openapi_description() {
    let gateway = HttpServer::start(HttpOptions::default()).await.unwrap();
    let mut endpoint = HttpPeer::start(&[answer(200, "")]).await;
    let setup = with_webhook(Setup::new().http("primary", &gateway.url()), "events", &endpoint);
    let kinds = json!(["SENT", "CANCELED", "DELAYED", "BOUNCED"]);
    let app = TestApp::start(&setup.set("events.webhook.kinds", kinds)).await;
    subscribe(app.url()).await;
    canceled(&app).await;
    let mut events = delays(&app.send(email_to("bob@example.net")).await, 0..2);
    let bounce = &mut events[1].event;
    (bounce.kind, bounce.cause) = (DeliveryEventKind::Bounced, Some(EventCause::Ip));
    bounce.bounce = Some(Bounce { permanent: false, reason: BounceReason::Blocked });
    record(&app.database, events).await;

    let mut requests = Vec::new();
    for _ in 0..4 {
        let request = endpoint.request().await;
        let body = request.json();
        requests.push(json!({"headers": BTreeMap::from_iter(request.headers), "body": body}));
    }
    let checked = run_with_input(openapi_script("webhooks.js"), json!(requests).to_string().as_bytes()).await;
    assert_eq!(checked.expect_success(), "email.bounced email.canceled email.delayed email.sent\n");
    app.finish().await;
}
