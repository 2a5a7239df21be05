//! Defines the versions of stored content, and reads messages back as they were accepted.
//!
//! Content consists of a head and a body. The head has everything that SQL statements search or that is kept when the
//! body is removed. It is always stored uncompressed in the row. `encoding.rs` converts between an email and these two
//! parts. `packing.rs` *packs* the body: it compresses the body, and may move it to the content store (an object
//! store). Content that is not packed is called *plain*.

mod encoding;
mod metadata;
mod packing;

use std::collections::HashMap;

use bytes::Bytes;
use futures_util::{
    FutureExt as _,
    future::{BoxFuture, join_all},
};
use postrider_email::{
    delivery::SuppressedRecipients,
    message::{ClientId, Message, MessageId, TraceContext, UnknownOutcome},
};
use postrider_primitives::boxed;
use postrider_proto::stored;
use time::OffsetDateTime;
use uuid::Uuid;

use super::Outbox;
use crate::{
    StoreError,
    content_store::{Location, PartRead, RequestErrorKind},
    day::{Day, Span, id_spans},
    error::{read_priority, unreadable},
    read_suppressed,
};
pub use encoding::encode_message;
pub(super) use encoding::{parse, remove_body};
pub use metadata::Metadata;
pub(super) use packing::{Packing, into_location};
pub use packing::{RowContent, max_wait_for_memory, with_call_timeout};

/// The newest content version that this build can read. Fields may be added within a version. A row gets a later
/// version only if an older reader would send something other than what was accepted.
pub(crate) const NEWEST_VERSION: i16 = ContentKind::Mime.packed_version();

/// The maximum size of an encoded mailbox in bytes: a 254-byte address, a 256-character name, and their protobuf tags.
pub(super) const MAX_MAILBOX_BYTES: i32 = 1_500;

/// The maximum number of mailboxes besides the recipients: the sender and those in Reply-To.
pub(super) const MAX_OTHER_MAILBOXES: i32 = 30;

/// Whether an email arrived as fields or as MIME. The content version records this even after an erasure.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum ContentKind {
    Fields,
    Mime,
}

impl ContentKind {
    pub(super) const fn plain_version(self) -> i16 {
        match self {
            Self::Fields => 1,
            Self::Mime => 2,
        }
    }

    /// Versions 3 and 4 are the packed forms of versions 1 and 2.
    pub(super) const fn packed_version(self) -> i16 {
        self.plain_version() + 2
    }

    pub(super) fn from_version(version: i16) -> Self {
        let mime_versions = [Self::Mime.plain_version(), Self::Mime.packed_version()];
        if mime_versions.contains(&version) { Self::Mime } else { Self::Fields }
    }
}

struct ContentRow {
    id: Uuid,
    client: String,
    accepted_at: OffsetDateTime,
    priority: String,
    unknown_outcome: String,
    document_type: Option<String>,
    correlation_id: String,
    traceparent: String,
    tracestate: String,
    size_bytes: i64,
    content_version: i16,
    content: Vec<u8>,
    suppression_reasons: Vec<String>,
}

/// A message with its recipients that are on the suppression list. They are `None` if [`read_suppressed`] cannot tell,
/// and the caller must look them up.
pub(crate) type MessageToSend = (Message, Option<SuppressedRecipients>);

/// A future that finishes a read: it fetches and unpacks the body of one message, without using the database.
pub type MessageRead = BoxFuture<'static, Result<MessageToSend, StoreError>>;

/// Who a message is read for, which determines whether its body is loaded.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Reader {
    Provider,
    Person,
    /// Code that needs only the head.
    HeadOnly,
}

struct ParsedRow {
    row: ContentRow,
    content: stored::Content,
    body: Body,
}

/// Where the body of a row is.
enum Body {
    NotWanted,
    Plain,
    Compressed(Bytes),
    InStore(Location),
}

impl Outbox {
    /// Reads messages, with a result for each id: one that cannot be read does not affect the others. A sensitive email
    /// is returned [without its body](postrider_email::message::Email::without_body).
    #[boxed]
    pub async fn contents(
        &self,
        ids: &[MessageId],
    ) -> Result<Vec<(MessageId, Result<Message, StoreError>)>, StoreError> {
        let reads = self.read_contents(ids, 0, Reader::Person).await?;
        let results = join_all(reads).await;
        let messages = results.into_iter().map(|result| result.map(|(message, _)| message));
        Ok(ids.iter().copied().zip(messages).collect())
    }

