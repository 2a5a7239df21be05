//! The record of one round: one pass of a message through its chain.

use std::time::Duration;

use time::OffsetDateTime;

use super::{
    HealthCause, Outcome, OutcomeClass, OutcomeScope, ProviderName, Refusal, SkipReason, UnavailableReason, Verdict,
};
use crate::message::{ClientId, Priority, RecipientIndex};

/// One try to send a message through one provider, with its outcome.
#[derive(Clone, Debug, PartialEq)]
pub struct Attempt {
    /// The provider that was tried; `None` if none was called, because the recipients are suppressed.
    pub provider: Option<ProviderName>,
    /// When it started, by the database's clock.
    pub started_at: OffsetDateTime,
    pub duration: Duration,
    /// How long the provider recognizes the message by its idempotency key; `None` if it supports no key.
    pub recognizes_key_for: Option<Duration>,
    pub outcome: Outcome,
    /// The providers skipped since the previous attempt of the round.
    pub skipped: Vec<Skip>,
}

impl Attempt {
    /// Whether the attempt was made at that provider.
    pub fn used_provider(&self, provider: &ProviderName) -> bool {
        self.provider.as_ref() == Some(provider)
    }

    /// Whether a recipient's outcome has that class.
    pub fn has_class(&self, class: OutcomeClass) -> bool {
        self.outcome.has_class(class)
    }

    /// Whether the provider declined the message for all recipients that it did not accept.
    pub fn declines_all_remaining(&self) -> bool {
        let mut classes = self.outcome.verdicts.iter().map(|(_, verdict)| verdict.class);
        self.has_class(OutcomeClass::Declined)
            && classes.all(|class| matches!(class, OutcomeClass::Declined | OutcomeClass::Accepted))
    }

    /// Whether the provider declined the message because of its content.
    pub fn declines_content(&self) -> bool {
        self.outcome.verdicts.iter().any(|(_, verdict)| verdict.is_about_content())
    }

    /// Whether the provider has refused our account, or the host of this process.
    pub fn refuses_account(&self) -> bool {
        let mut verdicts = self.outcome.verdicts.iter().map(|(_, verdict)| verdict);
        verdicts.any(|verdict| verdict.class == OutcomeClass::Misconfigured && verdict.scope == OutcomeScope::Account)
    }
}

/// The start time of the first attempt whose outcome is unknown, if there is one.
pub fn unknown_since(attempts: &[Attempt]) -> Option<OffsetDateTime> {
    attempts.iter().find(|attempt| attempt.has_class(OutcomeClass::OutcomeUnknown)).map(|attempt| attempt.started_at)
}

/// A provider that was considered but not tried.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Skip {
    pub provider: ProviderName,
    pub reason: SkipReason,
    /// When it can be tried again.
    pub until: SkipEnd,
    /// The underlying cause, if known.
    pub cause: Option<HealthCause>,
}

impl Skip {
    /// The refusal for which the provider is set aside, if it is.
    pub fn refusal(&self) -> Option<Refusal> {
        match (&self.reason, self.until) {
            (SkipReason::SetAside(refusal), SkipEnd::AfterRefusal { .. }) => Some(*refusal),
            _ => None,
        }
    }

    /// Whether the provider is held back because it may have sent the message.
    pub fn is_held_back(&self) -> bool {
        self.reason == SkipReason::Unavailable(UnavailableReason::HeldBack)
    }
}

/// When a skipped provider can be tried again.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum SkipEnd {
    At(OffsetDateTime),
    /// It is demoted, and the message waits for a better provider until this time.
    AfterWait(OffsetDateTime),
    /// It is set aside until the backoff after its refusal is over.
    AfterRefusal {
        refused_at: OffsetDateTime,
        until: OffsetDateTime,
    },
    /// The time is unknown: an operator turned the provider off, or it is busy.
    Unknown,
    /// The message does not wait for the provider: it is incapable of sending the message, or a demotion has put
    /// another provider first.
    Never,
}

impl SkipEnd {
    pub fn time(self) -> Option<OffsetDateTime> {
        match self {
            SkipEnd::At(time) | SkipEnd::AfterWait(time) | SkipEnd::AfterRefusal { until: time, .. } => Some(time),
            SkipEnd::Unknown | SkipEnd::Never => None,
        }
    }
}

/// When the wait for a better provider ends, if these skips show one.
pub fn wait_end(skipped: &[Skip]) -> Option<OffsetDateTime> {
    let waits = skipped.iter().filter(|skip| matches!(skip.until, SkipEnd::AfterWait(_)));
    waits.filter_map(|skip| skip.until.time()).min()
}

