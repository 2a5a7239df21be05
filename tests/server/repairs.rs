//! Values from users' data get the same repairs on every way in, and the history names them.

use postrider_devtools::sandbox::smtp::{SmtpOptions, SmtpServer};
use postrider_email::message::MessageId;
use postrider_proto::v1::{Attachment, Status};
use postrider_test_support::{
    app::TestApp,
    caller::email_to,
    json_caller::{JsonAnswer, client_builder},
    setup::Setup,
    smtp_client::SmtpClient,
};
use serde_json::json;

use super::sql_intake::accept::{accept, called_now};
use time::OffsetDateTime;

async fn start() -> (TestApp, SmtpServer) {
    let relay = SmtpServer::start(SmtpOptions::default()).await.unwrap();
    (TestApp::start(&Setup::new().submission().smtp("relay", relay.address())).await, relay)
}

/// Waits until the message is sent. Returns the text of its history, and the email that the relay got.
async fn sent(app: &TestApp, relay: &SmtpServer, id: &str) -> (String, String) {
    let detail = app.wait_for(id, Status::SuccessSent).await.recipients[0].detail.clone();
    let mail = relay.inbox().all().into_iter().find(|mail| mail.id() == id).expect("it has arrived");
    (detail, String::from_utf8_lossy(mail.content.bytes().unwrap()).into_owned())
}

async fn post(app: &TestApp, path: &str, json: String) -> JsonAnswer {
    let request = client_builder().build().unwrap().post(format!("{}{path}", app.url()));
    JsonAnswer::to(request.header("content-type", "application/json").body(json)).await
}

#[tokio::test]
#[ignore = "slow"]
async fn an_email_by_json_or_sql_is_repaired_and_sent() {
    let (app, relay) = start().await;
    let long = format!("reply+{}@example.org", "t".repeat(80));
    let request = json!({"sendAt": "2020-01-01T10:00:00+0100", "email": {
        "from": {"address": "shop@example.com", "name": "Shop\tInc"}, "to": [{"address": long}],
        "replyTo": [{"address": long}], "subject": "Invoice\n7", "headers": [{"name": "Message-ID", "value": "<a@b>"}],
        "attachments": [{"filename": "2026/\u{2068}0007\u{2069}.csv"}],
    }});
    let by_json = post(&app, "/postrider.v1.EmailService/SendEmail", request.to_string()).await;
    let by_sql = accept(&app.database, &[called_now(&request)]).await;
    for id in [by_json.ok()["messageId"].as_str().unwrap(), &by_sql[0]] {
        let (history, mime) = sent(&app, &relay, id).await;
        let repairs = "[repaired: line end added to an empty file; file renamed; control characters replaced by spaces; \
                       empty text added; removed Message-ID]";
        assert!(history.ends_with(repairs), "{history}");
        for text in ["Subject: Invoice 7\r\n", "Shop Inc", "2026_0007.csv"] {
            assert!(mime.contains(text), "{text}: {mime}");
        }
        assert_eq!(mime.matches(&long).count(), 2, "{mime}");
    }
    app.finish().await;
}

#[tokio::test]
async fn a_pdf_in_base64_by_grpc_is_decoded_and_its_retry_is_recognized() {
    let (app, relay) = start().await;
    let mut request = email_to("ada@example.org");
    request.idempotency_key = "invoice-7".into();
    let file = Attachment { filename: "invoice.pdf".into(), content: "JVBERi0xLjcK".into(), ..Default::default() };
    request.email.as_mut().unwrap().attachments = vec![file];
    let id = app.send(request.clone()).await;
    let (history, mime) = sent(&app, &relay, &id).await;
    assert!(history.ends_with("[repaired: file decoded from base64]"), "{history}");
    assert!(mime.contains("application/pdf") && mime.contains("\r\nJVBERi0xLjcK\r\n"), "{mime}");
    assert_eq!(app.send(request).await, id);
    app.finish().await;
}

#[tokio::test]
async fn a_retry_with_nul_characters_is_a_duplicate_even_if_they_were_stored() {
    // The fingerprint of the request as it is, which version 0.14.0 stores too.
    const FINGERPRINT: &str = "01b9a01b2bd8e5bc2b656d9593ec1f7cbfd028d98481ed6bdf7c3b72c8ae4d4342";
    let (app, relay) = start().await;
    let mut request = email_to("ada@example.org");
    request.email.as_mut().unwrap().text = "En\0closed.".into();
    let id = app.send(request.clone()).await;
    assert_eq!(app.database.scalar::<String>("select encode(fingerprint, 'hex') from idempotency").await, FINGERPRINT);
    assert_eq!(app.send(request).await, id);

    let (history, mime) = sent(&app, &relay, &id).await;
    assert!(history.ends_with("[repaired: NUL characters left out]"), "{history}");
    assert!(mime.contains("Enclosed."), "{mime}");
    app.finish().await;
}

#[tokio::test]
async fn an_error_page_in_place_of_a_pdf_is_sent_with_a_warning() {
    let (app, relay) = start().await;
    for (to, name, repairs) in
        [("a@example.org", "7.pdf", ""), ("b@example.org", "2026/7.pdf", " [repaired: file renamed]")]
    {
        let mut request = email_to(to);
        let file = Attachment { filename: name.into(), content: "502 Bad Gateway".into(), ..Default::default() };
        request.email.as_mut().unwrap().attachments = vec![file];
        let (history, _) = sent(&app, &relay, &app.send(request).await).await;
        assert!(history.ends_with(&format!("[warning: an attached PDF is not a PDF file]{repairs}")), "{history}");
    }
    app.finish().await;
}

