//! The tree of values that settings are read from, and its parser for TOML. Each value remembers where it came from.

use std::{collections::BTreeMap, fmt};

use toml::de::{DeTable, DeValue};

use crate::text_file::find_typographic;

#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum ValueOrigin {
    /// A line of the file, counted from 1.
    Line(usize),
    /// An environment variable.
    Variable(String),
}

impl fmt::Display for ValueOrigin {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            ValueOrigin::Line(line) => write!(f, "line {line}"),
            ValueOrigin::Variable(name) => f.write_str(name),
        }
    }
}

/// A parsed TOML table: values by key. The values may be secret, so [`Node`] and [`RawValue`] have no `Debug`.
pub(crate) type Table = BTreeMap<String, Node>;

#[derive(Clone)]
pub(crate) struct Node {
    pub origin: ValueOrigin,
    pub value: RawValue,
}

/// A value whose expected type is not known yet.
#[derive(Clone)]
pub(crate) enum RawValue {
    Text(String),
    Integer(i64),
    Float(f64),
    Bool(bool),
    List(Vec<RawValue>),
    Table(Table),
    /// The text of an environment variable, which may stand for any type.
    EnvText(String),
    /// A value that no setting can have, such as a date.
    Other(String),
}

/// Parses the text of a file as far as possible. Also returns its syntax errors, which do not quote the text.
pub(super) fn read_document(text: &str) -> (Table, Vec<String>) {
    let reader = TomlReader { text, variable: None };
    let (table, errors) = DeTable::parse_recoverable(text);
    let mut causes: Vec<String> = errors.iter().map(|error| reader.explain(error)).collect();
    // One character can cause several errors.
    causes.dedup();
    (reader.table(table.get_ref()), causes)
}

/// Parses the text of a variable as an inline TOML array or table; `None` if it does not begin like one. Quotes around
/// the text are dropped, since `docker run --env-file` passes them on. The error does not quote the text.
pub(crate) fn read_inline(variable: &str, text: &str) -> Option<Result<RawValue, String>> {
    let text = text.trim().trim_matches(['"', '\'']);
    if !text.starts_with(['[', '{']) {
        return None;
    }
    let reader = TomlReader { text, variable: Some(variable) };
    Some(DeValue::parse(text).map(|value| reader.raw(value.get_ref())).map_err(|error| reader.explain(&error)))
}

/// Converts parsed TOML into a [`Table`]. It holds the text, to turn byte offsets into line numbers.
struct TomlReader<'a> {
    text: &'a str,
    /// The variable that holds the text; `None` for the file.
    variable: Option<&'a str>,
}

impl TomlReader<'_> {
    fn line_at(&self, offset: usize) -> usize {
        self.text.bytes().take(offset).filter(|&byte| byte == b'\n').count() + 1
    }

    fn explain(&self, error: &toml::de::Error) -> String {
        let Some(span) = error.span() else { return error.message().to_owned() };
        let typographic = find_typographic(self.text, span.start);
        typographic.unwrap_or_else(|| format!("{} (line {})", error.message(), self.line_at(span.start)))
    }

    fn table(&self, table: &DeTable<'_>) -> Table {
        let mut nodes = Table::new();
        for (key, value) in table.iter() {
            let origin = match self.variable {
                Some(name) => ValueOrigin::Variable(name.to_owned()),
                None => ValueOrigin::Line(self.line_at(key.span().start)),
            };
            nodes.insert(key.get_ref().to_string(), Node { origin, value: self.raw(value.get_ref()) });
        }
        nodes
    }

    fn raw(&self, value: &DeValue<'_>) -> RawValue {
        match value {
            DeValue::String(text) => RawValue::Text(text.to_string()),
            DeValue::Boolean(value) => RawValue::Bool(*value),
            DeValue::Integer(number) => i64::from_str_radix(number.as_str(), number.radix())
                .map_or_else(|_| RawValue::Other(number.as_str().to_owned()), RawValue::Integer),
            DeValue::Float(number) => {
                number.as_str().parse().map_or_else(|_| RawValue::Other(number.as_str().to_owned()), RawValue::Float)
            }
            DeValue::Array(items) => RawValue::List(items.iter().map(|item| self.raw(item.get_ref())).collect()),
            DeValue::Datetime(_) => RawValue::Other("a date".to_owned()),
            DeValue::Table(table) => RawValue::Table(self.table(table)),
        }
    }
}
