//! The settings with which an operator marks a client's emails as sensitive.

use std::{
    sync::Arc,
    time::{Duration, SystemTime},
};

use postrider_devtools::sandbox::smtp::{SmtpOptions, SmtpServer};
use postrider_primitives::rfc3339;
use postrider_sql_intake as sql_intake;
use postrider_test_support::{
    app::TestApp,
    caller::until,
    json_caller::{JsonAnswer, client_builder},
    postgres::Database,
    setup::Setup,
    smtp_client::SmtpClient,
};
use serde_json::{Value, json};
use uuid::Uuid;

const KEY: &str = "postrider_5b1f0c7e9a2d4c6880e3f7a1b9d5c2e4";
const SECRET: &str = "t0ken";
const SEND: &str = "postrider.v1.EmailService/SendEmail";

async fn prepare() -> (Arc<Database>, Setup, SmtpServer) {
    let relay = SmtpServer::start(SmtpOptions::default()).await.unwrap();
    let setup = Setup::new().submission().smtp("relay", relay.address()).set("retention.interval", "200ms");
    let setup = setup.set("clients.shop.key", KEY).set("clients.shop.scopes", ["send", "read", "operate"]);
    (Arc::new(Database::new().await), setup, relay)
}

async fn post(app: &TestApp, path: &str, body: &Value) -> Value {
    post_with(KEY, app, path, body).await
}

async fn post_with(key: &str, app: &TestApp, path: &str, body: &Value) -> Value {
    let request = client_builder().build().unwrap().post(format!("{}/{path}", app.url()));
    JsonAnswer::to(request.bearer_auth(key).json(body)).await.body
}

fn request(subject: &str) -> Value {
    json!({"sensitive": false, "email": {
        "from": {"address": "shop@example.com"}, "to": [{"address": "ada@example.net"}],
        "subject": subject, "text": SECRET, "metadata": {"code": SECRET},
    }})
}

fn resend_request(subject: &str, mark: &str) -> Value {
    json!({
        "from": "shop@example.com", "to": "bob@example.net", "subject": subject, "text": SECRET,
        "headers": {"x-postrider-sensitive": mark},
    })
}

async fn submit(app: &TestApp, headers: &str) -> String {
    let mut smtp = SmtpClient::connect(app.submission_address()).await;
    smtp.log_in(KEY).await;
    smtp.send("shop@example.com", &["eve@example.net"], format!("{headers}\r\n\r\n{SECRET}")).await
}

async fn wait_until_sent_and_removed(app: &TestApp, count: i64) {
    until("all are sent", || async { app.database.count("outbox where status = 'SUCCESS_SENT'").await >= count }).await;
    until("the bodies are removed", || async { app.database.count("sensitive_message").await == 0 }).await;
}

async fn is_readable(app: &TestApp, id: &Value) -> bool {
    let message = post(app, "postrider.v1.OperatorService/GetMessage", &json!({"messageId": id})).await;
    assert!(message["request"].is_object(), "{message}");
    message.to_string().contains(SECRET)
}

async fn assert_names_setting(app: &TestApp, id: &Value, setting: &str) {
    let message = post(app, "postrider.v1.OperatorService/GetMessage", &json!({"messageId": id})).await;
    let note = format!(". The setting {setting} made it sensitive.");
    assert!(message["summary"].as_str().unwrap().ends_with(&note), "{message}");
}

#[tokio::test]
#[ignore = "slow"]
async fn the_setting_is_named_for_an_email_that_was_not_sent() {
    let (database, setup, relay) = prepare().await;
    relay.set_fault("refuse".parse().unwrap()).unwrap();
    database.postpone_retries().await;
    let app = TestApp::start_on(database, &setup.set("clients.shop.sensitive", true)).await;
    let mut request = request("Code");
    request["expireAt"] = json!(rfc3339::exact((SystemTime::now() + Duration::from_secs(5)).into()).unwrap());
    let id = post(&app, SEND, &request).await["messageId"].take();
    assert_names_setting(&app, &id, "clients.shop.sensitive").await;
    until("it has expired", || async { app.database.count("outbox where status = 'EXPIRED'").await == 1 }).await;
    wait_until_sent_and_removed(&app, 0).await;
    assert_names_setting(&app, &id, "clients.shop.sensitive").await;
    app.finish().await;
}

