//! Webhooks: what endpoints receive, retries, several processes, and the commands of operators.

use std::{
    collections::{BTreeMap, BTreeSet},
    fs,
    process::Stdio,
    sync::Arc,
    time::{Duration, Instant, SystemTime},
};

use postrider_config::{self as config, KeyHash, Pooling};
use postrider_devtools::sandbox::{
    Inbox,
    http::{HttpOptions, HttpServer},
};
use postrider_email::{
    delivery::{Bounce, BounceReason, DeliveryEventKind},
    message::ClientId,
};
use postrider_proto::v1::{
    ListFailedWebhooksRequest, SendEmailRequest, Status, operator_service_client::OperatorServiceClient,
};
use postrider_store::{EventBody, RetentionJob, WebhookOutcome, WebhookSelection};
use postrider_test_support::{
    app::TestApp,
    caller::{email_to, until},
    certificates::certificates,
    documents::blocks,
    events::reports::{delays, message, record},
    faulty_store::FaultyStore,
    http_peer::{Behaviour, HttpPeer, Received, response},
    installed::{PYTHON, repository},
    pgbouncer::Pgbouncer,
    postgres::Database,
    process::Process,
    program::{run, run_with_input},
    setup::Setup,
    web::WebPort,
};
use serde_json::{Value, json};
use time::macros::datetime;
use tokio::process::Command;

use super::reports::{command, remove, setup};

const SECRET: &str = "whsec_dGhlIGtleSB0aGF0IHNpZ25zIHRvZGF5Li4u";
const PREVIOUS: &str = "whsec_dGhlIGtleSB0aGF0IHNpZ25lZCBiZWZvcmUu";
const WRONG: &str = "whsec_YSBrZXkgdGhhdCBuZXZlciBzaWduZWQgaXQu";

/// Adds a webhook to a table of the settings.
pub(crate) fn with_webhook(setup: Setup, table: &str, endpoint: &HttpPeer) -> Setup {
    let at = |key: &str| format!("{table}.webhook.{key}");
    let setup = setup.set(&at("url"), endpoint.url()).set(&at("secret"), SECRET);
    setup.set(&at("allow_private_addresses"), true).set(&at("timeout"), "10m").set(&at("pause"), "10ms")
}

/// A service without clients that posts to this endpoint.
pub(super) fn posting_to(endpoint: &HttpPeer) -> Setup {
    with_webhook(setup(), "events", endpoint)
}

pub(crate) fn answer(status: u16, headers: &str) -> Behaviour {
    Behaviour::Answer(response(status, headers, "about anna@example.net"))
}

pub(super) fn id_of(request: &Received) -> String {
    request.header("webhook-id").expect("an ID").to_owned()
}

/// Waits until that many rows of the queue meet the condition.
pub(super) async fn queued(database: &Database, count: i64, condition: &str) {
    let rows = format!("webhook_queue where {condition}");
    until(&format!("{count} of {rows}"), || async { database.count(&rows).await == count }).await;
}

async fn failed(url: &str) -> Vec<Value> {
    let listed: Value =
        serde_json::from_str(run(command(url, "webhooks --output=json")).await.expect_success()).expect("JSON");
    listed["webhooks"].as_array().expect("a list").clone()
}

#[tokio::test]
#[ignore = "needs python"]
async fn pythons_library_verifies_a_webhook_with_either_secret() {
    let mut endpoint = HttpPeer::start(&[answer(200, "")]).await;
    let app = TestApp::start(&posting_to(&endpoint).set("events.webhook.previous_secret", PREVIOUS)).await;
    record(&app.database, delays(&message(app.url(), "default").await, 0..1)).await;
    let Received { headers, body, .. } = endpoint.request().await;
    let request = json!({ "headers": BTreeMap::from_iter(headers), "body": String::from_utf8(body).unwrap() });
    let mut python = Command::new(PYTHON);
    python.stdout(Stdio::piped()).stderr(Stdio::piped());
    python.arg(repository("tests/peers/verify_webhook.py")).args([SECRET, PREVIOUS, WRONG]);
    let verified = run_with_input(python, request.to_string().as_bytes()).await;
    assert_eq!(verified.expect_success(), "email.delayed\nemail.delayed\nrefused\n");
    app.finish().await;
}

