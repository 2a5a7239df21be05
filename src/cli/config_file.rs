//! The option that names the settings file, and the error of a command that has found no settings.

use std::{env, path::PathBuf};

use clap::Args;
use postrider_config::SettingsErrors;

use super::CommandError;

/// Runs a command with the user and the settings of the Debian package's service. That file is no default, since it
/// would add to the settings of those who give them all in the environment.
const AS_THE_SERVICE: &str = "runuser -u postrider -- postrider --config /etc/postrider/postrider.toml";

/// The option for the settings file.
#[derive(Debug, Args)]
pub(super) struct ConfigFile {
    /// The settings file.
    ///
    /// Default: ./postrider.toml if it exists, else the built-in defaults.
    #[arg(long, short, env = "POSTRIDER_CONFIG", value_name = "FILE")]
    pub(super) config: Option<PathBuf>,
}

/// Reports wrong settings. If there were none at all, adds the command line that finds those of the package.
pub(super) fn settings_error(errors: SettingsErrors) -> CommandError {
    if errors.has_source() {
        return CommandError::usage(errors);
    }
    let arguments: Vec<String> = env::args_os().skip(1).map(|word| shell_word(&word.to_string_lossy())).collect();
    let arguments = arguments.join(" ");
    CommandError::Usage(format!(
        "{errors}\nName the file with --config. With the Debian package, run as root:\n  {AS_THE_SERVICE} {arguments}"
    ))
}

fn shell_word(word: &str) -> String {
    let is_plain = word.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"-_=,.@/".contains(&byte));
    if is_plain && !word.is_empty() { word.to_owned() } else { format!("'{}'", word.replace('\'', r"'\''")) }
}
