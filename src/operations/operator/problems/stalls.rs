//! Finds chains whose emails wait while no provider accepts any.
//!
//! The state of the providers does not always show that. A relay that hangs has not failed until its timeout, and a
//! check can pass while every email fails. A chain is not stalled while it has a provider against which nothing speaks.

use postrider_email::message::MessageId;
use postrider_monitoring::problem::{Problem, ProblemCode, ProblemSubject, Severity};
use postrider_shared_health::{Availability, ChainCondition, FailureKind, Rank};
use postrider_store::{Backlog, Statistics};
use time::{Duration, OffsetDateTime};

use super::{Snapshot, rejections};
use crate::operator::{Operator, ProviderView};

/// For this long, an email must have waited and none must have been accepted.
const MIN_STALL: Duration = Duration::seconds(30);

/// One email that hangs or fails at one provider may be the cause itself.
const MIN_WAITING: u64 = 2;

/// A few emails with a wrong sender are refused by every provider, and are no outage.
const MIN_WAITING_AFTER_REFUSALS: u64 = 5;

/// A provider with a failed attempt in this many minutes, the current one included, may not take the waiting emails.
const FAILURE_MINUTES: usize = 2;

/// The waiting emails of a chain, and what its providers last did.
struct Progress {
    waiting: u64,
    waiting_since: OffsetDateTime,
    /// The message that has waited since then.
    oldest: MessageId,
    /// When any of the providers last accepted an email.
    accepted_at: Option<OffsetDateTime>,
    /// The last failed email of each provider, unless that is only one slow call.
    failures: Vec<Option<(FailureKind, OffsetDateTime)>>,
    /// How many unanswered calls suggest that their providers take no email.
    stalled_calls: u64,
    /// Whether a provider is available, is not slow, and has had no failed attempt lately.
    has_working_provider: bool,
}

/// Returns a problem for each chain that is stalled or rejects every email, unless `listed` already says that it sends
/// nothing. `listed` must have the slow providers.
pub(super) fn find(
    operator: &Operator,
    snapshot: &Snapshot,
    backlog: &Backlog,
    last_hour: &Statistics,
    listed: &[Problem],
) -> Vec<Problem> {
    let chains = operator.chains(snapshot.providers.iter().map(|view| &view.provider));
    let mut problems = Vec::new();
    for chain in &chains {
        // The key is the one that `chains.rs` gives to the same outage, so that it stays one problem.
        let key = (chains.len() > 1).then_some(chain.chain.as_str());
        let problem = match Progress::read(chain, snapshot, backlog, last_hour, listed) {
            Some(progress) if progress.is_stalled(snapshot.now) => Some(progress.problem(key)),
            _ => rejections::find(chain, key, snapshot, backlog, last_hour),
        };
        let mut critical = listed.iter().filter(|other| other.severity == Severity::Critical);
        problems.extend(problem.filter(|problem| !critical.any(|other| other.supersedes(problem))));
    }
    problems
}

impl Progress {
    /// Returns `None` if no email waits, other than those that are paused or that a receiver has deferred.
    fn read(
        chain: &ChainCondition,
        snapshot: &Snapshot,
        backlog: &Backlog,
        last_hour: &Statistics,
        listed: &[Problem],
    ) -> Option<Self> {
        let lanes = snapshot.lanes.iter().map(|due| &due.lane).filter(|lane| lane.chain == chain.chain && !lane.paused);
        let lanes: Vec<_> = lanes.map(|lane| backlog.lane(lane.id)).collect();
        let names: Vec<&String> = [&chain.working, &chain.failing, &chain.unknown].into_iter().flatten().collect();
        let views: Vec<&ProviderView> =
            snapshot.providers.iter().filter(|view| names.contains(&&view.provider.name)).collect();
        let slow = listed.iter().filter(|problem| problem.code == ProblemCode::ProviderSlow);
        let is_in_chain = |slow: &&Problem| slow.subject.provider.as_ref().is_some_and(|name| names.contains(&name));
        let stalled_calls = slow.clone().filter(is_in_chain).map(|slow| slow.stalled_calls).sum();
        let slow = Vec::from_iter(slow.filter_map(|slow| slow.subject.provider.as_ref()));
        let has_working_provider = views.iter().map(|view| &view.provider).any(|provider| {
            let mut recent = last_hour.providers.get(&provider.name).into_iter().flatten().rev().take(FAILURE_MINUTES);
            let is_available = provider.availability == Availability { unavailable: None, rank: Rank::Working };
            is_available && !slow.contains(&&provider.name) && recent.all(|minute| minute.failures == 0)
        });
        let oldest = lanes.iter().filter_map(|lane| lane.oldest_not_deferred).min_by_key(|oldest| oldest.since)?;
        Some(Self {
            waiting: lanes.iter().map(|lane| lane.waiting).sum(),
            waiting_since: oldest.since,
            oldest: oldest.id,
            accepted_at: views.iter().filter_map(|view| view.provider.accepted_at).max(),
            failures: views
                .iter()
                .map(|view| view.provider.failed_email.filter(|_| !view.provider.has_one_slow_call))
                .collect(),
            stalled_calls,
            has_working_provider,
        })
    }

