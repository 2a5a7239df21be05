//! The unary calls of the Connect protocol: JSON or protobuf over HTTP/1.1 and HTTP/2.

mod calls;
mod errors;
mod http1;
mod limits;
mod resend_api;

use std::net::SocketAddr;

use postrider_config::{Client, KeyHash, Settings};
use postrider_test_support::{caller::WAIT_TIMEOUT, json_caller::JsonAnswer};
use serde_json::Value;
use tokio::{
    io::{AsyncBufReadExt as _, AsyncReadExt as _, AsyncWriteExt as _, BufReader},
    net::TcpStream,
    time::timeout,
};

const SEND: &str = "EmailService/SendEmail";
const KEY: &str = "billing-key";

/// Adds the client `billing`, which has [`KEY`] and the default scopes.
fn admit(settings: &mut Settings) -> &mut Client {
    let client = Client { keys: vec![KeyHash::from_key(KEY.as_bytes())], ..Client::default() };
    settings.clients.entry("billing".to_owned()).or_insert(client)
}

/// The head of a SendEmail request in HTTP/1.1, with those further headers.
fn head(headers: &[&str]) -> String {
    let further: String = headers.iter().map(|header| format!("{header}\r\n")).collect();
    format!("POST /postrider.v1.{SEND} HTTP/1.1\r\nHost: localhost\r\nContent-Type: application/json\r\n{further}\r\n")
}

/// The whole request.
fn request(headers: &[&str], body: &str) -> String {
    head(&[headers, &[&format!("Content-Length: {}", body.len())]].concat()) + body
}

/// A connection on which the test writes HTTP/1.1 itself.
struct Socket(BufReader<TcpStream>);

impl Socket {
    /// Connects, and writes the text.
    async fn with(address: SocketAddr, text: &str) -> Self {
        let mut socket = Self(BufReader::new(TcpStream::connect(address).await.expect("it listens")));
        socket.write(text).await;
        socket
    }

    async fn write(&mut self, text: &str) {
        timeout(WAIT_TIMEOUT, self.0.write_all(text.as_bytes())).await.expect("in time").expect("it reads");
    }

    /// The next response. Without a body, its JSON is null.
    async fn answer(&mut self) -> JsonAnswer {
        let status = self.line().await.split(' ').nth(1).expect("a status line").parse().unwrap();
        let mut headers = http::HeaderMap::new();
        while let Some((name, value)) = self.line().await.split_once(": ") {
            headers.append(name.parse::<http::HeaderName>().unwrap(), value.trim().parse().unwrap());
        }
        let mut body = vec![0; headers.get("content-length").map_or(0, |n| n.to_str().unwrap().parse().unwrap())];
        timeout(WAIT_TIMEOUT, self.0.read_exact(&mut body)).await.expect("in time").expect("the whole body");
        let body = if body.is_empty() { Value::Null } else { serde_json::from_slice(&body).expect("JSON") };
        JsonAnswer { status, headers, body }
    }

    async fn line(&mut self) -> String {
        let mut line = String::new();
        timeout(WAIT_TIMEOUT, self.0.read_line(&mut line)).await.expect("in time").expect("the connection lives");
        line
    }

    /// Waits until the server closes the connection, and checks that it has sent nothing more.
    async fn closed(&mut self) {
        let mut rest = Vec::new();
        // Closed or reset: which of them depends on what was still under way.
        drop(timeout(WAIT_TIMEOUT, self.0.read_to_end(&mut rest)).await.expect("it is closed"));
        assert_eq!(String::from_utf8_lossy(&rest), "");
    }
}
