//! Prepares the process for a command: its environment variables and its signals.

use std::{
    env,
    ffi::OsString,
    os::unix::process::CommandExt as _,
    process::{self, Command},
};

use tokio::signal::unix::SignalKind;

use super::{CommandError, serve::listen};

/// Starts this program again in the same process, without libpq's variables such as `PGSSLMODE` and `PGHOSTADDR`. They
/// describe another database than a private one. Returns `Ok` if none is set.
///
/// sqlx reads these variables itself, and a process with threads cannot remove its own safely.
pub(super) fn remove_postgres_variables() -> Result<(), CommandError> {
    let names = env::vars_os().map(|(name, _)| name);
    let names: Vec<OsString> = names.filter(|name| name.as_encoded_bytes().starts_with(b"PG")).collect();
    if names.is_empty() {
        return Ok(());
    }
    let failed = |error: std::io::Error| CommandError::Other(format!("cannot start without the PG variables: {error}"));
    let mut arguments = env::args_os();
    let mut command = Command::new(env::current_exe().map_err(failed)?);
    command.arg0(arguments.next().unwrap_or_default()).args(arguments);
    for name in names {
        command.env_remove(name);
    }
    Err(failed(command.exec()))
}

/// Makes SIGTERM and SIGINT end process 1 of a container, with the exit code that a shell reports for them. The kernel
/// gives that process only the signals that it handles.
pub(super) fn exit_on_signals_as_init() -> Result<(), CommandError> {
    if process::id() != 1 {
        return Ok(());
    }
    for kind in [SignalKind::terminate(), SignalKind::interrupt()] {
        let mut signal = listen(kind)?;
        tokio::spawn(async move {
            if signal.recv().await.is_some() {
                process::exit(128 + kind.as_raw_value());
            }
        });
    }
    Ok(())
}
