//! Keeps emails away from a provider that would accept and discard them, according to what a check has found.
//!
//! Such a provider counts as misconfigured, but it gets no cooldown. After a cooldown it would be probed with a real
//! email, which it would accept and lose. Instead, it is skipped until a check ends the finding. While the other
//! providers are down, emails wait, since a late email is better than a lost one.
//!
//! A sandbox certainly delivers nothing. It is used only in a chain of sandboxes, which is taken to be a test system.
//! Any other finding may be wrong, so it counts only while a provider without a finding is turned on.

use postrider_email::{
    delivery::{HealthCause, ProviderName},
    message::EmailAddress,
};
use postrider_shared_health::{Demotion, Rank};

use super::{
    Chain, ManagedProviders,
    call_context::{CallContext, Sender},
    managed_provider::ManagedProvider,
};

/// What checks say about the account of one provider.
pub(crate) struct Account {
    pub(crate) is_on: bool,
    pub(crate) may_discard: bool,
    pub(crate) finding: Option<HealthCause>,
}

/// Whether a chain has a better account than one that would discard emails for this cause.
pub(crate) fn has_better_account(cause: &HealthCause, mut accounts: impl Iterator<Item = Account>) -> bool {
    if *cause == HealthCause::SANDBOX {
        return accounts.any(|other| !other.may_discard || other.finding != Some(HealthCause::SANDBOX));
    }
    accounts.any(|other| other.is_on && other.finding.is_none())
}

impl ManagedProviders {
    /// Why the provider would accept and discard an email from this sender, as far as this process knows.
    pub fn discard_cause(&self, provider: &ProviderName, from: &EmailAddress) -> Option<HealthCause> {
        let sender = Some(Sender::new(from));
        self.get(provider)?.discard_cause(CallContext { sender, ..CallContext::ANY_MESSAGE })
    }
}

impl ManagedProvider {
    fn discard_cause(&self, call: CallContext<'_>) -> Option<HealthCause> {
        if self.settings.may_discard_emails() { self.health.view(call).finding } else { None }
    }
}

impl Chain {
    /// The finding for which this chain keeps the email of a call from the provider, if there is one.
    pub(crate) fn exclusion(&self, provider: &ManagedProvider, call: CallContext<'_>) -> Option<HealthCause> {
        let cause = provider.discard_cause(call)?;
        let accounts = self.providers().map(|other| {
            let health = other.health.view(call);
            Account { is_on: health.is_on, may_discard: other.settings.may_discard_emails(), finding: health.finding }
        });
        has_better_account(&cause, accounts).then_some(cause)
    }

    pub(crate) fn excludes(&self, provider: &ManagedProvider, call: CallContext<'_>) -> bool {
        self.exclusion(provider, call).is_some()
    }

    /// Whether messages should be claimed for this provider. An excluded one is never sent a message. But while no
    /// other is available, messages are claimed as if it could send them, so that each gets a round that records why it
    /// waits.
    pub(crate) fn should_claim_for(&self, provider: &ManagedProvider) -> bool {
        if !provider.is_ready() {
            return false;
        }
        let call = CallContext::ANY_MESSAGE;
        if self.excludes(provider, call)
            && self.providers().any(|other| !self.excludes(other, call) && other.is_ready())
        {
            return false;
        }
        !self.bypasses(provider)
    }

    /// Whether ordinary emails go past this provider, because a better one is available.
    fn bypasses(&self, provider: &ManagedProvider) -> bool {
        let rank_of = |one: &ManagedProvider| {
            let demotion = one.health.read(|health| Demotion::strongest_for_all(health.demotions()));
            one.rank(one.health.rank(CallContext::ANY_MESSAGE), demotion)
        };
        let rank = rank_of(provider);
        let is_better =
            |other: &ManagedProvider| rank_of(other) < rank && !self.excludes(other, CallContext::ANY_MESSAGE);
        rank > Rank::Working && self.providers().any(|other| is_better(other) && other.is_ready())
    }
}

#[cfg(test)]
mod tests {
    use postrider_config::{self as config, ApiProvider, ApiService, ProviderKind};
    use postrider_email::delivery::{Check, CheckStep, ProviderSignal, SenderDomains, StepResult};
    use postrider_shared_health::{FinishedCheck, ProviderMode};
    use time::{Duration, OffsetDateTime};
    use tower::ServiceExt;

    use super::*;
    use crate::{
        BlockState,
        test_support::{MockProvider, TestChain, first_ready, offer, settings, summary},
    };

    const SKIPPED: &str = "a(misconfigured (account is a sandbox))";

    /// Builds a chain of the providers `a` and `b`, in which a check has shown that `a` is a sandbox.
    fn test_chain(service: ApiService) -> TestChain {
        let sandbox = config::Provider { kind: ProviderKind::Api(ApiProvider::new(service)), ..settings() };
        let test = TestChain::with_settings([(MockProvider::new("a"), sandbox), (MockProvider::new("b"), settings())]);
        record_check(&test, 0, Some(HealthCause::SANDBOX), 0);
        test
    }

    fn record_check(test: &TestChain, provider: usize, cause: Option<HealthCause>, second: i64) {
        let result = if cause.is_some() { StepResult::Failed } else { StepResult::Passed };
        let check = Check {
            steps: vec![CheckStep::new("login", result, "")],
            signal: ProviderSignal::Neutral,
            cause,
            backoff: None,
            domains: SenderDomains::default(),
            accepts_anyway: true,
        };
        let began_at = OffsetDateTime::UNIX_EPOCH + Duration::seconds(second);
        let finished = FinishedCheck { check: &check, began_at, duration: std::time::Duration::ZERO, is_first: false };
        test.providers.record_check(&test.providers.adapters()[provider], finished);
    }

    #[tokio::test(start_paused = true)]
    async fn a_finding_that_may_be_wrong_is_preferred_to_a_sandbox() {
        let api = |service| config::Provider { kind: ProviderKind::Api(ApiProvider::new(service)), ..settings() };
        let postmark = (MockProvider::new("a"), api(ApiService::Postmark { message_stream: None }));
        let test = TestChain::with_settings([postmark, (MockProvider::new("b"), api(ApiService::Brevo))]);
        record_check(&test, 0, Some(HealthCause::SANDBOX), 0);
        record_check(&test, 1, Some(HealthCause::QUOTA_USED_UP), 0);
        assert_eq!(summary(&test.send(offer(1)).await), format!("b:ACCEPTED {SKIPPED}"));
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
        record_check(&test, 0, None, -1);
        assert_eq!((test.check_block(&block_reason), test.mock("a").calls()), (BlockState::Blocked, 0));
        record_check(&test, 0, None, 1);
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
