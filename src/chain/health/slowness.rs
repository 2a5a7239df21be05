//! Remembers that a provider accepts emails, but is *slow*: it takes long to answer, or says that it may deliver late, as
//! Postmark does. One call for a code that was cut shows it too. Awaited emails then prefer a backup.
//!
//! That is no failure, so each process keeps it to itself. An email that is accepted as usual ends it.

use std::time::Duration;

use postrider_email::delivery::{HealthCause, Outcome, ProviderName};
use postrider_monitoring::problem::Problem;
use postrider_shared_health::MAX_AVOIDANCE;
use time::OffsetDateTime;

/// A provider is slow after two answers in a row that took longer than this, not counting their uploads.
const SLOW_ANSWER: Duration = Duration::from_secs(8);

/// The symptom after a cut, which does not show whether the provider accepts emails.
const LEFT_CODE_UNANSWERED: &str = "has not answered a code in time";

/// The problem of a provider that gets no further email ends after this time.
const MAX_AGE: Duration = Duration::from_hours(1);

#[derive(Default)]
pub(super) struct Slowness {
    /// Whether it was slow in the last call that it accepted or that was cut, however long ago that was.
    was_last_call_slow: bool,
    run: Option<Run>,
}

/// The time for which a provider has been slow.
#[derive(Clone, Copy)]
struct Run {
    first_at: OffsetDateTime,
    /// When its latest call began.
    last_at: OffsetDateTime,
    /// What it does, for people.
    symptom: &'static str,
}

impl Slowness {
    /// Any call finds out whether it is still slow, so no awaited email need do so meanwhile.
    pub(super) fn record_call(&mut self, now: OffsetDateTime) {
        self.run = self.run.filter(|run| now - run.last_at < MAX_AGE).map(|run| Run { last_at: now, ..run });
    }

    pub(super) fn record_acceptance(&mut self, outcome: &Outcome, duration: Duration, started_at: OffsetDateTime) {
        let is_slow = duration > SLOW_ANSWER;
        let announces_delay = outcome.cause == Some(HealthCause::DELAY_ANNOUNCED);
        let symptom = if announces_delay { "announces delays" } else { "answers slowly" };
        let run = self.run_with_call(started_at, symptom);
        self.run = (announces_delay || (is_slow && self.was_last_call_slow)).then_some(run);
        self.was_last_call_slow = is_slow;
    }

    /// One cut is enough, since each further one could be a duplicate.
    pub(super) fn record_cut(&mut self, started_at: OffsetDateTime) {
        self.run = Some(self.run_with_call(started_at, LEFT_CODE_UNANSWERED));
        self.was_last_call_slow = true;
    }

    pub(super) fn was_last_call_slow(&self) -> bool {
        self.was_last_call_slow
    }

    /// What it does, if awaited emails are to avoid it. After a while without calls, one of them probes it.
    pub(super) fn symptom(&self, now: OffsetDateTime) -> Option<&'static str> {
        self.run.filter(|run| now < run.last_at + MAX_AVOIDANCE).map(|run| run.symptom)
    }

    pub(super) fn problem(&self, name: &ProviderName, now: OffsetDateTime) -> Option<Problem> {
        let Run { first_at, symptom, .. } = self.run.filter(|run| now - run.last_at < MAX_AGE)?;
        let opening = if symptom == LEFT_CODE_UNANSWERED { "It" } else { "It accepts emails, but" };
        let detail = format!("{opening} {symptom}. Codes and resets prefer a backup that is known to work.");
        Some(Problem::slow_provider(name.as_str(), first_at, detail))
    }

    fn run_with_call(&self, started_at: OffsetDateTime, symptom: &'static str) -> Run {
        let run = self.run.unwrap_or(Run { first_at: started_at, last_at: started_at, symptom });
        Run { last_at: run.last_at.max(started_at), symptom, ..run }
    }
}

#[cfg(test)]
mod tests {
    use postrider_email::delivery::ProviderSignal;

    use super::*;

    const START: OffsetDateTime = OffsetDateTime::UNIX_EPOCH;

    fn after(answers: &[(u64, Option<HealthCause>)]) -> Slowness {
        let mut slowness = Slowness::default();
        for (seconds, cause) in answers.iter().cloned() {
            let outcome =
                Outcome { verdicts: Vec::new(), provider_message_id: None, signal: ProviderSignal::Healthy, cause };
            slowness.record_acceptance(&outcome, Duration::from_secs(seconds), START);
        }
        slowness
    }

    #[test]
    fn two_slow_answers_in_a_row_or_an_announced_delay_count_until_a_usual_answer() {
        let announced = || (0, Some(HealthCause::DELAY_ANNOUNCED));
        for (answers, expected) in [
            (&[(12, None)][..], None),
            (&[(12, None), (9, None)], Some("answers slowly")),
            (&[(12, None), (1, None), (12, None)], None),
            (&[(8, None), (8, None), (8, None)], None),
            (&[(12, None), (12, None), (6, None)], None),
            (&[announced()], Some("announces delays")),
            (&[announced(), (0, None)], None),
        ] {
            assert_eq!(after(answers).symptom(START), expected, "{answers:?}");
        }
    }

    #[test]
    fn one_cut_counts_until_a_usual_answer() {
        let accepted =
            Outcome { verdicts: Vec::new(), provider_message_id: None, signal: ProviderSignal::Healthy, cause: None };
        let mut slowness = Slowness::default();
        slowness.record_cut(START);
        assert_eq!(slowness.symptom(START), Some(LEFT_CODE_UNANSWERED));

        let next_day = START + Duration::from_hours(24);
        slowness.record_call(next_day);
        assert!(slowness.symptom(next_day).is_none() && slowness.was_last_call_slow());
        slowness.record_acceptance(&accepted, Duration::from_secs(12), next_day);
        assert_eq!(slowness.symptom(next_day), Some("answers slowly"));
        slowness.record_acceptance(&accepted, Duration::from_secs(1), next_day);
        assert!(slowness.symptom(next_day).is_none() && !slowness.was_last_call_slow());
    }

    #[test]
    fn one_call_probes_a_slow_provider_that_has_had_none_for_a_while() {
        let mut slowness = after(&[(12, None), (12, None)]);
        let due = START + MAX_AVOIDANCE;
        assert!(slowness.symptom(due - Duration::from_secs(1)).is_some() && slowness.symptom(due).is_none());
        slowness.record_call(due);
        assert!(slowness.symptom(due).is_some());

        let name = ProviderName::new("main");
        assert!(slowness.problem(&name, due + MAX_AVOIDANCE).is_some());
        assert!(slowness.problem(&name, due + MAX_AGE).is_none());
    }
}
