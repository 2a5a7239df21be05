//! Delivery events of the test providers. The recipient's address decides which events are reported: `bounce@…`
//! bounces, for example. Events are posted as a provider of the kind `http` posts them, with a Standard Webhooks
//! signature.

use std::{net::SocketAddr, sync::Arc, time::Duration};

use base64::{Engine as _, engine::general_purpose::STANDARD};
use bytes::Bytes;
use postrider_primitives::{backoff::doubled, boxed, rfc3339, webhook_secret::WebhookSecret};
use rustls::{ClientConfig, RootCertStore};
use serde_json::{Value, json};
use time::OffsetDateTime;
use tokio::{sync::mpsc, time::sleep};
use tokio_util::task::AbortOnDropHandle;
use uuid::Uuid;

use super::{SandboxError, inbox::Mail};

/// The capacity of the event queue. Events that do not fit are dropped.
const QUEUE_CAPACITY: usize = 20_000;

const MAX_EVENTS_PER_REQUEST: usize = 500;

/// The delay after a request, during which events accumulate for the next batch.
const BATCH_DELAY: Duration = Duration::from_millis(100);

const REQUEST_TIMEOUT: Duration = Duration::from_secs(60);

/// How many times a failed request is retried. The backoff doubles each time, so all retries take about 100 seconds.
const RETRIES: u32 = 10;
const FIRST_RETRY_DELAY: Duration = Duration::from_millis(100);

/// A random signing secret, as it is written in the settings.
pub fn random_secret() -> String {
    format!("whsec_{}", STANDARD.encode(rand::random::<[u8; 32]>()))
}

/// An HTTP client for calling Postrider on this machine, without TLS. It uses no proxy and follows no redirect.
pub(super) fn local_client() -> Result<reqwest::Client, SandboxError> {
    // No TLS is used, but the client cannot be built without settings for it.
    let tls = ClientConfig::builder_with_provider(Arc::new(postrider_config::crypto_provider()))
        .with_safe_default_protocol_versions()
        .map_err(events_error)?
        .with_root_certificates(RootCertStore::empty())
        .with_no_client_auth();
    let client = reqwest::Client::builder().tls_backend_preconfigured(tls).no_proxy().timeout(REQUEST_TIMEOUT);
    client.redirect(reqwest::redirect::Policy::none()).build().map_err(events_error)
}

/// Where a provider posts its events, and the secret that it signs them with.
#[derive(Clone)]
pub struct EventEndpoint {
    client: reqwest::Client,
    url: String,
    secret: Arc<WebhookSecret>,
}

impl EventEndpoint {
    /// The endpoint of this provider at Postrider's event listener. The secret has the form `whsec_…`.
    pub fn new(listener: SocketAddr, provider: &str, secret: &str) -> Result<Self, SandboxError> {
        let secret = Arc::new(WebhookSecret::parse(secret).map_err(events_error)?);
        Ok(Self { client: local_client()?, url: format!("http://{listener}/events/{provider}"), secret })
    }

    /// Posts a JSON body, and retries with exponential backoff until it succeeds or the retries are used up.
    #[boxed]
    pub async fn post(&self, body: Bytes) -> Result<(), SandboxError> {
        let id = Uuid::now_v7().to_string();
        for retry in 0..RETRIES {
            if self.post_once(&id, body.clone()).await.is_ok() {
                return Ok(());
            }
            sleep(doubled(FIRST_RETRY_DELAY, retry)).await;
        }
        self.post_once(&id, body).await.map_err(events_error)
    }

    async fn post_once(&self, id: &str, body: Bytes) -> reqwest::Result<()> {
        let timestamp = OffsetDateTime::now_utc().unix_timestamp();
        let request = self
            .client
            .post(&self.url)
            .header("content-type", "application/json")
            .header("webhook-id", id)
            .header("webhook-timestamp", timestamp)
            .header("webhook-signature", self.secret.sign(id, timestamp, &body));
        request.body(body).send().await?.error_for_status().map(drop)
    }
}

fn events_error(reason: impl ToString) -> SandboxError {
    SandboxError::Events(reason.to_string())
}

/// Posts the events of one provider in the background, until it is dropped.
pub(super) struct EventReporter {
    queue: mpsc::Sender<Value>,
    _posting: AbortOnDropHandle<()>,
}

impl EventReporter {
    pub(super) fn start(endpoint: EventEndpoint) -> Self {
        let (queue, events) = mpsc::channel(QUEUE_CAPACITY);
        Self { queue, _posting: AbortOnDropHandle::new(tokio::spawn(post_all(endpoint, events))) }
    }

    /// Queues the events for each recipient. A duplicate email gets the same event IDs as the original.
    pub(super) fn report(&self, mail: &Mail) {
        for recipient in &mail.recipients {
            self.enqueue(mail.id(), recipient, events_for_address(recipient));
        }
    }

    /// Reports that the server of these recipients has blocked the provider's IP address.
    pub(super) fn report_blocked(&self, message_id: &str, recipients: &[String]) {
        for recipient in recipients {
            let event = bounce("BLOCKED", "550 5.7.606", "access denied, banned sending IP [192.0.2.1]");
            self.enqueue(message_id, recipient, vec![event]);
        }
    }

    fn enqueue(&self, message_id: &str, recipient: &str, events: Vec<Value>) {
        for (index, mut event) in events.into_iter().enumerate() {
            event["id"] = format!("{message_id}/{recipient}/{index}").into();
            event["message_id"] = message_id.into();
            event["recipient"] = recipient.into();
            event["occurred_at"] = rfc3339::exact(OffsetDateTime::now_utc()).ok().into();
            // A full queue must not delay emails.
            drop(self.queue.try_send(event));
        }
    }
}

async fn post_all(endpoint: EventEndpoint, mut queue: mpsc::Receiver<Value>) {
    let mut events = Vec::new();
    while queue.recv_many(&mut events, MAX_EVENTS_PER_REQUEST).await > 0 {
        if let Err(error) = endpoint.post(json!({ "events": events }).to_string().into()).await {
            tracing::warn!(%error, events = events.len(), "a test provider dropped delivery events");
        }
        events.clear();
        if queue.is_empty() {
            sleep(BATCH_DELAY).await;
        }
    }
}

/// Returns the events to report for an email to this address. The part before `@` or `+` selects them.
fn events_for_address(address: &str) -> Vec<Value> {
    let delivered = json!({ "kind": "DELIVERED", "code": "250 2.0.0" });
    match address.split(['@', '+']).next().unwrap_or_default().to_ascii_lowercase().as_str() {
        "bounce" => vec![bounce("NO_SUCH_ADDRESS", "550 5.1.1", "no such mailbox")],
        "full" => vec![bounce("MAILBOX_FULL", "452 4.2.2", "the mailbox is full")],
        // This reply blames neither the IP address, authentication nor the account, so an application that tests this
        // bounce does not get the provider demoted.
        "blocked" => vec![bounce("BLOCKED", "554 5.7.1", "the recipient has blocked this sender")],
        "complaint" => vec![delivered, json!({ "kind": "COMPLAINED" })],
        "delay" => vec![json!({ "kind": "DELAYED", "code": "451 4.7.1", "detail": "greylisted, try again later" })],
        _ => vec![delivered],
    }
}

fn bounce(reason: &str, code: &str, detail: &str) -> Value {
    let permanent = code.starts_with('5');
    json!({ "kind": "BOUNCED", "bounce_reason": reason, "permanent": permanent, "code": code, "detail": detail })
}
