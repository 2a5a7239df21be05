//! `postrider send`.

use std::time::Duration;

use base64::{Engine, prelude::BASE64_STANDARD};
use postrider_config::KeyHash;
use postrider_devtools::sandbox::http::{Fault, HttpServer};
use postrider_test_support::{
    port::ReservedPort,
    program::{NOBODY, Program, postrider, run, run_with_input},
};
use serde_json::{Value, json};
use tokio::{
    io::{AsyncBufReadExt, BufReader},
    time::timeout,
};
use uuid::Uuid;

use super::{EMAIL, service};

const PDF: &[u8] = b"%PDF-1.7\n\0\xff\r\n.\r\n%%EOF";
const PNG: &[u8] = b"\x89PNG\r\n\x1a\n\0\0\0\rIHDR";

/// The only email that arrived, without the fields that differ each time.
fn arrived(gateway: &HttpServer) -> Value {
    let mails = gateway.inbox().all();
    assert_eq!(mails.len(), 1);
    let mut mail: Value = serde_json::from_slice(mails[0].content.bytes().expect("it is kept")).expect("JSON");
    for name in ["message_id", "internet_message_id", "date", "recipients"] {
        assert!(mail.as_object_mut().expect("an object").remove(name).is_some(), "{name} is missing");
    }
    mail
}

/// The email of these tests, as it arrives.
fn invoice() -> Value {
    json!({
        "from": { "address": "billing@shop.example", "name": "Магазин" },
        "to": [{ "address": "anna@example.com", "name": "Петрова, Анна" }, { "address": "boris@example.com" }],
        "cc": [{ "address": "vera@example.com" }],
        "bcc": [{ "address": "archive@shop.example" }],
        "reply_to": [{ "address": "help@shop.example" }],
        "subject": "Счёт",
        "text": "Во вложении.\n",
        "html": "<img src=\"cid:logo\">",
        "headers": [{ "name": "X-Order", "value": "4711: a" }],
        "attachments": [
            {
                "filename": "Счёт.pdf",
                "content_type": "application/pdf",
                "content": BASE64_STANDARD.encode(PDF),
                "disposition": "attachment",
            },
            {
                "filename": "logo.png",
                "content_type": "image/png",
                "content": BASE64_STANDARD.encode(PNG),
                "disposition": "inline",
                "content_id": "logo",
            },
        ],
        "tags": ["invoice"],
        "metadata": {},
        "document_type": "INVOICE",
    })
}

fn write_files(program: &Program) {
    program.workspace.write("Счёт.pdf", PDF);
    program.workspace.write("logo.png", PNG);
}

#[tokio::test]
async fn an_email_is_built_from_options() {
    let (gateway, program) = service().await;
    write_files(&program);
    #[rustfmt::skip]
    let output = program.run([
        "send", "--from", "Магазин <billing@shop.example>", "--to", "\"Петрова, Анна\" <anna@example.com>",
        "--to", "boris@example.com", "--cc", "vera@example.com", "--bcc", "<archive@shop.example>",
        "--reply-to", "help@shop.example", "--subject", "Счёт", "--text", "Во вложении.\n",
        "--html", "<img src=\"cid:logo\">", "--header", "X-Order: 4711: a", "--attach", "Счёт.pdf",
        "--inline", "logo=logo.png", "--tag", "invoice", "--document-type", "INVOICE",
        "--correlation-id", "order 4711", "--priority", "HIGH", "--hold", "--client", "shop", "--wait",
    ]).await;
    let id = output.expect_success().split(' ').next().and_then(|id| Uuid::parse_str(id).ok());
    assert!(id.is_some() && output.out.contains("  SENT\n"), "{output:?}");
    assert_eq!(arrived(&gateway), invoice());
    let kept: String = program
        .database()
        .scalar("select concat_ws(' ', client, priority, unknown_outcome, correlation_id) from message")
        .await;
    assert_eq!(kept, "shop HIGH HOLD order 4711");
    program.stop().await;
}

