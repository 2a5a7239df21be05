//! The commit queue: messages of many callers are committed in groups, and each caller is answered after the commit.
//!
//! No timer delays anything: a flush begins as soon as fewer than two are running, with all that waits by then. So the
//! message of a single caller is committed at once, and the groups grow with the number of callers. A body that belongs
//! in the content store is uploaded first.

use std::{
    collections::VecDeque,
    sync::{
        Arc,
        atomic::{AtomicUsize, Ordering::Relaxed},
    },
    time::Duration,
};

use parking_lot::Mutex;
use tokio::sync::{Semaphore, oneshot};
use tokio_util::task::TaskTracker;

use super::{Error, recipient_counts::Reservation};
use crate::{
    dispatcher::ExpressPath,
    message::MessageId,
    store::{Accepted, NewMessage, Notifier, Outbox, RowContent, StoreError, encode_content},
};

/// How many flushes run at most: while one is being committed, the next is being sent to the database. More
/// flushes help on a slow disk, but take the connections of claims and make smaller groups, which cost Postgres more.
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
const FLUSHES: usize = 2;

const FLUSH_ROWS: usize = 128;
const FLUSH_BYTES: usize = 1024 * 1024;

/// Larger content is committed alone, so that it delays nobody; this many of them at once.
const LARGE_BYTES: usize = 256 * 1024;
const LARGE_FLUSHES: usize = 2;

/// How many messages may wait at most, besides the bound on their bytes.
const WAITING_MESSAGES: usize = 20_000;

/// When a caller that was refused should try again.
const RETRY_AFTER: Duration = Duration::from_secs(1);

/// The result for a message, and its id.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Receipt {
    /// The id under which it was stored, if it was. It differs from the original one if the clock was wrong.
    pub id: MessageId,
    /// The result.
    pub accepted: Accepted,
}

/// Accepts single messages and stores them in groups. Clones share the queue.
#[derive(Clone)]
pub struct CommitQueue {
    shared: Arc<Shared>,
}

pub(super) struct Shared {
    pub(super) outbox: Outbox,
    pub(super) express: Option<ExpressPath>,
    /// Notified of messages that are stored without a claim.
    pub(super) notifier: Notifier,
    waiting_bytes: usize,
    /// The bytes of all messages that wait or are being stored, before compression.
    reserved_bytes: Arc<AtomicUsize>,
    queue: Mutex<Queue>,
    large: Arc<Semaphore>,
    tasks: TaskTracker,
}

#[derive(Default)]
struct Queue {
    entries: VecDeque<PendingCommit>,
    flushes: usize,
}

/// Where the id of a message comes from.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum IdOrigin {
    /// This process made it, and nobody else knows it yet.
    Generated,
    /// It came with the request. It must stay, and others may store the same message.
    Assigned,
}

pub(super) struct PendingCommit {
    pub(super) origin: IdOrigin,
    pub(super) new: NewMessage,
    pub(super) content: RowContent,
    pub(super) reserved: ReservedBytes,
    /// It stays with the message, so that one which is stored counts even if its caller has gone.
    pub(super) recipients: Option<Reservation>,
    pub(super) answer: oneshot::Sender<Result<Receipt, StoreError>>,
}

impl CommitQueue {
    /// A queue in front of that outbox. At most `waiting_bytes` of content wait to be stored. Messages that the
    /// dispatcher of this process can take at once go through `express`; the others are reported to `notifier`.
    pub fn new(outbox: Outbox, waiting_bytes: usize, express: Option<ExpressPath>, notifier: Notifier) -> Self {
        let shared = Shared {
            outbox,
            express,
            notifier,
            waiting_bytes,
            reserved_bytes: Arc::default(),
            queue: Mutex::default(),
            large: Arc::new(Semaphore::new(LARGE_FLUSHES)),
            tasks: TaskTracker::new(),
        };
        Self { shared: Arc::new(shared) }
    }

    /// Stores a message. When it returns a receipt, the result is committed.
    ///
    /// If the connection is lost during the commit, this tries again until the message is known to be stored, nobody
    /// waits for the answer any more, or 20 seconds have passed: then it may be stored or not. If the future is dropped
    /// before the flush of the message began, nothing is stored; later it may be.
    pub async fn accept(&self, new: NewMessage) -> Result<Receipt, Error> {
        self.commit(new, IdOrigin::Generated, None).await
    }

