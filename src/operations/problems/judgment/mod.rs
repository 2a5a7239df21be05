//! The second step: judges once whether each chain sends, and what is wrong with each provider. It reads no database and
//! no clock, and has no texts.

mod limits;
mod providers;
mod rejections;
mod stalls;

use postrider_email::{delivery::HealthCause, message::Priority};
use postrider_monitoring::problem::{Flow, ProblemSubject, RouteSummary};
use postrider_shared_health::DemotionScope;

use super::facts::Facts;
use crate::{providers::ProviderSummary, routes::ChainRoute};
pub(super) use limits::{LimitState, limit_code};
pub(super) use providers::{Slowness, demotion_subject, is_impaired, slowness};
pub(super) use rejections::Rejection;
pub(super) use stalls::Stall;

/// An attempt counts as recent for this many minutes, the current one included.
pub(super) const RECENT_MINUTES: usize = 5;

/// The facts, and what follows from them for each chain.
pub(super) struct Judgment<'a> {
    pub facts: &'a Facts,
    /// Sorted by name.
    pub chains: Vec<JudgedChain<'a>>,
}

/// One chain, and whether it sends.
pub(super) struct JudgedChain<'a> {
    pub route: ChainRoute<'a>,
    pub state: ChainState,
    /// Whether its emails wait, have just gone to a provider that may lose them, or have failed at its providers since
    /// one was last accepted. If not, no fault of it is critical.
    pub is_affected: bool,
    /// Whether hourly limits set the pace at which its emails leave. Like a rate limit, that is no outage.
    pub is_paced: bool,
    /// The provider at which it has stalled, because that refuses the senders of most waiting emails. That is critical,
    /// but no outage: an email of another sender would leave.
    pub held_by: Option<&'a ProviderSummary>,
    /// Who gets its emails. In an outage, nobody does.
    pub flow: Flow,
    /// See [`ChainRoute::remaining`].
    pub remaining: Option<u64>,
}

/// Whether a chain sends, and why not.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum ChainState {
    /// A plan limit may still hold its emails, which its flow shows.
    Works,
    /// It has several providers, and at most one is neither off nor failing.
    WorksWithoutBackup,
    NoDispatcher,
    /// The recorded state of each provider says that it cannot send. An untested one counts as working, because checks
    /// may be turned off.
    NoProvider,
    Stalled(Stall),
    Rejects(Rejection),
}

/// What speaks for and against a chain.
struct Signs {
    has_dispatcher: bool,
    has_database_fault: bool,
    providers: usize,
    /// Whether any of them can be expected to send an urgent email.
    has_sender: bool,
    off_or_failing: usize,
    is_paced: bool,
    is_affected: bool,
    stall: Option<Stall>,
    rejection: Option<Rejection>,
}

impl<'a> Judgment<'a> {
    pub(super) fn new(facts: &'a Facts) -> Self {
        Self { facts, chains: facts.routes().into_iter().map(|route| JudgedChain::new(route, facts)).collect() }
    }

    pub(super) fn chain(&self, name: &str) -> Option<&JudgedChain<'a>> {
        self.chains.iter().find(|chain| chain.route.chain == name)
    }

    pub(super) fn chains_with(&self, provider: &str) -> Vec<&JudgedChain<'a>> {
        self.chains.iter().filter(|chain| chain.route.contains(provider)).collect()
    }

    pub(super) fn has_no_provider(&self) -> bool {
        !self.chains.is_empty() && self.chains.iter().all(|chain| chain.state == ChainState::NoProvider)
    }

    /// The subject of a chain's outage. It names no chain if all have the same outage, so that there is one problem.
    pub(super) fn outage_subject(&self, chain: &JudgedChain<'_>) -> ProblemSubject {
        let is_general = self.chains.len() == 1 || chain.state == ChainState::NoDispatcher || self.has_no_provider();
        ProblemSubject { chain: (!is_general).then(|| chain.route.chain.to_owned()), ..ProblemSubject::default() }
    }

    /// The chains, as the headline and the pictures show them.
    pub(super) fn routes(&self) -> Vec<RouteSummary> {
        let routes = self.chains.iter().map(|chain| {
            let mut lanes = self.facts.lanes_of(chain.route.chain);
            let is_paused = lanes.iter().all(|lane| lane.paused);
            lanes.retain(|lane| self.facts.waiting().iter().any(|emails| emails.lane == lane.id));
            RouteSummary {
                chain: chain.route.chain.to_owned(),
                providers: chain.route.providers().map(|provider| provider.name.clone()).collect(),
                flow: chain.flow.clone(),
                remaining: chain.remaining,
                is_paused,
                waiting: lanes.iter().map(|lane| lane.priority).collect(),
            }
        });
        routes.collect()
    }
}

