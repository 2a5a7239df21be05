//! Each client sends the same invoice: without TLS to an SMTP provider, and with TLS to one that takes fields.
//!
//! The programs in this folder read `PORT`, `SECURITY` (`none`, `starttls` or `implicit`), `POSTRIDER_API_KEY`,
//! `SUBJECT`, `TEXT` and `HTML` from their environment, and trust `SSL_CERT_FILE`.

use std::path::PathBuf;

use base64::{Engine, prelude::BASE64_STANDARD};
use postrider_test_support::{
    installed::{PYTHON, installed, repository},
    program::{Program, run, run_with_input},
};
use serde_json::{Value, json};
use tokio::{
    io::{AsyncReadExt, AsyncWriteExt},
    net::{TcpListener, TcpStream},
    process::Command,
    task::JoinHandle,
};

use super::{
    Folder, HTML, KEY, ONLY_THE_RELAY, RECIPIENTS, SENDER, SUBJECT, Security, TEXT, arrived, content, eml, pdf, port,
    relay, settings,
};
use crate::peers::gateway;

pub(super) const BOTH: &[Security] = &[Security::StartTls, Security::Implicit];

#[tokio::test]
#[ignore = "needs python"]
async fn smtplib_sends() {
    script_sends(BOTH, |folder| script(folder, PYTHON, "with_smtplib.py")).await;
}

#[tokio::test]
#[ignore = "needs django"]
async fn django_sends() {
    script_sends(BOTH, |folder| {
        let mut python = script(folder, PYTHON, "with_django.py");
        python.env("PYTHONPATH", repository("deploy/examples/python")).env("PYTHONDONTWRITEBYTECODE", "1");
        python
    })
    .await;
}

#[tokio::test]
#[ignore = "needs django"]
async fn an_outbox_worker_that_repeats_its_batch_sends_each_row_once() {
    let folder = Folder::new();
    let (relay, provider) = relay().await;
    let program = Program::serve(&format!("{}{provider}{ONLY_THE_RELAY}", settings())).await;
    let mut worker = script(&folder, PYTHON, "with_django_outbox.py");
    worker.env("PYTHONPATH", repository("deploy/examples/python")).env("PYTHONDONTWRITEBYTECODE", "1");
    worker.env("PORT", port(&program, Security::None).await.to_string()).env("POSTRIDER_API_KEY", KEY);
    run(worker).await.expect_success();

    assert_eq!(program.database().count("message").await, 3);
    let mail = arrived(&relay.inbox(), 3).await;
    assert!(content(&mail).contains("invoice.pdf"));
    program.stop().await;
}

#[tokio::test]
#[ignore = "needs nodemailer"]
async fn nodemailer_sends() {
    installed("target/peers/npm/node_modules/nodemailer");
    script_sends(BOTH, |folder| {
        let mut node = script(folder, "node", "with_nodemailer.js");
        node.env("NODE_PATH", repository("target/peers/npm/node_modules"));
        node.env("NODE_EXTRA_CA_CERTS", folder.file("server.crt"));
        node
    })
    .await;
}

#[tokio::test]
#[ignore = "needs phpmailer"]
async fn phpmailer_sends() {
    script_sends(BOTH, |folder| script(folder, "/usr/bin/php", "with_phpmailer.php")).await;
}

#[tokio::test]
#[ignore = "needs symfony mailer"]
async fn symfony_mailer_sends() {
    script_sends(BOTH, |folder| script(folder, "/usr/bin/php", "with_symfony.php")).await;
}

#[tokio::test]
#[ignore = "needs jakarta mail"]
async fn jakarta_mail_sends() {
    let jars = ["mail", "activation"].map(|name| installed(&format!("/usr/share/java/jakarta-{name}.jar")));
    let classes = Folder::new();
    let class_path = std::env::join_paths(jars.into_iter().chain([classes.file("")])).unwrap();
    let mut javac = script(&classes, "javac", "WithJakartaMail.java");
    javac.args(["-d", "."]).env("CLASSPATH", &class_path);
    run(javac).await.expect_success();
    script_sends(BOTH, |folder| {
        let mut java = folder.command("java");
        java.arg("WithJakartaMail").env("CLASSPATH", &class_path);
        java
    })
    .await;
}

#[tokio::test]
#[ignore = "needs go"]
async fn go_sends() {
    let built = Folder::new();
    // It keeps the home folder of the user, where Go caches compiled packages.
    let mut go = super::foreign("go");
    go.args(["build", "-o"]).arg(built.file("send")).arg(source("with_net_smtp.go"));
    go.env("CGO_ENABLED", "0");
    run(go).await.expect_success();
    // `SendMail` has no implicit TLS.
    script_sends(&[Security::StartTls], |folder| folder.command(built.file("send"))).await;
}

