//! Sends notices about problems to operators, by email and to a webhook. The `alerts` module decides when to send them.
//!
//! `wording.rs` writes the text, `chat.rs` fits it into a chat message, `webhook.rs` posts that in the format of the
//! service, and `email.rs` chooses the provider.

mod chat;
mod email;
mod webhook;
pub(crate) mod wording;

use std::time::Duration;

use postrider_chain::ManagedProviders;
use postrider_config::{Reloadable, Settings};
use postrider_email::message::Clock;
use postrider_monitoring::problem::{Problem, Situation};
use postrider_primitives::named_enum;
use postrider_provider::registry::build;
use postrider_shared_health::registry::ProviderRegistry;
use postrider_store::{Notifier, Store};
use tokio::time::timeout;

pub use email::email_warning;

/// How long a notice waits for the database, which may be down.
const DATABASE_TIMEOUT: Duration = Duration::from_secs(3);

/// The problems that one email or chat message reports to operators.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Notice {
    /// Problems that are reported for the first time, or have become critical.
    pub begun: Vec<Problem>,
    /// Problems that were reported before and are still present.
    pub lasting: Vec<Problem>,
    /// Problems that are over, as they were last seen.
    pub ended: Vec<Problem>,
    /// Whether email is going out. This also takes account of problems that the notice is not about.
    pub situation: Situation,
    /// Whether this is a test notice, which an operator requests to see that notices arrive.
    pub is_test: bool,
}

named_enum! {
    /// How a notice is delivered.
    #[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
    pub enum Channel {
        /// An email to the addresses in `alerts.to`.
        Email = "email",
        /// A POST request to `alerts.webhook_url`.
        Webhook = "webhook",
    }
}

/// The result of sending a test notice on one channel. It has no `Debug`, since the detail may hold an address.
pub struct ChannelTest {
    pub channel: Channel,
    /// Whether the webhook failed, or any recipient of the email was not accepted.
    pub has_failed: bool,
    /// A description of the result, including the providers' replies.
    pub detail: String,
}

/// Sends notices by the channels of the current settings. Cheap to clone.
#[derive(Clone)]
pub struct NoticeSender {
    settings: Reloadable<Settings>,
    providers: ManagedProviders,
    registry: ProviderRegistry,
    /// The database, and the means to notify other processes. `None` before the process has connected to its database.
    cluster: Option<(Store, Notifier)>,
}

impl Notice {
    /// The notice of `postrider problems --test`.
    pub(crate) fn test() -> Self {
        Self { is_test: true, ..Self::default() }
    }
}

impl NoticeSender {
    /// Creates the sender for a running process of any role. It also works while the database is down.
    pub fn new(
        settings: Reloadable<Settings>,
        providers: ManagedProviders,
        registry: ProviderRegistry,
        store: Store,
        notifier: Notifier,
    ) -> Self {
        Self { settings, providers, registry, cluster: Some((store, notifier)) }
    }

    /// Creates the sender for a process that is still waiting for its database at startup. Providers whose adapter
    /// cannot be built are left out.
    pub fn without_database(settings: &Settings) -> Self {
        let registry = ProviderRegistry::default();
        let adapters = settings
            .providers
            .iter()
            .filter_map(|(name, provider)| Some((build(name, provider).ok()?, provider.clone())));
        let providers = ManagedProviders::new(adapters, &registry, &Clock::default());
        Self { settings: Reloadable::new(settings.clone()), providers, registry, cluster: None }
    }

    /// The channels that are set up.
    pub(crate) fn channels(&self) -> Vec<Channel> {
        let settings = self.settings.get();
        let mut channels = Vec::new();
        if !settings.alerts.to.is_empty() {
            channels.push(Channel::Email);
        }
        if settings.alerts.webhook_url.is_some() {
            channels.push(Channel::Webhook);
        }
        channels
    }

    /// Sends the notice on one channel, without retries. An email can take half a minute for each provider that is
    /// tried. The error is safe to log.
    ///
    /// An email counts as sent if any recipient was accepted, so that retries for one wrong address do not flood the
    /// other recipients with duplicates.
    pub(crate) async fn send_by(&self, channel: Channel, notice: &Notice) -> Result<(), String> {
        let result = match channel {
            Channel::Email => Box::pin(self.send_email(notice)).await.and_then(|sent| sent.into_result()),
            Channel::Webhook => self.post(notice).await,
        };
        // While no email is sent at all, a failure of this one is part of that incident.
        let is_expected = channel == Channel::Email && notice.situation.is_stopped;
        if result.is_ok() || !is_expected {
            self.record(channel, result.as_ref().err().map(String::as_str)).await;
        }
        result
    }

    /// Sends a test notice. If it is accepted, the channel does not count as failing any more.
    pub(crate) async fn test(&self, channel: Channel) -> ChannelTest {
        let notice = Notice::test();
        let result = match channel {
            Channel::Email => Box::pin(self.send_email(&notice)).await.and_then(|sent| sent.into_test_result()),
            Channel::Webhook => self.post(&notice).await.map(|()| "accepted".to_owned()),
        };
        match &result {
            Ok(_) => self.record(channel, None).await,
            Err(error) if channel == Channel::Webhook => tracing::warn!(%error, "a test notice could not be posted"),
            // The providers' replies may hold an address.
            Err(_) => {}
        }
        ChannelTest { channel, has_failed: result.is_err(), detail: result.unwrap_or_else(|error| error) }
    }

    async fn post(&self, notice: &Notice) -> Result<(), String> {
        let settings = self.settings.get();
        Box::pin(webhook::post(notice, &settings.alerts)).await
    }

    /// Stores whether the channel fails, so that every process lists it. A result that is lost is made up for by the
    /// next: a failed notice is retried, and a channel that is listed gets a notice about that.
    async fn record(&self, channel: Channel, error: Option<&str>) {
        let Some((store, _)) = &self.cluster else { return };
        let saved = timeout(DATABASE_TIMEOUT, store.cluster.record_notice_result(channel.as_str(), error)).await;
        if !matches!(saved, Ok(Ok(()))) {
            tracing::debug!(channel = channel.as_str(), "the result of a notice could not be stored");
        }
    }
}
