//! Calculates how many messages may currently be claimed for a chain.
//!
//! A *position* is one step of a chain: a provider, or several that split the traffic by weight. A *probe* is a message
//! that tests whether an unavailable provider works again. A *slot* is the right to make one concurrent call; a
//! provider's slots are divided among the processes.

use std::sync::Arc;

use postrider_config::WhenBusy;
use postrider_email::{
    delivery::ProviderName,
    message::{Message, MessageId, Urgency},
};
use postrider_shared_health::{Rank, UnavailableReason, open_calls::ClaimLimit};
use tokio::time::Instant;

use super::{
    Chain, ChainPosition, call_context::CallContext, health::ProviderHealth, managed_provider::ManagedProvider,
    reservations::CapacityReservation,
};

/// How many urgent messages may exceed the capacity of a busy provider, since another one could take them.
const MAX_BEYOND_CAPACITY: usize = 32;

/// Whether a chain takes messages, and how many.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum ChainCapacity {
    /// At least one provider is available.
    Ready(ReadyChain),
    /// No provider is available. Check again at this time.
    UnavailableUntil(Instant),
}

/// How many messages an available chain takes.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ReadyChain {
    /// The first available provider; if several share a position, the one with the highest weight.
    pub provider: ProviderName,
    /// How many more messages the chain currently takes.
    pub free: usize,
    /// How many of the `free` messages probe a provider that may have recovered. A probe may well fail, so claim
    /// messages of the lowest priority for them.
    pub probes: usize,
    /// How many messages the chain takes when it is idle.
    pub capacity: usize,
    /// Whether only messages of the priority `HIGH` may be claimed for `free`.
    pub is_for_high_only: bool,
}

impl Chain {
    /// Whether the chain takes messages now, and how many. A cooldown whose time has passed counts as over.
    ///
    /// The capacity of the first available provider is twice its concurrency: half of the messages wait, so that the
    /// provider is never idle between two claims. A fast provider takes more: see [`Chain::prefetch`]. A provider that
    /// is being probed takes only its probes, and one with `when_busy = "next"` only its concurrency. In both cases the
    /// next provider's capacity is added. Messages claimed beyond this number would only wait.
    pub fn readiness(&self) -> ChainCapacity {
        let mut first = None;
        let mut free = 0;
        let mut probes = 0;
        let mut capacity = 0;
        for position in self.positions.iter() {
            let position = PositionCapacity::new(self, position);
            let Some(provider) = position.first else { continue };
            first.get_or_insert_with(|| provider.name().clone());
            free += position.free;
            probes += position.probes;
            capacity += position.capacity;
            if !position.overflows {
                break;
            }
        }

        match first {
            Some(provider) => {
                ChainCapacity::Ready(ReadyChain { provider, free, probes, capacity, is_for_high_only: false })
            }
            None => {
                let unavailable =
                    self.providers().filter_map(|provider| provider.admission.admits(CallContext::ANY_MESSAGE).err());
                let until = unavailable.map(|unavailable| unavailable.until).min();
                ChainCapacity::UnavailableUntil(until.unwrap_or_else(Instant::now))
            }
        }
    }

    /// Whether a message beyond the capacity would queue for the first available provider. It would not if that
    /// provider is being probed, or passes messages to the next one while it is busy.
    pub fn queues_messages(&self) -> bool {
        let first = self.providers().find(|provider| self.should_claim_for(provider));
        first.is_some_and(|provider| !self.passes_on(provider))
    }

    /// Whether the messages beyond this provider's capacity go to the next one.
    fn passes_on(&self, provider: &ManagedProvider) -> bool {
        provider.calls_left().is_some() || self.overflows(provider)
    }

    /// Whether a message need not wait behind the messages that queue for the first provider.
    pub fn may_overtake(&self, message: &Message) -> bool {
        let urgency = message.urgency(message.expire_at);
        if urgency < Urgency::PassesRateLimit {
            return false;
        }
        let leaves_reserve = urgency < Urgency::Awaited;
        let call = CallContext { urgency, leaves_reserve, ..CallContext::for_message(message) };
        self.room_beyond_capacity(self.provider_order(message.id), call) > 0
    }

    /// How many messages of the priority `HIGH` the chain takes although it is full.
    pub fn room_for_high(&self) -> usize {
        let call = CallContext { urgency: Urgency::Awaited, ..CallContext::ANY_MESSAGE };
        self.room_beyond_capacity(self.providers(), call)
    }

