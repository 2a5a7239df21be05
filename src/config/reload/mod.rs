//! Reloads the settings while a process runs, and decides which changes apply without a restart.
//!
//! To make a setting reloadable, list it in `reloaded!`, and build what depends on it in `app/reloadable.rs`.

mod account;
mod fingerprint;
mod reloadable;

use std::{
    collections::BTreeSet,
    ffi::OsString,
    path::{Path, PathBuf},
};

use super::{
    Role, Settings, SettingsErrors,
    reader::{SettingsProblems, Table, source, source::Environment},
};
pub use account::AccountFingerprint;
pub use fingerprint::{Changes, Fingerprint};
pub use reloadable::Reloadable;

/// Lists the settings and tables that a reload applies. All others need a restart.
macro_rules! reloaded {
    ($($table:ident $(.$key:ident)?),*) => {
        /// The paths of the reloadable settings and tables.
        const RELOADED: &[&str] = &[$(concat!(stringify!($table) $(, ".", stringify!($key))?)),*];

        impl Settings {
            /// Returns these settings, with the reloadable ones taken from `loaded`.
            fn with_reloaded(mut self, loaded: Self) -> Self {
                $(self.$table$(.$key)? = loaded.$table$(.$key)?;)*
                Self { variables: loaded.variables, ..self }
            }
        }
    };
}

reloaded!(
    clients,
    providers,
    chains,
    routes,
    policy,
    checks,
    alerts,
    events.webhook,
    console.keys,
    telemetry.log_level,
    content_store.access_key_id,
    content_store.key,
    content_store.session_token
);

/// A snapshot of the settings file and the environment. Files that the settings name, such as secrets, are not part of
/// the snapshot: they are read again at each load.
#[derive(Clone)]
pub struct SettingsSource {
    file: Option<PathBuf>,
    environment: Environment,
    tree: Table,
}

/// The result of reloading the settings.
pub struct ReloadResult {
    /// The settings to run with. Settings that need a restart keep their current values.
    pub settings: Settings,
    /// The paths of the settings that have changed, but take effect only after a restart.
    pub need_restart: Vec<String>,
    /// The files that the settings name: secrets, certificates and keys.
    pub files: BTreeSet<PathBuf>,
}

impl SettingsSource {
    /// Reads the file that [`load`](super::load) would read.
    ///
    /// # Errors
    ///
    /// The file cannot be read, or is not TOML.
    pub fn read<K: Into<OsString>, V: Into<OsString>>(
        file: Option<&Path>,
        environment: impl IntoIterator<Item = (K, V)>,
    ) -> Result<Self, SettingsErrors> {
        let mut problems = SettingsProblems::default();
        let environment = Environment::new(environment, &mut problems);
        Self::from_file(environment.locate(file, Path::new(".")), environment, problems)
    }

    /// Reads the same file again.
    pub fn read_again(&self) -> Result<Self, SettingsErrors> {
        Self::from_file(self.file.clone(), self.environment.clone(), SettingsProblems::default())
    }

    fn from_file(
        file: Option<PathBuf>,
        environment: Environment,
        mut problems: SettingsProblems,
    ) -> Result<Self, SettingsErrors> {
        let tree = file.as_ref().map(|file| source::read_file(file, &mut problems)).unwrap_or_default();
        if problems.is_empty() { Ok(Self { file, environment, tree }) } else { Err(problems.into_errors(file)) }
    }

    /// Loads the settings at startup, and returns them with the files that they name.
    pub fn load(&self) -> Result<(Settings, BTreeSet<PathBuf>), SettingsErrors> {
        let (settings, problems) = self.check()?;
        Ok((settings, problems.files().clone()))
    }

