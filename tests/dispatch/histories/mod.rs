//! Holds the promises of failover against generated histories. `make histories` runs 10,000 of them.
//!
//! A failure prints its seed, and the shortest part of its history that still fails. To look at one history, with all
//! its calls:
//! `POSTRIDER_TEST_HISTORIES=17..18 cargo test --test dispatch generated_histories -- --ignored --nocapture`.
//!
//! `make fingerprints` writes a hash of the calls and results of each of 2,000 histories to a file. To show that a
//! change keeps the behaviour, run it before and after, and compare the two files with `diff`.

mod codes;
mod comparisons;
mod copies;
mod cuts;
mod history;
mod long_outages;
mod outbox;
mod overview;
mod process;
mod production;
mod promises;
mod provider;
mod records;
mod refusals;
mod reserve;
mod restores;
mod round;
mod shrink;
mod truth;
mod world;

use std::{collections::BTreeMap, env, ops::Range, time::Duration};

use postrider_email::delivery::Status;

use self::history::{Account, DAY, Domain, Email, Fault, Flaw, HOUR, History, Kind, Limiter, MINUTE, SECOND};

/// The fewest assertions that each promise must reach in 100 histories: about half of what it does reach.
const MIN_ASSERTIONS: &[(&str, usize)] = &[
    ("every email ends", 3_500),
    ("it leaves in time", 3_400),
    ("no needless duplicate", 500),
    ("a failing provider is avoided", 300),
    ("its possible copies are limited", 20),
    ("traffic returns", 220),
    ("what is shown is done", 170),
    ("the overview names its provider", 700),
    ("a stuck provider is shown as failing", 25),
    ("a provider that has refused it is left alone", 10),
    ("an outage gets few calls", 8),
    ("a throttled provider is used", 5),
    ("few emails are lost", 4),
    ("a retry is recognized", 3),
    ("its retries are few", 3),
    ("a limit that is reached is kept", 2),
];

/// The same for the histories of `production.rs`.
const MIN_ASSERTIONS_IN_PRODUCTION: &[(&str, usize)] = &[
    ("every email ends", 2_000),
    ("it leaves in time", 1_700),
    ("HOLD causes no duplicate", 140),
    ("its results are true", 2_000),
    ("it is not sent after its end", 1_100),
    ("it is not sent after its report", 20),
    ("its claims are few", 120),
    ("a foreign answer is not asked for twice", 80),
    ("a gateway with foreign answers is asked last", 10),
];

fn assert_promises(history: &History) -> world::Run {
    let run = world::run(history, 0);
    assert_eq!(promises::check(history, &run).breaches, [""; 0]);
    run
}

/// The first `sample_size` seeds, unless the variable asks for others.
fn seeds(sample_size: u64) -> Range<u64> {
    let Ok(range) = env::var("POSTRIDER_TEST_HISTORIES") else { return 0..sample_size };
    let (start, end) = range.split_once("..").expect("a range, such as 0..1000");
    start.parse().unwrap()..end.parse().unwrap()
}

/// Every `step`-th of these cases, or all of them for `make histories`.
fn sample<T>(cases: impl IntoIterator<Item = T>, step: usize) -> impl Iterator<Item = T> {
    cases.into_iter().step_by(if env::var_os("POSTRIDER_TEST_HISTORIES").is_some() { 1 } else { step })
}

/// Prints all calls, if only one history is run.
fn print_if_alone(title: &str, history: &History, run: &world::Run) {
    if seeds(0).count() == 1 {
        eprintln!("== {title}");
        print_run(history, run);
    }
}

fn print_run(history: &History, run: &world::Run) {
    history.providers.iter().for_each(|account| eprintln!("{account:?}"));
    history.emails.iter().zip(&run.fates).enumerate().for_each(|email| eprintln!("{email:?}"));
    run.calls.iter().for_each(|call| eprintln!("{call:?}"));
}

/// Prints the shortest part of a history that breaks the same promise.
fn print_shortest(history: History, seed: u64, breach: &str, check: impl Fn(&History, u64) -> promises::Report) {
    let (promise, _) = breach.split_once(':').unwrap();
    let find = |history: &History| check(history, seed).breaches.into_iter().find(|breach| breach.starts_with(promise));
    let shortest = shrink::shrink(history, |history| find(history).is_some());
    eprintln!("== seed {seed}, shortened: {}", find(&shortest).unwrap());
    print_run(&shortest, &world::run(&shortest, seed));
}

