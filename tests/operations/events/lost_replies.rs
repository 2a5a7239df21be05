//! An email that two providers have got, because the reply of the first was lost or wrong.

use std::time::Duration;

use postrider_devtools::sandbox::http::{Fault, HttpOptions, HttpServer};
use postrider_email::delivery::{
    DeliveryEventKind::{Bounced, Delivered},
    EventCause,
};
use postrider_proto::v1::{EmailResult, Status};
use postrider_test_support::{
    caller::{email_to, until},
    events::reports::{event, record},
    postgres::Database,
    process::Process,
    program::run,
    setup::Setup,
};

use super::reports::command;

const ADA: &str = "ada@example.net";

struct Doubled {
    database: Database,
    service: Process,
    id: String,
    _providers: [HttpServer; 2],
}

/// Sends an email that the backup accepts after this fault of the first provider.
async fn doubled(fault: Fault, change: fn(Setup) -> Setup) -> Doubled {
    let first = HttpServer::start(HttpOptions::default()).await.unwrap();
    let backup = HttpServer::start(HttpOptions::default()).await.unwrap();
    first.set_fault(fault).unwrap();
    let database = Database::new().await;
    let setup = Setup::new().http("first", &first.url()).http("backup", &backup.url());
    // A provider that recognizes a retry would be asked again for 45 seconds.
    let setup = change(setup.set("providers.first.idempotency", "0s"));
    let service = Process::start(&database, &setup).await;
    let id = service.send(email_to(ADA)).await;
    assert_eq!(service.wait_for(&id, Status::SuccessSent).await.recipients[0].provider, "backup");
    first.set_fault(Fault::None).unwrap();
    Doubled { database, service, id, _providers: [first, backup] }
}

#[tokio::test]
async fn the_bounce_of_a_duplicate_undoes_no_delivery_and_gets_no_copy() {
    let Doubled { database, service, id, _providers } =
        doubled(Fault::Status { code: 500, retry_after: None }, |setup| setup).await;
    let delivery = event(id.parse().unwrap(), "first", Delivered, ADA);
    let mut bounce = event(id.parse().unwrap(), "backup", Bounced, ADA);
    bounce.event.at += Duration::from_secs(1);
    record(&database, vec![delivery, bounce]).await;

    let printed = run(command(service.url(), "resend --delivery not-arrived")).await.out;
    assert_eq!(printed, "0 will be sent again\n");
    assert!(run(command(service.url(), "resend --delivery bounced")).await.out.starts_with("0 will be sent again\n"));
    let status = service.status(&id).await;
    assert_eq!((status.result(), status.fate.as_str()), (EmailResult::Delivered, "BOUNCED"));
    service.finish().await;
}

#[tokio::test]
async fn the_bounce_of_a_lost_reply_is_listed_but_gets_no_copy_if_the_backup_has_the_email() {
    let Doubled { database, service, id, _providers } = doubled(Fault::DropAfterAccept, |setup| setup).await;
    record(&database, vec![event(id.parse().unwrap(), "first", Bounced, ADA)]).await;

    assert_eq!(service.status(&id).await.result(), EmailResult::Sent);
    assert!(run(command(service.url(), "list --delivery bounced")).await.out.contains(&id));
    assert!(run(command(service.url(), "resend --delivery bounced")).await.out.starts_with("0 will be sent again\n"));
    service.finish().await;
}

#[tokio::test]
async fn the_automatic_copy_follows_both_bounces_and_avoids_the_provider_that_was_blocked() {
    let resending = |setup: Setup| setup.set("policy.resend_blocked", true).set("retention.interval", "100ms");
    let Doubled { database, service, id, _providers } = doubled(Fault::DropAfterAccept, resending).await;
    until("the job has begun", || async { database.count("resend_cursor").await == 1 }).await;
    let at_backup = event(id.parse().unwrap(), "backup", Bounced, ADA);
    let mut blocked = event(id.parse().unwrap(), "first", Bounced, ADA);
    blocked.event.cause = Some(EventCause::Ip);
    blocked.event.at += Duration::from_secs(1);
    record(&database, vec![at_backup, blocked]).await;

    let copy = service.wait(&id, |status| !status.copies.is_empty()).await.copies.remove(0);
    assert_eq!(service.wait_for(&copy, Status::SuccessSent).await.recipients[0].provider, "backup");
    service.finish().await;
}
