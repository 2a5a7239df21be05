//! Sends a message through a chain of providers: provider order, admission, circuit breakers, limits and failover.
//! `order.rs` and `decision.rs` have the rules, and `forecast.rs` asks them about an imagined email.
//! `managed_provider/layers.rs` shows all that a call passes on its way to an adapter.
//! `health/mod.rs` has all that its result changes. `set_aside.rs` keeps an email from a provider that has refused it,
//! and `hold_back.rs` from one that may have sent it.
//!
//! A chain is a list of *positions*, each with one provider or several that split the traffic by weight. *Admission*
//! decides whether a call to a provider may start. "Our own limits" are the concurrency and rate limits that Postrider
//! applies to a provider. A provider *may have* a message when an attempt there ended with an unknown outcome.
//! [`postrider_shared_health`] explains probe, check, test email and trial.
//!
//! A chain needs no database, so its tests run in paused time.
//!
//! # What moves an email to another provider
//!
//! Paths without a crate are in this one. An operator's `on` also ends a circuit breaker, a cooldown, a refused sender
//! and a demotion.
//!
//! | rule | trigger | scope | end | file |
//! | --- | --- | --- | --- | --- |
//! | weight | providers share a position | each email, by its ID | a change of the settings | `order.rs` |
//! | failed attempt | an error, a refusal or a deferral | the email | its round | `decision.rs` |
//! | silence | no progress for 12 to 25 s, or no reply to an urgent email for 60 s | the email | its round | `decision.rs` |
//! | cut | a code's call takes 8 s, or 15 s as a probe, or loses its reply | the code, while a backup works and is not slow | its first lost reply | `decision.rs`, `managed_provider/layers.rs` |
//! | lost reply | an unknown outcome under `RESEND` | the email | its next attempt | `order.rs` |
//! | unread answer | a gateway's answer needs a mapping | the email, at that gateway; others ask it last | an operator's retry; an accepted probe, or a passed check after a start or a reload | `failover.rs`, `shared_health/avoidance.rs` |
//! | hold-back | two possible copies or more | the email, at the providers that had one | a doubling time, or a sign of recovery | `hold_back.rs` |
//! | setting aside | the provider has refused the email | the email | a backoff, or a repair | `set_aside.rs` |
//! | capability | the provider cannot send the email, or only after a repair | the email | a change of the settings | `provider/form.rs` |
//! | copy | an operator's resend avoids a provider | that copy | never | `failover.rs` |
//! | undelivered address | a reported block, or no reported delivery | emails to that address | a delivery, or 30 minutes | `undelivered.rs` |
//! | busy provider | our concurrency or rate limit, or a brief throttle | all emails with `when_busy = "next"` or a lowered limit; awaited ones, and at a rate limit those of a sensitive client, after 3 s | a free slot | `decision.rs`, `backup_plan.rs` |
//! | avoidance | a failed email or check; a lost test email; emails dropped for a quota | urgent emails; all if the failure took long or may have left a copy | an accepted email, a passed check or 270 s; a delivered test email | `shared_health/avoidance.rs` |
//! | calls that hang | they hold all slots | all emails | their end | `managed_provider/mod.rs`, `shared_health/avoidance.rs` |
//! | slow provider | two answers over 8 s, a cut, or an announced delay | awaited emails | an ordinary acceptance, or 270 s without a call | `health/slowness.rs` |
//! | circuit breaker | several failures | all emails but probes | accepted probes, or a slow success without a backup | `health/circuit_breaker.rs` |
//! | cooldown | a Retry-After, a used-up quota, a refused account | all emails but probes | its time; an accepted probe for a refused account | `health/cooldown.rs` |
//! | refused sender | the provider refuses a sender | emails from that address | an accepted probe or test email, which also releases them | `health/cooldown.rs` |
//! | finding | a check shows that the account discards emails | all emails, or those of a sender | a passed check | `findings.rs` |
//! | plan limit | a limit, its reserve, or half of it for a lesser weight | all emails, or those that may not use the rest | the next period | `plan_limits.rs`, `backup_plan.rs` |
//! | demotion | delivery events show blocks, delays or a suspension | all emails, or those of a domain | delivered trials | `shared_health/demotion/`, `demotions.rs` |
//! | trial | a demoted provider is due for one | one email | its round | `failover/trials.rs` |
//! | mode | an operator turns a provider off, or drains it | all emails; a draining one keeps its retries | an operator | `health/view.rs` |

mod backup_plan;
mod block_reason;
mod call_context;
mod capacity;
mod clock_pair;
mod decision;
mod demotions;
mod failover;
mod findings;
mod forecast;
mod health;
mod health_sync;
mod hold_back;
mod managed_provider;
mod offer;
mod order;
mod plan_limits;
mod rehearsal;
mod reload;
mod reservations;
mod set_aside;
mod snapshot;
mod undelivered;
mod wait_rule;

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
    time::Duration,
};

use postrider_config as config;
use postrider_email::{
    delivery::ProviderName,
    message::{Clock, Email},
};
use postrider_provider::{MissingCapability, missing_for_all_providers};
use postrider_shared_health::undelivered::UndeliveredAddresses;
use time::OffsetDateTime;

pub use block_reason::BlockState;
pub use capacity::{ChainCapacity, ReadyChain};
pub use demotions::DemotionPolicy;
pub use forecast::{SharedProvider, forecast};
use managed_provider::ManagedProvider;
pub use managed_provider::{ManagedProviders, ProviderInUse};
pub use offer::{AttemptLog, EarlierRounds, Offer, Proceed, SharedCounts};
pub use reload::ConfiguredProvider;
pub use reservations::CapacityReservation;
pub use wait_rule::{BetterProvider, MessageTimes};

