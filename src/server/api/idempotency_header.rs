//! Applies the `Idempotency-Key` header to each email whose request has no idempotency key of its own.

use http::HeaderMap;
use postrider_email::policy::request::{MAX_IDEMPOTENCY_KEY_BYTES, is_idempotency_key};
use postrider_proto::v1 as pb;
use tonic::Status;

use super::errors;

pub(super) const HEADER: &str = "idempotency-key";

/// Uses the header as the key of a `SendEmail` request that has none.
pub(super) fn apply(headers: &HeaderMap, request: &mut pb::SendEmailRequest) -> Result<(), Status> {
    apply_with_suffix(headers, request, "")
}

/// For each request that has no key, builds a key from the header and the request's index, such as `order-1[0]`.
pub(super) fn apply_to_batch(headers: &HeaderMap, requests: &mut [pb::SendEmailRequest]) -> Result<(), Status> {
    if !headers.contains_key(HEADER) {
        return Ok(());
    }
    for (index, request) in requests.iter_mut().enumerate() {
        apply_with_suffix(headers, request, &format!("[{index}]"))?;
    }
    Ok(())
}

/// An invalid header is refused, not ignored: otherwise the caller would wrongly believe that a retry is safe.
fn apply_with_suffix(headers: &HeaderMap, request: &mut pb::SendEmailRequest, suffix: &str) -> Result<(), Status> {
    if !request.idempotency_key.is_empty() {
        return Ok(());
    }
    let mut values = headers.get_all(HEADER).iter().filter(|value| !value.is_empty());
    let Some(value) = values.next() else { return Ok(()) };
    if values.any(|other| other != value) {
        return Err(errors::invalid_field(HEADER, "is given twice, with different values"));
    }
    if let Ok(text) = str::from_utf8(value.as_bytes()) {
        let key = format!("{text}{suffix}");
        if is_idempotency_key(&key) {
            request.idempotency_key = key;
            return Ok(());
        }
    }
    let cause = format!("is not up to {MAX_IDEMPOTENCY_KEY_BYTES} bytes of UTF-8 without control characters");
    Err(errors::invalid_field(HEADER, cause))
}

#[cfg(test)]
mod tests {
    use http::{HeaderName, HeaderValue};

    use super::*;

    /// Applies the header `values` to a batch of requests with `request_keys`. Returns the resulting keys, or the
    /// error.
    fn keys(values: &[&[u8]], request_keys: &[&str]) -> Result<Vec<String>, String> {
        let header = |value: &&[u8]| (HeaderName::from_static(HEADER), HeaderValue::from_bytes(value).expect("valid"));
        let request = |key: &&str| pb::SendEmailRequest { idempotency_key: (*key).to_owned(), ..Default::default() };
        let mut requests: Vec<_> = request_keys.iter().map(request).collect();
        apply_to_batch(&values.iter().map(header).collect(), &mut requests)
            .map_err(|error| error.message().to_owned())?;
        Ok(requests.into_iter().map(|request| request.idempotency_key).collect())
    }

    #[test]
    fn only_requests_without_a_key_get_the_header_with_their_index() {
        assert_eq!(keys(&[b"a", b"a"], &["", "own", ""]).expect("valid"), ["a[0]", "own", "a[2]"]);
        assert_eq!(keys(&[b""], &[""]).expect("valid"), [""]);
        assert_eq!(keys(&[b"\xff"], &["own"]).expect("the header is not needed"), ["own"]);
    }

    #[test]
    fn the_longest_key_fits_each_position_of_a_batch() {
        let keys = keys(&[&[b'k'; 256]], &[""; 1_000]).expect("valid");
        assert_eq!(keys[999], format!("{}[999]", "k".repeat(256)));
    }

    #[test]
    fn an_invalid_header_is_refused() {
        let cases: [(&[&[u8]], &str); 4] = [
            (&[b"a", b"b"], "is given twice"),
            (&[b"\xff"], "is not up to 256 bytes"),
            (&[b"a\tb"], "is not up to 256 bytes"),
            (&[&[b'k'; 257]], "is not up to 256 bytes"),
        ];
        for (values, cause) in cases {
            let message = keys(values, &[""]).expect_err("refused");
            assert!(message.contains(&format!("idempotency-key: {cause}")), "{message}");
        }
    }
}