#[test]
fn a_sample_of_histories_keeps_every_promise() {
    for seed in 0..4 {
        let history = History::generate(seed);
        assert_eq!(check_promises(&history, seed).breaches, [""; 0], "seed {seed}");
    }
    for seed in 4..8 {
        assert_eq!(check_promises(&History::generate_in_production(seed), seed).breaches, [""; 0], "seed {seed}");
    }
}

#[test]
fn a_history_runs_the_same_way_each_time() {
    for seed in sample(0..4, 2) {
        let history = History::generate(seed);
        assert_eq!(world::run(&history, seed).fingerprint(), world::run(&history, seed).fingerprint(), "seed {seed}");
    }
}

#[test]
#[ignore = "slow"]
fn generated_histories_keep_every_promise() {
    assert_generated(seeds(100), History::generate, MIN_ASSERTIONS, check_promises);
}

#[test]
#[ignore = "slow"]
fn generated_histories_in_production_keep_every_promise() {
    assert_generated(seeds(100), History::generate_in_production, MIN_ASSERTIONS_IN_PRODUCTION, check_promises);
}

fn check_promises(history: &History, seed: u64) -> promises::Report {
    let run = world::run(history, seed);
    promises::Report {
        fingerprint: Some(format!("{} calls, fingerprint {}", run.calls.len(), run.fingerprint())),
        ..promises::check(history, &run)
    }
}

#[test]
#[ignore = "slow"]
fn in_generated_histories_a_backup_makes_no_email_later() {
    assert_generated(
        seeds(20),
        History::generate,
        &[("a backup makes no email later", 2_000)],
        comparisons::add_backup,
    );
}

#[test]
#[ignore = "slow"]
fn in_generated_histories_other_emails_make_no_email_later() {
    assert_generated(
        seeds(20),
        History::generate,
        &[("other emails make no email later", 1_500)],
        comparisons::add_emails,
    );
}

fn assert_generated(
    seeds: Range<u64>,
    generate: fn(u64) -> History,
    min_assertions: &[(&str, usize)],
    check: impl Fn(&History, u64) -> promises::Report,
) {
    let total = seeds.clone().count();
    let mut broken = Vec::new();
    let mut reached = BTreeMap::<_, usize>::new();
    for seed in seeds.clone() {
        let promises::Report { breaches, assertions, fingerprint } = check(&generate(seed), seed);
        if let Some(fingerprint) = fingerprint {
            eprintln!("history {seed}: {fingerprint}");
        }
        match breaches.first() {
            Some(breach) if broken.is_empty() => print_shortest(generate(seed), seed, breach, &check),
            None if total == 1 => print_run(&generate(seed), &world::run(&generate(seed), seed)),
            _ => {}
        }
        for (promise, count) in assertions {
            *reached.entry(promise).or_default() += count;
        }
        broken.extend(breaches.first().map(|first| format!("seed {seed}, {} breaches: {first}", breaches.len())));
    }
    eprintln!("assertions: {reached:#?}");
    assert!(broken.is_empty(), "{} of {} histories:\n{}", broken.len(), total, broken.join("\n"));
    // A few histories, or another choice of them, may lack the rare faults.
    if seeds.start == 0 {
        for &(promise, min) in min_assertions {
            let count = reached.get(promise).copied().unwrap_or(0);
            assert!(count >= min * total / 100, "`{promise}` is hardly reached");
        }
    }
}

#[test]
fn histories_at_the_limits_for_lost_replies_keep_every_promise() {
    for seed in [5477, 8428, 9210] {
        let history = History::generate(seed);
        assert_eq!(promises::check(&history, &world::run(&history, seed)).breaches, [""; 0], "seed {seed}");
    }
}

#[test]
fn an_email_that_looks_like_the_fault_and_a_circuit_that_opens_by_its_ratio_keep_every_promise() {
    for seed in [20058, 20995] {
        let history = History::generate(seed);
        assert_eq!(promises::check(&history, &world::run(&history, seed)).breaches, [""; 0], "seed {seed}");
    }
}

