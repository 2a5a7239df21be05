//! Stores delivery events: finds their messages and recipients, drops duplicates, and suppresses addresses. Then it
//! stops retries and copies that the events have made needless.

use std::{
    collections::{BTreeSet, HashMap},
    time::Duration,
};

use postrider_config::{self as config, ComplaintScope};
use postrider_email::{
    delivery::{
        DeliveryEvent, DeliveryEventKind, EventCause, IncomingEvent, PartialReports, ProviderName, SuppressionReason,
        Verdict, one_line,
    },
    message::{ClientId, ERASED_ADDRESS, EmailAddress, MessageId, address_key},
};
use postrider_monitoring::telemetry;
use postrider_primitives::{boxed, sha256};
use sqlx::AssertSqlSafe;
use time::OffsetDateTime;
use tokio::sync::{mpsc, oneshot};
use uuid::Uuid;

use super::EventLog;
use crate::{
    Outbox, StoreError,
    checks::test_emails::record_test_events,
    database::{BY_INDEX, InTurn, Tx, transaction},
    day::{Span, id_spans},
};

/// The maximum number of events that one transaction stores.
const MAX_BATCH_EVENTS: usize = 2_000;

/// The maximum length of an event's code, in characters.
const MAX_CODE_CHARS: usize = 64;

/// A timestamp further in the future than this is treated as wrong.
const CLOCK_TOLERANCE: Duration = Duration::from_hours(24);

/// Stores delivery events. The events of concurrent calls are committed together. Clones share one queue.
#[derive(Clone)]
pub struct EventRecorder {
    log: EventLog,
    outbox: Outbox,
    queue: mpsc::Sender<Call>,
}

/// A call of [`EventRecorder::record`] that waits for its commit.
struct Call {
    events: Vec<IncomingEvent>,
    reply: oneshot::Sender<Result<(), StoreError>>,
}

impl EventRecorder {
    /// Starts a task, which ends when the last clone is dropped.
    pub fn new(log: EventLog, settings: &config::Suppression) -> Self {
        let (queue, calls) = mpsc::channel(MAX_BATCH_EVENTS);
        let outbox = Outbox::new(log.database.clone(), log.clone(), log.statistics.clone());
        tokio::spawn(commit_in_groups(log.clone(), outbox.clone(), settings.complaints, calls));
        Self { log, outbox, queue }
    }

    /// Stores events, and returns when they are committed. After an error some may be stored, but a retry is safe.
    /// `others` are the providers that may share an account with the one that has posted them.
    #[boxed]
    pub async fn record(&self, mut events: Vec<IncomingEvent>, others: &[ProviderName]) -> Result<(), StoreError> {
        self.log.match_provider_ids(&mut events, others).await?;
        let with_withheld = self.log.retain_recordable(&mut events).await?;
        if events.is_empty() {
            return Ok(());
        }
        let (reply, result) = oneshot::channel();
        self.queue.send(Call { events, reply }).await.map_err(|_| process_stopping())?;
        result.await.map_err(|_| process_stopping())??;
        self.outbox.release_withheld_of(&with_withheld).await
    }
}

fn process_stopping() -> StoreError {
    StoreError::Unavailable("the process is stopping".into())
}

async fn commit_in_groups(log: EventLog, outbox: Outbox, complaints: ComplaintScope, mut calls: mpsc::Receiver<Call>) {
    let mut group: Vec<Call> = Vec::new();
    while calls.recv_many(&mut group, MAX_BATCH_EVENTS).await > 0 {
        let events: Vec<&IncomingEvent> = group.iter().flat_map(|call| &call.events).collect();
        let mut result = Ok(());
        for batch in events.chunks(MAX_BATCH_EVENTS) {
            result =
                log.database.general_pool.with_retries("record_events", || log.store_events(batch, complaints)).await;
            if result.is_ok() {
                result = prevent_duplicates(&outbox, batch).await;
            }
            if result.is_err() {
                break;
            }
        }
        for call in group.drain(..) {
            // The provider may have stopped waiting.
            drop(call.reply.send(result.clone()));
        }
    }
}

