//! Large emails, with default timeouts: half an upload is not sent, and uploads hold up no other email.

use std::time::Duration;

use postrider_devtools::sandbox::http::Fault;
use postrider_proto::v1::{SendEmailRequest, Status};
use postrider_test_support::{
    caller::{email_to, emails, held, until},
    http_peer::{Behaviour, HttpPeer, response},
    line::Line,
    postgres::Database,
    process::Process,
    setup::Setup,
    smtp_peer::{Action, Script, SmtpPeer},
};

use super::{
    arrivals, gateway,
    lines::{
        assert_first_attempt_succeeds, assert_sent_at_first_attempt, attempts, gateway_behind, only_relay,
        with_attachment, with_defaults,
    },
    relay,
};

/// More than the buffers of a connection hold.
fn large_email() -> SendEmailRequest {
    held(with_attachment(email_to("ada@example.net"), 2_000_000))
}

fn invoices(count: usize) -> Vec<SendEmailRequest> {
    emails("customer", count).into_iter().map(|request| held(with_attachment(request, 500_000))).collect()
}

#[tokio::test]
#[ignore = "slow"]
async fn half_an_upload_to_an_api_goes_on_to_the_backup() {
    // Postmark gets the attachment in base64, and Mailgun as it is.
    for (kind, behaviour) in [
        ("postmark", Behaviour::ResetAfter(100_000)),
        ("mailgun", Behaviour::StopReading),
        ("postmark", Behaviour::AnswerEarly(response(502, "", ""))),
    ] {
        let (first, backup) = (HttpPeer::start(&[behaviour]).await, gateway("backup").await);
        let setup = Setup::new().api("first", kind, &first.base()).http("backup", &backup.url());
        let database = Database::new().await;
        let service = Process::start(&database, &setup.set("providers.first.timeout", "2s")).await;
        let id = service.send(large_email()).await;
        let status = service.wait(&id, |status| !attempts(status).is_empty()).await;
        assert_eq!(attempts(&status)[0], "1 ATTEMPT first UNAVAILABLE", "{kind}");
        service.wait_for(&id, Status::SuccessSent).await;
        assert_eq!(arrivals(&backup.inbox()), [1]);
        service.finish().await;
    }
}

#[tokio::test]
#[ignore = "slow"]
async fn a_stop_during_an_upload_leaves_the_email_to_the_next_process() {
    let stalled_relay = SmtpPeer::start([Script::default().on("body", Action::Stall)]).await;
    let api = gateway("first").await;
    let slow_line = Line::with_uplink(api.address(), 1);
    let is_at_relay = || stalled_relay.seen().commands.iter().flatten().any(|line| line == "DATA");
    let is_at_api = || slow_line.connections() > 0;
    let table: [(Setup, &dyn Fn() -> bool); 2] =
        [(only_relay(stalled_relay.address), &is_at_relay), (gateway_behind(&slow_line, &api), &is_at_api)];
    for (setup, is_uploading) in table {
        let (working, database) = (relay("first").await, Database::new().await);
        let service = Process::start(&database, &setup.set("dispatch.drain_limit", "200ms")).await;
        let id = service.send(large_email()).await;
        until("the upload has begun", || async { is_uploading() }).await;
        service.finish().await;

        let service = Process::start(&database, &only_relay(working.address())).await;
        assert_first_attempt_succeeds(&service, &[id]).await;
        service.finish().await;
    }
}

#[tokio::test]
#[ignore = "slow"]
async fn few_invoices_share_a_slow_line_and_a_small_email_passes_them() {
    let (first, database) = (gateway("first").await, Database::new().await);
    let line = Line::with_uplink(first.address(), 1);
    let service = Process::start(&database, &with_defaults(gateway_behind(&line, &first))).await;
    service.send_all(invoices(34)).await;
    until("the uploads have begun", || async { line.connections() >= 4 }).await;
    let id = service.send(email_to("ada@example.net")).await;
    until("it has left, or the line is crowded", || async { first.inbox().count() > 0 || line.connections() > 16 })
        .await;
    assert!(line.connections() <= 16, "{} connections", line.connections());
    assert_first_attempt_succeeds(&service, &[id]).await;
    assert!(first.inbox().count() < 16, "it has waited behind the invoices");
    service.kill().await;
}

