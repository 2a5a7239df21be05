//! Finds chains that send nothing, or that have no provider to fall back on. The causes are listed as separate problems
//! of the providers.
//!
//! This module looks only at the recorded state of the providers, so it finds a problem even if no message is waiting.
//! It is then only a warning. An untested provider counts as working, because checks may be turned off.

use std::collections::{BTreeMap, BTreeSet};

use postrider_email::delivery::HealthCause;
use postrider_monitoring::{
    problem::{Problem, ProblemCode, ProblemSubject, Severity},
    wording,
};
use postrider_shared_health::{DemotionScope, ProviderMode, Rank};
use postrider_store::{Backlog, Statistics};
use time::OffsetDateTime;

use super::{Snapshot, effects::is_likely_to_fail, plan_limits::is_paced_by_hour, providers::RECENT_MINUTES};
use crate::{
    providers::{ProviderLabel, ProviderView},
    routes::ChainRoute,
};

const NEXT_STEP: &str = "Repair a provider, or turn one on. `postrider providers` shows the state of each.";

const LIMIT_STEP: &str = "Raise the limit of a provider in the settings, if its plan allows that, or wait \
    until the limit lets emails through again. `postrider providers` shows the state of each.";

const AT_LIMIT: &str = "At a plan limit";

/// A provider in a chain.
struct Member<'a> {
    name: &'a str,
    is_stopped: bool,
    /// A suspension or a plan limit is a problem of its own, and does not count.
    is_off_or_failing: bool,
    /// Whether it gets emails all the same, and drops or rejects them.
    may_lose_emails: bool,
    /// Why it does not send, if it does not.
    reason: &'static str,
    /// When the provider stopped being fully available, if that is known.
    since: Option<OffsetDateTime>,
}

/// Finds the problems of all chains. Returns no problems if no dispatcher is running: then nothing is sent anyway, and
/// nothing tests the providers.
pub(super) fn find(snapshot: &Snapshot) -> Vec<Problem> {
    if !snapshot.has_dispatcher {
        return Vec::new();
    }
    let chains = Vec::from_iter(snapshot.routes().iter().map(|route| (route.chain, members(route, snapshot))));
    chain_problems(&chains)
}

/// Removes the problems about delayed lanes from `lanes` if their chain sends nothing. Otherwise one outage would keep
/// adding problems while it lasts.
pub(super) fn merge_delayed_lanes(problems: &[Problem], lanes: &mut Vec<Problem>) {
    for stopped in problems.iter().filter(|problem| problem.code == ProblemCode::NothingSent) {
        lanes.retain(|lane| !stopped.supersedes(lane));
    }
}

/// Turns the critical problems of providers and chains into warnings while no email is affected.
pub(super) fn downgrade_idle(problems: &mut [Problem], snapshot: &Snapshot, backlog: &Backlog, last_hour: &Statistics) {
    let mut affected = snapshot.routes();
    affected.retain(|chain| is_affected(chain, snapshot, backlog, last_hour));
    for problem in problems {
        let provider =
            snapshot.providers.iter().find(|view| problem.subject.provider.as_ref() == Some(&view.provider.name));
        let is_idle = match (problem.code, provider) {
            (ProblemCode::NothingSent, _) if snapshot.has_dispatcher => {
                !affected.iter().any(|route| problem.stops(route.chain))
            }
            (ProblemCode::ProviderFailing | ProblemCode::ProviderOff, Some(view)) => {
                let effects = snapshot.effects(view, &DemotionScope::default());
                let mut stopped = effects.iter().filter(|effect| is_likely_to_fail(effect.fallback));
                !stopped.any(|effect| affected.iter().any(|route| route.chain == effect.route.chain))
            }
            _ => false,
        };
        if is_idle {
            problem.severity = Severity::Warning;
        }
    }
}

/// Whether emails of the chain wait, or have just gone to a provider that may lose them.
fn is_affected(chain: &ChainRoute<'_>, snapshot: &Snapshot, backlog: &Backlog, last_hour: &Statistics) -> bool {
    let mut lanes = snapshot.lanes.iter().map(|due| &due.lane).filter(|lane| lane.chain == chain.chain && !lane.paused);
    let unreliable = chain.views().filter(|view| {
        let is_demoted = matches!(view.provider.availability.rank, Rank::Demoted(_));
        is_demoted || view.provider.finding.is_some() || view.has_failed_test_email()
    });
    let minutes = unreliable.filter_map(|view| last_hour.providers.get(&view.provider.name));
    let mut recent = minutes.flat_map(|minutes| minutes.iter().rev().take(RECENT_MINUTES));
    lanes.any(|lane| backlog.lane(lane.id).waiting > 0) || recent.any(|minute| minute.sent + minute.failures > 0)
}