/// One pass of a message through its chain, with one attempt for each provider tried.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Round {
    /// The attempts, in order.
    pub attempts: Vec<Attempt>,
    /// All skipped providers, in order. Those skipped before an attempt are also listed in that attempt.
    pub skipped: Vec<Skip>,
    /// The earliest time at which a provider that is able to send the message becomes available; `None` if unknown.
    pub ready_at: Option<OffsetDateTime>,
    /// Whether a provider that the round has not asked would take the message.
    pub has_other_provider: bool,
    /// For how long the settings let the provider of the last attempt take to reply; `None` if that is not known.
    pub reply_timeout: Option<Duration>,
    /// What blocks the message, if no provider that can send it is available.
    pub block_reason: Option<BlockReason>,
    /// Whether delivery events show that the provider has the email, although its [reply was lost](Self::lost_at).
    pub is_reported: bool,
    /// Whether other processes get their turn at a provider that refuses our account.
    pub may_hand_over: bool,
    /// What it has concluded from its attempts, for the statistics of their providers.
    pub conclusions: Vec<(Conclusion, Attempt)>,
}

/// What a round has concluded from an attempt.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Conclusion {
    /// Its provider has accepted recipients in place of the one that order and weights chose.
    StoodIn,
    /// Its refusal has turned out to be the provider's fault.
    ProviderAtFault,
    /// All recent emails of its provider were rerouted.
    RefusesAll,
}

impl Round {
    /// The provider of the last attempt whose outcome is unknown.
    pub fn lost_at(&self) -> Option<&ProviderName> {
        self.attempts.iter().rfind(|attempt| attempt.has_class(OutcomeClass::OutcomeUnknown))?.provider.as_ref()
    }

    /// The attempt whose lost reply has ended the round, so that the message waits for a confirmation. A code does not
    /// wait for that of a call that was cut, or that it has gone on from.
    pub(super) fn attempt_to_confirm(&self) -> Option<&Attempt> {
        self.attempts.last().filter(|last| last.has_class(OutcomeClass::OutcomeUnknown) && !last.outcome.is_cut())
    }

    /// Whether other processes are to try the message next. A relay may allow the IP address of one host, and not of
    /// another.
    pub fn hands_over(&self) -> bool {
        self.may_hand_over
            && self.block_reason.as_ref().is_none_or(BlockReason::blocks_whole_chain)
            && !self.counts()
            && self.attempts.iter().any(Attempt::refuses_account)
    }

    /// Whether the round counts towards the message's maximum number of rounds. It does not if the message is blocked.
    /// Nor does it during the wait for a better provider: the message must not fail before the demoted one has had its
    /// turn.
    pub fn counts(&self) -> bool {
        if self.block_reason.is_some() || self.wait_end().is_some() {
            return false;
        }
        self.verdicts().any(|verdict| match verdict.class {
            // The failure of the other provider decides.
            OutcomeClass::Declined => !self.verdicts().any(|other| other.class.is_provider_failure()),
            _ => verdict.counts_as_round(),
        })
    }

    /// Whether the message itself is at fault: no answer is temporary, or a lost reply or a server error singles it
    /// out. Each retry of such a message may be one more copy, so what other providers answer does not matter.
    pub(super) fn blames_message(&self) -> bool {
        !self.verdicts().any(Verdict::is_temporary)
            || self.verdicts().any(|verdict| verdict.may_have_sent() && !verdict.is_temporary())
    }

    /// A provider that has deferred the message, and is not set aside.
    pub fn deferred_by(&self) -> Option<&ProviderName> {
        let defers = |attempt: &&Attempt| attempt.outcome.verdicts.iter().any(|(_, verdict)| verdict.is_deferral());
        self.deciding_attempts().find(defers)?.provider.as_ref()
    }

    fn verdicts(&self) -> impl Iterator<Item = &Verdict> {
        self.deciding_attempts().flat_map(|attempt| &attempt.outcome.verdicts).map(|(_, verdict)| verdict)
    }

    /// The attempts that decide about the next round: those at providers that are not set aside. Otherwise a backup
    /// would make a message fail in an outage that it survives without one.
    pub(super) fn deciding_attempts(&self) -> impl Iterator<Item = &Attempt> {
        self.attempts.iter().filter(|attempt| !self.set_aside().any(|skip| attempt.used_provider(&skip.provider)))
    }

    /// The skips of the providers that are set aside for the message.
    pub fn set_aside(&self) -> impl Iterator<Item = &Skip> {
        self.skipped.iter().filter(|skip| skip.refusal().is_some())
    }

    /// The skips of the providers that are held back at the end of the round.
    pub(super) fn held_back(&self) -> impl Iterator<Item = &Skip> {
        self.skipped_since_last_attempt().iter().filter(|skip| skip.is_held_back())
    }

    /// When a demoted provider may get the message, if the round has left it waiting for a better one.
    pub fn wait_end(&self) -> Option<OffsetDateTime> {
        wait_end(&self.skipped)
    }

