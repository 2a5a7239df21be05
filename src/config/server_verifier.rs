//! Verifies the TLS certificates of servers that Postrider connects to. Unlike plain rustls, and like OpenSSL, it
//! accepts a self-signed certificate if the user has listed that same certificate as trusted ("pinned" it).

use std::sync::Arc;

use rustls::{
    CertificateError, ClientConfig, ConfigBuilder, DigitallySignedStruct, Error, RootCertStore, SignatureScheme,
    client::{
        VerifierBuilderError, WantsClientCert, WebPkiServerVerifier,
        danger::{HandshakeSignatureValid, ServerCertVerified, ServerCertVerifier},
        verify_server_name,
    },
    server::ParsedCertificate,
};
use rustls_pki_types::{CertificateDer, CertificateRevocationListDer, ServerName, UnixTime};
use webpki::EndEntityCert;

use super::{Pem, credentials};

/// Wraps the verifier of rustls, and relaxes it for pinned certificates. A server may present a pinned certificate even
/// if it is marked as a CA certificate, or names the host only in its common name. `openssl req -x509` makes
/// certificates like that. The validity period and the name are still checked. If there are revocation lists, nothing
/// is relaxed.
#[derive(Debug)]
pub struct ServerVerifier {
    standard: Arc<WebPkiServerVerifier>,
    /// The certificates that the user has listed as trusted.
    pinned: Vec<CertificateDer<'static>>,
    checks_name: bool,
}

impl ServerVerifier {
    /// Trusts `roots` and the `pinned` certificates, except those that are `revoked`. Fails if nothing is trusted, or a
    /// revocation list is invalid.
    pub fn new(
        mut roots: RootCertStore,
        pinned: Vec<CertificateDer<'static>>,
        revoked: Vec<CertificateRevocationListDer<'static>>,
    ) -> Result<Self, VerifierBuilderError> {
        roots.add_parsable_certificates(pinned.iter().cloned());
        let builder = WebPkiServerVerifier::builder_with_provider(Arc::new(roots), Arc::new(crate::crypto_provider()));
        // Pin nothing if there are revocation lists. The standard verifier refuses a CA certificate before it reads
        // those lists. Overriding that refusal for a pinned certificate would therefore skip the revocation check.
        let pinned = if revoked.is_empty() { pinned } else { Vec::new() };
        Ok(Self {
            standard: builder.with_crls(revoked).enforce_revocation_expiration().build()?,
            pinned,
            checks_name: true,
        })
    }

    /// Trusts `roots`, and the certificates in the file if one is given.
    pub fn with_file(roots: RootCertStore, file: Option<&Pem>) -> Result<Self, credentials::CertificateError> {
        let pinned = file.map(credentials::read_certificates).transpose()?.unwrap_or_default();
        let are_valid = pinned.iter().all(|certificate| webpki::anchor_from_trusted_cert(certificate).is_ok());
        match Self::new(roots, pinned, Vec::new()) {
            Ok(verifier) if are_valid => Ok(verifier),
            _ => Err(credentials::CertificateError::NoCertificate),
        }
    }

    /// Accepts a trusted certificate for any host.
    pub fn for_any_name(self) -> Self {
        Self { checks_name: false, ..self }
    }

    /// Starts a rustls client configuration that uses this verifier.
    pub fn into_client(self) -> ConfigBuilder<ClientConfig, WantsClientCert> {
        ClientConfig::builder_with_provider(Arc::new(crate::crypto_provider()))
            .with_safe_default_protocol_versions()
            .expect("ring has the cipher suites of TLS 1.2 and 1.3")
            .dangerous()
            .with_custom_certificate_verifier(Arc::new(self))
    }

    fn is_pinned(&self, certificate: &CertificateDer<'_>) -> bool {
        self.pinned.iter().any(|pinned| pinned.as_ref() == certificate.as_ref())
    }
}

