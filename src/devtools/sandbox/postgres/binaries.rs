//! Finds the Postgres programs on this machine, and the system account to run them as.

use std::{
    env, fs, io,
    os::unix::process::CommandExt,
    path::{Path, PathBuf},
    process::{Command, Output},
};

use crate::sandbox::SandboxError;

/// The oldest supported major version.
const MIN_VERSION: u32 = 15;

/// The places where several Postgres versions are installed side by side. Each entry has the parent folder, the name
/// prefix of each version's folder, and the subfolder with the programs.
const VERSIONED_FOLDERS: [(&str, &str, &str); 5] = [
    ("/usr/lib/postgresql", "", "bin"),
    ("/usr", "pgsql-", "bin"),
    ("/opt/homebrew/opt", "postgresql", "bin"),
    ("/usr/local/opt", "postgresql", "bin"),
    ("/Applications/Postgres.app/Contents/Versions", "", "bin"),
];

/// Folders that contain the programs themselves.
const PLAIN_FOLDERS: [&str; 3] = ["/usr/local/pgsql/bin", "/run/current-system/sw/bin", "/usr/libexec/postgresql"];

/// The Postgres programs, all of one version.
#[derive(Clone, Debug)]
pub(super) struct Binaries {
    folder: PathBuf,
    pub(super) major: u32,
}

impl Binaries {
    /// Finds the programs in PATH, or else the newest version in the usual installation folders. If `wanted` is set,
    /// only that major version is accepted.
    pub(super) fn find(wanted: Option<u32>) -> Result<Self, SandboxError> {
        let in_path = env::var_os("PATH").map(|path| env::split_paths(&path).collect()).unwrap_or_default();
        Self::choose(Self::in_folders(in_path), Self::in_folders(install_folders()), wanted).or_else(|missing| {
            let unpacked = env::current_exe().ok().and_then(|program| unpacked_folder(&program));
            Self::choose(Vec::new(), Self::in_folders(Vec::from_iter(unpacked)), wanted).map_err(|_| missing)
        })
    }

    fn choose(in_path: Vec<Self>, installed: Vec<Self>, wanted: Option<u32>) -> Result<Self, SandboxError> {
        let mut newest_first = installed;
        newest_first.sort_by_key(|binaries| std::cmp::Reverse(binaries.major));
        let all: Vec<Self> = in_path.into_iter().chain(newest_first).collect();
        let suitable =
            all.iter().find(|each| each.major >= MIN_VERSION && wanted.is_none_or(|major| each.major == major));
        if let Some(binaries) = suitable {
            return Ok(binaries.clone());
        }
        let versions: Vec<String> =
            all.iter().map(|binaries| format!("{} in {}", binaries.major, binaries.folder.display())).collect();
        let found =
            if versions.is_empty() { "is not installed".into() } else { format!("only found {}", versions.join(", ")) };
        Err(SandboxError::PostgresMissing(found))
    }

    fn in_folders(folders: Vec<PathBuf>) -> Vec<Self> {
        folders.into_iter().filter_map(|folder| Some(Self { major: major_version(&folder)?, folder })).collect()
    }

    pub(super) fn path(&self, program: &str) -> PathBuf {
        self.folder.join(program)
    }
}

/// Prepares a command for a Postgres program: run as this account, in this folder, without environment variables that
/// would change its behavior.
pub(super) fn prepare(mut command: Command, account: Option<&Account>, folder: &Path) -> Command {
    for (name, _) in env::vars_os() {
        if name.to_str().is_some_and(affects_postgres) {
            command.env_remove(name);
        }
    }
    command.env("LC_ALL", "C").current_dir(folder);
    if let Some(account) = account {
        command.uid(account.uid).gid(account.gid);
    }
    command
}

fn affects_postgres(variable: &str) -> bool {
    variable.starts_with("PG") || variable.starts_with("LC_") || variable == "LANG"
}

/// Runs a command to its end. A failure is an error with the command's output.
pub(super) fn run(program: &'static str, mut command: Command) -> Result<Output, SandboxError> {
    let output = command.output().map_err(|error| SandboxError::Program(program, error.to_string()))?;
    if output.status.success() {
        return Ok(output);
    }
    let text = [output.stdout, output.stderr].concat();
    Err(SandboxError::Program(program, format!("{}: {}", output.status, String::from_utf8_lossy(&text).trim())))
}

fn install_folders() -> Vec<PathBuf> {
    let mut folders = Vec::new();
    for (parent, prefix, rest) in VERSIONED_FOLDERS {
        let Ok(entries) = fs::read_dir(parent) else { continue };
        for entry in entries.flatten() {
            if entry.file_name().to_string_lossy().starts_with(prefix) {
                folders.push(entry.path().join(rest));
            }
        }
    }
    folders.extend(PLAIN_FOLDERS.map(PathBuf::from));
    folders
}

/// Where `.ci/postgres` unpacks Postgres for a user who is not root. Only a program in Cargo's build folder looks there.
fn unpacked_folder(program: &Path) -> Option<PathBuf> {
    // A test program lies in a folder below that of its profile.
    let profile = program.ancestors().find(|folder| folder.join(".cargo-lock").is_file())?;
    Some(profile.parent()?.join("postgres/bin"))
}

