//! Holds what checks, emails and test emails have shown about a provider, and says which failures still count.
//! `condition.rs` concludes from that whether it works, and `avoidance.rs` what that means for the order of a chain.
//!
//! | a failure of | ends with |
//! | --- | --- |
//! | a check | the next check that does not fail, or an accepted email |
//! | an email, in an outage | an accepted email; a check that did not fail, if it is late enough or checks saw the outage |
//! | an email, for our settings | an accepted email; a passed check after a start or a reload, or if checks saw the fault |
//! | an email, by a refusal | an accepted email |
//! | an email, in a sandbox | an accepted email of a client, or a day |
//! | the delivery of a test email | the delivery of another |
//!
//! A change of the account ends each of them. So does an operator who sets the provider to `on`.

use std::collections::BTreeMap;

use postrider_email::{
    delivery::{
        HealthCause, Outcome, OutcomeClass, ProviderSignal, ReplyClass, StepResult, ValidatedSenders, is_sender_lacking,
    },
    message::EmailAddress,
};
use postrider_primitives::named_enum;
use time::{Duration, OffsetDateTime};

/// A failed email counts as a problem only if the provider has accepted no email for this long. So a busy provider that
/// fails occasionally is not reported.
const RECENT_SUCCESS_WINDOW: Duration = Duration::seconds(10);

/// A check ends an outage only if it comes this long after the last failed email. An earlier check may show only
/// that logins work, while emails still fail.
///
/// This time plus the wait for the next check is shorter than the default delay before a notice (`alerts.after`). So
/// the problem that a few failed emails cause ends before a notice is sent.
const MIN_OUTAGE: Duration = Duration::minutes(3);

/// Replaces [`MIN_OUTAGE`] after a transient failure: no email has failed for longer than [`RECENT_SUCCESS_WINDOW`].
const MIN_TRANSIENT_OUTAGE: Duration = Duration::seconds(30);

/// A check that failed at most this long before an email is assumed to have failed for the same cause.
const SAME_CAUSE_WINDOW: Duration = Duration::MINUTE;

/// How long a provider counts as a sandbox after it has said so. A backup may get no email that would show otherwise.
const SANDBOX_DURATION: Duration = Duration::DAY;

named_enum! {
    /// Why an email failed. The kind decides what evidence shows that the cause is gone.
    #[derive(Clone, Copy, Debug, PartialEq, Eq)]
    pub enum FailureKind {
        /// The provider was down. This can end without an operator.
        Outage = "OUTAGE",
        /// Our credentials or settings were wrong, or a gateway needs a mapping for its answers.
        Setup = "SETUP",
        /// The provider accepts our login but refuses to send, or the quota is used up. Only an accepted email shows
        /// that this has ended.
        Refusal = "REFUSAL",
    }
}

impl FailureKind {
    /// Returns the kind of failure if the provider or our account is at fault; `None` for any other outcome.
    pub fn from_outcome(outcome: &Outcome) -> Option<Self> {
        let refusals = [
            HealthCause::ACCOUNT_BLOCKED,
            HealthCause::IP_NOT_ALLOWED,
            HealthCause::ACCOUNT_IN_SANDBOX,
            HealthCause::SENDER_NOT_VERIFIED,
            HealthCause::ALL_INVALID,
        ];
        let class = outcome.overall_verdict()?.class;
        match outcome.signal {
            ProviderSignal::MisconfiguredForSenderDomain => Some(Self::Refusal),
            ProviderSignal::Misconfigured if outcome.cause.as_ref().is_some_and(|cause| refusals.contains(cause)) => {
                Some(Self::Refusal)
            }
            ProviderSignal::Misconfigured => Some(Self::Setup),
            ProviderSignal::Failing { .. } => Some(Self::Outage),
            ProviderSignal::Cooldown { .. } if class == OutcomeClass::QuotaUsedUp => Some(Self::Refusal),
            _ => None,
        }
    }
}

/// A failed check, email or test email.
#[derive(Clone, PartialEq, Eq)]
pub struct Failure {
    pub at: OffsetDateTime,
    /// The step at which a check failed; empty for an email.
    pub step: String,
    pub cause: Option<HealthCause>,
    /// The provider's reply with its text; may be empty.
    pub reply: String,
    /// Whether it took time, left the outcome unknown or lost the email.
    pub is_costly: bool,
}

