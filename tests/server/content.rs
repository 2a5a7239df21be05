//! Which attachments and headers are sent, repaired or refused, on each way in. The tables of files are in
//! `src/email/policy/media_type/tests/files.rs`.

use base64::{Engine as _, prelude::BASE64_STANDARD};
use mail_parser::{Message, MessageParser};
use postrider_devtools::sandbox::smtp::{SmtpOptions, SmtpServer};
use postrider_proto::v1::{Attachment, Status};
use postrider_test_support::{
    caller::email_to,
    json_caller::{JsonAnswer, client_builder},
    postgres::Database,
    process::Process,
    program::{postrider, run},
    setup::Setup,
    smtp_client::{SmtpClient, queued_id},
};
use serde_json::{Value, json};

use super::sql_intake::accept::{accept, called_now};

const IS_EMPTY: &str = "is empty or missing; only a text file";

struct Service {
    process: Process,
    relay: SmtpServer,
    database: Database,
}

impl Service {
    async fn start() -> Self {
        let (relay, database) = (SmtpServer::start(SmtpOptions::default()).await.unwrap(), Database::new().await);
        let setup =
            Setup::new().submission().smtp("relay", relay.address()).set("policy.sender_domains", ["example.com"]);
        Self { process: Process::start(&database, &setup).await, relay, database }
    }

    /// Sends an email with these fields by JSON. Returns it as the relay got it, or the error.
    async fn by_json(&self, fields: Value) -> Result<Message<'static>, String> {
        self.post("/postrider.v1.EmailService/SendEmail", request(fields), "messageId").await
    }

    /// The same in Resend's format.
    async fn by_resend(&self, mut fields: Value) -> Result<Message<'static>, String> {
        (fields["from"], fields["to"]) = (json!("shop@example.com"), json!("ada@example.org"));
        fields["text"] = json!("Enclosed.");
        self.post("/emails", fields, "id").await
    }

    async fn post(&self, path: &str, body: Value, id_field: &str) -> Result<Message<'static>, String> {
        let request = client_builder().build().unwrap().post(format!("{}{path}", self.process.url()));
        let answer = JsonAnswer::to(request.json(&body)).await;
        match answer.body[id_field].as_str() {
            Some(id) => Ok(self.sent(id).await),
            None => Err(answer.body["message"].as_str().unwrap().to_owned()),
        }
    }

    async fn by_smtp(&self, headers: &str, content: &[u8]) -> Result<Message<'static>, String> {
        let mut client = SmtpClient::connect(self.process.submission_address().await).await;
        let data = format!(
            "From: shop@example.com\r\nMIME-Version: 1.0\r\nContent-Type: multipart/mixed; boundary=b\r\n\r\n\
             --b\r\n\r\nEnclosed.\r\n--b\r\n{headers}\r\nContent-Transfer-Encoding: base64\r\n\r\n{}\r\n--b--\r\n",
            BASE64_STANDARD.encode(content)
        );
        let reply = client.try_send("shop@example.com", &["ada@example.org"], data).await;
        match queued_id(&reply) {
            Some(id) => Ok(self.sent(&id).await),
            None => Err(reply),
        }
    }

    async fn sent(&self, id: &str) -> Message<'static> {
        self.process.wait_for(id, Status::SuccessSent).await;
        let mail = self.relay.inbox().all().into_iter().find(|mail| mail.id() == id).expect("it has arrived");
        MessageParser::new().parse(&mail.content.bytes().unwrap()[..]).unwrap().into_owned()
    }
}

fn request(mut fields: Value) -> Value {
    (fields["from"], fields["to"]) = (json!({"address": "shop@example.com"}), json!([{"address": "ada@example.org"}]));
    fields["text"] = json!("Enclosed.");
    json!({"email": fields})
}

fn file_name(sent: Result<Message<'_>, String>) -> String {
    sent.unwrap().attachments().next().unwrap().attachment_name().unwrap().to_owned()
}

#[track_caller]
fn assert_refused(result: Result<Message<'_>, String>, cause: &str) {
    let error = result.map(drop).expect_err(cause);
    assert!(error.contains(cause), "{error}");
}

