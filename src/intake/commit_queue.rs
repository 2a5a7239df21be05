//! The commit queue: messages of many callers are committed in groups, and each caller is answered after the commit.
//!
//! A flush is the database write that commits one group. It starts as soon as fewer than two are running, and takes the
//! messages that are waiting. So a single message is committed immediately, and the groups grow with the number of
//! callers. Large messages have a queue and two flushes of their own. A body that belongs in the content store is
//! uploaded first.

use std::{collections::VecDeque, sync::Arc, time::Duration};

use parking_lot::Mutex;
use postrider_dispatch::ExpressPath;
use postrider_email::message::MessageId;
use postrider_primitives::{
    boxed,
    byte_budget::{ByteBudget, ReservedBytes},
};
use postrider_store::{
    AcceptResult, NewMessage, Notifier, Outbox, RowContent, StoreError, encode_content, max_wait_for_memory,
};
use tokio::sync::oneshot;
use tokio_util::task::TaskTracker;

use super::{Error, recipient_counts::RecipientReservation};

/// The maximum number of concurrent flushes: while one commits, the next is sent to the database. More flushes help on
/// a slow disk, but they take database connections away from the dispatcher's claims and make the groups smaller, which
/// costs Postgres more CPU.
///
/// Measured on 2 cores with `h2load -c 4 -m 16`, 4 KB of text and 20 connections; medians of five runs, and of three
/// for the slow disk, which had 5 ms added to each `fdatasync`:
///
/// | flushes | 1 | 2 | 3 | 4 | 8 |
/// | --- | --- | --- | --- | --- | --- |
/// | messages per commit | 34 | 18 | 13 | 11 | 8 |
/// | CPU of Postgres per message, in µs | 75 | 91 | 104 | 98 | 119 |
/// | accepted per second | 7,800 | 8,900 | 8,500 | 9,700 | 8,500 |
/// | the same on the slow disk | 3,300 | 3,800 | 4,000 | 4,000 | 4,800 |
const MAX_FLUSHES: usize = 2;

const MAX_FLUSH_ROWS: usize = 128;
const MAX_FLUSH_BYTES: usize = 1024 * 1024;

/// Content above this size has a queue of its own, so that it delays no small message.
const LARGE_CONTENT_BYTES: usize = 256 * 1024;

/// Postgres holds about three copies of a group, which should fit into the memory that its sessions keep (`KEEP_MEMORY`).
const MAX_LARGE_FLUSH_BYTES: usize = 2 * 1024 * 1024;

/// The maximum number of messages in a queue. Their total size has a separate limit.
const MAX_WAITING_MESSAGES: usize = 20_000;

/// How long a caller should wait before it retries, if the queue is full.
const RETRY_AFTER: Duration = Duration::from_secs(1);

/// The result of committing one message.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Receipt {
    /// The message's id. It differs from the id passed in if the message had to be stored again with a fresh id, for
    /// example because this process's clock was wrong. Only `accepted` says whether the message was stored.
    pub id: MessageId,
    /// Whether the message was stored, is a duplicate, or reuses the idempotency key of a different request.
    pub accepted: AcceptResult,
}

/// Accepts single messages and stores them in groups. Clones share the queue.
#[derive(Clone)]
pub struct CommitQueue {
    shared: Arc<Shared>,
}

pub(super) struct Shared {
    pub(super) outbox: Outbox,
    pub(super) express: Option<ExpressPath>,
    /// Tells the dispatchers about messages that are stored without a claim.
    pub(super) notifier: Notifier,
    /// The bytes of all messages that wait or are being stored, before compression.
    budget: ByteBudget,
    small_queue: Mutex<Queue>,
    large_queue: Mutex<Queue>,
    tasks: TaskTracker,
}

#[derive(Default)]
struct Queue {
    entries: VecDeque<PendingCommit>,
    running_flushes: usize,
}

/// Which queue a message waits in.
#[derive(Clone, Copy, PartialEq, Eq)]
enum SizeClass {
    Small,
    Large,
}

/// Where the id of a message comes from.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum IdOrigin {
    /// This process generated the id, and nobody else knows it yet.
    Generated,
    /// The id came with the request. It must not change, and other processes may store the same message.
    Assigned,
}

pub(super) struct PendingCommit {
    pub(super) origin: IdOrigin,
    pub(super) new: NewMessage,
    pub(super) content: RowContent,
    pub(super) reserved: ReservedBytes,
    /// The message's reservation under the hourly limit of emails to one address. The queue holds it, so that a stored
    /// message is counted even if its caller has disconnected.
    pub(super) recipients: Option<RecipientReservation>,
    pub(super) answer: oneshot::Sender<Result<Receipt, StoreError>>,
}

impl CommitQueue {
    /// Creates a queue in front of `outbox`. At most `waiting_bytes` of content wait to be stored. Messages that the
    /// dispatcher of this process can take immediately go through `express`; the others are reported to `notifier`.
    pub fn new(outbox: Outbox, waiting_bytes: usize, express: Option<ExpressPath>, notifier: Notifier) -> Self {
        let shared = Shared {
            outbox,
            express,
            notifier,
            budget: ByteBudget::new(waiting_bytes),
            small_queue: Mutex::default(),
            large_queue: Mutex::default(),
            tasks: TaskTracker::new(),
        };
        Self { shared: Arc::new(shared) }
    }

    /// Stores a message. When it returns a receipt, the result is committed.
    ///
    /// If the connection is lost during the commit, this retries until the message is known to be stored. It gives up
    /// if nobody waits for the answer, if it gets no connection within `database.acquire_timeout`, or after 20 seconds.
    /// The message then may or may not be stored.
    ///
    /// If the future is dropped before the message's flush begins, nothing is stored. If it is dropped later, the
    /// message may be stored.
    #[boxed]
    pub async fn accept(&self, new: NewMessage) -> Result<Receipt, Error> {
        self.commit(new, IdOrigin::Generated, None).await
    }

