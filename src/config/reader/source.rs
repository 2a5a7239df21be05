//! The sources of settings: one TOML file and the environment, merged into one tree that remembers where each value
//! came from.

use std::{
    collections::{BTreeMap, BTreeSet, btree_map::Entry},
    env,
    ffi::OsString,
    io,
    os::unix::fs::FileTypeExt as _,
    path::{Path, PathBuf},
};

use parking_lot::Mutex;
use secrecy::SecretString;

use super::{
    Node, RawValue, SettingsProblems, Table, ValueOrigin, same_name,
    section::{SettingEntry, entries},
    tree::{read_document, read_inline},
};
use crate::{Settings, text_file::read_text};

const FILE_VARIABLE: &str = "POSTRIDER_CONFIG";

/// The CLI's client commands read `POSTRIDER_CA_FILE` and `POSTRIDER_KEY_FILE`. These names look like settings whose
/// table was forgotten, but they must not cause a warning.
const CLIENT_COMMAND_VARIABLES: [&str; 2] = ["CA_FILE", "KEY_FILE"];

/// The only array of tables.
const ROUTES: &str = "routes";

/// The tables whose entries the user names. They are empty by default.
const NAMED_TABLES: [&str; 4] = ["chains", "clients", "intake", "providers"];

/// The prefix of variables that hold settings.
const PREFIX: &str = "POSTRIDER_";

/// The separator between two levels in a variable's name.
const SEPARATOR: &str = "__";

/// The variables that hosting platforms set.
const DATABASE_URL: &str = "DATABASE_URL";
const PORT: &str = "PORT";

/// The environment variables for Postrider that are valid Unicode and not empty, by name.
#[derive(Clone)]
pub(crate) struct Environment(BTreeMap<String, String>);

impl Environment {
    /// Keeps the variables that Postrider reads, without the white space around their values. An empty variable counts as
    /// not set.
    pub(crate) fn new<K, V>(variables: impl IntoIterator<Item = (K, V)>, problems: &mut SettingsProblems) -> Self
    where
        K: Into<OsString>,
        V: Into<OsString>,
    {
        let mut kept = BTreeMap::new();
        for (name, value) in variables {
            let Ok(name) = name.into().into_string() else { continue };
            let is_own = name.starts_with(PREFIX);
            if !is_own && name != DATABASE_URL && name != PORT {
                continue;
            }
            match value.into().into_string() {
                Ok(value) if value.is_empty() => {}
                Ok(value) => {
                    // A password may begin or end with a space.
                    let is_password = name.to_uppercase().ends_with("__PASSWORD");
                    let value = if is_password { value.trim_end_matches(['\r', '\n']) } else { value.trim() };
                    kept.insert(name, value.to_owned());
                }
                Err(_) if is_own => problems.add_line("", format!("{name}: expected UTF-8")),
                Err(_) => {}
            }
        }
        Self(kept)
    }

    /// Finds the settings file. The order is `explicit`, then the file that `POSTRIDER_CONFIG` names, then
    /// `postrider.toml` in `directory` if it exists.
    pub(crate) fn locate(&self, explicit: Option<&Path>, directory: &Path) -> Option<PathBuf> {
        if let Some(file) = explicit {
            return Some(file.to_owned());
        }
        if let Some(file) = self.0.get(FILE_VARIABLE) {
            return Some(PathBuf::from(file));
        }
        let default = directory.join("postrider.toml");
        if !default.exists() {
            return None;
        }
        Some(default.trim_prefix(".").to_owned())
    }

    /// Overrides values in the tree with the environment variables: first with those for whole tables, then with those
    /// for single settings.
    pub(crate) fn overlay(&self, tree: &mut Table, problems: &mut SettingsProblems) {
        for table in top_level_tables(&entries(Settings::default())).into_iter().chain([ROUTES]) {
            self.overlay_table(table, tree, problems);
        }
        for (name, value) in &self.0 {
            // Any other variable without `__` is not a setting. It is no error either: for a service named
            // `postrider`, Kubernetes sets variables such as `POSTRIDER_PORT`.
            let levels = name.strip_prefix(PREFIX).unwrap_or_default().split(SEPARATOR);
            let path: Vec<String> = levels.map(str::to_lowercase).collect();
            if path.len() > 1 {
                insert(tree, &path, "", name, value, problems);
            }
        }
    }

    /// Takes `DATABASE_URL` if the tree has no URL. `dev`, `demo` and `bench` do not call this: on a developer's machine,
    /// the variable names the database of an application.
    pub(crate) fn add_database_url(&self, tree: &mut Table, problems: &mut SettingsProblems) {
        let is_given = tree.get("database").is_some_and(|node| match &node.value {
            RawValue::Table(table) => table.contains_key("url") || table.contains_key("url_file"),
            _ => true,
        });
        if let Some(url) = self.0.get(DATABASE_URL).filter(|_| !is_given) {
            insert(tree, &["database", "url"].map(str::to_owned), "", DATABASE_URL, url, problems);
        }
    }