#[tokio::test]
async fn an_email_is_read_from_a_json_file() {
    let (gateway, program) = service().await;
    write_files(&program);
    let mut email = invoice();
    email["attachments"] = json!([
        { "path": "Счёт.pdf" },
        { "filename": "logo.png", "content": BASE64_STANDARD.encode(PNG), "content_id": "logo" },
    ]);
    email["metadata"] = json!({ "order": "4711" });
    let request = json!({
        "idempotency_key": "invoice-4711", "email": email, "priority": "PRIORITY_BULK", "unknown_outcome_policy": "HOLD",
        "send_at": "2026-01-01T00:00:00Z", "expire_at": "2100-01-01T00:00:00+01:00", "correlation_id": "order 4711",
    });
    // In another folder than the command: paths are relative to the file.
    let file = program.workspace.write("request.json", request.to_string());
    let elsewhere = tempfile::tempdir().expect("a folder");
    let mut command = program.postrider(["send", "--output", "json", "--wait", "--request"]);
    command.arg(&file).current_dir(elsewhere.path());
    let output = run(command).await;
    let lines: Vec<Value> =
        output.expect_success().lines().map(|line| serde_json::from_str(line).expect("JSON")).collect();
    assert_eq!(lines.len(), 2, "{output:?}");
    assert_eq!(lines[0]["deduplicated"], false);
    assert_eq!((&lines[1]["message_id"], &lines[1]["status"]), (&lines[0]["message_id"], &json!("SUCCESS_SENT")));
    let mut expected = invoice();
    expected["metadata"] = json!({ "order": "4711" });
    assert_eq!(arrived(&gateway), expected);

    // The same message from standard input, where paths are relative to the working directory.
    let again = run_with_input(program.postrider(["send", "--request", "-"]), request.to_string().as_bytes()).await;
    assert!(again.expect_success().ends_with("SUCCESS_SENT (accepted before under this key)\n"), "{again:?}");
    program.stop().await;
}

#[tokio::test]
async fn the_recipient_option_replaces_those_of_an_eml_file() {
    let (gateway, program) = service().await;
    let text = "From: billing@shop.example\nTo: Anna <anna@example.com>\nCc: anna@example.com, boris@example.com\n\
                Bcc: vera@example.com\nSubject: Invoice\n\nIt is attached.\n";
    // As a Windows editor saves it.
    program.workspace.write("invoice.eml", format!("\u{feff}{}", text.replace('\n', "\r\n")));
    program.run(["send", "--eml", "invoice.eml", "--to", "me@shop.example", "--wait"]).await.expect_success();
    let mail = arrived(&gateway);
    assert_eq!(mail["to"], json!([{ "address": "me@shop.example" }]));
    assert_eq!((&mail["cc"], &mail["bcc"]), (&json!([]), &json!([])));

    let output = program.run(["send", "--eml", "invoice.eml", "--wait", "--output=json"]).await;
    let told: Value = serde_json::from_str(output.expect_success().lines().last().expect("a line")).expect("JSON");
    let addresses: Vec<_> =
        told["recipients"].as_array().expect("a list").iter().map(|r| r["address"].clone()).collect();
    assert_eq!(addresses, ["anna@example.com", "boris@example.com", "vera@example.com"], "each once");
    program.stop().await;
}

#[tokio::test]
async fn an_eml_file_with_an_idempotency_key_is_sent_once() {
    let (_gateway, program) = service().await;
    let text = "From: billing@shop.example\nTo: anna@example.com\nx-postrider-idempotency-key: invoice-7\n\nHello.\n";
    program.workspace.write("invoice.eml", text);
    for _ in 0..2 {
        program.run(["send", "--eml", "invoice.eml"]).await.expect_success();
    }
    assert_eq!(program.database().count("message where idempotency_key = 'invoice-7'").await, 1);
    program.run(["send", "--eml", "invoice.eml", "--idempotency-key", "another"]).await.expect_success();
    assert_eq!(program.database().count("message").await, 2);
    program.stop().await;
}

