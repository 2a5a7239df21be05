//! Errors of the API: a gRPC code, a stable reason, and the details of `google.rpc`.
//!
//! Error texts for callers never quote an error from the database.

use std::{collections::HashMap, time::Duration};

use postrider_config::ClientScope;
use postrider_email::{message::MessageId, policy::Violations};
use postrider_intake as intake;
use postrider_operations::{
    operator::{self, ResendRefusal},
    status::NotFound,
};
use postrider_primitives::plural::counted;
use postrider_proto::v1 as pb;
use postrider_store::StoreError;
use tonic::{Code, Status};
use tonic_types::{ErrorDetails, FieldViolation, StatusExt as _};

use crate::{
    clients::RateLimited,
    refusal::{ErrorReason, RequestRefusal},
};

/// The domain of every [`ErrorReason`] in `google.rpc.ErrorInfo`.
const DOMAIN: &str = "postrider";

/// The metadata that tells a gRPC library how many milliseconds to wait before it retries (gRFC A6).
pub(super) const PUSHBACK: &str = "grpc-retry-pushback-ms";

/// The [`PUSHBACK`] that tells it not to retry.
pub(super) const NO_RETRY: i32 = -1;

impl ErrorReason {
    /// The gRPC code of errors with this reason.
    pub(super) fn code(self) -> Code {
        match self {
            Self::InvalidRequest => Code::InvalidArgument,
            Self::RequestTooLarge | Self::CursorExpired => Code::OutOfRange,
            Self::CredentialsMissing | Self::CredentialsUnknown => Code::Unauthenticated,
            Self::ScopeMissing | Self::ClientMismatch | Self::OriginNotAllowed => Code::PermissionDenied,
            Self::IdempotencyKeyReused => Code::AlreadyExists,
            Self::MessageNotFound | Self::MessageNotYetRead | Self::RetentionPassed | Self::ContentNotStored => {
                Code::NotFound
            }
            Self::ResendRefused | Self::RecipientSuppressed => Code::FailedPrecondition,
            Self::DatabaseUnavailable | Self::ContentStoreUnavailable | Self::Stopping => Code::Unavailable,
            Self::Overloaded | Self::RateLimited | Self::QuotaUsedUp | Self::TooManyWatchers => Code::ResourceExhausted,
            Self::DeadlinePassed => Code::DeadlineExceeded,
            Self::CallNotImplemented => Code::Unimplemented,
            Self::InternalError => Code::Internal,
        }
    }

    fn status(self, message: &str) -> Status {
        self.with_details(message, ErrorDetails::new(), None)
    }

    /// A status that asks the caller to retry.
    fn retryable(self, message: &str) -> Status {
        self.with_details(message, ErrorDetails::with_retry_info(Some(RETRY_DELAY)), None)
    }

    fn with_details(self, message: &str, mut details: ErrorDetails, metadata: Option<(&str, String)>) -> Status {
        let metadata = HashMap::from_iter(metadata.map(|(key, value)| (key.to_owned(), value)));
        details.set_error_info(self.as_str(), DOMAIN, metadata);
        let delay = details.retry_info().and_then(|info| info.retry_delay);
        let mut status = Status::with_error_details(self.code(), message, details);
        if let Some(delay) = delay {
            let delay_ms = i32::try_from(delay.as_nanos().div_ceil(1_000_000)).unwrap_or(NO_RETRY);
            status.metadata_mut().insert(PUSHBACK, delay_ms.into());
        }
        status
    }
}

/// An error of another crate that a call can end with. The orphan rule forbids `From` for these.
pub(super) trait IntoStatus {
    fn into_status(self) -> Status;
}

/// Lets `?` end a call with such an error.
pub(super) trait OrStatus<T> {
    fn or_status(self) -> Result<T, Status>;
}

impl<T, E: IntoStatus> OrStatus<T> for Result<T, E> {
    fn or_status(self) -> Result<T, Status> {
        self.map_err(E::into_status)
    }
}