#[tokio::test]
async fn the_chosen_kinds_are_posted_over_tls_as_documented() {
    let (ca, tls) = certificates("localhost");
    let ca_file = tempfile::NamedTempFile::new().unwrap();
    fs::write(&ca_file, ca).unwrap();
    let mut endpoint = HttpPeer::start_tls(&[answer(202, "")], tls).await;
    let setup = posting_to(&endpoint).set("events.webhook.kinds", json!(["BOUNCED"]));
    let app = TestApp::start(&setup.set("events.webhook.ca_file", ca_file.path().to_str())).await;
    let id = message(app.url(), "default").await;
    let mut events = delays(&id, 0..3);
    let bounce = &mut events[1].event;
    (bounce.kind, bounce.code, bounce.detail) = (DeliveryEventKind::Bounced, "550 5.1.1".into(), "no such user".into());
    bounce.bounce = Some(Bounce { permanent: true, reason: BounceReason::NoSuchAddress });
    record(&app.database, events).await;

    let request = endpoint.request().await;
    let documented =
        blocks("docs/events.md", "json").into_iter().find(|block| block.contains("email.bounced")).unwrap();
    let mut expected: Value = serde_json::from_str(&documented).unwrap();
    expected["timestamp"] = json!("2020-01-01T12:00:00Z");
    expected["data"]["message_id"] = json!(id);
    expected["data"]["idempotency_key"] = json!("invoice of anna@example.net");
    (expected["data"]["tags"], expected["data"]["metadata"]) = (json!([]), json!({}));
    expected["data"]["event_id"] = json!(id_of(&request));
    expected["data"]["received_at"] = json!(request.json()["data"]["received_at"].as_str().expect("a time"));
    assert_eq!(request.json(), expected);
    assert!(run(command(app.url(), "events --output=json")).await.expect_success().contains(&id_of(&request)));
    queued(&app.database, 0, "true").await;
    assert!(endpoint.is_quiet());
    app.finish().await;
}

#[tokio::test]
async fn failures_are_retried_with_the_same_id_and_retry_after_but_no_redirect_is_obeyed() {
    let mut elsewhere = HttpPeer::start(&[answer(200, "")]).await;
    let redirect = answer(307, &format!("location: {}\r\n", elsewhere.url()));
    let closes = Behaviour::AnswerAndClose(String::new());
    let mut endpoint = HttpPeer::start(&[redirect, closes, answer(429, "retry-after: 1800\r\n")]).await;
    let app = TestApp::start(&posting_to(&endpoint)).await;
    record(&app.database, delays(&message(app.url(), "default").await, 0..1)).await;
    let first = endpoint.request().await;
    for _ in 0..2 {
        let again = endpoint.request().await;
        assert_eq!((id_of(&again), &again.body), (id_of(&first), &first.body));
    }
    queued(&app.database, 1, "last_error = 'HTTP 429' and due_at - last_attempt_at = '30 minutes'").await;
    assert!(failed(app.url()).await[0]["next_attempt_at"].is_string());
    assert!(elsewhere.is_quiet());
    app.finish().await;
}