#[tokio::test]
async fn a_duplicate_key_is_the_same_message_and_another_request_is_refused() {
    let (_gateway, program) = service().await;
    let keyed = |text: &'static str| [&EMAIL[..], &["--idempotency-key", "invoice-4711", "--subject", text]].concat();
    let first = program.run(keyed("one")).await;
    let second = program.run(keyed("one")).await;
    assert_eq!(first.expect_success().split(' ').next(), second.expect_success().split(' ').next());
    assert!(second.out.ends_with(" (accepted before under this key)\n"), "{second:?}");
    let third = program.run(keyed("two")).await;
    assert_eq!((third.code, third.out.as_str()), (5, ""), "{third:?}");
    assert!(third.err.starts_with("postrider: AlreadyExists: "), "{third:?}");
    assert_eq!(program.database().count("message").await, 1);
    program.stop().await;
}

#[tokio::test]
async fn a_validated_email_is_not_stored() {
    let (gateway, program) = service().await;
    for options in [&["--validate-only", "--wait"][..], &["--dry-run"]] {
        let output = program.run([&EMAIL[..], options].concat()).await;
        assert_eq!(output.expect_success(), "valid; nothing was stored\n");
    }
    let request = json!({
        "email": { "from": { "address": "a@shop.example" }, "to": [{ "address": "b@example.com" }], "text": "x" },
        "validate_only": true,
    });
    program.workspace.write("request.json", request.to_string());
    let output = program.run(["send", "--request", "request.json", "--wait"]).await;
    assert_eq!(output.expect_success(), "valid; nothing was stored\n");
    assert_eq!((program.stored().await, gateway.inbox().count()), ([0; 4], 0));
    program.stop().await;
}

#[tokio::test]
async fn the_setting_that_a_refusal_names_adds_attachment_types() {
    let key = |client: &str| format!("keys = [\"{}\"]\n", KeyHash::from_key(client.as_bytes()));
    let (shop, scanner, export, relay) = (key("shop"), key("scanner"), key("export"), key("relay"));
    let settings = format!(
        "{NOBODY}[policy]\nattachment_types = [\"application/pdf\"]\n\
         extra_attachment_types = [\"image/svg+xml\"]\n[clients.shop]\n{shop}\
         [clients.scanner]\n{scanner}policy.attachment_types = [\"application/pdf\"]\n\
         [clients.export]\n{export}policy.extra_attachment_types = [\"text/html\"]\n\
         [clients.relay]\n{relay}policy.attachment_types = [\"*/*\"]\n"
    );
    let program = Program::serve(&settings).await;
    program.workspace.write("invoice.pdf", PDF);
    program.workspace.write("logo.svg", "<svg/>");
    program.workspace.write("export.html", "<!doctype html><html>");
    for (client, allowed, table) in [
        ("shop", "pdf svg", "policy"),
        ("scanner", "pdf", "clients.scanner.policy"),
        ("export", "pdf html", "clients.export.policy"),
        ("relay", "pdf svg html", ""),
    ] {
        for (file, extension) in [("invoice.pdf", "pdf"), ("logo.svg", "svg"), ("export.html", "html")] {
            let options = ["--validate-only", "--api-key", client, "--attach", file];
            let output = program.run([&EMAIL[..], &options].concat()).await;
            assert_eq!(output.code == 0, allowed.contains(extension), "{client}, {file}: {output:?}");
            let setting = format!(" to {table}.extra_attachment_types");
            assert_eq!(output.err.contains(&setting), output.code != 0, "{output:?}");
        }
    }
    program.stop().await;
}

#[tokio::test]
async fn waiting_shows_an_attempt_and_the_reason_to_wait_immediately() {
    let (gateway, program) = service().await;
    gateway.set_fault(Fault::Status { code: 401, retry_after: None }).expect("a fault");
    // The second email gets no attempt, since the first has shown that the provider is misconfigured.
    for expected in ["401", "misconfigured"] {
        let mut waiting = program.postrider([&EMAIL[..], &["--wait", "3600"]].concat()).spawn().expect("it starts");
        let mut lines = BufReader::new(waiting.stderr.take().expect("a pipe")).lines();
        let shown = async { while !lines.next_line().await.expect("text").expect("it waits").contains(expected) {} };
        timeout(Duration::from_secs(60), shown).await.expect(expected);
    }
}

