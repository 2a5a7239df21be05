//! Orders the providers of a chain for one email. Each of these steps overrides those before it:
//!
//! 1. [`Chain::provider_order`]: the positions and weights of the settings.
//! 2. [`Chain::order_for`]: what the email's earlier rounds have shown, and then whether a provider has
//!    [not delivered](crate::undelivered) to its address.
//! 3. [`Chain::heavier_after`]: a provider whose share by weight runs out in the round becomes a backup.
//! 4. [`sort`]: the state of each provider, before each step of the round.

use std::{cmp::Reverse, sync::Arc};

use postrider_email::{
    delivery::{CopyLimit, ProviderName},
    message::MessageId,
};
use postrider_primitives::sha256;
use postrider_shared_health::Rank;

use super::{
    Chain, ChainPosition, Offer,
    decision::{Candidate, Preference, Trial},
    demotions::DemotedProviders,
    managed_provider::ManagedProvider,
    undelivered::PassedOver,
};

impl Chain {
    /// The providers that may get a message, in the order that they have if all work.
    ///
    /// The order is rotated so that `try_last` comes last. Rotating, unlike moving it to the end, gives every provider
    /// its turn in some round, even if two of them keep failing.
    pub(crate) fn order_for(
        &self,
        offer: &Offer,
        demoted: &DemotedProviders,
    ) -> (Vec<Arc<ManagedProvider>>, PassedOver) {
        let mut order: Vec<_> = self.provider_order(offer.message.id).cloned().collect();
        if let Some(last) = order.iter().position(|provider| offer.earlier.try_last.as_ref() == Some(provider.name())) {
            order.rotate_left(last + 1);
        }
        self.take_turns(&mut order, &offer.copy_limit);
        order.sort_by_key(|provider| offer.earlier.preference(provider.name()));
        order.retain(|provider| {
            !offer.earlier.only_first || offer.earlier.preference(provider.name()) == Preference::First
        });
        let passed_over = self.pass_over_undelivered(&mut order, offer, demoted);
        (order, passed_over)
    }

    /// Makes the providers with possible copies take turns. They share one count, so the first of them would otherwise
    /// use up every step. The one whose last copy is the oldest is next. The other providers keep their places.
    fn take_turns(&self, order: &mut [Arc<ManagedProvider>], limit: &CopyLimit) {
        let has_copy = |place: &usize| limit.copies.last_at(order[*place].name()).is_some();
        let places: Vec<usize> = (0..order.len()).filter(has_copy).collect();
        let mut providers: Vec<_> = places.iter().map(|&place| order[place].clone()).collect();
        providers
            .sort_by_cached_key(|provider| (!self.goes_first(provider, limit), limit.copies.last_at(provider.name())));
        for (place, provider) in places.into_iter().zip(providers) {
            order[place] = provider;
        }
    }

    /// The index of the last provider in `order` that has a greater weight than the one at `index`, and follows it only
    /// by chance. The lighter one moves behind it once it has used its share of a plan limit.
    pub(crate) fn heavier_after(
        &self,
        order: &[impl AsRef<ManagedProvider>],
        index: usize,
        passed_over: &PassedOver,
    ) -> Option<usize> {
        let provider = order[index].as_ref();
        if provider.settings.limits.is_empty() || passed_over.has_changed_order() {
            return None;
        }
        (index + 1..order.len()).rfind(|&later| self.outweighs(order[later].as_ref(), provider))
    }

    /// Whether two providers share a position, and the first has the greater weight.
    pub(crate) fn outweighs(&self, one: &ManagedProvider, other: &ManagedProvider) -> bool {
        let mut weights = self.positions.iter().filter_map(|position| position.weight(one).zip(position.weight(other)));
        weights.any(|(one, other)| one > other)
    }

    /// The providers by position, and within one the heaviest first. This order says which is the chain's *first
    /// provider* and which are its backups, also for a message that asks a backup first by chance.
    pub(crate) fn providers_by_weight(&self) -> impl Iterator<Item = &Arc<ManagedProvider>> {
        self.positions.iter().flat_map(|position| {
            let mut members = Vec::from_iter(&position.0);
            members.sort_by_key(|(_, weight)| Reverse(*weight));
            members.into_iter().map(|(provider, _)| provider)
        })
    }

    /// The providers in their order for one message.
    pub(crate) fn provider_order(&self, id: MessageId) -> impl Iterator<Item = &Arc<ManagedProvider>> {
        self.positions.iter().flat_map(move |position| match &position.0[..] {
            [(only, _)] => vec![only],
            _ => position.weighted_order(id),
        })
    }
}

impl ChainPosition {
    /// The providers in their order for one message. The chance of each to come first is proportional to its weight,
    /// and the remaining ones are ordered in the same way. A provider with a lesser weight comes last once it has used
    /// half of a plan limit.
    ///
    /// Uses weighted rendezvous hashing of the message ID and the provider names. So the order is the same in every
    /// round and process, and adding or removing a provider moves no message between the others.
    fn weighted_order(&self, id: MessageId) -> Vec<&Arc<ManagedProvider>> {
        let mut order: Vec<_> =
            self.0.iter().map(|(provider, weight)| (weighted_hash(id, provider.name(), *weight), provider)).collect();
        order.sort_by(|(a_hash, a), (b_hash, b)| a_hash.total_cmp(b_hash).then_with(|| a.name().cmp(b.name())));
        let max_weight = self.0.iter().map(|(_, weight)| *weight).max();
        order.sort_by_cached_key(|(_, provider)| {
            self.weight(provider) != max_weight && !provider.admission.plan.has_room_by_weight()
        });
        order.into_iter().map(|(_, provider)| provider).collect()
    }
}

