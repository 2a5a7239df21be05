//! The ledger records which problems were seen, and which were reported on each channel (email or chat webhook). It
//! decides from that record which notice is due, and does no I/O.
//!
//! Notices are not stored. Each is built from what a channel has not received yet, so a retry is never out of date.
//!
//! The ledger is stored as JSON, so the names of its fields are part of the stored data. Times are Unix milliseconds.
//! The ledger stores neither a problem's detail nor the provider's reply, since they may quote an email address.

use std::{
    collections::{BTreeMap, BTreeSet},
    time::Duration,
};

use postrider_monitoring::problem::{NextStep, Problem, ProblemCode, ProblemSubject, Severity};
use serde::{Deserialize, Serialize};
use time::OffsetDateTime;

use super::timing::{REMINDER_INTERVAL, Timing};
use crate::notice::{Channel, Notice};

/// How long the ledger keeps an ended problem whose notice cannot be sent, or a problem whose code only a newer version
/// of Postrider knows.
const RETENTION: Duration = Duration::from_hours(7 * 24);

/// A problem is reported again when its count has grown by this factor, and by at least `MIN_GROWTH`.
const GROWTH_FACTOR: u64 = 4;
const MIN_GROWTH: u64 = 10;

/// The result of one poll of the problems.
pub(super) struct Observation {
    pub(super) problems: Vec<Problem>,
    /// Whether the list was read completely, so that a problem that is not listed is known to be absent.
    pub(super) is_complete: bool,
}

/// Which problems were seen and reported. `open` and `ended` are keyed by a problem's code and subject (what it
/// concerns, such as a provider). `backoffs` is keyed by channel name.
#[derive(Default, Serialize, Deserialize)]
#[serde(default)]
pub(super) struct Ledger {
    open: BTreeMap<String, OpenProblem>,
    ended: BTreeMap<String, EndedProblem>,
    backoffs: BTreeMap<String, ChannelBackoff>,
    /// Whether a job has used the ledger, and has not recorded its stop.
    pub(super) is_in_use: bool,
}

/// A problem that has not ended.
#[derive(Default, Serialize, Deserialize)]
#[serde(default)]
struct OpenProblem {
    description: Description,
    first_seen_at: i64,
    checked_at: i64,
    /// How long the problem has been present, summed over polls. A short absence pauses the sum.
    present_for: Duration,
    /// The part of `present_for` in which the problem was critical.
    critical_for: Duration,
    /// How long it has been absent. `None` if the last poll saw it, or saw a problem that supersedes it: one that takes
    /// its place in the list, although it may not be over.
    absent_for: Option<Duration>,
    /// Whether the problem has lasted long enough to be reported. It is then called confirmed.
    is_confirmed: bool,
    is_confirmed_critical: bool,
    /// How many times the problem has come back soon after it ended.
    recurrences: u32,
    #[serde(rename = "told")]
    reported: BTreeMap<String, LastReport>,
}

#[derive(Default, Serialize, Deserialize)]
#[serde(default)]
struct EndedProblem {
    description: Description,
    ended_at: i64,
    recurrences: u32,
    /// The channels on which the end has not been reported yet.
    #[serde(rename = "untold")]
    unreported: BTreeSet<String>,
    /// The last report on each channel. The end repeats its summary, since a problem's text changes as it recovers.
    reported: BTreeMap<String, LastReport>,
}

/// The parts of a problem that are needed to report its end.
#[derive(Default, Serialize, Deserialize)]
#[serde(default)]
struct Description {
    code: String,
    is_critical: bool,
    subject: BTreeMap<String, String>,
    summary: String,
    since: i64,
    sums_up_providers: bool,
    /// The key of the problem that implies this one.
    cause: Option<String>,
}

#[derive(Default, Serialize, Deserialize)]
#[serde(default)]
struct LastReport {
    at: i64,
    as_critical: bool,
    /// The lowest [`loss_count`] since the report.
    count: Option<u64>,
    /// Whether the count has grown enough to be reported again.
    has_grown: bool,
    /// The summary that was reported.
    summary: Option<String>,
}

