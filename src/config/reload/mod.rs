//! Reads the settings again while a process runs, and decides which of them it takes over.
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
    reader::{Problems, Table, source, source::Environment},
};
pub use account::AccountFingerprint;
pub use fingerprint::{Changes, Fingerprint};
pub use reloadable::Reloadable;

/// Lists the settings and tables that a running process takes over. All others need a restart.
macro_rules! reloaded {
    ($($table:ident $(.$key:ident)?),*) => {
        /// Their names.
        const RELOADED: &[&str] = &[$(concat!(stringify!($table) $(, ".", stringify!($key))?)),*];

        impl Settings {
            /// These settings, with those of `read` that a running process takes over.
            fn with_reloaded(mut self, read: Self) -> Self {
                $(self.$table$(.$key)? = read.$table$(.$key)?;)*
                self
            }
        }
    };
}

reloaded!(clients, providers, chains, routes, policy, checks, events.webhook, console.keys, telemetry.log_level);

/// The settings file as it was at one moment, and the environment. The files that they name are read at each use.
#[derive(Clone)]
pub struct SettingsSource {
    file: Option<PathBuf>,
    environment: Environment,
    tree: Table,
}

/// What a running process gets from its source.
pub struct Reloaded {
    /// The settings to run with. Those that need a restart have the values that are in use.
    pub settings: Settings,
    /// The names of the settings that differ from those in use, and need a restart.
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
        let mut problems = Problems::default();
        let environment = Environment::new(environment, &mut problems);
        Self::of_file(environment.locate(file, Path::new(".")), environment, problems)
    }

    /// Reads the same file again.
    pub fn read_again(&self) -> Result<Self, SettingsErrors> {
        Self::of_file(self.file.clone(), self.environment.clone(), Problems::default())
    }

    fn of_file(
        file: Option<PathBuf>,
        environment: Environment,
        mut problems: Problems,
    ) -> Result<Self, SettingsErrors> {
        let tree = file.as_ref().map(|file| source::read_file(file, &mut problems)).unwrap_or_default();
        if problems.is_empty() { Ok(Self { file, environment, tree }) } else { Err(problems.into_errors(file)) }
    }

    /// The settings for a process that starts, and the files that they name.
    pub fn load(&self) -> Result<(Settings, BTreeSet<PathBuf>), SettingsErrors> {
        let (settings, problems) = self.check()?;
        Ok((settings, problems.files().clone()))
    }

    /// The settings for a process that runs with `in_use`.
    ///
    /// # Errors
    ///
    /// The settings are wrong by themselves, or together with those that need a restart. Or they would turn
    /// authentication off.
    pub fn reload(&self, in_use: &Settings) -> Result<Reloaded, SettingsErrors> {
        let (read, mut problems) = self.check()?;
        let settings = in_use.clone().with_reloaded(read.clone());
        let need_restart = Fingerprint::of(&read).changes_since(&Fingerprint::of(&settings)).all();
        // A file that was cut short, or the wrong file, must not open the server to everyone.
        if settings.process.roles.has(Role::Api) && settings.clients.is_empty() && !in_use.clients.is_empty() {
            let what = "missing, expected at least one: without clients calls are not authenticated, so removing the \
                        last one needs a restart";
            problems.add("clients", None, what);
        } else if !need_restart.is_empty() {
            settings.check(&mut problems);
            if !problems.is_empty() {
                let names = need_restart.join(", ");
                problems.add_line("", format!("{names}: needs a restart, and the value in use applies until then"));
            }
        }
        match problems.is_empty() {
            true => Ok(Reloaded { settings, need_restart, files: problems.files().clone() }),
            false => Err(problems.into_errors(self.file.clone())),
        }
    }

    /// Valid settings, and where each came from.
    fn check(&self) -> Result<(Settings, Problems), SettingsErrors> {
        let mut problems = Problems::default();
        let settings = Settings::read(self.tree.clone(), self.file.as_deref(), &self.environment, &mut problems);
        if problems.is_empty() { Ok((settings, problems)) } else { Err(problems.into_errors(self.file.clone())) }
    }
}
