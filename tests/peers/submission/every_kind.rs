//! Awkward emails of real programs arrive through a relay and through each kind of provider, with the default policy.
//!
//! One service has all providers. The domain of the sender chooses among them.

use std::{process::Stdio, time::Duration};

use base64::{Engine, prelude::BASE64_STANDARD};
use mail_parser::MessageParser;
use postrider_config::KeyHash;
use postrider_devtools::sandbox::smtp::SmtpServer;
use postrider_test_support::{
    app::TestApp,
    http_peer::{Behaviour, HttpPeer, Received},
    installed::{PYTHON, installed, repository},
    port::ReservedPort,
    postfix::Postfix,
    program::run,
    providers::{mappings, subject::SUBJECTS},
    setup::Setup,
    smtp_client::SmtpClient,
    token_server::{CLIENT_ID, CLIENT_SECRET, SCOPE, TokenServer},
};
use serde_json::{Map, Value, json};

use super::{Folder, KEY, arrived, relay};

const RECIPIENT: &str = "ada@example.com";

/// What cron writes after `From`. The output of the job has a file name in Latin-1.
const CRON: &[u8] = b"To: ada@example.com\r\nSubject: Cron <root@web1> /usr/local/bin/backup\r\n\
    MIME-Version: 1.0\r\nContent-Type: text/plain; charset=UTF-8\r\nContent-Transfer-Encoding: 8bit\r\n\
    X-Cron-Env: <MAILTO=ada@example.com>\r\nX-Cron-Env: <SHELL=/bin/sh>\r\nX-Cron-Env: <HOME=/root>\r\n\
    X-Cron-Env: <PATH=/usr/bin:/bin>\r\nX-Cron-Env: <LOGNAME=root>\r\n\r\n\
    tar: B\xfccher.txt: file changed as we read it\r\n";

const INVOICE: &str = "<?xml version=\"1.0\" encoding=\"UTF-8\"?>\
    <Invoice xmlns=\"urn:oasis:names:specification:ubl:schema:xsd:Invoice-2\"><Note>Bücher</Note></Invoice>";

#[tokio::test]
#[ignore = "needs postfix and root"]
async fn the_email_of_cron_arrives_through_postfix() {
    let service = Service::start().await;
    let postfix = Postfix::start(&format!(
        "relayhost = [127.0.0.1]:{}\nsmtp_sasl_auth_enable = yes\nsmtp_sasl_password_maps = static:shop:{KEY}\n\
         smtp_sasl_security_options = noanonymous\nvirtual_mailbox_domains =\nsmtpd_tls_security_level = none\n",
        service.port()
    ));
    let mut cron = SmtpClient::connect(([127, 0, 0, 1], postfix.port).into()).await;
    for sender in senders() {
        // Cron writes only `root`, and Postfix adds its own domain. Here each provider needs another one.
        let from = format!("From: {sender} (Cron Daemon)\r\n");
        let reply = cron.try_send(&sender, &[RECIPIENT], [from.as_bytes(), CRON].concat()).await;
        assert!(reply.starts_with("250 "), "{reply}");
    }
    for (kind, email) in service.finish(|| postfix.log()).await {
        assert_eq!(email.subject, "Cron <root@web1> /usr/local/bin/backup", "{kind}");
        assert!(email.body.contains("cher.txt: file changed as we read it"), "{kind}: {}", email.body);
    }
}

