//! Reads the status of any client's message through `OperatorService`. `status` and `watch` fall back to this if the
//! key has an operator scope but not `read`.

use tonic::{Code, Status};

use super::{
    CommandError,
    connection::{ConnectionOptions, OperatorClient},
};
use crate::proto::v1::{DeliveryEventKind, GetMessageRequest, GetStatusResponse, RecipientState, RecipientStatus};

/// Whether `EmailService` denied permission, so that a call to `OperatorService` is worth trying.
pub(super) fn is_worth_trying(refusal: &Status) -> bool {
    refusal.code() == Code::PermissionDenied
}

/// Gets the status of a message as an operator. If that is denied too, returns `refusal`, the error of the first call.
pub(super) async fn status(
    service: &ConnectionOptions,
    client: &mut OperatorClient,
    id: &str,
    refusal: &Status,
) -> Result<GetStatusResponse, CommandError> {
    let request = GetMessageRequest { message_id: id.to_owned(), status_only: true };
    match client.get_message(service.request(request)).await {
        Ok(message) => Ok(message.into_inner().status.unwrap_or_default()),
        Err(status) => Err(CommandError::from_status(if is_worth_trying(&status) { refusal } else { &status })),
    }
}

/// Whether each accepted recipient has a delivery event other than a delay, as `WatchStatus` waits for.
pub(super) fn is_reported(message: &GetStatusResponse) -> bool {
    let has_report = |recipient: &RecipientStatus| {
        recipient.delivery.as_ref().is_some_and(|it| it.kind() != DeliveryEventKind::Delayed)
    };
    message.recipients.iter().filter(|recipient| recipient.state() == RecipientState::Accepted).all(has_report)
}
