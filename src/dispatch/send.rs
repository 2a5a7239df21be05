//! Sends claimed messages: reads their content, offers each to its chain, and hands the result to the settler, the task
//! that writes results to the outbox.

use std::{sync::Arc, time::Duration};

use postrider_email::{
    delivery::{self, Attempt, CopyLimit, DeliveryState, Next, ProviderName, Round, Status, SuppressedRecipients},
    message::{Message, MessageId, Priority, RecipientIndex},
};
use postrider_monitoring::telemetry;
use postrider_shared_health::SenderAnswer;
use postrider_store::{ClaimedMessage, ContentFault, MessageRead, Settlement, StoreError};
use time::OffsetDateTime;
use tokio::time::{Instant, sleep};
use tower::ServiceExt as _;
use tracing::{Instrument as _, Span};

use super::{
    attempt_log::{LeasedAttemptLog, RoundProgress, StopReason},
    capacity::SendSlot,
    content_memory::{ContentMemoryPermit, Demand},
    content_wait::Postponement,
    leases::RenewalGuard,
    sender::Sender,
    settler::SendTiming,
    stuck,
    suppression::CheckedRecipients,
};
use postrider_chain::{CapacityReservation, Chain, MessageTimes, Offer};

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
    pub(crate) fn job(&self, claimed: ClaimedMessage, priority: Priority, slot: SendSlot) -> SendJob {
        let reservation = self.chains.get().get(&claimed.chain).and_then(|chain| {
            // The claim names the chain's first provider. If several providers share that position in the chain, the
            // message's id decides which is first. With `try_first`, the claim instead names the provider that may have
            // the message, and that choice stands.
            let first_provider = if claimed.try_first { None } else { chain.first_for(claimed.lease.id) };
            chain.reserve(first_provider.as_ref().unwrap_or(&claimed.provider), priority)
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
    pub(crate) async fn release_after_error(&self, claimed: &ClaimedMessage, error: &StoreError) {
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
            Err(error) => return self.release_after_error(&claimed, &error).await,
        };
        // A reload may have removed the chain since the claim.
        let Some(chain) = self.chains.get().get(&claimed.chain).cloned() else {
            return self.settler.release(claimed.lease, claimed.lane).await;
        };
        let Some(window) = self.ensure_safe_to_send(&chain, &claimed, &recipients).await else { return };
        let Some(lost_replies) = self.lost_replies(&chain, &claimed).await else { return };

        let attempt_log = Arc::new(self.attempt_log(chain, &claimed, &renewal, recipients.rejection.clone()));
        let offer = self.offer(
            &claimed,
            message.clone(),
            recipients.allowed.clone(),
            window,
            lost_replies,
            attempt_log.clone(),
        );
        // The reservation can go: from here on, the chain counts the message against the provider's capacity.
        drop(reservation);
        match self.run_round(&attempt_log.chain, offer, &attempt_log.progress).await {
            Some(round) => self.settle_round(claimed, &message, recipients, round, &attempt_log).await,
            // Release the message as if it had never been claimed. If the lease really is lost, this has no effect.
            None => self.settler.release(claimed.lease, claimed.lane).await,
        }
    }

    /// Guards against a needless or forbidden duplicate after an unknown outcome. Returns for how long the message may
    /// be sent, or `None` after it has settled, failed or released the message.
    async fn ensure_safe_to_send(
        &self,
        chain: &Chain,
        claimed: &ClaimedMessage,
        recipients: &CheckedRecipients,
    ) -> Option<Duration> {
        if !self.ensure_not_reported(chain, claimed).await {
            return None;
        }
        if !claimed.state.is_bound() {
            return Some(Duration::MAX);
        }
        let Some(window) = resend_window(chain, claimed, self.outbox.clock().now()) else {
            self.fail(claimed, Status::FailedOutcomeUnknown, recipients.open.clone()).await;
            return None;
        };
        match self.outbox.recorded_account(claimed.lease.id).await {
            // Another account does not know the message's idempotency key.
            Ok(Some(account)) if chain.account_hash(&claimed.provider) != Some(account.as_slice()) => {
                tracing::warn!(
                    message_id = %claimed.lease.id, provider = claimed.provider.as_str(),
                    "the account that may have the message was replaced; the message fails"
                );
                self.fail(claimed, Status::FailedOutcomeUnknown, recipients.open.clone()).await;
            }
            Ok(_) if recipients.rejection.is_some() => self.hold_for_operator(claimed, recipients).await,
            Ok(_) => return Some(window),
            Err(error) => {
                tracing::warn!(
                    message_id = %claimed.lease.id, %error,
                    "the account of the last attempt could not be read; the message is released"
                );
                self.release_after_error(claimed, &error).await;
            }
        }
        None
    }

    fn offer(
        &self,
        claimed: &ClaimedMessage,
        message: Arc<Message>,
        open: Vec<RecipientIndex>,
        window: Duration,
        lost_replies: Vec<ProviderName>,
        attempt_log: Arc<LeasedAttemptLog>,
    ) -> Offer {
        let due_since = self.due_since(claimed, &message);
        Offer {
            message,
            open,
            is_untried: claimed.state.untried,
            unknown_before: claimed.state.unknown_since.is_some(),
            lost_replies,
            try_first: claimed.try_first.then(|| claimed.provider.clone()),
            try_last: claimed.state.unknown_provider.clone(),
            only_first: claimed.state.is_bound(),
            earlier_refusals: claimed.set_aside.clone(),
            copy_limit: CopyLimit::new(&claimed.state, &self.retry),
            may_hand_over: self.may_hand_over(claimed.lease.id),
            times: MessageTimes { due_since, expire_at: claimed.state.expire_at, wait_ends_at: claimed.wait_ends_at },
            demotion_policy: self.trials.policy(),
            deadline: Instant::now() + self.round_timeout.min(window),
            attempt_log,
        }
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

    /// Records which providers have accepted or refused the sender, for the rehearsals of later emails.
    fn record_sender_answers(&self, chain: &Chain, message: &Message, round: &Round) {
        for attempt in &round.attempts {
            if let Some(provider) = &attempt.provider
                && let Some(answer) = SenderAnswer::from_outcome(&attempt.outcome)
                && let Some(sender) = chain.sender_at(provider, message)
            {
                self.statistics.record_sender_answer(provider, &sender, answer, attempt.started_at);
            }
        }
    }

    /// Decides what happens to the message after this round, and has the settler write that to the outbox.
    async fn settle_round(
        &self,
        claimed: ClaimedMessage,
        message: &Message,
        recipients: CheckedRecipients,
        round: Round,
        attempt_log: &LeasedAttemptLog,
    ) {
        self.hanging_calls.record(&round);
        self.refusals.record(claimed.lease.id, &round);
        let chain = &attempt_log.chain;
        self.record_sender_answers(chain, message, &round);
        if !claimed.state.accepted_before
            && let Some(rehearsal) = chain.rehearse(message, &recipients.allowed, &round)
        {
            self.statistics.record_rehearsal(chain.name(), chain.rehearsal_setup(), rehearsal);
        }
        // Suppress before settling. Otherwise the caller could see the refusal and send to the address again before it
        // is on the list.
        self.suppress_refused(message, &round).await;

        let since = self.due_since(&claimed, message);
        // Canceled messages are not claimed, so a cancel request can only have arrived during the send.
        let state = DeliveryState { cancel_requested: attempt_log.lease.cancel_requested(), ..claimed.state };
        let id = claimed.lease.id;
        let is_reported = self.is_reported(id, &round, &recipients.allowed).await;
        let round = Round { is_reported, may_hand_over: self.may_hand_over(id), ..round };
        let now = self.outbox.clock().now();
        let next = delivery::next(&state, &recipients.allowed, &round, &self.retry, now, rand::random());
        let round_spent = delivery::uses_up_round(&state, &round, &self.retry, now);
        let is_handed_over = round.hands_over() && matches!(next, Next::Retry { .. });
        let mut possible_copies = state.possible_copies;
        possible_copies.add_attempts(&round.attempts);
        let mut settlement = Settlement {
            round_spent,
            possible_copies,
            ..Settlement::new(claimed.lease, state.rounds + 1, round, next)
        };
        recipients.add_rejection(&mut settlement);
        settlement.attempts = settlement.attempts.into_iter().skip(attempt_log.progress.recorded_count()).collect();
        if is_handed_over {
            self.refusals.record_handover(id);
            self.settler.hand_over(settlement, claimed.lane).await;
        } else {
            let timing = SendTiming { priority: message.priority, since, span: Span::current() };
            self.settler.settle(settlement, claimed.lane, Some(timing)).await;
        }
    }

    /// When the message was to be sent: later than its acceptance if it was scheduled, or if an operator retried it.
    fn due_since(&self, claimed: &ClaimedMessage, message: &Message) -> OffsetDateTime {
        claimed.state.wanted_at(&self.retry).max(message.accepted_at)
    }

    /// Completes when a send should be interrupted: on shutdown if the round has not started, otherwise at the drain
    /// limit.
    async fn interrupted(&self, progress: &RoundProgress) {
        self.stop.cancelled().await;
        if progress.has_started() {
            self.abandon.cancelled().await;
        }
    }

    fn attempt_log(
        self: &Arc<Self>,
        chain: Chain,
        claimed: &ClaimedMessage,
        renewal: &RenewalGuard,
        rejection: Option<Attempt>,
    ) -> LeasedAttemptLog {
        LeasedAttemptLog {
            sender: self.clone(),
            lease: renewal.lease().clone(),
            chain,
            round: claimed.state.rounds + 1,
            expire_at: claimed.state.expire_at,
            // Normally the claim has already recorded the start of the first attempt. It has not done so with
            // `UnknownOutcome::Hold` (the caller accepts no duplicate), or for a reclaimed message. Then even the first
            // attempt must be recorded before it starts.
            recorded_provider: claimed.is_start_recorded.then(|| claimed.provider.clone()),
            rejection,
            set_aside: claimed.set_aside.clone(),
            earlier_copies: claimed.state.possible_copies.clone(),
            progress: RoundProgress::default(),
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
                return self.fail(claimed, Status::FailedNotRetryable, open).await;
            }
        };
        if matches!(error, StoreError::ContentMissing(_) | StoreError::ContentStoreUnavailable(_)) {
            self.stuck.record_unread(message_id, postponement, error.to_string(), self.outbox.clock().now());
        }
        self.settler.postpone(claimed.lease, claimed.lane, postponement).await;
    }

    /// Fails a message without a round, since it would otherwise be claimed again and again.
    async fn fail(&self, claimed: &ClaimedMessage, status: Status, open: Vec<RecipientIndex>) {
        let next = Next::Failed { status, open };
        let settlement = Settlement::new(claimed.lease, claimed.state.rounds + 1, Round::default(), next);
        self.settler.settle(settlement, claimed.lane, None).await;
    }
}

fn size_of_content(claimed: &ClaimedMessage) -> usize {
    usize::try_from(claimed.size_bytes).unwrap_or(0)
}

/// How long the provider that may have the message will still recognize its idempotency key; `None` if it will not.
fn resend_window(chain: &Chain, claimed: &ClaimedMessage, now: OffsetDateTime) -> Option<Duration> {
    let since = claimed.state.unknown_since?;
    let window = chain.idempotency_window(&claimed.provider)?;
    let remaining = Duration::try_from(since + window - now).ok()?;
    if remaining.is_zero() { None } else { Some(remaining) }
}
