//! Checks requests against the published schema with a third-party validator.

use std::{io::Write, process::Stdio};

use postrider_test_support::installed::PYTHON;

use super::*;

#[tokio::test]
#[ignore = "needs python"]
async fn requests_conform_to_the_published_schema() {
    let mut peer = HttpPeer::start(&[Behaviour::Answer(response(200, "", ""))]).await.scripting_checks();
    let provider = provider(&peer.url());
    let mut minimal = bare(UnknownOutcome::Hold);
    minimal.email = Email {
        from: mailbox(None, "a@example.com"),
        to: Vec::new(),
        cc: Vec::new(),
        reply_to: Vec::new(),
        subject: String::new(),
        text: None,
        html: None,
        headers: Vec::new(),
        tags: Vec::new(),
        metadata: BTreeMap::new(),
        document_type: None,
        ..minimal.email
    };
    let mut documents = Vec::new();
    for message in [message(), minimal] {
        provider.send(send_request(message, &[0])).await;
        documents.extend(peer.request().await.body);
        documents.push(b'\n');
    }
    provider.check().await;
    documents.extend(peer.request().await.body);
    documents.push(b'\n');

    let contract = concat!(env!("CARGO_MANIFEST_DIR"), "/deploy/gateway/openapi.yaml");
    let mut python = std::process::Command::new(PYTHON)
        .args(["-c", include_str!("schema.py"), contract])
        .stdin(Stdio::piped())
        .stdout(Stdio::piped())
        .spawn()
        .expect("Python runs");
    // If a module is missing, it exits without reading, and its exit code says so.
    drop(python.stdin.take().unwrap().write_all(&documents));
    let output = python.wait_with_output().unwrap();
    let printed = String::from_utf8_lossy(&output.stdout);
    assert_eq!((output.status.code(), printed.trim()), (Some(0), "checked 23"));
}
