//! The promises of `docs/failover.md`, as checks of one run. A check first leaves out the cases that its
//! promise does not cover, and then asserts. The assertions are counted, so that no check can exempt everything.
//!
//! An email that loses more than one reply can be later than promised. After a further lost reply at a provider that
//! recognizes no retry, it waits for its next round; it goes on sooner only if another provider is available and the
//! first reply was lost less than 3 minutes ago. If it returns to a provider that recognizes a retry and loses a reply
//! there again, the 90 s begin again. Only for its first lost reply is a relay cut off after a minute.
//!
//! A provider that may have sent the email is held back. `copies.rs` says for how long.
//!
//! The promises about memory, spare slots and processes have tests with real connections instead.

use std::{
    collections::{BTreeMap, BTreeSet},
    ops::Range,
    time::Duration,
};

use postrider_config::LimitPeriod;
use postrider_email::{
    delivery::{OutcomeClass, Status},
    message::{Priority, UnknownOutcome},
};

use super::{
    copies::Copies,
    history::{Account, Action, Domain, Email, Fault, Flaw, HOUR, History, Kind, MINUTE, Recipient, SECOND},
    provider::Call,
    records::period_end,
    truth::is_foreign,
    world::{Fate, Run, START, STATEMENT},
};

/// After a recovery, a provider may be left alone for this long.
pub const RECOVERY: Duration = Duration::from_secs(20);

/// After this long, a call counts as a failure.
const SLOW_CALL: Duration = Duration::from_secs(15);

/// The concurrent calls that one provider gets by default.
pub const CONCURRENCY: usize = 32;

/// Whether a promise was kept, and if not, why; `None` if it does not cover the case.
pub type Finding = Option<Result<(), String>>;

#[derive(Default)]
pub struct Report {
    pub breaches: Vec<String>,
    /// How many assertions each promise has reached.
    pub assertions: BTreeMap<&'static str, usize>,
    /// Identifies the run that was checked.
    pub fingerprint: Option<String>,
}

impl Report {
    pub fn add(&mut self, promise: &'static str, subject: &str, finding: Finding) {
        *self.assertions.entry(promise).or_default() += usize::from(finding.is_some());
        if let Some(Err(why)) = finding {
            self.breaches.push(format!("{promise}: {subject}: {why}"));
        }
    }
}

pub fn check(history: &History, run: &Run) -> Report {
    let mut report = Report::default();
    for (index, email) in history.emails.iter().enumerate().take(run.fates.len()) {
        let case = Case::new(index, history, run);
        let overview = run
            .overviews
            .get(&index)
            .filter(|_| !case.follows_start() && !case.follows_refused_probe() && !case.may_avoid_slow_provider());
        let checks = [
            ("every email ends", case.ends()),
            ("it leaves in time", case.leaves_in_time()),
            ("a failing provider is avoided", case.avoids_failing_provider()),
            ("a slow provider is avoided", case.avoids_slow_provider()),
            ("a code reaches its backup in time", case.reaches_backup_in_time()),
            ("no needless duplicate", case.is_not_doubled()),
            ("its possible copies are limited", case.copies.are_limited()),
            ("a retry is recognized", case.retries_under_its_key()),
            ("traffic returns", case.returns_to_first_provider()),
            ("its retries are few", case.is_retried_seldom()),
            ("a provider that has refused it is left alone", case.spares_refusing_provider()),
            ("what is shown is done", case.respects_what_is_shown()),
            ("the overview names its provider", overview.and_then(|overview| overview.check(email, &case.calls))),
            ("a stuck provider is shown as failing", case.sees_stuck_provider_failing()),
            ("HOLD causes no duplicate", case.is_held_from_duplicates()),
            ("its results are true", case.has_true_results()),
            ("it is not sent after its end", case.is_not_sent_after_its_end()),
            ("it is not sent after its report", case.is_not_sent_after_its_report()),
            ("its claims are few", case.is_claimed_seldom()),
            ("a foreign answer is not asked for twice", case.spares_foreign_gateway()),
            ("a gateway with foreign answers is asked last", case.asks_foreign_gateway_last()),
        ];
        for (promise, finding) in checks {
            report.add(promise, &format!("email {index}"), finding);
        }
    }
    for (index, account) in history.providers.iter().enumerate() {
        let calls: Vec<Call> = run.calls.iter().filter(|call| call.provider == index).copied().collect();
        for (period, limit) in account.limits.iter() {
            report.add("a limit that is reached is kept", period.as_str(), keeps_limit(period, limit, &calls));
        }
        for (fault, during) in &account.incidents {
            let calls: Vec<Call> = calls.iter().filter(|call| during.contains(&call.start)).copied().collect();
            let subject = format!("{fault:?}");
            // A process may crash before it has stored what it has found out, and an operator's `on` clears that.
            let turned_on = account.incidents.iter().filter(|(fault, _)| *fault == Fault::TurnedOff);
            let mut resets = Vec::from_iter(turned_on.map(|(_, during)| during.end).chain(run.crashes.iter().copied()));
            // A relay that turns all recipients away has not shown its fault, and seems to work.
            resets.extend(calls.iter().filter(|call| call.fault.is_none() && !call.offered[0]).map(|call| call.start));
            for calls in calls.chunk_by(|call, next| !resets.iter().any(|at| (call.start..next.start).contains(at))) {
                report.add("an outage gets few calls", &subject, is_spared(*fault, calls));
            }
            report.add("a throttled provider is used", &subject, carries_its_rate(*fault, &calls));
            report.add("few emails are lost", &subject, loses_few_emails(history, *fault, &calls));
        }
    }
    report
}

