//! The server process of a cluster: creates the cluster, starts the server and stops it. These calls block.

use std::{
    fs, io,
    net::TcpListener,
    os::unix::process::{CommandExt, ExitStatusExt},
    path::Path,
    process::{Child, Command, ExitStatus, Stdio},
    sync::{Arc, mpsc},
    thread,
    time::{Duration, Instant},
};

use parking_lot::{Condvar, Mutex};
use rustix::process::{Pid, Signal, WaitId, WaitIdOptions, getegid, geteuid, kill_process, waitid};

use super::{
    Mode, PostgresOptions,
    binaries::{Account, Binaries, prepare, run},
    data_dir::DataDir,
};
use crate::sandbox::SandboxError;

/// How long the server may take to start, including crash recovery.
const START_TIMEOUT: Duration = Duration::from_secs(60);

/// How long to wait for the server to exit before escalating to the next signal.
const STOP_TIMEOUT: Duration = Duration::from_secs(30);

/// How often `postmaster.pid` is checked during startup.
const POLL_INTERVAL: Duration = Duration::from_millis(10);

/// How many ports are tried: another process can take a free one before the server does.
const PORT_TRIES: usize = 3;

/// A cluster and its server, which may be stopped.
pub(super) struct Server {
    pub(super) binaries: Binaries,
    account: Option<Account>,
    pub(super) password: String,
    settings: Vec<(String, String)>,
    running: Mutex<Running>,
    /// Declared last, so that it is dropped last: the server must have exited before a temporary folder is removed.
    folder: DataDir,
}

struct Running {
    port: u16,
    process: Option<Arc<ChildProcess>>,
}

impl Server {
    /// Creates the cluster if there is none yet and starts the server.
    pub(super) fn start(options: &PostgresOptions) -> Result<Self, SandboxError> {
        let account = Account::choose()?;
        let newest = Binaries::find(None)?;
        let folder = DataDir::open(options.dir.as_deref(), account.as_ref())?;
        if let Some(template) = &options.template
            && folder.major_version().is_none()
        {
            copy_cluster(template, &folder, account.as_ref())?;
        }
        let binaries = match folder.major_version() {
            Some(major_version) if major_version != newest.major.to_string() => {
                let wanted = major_version.parse().ok().and_then(|major| Binaries::find(Some(major)).ok());
                wanted.ok_or_else(|| SandboxError::OtherVersion(folder.path.clone(), major_version))?
            }
            _ => newest,
        };
        let password = folder.password(account.as_ref())?;
        // `launch_at_a_free_port` sets the port.
        let running = Mutex::new(Running { port: 0, process: None });
        let settings = settings(options);
        let server = Self { binaries, account, password, settings, running, folder };
        if server.folder.major_version().is_none() {
            server.create_cluster(options.fsync)?;
        }
        server.stop_leftover()?;
        server.launch_at_a_free_port(options.preferred_port)?;
        Ok(server)
    }

    pub(super) fn port(&self) -> u16 {
        self.running.lock().port
    }

    pub(super) fn pid(&self) -> Option<u32> {
        let running = self.running.lock();
        running.process.as_ref().filter(|process| process.exit_status().is_none()).map(|process| process.pid())
    }

    /// Creates the database if it does not exist.
    pub(super) fn create_database(&self, name: &str) -> Result<(), SandboxError> {
        let mut list = self.client("psql");
        list.args(["--no-psqlrc", "--list", "--quiet", "--no-align", "--tuples-only", "postgres"]);
        let listed = run("psql", list)?.stdout;
        let exists = String::from_utf8_lossy(&listed).lines().any(|line| line.split('|').next() == Some(name));
        if exists {
            return Ok(());
        }
        let mut create = self.client("createdb");
        create.arg("--").arg(name);
        run("createdb", create).map(|_| ())
    }

    pub(super) fn execute(&self, database: &str, sql: &str) -> Result<(), SandboxError> {
        let mut psql = self.client("psql");
        psql.args(["--no-psqlrc", "--dbname", database, "--command", sql]);
        run("psql", psql).map(drop)
    }

    /// Starts the server on its previous port. It must not be running.
    pub(super) fn launch(&self) -> Result<(), SandboxError> {
        let mut running = self.running.lock();
        let process = ChildProcess::spawn(self.server_command(running.port)?)
            .map_err(|error| SandboxError::Program("postgres", error.to_string()))?;
        let started_at = Instant::now();
        while !self.is_ready(&process) {
            let reason = if process.wait(POLL_INTERVAL) {
                process.exit_status().map_or_else(String::new, |status| format!("it ended with {status}"))
            } else if started_at.elapsed() > START_TIMEOUT {
                process.signal(Signal::QUIT);
                format!("it was not ready after {} s", START_TIMEOUT.as_secs())
            } else {
                continue;
            };
            return Err(SandboxError::NotStarted(reason, self.folder.end_of_log()));
        }
        running.process = Some(process);
        Ok(())
    }

