//! What happens to a submitted email up to its commit: headers, duplicates, repairs and policy.

use postrider_proto::v1::{GetMessageRequest, Priority, Status, operator_service_client::OperatorServiceClient};
use postrider_test_support::{
    app::TestApp,
    caller::email_to,
    http_peer::{Behaviour, HttpPeer, response},
    setup::Setup,
    smtp_client::SmtpClient,
};
use serde_json::{Value, json};

const FROM: &str = "shop@example.com";
const ADA: &[&str] = &["ada@example.org"];
const IDENTIFIED: &str = "Message-ID: <1@shop>\r\nDate: Mon, 5 Jan 2026 10:00:00 +0100\r\n";

/// A service that accepts emails by SMTP, and sends none.
fn accepting() -> Setup {
    Setup::new().submission().set("process.roles", json!(["api"]))
}

fn with_file(boundary: &str, headers: &str, content: &str) -> String {
    format!(
        "From: {FROM}\r\nContent-Type: multipart/mixed; boundary={boundary}\r\n\r\n--{boundary}\r\n\r\nHello.\r\n\
         --{boundary}\r\n{headers}\r\n\r\n{content}\r\n--{boundary}--\r\n"
    )
}

#[tokio::test]
async fn own_headers_become_fields_and_leave_the_original() {
    let app = TestApp::start(&accepting()).await;
    let own = "X-Postrider-Priority: high\r\nX-Postrider-Tags: invoice, eu\r\nX-Postrider-Document-Type: INVOICE\r\n\
               X-Postrider-Correlation-Id:\r\n =?utf-8?q?order-?=\r\n =?utf-8?q?4711?=\r\nBcc: ada@example.org\r\n";
    let rest = format!("{IDENTIFIED}From: {FROM}\r\n\r\nHello.\r\n");
    let id = SmtpClient::connect(app.submission_address()).await.send(FROM, ADA, format!("{own}{rest}")).await;

    let asked = GetMessageRequest { message_id: id.clone(), ..Default::default() };
    let message = OperatorServiceClient::new(app.channel()).get_message(asked).await.expect("found").into_inner();
    assert_eq!(String::from_utf8_lossy(&message.mime), format!("X-Postrider-Id: {id}\r\n{rest}"));
    let request = message.request.expect("a request");
    assert_eq!((request.priority(), request.correlation_id.as_str()), (Priority::High, "order-4711"));
    let email = request.email.expect("an email");
    assert_eq!((email.tags.join(" "), email.document_type.as_str()), ("invoice eu".to_owned(), "INVOICE"));
    app.finish().await;
}

#[tokio::test]
async fn only_a_certain_duplicate_gets_the_first_id() {
    let app = TestApp::start(&accepting()).await;
    let mut client = SmtpClient::connect(app.submission_address()).await;
    let email = |boundary: &str| with_file(boundary, "Content-Type: text/csv", "a;b");

    assert_ne!(client.send(FROM, ADA, email("a")).await, client.send(FROM, ADA, email("a")).await);

    let identified = format!("{IDENTIFIED}{}", email("a"));
    let first = client.send(FROM, ADA, &identified).await;
    assert_eq!(client.send(FROM, ADA, &identified).await, first);
    assert_ne!(client.send(FROM, &["bob@example.org"], &identified).await, first);

    let keyed = |boundary: &str| format!("X-Postrider-Idempotency-Key: order-1\r\n{}", email(boundary));
    let first = client.send(FROM, ADA, keyed("a")).await;
    assert_eq!(client.send(FROM, ADA, format!("{IDENTIFIED}{}", keyed("other"))).await, first);
    let reused = client.try_send(FROM, ADA, keyed("a").replace("a;b", "a;c")).await;
    assert!(reused.starts_with("554 5.6.0 IDEMPOTENCY_KEY_REUSED"), "{reused}");
    assert_eq!(app.database.count("message").await, 5);
    app.finish().await;
}

#[tokio::test]
async fn a_derived_key_ends_after_an_hour_or_when_its_message_ends_unsent() {
    let app = TestApp::start(&accepting()).await;
    let mut client = SmtpClient::connect(app.submission_address()).await;
    let email = format!("{IDENTIFIED}\r\nHello.\r\n");
    let keyed = format!("X-Postrider-Idempotency-Key: order-1\r\n{email}");
    let (mut last, of_key) = (client.send(FROM, ADA, &email).await, client.send(FROM, ADA, &keyed).await);
    app.cancel(&of_key).await;

    let age = |minutes: u32| format!("update idempotency set expires_at = expires_at - interval '{minutes} minutes'");
    let fail = "insert into tally (day, status, n)
        select day_of(id), status, -1 from pending
        union all select day_of(id), 'FAILED_RETRIES_EXHAUSTED', 1 from pending;
        update pending set status = 'FAILED_RETRIES_EXHAUSTED', due_at = null, failed_at = now()";
    app.database.execute(&age(30)).await;
    assert_eq!(client.send(FROM, ADA, &email).await, last);
    for statement in [Some(age(31).as_str()), None, Some(fail)] {
        match statement {
            Some(statement) => app.database.execute(statement).await,
            None => drop(app.cancel(&last).await),
        }
        // Of concurrent submissions, one takes the key over.
        let mut other = SmtpClient::connect(app.submission_address()).await;
        let (one, two) = tokio::join!(client.send(FROM, ADA, &email), other.send(FROM, ADA, &email));
        assert!(one == two && one != last, "{statement:?}");
        last = one;
    }
    assert_eq!(client.send(FROM, ADA, &keyed).await, of_key, "a client's key does not end");
    assert_eq!(app.database.count("message").await, 5);
    app.finish().await;
}

