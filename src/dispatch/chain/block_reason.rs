//! Finds the block reason that keeps a message from every provider, and checks whether it still applies.

use std::sync::Arc;

use super::{
    Chain,
    failover::FailoverRound,
    managed_provider::{ManagedProvider, health_tracker::CallContext},
};
use crate::email::{
    delivery::{Attempt, BlockReason, OutcomeClass, SkipEnd},
    message::Priority,
};

/// How many of the messages that wait for the same block reason may be claimed at the moment.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum BlockState {
    /// No message may be claimed: the block reason still applies, or the available providers are full.
    Blocked,
    /// This many messages may be claimed as probes, which test whether the provider works again.
    Probe(usize),
    /// The block reason has cleared. This many messages may be claimed, and more as soon as they are sent.
    Clear(usize),
}

impl Chain {
    /// Checks whether the block reason still applies, and how many of its messages may be claimed.
    pub(crate) fn check_block(&self, block_reason: &BlockReason) -> BlockState {
        self.check_providers(block_reason, call_context_of(block_reason), ManagedProvider::free_capacity)
    }

    /// Whether the provider may get the messages with this block reason, once it is available.
    pub(super) fn is_candidate(&self, provider: &ManagedProvider, block_reason: &BlockReason) -> bool {
        let is_bound_elsewhere = block_reason.bound_to.as_ref().is_some_and(|name| name != provider.name());
        !is_bound_elsewhere && !block_reason.incapable.contains(provider.name()) && !self.excludes(provider)
    }

    /// Adds up how many messages the available providers take. `room` gives that number for each.
    pub(super) fn check_providers(
        &self,
        block_reason: &BlockReason,
        call_context: CallContext<'_>,
        room: impl Fn(&ManagedProvider) -> usize,
    ) -> BlockState {
        // `bound_to` is the only provider that may be tried, because it may already have the messages.
        let bound_to = block_reason.bound_to.as_ref();
        if bound_to.is_some_and(|name| self.providers().all(|provider| provider.name() != name)) {
            // The only provider that these messages may use was removed from the chain. The next round of each message
            // reports that.
            return BlockState::Clear(usize::MAX);
        }

        let mut clear = 0;
        let mut probes = 0;
        for provider in self.providers().filter(|provider| self.is_candidate(provider, block_reason)) {
            let health = &provider.health;
            if health.admits(call_context).is_err() {
                continue;
            }

            // If the provider is misconfigured for the sender domain, one message at a time tests whether that was
            // fixed.
            let probes_domain =
                block_reason.sender_domain.as_ref().is_some_and(|domain| health.is_misconfigured_for(domain));
            let is_being_probed = health.probe_capacity().is_some();
            if probes_domain {
                probes += room(provider).min(1);
            } else if is_being_probed {
                probes += room(provider);
            } else {
                clear += room(provider);
            }
        }

        if clear > 0 {
            BlockState::Clear(clear)
        } else if probes > 0 {
            BlockState::Probe(probes)
        } else {
            BlockState::Blocked
        }
    }
}

/// What a provider's admission needs to know about the messages with this block reason.
pub(super) fn call_context_of(block_reason: &BlockReason) -> CallContext<'_> {
    let demand = block_reason.daily_demand;
    CallContext {
        domain: block_reason.sender_domain.as_deref(),
        client: None,
        priority: if demand.is_some_and(|demand| demand.is_bulk) { Priority::Bulk } else { Priority::Normal },
        recipients: demand.map_or(1, |demand| demand.recipients),
        is_retry: block_reason.bound_to.is_some(),
    }
}

