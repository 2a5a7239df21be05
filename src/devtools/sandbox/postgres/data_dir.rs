//! The folder of a Postgres cluster: its data, password and log, and the lock that reserves it for one process. An
//! `account` parameter is the system user that Postgres runs as, if that differs from the user of this process.

use std::{
    env,
    fs::{self, DirBuilder, File, OpenOptions, Permissions, TryLockError},
    io::{self, Write},
    os::unix::fs::{DirBuilderExt, MetadataExt, OpenOptionsExt, PermissionsExt, chown},
    path::{Path, PathBuf},
    thread,
    time::Duration,
};

use super::binaries::Account;
use crate::sandbox::SandboxError;

/// The prefix of temporary folders.
const TEMPORARY_FOLDER_PREFIX: &str = "postrider-postgres-";

const PASSWORD_FILE: &str = "password";

/// A temporary folder is not removed as a leftover while its lock file is younger than this, because another process
/// may still be setting it up.
const CREATION_GRACE_PERIOD: Duration = Duration::from_secs(60);

/// How many times a folder's lock is tried before the folder counts as in use.
const LOCK_TRIES: u32 = 10;
const LOCK_DELAY: Duration = Duration::from_millis(10);

/// The folder of a cluster, locked by this process.
pub(super) struct DataDir {
    pub(super) path: PathBuf,
    /// Whether the folder is removed when this is dropped.
    pub(super) temporary: bool,
    /// Held as long as the folder is used; the system releases it when the process ends, in whatever way.
    _lock: File,
}

impl DataDir {
    /// Locks the given folder, or a new one in the system's temporary folder.
    pub(super) fn open(folder: Option<&Path>, account: Option<&Account>) -> Result<Self, SandboxError> {
        let temporary = folder.is_none();
        let path = match folder {
            Some(dir) => std::path::absolute(dir).map_err(folder_error(dir))?,
            None => {
                remove_leftovers();
                env::temp_dir().join(format!("{TEMPORARY_FOLDER_PREFIX}{}", random_hex(8)))
            }
        };
        // Postgres must be able to enter it when it runs as another account.
        let mode = if account.is_some() { 0o711 } else { 0o700 };
        DirBuilder::new().recursive(!temporary).mode(mode).create(&path).map_err(folder_error(&path))?;
        if account.is_some() {
            let_others_enter(&path).map_err(folder_error(&path))?;
        }
        let lock =
            lock(&path, LOCK_TRIES).map_err(folder_error(&path))?.ok_or_else(|| SandboxError::InUse(path.clone()))?;
        Ok(Self { path, temporary, _lock: lock })
    }

    pub(super) fn data(&self) -> PathBuf {
        self.path.join("data")
    }

    /// Where a cluster is created before it is renamed to `data`, so that an unfinished one is never used.
    pub(super) fn unfinished_data(&self) -> PathBuf {
        self.path.join("data.new")
    }

    pub(super) fn log(&self) -> PathBuf {
        self.path.join("postgres.log")
    }

    pub(super) fn password_file(&self) -> PathBuf {
        self.path.join(PASSWORD_FILE)
    }

    /// The major version that created the data, if there is data.
    pub(super) fn major_version(&self) -> Option<String> {
        fs::read_to_string(self.data().join("PG_VERSION")).ok().map(|version| version.trim().to_owned())
    }

    /// The stored password, or a new one if there is no data yet.
    pub(super) fn password(&self, account: Option<&Account>) -> Result<String, SandboxError> {
        let path = self.password_file();
        if self.major_version().is_some() {
            return fs::read_to_string(&path).map_err(folder_error(&path));
        }
        let password = random_hex(16);
        write_password(&path, &password, account).map_err(folder_error(&path))?;
        Ok(password)
    }

    /// Copies the password file from the folder of another cluster.
    pub(super) fn copy_password(&self, other: &Path) -> Result<(), SandboxError> {
        let source = other.join(PASSWORD_FILE);
        fs::copy(&source, self.password_file()).map_err(folder_error(&source))?;
        Ok(())
    }

    /// Creates an empty folder for a new cluster, owned by the account.
    pub(super) fn clear_unfinished(&self, account: Option<&Account>) -> Result<(), SandboxError> {
        let path = self.unfinished_data();
        create_empty_folder(&path, account).map_err(folder_error(&path))
    }

