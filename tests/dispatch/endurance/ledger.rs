//! The results of a test: what the service accepted, what arrived at the provider, what GetStatus reports, and which
//! status events were streamed.

use std::{
    collections::{BTreeMap, BTreeSet},
    fmt,
    time::Duration,
};

use futures_util::stream::{self, StreamExt};
use postrider_proto::v1::{EventKind, GetStatusResponse, OutcomeClass, Status, StatusEventKind};
use postrider_test_support::caller::history;
use tokio::time::{Instant, sleep};

use super::{fleet::TestBed, load::StoppedLoad};

/// The maximum time for the last message, once the disturbances are over.
const LONGEST: Duration = Duration::from_secs(60);
/// How long to wait for late outcomes.
const LONGEST_LATE: Duration = Duration::from_secs(10);

/// The results of all messages.
pub struct Ledger {
    messages: BTreeMap<String, Entry>,
    /// The messages that were never to be sent.
    unsent: Vec<GetStatusResponse>,
    /// The status events of each message.
    ends: BTreeMap<String, Vec<StatusEventKind>>,
    failed_calls: usize,
}

/// The results of one message.
struct Entry {
    arrived: usize,
    /// How many of these came from a process that was not killed.
    arrived_by_living: usize,
    told: GetStatusResponse,
}

/// The totals of a ledger.
#[derive(Debug)]
pub struct Sums {
    accepted: usize,
    failed_calls: usize,
    arrived: usize,
    duplicates: usize,
    reclaims: usize,
    max_reclaims: usize,
    other_unknown: usize,
    pub late_outcomes: usize,
    /// How many status events were SENT, FAILED and CANCELED.
    ends: [usize; 3],
}

impl Ledger {
    /// Waits until all messages are finished, and reads their statuses.
    pub async fn close(test_bed: &TestBed, load: StoppedLoad) -> Self {
        let StoppedLoad { accepted, unsent, follower } = load;
        settled(test_bed).await;
        let mut arrived: BTreeMap<String, (usize, usize)> = BTreeMap::new();
        for arrival in test_bed.provider.arrivals() {
            let counts = arrived.entry(arrival.message).or_default();
            counts.0 += 1;
            counts.1 += usize::from(!test_bed.was_killed(&arrival.by));
        }
        let ids: BTreeSet<String> = accepted.ids.iter().cloned().collect();
        assert_eq!(ids.len(), accepted.ids.len(), "two emails, one message");
        let unasked: Vec<&String> = arrived.keys().filter(|id| !ids.contains(*id)).collect();
        assert!(unasked.is_empty(), "sent, but never accepted from a caller: {unasked:?}");

        let entry = |id: String| {
            let (arrived, arrived_by_living) = arrived.get(&id).copied().unwrap_or_default();
            async move {
                // A late outcome may still come when the message is finished.
                let deadline = Instant::now() + LONGEST_LATE;
                let is_told =
                    |told: &GetStatusResponse| acceptances(told) >= arrived_by_living || Instant::now() > deadline;
                let told = test_bed.any_caller().wait(&id, is_told).await;
                (id, Entry { arrived, arrived_by_living, told })
            }
        };
        let messages = stream::iter(ids).map(entry).buffer_unordered(16).collect().await;
        let has_ended = |told: &GetStatusResponse| end_of(told).is_some();
        let status = |id: String| async move { test_bed.any_caller().wait(&id, has_ended).await };
        let unsent = stream::iter(unsent).map(status).buffer_unordered(16).collect().await;
        Self { messages, unsent, ends: follower.finish().await, failed_calls: accepted.failed_calls }
    }

    /// Checks every entry, and returns the totals.
    pub fn check(&self) -> Sums {
        let mut sums = Sums {
            accepted: self.messages.len(),
            failed_calls: self.failed_calls,
            arrived: 0,
            duplicates: 0,
            reclaims: 0,
            max_reclaims: 0,
            other_unknown: 0,
            late_outcomes: 0,
            ends: self.check_ends(),
        };
        for (id, entry) in &self.messages {
            entry.check().unwrap_or_else(|wrong| panic!("{id} {wrong}: {entry}"));
            let reclaims = entry.count(|kind, _| kind == EventKind::Takeover);
            sums.arrived += entry.arrived;
            sums.duplicates += entry.arrived - 1;
            sums.reclaims += reclaims;
            sums.max_reclaims = sums.max_reclaims.max(reclaims);
            sums.other_unknown +=
                entry.count(|kind, class| kind != EventKind::Takeover && class == OutcomeClass::OutcomeUnknown);
            sums.late_outcomes += entry.count(|kind, _| kind == EventKind::LateOutcome);
        }
        sums
    }

