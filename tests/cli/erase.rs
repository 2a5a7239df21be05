//! `postrider erase`.

use std::time::{Duration, SystemTime};

use postrider_primitives::rfc3339;
use postrider_test_support::caller::until;
use serde_json::{Value, json};

use super::{EMAIL, service};

#[tokio::test]
async fn erase_removes_personal_data_and_reports_the_counts() {
    let (_gateway, program) = service().await;
    let output = program.run([&EMAIL[..], &["--subject", "Invoice 7", "--wait"]].concat()).await;
    let id = output.expect_success().split(' ').next().expect("an id").to_owned();
    let soon = (time::OffsetDateTime::now_utc() + time::Duration::days(1))
        .format(&time::format_description::well_known::Rfc3339)
        .expect("a time");
    program.run([&EMAIL[..], &["--send-at", &soon]].concat()).await.expect_success();

    let output = program.run(["erase", "--dry-run", "Anna@example.com"]).await;
    assert_eq!(output.expect_success(), "1 would be erased\n");
    assert!(!output.err.contains("sender"), "{output:?}");
    let output = program.run(["erase", "--dry-run", "billing@shop.example"]).await;
    assert!(output.err.contains("this address is a sender: the count includes 1 email from it"), "{output:?}");
    let output = program.run(["erase", "--output=json", "Anna@example.com"]).await;
    assert_eq!(output.code, 10, "one is still to be sent: {output:?}");
    let told: Value = serde_json::from_str(&output.out).expect("JSON");
    let expected = json!({"count": 1, "as_sender": 0, "still_on_their_way": 1, "refused_emails": 0, "dry_run": false});
    assert_eq!(told, expected);
    assert!(output.err.contains("1 more is still to be sent: cancel it (postrider cancel --recipient"), "{output:?}");
    assert_eq!(program.run(["cancel", "--recipient", "anna@example.com"]).await.expect_success(), "1 was canceled\n");
    assert_eq!(program.run(["erase", "anna@example.com"]).await.expect_success(), "1 was erased\n");

    let output = program.run(["show", &id]).await;
    assert!(output.expect_success().contains("the content of the message was erased"), "{output:?}");
    assert!(output.out.contains("  SENT\n") && !output.out.contains("Invoice 7"), "{output:?}");
    let output = program.run(["show", "--output=json", &id]).await;
    assert!(serde_json::from_str::<Value>(output.expect_success()).expect("JSON")["request"].is_null());
    let output = program.run(["show", "--eml", &id]).await;
    assert_eq!((output.code, output.out.as_str()), (4, ""), "{output:?}");
    assert_eq!(program.run(["erase", "nobody"]).await.code, 5);
    program.stop().await;
}

#[tokio::test]
async fn no_table_has_an_address_that_is_unsuppressed_and_then_erased() {
    let (_gateway, program) = service().await;
    program.run([&EMAIL[..], &["--wait"]].concat()).await.expect_success();
    program.run(["suppressions", "add", "anna@example.com"]).await.expect_success();
    program.run(["suppressions", "remove", "anna@example.com", "--local-only"]).await.expect_success();
    assert!(!program.database().columns_containing("anna@example.com").await.is_empty());
    program.run(["erase", "anna@example.com"]).await.expect_success();
    assert_eq!(program.database().columns_containing("anna@example.com").await, [""; 0]);
    program.stop().await;
}

#[tokio::test]
async fn content_of_sent_messages_is_removed_if_configured() {
    let gateway =
        postrider_devtools::sandbox::http::HttpServer::start(Default::default()).await.expect("the gateway starts");
    let settings = format!(
        "[retention]\ncontent_after_success = \"drop\"\ninterval = \"100ms\"\n\
         [providers.gateway]\nkind = \"http\"\nurl = {:?}\n[chains]\ndefault = [\"gateway\"]\n",
        gateway.url()
    );
    let program = postrider_test_support::program::Program::serve(&settings).await;
    let output = program.run([&EMAIL[..], &["--subject", "Invoice 7", "--wait"]].concat()).await;
    let id = output.expect_success().split(' ').next().expect("an id").to_owned();
    let with_content = "message where content <> ''";
    until("the content is removed", || async { program.database().count(with_content).await == 0 }).await;
    let output = program.run(["show", &id]).await;
    assert!(output.expect_success().contains("anna@example.com  SENT"), "{output:?}");
    assert!(output.out.contains("the content of the message was erased"), "{output:?}");
    program.stop().await;
}

