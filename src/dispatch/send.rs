//! Sends claimed messages: reads their content, offers each to its chain, and hands the result to the settler, the task
//! that writes results to the outbox.

use std::{sync::Arc, time::Duration};

use postrider_email::{
    delivery::{Conclusion, Next, Round, Status, SuppressedRecipients},
    message::{Message, MessageId, Priority},
};
use postrider_monitoring::telemetry;
use postrider_shared_health::SenderAnswer;
use postrider_store::{ClaimedMessage, ContentFault, EarlierAttempts, MessageRead, Settlement, StoreError};
use tokio::time::{Instant, sleep};
use tower::ServiceExt as _;
use tracing::{Instrument as _, Span};

use super::{
    attempt_log::{LeasedAttemptLog, RoundProgress, StopReason},
    capacity::SendSlot,
    content_memory::{ContentMemoryPermit, Demand},
    content_wait::Postponement,
    leases::RenewalGuard,
    round_rules::{RoundRules, RoundSetup},
    sender::Sender,
    settler::SendTiming,
    stuck,
};
use postrider_chain::{CapacityReservation, Chain, Offer};

/// How long a send slot stays in use after its message was postponed for lack of memory.
const POSTPONEMENT_INTERVAL: Duration = Duration::from_millis(250);

/// A claimed message with all resources that it holds until it is sent.
pub(crate) struct SendJob {
    claimed: ClaimedMessage,
    /// Keeps the lease renewed from the claim on, even while the message waits.
    renewal: RenewalGuard,
    /// Reserves capacity of the provider until the message is offered to it.
    reservation: Option<CapacityReservation>,
    slot: SendSlot,
}

impl Sender {
    /// Creates the job for a claimed message, and reserves capacity of its first provider.
    pub(crate) fn job(&self, claimed: ClaimedMessage, slot: SendSlot) -> SendJob {
        let reservation = self.chains.get().get(&claimed.chain).and_then(|chain| {
            // The claim names the chain's first provider. If several providers share that position in the chain, the
            // message's id decides which is first. With `try_first`, the claim instead names the provider that may have
            // the message, and that choice stands.
            let first_provider = claimed.state.try_first.clone().or_else(|| chain.first_for(claimed.lease.id));
            chain.reserve(first_provider.as_ref().unwrap_or(&claimed.provider))
        });
        self.reserved_job(claimed, slot, reservation)
    }

    /// Creates the job for a message whose provider capacity is already reserved.
    pub(crate) fn reserved_job(
        &self,
        claimed: ClaimedMessage,
        slot: SendSlot,
        reservation: Option<CapacityReservation>,
    ) -> SendJob {
        let renewal = self.leases.hold(claimed.lease, claimed.leased_until);
        SendJob { claimed, renewal, reservation, slot }
    }

    /// Reads the contents for which there is memory in one batch. Each message is sent, or waits for memory, in its own
    /// task, so that it delays no other.
    pub(crate) async fn send_all(self: Arc<Self>, jobs: Vec<(SendJob, Priority)>) {
        let mut batch = Vec::with_capacity(jobs.len());
        let mut unsent = Vec::new();
        for (job, priority) in jobs {
            let ClaimedMessage { lease, chain, size_bytes, .. } = &job.claimed;
            let demand = self.content_memory.demand(lease.id, chain, priority, *size_bytes);
            let Some(demand) = demand.filter(|_| !self.stop.is_cancelled()) else {
                unsent.push(job);
                continue;
            };
            match self.content_memory.try_take(&demand) {
                Some(memory) => batch.push((job, memory)),
                None => drop(self.tasks.spawn(self.clone().wait_for_memory(job, demand))),
            }
        }
        if !batch.is_empty() {
            self.send_batch(batch).await;
        }
        self.release(unsent).await;
    }

    /// While slow calls hold the memory, the message goes back to the outbox. It then takes no other message's send
    /// slot, its status says what it waits for, and another process may send it.
    async fn wait_for_memory(self: Arc<Self>, job: SendJob, demand: Demand) {
        match self.stop.run_until_cancelled(self.content_memory.take(&demand)).await {
            Some(Some(memory)) => self.send_batch(vec![(job, memory)]).await,
            Some(None) => {
                self.settler.postpone(job.claimed.lease, job.claimed.lane, Postponement::FOR_MEMORY).await;
                drop(job.renewal);
                self.outbox.trace_unread(job.claimed.wait.as_deref().as_slice()).await;
                // Keep the slot and the reservation for a moment, or a backlog would be claimed and postponed nonstop.
                self.stop.run_until_cancelled(sleep(POSTPONEMENT_INTERVAL)).await;
            }
            None => self.release([job]).await,
        }
    }

