//! The adapter of kind `graph`: `sendMail` of Microsoft Graph, with raw MIME
//! (<https://learn.microsoft.com/graph/api/user-sendmail>).
//!
//! Exchange takes the recipients from the headers, so there is no separate envelope, and a MIME email is never sent as
//! its original: it is converted and rendered again. The response has no ID for the message.

mod refusal;

use std::sync::Arc;

use base64::{Engine, prelude::BASE64_URL_SAFE_NO_PAD};
use futures_util::future::BoxFuture;
use http::header::{CONTENT_TYPE, HeaderValue};
use postrider_config::{ApiProvider, GraphAccount, OAuth};
use postrider_email::{
    delivery::{OutcomeClass, ProviderName},
    message::mime,
};
use postrider_net::{
    credentials::{CredentialCache, CredentialError, oauth::TokenServer},
    outbound::{
        ApiResponse, Request, SettingsError,
        body::{Piece, RequestBody},
        parse_url,
    },
};
use secrecy::{ExposeSecret, SecretString};
use serde_json::Value;
use url::{Url, form_urlencoded};

use self::refusal::{GraphError, MailboxAccess, TOKEN_ACCEPTED};
use super::{
    Capabilities, Encoding, SendRequest,
    check::CheckFinding,
    http_api::{Api, Classification, RequestContext, UnsupportedMessage, fields},
};

const GLOBAL_CLOUD_URL: &str = "https://graph.microsoft.com";

/// The mailbox that a check uses if the settings name none. It exists in no tenant (RFC 2606, section 2).
const PLACEHOLDER_MAILBOX: &str = "check@postrider.invalid";

/// With more content than this, a request may exceed 4 MiB, which Graph has refused with 200
/// (<https://github.com/microsoftgraph/microsoft-graph-docs-contrib/issues/3079>).
const LARGE_EMAIL_BYTES: u64 = 2200 * 1024;

/// An application in a Microsoft 365 tenant.
pub(super) struct Graph {
    url: Url,
    /// The mailbox that sends all emails; `None` to use each sender's own mailbox.
    mailbox: Option<String>,
    tokens: Arc<CredentialCache<TokenServer>>,
}

impl Graph {
    pub(super) fn new(
        name: &ProviderName,
        settings: &ApiProvider,
        account: &GraphAccount,
    ) -> Result<Self, SettingsError> {
        let url = parse_url(settings.url.as_deref().unwrap_or(GLOBAL_CLOUD_URL))?;
        // Each of Microsoft's national clouds has its own tokens, so the scope is derived from the URL. `.default` asks
        // for the permissions that were granted.
        let scope =
            account.oauth.scope.clone().or_else(|| Some(format!("{}/.default", url.origin().ascii_serialization())));
        let server = TokenServer::new(&OAuth { scope, ..(*account.oauth).clone() }, settings.into())
            .map_err(|error| SettingsError::new("oauth", error))?
            .ok_or_else(|| SettingsError::new("oauth.token_url", "is missing"))?;
        Ok(Self { url, mailbox: account.mailbox.clone(), tokens: CredentialCache::new(name.clone(), server) })
    }

    fn send_mail_request(&self, mailbox: &str, body: Piece) -> Request {
        // Punctuation other than `@*-._` is escaped, since some of it has a meaning in OData paths.
        let escaped: String = form_urlencoded::byte_serialize(mailbox.as_bytes()).collect();
        let escaped = escaped.replace('+', "%20").replace("%40", "@");
        let mut url = self.url.clone();
        let base = self.url.path().trim_end_matches('/').trim_end_matches("/v1.0");
        url.set_path(&format!("{base}/v1.0/users/{escaped}/sendMail"));
        Request::post(url, fields::json_headers(None), RequestBody::new(vec![body]))
    }

    fn access(&self) -> MailboxAccess {
        MailboxAccess {
            has_one_mailbox: self.mailbox.is_some(),
            token_may_send: self.tokens.current().and_then(|token| grants_mail_send(&token)),
        }
    }
}

