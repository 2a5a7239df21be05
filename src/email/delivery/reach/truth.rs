//! Tries every small story against the truth: up to three attempts at two providers, with every reply; each true report,
//! absent, early, late or out of order; and an operator's retry, cancellation or confirmation.
//!
//! A story has only what Postrider sees. [`Call::truths`] lists all that can really have happened behind it, and the
//! checks must hold for each. Where two truths conflict, only `UNKNOWN` passes. Two everyday stories are exceptions:
//!
//! - **A report after a lost reply is believed.** The provider may have refused the email and reported that, but nearly
//!   always it has taken the email. Otherwise each such email would be sent twice.
//! - **An operator is believed,** who confirms an email after a server error has bounced, while a later attempt at that
//!   provider is in doubt.

use std::{sync::LazyLock, time::Duration};

use time::{OffsetDateTime, macros::datetime};

use crate::{
    delivery::{
        Attempt, Bounce, BounceReason, Canceler, DeliveryEvent, DeliveryEventKind, Event, HistoryEntry, Lease, Outcome,
        OutcomeClass, OutcomeScope, PartialReports, ProviderName, ProviderSignal, Reach, RecordedEvent, ReportUse,
        Retry, RetryPolicy, Round, Row, Settlement, Status, StoredMessage, Verdict, next,
    },
    message::{MessageId, RecipientIndex, UnknownOutcome},
};

const ADA: RecipientIndex = RecipientIndex(0);
const START: OffsetDateTime = datetime!(2026-01-01 0:00 UTC);
const STEP: Duration = Duration::from_millis(100);
const MINUTE: Duration = Duration::from_mins(1);

static POLICY: LazyLock<RetryPolicy> =
    LazyLock::new(|| RetryPolicy { max_rounds: Some(3), ..RetryPolicy::from(&postrider_config::Retry::default()) });

#[derive(Clone, Copy, Debug)]
struct Setting {
    /// The time between two attempts. An operator always takes a minute.
    gap: Duration,
    /// How far the providers' clocks are ahead.
    clock_offset: time::Duration,
    policy: UnknownOutcome,
    max_attempts: usize,
}

#[derive(Clone, Copy, Debug, PartialEq)]
enum Reply {
    Accepted,
    Rejected,
    Refused,
    Deferred,
    ServerError,
    Lost,
}

#[derive(Clone, Copy, Debug, PartialEq)]
enum Report {
    Delivery,
    Delay,
    Bounce,
    NoSuchAddress,
}

/// When the thing happened that a report tells of.
#[derive(Clone, Copy, Debug, PartialEq)]
enum Stamp {
    DuringCall,
    JustNow,
}

#[derive(Clone, Copy, Debug, PartialEq)]
enum Truth {
    NotTaken,
    /// The provider has taken the email, and Ada has it or will get it.
    Arrives,
    Bounces,
}

#[derive(Clone, Copy, Debug)]
enum Step {
    /// An attempt, perhaps with a report that overtakes its reply.
    Call(&'static str, Reply, Option<Report>),
    /// A report about the attempt with this index.
    Post(usize, Report, Stamp),
    Cancel,
    Confirm,
}

#[derive(Clone, Copy)]
struct Call {
    provider: &'static str,
    began_at: OffsetDateTime,
    reply: Reply,
    report: Option<(Report, Stamp)>,
}

#[derive(Clone)]
struct World {
    setting: Setting,
    now: OffsetDateTime,
    story: Vec<Step>,
    calls: Vec<Call>,
    message: StoredMessage,
    withheld: Vec<RecordedEvent>,
}

/// The stories in which the sending has ended.
#[derive(Debug, Default)]
struct Counts {
    ended: usize,
    unknown: usize,
}

impl Reply {
    const ALL: [Self; 6] =
        [Self::Accepted, Self::Rejected, Self::Refused, Self::Deferred, Self::ServerError, Self::Lost];

    fn is_in_doubt(self) -> bool {
        matches!(self, Self::ServerError | Self::Lost)
    }

    /// The reports that can truly follow it. Providers also report what they refuse.
    fn reports(self) -> &'static [Report] {
        match self {
            Self::Accepted => &[Report::Delivery, Report::Delay, Report::Bounce, Report::NoSuchAddress],
            Self::ServerError | Self::Lost => &[Report::Delivery, Report::Delay, Report::Bounce],
            Self::Rejected => &[Report::NoSuchAddress],
            Self::Refused => &[Report::Bounce],
            Self::Deferred => &[Report::Delay],
        }
    }

