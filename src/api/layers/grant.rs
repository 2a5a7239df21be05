//! Who makes a call, and whether the clients of the settings allow it. A stream is checked again after each reload.

use http::{HeaderValue, Request, header::AUTHORIZATION};
use tonic::Status;

use super::auth::RequiredAccess;
use crate::{
    api::{connections::connection::Peer, errors},
    clients::{ClientDirectory, Credential, KnownClient},
    config::{KeyHash, Reloadable},
    message::ClientId,
};

impl Credential {
    /// The key or, without a key, the certificate. A certificate does not make up for an unknown key: the call would
    /// belong to another client than the caller thinks.
    pub(super) fn of<B>(request: &Request<B>) -> Self {
        let mut given = request.headers().get_all(AUTHORIZATION).iter();
        match (given.next(), given.next()) {
            (Some(given), None) => bearer(given).map_or(Self::Unreadable, |key| Self::Key(KeyHash::of(key))),
            (Some(_), Some(_)) => Self::Unreadable,
            (None, _) => {
                let names = request.extensions().get::<Peer>().and_then(|peer| peer.certificate_names.clone());
                names.map_or(Self::Missing, Self::Certificate)
            }
        }
    }

    pub(super) fn client<'a>(&self, clients: &'a ClientDirectory) -> Result<&'a KnownClient, Status> {
        match self {
            Self::Missing => Err(errors::credentials_missing()),
            _ => clients.identify(self).ok_or_else(errors::credentials_unknown),
        }
    }
}

/// The key in `Bearer KEY` (RFC 6750).
fn bearer(value: &HeaderValue) -> Option<&[u8]> {
    let (scheme, key) = value.as_bytes().split_at_checked("Bearer ".len())?;
    scheme.eq_ignore_ascii_case(b"Bearer ").then(|| key.trim_ascii())
}

/// A refusal names the least scope that allows the call.
pub(super) fn check_scope(client: &KnownClient, needs: RequiredAccess) -> Result<(), Status> {
    let RequiredAccess::Scope(needed) = needs else { return Ok(()) };
    if client.has(needed) { Ok(()) } else { Err(errors::scope_missing(needed)) }
}

/// Why a stream was allowed. Its call has it as an extension.
#[derive(Clone)]
pub(in crate::api) struct Grant {
    pub(super) clients: Reloadable<ClientDirectory>,
    pub(super) credential: Credential,
    pub(super) client: ClientId,
    pub(super) needs: RequiredAccess,
}

impl Grant {
    /// Waits until the call would be refused, or would belong to another client. Returns the refusal.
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
            client if client.name == self.client.as_str() => check_scope(client, self.needs),
            _ => Err(errors::credentials_unknown()),
        }
    }
}