#[tokio::test]
#[ignore = "slow"]
async fn a_code_with_a_logo_passes_large_uploads() {
    let (first, database) = (gateway("first").await, Database::new().await);
    let line = Line::with_uplink(first.address(), 1);
    let service = Process::start(&database, &with_defaults(gateway_behind(&line, &first))).await;
    service.send_all(emails("customer", 4).into_iter().map(|request| with_attachment(request, 2_000_000))).await;
    until("the uploads have begun", || async { line.connections() >= 4 }).await;
    let code = SendEmailRequest { sensitive: true, ..with_attachment(email_to("ada@example.net"), 120_000) };
    assert_sent_at_first_attempt(&service, vec![code]).await;
    assert_eq!(first.inbox().all()[0].recipients, ["ada@example.net"]);
    service.kill().await;
}

#[tokio::test]
async fn invoices_that_wait_for_their_reply_hold_up_no_upload() {
    let (first, database) = (gateway("first").await, Database::new().await);
    first.set_fault(Fault::Hold).unwrap();
    let setup = Setup::new().http("first", &first.url()).set("providers.first.breaker.slow_call", "80s");
    let service = Process::start(&database, &setup).await;
    let ids = service.send_all(invoices(12)).await;
    until("all wait for their reply", || async { first.inbox().count() == 12 }).await;
    first.set_fault(Fault::None).unwrap();
    assert_first_attempt_succeeds(&service, &ids).await;
    service.finish().await;
}

#[tokio::test]
#[ignore = "slow"]
async fn invoices_behind_uploads_that_hang_go_to_the_backup() {
    let (first, backup) = (HttpPeer::start(&[Behaviour::StopReading]).await, gateway("backup").await);
    let setup = with_defaults(Setup::new().api("first", "postmark", &first.base()).http("backup", &backup.url()));
    let database = Database::new().await;
    let service = Process::start(&database, &setup).await;
    let ids = service.send_all(invoices(12)).await;
    let statuses = service.wait_for_all(&ids, Status::SuccessSent).await;
    assert!(statuses.iter().filter(|status| attempts(status).len() > 1).count() <= 4);
    assert_eq!(arrivals(&backup.inbox()), [1; 12]);
    service.finish().await;
}

#[tokio::test]
#[ignore = "slow"]
async fn uploads_that_hang_at_the_only_relay_hold_up_no_further_one() {
    let first = SmtpPeer::start(vec![Script::default().on("body", Action::Stall); 4]).await;
    let database = Database::new().await;
    let service = Process::start(&database, &only_relay(first.address)).await;
    service.send_all(invoices(4)).await;
    until("they hang", || async { first.seen().commands.len() >= 4 }).await;
    assert_sent_at_first_attempt(&service, vec![large_email()]).await;
    service.kill().await;
}

#[tokio::test]
#[ignore = "slow"]
async fn the_only_relay_may_stop_reading_for_a_while() {
    let first = SmtpPeer::start([Script::default().on("body", Action::StallFor(Duration::from_secs(40)))]).await;
    let database = Database::new().await;
    let service = Process::start(&database, &only_relay(first.address)).await;
    assert_sent_at_first_attempt(&service, vec![large_email()]).await;
    service.finish().await;
}

#[tokio::test]
#[ignore = "slow"]
async fn an_email_goes_back_from_a_backup_that_stops_reading_to_the_provider_that_works_again() {
    let (first, database) = (gateway("first").await, Database::new().await);
    first.set_fault(Fault::Status { code: 503, retry_after: None }).unwrap();
    let backup = SmtpPeer::start([Script::default().on("body", Action::Stall)]).await;
    let setup = with_defaults(Setup::new().http("first", &first.url()).smtp("backup", backup.address));
    let service = Process::start(&database, &setup).await;
    let id = service.send(large_email()).await;
    until("it waits at the backup", || async { !backup.seen().commands.is_empty() }).await;

    first.set_fault(Fault::None).unwrap();
    let expected = ["1 ATTEMPT first UNAVAILABLE", "1 ATTEMPT backup UNAVAILABLE", "2 ATTEMPT first ACCEPTED"];
    assert_eq!(attempts(&service.wait_for(&id, Status::SuccessSent).await), expected);
    service.finish().await;
}
