//! Sends requests to the S3 bucket. Each request has a time limit and is recorded in the metrics.

use std::{
    error::Error,
    fmt,
    ops::Range,
    panic::AssertUnwindSafe,
    sync::{
        Arc,
        atomic::{AtomicBool, Ordering::Relaxed},
    },
    time::Duration,
};

use bytes::Bytes;
use futures_util::{
    FutureExt as _, StreamExt as _, TryStreamExt as _,
    future::BoxFuture,
    stream::{self, BoxStream},
};
use object_store::{
    BackoffConfig, ClientOptions, CredentialProvider, ObjectMeta, ObjectStore as _, ObjectStoreExt as _, PutPayload,
    RetryConfig,
    aws::{AmazonS3, AmazonS3Builder, AwsCredential},
    client::{HttpClient, HttpConnector},
    list::{PaginatedListOptions, PaginatedListStore as _},
    path::Path,
};
use postrider_config::{AwsPartition, ContentStoreSettings, Reloadable};
use postrider_monitoring::telemetry;
use postrider_net::{
    credentials::AwsKeys,
    outbound::{SettingsError, http_client_builder},
};
use tokio::time::{Instant, timeout};
use url::Url;

use super::{RequestError, RequestErrorKind};

/// The region used to sign requests if the settings name none. Stores that have no regions expect this value.
const DEFAULT_REGION: &str = "us-east-1";

/// Retries are few and quick, since a client's call waits for the request, or a message holds a send slot meanwhile.
const MAX_RETRIES: usize = 3;
const BACKOFF: BackoffConfig =
    BackoffConfig { init_backoff: Duration::from_millis(50), max_backoff: Duration::from_millis(400), base: 2.0 };

const MAX_REASON_CHARS: usize = 300;

pub(super) struct Bucket {
    /// The bucket's URL, for error messages and check results.
    pub(super) address: String,
    client: AmazonS3,
    /// A client that sends one delete request for each object, since some stores lack `DeleteObjects`.
    single_delete_client: AmazonS3,
    needs_single_deletes: AtomicBool,
    keys: Reloadable<AwsKeys>,
    timeout: Duration,
}

impl Bucket {
    pub(super) fn new(name: &str, settings: &ContentStoreSettings) -> Result<Self, SettingsError> {
        let region = region(settings);
        let http = http_client_builder(settings.ca_file.as_ref())?.build();
        let http = http.map_err(|error| SettingsError::new("url", error))?;
        let (endpoint, is_virtual_hosted) = endpoint(name, region, settings.url.as_deref())?;
        let address = if is_virtual_hosted { endpoint.clone() } else { format!("{endpoint}/{name}") };
        let keys = Reloadable::new(AwsKeys::for_content_store(settings, region)?);

        let builder = AmazonS3Builder::new()
            .with_bucket_name(name)
            .with_region(region)
            // Without TLS, only the signature tells the store that an upload was not damaged on its way.
            .with_unsigned_payload(endpoint.starts_with("https:"))
            .with_endpoint(endpoint)
            .with_virtual_hosted_style_request(is_virtual_hosted)
            // Without explicit credentials, the client would query the instance metadata service.
            .with_credentials(Arc::new(Credentials(keys.clone())))
            .with_http_connector(Connector(HttpClient::new(http)))
            .with_retry(RetryConfig { backoff: BACKOFF, max_retries: MAX_RETRIES, retry_timeout: settings.timeout });
        Ok(Self {
            address,
            client: build_client(builder.clone())?,
            single_delete_client: build_client(builder.with_disable_bulk_delete(true))?,
            needs_single_deletes: AtomicBool::new(false),
            keys,
            timeout: settings.timeout,
        })
    }

    pub(super) fn replace_keys(&self, settings: &ContentStoreSettings) -> Result<(), SettingsError> {
        self.keys.set(AwsKeys::for_content_store(settings, region(settings))?);
        Ok(())
    }

    /// Returns the version of the object, if versioning is enabled for the bucket.
    pub(super) async fn write(&self, path: &Path, parts: PutPayload) -> Result<Option<String>, RequestError> {
        let written = self.request("write", parts.content_length() as u64, self.client.put(path, parts)).await?;
        // While versioning is suspended, the version of each object is `null`.
        Ok(written.version.filter(|version| !version.is_empty() && version != "null"))
    }

    pub(super) async fn read(&self, path: &Path, range: Range<u64>) -> Result<Bytes, RequestError> {
        let length = range.end - range.start;
        let bytes = self.request("read", length, self.client.get_range(path, range)).await?;
        if bytes.len() as u64 != length {
            return Err(RequestError::new(RequestErrorKind::NotFound, "the object is too short"));
        }
        Ok(bytes)
    }

