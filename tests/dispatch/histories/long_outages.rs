//! Promise 8: however long an outage or a deferral lasts, it uses up no email.

use std::time::Duration;

use postrider_config::Retry;
use postrider_email::delivery::{OutcomeClass, Status};

use super::{
    copies::Copies,
    history::{Account, DAY, Domain, Email, Fault, Flaw, HOUR, History, Kind, MINUTE, SECOND, TEMPORARY_FAULTS},
    print_if_alone,
    provider::Call,
    sample, seeds,
    world::{self, Run},
};

/// The settings with which each tenth round ends an email.
fn ten_rounds() -> Retry {
    Retry { max_rounds: Some(10), ..Retry::default() }
}

/// Why an email has not left in time after the recovery, or has had too many copies, if there is such an email.
fn breach(history: &History, run: &Run, recovery: Duration) -> Option<String> {
    (0..history.emails.len()).find_map(|index| {
        let copies = Copies::of(index, history, run);
        if let Some(Err(why)) = copies.are_limited() {
            return Some(format!("email {index} has had too many possible copies: {why}"));
        }
        let calls = Vec::from_iter(run.calls.iter().filter(|call| call.email == index).copied());
        let deadline = deadline(history, &calls, &copies, recovery);
        let left_at = calls.iter().find(|call| call.class == OutcomeClass::Accepted).map(|call| call.start);
        let end = run.fates[index].end;
        let is_in_time = left_at.is_some_and(|at| at <= deadline);
        (!is_in_time).then(|| format!("email {index} was due by {deadline:?}, left at {left_at:?}, ended as {end:?}"))
    })
}

/// When an email with these calls must have left: within the longest backoff, unless its provider is held back.
fn deadline(history: &History, calls: &[Call], copies: &Copies<'_>, recovery: Duration) -> Duration {
    let Retry { ceiling, jitter, longest_wait, .. } = Retry::default();
    let works = |index: &usize| history.providers[*index].fault_at(recovery).is_none();
    let excused_until = |index| copies.excused_until(index, recovery).unwrap_or(longest_wait);
    let free_from = (0..history.providers.len()).filter(works).map(excused_until).min().unwrap();
    // The backoff begins when a call ends. A lost reply ends a round, so each provider that has not recovered can cost
    // one more backoff.
    let is_lost = |call: &Call| call.class == OutcomeClass::OutcomeUnknown;
    let further_losses = calls.iter().filter(|call| call.start >= recovery && is_lost(call));
    let failures =
        calls.iter().filter(|call| call.start < recovery).chain(further_losses.take(history.providers.len() - 1));
    let failed_until = failures.fold(recovery, |at, call| at.max(call.end));
    free_from.max(failed_until + ceiling.mul_f64(1.0 + jitter)) + MINUTE
}

fn check(seed: u64, retry: &Retry) -> Option<String> {
    let (history, recovery) = History::generate_long_outage(seed);
    let run = world::run_with_retry(&history, seed, retry.longest_wait, retry);
    print_if_alone("a long outage", &history, &run);
    breach(&history, &run, recovery).map(|why| format!("seed {seed}: {why}; {:?}", history.providers))
}

#[test]
#[ignore = "slow"]
fn a_provider_that_goes_on_losing_replies_uses_up_no_email_that_another_could_send() {
    assert_eq!([36, 20043].map(|seed| check(seed, &Retry::default())), [None, None]);
}

#[test]
#[ignore = "slow"]
fn providers_that_still_fail_take_no_early_step_while_the_recovered_one_is_probed() {
    assert_eq!([800_041, 800_134].map(|seed| check(seed, &Retry::default())), [None, None]);
}

#[test]
#[ignore = "slow"]
fn in_generated_histories_a_long_outage_uses_up_no_email() {
    // These take longer than other histories, so there are fewer.
    let wanted = seeds(24);
    let count = (wanted.end - wanted.start).div_ceil(8);
    let seeds = wanted.start..wanted.start + count;
    let breaches = Vec::from_iter(seeds.filter_map(|seed| check(seed, &Retry::default())));
    assert!(breaches.is_empty(), "{} of {count} histories:\n{}", breaches.len(), breaches.join("\n"));
}

#[test]
#[ignore = "slow"]
fn with_a_written_number_of_rounds_a_long_outage_uses_up_emails() {
    let mut breaches = (0..TEMPORARY_FAULTS.len() as u64).filter_map(|seed| check(seed, &ten_rounds()));
    assert!(breaches.any(|why| why.contains("FailedRetriesExhausted")));
}

