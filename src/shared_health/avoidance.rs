//! Decides from the [`Evidence`] whether an email asks the other providers before a failing one.
//!
//! A failure is *costly* if it takes time, leaves the outcome unknown or loses the email. Asking a provider that
//! refuses immediately costs an email nothing, so only urgent emails avoid it, and its circuit breaker limits the
//! others.
//!
//! | the provider is failing because of | who avoids it | until |
//! | --- | --- | --- |
//! | an immediate failure | urgent emails | it is shown as working |
//! | a costly check | all emails | a check passes |
//! | a costly email | all emails | it is shown as working; after a check has answered, emails probe it earlier |
//! | an email that it dropped for its quota | all emails | midnight (UTC), since a probe could be lost too |
//! | a gateway's answer in JSON of its own | all emails but a probe | it accepts an email, or a probe has been due for a day |
//! | a test email that was lost | all emails | a test email is delivered |
//! | a check's 5xx, while it accepts emails | no email | |

use std::time::Duration;

use postrider_email::{
    delivery::{Attempt, Check, DomainCoverage, HealthCause, OutcomeClass, ReplyClass, StepResult},
    message::MIN_CLOCK_STEP,
};
use time::OffsetDateTime;

use super::{AccountFinding, Evidence, Failure, FailureKind};

/// A failure that takes this long is costly.
const COSTLY_AFTER: Duration = Duration::from_secs(1);

/// A provider that nothing has tested for this long gets any email as a probe. That happens if checks are off.
pub const MAX_AVOIDANCE: Duration = Duration::from_secs(270);

/// A provider counts as accepting emails at a check if it accepted one at most this long before. It is the default
/// interval of checks.
const ACCEPTING_WINDOW: Duration = Duration::from_mins(5);

/// Once a failure is old enough, a passed check ends it. So while hanging calls hold all of a provider's slots, its
/// failure is recorded afresh this long before it reaches that age. Other processes need the time to read it.
const RENEWAL_LEAD: Duration = Duration::from_secs(20);

/// The first and the longest time between the probes of a gateway that answers with JSON of its own. Each may be a
/// duplicate.
const FIRST_PROBE_DELAY: Duration = Duration::from_mins(5);
const MAX_PROBE_DELAY: Duration = Duration::from_hours(24);

/// A check that has ended.
#[derive(Clone, Copy)]
pub struct FinishedCheck<'a> {
    pub check: &'a Check,
    pub began_at: OffsetDateTime,
    pub duration: Duration,
    /// Whether the process had not checked these settings before.
    pub is_first: bool,
}

impl FinishedCheck<'_> {
    pub fn failure(&self) -> Option<Failure> {
        let step = self.check.failure()?;
        Some(Failure {
            at: self.began_at,
            step: step.name.clone(),
            cause: self.check.cause.clone(),
            // PostgreSQL cannot store a NUL.
            reply: step.detail.replace('\0', " "),
            is_costly: self.duration >= COSTLY_AFTER,
        })
    }

    pub fn finding(&self) -> Option<AccountFinding> {
        let failure = self.failure().filter(|_| self.check.accepts_anyway)?;
        Some(AccountFinding { at: failure.at, cause: failure.known_cause() })
    }

    /// Whether an earlier finding stops counting. It also does if the key may not ask, since no check could end it.
    pub fn replaces_finding(&self) -> bool {
        let may_not_ask = self.check.backoff.is_some() || self.check.domains.coverage == DomainCoverage::Forbidden;
        self.check.result() == StepResult::Passed || may_not_ask || self.finding().is_some()
    }

    /// See [`Check::lacking_domains`].
    pub fn lacking_domains(&self) -> Option<&[String]> {
        self.check.lacking_domains()
    }

    /// All domains from which the account may send; `None` unless the check has listed them all.
    pub fn usable_domains(&self) -> Option<&[String]> {
        let domains = &self.check.domains;
        (domains.coverage == DomainCoverage::All).then_some(domains.usable.as_slice())
    }
}

impl Evidence {
    /// Whether an email asks the other providers first.
    pub(super) fn is_avoided(&self, is_urgent: bool, now: OffsetDateTime) -> bool {
        let is_refusal = matches!(self.seen.failed_email, Some((FailureKind::Refusal, _)));
        let dropped = self.current_email_failure().filter(|failure| is_refusal && failure.is_costly);
        if self.current_delivery_failure().is_some() || dropped.is_some_and(|email| email.at.date() == now.date()) {
            return true;
        }
        // A site may have no email that can be a probe. Then any will do, a day later.
        if self.gateway_probe_due_at(now).is_some_and(|at| now < at + MAX_PROBE_DELAY) {
            return true;
        }
        let is_recent = |failure: &&Failure| now < failure.at + MAX_AVOIDANCE;
        let failed_check = self.current_check_failure().filter(|check| !self.is_outweighed_by_emails(check));
        if failed_check.filter(is_recent).is_some_and(|check| is_urgent || check.is_costly) {
            return true;
        }
        let Some(failure) = self.current_outage(now).filter(is_recent) else { return false };
        let is_check_awaited = self.seen.has_checks && !self.answered_after(failure.at);
        let is_probe_due = failure.at + self.min_outage(failure) * 3 / 4 <= now && !is_check_awaited;
        is_urgent || (failure.is_costly && !is_probe_due)
    }

