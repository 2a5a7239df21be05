//! What an operator sees of a partly sent email, and can do about it.

use postrider_config::Retention;
use postrider_proto::v1::{Mailbox, Status};
use postrider_store::RetentionJob;
use postrider_test_support::problems::{commands, listed, not_listed};

use super::{
    ACCESS_DENIED, ARCHIVE, Further, GREYLISTED, INVOICES, Kind, Shop, customer, invoice,
    not_arrived::{NOT_ARRIVED, RESEND, assert_listed},
};

pub(super) async fn shop() -> Shop {
    Box::pin(Shop::start(Kind::Relay, None, |setup| setup.set("retry.pause", "30m"))).await
}

/// Sends an invoice that reaches the archive, and waits for a retry to the customer.
pub(super) async fn deferred(shop: &Shop) -> String {
    shop.first.set_refusal(Some(GREYLISTED));
    let id = shop.app.send(invoice(0, Further::Bcc)).await;
    shop.app.wait_for(&id, Status::RequiredResend).await;
    shop.first.set_refusal(None);
    id
}

#[tokio::test]
async fn the_console_sends_an_invoice_to_the_customer_who_got_nothing() {
    let shop = shop().await;
    let to = customer(0);
    shop.suppress(&to).await;
    let line = format!("send --from shop@shop.example --to {to} --bcc {ARCHIVE} --subject Invoice --text Hi --wait");
    let sent = shop.run(&line).await;
    assert!(
        sent.code == 12
            && sent.out.contains(&format!("  NOT_ARRIVED: the address was on the suppression list (recipient {to})\n")),
        "{sent:#?}"
    );
    assert_eq!(shop.badge("messages").await, "Not arrived");
    assert_eq!(shop.badge(&format!("address?address={ARCHIVE}")).await, "Sent");
    let buttons = [
        ("messages?delivery=UNSENT".to_owned(), "Send what is unsent…"),
        (format!("address?address={to}"), "Send what did not arrive…"),
    ];
    for (page, button) in &buttons {
        let list = shop.console.get(page).await;
        list.assert(200, button);
        assert!(!list.text().contains("again…"), "{}", list.text());
    }

    let page = "resend-all?delivery=UNSENT";
    shop.console.get(page).await.assert(200, "the recipient is on the suppression list");
    shop.run(&format!("suppressions remove {to}")).await.expect_success();
    let question = shop.console.get(page).await;
    assert!(!question.text().contains("twice"), "{}", question.text());
    shop.console.post("resend-all", &question.hidden_fields()).await.assert(200, "Sent 1 email again");
    shop.wait_until_idle().await;
    assert!(!shop.run("list --delivery unsent").await.out.contains(&to));
    for (page, button) in &buttons {
        assert!(!shop.console.get(page).await.text().contains(button), "{page}");
    }
    assert_eq!([shop.received_by(&to), shop.received_by(ARCHIVE)], [1, 1]);
    shop.app.finish().await;
}

#[tokio::test]
async fn cancel_says_who_gets_nothing_and_a_bulk_resend_respects_it() {
    let shop = shop().await;
    let id = deferred(&shop).await;
    let canceled = shop.run(&format!("cancel {id}")).await;
    assert_eq!((canceled.code, canceled.out), (13, format!("{id}  PARTLY_SENT  not sent to {}\n", customer(0))));
    for line in ["resend --delivery unsent", "resend --delivery unsent --status sent"] {
        let resent = shop.run(line).await;
        assert!(resent.out.starts_with("0 will be sent") && resent.err.contains("it was canceled"), "{resent:#?}");
    }
    assert_eq!(shop.run("resend --delivery unsent --status canceled,sent").await.out, "1 will be sent again\n");
    shop.wait_until_idle().await;
    shop.app.finish().await;
}

