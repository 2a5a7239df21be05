//! Says which providers of a chain get its emails, and which would get them next. The headline, the picture of a chain,
//! problems and notices only word what [`ChainRoute`] says.
//!
//! The [router](forecast) says which providers an email is offered to. This module adds which of them can be expected to
//! take it.

use std::{cmp::Reverse, fmt};

use postrider_chain::{SharedProvider, forecast};
use postrider_config::{self as config, DEFAULT_CHAIN, Settings};
use postrider_email::message::Priority;
use postrider_monitoring::problem::{Flow, Severity};
use postrider_shared_health::{DemotionScope, DemotionStrength, UnavailableReason};

use crate::providers::{ProviderLabel, ProviderSummary, chain_members};

/// The providers of one chain, in their present state.
#[derive(Clone)]
pub struct ChainRoute<'a> {
    pub chain: &'a str,
    /// By position, and within one the heaviest first.
    pub members: Vec<ChainMember<'a>>,
    /// The priorities of the emails that take this chain.
    priorities: Vec<Priority>,
}

/// A provider in a chain.
#[derive(Clone, Copy)]
pub struct ChainMember<'a> {
    pub provider: &'a ProviderSummary,
    /// `None` in a process that lacks the chain's settings. All providers then share one position.
    pub position: Option<WeightedPosition>,
    settings: Option<&'a config::Provider>,
    assumption: Option<Assumption>,
}

/// Where the settings put a provider in a chain.
#[derive(Clone, Copy)]
pub struct WeightedPosition {
    /// Counted from 1.
    pub number: usize,
    /// Set if several providers share the position.
    pub weight: Option<u32>,
    is_outweighed: bool,
}

/// What a provider is taken to do, whatever its state. That also decides whether a backup may use its reserve.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Assumption {
    /// It passes the emails on, in the state that it has.
    PassesOn,
    Fails,
    IsOff,
    IsAvailable,
}

/// The providers that get a chain's emails. It is displayed as the end of "Emails go through …".
pub struct Senders {
    pub flow: Flow,
    /// The best label among the main ones, for these emails.
    pub label: ProviderLabel,
    /// The weakest of their demotions for these emails.
    pub(crate) strength: Option<DemotionStrength>,
    /// Whether one of the main ones is known to work.
    pub(crate) are_working: bool,
    /// Whether all of the main ones are failing or demoted.
    pub(crate) are_unreliable: bool,
}

/// Where the emails of one priority go.
#[derive(Default)]
pub struct Way {
    /// The failing providers that they are offered to first.
    pub tried_first: Vec<String>,
    /// The providers that send them; empty if they wait.
    pub senders: Vec<String>,
    /// See [`Flow::risk`].
    pub risk: Option<Severity>,
}

impl<'a> ChainRoute<'a> {
    /// All chains, sorted by name. A provider that no process has reported is left out.
    pub fn all(settings: &'a Settings, providers: &'a [ProviderSummary]) -> Vec<Self> {
        let mut routes = Vec::new();
        for (chain, names) in chain_members(settings, providers) {
            let member = |name: &str| {
                let provider = providers.iter().find(|provider| provider.name == name)?;
                let position = settings.chains.get(chain).and_then(|order| WeightedPosition::of(name, order));
                Some(ChainMember { provider, position, settings: settings.providers.get(name), assumption: None })
            };
            let mut members = Vec::from_iter(names.into_iter().filter_map(member));
            members.sort_by_key(|member| member.position.map(|position| (position.number, Reverse(position.weight))));
            routes.push(Self { chain, members, priorities: priorities_of(chain, settings) });
        }
        routes
    }

