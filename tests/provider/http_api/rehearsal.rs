//! Compares what the rehearsal predicts with what an outage shows, for everyday emails and every kind of backup.

use std::time::Duration;

use axum::{
    Json, Router,
    body::Bytes,
    extract::DefaultBodyLimit,
    response::{IntoResponse, Response},
};
use base64::{Engine, prelude::BASE64_STANDARD};
use http::{HeaderMap, StatusCode, Uri};
use postrider_devtools::sandbox::smtp::{SmtpOptions, SmtpServer};
use postrider_proto::v1::{
    Attachment, BackupCoverage, Email, ListProblemsRequest, ListProvidersRequest, Mailbox, ProblemSeverity,
    ProviderCondition, SendEmailRequest, Status, TestProviderRequest, operator_service_client::OperatorServiceClient,
};
use postrider_test_support::{
    app::TestApp,
    caller::{email_to, history, until},
    http_peer::{Behaviour, HttpPeer, response},
    installed::repository,
    problems::{listed, problems},
    providers::{
        JSON, mappings, postmark,
        subject::{SUBJECTS, Subject},
    },
    setup::Setup,
    smtp_client::SmtpClient,
    smtp_peer::SmtpPeer,
    token_server::{CLIENT_ID, CLIENT_SECRET, SCOPE, TokenServer},
};
use serde_json::{Value, json};
use tokio::net::TcpListener;

use super::mappings::{azure, cloudflare, smtp2go};

const EMAILS: [&str; 7] = ["logo", "invoice", "invitation", "no-subject", "60-recipients", "second-sender", "12-mb"];
const WAYS: [&str; 2] = ["grpc", "smtp"];

/// The kinds that get the large email by SMTP too: those that take MIME, and two that need a conversion. One of those
/// is too small for it.
const LARGE_BY_SMTP: [&str; 6] = ["smtp", "mailgun", "ses", "graph", "sendgrid", "postmark"];

/// The default `message_size_limit` of Postfix.
const RELAY_MAX_BYTES: usize = 10_240_000;

/// The emails that have no backup at these kinds, and the words with which they wait.
const WITHOUT_BACKUP: [(&str, &[&str], &str); 5] = [
    ("60-recipients", &["postmark", "resend", "ses"], "provider backup: more recipients than the 50"),
    ("12-mb", &["postmark", "azure", "cloudflare", "mailjet"], "provider backup: message is larger than"),
    ("second-sender", &["brevo", "mailjet"], "provider backup: misconfigured (sender not verified)"),
    ("12-mb", &["smtp"], "provider backup declined it"),
    ("second-sender", &["smtp", "graph"], "provider backup refuses its sender address"),
];

/// The limits that only an attempt shows: a mapping states no number of recipients. `docs/backup-provider.md` lists
/// them all.
const SHOWN_BY_ATTEMPT: [(&str, &[&str], &str); 1] =
    [("60-recipients", &["cloudflare"], "provider backup declined it")];

/// The emails that these kinds get only with a repair, and its name in the history.
const REPAIRED: [(&str, &[&str], &str); 3] = [
    ("logo", &["brevo"], "inline image attached"),
    ("invoice", &["brevo"], "file renamed"),
    ("no-subject", &["brevo", "resend", "sendgrid"], "subject added"),
];

#[tokio::test]
async fn the_prediction_for_small_emails_at_brevo_holds_in_an_outage() {
    let small = Vec::from_iter(EMAILS.into_iter().filter(|email| *email != "12-mb"));
    assert_predictions("brevo", &small).await;
}

