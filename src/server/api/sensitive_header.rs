//! Applies the header `X-Postrider-Sensitive` of a call to its emails.

use http::{HeaderMap, HeaderValue};
use postrider_email::policy::own_headers;
use postrider_proto::v1 as pb;
use tonic::Status;

use super::errors;

pub(super) fn is_set(headers: &HeaderMap) -> bool {
    headers.get_all(own_headers::SENSITIVE).iter().any(|value| own_headers::is_sensitive_mark(value.as_bytes()))
}

/// A value that is refused marks the emails too, so that their refusal shows no secret.
pub(super) fn apply(headers: &HeaderMap, requests: &mut [pb::SendEmailRequest]) -> Result<(), Status> {
    if is_set(headers) {
        requests.iter_mut().for_each(|request| request.sensitive = true);
    }
    let is_valid = |value: &HeaderValue| {
        ["true", "false"].iter().any(|word| value.as_bytes().eq_ignore_ascii_case(word.as_bytes()))
    };
    if headers.get_all(own_headers::SENSITIVE).iter().all(is_valid) {
        return Ok(());
    }
    Err(errors::invalid_field(own_headers::SENSITIVE, "is not true or false"))
}