pub fn require(holds: bool, why: impl FnOnce() -> String) -> Finding {
    Some(if holds { Ok(()) } else { Err(why()) })
}

/// A provider that refuses every email gets only a few calls a minute. `calls` are those during the fault.
fn is_spared(fault: Fault, calls: &[Call]) -> Finding {
    use Fault::{AsksToWait, Defers, Down, Errs, QuotaUsedUp, WrongKey};
    if !matches!(fault, Down { .. } | Errs { .. } | QuotaUsedUp | WrongKey | Defers | AsksToWait) {
        return None;
    }
    // An email that the provider refuses for a reason of its own does not show the outage.
    let calls = Vec::from_iter(calls.iter().filter(|call| call.fault.is_some()));
    // Finding the outage takes five failed calls, and those that are under way by then.
    // Deferrals count only if they are of different emails.
    let mut emails = BTreeSet::new();
    let fifth = calls.iter().filter(|call| emails.insert(call.email) || fault != Fault::Defers).nth(4)?;
    let later = &calls[calls.partition_point(|call| call.start < fifth.start + 20 * SECOND)..];
    // Four deferred emails do not open the circuit, and each is retried.
    let max = if fault == Fault::Defers { 18 } else { 10 };
    let crowded = later.windows(max + 1).find(|calls| calls[max].start - calls[0].start < MINUTE);
    require(crowded.is_none(), || format!("over {max} calls in the minute from {:?}", crowded.unwrap()[0].start))
}

fn keeps_limit(period: LimitPeriod, limit: u64, calls: &[Call]) -> Finding {
    let mut sent = BTreeMap::<_, u64>::new();
    for call in calls.iter().filter(|call| call.delivers) {
        *sent.entry(period_end(period, START + call.start)).or_default() += 1;
    }
    let max = sent.into_values().max().filter(|max| *max >= limit)?;
    require(max == limit, || format!("{max} emails, and the limit is {limit}"))
}

fn carries_its_rate(fault: Fault, calls: &[Call]) -> Finding {
    let Fault::Throttles { per_second, .. } = fault else { return None };
    let accepted = calls.iter().filter(|call| call.delivers).count();
    let rate = accepted as f64 / (calls.last()?.end - calls.first()?.start).as_secs_f64();
    require(rate >= 0.8 * f64::from(per_second), || format!("it carried only {rate:.2} emails a second"))
}

/// A provider that accepts emails and does not deliver them gets no more than are needed to find its recovery.
fn loses_few_emails(history: &History, fault: Fault, calls: &[Call]) -> Finding {
    let has_backup = history.providers.len() > 1;
    let holds = match fault {
        Fault::Suspended => {
            let is_paced = calls.windows(2).all(|pair| pair[1].start - pair[0].start >= 15 * MINUTE);
            let risks_urgent = has_backup && calls.iter().any(|call| history.emails[call.email].is_urgent());
            is_paced && !risks_urgent
        }
        // Only an email can show that the quota is renewed, and without a backup there is no other way out.
        Fault::DropsForQuota if has_backup => calls.len() <= 1,
        Fault::Blocked | Fault::NeverDelivers => calls.is_empty(),
        _ => return None,
    };
    require(holds, || format!("these were lost there: {calls:?}"))
}

/// The times in which Postrider cannot be expected to send through a provider.
pub fn impairments(account: &Account) -> Vec<Range<Duration>> {
    let impairment = |(fault, during): &(Fault, Range<Duration>)| {
        let aftermath = match fault {
            // Its Retry-After, with jitter.
            Fault::AsksToWait => 66 * SECOND,
            // The longest time between trials, and the wait for an email that can be one.
            Fault::Suspended => 90 * MINUTE,
            _ => Duration::ZERO,
        };
        during.start..during.end + aftermath
    };
    account.incidents.iter().map(impairment).collect()
}

