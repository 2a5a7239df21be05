//! Sessions: who may sign in, and who is signed in.
//!
//! The cookie is a random value, signed with the hash of the API key that was used to sign in. The signature is checked
//! against each API key in the settings, and the key that matches identifies the client. So a session ends when its key
//! is removed from the settings, and a forged cookie is refused without a database query. The database stores the hash
//! of the whole cookie, so that all processes know the session and when it ends. `revocation.rs` deletes the sessions
//! of a removed key, so that adding the key back does not revive them.
//!
//! A trusted proxy sends its key and the user's name with each request. The cookie's signature also covers that name,
//! so the session works only through the proxy, and only for that user.

use std::{num::NonZeroU32, time::Duration};

use base64::{Engine as _, engine::general_purpose::URL_SAFE_NO_PAD};
use governor::{DefaultDirectRateLimiter, Quota, RateLimiter};
use http::HeaderMap;
use postrider_config::{ClientScope, DEFAULT_CLIENT, KeyHash, PROXY_KEY_HEADER, Reloadable, Settings};
use postrider_email::message::{ClientId, MessageId};
use postrider_primitives::sha256;
use postrider_store::{Actor, AuditAction, AuditLog, AuditSource, SessionStore, StoreError};
use ring::hmac;
use tokio::time::timeout;

use super::headers::{self, Cookie};

/// How long a page waits for the renewal of its session. The wait is limited because a database may answer reads while
/// its commits hang.
const RENEWAL_TIMEOUT: Duration = Duration::from_secs(2);

/// The maximum length in bytes of a user name from a proxy. It equals the maximum length of an email address.
pub(crate) const MAX_USER_NAME_BYTES: usize = 254;

/// What a session may do. Each level includes those before it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Access {
    Monitor,
    Inspect,
    Support,
    Operate,
}

impl Access {
    pub(crate) fn scope(self) -> ClientScope {
        match self {
            Self::Monitor => ClientScope::Monitor,
            Self::Inspect => ClientScope::Inspect,
            Self::Support => ClientScope::Support,
            Self::Operate => ClientScope::Operate,
        }
    }
}

/// Somebody who is signed in. No `Debug`: the cookie is a secret.
#[derive(Clone)]
pub(crate) struct Session {
    /// The client, or `PROXY:USER` for the user of a proxy. The two cannot be confused, because no client has a colon
    /// in its name.
    pub client: ClientId,
    pub access: Access,
    pub is_proxy_user: bool,
    pub cookie: String,
}

impl Session {
    /// The CSRF token in each POST form of this session.
    pub(crate) fn form_token(&self) -> String {
        URL_SAFE_NO_PAD.encode(hmac::sign(&hmac::Key::new(hmac::HMAC_SHA256, self.cookie.as_bytes()), b"form"))
    }

    pub(crate) fn actor(&self) -> Actor {
        Actor { client: self.client.clone(), source: AuditSource::Console }
    }

    fn hash(&self) -> [u8; 32] {
        sha256::hash(&self.cookie)
    }
}

/// Begins, finds and ends sessions.
pub(crate) struct Sessions {
    settings: Reloadable<Settings>,
    store: SessionStore,
    audit: AuditLog,
    idle_timeout: Duration,
    lifetime: Duration,
    /// Limits log lines about wrong keys, so that guessing cannot fill the log.
    refusal_log_limiter: DefaultDirectRateLimiter,
}

/// Identifies an API key in the database.
pub(crate) type KeyId = Vec<u8>;

/// A key that may sign in.
struct SignInKey {
    hash: KeyHash,
    client: ClientId,
    access: Access,
    /// The header with the user's name. Set only for the key of a proxy.
    user_header: Option<String>,
}

impl Sessions {
    pub(crate) fn new(settings: &Reloadable<Settings>, store: SessionStore, audit: AuditLog) -> Self {
        let console = &settings.get().console;
        Self {
            settings: settings.clone(),
            store,
            audit,
            idle_timeout: console.idle_timeout,
            lifetime: console.session_lifetime,
            refusal_log_limiter: RateLimiter::direct(Quota::per_second(NonZeroU32::MIN)),
        }
    }

