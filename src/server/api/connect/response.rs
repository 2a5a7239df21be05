//! Translates a gRPC response to Connect: a success becomes JSON or protobuf, and an error status becomes a JSON error.

use std::{future::poll_fn, pin::Pin, time::Duration};

use base64::{Engine as _, prelude::BASE64_STANDARD_NO_PAD};
use bytes::{Buf as _, Bytes};
use http::{
    HeaderValue, Response, StatusCode,
    header::{CONTENT_TYPE, RETRY_AFTER, WWW_AUTHENTICATE},
};
use http_body::Body as _;
use postrider_net::AnswerMemory;
use postrider_operations::operator;
use prost::Message as _;
use prost_reflect::{DynamicMessage, FieldDescriptor, MessageDescriptor, SerializeOptions};
use serde::Serialize;
use tonic::{Code, Status, body::Body};
use tonic_types::StatusExt as _;

use super::{Codec, PREFIX_BYTES, Rejection, convert, descriptors};
use crate::api::errors::{self, IntoStatus as _};

/// Fields with default values are written too, so that scripts need not test whether a field is present.
const WITH_DEFAULTS: SerializeOptions = SerializeOptions::new().skip_default_fields(false);

/// The protobuf key of field 1, if that holds a message.
const FIRST_FIELD_KEY: u8 = 0x0a;

/// The flag of the last message of a stream.
const END_OF_STREAM: u8 = 0b10;

/// Translates a gRPC response to Connect. `message` is the method's response type.
pub(super) async fn from_grpc(response: Response<Body>, message: MessageDescriptor, codec: Codec) -> Response<Body> {
    let memory = response.extensions().get::<AnswerMemory>().cloned();
    let content = match (read_message(response).await, codec) {
        (Ok(encoded), Codec::Json) => {
            // The closure also holds the response's memory reservation. On a blocking thread, the conversion goes on
            // after the client disconnects, and its memory must stay reserved until it ends.
            let memory = memory.clone();
            convert(encoded.len(), move || {
                let _memory = memory;
                to_json(encoded, message)
            })
            .await
        }
        (encoded, _) => encoded,
    };
    let mut response = match content {
        Ok(content) => with_content(content, codec.media_type()),
        Err(status) => return error_response(&status),
    };
    if let Some(memory) = memory {
        response.extensions_mut().insert(memory);
    }
    response
}

/// Builds the response to a request that is not a valid Connect call.
pub(super) fn rejected(rejection: Rejection) -> Response<Body> {
    let (error, status, name, value) = match rejection {
        Rejection::Method => (errors::method_not_allowed(), StatusCode::METHOD_NOT_ALLOWED, "allow", "POST"),
        Rejection::ContentType => (
            errors::unsupported_content_type(),
            StatusCode::UNSUPPORTED_MEDIA_TYPE,
            "accept-post",
            "application/json, application/proto",
        ),
        Rejection::Stream(error, codec) => return stream_error_response(&error, codec),
        Rejection::Other(error) => return error_response(&error),
    };
    let mut response = error_response(&error);
    *response.status_mut() = status;
    response.headers_mut().insert(name, HeaderValue::from_static(value));
    response
}

/// Reads the protobuf message of a unary response, and strips its gRPC prefix.
pub(super) async fn read_message(response: Response<Body>) -> Result<Bytes, Status> {
    check_status(Status::from_header_map(response.headers()))?;
    let mut body = response.into_body();
    let mut pieces = Vec::new();
    while let Some(frame) = poll_fn(|context| Pin::new(&mut body).poll_frame(context)).await {
        match frame?.into_data() {
            Ok(data) => pieces.push(data),
            Err(frame) => check_status(frame.trailers_ref().and_then(Status::from_header_map))?,
        }
    }
    // tonic writes a message in one piece, which needs no copy.
    let mut framed = if pieces.len() == 1 { pieces.remove(0) } else { pieces.concat().into() };
    framed.advance(PREFIX_BYTES.min(framed.len()));
    Ok(framed)
}

