//! The service config and early refusals, with Python's grpcio.

use std::{net::TcpListener, process::Stdio};

use postrider_config::KeyHash;
use postrider_test_support::{
    installed::installed,
    program::{NOBODY, Program, Workspace, run, terminate},
};
use serde_json::{Value, json};
use tokio::{
    io::{AsyncBufReadExt, BufReader},
    process::Child,
};

use super::{foreign, gateway, next_line, python, stubs};

/// A service whose clients have their names as keys, and an HAProxy before it.
struct Proxied {
    program: Program,
    address: String,
    _haproxy: Child,
}

impl Proxied {
    async fn start() -> Self {
        let mut settings = NOBODY.to_owned();
        for (name, limit) in [("shop", ""), ("limited", "calls_per_second = 1"), ("reader", "scopes = [\"read\"]")] {
            settings += &format!("[clients.{name}]\nkeys = [\"{}\"]\n{limit}\n", KeyHash::from_key(name.as_bytes()));
        }
        let program = Program::serve(&settings).await;
        let server = program.address.trim_start_matches("http://");
        let file = program.workspace.write(
            "haproxy.cfg",
            format!(
                "global\n maxconn 50\n tune.bufsize 65536\n\
                 listen grpc\n mode http\n bind fd@0 proto h2\n server postrider {server} proto h2\n\
                 timeout connect 2m\n timeout client 2m\n timeout server 2m\n"
            ),
        );
        // HAProxy gets a socket that listens already, so no other test can take its port.
        let listener = TcpListener::bind("127.0.0.1:0").unwrap();
        let address = listener.local_addr().unwrap().to_string();
        let mut haproxy = foreign(installed("/usr/sbin/haproxy"));
        haproxy.args(["-db", "-f"]).arg(file).stdin(std::os::fd::OwnedFd::from(listener));
        Self { program, address, _haproxy: haproxy.spawn().unwrap() }
    }

    /// Makes the calls of `retries.py`, and returns their codes.
    async fn codes(&self, calls: &[Value]) -> Vec<String> {
        let mut client = python("retries.py");
        client.arg(&self.address).arg(stubs(&self.program)).args(calls.iter().map(Value::to_string));
        run(client).await.expect_success().lines().map(str::to_owned).collect()
    }
}

#[tokio::test]
#[ignore = "needs python and haproxy"]
async fn a_known_client_behind_haproxy_gets_the_code_of_an_early_refusal() {
    let proxied = Proxied::start().await;
    let (calls, expected): (Vec<Value>, Vec<&str>) = [
        (json!({"key": "shop"}), "OK"),
        (json!({"key": "reader"}), "PERMISSION_DENIED"),
        (json!({"key": "shop", "metadata": {"x-client-id": "reader"}}), "PERMISSION_DENIED"),
        (json!({"key": "shop", "bytes": 45_000_000}), "OUT_OF_RANGE"),
        (json!({"key": "shop", "metadata": {"a": "x".repeat(8_100), "b": "x".repeat(8_100)}}), "OUT_OF_RANGE"),
        (json!({"key": "shop", "method": "SendLetter"}), "UNIMPLEMENTED"),
    ]
    .into_iter()
    .unzip();
    assert_eq!(proxied.codes(&calls).await, expected);

    // On a busy machine, a large call alone can take a second. So a small one uses up the limit before each.
    let calls = [100, 5_000_000].repeat(10).into_iter().map(|bytes| json!({"key": "limited", "bytes": bytes}));
    let codes = proxied.codes(&calls.collect::<Vec<_>>()).await;
    assert!(codes.iter().skip(1).step_by(2).any(|code| code == "RESOURCE_EXHAUSTED"), "{codes:?}");
    assert!(codes.iter().all(|code| code == "OK" || code == "RESOURCE_EXHAUSTED"), "{codes:?}");
    proxied.program.stop().await;
}

#[tokio::test]
#[ignore = "needs python and haproxy"]
async fn the_service_config_gets_large_invoices_through_a_rate_limit() {
    let proxied = Proxied::start().await;
    assert_eq!(proxied.codes(&vec![json!({"key": "limited", "retries": true}); 4]).await, ["OK"; 4]);
    proxied.program.stop().await;
}

#[tokio::test]
#[ignore = "needs python"]
async fn calls_ride_out_a_restart_that_outlasts_their_retries() {
    let (_sink, settings) = gateway().await;
    let workspace = Workspace::new(&settings).await;
    // No other test listens on this host, so the port stays free.
    let address = TcpListener::bind("127.0.4.75:0").and_then(|free| free.local_addr()).unwrap().to_string();
    let listen = [("POSTRIDER_SERVER__LISTEN", address.as_str())];
    let mut first = workspace.postrider(["serve"]).envs(listen).spawn().unwrap();
    let mut client = python("restart.py");
    client.arg(&address).arg(workspace.path()).stdin(Stdio::piped()).stderr(Stdio::inherit());
    let mut client = client.spawn().unwrap();
    let mut codes = BufReader::new(client.stdout.take().unwrap()).lines();
    assert_eq!(next_line(&mut codes).await, "OK");

    assert!(terminate(&mut first).await.success());
    drop(client.stdin.take());
    // The stream has the same retries as the calls before it, but does not wait for a connection.
    assert_eq!(next_line(&mut codes).await, "UNAVAILABLE");

    let second = workspace.serve_with(&listen).await;
    for _ in 0..20 {
        assert_eq!(next_line(&mut codes).await, "OK");
    }
    assert_eq!(second.database().count("message").await, 21);
    second.stop().await;
}
