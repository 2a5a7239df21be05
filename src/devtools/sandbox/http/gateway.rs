//! The request handler of the HTTP test provider. It answers emails, provider checks, retries and invalid requests
//! according to the active fault.

use std::{
    collections::{HashMap, VecDeque},
    sync::Arc,
};

use axum::{
    Extension, Json,
    extract::{State, rejection::BytesRejection},
    http::{HeaderMap, HeaderValue, Method, StatusCode, header},
    response::{IntoResponse, Response},
};
use bytes::Bytes;
use parking_lot::Mutex;
use serde::Deserialize;
use serde_json::{Value, json};
use tokio_util::sync::CancellationToken;

use super::Fault;
use crate::sandbox::{
    inbox::{Mail, MailContent, bare_message_id},
    test_server::ServerState,
};

/// Headers with credentials, which are not stored in the inbox.
const CREDENTIAL_HEADERS: [header::HeaderName; 3] =
    [header::AUTHORIZATION, header::COOKIE, header::PROXY_AUTHORIZATION];

/// The state of the HTTP provider, including its earlier answers by idempotency key.
pub(super) struct Gateway {
    server: Arc<ServerState<Fault>>,
    token: Option<String>,
    answers: Mutex<IdempotencyStore>,
}

/// The fields of an email that the gateway reads.
#[derive(Deserialize)]
struct PostedEmail {
    message_id: String,
    #[serde(default)]
    internet_message_id: String,
    recipients: Vec<Recipient>,
    from: Address,
    subject: String,
}

#[derive(Deserialize)]
struct Recipient {
    index: u64,
    address: String,
}

#[derive(Deserialize)]
struct Address {
    address: String,
}

type Answer = (StatusCode, Json<Value>);

impl Gateway {
    pub(super) fn new(server: Arc<ServerState<Fault>>, token: Option<String>) -> Self {
        Self { server, token, answers: Mutex::default() }
    }

    /// Answers a provider check, or a request with a wrong token, method or content type. Returns `None` for any other
    /// request, which the caller handles as an email.
    fn answer_check_or_invalid_request(&self, method: &Method, headers: &HeaderMap) -> Option<Answer> {
        let token = header_text(headers, header::AUTHORIZATION).strip_prefix("Bearer ");
        if self.token.is_some() && token != self.token.as_deref() {
            return Some(refusal(StatusCode::UNAUTHORIZED, "TOKEN", "the token is missing or wrong"));
        }
        if method != Method::POST {
            return Some(refusal(StatusCode::METHOD_NOT_ALLOWED, "METHOD", "emails are sent with POST"));
        }
        if !header_text(headers, header::CONTENT_TYPE).starts_with("application/json") {
            return Some(refusal(StatusCode::UNSUPPORTED_MEDIA_TYPE, "MEDIA_TYPE", "emails are sent as JSON"));
        }
        if headers.contains_key("postrider-check") { Some((StatusCode::OK, Json(json!({})))) } else { None }
    }

    /// Decides the answer for each recipient, and stores the email for the accepted ones. A recipient that already has
    /// a final answer under this idempotency key gets that answer again.
    fn receive(&self, headers: &HeaderMap, body: Bytes, fault: &Fault) -> Answer {
        let email: PostedEmail = match serde_json::from_slice(&body) {
            Ok(email) => email,
            Err(error) => return refusal(StatusCode::BAD_REQUEST, "MALFORMED", &error.to_string()),
        };
        if email.recipients.is_empty() {
            return refusal(StatusCode::BAD_REQUEST, "NO_RECIPIENTS", "there are no recipients");
        }
        let key = headers.get("idempotency-key").and_then(|key| key.to_str().ok()).unwrap_or_default();
        // Hold the lock from lookup to update, because two requests with the same key can arrive concurrently.
        let mut store = self.answers.lock();
        let earlier = if key.is_empty() { &mut Entry::default() } else { store.entry(key) };
        let mut answers = Vec::with_capacity(email.recipients.len());
        for Recipient { address, .. } in &email.recipients {
            let answer = earlier.answers.entry(address.to_ascii_lowercase()).or_insert(RecipientAnswer::Deferred);
            if *answer == RecipientAnswer::Deferred {
                *answer = RecipientAnswer::for_fault(fault, address);
            }
            answers.push(*answer);
        }

        let id = if answers.contains(&RecipientAnswer::Accepted) {
            let id = self.store_email(&email, &answers, key, headers, body);
            Some(earlier.id.get_or_insert(id).clone())
        } else {
            None
        };
        build_answer(id, &email.recipients, &answers)
    }