    fn verdict(self) -> Verdict {
        let (class, scope, code) = match self {
            Self::Accepted => (OutcomeClass::Accepted, OutcomeScope::Recipient, "250"),
            Self::Rejected => (OutcomeClass::RecipientRejected, OutcomeScope::Recipient, "550"),
            Self::Refused => (OutcomeClass::Unavailable, OutcomeScope::Provider, "503"),
            Self::Deferred => (OutcomeClass::Deferred, OutcomeScope::RecipientAtProvider, "450"),
            Self::ServerError => (OutcomeClass::Unavailable, OutcomeScope::Provider, "500"),
            Self::Lost => (OutcomeClass::OutcomeUnknown, OutcomeScope::Connection, "timeout"),
        };
        Verdict::new(class, scope, code, "")
    }
}

impl Call {
    /// All that can really have happened, if Ada's address exists.
    fn truths(self) -> &'static [Truth] {
        use Truth::{Arrives, Bounces, NotTaken};
        match (self.reply, self.report) {
            (Reply::Rejected | Reply::Refused | Reply::Deferred, _) => &[NotTaken],
            (Reply::Accepted, None) => &[Arrives, Bounces],
            (_, None) => &[NotTaken, Arrives, Bounces],
            (Reply::ServerError, Some((Report::Delay, Stamp::DuringCall))) => &[NotTaken, Arrives],
            (Reply::ServerError, Some((Report::Bounce, Stamp::DuringCall))) => &[NotTaken, Bounces],
            // This includes the first exception.
            (_, Some((Report::Delivery | Report::Delay, _))) => &[Arrives],
            (_, Some((Report::Bounce | Report::NoSuchAddress, _))) => &[Bounces],
        }
    }

    fn has_report(self, wanted: Report) -> bool {
        self.report.is_some_and(|(report, _)| report == wanted)
    }

    fn is_certainly_taken(self) -> bool {
        !self.truths().contains(&Truth::NotTaken)
    }

    fn denies_address(self) -> bool {
        self.reply == Reply::Rejected || self.has_report(Report::NoSuchAddress)
    }
}

impl World {
    fn new(setting: Setting) -> Self {
        let row = Row { unknown_outcome: setting.policy, ..Row::new(Status::NotYetSent, START + 60 * MINUTE) };
        let message = StoredMessage::new(row, 1);
        Self { setting, now: START, story: Vec::new(), calls: Vec::new(), message, withheld: Vec::new() }
    }

    fn reach(&self) -> Reach {
        self.message.history().reach(ADA)
    }

    fn has_done(&self, is_wanted: fn(&Step) -> bool) -> bool {
        self.story.iter().any(is_wanted)
    }

    fn is_confirmed(&self) -> bool {
        self.has_done(|step| matches!(step, Step::Confirm))
    }

    /// The calls since the address is known to exist. It can be repaired, but it does not disappear.
    fn calls_with_mailbox(&self) -> &[Call] {
        &self.calls[self.calls.iter().rposition(|call| call.denies_address()).map_or(0, |last| last + 1)..]
    }

    /// Whether a provider has lied, by denying an address to which the email was delivered.
    fn has_lie(&self) -> bool {
        let without_mailbox = &self.calls[..self.calls.len() - self.calls_with_mailbox().len()];
        without_mailbox.iter().any(|call| call.has_report(Report::Delivery))
    }

    fn next_steps(&self) -> Vec<Step> {
        let status = self.message.row.status;
        let mut steps = Vec::new();
        if !status.is_finished() && self.calls.len() < self.setting.max_attempts {
            let providers: &[_] = if self.calls.is_empty() { &["a"] } else { &["a", "b"] };
            steps.extend(providers.iter().flat_map(|name| Reply::ALL.map(|reply| Step::Call(name, reply, None))));
        }
        // `check_order` tries the reports that follow each other in the other order.
        let first = if let Some(Step::Post(index, ..)) = self.story.last() { index + 1 } else { 0 };
        for (index, call) in self.calls.iter().enumerate().skip(first).filter(|(_, call)| call.report.is_none()) {
            for report in call.reply.reports() {
                steps.push(Step::Post(index, *report, Stamp::DuringCall));
                if call.reply.is_in_doubt() && index + 1 < self.calls.len() {
                    steps.push(Step::Post(index, *report, Stamp::JustNow));
                }
            }
        }
        if status.is_queued() && !self.calls.is_empty() {
            steps.push(Step::Cancel);
        }
        if !status.is_queued() && status != Status::SuccessSent && self.has_doubt_to_confirm() {
            steps.push(Step::Confirm);
        }
        steps
    }

    fn has_doubt_to_confirm(&self) -> bool {
        self.calls.iter().any(|call| call.reply.is_in_doubt() && !call.has_report(Report::Bounce))
    }