impl ServerCertVerifier for ServerVerifier {
    fn verify_server_cert(
        &self,
        certificate: &CertificateDer<'_>,
        intermediates: &[CertificateDer<'_>],
        name: &ServerName<'_>,
        ocsp_response: &[u8],
        now: UnixTime,
    ) -> Result<ServerCertVerified, Error> {
        match self.standard.verify_server_cert(certificate, intermediates, name, ocsp_response, now) {
            // Two errors are not final: a wrong name, and a pinned certificate that is marked as a CA certificate. In
            // both cases the name is checked below, with the relaxed rules. The standard verifier has checked the
            // validity period before it returns either error. It checks the name last, so a name error means that
            // everything else is valid.
            Err(error) if is_for_another_name(&error) || (is_ca_certificate(&error) && self.is_pinned(certificate)) => {
            }
            // The issuer has the name of a trusted certificate, such as "localhost", but another kind of key.
            Err(Error::InvalidCertificate(CertificateError::UnsupportedSignatureAlgorithmForPublicKeyContext {
                ..
            })) => {
                return Err(CertificateError::UnknownIssuer.into());
            }
            verified => return verified,
        }
        match verify_server_name(&ParsedCertificate::try_from(certificate)?, name) {
            // A pinned certificate without a subjectAltName may name the host in its common name.
            Err(error) if has_no_names(&error) && self.is_pinned(certificate) && has_common_name(certificate, name) => {
            }
            Err(error) if self.checks_name => return Err(error),
            _ => {}
        }
        Ok(ServerCertVerified::assertion())
    }

    fn verify_tls12_signature(
        &self,
        message: &[u8],
        certificate: &CertificateDer<'_>,
        signature: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        self.standard.verify_tls12_signature(message, certificate, signature)
    }

    fn verify_tls13_signature(
        &self,
        message: &[u8],
        certificate: &CertificateDer<'_>,
        signature: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        self.standard.verify_tls13_signature(message, certificate, signature)
    }

    fn supported_verify_schemes(&self) -> Vec<SignatureScheme> {
        self.standard.supported_verify_schemes()
    }
}

/// Whether the server presented a certificate that is marked as a CA certificate, as most self-signed ones are.
pub fn is_ca_certificate(error: &Error) -> bool {
    matches!(webpki_error(error), Some(webpki::Error::CaUsedAsEndEntity))
}

/// Whether a server's certificate is not for the host that was asked for.
pub fn is_for_another_name(error: &Error) -> bool {
    use CertificateError::{NotValidForName, NotValidForNameContext};
    matches!(error, Error::InvalidCertificate(NotValidForName | NotValidForNameContext { .. }))
}

/// Explains a certificate error and how to fix it, if rustls would print only the error's name. `setting` is the
/// setting in which the user lists trusted certificates.
pub fn explain_certificate(error: &Error, setting: &str) -> Option<String> {
    Some(match webpki_error(error)? {
        webpki::Error::UnsupportedCertVersion => {
            "a certificate is of X.509 version 1, which is not supported: issue it again as version 3, with a \
             subjectAltName (give openssl x509 -req an -extfile)"
                .to_owned()
        }
        webpki::Error::CaUsedAsEndEntity => format!(
            "the server's certificate is that of a CA (CA:TRUE): name this very certificate in {setting}, or \
             issue one with CA:FALSE"
        ),
        _ => return None,
    })
}

/// Lists the reasons why other TLS clients may refuse the certificate in this file even if they trust it.
pub(super) fn compatibility_warnings(file: &Pem) -> Vec<&'static str> {
    let Some(leaf) = credentials::read_certificates(file).ok().and_then(|chain| chain.into_iter().next()) else {
        return Vec::new();
    };
    // The name does not matter: the verification is only run to see which errors it returns.
    let any_name = ServerName::from(std::net::Ipv4Addr::UNSPECIFIED);
    let verifier = ServerVerifier::new(RootCertStore::empty(), vec![leaf.clone()], Vec::new()).ok();
    let verification_error = verifier
        .and_then(|verifier| verifier.standard.verify_server_cert(&leaf, &[], &any_name, &[], UnixTime::now()).err());
    let name_error = ParsedCertificate::try_from(&leaf).and_then(|parsed| verify_server_name(&parsed, &any_name)).err();

    let mut problems = Vec::new();
    if verification_error.as_ref().is_some_and(is_ca_certificate) {
        problems.push("is marked as a CA's (CA:TRUE)");
    }
    if name_error.as_ref().is_some_and(has_no_names) {
        problems.push("has no subjectAltName");
    }
    problems
}

fn webpki_error(error: &Error) -> Option<&webpki::Error> {
    let Error::InvalidCertificate(CertificateError::Other(other)) = error else { return None };
    other.0.downcast_ref()
}

/// Whether the name was refused because the certificate has no subjectAltName.
fn has_no_names(error: &Error) -> bool {
    let Error::InvalidCertificate(CertificateError::NotValidForNameContext { presented, .. }) = error else {
        return false;
    };
    presented.is_empty()
}

fn has_common_name(certificate: &CertificateDer<'_>, name: &ServerName<'_>) -> bool {
    common_name(certificate).is_some_and(|common| common.eq_ignore_ascii_case(name.to_str().as_bytes()))
}

/// Returns the first common name of the subject. A common name has at most 64 characters (RFC 5280, appendix A.1), so
/// the DER length of a host name fits in one byte.
fn common_name(certificate: &CertificateDer<'_>) -> Option<Vec<u8>> {
    /// The object identifier 2.5.4.3 in DER.
    const COMMON_NAME: &[u8] = &[6, 3, 0x55, 4, 3];
    let certificate = EndEntityCert::try_from(certificate).ok()?;
    let subject = certificate.subject();
    let start = memchr::memmem::find(subject, COMMON_NAME)? + COMMON_NAME.len();
    let [_string_type, length, rest @ ..] = &subject[start..] else { return None };
    rest.get(..usize::from(*length)).map(<[u8]>::to_vec)
}
