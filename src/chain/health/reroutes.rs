//! Counts how many of its recent emails a provider refuses or defers and a backup then takes: its *reroutes*.
//!
//! The figure only informs the operator, and decides nothing about any email. It counts first attempts, because the
//! retries of a few dead domains come together, and would look like an outage. Each process counts for itself.

use postrider_email::{delivery::ProviderName, message::MessageId};
use postrider_monitoring::{
    problem::{Problem, ProblemCode, ProblemSubject, Severity},
    wording,
};
use time::{Duration, OffsetDateTime};

/// The recent first attempts are those of the current and the previous period. A period lasts until it has reached
/// both this age and this number. So a mailing counts as a whole, and a quiet site still has enough to judge by.
const MIN_PERIOD: Duration = Duration::minutes(5);
const MIN_PERIOD_ATTEMPTS: u64 = 20;

/// A share is large from this number and this percentage on. A few wrong addresses stay below them.
const MIN_REROUTES: u64 = 8;
const MIN_PERCENT: u64 = 25;

/// The share of a provider that gets no further email is reported for this long after the last reroute.
const MAX_AGE: Duration = Duration::DAY;

#[derive(Default)]
pub(super) struct Reroutes {
    previous: Counts,
    current: Counts,
    /// When the current period began.
    started_at: Option<OffsetDateTime>,
    /// The last email that was rerouted, and when.
    last: Option<(MessageId, OffsetDateTime)>,
    /// The reroutes since the provider last accepted an email at its first attempt.
    since_acceptance: u64,
}

/// What became of an email after its first attempt at a provider.
#[derive(Clone, Copy)]
pub(crate) enum FirstAttempt {
    Accepted,
    Rerouted(MessageId),
    Other,
}

#[derive(Default)]
struct Counts {
    first_attempts: u64,
    reroutes: u64,
}

impl Reroutes {
    pub(super) fn count(&mut self, attempt: FirstAttempt, now: OffsetDateTime) {
        let started_at = *self.started_at.get_or_insert(now);
        if self.current.first_attempts >= MIN_PERIOD_ATTEMPTS && now - started_at >= MIN_PERIOD {
            self.previous = std::mem::take(&mut self.current);
            self.started_at = Some(now);
        }
        self.current.first_attempts += 1;
        match attempt {
            FirstAttempt::Accepted => self.since_acceptance = 0,
            FirstAttempt::Rerouted(message) => {
                self.current.reroutes += 1;
                self.since_acceptance += 1;
                self.last = Some((message, now));
            }
            FirstAttempt::Other => {}
        }
    }

    /// Whether the share is large, and the provider has accepted nothing between the last several reroutes.
    pub(super) fn are_all(&self, now: OffsetDateTime) -> bool {
        self.since_acceptance >= MIN_REROUTES && self.large_share(now).is_some()
    }

    /// The recent counts, if the share of reroutes is large.
    fn large_share(&self, now: OffsetDateTime) -> Option<Counts> {
        let (_, last_at) = self.last?;
        let first_attempts = self.previous.first_attempts + self.current.first_attempts;
        let reroutes = self.previous.reroutes + self.current.reroutes;
        let is_large = reroutes >= MIN_REROUTES && reroutes * 100 >= first_attempts * MIN_PERCENT;
        (is_large && now - last_at < MAX_AGE).then_some(Counts { first_attempts, reroutes })
    }

    /// The reply is left out, since it may be erased. The list of problems adds it from the history of the example.
    pub(super) fn problem(&self, name: &ProviderName, now: OffsetDateTime) -> Option<Problem> {
        let counts = self.large_share(now)?;
        let summary = format!("Provider {name} refuses or defers many emails");
        let reroutes = wording::number(counts.reroutes);
        let first_attempts = wording::number(counts.first_attempts);
        let next_step = format!(
            "Correct what its reply names, at the provider or in the addresses. `postrider providers set {name} on` \
             then ends the warning."
        );
        Some(Problem {
            subject: ProblemSubject::provider(name.as_str()),
            detail: format!("A backup has sent {reroutes} of its last {first_attempts} emails instead."),
            example: self.last.map(|(message, _)| message),
            ..Problem::new(ProblemCode::ManyAttemptsFailed, Severity::Warning, summary, next_step)
        })
    }
}

#[cfg(test)]
mod tests {
    use time::macros::datetime;

    use super::*;

    const START: OffsetDateTime = datetime!(2026-12-01 12:00 UTC);

    /// Counts a first attempt for each letter, `t` for a reroute. Each part has the seconds between its attempts.
    fn count(parts: &[(&str, i64)]) -> (Reroutes, OffsetDateTime) {
        let mut reroutes = Reroutes::default();
        let mut now = START;
        for (letters, seconds) in parts {
            for letter in letters.chars() {
                now += Duration::seconds(*seconds);
                let rerouted = FirstAttempt::Rerouted(MessageId::new_at(now));
                reroutes.count(if letter == 't' { rerouted } else { FirstAttempt::Accepted }, now);
            }
        }
        (reroutes, now)
    }

    #[test]
    fn a_share_is_large_if_many_recent_emails_are_rerouted() {
        let mailing = "a".repeat(188) + &"t".repeat(12);
        let orders = "at".repeat(8);
        let twenty = |letter: &str| letter.repeat(20);
        for (parts, expected) in [
            (&[("ttttttt", 1)][..], None),
            (&[("tttttttt", 86_000)], Some((8, 8))),
            (&[(&orders, 10)], Some((8, 16))),
            (&[(&mailing, 0)], None),
            (&[(&mailing, 0), ("tat", 3_600)], None),
            (&[(&twenty("a"), 60), ("tttttttt", 60)], Some((8, 28))),
            (&[(&twenty("a"), 60), (&twenty("t"), 60), ("t", 60)], Some((21, 21))),
            (&[(&twenty("t"), 60), (&twenty("a"), 60), ("a", 60)], None),
        ] {
            let (reroutes, now) = count(parts);
            let share = reroutes.large_share(now).map(|share| (share.reroutes, share.first_attempts));
            assert_eq!(share, expected, "{parts:?}");
        }
    }

    #[test]
    fn a_relay_that_stops_accepting_refuses_all_and_one_at_the_end_of_a_mailing_does_not() {
        for (letters, expected) in [("a".repeat(20), true), ("a".repeat(200), false)] {
            let (reroutes, now) = count(&[(&letters, 0), ("tttttttt", 0)]);
            assert_eq!(reroutes.are_all(now), expected);
        }
        let (reroutes, now) = count(&[(&"at".repeat(20), 1)]);
        assert!(!reroutes.are_all(now));
    }

    #[test]
    fn a_share_ends_without_further_emails() {
        let (reroutes, now) = count(&[("tttttttt", 1)]);
        assert!(reroutes.large_share(now + Duration::hours(23)).is_some());
        assert!(reroutes.large_share(now + Duration::hours(24)).is_none());
    }
}
