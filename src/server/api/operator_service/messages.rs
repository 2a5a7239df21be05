//! Parses the filters, selections and page tokens of operator calls about messages, and converts the results to
//! protobuf. A *selection* names the messages that a call acts on, by their IDs or by a filter.

use std::{collections::BTreeMap, time::Duration};

use base64::{Engine as _, engine::general_purpose::URL_SAFE_NO_PAD};
use postrider_email::{
    delivery::{self, EmailResult, EventCause, OutcomeClass},
    filter::{Condition, Scheduled},
    message::{Attachment, Email, Mailbox, Message, MessageId, Priority},
    policy::{Violation, Violations},
};
use postrider_operations::{
    list::{ListRow, ListedRecipient},
    operator::{Selection, SkippedMessage},
};
use postrider_primitives::sha256;
use postrider_proto::{v1 as pb, v1::message_selection};
use postrider_store::{DeliveryFilter, Filter, ListQuery, PageCursor, Phase, SearchText};
use prost::Message as _;
use time::OffsetDateTime;
use tonic::Status;

use crate::{
    api::{
        context::check_count,
        errors::{self, IntoStatus as _},
    },
    contract::{
        from_proto::{has_condition, time, unknown_enum_value},
        to_proto,
    },
};

pub(super) fn skipped(message: SkippedMessage) -> pb::SkippedMessage {
    pb::SkippedMessage {
        message_id: message.id.to_string(),
        status: message.status.map_or(pb::Status::Unspecified, to_proto::status).into(),
        reason: message.reason.to_owned(),
    }
}

pub(super) fn summary(row: ListRow) -> pb::MessageSummary {
    let unsent_recipients = row.unsent_recipients().iter().map(|address| address.as_str().to_owned()).collect();
    let targets = if row.is_by_result { row.targets() } else { BTreeMap::new() };
    let deciding_messages = targets.into_iter().map(|(id, status)| pb::DecidingMessage {
        message_id: id.to_string(),
        status: to_proto::status(status).into(),
    });
    let message = row.summary;
    let is_pending = message.status.is_some_and(delivery::Status::is_queued);
    let delivery = row.delivery.as_ref().map(|event| to_proto::delivery_kind(event.kind));
    let matched = message.matched;
    pb::MessageSummary {
        message_id: message.id.to_string(),
        client: message.client.as_str().to_owned(),
        status: message.status.map_or(pb::Status::Unspecified, to_proto::status).into(),
        accepted_at: Some(to_proto::timestamp(message.accepted_at)),
        next_attempt_at: message.due_at.filter(|_| is_pending).map(to_proto::timestamp),
        finished_at: message.finished_at.map(to_proto::timestamp),
        attempts: message.attempts,
        rounds: message.rounds,
        last_provider: message.last_provider.map(to_proto::name).unwrap_or_default(),
        last_outcome: message.last_outcome.map_or(pb::OutcomeClass::Unspecified, to_proto::class).into(),
        last_code: message.last_code.unwrap_or_default(),
        correlation_id: message.correlation_id,
        document_type: message.document_type.unwrap_or_default(),
        recipients: message.recipients,
        subject: message.subject.unwrap_or_default(),
        delivery: delivery.unwrap_or_default().into(),
        delivery_event: row.delivery.map(to_proto::delivery_event),
        has_copy: message.has_copy,
        unsent_recipients,
        partly_reported: row.is_partly_reported,
        partial_match: matched.is_partial,
        matched_recipient: matched.address.zip(matched.name).map(|(address, name)| pb::Mailbox { address, name }),
        matched_value: matched.value.unwrap_or_default(),
        sender: message.sender,
        idempotency_key: message.request.idempotency_key.unwrap_or_default(),
        tags: message.tags,
        deciding_messages: deciding_messages.collect(),
        ..Default::default()
    }
}