/// A fault that a check has found in an account that still accepts emails: it is a sandbox, for example, or has no
/// credits. Neither an accepted email nor an operator ends it.
#[derive(Clone, PartialEq, Eq)]
pub struct AccountFinding {
    /// When a check last showed it.
    pub at: OffsetDateTime,
    pub cause: HealthCause,
}

/// What is known about a provider. Other crates ask it questions, so that each rule about a failure is written here.
#[derive(Clone, Default, PartialEq, Eq)]
pub struct Evidence {
    pub(crate) seen: Observations,
}

/// The recorded results of a provider's checks, emails and test emails, from which the store builds its [`Evidence`].
/// In the comments on its fields, "it" is the provider.
#[derive(Clone, Default, PartialEq, Eq)]
pub struct Observations {
    // Its checks.
    /// The start time and the result of its last check.
    pub check: Option<(OffsetDateTime, StepResult)>,
    /// The last check that failed. After the next check, only its time is kept.
    pub failed_check: Option<Failure>,
    /// When a check last passed.
    pub passed_at: Option<OffsetDateTime>,
    /// When a first check last passed. A first check is the one that a process runs after it starts, or after the
    /// provider's settings change.
    pub first_passed_at: Option<OffsetDateTime>,
    /// When a check last began that ended better than the one before it.
    pub recovered_at: Option<OffsetDateTime>,
    /// Whether it is checked regularly. The process that runs the checks sets this; it is not stored.
    pub has_checks: bool,
    /// Whether its check uses up no quota. It is set like `has_checks`.
    pub is_check_free: bool,

    // What its account can send.
    /// What a check has found against the account, unless a later check has ended that.
    pub finding: Option<AccountFinding>,
    /// The sender domains of the settings that its account cannot send from, although it can from others.
    pub lacking_domains: Vec<String>,
    /// All domains from which its account may send, if a check has listed them.
    pub usable_domains: Option<Vec<String>>,
    /// The only senders whose emails its account does not discard, if a check has listed them.
    pub senders: Option<ValidatedSenders>,
    /// When a relay last announced its `SIZE` in a check, and that size; 0 for no limit. Only rehearsals use it.
    pub announced_size: Option<(OffsetDateTime, u64)>,
    /// When it refused each sender, by [hash](crate::sender_hash), unless it has accepted an email of that sender
    /// since. Rehearsals and problems use it, and the end of an entry lets waiting emails try again.
    pub refused_senders: BTreeMap<u32, OffsetDateTime>,
    /// When it refused a client's email as a sandbox, unless it has accepted one since. Test emails do not count, since
    /// they often go to an approved address. Only rehearsals and displays use it.
    pub sandbox_refused_at: Option<OffsetDateTime>,

    // Its emails.
    /// The start of the last attempt in which it accepted an email or a test email.
    pub accepted_at: Option<OffsetDateTime>,
    /// The last email that failed through the provider's fault. The reply is in the history of the message.
    pub failed_email: Option<(FailureKind, Failure)>,
    /// The start of the current run of failed emails. An accepted email ends the run.
    pub failing_since: Option<OffsetDateTime>,
    /// Whether emails wait that it may have sent. Only problems use it.
    pub has_waiting_copies: bool,
    /// When it last turned out to have refused or deferred all of its recent emails, which a backup then took.
    pub refused_all_at: Option<OffsetDateTime>,

    // Its test emails.
    /// The failure of the last test email, if the provider did not accept it.
    pub failed_test_email: Option<(FailureKind, Failure)>,
    /// The failed delivery of the last test email that has a final result. That email bounced, or its delivery was not
    /// reported in time. `None` if neither happened.
    pub failed_delivery: Option<Failure>,

    // What makes earlier evidence void.
    /// When an operator last cleared its problems, by setting it to `on`.
    pub cleared_at: Option<OffsetDateTime>,
    /// When its settings last changed to another account, or to other credentials.
    pub account_changed_at: Option<OffsetDateTime>,
}

