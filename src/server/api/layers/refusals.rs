//! Records every refused send call in the [`RefusalLog`], whichever layer or service refused it.

use std::net::IpAddr;

use futures_util::future::Either;
use http::{Extensions, Request, Response};
use postrider_config::Reloadable;
use postrider_email::message::ClientId;
use postrider_intake::{CallResults, Protocol, RefusalLog, RefusedCall};
use tonic::{Code, Status, body::Body};

use super::{
    middleware::{Answer, Inner, Middleware},
    span::is_server_error,
};
use crate::{
    api::{connect::ResendRoute, connections::peer::Peer, context::client_id, errors, send_call::SendCall},
    clients::{ClientDirectory, Credential},
};

const SENDING_CALLS: [&str; 2] = ["/postrider.v1.EmailService/SendEmail", "/postrider.v1.EmailService/SendEmailBatch"];

/// Records the errors that fail a whole `SendEmail` or `SendEmailBatch` call. The service itself records the errors of
/// individual emails in a batch.
#[derive(Clone)]
pub(in crate::api) struct RecordRefusals {
    pub(in crate::api) clients: Reloadable<ClientDirectory>,
    pub(in crate::api) log: RefusalLog,
    /// Counts all send calls, including those that succeed or are canceled.
    pub(in crate::api) calls: CallResults,
    /// Whether all callers have the address of the proxy of `server.public_url`.
    pub(in crate::api) is_public: bool,
}

/// The IP address from which a call came.
pub(in crate::api) fn caller_ip(extensions: &Extensions) -> Option<IpAddr> {
    extensions.get::<Peer>().map(|peer| peer.address.ip())
}

impl Middleware for RecordRefusals {
    fn handle<S: Inner>(&self, mut request: Request<Body>, inner: &mut S) -> Answer<S> {
        let route = ResendRoute::of(&request);
        if let Some(ResendRoute::Unsupported(name)) = &route
            && let (Some(client), _) = client_of(&request, &self.clients.get())
        {
            tracing::warn!(%client, route = name, "a client has called a route of Resend's API that is not supported");
        }
        let sends_email =
            SENDING_CALLS.contains(&request.uri().path()) || route.is_some_and(|route| route.sends_email());
        if !sends_email {
            return Either::Left(inner.call(request));
        }
        let (client, is_revoked) = client_of(&request, &self.clients.get());
        let log = self.log.clone();
        let from = caller_ip(request.extensions()).filter(|_| !self.is_public);
        let send_call = SendCall::from_headers(request.headers());
        request.extensions_mut().insert(send_call.clone());
        let call = self.calls.begin();
        let answer = inner.call(request);
        Either::Right(Box::pin(async move {
            let response = answer.await?;
            let error = error_of(&response);
            // "Answered" means that the call succeeded, or was refused through the caller's fault. Otherwise `call`
            // counts as failed when it is dropped.
            if error.as_ref().is_none_or(|(_, status)| !is_server_error(status)) {
                call.set_answered();
            }
            if let Some((protocol, status)) = error {
                let emails: Vec<_> = send_call.take().into_iter().flatten().collect();
                // The list is empty if the call only asked for validation.
                if !emails.is_empty() {
                    let reason = errors::reason_of(&status).as_str();
                    let (client, detail) = (client.as_ref(), status.message());
                    log.record(RefusedCall { client, is_revoked, from, protocol, reason, detail }, emails);
                }
            }
            Ok(response)
        }))
    }
}

/// Identifies the calling client, whether or not it is authorized, and says whether that was by a removed key.
fn client_of<B>(request: &Request<B>, clients: &ClientDirectory) -> (Option<ClientId>, bool) {
    if clients.is_empty() {
        return (client_id(request.headers()).ok(), false);
    }
    let credential = Credential::from_request(request);
    let client = clients.owner(&credential).map(|name| ClientId::new(&name));
    let is_revoked = client.is_some() && clients.identify(&credential).is_none();
    (client, is_revoked)
}

/// Returns the error of a response and its protocol. A gRPC error is in the headers; a Connect error is an extension.
fn error_of<C>(response: &Response<C>) -> Option<(Protocol, Status)> {
    let (protocol, status) = match Status::from_header_map(response.headers()) {
        Some(status) => (Protocol::Grpc, status),
        None => (Protocol::Http, response.extensions().get::<Status>()?.clone()),
    };
    if status.code() == Code::Ok { None } else { Some((protocol, status)) }
}