#[tokio::test]
async fn a_derived_key_that_a_call_has_used_does_not_refuse_the_email() {
    let app = TestApp::start(&accepting()).await;
    let mut client = SmtpClient::connect(app.submission_address()).await;
    let email = format!("{IDENTIFIED}\r\nHello.\r\n");
    client.send(FROM, ADA, &email).await;
    let key: String =
        app.database.scalar("with gone as (delete from idempotency returning key) select key from gone").await;
    assert!(key.starts_with("smtp:"), "{key}");

    let mut request = email_to("bob@example.org");
    request.idempotency_key = key;
    let of_call = app.send(request).await;
    assert_ne!(client.send(FROM, ADA, &email).await, of_call);
    assert_eq!(app.database.count("message").await, 3);
    app.finish().await;
}

#[tokio::test]
async fn a_refusal_names_what_is_at_fault_and_stores_nothing() {
    let setup = accepting().set("policy.sender_domains", json!(["example.com"])).set("policy.max_recipients", 2);
    let app = TestApp::start(&setup.set("policy.max_message_bytes", 300_000)).await;
    let mut client = SmtpClient::connect(app.submission_address()).await;
    let invalid = "554 5.6.0 INVALID_REQUEST: the request is invalid:";
    let three = &["a@example.org", "b@example.org", "c@example.org"][..];
    for (recipients, data, fault) in [
        (ADA, "X-Postrider-Priority: soon\r\n".to_owned(), "X-Postrider-Priority: must be HIGH, NORMAL or BULK"),
        (ADA, "From: a@example.net\r\n".to_owned(), "From: has a domain that the settings do not allow"),
        (ADA, "Sender: a@example.net\r\n".to_owned(), "Sender: has a domain that the settings do not allow"),
        (three, "Hello.".to_owned(), "RCPT TO: names more recipients than the limit of 2"),
        (ADA, with_file("a", "Content-Type: text/csv", "#!/bin/sh"), "part 2: is detected as"),
        (
            ADA,
            with_file("a", "Content-Type: text/csv\r\nContent-Transfer-Encoding: base64", "a;b"),
            "part 2: cannot be decoded",
        ),
    ] {
        let reply = client.try_send(FROM, recipients, data).await;
        assert!(reply.starts_with(&format!("{invalid} {fault}")), "{reply}");
    }
    let large = |lines: usize| "Hello, Ada.\r\n".repeat(lines);
    let reply = client.try_send(FROM, ADA, large(24_000)).await;
    assert!(reply.starts_with("552 5.3.4 ") && reply.ends_with("the limit is 300000"), "{reply}");
    assert_eq!(app.database.count("message").await, 0);
    client.send(FROM, ADA, large(23_000)).await;
    app.finish().await;
}

#[tokio::test]
async fn a_provider_of_fields_gets_the_email_of_cron_for_its_envelope_only() {
    let accept = response(200, "content-type: application/json\r\n", r#"{"id":"g-1"}"#);
    let mut gateway = HttpPeer::start(&[Behaviour::Answer(accept)]).await;
    let app = TestApp::start(&Setup::new().submission().http("gateway", &gateway.url())).await;
    let data = b"From: root (Cron Daemon)\nTo: root, eve@example.org\nBcc: mallory@example.org\nSubject: K\xf6ln\n\
                 X-Cron-Env: <SHELL=/bin/sh>\nDisk full\n";
    let id = SmtpClient::connect(app.submission_address()).await.send(FROM, ADA, data).await;

    let sent = gateway.request().await.json();
    let fields = ["from", "to", "cc", "bcc", "subject", "headers"].map(|name| sent[name].clone());
    let expected = json!([
        {"address": FROM, "name": "Cron Daemon"},
        [{"address": ADA[0]}],
        [],
        [],
        "Köln",
        [{"name": "X-Cron-Env", "value": "<SHELL=/bin/sh>"}],
    ]);
    assert_eq!(Value::from(fields.to_vec()), expected);
    assert_eq!(sent["text"].as_str().map(str::trim_end), Some("Disk full"));
    app.wait_for(&id, Status::SuccessSent).await;
    app.finish().await;
}
