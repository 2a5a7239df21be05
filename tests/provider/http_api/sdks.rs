//! Compares the request of each adapter, for an email with every field, with the request of the provider's own SDK.
//! The request of a mapping is compared with that of Anymail.
//!
//! The programs that call the SDKs are in `tests/peers/sdks`. Each comparison also gets a wrong request, to show that
//! it can fail.

use std::process::Stdio;

use base64::{Engine, prelude::BASE64_STANDARD};
use postrider_config::{ApiService, SesAccount};
use postrider_email::message::{EmailHeader, Mailbox, Message};
use postrider_test_support::{
    installed::{PYTHON, installed, repository},
    program::{CommandOutput, run, run_with_input},
    providers::{self, KEY, Way, api, brevo, graph, mappings, postmark, resend, sendgrid, ses, subject::Subject},
    specimen::{attachment, mailbox, message},
};
use serde_json::{Value, json};
use tokio::process::Command;

use super::{Behaviour, HttpPeer, Received, mailgun, sent, take};

const NODE_MODULES: &str = "target/peers/npm-providers/node_modules";

fn with_every_field() -> Message {
    let mut message = message();
    let email = &mut message.email;
    email.from = mailbox(Some("Bücher Müller"), "billing@shop.example");
    email.to = vec![mailbox(Some("Lovelace, Ada \"A\""), "ada@example.com"), mailbox(None, "boris@example.com")];
    email.cc = vec![mailbox(Some("Jörg Größe"), "joerg@example.com")];
    email.reply_to = vec![mailbox(Some("Support"), "help@shop.example"), mailbox(None, "office@shop.example")];
    email.text = Some("Grüße,\nyour invoice is attached.\n".to_owned());
    email.html = Some("<p>Grüße</p><img src=\"cid:logo\">\n".to_owned());
    email.attachments = vec![
        attachment("logo.png", "image/png", Some("logo"), b"\x89PNG\r\n".to_vec()),
        attachment("invoice.pdf", "application/pdf", None, (0..=255).collect()),
    ];
    email.headers = vec![EmailHeader { name: "X-Order".to_owned(), value: "4711".to_owned() }];
    email.tags = vec!["invoice".to_owned(), "december".to_owned()];
    message
}

fn without_bcc(message: &Message) -> Message {
    let mut message = message.clone();
    message.email.bcc.clear();
    message
}

/// The email in a form that belongs to no provider: the type `Email` of `send.js`.
fn neutral_form(message: &Message) -> Value {
    let email = &message.email;
    let one =
        |mailbox: &Mailbox| json!({"name": mailbox.name.as_deref().unwrap_or(""), "address": mailbox.address.as_str()});
    let list = |mailboxes: &[Mailbox]| mailboxes.iter().map(one).collect::<Value>();
    let files = email.attachments.iter().map(|file| {
        let content = BASE64_STANDARD.encode(&file.content);
        json!({"name": file.filename, "type": file.content_type, "cid": file.content_id, "content": content})
    });
    let headers = email.headers.iter().map(|header| (header.name.as_str(), header.value.as_str()));
    json!({
        "messageId": format!("<{}@shop.example>", message.id),
        "from": one(&email.from), "to": list(&email.to), "cc": list(&email.cc), "bcc": list(&email.bcc),
        "replyTo": list(&email.reply_to), "subject": email.subject, "text": email.text, "html": email.html,
        "files": files.collect::<Value>(), "headers": headers.collect::<Value>(),
    })
}

/// A command that inherits no proxy and no credentials.
fn isolated(program: &str) -> Command {
    let mut command = Command::new(program);
    command.env_clear().env("PATH", std::env::var_os("PATH").unwrap());
    command.stdin(Stdio::null()).stdout(Stdio::piped()).stderr(Stdio::piped()).kill_on_drop(true);
    command
}

fn node(script: &str) -> Command {
    let mut command = isolated("node");
    command.env("NODE_PATH", installed(NODE_MODULES)).arg(repository("tests/peers/sdks").join(script));
    command
}

async fn run_python(mode: &str, input: &Value) -> CommandOutput {
    let mut command = isolated(PYTHON);
    command.env("PYTHONPATH", installed("target/peers/pip-aws")).env("AWS_EC2_METADATA_DISABLED", "true");
    command.env("AWS_CONFIG_FILE", "/dev/null").env("AWS_SHARED_CREDENTIALS_FILE", "/dev/null");
    command.arg(repository("tests/peers/sdks/ses.py")).arg(mode);
    run_with_input(command, input.to_string().as_bytes()).await
}