    /// Stores the email for the accepted recipients, and returns the provider's ID for it.
    fn store_email(
        &self,
        email: &PostedEmail,
        answers: &[RecipientAnswer],
        key: &str,
        headers: &HeaderMap,
        body: Bytes,
    ) -> String {
        let message_id =
            if email.internet_message_id.is_empty() { &email.message_id } else { &email.internet_message_id };
        let message_id = bare_message_id(message_id);
        let accepted = email.recipients.iter().zip(answers).filter(|(_, answer)| **answer == RecipientAnswer::Accepted);
        let mail = Mail {
            sender: email.from.address.clone(),
            recipients: accepted.map(|(recipient, _)| recipient.address.clone()).collect(),
            message_id: message_id.to_owned(),
            postrider_id: email.message_id.clone(),
            subject: email.subject.clone(),
            http_headers: headers_without_credentials(headers),
            ..Mail::new(self.server.name.clone(), MailContent::Json(body))
        };
        self.server.receive(mail, if key.is_empty() { message_id } else { key })
    }
}

/// Answers a request, depending on the active fault.
pub(super) async fn answer(
    State(gateway): State<Arc<Gateway>>,
    Extension(connection): Extension<CancellationToken>,
    method: Method,
    headers: HeaderMap,
    body: Result<Bytes, BytesRejection>,
) -> Response {
    let body = match body {
        Ok(body) => body,
        // A truncated body says nothing about the email, so hang up instead of returning an error status.
        Err(rejection) if rejection.status() == StatusCode::BAD_REQUEST => return hang_up(&connection).await,
        Err(rejection) => return rejection.into_response(),
    };
    // Subscribe before reading the fault, so that a switch in between is not missed.
    let switched = gateway.server.switched.notified();
    let fault = gateway.server.fault();
    match *fault {
        // The listener is closing, so requests that are already in flight get no answer.
        Fault::Refuse => return hang_up(&connection).await,
        Fault::Silent => return std::future::pending().await,
        Fault::Throttle => return fault_response(429, Some(1)),
        Fault::Status { code, retry_after } => return fault_response(code, retry_after),
        _ => {}
    }
    if let Some(answer) = gateway.answer_check_or_invalid_request(&method, &headers) {
        return answer.into_response();
    }
    let answer = gateway.receive(&headers, body, &fault);
    match *fault {
        Fault::DropAfterAccept => hang_up(&connection).await,
        Fault::Garble => (StatusCode::OK, "{\"id").into_response(),
        Fault::Hold => {
            switched.await;
            answer.into_response()
        }
        Fault::Delay(time) => {
            tokio::time::sleep(time).await;
            answer.into_response()
        }
        _ => answer.into_response(),
    }
}

/// Closes the connection without an answer.
async fn hang_up(connection: &CancellationToken) -> Response {
    connection.cancel();
    std::future::pending().await
}

fn fault_response(code: u16, retry_after: Option<u64>) -> Response {
    let status = StatusCode::from_u16(code).unwrap_or(StatusCode::INTERNAL_SERVER_ERROR);
    let mut response = refusal(status, "SANDBOX_FAULT", "a fault is switched on").into_response();
    if let Some(seconds) = retry_after {
        response.headers_mut().insert(header::RETRY_AFTER, HeaderValue::from(seconds));
    }
    response
}