/// Applies committed events to the messages that would otherwise arrive twice. This includes duplicate events, since a
/// provider posts an event again if this step has failed.
async fn prevent_duplicates(outbox: &Outbox, events: &[&IncomingEvent]) -> Result<(), StoreError> {
    let (mut reported, mut delivered) = (BTreeSet::new(), BTreeSet::new());
    for incoming in events {
        let Some(id) = incoming.message_id else { continue };
        reported.insert(id.as_uuid());
        if incoming.event.kind.shows_delivery() {
            delivered.insert(id.as_uuid());
        }
    }

    // Most events are about a finished message without copies. This check is much cheaper than planning the two steps.
    let (database, reported) = (&outbox.database().hot_path_pool, Vec::from_iter(reported));
    let statement = || sqlx::query_file!("events/still_open.sql", &reported);
    let open = database.fetch_one_with_retries("record_events", statement).await?;
    outbox.settle_reported(&open.unfinished, PartialReports::Ignore).await?;
    let with_copies: Vec<Uuid> = open.with_copies.into_iter().filter(|id| delivered.contains(id)).collect();
    outbox.cancel_needless_copies(&with_copies).await
}

impl EventLog {
    /// Stores a batch of events in one transaction.
    async fn store_events(&self, events: &[&IncomingEvent], complaints: ComplaintScope) -> sqlx::Result<()> {
        let lock_out_erasure =
            format!("{BY_INDEX} select pg_advisory_xact_lock_shared({});", transaction::ERASE_EVENTS_LOCK);
        let mut tx = self.database.general_pool.begin(&lock_out_erasure).await?;
        let messages = find_messages(&mut tx, events).await?;

        // Drop the events about the emails of notices. If such a bounce were stored, it would count towards an alert,
        // and suppress an operator's address.
        let (notice_events, events): (Vec<&IncomingEvent>, Vec<&IncomingEvent>) =
            events.iter().copied().partition(|incoming| is_about_notice(incoming, &messages));
        let events = events.as_slice();
        let unmatched = Vec::from_iter(events.iter().copied().filter(|incoming| !has_message(incoming, &messages)));
        record_test_events(&mut tx, unmatched.iter().copied()).await?;

        let matched = Vec::from_iter(events.iter().map(|incoming| MatchedEvent::new(incoming, &messages)));
        // The insert takes twice as long to plan as to run, and the rest of the transaction reads no table of a day.
        sqlx::raw_sql("set local plan_cache_mode = force_generic_plan").execute(&mut tx).await?;
        let counts = self.insert_events(&mut tx, &matched, complaints).await?;
        record_suspensions(&mut tx, events).await?;
        tx.commit().await?;

        for incoming in notice_events {
            if let Some(bounce) = incoming.event.bounce {
                let (provider, reason) = (incoming.event.provider.as_str(), bounce.reason.as_str());
                tracing::warn!(provider, reason, "the email of a notice has bounced; check alerts.to");
            }
        }
        self.count_stored(StoredEvents { counts, messages });
        self.record_unmatched_deliveries(unmatched).await
    }