    /// The keys that may authenticate this request. For a request from a proxy, that is only the proxy's key, bound to
    /// the user that it names. Any other request may use every key that does not belong to a proxy.
    fn keys_for(&self, request: &HeaderMap) -> Vec<SignInKey> {
        let keys = sign_in_keys(&self.settings.get()).into_iter();
        let Some(proxy_key) = request.get(PROXY_KEY_HEADER) else {
            return keys.filter(|key| key.user_header.is_none()).collect();
        };
        let hash = KeyHash::from_key(proxy_key.as_bytes());
        let matching = keys.filter(|key| key.hash.matches(&hash) && !proxy_key.is_empty());
        matching.filter_map(|key| key.for_proxy_user(request)).collect()
    }

    /// Whether anybody can sign in.
    pub(crate) fn has_keys(&self) -> bool {
        !sign_in_keys(&self.settings.get()).is_empty()
    }

    /// Signs in with a key, or as the user of a proxy. `None` if the key is unknown, or its client has no scope for the
    /// console.
    pub(crate) async fn begin(&self, request: &HeaderMap, key: &str) -> Result<Option<Session>, StoreError> {
        let hash = KeyHash::from_key(key.as_bytes());
        // `keys_for` has already verified the key of a proxy.
        let sign_in_key = self
            .keys_for(request)
            .into_iter()
            .find(|candidate| candidate.user_header.is_some() || (candidate.hash.matches(&hash) && !key.is_empty()));
        let Some(sign_in_key) = sign_in_key else {
            if self.refusal_log_limiter.check().is_ok() {
                tracing::warn!("a sign-in to the console was refused");
            }
            return Ok(None);
        };
        let random = random_token();
        let signature = URL_SAFE_NO_PAD.encode(hmac::sign(&sign_in_key.signing_key(), random.as_bytes()));
        let session = sign_in_key.session(format!("{random}.{signature}"));
        self.store.begin_session(&session.hash(), &sign_in_key.id(), self.lifetime).await?;
        self.audit.record(&session.actor(), AuditAction::SignIn, None).await?;
        Ok(Some(session))
    }

    /// The session of a request, unless it has ended. Each request restarts the idle timeout, except for a page's
    /// automatic live updates.
    pub(crate) async fn find(&self, request: &HeaderMap) -> Result<Option<Session>, StoreError> {
        let Some(session) = self.verify(request) else {
            return Ok(None);
        };
        let idle = self.store.session_idle_time(&session.hash()).await?;
        let Some(idle) = idle.filter(|idle| *idle < self.idle_timeout) else { return Ok(None) };
        // To save writes, renew only after a sixtieth of the idle timeout has passed. A failed renewal is ignored, so
        // that pages can still be read.
        if idle > self.idle_timeout / 60
            && !headers::is_live_update(request)
            && let Ok(Err(error)) = timeout(RENEWAL_TIMEOUT, self.store.renew_session(&session.hash())).await
        {
            tracing::debug!(%error, "a session of the console could not be renewed");
        }
        Ok(Some(session))
    }

    /// Stores the messages that a form applies to, for all processes.
    pub(crate) async fn save_preview(
        &self,
        session: &Session,
        form_key: &str,
        ids: &[MessageId],
    ) -> Result<(), StoreError> {
        self.store.save_preview(&session.hash(), &sha256::hash(form_key), ids).await
    }

    pub(crate) async fn preview(
        &self,
        session: &Session,
        form_key: &str,
    ) -> Result<Option<Vec<MessageId>>, StoreError> {
        self.store.preview(&session.hash(), &sha256::hash(form_key)).await
    }

    /// Like [`preview`](Self::preview), for a form that is carried out only once.
    pub(crate) async fn take_preview(
        &self,
        session: &Session,
        form_key: &str,
    ) -> Result<Option<Vec<MessageId>>, StoreError> {
        self.store.take_preview(&session.hash(), &sha256::hash(form_key)).await
    }

    /// Records the form as submitted. Returns `false` if it was submitted before, or if the session has ended.
    pub(crate) async fn record_submitted_form(&self, session: &Session, form_key: &str) -> Result<bool, StoreError> {
        self.store.record_submitted_form(&session.hash(), &sha256::hash(form_key)).await
    }

