//! `WatchStatus`: sends the status of a message to clients whenever it changes.
//!
//! A watch is one open `WatchStatus` call. One poller reads the changes of all watched messages with a single SQL
//! statement. All processes write their changes to the database, so the poller needs no notifications from them.
//!
//! A watch holds its message's history for as long as it is open. Long histories are read in groups after the others,
//! and count against the memory budget.

use std::{
    collections::{HashMap, HashSet},
    sync::Arc,
    time::Duration,
};

use futures_util::{
    StreamExt as _,
    stream::{self, BoxStream},
};
use http::HeaderMap;
use parking_lot::Mutex;
use postrider_email::{
    delivery::Verdict,
    message::{ClientId, MessageId},
};
use postrider_operations::status::MessageResult;
use postrider_primitives::{backoff::doubled, byte_budget::ReservedBytes};
use postrider_proto::v1 as pb;
use postrider_store::{
    HistoryEntry, LONG_HISTORIES_PER_READ, MessageStatus, Outbox, ShortHistories, StatusSnapshot, StatusVersion,
    StoreError,
};
use tokio::{
    sync::{Notify, watch},
    time::{Instant, sleep, sleep_until},
};
use tokio_util::sync::CancellationToken;
use tonic::{Code, Status};

use super::{
    context::{self, ApiContext, read_id},
    errors::{self, IntoStatus as _, OrStatus as _},
};

/// A history of up to this many entries counts against no budget, so that only `server.max_watchers` limits the watches
/// of ordinary emails.
const MAX_UNCOUNTED_ENTRIES: usize = 10;

/// About how many bytes an entry of a history has in a response, apart from the provider's reply.
const ENCODED_ENTRY_BYTES: usize = 64;

/// A status to send, or the error that ends the stream.
pub(super) type StatusUpdate = Result<pb::WatchStatusResponse, Status>;

/// The state of one `WatchStatus` call.
struct StatusStream {
    /// The context has several kilobytes, and the futures of a watch would hold it several times.
    context: Arc<ApiContext>,
    /// The ID in the request. It may be an alias: the ID given to a request that turned out to duplicate the watched
    /// message.
    requested_id: MessageId,
    /// Whether the stream also ends when the message has failed. Otherwise it goes on, since an operator may retry the
    /// message.
    until_failed: bool,
    /// Whether the stream goes on after the message is sent, until each recipient's delivery or bounce is reported.
    until_reported: bool,
    subscription: Subscription,
    /// The version of the status that was sent last. The version changes whenever the message does.
    last_sent: Option<StatusVersion>,
    /// The memory for the history, once that is long.
    memory: ReservedBytes,
}

/// Watches a message. Returns once its current status is known.
pub(super) async fn watch(
    context: &Arc<ApiContext>,
    watchers: &Arc<StatusPoller>,
    headers: &HeaderMap,
    request: pb::WatchStatusRequest,
) -> Result<BoxStream<'static, StatusUpdate>, Status> {
    let client = context::client_id(headers)?;
    let id = read_id(&request.message_id)?;
    let pb::WatchStatusRequest { until_failed, until_reported, .. } = request;
    let open = |watched: MessageId| -> Result<StatusStream, Status> {
        let subscription =
            watchers.watch(&client, watched).ok_or_else(|| errors::too_many_watchers(context.max_watchers))?;
        Ok(StatusStream {
            context: context.clone(),
            requested_id: id,
            until_failed,
            until_reported,
            subscription,
            last_sent: None,
            memory: context.memory.reserve_watched(),
        })
    };
    let (first, rest) = match open(id)?.advance().await {
        Err(error) if error.code() == Code::NotFound => {
            // The ID may be an alias.
            let original = context.store.outbox.resolve_alias(id).await.or_status()?.ok_or(error)?;
            open(original)?.advance().await?
        }
        result => result?,
    };
    let changes = stream::try_unfold(rest, |watch| async {
        match watch {
            Some(watch) => watch.advance().await.map(Some),
            None => Ok(None),
        }
    });
    Ok(stream::iter([Ok(first)]).chain(changes).boxed())
}