impl From<RequestRefusal> for Status {
    fn from(refusal: RequestRefusal) -> Self {
        let message = refusal.to_string();
        match refusal {
            RequestRefusal::Invalid(violations) => violations.into_status(),
            RequestRefusal::TooLarge { limit_bytes } => {
                let limit = Some(("limit_bytes", limit_bytes.to_string()));
                ErrorReason::RequestTooLarge.with_details(&message, ErrorDetails::new(), limit)
            }
            RequestRefusal::CredentialsUnknown => ErrorReason::CredentialsUnknown.status(&message),
            RequestRefusal::ScopeMissing(scope) => ErrorReason::ScopeMissing.with_details(
                &message,
                ErrorDetails::new(),
                Some(("scope", scope.as_str().to_owned())),
            ),
            RequestRefusal::KeyReused(id) | RequestRefusal::BodyRemoved(id) | RequestRefusal::BatchShifted(id) => {
                let details = about_message(id, "the message of the idempotency_key");
                ErrorReason::IdempotencyKeyReused.with_details(&message, details, Some(("message_id", id.to_string())))
            }
            RequestRefusal::RateLimited(RateLimited { calls_per_second, retry_after }) => over_quota(
                ErrorReason::RateLimited,
                message,
                ("calls_per_second", calls_per_second.to_string()),
                retry_after,
            ),
            RequestRefusal::RecipientLimited(limited) => {
                let limit = ("emails_per_recipient_per_hour", limited.emails_per_hour.to_string());
                over_quota(ErrorReason::RateLimited, message, limit, limited.retry_after)
            }
            RequestRefusal::QuotaUsedUp { messages_per_day, retry_after } => over_quota(
                ErrorReason::QuotaUsedUp,
                message,
                ("messages_per_day", messages_per_day.to_string()),
                retry_after,
            ),
            RequestRefusal::QueueFull { retry_after } => {
                ErrorReason::Overloaded.with_details(&message, ErrorDetails::with_retry_info(Some(retry_after)), None)
            }
            RequestRefusal::MemoryFull => ErrorReason::Overloaded.retryable(&message),
            RequestRefusal::DeadlinePassed => ErrorReason::DeadlinePassed.status(&message),
            RequestRefusal::DatabaseUnavailable => ErrorReason::DatabaseUnavailable.retryable(&message),
            RequestRefusal::ContentStoreUnavailable => ErrorReason::ContentStoreUnavailable.retryable(&message),
            RequestRefusal::Internal(_) => ErrorReason::InternalError.status(&message),
        }
    }
}

impl IntoStatus for Violations {
    fn into_status(self) -> Status {
        let fields = self
            .listed()
            .iter()
            .map(|violation| FieldViolation::new(&violation.field, &violation.description))
            .collect();
        invalid(&self.summary(), fields, self.count())
    }
}

/// An invalid request with one violation.
pub(super) fn invalid_field(field: &str, description: impl Into<String>) -> Status {
    Violations::one(field, description).into_status()
}

/// The error for a request that is not valid protobuf. It cannot name a field.
pub(super) fn unreadable_request() -> Status {
    invalid("the request is invalid: it is not a valid protobuf message of the contract", Vec::new(), 1)
}

/// The error for a request that prost could not decode. It names the field of a text that is not UTF-8, without the
/// positions in lists. prost's errors have no codes, so this reads their text, which has the innermost field first.
pub(super) fn decoding_failed(error: &str) -> Status {
    let fields = error
        .strip_prefix("failed to decode Protobuf message: ")
        .and_then(|rest| rest.strip_suffix(": invalid string value: data is not UTF-8 encoded"));
    let Some(fields) = fields else { return unreadable_request() };
    let path: Vec<&str> = fields.rsplit(": ").filter_map(|field| field.rsplit('.').next()).collect();
    invalid_field(&path.join("."), "is not UTF-8; it may have been cut inside a character, such as an emoji")
}

fn invalid(message: &str, fields: Vec<FieldViolation>, count: usize) -> Status {
    let details = ErrorDetails::with_bad_request(fields);
    ErrorReason::InvalidRequest.with_details(message, details, Some(("violations", count.to_string())))
}

