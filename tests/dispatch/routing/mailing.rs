//! A mailing waits for a rate limit, and the resets of the same application pass it.

use postrider_proto::v1::{Priority, SendEmailRequest, SetLaneModeRequest, Status};
use postrider_test_support::{
    app::TestApp,
    caller::{Caller, email_to, emails, until},
    postgres::Database,
    process::Process,
    setup::Setup,
    smtp_client::SmtpClient,
};

use super::{gateway, taken_by};

const KEY: &str = "postrider_5b1f0c7e9a2d4c6880e3f7a1b9d5c2e4";

fn code() -> SendEmailRequest {
    SendEmailRequest { sensitive: true, idempotency_key: String::new(), ..email_to("ada@example.net") }
}

async fn priority(database: &Database, id: &str) -> String {
    database.scalar(&format!("select priority::text from message where id = '{id}'")).await
}

#[tokio::test]
#[ignore = "slow"]
async fn a_reset_by_smtp_passes_the_mailing_of_its_own_application() {
    for has_own_dispatcher in [false, true] {
        let (first, database) = (gateway("first").await, Database::new().await);
        let setup = Setup::new().submission().http("first", &first.url()).set("providers.first.rate_per_second", 2);
        let setup = setup.set("clients.shop.key", KEY).set("clients.shop.sensitive_subjects", ["password reset"]);
        let setup = ["dispatch.poll_shortest", "dispatch.poll_longest", "providers.first.concurrency"]
            .iter()
            .fold(setup, |setup, path| setup.unset(path));
        let roles: &[&[&str]] = if has_own_dispatcher { &[&["api"], &["dispatch"]] } else { &[&["api", "dispatch"]] };
        let mut processes = Vec::new();
        for roles in roles {
            processes.push(Process::start(&database, &setup.clone().set("process.roles", *roles)).await);
        }

        let mut smtp = SmtpClient::connect(processes[0].submission_address().await).await;
        smtp.log_in(KEY).await;
        for index in 0..400 {
            smtp.send("shop@example.com", &[&format!("{index}@example.net")], "Subject: Reminder\r\n\r\nPay").await;
        }
        let reset = smtp.send("shop@example.com", &["ada@example.net"], "Subject: Password reset\r\n\r\n123").await;
        let sent = format!("outbox where id = '{reset}' and status = 'SUCCESS_SENT'");
        until("the reset is sent", || async { database.count(&sent).await == 1 }).await;

        // Ten emails take 5 s at this rate. Counting them does not depend on the speed of the machine.
        let times = format!("(select accepted_at, finished_at from outbox where id = '{reset}') as reset");
        let before =
            format!("outbox, {times} where outbox.finished_at between reset.accepted_at and reset.finished_at");
        assert!(database.count(&before).await <= 10);
        assert!(database.count("pending").await > 10, "the mailing still waits");
        drop(smtp);
        for process in processes {
            process.kill().await;
        }
    }
}

#[tokio::test]
async fn the_first_code_of_a_client_passes_a_rate_limit_from_another_process() {
    let (first, second, database) = (gateway("first").await, gateway("second").await, Database::new().await);
    let setup = Setup::new().http("first", &first.url()).http("second", &second.url());
    let setup = setup.set("providers.first.rate_per_second", 0.01);
    let api = Process::start(&database, &setup.clone().set("process.roles", ["api"])).await;
    let dispatcher = Process::start(&database, &setup.set("process.roles", ["dispatch"])).await;
    api.wait_for(&api.send(email_to("bob@example.net")).await, Status::SuccessSent).await;
    api.send_all(emails("invoice", 3)).await;
    until("an invoice waits for the limit", || async {
        database.count("pending where status = 'IN_PROCESS'").await > 0
    })
    .await;

    assert_eq!(taken_by(&api.wait_for(&api.send(code()).await, Status::SuccessSent).await), "second");
    assert_eq!((first.inbox().count(), second.inbox().count()), (1, 1));
    dispatcher.kill().await;
    api.kill().await;
}

#[tokio::test]
async fn a_stated_priority_stays_and_the_lane_changes_neither_the_chain_nor_duplicates() {
    let (first, second) = (gateway("first").await, gateway("second").await);
    let setup = Setup::new().http("first", &first.url()).http("second", &second.url());
    let app = TestApp::start(&setup.set("chains.fast", ["second"]).route("priorities = [\"HIGH\"]", "fast")).await;
    for (stated, expected, provider) in [
        (Priority::Unspecified, "HIGH", "first"),
        (Priority::High, "HIGH", "second"),
        (Priority::Normal, "NORMAL", "first"),
        (Priority::Bulk, "BULK", "first"),
    ] {
        let id = app.send(SendEmailRequest { priority: stated.into(), ..code() }).await;
        assert_eq!(priority(&app.database, &id).await, expected);
        assert_eq!(taken_by(&app.wait_for(&id, Status::SuccessSent).await), provider);
    }

    // Version 0.8.0 stored a request without a priority as this one is stored.
    let keyed = SendEmailRequest { idempotency_key: "reset-1".into(), ..code() };
    let stored = app.send(SendEmailRequest { priority: Priority::Normal.into(), ..keyed.clone() }).await;
    assert_eq!(app.send(keyed).await, stored);
    app.wait_for(&stored, Status::SuccessSent).await;
    app.finish().await;
}

#[tokio::test]
async fn the_mailing_of_a_client_whose_every_email_is_sensitive_stays_behind_its_resets() {
    let (first, database) = (gateway("first").await, Database::new().await);
    let setup = Setup::new().submission().http("first", &first.url()).set("clients.shop.key", KEY);
    let setup = setup.set("clients.shop.sensitive", true).set("clients.shop.sensitive_subjects", ["password reset"]);
    let process = Process::start(&database, &setup).await;
    let mut smtp = SmtpClient::connect(process.submission_address().await).await;
    smtp.log_in(KEY).await;
    for (subject, expected) in [("Reminder", "NORMAL"), ("Password reset", "HIGH")] {
        let id = smtp.send("shop@example.com", &["ada@example.net"], &format!("Subject: {subject}\r\n\r\n123")).await;
        assert_eq!(priority(&database, &id.to_string()).await, expected);
    }
    process.kill().await;
}

#[tokio::test]
async fn a_paused_mailing_does_not_hold_a_code() {
    let first = gateway("first").await;
    let app = TestApp::start(&Setup::new().http("first", &first.url())).await;
    set_paused(&app, true).await;
    let reminder = app.send(email_to("bob@example.net")).await;
    app.wait_for(&app.send(code()).await, Status::SuccessSent).await;
    assert_eq!(app.status(&reminder).await.status(), Status::NotYetSent);
    set_paused(&app, false).await;
    app.wait_for(&reminder, Status::SuccessSent).await;
    app.finish().await;
}

async fn set_paused(caller: &Caller, paused: bool) {
    let (chain, client) = ("default".to_owned(), "default".to_owned());
    caller
        .set_lane_mode(SetLaneModeRequest { chain, client, priority: Priority::Normal.into(), paused })
        .await
        .unwrap();
}
