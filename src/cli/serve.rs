//! `postrider serve`, `migrate` and `ready`: commands that read the server's settings.

use std::{env, ffi::OsString, process, thread, time::Duration};

use clap::Args;
use postrider_app::{self as app, App, StartError};
use postrider_config::{self as config, Roles, Settings, SettingsSource, Web};
use postrider_monitoring::telemetry;
use postrider_server::web;
use tokio::signal::unix::{Signal, SignalKind, signal};

use super::{CommandError, ConfigFile, ExitStatus, config_file::settings_error, output};

/// Run the service: the gRPC API, the dispatcher and maintenance, or some of them.
///
/// SIGHUP reloads clients, keys, providers, chains, routes, policy, webhooks and the log level. Files with secrets,
/// keys or certificates are read again when they change. Other settings need a restart; a problem names them.
#[derive(Debug, Args)]
#[command(after_help = "\
Examples:
  postrider serve
  postrider serve --config /etc/postrider/postrider.toml --migrate
  postrider serve --roles dispatch,maintain")]
pub(super) struct Serve {
    #[command(flatten)]
    file: ConfigFile,
    /// Create or update the tables first.
    #[arg(long)]
    migrate: bool,
    /// Roles of this process: one or more of api, dispatch and maintain.
    ///
    /// Default: the roles in the settings, else all.
    #[arg(long, value_name = "ROLE,…")]
    roles: Option<Roles>,
}

impl Serve {
    pub(super) async fn run(&self) -> Result<ExitStatus, CommandError> {
        // Listen for SIGHUP before the settings are read, so that no change is missed. A SIGHUP during startup is
        // handled afterwards.
        let hangups = listen(SignalKind::hangup())?;
        let source = read_source(&self.file, self.roles.as_ref())?;
        let (settings, files) = source.load().map_err(settings_error)?;
        let telemetry = telemetry::init(&settings.telemetry, &settings.web).map_err(CommandError::usage)?;
        config::raise_file_limit();
        for warning in settings.warnings().into_iter().chain(settings.port_warning()).chain(settings.file_warning()) {
            tracing::warn!("{warning}");
        }
        if let Some(note) = settings.memory_note() {
            tracing::info!("{note}");
        }
        let mut signals = StopSignals::new()?;
        let app = tokio::select! {
            app = self.start(&settings) => app?,
            // Startup waits while the database is unavailable, and a stop signal must end that wait.
            () = signals.received() => {
                telemetry.shutdown().await;
                return Ok(ExitStatus::Done);
            }
        };
        let reloader = app.reloader(source, files);
        tracing::info!(address = %app.address(), roles = %settings.process.roles, "serving");
        let has_failed = tokio::select! {
            () = signals.received() => false,
            () = app.failed() => true,
            () = Box::pin(reloader.run(hangups)) => true,
        };
        exit_within(app::stop_limit(&settings), i32::from(has_failed));
        tracing::info!("stopping; another signal stops it immediately");
        tokio::select! {
            () = app.stop() => tracing::info!("stopped"),
            () = signals.received() => tracing::warn!("stopped immediately"),
        }
        telemetry.shutdown().await;
        if has_failed {
            Err(CommandError::other("a part of Postrider stopped unexpectedly"))
        } else {
            Ok(ExitStatus::Done)
        }
    }

    async fn start(&self, settings: &Settings) -> Result<App, StartError> {
        if self.migrate { App::migrate_and_start(settings).await } else { App::start(settings).await }
    }
}

/// The part of the shutdown timeout that is reserved for the operating system to end the process.
const EXIT_MARGIN: Duration = Duration::from_millis(250);

/// Exits with `code` if the process is still running after `limit`. Each shutdown step has its own timeout, but their
/// sum can exceed the limit. The timer is a thread, not a task, so that it also fires while the tokio runtime is
/// shutting down and waiting for blocking tasks.
fn exit_within(limit: Duration, code: i32) {
    thread::spawn(move || {
        thread::sleep(limit.saturating_sub(EXIT_MARGIN));
        tracing::warn!("the time limit for stopping has passed; the process exits now");
        // The log is written by another thread, which needs a moment.
        thread::sleep(EXIT_MARGIN / 2);
        process::exit(code);
    });
}

