//! Compares what the rehearsal predicts with what an outage shows, for everyday emails and every kind of backup.

use std::time::Duration;

use axum::{
    Json, Router,
    body::Bytes,
    extract::DefaultBodyLimit,
    response::{IntoResponse, Response},
};
use base64::{Engine, prelude::BASE64_STANDARD};
use http::{HeaderMap, Uri};
use postrider_devtools::sandbox::smtp::{SmtpOptions, SmtpServer};
use postrider_proto::v1::{
    Attachment, BackupCoverage, Email, ListProblemsRequest, ListProvidersRequest, Mailbox, SendEmailRequest, Status,
    TestProviderRequest, operator_service_client::OperatorServiceClient,
};
use postrider_test_support::{
    app::TestApp,
    caller::until,
    installed::repository,
    providers::{
        mappings,
        subject::{SUBJECTS, Subject},
    },
    setup::Setup,
    smtp_client::SmtpClient,
    token_server::{CLIENT_ID, CLIENT_SECRET, SCOPE, TokenServer},
};
use serde_json::{Value, json};
use tokio::net::TcpListener;

use super::mappings::{azure, cloudflare, smtp2go};

const EMAILS: [&str; 7] = ["logo", "invoice", "invitation", "no-subject", "60-recipients", "second-sender", "12-mb"];
const WAYS: [&str; 2] = ["grpc", "smtp"];

/// The emails that have no backup at these kinds, and the words with which they wait.
const WITHOUT_BACKUP: [(&str, &[&str], &str); 3] = [
    ("60-recipients", &["postmark", "resend", "ses"], "provider backup: more recipients than the 50"),
    ("12-mb", &["postmark", "azure", "cloudflare", "mailjet"], "provider backup: message is larger than"),
    ("second-sender", &["brevo", "mailjet"], "provider backup: misconfigured (sender not verified)"),
];

/// The limits that only an attempt shows: a mapping states no number of recipients. The test servers refuse nothing, so
/// the limits of a relay or an account do not occur here. `docs/backup.md` lists them all.
const SHOWN_BY_ATTEMPT: [(&str, &[&str], &str); 1] =
    [("60-recipients", &["cloudflare"], "provider backup: declined it")];

/// The emails that these kinds get only with a repair, and its name in the history.
const REPAIRED: [(&str, &[&str], &str); 3] = [
    ("logo", &["brevo"], "inline image attached"),
    ("invoice", &["brevo"], "file renamed"),
    ("no-subject", &["brevo", "resend", "sendgrid"], "subject added"),
];

#[tokio::test]
async fn the_prediction_for_small_emails_at_brevo_holds_in_an_outage() {
    assert_predictions("brevo", &EMAILS[..6]).await;
}

#[tokio::test]
#[ignore = "slow"]
async fn the_prediction_for_every_built_in_kind_of_backup_holds_in_an_outage() {
    for kind in subjects().filter(|subject| !subject.is_mapped()).map(|subject| subject.kind).chain(["smtp"]) {
        assert_predictions(kind, &EMAILS).await;
    }
}

#[tokio::test]
#[ignore = "slow"]
async fn the_prediction_for_every_mapped_backup_holds_in_an_outage() {
    for subject in subjects().filter(|subject| subject.is_mapped()) {
        assert_predictions(subject.kind, &EMAILS).await;
    }
}