    /// Inserts the events, and the suppressions that result from them.
    pub(super) async fn insert_events(
        &self,
        tx: &mut Tx,
        events: &[MatchedEvent<'_>],
        complaints: ComplaintScope,
    ) -> sqlx::Result<Vec<StoredCount>> {
        let (mut columns, mut suppressions) = (EventColumns::default(), SuppressionColumns::default());
        let now = self.database.clock.now();
        for matched in events {
            suppressions.push(matched, complaints);
            columns.push(matched, now);
        }
        // This lock makes the positions (sequence numbers) of events follow commit order.
        let lock = format!("select pg_advisory_xact_lock({})", transaction::EVENT_POSITIONS_LOCK);
        sqlx::raw_sql(AssertSqlSafe(lock)).execute(&mut *tx).await?;
        columns.insert(tx, &suppressions).await
    }

    /// Adds committed events to the statistics and the metrics.
    pub(crate) fn count_stored(&self, StoredEvents { counts, messages }: StoredEvents) {
        for group in counts {
            group.record_delivery_durations(&messages);
            let StoredCount { provider, kind, bounce_reason, count, with_message, bounced_messages, .. } = group;
            for id in bounced_messages.into_iter().flatten() {
                if let (Some(message), Ok(id)) = (messages.get(&id), MessageId::from_uuid(id)) {
                    self.statistics.count_bounce(&ClientId::new(&message.client), id.time());
                }
            }
            if let Some(kind) = DeliveryEventKind::parse(&kind) {
                self.statistics.count_events(ProviderName::new(&provider), kind, with_message.unsigned_abs());
            }
            telemetry::count_delivery_events(provider, kind, bounce_reason, count.unsigned_abs());
        }
    }
}

fn has_message(incoming: &IncomingEvent, messages: &HashMap<Uuid, FoundMessage>) -> bool {
    incoming.message_id.is_some_and(|id| messages.contains_key(&id.as_uuid()))
}

fn is_about_notice(incoming: &IncomingEvent, messages: &HashMap<Uuid, FoundMessage>) -> bool {
    incoming.message_id.is_some_and(MessageId::has_notice_mark) && !has_message(incoming, messages)
}

pub(super) fn plausible_time(event: &DeliveryEvent, now: OffsetDateTime) -> OffsetDateTime {
    if is_plausible(event.at, now) { event.at } else { now }
}

pub(super) fn stored_code(event: &DeliveryEvent) -> String {
    one_line(&event.code, MAX_CODE_CHARS)
}

fn is_plausible(time: OffsetDateTime, now: OffsetDateTime) -> bool {
    OffsetDateTime::UNIX_EPOCH < time && time < now + CLOCK_TOLERANCE
}

/// For each stored event that reports a suspended account, records the time of the suspension. Runs no statement if
/// there is no such event. A duplicate event changes nothing, since the time comes from the stored event. An event
/// about a suspension names no message, so it is stored under the nil UUID. It is ignored if the provider has reported
/// a later status of the account.
async fn record_suspensions(tx: &mut Tx, events: &[&IncomingEvent]) -> sqlx::Result<()> {
    let suspensions = events.iter().copied().filter(|incoming| incoming.suspends_account());
    let fingerprints: Vec<i64> = suspensions.map(fingerprint).collect();
    if fingerprints.is_empty() {
        return Ok(());
    }
    let statement = sqlx::query!(
        "
        insert into provider_traffic as known (provider, suspended_at, account_status_at)
        select provider, max(received_at), max(least(occurred_at, received_at))
        from delivery_event
        where message_id = $1
            and fingerprint = any ($2)
        group by provider
        order by provider
        on conflict (provider) do update
        set suspended_at = greatest(known.suspended_at, excluded.suspended_at),
            account_status_at = excluded.account_status_at
        where excluded.account_status_at >= coalesce(known.account_status_at, '-infinity')
        ",
        Uuid::nil(),
        &fingerprints
    );
    statement.execute(tx).await.map(drop)
}

/// The columns of a message that are needed to store its events.
pub(super) struct FoundMessage {
    id: Uuid,
    client: String,
    recipients: Vec<String>,
    is_erased: bool,
    /// When it was accepted, or its `send_at`.
    due_at: OffsetDateTime,
}

/// Looks up the messages of these events. Runs one SQL statement for those of a month.
pub(super) async fn find_messages(tx: &mut Tx, events: &[&IncomingEvent]) -> sqlx::Result<HashMap<Uuid, FoundMessage>> {
    // With sorted ids, each page of the index is read only once.
    let ids = BTreeSet::from_iter(events.iter().filter_map(|incoming| incoming.message_id).map(MessageId::as_uuid));
    let mut messages = HashMap::with_capacity(ids.len());
    let mut spans = InTurn::new(id_spans(ids));
    while let Some(Span { items: ids, range }) = spans.next(tx).await? {
        let statement = sqlx::query_as!(
            FoundMessage,
            r#"
            select found.id, found.client, found.recipients, found.is_erased as "is_erased!", found.due_at as "due_at!"
            from unnest($1::uuid[]) as wanted (id)
            cross join lateral (
                select
                    id, client, recipients, sender = $4 or $4 = any (recipients) as is_erased,
                    coalesce(send_at, accepted_at) as due_at
                from message
                where message.id = wanted.id
                    and message.id >= $2
                    and message.id <= $3
                limit 1
            ) as found
            "#,
            &ids,
            range.min(),
            range.max(),
            ERASED_ADDRESS
        );
        messages.extend(statement.fetch_all(&mut *tx).await?.into_iter().map(|message| (message.id, message)));
    }
    Ok(messages)
}

/// An event with its message and its recipient, as far as they were found.
pub(super) struct MatchedEvent<'a> {
    pub(super) incoming: &'a IncomingEvent,
    pub(super) fingerprint: i64,
    pub(super) message: Option<&'a FoundMessage>,
    pub(super) recipient_index: Option<usize>,
}

