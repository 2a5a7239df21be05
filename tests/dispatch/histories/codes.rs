//! Promise 10: a sign-in code is on time beside a mailing and a slow provider.

use std::time::Duration;

use postrider_email::{
    delivery::{OutcomeClass, Status},
    message::Priority,
};

use super::{
    assert_generated,
    history::{Account, DAY, Email, Fault, Generator, History, Kind, MINUTE, SECOND},
    promises::{Case, Finding, Report, require, works},
    provider::Call,
    seeds,
    world::{self, Run, STATEMENT},
};

pub const SLOW_ANSWER: Duration = Duration::from_secs(8);

/// A slow provider that has had no call for this long is probed.
pub const PROBE_AFTER: Duration = Duration::from_secs(270);

impl History {
    /// Codes and a mailing. The first provider has a rate limit, takes long to answer, or both. The backup works.
    fn generate_with_codes(seed: u64) -> Self {
        let mut generator = Generator::new(seed);
        let mut first = generator.account();
        if !seed.is_multiple_of(3) {
            first.rate = Some(generator.pick(&[1.0, 2.0, 14.0]));
        }
        if seed % 3 != 1 {
            let fault = Fault::AnswersAfter(SECOND * generator.pick(&[2, 6, 9, 12, 14]));
            first = first.with(fault, generator.time(SECOND..90 * SECOND)..generator.pick(&[3 * MINUTE, DAY]));
        }
        let priority = generator.pick(&[Priority::Normal, Priority::Bulk]);
        let mut emails = vec![Email { priority, ..Email::ordinary(MINUTE) }; generator.pick(&[0, 80, 80, 150])];
        let interval = SECOND * generator.pick(&[2, 5, 20]);
        emails.extend(
            (0..30).map(|n| Email::sign_in_code(50 * SECOND + interval * n + generator.time(Duration::ZERO..SECOND))),
        );
        emails.sort_by_key(|email| email.at);
        Self { providers: vec![first, generator.account()], emails }
    }
}

impl Case<'_> {
    /// Whether the last two emails that the provider has accepted before this one arrived took long.
    fn has_seen_slowness(&self, provider: usize, at: Duration) -> bool {
        let is_accepted = |call: &&Call| call.provider == provider && call.class == OutcomeClass::Accepted;
        let mut answers = Vec::from_iter(self.run.calls.iter().filter(is_accepted).filter(|call| call.end < at));
        answers.sort_by_key(|call| call.end);
        answers.last_chunk::<2>().is_some_and(|two| two.iter().all(|call| call.end - call.start > SLOW_ANSWER))
    }

    /// Only its process knows that a provider is slow, so the overview may name it.
    pub fn may_avoid_slow_provider(&self) -> bool {
        let is_slow = |provider| self.has_seen_slowness(provider, self.email.at + SECOND) || self.follows_cut(provider);
        self.email.priority == Priority::High && (0..self.history.providers.len()).any(is_slow)
    }

    /// Once the first provider has been slow, a `HIGH` email is accepted within 2 s by a backup that has always worked.
    pub fn avoids_slow_provider(&self) -> Finding {
        let [first, backup, ..] = &self.history.providers[..] else { return None };
        let at = self.email.at;
        let is_recent = |call: &&Call| call.provider == 0 && call.start <= at && at + SECOND < call.start + PROBE_AFTER;
        let is_plain = self.email.feature.is_none() && self.email.further_recipients == [None; 2];
        let is_undisturbed = self.run.crashes.is_empty() && self.email.action.is_none() && !first.is_ever_turned_off();
        if self.email.priority != Priority::High
            || !self.has_seen_slowness(0, at)
            || !self.has_seen_slowness(0, at + 2 * STATEMENT)
            || !self.run.calls.iter().any(|call| is_recent(&call))
            || !works(backup, Duration::ZERO..at + MINUTE)
            || backup.refuses.is_some()
            || !backup.limits.is_empty()
            || !is_plain
            || !is_undisturbed
        {
            return None;
        }
        let is_accepted = |call: &Call| call.class == OutcomeClass::Accepted && call.end <= at + 2 * SECOND;
        require(self.calls.iter().any(is_accepted), || format!("it arrived at {at:?}, and had {:?}", self.calls))
    }
}

