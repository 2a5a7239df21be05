//! Identifies the caller and checks its scope (a permission such as `send` or `operate`). Open streams are checked
//! again after each reload of the settings.

use std::sync::Arc;

use http::{HeaderValue, Request, header::AUTHORIZATION};
use postrider_config::{ClientScope, KeyHash, Reloadable};
use postrider_email::message::ClientId;
use tonic::Status;

use super::access::RequiredAccess;
use crate::{
    api::{connections::peer::Peer, errors},
    clients::{ClientDirectory, Credential, KnownClient},
};

impl Credential {
    /// Reads the API key or, if there is none, the client certificate. An unknown key does not fall back to the
    /// certificate: the call would run as a different client than the caller expects.
    pub(super) fn from_request<B>(request: &Request<B>) -> Self {
        let mut values = request.headers().get_all(AUTHORIZATION).iter();
        match (values.next(), values.next()) {
            (value, None) => Self::from_parts(value, certificate_names(request)),
            (_, Some(_)) => Self::Unreadable,
        }
    }

    pub(super) fn from_parts(authorization: Option<&HeaderValue>, names: Option<Arc<[String]>>) -> Self {
        match authorization {
            Some(value) => bearer(value).map_or(Self::Unreadable, |key| Self::Key(KeyHash::from_key(key))),
            None => names.map_or(Self::Missing, Self::Certificate),
        }
    }

    pub(super) fn client<'a>(&self, clients: &'a ClientDirectory) -> Result<&'a KnownClient, Status> {
        match self {
            Self::Missing => Err(errors::credentials_missing()),
            _ => clients.identify(self).ok_or_else(errors::credentials_unknown),
        }
    }
}

pub(super) fn certificate_names<B>(request: &Request<B>) -> Option<Arc<[String]>> {
    request.extensions().get::<Peer>()?.certificate_names.clone()
}

/// The key in `Bearer KEY` (RFC 6750).
fn bearer(value: &HeaderValue) -> Option<&[u8]> {
    let (scheme, key) = value.as_bytes().split_at_checked("Bearer ".len())?;
    scheme.eq_ignore_ascii_case(b"Bearer ").then(|| key.trim_ascii())
}

/// Checks that the client has the required scope. The error names the lowest scope that allows the call.
pub(super) fn check_scope(client: &KnownClient, required: RequiredAccess) -> Result<(), Status> {
    let needed = match required {
        RequiredAccess::Nothing | RequiredAccess::Client => return Ok(()),
        // An application must not be told to get a key that cancels the emails of all clients.
        RequiredAccess::OperateOrOwner if client.has(ClientScope::Send) => ClientScope::List,
        RequiredAccess::OperateOrOwner => ClientScope::Operate,
        RequiredAccess::Scope(needed) => needed,
    };
    if client.has(needed) { Ok(()) } else { Err(errors::scope_missing(needed)) }
}

/// The credential and scope that authorized a stream, kept to check them again after a reload. It is a request
/// extension.
#[derive(Clone)]
pub(in crate::api) struct Grant {
    pub(super) clients: Reloadable<ClientDirectory>,
    pub(super) credential: Credential,
    pub(super) client: ClientId,
    pub(super) required: RequiredAccess,
}

impl Grant {
    /// Waits until a reload of the settings takes away the stream's access, or assigns its credential to another
    /// client. Returns the refusal.
    pub(in crate::api) async fn revoked(self) -> Status {
        let mut clients = self.clients.get();
        loop {
            if let Err(refusal) = self.check(&clients) {
                return refusal;
            }
            clients = self.clients.replaced(&clients).await;
        }
    }

    fn check(&self, clients: &ClientDirectory) -> Result<(), Status> {
        if clients.is_empty() {
            return Ok(());
        }
        match self.credential.client(clients)? {
            client if client.name == self.client.as_str() => check_scope(client, self.required),
            _ => Err(errors::credentials_unknown()),
        }
    }
}
