//! Decides the next step of a round: try this provider for this long, pass that one over, or wait until then.
//!
//! # One failover
//!
//! A chain has `main` and `backup`, and both have worked so far. An email arrives, and `main` is about to answer 503.
//!
//! 1. `failover.rs` builds a [`Candidate`] for each provider, and [`sort`](crate::order::sort) puts them in order: `main`, `backup`.
//! 2. [`next_step`] takes the first one whose turn is not over. [`answer`] says `Yes` for `main`, so the step is to
//!    [try](Step::Try) it. Since `backup` could take the email, `main` gets only 12 seconds to get ready.
//! 3. `failover.rs` makes the call, and gets the 503. It records the attempt, and [`turn_after`] ends the turn of
//!    `main`. The candidates are built again.
//! 4. The next step is to try `backup`. It is the last provider, so it has no such limit, unless `main` becomes
//!    [worth another try](is_worth_another_try). It accepts the email, and the round is over.
//!
//! If `backup` had failed too, the third step would be to [wait](Step::Wait) for another round. After more failures,
//! the circuit of `main` opens. `answer` then says `Unavailable`, and the first step of a later email is to
//! [skip](Step::Skip) `main`.
//!
//! # The rules
//!
//! Everything here is pure. `answer` says whether one provider takes an email, for a round, for blocked messages and
//! for the overview alike. `next_step` makes the step from those answers, the email and its attempts. The table in `decision/tests.rs`
//! shows the rules by example. A provider that is [set aside](crate::set_aside) is no candidate.

use std::time::Duration;

use postrider_email::delivery::{Attempt, OutcomeClass, ProviderName, ProviderSignal};
use postrider_provider::{FailoverTimeouts, MissingCapability};
use postrider_shared_health::{Availability, DemotionStrength, Rank, Unavailable, UnavailableReason};
use tokio::time::Instant;

use super::wait_rule::BetterProvider;

/// While another provider could take an email, this is how long one may take to get ready for its content. Two silent
/// providers then cost less than 30 seconds.
const TIMEOUT_BEFORE_CONTENT: Duration = Duration::from_secs(12);

/// The same if the others have been failing too. A provider that is slow and works then gets the email.
const TIMEOUT_BESIDE_FAILING: Duration = Duration::from_secs(25);

/// The same for the reply to the content of an urgent email.
const TIMEOUT_AFTER_CONTENT: Duration = Duration::from_secs(60);

/// While a backup works and is not slow, this is how long the whole call for a code may take, apart from its upload.
/// The backup is then asked within 10 seconds.
const TIMEOUT_FOR_CODE: Duration = Duration::from_secs(8);

/// The same at a provider whose last call was slow or cut. A relay that always takes 12 seconds would otherwise send a
/// second copy of every code on a quiet service, where each one is a probe.
const TIMEOUT_FOR_PROBING_CODE: Duration = Duration::from_secs(15);

/// After this long, an email leaves a silent last provider if another one [is worth another try](is_worth_another_try).
/// With the delay before the next round, that is less than 30 seconds.
pub(crate) const TIMEOUT_AT_LAST_PROVIDER: Duration = Duration::from_secs(21);

/// For how long an awaited email waits for our own limits, if a working provider could take it.
pub(crate) const TIMEOUT_AT_BUSY_PROVIDER: Duration = Duration::from_secs(3);

/// How often a round retries at a provider that keeps refusing because of too many connections. The provider is not
/// down in that case: it still takes messages over the connections that are open.
const MAX_RETRIES_AT_CONNECTION_LIMIT: usize = 3;

/// How many attempts a round makes at a provider that throttles briefly. For a message that waits out throttles, a
/// refused connection is such a throttle too, as long as other connections are open.
pub(crate) const MAX_ATTEMPTS_WHILE_THROTTLED: usize = 10;

