//! Commands and settings where a proxy or a hosting platform stands in front of the service.

use std::convert::Infallible;

use hyper::{
    server::conn::{http1, http2},
    service::service_fn,
};
use hyper_util::rt::{TokioExecutor, TokioIo};
use postrider_test_support::program::{NOBODY, postrider, run};
use tokio::{net::TcpListener, task::JoinSet};

use super::EMAIL;

/// Answers every request with a page, in one version of HTTP.
async fn serve_page(listener: TcpListener, version: http::Version, status: u16) {
    let page = service_fn(move |request: http::Request<hyper::body::Incoming>| async move {
        drop(axum::body::to_bytes(axum::body::Body::new(request.into_body()), 1 << 20).await);
        let response = http::Response::builder().status(status).header("content-type", "text/html");
        Ok::<_, Infallible>(response.body("<html><body>Sorry.</body></html>".to_owned()).unwrap())
    });
    let mut connections = JoinSet::new();
    loop {
        let stream = TokioIo::new(listener.accept().await.unwrap().0);
        if version == http::Version::HTTP_2 {
            connections.spawn(http2::Builder::new(TokioExecutor::new()).serve_connection(stream, page));
        } else {
            connections.spawn(http1::Builder::new().serve_connection(stream, page));
        }
    }
}

#[tokio::test]
async fn the_page_of_a_proxy_means_that_the_service_is_not_reached() {
    let by_http2 = [(502, 3), (503, 3), (521, 3), (404, 3), (200, 3), (403, 5), (413, 5)];
    let by_http2 = by_http2.map(|(status, code)| (http::Version::HTTP_2, status, code));
    let by_http1 = [502, 521].map(|status| (http::Version::HTTP_11, status, 3));
    for (version, status, code) in by_http2.into_iter().chain(by_http1) {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let address = format!("http://{}", listener.local_addr().unwrap());
        let proxy = tokio::spawn(serve_page(listener, version, status));
        for arguments in [&EMAIL[..], &["problems"]] {
            let output = run(postrider([arguments, &["--address", &address]].concat())).await;
            let expected = format!("the service is not reached: a proxy or another server answers with HTTP {status}");
            assert!(output.code == code && output.err.contains(&expected), "{version:?} {status}: {output:?}");
        }
        proxy.abort();
    }
}

#[tokio::test]
async fn an_address_with_a_path_is_refused() {
    let held = TcpListener::bind("127.0.0.1:0").await.unwrap();
    for (end, code) in [("/mail", 2), ("/mail/", 2), ("?to=mail", 2), ("/", 3)] {
        let address = format!("http://{}{end}", held.local_addr().unwrap());
        let output = run(postrider(["problems", "--timeout", "1", "--address", &address])).await;
        let is_refused = output.err.contains("--address: expected a URL without a path");
        assert_eq!((output.code, is_refused), (code, code == 2), "{end}: {output:?}");
    }
}

#[tokio::test]
#[ignore = "slow"]
async fn a_port_of_a_platform_that_is_ignored_gets_a_warning() {
    let folder = tempfile::tempdir().unwrap();
    let client = format!("[clients.shop]\nkeys = [\"sha256:{}\"]\n", "0".repeat(64));
    std::fs::write(folder.path().join("postrider.toml"), format!("{NOBODY}{client}")).unwrap();
    let warns = async |command: &str, variables: &[(&str, &str)]| {
        let mut command = postrider([command]);
        command.current_dir(folder.path()).envs(variables.iter().copied());
        // The start ends at this database, which is not there.
        let url = format!("postgres://postrider@/postrider?host={}", folder.path().display());
        command.env("POSTRIDER_DATABASE__URL", url);
        run(command).await.err.contains("server.public_url: is not set, so PORT (8123) is ignored")
    };
    let port = ("PORT", "8123");
    assert!(warns("check-config", &[port]).await && warns("serve", &[port]).await);
    assert!(!warns("check-config", &[]).await);
    for setting in [
        ("POSTRIDER_SERVER__PUBLIC_URL", "https://mail.example.com"),
        ("POSTRIDER_SERVER__LISTEN", "127.0.0.1:8123"),
        ("POSTRIDER_PROCESS__ROLES", "dispatch"),
    ] {
        assert!(!warns("check-config", &[port, setting]).await, "{setting:?}");
    }
}

/// strace makes the kernel report a machine of 200 MiB.
#[cfg(all(target_os = "linux", target_pointer_width = "64", target_endian = "little"))]
#[tokio::test]
#[ignore = "needs strace"]
async fn the_budgets_follow_the_memory_of_a_small_machine() {
    // In `struct sysinfo`, four numbers precede `totalram`.
    let info = format!("{}{:016x}", "00".repeat(32), (200_u64 << 20).swap_bytes());
    let folder = tempfile::tempdir().unwrap();
    std::fs::write(folder.path().join("postrider.toml"), NOBODY).unwrap();
    let mut command = tokio::process::Command::new(postrider_test_support::installed::installed("/usr/bin/strace"));
    command.args(["-f", "-e", "trace=sysinfo", "-e", &format!("inject=sysinfo:poke_exit=@arg1={info}")]);
    command.args([env!("CARGO_BIN_EXE_postrider"), "check-config"]).current_dir(folder.path()).env_clear();
    let output = command.env("POSTRIDER_DATABASE__URL", "postgres://127.0.0.1:1/postrider").output().await.unwrap();
    let notes = String::from_utf8_lossy(&output.stderr);
    assert!(notes.contains("with 200 MiB of memory, server.max_inflight_bytes is 13107200"), "{notes}");
}