#[test]
fn calls_that_hang_after_a_cooldown_do_not_keep_an_only_provider_from_its_emails() {
    let only = Account::healthy(Kind::Relay).with(Fault::QuotaUsedUp, SECOND..70 * SECOND);
    let only = only.with(Fault::LosesReplies { hangs: true, sends: true }, 2 * MINUTE..6 * MINUTE);
    let emails = [1, 4, 5, 8].map(|minutes| Email::sign_in_code(MINUTE * minutes)).to_vec();
    let run = assert_promises(&History { providers: vec![only], emails });
    assert_eq!(run.fates[3].end.unwrap().0, Status::SuccessSent);
}

#[test]
fn a_burst_does_not_wait_for_the_probes_of_an_only_provider_that_is_slow() {
    let only = Account::healthy(Kind::Api).with(Fault::Slow, SECOND..DAY);
    let run = assert_promises(&History { providers: vec![only], emails: vec![Email::ordinary(MINUTE); 64] });
    assert!(run.fates.iter().all(|fate| fate.end.unwrap().1 < MINUTE + 52 * SECOND), "{:?}", run.calls);
}

#[test]
fn a_provider_whose_slots_all_hang_is_shown_as_failing_although_its_checks_pass() {
    let hangs = Fault::LosesReplies { hangs: true, sends: true };
    let providers = vec![Account::healthy(Kind::Relay).with(hangs, SECOND..2 * MINUTE), Account::healthy(Kind::Api)];
    let mut emails = vec![Email::ordinary(MINUTE); 40];
    emails.extend((0..110).map(|n| Email::ordinary(90 * SECOND + 5 * SECOND * n)));
    emails.push(Email::ordinary(16 * MINUTE));
    let run = assert_promises(&History { providers, emails });
    assert!(run.fates[40..150].iter().all(|fate| fate.shown[0].is_failing));
    assert!(!run.fates[150].shown[0].is_failing);
}

#[test]
fn a_burst_that_comes_when_a_probe_is_due_delays_ordinary_emails_by_15_s_and_no_urgent_one() {
    let hangs = Fault::LosesReplies { hangs: true, sends: false };
    let first = Account::healthy(Kind::ApiWithKeys).with(hangs, 4 * MINUTE..20 * MINUTE);
    let burst_at = 529 * SECOND;
    let mut emails = vec![Email::ordinary(5 * MINUTE)];
    emails.extend([Email::ordinary(burst_at); 32]);
    emails.extend([Email::ordinary(burst_at + SECOND), Email::sign_in_code(burst_at + SECOND)]);
    let run = assert_promises(&History { providers: vec![first, Account::healthy(Kind::Relay)], emails });
    assert!(run.fates[33].shown[0].is_failing);
    assert_eq!([33, 34].map(|index| (run.fates[index].end.unwrap().1 - burst_at).as_secs()), [15, 1]);
}

#[test]
fn password_resets_do_not_wait_for_a_relay_that_never_greets() {
    let silent = Account::healthy(Kind::Relay).with(Fault::Silent, Duration::ZERO..DAY);
    let emails = (1..=4).map(|n| Email::ordinary(10 * MINUTE * n)).collect();
    let run = assert_promises(&History { providers: vec![silent, Account::healthy(Kind::Api)], emails });
    assert!(run.fates.iter().all(|fate| fate.shown[0].is_failing));
    assert!(run.calls.iter().all(|call| call.provider == 1));
}

#[test]
#[ignore = "slow"]
fn one_event_about_the_account_does_not_stop_sign_in_codes_for_good() {
    for fault in [Fault::Suspended, Fault::DropsForQuota] {
        let only = Account::healthy(Kind::ApiWithKeys).with(fault, SECOND..MINUTE);
        let emails = (0..=12).map(|n| Email::sign_in_code(30 * SECOND + 4 * HOUR * n)).collect();
        let run = assert_promises(&History { providers: vec![only], emails });
        assert_eq!(run.calls.iter().filter(|call| call.delivers).count(), 12, "{fault:?}");
    }
}

#[test]
fn an_email_from_an_unverified_address_holds_up_no_other() {
    let unverified = Email { flaw: Some(Flaw::UnverifiedSender), valid_for: Some(HOUR), ..Email::ordinary(MINUTE) };
    let emails = [unverified].into_iter().chain((1..=70).map(|n| Email::ordinary(MINUTE + 18 * SECOND * n))).collect();
    let run = assert_promises(&History { providers: vec![Account::healthy(Kind::Api)], emails });
    assert_eq!(run.calls.iter().filter(|call| call.delivers).count(), 70);
}