impl<'a> JudgedChain<'a> {
    fn new(route: ChainRoute<'a>, facts: &Facts) -> Self {
        let is_affected = is_affected(&route, facts);
        let is_paced = limits::is_paced_by_hour(&route, facts);
        let mut flow = route.flow(&DemotionScope::default());
        let stall = stalls::find(&route, facts);
        let held_by = route
            .providers()
            .find(|one| stall.is_some() && flow.main().contains(&one.name) && refuses_most_emails(one, &route, facts));
        let signs = Signs {
            has_dispatcher: facts.has_dispatcher(),
            has_database_fault: facts.has_database_fault,
            providers: route.members.len(),
            has_sender: !route.way(Priority::High, &DemotionScope::default()).senders.is_empty(),
            off_or_failing: route.providers().filter(|provider| is_off_or_failing(provider)).count(),
            is_paced,
            is_affected,
            stall: stall.filter(|_| held_by.is_none()),
            rejection: rejections::find(&route, facts),
        };
        let state = signs.state();
        if state.is_outage() {
            flow.senders.values_mut().for_each(Vec::clear);
        }
        let remaining = route.remaining().filter(|_| !state.is_outage());
        let is_affected = is_affected || has_failed_since_acceptance(&route);
        Self { route, state, is_affected, is_paced, held_by, flow, remaining }
    }
}

impl ChainState {
    /// Whether the problem `NOTHING_SENT` is listed for it.
    pub(super) fn is_outage(&self) -> bool {
        !matches!(self, Self::Works | Self::WorksWithoutBackup)
    }
}

impl Signs {
    /// The first rule that applies decides.
    fn state(self) -> ChainState {
        if !self.has_dispatcher {
            return ChainState::NoDispatcher;
        }
        let has_no_provider = self.providers > 0 && !self.has_sender && !self.is_paced;
        // What the emails show counts only if the state of the providers does not explain it, and the database works.
        let is_explained = self.has_database_fault || (has_no_provider && self.is_affected);
        let of_emails = self.stall.map(ChainState::Stalled).or(self.rejection.map(ChainState::Rejects));
        match of_emails {
            Some(state) if !is_explained => state,
            _ if has_no_provider => ChainState::NoProvider,
            _ if self.providers >= 2 && self.providers - self.off_or_failing < 2 => ChainState::WorksWithoutBackup,
            _ => ChainState::Works,
        }
    }
}

/// A suspension or a plan limit is a problem of its own, and does not count.
pub(super) fn is_off_or_failing(provider: &ProviderSummary) -> bool {
    !provider.is_on() || provider.fails_for_all_senders
}

/// Whether the provider refuses the senders of more than half of the emails that a round of this chain could not send.
fn refuses_most_emails(provider: &ProviderSummary, route: &ChainRoute<'_>, facts: &Facts) -> bool {
    let senders = facts.counts.iter().flat_map(|counts| &counts.backlog.waiting_senders);
    let (refused, others): (Vec<_>, Vec<_>) =
        senders.filter(|one| one.chain == route.chain).partition(|one| provider.refuses(&one.address));
    let [refused, others] = [refused, others].map(|senders| senders.iter().map(|one| one.emails).sum::<u64>());
    provider.refuses_a_sender() && refused > others
}

