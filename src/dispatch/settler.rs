//! Settles rounds: writes their results to the outbox in batches, and keeps them while the database is unavailable.
//! The lease of each message is renewed until its result is written.

use std::{
    collections::BTreeMap,
    panic::resume_unwind,
    pin::pin,
    sync::{
        Arc,
        atomic::{AtomicUsize, Ordering},
    },
    time::Duration,
};

use postrider_email::{
    delivery::{Next, Status},
    message::{MessageId, Priority},
};
use postrider_monitoring::telemetry;
use postrider_primitives::backoff::Backoff;
use postrider_store::{ContentFault, LaneId, Lease, Notifier, Outbox, SettleResult, Settlement, StoreError};
use time::OffsetDateTime;
use tokio::{
    sync::{Semaphore, mpsc},
    task::{JoinHandle, JoinSet},
};
use tokio_util::sync::{CancellationToken, DropGuard};
use tracing::Span;

use super::{
    Dispatcher,
    block_reasons::BlockReasonTracker,
    content_wait::{BlockedByStore, Postponement},
    leases::{DatabaseOutage, Leases, RenewalGuard},
    stuck::{self, MAX_STUCK_WRITES, StuckMessages},
};

/// This process looks for a message that it has handed over this much later than the others.
const HEAD_START: Duration = Duration::from_secs(5);

/// The longest delay before a failed write is retried.
const MAX_RETRY_DELAY: Duration = Duration::from_secs(2);

/// How many writes of single messages run concurrently. One that waits for a locked row holds a connection, and the
/// renewal of the other leases needs one too.
const MAX_CONCURRENT_SINGLE_WRITES: usize = 2;

/// Data for the metrics and logs about a sent message.
pub(crate) struct SendTiming {
    pub(crate) priority: Priority,
    /// When the message was to be sent.
    pub(crate) since: OffsetDateTime,
    /// The span of the round, which ends when this is dropped.
    pub(crate) span: Span,
}

enum PendingWrite {
    Settle(Box<Settlement>, SettleContext),
    Release(Lease, LaneId, Option<Postponement>),
}

impl PendingWrite {
    fn lease(&self) -> Lease {
        match self {
            Self::Settle(settlement, _) => settlement.lease,
            Self::Release(lease, ..) => *lease,
        }
    }
}

/// A write, with the guard that keeps its lease renewed.
type QueuedWrite = (PendingWrite, Option<RenewalGuard>);

/// What is needed once a settlement is written.
struct SettleContext {
    lane: LaneId,
    timing: Option<SendTiming>,
    /// Whether the message's next round is meant for another process.
    is_handed_over: bool,
}

pub(crate) struct Settler {
    handle: SettlerHandle,
    task: JoinHandle<()>,
}

#[derive(Clone)]
pub(crate) struct SettlerHandle {
    sender: mpsc::Sender<QueuedWrite>,
    leases: Leases,
    unwritten: Arc<AtomicUsize>,
    pub(crate) blocked_by_store: BlockedByStore,
}

impl SettlerHandle {
    /// Queues the result of a round, for a message of that lane.
    pub(crate) async fn settle(&self, settlement: Settlement, lane: LaneId, timing: Option<SendTiming>) {
        telemetry::record_round_result(settlement.round, &settlement.next);
        self.queue(PendingWrite::Settle(Box::new(settlement), SettleContext { lane, timing, is_handed_over: false }))
            .await;
    }

    /// Like [`Self::settle`], for a message whose next round is meant for another process.
    pub(crate) async fn hand_over(&self, settlement: Settlement, lane: LaneId) {
        telemetry::record_round_result(settlement.round, &settlement.next);
        self.queue(PendingWrite::Settle(
            Box::new(settlement),
            SettleContext { lane, timing: None, is_handed_over: true },
        ))
        .await;
    }

    /// Queues the release of a message, which makes it due again.
    pub(crate) async fn release(&self, lease: Lease, lane: LaneId) {
        self.queue(PendingWrite::Release(lease, lane, None)).await;
    }

    /// Queues the postponement of a message whose content could not be read.
    pub(crate) async fn postpone(&self, lease: Lease, lane: LaneId, postponement: Postponement) {
        self.queue(PendingWrite::Release(lease, lane, Some(postponement))).await;
    }

    pub(crate) fn has_written_all(&self) -> bool {
        self.unwritten.load(Ordering::SeqCst) == 0
    }

    /// The caller must still have its own guard of the lease.
    async fn queue(&self, pending: PendingWrite) {
        let renewal = self.leases.hold_while_settling(pending.lease());
        self.unwritten.fetch_add(1, Ordering::SeqCst);
        if self.sender.send((pending, renewal)).await.is_err() {
            tracing::error!("outcome lost: the settler has stopped; the message is reclaimed when its lease expires");
        }
    }
}