/// Fails if the headers or trailers had a status other than OK.
fn check_status(status: Option<Status>) -> Result<(), Status> {
    match status {
        Some(status) if status.code() != Code::Ok => Err(status),
        _ => Ok(()),
    }
}

/// A `DynamicMessage` takes over ten times the size of an encoded history. So if the first field is a list of messages,
/// such as the statuses of a batch, these are converted one at a time.
fn to_json(mut encoded: Bytes, message: MessageDescriptor) -> Result<Bytes, Status> {
    // Base64 makes up most of a large message, so leave room for its overhead.
    let mut json = Vec::with_capacity(encoded.len() / 2 * 3);
    let item_type =
        message.get_field(1).filter(FieldDescriptor::is_list).and_then(|list| list.kind().as_message().cloned());
    if let Some(item_type) = item_type {
        let items = split_first_list(&mut encoded).map_err(|error| conversion_failed(&message, error.to_string()))?;
        let mut rest = Vec::new();
        write_json(encoded, &message, &mut rest)?;
        // Fields are written in the order of their numbers, so the first bracket opens the list, which is empty.
        let (head, tail) = rest.split_at(rest.iter().position(|byte| *byte == b'[').map_or(0, |bracket| bracket + 1));
        json.extend_from_slice(head);
        for (index, item) in items.into_iter().enumerate() {
            if index > 0 {
                json.push(b',');
            }
            write_json(item, &item_type, &mut json)?;
        }
        json.extend_from_slice(tail);
    } else {
        write_json(encoded, &message, &mut json)?;
    }
    json.push(b'\n');
    Ok(json.into())
}

/// Takes the items of field 1 from the start of a message that prost has encoded.
fn split_first_list(encoded: &mut Bytes) -> Result<Vec<Bytes>, prost::DecodeError> {
    let mut items = Vec::new();
    while encoded.first() == Some(&FIRST_FIELD_KEY) {
        encoded.advance(1);
        let length = prost::decode_length_delimiter(&mut *encoded)?;
        items.push(encoded.split_to(length.min(encoded.len())));
    }
    Ok(items)
}

fn write_json(encoded: Bytes, message: &MessageDescriptor, json: &mut Vec<u8>) -> Result<(), Status> {
    let decoded = DynamicMessage::decode(message.clone(), encoded)
        .map_err(|error| conversion_failed(message, error.to_string()))?;
    decoded
        .serialize_with_options(&mut serde_json::Serializer::new(json), &WITH_DEFAULTS)
        .map_err(|error| conversion_failed(message, error.to_string()))
}

/// Logs why a response could not be converted to JSON, and returns the error for the caller.
fn conversion_failed(message: &MessageDescriptor, error: String) -> Status {
    tracing::error!(error, response = message.full_name(), "a response could not be written as JSON");
    operator::Error::Internal("the response could not be written as JSON".into()).into_status()
}

pub(super) fn with_content(content: Bytes, media_type: &'static str) -> Response<Body> {
    let mut response = Response::new(Body::new(axum::body::Body::from(content)));
    response.headers_mut().insert(CONTENT_TYPE, HeaderValue::from_static(media_type));
    response
}

/// The body of a Connect error. It is always JSON, whatever the codec of the call.
#[derive(Serialize)]
struct ErrorBody<'a> {
    code: &'static str,
    message: &'a str,
    details: Vec<Detail>,
}

impl<'a> From<&'a Status> for ErrorBody<'a> {
    fn from(status: &'a Status) -> Self {
        let (code, _) = code_and_status(status.code());
        let details = tonic_types::Status::decode(status.details()).unwrap_or_default().details;
        Self { code, message: status.message(), details: details.into_iter().map(Detail::from).collect() }
    }
}

/// The last message of a stream that has failed.
#[derive(Serialize)]
struct EndOfStream<'a> {
    error: ErrorBody<'a>,
}

#[derive(Serialize)]
struct Detail {
    r#type: String,
    /// The detail as protobuf in base64. Connect libraries read this field.
    value: String,
    /// The same detail as JSON.
    debug: Option<DynamicMessage>,
}

