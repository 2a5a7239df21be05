//! Reads the request of `ResendMessage`, and converts what it returns.

use tonic::Status;

use super::suppressions;
use crate::{
    api::context::read_id,
    message::EmailAddress,
    operator::{ResendRequest, Resent, input},
    proto::v1 as pb,
};

pub(super) fn read_request(request: pb::ResendMessageRequest, may_operate: bool) -> Result<ResendRequest, Status> {
    let pb::ResendMessageRequest { message_id, to, idempotency_key, remove_suppression, dry_run } = request;
    let id = read_id(&message_id)?;
    let to = (!to.is_empty()).then(|| input::address("to", &to)).transpose()?;
    Ok(ResendRequest { id, to, idempotency_key, remove_suppression, dry_run, may_operate })
}

pub(super) fn response(Resent { copy, is_repeat, plan, suppressions, .. }: Resent) -> pb::ResendMessageResponse {
    let texts = |addresses: &[EmailAddress]| addresses.iter().map(|address| address.as_str().to_owned()).collect();
    pb::ResendMessageResponse {
        message_id: copy.map(|id| id.to_string()).unwrap_or_default(),
        deduplicated: is_repeat,
        recipients: texts(&plan.recipients),
        not_reached: texts(&plan.not_reached),
        suppressions: suppressions.into_iter().map(suppressions::entry).collect(),
        first_canceled: plan.cancels_first,
        warnings: plan.warnings,
    }
}