pub fn works(account: &Account, during: Range<Duration>) -> bool {
    impairments(account).iter().all(|fault| fault.end <= during.start || during.end <= fault.start)
}

/// One email, and the calls for it.
pub struct Case<'a> {
    pub history: &'a History,
    pub run: &'a Run,
    pub email: &'a Email,
    pub fate: &'a Fate,
    pub calls: Vec<Call>,
    copies: Copies<'a>,
}

impl<'a> Case<'a> {
    pub fn new(index: usize, history: &'a History, run: &'a Run) -> Self {
        let calls = run.calls.iter().filter(|call| call.email == index).copied().collect();
        let (email, fate) = (&history.emails[index], &run.fates[index]);
        Self { history, run, email, fate, calls, copies: Copies::of(index, history, run) }
    }

    pub fn kind(&self, call: &Call) -> Kind {
        self.history.providers[call.provider].kind
    }

    pub fn lost_replies(&self) -> impl Iterator<Item = &Call> {
        self.calls.iter().filter(|call| call.class == OutcomeClass::OutcomeUnknown)
    }

    /// Whether Postrider must think that it may have been sent: a reply was lost, or a crash has left an attempt open.
    pub fn may_be_sent(&self) -> bool {
        self.lost_replies().next().is_some() || self.fate.interruptions.iter().any(|one| one.provider.is_some())
    }

    pub fn has_had(&self, action: Action) -> bool {
        self.fate.acted_at.is_some() && self.email.action.is_some_and(|(own, _)| own == action)
    }

    /// Whether the caller or an operator accepts a duplicate.
    fn is_resent(&self) -> bool {
        self.email.policy == UnknownOutcome::Resend || self.has_had(Action::Retry)
    }

    fn has_class(&self, class: OutcomeClass) -> bool {
        self.calls.iter().any(|call| call.class == class)
    }

    /// Whether a relay has turned its recipient away, and no backup would take it. It then rightly waits for its backoff.
    fn is_deferred_by_all(&self) -> bool {
        let has_only_relays = self.history.providers.iter().all(|account| account.kind == Kind::Relay);
        let is_deferred_everywhere = has_only_relays && matches!(self.email.domain, Domain::Dead | Domain::Throttling);
        let is_deferral = |call: &&Call| call.class == OutcomeClass::Deferred && call.fault != Some(Fault::Defers);
        let is_set_aside =
            |call: &&Call| call.fault == Some(Fault::RefusesOtherDomains) && self.history.providers.len() > 1;
        let mut deferrals = self.calls.iter().filter(|call| is_deferral(call) || is_set_aside(call));
        deferrals.any(|call| is_deferred_everywhere || !self.has_working_backup(call.provider, call.start))
    }

    /// Whether a relay has deferred a further recipient while it failed the first.
    fn is_partly_deferred(&self) -> bool {
        let fails_first = |call: &Call| self.kind(call) == Kind::Relay && call.is_unclear && call.offered[0];
        self.email.recipients().any(|recipient| recipient == Recipient::Deferred) && self.calls.iter().any(fails_first)
    }

    /// The calls in which the provider has refused it for its feature.
    fn refusals_by(&self, provider: usize) -> impl Iterator<Item = &Call> {
        let refuses = !self.history.providers[provider].takes(self.email);
        self.calls.iter().filter(move |call| refuses && call.provider == provider && call.fault.is_none())
    }

    fn is_held(&self) -> bool {
        self.email.policy == UnknownOutcome::Hold && self.may_be_sent()
    }

    pub fn has_flawed_company(&self) -> bool {
        self.history.emails.iter().any(|email| email.flaw.is_some())
    }

    /// Whether a provider besides this one has worked for a while before `at`, and goes on for a minute and a half.
    fn has_working_backup(&self, provider: usize, at: Duration) -> bool {
        let during = at.saturating_sub(RECOVERY)..at + 90 * SECOND;
        self.accounts().any(|(index, account)| index != provider && works(account, during.clone()))
    }

    /// The providers that take the email while they work, with their indexes.
    fn accounts(&self) -> impl Iterator<Item = (usize, &Account)> {
        let is_unread = |index| self.calls.iter().any(|call| call.provider == index && is_foreign(call));
        let accounts = self.history.providers.iter().enumerate();
        accounts.filter(move |(index, account)| account.takes(self.email) && !is_unread(*index))
    }

