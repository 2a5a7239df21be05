//! Finds chains that send nothing, or that have no provider to fall back on. The causes are listed as separate problems
//! of the providers.
//!
//! This module looks only at the recorded state of the providers, so it finds a problem even if no message is waiting.
//! An untested provider counts as working, because checks may be turned off.

use std::collections::{BTreeMap, BTreeSet};

use time::OffsetDateTime;

use super::Snapshot;
use crate::{
    monitoring::{
        problem::{Problem, ProblemCode, ProblemSubject, Severity},
        wording,
    },
    operations::operator::{Availability, Operator, ProviderView},
    provider::health::{ChainCondition, ProblemOrigin},
    store::Backlog,
};

const NEXT_STEP: &str = "Get a provider to send again. `postrider providers` shows the state of each.";

/// Whether a provider is sending the emails of its chains.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum SendingState {
    Sends,
    /// The provider takes emails, but its last test email has failed.
    Suspect,
    /// The provider is suspended or at its daily limit. That is a problem of its own, so it matters here only if no
    /// other provider sends.
    Withheld,
    Stopped,
}

/// A provider in a chain.
struct Member<'a> {
    name: &'a str,
    state: SendingState,
    /// Why it does not send, if it does not.
    reason: &'static str,
    /// When the provider stopped being fully available, if that is known.
    since: Option<OffsetDateTime>,
}

/// Finds the problems of all chains. Returns no problems if no dispatcher is running: then nothing is sent anyway, and
/// nothing tests the providers.
pub(super) fn find(operator: &Operator, snapshot: &Snapshot) -> Vec<Problem> {
    if !snapshot.has_dispatcher {
        return Vec::new();
    }
    let chains = operator.chains(snapshot.providers.iter().map(|view| &view.provider));
    let chains: Vec<_> = chains.iter().map(|chain| (chain.chain.as_str(), members(chain, snapshot))).collect();
    chain_problems(&chains)
}

/// Removes the problems about delayed lanes from `lanes` if their chain sends nothing. Otherwise one outage would keep
/// adding problems while it lasts.
pub(super) fn merge_delayed_lanes(problems: &[Problem], lanes: &mut Vec<Problem>) {
    for stopped in problems.iter().filter(|problem| problem.code == ProblemCode::NothingSent) {
        lanes.retain(|lane| !stopped.supersedes(lane));
    }
}

/// Adds the number of waiting messages to each problem about chains that send nothing.
pub(super) fn count_waiting(problems: &mut [Problem], snapshot: &Snapshot, backlog: &Backlog) {
    for stopped in problems.iter_mut().filter(|problem| problem.code == ProblemCode::NothingSent) {
        let chain = stopped.subject.chain.as_ref();
        let lanes = snapshot.lanes.iter().filter(|due| chain.is_none_or(|chain| *chain == due.lane.chain));
        let waiting: u64 = lanes.map(|due| backlog.lane(due.lane.id).waiting).sum();
        if waiting > 0 {
            let detail = format!("{} waiting. {}", wording::count(waiting, "message"), stopped.detail);
            stopped.detail = detail.trim_end().to_owned();
        }
    }
}

/// The providers of a chain, sorted by name.
fn members<'a>(chain: &'a ChainCondition, snapshot: &Snapshot) -> Vec<Member<'a>> {
    let names: BTreeSet<&String> =
        [&chain.working, &chain.failing, &chain.unknown, &chain.off].into_iter().flatten().collect();
    let mut members = Vec::new();
    for name in names {
        let view = snapshot.providers.iter().find(|view| view.provider.name == *name);
        members.push(Member {
            name,
            state: view.map_or(SendingState::Sends, SendingState::from_view),
            reason: view.map_or("", reason),
            since: view.and_then(|view| view.since),
        });
    }
    members
}

