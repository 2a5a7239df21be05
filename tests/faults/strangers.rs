//! Refusals with words that a recipient or a receiver has chosen: other emails are not held up.

use postrider::proto::v1::Status;

use crate::support::{
    app::TestApp,
    caller::{email_to, history},
    setup::Setup,
    smtp_peer::{Script, SmtpPeer},
};

/// Two relays that give this reply to every recipient outside `example.net`.
async fn relays(reply: &'static str) -> (TestApp, [SmtpPeer; 2]) {
    let refuse = move |line: &str| (line.starts_with("RCPT") && !line.contains("@example.net")).then(|| reply.into());
    let scripts = vec![Script::default().answering(refuse); 100];
    let peers = [SmtpPeer::start(scripts.clone()).await, SmtpPeer::start(scripts).await];
    let setup = Setup::new().smtp("first", peers[0].address).smtp("second", peers[1].address);
    (TestApp::start(&setup.set("retry.pause", "1h")).await, peers)
}

async fn send_once(app: &TestApp, address: &str) {
    let id = app.send(email_to(address)).await;
    app.wait(&id, |status| !status.events.is_empty() && status.status() != Status::InProcess).await;
}

#[tokio::test]
async fn a_refusal_of_one_recipient_leaves_both_relays_in_use() {
    for (address, reply) in [
        (r#""a> smtp relay limit <b"@own.example"#, r#"550 <"a> smtp relay limit <b"@own.example>: no"#),
        ("ada@spfarms.example", "550 5.4.4 no MX for spfarms.example"),
        ("ada@own.example", "550 5.2.1 The sending account is disabled"),
        ("ada@own.example", "550 host mx.own.example said: 550 The sending account is disabled"),
        // Nothing in these replies shows that they are the receiver's, except that both relays give them.
        ("ada@own.example", "550 5.7.1 The sending account is disabled"),
        ("ada@own.example", "550 5.7.26 DMARC has failed"),
        ("ada@own.example", "450 Daily sending quota exceeded"),
    ] {
        let (app, _peers) = relays(reply).await;
        send_once(&app, address).await;
        assert!(!app.waits("first") && !app.waits("second"), "{reply}");
        let id = app.send(email_to("bob@example.net")).await;
        let status = app.wait_for(&id, Status::SuccessSent).await;
        assert_eq!(history(&status), ["1 ATTEMPT first ACCEPTED"], "{reply}");
        app.finish().await;
    }
}

#[tokio::test]
async fn a_refusal_of_three_emails_by_both_relays_is_about_our_accounts() {
    let (app, _peers) = relays("550 5.7.1 The sending account is disabled").await;
    for address in ["ada@one.example", "bob@two.example", "eve@three.example"] {
        assert!(!app.waits("first") && !app.waits("second"), "before {address}");
        send_once(&app, address).await;
    }
    assert!(app.waits("first") && app.waits("second"));
    app.finish().await;
}
