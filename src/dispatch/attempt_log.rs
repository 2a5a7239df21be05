//! Records the start of each attempt in the outbox before the provider is called, and checks that the round may go on.

use std::{sync::Arc, time::Duration};

use futures_util::future::BoxFuture;
use parking_lot::Mutex;
use postrider_email::{
    delivery::{
        Attempt, Outcome, OutcomeClass, OutcomeScope, ProviderName, ProviderSignal, Round, Skip, SkipEnd, SkipReason,
        Verdict,
    },
    message::RecipientIndex,
};
use postrider_provider::{CallProgress, SendRequest};
use postrider_shared_health::{DemotionScope, LimitCharge, LimitCount, LimitUsage};
use postrider_store::AttemptStart;
use time::OffsetDateTime;

use super::{
    leases::LeaseState,
    round_rules::{Recorded, RoundRules},
    sender::Sender,
};
use postrider_chain::{AttemptLog, Chain, Proceed, SharedCounts};

/// If a message has waited longer since its claim, as at a rate limit or for memory, its first attempt is preceded by a
/// look for a cancellation.
const LONGEST_UNCHECKED_WAIT: Duration = Duration::from_millis(100);

/// Why a round was stopped before the next provider was called.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum StopReason {
    /// The lease was lost: another process may have claimed the message.
    LeaseLost,
    /// The message expired or was canceled; [`postrider_email::delivery::next`] handles both.
    Ended,
    /// The process is stopping.
    Draining,
    /// The start of the attempt could not be recorded.
    StartNotRecorded,
}

/// Records each step of a round, under the message's lease, before it is taken.
pub(crate) struct LeasedAttemptLog {
    pub(crate) sender: Arc<Sender>,
    pub(crate) lease: Arc<LeaseState>,
    pub(crate) rules: RoundRules,
    pub(crate) progress: RoundProgress,
}

/// The progress of a round, from which a result can be derived if the round is interrupted.
#[derive(Default)]
pub(crate) struct RoundProgress(Mutex<Steps>);

#[derive(Default)]
struct Steps {
    finished: Vec<Attempt>,
    in_flight: Option<AttemptInFlight>,
    set_aside: Vec<Skip>,
    /// Whether the next attempt is being counted for a plan limit, or has been.
    is_charged: bool,
    /// How many attempts are already in the history.
    recorded_count: usize,
    stopped: Option<StopReason>,
}

struct AttemptInFlight {
    provider: ProviderName,
    started_at: OffsetDateTime,
    offered: Vec<RecipientIndex>,
    skipped: Vec<Skip>,
    progress: CallProgress,
}

impl RoundProgress {
    pub(crate) fn stopped(&self) -> Option<StopReason> {
        self.0.lock().stopped
    }

    /// Whether dropping the round would lose something: an attempt, or a count that it must give back.
    pub(crate) fn has_started(&self) -> bool {
        let steps = self.0.lock();
        steps.is_charged || steps.in_flight.is_some() || !steps.finished.is_empty()
    }

    /// The result of an interrupted round: an attempt in progress has an unknown outcome. If its upload has not ended,
    /// it is left out, as if it had not begun.
    pub(crate) fn interrupted_round(&self, chain: &Chain, now: OffsetDateTime) -> Round {
        let mut steps = self.0.lock();
        steps.stopped = Some(StopReason::Draining);
        let mut attempts = std::mem::take(&mut steps.finished);
        let in_flight = steps.in_flight.take().filter(|attempt| !attempt.progress.is_unsent());
        let set_aside = std::mem::take(&mut steps.set_aside);
        // Without a skip, a round in which the others have declined the email would count as its last.
        let is_untried = |provider: &&ProviderName| {
            !attempts.iter().any(|attempt| attempt.used_provider(provider))
                && set_aside.iter().all(|skip| skip.provider != **provider)
        };
        let untried = chain.provider_names().filter(is_untried).filter(|_| in_flight.is_none());
        let skip = |provider: &ProviderName| Skip {
            provider: provider.clone(),
            reason: SkipReason::Other("Postrider stopped".to_owned()),
            until: SkipEnd::Unknown,
            cause: None,
        };
        let untried: Vec<Skip> = untried.map(skip).collect();
        attempts.extend(in_flight.map(|attempt| attempt.into_interrupted(chain, now)));
        let before_attempts = attempts.iter().flat_map(|attempt| attempt.skipped.clone());
        let skipped = before_attempts.chain(untried).chain(set_aside).collect();
        Round { attempts, skipped, ..Round::default() }
    }
}

impl AttemptInFlight {
    fn into_interrupted(self, chain: &Chain, now: OffsetDateTime) -> Attempt {
        let detail = "Postrider stopped before the provider answered";
        let verdict = Verdict::new(OutcomeClass::OutcomeUnknown, OutcomeScope::Connection, "stopped", detail);
        Attempt {
            recognizes_key_for: chain.idempotency_window(&self.provider),
            provider: Some(self.provider),
            started_at: self.started_at,
            duration: (now - self.started_at).try_into().unwrap_or_default(),
            outcome: Outcome::uniform(&self.offered, &verdict, ProviderSignal::Neutral),
            skipped: self.skipped,
        }
    }
}