impl From<prost_types::Any> for Detail {
    fn from(any: prost_types::Any) -> Self {
        let name = any.type_url.rsplit('/').next().unwrap_or_default();
        let debug = descriptors::message(name).and_then(|message| DynamicMessage::decode(message, &*any.value).ok());
        Self { r#type: name.to_owned(), value: BASE64_STANDARD_NO_PAD.encode(&any.value), debug }
    }
}

/// Builds the error response for a stream: HTTP status 200, with the error in the last message. With HTTP status 501
/// (not implemented), a streaming client would show only the code `unknown`.
fn stream_error_response(status: &Status, codec: Codec) -> Response<Body> {
    let end = EndOfStream { error: status.into() };
    let json = serde_json::to_vec(&end).expect("details have only strings and valid durations");
    let length = u32::try_from(json.len()).expect("an error is short").to_be_bytes();
    with_content([&[END_OF_STREAM][..], &length, &json].concat().into(), codec.stream_media_type())
}

pub(super) fn error_response(status: &Status) -> Response<Body> {
    let (_, http_status) = code_and_status(status.code());
    let mut json = serde_json::to_vec(&ErrorBody::from(status)).expect("details have only strings and valid durations");
    json.push(b'\n');
    let mut response = with_content(json.into(), Codec::Json.media_type());
    *response.status_mut() = StatusCode::from_u16(http_status).expect("the statuses have three digits");
    // The layer that records refusals reads this extension.
    response.extensions_mut().insert(status.clone());
    if let Some(delay) = status.get_details_retry_info().and_then(|info| info.retry_delay) {
        response.headers_mut().insert(RETRY_AFTER, seconds_rounded_up(delay).into());
    }
    // A 401 response must have this header (RFC 9110, section 15.5.2).
    if status.code() == Code::Unauthenticated {
        response.headers_mut().insert(WWW_AUTHENTICATE, HeaderValue::from_static("Bearer"));
    }
    response
}

fn seconds_rounded_up(delay: Duration) -> u64 {
    delay.as_secs() + u64::from(delay.subsec_nanos() > 0)
}

/// Maps a gRPC code to Connect's code and HTTP status, by the protocol's table "Error Codes".
fn code_and_status(code: Code) -> (&'static str, u16) {
    match code {
        Code::Cancelled => ("canceled", 499),
        Code::Ok | Code::Unknown => ("unknown", 500),
        Code::InvalidArgument => ("invalid_argument", 400),
        Code::DeadlineExceeded => ("deadline_exceeded", 504),
        Code::NotFound => ("not_found", 404),
        Code::AlreadyExists => ("already_exists", 409),
        Code::PermissionDenied => ("permission_denied", 403),
        Code::ResourceExhausted => ("resource_exhausted", 429),
        Code::FailedPrecondition => ("failed_precondition", 400),
        Code::Aborted => ("aborted", 409),
        Code::OutOfRange => ("out_of_range", 400),
        Code::Unimplemented => ("unimplemented", 501),
        Code::Internal => ("internal", 500),
        Code::Unavailable => ("unavailable", 503),
        Code::DataLoss => ("data_loss", 500),
        Code::Unauthenticated => ("unauthenticated", 401),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{clients::RateLimited, refusal::ErrorReason};

    #[test]
    fn the_documented_statuses_are_those_of_the_codes() {
        let page = include_str!("../../../../docs/reference.md");
        for reason in ErrorReason::ALL {
            let (code, status) = code_and_status(reason.code());
            let has_both = |row: &str| row.starts_with(&format!("| {status} |")) && row.contains(&format!("`{code}`"));
            assert!(page.lines().any(has_both), "{code} {status}");
        }
    }

    #[test]
    fn a_retry_delay_is_rounded_up_to_seconds() {
        for (delay_ms, expected) in [(1, "1"), (1_000, "1"), (1_001, "2"), (86_400_000, "86400")] {
            let limited = RateLimited { calls_per_second: 1, retry_after: Duration::from_millis(delay_ms) };
            assert_eq!(error_response(&limited.into()).headers()[RETRY_AFTER], expected);
        }
    }
}
