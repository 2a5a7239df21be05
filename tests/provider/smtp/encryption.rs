//! TLS and authentication: if a requirement is not met, nothing is sent.

use std::{os::unix::fs::PermissionsExt, path::PathBuf, sync::Arc};

use base64::{Engine, prelude::BASE64_STANDARD};
use postrider_config::{SmtpAuth, SmtpProvider as Settings, SmtpTls};
use postrider_email::delivery::{OutcomeClass, ProviderName, ProviderSignal};
use postrider_provider::{Provider, smtp::SmtpProvider};
use rcgen::{BasicConstraints, CertificateParams, DnType, IsCa, Issuer, KeyPair};
use rustls::server::WebPkiClientVerifier;
use rustls_pki_types::{CertificateDer, PrivateKeyDer};
use tempfile::TempDir;
use tokio_rustls::TlsAcceptor;

use super::{
    message, provider, send, settings,
    smtp_peer::{Action, Script, SmtpPeer, say},
    verdict, with_short_timeouts,
};

/// A certificate for `localhost` that is not trusted by default.
pub struct Certificate {
    pub directory: TempDir,
    pub acceptor: TlsAcceptor,
}

impl Certificate {
    pub fn new() -> Self {
        Self::with_clients(|builder| builder.with_no_client_auth())
    }

    /// For a server that requires that client certificate.
    fn that_wants(client: &ClientCertificate) -> Self {
        let mut roots = rustls::RootCertStore::empty();
        roots.add(client.ca.clone()).unwrap();
        let provider = Arc::new(postrider_config::crypto_provider());
        let verifier = WebPkiClientVerifier::builder_with_provider(Arc::new(roots), provider).build().unwrap();
        Self::with_clients(|builder| builder.with_client_cert_verifier(verifier))
    }

    fn with_clients(
        clients: impl FnOnce(
            rustls::ConfigBuilder<rustls::ServerConfig, rustls::WantsVerifier>,
        ) -> rustls::ConfigBuilder<rustls::ServerConfig, rustls::server::WantsServerCert>,
    ) -> Self {
        let made = rcgen::generate_simple_self_signed(["localhost".to_owned()]).unwrap();
        let directory = tempfile::tempdir().unwrap();
        std::fs::write(directory.path().join("cert.pem"), made.cert.pem()).unwrap();
        std::fs::write(directory.path().join("key.pem"), made.signing_key.serialize_pem()).unwrap();
        let key = PrivateKeyDer::try_from(made.signing_key.serialize_der()).unwrap();
        let builder = rustls::ServerConfig::builder_with_provider(Arc::new(postrider_config::crypto_provider()))
            .with_safe_default_protocol_versions()
            .unwrap();
        let config = clients(builder).with_single_cert(vec![made.cert.der().clone()], key).unwrap();
        Self { directory, acceptor: TlsAcceptor::from(Arc::new(config)) }
    }

    pub fn file(&self) -> PathBuf {
        self.directory.path().join("cert.pem")
    }
}

/// A client certificate with its key, and the CA that issued it.
pub struct ClientCertificate {
    directory: TempDir,
    ca: CertificateDer<'static>,
}

impl ClientCertificate {
    pub fn new() -> Self {
        let (ca_key, key) = (KeyPair::generate().unwrap(), KeyPair::generate().unwrap());
        let mut ca = CertificateParams::default();
        ca.is_ca = IsCa::Ca(BasicConstraints::Unconstrained);
        let ca_certificate = ca.self_signed(&ca_key).unwrap();
        let issuer = Issuer::new(ca, ca_key);
        let mut ours = CertificateParams::new(["client.example".to_owned()]).unwrap();
        // With the name of its CA it would look self-signed.
        ours.distinguished_name.push(DnType::CommonName, "client.example");
        let ours = ours.signed_by(&key, &issuer).unwrap();
        let directory = tempfile::tempdir().unwrap();
        // A server reads the CA's certificate as another user.
        std::fs::set_permissions(directory.path(), std::fs::Permissions::from_mode(0o755)).unwrap();
        for (file, pem) in
            [("cert.pem", ours.pem()), ("key.pem", key.serialize_pem()), ("ca.pem", ca_certificate.pem())]
        {
            std::fs::write(directory.path().join(file), pem).unwrap();
        }
        Self { directory, ca: ca_certificate.der().clone() }
    }

    pub fn certificate_file(&self) -> PathBuf {
        self.directory.path().join("cert.pem")
    }

    pub fn key_file(&self) -> PathBuf {
        self.directory.path().join("key.pem")
    }

    pub fn ca_file(&self) -> PathBuf {
        self.directory.path().join("ca.pem")
    }
}

fn secured(peer: &SmtpPeer, tls: SmtpTls, certificate: &Certificate) -> Settings {
    Settings { host: "localhost".to_owned(), tls, ca_file: Some(certificate.file().into()), ..settings(peer.address) }
}

fn with_login(settings: Settings) -> Settings {
    Settings { username: Some("user".to_owned()), ..settings }
}

