//! An SMTP relay's own webhook, which a mapping reads.

use postrider_config as config;
use postrider_proto::v1::Status;
use postrider_test_support::{
    caller::{email_to, history, until},
    events::{
        bodies::rfc3339,
        now,
        signing::{PASSWORD, Post, SECRET, standard_webhook},
    },
    installed::repository,
    postgres::Database,
    process::Process,
    setup::Setup,
    smtp_client::SmtpClient,
    smtp_peer::{Action, Script, SmtpPeer, say},
};
use reqwest::Method;
use serde_json::json;

use super::{Account, Kind, UNKNOWN_USER, in_short};

/// The ID in each reply of the test's relay.
const QUEUE_ID: &str = "PEER1234";

const UNVERIFIED: &str = "550 From header sender domain not verified (bounce.shop.example)";

fn with_mapping(setup: Setup, name: &str) -> Setup {
    let file = repository(&format!("deploy/gateway/{name}.jq"));
    setup.set("providers.mail.mapping_file", file.to_str()).set("providers.mail.events.secret", SECRET)
}

#[tokio::test]
async fn the_events_of_smtp2go_name_an_email_by_the_id_in_the_reply() {
    let mut account = Account::start_with(Kind::Smtp, |setup| with_mapping(setup, "smtp2go")).await;
    let sent = account.send(&["ada+shop@example.net"]).await;
    let event = json!({
        "event": "bounce", "bounce": "hard", "message": "550 5.1.1 User unknown", "email_id": QUEUE_ID,
        "rcpt": sent.to[0], "time": rfc3339(now()),
    });
    let mislabeled = Post::new(&event).with("content-type", "application/x-www-form-urlencoded");
    for post in [Post::new(&event), Post::form(&event), mislabeled] {
        let post = post.with_password(SECRET);
        for _ in 0..2 {
            let (status, answer) = account.post(&post).await;
            assert_eq!((status, &answer["unreadable"]), (200, &json!(0)), "{answer}");
        }
        let found: Vec<String> = account.history(&sent.id).await.iter().map(in_short).collect();
        assert_eq!(found, ["Bounced NoSuchAddress"], "{}", post.body);
        assert!(account.is_suppressed(&sent.to[0]).await, "{}", post.body);
        account.app.database.execute("delete from delivery_event; delete from suppression").await;
    }
    account.app.finish().await;
}

#[tokio::test]
async fn the_backup_takes_over_from_a_relay_that_accepts_each_email_and_then_rejects_it() {
    let backup = SmtpPeer::start([]).await;
    let change = |setup| with_mapping(setup, "smtp2go").smtp("backup", backup.address).set("events.slow_after", "1s");
    let account = Account::start_with(Kind::Smtp, change).await;
    until("the backup takes over", || async {
        let id = account.app.send(email_to(&format!("{}@gmail.com", rand::random::<u64>()))).await;
        if history(&account.app.wait_for(&id, Status::SuccessSent).await) == ["1 ATTEMPT backup ACCEPTED"] {
            return true;
        }
        let event = json!({"event": "reject", "X-Postrider-Id": id});
        assert_eq!(account.post(&Post::new(event).with_password(SECRET)).await.0, 200);
        false
    })
    .await;
    account.app.finish().await;
}

#[tokio::test]
async fn the_rejection_of_an_email_that_the_relay_has_refused_changes_nothing() {
    let relay = SmtpPeer::start([Script::default().on(".", say(UNVERIFIED))]).await;
    let backup = SmtpPeer::start([]).await;
    let change = |setup| {
        with_mapping(setup, "smtp2go").set("providers.mail.port", relay.address.port()).smtp("backup", backup.address)
    };
    let account = Account::start_with(Kind::Smtp, change).await;
    let id = account.app.send(email_to("ada@example.net")).await;
    let status = account.app.wait_for(&id, Status::SuccessSent).await;
    assert_eq!(history(&status).last().unwrap(), "1 ATTEMPT backup ACCEPTED");
    let event = json!({"event": "reject", "X-Postrider-Id": id, "rcpt": "ada@example.net", "message": UNVERIFIED});
    assert_eq!(account.post(&Post::new(event).with_password(SECRET)).await.0, 200);
    assert_eq!(account.app.database.count("delivery_event").await, 0);
    account.app.finish().await;
}

