//! What real clients send, whether or not RFC 5321 allows it, and what then arrives at a relay.

use std::sync::Arc;

use postrider_devtools::sandbox::{
    inbox::Mail,
    smtp::{SmtpOptions, SmtpServer},
};
use postrider_proto::v1::Status;
use postrider_test_support::{
    app::TestApp,
    smtp_client::{SmtpClient, queued_id},
};

use super::*;

/// A service that sends to a relay, and a session with it.
struct Relayed {
    app: TestApp,
    relay: SmtpServer,
    client: SmtpClient,
}

impl Relayed {
    async fn start() -> Self {
        let relay = SmtpServer::start(SmtpOptions::default()).await.unwrap();
        let app = TestApp::start(&Setup::new().submission().smtp("relay", relay.address())).await;
        Self { client: SmtpClient::connect(app.submission_address()).await, app, relay }
    }

    /// Sends this MAIL command, and these bytes with the final dot among them. Returns what the relay gets.
    async fn send(&mut self, mail: &str, recipient: &str, bytes: impl AsRef<[u8]>) -> (Arc<Mail>, String) {
        self.client.say(mail, "250").await;
        self.client.say(&format!("RCPT TO:<{recipient}>"), "250").await;
        self.client.say("DATA", "354").await;
        self.client.write(bytes).await;
        let id = queued_id(&self.client.expect(QUEUED).await).unwrap();
        self.app.wait_for(&id, Status::SuccessSent).await;
        let [mail] = &self.relay.inbox().by_recipient(recipient)[..] else { panic!("not one email for {recipient}") };
        assert_eq!(mail.recipients, [recipient]);
        (mail.clone(), String::from_utf8_lossy(mail.content.bytes().unwrap()).into_owned())
    }
}

#[tokio::test]
async fn commands_are_understood_as_clients_write_them() {
    let app = TestApp::start(&accepting()).await;
    let mut client = SmtpClient::greeted(app.submission_address()).await;
    for hello in ["ehlo my_laptop (2)", "EHLO", "HELO [::1]", "Ehlo büro"] {
        client.say(hello, "250").await;
    }
    client.write(b"EHLO b\xfcro\nnoop\n").await;
    client.expect("250-").await;
    client.expect("250 ").await;
    for (mail, rcpt) in [
        ("mail from:<shop@example.com>", "rcpt to:<ada@example.org>"),
        ("MAIL FROM: <shop@example.com>", "RCPT TO: <ada@example.org> "),
        ("MAIL FROM: shop@example.com SIZE=10", "RCPT TO: ada@example.org"),
        ("MAIL FROM:<shop@example.com> AUTH=<> BODY=8BITMIME SMTPUTF8", "RCPT TO:<ada@example.org> NOTIFY=NEVER"),
        ("MAIL FROM:<<shop@example.com>>", "RCPT TO:<Ada <ada@example.org>>"),
        ("MAIL FROM:<Shop <shop@example.com>> SIZE=10", "RCPT TO:<<ada@example.org>>"),
        ("MAIL FROM:shop@example.com BODY=7bit", "RCPT TO:<@relay.example:ada@example.org>"),
    ] {
        client.say(mail, "250").await;
        client.say(rcpt, "250").await;
        client.say("data", "354").await;
        // Without a header From, the sender is that of MAIL.
        let id = queued_id(&client.finish("Subject: Hello\r\n\r\nHello.").await).expect(mail);
        let sender: String = app.database.scalar(&format!("select sender from message where id = '{id}'")).await;
        assert_eq!((sender.as_str(), app.status(&id).await.recipients[0].address.as_str()), (FROM, TO[0]));
    }
    app.finish().await;
}

#[tokio::test]
async fn commands_may_be_pipelined_and_a_session_has_no_limit_on_them() {
    let app = TestApp::start(&accepting()).await;
    let mut client = SmtpClient::connect(app.submission_address()).await;
    client.write("NOOP\r\n".repeat(2_000)).await;
    for _ in 0..2_000 {
        client.expect("250 ").await;
    }
    let envelope = format!("{MAIL}\r\nRCPT TO:<root>\r\nRCPT TO:<ada@example.org>\r\nDATA\r\n");
    client.write(&envelope).await;
    for _ in 0..120 {
        for reply in ["250 2.1.0", "553", "250 2.1.5", "354"] {
            client.expect(reply).await;
        }
        client.write(format!("{EMAIL}.\r\n{envelope}")).await;
        client.expect(QUEUED).await;
    }
    // The last email never gets its dot.
    client.write(EMAIL).await;
    drop(client);
    let database = app.database.clone();
    app.finish().await;
    assert_eq!(database.count("message").await, 120);
}

