//! Finds the providers through which each chain sends at present, for the headline above the problems.

use tokio::time::timeout;

use super::{FIRST_QUERY_TIMEOUT, chains::SendingState, has_database_problem};
use crate::{
    operator::{Availability, Operator, ProviderView, chain_effects},
    problem::{Problem, Route, Situation},
    provider_health::Demotion,
};

impl Operator {
    /// Judges whether email is going out. `problems` must be the whole list.
    pub(crate) async fn situation(&self, problems: &[Problem]) -> Situation {
        if has_database_problem(problems) {
            return Situation::new(problems, Vec::new());
        }
        // If the providers cannot be read, the headline says that it is not known.
        let Ok(Ok(views)) = timeout(FIRST_QUERY_TIMEOUT, Box::pin(self.provider_views())).await else {
            return Situation::new(problems, Vec::new());
        };
        self.situation_with(problems, &views)
    }

    /// Like [`Self::situation`], for a caller that has read the providers.
    pub(crate) fn situation_with(&self, problems: &[Problem], views: &[ProviderView]) -> Situation {
        let settings = self.settings();
        let chains = chain_effects::chains(&settings, views);
        Situation::new(problems, chains.iter().map(|(chain, positions)| route(chain, positions, views)).collect())
    }
}

/// Follows a chain up to the first position at which a provider takes all emails.
fn route(chain: &str, positions: &[Vec<&str>], views: &[ProviderView]) -> Route {
    let providers = positions.iter().flatten().map(|name| (*name).to_owned()).collect();
    let mut route = Route { chain: chain.to_owned(), providers, ..Route::default() };
    for members in positions {
        let mut takes_all = false;
        for view in views.iter().filter(|view| members.contains(&view.provider.name.as_str())) {
            let name = &view.provider.name;
            let is_demoted = view.provider.demotions.iter().any(Demotion::covers_all);
            let (is_sender, doubt) = match (SendingState::from_view(view), view.state) {
                (SendingState::Stopped | SendingState::Withheld, _) => continue,
                (state, _) if state == SendingState::Suspect || is_demoted => {
                    (false, "may not deliver what it accepts")
                }
                (_, Availability::Unavailable) => (false, "is in a cooldown"),
                (_, Availability::PartlyAvailable) => (true, "refuses some sender domains"),
                (_, Availability::PartlyDemoted) => (true, "may not deliver for some domains"),
                _ if view.provider.daily_usage.is_some_and(|usage| usage.stops_bulk()) => {
                    (true, "gets no more BULK emails today")
                }
                _ => {
                    route.senders.push(name.clone());
                    takes_all = true;
                    continue;
                }
            };
            route.senders.extend(is_sender.then(|| name.clone()));
            route.doubts.push(format!("provider {name} {doubt}"));
        }
        if takes_all {
            route.doubts.clear();
            break;
        }
    }
    route
}
