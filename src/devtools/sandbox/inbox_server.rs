//! Serves the inbox page, the received emails and the fault switches over HTTP. All links and redirects are relative,
//! so a proxy may serve it under a path prefix.

use std::{net::SocketAddr, sync::Arc};

use axum::{
    Json, Router,
    extract::{Path, RawQuery, Request, State},
    http::{HeaderMap, StatusCode, Uri, header},
    middleware::{Next, from_fn_with_state, map_response},
    response::{Html, IntoResponse, Redirect, Response},
    routing::{any, get, post},
};
use postrider_config as config;
use postrider_console::headers::attachment;
use postrider_primitives::{boxed, rfc3339};
use serde_json::{Value, json};
use url::{Url, form_urlencoded};

use super::{
    Choice, FaultSwitch, Inbox, SandboxError,
    console_proxy::{self, ConsoleProxy},
    inbox::{Mail, MailContent},
    inbox_entry::Entry,
    inbox_filter::InboxFilter,
    inbox_page::{self, InboxPage},
    inbox_service::{InboxService, ServiceView},
    inbox_view,
    listener::{AcceptLoop, FaultyListener, serve_http},
};

/// The pages load everything from this server, and their buttons post to it.
const CONTENT_SECURITY_POLICY: &str = "default-src 'none'; style-src 'self'; script-src 'self'; connect-src 'self'; \
    img-src 'self'; frame-src 'self'; form-action 'self'; base-uri 'none'; frame-ancestors 'none'";

/// An email runs no scripts, and loads only images. The sandbox gives it an origin of its own. A link may open
/// an app.
const POLICY_FOR_EMAILS: &str = "sandbox allow-top-navigation-to-custom-protocols; default-src 'none'; \
    style-src 'unsafe-inline'; img-src data: http: https:; base-uri 'none'; frame-ancestors 'none'";

/// The same in the frame of the inbox page. A link opens an ordinary tab, in which the application's scripts run.
const POLICY_FOR_FRAMES: &str = "sandbox allow-popups allow-popups-to-escape-sandbox; default-src 'none'; \
    style-src 'unsafe-inline'; img-src data: http: https:; base-uri 'none'; frame-ancestors 'self'";

/// The inbox page, relative to `/choices/{provider}/{choice}` and `/faults/{provider}/{fault}`.
const ROOT_FROM_SWITCH: &str = "../../";

/// The running server. Dropping it closes its listener and its connections.
///
/// | request | what it does |
/// | --- | --- |
/// | `GET /` | shows the page |
/// | `GET /inbox` | lists the emails as JSON |
/// | `DELETE /inbox`, or `POST /empty` from the page | removes the emails |
/// | `GET /inbox/{number}` | returns one email as it was received |
/// | `GET /inbox/{number}/view` | shows one email, with links that work |
/// | `GET /inbox/{number}/frame` | the same for the frame of the page |
/// | `GET /inbox/{number}/attachments/{index}` | downloads an attachment |
/// | `POST /sample` | sends a sample email through Postrider |
/// | `POST /choices/{provider}/{choice}` | switches to a choice, and clears what Postrider knows about the provider |
/// | `GET /faults` | shows the page of all faults |
/// | `POST /faults/{provider}/{fault}` | switches to a fault |
/// | `/console/…` | is passed to the console |
///
/// The requests in the first three rows take the query parameter `recipient`, which limits them to matching emails.
pub struct InboxServer {
    address: SocketAddr,
    _accepting: AcceptLoop,
}

struct Shared {
    inbox: Inbox,
    switches: Vec<Arc<dyn FaultSwitch>>,
    sign_in_url: Url,
    service: Option<InboxService>,
}

impl Shared {
    fn switch(&self, provider: &str) -> Option<&dyn FaultSwitch> {
        self.switches.iter().find(|switch| switch.name() == provider).map(|switch| &**switch)
    }

    fn delete(&self, filter: &InboxFilter) -> usize {
        if let Some(service) = &self.service {
            service.hide(filter);
        }
        self.inbox.remove(|mail| filter.matches(&mail.recipients))
    }
}