/// A summary with its result and its fates.
pub(super) fn row(row: ListRow, reason: String) -> pb::MessageSummary {
    let troubled = row.recipients.get(row.shown).filter(|shown| !shown.own.reason.is_empty());
    let reply = troubled.map(|ListedRecipient { own, .. }| {
        format!("{} {}", own.code, delivery::text_after_code(&own.code, &own.detail))
    });
    let last_copy = row.tries().and_then(|tries| tries.last.as_ref());
    pb::MessageSummary {
        copy_count: row.tries().map_or(0, |tries| u32::try_from(tries.count).unwrap_or(u32::MAX)),
        last_copy_id: last_copy.map(|copy| copy.id.to_string()).unwrap_or_default(),
        last_copy_fate: last_copy.map_or("", |copy| copy.fate.as_str()).to_owned(),
        result: row.headline().map_or(pb::EmailResult::Unspecified, |it| to_proto::email_result(it.result)).into(),
        deciding_recipient: u32::try_from(row.deciding).unwrap_or(0),
        copy_of: row.copy_of().map(|id| id.to_string()).unwrap_or_default(),
        reason,
        fate: row.fate.map_or("", |fate| fate.as_str()).to_owned(),
        shown_as_sent_again: troubled.map_or(row.summary.has_copy, |shown| shown.is_sent_again),
        shown_recipient: u32::try_from(row.shown).unwrap_or(0),
        shown_reply: reply.unwrap_or_default().trim().to_owned(),
        recipient_fates: row.recipients.iter().map(recipient_fate).collect(),
        ..summary(row)
    }
}

fn recipient_fate(ListedRecipient { result, own, role, is_sent_again, .. }: &ListedRecipient) -> pb::RecipientFate {
    pb::RecipientFate {
        role: (*role).to_owned(),
        fate: own.fate.as_str().to_owned(),
        reason: own.reason.to_owned(),
        provider: own.provider.clone().map(to_proto::name).unwrap_or_default(),
        sent_again: *is_sent_again,
        result: to_proto::email_result(*result).into(),
    }
}

/// Rebuilds the `SendEmailRequest` that would submit the same message again.
pub(super) fn original_request(message: Message) -> pb::SendEmailRequest {
    pb::SendEmailRequest {
        email: Some(email(message.email)),
        priority: to_proto::priority(message.priority).into(),
        unknown_outcome_policy: to_proto::unknown_outcome(message.unknown_outcome).into(),
        ignore_suppression: message.ignores_suppression,
        sensitive: message.sensitive,
        correlation_id: message.correlation_id,
        ..Default::default()
    }
}

fn email(email: Email) -> pb::Email {
    let mailboxes = |list: Vec<Mailbox>| list.into_iter().map(mailbox).collect();
    pb::Email {
        from: Some(mailbox(email.from)),
        to: mailboxes(email.to),
        cc: mailboxes(email.cc),
        bcc: mailboxes(email.bcc),
        reply_to: mailboxes(email.reply_to),
        subject: email.subject,
        text: email.text.unwrap_or_default(),
        html: email.html.unwrap_or_default(),
        attachments: email.attachments.into_iter().map(attachment).collect(),
        headers: email.headers.into_iter().map(|h| pb::Header { name: h.name, value: h.value }).collect(),
        tags: email.tags,
        metadata: email.metadata.into_iter().collect(),
        document_type: email.document_type.unwrap_or_default(),
    }
}

fn mailbox(mailbox: Mailbox) -> pb::Mailbox {
    pb::Mailbox { address: mailbox.address.as_str().to_owned(), name: mailbox.name.unwrap_or_default() }
}

fn attachment(attachment: Attachment) -> pb::Attachment {
    pb::Attachment {
        filename: attachment.filename,
        content_type: attachment.content_type,
        content: attachment.content,
        content_id: attachment.content_id.unwrap_or_default(),
    }
}

/// Refuses a filter without a condition. An empty field is none, so a caller who has no tag at hand would change every
/// message.
pub(super) fn read_selection(selection: Option<pb::MessageSelection>) -> Result<Selection, Status> {
    if let Some(pb::MessageSelection { selection: Some(message_selection::Selection::Filter(filter)) }) = &selection
        && !has_condition(filter)
    {
        let cause = "has no condition, so it would select every message; add one, such as a tag or a status";
        return Err(errors::invalid_field("selection.filter", cause));
    }
    read_any_selection(selection)
}

pub(super) fn read_any_selection(selection: Option<pb::MessageSelection>) -> Result<Selection, Status> {
    match selection.and_then(|selection| selection.selection) {
        None => Err(errors::invalid_field("selection", "names neither ids nor a filter")),
        Some(message_selection::Selection::Ids(ids)) => {
            read_ids("selection.ids.message_ids", &ids.message_ids).map(Selection::Ids)
        }
        Some(message_selection::Selection::Filter(filter)) => {
            Ok(Selection::Filter(read_filter("selection.filter", Some(filter))?.into()))
        }
    }
}

