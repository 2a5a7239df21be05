//! The badge, the tabs, the command's table, its JSON, the export and Resend's API agree on the result of every fate.

use std::time::{Duration, SystemTime};

use postrider_email::delivery::DeliveryEventKind;
use postrider_monitoring::wording::label;
use postrider_operations::status::Fate;
use postrider_proto::v1::Status;
use postrider_test_support::events::reports::{event, record};
use serde_json::{Value, json};

use super::{ARCHIVE, Further, GREYLISTED, Kind, Shop, UNKNOWN_USER, customer, invoice, operator::deferred};

const DEFERRED: &str = "the provider deferred it";

/// The customer's fate, its reason, and the fate of the email if an archive in Bcc has got it.
const CASES: [(Fate, &str, Fate); Fate::ALL.len() - 1] = [
    (Fate::Delivered, "", Fate::Delivered),
    (Fate::Sent, "", Fate::Sent),
    (Fate::Unsubscribed, "", Fate::Unsubscribed),
    (Fate::Complained, "", Fate::Complained),
    (Fate::Delayed, "the provider keeps trying", Fate::Delayed),
    (Fate::Bounced, "the receiving server did not take it", Fate::Bounced),
    (Fate::Rejected, "the address was rejected", Fate::PartlySent),
    (Fate::RetriesExhausted, DEFERRED, Fate::PartlySent),
    (Fate::Expired, "it expired before it could be sent", Fate::PartlySent),
    (Fate::Canceled, "it was canceled after a failed attempt", Fate::PartlySent),
    (Fate::OutcomeUnknown, "a reply was lost, so it may have been sent", Fate::OutcomeUnknown),
    (Fate::WaitingToRetry, DEFERRED, Fate::WaitingToRetry),
    (Fate::NotYetSent, "", Fate::NotYetSent),
    (Fate::InProcess, DEFERRED, Fate::InProcess),
];

/// The result of an email whose customer has this fate, and its `last_event` in Resend's API.
fn result_of(fate: Fate) -> (&'static str, &'static str) {
    match fate {
        Fate::Delivered | Fate::Unsubscribed => ("DELIVERED", "delivered"),
        Fate::Complained => ("DELIVERED", "complained"),
        Fate::Sent => ("SENT", "sent"),
        Fate::Delayed => ("SENT", "delivery_delayed"),
        Fate::Bounced => ("NOT_ARRIVED", "bounced"),
        Fate::Rejected | Fate::RetriesExhausted | Fate::Expired | Fate::PartlySent => ("NOT_ARRIVED", "failed"),
        Fate::Canceled => ("NOT_ARRIVED", "canceled"),
        Fate::OutcomeUnknown => ("UNKNOWN", "delivery_delayed"),
        Fate::WaitingToRetry | Fate::InProcess => ("PENDING", "queued"),
        Fate::NotYetSent => ("PENDING", "scheduled"),
    }
}