/// Calculates a provider's sort key for one message. The provider with the lowest value comes first. The values are
/// exponentially distributed with the weight as rate, so the probability of the lowest value is proportional to the
/// weight.
fn weighted_hash(id: MessageId, provider: &ProviderName, weight: u32) -> f64 {
    let digest = sha256::hash_parts([id.as_uuid().as_bytes().as_slice(), provider.as_str().as_bytes()]);
    let bits = digest.iter().take(8).fold(0_u64, |bits, byte| bits << 8 | u64::from(*byte));
    // Map the top 53 bits, the precision of an `f64`, to a number between 0 and 1. Adding 0.5 avoids the logarithm of
    // zero.
    let uniform = ((bits >> 11) as f64 + 0.5) / (1_u64 << 53) as f64;
    -uniform.ln() / f64::from(weight)
}

/// Puts the candidates in the order in which they are asked.
pub(crate) fn sort(candidates: &mut [Candidate]) {
    candidates.sort_by_key(|candidate| {
        // A failing provider that is also unavailable keeps its position. It is skipped without delay, and the skip
        // records the reason in the message's history.
        let keeps_position = candidate.rank() == Rank::Failing && candidate.unavailable().is_some();
        let rank = if keeps_position { Rank::Working } else { candidate.rank() };
        let within_rank = (candidate.email.needs_repair.is_some(), candidate.position);
        (
            candidate.round.trial != Trial::Claimed,
            candidate.is_suspended(),
            candidate.email.preference,
            rank,
            within_rank,
        )
    });
    keep_turns(candidates);
}

/// Among themselves, providers with possible copies keep the order of their turns, whatever their ranks. They share one
/// count, so a first provider that keeps answering 500 would otherwise hold a demoted backup back at every step.
fn keep_turns(candidates: &mut [Candidate]) {
    let takes_turns = |candidate: &Candidate| {
        candidate.email.has_possible_copy && !candidate.is_suspended() && candidate.round.trial != Trial::Claimed
    };
    let places = Vec::from_iter((0..candidates.len()).filter(|place| takes_turns(&candidates[*place])));
    let mut in_turn = Vec::from_iter(places.iter().map(|place| candidates[*place].clone()));
    in_turn.sort_by_key(|candidate| candidate.position);
    for (place, candidate) in places.into_iter().zip(in_turn) {
        candidates[place] = candidate;
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use time::macros::datetime;

    use super::*;
    use crate::test_support::TestChain;

    fn position<const N: usize>(test: &TestChain, weighted: [(&str, u32); N]) -> ChainPosition {
        ChainPosition(
            weighted.map(|(name, weight)| (test.providers.get(&ProviderName::new(name)).unwrap(), weight)).to_vec(),
        )
    }

    fn ids(count: usize) -> Vec<MessageId> {
        (0..count).map(|_| MessageId::new_at(datetime!(2026-12-01 12:00 UTC))).collect()
    }

    fn names(order: &[&Arc<ManagedProvider>]) -> Vec<String> {
        order.iter().map(|provider| provider.name().to_string()).collect()
    }

    #[tokio::test]
    async fn each_provider_is_first_and_second_as_often_as_its_weight_says() {
        let test = TestChain::with_names(["a", "b", "c"]);
        let position = position(&test, [("a", 6), ("b", 3), ("c", 1)]);
        let mut counts: BTreeMap<Vec<String>, u32> = BTreeMap::new();
        for id in ids(20_000) {
            *counts.entry(names(&position.weighted_order(id))[..2].to_vec()).or_default() += 1;
        }
        let share =
            |first: &str, second: &str| f64::from(counts[&vec![first.to_owned(), second.to_owned()]]) / 20_000.0;
        // The second provider is chosen by its weight among the remaining ones.
        for (first, second, expected) in [
            ("a", "b", 0.6 * 0.75),
            ("a", "c", 0.6 * 0.25),
            ("b", "a", 0.3 * 6.0 / 7.0),
            ("b", "c", 0.3 / 7.0),
            ("c", "a", 0.1 * 6.0 / 9.0),
            ("c", "b", 0.1 * 3.0 / 9.0),
        ] {
            let share = share(first, second);
            assert!((share - expected).abs() < 0.015, "{first} {second}: {share} for {expected}");
        }
    }

    #[tokio::test]
    async fn the_order_is_stable_when_a_provider_is_added_or_removed() {
        let test = TestChain::with_names(["a", "b", "c"]);
        let all = position(&test, [("a", 2), ("b", 1), ("c", 1)]);
        let other_order = position(&test, [("c", 1), ("b", 1), ("a", 2)]);
        let without = position(&test, [("a", 2), ("b", 1)]);
        for id in ids(200) {
            let order = names(&all.weighted_order(id));
            assert_eq!(names(&all.weighted_order(id)), order);
            assert_eq!(names(&other_order.weighted_order(id)), order);
            let rest: Vec<_> = order.into_iter().filter(|name| name != "c").collect();
            assert_eq!(names(&without.weighted_order(id)), rest);
        }
    }
}
