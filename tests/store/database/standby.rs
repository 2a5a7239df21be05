//! Nothing is confirmed that the synchronous standby may lack, not even an email that the primary already has.

use std::{pin::pin, time::Duration};

use postrider_devtools::sandbox::postgres::{Mode, Postgres};
use postrider_test_support::{
    caller::{WAIT_TIMEOUT, email_to, until},
    intake_source::{ORDER, Shop},
    outbox::{Draft, insert},
    own_server::own_server,
    postgres::Database,
    problems::problems,
    process::Process,
    setup::Setup,
    smtp_client::SmtpClient,
    standby::standby_of,
};
use tokio::time::timeout;

const EMAIL: &str = "From: shop@example.com\r\nTo: ada@example.net\r\nSubject: Hi\r\nMessage-ID: <1@example.com>\r\n\
    Date: Tue, 1 Dec 2026 12:00:00 +0000\r\n\r\nHi\r\n";

/// Runs a retry while the standby is down. It must end only after the standby has returned.
async fn waits_for<T>(standby: &Postgres, retry: impl Future<Output = T>) -> T {
    standby.stop(Mode::Fast).await.unwrap();
    let mut retry = pin!(retry);
    assert!(timeout(Duration::from_secs(2), &mut retry).await.is_err(), "it was confirmed without the standby");
    standby.restart(Mode::Fast).await.unwrap();
    timeout(WAIT_TIMEOUT, retry).await.expect("it is confirmed")
}

fn accepting() -> Setup {
    Setup::new().http("nobody", "http://127.0.0.1:1/").set("process.roles", vec!["api"]).submission()
}

#[tokio::test]
#[ignore = "slow"]
async fn a_duplicate_by_grpc_or_smtp_waits_for_the_standby() {
    let (primary, folder) = (own_server().await, tempfile::tempdir().unwrap());
    let standby = standby_of(&primary, folder.path()).await;
    let process = Process::start_at(&primary.url("postrider"), &accepting()).await;

    let id = process.send(email_to("ada@example.net")).await;
    assert_eq!(waits_for(&standby, Box::pin(process.send(email_to("ada@example.net")))).await, id);

    let mut client = SmtpClient::connect(process.submission_address().await).await;
    let id = client.send("shop@example.com", &["ada@example.net"], EMAIL).await;
    assert_eq!(waits_for(&standby, client.send("shop@example.com", &["ada@example.net"], EMAIL)).await, id);
    drop(client);
    process.finish().await;
}

#[tokio::test]
#[ignore = "slow"]
async fn an_sql_request_that_is_read_again_stays_in_its_source_until_the_standby_is_back() {
    let (primary, folder) = (own_server().await, tempfile::tempdir().unwrap());
    let shop = Shop { outbox: Database::on(&primary).await, ..Shop::new("table").await };
    let standby = standby_of(&primary, folder.path()).await;
    shop.execute(ORDER).await;
    shop.execute("create table kept as table postrider_intake.request").await;
    let process = shop.start().await;
    shop.orders_become_messages().await;

    waits_for(&standby, async {
        shop.execute("insert into postrider_intake.request overriding system value table kept").await;
        until("it is taken", || async { !shop.has("postrider_intake.request").await }).await;
    })
    .await;
    assert_eq!(shop.orders_become_messages().await, 1);
    process.finish().await;
}

#[tokio::test]
#[ignore = "slow"]
async fn an_insert_without_a_key_that_is_retried_waits_for_the_standby() {
    let (primary, folder) = (own_server().await, tempfile::tempdir().unwrap());
    let database = Database::on(&primary).await;
    let standby = standby_of(&primary, folder.path()).await;
    let messages = [Draft::default().new_message(&database.outbox)];
    let first = insert(&database.outbox, &messages).await.unwrap();
    assert_eq!(waits_for(&standby, insert(&database.outbox, &messages)).await.unwrap(), first);
}

#[tokio::test]
async fn a_duplicate_locks_no_row_if_there_is_no_standby() {
    let database = Database::new().await;
    let process = Process::start(&database, &accepting()).await;
    let id = process.send(email_to("ada@example.net")).await;
    let lock = database.sql.begin_with("begin; select from lane for update").await.unwrap();
    assert_eq!(process.try_send(email_to("ada@example.net")).await.unwrap(), id);
    lock.rollback().await.unwrap();
    process.finish().await;
}

#[tokio::test]
#[ignore = "slow"]
async fn the_problems_name_a_dead_primary() {
    let (primary, folder) = (own_server().await, tempfile::tempdir().unwrap());
    let standby = standby_of(&primary, folder.path()).await;
    let [mut url, other] = [&primary, &standby].map(|server| url::Url::parse(&server.url("postrider")).unwrap());
    url.query_pairs_mut().append_pair("target_session_attrs", "read-write");
    let [dead, alive] = [&url, &other].map(|url| format!("{}:{}", url.host_str().unwrap(), url.port().unwrap()));
    let process = Process::start_at(&url.as_str().replace(&dead, &format!("{dead},{alive}")), &accepting()).await;
    primary.stop(Mode::Fast).await.unwrap();
    until("the problem names the host", || async {
        let summary = format!("The database at {dead} does not answer");
        problems(&process).await.iter().any(|problem| problem.summary.starts_with(&summary))
    })
    .await;
    primary.restart(Mode::Fast).await.unwrap();
    process.finish().await;
}
