//! JSON over HTTP as its page shows it: the examples, and the OpenAPI description with third-party tools.

use std::{fs, path::Path};

use base64::{Engine as _, prelude::BASE64_STANDARD};
use postrider_config::KeyHash;
use postrider_devtools::sandbox::http::HttpServer;
use postrider_test_support::{
    documents::read,
    installed::{PYTHON, openapi_script, repository},
    json_caller::{JsonAnswer, JsonCaller},
    nginx::Nginx,
    program::{CommandOutput, Program, run},
};
use serde_json::json;
use tokio::process::Command;

use super::{foreign, gateway};

const KEY: &str = "the-key-of-the-shop";

const MAX_MESSAGE_BYTES: usize = 300_000;

/// Each example, after the program that runs it.
pub(super) const EXAMPLES: [(&str, &str); 3] = [
    ("sh", "deploy/examples/curl/send.sh"),
    (PYTHON, "deploy/examples/python/send_http.py"),
    ("node", "deploy/examples/node/send-http.js"),
];

async fn service() -> (HttpServer, Program) {
    let (sink, provider) = gateway().await;
    let hash = KeyHash::from_key(KEY.as_bytes());
    let client = format!("[clients.shop]\nkeys = [\"{hash}\"]\nscopes = [\"send\", \"read\", \"operate\"]\n");
    let policy = format!("[policy]\nmax_message_bytes = {MAX_MESSAGE_BYTES}\n");
    (sink, Program::serve(&format!("{client}{policy}{provider}")).await)
}

/// Runs a client in a folder whose `invoice.pdf` has this content.
async fn send(mut client: Command, program: &Program, pdf: &[u8]) -> CommandOutput {
    let folder: &Path = program.workspace.path();
    fs::write(folder.join("invoice.pdf"), pdf).expect("the file is written");
    client.current_dir(folder).env("no_proxy", "*");
    client.env("POSTRIDER_ADDRESS", &program.address).env("POSTRIDER_API_KEY", KEY);
    run(client).await
}

/// Checks a client that sends `invoice.pdf` under a fixed idempotency key, and prints the message ID or the error.
///
/// Returns that ID, and the output of a second run with another PDF.
async fn check(client: impl Fn() -> Command) -> (String, CommandOutput) {
    let (_sink, program) = service().await;
    let refused = send(client(), &program, &vec![0xfb; MAX_MESSAGE_BYTES + 1]).await;
    let printed = format!("{}{}", refused.out, refused.err);
    assert!(refused.code != 0 && printed.contains("invalid_argument"), "{refused:?}");

    // In base64, it is too long for an argument of a command.
    let pdf = [b"%PDF-1.7\n", &[0xfb; 200_000][..]].concat();
    let sent = send(client(), &program, &pdf).await;
    sent.expect_success();

    let id: String = program.database().scalar("select id::text from message").await;
    assert!(sent.out.contains(&id), "{sent:?}");
    let caller = JsonCaller::new(program.address.trim_start_matches("http://").parse().expect("an address"));
    let request = caller.post("OperatorService/GetMessage").bearer_auth(KEY).json(&json!({"messageId": id}));
    let message = JsonAnswer::to(request).await.ok();
    assert!(message["request"]["email"]["attachments"][0]["content"] == BASE64_STANDARD.encode(&pdf));

    let again = send(client(), &program, b"%PDF-1.7\nrendered again").await;
    assert_eq!(program.database().count("message").await, 1);
    program.stop().await;
    (id, again)
}

#[test]
fn the_page_shows_each_example_whole_or_links_to_it() {
    let page = read("docs/http.md");
    for (_, example) in EXAMPLES {
        assert!(page.contains(&read(example)) || page.contains(&format!("(../{example})")), "{example}");
    }
}

#[tokio::test]
#[ignore = "needs curl, jq, python and node"]
async fn the_examples_send_a_pdf_once_however_often_it_is_rendered_and_read_an_error() {
    for (interpreter, example) in EXAMPLES {
        let client = || {
            let mut command = foreign(interpreter);
            command.arg(repository(example));
            command
        };
        let (id, again) = check(client).await;
        assert_eq!(again.expect_success().trim(), id, "{example}");
    }
}

#[tokio::test]
#[ignore = "needs nginx, curl, jq, python and node"]
async fn the_examples_report_an_answer_that_is_not_json() {
    let nginx = Nginx::start("location /page/ { return 403; } location /empty/ { return 200; }", None).await;
    let folder = tempfile::tempdir().expect("a folder");
    fs::write(folder.path().join("invoice.pdf"), "%PDF-1.7\n").expect("the file is written");
    for (interpreter, example) in EXAMPLES.into_iter().chain([("sh", "deploy/examples/curl/follow.sh")]) {
        for (path, status) in [("page", 403), ("empty", 200)] {
            let mut command = foreign(interpreter);
            command.arg(repository(example)).arg("an-id").current_dir(folder.path()).env("no_proxy", "*");
            command.env("POSTRIDER_ADDRESS", format!("{}/{path}", nginx.url)).env("POSTRIDER_API_KEY", KEY);
            let output = run(command).await;
            let expected = format!("HTTP {status}: the answer is not JSON");
            assert!(output.code != 0 && output.err.contains(&expected), "{example}: {output:?}");
        }
    }
}

#[test]
fn the_page_and_the_description_name_the_statuses_to_retry() {
    for file in ["docs/http.md", "proto/openapi.json"] {
        assert!(read(file).contains("429, 502, 503"), "{file}");
    }
}

#[tokio::test]
#[ignore = "needs node"]
async fn a_generated_client_sends_an_attachment_and_reads_an_error() {
    let folder = tempfile::tempdir().expect("a folder");
    let mut generator = openapi_script("generate.js");
    generator.arg(folder.path());
    run(generator).await.expect_success();
    let client = || {
        let mut node = foreign("node");
        node.arg(folder.path().join("client.mjs"));
        node
    };
    let (_, again) = check(client).await;
    assert!(again.code != 0 && format!("{}{}", again.out, again.err).contains("already_exists"), "{again:?}");
}

#[tokio::test]
#[ignore = "needs node"]
async fn the_description_is_valid_openapi() {
    assert_eq!(run(openapi_script("validate.js")).await.expect_success(), "3.1\n");
}