    fn since(&self) -> OffsetDateTime {
        self.accepted_at.map_or(self.waiting_since, |at| at.max(self.waiting_since))
    }

    fn has_accepted_since(&self, time: OffsetDateTime) -> bool {
        self.accepted_at.is_some_and(|at| at >= time)
    }

    /// Emails that only wait for a rate limit or a cooldown are no stall.
    fn is_stalled(&self, now: OffsetDateTime) -> bool {
        if self.has_working_provider || now - self.since() < MIN_STALL {
            return false;
        }
        let failures = self.failures.iter().flatten().filter(|(_, at)| !self.has_accepted_since(*at));
        let outages = failures.clone().filter(|(kind, _)| *kind != FailureKind::Refusal).count();
        let all_have_failed = failures.count() == self.failures.len();
        if outages > 0 || self.stalled_calls >= MIN_WAITING {
            return self.waiting >= MIN_WAITING || all_have_failed;
        }
        all_have_failed && self.waiting >= MIN_WAITING_AFTER_REFUSALS && !self.has_accepted_since(self.waiting_since)
    }

    fn problem(&self, chain: Option<&str>) -> Problem {
        let summary = match chain {
            Some(chain) => format!("The calls to the providers of chain {chain} hang or fail"),
            None => "The calls to the providers hang or fail".to_owned(),
        };
        // A test of the providers sends no email, so it may pass.
        let next_step = format!(
            "Repair the provider at which the oldest email hangs or fails. `postrider show {}` names it.",
            self.oldest
        );
        Problem {
            subject: ProblemSubject { chain: chain.map(str::to_owned), ..ProblemSubject::default() },
            since: Some(self.since()),
            detail: "Emails have to wait.".to_owned(),
            ..Problem::new(ProblemCode::NothingSent, Severity::Critical, summary, next_step)
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_chain_is_stalled_if_emails_wait_behind_a_fault_and_none_is_accepted() {
        let ago = |seconds| OffsetDateTime::UNIX_EPOCH - Duration::seconds(seconds);
        let (outage, refusal) = (Some((FailureKind::Outage, ago(50))), Some((FailureKind::Refusal, ago(50))));
        for (name, waiting, accepted_ago, failures, stalled_calls, expected) in [
            ("a relay hangs", 2, 99, [None, None], 2, true),
            ("one email hangs", 1, 99, [None, None], 1, false),
            ("one email hangs, and another has just come", 2, 99, [None, None], 1, false),
            ("others are accepted", 9, 20, [None, None], 2, false),
            ("the backup throttles", 2, 99, [outage, None], 0, true),
            ("the backup has taken over", 2, 40, [outage, None], 0, false),
            ("one email fails everywhere", 1, 99, [outage, outage], 0, true),
            ("a rate limit", 99, 99, [None, None], 0, false),
            ("a few wrong senders", 4, 99, [refusal, refusal], 0, false),
            ("every sender is refused", 5, 99, [refusal, refusal], 0, true),
            ("another sender was accepted", 5, 55, [refusal, refusal], 0, false),
        ] {
            let (accepted_at, failures) = (Some(ago(accepted_ago)), failures.to_vec());
            let oldest = MessageId::new_at(OffsetDateTime::UNIX_EPOCH);
            let progress = Progress {
                waiting,
                waiting_since: ago(60),
                oldest,
                accepted_at,
                failures,
                stalled_calls,
                has_working_provider: false,
            };
            assert_eq!(progress.is_stalled(ago(0)), expected, "{name}");
            assert!(!Progress { has_working_provider: true, ..progress }.is_stalled(ago(0)), "{name}");
        }
    }
}
