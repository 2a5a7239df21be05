//! Verification of the gateway's certificate.

use postrider_test_support::certificates::{Pair, TestCa, certificates};

use super::*;

async fn outcome_with(certified: &str, trusted: bool) -> Outcome {
    let (ca, config) = certificates(certified);
    let file = tempfile::NamedTempFile::new().unwrap();
    std::fs::write(file.path(), ca).unwrap();
    let peer = HttpPeer::start_tls(&[Behaviour::Answer(response(200, "", ""))], config).await;
    let ca_file = trusted.then(|| file.path().into());
    provider_with(&peer.url(), |s| s.ca_file = ca_file).send(send_request(message(), &[0])).await
}

#[tokio::test]
async fn a_gateway_with_a_configured_certificate_is_trusted() {
    let outcome = outcome_with("localhost", true).await;
    assert_outcome(&outcome, OutcomeClass::Accepted, OutcomeScope::Recipient, "200", ProviderSignal::Healthy);
}

#[tokio::test]
async fn a_wrong_name_or_an_unknown_ca_is_a_misconfiguration() {
    for (certified, trusted) in [("other.example", true), ("localhost", false)] {
        let outcome = outcome_with(certified, trusted).await;
        assert_outcome(
            &outcome,
            OutcomeClass::Misconfigured,
            OutcomeScope::Provider,
            "certificate",
            ProviderSignal::Misconfigured,
        );
    }
}

#[tokio::test]
async fn problems_with_a_certificate_are_reported_to_operators() {
    let (ca, other) = (TestCa::new(), TestCa::new());
    let file = tempfile::NamedTempFile::new().unwrap();
    std::fs::write(file.path(), ca.pem()).unwrap();
    for (shown, cause) in [
        (ca.issue_expired("localhost"), "certificate expired"),
        (ca.issue_early("localhost"), "certificate not yet valid"),
        (ca.issue("other.example"), "certificate for another host name"),
        (other.issue("localhost"), "certificate of an unknown issuer"),
        (ca.itself(), "certificate for another host name"),
        (other.itself(), "certificate of an authority, not of a server"),
    ] {
        let peer = HttpPeer::start_tls(&[Behaviour::Answer(response(200, "", ""))], shown.serving()).await;
        let provider = provider_with(&peer.url(), |s| s.ca_file = Some(file.path().into()));
        let outcome = provider.send(send_request(message(), &[0])).await;
        assert_eq!(outcome.health_cause().as_ref().map(|cause| cause.as_str()), Some(cause));
    }
}

#[tokio::test]
async fn a_self_signed_certificate_in_the_file_is_trusted_for_its_name_and_time() {
    let with_name = |common_name, name: &str| {
        let name = rcgen::SanType::DnsName(name.try_into().unwrap());
        Pair::self_signed(common_name, |it| it.subject_alt_names.push(name))
    };
    let (another_name, past) = (Some("certificate for another host name"), rcgen::date_time_ymd(2001, 1, 1));
    for (index, (shown, cause)) in [
        (with_name("gateway", "localhost"), None),
        (Pair::self_signed("LocalHost", |_| {}), None),
        (Pair::self_signed("localhost", |it| it.is_ca = rcgen::IsCa::ExplicitNoCa), None),
        (with_name("localhost", "other.example"), another_name),
        (Pair::self_signed("localhost.example", |_| {}), another_name),
        (Pair::self_signed("localhost", |it| it.not_after = past), Some("certificate expired")),
    ]
    .into_iter()
    .enumerate()
    {
        let file = tempfile::NamedTempFile::new().unwrap();
        std::fs::write(file.path(), TestCa::new().pem() + &shown.certificate).unwrap();
        let peer = HttpPeer::start_tls(&[Behaviour::Answer(response(200, "", ""))], shown.serving()).await;
        let provider = provider_with(&peer.url(), |s| s.ca_file = Some(file.path().into()));
        let outcome = provider.send(send_request(message(), &[0])).await;
        assert_eq!(outcome.cause.as_ref().map(|cause| cause.as_str()), cause, "row {index}");
        assert_eq!(outcome.signal == ProviderSignal::Healthy, cause.is_none(), "row {index}");
    }
}

#[tokio::test]
async fn another_self_signed_certificate_with_the_same_name_is_refused_with_advice() {
    let [trusted, shown] = [(); 2].map(|()| Pair::self_signed("localhost", |_| {}));
    let file = tempfile::NamedTempFile::new().unwrap();
    std::fs::write(file.path(), trusted.certificate).unwrap();
    let peer = HttpPeer::start_tls(&[Behaviour::Answer(response(200, "", ""))], shown.serving()).await;
    let provider = provider_with(&peer.url(), |s| s.ca_file = Some(file.path().into()));
    let (_, verdict) = provider.send(send_request(message(), &[0])).await.verdicts.remove(0);
    assert_eq!(verdict.class, OutcomeClass::Misconfigured);
    assert!(verdict.detail.contains("name this very certificate in ca_file"), "{}", verdict.detail);
}

#[tokio::test]
async fn nothing_is_sent_before_the_handshake_is_finished() {
    for (behaviour, code) in [(Behaviour::StopReading, "connect_timeout"), (Behaviour::ResetAfter(1), "connect")] {
        let peer = HttpPeer::start(&[behaviour]).await;
        let url = peer.url().replace("http:", "https:");
        let outcome = provider_with(&url, |s| s.connect_timeout = Duration::from_millis(300))
            .send(send_request(bare(UnknownOutcome::Hold), &[0]))
            .await;
        assert_outcome(&outcome, OutcomeClass::Unavailable, OutcomeScope::Provider, code, FAILING);
    }
}

#[test]
fn a_file_without_a_certificate_is_refused() {
    let empty = tempfile::NamedTempFile::new().unwrap();
    for path in [empty.path(), std::path::Path::new("/no/such/file")] {
        let settings = settings("https://localhost/", |s| s.ca_file = Some(path.into()));
        let error = gateway::provider(ProviderName::new("gateway"), &settings).unwrap_err();
        assert!(error.to_string().starts_with("ca_file: "), "{error}");
    }
}
