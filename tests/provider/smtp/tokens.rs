//! Relays that require an access token instead of a password, and the servers that issue them.

use std::{collections::BTreeMap, iter, sync::Arc, time::Duration};

use futures_util::future::join_all;
use postrider_config::{OAuth, SmtpAuth, SmtpProvider as Settings};
use postrider_email::delivery::{Outcome, OutcomeClass, ProviderName, ProviderSignal};
use postrider_proto::v1::Status;
use postrider_provider::{Provider, smtp::SmtpProvider};
use postrider_test_support::{
    caller::{email_to, history},
    checks::steps,
    clock::TestClock,
    http_peer::{Behaviour, HttpPeer, response},
    postgres::Database,
    process::Process,
    setup::Setup,
    token_server::{CLIENT_ID, CLIENT_SECRET, MAILBOX, SCOPE, TokenServer, TokenServerMode},
};

use super::{
    message, settings,
    smtp_peer::{Script, SmtpPeer, say},
    verdict,
};

const HOUR: Duration = Duration::from_secs(60 * 60);

/// Settings for that relay with the tokens of that server. Each message goes over a connection of its own.
fn with_tokens(relay: &SmtpPeer, server: &TokenServer) -> Settings {
    Settings {
        username: Some(MAILBOX.to_owned()),
        oauth: Box::new(OAuth {
            token_url: Some(server.url()),
            client_id: Some(CLIENT_ID.to_owned()),
            client_secret: Some(CLIENT_SECRET.to_owned().into()),
            scope: Some(SCOPE.to_owned()),
            ..OAuth::default()
        }),
        messages_per_connection: Some(1),
        ..settings(relay.address)
    }
}

async fn relay(server: &TokenServer, mechanisms: &str) -> SmtpPeer {
    SmtpPeer::start(iter::repeat_n(server.tokens.relay(mechanisms), 100)).await
}

fn provider(settings: &Settings) -> Arc<SmtpProvider> {
    Arc::new(SmtpProvider::new(ProviderName::new("relay"), settings).expect("settings that work"))
}

fn cause(outcome: &Outcome) -> &str {
    outcome.cause.as_ref().map_or("", |cause| cause.as_str())
}

#[tokio::test]
async fn a_token_is_sent_by_the_mechanism_that_the_relay_offers() {
    for (mechanisms, length, expected) in [
        ("LOGIN XOAUTH2", 1_500, "AUTH XOAUTH2"),
        ("XOAUTH2 OAUTHBEARER", 100, "AUTH XOAUTH2 dXNlcj1"),
        ("PLAIN OAUTHBEARER", 1_500, "AUTH OAUTHBEARER"),
        ("OAUTHBEARER", 100, "AUTH OAUTHBEARER bixhPW"),
    ] {
        let server = TokenServer::start(HOUR).await;
        server.tokens.set_length(length);
        let relay = relay(&server, mechanisms).await;
        let outcome = provider(&with_tokens(&relay, &server)).send(message()).await;
        assert_eq!(verdict(&outcome).0, OutcomeClass::Accepted, "{mechanisms}: {outcome:?}");
        let commands = relay.seen().commands[0].clone();
        assert!(commands[1].starts_with(expected), "{commands:?}");
        assert_eq!(commands[1].len() > 30, length == 100, "a long response is on a line of its own");
    }
    let server = TokenServer::start(HOUR).await;
    let relay = relay(&server, "XOAUTH2").await;
    let wanted = Settings { auth: Some(SmtpAuth::Oauthbearer), ..with_tokens(&relay, &server) };
    let outcome = provider(&wanted).send(message()).await;
    assert_eq!(verdict(&outcome), (OutcomeClass::Misconfigured, "auth".to_owned()));
}

#[tokio::test]
async fn all_connections_share_a_token() {
    let server = TokenServer::start(HOUR).await;
    server.tokens.set_mode(TokenServerMode::Slow(Duration::from_millis(200)));
    let relay = relay(&server, "XOAUTH2").await;
    let provider = provider(&with_tokens(&relay, &server));
    for _ in 0..2 {
        let outcomes = join_all((0..20).map(|_| provider.send(message()))).await;
        assert!(outcomes.iter().all(|outcome| verdict(outcome).0 == OutcomeClass::Accepted), "{outcomes:?}");
    }
    assert_eq!((relay.seen().commands.len(), server.tokens.requests()), (40, 1));
}

#[tokio::test]
async fn emails_are_sent_while_tokens_expire() {
    let _clock = TestClock::without_stalls();
    let server = TokenServer::start(Duration::from_secs(4)).await;
    let relay = relay(&server, "XOAUTH2").await;
    let provider = provider(&with_tokens(&relay, &server));
    let mut sent = 0;
    while server.tokens.requests() < 2 {
        assert_eq!(verdict(&provider.send(message()).await).0, OutcomeClass::Accepted);
        sent += 1;
        assert!(sent < 90, "{} requests", server.tokens.requests());
        tokio::time::sleep(Duration::from_millis(100)).await;
    }
}