    pub(crate) fn providers(&self) -> impl Iterator<Item = &'a ProviderSummary> + Clone {
        self.members.iter().map(|member| member.provider)
    }

    /// The providers that no operator has turned off or is draining.
    pub(crate) fn turned_on(&self) -> impl Iterator<Item = &'a ProviderSummary> + Clone {
        self.providers().filter(|provider| provider.is_on())
    }

    pub fn contains(&self, provider: &str) -> bool {
        self.providers().any(|one| one.name == provider)
    }

    /// Whether the provider has the first position, or may have it.
    pub(crate) fn begins_with(&self, provider: &str) -> bool {
        let mut first =
            self.members.iter().filter(|member| member.position.is_none_or(|position| position.number == 1));
        first.any(|member| member.provider.name == provider)
    }

    /// The same chain under an assumption about these providers.
    pub fn assuming(&self, providers: &[impl AsRef<str>], assumption: Assumption) -> Self {
        let mut route = self.clone();
        for member in &mut route.members {
            if providers.iter().any(|name| name.as_ref() == member.provider.name) {
                member.assumption = Some(assumption);
            }
        }
        route
    }

    /// Who gets the emails of this scope; `None` if they wait.
    pub fn senders(&self, scope: &DemotionScope) -> Option<Senders> {
        let flow = self.flow(scope);
        let main = Vec::from_iter(self.providers().filter(|provider| flow.main().contains(&provider.name)));
        let labels = main.iter().map(|provider| match provider.strength_for(scope) {
            Some(_) => ProviderLabel::Demoted,
            None if provider.fails_for_one_call() => ProviderLabel::Untested,
            None => provider.label(),
        });
        let label = labels.min()?;
        let strength = main.iter().map(|provider| provider.strength_for(scope)).min()?;
        let are_working = main.iter().any(|provider| provider.is_ready());
        let are_unreliable =
            strength.is_some() || main.iter().all(|one| one.fails_for_all_senders && !one.fails_for_one_call());
        Some(Senders { flow, label, strength, are_working, are_unreliable })
    }

    /// Who gets the emails if the first provider that gets them at present fails; `None` if they wait.
    pub fn next_senders(&self) -> Option<Senders> {
        let scope = DemotionScope::default();
        self.assuming(self.flow(&scope).main().get(..1)?, Assumption::Fails).senders(&scope)
    }

    /// How many more recipients the present senders can serve, if they have only their reserves left and no other
    /// provider would follow them.
    pub(crate) fn remaining(&self) -> Option<u64> {
        let scope = DemotionScope::default();
        let senders = self.senders(&scope)?.flow.main().to_vec();
        if self.assuming(&senders, Assumption::PassesOn).senders(&scope).is_some() {
            return None;
        }
        let rests = self.providers().filter(|provider| senders.contains(&provider.name)).map(|provider| {
            let at_reserve = provider.limits.iter().filter(|usage| usage.stops_bulk());
            at_reserve.map(|usage| usage.limit.saturating_sub(usage.recipients)).min()
        });
        rests.sum()
    }

    pub(crate) fn flow(&self, scope: &DemotionScope) -> Flow {
        let mut flow = Flow::default();
        for &priority in &self.priorities {
            let Way { tried_first, senders, risk } = self.way(priority, scope);
            flow.tried_first.extend(tried_first);
            flow.senders.insert(priority, senders.clone());
            if flow.main() == senders.as_slice() {
                flow.risk = risk;
            }
        }
        flow
    }

    /// Follows the router's answer up to the first provider that can be expected to take all these emails.
    pub fn way(&self, priority: Priority, scope: &DemotionScope) -> Way {
        let shared = Vec::from_iter(self.members.iter().map(|member| member.shared(scope)));
        let mut tried_first = Vec::new();
        let mut senders = Vec::new();
        for group in forecast(&shared, priority) {
            let asked = group.into_iter().map(|index| &self.members[index]);
            let (failing, others): (Vec<_>, Vec<&ChainMember<'_>>) = asked
                .filter(|member| member.assumption != Some(Assumption::PassesOn))
                .partition(|member| member.provider.fails_for_all_senders || member.refuses(scope));
            let is_demoted = others.iter().any(|member| member.provider.strength_for(scope).is_some());
            if senders.is_empty() {
                tried_first.extend(failing);
            } else if is_demoted {
                break;
            }
            senders.extend(&others);
            if is_demoted || others.iter().any(|member| member.provider.takes_all(scope)) {
                return Way::new(&tried_first, &senders, is_demoted.then_some(Severity::Critical));
            }
        }
        if senders.is_empty() {
            return self.last_resort(&tried_first, priority, scope);
        }
        Way::new(&tried_first, &senders, Some(Severity::Warning))
    }

    /// The way if all providers that are asked are failing. One of them may still send, or else one in a cooldown.
    fn last_resort(&self, failing: &[&ChainMember<'_>], priority: Priority, scope: &DemotionScope) -> Way {
        if let Some(index) = failing.iter().position(|member| !member.provider.is_stopped() && !member.refuses(scope)) {
            let risk = if failing[index].provider.may_work() { Severity::Warning } else { Severity::Critical };
            return Way::new(&failing[..index], &failing[index..=index], Some(risk));
        }
        let cooling =
            self.members.iter().filter(|member| member.assumption.is_none() && member.provider.is_in_cooldown());
        let cooling = Vec::from_iter(cooling.map(|member| &member.provider.name));
        let way = Way::new(failing, &[], None);
        if cooling.is_empty() {
            return way;
        }
        let Way { senders, .. } = self.assuming(&cooling, Assumption::IsAvailable).way(priority, scope);
        Way { senders, risk: Some(Severity::Critical), ..way }
    }
}

impl<'a> ChainMember<'a> {
    fn shared(&self, scope: &DemotionScope) -> SharedProvider<'a> {
        let provider = self.provider;
        SharedProvider {
            settings: self.settings,
            position: self.position.map(|position| position.number),
            is_outweighed: self.position.is_some_and(|position| position.is_outweighed),
            unavailable: match self.assumption {
                Some(Assumption::Fails) => Some(UnavailableReason::CircuitOpen),
                Some(Assumption::IsOff) => Some(UnavailableReason::TurnedOff),
                Some(Assumption::IsAvailable) => None,
                Some(Assumption::PassesOn) | None => provider.availability.reason().cloned(),
            },
            demotion: provider.strength_for(scope),
            evidence: &provider.evidence,
            limits: &provider.limits,
            read_at: provider.read_at,
        }
    }

    /// Whether it is known to refuse the sender of these emails. With the setting `from`, all emails have one sender.
    fn refuses(&self, scope: &DemotionScope) -> bool {
        let lacking_domains = self.provider.evidence.lacking_domains();
        scope.sender_domain.as_ref().is_some_and(|domain| lacking_domains.contains(domain))
            || (self.provider.refuses_a_sender() && self.settings.is_some_and(|settings| settings.from.is_some()))
    }
}