#[test]
fn a_warm_backup_that_defers_delays_none_of_its_share_after_the_first_provider_has_recovered() {
    let recovery = 70 * MINUTE;
    let first = Account::healthy(Kind::Api).with(Fault::Down { fails_checks: true }, Duration::ZERO..recovery);
    let backup = Account::healthy(Kind::Relay).with(Fault::DefersOtherDomains, Duration::ZERO..DAY);
    let providers = vec![Account { weight: Some(3), ..first }, Account { weight: Some(1), ..backup }];
    let emails = (0..20).map(|n| Email::ordinary(MINUTE + SECOND * n)).collect();
    for fate in world::run(&History { providers, emails }, 0).fates {
        let (status, at) = fate.end.unwrap();
        assert!(status == Status::SuccessSent && at < recovery + 30 * SECOND, "{status:?} at {at:?}");
    }
}

/// How many more copies an email gets by default than with ten rounds, if it alone loses its replies, and the provider
/// of its tenth round. Another email arrives each minute.
fn further_copies(providers: &[Account], hangs: bool, arrival: Duration) -> (usize, usize) {
    let flawed = Email { flaw: Some(Flaw::LosesReply { hangs }), ..Email::ordinary(arrival) };
    let emails = [flawed].into_iter().chain((1..=200).map(|n| Email::ordinary(MINUTE * n))).collect();
    let history = History { providers: providers.to_vec(), emails };
    let [by_default, by_rounds] = [Retry::default(), ten_rounds()].map(|retry| {
        let run = world::run_with_retry(&history, 0, MINUTE, &retry);
        assert_eq!(run.fates[0].end.map(|(status, _)| status), Some(Status::FailedRetriesExhausted));
        Vec::from_iter(run.calls.into_iter().filter(|call| call.email == 0 && call.delivers))
    });
    (by_default.len().saturating_sub(by_rounds.len()), by_rounds.last().unwrap().provider)
}

#[test]
fn an_email_that_alone_loses_its_replies_gets_no_more_copies_than_with_ten_rounds() {
    let api = Account::healthy(Kind::Api);
    let off = api.clone().with(Fault::TurnedOff, Duration::ZERO..DAY);
    for (first, hangs) in [(api, false), (Account::healthy(Kind::Relay), true)] {
        assert_eq!(further_copies(&[first, off.clone()], hangs, 30 * SECOND), (0, 0));
    }
}

#[test]
fn a_restart_of_the_relay_does_not_end_an_email_that_its_451_has_singled_out() {
    let failing = Account::healthy(Kind::Relay).with(Fault::FailsOtherDomains, Duration::ZERO..HOUR);
    let only = failing.with(Fault::Down { fails_checks: true }, HOUR..2 * HOUR);
    let own = (2..55).map(|n| Email { domain: Domain::Own, ..Email::ordinary(MINUTE * n) });
    let emails = [Email::ordinary(MINUTE)].into_iter().chain(own).collect();
    let history = History { providers: vec![only], emails };
    assert_eq!(breach(&history, &world::run(&history, 0), 2 * HOUR), None);
}

#[test]
#[ignore = "slow"]
fn a_backup_that_loses_the_same_replies_adds_one_copy_at_most() {
    let chains = [Kind::Api, Kind::Relay].into_iter().flat_map(|kind| (1..=3).map(move |count| (kind, count)));
    let cases = chains.flat_map(|chain| [(false, 5), (true, 5), (false, 55), (true, 55)].map(|loss| (chain, loss)));
    for ((kind, count), (hangs, seconds)) in sample(cases, 5) {
        let (further, tenth_at) = further_copies(&vec![Account::healthy(kind); count], hangs, SECOND * seconds);
        // The tenth round can fall on a backup that has had too few other emails to single this one out.
        let max = usize::from(tenth_at > 0);
        assert!(further <= max, "{further}: {count} of {kind:?}, {hangs}, {seconds}");
    }
}

#[test]
#[ignore = "slow"]
fn a_dead_domain_costs_about_a_hundred_calls_and_a_provider_that_loses_every_reply_17() {
    let defers = Account::healthy(Kind::Relay).with(Fault::DefersOtherDomains, Duration::ZERO..7 * DAY);
    let loses =
        Account::healthy(Kind::Api).with(Fault::LosesReplies { hangs: false, sends: true }, Duration::ZERO..7 * DAY);
    for (only, calls) in [(defers, 95..=110), (loses, 17..=17)] {
        let run = world::run_for(&History { providers: vec![only], emails: vec![Email::ordinary(MINUTE)] }, 0, 4 * DAY);
        let (status, at) = run.fates[0].end.unwrap();
        assert!(status == Status::FailedRetriesExhausted && at.abs_diff(3 * DAY) < 2 * MINUTE, "{status:?} at {at:?}");
        assert!(calls.contains(&run.calls.len()), "{} calls", run.calls.len());
    }
}