impl FailoverRound {
    /// Sets the block reason of the round if all providers that can send the message are unavailable, or a demotion
    /// keeps it from them.
    ///
    /// This includes a provider that became unavailable during this round, because an attempt started a cooldown or
    /// showed that it fails for every message. A provider that declined the message counts as unable to send it, and is
    /// not offered it again while the message waits.
    pub(super) fn find_block_reason(&mut self) {
        let (declined, failed): (Vec<_>, Vec<_>) = self.round.attempts.iter().partition(|attempt| is_declined(attempt));
        if self.offered.is_empty() || !failed.iter().all(|attempt| self.is_provider_fault(attempt)) {
            return;
        }

        let declined: Vec<_> = declined.into_iter().filter_map(|attempt| attempt.provider.clone()).collect();
        let others = self.other_recipients(&self.offered);
        let (capable, incapable): (Vec<_>, Vec<_>) = self.provider_order.iter().cloned().partition(|provider| {
            !declined.contains(provider.name()) && self.incapable_reason(provider, &self.offered, others).is_none()
        });
        if capable.is_empty() || capable.iter().any(|provider| self.is_available_after(provider, &failed)) {
            return;
        }

        let mut incapable: Vec<_> = incapable.into_iter().map(|provider| provider.name().clone()).collect();
        incapable.sort();
        let domain = self.offer.message.email.from.address.domain();
        let is_about_domain = capable.iter().any(|provider| provider.health.is_misconfigured_for(domain));
        // A sandbox account accepts emails and discards them, so it is excluded from sending. Messages are still
        // claimed for its chain (see `sandboxes.rs`), so the block reason must not say that the whole chain is
        // unavailable. A block reason that names a sender domain never says that, so name the domain. Such a block
        // reason also clears when the account stops being a sandbox.
        let has_sandbox = capable.iter().any(|provider| self.chain.excludes(provider));
        self.round.block_reason = Some(BlockReason {
            chain: self.chain.name().to_owned(),
            bound_to: if self.offer.only_first { self.offer.try_first.clone() } else { None },
            incapable,
            sender_domain: (is_about_domain || has_sandbox).then(|| domain.to_owned()),
            demotion_wait: self.demotion_wait().map(Box::new),
            daily_demand: self.unmet_daily_demand(&capable),
        });

        if !declined.is_empty() || !self.withheld.is_empty() {
            self.record_skips_again(&capable);
            for provider in &declined {
                // `SkipEnd::Never` means that the message does not wait for this provider.
                self.skip(provider, "declined it", SkipEnd::Never);
            }
        }
    }

    /// Whether the provider would take the message, after these failed attempts of the round.
    fn is_available_after(&self, provider: &ManagedProvider, failed: &[&Attempt]) -> bool {
        // A provider that is down may already admit another probe, but this message has just failed there.
        let was_down = failed
            .iter()
            .any(|attempt| attempt.used_provider(provider.name()) && attempt.has_class(OutcomeClass::Unavailable));
        provider.admission.has_slots()
            && !self.chain.excludes(provider)
            && !was_down
            && !self.is_kept_from(provider.name())
            && provider.health.admits(self.call_context(provider)).is_ok()
    }

    /// Whether an attempt failed only because of the provider: it is in a cooldown, our account is misconfigured, or it
    /// fails for every message. The message then waits as if the provider had been skipped.
    fn is_provider_fault(&self, attempt: &Attempt) -> bool {
        attempt.outcome.verdicts.iter().all(|(_, verdict)| {
            !verdict.counts_as_round() || (verdict.class == OutcomeClass::Unavailable && self.is_provider_down(attempt))
        })
    }

    fn is_provider_down(&self, attempt: &Attempt) -> bool {
        let provider = self.provider_order.iter().find(|provider| attempt.used_provider(provider.name()));
        provider.is_some_and(|provider| provider.health.is_down())
    }

    /// Records again why these providers are unavailable. The history attaches each earlier skip to the attempt that
    /// followed it, so the providers that the message waits for must be listed again after the last attempt.
    fn record_skips_again(&mut self, waited_for: &[Arc<ManagedProvider>]) {
        for provider in waited_for {
            if self.round.skipped_since_last_attempt().iter().any(|skip| skip.provider == *provider.name()) {
                continue;
            }
            if self.chain.excludes(provider) {
                self.skip_sandbox(provider);
            } else {
                self.skip_busy_or_unavailable(provider);
            }
        }
    }
}