fn major_version(folder: &Path) -> Option<u32> {
    let needed = ["postgres", "initdb", "createdb", "psql"];
    if needed.iter().any(|program| !folder.join(program).is_file()) {
        return None;
    }
    let output = Command::new(folder.join("postgres")).arg("--version").output().ok()?;
    parse_version(&String::from_utf8_lossy(&output.stdout))
}

/// Reads the major version from `postgres (PostgreSQL) 15.14 (Debian …)`, also from `… 18beta1`.
fn parse_version(line: &str) -> Option<u32> {
    let number = line.split_once("(PostgreSQL)")?.1.trim_start();
    number.split(|c: char| !c.is_ascii_digit()).next()?.parse().ok()
}

/// A system account for running Postgres. It is needed when Postrider runs as root, since Postgres refuses to run as
/// root.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Account {
    pub(super) name: String,
    pub(super) uid: u32,
    pub(super) gid: u32,
}

impl Account {
    /// Returns `None` unless Postrider runs as root. As root, picks the first of `postgres`, `_postgres` and `nobody`
    /// that exists.
    pub(super) fn choose() -> Result<Option<Self>, SandboxError> {
        if !rustix::process::geteuid().is_root() {
            return Ok(None);
        }
        let path = Path::new("/etc/passwd");
        let accounts = fs::read_to_string(path).map_err(|source| SandboxError::Folder(path.into(), source))?;
        for name in ["postgres", "_postgres", "nobody"] {
            if let Some(account) = Self::parse(&accounts, name) {
                return Ok(Some(account));
            }
        }
        let error = io::Error::other("has neither an account postgres nor an account nobody to run Postgres as");
        Err(SandboxError::Folder(path.into(), error))
    }

    fn parse(accounts: &str, name: &str) -> Option<Self> {
        accounts.lines().find_map(|line| {
            let fields: Vec<&str> = line.split(':').collect();
            let [line_name, _, uid, gid, ..] = fields[..] else { return None };
            if line_name != name {
                return None;
            }
            Some(Self { name: name.to_owned(), uid: uid.parse().ok()?, gid: gid.parse().ok()? })
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn binaries(major: u32, folder: &str) -> Binaries {
        Binaries { folder: folder.into(), major }
    }

    #[test]
    fn versions_are_read_in_the_formats_of_packages() {
        let table = [
            ("postgres (PostgreSQL) 15.14 (Debian 15.14-0+deb12u1)\n", Some(15)),
            ("postgres (PostgreSQL) 18beta1", Some(18)),
            ("postgres (PostgreSQL) 9.6.24", Some(9)),
            ("postgres: not found", None),
        ];
        for (line, major) in table {
            assert_eq!(parse_version(line), major, "{line}");
        }
    }

    #[test]
    fn path_comes_first_then_the_newest_and_nothing_too_old() {
        let installed = || vec![binaries(15, "/a"), binaries(17, "/b"), binaries(13, "/c")];
        let chosen = |path: Vec<Binaries>, wanted| Binaries::choose(path, installed(), wanted).map(|b| b.major);
        assert_eq!(chosen(vec![binaries(16, "/p")], None).expect("found"), 16);
        assert_eq!(chosen(vec![binaries(14, "/p")], None).expect("found"), 17);
        assert_eq!(chosen(vec![], Some(15)).expect("found"), 15);
        assert!(chosen(vec![], Some(13)).is_err());
    }

    #[test]
    fn the_script_of_the_makefile_looks_in_the_same_folders() {
        let script =
            fs::read_to_string(concat!(env!("CARGO_MANIFEST_DIR"), "/../../.ci/postgres")).expect("the script");
        let versioned = VERSIONED_FOLDERS.map(|(parent, prefix, rest)| format!("{parent}/{prefix}*/{rest}"));
        let folders: Vec<&str> = script.split_whitespace().filter(|word| word.starts_with('/')).collect();
        assert_eq!(folders, versioned.iter().map(String::as_str).chain(PLAIN_FOLDERS).collect::<Vec<_>>());
        assert!(script.contains(&format!("\noldest={MIN_VERSION}\n")));
    }

    #[test]
    fn only_a_program_in_the_build_folder_uses_an_unpacked_postgres() {
        let test = env::current_exe().expect("its path");
        let profile = test.ancestors().find(|folder| folder.ends_with("debug")).expect("the folder of the profile");
        let expected = Some(profile.with_file_name("postgres").join("bin"));
        assert_eq!(unpacked_folder(&test), expected);
        assert_eq!(unpacked_folder(&profile.join("postrider")), expected);
        assert_eq!(unpacked_folder(&profile.with_file_name("bin").join("postrider")), None);
    }

    #[test]
    fn the_error_names_the_command_that_installs_postgres() {
        let none = Binaries::choose(vec![], vec![], None).expect_err("there is none").to_string();
        assert!(none.contains("is not installed") && none.contains("apt-get install postgresql"), "{none}");
        let old = Binaries::choose(vec![binaries(13, "/p")], vec![], None).expect_err("too old").to_string();
        assert!(old.contains("only found 13 in /p"), "{old}");
    }

    #[test]
    fn accounts_are_read_from_the_password_file() {
        let file = "root:x:0:0:root:/root:/bin/sh\npostgres:x:101:104:,,,:/var/lib/postgresql:/bin/bash\nbroken\n";
        let account = Account { name: "postgres".into(), uid: 101, gid: 104 };
        assert_eq!(Account::parse(file, "postgres"), Some(account));
        assert_eq!(Account::parse(file, "nobody"), None);
    }
}