    /// Whether no provider takes it for one of its recipients.
    fn has_no_provider(&self) -> bool {
        let is_declined = self.email.recipients().any(|recipient| recipient == Recipient::Declined);
        let declines_recipient =
            |(index, account): (usize, &Account)| is_declined && index == 0 && account.kind == Kind::Relay;
        (self.history.providers.len() == 1 && self.has_class(OutcomeClass::Declined))
            || self.accounts().all(declines_recipient)
    }

    /// When a provider began to accept it, or to send it and report that.
    fn left_at(&self) -> Option<Duration> {
        let is_reported = |call: &Call| call.delivers && self.history.providers[call.provider].reports_after.is_some();
        self.calls.iter().find(|call| call.class == OutcomeClass::Accepted || is_reported(call)).map(|call| call.start)
    }

    fn ends(&self) -> Finding {
        let Some((status, at)) = self.fate.end else {
            // A history ends long before `retry.longest_wait`.
            // A crash can lose an acceptance, and the email then waits to be sent again.
            let is_open = self.left_at().is_none() || !self.fate.interruptions.is_empty();
            let is_deferred = self.is_deferred_by_all() && (is_open || self.email.recipients().count() > 1);
            let is_refused = (0..self.history.providers.len()).any(|index| self.refusals_by(index).next().is_some());
            return require(is_deferred || (is_refused && (self.has_no_provider() || self.is_held())), || {
                "it has not ended".to_owned()
            });
        };
        let has_expired = self.email.valid_for.is_some_and(|time| self.email.at + time <= at);
        let (may_be_sent, is_canceled) = (self.may_be_sent(), self.has_had(Action::Cancel));
        let has_no_provider = self.has_no_provider() || self.has_had(Action::Suppress);
        let has_reached_some = self.email.recipients().count() > 1 && self.calls.iter().any(|call| call.delivers);
        let is_allowed = match status {
            Status::SuccessSent => self.left_at().is_some() || has_reached_some,
            Status::Expired => has_expired && !may_be_sent,
            Status::Canceled => is_canceled && !may_be_sent,
            Status::FailedOutcomeUnknown => {
                self.is_held() || (may_be_sent && (has_expired || is_canceled || has_no_provider))
            }
            Status::FailedNotRetryable => has_no_provider,
            _ if has_expired && has_reached_some => true,
            // Ten rounds with the default backoff take 45 minutes, less their jitter.
            _ => (self.email.flaw.is_some() || has_no_provider) && self.email.at + 40 * MINUTE <= at,
        };
        require(is_allowed, || format!("it ended as {status:?} at {at:?}"))
    }

    /// From when on nothing that has happened to this email itself keeps it from leaving.
    fn free_from(&self) -> Duration {
        let excused_until = |call: &Call| {
            // A provider that has just left the email unanswered is not left, even if it has recovered meanwhile.
            let before = self.calls.iter().find(|other| other.end == call.start && other.fault == Some(Fault::Silent));
            let is_last_left = !self.has_working_backup(call.provider, call.start)
                || before.is_some_and(|before| !self.has_working_backup(call.provider, before.start));
            let is_relay = self.kind(call) == Kind::Relay;
            let has_lost_before = self.lost_replies().any(|lost| lost.start < call.start);
            match call.class {
                OutcomeClass::OutcomeUnknown
                    if is_relay && (is_last_left || has_lost_before || !self.email.is_urgent()) =>
                {
                    call.end.max(call.start + MINUTE)
                }
                // With the time that it then has to leave, this makes 90 s.
                OutcomeClass::OutcomeUnknown if self.is_first_loss_at_its_provider(call) => call.start + MINUTE,
                OutcomeClass::OutcomeUnknown | OutcomeClass::Unavailable if is_last_left => call.end,
                _ => Duration::ZERO,
            }
        };
        let lease_ends = self.fate.interruptions.iter().map(|interruption| interruption.lease_end);
        self.calls.iter().map(excused_until).chain(lease_ends).fold(self.email.at, Duration::max)
    }

    /// A provider that recognizes a retry also gets one when the email has come back to it from another provider.
    fn is_first_loss_at_its_provider(&self, call: &Call) -> bool {
        let previous = self.calls.iter().rfind(|other| other.start < call.start);
        let has_come_back = previous.is_some_and(|previous| previous.provider != call.provider);
        let first = self.lost_replies().find(|lost| lost.provider == call.provider);
        first.is_some_and(|first| first.start == call.start) || (has_come_back && self.kind(call) == Kind::ApiWithKeys)
    }

