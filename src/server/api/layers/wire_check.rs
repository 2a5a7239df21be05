//! Calculates from the protobuf wire format how much memory a request will take, before it is decoded.
//!
//! A *list* is a repeated field. An empty entry of a list takes two bytes on the wire and up to a thousand bytes once
//! decoded, so the encoded size of a request says little. Entries are therefore counted against the limits of the API
//! and of the client's policy. A list that is slightly too long passes: validation reports it later with all other
//! violations, and in a batch only that email fails. If the excess entries would take more than `MAX_EXCESS_BYTES`, the
//! whole call fails.

use std::{collections::HashMap, mem::size_of, sync::Arc};

use postrider_email::policy::ListLimits;
use postrider_proto::v1 as pb;
use prost::encoding::{DecodeContext, WireType, decode_key, decode_varint, skip_field};
use prost_types::{
    DescriptorProto, FileDescriptorSet,
    field_descriptor_proto::{Label, Type},
};
use tonic::Status;

use crate::api::{context::MAX_ENTRIES, errors};

/// The most memory that entries beyond their limits may take in one request.
const MAX_EXCESS_BYTES: usize = 1024 * 1024;

/// A group of lists whose entries count toward one limit. For example, `to`, `cc` and `bcc` are all `Recipients`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Entries {
    Requests,
    MessageIds,
    Statuses,
    Addresses,
    Conditions,
    Recipients,
    ReplyTo,
    Attachments,
    Headers,
    Tags,
    Metadata,
}

/// The number of entries in each group of [`Entries`].
type Counts = [usize; 11];

/// A repeated field of a request.
#[derive(Debug)]
struct List {
    name: &'static str,
    entries: Entries,
    /// The decoded size of one entry, without its strings.
    entry_bytes: usize,
}

const fn list<T>(name: &'static str, entries: Entries) -> List {
    // A growing vector allocates up to twice its length.
    List { name, entries, entry_bytes: 2 * size_of::<T>() }
}

/// Every repeated field of every request.
const LISTS: [List; 17] = [
    list::<pb::SendEmailRequest>("postrider.v1.SendEmailBatchRequest.requests", Entries::Requests),
    list::<String>("postrider.v1.BatchGetStatusRequest.message_ids", Entries::MessageIds),
    list::<String>("postrider.v1.MessageIds.message_ids", Entries::MessageIds),
    list::<String>("postrider.v1.ResendMessagesRequest.message_ids", Entries::MessageIds),
    list::<i32>("postrider.v1.MessageFilter.statuses", Entries::Statuses),
    list::<i32>("postrider.v1.MessageFilter.results", Entries::Statuses),
    list::<String>("postrider.v1.RemoveSuppressionsRequest.addresses", Entries::Addresses),
    list::<String>("postrider.v1.ImportSuppressionsRequest.conditions", Entries::Conditions),
    list::<String>("postrider.v1.GetReportRequest.group_by", Entries::Conditions),
    list::<pb::Mailbox>("postrider.v1.Email.to", Entries::Recipients),
    list::<pb::Mailbox>("postrider.v1.Email.cc", Entries::Recipients),
    list::<pb::Mailbox>("postrider.v1.Email.bcc", Entries::Recipients),
    list::<pb::Mailbox>("postrider.v1.Email.reply_to", Entries::ReplyTo),
    list::<pb::Attachment>("postrider.v1.Email.attachments", Entries::Attachments),
    list::<pb::Header>("postrider.v1.Email.headers", Entries::Headers),
    list::<String>("postrider.v1.Email.tags", Entries::Tags),
    list::<(String, String)>("postrider.v1.Email.metadata", Entries::Metadata),
];

impl Entries {
    fn limit(self, email: &ListLimits) -> usize {
        match self {
            Self::Requests | Self::MessageIds | Self::Statuses | Self::Addresses | Self::Conditions => MAX_ENTRIES,
            Self::Recipients => email.recipients,
            Self::ReplyTo => email.reply_to,
            Self::Attachments => email.attachments,
            Self::Headers => email.headers,
            Self::Tags => email.tags,
            Self::Metadata => email.metadata,
        }
    }
}

/// The request schema of each gRPC method, by the method's path. It is `None` if the request has no lists.
#[derive(Debug)]
pub(in crate::api) struct RequestSchemas(HashMap<String, Option<Arc<MessageSchema>>>);

