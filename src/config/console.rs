//! Settings of the operator's console.

use std::time::Duration;

use super::{
    KeyHash, Settings,
    reader::{DAY, HOUR, SECOND, SettingsProblems, section},
};

section! {
    /// The console, on the port of `web.listen` and at `server.public_url`.
    #[derive(Clone, Debug)]
    pub struct ConsoleSettings {
        /// Whether the console is served; see [`Settings::has_console`] for the default.
        enabled: Option<bool> => optional,
        /// The hashes of the keys that can sign in on a server without configured clients. A user who signs in with one
        /// of these keys acts as the client "default".
        keys: Vec<KeyHash> => any,
        /// A session ends if no page is opened for this long.
        idle_timeout: Duration = HOUR => within(60 * SECOND..=30 * DAY),
        /// A session ends after this long in any case.
        session_lifetime: Duration = 12 * HOUR => within(60 * SECOND..=30 * DAY),
        /// Whether a link with `sign-in?key=KEY` signs in. Only `postrider dev` sets it, since proxies and browsers
        /// record URLs.
        allows_key_in_link: bool = false => internal,
        /// A key that the sign-in page offers to every visitor. Only `postrider dev` sets it.
        public_key: Option<String> => internal,
    }
}

impl Settings {
    /// Whether the console is enabled. It is enabled by default, unless gRPC requires a client certificate. Signing in
    /// to the console needs only an API key, so the console would bypass that requirement.
    pub fn has_console(&self) -> bool {
        self.console.enabled.unwrap_or(!self.server.tls.require_client_certificate)
    }
}

pub(super) fn check(settings: &Settings, problems: &mut SettingsProblems) {
    if !settings.console.keys.is_empty() && !settings.clients.is_empty() {
        let error_text = "is only for a server without clients, expected the key at a client with the scope operate";
        problems.add("console.keys", None, error_text);
    }
}
