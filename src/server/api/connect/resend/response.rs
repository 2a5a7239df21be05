//! Translates a gRPC response to the JSON of Resend's API, with the names and statuses of
//! [its errors](https://resend.com/docs/api-reference/errors).

use std::collections::BTreeMap;

use bytes::Bytes;
use http::{Response, StatusCode};
use postrider_email::delivery::SUPPRESSED;
use postrider_operations::status::Fate;
use postrider_proto::{v1 as pb, v1::send_email_batch_result::Result as ItemResult};
use serde_json::{Value, json};
use tonic::{Code, Status, body::Body};

use super::{ResendRoute, Scheduled};
use crate::{
    api::{
        connect::{Codec, response as connect},
        errors,
    },
    refusal::ErrorReason,
};

/// The names of fields in Postrider's errors, and what a caller of Resend's API knows them as. They apply in this
/// order.
const FIELD_NAMES: [(&str, &str); 6] = [
    (" email.metadata", " tags"),
    (" email.", " "),
    (".address:", ":"),
    (" send_at:", " scheduled_at:"),
    (" message_id:", " id:"),
    (" idempotency_key ", " Idempotency-Key "),
];

pub(in crate::api::connect) async fn from_grpc(response: Response<Body>, route: ResendRoute) -> Response<Body> {
    let scheduled = response.extensions().get().copied();
    match connect::read_message(response).await.and_then(|message| to_json(message, &route, scheduled)) {
        Ok(json) => connect::with_content(json.to_string().into(), Codec::Json.media_type()),
        Err(status) => error_response(&status),
    }
}

/// Keeps the headers and extensions of a Connect error, and replaces its HTTP status and its body.
pub(in crate::api::connect) fn error_response(status: &Status) -> Response<Body> {
    let (http_status, name) = match (errors::reason_of(status), status.code()) {
        (ErrorReason::CredentialsMissing, _) => (StatusCode::UNAUTHORIZED, "missing_api_key"),
        (ErrorReason::CredentialsUnknown, _) => (StatusCode::FORBIDDEN, "invalid_api_key"),
        (ErrorReason::ScopeMissing, _) => (StatusCode::UNAUTHORIZED, "restricted_api_key"),
        (ErrorReason::QuotaUsedUp, _) => (StatusCode::TOO_MANY_REQUESTS, "daily_quota_exceeded"),
        (_, Code::ResourceExhausted) => (StatusCode::TOO_MANY_REQUESTS, "rate_limit_exceeded"),
        (_, Code::InvalidArgument | Code::OutOfRange) => (StatusCode::UNPROCESSABLE_ENTITY, "validation_error"),
        (_, Code::PermissionDenied) => (StatusCode::FORBIDDEN, "validation_error"),
        (_, Code::AlreadyExists) => (StatusCode::CONFLICT, "invalid_idempotent_request"),
        (_, Code::NotFound) => (StatusCode::NOT_FOUND, "not_found"),
        // An application would take a 404 for the answer that a contact does not exist.
        (_, Code::Unimplemented) => (StatusCode::NOT_IMPLEMENTED, "not_implemented"),
        _ => (StatusCode::INTERNAL_SERVER_ERROR, "application_error"),
    };
    let json = json!({"statusCode": http_status.as_u16(), "name": name, "message": renamed(status.message())});
    let mut response = connect::error_response(status);
    *response.status_mut() = http_status;
    *response.body_mut() = Body::new(axum::body::Body::from(json.to_string()));
    response
}

fn to_json(message: Bytes, route: &ResendRoute, scheduled: Option<Scheduled>) -> Result<Value, Status> {
    match route {
        ResendRoute::Send => Ok(json!({"id": decode::<pb::SendEmailResponse>(message)?.message_id})),
        ResendRoute::SendBatch => Ok(batch(decode(message)?)),
        ResendRoute::Get(_) => Ok(email(&decode(message)?, scheduled)),
        ResendRoute::Cancel(id) => {
            if decode::<pb::CancelEmailResponse>(message)?.may_have_been_sent {
                return Err(errors::invalid_field("id", "names an email that was or may have been sent"));
            }
            Ok(json!({"object": "email", "id": id}))
        }
        ResendRoute::Unsupported(name) => Err(errors::resend_route_not_supported(name)),
    }
}

fn decode<T: prost::Message + Default>(message: Bytes) -> Result<T, Status> {
    T::decode(message).map_err(|_| errors::panicked())
}

