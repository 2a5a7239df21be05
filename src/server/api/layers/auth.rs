//! Authenticates and authorizes each call before its body is read, so that unknown clients cannot make the server
//! buffer large requests (up to 40 MB by default).

use std::{
    future::ready,
    num::NonZeroU32,
    pin::Pin,
    sync::Arc,
    task::{Context, Poll},
};

use bytes::Bytes;
use futures_util::future::Either;
use governor::{DefaultDirectRateLimiter, Quota, RateLimiter};
use http::{HeaderMap, HeaderValue, Request, header::AUTHORIZATION};
use http_body::{Frame, SizeHint};
use postrider_config::{ClientScope, Reloadable, Server};
use tokio::sync::OwnedSemaphorePermit;
use tonic::{Code, Status, body::Body};

use super::{
    access::RequiredAccess,
    grant::{Grant, check_scope},
    middleware::{Answer, Inner, Middleware},
};
use crate::{
    api::{CLIENT_ID, connections::peer::Peer, context::client_id, errors},
    clients::{ClientDirectory, Credential, KnownClient},
};

/// Lets authorized calls through. If the settings have no clients, that is every call that shows no sign of a proxy.
#[derive(Clone, Debug)]
pub(in crate::api) struct Auth {
    clients: Reloadable<ClientDirectory>,
    allows_proxy_without_clients: bool,
    /// Limits log lines about unauthenticated calls, so that guessing keys cannot fill the log.
    log_limiter: Arc<DefaultDirectRateLimiter>,
}

impl Auth {
    pub(in crate::api) fn new(clients: Reloadable<ClientDirectory>, server: &Server) -> Self {
        let log_limiter = RateLimiter::direct(Quota::per_second(NonZeroU32::MIN));
        let allows_proxy_without_clients = server.allows_proxy_without_clients;
        Self { clients, allows_proxy_without_clients, log_limiter: Arc::new(log_limiter) }
    }
}

impl Middleware for Auth {
    fn handle<S: Inner>(&self, mut request: Request<Body>, inner: &mut S) -> Answer<S> {
        match self.authenticate(&mut request) {
            Ok(None) => {
                if let Some(peer) = request.extensions().get::<Peer>() {
                    peer.unauthenticated.mark_authenticated();
                }
                Either::Left(inner.call(request))
            }
            Ok(Some(permit)) => {
                let answer = inner.call(request);
                Either::Right(Box::pin(async move {
                    let response = answer.await?;
                    Ok(response.map(|body| Body::new(PermitBody { body, _permit: permit })))
                }))
            }
            Err(refusal) => {
                self.log_refusal(&request, &refusal);
                Either::Right(Box::pin(ready(Ok(refusal.into_http()))))
            }
        }
    }
}

impl Auth {
    /// Authenticates and authorizes a call, and sets `x-client-id` to the authenticated client for the services. For a
    /// call that needs no authentication, returns a permit that limits how many of these calls are open. The call holds
    /// the permit until it ends.
    fn authenticate<B>(&self, request: &mut Request<B>) -> Result<Option<OwnedSemaphorePermit>, Status> {
        let metadata_bytes = metadata_bytes(request)?;
        let clients = self.clients.get();
        let required = RequiredAccess::for_path(request.uri().path());
        if clients.is_empty() {
            if required != RequiredAccess::Nothing && !self.allows_proxy_without_clients {
                check_not_forwarded(request.headers())?;
            }
            // A stream gets a `Grant` even without configured clients: a reload of the settings may add the first
            // client, and the stream's credential must then be checked.
            self.grant_stream(request);
            return Ok(None);
        }
        if required == RequiredAccess::Nothing {
            let Some(peer) = request.extensions().get::<Peer>() else { return Ok(None) };
            return peer.unauthenticated.open_call(metadata_bytes).map(Some).map_err(errors::too_many_watchers);
        }
        let client = Credential::from_request(request).client(&clients)?;
        check_client_id(request.headers(), client)?;
        check_scope(client, required)?;
        // The scope `support` allows only some uses of these calls, such as retrying a single message. The others need
        // the scope `operate`. The difference is in the request body, so the service must check `may_operate`.
        if required == RequiredAccess::Scope(ClientScope::Support) {
            request.extensions_mut().insert(MayOperate(client.has(ClientScope::Operate)));
        }
        client.count_call()?;
        if required == RequiredAccess::Scope(ClientScope::Monitor) && !client.has(ClientScope::Inspect) {
            request.extensions_mut().insert(HideAddresses);
        }
        if (required == RequiredAccess::Scope(ClientScope::List) && !client.has(ClientScope::Inspect))
            || (required == RequiredAccess::OperateOrOwner && !client.has(ClientScope::Operate))
        {
            request.extensions_mut().insert(OnlyOwnMessages);
        }
        let name =
            HeaderValue::from_str(&client.name).expect("the settings only allow names that are valid in a header");
        request.headers_mut().insert(CLIENT_ID, name);
        self.grant_stream(request);
        // The services do not need the API key.
        request.headers_mut().remove(AUTHORIZATION);
        Ok(None)
    }

    /// Attaches a `Grant` to a streaming call, so that the stream ends when its client loses access.
    fn grant_stream<B>(&self, request: &mut Request<B>) {
        // If the client name is invalid, no grant is needed: the service refuses the call.
        if is_stream(request.uri().path())
            && let Ok(client) = client_id(request.headers())
        {
            let credential = Credential::from_request(request);
            let required = RequiredAccess::for_path(request.uri().path());
            request.extensions_mut().insert(Grant { clients: self.clients.clone(), credential, client, required });
        }
    }

