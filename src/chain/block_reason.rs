//! Names the reason why a message is blocked, and says when the messages with that reason may be claimed again. Both
//! use the same [`Answer`]s as a round.

use std::{sync::Arc, time::Duration};

use postrider_email::{
    delivery::{BlockReason, DemotionWait, LimitDemand, ProviderName, Skip},
    message::{Priority, Urgency},
};
use postrider_shared_health::UnavailableReason;
use time::OffsetDateTime;
use tokio::time::Instant;

use super::{
    Chain, DemotionPolicy, Offer,
    call_context::{CallContext, Sender},
    decision::{self, Answer, Candidate, EmailConstraints, Progress, RoundSituation, Trial, Turn},
    demotions::{DemotedProviders, tolerates_trial},
    managed_provider::ManagedProvider,
    order,
};

/// How many of the messages that wait for the same block reason may be claimed at the moment.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum BlockState {
    /// No message may be claimed: the block reason still applies, or the available providers are full.
    Blocked,
    /// This many messages may be claimed as probes, which test whether the provider works again.
    Probe(usize),
    /// The block reason has cleared. This many messages may be claimed, and more as soon as they are sent.
    Clear(usize),
}

impl Chain {
    /// Names the reason why this message is blocked. `blocked_by` are the indexes of the candidates that could send it.
    /// The providers that are `set_aside` are not among the candidates.
    pub(crate) fn block_reason(
        &self,
        offer: &Offer,
        recipients: usize,
        candidates: &[Candidate],
        blocked_by: &[usize],
        set_aside: &[Skip],
        demoted: &DemotedProviders,
    ) -> BlockReason {
        let others = candidates.iter().enumerate();
        let others = others.filter(|(index, candidate)| !blocked_by.contains(index) || candidate.is_held_back());
        let mut left_out: Vec<_> = others.map(|(_, candidate)| candidate.name.clone()).collect();
        left_out.extend(set_aside.iter().map(|skip| skip.provider.clone()));
        left_out.sort();

        let call = CallContext { recipients: recipients as u64, ..CallContext::for_message(&offer.message) };
        let mut capable = blocked_by.iter().filter_map(|&index| self.provider(&candidates[index].name));
        // Messages are still claimed for a chain with an excluded provider (see `findings.rs`), so the reason must not
        // say that the whole chain is unavailable. One that names a sender domain never says that.
        let is_about_sender =
            capable.clone().any(|provider| provider.health.view(call).refuses_sender || self.excludes(provider, call));
        let exceeds_plan_limit = capable.any(|provider| {
            provider.admission.plan.fits(call).is_err()
                && provider.admission.plan.fits(CallContext::ANY_MESSAGE).is_ok()
        });
        let mut unavailable = candidates.iter().filter_map(Candidate::unavailable);
        let is_at_reserve = unavailable.any(|unavailable| matches!(unavailable.reason, UnavailableReason::Reserve(_)));
        let is_kept = candidates.iter().any(|candidate| candidate.is_kept_from_email(candidates));
        let demotion_wait = is_kept.then(|| DemotionWait {
            demotions: demoted.keys(),
            is_for_better_provider: candidates.iter().any(Candidate::is_withheld_for_a_time),
            tolerates_trial: tolerates_trial(offer),
            priority: offer.message.priority,
            client: offer.message.client.clone(),
        });
        let demand = LimitDemand {
            recipients: call.recipients,
            is_bulk: call.priority == Priority::Bulk,
            is_awaited: offer.urgency() == Urgency::Awaited,
        };
        let is_ignored = |name: &&ProviderName| !offer.copy_limit.copies.awaits_signs_from(name);
        let mut ignored = Vec::from_iter(self.provider_names().filter(is_ignored).cloned());
        ignored.sort();
        let awaits_sign_after = self.awaits_sign_after(offer, candidates, &ignored);
        BlockReason {
            chain: self.name().to_owned(),
            bound_to: offer.earlier.try_first.clone().filter(|_| offer.earlier.only_first),
            left_out,
            awaits_sign_after,
            ignores_signs_from: awaits_sign_after.map(|_| ignored).unwrap_or_default(),
            sender_domain: is_about_sender.then(|| offer.message.email.from.address.domain().to_owned()),
            sender_hash: call.sender.and_then(|sender| sender.hash).filter(|_| is_about_sender),
            demotion_wait: demotion_wait.map(Box::new),
            limit_demand: (exceeds_plan_limit || is_at_reserve).then_some(demand),
        }
    }

