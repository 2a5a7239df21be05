//! A delivery event or status event in the form in which streams and webhooks send it to a client.

use std::{collections::HashMap, fmt};

use postrider_email::delivery::{DeliveryEvent, Status, StatusEvent, StatusEventKind};
use time::OffsetDateTime;
use uuid::Uuid;

use super::{EventLog, EventRow};
use crate::{
    Metadata, StoreError,
    day::{Span, id_spans},
    error::unreadable,
};

/// Identifies an event. It is the same in streams and in every attempt of a webhook.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct EventId {
    /// The ID of the event's message.
    pub message_id: Uuid,
    /// Distinguishes the events of a message. For a delivery event, it is a hash of the event. For a status event, it
    /// is the event's sequence number (the column `ordinal`).
    pub(crate) fingerprint: i64,
}

impl EventId {
    /// Parses an ID from its `Display` form.
    pub fn parse(text: &str) -> Option<Self> {
        let hex = text.strip_prefix("evt_")?;
        // 32 hex digits for the message ID, and 16 for the fingerprint.
        if hex.len() != 48 {
            return None;
        }
        let (message_id, fingerprint) = hex.split_at_checked(32)?;
        let fingerprint = u64::from_str_radix(fingerprint, 16).ok()?.cast_signed();
        Some(Self { message_id: message_id.parse().ok()?, fingerprint })
    }
}

impl fmt::Display for EventId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "evt_{}{:016x}", self.message_id.simple(), self.fingerprint)
    }
}

/// An event as its client gets it.
#[derive(Clone)]
pub struct ClientEvent {
    /// Its ID, which includes that of the message.
    pub id: EventId,
    /// The event's position in the event log. Positions follow commit order.
    pub position: i64,
    /// What happened.
    pub event: EventBody,
    /// When it was stored.
    pub received_at: OffsetDateTime,
    /// The correlation ID of the message, as long as the message is stored.
    pub correlation_id: Option<String>,
    /// The idempotency key of the message, as long as the message is stored.
    pub idempotency_key: Option<String>,
    /// If the message is a copy, the ID of the message that it was made from. `None` once the copy is no longer stored.
    pub copy_of: Option<Uuid>,
    /// The tags of the message, until it is removed or erased.
    pub tags: Vec<String>,
    /// The metadata of the message, until it is removed or erased.
    pub metadata: Metadata,
}

/// The content of an event: a provider's report, or a final status.
#[derive(Clone)]
pub enum EventBody {
    /// A provider reported on the message.
    Delivery(DeliveryEvent),
    /// The message has ended: it was sent, failed, expired or was canceled.
    Status(StatusEvent),
}

/// A delivery event or a status event.
pub(crate) struct ClientEventRow {
    pub(crate) message_id: Uuid,
    pub(crate) fingerprint: i64,
    pub(crate) position: i64,
    pub(crate) occurred_at: OffsetDateTime,
    pub(crate) received_at: OffsetDateTime,
    pub(crate) kind: String,
    pub(crate) bounce_reason: Option<String>,
    pub(crate) permanent: Option<bool>,
    pub(crate) cause: Option<String>,
    pub(crate) recipient: Option<String>,
    pub(crate) provider: String,
    pub(crate) code: String,
    pub(crate) detail: String,
    /// Set for a status event, whose columns from `kind` to `detail` are empty.
    pub(crate) status: Option<String>,
    /// The number of attempts of the webhook; 0 in a stream.
    pub(crate) attempts: i32,
}

/// The columns of a message that clients use to identify its events.
#[derive(Default)]
pub(crate) struct EventMessage {
    id: Uuid,
    correlation_id: String,
    idempotency_key: Option<String>,
    copy_of: Option<Uuid>,
    tags: Vec<String>,
    metadata: Vec<u8>,
    /// How many recipients it has.
    pub(super) recipients: i32,
}

impl EventLog {
    /// The stored messages of these rows, by ID. Runs one SQL statement for those of a month.
    pub(crate) async fn messages_of(&self, rows: &[ClientEventRow]) -> Result<HashMap<Uuid, EventMessage>, StoreError> {
        let mut messages = Vec::new();
        for Span { items: ids, range } in id_spans(rows.iter().map(|row| row.message_id)) {
            let statement =
                || sqlx::query_file_as!(EventMessage, "events/messages.sql", &ids, range.min(), range.max());
            messages.extend(self.database.general_pool.fetch_all_with_retries("event_recipients", statement).await?);
        }
        Ok(messages.into_iter().map(|message| (message.id, message)).collect())
    }

    /// The events of these rows, in their order. Runs one SQL statement if there are status events among them.
    pub(crate) async fn read_events(
        &self,
        rows: Vec<ClientEventRow>,
        messages: &HashMap<Uuid, EventMessage>,
    ) -> Result<Vec<ClientEvent>, StoreError> {
        let removed = EventMessage::default();
        let mut events = Vec::with_capacity(rows.len());
        for row in rows {
            let message = messages.get(&row.message_id).unwrap_or(&removed);
            events.push(row.into_event(message)?);
        }
        self.add_recipients(&mut events).await?;
        Ok(events)
    }
}

impl ClientEventRow {
    fn into_event(self, message: &EventMessage) -> Result<ClientEvent, StoreError> {
        let Self { kind, bounce_reason, permanent, cause, occurred_at, recipient, provider, code, detail, .. } = self;
        let row = EventRow { kind, bounce_reason, permanent, cause, occurred_at, recipient, provider, code, detail };
        let event = match self.status {
            Some(status) => EventBody::Status(status_event(&status, occurred_at)?),
            None => EventBody::Delivery(row.into_event()?),
        };
        Ok(ClientEvent {
            id: EventId { message_id: self.message_id, fingerprint: self.fingerprint },
            position: self.position,
            event,
            received_at: self.received_at,
            correlation_id: Some(message.correlation_id.clone()).filter(|id| !id.is_empty()),
            idempotency_key: message.idempotency_key.clone(),
            copy_of: message.copy_of,
            tags: message.tags.clone(),
            metadata: Metadata::decode(message.metadata.clone()),
        })
    }
}

/// A status event without its recipients.
fn status_event(status: &str, at: OffsetDateTime) -> Result<StatusEvent, StoreError> {
    let ended = Status::parse(status).and_then(|status| Some((StatusEventKind::from_status(status)?, status)));
    let (kind, status) = ended.ok_or_else(|| unreadable(format_args!("unknown status {status} of an event")))?;
    Ok(StatusEvent { kind, status, at, recipients: Vec::new() })
}