impl InboxServer {
    /// Starts the server at `address`, or on a free port of 127.0.0.1. `sign_in_url` is the link that signs in to the
    /// console. Without `service`, the page shows only what the providers have received.
    #[boxed]
    pub async fn start(
        address: Option<SocketAddr>,
        inbox: Inbox,
        switches: Vec<Arc<dyn FaultSwitch>>,
        sign_in_url: Url,
        service: Option<InboxService>,
    ) -> Result<Self, SandboxError> {
        let listener = FaultyListener::open_at(address)?;
        let console = any(console_proxy::forward).with_state(ConsoleProxy::new(sign_in_url.clone())?);
        let router = Router::new()
            .route("/", get(page))
            .route("/style.css", get(([(header::CONTENT_TYPE, "text/css; charset=utf-8")], inbox_page::STYLE)))
            .route("/script.js", get(([(header::CONTENT_TYPE, "text/javascript; charset=utf-8")], inbox_page::SCRIPT)))
            .route("/icon.svg", get(([(header::CONTENT_TYPE, "image/svg+xml")], inbox_page::ICON)))
            .route("/favicon.ico", get(Redirect::to("icon.svg")))
            .route("/inbox", get(list_emails).delete(delete_emails))
            .route("/empty", post(empty_from_page))
            .route("/inbox/{number}", get(show_email))
            .route("/inbox/{number}/view", get(view_email))
            .route("/inbox/{number}/frame", get(frame_email))
            .route("/inbox/{number}/attachments/{index}", get(download_attachment))
            .route("/sample", post(send_sample))
            .route("/choices/{provider}/{choice}", post(choose))
            .route("/faults", get(faults_page))
            .route("/faults/{provider}/{fault}", post(switch_fault))
            .layer(map_response(add_security_headers))
            // The console sets its own security headers.
            .route("/console/", console.clone())
            .route("/console/{*page}", console)
            .layer(from_fn_with_state(listener.address(), reject_other_sites))
            .with_state(Arc::new(Shared { inbox, switches, sign_in_url, service }));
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

async fn list_emails(State(shared): State<Arc<Shared>>, RawQuery(query): RawQuery) -> Response {
    let filter = InboxFilter::from_query(query.as_deref());
    if let Some(mistake) = filter.mistake() {
        return (StatusCode::BAD_REQUEST, mistake).into_response();
    }
    let mails = shared.inbox.find(|mail| filter.matches(&mail.recipients));
    Json(mails.iter().map(|mail| list_entry(mail)).collect::<Vec<_>>()).into_response()
}

async fn delete_emails(State(shared): State<Arc<Shared>>, RawQuery(query): RawQuery) -> Response {
    // A mistake in the filter must not remove the emails of other tests.
    let mut names = form_urlencoded::parse(query.as_deref().unwrap_or_default().as_bytes()).map(|(name, _)| name);
    if let Some(name) = names.find(|name| name != "recipient") {
        return (StatusCode::BAD_REQUEST, format!("{name}: unknown parameter, expected recipient\n")).into_response();
    }
    let filter = InboxFilter::from_query(query.as_deref());
    if let Some(mistake) = filter.mistake() {
        return (StatusCode::BAD_REQUEST, mistake).into_response();
    }
    Json(json!({ "deleted": shared.delete(&filter) })).into_response()
}

async fn empty_from_page(State(shared): State<Arc<Shared>>, RawQuery(query): RawQuery) -> Redirect {
    shared.delete(&InboxFilter::from_query(query.as_deref()));
    Redirect::to("./")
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

async fn view_email(State(shared): State<Arc<Shared>>, Path(number): Path<u64>) -> Response {
    email_document(shared.inbox.get(number).and_then(|mail| inbox_view::alone(&mail)), POLICY_FOR_EMAILS)
}

async fn frame_email(State(shared): State<Arc<Shared>>, Path(number): Path<u64>) -> Response {
    email_document(shared.inbox.get(number).and_then(|mail| inbox_view::framed(&mail)), POLICY_FOR_FRAMES)
}

async fn download_attachment(State(shared): State<Arc<Shared>>, Path((number, index)): Path<(u64, usize)>) -> Response {
    match shared.inbox.get(number).and_then(|mail| inbox_view::attachment(&mail, index)) {
        Some(file) => attachment(&file.filename, file.content),
        None => StatusCode::NOT_FOUND.into_response(),
    }
}

fn email_document(document: Option<String>, policy: &'static str) -> Response {
    let policy = [(header::CONTENT_SECURITY_POLICY, policy)];
    match document {
        Some(document) => (policy, Html(document)).into_response(),
        None => (StatusCode::NOT_FOUND, policy, "this email is gone, or cannot be shown\n").into_response(),
    }
}

async fn send_sample(State(shared): State<Arc<Shared>>, RawQuery(query): RawQuery) -> Response {
    let Some(service) = &shared.service else { return StatusCode::NOT_FOUND.into_response() };
    match service.send_sample().await {
        Ok(()) => back_to_inbox("./", query.as_deref()),
        Err(cause) => failure("./", "The sample email was not sent", &cause),
    }
}

async fn choose(
    State(shared): State<Arc<Shared>>,
    Path((provider, label)): Path<(String, String)>,
    RawQuery(query): RawQuery,
) -> Response {
    let choice = Choice::parse(&label);
    let (Some(switch), Some(choice)) = (shared.switch(&provider), choice) else {
        return (StatusCode::NOT_FOUND, "no such provider or choice\n").into_response();
    };
    let was_hanging = switch.current() == switch.fault_for(Choice::Hangs);
    if let Err(error) = switch.switch_to(switch.fault_for(choice)) {
        return failure(ROOT_FROM_SWITCH, "The provider was not switched", &error.to_string());
    }
    // Calls that hang would time out later, and count against a provider that works again. An open SMTP session is
    // past the greeting, so it would not hang.
    if was_hanging || choice == Choice::Hangs {
        switch.cut_connections();
    }
    if let Some(service) = &shared.service {
        if let Err(error) = service.clear_problems(&provider).await {
            return failure(ROOT_FROM_SWITCH, "The provider's problems were not cleared", &error.to_string());
        }
        if !matches!(choice, Choice::Down | Choice::Hangs) {
            service.wait_for_check(&provider).await;
        }
    }
    back_to_inbox(ROOT_FROM_SWITCH, query.as_deref())
}

/// Leads back to the page, with the filter that it had.
fn back_to_inbox(root: &str, query: Option<&str>) -> Response {
    Redirect::to(&format!("{root}{}", inbox_page::query_of(&InboxFilter::from_query(query)))).into_response()
}

fn failure(root: &str, heading: &str, cause: &str) -> Response {
    (StatusCode::CONFLICT, Html(inbox_page::failure(root, heading, cause).into_string())).into_response()
}

async fn switch_fault(
    State(shared): State<Arc<Shared>>,
    Path((provider, fault)): Path<(String, String)>,
    RawQuery(query): RawQuery,
) -> Response {
    let Some(switch) = shared.switch(&provider) else {
        return (StatusCode::NOT_FOUND, "no such provider\n").into_response();
    };
    match switch.switch_to(&fault) {
        Ok(()) if query.as_deref() == Some("back=faults") => {
            Redirect::to(&format!("{ROOT_FROM_SWITCH}faults")).into_response()
        }
        Ok(()) => Redirect::to(ROOT_FROM_SWITCH).into_response(),
        Err(error) => (StatusCode::BAD_REQUEST, format!("{error}\n")).into_response(),
    }
}

async fn faults_page(State(shared): State<Arc<Shared>>) -> Html<String> {
    Html(inbox_page::faults(&shared.switches, &shared.sign_in_url).into_string())
}

async fn page(State(shared): State<Arc<Shared>>, RawQuery(query): RawQuery) -> Html<String> {
    let filter = InboxFilter::from_query(query.as_deref());
    let mut parameters = form_urlencoded::parse(query.as_deref().unwrap_or_default().as_bytes());
    let selected = parameters.find(|(name, _)| name == "email").map(|(_, key)| key.into_owned());
    let mails = shared.inbox.find(|mail| filter.matches(&mail.recipients));
    let view = match &shared.service {
        Some(service) => service.view(&mails, &filter).await,
        None => Ok(ServiceView::default()),
    };
    // The received emails are shown even if the database fails.
    let error = view.as_ref().err().map(ToString::to_string);
    let view = view.unwrap_or_default();
    let page = InboxPage {
        entries: Entry::list(&mails, &view),
        received: mails.len(),
        selected,
        filter: &filter,
        switches: &shared.switches,
        providers: &view.providers,
        service: shared.service.as_ref(),
        error,
        sign_in_url: &shared.sign_in_url,
    };
    Html(page.render().into_string())
}

fn received_at(mail: &Mail) -> String {
    rfc3339::milliseconds(mail.received_at).unwrap_or_default()
}

/// Rejects requests that another site makes through the user's browser: those with a foreign `Origin` (CSRF), and, if
/// the server listens on loopback, those whose `Host` is not a loopback name (DNS rebinding). If the server listens on
/// any other address, `Host` is not checked, because the server cannot know under which names it is reached.
async fn reject_other_sites(State(listens_on): State<SocketAddr>, request: Request, next: Next) -> Response {
    let host = request.headers().get(header::HOST).and_then(|host| host.to_str().ok()).unwrap_or_default().to_owned();
    if listens_on.ip().to_canonical().is_loopback() && !is_loopback(&host) {
        let text = "Host: expected localhost or a loopback address; in a trusted network, use --inbox 0.0.0.0:8025\n";
        return (StatusCode::FORBIDDEN, text).into_response();
    }
    if !is_own_origin(request.headers(), &host) {
        return (StatusCode::FORBIDDEN, "Origin: expected that of the inbox\n").into_response();
    }
    next.run(request).await
}

async fn add_security_headers(mut response: Response) -> Response {
    let headers = response.headers_mut();
    headers.insert(header::X_CONTENT_TYPE_OPTIONS, header::HeaderValue::from_static("nosniff"));
    headers.entry(header::CONTENT_SECURITY_POLICY).or_insert(header::HeaderValue::from_static(CONTENT_SECURITY_POLICY));
    headers.insert(header::CACHE_CONTROL, header::HeaderValue::from_static("no-store"));
    response
}

fn is_loopback(host: &str) -> bool {
    let uri: Option<Uri> = format!("http://{host}/").parse().ok();
    uri.as_ref().and_then(Uri::host).is_some_and(config::is_loopback)
}

/// A proxy may end TLS and rewrite `Host`. Only the browser then knows the origin, and no page can forge its header.
fn is_own_origin(headers: &HeaderMap, host: &str) -> bool {
    headers.get("sec-fetch-site").is_some_and(|site| site == "same-origin")
        || headers
            .get(header::ORIGIN)
            .is_none_or(|origin| ["http", "https"].iter().any(|scheme| *origin == format!("{scheme}://{host}")))
}
