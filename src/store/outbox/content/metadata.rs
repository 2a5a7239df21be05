//! The caller's metadata, in a column of its own. The body has it too, for providers, but the column outlives the body.

use std::{collections::BTreeMap, fmt};

use prost::Message as _;

use super::{packing::add_body, parse};
use crate::{message::Message, proto::stored};

/// The largest body that the SQL function `stored_metadata` returns, once it is decompressed.
const MAX_BODY_BYTES: usize = 256 * 1024;

/// The keys and values that a client has given an email. `Debug` shows only their number.
#[derive(Clone, Default, PartialEq, Eq)]
pub struct Metadata {
    entries: BTreeMap<String, String>,
    is_sensitive: bool,
}

impl Metadata {
    pub(crate) fn new(entries: BTreeMap<String, String>, is_sensitive: bool) -> Self {
        Self { entries, is_sensitive }
    }

    pub(crate) fn of(message: &Message) -> Self {
        Self::new(message.email.metadata.clone(), message.sensitive)
    }

    /// The entries, for the client that sent the email.
    pub fn for_client(&self) -> &BTreeMap<String, String> {
        &self.entries
    }

    /// The entries, for anybody else; `None` for a sensitive email.
    pub fn for_operator(&self) -> Option<&BTreeMap<String, String>> {
        (!self.is_sensitive).then_some(&self.entries)
    }

    pub(in crate::store) fn encode(self) -> Vec<u8> {
        let metadata = self.entries.into_iter().collect();
        stored::Content { metadata, sensitive: self.is_sensitive, ..Default::default() }.encode_to_vec()
    }

    /// Reads the column, or the result of the SQL function `stored_metadata`. Unreadable bytes give no entries, so that
    /// they hold back no status and no event.
    pub(in crate::store) fn decode(bytes: Vec<u8>) -> Self {
        let Ok(mut content) = parse(bytes.into()) else { return Self::default() };
        // An older version has promised that the metadata of a sensitive email returns to nobody.
        let is_from_older_version = content.from.is_some();
        if is_from_older_version && content.sensitive {
            return Self::new(BTreeMap::new(), true);
        }
        let frame = std::mem::take(&mut content.compressed_body);
        if !frame.is_empty() && add_body(&mut content, &frame, MAX_BODY_BYTES).is_err() {
            return Self::default();
        }
        Self::new(content.metadata.into_iter().collect(), content.sensitive)
    }
}

impl fmt::Debug for Metadata {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "Metadata({} entries)", self.entries.len())
    }
}