    /// Stops the server, escalating up to SIGKILL if it does not exit in time.
    pub(super) fn stop(&self, mode: Mode) -> Result<(), SandboxError> {
        let Some(process) = self.running.lock().process.take() else { return Ok(()) };
        let signals: &[Signal] = match mode {
            Mode::Fast => &[Signal::INT, Signal::QUIT, Signal::KILL],
            Mode::Immediate => &[Signal::QUIT, Signal::KILL],
        };
        for &signal in signals {
            process.signal(signal);
            if process.wait(STOP_TIMEOUT) {
                return Ok(());
            }
        }
        Err(SandboxError::NotStopped(process.pid()))
    }

    fn create_cluster(&self, fsync: bool) -> Result<(), SandboxError> {
        self.folder.clear_unfinished(self.account.as_ref())?;
        self.check_access()?;
        let mut created = run("initdb", self.initdb(fsync));
        if created.as_ref().is_err_and(is_nameless_user) {
            let mut command = self.initdb(fsync);
            self.name_the_user(&mut command)?;
            created = run("initdb", command);
        }
        match created {
            Ok(_) => self.folder.finish(),
            Err(error) if is_nameless_user(&error) => Err(SandboxError::NamelessUser),
            Err(error) => Err(error),
        }
    }

    fn initdb(&self, fsync: bool) -> Command {
        let mut command = self.program("initdb");
        command.arg("--pgdata").arg(self.folder.unfinished_data()).arg("--pwfile").arg(self.folder.password_file());
        // Use cleartext password authentication over loopback, because SCRAM takes a debug build 0.2 s per connection.
        command.args(["--username=postgres", "--auth-local=scram-sha-256", "--auth-host=password"]);
        command.args(["--encoding=UTF8", "--locale=C"]);
        if !fsync {
            command.arg("--no-sync");
        }
        command
    }

    /// Gives the user ID a name for this command, with the library nss_wrapper. A container may run under any user ID,
    /// and `initdb` needs a name for it even with `--username`.
    fn name_the_user(&self, command: &mut Command) -> Result<(), SandboxError> {
        let (uid, gid) = (geteuid().as_raw(), getegid().as_raw());
        let file = self.folder.path.join("passwd");
        let written = fs::write(&file, format!("postrider:x:{uid}:{gid}::/:/bin/false\n"));
        written.map_err(|source| SandboxError::Folder(file.clone(), source))?;
        command.env("LD_PRELOAD", "libnss_wrapper.so");
        command.env("NSS_WRAPPER_PASSWD", file).env("NSS_WRAPPER_GROUP", "/etc/group");
        Ok(())
    }

    /// Checks that the account that Postgres runs as can enter the data folder.
    fn check_access(&self) -> Result<(), SandboxError> {
        let Some(account) = &self.account else { return Ok(()) };
        let entered = prepare(Command::new("true"), Some(account), &self.folder.unfinished_data()).status();
        match entered {
            Err(error) if error.kind() == io::ErrorKind::PermissionDenied => {
                Err(SandboxError::Unreachable(self.folder.path.clone(), account.name.clone()))
            }
            Err(error) => Err(SandboxError::Program("true", error.to_string())),
            Ok(_) => Ok(()),
        }
    }

    /// Cleans up after an earlier Postrider process that was killed: stops its Postgres server if that still runs, or
    /// removes the stale `postmaster.pid`.
    ///
    /// We hold the folder's lock, so the Postrider process that started the server has exited. The PID in the file may
    /// belong to an unrelated process by now. So where `/proc` exists, that process is stopped only if its working
    /// directory is this cluster's data folder.
    fn stop_leftover(&self) -> Result<(), SandboxError> {
        let file = self.folder.data().join("postmaster.pid");
        let Ok(state) = fs::read_to_string(&file) else { return Ok(()) };
        let pid = state.lines().next().unwrap_or_default();
        if Path::new("/proc/self").exists() {
            let working_folder = fs::read_link(format!("/proc/{pid}/cwd")).ok();
            if working_folder != self.folder.data().canonicalize().ok() {
                return match fs::remove_file(&file) {
                    // A server that has just ended removed it itself.
                    Err(source) if source.kind() != io::ErrorKind::NotFound => Err(SandboxError::Folder(file, source)),
                    _ => Ok(()),
                };
            }
        }
        let mut command = self.program("pg_ctl");
        command.arg("stop").arg("--pgdata").arg(self.folder.data()).args(["--mode=fast", "--silent"]);
        match run("pg_ctl", command) {
            // The server may have ended meanwhile.
            Err(_) if !file.exists() => Ok(()),
            other => other.map(|_| ()),
        }
    }

