//! Each chat service gets a notice in its format, and a channel that fails is reported.

use std::{process::Stdio, sync::Arc};

use axum::{
    Json, Router,
    http::{HeaderMap, StatusCode, Uri},
};
use parking_lot::Mutex;
use postrider_devtools::sandbox::smtp::{SmtpOptions, SmtpServer};
use postrider_proto::v1::{TestAlertsRequest, operator_service_client::OperatorServiceClient};
use postrider_test_support::{
    app::TestApp,
    caller::until,
    http_peer::{Behaviour, HttpPeer, response},
    installed::installed,
    json_caller::client_builder,
    port::ReservedPort,
    postgres::Database,
    process::Process,
    program::{NOBODY, Program},
    setup::Setup,
    web::WebPort,
};
use serde_json::{Value, json};
use tokio::{
    net::{TcpListener, TcpStream},
    process::Command,
};
use tokio_util::task::AbortOnDropHandle;

use crate::alert_job::begin_problem;

const SECRET: &str = "Zx81kQ77mmPw";
const FAILING: &str = "ALERT_CHANNEL_FAILING";
const OPERATOR: &str = "ops@example.org";

/// Returns the text that a service shows for a request, or `None` if it refuses the request.
type Reader = fn(&Uri, &Value) -> Option<String>;

/// A chat service. Its refusals quote the URL.
struct Service {
    url: String,
    reader: Arc<Mutex<Reader>>,
    shown: Arc<Mutex<Vec<String>>>,
    _server: AbortOnDropHandle<()>,
}

impl Service {
    async fn start(reader: Reader) -> Self {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let url = format!("http://{}/{SECRET}", listener.local_addr().unwrap());
        let (reader, shown) = (Arc::new(Mutex::new(reader)), Arc::new(Mutex::new(Vec::new())));
        let (current, texts) = (reader.clone(), shown.clone());
        let receive = move |uri: Uri, headers: HeaderMap, body: String| {
            let read = *current.lock();
            let is_json = headers["content-type"] == "application/json";
            let text = serde_json::from_str::<Value>(&body).ok().filter(|_| is_json).and_then(|json| read(&uri, &json));
            let status = if text.is_some() { StatusCode::OK } else { StatusCode::BAD_REQUEST };
            texts.lock().extend(text);
            std::future::ready((status, Json(json!({ "message": format!("Invalid request for {uri}") }))))
        };
        let server = tokio::spawn(async move { axum::serve(listener, Router::new().fallback(receive)).await.unwrap() });
        Self { url, reader, shown, _server: AbortOnDropHandle::new(server) }
    }

    fn has_shown(&self, text: &str) -> bool {
        self.shown.lock().iter().any(|shown| shown.contains(text))
    }
}

fn broken(_: &Uri, _: &Value) -> Option<String> {
    None
}

fn slack(_: &Uri, body: &Value) -> Option<String> {
    body["text"].as_str().map(str::to_owned)
}

fn discord(uri: &Uri, body: &Value) -> Option<String> {
    let content = body["content"].as_str().filter(|content| content.encode_utf16().count() <= 2_000)?;
    let is_own_format = uri.path().ends_with(SECRET) && uri.query() == Some("thread_id=7&wait=true");
    let expected = json!({ "content": content, "allowed_mentions": { "parse": [] }, "flags": 4 });
    (is_own_format && *body == expected).then(|| content.to_owned())
}

fn google_chat(_: &Uri, body: &Value) -> Option<String> {
    let text = body["text"].as_str().filter(|text| text.len() <= 32_000)?;
    (*body == json!({ "text": text })).then(|| text.to_owned())
}

fn teams(_: &Uri, body: &Value) -> Option<String> {
    let attachment = &body["attachments"][0];
    let is_card = body["type"] == "message"
        && attachment["contentType"] == "application/vnd.microsoft.card.adaptive"
        && attachment["content"]["type"] == "AdaptiveCard";
    let mut lines = Vec::new();
    for block in attachment["content"]["body"].as_array()? {
        let run = &block["inlines"][0];
        lines.push(run["text"].as_str().filter(|_| block["type"] == "RichTextBlock" && run["type"] == "TextRun")?);
    }
    (is_card && body.to_string().len() <= 28_000).then(|| lines.join("\n"))
}

