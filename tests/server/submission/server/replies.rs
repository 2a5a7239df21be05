//! The replies to emails. The session goes on after each refusal, and a refused email is not stored.

use postrider_devtools::sandbox::postgres::Mode;
use postrider_test_support::{
    app::TestApp,
    clock::TestClock,
    own_server::own_server,
    process::Process,
    smtp_client::{SmtpClient, queued_id},
};
use serde_json::json;

use super::*;

#[tokio::test]
async fn an_email_is_committed_before_its_250_and_a_duplicate_gets_the_first_id() {
    let app = TestApp::start(&accepting().set("submission.hostname", "mail.example.com")).await;
    let mut client = SmtpClient::open(app.submission_address()).await.unwrap();
    assert_eq!(client.reply().await, "220 mail.example.com ESMTP Postrider");
    assert_eq!(
        client.command("EHLO client.example").await,
        "250-mail.example.com\r\n250-SIZE 41943040\r\n250-8BITMIME\r\n250-PIPELINING\r\n250-ENHANCEDSTATUSCODES\r\n\
         250-SMTPUTF8\r\n250 AUTH PLAIN LOGIN"
    );
    let keyed = format!("X-Postrider-Idempotency-Key: order-1\r\n{EMAIL}");
    let id = client.send(FROM, TO, &keyed).await;
    assert_eq!(client_of(&app.database, &id).await, "default");
    assert_eq!(app.status(&id).await.message_id, id);
    assert_eq!(client.send(FROM, TO, &keyed).await, id);

    let reused = client.try_send(FROM, TO, keyed + "More.\r\n").await;
    assert!(reused.starts_with("554 5.6.0 IDEMPOTENCY_KEY_REUSED: ") && reused.ends_with(&id), "{reused}");
    let invalid = client.try_send(FROM, TO, format!("X-Postrider-Priority: söön\r\n{EMAIL}")).await;
    assert!(
        invalid.starts_with("554 5.6.0 INVALID_REQUEST: ") && invalid.contains("X-Postrider-Priority"),
        "{invalid}"
    );
    assert_eq!(app.database.count("message").await, 1);
    client.say("QUIT", "221 2.0.0").await;
    client.expect_close().await;
    app.finish().await;
}

#[tokio::test]
async fn wrong_commands_and_recipients_are_refused_one_by_one() {
    let app = TestApp::start(&accepting().set("policy.recipients", json!(["example.org"]))).await;
    let mut client = SmtpClient::connect(app.submission_address()).await;
    for (command, reply) in [
        ("RCPT TO:<ada@example.org>", "503 5.5.1 "),
        ("DATA", "503 5.5.1 "),
        ("BDAT 5 LAST", "500 5.5.1 "),
        ("XCLIENT ADDR=192.0.2.1", "500 5.5.1 "),
        ("", "500 5.5.1 "),
        ("NO\rOP", "500 5.5.2 "),
        ("STARTTLS", "502 5.5.1 "),
        ("VRFY ada", "252 "),
        ("MAIL", "501 5.5.4 "),
        (MAIL, "250 2.1.0 "),
        (MAIL, "503 5.5.1 "),
        ("AUTH PLAIN AHUAcA==", "503 5.5.1 "),
        ("RCPT ada@example.org", "501 5.5.4 "),
        ("RCPT TO:<>", "553 5.1.3 INVALID_REQUEST: the recipient is empty"),
        ("RCPT TO:<root>", "553 5.1.3 INVALID_REQUEST: the recipient has no \"@\""),
        ("RCPT TO:<a@example.org>, <b@example.org>", "553 5.1.3 "),
        ("RCPT TO:<a@exa☃mple!.org>", "553 5.1.3 "),
        ("RCPT TO:<ada@example.net>", "550 5.7.1 INVALID_REQUEST: the recipient is not in policy.recipients"),
        ("DATA", "503 5.5.1 "),
        ("RCPT TO:<forgotten@example.org>", "250 2.1.5 "),
        ("RSET", "250 "),
        ("DATA", "503 5.5.1 "),
        (MAIL, "250 "),
        ("RCPT TO:<ada@example.net>", "550 "),
        ("RCPT TO:<ada@example.org>", "250 "),
    ] {
        client.say(command, reply).await;
    }
    client.write(b"RCPT TO:<j\xfcrgen@example.org>\r\n").await;
    client.expect("553 5.1.3 INVALID_REQUEST: the recipient is not UTF-8").await;
    client.say("DATA", "354 ").await;
    let id = queued_id(&client.finish(EMAIL).await).expect("accepted");
    let recipients: Vec<String> = app.status(&id).await.recipients.into_iter().map(|one| one.address).collect();
    assert_eq!(recipients, TO);
    app.finish().await;
}

