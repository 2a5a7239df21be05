//! Settles rounds: writes their results to the outbox in batches, and keeps them while the database is unavailable.

use std::{
    collections::{BTreeMap, HashMap},
    pin::pin,
    sync::{
        Arc,
        atomic::{AtomicUsize, Ordering},
    },
    time::Duration,
};

use postrider_email::{
    delivery::{BlockReason, Next, Status},
    message::Priority,
};
use postrider_monitoring::telemetry::{self, log};
use postrider_primitives::backoff::Backoff;
use postrider_store::{ContentFault, LaneId, Lease, Notifier, Outbox, SettleResult, Settlement, StoreError};
use time::OffsetDateTime;
use tokio::{sync::mpsc, task::JoinHandle};
use tokio_util::sync::{CancellationToken, DropGuard};
use tracing::Span;

use super::{
    Dispatcher,
    block_reasons::BlockReasonTracker,
    content_wait::{BlockedByStore, Postponement},
    leases::DatabaseOutage,
};

/// This process looks for a message that it has handed over this much later than the others.
const HEAD_START: Duration = Duration::from_secs(5);

/// Data for the metrics and logs about a sent message.
pub(crate) struct SendTiming {
    pub(crate) priority: Priority,
    /// When the message was to be sent.
    pub(crate) since: OffsetDateTime,
    /// The span of the round, which ends when this is dropped.
    pub(crate) span: Span,
}

enum PendingWrite {
    Settle(Box<Settlement>, LaneId, Option<SendTiming>),
    HandOver(Box<Settlement>, LaneId),
    Release(Lease, LaneId),
    Postpone(Lease, LaneId, Postponement),
}

pub(crate) struct Settler {
    handle: SettlerHandle,
    task: JoinHandle<()>,
}

#[derive(Clone)]
pub(crate) struct SettlerHandle {
    sender: mpsc::Sender<PendingWrite>,
    unwritten: Arc<AtomicUsize>,
    pub(crate) blocked_by_store: BlockedByStore,
}

impl SettlerHandle {
    /// Queues the result of a round, for a message of that lane.
    pub(crate) async fn settle(&self, settlement: Settlement, lane: LaneId, timing: Option<SendTiming>) {
        telemetry::record_round_result(settlement.round, &settlement.next);
        self.queue(PendingWrite::Settle(Box::new(settlement), lane, timing)).await;
    }

    /// Like [`Self::settle`], for a message whose next round is meant for another process.
    pub(crate) async fn hand_over(&self, settlement: Settlement, lane: LaneId) {
        telemetry::record_round_result(settlement.round, &settlement.next);
        self.queue(PendingWrite::HandOver(Box::new(settlement), lane)).await;
    }

    /// Queues the release of a message, which makes it due again.
    pub(crate) async fn release(&self, lease: Lease, lane: LaneId) {
        self.queue(PendingWrite::Release(lease, lane)).await;
    }

    /// Queues the postponement of a message whose content could not be read.
    pub(crate) async fn postpone(&self, lease: Lease, lane: LaneId, postponement: Postponement) {
        self.queue(PendingWrite::Postpone(lease, lane, postponement)).await;
    }

    pub(crate) fn has_written_all(&self) -> bool {
        self.unwritten.load(Ordering::SeqCst) == 0
    }

    async fn queue(&self, pending: PendingWrite) {
        self.unwritten.fetch_add(1, Ordering::SeqCst);
        if self.sender.send(pending).await.is_err() {
            log::error!("outcome lost: the settler has stopped; the message is reclaimed when its lease expires");
        }
    }
}

impl Settler {
    /// Starts the task. `ended` is cancelled when the task ends for any reason.
    pub(crate) fn spawn(
        dispatcher: &Dispatcher,
        outage: DatabaseOutage,
        block_reasons: BlockReasonTracker,
        ended: CancellationToken,
    ) -> Self {
        let settings = &dispatcher.settings;
        let (sender, receiver) = mpsc::channel(settings.settle_size);
        let unwritten = Arc::<AtomicUsize>::default();
        let blocked_by_store = BlockedByStore::default();
        let handle = SettlerHandle { sender, unwritten: unwritten.clone(), blocked_by_store: blocked_by_store.clone() };
        let worker = Worker {
            outbox: dispatcher.outbox.clone(),
            outage,
            notifier: dispatcher.notifier.clone(),
            block_reasons,
            blocked_by_store,
            receiver,
            unwritten,
            batch_size: settings.settle_size,
            batch_delay: settings.settle_delay,
        };
        Self { handle, task: tokio::spawn(worker.run(ended.drop_guard())) }
    }