#[tokio::test]
#[ignore = "slow"]
async fn a_setting_holds_on_every_way_in_and_the_summary_names_it() {
    for (name, value) in [("sensitive", json!(true)), ("sensitive_subjects", json!(["Passwort ändern"]))] {
        let (database, setup, _relay) = prepare().await;
        let setting = format!("clients.shop.{name}");
        let setup = setup.set(&setting, value).set("intake.shop.reader", "table").set("intake.shop.client", "shop");
        let setup = setup.set("policy.sender_domains", ["example.com"]);
        sql_intake::install(&setup.settings(&database), "shop").await.unwrap();
        let app = TestApp::start_on(database, &setup).await;

        let mut refused = request("Passwort ändern");
        refused["email"]["from"]["address"] = json!("shop@elsewhere.example");
        assert_eq!(post(&app, SEND, &refused).await["code"], "invalid_argument");
        for request in [refused, request("Passwort ändern")] {
            let call = sqlx::query_scalar("select postrider_intake.send_email($1)").bind(request);
            let _: Uuid = call.fetch_one(&app.database.sql).await.unwrap();
        }
        assert!(post(&app, SEND, &request("Ihr PASSWORT\u{a0}A\u{308}NDERN!")).await["messageId"].is_string());
        let batch = json!([resend_request("passwort ändern", "false")]);
        assert!(post(&app, "emails/batch", &batch).await["data"].is_array());
        submit(&app, "X-Postrider-Sensitive: false\r\nSubject: Passwort\r\n\t =?ISO-8859-1?Q?=C4ndern?=").await;
        submit(&app, "Subject: =?UTF-8?B?UGFzcw==?=\r\n =?UTF-8?Q?wort_=C3=A4ndern?=").await;
        wait_until_sent_and_removed(&app, 5).await;
        until("no secret is left", || async { app.database.columns_containing(SECRET).await.is_empty() }).await;
        let sent = "select string_agg(message_id::text, ' ') from event where status = 'SUCCESS_SENT'";
        for id in app.database.scalar::<String>(sent).await.split(' ') {
            assert_names_setting(&app, &json!(id), &setting).await;
        }
        assert_eq!(app.database.count("event where detail like '%clients.shop%'").await, 0, "it is no repair");

        let other = post(&app, SEND, &request("Passwort geändert")).await;
        assert_eq!(is_readable(&app, &other["messageId"]).await, name == "sensitive_subjects");
        wait_until_sent_and_removed(&app, 6).await;
        app.finish().await;
    }
}

#[tokio::test]
#[ignore = "slow"]
async fn a_retry_is_a_duplicate_after_the_setting_has_changed() {
    for marks in [[true, false], [false, true]] {
        let (database, setup, _relay) = prepare().await;
        let mut ids = Vec::new();
        for is_marked in marks {
            let app =
                TestApp::start_on(database.clone(), &setup.clone().set("clients.shop.sensitive", is_marked)).await;
            let mut request = request("Code");
            request["idempotencyKey"] = json!("call");
            let by_call = post(&app, SEND, &request).await["messageId"].as_str().unwrap().to_owned();
            ids.push([by_call, submit(&app, "X-Postrider-Idempotency-Key: mime\r\nSubject: Code").await]);
            wait_until_sent_and_removed(&app, 2).await;

            // A body is compared for as long as it is stored.
            request["email"][if marks[0] { "subject" } else { "text" }] = json!("Another");
            assert_eq!(post(&app, SEND, &request).await["code"], "already_exists");
            app.finish().await;
        }
        assert_eq!(ids[0], ids[1]);
    }
}

#[tokio::test]
async fn the_copy_of_an_email_from_before_the_setting_is_sensitive() {
    let (database, setup, _relay) = prepare().await;
    let app = TestApp::start_on(database.clone(), &setup).await;
    let first = post(&app, SEND, &request("Code")).await;
    wait_until_sent_and_removed(&app, 1).await;
    app.finish().await;

    let app = TestApp::start_on(database, &setup.set("clients.shop.sensitive", true)).await;
    let resend = json!({"messageId": first["messageId"], "idempotencyKey": "again"});
    let copy = post(&app, "postrider.v1.OperatorService/ResendMessage", &resend).await;
    assert!(!is_readable(&app, &copy["messageId"]).await);
    wait_until_sent_and_removed(&app, 2).await;
    assert_eq!(app.database.count(&format!("message where position('{SECRET}' in content) > 0")).await, 1);
    assert_eq!(post(&app, "postrider.v1.OperatorService/ResendMessage", &resend).await["messageId"], copy["messageId"]);
    app.finish().await;
}