#[derive(Default, Serialize, Deserialize)]
#[serde(default)]
struct ChannelBackoff {
    failures: u32,
    retry_at: i64,
}

impl Ledger {
    /// Records the result of a poll. Problems that end in it are to be reported on `channels`.
    pub(super) fn observe(
        &mut self,
        observation: &Observation,
        channels: &[Channel],
        timing: Timing,
        now: OffsetDateTime,
    ) {
        let now = millis(now);
        let present: BTreeMap<String, &Problem> =
            observation.problems.iter().map(|problem| (problem.key(), problem)).collect();
        for (key, open) in self.open.iter_mut().filter(|(_, open)| open.description.is_known()) {
            // The time since the previous poll, which is added to the problem's presence or absence.
            let step = elapsed(open.checked_at, now).min(timing.max_counted_gap());
            open.checked_at = now;
            match present.get(key) {
                Some(problem) => {
                    open.record_presence(problem, step);
                    open.reported.values_mut().for_each(|report| report.compare_count(problem, timing, now));
                }
                None if open.is_superseded(&observation.problems) => open.absent_for = None,
                None if observation.is_complete => open.record_absence(step),
                None => {}
            }
        }
        for (key, problem) in present {
            if !self.open.contains_key(&key) {
                let critical_for = self.inherited_critical_time(problem);
                self.open.insert(key, OpenProblem { critical_for, ..OpenProblem::new(problem, now) });
            }
        }
        self.open.retain(|_, open| !open.is_finished_digest(now));
        let any_confirmed = self.confirm_due_problems(timing);
        let any_ended = self.end_absent_problems(channels, timing, now);
        // Retry failed channels immediately: the problem that began or ended may be related to their failure.
        if any_confirmed || any_ended {
            self.backoffs.clear();
        }
        self.remove_old(timing, now);
    }

    /// Returns the notice that is due on `channel`, if any. `problems` is the result of the latest poll.
    pub(super) fn due_notice(&self, channel: Channel, problems: &[Problem], now: OffsetDateTime) -> Option<Notice> {
        let (channel, now) = (channel.as_str(), millis(now));
        if self.backoffs.get(channel).is_some_and(|backoff| now < backoff.retry_at) {
            return None;
        }
        let mut notice = Notice::default();
        let mut is_reminder_due = false;
        let mut grown = Vec::new();
        for problem in problems {
            let Some(open) = self.open.get(&problem.key()).filter(|open| open.is_confirmed) else { continue };
            let is_critical = open.is_confirmed_critical && problem.severity == Severity::Critical;
            let counted_by = open.description.cause.clone();
            let mut problem = Problem { since: from_millis(open.description.since), counted_by, ..problem.clone() };
            // A channel learns of its own failure only once it works.
            if problem.code == ProblemCode::AlertChannelFailing && problem.subject.name.as_deref() == Some(channel) {
                "Earlier notices did not arrive here, but this channel works again".clone_into(&mut problem.summary);
                problem.next_step = NextStep::default();
            }
            match open.reported.get(channel) {
                // The problem was already reported, and has not become critical since.
                Some(reported) if reported.as_critical || !is_critical => {
                    is_reminder_due |= elapsed(reported.at, now) >= REMINDER_INTERVAL;
                    grown.extend(reported.has_grown.then(|| problem.clone()));
                    notice.lasting.push(problem);
                }
                _ => notice.begun.push(problem),
            }
        }
        // A reminder lists all lasting problems together, so there is only one a day.
        if !is_reminder_due {
            notice.lasting = grown;
        }
        // An implied problem is reported only together with its cause, which hides it from people.
        let included = BTreeSet::from_iter(notice.begun.iter().chain(&notice.lasting).map(Problem::key));
        notice.begun.retain(|problem| self.reported_cause(problem, channel).is_none_or(|key| included.contains(key)));

        for (key, ended) in &self.ended {
            let has_recurred = self.open.get(key).is_some_and(OpenProblem::is_present);
            if ended.unreported.contains(channel) && !has_recurred {
                let reported = ended.reported.get(channel).and_then(|report| report.summary.clone());
                let summary = reported.unwrap_or_else(|| ended.description.summary.clone());
                notice.ended.extend(ended.description.problem().map(|problem| Problem { summary, ..problem }));
            }
        }
        // A problem that is part of a reported outage waits for the next notice, or for the end of that outage.
        let has_news = notice.begun.iter().any(|problem| !self.is_part_of_reported_outage(problem, channel));
        (has_news || !notice.lasting.is_empty() || !notice.ended.is_empty()).then_some(notice)
    }

