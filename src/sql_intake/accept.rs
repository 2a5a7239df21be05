//! Turns the requests that were read from a source into messages.

use bytes::Bytes;
use postrider_email::message::{ClientId, MessageId};
use postrider_intake::{self as intake, Intake, Protocol, RefusalCode, RefusedCall};
use postrider_monitoring::telemetry;
use postrider_primitives::boxed;
use postrider_server::contract::{email_summary, json_request};
use postrider_store::RefusedRequest;

/// The maximum number and total size of the requests that are decoded and stored in one chunk. These requests wait in
/// the same group commit queue as `SendEmail` calls, so a backlog from a source must not fill that queue.
const MAX_CHUNK_REQUESTS: usize = 256;
const MAX_CHUNK_BYTES: usize = 2 * 1024 * 1024;

/// IDs with a timestamp in the year 9999 or later are refused, because the outbox cannot create a daily partition for
/// every such date.
const LATEST_ID_MS: u128 = 253_370_764_800_000;

/// A call of the SQL function.
#[derive(Clone)]
pub struct SqlRequest {
    /// The id that the function returned.
    pub id: MessageId,
    /// A `SendEmailRequest` in protobuf's JSON form.
    pub json: Bytes,
}

/// Accepts the requests of one source.
#[derive(Clone)]
pub struct Acceptor {
    intake: Intake,
    source: String,
    client: ClientId,
}

impl Acceptor {
    /// Accepts the requests of the source with that name on behalf of `client`.
    pub fn new(intake: Intake, source: &str, client: ClientId) -> Self {
        telemetry::init_source_refusal_counters(source, &RefusalCode::ALL.map(RefusalCode::as_str));
        Self { intake, source: source.to_owned(), client }
    }

    /// Commits each request as a queued or failed message or, if it is a duplicate, as an alias of the original.
    /// A request whose id is stored already changes nothing.
    ///
    /// After an error, retry the call later. The content of a request never causes an error.
    #[boxed]
    pub async fn accept(&self, requests: Vec<SqlRequest>) -> Result<(), intake::Error> {
        let mut chunk = Vec::new();
        let mut bytes = 0;
        for SqlRequest { id, json } in requests {
            // A UUID of version 7 begins with 48 bits of milliseconds.
            let id_ms = id.as_uuid().as_u128() >> 80;
            if id_ms >= LATEST_ID_MS {
                tracing::error!(source = self.source, message_id = %id, "request skipped: its id is out of range");
                self.record(RefusalCode::Invalid, "the id is out of range", Some(&json));
                continue;
            }
            if chunk.len() == MAX_CHUNK_REQUESTS || bytes + json.len() > MAX_CHUNK_BYTES {
                self.accept_chunk(std::mem::take(&mut chunk)).await?;
                bytes = 0;
            }
            bytes += json.len();
            chunk.push((id, json));
        }
        self.accept_chunk(chunk).await
    }

    async fn accept_chunk(&self, chunk: Vec<(MessageId, Bytes)>) -> Result<(), intake::Error> {
        if chunk.is_empty() {
            return Ok(());
        }
        let report = |refused: &RefusedRequest<'_>, code: RefusalCode| {
            let id = refused.id;
            tracing::warn!(source = self.source, message_id = %id, code = code.as_str(), "an SQL request was refused");
            // A search finds a failed message that has its content.
            let request = chunk.iter().find(|request| request.0 == id).filter(|_| refused.retryable.is_none());
            self.record(code, refused.detail, request.map(|request| &request.1));
        };
        Box::pin(self.intake.accept_assigned(&self.client, chunk.clone(), json_request::email_request, report)).await
    }

    /// Counts and logs a refusal. With its JSON, the request is also stored as a refused email.
    fn record(&self, code: RefusalCode, detail: &str, json: Option<&Bytes>) {
        let reason = code.as_str();
        telemetry::count_source_refusal(&self.source, reason);
        let request = json.and_then(|json| email_summary::lenient_requests(json, "").pop());
        let emails = request.iter().map(|request| email_summary::of_request(request, None)).collect();
        let call = RefusedCall {
            client: Some(&self.client),
            is_revoked: false,
            from: None,
            protocol: Protocol::Sql,
            reason,
            detail,
        };
        self.intake.refusals().record(call, emails);
    }
}
