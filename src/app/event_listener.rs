//! Opens the port for delivery events, in a process with the role `api`.

use std::net::SocketAddr;

use futures_util::{FutureExt as _, future::BoxFuture};
use tokio::net::TcpListener;
use tokio_util::sync::CancellationToken;

use super::{StartError, services::Services};
use crate::{
    config::{Role, Settings},
    monitoring::telemetry::log,
    server::event_receiver::{EventEndpoints, serve_events},
};

/// Returns the bound address, and a future that serves it until `stop` is canceled. If this process receives no events,
/// there is no address and the future only waits for `stop`.
pub(super) async fn open(
    settings: &Settings,
    services: &Services<'_>,
    stop: CancellationToken,
) -> Result<(Option<SocketAddr>, BoxFuture<'static, ()>), StartError> {
    let Some(configured) = settings.events.listen.filter(|_| settings.process.roles.has(Role::Api)) else {
        return Ok((None, stop.cancelled_owned().boxed()));
    };
    let sources = services.parts.event_sources.clone();
    let endpoints = EventEndpoints::new(settings, sources, services.store.events.clone(), services.notifier.clone());
    let cannot_listen = |error| StartError::Events(configured, error);
    let listener = TcpListener::bind(configured).await.map_err(cannot_listen)?;
    let address = listener.local_addr().map_err(cannot_listen)?;
    log::info!(%address, "delivery events are received");
    Ok((Some(address), serve_events(listener, endpoints, stop).boxed()))
}