/// One provider, as one email finds it at this moment.
#[derive(Clone, Debug)]
pub(crate) struct Candidate {
    pub(crate) name: ProviderName,
    /// Its index in the order for this email, before failing and demoted providers are moved back.
    pub(crate) position: usize,
    pub(crate) email: EmailConstraints,
    pub(crate) provider: ProviderSnapshot,
    pub(crate) round: Progress,
}

/// What the email allows at a provider. By default, it allows everything.
#[derive(Clone, Debug, Default)]
pub(crate) struct EmailConstraints {
    /// Why the provider can never send the email.
    pub(crate) incapable: Option<String>,
    /// Why the provider can send the email only after a repair. It is then asked last among those of its rank.
    pub(crate) needs_repair: Option<MissingCapability>,
    pub(crate) preference: Preference,
    /// Whether the provider may have sent the email already.
    pub(crate) has_possible_copy: bool,
    /// If the email may leave a busy provider for a working one, until when it waits instead.
    pub(crate) busy_wait_end: Option<Instant>,
    /// If the provider is demoted as blocked or slow, until when the email waits for a better one.
    pub(crate) wait_end: Option<Instant>,
}

/// The state of a provider, as far as it matters to the email.
#[derive(Clone, Debug, Default)]
pub(crate) struct ProviderSnapshot {
    pub(crate) availability: Availability<Instant>,
    /// Whether the email goes to the next provider while this one is busy.
    pub(crate) overflows: bool,
    /// Whether this process has any of its slots.
    pub(crate) has_slots: bool,
    /// Whether it has room for one more email that a demotion diverts to it (see `demotions.rs`).
    pub(crate) has_diversion_slot: bool,
    /// For how long its circuit has not been closed.
    pub(crate) down_for: Duration,
    /// For how long its emails have failed in a row, for whatever reason.
    pub(crate) failing_for: Duration,
    /// Whether its circuit is not closed. A failure is then not the email's fault.
    pub(crate) is_down: bool,
    /// If it is being probed and this email has just failed there, until when other emails go first.
    pub(crate) yields_until: Option<Instant>,
    /// Whether it is known neither to be slow, nor to refuse the email's sender.
    pub(crate) is_prompt: bool,
    /// Whether the last email that it accepted took long, or a call was cut since.
    pub(crate) was_last_call_slow: bool,
}

/// How far this round has got with a provider.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Progress {
    pub(crate) turn: Turn,
    pub(crate) trial: Trial,
}

/// Whether a provider is asked before or after the others, whatever its rank. The variants are in that order.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Preference {
    /// It may have the email.
    First,
    #[default]
    Usual,
    Last,
}

/// Whether a provider is still to be asked in this round.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Turn {
    /// It is still to be asked, or to be asked again.
    Open,
    /// It was at our concurrency or rate limit, or it throttled us briefly. The email queues for it if no other
    /// provider takes it.
    Busy,
    /// A demotion has kept the email from it.
    Withheld,
    Over,
}

/// Whether an email tests a demoted provider.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Trial {
    No,
    /// A trial is due, and this email may be it.
    Due,
    Claimed,
}

/// Whether a provider takes an email.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Answer {
    Yes,
    /// It is demoted, and takes the email only if the round can claim the trial that is due.
    AsTrial,
    /// It has no room for the email in this process.
    Full,
    /// It is demoted, and the email waits for a better provider, or for the end of its suspension.
    Withheld,
    Unavailable(Unavailable<Instant>),
    Never(String),
}

/// What an email needs, and what has happened to it in this round.
pub(crate) struct RoundSituation<'a> {
    pub(crate) attempts: &'a [Attempt],
    /// Whether the round has recipients left to offer. After a rejection of the email, for example, it has none.
    pub(crate) may_continue: bool,
    /// Whether a late email is worse than a duplicate: it is urgent, its policy is `RESEND`, and it has lost no reply
    /// yet. Relays that all confirm late would otherwise each be cut off in turn, and send a copy every time.
    pub(crate) prefers_duplicate_to_delay: bool,
    /// See [`Message::is_code`](postrider_email::message::Message::is_code).
    pub(crate) is_code: bool,
    pub(crate) expires_in: Option<Duration>,
    /// The longest wait for a better provider (`events.slow_after`).
    pub(crate) slow_after: Duration,
    pub(crate) deadline: Instant,
    pub(crate) now: Instant,
}

