//! Tests of the circuit breaker. With `breaker_settings`, it opens when half of at least 4 calls in 30 s fail. It stays
//! open for 10 s at first and for 60 s at most, and closes after 2 successful probes.

use super::*;
use crate::test_support::breaker_settings;

const FAILURE: CallResult = CallResult::Failure { retry_after: None };

/// A breaker with its own clock.
struct BreakerTest {
    breaker: CircuitBreaker,
    now: Instant,
}

impl BreakerTest {
    fn new(settings: config::Breaker) -> Self {
        let now = Instant::now();
        Self { breaker: CircuitBreaker::new(settings, now), now }
    }

    fn open() -> Self {
        let mut test = Self::new(breaker_settings());
        test.trip();
        test
    }

    fn advance(&mut self, seconds: u64) {
        self.now += Duration::from_secs(seconds);
    }

    fn call(&mut self, result: CallResult) {
        let call = self.breaker.start_call(self.now).expect("is admitted");
        self.breaker.finish_call(call, result, self.now);
    }

    /// Makes one call for each letter: `S` succeeds, `F` fails, `N` is neutral.
    fn calls(&mut self, calls: &str) {
        for call in calls.chars() {
            self.call(match call {
                'S' => CallResult::Success,
                'F' => FAILURE,
                _ => CallResult::Neutral,
            });
        }
    }

    fn circuit(&self) -> CircuitState {
        self.breaker.circuit_state(self.now)
    }

    fn trip(&mut self) {
        self.calls("FFFF");
        assert_eq!(self.circuit(), CircuitState::Open);
    }

    /// The number of seconds for which the circuit stays open.
    fn open_for(&self) -> u64 {
        match self.breaker.check(self.now) {
            Err(Unavailable { reason: UnavailableReason::CircuitOpen, until, .. }) => (until - self.now).as_secs(),
            other => panic!("not open: {other:?}"),
        }
    }
}

#[test]
fn it_opens_at_the_failure_ratio_after_the_minimum_number_of_calls() {
    let table = [
        ("FFF", CircuitState::Closed, "too few calls"),
        ("FFFF", CircuitState::Open, "all failed"),
        ("SSFF", CircuitState::Open, "half failed"),
        ("SSSF", CircuitState::Closed, "a quarter failed"),
        ("FFNN", CircuitState::Closed, "neutral calls do not count"),
        ("SSSSSSFFFFF", CircuitState::Closed, "5 of 11"),
        ("SSSSSSFFFFFF", CircuitState::Open, "6 of 12"),
        ("FFSS", CircuitState::Closed, "a success does not open it"),
        ("FFSSF", CircuitState::Open, "the failure after it does"),
        ("", CircuitState::Closed, "no call at all"),
    ];
    for (calls, expected, why) in table {
        let mut test = BreakerTest::new(breaker_settings());
        test.calls(calls);
        assert_eq!(test.circuit(), expected, "{calls}: {why}");
    }
}

#[test]
fn it_opens_after_consecutive_failures_despite_earlier_successes() {
    let table = [
        ("FF", CircuitState::Closed, "too few"),
        ("FFF", CircuitState::Open, "one after another"),
        ("FFSFF", CircuitState::Closed, "a success between them"),
        ("FFNF", CircuitState::Open, "a neutral call does not end the streak"),
    ];
    for (calls, expected, why) in table {
        let mut test = BreakerTest::new(config::Breaker { consecutive_failures: 3, ..breaker_settings() });
        (0..100).for_each(|_| test.call(CallResult::Success));
        test.calls(calls);
        assert_eq!(test.circuit(), expected, "{calls}: {why}");
    }
}

#[test]
fn failures_that_have_left_the_window_do_not_count() {
    let mut test = BreakerTest::new(breaker_settings());
    test.calls("FFF");
    test.advance(31);
    test.call(FAILURE);
    assert_eq!(test.circuit(), CircuitState::Closed);
    test.advance(15);
    test.calls("FFF");
    assert_eq!(test.circuit(), CircuitState::Open);
}

