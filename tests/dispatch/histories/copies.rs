//! Promise 9, the limit on possible copies, and the exception that it makes to the other promises.

use std::time::Duration;

use postrider_email::delivery::{EmailResult, OutcomeClass, Status};

use super::{
    assert_promises,
    history::{Account, Action, DAY, Email, Fault, Feature, HOUR, History, Kind, MINUTE, SECOND},
    promises::{Finding, require},
    provider::Call,
    world::{self, Run},
};

/// After a sign of recovery, an email leaves within this time.
const AFTER_SIGN: Duration = Duration::from_secs(100);

/// The calls that may have sent one email, as its providers have seen them.
pub struct Copies<'a> {
    history: &'a History,
    run: &'a Run,
    calls: Vec<Call>,
}

impl<'a> Copies<'a> {
    pub fn of(email: usize, history: &'a History, run: &'a Run) -> Self {
        let mut calls: Vec<Call> = Vec::new();
        for call in run.calls.iter().filter(|call| call.email == email && call.is_unclear) {
            let Account { kind, key_window, .. } = history.providers[call.provider];
            let is_same = |earlier: &Call| earlier.provider == call.provider && call.start < earlier.start + key_window;
            if !(kind == Kind::ApiWithKeys && calls.iter().any(is_same)) {
                calls.push(*call);
            }
        }
        Self { history, run, calls }
    }

    pub fn are_limited(&self) -> Finding {
        let first = self.calls.first().filter(|_| self.calls.len() > 1)?;
        let in_first_hour = self.calls.iter().filter(|call| call.start < first.start + HOUR).count();
        require(in_first_hour <= 12 && self.calls.len() <= 20, || {
            format!("{in_first_hour} in the first hour, and {} in all", self.calls.len())
        })
    }

    /// Whether the provider can have been held back for the email at that time. One with keys forgets them after a while.
    fn hold_back(&self, provider: usize, at: Duration) -> bool {
        let Account { kind, key_window, .. } = self.history.providers[provider];
        let is_unknown_there =
            |call: &Call| call.provider == provider && (kind != Kind::ApiWithKeys || call.start + key_window <= at);
        self.calls.len() > 1 && self.calls.iter().any(is_unknown_there)
    }

    /// Until when the email may wait for a provider that works from `recovery` on; `None` if no time is promised.
    pub fn excused_until(&self, provider: usize, recovery: Duration) -> Option<Duration> {
        if !self.hold_back(provider, recovery) {
            return Some(recovery);
        }
        let first_at = self.calls[0].start;
        if self.has_had_false_sign(recovery) {
            return None;
        }
        let is_sign = |call: &&Call| call.provider == provider && is_accepted(call) && call.start >= recovery;
        let accepted_at = self.run.calls.iter().filter(|call| call.email != self.calls[0].email).find(is_sign);
        let mut incidents = self.history.providers[provider].incidents.iter();
        // An outage of a few minutes can fall between two checks.
        let is_checked = incidents
            .any(|(fault, during)| fault.fails_checks() && during.end == recovery && first_at + 2 * MINUTE < recovery);
        let sign_at = if is_checked { Some(recovery) } else { accepted_at.map(|call| call.start) };

        let outage = recovery.saturating_sub(first_at).max(20 * SECOND);
        let without_sign = (self.history.providers.len() == 1).then_some(recovery + outage);
        sign_at.map(|at| at + AFTER_SIGN).into_iter().chain(without_sign).min()
    }

    /// Whether the early steps may have been used before the recovery: a provider that may have sent the email has
    /// accepted another one, or its checks have recovered. It gives no sign once it has refused the email.
    fn has_had_false_sign(&self, recovery: Duration) -> bool {
        self.calls.iter().any(|copy| {
            let there = || self.run.calls.iter().filter(|call| call.provider == copy.provider);
            let is_refusal = |call: &&Call| call.email == copy.email && call.start > copy.start && call.fault.is_none();
            let during = copy.start..there().find(is_refusal).map_or(recovery, |call| call.end.min(recovery));
            let mut incidents = self.history.providers[copy.provider].incidents.iter();
            there().any(|call| is_accepted(call) && during.contains(&call.start))
                || incidents.any(|(fault, time)| {
                    let shows_end = fault.fails_checks() || *fault == Fault::TurnedOff;
                    shows_end && time.end < during.end && self.calls[0].start < time.end + 5 * MINUTE
                })
        })
    }
}

fn is_accepted(call: &Call) -> bool {
    call.class == OutcomeClass::Accepted
}

const ERRS: Fault = Fault::Errs { sends: true, fails_checks: false };

fn erring(kind: Kind, until: Duration) -> Account {
    Account::healthy(kind).with(ERRS, Duration::ZERO..until)
}

fn left_at(run: &Run, email: usize) -> Duration {
    let (status, at) = run.fates[email].end.unwrap();
    assert_eq!(status, Status::SuccessSent);
    at
}

#[test]
fn a_provider_that_sends_without_a_clear_yes_causes_ten_copies_in_the_first_hour_at_most() {
    let loses = Fault::LosesReplies { hangs: false, sends: true };
    for (kind, fault) in [(Kind::Api, ERRS), (Kind::Relay, ERRS), (Kind::Api, loses)] {
        for count in 1..=3 {
            let providers = vec![Account::healthy(kind).with(fault, Duration::ZERO..DAY); count];
            let run = world::run_for(&History { providers, emails: vec![Email::ordinary(MINUTE)] }, 0, HOUR);
            assert!((9..=10).contains(&run.calls.len()), "{count} × {kind:?}, {fault:?}: {:#?}", run.calls);
            // One claim makes the attempt, and one may find that the next has to wait.
            assert!(run.claims <= 2 * run.calls.len(), "{count} × {kind:?}, {fault:?}: {} claims", run.claims);
        }
    }
}

