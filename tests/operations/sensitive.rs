//! Sensitive emails: every way in marks one, its recipient gets the body, nobody else sees it, and it is removed.

use std::{sync::Arc, time::Duration};

use postrider_config::KeyHash;
use postrider_devtools::sandbox::smtp::{SmtpOptions, SmtpServer};
use postrider_proto::v1::{
    Attachment, EraseMessagesRequest, GetMessageRequest, GetMessageResponse, Header, SendEmailRequest, Status,
    operator_service_client::OperatorServiceClient,
};
use postrider_sql_intake as sql_intake;
use postrider_test_support::{
    app::TestApp,
    caller::{email_to, until},
    json_caller::JsonCaller,
    postgres::Database,
    program::{CommandOutput, postrider, run},
    setup::Setup,
    smtp_client::SmtpClient,
    visitor::Visitor,
};
use serde_json::json;
use time::OffsetDateTime;
use tonic::Code;
use uuid::Uuid;

const SECRET: &str = "t0ken";
const ADA: &str = "ada@example.net";

async fn start() -> (TestApp, SmtpServer) {
    let relay = SmtpServer::start(SmtpOptions::default()).await.unwrap();
    let setup = Setup::new().submission().smtp("relay", relay.address()).set("intake.shop.reader", "table");
    let setup = setup.set("web.listen", "127.0.0.1:0").set("console.keys", vec![KeyHash::from_key(b"k3y").to_string()]);
    let (setup, database) = (setup.set("retention.interval", "200ms"), Arc::new(Database::new().await));
    sql_intake::install(&setup.settings(&database), "shop").await.unwrap();
    (TestApp::start_on(database, &setup).await, relay)
}

/// A request with the secret in every part of its body.
fn request(address: &str) -> SendEmailRequest {
    let mut request = SendEmailRequest { sensitive: true, ..email_to(address) };
    let email = request.email.as_mut().unwrap();
    (email.subject, email.text, email.html) = ("Reset".into(), SECRET.into(), format!("<p>{SECRET}</p>"));
    email.headers = vec![Header { name: "X-Code".into(), value: SECRET.into() }];
    email.metadata = [("code".to_owned(), SECRET.to_owned())].into();
    let (filename, content) = (format!("{SECRET}.txt"), SECRET.into());
    email.attachments = vec![Attachment { filename, content, content_type: "text/plain".into(), ..Default::default() }];
    request
}

async fn command(app: &TestApp, arguments: &[&str]) -> CommandOutput {
    let mut command = postrider(arguments);
    command.env("POSTRIDER_ADDRESS", app.url());
    run(command).await
}

async fn get_message(app: &TestApp, id: &str) -> GetMessageResponse {
    let request = GetMessageRequest { message_id: id.into(), ..Default::default() };
    OperatorServiceClient::new(app.channel()).get_message(request).await.unwrap().into_inner()
}

async fn submit(app: &TestApp) -> String {
    let mime = format!(
        "From: shop@example.com\r\nTo: {ADA}\r\nSubject: Reset\r\nX-Postrider-Sensitive: True\r\nX-Code: {SECRET}\r\n\
         Message-ID: <1@shop.example>\r\nDate: Tue, 1 Dec 2026 10:00:00 +0000\r\n\r\n{SECRET}\r\n"
    );
    SmtpClient::connect(app.submission_address()).await.send("shop@example.com", &[ADA], mime).await
}

