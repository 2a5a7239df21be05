//! Providers of every kind behind a forward proxy.

use std::{fs, sync::Arc, time::Duration};

use postrider_config::{self as config, OAuth, ProviderKind, SmtpTls};
use postrider_email::{
    delivery::{Outcome, OutcomeClass, ProviderSignal},
    message::{Message, UnknownOutcome},
};
use postrider_proto::v1::Status;
use postrider_test_support::{
    app::TestApp,
    aws::{Aws, IDENTITY},
    caller::{email_to, history},
    certificates::{TestCa, certificates},
    checks::{detail, steps},
    forward_proxy::{ForwardProxy, PASSWORD, ProxyMode, USERNAME},
    postgres::Database,
    process::Process,
    providers::{
        Way, gateway, postmark, ses,
        subject::{SUBJECTS, Subject},
    },
    setup::Setup,
    smtp_peer::{Script, SmtpPeer, say},
};
use serde_json::json;
use tempfile::NamedTempFile;
use time::{OffsetDateTime, format_description::well_known::Rfc3339};
use tokio_rustls::{TlsAcceptor, rustls::ServerConfig};

use super::{Behaviour, HttpPeer, build, response, send_request, summary, to_one};

/// A CA, and its certificate in a file.
struct Trust(TestCa, NamedTempFile);

impl Trust {
    fn new() -> Self {
        let trust = Self(TestCa::new(), NamedTempFile::new().unwrap());
        fs::write(&trust.1, trust.0.pem()).unwrap();
        trust
    }

    fn server(&self) -> ServerConfig {
        self.0.issue("localhost").serving()
    }

    fn acceptor(&self) -> TlsAcceptor {
        TlsAcceptor::from(Arc::new(self.server()))
    }

    fn account(&self, subject: &Subject, peer: &HttpPeer) -> config::Provider {
        (subject.settings)(&Way { ca_file: Some(self.1.path().into()), ..Way::to(&peer.base()) })
    }

    fn relay(&self, peer: &SmtpPeer, tls: SmtpTls) -> config::SmtpProvider {
        let (port, ca_file) = (Some(peer.address.port()), Some(self.1.path().into()));
        config::SmtpProvider { port, tls, ca_file, ..config::SmtpProvider::new("localhost") }
    }
}

fn smtp(settings: config::SmtpProvider) -> config::Provider {
    config::Provider::new(ProviderKind::Smtp(settings))
}

/// Sends an email that must not be sent twice.
async fn send(settings: config::Provider, proxy: config::Proxy) -> Outcome {
    send_within(Duration::from_secs(20), settings, proxy).await
}

async fn send_within(connect_timeout: Duration, mut settings: config::Provider, proxy: config::Proxy) -> Outcome {
    match &mut settings.kind {
        ProviderKind::Http(http) => (http.proxy, http.connect_timeout) = (proxy, connect_timeout),
        ProviderKind::Api(api) => (api.proxy, api.connect_timeout) = (proxy, connect_timeout),
        ProviderKind::Smtp(smtp) => (smtp.proxy, smtp.connect_timeout) = (proxy, connect_timeout),
    }
    build(&settings).send(send_request(Message { unknown_outcome: UnknownOutcome::Hold, ..to_one() }, &[0])).await
}

fn target(peer: &HttpPeer) -> String {
    peer.base().replace("https://", "")
}

#[track_caller]
fn assert_accepted(outcome: &Outcome) {
    assert_eq!(
        (outcome.verdicts[0].1.class, outcome.signal),
        (OutcomeClass::Accepted, ProviderSignal::Healthy),
        "{outcome:?}"
    );
}

#[tokio::test]
#[ignore = "slow"]
async fn every_http_api_is_reached_by_a_tunnel_and_does_not_get_the_password() {
    let trust = Trust::new();
    for subject in SUBJECTS {
        for tls in [None, Some(trust.server())] {
            let proxy = ForwardProxy::start(ProxyMode::Tunnel, tls).await;
            let mut peer = HttpPeer::start_tls(&[Behaviour::Answer((subject.accept)())], trust.server()).await;
            assert_accepted(&send(trust.account(subject, &peer), proxy.settings()).await);
            assert_eq!(proxy.targets(), [target(&peer)], "{}", subject.kind);
            assert_eq!(peer.request().await.header("proxy-authorization"), None);
        }
    }
}

