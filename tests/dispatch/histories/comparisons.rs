//! The promises that compare two runs of the same history: neither a backup nor other emails make an email later.
//!
//! Each exception is a function of this file, which gives its reason. An email is also exempt if the delay that these
//! allow would take it past its expiry, or into the next outage.

use std::{ops::Range, time::Duration};

use postrider_email::delivery::OutcomeClass;

use super::{
    history::{Account, Email, Fault, History, Kind, MINUTE, SECOND},
    print_if_alone,
    promises::{CONCURRENCY, Finding, RECOVERY, Report, impairments, require},
    provider::Call,
    world,
};

/// How often the dispatcher looks at waiting emails.
const POLL: Duration = SECOND;

/// Compares the first provider alone with the same provider before a generated backup.
pub fn add_backup(history: &History, seed: u64) -> Report {
    let mut report = Report::default();
    let alone = History { providers: history.providers[..1].to_vec(), emails: history.emails.clone() };
    if has_demotion(&alone) || shares_plan_limit(&alone) {
        return report;
    }
    let mut with_backup = alone.clone();
    with_backup.providers.push(Account::generate_backup(history, seed));

    let mut before = ways("alone", &alone);
    let mut after = ways("with a backup", &with_backup);
    if shares_rate(&alone) {
        before.sort_by_key(Way::left_at);
        after.sort_by_key(Way::left_at);
        let longest = after.iter().map(|way| way.allowance).max().unwrap_or_default();
        after.iter_mut().for_each(|way| way.allowance = longest);
    }
    for (before, after) in before.iter().zip(&after) {
        report.add("a backup makes no email later", &after.subject(), is_no_later(&alone, before, after));
    }
    report
}

/// Compares the history with one that has further emails to dead domains or to the own domain.
pub fn add_emails(history: &History, seed: u64) -> Report {
    let mut report = Report::default();
    if has_demotion(history) || shares_plan_limit(history) || shares_rate(history) {
        return report;
    }
    let others = Email::generate_others(history, seed);
    let mut emails: Vec<_> = history.emails.iter().map(|email| (*email, true)).collect();
    emails.extend(others.into_iter().map(|email| (email, false)));
    emails.sort_by_key(|(email, _)| email.at);
    let with_others = History { emails: emails.iter().map(|(email, _)| *email).collect(), ..history.clone() };

    let before = ways("without other emails", history);
    let mut after = ways("with other emails", &with_others);
    // The other emails can take the last slots of a slow provider. An email then waits for the calls before it.
    let calls = Vec::from_iter(after.iter().flat_map(|way| way.calls.clone()));
    let slow_calls = calls.iter().filter(|call| call.fault == Some(Fault::Slow)).count();
    let allowance = wait_for_slot(&calls, 0) * slow_calls.div_ceil(CONCURRENCY) as u32;
    after.retain(|way| emails[way.index].1);
    after.iter_mut().for_each(|way| way.allowance += allowance);
    for (before, after) in before.iter().zip(&after) {
        report.add("other emails make no email later", &after.subject(), is_no_later(history, before, after));
    }
    report
}

/// One email and its calls in one run.
struct Way {
    index: usize,
    email: Email,
    calls: Vec<Call>,
    /// The time by which it may be later: that of its attempts at backups. A round makes one at each, or a few quick ones.
    allowance: Duration,
}

fn ways(title: &str, history: &History) -> Vec<Way> {
    let run = world::run_without_jitter(history);
    print_if_alone(title, history, &run);
    let allowance = wait_for_slot(&run.calls, 1);
    let emails = history.emails.iter().enumerate();
    let mut ways: Vec<Way> =
        emails.map(|(index, email)| Way { index, email: *email, calls: Vec::new(), allowance }).collect();
    for call in run.calls {
        let way = &mut ways[call.email];
        if call.provider > 0 {
            way.allowance += call.end - call.start;
        }
        way.calls.push(call);
    }
    ways
}

/// If a burst fills all slots of the providers from `first` on, its further emails wait for one attempt of the others:
/// for a slot, or to be claimed.
fn wait_for_slot(calls: &[Call], first: usize) -> Duration {
    let calls: Vec<&Call> = calls.iter().filter(|call| call.provider >= first).collect();
    let open_at = |at: Duration| calls.iter().filter(|call| (call.start..call.end).contains(&at)).count();
    let filling = calls.iter().filter(|call| open_at(call.start) >= CONCURRENCY);
    filling.map(|call| call.end - call.start).max().unwrap_or_default()
}