/// Adds the number of waiting messages to each problem about chains that send nothing. If people see its causes in its
/// place, the first of them gets the number too.
pub(super) fn count_waiting(problems: &mut [Problem], snapshot: &Snapshot, backlog: &Backlog) {
    let mut counts: BTreeMap<usize, u64> = BTreeMap::new();
    for (index, stopped) in problems.iter().enumerate().filter(|(_, problem)| problem.code == ProblemCode::NothingSent)
    {
        let lanes = snapshot.lanes.iter().filter(|due| stopped.stops(&due.lane.chain));
        let waiting: u64 = lanes.map(|due| backlog.lane(due.lane.id).waiting).sum();
        let members =
            snapshot.providers.iter().filter(|view| view.provider.chains.iter().any(|chain| stopped.stops(chain)));
        let names = Vec::from_iter(members.map(|view| Some(&view.provider.name)));
        let cause = problems
            .iter()
            .position(|other| stopped.is_implied_by(other) && names.contains(&other.subject.provider.as_ref()));
        for index in cause.into_iter().chain([index]) {
            *counts.entry(index).or_default() += waiting;
        }
    }
    for (index, waiting) in counts.into_iter().filter(|(_, waiting)| *waiting > 0) {
        let detail = &mut problems[index].detail;
        *detail = format!("{detail} {} waiting.", wording::count(waiting, "message")).trim_start().to_owned();
    }
}

fn members<'a>(route: &ChainRoute<'a>, snapshot: &Snapshot) -> Vec<Member<'a>> {
    let is_paced = is_paced_by_hour(route.chain, snapshot);
    let members = route.views().map(|view| Member {
        name: &view.provider.name,
        is_stopped: !is_paced && view.is_stopped(),
        is_off_or_failing: view.provider.mode != ProviderMode::On || view.provider.fails_for_all_senders,
        may_lose_emails: may_lose_emails(view),
        reason: reason(view),
        since: view.since,
    });
    members.collect()
}

