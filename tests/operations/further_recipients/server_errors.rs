//! An invoice that ends unsent after a 500 may have been sent, however it ends. All displays agree about that. After a
//! 503 or a relay's 4xx, it has not arrived. The table in `status/result/tests.rs` has each end after each reply.

use postrider_proto::v1::{EmailResult, Status, StatusEventKind, StreamEventsRequest};

use super::{Further, GREYLISTED, Kind, Shop, customer, invoice, not_arrived::RESEND};
use crate::events::stream::{open, read_all};

const DOUBT: &str = "server error, so it may have been sent";

/// How an invoice ends that waits for a retry.
#[derive(Clone, Copy, Debug)]
enum End {
    Canceled,
    Expired,
    GivenUp,
    CanceledAfterFailure,
}

impl End {
    fn status(self) -> Status {
        match self {
            End::Canceled | End::CanceledAfterFailure => Status::Canceled,
            End::Expired => Status::Expired,
            End::GivenUp => Status::FailedRetriesExhausted,
        }
    }

    /// The option that selects such an invoice.
    fn filter(self) -> &'static str {
        match self {
            End::Canceled | End::CanceledAfterFailure => "--status canceled",
            End::Expired => "--status expired",
            End::GivenUp => "--status failed",
        }
    }
}

/// A shop in which the test begins each retry.
async fn shop(kind: Kind) -> Shop {
    let shop = Box::pin(Shop::start(kind, None, |setup| setup)).await;
    shop.app.database.postpone_retries().await;
    shop
}

/// Sends an invoice, and returns its ID when it waits after an attempt with each of these faults.
async fn waiting_after(shop: &Shop, faults: &[&str]) -> String {
    shop.first.set_fault(faults[0]);
    let id = shop.app.send(invoice(0, Further::Bcc)).await;
    shop.app.wait_for(&id, Status::RequiredResend).await;
    for fault in &faults[1..] {
        shop.first.set_fault(fault);
        shop.app.run_next_round(&id).await;
    }
    shop.first.set_fault("none");
    id
}

/// Ends the invoice. While it can still be canceled, a dry run must print `dry_run`.
async fn bring_about(shop: &Shop, id: &str, end: End, dry_run: &str) {
    assert_dry_runs(shop, id, dry_run).await;
    match end {
        End::Canceled => {}
        End::Expired => shop.app.database.execute("update pending set expire_at = now(), due_at = now()").await,
        End::GivenUp | End::CanceledAfterFailure => {
            shop.app.database.execute("update pending set give_up_at = now(), due_at = now()").await;
            shop.app.wait_for(id, Status::FailedRetriesExhausted).await;
            assert_dry_runs(shop, id, dry_run).await;
        }
    }
    if end.status() == Status::Canceled {
        shop.app.cancel(id).await;
    }
    shop.app.wait_for(id, end.status()).await;
}

/// Asserts that a dry run counts the same by a filter and by the ID.
async fn assert_dry_runs(shop: &Shop, id: &str, expected: &str) {
    for selection in ["--all", id] {
        let output = shop.run(&format!("cancel --dry-run {selection}")).await;
        assert_eq!(output.expect_success(), expected, "{selection}");
    }
}

async fn is_listed_as_not_arrived(shop: &Shop, id: &str) -> bool {
    shop.run("list --delivery not-arrived").await.expect_success().contains(id)
}

async fn assert_is_shown_as_unknown(shop: &Shop, id: &str) {
    let status = shop.app.status(id).await;
    assert_eq!(status.result(), EmailResult::Unknown, "{status:#?}");
    assert!(status.recipients.iter().all(|recipient| recipient.result() == EmailResult::Unknown), "{status:#?}");
    let shown = shop.run(&format!("status {id}")).await;
    assert!(shown.code == 11 && shown.out.starts_with(&format!("{id}  UNKNOWN: ")), "{shown:#?}");
    let list = shop.run("list").await.out;
    assert!(list.contains(&format!("{id}  UNKNOWN ")), "{list}");
    assert!(!is_listed_as_not_arrived(shop, id).await);
    for page in ["messages".to_owned(), format!("message?id={id}"), format!("address?address={}", customer(0))] {
        assert_eq!(shop.badge(&page).await, "Unknown", "{page}");
    }

    let page = shop.console.get(&format!("message?id={id}")).await.text();
    for text in [shown.out, list, page] {
        assert!(text.contains(DOUBT), "{text}");
        assert!(!text.contains("before it was sent") && !text.contains("before it could be sent"), "{text}");
    }
    for line in [format!("show {id}"), "list --output json".to_owned(), "list --output csv".to_owned()] {
        let text = shop.run(&line).await.out;
        assert!(text.contains(id), "{text}");
        assert!(!text.contains("before it was sent") && !text.contains("before it could be sent"), "{text}");
    }
    shop.console.get(&format!("resend?id={id}")).await.assert(200, &format!("may arrive twice: {}", customer(0)));
}

