//! The types of settings: how each is parsed, printed, and described in validation errors (called "problems" here).

use std::{
    collections::BTreeSet,
    net::SocketAddr,
    path::{Path, PathBuf},
    time::Duration,
};

use postrider_primitives::duration;

use super::tree::{RawValue, read_inline};

// Units for the bounds of settings.
pub(crate) const SECOND: Duration = Duration::from_secs(1);
pub(crate) const MINUTE: Duration = Duration::from_mins(1);
pub(crate) const HOUR: Duration = Duration::from_hours(1);
pub(crate) const DAY: Duration = Duration::from_hours(24);
pub(crate) const YEAR: Duration = Duration::from_hours(366 * 24);
pub(crate) const GIB: usize = 1024 * 1024 * 1024;

/// What is printed in place of a secret.
pub(crate) const MASK: &str = "\"********\"";

pub(crate) fn millis(count: u64) -> Duration {
    Duration::from_millis(count)
}

/// A type that a setting can have.
pub(crate) trait Value: Clone + PartialOrd {
    /// A description of valid values.
    fn expected() -> String;

    /// Parses the value, if it has this type.
    fn read(raw: &RawValue) -> Option<Self>;

    /// The value as it is written in the file.
    fn show(&self) -> String;

    /// The value without redaction. It may hold a secret, so it is only compared, never shown.
    fn unredacted(&self) -> String {
        self.show()
    }

    /// The path of the file, if this value names one.
    fn file(&self) -> Option<&Path> {
        None
    }

    /// Formats an invalid value for an error message. Implementations redact anything that may be a secret, in case the
    /// user put one into the wrong setting.
    fn show_redacted(&self) -> String {
        self.show()
    }

    /// How a value of the wrong type is shown in a problem message; `None` if it may be a secret.
    fn show_wrong_type(raw: &RawValue) -> Option<String> {
        Some(raw.show())
    }
}

impl RawValue {
    pub(super) fn as_text(&self) -> Option<&str> {
        match self {
            RawValue::Text(text) | RawValue::EnvText(text) => Some(text),
            _ => None,
        }
    }

    /// Parses an environment variable that holds a list in TOML syntax, such as `["a", "b"]`; `None` if the value does
    /// not begin like inline TOML. A list with a syntax error becomes a value that no setting accepts.
    pub(crate) fn inline_list(&self) -> Option<Self> {
        let RawValue::EnvText(text) = self else { return None };
        Some(read_inline("", text)?.unwrap_or_else(RawValue::Other))
    }

    /// The value as in the file, shortened, and without possible secrets in a URL.
    pub(crate) fn show(&self) -> String {
        match self {
            RawValue::Text(text) | RawValue::EnvText(text) => quote(text),
            RawValue::Integer(number) => number.to_string(),
            RawValue::Float(number) => number.to_string(),
            RawValue::Bool(value) => value.to_string(),
            RawValue::List(items) => format!("[{}]", items.iter().map(RawValue::show).collect::<Vec<_>>().join(", ")),
            RawValue::Table(_) => "a table".to_owned(),
            RawValue::Other(description) => description.clone(),
        }
    }
}

/// The text in quotation marks, shortened, and without possible secrets in a URL.
fn quote(text: &str) -> String {
    let text = redact(text);
    match text.char_indices().nth(80) {
        Some((end, _)) => toml_string(format!("{}…", &text[..end])),
        None => toml_string(text),
    }
}

/// Formats the text as a TOML string. JSON's escapes are all valid in TOML.
fn toml_string(text: String) -> String {
    serde_json::Value::from(text).to_string()
}

/// The text without the parts of a URL that may be secret: user, password and query. PEM is hidden entirely.
fn redact(text: &str) -> String {
    if is_pem(text) {
        return "***".to_owned();
    }
    let (scheme, rest) = text.split_at(text.find("://").map_or(0, |at| at + "://".len()));
    let (user, rest) = rest.rsplit_once('@').map_or(("", rest), |(_, rest)| ("***@", rest));
    match rest.split_once('?') {
        Some((address, _)) => format!("{scheme}{user}{address}?***"),
        None => format!("{scheme}{user}{rest}"),
    }
}

/// Whether the text has the start of a PEM block (RFC 7468, section 2).
pub(crate) fn is_pem(text: &str) -> bool {
    text.contains("-----BEGIN")
}

macro_rules! whole_numbers {
    ($($type:ty),*) => {$(
        impl Value for $type {
            fn expected() -> String {
                "a whole number".to_owned()
            }

            fn read(raw: &RawValue) -> Option<Self> {
                match raw {
                    RawValue::Integer(number) => Self::try_from(*number).ok(),
                    _ => raw.as_text()?.trim().replace('_', "").parse().ok(),
                }
            }

            fn show(&self) -> String {
                self.to_string()
            }
        }
    )*};
}