/// What the round knows about an attempt, besides its outcome.
#[derive(Clone, Copy)]
pub(crate) struct AttemptFacts {
    /// How many attempts the round had made at its provider before.
    pub(crate) earlier: usize,
    /// Whether it was throttled briefly, and the round has attempts left there.
    pub(crate) is_throttled: bool,
    /// Whether the email waits out a throttle, rather than go on to the next provider.
    pub(crate) waits: bool,
    /// Whether the call could be [cut](cut_after). Another call there would get that whole time again.
    pub(crate) may_be_cut: bool,
}

/// The next step of a round. Providers are named by their index among the candidates.
#[derive(Debug, PartialEq, Eq)]
pub(crate) enum Step {
    /// Call the first of these providers that admits the call.
    Try(Queue),
    /// Ask whether the email may be this provider's trial.
    ClaimTrial(usize),
    Skip(usize, Answer),
    /// The round's deadline has passed before this provider's turn.
    OutOfTime(usize),
    /// The round is over. [`postrider_email::delivery::next`] says whether the email waits or fails.
    Wait(Wait),
}

#[derive(Debug, PartialEq, Eq)]
pub(crate) struct Queue {
    pub(crate) providers: Vec<(usize, FailoverTimeouts)>,
    /// How long to wait for our own limits.
    pub(crate) until: Instant,
    /// Whether the email takes one of a provider's slots for diverted emails.
    pub(crate) needs_diversion_slot: bool,
    /// Whether the email leaves the queue if the provider turns out to be failing.
    pub(crate) has_alternative: bool,
}

#[derive(Debug, PartialEq, Eq)]
pub(crate) struct Wait {
    /// The earliest time at which a provider that this round could not ask is available.
    pub(crate) ready_at: Option<Instant>,
    /// Whether a provider that this round has not asked is available.
    pub(crate) has_other_provider: bool,
    /// If no provider that could send the email is available, those providers. The email is then blocked.
    pub(crate) blocked_by: Vec<usize>,
}

impl Candidate {
    pub(crate) fn is_capable(&self) -> bool {
        self.email.incapable.is_none()
    }

    pub(crate) fn rank(&self) -> Rank {
        self.provider.availability.rank
    }

    pub(crate) fn unavailable(&self) -> Option<&Unavailable<Instant>> {
        self.provider.availability.unavailable.as_ref()
    }

    /// Whether it is unavailable to this email alone, because it may have sent it.
    pub(crate) fn is_held_back(&self) -> bool {
        self.is_capable() && self.unavailable().is_some_and(|held| held.reason == UnavailableReason::HeldBack)
    }

    pub(crate) fn demotion(&self) -> Option<DemotionStrength> {
        match self.rank() {
            Rank::Demoted(strength) => Some(strength),
            Rank::Working | Rank::Failing => None,
        }
    }

    fn is_less_demoted_than(&self, other: &Self) -> bool {
        self.demotion() < other.demotion()
    }

    pub(crate) fn is_suspended(&self) -> bool {
        self.demotion() == Some(DemotionStrength::Suspended)
    }

    /// Whether the email waits for this provider even while it is busy: the provider may have it, or the email is its
    /// trial.
    fn is_preferred(&self) -> bool {
        self.email.preference == Preference::First || self.round.trial == Trial::Claimed
    }

    /// Whether it is blocked or slow, and gets the email once the wait for a better provider is over.
    pub(crate) fn is_withheld_for_a_time(&self) -> bool {
        self.round.turn == Turn::Withheld && self.email.wait_end.is_some()
    }

