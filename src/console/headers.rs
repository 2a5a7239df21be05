//! Security headers, cookies, and the static files. The headers follow OWASP's HTTP Headers Cheat Sheet.

use axum::{
    body::Body,
    response::{IntoResponse as _, Response},
};
use http::{
    HeaderMap, HeaderValue,
    header::{CONTENT_DISPOSITION, CONTENT_SECURITY_POLICY, CONTENT_TYPE, COOKIE, ORIGIN},
};
use percent_encoding::{NON_ALPHANUMERIC, utf8_percent_encode};
use postrider_email::message::safe_filename;
use postrider_primitives::named_enum;

/// Pages load only the console's own files, and nothing inline.
const PAGE_POLICY: &str = "default-src 'none'; style-src 'self'; script-src 'self'; img-src 'self'; \
    connect-src 'self'; frame-src 'self'; form-action 'self'; base-uri 'none'; frame-ancestors 'none'";

/// The email preview is a sandboxed document with an opaque origin, which loads nothing and runs no script. Only the
/// email's own styles and embedded images apply.
pub(crate) const PREVIEW_HEADERS: [(&str, &str); 2] = [
    (
        "content-security-policy",
        "sandbox; default-src 'none'; style-src 'unsafe-inline'; img-src data:; form-action 'none'; base-uri 'none'; \
         frame-ancestors 'self'",
    ),
    ("x-frame-options", "SAMEORIGIN"),
];

/// The content security policy of downloads. If a browser displays one anyway, it has no origin and runs no script.
const FILE_POLICY: &str = "sandbox; default-src 'none'; frame-ancestors 'none'";

const DEFAULT_HEADERS: [(&str, &str); 8] = [
    ("content-security-policy", PAGE_POLICY),
    ("x-frame-options", "DENY"),
    ("x-content-type-options", "nosniff"),
    ("x-dns-prefetch-control", "off"),
    // With `no-referrer`, browsers would post forms with `Origin: null`, and `is_https` could not read the scheme from
    // that header.
    ("referrer-policy", "same-origin"),
    ("cross-origin-resource-policy", "same-origin"),
    ("permissions-policy", "camera=(), geolocation=(), microphone=()"),
    ("cache-control", "no-store"),
];

/// Adds each security header that the response does not set itself.
pub(crate) fn protect(mut response: Response) -> Response {
    for (name, value) in DEFAULT_HEADERS {
        response.headers_mut().entry(name).or_insert(HeaderValue::from_static(value));
    }
    response
}

/// Serves an attachment as a download, never inline. The file name is given in UTF-8 (RFC 6266, section 4.3), with an
/// ASCII fallback for older clients.
pub fn attachment(name: &str, content: impl Into<Body>) -> Response {
    let name = safe_filename(name);
    let ascii = name.replace(|c: char| !c.is_ascii_alphanumeric() && !" .-".contains(c), "_");
    let encoded = utf8_percent_encode(&name, NON_ALPHANUMERIC);
    let disposition = format!("attachment; filename=\"{ascii}\"; filename*=UTF-8''{encoded}");
    let headers = [
        (CONTENT_TYPE, "application/octet-stream"),
        (CONTENT_DISPOSITION, &disposition),
        (CONTENT_SECURITY_POLICY, FILE_POLICY),
    ];
    (headers, content.into()).into_response()
}

/// The static file at that path.
pub(crate) fn asset(path: &str) -> Option<Response> {
    let (content_type, text) = match path {
        "/console/style.css" => {
            ("text/css; charset=utf-8", concat!(include_str!("assets/style.css"), include_str!("assets/charts.css")))
        }
        "/console/script.js" => (
            "text/javascript; charset=utf-8",
            concat!(include_str!("assets/times.js"), include_str!("assets/script.js")),
        ),
        "/console/icon.svg" => ("image/svg+xml", include_str!("assets/icon.svg")),
        _ => return None,
    };
    Some(([(CONTENT_TYPE, content_type)], text).into_response())
}

/// Whether the request is an automatic refresh by the console's script, rather than an action of the user.
pub(crate) fn is_live_update(request: &HeaderMap) -> bool {
    request.contains_key("x-live-update")
}

/// Whether the browser uses HTTPS, possibly terminated at a proxy. The scheme is taken from `Origin`, which browsers
/// send with every POST, or from `X-Forwarded-Proto`.
pub(crate) fn is_https(request: &HeaderMap) -> bool {
    starts_with_https(request, ORIGIN.as_str()) || starts_with_https(request, "x-forwarded-proto")
}

fn starts_with_https(request: &HeaderMap, header: &str) -> bool {
    request.get(header).is_some_and(|value| value.as_bytes().starts_with(b"https"))
}

named_enum! {
    /// A cookie of the console. No cookie sets `Path`, so the browser limits each to the console's directory under any
    /// URL prefix (RFC 6265, section 5.1.4).
    #[derive(Clone, Copy)]
    pub(crate) enum Cookie {
        Session = "postrider-session",
        /// The CSRF token of the sign-in form, which has no session yet.
        SignIn = "postrider-sign-in",
        /// A flash message: the result of an action, shown once on the next page.
        Flash = "postrider-notice",
        /// The name of the browser's time zone. `assets/times.js` sets it.
        Zone = "postrider-zone",
    }
}

impl Cookie {
    /// Reads this cookie's value from a request. The header is split as bytes, since cookies of other applications on
    /// the same host may not be UTF-8.
    pub(crate) fn read(self, request: &HeaderMap) -> Option<&str> {
        let pairs = request.get_all(COOKIE).iter().flat_map(|line| line.as_bytes().split(|&byte| byte == b';'));
        let mut pairs = pairs.filter_map(|pair| str::from_utf8(pair).ok()?.trim().split_once('='));
        pairs.find(|(name, value)| *name == self.as_str() && !value.is_empty()).map(|(_, value)| value)
    }

    /// Builds the `Set-Cookie` header for the response to `request`. An empty value removes the cookie.
    pub(crate) fn set(self, value: &str, request: &HeaderMap) -> HeaderValue {
        let secure = if is_https(request) { "; Secure" } else { "" };
        let age = if value.is_empty() { "; Max-Age=0" } else { "" };
        // With `SameSite=Strict`, the browser would not send the cookie when the user follows a link from another site.
        // A link in a notice (an email or chat message) would then always lead to the sign-in page.
        let header = format!("{}={value}; HttpOnly; SameSite=Lax{secure}{age}", self.as_str());
        HeaderValue::try_from(header).expect("the values of cookies are encoded as ASCII")
    }
}
