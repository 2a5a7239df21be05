//! `StreamEvents`: sends a client its events in the order of their commits.
//!
//! A *delivery event* is a provider's report, such as a bounce. A *status event* says that the status of a message has
//! changed. Events are numbered by their position in the event log. A *selection* says which events a stream gets: the
//! delivery events of one client, with or without its status events. One poller reads the newest position of every
//! selection with a single SQL statement. A stream reads events only when it is behind that position and its caller has
//! taken the previous response.

use std::{collections::HashMap, iter::zip, slice, sync::Arc, time::Duration};

use futures_util::{
    StreamExt as _,
    stream::{self, BoxStream},
};
use parking_lot::Mutex;
use postrider_email::message::ClientId;
use postrider_proto::v1 as pb;
use postrider_store::{ClientEvent, EventBody, EventLog, StoreError, StreamBounds, StreamPosition, StreamSelection};
use tokio::{
    sync::{Notify, Semaphore, watch},
    time::sleep,
};
use tokio_util::{sync::CancellationToken, task::AbortOnDropHandle};
use tonic::Status;

use super::{
    errors::{self, IntoStatus as _, OrStatus as _},
    event_cursor::{read_cursor, write_cursor},
    watch_status::{MAX_POLL_DELAY, POLL_INTERVAL, may_watch},
};
use crate::contract::to_proto;

/// Events to send, or the error that ends the stream.
pub(super) type StreamItem = Result<pb::StreamEventsResponse, Status>;

/// The most events in one response.
const MAX_EVENTS_PER_RESPONSE: u32 = 200;

/// The maximum number of streams in a process, even if `server.max_watchers` is higher. Each stream may hold a response
/// in memory.
const MAX_STREAMS: usize = 1_000;

/// How many streams read events concurrently. The limit leaves database connections for other calls.
const CONCURRENT_READS: usize = 2;

/// The `StreamEvents` calls of this process, and the poller that they share.
pub(super) struct EventStreams {
    events: EventLog,
    limit: usize,
    /// The newest position of each selection, sent after every successful poll. Each stream has one receiver.
    newest: Mutex<HashMap<StreamSelection, watch::Sender<StreamPosition>>>,
    /// Notified when a stream begins.
    stream_opened: Notify,
    reads: Semaphore,
    stop: CancellationToken,
}

/// The state of one call.
struct EventStream {
    streams: Arc<EventStreams>,
    selection: StreamSelection,
    /// The position up to which events were sent.
    sent: StreamPosition,
    /// The caller's cursor, if it comes from a stream with status events but this call does not ask for them. Each
    /// cursor of this stream carries its position among the status events along unchanged. So the caller gets no
    /// duplicates if it later asks for status events again.
    status_cursor: Option<StreamPosition>,
    /// The newest position that this stream knows of.
    newest_known: StreamPosition,
    polled: watch::Receiver<StreamPosition>,
    /// Whether the stream ends once the events so far are sent, instead of waiting for more.
    until_caught_up: bool,
}

impl EventStreams {
    pub(super) fn new(events: EventLog, max_watchers: usize) -> Arc<Self> {
        Arc::new(Self {
            events,
            limit: max_watchers.min(MAX_STREAMS),
            newest: Mutex::default(),
            stream_opened: Notify::new(),
            reads: Semaphore::new(CONCURRENT_READS),
            stop: CancellationToken::new(),
        })
    }

    /// Opens a stream. Returns once its start position is known.
    pub(super) async fn open(
        self: &Arc<Self>,
        client: ClientId,
        request: pb::StreamEventsRequest,
    ) -> Result<BoxStream<'static, StreamItem>, Status> {
        let cursor = if request.cursor.is_empty() { None } else { Some(read_cursor(&client, &request.cursor)?) };
        let selection = StreamSelection { client, includes_status_events: request.status_events };
        let polled = self.subscribe(&selection).ok_or_else(|| errors::too_many_watchers(self.limit))?;
        let bounds = self.events.poll_streams(slice::from_ref(&selection)).await.or_status()?.pop().unwrap_or_default();
        // `removed` is the position up to which retention has deleted events.
        let StreamBounds { removed, newest } = bounds;
        let sent = match cursor {
            Some(cursor) => resume(cursor, bounds),
            None if request.from_now => newest,
            None => removed,
        };
        if bounds.has_gap_after(sent) {
            return Err(errors::cursor_expired());
        }
        if newest.is_behind(sent) {
            let cause =
                "is after the newest event: it is from another database, or this one was restored from a backup";
            return Err(errors::invalid_field("cursor", cause));
        }
        let mut stream = EventStream {
            streams: self.clone(),
            selection,
            sent,
            status_cursor: cursor.filter(|cursor| cursor.subscription.is_some() && !request.status_events),
            newest_known: newest,
            polled,
            until_caught_up: request.until_caught_up,
        };
        let first = stream.response(Vec::new());
        let rest = stream::try_unfold(stream, |mut stream| async {
            let next = stream.streams.stop.clone().run_until_cancelled_owned(stream.next()).await;
            Ok(next.ok_or_else(errors::stopping)??.map(|response| (response, stream)))
        });
        Ok(stream::iter([Ok(first)]).chain(rest).boxed())
    }

    /// Registers a stream with the poller. Returns `None` if the limit of streams is reached.
    fn subscribe(&self, selection: &StreamSelection) -> Option<watch::Receiver<StreamPosition>> {
        let mut newest = self.newest.lock();
        let total = newest.values().map(watch::Sender::receiver_count).sum();
        let client_total = newest
            .iter()
            .filter(|(other, _)| other.client == selection.client)
            .map(|(_, position)| position.receiver_count())
            .sum();
        self.stream_opened.notify_one();
        if !may_watch(total, client_total, self.limit) {
            return None;
        }
        Some(newest.entry(selection.clone()).or_default().subscribe())
    }

    /// Ends every stream.
    pub(super) fn stop(&self) {
        self.stop.cancel();
    }

    /// Polls while there are streams, until stopped.
    pub(super) async fn run(&self) {
        let work = async {
            loop {
                match self.selections().as_slice() {
                    [] => self.stream_opened.notified().await,
                    selections => sleep(self.poll(selections).await).await,
                }
            }
        };
        self.stop.run_until_cancelled(work).await;
    }

    /// Returns the selections that still have a stream, and removes the others.
    fn selections(&self) -> Vec<StreamSelection> {
        let mut newest = self.newest.lock();
        newest.retain(|_, position| !position.is_closed());
        newest.keys().cloned().collect()
    }

    /// Polls once for all streams, and returns the delay before the next poll.
    async fn poll(&self, selections: &[StreamSelection]) -> Duration {
        let found = match self.events.poll_streams(selections).await {
            Ok(found) => found,
            Err(error) => {
                tracing::debug!(%error, "events could not be polled; trying again");
                return MAX_POLL_DELAY;
            }
        };
        let newest = self.newest.lock();
        for (selection, bounds) in zip(selections, found) {
            if let Some(position) = newest.get(selection) {
                position.send_replace(bounds.newest);
            }
        }
        POLL_INTERVAL
    }

    async fn read(
        self: Arc<Self>,
        selection: StreamSelection,
        after: StreamPosition,
    ) -> Result<Option<Vec<ClientEvent>>, StoreError> {
        let _permit = self.reads.acquire().await;
        self.events.events_after(&selection, after, MAX_EVENTS_PER_RESPONSE).await
    }
}

