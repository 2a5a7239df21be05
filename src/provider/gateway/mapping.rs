//! A user's jq functions that translate between the contract (`deploy/gateway/openapi.yaml`) and another HTTP API.
//!
//! Nothing that a function returns is trusted. The text of a mistake may quote the email, so it is never logged.

use http::header::{AUTHORIZATION, HeaderMap, HeaderName, HeaderValue};
use postrider_config as config;
use postrider_email::message::MessageId;
use postrider_net::outbound::{ApiResponse, SettingsError, response::json_value};
use postrider_primitives::{
    jq::{CallError, Function, Program},
    rfc3339,
};
use secrecy::{ExposeSecret, SecretString};
use serde_json::{Value, json};
use time::OffsetDateTime;
use url::Url;

use super::mapped_request::{Expected, MappedRequest, Mistake, mistake};
use crate::check::without_secrets;

/// A reserved domain (RFC 2606).
pub(super) const DOMAIN: &str = "postrider.invalid";

/// The headers that say where a request goes and where it ends.
const RESERVED_HEADERS: [&str; 7] =
    ["host", "content-length", "transfer-encoding", "connection", "upgrade", "expect", "accept-encoding"];

/// A compiled mapping. A provider without one has no functions.
#[derive(Default)]
pub(super) struct Mapping {
    pub(super) request: Option<Function>,
    pub(super) response: Option<Function>,
    pub(super) check: Option<Function>,
    pub(super) events: Option<Function>,
    /// A copy of `events` that finds the line of a failure.
    pub(super) events_locator: Option<Function>,
    token: Option<SecretString>,
    /// Whether the mapping puts the token into its requests, so that it is not sent as a bearer token.
    pub(super) places_token: bool,
    /// Whether it uses `$token`, although the provider has none.
    pub(super) lacks_token: bool,
}

impl Mapping {
    pub(super) fn new(settings: &config::HttpProvider) -> Result<Self, SettingsError> {
        Self::compile(settings.mapping.as_ref(), settings.token.as_ref())
    }

    pub(super) fn compile(source: Option<&SecretString>, token: Option<&SecretString>) -> Result<Self, SettingsError> {
        let Some(source) = source else { return Ok(Self::default()) };
        let invalid = |error| SettingsError::new("mapping", error);
        let program = Program::parse(source.expose_secret()).map_err(invalid)?;
        let request = program.function("request").map_err(invalid)?;
        Ok(Self {
            places_token: request.is_some() && program.uses_token(),
            lacks_token: token.is_none() && program.uses_token(),
            request,
            response: program.function("response").map_err(invalid)?,
            check: program.function("check").map_err(invalid)?,
            events: program.function("events").map_err(invalid)?,
            events_locator: program.locator("events").map_err(invalid)?,
            token: token.cloned(),
        })
    }

    /// Translates the contract's request. Fails if the result would not reach each recipient with each attachment.
    pub(super) fn map_email(&self, function: &Function, url: &Url, email: Value) -> Result<MappedRequest, Mistake> {
        let expected = Expected::of(&email);
        let mapped = self.map_request(function, url, email)?;
        expected.verify(&mapped, |marked| self.map_request(function, url, marked))?;
        Ok(mapped)
    }

    pub(super) fn map_request(&self, function: &Function, url: &Url, input: Value) -> Result<MappedRequest, Mistake> {
        let shape = || mistake("must give an object with no other keys than body, headers and path");
        let Some(Value::Object(mut result)) = self.single_result(function, input)? else { return Err(shape()) };
        let mut take = |key: &str| result.remove(key).filter(|value| !value.is_null());
        let (body, headers, path) = (take("body"), take("headers"), take("path"));
        if !result.is_empty() {
            return Err(shape());
        }
        let url = path.map_or_else(|| Ok(url.clone()), |path| with_path(url, &path))?;
        Ok(MappedRequest { url, headers: self.headers(headers.unwrap_or_else(|| json!({})))?, body })
    }