    /// Whether a demotion keeps the email from it, directly or for lack of a diversion slot.
    pub(crate) fn is_kept_from_email(&self, candidates: &[Self]) -> bool {
        self.round.turn == Turn::Withheld || (self.round.turn == Turn::Busy && has_demotions(candidates))
    }
}

/// Whether the provider at `index` takes the email. The candidates must be [sorted](crate::order::sort).
pub(crate) fn answer(candidates: &[Candidate], index: usize, situation: &RoundSituation<'_>) -> Answer {
    let candidate = &candidates[index];
    if let Some(reason) = &candidate.email.incapable {
        return Answer::Never(reason.clone());
    }
    if is_withheld(candidates, index, situation) {
        return Answer::Withheld;
    }
    match candidate.unavailable() {
        Some(unavailable) => Answer::Unavailable(unavailable.clone()),
        None if candidate.round.trial == Trial::Due => Answer::AsTrial,
        None => Answer::Yes,
    }
}

/// A suspended provider gets only trials, and those only if there is no other way out. A blocked or slow one gets an
/// email when no better provider is worth waiting for.
fn is_withheld(candidates: &[Candidate], index: usize, situation: &RoundSituation<'_>) -> bool {
    let candidate = &candidates[index];
    if candidate.demotion().is_none() || candidate.round.trial == Trial::Claimed {
        return false;
    }
    if candidate.round.turn == Turn::Withheld || (candidate.is_suspended() && candidate.round.trial != Trial::Due) {
        return true;
    }
    let mut better = candidates[..index].iter().filter(|other| other.is_less_demoted_than(candidate));
    match candidate.email.wait_end {
        Some(end) => {
            let time_left = end.saturating_duration_since(situation.now);
            better.any(|other| is_worth_waiting_for(other, time_left, situation))
        }
        None => better.any(|other| is_way_out(other, situation)),
    }
}

/// Whether this provider may still send the email, so that waiting for it is better than a trial at a suspended one.
fn is_way_out(candidate: &Candidate, situation: &RoundSituation<'_>) -> bool {
    let is_out_for_long = candidate.unavailable().is_some_and(|unavailable| {
        matches!(unavailable.reason, UnavailableReason::TurnedOff | UnavailableReason::Draining)
            || unavailable.until >= situation.now + situation.slow_after
    });
    candidate.is_capable() && !is_out_for_long && candidate.provider.failing_for < situation.slow_after
}

fn is_worth_waiting_for(candidate: &Candidate, time_left: Duration, situation: &RoundSituation<'_>) -> bool {
    let unavailable = candidate.unavailable();
    let end = unavailable.filter(|unavailable| unavailable.has_known_end).map(|known| known.until);
    let state = BetterProvider {
        reason: unavailable.map(|unavailable| unavailable.reason.clone()),
        unavailable_for: end.map(|end| end.saturating_duration_since(situation.now)).unwrap_or_default(),
        down_for: candidate.provider.down_for,
    };
    // A deferral may pass within the wait, and the demoted provider may lose the email.
    let has_deferred = situation.attempts_at(candidate).any(|attempt| attempt.has_class(OutcomeClass::Deferred));
    candidate.is_capable()
        && (has_deferred || !situation.has_lasting_failure_at(candidate))
        && state.is_worth_waiting_for(time_left, situation.slow_after)
}

