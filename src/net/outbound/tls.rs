//! TLS settings for connections to providers: trusted certificates and our client certificate.

use std::{fmt::Display, time::Duration};

use postrider_config::{self as config, Pem};
use postrider_email::delivery::HealthCause;
use rustls::{
    AlertDescription as Alert, CertificateError, ClientConfig, ConfigBuilder, client::WantsClientCert,
    pki_types::UnixTime,
};
use time::{Date, OffsetDateTime};

use super::SettingsError;

pub const OUR_CERTIFICATE_REFUSED: &str = "the server refused our client certificate or requires one";

/// Builds a TLS configuration that trusts the public CAs, the CAs installed on this machine, and the CAs in `ca_file`.
/// `identity` is our client certificate and its private key, for mutual TLS.
pub fn client_config(ca_file: Option<&Pem>, identity: Option<(&Pem, &Pem)>) -> Result<ClientConfig, SettingsError> {
    let Some((certificate_file, key_file)) = identity else {
        return Ok(builder_with_roots(ca_file)?.with_no_client_auth());
    };
    let chain = config::read_certificates(certificate_file);
    let chain = chain.map_err(|reason| bad_pem("certificate_file", certificate_file, &reason))?;
    let key = config::read_private_key(key_file).map_err(|reason| bad_pem("key_file", key_file, &reason))?;
    let config = builder_with_roots(ca_file)?.with_client_auth_cert(chain, key);
    config.map_err(|reason| SettingsError::new("certificate_file and key_file", reason))
}

/// Offers only HTTP/1.1 in the handshake.
pub(super) fn with_http1(mut config: rustls::ClientConfig) -> rustls::ClientConfig {
    config.alpn_protocols = vec![b"http/1.1".to_vec()];
    config
}

/// The error for certificates or a key that cannot be used. They come from a file (such as `ca_file`) or from a setting
/// that holds the PEM text itself. Pass the name of the file setting as `setting`; the error names the one that was
/// used.
pub fn bad_pem(setting: &str, source: &Pem, reason: &dyn Display) -> SettingsError {
    match source {
        Pem::File(file) => SettingsError::new(setting, format_args!("{}: {reason}", file.display())),
        Pem::Text(_) => SettingsError::new(source.setting(setting), reason),
    }
}

/// Why the certificate of a server was refused; `None` for other errors.
pub fn cause_of(error: &rustls::Error) -> Option<HealthCause> {
    let rustls::Error::InvalidCertificate(refusal) = error else { return None };
    Some(match refusal {
        CertificateError::Expired | CertificateError::ExpiredContext { .. } => HealthCause::CERTIFICATE_EXPIRED,
        CertificateError::NotValidYet | CertificateError::NotValidYetContext { .. } => {
            HealthCause::CERTIFICATE_NOT_YET_VALID
        }
        // A bad signature means that the issuer has the name of a trusted CA, but another key.
        CertificateError::UnknownIssuer | CertificateError::BadSignature => HealthCause::CERTIFICATE_ISSUER_UNKNOWN,
        CertificateError::NotValidForName | CertificateError::NotValidForNameContext { .. } => {
            HealthCause::CERTIFICATE_FOR_ANOTHER_NAME
        }
        CertificateError::Revoked => HealthCause::CERTIFICATE_REVOKED,
        _ if config::is_ca_certificate(error) => HealthCause::CA_CERTIFICATE,
        _ => HealthCause::CERTIFICATE_INVALID,
    })
}

/// The cause of a failed handshake, if the server may have only old ciphers or versions, such as RSA key exchange, CBC
/// or TLS 1.0.
pub fn mismatch(error: &rustls::Error) -> Option<HealthCause> {
    match error {
        rustls::Error::AlertReceived(Alert::HandshakeFailure) => Some(HealthCause::TLS_HANDSHAKE_REFUSED),
        rustls::Error::AlertReceived(Alert::ProtocolVersion | Alert::InsufficientSecurity)
        | rustls::Error::PeerIncompatible(_) => Some(HealthCause::TLS_MISMATCH),
        _ => None,
    }
}

/// Whether the server has refused our certificate or requires one. It says so only after the handshake (RFC 8446,
/// section 4.4.2.4). Older servers send the alert `HandshakeFailure` instead, so that alert counts too.
pub fn refuses_our_certificate(error: &rustls::Error) -> bool {
    matches!(
        error,
        rustls::Error::AlertReceived(
            Alert::CertificateRequired
                | Alert::BadCertificate
                | Alert::UnsupportedCertificate
                | Alert::CertificateRevoked
                | Alert::CertificateExpired
                | Alert::CertificateUnknown
                | Alert::UnknownCA
                | Alert::AccessDenied
                | Alert::DecryptError
                | Alert::HandshakeFailure,
        )
    )
}

/// Describes a TLS error, and adds a date or advice where the rustls message is not helpful.
pub fn describe(error: &rustls::Error) -> String {
    match error {
        rustls::Error::InvalidCertificate(CertificateError::ExpiredContext { not_after, .. }) => {
            format!("invalid peer certificate: certificate expired on {}", day(not_after))
        }
        rustls::Error::InvalidCertificate(CertificateError::NotValidYetContext { not_before, .. }) => {
            format!("invalid peer certificate: certificate not valid yet, it begins on {}", day(not_before))
        }
        rustls::Error::InvalidCertificate(CertificateError::UnknownIssuer | CertificateError::BadSignature) => {
            "invalid peer certificate: its issuer is not trusted (UnknownIssuer)".to_owned()
        }
        rustls::Error::InvalidCertificate(CertificateError::UnsupportedSignatureAlgorithmContext { .. }) => {
            "invalid peer certificate: it is signed with an algorithm that is not supported, such as SHA-1".to_owned()
        }
        _ if let Some(cause) = mismatch(error) => format!("{cause} ({error})"),
        _ => config::explain_certificate(error, "ca_file").unwrap_or_else(|| error.to_string()),
    }
}

/// rustls prints times as seconds since 1970, so errors get the date instead.
fn day(time: &UnixTime) -> Date {
    (OffsetDateTime::UNIX_EPOCH + Duration::from_secs(time.as_secs())).date()
}

fn builder_with_roots(ca_file: Option<&Pem>) -> Result<ConfigBuilder<ClientConfig, WantsClientCert>, SettingsError> {
    let verifier = config::ServerVerifier::with_file(config::trusted_roots(), ca_file);
    Ok(verifier.map_err(|reason| bad_pem("ca_file", ca_file.unwrap_or(&Pem::default()), &reason))?.into_client())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_expired_certificate_is_described_with_its_last_day() {
        let not_after = UnixTime::since_unix_epoch(Duration::from_secs(1_796_126_400));
        let error = rustls::Error::InvalidCertificate(CertificateError::ExpiredContext { time: not_after, not_after });
        assert_eq!(describe(&error), "invalid peer certificate: certificate expired on 2026-12-01");
    }

    #[test]
    fn only_certificate_errors_have_a_cause() {
        let cause = |error: CertificateError| cause_of(&rustls::Error::InvalidCertificate(error));
        assert_eq!(cause(CertificateError::Revoked), Some(HealthCause::CERTIFICATE_REVOKED));
        assert_eq!(cause(CertificateError::BadEncoding), Some(HealthCause::CERTIFICATE_INVALID));
        assert_eq!(cause_of(&rustls::Error::HandshakeNotComplete), None);
    }
}
