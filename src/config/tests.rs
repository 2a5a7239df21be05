//! Checks that `docs/configuration.md` matches the settings structs, and that the settings template can be loaded.
//!
//! That page, called the reference here, has tables with the columns "setting", "default" and "meaning":
//!
//! - A row names a path, and may add further keys of the same table. It has one default for all, or one for each.
//! - A default is written as `check-config` prints it. Plain words mean that the setting has no value by default.
//! - A row of a provider applies to the kinds that its meaning lists before a colon. Without such a list it applies to
//!   the kinds in the table's header row, or else to all kinds that have the setting.

use std::{collections::BTreeSet, fs};

use super::{
    Settings, SettingsErrors, load_in, providers::kinds::Kind, reader::section::entries,
    variable_names::with_every_table,
};

const REFERENCE: &str = include_str!("../../docs/configuration.md");
const TEMPLATE: &str = include_str!("../../deploy/postrider.toml");

/// A setting of the program.
struct Setting {
    path: String,
    /// The kind of provider that has it.
    kind: Option<&'static str>,
    default: Option<String>,
}

/// A setting as a row of the reference describes it.
struct Row<'a> {
    path: String,
    /// The provider kinds that the row applies to. Empty means all kinds that have the setting.
    kinds: Vec<&'a str>,
    default: &'a str,
}

/// Lists every setting. Tables whose keys the user chooses, such as `clients`, get one entry called `NAME`.
fn settings() -> Vec<Setting> {
    let settings = entries(with_every_table("NAME")).into_iter().map(|entry| {
        let path = format!("{}.{}", entry.table.replace("[0]", ""), entry.key);
        let kind = Kind::all().map(Kind::name).find(|kind| path.starts_with(&format!("providers.{kind}.")));
        let path = kind.map_or_else(|| path.clone(), |kind| path.replacen(kind, "NAME", 1));
        Setting { path, kind, default: entry.value.filter(|value| entry.key != "kind" && value != "\"EXAMPLE\"") }
    });
    settings.collect()
}

/// The texts between backticks.
fn quoted(text: &str) -> Vec<&str> {
    text.split('`').skip(1).step_by(2).collect()
}

fn rows(reference: &str) -> Vec<Row<'_>> {
    let mut rows = Vec::new();
    for table in reference.split("\n\n").filter(|block| block.starts_with("| setting")) {
        let mut lines = table.lines().map(|line| line.split('|').skip(1).map(str::trim).collect::<Vec<_>>());
        let kinds_of_table = quoted(lines.next().unwrap()[0]);
        for cells in lines.skip(1) {
            let own_kinds = cells[2].split_once("`: ").filter(|(before, _)| before.starts_with('`'));
            let kinds = own_kinds.map_or_else(|| kinds_of_table.clone(), |(before, _)| quoted(before));
            let defaults = if cells[1].starts_with('`') { cells[1].split("`, `").collect() } else { vec![cells[1]] };
            let names = quoted(cells[0]);
            assert!([1, names.len()].contains(&defaults.len()), "{cells:?}");
            let (table, first) = names[0].rsplit_once('.').unwrap();
            let keys = std::iter::once(first).chain(names[1..].iter().copied());
            for (key, default) in keys.zip(defaults.into_iter().cycle()) {
                rows.push(Row { path: format!("{table}.{key}"), kinds: kinds.clone(), default });
            }
        }
    }
    rows
}

impl Row<'_> {
    fn has_default_of(&self, setting: &Setting) -> bool {
        match (&setting.default, self.default) {
            (Some(value), shown) => shown.trim_matches('`') == value,
            (None, shown) => !shown.starts_with('`'),
        }
    }
}

/// Lists the differences between the reference and the settings structs.
fn differences(reference: &str) -> BTreeSet<String> {
    let (settings, rows) = (settings(), rows(reference));
    let mut differences = BTreeSet::new();
    for setting in &settings {
        // `events.webhook` is documented by the rows of `clients.NAME.webhook`, and a client's policy by the rows of
        // `policy`. A client's policy has no defaults of its own.
        let path = setting.path.replace("events.webhook.", "clients.NAME.webhook.");
        let (path, has_default) = path
            .strip_prefix("clients.NAME.policy.")
            .map_or((path.clone(), true), |key| (format!("policy.{key}"), false));
        let is_for_kind =
            |row: &&Row<'_>| row.kinds.is_empty() || row.kinds.contains(&setting.kind.unwrap_or_default());
        let difference = match rows.iter().filter(|row| row.path == path).filter(is_for_kind).collect::<Vec<_>>()[..] {
            [] => "no row",
            [row] if has_default && !row.has_default_of(setting) => "wrong default",
            [_] => continue,
            _ => "several rows",
        };
        differences.insert(format!("{path}: {difference}"));
    }
    for row in &rows {
        let kinds: Vec<_> =
            settings.iter().filter(|setting| setting.path == row.path).map(|setting| setting.kind).collect();
        if kinds.is_empty() || row.kinds.iter().any(|&kind| !kinds.contains(&Some(kind))) {
            differences.insert(format!("{}: no such setting", row.path));
        }
    }
    differences
}