/// The request of the provider's SDK for the message. An SDK that takes MIME gets `mime`.
async fn request_of_sdk(subject: &Subject, message: &Message, mime: &[u8]) -> Received {
    let mut peer = HttpPeer::start(&[Behaviour::Answer((subject.accept)())]).await;
    let job = json!({
        "url": peer.base().replace("localhost", "127.0.0.1"), "key": KEY, "id": message.id.to_string(),
        "email": neutral_form(message), "tags": message.email.tags, "mime": BASE64_STANDARD.encode(mime),
    });
    let output = if subject.kind == "ses" {
        run_python("send", &job).await
    } else if subject.is_mapped() {
        let mut command = isolated(PYTHON);
        command.env("PYTHONPATH", installed("target/peers/pip-resend"));
        command.arg("-B").arg(repository("tests/peers/sdks/with_anymail.py")).arg(subject.kind);
        run_with_input(command, job.to_string().as_bytes()).await
    } else {
        let mut command = node("send.js");
        command.arg(subject.kind);
        run_with_input(command, job.to_string().as_bytes()).await
    };
    output.expect_success();
    peer.request().await
}

/// What a provider reads of a request: its first line, the named headers, the media type and the body.
fn essentials(request: &Received, headers: &[&str]) -> Value {
    let media_type = request.header("content-type").unwrap().split(';').next().unwrap();
    let body = match media_type {
        "application/json" => without_nulls(request.json()),
        "multipart/form-data" => json!(mailgun::fields(request)),
        _ => json!(String::from_utf8_lossy(&request.body)),
    };
    let headers: Vec<&str> = headers.iter().map(|name| request.header(name).expect(name)).collect();
    json!({"line": request.line, "headers": headers, "type": media_type, "body": body})
}

/// Postmark's SDK writes a field without a value as null.
fn without_nulls(json: Value) -> Value {
    match json {
        Value::Array(items) => items.into_iter().map(without_nulls).collect(),
        Value::Object(fields) => {
            let present = fields.into_iter().filter(|(_, value)| !value.is_null());
            present.map(|(name, value)| (name, without_nulls(value))).collect()
        }
        other => other,
    }
}

async fn assert_same_request(subject: &Subject, message: &Message, mime: &[u8], headers: &[&str]) {
    let expected = essentials(&request_of_sdk(subject, message, mime).await, headers);
    assert_eq!(essentials(&sent(subject, message.clone()).await.0, headers), expected);
    assert_ne!(essentials(&sent(subject, without_bcc(message)).await.0, headers), expected);
}

/// The email that the parser postal-mime finds in the MIME, in the neutral form.
async fn parsed(mime: &[u8]) -> Value {
    serde_json::from_str(run_with_input(node("parse.js"), mime).await.expect_success()).unwrap()
}

#[tokio::test]
#[ignore = "needs node"]
async fn the_calls_of_the_sdks_have_the_types_that_the_providers_publish() {
    // The compiler looks for packages only beside a script and above it.
    let folder = tempfile::tempdir().unwrap();
    std::os::unix::fs::symlink(installed(NODE_MODULES), folder.path().join("node_modules")).unwrap();
    let script = std::fs::read_to_string(repository("tests/peers/sdks/send.js")).unwrap();
    let misspelled = script.replace("HtmlBody", "HTMLBody").replace("htmlContent", "htmlcontent");
    std::fs::write(folder.path().join("send.js"), script).unwrap();
    std::fs::write(folder.path().join("misspelled.js"), misspelled).unwrap();
    std::fs::copy(repository("tests/peers/sdks/parse.js"), folder.path().join("parse.js")).unwrap();

    let mut compiler = isolated("node");
    compiler.current_dir(folder.path()).arg("node_modules/typescript/bin/tsc");
    compiler.args("--noEmit --strict --checkJs --skipLibCheck --module nodenext --types node".split(' '));
    compiler.args(["send.js", "parse.js", "misspelled.js"]);
    let output = run(compiler).await;
    let errors = output.out.lines().filter(|line| line.contains("error TS"));
    let files: Vec<&str> = errors.filter_map(|line| line.split('(').next()).collect();
    assert_eq!(files, ["misspelled.js"; 2], "{output:?}");
}

#[tokio::test]
#[ignore = "needs node"]
async fn postmark_gets_the_request_of_its_sdk() {
    let headers = ["x-postmark-server-token", "accept"];
    let mut message = with_every_field();
    assert_same_request(&postmark::SUBJECT, &message, b"", &headers).await;
    message.email.to.clear();
    assert_same_request(&postmark::SUBJECT, &message, b"", &headers).await;
}

#[tokio::test]
#[ignore = "needs node"]
async fn sendgrid_gets_the_request_of_its_sdk() {
    assert_same_request(&sendgrid::SUBJECT, &with_every_field(), b"", &["authorization"]).await;
}

#[tokio::test]
#[ignore = "needs node"]
async fn resend_gets_the_request_of_its_sdk() {
    assert_same_request(&resend::SUBJECT, &with_every_field(), b"", &["authorization", "idempotency-key"]).await;
}

#[tokio::test]
#[ignore = "needs node"]
async fn brevo_gets_the_request_of_its_sdk() {
    // Brevo takes one Reply-To address, and no inline images.
    let mut message = with_every_field();
    message.email.reply_to.truncate(1);
    message.email.attachments[0].content_id = None;
    assert_same_request(&brevo::SUBJECT, &message, b"", &["api-key"]).await;
}