    /// Checks that each message has one status event for each time that it ended, and counts them.
    fn check_ends(&self) -> [usize; 3] {
        use StatusEventKind::{Canceled, Failed, Sent};
        for told in self.messages.values().map(|entry| &entry.told).chain(&self.unsent) {
            let ends = self.ends.get(&told.message_id).map_or(&[][..], Vec::as_slice);
            let retries = told.events.iter().filter(|event| event.kind() == EventKind::Retried);
            let expected: Vec<_> = retries.map(|_| Failed).chain(end_of(told)).collect();
            // The history does not say whether a message had failed by the time that a late outcome finished it.
            let first_acceptance = told.events.iter().find(|event| event.outcome() == OutcomeClass::Accepted);
            let may_have_failed = first_acceptance.is_some_and(|event| event.kind() == EventKind::LateOutcome);
            let is_right = ends == expected || (may_have_failed && ends == [Failed, Sent]);
            assert!(is_right, "{} has the status events {ends:?}: {:#?}", told.message_id, history(told));
        }
        assert_eq!(self.ends.len(), self.messages.len() + self.unsent.len(), "events of unknown messages");
        [Sent, Failed, Canceled].map(|kind| self.ends.values().flatten().filter(|end| **end == kind).count())
    }

    /// Whether the history of the message has an attempt with an unknown outcome.
    pub fn has_unknown(&self, id: &str) -> bool {
        self.messages.get(id).is_some_and(|entry| entry.unknown() > 0)
    }
}

impl Entry {
    fn check(&self) -> Result<(), &'static str> {
        let wrong = [
            (self.told.status() != Status::SuccessSent, "is not SUCCESS_SENT"),
            (self.arrived == 0, "is lost"),
            (self.arrived > 1 + self.unknown(), "arrived more often than its history accounts for"),
            (acceptances(&self.told) > self.arrived, "was accepted more often than it arrived"),
            (acceptances(&self.told) < self.arrived_by_living, "has an outcome that nobody wrote down"),
            (self.goes_on_after_acceptance(), "was sent again though it was known to be sent"),
        ];
        wrong.into_iter().find(|(is_so, _)| *is_so).map_or(Ok(()), |(_, what)| Err(what))
    }

    /// The number of attempts that were recorded with an unknown outcome.
    fn unknown(&self) -> usize {
        self.count(|_, class| class == OutcomeClass::OutcomeUnknown)
    }

    /// Whether another attempt was recorded after an accepted one.
    fn goes_on_after_acceptance(&self) -> bool {
        let events = self.told.events.iter();
        let mut rest = events.skip_while(|event| event.outcome() != OutcomeClass::Accepted).skip(1);
        rest.any(|event| event.kind() != EventKind::LateOutcome)
    }

    fn count(&self, is_one: impl Fn(EventKind, OutcomeClass) -> bool) -> usize {
        self.told.events.iter().filter(|event| is_one(event.kind(), event.outcome())).count()
    }
}

impl fmt::Display for Entry {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { arrived, arrived_by_living, told } = self;
        let status = told.status().as_str_name();
        write!(f, "{status}, arrived {arrived} times, {arrived_by_living} of them by a process that lives; ")?;
        write!(f, "{:#?}", history(told))
    }
}

impl fmt::Display for Sums {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} accepted ({} calls failed and were retried), ", self.accepted, self.failed_calls)?;
        write!(f, "{} arrived, {} duplicates, ", self.arrived, self.duplicates)?;
        write!(f, "{} reclaims (of one message at most {}), ", self.reclaims, self.max_reclaims)?;
        write!(f, "{} other unknown outcomes, {} late outcomes, ", self.other_unknown, self.late_outcomes)?;
        let [sent, failed, canceled] = self.ends;
        write!(f, "status events: {sent} SENT, {failed} FAILED, {canceled} CANCELED")
    }
}

/// How the message has ended, if it has.
fn end_of(told: &GetStatusResponse) -> Option<StatusEventKind> {
    match told.status() {
        Status::Unspecified | Status::NotYetSent | Status::InProcess | Status::RequiredResend => None,
        Status::SuccessSent => Some(StatusEventKind::Sent),
        Status::Expired => Some(StatusEventKind::Expired),
        Status::Canceled => Some(StatusEventKind::Canceled),
        Status::FailedNotRetryable | Status::FailedRetriesExhausted | Status::FailedOutcomeUnknown => {
            Some(StatusEventKind::Failed)
        }
    }
}

/// How many attempts were accepted, in time or late.
fn acceptances(told: &GetStatusResponse) -> usize {
    told.events.iter().filter(|event| event.outcome() == OutcomeClass::Accepted).count()
}

/// Waits until every message is finished, or has failed if it was never to be sent.
async fn settled(test_bed: &TestBed) {
    let deadline = Instant::now() + LONGEST;
    loop {
        let left = "select pending.id::text from postrider.pending join postrider.lane on lane.id = pending.lane
            where due_at is not null or priority <> 'BULK' order by pending.id";
        let left = test_bed.select(left).await;
        let Some(first) = left.first() else { return };
        if Instant::now() > deadline {
            let told = test_bed.any_caller().status(first).await;
            panic!("{} messages are left, the first is {told:#?}", left.len());
        }
        sleep(Duration::from_millis(50)).await;
    }
}
