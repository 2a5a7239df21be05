//! Promise 11: whatever a provider does with a code, a working backup is asked within 10 s.
//!
//! The other generated histories have no codes, so their fingerprints show whether a change affects other emails.

use std::time::Duration;

use postrider_email::{delivery::OutcomeClass, message::Priority};

use super::{
    assert_generated, assert_promises, check_promises,
    codes::{PROBE_AFTER, SLOW_ANSWER, run_with_backup},
    history::{Account, DAY, Email, Fault, History, Kind, MINUTE, SECOND},
    promises::{Case, Finding, require, works},
    provider::Call,
    seeds,
};

const CUT_AFTER: Duration = Duration::from_secs(8);
const PROBE_CUT_AFTER: Duration = Duration::from_secs(15);

/// The time from a cut until the backup must have been asked.
const HANDOVER: Duration = Duration::from_secs(2);

const HANGS: Fault = Fault::LosesReplies { hangs: true, sends: true };

impl History {
    /// Marks the `HIGH` emails as sensitive. Those without `HOLD` are then codes.
    fn with_marked_codes(mut self) -> Self {
        for email in &mut self.emails {
            email.is_sensitive = email.priority == Priority::High;
        }
        self
    }
}

impl Case<'_> {
    /// No other call without an answer takes just these times.
    pub fn is_cut(&self, call: &Call) -> bool {
        self.history.emails[call.email].is_code()
            && call.class != OutcomeClass::Accepted
            && [CUT_AFTER, PROBE_CUT_AFTER].contains(&(call.end - call.start))
    }

    /// Whether a call to the provider was cut before this email was offered.
    pub fn follows_cut(&self, provider: usize) -> bool {
        let is_earlier = |call: &&Call| call.provider == provider && call.end < self.email.at + SECOND;
        self.run.calls.iter().filter(is_earlier).any(|call| self.is_cut(call))
    }

    /// A probe that the first provider refuses does not show that it is quick again, so the next one has to.
    pub fn avoids_first_after_cut(&self) -> bool {
        let at = self.email.at;
        let is_recent = |call: &Call| call.provider == 0 && (call.start..call.start + PROBE_AFTER).contains(&at);
        self.email.is_urgent()
            && self.follows_cut(0)
            && self.was_last_call_slow(0, at)
            && self.run.calls.iter().any(is_recent)
    }

    /// Whether a call was slow or cut by that time, and the provider has accepted no email quickly since.
    fn was_last_call_slow(&self, provider: usize, at: Duration) -> bool {
        let ended = || self.run.calls.iter().filter(move |call| call.provider == provider && call.end <= at);
        let is_slow = |call: &&Call| self.is_cut(call) || (is_accepted(call) && call.end - call.start > SLOW_ANSWER);
        let Some(slow_at) = ended().filter(is_slow).map(|call| call.end).max() else { return false };
        !ended().any(|call| is_accepted(call) && slow_at < call.end && call.end < at)
    }

    /// Unless its first call succeeds in time, a code reaches a backup that has always worked.
    pub fn reaches_backup_in_time(&self) -> Finding {
        let first = self.calls.first().filter(|_| self.email.is_code() && self.history.providers.len() > 1)?;
        let is_probe = self.was_last_call_slow(first.provider, first.start);
        let deadline = first.start + HANDOVER + if is_probe { PROBE_CUT_AFTER } else { CUT_AFTER };
        let is_sound = |account: &Account| {
            works(account, Duration::ZERO..deadline) && account.refuses.is_none() && account.limits.is_empty()
        };
        let mut accounts = self.history.providers.iter().enumerate();
        let has_backup = accounts.all(|(index, account)| index == first.provider || is_sound(account));
        let is_plain = self.email.action.is_none() && self.email.further_recipients == [None; 2];
        let expires_before = self.email.valid_for.is_some_and(|time| self.email.at + time <= deadline);
        let reports_after = self.history.providers[first.provider].reports_after;
        let is_reported = first.delivers && reports_after.is_some_and(|time| first.start + time <= deadline);
        if !has_backup
            || !is_plain
            || !self.run.crashes.is_empty()
            || self.has_flawed_company()
            || expires_before
            || is_reported
            || (is_accepted(first) && first.end <= deadline)
        {
            return None;
        }
        let is_in_time = |call: &Call| call.start <= deadline && (call.provider != first.provider || is_accepted(call));
        require(self.calls[1..].iter().any(is_in_time), || format!("it was due by {deadline:?}: {:?}", self.calls))
    }
}

fn is_accepted(call: &Call) -> bool {
    call.class == OutcomeClass::Accepted
}

const MIN_ASSERTIONS: &[(&str, usize)] = &[("a code reaches its backup in time", 50)];

#[test]
#[ignore = "slow"]
fn generated_histories_with_codes_keep_every_promise() {
    assert_generated(seeds(100), |seed| History::generate(seed).with_marked_codes(), MIN_ASSERTIONS, check_promises);
}

#[test]
#[ignore = "slow"]
fn generated_histories_with_codes_in_production_keep_every_promise() {
    assert_generated(seeds(40), |seed| History::generate_in_production(seed).with_marked_codes(), &[], check_promises);
}

/// A provider whose fault begins after its first check, and ends 5 s after the first email.
fn with_brief_fault(kind: Kind, fault: Fault) -> Account {
    Account::healthy(kind).with(fault, 50 * SECOND..MINUTE + 5 * SECOND)
}