#[test]
#[ignore = "slow"]
fn an_email_survives_two_days_of_errors_at_each_of_its_providers() {
    for count in 1..=3 {
        for recovering in 0..count {
            let until = |index| if index == recovering { 2 * DAY } else { 7 * DAY };
            let providers = (0..count).map(|index| erring(Kind::Api, until(index))).collect();
            let history = History { providers, emails: vec![Email::ordinary(MINUTE)] };
            let run = world::run_for(&history, 0, 4 * DAY);
            assert!(left_at(&run, 0) < 3 * DAY);
            assert_eq!(Copies::of(0, &history, &run).are_limited(), Some(Ok(())));
        }
    }
}

#[test]
fn an_accepted_email_wakes_a_backlog() {
    let recovery = 25 * MINUTE;
    let mut emails = vec![Email::ordinary(MINUTE); 4];
    emails.push(Email::ordinary(recovery + MINUTE));
    let run = assert_promises(&History { providers: vec![erring(Kind::Api, recovery)], emails });
    assert!((0..5).all(|email| left_at(&run, email) < recovery + MINUTE + 5 * SECOND), "{:?}", run.fates);
}

#[test]
fn a_check_is_a_sign_only_after_a_failed_one() {
    let recovery = 25 * MINUTE;
    let [after_failed, all_along] = [true, false].map(|fails_checks| {
        let only = Account::healthy(Kind::Relay).with(Fault::Errs { sends: true, fails_checks }, SECOND..recovery);
        left_at(&assert_promises(&History { providers: vec![only], emails: vec![Email::ordinary(MINUTE)] }), 0)
    });
    assert!(after_failed < recovery + AFTER_SIGN, "{after_failed:?}");
    assert_eq!(all_along.as_secs(), 60 + 2560);
}

#[test]
fn a_backup_that_returns_is_not_held_back() {
    let back_at = 30 * MINUTE;
    let backup = Account::healthy(Kind::Api).with(Fault::Down { fails_checks: false }, Duration::ZERO..back_at);
    let providers = vec![erring(Kind::Api, DAY), backup];
    let run = assert_promises(&History { providers, emails: vec![Email::ordinary(MINUTE)] });
    assert!(left_at(&run, 0) < back_at + 20 * SECOND);
}

#[test]
fn the_provider_that_shows_a_sign_gets_the_email_before_two_that_still_fail() {
    let recovery = 25 * MINUTE;
    for recovering in 0..3 {
        let mut providers = vec![erring(Kind::Api, DAY); 3];
        let fault = Fault::Errs { sends: true, fails_checks: true };
        providers[recovering] = Account::healthy(Kind::Api).with(fault, Duration::ZERO..recovery);
        let run = assert_promises(&History { providers, emails: vec![Email::ordinary(MINUTE)] });
        assert!(left_at(&run, 0) < recovery + AFTER_SIGN, "{recovering}: {:#?}", run.calls);
    }
}

#[test]
fn a_backup_that_cannot_get_an_email_leaves_its_early_steps_for_the_recovery() {
    let recovery = 3 * HOUR;
    let backup = Account { refuses: Some(Feature::Large), ..Account::healthy(Kind::Api) };
    let mut emails = vec![Email { feature: Some(Feature::Large), ..Email::ordinary(MINUTE) }];
    emails.extend((1..=40).map(|n| Email::ordinary(5 * MINUTE * n)));
    let run = assert_promises(&History { providers: vec![erring(Kind::Api, recovery), backup], emails });
    assert!(left_at(&run, 0) < recovery + 5 * MINUTE + AFTER_SIGN, "{:?}", run.fates[0]);
}

#[test]
fn a_provider_that_recovers_and_declines_an_email_lets_the_backup_go_early() {
    let recovery = MINUTE + 165 * SECOND;
    let first = Account { refuses: Some(Feature::Large), errs_first: true, ..erring(Kind::Api, recovery) };
    let mut emails = vec![Email { feature: Some(Feature::Large), ..Email::ordinary(MINUTE) }];
    emails.extend((0..200).map(|n| Email::ordinary(recovery + SECOND * n)));
    let run = assert_promises(&History { providers: vec![first, erring(Kind::Api, recovery)], emails });
    assert!(left_at(&run, 0) < recovery + 20 * SECOND && run.fates[0].claims.len() < 20, "{:?}", run.fates[0]);
}

#[test]
fn an_email_that_is_suppressed_after_a_500_may_have_arrived() {
    let email = Email { action: Some((Action::Suppress, SECOND)), ..Email::ordinary(MINUTE) };
    let run = assert_promises(&History { providers: vec![erring(Kind::Api, DAY)], emails: vec![email] });
    assert_eq!(run.fates[0].results, [EmailResult::Unknown]);
}

#[test]
fn a_backup_that_has_answered_one_500_gets_the_next_turn() {
    let providers = vec![erring(Kind::Api, DAY), erring(Kind::Api, MINUTE + SECOND)];
    let run = assert_promises(&History { providers, emails: vec![Email::sign_in_code(MINUTE)] });
    assert!(left_at(&run, 0) < MINUTE + 41 * SECOND, "{:#?}", run.calls);
}
