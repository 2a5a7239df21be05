//! Third-party clients that send through `submission.listen` and `submission.listen_tls`.

mod clients;
mod every_kind;
mod postfix;
mod relay_webhook;
mod resets;
mod signatures;

use std::{path::PathBuf, sync::Arc, time::Duration};

use base64::{Engine, prelude::BASE64_STANDARD};
use postrider_config::KeyHash;
use postrider_devtools::sandbox::{
    Inbox,
    inbox::Mail,
    smtp::{SmtpOptions, SmtpServer},
};
use postrider_test_support::program::Program;
use tempfile::TempDir;
use tokio::process::Command;

use super::foreign;

/// The API key of the client `shop`.
const KEY: &str = "postrider_5b1f0c7e9a2d4c6880e3f7a1b9d5c2e4";

const SENDER: &str = "shop@shop.example";

/// In To, Cc and Bcc.
const RECIPIENTS: [&str; 3] = ["ada@example.com", "anna@example.com", "archive@shop.example"];

const SUBJECT: &str = "Ihre Rechnung № 4711 für Bücher";
const TEXT: &str = "Grüße!\n.hidden begins with a dot.\nDanke";
const HTML: &str = "<style>\n.total { color: green }\n</style><p class=\"total\">Grüße, 12 €</p>";

/// It has every byte, and a line with only a dot.
fn pdf() -> Vec<u8> {
    [b"%PDF-1.4\n".to_vec(), (0..=255).collect(), b"\r\n.\r\n%%EOF\n".to_vec()].concat()
}

/// The invoice as a script writes it: with LF, with Bcc, and without Date and Message-ID.
fn eml() -> String {
    let [to, cc, bcc] = RECIPIENTS;
    let subject = BASE64_STANDARD.encode(SUBJECT);
    let file: String = pdf().chunks(57).map(|line| BASE64_STANDARD.encode(line) + "\n").collect();
    format!(
        "From: =?UTF-8?Q?B=C3=BCcher_=26_Co?= <{SENDER}>\nTo: {to}\nCc: {cc}\nBcc: {bcc}\n\
         Subject: =?UTF-8?B?{subject}?=\nMIME-Version: 1.0\nContent-Type: multipart/mixed; boundary=outer\n\n\
         --outer\nContent-Type: multipart/alternative; boundary=inner\n\n\
         --inner\nContent-Type: text/plain; charset=utf-8\nContent-Transfer-Encoding: 8bit\n\n{TEXT}\n\
         --inner\nContent-Type: text/html; charset=utf-8\nContent-Transfer-Encoding: 8bit\n\n{HTML}\n--inner--\n\
         --outer\nContent-Type: application/pdf\nContent-Disposition: attachment; filename=invoice.pdf\n\
         Content-Transfer-Encoding: base64\n\n{file}--outer--\n"
    )
}

/// How a client protects its connection.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Security {
    None,
    StartTls,
    Implicit,
}

/// The folder in which clients run: with the invoice, and the certificate of the server.
struct Folder(TempDir);

impl Folder {
    fn new() -> Self {
        let folder = Self(tempfile::tempdir().unwrap());
        let made = rcgen::generate_simple_self_signed(["localhost".to_owned(), "127.0.0.1".to_owned()]).unwrap();
        folder.write("server.crt", made.cert.pem());
        folder.write("server.key", made.signing_key.serialize_pem());
        folder.write("invoice.pdf", pdf());
        folder.write("invoice.eml", eml());
        folder
    }

    fn file(&self, name: &str) -> PathBuf {
        self.0.path().join(name)
    }

    fn write(&self, name: &str, content: impl AsRef<[u8]>) {
        std::fs::write(self.file(name), content).unwrap();
    }

    /// A program that runs here, without the settings of the user who runs the tests.
    fn command(&self, program: impl AsRef<std::ffi::OsStr>) -> Command {
        let mut command = foreign(program);
        command.current_dir(self.0.path()).env_clear().env("HOME", self.0.path()).env("LC_ALL", "C.UTF-8");
        command.env("PATH", std::env::var_os("PATH").unwrap_or_default());
        command
    }

    /// Settings for both ports. A login needs TLS.
    fn settings_with_tls(&self) -> String {
        let (certificate, key) = (self.file("server.crt"), self.file("server.key"));
        let tls = format!("[server.tls]\ncertificate_file = {certificate:?}\nkey_file = {key:?}\n");
        format!("{}listen_tls = \"127.0.0.1:0\"\n{tls}", settings())
    }
}

/// Settings for the client `shop`, and one port without TLS.
fn settings() -> String {
    let hash = KeyHash::from_key(KEY.as_bytes());
    format!("[clients.shop]\nkeys = [\"{hash}\"]\n[submission]\nlisten = \"127.0.0.1:0\"\n")
}

/// The port for that kind of connection.
async fn port(program: &Program, security: Security) -> u16 {
    let message = match security {
        Security::None | Security::StartTls => "emails are accepted by SMTP",
        Security::Implicit => "emails are accepted by SMTP over TLS",
    };
    program.logged_address(message).await.port()
}

/// An SMTP provider, and its settings under the name `relay`.
async fn relay() -> (SmtpServer, String) {
    let relay = SmtpServer::start(SmtpOptions::default()).await.unwrap();
    let port = relay.address().port();
    (relay, format!("[providers.relay]\nkind = \"smtp\"\nhost = \"127.0.0.1\"\nport = {port}\ntls = \"none\"\n"))
}

const ONLY_THE_RELAY: &str = "[chains]\ndefault = [\"relay\"]\n";

/// Waits for the email with that number, counted from 1.
async fn arrived(inbox: &Inbox, number: u64) -> Arc<Mail> {
    inbox.wait_until(|inbox| inbox.count() >= number, Duration::from_secs(60)).await.expect("the email arrives");
    assert_eq!(inbox.count(), number, "each email arrives once");
    inbox.all().into_iter().max_by_key(|mail| mail.number).unwrap()
}

fn content(mail: &Mail) -> &str {
    str::from_utf8(mail.content.bytes().expect("it is kept")).expect("UTF-8")
}
