//! The part of [Resend's API](https://resend.com/docs/api-reference) that sends email, for applications that use
//! Resend's SDKs.
//!
//! Each route stands for a method of `EmailService`, and passes the same layers as a Connect call of that method.

pub(super) mod response;

use std::sync::Arc;

use http::{HeaderMap, Request, Uri};
use parking_lot::Mutex;
use postrider_email::policy::{Violations, request::truncate_with_ellipsis};
use postrider_proto::v1 as pb;
use prost::Message as _;
use serde_json::value::RawValue;
use tonic::{Status, body::Body};

use super::{Call, Codec, Translator, descriptors, is_grpc, is_gzip};
use crate::{
    api::{
        context::check_count,
        errors::{self, OrStatus as _},
        request_body::{PREFIX_BYTES, one_frame, with_length},
    },
    contract::{json_request::JsonError, resend_request},
};

const BATCH_VALIDATION_HEADER: &str = "x-batch-validation";

/// How much of the name of a route an error quotes.
const QUOTED_ROUTE_BYTES: usize = 100;

/// The first segments of the paths in Resend's API. Their errors have Resend's form.
const RESOURCES: &str = "api-keys audiences automations broadcasts contact-properties contacts domains emails events \
                         inboxes logs oauth segments suppressions templates topics usage webhooks";

/// A route of Resend's API.
pub(in crate::api) enum ResendRoute {
    Send,
    SendBatch,
    Get(String),
    Cancel(String),
    /// Any other route of Resend's API, named by its method and path.
    Unsupported(String),
}

/// What a call of Resend's API tells the service besides its protobuf request. It is an extension of the request, and
/// clones share their state.
#[derive(Clone)]
pub(in crate::api) struct ResendCall {
    /// Whether one invalid email refuses the whole batch.
    pub(in crate::api) is_strict: bool,
    /// For each email, the faults and the options that were found when its JSON was read.
    readers: Arc<Mutex<Vec<resend_request::Reader>>>,
}

/// An extension of the response of `GetStatus`: the message waits for its `send_at`.
#[derive(Clone, Copy)]
pub(in crate::api) struct Scheduled;

impl ResendRoute {
    /// Returns `None` for a request that does not belong to Resend's API.
    pub(in crate::api) fn of<B>(request: &Request<B>) -> Option<Self> {
        if is_grpc(request) {
            return None;
        }
        // A base URL that ends in a slash leads to an empty segment.
        let mut segments = request.uri().path().split('/').filter(|segment| !segment.is_empty());
        let first = segments.next()?;
        let resource = RESOURCES.split(' ').find(|resource| *resource == first)?;
        let rest: Vec<&str> = segments.take(3).collect();
        Some(match (request.method().as_str(), resource, rest.as_slice()) {
            ("POST", "emails", []) => Self::Send,
            ("POST", "emails", ["batch"]) => Self::SendBatch,
            ("POST", "emails", [id, "cancel"]) => Self::Cancel((*id).to_owned()),
            ("GET", "emails", [id]) if !matches!(*id, "metrics" | "receiving") => Self::Get((*id).to_owned()),
            _ => Self::Unsupported(route_name(request.method(), resource, &rest)),
        })
    }

    pub(in crate::api) fn sends_email(&self) -> bool {
        matches!(self, Self::Send | Self::SendBatch)
    }

    /// Checks the headers, and builds the gRPC request.
    pub(super) fn to_grpc(&self, mut request: Request<Body>, translator: &Translator) -> Result<Request<Body>, Status> {
        translator.check_origin(request.headers())?;
        let path = match self {
            Self::Send => "/postrider.v1.EmailService/SendEmail",
            Self::SendBatch => "/postrider.v1.EmailService/SendEmailBatch",
            Self::Get(_) => "/postrider.v1.EmailService/GetStatus",
            Self::Cancel(_) => "/postrider.v1.EmailService/CancelEmail",
            Self::Unsupported(name) => return Err(errors::resend_route_not_supported(name)),
        };
        let headers = request.headers();
        if self.sends_email() && Codec::from_headers(headers, Codec::media_type) != Some(Codec::Json) {
            return Err(errors::invalid_field("content-type", "is not application/json"));
        }
        let method = descriptors::method(path).expect("EmailService has these methods");
        let call = Call { method, codec: Codec::Json, is_gzip: is_gzip(headers)?, timeout_ms: None };
        let resend_call = ResendCall { is_strict: is_strict(headers)?, readers: Arc::default() };

        *request.method_mut() = http::Method::POST;
        *request.uri_mut() = Uri::from_static(path);
        request.extensions_mut().insert(resend_call);
        let mut request = translator.to_grpc(request, &call);
        if let Self::Get(id) | Self::Cancel(id) = self {
            // `CancelEmailRequest` has the same encoding.
            let message = pb::GetStatusRequest { message_id: id.clone(), ..Default::default() }.encode_to_vec();
            let framed = with_length([vec![0; PREFIX_BYTES], message].concat());
            *request.body_mut() = one_frame(std::future::ready(Ok(framed)));
        }
        Ok(request)
    }
}

impl ResendCall {
    pub(super) fn read_email(&self, json: &str) -> Result<pb::SendEmailRequest, Status> {
        Ok(self.read(parse(json).or_status()?))
    }

    pub(super) fn read_batch(&self, json: &str) -> Result<pb::SendEmailBatchRequest, Status> {
        let emails = resend_request::entries(parse(json).or_status()?);
        let emails = emails.ok_or_else(|| errors::invalid_field("request", "is not a list"))?;
        check_count("request", emails.len())?;
        Ok(pb::SendEmailBatchRequest { requests: emails.into_iter().map(|email| self.read(email)).collect() })
    }

    /// Takes the reader of each email, in the order of the requests.
    pub(in crate::api) fn take_readers(&self) -> Vec<resend_request::Reader> {
        std::mem::take(&mut *self.readers.lock())
    }

    fn read(&self, email: &RawValue) -> pb::SendEmailRequest {
        let (request, reader) = resend_request::read(email);
        self.readers.lock().push(reader);
        request
    }
}

/// Names a route, as in `PATCH /emails/ID`. Only words are quoted, since a contact's ID can be an address.
fn route_name(method: &http::Method, resource: &str, rest: &[&str]) -> String {
    let mut name = format!("{method} /{resource}");
    for &segment in rest {
        let is_word = segment.bytes().all(|byte| byte.is_ascii_lowercase() || byte == b'-');
        name.push('/');
        name.push_str(if is_word { segment } else { "ID" });
    }
    truncate_with_ellipsis(name, QUOTED_ROUTE_BYTES)
}

fn parse(json: &str) -> Result<&RawValue, Violations> {
    Ok(serde_json::from_str(json).map_err(JsonError::Syntax)?)
}

fn is_strict(headers: &HeaderMap) -> Result<bool, Status> {
    match headers.get(BATCH_VALIDATION_HEADER).map(http::HeaderValue::as_bytes) {
        None | Some(b"" | b"strict") => Ok(true),
        Some(b"permissive") => Ok(false),
        Some(_) => Err(errors::invalid_field(BATCH_VALIDATION_HEADER, "is not strict or permissive")),
    }
}