    /// Whether the message is also sent to suppressed recipients; `false` if its content is gone. Runs one SQL
    /// statement.
    #[boxed]
    pub async fn ignores_suppression(&self, id: MessageId) -> Result<bool, StoreError> {
        let read = join_all(self.read_contents(&[id], 0, Reader::HeadOnly).await?).await;
        Ok(read.into_iter().flatten().any(|(message, _)| message.ignores_suppression))
    }

    /// Reads whole messages in the order of `ids`, and looks up their recipients in the suppression list. Runs one SQL
    /// statement. Each message has its own future, so a slow read from the content store does not delay the others.
    ///
    /// `bytes` is the size of all the messages. The statement gets as much time as one that writes them.
    #[boxed]
    pub async fn contents_to_send(&self, ids: &[MessageId], bytes: usize) -> Result<Vec<MessageRead>, StoreError> {
        self.read_contents(ids, bytes, Reader::Provider).await
    }

    async fn read_contents(
        &self,
        ids: &[MessageId],
        bytes: usize,
        reader: Reader,
    ) -> Result<Vec<MessageRead>, StoreError> {
        let mut found = HashMap::<Uuid, ContentRow>::new();
        for span in id_spans(ids.iter().map(|id| id.as_uuid())) {
            found.extend(self.read_content_rows(&span, bytes).await?.into_iter().map(|row| (row.id, row)));
        }
        let mut rows: Vec<Result<ParsedRow, StoreError>> = Vec::with_capacity(ids.len());
        for id in ids {
            rows.push(match found.remove(&id.as_uuid()) {
                Some(row) => row.parse(reader),
                None => Err(unreadable("no content is stored for it")),
            });
        }

        let locations: Vec<Location> = rows.iter().flatten().filter_map(ParsedRow::location).cloned().collect();
        let mut parts = self.content_store().map(|store| store.read(&locations)).unwrap_or_default().into_iter();

        let mut reads: Vec<MessageRead> = Vec::with_capacity(ids.len());
        for (&id, row) in ids.iter().zip(rows) {
            let is_in_store = row.as_ref().is_ok_and(|row| row.location().is_some());
            let part = if is_in_store { parts.next() } else { None };
            reads.push(async move { row?.load_body(id, part).await }.boxed());
        }
        Ok(reads)
    }

    async fn read_content_rows(&self, span: &Span<Uuid>, bytes: usize) -> Result<Vec<ContentRow>, StoreError> {
        let database = self.database.general_pool.for_payload_size(bytes);
        let statement = || async {
            sqlx::query_as!(
                ContentRow,
                r#"
                select
                    message.id as "id!", message.client as "client!", message.accepted_at as "accepted_at!",
                    message.priority::text as "priority!",
                    message.unknown_outcome::text as "unknown_outcome!",
                    message.document_type, message.correlation_id as "correlation_id!",
                    message.traceparent as "traceparent!", message.tracestate as "tracestate!",
                    message.size_bytes as "size_bytes!",
                    message.content_version as "content_version!", message.content as "content!",
                    array(select reason from suppression_reasons(message.client, message.recipients))
                        as "suppression_reasons!"
                from unnest($1::uuid[]) as wanted (id)
                cross join lateral (
                    select
                        id, client, accepted_at, priority, unknown_outcome, recipients, document_type, correlation_id,
                        traceparent, tracestate, size_bytes, content_version, content
                    from message
                    where message.id = wanted.id
                        and message.id >= $2
                        and message.id <= $3
                    limit 1
                ) as message
                "#,
                &span.items,
                span.range.min(),
                span.range.max()
            )
            .fetch_all(&database)
            .await
        };
        database.with_retries("content", statement).await
    }
}