whole_numbers!(u16, u32, u64, usize);

impl Value for f64 {
    fn expected() -> String {
        "a number".to_owned()
    }

    fn read(raw: &RawValue) -> Option<Self> {
        match raw {
            RawValue::Float(number) => Some(*number),
            RawValue::Integer(number) => i32::try_from(*number).ok().map(f64::from),
            _ => raw.as_text()?.trim().parse().ok(),
        }
    }

    fn show(&self) -> String {
        self.to_string()
    }
}

impl Value for bool {
    fn expected() -> String {
        "true or false".to_owned()
    }

    fn read(raw: &RawValue) -> Option<Self> {
        match raw {
            RawValue::Bool(value) => Some(*value),
            _ => raw.as_text()?.trim().to_ascii_lowercase().parse().ok(),
        }
    }

    fn show(&self) -> String {
        self.to_string()
    }
}

impl Value for Duration {
    fn expected() -> String {
        // The final comma separates the examples from the bounds ("from … to …"). `ValueRule::expectation` removes it
        // if there are no bounds.
        "a time with its unit, such as \"500ms\", \"30s\" or \"1h 30m\",".to_owned()
    }

    fn read(raw: &RawValue) -> Option<Self> {
        duration::parse(raw.as_text()?.trim())
    }

    fn show(&self) -> String {
        format!("\"{}\"", duration::format(*self))
    }
}

impl Value for String {
    fn expected() -> String {
        "a text".to_owned()
    }

    fn read(raw: &RawValue) -> Option<Self> {
        Some(raw.as_text()?.trim().to_owned())
    }

    fn show(&self) -> String {
        // The text is not shortened, since the output of `check-config` can be saved as a settings file. Only URLs and
        // misplaced PEM are redacted, since no other text should hold a secret.
        if self.contains("://") || is_pem(self) { self.show_redacted() } else { toml_string(self.clone()) }
    }

    fn unredacted(&self) -> String {
        toml_string(self.clone())
    }

    fn show_redacted(&self) -> String {
        toml_string(redact(self))
    }
}

impl Value for PathBuf {
    fn expected() -> String {
        "the path of a file".to_owned()
    }

    fn read(raw: &RawValue) -> Option<Self> {
        raw.as_text().filter(|text| !text.is_empty()).map(PathBuf::from)
    }

    fn show(&self) -> String {
        toml_string(self.display().to_string())
    }

    fn file(&self) -> Option<&Path> {
        Some(self)
    }

    /// It may be the secret that belongs in the file.
    fn show_wrong_type(_: &RawValue) -> Option<String> {
        None
    }
}

impl Value for SocketAddr {
    fn expected() -> String {
        "an IP address and a port, such as \"127.0.0.1:50051\"".to_owned()
    }

    fn read(raw: &RawValue) -> Option<Self> {
        raw.as_text()?.trim().parse().ok()
    }

    fn show(&self) -> String {
        format!("\"{self}\"")
    }
}

impl Value for Vec<String> {
    fn expected() -> String {
        "a list of texts, such as [\"a\", \"b\"]".to_owned()
    }

    fn read(raw: &RawValue) -> Option<Self> {
        match raw.inline_list().as_ref().unwrap_or(raw) {
            RawValue::List(items) => items.iter().map(String::read).collect(),
            // In an environment variable, commas separate the items.
            RawValue::EnvText(text) => {
                read_quoted_list(text).or_else(|| Some(text.split(',').map(|word| word.trim().to_owned()).collect()))
            }
            _ => None,
        }
    }

    fn show(&self) -> String {
        format!("[{}]", self.iter().map(String::show).collect::<Vec<_>>().join(", "))
    }

    fn unredacted(&self) -> String {
        format!("{self:?}")
    }

    fn show_redacted(&self) -> String {
        format!("[{}]", self.iter().map(String::show_redacted).collect::<Vec<_>>().join(", "))
    }
}

/// Reads a list from a variable that has kept its quotation marks, as those of `docker run --env-file` do. They may be
/// around the list or around each item. `None` if there are none, or nothing is inside them.
fn read_quoted_list(text: &str) -> Option<Vec<String>> {
    let text = text.trim();
    let mark = text.chars().next().filter(|first| ['"', '\''].contains(first))?;
    let inside = text.strip_circumfix(mark, mark)?;
    let mut items: Vec<String> = match RawValue::EnvText(inside.to_owned()).inline_list() {
        Some(RawValue::List(items)) => items.iter().map(String::read).collect::<Option<_>>()?,
        _ => inside.split(',').map(|item| item.trim().trim_matches(mark).to_owned()).collect(),
    };
    items.retain(|item| !item.trim().is_empty());
    (!items.is_empty()).then_some(items)
}