#[tokio::test]
#[ignore = "needs msmtp"]
async fn msmtp_sends() {
    sends(BOTH, async |folder, port, security| {
        let mut msmtp = folder.command(installed("/usr/bin/msmtp"));
        msmtp.args(["--host=127.0.0.1", &format!("--port={port}"), "--read-envelope-from", "--read-recipients"]);
        msmtp.args(["--user=shop", &format!("--passwordeval=echo {KEY}")]).args(match security {
            Security::None => &["--auth=plain"][..],
            Security::StartTls => &["--auth=on", "--tls=on", "--tls-trust-file=server.crt"],
            Security::Implicit => &["--auth=on", "--tls=on", "--tls-trust-file=server.crt", "--tls-starttls=off"],
        });
        run_with_input(msmtp, eml().as_bytes()).await.expect_success();
    })
    .await;
}

#[tokio::test]
#[ignore = "needs swaks"]
async fn swaks_sends() {
    sends(BOTH, async |folder, port, security| {
        let mut swaks = folder.command(installed("/usr/bin/swaks"));
        swaks.args(["--server", &format!("127.0.0.1:{port}"), "--auth-user", "shop", "--auth-password", KEY]);
        swaks.args(["--from", SENDER, "--to", &RECIPIENTS.join(",")]);
        // It writes the values of these headers in UTF-8, as they are.
        let [to, cc, _] = RECIPIENTS;
        swaks.args([
            "--h-From",
            &format!("Bücher & Co <{SENDER}>"),
            "--h-To",
            to,
            "--h-Cc",
            cc,
            "--h-Subject",
            SUBJECT,
        ]);
        swaks.args(["--attach-type", "text/plain; charset=utf-8", "--attach-body", TEXT]);
        swaks.args(["--attach-type", "text/html; charset=utf-8", "--attach-body", HTML]);
        swaks.args(["--attach-type", "application/pdf", "--attach-name", "invoice.pdf", "--attach", "@invoice.pdf"]);
        swaks.args(match security {
            Security::None => &[] as &[&str],
            Security::StartTls => &["--tls", "--tls-verify", "--tls-ca-path", "server.crt"],
            Security::Implicit => &["--tls-on-connect", "--tls-verify", "--tls-ca-path", "server.crt"],
        });
        run(swaks).await.expect_success();
    })
    .await;
}

#[tokio::test]
#[ignore = "needs curl"]
async fn curl_sends() {
    sends(BOTH, async |folder, port, security| {
        run(curl(folder, port, security, "invoice.eml")).await.expect_success();
    })
    .await;
}

/// Uploads a file of the folder as it is.
pub(super) fn curl(folder: &Folder, port: u16, security: Security, file: &str) -> Command {
    let mut curl = folder.command(installed("/usr/bin/curl"));
    let scheme = if security == Security::Implicit { "smtps" } else { "smtp" };
    curl.args(["--silent", "--show-error", "--url", &format!("{scheme}://127.0.0.1:{port}")]);
    curl.args(["--user", &format!("shop:{KEY}"), "--mail-from", SENDER, "--upload-file", file]);
    curl.args(RECIPIENTS.into_iter().flat_map(|address| ["--mail-rcpt", address]));
    if security != Security::None {
        curl.args(["--ssl-reqd", "--cacert", "server.crt"]);
    }
    curl
}

fn source(name: &str) -> PathBuf {
    repository("tests/peers/submission").join(name)
}

fn script(folder: &Folder, interpreter: &str, name: &str) -> Command {
    let mut command = folder.command(interpreter);
    command.arg(source(name));
    command
}

async fn script_sends(with_tls: &[Security], script: impl Fn(&Folder) -> Command) {
    sends(with_tls, async |folder, port, security| {
        let mut script = script(folder);
        script.env("PORT", port.to_string()).env("SECURITY", format!("{security:?}").to_lowercase());
        script.envs([("POSTRIDER_API_KEY", KEY), ("SUBJECT", SUBJECT), ("TEXT", TEXT), ("HTML", HTML)]);
        script.env("SSL_CERT_FILE", folder.file("server.crt"));
        run(script).await.expect_success();
    })
    .await;
}