/// Decides the next step of a round. The candidates must be [sorted](crate::order::sort).
pub(crate) fn next_step(candidates: &[Candidate], situation: &RoundSituation<'_>) -> Step {
    if !situation.may_continue {
        return Step::Wait(wait(candidates, situation));
    }

    let mut busy: Vec<usize> = Vec::new();
    for (index, candidate) in candidates.iter().enumerate() {
        if matches!(candidate.round.turn, Turn::Over | Turn::Withheld) {
            continue;
        }
        if situation.deadline <= situation.now {
            return Step::OutOfTime(index);
        }
        // A demoted provider is the last resort, so the email first queues for those that were only busy.
        if busy.iter().any(|&other| candidates[other].is_less_demoted_than(candidate))
            && let Some(queue) = queue_for_busy(candidates, &busy, situation.wait_end_of(candidate), situation)
        {
            return Step::Try(queue);
        }
        match answer(candidates, index, situation) {
            Answer::Yes if candidate.round.turn == Turn::Busy => busy.push(index),
            Answer::Yes => return ask(candidates, index, &busy, situation),
            Answer::AsTrial => return Step::ClaimTrial(index),
            no => return Step::Skip(index, no),
        }
    }

    // If a provider is withheld, the email has queued for the busy ones already.
    let has_queued = candidates.iter().any(|candidate| candidate.round.turn == Turn::Withheld);
    match queue_for_busy(candidates, &busy, situation.deadline, situation) {
        Some(queue) if !has_queued => Step::Try(queue),
        _ => Step::Wait(wait(candidates, situation)),
    }
}

/// Whether the round asks the provider of an attempt again.
pub(crate) fn turn_after(attempt: &Attempt, facts: AttemptFacts) -> Turn {
    let AttemptFacts { earlier, is_throttled, waits, may_be_cut } = facts;
    // This cannot loop forever: each such retry follows the final rejection of at least one recipient.
    if attempt.has_class(OutcomeClass::RecipientRejected)
        && attempt.outcome.verdicts.iter().any(|(_, verdict)| verdict.is_declined_with_another())
    {
        return Turn::Open;
    }
    let after_throttle = if waits { Turn::Open } else { Turn::Busy };
    match attempt.outcome.signal {
        // After a 503, for example, the email goes on to the next provider.
        ProviderSignal::Failing { .. } => Turn::Over,
        ProviderSignal::Cooldown { retry_after: Some(_) } if is_throttled && !may_be_cut => Turn::Open,
        ProviderSignal::Cooldown { .. } if is_throttled => after_throttle,
        // Each refusal lowers the limit by about one connection, so a burst can meet several before it fits.
        ProviderSignal::ConnectionLimit { others: 1.. } if waits && earlier + 1 < MAX_ATTEMPTS_WHILE_THROTTLED => {
            Turn::Open
        }
        ProviderSignal::ConnectionLimit { .. } if earlier < MAX_RETRIES_AT_CONNECTION_LIMIT => after_throttle,
        // So it does after a refusal or a deferral, and when a throttle lasts.
        _ => Turn::Over,
    }
}

/// Decides how long the email queues for a provider that has answered `Yes`, or skips it if it has no room. `busy`
/// are the providers before it that were only busy.
fn ask(candidates: &[Candidate], index: usize, busy: &[usize], situation: &RoundSituation<'_>) -> Step {
    let candidate = &candidates[index];
    if let Some(until) = candidate.provider.yields_until {
        let being_probed = Unavailable::recheck_at(until, UnavailableReason::BeingProbed);
        return Step::Skip(index, Answer::Unavailable(being_probed));
    }

    let displaced = candidates.iter().filter(|other| other.position < candidate.position);
    let diverted_from = displaced.filter(|other| candidate.is_less_demoted_than(other) && !candidate.is_preferred());
    let diverted_from = diverted_from.min_by_key(|other| other.position);
    let overflows = candidate.provider.overflows && !candidate.is_preferred();
    if (overflows && !candidate.provider.has_slots)
        || (diverted_from.is_some() && !candidate.provider.has_diversion_slot)
    {
        return Step::Skip(index, Answer::Full);
    }

    let failover_timeouts = failover_timeouts(candidates, index, situation);
    let until = match diverted_from {
        _ if overflows => situation.now,
        Some(demoted) => situation.wait_end_of(demoted),
        None => situation.deadline,
    };
    let busy_wait_end = candidate.email.busy_wait_end.filter(|_| may_leave_for_working(candidates, index, situation));
    let until = busy_wait_end.map_or(until, |end| end.min(until));
    let mut providers = vec![(index, failover_timeouts)];
    // An email that would wait here to the end keeps its turn at the busy ones that work, which may be free sooner.
    if until == situation.deadline && !has_demotions(candidates) {
        let is_working = |other: &usize| candidates[*other].rank() == Rank::Working;
        let working: Vec<usize> = busy.iter().copied().filter(is_working).collect();
        let for_busy = queue_for_busy(candidates, &working, until, situation);
        providers.extend(for_busy.into_iter().flat_map(|queue| queue.providers));
    }
    Step::Try(Queue {
        providers,
        until,
        needs_diversion_slot: diverted_from.is_some(),
        has_alternative: failover_timeouts.before_content.is_some()
            && candidate.rank() == Rank::Working
            && !candidate.is_preferred(),
    })
}

