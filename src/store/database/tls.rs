//! Verifies the certificate of a database server as libpq does, and explains how to fix a rejected certificate.

use std::{io, sync::Arc};

use postrider_config::{
    ClientIdentity, PemSource, ServerVerifier, Verification, explain_certificate, is_for_another_name, trusted_roots,
};
use rustls::{
    CertificateError, ClientConfig, Error, RootCertStore, client::VerifierBuilderError, sign::SingleCertAndKey,
    version::TLS13,
};

/// Builds the TLS settings for one connection. Rereads the files, so that renewed certificates are used.
pub(super) fn client_config(
    verification: &Verification,
    identity: Option<&ClientIdentity>,
) -> Result<ClientConfig, String> {
    let builder = ClientConfig::builder_with_provider(Arc::new(postrider_config::crypto_provider()));
    let builder = if verification.needs_tls13 {
        builder.with_protocol_versions(&[&TLS13])
    } else {
        builder.with_safe_default_protocol_versions()
    };
    let builder = builder.map_err(|error| error.to_string())?;
    let builder = builder.dangerous().with_custom_certificate_verifier(Arc::new(verifier(verification)?));
    Ok(match identity {
        Some(identity) => builder.with_client_cert_resolver(Arc::new(SingleCertAndKey::from(identity.read()?))),
        None => builder.with_no_client_auth(),
    })
}

/// Returns the TLS error that an I/O error wraps, if any.
pub(super) fn cause_of(error: &io::Error) -> Option<&Error> {
    error.get_ref()?.downcast_ref()
}

/// Explains why TLS failed and how to fix it.
pub(super) fn explain(error: &Error) -> String {
    let Error::InvalidCertificate(refusal) = error else { return format!("TLS failed: {error}") };
    if let Some(explanation) = explain_certificate(error, "sslrootcert") {
        return explanation;
    }
    let explanation = match refusal {
        CertificateError::UnknownIssuer | CertificateError::BadSignature => {
            "the server's certificate is not signed by a trusted CA: name its CA in sslrootcert"
        }
        _ if is_for_another_name(error) => {
            "the server's certificate does not have the host in its subjectAltName, and the common name does not \
             count: issue one that has, or use sslmode=verify-ca with sslrootcert"
        }
        _ => return format!("the server's certificate is refused: {refusal}"),
    };
    explanation.to_owned()
}

fn verifier(verification: &Verification) -> Result<ServerVerifier, String> {
    let configured_cas = verification.roots.as_ref().map(PemSource::certificates).transpose()?.unwrap_or_default();
    let roots = if verification.roots.is_some() { RootCertStore::empty() } else { trusted_roots() };
    let revoked = verification.revoked.as_ref().map(PemSource::revocation_lists).transpose()?.unwrap_or_default();
    let verifier = ServerVerifier::new(roots, configured_cas, revoked).map_err(explain_files)?;
    Ok(if verification.checks_name { verifier } else { verifier.for_any_name() })
}

fn explain_files(error: VerifierBuilderError) -> String {
    match error {
        // A version 1 CRL has no version field, so it is reported as malformed.
        VerifierBuilderError::InvalidCrl(cause) => format!(
            "sslcrl: a revocation list cannot be read ({cause:?}); version 1 is not supported: issue it again as \
             version 2 (set crlnumber in the configuration of openssl ca -gencrl)"
        ),
        other => format!("{other}; expected CA certificates in sslrootcert"),
    }
}

#[cfg(test)]
mod tests {
    use rustls_pki_types::{CertificateRevocationListDer, pem::PemObject as _};

    use super::*;

    /// From `openssl ca -gencrl` without `crlnumber`.
    const LIST_OF_VERSION_1: &str = "\
-----BEGIN X509 CRL-----
MIGVMD0wCgYIKoZIzj0EAwIwDzENMAsGA1UEAwwEdGVzdBcNMjYxMjI2MDE1MjMz
WhgPMjEyNjEyMDIwMTUyMzNaMAoGCCqGSM49BAMCA0gAMEUCIQCVh6lsAmvUYciQ
UV1A2FC+EK7GbPupMfEPk81Uu+Q+oQIgMgPzAm2Z2dlTyl24FTB8iwzWugWQiITv
ILRQxo7+NMg=
-----END X509 CRL-----
";

    #[test]
    fn the_error_for_a_version_1_revocation_list_says_how_to_fix_it() {
        let list = CertificateRevocationListDer::from_pem_slice(LIST_OF_VERSION_1.as_bytes()).unwrap();
        let refusal = explain_files(ServerVerifier::new(trusted_roots(), Vec::new(), vec![list]).unwrap_err());
        assert!(refusal.starts_with("sslcrl: ") && refusal.contains("set crlnumber"), "{refusal}");
    }
}