pub(super) fn request_too_large(limit_bytes: usize) -> Status {
    RequestRefusal::TooLarge { limit_bytes }.into()
}

pub(super) fn metadata_too_large(limit_bytes: usize) -> Status {
    let message = format!("the call's metadata is larger than the limit of {limit_bytes} bytes");
    ErrorReason::RequestTooLarge.with_details(
        &message,
        ErrorDetails::new(),
        Some(("limit_bytes", limit_bytes.to_string())),
    )
}

/// The error for a request that, once decoded, would need more memory than a single request may reserve.
pub(super) fn request_needs_too_much_memory(limit_bytes: usize) -> Status {
    let message =
        format!("the lists of the request take more memory than the limit of {limit_bytes} bytes; send fewer entries");
    ErrorReason::RequestTooLarge.with_details(
        &message,
        ErrorDetails::new(),
        Some(("limit_bytes", limit_bytes.to_string())),
    )
}

pub(super) fn credentials_missing() -> Status {
    ErrorReason::CredentialsMissing
        .status("the call needs an API key (metadata authorization: Bearer KEY) or a client certificate")
}

pub(super) fn credentials_unknown() -> Status {
    RequestRefusal::CredentialsUnknown.into()
}

pub(super) fn scope_missing(scope: ClientScope) -> Status {
    RequestRefusal::ScopeMissing(scope).into()
}

pub(super) fn client_mismatch() -> Status {
    ErrorReason::ClientMismatch
        .status("x-client-id names another client than the key or the certificate; it may be left out")
}

impl IntoStatus for NotFound {
    fn into_status(self) -> Status {
        let message = self.to_string();
        let (reason, details) = match self {
            NotFound::Unknown { id, .. } => (ErrorReason::MessageNotFound, about_message(id, &message)),
            NotFound::RetentionPassed { id, .. } => {
                (ErrorReason::RetentionPassed, about_message(id, "older than the retention of finished messages"))
            }
        };
        reason.with_details(&message, details, None)
    }
}

pub(super) fn message_not_yet_read(id: MessageId) -> Status {
    let message = format!("there is no message {id} yet; a request by SQL is known once it is committed and read");
    ErrorReason::MessageNotYetRead.with_details(&message, about_message(id, &message), None)
}

/// It does not quote the key, which may contain an address.
pub(super) fn key_not_found() -> Status {
    ErrorReason::MessageNotFound.status("this client has no message with this idempotency key")
}

pub(super) fn cursor_expired() -> Status {
    ErrorReason::CursorExpired
        .status("events after the cursor are no longer kept; call without a cursor to get those that remain")
}

pub(super) fn deadline_passed() -> Status {
    RequestRefusal::DeadlinePassed.into()
}

pub(super) fn call_not_implemented() -> Status {
    ErrorReason::CallNotImplemented.status("this version does not have the call")
}

/// The error for an HTTP request whose path matches no method.
pub(super) fn unknown_path() -> Status {
    ErrorReason::CallNotImplemented
        .status("this version has no call at this path; a path is like /postrider.v1.EmailService/SendEmail")
}

pub(super) fn resend_route_not_supported(route: &str) -> Status {
    ErrorReason::CallNotImplemented.status(&format!(
        "{route} is not supported; of Resend's API, Postrider has POST /emails, POST /emails/batch, \
         GET /emails/ID and POST /emails/ID/cancel"
    ))
}

pub(super) fn method_not_allowed() -> Status {
    ErrorReason::CallNotImplemented.status(
        "a call is a POST to a path like /postrider.v1.EmailService/SendEmail; \
         the console, metrics and probes are on the port of web.listen, or here with server.public_url",
    )
}

pub(super) fn unsupported_content_type() -> Status {
    invalid_field("content-type", "is not application/json or application/proto, or application/grpc over HTTP/2")
}

pub(super) fn stream_needs_grpc() -> Status {
    ErrorReason::CallNotImplemented.status("this call is a stream, which needs gRPC")
}