#[tokio::test]
async fn a_post_needs_the_password_or_a_signature_and_a_test_of_the_url_needs_neither() {
    let mut account = Account::start_with(Kind::Smtp, |setup| with_mapping(setup, "smtp2go")).await;
    let sent = account.send(&["ada@example.net"]).await;
    let event = json!({"event": "delivered", "X-Postrider-Id": sent.id});
    let signed_by_vendor = standard_webhook("webhook", "the-key-of-the-vendor", now(), event.to_string());
    for post in [Post::new(&event), Post::new(&event).with_password("wrong"), signed_by_vendor.clone()] {
        assert_eq!(account.post(&post).await.0, 401);
    }
    assert_eq!(account.post(&Post::new("event=delivered").with_password(SECRET)).await.0, 400);
    assert_eq!(account.post(&signed_by_vendor.with_password(SECRET)).await.0, 200);

    let ours = json!({"events": [{"id": "1", "kind": "DELAYED", "message_id": sent.id}]});
    assert_eq!(account.post(&standard_webhook("webhook", PASSWORD, now(), ours.to_string())).await.0, 200);
    // This one is a bounce email.
    account.report(&[account.event(&sent, UNKNOWN_USER)]).await;
    let mut found: Vec<String> = account.history(&sent.id).await.iter().map(in_short).collect();
    found.sort();
    assert_eq!(found, ["Bounced NoSuchAddress", "Delayed", "Delivered"]);

    let url = format!("http://{}/events/mail", account.app.events_address());
    for (method, status) in [(Method::GET, 200), (Method::HEAD, 200), (Method::PUT, 405)] {
        assert_eq!(account.client.request(method, &url).send().await.unwrap().status(), status);
    }
    account.app.finish().await;
}

#[tokio::test]
async fn a_relay_that_has_reported_deliveries_is_demoted_when_they_stop() {
    let backup = SmtpPeer::start([]).await;
    let change = |setup| with_mapping(setup, "smtp2go").smtp("backup", backup.address).set("events.slow_after", "1s");
    let mut account = Account::start_with(Kind::Smtp, change).await;
    for index in 0..3 {
        let sent = account.send(&[format!("ada-{index}@gmail.com")]).await;
        let event = json!({"event": "delivered", "X-Postrider-Id": sent.id});
        assert_eq!(account.post(&Post::new(event).with_password(SECRET)).await.0, 200);
    }
    until("the backup takes over", || async {
        let id = account.app.send(email_to(&format!("{}@gmail.com", rand::random::<u64>()))).await;
        history(&account.app.wait_for(&id, Status::SuccessSent).await) == ["1 ATTEMPT backup ACCEPTED"]
    })
    .await;
    account.app.finish().await;
}

/// A relay whose first emails get this reply.
async fn relay_that_answers(reply: &str) -> SmtpPeer {
    let script = (0..50).fold(Script::default(), |script, _| script.on(".", Action::StoreAndSay(reply.to_owned())));
    SmtpPeer::start([script]).await
}

#[tokio::test]
async fn the_events_of_mailjets_relay_name_an_email_by_its_guid() {
    const GUID: &str = "a08b7f37-ed61-423a-ba75-38ed2fd4b54c";
    let relay = relay_that_answers(&format!("250 OK queued as {GUID}")).await;
    let change = |setup| with_mapping(setup, "mailjet").set("providers.mail.port", relay.address.port());
    let account = Account::start_with(Kind::Smtp, change).await;
    let id = account.app.send(email_to("ada@example.net")).await;
    account.app.wait_for(&id, Status::SuccessSent).await;
    let event = json!({
        "event": "sent", "time": now(), "MessageID": 19421777835146490_u64, "Message_GUID": GUID,
        "email": "ada@example.net", "CustomID": "", "smtp_reply": "sent (250 2.0.0 OK)",
    });
    assert_eq!(account.post(&Post::new(event).with_password(SECRET)).await.0, 200);
    assert_eq!(account.latest(&id).await, ["Delivered"]);
    account.app.finish().await;
}

/// Reads events that have nothing but an ID.
const BY_ID: &str = r#"def events: {kind: "DELIVERED", provider_message_id: .id};"#;

fn with_events_by_id(setup: Setup, relay: &SmtpPeer) -> Setup {
    let setup = setup.set("providers.mail.mapping", BY_ID).set("providers.mail.events.secret", SECRET);
    setup.set("providers.mail.port", relay.address.port())
}