impl StatusStream {
    /// Waits for the next response. Also returns the stream, unless that response is the last.
    async fn advance(mut self) -> Result<(pb::WatchStatusResponse, Option<Self>), Status> {
        let is_first = self.last_sent.is_none();
        let message = self.next().await?;
        if !self.memory.try_grow(counted_bytes(&message).saturating_sub(self.memory.bytes())) {
            return Err(errors::too_many_long_watches());
        }
        let result = if is_first {
            self.context.statuses.result(&message).await.or_status()?
        } else {
            self.result_with_retries(&message).await?
        };
        let has_ended = message.status.is_finished() || (self.until_failed && message.status.is_failed());
        let now = self.context.store.outbox.clock().now();
        let message = self.context.status_response(self.requested_id, Arc::unwrap_or_clone(message), result, now);
        let is_last = has_ended && !(self.until_reported && awaits_report(&message));
        Ok((pb::WatchStatusResponse { message: Some(message) }, (!is_last).then_some(self)))
    }

    /// Decides the result of a change. A stream that has begun waits while the database is unavailable.
    async fn result_with_retries(&self, message: &MessageStatus) -> Result<MessageResult, Status> {
        loop {
            match self.context.statuses.result(message).await.or_status() {
                Err(error) if error.code() == Code::Unavailable => {
                    let stop = &self.subscription.poller.stop;
                    stop.run_until_cancelled(sleep(MAX_POLL_DELAY)).await.ok_or_else(errors::stopping)?;
                }
                result => return result,
            }
        }
    }

    /// Waits for the next change. If the database is unavailable, that is an error only until the first status has been
    /// sent.
    async fn next(&mut self) -> Result<Arc<MessageStatus>, Status> {
        loop {
            match self.subscription.next().await {
                None => return Err(errors::stopping()),
                Some(PollResult::NotFound) => {
                    return Err(self.context.not_found(&self.subscription.client, self.requested_id));
                }
                Some(PollResult::Message(message, _)) if message.client != self.subscription.client => {
                    return Err(self.context.not_found(&self.subscription.client, self.requested_id));
                }
                Some(PollResult::Message(message, version)) if self.last_sent.as_ref() != Some(&version) => {
                    self.last_sent = Some(version);
                    return Ok(message);
                }
                Some(PollResult::Unreadable(error)) => return Err(error.into_status()),
                Some(PollResult::Failed(error)) if self.last_sent.is_none() => return Err(error.into_status()),
                Some(PollResult::Message(..) | PollResult::Failed(_)) => {}
            }
        }
    }
}

/// The memory that a watch reserves for the history of its message.
fn counted_bytes(message: &MessageStatus) -> usize {
    if message.events.len() <= MAX_UNCOUNTED_ENTRIES {
        return 0;
    }
    message.events.iter().map(entry_bytes).sum()
}

/// The poller keeps the entry until the next change. tonic keeps the buffer in which it has encoded the entry until the
/// stream ends, and that buffer grows by doubling.
fn entry_bytes(entry: &HistoryEntry) -> usize {
    let reply = entry.detail.as_ref().map_or(0, String::len);
    let verdicts: usize = entry.verdicts.iter().map(|(_, verdict)| size_of::<Verdict>() + verdict.detail.len()).sum();
    size_of::<HistoryEntry>() + reply + verdicts + 2 * (ENCODED_ENTRY_BYTES + reply)
}

/// Whether the message was sent to a recipient whose delivery or bounce has not been reported.
fn awaits_report(message: &pb::GetStatusResponse) -> bool {
    message.status() == pb::Status::SuccessSent && message.recipients.iter().any(is_unreported)
}

fn is_unreported(recipient: &pb::RecipientStatus) -> bool {
    recipient.state() == pb::RecipientState::Accepted
        && recipient.delivery.as_ref().is_none_or(|event| event.kind() == pb::DeliveryEventKind::Delayed)
}

/// How often watched messages are polled.
pub(super) const POLL_INTERVAL: Duration = Duration::from_millis(250);

/// The longest backoff after a failed poll.
pub(super) const MAX_POLL_DELAY: Duration = Duration::from_secs(2);

/// How often a message is read even if it has not changed, to detect that it is gone.
const REREAD_INTERVAL: Duration = Duration::from_secs(60);

