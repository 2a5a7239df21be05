//! Says which providers an imagined email would be offered to. It builds the [candidates](Candidate) of a round from the
//! state that processes share, and asks the rules of a round. The process that asks need not send.
//!
//! What only one process knows is left out: its running calls, probes, trials and brief throttles, and its
//! jitter after a cooldown. The generated histories compare the forecast with the next real email.

use std::time::Duration;

use postrider_config as config;
use postrider_email::{delivery::ProviderName, message::Priority};
use postrider_shared_health::{
    Availability, DemotionStrength, Evidence, LimitUsage, ProviderFacts, ProviderMode, Rank, Unavailable,
    UnavailableReason,
};
use time::OffsetDateTime;
use tokio::time::Instant;

use super::{
    backup_plan::only_puts_off,
    call_context::CallContext,
    decision::{self, Answer, Candidate, EmailConstraints, Progress, ProviderSnapshot, RoundSituation, Trial, Turn},
    findings::{Account, has_better_account},
    order,
    plan_limits::limit_reason,
};

/// What all processes know about one provider of a chain.
pub struct SharedProvider<'a> {
    /// `None` in a process that lacks the provider's settings.
    pub settings: Option<&'a config::Provider>,
    /// Its position in the chain, if that is known.
    pub position: Option<usize>,
    /// Whether it shares that position with a heavier provider.
    pub is_outweighed: bool,
    /// Why it takes no email at all.
    pub unavailable: Option<UnavailableReason>,
    /// Its strongest demotion for the email.
    pub demotion: Option<DemotionStrength>,
    pub evidence: &'a Evidence,
    pub limits: &'a [LimitUsage],
    /// When this state was read.
    pub read_at: OffsetDateTime,
}

/// The indexes of the providers that an email of this priority is offered to until one takes it. Those in one group
/// share the emails by weight. `providers` are in the order of the settings, and within a position the heaviest first.
pub fn forecast(providers: &[SharedProvider<'_>], priority: Priority) -> Vec<Vec<usize>> {
    let now = Instant::now();
    let mut usual = Vec::from_iter(0..providers.len());
    usual.sort_by_key(|index| providers[*index].place());
    let candidate = |(position, index): (usize, &usize)| Candidate {
        name: ProviderName::new(""),
        position,
        // A blocked or slow provider gets the email once its wait is over.
        email: EmailConstraints { wait_end: Some(now), ..EmailConstraints::default() },
        provider: ProviderSnapshot {
            availability: availability(providers, *index, priority, now),
            ..Default::default()
        },
        round: Progress { turn: Turn::Open, trial: Trial::No },
    };
    let mut candidates = Vec::from_iter(usual.iter().enumerate().map(candidate));
    order::sort(&mut candidates);

    let situation = RoundSituation::outside_round(Duration::ZERO, now);
    let asked = (0..candidates.len()).filter(|index| decision::answer(&candidates, *index, &situation) == Answer::Yes);
    let asked = Vec::from_iter(asked.map(|index| (usual[candidates[index].position], candidates[index].rank())));
    let groups = asked.chunk_by(|&(one, rank), &(next, next_rank)| {
        rank == next_rank && providers[one].place() == providers[next].place()
    });
    groups.map(|group| group.iter().map(|(index, _)| *index).collect()).collect()
}

fn availability(
    providers: &[SharedProvider<'_>],
    index: usize,
    priority: Priority,
    now: Instant,
) -> Availability<Instant> {
    let provider = &providers[index];
    let is_urgent = priority == Priority::High;
    let first = providers.iter().position(|one| one.position.is_some() && one.account().is_on);
    let is_put_off = first
        .filter(|first| *first != index)
        .map(|first| &providers[first])
        .is_some_and(|first| first.demotion.is_none() && first.unavailable.as_ref().is_some_and(only_puts_off));
    let call = CallContext { priority, leaves_reserve: is_put_off && !is_urgent, ..CallContext::ANY_MESSAGE };

    let account = provider.account();
    let discard_cause = account.finding.filter(|_| account.may_discard);
    let accounts = || providers.iter().map(SharedProvider::account);
    let lasting = |reason| Unavailable::recheck_at(now, reason);
    let facts = ProviderFacts {
        is_excluded: discard_cause.is_some_and(|cause| has_better_account(&cause, accounts())),
        by_plan_limit: provider.limit_reason(call).map(lasting),
        // The shared reason includes the mode.
        ..ProviderFacts::new(ProviderMode::On, provider.unavailable.clone().map(lasting))
    };
    Availability {
        unavailable: facts.unavailable(now),
        rank: provider.demotion.map_or(provider.evidence.rank_for_email(is_urgent, provider.read_at), Rank::Demoted),
    }
}

impl SharedProvider<'_> {
    /// A lesser weight follows the others of its position once it has used its share of a plan limit.
    fn place(&self) -> (Option<usize>, bool) {
        let call = CallContext { gets_half_of_plan: true, ..CallContext::ANY_MESSAGE };
        (self.position, self.is_outweighed && self.limit_reason(call).is_some())
    }

    fn limit_reason(&self, call: CallContext<'_>) -> Option<UnavailableReason> {
        self.limits.iter().find_map(|usage| limit_reason(usage, usage.limit, call))
    }

    fn account(&self) -> Account {
        Account {
            is_on: !matches!(self.unavailable, Some(UnavailableReason::TurnedOff | UnavailableReason::Draining)),
            may_discard: self.settings.is_none_or(config::Provider::may_discard_emails),
            finding: self.evidence.finding_for_all(),
        }
    }
}
