//! The console in a real Chromium. Tests run without scripts unless they need them, which shows that every action works
//! without. Tests that only check headers or texts use plain HTTP requests (`Visitor`), which are faster.

mod access;
mod accessibility;
mod address;
mod bulk;
mod chains;
mod checks;
mod clients;
mod database;
mod demotions;
mod filter;
mod guards;
mod inbox;
mod incidents;
mod live;
mod message;
mod messages;
mod operations;
mod overview;
mod preview;
mod problem_list;
mod problems;
mod provider_usage;
mod proxy;
mod repairs;
mod report;
mod results;
mod routes;
mod search;
mod silent_faults;
mod task;
mod time_zones;
mod webhooks;

use std::sync::Arc;

use postrider_config::KeyHash;
use postrider_devtools::sandbox::{
    Inbox,
    events::{EventEndpoint, random_secret},
    http::{HttpOptions, HttpServer},
    smtp::{SmtpOptions, SmtpServer},
};
use postrider_proto::v1::{SendEmailRequest, Status};
use postrider_test_support::{
    app::TestApp,
    browser::Browser,
    caller::{email_to, until},
    chromium::Scripts,
    postgres::Database,
    setup::Setup,
    visitor::url,
};

const KEY: &str = "k3y";

/// A fault that sends emails to the second provider.
const OUTAGE: &str = "status:mail:451 4.3.0 mail system full";

/// A fault that rejects the content of emails.
const BAD_CONTENT: &str = "status:dot:550 5.6.0 bad MIME";

/// A service without clients, and its two providers.
struct System {
    app: TestApp,
    /// Not a gateway, which would answer the retry of a rejected email with its first answer.
    primary: SmtpServer,
    backup: HttpServer,
    inbox: Inbox,
    setup: Setup,
}

impl System {
    async fn start() -> Self {
        Self::start_on(Database::new().await, |setup| setup).await
    }

    /// Returns when both providers are known to work.
    async fn start_on(database: Database, change: impl FnOnce(Setup) -> Setup) -> Self {
        let system = Self::open(database, change).await;
        let passed = "insert into provider_check (provider, passed_at) values ('primary', now()), ('backup', now()) \
                      on conflict (provider) do update set passed_at = now()";
        system.app.database.execute(passed).await;
        system
    }

    /// The first provider reports on each email. The address decides what: see `devtools/sandbox/events.rs`.
    async fn start_with_events() -> Self {
        let secret = random_secret();
        let change = |setup: Setup| {
            setup.set("events.listen", "127.0.0.1:0").set("providers.primary.events.secret", secret.as_str())
        };
        let system = Self::start_on(Database::new().await, change).await;
        system.primary.report_to(EventEndpoint::new(system.app.events_address(), "primary", &secret).unwrap());
        system
    }

    async fn start_unchecked() -> Self {
        Self::open(Database::new().await, |setup| setup).await
    }

    async fn open(database: Database, change: impl FnOnce(Setup) -> Setup) -> Self {
        let inbox = Inbox::default();
        let backup =
            HttpServer::start(HttpOptions { name: "backup".into(), inbox: inbox.clone(), token: None }).await.unwrap();
        let primary = SmtpOptions { name: "primary".into(), inbox: inbox.clone(), ..SmtpOptions::default() };
        let primary = SmtpServer::start(primary).await.unwrap();
        let setup = Setup::new()
            .smtp("primary", primary.address())
            .http("backup", &backup.url())
            .set("database.acquire_timeout", "30s")
            .set("dispatch.poll_longest", "200ms")
            .set("retry.pause", "30m")
            .set("web.listen", "127.0.0.1:0")
            .set("console.keys", hashes(KEY));
        let setup = change(setup);
        Self { app: TestApp::start_on(Arc::new(database), &setup).await, primary, backup, inbox, setup }
    }

