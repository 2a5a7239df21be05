//! A report is about one attempt. `email/delivery/reach` tests the rules; these are stories on the whole service.

use postrider_email::delivery::{
    BounceReason,
    DeliveryEventKind::{Delayed, Delivered},
    IncomingEvent,
};
use postrider_proto::v1::{EmailResult, ProviderMode, Status, StreamEventsRequest};
use postrider_test_support::{
    caller::{at, email_to, held},
    events::reports::{event, record},
    program::run,
};

use super::{
    doubts::{ADA, Site, bounce},
    reports::command,
    stream::{open, read_all},
};

impl Site {
    /// One provider with this fault.
    async fn alone(fault: &str) -> Self {
        Self::start(fault, "none", |setup| setup.set("chains.default", vec!["first"])).await
    }

    /// Moves the attempts so far a minute back, and gives the provider another fault.
    async fn a_minute_later(&self, fault: &str) {
        self.app.database.execute("update event set at = at - interval '1 minute'").await;
        self.first.switch().switch_to(fault).unwrap();
    }

    /// The command fails if the email may have been sent.
    async fn cancel_as_operator(&self, id: &str) {
        run(command(self.app.url(), &format!("cancel {id}"))).await;
        self.app.wait_for(id, Status::Canceled).await;
    }

    async fn post_delivery(&self, id: &str, provider: &str) {
        record(&self.app.database, vec![event(id.parse().unwrap(), provider, Delivered, ADA)]).await;
    }

    /// Posts a report that is stamped at the start of the first attempt.
    async fn post_about_first_attempt(&self, id: &str, mut report: IncomingEvent) {
        report.event.at = at(self.app.status(id).await.events[0].started_at);
        record(&self.app.database, vec![report]).await;
    }

    async fn assert_is_not_sent_again(&self, id: &str, result: EmailResult, fate: &str) {
        let status = self.app.status(id).await;
        assert_eq!((status.result(), status.fate.as_str()), (result, fate));
        assert_eq!(self.run("resend --delivery not-arrived --dry-run").await, "0 would be sent again\n");
    }
}

#[tokio::test]
async fn the_delay_of_a_deferral_does_not_settle_a_later_lost_reply() {
    let site = Site::alone("defer:*").await;
    let id = site.sent_until(email_to(ADA), Status::RequiredResend).await;
    site.a_minute_later("status:502").await;
    site.app.run_next_round(&id).await;
    site.post_about_first_attempt(&id, event(id.parse().unwrap(), "first", Delayed, ADA)).await;

    site.a_minute_later("none").await;
    assert_eq!(site.app.run_next_round(&id).await.result(), EmailResult::Sent);
    assert_eq!(site.first.inbox().count(), 1);
    site.app.finish().await;
}

#[tokio::test]
async fn the_bounce_of_a_rejection_is_not_held_against_the_retry() {
    let site = Site::start("reject:*", "none", |setup| setup).await;
    let id = site.sent_until(held(email_to(ADA)), Status::FailedNotRetryable).await;
    site.a_minute_later("none").await;
    site.post_about_first_attempt(&id, bounce(&id, "first", BounceReason::NoSuchAddress).remove(0)).await;
    site.run(&format!("suppressions remove {ADA}")).await;
    site.app.set_provider_mode("first", ProviderMode::Off).await.unwrap();
    site.app.retry(&id).await;
    site.app.wait_for(&id, Status::SuccessSent).await;

    site.assert_is_not_sent_again(&id, EmailResult::Sent, "SENT").await;
    assert!(site.run("list --delivery none").await.contains(&id));
    site.post_delivery(&id, "backup").await;
    site.assert_is_not_sent_again(&id, EmailResult::Delivered, "DELIVERED").await;
    site.app.finish().await;
}

#[tokio::test]
async fn a_bounce_after_a_500_and_a_delivered_retry_counts_only_if_it_can_be_about_the_retry() {
    let site = Site::alone("status:500").await;
    let id = site.sent_until(email_to(ADA), Status::RequiredResend).await;
    site.a_minute_later("none").await;
    site.app.run_next_round(&id).await;
    site.post_delivery(&id, "first").await;

    site.post_about_first_attempt(&id, bounce(&id, "first", BounceReason::Blocked).remove(0)).await;
    site.assert_is_not_sent_again(&id, EmailResult::Delivered, "DELIVERED").await;
    site.app.database.execute("delete from withheld_bounce").await;
    record(&site.app.database, bounce(&id, "first", BounceReason::Other)).await;
    site.assert_is_not_sent_again(&id, EmailResult::Unknown, "BOUNCED").await;
    site.app.finish().await;
}

