//! Reads the body of a Connect call (JSON or protobuf over plain HTTP) within its limits, and passes it on as the body
//! of a gRPC call.
//!
//! gRPC puts the length before the protobuf message, so the whole body is read first. This module reserves memory for
//! the body, and the gRPC call takes that reservation over.

use bytes::Bytes;
use postrider_net::Growth;
use prost_reflect::MessageDescriptor;
use tonic::{Status, body::Body};

use super::{Codec, ResendCall, convert, json::JsonRequest};
use crate::api::{
    errors,
    request_body::{Coding, Compressed, Limits, PREFIX_BYTES, one_frame, receive, with_length},
    send_call::SendCall,
};

/// The unread body of a call.
pub(super) struct Upload {
    pub(super) body: Body,
    /// The value of `Content-Length`, if the request has one.
    pub(super) length: Option<usize>,
    pub(super) is_gzip: bool,
    pub(super) limits: Limits,
    /// `None` if the call sends no email.
    pub(super) send_call: Option<SendCall>,
    /// `Some` if the JSON has the form of Resend's API.
    pub(super) resend_call: Option<ResendCall>,
}

impl Upload {
    /// Converts this to a body with one gRPC message. If the request is refused, that body yields the error instead.
    pub(super) fn into_grpc(self, message: MessageDescriptor, codec: Codec) -> Body {
        one_frame(self.translate(message, codec))
    }

    async fn translate(mut self, message: MessageDescriptor, codec: Codec) -> Result<Bytes, Status> {
        let limits = self.limits.clone();
        let framed = match codec {
            Codec::Proto => self.read(PREFIX_BYTES).await?,
            Codec::Json => {
                let send_call = self.send_call.take();
                let resend_call = self.resend_call.take();
                let json = self.read(0).await?;
                let bytes = json.len();
                // On a blocking thread, the conversion goes on after the call's deadline, and its memory must stay
                // reserved until it ends.
                let limits = limits.clone();
                let conversion = move || {
                    let request = JsonRequest::new(json, message, resend_call)?.of_call(send_call);
                    reserve_decoded(&limits, request.memory())?;
                    request.encode(vec![0; PREFIX_BYTES])
                };
                convert(bytes, conversion).await?
            }
        };
        Ok(with_length(framed))
    }

    /// Returns the decompressed body after `offset` zero bytes.
    async fn read(self, offset: usize) -> Result<Vec<u8>, Status> {
        let Self { body, length, is_gzip, limits, .. } = self;
        // Check and admit the length before the first read, which sends `100 Continue` to a client that waits for it.
        let length = length.unwrap_or(0);
        let mut growth = Growth::default();
        if is_gzip {
            limits.check_size(length)?;
            let data = receive(body, Vec::new(), &limits, &mut growth).await.map_err(add_error_details)?.into();
            let compressed = Compressed { coding: Coding::Gzip, data, invalid: not_gzip };
            return compressed.decompress(offset, &limits, growth).await;
        }
        limits.admit(length).await?;
        let mut buffer = Vec::with_capacity(offset + length);
        buffer.resize(offset, 0);
        let buffer = receive(body, buffer, &limits, &mut growth).await.map_err(add_error_details)?;
        limits.admit(buffer.len() - offset).await?;
        Ok(buffer)
    }
}

/// Grows the reservation to the memory of the decoded JSON, which may exceed the size limit of the body.
fn reserve_decoded(limits: &Limits, bytes: usize) -> Result<(), Status> {
    let Some(memory) = &limits.memory else { return Ok(()) };
    let max = memory.budget().max_per_request();
    if bytes > max {
        return Err(errors::request_needs_too_much_memory(max));
    }
    memory.grow_to(bytes).map_err(|_| errors::memory_full())
}

fn not_gzip() -> Status {
    errors::invalid_field("request", "is not gzip, which content-encoding names")
}

/// Turns a transport error, which has no details, into an error of the API. Other errors pass unchanged.
fn add_error_details(error: Status) -> Status {
    if error.details().is_empty() {
        return errors::invalid_field("request", "has an incomplete body, or an invalid chunk");
    }
    error
}
