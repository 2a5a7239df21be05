//! Says where the emails of a chain go while one of its providers has a problem.

use super::providers::{Availability, ProviderView};
use crate::{
    config::{self, Settings},
    console::format::Severity,
    provider_health::DemotionScope,
};

/// The states in which a provider is asked, the best first, each with what it means to depend on such a provider.
const ALTERNATIVES: [(Availability, Severity, &str); 7] = [
    (Availability::Available, Severity::Good, ""),
    (Availability::Untested, Severity::Warning, ", which is not known to work"),
    (Availability::PartlyDemoted, Severity::Warning, ", which is demoted for some emails"),
    (Availability::Partly, Severity::Warning, ", which refuses some sender domains"),
    (Availability::Probing, Severity::Warning, ", which may not have recovered"),
    (Availability::Failing, Severity::Bad, ", which is not working"),
    (Availability::Demoted, Severity::Bad, ", which is demoted"),
];

/// What a problem does to the traffic of its provider.
#[derive(Clone, Copy)]
pub enum Traffic<'a> {
    /// It gets none of the emails in question.
    Stopped,
    /// It comes after the others for these emails.
    Demoted(&'a DemotionScope),
    /// It keeps its place.
    Unchanged,
    /// Its account is a sandbox. The processes that send decide by its kind whether it is skipped.
    Sandbox,
}

/// What a provider's problem means for one chain.
pub struct ChainEffect<'a> {
    pub chain: &'a str,
    /// `Bad` if no other provider is likely to deliver.
    pub severity: Severity,
    /// Whether any other provider takes messages.
    pub has_alternative: bool,
    pub text: String,
}

/// The other providers of a chain that are in the best state.
struct Alternative {
    state: Availability,
    severity: Severity,
    names: String,
    caveat: &'static str,
}

impl<'a> Traffic<'a> {
    /// The effect of the provider's present state.
    pub fn of(view: &'a ProviderView) -> Self {
        if matches!(view.state, Availability::Off | Availability::Draining | Availability::Unavailable) {
            return Self::Stopped;
        }
        match view.provider.demotions.iter().find(|demotion| demotion.scope.is_all()) {
            Some(demotion) => Self::Demoted(&demotion.scope),
            None if view.state == Availability::Partly => Self::Stopped,
            None if view.provider.is_sandbox => Self::Sandbox,
            None => Self::Unchanged,
        }
    }
}

/// The effect on each chain that has this provider.
pub fn find<'a>(
    settings: &'a Settings,
    all: &[ProviderView],
    name: &str,
    traffic: Traffic<'_>,
) -> Vec<ChainEffect<'a>> {
    let chains = settings.chains.iter().filter(|(_, members)| members.providers().any(|member| member == name));
    let effects = chains.map(|(chain, members)| {
        let is_bypassed = matches!(traffic, Traffic::Unchanged) && is_behind_available(members, all, name);
        let traffic = if is_bypassed { Traffic::Stopped } else { traffic };
        let alternative = best_alternative(members, all, name, traffic);
        ChainEffect {
            chain,
            severity: alternative.as_ref().map_or(Severity::Bad, |alternative| alternative.severity),
            has_alternative: alternative.is_some(),
            text: format!("Chain {chain} {}.", describe(name, traffic, alternative.as_ref())),
        }
    });
    effects.collect()
}

fn describe(name: &str, traffic: Traffic<'_>, alternative: Option<&Alternative>) -> String {
    let Some(Alternative { state, names, caveat, .. }) = alternative else {
        return match traffic {
            Traffic::Demoted(_) => format!("has no other available provider, so these emails stay with {name}"),
            _ => "has no other available provider".to_owned(),
        };
    };
    match (traffic, state) {
        (Traffic::Unchanged, _) => {
            format!("still sends emails to {name}, and tries those that it refuses with {names}{caveat}")
        }
        (Traffic::Sandbox, _) => format!("tries the emails that {name} does not take with {names}{caveat}"),
        (Traffic::Demoted(_), Availability::Demoted) => format!("keeps its order, since {names} is demoted too"),
        (_, Availability::Available) => format!("continues with {names}"),
        _ => format!("depends on {names}{caveat}"),
    }
}

fn best_alternative(
    chain: &config::Chain,
    all: &[ProviderView],
    name: &str,
    traffic: Traffic<'_>,
) -> Option<Alternative> {
    let others: Vec<&ProviderView> =
        chain.providers().filter(|member| *member != name).filter_map(|member| view_of(all, member)).collect();
    ALTERNATIVES.into_iter().find_map(|(state, severity, caveat)| {
        let in_state = others.iter().filter(|view| state_for(view, traffic) == state);
        let names: Vec<&str> = in_state.map(|view| view.provider.name.as_str()).collect();
        (!names.is_empty()).then(|| Alternative { state, severity, names: names.join(", "), caveat })
    })
}

/// The state of another provider, as far as the emails in question are concerned.
fn state_for(view: &ProviderView, traffic: Traffic<'_>) -> Availability {
    let is_asked = view.state.takes_messages() || view.state == Availability::Probing;
    let is_demoted = view.provider.demotions.iter().any(|demotion| match traffic {
        Traffic::Demoted(scope) => demotion.scope.includes(scope),
        _ => demotion.scope.is_all(),
    });
    if is_asked && is_demoted { Availability::Demoted } else { view.state }
}

/// Whether every email is first offered to another provider, one that is available.
fn is_behind_available(chain: &config::Chain, all: &[ProviderView], name: &str) -> bool {
    let earlier = chain.positions().iter().map(config::Position::weighted);
    let earlier = earlier.take_while(|members| members.iter().all(|(member, _)| member != name));
    earlier.flatten().any(|(member, _)| view_of(all, member).is_some_and(|view| view.state == Availability::Available))
}

fn view_of<'a>(all: &'a [ProviderView], name: &str) -> Option<&'a ProviderView> {
    all.iter().find(|view| view.provider.name == name)
}
