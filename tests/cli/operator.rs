//! `postrider list`, `show` and `retry`.

use std::time::{Duration, SystemTime};

use postrider_devtools::sandbox::http::Fault;
use postrider_primitives::rfc3339;
use postrider_test_support::program::Program;
use serde_json::Value;

use super::{EMAIL, service};

async fn send(program: &Program, options: &[&str]) -> String {
    let output = program.run([&EMAIL[..], options].concat()).await;
    output.out.split(' ').next().expect("an id").to_owned()
}

fn lines(out: &str) -> Vec<Vec<&str>> {
    out.lines().map(|line| line.split_whitespace().collect()).collect()
}

#[tokio::test]
async fn messages_are_listed_shown_and_retried() {
    let (gateway, program) = service().await;
    gateway.set_fault(Fault::Status { code: 422, retry_after: None }).expect("a fault");
    let refused = send(&program, &["--subject", "Invoice 7", "--wait"]).await;
    gateway.set_fault(Fault::None).expect("no fault");
    let sent = send(&program, &["--wait"]).await;

    let output = program.run(["list"]).await;
    let shown = lines(output.expect_success());
    let heads = "MESSAGE RESULT STATUS ACCEPTED CLIENT ATTEMPTS PROVIDER TO SUBJECT WHY DETAIL";
    assert_eq!(shown[0].join(" "), heads);
    assert_eq!((shown[1][0], shown[1][1], shown[1][6]), (sent.as_str(), "SENT", "gateway"));
    assert_eq!((shown[2][0], shown[2][1], shown[2][2]), (refused.as_str(), "NOT_ARRIVED", "FAILED_NOT_RETRYABLE"));
    let output = program.run(["list", "--output=json", "--status", "failed"]).await;
    let told: Value = serde_json::from_str(output.expect_success().trim()).expect("one line of JSON");
    assert_eq!((&told["message_id"], &told["finished_at"]), (&refused.as_str().into(), &Value::Null));
    let output = program.run(["list", "--limit", "1"]).await;
    assert_eq!(lines(output.expect_success()).len(), 2);
    assert!(output.err.contains("--limit 1 is reached"), "{output:?}");

    let output = program.run(["show", &refused]).await;
    assert!(output.expect_success().contains("subject     Invoice 7"), "{output:?}");
    let output = program.run(["show", "--eml", &refused]).await;
    assert!(output.expect_success().contains(&format!("Message-ID: <{refused}@shop.example>")), "{output:?}");
    let output = program.run(["show", "--output=json", &refused]).await;
    let told: Value = serde_json::from_str(output.expect_success()).expect("JSON");
    assert_eq!(told["request"]["email"]["subject"], "Invoice 7");
    assert_eq!(told["status"]["status"], "FAILED_NOT_RETRYABLE");

    for options in [&[&*refused][..], &["--status", "failed"], &["--all"]] {
        let output = program.run([&["retry", "--dry-run"], options].concat()).await;
        assert_eq!(output.expect_success(), "1 would be retried\n");
    }
    let output = program.run(["retry", "--output=json", &refused]).await;
    assert_eq!(output.expect_success(), "{\"count\":1,\"dry_run\":false}\n");
    let output = program.run(["watch", &refused]).await;
    assert!(output.expect_success().ends_with(&format!("{refused}  SENT\n")), "{output:?}");
    assert_eq!(gateway.inbox().count(), 2);
    program.stop().await;
}

