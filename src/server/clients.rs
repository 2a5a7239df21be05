//! The configured clients: their keys, certificate names, scopes and rate limits.
//!
//! Each process enforces the rate limit separately. The daily quota is in `intake/quotas.rs`.

use std::{
    collections::{BTreeMap, BTreeSet},
    num::NonZeroU32,
    sync::Arc,
    time::Duration,
};

use governor::{
    DefaultDirectRateLimiter, RateLimiter,
    clock::{Clock, DefaultClock},
};
use postrider_config::{self as config, ClientScope, KeyHash, Reloadable};
use postrider_primitives::sha256;

/// A client that is configured in the settings.
#[derive(Debug)]
pub(crate) struct KnownClient {
    /// The name of its section in the settings, which is also its client ID.
    pub name: String,
    /// The scopes that decide which calls it may make.
    pub scopes: BTreeSet<ClientScope>,
    rate: Option<Arc<ClientRateLimiter>>,
    keys: Vec<KeyHash>,
    certificate_names: Vec<String>,
}

/// The credential that a caller has presented.
#[derive(Clone)]
pub(crate) enum Credential {
    Missing,
    /// A value that cannot be an API key, such as a malformed or duplicate `authorization` header.
    Unreadable,
    Key(KeyHash),
    /// The names in a valid certificate.
    Certificate(Arc<[String]>),
}

/// A client's rate limiter in this process.
#[derive(Debug)]
struct ClientRateLimiter {
    calls_per_second: NonZeroU32,
    limiter: DefaultDirectRateLimiter,
}

/// A client has exceeded its rate limit.
#[derive(Clone, Copy, Debug)]
pub(crate) struct RateLimited {
    /// The configured limit that the client has exceeded.
    pub calls_per_second: u32,
    /// How long the client must wait before its next call is allowed.
    pub retry_after: Duration,
}

impl KnownClient {
    /// Whether the client has the scope `wanted`, or a wider scope that includes it.
    pub(crate) fn has(&self, wanted: ClientScope) -> bool {
        self.scopes.iter().any(|scope| scope.includes(wanted))
    }

    /// Whether the client has this key. All of its keys are compared, even after a match, so that the comparison takes
    /// constant time.
    fn has_key(&self, hash: &KeyHash) -> bool {
        self.keys.iter().fold(false, |found, key| found | key.matches(hash))
    }

    fn has_certificate_name(&self, names: &[String]) -> bool {
        self.certificate_names.iter().any(|known| names.iter().any(|name| is_same_name(known, name)))
    }

    /// Counts a call. Fails if the client exceeds its rate limit.
    pub(crate) fn count_call(&self) -> Result<(), RateLimited> {
        let Some(ClientRateLimiter { calls_per_second, limiter }) = self.rate.as_deref() else { return Ok(()) };
        limiter.check().map_err(|not_until| RateLimited {
            calls_per_second: calls_per_second.get(),
            retry_after: not_until.wait_time_from(DefaultClock::default().now()),
        })
    }
}

/// All configured clients, looked up by API key or certificate.
#[derive(Debug, Default)]
pub struct ClientDirectory {
    clients: Vec<KnownClient>,
    /// The client of each credential that is in the settings or lately was, by its fingerprint. Reloads share it.
    pub owners: Reloadable<BTreeMap<i64, String>>,
}

impl ClientDirectory {
    /// Builds the directory for these settings. A client whose rate limit is unchanged keeps the state of its limiter.
    pub fn reloaded(&self, clients: &BTreeMap<String, config::Client>) -> Self {
        let mut known_clients = Vec::with_capacity(clients.len());
        for (name, client) in clients {
            let config::Client { certificate_names, scopes, calls_per_second, .. } = client.clone();
            let keys = client.key_hashes();
            let rate = calls_per_second.and_then(NonZeroU32::new).map(|calls| self.rate_for(name, calls));
            known_clients.push(KnownClient { name: name.clone(), scopes, rate, keys, certificate_names });
        }
        Self { clients: known_clients, owners: self.owners.clone() }
    }

    /// Returns the client's current rate limiter if the limit is unchanged. Otherwise creates a limiter.
    fn rate_for(&self, name: &str, calls_per_second: NonZeroU32) -> Arc<ClientRateLimiter> {
        if let Some(client) = self.clients.iter().find(|client| client.name == name)
            && let Some(rate) = &client.rate
            && rate.calls_per_second == calls_per_second
        {
            return Arc::clone(rate);
        }
        let limiter = RateLimiter::direct(governor::Quota::per_second(calls_per_second));
        Arc::new(ClientRateLimiter { calls_per_second, limiter })
    }

    /// Whether no clients are configured. Calls then need no authentication.
    pub fn is_empty(&self) -> bool {
        self.clients.is_empty()
    }

    /// Finds the client that this credential belongs to.
    pub(crate) fn identify(&self, credential: &Credential) -> Option<&KnownClient> {
        match credential {
            Credential::Missing | Credential::Unreadable => None,
            Credential::Key(hash) => self.by_key(hash),
            Credential::Certificate(names) => self.by_certificate(names),
        }
    }

