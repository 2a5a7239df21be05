//! Reads the status of any client's message through `OperatorService`. `status` and `watch` fall back to this if the
//! API key has an operator scope, but not the scope `read`, which `EmailService` requires.

use postrider_proto::v1::{DeliveryEventKind, GetMessageRequest, GetStatusResponse, RecipientState, RecipientStatus};
use tonic::{Code, Status};

use super::connection::{ConnectionOptions, OperatorClient};

/// Whether a call failed with PERMISSION_DENIED. A key that `EmailService` denies may still be allowed to call
/// `OperatorService`.
pub(super) fn is_permission_denied(status: &Status) -> bool {
    status.code() == Code::PermissionDenied
}

/// Gets the status of a message as an operator. If that is denied too, returns `refusal`, the error of the earlier call
/// to `EmailService`.
pub(super) async fn status(
    service: &ConnectionOptions,
    client: &mut OperatorClient,
    id: &str,
    refusal: &Status,
) -> Result<GetStatusResponse, Status> {
    let request = GetMessageRequest { message_id: id.to_owned(), status_only: true };
    match client.get_message(service.request(request)).await {
        Ok(message) => Ok(message.into_inner().status.unwrap_or_default()),
        Err(status) => Err(if is_permission_denied(&status) { refusal.clone() } else { status }),
    }
}

/// Whether each accepted recipient has a delivery event other than a delay. `WatchStatus` waits for the same condition
/// with `until_reported`.
pub(super) fn is_reported(message: &GetStatusResponse) -> bool {
    let mut accepted = message.recipients.iter().filter(|recipient| recipient.state() == RecipientState::Accepted);
    accepted.all(has_final_event)
}

fn has_final_event(recipient: &RecipientStatus) -> bool {
    recipient.delivery.as_ref().is_some_and(|event| event.kind() != DeliveryEventKind::Delayed)
}