    /// Lists the direct subfolders of `folder`.
    pub(super) async fn folders(&self, folder: &Path) -> Result<Vec<Path>, RequestError> {
        Ok(self.request("list", 0, self.client.list_with_delimiter(Some(folder))).await?.common_prefixes)
    }

    /// Lists a page of at most 1,000 files below a folder, starting after `after`. If there are more, it also returns
    /// the page's last file as the next cursor.
    ///
    /// It uses no continuation token, because in SeaweedFS 4.09 that token skips the rest of a nested folder.
    pub(super) async fn files(
        &self,
        folder: &Path,
        after: Option<&Path>,
    ) -> Result<(Vec<ObjectMeta>, Option<Path>), RequestError> {
        let options = PaginatedListOptions { offset: after.map(Path::to_string), ..Default::default() };
        let prefix = format!("{folder}/");
        let page = self.request("list", 0, self.client.list_paginated(Some(&prefix), options)).await?;
        let files = page.result.objects;
        let has_more = page.page_token.is_some_and(|token| !token.is_empty());
        // The cursor must advance, or a store that ignores `after` would be listed forever.
        let cursor = match files.last() {
            Some(last) if has_more && after.is_none_or(|after| last.location > *after) => Some(last.location.clone()),
            _ => None,
        };
        Ok((files, cursor))
    }

    /// Deletes the files in chunks that are small enough for a slow store to answer within the timeout.
    pub(super) async fn delete(&self, paths: Vec<Path>) -> Result<(), RequestError> {
        for chunk in paths.chunks(100) {
            if !self.needs_single_deletes.load(Relaxed) {
                // Stores without `DeleteObjects` refuse it with various statuses, so any error except a timeout falls
                // back to single deletes.
                match self.delete_in_bulk(chunk).await {
                    Ok(()) => continue,
                    Err(error) if error.kind == RequestErrorKind::Timeout => return Err(error),
                    Err(_) => {}
                }
            }
            let deleted = self.delete_singly(chunk).await;
            self.needs_single_deletes.store(deleted.is_ok(), Relaxed);
            deleted?;
        }
        Ok(())
    }

    async fn delete_in_bulk(&self, paths: &[Path]) -> Result<(), RequestError> {
        let deleted = self.client.delete_stream(stream_of(paths));
        self.request("delete", 0, deleted.try_collect::<Vec<Path>>()).await.map(drop)
    }

    async fn delete_singly(&self, paths: &[Path]) -> Result<(), RequestError> {
        let deleted = self.single_delete_client.delete_stream(stream_of(paths)).map(|result| match result {
            // Another process has deleted it.
            Ok(_) | Err(object_store::Error::NotFound { .. }) => Ok(()),
            Err(error) => Err(error),
        });
        self.request("delete", 0, deleted.try_collect::<()>()).await
    }

    /// The timeout of a request that transfers this many bytes: the configured timeout plus one second per megabyte.
    pub(super) fn time_limit(&self, bytes: u64) -> Duration {
        self.timeout + Duration::from_secs(bytes / 1_000_000)
    }

    async fn request<T>(
        &self,
        operation: &'static str,
        bytes: u64,
        request: impl Future<Output = object_store::Result<T>>,
    ) -> Result<T, RequestError> {
        let started_at = Instant::now();
        let limit = self.time_limit(bytes);
        // The `object_store` client panics on some invalid responses.
        let result = match timeout(limit, AssertUnwindSafe(Box::pin(request)).catch_unwind()).await {
            Ok(Ok(result)) => result.map_err(RequestError::from),
            Ok(Err(_)) => Err(RequestError::new(RequestErrorKind::Other, "the answer is invalid")),
            Err(_) => Err(RequestError::no_answer(limit)),
        };
        let outcome = result.as_ref().map(|_| bytes).map_err(|error| error.kind.as_str());
        telemetry::record_content_request(operation, started_at.elapsed(), outcome);
        result
    }
}

fn build_client(builder: AmazonS3Builder) -> Result<AmazonS3, SettingsError> {
    builder.build().map_err(|error| SettingsError::new("url", error))
}

fn stream_of(paths: &[Path]) -> BoxStream<'static, object_store::Result<Path>> {
    let paths: Vec<object_store::Result<Path>> = paths.iter().cloned().map(Ok).collect();
    stream::iter(paths).boxed()
}

fn region(settings: &ContentStoreSettings) -> &str {
    settings.region.as_deref().unwrap_or(DEFAULT_REGION)
}