    /// Whether it rightly waits for its backoff, since each further attempt could be one more copy. That is so after a
    /// further lost reply at a provider without keys, unless a backup works and the first was lost in the last 3 minutes.
    fn backs_off(&self) -> bool {
        let Some(first) = self.lost_replies().next() else { return false };
        // An interrupted attempt is a lost reply too.
        let interrupted = self.fate.interruptions.iter().find(|interruption| interruption.provider.is_some());
        if interrupted.is_some_and(|interruption| self.lost_replies().any(|call| interruption.lease_end < call.start)) {
            return true;
        }
        let mut risky = self.lost_replies().skip(1).filter(|call| self.kind(call) != Kind::ApiWithKeys);
        risky.any(|call| !self.has_working_backup(call.provider, call.start) || first.start + 3 * MINUTE <= call.end)
    }

    /// Whether a provider has failed it three times, and has accepted another email after each of the first two. It then
    /// looks like the cause of the failures, and waits for its backoff.
    fn looks_at_fault(&self) -> bool {
        (0..self.history.providers.len()).any(|provider| {
            let is_failure = |call: &&Call| call.provider == provider && call.fault.is_some();
            let failures = Vec::from_iter(self.calls.iter().filter(is_failure));
            let accepted =
                self.run.calls.iter().filter(|call| call.provider == provider && call.class == OutcomeClass::Accepted);
            let is_singled_out =
                |pair: &&[&Call]| accepted.clone().any(|call| (pair[0].end..pair[1].end).contains(&call.start));
            failures.windows(2).filter(is_singled_out).count() >= 2
        })
    }

    /// Whether calls that take long have filled all slots of a provider, which is then busy and not down.
    fn meets_full_provider(&self, until: Duration) -> bool {
        let is_long = |call: &&Call| call.end - call.start > RECOVERY && call.start < until && self.email.at < call.end;
        let is_excused =
            |call: &&Call| call.fault == Some(Fault::Slow) || !self.has_working_backup(call.provider, call.start);
        self.run.calls.iter().filter(is_long).filter(is_excused).count() >= CONCURRENCY
    }

    /// How long it may take once a provider works.
    fn allowed_delay(&self) -> Duration {
        let flaws: Vec<Flaw> = self.history.emails.iter().filter_map(|email| email.flaw).collect();
        let only_transient_errors =
            |account: &Account| account.incidents.iter().all(|(fault, _)| *fault == Fault::TransientError);
        match (flaws.first(), &self.history.providers[..]) {
            (Some(Flaw::UnverifiedSender), _) => 2 * SECOND,
            (None, [only]) if only_transient_errors(only) && only.incidents.len() == 1 => 10 * SECOND,
            // Each of these emails looks like a fault of the provider until another one is accepted.
            (Some(_), _) => RECOVERY * flaws.len() as u32,
            (None, [_]) => RECOVERY,
            (None, _) => 30 * SECOND,
        }
    }

    /// Promises 1, 2, 3 and 5: the delay after its arrival, after a lost reply, and after a recovery.
    fn leaves_in_time(&self) -> Finding {
        let has_failed = self.fate.end.is_some_and(|(status, _)| status.is_failed()) && self.has_no_provider();
        let waits_for_backoff =
            self.backs_off() || self.is_deferred_by_all() || self.is_partly_deferred() || self.looks_at_fault();
        if self.email.flaw.is_some()
            || has_failed
            || self.fate.acted_at.is_some()
            || self.is_held()
            || waits_for_backoff
        {
            return None;
        }
        let (free_from, allowed) = (self.free_from(), self.allowed_delay());
        let mut deadlines = Vec::new();
        for (index, account) in self.accounts() {
            let recoveries = impairments(account).into_iter().map(|fault| fault.end).filter(|end| *end > free_from);
            for start in recoveries.chain([free_from]) {
                let deadline = self.copies.excused_until(index, start).map(|until| until.max(start + allowed));
                deadlines.extend(deadline.filter(|deadline| works(account, start..*deadline)));
            }
        }
        // One transient error is no reason to wait for the end of its incident.
        if allowed == 10 * SECOND {
            deadlines.push(free_from + allowed);
        }
        let deadline = deadlines.into_iter().min()?;
        let expires_before = self.email.valid_for.is_some_and(|time| self.email.at + time <= deadline);
        let has_left = self.left_at().is_some_and(|at| at <= deadline);
        if expires_before || self.meets_full_provider(deadline) {
            return None;
        }
        require(has_left, || {
            format!("it arrived at {:?}, was due by {deadline:?}, and left at {:?}", self.email.at, self.left_at())
        })
    }

