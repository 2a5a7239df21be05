//! Combines a provider's mode (on, draining or off, as set by an operator) and its health into one state.

use time::OffsetDateTime;

use super::{Error, Operator, ProviderSummary};
use crate::{
    config,
    provider::health::{
        CircuitState, Condition, Demotion, DemotionScope, DemotionStrength, ProblemOrigin, ProviderMode,
        ProviderProblem,
    },
};

/// A provider's summary together with its combined availability.
pub(crate) struct ProviderView {
    pub provider: ProviderSummary,
    pub state: Availability,
    /// When the provider stopped being fully available, if that is known.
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
    /// It accepts emails and does not deliver them, so it is tried after the other providers.
    Demoted,
    /// It is demoted only for some sender or recipient domains.
    PartlyDemoted,
    /// It has failed, and the next calls will show whether it has recovered.
    Probing,
    Unavailable,
    /// It gets no new messages, only retries of messages that it has deferred or may already have received.
    Draining,
    Off,
}

impl Availability {
    /// Returns the words that complete the sentence "the provider is …".
    pub(crate) fn label(self) -> &'static str {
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

    pub(crate) fn takes_messages(self) -> bool {
        !matches!(self, Self::Probing | Self::Unavailable | Self::Draining | Self::Off)
    }
}

impl ProviderView {
    fn new(
        provider: ProviderSummary,
        mode_since: Option<OffsetDateTime>,
        unavailable_since: Option<OffsetDateTime>,
    ) -> Self {
        let is_probing = provider.circuit == CircuitState::HalfOpen || unavailable_since.is_some();
        // The origin says how the provider's problem was found: by a check, a test email, clients' emails or a
        // demotion.
        let problem_origin = provider.assessment.problem.as_ref().map(|problem| problem.origin);
        let has_failed_test = matches!(problem_origin, Some(ProblemOrigin::Check | ProblemOrigin::TestEmail));
        let is_demoted = provider.demotions.iter().any(Demotion::covers_all);
        let has_failed_emails =
            problem_origin == Some(ProblemOrigin::Emails) || provider.circuit == CircuitState::HalfOpen;

        // The first state that applies wins, so the order of the arms matters.
        let (state, since) = match provider.mode {
            ProviderMode::Off => (Availability::Off, mode_since),
            ProviderMode::Drain => (Availability::Draining, mode_since),
            _ if provider.unavailable_until.is_some() => (Availability::Unavailable, unavailable_since),
            _ if has_failed_test => (Availability::Failing, unavailable_since),
            // A demotion must not hide that emails fail, or that failure would seem to be over.
            _ if is_demoted && !has_failed_emails => (Availability::Demoted, None),
            _ if is_probing => (Availability::Probing, unavailable_since),
            // `reason` lists why the provider is not used, such as the sender domains that it refuses.
            _ if !provider.reason.is_empty() => (Availability::PartlyAvailable, None),
            _ => match provider.assessment.condition {
                Condition::Failing => (Availability::Failing, None),
                _ if !provider.demotions.is_empty() => (Availability::PartlyDemoted, None),
                Condition::Working => (Availability::Available, None),
                Condition::Unknown => (Availability::Untested, None),
            },
        };
        Self { provider, state, since }
    }

    /// The strength of the strongest demotion that covers all emails of this scope.
    pub(crate) fn strength_for(&self, scope: &DemotionScope) -> Option<DemotionStrength> {
        let [sender, recipient] = [&scope.sender_domain, &scope.recipient_domain].map(|domain| domain.as_deref());
        let covering = self.provider.demotions.iter().filter(|demotion| {
            if scope.is_all() {
                return demotion.covers_all();
            }
            demotion.covers(sender.unwrap_or_default(), recipient.unwrap_or_default())
        });
        covering.map(Demotion::strength).max()
    }

    /// Whether the provider gets only trials.
    pub(crate) fn is_suspended(&self) -> bool {
        self.strength_for(&DemotionScope::default()) == Some(DemotionStrength::Suspended)
    }

    pub(crate) fn is_at_daily_limit(&self) -> bool {
        self.provider.daily_usage.is_some_and(|usage| usage.is_reached())
    }

    /// The provider's current problem, unless that problem is a demotion.
    pub(crate) fn problem(&self) -> Option<&ProviderProblem> {
        self.provider.assessment.problem.as_ref().filter(|problem| problem.origin != ProblemOrigin::Demotion)
    }
}

impl Operator {
    /// All providers, in the order of their chains.
    pub(crate) async fn provider_views(&self) -> Result<Vec<ProviderView>, Error> {
        let providers = self.providers().await?;
        let times = self.store.cluster.provider_times().await?;
        let mut views = Vec::new();
        for provider in providers {
            let times = times.get(&provider.name).copied().unwrap_or_default();
            views.push(ProviderView::new(provider, times.mode_since, times.unavailable_since));
        }

        let settings = self.settings();
        let chain_order: Vec<&str> = settings.chains.values().flat_map(config::Chain::providers).collect();
        views.sort_by_key(|view| chain_order.iter().position(|name| *name == view.provider.name).unwrap_or(usize::MAX));
        Ok(views)
    }
}