#[tokio::test]
async fn what_was_given_up_is_listed_counted_retried_and_removed_with_its_event() {
    let mut endpoint = HttpPeer::start(&[500, 500, 500, 500, 200].map(|status| answer(status, ""))).await;
    let setup = posting_to(&endpoint).set("events.webhook.retry_for", "0s").set("retention.interval", "100ms");
    let database = Database::new().await;
    let service = Process::start(&database, &setup.set("web.listen", "127.0.0.1:0")).await;
    let (url, web) = (service.url(), WebPort::of(&service).await);
    record(&database, delays(&message(url, "default").await, 0..4)).await;
    let counted = "postrider_webhook_given_up{client=\"default\"} 4";
    until("all are given up", || async { web.metrics().await.0.contains(counted) }).await;
    let failures = [("client", "default"), ("outcome", "FAILED")];
    assert_eq!(web.metrics().await.value("postrider_webhook_attempts_total", &failures), 4.0);
    assert_eq!(run(command(url, "webhooks --of-client default")).await.expect_success().matches("given up").count(), 4);
    assert_eq!(run(command(url, "webhooks --of-client orders")).await.expect_success().matches("given up").count(), 0);
    remove(&database, 3).await;
    queued(&database, 3, "true").await;

    let mut operator = OperatorServiceClient::connect(url.to_owned()).await.unwrap();
    let page = |page_token| ListFailedWebhooksRequest { client: String::new(), page_size: 2, page_token };
    let first = operator.list_failed_webhooks(page(String::new())).await.unwrap().into_inner();
    let last = operator.list_failed_webhooks(page(first.next_page_token)).await.unwrap().into_inner();
    assert_eq!((first.webhooks.len(), last.webhooks.len(), &*last.next_page_token), (2, 1, ""));
    assert!(operator.list_failed_webhooks(page("\0/1".into())).await.unwrap_err().message().contains("page_token"));
    let one = &last.webhooks[0];
    assert_eq!((&*one.last_error, one.attempts, one.next_attempt_at), ("HTTP 500", 1, None));

    for _ in 0..4 {
        endpoint.request().await;
    }
    let retry = |arguments: &str| run(command(url, &format!("webhooks retry {arguments}")));
    assert!(retry("default evt_1").await.err.contains("event_id"));
    let of_another = retry(&format!("orders {}", one.event_id)).await;
    assert_eq!((of_another.code, of_another.out.as_str()), (4, "0 queued again\n"));
    assert_eq!(retry(&format!("default {}", one.event_id)).await.expect_success(), "1 queued again\n");
    assert_eq!(id_of(&endpoint.request().await), one.event_id);
    assert_eq!(retry("default").await.expect_success(), "2 queued again\n");
    queued(&database, 0, "true").await;
    assert!(!service.log().contains("anna") && !service.log().contains("whsec"));
    service.finish().await;
}

#[tokio::test]
async fn dead_endpoints_get_few_requests_and_delay_no_other_client() {
    let mut silent = HttpPeer::start(&[Behaviour::Silent]).await;
    let broken = HttpPeer::start(&[answer(503, "")]).await;
    let mut healthy = HttpPeer::start(&[answer(200, "")]).await;
    let mut setup = setup().set("clients.broken.webhook.retry_for", "0s");
    for (name, endpoint) in [("asleep", &silent), ("broken", &broken), ("healthy", &healthy)] {
        let keys = json!([KeyHash::from_key(name.as_bytes()).to_string()]);
        setup = with_webhook(setup.set(&format!("clients.{name}.keys"), keys), &format!("clients.{name}"), endpoint);
    }
    let (database, began) = (Database::new().await, Instant::now());
    let service = Process::start(&database, &setup.set("clients.broken.webhook.pause", "1m")).await;
    record(&database, delays(&message(service.url(), "asleep").await, 0..100)).await;
    let of_broken = message(service.url(), "broken").await;
    record(&database, delays(&of_broken, 0..100)).await;
    silent.request().await;
    queued(&database, 100, "client = 'broken' and due_at is null").await;
    record(&database, delays(&of_broken, 100..200)).await;

    let id = message(service.url(), "healthy").await;
    record(&database, delays(&id, 0..100)).await;
    for _ in 0..100 {
        assert_eq!(healthy.request().await.json()["data"]["message_id"], id);
    }
    assert_eq!(database.count("webhook_queue where client = 'asleep' and attempts > 0").await, 16);
    // Those under way at the fifth failure, and one trial a minute.
    let requests: i64 = database.scalar("select sum(attempts) from webhook_queue where client = 'broken'").await;
    assert!(requests.unsigned_abs() <= 16 + 4 + began.elapsed().as_secs() / 60, "{requests}");
    service.wrote("webhook endpoint fails").await;
    service.kill().await;
}

#[tokio::test]
#[ignore = "slow"]
async fn events_that_an_endpoint_refuses_do_not_delay_others() {
    for status in [422, 500] {
        let mut answers = vec![answer(status, ""); 20];
        answers.push(answer(204, ""));
        let endpoint = HttpPeer::start(&answers).await;
        // Nothing is retried, and a failing endpoint gets no trial for a minute.
        let app = TestApp::start(
            &posting_to(&endpoint).set("events.webhook.pause", "1h").set("events.webhook.concurrency", 1),
        )
        .await;
        let id = message(app.url(), "default").await;
        record(&app.database, delays(&id, 0..20)).await;
        let refused = format!("last_error = 'HTTP {status}' and due_at is not null and attempts = 1");
        queued(&app.database, 20, &refused).await;
        record(&app.database, delays(&id, 20..30)).await;
        let all_queued = "webhook_cursor where position = (select max(position) from delivery_event)";
        until("the others are queued", || async { app.database.count(all_queued).await == 1 }).await;
        queued(&app.database, 20, "true").await;
        queued(&app.database, 20, &refused).await;
        app.finish().await;
    }
}

