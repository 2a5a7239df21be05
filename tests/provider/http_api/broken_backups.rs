//! A service finds broken backups of every kind by itself, while its primary carries the traffic.

use std::{collections::BTreeMap, iter, net::SocketAddr, sync::Arc, time::Duration};

use postrider_devtools::sandbox::http::{HttpOptions, HttpServer};
use postrider_proto::v1::{ProviderCondition, Status};
use postrider_test_support::{
    app::TestApp,
    caller::{emails, history, until},
    certificates::{Pair, TestCa},
    providers::{KEY, mappings, subject::SUBJECTS},
    setup::Setup,
    smtp_peer::{Script, SmtpPeer, say},
    token_server::{CLIENT_ID, CLIENT_SECRET, MAILBOX, SCOPE, TokenServer},
};
use tempfile::NamedTempFile;
use tokio::net::TcpSocket;
use tokio_rustls::TlsAcceptor;

use super::{Behaviour, HttpPeer};

/// The settings of the backups, and a part of the problem that each must be shown with.
struct Backups {
    setup: Setup,
    expected: BTreeMap<String, &'static str>,
    ca_file: NamedTempFile,
    tokens: TokenServer,
}

impl Backups {
    fn add_api(mut self, kind: &str, fault: &str, url: &str, problem: &'static str) -> Self {
        let name = format!("{kind}-{fault}");
        let at = |key: &str| format!("providers.{name}.{key}");
        let account = |setup: Setup| setup.api(&name, kind, url);
        let setup = match kind {
            "http" => self.setup.http(&name, url).set(&at("token"), KEY),
            "ses" => account(self.setup).set(&at("region"), "eu-central-1").set(&at("access_key_id"), "AKIDEXAMPLE"),
            "graph" => account(self.setup)
                .unset(&at("key"))
                .set(&at("mailbox"), MAILBOX)
                .set(&at("oauth.token_url"), self.tokens.url())
                .set(&at("oauth.client_id"), CLIENT_ID)
                .set(&at("oauth.client_secret"), CLIENT_SECRET)
                .set(&at("oauth.scope"), SCOPE),
            _ if mappings::NAMES.contains(&kind) => mappings::add(self.setup, &name, kind, url),
            _ => account(self.setup),
        };
        self.setup = setup.set(&at("ca_file"), self.ca_file.path().to_str().unwrap());
        self.expected.insert(name, problem);
        self
    }

    fn add_relay(mut self, fault: &str, address: SocketAddr, problem: &'static str) -> Self {
        let name = format!("smtp-{fault}");
        let at = |key: &str| format!("providers.{name}.{key}");
        let setup = self.setup.smtp(&name, address).set(&at("username"), "shop").set(&at("password"), KEY);
        self.setup = setup.set(&at("tls"), "starttls").set(&at("ca_file"), self.ca_file.path().to_str().unwrap());
        self.expected.insert(name, problem);
        self
    }
}

#[tokio::test]
#[ignore = "slow"]
async fn each_kind_is_shown_as_broken_with_a_wrong_key_an_expired_certificate_and_a_closed_port() {
    let (ca, ca_file) = (TestCa::new(), NamedTempFile::new().unwrap());
    std::fs::write(&ca_file, ca.pem()).unwrap();
    let primary = HttpServer::start(HttpOptions::default()).await.unwrap();
    // A second check would come long after the end of the test, so the one at the start must find everything.
    let setup = Setup::new().set("checks.interval", "1h").http("primary", &primary.url());
    let tokens = TokenServer::start(Duration::from_secs(3600)).await;
    let mut backups = Backups { setup, expected: BTreeMap::new(), ca_file, tokens };

    // Bound without listening: no other process can get the port, and connections are refused.
    let socket = TcpSocket::new_v4().unwrap();
    socket.bind("127.0.0.1:0".parse().unwrap()).unwrap();
    let closed = socket.local_addr().unwrap();
    let expired = HttpPeer::start_tls(&[Behaviour::Silent], ca.issue_expired("localhost").serving()).await;
    let mut refusing = Vec::new();
    for subject in SUBJECTS {
        let peer = HttpPeer::start(&[Behaviour::Answer((subject.bad_credentials)())]).await;
        backups = backups
            .add_api(subject.kind, "key", &peer.base(), "credentials refused")
            .add_api(subject.kind, "certificate", &expired.base(), "certificate expired")
            .add_api(subject.kind, "port", &format!("http://{closed}"), "connection refused");
        refusing.push(peer);
    }
    let relay = |pair: Pair| {
        let script = Script::default().starttls(TlsAcceptor::from(Arc::new(pair.serving())));
        SmtpPeer::start(iter::repeat_n(script.on("AUTH", say("535 5.7.8 Bad credentials")), 10))
    };
    let relays = [relay(ca.issue("127.0.0.1")).await, relay(ca.issue_expired("127.0.0.1")).await];
    backups = backups
        .add_relay("key", relays[0].address, "535 5.7.8 Bad credentials")
        .add_relay("certificate", relays[1].address, "certificate expired")
        .add_relay("port", closed, "connection refused");
    backups.expected.insert("http-key".to_owned(), "401 token");
    backups.expected.insert("mandrill-key".to_owned(), "401 Invalid_Key");

    let app = TestApp::start(&backups.setup).await;
    let ids = app.send_all(emails("customer", 10)).await;
    let broken = async || {
        let mut providers = app.list_providers().await;
        providers.retain(|provider| provider.condition() == ProviderCondition::Failing);
        providers
    };
    until("every backup is shown as broken", || async { broken().await.len() >= backups.expected.len() }).await;
    for provider in broken().await {
        let problem = provider.problem.unwrap();
        let shown = format!("{} {}", problem.summary, problem.reply);
        assert!(shown.contains(backups.expected[&provider.name]), "{}: {shown}", provider.name);
    }
    for status in app.wait_for_all(&ids, Status::SuccessSent).await {
        assert_eq!(history(&status), ["1 ATTEMPT primary ACCEPTED"]);
    }
    assert_eq!(primary.inbox().count(), 10);
    app.finish().await;
}