#[tokio::test]
#[ignore = "slow"]
async fn every_view_shows_the_same_result_alone_and_with_a_bcc() {
    for further in [Further::Nobody, Further::Bcc] {
        let shop = Box::pin(Shop::start(Kind::Relay, None, |setup| setup.set("retry.pause", "30m"))).await;
        let mut ids = Vec::new();
        for (number, (fate, ..)) in CASES.into_iter().enumerate() {
            ids.push(Box::pin(bring_about(&shop, number, further, fate)).await);
        }
        let mut tabs = Vec::new();
        for name in ["Not arrived", "Unknown", "Pending", "Sent", "Delivered"] {
            tabs.push((name, tab(&shop, name).await));
        }
        let whole_table = shop.run("list").await.out;
        let whole_json = shop.run("list --output json").await.out;
        let whole_csv = shop.run("list --output csv").await.out.replace('"', "");

        for (number, ((fate, reason, with_bcc), id)) in CASES.into_iter().zip(ids).enumerate() {
            let of_email = if further == Further::Bcc { with_bcc } else { fate };
            let run = format!("{fate:?}, {further:?}");
            let to = customer(number);
            let (result, last_event) = result_of(fate);

            assert_eq!(shop.badge(&format!("messages?tag=case{number}")).await, label(result), "{run}");
            assert_eq!(shop.badge(&format!("message?id={id}")).await, label(result), "{run}");
            assert_eq!(shop.badge(&format!("address?address={to}")).await, label(result), "{run}");
            assert_eq!(shop.last_event(&id).await, last_event, "{run}");
            for (name, text) in &tabs {
                let is_listed = label(result) == *name && fate != Fate::Canceled;
                assert_eq!(text.contains(&to), is_listed, "{run}, {name}");
            }
            let row = shop.console.get(&format!("messages?tag=case{number}")).await.text().to_lowercase();
            assert!(row.contains(&to) && row.contains(reason), "{run}: {row}");

            let lines_of = |text: &str| Vec::from_iter(text.lines().filter(|line| line.contains(&id))).join("\n");
            let table = lines_of(&whole_table);
            assert!(table.contains(&format!("{id}  {result} ")), "{run}: {table}");
            assert!(table.contains(&to) && table.contains(reason), "{run}: {table}");
            let listed: Value = serde_json::from_str(&lines_of(&whole_json)).unwrap();
            let provider = (fate != Fate::NotYetSent).then_some("first");
            let expected = json!({
                "address": to, "role": "TO", "fate": fate.as_str(), "reason": (!reason.is_empty()).then_some(reason),
                "provider": provider, "sent_again": false, "result": result,
            });
            assert_eq!(
                (&listed["fate"], &listed["recipient_fates"][0]),
                (&json!(of_email.as_str()), &expected),
                "{run}"
            );
            assert_eq!(shop.app.status(&id).await.fate, of_email.as_str(), "{run}");

            let csv = lines_of(&whole_csv);
            let cells = format!(
                "{to},TO,Invoice,,invoice of {to},{},{reason},{},{id},,{result},case{number},0,,",
                fate.as_str(),
                provider.unwrap_or("")
            );
            assert!(csv.contains(&cells), "{run}: {csv}");
            assert_eq!(csv.contains(&format!("{ARCHIVE},BCC,")), further == Further::Bcc, "{run}: {csv}");
        }
        shop.app.database.execute("update pending set status = 'REQUIRED_RESEND', token = null, provider = null, begun_at = null where status = 'IN_PROCESS'").await;
        shop.app.finish().await;
    }
}