#[tokio::test]
#[ignore = "slow"]
async fn waiting_exits_with_the_code_of_the_final_status() {
    let (gateway, program) = service().await;
    let send = |more: &'static [&'static str]| program.run([&EMAIL[..], more].concat());
    gateway.set_fault(Fault::Status { code: 503, retry_after: None }).expect("a fault");
    let waiting = send(&["--wait", "0"]).await;
    assert_eq!(waiting.code, 10, "{waiting:?}");
    let soon = time::OffsetDateTime::now_utc() + time::Duration::seconds(5);
    let soon = soon.format(&time::format_description::well_known::Rfc3339).expect("a time");
    let expired = program.run([&EMAIL[..], &["--expire-at", &soon, "--wait"]].concat()).await;
    assert_eq!(expired.code, 12, "{expired:?}");
    assert!(expired.out.contains("  NOT_ARRIVED: it expired before it could be sent ("), "{expired:?}");

    gateway.set_fault("reject:*".parse().expect("a fault")).expect("a fault");
    let failed = send(&["--wait", "--subject", "two"]).await;
    assert_eq!(failed.code, 11, "{failed:?}");
    assert!(failed.out.contains("FAILED_NOT_RETRYABLE") && failed.out.contains("550 5.1.1"), "{failed:?}");
    gateway.set_fault(Fault::None).expect("no fault");
    let sent = send(&["--wait"]).await;
    assert!(sent.expect_success().contains("  SENT\n"), "{sent:?}");
    program.stop().await;
}

#[tokio::test]
async fn an_error_names_the_wrong_fields_or_the_limit_of_the_size() {
    let (_gateway, program) = service().await;
    let subject = "s".repeat(999);
    let output = program.run(["send", "--from", "billing@shop.example", "--to", "nobody", "--subject", &subject]).await;
    assert_eq!((output.code, output.out.as_str()), (5, ""));
    for line in ["\n  email.to[0].address: ", "\n  email.subject: ", "\n  email.text: "] {
        assert!(output.err.contains(line), "{line:?} is not in {}", output.err);
    }

    program.workspace.write("large.txt", vec![b'a'; 60 * 1024 * 1024]);
    let output = program.run([&EMAIL[..], &["--attach", "large.txt", "--idempotency-key", "large"]].concat()).await;
    assert_eq!(output.code, 5, "{output:?}");
    assert!(output.err.contains("larger than the limit of 41943040 bytes"), "{output:?}");
    assert_eq!(program.stored().await, [0; 4]);
    program.run(EMAIL).await.expect_success();
    program.stop().await;
}