/// Checks both forms of the invoice. `send` sends it to a port, and returns when the connection has ended.
pub(super) async fn sends(with_tls: &[Security], send: impl AsyncFn(&Folder, u16, Security)) {
    let folder = Folder::new();

    let (relay, provider) = relay().await;
    let program = Program::serve(&format!("{}{provider}{ONLY_THE_RELAY}", settings())).await;
    let (recording_port, recording) = record(port(&program, Security::None).await).await;
    send(&folder, recording_port, Security::None).await;
    let mail = arrived(&relay.inbox(), 1).await;
    assert_eq!((mail.sender.as_str(), sorted(&mail.recipients)), (SENDER, RECIPIENTS.to_vec()));
    let id: String = program.database().scalar("select id::text from message").await;
    assert_only_repaired(content(&mail), &data(&recording.await.unwrap()), &id);
    program.stop().await;

    let (gateway, provider) = gateway().await;
    let program = Program::serve(&(folder.settings_with_tls() + &provider)).await;
    for (&security, number) in with_tls.iter().zip(1..) {
        send(&folder, port(&program, security).await, security).await;
        let mail = arrived(&gateway.inbox(), number).await;
        assert_eq!(sorted(&mail.recipients), RECIPIENTS);
        assert_has_every_part(&serde_json::from_str(content(&mail)).unwrap());
    }
    program.stop().await;
}

fn sorted(addresses: &[String]) -> Vec<&str> {
    let mut addresses: Vec<&str> = addresses.iter().map(String::as_str).collect();
    addresses.sort_unstable();
    addresses
}

/// A port that passes one connection on to `server`, and what the client has written when it ends.
async fn record(server: u16) -> (u16, JoinHandle<String>) {
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let port = listener.local_addr().unwrap().port();
    let recording = tokio::spawn(async move {
        let (mut from_client, mut to_client) = listener.accept().await.unwrap().0.into_split();
        let (mut from_server, mut to_server) = TcpStream::connect(("127.0.0.1", server)).await.unwrap().into_split();
        tokio::spawn(async move { tokio::io::copy(&mut from_server, &mut to_client).await });
        let mut written = Vec::new();
        // A client may close its connection without reading the reply to QUIT, which resets it.
        while let Ok(count @ 1..) = from_client.read_buf(&mut written).await {
            to_server.write_all(&written[written.len() - count..]).await.unwrap();
        }
        String::from_utf8(written).unwrap()
    });
    (port, recording)
}

/// The email in what a client has written, without the dots that SMTP adds, and with CRLF.
fn data(session: &str) -> String {
    let start = session.to_ascii_uppercase().find("\r\nDATA\r\n").expect("DATA") + "\r\nDATA\r\n".len();
    let (data, _) = session[start..].split_once("\r\n.\r\n").expect("the final dot");
    data.replace("\r\n.", "\r\n").replace("\r\n", "\n").replace('\n', "\r\n") + "\r\n"
}

/// What arrived is what was sent, byte by byte, without Bcc, and below our ID and the headers that were missing.
fn assert_only_repaired(arrived: &str, sent: &str, id: &str) {
    let kept: String = sent.split_inclusive("\r\n").filter(|line| !line.starts_with("Bcc:")).collect();
    assert!(!kept.contains(RECIPIENTS[2]), "{kept}");
    let added = arrived.strip_suffix(&kept).unwrap_or_else(|| panic!("sent:\n{sent}\narrived:\n{arrived}"));
    assert!(added.contains(&format!("X-Postrider-Id: {id}\r\n")), "{added}");

    let names = |text: &str| -> Vec<String> {
        let headers = text.lines().take_while(|line| !line.is_empty());
        headers.filter_map(|line| Some(line.split_once(':')?.0.to_lowercase())).collect()
    };
    let (mut added, sent) = (names(added), names(sent));
    added.sort();
    let mut missing = vec!["date", "message-id", "x-postrider-id"];
    missing.retain(|name| !sent.iter().any(|sent| sent == name));
    assert_eq!(added, missing);
}

fn assert_has_every_part(email: &Value) {
    assert_eq!(email["from"], json!({ "address": SENDER, "name": "Bücher & Co" }), "{email:#}");
    for (field, address) in ["to", "cc", "bcc"].into_iter().zip(RECIPIENTS) {
        assert_eq!(email[field], json!([{ "address": address }]), "{email:#}");
    }
    assert_eq!(email["subject"], SUBJECT);
    for (field, sent) in [("text", TEXT), ("html", HTML)] {
        // Some clients end a text with a line break.
        assert_eq!(email[field].as_str().expect(field).replace("\r\n", "\n").trim_end(), sent);
    }
    let content = BASE64_STANDARD.encode(pdf());
    let file = json!({
        "filename": "invoice.pdf", "content_type": "application/pdf", "disposition": "attachment", "content": content,
    });
    assert_eq!(email["attachments"], json!([file]));
}