    /// If it answers with JSON of its own, when an email is to find out whether it still does. The intervals double.
    pub fn gateway_probe_due_at(&self, now: OffsetDateTime) -> Option<OffsetDateTime> {
        let failure =
            self.current_email_failure().filter(|failure| failure.cause == Some(HealthCause::FOREIGN_ANSWER))?;
        (!self.has_just_accepted(now)).then(|| failure.at + MAX_PROBE_DELAY.min(self.failing_for() + FIRST_PROBE_DELAY))
    }

    /// A free check reads another page than the one that takes emails. If that page has a server error while emails are
    /// accepted, the next email shows whether they are affected too.
    fn is_outweighed_by_emails(&self, check: &Failure) -> bool {
        let is_server_error = check.cause.as_ref().and_then(HealthCause::reply_class) == Some(ReplyClass::Any5xx);
        self.seen.is_check_free && is_server_error && self.accepted_since(check.at - ACCEPTING_WINDOW)
    }

    /// If the current failure is a call that is slow or hangs, when that was found. Such a failure has no attempt yet,
    /// so the caller has to store it.
    pub fn slow_call_at(&self) -> Option<OffsetDateTime> {
        let failure = self.current_email_failure()?;
        [Some(HealthCause::SLOW), Some(HealthCause::STUCK)].contains(&failure.cause).then_some(failure.at)
    }

    /// Keeps a provider failing while calls that hang hold all its slots. A check needs no slot, so it would pass and
    /// end the failure. An accepted email does end it, since it shows that another process still has a slot.
    pub fn record_stuck(&mut self, now: OffsetDateTime) {
        let Some((FailureKind::Outage, last)) = &self.seen.failed_email else { return };
        let is_ending = self.outage_ends_from(now).is_none_or(|from| from < now + RENEWAL_LEAD);
        if is_ending && !self.accepted_since(last.at) {
            let failure = Failure { cause: Some(HealthCause::STUCK), ..Failure::new(now, true) };
            self.record_failed_email(FailureKind::Outage, failure);
        }
    }

    /// Whether the provider has accepted an email or answered a check since then. Checks that have passed all through
    /// a long outage show nothing, and would keep calling an email back from a backup that is only slow.
    pub fn has_recovered_since(&self, since: OffsetDateTime) -> bool {
        let passing_since = self.seen.failing_since.max(self.seen.failed_check.as_ref().map(|check| check.at));
        let checks_miss_outage = passing_since.is_some_and(|at| at + MAX_AVOIDANCE < since);
        self.accepted_since(since) || (self.answered_after(since) && !checks_miss_outage)
    }

    /// How long the current run of failures has lasted, from its first failed email to its latest.
    pub fn failing_for(&self) -> Duration {
        let series = self.seen.failing_since.zip(self.current_email_failure());
        series.and_then(|(since, last)| (last.at - since).try_into().ok()).unwrap_or_default()
    }

    /// Says whether the provider is checked regularly, and whether that uses up no quota. Neither is stored.
    pub fn describe_checks(&mut self, are_regular: bool, are_free: bool) {
        self.seen.has_checks = are_regular;
        self.seen.is_check_free = are_free;
    }

    /// Leaves out the last failed check, and a failed email that shows an outage.
    pub fn forget_outage(&mut self) {
        self.seen.failed_check = None;
        self.seen.failed_email.take_if(|(kind, _)| *kind == FailureKind::Outage);
    }

    /// Whether something is recorded for a time well after `now`, since the clock was ahead then.
    pub fn is_from_future(&self, now: OffsetDateTime) -> bool {
        let failed_at = self.last_failed_email().map(|(_, at)| at);
        [self.checked_at(), self.accepted_at(), failed_at].into_iter().flatten().any(|at| at > now + MIN_CLOCK_STEP)
    }

    pub fn forget_refused_test_email(&mut self) {
        self.seen.failed_test_email = None;
    }

    pub fn forget_test_email_lost_by(&mut self, time: OffsetDateTime) {
        self.seen.failed_delivery.take_if(|failure| failure.at <= time);
    }

    /// The success of a slow call ends the failure that it has counted as.
    pub fn record_slow_success(&mut self, now: OffsetDateTime) {
        self.seen.accepted_at = Some(now);
    }

    /// Adds an attempt, as the statistics do for the stored evidence.
    pub fn record_attempt(&mut self, attempt: &Attempt) {
        if attempt.outcome.shows_sandbox() {
            self.seen.sandbox_refused_at = self.seen.sandbox_refused_at.max(Some(attempt.started_at));
        }
        if attempt.outcome.is_acceptance() {
            self.seen.accepted_at = self.seen.accepted_at.max(Some(attempt.started_at));
            self.seen.sandbox_refused_at.take_if(|at| *at <= attempt.started_at);
        } else if let Some((kind, failure)) = Failure::from_attempt(attempt) {
            self.record_failed_email(kind, failure);
        }
    }

