//! `postrider suppressions`, and the scope that `postrider send --ignore-suppression` needs.

use postrider_config::KeyHash;
use postrider_proto::v1::send_email_batch_result::Result as Item;
use postrider_test_support::program::{CommandOutput, postrider, run_with_input};

use super::*;

/// Runs a command with the key of the client `legal`.
async fn command(app: &TestApp, line: &str, input: &str) -> CommandOutput {
    let mut command = postrider(line.split(' ').chain(["--address", app.url(), "--timeout", "120"]));
    command.env("POSTRIDER_API_KEY", "legal");
    run_with_input(command, input.as_bytes()).await
}

fn with_clients() -> Setup {
    Setup::new()
        .set("clients.shop.keys", vec![KeyHash::from_key(b"shop").to_string()])
        .set("clients.legal.keys", vec![KeyHash::from_key(b"legal").to_string()])
        .set("clients.legal.scopes", vec!["send", "read", "operate", "ignore_suppression"])
}

#[tokio::test]
async fn an_address_is_added_listed_ignored_and_removed() {
    let (_gateway, app) = service(with_clients()).await;
    let add = "suppressions add Gone@example.net --for-client legal --reason unsubscribe --note phoned";
    assert_eq!(command(&app, add, "").await.expect_success(), "added\n");
    assert_eq!(command(&app, add, "").await.expect_success(), "already on the list\n");
    let listed = command(&app, "suppressions list --domain example.net", "").await;
    assert!(
        listed.expect_success().contains("gone@example.net  legal   UNSUBSCRIBE") && listed.out.ends_with("phoned\n")
    );

    let send = "send --from a@shop.example --to gone@example.net --text Hello --wait 120";
    let failed = command(&app, send, "").await;
    assert!(failed.code == 11 && failed.out.contains("SUPPRESSED"), "{failed:?}");
    command(&app, &format!("{send} --ignore-suppression"), "").await.expect_success();
    assert_eq!(
        command(&app, "suppressions remove gone@example.net", "").await.expect_success(),
        "entries removed: 1\n"
    );
    command(&app, send, "").await.expect_success();
    app.finish().await;
}

#[tokio::test]
async fn only_the_request_that_needs_the_missing_scope_fails_in_a_batch() {
    let (_gateway, app) = service(with_clients()).await;
    let requests = vec![pb::SendEmailRequest { ignore_suppression: true, ..to(GONE) }, to(ADA)];
    let mut batch = tonic::Request::new(pb::SendEmailBatchRequest { requests });
    batch.metadata_mut().insert("authorization", "Bearer shop".parse().unwrap());
    let mut client = pb::email_service_client::EmailServiceClient::connect(app.url().to_owned()).await.unwrap();
    let results = client.send_email_batch(batch).await.unwrap().into_inner().results;
    assert!(matches!(&results[0].result, Some(Item::Error(error)) if error.reason == "SCOPE_MISSING"), "{results:?}");
    assert!(matches!(results[1].result, Some(Item::Response(_))), "{results:?}");
    app.finish().await;
}

#[tokio::test]
#[ignore = "slow"]
async fn a_file_of_several_calls_is_imported_and_exported() {
    let (_gateway, app) = service(with_clients()).await;
    let rows: String = (0..2100).map(|n| format!("5.1.1;no such user;u{n}@example.net;1773523800\r\n")).collect();
    let file = format!("sep=;\r\nstatus;reason;email;created\r\n{rows}5.2.2;mailbox full;{ADA};\r\n;;nobody;\r\n");
    let refused = command(&app, "suppressions import -", &file).await;
    assert!(refused.code == 2 && refused.err.contains("line 2104, column 3"), "{refused:?}");
    command(&app, "suppressions import - --skip-invalid --dry-run", &file).await.expect_success();
    let imported = command(&app, "suppressions import - --skip-invalid", &file).await;
    assert_eq!(imported.expect_success(), "2100 found, 2100 added, 1 skipped, 1 invalid\n");
    assert_eq!(
        command(&app, "suppressions list --output=json --limit 1500", "").await.expect_success().lines().count(),
        1500
    );

    let export = command(&app, "suppressions export", "").await;
    assert_eq!(export.expect_success().lines().count(), 2101);
    app.database.execute("delete from suppression").await;
    command(&app, "suppressions import -", &export.out).await.expect_success();
    assert_eq!(command(&app, "suppressions export", "").await.expect_success(), export.out);
    app.finish().await;
}

#[tokio::test]
async fn an_unsubscribe_from_only_some_emails_is_not_imported() {
    let (_gateway, app) = service(with_clients()).await;
    let at = "\"Sat, 14 Mar 2026 21:30:00 UTC\"";
    let postmark = "EmailAddress,SuppressionReason,Origin";
    for (option, header, partial, total) in [
        ("", "address,tags,created_at", &*format!("newsletter,{at}"), &*format!("*,{at}")),
        (" --reason unsubscribe", "address,tags", "newsletter", "\"offers,*\""),
        ("", "address,tags,created_at", "newsletter,2026-03-14", "*,2026-03-14"),
        ("", postmark, "ManualSuppression,Recipient", "ManualSuppression,Customer"),
        ("", postmark, "ManualSuppression,Recipient", "SpamComplaint,Recipient"),
    ] {
        let file = format!("{header}\n{ADA},{partial}\n{GONE},{total}\n");
        let imported = command(&app, &format!("suppressions import -{option}"), &file).await;
        assert_eq!(imported.expect_success(), "1 found, 1 added, 1 skipped, 0 invalid\n", "{file}");
        assert!(imported.err.contains("unsubscribes from only some emails"), "{imported:?}");
        let removed = command(&app, &format!("suppressions remove {GONE}"), "").await;
        assert_eq!(removed.expect_success(), "entries removed: 1\n");
    }
    let contacts = format!("email,unsubscribed\n{ADA},false\n{GONE},true\n");
    let refused = command(&app, "suppressions import - --reason unsubscribe", &contacts).await;
    assert!(refused.code == 2 && refused.err.contains(r#"unsubscribed: "false" (1), "true" (1)"#), "{refused:?}");
    assert_eq!(app.database.count("suppression").await, 0);
    let imported =
        command(&app, "suppressions import - --reason unsubscribe --where unsubscribed=true", &contacts).await;
    assert_eq!(imported.expect_success(), "1 found, 1 added, 1 skipped, 0 invalid\n");
    assert_eq!(app.database.scalar::<String>("select address from suppression").await, GONE);
    let imported = command(&app, "suppressions import - --reason manual --all-rows", &contacts).await;
    assert_eq!(imported.expect_success(), "2 found, 1 added, 0 skipped, 0 invalid\n");
    app.finish().await;
}