#[tokio::test]
async fn a_token_that_is_refused_is_replaced_once() {
    let server = TokenServer::start(HOUR).await;
    let relay = relay(&server, "XOAUTH2").await;
    let provider = provider(&with_tokens(&relay, &server));
    assert_eq!(verdict(&provider.send(message()).await).0, OutcomeClass::Accepted);
    server.tokens.revoke_all();
    assert_eq!(verdict(&provider.send(message()).await).0, OutcomeClass::Accepted);
    assert_eq!((relay.seen().commands.len(), server.tokens.requests()), (3, 2));

    // As Exchange Online answers a service that may not use the mailbox: a valid token changes nothing.
    let refusing = server.tokens.relay("XOAUTH2").on("dXNlcj1", say("535 5.7.3 Authentication unsuccessful"));
    let peer = SmtpPeer::start([refusing.clone(), refusing]).await;
    let outcome = self::provider(&with_tokens(&peer, &server)).send(message()).await;
    assert_eq!(
        (verdict(&outcome), outcome.signal),
        ((OutcomeClass::Misconfigured, "535 5.7.3".to_owned()), ProviderSignal::Misconfigured)
    );
    assert_eq!((peer.seen().commands.len(), server.tokens.requests()), (2, 4));
}

#[tokio::test]
async fn the_reason_for_a_missing_token_is_reported_without_secrets() {
    let server = TokenServer::start(HOUR).await;
    let relay = relay(&server, "XOAUTH2").await;
    let usual = with_tokens(&relay, &server);
    let refused = |oauth: OAuth| Settings { oauth: Box::new(oauth), ..usual.clone() };
    let oauth = || OAuth::clone(&usual.oauth);
    let misconfigured = (OutcomeClass::Misconfigured, ProviderSignal::Misconfigured);
    for (settings, expected) in [
        (
            refused(OAuth { client_secret: Some("Wrong-secret".to_owned().into()), ..oauth() }),
            "the token server refused the client secret, invalid_client AADSTS7000215",
        ),
        (
            refused(OAuth { client_id: Some("another".to_owned()), ..oauth() }),
            "the token server refused the client id, unauthorized_client AADSTS700016",
        ),
        (refused(OAuth { scope: None, ..oauth() }), "the token server refused the scope, invalid_scope AADSTS70011"),
        (
            refused(OAuth { refresh_token: Some("old".to_owned().into()), ..oauth() }),
            "the token server refused the request, unsupported_grant_type AADSTS70003",
        ),
    ] {
        let outcome = provider(&settings).send(message()).await;
        assert_eq!((verdict(&outcome).0, outcome.signal), misconfigured, "{expected}");
        assert_eq!((cause(&outcome), outcome.verdicts[0].1.detail.as_str()), (expected, expected));
    }

    let failing = |retry_after| ProviderSignal::Failing { retry_after };
    for (mode, class, health, expected) in [
        (
            TokenServerMode::Busy(90),
            OutcomeClass::Throttled,
            ProviderSignal::Cooldown { retry_after: Some(Duration::from_secs(90)) },
            "the token server gets too many requests",
        ),
        (TokenServerMode::Failing, OutcomeClass::Unavailable, failing(None), "the token server fails, 503"),
        (
            TokenServerMode::Slow(Duration::from_secs(60)),
            OutcomeClass::Unavailable,
            failing(None),
            "the token server does not answer, no answer in time",
        ),
    ] {
        server.tokens.set_mode(mode);
        let command_timeout =
            if let TokenServerMode::Slow(_) = mode { Some(Duration::from_millis(500)) } else { usual.command_timeout };
        let settings = Settings { command_timeout, ..usual.clone() };
        let outcome = provider(&settings).send(message()).await;
        assert_eq!((verdict(&outcome).0, outcome.signal, cause(&outcome)), (class, health, expected), "{mode:?}");
    }
    assert!(relay.seen().commands.is_empty(), "without a token the relay is not asked");
}

#[tokio::test]
async fn a_silent_token_server_uses_up_the_failover_timeout() {
    let (relay, server) = (SmtpPeer::start([]).await, TokenServer::start(HOUR).await);
    server.tokens.set_mode(TokenServerMode::Slow(HOUR));
    let mut request = message();
    request.failover_timeouts.before_content = Some(Duration::from_millis(100));
    let outcome = provider(&Settings { command_timeout: None, ..with_tokens(&relay, &server) }).send(request).await;
    let expected = (OutcomeClass::Unavailable, ProviderSignal::Failing { retry_after: None }, "no token in time");
    assert_eq!((verdict(&outcome).0, outcome.signal, cause(&outcome)), expected);
}

