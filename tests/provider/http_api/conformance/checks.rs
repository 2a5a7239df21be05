//! What the check of every adapter of an HTTP API finds.

use std::time::Duration;

use postrider_email::delivery::{Check, HealthCause, ProviderSignal};
use postrider_test_support::{
    certificates::TestCa,
    checks::{detail, steps},
    providers::{
        JSON, KEY, Way,
        subject::{SUBJECTS, Subject},
    },
};
use tempfile::NamedTempFile;
use tokio::net::{TcpListener, TcpSocket};

use crate::http_api::{Behaviour, HttpPeer, build, health, response, send_request, to_one};

async fn check(subject: &Subject, way: &Way) -> Check {
    let mut check = build(&(subject.settings)(way)).check().await;
    // Only some kinds have this step.
    check.steps.retain(|step| step.name != "token");
    check
}

async fn check_with(subject: &Subject, answer: String) -> Check {
    let peer = HttpPeer::start(&[Behaviour::Answer(answer)]).await.scripting_checks();
    check(subject, &Way::to(&peer.base())).await
}

#[tokio::test]
#[ignore = "slow"]
async fn a_working_account_passes_and_an_expired_certificate_fails() {
    let (ca, file) = (TestCa::new(), NamedTempFile::new().unwrap());
    std::fs::write(&file, ca.pem()).unwrap();
    for subject in SUBJECTS {
        let table = [
            (ca.issue("localhost"), "connection, TLS, login passed", "healthy"),
            (ca.issue_expired("localhost"), "connection, TLS failed", "misconfigured"),
        ];
        for (pair, expected, signal) in table {
            let peer = HttpPeer::start_tls(&[Behaviour::Silent], pair.serving()).await;
            let found = check(subject, &Way { ca_file: Some(file.path().into()), ..Way::to(&peer.base()) }).await;
            assert_eq!((&*steps(&found), &*health(found.signal)), (expected, signal), "{}", subject.kind);
            assert_eq!(found.cause, found.failure().map(|_| HealthCause::CERTIFICATE_EXPIRED), "{}", subject.kind);
        }
    }
}

#[tokio::test]
async fn a_wrong_key_fails() {
    for subject in SUBJECTS {
        let found = check_with(subject, (subject.bad_credentials)()).await;
        assert_eq!(steps(&found), "connection, login failed", "{}", subject.kind);
        assert!(detail(&found).starts_with("40"), "{}: {found:?}", subject.kind);
    }
}

#[tokio::test]
#[ignore = "slow"]
async fn an_outage_fails_with_its_text_and_throttling_is_inconclusive() {
    for subject in SUBJECTS {
        let table = [
            (response(503, "", "Maintenance"), "failed", "503 Maintenance (a server error, not a refused login)"),
            (response(502, "", "Bad\r\nGateway"), "failed", "502 Bad  Gateway (a server error, not a refused login)"),
            (response(404, "", ""), "failed", "404"),
            (response(302, "", ""), "failed", "302 a redirect"),
            (response(200, "", "<!doctype html>"), "failed", "200 a web page"),
            (response(429, JSON, subject.throttle_body), "inconclusive", "429"),
        ];
        for (answer, result, text) in table {
            let found = check_with(subject, answer).await;
            assert_eq!(steps(&found), format!("connection, login {result}"), "{}: {text}", subject.kind);
            assert!(detail(&found).starts_with(text), "{}: {found:?}", subject.kind);
            assert_ne!(found.signal, ProviderSignal::Healthy, "{}: {text}", subject.kind);
        }
    }
}

#[tokio::test]
async fn a_closed_port_fails() {
    // Bound without listening: no other process can get the port, and connections are refused.
    let socket = TcpSocket::new_v4().unwrap();
    socket.bind("127.0.0.1:0".parse().unwrap()).unwrap();
    for subject in SUBJECTS {
        let found = check(subject, &Way::to(&format!("http://{}", socket.local_addr().unwrap()))).await;
        assert_eq!(steps(&found), "connection failed", "{}", subject.kind);
        assert_eq!(found.cause.unwrap().as_str(), "connection refused", "{}", subject.kind);
    }
}

#[tokio::test]
async fn a_silent_server_fails_within_20_seconds_whatever_the_timeouts() {
    let silent = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let hour = Duration::from_secs(3600);
    let way =
        Way { timeout: hour, connect_timeout: hour, ..Way::to(&format!("http://{}", silent.local_addr().unwrap())) };
    tokio::time::pause();
    for subject in SUBJECTS {
        let account = build(&(subject.settings)(&way));
        let found = tokio::time::timeout(Duration::from_secs(20), account.check()).await.expect(subject.kind);
        assert!(found.failure().is_some_and(|step| step.detail.contains("in time")), "{}: {found:?}", subject.kind);
    }
}

#[tokio::test]
async fn a_check_has_no_recipient_and_shares_no_connection_with_emails() {
    for subject in SUBJECTS {
        let mut peer = HttpPeer::start(&[Behaviour::Answer((subject.accept)())]).await.scripting_checks();
        let account = build(&(subject.settings)(&Way::to(&peer.base())));
        account.send(send_request(to_one(), &[0])).await;
        account.check().await;
        account.check().await;
        let requests = [peer.request().await, peer.request().await, peer.request().await];
        assert!(peer.is_quiet(), "{}", subject.kind);
        let connections = requests.each_ref().map(|request| request.connection);
        assert!(connections.is_sorted_by(|a, b| a < b), "{}: {connections:?}", subject.kind);
        let body = String::from_utf8_lossy(&requests[1].body).replace("@postrider.invalid", "");
        assert!(!body.contains('@'), "{}: {body}", subject.kind);
    }
}

#[tokio::test]
async fn credentials_that_a_provider_echoes_are_not_shown() {
    let echo = async |headers: axum::http::HeaderMap, body: String| {
        let names = ["authorization", "x-postmark-server-token", "api-key"];
        let body: serde_json::Value = serde_json::from_str(&body).unwrap_or_default();
        let in_header = names.iter().find_map(|name| headers.get(*name)?.to_str().ok());
        let value = in_header.or(body["key"].as_str()).unwrap();
        let secret = value.rsplit([' ', '=']).find(|part| !part.is_empty()).unwrap();
        let whole = if value.starts_with("Basic") { format!("{value} for {KEY}") } else { secret.to_owned() };
        (axum::http::StatusCode::UNAUTHORIZED, format!("unknown: {whole}."))
    };
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let way = Way::to(&format!("http://{}", listener.local_addr().unwrap()));
    tokio::spawn(async move { axum::serve(listener, axum::Router::new().fallback(echo)).await });
    for subject in SUBJECTS {
        let found = check(subject, &way).await;
        let shown = detail(&found).replace("Basic [secret] for ", "");
        assert!(shown.starts_with("401 unknown: [secret]."), "{}: {shown}", subject.kind);
    }
}