#[test]
fn an_email_does_not_queue_behind_calls_that_hang_from_an_earlier_fault() {
    let hangs = Fault::LosesReplies { hangs: true, sends: true };
    let providers = vec![Account::healthy(Kind::Relay).with(hangs, SECOND..2 * MINUTE), Account::healthy(Kind::Api)];
    let mut emails = vec![Email::ordinary(MINUTE); 40];
    emails.push(Email::ordinary(8 * MINUTE));
    let run = assert_promises(&History { providers, emails });
    assert!(run.fates[40].end.unwrap().1 < 8 * MINUTE + SECOND);
}

#[test]
#[ignore = "slow"]
fn a_provider_that_throttles_without_a_retry_after_carries_most_of_its_rate() {
    for limiter in [Limiter::TokenBucket, Limiter::FixedWindow] {
        let only = Account::healthy(Kind::Api).with(Fault::Throttles { per_second: 50, limiter }, Duration::ZERO..DAY);
        assert_promises(&History { providers: vec![only], emails: vec![Email::ordinary(MINUTE); 600] });
    }
}

#[test]
fn recipients_that_are_always_throttled_slow_no_other_email() {
    let mut emails: Vec<Email> = (0..120).map(|n| Email::ordinary(MINUTE + SECOND / 20 * n)).collect();
    for email in emails.iter_mut().step_by(6) {
        *email = Email { domain: Domain::Throttling, valid_for: Some(20 * MINUTE), ..*email };
    }
    emails.extend((1..=40).map(|n| Email::sign_in_code(MINUTE + 7 * SECOND * n)));
    let history = History { providers: vec![Account::healthy(Kind::Relay)], emails };
    for (email, fate) in history.emails.iter().zip(world::run(&history, 0).fates) {
        let (status, at) = fate.end.unwrap();
        // One interval of the pace may still be running when the search for a rate ends.
        let is_in_time = status == Status::SuccessSent && at < email.at + 2 * SECOND;
        assert!(is_in_time || email.domain == Domain::Throttling, "{email:?}: {status:?} at {at:?}");
    }
}

#[test]
fn a_slow_backup_does_not_keep_emails_from_a_provider_that_throttles() {
    let throttled = |per_second| {
        let fault = Fault::Throttles { per_second, limiter: Limiter::TokenBucket };
        Account::healthy(Kind::Api).with(fault, Duration::ZERO..DAY)
    };
    let history = History { providers: vec![throttled(14), throttled(1)], emails: vec![Email::ordinary(MINUTE); 200] };
    let last = world::run(&history, 0).fates.into_iter().map(|fate| fate.end.unwrap().1).max().unwrap();
    assert!(last < MINUTE + 17 * SECOND, "{last:?}");
}

#[test]
fn emails_leave_the_queue_of_a_slow_backup_when_the_first_provider_recovers() {
    let first = Account::healthy(Kind::Api).with(Fault::Down { fails_checks: true }, Duration::ZERO..2 * MINUTE);
    let slow = Fault::Throttles { per_second: 1, limiter: Limiter::TokenBucket };
    let backup = Account::healthy(Kind::Api).with(slow, Duration::ZERO..DAY);
    let mut emails: Vec<Email> = (1..=10).map(|n| Email::ordinary(10 * SECOND * n)).collect();
    emails.extend([Email::ordinary(2 * MINUTE - 5 * SECOND); 200]);
    let run = world::run(&History { providers: vec![first, backup], emails }, 0);
    let last = run.fates.into_iter().map(|fate| fate.end.unwrap().1).max().unwrap();
    assert!(last < 3 * MINUTE, "{last:?}");
}

#[test]
fn urgent_emails_leave_that_queue_too_if_they_had_asked_the_first_provider_last() {
    let report = comparisons::add_backup(&History::generate(394), 394);
    assert!(report.assertions["a backup makes no email later"] > 100);
    assert_eq!(report.breaches, [""; 0]);
}