/// Creates or updates the tables. It needs only the settings for the database and for logs.
pub(super) async fn migrate(file: &ConfigFile) -> Result<ExitStatus, CommandError> {
    let settings = config::load_for_database(file.config.as_deref(), env::vars_os()).map_err(settings_error)?;
    // Set up logging, so that the user sees when the command is waiting for the database.
    let telemetry = telemetry::init(&settings.telemetry, &Web::default()).map_err(CommandError::usage)?;
    for warning in settings.warnings() {
        if warning.starts_with("database.") {
            tracing::warn!("{warning}");
        }
    }
    let summary = match app::migrate(&settings).await? {
        0 => "The tables are up to date; there was nothing to do.".to_owned(),
        1 => "The tables are up to date; 1 migration was applied.".to_owned(),
        count => format!("The tables are up to date; {count} migrations were applied."),
    };
    telemetry.shutdown().await;
    output::print_result(&(summary + "\n"))?;
    Ok(ExitStatus::Done)
}

impl From<StartError> for CommandError {
    fn from(error: StartError) -> Self {
        match &error {
            _ if error.is_unavailable() => Self::Unavailable(error.to_string()),
            StartError::NoDatabase
            | StartError::Provider(_)
            | StartError::ContentStore(_)
            | StartError::Webhook(_)
            | StartError::SqlIntake(_)
            | StartError::Chain(_)
            | StartError::Certificates(_)
            | StartError::NotMigrated(_) => Self::Usage(error.to_string()),
            StartError::Database(_)
            | StartError::OldProcess(_)
            | StartError::Listen(..)
            | StartError::Web(..)
            | StartError::Events(..)
            | StartError::Submission(_) => Self::Other(error.to_string()),
        }
    }
}

/// SIGTERM and SIGINT.
pub(super) struct StopSignals {
    terminate: Signal,
    interrupt: Signal,
}

impl StopSignals {
    pub(super) fn new() -> Result<Self, CommandError> {
        Ok(Self { terminate: listen(SignalKind::terminate())?, interrupt: listen(SignalKind::interrupt())? })
    }

    pub(super) async fn received(&mut self) {
        tokio::select! {
            _ = self.terminate.recv() => {}
            _ = self.interrupt.recv() => {}
        }
    }
}

/// Keeps SIGHUP from ending the process. tokio's handler stays installed when its listener is dropped.
pub(super) fn survive_hangups() {
    // Ignore a failure here: `Serve::run` registers the signal again and reports it.
    drop(listen(SignalKind::hangup()));
}

pub(super) fn listen(kind: SignalKind) -> Result<Signal, CommandError> {
    signal(kind).map_err(|error| CommandError::Other(format!("cannot listen for signals: {error}")))
}

/// Reads the settings file. `roles` is the value of `--roles`. It overrides `process.roles` before the settings are
/// validated, since the roles decide which settings are required.
fn read_source(file: &ConfigFile, roles: Option<&Roles>) -> Result<SettingsSource, CommandError> {
    let roles = roles.map(|roles| (OsString::from("POSTRIDER_PROCESS__ROLES"), OsString::from(roles.to_string())));
    let variables = env::vars_os().chain(roles);
    SettingsSource::read(file.config.as_deref(), variables).map_err(CommandError::usage)
}

/// Asks the process that serves the probes of these settings whether it is ready, and prints its answer.
pub(super) async fn run_ready(file: &ConfigFile) -> Result<ExitStatus, CommandError> {
    let settings = config::load_table("web", file.config.as_deref(), env::vars_os()).map_err(CommandError::usage)?;
    let address = settings.web.listen.or(settings.web.is_public.then_some(settings.server.listen));
    let Some(address) = address.filter(|address| address.port() != 0) else {
        return Err(CommandError::usage("web.listen has no port, so the service cannot be asked"));
    };
    let answer = web::ask_readiness(address).await;
    let answer = answer.map_err(|error| CommandError::Unavailable(format!("no answer from {address}: {error}")))?;
    if !answer.is_ready {
        return Err(CommandError::Unavailable(answer.text.trim_end().to_owned()));
    }
    output::print_result(&answer.text)?;
    Ok(ExitStatus::Done)
}