/// An enum that is written in the settings as one of a few fixed words. [`setting_enum!`] defines one.
pub(crate) trait EnumValue: Copy + PartialOrd + 'static {
    /// Every value, in the order in which errors list them.
    const VALUES: &'static [Self];

    /// The name of this value in the settings.
    fn word(self) -> &'static str;
}

/// Defines a [named enum](postrider_primitives::named_enum!) that a setting can have as its value.
macro_rules! setting_enum {
    ($(#[$attribute:meta])* pub enum $type:ident $values:tt) => {
        postrider_primitives::named_enum! { $(#[$attribute])* pub enum $type $values }

        impl $crate::reader::EnumValue for $type {
            const VALUES: &'static [Self] = &Self::ALL;

            fn word(self) -> &'static str {
                self.as_str()
            }
        }
    };
}
pub(crate) use setting_enum;

/// The words as alternatives: `"a", "b" or "c"`.
pub(crate) fn one_of<'a>(words: impl Iterator<Item = &'a str>) -> String {
    let words: Vec<String> = words.map(|word| format!("\"{word}\"")).collect();
    match words.split_last() {
        Some((last, others)) if !others.is_empty() => format!("{} or {last}", others.join(", ")),
        _ => words.concat(),
    }
}

impl<T: EnumValue> Value for T {
    fn expected() -> String {
        one_of(T::VALUES.iter().copied().map(T::word))
    }

    fn read(raw: &RawValue) -> Option<Self> {
        let text = raw.as_text()?.trim();
        T::VALUES.iter().copied().find(|value| value.word().eq_ignore_ascii_case(text))
    }

    fn show(&self) -> String {
        format!("\"{}\"", self.word())
    }
}

/// One or more of the named values, in any order.
impl<T: EnumValue + Ord> Value for BTreeSet<T> {
    fn expected() -> String {
        format!("a list of one or more of {},", T::expected())
    }

    fn read(raw: &RawValue) -> Option<Self> {
        let words = Vec::<String>::read(raw)?;
        let values = words.into_iter().map(|word| T::read(&RawValue::EnvText(word))).collect::<Option<Self>>()?;
        (!values.is_empty()).then_some(values)
    }

    fn show(&self) -> String {
        format!("[{}]", self.iter().map(T::show).collect::<Vec<_>>().join(", "))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn secrets_in_a_url_are_not_shown() {
        for (text, shown) in [
            ("https://user:secret@host/path", "https://***@host/path"),
            ("https://us@er:sec@ret@host", "https://***@host"),
            ("https://host/path?key=secret", "https://host/path?***"),
            ("postgres://u:secret@/db?host=/run&password=secret", "postgres://***@/db?***"),
            ("user:secret@host", "***@host"),
            ("postgres://user:se?cret@host/db", "postgres://***@host/db"),
            ("-----BEGIN PRIVATE KEY-----\nsecret", "***"),
            ("smtp.example.com", "smtp.example.com"),
        ] {
            assert_eq!(redact(text), shown);
        }
    }

    #[test]
    fn an_environment_variable_is_parsed_by_the_type_of_its_setting() {
        let env_text = |text: &str| RawValue::EnvText(text.to_owned());
        assert_eq!(u32::read(&env_text("1_000")), Some(1000));
        assert_eq!(String::read(&env_text("1000")), Some("1000".to_owned()));
        assert_eq!(f64::read(&env_text("0.25")), Some(0.25));
        assert_eq!(Duration::read(&env_text("1h 30m")), Some(Duration::from_secs(5400)));
        assert_eq!(Vec::<String>::read(&env_text("a, b")), Some(vec!["a".to_owned(), "b".to_owned()]));
    }

    #[test]
    fn a_duration_is_printed_readably_and_parsed_back() {
        for text in ["0s", "500ms", "30s", "1h 30m", "1day", "7days", "90days", "400days 12h", "365days 1ms"] {
            let time = Duration::read(&RawValue::Text(text.to_owned())).expect(text);
            assert_eq!(time.show(), format!("\"{text}\""));
        }
    }

    #[test]
    fn a_number_is_not_a_text_and_a_duration_needs_a_unit() {
        assert_eq!(String::read(&RawValue::Integer(5)), None);
        assert_eq!(Duration::read(&RawValue::Integer(5)), None);
        assert_eq!(u16::read(&RawValue::Integer(70_000)), None);
        assert_eq!(u32::read(&RawValue::Integer(-1)), None);
        assert_eq!(u32::read(&RawValue::Text("five".to_owned())), None);
    }
}
