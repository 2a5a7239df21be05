//! An application gets the tags and the metadata of its emails back, in statuses, streams and webhooks.

use std::{
    collections::{BTreeSet, HashMap},
    sync::Arc,
    time::{Duration, SystemTime},
};

use postrider_devtools::sandbox::smtp::{SmtpOptions, SmtpServer};
use postrider_proto::v1::{
    EraseMessagesRequest, ResendMessageRequest, SendEmailRequest, StreamEventsRequest,
    operator_service_client::OperatorServiceClient,
};
use postrider_sql_intake as sql_intake;
use postrider_test_support::{
    app::TestApp,
    caller::{email_to, until},
    events::reports::{delays, record},
    faulty_store::FaultyStore,
    http_peer::HttpPeer,
    json_caller::JsonCaller,
    postgres::Database,
    program::run,
    setup::Setup,
    smtp_client::SmtpClient,
};
use serde_json::{Value, json};
use uuid::Uuid;

use super::{
    reports::{command, setup},
    stream::{next, open, read},
    webhooks::{answer, posting_to, queued, with_webhook},
};

const ADA: &str = "ada@example.net";
const SHOP: &str = "shop@example.com";

fn labels() -> Value {
    json!({ "tags": ["invoice", "eu"], "metadata": { "orderId": "Hemlig-4711", "größe": "\"XL\", 👕" } })
}

fn labels_of(value: &Value) -> Value {
    json!({ "tags": value["tags"], "metadata": value["metadata"] })
}

/// A request without a key.
fn request() -> SendEmailRequest {
    let mut request = SendEmailRequest { idempotency_key: String::new(), ..email_to(ADA) };
    let email = request.email.as_mut().unwrap();
    email.tags = serde_json::from_value(labels()["tags"].take()).unwrap();
    email.metadata = serde_json::from_value(labels()["metadata"].take()).unwrap();
    request
}

fn scheduled(request: SendEmailRequest) -> SendEmailRequest {
    let tomorrow = SystemTime::now() + Duration::from_hours(24);
    SendEmailRequest { send_at: Some(tomorrow.into()), ..request }
}

fn json_request() -> Value {
    let mut email = labels();
    (email["from"], email["to"]) = (json!({ "address": SHOP }), json!([{ "address": ADA }]));
    email["text"] = json!("Enclosed.");
    json!({ "email": email })
}

async fn submit(app: &TestApp) -> String {
    let mime = "X-Postrider-Tags: invoice, eu\r\nX-Postrider-Metadata: {\"orderId\": \"Hemlig-4711\",\r\n \
                \"größe\": \"\\\"XL\\\", 👕\"}\r\nSubject: Invoice\r\n\r\nEnclosed.\r\n";
    SmtpClient::connect(app.submission_address()).await.send(SHOP, &[ADA], mime).await
}

async fn send_by_sql(app: &TestApp, request: Value) -> String {
    let call = sqlx::query_scalar("select postrider_intake.send_email($1)").bind(request);
    let id: Uuid = call.fetch_one(&app.database.sql).await.unwrap();
    id.to_string()
}

async fn labels_in_status(app: &TestApp, id: &str) -> Value {
    let status = app.status(id).await;
    json!({ "tags": status.tags, "metadata": status.metadata })
}

/// Expects one webhook of that type for each message. The webhooks and the statuses must have the labels.
async fn assert_returned(app: &TestApp, endpoint: &mut HttpPeer, kind: &str, ids: &[String]) {
    let mut missing: BTreeSet<&str> = ids.iter().map(String::as_str).collect();
    while !missing.is_empty() {
        let event = endpoint.request().await.json();
        let id = event["data"]["message_id"].as_str().unwrap();
        assert!(missing.remove(id), "{event}");
        assert_eq!((&event["type"], labels_of(&event["data"])), (&json!(kind), labels()));
        assert_eq!(labels_in_status(app, id).await, labels());
    }
}

async fn record_delays(app: &TestApp, ids: &[String]) {
    let events = ids.iter().enumerate().flat_map(|(number, id)| delays(id, number..number + 1));
    record(&app.database, events.collect()).await;
}

async fn start(change: impl FnOnce(Setup) -> Setup) -> (TestApp, SmtpServer, HttpPeer) {
    let relay = SmtpServer::start(SmtpOptions::default()).await.unwrap();
    let endpoint = HttpPeer::start(&[answer(200, "")]).await;
    let setup = Setup::new().submission().smtp("primary", relay.address()).set("intake.shop.reader", "table");
    let setup = with_webhook(setup, "events", &endpoint);
    let setup = change(setup.set("events.webhook.kinds", json!(["SENT", "FAILED", "DELAYED"])));
    let database = Arc::new(Database::new().await);
    sql_intake::install(&setup.settings(&database), "shop").await.unwrap();
    let app = TestApp::start_on(database, &setup).await;
    until("the webhook has subscribed", || async { app.database.count("status_subscription").await > 0 }).await;
    (app, relay, endpoint)
}