impl<'a> MatchedEvent<'a> {
    pub(super) fn new(incoming: &'a IncomingEvent, messages: &'a HashMap<Uuid, FoundMessage>) -> Self {
        let message = incoming.message_id.and_then(|id| messages.get(&id.as_uuid()));
        let recipient_index = message.and_then(|message| incoming.event.find_recipient(&message.recipients));
        Self { incoming, fingerprint: fingerprint(incoming), message, recipient_index }
    }

    /// The recipient's address as the message has it.
    fn recipient(&self) -> Option<&'a str> {
        self.message?.recipients.get(self.recipient_index?).map(String::as_str)
    }

    /// Returns the suppression that the event causes, if any: the address, the client (empty for all clients), and the
    /// reason.
    fn suppression(&self, complaints: ComplaintScope) -> Option<(&'a str, &'a str, SuppressionReason)> {
        let reason = self.incoming.event.suppression_reason()?;
        let is_complaint = reason == SuppressionReason::Complaint;
        let Some(message) = self.message else {
            // An event without our id is about an email that another program sent through the same account. A complaint
            // about such an email suppresses nothing.
            if is_complaint && self.incoming.message_id.is_none() {
                return None;
            }
            return Some((self.incoming.event.recipient.as_ref()?.as_str(), "", reason));
        };
        let client = if is_complaint && complaints == ComplaintScope::Client { &message.client } else { "" };
        Some((self.recipient().filter(|address| *address != ERASED_ADDRESS)?, client, reason))
    }
}

/// Computes the hash by which events are deduplicated. It is stored, so it must not change between versions.
pub(super) fn fingerprint(incoming: &IncomingEvent) -> i64 {
    let DeliveryEvent { provider, kind, recipient, .. } = &incoming.event;
    let mut hash = sha256::Hasher::default();
    match incoming.message_id {
        Some(id) => hash.update(id.as_uuid()),
        None => hash.update(incoming.provider_message_id.as_deref().unwrap_or_default()),
    }
    let recipient = recipient.as_ref().map_or("", EmailAddress::as_str);
    for part in [provider.as_str(), kind.as_str(), recipient, &incoming.deduplication_key] {
        hash.update([0]);
        hash.update(part);
    }
    i64::from_be_bytes(*hash.finish().first_chunk().expect("SHA-256 has 32 bytes"))
}

#[derive(Default)]
struct SuppressionColumns<'a> {
    fingerprint: Vec<i64>,
    address: Vec<String>,
    client: Vec<&'a str>,
    reason: Vec<&'static str>,
}

impl<'a> SuppressionColumns<'a> {
    fn push(&mut self, matched: &MatchedEvent<'a>, complaints: ComplaintScope) {
        let Some((address, client, reason)) = matched.suppression(complaints) else { return };
        self.fingerprint.push(matched.fingerprint);
        self.address.push(address_key(address));
        self.client.push(client);
        self.reason.push(reason.as_str());
    }
}