#[tokio::test]
async fn missing_senders_and_headers_are_made_up_for_and_bcc_is_removed() {
    let mut relayed = Relayed::start().await;
    for (index, mail) in ["MAIL FROM:<>", "MAIL FROM:<root@host>", "MAIL FROM:root"].into_iter().enumerate() {
        let (mail, _) = relayed.send(mail, &format!("null-{index}@example.org"), format!("{EMAIL}.\r\n")).await;
        assert_eq!(mail.sender, FROM);
    }
    let cron = "From: root (Cron Daemon)\r\nTo: root\r\nSubject: Cron\r\n\r\nDone.\r\n.\r\n";
    let (_, text) = relayed.send(MAIL, "cron@example.org", cron).await;
    assert!(text.contains(FROM) && text.contains("cron@example.org") && !text.contains("To: root"), "{text}");

    let (_, text) = relayed.send(MAIL, "bare@example.org", "Only a body.\r\n.\r\n").await;
    for part in ["From: ", "Date: ", "Message-ID: ", "\r\n\r\nOnly a body.\r\n"] {
        assert!(text.contains(part), "{part}: {text}");
    }
    let (_, text) = relayed.send(MAIL, "blind@example.org", format!("Bcc: hidden@example.org\r\n{EMAIL}.\r\n")).await;
    assert!(!text.contains("hidden"), "{text}");

    let reply = relayed.client.try_send("", TO, cron.trim_end_matches(".\r\n")).await;
    assert!(reply.starts_with("554 5.6.0 INVALID_REQUEST: ") && reply.contains("From"), "{reply}");
    relayed.app.finish().await;
}

#[tokio::test]
async fn only_crlf_dot_crlf_ends_an_email() {
    let mut relayed = Relayed::start().await;
    // smtplib doubles a dot after a bare LF, and curl does not.
    for (recipient, body) in [("smtplib@example.org", "a\n..\n..b\nc"), ("curl@example.org", "a\n.\n.b\nc")] {
        let (_, text) = relayed.send(MAIL, recipient, format!("Subject: Dots\n\n{body}\r\n.\r\n")).await;
        assert!(text.ends_with("\r\n\r\na\r\n.\r\n.b\r\nc\r\n"), "{text:?}");
    }
    let second = format!("{MAIL}\r\nRCPT TO:<second@example.org>\r\nDATA\r\nSubject: Second\r\n");
    let ends = ["\n.\n", "\n.\r\n", "\r\n.\n", "\r.\r", "\r\n.\r", "\r.\r\n"];
    for (index, end) in ends.into_iter().enumerate() {
        let data = format!("{EMAIL}a{end}{second}.\r\n");
        let (_, text) = relayed.send(MAIL, &format!("first-{index}@example.org"), data).await;
        assert!(text.ends_with(&second), "{end:?}: {text:?}");
    }
    assert_eq!((relayed.app.database.count("message").await, relayed.relay.inbox().count()), (8, 8));
    relayed.app.finish().await;
}

#[tokio::test]
async fn long_lines_and_8_bit_bytes_need_no_parameter() {
    let mut relayed = Relayed::start().await;
    let html = "<p>Hello</p>".repeat(10_000);
    let (mail, _) =
        relayed.send(MAIL, "html@example.org", format!("Content-Type: text/html\r\n\r\n{html}\r\n.\r\n")).await;
    let parsed = mail_parser::MessageParser::new().parse(&mail.content.bytes().unwrap()[..]).unwrap();
    assert_eq!(parsed.body_html(0).unwrap().trim_end(), html);

    let body = "Content-Type: text/plain; charset=utf-8\r\nContent-Transfer-Encoding: 8bit\r\n\r\nGrüße\r\n";
    let (mail, text) = relayed.send(MAIL, "utf8@example.org", format!("Subject: Grüße\r\n{body}.\r\n")).await;
    assert!(mail.subject == "Grüße" && text.ends_with(body), "{text}");
    let (mail, _) = relayed.send(MAIL, "latin1@example.org", b"Subject: Gr\xfc\xdfe\r\n\r\nHello.\r\n.\r\n").await;
    assert_eq!(mail.subject, "Grüße");
    relayed.app.finish().await;
}

#[tokio::test]
async fn one_message_id_in_a_transaction_for_each_recipient_gives_an_email_for_each() {
    let mut relayed = Relayed::start().await;
    let data = "Message-ID: <one@example.com>\r\nDate: Tue, 1 Dec 2026 10:00:00 +0000\r\nFrom: shop@example.com\r\n\
                To: ada@example.org, bob@example.org\r\nSubject: Hello\r\n\r\nHello.\r\n";
    for recipient in ["ada@example.org", "bob@example.org"] {
        let id = relayed.client.send(FROM, &[recipient], data).await;
        let status = relayed.app.wait_for(&id, Status::SuccessSent).await;
        assert_eq!(status.recipients.iter().map(|one| one.address.as_str()).collect::<Vec<_>>(), [recipient]);
    }
    assert_eq!(relayed.app.database.count("message").await, 2);
    relayed.app.finish().await;
}

#[tokio::test]
async fn an_http_request_or_an_endless_line_ends_the_session() {
    let app = TestApp::start(&accepting()).await;
    let commands = format!("EHLO page\r\n{MAIL}\r\nRCPT TO:<ada@example.org>\r\nDATA\r\n{EMAIL}.\r\n");
    for (target, reply) in [("/".to_owned(), "500 5.5.1 "), ("/x".repeat(7_000), "500 5.5.2 ")] {
        let mut client = SmtpClient::greeted(app.submission_address()).await;
        client.write(format!("POST {target} HTTP/1.1\r\nHost: localhost\r\n\r\n{commands}")).await;
        client.expect(reply).await;
        client.expect_close().await;
    }
    assert_eq!(app.database.count("message").await, 0);
    app.finish().await;
}
