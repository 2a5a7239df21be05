//! Reads the filters, selections and page tokens of calls about messages, and converts what they return.

use base64::{Engine as _, engine::general_purpose::URL_SAFE_NO_PAD};
use prost::Message as _;
use sha2::{Digest as _, Sha256};
use tonic::Status;

use crate::{
    api::{context::check_count, errors},
    contract::{
        from_proto::{no_value, time},
        to_proto,
    },
    delivery::{self, OutcomeClass},
    message::{Attachment, Email, Mailbox, Message, MessageId},
    operator::{FilterText, NotRetryable, Selection},
    policy::Violations,
    proto::v1::{self as pb, message_selection},
    store::{Filter, PageCursor, Summary},
};

pub(super) fn skipped(message: NotRetryable) -> pb::SkippedMessage {
    pb::SkippedMessage {
        message_id: message.id.to_string(),
        status: message.status.map_or(pb::Status::Unspecified, to_proto::status).into(),
        reason: message.reason.to_owned(),
    }
}

pub(super) fn summary(message: Summary) -> pb::MessageSummary {
    let is_pending = message.status.is_some_and(delivery::Status::is_queued);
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
    }
}

/// A request that would have the same message accepted again.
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

pub(super) fn read_selection(selection: Option<pb::MessageSelection>) -> Result<Selection, Status> {
    match selection.and_then(|selection| selection.selection) {
        None => Err(errors::invalid_field("selection", "names neither ids nor a filter")),
        Some(message_selection::Selection::Ids(ids)) => read_ids(&ids.message_ids).map(Selection::Ids),
        Some(message_selection::Selection::Filter(filter)) => {
            Ok(Selection::Filter(read_filter("selection.filter", Some(filter))?.into()))
        }
    }
}

fn read_ids(message_ids: &[String]) -> Result<Vec<MessageId>, Status> {
    check_count("selection.ids.message_ids", message_ids.len())?;
    let (mut ids, mut violations) = (Vec::new(), Violations::default());
    for (nth, text) in message_ids.iter().enumerate() {
        match text.parse::<MessageId>() {
            Ok(id) => ids.push(id),
            Err(error) => violations.add(format!("selection.ids.message_ids[{nth}]"), format!("is {error}")),
        }
    }
    if violations.is_empty() { Ok(ids) } else { Err(violations.into()) }
}

/// Reads a filter. Violations are named as fields of `at`.
pub(super) fn read_filter(at: &str, filter: Option<pb::MessageFilter>) -> Result<Filter, Status> {
    let filter = filter.unwrap_or_default();
    if !filter.statuses.is_empty() {
        check_count(&format!("{at}.statuses"), filter.statuses.len())?;
    }
    let field = |name: &str| format!("{at}.{name}");
    let mut violations = Violations::default();
    let statuses = filter.statuses.iter().enumerate().filter_map(|(nth, &value)| {
        violations.take(read_status(value).ok_or_else(|| no_value(&format!("{at}.statuses[{nth}]"), value)))
    });
    let statuses = statuses.collect();
    let pb::MessageFilter { client, provider, recipient, tag, correlation_id, document_type, .. } = filter;
    let text = FilterText { client, provider, recipient, tag, correlation_id, document_type }.read(at, &mut violations);
    let accepted_after = time(&field("accepted_after"), filter.accepted_after);
    let accepted_before = time(&field("accepted_before"), filter.accepted_before);
    let last_outcome = match filter.last_outcome {
        0 => None,
        value => violations.take(read_class(value).ok_or_else(|| no_value(&field("last_outcome"), value))),
    };
    let read = Filter {
        statuses,
        accepted_after: violations.take(accepted_after).flatten(),
        accepted_before: violations.take(accepted_before).flatten(),
        last_outcome,
        ..text
    };
    if violations.is_empty() { Ok(read) } else { Err(violations.into()) }
}

fn read_status(value: i32) -> Option<delivery::Status> {
    delivery::Status::ALL.into_iter().find(|&each| to_proto::status(each) as i32 == value)
}

fn read_class(value: i32) -> Option<OutcomeClass> {
    OutcomeClass::ALL.into_iter().find(|&each| to_proto::class(each) as i32 == value)
}

/// The version of the format of page tokens, which is their first byte.
const VERSION: u8 = 1;

/// How many bytes of the filter's hash a page token has.
const BINDING: usize = 8;

/// The page token for the rest of a list. It is valid for the same filter only.
pub(super) fn write_token(filter: Option<&pb::MessageFilter>, cursor: PageCursor) -> String {
    let bytes = [&[VERSION][..], &cursor.into_bytes(), &binding(filter)].concat();
    URL_SAFE_NO_PAD.encode(bytes)
}

/// Reads a page token; `None` stands for the beginning of the list.
pub(super) fn read_token(filter: Option<&pb::MessageFilter>, token: &str) -> Result<Option<PageCursor>, Status> {
    if token.is_empty() {
        return Ok(None);
    }
    let unknown = || errors::invalid_field("page_token", "is not a token from an earlier answer");
    let bytes = URL_SAFE_NO_PAD.decode(token).map_err(|_| unknown())?;
    let parts = bytes.strip_prefix(&[VERSION]).and_then(<[u8]>::split_first_chunk::<16>);
    let (&cursor, bound_to) = parts.filter(|(_, bound_to)| bound_to.len() == BINDING).ok_or_else(unknown)?;
    if bound_to != binding(filter) {
        return Err(errors::invalid_field("page_token", "belongs to a list with another filter"));
    }
    Ok(Some(PageCursor::from_bytes(cursor)))
}

/// A missing filter and an empty one are the same.
fn binding(filter: Option<&pb::MessageFilter>) -> [u8; BINDING] {
    let bytes = filter.map(|filter| filter.encode_to_vec()).unwrap_or_default();
    let hash: [u8; 32] = Sha256::digest(bytes).into();
    std::array::from_fn(|nth| hash[nth])
}

#[cfg(test)]
mod tests {
    use super::*;

    fn filter(client: &str) -> pb::MessageFilter {
        pb::MessageFilter { client: client.into(), ..Default::default() }
    }

    #[test]
    fn a_token_is_valid_only_for_the_same_filter() {
        let cursor = PageCursor::from_bytes([7; 16]);
        let (shop, other, none) = (filter("shop"), filter("other"), pb::MessageFilter::default());
        let token = write_token(Some(&shop), cursor);
        assert_eq!(read_token(Some(&shop), &token).unwrap(), Some(cursor));
        assert!(read_token(Some(&other), &token).is_err() && read_token(None, &token).is_err());
        assert_eq!(read_token(None, &write_token(Some(&none), cursor)).unwrap(), Some(cursor));
        assert_eq!(read_token(Some(&shop), "").unwrap(), None);
    }

    #[test]
    fn invalid_tokens_are_refused() {
        let token = write_token(None, PageCursor::from_bytes([7; 16]));
        let cut_off = &token[..token.len() - 2];
        let of_another_form = URL_SAFE_NO_PAD.encode([&[2][..], &[7; 24]].concat());
        for wrong in ["x", "not base64!", cut_off, &format!("{token}AA"), &of_another_form] {
            assert!(read_token(None, wrong).is_err(), "{wrong}");
        }
    }
}
