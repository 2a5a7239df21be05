//! JSON over HTTP as its page shows it: the examples, and the OpenAPI description with third-party tools.

use std::{fs, path::Path};

use base64::{Engine as _, prelude::BASE64_STANDARD};
use postrider::{app::sandbox::http::HttpServer, config::KeyHash};
use serde_json::json;
use tokio::process::Command;

use super::{foreign, gateway};
use crate::support::{
    documents::read,
    installed::{PYTHON, openapi_script, repository},
    json_caller::{JsonAnswer, JsonCaller},
    program::{CommandOutput, Program, run},
};

const KEY: &str = "the-key-of-the-shop";

/// Each example, after the program that runs it.
const EXAMPLES: [(&str, &str); 3] = [
    ("sh", "deploy/examples/curl/send.sh"),
    (PYTHON, "deploy/examples/python/send_http.py"),
    ("node", "deploy/examples/node/send-http.js"),
];

async fn service() -> (HttpServer, Program) {
    let (sink, provider) = gateway().await;
    let hash = KeyHash::from_key(KEY.as_bytes());
    let client = format!("[clients.shop]\nkeys = [\"{hash}\"]\nscopes = [\"send\", \"read\", \"operate\"]\n");
    (sink, Program::serve(&format!("{client}{provider}")).await)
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
async fn check(client: impl Fn() -> Command) {
    let (_sink, program) = service().await;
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

    let refused = send(client(), &program, b"%PDF-1.7\nanother invoice").await;
    let printed = format!("{}{}", refused.out, refused.err);
    assert!(refused.code != 0 && printed.contains("already_exists"), "{refused:?}");
    assert_eq!(program.database().count("message").await, 1);
    program.stop().await;
}

#[test]
fn the_page_shows_each_example_whole_or_links_to_it() {
    let page = read("docs/http.md");
    for (_, example) in EXAMPLES {
        assert!(page.contains(&read(example)) || page.contains(&format!("(../{example})")), "{example}");
    }
}

#[tokio::test]
#[ignore = "needs curl, python and node"]
async fn the_examples_send_an_attachment_and_read_an_error() {
    for (interpreter, example) in EXAMPLES {
        let client = || {
            let mut command = foreign(interpreter);
            command.arg(repository(example));
            command
        };
        check(client).await;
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
    check(client).await;
}

#[tokio::test]
#[ignore = "needs node"]
async fn the_description_is_valid_openapi() {
    assert_eq!(run(openapi_script("validate.js")).await.expect_success(), "3.1\n");
}
