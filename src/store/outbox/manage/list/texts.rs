//! Reads the texts that a search compares. The sender, the subject, the recipients' names and the file names are in the
//! head of the content.

use postrider_email::message::{ERASED_ADDRESS, MessageId, SubjectPrivacy};
use postrider_primitives::boxed;
use postrider_proto::stored;
use prost::{
    Message as _,
    encoding::{WireType, decode_key, decode_varint},
};
use time::OffsetDateTime;
use uuid::Uuid;

use crate::{
    Metadata, Outbox, StoreError,
    database::{BY_INDEX, InTurn, Tx},
    day::{Span, id_spans},
};

/// How many bytes of each message's content the first statement reads. This includes the head if there are few
/// recipients and attachments.
const INITIAL_PREFIX_BYTES: i32 = 512;

/// The protobuf field numbers of the body in `stored::Content`, plain or packed. They follow the head.
const BODY_FIELDS: [u32; 8] = [7, 8, 9, 10, 12, 18, 21, 22];

/// The field number and the length of the empty line that replaces the original of a sensitive MIME email. It counts as
/// a part of the head, since older versions wrote the field `sensitive` after it.
const REMOVED_ORIGINAL: (u32, u64) = (18, 2);

/// The prefixes of the idempotency keys that Postrider generates. Such a key is neither shown nor searched in parts,
/// since it may be the hash of a sensitive body, with which an operator could test guesses.
const GENERATED_KEY_PREFIXES: [&str; 2] = ["smtp:", "copy:"];

/// The searchable texts of a message. No `Debug`, since it has addresses and a subject.
pub(crate) struct MessageTexts {
    pub id: Uuid,
    pub recipients: Vec<String>,
    /// The display name of each recipient. The list is empty if the content is gone.
    pub names: Vec<Option<String>>,
    /// The texts that match as a whole: its tags, document type, idempotency key and correlation ID.
    pub labels: Vec<String>,
    /// The texts that match in parts too: the key and the correlation ID if the client chose them, the metadata as
    /// `key: value`, the file names, and the sender.
    pub values: Vec<String>,
    /// The subject as it is shown; `None` if the content is gone.
    pub subject: Option<String>,
    pub privacy: SubjectPrivacy,
    /// The subject as it was sent. It must be neither shown nor searched.
    pub whole_subject: String,
    pub is_sensitive: bool,
    pub request: RequestFields,
}

impl MessageTexts {
    /// The subject as searches and filters compare it.
    pub(super) fn searched_subject(&self) -> Option<&String> {
        self.subject.as_ref().filter(|_| self.privacy != SubjectPrivacy::Hidden)
    }

    /// Whether its subject is hidden, or has a masked word.
    pub(super) fn withholds_subject(&self) -> bool {
        self.subject.is_some() && self.searched_subject() != Some(&self.whole_subject)
    }
}

/// What a list shows of the request, and reads together with its subject.
#[derive(Clone, Default, PartialEq)]
pub struct RequestFields {
    /// `None` if the client has not chosen it, or the message was erased.
    pub idempotency_key: Option<String>,
    /// `TO`, `CC` or `BCC` for each recipient. The list is empty if the content is gone.
    pub roles: Vec<&'static str>,
}

struct TextsRow {
    id: Uuid,
    recipients: Vec<String>,
    document_type: Option<String>,
    tags: Vec<String>,
    idempotency_key: Option<String>,
    correlation_id: String,
    is_correlation_id_chosen: bool,
    is_erased: bool,
    /// Whether it has a row in `sensitive_message`. Older versions wrote the field `sensitive` after the body, where a
    /// prefix may not reach it.
    has_sensitive_body: bool,
    send_at: OffsetDateTime,
    now: OffsetDateTime,
    metadata: Option<Vec<u8>>,
    prefix: Vec<u8>,
}

impl Outbox {
    /// Which of these messages are sensitive. Reads only the heads of their contents, in one transaction.
    #[boxed]
    pub async fn sensitive_among(&self, ids: &[MessageId]) -> Result<Vec<MessageId>, StoreError> {
        let statement = || async {
            let mut tx = self.database.general_pool.begin(BY_INDEX).await?;
            let texts = read(&mut tx, ids.iter().map(|id| id.as_uuid()).collect()).await?;
            tx.commit().await?;
            Ok(texts)
        };
        let texts = self.database.general_pool.with_retries("query", statement).await?;
        let sensitive = texts.into_iter().filter(|texts| texts.is_sensitive);
        Ok(sensitive.filter_map(|texts| MessageId::from_uuid(texts.id).ok()).collect())
    }
}

/// Reads the texts of these messages, in any order. Runs one SQL statement for those of a month, and more if a head is
/// long.
pub(crate) async fn read(tx: &mut Tx, ids: Vec<Uuid>) -> sqlx::Result<Vec<MessageTexts>> {
    let mut texts = Vec::with_capacity(ids.len());
    let mut spans = InTurn::new(id_spans(ids));
    while let Some(span) = spans.next(tx).await? {
        texts.extend(read_span(tx, span).await?);
    }
    Ok(texts)
}