/// Whether the email may leave the provider at `index`, and another one that works would take it.
fn may_leave_for_working(candidates: &[Candidate], index: usize, situation: &RoundSituation<'_>) -> bool {
    let mut others = (0..candidates.len()).filter(|other| *other != index);
    !candidates[index].is_preferred() && others.any(|other| is_working_backup(candidates, other, situation))
}

/// Whether the provider at `index` works, and would take the email in this round.
fn is_working_backup(candidates: &[Candidate], index: usize, situation: &RoundSituation<'_>) -> bool {
    let candidate = &candidates[index];
    matches!(candidate.round.turn, Turn::Open | Turn::Busy)
        && candidate.rank() == Rank::Working
        && candidate.email.preference != Preference::Last
        && answer(candidates, index, situation) == Answer::Yes
}

/// Queues for all busy providers that have room; `None` if there is none, or no time.
fn queue_for_busy(
    candidates: &[Candidate],
    busy: &[usize],
    until: Instant,
    situation: &RoundSituation<'_>,
) -> Option<Queue> {
    let needs_diversion_slot = has_demotions(candidates);
    let has_room = |candidate: &Candidate| {
        candidate.provider.has_slots
            && (candidate.provider.has_diversion_slot || !needs_diversion_slot || candidate.is_preferred())
    };
    let with_room = busy.iter().copied().filter(|&index| has_room(&candidates[index]));
    let providers: Vec<_> = with_room.map(|index| (index, failover_timeouts(candidates, index, situation))).collect();
    (situation.now < until && !providers.is_empty()).then_some(Queue {
        providers,
        until,
        needs_diversion_slot,
        has_alternative: false,
    })
}

fn has_demotions(candidates: &[Candidate]) -> bool {
    candidates.iter().any(|candidate| candidate.demotion().is_some())
}

/// How long the email waits for a silent provider: briefly if another could take it, and otherwise as long as the
/// provider's timeouts allow (but see [`is_worth_another_try`]).
fn failover_timeouts(candidates: &[Candidate], index: usize, situation: &RoundSituation<'_>) -> FailoverTimeouts {
    let is_alternative = |&(other_index, other): &(usize, &Candidate)| {
        let may_be_asked = matches!(other.round.turn, Turn::Open | Turn::Busy);
        other_index != index && may_be_asked && answer(candidates, other_index, situation) == Answer::Yes
    };
    let is_promising = |other: &Candidate| other.provider.failing_for.is_zero() && !situation.has_waited_for(other);
    let alternatives = candidates.iter().enumerate().filter(is_alternative);
    let times = alternatives
        .map(|(_, other)| if is_promising(other) { TIMEOUT_BEFORE_CONTENT } else { TIMEOUT_BESIDE_FAILING });
    let Some(before_content) = times.min() else { return FailoverTimeouts::default() };
    // The next provider must have its turn before the email expires.
    let half_time = situation.expires_in.map_or(Duration::MAX, |time| time / 2);
    let after_content = half_time.clamp(TIMEOUT_BEFORE_CONTENT, TIMEOUT_AFTER_CONTENT);
    FailoverTimeouts {
        before_content: Some(before_content),
        after_content: situation.prefers_duplicate_to_delay.then_some(after_content),
    }
}