    pub(crate) fn handle(&self) -> SettlerHandle {
        self.handle.clone()
    }

    /// Waits up to `timeout` until all results are written, and returns whether they are. This succeeds only once all
    /// other handles are dropped; results queued later are lost.
    pub(crate) async fn finish(self, timeout: Duration) -> bool {
        drop(self.handle);
        let mut task = self.task;
        match tokio::time::timeout(timeout, &mut task).await {
            Ok(Ok(())) => true,
            Ok(Err(error)) => {
                log::error!(%error, "the settler failed");
                false
            }
            Err(_) => {
                task.abort();
                false
            }
        }
    }
}

struct Worker {
    outbox: Outbox,
    outage: DatabaseOutage,
    notifier: Notifier,
    block_reasons: BlockReasonTracker,
    blocked_by_store: BlockedByStore,
    receiver: mpsc::Receiver<PendingWrite>,
    unwritten: Arc<AtomicUsize>,
    batch_size: usize,
    /// How long the first write of a batch waits for more.
    batch_delay: Duration,
}

/// Pending writes, sorted by the statement that writes them.
#[derive(Default)]
struct WriteBatch {
    settlements: Vec<Settlement>,
    releases: Vec<Lease>,
    postponements: Vec<(Lease, LaneId, Postponement)>,
    timings: HashMap<Lease, SendTiming>,
    /// When the retried and released messages are due again.
    due_times: Vec<(LaneId, OffsetDateTime)>,
    /// The same for the messages that are handed over.
    due_times_for_others: Vec<(LaneId, OffsetDateTime)>,
    block_reasons: Vec<BlockReason>,
}

impl WriteBatch {
    fn add(&mut self, pending: PendingWrite) {
        match pending {
            PendingWrite::Settle(settlement, lane, timing) => {
                if let Some(timing) = timing {
                    self.timings.insert(settlement.lease, timing);
                }
                if let Next::Retry { due_at, block_reason, .. } = &settlement.next {
                    self.due_times.push((lane, *due_at));
                    self.block_reasons.extend(block_reason.clone());
                }
                self.settlements.push(*settlement);
            }
            PendingWrite::HandOver(settlement, lane) => {
                if let Next::Retry { due_at, .. } = settlement.next {
                    self.due_times_for_others.push((lane, due_at));
                    self.due_times.push((lane, due_at + HEAD_START));
                }
                self.settlements.push(*settlement);
            }
            PendingWrite::Release(lease, lane) => {
                // The due time is not known here. The earliest possible one makes the next claim read the whole lane.
                self.due_times.push((lane, OffsetDateTime::UNIX_EPOCH));
                self.releases.push(lease);
            }
            PendingWrite::Postpone(lease, lane, postponement) => self.postponements.push((lease, lane, postponement)),
        }
    }
}

impl Worker {
    async fn run(mut self, _ended: DropGuard) {
        while let Some(first) = self.receiver.recv().await {
            let batch = self.collect_batch(first).await;
            self.write_batch(batch).await;
        }
    }

    /// Receives more writes until the batch is full or its delay has passed.
    async fn collect_batch(&mut self, first: PendingWrite) -> WriteBatch {
        let mut batch = WriteBatch::default();
        batch.add(first);

        let mut delay = pin!(tokio::time::sleep(self.batch_delay));
        for _ in 1..self.batch_size {
            tokio::select! {
                biased;
                pending = self.receiver.recv() => match pending {
                    Some(pending) => batch.add(pending),
                    None => break,
                },
                () = &mut delay => break,
            }
        }
        batch
    }

    async fn write_batch(&self, batch: WriteBatch) {
        let count = batch.settlements.len() + batch.releases.len() + batch.postponements.len();
        self.settle(batch.settlements, &batch.timings).await;
        self.release(batch.releases).await;
        self.postpone(batch.postponements).await;
        self.unwritten.fetch_sub(count, Ordering::SeqCst);

        // Record block reasons only after the write. Before it, the claim loop would find no message with the reason,
        // and would forget the reason.
        for block_reason in batch.block_reasons {
            self.block_reasons.record(block_reason);
        }
        for (lane, due_at) in batch.due_times_for_others {
            self.notifier.hand_over(lane, due_at);
        }
        for (lane, due_at) in batch.due_times {
            self.notifier.add_due(lane, due_at);
        }
    }

