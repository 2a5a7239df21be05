//! An SMTP relay's own webhook, which a mapping reads.

use postrider_config as config;
use postrider_proto::v1::Status;
use postrider_test_support::{
    caller::{email_to, history, until},
    events::{
        bodies::{merge, rfc3339},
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
use serde_json::{Value, json};

use super::{Account, Kind, UNKNOWN_USER, in_short};

/// The ID in each reply of the test's relay.
const QUEUE_ID: &str = "PEER1234";

const UNKNOWN: &str = "550 5.1.1 User unknown";
const BLOCKED: &str = "550 5.7.1 Client host [192.0.2.1] blocked using Spamhaus";
const UNVERIFIED: &str = "550 From header sender domain not verified (bounce.shop.example)";

fn with_mapping(setup: Setup, name: &str) -> Setup {
    let file = repository(&format!("deploy/gateway/{name}.jq"));
    setup.set("providers.mail.mapping_file", file.to_str()).set("providers.mail.events.secret", SECRET)
}

/// Posts events about one email. Each must add this to the history, and leave the address suppressed or not.
async fn assert_events(mapping: &str, rows: Vec<(Post, &str, bool)>) {
    let mut account = Account::start_with(Kind::Smtp, |setup| with_mapping(setup, mapping)).await;
    let sent = account.send(&["ada+shop@example.net"]).await;
    for (post, expected, is_suppressed) in rows {
        let post = post.with_password(SECRET);
        for _ in 0..2 {
            let (status, answer) = account.post(&post).await;
            assert_eq!((status, &answer["unreadable"]), (200, &json!(0)), "{answer}");
        }
        let found: Vec<String> = account.history(&sent.id).await.iter().map(in_short).collect();
        assert_eq!(found.join(", "), expected, "{}", post.body);
        assert_eq!(account.is_suppressed(&sent.to[0]).await, is_suppressed, "{}", post.body);
        account.app.database.execute("delete from delivery_event; delete from suppression").await;
    }
    account.app.finish().await;
}

#[tokio::test]
async fn the_events_of_smtp2go_name_an_email_by_the_id_in_the_reply() {
    let rows = [
        (json!({"event": "processed"}), "", false),
        (json!({"event": "delivered", "message": "250 OK"}), "Delivered", false),
        (json!({"event": "bounce", "bounce": "hard", "message": UNKNOWN}), "Bounced NoSuchAddress", true),
        (json!({"event": "bounce", "bounce": "soft", "message": BLOCKED}), "Bounced Blocked Ip", false),
        (json!({"event": "reject", "message": UNKNOWN}), "Bounced Other", false),
        (json!({"event": "reject", "context": "ada+shop@example.net is suppressed"}), "Bounced Other", false),
        (json!({"event": "reject", "message": UNVERIFIED}), "Bounced Other Account", false),
        (json!({"event": "reject"}), "Bounced Other Account", false),
        (json!({"event": "spam"}), "Complained", true),
    ];
    let common = json!({"email_id": QUEUE_ID, "rcpt": "ada+shop@example.net", "time": rfc3339(now())});
    let mut posts = Vec::new();
    for (fields, expected, is_suppressed) in rows {
        let event = merge(common.clone(), &fields);
        let mislabeled = Post::new(&event).with("content-type", "application/x-www-form-urlencoded");
        posts.extend([Post::new(&event), Post::form(&event), mislabeled].map(|post| (post, expected, is_suppressed)));
    }
    assert_events("smtp2go", posts).await;
}

#[tokio::test]
async fn a_rejection_by_mandrill_is_about_the_account_unless_its_reason_is_the_address_or_a_rule() {
    let event = |reject: Value| {
        let message = json!({"email": "ada+shop@example.net", "state": "rejected", "reject": reject});
        let events = json!([{"event": "reject", "_id": QUEUE_ID, "ts": now(), "msg": message}]);
        Post::form(&json!({"mandrill_events": events.to_string()}))
    };
    let rows = vec![
        (event(Value::Null), "Bounced Other Account", false),
        (event(json!({"reason": "unsigned"})), "Bounced Other Account", false),
        (event(json!({"reason": "hard-bounce"})), "Bounced Other", false),
        (event(json!({"reason": "soft-bounce"})), "Bounced Other", false),
        (event(json!({"reason": "rule"})), "Bounced Other", false),
    ];
    assert_events("mandrill", rows).await;
}

#[tokio::test]
async fn a_mapping_can_state_the_cause_of_a_bounce_or_a_delay() {
    let settings = |setup: Setup| {
        setup.set("providers.mail.mapping", "def events: .;").set("providers.mail.events.secret", SECRET)
    };
    let mut account = Account::start_with(Kind::Smtp, settings).await;
    for (kind, cause, expected) in [
        ("BOUNCED", "ACCOUNT", "Bounced Other Account"),
        ("DELAYED", "ip", "Delayed Ip"),
        ("DELIVERED", "ACCOUNT", "Delivered"),
        ("BOUNCED", "a text of the gateway's own", "Bounced Other"),
    ] {
        let sent = account.send(&[format!("{kind}-{}@example.net", cause.len())]).await;
        let post = Post::new(json!({"kind": kind, "cause": cause, "message_id": sent.id}));
        let (status, answer) = account.post(&post.with_password(SECRET)).await;
        assert_eq!((status, &answer["unreadable"]), (200, &json!(0)), "{answer}");
        assert_eq!(account.latest(&sent.id).await, [expected]);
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
async fn the_events_of_mailersend_are_read() {
    let event = |kind: &str, meta: Value| {
        let data = json!({"id": kind, "type": kind, "message_id": QUEUE_ID, "recipient": "ada+shop@example.net", "meta": meta});
        Post::new(json!({"type": format!("activity.{kind}"), "created_at": rfc3339(now()), "data": data}))
    };
    let rows = vec![
        (Post::new(json!({"type": "webhook.test"})), "", false),
        (event("sent", json!([])), "", false),
        (event("delivered", json!([])), "Delivered", false),
        (event("deferred", json!([])), "Delayed", false),
        (event("hard_bounced", json!({"bounce_code": 550, "bounce_reason": UNKNOWN})), "Bounced NoSuchAddress", true),
        (event("soft_bounced", json!({"bounce_reason": BLOCKED})), "Bounced Blocked Ip", false),
        (event("suppressed", json!([])), "Bounced Other", false),
        (event("spam_complaints", json!([])), "Complained", true),
    ];
    assert_events("mailersend", rows).await;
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

#[tokio::test]
async fn a_failure_names_the_line_of_the_mistake() {
    let mapping = r#"def lower:
        ascii_downcase;
    def place: .text;
    def events:
        if .line == 2 then [.text, 1] | map(lower)
        elif .line == 4 then place = 1 | .text.field
        elif .line == 8 then {kind: .text,
            recipient: (.missing | ascii_downcase),
            id: .text}
        elif .line == 11 then {text} | del(.a) | .b = 1 | (try error catch .)
            | .text.field
        elif .line == 12 then .text + 1
        elif .line == 13 then "\(.text | fromjson)"
        else error("no") end;"#;
    let settings =
        |setup: Setup| setup.set("providers.mail.mapping", mapping).set("providers.mail.events.secret", SECRET);
    let account = Account::start_with(Kind::Smtp, settings).await;
    // After an update through a function, only the first line of `events` is known.
    for line in [2, 4, 8, 11, 12, 13, 14] {
        let (status, answer) = account.post(&Post::new(json!({"line": line, "text": "x"})).with_password(SECRET)).await;
        assert_eq!(status, 503, "{answer}");
        assert!(answer["error"].as_str().unwrap().contains(&format!("(line {line})")), "{line}: {answer}");
    }
    account.app.finish().await;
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