#[tokio::test]
#[ignore = "needs node"]
async fn mailgun_gets_the_request_of_its_sdk_with_the_whole_email() {
    let message = with_every_field();
    let fields = mailgun::fields(&sent(&providers::mailgun::SUBJECT, message.clone()).await.0);
    let (_, mime) = fields.iter().find(|(name, _)| name == "message").unwrap();
    assert_eq!(parsed(mime.as_bytes()).await, neutral_form(&without_bcc(&message)));
    assert_same_request(&providers::mailgun::SUBJECT, &message, mime.as_bytes(), &["authorization"]).await;
}

/// Microsoft's SDK has no model of a request with MIME, and sends no token to a loopback address.
#[tokio::test]
#[ignore = "needs node"]
async fn graph_gets_the_request_of_its_sdk_with_the_whole_email() {
    let message = with_every_field();
    let mime = BASE64_STANDARD.decode(sent(&graph::SUBJECT, message.clone()).await.0.body).unwrap();
    assert_eq!(parsed(&mime).await, neutral_form(&message));
    assert_same_request(&graph::SUBJECT, &message, &mime, &[]).await;
}

#[tokio::test]
#[ignore = "needs python"]
async fn mailjet_gets_the_request_of_anymail() {
    // Mailjet takes one Reply-To address and one tag.
    let (subject, mut message) = (&mappings::mailjet::SUBJECT, with_every_field());
    message.email.reply_to.truncate(1);
    message.email.tags.truncate(1);
    let mut expected = essentials(&request_of_sdk(subject, &message, b"").await, &["authorization"]);
    // Anymail writes every field but To into `Globals`, which apply to all messages of a request.
    let globals = take(&mut expected["body"], "Globals");
    expected["body"]["Messages"][0].as_object_mut().unwrap().extend(globals.as_object().unwrap().clone());
    assert_eq!(essentials(&sent(subject, message.clone()).await.0, &["authorization"]), expected);
    assert_ne!(essentials(&sent(subject, without_bcc(&message)).await.0, &["authorization"]), expected);
}

#[tokio::test]
#[ignore = "needs python"]
async fn mandrill_gets_the_request_of_anymail() {
    // Anymail quotes a name only if it needs quotes, and the mapping quotes every name.
    let mut message = with_every_field();
    message.email.reply_to[0].name = Some("Support, Büro \"1\"".to_owned());
    assert_same_request(&mappings::mandrill::SUBJECT, &message, b"", &[]).await;
}

#[tokio::test]
#[ignore = "needs python"]
async fn mailersend_gets_the_request_of_anymail() {
    // MailerSend takes one Reply-To address.
    let mut message = with_every_field();
    message.email.reply_to.truncate(1);
    assert_same_request(&mappings::mailersend::SUBJECT, &message, b"", &["authorization", "accept"]).await;
}

const SES_WITH_CONFIGURATION_SET: Subject = Subject {
    settings: |way: &Way| {
        let ApiService::Ses(account) = ApiService::ses("eu-central-1", "AKIDEXAMPLE") else { unreachable!() };
        api(ApiService::Ses(SesAccount { configuration_set: Some("events".to_owned()), ..account }), way)
    },
    ..ses::SUBJECT
};

#[tokio::test]
#[ignore = "needs node and python"]
async fn ses_gets_the_request_of_its_sdk_with_the_whole_email() {
    let message = with_every_field();
    let json = sent(&SES_WITH_CONFIGURATION_SET, message.clone()).await.0.json();
    let mime = BASE64_STANDARD.decode(json["Content"]["Raw"]["Data"].as_str().unwrap()).unwrap();
    assert_eq!(parsed(&mime).await, neutral_form(&without_bcc(&message)));
    assert_same_request(&SES_WITH_CONFIGURATION_SET, &message, &mime, &[]).await;
}

#[tokio::test]
#[ignore = "needs python"]
async fn botocore_computes_the_same_signature_and_moto_accepts_the_email() {
    let mut stranger = with_every_field();
    stranger.email.from = mailbox(None, "billing@unverified.example");
    let mut requests = Vec::new();
    for (message, key) in [(with_every_field(), KEY), (stranger, "another key")] {
        let request = sent(&ses::SUBJECT, message).await.0;
        let body = String::from_utf8(request.body).unwrap();
        requests.push(json!({"line": request.line, "headers": request.headers, "body": body, "key": key}));
    }
    let output = run_python("receive", &requests.into()).await;
    let recipients = ["ada@example.com", "archive@shop.example", "boris@example.com", "joerg@example.com"];
    assert_eq!(
        serde_json::from_str::<Value>(output.expect_success()).unwrap(),
        json!([
            {"is_signed": true, "status": 200, "recipients": recipients},
            {"is_signed": false, "status": 400, "recipients": []},
        ])
    );
}