    async fn send_batch(self: &Arc<Self>, batch: Vec<(SendJob, ContentMemoryPermit)>) {
        let claimed = || batch.iter().map(|(job, _)| &job.claimed);
        let ids: Vec<MessageId> = claimed().map(|claimed| claimed.lease.id).collect();
        let read = self.outbox.contents_to_send(&ids, claimed().map(size_of_content).sum());
        let Some(contents) = self.stop.run_until_cancelled(read).await else {
            return self.release(batch.into_iter().map(|(job, _)| job)).await;
        };
        match contents {
            Ok(contents) => {
                for ((job, memory), content) in batch.into_iter().zip(contents) {
                    self.tasks.spawn(self.clone().read_and_send(job, content, memory));
                }
            }
            Err(error) if stuck::is_about_messages(&self.outbox, &error).await => {
                if let [(job, _)] = batch.as_slice() {
                    return self.postpone_unread(&job.claimed, &error).await;
                }
                for one in batch {
                    self.send_alone(one);
                }
            }
            Err(error) => {
                tracing::warn!(
                    %error, messages = ids.len(),
                    "the content of messages could not be read; they are released"
                );
                self.release(batch.into_iter().map(|(job, _)| job)).await;
            }
        }
    }

    /// Sends a message whose batch could not be read.
    fn send_alone(self: &Arc<Self>, one: (SendJob, ContentMemoryPermit)) {
        let sender = self.clone();
        self.tasks.spawn(async move { sender.send_batch(vec![one]).await });
    }

    async fn postpone_unread(&self, claimed: &ClaimedMessage, error: &StoreError) {
        tracing::warn!(message_id = %claimed.lease.id, %error, "the content of a message could not be read; it is postponed");
        self.postpone_stuck(claimed, error).await;
        self.outbox.trace_unread(claimed.wait.as_deref().as_slice()).await;
    }

    /// Releases a message for which a statement has failed. If the database works, the message is postponed, since it
    /// would otherwise be claimed and released nonstop.
    async fn release_after_error(&self, claimed: &ClaimedMessage, unread: &str, error: &StoreError) {
        tracing::warn!(message_id = %claimed.lease.id, %error, "{unread} not read; the message is released");
        if stuck::is_about_messages(&self.outbox, error).await {
            self.postpone_stuck(claimed, error).await;
        } else {
            self.settler.release(claimed.lease, claimed.lane).await;
        }
    }

    /// The delay grows with the message's age.
    async fn postpone_stuck(&self, claimed: &ClaimedMessage, error: &StoreError) {
        let now = self.outbox.clock().now();
        let age = (now - claimed.lease.id.time()).try_into().unwrap_or_default();
        let postponement = Postponement::after_read(Some(age), self.retry.base_delay);
        self.stuck.record_failed(claimed.lease.id, error, postponement.delay, now);
        self.settler.postpone(claimed.lease, claimed.lane, postponement).await;
    }

    async fn read_and_send(self: Arc<Self>, job: SendJob, content: MessageRead, _memory: ContentMemoryPermit) {
        match self.stop.run_until_cancelled(content).await {
            Some(Ok((message, suppressed))) => self.send(job, Arc::new(message), suppressed).await,
            Some(Err(error)) => {
                self.handle_read_error(&job.claimed, &error).await;
                self.outbox.trace_unread(job.claimed.wait.as_deref().as_slice()).await;
            }
            None => self.release([job]).await,
        }
    }

    /// Releases messages whose content was not read.
    async fn release(&self, jobs: impl IntoIterator<Item = SendJob>) {
        let mut waits = Vec::new();
        for job in jobs {
            self.settler.release(job.claimed.lease, job.claimed.lane).await;
            waits.extend(job.claimed.wait);
        }
        self.outbox.trace_unread(&Vec::from_iter(waits.iter().map(Box::as_ref))).await;
    }

    /// Sends one message, in a span that lasts until its result is written.
    pub(crate) async fn send(
        self: Arc<Self>,
        job: SendJob,
        message: Arc<Message>,
        suppressed: Option<SuppressedRecipients>,
    ) {
        if let Some(wait) = &job.claimed.wait {
            self.outbox.trace_claimed(wait, &message.trace);
        }
        let span = telemetry::round_span(&message, &job.claimed.chain);
        // Boxed, since the future is large and a task is moved several times before it runs.
        Box::pin(self.send_round(job, message, suppressed)).instrument(span).await;
    }

