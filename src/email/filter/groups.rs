//! What a report groups emails by, and the condition that selects one such group.

use std::fmt;

use percent_encoding::{AsciiSet, CONTROLS, percent_decode_str, utf8_percent_encode};
use postrider_primitives::named_enum;

use super::values::{choose, term};

/// The most groupings that a report combines.
const MAX_GROUPINGS: usize = 2;

/// A tag may contain the characters that separate groups and their values, and white space that a form would trim.
const ESCAPED: &AsciiSet = &CONTROLS.add(b' ').add(b',').add(b'=').add(b'%');

named_enum! {
    /// A property of an email.
    #[derive(Clone, Copy, Debug, PartialEq, Eq)]
    pub enum Property {
        Client = "CLIENT",
        Tag = "TAG",
        DocumentType = "DOCUMENT_TYPE",
        SenderDomain = "SENDER_DOMAIN",
        /// That of the recipient who decides its result.
        RecipientDomain = "RECIPIENT_DOMAIN",
        /// The one that has accepted it for that recipient.
        Provider = "PROVIDER",
        Priority = "PRIORITY",
        /// The month in which it was due, in the zone of the report.
        Month = "MONTH",
        Day = "DAY",
        Hour = "HOUR",
    }
}

impl Property {
    pub fn is_time(self) -> bool {
        matches!(self, Self::Month | Self::Day | Self::Hour)
    }
}

/// A way to divide emails into groups. Its text is `document-type`, for example, or `tag:organiser-`.
#[derive(Clone, PartialEq, Eq)]
pub struct Grouping {
    pub property: Property,
    /// Only the tags that begin with this count.
    pub tag_prefix: String,
}

/// The emails that have one value of a property. Those that have none are in the group with an empty value.
#[derive(Clone, PartialEq, Eq)]
pub struct Group {
    pub by: Grouping,
    pub value: String,
}

impl Grouping {
    fn parse(text: &str) -> Result<Self, String> {
        let (name, tag_prefix) = term(text.trim())?.split_once(':').unwrap_or((text.trim(), ""));
        let property = choose(name, &Property::ALL, Property::as_str);
        let property = property.map_err(|cause| cause.to_ascii_lowercase().replace('_', "-") + ", tag:PREFIX")?;
        if property != Property::Tag && !tag_prefix.is_empty() {
            return Err("has a prefix, which only tag can have".to_owned());
        }
        Ok(Self { property, tag_prefix: tag_prefix.to_owned() })
    }

    /// Reads the groupings of a report. The error completes a sentence about the texts.
    pub fn parse_all<'a>(texts: impl IntoIterator<Item = &'a str>) -> Result<Vec<Self>, String> {
        let texts = Vec::from_iter(texts.into_iter().flat_map(|text| text.split(',')));
        if texts.len() > MAX_GROUPINGS {
            return Err(format!("has more than {MAX_GROUPINGS} groupings"));
        }
        texts.into_iter().map(Self::parse).collect()
    }
}

impl fmt::Display for Grouping {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let separator = if self.tag_prefix.is_empty() { "" } else { ":" };
        write!(f, "{}{separator}{}", self.property.as_str().to_ascii_lowercase().replace('_', "-"), self.tag_prefix)
    }
}

/// Reads groups such as `provider=backup,tag:organiser-=`.
pub(super) fn parse(list: &str) -> Result<Vec<Group>, String> {
    let parse_one = |text: &str| {
        let (by, value) = text.rsplit_once('=').ok_or("is not like provider=backup")?;
        Ok(Group { by: Grouping::parse(by)?, value: percent_decode_str(value).decode_utf8_lossy().into_owned() })
    };
    term(list)?.split(',').map(parse_one).collect()
}

pub(super) fn write(groups: &[Group]) -> Option<String> {
    let texts = Vec::from_iter(
        groups.iter().map(|Group { by, value }| format!("{by}={}", utf8_percent_encode(value, ESCAPED))),
    );
    (!texts.is_empty()).then(|| texts.join(","))
}
