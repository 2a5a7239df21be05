//! The result of an invoice: the same answer for its caller, on the command line and in the console.

use std::{slice, time::Duration};

use postrider_email::{
    delivery::{DeliveryEventKind, EventCause},
    message::RecipientIndex,
};
use postrider_proto::v1::{
    BatchGetStatusRequest, EmailResult, Mailbox, SendEmailRequest, Status, email_service_client::EmailServiceClient,
};
use postrider_store::ResendingClients;
use postrider_test_support::{
    events::reports::{event, record},
    process::Process,
    setup::Setup,
};
use serde_json::{Value, json};

use super::{
    ARCHIVE, Further, Shop, customer, invoice,
    not_arrived::{RESEND, bounce, send},
    operator::{refused_invoice, shop},
};

const RIGHT: &str = "right@corrected.example";

/// Asserts the result in each call that has one.
async fn assert_result(shop: &Shop, id: &str, expected: EmailResult) {
    let status = shop.app.status(id).await;
    let request = BatchGetStatusRequest { message_ids: vec![id.to_owned()] };
    let batch = EmailServiceClient::new(shop.app.channel()).batch_get_status(request).await.unwrap().into_inner();
    assert_eq!(status.result(), expected, "{status:#?}");
    assert_eq!(batch.messages, slice::from_ref(&status));
    assert_eq!(shop.app.watch(id).await, [status]);
    // A cancellation would end the wait for a copy.
    if expected != EmailResult::Pending {
        assert_eq!(shop.app.cancel(id).await.result(), expected);
    }
}

/// Sends a copy, and returns its ID.
async fn resend(shop: &Shop, id: &str, options: &str) -> String {
    shop.run(format!("resend {id} {options}").trim_end()).await.expect_success();
    shop.wait_until_idle().await;
    shop.app.status(id).await.copies.pop().unwrap()
}

async fn page(shop: &Shop, id: &str) -> String {
    shop.console.get(&format!("message?id={id}")).await.text()
}

#[tokio::test]
async fn the_archive_does_not_decide() {
    let shop = shop().await;
    let bounced = send(&shop, invoice(0, Further::Bcc)).await;
    assert_result(&shop, &bounced, EmailResult::Sent).await;
    shop.report_delivery(&bounced, "first", ARCHIVE).await;
    assert_eq!(shop.badge(&format!("address?address={ARCHIVE}")).await, "Delivered");
    assert_eq!(shop.badge("messages").await, "Sent");
    bounce(&shop, &bounced, &customer(0)).await;
    assert_result(&shop, &bounced, EmailResult::NotArrived).await;
    assert_eq!(shop.last_event(&bounced).await, "bounced");

    let delivered = send(&shop, invoice(1, Further::Bcc)).await;
    bounce(&shop, &delivered, ARCHIVE).await;
    assert_result(&shop, &delivered, EmailResult::Sent).await;
    assert_eq!(shop.last_event(&delivered).await, "sent");
    shop.report_delivery(&delivered, "first", &customer(1)).await;
    assert_result(&shop, &delivered, EmailResult::Delivered).await;
    assert_eq!(shop.app.status(&delivered).await.recipients[1].result(), EmailResult::NotArrived);
    assert_eq!(shop.last_event(&delivered).await, "delivered");

    shop.suppress(&customer(2)).await;
    let suppressed = send(&shop, invoice(2, Further::Bcc)).await;
    assert_result(&shop, &suppressed, EmailResult::NotArrived).await;
    let text = page(&shop, &suppressed).await;
    let banner = format!("Not arrived The address was on the suppression list (recipient {}).", customer(2));
    assert!(text.contains(&banner), "{text}");
    assert_eq!(shop.last_event(&suppressed).await, "suppressed");
    shop.app.finish().await;
}

