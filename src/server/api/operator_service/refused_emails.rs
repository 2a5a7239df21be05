//! Reads the requests for refused emails, and converts their list.

use postrider_proto::v1 as pb;
use postrider_store::{ListQuery, RefusedEmail};
use tonic::Status;
use uuid::Uuid;

use super::messages;
use crate::{api::errors, contract::to_proto};

/// Returns the query, and the position at which the list continues.
pub(super) fn read_request(request: pb::ListRefusedEmailsRequest) -> Result<(ListQuery, Option<Uuid>), Status> {
    let list = pb::ListMessagesRequest { filter: request.filter, search: request.search, ..Default::default() };
    let query = messages::read_query(&list)?;
    if !query.filter.applies_to_refusals() {
        let cause = "can select refused emails only by client, sender, recipient, subject, correlation ID and time";
        return Err(errors::invalid_field("filter", cause));
    }
    let below = match request.page_token.as_str() {
        "" => None,
        token => Some(token.parse::<Uuid>().map_err(|_| messages::unknown_token())?),
    };
    Ok((query, below))
}

pub(super) fn refused_email(email: RefusedEmail) -> pb::RefusedEmail {
    pb::RefusedEmail {
        refused_at: Some(to_proto::timestamp(email.refused_at)),
        client: email.client,
        protocol: email.protocol,
        reason: email.reason,
        detail: email.detail,
        temporary: email.is_temporary,
        sender: email.sender,
        recipients: email.recipients,
        subject: email.subject,
        message_id_header: email.message_id_header,
        idempotency_key: email.idempotency_key,
        correlation_id: email.correlation_id,
        accepted_as: email.accepted_as.map(|id| id.to_string()).unwrap_or_default(),
    }
}
