//! SMTP smuggling: a server takes text in a message for its end, and what follows for a second message.
//!
//! Debian's postfix by default takes a dot between bare line feeds for the end of the data.

use std::{io, process::Command};

use bytes::Bytes;
use postrider_config::{SmtpProvider as Settings, SmtpTls};
use postrider_email::{delivery::OutcomeClass, message::Attachment};
use postrider_provider::{Provider, SendRequest};
use postrider_test_support::postfix::Postfix;
use tokio::{
    io::{AsyncBufReadExt, AsyncReadExt, AsyncWriteExt, BufReader},
    net::TcpStream,
};

use super::{message_from_to, provider, settings, verdict};

/// Sequences that some servers take for the end of the data.
const ENDS: [&str; 8] = ["\n.\n", "\n.\r\n", "\r\n.\n", "\r.\r", "\r\n.\r", "\r.\r\n", "\n\n.\n\n", "\r\n.\r\n"];

const SMUGGLED: &str = "MAIL FROM:<admin@evil.example>\r\nRCPT TO:<victim@example.com>\r\nDATA\r\n\
                        From: admin@evil.example\r\nSubject: smuggled\r\n\r\nsmuggled\r\n.\r\n";

/// The settings of the server: clear text, so that the test can also send commands itself.
const CLEAR_TEXT: &str = "smtpd_tls_security_level = none\n";

#[tokio::test]
#[ignore = "needs postfix and root"]
async fn no_text_in_a_message_becomes_a_second_message() {
    let postfix = Postfix::start(CLEAR_TEXT);
    let address = ([127, 0, 0, 1], postfix.port).into();
    let relay = provider(&Settings { tls: SmtpTls::None, ..settings(address) });
    let mut sent = 0;
    for end in ENDS {
        for insert in [in_text, in_html, in_attachment] {
            let payload = format!("Hello{end}{SMUGGLED}Bye{end}");
            let mut request = message_from_to("from@sender.example", &["a@example.com"]);
            insert(&mut request, payload);
            let outcome = relay.send(request).await;
            assert_eq!(verdict(&outcome).0, OutcomeClass::Accepted, "{end:?}");
            sent += 1;
        }
    }
    let delivered = postfix.delivered(sent).await;
    assert_eq!(delivered.len(), sent, "one for each that was sent");
    assert!(!postfix.log().contains("evil.example"), "{}", postfix.log());
    assert!(!postfix.log().contains("victim@example.com"), "{}", postfix.log());
}

/// Shows that this server is vulnerable, without which the test above would prove nothing.
#[tokio::test]
#[ignore = "needs postfix and root"]
async fn unescaped_data_becomes_two_messages_if_the_server_takes_bare_line_feeds() {
    let postfix = Postfix::start(CLEAR_TEXT);
    send_unescaped(postfix.port, &format!("Subject: unescaped\r\n\r\nHello\n.\r\n{SMUGGLED}"))
        .await
        .expect("a conversation");
    let expected = if refuses_bare_line_feeds() { 0 } else { 2 };
    let delivered = postfix.delivered(expected).await;
    assert_eq!(delivered.len(), expected, "{}", postfix.log());
}

fn in_text(request: &mut SendRequest, payload: String) {
    email(request).text = Some(payload);
}

fn in_html(request: &mut SendRequest, payload: String) {
    email(request).html = Some(format!("<p>{payload}</p>"));
}

fn in_attachment(request: &mut SendRequest, payload: String) {
    email(request).attachments.push(Attachment {
        filename: "note.txt".to_owned(),
        content_type: "text/plain".to_owned(),
        content: Bytes::from(payload),
        content_id: None,
    });
}

fn email(request: &mut SendRequest) -> &mut postrider_email::message::Email {
    &mut std::sync::Arc::make_mut(&mut request.message).email
}

/// Whether this postfix has the newer setting, and it is on by default.
fn refuses_bare_line_feeds() -> bool {
    let default = Command::new("/usr/sbin/postconf").args(["-dh", "smtpd_forbid_bare_newline"]).output();
    let default = default.expect("postconf runs").stdout;
    matches!(String::from_utf8_lossy(&default).trim(), "yes" | "normalize" | "reject")
}

/// Sends the data unchanged.
async fn send_unescaped(port: u16, data: &str) -> io::Result<()> {
    let mut stream = BufReader::new(TcpStream::connect(("127.0.0.1", port)).await?);
    let mut reply = String::new();
    stream.read_line(&mut reply).await?;
    for command in ["HELO client.example", "MAIL FROM:<from@sender.example>", "RCPT TO:<a@example.com>", "DATA"] {
        stream.write_all(format!("{command}\r\n").as_bytes()).await?;
        stream.read_line(&mut reply).await?;
    }
    stream.write_all(data.as_bytes()).await?;
    stream.write_all(b"QUIT\r\n").await?;
    stream.read_to_string(&mut reply).await.map(drop)
}