async fn read_span(tx: &mut Tx, Span { items: mut ids, range }: Span<Uuid>) -> sqlx::Result<Vec<MessageTexts>> {
    let (mut texts, mut length) = (Vec::with_capacity(ids.len()), INITIAL_PREFIX_BYTES);
    while !ids.is_empty() {
        let rows = sqlx::query_as!(
            TextsRow,
            r#"
            select
                wanted.id as "id!", found.recipients as "recipients!", found.document_type as "document_type?",
                found.tags as "tags!",
                found.idempotency_key as "idempotency_key?", found.correlation_id as "correlation_id!",
                found.is_correlation_id_chosen as "is_correlation_id_chosen!", found.is_erased as "is_erased!",
                found.metadata as "metadata?", found.prefix as "prefix!", found.send_at as "send_at!", now() as "now!",
                exists (select from sensitive_message where sensitive_message.id = wanted.id) as "has_sensitive_body!"
            from unnest($1::uuid[]) as wanted (id)
            cross join lateral (
                select
                    recipients, idempotency_key, correlation_id, metadata, greatest(accepted_at, send_at) as send_at,
                    tags, document_type,
                    correlation_id not in (substr(traceparent, 4, 32), id::text) as is_correlation_id_chosen,
                    $5::text = any (recipients || sender) as is_erased,
                    substring(content for $4::integer) as prefix
                from message
                where message.id = wanted.id
                    and message.id >= $2
                    and message.id <= $3
                limit 1
            ) as found
            "#,
            &ids,
            range.min(),
            range.max(),
            length,
            ERASED_ADDRESS
        )
        .fetch_all(&mut *tx)
        .await?;
        ids.clear();
        for row in rows {
            let is_whole = i32::try_from(row.prefix.len()).is_ok_and(|read| read < length);
            match head_length(&row.prefix).or(is_whole.then_some(row.prefix.len())) {
                Some(head_length) => texts.push(row.into_texts(head_length)),
                // The next statement reads a longer prefix.
                None => ids.push(row.id),
            }
        }
        length = length.saturating_mul(8);
    }
    Ok(texts)
}

impl TextsRow {
    fn into_texts(self, head_length: usize) -> MessageTexts {
        // Damaged content has no texts, and does not fail the search.
        let head = stored::Content::decode(&self.prefix[..head_length]).unwrap_or_default();
        let has_blanket_mark = head.blanket_mark() != stored::BlanketMark::Unspecified;
        // An erasure leaves the key and the correlation ID, which may have the person's name.
        let is_generated = |key: &String| GENERATED_KEY_PREFIXES.iter().any(|prefix| key.starts_with(prefix));
        let chosen_key = self.idempotency_key.clone().filter(|key| !self.is_erased && !is_generated(key));
        let mut values = Vec::from_iter(chosen_key.clone());
        values.extend((self.is_correlation_id_chosen && !self.is_erased).then(|| self.correlation_id.clone()));
        let roles = [vec!["TO"; head.to.len()], vec!["CC"; head.cc.len()], vec!["BCC"; head.bcc.len()]].concat();
        let metadata = Metadata::decode(self.metadata.unwrap_or_default());
        values.extend(metadata.0.iter().map(|(key, value)| format!("{key}: {value}")));
        values.extend(head.filenames);
        values.extend(head.from.map(|stored::Mailbox { address, name }| match name {
            Some(name) => format!("{name} <{address}>"),
            None => address,
        }));
        let is_sensitive = head.sensitive || self.has_sensitive_body;
        let privacy = SubjectPrivacy::new(is_sensitive, has_blanket_mark, self.send_at, self.now);
        let subject = privacy.show(&head.subject, head.phrase.as_deref().or(self.document_type.as_deref()));
        MessageTexts {
            id: self.id,
            recipients: self.recipients,
            names: head.to.into_iter().chain(head.cc).chain(head.bcc).map(|mailbox| mailbox.name).collect(),
            labels: self
                .tags
                .into_iter()
                .chain(self.document_type)
                .chain(self.idempotency_key)
                .chain([self.correlation_id])
                .collect(),
            values,
            subject: (!self.prefix.is_empty()).then_some(subject),
            privacy,
            whole_subject: head.subject,
            is_sensitive,
            request: RequestFields { idempotency_key: chosen_key, roles },
        }
    }
}

/// Returns where the body begins in a prefix of encoded content, or `None` if the prefix does not reach it.
fn head_length(prefix: &[u8]) -> Option<usize> {
    let mut rest = prefix;
    loop {
        let offset = prefix.len() - rest.len();
        let (field, wire_type) = decode_key(&mut rest).ok()?;
        // Each field is a varint, or has its length as one.
        let number = decode_varint(&mut rest).ok()?;
        if BODY_FIELDS.contains(&field) && (field, number) != REMOVED_ORIGINAL {
            return Some(offset);
        }
        if wire_type == WireType::LengthDelimited {
            rest = rest.get(usize::try_from(number).ok()?..)?;
        }
    }
}

#[cfg(test)]
mod tests {
    use bytes::Bytes;

    use super::*;

    #[test]
    fn a_subject_is_hidden_even_if_the_mark_is_stored_after_the_body() {
        for (original, sensitive, has_sensitive_body, expected) in [
            ("\r\n", true, false, "(hidden)"),
            ("\r\nHello\r\n", true, true, "(hidden)"),
            ("\r\n", false, false, "Code 482913"),
        ] {
            let (subject, original) = ("Code 482913".to_owned(), Bytes::from(original));
            // The fields are encoded in the order of their numbers.
            let prefix = stored::Content { subject, original, sensitive, ..Default::default() }.encode_to_vec();
            let length = head_length(&prefix).unwrap_or(prefix.len());
            let row = TextsRow {
                id: Uuid::nil(),
                recipients: Vec::new(),
                document_type: None,
                tags: Vec::new(),
                idempotency_key: None,
                correlation_id: String::new(),
                is_correlation_id_chosen: false,
                is_erased: false,
                has_sensitive_body,
                send_at: OffsetDateTime::UNIX_EPOCH,
                now: OffsetDateTime::now_utc(),
                metadata: None,
                prefix,
            };
            assert_eq!(row.into_texts(length).subject.as_deref(), Some(expected));
        }
    }
}
