//! The socket through which a process reaches a server that it verifies.

use std::fs;

use postrider_config as config;
use postrider_store::Store;
use postrider_test_support::{
    caller::WAIT_TIMEOUT,
    program::{NOBODY, postrider},
};
use tokio::{
    io::{AsyncReadExt as _, AsyncWriteExt as _},
    net::{TcpListener, TcpStream, UnixStream},
    time::timeout,
};

/// A server that never answers, and a URL that verifies it.
async fn silent_server() -> (TcpListener, String) {
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let url = format!("postgres://shop:a@{}/shop?sslmode=verify-full", listener.local_addr().unwrap());
    (listener, url)
}

async fn accept(listener: &TcpListener) -> TcpStream {
    timeout(WAIT_TIMEOUT, listener.accept()).await.unwrap().unwrap().0
}

#[tokio::test]
async fn a_connection_that_was_given_up_is_closed() {
    let (listener, url) = silent_server().await;
    let settings = config::Database { acquire_timeout: 2 * WAIT_TIMEOUT, ..Default::default() };
    let url = url.into();
    let mut connection = tokio::select! {
        connection = accept(&listener) => connection,
        connected = Store::connect(&settings, &url) => panic!("{:?}", connected.err()),
    };
    timeout(WAIT_TIMEOUT, connection.read_to_end(&mut Vec::new())).await.expect("it is closed").unwrap();
}

#[tokio::test]
#[cfg(target_os = "linux")]
async fn another_process_cannot_use_the_socket() {
    let (listener, url) = silent_server().await;
    let settings = tempfile::NamedTempFile::new().unwrap();
    fs::write(&settings, format!("[database]\nurl = \"{url}\"\nacquire_timeout = \"5m\"\n{NOBODY}")).unwrap();
    let _migrating = postrider(["migrate", "--config", settings.path().to_str().unwrap()]).spawn().unwrap();
    let _its_own = accept(&listener).await;

    let end = format!("/.s.PGSQL.{}", listener.local_addr().unwrap().port());
    let sockets = fs::read_to_string("/proc/net/unix").unwrap();
    let name = sockets.split_whitespace().find(|word| word.starts_with("@postrider-") && word.ends_with(&end));
    let mut socket = UnixStream::connect(name.expect("it listens").replacen('@', "\0", 1)).await.unwrap();
    // A connection that was passed on would wait for the server.
    let used = async {
        socket.write_all(b"startup").await?;
        socket.read_u8().await
    };
    timeout(WAIT_TIMEOUT, used).await.expect("it is closed").unwrap_err();
}
