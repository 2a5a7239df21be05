//! The small values of the model, which are cheap to copy, compare and hash, and their conversion to those of
//! `postrider_email::delivery`.

use std::time::Duration;

use postrider_email::{
    delivery::{
        Attempt, DeliveryState, Growth, Next, Outcome, OutcomeClass, OutcomeScope, ProviderName, ProviderSignal,
        RetryPolicy, Round, Skip, SkipEnd, SkipReason, Status, Verdict, next, uses_up_round,
    },
    message::{RecipientIndex, UnknownOutcome},
};
use time::OffsetDateTime;

/// The model's time: whole steps. A step is an hour wherever a real time is needed.
pub type Tick = u8;

/// The duration of a step.
pub const STEP: Duration = Duration::from_secs(3600);

/// The duration of a lease, in steps.
pub const LEASE: Tick = 1;

/// One of the two providers of the chain.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub enum Provider {
    First,
    Second,
}

impl Provider {
    pub const ALL: [Provider; 2] = [Provider::First, Provider::Second];

    pub fn name(self) -> ProviderName {
        ProviderName::new(match self {
            Provider::First => "first",
            Provider::Second => "second",
        })
    }

    pub fn named(name: &str) -> Option<Self> {
        Self::ALL.into_iter().find(|provider| provider.name().as_str() == name)
    }
}

/// A set of recipients.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub struct Recipients(u8);

impl Recipients {
    pub const NONE: Recipients = Recipients(0);

    /// The first recipients, up to that number.
    pub fn first(count: u8) -> Self {
        Self((1 << count) - 1)
    }

    pub fn is_empty(self) -> bool {
        self.0 == 0
    }

    pub fn contains(self, recipient: u8) -> bool {
        self.0 & (1 << recipient) != 0
    }

    pub fn with(self, recipient: u8) -> Self {
        Self(self.0 | (1 << recipient))
    }

    pub fn and(self, other: Self) -> Self {
        Self(self.0 & other.0)
    }

    pub fn or(self, other: Self) -> Self {
        Self(self.0 | other.0)
    }

    pub fn without(self, other: Self) -> Self {
        Self(self.0 & !other.0)
    }

    pub fn iter(self) -> impl Iterator<Item = u8> {
        (0..8).filter(move |&recipient| self.contains(recipient))
    }

    pub fn indices(self) -> Vec<RecipientIndex> {
        self.iter().map(|recipient| RecipientIndex(u16::from(recipient))).collect()
    }

    pub fn of(indices: &[RecipientIndex]) -> Self {
        indices.iter().fold(Self::NONE, |set, index| set.with(u8::try_from(index.0).expect("a handful of recipients")))
    }
}

/// What a provider does with one recipient that it is offered, and what the answer says.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Answer {
    /// It reports what it did.
    Told(OutcomeClass),
    /// It took the message, and the answer was lost.
    TookSilently,
}

impl Answer {
    pub fn class(self) -> OutcomeClass {
        match self {
            Answer::Told(class) => class,
            Answer::TookSilently => OutcomeClass::OutcomeUnknown,
        }
    }

    /// Whether the recipient gets the message.
    pub fn is_delivery(self) -> bool {
        matches!(self, Answer::Told(OutcomeClass::Accepted) | Answer::TookSilently)
    }
}

/// An answer for each of at most two recipients, `None` for those that were not offered.
pub type Answers = [Option<Answer>; 2];

/// One attempt of a round.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct Try {
    pub provider: Provider,
    pub started_at: Tick,
    pub answers: Answers,
    /// Whether the history has it, which the outbox looks up.
    pub is_recorded: bool,
}

impl Try {
    pub fn has_class(&self, class: OutcomeClass) -> bool {
        self.answers.iter().flatten().any(|answer| answer.class() == class)
    }

    pub fn left(&self, matches: impl Fn(OutcomeClass) -> bool) -> Recipients {
        let found =
            (0u8..).zip(self.answers).filter(|(_, answer)| answer.is_some_and(|answer| matches(answer.class())));
        found.fold(Recipients::NONE, |set, (recipient, _)| set.with(recipient))
    }

    pub fn accepted(&self) -> Recipients {
        self.left(|class| class == OutcomeClass::Accepted)
    }

    /// The class of the attempt as a whole.
    pub fn headline(&self) -> OutcomeClass {
        self.outcome().overall_verdict().map_or(OutcomeClass::OutcomeUnknown, |verdict| verdict.class)
    }

    pub fn outcome(&self) -> Outcome {
        let verdict = |answer: Answer| Verdict::new(answer.class(), OutcomeScope::Provider, "code", "words");
        let verdicts = (0u16..)
            .zip(self.answers)
            .filter_map(|(index, answer)| Some((RecipientIndex(index), verdict(answer?))))
            .collect();
        Outcome { verdicts, provider_message_id: None, signal: ProviderSignal::Healthy, cause: None }
    }

