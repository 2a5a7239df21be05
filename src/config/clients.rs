//! Settings of a client: how it authenticates, what it may call and how often.

use std::collections::{BTreeMap, BTreeSet};

use http::HeaderName;
use secrecy::{ExposeSecret as _, SecretString};
use url::Url;

use super::{
    ClientPolicy, KeyHash, Settings, Webhook,
    credentials::check_secret,
    reader::{SettingsProblems, Value, check_distinct, is_domain, section, setting_enum},
};

/// The header in which a trusted proxy of the console sends its key.
pub const PROXY_KEY_HEADER: &str = "postrider-proxy-key";

section! {
    /// A client that may call the API. The messages that it sends are stored under its name.
    #[derive(Clone, Debug)]
    pub struct Client {
        /// The hashes of its API keys, as `postrider key` prints them.
        keys: Vec<KeyHash> => any,
        /// An API key itself, such as one that a hosting platform has generated. It is valid beside `keys`.
        key: Option<SecretString> => secret,
        /// The names that identify its client certificate: DNS names, or URIs such as a SPIFFE ID. One must match.
        certificate_names: Vec<String> => any,
        /// What it may call.
        scopes: BTreeSet<ClientScope> = BTreeSet::from([ClientScope::Send, ClientScope::Read]) => any,
        /// The header that carries the user's name. Setting it makes this client a trusted proxy: a reverse proxy in
        /// front of the console that authenticates users, and names the user in this header.
        user_header: Option<String> => optional,
        /// The maximum number of calls per second to each process; no limit by default. It is also the burst size. A
        /// batch counts as one call.
        calls_per_second: Option<u32> => optional_within(1..=1_000_000),
        /// Messages per day (UTC), across all processes; no limit by default. Duplicates do not count.
        messages_per_day: Option<u64> => optional_within(1..=1_000_000_000_000),
        /// Whether all its emails are sensitive, whatever their requests say.
        sensitive: bool = false => any,
        /// An email is sensitive if its subject contains one of these phrases, in any letter case.
        sensitive_subjects: Vec<String> => any,
        /// Overrides the limits of the top-level table `[policy]` for this client.
        policy: ClientPolicy => section,
        /// Where its delivery events are posted.
        webhook: Webhook => section,
    }
}

impl Client {
    /// The hashes of all its API keys: those of `keys`, and that of `key`.
    pub fn key_hashes(&self) -> Vec<KeyHash> {
        self.keys.iter().copied().chain(self.unlisted_key_hash()).collect()
    }

    /// The hash of `key`, unless `keys` lists it too.
    fn unlisted_key_hash(&self) -> Option<KeyHash> {
        let hash = KeyHash::from_key(self.trimmed_key()?.as_bytes());
        (!self.keys.contains(&hash)).then_some(hash)
    }

    /// A pasted key often has a line end, which no caller can send.
    fn trimmed_key(&self) -> Option<&str> {
        self.key.as_ref().map(|key| key.expose_secret().trim_ascii())
    }
}

setting_enum! {
    /// A part of the API that a client may call.
    #[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
    pub enum ClientScope {
        /// Send messages, and cancel its own.
        Send = "send",
        /// Read the status and the delivery events of its own messages.
        Read = "read",
        /// List and search its own messages, without their content, and get their report. With `send`, it may cancel
        /// them by a filter.
        List = "list",
        /// Every call of OperatorService, on the messages of all clients.
        Operate = "operate",
        /// The read-only calls of OperatorService. It may also retry a single message, or send a copy of one to the
        /// original recipients.
        Support = "support",
        /// The read-only calls of OperatorService, including addresses and content.
        Inspect = "inspect",
        /// The read-only calls of OperatorService that neither return nor search for addresses or content. In the
        /// console it also sees messages and the audit log, with addresses and content hidden.
        Monitor = "monitor",
        /// Send to addresses on the suppression list, with `ignore_suppression` in the request.
        IgnoreSuppression = "ignore_suppression",
    }
}

impl ClientScope {
    /// Whether this scope allows all that `other` does.
    pub fn includes(self, other: Self) -> bool {
        match self {
            Self::Operate => {
                matches!(other, Self::Operate | Self::Support | Self::Inspect | Self::Monitor | Self::List)
            }
            Self::Support => matches!(other, Self::Support | Self::Inspect | Self::Monitor | Self::List),
            Self::Inspect => matches!(other, Self::Inspect | Self::Monitor | Self::List),
            _ => self == other,
        }
    }
}

const MAX_NAME_BYTES: usize = 64;

/// Wrong keys lock nobody out, so a key must be too long to guess. In hexadecimal, this length holds 128 bits.
const MIN_KEY_LENGTH: usize = 32;

/// Whether a client can have this name, in the settings and in `x-client-id`.
pub fn is_client_name(name: &str) -> bool {
    let has_valid_characters =
        name.bytes().all(|byte| byte.is_ascii_alphanumeric() || matches!(byte, b'.' | b'_' | b'-'));
    (1..=MAX_NAME_BYTES).contains(&name.len()) && has_valid_characters
}

