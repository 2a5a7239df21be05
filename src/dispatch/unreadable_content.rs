//! Reports messages that are postponed because their bodies cannot be read from the content store.

use std::{collections::HashMap, sync::Arc, time::Duration};

use parking_lot::Mutex;
use postrider_email::message::MessageId;
use postrider_monitoring::problem::{Problem, ProblemCode, ProblemSource, Severity};
use postrider_store::ContentFault;
use time::OffsetDateTime;

use super::content_wait::Postponement;

/// How long a message still counts as waiting after its next retry is due. A read may take that long to fail again.
const GRACE_PERIOD: Duration = Duration::from_secs(30);

/// With this many waiting messages, the problem is critical even if the bodies of other messages can be read.
const CRITICAL_MESSAGE_COUNT: usize = 10;

const NEXT_STEP: &str = "If the store is down, repair it: the emails then go out. If it works, give every process \
                         the same `content_store` settings, or restore the object. \
                         `postrider check-config --connect` tests the store.";

/// The messages that this process has postponed lately. Clones share them.
#[derive(Clone, Default)]
pub(crate) struct UnreadableContent(Arc<Mutex<Option<WaitingMessages>>>);

struct WaitingMessages {
    since: OffsetDateTime,
    /// For each message, the time until which it counts as waiting. At most [`CRITICAL_MESSAGE_COUNT`] entries are
    /// kept: the ones with the latest times.
    messages: HashMap<MessageId, OffsetDateTime>,
    /// The most recently postponed message, with its error.
    last: (MessageId, String),
    /// Whether that message was not read because all reads are suspended.
    is_suspended: bool,
}

impl UnreadableContent {
    pub(crate) fn record(&self, id: MessageId, postponement: Postponement, error: String, now: OffsetDateTime) {
        let is_suspended = postponement.fault == ContentFault::StoreUnavailable;
        // While reads are suspended, a probe tries one of the messages every second.
        let next_try = if is_suspended { now } else { now + postponement.delay };
        let mut waiting = self.0.lock();
        let (since, mut messages) = match waiting.take() {
            Some(previous) => (previous.since, previous.messages),
            None => (now, HashMap::new()),
        };
        messages.insert(id, next_try + GRACE_PERIOD);
        if messages.len() > CRITICAL_MESSAGE_COUNT
            && let Some((&first_to_end, _)) = messages.iter().min_by_key(|(_, until)| **until)
        {
            messages.remove(&first_to_end);
        }
        *waiting = Some(WaitingMessages { since, messages, last: (id, error), is_suspended });
    }
}

impl ProblemSource for UnreadableContent {
    fn problems(&self, now: OffsetDateTime) -> Vec<Problem> {
        let mut waiting = self.0.lock();
        if let Some(waiting) = waiting.as_mut() {
            waiting.messages.retain(|_, until| *until > now);
        }
        waiting.take_if(|waiting| waiting.messages.is_empty());
        waiting.iter().map(WaitingMessages::problem).collect()
    }
}

impl WaitingMessages {
    /// The problem has the same code and subject as the one that the content store reports. Operators then see one
    /// entry for one cause, and not two.
    fn problem(&self) -> Problem {
        let is_critical = self.is_suspended || self.messages.len() >= CRITICAL_MESSAGE_COUNT;
        let severity = if is_critical { Severity::Critical } else { Severity::Warning };
        let summary = "Emails wait because their bodies cannot be read from the content store";
        let (id, error) = &self.last;
        Problem {
            since: Some(self.since),
            detail: format!("The last error: {error}."),
            example: Some(*id),
            ..Problem::new(ProblemCode::ContentStoreFailing, severity, summary, NEXT_STEP)
        }
    }
}

#[cfg(test)]
mod tests {
    use time::macros::datetime;

    use super::*;

    const MINUTE: Duration = Duration::from_secs(60);
    const MISSING: Postponement = Postponement { fault: ContentFault::Missing, delay: MINUTE };

    fn at(second: u64) -> OffsetDateTime {
        datetime!(2026-12-01 12:00 UTC) + Duration::from_secs(second)
    }

    fn severity(unreadable: &UnreadableContent, second: u64) -> Option<Severity> {
        unreadable.problems(at(second)).first().map(|problem| problem.severity)
    }

    #[test]
    fn one_missing_body_is_a_warning_for_as_long_as_it_is_tried() {
        let (unreadable, id) = (UnreadableContent::default(), MessageId::new_at(at(0)));
        for minute in 0..20 {
            unreadable.record(id, MISSING, "missing".to_owned(), at(minute * 60));
            let problems = unreadable.problems(at(minute * 60 + 61));
            assert_eq!((problems[0].severity, problems[0].since), (Severity::Warning, Some(at(0))));
        }
        assert_eq!(severity(&unreadable, 21 * 60), None);
    }

    #[test]
    fn many_missing_bodies_are_critical_and_take_bounded_memory() {
        let unreadable = UnreadableContent::default();
        for second in 0..50 {
            unreadable.record(MessageId::new_at(at(second)), MISSING, "missing".to_owned(), at(second));
        }
        assert_eq!(unreadable.0.lock().as_ref().unwrap().messages.len(), CRITICAL_MESSAGE_COUNT);
        assert_eq!(severity(&unreadable, 120), Some(Severity::Critical));
    }

    #[test]
    fn suspended_reads_are_critical_until_the_probes_stop_failing() {
        let unreadable = UnreadableContent::default();
        unreadable.record(MessageId::new_at(at(0)), Postponement::after_read(None, MINUTE), "down".to_owned(), at(0));
        assert_eq!([29, 30].map(|second| severity(&unreadable, second)), [Some(Severity::Critical), None]);
    }
}
