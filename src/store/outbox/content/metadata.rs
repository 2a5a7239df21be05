//! The caller's metadata in the column `metadata`. The body has it too, for providers, but the column outlives the body.
//! So the metadata of a sensitive email is only in its body.

use std::{collections::BTreeMap, fmt};

use postrider_email::message::Message;
use postrider_proto::stored;
use prost::Message as _;

use super::{packing::add_body, parse};

/// The largest body that the SQL function `stored_metadata` returns, once it is decompressed.
const MAX_BODY_BYTES: usize = 256 * 1024;

/// The keys and values that a client has given an email; none for a sensitive email. `Debug` shows only their number.
#[derive(Clone, Default, PartialEq, Eq)]
pub struct Metadata(pub BTreeMap<String, String>);

impl Metadata {
    pub fn of(message: &Message) -> Self {
        if message.sensitive { Self::default() } else { Self(message.email.metadata.clone()) }
    }

    pub(crate) fn size_bytes(&self) -> usize {
        self.0.iter().map(|(key, value)| key.len() + value.len()).sum()
    }

    pub(crate) fn encode(self) -> Vec<u8> {
        stored::Content { metadata: self.0.into_iter().collect(), ..Default::default() }.encode_to_vec()
    }

    /// Reads the column, or the result of the SQL function `stored_metadata`. Unreadable bytes give no entries, so that
    /// they hold back no status and no event.
    pub(crate) fn decode(bytes: Vec<u8>) -> Self {
        let Ok(mut content) = parse(bytes.into()) else { return Self::default() };
        // For a row of an older version, the bytes are the whole content.
        if content.sensitive {
            return Self::default();
        }
        let frame = std::mem::take(&mut content.compressed_body);
        if !frame.is_empty() && add_body(&mut content, &frame, MAX_BODY_BYTES).is_err() {
            return Self::default();
        }
        Self(content.metadata.into_iter().collect())
    }
}

impl fmt::Debug for Metadata {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "Metadata({} entries)", self.0.len())
    }
}