/// This fraction (one in eight) of the watch limit is reserved for clients with few watches, so that a client that
/// watches everything it ever sent cannot lock out the others.
const RESERVED_WATCHES_DIVISOR: usize = 8;

/// Whether a client may open another watch or stream. `total` counts the open ones of all clients, `client_total`
/// those of this client.
pub(super) fn may_watch(total: usize, client_total: usize, limit: usize) -> bool {
    let reserved = limit / RESERVED_WATCHES_DIVISOR;
    let limit_for_client = if client_total < reserved { limit } else { limit - reserved };
    total < limit_for_client
}

/// The result of a poll for one message.
#[derive(Clone, Debug)]
enum PollResult {
    Message(Arc<MessageStatus>, StatusVersion),
    NotFound,
    /// The message exists, but cannot be read.
    Unreadable(StoreError),
    /// The poll failed.
    Failed(StoreError),
}

/// The latest poll's number and result. A watch uses the number to ignore polls that began before it did.
type Observation = Option<(u64, PollResult)>;

/// Polls the messages that clients of this process watch.
pub(super) struct StatusPoller {
    outbox: Outbox,
    limit: usize,
    watched: Mutex<Watched>,
    /// Notified when a watch begins.
    watch_opened: Notify,
    stop: CancellationToken,
}

#[derive(Default)]
struct Watched {
    /// How many polls have begun.
    polls: u64,
    messages: HashMap<MessageId, WatchedMessage>,
    /// The number of watches by client.
    clients: HashMap<ClientId, usize>,
}

/// A message with at least one watch.
struct WatchedMessage {
    watchers: usize,
    results: watch::Sender<Observation>,
    /// The version that was last published; `None` if a watch still waits for its first result.
    version: Option<StatusVersion>,
    /// The number of the first poll that the newest watch accepts.
    first_accepted_poll: u64,
    read_at: Instant,
}

/// A watch of one message, until dropped.
struct Subscription {
    client: ClientId,
    id: MessageId,
    /// The number of the first poll that began after this watch. Earlier results are ignored.
    first_poll: u64,
    results: watch::Receiver<Observation>,
    poller: Arc<StatusPoller>,
}

impl StatusPoller {
    /// Allows at most `limit` concurrent watches.
    pub(super) fn new(outbox: Outbox, limit: usize) -> Arc<Self> {
        Arc::new(Self {
            outbox,
            limit,
            watched: Mutex::default(),
            watch_opened: Notify::new(),
            stop: CancellationToken::new(),
        })
    }

    /// Starts to watch a message for a client; `None` if the limit is reached.
    fn watch(self: &Arc<Self>, client: &ClientId, id: MessageId) -> Option<Subscription> {
        let mut watched = self.watched.lock();
        if !watched.has_capacity(client, self.limit) {
            return None;
        }
        *watched.clients.entry(client.clone()).or_default() += 1;
        let first_poll = watched.polls + 1;
        let entry = watched.messages.entry(id).or_insert_with(|| {
            let results = watch::Sender::new(None);
            WatchedMessage { watchers: 0, results, version: None, first_accepted_poll: 0, read_at: Instant::now() }
        });
        entry.watchers += 1;
        entry.version = None;
        entry.first_accepted_poll = first_poll;
        let results = entry.results.subscribe();
        drop(watched);
        self.watch_opened.notify_one();
        Some(Subscription { client: client.clone(), id, first_poll, results, poller: self.clone() })
    }

    /// Ends every watch, including any that is opened later.
    pub(super) fn stop(&self) {
        self.stop.cancel();
    }

    /// Polls while there are watches, until stopped.
    pub(super) async fn run(&self) {
        let work = async {
            let mut failures: u32 = 0;
            loop {
                while self.watched.lock().messages.is_empty() {
                    self.watch_opened.notified().await;
                }
                let started_at = Instant::now();
                failures = if self.poll().await { 0 } else { failures.saturating_add(1) };
                let delay = doubled(POLL_INTERVAL, failures).min(MAX_POLL_DELAY);
                sleep_until(started_at + delay).await;
            }
        };
        self.stop.run_until_cancelled(work).await;
    }

