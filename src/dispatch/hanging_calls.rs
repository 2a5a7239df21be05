//! Shows operators a problem while a provider leaves a call unanswered.
//!
//! It reads this process's running calls, because the database cannot tell. Statistics count only calls that have
//! ended, and a message's row still names the previous provider while the message queues for the next.

use std::{collections::BTreeMap, ops::Range};

use parking_lot::Mutex;
use postrider_email::delivery::{OutcomeClass, ProviderName, Round};
use postrider_monitoring::problem::{Problem, ProblemSource};
use time::{Duration, OffsetDateTime};

use super::leases::Leases;

/// A provider is slow if a call to it has been running for longer than this, not counting its upload.
const LONG_CALL: Duration = Duration::seconds(30);

pub(crate) struct HangingCalls {
    leases: Leases,
    /// For each provider, the time of the last call that it accepted.
    accepted: Mutex<BTreeMap<ProviderName, Range<OffsetDateTime>>>,
}

impl HangingCalls {
    pub(crate) fn new(leases: Leases) -> Self {
        Self { leases, accepted: Mutex::default() }
    }

    pub(crate) fn record(&self, round: &Round) {
        for attempt in round.attempts.iter().filter(|attempt| attempt.has_class(OutcomeClass::Accepted)) {
            let Some(provider) = attempt.provider.clone() else { continue };
            self.accepted.lock().insert(provider, attempt.started_at..attempt.started_at + attempt.duration);
        }
    }

    /// Whether a long call suggests that its provider takes no email. It does not if a later call was accepted, or if
    /// the provider has just needed about as long for another.
    fn is_stalled(&self, provider: &ProviderName, since: OffsetDateTime, now: OffsetDateTime) -> bool {
        let accepted = self.accepted.lock().get(provider).cloned();
        accepted.is_none_or(|last| last.start < since && now - since > (last.end - last.start) * 2)
    }
}

impl ProblemSource for HangingCalls {
    fn problems(&self, now: OffsetDateTime) -> Vec<Problem> {
        let detail = format!("A call has had no answer for more than {} s.", LONG_CALL.whole_seconds());
        let calls = self.leases.calls().into_iter();
        let hanging = calls.filter(|(_, since, progress)| now - *since - progress.upload_time() > LONG_CALL);
        let problems = hanging.map(|(provider, since, _)| Problem {
            stalled_calls: self.is_stalled(&provider, since, now).into(),
            ..Problem::slow_provider(provider.as_str(), since, detail.clone())
        });
        problems.collect()
    }
}
