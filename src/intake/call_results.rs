//! Counts the calls that send emails, and reports a problem if many of them fail through a fault of this process.
//!
//! Callers retry these calls, so a few failures, or a short burst of them, are not reported.

use std::{
    collections::VecDeque,
    sync::{
        Arc,
        atomic::{AtomicU64, Ordering::Relaxed},
    },
};

use parking_lot::Mutex;
use postrider_monitoring::problem::{Problem, ProblemCode, ProblemSource, Severity};
use time::{Duration, OffsetDateTime};

/// How far back calls are counted. A problem is reported if the failures in this window meet all three limits below.
const WINDOW: Duration = Duration::minutes(2);
/// More than this percentage of the calls must have failed.
const FAILURE_PERCENT: u64 = 5;
/// At least this many calls must have failed.
const MIN_FAILURES: u64 = 3;
/// The first and the last failure must be at least this far apart.
const MIN_FAILURE_SPAN: Duration = Duration::seconds(30);

const NEXT_STEP: &str = "Look for `an email was refused` in the log. Usually the database is slow, or callers send \
                         faster than it can store.";

/// Counts the answered and the failed calls to one process, by gRPC, HTTP and SMTP. Clones share the counts.
#[derive(Clone, Default)]
pub struct CallResults(Arc<Counts>);

/// A guard for a call in progress. If it is dropped unanswered, the call counts as failed, because a caller usually
/// cancels a call only when its deadline has passed.
pub struct OpenCall {
    results: CallResults,
    is_answered: bool,
}

#[derive(Default)]
struct Counts {
    /// The calls since the last sample.
    answered: AtomicU64,
    failed: AtomicU64,
    window: Mutex<SampleWindow>,
}

#[derive(Default)]
struct SampleWindow {
    /// At most one sample per second, oldest first.
    samples: VecDeque<Sample>,
    /// When the present problem began.
    since: Option<OffsetDateTime>,
}

struct Sample {
    at: OffsetDateTime,
    answered: u64,
    failed: u64,
}

impl CallResults {
    /// Counts a call that was accepted, or refused through a fault of its caller.
    pub fn count_answered(&self) {
        self.0.answered.fetch_add(1, Relaxed);
    }

    /// Counts a call that failed through a fault of the server.
    pub fn count_failed(&self) {
        self.0.failed.fetch_add(1, Relaxed);
    }

    /// Starts a call. It is counted when the returned guard is dropped.
    pub fn begin(&self) -> OpenCall {
        OpenCall { results: self.clone(), is_answered: false }
    }

    /// Forgets the calls so far, because another problem explains their failures.
    pub fn clear(&self) {
        self.0.answered.store(0, Relaxed);
        self.0.failed.store(0, Relaxed);
        *self.0.window.lock() = SampleWindow::default();
    }
}

impl OpenCall {
    /// Counts the call as [answered](CallResults::count_answered).
    pub fn set_answered(mut self) {
        self.is_answered = true;
    }
}

impl Drop for OpenCall {
    fn drop(&mut self) {
        if self.is_answered { self.results.count_answered() } else { self.results.count_failed() }
    }
}

impl ProblemSource for CallResults {
    fn problems(&self, now: OffsetDateTime) -> Vec<Problem> {
        let Counts { answered, failed, window } = &*self.0;
        let mut window = window.lock();
        window.add(Sample { at: now, answered: answered.swap(0, Relaxed), failed: failed.swap(0, Relaxed) });
        let problem = window.problem();
        window.since = problem.as_ref().and_then(|problem| problem.since);
        problem.into_iter().collect()
    }
}

impl SampleWindow {
    fn add(&mut self, sample: Sample) {
        self.samples.retain(|old| sample.at - old.at < WINDOW);
        if let Some(last) = self.samples.back_mut()
            && sample.at - last.at < Duration::SECOND
        {
            last.answered += sample.answered;
            last.failed += sample.failed;
        } else {
            self.samples.push_back(sample);
        }
    }

    fn problem(&self) -> Option<Problem> {
        let first_failure = self.samples.iter().find(|sample| sample.failed > 0)?.at;
        let last_failure = self.samples.iter().rfind(|sample| sample.failed > 0)?.at;
        let failed: u64 = self.samples.iter().map(|sample| sample.failed).sum();
        let answered: u64 = self.samples.iter().map(|sample| sample.answered).sum();
        let total = failed + answered;

        let is_large_share = failed * 100 > total * FAILURE_PERCENT;
        if failed < MIN_FAILURES || !is_large_share || last_failure - first_failure < MIN_FAILURE_SPAN {
            return None;
        }

        let summary = "Many calls from applications to Postrider fail";
        let minutes = WINDOW.whole_minutes();
        Some(Problem {
            since: self.since.or(Some(first_failure)),
            detail: format!(
                "{failed} of {total} calls to one process failed or timed out in {minutes} minutes. Their emails may \
                 never be sent unless the applications retry."
            ),
            ..Problem::new(ProblemCode::CallsFailing, Severity::Critical, summary, NEXT_STEP)
        })
    }
}

#[cfg(test)]
mod tests {
    use time::macros::datetime;

    use super::*;

    fn at(second: i64) -> OffsetDateTime {
        datetime!(2026-12-01 12:00 UTC) + Duration::seconds(second)
    }

    /// How many calls are answered in a second, and how many fail.
    type Traffic = fn(i64) -> (u64, u64);

    /// Simulates ten minutes of traffic. Returns the first and the last second in which a problem is reported.
    fn problem_seconds(traffic: Traffic) -> Option<(i64, i64)> {
        let (results, mut seconds) = (CallResults::default(), Vec::new());
        for second in 0..600 {
            let (answered, failed) = traffic(second);
            (0..answered).for_each(|_| results.begin().set_answered());
            (0..failed).for_each(|_| drop(results.begin()));
            if let Some(problem) = results.problems(at(second)).first() {
                assert_eq!(problem.since, Some(at(0)));
                seconds.push(second);
            }
        }
        seconds.first().copied().zip(seconds.last().copied())
    }

    #[test]
    fn calls_must_fail_often_and_for_a_while() {
        let cases: [(&str, Traffic, _); 6] = [
            ("one in twenty", |_| (19, 1), None),
            ("one in ten", |_| (9, 1), Some((30, 599))),
            ("a short burst", |second| (1, if second < 20 { 100 } else { 0 }), None),
            ("two on a quiet day", |second| (0, u64::from(second == 0 || second == 60)), None),
            ("all of a few", |second| (0, u64::from(second % 20 == 0)), Some((40, 599))),
            ("all for a minute", |second| if second < 60 { (0, 5) } else { (5, 0) }, Some((30, 148))),
        ];
        for (name, traffic, expected) in cases {
            assert_eq!(problem_seconds(traffic), expected, "{name}");
        }
    }

    #[test]
    fn failures_that_were_cleared_do_not_count() {
        let results = CallResults::default();
        for second in [0, 20, 40] {
            results.count_failed();
            assert_eq!(results.problems(at(second)).len(), usize::from(second == 40));
        }
        results.clear();
        assert_eq!(results.problems(at(41)), []);
    }
}