/// No call, command or page has the body or the subject.
async fn assert_hidden(app: &TestApp, visitor: &Visitor, id: &str) {
    let message = get_message(app, id).await;
    assert!(!format!("{message:?}").contains(SECRET) && message.mime.is_empty(), "{message:?}");
    let request = message.request.unwrap();
    assert!(request.sensitive && request.email.unwrap().subject == "(hidden)");

    let shown = command(app, &["show", id]).await;
    assert!(
        shown.expect_success().contains("(hidden)")
            && shown.out.contains("is sensitive")
            && !shown.out.contains(SECRET)
    );
    let folder = tempfile::tempdir().unwrap();
    for option in ["--eml".to_owned(), format!("--attachments={}", folder.path().display())] {
        let refused = command(app, &["show", id, &option]).await;
        assert!(refused.code == 4 && refused.out.is_empty() && refused.err.contains("is sensitive"), "{refused:?}");
    }

    let page = visitor.get(&format!("message?id={id}&view=source")).await;
    page.assert(200, &format!("(hidden) to {ADA}"));
    page.assert(200, "nobody is shown its body");
    assert!(!page.body.contains(SECRET) && !page.body.contains("resend?"));
    for page in ["preview?", "download?", "attachment?index=0&"] {
        visitor.get(&format!("{page}id={id}")).await.assert(404, "nobody is shown its body");
    }
}

async fn assert_belongs_to(app: &TestApp, request: SendEmailRequest, id: &str) {
    let refused = app.try_send(request).await.unwrap_err();
    assert_eq!(refused.code(), Code::AlreadyExists);
    assert!(refused.message().contains(&format!("{id}, whose sensitive body is removed")), "{refused:?}");
}

async fn wait_until_removed(app: &TestApp) {
    until("the bodies are removed", || async { app.database.count("sensitive_message").await == 0 }).await;
    assert_eq!(app.database.columns_containing(SECRET).await, [""; 0]);
}

#[tokio::test]
async fn every_way_in_marks_an_email_whose_body_is_sent_and_then_removed() {
    let (app, relay) = start().await;
    let email =
        json!({"from": {"address": "shop@example.com"}, "to": [{"address": ADA}], "subject": "Reset", "text": SECRET});
    let json = json!({"sensitive": true, "email": email});
    let http = JsonCaller::new(app.url().trim_start_matches("http://").parse().unwrap());
    let by_http = http.call("EmailService/SendEmail", &json).await.ok()["messageId"].as_str().unwrap().to_owned();
    let by_sql = sqlx::query_scalar("select postrider_intake.send_email($1)").bind(&json);
    let by_sql: Uuid = by_sql.fetch_one(&app.database.sql).await.unwrap();
    let send = ["send", "--sensitive", "--from=shop@example.com", "--to", ADA, "--subject=Reset", "--text", SECRET];
    let by_command = command(&app, &send).await.expect_success().split_whitespace().next().unwrap().to_owned();
    let ids = [submit(&app).await, app.send(request(ADA)).await, by_http, by_sql.to_string(), by_command];
    until("all are sent", || async { app.database.count("outbox where status = 'SUCCESS_SENT'").await == 5 }).await;
    let has_secret = |bytes: &[u8]| String::from_utf8_lossy(bytes).contains(SECRET);
    assert_eq!(relay.inbox().all().iter().filter(|mail| has_secret(mail.content.bytes().unwrap())).count(), 5);

    wait_until_removed(&app).await;
    for id in &ids {
        let message = get_message(&app, id).await;
        assert!(message.request.unwrap().sensitive && message.submitted_by_smtp == (*id == ids[0]), "{id}");
    }
    assert_eq!(get_message(&app, &ids[0]).await.idempotency_key, "", "it is a hash of the body");
    assert_hidden(&app, &Visitor::signed_in(&app, "k3y").await, &ids[0]).await;

    for (text, count) in [(ADA, 5), ("reset", 0), (SECRET, 0)] {
        assert_eq!(
            command(&app, &["list", "--output=json", "--search", text]).await.expect_success().lines().count(),
            count,
            "{text}"
        );
    }
    let resent = command(&app, &["resend", &ids[1]]).await;
    assert!(resent.code != 0 && resent.err.contains("sensitive"), "{resent:?}");

    assert_belongs_to(&app, request(ADA), &ids[1]).await;
    let unmarked = app.try_send(SendEmailRequest { sensitive: false, ..request(ADA) }).await;
    assert_eq!(unmarked.unwrap_err().code(), Code::AlreadyExists);

    let erasure = EraseMessagesRequest { address: ADA.into(), ..Default::default() };
    let erased = OperatorServiceClient::new(app.channel()).erase_messages(erasure).await.unwrap().into_inner();
    assert_eq!((erased.count, app.database.count("message where content <> ''").await), (5, 0));
    app.finish().await;
}