#[tokio::test]
async fn starttls_and_implicit_tls_carry_messages() {
    let certificate = Certificate::new();
    let acceptor = certificate.acceptor.clone();
    let table = [
        (SmtpTls::Starttls, Script::default().starttls(acceptor.clone())),
        (SmtpTls::Implicit, Script::default().implicit_tls(acceptor)),
    ];
    for (tls, script) in table {
        let peer = SmtpPeer::start([script]).await;
        let relay = provider(&secured(&peer, tls, &certificate));
        assert_eq!(verdict(&relay.send(message()).await).0, OutcomeClass::Accepted, "{tls:?}");
        assert_eq!(verdict(&relay.send(message()).await).0, OutcomeClass::Accepted, "{tls:?}");
        let seen = peer.seen();
        assert_eq!((seen.commands.len(), seen.stored.len()), (1, 2), "{tls:?}");
    }
}

#[tokio::test]
async fn starttls_that_is_not_offered_is_misconfigured_and_nothing_goes_in_clear_text() {
    let certificate = Certificate::new();
    let peer = SmtpPeer::start([]).await;
    let outcome = send(&with_login(secured(&peer, SmtpTls::Starttls, &certificate)), message()).await;
    assert_eq!(verdict(&outcome), (OutcomeClass::Misconfigured, "tls".to_owned()));
    assert_eq!(outcome.signal, ProviderSignal::Misconfigured);
    peer.wait(|seen| seen.ended == [0]).await;
    assert_eq!(peer.seen().commands, [["EHLO client.example"]]);
}

#[tokio::test]
async fn starttls_that_is_refused_is_unavailable_or_misconfigured_and_nothing_goes_in_clear_text() {
    let certificate = Certificate::new();
    for (reply, class) in [("454 4.7.0 not now", OutcomeClass::Unavailable), ("502 no", OutcomeClass::Misconfigured)] {
        let script = Script::default().starttls(certificate.acceptor.clone()).on("STARTTLS", say(reply));
        let peer = SmtpPeer::start([script]).await;
        let outcome = send(&secured(&peer, SmtpTls::Starttls, &certificate), message()).await;
        assert_eq!(verdict(&outcome).0, class, "{reply}");
        peer.wait(|seen| seen.ended == [0]).await;
        assert_eq!(peer.seen().commands, [["EHLO client.example", "STARTTLS"]], "{reply}");
    }
}

#[tokio::test]
async fn clear_text_after_the_reply_to_starttls_is_not_accepted() {
    let certificate = Certificate::new();
    let script = Script::default()
        .starttls(certificate.acceptor.clone())
        .on("STARTTLS", say("220 go ahead\r\n250-peer\r\n250 AUTH PLAIN"));
    let peer = SmtpPeer::start([script]).await;
    let outcome = send(&secured(&peer, SmtpTls::Starttls, &certificate), message()).await;
    assert_eq!(verdict(&outcome), (OutcomeClass::Misconfigured, "tls".to_owned()));
}

#[tokio::test]
async fn a_bad_certificate_is_misconfigured() {
    let certificate = Certificate::new();
    let acceptor = certificate.acceptor.clone();
    let table = [
        (SmtpTls::Starttls, Script::default().starttls(acceptor.clone())),
        (SmtpTls::Implicit, Script::default().implicit_tls(acceptor)),
    ];
    for (tls, script) in table {
        let peer = SmtpPeer::start([script.clone()]).await;
        let untrusted = Settings { ca_file: None, ..secured(&peer, tls, &certificate) };
        let outcome = send(&untrusted, message()).await;
        assert_eq!(
            (verdict(&outcome), outcome.signal),
            ((OutcomeClass::Misconfigured, "tls".to_owned()), ProviderSignal::Misconfigured)
        );

        let peer = SmtpPeer::start([script]).await;
        let of_another = Settings { host: "127.0.0.1".to_owned(), ..secured(&peer, tls, &certificate) };
        assert_eq!(verdict(&send(&of_another, message()).await), (OutcomeClass::Misconfigured, "tls".to_owned()));
        assert!(peer.seen().stored.is_empty());
    }
}

#[tokio::test]
async fn tls_with_a_server_in_clear_text_is_misconfigured_and_with_a_silent_one_unavailable() {
    let certificate = Certificate::new();
    let peer = SmtpPeer::start([]).await;
    let outcome = send(&secured(&peer, SmtpTls::Implicit, &certificate), message()).await;
    assert_eq!(verdict(&outcome), (OutcomeClass::Misconfigured, "tls".to_owned()));

    let peer = SmtpPeer::start([Script::default().on("banner", Action::Silence)]).await;
    let silent = Settings {
        connect_timeout: with_short_timeouts(peer.address).connect_timeout,
        ..secured(&peer, SmtpTls::Implicit, &certificate)
    };
    assert_eq!(verdict(&send(&silent, message()).await), (OutcomeClass::Unavailable, "timeout".to_owned()));
}

