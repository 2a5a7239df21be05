//! A further recipient who gets the email changes nothing for the customer.
//!
//! Each fault runs with a Bcc behind a relay, and with a Cc behind an API if that can have the fault. One that leaves
//! the customers without their email also runs alone, since the email then fails as a whole. Every run must have the
//! same result: what the customers got, the problems, and the badge on a customer's page.

mod console;
mod copies;
mod export;
mod fates;
mod not_arrived;
mod operator;
mod previews;
mod providers;
mod results;
mod server_errors;
mod shop;

use postrider_proto::v1::Status;
use postrider_test_support::{caller::until, problems::listed, setup::Setup};

use self::{
    providers::{CustomerReply, Kind},
    shop::{Shop, customer, invoice},
};

const CUSTOMERS: &str = "customers.example";
const ARCHIVE: &str = "archive@shop.example";

/// Enough for the problem of wrong addresses.
const INVOICES: usize = 25;

const UNKNOWN_USER: CustomerReply =
    CustomerReply { reply: "550 5.1.1 <ADDRESS>: Recipient address rejected: User unknown", gateway: Some("reject") };
const GREYLISTED: CustomerReply =
    CustomerReply { reply: "450 4.2.0 <ADDRESS>: Recipient address rejected: Greylisted", gateway: Some("defer") };
const ACCESS_DENIED: CustomerReply = CustomerReply { reply: "554 ADDRESS access denied", gateway: None };

/// The steps of "Undo a mistake" in the manual.
const UNDO: &[&str] =
    &["suppressions remove --since 1h", "resend --delivery unsent --outcome RECIPIENT_REJECTED --since 1h"];
const RESEND: &[&str] = &["resend --delivery unsent --subject invoice --since 7d"];

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Further {
    Nobody,
    Bcc,
    Cc,
}

struct Fault {
    /// What the first provider answers for the customers.
    refusal: Option<CustomerReply>,
    backup: Option<Kind>,
    settings: fn(Setup) -> Setup,
    are_suppressed: bool,
    /// Whether the invoices are canceled while they wait for a retry.
    are_canceled: bool,
    /// How many emails each customer gets.
    received: usize,
    problems: &'static [&'static str],
    /// Whether a warning says that the invoices were rerouted.
    are_rerouted: bool,
    /// The result of the invoice on the customer's page.
    badge: &'static str,
    /// The commands after which each customer has the invoice, once the provider works again.
    remedy: &'static [&'static str],
}

const DELIVERED: Fault = Fault {
    refusal: None,
    backup: None,
    settings: |setup| setup,
    are_suppressed: false,
    are_canceled: false,
    received: 1,
    problems: &[],
    are_rerouted: false,
    badge: "Delivered",
    remedy: &[],
};

const REJECTED: Fault =
    Fault { received: 0, problems: &["MANY_WRONG_ADDRESSES"], badge: "Not arrived", remedy: UNDO, ..DELIVERED };

const FAILED_OVER: Fault =
    Fault { backup: Some(Kind::Postmark), problems: &["NO_SECOND_PROVIDER", "PROVIDER_FAILING"], ..DELIVERED };

const REROUTED: Fault = Fault { backup: Some(Kind::Postmark), are_rerouted: true, ..DELIVERED };

/// Makes a test of each fault.
macro_rules! faults {
    ($($name:ident: $fault:expr,)*) => {$(
        #[tokio::test]
        #[ignore = "slow"]
        async fn $name() {
            compare(&$fault).await;
        }
    )*};
}

faults! {
    nothing_is_wrong: DELIVERED,
    the_customers_are_suppressed: Fault { are_suppressed: true, ..REJECTED },
    the_customers_are_unknown: Fault { refusal: Some(UNKNOWN_USER), backup: Some(Kind::Postmark), ..REJECTED },
    postfix_denies_relaying: Fault {
        refusal: Some(CustomerReply { reply: "454 4.7.1 <ADDRESS>: Relay access denied", gateway: None }),
        ..FAILED_OVER
    },
    opensmtpd_denies_relaying: Fault {
        refusal: Some(CustomerReply { reply: "550 Invalid recipient: <ADDRESS>", gateway: None }),
        ..FAILED_OVER
    },
    the_first_provider_refuses_the_customers: Fault { refusal: Some(ACCESS_DENIED), ..REROUTED },
    the_first_provider_defers_the_customers: Fault { refusal: Some(GREYLISTED), ..REROUTED },
    the_only_provider_refuses_the_customers: Fault {
        refusal: Some(ACCESS_DENIED),
        problems: &["MESSAGES_FAILED"],
        remedy: RESEND,
        ..REJECTED
    },
    the_retries_are_used_up: Fault {
        refusal: Some(GREYLISTED),
        settings: |setup| setup.set("retry.max_rounds", 1),
        problems: &["MESSAGES_FAILED"],
        remedy: RESEND,
        ..REJECTED
    },
    deferred_invoices_are_canceled: Fault {
        refusal: Some(GREYLISTED),
        settings: |setup| setup.set("retry.pause", "30m"),
        are_canceled: true,
        problems: &[],
        remedy: &["resend --delivery unsent --status canceled,sent"],
        ..REJECTED
    },
}