    /// `None` if Postrider refuses the step.
    fn after(&self, step: Step) -> Option<Self> {
        let mut world = self.clone();
        world.story.push(step);
        world.now += STEP;
        match step {
            Step::Call(provider, reply, early_report) => world.call(provider, reply, early_report)?,
            Step::Post(index, report, stamp) => world.post(index, report, stamp),
            Step::Cancel => world.message.apply(Event::Canceled(Canceler::Operator), world.now).ok()?,
            Step::Confirm => world.message.apply(Event::Confirmed(""), world.now).ok()?,
        }
        world.look_at_reports();
        Some(world)
    }

    /// A round with one attempt, after an operator's retry if the message has failed.
    fn call(&mut self, provider: &'static str, reply: Reply, early_report: Option<Report>) -> Option<()> {
        self.now += self.setting.gap;
        if self.message.row.status.is_failed() {
            self.now += MINUTE;
            let retry = Retry {
                includes_unknown: true,
                includes_too_old: false,
                longest_wait: 60 * MINUTE,
                is_copy: false,
                copied: &[],
                served: &[],
            };
            self.message.apply(Event::Retried(retry), self.now).ok()?;
        }
        let state = self.message.row.delivery_state();
        let began_at = self.now;
        let row = &mut self.message.row;
        row.status = Status::InProcess;
        row.token = Some(0);
        row.due_at = Some(began_at + MINUTE);
        row.begun_at = Some(began_at);
        row.provider = Some(ProviderName::new(provider));
        self.calls.push(Call { provider, began_at, reply, report: None });

        self.now += STEP;
        if let Some(report) = early_report {
            self.post(self.calls.len() - 1, report, Stamp::DuringCall);
            self.look_at_reports();
        }
        let attempt = Attempt {
            provider: Some(ProviderName::new(provider)),
            started_at: began_at,
            duration: STEP,
            recognizes_key_for: None,
            outcome: Outcome::uniform(&[ADA], &reply.verdict(), ProviderSignal::Neutral),
            skipped: Vec::new(),
        };
        let round = Round { attempts: vec![attempt], ..Round::default() };
        let next = next(&state, &[ADA], &round, &POLICY, self.now, 0.5);
        let lease = Lease { id: MessageId::new_at(START), token: 0 };
        let settlement = Settlement::new(lease, state.rounds + 1, round, next);
        // If an early report has settled an earlier attempt, this is a late outcome.
        self.message.apply(Event::RoundEnded(&settlement), self.now).ok();
        Some(())
    }

    fn post(&mut self, index: usize, report: Report, stamp: Stamp) {
        let call = &mut self.calls[index];
        call.report = Some((report, stamp));
        let (kind, reason) = match report {
            Report::Delivery => (DeliveryEventKind::Delivered, None),
            Report::Delay => (DeliveryEventKind::Delayed, None),
            Report::Bounce => (DeliveryEventKind::Bounced, Some(BounceReason::Blocked)),
            Report::NoSuchAddress => (DeliveryEventKind::Bounced, Some(BounceReason::NoSuchAddress)),
        };
        let happened_at = if stamp == Stamp::DuringCall { call.began_at + STEP / 2 } else { self.now };
        let event = DeliveryEvent {
            kind,
            bounce: reason.map(|reason| Bounce { permanent: true, reason }),
            cause: None,
            at: happened_at + self.setting.clock_offset,
            recipient: None,
            provider: ProviderName::new(call.provider),
            code: String::new(),
            detail: String::new(),
        };
        let recipient_index = Some(ADA);
        self.withheld.push(RecordedEvent {
            event,
            recipient_index,
            received_at: self.now,
            is_about_other_address: false,
        });
    }

    /// What the store does when a report arrives, and with each change of the message.
    fn look_at_reports(&mut self) {
        for report in std::mem::take(&mut self.withheld).into_iter().rev() {
            match self.message.report_use(&report, self.now) {
                ReportUse::Record => self.message.reports.push(RecordedEvent { received_at: self.now, ..report }),
                ReportUse::AwaitConfirmation | ReportUse::AwaitOutcome => self.withheld.insert(0, report),
                ReportUse::Drop => {}
            }
        }
        self.message.apply(Event::Reported(PartialReports::Ignore), self.now).ok();
    }

    fn check(&self, reach: Reach) {
        let fail = |what: &str| panic!("{what}: {reach:?} after {:?} with {:?}", self.story, self.setting);
        let may_have_it = self.calls_with_mailbox().iter().any(|call| call.truths().contains(&Truth::Arrives));
        if reach == Reach::No && may_have_it {
            fail("it is said not to have arrived, but may have");
        }

        let is_taken = self.is_confirmed() || self.calls.iter().any(|call| call.is_certainly_taken());
        let has_stopped = self.message.entries.iter().any(HistoryEntry::is_acceptance_by_report);
        if (reach >= Reach::Accepted || has_stopped) && !is_taken {
            fail("it counts as taken, but no attempt may have taken it");
        }
        if reach == Reach::Delivered && !self.calls.iter().any(|call| call.has_report(Report::Delivery)) {
            fail("it counts as delivered without a delivery");
        }
        if reach == Reach::Accepted && (0..self.calls.len()).any(|index| self.may_be_only_taker_and_bounced(index)) {
            fail("it counts as sent, but the only attempt that took it may have bounced");
        }

        if let [only] = self.calls[..]
            && matches!(reach, Reach::Maybe(_))
            && (only.has_report(Report::Delivery) || only.reply == Reply::Accepted)
        {
            fail("one attempt with a clear end is unknown");
        }
    }

