//! What an event reports. Each provider writes it in the format that it documents.

use serde_json::Value;
use time::{OffsetDateTime, format_description::well_known::Rfc3339};

use self::Fact::{Complained, Delayed, Delivered, HardBounce, Opened};
use super::Sent;

#[derive(Clone, Copy, Debug)]
pub enum Fact {
    Delivered,
    Delayed,
    /// The provider calls it a hard bounce, whatever this reply says.
    HardBounce(&'static str),
    Complained,
    /// Something that is not kept.
    Opened,
}

pub struct Report<'a> {
    pub sent: &'a Sent,
    pub recipient: &'a str,
    pub fact: Fact,
    pub reply: &'a str,
    pub at: i64,
    pub id: u64,
}

impl Report<'_> {
    /// The provider's word for the fact.
    pub fn word(&self, [delivered, delayed, bounced, complained, opened]: [&'static str; 5]) -> &'static str {
        match self.fact {
            Delivered => delivered,
            Delayed => delayed,
            HardBounce(_) => bounced,
            Complained => complained,
            Opened => opened,
        }
    }
}

/// Applies a JSON merge patch (RFC 7396), except that a patch of null changes nothing.
pub fn merge(mut event: Value, patch: &Value) -> Value {
    for (key, value) in patch.as_object().into_iter().flatten() {
        match value {
            Value::Null => drop(event.as_object_mut().unwrap().remove(key)),
            Value::Object(_) => event[key] = merge(event[key].take(), value),
            _ => event[key] = value.clone(),
        }
    }
    event
}

pub fn rfc3339(at: i64) -> String {
    OffsetDateTime::from_unix_timestamp(at).unwrap().format(&Rfc3339).unwrap()
}