impl Way {
    fn subject(&self) -> String {
        format!("email {}", self.index)
    }

    fn left_at(&self) -> Option<Duration> {
        self.calls.iter().find(|call| call.class == OutcomeClass::Accepted).map(|call| call.start)
    }

    /// The last provider that is left gets minutes to greet, even if it recovers meanwhile. It is chance whether such a
    /// call begins just before the recovery, or just after it.
    fn has_awaited_greeting(&self) -> bool {
        let is_long = |call: &&Call| call.provider == 0 && call.end - call.start > RECOVERY;
        self.calls.iter().filter(is_long).any(|call| call.fault == Some(Fault::Silent))
    }

    /// The doubling after possible copies begins with the first of them, and signs move it. Both differ between runs.
    fn may_be_held_back(&self, history: &History) -> bool {
        let unclear = Vec::from_iter(self.calls.iter().filter(|call| call.is_unclear));
        let lacks_keys = |call: &&Call| history.providers[call.provider].kind != Kind::ApiWithKeys;
        unclear.len() > 1 && unclear.iter().any(lacks_keys)
    }

    /// After a lost reply, an email waits on purpose, so that it does not arrive twice.
    fn has_lost_reply(&self) -> bool {
        self.calls.iter().any(|call| call.class == OutcomeClass::OutcomeUnknown)
    }
}

fn is_no_later(history: &History, before: &Way, after: &Way) -> Finding {
    let left_at = before.left_at()?;
    let deadline = left_at + POLL + after.allowance + wait_for_probe(history, before)? + wait_for_search(history);
    let expires_before = after.email.valid_for.is_some_and(|time| after.email.at + time <= deadline);
    let misses_gap = outages(history).any(|during| (left_at..deadline).contains(&during.start));
    if expires_before
        || misses_gap
        || after.has_lost_reply()
        || after.may_be_held_back(history)
        || after.has_awaited_greeting()
    {
        return None;
    }
    require(after.left_at().is_some_and(|at| at <= deadline), || {
        format!("it left at {:?} instead of {left_at:?}", after.left_at())
    })
}

/// An email waits for a better provider on purpose, since a demoted one may lose it.
fn has_demotion(history: &History) -> bool {
    use Fault::{Blocked, DropsForQuota, NeverDelivers, Suspended};
    faults(history).any(|fault| matches!(fault, Blocked | DropsForQuota | NeverDelivers | Suspended))
}

/// One email uses what another would have had.
fn shares_plan_limit(history: &History) -> bool {
    history.providers.iter().any(|account| !account.limits.is_empty())
}

/// The emails of a burst share the provider's rate, and a throttled one queues again. So they change places, and only
/// the first, the second and each further departure can be compared.
fn shares_rate(history: &History) -> bool {
    faults(history).any(|fault| matches!(fault, Fault::Throttles { .. }))
}

fn faults(history: &History) -> impl Iterator<Item = Fault> {
    history.providers.iter().flat_map(|account| &account.incidents).map(|(fault, _)| *fault)
}

fn outages(history: &History) -> impl Iterator<Item = Range<Duration>> {
    let incidents = history.providers.iter().flat_map(|account| account.incidents.iter().zip(impairments(account)));
    incidents.filter(|((fault, _), _)| fault.is_outage()).map(|(_, during)| during)
}

/// The search for a provider's rate takes another course in each run, and can lag by a few seconds.
fn wait_for_search(history: &History) -> Duration {
    let searches = faults(history).any(|fault| matches!(fault, Fault::Throttles { .. } | Fault::TransientThrottle));
    if searches { 3 * SECOND } else { Duration::ZERO }
}

/// A provider that has failed is probed at intervals, and these begin at different times in the two runs. So an email
/// that meets an outage, or the slow start after it, can be later by one interval and one probe. A flawed email looks
/// like an outage until it is singled out.
fn wait_for_probe(history: &History, way: &Way) -> Option<Duration> {
    let accepted = way.calls.last()?;
    let meets_outage =
        outages(history).any(|during| during.start <= accepted.start && way.email.at <= during.end + 5 * MINUTE);
    let flawed = history.emails.iter().filter(|email| email.flaw.is_some()).count() as u32;
    let names_interval = faults(history).any(|fault| fault == Fault::AsksToWait);
    let interval = if names_interval { MINUTE + RECOVERY } else { RECOVERY };
    Some((interval + (accepted.end - accepted.start)) * (u32::from(meets_outage) + flawed))
}