    /// The key of the problem that implies this one, if the channel was told of it at the same severity or a higher one.
    fn reported_cause<'a>(&self, problem: &'a Problem, channel: &str) -> Option<&'a String> {
        let key = problem.counted_by.as_ref()?;
        let report = self.open.get(key)?.reported.get(channel)?;
        (report.as_critical || problem.severity == Severity::Warning).then_some(key)
    }

    fn is_part_of_reported_outage(&self, problem: &Problem, channel: &str) -> bool {
        let reported = self.open.values().filter(|open| open.reported.contains_key(channel));
        let mut others =
            reported.filter_map(|open| open.description.problem()).filter(|other| other.code != problem.code);
        others.any(|other| other.code == ProblemCode::NothingSent && other.supersedes(problem))
    }

    /// Records that a channel has accepted a notice.
    pub(super) fn record_sent(&mut self, channel: Channel, notice: &Notice, now: OffsetDateTime) {
        let channel = channel.as_str();
        self.backoffs.remove(channel);
        for problem in notice.begun.iter().chain(&notice.lasting) {
            if let Some(open) = self.open.get_mut(&problem.key()) {
                let reported = open.reported.entry(channel.to_owned()).or_default();
                reported.at = millis(now);
                reported.count = loss_count(problem);
                reported.has_grown = false;
                reported.summary = Some(problem.summary.clone());
                reported.as_critical |= problem.severity == Severity::Critical;
            }
        }
        for problem in &notice.ended {
            if let Some(ended) = self.ended.get_mut(&problem.key()) {
                ended.unreported.remove(channel);
            }
        }
    }

    /// Records that a channel has not accepted a notice.
    pub(super) fn record_failure(&mut self, channel: Channel, timing: Timing, now: OffsetDateTime) {
        let backoff = self.backoffs.entry(channel.as_str().to_owned()).or_default();
        backoff.failures = backoff.failures.saturating_add(1);
        backoff.retry_at = millis(now + timing.backoff(backoff.failures));
    }

    /// Records the end of a problem that this ledger has not seen, to be reported on `channels`.
    pub(super) fn record_ended(&mut self, problem: &Problem, channels: &[Channel], now: OffsetDateTime) {
        let description = Description::from_problem(problem, millis(problem.since.unwrap_or(now)));
        let unreported = names(channels);
        let ended = EndedProblem { description, ended_at: millis(now), unreported, ..EndedProblem::default() };
        self.ended.insert(problem.key(), ended);
    }

    /// Whether no problem is being watched, and no end is still to be reported.
    pub(super) fn is_empty(&self) -> bool {
        self.open.is_empty() && self.ended.values().all(|ended| ended.unreported.is_empty())
    }

    pub(super) fn has_confirmed_problem(&self) -> bool {
        self.open.values().any(|open| open.is_confirmed)
    }

    /// For how long the narrower forms of a problem have been critical. An outage that spreads from one chain to all
    /// must not wait for its confirmation a second time.
    fn inherited_critical_time(&self, problem: &Problem) -> Duration {
        let is_narrower = |other: Problem| other.code == problem.code && problem.supersedes(&other);
        let narrower =
            self.open.values().filter(|open| !open.is_confirmed && open.description.problem().is_some_and(is_narrower));
        narrower.map(|open| open.critical_for).max().unwrap_or_default()
    }

    /// Confirms the problems that have lasted long enough. Returns whether there were any.
    ///
    /// So that one notice reports related problems together, other present problems are then confirmed early: those
    /// that began before the newest due problem, or at most `Timing::grouping_window` after it.
    fn confirm_due_problems(&mut self, timing: Timing) -> bool {
        let due = self.open.values().filter(|open| open.is_due(timing));
        let Some(latest_start) = due.map(|open| open.first_seen_at).max() else { return false };
        for (key, open) in self.open.iter_mut().filter(|(_, open)| open.is_present()) {
            let began_before_or_soon_after = elapsed(latest_start, open.first_seen_at) <= timing.grouping_window();
            if open.is_due(timing) || (began_before_or_soon_after && !open.is_confirmed) {
                open.is_confirmed = true;
                open.is_confirmed_critical |= open.description.is_critical;
                if let Some(earlier) = self.ended.remove(key) {
                    open.recurrences = earlier.recurrences.saturating_add(1);
                }
            }
        }
        true
    }

    /// Ends the problems that have been absent long enough, and those that would end shortly after them. Returns
    /// whether any ended.
    fn end_absent_problems(&mut self, channels: &[Channel], timing: Timing, now: i64) -> bool {
        if !self.open.values().any(|open| open.ends_within(Duration::ZERO, timing)) {
            return false;
        }
        for (key, open) in self.open.extract_if(.., |_, open| open.ends_within(timing.grouping_window(), timing)) {
            let description = Description { is_critical: open.is_confirmed_critical, ..open.description };
            let OpenProblem { recurrences, reported, .. } = open;
            // The end of an implied problem is no news where its start was none.
            let mut unreported = names(channels);
            unreported.retain(|channel| description.cause.is_none() || reported.contains_key(channel));
            self.ended.insert(key, EndedProblem { description, ended_at: now, recurrences, unreported, reported });
        }
        true
    }

    fn remove_old(&mut self, timing: Timing, now: i64) {
        self.open.retain(|_, open| {
            // A problem that went away before it was confirmed is forgotten without a notice.
            let was_brief = !open.is_confirmed && open.absent_for.is_some_and(|absent| absent >= timing.confirm_after);
            !was_brief && elapsed(open.checked_at, now) < RETENTION
        });
        self.ended.retain(|_, ended| {
            let age = elapsed(ended.ended_at, now);
            age < timing.recurrence_window() || (!ended.unreported.is_empty() && age < RETENTION)
        });
    }
}

