//! Holds refusals in memory until they are written, so that refusing an email never waits for the database.

use std::collections::HashMap;

use postrider_email::message::{ClientId, MessageId};
use postrider_primitives::rfc3339;
use serde_json::{Value, json};
use time::OffsetDateTime;

use super::summary::{EmailSummary, normalized};
use crate::SearchText;

/// The memory for the refusals of one client and reason. It holds the largest batch of ordinary emails. It also limits
/// how much a client in a loop can make one write store.
const MAX_GROUP_BYTES: usize = 1 << 20;

/// The memory for all refusals. One client cannot use it up, because there are fewer reasons than it has room for.
const MAX_TOTAL_BYTES: usize = 16 * MAX_GROUP_BYTES;

/// A refusal to store.
pub struct NewRefusal {
    pub client: ClientId,
    pub protocol: &'static str,
    pub reason: &'static str,
    /// The text that the client was told, within the limit of [`EmailSummary::text`].
    pub detail: String,
    /// Whether the same request could succeed later.
    pub is_temporary: bool,
    pub email: EmailSummary,
}

/// Refusals, grouped by client and reason.
#[derive(Default)]
pub(super) struct Queue {
    pub(super) groups: HashMap<(ClientId, &'static str), Group>,
    size_bytes: usize,
    /// How many refusals found no room.
    pub(super) dropped: u64,
}

#[derive(Default)]
pub(super) struct Group {
    refusals: Vec<(MessageId, OffsetDateTime, NewRefusal)>,
    size_bytes: usize,
}

impl Queue {
    pub(super) fn add(&mut self, refusal: NewRefusal, now: OffsetDateTime) {
        if self.size_bytes >= MAX_TOTAL_BYTES {
            self.dropped += 1;
            return;
        }
        let group = self.groups.entry((refusal.client.clone(), refusal.reason)).or_default();
        if group.size_bytes >= MAX_GROUP_BYTES {
            self.dropped += 1;
            return;
        }
        let size_bytes = size_of::<NewRefusal>() + refusal.detail.len() + refusal.email.size_bytes();
        self.size_bytes += size_bytes;
        group.size_bytes += size_bytes;
        group.refusals.push((MessageId::new_at(now), now, refusal));
    }
}

impl Group {
    pub(super) fn refusals_mut(&mut self) -> impl Iterator<Item = &mut NewRefusal> {
        self.refusals.iter_mut().map(|(_, _, refusal)| refusal)
    }

    /// Returns the rows for `insert.sql`.
    pub(super) fn rows(&self) -> String {
        let rows = self.refusals.iter().map(|(id, refused_at, refusal)| row(*id, *refused_at, refusal));
        rows.collect::<Value>().to_string()
    }
}

fn row(id: MessageId, refused_at: OffsetDateTime, refusal: &NewRefusal) -> Value {
    let email = &refusal.email;
    let sender = normalized(&email.sender);
    let recipients: Vec<String> = email.recipients.iter().map(|address| normalized(address)).collect();
    let subject = email.visible_subject();
    let texts = [&sender, &subject, &email.message_id_header, &email.idempotency_key, &email.correlation_id];
    json!({
        "id": id.to_string(),
        "refused_at": rfc3339::exact(refused_at).ok(),
        "client": refusal.client.as_str(),
        "protocol": refusal.protocol,
        "reason": refusal.reason,
        "detail": refusal.detail,
        "is_temporary": refusal.is_temporary,
        "sender": sender,
        "recipients": recipients,
        "other_addresses": email.other_addresses,
        "subject": subject,
        "message_id_header": email.message_id_header,
        "idempotency_key": email.idempotency_key,
        "correlation_id": email.correlation_id,
        "search_text": SearchText::fold_for_storage(&recipients, &texts),
    })
}
