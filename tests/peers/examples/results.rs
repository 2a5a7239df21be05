//! Invoices whose status, recipient's state or fate would mislead a shop about what its customer got.

use postrider_proto::v1::{DeliveryEventKind, GetStatusResponse, SendEmailRequest, Status};
use postrider_test_support::{
    caller::email_to,
    dev::Dev,
    json_caller::client_builder,
    program::{postrider, run},
};

use super::invoice_with_archive;

/// A message with the idempotency key that the examples build from `number`, so they follow it.
pub(super) struct Invoice {
    pub(super) number: &'static str,
    pub(super) customer: &'static str,
    pub(super) id: String,
    /// The right result, without its prefix.
    pub(super) result: &'static str,
}

/// Sends the invoices, and waits until nothing more happens to them. Afterwards, both providers hold back their events.
pub(super) async fn misleading_invoices(dev: &Dev) -> [Invoice; 5] {
    [
        bounced(dev).await,
        sent_only_to_the_archive(dev).await,
        delivered_while_the_archive_is_full(dev).await,
        delivered_to_a_corrected_address(dev).await,
        refused_and_sent_again(dev).await,
    ]
}

async fn bounced(dev: &Dev) -> Invoice {
    let (number, customer) = ("bounced", "bounce+first@example.org");
    let id = dev.caller.send(invoice_with_archive(customer, &key(number))).await;
    wait_for_events(dev, &id, &[DeliveryEventKind::Bounced, DeliveryEventKind::Delivered]).await;
    Invoice { number, customer, id, result: "NOT_ARRIVED" }
}

async fn sent_only_to_the_archive(dev: &Dev) -> Invoice {
    let (number, customer) = ("suppressed", "suppressed@example.org");
    operate(dev, &["suppressions", "add", customer]).await;
    let id = dev.caller.send(invoice_with_archive(customer, &key(number))).await;
    wait_for_events(dev, &id, &[DeliveryEventKind::Delivered]).await;
    Invoice { number, customer, id, result: "NOT_ARRIVED" }
}

async fn delivered_while_the_archive_is_full(dev: &Dev) -> Invoice {
    let (number, customer) = ("archive-full", "grace@example.org");
    let mut request = invoice_with_archive(customer, &key(number));
    request.email.as_mut().expect("an email").bcc[0].address = "full@shop.example".into();
    let id = dev.caller.send(request).await;
    wait_for_events(dev, &id, &[DeliveryEventKind::Delivered, DeliveryEventKind::Bounced]).await;
    Invoice { number, customer, id, result: "DELIVERED" }
}

async fn delivered_to_a_corrected_address(dev: &Dev) -> Invoice {
    let (number, customer) = ("corrected", "bounce+typo@example.org");
    let id = dev.caller.send(invoice_with_archive(customer, &key(number))).await;
    wait_for_events(dev, &id, &[DeliveryEventKind::Bounced, DeliveryEventKind::Delivered]).await;
    operate(dev, &["resend", &id, "--to", "corrected@example.org", "--in-place-of", customer]).await;
    let copy = dev.caller.status(&id).await.copies.remove(0);
    wait_for_events(dev, &copy, &[DeliveryEventKind::Delivered]).await;
    Invoice { number, customer, id, result: "DELIVERED" }
}

async fn refused_and_sent_again(dev: &Dev) -> Invoice {
    let (number, customer) = ("refused", "ada@refusing.example");
    set_faults(dev, "reject:*@refusing.example").await;
    let id = dev.caller.send(SendEmailRequest { idempotency_key: key(number), ..email_to(customer) }).await;
    dev.caller.wait_for(&id, Status::FailedNotRetryable).await;
    set_faults(dev, "stall").await;
    operate(dev, &["resend", &id, "--remove-suppression"]).await;
    let copy = dev.caller.wait_for(&id, Status::Canceled).await.copies.remove(0);
    dev.caller.wait_for(&copy, Status::SuccessSent).await;
    Invoice { number, customer, id, result: "SENT" }
}

fn key(number: &str) -> String {
    format!("invoice-{number}:1")
}

/// Waits until the message is sent, and the recipients that have a delivery event have these.
async fn wait_for_events(dev: &Dev, id: &str, kinds: &[DeliveryEventKind]) {
    let has_events = |message: &GetStatusResponse| {
        let events = message.recipients.iter().filter_map(|recipient| recipient.delivery.as_ref());
        message.status() == Status::SuccessSent && events.map(|event| event.kind()).eq(kinds.iter().copied())
    };
    dev.caller.wait(id, has_events).await;
}

async fn operate(dev: &Dev, arguments: &[&str]) {
    let mut command = postrider(arguments);
    command.env("POSTRIDER_ADDRESS", dev.caller.url());
    run(command).await.expect_success();
}

async fn set_faults(dev: &Dev, fault: &str) {
    for provider in ["primary", "backup"] {
        let request =
            client_builder().build().expect("a client").post(format!("{}faults/{provider}/{fault}", dev.inbox));
        request.send().await.expect("answered").error_for_status().expect("the fault is set");
    }
}
