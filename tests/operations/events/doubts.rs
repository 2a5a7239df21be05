//! The result, a resend and the receiver of events agree on whether an email may have been sent.

use postrider_devtools::sandbox::http::{HttpOptions, HttpServer};
use postrider_email::delivery::{Bounce, BounceReason, DeliveryEventKind::Bounced, EventCause, IncomingEvent};
use postrider_proto::v1::{EmailResult, SendEmailRequest, Status};
use postrider_test_support::{
    app::TestApp,
    caller::{email_to, held, until},
    events::reports::{event, record},
    program::run,
    setup::Setup,
};

use super::reports::command;

pub(super) const ADA: &str = "ada@example.net";

pub(super) struct Site {
    pub(super) app: TestApp,
    pub(super) first: HttpServer,
    backup: HttpServer,
}

impl Site {
    /// Two providers with these faults. The test begins each retry.
    pub(super) async fn start(first_fault: &str, backup_fault: &str, change: fn(Setup) -> Setup) -> Self {
        let first = HttpServer::start(HttpOptions::default()).await.unwrap();
        let backup = HttpServer::start(HttpOptions::default()).await.unwrap();
        first.switch().switch_to(first_fault).unwrap();
        backup.switch().switch_to(backup_fault).unwrap();
        let setup = Setup::new().http("first", &first.url()).http("backup", &backup.url());
        let setup = setup.set("providers.first.idempotency", "0s").set("providers.backup.idempotency", "0s");
        let app = Box::pin(TestApp::start(&change(setup))).await;
        app.database.postpone_retries().await;
        Self { app, first, backup }
    }

    pub(super) async fn sent_until(&self, request: SendEmailRequest, status: Status) -> String {
        let id = self.app.send(request).await;
        self.app.wait_for(&id, status).await;
        id
    }

    pub(super) async fn run(&self, line: &str) -> String {
        run(command(self.app.url(), line)).await.expect_success().to_owned()
    }

    pub(super) async fn result(&self, id: &str) -> EmailResult {
        self.app.status(id).await.result()
    }

    async fn resend_all(&self) {
        self.run("resend --delivery not-arrived --yes").await;
    }
}

pub(super) fn bounce(id: &str, provider: &str, reason: BounceReason) -> Vec<IncomingEvent> {
    let mut bounce = event(id.parse().unwrap(), provider, Bounced, ADA);
    bounce.event.bounce = Some(Bounce { permanent: true, reason });
    bounce.event.cause = (reason == BounceReason::Blocked).then_some(EventCause::Ip);
    vec![bounce]
}

#[tokio::test]
async fn a_bounce_after_a_500_counts_once_the_email_is_confirmed() {
    for is_bounce_first in [true, false] {
        let site = Site::start("status:500", "status:503", |setup| setup).await;
        let database = &site.app.database;
        let id = site.sent_until(email_to(ADA), Status::RequiredResend).await;
        site.app.cancel(&id).await;
        if is_bounce_first {
            record(database, bounce(&id, "first", BounceReason::MailboxFull)).await;
            assert_eq!(site.result(&id).await, EmailResult::Unknown);
            // Webhooks, demotions and automatic copies all follow from stored events.
            assert_eq!(database.count("delivery_event").await, 0);
        }
        assert_eq!(site.run(&format!("confirm {id}")).await, "1 confirmed\n");
        if !is_bounce_first {
            assert_eq!(site.result(&id).await, EmailResult::Sent);
            record(database, bounce(&id, "first", BounceReason::MailboxFull)).await;
        }
        assert_eq!(site.result(&id).await, EmailResult::NotArrived, "{is_bounce_first}");
        assert_eq!((database.count("delivery_event").await, database.count("withheld_bounce").await), (1, 0));
        site.app.finish().await;
    }
}

#[tokio::test]
async fn a_bounce_at_the_backup_ends_the_doubt_of_a_500_only_if_the_address_does_not_exist() {
    for (reason, result) in
        [(BounceReason::Blocked, EmailResult::Unknown), (BounceReason::NoSuchAddress, EmailResult::NotArrived)]
    {
        let site = Site::start("status:500", "none", |setup| setup).await;
        let id = site.sent_until(email_to(ADA), Status::SuccessSent).await;
        record(&site.app.database, bounce(&id, "backup", reason)).await;

        assert_eq!(site.result(&id).await, result);
        let is_listed = site.run("list --delivery not-arrived").await.contains(&id);
        assert_eq!(is_listed, result == EmailResult::NotArrived);
        run(command(site.app.url(), "resend --delivery not-arrived --yes")).await;
        assert!(site.app.status(&id).await.copies.is_empty(), "{reason:?}");
        site.app.finish().await;
    }
}