pub(super) fn unsupported_encoding() -> Status {
    ErrorReason::CallNotImplemented.status("the supported values of content-encoding are gzip and identity")
}

pub(super) fn origin_not_allowed() -> Status {
    ErrorReason::OriginNotAllowed
        .status("a server without configured clients refuses web pages: the request has the header origin")
}

pub(super) fn proxy_not_allowed(header: &str) -> Status {
    ErrorReason::OriginNotAllowed.status(&format!(
        "a server without configured clients refuses calls through a proxy: the request has the header {header}. \
         Create a key with `postrider key`, add it to the settings under [clients.NAME], and send it with each call"
    ))
}

impl IntoStatus for operator::Error {
    fn into_status(self) -> Status {
        match self {
            operator::Error::Invalid(violations) => violations.into_status(),
            operator::Error::NotFound(missing) => missing.into_status(),
            operator::Error::Resend(refusal) => refusal.into_status(),
            operator::Error::DatabaseUnavailable => ErrorReason::DatabaseUnavailable.retryable(&self.to_string()),
            operator::Error::ContentStoreUnavailable => {
                ErrorReason::ContentStoreUnavailable.retryable(&self.to_string())
            }
            operator::Error::MemoryFull => RequestRefusal::MemoryFull.into(),
            operator::Error::Internal(message) => ErrorReason::InternalError.status(&message),
        }
    }
}

impl IntoStatus for ResendRefusal {
    fn into_status(self) -> Status {
        let message = self.to_string();
        match self {
            ResendRefusal::NeedsOperate => {
                let scope = Some(("scope", ClientScope::Operate.as_str().to_owned()));
                ErrorReason::ScopeMissing.with_details(&message, ErrorDetails::new(), scope)
            }
            ResendRefusal::ContentGone => ErrorReason::ContentNotStored.status(&message),
            ResendRefusal::Sensitive
            | ResendRefusal::StillQueued
            | ResendRefusal::AlreadySent(_)
            | ResendRefusal::Corrected(_)
            | ResendRefusal::CopiedMeanwhile(_)
            | ResendRefusal::Changed
            | ResendRefusal::ClientGone(_)
            | ResendRefusal::Policy(..) => ErrorReason::ResendRefused.status(&message),
            ResendRefusal::Suppressed(_) => ErrorReason::RecipientSuppressed.status(&message),
            ResendRefusal::KeyReused(id) => RequestRefusal::KeyReused(id).into(),
            ResendRefusal::QuotaUsedUp { messages_per_day, retry_after, .. } => over_quota(
                ErrorReason::QuotaUsedUp,
                message,
                ("messages_per_day", messages_per_day.to_string()),
                retry_after,
            ),
            ResendRefusal::Overloaded { retry_after } => RequestRefusal::QueueFull { retry_after }.into(),
        }
    }
}

/// The error for a call whose task has panicked.
pub(super) fn panicked() -> Status {
    operator::Error::panicked().into_status()
}

impl IntoStatus for StoreError {
    fn into_status(self) -> Status {
        operator::Error::from(self).into_status()
    }
}

impl From<RateLimited> for Status {
    fn from(limited: RateLimited) -> Self {
        RequestRefusal::from(limited).into()
    }
}

impl IntoStatus for intake::Error {
    fn into_status(self) -> Status {
        RequestRefusal::from(self).into()
    }
}

fn over_quota(reason: ErrorReason, message: String, limit: (&str, String), retry_after: Duration) -> Status {
    let mut details = ErrorDetails::with_retry_info(Some(retry_after));
    details.add_quota_failure_violation("client", message.clone());
    reason.with_details(&message, details, Some(limit))
}

/// The error for a request that does not fit into the free part of the memory budget.
pub(super) fn memory_full() -> Status {
    RequestRefusal::MemoryFull.into()
}

/// Returns the reason of an error. tonic's own errors have none, so they get the first reason in `ErrorReason::ALL`
/// with the same gRPC code.
pub(super) fn reason_of(error: &Status) -> ErrorReason {
    let name = error.get_details_error_info().map(|info| info.reason).unwrap_or_default();
    let by_name = ErrorReason::parse(&name);
    let reason = by_name.or_else(|| ErrorReason::ALL.into_iter().find(|reason| reason.code() == error.code()));
    reason.unwrap_or(ErrorReason::InvalidRequest)
}