#[tokio::test]
async fn json_that_was_cut_inside_an_emoji_is_sent() {
    let (app, relay) = start().await;
    let resend = r#"{"from": "shop@example.com", "to": "ada@example.org", "subject": "a", "text": "Thanks \ud83d"}"#;
    let own = r#"{"email": {"from": {"address": "shop@example.com"}, "to": [{"address": "ada@example.org"}],
        "text": "Thanks \ud83d"}}"#;
    for (path, json, field) in [("/emails", resend, "id"), ("/postrider.v1.EmailService/SendEmail", own, "messageId")] {
        let answer = post(&app, path, json.to_owned()).await;
        let (history, mime) = sent(&app, &relay, answer.ok()[field].as_str().unwrap()).await;
        assert!(history.ends_with("[repaired: half of a character replaced]"), "{history}");
        assert!(mime.contains("Thanks =EF=BF=BD"), "{mime}");
    }
    app.finish().await;
}

#[tokio::test]
async fn an_empty_list_is_empty_metadata_and_no_other_list_is() {
    let (app, relay) = start().await;
    let with = |metadata| {
        let (from, to) = (json!({"address": "shop@example.com"}), json!([{"address": "ada@example.org"}]));
        json!({"email": {"from": from, "to": to, "text": "Hello", "metadata": metadata}}).to_string()
    };
    let refused = post(&app, "/postrider.v1.EmailService/SendEmail", with(json!(["a"]))).await;
    assert!(refused.body["message"].as_str().unwrap().ends_with("email.metadata: is not a map"), "{refused:?}");
    let accepted = post(&app, "/postrider.v1.EmailService/SendEmail", with(json!([]))).await;
    sent(&app, &relay, accepted.ok()["messageId"].as_str().unwrap()).await;
    app.finish().await;
}

#[tokio::test]
async fn a_time_without_a_zone_is_refused_for_that_reason() {
    let (app, _relay) = start().await;
    for (time, expected) in [
        ("2026-12-24T18:00:00", "has no time zone"),
        ("2026-12-24 18:00:00.123456", "has no time zone"),
        ("2026-12-24T18:00", "has no time zone"),
        ("2026-12-24T18:00+01", "is not a time like"),
        ("2026-13-24T18:00:00", "is not a time like"),
    ] {
        let resend = json!({"from": "shop@example.com", "to": "ada@example.org", "text": "a", "scheduled_at": time});
        for (path, request) in [("/postrider.v1.EmailService/SendEmail", json!({"sendAt": time})), ("/emails", resend)]
        {
            let answer = post(&app, path, request.to_string()).await;
            assert!(answer.body["message"].as_str().unwrap().contains(&format!("_at: {expected}")), "{answer:?}");
        }
    }
    app.finish().await;
}

#[tokio::test]
async fn an_email_by_smtp_keeps_its_long_addresses_and_names_its_removed_instructions() {
    let (app, relay) = start().await;
    let mut client = SmtpClient::connect(app.submission_address()).await;
    let long = format!("reply+{}@example.org", "t".repeat(80));
    let email = |day: u8| {
        format!(
            "From: shop@example.com\r\nReply-To: {long}\r\nMessage-ID: <1@shop>\r\nDate: {day} Jan 2026 10:00:00 +0100\r\n\
             Resend-Idempotency-Key: welcome/1\r\nX-SES-CONFIGURATION-SET: a\r\n\r\nHello.\r\n"
        )
    };
    let id = client.send("shop@example.com", &[&long], email(1)).await;
    assert_eq!(client.send("shop@example.com", &[&long], email(2)).await, id);
    let with_instruction = format!("X-Mailgun-Recipient-Variables: {{}}\r\n{}", email(3));
    assert_eq!(client.send("shop@example.com", &[&long], with_instruction).await, id, "a duplicate is not refused");
    let (history, mime) = sent(&app, &relay, &id).await;
    assert!(history.ends_with("[repaired: removed X-SES-CONFIGURATION-SET]"), "{history}");
    assert!(mime.contains(&format!("Reply-To: {long}")), "{mime}");
    app.finish().await;
}

#[tokio::test]
async fn resends_key_lasts_a_day_by_smtp_too_even_if_its_email_has_ended_unsent() {
    let (app, _relay) = start().await;
    let mut client = SmtpClient::connect(app.submission_address()).await;
    let email = "From: shop@example.com\r\nResend-Idempotency-Key: welcome/2\r\n\r\nHello.\r\n";
    let id = client.send("shop@example.com", &["ada@example.org"], email).await;
    app.wait_for(&id, Status::SuccessSent).await;
    let status = format!("update event set status = 'EXPIRED' where message_id = '{id}' and status is not null");
    app.database.execute(&status).await;
    assert_eq!(client.send("shop@example.com", &["ada@example.org"], email).await, id);
    app.database.execute(&status.replace("EXPIRED", "SUCCESS_SENT")).await;

    let earlier = MessageId::new_at(OffsetDateTime::now_utc() - time::Duration::hours(25));
    app.database.execute(&format!("update idempotency set message_id = '{earlier}'")).await;
    let second = client.send("shop@example.com", &["ada@example.org"], email).await;
    assert!(second != id && second != earlier.to_string());
    app.wait_for(&second, Status::SuccessSent).await;
    app.finish().await;
}