#[test]
fn it_becomes_half_open_without_a_call() {
    let mut test = BreakerTest::open();
    assert_eq!(test.open_for(), 10);
    test.advance(9);
    assert_eq!(test.circuit(), CircuitState::Open);
    assert!(test.breaker.start_call(test.now).is_err());
    test.advance(1);
    assert_eq!(test.circuit(), CircuitState::HalfOpen);
    assert_eq!(test.breaker.check(test.now), Ok(()));
}

#[test]
fn a_wait_that_the_provider_asked_for_replaces_the_backoff() {
    for retry_after_secs in [3, 90] {
        let mut test = BreakerTest::new(breaker_settings());
        test.calls("FFF");
        test.call(CallResult::Failure { retry_after: Some(Duration::from_secs(retry_after_secs)) });
        assert_eq!(test.open_for(), retry_after_secs);
    }
}

#[test]
fn it_stays_open_twice_as_long_after_each_failed_probe_and_starts_again_once_closed() {
    let mut test = BreakerTest::open();
    for expected in [10, 20, 40, 60, 60] {
        assert_eq!(test.open_for(), expected);
        test.advance(expected);
        test.call(FAILURE);
    }
    test.advance(60);
    test.call(CallResult::Success);
    test.call(CallResult::Success);
    assert_eq!(test.circuit(), CircuitState::Closed);
    test.trip();
    assert_eq!(test.open_for(), 10);
}

#[test]
fn a_half_open_circuit_admits_as_many_calls_as_needed_to_close_it() {
    let mut test = BreakerTest::open();
    test.advance(10);
    let first = test.breaker.start_call(test.now).unwrap();
    let second = test.breaker.start_call(test.now).unwrap();
    assert_eq!(test.breaker.start_call(test.now), Err(being_probed(test.now)));
    assert_eq!(test.breaker.probes_left(), Some(0));

    test.breaker.finish_call(first, CallResult::Success, test.now);
    assert_eq!(test.breaker.start_call(test.now), Err(being_probed(test.now)), "one has done well, one is in progress");
    assert_eq!(test.circuit(), CircuitState::HalfOpen);
    test.breaker.finish_call(second, CallResult::Success, test.now);
    assert_eq!(test.circuit(), CircuitState::Closed);
}

#[test]
fn a_neutral_probe_allows_another_one() {
    let mut test = BreakerTest::open();
    test.advance(10);
    for _ in 0..10 {
        test.call(CallResult::Neutral);
        assert_eq!(test.circuit(), CircuitState::HalfOpen);
        assert_eq!(test.breaker.probes_left(), Some(2));
    }
}

#[test]
fn one_failed_probe_reopens_it_and_later_results_are_ignored() {
    let mut test = BreakerTest::open();
    test.advance(10);
    let first = test.breaker.start_call(test.now).unwrap();
    let second = test.breaker.start_call(test.now).unwrap();
    test.breaker.finish_call(first, FAILURE, test.now);
    assert_eq!(test.open_for(), 20);
    test.breaker.finish_call(second, FAILURE, test.now);
    assert_eq!(test.open_for(), 20, "one outage, one step of the back-off");
}

#[test]
fn the_result_of_a_call_from_an_earlier_state_is_ignored() {
    let mut test = BreakerTest::new(breaker_settings());
    let old: Vec<_> = (0..4).map(|_| test.breaker.start_call(test.now).unwrap()).collect();
    test.trip();

    test.breaker.finish_call(old[0], CallResult::Success, test.now);
    assert_eq!(test.circuit(), CircuitState::Open, "a late success does not close it");
    test.breaker.finish_call(old[1], CallResult::Failure { retry_after: Some(Duration::from_secs(500)) }, test.now);
    assert_eq!(test.open_for(), 10, "a late failure does not keep it open");

    test.advance(10);
    let probe = test.breaker.start_call(test.now).unwrap();
    test.breaker.finish_call(old[2], FAILURE, test.now);
    assert_eq!(test.circuit(), CircuitState::HalfOpen, "a late failure is no failed probe");
    assert_eq!(test.breaker.probes_left(), Some(1), "nor does it make room");

    test.breaker.finish_call(probe, CallResult::Success, test.now);
    test.call(CallResult::Success);
    assert_eq!(test.circuit(), CircuitState::Closed);
    test.calls("FFF");
    test.breaker.finish_call(old[3], FAILURE, test.now);
    assert_eq!(test.circuit(), CircuitState::Closed, "a failure from before the outage is not counted after it");
}

