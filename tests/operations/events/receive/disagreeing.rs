//! A provider reports both a delivery and a bounce for one recipient.

use postrider_proto::v1::{
    EmailResult::{self, Delivered, NotArrived, Unknown},
    EraseMessagesRequest, ListMessagesRequest, MessageFilter,
    operator_service_client::OperatorServiceClient,
};
use postrider_test_support::{
    events::{
        bodies::{Fact, merge},
        now,
    },
    process::Process,
};
use serde_json::{Value, json};

use super::{Account, Kind};

const NO_SUCH_USER: &str = "550 5.1.1 User unknown";
const FORMER_MEMBER: &str = "550 5.1.1 <former@example.net>: Recipient address rejected: User unknown";
const MAILBOX_FULL: &str = "452 4.2.2 Mailbox full";

/// The reply of a bounce, a patch for its event, and how many seconds it is stamped after the delivery. Then the result,
/// and the kind of the latest event.
type Row = (&'static str, Value, i64, EmailResult, &'static str);

/// Reports each row in both orders, and asks another process before and after an erasure.
async fn check_rows(kind: Kind, rows: &[Row]) {
    let mut account = Account::start(kind).await;
    let process = Process::start(&account.app.database, &account.setup.clone().set("process.roles", vec!["api"])).await;
    let mut wrong = Vec::new();
    for (index, (reply, patch, seconds, expected, latest)) in rows.iter().enumerate() {
        for is_bounce_first in [false, true] {
            let address = format!("accounts-{index}-{is_bounce_first}@example.net");
            let sent = account.send(&[&address]).await;
            let delivered_at = now() - 10;
            let patch = patch.to_string().replace("ADDRESS@", &address).parse().unwrap();
            let bounce = account.event_at(&sent, &address, Fact::HardBounce(reply), delivered_at + seconds);
            let mut events = [account.event_at(&sent, &address, Fact::Delivered, delivered_at), merge(bounce, &patch)];
            events.rotate_left(usize::from(is_bounce_first));
            account.report(&events).await;

            let in_view = format!("select delivery[1] from outbox where id = '{}'", sent.id);
            assert_eq!(account.app.database.scalar::<String>(&in_view).await, *latest, "{reply} {patch}");
            let filter = MessageFilter { recipient: address.clone(), ..Default::default() };
            let request = ListMessagesRequest { filter: Some(filter), ..Default::default() };
            let list = OperatorServiceClient::new(account.app.channel()).list_messages(request).await.unwrap();
            assert!(list.get_ref().messages[0].delivery().as_str_name().ends_with(latest));
            let before = process.status(&sent.id).await.result();
            let erasure = EraseMessagesRequest { address: address.clone(), ..Default::default() };
            OperatorServiceClient::new(process.channel()).erase_messages(erasure).await.unwrap();
            assert_ne!(process.status(&sent.id).await.recipients[0].address, address);
            let after = process.status(&sent.id).await.result();
            if [before, after] != [*expected; 2] {
                wrong.push(format!("row {index}: {before:?}, and {after:?} after an erasure"));
            }
        }
    }
    assert_eq!(wrong, [""; 0]);
    process.finish().await;
    account.app.finish().await;
}

#[tokio::test]
async fn only_a_bounce_of_the_address_itself_undoes_a_delivery_by_ses() {
    let recipients = json!([{"emailAddress": "ADDRESS@"}]);
    let out_of_office = json!({
        "bounce": {"bounceType": "Undetermined", "bounceSubType": "Undetermined", "bouncedRecipients": recipients},
    });
    let rows = [
        (NO_SUCH_USER, json!({}), -1, NotArrived, "BOUNCED"),
        (FORMER_MEMBER, json!({}), 1, Unknown, "BOUNCED"),
        (FORMER_MEMBER, json!({}), -1, Delivered, "DELIVERED"),
        ("", out_of_office, 1, Unknown, "BOUNCED"),
    ];
    check_rows(Kind::Ses, &rows).await;
}

#[tokio::test]
async fn the_times_decide_between_a_delivery_and_a_soft_bounce_of_brevo() {
    let soft = || json!({"event": "soft_bounce"});
    let rows = [
        (MAILBOX_FULL, soft(), -1, Delivered, "DELIVERED"),
        (MAILBOX_FULL, soft(), 0, Unknown, "BOUNCED"),
        (MAILBOX_FULL, soft(), 1, NotArrived, "BOUNCED"),
    ];
    check_rows(Kind::Brevo, &rows).await;
}
