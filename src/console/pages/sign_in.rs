//! Signing in and out.

use http::{Method, StatusCode};
use maud::html;

use crate::{
    Console,
    error::PageError,
    format::Severity,
    headers::{self, Cookie},
    layout::{Page, PageReply},
    parameters::{link, safe_return_url},
    request::ParsedRequest,
    session::{MAX_USER_NAME_BYTES, is_from_proxy, random_token},
};

/// Redirects a user without a session to the sign-in form, which returns to the requested page afterwards.
pub(crate) fn redirect(input: &ParsedRequest) -> PageReply {
    match (&input.method, input.page.as_str()) {
        (_, "sign-out") => PageReply::redirect("sign-in"),
        (&Method::POST, _) => {
            PageReply::flash("sign-in", Severity::Warning, "Your session has ended. Nothing was changed.")
        }
        (_, page) => {
            PageReply::redirect(&link("sign-in", &[("next", input.parameters.link(page).trim_start_matches("./"))]))
        }
    }
}

/// Handles the sign-in page: shows the form, or checks the submitted key. A user who comes through an authenticating
/// proxy is signed in without the form.
pub(crate) async fn answer(console: &Console, input: &ParsedRequest) -> Result<PageReply, PageError> {
    let next = PageReply::redirect(&safe_return_url(input.parameters.get("next")));
    let has_key_in_link = console.settings.get().console.allows_key_in_link && input.parameters.has("key");
    if input.method == Method::POST {
        input.check_form_token(Cookie::SignIn.read(&input.headers).ok_or(PageError::CsrfCheckFailed)?)?;
    } else if console.sessions.find(&input.headers).await?.is_some() {
        return Ok(next);
    } else if !(has_key_in_link || is_from_proxy(&input.headers)) {
        return Ok(form(console, input, StatusCode::OK));
    }
    Ok(match console.sessions.begin(&input.headers, input.parameters.get("key")).await? {
        Some(session) => next.with_cookie(Cookie::Session, session.cookie),
        None if is_from_proxy(&input.headers) => proxy_refusal(),
        None => form(console, input, StatusCode::FORBIDDEN),
    })
}

/// Ends the session. The cookie is removed even if the database cannot record that.
pub(crate) async fn sign_out(console: &Console, input: &ParsedRequest) -> Result<PageReply, PageError> {
    let Some(session) = console.sessions.verify(&input.headers) else { return Ok(PageReply::redirect("sign-in")) };
    input.check_form_token(&session.form_token())?;
    let (severity, text) = match console.sessions.end(&session).await {
        Ok(()) => (Severity::Good, "You are signed out."),
        Err(_) => (Severity::Warning, "This browser is signed out, but the database could not record that."),
    };
    Ok(PageReply::flash("sign-in", severity, text).with_cookie(Cookie::Session, String::new()))
}

fn proxy_refusal() -> PageReply {
    let body = html! {
        p.notice.bad role="alert" { "The proxy could not sign you in." }
        p {
            "Its key must belong to a client that has " code { "user_header" } " and a scope for the console. "
            "It must send that header once, with a name of at most " (MAX_USER_NAME_BYTES) " bytes."
        }
    };
    Page::dialog("Sign in", body).with_status(StatusCode::FORBIDDEN).into()
}

fn form(console: &Console, input: &ParsedRequest, status: StatusCode) -> PageReply {
    // Reuse the CSRF token from the cookie, so that sign-in forms in other tabs stay valid.
    let token = Cookie::SignIn.read(&input.headers).filter(|token| token.is_ascii());
    let token = token.map_or_else(random_token, str::to_owned);
    // Browsers send `Sec-Fetch-Site` only over HTTPS or to localhost. So if that header is present, others in the
    // network cannot read the key.
    let is_protected = input.headers.contains_key("sec-fetch-site") || headers::is_https(&input.headers);
    let body = html! {
        @if !console.sessions.has_keys() {
            p.notice.warning {
                "No key can sign in yet. Create one with " code { "postrider key" } ". "
                "Add it to a client with the scope " code { "operate" }
                " or, if the settings have no clients, to " code { "console.keys" } "."
            }
        } @else if status != StatusCode::OK {
            p.notice.bad role="alert" { "The key is unknown, or its client may not use the console." }
        }
        @if let Some(key) = &console.settings.get().console.public_key {
            @let url = link("sign-in", &[("key", key.as_str()), ("next", input.parameters.get("next"))]);
            p { a.button.primary href=(url) { "Continue without a key" } }
        } @else if !is_protected {
            p.notice.warning { "This connection is not encrypted. Others in the network can read the key." }
        }
        form.stack method="post" action="sign-in" {
            input type="hidden" name="token" value=(token);
            input type="hidden" name="next" value=(input.parameters.get("next"));
            div.field {
                label for="key" { "API key" }
                input #key name="key" type="password" autocomplete="current-password" required autofocus;
            }
            @if console.settings.get().console.allows_key_in_link {
                p.muted { "Or open the link that " code { "postrider dev" } " has printed." }
            } @else {
                p.muted { "Use the key of a client with the scope operate, support, inspect or monitor." }
            }
            div.buttons { button.primary { "Sign in" } }
        }
    };
    PageReply::from(Page::dialog("Sign in", body).with_status(status)).with_cookie(Cookie::SignIn, token)
}