    /// Polls once for all watches. Returns whether that succeeded.
    async fn poll(&self) -> bool {
        let (poll, versions) = self.watched.lock().begin_poll();
        match self.publish_changes(poll, &versions).await {
            Ok(()) => true,
            Err(error) => {
                tracing::debug!(%error, watched = versions.len(), "watched messages could not be polled; trying again");
                self.watched.lock().publish_error(poll, &error);
                false
            }
        }
    }

    async fn publish_changes(
        &self,
        poll: u64,
        versions: &[(MessageId, Option<StatusVersion>)],
    ) -> Result<(), StoreError> {
        let ShortHistories { snapshots, long } = self.outbox.changes(versions).await?;
        // A message that was polled without a version is always returned if it exists.
        let mut expected: HashSet<MessageId> =
            versions.iter().filter(|(_, version)| version.is_none()).map(|(id, _)| *id).collect();
        for id in &long {
            expected.remove(id);
        }
        self.watched.lock().publish(poll, expected, snapshots);
        for group in long.chunks(LONG_HISTORIES_PER_READ) {
            let snapshots = self.outbox.statuses(group, None).await?;
            self.watched.lock().publish(poll, group.iter().copied().collect(), snapshots);
        }
        Ok(())
    }
}

impl Subscription {
    /// The next result for the message; `None` when the process stops.
    async fn next(&mut self) -> Option<PollResult> {
        loop {
            tokio::select! {
                biased;
                () = self.poller.stop.cancelled() => return None,
                changed = self.results.changed() => changed.ok()?,
            }
            if let Some((_, found)) =
                self.results.borrow_and_update().as_ref().filter(|(poll, _)| *poll >= self.first_poll)
            {
                return Some(found.clone());
            }
        }
    }
}

impl Drop for Subscription {
    fn drop(&mut self) {
        let mut watched = self.poller.watched.lock();
        if let Some(entry) = watched.messages.get_mut(&self.id) {
            entry.watchers -= 1;
            if entry.watchers == 0 {
                watched.messages.remove(&self.id);
            }
        }
        if let Some(watchers) = watched.clients.get_mut(&self.client) {
            *watchers -= 1;
            if *watchers == 0 {
                watched.clients.remove(&self.client);
            }
        }
    }
}

impl Watched {
    /// Whether a client may begin another watch.
    fn has_capacity(&self, client: &ClientId, limit: usize) -> bool {
        let total = self.clients.values().sum();
        let client_total = self.clients.get(client).copied().unwrap_or(0);
        may_watch(total, client_total, limit)
    }

    /// Begins a poll. Returns its number, and the ID of each watched message with its last published version.
    fn begin_poll(&mut self) -> (u64, Vec<(MessageId, Option<StatusVersion>)>) {
        self.polls += 1;
        let now = Instant::now();
        let mut versions = Vec::with_capacity(self.messages.len());
        for (id, entry) in &mut self.messages {
            if now.duration_since(entry.read_at) >= REREAD_INTERVAL {
                entry.version = None;
            }
            versions.push((*id, entry.version.clone()));
        }
        (self.polls, versions)
    }

    /// The messages in `expected` that are not among the changes were not found.
    fn publish(&mut self, poll: u64, expected: HashSet<MessageId>, changes: Vec<StatusSnapshot>) {
        let mut missing = expected;
        for StatusSnapshot { id, version, status } in changes {
            missing.remove(&id);
            let Some(entry) = self.messages.get_mut(&id) else { continue };
            entry.read_at = Instant::now();
            // If a watch began during this poll, leave the version unset, so that the next poll reads the message
            // again.
            entry.version = if poll >= entry.first_accepted_poll { Some(version.clone()) } else { None };
            let found = match status {
                Ok(message) => PollResult::Message(Arc::new(message), version),
                Err(error) => PollResult::Unreadable(error),
            };
            entry.results.send_replace(Some((poll, found)));
        }
        for entry in missing.iter().filter_map(|id| self.messages.get(id)) {
            entry.results.send_replace(Some((poll, PollResult::NotFound)));
        }
    }

    /// Reports the error to watches that have no result yet.
    fn publish_error(&mut self, poll: u64, error: &StoreError) {
        for entry in self.messages.values().filter(|entry| entry.version.is_none()) {
            entry.results.send_replace(Some((poll, PollResult::Failed(error.clone()))));
        }
    }
}