    /// Writes settlements, retrying while the database is unavailable. A batch that the database rejects is halved
    /// until the invalid settlement is alone, so that the others are still written.
    async fn settle(&self, settlements: Vec<Settlement>, timings: &HashMap<Lease, SendTiming>) {
        if !settlements.is_empty() {
            telemetry::count_settle(settlements.len());
        }
        let mut batches = vec![settlements];
        while let Some(mut batch) = batches.pop() {
            if batch.is_empty() {
                continue;
            }
            match self.retry_while_unavailable("settle", || self.outbox.settle(&batch)).await {
                Ok(settled) => {
                    for (settlement, settled) in batch.iter().zip(settled) {
                        log_and_count(settlement, settled, timings.get(&settlement.lease), self.outbox.clock().now());
                    }
                }
                Err(error) if batch.len() == 1 => {
                    let message_id = batch[0].lease.id;
                    let _entered = timings.get(&batch[0].lease).map(|timing| timing.span.enter());
                    log::error!(
                        %message_id, %error,
                        "an outcome cannot be written; its lease will run out"
                    );
                }
                Err(_) => {
                    let half = batch.split_off(batch.len() / 2);
                    batches.extend([half, batch]);
                }
            }
        }
    }

    async fn release(&self, leases: Vec<Lease>) {
        if leases.is_empty() {
            return;
        }
        if let Err(error) = self.retry_while_unavailable("release", || self.outbox.release(&leases)).await {
            log::error!(
                %error, messages = leases.len(),
                "messages cannot be released; they are reclaimed when their leases expire"
            );
        }
    }

    /// Postpones messages, with one statement for all that have the same fault and delay.
    async fn postpone(&self, messages: Vec<(Lease, LaneId, Postponement)>) {
        let mut groups: BTreeMap<Postponement, (Vec<Lease>, Vec<LaneId>)> = BTreeMap::new();
        for (lease, lane, postponement) in messages {
            let (leases, lanes) = groups.entry(postponement).or_default();
            leases.push(lease);
            lanes.push(lane);
        }
        for (Postponement { fault, delay }, (leases, lanes)) in groups {
            let result = self.retry_while_unavailable("postpone", || self.outbox.postpone(&leases, delay, fault)).await;
            if let Err(error) = result {
                for lease in &leases {
                    tracing::warn!(
                        target: log::target!("postpone"), message_id = %lease.id, %error,
                        "the message cannot be postponed; it is reclaimed when its lease expires"
                    );
                }
            }
            if fault == ContentFault::StoreUnavailable {
                self.blocked_by_store.record();
            }
            let due_at = self.outbox.clock().now() + delay;
            for lane in lanes {
                self.notifier.add_due(lane, due_at);
            }
        }
    }

    async fn retry_while_unavailable<T, F>(
        &self,
        operation: &'static str,
        call: impl Fn() -> F,
    ) -> Result<T, StoreError>
    where
        F: Future<Output = Result<T, StoreError>>,
    {
        let mut backoff = Backoff::new(Duration::from_millis(50), Duration::from_secs(2));
        loop {
            let result = call().await;
            // Also retries after `NotSetUp`, which means that an operator must fix the database: the messages have been
            // sent, so their results must not be lost.
            let Err(error @ (StoreError::Unavailable(_) | StoreError::NotSetUp(_))) = result else { return result };
            self.outage.report(&error);
            log::warn!(what = operation, %error, "outcomes are kept until the database is back");
            tokio::time::sleep(backoff.next_delay()).await;
        }
    }
}

fn log_and_count(settlement: &Settlement, settled: SettleResult, timing: Option<&SendTiming>, now: OffsetDateTime) {
    let message_id = settlement.lease.id;
    let _entered = timing.map(|timing| timing.span.enter());
    match settled {
        SettleResult::Done => {
            if let (Some(timing), Next::Finished(Status::SuccessSent)) = (timing, &settlement.next) {
                telemetry::count_sent(timing.priority, (now - timing.since).try_into().unwrap_or_default());
            }
            log::debug!(%message_id, "settled");
        }
        SettleResult::Late => {
            telemetry::count_late_outcome();
            log::warn!(%message_id, "a late outcome was added to the history");
        }
        SettleResult::Gone => log::warn!(%message_id, "outcome ignored: the message has been deleted"),
    }
}