#[tokio::test]
#[ignore = "needs alertmanager"]
async fn an_alert_with_30_long_labels_arrives() {
    let (service, folder) = (Service::start().await, Folder::new());
    let emails: Vec<Value> = senders().map(|from| json!({"from": from, "to": RECIPIENT})).collect();
    // JSON is YAML.
    let settings = json!({
        "global": {
            "smtp_smarthost": format!("127.0.0.1:{}", service.port()), "smtp_require_tls": false,
            "smtp_auth_username": "shop", "smtp_auth_password": KEY,
        },
        "route": {"receiver": "email", "group_by": ["alertname"], "group_wait": "0s"},
        "receivers": [{"name": "email", "email_configs": emails}],
    });
    folder.write("alertmanager.yml", settings.to_string());
    let port = ReservedPort::any();
    let address = port.address;
    let mut alertmanager = folder.command(installed("/usr/bin/prometheus-alertmanager"));
    alertmanager.args(["--config.file=alertmanager.yml", "--storage.path=data", "--cluster.listen-address="]);
    alertmanager.args([format!("--web.listen-address={address}"), format!("--web.external-url=http://{address}")]);
    alertmanager.stdout(Stdio::null()).stderr(std::fs::File::create(folder.file("log")).unwrap());
    let _running = alertmanager.spawn().unwrap();
    let log = || std::fs::read_to_string(folder.file("log")).unwrap();

    // The subject has the values of all labels, on one line.
    let values: Vec<String> =
        (0..30).map(|index| format!("checkout-{index:02}-7d9f8b6c5d-x2x4z.eu-central-1")).collect();
    assert!(values.concat().len() > 998);
    let mut labels: Map<String, Value> =
        values.iter().enumerate().map(|(index, value)| (format!("label_{index:02}"), json!(value))).collect();
    labels.insert("alertname".to_owned(), json!("DiskFull"));
    let client = reqwest::Client::builder().no_proxy().build().unwrap();
    let post = || client.post(format!("http://{address}/api/v2/alerts")).json(&json!([{"labels": labels}])).send();
    wait_until(async || post().await.is_ok_and(|answer| answer.status().is_success()), log).await;

    for (kind, email) in service.finish(log).await {
        assert!(email.subject.starts_with(&format!("[FIRING:1] DiskFull ({}", values[0])), "{kind}: {}", email.subject);
        assert!(kind != "smtp" || email.subject.contains(&values[29]), "a relay gets all of it: {}", email.subject);
        assert!(values.iter().all(|value| email.body.contains(value)), "{kind}: {}", email.body);
    }
}

#[tokio::test]
#[ignore = "needs django"]
async fn an_xml_invoice_and_an_empty_csv_file_of_django_arrive() {
    let (service, folder) = (Service::start().await, Folder::new());
    folder.write("invoice.xml", INVOICE);
    folder.write("orders.csv", "");
    let mut django = folder.command(PYTHON);
    django.arg(repository("tests/peers/submission/with_django_invoice.py")).args(senders());
    django.env("PORT", service.port().to_string()).env("POSTRIDER_API_KEY", KEY);
    run(django).await.expect_success();
    for (kind, email) in service.finish(String::new).await {
        // Brevo gets the text as HTML too, since it would otherwise make HTML by rules of its own.
        let body = match kind {
            "brevo" => r#"<div style="white-space: pre-wrap">Your invoice is attached.</div>"#,
            _ => "Your invoice is attached.",
        };
        assert_eq!((email.subject.as_str(), email.body.trim()), ("Invoice 4711", body), "{kind}");
        let [(xml, invoice), (csv, orders)] = &email.files[..] else { panic!("{kind}: {:?}", email.files) };
        assert_eq!((xml.as_str(), invoice.as_slice()), ("invoice.xml", INVOICE.as_bytes()), "{kind}");
        assert_eq!((csv.as_str(), orders.trim_ascii()), ("orders.csv", &b""[..]), "{kind}");
    }
}

fn kinds() -> impl Iterator<Item = &'static str> {
    SUBJECTS.iter().map(|subject| subject.kind).chain(["smtp"])
}

/// An address for each kind of provider.
fn senders() -> impl Iterator<Item = String> {
    kinds().map(|kind| format!("root@{kind}.example"))
}

/// Waits for a condition. A timeout fails with the log of the program.
async fn wait_until(condition: impl AsyncFn() -> bool, log: impl Fn() -> String) {
    let deadline = tokio::time::Instant::now() + Duration::from_secs(90);
    while !condition().await {
        assert!(tokio::time::Instant::now() < deadline, "not in time: {}", log());
        tokio::time::sleep(Duration::from_millis(50)).await;
    }
}

/// A service with a provider of each kind, each alone in its chain.
struct Service {
    app: TestApp,
    relay: SmtpServer,
    apis: Vec<(&'static str, HttpPeer)>,
    _tokens: TokenServer,
}

impl Service {
    async fn start() -> Self {
        let (relay, tokens) = (relay().await.0, TokenServer::start(Duration::from_hours(1)).await);
        let key = KeyHash::from_key(KEY.as_bytes()).to_string();
        let mut setup = Setup::new().submission().set("clients.shop.keys", [key]).smtp("smtp", relay.address());
        let mut apis = Vec::new();
        for subject in SUBJECTS {
            let (kind, api) = (subject.kind, HttpPeer::start(&[Behaviour::Answer((subject.accept)())]).await);
            setup = match kind {
                "http" => setup.http(kind, &api.url()),
                _ if subject.is_mapped() => mappings::add(setup, kind, kind, &api.base()),
                _ => setup.api(kind, kind, &api.base()),
            };
            apis.push((kind, api));
        }
        setup = setup
            .set("providers.ses.region", "eu-central-1")
            .set("providers.ses.access_key_id", "AKIDEXAMPLE")
            .unset("providers.graph.key")
            .set("providers.graph.oauth.token_url", tokens.url())
            .set("providers.graph.oauth.client_id", CLIENT_ID)
            .set("providers.graph.oauth.client_secret", CLIENT_SECRET)
            .set("providers.graph.oauth.scope", SCOPE);
        for kind in kinds() {
            let condition = format!("sender_domains = [\"{kind}.example\"]");
            setup = setup.set(&format!("chains.{kind}"), [kind]).route(&condition, kind);
        }
        Self { app: TestApp::start(&setup).await, relay, apis, _tokens: tokens }
    }