fn resending_blocked(setup: Setup) -> Setup {
    setup.set("policy.resend_blocked", true).set("retention.interval", "100ms")
}

#[tokio::test]
async fn an_email_that_is_blocked_at_the_backup_after_a_500_gets_its_automatic_copy() {
    let site = Site::start("status:500", "none", resending_blocked).await;
    let id = site.sent_until(email_to(ADA), Status::SuccessSent).await;
    site.first.switch().switch_to("none").unwrap();
    until("the job has begun", || async { site.app.database.count("resend_cursor").await == 1 }).await;
    record(&site.app.database, bounce(&id, "backup", BounceReason::Blocked)).await;
    site.app.wait(&id, |status| status.copies.len() == 1).await;
    site.app.finish().await;
}

#[tokio::test]
async fn an_operator_cancels_an_automatic_copy_before_it_is_made() {
    let site = Site::start("none", "none", resending_blocked).await;
    let database = &site.app.database;
    let mut ids = Vec::new();
    for tag in ["by-id", "by-tag", "by-result", "kept"] {
        let mut request = SendEmailRequest { correlation_id: tag.into(), idempotency_key: tag.into(), ..email_to(ADA) };
        request.email.as_mut().unwrap().tags.push(tag.into());
        ids.push(site.sent_until(request, Status::SuccessSent).await);
    }
    until("the job has begun", || async { database.count("resend_cursor").await == 1 }).await;
    database.execute("update resend_cursor set due_at = now() + interval '1 hour'").await;
    record(database, ids.iter().flat_map(|id| bounce(id, "first", BounceReason::Blocked)).collect()).await;

    let selections = [&ids[0], "--tag by-tag", "--result pending --correlation-id by-result"];
    for (id, selection) in ids.iter().zip(selections) {
        assert_eq!(site.result(id).await, EmailResult::Pending);
        run(command(site.app.url(), &format!("cancel {selection}"))).await;
        assert_eq!(site.result(id).await, EmailResult::NotArrived, "{selection}");
    }
    database.execute("update resend_cursor set due_at = now()").await;
    site.app.wait(&ids[3], |status| status.result() == EmailResult::Sent).await;
    assert_eq!((database.count("copy_link").await, site.backup.inbox().count()), (1, 1));
    site.app.finish().await;
}

#[tokio::test]
async fn a_copy_that_is_canceled_after_it_has_failed_is_not_made_again() {
    for (has_failed, copies) in [(true, 1), (false, 2)] {
        let site = Site::start("none", "status:503", |setup| setup).await;
        let id = site.sent_until(email_to(ADA), Status::SuccessSent).await;
        site.first.switch().switch_to("status:503").unwrap();
        record(&site.app.database, bounce(&id, "first", BounceReason::Blocked)).await;
        site.resend_all().await;
        let copy = site.app.status(&id).await.copies.remove(0);
        site.app.wait_for(&copy, Status::RequiredResend).await;
        if has_failed {
            site.app.database.execute("update pending set give_up_at = now(), due_at = now()").await;
            site.app.wait_for(&copy, Status::FailedRetriesExhausted).await;
        }
        site.run(&format!("cancel {copy}")).await;

        run(command(site.app.url(), "resend --delivery not-arrived --yes")).await;
        assert_eq!(site.app.database.count("copy_link").await, copies, "{has_failed}");
        site.app.finish().await;
    }
}

#[tokio::test]
async fn a_confirmed_email_has_the_provider_and_the_time_of_its_attempt() {
    let site = Site::start("status:502", "none", |setup| setup).await;
    let id = site.sent_until(held(email_to(ADA)), Status::FailedOutcomeUnknown).await;
    site.app.database.execute("update event set at = '2026-01-02 03:04:05Z'").await;
    site.run(&format!("confirm {id}")).await;

    let recipient = site.app.status(&id).await.recipients.remove(0);
    assert_eq!(recipient.provider, "first");
    assert!(site.run("list --provider first").await.contains(&id));
    let csv = site.run("list --output csv").await;
    assert!(csv.contains(",first,") && csv.contains("2026-01-02"), "{csv}");
    assert!(!site.run("list --delivery none").await.contains(&id));
    site.app.finish().await;
}

#[tokio::test]
async fn a_confirmed_email_that_two_providers_can_have_names_neither() {
    let site = Site::start("status:500", "status:500", |setup| setup).await;
    let id = site.sent_until(email_to(ADA), Status::RequiredResend).await;
    site.app.cancel(&id).await;
    site.run(&format!("confirm {id}")).await;

    let recipient = site.app.status(&id).await.recipients.remove(0);
    assert_eq!((recipient.result(), recipient.provider.as_str()), (EmailResult::Sent, ""));
    site.app.finish().await;
}