    /// The attempt as input of the transition function.
    pub fn attempt(&self, setup: &Setup, started_at: OffsetDateTime) -> Attempt {
        Attempt {
            provider: Some(self.provider.name()),
            started_at,
            duration: Duration::from_micros(12_345),
            recognizes_key_for: setup.key_window(self.provider),
            outcome: self.outcome(),
            skipped: Vec::new(),
        }
    }
}

/// The decision of the transition function, in the model's time.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Decision {
    Finished(Status),
    Person { status: Status, open: Recipients },
    Again { due_at: Tick, open: Recipients, round_spent: bool, try_first: Option<Provider> },
}

impl Decision {
    /// The outbox finds the status of a waiting message by itself.
    pub fn next(self) -> Next {
        match self {
            Decision::Finished(status) => Next::Finished(status),
            Decision::Person { status, open } => Next::Failed { status, open: open.indices() },
            Decision::Again { due_at, open, try_first, .. } => Next::Retry {
                status: Status::RequiredResend,
                due_at: at(due_at),
                open: open.indices(),
                try_first: try_first.map(Provider::name),
                block_reason: None,
            },
        }
    }
}

/// The settings of a message and its world.
#[derive(Clone, Copy, Debug)]
pub struct Setup {
    pub recipients: u8,
    pub hold: bool,
    /// The providers that recognize a message by its key.
    pub keyed: &'static [Provider],
    pub expire_at: Option<Tick>,
    pub give_up_at: Tick,
    /// The setting `retry.max_rounds`. No world is large enough to reach the limits that apply without it.
    pub max_rounds: Option<u8>,
    /// The number of dispatchers.
    pub senders: usize,
    /// Whether the message may be canceled.
    pub cancels: bool,
    /// How often a dispatcher crashes.
    pub crashes: u8,
    /// The possible answers of providers.
    pub answers: &'static [Answer],
    /// A rule of the outbox that is broken on purpose, to see that this is detected.
    pub broken: Option<Broken>,
}

/// The rules that can be broken on purpose.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Broken {
    SettleWithoutFence,
    HandOverWithoutFence,
    ReclaimWithoutEvent,
    LateOutcomeForgotten,
    LateAcceptanceIgnored,
    LateFailureCounts,
    HoldBegunWithoutRecord,
    HoldSentAgain,
    SettleOpensWhatWasAccepted,
    FailureWithoutDueTime,
    UnknownIsForgottenOnExpiry,
    FinishedWithoutAWord,
}

impl Setup {
    pub fn is_broken(&self, rule: Broken) -> bool {
        self.broken == Some(rule)
    }

    pub fn is_expired(&self, now: Tick) -> bool {
        self.expire_at.is_some_and(|at| at <= now)
    }

    /// The state of the message before its first round.
    pub fn untried(&self) -> DeliveryState {
        let unknown_outcome = if self.hold { UnknownOutcome::Hold } else { UnknownOutcome::Resend };
        DeliveryState::new(self.expire_at.map(at), at(self.give_up_at), unknown_outcome)
    }

    /// For how long the provider recognizes a key. The end of a key is tested beside the transition function.
    pub fn key_window(&self, provider: Provider) -> Option<Duration> {
        self.keyed.contains(&provider).then_some(200 * STEP)
    }

    /// A delay of one step after each round, without jitter.
    fn policy(&self) -> RetryPolicy {
        RetryPolicy {
            max_rounds: self.max_rounds.map(u32::from),
            base_delay: STEP,
            growth: Growth::Linear,
            ceiling: 100 * STEP,
            jitter: 0.0,
            longest_wait: STEP * u32::from(self.give_up_at),
        }
    }
}

/// Calls the transition function of the service.
pub fn decide(
    setup: &Setup,
    state: &DeliveryState,
    open: Recipients,
    tries: &[Try],
    skipped: &[Provider],
    now: Tick,
) -> Decision {
    let skip = |provider: &Provider| Skip {
        provider: provider.name(),
        reason: SkipReason::Other(String::new()),
        until: SkipEnd::At(at(now)),
        cause: None,
    };
    let round = Round {
        attempts: tries.iter().map(|one| one.attempt(setup, at(one.started_at))).collect(),
        skipped: skipped.iter().map(skip).collect(),
        ..Round::default()
    };
    match next(state, &open.indices(), &round, &setup.policy(), at(now), 0.5) {
        Next::Finished(status) => Decision::Finished(status),
        Next::Failed { status, open } => Decision::Person { status, open: Recipients::of(&open) },
        Next::Retry { due_at, open, try_first, .. } => Decision::Again {
            due_at: tick(due_at),
            open: Recipients::of(&open),
            round_spent: uses_up_round(state, &round, &setup.policy(), at(now)),
            try_first: try_first.and_then(|name| Provider::named(name.as_str())),
        },
    }
}

pub fn at(tick: Tick) -> OffsetDateTime {
    OffsetDateTime::UNIX_EPOCH + STEP * u32::from(tick)
}

/// Rounds up, so that a quick retry takes a step.
pub fn tick(at: OffsetDateTime) -> Tick {
    let steps = at.unix_timestamp().unsigned_abs().div_ceil(STEP.as_secs());
    Tick::try_from(steps).expect("a short life")
}