/// Whether a call was refused because the server is overloaded, and not for a limit of the client.
pub(super) fn is_overloaded(refusal: &Status) -> bool {
    refusal.get_details_error_info().is_some_and(|info| info.reason == ErrorReason::Overloaded.as_str())
}

pub(super) fn too_many_watchers(limit: usize) -> Status {
    let details = ErrorDetails::with_retry_info(Some(RETRY_DELAY));
    let message = "the limit of open watches is reached, for this client or for all; retry the call later";
    ErrorReason::TooManyWatchers.with_details(message, details, Some(("limit", limit.to_string())))
}

pub(super) fn too_many_long_watches() -> Status {
    let details = ErrorDetails::with_retry_info(Some(RETRY_DELAY));
    let message = "watches of emails with long histories take all the memory that is allowed; poll this email with \
                   GetStatus, or watch it later";
    ErrorReason::TooManyWatchers.with_details(message, details, None)
}

/// The error that ends a streaming call when the process is stopping.
pub(super) fn stopping() -> Status {
    ErrorReason::Stopping.retryable("the server is stopping; watch again")
}

/// The error for a request that was still incomplete when the process stopped.
pub(super) fn request_cut_off() -> Status {
    ErrorReason::Stopping
        .retryable("the server is stopping, and the request was incomplete; nothing was done, retry the call")
}

/// The error that ends a streaming call when its connection has reached its maximum age.
pub(super) fn connection_replaced() -> Status {
    ErrorReason::Stopping.retryable("the connection has reached its maximum age; watch again")
}

/// The maximum total size of the violations (invalid fields) that are listed for one request of a batch. The limit
/// keeps the response to a batch of invalid requests below the 4 MB that clients accept.
const MAX_ITEM_VIOLATION_BYTES: usize = 2_000;

/// The most bytes that tags and lengths add to a violation on the wire.
const VIOLATION_OVERHEAD_BYTES: usize = 9;

/// Converts an error for an item of a batch.
pub(super) fn batch_item_error(status: &Status) -> pb::BatchItemError {
    let details = status.get_error_details();
    let violations = details.bad_request().map(|request| request.field_violations.clone()).unwrap_or_default();

    let mut field_violations = Vec::new();
    let mut total_bytes = 0;
    for FieldViolation { field, description, .. } in violations {
        total_bytes += field.len() + description.len() + VIOLATION_OVERHEAD_BYTES;
        if total_bytes > MAX_ITEM_VIOLATION_BYTES {
            break;
        }
        field_violations.push(pb::FieldViolation { field, description });
    }

    pb::BatchItemError {
        code: status.code().into(),
        message: status.message().to_owned(),
        field_violations,
        reason: details.error_info().map(|info| info.reason.clone()).unwrap_or_default(),
        retry_delay: details.retry_info().and_then(|info| info.retry_delay?.try_into().ok()),
        message_id: details.resource_info().map(|info| info.resource_name.clone()).unwrap_or_default(),
    }
}

/// Makes the error of one email the error of its whole batch. `accepted` emails of the batch are stored nevertheless.
pub(super) fn batch_error(index: usize, error: &Status, accepted: usize) -> Status {
    let outcome = match accepted {
        0 => String::new(),
        _ => format!("; the batch has {} already", counted(accepted as u64, "accepted email", "accepted emails")),
    };
    let message = format!("emails[{index}]: {}{outcome}", error.message());
    Status::with_details_and_metadata(error.code(), message, error.details().to_vec().into(), error.metadata().clone())
}

/// How long callers are asked to wait before they retry.
const RETRY_DELAY: Duration = Duration::from_secs(1);

fn about_message(id: MessageId, description: &str) -> ErrorDetails {
    ErrorDetails::with_resource_info("message", id.to_string(), "", description)
}

#[cfg(test)]
mod tests;