    /// Whether any attempt left a recipient with an outcome of that class.
    pub fn has_class(&self, class: OutcomeClass) -> bool {
        self.attempts.iter().any(|attempt| attempt.has_class(class))
    }

    /// The last attempt at each provider that is not set aside.
    pub(super) fn last_attempts(&self) -> impl Iterator<Item = &Attempt> {
        let has_no_later_attempt = |&(index, attempt): &(usize, &Attempt)| {
            self.deciding_attempts().skip(index + 1).all(|later| later.provider != attempt.provider)
        };
        self.deciding_attempts().enumerate().filter(has_no_later_attempt).map(|(_, attempt)| attempt)
    }

    /// The recipients in `open` that got no final outcome in this round.
    pub fn still_open(&self, open: &[RecipientIndex]) -> Vec<RecipientIndex> {
        open.iter()
            .copied()
            .filter(|&recipient| !self.last_class(recipient).is_some_and(OutcomeClass::is_final))
            .collect()
    }

    /// The providers skipped since the last attempt, or since the start if there was none.
    pub fn skipped_since_last_attempt(&self) -> &[Skip] {
        let before: usize = self.attempts.iter().map(|attempt| attempt.skipped.len()).sum();
        self.skipped.get(before..).unwrap_or_default()
    }

    /// The class of a recipient's last outcome.
    pub fn last_class(&self, recipient: RecipientIndex) -> Option<OutcomeClass> {
        self.last_verdict(recipient).map(|verdict| verdict.class)
    }

    /// Whether the last provider tried declined that recipient but not the message.
    pub(super) fn was_declined_alone(&self, recipient: RecipientIndex) -> bool {
        self.last_verdict(recipient).is_some_and(Verdict::declines_only_recipient)
    }

    fn last_verdict(&self, recipient: RecipientIndex) -> Option<&Verdict> {
        let mut newest_first = self.attempts.iter().rev().flat_map(|attempt| &attempt.outcome.verdicts);
        let (_, verdict) = newest_first.find(|(index, _)| *index == recipient)?;
        Some(verdict)
    }
}

/// Why a message is blocked: no provider that could send it is available. Messages that are blocked for the same reason
/// wait together.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct BlockReason {
    pub chain: String,
    /// The only provider that may be tried, because it may already have the messages.
    pub bound_to: Option<ProviderName>,
    /// The providers that cannot send the messages, or are set aside or held back for them, sorted by name.
    pub left_out: Vec<ProviderName>,
    /// Set if a sign of recovery would let a provider that is held back be asked sooner. It is the latest sign that the
    /// round has seen, in whole milliseconds, or the Unix epoch. So messages that wait through one outage share it.
    pub awaits_sign_after: Option<OffsetDateTime>,
    /// With `awaits_sign_after`, the providers whose signs do not count, sorted by name.
    pub ignores_signs_from: Vec<ProviderName>,
    /// The sender domain, if the block depends on it. That is so if a provider could otherwise send the messages, but
    /// is not set up for that domain, or is excluded because it would discard them.
    pub sender_domain: Option<String>,
    /// With `sender_domain`, a short hash of the sender's address. It tells a few addresses apart, and identifies none.
    pub sender_hash: Option<u32>,
    /// Set if demotions keep the messages from a provider.
    pub demotion_wait: Option<Box<DemotionWait>>,
    /// What each message needs of a plan limit, if a provider has room for other messages but not for these.
    pub limit_demand: Option<LimitDemand>,
}

/// The facts about a message that decide whether it fits into a provider's plan limits.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct LimitDemand {
    pub recipients: u64,
    pub is_bulk: bool,
    /// Whether it may use a provider's reserve even if the first provider has no outage.
    pub is_awaited: bool,
}

/// What the messages that wait because of the same demotions have in common.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct DemotionWait {
    /// For each provider that is demoted for them, its strongest demotion.
    pub demotions: Vec<DemotionKey>,
    /// Whether a blocked or slow provider would get them if no better one were worth waiting for.
    pub is_for_better_provider: bool,
    /// Whether one of them may be delayed or lost as a trial.
    pub tolerates_trial: bool,
    /// With `client`, their lane. Each lane waits separately, so that no message waits behind the mailing of another.
    pub priority: Priority,
    pub client: ClientId,
}

/// Identifies a demotion by its provider and the domains of its scope.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct DemotionKey {
    pub provider: ProviderName,
    pub sender_domain: Option<String>,
    pub recipient_domain: Option<String>,
}

impl BlockReason {
    /// Whether it blocks all messages of the chain: none of its providers is available.
    pub fn blocks_whole_chain(&self) -> bool {
        self.bound_to.is_none()
            && self.left_out.is_empty()
            && self.sender_domain.is_none()
            && self.demotion_wait.is_none()
            && self.limit_demand.is_none()
    }
}