/// After how long the call to the provider at `index` is *cut*; `None` unless the email is a code that has lost no
/// reply, and a backup works and is not slow. After an unknown outcome of such a call, the round goes on to the backup.
pub(crate) fn cut_after(candidates: &[Candidate], index: usize, situation: &RoundSituation<'_>) -> Option<Duration> {
    let is_prompt_backup = |other: usize| {
        let provider = &candidates[other].provider;
        other != index && provider.is_prompt && provider.has_slots && is_working_backup(candidates, other, situation)
    };
    let may_cut =
        situation.is_code && situation.prefers_duplicate_to_delay && (0..candidates.len()).any(is_prompt_backup);
    let is_probe = candidates[index].provider.was_last_call_slow;
    may_cut.then_some(if is_probe { TIMEOUT_FOR_PROBING_CODE } else { TIMEOUT_FOR_CODE })
}

/// Whether an email that waits at a silent last provider should go back to the one at `index`: that one works again
/// (`has_recovered`), or its failure was quick and may be over. If it keeps failing, soon neither holds, so a provider
/// that is only slow still gets the email.
pub(crate) fn is_worth_another_try(
    candidates: &[Candidate],
    index: usize,
    has_recovered: bool,
    situation: &RoundSituation<'_>,
) -> bool {
    let other = &candidates[index];
    let is_email_at_fault = situation.has_lasting_failure_at(other)
        || situation.uncut_attempts_at(other).any(|attempt| attempt.outcome.signal == ProviderSignal::Neutral);
    answer(candidates, index, situation) == Answer::Yes
        && other.provider.has_slots
        && !is_email_at_fault
        && (has_recovered || situation.may_be_transient(other))
}

/// A provider that the round has gone past, and that would take the email by this time. The email leaves the queue of
/// `queued_for` for it: a backup at its rate limit would otherwise keep its queue for minutes after the first provider
/// has recovered.
pub(crate) fn passed_and_working<'a>(
    candidates: &'a [Candidate],
    queued_for: &ProviderName,
    situation: &RoundSituation<'_>,
) -> Option<&'a Candidate> {
    let queue_index = candidates.iter().position(|candidate| candidate.name == *queued_for)?;
    let is_passed = |&(index, candidate): &(usize, &Candidate)| match candidate.round.turn {
        Turn::Over => situation.attempts_at(candidate).next().is_none(),
        // It was asked last when the email joined the queue.
        Turn::Open => index < queue_index,
        Turn::Busy | Turn::Withheld => false,
    };
    let is_working = |&(index, candidate): &(usize, &Candidate)| {
        candidate.rank() == Rank::Working && answer(candidates, index, situation) == Answer::Yes
    };
    candidates.iter().enumerate().filter(is_passed).find(is_working).map(|(_, candidate)| candidate)
}

/// What an email waits for when its round is over.
///
/// It is blocked if all providers that can send it are unavailable, or a demotion keeps it from them. That includes a
/// provider that this round has found to be so.
fn wait(candidates: &[Candidate], situation: &RoundSituation<'_>) -> Wait {
    let reachable = candidates.iter().filter(|one| one.is_capable() && !one.is_kept_from_email(candidates));
    // Leave out an available provider that was already tried. Otherwise the email would be retried without delay.
    let ready_at = reachable.filter_map(|candidate| match candidate.unavailable() {
        Some(unavailable) => Some(unavailable.until),
        None if situation.attempts_at(candidate).next().is_some() => None,
        None => Some(candidate.provider.yields_until.unwrap_or(situation.now)),
    });
    let ready_at = ready_at.min();

    let capable: Vec<usize> = (0..candidates.len()).filter(|&index| candidates[index].is_capable()).collect();
    let is_blocked = situation.may_continue
        && candidates.iter().all(|candidate| situation.is_blameless_at(candidate))
        && !capable.iter().any(|&index| is_available(&candidates[index], candidates, situation));
    let has_other_provider = (0..candidates.len()).any(|index| {
        situation.attempts_at(&candidates[index]).next().is_none()
            && answer(candidates, index, situation) == Answer::Yes
    });
    Wait { ready_at, has_other_provider, blocked_by: if is_blocked { capable } else { Vec::new() } }
}

