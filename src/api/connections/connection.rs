//! Serves one HTTP/2 connection, from the preface to the end of its last call.
//!
//! tonic's own server can close connections at a maximum age, but at the same age for all, so that clients which
//! connected together reconnect together. It also either waits for the last watch forever, or cuts off calls that have
//! just begun.

use std::{convert::Infallible, net::SocketAddr, pin::pin, sync::Arc, time::Duration};

use futures_util::{
    Stream, StreamExt as _,
    future::{Either, select},
    stream,
};
use http::{Extensions, Request, Response};
use hyper::{body::Incoming, server::conn::http2, service::service_fn};
use hyper_util::rt::{TokioExecutor, TokioIo, TokioTimer};
use tokio::{
    io::{AsyncRead, AsyncWrite},
    time::{sleep, timeout},
};
use tokio_util::sync::CancellationToken;
use tonic::{Status, body::Body};
use tower::{Service, ServiceExt as _};

use super::{
    activity::{Activity, Awaited},
    stream::Observed,
};
use crate::{
    api::{errors, layers::grant::Grant},
    config,
    net::UnauthenticatedConnection,
};

/// A connection without traffic for this long gets a ping, so that a client that vanished does not keep its connection.
const KEEPALIVE_INTERVAL: Duration = Duration::from_secs(30);

const KEEPALIVE_TIMEOUT: Duration = Duration::from_secs(20);

/// The most bytes of metadata that h2 reads. The auth layer refuses calls with far less, with an error that the client
/// understands; beyond this limit, h2 answers with HTTP status 431 or closes the connection. Keys are checked only once
/// all headers have arrived, so any client can make the server hold this much.
const READ_METADATA_BYTES: u32 = 96 * 1024;

/// How long a client has to read the last responses after all watches were told to end.
const LAST_ANSWERS: Duration = Duration::from_secs(5);

/// How long a client has to finish sending a request when the server stops.
const LAST_REQUESTS: Duration = Duration::from_secs(2);

/// The client side of a connection. Each call gets it as an extension.
#[derive(Clone, Debug)]
pub(in crate::api) struct Peer {
    pub(in crate::api) address: SocketAddr,
    /// The names in the client's certificate, if it has presented a valid one.
    pub(in crate::api) certificate_names: Option<Arc<[String]>>,
    /// Cancelled when the connection is about to be closed.
    pub(in crate::api) closing: CancellationToken,
    /// Marked when a call is authenticated. Has the permits for calls that need no client.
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

/// The limits of one connection.
pub(in crate::api) struct ConnectionLifetime {
    /// Until the client must have sent the preface.
    handshake_timeout: Duration,
    /// Until the connection accepts no more calls.
    age: Option<Duration>,
    /// After that, until all calls except watches have been answered.
    call_timeout: Duration,
    max_calls: u32,
}

impl ConnectionLifetime {
    /// Shortens the maximum age by up to 10 % at random, so that connections do not all end together.
    pub(in crate::api) fn new(settings: &config::Server) -> Self {
        let age = settings.max_connection_age.map(|age| age.mul_f64(rand::random_range(0.9..=1.0)));
        Self {
            handshake_timeout: settings.handshake_timeout,
            age,
            call_timeout: settings.call_timeout,
            max_calls: settings.max_connection_calls,
        }
    }
}

/// Answers the calls of one connection until the client closes it, it reaches its maximum age, or the server stops.
pub(in crate::api) async fn serve<S>(
    stream: impl AsyncRead + AsyncWrite + Unpin + Send + 'static,
    peer: Peer,
    service: S,
    life: ConnectionLifetime,
    stopping: CancellationToken,
) where
    S: Service<Request<Body>, Response = Response<Body>, Error = Infallible> + Clone + Send + Sync + 'static,
    S::Future: Send + 'static,
{
    let closing = peer.closing.clone();
    let (activity, given_up) = (Activity::default(), CancellationToken::new());
    let stream = Observed::new(stream, activity.clone(), peer.unauthenticated.clone(), life.handshake_timeout);
    let answer = service_fn({
        let (activity, given_up) = (activity.clone(), given_up.clone());
        move |request: Request<Incoming>| {
            let mut request = request.map(|body| Body::new(Awaited::new(Body::new(body), given_up.clone())));
            request.extensions_mut().insert(peer.clone());
            let (call, answer) = (activity.call(), service.clone().oneshot(request));
            async move {
                let answer = answer.await;
                drop(call);
                answer
            }
        }
    });
    let mut connection = pin!(protocol(&life).serve_connection(TokioIo::new(stream), answer));
    let ages = pin!(async {
        match life.age {
            Some(age) => drop(timeout(age, stopping.cancelled()).await),
            None => stopping.cancelled().await,
        }
    });
    // How the connection ended matters only to the client, which knows it.
    let Either::Right(_) = select(connection.as_mut(), ages).await else { return };
    connection.as_mut().graceful_shutdown();
    let aged = pin!(async {
        sleep(life.call_timeout).await;
        closing.cancel();
        sleep(LAST_ANSWERS).await;
    });
    let stopped = pin!(async {
        stopping.cancelled().await;
        let requests_end = pin!(async {
            sleep(LAST_REQUESTS).await;
            given_up.cancel();
            std::future::pending::<()>().await;
        });
        select(pin!(activity.ended()), requests_end).await;
    });
    select(connection, select(aged, stopped)).await;
}

fn protocol(life: &ConnectionLifetime) -> http2::Builder<TokioExecutor> {
    let mut protocol = http2::Builder::new(TokioExecutor::new());
    protocol
        .timer(TokioTimer::new())
        .keep_alive_interval(KEEPALIVE_INTERVAL)
        .keep_alive_timeout(KEEPALIVE_TIMEOUT)
        .max_concurrent_streams(life.max_calls)
        .max_header_list_size(READ_METADATA_BYTES);
    protocol
}

/// Ends the stream with an error when its connection is about to be closed, or its client loses access.
pub(in crate::api) fn until_closing<T: Send + 'static>(
    extensions: &Extensions,
    stream: impl Stream<Item = Result<T, Status>> + Send + 'static,
) -> impl Stream<Item = Result<T, Status>> + Send + 'static {
    let closing = extensions.get::<Peer>().map(|peer| peer.closing.clone()).unwrap_or_default();
    let grant = extensions.get::<Grant>().cloned();
    let revoked = async move {
        match grant {
            Some(grant) => grant.revoked().await,
            None => std::future::pending().await,
        }
    };
    let end = async move { closing.run_until_cancelled(revoked).await.unwrap_or_else(errors::connection_replaced) };
    stream::unfold(Box::pin(stream).take_until(Box::pin(end)), |mut stream| async move {
        let next = stream.next().await.or_else(|| stream.take_result().map(Err))?;
        Some((next, stream))
    })
}