    pub fn record_failed_email(&mut self, kind: FailureKind, failure: Failure) {
        let is_continued = self.seen.failing_since.is_some_and(|since| !self.accepted_since(since));
        if !is_continued {
            self.seen.failing_since = Some(failure.at);
        }
        self.seen.failed_email = Some((kind, failure));
    }

    /// Adds a check, unless a later one is known. `save_check.sql` does the same for the stored evidence, and
    /// `tests/store/evidence.rs` compares the two.
    pub fn record_check(&mut self, finished: FinishedCheck<'_>) {
        let (at, result) = (finished.began_at, finished.check.result());
        if self.checked_at().is_some_and(|known| known > at) {
            return;
        }
        // A gateway's 500 leaves a check inconclusive.
        let is_better = match self.seen.check {
            Some((_, StepResult::Failed)) => result != StepResult::Failed,
            Some((_, StepResult::Inconclusive)) => result == StepResult::Passed,
            Some((_, StepResult::Passed)) | None => false,
        };
        if is_better {
            self.seen.recovered_at = Some(at);
        }
        self.seen.check = Some((at, result));
        let earlier_failure = self.seen.failed_check.as_ref().map(|failure| Failure::new(failure.at, false));
        self.seen.failed_check = finished.failure().or(earlier_failure);
        if finished.check.backoff.is_some() {
            // The credentials may not run checks, so what earlier checks found cannot be confirmed again.
            self.seen.passed_at = None;
        } else if result == StepResult::Passed {
            self.seen.passed_at = Some(at);
            self.seen.first_passed_at = finished.is_first.then_some(at).or(self.seen.first_passed_at);
        }
        if finished.replaces_finding() {
            self.seen.finding = finished.finding();
        }
        if finished.usable_domains().is_some() || finished.lacking_domains().is_some() {
            self.seen.usable_domains = finished.usable_domains().map(<[String]>::to_vec);
        }
        if let Some(domains) = finished.lacking_domains() {
            self.seen.lacking_domains = domains.to_vec();
            self.seen.senders.clone_from(&finished.check.domains.senders);
        }
    }

    /// Replaces the evidence with the stored one, but keeps the results of this process that are not stored yet.
    pub fn merge(&mut self, stored: Self) {
        let local = std::mem::replace(self, stored);
        self.seen.accepted_at = self.seen.accepted_at.max(local.seen.accepted_at);
        self.seen.recovered_at = self.seen.recovered_at.max(local.seen.recovered_at);
        let sandbox_refused_at = local.seen.sandbox_refused_at.filter(|at| !self.accepted_since(*at));
        self.seen.sandbox_refused_at = self.seen.sandbox_refused_at.max(sandbox_refused_at);
        if local.email_failed_later_than(self) {
            (self.seen.failed_email, self.seen.failing_since) =
                (local.seen.failed_email.clone(), local.seen.failing_since);
        }
        if local.checked_at().is_some_and(|at| self.checked_at().is_none_or(|stored| stored < at)) {
            (self.seen.check, self.seen.failed_check, self.seen.passed_at) =
                (local.seen.check, local.seen.failed_check, local.seen.passed_at);
            self.seen.finding = local.seen.finding;
            self.seen.lacking_domains = local.seen.lacking_domains;
            self.seen.usable_domains = local.seen.usable_domains;
            self.seen.senders = local.seen.senders;
            self.seen.first_passed_at = self.seen.first_passed_at.max(local.seen.first_passed_at);
        }
    }

    fn email_failed_later_than(&self, other: &Self) -> bool {
        let Some((_, failure)) = &self.seen.failed_email else { return false };
        other.seen.failed_email.as_ref().is_none_or(|(_, other)| other.at < failure.at)
    }
}

impl Failure {
    /// A failure without a cause or a reply.
    pub fn new(at: OffsetDateTime, is_costly: bool) -> Self {
        Self { at, step: String::new(), cause: None, reply: String::new(), is_costly }
    }

    /// The failure of an attempt that had no accepted recipient; `None` if the provider is not known to be at fault.
    pub fn from_attempt(attempt: &Attempt) -> Option<(FailureKind, Self)> {
        let is_unread = attempt.outcome.verdicts.iter().any(|(_, verdict)| verdict.is_unread_answer());
        let kind = if is_unread { Some(FailureKind::Setup) } else { FailureKind::from_outcome(&attempt.outcome) };
        let kind = kind.filter(|_| !attempt.outcome.is_unconfirmed_refusal())?;
        let is_costly = kind == FailureKind::Outage
            && (attempt.duration >= COSTLY_AFTER || attempt.has_class(OutcomeClass::OutcomeUnknown));
        let cause = attempt.outcome.health_cause();
        Some((kind, Self { cause, ..Self::new(attempt.started_at + attempt.duration, is_costly) }))
    }
}
