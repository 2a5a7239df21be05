//! Reloads of the settings, in a real process that gets a real SIGHUP.

mod clients;
mod events;
mod files;
mod load;
mod mistakes;
mod providers;

use std::ops::Deref;

use postrider_config::KeyHash;
use postrider_devtools::sandbox::{
    Inbox,
    http::{HttpOptions, HttpServer},
    smtp::{SmtpCredentials, SmtpOptions, SmtpServer},
};
use postrider_proto::v1::{SendEmailRequest, Status, email_service_client::EmailServiceClient};
use postrider_test_support::{
    caller::{email_to, until},
    postgres::Database,
    process::Process,
    setup::Setup,
    visitor::Visitor,
    web::WebPort,
};
use secrecy::ExposeSecret as _;
use serde_json::Value;
use tonic::{Request, transport::Channel};

const APPLIED: &str = "settings reloaded";
const REFUSED: &str = "the settings were not reloaded; the previous ones stay in use";

/// A process with its database and its port for metrics.
struct Server {
    process: Process,
    web: WebPort,
    database: Database,
}

impl Server {
    async fn start(setup: &Setup) -> Self {
        let database = Database::new().await;
        let process = Process::start(&database, &with_web(setup)).await;
        Self { web: WebPort::of(&process).await, process, database }
    }

    /// Changes the settings file, without a signal.
    fn write(&self, setup: &Setup) {
        with_web(setup).write(self.database.url.expose_secret(), &self.process.settings_file());
    }

    /// Reloads with these settings, and returns the log line that says what has changed.
    async fn reload(&self, setup: &Setup) -> Value {
        self.write(setup);
        let line = result_of(&self.process, "SIGHUP", || self.process.hang_up()).await;
        assert_eq!(line["message"], APPLIED, "{line}");
        line
    }

    /// Sends SIGHUP, and returns why the reload has failed.
    async fn refusal(&self) -> String {
        let line = result_of(&self.process, "SIGHUP", || self.process.hang_up()).await;
        assert_eq!(line["message"], REFUSED, "{line}");
        line["error"].as_str().unwrap().to_owned()
    }

    async fn shows_failure(&self, has_failed: bool) {
        let shown = || async { self.web.metrics().await.value("postrider_settings_reload_failed", &[]) == 1.0 };
        until("the metric shows the result", || async { shown().await == has_failed }).await;
    }

    /// Sends an email, and returns the provider that has accepted it.
    async fn provider_for(&self, address: &str) -> String {
        let sent = self.wait_for(&self.send(email_to(address)).await, Status::SuccessSent).await;
        sent.events.last().unwrap().provider.clone()
    }

    /// One connection, which is not replaced.
    async fn connect(&self) -> EmailServiceClient<Channel> {
        EmailServiceClient::connect(self.url().to_owned()).await.unwrap()
    }

    async fn send_with(&self, key: &str, request: SendEmailRequest) -> Result<String, tonic::Status> {
        Ok(self.connect().await.send_email(with_key(key, request)).await?.into_inner().message_id)
    }

    async fn console(&self, key: &str) -> Visitor {
        Visitor::of_console(format!("{}/console/", self.web.url)).await.sign_in(key).await
    }

    async fn finish(self) {
        self.process.finish().await;
    }
}

impl Deref for Server {
    type Target = Process;

    fn deref(&self) -> &Process {
        &self.process
    }
}

fn with_web(setup: &Setup) -> Setup {
    setup.clone().set("web.listen", "127.0.0.1:0")
}

/// The log lines with the results of reloads that had this cause.
fn results(process: &Process, cause: &str) -> Vec<Value> {
    let log = process.log();
    let lines = log.lines().filter(|line| line.contains(APPLIED) || line.contains(REFUSED));
    lines.map(|line| serde_json::from_str::<Value>(line).unwrap()).filter(|line| line["cause"] == cause).collect()
}

/// Causes a reload, and returns the log line with its result.
async fn result_of(process: &Process, cause: &str, change: impl FnOnce()) -> Value {
    let before = results(process, cause).len();
    change();
    until("the reload has a result", || async { results(process, cause).len() > before }).await;
    results(process, cause).swap_remove(before)
}

async fn gateway(name: &str, inbox: &Inbox) -> HttpServer {
    HttpServer::start(HttpOptions { name: name.into(), inbox: inbox.clone(), ..HttpOptions::default() }).await.unwrap()
}

/// A relay. With a password, the user `shop` has to log in.
async fn relay(name: &str, inbox: &Inbox, password: Option<&str>) -> SmtpServer {
    let credentials = password.map(|password| SmtpCredentials { username: "shop".into(), password: password.into() });
    let options = SmtpOptions { name: name.into(), inbox: inbox.clone(), credentials, ..SmtpOptions::default() };
    SmtpServer::start(options).await.unwrap()
}

/// Settings with a provider that accepts nothing.
fn without_sending() -> Setup {
    Setup::new().http("primary", "http://127.0.0.1:1/")
}

/// Adds a client with these keys and scopes.
fn with_client(setup: Setup, name: &str, keys: &[&str], scopes: &[&str]) -> Setup {
    let hashes: Vec<String> = keys.iter().map(|key| KeyHash::from_key(key.as_bytes()).to_string()).collect();
    setup.set(&format!("clients.{name}.keys"), hashes).set(&format!("clients.{name}.scopes"), scopes)
}

fn with_key<T>(key: &str, message: T) -> Request<T> {
    let mut request = Request::new(message);
    request.metadata_mut().insert("authorization", format!("Bearer {key}").parse().unwrap());
    request
}
