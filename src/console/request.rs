//! Reads a request, and gives pages what they need: its parameters, the session and the operator API.

use std::{sync::Arc, time::Duration};

use axum::{body::to_bytes, extract::Request};
use http::{HeaderMap, Method};
use subtle::ConstantTimeEq as _;
use time::OffsetDateTime;
use tokio::time::timeout;
use url::form_urlencoded;

use super::{
    Console, ProcessState,
    error::PageError,
    session::{Access, Session},
};
use crate::{
    api::{CLIENT_ID, OperatorApi},
    message::MessageId,
    outbox::{AuditSource, Outbox},
};

/// The largest form or query: enough for the 1,000 message IDs that one call takes.
const FORM_BYTES: usize = 48 * 1024;

const FORM_TIMEOUT: Duration = Duration::from_secs(10);

/// A request that has been read.
pub(super) struct Input {
    pub method: Method,
    /// The path after `/console/`.
    pub page: String,
    /// The form of a POST, else the query.
    pub parameters: Parameters,
    pub headers: HeaderMap,
}

impl Input {
    pub async fn read(request: Request) -> Result<Self, PageError> {
        let page = page_name(&request).to_owned();
        let (head, body) = request.into_parts();
        let parameters = match head.method {
            Method::GET | Method::HEAD => Parameters::parse(head.uri.query().unwrap_or_default().as_bytes())?,
            Method::POST => match timeout(FORM_TIMEOUT, to_bytes(body, FORM_BYTES)).await {
                Ok(Ok(form)) => Parameters::parse(&form)?,
                _ => return Err(PageError::invalid("form", format!("is incomplete or over {FORM_BYTES} bytes"))),
            },
            _ => return Err(PageError::MethodNotAllowed),
        };
        Ok(Self { method: head.method, page, parameters, headers: head.headers })
    }

    /// Protects against cross-site request forgery: by the token, and by what the browser says about the form's origin.
    pub fn check_form_token(&self, expected: &str) -> Result<(), PageError> {
        let is_own = self.headers.get("sec-fetch-site").is_none_or(|site| site == "same-origin" || site == "none");
        let matches: bool = self.parameters.get("token").as_bytes().ct_eq(expected.as_bytes()).into();
        if is_own && matches { Ok(()) } else { Err(PageError::ForeignForm) }
    }
}

pub(super) fn page_name(request: &Request) -> &str {
    request.uri().path().strip_prefix("/console/").unwrap_or_default()
}

/// The names and values of a query or form. An empty value counts as not given. No `Debug`: they may hold a key.
#[derive(Clone, Default)]
pub(super) struct Parameters(Vec<(String, String)>);

impl Parameters {
    /// Removes white space and a byte-order mark around values, which come with pasted text.
    pub fn parse(encoded: &[u8]) -> Result<Self, PageError> {
        form_urlencoded::parse(encoded).try_fold(Self::default(), |parameters, (name, value)| {
            if value.contains('\0') {
                return Err(PageError::invalid(&name, "contains a null character"));
            }
            Ok(parameters.with(&name, value.trim_matches(|c: char| c.is_whitespace() || c == '\u{feff}')))
        })
    }

    pub fn of(pairs: &[(&str, &str)]) -> Self {
        pairs.iter().fold(Self::default(), |parameters, (name, value)| parameters.with(name, value))
    }

    /// The first value of that name; empty if there is none.
    pub fn get(&self, name: &str) -> &str {
        self.all(name).next().unwrap_or_default()
    }

    pub fn has(&self, name: &str) -> bool {
        !self.get(name).is_empty()
    }

