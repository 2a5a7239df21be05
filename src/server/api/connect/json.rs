//! Converts a request from JSON to protobuf.
//!
//! A `SendEmailRequest` is parsed by [`json_request`], which also parses the requests of the SQL function. Every other
//! request type is parsed with its protobuf descriptor, following protobuf's JSON mapping. Errors never quote a value
//! from the request.

use postrider_email::policy::Violations;
use postrider_proto::v1 as pb;
use prost::Message;
use prost_reflect::{DynamicMessage, FieldDescriptor, Kind, MessageDescriptor};
use serde::Deserialize;
use serde_json::value::RawValue;
use serde_path_to_error::{Path, Segment, Track};
use tonic::Status;

use super::ResendCall;
use crate::{
    api::{
        context::check_count,
        errors::{self, OrStatus as _},
        send_call::SendCall,
    },
    contract::{
        json_request::{self, JsonError},
        json_text, resend_request,
    },
};

const SEND_EMAIL: &str = "postrider.v1.SendEmailRequest";
const SEND_EMAIL_BATCH: &str = "postrider.v1.SendEmailBatchRequest";

/// The maximum number of JSON values in a batch. For comparison, 1,000 emails with 100 named recipients each contain
/// 300,000 values.
const MAX_BATCH_VALUES: usize = 500_000;

/// The memory reserved for each JSON value while a request is decoded. An empty object is only 2 bytes of text, but
/// becomes a struct or a tree node.
const BYTES_PER_VALUE: usize = 256;

/// Some Windows editors and shells start a file with this mark. A parser may ignore it (RFC 8259, section 8.1).
const BYTE_ORDER_MARK: char = '\u{feff}';

/// A JSON request that is not decoded yet. Its values have been counted, to estimate the memory that decoding needs.
pub(super) struct JsonRequest {
    text: String,
    message: MessageDescriptor,
    values: usize,
    send_call: Option<SendCall>,
    resend_call: Option<ResendCall>,
}

impl JsonRequest {
    /// Fails if the body is not UTF-8, or has too many values. With `resend_call`, the JSON has the form of Resend's API.
    pub(super) fn new(
        mut body: Vec<u8>,
        message: MessageDescriptor,
        resend_call: Option<ResendCall>,
    ) -> Result<Self, Status> {
        if [SEND_EMAIL, SEND_EMAIL_BATCH].contains(&message.full_name()) {
            json_text::mark_broken_characters(&mut body);
        }
        let text = String::from_utf8(body).map_err(|error| {
            let position = error.utf8_error().valid_up_to() + 1;
            errors::invalid_field("request", format!("is not UTF-8 at byte {position}"))
        })?;
        let limit = if message.full_name() == SEND_EMAIL_BATCH { MAX_BATCH_VALUES } else { json_request::MAX_VALUES };
        let count_values = if resend_call.is_some() { resend_request::count_values } else { json_text::count_values };
        let values = count_values(text.as_bytes());
        if values > limit {
            return Err(errors::invalid_field("request", format!("has more than {limit} values")));
        }
        Ok(Self { text, message, values, send_call: None, resend_call })
    }

    /// Names the call that is told which emails the request was about, if it cannot be decoded.
    pub(super) fn of_call(self, send_call: Option<SendCall>) -> Self {
        Self { send_call, ..self }
    }

    /// The bytes to reserve for the text and its decoded values.
    pub(super) fn memory(&self) -> usize {
        self.text.len() + self.values * BYTES_PER_VALUE
    }

    /// Appends the request to the buffer, as protobuf. An empty text is an empty request, as it is in protobuf.
    pub(super) fn encode(self, buffer: Vec<u8>) -> Result<Vec<u8>, Status> {
        let Self { text, message, send_call, resend_call, .. } = self;
        let json = text.trim_prefix(BYTE_ORDER_MARK);
        let json = if json.is_empty() { "{}" } else { json };
        if let Some(call) = resend_call {
            return Ok(match message.full_name() {
                SEND_EMAIL_BATCH => encode(call.read_batch(json)?, text, buffer),
                _ => encode(call.read_email(json)?, text, buffer),
            });
        }
        let describe = || {
            if let Some(call) = &send_call {
                call.set_invalid_json(json.as_bytes());
            }
        };
        // Keep long strings out of error texts. For a single email, `json_request` does that itself.
        if message.full_name() != SEND_EMAIL {
            check_shortened(json, &message).inspect_err(|_| describe()).or_status()?;
        }
        Ok(match message.full_name() {
            SEND_EMAIL => encode(read_email(json).inspect_err(|_| describe()).or_status()?, text, buffer),
            SEND_EMAIL_BATCH => encode(read_batch(json).inspect_err(|_| describe())?, text, buffer),
            _ => encode(read_message(json, &message).or_status()?, text, buffer),
        })
    }
}

/// Looks for errors in a copy of the JSON whose long strings are shortened. serde's errors quote the offending string,
/// so parsing the full text first could build a very large error.
fn check_shortened(json: &str, message: &MessageDescriptor) -> Result<(), Violations> {
    let Some(short) = json_text::shortened(json.as_bytes()) else { return Ok(()) };
    let short = String::from_utf8_lossy(&short);
    let result = match message.full_name() {
        SEND_EMAIL_BATCH => split_batch(&short).map(drop),
        _ => read_message(&short, message).map(drop),
    };
    // Positions in the shortened copy are wrong, so a syntax error is looked up again in the full text.
    result.map_err(|violations| json_text::syntax_error(json.as_bytes()).map_or(violations, not_json))
}