#[tokio::test]
async fn an_address_in_the_emails_of_more_than_ten_other_people_is_erased_only_on_request() {
    let (_gateway, program) = service().await;
    let own = ["--reply-to", "help@shop.example", "--bcc", "archive@shop.example", "--wait"];
    let customers = Vec::from_iter((0..10).map(|index| format!("--to=customer-{index}@example.org")));
    for customers in customers.chunks(5) {
        let customers = Vec::from_iter(customers.iter().map(String::as_str));
        program.run([&EMAIL[..], &own, &customers].concat()).await.expect_success();
    }

    for (address, others) in [("billing@shop.example", 12), ("help@shop.example", 12), ("Archive@shop.example", 11)] {
        for options in [&[][..], &["--dry-run"]] {
            let refused = program.run([&["erase", address], options].concat()).await;
            assert_eq!((refused.code, refused.out.as_str()), (5, ""), "{refused:?}");
            assert!(refused.err.contains(&format!("is in emails to {others} other people")), "{refused:?}");
            assert!(refused.err.contains("--allow-other-people"), "{refused:?}");
        }
    }
    let by_filter = program.run(["erase", "--recipient", "Archive@shop.example"]).await;
    assert!(by_filter.code == 5 && by_filter.err.contains("selects emails to 11 other people"), "{by_filter:?}");
    for wildcard in ["*@example.org", "customer-*@example.org"] {
        let refused = program.run(["erase", wildcard, "--dry-run"]).await;
        assert!(refused.code == 5 && refused.err.contains("* is not a wildcard"), "{refused:?}");
    }
    assert_eq!(program.database().count("message where content <> ''").await, 2);

    // An erased person counts no more, so this leaves ten.
    assert_eq!(program.run(["erase", "customer-0@example.org"]).await.expect_success(), "1 was erased\n");
    let ten = program.run(["erase", "archive@shop.example", "--dry-run"]).await;
    assert_eq!(ten.expect_success(), "2 would be erased\n");
    let ten = program.run(["erase", "--recipient", "archive@shop.example", "--dry-run"]).await;
    assert_eq!(ten.expect_success(), "2 would be erased\n");
    let allowed = program.run(["erase", "billing@shop.example", "--allow-other-people"]).await;
    assert_eq!(allowed.expect_success(), "2 were erased\n");
    program.stop().await;
}

#[tokio::test]
async fn erase_takes_filters_or_ids() {
    let (_gateway, program) = service().await;
    let send = async |options: &str| {
        let sent = program.run(EMAIL.into_iter().chain(options.split(' '))).await;
        sent.expect_success().split_whitespace().next().expect("an ID").to_owned()
    };
    send("--tag customer-1 --subject Invoice --wait").await;
    let others = [send("--tag customer-2 --wait").await, send("--tag customer-2 --wait").await];
    let soon = rfc3339::seconds((SystemTime::now() + Duration::from_secs(3600)).into()).unwrap();
    send(&format!("--tag customer-1 --send-at {soon}")).await;

    let preview = program.run(["erase", "--tag", "customer-1", "--dry-run"]).await;
    assert!(preview.expect_success() == "1 would be erased\n" && preview.err.contains("Invoice"), "{preview:?}");
    let erased = program.run(["erase", "--tag", "customer-1"]).await;
    assert_eq!((erased.code, erased.out.as_str()), (10, "1 was erased\n"), "{erased:?}");
    assert!(erased.err.contains("1 more is still to be sent: cancel it (postrider cancel with the"), "{erased:?}");
    program.run(["cancel", "--tag", "customer-1"]).await.expect_success();
    assert_eq!(program.run(["erase", "--tag", "customer-1"]).await.expect_success(), "1 was erased\n");

    let everything = program.run(["erase", "--scheduled", "included"]).await;
    assert!(everything.code == 5 && everything.err.contains("has no condition"), "{everything:?}");
    assert_eq!(program.database().count("message where content <> ''").await, 2);
    assert_eq!(program.run(["erase", &others[0], &others[1]]).await.expect_success(), "2 were erased\n");
    assert_eq!(program.database().columns_containing("anna@example.com").await, [""; 0]);
    program.stop().await;
}