#[test]
fn a_code_reaches_the_backup_whatever_its_provider_does_and_the_next_code_goes_there_directly() {
    let closes = Fault::LosesReplies { hangs: false, sends: true };
    for kind in [Kind::Relay, Kind::Api, Kind::ApiWithKeys] {
        for fault in [Fault::Down { fails_checks: true }, Fault::Silent, Fault::Slow, HANGS, closes] {
            let providers = vec![with_brief_fault(kind, fault), Account::healthy(Kind::Api)];
            let emails = vec![Email::marked_code(MINUTE), Email::marked_code(MINUTE + 9 * SECOND)];
            let run = assert_promises(&History { providers, emails });
            let calls = Vec::from_iter(run.calls.iter().map(|call| (call.email, call.provider)));
            assert_eq!(calls, [(0, 0), (0, 1), (1, 1)], "{kind:?}, {fault:?}");
            assert_eq!(run.fates[0].claims.len(), 1, "{kind:?}, {fault:?}");
        }
    }
}

#[test]
fn cuts_open_no_circuit_and_ordinary_emails_stay() {
    for (kind, fault) in [(Kind::Api, HANGS), (Kind::Relay, HANGS), (Kind::Relay, Fault::Silent)] {
        let mut emails = vec![Email::marked_code(MINUTE); 20];
        emails.push(Email::ordinary(MINUTE + 9 * SECOND));
        let (_, run) = run_with_backup(with_brief_fault(kind, fault), emails);
        assert!(!run.fates[20].shown[0].is_failing, "{kind:?}, {fault:?}");
        assert!(run.calls.iter().all(|call| call.email < 20 || call.provider == 0), "{:?}", run.calls);
    }
}

#[test]
fn codes_that_queue_for_a_provider_do_not_take_the_slots_that_its_cuts_free() {
    let first = Account::healthy(Kind::Api).with(HANGS, 50 * SECOND..DAY);
    let (_, run) = run_with_backup(first, (0..45).map(|n| Email::marked_code(MINUTE + SECOND / 5 * n)).collect());
    let known_at = run.calls.iter().filter(|call| call.provider == 0).map(|call| call.end).min().unwrap();
    assert!(run.calls.iter().all(|call| call.provider == 1 || call.start < known_at), "{:?}", run.calls);
}

#[test]
fn a_code_that_probes_gets_15_s_and_its_cut_is_no_failure_either() {
    let first = Account::healthy(Kind::Api).with(HANGS, SECOND..11 * MINUTE + SECOND);
    let codes = [MINUTE, 11 * MINUTE].map(Email::marked_code);
    let (_, run) = run_with_backup(first, [&codes[..], &[Email::ordinary(11 * MINUTE + 16 * SECOND)]].concat());
    let at_first = run.calls.iter().filter(|call| call.provider == 0);
    assert_eq!(Vec::from_iter(at_first.map(|call| (call.end - call.start).as_secs())), [8, 15, 0]);
}

#[test]
fn a_relay_that_always_takes_12_s_doubles_only_the_codes_that_it_got_before_the_first_cut() {
    for (interval, count) in [(10 * MINUTE, 8), (SECOND, 300)] {
        let relay = Account::healthy(Kind::Relay).with(Fault::AnswersAfter(12 * SECOND), Duration::ZERO..DAY);
        let (_, run) = run_with_backup(relay, (0..count).map(|n| Email::marked_code(MINUTE + interval * n)).collect());
        let known_at = run.calls[0].end;
        let later = Vec::from_iter(run.calls.iter().filter(|call| call.provider == 0 && call.start > known_at));
        assert!(!later.is_empty() && later.iter().all(|call| is_accepted(call)), "{interval:?}: {later:?}");
    }
}

#[test]
fn an_email_with_only_a_near_expiry_is_not_cut_and_leaves_a_silent_relay_at_half_of_its_time() {
    let email = Email { valid_for: Some(50 * SECOND), ..Email::ordinary(MINUTE) };
    let (_, run) = run_with_backup(with_brief_fault(Kind::Relay, HANGS), vec![email]);
    assert_eq!(((run.calls[0].end - run.calls[0].start).as_secs_f32().round(), run.calls[1].provider), (25.0, 1));
}

#[test]
fn a_code_is_cut_once_and_not_at_all_without_a_backup() {
    let slow = Account::healthy(Kind::Api).with(Fault::Slow, Duration::ZERO..DAY);
    for (count, expected) in [(1, &[25][..]), (3, &[8, 25])] {
        let history = History { providers: vec![slow.clone(); count], emails: vec![Email::marked_code(MINUTE)] };
        let run = assert_promises(&history);
        assert_eq!(Vec::from_iter(run.calls.iter().map(|call| (call.end - call.start).as_secs())), expected);
    }
}

#[test]
fn a_code_goes_back_from_a_backup_that_never_greets_to_the_provider_where_it_was_cut() {
    for fault in [Fault::Silent, HANGS] {
        let backup = Account::healthy(Kind::Relay).with(Fault::Silent, 50 * SECOND..DAY);
        let providers = vec![with_brief_fault(Kind::Relay, fault), backup];
        let run = assert_promises(&History { providers, emails: vec![Email::marked_code(MINUTE)] });
        assert!(run.calls.iter().any(|call| is_accepted(call) && call.start < 2 * MINUTE), "{:?}", run.calls);
    }
}