    /// Once a provider is shown as failing, emails leave within 2 s through one that is shown as working.
    fn avoids_failing_provider(&self) -> Finding {
        let [first, backup, ..] = &self.fate.shown[..] else { return None };
        let at = self.email.at;
        let backup_works = !backup.is_failing
            && self.history.providers[1].takes(self.email)
            && works(&self.history.providers[1], at.saturating_sub(4 * MINUTE)..at + SECOND * 3);
        let is_disturbed = self.fate.acted_at.is_some() || !self.fate.interruptions.is_empty();
        if !first.is_failing
            || !backup_works
            || is_disturbed
            || self.has_flawed_company()
            || self.history.emails.len() > 300
        {
            return None;
        }
        // The views learn with the next periodic job that a slow call has succeeded.
        let is_slow_success = |call: &Call| call.provider == 0 && call.fault == Some(Fault::Slow) && call.delivers;
        if self.run.calls.iter().any(|call| is_slow_success(call) && (call.end..call.end + 11 * SECOND).contains(&at)) {
            return None;
        }
        // An ordinary email still goes to a provider that fails quickly, and waits for its turn if that has begun to hang.
        // An expiry does not bring an email ahead of such emails in its lane.
        let provider = &self.history.providers[0];
        let is_new = provider.fault_at(at).is_some_and(|(_, during)| at < during.start + 90 * SECOND);
        let is_claimed_late = self.fate.claims.first().is_some_and(|claim| claim.at > at + SECOND);
        let waits_in_lane = self.email.priority != Priority::High && is_claimed_late;
        let waits_its_turn = !self.email.is_urgent() || waits_in_lane;
        if provider.incidents.len() > 1 && is_new && waits_its_turn {
            return None;
        }
        // Where a check passes and emails fail, only an email can show a recovery.
        let probe = self.calls.first().filter(|call| call.provider == 0 && call.start < at + SECOND);
        if let Some(probe) = probe.filter(|call| call.class == OutcomeClass::OutcomeUnknown || call.end > at + SECOND) {
            let is_same_fault = self.run.calls.iter().any(|call| call.end <= at && call.fault == probe.fault);
            let could_be_checked = probe.fault == Some(Fault::Silent);
            let is_needless = (self.email.is_urgent() && is_same_fault) || could_be_checked;
            // A provider that refuses another sender is shown as failing, and is not avoided for that.
            let has_changed =
                provider.refuses.is_some() || (provider.incidents.len() > 1 && (is_new || !is_same_fault));
            return (is_needless && !has_changed).then(|| Err(format!("it was a probe: {probe:?}")));
        }
        // Each ordinary email of a burst is a probe if one is due. Those that find no slot wait until the others are slow.
        let holds_slot = |call: &&Call| call.provider == 0 && (call.start..call.end).contains(&(at + SECOND));
        let running = || self.run.calls.iter().filter(holds_slot);
        let is_probing = running().any(|call| at < call.start + SLOW_CALL);
        let queues_as_probe = waits_its_turn && is_probing && running().count() >= CONCURRENCY;
        let deadline = at + 2 * SECOND + if queues_as_probe { SLOW_CALL } else { Duration::ZERO };
        require(self.left_at().is_some_and(|left| left <= deadline), || {
            format!("it arrived at {at:?} and left at {:?}", self.left_at())
        })
    }

    /// Only a lost reply under `RESEND`, or an error after which the provider has sent the email, causes a duplicate. A
    /// slow provider causes none, except of a code that is cut.
    fn is_not_doubled(&self) -> Finding {
        if self.calls.len() < 2 {
            return None;
        }
        let copies_for = |recipient: usize| self.calls.iter().filter(|call| call.reached[recipient]).count();
        let copies = (0..3).map(copies_for).max()?;
        let unclear = || self.calls.iter().filter(|call| call.is_unclear);
        let may_resend = |call: &Call| self.is_resent() || call.class != OutcomeClass::OutcomeUnknown;
        let is_worth_waiting = |call: &Call| call.fault == Some(Fault::Slow) && !self.is_cut(call);
        let may_double = unclear().any(|call| call.delivers && !is_worth_waiting(call) && may_resend(call));
        // While a backup works, each provider that gives no clear answer sends one copy at most.
        let is_turned_away =
            self.email.recipients().any(|one| matches!(one, Recipient::Deferred | Recipient::Declined));
        let had_backup = !is_turned_away && unclear().all(|call| self.has_working_backup(call.provider, call.start));
        // Otherwise promise 9 allows 20 without a clear answer, and the accepted one follows.
        let max = if had_backup { self.history.providers.len() } else { 21 };
        // A crash can lose the record of an acceptance.
        // Another account does not know the keys.
        let is_replaced =
            self.history.emails.iter().any(|email| email.crash.is_some_and(|crash| crash.replaces_accounts));
        let crashes =
            if is_replaced && self.is_resent() { self.run.crashes.len() } else { self.fate.interruptions.len() };
        // Without a suppressed recipient, a retry is another request.
        let is_changed = self.has_had(Action::Retry) || (self.has_had(Action::Suppress) && self.is_resent());
        let further = crashes + usize::from(is_changed);
        require(copies <= further + if may_double { max } else { 1 }, || format!("it was delivered {copies} times"))
    }