#[tokio::test]
#[ignore = "slow"]
async fn the_prediction_for_every_built_in_kind_of_backup_holds_in_an_outage() {
    for kind in subjects().filter(|subject| !subject.is_mapped()).map(|subject| subject.kind).chain(["smtp"]) {
        // The test above has the other emails at Brevo.
        let emails: &[&'static str] = if kind == "brevo" { &["12-mb"] } else { &EMAILS };
        assert_predictions(kind, emails).await;
    }
}

#[tokio::test]
#[ignore = "slow"]
async fn the_prediction_for_every_mapped_backup_holds_in_an_outage() {
    for subject in subjects().filter(|subject| subject.is_mapped()) {
        assert_predictions(subject.kind, &EMAILS).await;
    }
}

#[tokio::test]
async fn a_sender_has_no_backup_from_a_refused_test_email_until_an_accepted_one() {
    let relay = SmtpServer::start(SmtpOptions::default()).await.unwrap();
    let backup = strict_relay().await;
    let setup = Setup::new().smtp("relay", relay.address()).smtp("backup", backup.address());
    let app = TestApp::start(&setup).await;
    test_backup(&app, "shop@example.com").await;
    test_backup(&app, "owner@example.com").await;

    let app = restart(app, &setup).await;
    send_from(&app, &["shop@example.com", "owner@example.com", "Shop@example.com"]).await;
    let app = restart(app, &setup).await;
    assert_eq!(summary(&app).await, (1, true));

    backup.set_fault("none".parse().unwrap()).unwrap();
    test_backup(&app, "shop@example.com").await;
    let app = restart(app, &setup).await;
    assert_eq!(summary(&app).await, (1, false));
    send_from(&app, &["shop@example.com"]).await;
    let app = restart(app, &setup).await;
    assert_eq!(summary(&app).await, (2, false));
    app.finish().await;
}

#[tokio::test]
async fn a_sender_that_graph_has_declined_has_no_backup_there_and_is_still_offered_to_it() {
    let relay = SmtpServer::start(SmtpOptions::default()).await.unwrap();
    let tokens = TokenServer::start(Duration::from_hours(1)).await;
    let graph = subjects().find(|subject| subject.kind == "graph").unwrap();
    // Graph is asked first, so that it gets the emails without an outage.
    let setup = with_api(Setup::new(), graph, &tokens).await.smtp("relay", relay.address());
    let app = TestApp::start(&setup).await;
    send_from(&app, &["shop@example.com"]).await;

    let app = restart(app, &setup).await;
    let last = send_from(&app, &["owner@example.com", "shop@example.com", "shop@example.com"]).await;
    assert_eq!(history(&app.status(&last).await), ["1 ATTEMPT backup UNFIT_HERE", "1 ATTEMPT relay ACCEPTED"]);
    let app = restart(app, &setup).await;
    assert_eq!(summary(&app).await, (2, true));
    app.finish().await;
}

#[tokio::test]
async fn a_reply_that_blames_the_sender_of_a_clients_email_outlasts_its_cooldown() {
    let relay = SmtpServer::start(SmtpOptions::default()).await.unwrap();
    let backup = SmtpServer::start(SmtpOptions::default()).await.unwrap();
    set_fault(&backup, "status:rcpt:553 5.7.1 <shop@example.com>: Sender address rejected: not owned by user owner");
    let setup = Setup::new().smtp("relay", relay.address()).smtp("backup", backup.address());
    let app = TestApp::start(&setup.clone().set("chains.default", ["backup", "relay"])).await;
    send_from(&app, &["shop@example.com"]).await;

    // The other order starts the count again.
    let setup = setup.set("chains.default", ["relay", "backup"]);
    let app = restart(app, &setup).await;
    app.database.execute("delete from provider_state").await;
    let app = restart(app, &setup).await;
    send_from(&app, &["shop@example.com", "owner@example.com", "shop@example.com"]).await;
    let app = restart(app, &setup).await;
    assert_eq!(summary(&app).await, (1, true));
    app.finish().await;
}

#[tokio::test]
async fn a_refusal_of_a_test_emails_recipient_does_not_count_against_the_sender() {
    let relay = SmtpServer::start(SmtpOptions::default()).await.unwrap();
    let backup = SmtpServer::start(SmtpOptions::default()).await.unwrap();
    let setup = Setup::new().smtp("relay", relay.address()).smtp("backup", backup.address());
    let app = TestApp::start(&setup).await;
    let sandbox = "status:dot:554 Message rejected: Email address is not verified. The following identities failed \
        the check in region EU-CENTRAL-1: ops@example.com";
    let blocked = "status:rcpt:554 5.7.1 <ops@example.com>: Recipient address rejected: Access denied";
    for fault in [sandbox, blocked] {
        set_fault(&backup, fault);
        test_backup(&app, "shop@example.com").await;
    }

    let app = restart(app, &setup).await;
    send_from(&app, &["shop@example.com", "shop@example.com"]).await;
    let app = restart(app, &setup).await;
    assert_eq!(summary(&app).await, (2, false));
    app.finish().await;
}

#[tokio::test]
async fn emails_to_outside_addresses_have_no_backup_at_postmark_until_it_approves_the_account() {
    let relay = SmtpServer::start(SmtpOptions::default()).await.unwrap();
    let text = "While your account is pending approval, all recipient addresses must share the same domain as the \
        'From' address.";
    let answers = [response(422, JSON, &postmark::refusal(412, text)), (postmark::SUBJECT.accept)()];
    for is_refused_in_test in [true, false] {
        let api = HttpPeer::start(&answers.clone().map(Behaviour::Answer)).await;
        let setup = Setup::new().smtp("relay", relay.address()).api("backup", "postmark", &api.base());
        let app = TestApp::start(&setup.clone().set("chains.default", ["backup", "relay"])).await;
        if is_refused_in_test {
            test_backup(&app, "shop@shop.example").await;
        } else {
            send_from(&app, &["shop@shop.example"]).await;
        }

        let setup = setup.set("chains.default", ["relay", "backup"]);
        let app = restart(app, &setup).await;
        send_from(&app, &["shop@shop.example", "owner@example.com", "shop@shop.example"]).await;
        let app = restart(app, &setup).await;
        assert_eq!(summary(&app).await, (1, true), "{is_refused_in_test}");

        test_backup(&app, "shop@shop.example").await;
        assert_eq!(summary(&app).await, (1, false), "{is_refused_in_test}");
        app.finish().await;
    }
}

#[tokio::test]
async fn ses_in_its_sandbox_is_no_backup_until_it_accepts_a_clients_email() {
    let relay = SmtpServer::start(SmtpOptions::default()).await.unwrap();
    let backup = SmtpServer::start(SmtpOptions::default()).await.unwrap();
    let setup = Setup::new().smtp("backup", backup.address()).smtp("relay", relay.address());
    let app = TestApp::start(&setup).await;
    test_backup(&app, "").await;
    set_fault(
        &backup,
        "status:dot:554 Message rejected: Email address is not verified. The following identities failed the check in \
         region EU-CENTRAL-1: anna@example.com",
    );
    let app = assert_sandbox(app, &setup).await;

    // The recipient of test emails is usually an approved one.
    set_fault(&backup, "none");
    test_backup(&app, "shop@shop.example").await;
    let app = restart(app, &setup).await;
    assert_eq!((condition(&app).await, summary(&app).await), (ProviderCondition::Unknown, (0, true)));

    let id = send_from(&app, &["shop@shop.example"]).await;
    assert_eq!(history(&app.status(&id).await), ["1 ATTEMPT backup ACCEPTED"]);
    let app = restart(app, &setup).await;
    assert_eq!((condition(&app).await, summary(&app).await), (ProviderCondition::Working, (1, false)));
    app.finish().await;
}

#[tokio::test]
async fn a_free_mailgun_account_is_no_backup_for_a_day() {
    let relay = SmtpServer::start(SmtpOptions::default()).await.unwrap();
    let text = "Domain shop.example is not allowed to send: Free accounts are for test purposes only.";
    let refusal = Behaviour::Answer(response(403, JSON, &json!({"message": text}).to_string()));
    let domains = json!({"total_count": 1, "items": [{"name": "shop.example", "state": "active"}]});
    let mut answers = vec![Behaviour::Answer(response(200, JSON, &domains.to_string()))];
    answers.extend(vec![refusal; 8]);
    let api = HttpPeer::start(&answers).await.scripting_checks();
    let setup = Setup::new().api("backup", "mailgun", &api.base()).smtp("relay", relay.address());
    let app = TestApp::start(&setup).await;
    test_backup(&app, "").await;
    let app = assert_sandbox(app, &setup).await;

    app.set_clock_ahead(time::Duration::DAY);
    assert_eq!((condition(&app).await, summary(&app).await), (ProviderCondition::Working, (0, false)));
    app.finish().await;
}

/// Sends eight emails, which `backup` is asked for first and refuses.
async fn assert_sandbox(app: TestApp, setup: &Setup) -> TestApp {
    assert_eq!(condition(&app).await, ProviderCondition::Working);
    let last = send_from(&app, &["shop@shop.example"; 8]).await;
    assert_eq!(history(&app.status(&last).await), ["1 ATTEMPT backup MISCONFIGURED", "1 ATTEMPT relay ACCEPTED"]);

    let app = restart(app, setup).await;
    assert_eq!((condition(&app).await, summary(&app).await), (ProviderCondition::Unknown, (0, true)));
    let warning = listed(&app, "EMAILS_WITHOUT_BACKUP", |_| true).await;
    assert!(warning.summary.contains("sandbox") && warning.next_step.contains("sandbox"), "{warning:?}");
    let all = problems(&app).await;
    assert!(all.iter().all(|problem| problem.severity() != ProblemSeverity::Critical), "{all:#?}");
    app
}

async fn condition(app: &TestApp) -> ProviderCondition {
    app.list_providers().await.iter().find(|provider| provider.name == "backup").unwrap().condition()
}

#[tokio::test]
async fn the_warning_about_a_relays_size_says_to_raise_its_limit() {
    let relay = SmtpServer::start(SmtpOptions::default()).await.unwrap();
    let backup = SmtpServer::start(SmtpOptions { max_bytes: 10, ..SmtpOptions::default() }).await.unwrap();
    let setup = Setup::new().smtp("relay", relay.address()).smtp("backup", backup.address());
    let app = TestApp::start(&setup).await;
    test_backup(&app, "").await;

    let app = restart(app, &setup).await;
    send_from(&app, &["shop@example.com", "shop@example.com"]).await;
    let app = restart(app, &setup).await;
    assert!(next_step(&app).await.contains("raise the size limit of the relay backup"));
    app.finish().await;
}

#[tokio::test]
async fn a_test_email_that_a_pooled_session_refuses_is_offered_on_a_fresh_one() {
    let backup = SmtpPeer::mailbox("owner@example.com").await;
    let app = TestApp::start(&Setup::new().smtp("backup", backup.address)).await;
    test_backup(&app, "owner@example.com").await;
    test_backup(&app, "shop@example.com").await;
    let is_offer = |command: &String| command.starts_with("MAIL FROM:<shop@");
    let sessions = backup.seen().commands;
    assert_eq!(sessions.iter().filter(|commands| commands.iter().any(is_offer)).count(), 2, "{sessions:?}");
    app.finish().await;
}

fn set_fault(relay: &SmtpServer, fault: &str) {
    relay.set_fault(fault.parse().unwrap()).unwrap();
}

/// What the warning about emails without a backup tells the operator to do.
async fn next_step(app: &TestApp) -> String {
    listed(app, "EMAILS_WITHOUT_BACKUP", |_| true).await.next_step
}

/// Sends an email from each sender, one after the other. Returns the ID of the last.
async fn send_from(app: &TestApp, senders: &[&str]) -> String {
    let mut id = String::new();
    for sender in senders {
        let mut email = email_to("anna@example.com").email.unwrap();
        email.from = Some(Mailbox { address: (*sender).to_owned(), name: String::new() });
        id = app.send(SendEmailRequest { email: Some(email), ..Default::default() }).await;
        app.wait_for(&id, Status::SuccessSent).await;
    }
    id
}

/// How many emails of the default chain had a backup, and whether the others need attention.
async fn summary(app: &TestApp) -> (u64, bool) {
    let coverage = coverage(app, "default").await.unwrap();
    (coverage.with_backup, coverage.needs_attention)
}

async fn assert_predictions(kind: &str, emails: &[&'static str]) {
    let relay = SmtpServer::start(SmtpOptions::default()).await.unwrap();
    let second_relay = strict_relay().await;
    let tokens = TokenServer::start(Duration::from_hours(1)).await;
    let setup = Setup::new().submission().unset("retry.pause").smtp("relay", relay.address());
    let setup = setup.unset("providers.relay.breaker.min_calls").unset("providers.relay.breaker.consecutive_failures");
    // The relay is probed soon after it has returned.
    let setup = setup.set("providers.relay.breaker.open_for", "1s").set("providers.relay.breaker.open_longest", "1s");
    let mut setup = match subjects().find(|subject| subject.kind == kind) {
        Some(subject) => with_api(setup, subject, &tokens).await,
        None => setup.smtp("backup", second_relay.address()),
    };
    let mut cells = cells(emails);
    cells.retain(|cell| cell.email != "12-mb" || cell.way == "grpc" || LARGE_BY_SMTP.contains(&kind));
    for chain in cells.iter().map(Cell::chain) {
        let condition = format!("sender_domains = [\"{chain}.example\"]");
        setup = setup.set(&format!("chains.{chain}"), ["relay", "backup"]).route(&condition, &chain);
    }
    let app = TestApp::start(&setup).await;
    test_backup(&app, "").await;
    if ["smtp", "graph"].contains(&kind) {
        for cell in &cells {
            test_backup(&app, &cell.sender()).await;
        }
        // An accepted email of another sender makes the backup count as working again.
        test_backup(&app, &cells[0].sender()).await;
    }
    let app = restart(app, &setup).await;

    for cell in &cells {
        app.wait_for(&cell.send(&app).await, Status::SuccessSent).await;
    }
    assert_eq!(relay.inbox().count(), cells.len() as u64, "{kind}");
    for cell in &cells {
        until("the email is counted", || async { coverage(&app, &cell.chain()).await.is_some() }).await;
        let coverage = coverage(&app, &cell.chain()).await.unwrap();
        let has_backup = cell.entry(&WITHOUT_BACKUP, kind).is_none();
        let is_repaired = cell.entry(&REPAIRED, kind).is_some() && cell.way == "grpc";
        let predicted = (coverage.emails, coverage.with_backup, coverage.repaired);
        assert_eq!(predicted, (1, has_backup.into(), is_repaired.into()), "{kind}: {}", cell.chain());
    }

    relay.set_fault("refuse".parse().unwrap()).unwrap();
    relay.cut_connections();
    let mut waiting = Vec::new();
    for cell in &cells {
        eprintln!("{kind}: {}", cell.chain());
        waiting.extend(assert_result(&app, cell, kind).await);
    }

    relay.set_fault("none".parse().unwrap()).unwrap();
    for mut status in app.wait_for_all(&waiting, Status::SuccessSent).await {
        assert_eq!(status.events.pop().unwrap().provider, "relay", "{kind}");
    }
    assert_eq!(relay.inbox().count(), (cells.len() + waiting.len()) as u64, "{kind}");
    app.finish().await;
}

/// A relay with the size limit of Postfix, which refuses `shop@`.
async fn strict_relay() -> SmtpServer {
    let relay = SmtpServer::start(SmtpOptions { max_bytes: RELAY_MAX_BYTES, ..SmtpOptions::default() }).await.unwrap();
    relay.set_fault("refuse-sender:shop@*".parse().unwrap()).unwrap();
    relay
}

/// Checks the backup, and sends it a test email unless `from` is empty.
async fn test_backup(app: &TestApp, from: &str) {
    let to = if from.is_empty() { "" } else { "ops@example.com" };
    let request = TestProviderRequest { provider: "backup".into(), from: from.into(), to: to.into(), full: false };
    OperatorServiceClient::new(app.channel()).test_provider(request).await.unwrap();
}

/// Replaces the process with one that knows only what is stored.
async fn restart(app: TestApp, setup: &Setup) -> TestApp {
    let database = app.database.clone();
    app.finish().await;
    TestApp::start_on(database, setup).await
}

async fn coverage(app: &TestApp, chain: &str) -> Option<BackupCoverage> {
    let list = OperatorServiceClient::new(app.channel()).list_providers(ListProvidersRequest {}).await;
    list.unwrap().into_inner().chains.into_iter().find(|listed| listed.name == chain)?.coverage
}

/// Returns the ID of the email if it has to wait.
async fn assert_result(app: &TestApp, cell: &Cell, kind: &str) -> Option<String> {
    let id = cell.send(app).await;
    let Some(cause) = cell.entry(&WITHOUT_BACKUP, kind).or(cell.entry(&SHOWN_BY_ATTEMPT, kind)) else {
        let accepted = app.wait_for(&id, Status::SuccessSent).await.events.pop().unwrap();
        assert_eq!(accepted.provider, "backup");
        match cell.entry(&REPAIRED, kind) {
            Some(repair) => assert!(accepted.detail.contains(repair), "{accepted:?}"),
            None => assert!(!accepted.detail.contains("repaired"), "{accepted:?}"),
        }
        return None;
    };
    // While a probe of the relay is due, the email has a due time and does wait for a dispatcher.
    let waiting = app.wait(&id, |status| status.next_attempt_at.is_none() && status.waiting_for.contains(cause)).await;
    assert!(
        waiting.waiting_for.contains("provider relay") && !waiting.waiting_for.contains("dispatcher"),
        "{waiting:?}"
    );
    let on_card = match cell.email {
        "second-sender" => "backup refuses",
        _ => cause.strip_prefix("provider backup: ").unwrap_or("backup declines"),
    };
    let names_cause = || async {
        // A backup that refuses a sender is known to take other senders only for a few seconds after an accepted email.
        app.wait_for(&Cell { email: "logo", way: "grpc" }.send(app).await, Status::SuccessSent).await;
        let list = OperatorServiceClient::new(app.channel()).list_problems(ListProblemsRequest {}).await;
        let list = list.unwrap().into_inner();
        list.headline.starts_with("Some email is not going out")
            && list.problems.iter().any(|problem| format!("{} {}", problem.summary, problem.detail).contains(on_card))
    };
    until("a problem names the cause", names_cause).await;
    Some(id)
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

    fn sender(&self) -> String {
        let name = if self.email == "second-sender" { "shop" } else { "owner" };
        format!("{name}@{}.example", self.chain())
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
            from: Some(mailbox(self.sender())),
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
            "second-sender" => {}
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
        if headers.contains_key("postrider-check") {
            Json(account(&uri)).into_response()
        } else if uri.path().starts_with("/v1.0/users/shop@") {
            unknown_mailbox()
        } else {
            acceptance(subject)
        }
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

/// Graph's reply, as in `real_replies/graph.json`.
fn unknown_mailbox() -> Response {
    let error = json!({"code": "ErrorInvalidUser", "message": "The requested user 'shop@example.com' is invalid."});
    (StatusCode::NOT_FOUND, Json(json!({ "error": error }))).into_response()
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