#[test]
fn a_relay_that_greets_late_is_waited_for_if_the_backup_is_no_better() {
    for fault in [Fault::Down { fails_checks: false }, Fault::GreetsLate(20 * SECOND)] {
        let relay = |fault| Account::healthy(Kind::Relay).with(fault, Duration::ZERO..DAY);
        let emails: Vec<Email> = (1..=8).map(|n| Email::sign_in_code(50 * SECOND * n)).collect();
        let history = History { providers: vec![relay(Fault::GreetsLate(20 * SECOND)), relay(fault)], emails };
        let ends = world::run(&history, 0).fates.into_iter().map(|fate| fate.end.unwrap());
        let sent = ends.zip(&history.emails).filter(|((status, _), _)| *status == Status::SuccessSent);
        let mut delays: Vec<Duration> = sent.map(|((_, at), email)| at - email.at).collect();
        delays.sort();
        // An email that has to find out about the backup is cut off twice at most.
        assert!(delays.len() == 8 && delays[4] < 33 * SECOND && delays[7] < MINUTE, "{fault:?}: {delays:?}");
    }
}

#[test]
fn relays_that_all_confirm_late_send_an_urgent_email_twice_at_most() {
    let relay = Account::healthy(Kind::Relay).with(Fault::ConfirmsLate, Duration::ZERO..DAY);
    let reset = Email { valid_for: Some(HOUR), ..Email::sign_in_code(MINUTE) };
    for (relays, copies) in [(1, 1), (2, 2), (3, 2)] {
        let run = world::run(&History { providers: vec![relay.clone(); relays], emails: vec![reset] }, 0);
        assert_eq!(run.calls.iter().filter(|call| call.delivers).count(), copies, "{relays} relays");
        assert_eq!(run.fates[0].end.unwrap().0, Status::SuccessSent);
    }
}

#[test]
fn a_passed_check_calls_a_code_back_from_a_backup_that_never_greets() {
    for start in (0..6).map(|step| MINUTE + 45 * SECOND * step) {
        let recovery = start + 30 * SECOND;
        let first = Account::healthy(Kind::Api).with(Fault::Down { fails_checks: false }, start..recovery);
        let backup = Account::healthy(Kind::Relay).with(Fault::Silent, start..DAY);
        let emails = vec![Email::sign_in_code(start), Email::sign_in_code(start + 25 * SECOND)];
        let run = assert_promises(&History { providers: vec![first, backup], emails });
        for (status, at) in run.fates.iter().map(|fate| fate.end.unwrap()) {
            // One check follows the first failure, and the next comes a minute later.
            assert!(status == Status::SuccessSent && at < recovery + MINUTE, "{start:?}: {status:?} at {at:?}");
        }
    }
}

#[test]
fn checks_that_pass_all_through_an_outage_do_not_keep_a_code_from_a_slow_backup() {
    let first = Account::healthy(Kind::Api).with(Fault::Down { fails_checks: false }, Duration::ZERO..DAY);
    let backup = Account::healthy(Kind::Relay).with(Fault::GreetsLate(40 * SECOND), Duration::ZERO..DAY);
    let emails = (1..=12).map(|n| Email::sign_in_code(365 * SECOND * n)).collect();
    let run = world::run(&History { providers: vec![first, backup], emails }, 0);
    assert!(run.fates.iter().all(|fate| fate.end.unwrap().0 == Status::SuccessSent), "{:?}", run.calls);
}

#[test]
fn a_backup_that_takes_longer_to_greet_than_a_check_to_come_still_gets_the_email() {
    let first = Account::healthy(Kind::Api).with(Fault::Down { fails_checks: false }, Duration::ZERO..DAY);
    let backup = Account::healthy(Kind::Relay).with(Fault::GreetsLate(90 * SECOND), Duration::ZERO..DAY);
    let run = world::run(&History { providers: vec![first, backup], emails: vec![Email::ordinary(MINUTE)] }, 0);
    let (status, at) = run.fates[0].end.unwrap();
    assert!(status == Status::SuccessSent && at < 15 * MINUTE, "{:?}", run.calls);
}

#[test]
fn an_email_that_is_itself_at_fault_fails_after_the_backoffs_of_ten_rounds() {
    let flawed = Email { flaw: Some(Flaw::CausesError), ..Email::ordinary(MINUTE) };
    let emails = [flawed].into_iter().chain((1..=720).map(|n| Email::ordinary(MINUTE + 5 * SECOND * n))).collect();
    let run = assert_promises(&History { providers: vec![Account::healthy(Kind::Api)], emails });
    let (status, at) = run.fates[0].end.unwrap();
    // A quick retry has replaced the first backoff. The others take 44 minutes, with a jitter of a tenth.
    let time = at - flawed.at;
    assert!(status == Status::FailedRetriesExhausted && time.abs_diff(44 * MINUTE) < 264 * SECOND, "{time:?}");
}