    /// Translates a response into the contract's; `None` if the function gives nothing.
    pub(super) fn map_response(
        &self,
        function: &Function,
        response: &ApiResponse,
        request: Value,
    ) -> Result<Option<Value>, Mistake> {
        let text = String::from_utf8_lossy(response.bytes());
        let body = json_value(response.bytes()).or_else(|| (!text.trim().is_empty()).then(|| text.into()));
        let header = |(name, value): (&HeaderName, &HeaderValue)| {
            (name.to_string(), Value::from(String::from_utf8_lossy(value.as_bytes())))
        };
        let headers: Value = response.headers.iter().map(header).collect();
        let input = json!({"status": response.status, "headers": headers, "body": body, "request": request});
        match self.single_result(function, input)? {
            Some(result) if !result.is_object() => Err(mistake("must give an object")),
            result => Ok(result),
        }
    }

    /// All results of a function.
    pub(super) fn call(&self, function: &Function, input: Value) -> Result<Vec<Value>, CallError> {
        function.call(input, self.token.as_ref().map(ExposeSecret::expose_secret))
    }

    /// Describes a mistake for the history of an email.
    pub(super) fn describe(&self, function: &Function, mistake: &Mistake, is_sensitive: bool) -> String {
        let location = format!("the mapping's `{}` (line {})", function.name, function.line);
        match mistake {
            Mistake::Call(CallError::Raised(_) | CallError::Failed(_)) if is_sensitive => {
                format!("{location} failed; its error is not kept for a sensitive email")
            }
            // An error may quote a whole body, of which a history keeps only the start.
            _ => self.without_token(&format!("{location} {:.1000}", mistake.to_string())),
        }
    }

    pub(super) fn without_token(&self, text: &str) -> String {
        without_secrets(text, self.token.as_ref().map(|token| token.expose_secret().to_owned()).as_slice())
    }

    fn single_result(&self, function: &Function, input: Value) -> Result<Option<Value>, Mistake> {
        let mut results = self.call(function, input)?;
        if results.len() > 1 {
            return Err(mistake("gives several results; put a list into [ ]"));
        }
        Ok(results.pop().filter(|result| !result.is_null()))
    }

    fn headers(&self, headers: Value) -> Result<HeaderMap, Mistake> {
        let Value::Object(fields) = headers else { return Err(mistake("must give its headers as an object")) };
        let mut headers = HeaderMap::new();
        for (name, value) in fields {
            let name = HeaderName::try_from(name).map_err(|_| mistake("gives a header with an invalid name"))?;
            if RESERVED_HEADERS.contains(&name.as_str()) {
                return Err(mistake(format!("may not set the header {name}")));
            }
            let text = match value {
                Value::Null => continue,
                Value::String(text) => text,
                other => other.to_string(),
            };
            let invalid = |_| mistake("gives a header with a line break or another control character");
            let mut value = HeaderValue::from_bytes(text.as_bytes()).map_err(invalid)?;
            let has_token = self.token.as_ref().is_some_and(|token| text.contains(token.expose_secret()));
            value.set_sensitive(has_token || name == AUTHORIZATION);
            headers.insert(name, value);
        }
        Ok(headers)
    }
}

/// The contract's request with every field that an email must have, but no recipient. Checks and samples build on it.
pub(super) fn email_without_recipients() -> Value {
    let now = OffsetDateTime::now_utc();
    let id = MessageId::new_at(now).to_string();
    json!({
        "message_id": id,
        "internet_message_id": format!("<{id}@{DOMAIN}>"),
        "date": rfc3339::seconds(now).unwrap_or_default(),
        "recipients": [],
        "from": {"address": format!("check@{DOMAIN}")},
        "to": [], "cc": [], "bcc": [], "reply_to": [],
        "subject": "Check by Postrider",
        "text": "This is not an email.",
        "headers": [], "tags": [], "metadata": {}, "attachments": [],
    })
}

/// Resolves a path against the provider's URL, as a browser resolves a link.
fn with_path(url: &Url, path: &Value) -> Result<Url, Mistake> {
    let joined = path.as_str().and_then(|path| url.join(path).ok());
    let stays = |joined: &Url| {
        joined.scheme() == url.scheme()
            && joined.origin() == url.origin()
            && joined.username().is_empty()
            && joined.password().is_none()
    };
    joined.filter(stays).ok_or_else(|| mistake("must give a path on the host of `url`"))
}