#[tokio::test]
async fn refused_events_are_retried_each_on_its_own_and_the_endpoint_does_not_count_as_failing() {
    let endpoint = HttpPeer::start(&[answer(422, "")]).await;
    let database = Database::new().await;
    let service = Process::start(&database, &posting_to(&endpoint)).await;
    record(&database, delays(&message(service.url(), "default").await, 0..20)).await;
    queued(&database, 20, "attempts > 3").await;
    assert!(!service.log().contains("webhook endpoint fails"), "{}", service.log());
    service.finish().await;
}

#[tokio::test]
#[ignore = "slow"]
async fn an_event_is_given_up_if_the_endpoint_is_gone_and_can_be_retried() {
    let endpoint = HttpPeer::start(&[answer(410, ""), answer(200, "")]).await;
    let app = TestApp::start(&posting_to(&endpoint)).await;
    record(&app.database, delays(&message(app.url(), "default").await, 0..1)).await;
    queued(&app.database, 1, "last_error = 'HTTP 410' and due_at is null and attempts = 1").await;
    assert_eq!(run(command(app.url(), "webhooks retry default")).await.expect_success(), "1 queued again\n");
    queued(&app.database, 0, "true").await;
    app.finish().await;
}

#[tokio::test]
#[ignore = "needs pgbouncer"]
async fn processes_behind_pgbouncer_post_each_event_once_and_take_over_from_a_killed_one() {
    let database = Database::new().await;
    let pooler = Pgbouncer::start(Pooling::Transaction, &database.url).await;
    let mut silent = HttpPeer::start(&[Behaviour::Silent]).await;
    let killed = Process::start(&database, &posting_to(&silent)).await;
    let id = message(killed.url(), "default").await;
    record(&database, delays(&id, 0..16)).await;
    silent.request().await;
    killed.kill().await;
    record(&database, delays(&id, 16..50)).await;

    let mut endpoint = HttpPeer::start(&[answer(200, "")]).await;
    let setup = posting_to(&endpoint).set("database.pooling", "transaction");
    let pooled = Arc::new(pooler.in_front_of(&database).await);
    let apps = [TestApp::start_on(pooled.clone(), &setup).await, TestApp::start_on(pooled, &setup).await];
    record(&database, delays(&id, 50..300)).await;
    let mut posted = BTreeSet::new();
    while posted.len() < 300 {
        assert!(posted.insert(id_of(&endpoint.request().await)), "an event was posted twice");
        if posted.len() == 300 - 16 {
            // What remains is leased to the killed process. These leases end.
            queued(&database, 16, "true").await;
            database.execute("update webhook_queue set due_at = now()").await;
        }
    }
    for app in apps {
        app.finish().await;
    }
    assert_eq!((database.count("webhook_queue").await, endpoint.is_quiet()), (0, true));
}

#[tokio::test]
async fn a_webhook_begins_after_the_events_so_far_and_a_lost_lease_settles_no_failure() {
    let app = TestApp::start(&setup()).await;
    let (queue, client) = (&app.database.store.webhooks, ClientId::new("default"));
    let id = message(app.url(), "default").await;
    let kinds = config::Webhook::default().kinds;
    let delivery_kinds = DeliveryEventKind::ALL.map(DeliveryEventKind::as_str);
    assert_eq!(kinds, [&delivery_kinds[..], &["SENT", "FAILED", "EXPIRED"]].concat());
    for number in 0..2 {
        record(&app.database, delays(&id, number..number + 1)).await;
        queue.enqueue_webhooks(&client, &kinds).await.unwrap();
    }
    let lost = queue.claim_webhooks(&client, WebhookSelection::Due, 10, Duration::ZERO).await.unwrap();
    let held = queue.claim_webhooks(&client, WebhookSelection::Due, 10, Duration::from_hours(1)).await.unwrap();
    let EventBody::Delivery(event) = &held[0].event.event else { panic!("a status event") };
    assert_eq!((held.len(), &*event.code, held[0].attempt), (1, "1", 2));
    let late =
        WebhookOutcome { lease: lost[0].lease, error: Some("HTTP 500".into()), retry_delay: Some(Duration::ZERO) };
    queue.settle_webhooks(&client, &[late], Duration::ZERO).await.unwrap();
    assert_eq!(app.database.count("webhook_queue where lease is not null and last_error is null").await, 1);
    app.finish().await;
}

