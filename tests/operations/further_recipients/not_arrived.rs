//! The list "Not arrived", sending it again, and the filters by arrival and by sender.

use postrider_email::delivery::DeliveryEventKind;
use postrider_proto::v1::{
    ListMessagesRequest, Mailbox, MessageFilter, SendEmailRequest, Status,
    operator_service_client::OperatorServiceClient,
};
use postrider_test_support::{
    caller::until,
    events::reports::{event, record},
};
use serde_json::{Value, json};

use super::{
    ACCESS_DENIED, ARCHIVE, Further, GREYLISTED, Shop, customer, invoice,
    operator::{deferred, refused_invoice, shop},
};

pub(super) const NOT_ARRIVED: &str = "--delivery not-arrived";
pub(super) const RESEND: &str = "resend --delivery not-arrived";
pub(super) const PREVIEW: &str = "resend-all?delivery=NOT_ARRIVED";

/// Asserts the IDs that `postrider list` prints, newest first.
pub(super) async fn assert_listed(shop: &Shop, options: &str, expected: &[&str]) {
    let list = shop.run(&format!("list --output=json {options}")).await;
    let rows: Vec<Value> = list.expect_success().lines().map(|line| serde_json::from_str(line).unwrap()).collect();
    let ids: Vec<&str> = rows.iter().map(|row| row["message_id"].as_str().unwrap()).collect();
    assert_eq!(ids, expected, "{options}");
}

pub(super) async fn send(shop: &Shop, request: SendEmailRequest) -> String {
    let id = shop.app.send(request).await;
    shop.wait_until_idle().await;
    id
}

/// Reports a bounce that leaves the address off the suppression list.
pub(super) async fn bounce(shop: &Shop, id: &str, address: &str) {
    record(&shop.app.database, vec![event(id.parse().unwrap(), "first", DeliveryEventKind::Bounced, address)]).await;
    shop.app.database.execute("delete from suppression").await;
}

/// Checks that the email is the only one that is listed, and that a bulk resend brings it to the customer once.
async fn resend_once(shop: Shop, id: &str) {
    assert_listed(&shop, NOT_ARRIVED, &[id]).await;
    assert!(shop.run(RESEND).await.out.starts_with("1 will be sent again"));
    shop.wait_until_idle().await;
    assert_eq!(shop.received_by(&customer(0)), 1);
    assert_listed(&shop, NOT_ARRIVED, &[]).await;
    shop.app.finish().await;
}

