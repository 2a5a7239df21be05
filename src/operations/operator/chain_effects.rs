//! Says where the emails of a chain go while one of its providers has a problem.

use std::collections::BTreeMap;

use super::{Availability, Operator, ProviderView};
use crate::{
    config::Settings,
    provider::health::{DemotionScope, DemotionStrength},
};

/// The states in which a provider still gets emails, best first. Columns: the state; how good a fallback such a
/// provider is; the caveat that is printed after the provider's name.
const ALTERNATIVES: [(Availability, Fallback, &str); 7] = [
    (Availability::Available, Fallback::Working, ""),
    (Availability::Untested, Fallback::Uncertain, ", which is not known to work"),
    (Availability::PartlyDemoted, Fallback::Uncertain, ", which is demoted for some emails"),
    (Availability::PartlyAvailable, Fallback::Uncertain, ", which refuses some sender domains"),
    (Availability::Probing, Fallback::Uncertain, ", which may not have recovered"),
    (Availability::Failing, Fallback::Failing, ", which is not working"),
    (Availability::Demoted, Fallback::Failing, ", which is demoted"),
];

/// The effect of a provider's problem on the emails that the provider gets.
#[derive(Clone, Copy)]
pub(crate) enum TrafficEffect<'a> {
    /// The provider gets none of the affected emails.
    Stopped,
    /// It is tried after the other providers for the emails in this scope: all emails, or those of a sender or
    /// recipient domain.
    Demoted(&'a DemotionScope),
    /// It keeps its position in the chain.
    Unchanged,
    /// The provider's account is in sandbox (test) mode. Some kinds of provider then discard emails, and the
    /// dispatchers skip them. The others refuse the emails that they will not deliver.
    Sandbox,
}

/// How likely the other providers of a chain are to deliver.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Fallback {
    Working,
    Uncertain,
    /// The other providers are tried, but they are failing or demoted.
    Failing,
    /// No other provider takes messages.
    None,
}

/// The effect of a provider's problem on one chain.
pub(crate) struct ChainEffect {
    pub chain: String,
    pub fallback: Fallback,
    pub text: String,
}

/// The names of the providers at each position of a chain. Providers at the same position share the traffic.
type Positions<'a> = Vec<Vec<&'a str>>;

/// The best fallback in a chain: the other providers that are in the best state. There may be several.
struct Alternative {
    state: Availability,
    fallback: Fallback,
    names: String,
    caveat: &'static str,
    /// The weakest of their demotions for the affected emails.
    strength: Option<DemotionStrength>,
}

impl<'a> TrafficEffect<'a> {
    /// Derives the effect on traffic from the provider's current state.
    pub(crate) fn from_view(view: &'a ProviderView) -> Self {
        if matches!(view.state, Availability::Off | Availability::Draining | Availability::Unavailable) {
            return Self::Stopped;
        }
        match view.provider.demotions.iter().find(|demotion| demotion.covers_all()) {
            Some(demotion) => Self::Demoted(&demotion.scope),
            None if view.state == Availability::PartlyAvailable => Self::Stopped,
            None if view.provider.is_sandbox => Self::Sandbox,
            None => Self::Unchanged,
        }
    }
}

impl TrafficEffect<'_> {
    /// How strongly a provider is demoted for the affected emails.
    fn strength_of(self, view: &ProviderView) -> Option<DemotionStrength> {
        match self {
            Self::Demoted(scope) => view.strength_for(scope),
            _ => view.strength_for(&DemotionScope::default()),
        }
    }
}

impl Fallback {
    pub(crate) fn is_likely_to_fail(self) -> bool {
        matches!(self, Self::Failing | Self::None)
    }
}

impl Operator {
    /// Returns the effect on each chain that contains the provider `name`.
    pub(crate) fn chain_effects(
        &self,
        views: &[ProviderView],
        name: &str,
        traffic: TrafficEffect<'_>,
    ) -> Vec<ChainEffect> {
        let settings = self.settings();
        let mut effects = Vec::new();
        for (chain, positions) in chains(&settings, views) {
            if !positions.iter().any(|members| members.contains(&name)) {
                continue;
            }
            // If an available provider comes first, the emails do not reach this one, so describe it as getting none.
            let is_bypassed =
                matches!(traffic, TrafficEffect::Unchanged) && is_behind_available(&positions, views, name);
            let traffic = if is_bypassed { TrafficEffect::Stopped } else { traffic };
            let alternative = best_alternative(&positions, views, name, traffic);
            let strength = find_view(views, name).and_then(|view| traffic.strength_of(view));
            effects.push(ChainEffect {
                chain: chain.to_owned(),
                fallback: alternative.as_ref().map_or(Fallback::None, |alternative| alternative.fallback),
                text: format!("Chain {chain} {}.", describe(name, strength, traffic, alternative.as_ref())),
            });
        }
        effects
    }
}