impl Settler {
    /// Starts the task. `ended` is cancelled when the task ends for any reason.
    pub(crate) fn spawn(
        dispatcher: &Dispatcher,
        leases: Leases,
        outage: DatabaseOutage,
        stuck: StuckMessages,
        block_reasons: BlockReasonTracker,
        ended: CancellationToken,
    ) -> Self {
        let settings = &dispatcher.settings;
        let (sender, receiver) = mpsc::channel(settings.settle_size);
        let unwritten = Arc::<AtomicUsize>::default();
        let blocked_by_store = BlockedByStore::default();
        let handle = SettlerHandle {
            sender,
            leases: leases.clone(),
            unwritten: unwritten.clone(),
            blocked_by_store: blocked_by_store.clone(),
        };
        let writer = Writer {
            outbox: dispatcher.outbox.clone(),
            outage,
            stuck,
            notifier: dispatcher.notifier.clone(),
            block_reasons,
            blocked_by_store,
            single_write_permits: Semaphore::new(MAX_CONCURRENT_SINGLE_WRITES),
        };
        let worker = Worker {
            writer: Arc::new(writer),
            single_writes: JoinSet::new(),
            receiver,
            leases,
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
                tracing::error!(%error, "the settler failed");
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
    writer: Arc<Writer>,
    /// The writes of messages whose batch has failed.
    single_writes: JoinSet<()>,
    receiver: mpsc::Receiver<QueuedWrite>,
    leases: Leases,
    unwritten: Arc<AtomicUsize>,
    batch_size: usize,
    /// How long the first write of a batch waits for more.
    batch_delay: Duration,
}

/// The pending writes that one statement takes.
enum Batch {
    Settle(Vec<Settlement>, Vec<SettleContext>),
    Release(Vec<(Lease, LaneId)>, Option<Postponement>),
}

impl Batch {
    fn group(writes: Vec<PendingWrite>) -> Vec<Self> {
        let mut settlements = Vec::new();
        let mut contexts = Vec::new();
        let mut releases: BTreeMap<Option<Postponement>, Vec<(Lease, LaneId)>> = BTreeMap::new();
        for write in writes {
            match write {
                PendingWrite::Settle(settlement, context) => {
                    settlements.push(*settlement);
                    contexts.push(context);
                }
                PendingWrite::Release(lease, lane, postponement) => {
                    releases.entry(postponement).or_default().push((lease, lane));
                }
            }
        }
        let settle = (!settlements.is_empty()).then_some(Self::Settle(settlements, contexts));
        let releases = releases.into_iter().map(|(postponement, messages)| Self::Release(messages, postponement));
        settle.into_iter().chain(releases).collect()
    }

    /// A batch for each of its messages.
    fn split(self) -> Vec<(Lease, Self)> {
        match self {
            Self::Settle(settlements, contexts) => {
                let pairs = settlements.into_iter().zip(contexts);
                pairs.map(|(one, context)| (one.lease, Self::Settle(vec![one], vec![context]))).collect()
            }
            Self::Release(messages, postponement) => {
                messages.into_iter().map(|one| (one.0, Self::Release(vec![one], postponement))).collect()
            }
        }
    }

    /// Its name in the log.
    fn operation(&self) -> &'static str {
        match self {
            Self::Settle(..) => "settle",
            Self::Release(_, None) => "release",
            Self::Release(_, Some(_)) => "postpone",
        }
    }

    /// Logs that the database has rejected the write of this message.
    fn log_refusal(&self, message_id: MessageId, error: &StoreError) {
        match self {
            Self::Settle(_, contexts) => {
                let _entered = contexts[0].timing.as_ref().map(|timing| timing.span.enter());
                tracing::error!(%message_id, %error, "an outcome cannot be written; its lease will run out");
            }
            Self::Release(_, None) => tracing::error!(
                %error, messages = 1,
                "messages cannot be released; they are reclaimed when their leases expire"
            ),
            Self::Release(_, Some(_)) => tracing::warn!(
                %message_id, %error,
                "the message cannot be postponed; it is reclaimed when its lease expires"
            ),
        }
    }
}

impl Worker {
    async fn run(mut self, _ended: DropGuard) {
        while let Some(first) = self.receiver.recv().await {
            let (writes, _renewals): (Vec<_>, Vec<_>) = self.collect(first).await.into_iter().unzip();
            let count = writes.len();
            for batch in Batch::group(writes) {
                self.write(batch).await;
            }
            self.unwritten.fetch_sub(count, Ordering::SeqCst);
        }
        self.single_writes.join_all().await;
    }

    /// Receives more writes until the batch is full or its delay has passed.
    async fn collect(&mut self, first: QueuedWrite) -> Vec<QueuedWrite> {
        let mut writes = vec![first];
        let mut delay = pin!(tokio::time::sleep(self.batch_delay));
        while writes.len() < self.batch_size {
            tokio::select! {
                biased;
                pending = self.receiver.recv() => match pending {
                    Some(pending) => writes.push(pending),
                    None => break,
                },
                () = &mut delay => break,
            }
        }
        writes
    }

