//! What a copy means: its way, for whom it counts, and what it does to the original and to earlier copies.

use postrider_email::delivery::{Bounce, BounceReason, DeliveryEvent, DeliveryEventKind, EventCause};
use postrider_proto::v1::{EmailResult, SendEmailRequest, Status, UnknownOutcomePolicy};
use postrider_test_support::events::reports::{event, record};

use super::{
    ACCESS_DENIED, Further, GREYLISTED, Kind, Shop, customer, invoice,
    not_arrived::{NOT_ARRIVED, PREVIEW, RESEND, assert_listed, bounce, send},
    operator::{refused_invoice, shop},
};

async fn shop_with_backup() -> Shop {
    Box::pin(Shop::start(Kind::Relay, Some(Kind::Postmark), |setup| setup)).await
}

async fn bounced_invoice(shop: &Shop, number: usize, change: impl FnOnce(&mut DeliveryEvent)) -> String {
    let id = send(shop, invoice(number, Further::Nobody)).await;
    let mut bounce = event(id.parse().unwrap(), "first", DeliveryEventKind::Bounced, &customer(number));
    change(&mut bounce.event);
    record(&shop.app.database, vec![bounce]).await;
    id
}

/// Runs the command, and returns the latest copy of the message.
async fn copy_by(shop: &Shop, line: &str, id: &str) -> String {
    shop.run(line).await.expect_success();
    shop.wait_until_idle().await;
    shop.app.status(id).await.copies.pop().unwrap()
}

#[tokio::test]
async fn a_copy_avoids_only_a_provider_that_was_at_fault_or_has_dropped_it_again() {
    let shop = shop_with_backup().await;
    let dropped = bounced_invoice(&shop, 0, |_| {}).await;
    let blocked = bounced_invoice(&shop, 1, |bounce| bounce.cause = Some(EventCause::Ip)).await;
    let preview = shop.run(&format!("{RESEND} --dry-run")).await;
    assert!(preview.out.ends_with(&format!(
        "{}, not through first  Invoice\n  {dropped}  to {}  Invoice\n",
        customer(1),
        customer(0)
    )));
    assert!(preview.err.contains("--not-through"), "{preview:?}");

    let provider = async |id: &str| shop.app.status(id).await.recipients.remove(0).provider;
    let copy = copy_by(&shop, RESEND, &dropped).await;
    assert_eq!(provider(&copy).await, "first");
    assert_eq!(provider(&shop.app.status(&blocked).await.copies[0]).await, "backup");

    bounce(&shop, &copy, &customer(0)).await;
    assert_listed(&shop, NOT_ARRIVED, &[&dropped]).await;
    shop.console.get(PREVIEW).await.assert(200, "not through first");
    assert_eq!(provider(&copy_by(&shop, RESEND, &copy).await).await, "backup");
    shop.app.finish().await;
}

#[tokio::test]
async fn a_person_who_has_complained_is_skipped_with_that_reason() {
    let shop = shop_with_backup().await;
    let id = bounced_invoice(&shop, 0, |bounce| bounce.detail = "Spam Reporting Address".into()).await;
    for page in ["messages".to_owned(), format!("resend?id={id}")] {
        shop.console.get(&page).await.assert(200, "has marked an earlier email as spam");
    }
    assert_eq!(shop.app.database.count("suppression").await, 0);
    bounced_invoice(&shop, 1, |_| {}).await;
    shop.suppress(&customer(1)).await;
    shop.app.database.execute("update suppression set reason = 'COMPLAINT'").await;
    let printed = shop.run(RESEND).await.out;
    assert!(printed.starts_with("0 will") && printed.matches("email as spam").count() == 2, "{printed}");
    assert!(shop.run("resend --delivery bounced").await.out.starts_with("0 will"));
    shop.app.finish().await;
}

#[tokio::test]
async fn a_second_copy_cancels_a_refused_one_even_if_that_may_have_been_sent() {
    for unknown_since in ["null", "now()"] {
        let shop = shop().await;
        let id = refused_invoice(&shop, Further::Nobody).await;
        shop.first.set_refusal(Some(ACCESS_DENIED));
        let refused = copy_by(&shop, &format!("resend {id}"), &id).await;
        shop.app.database.execute(&format!("update pending set unknown_since = {unknown_since}")).await;
        shop.first.set_refusal(None);
        copy_by(&shop, &format!("resend {id}"), &id).await;
        assert_eq!(shop.app.status(&refused).await.status(), Status::Canceled);
        assert_listed(&shop, NOT_ARRIVED, &[]).await;
        shop.app.finish().await;
    }
}

#[tokio::test]
async fn the_preview_advises_no_other_provider_for_a_full_mailbox() {
    let shop = shop_with_backup().await;
    let full = Bounce { permanent: false, reason: BounceReason::MailboxFull };
    bounced_invoice(&shop, 0, |event| event.bounce = Some(full)).await;
    let preview = shop.run(&format!("{RESEND} --dry-run")).await;
    assert!(preview.out.starts_with("1 would") && !preview.err.contains("--not-through"), "{preview:?}");
    assert!(!shop.console.get(PREVIEW).await.text().contains("--not-through"));
    shop.app.finish().await;
}