#[tokio::test]
async fn an_expired_email_asks_only_for_actions_that_work() {
    let shop = shop().await;
    let id = deferred(&shop).await;
    shop.app.database.execute("update pending set expire_at = now(), due_at = now()").await;
    shop.app.wait_for(&id, Status::FailedRetriesExhausted).await;
    let page = shop.console.get(&format!("message?id={id}")).await;
    page.assert(200, &format!("Not arrived It expired before it could be sent (recipient {}). Needs", customer(0)));
    page.assert(200, "Needs manual action: it expired before it was sent to everybody; send it again");
    assert!(!page.text().contains("Retry…"), "{}", page.text());
    assert_eq!(shop.badge(&format!("address?address={}", customer(0))).await, "Not arrived");
    assert!(shop.run("resend --delivery unsent").await.out.contains("1 skipped: expired"));

    shop.run(&format!("resend {id} --to {}", customer(0))).await.expect_success();
    shop.wait_until_idle().await;
    assert_eq!([shop.received_by(&customer(0)), shop.received_by(ARCHIVE)], [1, 1]);
    not_listed(&shop.app, "MESSAGES_FAILED").await;
    shop.app.finish().await;
}

#[tokio::test]
async fn the_commands_of_the_problems_select_their_own_emails() {
    let shop = shop().await;
    shop.first.set_refusal(Some(ACCESS_DENIED));
    shop.app.send(invoice(INVOICES, Further::Cc)).await;
    for number in 0..INVOICES {
        shop.suppress(&customer(number)).await;
        shop.app.send(invoice(number, [Further::Nobody, Further::Bcc][number % 2])).await;
    }
    shop.wait_until_idle().await;
    shop.first.set_refusal(None);
    let [wrong] = commands(&listed(&shop.app, "MANY_WRONG_ADDRESSES", |_| true).await);
    let [refused, resend] = commands(&listed(&shop.app, "MESSAGES_FAILED", |_| true).await);
    assert!(resend.contains(" --since "), "{resend}");
    for (line, count) in [(wrong, INVOICES), (refused, 1)] {
        // A shell would remove the quotes around `(none)`.
        let list = shop.run(&line.trim_start_matches("postrider ").replace('\'', "")).await;
        assert_eq!(list.expect_success().lines().skip(1).count(), count, "{list:#?}");
    }
    assert_eq!(shop.run(resend.trim_start_matches("postrider ")).await.out, "1 will be sent again\n");
    not_listed(&shop.app, "MESSAGES_FAILED").await;
    shop.wait_until_idle().await;
    shop.app.finish().await;
}

#[tokio::test]
async fn a_failed_email_is_not_canceled_for_a_copy_that_reaches_only_some() {
    let shop = shop().await;
    shop.first.set_refusal(Some(ACCESS_DENIED));
    let mut request = invoice(0, Further::Nobody);
    request.email.as_mut().unwrap().cc.push(Mailbox { address: customer(1), name: String::new() });
    let id = shop.app.send(request).await;
    shop.wait_until_idle().await;
    let resent = shop.run(&format!("resend --delivery unsent --recipient {}", customer(1))).await;
    assert!(resent.out.starts_with("0 will be sent") && resent.err.contains("retry it"), "{resent:#?}");
    assert_eq!(shop.app.status(&id).await.status(), Status::FailedNotRetryable);
    shop.app.finish().await;
}

/// Sends an invoice that the relay refuses for the customer.
pub(super) async fn refused_invoice(shop: &Shop, further: Further) -> String {
    shop.first.set_refusal(Some(ACCESS_DENIED));
    let id = shop.app.send(invoice(0, further)).await;
    shop.wait_until_idle().await;
    shop.first.set_refusal(None);
    id
}

#[tokio::test]
async fn a_copy_is_stored_only_together_with_the_cancellation_of_its_failed_email() {
    let shop = shop().await;
    let id = refused_invoice(&shop, Further::Nobody).await;
    shop.app.database.execute("alter table event add constraint no_cancel check (kind <> 'CANCELED')").await;
    assert_ne!(shop.run("resend --delivery unsent").await.code, 0);
    shop.app.database.execute("alter table event drop constraint no_cancel").await;
    let status = shop.app.status(&id).await;
    assert_eq!((status.status(), status.copies.len()), (Status::FailedNotRetryable, 0));

    shop.run("resend --delivery unsent").await.expect_success();
    assert_eq!(shop.app.status(&id).await.status(), Status::Canceled);
    shop.wait_until_idle().await;
    assert_eq!(shop.received_by(&customer(0)), 1);
    shop.app.finish().await;
}