#[tokio::test]
async fn a_name_that_resolves_to_loopback_gets_no_request() {
    let mut endpoint = HttpPeer::start(&[answer(200, "")]).await;
    let setup = posting_to(&endpoint).unset("events.webhook.allow_private_addresses");
    let app = TestApp::start(&setup).await;
    record(&app.database, delays(&message(app.url(), "default").await, 0..1)).await;
    queued(&app.database, 1, "last_error like '%no public address, and allow_private_addresses is not set'").await;
    assert!(endpoint.is_quiet());
    app.finish().await;
}

#[tokio::test]
#[ignore = "slow"]
async fn a_request_without_an_answer_times_out() {
    let endpoint = HttpPeer::start(&[Behaviour::Silent]).await;
    let app = TestApp::start(&posting_to(&endpoint).set("events.webhook.timeout", "50ms")).await;
    record(&app.database, delays(&message(app.url(), "default").await, 0..1)).await;
    queued(&app.database, 1, "last_error = 'no answer in time'").await;
    app.finish().await;
}

#[test]
fn mistakes_in_the_settings_are_named() {
    let valid = setup().set("events.webhook.url", "https://shop.example/").set("events.webhook.secret", SECRET);
    let set = |key: &str, value: Value| valid.clone().set(&format!("events.webhook.{key}"), value);
    for (setup, key, expected) in [
        (valid.clone().unset("events.webhook.url"), "url", "missing"),
        (valid.clone().unset("events.webhook.secret"), "secret", "missing"),
        (valid.clone().set("clients.shop.keys", json!([KeyHash::from_key(b"k").to_string()])), "url", "clients.NAME"),
        (set("url", json!("shop.example")), "url", "https://"),
        (set("url", json!("http://127.0.0.1/")), "url", "allow_private_addresses"),
        (set("url", json!("http://2130706433/")), "url", "allow_private_addresses"),
        (set("url", json!("http://[::ffff:127.0.0.1]/")), "url", "allow_private_addresses"),
        (set("previous_secret", json!("hunter2")), "previous_secret", "whsec_"),
        (set("kinds", json!(["OPENED"])), "kinds", "BOUNCED"),
        (set("kinds", json!([])), "kinds", "one or more"),
        (set("retry_for", json!("30days")), "retry_for", "events.retention"),
    ] {
        let file = tempfile::NamedTempFile::new().unwrap();
        setup.write("postgres://postrider@localhost/postrider", file.path());
        let errors = config::load::<&str, &str>(Some(file.path()), []).expect_err(expected);
        let [line] = errors.lines() else { panic!("{errors}") };
        assert!(line.starts_with(&format!("events.webhook.{key}")) && line.contains(expected), "{line}");
        assert!(!line.contains("hunter2"), "{line}");
    }
}

#[tokio::test]
async fn resends_format_is_posted_as_documented() {
    let mut endpoint = HttpPeer::start(&[answer(200, "")]).await;
    let setup = posting_to(&endpoint).set("events.webhook.format", "resend");
    let app = TestApp::start(&setup.set("events.webhook.kinds", json!(["BOUNCED", "CANCELED"]))).await;
    let id = message(app.url(), "default").await;
    let mut events = delays(&id, 0..1);
    let bounce = &mut events[0].event;
    (bounce.kind, bounce.code, bounce.detail) = (DeliveryEventKind::Bounced, "550 5.1.1".into(), "no such user".into());
    bounce.bounce = Some(Bounce { permanent: true, reason: BounceReason::NoSuchAddress });
    record(&app.database, events).await;

    let request = endpoint.request().await;
    let documented = blocks("docs/resend-api.md", "json").into_iter().find(|block| block.contains("email.bounced"));
    let mut expected: Value = serde_json::from_str(&documented.unwrap()).unwrap();
    expected["created_at"] = json!("2020-01-01T12:00:00Z");
    (expected["data"]["email_id"], expected["data"]["tags"]) = (json!(id), json!({}));
    expected["data"]["from"] = json!("billing@shop.example");
    expected["data"]["message_id"] = json!(format!("<{id}@shop.example>"));
    expected["data"]["created_at"] = json!(request.json()["data"]["created_at"].as_str().expect("a time"));
    assert_eq!(request.json(), expected);
    let [event, time, signature] =
        ["svix-id", "svix-timestamp", "svix-signature"].map(|it| request.header(it).unwrap());
    assert!(postrider_primitives::webhook_secret::WebhookSecret::parse(SECRET).unwrap().verifies(
        signature,
        event,
        time.parse().unwrap(),
        &request.body
    ));

    app.cancel(&id).await;
    let canceled = endpoint.request().await.json();
    assert_eq!((&canceled["type"], &canceled["data"]["to"]), (&json!("email.canceled"), &json!(["anna@example.net"])));
    app.finish().await;
}