impl Failure {
    pub fn known_cause(&self) -> HealthCause {
        self.cause.clone().unwrap_or(HealthCause::UNKNOWN)
    }
}

impl From<Observations> for Evidence {
    fn from(seen: Observations) -> Self {
        Self { seen }
    }
}

impl From<Evidence> for Observations {
    fn from(evidence: Evidence) -> Self {
        evidence.seen
    }
}

/// What the account can send.
impl Evidence {
    /// The sender domains of the settings that the account cannot send from, although it can from others.
    pub fn lacking_domains(&self) -> &[String] {
        &self.seen.lacking_domains
    }

    /// Why checks say that the account cannot send at all.
    pub fn finding_for_all(&self) -> Option<HealthCause> {
        self.current_finding().map(|finding| finding.cause.clone())
    }

    /// Why checks say that the account cannot send from a sender at `domain`. `is_sender` compares that sender with an
    /// address in lowercase.
    pub fn finding_for(&self, domain: &str, is_sender: impl Fn(&str) -> bool) -> Option<HealthCause> {
        let senders = self.seen.senders.as_ref().filter(|_| self.has_checked_this_account());
        let is_lacking = is_sender_lacking(&self.seen.lacking_domains, senders, domain, is_sender);
        self.finding_for_all().or(is_lacking.then_some(HealthCause::SENDER_NOT_VERIFIED))
    }

    /// Like [`Self::finding_for`], for a sender whose address is known.
    pub fn finding_for_address(&self, sender: &EmailAddress) -> Option<HealthCause> {
        self.finding_for(sender.domain(), |address| sender.as_str().eq_ignore_ascii_case(address))
    }

    /// Whether a check has listed the domains from which the account may send, and this is not among them. Unlike a
    /// finding, that only informs the operator, and changes no email's way.
    pub fn lacks_domain(&self, domain: &str) -> bool {
        let usable = self.seen.usable_domains.as_ref().filter(|_| self.has_checked_this_account());
        usable.is_some_and(|usable| !usable.iter().any(|listed| listed == domain))
    }

    /// The size limit that a relay has announced, in bytes.
    pub fn size_limit(&self) -> Option<u64> {
        let (at, size) = self.seen.announced_size?;
        (size > 0 && !self.predates_account_change(at)).then_some(size)
    }

    /// Whether it has refused the sender with this hash, and nothing has ended that.
    pub fn has_refused_sender(&self, hash: u32) -> bool {
        self.seen.refused_senders.get(&hash).is_some_and(|at| !self.is_cleared_or_outdated(*at))
    }

    /// The hashes of all such senders.
    pub fn refused_senders(&self) -> impl Iterator<Item = u32> {
        self.seen.refused_senders.keys().copied().filter(|hash| self.has_refused_sender(*hash))
    }

    /// Whether it has refused a client's email because our account is in its sandbox, and nothing has ended that.
    pub fn is_in_sandbox(&self, now: OffsetDateTime) -> bool {
        self.seen.sandbox_refused_at.is_some_and(|at| now < at + SANDBOX_DURATION && !self.is_cleared_or_outdated(at))
    }
}

/// Which failures still count.
impl Evidence {
    /// When the last check began.
    pub fn checked_at(&self) -> Option<OffsetDateTime> {
        self.seen.check.map(|(at, _)| at)
    }

    pub fn check_result(&self) -> Option<StepResult> {
        self.seen.check.map(|(_, result)| result)
    }

    /// The start of the last attempt in which it accepted an email or a test email.
    pub fn accepted_at(&self) -> Option<OffsetDateTime> {
        self.seen.accepted_at
    }

    /// When it last accepted an email, or had a better check than before. A check that has passed all along is no sign
    /// of recovery: a relay whose disk is full passes it too.
    pub fn last_sign_at(&self) -> Option<OffsetDateTime> {
        self.seen.accepted_at.max(self.seen.recovered_at)
    }

    /// When an operator set it to `on`, if that was after this time.
    pub fn cleared_after(&self, time: OffsetDateTime) -> Option<OffsetDateTime> {
        self.seen.cleared_at.filter(|at| *at > time)
    }

    /// Why and when an email last failed through its fault, even if that is over.
    pub fn last_failed_email(&self) -> Option<(FailureKind, OffsetDateTime)> {
        self.seen.failed_email.as_ref().map(|(kind, failure)| (*kind, failure.at))
    }