    fn launch_at_a_free_port(&self, preferred: Option<u16>) -> Result<(), SandboxError> {
        let mut tries = 0;
        loop {
            let preferred = preferred.filter(|&port| TcpListener::bind(("127.0.0.1", port)).is_ok());
            let port = preferred.map_or_else(free_port, Ok)?;
            self.running.lock().port = port;
            tries += 1;
            match self.launch() {
                // Another process took the port first, so try another port.
                Err(_) if tries < PORT_TRIES && TcpListener::bind(("127.0.0.1", port)).is_err() => {}
                result => return result,
            }
        }
    }

    /// Builds the command that runs the server in its own process group. Ctrl-C in the terminal then reaches only
    /// Postrider, and Postgres stays available while Postrider finishes its work.
    fn server_command(&self, port: u16) -> Result<Command, SandboxError> {
        let postgres = self.binaries.path("postgres");
        let mut command = if has_setpriv() {
            let mut command = Command::new("setpriv");
            command.args(["--pdeathsig", "INT", "--"]).arg(postgres);
            command
        } else {
            Command::new(postgres)
        };
        command.arg("-D").arg(self.folder.data()).arg("-p").arg(port.to_string());
        command.arg("-c").arg(format!("unix_socket_directories={}", self.socket_folder()));
        for (name, value) in &self.settings {
            command.arg("-c").arg(format!("{name}={value}"));
        }
        let log = self.folder.open_log()?;
        let stdout = log.try_clone().map_err(|source| SandboxError::Folder(self.folder.log(), source))?;
        command.stdin(Stdio::null()).stdout(stdout).stderr(log).process_group(0);
        Ok(prepare(command, self.account.as_ref(), &self.folder.data()))
    }

    /// The folder for the Unix socket: the data folder. Returns an empty string, which disables the socket, if the path
    /// is too long or contains a comma or a double quote.
    fn socket_folder(&self) -> String {
        let folder = self.folder.data().to_string_lossy().into_owned();
        // On some systems, the path of a Unix socket (`sun_path`) holds only 104 bytes. Measure with the socket's lock
        // file, which has the longest name.
        let fits = folder.len() + "/.s.PGSQL.65535.lock".len() < 104 && !folder.contains([',', '"']);
        if fits { folder } else { String::new() }
    }

    /// Reads `postmaster.pid`, whose first line is the PID and whose eighth line is the server's status.
    fn is_ready(&self, process: &ChildProcess) -> bool {
        let state = fs::read_to_string(self.folder.data().join("postmaster.pid")).unwrap_or_default();
        let mut lines = state.lines();
        lines.next() == Some(&process.pid().to_string()) && lines.nth(6).is_some_and(|status| status.trim() == "ready")
    }

    fn program(&self, program: &str) -> Command {
        prepare(Command::new(self.binaries.path(program)), self.account.as_ref(), &self.folder.path)
    }

    fn client(&self, program: &str) -> Command {
        let mut command = self.program(program);
        command.env("PGPASSWORD", &self.password).args(["--host=127.0.0.1", "--username=postgres", "--no-password"]);
        command.arg(format!("--port={}", self.port()));
        command
    }
}

/// Whether a program failed because the user ID has no name. Its exit code does not tell, and its text is in English.
fn is_nameless_user(error: &SandboxError) -> bool {
    matches!(error, SandboxError::Program(_, output) if output.contains("could not look up effective user ID"))
}

impl Drop for Server {
    fn drop(&mut self) {
        let mode = if self.folder.temporary { Mode::Immediate } else { Mode::Fast };
        if let Err(error) = self.stop(mode) {
            tracing::warn!(%error, "the sandbox's Postgres could not be stopped and may still run");
        }
    }
}

/// Copies the data and the password of the stopped cluster in `template`.
fn copy_cluster(template: &Path, folder: &DataDir, account: Option<&Account>) -> Result<(), SandboxError> {
    folder.copy_password(template)?;
    folder.clear_unfinished(account)?;
    let mut copy = prepare(Command::new("cp"), account, &folder.path);
    copy.arg("-R").arg(template.join("data/.")).arg(folder.unfinished_data());
    run("cp", copy)?;
    folder.finish()
}

