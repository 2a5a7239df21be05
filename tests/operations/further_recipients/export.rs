//! Lists as CSV, by command and in the console.

use std::time::{Duration, SystemTime};

use postrider_operations::{list::LONG_PAGE_SIZE, operator::INCOMPLETE_EXPORT};
use postrider_proto::v1::SendEmailRequest;
use postrider_test_support::caller::until;
use reqwest::Method;
use rustix::process::{Pid, Signal, kill_process};

use super::{Further, Kind, Shop, UNKNOWN_USER, customer, invoice};
use crate::events::reports::command;

const HEADER: &str = "\u{feff}time_utc,sender,recipient,role,subject,document_type,idempotency_key,fate,reason,provider,message_id,\
     original_idempotency_key,result,tags,copies,last_copy_fate,accepted_by,sent_utc,delivered_utc,provider_message_id\r\n";

async fn shop() -> Shop {
    Box::pin(Shop::start(Kind::Relay, None, |setup| setup)).await
}

/// The bytes that the console sends, and whether its response has ended properly.
async fn download(shop: &Shop, page: &str) -> (String, bool) {
    let mut response = shop.console.request(Method::GET, page).send().await.unwrap();
    let mut bytes = Vec::new();
    loop {
        match response.chunk().await {
            Ok(Some(chunk)) => bytes.extend(chunk),
            end => return (String::from_utf8(bytes).unwrap(), end.is_ok()),
        }
    }
}

#[tokio::test]
async fn subjects_stay_text_and_sensitive_ones_stay_hidden() {
    let shop = shop().await;
    let subjects = [
        ("Rechnung für Müller - März", "Rechnung für Müller - März"),
        ("00123", "'00123"),
        ("=1+1", "'=1+1"),
        ("@SUM(A1);-2+3", "'@SUM(A1);'-2+3"),
        ("Say \"hi\", Ada", "\"Say \"\"hi\"\", Ada\""),
        ("Code 482913", "(hidden)"),
    ];
    for (number, (subject, _)) in subjects.into_iter().enumerate() {
        let mut request = invoice(number, Further::Nobody);
        request.sensitive = subject.starts_with("Code");
        request.email.as_mut().unwrap().subject = subject.into();
        shop.app.send(request).await;
    }
    shop.wait_until_idle().await;
    let csv = shop.run("list --output csv --search billing").await.out;
    assert!(csv.starts_with(HEADER), "{csv}");
    for (number, (_, cell)) in subjects.into_iter().enumerate() {
        assert!(csv.contains(&format!(",billing@shop.example,{},TO,{cell},", customer(number))), "{csv}");
    }
    assert_eq!(download(&shop, "export?search=billing").await, (csv, true));
    assert_eq!(
        shop.app.database.count("audit_log where action = 'EXPORT_MESSAGES' and terms like '%billing%'").await,
        2
    );
    assert_eq!(shop.run("list --output csv --tag none").await.out, HEADER);
    assert_eq!(shop.run("list --output csv --limit 2").await.code, 2);
    shop.app.finish().await;
}

#[tokio::test]
async fn the_last_columns_have_the_tags_and_the_acceptance() {
    let shop = shop().await;
    for (number, tags) in [&["customer-42", "invoice"][..], &["=1+1"], &[]].into_iter().enumerate() {
        let mut request = invoice(number, Further::Nobody);
        request.email.as_mut().unwrap().tags = tags.iter().map(|&tag| tag.to_owned()).collect();
        shop.app.send(request).await;
    }
    shop.wait_until_idle().await;
    let csv = shop.run("list --output csv").await.out;
    let rows = Vec::from_iter(csv::Reader::from_reader(csv.as_bytes()).into_records().map(Result::unwrap));
    assert_eq!(Vec::from_iter(rows.iter().map(|row| &row[13])), ["", "'=1+1", "customer-42, invoice"], "{csv}");
    let row = &rows[0];
    assert_eq!([14, 15, 16, 18, 19].map(|column| &row[column]), ["0", "", "first", "", "PEER1234"]);
    assert!(row[0] <= row[17], "{row:?}");
    shop.app.finish().await;
}

