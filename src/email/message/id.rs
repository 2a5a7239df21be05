//! Message ids: UUIDv7, so that an id contains its date and the ids of a day are stored together.

use std::{fmt, str::FromStr};

use time::OffsetDateTime;
use uuid::{NoContext, Timestamp, Uuid};

/// The last bytes of the id of a notice (an email about problems). In other ids these bytes are random.
const NOTICE_MARK: &[u8; 6] = b"notice";

/// The id of a message: a UUIDv7 (RFC 9562, section 5.7) with the time at which it was accepted.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub struct MessageId(Uuid);

/// Why a text is not a message id.
#[derive(Debug, thiserror::Error, PartialEq, Eq)]
pub enum MessageIdError {
    #[error("not a UUID")]
    NotAUuid,
    #[error("not a UUID of version 7")]
    NotVersion7,
}

impl MessageId {
    /// Creates an id that contains `time`. The time must come from the database's clock, because its day decides in
    /// which partition the message is stored.
    pub fn new_at(time: OffsetDateTime) -> Self {
        let seconds = u64::try_from(time.unix_timestamp()).unwrap_or(0);
        Self(Uuid::new_v7(Timestamp::from_unix(NoContext, seconds, time.nanosecond())))
    }

    /// Creates an id for the email of a notice. The id carries a mark, so that any process recognizes it without a
    /// lookup: a notice may be sent while the database is down.
    pub fn for_notice(time: OffsetDateTime) -> Self {
        let mut bytes = Self::new_at(time).0.into_bytes();
        bytes[10..].copy_from_slice(NOTICE_MARK);
        Self(Uuid::from_bytes(bytes))
    }

    /// Whether the id has the mark of [`for_notice`](Self::for_notice). The id of an ordinary stored message can have
    /// the same bytes, so the mark alone does not prove that the id is a notice's.
    pub fn has_notice_mark(self) -> bool {
        self.0.as_bytes().ends_with(NOTICE_MARK)
    }

    /// Wraps a UUID. Fails unless it is of version 7.
    pub fn from_uuid(uuid: Uuid) -> Result<Self, MessageIdError> {
        if uuid.get_version_num() == 7 { Ok(Self(uuid)) } else { Err(MessageIdError::NotVersion7) }
    }

    /// The id as a plain UUID, as the database stores it.
    pub fn as_uuid(self) -> Uuid {
        self.0
    }

    /// The time in the id, to the millisecond.
    pub fn time(self) -> OffsetDateTime {
        // The first 48 bits are milliseconds since 1970.
        let millis = (self.0.as_u128() >> 80) as i128;
        OffsetDateTime::from_unix_timestamp_nanos(millis * 1_000_000).unwrap_or(OffsetDateTime::UNIX_EPOCH)
    }
}

impl FromStr for MessageId {
    type Err = MessageIdError;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        Uuid::parse_str(text).map_err(|_| MessageIdError::NotAUuid).and_then(Self::from_uuid)
    }
}

impl fmt::Display for MessageId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.hyphenated().fmt(f)
    }
}

#[cfg(test)]
mod tests {
    use time::macros::datetime;

    use super::*;

    #[test]
    fn an_id_contains_its_time_to_the_millisecond() {
        let time = datetime!(2026-12-01 11:38:29.123456789 UTC);
        assert_eq!(MessageId::new_at(time).time(), datetime!(2026-12-01 11:38:29.123 UTC));
    }

    #[test]
    fn an_id_reads_back_from_its_text() {
        let id = MessageId::new_at(OffsetDateTime::now_utc());
        assert_eq!(id.to_string().parse(), Ok(id));
    }

    #[test]
    fn the_id_of_a_notice_is_valid_and_keeps_its_time_and_its_mark() {
        let time = datetime!(2026-12-01 11:38:29.123 UTC);
        let id: MessageId = MessageId::for_notice(time).to_string().parse().unwrap();
        assert_eq!((id.time(), id.has_notice_mark()), (time, true));
        assert!(!MessageId::new_at(time).has_notice_mark());
    }

    #[test]
    fn invalid_ids_are_refused() {
        assert_eq!("nonsense".parse::<MessageId>(), Err(MessageIdError::NotAUuid));
        assert_eq!(Uuid::nil().to_string().parse::<MessageId>(), Err(MessageIdError::NotVersion7));
    }
}