#[tokio::test]
async fn plain_and_login_authenticate() {
    let (user, secret) = (BASE64_STANDARD.encode("user"), BASE64_STANDARD.encode("secret"));
    let plain = vec![format!("AUTH PLAIN {}", BASE64_STANDARD.encode("\0user\0secret"))];
    let login = vec!["AUTH LOGIN".to_owned(), user, secret];
    let offers_login = say("250-peer\r\n250 AUTH CRAM-MD5 LOGIN");
    let table = [
        (None, Script::default(), &plain),
        (Some(SmtpAuth::Plain), Script::default(), &plain),
        (Some(SmtpAuth::Login), Script::default(), &login),
        (None, Script::default().on("EHLO", offers_login), &login),
    ];
    for (auth, script, expected) in table {
        let script = script.on("dXNlcg==", say("334 UGFzc3dvcmQ6")).on("c2VjcmV0", say("235 2.7.0 welcome"));
        let peer = SmtpPeer::start([script]).await;
        let outcome = send(&with_login(Settings { auth, ..settings(peer.address) }), message()).await;
        assert_eq!(verdict(&outcome).0, OutcomeClass::Accepted, "{auth:?}");
        assert_eq!(peer.seen().commands[0][1..=expected.len()], expected[..], "{auth:?}");
    }
}

#[tokio::test]
async fn refused_credentials_are_misconfigured() {
    let table = [
        (Script::default().on("AUTH", say("535 5.7.8 no")), "535 5.7.8", OutcomeClass::Misconfigured),
        (Script::default().on("AUTH", say("454 4.7.0 later")), "454 4.7.0", OutcomeClass::Unavailable),
        (Script::default().on("AUTH", Action::Close), "eof", OutcomeClass::Unavailable),
        (Script::default().on("EHLO", say("250 peer")), "auth", OutcomeClass::Misconfigured),
    ];
    for (script, code, class) in table {
        let peer = SmtpPeer::start([script]).await;
        let outcome = send(&with_login(settings(peer.address)), message()).await;
        assert_eq!(verdict(&outcome), (class, code.to_owned()));
        assert!(peer.seen().stored.is_empty());
    }
}

#[tokio::test]
async fn a_required_client_certificate_is_sent_and_without_one_the_account_is_misconfigured() {
    let (ours, another) = (ClientCertificate::new(), ClientCertificate::new());
    let certificate = Certificate::that_wants(&ours);
    let acceptor = certificate.acceptor.clone();
    let table = [
        (SmtpTls::Starttls, Script::default().starttls(acceptor.clone())),
        (SmtpTls::Implicit, Script::default().implicit_tls(acceptor)),
    ];
    for (tls, script) in table {
        let shown = |client: Option<&ClientCertificate>, peer: &SmtpPeer| Settings {
            certificate_file: client.map(|client| client.certificate_file().into()),
            key_file: client.map(|client| client.key_file().into()),
            ..secured(peer, tls, &certificate)
        };
        let peer = SmtpPeer::start([script.clone()]).await;
        assert_eq!(verdict(&send(&shown(Some(&ours), &peer), message()).await).0, OutcomeClass::Accepted, "{tls:?}");
        for client in [None, Some(&another)] {
            let peer = SmtpPeer::start([script.clone()]).await;
            let outcome = send(&shown(client, &peer), message()).await;
            assert_eq!(verdict(&outcome), (OutcomeClass::Misconfigured, "tls".to_owned()), "{tls:?}");
            assert_eq!(outcome.signal, ProviderSignal::Misconfigured, "{tls:?}");
            assert!(peer.seen().stored.is_empty(), "{tls:?}");
        }
    }
}

#[tokio::test]
async fn invalid_settings_are_refused() {
    let address = SmtpPeer::start([]).await.address;
    let error = |settings: Settings| {
        SmtpProvider::new(ProviderName::new("relay"), &settings).err().expect("settings that cannot work").to_string()
    };
    let secure = Settings { tls: SmtpTls::Starttls, ..settings(address) };
    let (ours, another) = (ClientCertificate::new(), ClientCertificate::new());
    let identity = |certificate: PathBuf, key: Option<PathBuf>| Settings {
        certificate_file: Some(certificate.into()),
        key_file: key.map(Into::into),
        ..secure.clone()
    };
    let no_key = format!("key_file: {}: ", ours.certificate_file().display());
    let table = [
        (with_login(settings(address)), "username: is given without password or password_file"),
        (Settings { hello_name: Some("a\r\nMAIL".to_owned()), ..settings(address) }, "hello_name: is not a host name"),
        (Settings { host: "not a host".to_owned(), ..secure.clone() }, "host: is not a host name"),
        (identity(ours.certificate_file(), None), "certificate_file and key_file: must be set together"),
        (identity(ours.certificate_file(), Some(ours.certificate_file())), &no_key),
        (identity(ours.certificate_file(), Some(another.key_file())), "certificate_file and key_file: "),
        (Settings { ca_file: Some("/nonexistent".into()), ..secure.clone() }, "ca_file: /nonexistent: "),
        (Settings { ca_file: Some("/dev/null".into()), ..secure.clone() }, "ca_file: /dev/null: "),
    ];
    for (settings, expected) in table {
        let error = error(settings);
        assert!(error.starts_with(expected), "{error}");
    }
}