#[tokio::test]
async fn wrong_arguments_and_files_are_named_and_exit_with_2() {
    let workspace = tempfile::tempdir().expect("a folder");
    for (name, content) in
        [("broken.json", "{"), ("unknown.json", "{\"emial\": {}}"), ("word.json", "{\"priority\": \"SOON\"}")]
    {
        std::fs::write(workspace.path().join(name), content).expect("it is written");
    }
    std::fs::write(workspace.path().join("both.json"), r#"{"email": {"attachments": [{"filename": "a"}]}}"#)
        .expect("it is written");
    let table: [(&[&str], &str); 14] = [
        (&["send", "--nonsense"], "--nonsense"),
        (&["send", "--request", "broken.json"], "broken.json: EOF while parsing"),
        (&["send", "--request", "unknown.json"], "unknown field `emial`"),
        (&["send", "--request", "word.json"], "\"SOON\" is not one of HIGH, NORMAL, BULK"),
        (&["send", "--request", "both.json"], "attachment \"a\": either content (base64) or path is needed"),
        (&["send", "--request", "missing.json"], "cannot read missing.json"),
        (&["send", "--eml", "missing.eml"], "cannot read missing.eml"),
        (&["send", "--request", "a", "--eml", "b"], "cannot be used with"),
        (&["send", "--attach", "missing.pdf"], "cannot read missing.pdf"),
        (&["send", "--inline", "logo.png"], "--inline: expected ID=FILE"),
        (&["send", "--header", "X-Order"], "--header: expected \"Name: value\""),
        (&["send", "--send-at", "tomorrow"], "--send-at: \"tomorrow\" is not a time like"),
        (&["send", "--wait", "18446744073709551615"], "is not in 0..=86400"),
        (&["status", "--address", "not a url", "x"], "--address: \"not a url\" is not a URL"),
    ];
    for (arguments, expected) in table {
        let mut command = postrider(arguments);
        command.current_dir(workspace.path());
        let output = run(command).await;
        assert_eq!((output.code, output.out.as_str()), (2, ""), "{arguments:?}: {output:?}");
        assert!(output.err.contains(expected), "{arguments:?}: {}", output.err);
    }
}

#[tokio::test]
async fn an_unreachable_service_may_be_retried() {
    let closed = ReservedPort::any();
    let address = format!("http://{}", closed.address);
    for arguments in [&EMAIL[..], &["status", "01a231ab-bfb8-7e39-84bf-7aabb408eade"]] {
        let output = run(postrider([arguments, &["--address", &address]].concat())).await;
        assert_eq!((output.code, output.out.as_str()), (3, ""), "{output:?}");
        assert!(output.err.contains(&format!("no service at {address}")), "{output:?}");
        assert!(output.err.contains("`postrider dev`") && output.err.contains("--address"), "{output:?}");
        assert!(!output.err.contains("may have been accepted"), "it cannot have been: {output:?}");
    }
}

#[tokio::test]
#[ignore = "slow"]
async fn a_missing_response_may_mean_acceptance() {
    // Accepts connections, speaks no HTTP/2.
    let silent = tokio::net::TcpListener::bind("127.0.0.1:0").await.expect("a port");
    let address = format!("http://{}", silent.local_addr().expect("an address"));
    let arguments = [&EMAIL[..], &["--address", &address, "--timeout", "1"]].concat();
    let without_key = run(postrider(&arguments)).await;
    assert_eq!(without_key.code, 3, "{without_key:?}");
    assert!(without_key.err.contains("sending it again can create a second message"), "{without_key:?}");
    let with_key = run(postrider([&arguments[..], &["--idempotency-key", "k"]].concat())).await;
    assert_eq!(with_key.code, 3, "{with_key:?}");
    assert!(!with_key.err.contains("-key"), "{with_key:?}");
    let only_checked = run(postrider([&arguments[..], &["--validate-only"]].concat())).await;
    assert!(!only_checked.err.contains("may have been accepted"), "{only_checked:?}");
}

#[tokio::test]
async fn a_refusal_for_a_limit_is_no_acceptance() {
    let hash = KeyHash::from_key(b"k");
    let settings = format!("{NOBODY}[clients.shop]\nkeys = [\"{hash}\"]\nmessages_per_day = 1\n");
    let program = Program::serve(&settings).await;
    let arguments = [&EMAIL[..], &["--api-key", "k"]].concat();
    program.run(&arguments).await.expect_success();
    let output = program.run(&arguments).await;
    assert_eq!(output.code, 3, "{output:?}");
    assert!(output.err.contains("quota") && !output.err.contains("may have been accepted"), "{output:?}");
    program.stop().await;
}

#[tokio::test]
#[ignore = "slow"]
async fn a_deeply_nested_eml_file_is_refused() {
    let message = "Content-Type: message/rfc822\r\n\r\n".repeat(100_000);
    let encoded = BASE64_STANDARD.encode(format!("{message}Subject: a\r\n\r\nb"));
    let multipart = |n| format!("Content-Type: multipart/mixed; boundary=b{n}.\r\n\r\n--b{n}.\r\n");
    for email in [
        message,
        (0..10_000).map(multipart).collect(),
        format!("Content-Type: message/rfc822\r\nContent-Transfer-Encoding: base64\r\n\r\n{encoded}"),
    ] {
        let output = run_with_input(postrider(["send", "--eml", "-"]), email.as_bytes()).await;
        let wrong = "postrider: -: its parts are nested more than 100 deep\n";
        assert_eq!((output.code, output.err.as_str()), (2, wrong));
    }
}