#[tokio::test]
async fn the_preview_has_the_subjects_of_only_those_emails_that_it_would_copy() {
    let shop = shop().await;
    let mut ids = Vec::new();
    for (number, subject) in ["Invoice", "Reminder", "Your code is 123456"].into_iter().enumerate() {
        let mut request = SendEmailRequest { sensitive: number == 2, ..invoice(number, Further::Nobody) };
        request.email.as_mut().unwrap().subject = subject.into();
        ids.push(send(&shop, request).await);
    }
    shop.report_deliveries(&ids[1]).await;
    let command = shop.run("resend --provider first --dry-run").await;
    assert!(command.out.starts_with("1 would"), "{command:?}");
    for preview in [command.out, shop.console.get("resend-all?provider=first").await.text()] {
        assert!(preview.contains("Invoice"), "{preview}");
        assert!(!preview.contains("Reminder") && !preview.contains("Your code"), "{preview}");
    }
    shop.app.finish().await;
}

#[tokio::test]
async fn the_preview_names_a_later_delivered_email_with_the_same_subject() {
    let shop = shop().await;
    let mut bounced = Vec::new();
    let mut later = Vec::new();
    for (number, subject) in ["Invoice", "Invoice 2"].into_iter().enumerate() {
        bounced.push(bounced_invoice(&shop, number, |_| {}).await);
        let mut again = SendEmailRequest { idempotency_key: String::new(), ..invoice(number, Further::Nobody) };
        again.email.as_mut().unwrap().subject = subject.into();
        later.push(send(&shop, again).await);
        shop.report_deliveries(&later[number]).await;
    }
    for preview in [shop.run(&format!("{RESEND} --dry-run")).await.out, shop.console.get(PREVIEW).await.body] {
        assert!(preview.contains(&later[0]) && !preview.contains(&later[1]), "{preview}");
    }
    for (number, is_warned) in [(0, true), (1, false)] {
        let id = &bounced[number];
        let command = shop.run(&format!("resend {id} --dry-run")).await.err;
        for preview in [command, shop.console.get(&format!("resend?id={id}")).await.body] {
            assert_eq!(preview.contains("later email with this subject was delivered"), is_warned, "{preview}");
            assert_eq!(preview.contains(&later[number]), is_warned, "{preview}");
        }
    }
    assert!(shop.run(RESEND).await.out.starts_with("2 will"));
    shop.app.finish().await;
}

#[tokio::test]
async fn a_copy_for_nobody_leaves_the_customer_in_the_list() {
    let shop = shop().await;
    let id = bounced_invoice(&shop, 0, |_| {}).await;
    let form = shop.console.get(&format!("resend?id={id}")).await;
    form.assert(200, &format!("counts for Choose, if you enter an address {}", customer(0)));
    let fields = format!("{}&to=support@shop.example&counts_for=nobody", form.hidden_fields());
    assert_eq!(shop.console.post("resend", &fields).await.status, 303);
    let resend = format!("resend {id} --to support@shop.example");
    assert!(shop.run(&format!("{resend} --extra")).await.out.contains("counts for    nobody"));
    shop.wait_until_idle().await;
    let extra = shop.app.status(&id).await.copies.remove(0);
    let passed_on = shop.run(&format!("resend {extra} --extra --to {}", customer(0))).await;
    assert!(passed_on.err.contains(&format!("send {id} again")), "{passed_on:?}");
    assert_listed(&shop, NOT_ARRIVED, &[&id]).await;
    let corrected = shop.run(&format!("{resend} --in-place-of {}", customer(0))).await;
    assert!(corrected.out.contains(&format!("counts for    {}", customer(0))));
    assert_listed(&shop, NOT_ARRIVED, &[]).await;
    shop.app.finish().await;
}

#[tokio::test]
async fn whoever_sends_to_another_address_says_for_whom_it_counts() {
    for fault in ["status:503", "status:500"] {
        let shop = Box::pin(Shop::start(Kind::Gateway, None, |setup| setup.set("retry.max_rounds", 1))).await;
        shop.first.set_fault(fault);
        let id = shop.app.send(invoice(0, Further::Nobody)).await;
        shop.app.wait_for(&id, Status::FailedRetriesExhausted).await;
        shop.first.set_fault("none");
        let form = shop.console.get(&format!("resend?id={id}")).await;
        assert!(!form.body.contains(" selected"), "{fault}");
        let fields = format!("{}&to=ada@example.org&counts_for=", form.hidden_fields());
        shop.console.post("resend", &fields).await.assert(400, "needs a choice");
        let refused = shop.run(&format!("resend {id} --to ada@example.org")).await;
        assert!(
            refused.code != 0 && refused.err.contains("--in-place-of") && refused.err.contains("--extra"),
            "{refused:?}"
        );
        assert!(shop.app.status(&id).await.copies.is_empty());

        shop.run(&format!("resend {id} --to ada@example.org --in-place-of {}", customer(0))).await.expect_success();
        shop.wait_until_idle().await;
        shop.run(RESEND).await;
        shop.wait_until_idle().await;
        let first = shop.app.status(&id).await;
        assert_eq!((first.status(), first.result()), (Status::Canceled, EmailResult::Sent), "{fault}");
        assert_eq!(shop.received_by(&customer(0)), 0, "{fault}");
        shop.app.finish().await;
    }
}