#[tokio::test]
async fn the_newest_refresh_token_is_used() {
    let answer = |status, body: &str| Behaviour::Answer(response(status, "", body));
    // Each access token has expired before the next message.
    let issued = |more: &str| answer(200, &format!(r#"{{"access_token":"t","expires_in":0{more}}}"#));
    let answers = [
        issued(r#","refresh_token":"second+/""#),
        answer(400, r#"{"error":"slow_down"}"#),
        issued(""),
        issued(r#","refresh_token":"third""#),
    ];
    let mut server = HttpPeer::start(&answers).await;
    let script = Script::default().on("EHLO", say("250-relay\r\n250 AUTH XOAUTH2")).on("AUTH", say("235 OK"));
    let relay = SmtpPeer::start(iter::repeat_n(script, 5)).await;
    let mut settings = with_tokens(&relay, &TokenServer::start(HOUR).await);
    (settings.oauth.token_url, settings.oauth.refresh_token) = (Some(server.url()), Some("first".into()));
    let provider = provider(&settings);
    let (accepted, throttled) = (OutcomeClass::Accepted, OutcomeClass::Throttled);
    for (token, class) in [
        ("first", accepted),
        ("second+/", throttled),
        ("second+/", accepted),
        ("second+/", accepted),
        ("third", accepted),
    ] {
        assert_eq!(verdict(&provider.send(message()).await).0, class, "{token}");
        let form: BTreeMap<_, _> = url::form_urlencoded::parse(&server.request().await.body).into_owned().collect();
        let sent = ["grant_type", "refresh_token", "client_id", "client_secret"].map(|name| form[name].as_str());
        assert_eq!(sent, ["refresh_token", token, CLIENT_ID, CLIENT_SECRET]);
    }
}

#[tokio::test]
async fn a_token_server_that_works_again_is_asked_again() {
    let mut server = TokenServer::start(HOUR).await;
    let relay = relay(&server, "XOAUTH2").await;
    let provider = provider(&with_tokens(&relay, &server));
    server.stop().await;
    let outcome = provider.send(message()).await;
    let expected = "the token server does not answer, connection refused";
    assert_eq!((verdict(&outcome).0, cause(&outcome)), (OutcomeClass::Unavailable, expected));
    server.start_again().await;
    assert_eq!(verdict(&provider.send(message()).await).0, OutcomeClass::Accepted);
}

#[tokio::test]
async fn a_refused_client_secret_is_logged_and_listed_while_the_next_provider_sends() {
    let server = TokenServer::start(HOUR).await;
    let (exchange, second) = (relay(&server, "XOAUTH2").await, SmtpPeer::start([]).await);
    let oauth = |key: &str| format!("providers.exchange.oauth.{key}");
    let setup = Setup::new()
        .smtp("exchange", exchange.address)
        .smtp("second", second.address)
        .set("providers.exchange.username", MAILBOX)
        .set(&oauth("token_url"), server.url())
        .set(&oauth("client_id"), CLIENT_ID)
        .set(&oauth("client_secret"), "Expired-secret")
        .set(&oauth("scope"), SCOPE);
    let database = Database::new().await;
    let service = Process::start(&database, &setup).await;
    let id = service.send(email_to("ada@example.net")).await;
    let sent = service.wait_for(&id, Status::SuccessSent).await;
    assert_eq!(history(&sent), ["1 ATTEMPT exchange MISCONFIGURED", "1 ATTEMPT second ACCEPTED"]);

    let cause = "the token server refused the client secret, invalid_client AADSTS7000215";
    let line = service.wrote("\"provider left out\"").await;
    assert!(line.contains(cause), "{line}");
    let listed = service.list_providers().await;
    assert!(listed.iter().any(|provider| provider.reason.ends_with(&format!("({cause})"))), "{listed:?}");
    assert!(!service.log().contains("Expired-secret"), "{}", service.log());
    service.finish().await;
}

#[tokio::test]
async fn a_check_gets_a_token_and_logs_in_with_it() {
    let server = TokenServer::start(HOUR).await;
    let relay = relay(&server, "XOAUTH2").await;
    let mut settings = with_tokens(&relay, &server);
    assert_eq!(steps(&provider(&settings).check().await), "token, connection, greeting, login passed");
    settings.oauth.client_secret = Some("wrong".to_owned().into());
    let check = provider(&settings).check().await;
    assert_eq!((&*steps(&check), check.signal), ("token failed", ProviderSignal::Misconfigured));
}