    /// Names the client that has or lately had this credential. It is for recording a refusal, and authenticates nobody.
    pub(crate) fn owner(&self, credential: &Credential) -> Option<String> {
        if let Some(client) = self.identify(credential) {
            return Some(client.name.clone());
        }
        let owners = self.owners.get();
        match credential {
            Credential::Missing | Credential::Unreadable => None,
            Credential::Key(hash) => owners.get(&fingerprint("key", &hash.to_string())).cloned(),
            Credential::Certificate(names) => {
                names.iter().find_map(|name| owners.get(&fingerprint("certificate", name))).cloned()
            }
        }
    }

    /// The client of each credential in the settings, by its fingerprint.
    pub fn fingerprints(&self) -> BTreeMap<i64, String> {
        let mut owners = BTreeMap::new();
        for client in &self.clients {
            let keys = client.keys.iter().map(|hash| fingerprint("key", &hash.to_string()));
            let names = client.certificate_names.iter().map(|name| fingerprint("certificate", name));
            owners.extend(keys.chain(names).map(|fingerprint| (fingerprint, client.name.clone())));
        }
        owners
    }

    /// Finds the client with that key, in constant time: the duration does not depend on how much of the key is right,
    /// or on which client has it.
    pub(crate) fn by_key(&self, hash: &KeyHash) -> Option<&KnownClient> {
        self.clients.iter().fold(None, |found, client| if client.has_key(hash) { Some(client) } else { found })
    }

    /// The client with one of these certificate names. A certificate with names of several clients identifies none of
    /// them.
    pub(crate) fn by_certificate(&self, names: &[String]) -> Option<&KnownClient> {
        let mut matching = self.clients.iter().filter(|client| client.has_certificate_name(names));
        let client = matching.next()?;
        if matching.next().is_some() { None } else { Some(client) }
    }
}

/// A number by which a credential is recognized. It is stored, so it gives away neither a key nor the key's hash.
fn fingerprint(kind: &str, credential: &str) -> i64 {
    let hash = sha256::hash(format!("postrider {kind} {}", credential.to_ascii_lowercase()));
    i64::from_be_bytes(std::array::from_fn(|index| hash[index]))
}

/// DNS names are not case-sensitive; the path of a URI is.
fn is_same_name(known: &str, name: &str) -> bool {
    if known.contains("://") { known == name } else { known.eq_ignore_ascii_case(name) }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn clients() -> ClientDirectory {
        let client = |keys: &[&str], names: &[&str]| config::Client {
            keys: keys.iter().map(|key| KeyHash::from_key(key.as_bytes())).collect(),
            certificate_names: names.iter().map(|&name| name.to_owned()).collect(),
            ..config::Client::default()
        };
        ClientDirectory::default().reloaded(&BTreeMap::from([
            ("billing".to_owned(), client(&["old", "new"], &["billing.internal"])),
            ("orders".to_owned(), client(&["orders"], &["spiffe://shop/Orders"])),
        ]))
    }

    fn name(client: Option<&KnownClient>) -> Option<&str> {
        client.map(|client| client.name.as_str())
    }

    #[test]
    fn each_key_identifies_its_client() {
        let clients = clients();
        for (key, expected) in
            [("old", Some("billing")), ("new", Some("billing")), ("orders", Some("orders")), ("", None), ("ol", None)]
        {
            assert_eq!(name(clients.by_key(&KeyHash::from_key(key.as_bytes()))), expected, "{key}");
        }
    }

    #[test]
    fn a_reload_keeps_the_state_of_a_rate_limit_unless_it_changes() {
        let settings = |calls| {
            let client = config::Client { calls_per_second: Some(calls), ..config::Client::default() };
            BTreeMap::from([("billing".to_owned(), client)])
        };
        let rate = |clients: &ClientDirectory| clients.clients[0].rate.clone().expect("a rate");
        let clients = ClientDirectory::default().reloaded(&settings(1));
        assert!(Arc::ptr_eq(&rate(&clients), &rate(&clients.reloaded(&settings(1)))));
        assert_eq!(rate(&clients.reloaded(&settings(2))).calls_per_second.get(), 2);
    }

    #[test]
    fn a_certificate_identifies_a_client_unless_it_names_several() {
        let clients = clients();
        let cases: [(&[&str], Option<&str>); 6] = [
            (&["other.internal", "Billing.Internal"], Some("billing")),
            (&["spiffe://shop/Orders"], Some("orders")),
            (&["spiffe://shop/orders"], None),
            (&["*.internal"], None),
            (&["billing.internal", "spiffe://shop/Orders"], None),
            (&[], None),
        ];
        for (names, expected) in cases {
            let names: Vec<String> = names.iter().map(|&name| name.to_owned()).collect();
            assert_eq!(name(clients.by_certificate(&names)), expected, "{names:?}");
        }
    }
}