impl AttemptLog for LeasedAttemptLog {
    fn before_attempt<'a>(
        &'a self,
        finished: &'a [Attempt],
        open: &'a [RecipientIndex],
        next: &'a ProviderName,
    ) -> BoxFuture<'a, Proceed> {
        Box::pin(async move {
            match self.record_attempt_start(finished, open, next).await {
                Ok(()) => Proceed::Continue,
                Err(stopped) => {
                    self.progress.0.lock().stopped = Some(stopped);
                    Proceed::Stop
                }
            }
        })
    }

    fn watch_attempt(&self, provider: &ProviderName, request: &SendRequest, skipped: &[Skip]) {
        let started_at = self.sender.outbox.clock().now();
        *self.lease.call.lock() = Some((provider.clone(), started_at, request.progress.clone()));
        self.progress.0.lock().in_flight = Some(AttemptInFlight {
            provider: provider.clone(),
            started_at,
            offered: request.recipients.clone(),
            skipped: skipped.to_vec(),
            progress: request.progress.clone(),
        });
    }

    fn after_attempt(&self, finished: &[Attempt]) {
        *self.lease.call.lock() = None;
        // Wake the claim loop: the provider has capacity again, even if this message goes on to the next provider.
        self.sender.slots.notify();
        if let Some(attempt) = finished.last() {
            // The number of further failures at a provider that was set aside would only say how often we ask.
            let was_set_aside = self.rules.claimed.state.set_aside().any(|skip| attempt.used_provider(&skip.provider));
            if was_set_aside && !attempt.has_class(OutcomeClass::Accepted) {
                self.sender.statistics.record_failure(self.lease.lease.id, attempt);
            } else {
                self.sender.statistics.count_attempt(self.lease.lease.id, attempt);
            }
        }
        let mut steps = self.progress.0.lock();
        steps.finished = finished.to_vec();
        steps.in_flight = None;
    }

    fn record_set_aside(&self, skips: &[Skip]) {
        self.progress.0.lock().set_aside = skips.to_vec();
    }
}

impl SharedCounts for LeasedAttemptLog {
    fn claim_trial<'a>(&'a self, provider: &'a ProviderName, scope: &'a DemotionScope) -> BoxFuture<'a, bool> {
        Box::pin(self.sender.trials.claim(provider, scope, self.lease.lease.id))
    }

    fn charge_limits<'a>(
        &'a self,
        provider: &'a ProviderName,
        charge: LimitCharge,
    ) -> BoxFuture<'a, Option<LimitCount>> {
        Box::pin(async move {
            self.progress.0.lock().is_charged = true;
            let count = self.sender.outbox.charge_limits(provider, charge).await;
            self.progress.0.lock().is_charged = count.as_ref().is_ok_and(|count| count.granted_at.is_some());
            if let Err(error) = &count {
                tracing::warn!(
                    message_id = %self.lease.lease.id, %error,
                    "an attempt could not be counted for the plan limits; the round stops"
                );
                self.progress.0.lock().stopped = Some(StopReason::StartNotRecorded);
            }
            count.ok()
        })
    }

    fn refund_limits<'a>(
        &'a self,
        provider: &'a ProviderName,
        unsent: LimitCharge,
        granted_at: OffsetDateTime,
    ) -> BoxFuture<'a, Option<Vec<LimitUsage>>> {
        Box::pin(async move {
            let count = self.sender.outbox.refund_limits(provider, unsent, granted_at).await;
            if let Err(error) = &count {
                tracing::debug!(provider = provider.as_str(), %error, "unsent recipients stay in the count of the plan limits");
            }
            count.ok()
        })
    }
}

impl LeasedAttemptLog {
    pub(crate) fn recorded(&self) -> Recorded {
        Recorded { attempts: self.progress.0.lock().recorded_count, cancel_requested: self.lease.cancel_requested() }
    }

    async fn record_attempt_start(
        &self,
        finished: &[Attempt],
        open: &[RecipientIndex],
        next: &ProviderName,
    ) -> Result<(), StopReason> {
        self.ensure_round_may_continue().await?;

        let Some((unwritten, possible_copies)) = self.rules.to_record(finished, next, self.recorded()) else {
            if self.lease.held_since.elapsed() <= LONGEST_UNCHECKED_WAIT {
                return Ok(());
            }
            self.sender.leases.refresh(&self.lease).await;
            return self.ensure_round_may_continue().await;
        };
        let start = AttemptStart {
            account_hash: self.rules.chain.account_hash(next),
            possible_copies: Some(&possible_copies),
            ..AttemptStart::new(self.rules.round_number(), &unwritten, open, next)
        };
        let status = match self.sender.outbox.record_attempt_start(&self.lease.lease, &start).await {
            Ok(status) => status,
            Err(error) => {
                tracing::warn!(
                    message_id = %self.lease.lease.id, %error,
                    "the start of an attempt could not be recorded; the round stops"
                );
                return Err(StopReason::StartNotRecorded);
            }
        };

        self.lease.apply(status);
        if self.lease.is_lost() {
            return Err(StopReason::LeaseLost);
        }
        self.progress.0.lock().recorded_count += unwritten.len();
        // Checked again, since the statement took time and may have reported a cancellation.
        self.ensure_round_may_continue().await
    }

    async fn ensure_round_may_continue(&self) -> Result<(), StopReason> {
        if self.lease.is_lost() {
            return Err(StopReason::LeaseLost);
        }
        if self.rules.has_ended(self.recorded(), self.sender.outbox.clock().now()) {
            return Err(StopReason::Ended);
        }
        if self.sender.stop.is_cancelled() {
            return Err(StopReason::Draining);
        }
        if self.sender.leases.ensure_time_left(&self.lease).await {
            Ok(())
        } else if self.lease.is_lost() {
            Err(StopReason::LeaseLost)
        } else {
            Err(StopReason::StartNotRecorded)
        }
    }
}
