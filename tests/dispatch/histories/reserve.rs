//! The promises about the plan of a small backup: its reserve is for marked emails and for outages.

use std::time::Duration;

use postrider_config::PlanLimits;
use postrider_email::message::Priority;

use super::{
    assert_generated,
    history::{Account, DAY, Email, Fault, History, Kind, Limiter, MINUTE, SECOND},
    print_if_alone,
    promises::{Report, require},
    seeds, world,
};

const LIMIT: usize = 10;
const RESERVE: usize = 2;

const LEFT: &str = "unmarked emails leave the reserve";
const PASSED: &str = "a marked email passes those that wait";
const OPENED: &str = "an outage gets the whole limit";

#[test]
#[ignore = "slow"]
fn in_generated_histories_the_reserve_is_for_marked_emails_and_outages() {
    let generate = |seed| History::generate_with_small_backups(seed, LIMIT as u64);
    assert_generated(seeds(20), generate, &[(LEFT, 50), (PASSED, 100), (OPENED, 30)], |history, seed| {
        // The last email comes after 20 minutes, and the promises are about the first 30.
        let run = world::run_for(history, seed, 10 * MINUTE);
        print_if_alone("with small backups", history, &run);
        check(history, &run)
    });
}

fn check(history: &History, run: &world::Run) -> Report {
    let mut report = Report::default();
    let mut faults = history.providers[0].incidents.iter();
    let is_outage = faults.any(|(fault, _)| !matches!(fault, Fault::Throttles { .. } | Fault::AsksToWait));
    let sent = run.calls.iter().filter(|call| call.delivers && call.start < 30 * MINUTE);
    for backup in 1..history.providers.len() {
        let calls = Vec::from_iter(sent.clone().filter(|call| call.provider == backup));
        let subject = format!("provider {backup}");
        if is_outage {
            let in_time = calls.iter().filter(|call| call.start <= history.emails[call.email].at + 30 * SECOND);
            report.add(OPENED, &subject, require(in_time.count() == LIMIT, || format!("{calls:?}")));
        } else {
            let are_marked = calls.iter().skip(LIMIT - RESERVE).all(|call| history.emails[call.email].is_urgent());
            report.add(LEFT, &subject, require(are_marked, || format!("{calls:?}")));
        }
    }
    for (index, email) in history.emails.iter().enumerate().filter(|(_, email)| email.is_urgent() && !is_outage) {
        let call = sent.clone().find(|call| call.email == index);
        let is_in_time = call.is_some_and(|call| call.start <= email.at + 4 * SECOND);
        report.add(PASSED, &format!("email {index}"), require(is_in_time, || format!("{email:?}: {call:?}")));
    }
    report
}

#[test]
fn a_mailing_at_14_a_second_takes_nothing_of_a_backup_with_100_a_month() {
    for kind in [Kind::Api, Kind::Relay] {
        let throttle = Fault::Throttles { per_second: 14, limiter: Limiter::TokenBucket };
        let limits = PlanLimits { per_month: Some(100), ..PlanLimits::default() };
        let providers = vec![
            Account::healthy(kind).with(throttle, Duration::ZERO..DAY),
            Account { limits, ..Account::healthy(Kind::Api) },
        ];
        let emails = vec![Email { priority: Priority::Bulk, ..Email::ordinary(MINUTE) }; 200];
        let calls = world::run(&History { providers, emails }, 0).calls;
        let in_time =
            calls.iter().filter(|call| call.provider == 0 && call.delivers && call.end < MINUTE + 20 * SECOND);
        assert_eq!(in_time.count(), 200, "{kind:?}");
    }
}