/// Only a permissive batch can have errors here. An error in a strict batch fails the call.
fn batch(response: pb::SendEmailBatchResponse) -> Value {
    let (mut data, mut errors) = (Vec::new(), Vec::new());
    for (index, result) in response.results.into_iter().filter_map(|item| item.result).enumerate() {
        match result {
            ItemResult::Response(accepted) => data.push(json!({"id": accepted.message_id})),
            ItemResult::Error(error) => errors.push(json!({"index": index, "message": renamed(&error.message)})),
        }
    }
    json!({"data": data, "errors": errors})
}

/// Shows what `GetStatus` shows. The scope `read` gives no access to content, so those fields are empty. They are
/// present because typed SDKs require them.
fn email(status: &pb::GetStatusResponse, scheduled: Option<Scheduled>) -> Value {
    let to: Vec<&str> = status.recipients.iter().map(|recipient| recipient.address.as_str()).collect();
    let metadata: BTreeMap<_, _> = status.metadata.iter().collect();
    let tags: Vec<Value> = metadata.into_iter().map(|(name, value)| json!({"name": name, "value": value})).collect();
    let scheduled_at = status.next_attempt_at.filter(|_| scheduled.is_some());
    let last_event = if scheduled.is_some() { "scheduled" } else { last_event(status) };
    json!({
        "object": "email", "id": status.message_id, "to": to, "tags": tags, "last_event": last_event,
        "created_at": status.accepted_at.map(|time| time.to_string()),
        "scheduled_at": scheduled_at.map(|time| time.to_string()),
        "from": "", "subject": "", "cc": [], "bcc": [], "reply_to": [], "html": null, "text": null,
    })
}

/// Follows the result. Resend has no word for an unknown one, and several for an email that was sent.
fn last_event(status: &pb::GetStatusResponse) -> &'static str {
    // The first of them is the recipient who decides.
    let mut with_result = status.recipients.iter().filter(|recipient| recipient.result == status.result);
    match status.result() {
        pb::EmailResult::Pending => "queued",
        pb::EmailResult::Delivered if with_result.any(|one| deciding_fate(one) == Some(Fate::Complained)) => {
            "complained"
        }
        pb::EmailResult::Delivered => "delivered",
        pb::EmailResult::NotArrived => with_result.next().map_or("failed", |one| failure_event(status, one)),
        pb::EmailResult::Sent if with_result.any(|one| deciding_fate(one) == Some(Fate::Delayed)) => "delivery_delayed",
        pb::EmailResult::Sent => "sent",
        pb::EmailResult::Unknown | pb::EmailResult::Unspecified => unknown_event(status.status()),
    }
}

fn failure_event(status: &pb::GetStatusResponse, recipient: &pb::RecipientStatus) -> &'static str {
    // A message that is canceled when it is partly sent counts as sent, and its other recipients stay open.
    let is_canceled = status.status() == pb::Status::Canceled
        || (status.status() == pb::Status::SuccessSent && recipient.state() == pb::RecipientState::Open);
    match deciding_fate(recipient) {
        Some(Fate::Bounced) => "bounced",
        Some(Fate::Canceled) => "canceled",
        None if recipient.provider.is_empty() && recipient.code == SUPPRESSED => "suppressed",
        None if is_canceled => "canceled",
        _ => "failed",
    }
}

/// The fate of the copy that decides for a recipient. Without a copy, a bounce, a delay or a complaint that was reported.
fn deciding_fate(recipient: &pb::RecipientStatus) -> Option<Fate> {
    if let Some(copy) = &recipient.deciding_copy {
        return Fate::parse(&copy.fate);
    }
    match recipient.delivery.as_ref()?.kind() {
        pb::DeliveryEventKind::Bounced => Some(Fate::Bounced),
        pb::DeliveryEventKind::Delayed => Some(Fate::Delayed),
        pb::DeliveryEventKind::Complained => Some(Fate::Complained),
        _ => None,
    }
}

/// The last event of an email that may have arrived. An application would answer `failed`, `canceled` or `bounced` with
/// a second email.
fn unknown_event(status: pb::Status) -> &'static str {
    match status {
        pb::Status::NotYetSent | pb::Status::InProcess | pb::Status::RequiredResend => "queued",
        pb::Status::SuccessSent => "sent",
        _ => "delivery_delayed",
    }
}

fn renamed(message: &str) -> String {
    FIELD_NAMES.into_iter().fold(message.to_owned(), |message, (ours, resends)| message.replace(ours, resends))
}