#[tokio::test]
#[ignore = "slow"]
async fn they_return_from_every_way_in_even_after_the_content_is_dropped() {
    let drop_content =
        |setup: Setup| setup.set("retention.content_after_success", "drop").set("retention.interval", "200ms");
    let (app, relay, mut endpoint) = start(drop_content).await;
    let http = JsonCaller::new(app.url().trim_start_matches("http://").parse().unwrap());
    let ids = [
        app.send(request()).await,
        app.send(SendEmailRequest { idempotency_key: "invoice-4711".into(), ..request() }).await,
        http.call("EmailService/SendEmail", &json_request()).await.ok()["messageId"].as_str().unwrap().to_owned(),
        submit(&app).await,
        send_by_sql(&app, json_request()).await,
    ];
    assert_returned(&app, &mut endpoint, "email.sent", &ids).await;
    for mail in relay.inbox().all() {
        assert!(!String::from_utf8_lossy(mail.content.bytes().unwrap()).contains("Hemlig"));
    }

    until("the content is dropped", || async { app.database.count("message where content <> ''").await == 0 }).await;
    record_delays(&app, &ids).await;
    assert_returned(&app, &mut endpoint, "email.delayed", &ids).await;
    for arguments in ["events --output=json".to_owned(), format!("status --output=json {}", ids[0])] {
        let printed = run(command(app.url(), &arguments)).await;
        let first = serde_json::Deserializer::from_str(printed.expect_success()).into_iter::<Value>().next();
        assert_eq!(labels_of(&first.unwrap().unwrap()), labels(), "{arguments}");
    }
    app.finish().await;
}

#[tokio::test]
async fn they_return_for_a_request_by_sql_that_is_refused() {
    let (app, _relay, mut endpoint) = start(|setup| setup).await;
    let mut invalid = json_request();
    invalid["email"]["metadata"]["too long"] = json!("a".repeat(501));
    let id = send_by_sql(&app, invalid).await;
    assert_returned(&app, &mut endpoint, "email.failed", &[id]).await;
    app.finish().await;
}

#[tokio::test]
async fn they_return_for_copies_and_while_the_content_store_is_down() {
    let store = FaultyStore::start().await;
    let (app, _relay, mut endpoint) = start(|setup| store.add_to(setup).set("content_store.min_bytes", 0)).await;
    let ids = [app.send(request()).await, submit(&app).await];
    assert_returned(&app, &mut endpoint, "email.sent", &ids).await;
    let mut copies = Vec::new();
    for message_id in ids {
        let request = ResendMessageRequest { message_id, ..Default::default() };
        let copy = OperatorServiceClient::new(app.channel()).resend_message(request).await.unwrap();
        copies.push(copy.into_inner().message_id);
    }
    assert_returned(&app, &mut endpoint, "email.sent", &copies).await;

    assert_eq!(app.database.count("message where content_version > 2").await, 4);
    store.state().is_down = true;
    record_delays(&app, &copies).await;
    assert_returned(&app, &mut endpoint, "email.delayed", &copies).await;
    app.finish().await;
}

#[tokio::test]
async fn the_metadata_of_a_sensitive_email_returns_nowhere_and_is_removed_with_its_body() {
    let (app, _relay, mut endpoint) = start(|setup| setup.set("retention.interval", "200ms")).await;
    let mut valid = json_request();
    valid["sensitive"] = json!(true);
    let mut invalid = valid.clone();
    invalid["email"]["metadata"]["too long"] = json!("a".repeat(501));
    let mime = "X-Postrider-Sensitive: true\r\nX-Postrider-Tags: invoice, eu\r\n\
                X-Postrider-Metadata: {\"orderId\": \"Hemlig-4711\"}\r\n\r\nEnclosed.\r\n";
    let ids = [
        app.send(SendEmailRequest { sensitive: true, ..request() }).await,
        SmtpClient::connect(app.submission_address()).await.send(SHOP, &[ADA], mime).await,
        send_by_sql(&app, valid).await,
        send_by_sql(&app, invalid).await,
    ];
    let only_tags = json!({ "tags": labels()["tags"], "metadata": {} });
    for _ in &ids {
        let event = endpoint.request().await.json();
        assert_eq!(labels_of(&event["data"]), only_tags);
        assert_eq!(labels_in_status(&app, event["data"]["message_id"].as_str().unwrap()).await, only_tags);
    }
    assert_eq!(app.database.count("message where metadata = ''").await, 4);

    until("the bodies are removed", || async { app.database.count("sensitive_message").await == 0 }).await;
    assert_eq!(app.database.count("message where position('Hemlig' in content) > 0").await, 0);
    app.finish().await;
}

