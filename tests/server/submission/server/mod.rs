//! The SMTP server: its replies, the habits of clients, logins, TLS, limits, and its start and stop.

mod habits;
mod lifecycle;
mod limits;
mod login;
mod replies;
mod telemetry;
mod tls;

use postrider_config::KeyHash;
use postrider_test_support::{postgres::Database, setup::Setup};
use serde_json::json;

const FROM: &str = "shop@example.com";
const TO: &[&str] = &["ada@example.org"];
const EMAIL: &str = "From: shop@example.com\r\nTo: ada@example.org\r\nSubject: Hello\r\n\r\nHello.\r\n";
const MAIL: &str = "MAIL FROM:<shop@example.com>";

/// The reply that accepts an email.
const QUEUED: &str = "250 2.0.0 Ok: queued as ";

/// A service that accepts emails by SMTP, and sends none.
fn accepting() -> Setup {
    Setup::new().submission().set("process.roles", json!(["api"]))
}

/// Adds a client whose key is `NAME-key`.
fn with_client(setup: Setup, name: &str) -> Setup {
    setup.set(&format!("clients.{name}.keys"), json!([key_hash(&format!("{name}-key"))]))
}

fn key_hash(key: &str) -> String {
    KeyHash::from_key(key.as_bytes()).to_string()
}

/// An email of at least that many bytes, and less than 200 more.
fn email_of(bytes: usize) -> String {
    EMAIL.to_owned() + &format!("{}\r\n", "x".repeat(78)).repeat(bytes.div_ceil(80))
}

async fn client_of(database: &Database, id: &str) -> String {
    database.scalar(&format!("select client from message where id = '{id}'")).await
}
