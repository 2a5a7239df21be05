//! Asks another process to test a provider or to send a notice through it, and runs such requests from other processes.
//! A process has to ask if it does not send through that provider itself. Requests and answers go through the database.

use std::time::Duration;

use postrider_email::delivery::{CheckStep, ProviderName, ProviderRequest};
use postrider_store::{CheckStore, Notifier, StoreError};
use tokio::time::{Instant, sleep};

use super::{Checker, DirectSender, send_notice, steps::TEST_TIMEOUT};

/// How long to wait for another process: the time for the test, plus the time for it to see the request.
pub(crate) const ANSWER_TIMEOUT: Duration = TEST_TIMEOUT.saturating_add(Duration::from_secs(4));

const POLL_INTERVAL: Duration = Duration::from_millis(200);

/// Stores the request and waits for its answer. Returns the steps that the other process ran, or `None` if no process
/// answered in time.
pub(crate) async fn ask_another_process(
    checks: &CheckStore,
    notifier: &Notifier,
    provider: &str,
    request: &ProviderRequest,
) -> Result<Option<Vec<CheckStep>>, StoreError> {
    let id = checks.add_request(provider, request).await?;
    let deadline = Instant::now() + ANSWER_TIMEOUT;
    notifier.provider_test_requested();
    let mut answer = Ok(None);
    while matches!(answer, Ok(None)) && Instant::now() < deadline {
        sleep(POLL_INTERVAL).await;
        answer = checks.request_answer(id).await;
    }
    checks.remove_request(id).await?;
    answer
}

impl Checker {
    /// Runs a request from another process. Returns `None` if this process does not have the provider.
    pub(super) async fn run_request(
        &self,
        provider: &ProviderName,
        request: &ProviderRequest,
    ) -> Option<Vec<CheckStep>> {
        match request {
            ProviderRequest::Test(email) => self.test(provider.as_str(), email.as_ref()).await,
            ProviderRequest::Notice(email) => {
                let adapter = self.providers.adapters().into_iter().find(|adapter| adapter.name() == provider)?;
                let settings = self.settings();
                let sender = DirectSender::new(&*adapter, &settings, Some(&self.store.outbox));
                Some(send_notice(sender, &settings, email, self.store.database.clock().now()).await)
            }
        }
    }
}
