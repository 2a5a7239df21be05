//! Defines and loads the settings. Each section (a TOML table) is a plain struct with defaults. To add a setting, add a
//! field to its `section!` and a row to `docs/configuration.md`. `Provider`, `ApiProvider` and `Process` do not use the
//! macro; they define their defaults and `visit` by hand. A setting with a choice of words has a `setting_enum!`.
//!
//! In this crate, a "problem" is a validation error in the settings, and to "check" is to validate.
//!
//! There is one TOML file: the one that the caller names, else the one that `POSTRIDER_CONFIG` names, else
//! `postrider.toml` in the working directory if it exists. Environment variables override it: `POSTRIDER_` and the
//! setting's path in capitals, with two underscores between levels (`POSTRIDER_PROVIDERS__BACKUP__PASSWORD`) and commas
//! between the items of a list. An empty variable counts as not set. A variable for a list, or for a whole top-level
//! table, can hold an inline TOML value. That is the way to set routes, and keys with characters that a variable's name
//! cannot contain. Hosting platforms set `DATABASE_URL` and `PORT`, which apply if no setting says otherwise.
//!
//! A secret can be given as a file (`password_file`) instead; the structs then hold its content. Certificates and keys
//! have the same two forms, and the structs hold a [`Pem`].

mod addresses;
mod alerts;
mod chains;
mod checks;
mod clients;
mod console;
mod content_store;
mod credentials;
mod database;
mod database_url;
mod dev;
mod dispatch;
#[cfg(test)]
mod environment_tests;
mod events;
mod log_filter;
mod memory;
mod open_files;
mod policy;
mod process;
mod profile;
mod providers;
mod public_url;
mod reader;
mod reload;
mod server;
mod server_verifier;
mod sql_intake;
mod submission;
#[cfg(test)]
mod tests;
mod text_file;
mod variable_names;
mod webhook;

use std::{collections::BTreeMap, ffi::OsString, path::Path};

pub use addresses::{is_loopback, is_public};
pub use alerts::{Alerts, WebhookFormat};
pub use chains::{Chain, Position, Route};
pub use checks::Checks;
pub use clients::{Client, ClientScope, PROXY_KEY_HEADER, is_client_name};
pub use console::ConsoleSettings;
pub use content_store::{ContentStoreSettings, WhenUnavailable};
pub use credentials::{
    CertificateError, KeyHash, crypto_provider, read_ca_certificates, read_certificates, read_identity,
    read_private_key, trusted_roots,
};
pub use database::{Database, Pooling, Retention, SentContent};
pub use database_url::{ClientIdentity, DatabaseTls, DatabaseUrl, PemSource, SslMode, Target, Verification};
pub use dev::{DevSettings, dev_key, load_for_dev};
pub use dispatch::{Dispatch, Growth, Retry};
pub use events::{ComplaintScope, Events, Suppression};
pub use log_filter::read_log_filter;
pub use memory::Budgets;
pub use open_files::raise_file_limit;
pub use policy::{ClientPolicy, Policy, UnknownOutcome};
pub use process::{LogFormat, Process, Role, Roles, Telemetry, Web};
pub use profile::Profile;
pub use providers::{
    ApiProvider, ApiService, AwsPartition, AwsRole, Breaker, CheckAllowance, Dkim, GraphAccount, HttpProvider,
    LimitPeriod, MailgunRegion, OAuth, PROBE_INTERVAL, PlanLimits, Provider, ProviderEvents, ProviderKind, Proxy,
    SendgridRegion, SesAccount, SmtpAuth, SmtpProvider, SmtpTls, WhenBusy,
};
pub use reader::{
    SettingsErrors, most_similar,
    paths::show_file,
    pem::{Pem, read_pem},
    source::{Variables, read_secret},
};
pub use reload::{AccountFingerprint, Changes, Fingerprint, ReloadResult, Reloadable, SettingsSource};
pub use server::{PlainText, Server, ServerTls};
pub use server_verifier::{ServerVerifier, explain_certificate, is_ca_certificate, is_for_another_name};
pub use sql_intake::{IntakeReader, IntakeSource};
pub use submission::Submission;
pub use text_file::{EncodingError, decode_text, decode_text_lossy, find_typographic};
pub use webhook::{EventFormat, Webhook};

