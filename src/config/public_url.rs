//! What follows from `server.public_url`: one port behind a proxy with TLS serves everything.

use std::{
    env,
    net::{Ipv6Addr, SocketAddr},
};

use url::Url;

use super::{
    Role, Server, Settings, is_loopback,
    reader::{SettingsProblems, source::Environment},
};

impl Settings {
    /// Whether providers can post their events to processes with the role `api`.
    pub fn receives_events(&self) -> bool {
        self.events.listen.is_some() || self.server.public_url.is_some()
    }

    /// Says where a provider must post its events, and what it still needs. `None` without a public URL.
    pub fn events_url(&self, name: &str) -> Option<(String, Option<String>)> {
        let (base, provider) = (self.server.public_url.as_ref()?, self.providers.get(name)?);
        let has_password = provider.posts_events_with_password();
        let base = if has_password { base.replacen("://", "://postrider:SECRET@", 1) } else { base.clone() };
        let remark = match &provider.events {
            None => Some(format!("it answers once providers.{name}.events is set")),
            Some(_) => has_password.then(|| format!("SECRET is providers.{name}.events.secret")),
        };
        Some((format!("{base}/events/{name}"), remark))
    }

    /// Warns if a hosting platform seems to expect the service on `PORT`, and it keeps its default address.
    pub fn port_warning(&self) -> Option<String> {
        let Server { public_url, listen, .. } = &self.server;
        let port: u16 = env::var("PORT").ok()?.trim().parse().ok()?;
        let is_default = public_url.is_none() && *listen == Server::default().listen;
        (is_default && self.process.roles.has(Role::Api)).then(|| {
            format!(
                "server.public_url: is not set, so PORT ({port}) is ignored and only this machine can call {listen}; on a \
                 hosting platform, set POSTRIDER_SERVER__PUBLIC_URL to the URL of the service"
            )
        })
    }

    /// The URLs of the console and of each provider's events, and what the proxy must do, one line each.
    pub fn public_url_notes(&self) -> Vec<String> {
        let console = self.alerts.console_url.iter().filter(|_| self.server.public_url.is_some());
        let mut notes: Vec<String> = console.map(|url| format!("the console is at {url}")).collect();
        for name in self.providers.keys() {
            if let Some((url, remark)) = self.events_url(name) {
                let remark = remark.map(|remark| format!(" ({remark})")).unwrap_or_default();
                notes.push(format!("provider {name} posts its events to {url}{remark}"));
            }
        }
        // This is no warning, since the settings do not tell what the proxy speaks.
        if self.server.public_url.is_some() && self.server.tls.identity().is_some() {
            notes.push(format!(
                "server.tls: also applies to {}, so the proxy of server.public_url must connect to it with https://; \
                 http:// and h2c:// fail (see docs/smtp.md)",
                self.server.listen
            ));
        }
        notes
    }
}

/// Sets the defaults that depend on the URL.
pub(super) fn apply(settings: &mut Settings, environment: &Environment, problems: &mut SettingsProblems) {
    let has_console = settings.has_console();
    let Some(url) = &mut settings.server.public_url else { return };
    // The URL may have a password, so the error does not quote it.
    match origin(url) {
        Some(origin) => *url = origin,
        None => problems.add("server.public_url", None, "expected https://HOST or https://HOST:PORT, without a path"),
    }
    settings.web.is_public = true;
    if has_console && problems.is_valid("server.public_url") {
        settings.alerts.console_url.get_or_insert_with(|| format!("{url}/console/"));
    }
    if !problems.is_given("server.listen") {
        let port = environment.port().unwrap_or_else(|value| {
            problems.add_line("server", format!("PORT = {value:?}: expected a number from 0 to 65535"));
            None
        });
        let port = port.unwrap_or(settings.server.listen.port());
        settings.server.listen = SocketAddr::from((Ipv6Addr::UNSPECIFIED, port));
    }
}

/// The URL in its usual form, without a final slash. `http` is allowed for this machine.
fn origin(text: &str) -> Option<String> {
    let url = Url::parse(text).ok()?;
    let is_protected = url.scheme() == "https" || (url.scheme() == "http" && is_loopback(url.host_str()?));
    let origin = url.origin().ascii_serialization();
    (is_protected && url.as_str() == format!("{origin}/")).then_some(origin)
}

pub(super) fn check(settings: &Settings, problems: &mut SettingsProblems) {
    if settings.server.public_url.is_some() && settings.clients.is_empty() && settings.process.roles.has(Role::Api) {
        problems.add_missing("clients", "server.public_url");
    }
}