    /// See [`BlockReason::awaits_sign_after`].
    fn awaits_sign_after(
        &self,
        offer: &Offer,
        candidates: &[Candidate],
        ignored: &[ProviderName],
    ) -> Option<OffsetDateTime> {
        // A sign that comes between the two looks must count as a later one.
        let seen_at = self.last_sign_at(ignored).unwrap_or(OffsetDateTime::UNIX_EPOCH);
        let held_back = candidates.iter().filter(|candidate| candidate.is_held_back());
        let mut providers = held_back.filter_map(|candidate| self.provider(&candidate.name));
        let awaits_sign = |provider: &Arc<ManagedProvider>| {
            self.hold_back(provider, &offer.copy_limit).is_some_and(|held| held.awaits_sign)
        };
        providers.any(awaits_sign).then_some(seen_at)
    }

    /// The latest sign of recovery from the other providers, in whole milliseconds.
    fn last_sign_at(&self, ignored: &[ProviderName]) -> Option<OffsetDateTime> {
        let others = self.providers().filter(|provider| !ignored.contains(provider.name()));
        others.filter_map(|provider| provider.last_sign_at()).max().map(OffsetDateTime::truncate_to_millisecond)
    }

    /// Checks whether the block reason still applies, and how many of its messages may be claimed.
    pub fn check_block(&self, reason: &BlockReason, policy: DemotionPolicy) -> BlockState {
        if reason.bound_to.as_ref().is_some_and(|name| self.provider(name).is_none()) {
            // The only provider that these messages may use has left the chain. The next round of each reports that.
            return BlockState::Clear(usize::MAX);
        }

        let (now, call) = (Instant::now(), call_context_of(reason));
        let demoted = DemotedProviders::still_demoted(self, reason.demotion_wait.as_deref());
        let candidates = self.candidates_for_blocked(reason, &demoted, policy, now);
        let situation = RoundSituation::outside_round(policy.slow_after, now);

        let (mut clear, mut probes) = (0, 0);
        for (index, candidate) in candidates.iter().enumerate() {
            let Some(provider) = self.provider(&candidate.name) else { continue };
            let room = match reason.demotion_wait {
                Some(_) if provider.calls_left().is_none() => {
                    provider.free_diversion_slots(&demoted, call.priority, policy)
                }
                _ => provider.free_capacity(),
            };
            match decision::answer(&candidates, index, &situation) {
                Answer::AsTrial => probes += 1,
                Answer::Yes if provider.health.view(call).refuses_sender => probes += room.min(1),
                Answer::Yes if provider.probe_capacity().is_some() => probes += room,
                Answer::Yes => clear += room,
                Answer::Full | Answer::Withheld | Answer::Unavailable(_) | Answer::Never(_) => {}
            }
        }
        match (clear, probes) {
            (0, 0) => BlockState::Blocked,
            (0, probes) => BlockState::Probe(probes),
            (clear, _) => BlockState::Clear(clear),
        }
    }

    /// The providers that may get the messages with this block reason, in order.
    fn candidates_for_blocked(
        &self,
        reason: &BlockReason,
        demoted: &DemotedProviders,
        policy: DemotionPolicy,
        now: Instant,
    ) -> Vec<Candidate> {
        let wait = reason.demotion_wait.as_deref();
        // Each message becomes due by itself when its own wait ends. So assume here that the wait is not over.
        let time_to_wait =
            if wait.is_some_and(|wait| wait.is_for_better_provider) { policy.slow_after } else { Duration::ZERO };
        let tolerates_trial = wait.is_some_and(|wait| wait.tolerates_trial);
        // After a sign, the next round of each message finds out which providers it still has to leave out.
        let has_sign = reason
            .awaits_sign_after
            .is_some_and(|seen_at| self.last_sign_at(&reason.ignores_signs_from) > Some(seen_at));
        let may_get_them = |provider: &ManagedProvider| {
            reason.bound_to.as_ref().is_none_or(|name| name == provider.name())
                && (has_sign || !reason.left_out.contains(provider.name()))
        };

        let mut candidates = Vec::new();
        for (position, provider) in self.providers().filter(|provider| may_get_them(provider)).enumerate() {
            let call = call_context_of(reason);
            let leaves_reserve = reason.limit_demand.is_some_and(|demand| !demand.is_awaited)
                && self
                    .keeps_reserve(provider, call, |first| may_get_them(first) && demoted.get(first.name()).is_none());
            let call = CallContext { leaves_reserve, ..call };
            let suspension = demoted.suspension(provider.name());
            let is_trial_due = reason.bound_to.is_none()
                && suspension.is_some_and(|suspension| policy.wants_as_trial(provider, suspension, tolerates_trial));
            let wait_end = suspension.is_none().then_some(now + time_to_wait);
            candidates.push(Candidate {
                name: provider.name().clone(),
                position,
                email: EmailConstraints { wait_end, ..EmailConstraints::default() },
                provider: self.snapshot(provider, call, demoted, policy),
                round: Progress { turn: Turn::Open, trial: if is_trial_due { Trial::Due } else { Trial::No } },
            });
        }
        order::sort(&mut candidates);
        candidates
    }
}

