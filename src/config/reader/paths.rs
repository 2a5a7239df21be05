//! Finds the files that settings name by a relative path: in the working directory, or else beside the settings file.

use std::{
    env,
    path::{self, Path, PathBuf},
};

use super::{RawValue, SettingsProblems, Table};

/// Rewrites each relative path whose file exists beside the settings file but not in the working directory. For the
/// other relative paths, it records in `problems` which folders were searched, so that a later error about the file can
/// list them.
pub(crate) fn locate_files(tree: &mut Table, settings_file: Option<&Path>, problems: &mut SettingsProblems) {
    let settings_file = settings_file.and_then(|file| path::absolute(file).ok());
    // The keys of `chains` are names that the user chose, so one that ends in `_file` is not a path.
    for (name, node) in tree.iter_mut().filter(|(name, _)| *name != "chains") {
        locate_below(name, &mut node.value, settings_file.as_deref().and_then(Path::parent), problems);
    }
}

/// Does the work of [`locate_files`] for `value` and its subtables. `folder` is the settings file's directory.
fn locate_below(setting: &str, value: &mut RawValue, folder: Option<&Path>, problems: &mut SettingsProblems) {
    match value {
        RawValue::Table(table) => {
            for (key, node) in table {
                locate_below(&format!("{setting}.{key}"), &mut node.value, folder, problems);
            }
        }
        RawValue::Text(file) | RawValue::EnvText(file) if setting.ends_with("_file") && !file.is_empty() => {
            match locate(Path::new(file), folder) {
                Location::Absolute => {}
                Location::BesideSettings(found) => *file = found,
                Location::Searched(folders) => problems.set_searched_folders(setting, folders),
            }
        }
        _ => {}
    }
}

enum Location {
    Absolute,
    BesideSettings(String),
    /// The file is in the working directory, or it is missing. These are the folders that were searched.
    Searched(Vec<PathBuf>),
}

fn locate(file: &Path, folder: Option<&Path>) -> Location {
    if file.is_absolute() {
        return Location::Absolute;
    }
    let beside = match folder {
        Some(folder) if !exists(file) => path::absolute(folder.join(file)).ok(),
        _ => None,
    };
    if let Some(beside) = &beside
        && exists(beside)
        && let Some(text) = beside.to_str()
    {
        return Location::BesideSettings(text.to_owned());
    }

    let mut folders: Vec<PathBuf> = env::current_dir().into_iter().collect();
    if beside.is_some() {
        folders.extend(folder.map(Path::to_owned));
    }
    folders.dedup();
    Location::Searched(folders)
}

/// The path of a file for an error message. If there is no such file, the path may be the secret itself, and is masked.
pub fn show_file(file: &Path) -> String {
    if file.exists() { file.display().to_string() } else { "***".to_owned() }
}

/// Whether the file exists. Anything but a directory counts, since a secret may come from a named pipe.
fn exists(file: &Path) -> bool {
    file.metadata().is_ok_and(|metadata| !metadata.is_dir())
}