#[tokio::test]
#[ignore = "slow"]
async fn an_erasure_removes_them_from_a_waiting_webhook() {
    let mut endpoint = HttpPeer::start(&[answer(500, ""), answer(200, "")]).await;
    let app = TestApp::start(&posting_to(&endpoint).set("events.webhook.pause", "30m")).await;
    let id = app.send(scheduled(request())).await;
    record(&app.database, delays(&id, 0..1)).await;
    assert_eq!(labels_of(&endpoint.request().await.json()["data"]), labels());
    queued(&app.database, 1, "last_error is not null").await;

    app.cancel(&id).await;
    let erasure = EraseMessagesRequest { address: ADA.into(), ..Default::default() };
    OperatorServiceClient::new(app.channel()).erase_messages(erasure).await.unwrap();
    assert_eq!(app.database.columns_containing("Hemlig").await, [""; 0]);
    run(command(app.url(), "webhooks retry default")).await.expect_success();
    let none = json!({ "tags": [], "metadata": {} });
    assert_eq!(labels_of(&endpoint.request().await.json()["data"]), none);
    assert_eq!(labels_in_status(&app, &id).await, none);
    app.finish().await;
}

#[tokio::test]
async fn a_row_of_an_older_version_gives_the_metadata_of_a_small_body_unless_it_is_sensitive() {
    let app = TestApp::start(&setup()).await;
    let cases = [(1, false, true), (10_000, false, true), (30_000, false, false), (1, true, false)];
    for (sentences, sensitive, has_metadata) in cases {
        let mut request = scheduled(SendEmailRequest { sensitive, ..request() });
        request.email.as_mut().unwrap().text = "Enclosed. ".repeat(sentences);
        let id = app.send(request).await;
        app.database.execute("update message set metadata = null").await;
        let mut expected = labels();
        if !has_metadata {
            expected["metadata"] = json!({});
        }
        assert_eq!(labels_in_status(&app, &id).await, expected, "{sentences} {sensitive}");
    }
    app.finish().await;
}

#[tokio::test]
async fn events_with_much_metadata_fit_the_default_limit_of_a_grpc_client() {
    let app = TestApp::start(&setup()).await;
    let metadata: HashMap<_, _> = (0..50).map(|number| (number.to_string(), "👕".repeat(500))).collect();
    let mut request = scheduled(request());
    request.email.as_mut().unwrap().metadata.clone_from(&metadata);
    record(&app.database, delays(&app.send(request).await, 0..50)).await;

    let (mut stream, _) = open(app.url(), "default", StreamEventsRequest::default()).await.unwrap();
    assert_eq!(next(&mut stream).await.unwrap().unwrap().events[0].metadata, metadata);
    drop(stream);
    assert_eq!(read(app.url(), "default", "").await.unwrap().len(), 50);

    // In a row of an older version, the metadata is compressed.
    app.database.execute("update message set metadata = null").await;
    let (mut stream, _) = open(app.url(), "default", StreamEventsRequest::default()).await.unwrap();
    assert_eq!(next(&mut stream).await.unwrap().unwrap().events[0].metadata, metadata);
    drop(stream);
    app.finish().await;
}

#[tokio::test]
async fn an_invalid_metadata_header_is_refused_by_name() {
    let app = TestApp::start(&setup().submission()).await;
    let too_long = json!({ "order": "Hemlig".repeat(100) }).to_string();
    for (value, cause) in [
        ("order=Hemlig", "must be a JSON object"),
        (r#"{"Hemlig": 4711}"#, "whose values are strings"),
        (r#"{"order": "Hemlig\u0000"}"#, "control character"),
        (r#"{"": "Hemlig"}"#, "has a key that"),
        (too_long.as_str(), "the limit is 500"),
    ] {
        let mime = format!("X-Postrider-Metadata: {value}\r\n\r\nEnclosed.\r\n");
        let reply = SmtpClient::connect(app.submission_address()).await.try_send(SHOP, &[ADA], mime).await;
        assert!(reply.starts_with('5') && reply.contains("X-Postrider-Metadata") && reply.contains(cause), "{reply}");
        assert!(!reply.contains("Hemlig"), "{reply}");
    }
    assert_eq!(app.database.count("message").await, 0);
    app.finish().await;
}