/// Checks the reason for the one skipped recipient, and that the console's link leads to a form. Then runs the printed
/// commands, after which the customer must have the invoice once.
async fn take_step(shop: Shop, id: &str, reason: &str) {
    let preview = shop.console.get(PREVIEW).await;
    assert!(preview.text().to_lowercase().contains(reason), "{}", preview.text());
    assert!(preview.body.contains(&format!("message?id={id}")));
    let (_, link) = preview.body.split_once(r#"data-label="What to do"><a href=""#).unwrap();
    let form = shop.console.get(&link.split('"').next().unwrap().replace("&amp;", "&")).await;
    assert!(form.status == 200 && form.hidden_fields().contains(id), "{}", form.text());

    let printed = shop.run(RESEND).await.out;
    let start = format!("0 will be sent again\nskipped:\n  {id}  to {}: {reason}", customer(0));
    assert!(printed.starts_with(&start), "{printed}");
    for command in printed.split("postrider ").skip(1) {
        shop.run(command.trim_end_matches([' ', '&', '\n'])).await.expect_success();
    }
    shop.wait_until_idle().await;
    assert_eq!(shop.received_by(&customer(0)), 1);
    // A canceled copy stays what it is.
    assert_listed(&shop, "--delivery not-arrived --status queued,failed,expired,sent", &[]).await;
    assert_ne!(shop.app.status(id).await.result(), postrider_proto::v1::EmailResult::NotArrived);
    shop.app.finish().await;
}

#[tokio::test]
async fn unsent_and_bounced_emails_are_one_list_until_copies_replace_them() {
    let shop = shop().await;
    let unsent = refused_invoice(&shop, Further::Bcc).await;
    let bounced = send(&shop, invoice(1, Further::Bcc)).await;
    let unreported = send(&shop, invoice(2, Further::Bcc)).await;
    let arrived = send(&shop, invoice(3, Further::Bcc)).await;
    bounce(&shop, &bounced, &customer(1)).await;
    shop.report_deliveries(&arrived).await;
    for id in [&unsent, &bounced, &unreported] {
        shop.report_delivery(id, "first", ARCHIVE).await;
    }
    for (options, expected) in [
        ("not-arrived", vec![&*bounced, &unsent]),
        ("not-arrived --provider first", vec![&bounced, &unsent]),
        ("not-arrived --provider backup", vec![]),
        ("not-arrived --outcome accepted", vec![&bounced]),
        ("not-arrived --recipient archive@shop.example", vec![]),
        ("arrived", vec![&arrived]),
        ("arrived --recipient-domain shop.example", vec![&arrived]),
        ("arrived --recipient-domain other.example", vec![]),
        ("arrived --recipient archive@shop.example", vec![&arrived, &unreported, &bounced, &unsent]),
        ("delivered", vec![&arrived, &unreported, &unsent]),
        ("unsent", vec![&unsent]),
    ] {
        assert_listed(&shop, &format!("--delivery {options}"), &expected).await;
    }
    until("the overview counts them", || async { shop.console.get("").await.text().contains(" 2 not arrived") }).await;
    let tabs = shop.console.get("messages").await.body;
    assert!(
        tabs.contains(r#"=NOT_ARRIVED&amp;canceled=EXCLUDED">Not arrived"#)
            && tabs.contains(r#"=DELIVERED">Delivered"#),
        "{tabs}"
    );

    let planned = shop.run(&format!("{RESEND} --dry-run")).await.out;
    assert_eq!(
        planned,
        format!(
            "2 would be sent again\n  {bounced}  to {}  Invoice\n  {unsent}  to {}  Invoice\n",
            customer(1),
            customer(0)
        )
    );
    let preview = shop.console.get(PREVIEW).await;
    preview.assert(200, &format!("Will be sent Subject To Invoice {}", customer(1)));
    shop.console.post("resend-all", &preview.hidden_fields()).await.assert(200, "Sent 2 emails again");
    shop.wait_until_idle().await;
    assert_eq!([&customer(0), &customer(1), ARCHIVE].map(|address| shop.received_by(address)), [1, 2, 4]);
    assert_listed(&shop, NOT_ARRIVED, &[]).await;
    assert_listed(&shop, "--delivery bounced", &[&bounced]).await;
    shop.app.finish().await;
}

#[tokio::test]
async fn a_canceled_email_has_a_step() {
    let shop = shop().await;
    let id = deferred(&shop).await;
    shop.run("cancel --all").await.expect_success();
    Box::pin(take_step(shop, &id, "it was canceled")).await;
}

#[tokio::test]
#[ignore = "slow"]
async fn an_expired_email_has_a_step() {
    let shop = shop().await;
    let id = deferred(&shop).await;
    shop.app.database.execute("update pending set expire_at = now(), due_at = now()").await;
    shop.wait_until_idle().await;
    Box::pin(take_step(shop, &id, "it has expired")).await;
}

#[tokio::test]
async fn a_suppressed_recipient_has_a_step_although_another_gets_a_copy() {
    let shop = shop().await;
    let id = refused_invoice(&shop, Further::Bcc).await;
    bounce(&shop, &id, ARCHIVE).await;
    shop.suppress(&customer(0)).await;
    let reason = "the recipient is on the suppression list";
    let result: Value = serde_json::from_str(&shop.run(&format!("{RESEND} --output=json")).await.out).unwrap();
    assert_eq!(
        result["resent_recipients"],
        json!([{"message_id": id, "address": ARCHIVE, "subject": null, "not_through": null, "later_message_id": null}])
    );
    let skipped = json!({
        "message_id": id, "address": customer(0), "reason": reason, "step": "UNSUPPRESS_AND_RESEND",
        "not_through": null, "later_message_id": null,
    });
    assert_eq!(result["skipped_recipients"], json!([skipped]));
    Box::pin(take_step(shop, &id, reason)).await;
}

#[tokio::test]
async fn an_email_is_sent_again_after_a_canceled_copy_and_a_failed_one() {
    let shop = shop().await;
    let first = refused_invoice(&shop, Further::Bcc).await;
    shop.first.set_refusal(Some(ACCESS_DENIED));
    for line in [RESEND, "cancel --status failed", &format!("{RESEND} --status canceled,sent")] {
        shop.run(line).await.expect_success();
        shop.wait_until_idle().await;
    }
    shop.first.set_refusal(None);
    assert_eq!(shop.app.database.count("copy_link").await, 2);
    Box::pin(resend_once(shop, &first)).await;
}

#[tokio::test]
#[ignore = "slow"]
async fn canceling_the_failed_copy_of_a_copy_keeps_a_bulk_resend_from_sending_the_email() {
    for further in [Further::Nobody, Further::Bcc] {
        let shop = shop().await;
        let first = refused_invoice(&shop, further).await;
        shop.first.set_refusal(Some(ACCESS_DENIED));
        shop.run(RESEND).await.expect_success();
        shop.wait_until_idle().await;
        let copy = shop.app.status(&first).await.copies.remove(0);
        shop.run(&format!("resend {copy}")).await.expect_success();
        shop.wait_until_idle().await;
        assert_listed(&shop, NOT_ARRIVED, &[&first]).await;

        shop.run("cancel --status failed").await.expect_success();
        shop.first.set_refusal(None);
        let resent = shop.run(RESEND).await;
        assert!(resent.out.starts_with("0 will be sent again") && resent.out.contains("canceled"), "{resent:?}");
        shop.wait_until_idle().await;
        assert_eq!(shop.received_by(&customer(0)), 0);
        shop.app.finish().await;
    }
}

#[tokio::test]
async fn a_failed_sensitive_email_has_a_step() {
    let shop = shop().await;
    shop.suppress(&customer(0)).await;
    let id = send(&shop, SendEmailRequest { sensitive: true, ..invoice(0, Further::Nobody) }).await;
    Box::pin(take_step(shop, &id, "it is marked as sensitive")).await;
}

#[tokio::test]
async fn only_the_application_can_replace_a_canceled_sensitive_email() {
    let shop = shop().await;
    shop.first.set_refusal(Some(GREYLISTED));
    let id = shop.app.send(SendEmailRequest { sensitive: true, ..invoice(0, Further::Nobody) }).await;
    shop.app.wait_for(&id, Status::RequiredResend).await;
    shop.run(&format!("cancel {id}")).await.expect_success();
    shop.console.get(PREVIEW).await.assert(200, "Have the application send another email.");
    assert!(shop.run(RESEND).await.out.ends_with("    have the application send another email\n"));
    shop.app.finish().await;
}

fn invoice_from(number: usize, sender: &str, subject: &str) -> SendEmailRequest {
    let mut request = invoice(number, Further::Nobody);
    let email = request.email.as_mut().unwrap();
    email.from = Some(Mailbox { address: sender.into(), name: String::new() });
    email.subject = subject.into();
    request
}

#[tokio::test]
async fn the_sender_selects_emails_for_lists_and_actions() {
    let shop = shop().await;
    let mut ids = Vec::new();
    for (number, sender) in ["Billing@shop.example", "news@shop.example", "billing@eu.shop.example"].iter().enumerate()
    {
        shop.suppress(&customer(number)).await;
        ids.push(send(&shop, invoice_from(number, sender, "Invoice")).await);
    }
    assert_listed(&shop, "--sender billing@SHOP.example", &[&ids[0]]).await;
    assert_listed(&shop, "--sender Shop.example", &[&ids[1], &ids[0]]).await;
    assert_listed(&shop, "--sender @eu.shop.example", &[&ids[2]]).await;
    let search = shop.console.get("messages?search=news@shop.example").await;
    assert!(search.body.contains(r#"href="messages?sender=news%40shop.example""#), "{}", search.body);

    let question = shop.console.get("cancel?all=1&sender=news@shop.example").await;
    question.assert(200, "Cancel 1 message");
    shop.console.post("cancel", &question.hidden_fields()).await;
    shop.app.wait_for(&ids[1], Status::Canceled).await;
    assert_listed(&shop, "--status failed", &[&ids[2], &ids[0]]).await;
    assert_eq!(shop.app.database.count("audit_log where terms = 'sender news@shop.example'").await, 1);

    shop.console.get("messages?sender=billing@").await.assert(400, "is neither an address such as");
    assert!(shop.run("list --delivery lost").await.err.contains("UNSENT, NOT_ARRIVED, ARRIVED"));
    let filter = Some(MessageFilter { delivery: 77, ..Default::default() });
    let request = ListMessagesRequest { filter, ..Default::default() };
    let error = OperatorServiceClient::new(shop.app.channel()).list_messages(request).await.unwrap_err();
    assert!(error.message().contains("knows DELIVERY_FILTER_DELIVERED, "), "{error}");
    shop.app.finish().await;
}

#[tokio::test]
async fn the_list_counts_the_refused_emails_that_were_not_accepted_later() {
    let shop = shop().await;
    let requests = [
        invoice_from(0, "billing@shop.example", "Invoice für Mai"),
        invoice_from(1, "news@shop.example", "News"),
        invoice_from(2, "billing@shop.example", "Invoice für Juni"),
    ];
    for request in requests.clone() {
        shop.app.try_send(SendEmailRequest { priority: 77, ..request }).await.unwrap_err();
    }
    until("they are recorded", || async { shop.app.database.count("refused_email").await == 3 }).await;
    send(&shop, requests[2].clone()).await;

    for (name, value, count) in [
        ("sender", "shop.example", "2 refused emails"),
        ("sender", "news@shop.example", "1 refused email"),
        ("subject", "INVOICE", "1 refused email"),
    ] {
        let page = shop.console.get(&format!("messages?delivery=NOT_ARRIVED&{name}={value}")).await;
        page.assert(200, &format!("Not in this list: {count}"));
        assert!(page.body.contains(&format!("href=\"refused?delivery=NOT_ARRIVED&amp;{name}=")));
        let list = shop.run(&format!("list {NOT_ARRIVED} --{name} {value}")).await;
        assert!(list.err.contains(&format!("not in this list: {count};")), "{list:?}");
    }
    shop.console.get("refused?delivery=NOT_ARRIVED&subject=invoice").await.assert(200, "Invoice für Mai");
    let refused = shop.run(&format!("list {NOT_ARRIVED} --subject FÜR --refused --output=json --limit 1")).await;
    assert_eq!(serde_json::from_str::<Value>(&refused.out).unwrap()["subject"], "Invoice für Mai");
    shop.app.finish().await;
}