    fn may_be_only_taker_and_bounced(&self, index: usize) -> bool {
        let call = self.calls[index];
        let is_retry_there = |other: usize| other > index && self.calls[other].provider == call.provider;
        // A provider that recognizes the retry of a lost reply accepts it, and takes no second email.
        let may_be_recognized =
            |other: usize| call.reply == Reply::Lost && is_retry_there(other) && self.calls[other].report.is_none();
        let mut others = (0..self.calls.len()).filter(|other| *other != index);
        // The second exception.
        let is_retry_confirmed = self.is_confirmed()
            && self.is_confirmed_after(index)
            && call.reply == Reply::ServerError
            && others.clone().any(|other| is_retry_there(other) && self.calls[other].reply.is_in_doubt());
        call.report.is_some()
            && call.truths().contains(&Truth::Bounces)
            && others.all(|other| !self.calls[other].is_certainly_taken() || may_be_recognized(other))
            && !is_retry_confirmed
    }

    /// Whether the operator could see at the provider what the report of this call tells.
    fn is_confirmed_after(&self, index: usize) -> bool {
        let mut before = self.story.iter().take_while(|step| !matches!(step, Step::Confirm));
        self.calls[index].report.is_some_and(|(_, stamp)| stamp == Stamp::DuringCall)
            || before.any(|step| matches!(step, Step::Post(posted, ..) if *posted == index))
    }

    /// Checks that the last two steps, which have led here from `before`, end alike in the other order.
    fn check_order(&self, before: &Self, reach: Reach) {
        let other = match self.story[self.story.len() - 2..] {
            [Step::Call(provider, reply, None), Step::Post(index, report, _)] if index + 1 == self.calls.len() => {
                before.after(Step::Call(provider, reply, Some(report)))
            }
            [first @ (Step::Post(..) | Step::Cancel), second @ Step::Post(..)] => {
                before.after(second).map(|world| world.after(first).unwrap_or(world))
            }
            _ => return,
        };
        let other = other.expect("the same steps are possible");
        assert_eq!(other.reach(), reach, "{:?}, against {:?}, with {:?}", other.story, self.story, self.setting);
    }

    fn explore(&self, before: Option<&Self>, counts: &mut Counts) {
        for world in self.next_steps().into_iter().filter_map(|step| self.after(step)).filter(|it| !it.has_lie()) {
            let reach = world.reach();
            world.check(reach);
            if let Some(before) = before {
                world.check_order(before, reach);
            }
            if !world.message.row.status.is_queued() {
                counts.ended += 1;
                counts.unknown += usize::from(matches!(reach, Reach::Maybe(_)));
            }
            // After a dropped report, all goes on as in the story without it, which allows more truths.
            if world.message != self.message || world.withheld != self.withheld {
                world.explore(Some(self), counts);
            }
        }
    }
}

/// Most of these stories have a lost reply or a server error. The limit keeps `UNKNOWN` from answering them all.
fn check_all(setting: Setting, max_percent_unknown: usize) {
    let mut counts = Counts::default();
    World::new(setting).explore(None, &mut counts);
    assert!(counts.ended > 500 && counts.unknown * 100 <= counts.ended * max_percent_unknown, "{counts:?}");
}

fn resend(gap: Duration, clock_offset: i64) -> Setting {
    Setting {
        gap,
        clock_offset: time::Duration::seconds(clock_offset),
        policy: UnknownOutcome::Resend,
        max_attempts: 3,
    }
}

#[test]
fn each_story_is_true_with_attempts_a_minute_apart_and_a_clock_that_is_behind() {
    check_all(resend(MINUTE, -2), 40);
}

#[test]
fn each_story_is_true_with_attempts_a_second_apart_and_a_clock_that_is_ahead() {
    check_all(resend(Duration::from_secs(1), 2), 47);
}

#[test]
fn each_story_of_two_attempts_is_true_with_the_other_clocks_and_under_hold() {
    let second = Duration::from_secs(1);
    let held = Setting { policy: UnknownOutcome::Hold, ..resend(MINUTE, 0) };
    for setting in [resend(MINUTE, 2), resend(second, -2), resend(3 * second, -2), held] {
        check_all(Setting { max_attempts: 2, ..setting }, 30);
    }
}