/// The fields of a protobuf message type that are lists or contain lists, by field number. Other fields are left out.
#[derive(Debug, Default)]
pub(in crate::api) struct MessageSchema(HashMap<u32, Field>);

#[derive(Debug)]
struct Field {
    name: String,
    list: Option<&'static List>,
    /// Whether the entries are numbers, which protobuf can pack into a single field on the wire.
    is_packable: bool,
    message: Option<Arc<MessageSchema>>,
}

impl RequestSchemas {
    pub(in crate::api) fn new(files: &FileDescriptorSet) -> Self {
        let mut types = HashMap::new();
        for file in &files.file {
            add_types(&format!(".{}", file.package()), &file.message_type, &mut types);
        }
        let mut requests = HashMap::new();
        for file in &files.file {
            for service in &file.service {
                for method in &service.method {
                    let path = format!("/{}.{}/{}", file.package(), service.name(), method.name());
                    requests.insert(path, MessageSchema::read(method.input_type(), &types, &mut Vec::new()));
                }
            }
        }
        Self(requests)
    }

    /// Returns the request schema of a method; `None` if the request has no lists.
    pub(in crate::api) fn for_call(&self, path: &str) -> Option<Arc<MessageSchema>> {
        self.0.get(path).cloned().flatten()
    }
}

fn add_types<'a>(scope: &str, messages: &'a [DescriptorProto], types: &mut HashMap<String, &'a DescriptorProto>) {
    for message in messages {
        let name = format!("{scope}.{}", message.name());
        add_types(&name, &message.nested_type, types);
        types.insert(name, message);
    }
}

impl MessageSchema {
    fn read(name: &str, types: &HashMap<String, &DescriptorProto>, ancestors: &mut Vec<String>) -> Option<Arc<Self>> {
        assert!(
            !ancestors.iter().any(|outer| outer == name),
            "no request holds messages of its own kind, as {name} does"
        );
        ancestors.push(name.to_owned());
        let mut fields = HashMap::new();
        for field in &types[name].field {
            let path = format!("{}.{}", name.trim_start_matches('.'), field.name());
            let list = LISTS.iter().find(|list| list.name == path);
            assert!(list.is_some() || field.label() != Label::Repeated, "{path} has no limit");
            let message = match field.r#type() {
                Type::Message => Self::read(field.type_name(), types, ancestors),
                _ => None,
            };
            if list.is_some() || message.is_some() {
                let is_packable = !matches!(field.r#type(), Type::Message | Type::String | Type::Bytes);
                let number = u32::try_from(field.number()).expect("numbers of fields are positive");
                fields.insert(number, Field { name: field.name().to_owned(), list, is_packable, message });
            }
        }
        ancestors.pop();
        (!fields.is_empty()).then(|| Arc::new(Self(fields)))
    }
}

/// Why a request is not decoded.
enum WireError {
    /// The bytes are not valid protobuf.
    Unreadable,
    /// A list is much too long.
    TooMany { field: String, entries: Entries },
}

impl From<prost::DecodeError> for WireError {
    fn from(_: prost::DecodeError) -> Self {
        Self::Unreadable
    }
}

/// Returns how many bytes of memory the decoded request takes, or an error if it must not be decoded.
pub(in crate::api) fn decoded_size(
    request: &[u8],
    message: &MessageSchema,
    limits: &ListLimits,
) -> Result<usize, Status> {
    let mut counter = SizeCounter { limits, bytes: request.len(), excess_bytes: 0 };
    match counter.read(request, message, &mut Counts::default()) {
        Ok(()) => Ok(counter.bytes),
        Err(WireError::Unreadable) => Err(errors::unreadable_request()),
        Err(WireError::TooMany { field, entries }) => {
            let limit = entries.limit(limits);
            let together = if entries == Entries::Recipients { " in to, cc and bcc together" } else { "" };
            Err(errors::invalid_field(&field, format!("has many more entries{together} than the limit of {limit}")))
        }
    }
}

/// Adds up the decoded size of one request while its wire format is scanned.
struct SizeCounter<'a> {
    limits: &'a ListLimits,
    bytes: usize,
    /// The part of `bytes` for entries beyond their limits.
    excess_bytes: usize,
}

