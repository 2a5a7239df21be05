//! Settings of the operator's console.

use std::time::Duration;

use super::{
    KeyHash, Settings,
    reader::{DAY, HOUR, Problems, SECOND, Section, Visitor},
};

/// The console, on the port of `web.listen`.
#[derive(Clone, Debug)]
pub struct ConsoleSettings {
    /// Whether it is served; see [`Settings::has_console`] for the default.
    pub enabled: Option<bool>,
    /// On a server without configured clients: the hashes of the keys that sign in, as the client "default".
    pub keys: Vec<KeyHash>,
    /// A session ends if no page is opened for this long; 1 hour by default.
    pub idle_timeout: Duration,
    /// A session ends after this long in any case; 12 hours by default.
    pub session_lifetime: Duration,
    /// Whether `sign-in?key=KEY` signs in. Only `postrider dev` sets it: proxies and browsers keep URLs.
    pub allows_key_in_link: bool,
}

impl Default for ConsoleSettings {
    fn default() -> Self {
        Self {
            enabled: None,
            keys: Vec::new(),
            idle_timeout: HOUR,
            session_lifetime: 12 * HOUR,
            allows_key_in_link: false,
        }
    }
}

impl Section for ConsoleSettings {
    fn visit(self, v: &mut impl Visitor) -> Self {
        Self {
            enabled: v.optional("enabled", self.enabled),
            keys: v.any("keys", self.keys),
            idle_timeout: v.within("idle_timeout", self.idle_timeout, 60 * SECOND..=30 * DAY),
            session_lifetime: v.within("session_lifetime", self.session_lifetime, 60 * SECOND..=30 * DAY),
            allows_key_in_link: self.allows_key_in_link,
        }
    }
}

impl Settings {
    /// Whether the console is enabled. By default it is, unless gRPC requires a client certificate: there a key alone
    /// must not be enough.
    pub fn has_console(&self) -> bool {
        self.console.enabled.unwrap_or(!self.server.tls.require_client_certificate)
    }
}

pub(super) fn check(settings: &Settings, problems: &mut Problems) {
    if !settings.console.keys.is_empty() && !settings.clients.is_empty() {
        let what = "is only for a server without clients, expected the key at a client with the scope operate";
        problems.add("console.keys", None, what);
    }
}
