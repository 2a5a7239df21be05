//! Serves the inbox page, the received emails and the fault switches over HTTP.

use std::{net::SocketAddr, sync::Arc};

use axum::{
    Json, Router,
    extract::{Path, Request, State},
    http::{HeaderMap, StatusCode, Uri, header},
    middleware::{Next, from_fn},
    response::{Html, IntoResponse, Redirect, Response},
    routing::{get, post},
};
use serde_json::{Value, json};
use url::Url;

use super::{
    FaultSwitch, Inbox, SandboxError,
    inbox::{Mail, MailContent},
    inbox_page,
    listener::{AcceptLoop, FaultyListener, serve_http},
};
use crate::rfc3339;

/// The page runs no scripts and loads only its style sheet; its buttons post to this server.
const CONTENT_SECURITY_POLICY: &str =
    "default-src 'none'; style-src 'self'; form-action 'self'; base-uri 'none'; frame-ancestors 'none'";

/// The running server. Dropping it closes its listener and its connections.
///
/// `GET /` is the page, `GET /inbox` the emails as JSON, `GET /inbox/{number}` one email as it was received, and `POST
/// /faults/{provider}/{fault}` switches to a fault.
pub struct InboxServer {
    address: SocketAddr,
    _accepting: AcceptLoop,
}

struct Shared {
    inbox: Inbox,
    switches: Vec<Arc<dyn FaultSwitch>>,
    sign_in_url: Url,
}

impl InboxServer {
    /// Starts the server at `address`, or on a free port of 127.0.0.1. `sign_in_url` is the link that signs in to the
    /// console.
    pub async fn start(
        address: Option<SocketAddr>,
        inbox: Inbox,
        switches: Vec<Arc<dyn FaultSwitch>>,
        sign_in_url: Url,
    ) -> Result<Self, SandboxError> {
        let listener = FaultyListener::open_at(address)?;
        let router = Router::new()
            .route("/", get(page))
            .route("/style.css", get(([(header::CONTENT_TYPE, "text/css; charset=utf-8")], inbox_page::STYLE)))
            .route("/inbox", get(list_emails))
            .route("/inbox/{number}", get(show_email))
            .route("/faults/{provider}/{fault}", post(switch_fault))
            .layer(from_fn(reject_other_sites))
            .with_state(Arc::new(Shared { inbox, switches, sign_in_url }));
        Ok(Self { address: listener.address(), _accepting: AcceptLoop::start(&listener, serve_http(router)) })
    }

    /// The bound address, with the actual port.
    pub fn address(&self) -> SocketAddr {
        self.address
    }

    /// The URL of the page.
    pub fn url(&self) -> String {
        format!("http://{}/", self.address)
    }
}

async fn list_emails(State(shared): State<Arc<Shared>>) -> Json<Vec<Value>> {
    Json(shared.inbox.all().iter().map(|mail| list_entry(mail)).collect())
}

fn list_entry(mail: &Mail) -> Value {
    json!({
        "number": mail.number,
        "id": mail.id(),
        "provider": *mail.provider,
        "sender": mail.sender,
        "recipients": mail.recipients,
        "message_id": mail.message_id,
        "subject": mail.subject,
        "received_at": received_at(mail),
        "repeats": mail.duplicates,
        "bytes": mail.content.bytes().map(bytes::Bytes::len),
    })
}

async fn show_email(State(shared): State<Arc<Shared>>, Path(number): Path<u64>) -> Response {
    let Some(mail) = shared.inbox.get(number) else { return StatusCode::NOT_FOUND.into_response() };
    // Serve MIME as plain text, so that a browser never renders an email's HTML in this server's origin.
    match &mail.content {
        MailContent::Mime(bytes) => {
            ([(header::CONTENT_TYPE, "text/plain; charset=utf-8")], bytes.clone()).into_response()
        }
        MailContent::Json(bytes) => ([(header::CONTENT_TYPE, "application/json")], bytes.clone()).into_response(),
        MailContent::Dropped => StatusCode::GONE.into_response(),
    }
}

async fn switch_fault(State(shared): State<Arc<Shared>>, Path((provider, fault)): Path<(String, String)>) -> Response {
    let Some(switch) = shared.switches.iter().find(|switch| switch.name() == provider) else {
        return (StatusCode::NOT_FOUND, "no such provider\n").into_response();
    };
    match switch.switch_to(&fault) {
        Ok(()) => Redirect::to("/").into_response(),
        Err(error) => (StatusCode::BAD_REQUEST, format!("{error}\n")).into_response(),
    }
}

async fn page(State(shared): State<Arc<Shared>>) -> Html<String> {
    Html(inbox_page::render(&shared.inbox, &shared.switches, &shared.sign_in_url).into_string())
}

fn received_at(mail: &Mail) -> String {
    rfc3339::milliseconds(mail.received_at).unwrap_or_default()
}

/// Rejects requests that another site makes through the user's browser. A request is rejected if its `Host` is not a
/// loopback name (DNS rebinding), or if it has a foreign `Origin` (CSRF).
async fn reject_other_sites(request: Request, next: Next) -> Response {
    let host = request.headers().get(header::HOST).and_then(|host| host.to_str().ok()).unwrap_or_default().to_owned();
    if !is_loopback(&host) || !is_own_origin(request.headers(), &host) {
        return StatusCode::FORBIDDEN.into_response();
    }
    let mut response = next.run(request).await;
    let headers = response.headers_mut();
    headers.insert(header::X_CONTENT_TYPE_OPTIONS, header::HeaderValue::from_static("nosniff"));
    headers.insert(header::CONTENT_SECURITY_POLICY, header::HeaderValue::from_static(CONTENT_SECURITY_POLICY));
    headers.insert(header::CACHE_CONTROL, header::HeaderValue::from_static("no-store"));
    response
}

fn is_loopback(host: &str) -> bool {
    let uri: Option<Uri> = format!("http://{host}/").parse().ok();
    uri.as_ref().and_then(Uri::host).is_some_and(|name| ["127.0.0.1", "localhost", "[::1]"].contains(&name))
}

fn is_own_origin(headers: &HeaderMap, host: &str) -> bool {
    headers.get(header::ORIGIN).is_none_or(|origin| origin.as_bytes() == format!("http://{host}").as_bytes())
}
