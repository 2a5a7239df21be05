//! Logins with API keys.

use base64::{Engine as _, prelude::BASE64_STANDARD};
use postrider_test_support::{app::TestApp, process::Process, smtp_client::SmtpClient};
use serde_json::json;

use super::*;

fn base64(text: &str) -> String {
    BASE64_STANDARD.encode(text)
}

#[tokio::test]
async fn the_password_names_the_client_in_every_form_of_auth() {
    let app = TestApp::start(&with_client(with_client(accepting(), "billing"), "orders")).await;
    // The user name is ignored, even that of another client.
    let (plain, name, key) = (base64("\0orders\0billing-key"), base64("orders"), base64("billing-key"));
    let dialogues: [&[(&str, &str)]; 5] = [
        &[(&format!("AUTH PLAIN {plain}"), "235 2.7.0")],
        &[("auth plain", "334 "), (&plain, "235")],
        &[(&format!("AUTH login {name}"), "334 UGFzc3dvcmQ6"), (&key, "235")],
        &[("AUTH LOGIN", "334 VXNlcm5hbWU6"), (&name, "334 UGFzc3dvcmQ6"), (&key, "235")],
        &[("AUTH LOGIN =", "334 UGFzc3dvcmQ6"), (&key, "235")],
    ];
    for dialogue in dialogues {
        let mut client = SmtpClient::connect(app.submission_address()).await;
        client.say(MAIL, "530 5.7.0 CREDENTIALS_MISSING: ").await;
        for (line, reply) in dialogue {
            client.say(line, reply).await;
        }
        assert!(client.log_in("orders-key").await.starts_with("503 5.5.1 "));
        client.say("EHLO again", "250").await;
        assert_eq!(client_of(&app.database, &client.send(FROM, TO, EMAIL).await).await, "billing");
    }
    app.finish().await;
}

#[tokio::test]
async fn without_clients_any_login_is_the_client_default() {
    let app = TestApp::start(&accepting()).await;
    for password in ["anything", ""] {
        let mut client = SmtpClient::connect(app.submission_address()).await;
        assert!(client.log_in(password).await.starts_with("235 "));
        assert_eq!(client_of(&app.database, &client.send(FROM, TO, EMAIL).await).await, "default");
    }
    app.finish().await;
}

#[tokio::test]
async fn a_session_is_closed_after_its_fifth_refused_login() {
    let setup =
        with_client(with_client(accepting(), "billing"), "reader").set("clients.reader.scopes", json!(["read"]));
    let app = TestApp::start(&setup).await;
    let (unknown, scope) =
        ("535 5.7.8 CREDENTIALS_UNKNOWN: ", "535 5.7.8 SCOPE_MISSING: this client lacks the scope send");
    for last_key in ["billing-key", "billing-ke"] {
        let mut client = SmtpClient::connect(app.submission_address()).await;
        for (line, reply) in [
            ("AUTH CRAM-MD5", "504 5.5.4 "),
            ("AUTH PLAIN !", "501 5.5.2 "),
            ("AUTH LOGIN", "334 "),
            ("*", "501 5.5.2 "),
        ] {
            client.say(line, reply).await;
        }
        for (key, expected) in
            [("wrong", unknown), ("", unknown), ("reader-key", scope), (&key_hash("billing-key"), unknown)]
        {
            let reply = client.log_in(key).await;
            assert!(reply.starts_with(expected), "{reply}");
            client.say(MAIL, "530 5.7.0 ").await;
        }
        let reply = client.log_in(last_key).await;
        if last_key == "billing-key" {
            client.send(FROM, TO, EMAIL).await;
        } else {
            assert!(reply.starts_with(unknown), "{reply}");
            client.expect_close().await;
        }
    }
    app.finish().await;
}

#[tokio::test]
async fn a_reload_that_revokes_a_key_or_a_scope_stops_open_sessions() {
    let database = Database::new().await;
    let setup = with_client(with_client(accepting(), "billing"), "orders");
    let service = Process::start(&database, &setup.set("clients.orders.scopes", json!(["send"]))).await;
    let address = service.submission_address().await;
    let session = async |key| {
        let mut client = SmtpClient::connect(address).await;
        client.log_in(key).await;
        client.send(FROM, TO, EMAIL).await;
        client
    };
    let (revoked, mut in_transaction) = (session("billing-key").await, session("billing-key").await);
    let reduced = session("orders-key").await;
    in_transaction.begin(FROM, TO).await;
    let settings = std::fs::read_to_string(service.settings_file()).unwrap();
    std::fs::write(service.settings_file(), settings.replace(r#"["send"]"#, r#"["read"]"#)).unwrap();
    service.reload(&key_hash("billing-key"), &key_hash("new-key"));
    service.wrote("settings reloaded").await;

    for (mut client, command) in [(revoked, MAIL), (reduced, "NOOP")] {
        client.say(command, "421 4.7.0 CREDENTIALS_UNKNOWN: ").await;
        client.expect_close().await;
    }
    assert!(in_transaction.finish(EMAIL).await.starts_with("421 4.7.0 CREDENTIALS_UNKNOWN: "));
    in_transaction.expect_close().await;
    service.wrote(r#""client":"billing","protocol":"smtp","reason":"CREDENTIALS_UNKNOWN""#).await;
    assert_eq!(database.count("message").await, 3);
    session("new-key").await;
    service.finish().await;
}