#[tokio::test]
async fn a_bcc_does_not_hide_that_the_customers_are_unknown() {
    check_fault(&Fault { refusal: Some(UNKNOWN_USER), ..REJECTED }, Kind::Relay, Further::Bcc).await;
}

#[tokio::test]
async fn a_copy_does_not_hide_that_the_only_relay_rejects_every_email() {
    let shop = Box::pin(Shop::start(Kind::Relay, None, |setup| setup)).await;
    let id = Box::pin(send_invoices(&shop, &Fault { refusal: Some(ACCESS_DENIED), ..REJECTED }, Further::Bcc)).await;
    let earlier = format!("update partly_sent set finished_at = now() - interval '1 minute' where message_id = '{id}'");
    shop.app.database.execute(&earlier).await;
    listed(&shop.app, "NOTHING_SENT", |problem| problem.next_step.contains("send them again")).await;
    listed(&shop.app, "MANY_ATTEMPTS_FAILED", |_| true).await;
    shop.app.finish().await;
}

async fn compare(fault: &Fault) {
    let is_only_for_relays = fault.refusal.is_some_and(|refusal| refusal.gateway.is_none());
    let mut runs = vec![(Kind::Relay, Further::Bcc)];
    runs.push((if is_only_for_relays { Kind::Relay } else { Kind::Gateway }, Further::Cc));
    if fault.received == 0 {
        runs.push((Kind::Relay, Further::Nobody));
    }
    for (first, further) in runs {
        check_fault(fault, first, further).await;
    }
}

async fn check_fault(fault: &Fault, first: Kind, further: Further) {
    let shop = Box::pin(Shop::start(first, fault.backup, fault.settings)).await;
    let run = format!("{first:?}, {further:?}");
    let id = Box::pin(send_invoices(&shop, fault, further)).await;
    Box::pin(check_result(&shop, fault, further, &id, &run)).await;
    Box::pin(check_remedy(&shop, fault, further, &run)).await;
    shop.app.finish().await;
}

/// Waits until all invoices have ended, and returns the ID of the first.
async fn send_invoices(shop: &Shop, fault: &Fault, further: Further) -> String {
    shop.first.set_refusal(fault.refusal);
    let mut ids = Vec::new();
    for number in 0..INVOICES {
        if fault.are_suppressed {
            shop.suppress(&customer(number)).await;
        }
        ids.push(shop.app.send(invoice(number, further)).await);
    }
    if fault.are_canceled {
        shop.app.wait_for_all(&ids, Status::RequiredResend).await;
        shop.run("cancel --all").await.expect_success();
    }
    shop.wait_until_idle().await;
    shop.report_deliveries(&ids[0]).await;
    ids.remove(0)
}

async fn check_result(shop: &Shop, fault: &Fault, further: Further, id: &str, run: &str) {
    assert_eq!(received(shop), [fault.received; INVOICES], "{run}");
    // The problems of a provider appear once its statistics are written.
    until(run, || async { shop.problem_codes().await.len() >= fault.problems.len() }).await;
    if fault.are_rerouted {
        listed(&shop.app, "MANY_ATTEMPTS_FAILED", |problem| problem.detail.starts_with("A backup has sent 25 of"))
            .await;
    }
    let mut codes = shop.problem_codes().await;
    codes.sort_unstable();
    assert_eq!(codes, fault.problems, "{run}");
    assert_eq!(shop.badge(&format!("address?address={}", customer(0))).await, fault.badge, "{run}");

    let is_partly_sent = fault.received == 0 && further != Further::Nobody;
    assert_eq!(shop.badge(&format!("message?id={id}")).await, fault.badge, "{run}");
    let unsent = shop.run("list --delivery unsent").await;
    for number in 0..INVOICES {
        assert_eq!(unsent.expect_success().contains(&customer(number)), fault.received == 0, "{run}: {unsent:#?}");
    }
    assert_eq!(unsent.out.contains("NOT_ARRIVED"), fault.received == 0, "{run}: {unsent:#?}");
    assert_eq!(shop.app.status(id).await.fate == "PARTLY_SENT", is_partly_sent, "{run}");
    assert!(!unsent.out.contains("DELIVERED"), "{run}: {unsent:#?}");
}

/// The remedy runs twice, and a retry follows it. Nobody gets a second email from that.
async fn check_remedy(shop: &Shop, fault: &Fault, further: Further, run: &str) {
    shop.first.set_refusal(None);
    for line in [fault.remedy, fault.remedy, &["retry --status failed"]].concat() {
        shop.run(line).await.expect_success();
    }
    shop.wait_until_idle().await;
    assert_eq!(received(shop), [1; INVOICES], "{run}");
    assert_eq!(shop.received_by(ARCHIVE), if further == Further::Nobody { 0 } else { INVOICES }, "{run}");
    if !fault.remedy.is_empty() {
        assert_eq!(shop.problem_codes().await, [""; 0], "{run}");
    }
}

fn received(shop: &Shop) -> Vec<usize> {
    (0..INVOICES).map(|number| shop.received_by(&customer(number))).collect()
}
