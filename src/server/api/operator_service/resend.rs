//! Parses the requests of `ResendMessage` and `ResendMessages`, and converts the results to protobuf. In both requests,
//! the field `not_through` names a provider that must not send the copy.

use std::collections::BTreeSet;

use postrider_email::{
    delivery::ProviderName,
    message::{EmailAddress, MessageId},
};
use postrider_operations::operator::{
    BulkResendPage, BulkResendRequest, InPlaceOf, ResendRequest, ResendResult, ResentRecipient, SkippedRecipient, input,
};
use postrider_proto::v1 as pb;
use tonic::Status;

use super::{messages, suppressions};
use crate::{
    api::{
        context::read_id,
        errors::{self, OrStatus as _},
    },
    contract::to_proto,
};

/// `may_operate` says whether the caller has the scope (permission) `operate`. Without it, the caller may neither
/// resend to another address nor remove a suppression.
pub(super) fn read_request(request: pb::ResendMessageRequest, may_operate: bool) -> Result<ResendRequest, Status> {
    let pb::ResendMessageRequest {
        message_id,
        to,
        idempotency_key,
        remove_suppression,
        dry_run,
        not_through,
        in_place_of,
        extra,
    } = request;
    let id = read_id(&message_id)?;
    let to = optional_address("to", &to)?;
    let in_place_of = match optional_address("in_place_of", &in_place_of)? {
        Some(_) if extra => return Err(errors::invalid_field("extra", "cannot be combined with in_place_of")),
        Some(address) => InPlaceOf::Recipient(address),
        None if extra => InPlaceOf::Nobody,
        None => InPlaceOf::Unstated,
    };
    let not_through = read_provider(&not_through);
    Ok(ResendRequest { id, to, in_place_of, not_through, idempotency_key, remove_suppression, dry_run, may_operate })
}

pub(super) fn read_bulk_request(request: &pb::ResendMessagesRequest) -> Result<BulkResendRequest, Status> {
    if !request.filter.as_ref().is_some_and(crate::contract::from_proto::has_condition) {
        return Err(errors::invalid_field("filter", "has no condition"));
    }
    let list = list_request(request);
    Ok(BulkResendRequest {
        filter: messages::read_query(&list)?.filter,
        not_through: read_provider(&request.not_through),
        dry_run: request.dry_run,
        from: messages::read_page_token(&list, &request.page_token)?,
        limit: (request.max_count > 0).then_some(request.max_count),
        previewed: read_previewed(&request.message_ids)?,
        omits_resent: request.omit_resent_recipients,
        omits_skipped: request.omit_skipped_recipients,
    })
}

fn read_previewed(ids: &[String]) -> Result<Option<BTreeSet<MessageId>>, Status> {
    if ids.is_empty() {
        return Ok(None);
    }
    Ok(Some(BTreeSet::from_iter(messages::read_ids("message_ids", ids)?)))
}

pub(super) fn bulk_response(request: &pb::ResendMessagesRequest, page: BulkResendPage) -> pb::ResendMessagesResponse {
    let BulkResendPage { counts, ids, subjects, resent, skipped, warnings, next } = page;
    pb::ResendMessagesResponse {
        count: counts.sent,
        already_sent: counts.already_sent,
        delivered: counts.delivered,
        expired: counts.expired,
        sensitive: counts.sensitive,
        other_skipped: counts.other,
        message_ids: ids.iter().map(MessageId::to_string).collect(),
        subjects,
        resent_recipients: resent.into_iter().map(resent_recipient).collect(),
        skipped_recipients: skipped.into_iter().map(skipped_recipient).collect(),
        warnings,
        next_page_token: next.map(|next| messages::write_page_token(&list_request(request), next)).unwrap_or_default(),
    }
}

fn resent_recipient(
    ResentRecipient { id, address, subject, not_through, later_email }: ResentRecipient,
) -> pb::ResentRecipient {
    pb::ResentRecipient {
        subject,
        message_id: id.to_string(),
        address: address.as_str().to_owned(),
        not_through: not_through.unwrap_or_default(),
        later_message_id: later_email.map(|id| id.to_string()).unwrap_or_default(),
    }
}

fn skipped_recipient(
    SkippedRecipient { id, address, reason, step, later_email }: SkippedRecipient,
) -> pb::SkippedRecipient {
    pb::SkippedRecipient {
        message_id: id.to_string(),
        address: address.as_str().to_owned(),
        reason,
        step: to_proto::resend_step(step).into(),
        not_through: String::new(),
        later_message_id: later_email.map(|id| id.to_string()).unwrap_or_default(),
    }
}

/// Builds the `ListMessages` request with the same filter. `ResendMessages` uses the page tokens of that call, which
/// are valid only with the same filter.
fn list_request(request: &pb::ResendMessagesRequest) -> pb::ListMessagesRequest {
    pb::ListMessagesRequest { filter: request.filter.clone(), ..Default::default() }
}

fn optional_address(field: &'static str, text: &str) -> Result<Option<EmailAddress>, Status> {
    if text.is_empty() { Ok(None) } else { input::address(field, text).map(Some).or_status() }
}

fn read_provider(name: &str) -> Option<ProviderName> {
    (!name.is_empty()).then(|| ProviderName::new(name))
}

pub(super) fn response(
    ResendResult { copy, is_duplicate, plan, suppressions, .. }: ResendResult,
) -> pb::ResendMessageResponse {
    pb::ResendMessageResponse {
        message_id: copy.map(|id| id.to_string()).unwrap_or_default(),
        deduplicated: is_duplicate,
        recipients: address_strings(&plan.recipients),
        counts_for: address_strings(&plan.counts_for),
        not_reached: address_strings(&plan.not_reached),
        suppressions: suppressions.into_iter().map(suppressions::entry).collect(),
        first_canceled: plan.cancels_first,
        warnings: plan.warnings,
    }
}

fn address_strings(addresses: &[EmailAddress]) -> Vec<String> {
    addresses.iter().map(|address| address.as_str().to_owned()).collect()
}