fn check(history: &History, seed: u64) -> Report {
    let (run, mut report) = (world::run(history, seed), Report::default());
    for (index, email) in history.emails.iter().enumerate() {
        let (case, subject) = (Case::new(index, history, &run), format!("email {index}"));
        let [call] = case.calls[..] else { panic!("seed {seed}: {subject} had {:?}", case.calls) };
        let describe = || format!("it arrived at {:?}, and had {call:?}", email.at);
        if email.priority != Priority::High {
            report.add("a mailing stays at its provider", &subject, require(call.provider == 0, describe));
            continue;
        }
        report.add("a slow provider is avoided", &subject, case.avoids_slow_provider());
        let has_waited = call.start >= email.at + 3 * SECOND;
        report.add(
            "a mailing delays a code by 3 s at most",
            &subject,
            require(call.start < email.at + 3 * SECOND + 4 * STATEMENT, describe),
        );
        let is_slow = case.has_seen_slowness(0, call.start + STATEMENT);
        report.add(
            "a code leaves its provider for a reason",
            &subject,
            require(call.provider == 0 || has_waited || is_slow, describe),
        );
    }
    report
}

#[test]
#[ignore = "slow"]
fn in_generated_histories_codes_are_on_time() {
    let min_assertions = [("a slow provider is avoided", 200), ("a mailing delays a code by 3 s at most", 1_500)];
    assert_generated(seeds(20), History::generate_with_codes, &min_assertions, check);
}

#[test]
fn in_a_sample_of_histories_codes_are_on_time() {
    // Seed 150 breaks a promise if a slow provider is not avoided, and 153 if a code stays at a busy one.
    for seed in (0..6).chain([150, 153]) {
        assert_eq!(check(&History::generate_with_codes(seed), seed).breaches, [""; 0], "seed {seed}");
    }
}

pub fn run_with_backup(first: Account, mut emails: Vec<Email>) -> (History, Run) {
    emails.sort_by_key(|email| email.at);
    let history = History { providers: vec![first, Account::healthy(Kind::Api)], emails };
    let run = world::run(&history, 0);
    assert!(run.fates.iter().all(|fate| fate.end.unwrap().0 == Status::SuccessSent));
    (history, run)
}

fn limited() -> Account {
    Account { rate: Some(14.0), ..Account::healthy(Kind::Api) }
}

#[test]
fn codes_take_the_next_turns_ahead_of_a_mailing() {
    let codes = (1..=20).map(|n| Email::sign_in_code(MINUTE + SECOND / 2 * n));
    let (history, run) = run_with_backup(limited(), codes.chain([Email::ordinary(MINUTE); 200]).collect());
    for call in run.calls {
        let email = history.emails[call.email];
        let is_in_time = email.priority != Priority::High || call.start < email.at + SECOND / 4;
        assert!(call.provider == 0 && is_in_time, "{email:?}: {call:?}");
    }
}

#[test]
fn a_flood_of_codes_does_not_stop_a_mailing() {
    let codes = (1..=300).map(|n| Email::sign_in_code(MINUTE + SECOND / 30 * n));
    let (history, run) = run_with_backup(limited(), codes.chain([Email::ordinary(MINUTE); 100]).collect());
    let is_late_in_flood = |call: &&Call| (MINUTE + 6 * SECOND..MINUTE + 10 * SECOND).contains(&call.start);
    let of_mailing = run.calls.iter().filter(is_late_in_flood).filter(|call| !history.emails[call.email].is_urgent());
    assert!(of_mailing.count() >= 20, "{:?}", run.calls);
}

#[test]
fn a_relay_that_always_takes_6_s_keeps_its_codes_and_one_that_takes_12_s_gets_only_probes() {
    // Those that arrive before its second answer, and a probe.
    for (seconds, expected) in [(6, 100), (12, 4 + 1)] {
        let relay = Account::healthy(Kind::Relay).with(Fault::AnswersAfter(SECOND * seconds), Duration::ZERO..DAY);
        let (_, run) = run_with_backup(relay, (0..100).map(|n| Email::sign_in_code(MINUTE + 5 * SECOND * n)).collect());
        assert_eq!(run.calls.iter().filter(|call| call.provider == 0).count(), expected, "{seconds} s");
    }
}

#[test]
fn only_ordinary_emails_probe_a_gateway_with_answers_of_its_own_and_ever_more_seldom() {
    let gateway = Account::healthy(Kind::Api).with(Fault::AnswersForeign { sends: true }, Duration::ZERO..DAY);
    let emails = (1..=80).flat_map(|n| [Email::ordinary(MINUTE * n), Email::sign_in_code(MINUTE * n + 30 * SECOND)]);
    let (_, run) = run_with_backup(gateway, emails.collect());
    let minutes = run.calls.iter().filter(|call| call.provider == 0).map(|call| call.start.as_secs() / 60);
    // Each probe is the first email after its interval.
    assert_eq!(Vec::from_iter(minutes), [1, 7, 19, 43]);
}