    /// A provider that recognizes a retry is asked again before another one, unless it is down. A code does not wait
    /// for that if it has a backup.
    fn retries_under_its_key(&self) -> Finding {
        if self.email.is_code() && self.history.providers.len() > 1 {
            return None;
        }
        let position = self.calls.iter().position(|call| call.class == OutcomeClass::OutcomeUnknown)?;
        // After a crash, that call is the retry.
        if self.fate.interruptions.iter().any(|interruption| interruption.lease_end < self.calls[position].start) {
            return None;
        }
        let [lost, next, ..] = &self.calls[position..] else { return None };
        let is_recent_failure =
            |call: &&Call| call.provider == lost.provider && call.fault.is_some() && call.start <= next.start;
        let may_be_down = self.run.calls.iter().filter(is_recent_failure).count() >= 5
            || self.has_failed_half(lost.provider, next.start)
            || self.history.providers[lost.provider].incidents.len() > 1
            || self.history.providers[lost.provider].is_ever_turned_off();
        let is_pressed = self.email.valid_for.is_some_and(|time| self.email.at + time < next.start + MINUTE);
        if self.kind(lost) != Kind::ApiWithKeys
            || is_foreign(lost)
            || self.refusals_by(lost.provider).next().is_some()
            || may_be_down
            || is_pressed
        {
            return None;
        }
        require(next.provider == lost.provider, || format!("{next:?}"))
    }

    /// Whether the provider has failed half of at least five calls in half a minute, which opens its circuit too.
    fn has_failed_half(&self, provider: usize, until: Duration) -> bool {
        let calls = Vec::from_iter(self.run.calls.iter().filter(|call| call.provider == provider && call.end <= until));
        calls.iter().any(|last| {
            let window = calls.iter().filter(|call| call.end <= last.end && last.end < call.end + 30 * SECOND);
            let count = window.clone().count();
            count >= 5 && 2 * window.filter(|call| call.fault.is_some()).count() >= count
        })
    }

    /// The first provider gets its traffic back within 5 minutes, and within one after a transient failure.
    fn returns_to_first_provider(&self) -> Finding {
        let [first, _, ..] = &self.history.providers[..] else { return None };
        if !first.takes(self.email) || !self.fate.interruptions.is_empty() {
            return None;
        }
        let is_transient = matches!(first.incidents[..], [(Fault::TransientError, _)]);
        // Beside a working backup, only emails that could be lost would show the recovery of these.
        let is_demoted = matches!(first.incidents[..], [(Fault::Suspended | Fault::DropsForQuota, _)]);
        let at = self.email.at;
        let is_due = if is_transient {
            self.run.calls.iter().all(|call| call.fault != Some(Fault::TransientError) || call.end + MINUTE < at)
        } else {
            // A call that still hangs shows its failure only when it ends.
            let is_settled = |call: &Call| {
                call.provider > 0 || call.fault.is_none() || !(call.end..call.end + 4 * MINUTE).contains(&at)
            };
            works(first, at.saturating_sub(5 * MINUTE)..at + SECOND) && self.run.calls.iter().all(is_settled)
        };
        // A provider that is being probed gets only a few emails of a burst.
        let is_in_burst = self.history.emails.iter().filter(|email| email.at.abs_diff(at) < SECOND).count() > 2;
        let is_hanging =
            |call: &&Call| call.provider == 0 && call.fault.is_some() && (call.start..call.end).contains(&at);
        let is_full = self.run.calls.iter().filter(is_hanging).count() >= CONCURRENCY;
        // Each probe of a gateway that answers with JSON of its own may be a duplicate, so they are ever rarer.
        let last_answer = self
            .run
            .calls
            .iter()
            .rfind(|call| call.provider == 0 && call.end < at && (call.delivers || is_foreign(call)));
        if last_answer.is_some_and(is_foreign) || self.avoids_first_after_cut() {
            return None;
        }
        if !is_due || is_demoted || is_full || is_in_burst || self.has_flawed_company() {
            return None;
        }
        let call = self.calls.first()?;
        require(call.provider == 0, || format!("it arrived at {at:?} and went to {call:?}"))
    }

