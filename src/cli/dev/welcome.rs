//! The text that `postrider dev` prints when it is ready. Scripts read the second word of the lines `gRPC`, `SMTP`,
//! `console` and `inbox`, and stop reading at `inbox`. So that line is the last of the addresses.

use std::{env, net::SocketAddr};

use postrider_config::{Settings, Webhook, dev_key, is_loopback};
use postrider_server::web::on_this_machine;
use secrecy::{ExposeSecret as _, SecretString};
use url::{Position, Url};

use super::{LocalSystem, OPERATOR, system::DATABASE};

pub(super) struct Welcome<'a> {
    pub system: &'a LocalSystem,
    pub settings: &'a Settings,
    pub inbox: SocketAddr,
    pub console_key: &'a str,
    /// The secret of the webhooks for which the settings give none.
    pub webhook_secret: &'a SecretString,
}

impl Welcome<'_> {
    pub(super) fn text(&self) -> String {
        let warnings = self.warning() + &self.outgoing();
        format!("{}{}{warnings}\nPress Ctrl-C to stop it.\n", self.addresses(), self.clients())
    }

    fn addresses(&self) -> String {
        let system = self.system;
        let login = if self.settings.clients.is_empty() { "any login or none" } else { "the password is an API key" };
        format!(
            "Postrider is running. Open its inbox: http://{inbox}/

  gRPC      {service}   (no TLS; also JSON over HTTP)
  SMTP      {submission}   (no TLS; {login})
  Postgres  {database}
  SQL       postgres://shop:shop@127.0.0.1:{postgres_port}/{DATABASE}   (may only send)
  console   {console}
  inbox     http://{inbox}/
",
            service = on_this_machine(system.app.address()),
            submission = on_this_machine(system.submission_address()),
            console = system.sign_in_link(self.console_key),
            inbox = on_this_machine(self.inbox),
            postgres_port = system.postgres.port(),
            database = system.postgres.url(DATABASE),
        )
    }

    /// The key of each client, and the webhooks.
    fn clients(&self) -> String {
        let mut text = self.webhook(&self.settings.events.webhook);
        for (name, client) in &self.settings.clients {
            let scopes: Vec<&str> = client.scopes.iter().map(|scope| scope.as_str()).collect();
            text += &format!("  client    {name}   API key {}   ({})\n", self.key_of(name), scopes.join(", "));
            text += &self.webhook(&client.webhook);
        }
        text
    }

    fn webhook(&self, webhook: &Webhook) -> String {
        let Some(url) = webhook.url.as_deref().and_then(|url| Url::parse(url).ok()) else { return String::new() };
        let generated = self.webhook_secret.expose_secret();
        let is_generated = webhook.secret.as_ref().is_some_and(|secret| secret.expose_secret() == generated);
        let secret = if is_generated { generated } else { "the secret in the settings" };
        // Leave out the URL's query, because it may hold a token.
        let url = &url[..Position::AfterPath];
        format!("  webhook   {url}   signed with {secret}\n            kinds = {:?}\n", webhook.kinds)
    }

    fn key_of(&self, client: &str) -> String {
        if client == OPERATOR { self.console_key.to_owned() } else { dev_key(client) }
    }

    /// Warns of the addresses that other machines may reach.
    fn warning(&self) -> String {
        let system = self.system;
        let addresses = [system.app.address(), system.submission_address(), self.inbox, system.web_address()];
        let open: Vec<String> = addresses
            .iter()
            .filter(|address| !address.ip().to_canonical().is_loopback())
            .map(ToString::to_string)
            .collect();
        if open.is_empty() {
            return String::new();
        }
        format!(
            "\nWarning: this test system is open to whoever reaches {}.\n\
             They need no secret to use it and to read its emails. Keep it in a network that you trust.\n",
            open.join(", ")
        )
    }

    /// Warns of what is sent to other machines.
    fn outgoing(&self) -> String {
        let mut lines = String::new();
        let client_webhooks = self.settings.clients.values().map(|client| &client.webhook);
        for webhook in client_webhooks.chain([&self.settings.events.webhook]) {
            if let Some(url) = webhook.url.as_deref().and_then(remote_url) {
                lines += &format!("  made-up events, signed like real ones, to {url}\n");
            }
        }
        for (variable, data) in COLLECTOR_VARIABLES {
            if let Some(url) = env::var(variable).ok().as_deref().and_then(remote_url) {
                lines += &format!("  {data} to {url} ({variable})\n");
            }
        }
        if lines.is_empty() {
            return lines;
        }
        format!("\nWarning: the environment lets this test system send to other machines:\n{lines}")
    }
}

/// The variables that name an OpenTelemetry collector, and what it gets.
const COLLECTOR_VARIABLES: [(&str, &str); 3] = [
    ("OTEL_EXPORTER_OTLP_ENDPOINT", "traces and metrics"),
    ("OTEL_EXPORTER_OTLP_TRACES_ENDPOINT", "traces"),
    ("OTEL_EXPORTER_OTLP_METRICS_ENDPOINT", "metrics"),
];

/// The URL without its user and query, which may be secret; `None` if it leads to this machine.
fn remote_url(url: &str) -> Option<String> {
    // A collector's address may lack the scheme.
    let url = if url.contains("://") { Url::parse(url) } else { Url::parse(&format!("https://{url}")) }.ok()?;
    let is_remote = !is_loopback(url.host_str()?);
    is_remote.then(|| format!("{}://{}", url.scheme(), &url[Position::BeforeHost..Position::AfterPath]))
}