fn chain_problems(chains: &[(&str, Vec<Member<'_>>)]) -> Vec<Problem> {
    if !chains.is_empty() && chains.iter().all(|(_, members)| is_stopped(members)) {
        let members: Vec<&Member<'_>> = chains.iter().flat_map(|(_, members)| members).collect();
        return vec![nothing_sent("No email is being sent: no provider can take it".to_owned(), &members)];
    }

    let mut problems = Vec::new();
    let mut reported = BTreeSet::new();
    for (chain, members) in chains {
        let (sending, not_sending): (Vec<_>, Vec<_>) =
            members.iter().partition(|member| matches!(member.state, SendingState::Sends | SendingState::Withheld));
        let lacks_second_provider = members.len() >= 2 && sending.len() < 2;
        let problem = if is_stopped(members) {
            nothing_sent(
                format!("Chain {chain} sends no email: none of its providers can take it"),
                &Vec::from_iter(members),
            )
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
    members.iter().all(|member| matches!(member.state, SendingState::Stopped | SendingState::Withheld))
}

fn nothing_sent(summary: String, not_sending: &[&Member<'_>]) -> Problem {
    Problem {
        since: not_sending.iter().filter_map(|member| member.since).max(),
        detail: format!("{} Emails are accepted, and go out as soon as a provider can send.", reasons(not_sending)),
        ..Problem::new(ProblemCode::NothingSent, Severity::Critical, summary, NEXT_STEP)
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

fn reason(view: &ProviderView) -> &'static str {
    match view.state {
        Availability::Off | Availability::Draining => "Off or draining",
        _ if view.is_suspended() => "Suspended",
        _ if view.is_at_daily_limit() => "At the daily limit",
        _ => "Not working",
    }
}

/// One sentence for each reason, such as "Not working: backup, primary."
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

impl SendingState {
    pub(super) fn from_view(view: &ProviderView) -> Self {
        match Self::new(view.state, view.problem().map(|problem| problem.origin)) {
            Self::Sends | Self::Suspect if view.is_suspended() || view.is_at_daily_limit() => Self::Withheld,
            state => state,
        }
    }

    /// `failure` says how the provider's current problem was found, if it has one. A provider that only throttles us
    /// has no `failure`, and counts as sending. A demoted provider also counts as sending, because the demotion is
    /// reported as a separate problem.
    fn new(state: Availability, failure: Option<ProblemOrigin>) -> Self {
        match (state, failure) {
            (Availability::Off | Availability::Draining, _) => Self::Stopped,
            (Availability::PartlyAvailable, _) | (_, None | Some(ProblemOrigin::Demotion)) => Self::Sends,
            (Availability::Unavailable, _) | (_, Some(ProblemOrigin::Check | ProblemOrigin::Emails)) => Self::Stopped,
            (_, Some(ProblemOrigin::TestEmail)) => Self::Suspect,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The problems of chains that are named a, b and c. The name of a provider says whether it is down or suspect.
    fn problems(chains: &[&str]) -> Vec<Problem> {
        fn member(name: &str) -> Member<'_> {
            let state = match name.trim_end_matches(char::is_numeric) {
                "down" => SendingState::Stopped,
                "suspect" => SendingState::Suspect,
                "suspended" => SendingState::Withheld,
                _ => SendingState::Sends,
            };
            Member { name, state, reason: "Off", since: None }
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
    fn only_a_failure_or_an_operator_stops_a_provider() {
        for (state, failure, expected) in [
            (Availability::Untested, None, SendingState::Sends),
            (Availability::Unavailable, None, SendingState::Sends),
            (Availability::Probing, None, SendingState::Sends),
            (Availability::Demoted, None, SendingState::Sends),
            (Availability::PartlyAvailable, Some(ProblemOrigin::Emails), SendingState::Sends),
            (Availability::Failing, Some(ProblemOrigin::TestEmail), SendingState::Suspect),
            (Availability::Unavailable, Some(ProblemOrigin::TestEmail), SendingState::Stopped),
            (Availability::Failing, Some(ProblemOrigin::Check), SendingState::Stopped),
            (Availability::Probing, Some(ProblemOrigin::Emails), SendingState::Stopped),
            (Availability::Draining, None, SendingState::Stopped),
        ] {
            assert_eq!(SendingState::new(state, failure), expected, "{state:?} {failure:?}");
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
