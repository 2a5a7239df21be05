//! Cursors for paging through a list of messages.

use postrider_email::message::MessageId;
use time::OffsetDateTime;
use uuid::Uuid;

/// The prefix of a token that points into the exact matches.
const EXACT_PREFIX: &str = "exact-";

/// The phases in which a list returns its messages. Each phase has the newest messages first.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Phase {
    /// The exact matches of a search: messages that an index finds, by a whole address or an ID, for example.
    Exact,
    /// The other matches of a search, or all messages of a list without a search.
    Remaining,
}

/// A position in a list. The list continues with the messages of this phase whose ids are lower than `below`, and then
/// with the next phase.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct PageCursor {
    pub(crate) phase: Phase,
    pub(crate) below: Uuid,
    /// Set if a search has looked ahead: its matches of whole words are listed already, down to this id.
    pub(super) whole_below: Option<Uuid>,
}

impl PageCursor {
    pub(crate) fn new(phase: Phase, below: Uuid) -> Self {
        Self { phase, below, whole_below: None }
    }

    /// The position from which a list continues with this message.
    pub fn at(id: MessageId) -> Self {
        Self::new(Phase::Remaining, Uuid::from_u128(id.as_uuid().as_u128() + 1))
    }

    /// Whether a list without a search has left this message behind.
    pub fn is_past(self, id: MessageId) -> bool {
        self.below <= id.as_uuid()
    }

    /// Rebuilds a cursor from the result of [`Self::into_parts`]. Returns `None` unless the bytes are one or two ids.
    pub fn from_parts(phase: Phase, ids: &[u8]) -> Option<Self> {
        let (&below, rest) = ids.split_first_chunk::<16>()?;
        let whole_below = if rest.is_empty() { None } else { Some(Uuid::from_slice(rest).ok()?) };
        Some(Self { phase, below: Uuid::from_bytes(below), whole_below })
    }

    /// Splits the cursor into its phase and the bytes of its ids.
    pub fn into_parts(self) -> (Phase, Vec<u8>) {
        (self.phase, std::iter::once(self.below).chain(self.whole_below).flat_map(Uuid::into_bytes).collect())
    }

    /// Formats the cursor for use in a link.
    pub fn token(self) -> String {
        match (self.phase, self.whole_below) {
            (Phase::Exact, _) => format!("{EXACT_PREFIX}{}", self.below),
            (Phase::Remaining, None) => self.below.to_string(),
            (Phase::Remaining, Some(whole_below)) => format!("{}_{whole_below}", self.below),
        }
    }

    /// Parses a [`token`](Self::token). A message ID is also a valid token.
    pub fn parse(token: &str) -> Option<Self> {
        let (phase, id) = match token.strip_prefix(EXACT_PREFIX) {
            Some(id) => (Phase::Exact, id),
            None => (Phase::Remaining, token),
        };
        let (id, whole_below) = match id.split_once('_') {
            Some((id, whole_below)) => (id, Some(Uuid::parse_str(whole_below).ok()?)),
            None => (id, None),
        };
        Some(Self { phase, below: Uuid::parse_str(id).ok()?, whole_below })
    }

    /// Returns the time of the cursor's id: all newer matches were already listed. `None` in the phase of exact
    /// matches.
    pub fn time(self) -> Option<OffsetDateTime> {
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
        Self::new(Phase::Remaining, id.as_uuid())
    }
}
