//! Carries the calls of commands: by gRPC, or by gRPC-Web where a proxy speaks only HTTP/1.1 on either side.

use std::{future::poll_fn, pin::Pin, time::Duration};

use axum::BoxError;
use http::{Request, Response, Uri, header::CONTENT_TYPE};
use http_body::Body as _;
use tokio::{net::lookup_host, time::timeout};
use tonic::{Status, TimeoutExpired, body::Body, transport::Channel};
use tonic_web::{GrpcWebCall, GrpcWebClientLayer};
use tower::{ServiceBuilder, ServiceExt as _, util::BoxCloneSyncService};
use url::Url;

pub(super) type Transport = BoxCloneSyncService<Request<Body>, Response<Body>, BoxError>;

/// The timeout of a connection, and of the call that tries a protocol.
pub(super) const CONNECT_TIMEOUT: Duration = Duration::from_secs(5);

/// How to reach the service by HTTP/1.1.
pub(super) struct Http1 {
    pub(super) address: Uri,
    pub(super) tls: rustls::ClientConfig,
    /// The name in the service's certificate, if it differs from the address.
    pub(super) server_name: Option<String>,
    /// The longest wait for the headers of a response.
    pub(super) timeout: Duration,
}

/// Returns gRPC if that works, and also if neither protocol does: its errors are the ones that help. A health check
/// tries them, so that no real call is made twice.
pub(super) async fn choose<E>(channel: Result<Channel, E>, http1: Http1) -> Result<Transport, E> {
    let grpc = channel.map(|channel| Transport::new(channel.map_err(BoxError::from)));
    let limit = http1.timeout.min(CONNECT_TIMEOUT);
    let is_settled = match &grpc {
        Ok(grpc) => timeout(limit, reaches_service(grpc.clone())).await.unwrap_or(true),
        Err(_) => false,
    };
    if !is_settled
        && let Ok(web) = grpc_web(http1).await
        && timeout(limit, reaches_service(web.clone())).await.unwrap_or(false)
    {
        return Ok(web);
    }
    grpc
}

/// Whether a health check is answered with a status of gRPC.
async fn reaches_service(transport: Transport) -> bool {
    // The body is the prefix of an empty message.
    let request = Request::post("/grpc.health.v1.Health/Check")
        .header(CONTENT_TYPE, "application/grpc")
        .header("te", "trailers")
        .body(Body::new(axum::body::Body::from(vec![0; 5])))
        .expect("the request is valid");
    let Ok(mut response) = transport.oneshot(request).await else { return false };
    if response.headers().contains_key("grpc-status") {
        return true;
    }
    while let Some(Ok(frame)) = poll_fn(|context| Pin::new(response.body_mut()).poll_frame(context)).await {
        if frame.trailers_ref().is_some_and(|trailers| trailers.contains_key("grpc-status")) {
            return true;
        }
    }
    false
}

async fn grpc_web(Http1 { address, tls, server_name, timeout: limit }: Http1) -> Result<Transport, BoxError> {
    let mut base = Url::parse(&address.to_string())?;
    // Follow no redirects: the key is meant for this host only.
    let mut client = reqwest::Client::builder()
        .tls_backend_preconfigured(tls)
        .no_proxy()
        .redirect(reqwest::redirect::Policy::none());
    if let Some(name) = server_name {
        let host = format!("{}:{}", base.host_str().unwrap_or_default(), base.port_or_known_default().unwrap_or(443));
        client = client.resolve_to_addrs(&name, &lookup_host(host).await?.collect::<Vec<_>>());
        base.set_host(Some(&name))?;
    }
    let client = client.build()?;
    let post = move |request: Request<GrpcWebCall<Body>>| {
        let (client, url) = (client.clone(), base.join(request.uri().path()));
        async move {
            let (mut head, body) = request.into_parts();
            head.headers.remove("te");
            // Every call has one message, and some proxies need its length.
            let body = axum::body::to_bytes(axum::body::Body::new(body), usize::MAX).await?;
            let sent = timeout(limit, client.post(url?).headers(head.headers).body(body).send()).await;
            let response = sent.map_err(|_| TimeoutExpired(()))?;
            let response = response.map_err(|error| Status::unavailable(error.without_url().to_string()))?;
            Ok::<_, BoxError>(Response::from(response).map(Body::new))
        }
    };
    let service = ServiceBuilder::new().map_response(without_error_page).layer(GrpcWebClientLayer::new());
    Ok(Transport::new(service.service_fn(post)))
}

/// Drops the body of a proxy's own error, so that tonic goes by its HTTP status.
fn without_error_page(response: Response<GrpcWebCall<Body>>) -> Response<Body> {
    let is_ok = response.status().is_success();
    response.map(|body| if is_ok { Body::new(body) } else { Body::empty() })
}
