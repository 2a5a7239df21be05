//! A list by result has one row for an email and its copies, and its actions apply to the copy that decides.

use postrider_proto::v1::Status;
use postrider_test_support::{
    caller::{email_to, held},
    visitor::Visitor,
};
use serde_json::Value;

use super::{
    ADA, BOB, HIDDEN, OTHER, System, again, assert_refused,
    bulk::{arrived, report},
    cli::run_as,
    resend, to_three,
};

const NOT_ARRIVED: &str = "messages?result=NOT_ARRIVED&canceled=excluded";

impl System {
    async fn command(&self, line: &str) -> String {
        run_as(&self.app, "operate", line).await.expect_success().to_owned()
    }

    async fn listed(&self, options: &str) -> Vec<Value> {
        let lines = self.command(&format!("list --output json {options}")).await;
        lines.lines().map(|line| serde_json::from_str(line).unwrap()).collect()
    }

    /// Runs a command, and waits until the relay has answered all that it has queued.
    async fn with_fault(&self, fault: &str, line: &str) -> String {
        self.relay.set_fault(fault.parse().unwrap()).unwrap();
        let output = self.command(line).await;
        arrived(self, &self.relay).await;
        self.app.database.execute("delete from suppression").await;
        output
    }
}

#[tokio::test]
async fn an_email_whose_copies_fail_and_bounce_keeps_one_row_until_a_copy_arrives() {
    let system = System::start().await;
    let first = system.failed(email_to(ADA)).await;
    let app = system.with_clients(|setup| setup).await;
    let visitor = Visitor::signed_in(&app, "operate").await;
    let resend_all = "resend --result not-arrived --yes";

    system.with_fault("reject:*", resend_all).await;
    let rows = system.listed("--result not-arrived").await;
    assert_eq!(
        (rows.len(), &rows[0]["message_id"], &rows[0]["status"]),
        (1, &first.as_str().into(), &"CANCELED".into())
    );
    let tab = visitor.get(NOT_ARRIVED).await;
    tab.assert(200, "Not arrived 1");
    tab.assert(200, "Sent again; last copy: rejected");
    let copy = rows[0]["last_copy_id"].as_str().unwrap();
    assert!(tab.body.contains(&format!("name=\"id\" value=\"{copy}\"")));
    visitor.get(&format!("cancel?id={copy}")).await.assert(200, ADA);
    assert_eq!(system.with_fault("reject:*", "retry --result not-arrived --yes").await, "1 will be retried\n");

    system.with_fault("reject:*", &format!("resend {first} --to {OTHER} --in-place-of {ADA}")).await;
    system.with_fault("none", resend_all).await;
    report(&system, "BOUNCED", "id = (select id from message order by id desc limit 1)").await;
    let rows = system.listed("--result not-arrived").await;
    assert_eq!((rows.len(), &rows[0]["copy_count"], &rows[0]["last_copy_fate"]), (1, &3.into(), &"BOUNCED".into()));
    assert_eq!(system.listed(&format!("--result not-arrived --recipient {OTHER}")).await.len(), 1);
    assert_eq!(system.listed("--status canceled,sent").await.len(), 4);

    system.with_fault("none", resend_all).await;
    system.with_fault("none", resend_all).await;
    assert_refused(resend(&app, "operate", again(&first, "")).await, "RESEND_REFUSED: a recipient has a copy already");
    assert_eq!(arrived(&system, &system.relay).await, [OTHER, OTHER]);
    visitor.get(NOT_ARRIVED).await.assert(200, "Not arrived 0");

    report(&system, "DELIVERED", "id = (select id from message order by id desc limit 1)").await;
    let file = system.command("list --result delivered --output csv").await;
    let [row] = &Vec::from_iter(csv::Reader::from_reader(file.as_bytes()).into_records().flatten())[..] else {
        panic!("{file}")
    };
    assert_eq!([&row[10], &row[14], &row[15], &row[16]], [&first, "4", "DELIVERED", "relay"]);
    assert!(row[8].ends_with(&format!("its copy went to {OTHER}; sent again")), "{row:?}");
    assert!(row[0] <= row[17] && row[17] <= row[18], "{row:?}");
    tokio::join!(system.app.finish(), app.finish());
}

#[tokio::test]
async fn canceling_the_pending_emails_stops_their_copies_and_leaves_them_to_be_sent_again() {
    let system = System::start().await;
    system.failed(email_to(ADA)).await;
    let given_up = system.failed(email_to(BOB)).await;
    system.app.cancel(&given_up).await;
    system.command("providers set relay off").await;
    system.command("resend --result not-arrived --yes").await;
    let [row] = &system.listed("--result pending").await[..] else { panic!("one email is pending") };
    let by_id = run_as(&system.app, "operate", &format!("cancel {}", row["message_id"].as_str().unwrap())).await;
    assert!(by_id.err.contains(&format!("postrider cancel {}", row["last_copy_id"].as_str().unwrap())), "{by_id:?}");

    assert_eq!(system.command("cancel --result pending --yes").await, "1 was canceled\n");
    let app = system.with_clients(|setup| setup).await;
    let tab = Visitor::signed_in(&app, "operate").await.get(NOT_ARRIVED).await;
    assert!(tab.text().contains(ADA) && !tab.text().contains(BOB), "{}", tab.text());
    system.command("providers set relay on").await;
    system.command("resend --result not-arrived --yes").await;
    assert_eq!(arrived(&system, &system.relay).await, [ADA]);
    tokio::join!(system.app.finish(), app.finish());
}

#[tokio::test]
async fn a_copy_for_all_recipients_goes_to_the_address_that_an_earlier_copy_has_corrected() {
    let system = System::start().await;
    let first = system.failed(to_three()).await;
    system.with_fault("reject:*", &format!("resend {first} --to {OTHER} --in-place-of {BOB}")).await;

    let to_mistyped = resend(&system.app, "", again(&first, BOB)).await;
    assert_refused(to_mistyped, "RESEND_REFUSED: the recipient has a copy already, at a corrected address");
    system.with_fault("none", &format!("resend {first}")).await;
    assert_eq!(arrived(&system, &system.relay).await, [ADA, HIDDEN, OTHER]);
    assert_eq!(system.count("pending").await, 0);
    system.app.finish().await;
}

#[tokio::test]
async fn an_email_with_an_unknown_outcome_leaves_the_failed_ones_with_its_copy() {
    let system = System::start().await;
    let first = system.sent_with_fault(held(email_to(ADA)), "drop-after-dot", Status::FailedOutcomeUnknown).await;

    system.with_fault("none", &format!("resend {first}")).await;
    assert!(system.listed("--status failed").await.is_empty());
    assert_eq!(system.command("retry --all --include-outcome-unknown --yes").await, "0 will be retried\n");
    let row = system.listed("--result sent").await.remove(0);
    assert_eq!(
        (&row["message_id"], &row["recipient_fates"][0]["fate"]),
        (&first.into(), &"FAILED_OUTCOME_UNKNOWN".into())
    );
    system.app.finish().await;
}