pub(super) fn read_ids(field: &'static str, message_ids: &[String]) -> Result<Vec<MessageId>, Status> {
    check_count(field, message_ids.len())?;
    let (mut ids, mut violations) = (Vec::new(), Violations::default());
    for (index, text) in message_ids.iter().enumerate() {
        match text.parse::<MessageId>() {
            Ok(id) => ids.push(id),
            Err(error) => violations.add(format!("{field}[{index}]"), format!("is {error}")),
        }
    }
    if violations.is_empty() { Ok(ids) } else { Err(violations.into_status()) }
}

/// Reads the filter and the search text of a `ListMessages` request.
#[expect(deprecated, reason = "the API promises these fields")]
pub(super) fn read_query(request: &pb::ListMessagesRequest) -> Result<ListQuery, Status> {
    let mut filter = read_filter("filter", request.filter.clone())?;
    let search = match request.search.as_str() {
        "" => None,
        text => Some(SearchText::read(text).map_err(|cause| errors::invalid_field("search", cause))?),
    };

    let mut violations = Violations::default();
    // `delivery` selects messages by their delivery events, such as bounces. It is a second way to set
    // `filter.delivery`, and 0 means "not set".
    if request.delivery != 0 {
        if filter.delivery.is_some() {
            return Err(errors::invalid_field("delivery", "cannot be used together with filter.delivery"));
        }
        let delivery = read_enum("delivery", request.delivery, read_kind, pb::DeliveryEventKind::as_str_name);
        filter.delivery = violations.take(delivery).flatten();
    }
    if violations.is_empty() { Ok(ListQuery { filter, search }) } else { Err(violations.into_status()) }
}

/// Reads a filter. Its `path` prefixes the field names in violations.
pub(super) fn read_filter(path: &str, filter: Option<pb::MessageFilter>) -> Result<Filter, Status> {
    let filter = filter.unwrap_or_default();
    if !filter.statuses.is_empty() {
        check_count(&format!("{path}.statuses"), filter.statuses.len())?;
    }
    let mut violations = Violations::default();

    let mut statuses = Vec::new();
    for (index, &value) in filter.statuses.iter().enumerate() {
        let status = read_status(value)
            .ok_or_else(|| unknown_value(&format!("{path}.statuses[{index}]"), value, pb::Status::as_str_name));
        statuses.extend(violations.take(status));
    }

    let mut results = Vec::new();
    for (index, &value) in filter.results.iter().enumerate() {
        let result = read_result(value)
            .ok_or_else(|| unknown_value(&format!("{path}.results[{index}]"), value, pb::EmailResult::as_str_name));
        results.extend(violations.take(result));
    }

    let mut text = Filter::default();
    for (condition, value) in [
        (Condition::CLIENT, &filter.client),
        (Condition::PROVIDER, &filter.provider),
        (Condition::FAILED_PROVIDER, &filter.failed_provider),
        (Condition::SENDER, &filter.sender),
        (Condition::RECIPIENT, &filter.recipient),
        (Condition::RECIPIENT_DOMAIN, &filter.recipient_domain),
        (Condition::SUBJECT, &filter.subject),
        (Condition::TAG, &filter.tag),
        (Condition::CORRELATION_ID, &filter.correlation_id),
        (Condition::DOCUMENT_TYPE, &filter.document_type),
    ] {
        if !value.is_empty()
            && let Err(cause) = (condition.read)(&mut text, value, OffsetDateTime::now_utc())
        {
            violations.add(format!("{path}.{}", condition.name), cause);
        }
    }
    let field = |name: &str| format!("{path}.{name}");
    let accepted_after = time(&field("accepted_after"), filter.accepted_after);
    let accepted_before = time(&field("accepted_before"), filter.accepted_before);
    let due_after = time(&field("due_after"), filter.due_after);
    let due_before = time(&field("due_before"), filter.due_before);
    let priority = read_enum(&field("priority"), filter.priority, read_priority, pb::Priority::as_str_name);
    let outcome = read_enum(&field("last_outcome"), filter.last_outcome, read_class, pb::OutcomeClass::as_str_name);
    let delivery = read_enum(&field("delivery"), filter.delivery, read_delivery, pb::DeliveryFilter::as_str_name);
    let cause = read_enum(&field("cause"), filter.cause, read_cause, pb::EventCause::as_str_name);
    let scheduled = read_enum(&field("scheduled"), filter.scheduled, read_scheduled, pb::ScheduledFilter::as_str_name);
    let late = filter.late.map(Duration::try_from).transpose().map_err(|_| Violation::new(field("late"), "is below 0"));

    let filter = Filter {
        statuses,
        results,
        is_held: filter.held,
        is_copy: filter.copies,
        is_by_backup: filter.by_backup,
        late_after: violations.take(late).flatten(),
        includes_due: filter.includes_due && filter.accepted_after.is_some(),
        last_outcome: violations.take(outcome).flatten(),
        delivery: violations.take(delivery).flatten(),
        cause: violations.take(cause).flatten(),
        scheduled: violations.take(scheduled).flatten(),
        accepted_after: violations.take(accepted_after).flatten(),
        accepted_before: violations.take(accepted_before).flatten(),
        due_after: violations.take(due_after).flatten(),
        due_before: violations.take(due_before).flatten(),
        priority: violations.take(priority).flatten(),
        ..text
    };
    if violations.is_empty() { Ok(filter) } else { Err(violations.into_status()) }
}