fn is_available(candidate: &Candidate, candidates: &[Candidate], situation: &RoundSituation<'_>) -> bool {
    // A provider that is down may already admit another probe, but this email has just failed there.
    let was_down = situation.attempts_at(candidate).any(|attempt| attempt.has_class(OutcomeClass::Unavailable));
    candidate.unavailable().is_none()
        && candidate.provider.has_slots
        && !was_down
        && !candidate.is_kept_from_email(candidates)
}

impl RoundSituation<'_> {
    /// For a question about emails that are in no round.
    pub(crate) fn outside_round(slow_after: Duration, now: Instant) -> Self {
        Self {
            attempts: &[],
            may_continue: true,
            prefers_duplicate_to_delay: false,
            is_code: false,
            expires_in: None,
            slow_after,
            deadline: now,
            now,
        }
    }

    fn attempts_at<'a>(&'a self, candidate: &'a Candidate) -> impl DoubleEndedIterator<Item = &'a Attempt> {
        self.attempts.iter().filter(|attempt| attempt.used_provider(&candidate.name))
    }

    /// A cut shows no fault of the provider or of the email. So a code may go back there if its backup is silent too.
    fn uncut_attempts_at<'a>(&'a self, candidate: &'a Candidate) -> impl DoubleEndedIterator<Item = &'a Attempt> {
        self.attempts_at(candidate).filter(|attempt| !attempt.outcome.is_cut())
    }

    /// Whether the provider has only just begun to fail, and has cost the email little time.
    fn may_be_transient(&self, candidate: &Candidate) -> bool {
        candidate.provider.failing_for < TIMEOUT_AT_LAST_PROVIDER && !self.has_waited_for(candidate)
    }

    /// Whether the provider has used up a failover timeout of the email in this round.
    fn has_waited_for(&self, candidate: &Candidate) -> bool {
        self.uncut_attempts_at(candidate).any(|attempt| attempt.duration >= TIMEOUT_BEFORE_CONTENT)
    }

    /// Whether the provider's last answer in this round is one that a short wait does not change. Unlike a
    /// [refusal](postrider_email::delivery::refusal), that includes a fault of our account.
    fn has_lasting_failure_at(&self, candidate: &Candidate) -> bool {
        let temporary = [OutcomeClass::Unavailable, OutcomeClass::Throttled, OutcomeClass::QuotaUsedUp];
        let last = self.uncut_attempts_at(candidate).next_back();
        last.is_some_and(|attempt| !temporary.into_iter().any(|class| attempt.has_class(class)))
    }

    /// Whether none of the provider's failures in this round can be the email's fault: it is in a cooldown, is
    /// misconfigured, or is down. The email then waits as if the provider had been skipped.
    fn is_blameless_at(&self, candidate: &Candidate) -> bool {
        self.attempts_at(candidate).all(|attempt| {
            let is_outage = candidate.provider.is_down && attempt.outcome.signal != ProviderSignal::Neutral;
            let mut verdicts = attempt.outcome.verdicts.iter().map(|(_, verdict)| verdict);
            verdicts
                .all(|verdict| !verdict.counts_as_round() || (verdict.class == OutcomeClass::Unavailable && is_outage))
        })
    }

    /// Until when the email queues for a better provider before it goes to this demoted one.
    fn wait_end_of(&self, demoted: &Candidate) -> Instant {
        demoted.email.wait_end.map_or(self.deadline, |end| end.min(self.deadline))
    }
}

#[cfg(test)]
mod tests;