    /// Takes a claimed message through its chain, and hands the result to the settler.
    async fn send_round(self: Arc<Self>, job: SendJob, message: Arc<Message>, known: Option<SuppressedRecipients>) {
        let SendJob { claimed, renewal, reservation, mut slot } = job;
        // Only a copy that must avoid a provider (`not_through`) counts against the limit on send slots for copies.
        if message.not_through.is_none() {
            slot.release_copy_permit();
        }

        let recipients = match self.check_recipients(&claimed, &message, known).await {
            Ok(recipients) => recipients,
            Err(error) => return self.release_after_error(&claimed, "suppression list", &error).await,
        };
        // A reload may have removed the chain since the claim.
        let Some(chain) = self.chains.get().get(&claimed.chain).cloned() else {
            return self.settler.release(claimed.lease, claimed.lane).await;
        };
        let rules = RoundRules { claimed, message, recipients, chain, retry: self.retry.clone() };
        let lease = renewal.lease().clone();
        let log = Arc::new(LeasedAttemptLog { sender: self.clone(), lease, rules, progress: RoundProgress::default() });
        let claimed = &log.rules.claimed;
        let earlier = match self.read_earlier_attempts(&log.rules).await {
            Ok(Some(earlier)) => earlier,
            Ok(None) => return self.settler.release(claimed.lease, claimed.lane).await,
            Err(error) => return self.release_after_error(claimed, "earlier attempts", &error).await,
        };
        let setup = RoundSetup {
            may_hand_over: self.may_hand_over(claimed.lease.id),
            demotion_policy: self.trials.policy(),
            started_at: Instant::now(),
            round_timeout: self.round_timeout,
            attempt_log: log.clone(),
            shared_counts: log.clone(),
        };
        let offer = match log.rules.offer(earlier, setup, self.outbox.clock().now()) {
            Ok(offer) => offer,
            Err(failure) => return self.settler.settle(*failure, claimed.lane, None).await,
        };
        // The reservation can go: from here on, the chain counts the message against the provider's capacity.
        drop(reservation);
        match self.run_round(&log.rules.chain, offer, &log.progress).await {
            Some(round) => self.settle_round(round, &log).await,
            // Release the message as if it had never been claimed. If the lease really is lost, this has no effect.
            None => self.settler.release(claimed.lease, claimed.lane).await,
        }
    }

    /// Returns `None` if delivery events have settled a recipient, so that the claim is out of date. Runs no SQL
    /// statement for a message that was never tried.
    async fn read_earlier_attempts(&self, rules: &RoundRules) -> Result<Option<EarlierAttempts>, StoreError> {
        let id = rules.claimed.lease.id;
        if let Some(partial) = rules.reports_to_settle(self.outbox.clock().now())
            && self.outbox.settle_reported(&[id.as_uuid()], partial).await?
        {
            return Ok(None);
        }
        if !rules.needs_earlier_attempts() {
            return Ok(Some(EarlierAttempts::default()));
        }
        self.outbox.earlier_attempts(id).await.map(Some)
    }

    /// Whether other processes get the message next if a provider refuses this one.
    fn may_hand_over(&self, id: MessageId) -> bool {
        self.notifier.others() > 0 && self.refusals.has_handovers_left(id)
    }

    /// Runs a round; `None` if it was stopped before a provider could have the message, which is then released.
    async fn run_round(&self, chain: &Chain, offer: Offer, progress: &RoundProgress) -> Option<Round> {
        if offer.open.is_empty() {
            return Some(Round::default());
        }
        // `select!` drops the call first, so its upload cannot end after `interrupted_round` has found it unsent.
        let round = tokio::select! {
            round = chain.clone().oneshot(offer) => round.unwrap_or_else(|never| match never {}),
            () = self.interrupted(progress) => progress.interrupted_round(chain, self.outbox.clock().now()),
        };

        let was_interrupted = matches!(
            progress.stopped(),
            Some(StopReason::LeaseLost | StopReason::Draining | StopReason::StartNotRecorded)
        );
        if was_interrupted && round.attempts.is_empty() { None } else { Some(round) }
    }

