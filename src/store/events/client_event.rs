//! A delivery event or status event in the form in which streams and webhooks send it to a client.

use std::fmt;

use time::OffsetDateTime;
use uuid::Uuid;

use super::{EventLog, EventRow};
use crate::{
    email::delivery::{DeliveryEvent, Status, StatusEvent, StatusEventKind},
    store::{Metadata, StoreError, error::unreadable},
};

/// Identifies an event. It is the same in streams and in every attempt of a webhook.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct EventId {
    /// The ID of the event's message.
    pub message_id: Uuid,
    /// Distinguishes the events of a message. For a delivery event, it is a hash of the event. For a status event, it
    /// is the event's sequence number (the column `ordinal`).
    pub(in crate::store) fingerprint: i64,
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

/// An event, with the columns of its message that clients use to identify it.
pub(in crate::store) struct ClientEventRow {
    pub(in crate::store) message_id: Uuid,
    pub(in crate::store) fingerprint: i64,
    pub(in crate::store) position: i64,
    pub(in crate::store) occurred_at: OffsetDateTime,
    pub(in crate::store) received_at: OffsetDateTime,
    pub(in crate::store) kind: String,
    pub(in crate::store) bounce_reason: Option<String>,
    pub(in crate::store) permanent: Option<bool>,
    pub(in crate::store) cause: Option<String>,
    pub(in crate::store) recipient: Option<String>,
    pub(in crate::store) provider: String,
    pub(in crate::store) code: String,
    pub(in crate::store) detail: String,
    /// Set for a status event, whose columns from `kind` to `detail` are empty.
    pub(in crate::store) status: Option<String>,
    pub(in crate::store) correlation_id: Option<String>,
    pub(in crate::store) idempotency_key: Option<String>,
    pub(in crate::store) copy_of: Option<Uuid>,
    pub(in crate::store) tags: Option<Vec<String>>,
    pub(in crate::store) metadata: Option<Vec<u8>>,
    /// How many recipients a status event has; 0 if the row was read for a webhook.
    pub(in crate::store) recipients: i32,
    /// The number of attempts of the webhook; 0 in a stream.
    pub(in crate::store) attempts: i32,
}

impl EventLog {
    /// The events of these rows, in their order. Runs one SQL statement if there are status events among them.
    pub(in crate::store) async fn read_events(
        &self,
        rows: Vec<ClientEventRow>,
    ) -> Result<Vec<ClientEvent>, StoreError> {
        let mut events = rows.into_iter().map(ClientEventRow::into_event).collect::<Result<Vec<_>, _>>()?;
        self.add_recipients(&mut events).await?;
        Ok(events)
    }
}

impl ClientEventRow {
    fn into_event(self) -> Result<ClientEvent, StoreError> {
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
            correlation_id: self.correlation_id.filter(|id| !id.is_empty()),
            idempotency_key: self.idempotency_key,
            copy_of: self.copy_of,
            tags: self.tags.unwrap_or_default(),
            metadata: self.metadata.map(Metadata::decode).unwrap_or_default(),
        })
    }
}

/// A status event without its recipients.
fn status_event(status: &str, at: OffsetDateTime) -> Result<StatusEvent, StoreError> {
    let ended = Status::parse(status).and_then(|status| Some((StatusEventKind::from_status(status)?, status)));
    let (kind, status) = ended.ok_or_else(|| unreadable(format_args!("unknown status {status} of an event")))?;
    Ok(StatusEvent { kind, status, at, recipients: Vec::new() })
}