#[tokio::test]
async fn the_api_of_resend_takes_the_mark_as_a_header() {
    let (database, setup, _relay) = prepare().await;
    let app = TestApp::start_on(database, &setup).await;
    for (mark, expected) in [("True", false), ("false", true)] {
        let sent = post(&app, "emails", &resend_request("Code", mark)).await;
        assert_eq!(is_readable(&app, &sent["id"]).await, expected);
    }
    let refused = post(&app, "emails", &resend_request("Code", "yes")).await.to_string();
    assert!(refused.contains("x-postrider-sensitive") && refused.contains("is not true or false"), "{refused}");
    wait_until_sent_and_removed(&app, 2).await;
    app.finish().await;
}

#[tokio::test]
#[ignore = "slow"]
async fn a_refused_email_is_stored_without_its_subject_and_is_not_taken_for_a_later_one() {
    let (database, setup, _relay) = prepare().await;
    let setup = setup.set("clients.shop.sensitive_subjects", ["sign-in"]);
    let app = TestApp::start_on(database, &setup.set("policy.sender_domains", ["example.com"])).await;
    for (subject, mark) in [
        ("Call 482913", json!(true)),
        ("Invalid 482913", json!("yes")),
        ("Sign-in 482913", json!(false)),
        ("Invoice 771122", json!(false)),
    ] {
        let mut refused = request(subject);
        refused["sensitive"] = mark;
        refused["email"]["from"]["address"] = json!("shop@elsewhere.example");
        assert_eq!(post(&app, SEND, &refused).await["code"], "invalid_argument");
    }
    let mut smtp = SmtpClient::connect(app.submission_address()).await;
    smtp.log_in(KEY).await;
    let mime = "X-Postrider-Sensitive: true\r\nSubject: Mail 482913\r\nContent-Type: text/plain; name=a.bat\r\n\r\ndir";
    assert!(smtp.try_send("shop@example.com", &["eve@example.net"], mime).await.starts_with("554"));
    until("all are stored", || async { app.database.count("refused_email").await == 5 }).await;
    assert_eq!(app.database.count("refused_email where strpos(search_text, '482913') > 0").await, 0);

    let retry = post(&app, SEND, &request("Sign-in 482913")).await;
    let list = post(&app, "postrider.v1.OperatorService/ListRefusedEmails", &json!({})).await;
    let emails = list["emails"].as_array().unwrap();
    let mut subjects: Vec<&str> = emails.iter().map(|email| email["subject"].as_str().unwrap()).collect();
    subjects.sort_unstable();
    assert_eq!(subjects, ["(hidden)", "(hidden)", "(hidden)", "(hidden: sign-in)", "Invoice 771122"]);
    assert!(emails.iter().all(|email| email["acceptedAs"] != retry["messageId"]), "{list}");
    wait_until_sent_and_removed(&app, 1).await;
    app.finish().await;
}

#[tokio::test]
async fn the_setting_for_all_emails_masks_words_for_a_day_and_every_other_mark_hides_the_subject_for_good() {
    let (database, setup, _relay) = prepare().await;
    let setup = setup.set("clients.shop.sensitive", true).set("clients.shop.sensitive_subjects", ["sign-in"]);
    let app = TestApp::start_on(database, &setup).await;
    let invoice = post(&app, SEND, &request("Invoice 4711")).await["messageId"].take();
    let by_phrase = post(&app, SEND, &request("Sign-in 4711")).await["messageId"].take();
    let by_header = json!(submit(&app, "X-Postrider-Sensitive: true\r\nSubject: Code 4711").await);
    wait_until_sent_and_removed(&app, 3).await;
    for (hours, is_shown) in [(23, false), (2, true)] {
        app.database.execute(&format!("update message set accepted_at = accepted_at - interval '{hours} h'")).await;
        let of_invoice = if is_shown { "Invoice 4711" } else { "Invoice ****" };
        for (id, word, subject) in [
            (&invoice, "Invoice", of_invoice),
            (&by_phrase, "Sign-in", "(hidden: sign-in)"),
            (&by_header, "Code", "(hidden)"),
        ] {
            let message = post(&app, "postrider.v1.OperatorService/GetMessage", &json!({"messageId": id})).await;
            assert_eq!(message["request"]["email"]["subject"], subject);
            let search = format!("{word} 4711");
            let found = post(&app, "postrider.v1.OperatorService/ListMessages", &json!({"search": search})).await;
            assert_eq!(found["messages"][0].is_object(), search == subject, "{found}");
        }
        assert!(!is_readable(&app, &invoice).await);
    }
    app.finish().await;
}