    fn log_refusal<B>(&self, request: &Request<B>, refusal: &Status) {
        if refusal.code() == Code::Unauthenticated && self.log_limiter.check().is_ok() {
            let from = request.extensions().get::<Peer>().map(|peer| tracing::field::display(peer.address));
            tracing::warn!(from, reason = refusal.message(), "a call was refused");
        }
    }
}

/// Marks a call whose client has the scope `monitor` but not `inspect`. Its response must hide email addresses.
#[derive(Clone, Copy)]
pub(in crate::api) struct HideAddresses;

/// Marks a call that must neither show nor change another client's messages.
#[derive(Clone, Copy)]
pub(in crate::api) struct OnlyOwnMessages;

/// Whether the client has the scope `operate`. It is set only on calls that the scope `support` allows too.
#[derive(Clone, Copy)]
struct MayOperate(bool);

/// Whether the caller has the scope `operate`, for calls that `support` allows only in part. Always true if the
/// settings have no clients.
pub(in crate::api) fn may_operate<T>(request: &tonic::Request<T>) -> bool {
    request.extensions().get::<MayOperate>().is_none_or(|may| may.0)
}

/// Whether the answer to a call is a stream. Other calls end within `server.call_timeout`.
pub(super) fn is_stream(path: &str) -> bool {
    matches!(
        path,
        "/postrider.v1.EmailService/WatchStatus"
            | "/postrider.v1.EmailService/StreamEvents"
            | "/postrider.v1.OperatorService/GetReport"
    )
}

/// The maximum size of a call's metadata, counted as HTTP/2 does. It is more than any proxy adds, and small enough for
/// many concurrent calls.
const MAX_METADATA_BYTES: usize = 16 * 1024;

/// The overhead in bytes that HTTP/2 counts for each header field (RFC 9113, section 6.5.2).
const FIELD_OVERHEAD_BYTES: usize = 32;

/// Returns the size of the metadata, including the path and its query. Fails if it exceeds the limit.
fn metadata_bytes<B>(request: &Request<B>) -> Result<usize, Status> {
    let fields = request.headers().iter().map(|(name, value)| name.as_str().len() + value.len() + FIELD_OVERHEAD_BYTES);
    let path = request.uri().path_and_query().map_or(0, |path| path.as_str().len());
    let bytes = path + fields.sum::<usize>();
    if bytes > MAX_METADATA_BYTES { Err(errors::metadata_too_large(MAX_METADATA_BYTES)) } else { Ok(bytes) }
}

/// A server without clients relies on listening only on loopback. A proxy on its machine undoes that, and would let
/// anybody list all emails.
fn check_not_forwarded(headers: &HeaderMap) -> Result<(), Status> {
    match ["forwarded", "x-forwarded-for"].into_iter().find(|name| headers.contains_key(*name)) {
        Some(name) => Err(errors::proxy_not_allowed(name)),
        None => Ok(()),
    }
}

/// Checks that `x-client-id`, if present, names the authenticated client.
fn check_client_id(headers: &HeaderMap, client: &KnownClient) -> Result<(), Status> {
    let is_another = headers.get_all(CLIENT_ID).iter().any(|name| name != client.name.as_str());
    if is_another { Err(errors::client_mismatch()) } else { Ok(()) }
}

/// A response body that holds a permit until it has been sent or dropped.
struct PermitBody {
    body: Body,
    _permit: OwnedSemaphorePermit,
}

impl http_body::Body for PermitBody {
    type Data = Bytes;
    type Error = Status;

    fn poll_frame(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<Option<Result<Frame<Bytes>, Status>>> {
        Pin::new(&mut self.body).poll_frame(context)
    }

    fn is_end_stream(&self) -> bool {
        self.body.is_end_stream()
    }

    fn size_hint(&self) -> SizeHint {
        self.body.size_hint()
    }
}

#[cfg(test)]
mod tests {
    use postrider_proto as proto;

    use super::*;
    use crate::api::layers::span::methods;

    #[test]
    fn every_call_of_the_contract_needs_a_scope() {
        for method in methods(proto::DESCRIPTORS) {
            let access = RequiredAccess::for_path(&format!("/{method}"));
            assert!(matches!(access, RequiredAccess::Scope(_) | RequiredAccess::OperateOrOwner), "{method}");
        }
    }

    #[test]
    fn every_stream_of_the_contract_gets_a_grant() {
        use prost::Message as _;
        for file in prost_types::FileDescriptorSet::decode(proto::DESCRIPTORS).expect("valid descriptors").file {
            for (service, method) in file.service.iter().flat_map(|s| s.method.iter().map(move |method| (s, method))) {
                let path = format!("/{}.{}/{}", file.package(), service.name(), method.name());
                assert_eq!(is_stream(&path), method.server_streaming(), "{path}");
            }
        }
    }

    #[test]
    fn the_query_of_a_path_counts_as_metadata() {
        let request = |bytes| Request::get(format!("/grpc.health.v1.Health/Watch?{}", "x".repeat(bytes))).body(());
        assert_eq!(metadata_bytes(&request(1_000).expect("a request")).expect("accepted"), 1_029);
        assert!(metadata_bytes(&request(MAX_METADATA_BYTES).expect("a request")).is_err());
    }

    #[test]
    fn unknown_paths_need_a_known_client() {
        for path in ["", "/", "/grpc.health.v1.Healthy/Check", "//grpc.health.v1.Health/Check", "/x/SendEmail", "x"] {
            assert_eq!(RequiredAccess::for_path(path), RequiredAccess::Client, "{path}");
        }
        assert_eq!(RequiredAccess::for_path("/grpc.health.v1.Health/Check"), RequiredAccess::Nothing);
    }
}
