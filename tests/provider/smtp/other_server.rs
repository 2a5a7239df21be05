//! The adapter with aiosmtpd, a third-party server.

use postrider_config::{SmtpAuth, SmtpProvider as Settings, SmtpTls};
use postrider_email::{
    delivery::{OutcomeClass, ProviderName},
    message::mime,
};
use postrider_provider::{Provider, smtp::SmtpProvider};
use postrider_test_support::aiosmtpd::{Aiosmtpd, CREDENTIALS};
use secrecy::SecretString;

use super::{classes, message, message_to, settings, verdict};

#[tokio::test]
#[ignore = "needs python"]
async fn aiosmtpd_takes_messages_over_starttls_and_auth() {
    let server = Aiosmtpd::start().await;
    takes_messages(server, SmtpTls::Starttls).await;
}

#[tokio::test]
#[ignore = "needs python"]
async fn aiosmtpd_takes_messages_over_implicit_tls_and_auth() {
    let server = Aiosmtpd::start_implicit().await;
    takes_messages(server, SmtpTls::Implicit).await;
}

async fn takes_messages(mut server: Aiosmtpd, tls: SmtpTls) {
    let ca_file = server.ca_file();
    let address = ([127, 0, 0, 1], server.port).into();
    let settings = |auth| Settings {
        host: "localhost".to_owned(),
        tls,
        username: Some(CREDENTIALS.0.to_owned()),
        auth,
        ca_file: Some(ca_file.as_path().into()),
        ..settings(address)
    };
    let relay = |auth, password: &str| {
        let settings = Settings { password: Some(SecretString::from(password)), ..settings(auth) };
        SmtpProvider::new(ProviderName::new("relay"), &settings).unwrap()
    };
    let (plain, login) = (relay(Some(SmtpAuth::Plain), CREDENTIALS.1), relay(Some(SmtpAuth::Login), CREDENTIALS.1));
    let wrong = relay(None, "guess");
    for relay in [&plain, &login, &plain] {
        let request = message_to(&["one", "unknown", "three"], "Hello\r\n.\r\n..dots\r\n.");
        let mut expected = mime::render(&request.message).unwrap();
        if !expected.ends_with(b"\r\n") {
            expected.extend(b"\r\n");
        }
        let outcome = relay.send(request).await;
        assert_eq!(
            classes(&outcome),
            [OutcomeClass::Accepted, OutcomeClass::RecipientRejected, OutcomeClass::Accepted]
        );
        assert_eq!(outcome.provider_message_id.as_deref(), Some("AIO12345"));
        let received = server.received().await;
        assert_eq!(received.to, ["one@there.example", "three@there.example"]);
        assert_eq!(received.content, expected);
    }
    assert_eq!(verdict(&wrong.send(message()).await), (OutcomeClass::Misconfigured, "535 5.7.8".to_owned()));
}
