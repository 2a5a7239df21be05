//! The HTTP port to which providers post delivery events.
//!
//! It faces the internet, and most requests can be authenticated only once their body is complete. So connections,
//! headers, bodies and waits all have limits.

mod body;
mod endpoint;

use std::{io, sync::Arc};

use axum::{body::Body, response::Response};
use http::Request;
use hyper::body::Incoming;
use postrider_net::{HttpHandler, HttpLimits, UnauthenticatedConnection, serve_http};
use postrider_primitives::boxed;
use tokio::net::TcpListener;
use tokio_util::sync::CancellationToken;

pub use endpoint::{EventEndpoints, EventSources};

/// The maximum size of each connection's read buffer.
const BUFFER_BYTES: usize = 32 * 1024;

/// Answers requests until `stop` is canceled. Then closes the port, and returns when the open requests are answered.
#[boxed]
pub async fn serve_events(listener: TcpListener, endpoints: Arc<EventEndpoints>, stop: CancellationToken) {
    let limits = HttpLimits {
        connections: endpoints.max_connections,
        buffer_bytes: BUFFER_BYTES,
        last_request_timeout: endpoints.timeout,
    };
    serve_http(listener, EventPort(endpoints), limits, stop).await;
}

struct EventPort(Arc<EventEndpoints>);

impl HttpHandler for EventPort {
    async fn answer(&self, request: Request<Incoming>, peer: &UnauthenticatedConnection) -> Response {
        self.0.answer(request.map(Body::new), peer).await.map(Body::from)
    }

    fn log_accept_error(&self, error: &io::Error) {
        tracing::warn!(
            %error,
            "a connection for delivery events could not be accepted; trying again"
        );
    }
}