impl OpenProblem {
    fn new(problem: &Problem, now: i64) -> Self {
        let description = Description::from_problem(problem, problem.since.map_or(now, millis));
        Self { description, first_seen_at: now, checked_at: now, ..Self::default() }
    }

    /// Whether it is a count that is reported once a day, and whose end is no news. Mistyped addresses come and go.
    fn is_digest(&self) -> bool {
        self.description.code == ProblemCode::RecentRefusals.as_str()
    }

    fn is_finished_digest(&self, now: i64) -> bool {
        let is_reported_today = self.reported.values().any(|report| elapsed(report.at, now) < REMINDER_INTERVAL);
        self.is_digest() && self.is_confirmed && !self.is_present() && !is_reported_today
    }

    fn is_present(&self) -> bool {
        self.absent_for.is_none() && self.description.is_known()
    }

    /// Whether this problem is confirmed and one of `problems` has replaced it. A replaced problem that is not
    /// confirmed counts as absent. Otherwise it could be confirmed together with its replacement. Operators would then
    /// be told that it has ended, but never that it began.
    fn is_superseded(&self, problems: &[Problem]) -> bool {
        if !self.is_confirmed {
            return false;
        }
        let Some(replaced) = self.description.problem() else { return false };
        problems.iter().any(|problem| problem.supersedes(&replaced))
    }

    fn record_presence(&mut self, problem: &Problem, step: Duration) {
        if self.is_present() {
            self.present_for += step;
            if self.description.is_critical && problem.severity == Severity::Critical {
                self.critical_for += step;
            }
        }
        self.absent_for = None;
        // A warning keeps its cause, which a poll does not find while the oldest email is being tried.
        let earlier_cause = self.description.cause.take().filter(|_| problem.severity == Severity::Warning);
        let cause = problem.counted_by.clone().or(earlier_cause);
        self.description = Description { cause, ..Description::from_problem(problem, self.description.since) };
    }