/// A client for each way to mark an email: its name, its setting, the request's own mark, and whether that way marks
/// this very email.
fn marks() -> [(&'static str, (&'static str, Value), bool, bool); 4] {
    [
        ("request", ("sensitive", json!(false)), true, true),
        ("subject", ("sensitive_subjects", json!(["code"])), false, true),
        ("both", ("sensitive", json!(true)), true, true),
        ("setting", ("sensitive", json!(true)), false, false),
    ]
}

fn key_of(client: &str) -> String {
    format!("{KEY}{client}")
}

fn with_marking_clients(mut setup: Setup) -> Setup {
    for (client, (setting, value), ..) in marks() {
        setup = setup.set(&format!("clients.{client}.key"), key_of(client));
        setup = setup.set(&format!("clients.{client}.{setting}"), value);
    }
    setup
}

#[tokio::test]
async fn a_second_code_with_the_same_key_is_refused_and_a_retry_too_unless_only_its_client_is_marked() {
    let (database, setup, relay) = prepare().await;
    let app = TestApp::start_on(database, &with_marking_clients(setup)).await;
    for (sent, (client, _, is_marked_by_request, is_marked_itself)) in (1_u32..).zip(marks()) {
        let key = key_of(client);
        let mut request = request("Your code");
        request["sensitive"] = json!(is_marked_by_request);
        request["idempotencyKey"] = json!("sign-in-ada");
        let first = post_with(&key, &app, SEND, &request).await["messageId"].take();
        wait_until_sent_and_removed(&app, i64::from(sent)).await;

        for (text, is_refused) in [("another code", true), (SECRET, is_marked_itself)] {
            request["email"]["text"] = json!(text);
            let second = post_with(&key, &app, SEND, &request).await;
            let batch = post_with(&key, &app, &format!("{SEND}Batch"), &json!({"requests": [request]})).await;
            let in_batch = &batch["results"][0];
            if is_refused {
                assert_eq!(second["code"], "already_exists", "{second}");
                assert!(second["message"].as_str().unwrap().contains(first.as_str().unwrap()), "{second}");
                assert_eq!(in_batch["error"]["messageId"], first, "{batch}");
            } else {
                assert_eq!([&second["messageId"], &in_batch["response"]["messageId"]], [&first; 2], "{second} {batch}");
            }
        }
        assert_eq!(relay.inbox().count(), u64::from(sent));
    }
    app.finish().await;
}

#[tokio::test]
async fn a_retry_of_a_code_by_sql_or_the_api_of_resend_succeeds_after_its_body_is_removed() {
    let (database, setup, relay) = prepare().await;
    let setup = setup.set("intake.shop.reader", "table").set("intake.shop.client", "shop");
    sql_intake::install(&setup.settings(&database), "shop").await.unwrap();
    let app = TestApp::start_on(database, &setup).await;
    let mut request = request("Code");
    request["sensitive"] = json!(true);
    request["idempotencyKey"] = json!("by-sql");
    let mut answers = Vec::new();
    for _ in 0..2 {
        let by_resend = client_builder().build().unwrap().post(format!("{}/emails", app.url())).bearer_auth(KEY);
        let by_resend = by_resend.header("idempotency-key", "by-resend").json(&resend_request("Code", "true"));
        let by_resend = JsonAnswer::to(by_resend).await.body;
        let call = sqlx::query_scalar("select postrider_intake.send_email($1)").bind(&request);
        let by_sql: Uuid = call.fetch_one(&app.database.sql).await.unwrap();
        let status =
            async || post(&app, "postrider.v1.EmailService/GetStatus", &json!({"messageId": by_sql.to_string()})).await;
        until("it is sent", || async { status().await["status"] == "STATUS_SUCCESS_SENT" }).await;
        wait_until_sent_and_removed(&app, 2).await;
        answers.push(by_resend["id"].as_str().unwrap().to_owned());
    }
    assert_eq!((&answers[0], relay.inbox().count()), (&answers[1], 2));
    app.finish().await;
}