#[tokio::test]
async fn the_bounce_of_a_500_counts_once_its_retry_has_bounced_too() {
    let site = Site::alone("status:500").await;
    let id = site.sent_until(email_to(ADA), Status::RequiredResend).await;
    site.a_minute_later("none").await;
    site.app.run_next_round(&id).await;
    site.post_about_first_attempt(&id, bounce(&id, "first", BounceReason::MailboxFull).remove(0)).await;
    assert_eq!(site.result(&id).await, EmailResult::Sent);

    let later = bounce(&id, "first", BounceReason::MailboxFull).remove(0);
    record(&site.app.database, vec![IncomingEvent { deduplication_key: "later".into(), ..later }]).await;
    assert_eq!(site.result(&id).await, EmailResult::NotArrived);
    site.app.finish().await;
}

#[tokio::test]
async fn an_email_has_left_by_the_attempt_whose_delivery_is_reported_even_after_its_cancellation() {
    for is_canceled in [false, true] {
        let site = Site::alone("status:502").await;
        let id = site.sent_until(email_to(ADA), Status::RequiredResend).await;
        site.app.database.execute("update event set at = '2026-01-02 03:04:05Z'").await;
        if is_canceled {
            site.cancel_as_operator(&id).await;
        }
        site.post_about_first_attempt(&id, event(id.parse().unwrap(), "first", Delivered, ADA)).await;

        let csv = site.run("list --output csv").await;
        let mut rows = csv::Reader::from_reader(csv.as_bytes());
        let row: std::collections::HashMap<String, String> = rows.deserialize().next().unwrap().unwrap();
        assert_eq!((&*row["provider"], &*row["sent_utc"]), ("first", "2026-01-02 03:04:05"), "{csv}");
        site.app.finish().await;
    }
}

#[tokio::test]
async fn a_canceled_email_whose_delay_is_reported_is_in_the_list_of_sent_ones() {
    let site = Site::alone("status:502").await;
    let id = site.sent_until(email_to(ADA), Status::RequiredResend).await;
    site.cancel_as_operator(&id).await;
    record(&site.app.database, vec![event(id.parse().unwrap(), "first", Delayed, ADA)]).await;

    assert_eq!(site.result(&id).await, EmailResult::Sent);
    assert!(site.run("list --result sent").await.contains(&id));
    site.app.finish().await;
}

#[tokio::test]
async fn an_email_that_bounces_after_its_erasure_has_not_arrived() {
    let site = Site::alone("none").await;
    let id = site.sent_until(email_to(ADA), Status::SuccessSent).await;
    site.run(&format!("erase {ADA}")).await;
    record(&site.app.database, bounce(&id, "first", BounceReason::NoSuchAddress)).await;

    assert_eq!(site.result(&id).await, EmailResult::NotArrived);
    assert_eq!(site.app.database.columns_containing(ADA).await, [""; 0]);

    // The bounce may be that of an alias's member, so it does not undo a delivery.
    site.post_about_first_attempt(&id, event(id.parse().unwrap(), "first", Delivered, ADA)).await;
    assert_eq!(site.result(&id).await, EmailResult::Unknown);
    site.app.finish().await;
}

#[tokio::test]
async fn a_status_event_names_the_provider_and_the_code_that_the_status_names() {
    let site = Site::alone("status:503").await;
    let request = StreamEventsRequest { status_events: true, ..Default::default() };
    let (_stream, cursor) = open(site.app.url(), "default", request.clone()).await.unwrap();
    let id = site.sent_until(email_to(ADA), Status::RequiredResend).await;
    let restore = "insert into event (message_id, kind, at, round, provider, class, scope, code, detail)
        select id, 'TAKEOVER', now(), 1, '', 'OUTCOME_UNKNOWN', 'WIRE', 'restored', '' from pending";
    site.app.database.execute(restore).await;
    site.cancel_as_operator(&id).await;

    let events = read_all(site.app.url(), "default", StreamEventsRequest { cursor, ..request }).await.unwrap();
    let told = events[0].status.as_ref().unwrap().recipients[0].clone();
    let shown = site.app.status(&id).await.recipients.remove(0);
    assert_eq!((&*told.provider, &*told.code), ("first", "503 SANDBOX_FAULT"));
    assert_eq!((told.provider, told.code), (shown.provider, shown.code));
    site.app.finish().await;
}
