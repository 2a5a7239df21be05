//! The client side of a connection: its address, its certificate, and whether it has authenticated.

use std::{net::SocketAddr, sync::Arc};

use postrider_net::UnauthenticatedConnection;
use tokio_util::sync::CancellationToken;

/// The client side of a connection. Each call gets it as an extension.
#[derive(Clone, Debug)]
pub(in crate::api) struct Peer {
    pub(in crate::api) address: SocketAddr,
    /// The names in the client's certificate, if it has presented a valid one.
    pub(in crate::api) certificate_names: Option<Arc<[String]>>,
    /// Cancelled when the connection is about to be closed.
    pub(in crate::api) closing: CancellationToken,
    /// Counts the connection as unauthenticated until one of its calls is authenticated. It also limits how many calls
    /// that need no authentication, such as health checks, are open on the connection.
    pub(in crate::api) unauthenticated: Arc<UnauthenticatedConnection>,
}

impl Peer {
    pub(in crate::api) fn new(
        address: SocketAddr,
        certificate_names: Option<Vec<String>>,
        unauthenticated: Arc<UnauthenticatedConnection>,
    ) -> Self {
        Self {
            address,
            certificate_names: certificate_names.map(Into::into),
            closing: CancellationToken::new(),
            unauthenticated,
        }
    }
}