    pub fn all<'a>(&'a self, wanted: &str) -> impl Iterator<Item = &'a str> {
        self.pairs().filter(move |(name, _)| *name == wanted).map(|(_, value)| value)
    }

    pub fn pairs(&self) -> impl Iterator<Item = (&str, &str)> {
        self.0.iter().map(|(name, value)| (name.as_str(), value.as_str()))
    }

    /// The one of `values` that the parameter names, in upper or lower case; `None` if it is not given.
    pub fn choice<T: Copy>(
        &self,
        name: &str,
        values: &[T],
        word: fn(T) -> &'static str,
    ) -> Result<Option<T>, PageError> {
        self.all(name).next().map(|given| choose(name, given, values, word)).transpose()
    }

    pub fn message_ids(&self, name: &str) -> Result<Vec<MessageId>, PageError> {
        let read = |text: &str| text.parse().map_err(|error| PageError::invalid(name, format!("is {error}")));
        self.all(name).map(read).collect()
    }

    pub fn with(mut self, name: &str, value: &str) -> Self {
        if !value.is_empty() {
            self.0.push((name.to_owned(), value.to_owned()));
        }
        self
    }

    pub fn without(&self, names: &[&str]) -> Self {
        Self(self.0.iter().filter(|(name, _)| !names.contains(&name.as_str())).cloned().collect())
    }

    /// The relative URL of a page with these parameters.
    pub fn link(&self, page: &str) -> String {
        let page = if page.is_empty() { "./" } else { page };
        let query = form_urlencoded::Serializer::new(String::new()).extend_pairs(&self.0).finish();
        if query.is_empty() { page.to_owned() } else { format!("{page}?{query}") }
    }
}

/// The one of `values` whose word is `given`, in upper or lower case.
pub(super) fn choose<T: Copy>(
    name: &str,
    given: &str,
    values: &[T],
    word: fn(T) -> &'static str,
) -> Result<T, PageError> {
    values.iter().copied().find(|&value| word(value).eq_ignore_ascii_case(given)).ok_or_else(|| {
        let known: Vec<&str> = values.iter().copied().map(word).collect();
        PageError::invalid(name, format!("is not one of {}", known.join(", ")))
    })
}

/// The relative URL of a page.
pub(super) fn link(page: &str, pairs: &[(&str, &str)]) -> String {
    Parameters::of(pairs).link(page)
}

/// The relative URL if it stays in the console, else the overview.
pub(super) fn own_page(url: &str) -> String {
    let (page, query) = url.split_once('?').unwrap_or((url, ""));
    match Parameters::parse(query.as_bytes()) {
        Ok(parameters) if page.chars().all(|c| c.is_ascii_lowercase() || c == '-') => parameters.link(page),
        _ => link("", &[]),
    }
}

/// A request of somebody who is signed in.
pub(super) struct PageContext {
    pub console: Arc<Console>,
    pub input: Input,
    pub session: Session,
    pub process: ProcessState,
    /// By the database's clock.
    pub now: OffsetDateTime,
}

impl PageContext {
    pub fn parameters(&self) -> &Parameters {
        &self.input.parameters
    }

    pub fn may(&self, access: Access) -> bool {
        self.session.access >= access
    }

    pub fn require(&self, access: Access) -> Result<&Self, PageError> {
        if self.may(access) { Ok(self) } else { Err(PageError::ScopeMissing(access)) }
    }

    /// An address, content, or a provider's text, which may quote either. The scope `monitor` does not see it.
    pub fn private<'a>(&self, text: &'a str) -> &'a str {
        if self.may(Access::Inspect) || text.is_empty() { text } else { "(hidden)" }
    }

    /// A text that should hold no address, but comes from a caller or a provider. It is private if it may hold one.
    pub fn without_address<'a>(&self, text: &'a str) -> &'a str {
        if text.contains('@') { self.private(text) } else { text }
    }

    /// For reading what the operator API does not have.
    pub fn outbox(&self) -> &Outbox {
        self.console.outbox()
    }

    /// It checks no scope: the routes in `mod.rs` do.
    pub fn operator(&self) -> &OperatorApi {
        &self.console.operator
    }

    /// A request to the operator API, in the name of the client that is signed in.
    pub fn call<T>(&self, message: T) -> tonic::Request<T> {
        let mut request = tonic::Request::new(message);
        let client = self.session.client.as_str().parse().expect("the settings only allow names that are valid here");
        request.metadata_mut().insert(CLIENT_ID, client);
        request.extensions_mut().insert(AuditSource::Console);
        request
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_url_from_a_request_leads_only_to_pages_of_the_console() {
        assert_eq!(own_page("messages?status=FAILED&tag=a\r\nb"), "messages?status=FAILED&tag=a%0D%0Ab");
        assert_eq!(own_page("?hours=6"), "./?hours=6");
        for other in ["", "//a.example", "https://a.example", "\\\\a.example", "../metrics", "javascript:x", "%2e%2e"] {
            assert_eq!(own_page(other), "./", "{other}");
        }
    }
}