#[derive(Default)]
struct EventColumns<'a> {
    message_id: Vec<Uuid>,
    fingerprint: Vec<i64>,
    occurred_at: Vec<OffsetDateTime>,
    kind: Vec<&'static str>,
    bounce_reason: Vec<Option<&'static str>>,
    permanent: Vec<Option<bool>>,
    recipient_index: Vec<Option<i16>>,
    client: Vec<Option<&'a str>>,
    recipient: Vec<Option<&'a str>>,
    provider: Vec<&'a str>,
    code: Vec<String>,
    detail: Vec<String>,
    cause: Vec<Option<&'static str>>,
    is_about_other_address: Vec<bool>,
}

/// What a transaction has stored. It is counted after the commit.
#[derive(Default)]
pub(crate) struct StoredEvents {
    pub(super) counts: Vec<StoredCount>,
    pub(super) messages: HashMap<Uuid, FoundMessage>,
}

pub(super) struct StoredCount {
    provider: String,
    kind: String,
    bounce_reason: Option<String>,
    count: i64,
    /// How many of these events are about a stored message.
    with_message: i64,
    bounced_messages: Option<Vec<Uuid>>,
    delivered_messages: Option<Vec<Uuid>>,
    /// The time of each delivery, in the order of `delivered_messages`.
    delivered_at: Option<Vec<OffsetDateTime>>,
}

impl StoredCount {
    fn record_delivery_durations(&self, messages: &HashMap<Uuid, FoundMessage>) {
        for (id, &delivered_at) in self.delivered_messages.iter().flatten().zip(self.delivered_at.iter().flatten()) {
            let Some(message) = messages.get(id) else { continue };
            // The difference is negative if the provider's clock is behind, or has only whole seconds.
            let duration = (delivered_at - message.due_at).try_into().unwrap_or_default();
            telemetry::record_delivery(&self.provider, duration);
        }
    }
}

impl<'a> EventColumns<'a> {
    fn push(&mut self, matched: &MatchedEvent<'a>, now: OffsetDateTime) {
        let IncomingEvent { event, message_id, .. } = matched.incoming;
        // Ignore a message id whose time is implausible. Retention goes by that time, so it would never remove an event
        // whose id is far in the future.
        let message_id = message_id.filter(|id| is_plausible(id.time(), now));
        // An event without a usable message id is stored under the nil UUID.
        self.message_id.push(message_id.map_or(Uuid::nil(), MessageId::as_uuid));
        self.fingerprint.push(matched.fingerprint);
        self.occurred_at.push(plausible_time(event, now));
        self.kind.push(event.kind.as_str());
        self.bounce_reason.push(event.bounce.map(|bounce| bounce.reason.as_str()));
        self.permanent.push(event.bounce.map(|bounce| bounce.permanent));
        let recipients = matched.message.map_or(&[][..], |message| &message.recipients);
        self.is_about_other_address.push(matched.incoming.may_be_about_other_address(recipients));
        self.cause.push(event.cause.map(EventCause::as_str));
        self.recipient_index.push(matched.recipient_index.and_then(|index| index.try_into().ok()));
        self.client.push(matched.message.map(|message| message.client.as_str()));
        self.recipient.push(matched.recipient());
        self.provider.push(event.provider.as_str());
        self.code.push(stored_code(event));
        // The detail may quote an address, so it is dropped if the message was erased or removed.
        let keeps_detail = matched.message.is_some_and(|message| !message.is_erased);
        self.detail.push(if keeps_detail { one_line(&event.detail, Verdict::DETAIL_LIMIT) } else { String::new() });
    }

    async fn insert(&self, tx: &mut Tx, suppressions: &SuppressionColumns<'_>) -> sqlx::Result<Vec<StoredCount>> {
        let statement = sqlx::query_file_as!(
            StoredCount,
            "events/record.sql",
            &self.message_id,
            &self.fingerprint,
            &self.occurred_at,
            &self.kind as _,
            &self.bounce_reason as _,
            &self.permanent as _,
            &self.recipient_index as _,
            &self.client as _,
            &self.recipient as _,
            &self.provider as _,
            &self.code,
            &self.detail,
            &self.cause as _,
            &suppressions.fingerprint,
            &suppressions.address,
            &suppressions.client as _,
            &suppressions.reason as _,
            &self.is_about_other_address
        );
        statement.fetch_all(tx).await
    }
}