/// Appends the request to the buffer as protobuf. Frees the JSON text first, so that at most two of the three forms
/// (JSON, struct, protobuf) are in memory at the same time.
fn encode(request: impl Message, text: String, mut buffer: Vec<u8>) -> Vec<u8> {
    drop(text);
    buffer.reserve_exact(request.encoded_len());
    request.encode(&mut buffer).expect("a vector grows as needed");
    buffer
}

fn read_email(json: &str) -> Result<pb::SendEmailRequest, Violations> {
    Ok(json_request::read(json.as_bytes(), None)?)
}

/// A `SendEmailBatchRequest` whose requests are still raw JSON.
#[derive(Deserialize)]
#[serde(deny_unknown_fields, expecting = "an object with \"requests\"")]
struct Batch<'a> {
    #[serde(borrow)]
    requests: Option<Vec<&'a RawValue>>,
}

fn split_batch(json: &str) -> Result<Vec<&RawValue>, Violations> {
    let mut reader = serde_json::Deserializer::from_str(json);
    let batch: Batch<'_> = serde_path_to_error::deserialize(&mut reader).map_err(|error| {
        if error.inner().is_data() {
            Violations::from(JsonError::from_serde(error.path().to_string(), error.inner()))
        } else {
            not_json(error.into_inner())
        }
    })?;
    reader.end().map_err(not_json)?;
    Ok(batch.requests.unwrap_or_default())
}

/// A request that cannot be read fails the whole batch, as invalid protobuf does.
fn read_batch(json: &str) -> Result<pb::SendEmailBatchRequest, Status> {
    let texts = split_batch(json).or_status()?;
    check_count("requests", texts.len())?;
    let mut requests = Vec::with_capacity(texts.len());
    for (index, text) in texts.into_iter().enumerate() {
        let request = read_email(text.get()).map_err(|violations| with_batch_index(index, &violations)).or_status()?;
        requests.push(request);
    }
    Ok(pb::SendEmailBatchRequest { requests })
}

/// Prefixes the violations of one request with its position in the batch.
fn with_batch_index(index: usize, violations: &Violations) -> Violations {
    let mut prefixed = Violations::default();
    for violation in violations.listed() {
        let field = match violation.field.as_str() {
            "request" => format!("requests[{index}]"),
            field => format!("requests[{index}].{field}"),
        };
        prefixed.add(field, violation.description.as_str());
    }
    prefixed
}

fn read_message(json: &str, message: &MessageDescriptor) -> Result<DynamicMessage, Violations> {
    let mut reader = serde_json::Deserializer::from_str(json);
    let mut track = Track::new();
    let tracked = serde_path_to_error::Deserializer::new(&mut reader, &mut track);
    match DynamicMessage::deserialize(message.clone(), tracked) {
        Ok(request) => reader.end().map(|()| request).map_err(not_json),
        Err(error) if error.is_data() => Err(wrong_value(message, &track.path(), &error)),
        Err(error) => Err(not_json(error)),
    }
}

fn not_json(error: serde_json::Error) -> Violations {
    JsonError::Syntax(error).into()
}

/// Builds a violation that names the field and the type it expects. It matches on the error's text, because
/// prost-reflect's errors have no codes.
fn wrong_value(request: &MessageDescriptor, path: &Path, error: &serde_json::Error) -> Violations {
    let text = error.to_string();
    let is_top_level = path.iter().len() == 0;
    if let Some((name, _)) = text.strip_prefix("unrecognized field name '").and_then(|rest| rest.rsplit_once('\'')) {
        let field = if is_top_level { name.to_owned() } else { format!("{path}.{name}") };
        return Violations::one(field, "is not a known field");
    }
    let cause = match (field_at(request, path), path.iter().next_back()) {
        _ if text.starts_with("multiple fields provided") => "has several fields of which only one may be set".into(),
        (Some(field), Some(Segment::Map { .. })) if field.is_list() => "is not a list".into(),
        (Some(field), _) => format!("is not {}", describe_type(&field.kind())),
        (None, _) if is_top_level => "is not an object".into(),
        (None, _) => "has a value of the wrong type".into(),
    };
    Violations::one(if is_top_level { "request".to_owned() } else { path.to_string() }, cause)
}

/// Returns the descriptor of the last field in the path.
fn field_at(request: &MessageDescriptor, path: &Path) -> Option<FieldDescriptor> {
    let mut message = Some(request.clone());
    let mut last_field = None;
    for segment in path {
        let Segment::Map { key } = segment else { continue };
        let outer = message?;
        let field = outer.get_field_by_json_name(key).or_else(|| outer.get_field_by_name(key))?;
        message = field.kind().as_message().cloned();
        last_field = Some(field);
    }
    last_field
}

fn describe_type(kind: &Kind) -> String {
    match kind {
        Kind::Message(message) if message.full_name() == "google.protobuf.Timestamp" => {
            "a time like 2026-12-24T18:00:00Z".into()
        }
        Kind::Message(_) => "an object".into(),
        Kind::Enum(values) => {
            let example = values.get_value(1).unwrap_or_else(|| values.default_value());
            format!("a value of {}, such as {}", values.name(), example.name())
        }
        Kind::String => "a string".into(),
        Kind::Bytes => "base64".into(),
        Kind::Bool => "true or false".into(),
        number => format!("a number of the type {number:?}"),
    }
}

#[cfg(test)]
mod tests;
