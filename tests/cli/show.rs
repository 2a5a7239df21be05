//! `postrider show`: what became of a message, and its attachments.

use std::{fs, os::unix::fs::symlink};

use serde_json::{Value, json};

use super::{EMAIL, service};

#[tokio::test]
async fn it_says_what_became_of_a_message_and_how_it_was_accepted() {
    let (gateway, program) = service().await;
    gateway.set_fault("reject:*".parse().unwrap()).unwrap();
    let sent = program.run([&EMAIL[..], &["--wait", "--idempotency-key=order-7", "--priority=high"]].concat()).await;
    assert!(sent.out.contains("  needs         manual action: provider gateway rejected the recipient\n"), "{sent:?}");
    let id = sent.out.split_whitespace().next().unwrap();

    let summary = "Needs manual action: provider gateway rejected the recipient (";
    let shown = program.run(["show", id]).await;
    assert!(
        shown.expect_success().lines().nth(1).unwrap().starts_with(&format!("  summary       {summary}")),
        "{shown:?}"
    );
    assert!(shown.out.contains("  priority      HIGH\n  idempotency   order-7\n"), "{shown:?}");

    program.run(["erase", "anna@example.com"]).await.expect_success();
    let shown: Value = serde_json::from_str(program.run(["show", id, "--output=json"]).await.expect_success()).unwrap();
    assert!(shown["summary"].as_str().unwrap().starts_with("Needs manual action: "), "{shown}");
    let fields = ["priority", "idempotency_key", "submitted_by_smtp", "request"].map(|name| shown[name].clone());
    assert_eq!(fields, [json!("HIGH"), json!("order-7"), json!(false), Value::Null]);
    assert_eq!(program.run(["show", id, "--attachments=files"]).await.code, 4);
    program.stop().await;
}

#[tokio::test]
async fn attachments_are_saved_under_safe_names_and_overwrite_nothing() {
    let (_gateway, program) = service().await;
    let file = |name: &str, content: &str| json!({"filename": name, "content_type": "text/plain", "content": content});
    let files =
        [file("März.txt", "YQ=="), file("März.txt", "Yg=="), file(".a:b?.txt", "Yw=="), file("link.txt", "ZA==")];
    program.workspace.write("request.json", json!({"email": {"attachments": files}}).to_string());
    let sent = program.run([&EMAIL[..], &["--request", "request.json"]].concat()).await;
    let id = sent.expect_success().split_whitespace().next().unwrap();

    let folder = program.workspace.path().join("files");
    fs::create_dir(&folder).unwrap();
    fs::write(folder.join("März.txt"), "mine").unwrap();
    symlink("../outside.txt", folder.join("link.txt")).unwrap();
    let saved = program.run(["show", id, "--attachments", "files"]).await;
    assert_eq!(saved.expect_success(), "files/März-2.txt\nfiles/März-3.txt\nfiles/a_b_.txt\nfiles/link-2.txt\n");
    let names = ["März.txt", "März-2.txt", "März-3.txt", "a_b_.txt", "link-2.txt"];
    assert_eq!(names.map(|name| fs::read_to_string(folder.join(name)).unwrap()), ["mine", "a", "b", "c", "d"]);
    assert!(!program.workspace.path().join("outside.txt").exists());

    let as_json = program.run(["show", id, "--attachments", "more/files", "--output=json"]).await;
    let first: Value = serde_json::from_str(as_json.expect_success().lines().next().unwrap()).unwrap();
    assert_eq!((&first["path"], &first["filename"]), (&json!("more/files/März.txt"), &json!("März.txt")));
    let refused = program.run(["show", id, "--attachments", "request.json"]).await;
    assert!(refused.code != 0 && refused.err.contains("cannot save into request.json"), "{refused:?}");
    program.stop().await;
}
