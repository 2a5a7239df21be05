//! Email goes on in a process that may open few files, or whose log nobody reads.

use std::process::Stdio;

use postrider_proto::v1::Status;
use postrider_test_support::{
    caller::{Caller, WAIT_TIMEOUT, email_to, emails, history},
    postgres::Database,
    program::{address, postrider},
    setup::Setup,
    smtp_peer::{Script, SmtpPeer},
};
use secrecy::ExposeSecret;
use serde_json::Value;
use tokio::{
    io::{AsyncBufReadExt, BufReader, Lines},
    net::TcpStream,
    process::{Child, ChildStderr, Command},
    time::timeout,
};

/// A service whose log is read only while a test waits for a line.
struct Service {
    child: Child,
    lines: Lines<BufReader<ChildStderr>>,
    log: String,
    _relay: SmtpPeer,
    _database: Database,
    _folder: tempfile::TempDir,
}

impl Service {
    /// Starts it from a shell that runs `limits` first.
    async fn start(limits: &str, setup: Setup) -> (Self, Caller) {
        let (database, relay) = (Database::new().await, SmtpPeer::start([Script::default()]).await);
        let folder = tempfile::tempdir().expect("a folder");
        let file = folder.path().join("postrider.toml");
        let setup = setup.smtp("relay", relay.address).set("server.handshake_timeout", "10m");
        setup.write(database.url.expose_secret(), &file);
        let program = postrider(["serve", "--migrate", "--config"]);
        let program = program.as_std();
        let mut shell = Command::new("sh");
        shell.args(["-ec", &format!("{limits}; exec \"$@\""), "sh"]);
        shell.arg(program.get_program()).args(program.get_args()).arg(&file);
        for (name, value) in program.get_envs() {
            match value {
                Some(value) => shell.env(name, value),
                None => shell.env_remove(name),
            };
        }
        shell.stdin(Stdio::null()).stdout(Stdio::null()).stderr(Stdio::piped()).kill_on_drop(true);
        let mut child = shell.spawn().expect("the shell starts");
        let lines = BufReader::new(child.stderr.take().expect("it is piped")).lines();
        let mut service =
            Self { child, lines, log: String::new(), _relay: relay, _database: database, _folder: folder };
        let url = address(&service.read_until("\"serving\"").await).expect("it says where it serves");
        (service, Caller::at(url))
    }

    /// Reads the log up to a line that contains the text, and returns that line.
    async fn read_until(&mut self, text: &str) -> String {
        loop {
            let line = timeout(WAIT_TIMEOUT, self.lines.next_line()).await.expect("a line in time").expect("text");
            let line = line.unwrap_or_else(|| panic!("the log ended without {text:?}:\n{}", self.log));
            self.log += &format!("{line}\n");
            if line.contains(text) {
                return line;
            }
        }
    }
}

async fn idle_connections(caller: &Caller, count: usize) -> Vec<TcpStream> {
    let mut connections = Vec::new();
    for _ in 0..count {
        connections.push(TcpStream::connect(caller.url().trim_start_matches("http://")).await.expect("a connection"));
    }
    connections
}

async fn assert_email_is_sent(caller: &Caller) {
    let id = timeout(WAIT_TIMEOUT, caller.send(email_to("ada@example.net"))).await.expect("the call is answered");
    let events = history(&caller.wait_for(&id, Status::SuccessSent).await);
    assert_eq!(events.iter().filter(|event| event.contains("ATTEMPT")).count(), 1, "{events:?}");
}

#[tokio::test]
#[ignore = "slow"]
async fn a_low_soft_limit_of_open_files_is_raised() {
    let setup = Setup::new().set("server.max_connections", 400);
    let (service, caller) = Service::start("ulimit -S -n 128; ulimit -H -n 1024", setup).await;
    let connections = idle_connections(&caller, 150).await;
    assert_email_is_sent(&caller).await;
    assert!(!service.log.contains("may open only"), "{}", service.log);
    let is_closed = |connection: &TcpStream| matches!(connection.try_read(&mut [0]), Ok(0));
    assert!(!connections.iter().any(is_closed));
}

#[tokio::test]
#[ignore = "slow"]
async fn callers_cannot_take_the_files_that_sending_needs() {
    let (service, caller) = Service::start("ulimit -n 128", Setup::new()).await;
    let _connections = idle_connections(&caller, 150).await;
    assert_email_is_sent(&caller).await;
    let warning = "the process may open only 128 files, so the API keeps at most 32 connections open";
    assert!(service.log.contains(warning), "{}", service.log);
}

#[tokio::test]
#[ignore = "slow"]
async fn the_log_says_why_a_connection_is_refused() {
    let (mut service, first) = Service::start("ulimit -n 128", Setup::new()).await;
    let callers = Vec::from_iter((0..33).map(|_| Caller::at(first.url().to_owned())));
    let mut accepted = 0;
    for caller in &callers {
        accepted += usize::from(caller.try_send(email_to("ada@example.net")).await.is_ok());
    }
    assert_eq!(accepted, 32);
    service.read_until("the API refuses connections: the process may open only 128 files").await;
}

#[tokio::test]
#[ignore = "slow"]
async fn email_goes_on_while_nobody_reads_the_log() {
    // At this level, each email writes hundreds of lines.
    let (mut service, caller) = Service::start("true", Setup::new().set("telemetry.log_level", "trace")).await;
    for request in emails("ada", 400) {
        timeout(WAIT_TIMEOUT, caller.send(request)).await.expect("the call is answered");
    }
    assert_email_is_sent(&caller).await;

    let line: Value = serde_json::from_str(&service.read_until("log lines were dropped").await).expect("JSON");
    assert!(line["count"].as_u64().is_some_and(|count| count > 0), "{line}");
    let pid = rustix::process::Pid::from_raw(service.child.id().expect("it runs").cast_signed()).expect("a process");
    rustix::process::kill_process(pid, rustix::process::Signal::TERM).expect("it can be sent a signal");
    drop(caller);
    service.read_until("\"stopped\"").await;
    assert!(service.child.wait().await.expect("it ends").success());
}
