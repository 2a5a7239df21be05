//! Restores an earlier outbox at a random time, and checks what becomes of all that was waiting in it.
//!
//! The promises about time do not apply, since a held email waits for the operator.

use std::time::Duration;

use postrider_email::{
    delivery::{EmailResult, Status},
    message::UnknownOutcome,
};
use rand::RngExt;

use super::{
    assert_generated,
    history::{Action, Generator, HOUR, History, MINUTE, Restore, Review, SECOND},
    promises::{Case, Finding, Report, require},
    seeds,
    world::{self, Held},
};

const MIN_ASSERTIONS: &[(&str, usize)] = &[
    ("HOLD causes no duplicate", 25),
    ("its results are true", 160),
    ("it is not sent while it is held", 160),
    ("a released email is sent", 20),
    ("it is not sent after a report of the original's call", 1),
    ("an email that was confirmed is sent", 25),
];

/// A history in production, with `HOLD` and reports more often. The backup is made shortly after an email has arrived.
fn generate(seed: u64) -> History {
    let mut history = History::generate_in_production(seed);
    let mut generator = Generator::new(seed ^ 0xbac0);
    if generator.0.random_bool(0.5) {
        generator.add_holds(&mut history);
        generator.add_reports(&mut history);
    }
    let [backup_after, restore_after, review_after] =
        [[SECOND / 10, 5 * SECOND, MINUTE], [20 * SECOND, 5 * MINUTE, HOUR], [SECOND, 30 * SECOND, 5 * MINUTE]].map(
            |longest| {
                let longest = generator.pick(&longest);
                generator.time(Duration::from_millis(1)..longest)
            },
        );
    let review = generator.pick(&[Review::Release, Review::Release, Review::Cancel, Review::ByLogs, Review::ByLogs]);
    let index = generator.0.random_range(0..history.emails.len());
    history.emails[index].restore = Some(Restore { backup_after, restore_after, review_after, review });
    history
}

fn check(history: &History, seed: u64) -> Report {
    let run = world::run(history, seed);
    let mut report = Report::default();
    for (index, held) in &run.held {
        let case = Case::new(*index, history, &run);
        let checks = [
            ("HOLD causes no duplicate", case.is_held_from_duplicates()),
            ("its results are true", case.has_true_results()),
            ("it is not sent after its end", case.is_not_sent_after_its_end()),
            ("it is not sent while it is held", case.waits_for_release(held)),
            ("a released email is sent", case.is_sent_after_release(held)),
            ("it is not sent after a report of the original's call", case.is_ended_by_report(held)),
            ("an email that was confirmed is sent", case.is_settled_by_logs(held)),
        ];
        for (promise, finding) in checks {
            report.add(promise, &format!("email {index}"), finding);
        }
    }
    report
}

impl Case<'_> {
    fn waits_for_release(&self, held: &Held) -> Finding {
        // An operator can retry a held email only after it has failed.
        if self.has_had(Action::Retry) {
            return None;
        }
        let during = held.since..held.released_at.unwrap_or(Duration::MAX);
        let early = self.calls.iter().find(|call| during.contains(&call.start));
        require(early.is_none(), || format!("{early:?}"))
    }

    /// It does not fail for the unknown outcome that the operator has accepted. Unless something else ends it, it gets
    /// a call or still waits for a provider.
    fn is_sent_after_release(&self, held: &Held) -> Finding {
        let released_at = held.released_at?;
        let (status, at) = self.fate.end?;
        let has_expired = self.email.valid_for.is_some_and(|time| self.email.at + time <= at);
        let is_interrupted = self.fate.interruptions.iter().any(|one| released_at < one.lease_end);
        // HOLD still applies to a reply that was lost before the backup.
        if has_expired || is_interrupted || held.has_lost_reply || self.fate.acted_at.is_some() {
            return None;
        }
        let has_call = self.calls.iter().any(|call| released_at <= call.start);
        // Under RESEND, that status means that no provider is left.
        let is_stopped = status == Status::FailedOutcomeUnknown && self.email.policy == UnknownOutcome::Hold;
        require(has_call || !is_stopped, || format!("it ended as {status:?} without a call"))
    }

    /// A call that only the original database knew of is reported while the email is held.
    fn is_ended_by_report(&self, held: &Held) -> Finding {
        let reported = Vec::from_iter((0..3).filter(|one| held.reported[*one]));
        reported.first()?;
        let mut later = self.calls.iter().filter(|call| held.since < call.start);
        let needless = later.find(|call| reported.iter().any(|one| call.reached[*one]));
        let is_shown = reported.iter().all(|one| self.fate.results[*one] == EmailResult::Delivered);
        require(needless.is_none() && is_shown, || format!("{needless:?}, {:?}", self.fate.results))
    }

    /// An operator who has found it in a provider's log has ended the unknown outcome.
    fn is_settled_by_logs(&self, held: &Held) -> Finding {
        let restore = self.history.emails.iter().find_map(|email| email.restore)?;
        let (status, at) = self.fate.end?;
        let is_reviewed = restore.review == Review::ByLogs && held.since + restore.review_after <= at;
        let was_sent = self.calls.iter().any(|call| call.delivers && call.start < held.since);
        if !is_reviewed || !was_sent || self.email.recipients().count() > 1 {
            return None;
        }
        let is_sent = matches!(self.fate.results[..], [EmailResult::Sent | EmailResult::Delivered]);
        require(status == Status::SuccessSent && is_sent, || format!("{status:?}, {:?}", self.fate.results))
    }
}

#[test]
fn a_sample_of_histories_with_a_restore_keeps_every_promise() {
    for seed in 0..4 {
        assert_eq!(check(&generate(seed), seed).breaches, [""; 0], "seed {seed}");
    }
}

#[test]
#[ignore = "slow"]
fn generated_histories_with_a_restore_keep_every_promise() {
    assert_generated(seeds(20), generate, MIN_ASSERTIONS, check);
}
