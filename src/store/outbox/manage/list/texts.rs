//! Reads the subjects of messages from the beginning of their content, and the other texts that a search compares.

use prost::encoding::{WireType, decode_key, decode_varint};
use uuid::Uuid;

use crate::store::{database::Tx, day::id_range};

/// How many bytes of each content are read at first. With a few recipients, the subject ends within them.
const FIRST_HEAD: i32 = 384;

/// The field `subject` of `stored::Content`. Before it come the mailboxes, and `head_length` if there is one.
const SUBJECT: u32 = 6;
const HEAD_LENGTH: u32 = 14;

/// No `Debug`: it has addresses and a subject.
pub(super) struct MessageTexts {
    pub id: Uuid,
    pub recipients: Vec<String>,
    /// Its tags, document type, idempotency key and correlation ID.
    pub labels: Vec<String>,
    /// `None` if the content is gone.
    pub subject: Option<String>,
}

/// The texts of these messages, in any order. One statement, and further ones for subjects after many mailboxes.
pub(super) async fn read(begun: &mut Tx, mut ids: Vec<Uuid>) -> sqlx::Result<Vec<MessageTexts>> {
    let (mut texts, mut length) = (Vec::with_capacity(ids.len()), FIRST_HEAD);
    while !ids.is_empty() {
        let (least, greatest) = id_range(&ids);
        let rows = sqlx::query!(
            r#"
            select wanted.id as "id!", found.recipients as "recipients!", found.labels as "labels!", found.head as "head!"
            from unnest($1::uuid[]) as wanted (id)
            cross join lateral (
                select
                    recipients,
                    array_remove(tags || array[document_type, idempotency_key, correlation_id], null) as labels,
                    substring(content for $4::integer) as head
                from message
                where message.id = wanted.id
                    and message.id >= $2
                    and message.id <= $3
                limit 1
            ) as found
            "#,
            &ids,
            least,
            greatest,
            length
        )
        .fetch_all(&mut *begun)
        .await?;
        ids.clear();
        for row in rows {
            let is_whole = i32::try_from(row.head.len()).is_ok_and(|read| read < length);
            match subject_in(&row.head) {
                None if !is_whole => ids.push(row.id),
                subject => {
                    let subject = (!row.head.is_empty()).then(|| subject.unwrap_or_default());
                    texts.push(MessageTexts { id: row.id, recipients: row.recipients, labels: row.labels, subject });
                }
            }
        }
        length = length.saturating_mul(8);
    }
    Ok(texts)
}

/// The subject in the beginning of encoded content; `None` if that is too short to tell. An empty subject is not
/// encoded, so a later field means that there is none.
fn subject_in(mut head: &[u8]) -> Option<String> {
    loop {
        let (field, wire_type) = decode_key(&mut head).ok()?;
        if wire_type != WireType::LengthDelimited || (field > SUBJECT && field != HEAD_LENGTH) {
            return Some(String::new());
        }
        let length = usize::try_from(decode_varint(&mut head).ok()?).ok()?;
        let (value, rest) = head.split_at_checked(length)?;
        if field == SUBJECT {
            return Some(String::from_utf8_lossy(value).into_owned());
        }
        head = rest;
    }
}