    /// The number in `PORT`, if that is set. The error is a value that is no port.
    pub(crate) fn port(&self) -> Result<Option<u16>, &str> {
        self.0.get(PORT).map(|value| value.parse().map_err(|_| value.as_str())).transpose()
    }

    /// Applies the variable that holds a whole top-level table, such as `POSTRIDER_CLIENTS`.
    fn overlay_table(&self, table: &str, tree: &mut Table, problems: &mut SettingsProblems) {
        let name = table_variable(table);
        let Some(text) = self.0.get(&name) else { return };
        let value = match read_inline(&name, text) {
            Some(Ok(value)) => value,
            Some(Err(cause)) => return problems.add_line(table, format!("{name}: not valid TOML: {cause}")),
            // The text does not begin like inline TOML. For routes, pass it on, so that it is reported as an error when
            // the settings are read. For a table, ignore it: `table_warning` warns of it.
            None if table == ROUTES => RawValue::EnvText(text.clone()),
            None => return,
        };
        merge(tree, table.to_owned(), Node { origin: ValueOrigin::Variable(name), value });
    }

    /// Whether the tree or a variable has settings of this table.
    pub(crate) fn has_table(&self, tree: &Table, table: &str) -> bool {
        let variable = table_variable(table);
        let prefix = format!("{variable}{SEPARATOR}");
        tree.contains_key(table)
            || self.0.keys().any(|name| *name == variable || name.to_uppercase().starts_with(&prefix))
    }

    /// Adds a problem for each variable that would name a known setting if it had two underscores between levels.
    pub(crate) fn find_single_underscores<'a>(
        &self,
        known: impl IntoIterator<Item = &'a SettingEntry>,
        problems: &mut SettingsProblems,
    ) {
        for SettingEntry { table, key, .. } in known {
            let intended = format!("{table}.{key}").replace('-', "_").to_uppercase();
            let single = format!("{PREFIX}{}", intended.replace('.', "_"));
            if self.0.contains_key(&single) {
                let double = format!("{PREFIX}{}", intended.replace('.', SEPARATOR));
                let section = table.split(['.', '[']).next().unwrap_or_default();
                problems.add_line(section, format!("{single}: unknown setting, did you mean {double}?"));
            }
        }
    }
}

/// The variable that has given each setting, and each table that the file lacks, by path.
#[derive(Clone, Debug, Default)]
pub struct Variables(BTreeMap<String, String>);

impl Variables {
    pub(crate) fn new(read: &SettingsProblems) -> Self {
        let variables = read.origins.iter().filter_map(|(path, origin)| match origin {
            ValueOrigin::Variable(name) if name.starts_with(PREFIX) => Some((path.clone(), name.clone())),
            _ => None,
        });
        Self(variables.collect())
    }

    pub(super) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Says where in the environment a setting or table is changed, with names in backticks; `None` if it belongs in
    /// the file. A setting that is not given belongs where its table is.
    pub fn describe(&self, path: &str) -> Option<String> {
        let file = self.0.get(&format!("{path}_file"));
        if let Some(variable) = file.filter(|variable| variable.contains(SEPARATOR)) {
            return Some(format!("the file that `{variable}` names"));
        }
        let own = self.0.get(path).or(file);
        let variable = own.or_else(|| path.rmatch_indices('.').find_map(|(end, _)| self.0.get(&path[..end])))?;
        let by_path = table_variable(&path.replace('.', SEPARATOR).replace('-', "_"));
        Some(if !variable.contains(SEPARATOR) {
            format!("`{path}` in `{variable}`")
        } else if self.0.keys().any(|other| other.starts_with(&format!("{path}."))) {
            format!("`{by_path}{SEPARATOR}*`")
        } else {
            format!("`{}`", own.unwrap_or(&by_path))
        })
    }
}

/// Warns of environment variables that have no effect because their name is incomplete: a setting without its table
/// (`POSTRIDER_LOG_LEVEL`), or a table without a setting (`POSTRIDER_DATABASE`).
pub(crate) fn warnings(settings: &[SettingEntry]) -> Vec<String> {
    let top_level = settings.iter().filter(|setting| !setting.table.contains('.'));
    let mut warnings: Vec<String> = top_level.filter_map(setting_warning).collect();
    warnings.extend(top_level_tables(settings).into_iter().filter_map(table_warning));
    warnings
}

/// The names of the top-level tables. `settings` are the entries of the default settings.
fn top_level_tables(settings: &[SettingEntry]) -> BTreeSet<&str> {
    let tables = settings.iter().map(|setting| setting.table.as_str());
    tables.filter(|table| !table.contains('.')).chain(NAMED_TABLES).collect()
}

