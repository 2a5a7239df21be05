//! Cursors for paging through a list of messages.

use time::OffsetDateTime;
use uuid::Uuid;

use crate::message::MessageId;

/// The prefix of a token that points into the exact matches.
const EXACT_PREFIX: &str = "exact-";

/// The phases in which a list returns its messages. Each phase has the newest messages first.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Phase {
    /// The exact matches of a search: messages that an index finds, by a whole address or an ID, for example.
    Exact,
    /// The other matches of a search, or all messages of a list without a search.
    Remaining,
}

/// A position in a list. The list continues with the messages of this phase whose ids are lower than `below`, and then
/// with the next phase.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct PageCursor {
    pub(in crate::store) phase: Phase,
    pub(in crate::store) below: Uuid,
}

impl PageCursor {
    /// Rebuilds a cursor from the result of [`Self::into_parts`].
    pub(crate) fn from_parts(phase: Phase, below: [u8; 16]) -> Self {
        Self { phase, below: Uuid::from_bytes(below) }
    }

    /// Splits the cursor into its phase and the bytes of its id.
    pub(crate) fn into_parts(self) -> (Phase, [u8; 16]) {
        (self.phase, self.below.into_bytes())
    }

    /// Formats the cursor for use in a link.
    pub fn token(self) -> String {
        match self.phase {
            Phase::Exact => format!("{EXACT_PREFIX}{}", self.below),
            Phase::Remaining => self.below.to_string(),
        }
    }

    /// Parses a [`token`](Self::token). A message ID is also a valid token.
    pub fn parse(token: &str) -> Option<Self> {
        let (phase, id) = match token.strip_prefix(EXACT_PREFIX) {
            Some(id) => (Phase::Exact, id),
            None => (Phase::Remaining, token),
        };
        Some(Self { phase, below: Uuid::parse_str(id).ok()? })
    }

    /// Returns the time of the cursor's id: all newer matches were already listed. `None` in the phase of exact
    /// matches.
    pub(super) fn time(self) -> Option<OffsetDateTime> {
        if self.phase == Phase::Exact {
            return None;
        }
        // The first 48 bits of a UUIDv7 are its time in milliseconds.
        let ms = i128::try_from(self.below.as_u128() >> 80).ok()?;
        OffsetDateTime::from_unix_timestamp_nanos(ms * 1_000_000).ok()
    }
}

impl From<MessageId> for PageCursor {
    fn from(id: MessageId) -> Self {
        Self { phase: Phase::Remaining, below: id.as_uuid() }
    }
}