#[tokio::test]
async fn a_code_that_was_never_tried_fails_after_the_longest_wait_and_can_be_retried() {
    let (database, setup, relay) = prepare().await;
    let setup = with_marking_clients(setup);
    let accepts = TestApp::start_on(database.clone(), &setup.clone().set("process.roles", ["api"])).await;
    let mut codes = Vec::new();
    for (client, _, is_marked_by_request, is_marked_itself) in marks() {
        let mut marked = request("Your code");
        marked["sensitive"] = json!(is_marked_by_request);
        let id = post_with(&key_of(client), &accepts, SEND, &marked).await["messageId"].take();
        codes.extend(is_marked_itself.then_some(id));
    }
    accepts.finish().await;
    database.execute("update pending set give_up_at = now()").await;

    let app = TestApp::start_on(database.clone(), &setup).await;
    let failed = "outbox where status = 'FAILED_RETRIES_EXHAUSTED'";
    until("the codes have failed", || async { database.count(failed).await == 3 }).await;
    until("the other is sent", || async { database.count("outbox where status = 'SUCCESS_SENT'").await == 1 }).await;
    assert_eq!(relay.inbox().count(), 1);
    for id in &codes {
        assert_eq!(retry(&app, id).await["count"], "1");
    }
    wait_until_sent_and_removed(&app, 4).await;
    let has_secret = |bytes: &[u8]| String::from_utf8_lossy(bytes).contains(SECRET);
    assert_eq!(relay.inbox().all().iter().filter(|mail| has_secret(mail.content.bytes().unwrap())).count(), 4);
    app.finish().await;
}

#[tokio::test]
async fn a_rejected_reset_loses_its_body_after_the_retention_of_finished_emails() {
    let (database, setup, relay) = prepare().await;
    relay.set_fault("reject:*".parse().unwrap()).unwrap();
    let setup = setup.set("clients.shop.sensitive", true).set("clients.shop.sensitive_subjects", ["reset"]);
    let app = TestApp::start_on(database.clone(), &setup).await;
    let mut ids = Vec::new();
    for (subject, days) in [("Reset", 6), ("Invoice", 8), ("Reset", 8)] {
        let id = post(&app, SEND, &request(subject)).await["messageId"].take();
        let failed = format!("failed_at is not null and id = '{}'", id.as_str().unwrap());
        until("it has failed", || async { database.count(&format!("pending where {failed}")).await == 1 }).await;
        database
            .execute(&format!("update pending set failed_at = now() - interval '{days} days' where {failed}"))
            .await;
        ids.push(id);
    }
    until("one body is removed", || async { database.count("sensitive_message").await == 2 }).await;
    assert_eq!(database.count(&format!("message where position('{SECRET}' in content) > 0")).await, 2);

    relay.set_fault("none".parse().unwrap()).unwrap();
    let refused = retry(&app, &ids[2]).await;
    assert_eq!(refused["skipped"][0]["status"], "STATUS_FAILED_NOT_RETRYABLE", "{refused}");
    assert!(refused["skipped"][0]["reason"].as_str().unwrap().contains("its content is gone"), "{refused}");
    for id in &ids[..2] {
        assert_eq!(retry(&app, id).await["count"], "1");
    }
    wait_until_sent_and_removed(&app, 2).await;
    app.finish().await;
}

async fn retry(app: &TestApp, id: &Value) -> Value {
    let request = json!({"selection": {"ids": {"messageIds": [id]}}, "explain": true});
    post(app, "postrider.v1.OperatorService/RetryMessages", &request).await
}

#[tokio::test]
async fn a_second_code_by_smtp_or_the_api_of_resend_is_refused_after_the_first_body_is_removed() {
    let (database, setup, relay) = prepare().await;
    let app = TestApp::start_on(database, &setup.set("clients.shop.sensitive", true)).await;
    let mut answers = Vec::new();
    for code in ["K7X-9QP", "K7X-9QP", "M2B-4RT"] {
        let email = json!({"from": "shop@example.com", "to": "bob@example.net", "subject": "Reset", "text": code});
        let by_resend = client_builder().build().unwrap().post(format!("{}/emails", app.url())).bearer_auth(KEY);
        let by_resend = JsonAnswer::to(by_resend.header("idempotency-key", "by-resend").json(&email)).await;
        let mut smtp = SmtpClient::connect(app.submission_address()).await;
        smtp.log_in(KEY).await;
        let mime = format!("X-Postrider-Idempotency-Key: by-smtp\r\nSubject: Reset\r\n\r\n{code}");
        let by_smtp = smtp.try_send("shop@example.com", &["eve@example.net"], mime).await;
        answers.push(format!("{} {}", by_resend.status, &by_smtp[..3]));
        wait_until_sent_and_removed(&app, 2).await;
    }
    assert_eq!((answers, relay.inbox().count()), (["200 250", "200 250", "409 554"].map(String::from).to_vec(), 2));
    app.finish().await;
}
