//! Calls an adapter so that a panic in it fails only that call.

use std::panic::AssertUnwindSafe;

use futures_util::FutureExt as _;
use postrider_email::delivery::{Check, Outcome};

use super::{Provider, SendRequest};

/// The adapter panicked. If it was sending, the provider may have the email.
#[derive(Debug, thiserror::Error)]
#[error("the adapter panicked")]
pub struct AdapterPanicked;

/// Calls [`Provider::send`], and catches a panic.
pub async fn guarded_send(adapter: &dyn Provider, request: SendRequest) -> Result<Outcome, AdapterPanicked> {
    catch_panic(async { adapter.send(request).await }).await
}

/// Calls [`Provider::check`], and catches a panic.
pub async fn guarded_check(adapter: &dyn Provider) -> Result<Check, AdapterPanicked> {
    catch_panic(async { adapter.check().await }).await
}

/// `call` must be an `async` block around the whole call, since an adapter can panic before it returns its future.
async fn catch_panic<T>(call: impl Future<Output = T>) -> Result<T, AdapterPanicked> {
    // This is unwind safe, because the adapter owns the request, which is dropped if it panics.
    AssertUnwindSafe(call).catch_unwind().await.map_err(|_| AdapterPanicked)
}

#[cfg(test)]
mod tests {
    use futures_util::future::BoxFuture;
    use postrider_email::delivery::ProviderName;

    use super::*;
    use crate::Capabilities;

    struct PanickingAdapter;

    impl Provider for PanickingAdapter {
        fn name(&self) -> &ProviderName {
            panic!("in name")
        }

        fn capabilities(&self) -> &Capabilities {
            panic!("in capabilities")
        }

        fn send(&self, _: SendRequest) -> BoxFuture<'_, Outcome> {
            panic!("in send")
        }

        fn check(&self) -> BoxFuture<'_, Check> {
            panic!("in check")
        }
    }

    #[tokio::test]
    async fn a_panic_before_the_adapter_returns_its_future_is_caught() {
        assert!(guarded_check(&PanickingAdapter).await.is_err());
    }
}