impl SizeCounter<'_> {
    /// Counts the list entries of a protobuf message. `counts` is shared with nested messages in singular fields: if
    /// such a field occurs twice, protobuf merges the two values and joins their lists.
    fn read(&mut self, mut bytes: &[u8], message: &MessageSchema, counts: &mut Counts) -> Result<(), WireError> {
        while !bytes.is_empty() {
            let (number, wire_type) = decode_key(&mut bytes)?;
            let Some(field) = message.0.get(&number) else {
                skip_field(wire_type, number, &mut bytes, DecodeContext::default())?;
                continue;
            };
            if wire_type != WireType::LengthDelimited {
                skip_field(wire_type, number, &mut bytes, DecodeContext::default())?;
                self.count(field, 1, counts)?;
                continue;
            }
            let length = usize::try_from(decode_varint(&mut bytes)?).map_err(|_| WireError::Unreadable)?;
            let (content, rest) = bytes.split_at_checked(length).ok_or(WireError::Unreadable)?;
            bytes = rest;
            // To count the varints in a packed field, count their last bytes: only those are below 128.
            let entries = if field.is_packable { content.iter().filter(|byte| **byte < 0x80).count() } else { 1 };
            self.count(field, entries, counts)?;
            let Some(message) = &field.message else { continue };
            let read = match field.list {
                Some(_) => self.read(content, message, &mut Counts::default()),
                None => self.read(content, message, counts),
            };
            read.map_err(|error| error.with_parent(field, counts))?;
        }
        Ok(())
    }

    fn count(&mut self, field: &Field, added: usize, counts: &mut Counts) -> Result<(), WireError> {
        let Some(&List { entries, entry_bytes, .. }) = field.list else { return Ok(()) };
        let count = &mut counts[entries as usize];
        let room = entries.limit(self.limits).saturating_sub(*count);
        *count += added;
        self.bytes += added * entry_bytes;
        self.excess_bytes += added.saturating_sub(room) * entry_bytes;
        if self.excess_bytes <= MAX_EXCESS_BYTES || added <= room {
            return Ok(());
        }
        // Validation reports too many recipients under the field `to`, even if they are in `cc` or `bcc`. Do the same.
        let name = if entries == Entries::Recipients { "to" } else { &field.name };
        Err(WireError::TooMany { field: name.to_owned(), entries })
    }
}

impl WireError {
    /// Prefixes the path of the refused field with the name of its parent field.
    fn with_parent(self, outer: &Field, counts: &Counts) -> Self {
        let Self::TooMany { field, entries } = self else { return self };
        let index = outer.list.map(|list| format!("[{}]", counts[list.entries as usize] - 1)).unwrap_or_default();
        Self::TooMany { field: format!("{}{index}.{field}", outer.name), entries }
    }
}

#[cfg(test)]
mod tests {
    use postrider_config as config;
    use postrider_email::policy::Policy;
    use postrider_proto as proto;
    use prost::Message as _;

    use super::*;

    const SEND: &str = "/postrider.v1.EmailService/SendEmail";
    const SEND_BATCH: &str = "/postrider.v1.EmailService/SendEmailBatch";
    const LIST: &str = "/postrider.v1.OperatorService/ListMessages";

    fn requests(descriptors: &[u8]) -> RequestSchemas {
        RequestSchemas::new(&FileDescriptorSet::decode(descriptors).expect("descriptors"))
    }

    /// Returns the memory that the request takes, or the first field that is refused.
    fn checked(path: &str, request: &[u8], policy: &config::Policy) -> Result<usize, String> {
        let message = requests(proto::DESCRIPTORS).for_call(path).expect("it has lists");
        decoded_size(request, &message, &Policy::new(policy).list_limits()).map_err(|status| {
            let details = tonic_types::StatusExt::get_error_details(&status);
            let violations = &details.bad_request().expect("BadRequest").field_violations;
            violations.first().map(|violation| violation.field.clone()).unwrap_or_default()
        })
    }

    fn with_default_policy(path: &str, request: &impl prost::Message) -> Result<usize, String> {
        checked(path, &request.encode_to_vec(), &config::Policy::default())
    }

    fn to(recipients: usize) -> pb::SendEmailRequest {
        let email = pb::Email { to: vec![pb::Mailbox::default(); recipients], ..Default::default() };
        pb::SendEmailRequest { email: Some(email), ..Default::default() }
    }