    /// Loads the settings for a running process whose current settings are `in_use`.
    ///
    /// # Errors
    ///
    /// Fails if the loaded settings are invalid, or if the reload would turn authentication off. A reload combines the
    /// loaded values of the reloadable settings with the current values of all others. It also fails if that
    /// combination is invalid.
    pub fn reload(&self, in_use: &Settings) -> Result<ReloadResult, SettingsErrors> {
        let (loaded, mut problems) = self.check()?;
        let mut settings = in_use.clone().with_reloaded(loaded.clone());
        // Switching to a different content store needs a restart. Until the restart, keep the current access keys: the
        // keys for the other store must not be sent to the current one.
        if !loaded.content_store.is_same_store(&in_use.content_store) {
            settings.content_store = in_use.content_store.clone();
        }
        let need_restart =
            Fingerprint::from_settings(&loaded).changes_since(&Fingerprint::from_settings(&settings)).all();
        // A truncated or wrong file must not open the server to everyone.
        if settings.process.roles.has(Role::Api) && settings.clients.is_empty() && !in_use.clients.is_empty() {
            let error_text = "missing, expected at least one: without clients calls are not authenticated, so removing the \
                        last one needs a restart";
            problems.add("clients", None, error_text);
        } else if !need_restart.is_empty() {
            settings.check(&mut problems);
            if !problems.is_empty() {
                let names = need_restart.join(", ");
                problems.add_line("", format!("{names}: needs a restart, and the value in use applies until then"));
            }
        }
        if !problems.is_empty() {
            return Err(problems.into_errors(self.file.clone()));
        }
        Ok(ReloadResult { settings, need_restart, files: problems.files().clone() })
    }

    /// Like [`reload`](Self::reload), after a file that the settings name has changed. `applied` is the fingerprint (a
    /// hash of each setting) that was taken when `in_use` was applied.
    ///
    /// # Errors
    ///
    /// Also fails if the TOML table that names the changed file has been edited since this snapshot was taken. The two
    /// changes must be applied together. For example, an operator may have changed both a provider's URL and its token
    /// file. Applying only the file would send the token to the wrong URL.
    pub fn reload_files(&self, in_use: &Settings, applied: &Fingerprint) -> Result<ReloadResult, SettingsErrors> {
        let reloaded = self.reload(in_use)?;
        let changed = Fingerprint::from_settings(&reloaded.settings).changes_since(applied).all();
        if changed.is_empty() {
            return Ok(reloaded);
        }
        let (edits, mut problems) = (self.edits(), SettingsProblems::default());
        for path in changed.iter().filter(|path| edits.affect_table(table_of(path))) {
            let table = table_of(path);
            let line =
                format!("{path}: has changed, and so has {table} in the settings file; reload Postrider to apply both");
            problems.add_line("", line);
        }
        if problems.is_empty() { Ok(reloaded) } else { Err(problems.into_errors(self.file.clone())) }
    }

    /// The settings file, unless it is a pipe or missing.
    pub fn regular_file(&self) -> Option<&Path> {
        self.file.as_deref().filter(|file| file.is_file())
    }

    /// Lists what was edited in the settings file since this snapshot was taken, even if the edited settings are
    /// invalid. The list is empty if the file is not valid TOML.
    fn edits(&self) -> Changes {
        let Some(Ok(current)) = self.regular_file().map(|_| self.read_again()) else { return Changes::default() };
        current.fingerprint().changes_since(&self.fingerprint())
    }

    fn fingerprint(&self) -> Fingerprint {
        let problems = &mut SettingsProblems::default();
        Fingerprint::from_settings(&Settings::read(
            self.tree.clone(),
            self.file.as_deref(),
            &self.environment,
            problems,
        ))
    }

    /// Reads and checks the settings. The returned `SettingsProblems` has no errors, only each setting's origin and the
    /// named files.
    fn check(&self) -> Result<(Settings, SettingsProblems), SettingsErrors> {
        let mut problems = SettingsProblems::default();
        let settings = Settings::read(self.tree.clone(), self.file.as_deref(), &self.environment, &mut problems);
        if problems.is_empty() { Ok((settings, problems)) } else { Err(problems.into_errors(self.file.clone())) }
    }
}

/// Returns the table that groups a setting with related settings, at most two levels deep. For example,
/// `providers.backup.oauth.scope` gives `providers.backup`, and `policy.recipients` gives `policy`.
fn table_of(path: &str) -> &str {
    path.match_indices('.').take(2).last().map_or(path, |(end, _)| &path[..end])
}
