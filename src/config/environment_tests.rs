//! Checks that the environment alone can give every setting.

use std::{collections::BTreeMap, fs};

use secrecy::SecretString;

use super::{
    Fingerprint, Pem, Settings,
    reader::{
        MASK, RawValue, Section, SettingsProblems, Table, Value, ValueRule, Visitor,
        pem::text_setting,
        section::entries,
        source::{Environment, read_file},
        tree::read_inline,
    },
    variable_names::with_every_table,
};

/// Values in TOML, of which at least one must suit each setting. Bounds and the words of enums are tried as well.
const SAMPLES: [&str; 9] = [
    "\"some text\"",
    "true",
    "false",
    "7",
    "\"7s\"",
    "\"127.0.0.1:7\"",
    "[\"A\", \"B\"]",
    "[\"sha256:ba7816bf8f01cfea414140de5dae2223b00361a396177a9cb410ff61f20015ad\"]",
    "\"other text\"",
];

/// A value for one setting.
struct Sample {
    path: String,
    toml: String,
    /// What `check-config` prints for it.
    shown: String,
}

/// Chooses a value other than the default for each setting that it visits.
#[derive(Default)]
struct Sampler {
    table: String,
    samples: Vec<Sample>,
}

impl Sampler {
    fn add(&mut self, key: &str, toml: &str, shown: &str) {
        let path = format!("{}{key}", self.table);
        self.samples.push(Sample { path, toml: toml.to_owned(), shown: shown.to_owned() });
    }
}

impl Visitor for Sampler {
    fn setting<T: Value>(&mut self, key: &str, value: Option<T>, rule: ValueRule<T>) -> Option<T> {
        assert!(!key.ends_with("_file"), "{key} needs a form without a file");
        // The kind of a provider decides which other settings it has, so it stays.
        if let ("kind", Some(kind)) = (key, &value) {
            self.add(key, &kind.show(), &kind.show());
            return value;
        }
        let mut candidates = SAMPLES.map(str::to_owned).to_vec();
        for word in T::expected().split('"').skip(1).step_by(2) {
            candidates.extend([format!("{word:?}"), format!("[{word:?}]")]);
        }
        if let ValueRule::Within(bounds) = &rule {
            candidates.extend([bounds.start().show(), bounds.end().show()]);
        }
        let is_suitable = |sample: &T| {
            Some(sample) != value.as_ref() && !matches!(&rule, ValueRule::Within(bounds) if !bounds.contains(sample))
        };
        let chosen = candidates.iter().find_map(|toml| Some((toml, T::read(&parse(toml)).filter(is_suitable)?)));
        let (toml, sample) = chosen.unwrap_or_else(|| panic!("no sample suits {}{key}", self.table));
        self.add(key, toml, &sample.show());
        value
    }

    fn secret(&mut self, key: &str, value: Option<SecretString>) -> Option<SecretString> {
        self.add(key, "\"[a, secret\"", MASK);
        value
    }

    fn pem(&mut self, file_key: &str, value: Option<Pem>, _: ValueRule<Pem>) -> Option<Pem> {
        self.add(text_setting(file_key), "\"-----BEGIN CERTIFICATE-----\\nAAAA\"", MASK);
        value
    }

    fn section<S: Section>(&mut self, key: &str, section: S) -> S {
        let parent = self.table.clone();
        self.table = format!("{parent}{key}.");
        let section = section.visit(self);
        self.table = parent;
        section
    }

    fn sections<S: Section>(&mut self, key: &str, current: BTreeMap<String, S>, _: fn() -> S) -> BTreeMap<String, S> {
        assert!(!current.is_empty(), "{key} needs an entry in `with_every_table`");
        let mut visited = BTreeMap::new();
        for (name, section) in current {
            let section = self.section(&format!("{key}.{name}"), section);
            visited.insert(name, section);
        }
        visited
    }

    fn list<S: Section + Default>(&mut self, key: &str, _: Vec<S>) -> Vec<S> {
        vec![self.section(&format!("{key}[0]"), S::default())]
    }

