//! Runs the requests, answers and receivers that the pages for application developers and `openapi.json` show.
//!
//! They all use one `postrider dev`, as a reader does, so examples that disturb each other fail.

mod every_field;
mod reader;
mod receivers;
mod recipes;

use postrider_test_support::{
    dev::Dev,
    documents::{all_blocks, blocks, read},
    http_peer::{Behaviour, HttpPeer, response},
    json_caller::{JsonAnswer, client_builder},
    program::terminate,
};
use serde_json::{Value, json};

use self::reader::Reader;

/// The last page ends with a request that lets a provider fail.
const PAGES: [&str; 8] = [
    "README.md",
    "docs/sending.md",
    "docs/http.md",
    "docs/smtp.md",
    "docs/sql.md",
    "docs/develop.md",
    "docs/customers.md",
    "docs/testing.md",
];

/// These pages only ask about the emails of the others.
const PAGES_WITHOUT_EMAILS: [&str; 2] = ["docs/customers.md", "docs/testing.md"];

/// The ID that the examples of `openapi.json` give the first message.
const EXAMPLE_ID: &str = "01a231ab-bfb8-7e39-84bf-7aabb408eade";

#[tokio::test]
#[ignore = "needs curl, grpcurl, psql, python and node"]
async fn all_examples_work_one_after_the_other() {
    let mut endpoint = HttpPeer::start(&[Behaviour::Answer(response(200, "", ""))]).await;
    let mut dev = Dev::spawn(Dev::command().env("POSTRIDER_EVENTS__WEBHOOK__URL", endpoint.url())).await;
    let mut reader = Reader::new(&dev);

    run_the_examples_of_the_description(&mut reader).await;
    check_the_error_of_resends_api(&dev).await;
    for page in PAGES {
        // The README has its reader take the first provider down in the inbox.
        set_fault_of_primary(&dev, if page == "README.md" { "status:503" } else { "none" }).await;
        let before = reader.emails;
        for (language, block) in all_blocks(page) {
            reader.follow(&language, &block).await;
        }
        assert_eq!(reader.emails == before, PAGES_WITHOUT_EMAILS.contains(&page), "the emails of {page}");
    }

    let mut bounce = endpoint.request().await;
    while bounce.json()["type"] != "email.bounced" {
        bounce = endpoint.request().await;
    }
    receivers::check(word_after("signed with", &dev.printed), &bounce, dev.caller.url()).await;
    assert!(terminate(&mut dev.process).await.success());
}

async fn set_fault_of_primary(dev: &Dev, fault: &str) {
    let request = client_builder().build().unwrap().post(format!("{}faults/primary/{fault}", dev.inbox));
    request.send().await.expect("answered").error_for_status().expect("the fault is set");
}

async fn run_the_examples_of_the_description(reader: &mut Reader<'_>) {
    let client = client_builder().build().unwrap();
    let examples: Vec<Value> = serde_json::from_str(&read("tests/server/openapi/examples.json")).expect("JSON");
    for example in examples {
        let path = example["path"].as_str().expect("a path");
        let body = example["request"].to_string().replace(EXAMPLE_ID, &reader.message_id);
        let request = client.post(format!("{}{path}", reader.dev.caller.url()));
        let answer = JsonAnswer::to(request.header("content-type", "application/json").body(body)).await;
        assert_eq!(example["status"], answer.status, "{answer:?}");
        assert_shows(&example["answer"], &answer.body, path);
        if answer.status == 200 && path.contains("/SendEmail") {
            reader.expect_an_email(path).await;
        }
    }
}

/// The page shows this answer without its request.
async fn check_the_error_of_resends_api(dev: &Dev) {
    let email = json!({"from": "shop@example.com", "to": "ada@example.org", "subject": 1, "text": "Hi"});
    let request = client_builder().build().unwrap().post(format!("{}/emails", dev.caller.url()));
    let response = request.bearer_auth("any").json(&email).send().await.expect("answered");
    let shown: Value = serde_json::from_str(&blocks("docs/resend-api.md", "json")[1]).expect("JSON");
    assert_eq!(response.json::<Value>().await.expect("JSON"), shown);
}

/// Checks that the real answer has all that an example shows. The example may leave out fields and the end of a list.
fn assert_shows(shown: &Value, real: &Value, path: &str) {
    let differs_each_time = ["essageId", "At", "duration"].iter().any(|ending| path.ends_with(ending));
    match shown {
        Value::Object(fields) => {
            for (name, field) in fields {
                assert_shows(field, &real[name], &format!("{path}.{name}"));
            }
        }
        Value::Array(items) if !items.is_empty() => {
            for (index, item) in items.iter().enumerate() {
                assert_shows(item, &real[index], &format!("{path}[{index}]"));
            }
        }
        Value::String(text) if differs_each_time => {
            assert_eq!(real.as_str().map(str::is_empty), Some(text.is_empty()), "{path}");
        }
        _ => assert_eq!(real, shown, "{path}"),
    }
}

/// The word that follows these in the output of `postrider dev`.
fn word_after<'a>(words: &str, printed: &'a str) -> &'a str {
    let (_, rest) = printed.split_once(words).expect(words);
    rest.split_whitespace().next().expect("a word")
}
