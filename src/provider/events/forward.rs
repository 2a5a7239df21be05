//! Takes a bounce email that a mail server has received, and posts it to the delivery event listener of a running
//! Postrider ("the service").

use std::time::Duration;

use http::{HeaderMap, HeaderValue};
use postrider_config::Pem;
use postrider_net::outbound::{
    Client, ClientOptions, Request, SettingsError,
    body::{Piece, RequestBody},
};
use postrider_primitives::webhook_secret::WebhookSecret;
use time::OffsetDateTime;
use tokio::time::Instant;
use url::Url;

use super::report_email::{EMAIL_TYPE, MAX_EMAIL_BYTES};

const CONNECT_TIMEOUT: Duration = Duration::from_secs(10);
const TIMEOUT: Duration = Duration::from_secs(60);

/// A client for the events endpoint of an SMTP provider.
pub struct BounceForwarder {
    client: Client,
    url: Url,
    secret: WebhookSecret,
}

/// Why a bounce could not be posted to the service.
#[derive(Debug, thiserror::Error)]
#[error("{0}")]
pub struct ForwardError(String);

impl BounceForwarder {
    /// How many bytes of an email the service reads.
    pub const MAX_EMAIL_BYTES: usize = MAX_EMAIL_BYTES;

    /// Reads the trusted certificates; opens no connection.
    pub fn new(url: Url, secret: WebhookSecret, ca_file: Option<&Pem>) -> Result<Self, SettingsError> {
        let client = Client::new(&ClientOptions {
            connect_timeout: CONNECT_TIMEOUT,
            timeout: TIMEOUT,
            ca_file,
            identity: None,
            proxy: None,
        })?;
        Ok(Self { client, url, secret })
    }

    /// Posts the email, and returns how many of its events the service accepted.
    pub async fn forward(&self, email: Vec<u8>) -> Result<u64, ForwardError> {
        let headers = self.headers(&email);
        let request = Request::post(self.url.clone(), headers, RequestBody::new(vec![Piece::Plain(email.into())]));
        let response = self.client.exchange(request, Instant::now() + TIMEOUT).await.map_err(|failure| {
            let cause = failure.signal().1.map(|cause| format!(": {cause}")).unwrap_or_default();
            ForwardError(format!("the service cannot be reached{cause}"))
        })?;

        let answer = response.json().unwrap_or_default();
        if response.status == 200
            && let Some(accepted) = answer["accepted"].as_u64()
        {
            return Ok(accepted);
        }
        let error = answer["error"].as_str().unwrap_or("not an answer of the listener on events.listen");
        Err(ForwardError(format!("HTTP status {}: {error}", response.status)))
    }

    fn headers(&self, email: &[u8]) -> HeaderMap {
        let id = format!("bounce_{:032x}", rand::random::<u128>());
        let now = OffsetDateTime::now_utc().unix_timestamp();
        let mut headers = HeaderMap::new();
        for (name, value) in [
            ("content-type", EMAIL_TYPE.to_owned()),
            ("webhook-signature", self.secret.sign(&id, now, email)),
            ("webhook-timestamp", now.to_string()),
            ("webhook-id", id),
        ] {
            headers.insert(name, HeaderValue::try_from(value).expect("the values are printable ASCII"));
        }
        headers
    }
}