fn refusal(status: StatusCode, code: &str, detail: &str) -> Answer {
    (status, Json(json!({ "error": { "code": code, "detail": detail } })))
}

/// Builds the response. It has an ID if any recipient was accepted, and an entry for each recipient that was not.
fn build_answer(id: Option<String>, recipients: &[Recipient], answers: &[RecipientAnswer]) -> Answer {
    let not_accepted: Vec<Value> =
        recipients.iter().zip(answers).filter_map(|(to, answer)| answer.response_entry(to)).collect();
    let all_rejected = answers.iter().all(|answer| *answer == RecipientAnswer::Rejected);
    let (status, mut body) = match id {
        Some(id) => (StatusCode::OK, Json(json!({ "id": id, "status": "accepted" }))),
        None if all_rejected => refusal(StatusCode::UNPROCESSABLE_ENTITY, "550 5.1.1", "no such mailbox"),
        None => (StatusCode::OK, Json(json!({}))),
    };
    if !not_accepted.is_empty() {
        body["recipients"] = not_accepted.into();
    }
    (status, body)
}

/// The value of a header; empty if it is missing or not ASCII.
fn header_text(headers: &HeaderMap, name: header::HeaderName) -> &str {
    headers.get(name).and_then(|value| value.to_str().ok()).unwrap_or_default()
}

fn headers_without_credentials(headers: &HeaderMap) -> Vec<(String, String)> {
    let shown = headers.iter().filter(|(name, _)| !CREDENTIAL_HEADERS.contains(name));
    shown.map(|(name, value)| (name.to_string(), String::from_utf8_lossy(value.as_bytes()).into_owned())).collect()
}

/// How many idempotency keys are remembered.
const MAX_IDEMPOTENCY_KEYS: usize = 1_000_000;

/// The gateway's answer for a recipient.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum RecipientAnswer {
    Accepted,
    /// Permanently rejected.
    Rejected,
    /// Temporarily rejected: the client should retry.
    Deferred,
}

impl RecipientAnswer {
    fn for_fault(fault: &Fault, address: &str) -> Self {
        match fault {
            Fault::RejectRecipient(pattern) if pattern.matches(address) => Self::Rejected,
            Fault::DeferRecipient(pattern) if pattern.matches(address) => Self::Deferred,
            _ => Self::Accepted,
        }
    }

    /// The recipient's entry in the response. Accepted recipients have none.
    fn response_entry(self, recipient: &Recipient) -> Option<Value> {
        let (status, code, detail) = match self {
            Self::Accepted => return None,
            Self::Rejected => ("rejected", "550 5.1.1", "no such mailbox"),
            Self::Deferred => ("deferred", "451 4.7.1", "greylisted, try again later"),
        };
        Some(json!({ "index": recipient.index, "status": status, "code": code, "detail": detail }))
    }
}

/// Remembers the answers by idempotency key, so that a retry gets the same answer.
#[derive(Default)]
struct IdempotencyStore {
    by_key: HashMap<String, Entry>,
    oldest_first: VecDeque<String>,
}

#[derive(Default)]
struct Entry {
    id: Option<String>,
    /// The last answers, by address in lower case. Every answer is final, except a deferral.
    answers: HashMap<String, RecipientAnswer>,
}

impl IdempotencyStore {
    /// The entry of a key, which is created if there is none.
    fn entry(&mut self, key: &str) -> &mut Entry {
        if !self.by_key.contains_key(key) {
            self.oldest_first.push_back(key.to_owned());
        }
        if self.oldest_first.len() > MAX_IDEMPOTENCY_KEYS
            && let Some(oldest) = self.oldest_first.pop_front()
        {
            self.by_key.remove(&oldest);
        }
        self.by_key.entry(key.to_owned()).or_default()
    }
}