    /// Whether that failure is a slow call, and the first since an accepted email. The email itself may be the cause.
    pub fn has_one_slow_call(&self) -> bool {
        let Some((_, failure)) = &self.seen.failed_email else { return false };
        failure.cause == Some(HealthCause::SLOW) && self.seen.failing_since == Some(failure.at)
    }

    pub fn has_refused_last_test_email(&self) -> bool {
        self.seen.failed_test_email.is_some()
    }

    /// Accepted emails do not show the state of the account, so they do not replace a free check. But if the provider
    /// takes emails and refuses the check, the key may only send. Each further check would fail, and turn urgent emails
    /// away. A key that has passed a check before is not of that kind.
    pub fn is_checked_while_busy(&self) -> bool {
        let cause = self.seen.failed_check.as_ref().and_then(|check| check.cause.as_ref());
        let is_4xx =
            matches!(cause.and_then(HealthCause::reply_class), Some(ReplyClass::Unauthorized | ReplyClass::Other4xx));
        let is_refused = is_4xx || cause == Some(&HealthCause::CREDENTIALS_REFUSED);
        let has_passed = self.seen.passed_at.is_some_and(|at| !self.predates_account_change(at));
        self.seen.is_check_free && (has_passed || !is_refused)
    }

    /// Whether an operator has set the provider to `on`, and no check has begun since.
    pub fn is_unchecked_since_clearing(&self) -> bool {
        self.seen.cleared_at.is_some_and(|cleared_at| self.checked_at().is_none_or(|at| at < cleared_at))
    }

    /// From when on a passed check ends the current outage; `None` if there is no outage.
    pub fn outage_ends_from(&self, now: OffsetDateTime) -> Option<OffsetDateTime> {
        self.current_outage(now).map(|failure| failure.at + self.min_outage(failure))
    }

    /// The last failed email, if the provider was down for it and is still shown as failing.
    pub(super) fn current_outage(&self, now: OffsetDateTime) -> Option<&Failure> {
        let is_outage = matches!(self.seen.failed_email, Some((FailureKind::Outage, _)));
        self.current_email_failure().filter(|_| is_outage && !self.has_just_accepted(now))
    }

    pub(super) fn min_outage(&self, failure: &Failure) -> Duration {
        let is_transient = self.seen.failing_since.is_some_and(|since| failure.at - since <= RECENT_SUCCESS_WINDOW);
        if is_transient { MIN_TRANSIENT_OUTAGE } else { MIN_OUTAGE }
    }

    pub(super) fn current_check_failure(&self) -> Option<&Failure> {
        self.seen.failed_check.as_ref().filter(|failure| self.last_check_failed() && self.is_current(failure))
    }

    /// Accepted emails do not end the failure of a delivery, since they do not show that the provider delivers them.
    pub fn current_delivery_failure(&self) -> Option<&Failure> {
        self.seen.failed_delivery.as_ref().filter(|failure| !self.is_cleared_or_outdated(failure.at))
    }

    pub(super) fn current_finding(&self) -> Option<&AccountFinding> {
        self.seen.finding.as_ref().filter(|finding| !self.predates_account_change(finding.at))
    }

    /// The last failed email, unless its cause is known to be gone.
    pub(super) fn current_email_failure(&self) -> Option<&Failure> {
        let (kind, failure) = self.seen.failed_email.as_ref()?;
        let is_resolved = self.is_ended_by_check(*kind, failure) || self.has_recovered(*kind, failure);
        (self.is_current(failure) && !is_resolved).then_some(failure)
    }

    /// The last failed email, if emails that the provider may have sent still wait for the end of that outage. They are
    /// retried ever more seldom, so checks that pass all along would end the problem after each attempt. Nor does an
    /// operator end it, since the emails can still be held back then.
    pub(super) fn awaited_outage(&self) -> Option<&Failure> {
        let Some((FailureKind::Outage, failure)) = &self.seen.failed_email else { return None };
        let is_over = self.accepted_since(failure.at)
            || self.predates_account_change(failure.at)
            || self.has_recovered(FailureKind::Outage, failure);
        (self.seen.has_waiting_copies && !is_over).then_some(failure)
    }

