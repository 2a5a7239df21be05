//! Defines the reply of a page handler, and renders the layout around it: HTML head, search box, navigation, flash
//! message (the result of the last action) and footer.

use axum::{
    body::Body,
    extract::Request,
    response::{self, IntoResponse as _, Redirect, Response},
};
use base64::{Engine as _, engine::general_purpose::URL_SAFE_NO_PAD};
use http::{
    HeaderMap, HeaderValue, Method, StatusCode,
    header::{REFRESH, SET_COOKIE},
};
use maud::{DOCTYPE, Html, html};
use postrider_monitoring::telemetry::version;
use postrider_net::AnswerMemory;
use time::OffsetDateTime;

use super::{
    format::{self, Severity},
    forms,
    headers::{self, Cookie},
    parameters::{Parameters, link, page_name},
    session::{Access, Session},
};

/// The navigation links. Each has its text, the access level needed to see it, and the pages on which it is
/// highlighted. It leads to the first of those pages.
const NAVIGATION: [(&str, Access, &[&str]); 7] = [
    ("Overview", Access::Monitor, &["", "setup", "clients", "webhooks", "retry-webhooks"]),
    (
        "Messages",
        Access::Monitor,
        &[
            "messages",
            "address",
            "message",
            "retry",
            "remove-and-retry",
            "resend",
            "resend-all",
            "cancel",
            "confirm",
            "release",
        ],
    ),
    ("Report", Access::Inspect, &["report"]),
    ("Providers", Access::Monitor, &["providers", "provider-mode"]),
    ("Lanes", Access::Monitor, &["lanes", "lane-mode"]),
    ("Suppressions", Access::Inspect, &["suppressions", "add-suppression", "remove-suppression"]),
    ("Audit log", Access::Monitor, &["audit"]),
];

/// A longer flash message would not fit into a cookie, or into the header buffer of a proxy.
const MAX_FLASH_BYTES: usize = 1_500;

/// A page without its layout.
pub(crate) struct Page {
    title: String,
    body: Html,
    status: StatusCode,
    is_live: bool,
    /// The text in the search box.
    search: String,
}

impl Page {
    pub(crate) fn new(title: &str, body: Html) -> Self {
        Self { title: title.to_owned(), body, status: StatusCode::OK, is_live: false, search: String::new() }
    }

    /// A page with live updates: the console's JavaScript refreshes each element that has `data-live` and an ID.
    pub(crate) fn live(title: &str, body: Html) -> Self {
        Self { is_live: true, ..Self::new(title, body) }
    }

    /// A narrow page with a single question or piece of information, such as a confirmation or an error.
    pub(crate) fn dialog(title: &str, body: Html) -> Self {
        Self::new(title, html! { section.card.dialog { h1 { (title) } (body) } })
    }

    pub(crate) fn with_search(self, text: &str) -> Self {
        Self { search: text.to_owned(), ..self }
    }

    pub(crate) fn with_status(self, status: StatusCode) -> Self {
        Self { status, ..self }
    }
}

/// A handler's response, before the layout is applied.
pub(crate) struct PageReply {
    body: ReplyBody,
    cookies: Vec<(Cookie, String)>,
    memory: Option<AnswerMemory>,
}

enum ReplyBody {
    Page(Page),
    /// Sent without the layout.
    Complete(Response),
}

impl PageReply {
    /// Redirects to a relative URL.
    pub(crate) fn redirect(to: &str) -> Self {
        Redirect::to(to).into_response().into()
    }

    /// Redirects to a page, which shows `text` once as a flash message.
    pub(crate) fn flash(to: &str, severity: Severity, text: &str) -> Self {
        let text = URL_SAFE_NO_PAD.encode(&text[..text.floor_char_boundary(MAX_FLASH_BYTES)]);
        Self::redirect(to).with_cookie(Cookie::Flash, format!("{}.{text}", severity.class()))
    }

    /// Keeps the memory reservation for an email's content until the response has been sent.
    pub(crate) fn with_memory(self, memory: Option<AnswerMemory>) -> Self {
        Self { memory, ..self }
    }

    pub(crate) fn with_cookie(mut self, cookie: Cookie, value: String) -> Self {
        self.cookies.push((cookie, value));
        self
    }
}

impl From<Page> for PageReply {
    fn from(page: Page) -> Self {
        Self { body: ReplyBody::Page(page), cookies: Vec::new(), memory: None }
    }
}

impl From<Response> for PageReply {
    fn from(response: Response) -> Self {
        Self { body: ReplyBody::Complete(response), cookies: Vec::new(), memory: None }
    }
}