    /// An email that is itself at fault gets few attempts, once providers have accepted three others.
    fn is_retried_seldom(&self) -> Finding {
        let first = self.calls.first().filter(|_| self.email.flaw == Some(Flaw::CausesError))?;
        let mut shown_at = first.end;
        for _ in 0..3 {
            let accepted = self.run.calls.iter().find(|call| call.delivers && call.start > shown_at);
            shown_at = accepted.filter(|_| self.history.providers.len() == 1)?.end + RECOVERY;
        }
        let later = self.calls.iter().filter(|call| call.start > shown_at).count();
        require(later <= 11, || format!("it got {later} more attempts"))
    }

    /// Promise 7. The first provider keeps its own retries of an email that it defers, or whose sender it refuses.
    fn spares_refusing_provider(&self) -> Finding {
        let (index, account) = self.history.providers.iter().enumerate().find(|(_, one)| !one.takes(self.email))?;
        // The first answer of a relay about its quota may be a refusal of this email, which then waits for nobody.
        let follows_refusal = |offer: &Duration| {
            let mut earlier = self.calls.iter().filter(|call| call.provider != index && call.end == *offer);
            earlier.any(|call| {
                call.class == OutcomeClass::QuotaUsedUp && self.history.providers[call.provider].kind == Kind::Relay
            })
        };
        let mut offers = Vec::from_iter(self.refusals_by(index).map(|call| call.start));
        offers.retain(|offer| !follows_refusal(offer));
        let has_waited = self.fate.end.is_none_or(|(_, at)| offers.first().is_some_and(|first| *first + MINUTE < at));
        // A crash loses the refusals of its round.
        let has_deferred_recipient = self.email.recipients().any(|recipient| recipient == Recipient::Deferred);
        let is_deferred_elsewhere = has_deferred_recipient
            || self.calls.iter().any(|call| call.provider != index && call.class == OutcomeClass::Deferred);
        let waits_for_another = !self.has_no_provider() && !is_deferred_elsewhere && self.fate.interruptions.is_empty();
        // An operator who turns it on ends its backoff.
        let is_turned_on = account.is_ever_turned_off();
        if !has_waited || !waits_for_another || self.is_held() || is_turned_on || (index == 0 && !account.declines()) {
            return None;
        }
        let per_hour = if account.declines() && self.email.valid_for.is_none() { 4 } else { 20 };
        let exceeds = |max: usize, time| offers.windows(max + 1).any(|offers| offers[max] - offers[0] < time);
        require(!exceeds(1, MINUTE) && !exceeds(per_hour, HOUR), || {
            format!("it was offered {} times, first at {:?}", offers.len(), &offers[..offers.len().min(6)])
        })
    }

    /// A process that has just started tests a refused account, since its settings may have been mended.
    fn follows_start(&self) -> bool {
        self.run.crashes.iter().any(|at| (*at..*at + MINUTE).contains(&self.email.at))
    }

    /// A probe that is refused for a reason of its own does not renew the stored failure,
    /// so only its process knows that the next must wait.
    fn follows_refused_probe(&self) -> bool {
        let is_recent = |call: &&Call| (call.start..call.start + 16 * SECOND).contains(&self.email.at);
        let mut recent = self.run.calls.iter().filter(is_recent);
        recent.any(|call| {
            call.fault.is_none() && call.class != OutcomeClass::Accepted && self.fate.shown[call.provider].is_failing
        })
    }

    /// A provider that is shown as unavailable when an email is offered does not get it.
    fn respects_what_is_shown(&self) -> Finding {
        if self.follows_start() || !self.fate.shown.iter().any(|shown| shown.is_unavailable) {
            return None;
        }
        let call = self.calls.first().filter(|call| call.start <= self.email.at + STATEMENT);
        require(call.is_none_or(|call| !self.fate.shown[call.provider].is_unavailable), || format!("{call:?}"))
    }

    /// A provider is shown as failing once calls have held all its slots for over a minute. Such calls can outlast
    /// their fault. So this does not hold for a provider that has accepted an email in a spare slot since they began.
    fn sees_stuck_provider_failing(&self) -> Finding {
        let at = self.email.at;
        let hanging: Vec<_> =
            self.run.calls.iter().filter(|call| call.start + 65 * SECOND < at && at < call.end).collect();
        let is_stuck = |index: &usize| {
            let accepted =
                self.run.calls.iter().filter(|call| call.provider == *index && call.class == OutcomeClass::Accepted);
            let last_accepted = accepted.filter(|call| call.end <= at).map(|call| call.start).max();
            let is_later = |call: &Call| last_accepted.is_none_or(|accepted| call.start >= accepted);
            hanging.iter().filter(|call| call.provider == *index && is_later(call)).count() >= CONCURRENCY
        };
        let stuck = (0..self.history.providers.len()).find(is_stuck)?;
        require(self.fate.shown[stuck].is_failing, || format!("provider {stuck} was not at {at:?}"))
    }
}