/// Reads an optional enum field, where 0 means "not set". An unknown value is a violation.
fn read_enum<T, P: TryFrom<i32>>(
    field: &str,
    value: i32,
    read: fn(i32) -> Option<T>,
    name: fn(&P) -> &'static str,
) -> Result<Option<T>, Violation> {
    if value == 0 {
        return Ok(None);
    }
    read(value).map(Some).ok_or_else(|| unknown_value(field, value, name))
}

/// The violation for an unknown value of the protobuf enum `P`. It lists the known ones.
fn unknown_value<P: TryFrom<i32>>(field: &str, value: i32, name: fn(&P) -> &'static str) -> Violation {
    let known = (1..).map_while(|number| P::try_from(number).ok());
    let names: Vec<&str> = known.map(|known| name(&known)).collect();
    let mut violation = unknown_enum_value(field, value);
    violation.description += &format!("; this server knows {}", names.join(", "));
    violation
}

fn read_status(value: i32) -> Option<delivery::Status> {
    delivery::Status::ALL.into_iter().find(|&status| to_proto::status(status) as i32 == value)
}

fn read_result(value: i32) -> Option<EmailResult> {
    EmailResult::ALL.into_iter().find(|&result| to_proto::email_result(result) as i32 == value)
}

fn read_priority(value: i32) -> Option<Priority> {
    Priority::ALL.into_iter().find(|&priority| to_proto::priority(priority) as i32 == value)
}

fn read_class(value: i32) -> Option<OutcomeClass> {
    OutcomeClass::ALL.into_iter().find(|&class| to_proto::class(class) as i32 == value)
}

fn read_delivery(value: i32) -> Option<DeliveryFilter> {
    DeliveryFilter::ALL.into_iter().find(|&filter| to_proto::delivery_filter(filter) as i32 == value)
}

fn read_scheduled(value: i32) -> Option<Scheduled> {
    match pb::ScheduledFilter::try_from(value).ok()? {
        pb::ScheduledFilter::Unspecified => None,
        pb::ScheduledFilter::Included => Some(Scheduled::Included),
        pb::ScheduledFilter::Excluded => Some(Scheduled::Excluded),
        pb::ScheduledFilter::Only => Some(Scheduled::Only),
    }
}

/// Reads a `DeliveryEventKind`.
fn read_kind(value: i32) -> Option<DeliveryFilter> {
    DeliveryFilter::ALL
        .into_iter()
        .find(|filter| filter.kind().is_some_and(|kind| to_proto::delivery_kind(kind) as i32 == value))
}

fn read_cause(value: i32) -> Option<EventCause> {
    EventCause::ALL.into_iter().find(|&cause| to_proto::event_cause(cause) as i32 == value)
}

/// The first byte of a page token encodes the [`Phase`] in which the list continues. A search first lists its exact
/// matches, and then the remaining ones. A list without a search has only the second phase.
const PHASE_REMAINING: u8 = 1;
const PHASE_EXACT: u8 = 2;