    fn port(&self) -> u16 {
        self.app.submission_address().port()
    }

    /// Waits until an email was sent through each provider, and returns them by kind.
    async fn finish(mut self, log: impl Fn() -> String) -> Vec<(&'static str, Arrived)> {
        let (database, expected) = (self.app.database.clone(), kinds().count() as i64);
        wait_until(async || database.count("outbox where status = 'SUCCESS_SENT'").await >= expected, log).await;
        self.app.finish().await;
        let relayed = arrived(&self.relay.inbox(), 1).await;
        let mut emails = vec![("smtp", Arrived::from_mime(relayed.content.bytes().unwrap()))];
        for (kind, api) in &mut self.apis {
            emails.push((*kind, Arrived::from_request(kind, &api.request().await)));
            assert!(api.is_quiet(), "{kind} gets one email");
        }
        emails
    }
}

/// An email as its reader sees it.
struct Arrived {
    subject: String,
    /// The HTML, or else the text.
    body: String,
    files: Vec<(String, Vec<u8>)>,
}

impl Arrived {
    fn from_mime(bytes: &[u8]) -> Self {
        assert!(bytes.split(|byte| *byte == b'\n').all(|line| line.len() < 1000), "a line is too long for SMTP");
        let email = MessageParser::new().parse(bytes).unwrap();
        let files = email.attachments().map(|file| (file.attachment_name().unwrap().into(), file.decoded().into()));
        Self {
            subject: email.subject().unwrap().to_owned(),
            body: email.html_body().next().unwrap().text().unwrap().into_owned(),
            files: files.collect(),
        }
    }

    fn from_request(kind: &str, request: &Received) -> Self {
        // Where the JSON of the provider has the subject, the HTML, the text, the files, and their name and content.
        let [subject, html, text, files, name, content] = match kind {
            "graph" => return Self::from_mime(&BASE64_STANDARD.decode(&request.body).unwrap()),
            "ses" => return Self::from_mime(&decoded(&request.json()["Content"]["Raw"]["Data"])),
            "mailgun" => return Self::from_mime(&form_file(request)),
            "sendgrid" => ["/subject", "/content/1/value", "/content/0/value", "attachments", "filename", "content"],
            "postmark" => ["/Subject", "/HtmlBody", "/TextBody", "Attachments", "Name", "Content"],
            "brevo" => ["/subject", "/htmlContent", "/textContent", "attachment", "name", "content"],
            "mailjet" => ["/Subject", "/HTMLPart", "/TextPart", "Attachments", "Filename", "Base64Content"],
            "mandrill" => ["/subject", "/html", "/text", "attachments", "name", "content"],
            "resend" | "http" | "mailersend" => ["/subject", "/html", "/text", "attachments", "filename", "content"],
            _ => panic!("the requests of {kind} are unknown"),
        };
        let json = mappings::email_in(kind, request);
        let field = |pointer: &str| json.pointer(pointer).and_then(Value::as_str).map(str::to_owned);
        let files = json[files].as_array().into_iter().flatten();
        Self {
            subject: field(subject).unwrap(),
            body: field(html).or_else(|| field(text)).unwrap(),
            files: files.map(|file| (file[name].as_str().unwrap().to_owned(), decoded(&file[content]))).collect(),
        }
    }
}

fn decoded(base64: &Value) -> Vec<u8> {
    BASE64_STANDARD.decode(base64.as_str().unwrap()).unwrap()
}

/// The file of a multipart form.
fn form_file(request: &Received) -> Vec<u8> {
    let head = format!("Content-Type: {}\r\n\r\n", request.header("content-type").unwrap());
    let bytes = [head.as_bytes(), &request.body].concat();
    let form = MessageParser::new().parse(&bytes).unwrap();
    let file = form.parts().find(|part| part.attachment_name().is_some()).unwrap();
    file.raw_body().to_vec()
}
