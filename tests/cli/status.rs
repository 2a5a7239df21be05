//! `postrider status`.

use postrider_devtools::sandbox::http::Fault;
use postrider_test_support::program::run;
use serde_json::{Value, json};

use super::{EMAIL, service};

#[tokio::test]
async fn a_message_is_shown_as_text_and_as_json() {
    let (gateway, program) = service().await;
    gateway.set_fault(Fault::Status { code: 503, retry_after: None }).expect("a fault");
    let options = ["--correlation-id", "order 4711", "--document-type", "INVOICE", "--wait", "0"];
    let sent = program.run([&EMAIL[..], &options].concat()).await;
    let id = sent.out.split(' ').next().expect("an id").to_owned();
    while program.database().count("event").await == 0 {
        tokio::task::yield_now().await;
    }
    let waiting = program.run(["status", "--output=json", &id]).await;
    assert_eq!(waiting.code, 10, "{waiting:?}");
    let told: Value = serde_json::from_str(&waiting.out).expect("JSON");
    assert!(told["waiting_for"].is_string() && told["finished_at"].is_null(), "{told}");
    assert_eq!((&told["correlation_id"], &told["document_type"]), (&json!("order 4711"), &json!("INVOICE")));
    let first = &told["events"][0];
    assert_eq!(
        (&first["kind"], &first["outcome"], &first["code"]),
        (&json!("ATTEMPT"), &json!("UNAVAILABLE"), &json!("503 SANDBOX_FAULT"))
    );

    gateway.set_fault(Fault::None).expect("no fault");
    gateway
        .inbox()
        .wait_until(|inbox| inbox.count() == 1, std::time::Duration::from_secs(10))
        .await
        .expect("it is sent");
    while program.database().count("pending").await > 0 {
        tokio::task::yield_now().await;
    }
    let output = program.run(["status", "--output=json", &id]).await;
    let told: Value = serde_json::from_str(output.expect_success()).expect("JSON");
    assert_eq!((&told["message_id"], &told["status"]), (&json!(id), &json!("SUCCESS_SENT")));
    assert!(told["finished_at"].is_string() && told["next_attempt_at"].is_null() && told["waiting_for"].is_null());
    let events = told["events"].as_array().expect("a list");
    assert_eq!(told["rounds"], 2, "the outage counts as one");
    let last = events.last().expect("an event");
    assert_eq!(
        (&last["outcome"], &last["code"], &last["provider"]),
        (&json!("ACCEPTED"), &json!("200"), &json!("gateway"))
    );
    assert!(last["provider_message_id"].is_string() && last["duration_seconds"].is_f64(), "{last}");
    let recipient = json!({
        "address": "anna@example.com", "state": "ACCEPTED", "outcome": "ACCEPTED", "provider": "gateway", "code": "200",
        "detail": told["recipients"][0]["detail"], "delivery": null,
        "result": "SENT", "reason": null, "not_arrived_reason": null, "deciding_copy": null,
    });
    assert_eq!(told["recipients"], json!([recipient]));

    let people = program.run(["status", &id]).await;
    let lines: Vec<&str> = people.expect_success().lines().collect();
    assert_eq!(lines[0], format!("{id}  SENT"));
    let provider_id = format!("{} (gateway)", last["provider_message_id"].as_str().expect("an ID"));
    assert_eq!(people.out.matches("provider's ID").count(), 1, "{lines:?}");
    for (name, value) in [("correlation", "order 4711"), ("document type", "INVOICE"), ("provider's ID", &provider_id)]
    {
        assert!(lines.contains(&format!("  {name:<13} {value}").as_str()), "{lines:?}");
    }
    assert!(lines.iter().any(|line| line.contains("anna@example.com  SENT")), "{lines:?}");
    let attempts = lines.iter().filter(|line| line.contains("  ATTEMPT  gateway  ")).count();
    assert_eq!(attempts, events.len());
    program.stop().await;
}

#[tokio::test]
async fn a_bounce_in_to_heads_the_text_and_decides_the_exit_code_but_not_the_status() {
    let (_gateway, program) = service().await;
    let send = [&EMAIL[..], &["--cc", "bob@example.com", "--idempotency-key", "4711", "--wait"]].concat();
    let sent = program.run(&send).await;
    let id = sent.expect_success().split(' ').next().expect("an ID");
    let not_arrived = "NOT_ARRIVED: the receiver objects to the provider's IP address (recipient anna@example.com)";
    for (recipient, headline, code) in [(1, "SENT", 0), (0, not_arrived, 12)] {
        let bounce = format!(
            "insert into delivery_event (
                message_id, fingerprint, occurred_at, kind, bounce_reason, cause, recipient_index, provider, code, detail
            )
            values ('{id}', {recipient}, now(), 'BOUNCED', 'BLOCKED', 'IP', {recipient}, 'gateway', '550', 'listed')"
        );
        program.database().execute(&bounce).await;
        for command in [&send[..], &["status", id], &["watch", id]] {
            let output = program.run(command).await;
            assert!(output.code == code && output.out.contains(&format!("{id}  {headline}\n")), "{output:?}");
            assert!(!output.out.contains("SUCCESS_SENT"), "{output:?}");
        }
    }
    let json = program.run([&send[..], &["--output", "json"]].concat()).await;
    assert_eq!((json.code, json.out.lines().count()), (12, 2), "{json:?}");
    for line in json.out.lines() {
        assert_eq!(serde_json::from_str::<Value>(line).expect("JSON")["status"], "SUCCESS_SENT");
    }
    program.stop().await;
}

#[tokio::test]
async fn an_idempotency_key_takes_the_place_of_the_id_and_a_closed_pipe_is_no_failure() {
    let (_gateway, program) = service().await;
    let sent = program.run([&EMAIL[..], &["--idempotency-key", "invoice-4711", "--wait"]].concat()).await;
    let id = sent.expect_success().split(' ').next().expect("an ID");
    let by_key = ["status", "--idempotency-key", "invoice-4711"];
    assert_eq!(program.run(by_key).await.expect_success(), program.run(["status", id]).await.expect_success());

    let other = program.run([&by_key[..], &["--client", "shop"]].concat()).await;
    assert!(other.code == 4 && other.err.contains("no message with this idempotency key"), "{other:?}");
    for arguments in [&["status"][..], &[&by_key[..], &[id]].concat(), &["status", "--idempotency-key", ""]] {
        assert_eq!(program.run(arguments).await.code, 2, "{arguments:?}");
    }

    let (reader, writer) = std::io::pipe().expect("a pipe");
    drop(reader);
    let mut command = program.postrider(["status", id]);
    command.stdout(writer);
    let output = run(command).await;
    assert_eq!((output.code, output.err.as_str()), (0, ""));
    program.stop().await;
}

#[tokio::test]
async fn an_unknown_message_exits_with_4_and_other_clients_see_none() {
    let (_gateway, program) = service().await;
    let unknown = program.run(["status", "01a231ab-bfb8-7e39-84bf-7aabb408eade"]).await;
    assert_eq!((unknown.code, unknown.out.as_str()), (4, ""), "{unknown:?}");
    let sent = program.run([&EMAIL[..], &["--client", "shop"]].concat()).await;
    let id = sent.expect_success().split(' ').next().expect("an id");
    assert_eq!(program.run(["status", id]).await.code, 4);
    assert_ne!(program.run(["status", "--client", "shop", id]).await.code, 4);
    let nonsense = program.run(["status", "nonsense"]).await;
    assert_eq!(nonsense.code, 5, "{nonsense:?}");
    assert!(nonsense.err.contains("message_id"), "{nonsense:?}");
    program.stop().await;
}