/// What a provider's admission needs to know about the messages with this block reason.
fn call_context_of(reason: &BlockReason) -> CallContext<'_> {
    let demand = reason.limit_demand;
    let by_demand = if demand.is_some_and(|demand| demand.is_bulk) { Priority::Bulk } else { Priority::Normal };
    CallContext {
        sender: reason.sender_domain.as_deref().map(|domain| Sender { domain, hash: reason.sender_hash }),
        priority: reason.demotion_wait.as_ref().map_or(by_demand, |wait| wait.priority),
        recipients: demand.map_or(1, |demand| demand.recipients),
        is_retry: reason.bound_to.is_some(),
        ..CallContext::ANY_MESSAGE
    }
}

#[cfg(test)]
mod tests {
    use postrider_email::delivery::{OutcomeClass, ProviderName, ProviderSignal};
    use postrider_shared_health::ProviderMode;
    use tokio::time::advance;

    use super::*;
    use crate::test_support::{MockProvider, TestChain, answer, mailbox, message, offer, offer_of, takes};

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
            left_out: vec![name("small")],
            awaits_sign_after: None,
            ignores_signs_from: Vec::new(),
            sender_domain: Some("example.org".into()),
            sender_hash: Sender::new(&offer(1).message.email.from.address).hash,
            demotion_wait: None,
            limit_demand: None,
        };
        assert_eq!(block_reason, expected);
        assert_eq!(test.check_block(&block_reason), BlockState::Blocked);

        advance(Duration::from_secs(300)).await;
        assert_eq!(test.check_block(&block_reason), BlockState::Probe(1));
        test.mock("a").will([takes(5)]);
        let probe = test.send(offer(2));
        let during = async {
            tokio::task::yield_now().await;
            advance(Duration::from_secs(2)).await;
            (test.check_block(&block_reason), test.send(offer(2)).await.block_reason)
        };
        let (probe, (state, second_reason)) = tokio::join!(probe, during);
        assert_eq!((probe.attempts.len(), state, second_reason), (1, BlockState::Blocked, Some(expected)));
        assert!(matches!(test.check_block(&block_reason), BlockState::Clear(2..)));
    }

    #[tokio::test(start_paused = true)]
    async fn a_repaired_sender_does_not_wait_for_another_that_is_still_refused() {
        let test = TestChain::with_names(["a"]);
        let refused = answer(OutcomeClass::Misconfigured, ProviderSignal::MisconfiguredForSenderDomain);
        let send = |sender| {
            let mut message = message(1);
            message.email.from = mailbox(sender);
            test.send(offer_of(message))
        };
        test.mock("a").will(vec![refused; 3]);
        let cron = send("cron@example.org").await.block_reason.unwrap();
        let shop = send("shop@example.org").await.block_reason.unwrap();
        advance(Duration::from_secs(300)).await;
        assert_eq!(send("cron@example.org").await.block_reason.as_ref(), Some(&cron));
        assert_eq!([test.check_block(&cron), test.check_block(&shop)], [BlockState::Blocked, BlockState::Probe(1)]);
        assert_eq!(send("shop@example.org").await.block_reason, None);
        assert!(
            test.check_block(&cron) == BlockState::Blocked && matches!(test.check_block(&shop), BlockState::Clear(_))
        );
    }

    #[tokio::test(start_paused = true)]
    async fn a_message_bound_to_a_provider_waits_for_it_until_it_leaves_the_chain() {
        let test = TestChain::with_names(["a", "b"]);
        test.set_mode("a", ProviderMode::Off, 1);
        let bound = offer(1).only_at("a");
        let block_reason = test.send(bound).await.block_reason.unwrap();
        assert_eq!((block_reason.bound_to.clone(), block_reason.sender_domain.clone()), (Some(name("a")), None));
        assert_eq!(test.check_block(&block_reason), BlockState::Blocked);
        // A draining provider still gets a message that it may already have received.
        for (version, mode) in [(2, ProviderMode::Drain), (3, ProviderMode::On)] {
            test.set_mode("a", mode, version);
            assert!(matches!(test.check_block(&block_reason), BlockState::Clear(2..)), "{mode:?}");
        }
        let gone = BlockReason { bound_to: Some(name("gone")), ..block_reason };
        assert_eq!(test.check_block(&gone), BlockState::Clear(usize::MAX));
    }

    #[tokio::test(start_paused = true)]
    async fn messages_that_wait_for_an_open_circuit_return_as_its_probes() {
        let test = test_chain();
        test.open_circuit("a").await;
        let block_reason = test.send(offer(2)).await.block_reason.unwrap();
        assert_eq!(test.check_block(&block_reason), BlockState::Blocked);
        advance(Duration::from_secs(10)).await;
        assert_eq!(test.check_block(&block_reason), BlockState::Probe(2));
        assert_eq!(test.send(offer(1)).await.block_reason, None, "others were sent all the time");
    }
}