#[tokio::test]
async fn the_bounce_of_an_extra_copy_changes_nothing_for_the_customer() {
    let shop = shop().await;
    let id = shop.app.send(invoice(0, Further::Nobody)).await;
    shop.wait_until_idle().await;
    let accountant = customer(1);
    shop.first.set_refusal(Some(super::UNKNOWN_USER));
    shop.run(&format!("resend {id} --to {accountant} --extra")).await.expect_success();
    shop.wait_until_idle().await;

    assert_eq!(shop.app.status(&id).await.result(), EmailResult::Sent);
    let next = shop.run(&format!("resend {id} --dry-run")).await;
    assert!(next.out.contains(&customer(0)) && !next.out.contains(&accountant), "{next:?}");
    shop.app.finish().await;
}

#[tokio::test]
async fn an_unknown_email_needs_no_action_once_it_has_a_copy() {
    let shop = Box::pin(Shop::start(Kind::Gateway, None, |setup| setup)).await;
    shop.first.set_fault("drop");
    let unknown_outcome_policy = UnknownOutcomePolicy::Hold.into();
    let id = shop.app.send(SendEmailRequest { unknown_outcome_policy, ..invoice(0, Further::Nobody) }).await;
    shop.app.wait_for(&id, Status::FailedOutcomeUnknown).await;
    shop.first.set_fault("none");
    let assert_shown = async |id: &str, result: EmailResult| {
        let status = shop.app.status(id).await;
        let needs_action = status.copies.is_empty();
        assert_eq!((status.result(), status.waiting_for.is_empty()), (result, !needs_action));
        let page = shop.console.get(&format!("message?id={id}")).await.text();
        assert_eq!(page.contains("Retry…"), needs_action, "{page}");
        for text in [page, shop.run(&format!("show {id}")).await.out] {
            assert_eq!(text.contains("manual action"), needs_action, "{text}");
        }
    };
    assert_shown(&id, EmailResult::Unknown).await;
    shop.console.get(&format!("resend?id={id}")).await.assert(200, "The email may arrive twice");

    let copy = copy_by(&shop, &format!("resend {id}"), &id).await;
    assert_shown(&id, EmailResult::Sent).await;
    bounce(&shop, &copy, &customer(0)).await;
    assert_shown(&id, EmailResult::Unknown).await;
    let copy = copy_by(&shop, &format!("resend {id}"), &id).await;
    shop.report_deliveries(&copy).await;
    assert_shown(&id, EmailResult::Delivered).await;
    shop.app.finish().await;
}

#[tokio::test]
async fn a_resend_keeps_the_fate_of_a_failed_email() {
    let shop = Box::pin(Shop::start(Kind::Relay, None, |setup| setup.set("retry.max_rounds", 1))).await;
    for (number, refusal, fate) in [(0, ACCESS_DENIED, "REJECTED"), (1, GREYLISTED, "FAILED_RETRIES_EXHAUSTED")] {
        shop.first.set_refusal(Some(refusal));
        let id = send(&shop, invoice(number, Further::Nobody)).await;
        assert_eq!(shop.app.status(&id).await.fate, fate);
        copy_by(&shop, &format!("resend {id}"), &id).await;
        let status = shop.app.status(&id).await;
        assert_eq!((status.status(), status.fate.as_str()), (Status::Canceled, fate));
    }
    shop.app.finish().await;
}

#[tokio::test]
async fn an_export_has_the_key_of_the_original_and_warns_if_retention_cuts_its_period() {
    let shop = shop().await;
    let mut request = SendEmailRequest { idempotency_key: "invoice-7".into(), ..invoice(0, Further::Nobody) };
    request.email.as_mut().unwrap().document_type = "INVOICE".into();
    let id = send(&shop, request).await;
    let copy = copy_by(&shop, &format!("resend {id}"), &id).await;
    copy_by(&shop, &format!("resend {copy}"), &copy).await;
    for (since, is_cut) in [("7d", false), ("11d", true)] {
        let export = shop.run(&format!("list --document-type invoice --since {since} --output csv")).await;
        let keys = Vec::from_iter(export.expect_success().lines().filter_map(|row| row.rsplit(',').nth(8)));
        assert_eq!(keys, ["original_idempotency_key", "invoice-7", "invoice-7", ""]);
        assert_eq!(export.err.contains("may be missing"), is_cut, "{export:?}");
    }
    shop.console.get("messages?accepted_after=2020-01-01").await.assert(200, "may be missing");
    shop.app.finish().await;
}