impl EventStream {
    /// Waits for the next events; `None` at the end of the stream.
    async fn next(&mut self) -> Result<Option<pb::StreamEventsResponse>, Status> {
        loop {
            let events = if self.sent.is_behind(self.newest_known) { self.read().await? } else { Vec::new() };
            if !events.is_empty() {
                return Ok(Some(self.response(events)));
            }
            if self.until_caught_up {
                return Ok(None);
            }
            self.polled.changed().await.map_err(|_| errors::stopping())?;
            self.newest_known = *self.polled.borrow_and_update();
        }
    }

    /// Reads the next events. While the database is unavailable, a stream without `until_caught_up` gets none and stays
    /// open.
    async fn read(&self) -> Result<Vec<ClientEvent>, Status> {
        // Read in a separate task: a stream is not polled while its caller stalls, and would hold its permit and its
        // database connection all that time.
        let read = AbortOnDropHandle::new(tokio::spawn(self.streams.clone().read(self.selection.clone(), self.sent)));
        match read.await.map_err(|_| errors::panicked())? {
            Ok(events) => events.ok_or_else(errors::cursor_expired),
            Err(StoreError::Unavailable(_) | StoreError::NotSetUp(_)) if !self.until_caught_up => Ok(Vec::new()),
            Err(error) => Err(error.into_status()),
        }
    }

    /// Builds the response for these events, and advances the cursor past them.
    fn response(&mut self, events: Vec<ClientEvent>) -> pb::StreamEventsResponse {
        let events = events.into_iter().map(|stored| {
            self.sent.advance(&stored);
            streamed_event(stored, self.cursor())
        });
        let events = events.collect();
        pb::StreamEventsResponse { events, cursor: self.cursor(), status_events: self.selection.includes_status_events }
    }

    fn cursor(&self) -> String {
        let position = StreamPosition { delivery: self.sent.delivery, ..self.status_cursor.unwrap_or(self.sent) };
        write_cursor(&self.selection.client, position)
    }
}

/// Returns the position at which a stream resumes from `cursor`. A position has a `subscription` only if its stream
/// includes status events. That number identifies the client's subscription to status events, which expires when no
/// stream or webhook uses it.
///
/// The caller may ask for status events with a cursor from a stream without them. The stream then gets the retained
/// status events after the cursor's position.
fn resume(cursor: StreamPosition, bounds: StreamBounds) -> StreamPosition {
    let StreamBounds { removed, newest } = bounds;
    if cursor.subscription.is_some() == newest.subscription.is_some() {
        return cursor;
    }
    let status = cursor.delivery.clamp(removed.status, newest.status);
    StreamPosition { delivery: cursor.delivery, status, subscription: newest.subscription }
}

fn streamed_event(stored: ClientEvent, cursor: String) -> pb::StreamedEvent {
    let (delivery, status) = match stored.event {
        EventBody::Delivery(event) => (Some(to_proto::delivery_event(event)), None),
        EventBody::Status(event) => (None, Some(to_proto::status_event(event))),
    };
    pb::StreamedEvent {
        event_id: stored.id.to_string(),
        cursor,
        message_id: stored.id.message_id.to_string(),
        correlation_id: stored.correlation_id.unwrap_or_default(),
        idempotency_key: stored.idempotency_key.unwrap_or_default(),
        copy_of: stored.copy_of.map(|id| id.to_string()).unwrap_or_default(),
        tags: stored.tags,
        metadata: stored.metadata.0.into_iter().collect(),
        received_at: Some(to_proto::timestamp(stored.received_at)),
        delivery,
        status,
    }
}