#[tokio::test]
async fn a_replaced_recipient_and_a_refused_email_say_so() {
    let shop = shop().await;
    shop.first.set_refusal(Some(UNKNOWN_USER));
    let id = shop.app.send(invoice(0, Further::Bcc)).await;
    shop.wait_until_idle().await;
    shop.run(&format!("resend {id} --to ada@example.org --in-place-of {}", customer(0))).await.expect_success();
    shop.wait_until_idle().await;
    let csv = shop.run("list --output csv").await.out;
    let reason = "the address was rejected; its copy went to ada@example.org; sent again";
    assert!(csv.contains(&format!(",REJECTED,{reason},first,{id}")), "{csv}");
    assert!(csv.contains(&format!(",SENT,a copy of {id},first,")), "{csv}");
    assert!(csv.contains(&format!(",SENT,,first,{id}")), "{csv}");

    assert_eq!(shop.run("send --from shop@shop.example --to ada@@example.org --subject Bill --text Hi").await.code, 5);
    until("it is recorded", || async { shop.app.database.count("refused_email").await == 1 }).await;
    assert!(
        shop.run("list --document-type INVOICE --output csv").await.err.contains("not in this list: 1 refused email")
    );
    shop.console
        .get("messages?document_type=INVOICE")
        .await
        .assert(200, "Not in this list: 1 refused email of any tag and document type");
    let csv = shop.run("list --refused --output csv").await.out;
    assert!(csv.contains(",shop@shop.example,ada@@example.org,,Bill,") && csv.contains(",REFUSED,"), "{csv}");
    assert_eq!(download(&shop, "export-refused").await, (csv, true));
    shop.app.finish().await;
}

#[tokio::test]
async fn an_export_has_all_pages_or_says_that_it_is_incomplete() {
    let shop = shop().await;
    let oldest = shop.app.send(invoice(0, Further::Bcc)).await;
    shop.wait_until_idle().await;
    // The others only fill the pages, so they need not be sent.
    let send_at = Some((SystemTime::now() + Duration::from_hours(24)).into());
    let scheduled = |number| SendEmailRequest { send_at, ..invoice(number, Further::Bcc) };
    for batch in Vec::from_iter((1..LONG_PAGE_SIZE + 10).map(scheduled)).chunks(100) {
        assert!(shop.app.send_batch(batch.to_vec()).await.iter().all(Result::is_ok));
    }
    let csv = shop.run("list --output csv").await.out;
    assert_eq!(csv.lines().count(), 1 + 2 * (LONG_PAGE_SIZE + 10));
    assert_eq!(download(&shop, "export").await, (csv, true));
    assert_eq!(shop.app.database.count("audit_log where action = 'EXPORT_MESSAGES'").await, 2);

    // The page with this row cannot be read.
    shop.app.database.execute(&format!("update message set recipients[2] = null where id = '{oldest}'")).await;
    let cut = shop.run("list --output csv").await;
    assert!(cut.code != 0 && cut.out.ends_with(INCOMPLETE_EXPORT), "{cut:?}");
    assert_eq!(download(&shop, "export").await, (cut.out, false));
    shop.app.finish().await;
}

#[tokio::test]
async fn an_export_is_completed_after_its_terminal_is_closed() {
    let shop = shop().await;
    shop.app.send(invoice(0, Further::Bcc)).await;
    shop.wait_until_idle().await;
    let mut lock = shop.app.database.sql.begin().await.unwrap();
    sqlx::query("lock table audit_log").execute(&mut *lock).await.unwrap();
    let export = command(shop.app.url(), "list --output csv").spawn().unwrap();
    let waiting = "pg_stat_activity where datname = current_database() and wait_event = 'relation' \
                   and query like '%insert into audit_log%'";
    until("the export has begun", || async { shop.app.database.count(waiting).await > 0 }).await;

    kill_process(Pid::from_raw(export.id().unwrap().cast_signed()).unwrap(), Signal::HUP).unwrap();
    lock.rollback().await.unwrap();
    let output = export.wait_with_output().await.unwrap();
    assert!(output.status.success(), "{output:?}");
    assert_eq!(String::from_utf8(output.stdout).unwrap(), shop.run("list --output csv").await.out);
    shop.app.finish().await;
}
