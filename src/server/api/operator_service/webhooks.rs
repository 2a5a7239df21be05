//! Reads the requests about failed webhooks, and converts their list.

use postrider_config::is_client_name;
use postrider_email::message::ClientId;
use postrider_proto::v1 as pb;
use postrider_store::{EventId, FailedWebhook};
use tonic::Status;

use crate::{api::errors, contract::to_proto};

pub(super) fn read_retry(request: &pb::RetryWebhooksRequest) -> Result<(ClientId, Option<EventId>), Status> {
    let client = read_client(&request.client)?.ok_or_else(|| errors::invalid_field("client", "is missing"))?;
    if request.event_id.is_empty() {
        return Ok((client, None));
    }
    let Some(event) = EventId::parse(&request.event_id) else {
        return Err(errors::invalid_field("event_id", "is not an event ID: \"evt_\" and 48 hexadecimal digits"));
    };
    Ok((client, Some(event)))
}

/// Reads an optional client name. The filters of other calls do not share this function: their error text for an
/// invalid name is different, and released error texts must not change.
pub(super) fn read_client(name: &str) -> Result<Option<ClientId>, Status> {
    match name {
        "" => Ok(None),
        name if is_client_name(name) => Ok(Some(ClientId::new(name))),
        _ => Err(errors::invalid_field("client", "is not 1 to 64 characters of A-Z, a-z, 0-9, \".\", \"_\" and \"-\"")),
    }
}

pub(super) fn failed_webhook(failed: FailedWebhook) -> pb::FailedWebhook {
    pb::FailedWebhook {
        client: failed.client,
        event_id: failed.event_id.to_string(),
        message_id: failed.event_id.message_id.to_string(),
        attempts: failed.attempts,
        last_attempt_at: failed.last_attempt_at.map(to_proto::timestamp),
        last_error: failed.last_error,
        next_attempt_at: failed.next_attempt_at.map(to_proto::timestamp),
    }
}
