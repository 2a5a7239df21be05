//! Third-party clients and servers at both ends of a running `postrider serve`.

mod clients;
mod eml;
mod every_call;
mod examples;
mod gateway;
mod grpcurl;
mod http;
mod k6;
mod manual;
mod postfix;
mod proxies;
mod resend_api;
mod retries;
mod submission;

use std::{ffi::OsStr, path::PathBuf, process::Stdio, time::Duration};

use postrider_devtools::sandbox::http::{HttpOptions, HttpServer};
use postrider_test_support::{
    aiosmtpd::{Aiosmtpd, CREDENTIALS},
    installed::{PYTHON, repository},
    program::{Program, run, run_with_input},
};

use tokio::{
    io::{BufReader, Lines},
    process::{ChildStdout, Command},
    time::timeout,
};

/// Settings with aiosmtpd as the only provider.
fn relay(server: &Aiosmtpd, auth: &str) -> String {
    let ((user, password), port, ca_file) = (CREDENTIALS, server.port, server.ca_file());
    format!(
        "[retry]\npause = \"100ms\"\njitter = 0\n\
         [providers.relay]\nkind = \"smtp\"\nhost = \"localhost\"\nport = {port}\ntls = \"starttls\"\nauth = {auth:?}\n\
         username = {user:?}\npassword = {password:?}\nca_file = {ca_file:?}\n\
         [chains]\ndefault = [\"relay\"]\n"
    )
}

/// A gateway, and settings with it as the only provider.
async fn gateway() -> (HttpServer, String) {
    let sink = HttpServer::start(HttpOptions::default()).await.expect("the gateway starts");
    let provider = format!("[providers.gateway]\nkind = \"http\"\nurl = {:?}\nidempotency = \"24h\"\n", sink.url());
    (sink, provider + "[chains]\ndefault = [\"gateway\"]\n")
}

/// A command for a third-party program, or for one that uses a third-party client.
fn foreign(program: impl AsRef<OsStr>) -> Command {
    let mut command = Command::new(program);
    command.stdin(Stdio::null()).stdout(Stdio::piped()).stderr(Stdio::piped()).kill_on_drop(true);
    command
}

/// The next line that a running program prints.
async fn next_line(output: &mut Lines<BufReader<ChildStdout>>) -> String {
    let line = timeout(Duration::from_secs(180), output.next_line()).await.expect("it prints in time");
    line.expect("its output can be read").expect("it prints another line")
}

/// A Python program of this folder.
fn python(script: &str) -> Command {
    let mut command = foreign(PYTHON);
    command.arg(repository("tests/peers").join(script)).env("PYTHONDONTWRITEBYTECODE", "1");
    command
}

/// Sends that many specimens by Python's grpcio, each call with that metadata. Returns the ids of the messages once
/// they are sent.
async fn send_specimens(program: &Program, count: usize, metadata: &[&str]) -> Vec<String> {
    let mut client = python("client.py");
    client.args([&program.address, stubs(program).to_str().expect("a path in UTF-8"), &count.to_string()]);
    client.args(metadata);
    let output = run(client).await;
    let ids: Vec<String> = output.expect_success().lines().map(str::to_owned).collect();
    assert_eq!(ids.len(), count, "{output:?}");
    ids
}

fn stubs(program: &Program) -> PathBuf {
    let folder = program.workspace.path().join("stubs");
    std::fs::create_dir_all(&folder).expect("a folder");
    folder
}

/// Compares what arrived with the specimen, by Python's email package.
async fn assert_equals_specimen(content: &[u8], message_id: &str, optional_headers: &[&str]) {
    let mut script = python("compare_with_specimen.py");
    script.arg(message_id).args(optional_headers);
    let output = run_with_input(script, content).await;
    assert_eq!(output.expect_success(), "equal\n");
}