    /// A browser that has signed in and shows that page.
    async fn browser(&self, scripts: Scripts, page: &str) -> Browser {
        let browser = Browser::start(scripts).await;
        browser.open(&url(&self.app, page)).await;
        sign_in(&browser, KEY).await;
        browser
    }

    /// Sets a fault of the first provider.
    fn set_fault(&self, fault: &str) {
        self.primary.set_fault(fault.parse().unwrap()).unwrap();
    }

    /// Lets both providers defer every recipient, so that an email waits for its next round.
    fn defer_all(&self) {
        self.set_fault("defer:*");
        self.backup.switch().switch_to("defer:*").unwrap();
    }

    /// Sends emails whose recipients the first provider rejects, and returns their IDs. A retry of them succeeds.
    async fn failed(&self, client: &'static str, requests: impl IntoIterator<Item = SendEmailRequest>) -> Vec<String> {
        self.failed_by("reject:*", client, requests).await
    }

    /// The same with content that both providers reject. Unlike wrong addresses, these always need attention on the
    /// overview.
    async fn refused(&self, client: &'static str, requests: impl IntoIterator<Item = SendEmailRequest>) -> Vec<String> {
        self.backup.switch().switch_to("status:400").unwrap();
        let ids = self.failed_by(BAD_CONTENT, client, requests).await;
        self.backup.switch().switch_to("none").unwrap();
        ids
    }

    async fn failed_by(
        &self,
        fault: &str,
        client: &'static str,
        requests: impl IntoIterator<Item = SendEmailRequest>,
    ) -> Vec<String> {
        self.set_fault(fault);
        let mut ids = Vec::new();
        for request in requests {
            ids.push(self.app.send_as(client, request).await);
        }
        self.reach(&ids, Status::FailedNotRetryable).await;
        self.set_fault("none");
        ids
    }

    /// Sends an email, and returns its ID when a provider has accepted it.
    async fn sent(&self, request: SendEmailRequest) -> String {
        let id = self.app.send(request).await;
        self.app.wait_for(&id, Status::SuccessSent).await;
        id
    }

    /// Sends an email of the client "shop", and returns its ID when the provider has reported on it.
    async fn reported(&self, address: &str, subject: &str) -> String {
        let id = self.app.send_as("shop", email_about(address, subject)).await;
        let events = format!("delivery_event where message_id = '{id}'");
        until(&events, || async { self.count(&events).await > 0 }).await;
        self.reach(std::slice::from_ref(&id), Status::SuccessSent).await;
        id
    }

    /// Waits until these messages, of whichever client, have that status.
    async fn reach(&self, ids: &[String], status: Status) {
        let status = status.as_str_name().trim_start_matches("STATUS_");
        let rows = format!("outbox where status = '{status}' and id = any ('{{{}}}')", ids.join(","));
        until(&rows, || async { self.count(&rows).await == ids.len() as i64 }).await;
    }

    async fn count(&self, rows: &str) -> i64 {
        self.app.database.count(rows).await
    }

    async fn finish(self, browser: Browser) {
        browser.finish().await;
        self.app.finish().await;
    }
}

fn email_about(address: &str, subject: &str) -> SendEmailRequest {
    let mut request = SendEmailRequest { idempotency_key: String::new(), ..email_to(address) };
    request.email.as_mut().unwrap().subject = subject.into();
    request
}

fn hashes(key: &str) -> Vec<String> {
    vec![KeyHash::from_key(key.as_bytes()).to_string()]
}

async fn sign_in(browser: &Browser, key: &str) {
    browser.fill("API key", key).await;
    browser.press("Sign in").await;
}

/// The text of a link to a message.
fn short(id: &str) -> String {
    format!("…{}", &id[24..])
}

/// Follows the link to a message in a list.
async fn open_message(browser: &Browser, id: &str) {
    browser.press_link(&format!("message?id={id}")).await;
}

/// The cells of a table's column.
async fn column(browser: &Browser, heading: &str) -> Vec<String> {
    browser.texts(&format!("td[data-label='{heading}']")).await
}
