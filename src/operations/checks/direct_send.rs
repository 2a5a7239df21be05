//! Sends a test email or a notice directly to a provider's adapter, and counts it for the daily limit.

use std::time::Duration;

use postrider_config::Settings;
use postrider_email::delivery::Outcome;
use postrider_provider::{AdapterPanicked, Provider, SendRequest, guarded_send};
use postrider_shared_health::refused_recipients;
use postrider_store::Outbox;
use tokio::time::timeout;

/// How long an email waits for the database to count it.
const COUNT_TIMEOUT: Duration = Duration::from_secs(3);

/// Why an email has no outcome.
#[derive(Debug, thiserror::Error)]
pub(super) enum DirectSendError {
    #[error("the provider's daily limit is reached")]
    DailyLimit,
    #[error(transparent)]
    Panicked(AdapterPanicked),
}

/// An adapter, with what is needed to count its emails.
#[derive(Clone, Copy)]
pub(crate) struct DirectSender<'a> {
    pub(super) adapter: &'a dyn Provider,
    /// Where the emails are counted, and the limit.
    daily_limit: Option<(&'a Outbox, u64)>,
}

impl<'a> DirectSender<'a> {
    /// Without an outbox, the emails are not counted.
    pub(crate) fn new(adapter: &'a dyn Provider, settings: &Settings, outbox: Option<&'a Outbox>) -> Self {
        let limit = settings.providers.get(adapter.name().as_str()).and_then(|provider| provider.messages_per_day);
        Self { adapter, daily_limit: outbox.zip(limit) }
    }

    pub(super) fn uncounted(adapter: &'a dyn Provider) -> Self {
        Self { adapter, daily_limit: None }
    }

    /// Counts the emails, but lets them exceed the limit.
    pub(super) fn beyond_limit(self) -> Self {
        Self { daily_limit: self.daily_limit.map(|(outbox, _)| (outbox, u64::MAX)), ..self }
    }

    pub(super) async fn send(self, request: SendRequest) -> Result<Outcome, DirectSendError> {
        let Some((outbox, limit)) = self.daily_limit else { return self.call_adapter(request).await };
        let provider = self.adapter.name();
        let count = outbox.add_to_daily_count(provider, request.recipients.len() as u64, limit);
        // The email is sent even if it cannot be counted: it may be the notice that the database is down.
        let Ok(Ok(count)) = timeout(COUNT_TIMEOUT, count).await else { return self.call_adapter(request).await };
        if !count.is_granted {
            return Err(DirectSendError::DailyLimit);
        }

        let outcome = self.call_adapter(request).await?;
        let refused = refused_recipients(&outcome);
        if refused > 0 {
            // After a failure the count stays too high, which keeps the limit.
            drop(timeout(COUNT_TIMEOUT, outbox.subtract_from_daily_count(provider, count.day, refused)).await);
        }
        Ok(outcome)
    }

    async fn call_adapter(self, request: SendRequest) -> Result<Outcome, DirectSendError> {
        guarded_send(self.adapter, request).await.map_err(DirectSendError::Panicked)
    }
}