/// Whether the provider declined the message for all offered recipients.
fn is_declined(attempt: &Attempt) -> bool {
    attempt.outcome.verdicts.iter().all(|(_, verdict)| verdict.class == OutcomeClass::Declined)
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use tokio::time::advance;

    use super::*;
    use crate::{
        dispatch::chain::{
            Offer,
            test_support::{MockProvider, TestChain, answer, offer, takes},
        },
        email::delivery::{OutcomeClass, ProviderName, ProviderSignal},
        provider::health::ProviderMode,
    };

    fn name(provider: &str) -> ProviderName {
        ProviderName::new(provider)
    }

    /// Only `a` takes messages to two recipients. The chain stays available for others.
    fn test_chain() -> TestChain {
        TestChain::new([MockProvider::new("a"), MockProvider::for_one_recipient("small")])
    }

    #[tokio::test(start_paused = true)]
    async fn one_message_probes_a_sender_domain_while_the_others_wait() {
        let test = test_chain();
        let refused = || answer(OutcomeClass::Misconfigured, ProviderSignal::MisconfiguredForSenderDomain);
        test.mock("a").will([refused()]);
        let first = test.send(offer(2)).await;
        let block_reason = test.send(offer(2)).await.block_reason.unwrap();
        assert_eq!(
            (first.attempts.len(), first.block_reason.as_ref()),
            (1, Some(&block_reason)),
            "the message that found it out waits too"
        );
        let expected = BlockReason {
            chain: "default".into(),
            bound_to: None,
            incapable: vec![name("small")],
            sender_domain: Some("example.org".into()),
            demotion_wait: None,
            daily_demand: None,
        };
        assert_eq!(block_reason, expected);
        assert_eq!(test.chain.check_block(&block_reason), BlockState::Blocked);

        advance(Duration::from_secs(300)).await;
        assert_eq!(test.chain.check_block(&block_reason), BlockState::Probe(1));
        test.mock("a").will([takes(5)]);
        let probe = test.send(offer(2));
        let during = async {
            tokio::task::yield_now().await;
            advance(Duration::from_secs(2)).await;
            (test.chain.check_block(&block_reason), test.send(offer(2)).await.block_reason)
        };
        let (probe, (state, second_reason)) = tokio::join!(probe, during);
        assert_eq!((probe.attempts.len(), state, second_reason), (1, BlockState::Blocked, Some(expected)));
        assert!(matches!(test.chain.check_block(&block_reason), BlockState::Clear(2..)));
    }

    #[tokio::test(start_paused = true)]
    async fn a_message_bound_to_a_provider_waits_for_it_until_it_leaves_the_chain() {
        let test = TestChain::with_names(["a", "b"]);
        test.set_mode("a", ProviderMode::Off, 1);
        let bound = Offer { try_first: Some(name("a")), only_first: true, ..offer(1) };
        let block_reason = test.send(bound).await.block_reason.unwrap();
        assert_eq!((block_reason.bound_to.clone(), block_reason.sender_domain.clone()), (Some(name("a")), None));
        assert_eq!(test.chain.check_block(&block_reason), BlockState::Blocked);
        // A draining provider still gets a message that it may already have received.
        for (version, mode) in [(2, ProviderMode::Drain), (3, ProviderMode::On)] {
            test.set_mode("a", mode, version);
            assert!(matches!(test.chain.check_block(&block_reason), BlockState::Clear(2..)), "{mode:?}");
        }
        let gone = BlockReason { bound_to: Some(name("gone")), ..block_reason };
        assert_eq!(test.chain.check_block(&gone), BlockState::Clear(usize::MAX));
    }

    #[tokio::test(start_paused = true)]
    async fn messages_that_wait_for_an_open_circuit_return_as_its_probes() {
        let test = test_chain();
        test.open_circuit("a").await;
        let block_reason = test.send(offer(2)).await.block_reason.unwrap();
        assert_eq!(test.chain.check_block(&block_reason), BlockState::Blocked);
        advance(Duration::from_secs(10)).await;
        assert_eq!(test.chain.check_block(&block_reason), BlockState::Probe(2));
        assert_eq!(test.send(offer(1)).await.block_reason, None, "others were sent all the time");
    }
}
