//! A third-party collector between the service and the collector of the tests.

use std::{net::SocketAddr, process::Stdio};

use postrider_test_support::{caller::until, installed::installed, port::ReservedPort};
use tempfile::TempDir;
use tokio::{net::TcpStream, process::Child};

/// The collector of the package `rotel`. It stops when it is dropped.
pub struct Rotel {
    pub endpoint: String,
    pub http_endpoint: String,
    _process: Child,
    _folder: TempDir,
}

impl Rotel {
    /// Starts one that exports to that address.
    pub async fn start(to: SocketAddr) -> Self {
        let program = installed("target/peers/pip-rotel/rotel/rotel-agent");
        let folder = tempfile::tempdir().unwrap();
        let ports = [ReservedPort::any(), ReservedPort::any()];
        let [grpc, http] = ports.each_ref().map(|port| port.address);
        let mut command = tokio::process::Command::new(program);
        command
            .args(["start", "--exporter", "otlp", "--otlp-exporter-endpoint", &format!("http://{to}")])
            .args(["--otlp-grpc-endpoint", &grpc.to_string(), "--otlp-http-endpoint", &http.to_string()])
            .current_dir(folder.path())
            .arg("--pid-file")
            .arg(folder.path().join("pid"));
        let process = command.stdout(Stdio::null()).stderr(Stdio::null()).kill_on_drop(true).spawn().unwrap();
        for address in [grpc, http] {
            until("the collector listens", || async { TcpStream::connect(address).await.is_ok() }).await;
        }
        Self {
            endpoint: format!("http://{grpc}"),
            http_endpoint: format!("http://{http}"),
            _process: process,
            _folder: folder,
        }
    }
}
