//! Certificates made for a test.

use std::sync::Arc;

use rcgen::{BasicConstraints, CertificateParams, CertifiedIssuer, DnType, IsCa, KeyPair, KeyUsagePurpose, SanType};
use tokio_rustls::rustls::{
    RootCertStore, ServerConfig,
    pki_types::{CertificateDer, PrivateKeyDer, pem::PemObject},
    server::{WebPkiClientVerifier, danger::ClientCertVerifier},
};

/// A certificate authority.
pub struct TestCa(CertifiedIssuer<'static, KeyPair>);

/// A certificate and its key, in PEM.
pub struct Pair {
    pub certificate: String,
    pub key: String,
}

impl Default for TestCa {
    fn default() -> Self {
        Self::new()
    }
}

impl TestCa {
    pub fn new() -> Self {
        let mut params = CertificateParams::new(Vec::new()).unwrap();
        params.is_ca = IsCa::Ca(BasicConstraints::Unconstrained);
        // Python's `ssl` module refuses a CA that does not state its usage.
        params.key_usages = vec![KeyUsagePurpose::KeyCertSign, KeyUsagePurpose::DigitalSignature];
        // OpenSSL takes a certificate with the name of its issuer for a self-signed one.
        params.distinguished_name.push(rcgen::DnType::CommonName, "Test CA");
        Self(CertifiedIssuer::self_signed(params, KeyPair::generate().unwrap()).unwrap())
    }

    /// Its own certificate, as a server would show it.
    pub fn itself(&self) -> Pair {
        Pair { certificate: self.pem(), key: self.0.key().serialize_pem() }
    }

    /// Its own certificate, in PEM.
    pub fn pem(&self) -> String {
        self.0.pem()
    }

    /// A certificate for that name: a DNS name, an IP address or a URI.
    pub fn issue(&self, name: &str) -> Pair {
        self.issue_with(name, |_| {})
    }

    /// One that expired long ago.
    pub fn issue_expired(&self, name: &str) -> Pair {
        self.issue_with(name, |params| params.not_after = rcgen::date_time_ymd(2001, 1, 1))
    }

    /// One that is valid only in many years.
    pub fn issue_early(&self, name: &str) -> Pair {
        self.issue_with(name, |params| params.not_before = rcgen::date_time_ymd(4000, 1, 1))
    }

    /// One that only a server may use.
    pub fn issue_for_servers(&self, name: &str) -> Pair {
        self.issue_with(name, |params| params.extended_key_usages = vec![rcgen::ExtendedKeyUsagePurpose::ServerAuth])
    }

    fn issue_with(&self, name: &str, change: impl FnOnce(&mut CertificateParams)) -> Pair {
        let key = KeyPair::generate().unwrap();
        let mut params = match name.contains("://") {
            true => CertificateParams::default(),
            false => CertificateParams::new(vec![name.to_owned()]).unwrap(),
        };
        if name.contains("://") {
            params.subject_alt_names = vec![SanType::URI(name.try_into().unwrap())];
        }
        // Python's `ssl` module refuses a certificate without it.
        params.use_authority_key_identifier_extension = true;
        change(&mut params);
        let certificate = params.signed_by(&key, &self.0).unwrap();
        Pair { certificate: certificate.pem(), key: key.serialize_pem() }
    }
}

/// A certificate authority, and a server certificate of it for that name.
pub fn certificates(name: &str) -> (String, ServerConfig) {
    let ca = TestCa::new();
    (ca.pem(), ca.issue(name).serving())
}

impl Pair {
    /// A self-signed certificate that is marked as a CA's, as those of `openssl req -x509` are.
    pub fn self_signed(common_name: &str, change: impl FnOnce(&mut CertificateParams)) -> Self {
        let (mut params, key) = (CertificateParams::default(), KeyPair::generate().unwrap());
        params.is_ca = IsCa::Ca(BasicConstraints::Unconstrained);
        params.distinguished_name.push(DnType::CommonName, common_name);
        change(&mut params);
        Self { certificate: params.self_signed(&key).unwrap().pem(), key: key.serialize_pem() }
    }

    /// The settings of a server with this certificate.
    pub fn serving(&self) -> ServerConfig {
        self.verifying(WebPkiClientVerifier::no_client_auth())
    }

    /// The same for a server that requires a client certificate of that CA.
    pub fn serving_clients_of(&self, ca: &TestCa) -> ServerConfig {
        let mut roots = RootCertStore::empty();
        roots.add(ca.0.der().clone()).unwrap();
        let verifier =
            WebPkiClientVerifier::builder_with_provider(roots.into(), postrider_config::crypto_provider().into());
        self.verifying(verifier.build().unwrap())
    }

    fn verifying(&self, clients: Arc<dyn ClientCertVerifier>) -> ServerConfig {
        ServerConfig::builder_with_provider(Arc::new(postrider_config::crypto_provider()))
            .with_safe_default_protocol_versions()
            .unwrap()
            .with_client_cert_verifier(clients)
            .with_single_cert(
                vec![CertificateDer::from_pem_slice(self.certificate.as_bytes()).unwrap()],
                PrivateKeyDer::from_pem_slice(self.key.as_bytes()).unwrap(),
            )
            .unwrap()
    }
}