use reader::{SettingsProblems, SettingsReader, Table, section, source, source::Environment};

/// The chain of messages that match no route.
pub const DEFAULT_CHAIN: &str = "default";

/// The client name that is used if a call does not name a client.
pub const DEFAULT_CLIENT: &str = "default";

section! {
    /// All settings.
    #[derive(Clone, Debug)]
    pub struct Settings {
        /// The roles of this process.
        process: Process => section,
        /// The API server.
        server: Server => section,
        /// The SMTP server.
        submission: Submission => section,
        /// The clients that may call the API, by name. If there are none, calls are not authenticated, and each caller
        /// states its own client name.
        clients: BTreeMap<String, Client> => sections(Client::default),
        /// The Postgres database.
        database: Database => section,
        /// The object store for the bodies of emails.
        content_store: ContentStoreSettings => section,
        /// How messages are claimed and sent.
        dispatch: Dispatch => section,
        /// How often and how long sending is retried.
        retry: Retry => section,
        /// How long messages are kept.
        retention: Retention => section,
        /// What may be sent.
        policy: Policy => section,
        /// Logs and traces.
        telemetry: Telemetry => section,
        /// Metrics, health checks and the console over HTTP.
        web: Web => section,
        /// The operator's console.
        console: ConsoleSettings => section,
        /// Delivery events.
        events: Events => section,
        /// The suppression list.
        suppression: Suppression => section,
        /// The checks of providers.
        checks: Checks => section,
        /// Who is notified of problems.
        alerts: Alerts => section,
        /// The sources of the SQL intake, by name: databases in which callers send email by SQL.
        intake: BTreeMap<String, IntakeSource> => sections(IntakeSource::default),
        /// The providers, by name.
        providers: BTreeMap<String, Provider> => sections(Provider::blank),
        /// The chains, by name. A message takes the chain of its route, else `default`.
        chains: BTreeMap<String, Chain> => values,
        /// The routes, in the order in which they are checked.
        routes: Vec<Route> => list,
        /// Which settings come from the environment.
        variables: Variables => internal,
    }
}

impl Settings {
    /// The effective settings as TOML, with secrets masked.
    pub fn summary(&self) -> String {
        section::print(self.clone())
    }

    /// Valid settings that are probably a mistake, one line each.
    pub fn warnings(&self) -> Vec<String> {
        let mut warnings = database::warnings(self);
        warnings.extend(server::warnings(self));
        warnings.extend(clients::warnings(self));
        warnings.extend(memory::warning(self));
        warnings.extend(providers::warnings(self));
        warnings.extend(chains::warnings(self));
        warnings.extend(policy::warnings(self));
        warnings.extend(credentials::warnings());
        warnings.extend(source::warnings(&section::entries(Self::default())));
        warnings.extend(variable_names::warnings());
        warnings.extend(policy::empty_recipient_variables());
        for (path, oddity) in section::odd_secrets(self.clone()) {
            warnings.push(format!("{path}: {oddity}"));
        }
        warnings
    }

    /// Warns if there are clients and none has this name. Without clients, each caller chooses its own name.
    pub fn unknown_client_warning(&self, name: &str) -> Option<String> {
        if self.clients.is_empty() || self.clients.contains_key(name) {
            return None;
        }
        let hint = chains::did_you_mean(&name.to_lowercase(), self.clients.keys());
        Some(format!("the settings have no client {name:?}{hint}"))
    }

    /// Applies the environment to the tables of the file, reads them into settings, and checks the result.
    fn read(mut tree: Table, file: Option<&Path>, environment: &Environment, problems: &mut SettingsProblems) -> Self {
        environment.overlay(&mut tree, problems);
        environment.add_database_url(&mut tree, problems);
        reader::paths::locate_files(&mut tree, file, problems);
        let mut settings = SettingsReader::read(String::new(), tree, Self::default(), problems);
        public_url::apply(&mut settings, environment, problems);
        chains::add_default(&mut settings, problems);
        for priority in settings.routes.iter_mut().flat_map(|route| &mut route.priorities) {
            priority.make_ascii_uppercase();
        }
        environment.find_single_underscores(&section::entries(settings.clone()), problems);
        settings.variables = Variables::new(problems);
        settings.check(problems);
        settings
    }