impl Way {
    fn new(tried_first: &[&ChainMember<'_>], senders: &[&ChainMember<'_>], risk: Option<Severity>) -> Self {
        let names = |members: &[&ChainMember<'_>]| members.iter().map(|member| member.provider.name.clone()).collect();
        Self { tried_first: names(tried_first), senders: names(senders), risk }
    }
}

impl WeightedPosition {
    fn of(provider: &str, chain: &config::Chain) -> Option<Self> {
        chain.positions().iter().map(config::Position::weighted).zip(1..).find_map(|(members, number)| {
            let &(_, weight) = members.iter().find(|(name, _)| name == provider)?;
            let is_outweighed = members.iter().any(|(_, other)| *other > weight);
            Some(Self { number, weight: (members.len() > 1).then_some(weight), is_outweighed })
        })
    }
}

impl Senders {
    /// Whether they are known to work, and take the emails of every priority.
    pub fn are_ready(&self) -> bool {
        self.are_working && self.flow.waiting().next().is_none()
    }
}

impl fmt::Display for Senders {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let main = self.flow.main();
        f.write_str(&main.join(" and "))?;
        if self.label != ProviderLabel::Available {
            write!(f, ", which {} {}", if main.len() == 1 { "is" } else { "are" }, self.label.text())?;
        }
        if self.strength.is_some() {
            f.write_str(" and may get them only after a wait")?;
        }
        f.write_str(&self.flow.exceptions())
    }
}

/// The priorities that the routes lead to this chain, or all if no route does.
fn priorities_of(chain: &str, settings: &Settings) -> Vec<Priority> {
    let priorities = Vec::from_iter(Priority::ALL.into_iter().filter(|priority| leads_to(chain, *priority, settings)));
    if priorities.is_empty() { Priority::ALL.to_vec() } else { priorities }
}

fn leads_to(chain: &str, priority: Priority, settings: &Settings) -> bool {
    let mut routes = settings.routes.iter().filter(|route| route.allows(priority.as_str()));
    let deciding = routes.find(|route| route.chain == chain || route.has_only_priorities());
    deciding.map_or(DEFAULT_CHAIN, |route| &route.chain) == chain
}
