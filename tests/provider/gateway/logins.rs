//! Basic authentication, access tokens and client certificates.

use postrider_config::Pem;
use postrider_test_support::{
    certificates::TestCa,
    token_server::{CLIENT_ID, CLIENT_SECRET, SCOPE, TokenServer},
};

use super::*;

#[tokio::test]
async fn a_username_and_a_password_are_sent_as_basic_authentication() {
    let mut peer = HttpPeer::start(&[Behaviour::Answer(response(200, "", ""))]).await;
    // The example of RFC 7617, section 2.
    let provider = provider_with(&peer.url(), |s| {
        (s.username, s.password) = (Some("Aladdin".to_owned()), Some("open sesame".into()));
    });
    provider.send(send_request(message(), &[0])).await;
    assert_eq!(peer.request().await.header("authorization"), Some("Basic QWxhZGRpbjpvcGVuIHNlc2FtZQ=="));
}

#[tokio::test]
async fn credentials_that_an_answer_repeats_are_not_kept() {
    let echo = r#"{"error": {"detail": "Basic QWxhZGRpbjpvcGVuIHNlc2FtZQ== (open sesame)"}}"#;
    let peer = HttpPeer::start(&[Behaviour::Answer(response(401, "", echo))]).await;
    let provider = provider_with(&peer.url(), |s| {
        (s.username, s.password) = (Some("Aladdin".to_owned()), Some("open sesame".into()));
    });
    assert_eq!(provider.send(send_request(message(), &[0])).await.verdicts[0].1.detail, "Basic [secret] ([secret])");
}

#[tokio::test]
async fn an_access_token_is_reused_and_a_revoked_one_is_replaced() {
    let server = TokenServer::start(Duration::from_secs(3600)).await;
    let answers = [200, 401, 200].map(|status| Behaviour::Answer(response(status, "", "")));
    let mut peer = HttpPeer::start(&answers).await;
    let provider = provider_with(&peer.url(), |s| {
        (s.oauth.token_url, s.oauth.scope) = (Some(server.url()), Some(SCOPE.to_owned()));
        (s.oauth.client_id, s.oauth.client_secret) = (Some(CLIENT_ID.to_owned()), Some(CLIENT_SECRET.into()));
    });
    for _ in 0..2 {
        assert_eq!(provider.send(send_request(message(), &[0])).await.verdicts[0].1.class, OutcomeClass::Accepted);
    }
    let mut tokens = Vec::new();
    for _ in answers {
        tokens.push(peer.request().await.header("authorization").unwrap().to_owned());
    }
    assert!(tokens[0].starts_with("Bearer ") && tokens[0] == tokens[1] && tokens[1] != tokens[2]);
    assert_eq!(server.tokens.requests(), 2);
}

#[tokio::test]
async fn a_missing_or_refused_client_certificate_is_a_misconfiguration() {
    let (ca, other) = (TestCa::new(), TestCa::new());
    let (refused, accepted) = (OutcomeClass::Misconfigured, OutcomeClass::Accepted);
    for (identity, class) in [(None, refused), (Some(other.issue("shop")), refused), (Some(ca.issue("shop")), accepted)]
    {
        let tls = ca.issue("localhost").serving_clients_of(&ca);
        let peer = HttpPeer::start_tls(&[Behaviour::Answer(response(200, "", ""))], tls).await;
        let provider = provider_with(&peer.url(), |s| {
            s.ca_file = Some(Pem::Text(ca.pem()));
            (s.certificate_file, s.key_file) =
                identity.map(|pair| (Pem::Text(pair.certificate), Pem::Text(pair.key))).unzip();
        });
        let (_, verdict) = provider.send(send_request(bare(UnknownOutcome::Hold), &[0])).await.verdicts.remove(0);
        assert_eq!(verdict.class, class, "{verdict:?}");
    }
}