#[tokio::test]
async fn the_page_has_the_short_id_as_its_title_and_the_recipients_above_the_email() {
    let shop = shop().await;
    let id = send(&shop, invoice(0, Further::Bcc)).await;
    let page = shop.console.get(&format!("message?id={id}")).await.body;
    assert!(page.contains(&format!("<title>Message …{} · Postrider</title>", &id[24..])), "{page}");
    let position = |part: &str| page.find(&format!(r#"id="{part}""#)).expect(part);
    assert!(position("recipients") < position("email"), "{page}");
    shop.app.finish().await;
}

#[tokio::test]
async fn a_row_has_the_result_of_the_recipients_that_its_list_selects() {
    let shop = shop().await;
    let mut request = invoice(0, Further::Nobody);
    let archive = "invoices@shop.example";
    request.email.as_mut().unwrap().bcc.push(Mailbox { address: archive.into(), name: "Ledger".into() });
    let id = send(&shop, request).await;
    shop.report_delivery(&id, "first", &customer(0)).await;
    bounce(&shop, &id, archive).await;
    for (query, badge) in [
        ("", "Delivered"),
        ("search=invoice", "Delivered"),
        ("search=ledger+invoice", "Not arrived"),
        ("search=invoices@shop.example", "Not arrived"),
        ("recipient_domain=shop.example", "Not arrived"),
        ("delivery=BOUNCED", "Not arrived"),
        ("delivery=NOT_ARRIVED", "Not arrived"),
    ] {
        assert_eq!(shop.badge(&format!("messages?{query}")).await, badge, "{query}");
    }
    shop.app.finish().await;
}

#[tokio::test]
async fn the_reason_names_the_address_that_it_is_about() {
    let shop = shop().await;
    let id = send(&shop, invoice_for_two(false)).await;
    shop.report_delivery(&id, "first", &customer(0)).await;
    bounce(&shop, &id, &customer(1)).await;
    let banner = |address: &str| format!("Not arrived The receiving server did not take it (recipient {address}).");
    assert!(page(&shop, &id).await.contains(&banner(&customer(1))));

    let copy = resend(&shop, &id, &format!("--to {RIGHT} --in-place-of {}", customer(1))).await;
    bounce(&shop, &copy, RIGHT).await;
    assert!(page(&shop, &id).await.contains(&banner(RIGHT)));
    let row = format!("{} and 2 more The receiving server did not take it (recipient {RIGHT})", customer(1));
    shop.console.get("messages?result=NOT_ARRIVED").await.assert(200, &row);
    shop.app.finish().await;
}

#[tokio::test]
async fn a_copy_to_the_corrected_address_decides_while_it_is_kept() {
    let shop = shop().await;
    let id = send(&shop, invoice(0, Further::Bcc)).await;
    bounce(&shop, &id, &customer(0)).await;
    let copy = resend(&shop, &id, &format!("--to {RIGHT} --in-place-of {}", customer(0))).await;
    shop.report_delivery(&copy, "first", RIGHT).await;
    assert_result(&shop, &id, EmailResult::Delivered).await;

    let printed = shop.run(&format!("status {id}")).await.out;
    let lines = format!("{id}  DELIVERED\n  decided by    copy {copy} to {RIGHT}\n");
    assert!(printed.starts_with(&lines), "{printed}");
    assert!(printed.contains(&format!("DELIVERED  sent again to {RIGHT}")), "{printed}");
    let status: Value = serde_json::from_str(&shop.run(&format!("status {id} --output=json")).await.out).unwrap();
    let deciding = json!({"message_id": copy, "address": RIGHT, "fate": "DELIVERED"});
    assert_eq!((&status["result"], &status["recipients"][0]["deciding_copy"]), (&json!("DELIVERED"), &deciding));
    assert_eq!(status["recipients"][1]["deciding_copy"], Value::Null);
    let text = page(&shop, &id).await;
    assert!(text.contains("The email has arrived.") && text.contains(RIGHT), "{text}");
    let row = format!("{} and 1 more Address corrected to {RIGHT}", customer(0));
    shop.console.get("messages?result=DELIVERED").await.assert(200, &row);
    let of_try =
        format!("{} and 1 more The receiving server did not take it; address corrected to {RIGHT}", customer(0));
    shop.console.get("messages").await.assert(200, &of_try);
    let form = shop.console.get(&format!("resend?id={id}")).await;
    form.assert(200, &format!("{}, corrected to {RIGHT} Delivered", customer(0)));
    form.assert(200, &format!("The email may arrive twice: {RIGHT}"));
    let table = shop.run("list").await.out;
    assert!(table.contains(&format!("address corrected to {RIGHT}")), "{table}");

    // Retention removes the message first, and its key later.
    let uncount = format!("insert into tally (day, status, n) values (day_of('{copy}'::uuid), 'SUCCESS_SENT', -1)");
    shop.app.database.execute(&uncount).await;
    for rows in [format!("message where id = '{copy}'"), format!("idempotency where message_id = '{copy}'")] {
        shop.app.database.execute(&format!("delete from {rows}")).await;
        assert_result(&shop, &id, EmailResult::Unknown).await;
    }
    shop.app.finish().await;
}

#[tokio::test]
async fn a_refused_invoice_is_sent_by_a_copy_to_the_customer_but_not_by_an_extra_one() {
    let shop = shop().await;
    let id = refused_invoice(&shop, Further::Nobody).await;
    resend(&shop, &id, "--to support@shop.example --extra").await;
    assert_eq!(shop.app.status(&id).await.result(), EmailResult::NotArrived);
    let printed = shop.run(&format!("status {id}")).await.out;
    assert!(!printed.contains("sent again") && !printed.contains("support@shop.example"), "{printed}");
    for text in [page(&shop, &id).await, shop.console.get(&format!("resend?id={id}")).await.text()] {
        assert!(text.contains("support@shop.example, an extra copy"), "{text}");
    }
    let preview = shop.run(&format!("resend {id} --dry-run")).await;
    assert!(!format!("{preview:?}").contains("sent again before"), "{preview:?}");

    let copy = resend(&shop, &id, "").await;
    assert_result(&shop, &id, EmailResult::Sent).await;
    let status = shop.app.status(&id).await;
    assert_eq!(status.status(), Status::Canceled);
    assert_eq!(shop.last_event(&id).await, "sent");
    assert_eq!(status.recipients[0].deciding_copy.as_ref().unwrap().message_id, copy);
    assert!(page(&shop, &id).await.contains("Sent A provider has accepted the email"));
    let text = shop.run(&format!("show {id}")).await.out;
    assert!(text.contains("Not sent: no provider would take it (554 ") && !text.contains("Canceled before"), "{text}");
    shop.console.get(&format!("resend?id={id}")).await.assert(200, "It was already sent again");
    shop.app.finish().await;
}

#[tokio::test]
async fn a_blocked_invoice_is_pending_while_it_may_get_an_automatic_copy() {
    let shop = shop().await;
    let id = send(&shop, invoice(0, Further::Nobody)).await;
    let mut blocked = event(id.parse().unwrap(), "first", DeliveryEventKind::Bounced, &customer(0));
    blocked.event.cause = Some(EventCause::Ip);
    let events = &shop.app.database.store.events;
    let everybody = ResendingClients { resends_by_default: true, exceptions: Vec::new() };
    events.claim_resend_run(Duration::from_hours(1), &everybody).await.unwrap();
    record(&shop.app.database, vec![blocked]).await;
    assert_result(&shop, &id, EmailResult::Pending).await;
    events.queue_blocked(&everybody).await.unwrap();
    assert_result(&shop, &id, EmailResult::Pending).await;
    events.dequeue_blocked(id.parse().unwrap(), &[RecipientIndex(0)], None).await.unwrap();
    assert_result(&shop, &id, EmailResult::NotArrived).await;
    shop.app.finish().await;
}

#[tokio::test]
async fn a_blocked_invoice_that_gets_no_automatic_copy_has_not_arrived_immediately() {
    let shop = shop().await;
    let database = &shop.app.database;
    let other_process = Process::start(database, &Setup::new().set("process.roles", vec!["api"])).await;
    for (number, (sensitive, client)) in [(true, "default"), (false, "another")].into_iter().enumerate() {
        let id = send(&shop, SendEmailRequest { sensitive, ..invoice(number, Further::Nobody) }).await;
        let clients = ResendingClients { resends_by_default: false, exceptions: vec![client] };
        database.execute("delete from resend_cursor").await;
        database.store.events.claim_resend_run(Duration::from_hours(1), &clients).await.unwrap();
        let mut blocked = event(id.parse().unwrap(), "first", DeliveryEventKind::Bounced, &customer(number));
        blocked.event.cause = Some(EventCause::Ip);
        record(database, vec![blocked]).await;
        assert_eq!(other_process.status(&id).await.result(), EmailResult::NotArrived, "{client}");
    }
    other_process.finish().await;
    shop.app.finish().await;
}

#[tokio::test]
async fn a_resend_skips_a_recipient_whose_bounce_is_disputed_unless_it_is_asked_for() {
    let shop = shop().await;
    let id = send(&shop, invoice(0, Further::Bcc)).await;
    shop.report_delivery(&id, "first", &customer(0)).await;
    let mut out_of_office = event(id.parse().unwrap(), "first", DeliveryEventKind::Bounced, &customer(0));
    out_of_office.event.bounce.as_mut().unwrap().permanent = false;
    record(&shop.app.database, vec![out_of_office]).await;
    bounce(&shop, &id, ARCHIVE).await;
    shop.suppress(ARCHIVE).await;

    let printed = shop.run(RESEND).await.out;
    let suppressed = format!("to {ARCHIVE}: the recipient is on the suppression list\n");
    assert!(
        printed.starts_with("0 will") && !printed.contains(&customer(0)) && printed.contains(&suppressed),
        "{printed}"
    );
    let bounced = shop.run(&format!("resend --delivery bounced --recipient {}", customer(0))).await;
    let disputed = "it may have arrived: it was reported both as delivered and as bounced";
    assert!(bounced.out.starts_with("0 will") && bounced.err.contains(disputed), "{bounced:?}");
    assert!(shop.run("resend --result unknown").await.out.starts_with("1 will be sent again"));
    shop.app.finish().await;
}

#[tokio::test]
async fn a_cancellation_says_that_a_copy_may_have_been_sent() {
    let shop = shop().await;
    let id = refused_invoice(&shop, Further::Nobody).await;
    let other_process = Process::start(&shop.app.database, &Setup::new().set("process.roles", vec!["api"])).await;
    assert!(!other_process.cancel(&id).await.may_have_been_sent);

    let copy = resend(&shop, &id, "").await;
    let answer = other_process.cancel(&id).await;
    assert_eq!((answer.status(), answer.may_have_been_sent), (Status::Canceled, true));
    assert!(shop.run(&format!("cancel {id}")).await.expect_success().contains("CANCELED  it may still arrive"));

    bounce(&shop, &copy, &customer(0)).await;
    assert!(!other_process.cancel(&id).await.may_have_been_sent);
    other_process.finish().await;
    shop.app.finish().await;
}

/// An invoice with two addresses in To, whose body is large enough to be packed if `is_packed`.
fn invoice_for_two(is_packed: bool) -> SendEmailRequest {
    let mut request = SendEmailRequest { idempotency_key: String::new(), ..invoice(0, Further::Bcc) };
    let email = request.email.as_mut().unwrap();
    email.to[0].name = "A name whose length takes two bytes. ".repeat(4).trim_end().to_owned();
    email.to.push(Mailbox { address: customer(1), name: String::new() });
    if is_packed {
        email.text = "Invoice ".repeat(1_000);
    }
    request
}

#[tokio::test]
async fn who_is_in_to_outlives_the_content_also_in_rows_of_an_older_version() {
    let shop = shop().await;
    let database = &shop.app.database;
    let mut ids = Vec::new();
    for (is_older, is_packed) in [(false, false), (true, false), (true, true)] {
        let id = send(&shop, invoice_for_two(is_packed)).await;
        if is_older {
            database.execute(&format!("update message set to_count = null where id = '{id}'")).await;
        }
        // Only with exactly two in To is the result SENT.
        shop.report_delivery(&id, "first", &customer(0)).await;
        bounce(&shop, &id, ARCHIVE).await;
        assert_result(&shop, &id, EmailResult::Sent).await;
        ids.push(id);
    }
    assert_eq!(database.count("message where content_version = 3").await, 1);

    shop.run(&format!("erase {}", customer(0))).await.expect_success();
    assert_eq!(database.count("message where content = ''").await, 3);
    for id in &ids {
        assert_result(&shop, id, EmailResult::Sent).await;
    }
    shop.app.finish().await;
}