fn table_variable(table: &str) -> String {
    format!("{PREFIX}{}", table.to_uppercase())
}

fn setting_warning(setting: &SettingEntry) -> Option<String> {
    let key = setting.key.to_uppercase();
    if CLIENT_COMMAND_VARIABLES.contains(&key.as_str()) || env::var_os(format!("{PREFIX}{key}")).is_none() {
        return None;
    }
    let intended = format!("{PREFIX}{}{SEPARATOR}{key}", setting.table.to_uppercase());
    Some(format!("{PREFIX}{key}: is ignored, did you mean {intended}?"))
}

fn table_warning(table: &str) -> Option<String> {
    let name = table_variable(table);
    env::var(&name).ok().filter(|text| !text.is_empty() && read_inline(&name, text).is_none())?;
    Some(format!(
        "{name}: is ignored, expected a variable for each setting, beginning with {name}{SEPARATOR}, or a table \
         such as {{ key = \"value\" }}"
    ))
}

/// Puts a node into a table. Two tables are merged key by key; any other value replaces the earlier one.
fn merge(table: &mut Table, key: String, node: Node) {
    match (table.get_mut(&key).map(|earlier| &mut earlier.value), node.value) {
        (Some(RawValue::Table(earlier)), RawValue::Table(later)) => {
            for (key, node) in later {
                merge(earlier, key, node);
            }
        }
        (_, value) => {
            table.insert(key, Node { origin: node.origin, value });
        }
    }
}

/// The key that a part of a variable's name stands for. The name of a variable cannot spell case, `-` or `.`, so it
/// matches a key of the table that differs only in those.
fn find_key(table: &Table, part: &str) -> String {
    let same = table.keys().find(|key| same_name(key, part));
    let key = same.or_else(|| table.keys().find(|key| same_name(&key.replace('.', "_"), part)));
    key.map_or(part, String::as_str).to_owned()
}

/// Sets the value of a variable at `path`, and creates the tables on the way. `parent` is the path of `table`.
fn insert(
    table: &mut Table,
    path: &[String],
    parent: &str,
    variable: &str,
    value: &str,
    problems: &mut SettingsProblems,
) {
    let [first, rest @ ..] = path else { return };
    let first = find_key(table, first);
    let origin = ValueOrigin::Variable(variable.to_owned());
    if rest.is_empty() {
        table.insert(first, Node { origin, value: RawValue::EnvText(value.to_owned()) });
        return;
    }
    let node = table.entry(first.clone()).or_insert_with(|| Node { origin, value: RawValue::Table(Table::new()) });
    let current = format!("{parent}{first}");
    if current == ROUTES {
        // A variable cannot set a single route. Store its text in place of the list, so that reading the settings fails
        // with an error that says how routes are written.
        *node = Node { origin: ValueOrigin::Variable(variable.to_owned()), value: RawValue::EnvText(value.to_owned()) };
        return;
    }
    if !matches!(node.value, RawValue::Table(_)) {
        problems.set_origin(&current, &node.origin);
        problems.add(&current, None, "expected a table");
        node.value = RawValue::Table(Table::new());
    }
    if let RawValue::Table(inner) = &mut node.value {
        insert(inner, rest, &format!("{current}."), variable, value, problems);
    }
}

/// Parses the file. Syntax errors become problems that do not quote the file, since it may hold secrets.
pub(crate) fn read_file(path: &Path, problems: &mut SettingsProblems) -> Table {
    let text = match read_caching_pipes(path) {
        Ok(text) => text,
        Err(error) => {
            problems.add_line("", format!("{}: cannot be read: {error}", path.display()));
            return Table::new();
        }
    };
    let (table, causes) = read_document(&text);
    causes.iter().for_each(|cause| problems.add_line("", format!("{}: not valid TOML: {cause}", path.display())));
    table
}

/// Reads a secret from a file, without the final line break; `None` if the file is empty.
pub fn read_secret(file: &Path) -> io::Result<Option<SecretString>> {
    let text = read_caching_pipes(file)?;
    Ok(Some(text.trim_end_matches(['\r', '\n'])).filter(|secret| !secret.is_empty()).map(SecretString::from))
}

/// Reads a text file. A pipe can be read only once, so its text is kept for reloads.
fn read_caching_pipes(file: &Path) -> io::Result<String> {
    static PIPES: Mutex<BTreeMap<PathBuf, String>> = Mutex::new(BTreeMap::new());
    if !file.metadata()?.file_type().is_fifo() {
        return read_text(file);
    }
    match PIPES.lock().entry(file.to_owned()) {
        Entry::Occupied(cached) => Ok(cached.get().clone()),
        Entry::Vacant(entry) => Ok(entry.insert(read_text(file)?).clone()),
    }
}