#[tokio::test]
async fn list_searches_and_shows_recipient_subject_and_delivery() {
    let (_gateway, program) = service().await;
    let subject = format!("Invoice \u{202e}7 {}", "x".repeat(70));
    let sent = send(&program, &["--subject", &subject, "--cc", "bob@example.com", "--wait"]).await;
    let queued = send(&program, &["--subject", "Welcome", "--send-at", &in_an_hour()]).await;
    let bounce = format!(
        "insert into delivery_event (
            message_id, fingerprint, occurred_at, kind, bounce_reason, cause, recipient_index, provider, code, detail
        )
        values ('{sent}', 0, now(), 'BOUNCED', 'BLOCKED', 'IP', 1, 'gateway', '550', '550 IP\nlisted')"
    );
    program.database().execute(&bounce).await;

    let output = program.run(["list", "--output=json", "--search", "Anna invoice #8"]).await;
    assert_eq!(output.expect_success(), "");
    for text in ["found nothing for \"Anna invoice #8\" in subjects, ", "stored messages back to 20"] {
        assert!(output.err.contains(text), "{output:?}");
    }
    let output = program.run(["list", "--search", "Anna INVOICE #7"]).await;
    assert!(output.err.contains("kept for 7 days") && output.err.lines().count() == 1, "{output:?}");
    let shown = lines(output.expect_success());
    assert_eq!((shown.len(), shown[1][0], shown[1][1]), (2, sent.as_str(), "SENT"));
    let output = program.run(["list", "--search", "Bob INVOICE #7"]).await;
    let shown = lines(output.expect_success());
    assert_eq!((shown.len(), shown[1][0], shown[1][1]), (2, sent.as_str(), "NOT_ARRIVED"));
    let detail = "the receiver objects to the provider's IP address 550 IP listed";
    let end = format!("bob@example.com +1 Invoice \\u202e7 {}… {detail}", "x".repeat(49));
    assert!(shown[1].join(" ").ends_with(&end), "{output:?}");
    let output = program.run(["list", "--output=json", "--delivery", "bounced"]).await;
    let told: Value = serde_json::from_str(output.expect_success().trim()).expect("one line of JSON");
    assert_eq!((&told["subject"], &told["delivery"]), (&subject.into(), &"BOUNCED".into()));
    assert_eq!(told["recipients"], serde_json::json!(["anna@example.com", "bob@example.com"]));
    assert_eq!((&told["delivery_event"]["cause"], &told["has_copy"]), (&"IP".into(), &false.into()));

    for (options, expected) in [
        (["--status", "sent"], vec![&sent]),
        (["--status", "queued"], vec![&queued]),
        (["--delivery", "blocked"], vec![&sent]),
        (["--delivery", "none"], vec![&sent]),
        (["--cause", "ip"], vec![&sent]),
        (["--cause", "account"], vec![]),
        (["--recipient-domain", "example.com"], vec![&queued, &sent]),
        (["--recipient-domain", "example.org"], vec![]),
        (["--since", "1h"], vec![&queued, &sent]),
        (["--before", "1h"], vec![]),
        (["--since", "2020-12-24"], vec![&queued, &sent]),
        (["--before", "2020-12-24T18:30"], vec![]),
    ] {
        let output = program.run([&["list"], &options[..]].concat()).await;
        assert_eq!(
            lines(output.expect_success())[1..].iter().map(|line| line[0]).collect::<Vec<_>>(),
            expected,
            "{options:?}"
        );
    }
    program.stop().await;
}

fn in_an_hour() -> String {
    rfc3339::seconds((SystemTime::now() + Duration::from_secs(3_600)).into()).unwrap()
}

#[tokio::test]
async fn nothing_is_retried_by_mistake() {
    let (_gateway, program) = service().await;
    for wrong in [
        &["retry"][..],
        &["retry", "--dry-run"],
        &["retry", "--all", "01a231ab-bfb8-7e39-84bf-7aabb408eade"],
        &["retry", "--status", "lost"],
        &["list", "--outcome", "lost"],
        &["list", "--since", "yesterday"],
        &["list", "--since", "0"],
        &["list", "--delivery", "lost"],
        &["list", "--cause", "lost"],
        &["list", "--search", " "],
    ] {
        let output = program.run(wrong).await;
        assert_eq!((output.code, output.out.as_str()), (2, ""), "{wrong:?}: {output:?}");
    }
    let output = program.run(["show", "01a231ab-bfb8-7e39-84bf-7aabb408eade"]).await;
    assert_eq!(output.code, 4, "{output:?}");
    program.stop().await;
}
