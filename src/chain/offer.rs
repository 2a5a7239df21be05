//! What the dispatcher hands to a chain for one round: the message, its past, and the ways to the database.

use std::sync::Arc;

use futures_util::future::BoxFuture;
use postrider_email::{
    delivery::{Attempt, CopyLimit, ProviderName, Skip},
    message::{Message, RecipientIndex, Urgency},
};
use postrider_provider::SendRequest;
use postrider_shared_health::{DemotionScope, LimitCharge, LimitCount, LimitUsage};
use time::OffsetDateTime;
use tokio::time::Instant;

use super::{DemotionPolicy, MessageTimes, decision::Preference};

/// A message that is offered to a chain.
#[derive(Clone)]
pub struct Offer {
    /// The content and options of the message to send.
    pub message: Arc<Message>,
    /// The recipients without a final outcome, at least one.
    pub open: Vec<RecipientIndex>,
    pub earlier: EarlierRounds,
    /// Holds back the providers that may have sent the message. The round adds its own attempts.
    pub copy_limit: CopyLimit,
    /// Whether other processes get their turn at a provider that refuses our account.
    pub may_hand_over: bool,
    pub times: MessageTimes,
    pub demotion_policy: DemotionPolicy,
    /// When the round must end.
    pub deadline: Instant,
    pub attempt_log: Arc<dyn AttemptLog>,
    pub shared_counts: Arc<dyn SharedCounts>,
}

/// What the earlier rounds of a message mean for this one. The default is a message that had none.
#[derive(Clone, Default)]
pub struct EarlierRounds {
    /// Whether one of them has made an attempt.
    pub has_attempt: bool,
    /// Whether such an attempt had an unknown outcome.
    pub has_unknown_outcome: bool,
    /// The providers whose reply was lost, and that have answered no attempt with an error.
    pub lost_replies: Vec<ProviderName>,
    /// The provider to try before the others, because it may have the message. This provider is skipped if it is
    /// unavailable. If it is only busy, the message waits for it, regardless of `when_busy`.
    pub try_first: Option<ProviderName>,
    /// The provider to try after the others, because its reply was lost, unless it is `try_first`. The order then starts
    /// with the provider that follows it in the chain.
    pub try_last: Option<ProviderName>,
    /// Whether only `try_first` may be tried: it may have the message, and the client does not want to risk a
    /// duplicate.
    pub only_first: bool,
    /// The skips of the providers that the last round has set aside.
    pub refusals: Vec<Skip>,
}

impl Offer {
    pub(crate) fn urgency(&self) -> Urgency {
        self.message.urgency(self.times.expire_at)
    }

    /// Whether the message is a copy that must not go through this provider.
    pub(crate) fn avoids(&self, provider: &ProviderName) -> bool {
        self.message.not_through.as_deref() == Some(provider.as_str())
    }
}

impl EarlierRounds {
    pub(crate) fn preference(&self, provider: &ProviderName) -> Preference {
        if self.try_first.as_ref() == Some(provider) {
            Preference::First
        } else if self.try_last.as_ref() == Some(provider) {
            Preference::Last
        } else {
            Preference::Usual
        }
    }

    /// Whether they have fixed which provider comes first or last.
    pub(crate) fn has_preference(&self) -> bool {
        self.try_first.is_some() || self.try_last.is_some()
    }
}

/// Records the steps of a round before they are taken.
pub trait AttemptLog: Send + Sync {
    /// Called before each attempt. [`Proceed::Stop`] ends the round without the attempt.
    ///
    /// `finished` are the attempts of this round. `open` are all recipients without a final outcome.
    fn before_attempt<'a>(
        &'a self,
        finished: &'a [Attempt],
        open: &'a [RecipientIndex],
        next: &'a ProviderName,
    ) -> BoxFuture<'a, Proceed>;

    /// Called when the provider is about to be called, with the providers skipped since the last attempt.
    fn watch_attempt(&self, _provider: &ProviderName, _request: &SendRequest, _skipped: &[Skip]) {}

    /// Called after each attempt, with all finished attempts of this round.
    fn after_attempt(&self, finished: &[Attempt]);

    /// Called before each step, with the skips of the providers that are set aside.
    fn record_set_aside(&self, _skips: &[Skip]) {}
}

/// What all processes draw on together, so that the database counts it: plan limits, and the trials of demoted providers.
pub trait SharedCounts: Send + Sync {
    /// Records the message as the trial of a demoted provider. `scope` identifies the demotion by the emails that it
    /// applies to. Returns false if it may not be that trial.
    fn claim_trial<'a>(&'a self, provider: &'a ProviderName, scope: &'a DemotionScope) -> BoxFuture<'a, bool>;

    /// Counts recipients against the provider's plan limits, if they fit. `None` means that the counts could not be
    /// written, which ends the round.
    fn charge_limits<'a>(
        &'a self,
        provider: &'a ProviderName,
        charge: LimitCharge,
    ) -> BoxFuture<'a, Option<LimitCount>>;

    /// Takes recipients that were not sent out of the counts. Returns the usage, if it was written.
    fn refund_limits<'a>(
        &'a self,
        provider: &'a ProviderName,
        unsent: LimitCharge,
        granted_at: OffsetDateTime,
    ) -> BoxFuture<'a, Option<Vec<LimitUsage>>>;
}

/// Whether the next provider may be tried.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Proceed {
    Continue,
    /// The round ends without the attempt: the lease is lost, the message expired or was canceled, the process is
    /// stopping, or the start of the attempt could not be recorded.
    Stop,
}