impl ContentRow {
    fn parse(mut self, reader: Reader) -> Result<ParsedRow, StoreError> {
        if self.content.is_empty() {
            return Err(StoreError::Erased);
        }
        if self.content_version > NEWEST_VERSION {
            return Err(StoreError::NewerVersion { stored: self.content_version, reads: NEWEST_VERSION });
        }
        let mut content = parse(std::mem::take(&mut self.content).into())?;
        if content.is_body_removed && reader == Reader::Provider {
            return Err(StoreError::Erased);
        }
        let is_packed = self.content_version == ContentKind::from_version(self.content_version).packed_version();
        let frame = std::mem::take(&mut content.compressed_body);
        let body = match (is_packed, &content.location, frame.is_empty()) {
            _ if reader == Reader::HeadOnly || (reader == Reader::Person && content.sensitive) => Body::NotWanted,
            (false, None, true) => Body::Plain,
            (true, None, false) => Body::Compressed(frame),
            (true, Some(location), true) => Body::InStore(into_location(location, Day::from_id(self.id))?),
            _ => return Err(unreadable("its body does not match its version")),
        };
        Ok(ParsedRow { row: self, content, body })
    }
}

impl ParsedRow {
    fn location(&self) -> Option<&Location> {
        if let Body::InStore(location) = &self.body { Some(location) } else { None }
    }

    /// Loads the body and builds the message. `part` is the pending read of the body from the content store. It is
    /// `None` if the body is not there, or if this process has no content store.
    async fn load_body(self, id: MessageId, part: Option<PartRead>) -> Result<MessageToSend, StoreError> {
        let part = match part {
            Some(part) => Some(part.await.map_err(|error| match error.kind {
                RequestErrorKind::NotFound => StoreError::ContentMissing(error.to_string()),
                _ => error.into(),
            })?),
            None => None,
        };
        let size_bytes = usize::try_from(self.row.size_bytes).unwrap_or(0);
        let Self { row, mut content, body } = self;
        packing::run_blocking_if_large(size_bytes, move || {
            match (&body, part) {
                (Body::NotWanted | Body::Plain, _) => {}
                (Body::Compressed(frame), _) => packing::add_body(&mut content, frame, size_bytes)?,
                (Body::InStore(_), Some(part)) => {
                    let frame = part.open().ok_or_else(|| unreadable("its body in the content store is damaged"))?;
                    packing::add_body(&mut content, &frame, size_bytes)?;
                }
                (Body::InStore(_), None) => {
                    return Err(StoreError::ContentMissing("content_store.bucket is not set".into()));
                }
            }
            row.into_message(id, content, &body)
        })
        .await
    }
}

impl ContentRow {
    fn into_message(
        self,
        id: MessageId,
        mut content: stored::Content,
        body: &Body,
    ) -> Result<MessageToSend, StoreError> {
        let (ignores_suppression, sensitive) = (content.ignores_suppression, content.sensitive);
        let scheduled_for = content.scheduled_for_us.map(encoding::into_time).transpose()?;
        let expire_at = content.expire_at_us.map(encoding::into_time).transpose()?;
        // For a copy, this is the provider through which it must not be sent.
        let not_through = content.not_through.take();
        let (marked_by, phrase) = (content.marked_by.take(), content.phrase.take());
        let blanket_mark = encoding::into_blanket_mark(content.blanket_mark());
        let tracking_opt_outs = content.tracking_opt_outs.drain(..).collect();
        let kind = ContentKind::from_version(self.content_version);
        let email = match body {
            Body::NotWanted => encoding::into_email_without_body(content, kind, self.document_type)?,
            _ if kind == ContentKind::Mime && content.original.is_empty() => {
                return Err(unreadable("it has no original"));
            }
            _ => encoding::into_email(content, self.document_type)?,
        };
        let message = Message {
            id,
            client: ClientId::new(&self.client),
            accepted_at: self.accepted_at,
            correlation_id: self.correlation_id,
            trace: TraceContext { traceparent: self.traceparent, tracestate: self.tracestate },
            priority: read_priority(&self.priority)?,
            unknown_outcome: parse_unknown_outcome(&self.unknown_outcome)?,
            ignores_suppression,
            sensitive,
            marked_by,
            blanket_mark,
            phrase,
            tracking_opt_outs,
            scheduled_for,
            expire_at,
            not_through,
            email,
        };
        let suppressed = read_suppressed(&message, &self.suppression_reasons);
        Ok((message, suppressed))
    }
}

fn parse_unknown_outcome(word: &str) -> Result<UnknownOutcome, StoreError> {
    UnknownOutcome::parse(word).ok_or_else(|| unreadable(format_args!("unknown policy {word}")))
}

#[cfg(test)]
#[allow(clippy::unwrap_used)]
mod tests;