/// The length of the hash that binds a page token to its query.
const QUERY_HASH_BYTES: usize = 8;

/// Builds the token for the next page. It is valid only with the same `filter`, `search` and `delivery`.
pub(super) fn write_page_token(list: &pb::ListMessagesRequest, cursor: PageCursor) -> String {
    let (phase, ids) = cursor.into_parts();
    let first = if phase == Phase::Exact { PHASE_EXACT } else { PHASE_REMAINING };
    URL_SAFE_NO_PAD.encode([&[first][..], &ids[..], &query_hash(list)].concat())
}

/// Reads a page token; `None` stands for the beginning of the list.
pub(super) fn read_page_token(list: &pb::ListMessagesRequest, token: &str) -> Result<Option<PageCursor>, Status> {
    if token.is_empty() {
        return Ok(None);
    }
    let bytes = URL_SAFE_NO_PAD.decode(token).map_err(|_| unknown_token())?;
    let (phase, rest) = match bytes.split_first() {
        Some((&PHASE_REMAINING, rest)) => (Phase::Remaining, rest),
        Some((&PHASE_EXACT, rest)) => (Phase::Exact, rest),
        _ => return Err(unknown_token()),
    };
    let (ids, &hash) = rest.split_last_chunk::<QUERY_HASH_BYTES>().ok_or_else(unknown_token)?;
    let cursor = PageCursor::from_parts(phase, ids).ok_or_else(unknown_token)?;
    if hash != query_hash(list) {
        return Err(errors::invalid_field("page_token", "belongs to a list with another filter"));
    }
    Ok(Some(cursor))
}

pub(super) fn unknown_token() -> Status {
    errors::invalid_field("page_token", "is not a token from an earlier answer")
}

/// Hashes the query that a page token is bound to. A missing filter equals an empty one.
#[expect(deprecated, reason = "the API promises these fields")]
fn query_hash(list: &pb::ListMessagesRequest) -> [u8; QUERY_HASH_BYTES] {
    let mut input = list.filter.as_ref().map(|filter| filter.encode_to_vec()).unwrap_or_default();
    let search = pb::ListMessagesRequest { search: list.search.clone(), delivery: list.delivery, ..Default::default() };
    // Append a hash of `search` and `delivery`, not their encoded bytes: the filter uses the same field numbers, so two
    // different queries could give the same bytes.
    if search.encoded_len() > 0 {
        input.extend_from_slice(&sha256::hash(search.encode_to_vec()));
    }
    let hash = sha256::hash(input);
    std::array::from_fn(|index| hash[index])
}

#[cfg(test)]
mod tests {
    use super::*;

    fn list(client: &str, search: &str) -> pb::ListMessagesRequest {
        let filter = Some(pb::MessageFilter { client: client.into(), ..Default::default() });
        pb::ListMessagesRequest { filter, search: search.into(), ..Default::default() }
    }

    #[test]
    fn a_token_is_valid_only_for_the_same_list() {
        for phase in [Phase::Exact, Phase::Remaining] {
            let cursor = PageCursor::from_parts(phase, &[7; 16]).unwrap();
            let token = write_page_token(&list("shop", "a"), cursor);
            assert_eq!(read_page_token(&list("shop", "a"), &token).unwrap(), Some(cursor));
            for other in [list("other", "a"), list("shop", "b"), list("shop", ""), Default::default()] {
                assert!(read_page_token(&other, &token).is_err());
            }
            assert_eq!(
                read_page_token(&Default::default(), &write_page_token(&list("", ""), cursor)).unwrap(),
                Some(cursor)
            );
        }
        assert_eq!(read_page_token(&list("shop", ""), "").unwrap(), None);
    }

    #[test]
    fn invalid_tokens_are_refused() {
        let all = list("", "");
        let token = write_page_token(&all, PageCursor::from_parts(Phase::Remaining, &[7; 16]).unwrap());
        let cut_off = &token[..token.len() - 2];
        let of_another_form = URL_SAFE_NO_PAD.encode([&[3][..], &[7; 16], &query_hash(&all)].concat());
        for wrong in ["x", "not base64!", cut_off, &format!("{token}AA"), &of_another_form] {
            assert!(read_page_token(&all, wrong).is_err(), "{wrong}");
        }
    }
}
