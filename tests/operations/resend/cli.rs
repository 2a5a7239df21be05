//! `postrider resend`, and `status` and `watch` with the key of an operator.

use postrider_test_support::{
    app::TestApp,
    caller::email_to,
    program::{CommandOutput, postrider, run},
};
use serde_json::{Value, json};

use super::{ADA, OTHER, System};

pub(super) async fn run_as(app: &TestApp, key: &str, line: &str) -> CommandOutput {
    run(postrider(line.split(' ').chain(["--address", app.url(), "--api-key", key, "--timeout", "120"]))).await
}

#[tokio::test]
async fn an_operator_sends_a_corrected_copy_and_support_follows_it() {
    let system = System::start().await;
    let (first, app) = (system.failed(email_to(ADA)).await, system.with_clients(|setup| setup).await);
    system.suppress(ADA, "").await;
    let planned = run_as(&app, "support", &format!("resend {first} --dry-run")).await;
    assert!(planned.code == 5 && planned.out.contains("suppressed    ada@example.org  MANUAL since"), "{planned:?}");
    let refused = run_as(&app, "support", &format!("resend {first}")).await;
    assert!(refused.code == 5 && refused.err.contains(ADA) && refused.err.contains("--to ADDRESS"), "{refused:?}");

    let line = format!("resend {first} --to {OTHER} --in-place-of {ADA} --idempotency-key ticket-7");
    let sent = run_as(&app, "operate", &line).await;
    let copy = sent.expect_success().split(' ').next().unwrap();
    assert_eq!(
        sent.out,
        format!("{copy}  copy of {first}\n  to            {OTHER}\n  counts for    {ADA}\n  first message canceled\n")
    );
    let retried: Value =
        serde_json::from_str(run_as(&app, "operate", &format!("{line} --output=json")).await.expect_success()).unwrap();
    assert_eq!((&retried["message_id"], &retried["deduplicated"]), (&json!(copy), &json!(true)));

    assert!(
        run_as(&app, "support", &format!("watch {copy}"))
            .await
            .expect_success()
            .contains(&format!("{copy}  SENT  copy of {first}\n"))
    );
    let status: Value =
        serde_json::from_str(run_as(&app, "inspect", &format!("status {copy} --output=json")).await.expect_success())
            .unwrap();
    assert_eq!(status["copy_of"], first);
    let status = run_as(&app, "operate", &format!("status {first}")).await;
    assert!(status.expect_success().contains(&format!("sent again as {copy}")), "{status:?}");
    let refused = run_as(&app, "default", &format!("status {first}")).await;
    assert!(refused.code == 5 && refused.err.contains("lacks the scope read"), "{refused:?}");
    assert_eq!(system.count("audit_log where action = 'VIEW_CONTENT'").await, 0);
    tokio::join!(system.app.finish(), app.finish());
}