async fn serve(url: &str, format: &str, after: &str) -> Program {
    let alerts = format!("[alerts]\nwebhook_url = {url:?}\nwebhook_format = {format:?}\nafter = {after:?}\n");
    Program::serve(&format!("{NOBODY}{alerts}")).await
}

/// Sends a test notice, and raises a problem.
async fn test_and_pause(program: &Program) {
    program.run(["problems", "--test"]).await.expect_success();
    program.run(["lanes", "pause", "default", "bulk", "shop"]).await.expect_success();
}

#[tokio::test]
async fn each_service_shows_the_test_and_a_real_notice() {
    let cases: [(&str, &str, Reader); 3] =
        [("discord", "/slack?thread_id=7", discord), ("google_chat", "", google_chat), ("teams", "", teams)];
    let runs = cases.map(|(format, suffix, reader)| async move {
        let service = Service::start(reader).await;
        let program = serve(&format!("{}{suffix}", service.url), format, "1s").await;
        test_and_pause(&program).await;
        assert!(service.has_shown("This is a test."), "{format}");
        until(format, || async { service.has_shown("postrider lanes resume") }).await;
        program.stop().await;
    });
    futures_util::future::join_all(runs).await;
}

#[tokio::test]
#[ignore = "needs ntfy"]
async fn ntfy_shows_notices_as_text_and_refuses_the_test_in_json() {
    let folder = tempfile::tempdir().unwrap();
    let settings = folder.path().join("server.yml");
    let port = ReservedPort::any();
    let address = port.address;
    std::fs::write(&settings, format!("listen-http: {address}\nvisitor-request-limit-burst: 100000\n")).unwrap();
    let mut ntfy = Command::new(installed("target/peers/conda-ntfy/bin/ntfy"));
    ntfy.env_clear().args(["serve", "--config"]).arg(&settings).stderr(Stdio::null());
    let _ntfy = ntfy.kill_on_drop(true).spawn().unwrap();
    until("ntfy listens", || async { TcpStream::connect(address).await.is_ok() }).await;
    let url = format!("http://{address}/{SECRET}");

    let program = serve(&url, "json", "1h").await;
    let refused = program.run(["problems", "--test"]).await;
    assert!(refused.code == 1 && refused.out.contains("attachments not allowed"), "{refused:?}");
    program.stop().await;

    let program = serve(&url, "ntfy", "1s").await;
    test_and_pause(&program).await;
    let client = client_builder().build().unwrap();
    let messages = || async {
        let lines = client.get(format!("{url}/json?poll=1")).send().await.unwrap().text().await.unwrap();
        let events = lines.lines().map(|line| serde_json::from_str::<Value>(line).unwrap());
        events.map(|event| event["message"].as_str().unwrap().to_owned()).collect::<Vec<_>>()
    };
    until("the notice", || async { messages().await.iter().any(|text| text.contains("postrider lanes resume")) }).await;
    let messages = messages().await;
    assert!(messages.iter().any(|text| text.contains("This is a test.") && text.len() > 3_990), "{messages:?}");
    assert!(messages.iter().all(|text| text.contains("Postrider on ") && !text.starts_with('{')), "{messages:?}");
    program.stop().await;
}

#[tokio::test]
#[ignore = "slow"]
async fn a_failing_channel_is_listed_with_its_explanation_until_the_test_passes() {
    let service = Service::start(broken).await;
    let program = serve(&service.url, "json", "1s").await;
    program.run(["lanes", "pause", "default", "bulk", "shop"]).await.expect_success();
    let list = || async { program.run(["problems", "--output=json"]).await.out };
    until("it is listed", || async { list().await.contains(FAILING) }).await;
    let (listed, tested) = (list().await, program.run(["problems", "--test"]).await.out);
    for shown in [listed, tested] {
        assert!(shown.contains("HTTP 400: Invalid request for /***") && !shown.contains(SECRET), "{shown}");
    }
    *service.reader.lock() = slack;
    until("it ends", || async { !list().await.contains(FAILING) }).await;
    assert!(!service.has_shown("alerts.webhook_url"), "a channel that works is not told to repair itself");
    program.stop().await;

    // No notice is due within an hour, so only the test can end the problem. Email is not set up, so it is not listed.
    let program = serve(&service.url, "json", "1h").await;
    let failures = "insert into failing_alert_channel (channel, error) values ('webhook', 'HTTP 500'), ('email', 'no')";
    program.database().execute(failures).await;
    assert_eq!(program.run(["problems", "--output=json"]).await.out.matches(FAILING).count(), 1);
    program.run(["problems", "--test"]).await.expect_success();
    assert!(!program.run(["problems", "--output=json"]).await.out.contains(FAILING));
    program.stop().await;
}