    /// Like [`accept`](Self::accept). A message whose assigned id is stored already is a duplicate of itself.
    pub(super) async fn commit(
        &self,
        new: NewMessage,
        origin: IdOrigin,
        recipients: Option<Reservation>,
    ) -> Result<Receipt, Error> {
        let plain = encode_content(&new.message);
        let reserved = self.shared.reserve(plain.bytes.len())?;
        let content = match self.shared.outbox.pack(new.message.id, plain).await {
            Ok(content) => content,
            Err(error) => return Ok(self.find_earlier(&new).await?.ok_or(error)?),
        };
        let (answer, answered) = oneshot::channel();
        self.shared.admit(PendingCommit { origin, new, content, reserved, recipients, answer })?;
        match answered.await {
            Ok(answer) => Ok(answer?),
            Err(_) => Err(StoreError::Unavailable("the process is stopping".into()).into()),
        }
    }

    /// What the message repeats, if anything. For one that is refused, since a repeat gets the first answer.
    pub(super) async fn find_earlier(&self, new: &NewMessage) -> Result<Option<Receipt>, StoreError> {
        let Some(key) = &new.idempotency else { return Ok(None) };
        let earlier = self.shared.outbox.find_by_key(&new.message.client, &[key]).await?.into_iter().next().flatten();
        Ok(earlier.map(|accepted| Receipt { id: new.message.id, accepted }))
    }

    /// Waits until nothing is being stored any more, not even for callers that have gone. Nothing may be accepted
    /// meanwhile.
    pub async fn finished(&self) {
        self.shared.tasks.close();
        self.shared.tasks.wait().await;
    }
}

impl Shared {
    /// Counts content as waiting. Content that exceeds the limit by itself is accepted if nothing else waits.
    fn reserve(&self, bytes: usize) -> Result<ReservedBytes, Error> {
        let add =
            |reserved: usize| (reserved == 0 || reserved + bytes <= self.waiting_bytes).then_some(reserved + bytes);
        match self.reserved_bytes.fetch_update(Relaxed, Relaxed, add) {
            Ok(_) => Ok(ReservedBytes { of_all: self.reserved_bytes.clone(), bytes }),
            Err(_) => Err(Error::Overloaded { retry_after: RETRY_AFTER }),
        }
    }

    /// Adds a message to the queue, and starts a flush if another one may run.
    fn admit(self: &Arc<Self>, entry: PendingCommit) -> Result<(), Error> {
        let mut queue = self.queue.lock();
        if queue.entries.len() >= WAITING_MESSAGES {
            return Err(Error::Overloaded { retry_after: RETRY_AFTER });
        }
        if entry.content.row_bytes() > LARGE_BYTES {
            drop(queue);
            self.tasks.spawn(self.clone().flush_large(entry));
            return Ok(());
        }
        queue.entries.push_back(entry);
        if queue.flushes < FLUSHES {
            queue.flushes += 1;
            drop(queue);
            self.tasks.spawn(self.clone().flush_all());
        }
        Ok(())
    }

    async fn flush_all(self: Arc<Self>) {
        let mut flushing = FlushGuard { shared: self.clone(), is_over: false };
        loop {
            // Calls that have arrived but were not processed yet can still join the group.
            tokio::task::yield_now().await;
            let Some(group) = self.next_group() else { break };
            self.flush(group).await;
        }
        // `next_group` has counted this flush as ended, under the same lock under which it found the queue empty.
        flushing.is_over = true;
    }

    async fn flush_large(self: Arc<Self>, entry: PendingCommit) {
        let permit = self.large.acquire().await;
        self.flush(vec![entry]).await;
        drop(permit);
    }

    /// The next group to store. If nothing waits, it returns `None` and counts the flush as ended.
    fn next_group(&self) -> Option<Vec<PendingCommit>> {
        let mut queue = self.queue.lock();
        let mut bytes = 0;
        let mut group = Vec::new();
        while let Some(entry) = queue.entries.front() {
            bytes += entry.content.row_bytes();
            if group.len() >= FLUSH_ROWS || (bytes > FLUSH_BYTES && !group.is_empty()) {
                break;
            }
            group.extend(queue.entries.pop_front());
        }
        if group.is_empty() {
            queue.flushes -= 1;
            return None;
        }
        Some(group)
    }
}

/// A running flush. If it panics, another one takes over the messages that wait.
struct FlushGuard {
    shared: Arc<Shared>,
    is_over: bool,
}

impl Drop for FlushGuard {
    fn drop(&mut self) {
        if self.is_over {
            return;
        }
        let mut queue = self.shared.queue.lock();
        if queue.entries.is_empty() {
            queue.flushes -= 1;
        } else {
            drop(queue);
            self.shared.tasks.spawn(self.shared.clone().flush_all());
        }
    }
}

/// The bytes of a message. They count as waiting until it is answered or dropped.
pub(super) struct ReservedBytes {
    of_all: Arc<AtomicUsize>,
    bytes: usize,
}

impl Drop for ReservedBytes {
    fn drop(&mut self) {
        self.of_all.fetch_sub(self.bytes, Relaxed);
    }
}
