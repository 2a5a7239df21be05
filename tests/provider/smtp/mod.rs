//! The adapter of kind `smtp` with real peers: a scripted server, and third-party servers.

mod bursts;
mod checks;
mod disconnects;
mod encryption;
mod failover_timeouts;
mod mime_email;
mod odd_servers;
mod other_server;
mod own_sender;
mod pipelining;
mod random_replies;
mod real_postfix;
mod real_servers;
mod real_sink;
mod recipients;
mod refused_connections;
mod refused_sessions;
mod reuse;
mod signing;
mod smuggling;
mod tokens;
mod verdicts;

use std::{collections::BTreeMap, net::SocketAddr, sync::Arc, time::Duration};

use postrider_config as config;
use postrider_email::{
    delivery::{Outcome, OutcomeClass, ProviderName},
    message::{ClientId, Email, EmailAddress, Mailbox, Message, RecipientIndex},
};
use postrider_provider::{Provider, SendRequest, smtp::SmtpProvider};
use postrider_test_support::smtp_peer;
use secrecy::SecretString;
use time::OffsetDateTime;
use tokio::time::Instant;

/// Settings for that server, in clear text and with timeouts for a slow machine.
pub fn settings(server: SocketAddr) -> config::SmtpProvider {
    config::SmtpProvider {
        host: server.ip().to_string(),
        port: Some(server.port()),
        tls: config::SmtpTls::None,
        username: None,
        password: None,
        auth: None,
        hello_name: Some("client.example".to_owned()),
        connect_timeout: Duration::from_secs(10),
        command_timeout: Some(Duration::from_secs(10)),
        data_timeout: Some(Duration::from_secs(10)),
        idle: Some(Duration::from_secs(60)),
        connection_age: Duration::from_secs(600),
        messages_per_connection: Some(100),
        headers: Vec::new(),
        mapping: None,
        ca_file: None,
        certificate_file: None,
        key_file: None,
        proxy: config::Proxy::default(),
        oauth: Box::default(),
        dkim: BTreeMap::new(),
    }
}

/// The same with short timeouts, for a server that does not respond. If a stage must succeed first, the test needs
/// `TestClock::without_stalls`.
fn with_short_timeouts(server: SocketAddr) -> config::SmtpProvider {
    let little = Duration::from_millis(500);
    config::SmtpProvider {
        connect_timeout: little,
        command_timeout: Some(little),
        data_timeout: Some(little),
        ..settings(server)
    }
}

pub fn provider(settings: &config::SmtpProvider) -> SmtpProvider {
    let password = settings.username.as_ref().map(|_| SecretString::from("secret"));
    let settings = config::SmtpProvider { password, ..settings.clone() };
    SmtpProvider::new(ProviderName::new("relay"), &settings).expect("settings that work")
}

/// A message from `from@sender.example` to those local parts at `there.example`.
fn message_to(locals: &[&str], text: &str) -> SendRequest {
    let to: Vec<String> = locals.iter().map(|local| format!("{local}@there.example")).collect();
    let to: Vec<&str> = to.iter().map(String::as_str).collect();
    with_text(message_from_to("from@sender.example", &to), text)
}

/// The same message with that text.
fn with_text(mut request: SendRequest, text: &str) -> SendRequest {
    Arc::make_mut(&mut request.message).email.text = Some(text.to_owned());
    request
}

/// A message between those addresses.
fn message_from_to(from: &str, to: &[&str]) -> SendRequest {
    let mailbox = |address: &str| Mailbox { name: None, address: EmailAddress::parse(address).expect("an address") };
    let email = Email {
        subject: "A test".to_owned(),
        text: Some("Hello\r\n".to_owned()),
        ..Email::new(mailbox(from), to.iter().map(|address| mailbox(address)).collect())
    };
    let recipients = email.recipients().map(|(index, _)| index).collect();
    let message = Message::new(ClientId::new("default"), OffsetDateTime::now_utc(), email);
    SendRequest {
        message: Arc::new(message),
        conversion: Default::default(),
        mime: Default::default(),
        recipients,
        deadline: Instant::now() + Duration::from_secs(30),
        failover_timeouts: Default::default(),
        follows_lost_reply: false,
        progress: Default::default(),
        traceparent: String::new(),
    }
}

fn message() -> SendRequest {
    message_to(&["one"], "Hello\r\n")
}

/// The classes in the order of the recipients, each recipient exactly once.
fn classes(outcome: &Outcome) -> Vec<OutcomeClass> {
    let mut verdicts: Vec<_> = outcome.verdicts.iter().map(|(index, verdict)| (*index, verdict.class)).collect();
    verdicts.sort_by_key(|(index, _)| *index);
    let indexes: Vec<_> = verdicts.iter().map(|(index, _)| index.0).collect();
    let mut once = indexes.clone();
    once.dedup();
    assert_eq!(indexes, once, "a recipient has more than one verdict");
    verdicts.into_iter().map(|(_, class)| class).collect()
}

/// The only recipient's class and code.
fn verdict(outcome: &Outcome) -> (OutcomeClass, String) {
    assert_eq!(outcome.verdicts.len(), 1);
    assert_eq!(outcome.verdicts[0].0, RecipientIndex(0));
    (outcome.verdicts[0].1.class, outcome.verdicts[0].1.code.clone())
}

async fn send(settings: &config::SmtpProvider, request: SendRequest) -> Outcome {
    provider(settings).send(request).await
}