#[tokio::test]
#[ignore = "slow"]
async fn a_failed_email_keeps_its_hidden_body_until_it_is_sent_or_canceled() {
    let (app, relay) = start().await;
    relay.set_fault("reject:*".parse().unwrap()).unwrap();
    let failed = [app.send(request(ADA)).await, submit(&app).await];
    app.wait_for_all(&failed, Status::FailedNotRetryable).await;
    let visitor = Visitor::signed_in(&app, "k3y").await;
    for id in &failed {
        assert_hidden(&app, &visitor, id).await;
    }
    assert_eq!(app.database.count("audit_log where action = 'VIEW_CONTENT'").await, 0);

    // The removal of a later email's body shows that maintenance has passed the failed ones.
    let send_at = OffsetDateTime::now_utc() + Duration::from_secs(3_600);
    let send_at = Some(prost_types::Timestamp { seconds: send_at.unix_timestamp(), nanos: 0 });
    app.cancel(&app.send(SendEmailRequest { send_at, ..request("bob@example.net") }).await).await;
    until("its body is removed", || async { app.database.count("sensitive_message").await == 2 }).await;

    relay.set_fault("none".parse().unwrap()).unwrap();
    app.retry(&failed[0]).await;
    app.cancel(&failed[1]).await;
    app.wait_for(&failed[0], Status::SuccessSent).await;
    let arrived = relay.inbox().all().remove(0);
    assert!(String::from_utf8_lossy(arrived.content.bytes().unwrap()).contains(&format!("<p>{SECRET}</p>")));
    wait_until_removed(&app).await;
    app.finish().await;
}

#[tokio::test]
#[ignore = "slow"]
async fn no_hash_of_a_removed_body_stays_and_a_retry_with_the_key_still_finds_its_email() {
    let (app, _relay) = start().await;
    let mut smtp = SmtpClient::connect(app.submission_address()).await;
    let mime = |key: &str, code: &str| {
        format!("X-Postrider-Idempotency-Key: {key}\r\nX-Postrider-Sensitive: true\r\nSubject: Code\r\n\r\n{code}")
    };
    let with_code = |key: &str, code: &str| {
        let mut request = SendEmailRequest { idempotency_key: key.into(), ..request(ADA) };
        request.email.as_mut().unwrap().text = code.into();
        request
    };
    let by_call = app.send(with_code("call-1", "111111")).await;
    app.send(with_code("call-2", "222222")).await;
    let by_smtp = smtp.send("shop@example.com", &[ADA], mime("smtp-1", "111111")).await;
    smtp.send("shop@example.com", &[ADA], mime("smtp-2", "222222")).await;
    submit(&app).await;
    wait_until_removed(&app).await;

    // Emails that differ only in their bodies have left the same fingerprint, and the derived key is gone.
    assert_eq!(app.database.count("(select distinct fingerprint from idempotency) as fingerprints").await, 2);
    assert_eq!(app.database.count("message where idempotency_key like 'smtp:%'").await, 0);
    assert_belongs_to(&app, with_code("call-1", "111111"), &by_call).await;
    assert_eq!(smtp.send("shop@example.com", &[ADA], mime("smtp-1", "111111")).await, by_smtp);
    let to_another = SendEmailRequest { idempotency_key: "call-1".into(), ..request("bob@example.net") };
    assert_eq!(app.try_send(to_another).await.unwrap_err().code(), Code::AlreadyExists);
    app.finish().await;
}