#[test]
fn no_setting_makes_it_stay_open_for_ever_or_panic() {
    let zero = config::Breaker {
        failure_ratio: 0.0,
        window: Duration::ZERO,
        min_calls: 0,
        consecutive_failures: 0,
        slow_call: Some(Duration::ZERO),
        open_for: Duration::ZERO,
        open_longest: Some(Duration::ZERO),
        probes: 0,
    };
    let mut test = BreakerTest::new(zero);
    test.call(FAILURE);
    assert_eq!(test.circuit(), CircuitState::HalfOpen);
    test.call(CallResult::Success);
    assert_eq!(test.circuit(), CircuitState::Closed);
}

/// The state that another process shares when its circuit stays open for this many seconds.
fn open_elsewhere(test: &BreakerTest, seconds: u64) -> Option<OpenCircuit<Instant>> {
    Some(OpenCircuit { until: test.now + Duration::from_secs(seconds), reopened: 2 })
}

#[test]
fn it_opens_when_another_process_reports_failures_unless_its_own_calls_succeed() {
    for calls in ["", "FFF", "S"] {
        let mut test = BreakerTest::new(breaker_settings());
        test.calls(calls);
        let remote = open_elsewhere(&test, 40);
        test.breaker.merge(remote, test.now);
        let expected = if calls == "S" { CircuitState::Closed } else { CircuitState::Open };
        assert_eq!(test.circuit(), expected, "{calls}");
        if expected == CircuitState::Open {
            assert_eq!((test.open_for(), test.breaker.snapshot()), (40, remote));
            test.advance(40);
            test.call(FAILURE);
            assert_eq!(test.open_for(), 60, "it goes on where the other was");
        }
    }
}

#[test]
fn a_circuit_opened_by_others_is_probed_before_it_closes() {
    let mut test = BreakerTest::new(breaker_settings());
    test.advance(100);
    let remote = OpenCircuit { until: test.now - Duration::from_secs(5), reopened: 0 };
    test.breaker.merge(Some(remote), test.now);
    assert_eq!((test.circuit(), test.breaker.probes_left()), (CircuitState::HalfOpen, Some(2)));
}

#[test]
fn a_circuit_closed_by_others_becomes_half_open_immediately() {
    let mut test = BreakerTest::open();
    test.breaker.merge(None, test.now);
    assert_eq!((test.circuit(), test.breaker.probes_left()), (CircuitState::HalfOpen, Some(2)));
    test.call(FAILURE);
    assert_eq!(test.circuit(), CircuitState::Open);
}

#[test]
fn the_longer_open_time_applies_and_successful_probes_continue() {
    let mut test = BreakerTest::open();
    let (shorter, longer) = (open_elsewhere(&test, 5), open_elsewhere(&test, 50));
    test.breaker.merge(shorter, test.now);
    assert_eq!(test.open_for(), 10);
    test.breaker.merge(longer, test.now);
    assert_eq!(test.open_for(), 50);

    test.advance(50);
    test.call(CallResult::Success);
    test.breaker.merge(open_elsewhere(&test, 50), test.now);
    test.call(CallResult::Success);
    assert_eq!((test.circuit(), test.breaker.snapshot()), (CircuitState::Closed, None));
}

#[tokio::test(start_paused = true)]
async fn calls_leave_the_window_as_it_slides() {
    let start = Instant::now();
    let at = |seconds| start + Duration::from_secs(seconds);
    let mut window = CallWindow::new(Duration::from_secs(30), start);
    window.add(true, at(0));
    window.add(false, at(0));
    window.add(true, at(20));
    assert_eq!(window.totals(at(29)), (3, 2));
    assert_eq!(window.totals(at(30)), (1, 1));
    assert_eq!(window.totals(at(60)), (0, 0));
}

#[tokio::test(start_paused = true)]
async fn its_size_does_not_grow_with_calls() {
    let start = Instant::now();
    let mut window = CallWindow::new(Duration::from_secs(30), start);
    for ms in 0..100_000 {
        window.add(false, start + Duration::from_millis(ms));
    }
    assert!(window.slices.len() <= 10);
}