    /// Ends the session for all processes.
    pub(crate) async fn end(&self, session: &Session) -> Result<(), StoreError> {
        // Look the session up first: a delete that is retried after a lost response would find no row, so its result
        // cannot tell whether the session existed.
        if self.store.session_idle_time(&session.hash()).await?.is_none() {
            return Ok(());
        }
        self.store.end_session(&session.hash()).await?;
        let actor = session.actor();
        let recorded = self.audit.record(&actor, AuditAction::SignOut, None).await;
        recorded.inspect_err(|error| {
            tracing::warn!(client = actor.name_for_logs(), %error, "a sign-out was not recorded in the audit log");
        })
    }

    /// The session of a request whose cookie has a valid signature. It may have ended: only the database knows.
    pub(crate) fn verify(&self, request: &HeaderMap) -> Option<Session> {
        let cookie = Cookie::Session.read(request)?;
        let (random, signature) = cookie.split_once('.')?;
        let signature = URL_SAFE_NO_PAD.decode(signature).ok()?;
        let keys = self.keys_for(request);
        let key = keys.iter().find(|key| hmac::verify(&key.signing_key(), random.as_bytes(), &signature).is_ok())?;
        Some(key.session(cookie.to_owned()))
    }
}

impl SignInKey {
    /// Binds a proxy's key to the user that the request names. `None` for any other key, or without a valid name.
    fn for_proxy_user(self, request: &HeaderMap) -> Option<Self> {
        let user = user_name(request, self.user_header.as_deref()?)?;
        Some(Self { client: ClientId::new(&format!("{}:{user}", self.client)), ..self })
    }

    /// The key's ID in the database. It must differ from the key's hash, which is the secret that signs cookies.
    fn id(&self) -> KeyId {
        sha256::hash(format!("console session {}", self.hash)).to_vec()
    }

    fn signing_key(&self) -> hmac::Key {
        let user = if self.user_header.is_some() { self.client.as_str() } else { "" };
        hmac::Key::new(hmac::HMAC_SHA256, format!("{}{user}", self.hash).as_bytes())
    }

    fn session(&self, cookie: String) -> Session {
        Session { client: self.client.clone(), access: self.access, is_proxy_user: self.user_header.is_some(), cookie }
    }
}

/// The keys of the settings that may sign in.
fn sign_in_keys(settings: &Settings) -> Vec<SignInKey> {
    let mut keys = Vec::new();
    for (name, client) in &settings.clients {
        let highest_first = [Access::Operate, Access::Support, Access::Inspect, Access::Monitor];
        let Some(access) = highest_first.into_iter().find(|level| client.scopes.contains(&level.scope())) else {
            continue;
        };
        for hash in client.key_hashes() {
            keys.push(SignInKey { hash, client: ClientId::new(name), access, user_header: client.user_header.clone() });
        }
    }
    for hash in settings.console.keys.iter().cloned() {
        keys.push(SignInKey {
            hash,
            client: ClientId::new(DEFAULT_CLIENT),
            access: Access::Operate,
            user_header: None,
        });
    }
    keys
}

/// The IDs of the keys that may sign in.
pub(crate) fn key_ids(settings: &Settings) -> Vec<KeyId> {
    sign_in_keys(settings).iter().map(SignInKey::id).collect()
}

/// Whether a request has the header with a proxy's key. The key is not verified here.
pub(crate) fn is_from_proxy(request: &HeaderMap) -> bool {
    request.contains_key(PROXY_KEY_HEADER)
}

/// Reads the user name from a proxy's header. Duplicate headers are refused, since one may come from the browser.
fn user_name<'a>(request: &'a HeaderMap, header: &str) -> Option<&'a str> {
    let mut values = request.get_all(header).iter();
    let name = str::from_utf8(values.next()?.as_bytes()).ok()?.trim();
    let is_valid = (1..=MAX_USER_NAME_BYTES).contains(&name.len()) && !name.contains(char::is_control);
    (is_valid && values.next().is_none()).then_some(name)
}

/// 256 bits from a cryptographically secure generator.
pub(crate) fn random_token() -> String {
    URL_SAFE_NO_PAD.encode(rand::random::<[u8; 32]>())
}