#[tokio::test]
async fn the_rate_and_the_quota_of_a_client_give_451() {
    let setup = with_client(with_client(accepting(), "hasty"), "spent");
    let setup = setup.set("clients.hasty.calls_per_second", 1).set("clients.spent.messages_per_day", 1);
    let app = TestApp::start(&setup).await;

    let mut hasty = SmtpClient::connect(app.submission_address()).await;
    hasty.log_in("hasty-key").await;
    hasty.write(format!("{MAIL}\r\nRSET\r\n").repeat(20)).await;
    hasty.expect("250 2.1.0").await;
    let mut replies = Vec::new();
    for _ in 1..40 {
        replies.push(hasty.reply().await);
    }
    let limited = "451 4.7.1 RATE_LIMITED: this client may make 1 call a second";
    assert!(replies.iter().any(|reply| reply.starts_with(limited)), "{replies:?}");

    let mut spent = SmtpClient::connect(app.submission_address()).await;
    spent.log_in("spent-key").await;
    spent.send(FROM, TO, EMAIL).await;
    let reply = spent.try_send(FROM, TO, EMAIL).await;
    assert!(reply.starts_with("451 4.7.1 QUOTA_USED_UP: "), "{reply}");
    spent.say("NOOP", "250").await;
    assert_eq!(app.database.count("message").await, 1);
    app.finish().await;
}

#[tokio::test]
async fn the_limit_for_one_address_gives_451_and_spares_an_archive() {
    let app = TestApp::start(&accepting().set("policy.emails_per_recipient_per_hour", 1)).await;
    let mut client = SmtpClient::connect(app.submission_address()).await;
    client.send(FROM, &["ada@example.org", "archive@example.com"], EMAIL).await;
    let reply = client.try_send(FROM, TO, EMAIL).await;
    let limited = "451 4.7.1 RATE_LIMITED: this client may send 1 email an hour to one address, and recipient 1 of this \
                   email has reached that; try again in ";
    assert!(reply.starts_with(limited), "{reply}");
    client.send(FROM, &["bob@example.org", "archive@example.com"], EMAIL.replace("ada@", "bob@")).await;
    assert_eq!(app.database.count("message").await, 2);
    app.finish().await;
}

#[tokio::test]
#[ignore = "slow"]
async fn a_database_that_is_away_gives_451_and_the_session_goes_on() {
    let postgres = own_server().await;
    let setup = accepting().set("database.acquire_timeout", "2s").set("server.call_timeout", "2m");
    let service = Process::start_at(&postgres.url("postrider"), &setup).await;
    let mut client = SmtpClient::connect(service.submission_address().await).await;
    postgres.stop(Mode::Immediate).await.unwrap();
    let away = "451 4.3.0 DATABASE_UNAVAILABLE: ";
    let reply = client.try_send(FROM, TO, EMAIL).await;
    assert!(reply.starts_with(away), "{reply}");

    postgres.restart(Mode::Fast).await.unwrap();
    let retries = async {
        loop {
            match client.try_send(FROM, TO, EMAIL).await {
                reply if reply.starts_with(away) => {}
                reply => break reply,
            }
        }
    };
    let reply = tokio::time::timeout(postrider_test_support::caller::WAIT_TIMEOUT, retries)
        .await
        .expect("the database is back");
    assert!(reply.starts_with(QUEUED), "{reply}");
    service.kill().await;
}

#[tokio::test]
async fn a_commit_that_fails_gives_451_without_the_words_of_the_database() {
    let app = TestApp::start(&accepting()).await;
    app.database.execute("alter table message add constraint refused check (sender <> 'no@example.com')").await;
    let mut client = SmtpClient::connect(app.submission_address()).await;
    let reply = client.try_send(FROM, TO, EMAIL.replace("shop@", "no@")).await;
    assert!(reply.starts_with("451 4.3.0 INTERNAL_ERROR: ") && !reply.contains("constraint"), "{reply}");
    client.send(FROM, TO, EMAIL).await;
    app.finish().await;
}

#[tokio::test]
#[ignore = "slow"]
async fn a_commit_that_takes_too_long_gives_451() {
    let app = TestApp::start(&accepting().set("server.call_timeout", "2s")).await;
    let _clock = TestClock::without_stalls();
    let mut lock = app.database.sql.begin().await.unwrap();
    sqlx::query("lock table pending in share mode").execute(&mut *lock).await.unwrap();
    let mut client = SmtpClient::connect(app.submission_address()).await;
    let reply = client.try_send(FROM, TO, EMAIL).await;
    assert!(reply.starts_with("451 4.3.0 DEADLINE_PASSED: "), "{reply}");
    client.say(MAIL, "250").await;
    lock.rollback().await.unwrap();
    app.finish().await;
}