    /// Without this test, a field without a limit would panic only when the server starts.
    #[test]
    fn every_list_of_every_request_has_a_limit_and_no_other_is_listed() {
        let requests = requests(proto::DESCRIPTORS);
        assert_eq!(requests.0.len(), 7 + 30);
        fn names(message: &MessageSchema, found: &mut Vec<&'static str>) {
            for field in message.0.values() {
                found.extend(field.list.map(|list| list.name));
                field.message.iter().for_each(|message| names(message, found));
            }
        }
        let mut found = Vec::new();
        requests.0.values().flatten().for_each(|message| names(message, &mut found));
        for list in &LISTS {
            assert!(found.contains(&list.name), "{} is in no request", list.name);
        }
    }

    #[test]
    fn requests_that_need_no_authentication_have_no_lists() {
        for descriptors in [
            tonic_health::pb::FILE_DESCRIPTOR_SET,
            tonic_reflection::pb::v1::FILE_DESCRIPTOR_SET,
            tonic_reflection::pb::v1alpha::FILE_DESCRIPTOR_SET,
        ] {
            let requests = requests(descriptors);
            assert!(!requests.0.is_empty() && requests.0.values().all(Option::is_none));
        }
    }

    #[test]
    fn a_list_that_is_a_little_too_long_is_left_to_the_policy() {
        for recipients in [0, 100, 101, 5_000] {
            let taken = with_default_policy(SEND, &to(recipients)).expect("it is decoded");
            assert!(taken >= recipients * size_of::<pb::Mailbox>(), "{taken}");
        }
        assert_eq!(with_default_policy(SEND, &to(50_000)).unwrap_err(), "email.to");
    }

    #[test]
    fn the_limits_are_those_of_the_policy() {
        let policy = config::Policy { max_recipients: 10_000, ..config::Policy::default() };
        let request = to(20_000).encode_to_vec();
        checked(SEND, &request, &policy).expect("it is decoded");
        assert_eq!(checked(SEND, &request, &config::Policy::default()).unwrap_err(), "email.to");
    }

    #[test]
    fn the_email_of_a_batch_that_is_too_long_is_named() {
        let requests = vec![to(1), to(1), to(50_000)];
        let refused = with_default_policy(SEND_BATCH, &pb::SendEmailBatchRequest { requests }).unwrap_err();
        assert_eq!(refused, "requests[2].email.to");
        let requests = vec![to(100); 1_000];
        with_default_policy(SEND_BATCH, &pb::SendEmailBatchRequest { requests }).expect("each has a list of its own");
        let requests = vec![pb::SendEmailRequest::default(); 5_000];
        let refused = with_default_policy(SEND_BATCH, &pb::SendEmailBatchRequest { requests }).unwrap_err();
        assert_eq!(refused, "requests");
    }

    /// Protobuf merges a field that occurs twice, so its lists are joined.
    #[test]
    fn an_email_in_many_pieces_is_counted_as_one() {
        let request = to(100).encode_to_vec().repeat(200);
        assert_eq!(checked(SEND, &request, &config::Policy::default()).unwrap_err(), "email.to");
    }

    #[test]
    fn packed_numbers_are_counted_one_by_one() {
        let list = |count: usize| pb::ListMessagesRequest {
            filter: Some(pb::MessageFilter { statuses: vec![1; count], ..Default::default() }),
            ..Default::default()
        };
        with_default_policy(LIST, &list(1_000)).expect("it is decoded");
        assert_eq!(with_default_policy(LIST, &list(1_000_000)).unwrap_err(), "filter.statuses");
    }

    #[test]
    fn unreadable_requests_are_refused_and_unknown_fields_are_skipped() {
        for unreadable in [&[0x12][..], &[0x12, 5, 1], &[0x12, 2, 0x12, 9], &[0xff; 12]] {
            assert_eq!(checked(SEND, unreadable, &config::Policy::default()).unwrap_err(), "", "{unreadable:?}");
        }
        // A group with number 100 that holds a string, and a string with number 101.
        let unknown = [0xa3, 0x06, 0x0a, 1, b'a', 0xa4, 0x06, 0xaa, 0x06, 1, b'a'];
        assert_eq!(checked(SEND, &unknown, &config::Policy::default()), Ok(unknown.len()));
    }
}
