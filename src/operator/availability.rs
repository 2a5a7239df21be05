//! Combines the mode and the health of a provider into one state.

use time::OffsetDateTime;

use super::{Error, Operator, ProviderSummary};
use crate::{
    config,
    provider_health::{CircuitState, Condition, ProblemOrigin, ProviderMode, ProviderProblem},
};

/// A provider's summary together with its combined availability.
pub(crate) struct ProviderView {
    pub provider: ProviderSummary,
    pub state: Availability,
    /// Since when it has not been fully available, if that is known.
    pub since: Option<OffsetDateTime>,
}

/// The mode and the health of a provider, as one state.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Availability {
    Available,
    /// The provider gets messages, but no check or email has shown yet that it works.
    Untested,
    /// It gets messages, though a check, an email or a test email has failed.
    Failing,
    /// It refuses some sender domains, and takes all other messages.
    PartlyAvailable,
    /// It does not deliver what it accepts, so it comes after the other providers.
    Demoted,
    /// It is demoted only for some sender or recipient domains.
    PartlyDemoted,
    /// It has failed, and the next calls will show whether it has recovered.
    Probing,
    Unavailable,
    Draining,
    Off,
}

impl Availability {
    /// Completes "the provider is …".
    pub fn label(self) -> &'static str {
        match self {
            Self::Available => "available",
            Self::Untested => "not known to work",
            Self::Failing => "not working",
            Self::PartlyAvailable => "partly available",
            Self::Demoted => "demoted",
            Self::PartlyDemoted => "demoted for some emails",
            Self::Probing => "being tested",
            Self::Unavailable => "unavailable",
            Self::Draining => "draining",
            Self::Off => "off",
        }
    }

    pub fn takes_messages(self) -> bool {
        !matches!(self, Self::Probing | Self::Unavailable | Self::Draining | Self::Off)
    }
}

impl ProviderView {
    /// The provider's current problem, unless that problem is a demotion.
    pub fn problem(&self) -> Option<&ProviderProblem> {
        self.provider.assessment.problem.as_ref().filter(|problem| problem.source != ProblemOrigin::Demotion)
    }
}

impl Operator {
    /// All providers, in the order of their chains.
    pub(crate) async fn provider_views(&self) -> Result<Vec<ProviderView>, Error> {
        let providers = self.providers().await?;
        let times = self.store.cluster.provider_times().await?;
        let view = |provider: ProviderSummary| {
            let times = times.get(&provider.name).copied().unwrap_or_default();
            let is_probing = provider.circuit == CircuitState::HalfOpen || times.unavailable_since.is_some();
            let problem = provider.assessment.problem.as_ref();
            let has_failed_test = problem
                .is_some_and(|problem| matches!(problem.source, ProblemOrigin::Check | ProblemOrigin::TestEmail));
            let is_demoted = provider.demotions.iter().any(|demotion| demotion.scope.is_all());
            let (state, since) = match provider.mode {
                ProviderMode::Off => (Availability::Off, times.mode_since),
                ProviderMode::Drain => (Availability::Draining, times.mode_since),
                _ if provider.unavailable_until.is_some() => (Availability::Unavailable, times.unavailable_since),
                _ if has_failed_test => (Availability::Failing, times.unavailable_since),
                _ if is_demoted => (Availability::Demoted, None),
                _ if is_probing => (Availability::Probing, times.unavailable_since),
                _ if !provider.reason.is_empty() => (Availability::PartlyAvailable, None),
                _ => match provider.assessment.condition {
                    Condition::Failing => (Availability::Failing, None),
                    _ if !provider.demotions.is_empty() => (Availability::PartlyDemoted, None),
                    Condition::Working => (Availability::Available, None),
                    Condition::Unknown => (Availability::Untested, None),
                },
            };
            ProviderView { provider, state, since }
        };
        let mut views: Vec<ProviderView> = providers.into_iter().map(view).collect();
        let settings = self.settings();
        let in_chains = || settings.chains.values().flat_map(config::Chain::providers);
        views.sort_by_key(|view| in_chains().take_while(|name| *name != view.provider.name).count());
        Ok(views)
    }
}
