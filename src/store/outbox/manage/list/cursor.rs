//! Positions in a list.

use time::OffsetDateTime;
use uuid::Uuid;

use crate::message::MessageId;

/// The beginning of a token among the exact matches.
const EXACT: &str = "exact-";

/// The parts of a list. Each has the newest messages first.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Phase {
    /// The exact matches of a search.
    Exact,
    /// Its other matches, or all messages of a list without a search.
    Rest,
}

/// A position in a list: the messages of its phase with lower ids are still to be listed, and those of a later phase.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct PageCursor {
    pub(in crate::store) phase: Phase,
    pub(in crate::store) below: Uuid,
}

impl PageCursor {
    /// The cursor with the parts that [`Self::into_parts`] has returned.
    pub fn from_parts(phase: Phase, below: [u8; 16]) -> Self {
        Self { phase, below: Uuid::from_bytes(below) }
    }

    /// Its phase and the bytes of its id.
    pub fn into_parts(self) -> (Phase, [u8; 16]) {
        (self.phase, self.below.into_bytes())
    }

    /// Its text, for a link.
    pub fn token(self) -> String {
        format!("{}{}", if self.phase == Phase::Exact { EXACT } else { "" }, self.below)
    }

    /// Reads a [`token`](Self::token). A message ID is one too.
    pub fn parse(token: &str) -> Option<Self> {
        let (phase, id) = token.strip_prefix(EXACT).map_or((Phase::Rest, token), |id| (Phase::Exact, id));
        Some(Self { phase, below: Uuid::parse_str(id).ok()? })
    }

    /// The time back to which all matches come before it; `None` among the exact ones.
    pub(super) fn time(self) -> Option<OffsetDateTime> {
        let ms = i128::try_from(self.below.as_u128() >> 80).ok().filter(|_| self.phase == Phase::Rest)?;
        OffsetDateTime::from_unix_timestamp_nanos(ms * 1_000_000).ok()
    }
}

impl From<MessageId> for PageCursor {
    fn from(id: MessageId) -> Self {
        Self { phase: Phase::Rest, below: id.as_uuid() }
    }
}