#[tokio::test]
#[ignore = "slow"]
async fn a_failed_email_that_cannot_be_retried_loses_its_body() {
    let (app, relay) = start().await;
    relay.set_fault("reject:*".parse().unwrap()).unwrap();
    let ids = [app.send(request(ADA)).await, app.send(request("bob@example.net")).await];
    app.wait_for_all(&ids, Status::FailedNotRetryable).await;
    // As an older version stores it.
    app.database.execute("update idempotency set redacted_fingerprint = null").await;
    app.database.execute(&format!("update pending set expire_at = now() where id = '{}'", ids[0])).await;
    // A message that may have been sent stays failed when it is canceled.
    app.database.execute(&format!("update pending set unknown_since = now() where id = '{}'", ids[1])).await;
    assert_eq!(app.cancel(&ids[1]).await.status(), Status::FailedOutcomeUnknown);
    wait_until_removed(&app).await;

    assert_eq!(app.status(&ids[0]).await.status(), Status::FailedNotRetryable);
    assert_eq!(app.database.count("idempotency where fingerprint = ''").await, 2);
    assert_belongs_to(&app, request(ADA), &ids[0]).await;
    app.finish().await;
}

#[tokio::test]
#[ignore = "slow"]
async fn an_email_without_its_body_is_not_sent_even_if_it_is_queued_again_by_hand() {
    let (app, relay) = start().await;
    relay.set_fault("reject:*".parse().unwrap()).unwrap();
    let id = app.send(request(ADA)).await;
    app.wait_for(&id, Status::FailedNotRetryable).await;
    relay.set_fault("none".parse().unwrap()).unwrap();
    app.database.execute("create table set_aside as select * from pending; delete from pending").await;
    wait_until_removed(&app).await;
    app.database.execute("insert into pending select * from set_aside").await;
    app.retry(&id).await;
    let ended = app.wait_for(&id, Status::FailedNotRetryable).await;
    assert_eq!((ended.events.iter().filter(|event| !event.provider.is_empty()).count(), relay.inbox().count()), (1, 0));
    app.finish().await;
}

#[tokio::test]
#[ignore = "slow"]
async fn a_code_in_the_subject_reaches_only_the_recipient() {
    let (app, relay) = start().await;
    let with_subject = |subject: &str, address: &str, sensitive| {
        let mut request = SendEmailRequest { sensitive, ..email_to(address) };
        request.email.as_mut().unwrap().subject = subject.into();
        request
    };
    let code = app.send(with_subject("482913 is your code", ADA, true)).await;
    let mixed = app.send(with_subject("Sign in with K7X-9QP", "cy@example.net", true)).await;
    let invoice = app.send(with_subject("Invoice 771122", "bob@example.net", false)).await;
    app.wait_for_all(&[code.clone(), mixed.clone(), invoice.clone()], Status::SuccessSent).await;
    wait_until_removed(&app).await;
    assert!(relay.inbox().all().iter().any(|mail| mail.subject == "482913 is your code"));

    let visitor = Visitor::signed_in(&app, "k3y").await;
    for (id, shown) in [(&code, "(hidden)"), (&mixed, "(hidden)"), (&invoice, "Invoice 771122")] {
        assert_eq!(get_message(&app, id).await.request.unwrap().email.unwrap().subject, shown);
        assert!(command(&app, &["list", "--output=json"]).await.expect_success().contains(shown));
        visitor.get(&format!("message?id={id}")).await.assert(200, shown);
    }
    for (text, count) in [("482913", 0), ("4829", 0), ("K7X", 0), ("your code", 0), ("hidden", 0), ("771122", 1)] {
        let found = command(&app, &["list", "--output=json", "--search", text]).await;
        assert_eq!(found.expect_success().lines().count(), count, "{text}");
    }
    app.finish().await;
}