/// The server's settings. The caller's settings come last, so that they override the defaults.
fn settings(options: &PostgresOptions) -> Vec<(String, String)> {
    let defaults = [
        ("listen_addresses", "127.0.0.1"),
        ("max_connections", "200"),
        ("synchronous_commit", "on"),
        ("max_wal_size", "2GB"),
        ("timezone", "UTC"),
        ("log_timezone", "UTC"),
        ("logging_collector", "off"),
        ("log_line_prefix", "%m [%p] "),
    ];
    let durability: &[(&str, &str)] =
        if options.fsync { &[("fsync", "on")] } else { &[("fsync", "off"), ("full_page_writes", "off")] };
    let mut settings = Vec::new();
    for &(name, value) in defaults.iter().chain(durability) {
        settings.push((name.to_owned(), value.to_owned()));
    }
    settings.extend(options.settings.iter().cloned());
    settings
}

/// Finds a free port, if possible below the ephemeral range, so that no outgoing connection takes it during a restart.
fn free_port() -> Result<u16, SandboxError> {
    let any = ([127, 0, 0, 1], 0).into();
    let below = (0..PORT_TRIES).find_map(|_| TcpListener::bind(("127.0.0.1", rand::random_range(10_240..32_768))).ok());
    let bound = below.map_or_else(|| TcpListener::bind(any), Ok).and_then(|listener| listener.local_addr());
    bound.map(|address| address.port()).map_err(|source| SandboxError::Listen(any, source))
}

/// Whether the Linux tool `setpriv` is available. It sets the parent-death signal, with which the kernel stops the
/// server when Postrider is killed.
fn has_setpriv() -> bool {
    let result = Command::new("setpriv").args(["--pdeathsig", "INT", "--", "true"]).stderr(Stdio::null()).status();
    result.is_ok_and(|status| status.success())
}

/// A child process that is spawned and waited for by a dedicated thread.
///
/// Linux sends the parent-death signal as soon as the thread that created the child ends, even if the parent process
/// lives on. A thread of an async runtime may end at any time, whereas the dedicated thread waits until the child has
/// ended.
struct ChildProcess {
    pid: Pid,
    exit_status: Mutex<Option<ExitStatus>>,
    ended: Condvar,
}

impl ChildProcess {
    fn spawn(mut command: Command) -> io::Result<Arc<Self>> {
        let (sender, receiver) = mpsc::channel();
        thread::Builder::new().name("postgres-process".to_owned()).spawn(move || {
            let child = match command.spawn() {
                Ok(child) => child,
                Err(error) => return sender.send(Err(error)).unwrap_or_default(),
            };
            let process =
                Arc::new(Self { pid: Pid::from_child(&child), exit_status: Mutex::new(None), ended: Condvar::new() });
            // The caller waits for this message, so sending fails only if its thread panicked.
            sender.send(Ok(process.clone())).unwrap_or_default();
            process.reap(child);
        })?;
        receiver.recv().unwrap_or_else(|_| Err(io::Error::other("the thread that starts processes ended")))
    }

    fn pid(&self) -> u32 {
        self.pid.as_raw_nonzero().get().unsigned_abs()
    }

    /// The exit status; `None` while the process runs.
    fn exit_status(&self) -> Option<ExitStatus> {
        *self.exit_status.lock()
    }

    /// Sends a signal, unless the process has ended.
    fn signal(&self, signal: Signal) {
        let exit_status = self.exit_status.lock();
        if exit_status.is_none() {
            // The PID cannot have been reused, because the child is reaped only under this lock. Sending fails only if
            // the process has just exited.
            kill_process(self.pid, signal).unwrap_or_default();
        }
    }

    /// Waits up to `timeout` for the process to exit. Returns whether the process has ended.
    fn wait(&self, timeout: Duration) -> bool {
        let mut exit_status = self.exit_status.lock();
        self.ended.wait_while_for(&mut exit_status, |exit_status| exit_status.is_none(), timeout);
        exit_status.is_some()
    }

    fn reap(&self, mut child: Child) {
        // Leaves the process a zombie, so that its id is not reused before it is marked as ended.
        while let Err(error) = waitid(WaitId::Pid(self.pid), WaitIdOptions::EXITED | WaitIdOptions::NOWAIT) {
            if error != rustix::io::Errno::INTR {
                break;
            }
        }
        let mut exit_status = self.exit_status.lock();
        *exit_status = Some(child.wait().unwrap_or(ExitStatus::from_raw(0)));
        self.ended.notify_all();
    }
}
