//! Opens the port for delivery events, in a process with the role `api`.

use std::{net::SocketAddr, sync::Arc};

use futures_util::{FutureExt as _, future::BoxFuture};
use postrider_config::Settings;
use postrider_net::listen;
use postrider_server::event_receiver::{EventEndpoints, serve_events};
use tokio_util::sync::CancellationToken;

use super::StartError;

/// Returns the bound address, and a future that serves it until `stop` is canceled. If this process has no such port,
/// there is no address and the future only waits for `stop`.
pub(super) fn open(
    settings: &Settings,
    endpoints: Option<Arc<EventEndpoints>>,
    stop: CancellationToken,
) -> Result<(Option<SocketAddr>, BoxFuture<'static, ()>), StartError> {
    let Some((configured, endpoints)) = settings.events.listen.zip(endpoints) else {
        return Ok((None, stop.cancelled_owned().boxed()));
    };
    let cannot_listen = |error| StartError::Events(configured, error);
    let listener = listen(configured).map_err(cannot_listen)?;
    let address = listener.local_addr().map_err(cannot_listen)?;
    tracing::info!(%address, "delivery events are received");
    Ok((Some(address), serve_events(listener, endpoints, stop).boxed()))
}