    fn values<T: Value>(&mut self, key: &str, current: BTreeMap<String, T>) -> BTreeMap<String, T> {
        self.setting::<T>(&format!("{key}.name"), None, ValueRule::Any);
        current
    }
}

fn parse(toml: &str) -> RawValue {
    let Some(Ok(RawValue::List(mut items))) = read_inline("", &format!("[{toml}]")) else { panic!("{toml}") };
    items.remove(0)
}

/// The value as a user writes it in a variable: without quotes and brackets.
fn plain(value: &RawValue) -> String {
    match value {
        RawValue::Text(text) => text.clone(),
        RawValue::List(items) => items.iter().map(plain).collect::<Vec<_>>().join(","),
        other => other.show(),
    }
}

/// Reads the settings, and ignores that the samples do not fit together.
fn read(tree: Table, variables: Vec<(String, String)>) -> Settings {
    let problems = &mut SettingsProblems::default();
    let environment = Environment::new(variables, problems);
    Settings::read(tree, None, &environment, problems)
}

#[test]
fn the_environment_alone_gives_the_same_settings_as_a_file_with_every_key() {
    let mut sampler = Sampler::default();
    with_every_table("name").visit(&mut sampler);
    assert!(sampler.samples.len() > 300);

    let (mut lines, mut route, mut variables) = (Vec::new(), Vec::new(), Vec::new());
    for Sample { path, toml, .. } in &sampler.samples {
        if let Some(key) = path.strip_prefix("routes[0].") {
            route.push(format!("{key} = {toml}"));
        } else {
            lines.push(format!("{path} = {toml}"));
            variables.push((format!("POSTRIDER_{}", path.to_uppercase().replace('.', "__")), plain(&parse(toml))));
        }
    }
    variables.push(("POSTRIDER_ROUTES".to_owned(), format!("[{{ {} }}]", route.join(", "))));
    let file = tempfile::NamedTempFile::new().unwrap();
    fs::write(&file, format!("{}\n[[routes]]\n{}", lines.join("\n"), route.join("\n"))).unwrap();

    let from_file = read(read_file(file.path(), &mut SettingsProblems::default()), Vec::new());
    let from_environment = read(Table::new(), variables);
    let changes = Fingerprint::from_settings(&from_environment).changes_since(&Fingerprint::from_settings(&from_file));
    assert!(changes.is_empty(), "{changes:?}");

    let mut shown = BTreeMap::new();
    for entry in entries(from_environment).into_iter().filter(|entry| !entry.key.ends_with("_file")) {
        shown.insert(format!("{}.{}", entry.table, entry.key), entry.value);
    }
    for sample in sampler.samples {
        assert_eq!(shown.remove(&sample.path), Some(Some(sample.shown)), "{}", sample.path);
    }
    assert_eq!(shown, BTreeMap::new());
}

#[test]
fn a_table_from_the_environment_has_its_settings_named_as_variables() {
    let folder = tempfile::tempdir().unwrap();
    let password_file = folder.path().join("password");
    std::fs::write(&password_file, "s3cret").unwrap();
    let variables = [
        ("DATABASE_URL", "postgres://postrider@127.0.0.1/postrider"),
        ("POSTRIDER_PROVIDERS__MAIN__KIND", "smtp"),
        ("POSTRIDER_PROVIDERS__MAIN__HOST", "127.0.0.1"),
        ("POSTRIDER_PROVIDERS__MAIN__USERNAME", "shop"),
        ("POSTRIDER_PROVIDERS__MAIN__PASSWORD_FILE", password_file.to_str().unwrap()),
    ];
    let settings = super::load_in(folder.path(), None, variables).unwrap();
    for (path, expected) in [
        ("providers.main", Some("`POSTRIDER_PROVIDERS__MAIN__*`")),
        ("providers.main.ca_file", Some("`POSTRIDER_PROVIDERS__MAIN__CA_FILE`")),
        ("providers.main.password", Some("the file that `POSTRIDER_PROVIDERS__MAIN__PASSWORD_FILE` names")),
        ("database.schema", None),
    ] {
        assert_eq!(settings.variables.describe(path).as_deref(), expected);
    }
}
