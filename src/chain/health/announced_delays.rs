//! Remembers that a provider accepts emails but says that it may deliver them late, as Postmark does.
//!
//! That is no failure, so each process keeps it to itself. An email that is accepted as usual ends it.

use postrider_email::delivery::{HealthCause, Outcome, ProviderName};
use postrider_monitoring::problem::Problem;
use postrider_shared_health::MAX_AVOIDANCE;
use time::{Duration, OffsetDateTime};

/// The problem of a provider that gets no further email ends after this time.
const MAX_AGE: Duration = Duration::HOUR;

/// The current run of one provider's answers that announce a delay.
#[derive(Default)]
pub(super) struct AnnouncedDelays(Option<Run>);

#[derive(Clone, Copy)]
struct Run {
    first_at: OffsetDateTime,
    last_at: OffsetDateTime,
}

impl AnnouncedDelays {
    pub(super) fn record(&mut self, outcome: &Outcome, now: OffsetDateTime) {
        if outcome.cause == Some(HealthCause::DELAY_ANNOUNCED) {
            let first_at = self.0.filter(|run| now - run.last_at < MAX_AGE).map_or(now, |run| run.first_at);
            self.0 = Some(Run { first_at, last_at: now });
        } else if outcome.is_acceptance() {
            self.0 = None;
        }
    }

    /// Whether the last answer is recent enough for urgent emails to act on it.
    pub(super) fn are_recent(&self, now: OffsetDateTime) -> bool {
        self.0.is_some_and(|run| now < run.last_at + MAX_AVOIDANCE)
    }

    pub(super) fn problem(&self, name: &ProviderName, now: OffsetDateTime) -> Option<Problem> {
        let run = self.0.filter(|run| now - run.last_at < MAX_AGE)?;
        let detail = "It accepts emails, but answers that their delivery may be delayed. Sending may be paused in your \
            account. Urgent emails prefer a backup that is known to work.";
        Some(Problem {
            summary: format!("Provider {name} announces delays"),
            ..Problem::slow_provider(name.as_str(), run.first_at, detail.to_owned())
        })
    }
}

#[cfg(test)]
mod tests {
    use postrider_email::delivery::ProviderSignal;

    use super::*;

    #[test]
    fn an_announced_delay_ends_without_further_emails() {
        let cause = Some(HealthCause::DELAY_ANNOUNCED);
        let outcome =
            Outcome { verdicts: Vec::new(), provider_message_id: None, signal: ProviderSignal::Healthy, cause };
        let mut delays = AnnouncedDelays::default();
        let start = OffsetDateTime::UNIX_EPOCH;
        delays.record(&outcome, start);
        assert!(delays.are_recent(start + MAX_AVOIDANCE - Duration::SECOND));
        assert!(!delays.are_recent(start + MAX_AVOIDANCE));

        let name = ProviderName::new("main");
        assert!(delays.problem(&name, start + MAX_AVOIDANCE).is_some());
        assert!(delays.problem(&name, start + MAX_AGE).is_none());
    }
}