    /// Like [`accept`](Self::accept). If a message with the same assigned id is already stored, the receipt reports a
    /// duplicate with that id.
    pub(super) async fn commit(
        &self,
        new: NewMessage,
        origin: IdOrigin,
        recipients: Option<RecipientReservation>,
    ) -> Result<Receipt, Error> {
        let plain = encode_content(&new.message);
        let reserved = self.shared.reserve(plain.bytes.len()).await?;
        let content = match self.shared.outbox.pack(new.message.id, plain).await {
            Ok(content) => content,
            Err(error) => {
                let earlier = self.find_earlier(&new).await?;
                return Ok(earlier.ok_or(error)?);
            }
        };

        let (answer, receiver) = oneshot::channel();
        self.shared.enqueue(PendingCommit { origin, new, content, reserved, recipients, answer })?;
        match receiver.await {
            Ok(result) => Ok(result?),
            Err(_) => Err(StoreError::Unavailable("the process is stopping".into()).into()),
        }
    }

    /// Looks up an earlier request with the same idempotency key. Call it before refusing a message, because a retry
    /// must get the answer of the first request.
    pub(super) async fn find_earlier(&self, new: &NewMessage) -> Result<Option<Receipt>, StoreError> {
        let Some(key) = &new.idempotency else { return Ok(None) };
        let results = self.shared.outbox.find_by_key(&new.message.client, &[key]).await?;
        let earlier = results.into_iter().next().flatten();
        Ok(earlier.map(|accepted| Receipt { id: new.message.id, accepted }))
    }

    /// Waits until all commits have finished, including those whose callers have disconnected. Do not accept messages
    /// meanwhile.
    #[boxed]
    pub async fn finished(&self) {
        self.shared.tasks.close();
        self.shared.tasks.wait().await;
    }
}

impl Shared {
    /// Reserves `bytes` in the queue's memory budget, and waits a while if it is full. Content that is larger than the
    /// whole budget is accepted if nothing else waits.
    async fn reserve(&self, bytes: usize) -> Result<ReservedBytes, Error> {
        let reserve = || self.budget.try_reserve_allowing_oversized(bytes);
        let reserved = match reserve() {
            Some(reserved) => Some(reserved),
            None => Box::pin(self.budget.wait_for(max_wait_for_memory(), reserve)).await,
        };
        reserved.ok_or(Error::Overloaded { retry_after: RETRY_AFTER })
    }

    fn queue(&self, class: SizeClass) -> &Mutex<Queue> {
        match class {
            SizeClass::Small => &self.small_queue,
            SizeClass::Large => &self.large_queue,
        }
    }

    /// Adds a message to its queue, and starts a flush if another one may run.
    fn enqueue(self: &Arc<Self>, entry: PendingCommit) -> Result<(), Error> {
        let class = if entry.content.row_bytes() > LARGE_CONTENT_BYTES { SizeClass::Large } else { SizeClass::Small };
        let mut queue = self.queue(class).lock();
        if queue.entries.len() >= MAX_WAITING_MESSAGES {
            return Err(Error::Overloaded { retry_after: RETRY_AFTER });
        }
        queue.entries.push_back(entry);
        if queue.running_flushes < MAX_FLUSHES {
            queue.running_flushes += 1;
            drop(queue);
            self.tasks.spawn(self.clone().flush_all(class));
        }
        Ok(())
    }

    async fn flush_all(self: Arc<Self>, class: SizeClass) {
        let mut guard = FlushGuard { shared: self.clone(), class, is_finished: false };
        loop {
            // Yield, so that calls that have already arrived can add their messages to this group.
            tokio::task::yield_now().await;
            let Some(group) = self.next_group(class) else { break };
            self.flush(group).await;
        }
        // `next_group` has already decremented `running_flushes`, so the guard must not.
        guard.is_finished = true;
    }

    /// Takes all waiting messages out of both queues.
    pub(super) fn take_waiting(&self) -> Vec<PendingCommit> {
        let queues = [&self.small_queue, &self.large_queue];
        queues.into_iter().flat_map(|queue| std::mem::take(&mut queue.lock().entries)).collect()
    }

    /// Takes the next group out of the queue. If nothing waits, it returns `None` and counts the flush as ended.
    fn next_group(&self, class: SizeClass) -> Option<Vec<PendingCommit>> {
        let max_bytes = if class == SizeClass::Large { MAX_LARGE_FLUSH_BYTES } else { MAX_FLUSH_BYTES };
        let mut queue = self.queue(class).lock();
        let mut bytes = 0;
        let mut group = Vec::new();
        while let Some(entry) = queue.entries.front() {
            bytes += entry.content.row_bytes();
            if group.len() >= MAX_FLUSH_ROWS || (bytes > max_bytes && !group.is_empty()) {
                break;
            }
            group.extend(queue.entries.pop_front());
        }
        if group.is_empty() {
            queue.running_flushes -= 1;
            return None;
        }
        Some(group)
    }
}

/// A guard for a running flush. If the flush panics, the guard starts another one for the waiting messages.
struct FlushGuard {
    shared: Arc<Shared>,
    class: SizeClass,
    is_finished: bool,
}

impl Drop for FlushGuard {
    fn drop(&mut self) {
        if self.is_finished {
            return;
        }
        let mut queue = self.shared.queue(self.class).lock();
        if queue.entries.is_empty() {
            queue.running_flushes -= 1;
        } else {
            drop(queue);
            self.shared.tasks.spawn(self.shared.clone().flush_all(self.class));
        }
    }
}