/// Without the counts, emails are taken to be affected. A deferred email counts only once it is overdue, since anybody
/// can type an address that is deferred for days.
fn is_affected(route: &ChainRoute<'_>, facts: &Facts) -> bool {
    let has_waiting =
        facts.lanes_of(route.chain).iter().any(|lane| !lane.paused && facts.backlog(lane).not_deferred > 0);
    let unreliable = route.providers().filter(|provider| {
        let evidence = &provider.evidence;
        provider.is_demoted() || evidence.finding_for_all().is_some() || evidence.current_delivery_failure().is_some()
    });
    let mut recent = unreliable.flat_map(|provider| facts.minutes(&provider.name).take(RECENT_MINUTES));
    facts.counts.is_none() || has_waiting || recent.any(|minute| minute.sent + minute.failures > 0)
}

/// This outlasts the waiting emails. Sign-in codes expire within minutes, and the outage goes on. Emails that were refused
/// as invalid do not count, since they may be all that is wrong.
fn has_failed_since_acceptance(route: &ChainRoute<'_>) -> bool {
    let at_fault = route.turned_on().filter(|provider| provider.cause() != Some(&HealthCause::ALL_INVALID));
    let failures = at_fault.filter_map(|provider| provider.evidence.last_failed_email());
    let failed_at = failures.map(|(_, at)| at).max();
    failed_at.is_some_and(|at| !route.providers().any(|provider| provider.evidence.accepted_since(at)))
}

#[cfg(test)]
mod tests {
    use postrider_email::message::MessageId;
    use time::OffsetDateTime;

    use super::*;

    #[test]
    fn each_chain_has_one_verdict() {
        use ChainState::{NoDispatcher, NoProvider, Works, WorksWithoutBackup};
        let since = OffsetDateTime::UNIX_EPOCH;
        let stall = Stall { since, oldest: MessageId::new_at(since) };
        let rejection = Rejection { provider: "relay".to_owned(), since, partly_sent_since: None };
        let stalled = ChainState::Stalled(stall.clone());
        let rejects = ChainState::Rejects(rejection.clone());
        // The providers: all, those that are stopped, and those that are off or failing.
        for ([providers, stopped, off_or_failing], other_signs, expected) in [
            ([0, 0, 0], "", &Works),
            ([1, 0, 0], "", &Works),
            ([1, 0, 1], "", &Works),
            ([1, 1, 1], "", &NoProvider),
            ([2, 1, 0], "", &Works),
            ([2, 1, 1], "", &WorksWithoutBackup),
            ([3, 1, 1], "", &Works),
            ([2, 2, 0], "affected", &NoProvider),
            ([2, 2, 0], "affected paced", &Works),
            ([2, 2, 2], "affected stall no-dispatcher", &NoDispatcher),
            ([2, 0, 0], "affected stall", &stalled),
            ([2, 1, 1], "affected stall", &stalled),
            ([2, 2, 2], "affected stall", &NoProvider),
            ([2, 0, 0], "affected stall database", &Works),
            ([2, 0, 0], "affected stall rejection", &stalled),
            ([2, 0, 0], "rejection", &rejects),
            ([2, 2, 2], "rejection", &rejects),
            ([2, 2, 2], "affected rejection", &NoProvider),
            ([2, 2, 2], "rejection database", &NoProvider),
        ] {
            let has = |sign: &str| other_signs.split(' ').any(|word| word == sign);
            let signs = Signs {
                has_dispatcher: !has("no-dispatcher"),
                has_database_fault: has("database"),
                providers,
                has_sender: stopped < providers,
                off_or_failing,
                is_paced: has("paced"),
                is_affected: has("affected"),
                stall: has("stall").then(|| stall.clone()),
                rejection: has("rejection").then(|| rejection.clone()),
            };
            assert_eq!(signs.state(), *expected, "{providers} {stopped} {off_or_failing} {other_signs}");
        }
    }
}
