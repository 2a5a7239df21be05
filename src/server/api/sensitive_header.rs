//! Applies the header `X-Postrider-Sensitive` of a call to its emails.

use http::HeaderMap;
use postrider_email::policy::own_headers;
use postrider_proto::v1 as pb;

pub(super) fn is_set(headers: &HeaderMap) -> bool {
    headers.get_all(own_headers::SENSITIVE).iter().any(|value| own_headers::is_sensitive_mark(value.as_bytes()))
}

pub(super) fn apply(headers: &HeaderMap, requests: &mut [pb::SendEmailRequest]) {
    if is_set(headers) {
        requests.iter_mut().for_each(|request| request.sensitive = true);
    }
}
