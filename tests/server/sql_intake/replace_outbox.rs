//! Runs the SQL file of `docs/replace-your-outbox.md` while an application inserts rows.

use std::cell::Cell;

use postrider_devtools::sandbox::{
    Inbox,
    http::{HttpOptions, HttpServer},
};
use postrider_proto::v1::Status;
use postrider_test_support::{
    caller::{Caller, email_to, until},
    documents::read,
    intake_source::Shop,
    setup::Setup,
};
use sqlx::AssertSqlSafe;

/// The rows that wait when the worker stops, after 14 good ones. The function accepts the last row's address, and
/// Postrider refuses it after the commit.
const OTHER_ROWS: &str = "
    insert into outbox (status, recipient, subject, pdf, send_at, created_at) values
        ('REQUIRED_RESEND', 'again@example.org', 'Invoice', '%PDF-1.7', now() at time zone 'UTC', now()),
        ('NOT_YET_SENT', 'Ada <ada@example.org>', 'Invoice', '%PDF-1.7', null, now()),
        ('NOT_YET_SENT', 'no-pdf@example.org', 'Invoice', null, null, now()),
        ('NOT_YET_SENT', 'stale@example.org', 'Invoice', '%PDF-1.7', null, now() - interval '30 days'),
        ('IN_PROCESS', 'claimed@example.org', 'Invoice', '%PDF-1.7', null, now()),
        ('NOT_YET_SENT', repeat('a', 300) || '@example.org', 'Invoice', '%PDF-1.7', null, now())";

/// The statement with which the application asks for an email.
fn insert(recipient: &str) -> String {
    format!("insert into outbox (recipient, subject, pdf) values ('{recipient}', 'Invoice', '%PDF-1.7')")
}

/// A column of the rows that meet the condition, oldest first.
async fn column(shop: &Shop, name: &str, condition: &str) -> Vec<String> {
    let query = format!("select {name}::text as value from outbox where {condition} order by id");
    sqlx::query_scalar(AssertSqlSafe(query.as_str())).fetch_all(&shop.sql).await.unwrap()
}

/// A worker reads ten rows without a lock. It is stopped when it has sent three, and recorded only the first.
async fn run_half_a_batch(shop: &Shop, provider: &Caller) {
    let batch = column(shop, "recipient", "status = 'NOT_YET_SENT' and id <= 10").await;
    for recipient in &batch[..3] {
        let id = provider.send(email_to(recipient)).await;
        provider.wait_for(&id, Status::SuccessSent).await;
    }
    shop.execute("update outbox set status = 'SUCCESS_SENT' where id = 1").await;
}

/// Runs the file while the application commits and rolls back orders. Returns the recipients of the committed ones.
async fn replace_the_worker(shop: &Shop) -> Vec<String> {
    let is_replaced = Cell::new(false);
    let migration = async {
        shop.execute(&read("deploy/examples/sql/replace-outbox.sql")).await;
        is_replaced.set(true);
    };
    let application = async {
        let mut recipients = Vec::new();
        loop {
            let is_last = is_replaced.get();
            let recipient = format!("live-{}@example.org", recipients.len());
            shop.execute(&insert(&recipient)).await;
            shop.execute(&format!("begin; {}; rollback", insert("rolled-back@example.org"))).await;
            recipients.push(recipient);
            if is_last {
                return recipients;
            }
        }
    };
    let ((), recipients) = tokio::join!(migration, application);
    recipients
}

#[tokio::test]
#[ignore = "slow"]
async fn every_good_row_of_an_outbox_arrives_once_and_every_other_is_marked() {
    let inbox = Inbox::default();
    let gateway = HttpServer::start(HttpOptions { inbox: inbox.clone(), ..HttpOptions::default() }).await;
    let gateway = gateway.expect("the gateway starts");
    let mut shop = Shop::new("table").await;
    shop.setup = Setup::new().http("gateway", &gateway.url()).set("intake.shop.url", shop.server.url("postgres"));
    let process = shop.start().await;

    shop.execute(&read("deploy/examples/sql/outbox-table.sql")).await;
    for row in 1..=14 {
        shop.execute(&insert(&format!("row-{row}@example.org"))).await;
    }
    shop.execute(OTHER_ROWS).await;
    run_half_a_batch(&shop, &process).await;
    let mut expected = replace_the_worker(&shop).await;

    // A bad row does not abort its order.
    shop.execute(&format!("begin; {}; {}; commit", insert("nobody"), insert("beside@example.org"))).await;
    // A person releases a row that the worker had not sent, and sets back one that was handed over.
    shop.execute("update outbox set status = 'NOT_YET_SENT' where id = 4").await;
    shop.execute("update outbox set status = 'REQUIRED_RESEND' where id = 12").await;

    until("all requests are read", || async { !shop.has("postrider_intake.request").await }).await;
    let sent = column(&shop, "message_id", "message_id is not null and length(recipient) < 300").await;
    process.wait_for_all(&sent, Status::SuccessSent).await;
    let refused = column(&shop, "message_id", "length(recipient) > 300").await;
    process.wait_for(&refused[0], Status::FailedNotRetryable).await;
    process.finish().await;

    expected.extend([1, 2, 3, 4, 12, 13, 14].map(|row| format!("row-{row}@example.org")));
    expected.extend(["again@example.org", "beside@example.org"].map(str::to_owned));
    expected.sort();
    let mut arrived: Vec<String> = inbox.all().iter().flat_map(|mail| mail.recipients.clone()).collect();
    arrived.sort();
    assert_eq!(arrived, expected);
    // Only the refused message is not in the inbox, so no other is still to come.
    assert_eq!(shop.outbox.count("message").await, expected.len() as i64 + 1);

    let marked = |reason: &str| format!("status = 'NEEDS_REVIEW' and review_reason like '%{reason}%'");
    let in_doubt = column(&shop, "id", &marked("may have sent")).await;
    assert_eq!(in_doubt, ["2", "3", "5", "6", "7", "8", "9", "10", "11", "19"]);
    assert_eq!(column(&shop, "recipient", &marked("email.to")).await, ["Ada <ada@example.org>", "nobody"]);
    assert_eq!(column(&shop, "recipient", &marked("no PDF")).await, ["no-pdf@example.org"]);
    assert_eq!(column(&shop, "recipient", &marked("days ago")).await, ["stale@example.org"]);
    assert_eq!(column(&shop, "recipient", &marked("handed over before")).await, ["row-12@example.org"]);
    assert!(!shop.has("outbox where status not in ('SUCCESS_SENT', 'HANDED_OVER', 'NEEDS_REVIEW')").await);
}