async fn assert_predictions(kind: &str, emails: &[&'static str]) {
    let relay = SmtpServer::start(SmtpOptions::default()).await.unwrap();
    let second_relay = SmtpServer::start(SmtpOptions::default()).await.unwrap();
    let tokens = TokenServer::start(Duration::from_hours(1)).await;
    let setup = Setup::new().submission().unset("retry.pause").smtp("relay", relay.address());
    let setup = setup.unset("providers.relay.breaker.min_calls").unset("providers.relay.breaker.consecutive_failures");
    let mut setup = match subjects().find(|subject| subject.kind == kind) {
        Some(subject) => with_api(setup, subject, &tokens).await,
        None => setup.smtp("backup", second_relay.address()),
    };
    let cells = cells(emails);
    for chain in cells.iter().map(Cell::chain) {
        let condition = format!("sender_domains = [\"{chain}.example\"]");
        setup = setup.set(&format!("chains.{chain}"), ["relay", "backup"]).route(&condition, &chain);
    }
    let app = TestApp::start(&setup).await;
    let check = TestProviderRequest { provider: "backup".into(), ..Default::default() };
    OperatorServiceClient::new(app.channel()).test_provider(check).await.unwrap();

    for cell in &cells {
        app.wait_for(&cell.send(&app).await, Status::SuccessSent).await;
    }
    assert_eq!(relay.inbox().count(), cells.len() as u64, "{kind}");
    for cell in &cells {
        until("the email is counted", || async { cell.coverage(&app).await.is_some() }).await;
        let coverage = cell.coverage(&app).await.unwrap();
        let has_backup = cell.entry(&WITHOUT_BACKUP, kind).is_none();
        let is_repaired = cell.entry(&REPAIRED, kind).is_some() && cell.way == "grpc";
        let predicted = (coverage.emails, coverage.with_backup, coverage.repaired);
        assert_eq!(predicted, (1, has_backup.into(), is_repaired.into()), "{kind}: {}", cell.chain());
    }

    relay.set_fault("refuse".parse().unwrap()).unwrap();
    relay.cut_connections();
    for cell in &cells {
        eprintln!("{kind}: {}", cell.chain());
        assert_result(&app, cell, kind).await;
    }
    app.finish().await;
}

async fn assert_result(app: &TestApp, cell: &Cell, kind: &str) {
    let id = cell.send(app).await;
    let Some(cause) = cell.entry(&WITHOUT_BACKUP, kind).or(cell.entry(&SHOWN_BY_ATTEMPT, kind)) else {
        let accepted = app.wait_for(&id, Status::SuccessSent).await.events.pop().unwrap();
        assert_eq!(accepted.provider, "backup");
        match cell.entry(&REPAIRED, kind) {
            Some(repair) => assert!(accepted.detail.contains(repair), "{accepted:?}"),
            None => assert!(!accepted.detail.contains("repaired"), "{accepted:?}"),
        }
        return;
    };
    let waiting = app.wait(&id, |status| status.waiting_for.contains(cause)).await;
    assert!(
        waiting.waiting_for.contains("provider relay") && !waiting.waiting_for.contains("dispatcher"),
        "{waiting:?}"
    );
    let names_cause = || async {
        let list = OperatorServiceClient::new(app.channel()).list_problems(ListProblemsRequest {}).await;
        let headline = list.unwrap().into_inner().headline;
        headline.starts_with("Some email is not going out") && headline.contains(cause)
    };
    until("the headline names the cause", names_cause).await;
    app.cancel(&id).await;
    app.wait_for(&id, Status::Canceled).await;
}

/// One email by one way in. It has a chain of its own, so that its prediction can be read alone.
struct Cell {
    email: &'static str,
    way: &'static str,
}

fn cells(emails: &[&'static str]) -> Vec<Cell> {
    emails.iter().flat_map(|email| WAYS.map(|way| Cell { email, way })).collect()
}

impl Cell {
    fn chain(&self) -> String {
        format!("{}-{}", self.way, self.email)
    }

    fn entry(&self, table: &[(&str, &[&str], &'static str)], kind: &str) -> Option<&'static str> {
        table.iter().find(|(email, kinds, _)| *email == self.email && kinds.contains(&kind)).map(|row| row.2)
    }

    async fn coverage(&self, app: &TestApp) -> Option<BackupCoverage> {
        let list = OperatorServiceClient::new(app.channel()).list_providers(ListProvidersRequest {}).await;
        list.unwrap().into_inner().chains.into_iter().find(|chain| chain.name == self.chain())?.coverage
    }

    async fn send(&self, app: &TestApp) -> String {
        let email = self.fields();
        if self.way == "grpc" {
            return app.send(SendEmailRequest { email: Some(email), ..Default::default() }).await;
        }
        let from = &email.from.as_ref().unwrap().address;
        let to = Vec::from_iter(email.to.iter().map(|mailbox| mailbox.address.as_str()));
        let headers = format!("From: {from}\r\nTo: {}\r\nSubject: {}\r\n", to.join(",\r\n "), email.subject);
        SmtpClient::connect(app.submission_address()).await.send(from, &to, headers + &mime_body(&email)).await
    }

    fn fields(&self) -> Email {
        let mailbox = |address: String| Mailbox { address, name: String::new() };
        let mut email = Email {
            from: Some(mailbox(format!("owner@{}.example", self.chain()))),
            to: vec![mailbox("anna@example.com".into())],
            subject: "Your order".into(),
            html: "<p>Thank you.</p>".into(),
            ..Default::default()
        };
        match self.email {
            "logo" => {
                email.html.push_str("<img src=\"cid:logo\">");
                let logo = file("logo.png", "image/png", b"\x89PNG\r\n\x1a\n\0\0\0\rIHDR".to_vec());
                email.attachments.push(Attachment { content_id: "logo".into(), ..logo });
            }
            "invoice" => email.attachments.push(pdf("Invoice 7", 1_000)),
            "invitation" => {
                let calendar = b"BEGIN:VCALENDAR\r\nVERSION:2.0\r\nMETHOD:REQUEST\r\nEND:VCALENDAR\r\n".to_vec();
                email.attachments.push(file("invite.ics", "text/calendar; method=REQUEST", calendar));
            }
            "no-subject" => email.subject.clear(),
            "60-recipients" => email.to.extend((1..60).map(|index| mailbox(format!("guest-{index}@example.com")))),
            "second-sender" => email.from = Some(mailbox(format!("shop@{}.example", self.chain()))),
            "12-mb" => email.attachments.push(pdf("catalog.pdf", 12_000_000)),
            other => panic!("there is no email {other}"),
        }
        email
    }
}

fn file(name: &str, content_type: &str, content: Vec<u8>) -> Attachment {
    Attachment {
        filename: name.into(),
        content_type: content_type.into(),
        content: content.into(),
        ..Default::default()
    }
}

fn pdf(name: &str, bytes: usize) -> Attachment {
    file(name, "application/pdf", [b"%PDF-1.7\n".to_vec(), vec![0; bytes]].concat())
}

fn mime_body(email: &Email) -> String {
    let has_logo = email.html.contains("cid:");
    let (subtype, disposition) = if has_logo { ("related", "inline") } else { ("mixed", "attachment") };
    let mut mime = format!("MIME-Version: 1.0\r\nContent-Type: multipart/{subtype}; boundary=part\r\n\r\n");
    mime += &format!("--part\r\nContent-Type: text/html\r\n\r\n{}\r\n", email.html);
    for Attachment { filename, content_type, content, content_id } in &email.attachments {
        mime += &format!("--part\r\nContent-Type: {content_type}\r\nContent-Transfer-Encoding: base64\r\n");
        if has_logo {
            mime += &format!("Content-ID: <{content_id}>\r\n");
        }
        mime += &format!("Content-Disposition: {disposition}; filename=\"{filename}\"\r\n\r\n");
        mime.extend(content.chunks(57).map(|line| BASE64_STANDARD.encode(line) + "\r\n"));
    }
    mime + "--part--\r\n"
}

fn subjects() -> impl Iterator<Item = &'static Subject> {
    SUBJECTS.iter().copied().chain([&azure::SUBJECT, &cloudflare::SUBJECT, &smtp2go::SUBJECT])
}

/// Adds the provider `backup`. Its server runs until the test ends.
async fn with_api(setup: Setup, subject: &'static Subject, tokens: &TokenServer) -> Setup {
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let url = format!("http://{}", listener.local_addr().unwrap());
    let router = Router::new().fallback(async move |uri: Uri, headers: HeaderMap, _: Bytes| {
        if headers.contains_key("postrider-check") { Json(account(&uri)).into_response() } else { acceptance(subject) }
    });
    tokio::spawn(async { axum::serve(listener, router.layer(DefaultBodyLimit::disable())).await });

    let kind = subject.kind;
    let setup = match kind {
        "http" => setup.http("backup", &url),
        _ if repository(&format!("deploy/gateway/{kind}.jq")).exists() => mappings::add(setup, "backup", kind, &url),
        _ => setup.api("backup", kind, &url),
    };
    match kind {
        "ses" => {
            setup.set("providers.backup.region", "eu-central-1").set("providers.backup.access_key_id", "AKIDEXAMPLE")
        }
        "graph" | "azure" => setup
            .unset("providers.backup.key")
            .set("providers.backup.oauth.token_url", tokens.url())
            .set("providers.backup.oauth.client_id", CLIENT_ID)
            .set("providers.backup.oauth.client_secret", CLIENT_SECRET)
            .set("providers.backup.oauth.scope", SCOPE),
        _ => setup,
    }
}

/// The answers to checks. Brevo and Mailjet have validated only `owner@`.
fn account(uri: &Uri) -> Value {
    let owners = cells(&EMAILS).into_iter().map(|cell| format!("owner@{}.example", cell.chain()));
    match uri.path() {
        "/v3/account" => json!({"plan": [{"type": "free", "credits": 300}], "relay": {"enabled": true}}),
        "/v3/senders/domains" => json!({"domains": []}),
        "/v3/senders" => {
            json!({"senders": Value::from_iter(owners.map(|owner| json!({"email": owner, "active": true})))})
        }
        "/v3/REST/sender" => {
            let senders = Vec::from_iter(owners.map(|owner| json!({"Email": owner, "Status": "Active"})));
            json!({"Count": senders.len(), "Data": senders})
        }
        "/v3/scopes" => json!({"scopes": ["mail.send"]}),
        _ => json!({}),
    }
}

fn acceptance(subject: &Subject) -> Response {
    let raw = (subject.accept)();
    let (head, body) = raw.split_once("\r\n\r\n").unwrap();
    let mut response = Response::builder().status(subject.accept_status);
    for (name, value) in head.lines().filter_map(|line| line.split_once(": ")) {
        response = response.header(name, value);
    }
    response.body(body.to_owned().into()).unwrap()
}
