//! A service with default settings, its relay, and the sink that stands for all recipients' servers.

use std::{collections::BTreeMap, net::SocketAddr, thread, time::Duration};

use postrider_devtools::sandbox::{
    AddressPattern, Inbox,
    smtp::{Fault, SmtpOptions, SmtpServer},
};
use postrider_proto::v1::{Mailbox, Problem, SendEmailRequest, Status};
use postrider_test_support::{
    caller::{email_to, until},
    events::signing::SECRET,
    mail_server::{MailServer, Software},
    port::ReservedPort,
    postgres::Database,
    problems::{listed, problems},
    process::Process,
    setup::Setup,
};
use serde_json::json;
use time::OffsetDateTime;
use tokio::net::TcpStream;

/// The time from the call that sends an email to its delivery. A mistake costs a minute or more.
pub const IN_TIME: Duration = Duration::from_secs(10);

/// The relay accepts this address, and the sink refuses it.
pub const GONE: &str = "gone@example.net";

#[derive(Clone, Copy)]
pub struct Relay {
    pub software: Software,
    pub settings: &'static str,
}

pub struct Site {
    pub service: Process,
    pub database: Database,
    /// Receives what the relay delivers.
    pub sink: SmtpServer,
    /// The second provider, if the chain has one.
    pub backup: SmtpServer,
    relay: Relay,
    pub port: ReservedPort,
    server: Option<MailServer>,
}

/// An email that the service has accepted.
pub struct Sent {
    pub id: String,
    pub to: Vec<String>,
    pub at: OffsetDateTime,
}

impl Site {
    pub async fn start(relay: Relay) -> Self {
        Self::with_chain(relay, &["relay"]).await
    }

    pub async fn with_backup(relay: Relay) -> Self {
        Self::with_chain(relay, &["relay", "backup"]).await
    }

    async fn with_chain(relay: Relay, chain: &[&str]) -> Self {
        let sink = SmtpServer::start(SmtpOptions::default()).await.unwrap();
        sink.set_fault(Fault::RejectRecipient(AddressPattern::new(GONE))).unwrap();
        let backup = SmtpServer::start(SmtpOptions::default()).await.unwrap();
        let port = ReservedPort::any();
        let server = MailServer::start(relay.software, relay.settings, &port, sink.address()).await;

        // With events, the service suppresses the addresses that it takes for unknown.
        let mut setup = Setup::defaults()
            .set("chains.default", json!(chain))
            .set("events.listen", "127.0.0.1:0")
            .set("providers.relay.events.secret", SECRET);
        for (name, address) in chain.iter().zip([port.address, backup.address()]) {
            setup = add_provider(setup, name, address);
        }
        let database = Database::new().await;
        let service = Process::start(&database, &setup).await;
        Self { service, database, sink, backup, relay, port, server: Some(server) }
    }

    pub async fn stop_relay(&mut self) {
        self.server = None;
        until("the relay is down", || async { TcpStream::connect(self.port.address).await.is_err() }).await;
    }

    pub async fn start_relay(&mut self) {
        let Relay { software, settings } = self.relay;
        self.server = Some(MailServer::start(software, settings, &self.port, self.sink.address()).await);
    }

    /// Sends one email to these addresses.
    pub async fn send(&self, to: &[impl AsRef<str>]) -> Sent {
        let mut request = email_to(to[0].as_ref());
        let mailboxes = to.iter().map(|address| Mailbox { address: address.as_ref().to_owned(), name: String::new() });
        request.email.as_mut().unwrap().to = mailboxes.collect();
        self.send_request(request).await
    }

    pub async fn send_request(&self, request: SendEmailRequest) -> Sent {
        let to = request.email.iter().flat_map(|email| &email.to).map(|to| to.address.clone()).collect();
        let at = OffsetDateTime::now_utc();
        Sent { id: self.service.send(request).await, to, at }
    }

    /// Sends an email to each address, concurrently.
    pub async fn send_each(&self, to: &[String]) -> Vec<Sent> {
        futures_util::future::join_all(to.iter().map(|address| self.send_request(email_to(address)))).await
    }

    /// Sends an email, and checks that the relay delivers it in time.
    pub async fn deliver(&self, to: &str) {
        self.assert_delivered(&self.sink, &[self.send(&[to]).await], IN_TIME).await;
    }

    /// Checks that each email reaches all its recipients at that server within the limit, and then shows as sent.
    pub async fn assert_delivered(&self, server: &SmtpServer, emails: &[Sent], limit: Duration) {
        for email in emails {
            self.assert_arrives(server, email, &email.to, limit).await;
        }
        for email in emails {
            self.service.wait_for(&email.id, Status::SuccessSent).await;
        }
    }

    /// Checks that the email reaches these recipients at that server within the limit.
    pub async fn assert_arrives(&self, server: &SmtpServer, email: &Sent, to: &[String], limit: Duration) {
        let deadline = email.at + limit;
        let has_arrived =
            |inbox: &Inbox| to.iter().all(|to| inbox.by_recipient(to).iter().any(|mail| mail.received_at <= deadline));
        let time_left = (deadline - OffsetDateTime::now_utc()).try_into().unwrap_or_default();
        if server.inbox().wait_until(has_arrived, time_left).await.is_err() {
            let (count, status) = (server.inbox().counts().recipients, self.service.status(&email.id).await);
            panic!("not delivered within {limit:?}, with {count} deliveries so far: {status:?}");
        }
    }

    /// Waits for the problem that says that the relay is failing.
    pub async fn relay_problem(&self) -> Problem {
        listed(&self.service, "PROVIDER_FAILING", |problem| problem.subject["provider"] == "relay").await
    }

    pub async fn assert_no_problem(&self) {
        assert_eq!(problems(&self.service).await, []);
    }

    /// Checks how many recipients got an email through the relay and through the backup, and that none got two.
    pub fn assert_deliveries(&self, by_relay: usize, by_backup: usize) {
        let mut copies = BTreeMap::<String, u32>::new();
        for mail in [self.sink.inbox().all(), self.backup.inbox().all()].concat() {
            for to in &mail.recipients {
                *copies.entry(to.clone()).or_default() += 1 + mail.duplicates;
            }
        }
        copies.retain(|_, count| *count > 1);
        assert_eq!(copies, BTreeMap::new(), "duplicates");
        let counts = [&self.sink, &self.backup].map(|server| server.inbox().counts().recipients as usize);
        assert_eq!(counts, [by_relay, by_backup]);
    }
}

impl Drop for Site {
    fn drop(&mut self) {
        if thread::panicking() {
            eprintln!("{}\n{}", self.server.as_ref().map(MailServer::log).unwrap_or_default(), self.service.log());
        }
    }
}

fn add_provider(setup: Setup, name: &str, address: SocketAddr) -> Setup {
    let at = |key: &str| format!("providers.{name}.{key}");
    setup
        .set(&at("kind"), "smtp")
        .set(&at("host"), "127.0.0.1")
        .set(&at("port"), address.port())
        .set(&at("tls"), "none")
}