#[tokio::test]
#[ignore = "slow"]
async fn resends_format_waits_for_the_content_store() {
    let (database, store) = (Database::new().await, FaultyStore::start().await);
    let mut endpoint = HttpPeer::start(&[answer(200, "")]).await;
    let setup = store.add_to(posting_to(&endpoint)).set("content_store.min_bytes", 0);
    let process = Process::start(&database, &setup.set("events.webhook.format", "resend")).await;
    let id = message(process.url(), "default").await;
    assert!(database.content_row(&id).await.part.is_some());

    store.state().is_down = true;
    record(&database, delays(&id, 0..1)).await;
    process.wrote("a statement for webhooks failed").await;
    assert!(endpoint.is_quiet());
    store.state().is_down = false;
    // Reads may stay suspended for a moment, and each failed one leaves a long lease.
    until("it is posted", || async {
        database.execute("update webhook_queue set due_at = now() where due_at > now()").await;
        database.count("webhook_queue").await == 0
    })
    .await;
    assert_eq!(endpoint.request().await.json()["data"]["from"], "billing@shop.example");
    process.finish().await;
}

#[tokio::test]
#[ignore = "slow"]
async fn a_reminder_that_is_sent_after_a_year_keeps_its_key_content_events_and_webhooks() {
    let (database, store) = (Arc::new(Database::new().await), FaultyStore::start().await);
    let gateway = HttpServer::start(HttpOptions { name: "primary".into(), inbox: Inbox::default(), token: None });
    let (gateway, mut endpoint) = (gateway.await.unwrap(), HttpPeer::start(&[answer(200, "")]).await);
    let setup = with_webhook(Setup::new().http("primary", &gateway.url()), "events", &endpoint);
    let setup = store.add_to(setup).set("content_store.min_bytes", 0).set("events.webhook.format", "resend");
    let clean_up = async || {
        let mut job = RetentionJob::new(store.outbox(&database, &database.store).await, config::Retention::default());
        job.run_once().await.unwrap();
        job.sweep().await.unwrap();
    };

    database.set_clock("2026-01-01 12:00:00").await;
    let send_at = Some(SystemTime::from(datetime!(2027-01-01 12:00 UTC)).into());
    let reminder = SendEmailRequest { send_at, idempotency_key: "reminder-7".into(), ..email_to("anna@example.net") };
    let app = TestApp::start_on(database.clone(), &setup).await;
    let id = app.send(reminder.clone()).await;
    assert!(database.content_row(&id).await.part.is_some());
    app.finish().await;
    store.state().objects.values_mut().for_each(|(_, at)| *at = datetime!(2026-01-01 12:00 UTC));

    database.set_clock("2027-01-01 12:00:01").await;
    clean_up().await;
    let app = TestApp::start_on(database.clone(), &setup).await;
    app.wait_for(&id, Status::SuccessSent).await;
    assert_eq!(gateway.inbox().all().len(), 1);
    clean_up().await;

    assert_eq!(app.send(reminder).await, id);
    record(&database, delays(&id, 0..1)).await;
    let mut posted = endpoint.request().await.json();
    while posted["type"] != "email.delivery_delayed" {
        posted = endpoint.request().await.json();
    }
    assert_eq!(posted["data"]["to"], json!(["anna@example.net"]));
    assert!(app.status(&id).await.recipients[0].delivery.is_some());
    app.finish().await;
}
