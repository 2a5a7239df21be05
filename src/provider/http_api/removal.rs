//! Removes an address from a provider's own suppression lists. The result does not affect the provider's health.

use std::time::Duration;

use futures_util::future::join_all;
use http::Method;
use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, utf8_percent_encode};
use postrider_email::{delivery::SuppressionReason, message::EmailAddress};
use postrider_net::outbound::{ApiResponse, Request, RequestFailure};
use tokio::time::{Instant, sleep, timeout_at};

use super::{ApiEndpoint, HttpApiProvider};

/// The characters to percent-encode: all except the unreserved ones (RFC 3986, section 2.3). Some servers read a "+" in
/// a path as a space.
const RESERVED: &AsciiSet = &NON_ALPHANUMERIC.remove(b'-').remove(b'.').remove(b'_').remove(b'~');

/// The wait after a 429 without Retry-After. SES allows one such request a second.
const RETRY_DELAY: Duration = Duration::from_secs(1);
const MAX_RETRIES: u32 = 3;

/// The result of removing an address at a provider. If the provider has several lists, `Failed` takes precedence over
/// `Removed`, and `Removed` over `NotListed` (the order of the variants).
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Removal {
    /// The provider did not have the address.
    NotListed,
    /// The provider confirmed the removal.
    Removed,
    /// The address may still be listed. The text gives the reason, and contains no address.
    Failed(String),
}

/// One request for each of the provider's suppression lists, or the reason why the requests cannot be built. Each
/// comes with the reason of its list's entries, which is `None` if the list mixes reasons.
pub(crate) type RemovalRequests = Result<Vec<(Option<SuppressionReason>, Request)>, &'static str>;

impl Removal {
    pub(crate) fn by_status(response: &ApiResponse) -> Self {
        match response.status {
            200..300 => Self::Removed,
            404 => Self::NotListed,
            status @ (401 | 403) => Self::Failed(format!("HTTP {status}: the key may not change suppressions")),
            status => Self::Failed(format!("HTTP {status}")),
        }
    }

    fn from_failure(failure: RequestFailure) -> Self {
        let (_, cause) = failure.signal();
        Self::Failed(cause.map_or_else(|| "no answer".to_owned(), |cause| cause.to_string()))
    }
}

impl ApiEndpoint {
    /// A DELETE request for `path`, with the address appended as the last segment.
    pub(crate) fn delete(&self, path: &[&str], address: &EmailAddress) -> Request {
        let mut request = Request { method: Method::DELETE, ..self.get(path) };
        let path = format!("{}/{}", request.url.path(), utf8_percent_encode(address.as_str(), RESERVED));
        request.url.set_path(&path);
        request
    }
}

impl HttpApiProvider {
    pub(super) async fn remove_from_lists(&self, requests: RemovalRequests) -> Removal {
        let results = match requests {
            Ok(requests) => join_all(requests.into_iter().map(|(_, request)| self.remove_from_list(request))).await,
            Err(reason) => return Removal::Failed(reason.to_owned()),
        };
        results.into_iter().max().unwrap_or(Removal::NotListed)
    }

    async fn remove_from_list(&self, request: Request) -> Removal {
        // An operator's command is waiting for this result. Use half the timeout of a send, so that with the default
        // settings the result arrives before that command times out.
        let deadline = Instant::now() + self.client.timeout / 2;
        let mut retries = 0;
        loop {
            let response = match self.request_removal(request.clone(), deadline).await {
                Ok(response) => response,
                Err(failed) => return failed,
            };
            let delay = response.retry_after().unwrap_or(RETRY_DELAY);
            let may_retry = retries < MAX_RETRIES && delay < deadline.duration_since(Instant::now());
            if response.status != 429 || !may_retry {
                return self.api.classify_removal(&response);
            }
            sleep(delay).await;
            retries += 1;
        }
    }

    async fn request_removal(&self, request: Request, deadline: Instant) -> Result<ApiResponse, Removal> {
        let request = match timeout_at(deadline, self.api.authorize(request)).await {
            Ok(Ok(request)) => request,
            Ok(Err(refusal)) => return Err(Removal::Failed(refusal.cause.to_string())),
            Err(_) => return Err(Removal::from_failure(RequestFailure::Timeout)),
        };
        self.client.exchange(request, deadline).await.map_err(Removal::from_failure)
    }
}