#[test]
fn a_reset_leaves_a_relay_that_never_greets_once_the_backup_may_be_asked_again() {
    // The relay is asked last for the later reset, since its check has failed.
    for at in [SECOND, 2 * MINUTE] {
        let first = Account::healthy(Kind::Relay).with(Fault::Silent, Duration::ZERO..DAY);
        let backup = Account::healthy(Kind::Relay).with(Fault::Greylists(50 * SECOND), Duration::ZERO..DAY);
        let run = world::run(&History { providers: vec![first, backup], emails: vec![Email::sign_in_code(at)] }, 0);
        let (status, end) = run.fates[0].end.unwrap();
        assert!(status == Status::SuccessSent && end < at + 90 * SECOND, "{:?}", run.calls);
    }
}

#[test]
fn an_email_does_not_leave_a_slow_relay_for_a_backup_that_has_failed_since_its_deferral() {
    let first = Account::healthy(Kind::Relay).with(Fault::GreetsLate(70 * SECOND), Duration::ZERO..DAY);
    let backup = Account::healthy(Kind::Api).with(Fault::Greylists(DAY), Duration::ZERO..20 * SECOND);
    let backup = backup.with(Fault::AsksToWait, 20 * SECOND..DAY);
    let emails = vec![Email::ordinary(SECOND), Email::ordinary(35 * SECOND)];
    let run = world::run_for(&History { providers: vec![first, backup], emails }, 0, 5 * MINUTE);
    assert!(run.fates[0].end.unwrap().1 < 90 * SECOND, "{:?}", run.calls);
}

#[test]
fn a_reset_is_sent_in_time_by_a_slow_relay_or_by_a_backup_that_greylists_for_long() {
    for (relay, greylisting) in
        [(Fault::GreetsLate(75 * SECOND), DAY), (Fault::GreetsLate(120 * SECOND), DAY), (Fault::Silent, 100 * SECOND)]
    {
        for at in [SECOND, 2 * MINUTE] {
            let faults = [relay, Fault::Greylists(greylisting)];
            let providers = faults.map(|fault| Account::healthy(Kind::Relay).with(fault, Duration::ZERO..DAY)).to_vec();
            let run = world::run(&History { providers, emails: vec![Email::sign_in_code(at)] }, 0);
            assert_eq!(run.fates[0].end.unwrap().0, Status::SuccessSent, "{:?}", run.calls);
        }
    }
}

#[test]
fn a_provider_with_two_faults_at_once_keeps_every_promise() {
    for seed in [800_658, 800_776, 801_249, 8_102_876] {
        let history = History::generate(seed);
        assert_eq!(promises::check(&history, &world::run(&history, seed)).breaches, [""; 0], "seed {seed}");
    }
}

#[test]
fn an_email_whose_acceptance_is_lost_in_a_crash_ends_although_its_relay_then_defers_it_for_days() {
    let (seed, history) = (7_300_033, History::generate_in_production(7_300_033));
    assert_eq!(check_promises(&history, seed).breaches, [""; 0]);
    assert!(world::run_for(&history, seed, 4 * DAY).fates.iter().all(|fate| fate.end.is_some()));
}

/// Each of these breaks a promise without the rule beside it.
#[test]
#[ignore = "slow"]
fn histories_that_need_a_rare_rule_keep_every_promise() {
    for (seed, rule) in [
        (157, "an urgent email leaves a relay that does not confirm it, and avoids a failing provider"),
        (163, "a retry under a key is quick during an outage"),
        (3122, "a provider that has dropped an email for its quota is avoided"),
        (4230, "a call is slow only if it takes twice as long as the last success"),
        (4257, "a slow provider is probed 270 s after its latest call"),
    ] {
        assert_eq!(check_promises(&History::generate(seed), seed).breaches, [""; 0], "{rule}");
    }
    for (seed, rule) in [
        (126, "an email with HOLD is retried only while its key is valid"),
        (150, "a provider that may have sent an email is held back"),
        (152, "a gateway with a foreign answer is not asked again"),
        (165, "a gateway with foreign answers is avoided"),
        (170, "a provider that has declined an email is set aside for long"),
        (3264, "the first repeated refusal of an email starts no cooldown"),
        (4024, "failures in a row open the circuit"),
    ] {
        assert_eq!(check_promises(&History::generate_in_production(seed), seed).breaches, [""; 0], "{rule}");
    }
}