impl Api for Graph {
    fn capabilities(&self) -> Capabilities {
        Capabilities {
            // The most that a tenant can allow. Below that, Graph decides: reports of its limit differ.
            max_bytes: Some(150 * 1024 * 1024),
            encoding: Encoding::Mime,
            // The default recipient limit of a mailbox.
            max_recipients: Some(500),
            separate_envelope: false,
            smtputf8: false,
            ..Capabilities::unlimited()
        }
    }

    fn request(&self, context: &RequestContext<'_>, request: &SendRequest) -> Result<Request, UnsupportedMessage> {
        let content = mime::render_for(&request.message, &request.recipients)?;
        let size = content.len() as u64;
        let mut http_request =
            self.send_mail_request(self.mailbox.as_deref().unwrap_or(context.sender), Piece::Base64(content.into()));
        http_request.headers.insert(CONTENT_TYPE, HeaderValue::from_static("text/plain"));
        Ok(Request { size, ..http_request })
    }

    fn authorize(&self, request: Request) -> BoxFuture<'_, Result<Request, CredentialError>> {
        Box::pin(self.tokens.authorize(request))
    }

    fn forget_credentials(&self) {
        self.tokens.forget_current();
    }

    /// A token can be revoked before it expires.
    fn prepare_retry(&self, response: &ApiResponse) -> bool {
        let is_token_refused = response.status == 401;
        if is_token_refused {
            self.forget_credentials();
        }
        is_token_refused
    }

    fn classify(&self, context: &RequestContext<'_>, response: &ApiResponse) -> Option<Classification> {
        let is_large = context.message.is_some_and(|message| message.email.content_bytes() > LARGE_EMAIL_BYTES);
        match response.status {
            // Only 202 is an acceptance. Users have reported 200 for emails that were too large and not sent.
            200 if is_large => {
                Some(Classification::declined_for_this_email().with_text(None, "the email is too large"))
            }
            200 => Some(Classification::new(OutcomeClass::OutcomeUnknown)),
            _ => Some(GraphError::read(response)?.classify(context, response, self.access())),
        }
    }

    /// Sends an email without recipients, which Graph refuses after it has checked the token, the mailbox and the
    /// permission. A read request would not work for an application that may only send.
    fn check_request(&self) -> Request {
        let email = r#"{"message":{"subject":"Postrider check"},"saveToSentItems":false}"#;
        self.send_mail_request(self.mailbox.as_deref().unwrap_or(PLACEHOLDER_MAILBOX), Piece::Plain(email.into()))
    }

    /// A check asks for a fresh token, because a cached one would not show whether the client secret is still valid.
    fn renew_credentials(&self) -> Option<BoxFuture<'_, Result<(), CredentialError>>> {
        Some(Box::pin(self.tokens.renew_now()))
    }

    fn classify_check(&self, response: &ApiResponse, default_finding: CheckFinding) -> CheckFinding {
        match GraphError::read(response) {
            Some(refusal) => refusal.check_finding(response.status, self.access()).unwrap_or(default_finding),
            None if response.status == 200 && response.json().is_some() => CheckFinding::passed(TOKEN_ACCEPTED),
            None => default_finding,
        }
    }
}

/// Whether a token lists the permission `Mail.Send`, for the application (`roles`) or for a user (`scp`). Microsoft
/// does not promise that clients can read its tokens: `None` if this one is not a JWT.
fn grants_mail_send(token: &SecretString) -> Option<bool> {
    let claims = BASE64_URL_SAFE_NO_PAD.decode(token.expose_secret().split('.').nth(1)?).ok()?;
    let claims = serde_json::from_slice(&claims).ok().filter(Value::is_object)?;
    let roles = claims["roles"].as_array().into_iter().flatten().filter_map(Value::as_str);
    let mut permissions = roles.chain(claims["scp"].as_str().unwrap_or_default().split(' '));
    Some(permissions.any(|name| matches!(name, "Mail.Send" | "Mail.Send.Shared")))
}