/// The chains of a process, by name.
pub type Chains = BTreeMap<String, Chain>;

/// A named, ordered list of providers that messages are offered to. Clones are the same chain.
///
/// Providers that share a position are ordered by weight, separately for each message. Failing and demoted providers
/// come after the others, and a message may wait rather than go to a demoted one.
///
/// An unavailable provider is skipped. A provider is *busy* if it has reached one of our own limits. The message waits
/// for a busy provider until the deadline of the offer. Being busy does not mean that the provider is unhealthy, and
/// operators do not expect a limit to cause failover. With `when_busy = "next"`, the message goes to the next provider
/// instead, as an awaited one does after 3 seconds. If the others are busy too, or do not take the message, it
/// waits for the first that becomes free.
///
/// As a [`tower::Service`] it takes an [`Offer`] and returns a [`postrider_email::delivery::Round`]. It has no error
/// and is always ready. Dropping the future during an attempt cancels the attempt, and its outcome is unknown.
#[derive(Clone)]
pub struct Chain {
    name: Arc<str>,
    positions: Arc<[ChainPosition]>,
    rehearsal_setup: Arc<str>,
    clock: Clock,
    undelivered: UndeliveredAddresses,
}

/// A chain names a provider that is not configured.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("chain {chain} names the provider {provider}, which is not configured")]
pub struct UnknownProvider {
    pub(crate) chain: String,
    pub(crate) provider: ProviderName,
}

impl Chain {
    /// Builds a chain from its settings. A provider named twice keeps its first position.
    pub fn new(name: &str, settings: &config::Chain, providers: &ManagedProviders) -> Result<Self, UnknownProvider> {
        let mut names = BTreeSet::new();
        let mut positions = Vec::new();
        for position in settings.positions() {
            let mut weighted = Vec::new();
            for (provider, weight) in position.weighted() {
                let provider = ProviderName::new(provider);
                let Some(managed) = providers.get(&provider) else {
                    return Err(UnknownProvider { chain: name.to_owned(), provider });
                };
                providers.context.registry.calls.watch(&provider, Arc::downgrade(&managed));
                if names.insert(provider) {
                    weighted.push((managed, *weight));
                }
            }
            if !weighted.is_empty() {
                positions.push(ChainPosition(weighted));
            }
        }

        let chain = Self {
            name: name.into(),
            rehearsal_setup: rehearsal::setup(&positions),
            positions: positions.into(),
            clock: providers.context.clock.clone(),
            undelivered: providers.undelivered.clone(),
        };
        providers.context.registry.set_chain(name, chain.providers().map(|provider| provider.name().clone()).collect());
        Ok(chain)
    }

    pub fn provider_names(&self) -> impl Iterator<Item = &ProviderName> {
        self.providers().map(|provider| provider.name())
    }

    /// The chain's name in the settings.
    pub fn name(&self) -> &str {
        &self.name
    }

    /// For how long a provider of this chain recognizes a message by its idempotency key; `None` if it does not.
    pub fn idempotency_window(&self, provider: &ProviderName) -> Option<Duration> {
        self.provider(provider)?.capabilities().idempotency
    }

    /// The hash that identifies the account of a provider of this chain. It reveals no secret, so it is safe to store.
    pub fn account_hash(&self, provider: &ProviderName) -> Option<&[u8]> {
        Some(&self.provider(provider)?.account_hash)
    }

    /// The providers that recognize a message by an idempotency key.
    pub fn idempotent_providers(&self) -> Vec<ProviderName> {
        let idempotent = self.providers().filter(|provider| provider.capabilities().idempotency.is_some());
        idempotent.map(|provider| provider.name().clone()).collect()
    }

    /// Lists the capability that each provider lacks to send the email to all of its recipients. The list is empty if
    /// any provider can send it.
    pub fn missing_capabilities(&self, email: &Email) -> Vec<(ProviderName, MissingCapability)> {
        let missing = missing_for_all_providers(email, self.providers().map(|provider| provider.capabilities()));
        let named = missing.into_iter().flatten().zip(self.providers());
        named.map(|(missing, provider)| (provider.name().clone(), missing)).collect()
    }

    /// Whether a provider besides this one can send an email to all of its recipients.
    pub fn has_alternative_to(&self, provider: &ProviderName, email: &Email) -> bool {
        let others = self.providers().filter(|other| other.name() != provider);
        missing_for_all_providers(email, others.map(|other| other.capabilities())).is_none()
    }

    /// When one of its providers was last repaired: set to `on`, changed by a reload, or found to take a refused sender.
    pub fn repaired_at(&self) -> Option<OffsetDateTime> {
        self.providers().filter_map(|provider| provider.senders_repaired_at()).max()
    }

    fn provider(&self, name: &ProviderName) -> Option<&Arc<ManagedProvider>> {
        self.providers().find(|provider| provider.name() == name)
    }

    fn providers(&self) -> impl Iterator<Item = &Arc<ManagedProvider>> + Clone {
        self.positions.iter().flat_map(|position| &position.0).map(|(provider, _)| provider)
    }
}

/// One position in a chain: a provider, or several that share it, each with its weight.
#[derive(Clone)]
struct ChainPosition(Vec<(Arc<ManagedProvider>, u32)>);

impl ChainPosition {
    fn weight(&self, provider: &ManagedProvider) -> Option<u32> {
        self.0.iter().find(|(member, _)| member.name() == provider.name()).map(|(_, weight)| *weight)
    }
}

#[cfg(test)]
mod test_support;