    /// How many messages like `call` may exceed the capacity of the first provider, since a working one has room for them.
    fn room_beyond_capacity<'a>(
        &self,
        providers: impl Iterator<Item = &'a Arc<ManagedProvider>>,
        call: CallContext<'_>,
    ) -> usize {
        let mut ready = providers.filter(|provider| self.should_claim_for(provider));
        let Some(first) = ready.next().filter(|first| call.is_awaited() || self.is_limited_by_rate(first)) else {
            return 0;
        };
        let working = ready.filter(|other| {
            other.rank(other.health.rank(call), None) == Rank::Working && other.admission.plan.fits(call).is_ok()
        });
        let room: usize = working.map(|other| other.free_capacity()).sum();
        // The load leaves out those that are beyond the capacity already.
        let held = first.admission.load() + first.admission.beyond_capacity.get();
        room.min((first.capacity() + MAX_BEYOND_CAPACITY).saturating_sub(held))
    }

    /// Allows claiming extra messages for providers that answer fast, up to `limit` claimed messages in total.
    /// Providers at the same position share that limit.
    pub fn allow_prefetch(&self, limit: usize) {
        for position in self.positions.iter() {
            for (provider, _) in position.0.iter().filter(|(provider, _)| !self.overflows(provider)) {
                provider.admission.allow_prefetch(limit / position.0.len());
            }
        }
    }

    /// Undoes [`Chain::allow_prefetch`] for the chain's providers, even if another chain has allowed it.
    pub fn forbid_prefetch(&self) {
        for provider in self.providers() {
            provider.admission.forbid_prefetch();
        }
    }

    /// How many extra messages its providers take at the moment. [`Chain::readiness`] includes them.
    pub fn prefetch(&self) -> usize {
        self.providers().map(|provider| provider.admission.prefetch()).sum()
    }

    /// The first available provider for this message.
    pub fn first_for(&self, id: MessageId) -> Option<ProviderName> {
        let first = self.provider_order(id).find(|provider| self.should_claim_for(provider))?;
        Some(first.name().clone())
    }

    /// Counts a claimed message for a provider until the reservation is dropped. Drop it when the message is offered,
    /// since it then counts as waiting for a slot or as in flight.
    pub fn reserve(&self, provider: &ProviderName) -> Option<CapacityReservation> {
        let provider = self.provider(provider)?;
        Some(provider.admission.reservations.add_one())
    }
}

/// How many messages one position of a chain takes now.
struct PositionCapacity<'a> {
    /// The available provider with the highest weight.
    first: Option<&'a ManagedProvider>,
    free: usize,
    /// How many of `free` are probes.
    probes: usize,
    capacity: usize,
    /// Whether further messages go to the next position.
    overflows: bool,
}

impl<'a> PositionCapacity<'a> {
    /// Adds up the capacity of the available providers at a position.
    ///
    /// Messages are split among the providers by weight. Some providers make messages wait while they are busy, instead
    /// of passing them on. Messages would queue for such a provider even while another has free slots. So the sum is
    /// capped: the position takes only as many messages as it can before one of these providers is full.
    fn new(chain: &Chain, position: &'a ChainPosition) -> Self {
        let mut ready: Vec<(&'a ManagedProvider, usize)> = Vec::new();
        let mut total_weight = 0;
        for (provider, weight) in position.0.iter().filter(|(provider, _)| chain.should_claim_for(provider)) {
            let weight = *weight as usize;
            ready.push((&**provider, weight));
            // A provider without slots in this process is not waited for.
            if provider.admission.has_slots() {
                total_weight += weight;
            }
        }

        // Reversed, so that the first of several equal weights wins.
        let first = ready.iter().rev().max_by_key(|(_, weight)| *weight).map(|(provider, _)| *provider);
        let mut position = Self { first, free: 0, probes: 0, capacity: 0, overflows: true };
        let mut limit = usize::MAX;
        for (provider, weight) in ready {
            let free = provider.free_capacity();
            position.free += free;
            position.probes += provider.probe_capacity().map_or(0, |probes| provider.unreserved(probes));
            position.capacity += provider.capacity();
            if !chain.passes_on(provider) {
                position.overflows = false;
                if provider.admission.has_slots() {
                    // This provider gets `weight / total_weight` of the messages, so this many would fill it.
                    limit = limit.min(free.saturating_mul(total_weight) / weight.max(1));
                }
            }
        }
        position.free = position.free.min(limit);
        position
    }
}

impl ClaimLimit for ManagedProvider {
    fn reached(&self) -> Option<UnavailableReason> {
        let is_full = self.calls_left().is_none() && self.free_capacity() == 0;
        is_full.then(|| self.admission.tighter_limit())
    }
}

impl ManagedProvider {
    /// `Some` while the provider may get only a few calls: it is being probed, or is in slow start after a cooldown.
    pub(crate) fn calls_left(&self) -> Option<usize> {
        self.health.read(ProviderHealth::calls_left)
    }

    /// `Some` while the provider is being probed.
    pub(crate) fn probe_capacity(&self) -> Option<usize> {
        self.health.read(ProviderHealth::probe_capacity)
    }

    /// The maximum number of messages to claim for this provider.
    fn capacity(&self) -> usize {
        let capacity = self.admission.capacity();
        match self.calls_left() {
            Some(calls) => calls.min(capacity),
            // A queue would not make this provider faster, so leave out the half of the capacity that would wait.
            None if self.settings.when_busy == WhenBusy::Next || self.admission.is_limited_by_provider() => {
                capacity.div_ceil(2)
            }
            None => capacity,
        }
    }

    /// How many more messages can currently be claimed.
    pub(crate) fn free_capacity(&self) -> usize {
        match self.calls_left() {
            Some(calls) => self.unreserved(calls),
            None => self.capacity().saturating_sub(self.admission.load()),
        }
    }

    /// How many of `calls` remain after subtracting the claimed messages that are about to be offered.
    fn unreserved(&self, calls: usize) -> usize {
        let admission = &self.admission;
        let free = admission.capacity().saturating_sub(admission.load());
        calls.saturating_sub(admission.reservations.get()).min(free)
    }
}