pub(super) fn check(settings: &Settings, problems: &mut SettingsProblems) {
    for (name, client) in &settings.clients {
        let path = format!("clients.{name}");
        if !is_client_name(name) {
            problems.add(&path, None, "expected a name of up to 64 letters, digits, \".\", \"_\" and \"-\"");
        }
        check_distinct("clients", name, &settings.clients, problems);
        check_client(&path, client, settings, problems);
    }
    check_owners(settings, problems);
}

/// Warns of keys that are long enough only because they repeat a few characters.
pub(super) fn warnings(settings: &Settings) -> Vec<String> {
    let mut warnings = Vec::new();
    for (name, client) in &settings.clients {
        if client.trimmed_key().is_some_and(|key| BTreeSet::from_iter(key.bytes()).len() <= 4) {
            warnings.push(format!("clients.{name}.key: is easy to guess; `postrider key` makes a random one"));
        }
    }
    warnings
}

fn check_client(path: &str, client: &Client, settings: &Settings, problems: &mut SettingsProblems) {
    let (keys, names) = (format!("{path}.keys"), format!("{path}.certificate_names"));
    let has_key = !client.keys.is_empty() || problems.is_secret_given(&format!("{path}.key"));
    if !has_key && client.certificate_names.is_empty() && problems.is_valid(&keys) {
        let error_text = "missing, expected the hash of a key (`postrider key` makes one), key or certificate_names";
        problems.add(&keys, None, error_text);
    }
    if let Some(key) = client.trimmed_key() {
        check_key(&key_setting(path, problems), key, problems);
    }
    let error_text = "expected a DNS name such as \"billing.internal\", or a URI such as \"spiffe://shop/billing\"";
    problems.require_each(&names, &client.certificate_names, is_certificate_name, error_text);
    let error_text = "expected server.tls.client_ca_file as well: without it no client is asked for a certificate";
    let can_get_certificate = client.certificate_names.is_empty() || settings.server.tls.client_ca_file.is_some();
    problems.require(can_get_certificate, &[&names, "server.tls"], &client.certificate_names, error_text);
    let subjects = format!("{path}.sensitive_subjects");
    let error_text = "is empty, expected a phrase such as \"password reset\"";
    problems.require_each(&subjects, &client.sensitive_subjects, |phrase| !phrase.trim().is_empty(), error_text);
    if let Some(header) = &client.user_header {
        let setting = format!("{path}.user_header");
        let is_name = HeaderName::try_from(header).is_ok_and(|name| name != PROXY_KEY_HEADER);
        problems.require(is_name, &[&setting], header, "expected the name of a header, such as \"X-Forwarded-User\"");
        let error_text = "expected keys as well: the proxy sends one with each request";
        problems.require(has_key, &[&setting, &keys], header, error_text);
    }
}

/// The setting that gave a client its key: `key` or `key_file`.
fn key_setting(client_path: &str, problems: &SettingsProblems) -> String {
    let file_setting = format!("{client_path}.key_file");
    if problems.is_given(&file_setting) { file_setting } else { format!("{client_path}.key") }
}

fn check_key(setting: &str, key: &str, problems: &mut SettingsProblems) {
    if KeyHash::read(key).is_some() {
        problems.add(setting, None, "expected the key itself; a hash belongs in keys");
    } else if key.len() < MIN_KEY_LENGTH {
        problems.add(setting, None, &format!("is too short, expected at least {MIN_KEY_LENGTH} random characters"));
    } else {
        check_secret(setting, Some(&key.into()), problems);
    }
}

/// Checks that each key and each certificate name belongs to one client only.
fn check_owners(settings: &Settings, problems: &mut SettingsProblems) {
    let mut owners: BTreeMap<String, &str> = BTreeMap::new();
    for (name, client) in &settings.clients {
        let keys = client.keys.iter().map(|key| ("keys", key.to_string()));
        let names = client.certificate_names.iter().map(|name| ("certificate_names", name.to_lowercase()));
        for (setting, credential) in keys.chain(names) {
            if let Some(owner) = owners.insert(credential.clone(), name) {
                let error_text = format!("is also listed for clients.{owner}, expected only once");
                problems.add(&format!("clients.{name}.{setting}"), Some(&credential.show_redacted()), &error_text);
            }
        }
    }
    // These come last, so that the error names the setting `key` and shows neither the key nor its hash.
    for (name, client) in &settings.clients {
        if let Some(owner) = client.unlisted_key_hash().and_then(|hash| owners.insert(hash.to_string(), name)) {
            let setting = key_setting(&format!("clients.{name}"), problems);
            problems.add(&setting, None, &format!("is also a key of clients.{owner}, expected one for each client"));
        }
    }
}

fn is_certificate_name(name: &str) -> bool {
    if name.contains("://") { Url::parse(name).is_ok() } else { is_domain(name) && !name.ends_with('.') }
}