#[tokio::test]
async fn an_empty_file_is_refused_on_every_way_in_unless_it_is_a_text() {
    let service = Service::start().await;
    for file in [
        json!({"filename": "invoice.pdf"}),
        json!({"filename": "invoice.pdf", "content": null}),
        json!({"filename": "invoice.pdf", "content": "Cg=="}),
        json!({"filename": "invoice.pdf", "content": "", "contentType": "text/plain"}),
        json!({"filename": "invoice", "contentType": "application/pdf"}),
        json!({"filename": "scan.heic"}),
        json!({}),
    ] {
        assert_refused(service.by_json(json!({"attachments": [file]})).await, IS_EMPTY);
        assert_refused(service.by_resend(json!({"attachments": [file]})).await, IS_EMPTY);
    }
    for name in ["invoice.pdf", "rows.csv"] {
        let promise = json!({"attachments": [{"filename": name, "content": {}}]});
        assert_refused(service.by_resend(promise).await, "attachments[0].content: is not base64");
    }
    assert_refused(service.by_smtp("Content-Type: application/pdf; name=invoice.pdf", b"").await, IS_EMPTY);
    assert_refused(service.by_smtp("Content-Type: text/plain; name=invoice.pdf", b"\r\n").await, IS_EMPTY);

    let mut by_grpc = email_to("ada@example.org");
    by_grpc.email.as_mut().unwrap().attachments = vec![Attachment { filename: "a.pdf".into(), ..Default::default() }];
    assert!(service.process.try_send(by_grpc).await.unwrap_err().message().contains(IS_EMPTY));
    let by_sql = [called_now(request(json!({"attachments": [{"filename": "scan.heic"}]})))];
    service.process.wait_for(&accept(&service.database, &by_sql).await[0], Status::FailedNotRetryable).await;
    let file = tempfile::Builder::new().suffix(".pdf").tempfile().unwrap();
    let mut command = postrider(["send", "--from", "shop@example.com", "--to", "ada@example.org", "--attach"]);
    command.arg(file.path()).args(["--text", "Enclosed."]).env("POSTRIDER_ADDRESS", service.process.url());
    let output = run(command).await;
    assert!(output.code != 0 && output.err.contains(IS_EMPTY), "{output:?}");

    for (name, declared) in [("rows.csv", ""), ("rows.csv", "application/vnd.ms-excel"), ("rows", "text/csv")] {
        let export = json!({"attachments": [{"filename": name, "contentType": declared, "content": ""}]});
        assert_eq!(file_name(service.by_json(export.clone()).await), name);
        assert_eq!(file_name(service.by_resend(export).await), name);
    }
    service.by_smtp("Content-Type: application/octet-stream; name=rows.csv", b"").await.unwrap();
    service.process.finish().await;
}

#[tokio::test]
#[ignore = "slow"]
async fn the_header_sender_is_sent_under_the_allowed_domains() {
    let service = Service::start().await;
    let with = |value: &str| json!({"headers": [{"name": "Sender", "value": value}]});
    let sender = |email: Message<'_>| {
        let mailbox = email.sender().unwrap().first().unwrap();
        format!("{}|{}", mailbox.name().unwrap_or_default(), mailbox.address().unwrap())
    };
    for (value, expected) in [
        ("app@example.com", "|app@example.com"),
        ("Shop, Inc. <app@example.com>", "Shop, Inc.|app@example.com"),
        ("\"Müller, Shop\" <app@example.com>", "Müller, Shop|app@example.com"),
    ] {
        assert_eq!(sender(service.by_json(with(value)).await.unwrap()), expected);
        assert_eq!(sender(service.by_resend(json!({"headers": {"Sender": value}})).await.unwrap()), expected);
        let by_sql = accept(&service.database, &[called_now(request(with(value)))]).await;
        assert_eq!(sender(service.sent(&by_sql[0]).await), expected);
    }
    assert_refused(service.by_json(with("app@other.example")).await, "policy.sender_domains");
    for value in ["app", "a@other.example, b@example.com", "<a@other.example> <b@example.com>"] {
        assert_refused(service.by_json(with(value)).await, "an email has one Sender");
    }
    let twice = json!({"headers": {"Sender": "a@example.com", "sender": "b@example.com"}});
    assert_refused(service.by_resend(twice).await, "an email has one Sender");
    service.process.finish().await;
}

#[tokio::test]
async fn an_image_is_shown_whatever_its_content_id() {
    let service = Service::start().await;
    let image = |id: &str| json!({"filename": "a.gif", "content": "R0lGODlhAQABAAAAAA==", "contentId": id});
    let html = r#"<img src="cid:my logo"><img src='cid:my logo 2'><p style="background: url(cid:caf%C3%A9)">"#;
    let fields = json!({"html": html, "attachments": [image("my logo"), image("my logo 2"), image("café")]});
    for sent in [service.by_json(fields.clone()).await.unwrap(), service.by_resend(fields).await.unwrap()] {
        let ids: Vec<&str> = sent.parts().filter_map(|part| part.content_id()).collect();
        let [a, b, c] = ids[..] else { panic!("{ids:?}") };
        let expected = format!(r#"<img src="cid:{a}"><img src='cid:{b}'><p style="background: url(cid:{c})">"#);
        assert_eq!(sent.body_html(0).unwrap(), expected);
    }
    for reference in ["caf&#xE9;", "caf&#233;", "caf&eacute;"] {
        let fields = json!({"html": format!("<img src='cid:{reference}'>"), "attachments": [image("café")]});
        let sent = service.by_json(fields).await.unwrap();
        let id = sent.parts().find_map(|part| part.content_id()).expect(reference);
        assert_eq!(sent.body_html(0).unwrap(), format!("<img src='cid:{id}'>"));
    }
    service.process.finish().await;
}

#[tokio::test]
async fn an_unsubscribe_group_of_sendgrid_is_refused_by_name() {
    let service = Service::start().await;
    let value = r#"{"category": "news", "asm_group_id": 12}"#;
    assert_refused(service.by_json(json!({"headers": [{"name": "X-SMTPAPI", "value": value}]})).await, "asm_group_id");
    assert_refused(service.by_resend(json!({"headers": {"X-SMTPAPI": value}})).await, "asm_group_id");
    let mut client = SmtpClient::connect(service.process.submission_address().await).await;
    let data = format!("From: shop@example.com\r\nX-SMTPAPI: {value}\r\n\r\nNews.");
    let reply = client.try_send("shop@example.com", &["ada@example.org"], data).await;
    assert!(reply.starts_with('5') && reply.contains("X-SMTPAPI") && reply.contains("asm_group_id"), "{reply}");
    drop(client);
    service.process.finish().await;
}