    /// Validates the rules that a value's type cannot express, including rules that involve several settings.
    fn check(&self, problems: &mut SettingsProblems) {
        server::check(self, problems);
        public_url::check(self, problems);
        submission::check(self, problems);
        clients::check(self, problems);
        console::check(self, problems);
        webhook::check(self, problems);
        database::check(self, problems);
        content_store::check(self, problems);
        sql_intake::check(self, problems);
        dispatch::check(self, problems);
        policy::check(self, problems);
        process::check_telemetry(&self.telemetry, problems);
        providers::check(self, problems);
        checks::check(self, problems);
        alerts::check(self, problems);
        events::check(&self.events, problems);
        chains::check(self, problems);
    }
}

/// Loads the settings from the file and the environment (`std::env::vars_os()`), and checks them.
///
/// # Errors
///
/// The error lists all problems, and contains no secret.
pub fn load<K: Into<OsString>, V: Into<OsString>>(
    file: Option<&Path>,
    environment: impl IntoIterator<Item = (K, V)>,
) -> Result<Settings, SettingsErrors> {
    load_in(Path::new("."), file, environment)
}

/// Like [`load`], but looks for `postrider.toml` in this directory.
pub fn load_in<K: Into<OsString>, V: Into<OsString>>(
    directory: &Path,
    file: Option<&Path>,
    environment: impl IntoIterator<Item = (K, V)>,
) -> Result<Settings, SettingsErrors> {
    load_tables(Tables::All, directory, file, environment)
}

/// Like [`load`], for commands that only use the database. Ignores problems in unrelated tables.
pub fn load_for_database<K: Into<OsString>, V: Into<OsString>>(
    file: Option<&Path>,
    environment: impl IntoIterator<Item = (K, V)>,
) -> Result<Settings, SettingsErrors> {
    load_tables(Tables::ForDatabase, Path::new("."), file, environment)
}

/// Like [`load`], for commands that set up the SQL intake. Ignores problems in unrelated tables.
pub fn load_for_intake<K: Into<OsString>, V: Into<OsString>>(
    file: Option<&Path>,
    environment: impl IntoIterator<Item = (K, V)>,
) -> Result<Settings, SettingsErrors> {
    load_tables(Tables::ForIntake, Path::new("."), file, environment)
}

/// Like [`load`], for a caller that needs only one TOML table. Ignores problems in other tables, unless they prevent
/// this table from being found.
pub fn load_table<K: Into<OsString>, V: Into<OsString>>(
    table: &str,
    file: Option<&Path>,
    environment: impl IntoIterator<Item = (K, V)>,
) -> Result<Settings, SettingsErrors> {
    load_tables(Tables::One(table), Path::new("."), file, environment)
}

/// Selects the TOML tables in which a problem makes loading fail.
enum Tables<'a> {
    All,
    ForDatabase,
    ForIntake,
    One(&'a str),
}

fn load_tables<K: Into<OsString>, V: Into<OsString>>(
    tables: Tables<'_>,
    directory: &Path,
    file: Option<&Path>,
    environment: impl IntoIterator<Item = (K, V)>,
) -> Result<Settings, SettingsErrors> {
    let mut problems = SettingsProblems::default();
    let environment = Environment::new(environment, &mut problems);
    let file = environment.locate(file, directory);
    let tree: Table = file.as_ref().map(|file| source::read_file(file, &mut problems)).unwrap_or_default();
    let unreadable = std::mem::take(&mut problems);
    // If the file or a variable could not be read, stop here: further problems would be misleading. The exception is a
    // caller that needs only one table, if that table was found anyway.
    if !unreadable.is_empty() && !matches!(tables, Tables::One(table) if environment.has_table(&tree, table)) {
        return Err(unreadable.into_errors(file));
    }
    let settings = Settings::read(tree, file.as_deref(), &environment, &mut problems);
    let problems = match tables {
        Tables::All => problems,
        Tables::ForDatabase => problems.only_in(&["database", "retention", "telemetry"]),
        Tables::ForIntake => problems.only_in(&["database", "intake"]),
        Tables::One(table) => problems.only_in(&[table]),
    };
    if problems.is_empty() { Ok(settings) } else { Err(problems.into_errors(file)) }
}