/// Settings with both channels.
fn setup(service: &Service, relay: &SmtpServer) -> Setup {
    Setup::new()
        .smtp("relay", relay.address())
        .set("web.listen", "127.0.0.1:0")
        .set("alerts.after", "1s")
        .set("alerts.from", "postrider@shop.example")
        .set("alerts.to", [OPERATOR])
        .set("alerts.webhook_url", service.url.clone())
}

#[tokio::test]
#[ignore = "slow"]
async fn a_failing_webhook_is_told_once_by_email_and_listed_by_every_process() {
    let (service, database) = (Service::start(broken).await, Database::new().await);
    let relay = SmtpServer::start(SmtpOptions::default()).await.unwrap();
    let setup = setup(&service, &relay);
    let processes = [Process::start(&database, &setup).await, Process::start(&database, &setup).await];
    begin_problem(&database).await;
    let emails = || relay.inbox().by_recipient(OPERATOR).len();
    until("both problems are told", || async { emails() >= 2 }).await;
    for process in &processes {
        let web = WebPort::of(process).await;
        until("it is listed", || async { web.get("/problems").await.1.contains(FAILING) }).await;
    }
    let log = || processes.iter().map(Process::log).collect::<String>();
    until("it is retried", || async { log().matches("HTTP 400: Invalid request for /***").count() >= 4 }).await;
    assert_eq!(emails(), 2);

    *service.reader.lock() = slack;
    until("the end is told", || async { emails() >= 3 && service.has_shown("Resolved") }).await;
    assert_eq!((emails(), database.count("failing_alert_channel").await), (3, 0));
    assert!(!log().contains(SECRET));
    futures_util::future::join_all(processes.map(Process::finish)).await;
}

#[tokio::test]
#[ignore = "slow"]
async fn failing_email_is_told_in_the_chat() {
    let (service, database) = (Service::start(slack).await, Database::new().await);
    let relay = SmtpServer::start(SmtpOptions::default()).await.unwrap();
    relay.set_fault("status:rcpt:550 5.1.1 unknown".parse().unwrap()).unwrap();
    let process = Process::start(&database, &setup(&service, &relay)).await;
    begin_problem(&database).await;
    until("it is told", || async { service.has_shown("could not be sent by email") }).await;
    relay.set_fault("none".parse().unwrap()).unwrap();
    until("the end is told", || async { service.has_shown("Resolved") }).await;
    process.finish().await;
}

#[tokio::test]
#[ignore = "slow"]
async fn email_that_fails_because_nothing_is_sent_is_no_further_problem() {
    let (service, database) = (Service::start(slack).await, Database::new().await);
    let relay = SmtpServer::start(SmtpOptions::default()).await.unwrap();
    relay.set_fault("status:banner:421 4.3.2 down".parse().unwrap()).unwrap();
    let process = Process::start(&database, &setup(&service, &relay).set("checks.interval", "2s")).await;
    until("it is retried", || async { process.log().matches("a notice could not be sent").count() >= 2 }).await;
    assert_eq!(database.count("failing_alert_channel").await, 0);
    process.finish().await;
}

#[tokio::test]
async fn a_notice_is_not_repeated_through_a_gateway_whose_answer_needs_a_mapping() {
    let gateway = HttpPeer::start(&[Behaviour::Answer(response(200, "", r#"{"ok":true}"#))]).await;
    let setup = Setup::new().http("gateway", &gateway.url()).set("alerts.from", "postrider@shop.example");
    let app = TestApp::start(&setup.set("alerts.to", [OPERATOR])).await;
    let answer = OperatorServiceClient::new(app.channel()).test_alerts(TestAlertsRequest::default()).await.unwrap();
    let [email] = &answer.get_ref().tests[..] else { panic!("{answer:?}") };
    assert!(!email.failed && email.detail.contains("not the contract's"), "{email:?}");
    app.finish().await;
}