fn chain_problems(chains: &[(&str, Vec<Member<'_>>)]) -> Vec<Problem> {
    if !chains.is_empty() && chains.iter().all(|(_, members)| is_stopped(members)) {
        let members: Vec<&Member<'_>> = chains.iter().flat_map(|(_, members)| members).collect();
        return vec![nothing_sent("No provider can send".to_owned(), &members)];
    }

    let mut problems = Vec::new();
    let mut reported = BTreeSet::new();
    for (chain, members) in chains {
        let (sending, not_sending): (Vec<_>, Vec<_>) = members.iter().partition(|member| !member.is_off_or_failing);
        let lacks_second_provider = members.len() >= 2 && sending.len() < 2;
        let problem = if is_stopped(members) {
            nothing_sent(format!("No provider of chain {chain} can send"), &Vec::from_iter(members))
        } else if lacks_second_provider && reported.insert((names(&sending), names(&not_sending))) {
            // Of several chains with the same providers, only the first is reported.
            no_second_provider(chain, &not_sending)
        } else {
            continue;
        };
        let subject = ProblemSubject { chain: Some((*chain).to_owned()), ..ProblemSubject::default() };
        problems.push(Problem { subject, ..problem });
    }
    problems
}

fn is_stopped(members: &[Member<'_>]) -> bool {
    !members.is_empty() && members.iter().all(|member| member.is_stopped)
}

fn nothing_sent(summary: String, not_sending: &[&Member<'_>]) -> Problem {
    let may_lose_emails = not_sending.iter().any(|member| member.may_lose_emails);
    let effect = if may_lose_emails { "Emails may fail or be lost." } else { "Emails have to wait." };
    let are_all_at_limit = !not_sending.is_empty() && not_sending.iter().all(|member| member.reason == AT_LIMIT);
    let next_step = if are_all_at_limit { LIMIT_STEP } else { NEXT_STEP };
    Problem {
        since: not_sending.iter().filter_map(|member| member.since).max(),
        detail: format!("{} {effect}", reasons(not_sending)),
        sums_up_providers: true,
        ..Problem::new(ProblemCode::NothingSent, Severity::Critical, summary, next_step)
    }
}

fn no_second_provider(chain: &str, not_sending: &[&Member<'_>]) -> Problem {
    let summary = format!("Chain {chain} has no working second provider");
    Problem {
        since: not_sending.iter().filter_map(|member| member.since).max(),
        detail: format!("{} If one more fails, emails have to wait.", reasons(not_sending)),
        ..Problem::new(ProblemCode::NoSecondProvider, Severity::Warning, summary, NEXT_STEP)
    }
}

fn may_lose_emails(view: &ProviderView) -> bool {
    let is_on = view.provider.mode == ProviderMode::On;
    is_on && (view.provider.finding.is_some() || view.cause() == Some(&HealthCause::ALL_INVALID))
}

fn reason(view: &ProviderView) -> &'static str {
    match view.label {
        ProviderLabel::Off | ProviderLabel::Draining => "Off or draining",
        _ if view.is_suspended() => "Suspended",
        ProviderLabel::AtLimit(_) => AT_LIMIT,
        _ => "Failing",
    }
}

/// One sentence for each reason, such as "Failing: backup, primary."
fn reasons(members: &[&Member<'_>]) -> String {
    let mut by_reason: BTreeMap<&str, Vec<&Member<'_>>> = BTreeMap::new();
    for &member in members {
        by_reason.entry(member.reason).or_default().push(member);
    }
    Vec::from_iter(by_reason.iter().map(|(reason, members)| format!("{reason}: {}.", names(members)))).join(" ")
}

fn names(members: &[&Member<'_>]) -> String {
    let names: BTreeSet<&str> = members.iter().map(|member| member.name).collect();
    Vec::from_iter(names).join(", ")
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The problems of chains that are named a, b and c. The name of a provider says whether it is down or suspect.
    fn problems(chains: &[&str]) -> Vec<Problem> {
        fn member(name: &str) -> Member<'_> {
            let (is_stopped, is_off_or_failing) = match name.trim_end_matches(char::is_numeric) {
                "down" => (true, true),
                "suspect" => (false, true),
                "suspended" => (true, false),
                _ => (false, false),
            };
            Member { name, is_stopped, is_off_or_failing, may_lose_emails: false, reason: "Off", since: None }
        }
        let members = chains.iter().map(|chain| chain.split(' ').map(member).collect::<Vec<_>>());
        chain_problems(&["a", "b", "c"].into_iter().zip(members).collect::<Vec<_>>())
    }

    #[test]
    fn a_chain_needs_one_provider_to_send_and_two_if_it_has_several() {
        let cases: [(&[&str], &[&str]); 14] = [
            (&[], &[]),
            (&["up"], &[]),
            (&["suspect"], &[]),
            (&["up1 up2 down"], &[]),
            (&["up down"], &["NO_SECOND_PROVIDER chain=a"]),
            (&["suspect down"], &["NO_SECOND_PROVIDER chain=a"]),
            (&["up down", "down up", "up2 down"], &["NO_SECOND_PROVIDER chain=a", "NO_SECOND_PROVIDER chain=c"]),
            (&["down"], &["NOTHING_SENT"]),
            (&["suspended up"], &[]),
            (&["suspended"], &["NOTHING_SENT"]),
            (&["up", "suspended down"], &["NOTHING_SENT chain=b"]),
            (&["down1 down2", "down2"], &["NOTHING_SENT"]),
            (&["up", "down1 down2"], &["NOTHING_SENT chain=b"]),
            (&["up down", "down"], &["NO_SECOND_PROVIDER chain=a", "NOTHING_SENT chain=b"]),
        ];
        for (chains, expected) in cases {
            assert_eq!(problems(chains).iter().map(Problem::key).collect::<Vec<_>>(), expected, "{chains:?}");
        }
    }

    #[test]
    fn the_delayed_lanes_of_a_stopped_chain_are_not_listed() {
        let lane = |code, chain: &str| Problem {
            subject: ProblemSubject { chain: Some(chain.to_owned()), ..ProblemSubject::default() },
            ..Problem::new(code, Severity::Warning, "It waits", "Look.")
        };
        let unmerged = [lane(ProblemCode::LaneDelayed, "a"), lane(ProblemCode::LanePaused, "b")];
        let mut lanes = vec![lane(ProblemCode::LaneDelayed, "b"); 2];
        lanes.extend(unmerged.clone());
        merge_delayed_lanes(&problems(&["up", "down"]), &mut lanes);
        assert_eq!(lanes, unmerged);
    }
}