    /// If the batch fails because of some of its messages, each is written by itself, and a few may stay behind.
    async fn write(&mut self, batch: Batch) {
        if let Batch::Settle(settlements, _) = &batch {
            telemetry::count_settle(settlements.len());
        }
        if self.writer.write_through_outages(&batch).await.is_ok() {
            return;
        }
        for (lease, single) in batch.split() {
            let renewal = self.leases.hold_while_settling(lease);
            let writer = self.writer.clone();
            self.single_writes.spawn(async move {
                writer.write_alone(lease.id, single).await;
                drop(renewal);
            });
        }
        while self.single_writes.len() > MAX_STUCK_WRITES {
            if let Some(Err(error)) = self.single_writes.join_next().await {
                resume_unwind(error.into_panic());
            }
        }
    }
}

struct Writer {
    outbox: Outbox,
    outage: DatabaseOutage,
    stuck: StuckMessages,
    notifier: Notifier,
    block_reasons: BlockReasonTracker,
    blocked_by_store: BlockedByStore,
    single_write_permits: Semaphore,
}

impl Writer {
    /// Retries until it is written or rejected. The message may have been sent, so its result must not be lost.
    async fn write_alone(&self, id: MessageId, single: Batch) {
        while let Err(error) = self.write_with_permit(&single).await {
            if error.database_fault().is_none() {
                return single.log_refusal(id, &error);
            }
            tracing::warn!(message_id = %id, what = single.operation(), %error, "an outcome is kept until it can be written");
            self.stuck.record_failed(id, &error, MAX_RETRY_DELAY, self.outbox.clock().now());
            tokio::time::sleep(MAX_RETRY_DELAY).await;
        }
    }

    async fn write_with_permit(&self, single: &Batch) -> Result<(), StoreError> {
        let _permit = self.single_write_permits.acquire().await.expect("the semaphore is never closed");
        self.write_through_outages(single).await
    }

    /// Retries while the database is unavailable, or an operator must fix it. An error is about some of the messages.
    async fn write_through_outages(&self, batch: &Batch) -> Result<(), StoreError> {
        let mut backoff = Backoff::new(Duration::from_millis(50), MAX_RETRY_DELAY);
        loop {
            let written = match batch {
                Batch::Settle(settlements, contexts) => self.settle(settlements, contexts).await,
                Batch::Release(messages, postponement) => self.release(messages, *postponement).await,
            };
            let Err(error) = written else { return Ok(()) };
            if stuck::is_about_messages(&self.outbox, &error).await {
                return Err(error);
            }
            self.outage.report(&error);
            tracing::warn!(what = batch.operation(), %error, "outcomes are kept until the database is back");
            tokio::time::sleep(backoff.next_delay()).await;
        }
    }

    async fn settle(&self, settlements: &[Settlement], contexts: &[SettleContext]) -> Result<(), StoreError> {
        let results = self.outbox.settle(settlements).await?;
        for ((settlement, context), result) in settlements.iter().zip(contexts).zip(results) {
            log_and_count(settlement, result, context.timing.as_ref(), self.outbox.clock().now());
            let Next::Retry { due_at, block_reason, .. } = &settlement.next else { continue };
            if context.is_handed_over {
                self.notifier.hand_over(context.lane, *due_at);
                self.notifier.add_due(context.lane, *due_at + HEAD_START);
                continue;
            }
            // Before the write, the claim loop would find no message with the reason, and would forget the reason.
            if let Some(block_reason) = block_reason {
                self.block_reasons.record(block_reason.clone());
            }
            self.notifier.add_due(context.lane, *due_at);
        }
        Ok(())
    }

    async fn release(
        &self,
        messages: &[(Lease, LaneId)],
        postponement: Option<Postponement>,
    ) -> Result<(), StoreError> {
        let leases = Vec::from_iter(messages.iter().map(|(lease, _)| *lease));
        let due_at = if let Some(Postponement { fault, delay }) = postponement {
            self.outbox.postpone(&leases, delay, fault).await?;
            if fault == ContentFault::StoreUnavailable {
                self.blocked_by_store.record();
            }
            self.outbox.clock().now() + delay
        } else {
            self.outbox.release(&leases).await?;
            // The due time is not known here. The earliest possible one makes the next claim read the whole lane.
            OffsetDateTime::UNIX_EPOCH
        };
        for (_, lane) in messages {
            self.notifier.add_due(*lane, due_at);
        }
        Ok(())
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
            tracing::debug!(%message_id, "settled");
        }
        SettleResult::Late => {
            telemetry::count_late_outcome();
            tracing::warn!(%message_id, "a late outcome was added to the history");
        }
        SettleResult::Gone => tracing::warn!(%message_id, "outcome ignored: the message has been deleted"),
    }
}