    /// Whether a later check shows that the cause of a failed email is gone, even if no check noticed the failure.
    fn is_ended_by_check(&self, kind: FailureKind, failure: &Failure) -> bool {
        match kind {
            FailureKind::Outage => self.answered_after(failure.at + self.min_outage(failure)),
            // A start or a reload may have corrected the settings.
            FailureKind::Setup => self.seen.first_passed_at.is_some_and(|at| at > failure.at),
            FailureKind::Refusal => false,
        }
    }

    /// Whether checks saw the same failure as this email, and then saw it end: a check failed around the time of the
    /// email or later, but the most recent check did not fail. Checks detect no refusal, no call that hangs and no
    /// answer in a gateway's own JSON.
    pub(super) fn has_recovered(&self, kind: FailureKind, failure: &Failure) -> bool {
        let check_also_failed =
            self.seen.failed_check.as_ref().is_some_and(|check| check.at > failure.at - SAME_CAUSE_WINDOW);
        let is_checked_since = self.checked_at().is_some_and(|at| at > failure.at);
        let is_detectable = kind != FailureKind::Refusal
            && ![Some(HealthCause::STUCK), Some(HealthCause::FOREIGN_ANSWER)].contains(&failure.cause);
        is_detectable && check_also_failed && is_checked_since && !self.last_check_failed()
    }

    /// When it last passed a check or accepted an email with its present account.
    pub(super) fn worked_at(&self) -> Option<OffsetDateTime> {
        let at = self.seen.passed_at.into_iter().chain(self.seen.accepted_at).max()?;
        (!self.predates_account_change(at)).then_some(at)
    }

    /// Whether all of its emails are rerouted. A relay that refuses every email passes its checks, so no check
    /// ends this. Strangers can cause it with wrong addresses, so it is no failure.
    pub fn refuses_all(&self) -> bool {
        self.seen.refused_all_at.is_some_and(|at| !self.accepted_since(at) && !self.is_cleared_or_outdated(at))
    }

    fn has_checked_this_account(&self) -> bool {
        self.seen.account_changed_at.is_none_or(|at| self.answered_after(at))
    }

    fn predates_account_change(&self, time: OffsetDateTime) -> bool {
        self.seen.account_changed_at.is_some_and(|changed_at| changed_at > time)
    }

    /// Whether the failure still counts: no email was accepted since, and the account is the same. If an operator has
    /// cleared it, it counts until a check is answered, since the provider may still be down.
    pub(super) fn is_current(&self, failure: &Failure) -> bool {
        let is_cleared = self.is_cleared_or_outdated(failure.at) && self.answered_after(failure.at);
        !is_cleared && !self.predates_account_change(failure.at) && !self.accepted_since(failure.at)
    }

    /// Whether a check that began after `time` did not fail. An inconclusive check counts, since it shows that the
    /// provider answers, and some accounts allow no better one.
    pub(super) fn answered_after(&self, time: OffsetDateTime) -> bool {
        let answered_at = self.checked_at().filter(|_| !self.last_check_failed());
        self.seen.passed_at.into_iter().chain(answered_at).any(|at| at > time)
    }

    /// Whether an operator has cleared what happened at this time, or the account has changed since.
    fn is_cleared_or_outdated(&self, time: OffsetDateTime) -> bool {
        self.seen.cleared_at.into_iter().chain(self.seen.account_changed_at).any(|at| at >= time)
    }

    /// Whether it has accepted an email or a test email at this time or later.
    pub fn accepted_since(&self, time: OffsetDateTime) -> bool {
        self.seen.accepted_at.is_some_and(|at| at >= time)
    }

    pub(super) fn has_just_accepted(&self, now: OffsetDateTime) -> bool {
        self.accepted_since(now - RECENT_SUCCESS_WINDOW)
    }

    pub(super) fn check_failed_since(&self, time: OffsetDateTime) -> bool {
        self.seen.failed_check.as_ref().is_some_and(|failure| failure.at >= time)
    }

    pub fn last_check_failed(&self) -> bool {
        matches!(self.seen.check, Some((_, StepResult::Failed)))
    }
}