#[tokio::test]
async fn a_delay_is_amber_and_a_complaint_is_red() {
    let shop = Box::pin(Shop::start(Kind::Relay, None, |setup| setup)).await;
    let cases = [
        (Fate::Delivered, r#"good">Delivered<"#, "The email has arrived"),
        (Fate::Delayed, r#"warning">Sent<"#, "The provider keeps trying"),
        (Fate::Complained, r#"bad">Delivered<"#, "It was marked as spam"),
    ];
    for (number, (fate, badge, text)) in cases.into_iter().enumerate() {
        let id = Box::pin(bring_about(&shop, number, Further::Nobody, fate)).await;
        let page = shop.console.get(&format!("message?id={id}")).await.body;
        assert!(page.contains(&format!("{badge}/span> {text}")), "{page}");
        let list = shop.console.get(&format!("messages?tag=case{number}")).await.body;
        assert!(list.contains(badge) && list.contains(text) == (fate != Fate::Delivered), "{list}");
    }
    shop.app.finish().await;
}

#[tokio::test]
async fn a_delivery_outweighs_a_rejection_and_a_copy_does_not_hide_one() {
    let shop = Box::pin(Shop::start(Kind::Relay, None, |setup| setup)).await;
    let delivered = Box::pin(bring_about(&shop, 0, Further::Bcc, Fate::Rejected)).await;
    shop.report_delivery(&delivered, "first", &customer(0)).await;
    assert_eq!(shop.badge("messages?delivery=ARRIVED").await, "Delivered");

    let replaced = Box::pin(bring_about(&shop, 1, Further::Nobody, Fate::Rejected)).await;
    shop.run(&format!("resend {replaced} --to ada@example.org --in-place-of {}", customer(1))).await.expect_success();
    assert_eq!(shop.app.wait_for(&replaced, Status::Canceled).await.fate, "REJECTED");
    shop.wait_until_idle().await;
    shop.app.finish().await;
}

#[tokio::test]
async fn each_of_two_wrong_addresses_can_be_corrected() {
    let shop = Box::pin(Shop::start(Kind::Relay, None, |setup| setup)).await;
    shop.first.set_refusal(Some(UNKNOWN_USER));
    let mut request = invoice(0, Further::Bcc);
    request.email.as_mut().unwrap().cc = invoice(1, Further::Nobody).email.unwrap().to;
    let id = shop.app.send(request).await;
    shop.wait_until_idle().await;
    let fields = format!("id={id}&key=1&counts_for={}&to=ada@example.org", customer(0));
    assert_eq!(shop.console.post("resend", &fields).await.status, 303);
    let missed = async || shop.console.get("messages?delivery=NOT_ARRIVED").await.text();
    assert!(missed().await.contains(&format!("{} and 2 more The address was rejected (Cc)", customer(1))));
    let correct = format!("resend {id} --to bob@example.org --in-place-of");
    assert!(shop.run(&format!("{correct} nobody@example.org")).await.err.contains("is not a recipient"));
    shop.run(&format!("{correct} {}", customer(1))).await.expect_success();
    shop.wait_until_idle().await;
    assert!(missed().await.contains("No message matches"));
    shop.app.finish().await;
}

#[tokio::test]
#[ignore = "slow"]
async fn the_last_correction_cancels_a_failed_email() {
    let second = customer(1);
    let corrected = format!("--to bob@example.org --in-place-of {second}");
    for last_copy in [corrected, format!("--to {second} --remove-suppression")] {
        let shop = Box::pin(Shop::start(Kind::Relay, None, |setup| setup)).await;
        shop.first.set_refusal(Some(UNKNOWN_USER));
        let mut request = invoice(0, Further::Nobody);
        request.email.as_mut().unwrap().cc = invoice(1, Further::Nobody).email.unwrap().to;
        let id = shop.app.send(request).await;
        shop.app.wait_for(&id, Status::FailedNotRetryable).await;
        shop.first.set_refusal(None);
        let resend = format!("resend {id} --to ada@example.org");
        assert!(shop.run(&format!("{resend} --dry-run")).await.err.contains("--in-place-of"));

        shop.run(&format!("{resend} --in-place-of {}", customer(0))).await.expect_success();
        assert_eq!(shop.app.status(&id).await.status(), Status::FailedNotRetryable);
        let row = shop.run("list --delivery not-arrived").await.out;
        assert!(row.contains(&second) && !row.contains("sent again"), "{row}");
        assert!(!tab(&shop, "Not arrived").await.contains("Sent again"));

        shop.run(&format!("resend {id} {last_copy}")).await.expect_success();
        assert_eq!(shop.app.status(&id).await.status(), Status::Canceled);
        shop.wait_until_idle().await;
        assert!(tab(&shop, "Not arrived").await.contains("No message matches"));
        assert!(shop.run("list").await.out.contains("sent again"));
        shop.app.finish().await;
    }
}

#[tokio::test]
async fn a_sent_email_with_a_bcc_shows_its_copy_and_its_customer() {
    let shop = Box::pin(Shop::start(Kind::Relay, None, |setup| setup)).await;
    let id = Box::pin(bring_about(&shop, 0, Further::Bcc, Fate::Sent)).await;
    shop.run(&format!("resend {id} --to {}", customer(0))).await.expect_success();
    shop.wait_until_idle().await;
    let table = shop.run("list").await.out;
    let row = table.lines().find(|row| row.starts_with(&id)).unwrap();
    assert!(row.contains(&customer(0)) && row.contains("sent again"), "{table}");
    shop.console.get("messages").await.assert(200, "Sent again");
    shop.app.finish().await;
}

#[tokio::test]
async fn a_copy_to_one_recipient_cannot_replace_another() {
    let shop = Box::pin(Shop::start(Kind::Relay, None, |setup| setup)).await;
    let id = Box::pin(bring_about(&shop, 0, Further::Bcc, Fate::Bounced)).await;
    let resend = format!("resend {id} --to {ARCHIVE} --in-place-of");
    let to_itself = shop.run(&format!("{resend} {ARCHIVE} --dry-run")).await;
    to_itself.expect_success();
    assert!(!to_itself.err.contains("does not count"), "{}", to_itself.err);
    for option in [" --dry-run", ""] {
        let refused = shop.run(&format!("{resend} {}{option}", customer(0))).await;
        assert!(refused.code == 5 && refused.err.contains("cannot be corrected to another recipient"), "{refused:?}");
    }
    shop.wait_until_idle().await;
    assert!(tab(&shop, "Not arrived").await.contains(&customer(0)));
    shop.app.finish().await;
}

#[tokio::test]
async fn a_bounce_of_the_bcc_hides_no_wait() {
    let shop = Box::pin(Shop::start(Kind::Relay, None, |setup| setup.set("retry.pause", "30m"))).await;
    let id = deferred(&shop).await;
    record(&shop.app.database, vec![event(id.parse().unwrap(), "first", DeliveryEventKind::Bounced, ARCHIVE)]).await;
    let shown = shop.run(&format!("show {id}")).await.out;
    assert!(shown.starts_with(&format!("{id}  PENDING: {DEFERRED} (recipient {})\n", customer(0))), "{shown}");
    assert!(shown.contains("\n  status        REQUIRED_RESEND\n"), "{shown}");
    assert!(shown.lines().any(|line| line.contains(ARCHIVE) && line.contains("  NOT_ARRIVED  ")), "{shown}");
    shop.app.finish().await;
}

/// The text of the page behind a tab.
async fn tab(shop: &Shop, name: &str) -> String {
    let page = shop.console.get("messages").await.body;
    let (before, _) = page.split_once(&format!("\">{name}</a>")).expect(name);
    shop.console.get(&before.rsplit('"').next().unwrap().replace("&amp;", "&")).await.text()
}

/// Sends an invoice whose customer meets this fate, and returns its ID.
async fn bring_about(shop: &Shop, number: usize, further: Further, fate: Fate) -> String {
    let mut request = invoice(number, further);
    request.email.as_mut().unwrap().tags = vec![format!("case{number}")];
    if fate == Fate::NotYetSent {
        request.send_at = Some((SystemTime::now() + Duration::from_hours(1)).into());
        return shop.app.send(request).await;
    }
    let report = DeliveryEventKind::parse(fate.as_str());
    let is_accepted = report.is_some() || fate == Fate::Sent;
    shop.first.set_refusal((!is_accepted).then_some(if fate == Fate::Rejected { UNKNOWN_USER } else { GREYLISTED }));
    let id = shop.app.send(request).await;
    shop.app.wait(&id, |status| !matches!(status.status(), Status::NotYetSent | Status::InProcess)).await;
    if further == Further::Bcc {
        shop.report_delivery(&id, "first", ARCHIVE).await;
    }
    if let Some(kind) = report {
        record(&shop.app.database, vec![event(id.parse().unwrap(), "first", kind, &customer(number))]).await;
    }
    let change = match fate {
        Fate::RetriesExhausted => "give_up_at = now(), due_at = now()",
        Fate::Expired => "expire_at = now(), due_at = now()",
        Fate::Canceled => "cancel_requested = true, due_at = now()",
        Fate::OutcomeUnknown => "unknown_since = now(), expire_at = now(), due_at = now()",
        Fate::InProcess => "status = 'IN_PROCESS', token = 1, provider = 'first', begun_at = now()",
        _ => return id,
    };
    shop.app.database.execute(&format!("update pending set {change} where id = '{id}'")).await;
    shop.app.wait(&id, |status| status.fate == fate.as_str() || status.fate == "PARTLY_SENT").await;
    id
}