#[tokio::test]
async fn a_relay_is_reached_by_a_tunnel() {
    let trust = Trust::new();
    for (tls, script, mode) in [
        (SmtpTls::None, Script::default(), ProxyMode::TunnelWithGreeting),
        (SmtpTls::Starttls, Script::default().starttls(trust.acceptor()), ProxyMode::TunnelWithGreeting),
        (SmtpTls::Implicit, Script::default().implicit_tls(trust.acceptor()), ProxyMode::Tunnel),
    ] {
        for proxy_tls in [None, Some(trust.server())] {
            let (proxy, relay) = (ForwardProxy::start(mode, proxy_tls).await, SmtpPeer::start([script.clone()]).await);
            assert_accepted(&send(smtp(trust.relay(&relay, tls)), proxy.settings()).await);
            assert_eq!(proxy.targets(), [format!("localhost:{}", relay.address.port())]);
            assert_eq!(relay.seen().stored.len(), 1);
        }
    }
    let (proxy, relay) = (ForwardProxy::start(ProxyMode::Tunnel, None).await, SmtpPeer::start([]).await);
    let by_address = config::SmtpProvider { host: "::1".into(), ..trust.relay(&relay, SmtpTls::None) };
    assert_accepted(&send(smtp(by_address), proxy.settings()).await);
    assert_eq!(proxy.targets(), [format!("[::1]:{}", relay.address.port())]);
}

#[tokio::test]
async fn a_proxy_on_this_machine_or_with_tls_does_not_make_the_relays_password_safe() {
    let trust = Trust::new();
    let proxy = ForwardProxy::start(ProxyMode::Tunnel, Some(trust.server())).await;
    let relay = SmtpPeer::start([Script::default().on("EHLO", say("250-relay\r\n250 AUTH PLAIN"))]).await;
    let (username, password) = (Some("shop".into()), Some("secret".into()));
    let settings = config::SmtpProvider { username, password, ..trust.relay(&relay, SmtpTls::None) };
    assert_eq!(summary(&send(smtp(settings), proxy.settings()).await), "MISCONFIGURED ACCOUNT auth / misconfigured");
    assert!(!relay.seen().commands.concat().iter().any(|command| command.starts_with("AUTH")));
}

#[tokio::test]
async fn without_a_tunnel_nothing_is_sent_and_no_recipient_is_rejected() {
    let (trust, relay) = (Trust::new(), SmtpPeer::start([]).await);
    let mut gateway = HttpPeer::start_tls(&[Behaviour::Answer(response(200, "", ""))], trust.server()).await;
    let providers = [trust.account(&gateway::SUBJECT, &gateway), smtp(trust.relay(&relay, SmtpTls::None))];
    let check = async |proxy: config::Proxy, expected: &str, cause: &str| {
        for provider in &providers {
            let outcome = send(provider.clone(), proxy.clone()).await;
            assert_eq!(summary(&outcome), expected, "{outcome:?}");
            assert!(outcome.cause.as_ref().is_some_and(|got| got.as_str().contains(cause)), "{outcome:?}");
        }
    };
    let (unavailable, misconfigured) =
        ("UNAVAILABLE PROVIDER proxy / failing", "MISCONFIGURED PROVIDER proxy / misconfigured");
    for (answer, cause) in [
        ("HTTP/1.1 403 Forbidden\r\n\r\n550 5.1.1 No such user\r\n", "proxy refused the connection"),
        ("HTTP/1.1 400 Bad Request\r\n\r\n", "proxy refused the connection"),
        ("HTTP/1.1 502 Bad Gateway\r\n\r\n", "proxy refused the connection"),
        ("HTTP/1.1 504 Gateway Timeout\r\n\r\n", "proxy refused the connection"),
        ("550 5.1.1 No such user\r\n", "proxy"),
        ("HTTP/1.1 200 OK\r\n", "proxy does not answer"),
        ("", "proxy does not answer"),
    ] {
        let proxy = ForwardProxy::start(ProxyMode::Answer(answer), None).await;
        check(proxy.settings(), unavailable, cause).await;
    }
    // The port is taken, and nothing listens on it.
    let closed = tokio::net::TcpSocket::new_v4().unwrap();
    closed.bind(([127, 0, 0, 1], 0).into()).unwrap();
    let url = Some(format!("http://{}", closed.local_addr().unwrap()));
    check(config::Proxy { url, ..Default::default() }, unavailable, "proxy does not answer").await;
    let proxy = ForwardProxy::start(ProxyMode::Tunnel, None).await;
    check(config::Proxy { password: Some("wrong".into()), ..proxy.settings() }, misconfigured, "credentials").await;
    let untrusted = ForwardProxy::start(ProxyMode::Tunnel, Some(certificates("localhost").1)).await;
    check(untrusted.settings(), misconfigured, "certificate of the proxy").await;

    let silent = ForwardProxy::start(ProxyMode::Silent, None).await;
    for provider in &providers {
        let outcome = send_within(Duration::from_millis(200), provider.clone(), silent.settings()).await;
        assert!(summary(&outcome).starts_with("UNAVAILABLE PROVIDER"), "{outcome:?}");
    }
    assert!(gateway.is_quiet() && relay.seen().commands.is_empty() && untrusted.targets().is_empty());
}

