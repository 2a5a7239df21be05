//! Who the client of a session is. The credential is looked up again for each command, so that a reload of the
//! clients applies to open sessions.

use super::reply::ErrorReply;
use crate::{
    clients::{ClientDirectory, Credential, DEFAULT_CLIENT, KnownClient},
    config::{ClientScope, KeyHash},
    message::ClientId,
    refusal::Refusal,
};

/// What the client of a session has presented.
pub(super) struct Identity {
    credential: Credential,
    /// The client that the credential has last identified, also if it was refused or has been removed since.
    last_client: Option<ClientId>,
}

impl Identity {
    /// With the names in the client's certificate, if it has presented one. It then needs no login.
    pub(super) fn new(certificate_names: Option<Vec<String>>) -> Self {
        let credential = certificate_names.map_or(Credential::Missing, |names| Credential::Certificate(names.into()));
        Self { credential, last_client: None }
    }

    /// The client to which a refusal is attributed.
    pub(super) fn client(&self, clients: &ClientDirectory) -> Option<ClientId> {
        if clients.is_empty() { Some(ClientId::new(DEFAULT_CLIENT)) } else { self.last_client.clone() }
    }

    /// Whether AUTH has succeeded.
    pub(super) fn has_key(&self) -> bool {
        matches!(self.credential, Credential::Key(_))
    }

    /// Whether it has a key or a certificate of a client that may send.
    pub(super) fn is_known(&self, clients: &ClientDirectory) -> bool {
        clients.identify(&self.credential).is_some_and(|client| client.has(ClientScope::Send))
    }

    /// Whether it [is known](Self::is_known), or no login is needed.
    pub(super) fn may_send(&self, clients: &ClientDirectory) -> bool {
        clients.is_empty() || self.is_known(clients)
    }

    /// Takes the password as a key. It replaces a certificate even if it is unknown: otherwise emails would belong to
    /// another client than the sender thinks.
    pub(super) fn log_in(&mut self, password: &[u8], clients: &ClientDirectory) -> Result<(), ErrorReply> {
        *self = Self { credential: Credential::Key(KeyHash::of(password.trim_ascii())), last_client: None };
        self.sender(clients).map(drop)
    }

    /// The client of a new email, which counts as one of its calls.
    pub(super) fn begin_email(&mut self, clients: &ClientDirectory) -> Result<ClientId, ErrorReply> {
        let client = self.sender(clients)?;
        if let Some(client) = client {
            client.count_call().map_err(Refusal::from)?;
        }
        Ok(ClientId::new(name(client)))
    }

    /// Checks that the client who began an email may still send it. A session can take any time for one. The reply is
    /// temporary, so that the client keeps the email.
    pub(super) fn confirm(&mut self, client: &ClientId, clients: &ClientDirectory) -> Result<(), ErrorReply> {
        match self.sender(clients) {
            Ok(sender) if name(sender) == client.as_str() => Ok(()),
            _ => Err(ErrorReply::login_revoked()),
        }
    }

    /// The client, or `None` if the settings have no clients. A refused credential is forgotten, so that the session
    /// can log in again.
    fn sender<'a>(&mut self, clients: &'a ClientDirectory) -> Result<Option<&'a KnownClient>, ErrorReply> {
        if clients.is_empty() {
            return Ok(None);
        }
        let client = clients.identify(&self.credential);
        if let Some(client) = client {
            self.last_client = Some(ClientId::new(&client.name));
        }
        let refusal = match client {
            Some(client) if client.has(ClientScope::Send) => return Ok(Some(client)),
            Some(_) => Refusal::ScopeMissing(ClientScope::Send),
            None if matches!(self.credential, Credential::Missing) => return Err(ErrorReply::login_missing()),
            None => Refusal::CredentialsUnknown,
        };
        self.credential = Credential::Missing;
        Err(refusal.into())
    }
}

fn name(client: Option<&KnownClient>) -> &str {
    client.map_or(DEFAULT_CLIENT, |client| client.name.as_str())
}
