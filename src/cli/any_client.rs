//! Reads the status of any client's message, for `status` and `watch` with a key that has an operator's scope and lacks
//! `read`.

use tonic::{Code, Status};

use super::{
    CommandError,
    connection::{ConnectionOptions, OperatorClient},
};
use crate::proto::v1::{DeliveryEventKind, GetMessageRequest, GetStatusResponse, RecipientState, RecipientStatus};

/// Whether a call of `EmailService` was refused in a way that a call as an operator may not be.
pub(super) fn may_help(refusal: &Status) -> bool {
    refusal.code() == Code::PermissionDenied
}

/// The status of a message. If the caller is no operator either, the error is the `refusal` of its first call.
pub(super) async fn status(
    service: &ConnectionOptions,
    client: &mut OperatorClient,
    id: &str,
    refusal: &Status,
) -> Result<GetStatusResponse, CommandError> {
    let request = GetMessageRequest { message_id: id.to_owned(), status_only: true };
    match client.get_message(service.request(request)).await {
        Ok(message) => Ok(message.into_inner().status.unwrap_or_default()),
        Err(status) => Err(CommandError::from_status(if may_help(&status) { refusal } else { &status })),
    }
}

/// Whether each accepted recipient has a delivery event other than a delay, as `WatchStatus` waits for.
pub(super) fn is_reported(message: &GetStatusResponse) -> bool {
    let has_report = |recipient: &RecipientStatus| {
        recipient.delivery.as_ref().is_some_and(|it| it.kind() != DeliveryEventKind::Delayed)
    };
    message.recipients.iter().filter(|recipient| recipient.state() == RecipientState::Accepted).all(has_report)
}