/// Returns the endpoint URL, and whether its host contains the bucket's name (virtual-hosted style).
fn endpoint(bucket: &str, region: &str, url: Option<&str>) -> Result<(String, bool), SettingsError> {
    let domain = AwsPartition::for_region(region).domain;
    let (url, is_virtual_hosted) = match url {
        Some(url) => (url.to_owned(), false),
        // The certificate of Amazon S3 does not cover a name with dots.
        None if bucket.contains('.') => (format!("https://s3.{region}.{domain}"), false),
        None => (format!("https://{bucket}.s3.{region}.{domain}"), true),
    };
    // The client signs the URL as it is given, so normalize it to the form in which it is sent.
    let url = Url::parse(&url).map_err(|error| SettingsError::new("url", error))?;
    http::Uri::try_from(url.as_str()).map_err(|error| SettingsError::new("url", error))?;
    Ok((url.as_str().trim_end_matches('/').to_owned(), is_virtual_hosted))
}

impl From<object_store::Error> for RequestError {
    fn from(error: object_store::Error) -> Self {
        let causes = std::iter::successors(Some(&error as &dyn Error), |&error| error.source());
        let root_cause = causes.last().map(ToString::to_string).unwrap_or_default();
        let reason = status_and_code(&root_cause);
        let kind = match error {
            object_store::Error::NotFound { .. } => RequestErrorKind::NotFound,
            object_store::Error::PermissionDenied { .. } | object_store::Error::Unauthenticated { .. } => {
                RequestErrorKind::Denied
            }
            // The range begins after the end of the object.
            _ if reason.starts_with("416 ") => RequestErrorKind::NotFound,
            _ => RequestErrorKind::Other,
        };
        Self::new(kind, reason)
    }
}

/// Reduces an error response to its status and the S3 error code. The rest is dropped, because it may quote the request
/// with its session token.
fn status_and_code(text: &str) -> String {
    let (status, body) = match text.strip_prefix("Server returned non-2xx status code: ") {
        Some(answer) => answer.split_at(answer.find(": ").map_or(answer.len(), |end| end + 2)),
        None => text.split_once('<').unwrap_or((text, "")),
    };
    let code = body.split_once("Code>").and_then(|(_, rest)| rest.split('<').next()).unwrap_or_default();
    let reason: String =
        status.chars().chain(code.chars()).filter(|c| !c.is_control()).take(MAX_REASON_CHARS).collect();
    reason.trim_end_matches([':', ' ']).to_owned()
}

/// Makes `object_store` use our HTTP client, which handles TLS, proxies and redirects as it does for providers.
#[derive(Debug)]
struct Connector(HttpClient);

impl HttpConnector for Connector {
    fn connect(&self, _: &ClientOptions) -> object_store::Result<HttpClient> {
        Ok(self.0.clone())
    }
}

struct Credentials(Reloadable<AwsKeys>);

impl fmt::Debug for Credentials {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Credentials").finish_non_exhaustive()
    }
}

impl CredentialProvider for Credentials {
    type Credential = AwsCredential;

    fn get_credential<'this: 'future, 'future>(
        &'this self,
    ) -> BoxFuture<'future, object_store::Result<Arc<AwsCredential>>> {
        async {
            let source = self.0.get();
            let keys = source.get().await.map_err(|error| object_store::Error::Unauthenticated {
                path: String::new(),
                source: error.cause().into(),
            })?;
            Ok(Arc::new(AwsCredential {
                key_id: keys.access_key_id().to_owned(),
                secret_key: keys.secret_access_key().to_owned(),
                token: keys.session_token().map(str::to_owned),
            }))
        }
        .boxed()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_host_has_the_bucket_only_at_amazon_and_without_dots() {
        for (bucket, region, url, expected, is_virtual_hosted) in [
            ("mail", "eu-central-1", None, "https://mail.s3.eu-central-1.amazonaws.com", true),
            ("mail.shop", "cn-north-1", None, "https://s3.cn-north-1.amazonaws.com.cn", false),
            ("mail", "us-east-1", Some("HTTPS://Store.example:443/"), "https://store.example", false),
        ] {
            assert_eq!(endpoint(bucket, region, url).ok(), Some((expected.to_owned(), is_virtual_hosted)));
        }
    }

    #[test]
    fn only_the_code_of_an_error_document_is_kept() {
        let text = "Server returned non-2xx status code: 403 Forbidden: <?xml version=\"1.0\"?>\n<Error>\
                    <Code>SignatureDoesNotMatch</Code><CanonicalRequest>x-amz-security-token:secret</CanonicalRequest>";
        assert_eq!(status_and_code(text), "403 Forbidden: SignatureDoesNotMatch");
        let text = "Server returned non-2xx status code: 502 Bad Gateway: {\"token\": \"secret\"}";
        assert_eq!(status_and_code(text), "502 Bad Gateway");
        assert_eq!(status_and_code("Connection refused"), "Connection refused");
    }
}