#[test]
fn every_setting_is_described_with_its_default() {
    assert_eq!(differences(REFERENCE), BTreeSet::new());
}

#[test]
fn a_missing_row_is_found() {
    let rows: Vec<&str> = REFERENCE.lines().filter(|line| line.starts_with("| `")).collect();
    assert!(rows.len() > 100, "{rows:?}");
    for row in rows {
        let found = differences(&REFERENCE.replace(&format!("{row}\n"), ""));
        assert!(found.iter().any(|difference| difference.ends_with(": no row")), "{row}");
    }
}

#[test]
fn a_wrong_row_is_found() {
    for (right, wrong, expected) in [
        ("jitter` | `0.1`", "jitter` | `0.2`", "retry.jitter: wrong default"),
        ("jitter` | `0.1`", "jitter` | none", "retry.jitter: wrong default"),
        ("max_connection_age` | none", "max_connection_age` | `\"1h\"`", "server.max_connection_age: wrong default"),
        ("`\"5s\"`, `\"1h\"`", "`\"5s\"`, `\"2h\"`", "clients.NAME.webhook.ceiling: wrong default"),
        ("`\"us\"` | `mailgun`", "`\"eu\"` | `mailgun`", "providers.NAME.region: wrong default"),
        ("`postmark`: ", "`brevo`: ", "providers.NAME.message_stream: no such setting"),
        ("`retry.jitter`", "`retry.jitter`, `spread`", "retry.spread: no such setting"),
        ("`retry.jitter`", "`retry.jitter`, `growth`", "retry.growth: several rows"),
    ] {
        let found = differences(&REFERENCE.replace(right, wrong));
        assert!(found.contains(expected), "{wrong}: {found:?}");
    }
}

fn load(text: &str, variables: &[(&str, &str)]) -> Result<Settings, SettingsErrors> {
    let folder = tempfile::tempdir().unwrap();
    fs::write(folder.path().join("postrider.toml"), text).unwrap();
    load_in(folder.path(), None, variables.iter().copied())
}

#[test]
fn the_template_is_refused_until_it_names_a_provider() {
    let variables = [
        ("POSTRIDER_DATABASE__URL", "postgres://postrider@localhost/postrider"),
        ("POSTRIDER_PROVIDERS__RELAY__KIND", "smtp"),
        ("POSTRIDER_PROVIDERS__RELAY__HOST", "smtp.example.com"),
        ("POSTRIDER_CHAINS__DEFAULT", "relay"),
    ];
    let errors = load(TEMPLATE, &variables[..1]).unwrap_err().to_string();
    assert!(errors.contains("chains.default: missing"), "{errors}");
    assert_eq!(load(TEMPLATE, &variables).unwrap().warnings(), Vec::<String>::new());
}

#[test]
fn the_template_with_every_line_turned_on_lacks_only_its_files() {
    let is_setting = |text: &&str| text.starts_with(|first: char| first == '[' || first.is_ascii_lowercase());
    let lines: Vec<&str> =
        TEMPLATE.lines().map(|line| line.strip_prefix('#').filter(is_setting).unwrap_or(line)).collect();
    let text = lines.join("\n").replace("_file = \"/", "_file = \"/nonexistent/");
    let errors = load(&text, &[]).unwrap_err();
    assert_eq!(errors.lines().len(), text.matches("/nonexistent/").count(), "{errors}");
    assert!(errors.lines().iter().all(|line| line.contains("cannot be read")), "{errors}");
}

#[test]
fn a_header_for_a_relay_is_one_line_whose_name_begins_with_x() {
    let text = "database.url = 'postgres://localhost/a'\n[providers.relay]\nkind = 'smtp'\nhost = 'smtp.example.com'";
    let with = |headers| load(text, &[("POSTRIDER_PROVIDERS__RELAY__HEADERS", headers)]);
    assert!(with("X-PM-Message-Stream: receipts, x-a:b").is_ok());
    for headers in ["X-A", "X-A: ", "Bcc: a@example.com", "X-A B: c", "X-A: é", r#"["X-A: b\r\nBcc: c"]"#] {
        let error = with(headers).expect_err(headers).to_string();
        assert!(error.contains("providers.relay.headers") && error.contains("X-Name: value"), "{error}");
    }
}

#[test]
fn phrases_work_if_their_variable_has_kept_its_quotes() {
    let text = "database.url = 'postgres://localhost/a'\nproviders.relay = { kind = 'smtp', host = 'smtp.example.com' }\n\
                clients.shop.key = 'postrider_5b1f0c7e9a2d4c6880e3f7a1b9d5c2e4'";
    let both = &["password reset", "your code"][..];
    for (value, expected) in [
        (r#""password reset,your code""#, both),
        ("'password reset, your code,'", both),
        (r#""password reset", "your code""#, both),
        (r#"'["password reset", "your code"]'"#, both),
        (r#""Shop" code,it's you"#, &[r#""Shop" code"#, "it's you"]),
        (r#""""#, &[r#""""#]),
    ] {
        let settings = load(text, &[("POSTRIDER_CLIENTS__SHOP__SENSITIVE_SUBJECTS", value)]).unwrap();
        assert_eq!(settings.clients["shop"].sensitive_subjects, expected, "{value}");
    }
}
