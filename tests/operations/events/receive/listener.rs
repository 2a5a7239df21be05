//! The limits of the port, its errors, and how it stops.

use std::net::SocketAddr;

use postrider_app::App;
use postrider_test_support::{
    caller::{WAIT_TIMEOUT, until},
    events::{
        bodies::{Fact, merge},
        now,
        signing::{PASSWORD, standard_webhook},
    },
};
use serde_json::json;
use tokio::{
    io::{AsyncBufReadExt as _, AsyncWriteExt as _, BufReader},
    net::TcpStream,
    time::timeout,
};

use super::{Account, Kind, UNKNOWN_USER};

/// The first line of the response; empty if the connection is closed without one.
async fn status_line(stream: TcpStream) -> String {
    let mut line = String::new();
    drop(timeout(WAIT_TIMEOUT, BufReader::new(stream).read_line(&mut line)).await.expect("an answer or the end"));
    line
}

async fn status_of(address: SocketAddr, request: &str) -> String {
    let mut stream = TcpStream::connect(address).await.unwrap();
    stream.write_all(request.as_bytes()).await.unwrap();
    status_line(stream).await.split(' ').nth(1).unwrap_or_default().to_owned()
}

#[tokio::test]
async fn wrong_requests_get_an_error_that_names_the_cause() {
    let mut account = Account::start(Kind::Http).await;
    let chunk = format!("Transfer-Encoding: chunked\r\n\r\n400001\r\n{}", "x".repeat(0x40_0001));
    for (start, rest, status) in [
        ("GET /metrics", "\r\n", "404"),
        ("POST /events/other", "\r\n", "404"),
        ("GET /events/mail", "\r\n", "405"),
        ("POST /events/mail", "Content-Length: 4194305\r\n\r\n", "413"),
        ("POST /events/mail", &chunk, "413"),
    ] {
        assert_eq!(status_of(account.app.events_address(), &format!("{start} HTTP/1.1\r\n{rest}")).await, status);
    }
    let (status, answer) = account.post(&standard_webhook("webhook", PASSWORD, now(), "{}".to_owned())).await;
    assert!(status == 400 && answer["error"].as_str().unwrap().contains("\"events\""), "{answer}");

    let sent = account.send(&["anna@example.net"]).await;
    let wrong = json!({"id": null, "kind": [], "message_id": "7", "occurred_at": "today", "permanent": 1, "bounce_reason": "X"});
    for (field, value) in wrong.as_object().unwrap() {
        let event = merge(account.event(&sent, UNKNOWN_USER), &json!({field: value}));
        let (_, answer) = account.post(&account.signed(&[event])).await;
        assert!(answer["errors"][0].as_str().unwrap().starts_with(&format!("events[0]: {field}: ")), "{answer}");
    }
    assert_eq!(account.history(&sent.id).await, []);
    account.app.finish().await;
}

#[tokio::test]
async fn a_body_that_never_ends_is_given_up() {
    let account = Account::start_with(Kind::Http, |setup| setup.set("server.call_timeout", "200ms")).await;
    let request = "POST /events/mail HTTP/1.1\r\nContent-Length: 9\r\n\r\n{";
    assert_eq!(status_of(account.app.events_address(), request).await, "503");
    account.app.finish().await;
}

#[tokio::test]
async fn silent_connections_do_not_keep_a_provider_out() {
    let mut account = Account::start_with(Kind::Http, |setup| setup.set("events.max_connections", 3)).await;
    let sent = account.send(&["anna@example.net"]).await;
    let mut silent = Vec::new();
    for _ in 0..3 {
        silent.push(TcpStream::connect(account.app.events_address()).await.unwrap());
    }
    account.report(&[account.event(&sent, Fact::Delivered)]).await;
    let mut oldest = silent.remove(0);
    drop(oldest.write_all(b"GET / HTTP/1.1\r\n\r\n").await);
    assert_eq!(status_line(oldest).await, "");
    account.app.finish().await;
}

#[tokio::test]
async fn a_request_under_way_is_committed_and_answered_when_the_process_stops() {
    let mut account = Account::start(Kind::Http).await;
    let sent = account.send(&["anna@example.net"]).await;
    let database = &account.app.database;
    let stopping = App::start(&account.setup.clone().set("process.roles", ["api"]).settings(database)).await.unwrap();
    let address = stopping.events_address().unwrap();
    let idle = TcpStream::connect(address).await.unwrap();
    let mut lock = database.sql.begin().await.unwrap();
    sqlx::query("lock table suppression in share mode").execute(&mut *lock).await.unwrap();
    let stop = async {
        let blocked = "pg_locks join pg_database on pg_database.oid = database \
                       where datname = current_database() and relation = 'suppression'::regclass and not granted";
        until("the request waits for the lock", || async { database.count(blocked).await > 0 }).await;
        let stopped = tokio::spawn(stopping.stop());
        assert_eq!(status_line(idle).await, "");
        lock.rollback().await.unwrap();
        stopped.await.unwrap();
    };
    let post = account.signed(&[account.event(&sent, UNKNOWN_USER)]);
    assert_eq!(tokio::join!(account.post_to(address, &post), stop).0.0, 200);
    assert_eq!(account.latest(&sent.id).await, ["Bounced NoSuchAddress"]);
    account.app.finish().await;
}