#[tokio::test]
async fn an_email_that_may_have_been_sent_is_listed_as_unknown_and_skipped_whoever_else_got_it() {
    for further in [Further::Nobody, Further::Bcc] {
        let shop = shop().await;
        let id = refused_invoice(&shop, further).await;
        let earlier_attempt = "
            insert into event (message_id, ordinal, at, kind, round, class, scope, duration_us, provider, code, detail)
            select message_id, 0, at, kind, round, 'OUTCOME_UNKNOWN', scope, duration_us, provider, code, detail
            from event where class is not null order by ordinal limit 1";
        shop.app.database.execute(earlier_attempt).await;
        assert_listed(&shop, NOT_ARRIVED, &[]).await;
        assert_listed(&shop, "--result unknown", &[&id]).await;
        assert_eq!(shop.run(RESEND).await.out, "0 will be sent again\n");
        let resent = shop.run("resend --delivery unsent").await;
        assert!(resent.out.starts_with("0 will be sent") && resent.err.contains("may have been sent"), "{resent:#?}");

        let advice = if further == Further::Nobody {
            format!("retry {id} --include-outcome-unknown")
        } else {
            format!("resend {id} --to {}", customer(0))
        };
        shop.run(&advice).await.expect_success();
        shop.wait_until_idle().await;
        assert_eq!(shop.received_by(&customer(0)), 1);
        shop.app.finish().await;
    }
}

#[tokio::test]
#[ignore = "slow"]
async fn a_suppressed_customer_is_not_canceled_for_a_copy_to_the_cc() {
    let shop = shop().await;
    shop.suppress(&customer(0)).await;
    shop.first.set_refusal(Some(GREYLISTED));
    let mut request = invoice(0, Further::Nobody);
    request.email.as_mut().unwrap().cc.push(Mailbox { address: customer(1), name: String::new() });
    let id = shop.app.send(request).await;
    shop.app.wait_for(&id, Status::RequiredResend).await;
    shop.app.database.execute("update pending set give_up_at = now(), due_at = now()").await;
    shop.app.wait_for(&id, Status::FailedRetriesExhausted).await;
    shop.first.set_refusal(None);
    let resent = shop.run("resend --delivery unsent").await;
    assert!(resent.out.starts_with("0 will be sent") && resent.err.contains("retry it"), "{resent:#?}");

    for line in
        [format!("retry {id}"), format!("suppressions remove {}", customer(0)), "resend --delivery unsent".to_owned()]
    {
        shop.run(&line).await.expect_success();
        shop.wait_until_idle().await;
    }
    assert_eq!([shop.received_by(&customer(0)), shop.received_by(&customer(1))], [1, 1]);
    shop.app.finish().await;
}

#[tokio::test]
async fn a_copy_that_is_canceled_while_it_waits_is_no_remedy() {
    let shop = shop().await;
    let id = refused_invoice(&shop, Further::Bcc).await;
    shop.first.set_refusal(Some(super::GREYLISTED));
    shop.run("resend --delivery unsent").await.expect_success();
    let copy = shop.app.status(&id).await.copies.remove(0);
    shop.app.wait_for(&copy, Status::RequiredResend).await;
    shop.run("cancel --status pending").await.expect_success();
    listed(&shop.app, "MESSAGES_FAILED", |problem| problem.summary.contains("partly sent")).await;
    assert!(shop.run("list --delivery unsent --output=json").await.out.contains("PARTLY_SENT"));
    shop.app.finish().await;
}

#[tokio::test]
async fn retention_deletes_the_record_of_a_partly_sent_email_after_three_days() {
    let shop = shop().await;
    refused_invoice(&shop, Further::Bcc).await;
    let mut job = RetentionJob::new(shop.app.database.outbox.clone(), Retention::default());
    for left in [1, 0] {
        shop.app.database.execute("update partly_sent set finished_at = finished_at - interval '2 days'").await;
        Box::pin(job.run_once()).await.unwrap();
        assert_eq!(shop.app.database.count("partly_sent").await, left);
    }
    shop.app.finish().await;
}