#[tokio::test]
async fn an_invoice_that_has_failed_after_a_500_stays_unknown_when_it_is_canceled() {
    let end = End::CanceledAfterFailure;
    let shop = shop(Kind::Gateway).await;
    // A later, clear refusal does not remove the doubt.
    let id = waiting_after(&shop, &["status:500", "status:503"]).await;
    bring_about(&shop, &id, end, "1 would be canceled; 1 of them may have been sent\n").await;
    assert_is_shown_as_unknown(&shop, &id).await;

    for delivery in ["not-arrived", "unsent"] {
        let resend = format!("resend --delivery {delivery} {}", end.filter());
        let dry_run = shop.run(&format!("{resend} --dry-run")).await;
        assert!(dry_run.expect_success().starts_with("0 "), "{dry_run:#?}");
        shop.run(&format!("{resend} --yes")).await;
    }
    assert!(shop.app.status(&id).await.copies.is_empty());

    let answer = shop.app.cancel(&id).await;
    assert_eq!((answer.result(), answer.may_have_been_sent), (EmailResult::Unknown, true));
    assert_eq!(shop.run(&format!("cancel {id}")).await.code, 11);

    shop.report_delivery(&id, "first", &customer(0)).await;
    assert_eq!(shop.app.status(&id).await.result(), EmailResult::Delivered);
    shop.app.finish().await;
}

#[tokio::test]
async fn an_invoice_whose_last_round_got_a_500_is_unknown() {
    let shop = Box::pin(Shop::start(Kind::Gateway, None, |setup| setup.set("retry.max_rounds", 1))).await;
    shop.first.set_fault("status:500");
    let id = shop.app.send(invoice(0, Further::Nobody)).await;
    shop.app.wait_for(&id, Status::FailedRetriesExhausted).await;
    assert_is_shown_as_unknown(&shop, &id).await;
    shop.app.finish().await;
}

#[tokio::test]
async fn only_the_recipient_who_got_the_500_is_in_doubt() {
    let shop = shop(Kind::Gateway).await;
    shop.first.set_refusal(Some(GREYLISTED));
    let id = shop.app.send(invoice(0, Further::Bcc)).await;
    shop.app.wait_for(&id, Status::RequiredResend).await;
    shop.first.set_fault("status:500");
    shop.app.run_next_round(&id).await;

    assert_eq!(shop.app.cancel(&id).await.status(), Status::SuccessSent);
    let results = Vec::from_iter(shop.app.status(&id).await.recipients.iter().map(|recipient| recipient.result()));
    assert_eq!(results, [EmailResult::Unknown, EmailResult::Sent]);
    assert!(!is_listed_as_not_arrived(&shop, &id).await);
    shop.app.finish().await;
}

/// An event says only how the message has ended. The application must ask for its result.
#[tokio::test]
async fn the_status_event_after_a_500_does_not_say_that_the_invoice_has_not_arrived() {
    let shop = shop(Kind::Gateway).await;
    let request = StreamEventsRequest { status_events: true, ..Default::default() };
    let (_, cursor) = open(shop.app.url(), "default", request.clone()).await.unwrap();
    let id = waiting_after(&shop, &["status:500"]).await;
    bring_about(&shop, &id, End::Expired, "1 would be canceled; 1 of them may have been sent\n").await;

    let events = read_all(shop.app.url(), "default", StreamEventsRequest { cursor, ..request }).await.unwrap();
    let [event] = events.try_into().expect("one event");
    let ended = event.status.unwrap();
    assert_eq!(ended.kind(), StatusEventKind::Expired);
    let recipients = Vec::from_iter(ended.recipients.iter().map(|one| (one.result(), one.code.as_str())));
    assert_eq!(recipients, [(EmailResult::Unspecified, "500 SANDBOX_FAULT"); 2]);
    shop.app.finish().await;
}

async fn assert_has_not_arrived_after(kind: Kind, fault: &str, ends: &[End]) {
    for &end in ends {
        let shop = shop(kind).await;
        let id = waiting_after(&shop, &[fault]).await;
        bring_about(&shop, &id, end, "1 would be canceled\n").await;

        assert_eq!(shop.app.status(&id).await.result(), EmailResult::NotArrived, "{end:?}");
        assert!(is_listed_as_not_arrived(&shop, &id).await, "{end:?}");
        assert_eq!(shop.badge(&format!("message?id={id}")).await, "Not arrived", "{end:?}");
        let form = shop.console.get(&format!("resend?id={id}")).await.text();
        assert!(form.contains("Send again") && !form.contains("twice"), "{form}");
        let has_failed = end.status() == Status::FailedRetriesExhausted;
        assert_eq!(shop.run(&format!("status {id}")).await.code, if has_failed { 11 } else { 12 }, "{end:?}");
        if !has_failed {
            assert!(!shop.app.cancel(&id).await.may_have_been_sent, "{end:?}");
            shop.run(&format!("cancel {id}")).await.expect_success();
        }

        shop.run(&format!("{RESEND} {} --yes", end.filter())).await.expect_success();
        shop.wait_until_idle().await;
        // The others have expired, or their application has canceled them.
        assert_eq!(shop.received_by(&customer(0)), usize::from(has_failed), "{end:?}");
        shop.app.finish().await;
    }
}

#[tokio::test]
async fn an_invoice_that_ends_after_a_503_has_not_arrived() {
    assert_has_not_arrived_after(Kind::Gateway, "status:503", &[End::Canceled, End::GivenUp]).await;
}

#[tokio::test]
async fn an_invoice_that_ends_after_a_4xx_for_the_final_dot_has_not_arrived() {
    let fault = "status:dot:451 4.3.0 Error: queue file write error";
    assert_has_not_arrived_after(Kind::SandboxRelay, fault, &[End::Expired]).await;
}