    fn record_absence(&mut self, step: Duration) {
        self.absent_for = Some(self.absent_for.map_or(Duration::ZERO, |absent| absent + step));
    }

    /// Whether it has just lasted long enough to be reported, or to be reported again as critical.
    fn is_due(&self, timing: Timing) -> bool {
        // A demotion becomes critical only with its own confirmation, so it needs no second one.
        let is_demotion = self.description.code == ProblemCode::ProviderDemoted.as_str();
        let is_critical =
            self.description.is_critical && (is_demotion || self.critical_for >= timing.confirm_critical_after());
        let has_lasted = self.present_for >= timing.confirm_after;
        self.is_present() && ((is_critical && !self.is_confirmed_critical) || (has_lasted && !self.is_confirmed))
    }

    fn ends_within(&self, time: Duration, timing: Timing) -> bool {
        let is_over = self.absent_for.is_some_and(|absent| absent + time >= timing.end_after(self.recurrences));
        self.is_confirmed && is_over && !self.is_digest()
    }
}

impl LastReport {
    /// Growth is reported no sooner than a warning would be, so that a burst gives few notices.
    fn compare_count(&mut self, problem: &Problem, timing: Timing, now: i64) {
        let Some(count) = loss_count(problem) else { return };
        let lowest = self.count.map_or(count, |lowest| lowest.min(count));
        let is_much_more = count / GROWTH_FACTOR >= lowest && count - lowest >= MIN_GROWTH;
        self.count = Some(lowest);
        self.has_grown = is_much_more && elapsed(self.at, now) >= timing.confirm_after;
    }
}

impl Description {
    fn from_problem(problem: &Problem, since: i64) -> Self {
        Self {
            code: problem.code.as_str().to_owned(),
            is_critical: problem.severity == Severity::Critical,
            subject: problem.subject.fields().map(|(name, value)| (name.to_owned(), value.to_owned())).collect(),
            summary: problem.summary.clone(),
            since,
            sums_up_providers: problem.sums_up_providers,
            cause: problem.counted_by.clone(),
        }
    }

    /// Whether this version of Postrider knows the problem's code. It cannot detect a problem that only a newer version
    /// knows, so it must not conclude that the problem has ended.
    fn is_known(&self) -> bool {
        ProblemCode::parse(&self.code).is_some()
    }

    fn problem(&self) -> Option<Problem> {
        let severity = if self.is_critical { Severity::Critical } else { Severity::Warning };
        let fields = self.subject.iter().map(|(name, value)| (name.as_str(), value.as_str()));
        Some(Problem {
            subject: ProblemSubject::from_fields(fields),
            since: from_millis(self.since),
            sums_up_providers: self.sums_up_providers,
            counted_by: self.cause.clone(),
            ..Problem::new(ProblemCode::parse(&self.code)?, severity, self.summary.as_str(), "")
        })
    }
}

/// The number of emails that a problem has cost so far. Emails that only wait are not lost, and are not counted.
fn loss_count(problem: &Problem) -> Option<u64> {
    let is_loss = matches!(
        problem.code,
        ProblemCode::MessagesFailed | ProblemCode::MessagesExpired | ProblemCode::EmailsNotDelivered
    );
    problem.messages.as_ref().filter(|_| is_loss).map(|messages| messages.count)
}

fn names(channels: &[Channel]) -> BTreeSet<String> {
    channels.iter().map(|channel| channel.as_str().to_owned()).collect()
}

fn millis(time: OffsetDateTime) -> i64 {
    time.unix_timestamp() * 1_000 + i64::from(time.millisecond())
}

fn from_millis(millis: i64) -> Option<OffsetDateTime> {
    OffsetDateTime::from_unix_timestamp_nanos(i128::from(millis) * 1_000_000).ok()
}

/// The time between two Unix times in milliseconds; zero if `to` is before `from`.
fn elapsed(from: i64, to: i64) -> Duration {
    Duration::from_millis(u64::try_from(to.saturating_sub(from)).unwrap_or(0))
}