/// Returns the chains in the settings. If this process has none, it uses the chains that the dispatchers have stored.
/// Their order is not stored, so all providers then share one position.
pub(super) fn chains<'a>(settings: &'a Settings, views: &'a [ProviderView]) -> BTreeMap<&'a str, Positions<'a>> {
    let mut chains: BTreeMap<&str, Positions<'_>> = BTreeMap::new();
    for (name, chain) in &settings.chains {
        let positions = chain.positions().iter().map(|position| position.weighted());
        let positions = positions.map(|members| members.iter().map(|(member, _)| member.as_str()).collect());
        chains.insert(name.as_str(), positions.collect());
    }
    if settings.chains.is_empty() {
        for view in views {
            for chain in &view.provider.chains {
                let positions = chains.entry(chain.as_str()).or_insert_with(|| vec![Vec::new()]);
                positions[0].push(view.provider.name.as_str());
            }
        }
    }
    chains
}

fn describe(
    name: &str,
    strength: Option<DemotionStrength>,
    traffic: TrafficEffect<'_>,
    alternative: Option<&Alternative>,
) -> String {
    let Some(Alternative { state, names, caveat, strength: other_strength, .. }) = alternative else {
        return match traffic {
            TrafficEffect::Demoted(_) if strength == Some(DemotionStrength::Suspended) => {
                "has no other available provider, so emails wait".to_owned()
            }
            TrafficEffect::Demoted(_) => format!("has no other available provider, so these emails stay with {name}"),
            _ => "has no other available provider".to_owned(),
        };
    };
    match (traffic, state) {
        (TrafficEffect::Unchanged, _) => {
            format!("tries {name} first, and then {names}{caveat}")
        }
        (TrafficEffect::Sandbox, _) => format!("tries the emails that {name} does not take with {names}{caveat}"),
        (TrafficEffect::Demoted(_), Availability::Demoted) if *other_strength == strength => {
            format!("keeps its order, since {names} is demoted too")
        }
        (TrafficEffect::Demoted(_), Availability::Demoted) if *other_strength > strength => {
            format!("keeps these emails with {name}, since they bounce at {names}")
        }
        (_, Availability::Available) => format!("continues with {names}"),
        _ => format!("depends on {names}{caveat}"),
    }
}

fn best_alternative(
    chain: &Positions<'_>,
    views: &[ProviderView],
    name: &str,
    traffic: TrafficEffect<'_>,
) -> Option<Alternative> {
    let others: Vec<&ProviderView> = chain
        .iter()
        .flatten()
        .copied()
        .filter(|member| *member != name)
        .filter_map(|member| find_view(views, member))
        .filter(|view| traffic.strength_of(view) != Some(DemotionStrength::Suspended))
        .filter(|view| !view.is_at_daily_limit())
        .collect();

    for (state, fallback, caveat) in ALTERNATIVES {
        let in_state = others.iter().filter(|view| state_for(view, traffic) == state);
        let names: Vec<&str> = in_state.clone().map(|view| view.provider.name.as_str()).collect();
        if !names.is_empty() {
            let strength = in_state.map(|view| traffic.strength_of(view)).min().flatten();
            return Some(Alternative { state, fallback, names: names.join(", "), caveat, strength });
        }
    }
    None
}

/// The state of a fallback provider for the affected emails: `Demoted` if it is demoted for them too.
fn state_for(view: &ProviderView, traffic: TrafficEffect<'_>) -> Availability {
    let is_tried = view.state.takes_messages() || view.state == Availability::Probing;
    let is_demoted = traffic.strength_of(view).is_some();
    if is_tried && is_demoted { Availability::Demoted } else { view.state }
}

/// Whether an available provider comes earlier in the chain, and so is offered every email first.
fn is_behind_available(chain: &Positions<'_>, views: &[ProviderView], name: &str) -> bool {
    let earlier = chain.iter().take_while(|members| !members.contains(&name));
    earlier.flatten().any(|member| find_view(views, member).is_some_and(|view| view.state == Availability::Available))
}

fn find_view<'a>(views: &'a [ProviderView], name: &str) -> Option<&'a ProviderView> {
    views.iter().find(|view| view.provider.name == name)
}