    /// Records the round's conclusions, and which providers have accepted or refused the sender.
    fn record_statistics(&self, chain: &Chain, message: &Message, round: &Round) {
        for (conclusion, attempt) in &round.conclusions {
            match conclusion {
                Conclusion::StoodIn => self.statistics.count_stand_in(attempt),
                Conclusion::ProviderAtFault => self.statistics.record_failure(message.id, attempt),
                Conclusion::RefusesAll => self.statistics.record_refusal_of_all(attempt),
            }
        }
        for attempt in &round.attempts {
            if let Some(provider) = &attempt.provider
                && let Some(answer) = SenderAnswer::from_outcome(&attempt.outcome)
                && let Some(sender) = chain.sender_at(provider, message)
            {
                self.statistics.record_sender_answer(provider, &sender, answer, attempt.started_at);
            }
        }
    }

    /// Records what the round has shown, and has the settler write its result to the outbox.
    async fn settle_round(&self, round: Round, log: &LeasedAttemptLog) {
        let RoundRules { claimed, message, recipients, chain, .. } = &log.rules;
        let id = claimed.lease.id;
        self.hanging_calls.record(&round);
        self.refusals.record(id, &round);
        self.record_statistics(chain, message, &round);
        if !claimed.state.accepted_before
            && let Some(rehearsal) = chain.rehearse(message, &recipients.allowed, &round)
        {
            self.statistics.record_rehearsal(chain.name(), chain.rehearsal_setup(), rehearsal);
        }
        // Suppress before settling. Otherwise the caller could see the refusal and send to the address again before it
        // is on the list.
        self.suppress_refused(message, &round).await;

        // An error counts as no, since the store looks at the events again after it has stored a failure.
        let is_reported = match log.rules.to_confirm(&round) {
            Some(open) => self.outbox.is_reported(id, &open).await.unwrap_or(false),
            None => false,
        };
        let round = Round { is_reported, may_hand_over: self.may_hand_over(id), ..round };
        let hands_over = round.hands_over();
        let settlement = log.rules.settlement(round, log.recorded(), self.outbox.clock().now(), rand::random());
        if hands_over && matches!(settlement.next, Next::Retry { .. }) {
            self.refusals.record_handover(id);
            self.settler.hand_over(settlement, claimed.lane).await;
        } else {
            let timing = SendTiming { priority: message.priority, since: log.rules.due_since(), span: Span::current() };
            self.settler.settle(settlement, claimed.lane, Some(timing)).await;
        }
    }

    /// Completes when a send should be interrupted: on shutdown if the round has not started, otherwise at the drain
    /// limit.
    async fn interrupted(&self, progress: &RoundProgress) {
        self.stop.cancelled().await;
        if progress.has_started() {
            self.abandon.cancelled().await;
        }
    }

    /// Handles a message whose content cannot be read. If a later read or another process may succeed, the message is
    /// postponed without using up a round. If the content is damaged, the message fails.
    async fn handle_read_error(&self, claimed: &ClaimedMessage, error: &StoreError) {
        let message_id = claimed.lease.id;
        let delay = self.retry.base_delay;
        let postponement = match error {
            StoreError::NewerVersion { .. } => {
                tracing::warn!(%message_id, %error, "the message needs a newer version of Postrider; it is postponed");
                Postponement { fault: ContentFault::Other, delay }
            }
            StoreError::ContentMissing(_) => {
                telemetry::count_content_failure("postponed");
                tracing::warn!(%message_id, %error, "the content of a message was not found; it is postponed");
                let has_store = self.outbox.content_store().is_some();
                let fault = if has_store { ContentFault::Missing } else { ContentFault::Other };
                Postponement { fault, delay }
            }
            // Only at debug level: the store logs its own failures, without a line for each message.
            StoreError::ContentStoreUnavailable(failure) => {
                telemetry::count_content_failure("postponed");
                tracing::debug!(%message_id, %error, "the content of a message was not read; it is postponed");
                Postponement::after_read(failure.failing_for, delay)
            }
            _ => {
                tracing::error!(%message_id, %error, "the content of a message cannot be read; the message fails");
                let open = claimed.open.clone().unwrap_or_default();
                let next = Next::Failed { status: Status::FailedNotRetryable, open };
                let settlement = Settlement::new(claimed.lease, claimed.state.rounds + 1, Round::default(), next);
                return self.settler.settle(settlement, claimed.lane, None).await;
            }
        };
        if matches!(error, StoreError::ContentMissing(_) | StoreError::ContentStoreUnavailable(_)) {
            self.stuck.record_unread(message_id, postponement, error.to_string(), self.outbox.clock().now());
        }
        self.settler.postpone(claimed.lease, claimed.lane, postponement).await;
    }
}

fn size_of_content(claimed: &ClaimedMessage) -> usize {
    usize::try_from(claimed.size_bytes).unwrap_or(0)
}