/// The per-request state for rendering the layout around a page, including an error page.
pub(crate) struct Layout {
    pub session: Option<Session>,
    pub now: OffsetDateTime,
    page: String,
    method: Method,
    request_headers: HeaderMap,
}

impl Layout {
    pub(crate) fn new(request: &Request, now: OffsetDateTime) -> Self {
        let page = page_name(request).to_owned();
        let method = request.method().clone();
        Self { session: None, now, page, method, request_headers: request.headers().clone() }
    }

    pub(crate) fn render(&self, reply: PageReply) -> Response {
        let PageReply { body, mut cookies, memory } = reply;
        let mut response = match body {
            ReplyBody::Complete(response) => response,
            ReplyBody::Page(page) => {
                let flash_message = self.flash_message();
                if flash_message.is_some() {
                    // Remove the cookie, so that the flash message is shown only once.
                    cookies.push((Cookie::Flash, String::new()));
                }
                (page.status, response::Html(self.document(&page, flash_message).into_string())).into_response()
            }
        };
        // The `Refresh` header makes the browser reload every 5 s until the outage is over, even without JavaScript.
        if response.status() == StatusCode::SERVICE_UNAVAILABLE && self.method == Method::GET {
            response.headers_mut().insert(REFRESH, HeaderValue::from_static("5"));
        }
        for (cookie, value) in cookies {
            response.headers_mut().append(SET_COOKIE, cookie.set(&value, &self.request_headers));
        }
        match memory {
            Some(memory) => response.map(|body| Body::new(memory.hold_until_sent(body))),
            None => response,
        }
    }

    fn flash_message(&self) -> Option<Html> {
        if headers::is_live_update(&self.request_headers) {
            return None;
        }
        let (class, text) = Cookie::Flash.read(&self.request_headers)?.split_once('.')?;
        let text = String::from_utf8(URL_SAFE_NO_PAD.decode(text).ok()?).ok()?;
        Some(html! { p.notice.(class) role="status" { (text) } })
    }

    fn document(&self, page: &Page, flash_message: Option<Html>) -> Html {
        html! {
            (DOCTYPE)
            html lang="en" {
                head {
                    meta charset="utf-8";
                    meta name="viewport" content="width=device-width, initial-scale=1";
                    title { (page.title) " · Postrider" }
                    link rel="icon" href="icon.svg";
                    link rel="stylesheet" href="style.css";
                    script src="script.js" defer {}
                }
                body {
                    a.skip href="#main" { "Skip to the content" }
                    header.top {
                        a.brand href="./" { "Postrider" }
                        @if let Some(session) = &self.session {
                            (search_box(session, page))
                            div.menu { (self.navigation(session)) }
                        }
                    }
                    main #main tabindex="-1" {
                        p #outdated .notice.bad role="alert" hidden {}
                        (flash_message.unwrap_or_default())
                        (page.body)
                    }
                    @if self.session.is_some() { (self.footer(page)) }
                }
            }
        }
    }

    fn navigation(&self, session: &Session) -> Html {
        let sign_out = html! {
            span.muted { (session.client) " (" (session.access.scope().as_str()) ")" }
            // Users who are signed in by an authenticating proxy get no button, since the proxy would sign them in
            // again immediately.
            @if !session.is_proxy_user { button { "Sign out" } }
        };
        html! {
            nav aria-label="Pages" {
                @for (text, _, pages) in NAVIGATION.iter().filter(|(_, access, _)| session.access >= *access) {
                    @let is_current = pages.contains(&self.page.as_str());
                    a href=(link(pages[0], &[])) aria-current=[is_current.then_some("page")] { (text) }
                }
            }
            (forms::post(session, "sign-out", &Parameters::default(), sign_out))
        }
    }

    fn footer(&self, page: &Page) -> Html {
        html! {
            footer.heading {
                span {
                    "As of " span #updated data-live { (format::time(self.now)) } ". Times are in " (format::zone()) "."
                }
                span { "Postrider " (version::text()) }
                @if page.is_live {
                    label data-needs-script hidden { input #live type="checkbox" checked; " Update every 5 seconds" }
                }
            }
        }
    }
}

/// Renders the search box. It is outside the live-updated elements, so an update keeps what the user has typed.
fn search_box(session: &Session, page: &Page) -> Html {
    // Hide the box on a 503 page: that page reloads every few seconds, and a search would fail too.
    let is_shown = session.access >= Access::Inspect && page.status != StatusCode::SERVICE_UNAVAILABLE;
    html! {
        @if is_shown {
            form.search action="messages" role="search" {
                input name="search" type="search" value=(page.search) aria-label="Search messages"
                    placeholder="Name, address, subject or ID" autocapitalize="none" spellcheck="false";
                button { "Search" }
            }
        }
    }
}