    /// Renames the finished cluster to `data`.
    pub(super) fn finish(&self) -> Result<(), SandboxError> {
        fs::rename(self.unfinished_data(), self.data()).map_err(folder_error(&self.data()))
    }

    /// Opens the log for appending.
    pub(super) fn open_log(&self) -> Result<File, SandboxError> {
        let path = self.log();
        OpenOptions::new().append(true).create(true).mode(0o600).open(&path).map_err(folder_error(&path))
    }

    /// The last lines of the log.
    pub(super) fn end_of_log(&self) -> String {
        let log = fs::read(self.log()).unwrap_or_default();
        let log = String::from_utf8_lossy(&log);
        let lines: Vec<&str> = log.lines().collect();
        lines[lines.len().saturating_sub(10)..].join("\n")
    }
}

impl Drop for DataDir {
    fn drop(&mut self) {
        if self.temporary {
            // If it cannot be removed now, a later start removes it.
            fs::remove_dir_all(&self.path).unwrap_or_default();
        }
    }
}

fn folder_error(path: &Path) -> impl FnOnce(io::Error) -> SandboxError {
    |source| SandboxError::Folder(path.into(), source)
}

/// Locks the folder; `None` if another process holds the lock.
///
/// It retries because a child process shares our file descriptors between fork and exec, so a released lock may still
/// appear held for a moment.
fn lock(folder: &Path, tries: u32) -> io::Result<Option<File>> {
    let file = OpenOptions::new().write(true).create(true).truncate(false).mode(0o600).open(folder.join("lock"))?;
    for _ in 0..tries {
        match file.try_lock() {
            Ok(()) => return Ok(Some(file)),
            Err(TryLockError::WouldBlock) => thread::sleep(LOCK_DELAY),
            Err(TryLockError::Error(error)) => return Err(error),
        }
    }
    Ok(None)
}

/// Lets other accounts enter the folder. Does nothing if the folder is not empty, so that no existing files are
/// exposed.
fn let_others_enter(folder: &Path) -> io::Result<()> {
    if fs::read_dir(folder)?.next().is_some() {
        return Ok(());
    }
    let mode = fs::metadata(folder)?.permissions().mode();
    fs::set_permissions(folder, Permissions::from_mode(mode | 0o011))
}

fn write_password(path: &Path, password: &str, account: Option<&Account>) -> io::Result<()> {
    let mut file = OpenOptions::new().write(true).create(true).truncate(true).mode(0o600).open(path)?;
    file.write_all(password.as_bytes())?;
    set_owner(path, account)
}

/// Replaces the folder if it exists.
fn create_empty_folder(path: &Path, account: Option<&Account>) -> io::Result<()> {
    if path.exists() {
        fs::remove_dir_all(path)?;
    }
    DirBuilder::new().mode(0o700).create(path)?;
    set_owner(path, account)
}

fn set_owner(path: &Path, account: Option<&Account>) -> io::Result<()> {
    account.map_or(Ok(()), |account| chown(path, Some(account.uid), Some(account.gid)))
}

/// Removes the temporary folders that killed programs left behind. Errors are ignored.
fn remove_leftovers() {
    let entries = fs::read_dir(env::temp_dir()).into_iter().flatten().flatten();
    for entry in entries.filter(|entry| entry.file_name().to_string_lossy().starts_with(TEMPORARY_FOLDER_PREFIX)) {
        // Remove only real folders that we own and nobody else can write to. In any other folder, another user could
        // have planted the content.
        let is_ours = entry.metadata().is_ok_and(|metadata| {
            metadata.is_dir()
                && metadata.uid() == rustix::process::geteuid().as_raw()
                && metadata.permissions().mode() & 0o22 == 0
        });
        if is_ours
            && is_older_than(&entry.path().join("lock"), CREATION_GRACE_PERIOD)
            && let Ok(Some(_lock)) = lock(&entry.path(), 1)
            && !entry.path().join("data/postmaster.pid").exists()
        {
            fs::remove_dir_all(entry.path()).unwrap_or_default();
        }
    }
}

fn is_older_than(path: &Path, age: Duration) -> bool {
    let modified = fs::metadata(path).and_then(|metadata| metadata.modified());
    modified.is_ok_and(|at| at.elapsed().is_ok_and(|elapsed| elapsed > age))
}

fn random_hex(bytes: usize) -> String {
    (0..bytes).map(|_| format!("{:02x}", rand::random::<u8>())).collect()
}
