//! Keeps emails away from a sandbox account: a provider's test account that accepts them and delivers none.
//!
//! A sandbox account counts as misconfigured, but it gets no cooldown. After a cooldown it would be probed with a real
//! email, which it would accept and lose. Instead, it is skipped until a check shows that it is not a sandbox. A chain
//! with only sandbox accounts is taken to be a test system, and still uses them.

use std::sync::Arc;

use time::OffsetDateTime;

use super::{
    Chain, ManagedProviders,
    managed_provider::{ManagedProvider, SandboxStatus},
};
use crate::{email::delivery::ProviderName, provider::Provider};

impl ManagedProviders {
    /// Whether this process knows that the provider accepts emails and discards them.
    pub(crate) fn discards_emails(&self, provider: &ProviderName) -> bool {
        self.get(provider).is_some_and(|provider| provider.discards_emails())
    }

    /// Records whether the check at time `at`, which may have run in any process, found the account to be a sandbox.
    /// Does nothing if the result of a later check is already recorded.
    pub(super) fn record_sandbox(&self, adapter: &Arc<dyn Provider>, is_sandbox: bool, at: OffsetDateTime) {
        let Some(provider) = self.with_adapter(adapter) else { return };
        let mut known = provider.sandbox.lock();
        if known.is_none_or(|known| known.checked_at <= at) {
            *known = Some(SandboxStatus { checked_at: at, is_sandbox });
        }
    }
}

impl ManagedProvider {
    fn discards_emails(&self) -> bool {
        self.settings.sandbox_discards_emails() && self.sandbox.lock().is_some_and(|status| status.is_sandbox)
    }
}

impl Chain {
    /// Whether the provider gets no emails of this chain, because they would be lost.
    pub(super) fn excludes(&self, provider: &ManagedProvider) -> bool {
        provider.discards_emails() && !self.providers().all(|other| other.discards_emails())
    }

    /// Whether messages should be claimed for this provider. An excluded sandbox is never sent a message. But while no
    /// real provider is available, messages are claimed as if the sandbox could send them, so that each gets a round
    /// that records why it waits.
    pub(super) fn should_claim_for(&self, provider: &ManagedProvider) -> bool {
        if !provider.is_ready() {
            return false;
        }
        if provider.discards_emails() && self.providers().any(|other| !other.discards_emails() && other.is_ready()) {
            return false;
        }
        !self.bypasses(provider)
    }
}

#[cfg(test)]
mod tests {
    use time::Duration;
    use tower::ServiceExt;

    use super::*;
    use crate::{
        config::{self, ApiProvider, ApiService, ProviderKind},
        dispatch::chain::{
            BlockState,
            test_support::{MockProvider, TestChain, first_ready, offer, settings, summary},
        },
        provider::health::ProviderMode,
    };

    const SKIPPED: &str = "a(misconfigured (account is a sandbox))";

    /// Builds a chain of the providers `a` and `b`, in which a check has shown that `a` is a sandbox.
    fn test_chain(service: ApiService) -> TestChain {
        let sandbox = config::Provider { kind: ProviderKind::Api(ApiProvider::new(service)), ..settings() };
        let test = TestChain::with_settings([(MockProvider::new("a"), sandbox), (MockProvider::new("b"), settings())]);
        record_finding(&test, true, 0);
        test
    }

    fn record_finding(test: &TestChain, is_sandbox: bool, second: i64) {
        let at = OffsetDateTime::UNIX_EPOCH + Duration::seconds(second);
        test.providers.record_sandbox(&test.providers.adapters()[0], is_sandbox, at);
    }

    #[tokio::test(start_paused = true)]
    async fn emails_go_to_the_next_provider_or_wait_until_a_later_check_passes() {
        let test = test_chain(ApiService::Postmark { message_stream: None });
        assert_eq!(first_ready(&test.chain), Some(ProviderName::new("b")));
        let round = test.send(offer(1)).await;
        assert_eq!(summary(&round), format!("b:ACCEPTED {SKIPPED}"));

        test.set_mode("b", ProviderMode::Off, 1);
        let block_reason = test.send(offer(1)).await.block_reason.unwrap();
        assert!(!block_reason.blocks_whole_chain(), "the message would be claimed again and again");
        record_finding(&test, false, -1);
        assert_eq!((test.check_block(&block_reason), test.mock("a").calls()), (BlockState::Blocked, 0));
        record_finding(&test, false, 1);
        assert!(matches!(test.check_block(&block_reason), BlockState::Clear(_)));
        assert_eq!(summary(&test.send(offer(1)).await), "a:ACCEPTED");
    }

    #[tokio::test(start_paused = true)]
    async fn a_chain_with_only_a_sandbox_uses_it_although_another_chain_does_not() {
        let test = test_chain(ApiService::Postmark { message_stream: None });
        let staging = Chain::new("staging", &config::Chain::from_iter(["a"]), &test.providers).unwrap();
        assert_eq!(summary(&staging.oneshot(offer(1)).await.unwrap()), "a:ACCEPTED");
        assert_eq!(summary(&test.send(offer(1)).await), format!("b:ACCEPTED {SKIPPED}"));
    }

    #[tokio::test(start_paused = true)]
    async fn a_sandbox_that_refuses_what_it_does_not_deliver_gets_emails() {
        let test = test_chain(ApiService::Mailgun { region: config::MailgunRegion::Us, domain: None });
        assert_eq!(summary(&test.send(offer(1)).await), "a:ACCEPTED");
    }
}