#[tokio::test]
async fn the_events_of_a_relay_that_gives_no_id_name_an_email_by_its_message_id() {
    let relay = relay_that_answers("250 OK").await;
    let account = Account::start_with(Kind::Smtp, |setup| with_events_by_id(setup, &relay).submission()).await;
    let mut client = SmtpClient::connect(account.app.submission_address()).await;
    for (header, in_event) in [("<1@app.example>", "1@app.example"), ("\r\n <2@app.example>", "<2@app.example>")] {
        let email = format!("From: shop@shop.example\r\nSubject: Hi\r\nMessage-ID: {header}\r\n\r\nHello\r\n");
        let id = client.send("shop@shop.example", &["ada@example.net"], &email).await;
        account.app.wait_for(&id, Status::SuccessSent).await;
        assert_eq!(account.post(&Post::new(json!({"id": in_event})).with_password(SECRET)).await.0, 200);
        assert_eq!(account.latest(&id).await, ["Delivered"], "{in_event}");
    }
    account.app.finish().await;
}

#[tokio::test]
#[ignore = "slow"]
async fn a_relay_whose_events_match_no_email_is_not_silent() {
    let (relay, backup) = (relay_that_answers("250 OK").await, SmtpPeer::start([]).await);
    let change = |setup| with_events_by_id(setup, &relay).smtp("backup", backup.address).set("events.slow_after", "2s");
    let account = Account::start_with(Kind::Smtp, change).await;
    let send = async |index: u64| {
        let id = account.app.send(email_to(&format!("ada-{index}@gmail.com"))).await;
        (history(&account.app.wait_for(&id, Status::SuccessSent).await), id)
    };
    for index in 0..3 {
        let event = json!({"events": [{"id": "1", "kind": "DELIVERED", "message_id": send(index).await.1}]});
        assert_eq!(account.post(&standard_webhook("webhook", PASSWORD, now(), event.to_string())).await.0, 200);
    }
    for index in 3..9 {
        send(index).await;
        let event = json!({"id": format!("{index}@elsewhere.example")});
        assert_eq!(account.post(&Post::new(event).with_password(SECRET)).await.0, 200);
    }
    let database = &account.app.database;
    let sampled = "demotion_check where checked_at > (select max(finished_at) from event) + interval '5 s'";
    until("the emails are examined", || async { database.count(sampled).await > 0 }).await;
    assert_eq!(database.count("provider_state where demotions <> '[]'").await, 0);

    until("real silence moves the emails", || async { send(rand::random()).await.0 == ["1 ATTEMPT backup ACCEPTED"] })
        .await;
    account.app.finish().await;
}

#[tokio::test]
async fn a_failure_is_logged_with_its_line_and_only_the_sender_sees_the_values() {
    let (relay, database) = (SmtpPeer::start([]).await, Database::new().await);
    let setup = Setup::new()
        .smtp("mail", relay.address)
        .set("providers.mail.mapping", "# A comment.\n\ndef events: .items[];")
        .set("providers.mail.events.secret", PASSWORD)
        .set("events.listen", "127.0.0.1:0");
    let process = Process::start(&database, &setup).await;
    drop(postrider_config::crypto_provider().install_default());
    let client = reqwest::Client::builder().no_proxy().tls_certs_only([]).build().unwrap();
    let post = Post::new(json!({"items": "known as ada@example.net"})).with_password(PASSWORD);
    let (status, answer) = post.send(&client, process.events_address().await, "mail").await;
    let reason = "the mapping's `events` (line 3) failed: cannot use a value as iterable (array or object)";
    assert_eq!((status, &answer["error"]), (503, &json!(reason)));
    assert!(answer["detail"].as_str().unwrap().contains("ada@example.net"), "{answer}");
    process.wrote(reason).await;
    assert!(!process.log().contains("ada@example.net"));
    process.finish().await;
}

#[test]
fn a_mistake_in_the_settings_is_named() {
    let (mapping, secret) = ("providers.mail.mapping", "providers.mail.events.secret");
    let relay = Setup::new().smtp("mail", ([127, 0, 0, 1], 1).into()).set("events.listen", "127.0.0.1:0");
    let valid = relay.set(mapping, "def events: .;").set(secret, PASSWORD);
    for (setup, path, expected) in [
        (valid.clone().set(mapping, "def check: {};"), mapping, "expected the function `events`"),
        (valid.clone().set(mapping, "def events:\n nothing;"), mapping, "line 2: there is no function `nothing`"),
        (valid.clone().unset(secret), secret, "missing, expected the password"),
        (valid.clone().set(secret, "short"), secret, "at least 16 characters"),
        (valid.set("providers.mail.events.bounce_address", "bounces@shop.example"), secret, "whsec_"),
    ] {
        let file = tempfile::NamedTempFile::new().unwrap();
        setup.write("postgres://127.0.0.1/unused", file.path());
        let errors = config::load::<&str, &str>(Some(file.path()), []).map(drop).unwrap_err().to_string();
        assert!(errors.contains(path) && errors.contains(expected), "{errors}");
    }
}
