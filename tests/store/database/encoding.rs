//! An outbox in a database that is not UTF-8.

use postrider_devtools::sandbox::postgres::Postgres;
use postrider_proto::v1::{
    ListMessagesRequest, SendEmailRequest, Status, operator_service_client::OperatorServiceClient,
};
use postrider_test_support::{
    caller::{email_to, emails, history},
    own_server::own_server,
    process::Process,
    setup::Setup,
    smtp_peer::{Action, Script, SmtpPeer},
};
use sqlx::{AssertSqlSafe, Connection as _, PgConnection};

use super::server::connect;

/// Creates a database, and returns its URL.
async fn database_in(server: &Postgres, encoding: &str) -> String {
    let mut admin = PgConnection::connect(&server.url("postgres")).await.unwrap();
    let create = format!(r#"create database "{encoding}" encoding '{encoding}' locale 'C' template template0"#);
    sqlx::raw_sql(AssertSqlSafe(create)).execute(&mut admin).await.unwrap();
    server.url(encoding)
}

/// Sends emails to a relay that answers in Russian, and checks that each goes out once and has that text.
async fn each_is_sent_once(url: &str, stored: &str) -> Process {
    // The relay writes each character as one byte.
    let answer = || Action::StoreAndSay("250 2.0.0 принято".bytes().map(char::from).collect());
    let script = (0..5).fold(Script::default(), |script, _| script.on(".", answer()));
    let relay = SmtpPeer::start(vec![script; 20]).await;
    let process = Process::start_at(url, &Setup::new().smtp("relay", relay.address)).await;
    let ids = process.send_all(emails("ada", 5)).await;
    for status in process.wait_for_all(&ids, Status::SuccessSent).await {
        assert_eq!(history(&status), ["1 ATTEMPT relay ACCEPTED"]);
    }
    let first = process.status(&ids[0]).await;
    assert!(format!("{first:?}").contains(stored), "{first:?}");
    assert_eq!(relay.seen().stored.len(), ids.len());
    process
}

async fn finds_every_spelling(process: &Process) {
    let id = process.send(SendEmailRequest { idempotency_key: "Müller-7".into(), ..email_to("jm@example.net") }).await;
    for text in ["MÜLLER", "Mueller 7", "muller"] {
        let request = ListMessagesRequest { search: text.into(), ..Default::default() };
        let page = OperatorServiceClient::new(process.channel()).list_messages(request).await.unwrap().into_inner();
        assert_eq!(page.messages[0].message_id, id, "{text}");
    }
}

#[tokio::test]
#[ignore = "slow"]
async fn no_outbox_is_created_in_an_encoding_that_lacks_characters() {
    let server = own_server().await;
    for encoding in ["LATIN1", "WIN1252", "EUC_JP"] {
        let error = connect(&database_in(&server, encoding).await).await.err().unwrap();
        assert!(error.contains(&format!("its encoding is {encoding}")) && error.contains("'UTF8'"), "{error}");
    }
    let process = each_is_sent_once(&database_in(&server, "SQL_ASCII").await, "принято").await;
    finds_every_spelling(&process).await;
    process.finish().await;
}

#[tokio::test]
#[ignore = "slow"]
async fn an_outbox_that_exists_in_such_an_encoding_sends_each_email_once() {
    let server = own_server().await;
    let url = database_in(&server, "WIN1252").await;
    let mut earlier_version = PgConnection::connect(&url).await.unwrap();
    sqlx::raw_sql("create schema postrider; set search_path = postrider").execute(&mut earlier_version).await.unwrap();
    sqlx::migrate!().run(&mut earlier_version).await.unwrap();
    let process = each_is_sent_once(&url, "???????").await;
    assert!(process.wrote("the database cannot store every text").await.contains("WIN1252"));
    let cyrillic = SendEmailRequest { idempotency_key: "заказ".to_owned(), ..email_to("ada@example.net") };
    let refusal = process.try_send(cyrillic).await.unwrap_err();
    assert!(refusal.message().contains("the database's encoding"), "{refusal:?}");
    finds_every_spelling(&process).await;
    process.finish().await;
}
