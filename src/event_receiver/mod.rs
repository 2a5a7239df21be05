//! The HTTP port to which providers post delivery events: its connections, and how it stops.
//!
//! It faces the internet, and most requests can be authenticated only once their body is complete. So connections,
//! headers, bodies and waits all have limits.

mod body;
mod endpoint;

use std::{convert::Infallible, pin::pin, sync::Arc, time::Duration};

use hyper::{server::conn::http1, service::service_fn};
use hyper_util::rt::{TokioIo, TokioTimer};
use tokio::{
    net::{TcpListener, TcpStream},
    sync::Semaphore,
    time::{sleep, timeout},
};
use tokio_util::{sync::CancellationToken, task::TaskTracker};

use crate::net::{UnauthenticatedConnection, UnauthenticatedConnections};
pub use endpoint::{EventEndpoints, EventSources};

/// The released name of this module in logs and log filters.
const LOG_TARGET: &str = "postrider::web::events";

/// The read buffer of a connection, which must hold the headers of a request.
const BUFFER_BYTES: usize = 32 * 1024;

/// The longest wait for the headers of the next request. Common proxies keep an idle connection for 60 s, and a request
/// fails if we close it first.
const IDLE: Duration = Duration::from_secs(75);

/// The longest time a connection is used. It also limits a peer that does not read our answers.
const CONNECTION_AGE: Duration = Duration::from_secs(10 * 60);

/// The pause after a failed accept. Usually the process has too many open files.
const AFTER_FAILURE: Duration = Duration::from_millis(100);

/// Answers requests until `stop` is canceled. Then closes the port, and returns when those under way are answered.
pub async fn serve_events(listener: TcpListener, endpoints: EventEndpoints, stop: CancellationToken) {
    let connections = TaskTracker::new();
    stop.run_until_cancelled(accept_all(listener, Arc::new(endpoints), &connections, &stop)).await;
    connections.close();
    connections.wait().await;
}

async fn accept_all(
    listener: TcpListener,
    endpoints: Arc<EventEndpoints>,
    tasks: &TaskTracker,
    stop: &CancellationToken,
) {
    let permits = Arc::new(Semaphore::new(endpoints.max_connections));
    let unauthenticated = UnauthenticatedConnections::default();
    loop {
        let stream = match listener.accept().await {
            Ok((stream, _)) => stream,
            Err(error) => {
                tracing::warn!(
                    target: LOG_TARGET, %error,
                    "a connection for delivery events could not be accepted; trying again"
                );
                sleep(AFTER_FAILURE).await;
                continue;
            }
        };
        let Some(permit) = unauthenticated.make_room(&permits).await else { continue };
        let (endpoints, peer, stop) = (endpoints.clone(), unauthenticated.register(), stop.clone());
        tasks.spawn(async move {
            peer.given_up.run_until_cancelled(serve_connection(stream, &endpoints, &peer, &stop)).await;
            // In this order: whoever evicts a connection waits for its permit.
            drop(peer);
            drop(permit);
        });
    }
}

/// Errors of a connection are the peer's, and are not logged.
async fn serve_connection(
    stream: TcpStream,
    endpoints: &EventEndpoints,
    peer: &UnauthenticatedConnection,
    stop: &CancellationToken,
) {
    stream.set_nodelay(true).ok();
    let service = service_fn(|request| async move { Ok::<_, Infallible>(endpoints.answer(request, peer).await) });
    let mut http = http1::Builder::new();
    http.timer(TokioTimer::new()).header_read_timeout(IDLE).max_buf_size(BUFFER_BYTES);
    let mut connection = pin!(http.serve_connection(TokioIo::new(stream), service));
    tokio::select! {
        _ = &mut connection => return,
        _ = timeout(CONNECTION_AGE, stop.cancelled()) => {}
    }
    connection.as_mut().graceful_shutdown();
    timeout(endpoints.timeout, connection).await.ok();
}