#[tokio::test]
async fn access_tokens_are_requested_through_the_proxy() {
    let (trust, relay) = (Trust::new(), SmtpPeer::start([]).await);
    let tokens =
        HttpPeer::start_tls(&[Behaviour::Answer(response(200, "", r#"{"access_token":"t"}"#))], trust.server()).await;
    let (client_id, client_secret) = (Some("id".into()), Some("secret".into()));
    let oauth = Box::new(OAuth { token_url: Some(tokens.url()), client_id, client_secret, ..OAuth::default() });
    let settings =
        smtp(config::SmtpProvider { username: Some("shop".into()), oauth, ..trust.relay(&relay, SmtpTls::Starttls) });
    let proxy = ForwardProxy::start(ProxyMode::Tunnel, None).await;
    send(settings.clone(), proxy.settings()).await;
    assert_eq!(proxy.targets(), [target(&tokens), format!("localhost:{}", relay.address.port())]);

    let refusing = ForwardProxy::start(ProxyMode::Answer("HTTP/1.1 403 Forbidden\r\n\r\n"), None).await;
    let outcome = send(settings, refusing.settings()).await;
    assert_eq!(summary(&outcome), "UNAVAILABLE PROVIDER token / failing");
    assert_eq!(outcome.cause.unwrap().as_str(), "the token server is not reached, proxy refused the connection");
}

#[tokio::test]
async fn sts_is_asked_through_the_proxy_and_the_sources_of_this_machine_are_not() {
    let (trust, aws) = (Trust::new(), Aws::start(Duration::from_hours(1)).await);
    let answering = async |answer: String| HttpPeer::start_tls(&[Behaviour::Answer(answer)], trust.server()).await;
    let ses = answering((ses::SUBJECT.accept)()).await;
    let sts =
        answering(response(400, "", "<ErrorResponse><Error><Code>Throttling</Code></Error></ErrorResponse>")).await;
    let mut agent = answering(response(503, "", "")).await;
    let (proxy, token_file) = (ForwardProxy::start(ProxyMode::Tunnel, None).await, NamedTempFile::new().unwrap());
    fs::write(&token_file, IDENTITY).unwrap();
    let mut setup = Setup::new();
    for (name, role) in [("pod", "web_identity"), ("task", "container"), ("instance", "ec2")] {
        let at = |key: &str| format!("providers.{name}.{key}");
        setup = setup.api(name, "ses", &ses.base()).unset(&at("key")).set(&at("role"), role);
        setup = setup.set(&at("region"), "eu-central-1").set(&at("ca_file"), trust.1.path().to_str());
        setup = setup
            .set(&at("proxy.url"), &*proxy.url)
            .set(&at("proxy.username"), USERNAME)
            .set(&at("proxy.password"), PASSWORD);
    }
    let own = [("AWS_ENDPOINT_URL_STS", sts.base()), ("AWS_CONTAINER_CREDENTIALS_FULL_URI", agent.base())];
    for (name, value) in aws.environment(token_file.path().to_str().unwrap()).into_iter().chain(own) {
        setup = setup.env(name, &value);
    }
    let database = Database::new().await;
    let service = Process::start(&database, &setup.set("telemetry.log_level", "debug")).await;
    let sent = service.wait_for(&service.send(email_to("ada@example.net")).await, Status::SuccessSent).await;
    assert_eq!(
        history(&sent),
        ["1 ATTEMPT pod THROTTLED", "1 ATTEMPT task UNAVAILABLE", "1 ATTEMPT instance ACCEPTED"]
    );
    assert_eq!(proxy.targets(), [target(&sts), target(&ses)]);
    assert_eq!(agent.request().await.header("authorization"), Some(IDENTITY));
    assert!(!service.log().contains("Hemlig") && !service.log().contains("Basic "), "{}", service.log());
    service.finish().await;
}

#[tokio::test]
async fn the_certificate_of_sns_is_requested_through_the_proxy() {
    let (trust, topic) = (Trust::new(), "arn:aws:sns:eu-central-1:123456789012:events");
    let mut sns = HttpPeer::start_tls(&[Behaviour::Answer(response(404, "", ""))], trust.server()).await;
    let proxy = ForwardProxy::start(ProxyMode::Tunnel, None).await;
    let account = json!({
        "region": "eu-central-1", "access_key_id": "AKIDEXAMPLE", "ca_file": trust.1.path(),
        "events.topics": [topic], "events.sns_url": sns.base(),
        "proxy.url": proxy.url, "proxy.username": USERNAME, "proxy.password": PASSWORD,
    });
    let mut setup = Setup::new().api("main", "ses", &sns.base()).set("events.listen", "127.0.0.1:0");
    for (key, value) in account.as_object().unwrap() {
        setup = setup.set(&format!("providers.main.{key}"), value.clone());
    }
    let app = TestApp::start(&setup).await;
    let message = json!({
        "Type": "Notification", "TopicArn": topic, "Message": "", "MessageId": "1", "Signature": "",
        "SignatureVersion": "2", "Timestamp": OffsetDateTime::now_utc().format(&Rfc3339).unwrap(),
        "SigningCertURL": format!("{}/SimpleNotificationService-1.pem", sns.base()),
    });
    // Another test may have installed it already.
    drop(postrider_config::crypto_provider().install_default());
    let client = reqwest::Client::builder().no_proxy().tls_certs_only([]).build().unwrap();
    client.post(format!("http://{}/events/main", app.events_address())).json(&message).send().await.unwrap();
    assert_eq!(sns.request().await.line, "GET /SimpleNotificationService-1.pem HTTP/1.1");
    assert_eq!(proxy.targets(), [target(&sns)]);
    app.finish().await;
}

#[test]
fn mistakes_in_the_settings_are_named_and_the_password_is_never_shown() {
    let at = |key: &str| format!("providers.main.{key}");
    let behind = |setup: Setup| {
        let setup = setup.set(&at("proxy.url"), "http://proxy.example:3128").set(&at("proxy.username"), USERNAME);
        setup.set(&at("proxy.password"), PASSWORD)
    };
    let load = |setup: &Setup| {
        let file = NamedTempFile::new().unwrap();
        setup.write("postgres://postrider@localhost/postrider", file.path());
        config::load::<&str, &str>(Some(file.path()), [])
    };
    let valid = behind(Setup::new().http("main", "https://gateway.example/"));
    let settings = load(&valid).unwrap();
    assert!(!format!("{settings:?}{}", settings.summary()).contains("Hemlig"));
    let set = |key: &str, value: &str| valid.clone().set(&at(key), value);
    let relay = behind(Setup::new().smtp("main", ([127, 0, 0, 1], 25).into()));
    for (setup, key, expected) in [
        (set("proxy.url", "http://me:Hemlig@proxy.example"), "proxy.url", "give a username and a password"),
        (set("proxy.url", "me:Hemlig@proxy.example:3128"), "proxy.url", "http:// or https://"),
        (set("proxy.url", "socks5://proxy.example"), "proxy.url", "http:// or https://"),
        (set("proxy.url", "http://proxy.example/proxy.pac"), "proxy.url", "only a scheme, a host and a port"),
        (set("proxy.username", "a:b"), "proxy.username", "without a colon"),
        (valid.clone().unset(&at("proxy.url")), "proxy.url", "missing"),
        (valid.clone().unset(&at("proxy.username")), "proxy.username", "missing"),
        (valid.clone().unset(&at("proxy.password")), "proxy.password", "missing"),
        (set("url", "http://gateway.example/"), "url", "expected an https:// URL"),
        (relay.set(&at("username"), "shop").set(&at("password"), "secret"), "tls", "through a proxy in clear text"),
    ] {
        let errors = load(&setup).expect_err(expected);
        let [line] = errors.lines() else { panic!("{errors}") };
        assert!(line.starts_with(&at(key)) && line.contains(expected) && !line.contains("Hemlig"), "{line}");
    }
}

#[tokio::test]
async fn checks_go_through_the_proxy() {
    let trust = Trust::new();
    let proxy = ForwardProxy::start(ProxyMode::Tunnel, None).await;
    let api = HttpPeer::start_tls(&[Behaviour::Silent], trust.server()).await;
    let relay = SmtpPeer::start([Script::default().starttls(trust.acceptor())]).await;
    let accounts = [trust.account(&postmark::SUBJECT, &api), smtp(trust.relay(&relay, SmtpTls::Starttls))];
    for account in accounts {
        let check_by = async |proxy| {
            let mut account = account.clone();
            match &mut account.kind {
                ProviderKind::Api(api) => api.proxy = proxy,
                ProviderKind::Smtp(smtp) => smtp.proxy = proxy,
                _ => unreachable!("an API or a relay"),
            }
            build(&account).check().await
        };
        let check = check_by(proxy.settings()).await;
        assert!(check.failure().is_none() && check.steps[0].detail.ends_with("through the proxy"), "{check:?}");
        let check = check_by(config::Proxy { password: Some("wrong".into()), ..proxy.settings() }).await;
        assert_eq!((&*steps(&check), detail(&check)), ("connection failed", "proxy requires other credentials"));
    }
    assert_eq!(proxy.targets().len(), 4);
}
