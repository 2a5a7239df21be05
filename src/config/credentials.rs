//! Reads credentials: the certificates and private keys that settings give, the trusted CAs, secrets for
//! headers, and the hashes of API keys.

use std::{env, fmt, sync::OnceLock};

use postrider_primitives::sha256;
use rustls::{
    RootCertStore,
    crypto::{CryptoProvider, ring},
    sign::CertifiedKey,
};
use rustls_pki_types::{CertificateDer, PrivateKeyDer, pem::PemObject};
use secrecy::{ExposeSecret as _, SecretString};
use subtle::ConstantTimeEq as _;

use super::{
    Pem,
    reader::{RawValue, SettingsProblems, Value},
};

/// The cryptography of all TLS connections.
#[expect(
    deprecated,
    reason = "ring only lacks post-quantum algorithms, and we use it for signatures and hashes anyway"
)]
pub fn crypto_provider() -> CryptoProvider {
    ring::default_provider()
}

/// Why certificates or a private key cannot be used.
#[derive(Debug, thiserror::Error)]
pub enum CertificateError {
    /// It cannot be read.
    #[error("the file cannot be read: {0}")]
    Io(#[from] std::io::Error),
    /// It is not PEM, or has no certificate in it.
    #[error("expected a file with certificates in PEM")]
    NoCertificate,
    /// It is not PEM, or has no private key in it.
    #[error("expected a file with a private key in PEM")]
    NoKey,
    /// The key does not belong to the certificate, or TLS does not support its type.
    #[error("expected the private key of the certificate")]
    KeyMismatch,
}

impl CertificateError {
    /// The message for PEM that was given as text, not as a file.
    fn for_text(&self) -> String {
        let expected = match self {
            Self::NoCertificate => "certificates",
            Self::NoKey => "a private key",
            Self::Io(_) | Self::KeyMismatch => return self.to_string(),
        };
        format!("expected {expected} in PEM, from -----BEGIN to -----END")
    }
}

/// Reads the certificates, at least one.
pub fn read_certificates(source: &Pem) -> Result<Vec<CertificateDer<'static>>, CertificateError> {
    let pem = source.bytes()?;
    match CertificateDer::pem_slice_iter(&pem).collect::<Result<Vec<_>, _>>() {
        Ok(certificates) if !certificates.is_empty() => Ok(certificates),
        _ => Err(CertificateError::NoCertificate),
    }
}

/// Reads CA certificates into a root store.
pub fn read_ca_certificates(source: &Pem) -> Result<RootCertStore, CertificateError> {
    let mut roots = RootCertStore::empty();
    for certificate in read_certificates(source)? {
        roots.add(certificate).map_err(|_| CertificateError::NoCertificate)?;
    }
    Ok(roots)
}

/// Reads a private key: PKCS#8, PKCS#1 or SEC1, without a passphrase.
pub fn read_private_key(source: &Pem) -> Result<PrivateKeyDer<'static>, CertificateError> {
    let pem = source.bytes()?;
    PrivateKeyDer::from_pem_slice(&pem).map_err(|_| CertificateError::NoKey)
}

/// Reads a certificate chain and its private key.
pub fn read_identity(certificate: &Pem, key: &Pem) -> Result<CertifiedKey, CertificateError> {
    let (chain, key) = (read_certificates(certificate)?, read_private_key(key)?);
    CertifiedKey::from_der(chain, key, &crypto_provider()).map_err(|_| CertificateError::KeyMismatch)
}

/// The CAs that are trusted for server certificates: the built-in public CAs and the CAs installed on this machine.
/// `SSL_CERT_FILE` and `SSL_CERT_DIR` replace the machine's CAs. The CAs are read once per process.
pub fn trusted_roots() -> RootCertStore {
    static ROOTS: OnceLock<RootCertStore> = OnceLock::new();
    ROOTS.get_or_init(load_trusted_roots).clone()
}

fn load_trusted_roots() -> RootCertStore {
    let mut roots = RootCertStore { roots: webpki_roots::TLS_SERVER_ROOTS.to_vec() };
    let mut native = RootCertStore::empty();
    native.add_parsable_certificates(rustls_native_certs::load_native_certs().certs);
    native.roots.retain(|root| !roots.roots.contains(root));
    roots.extend(native.roots);
    roots
}

/// Warns if certificates that the environment names cannot be read.
pub(super) fn warnings() -> Vec<String> {
    let names = ["SSL_CERT_FILE", "SSL_CERT_DIR"];
    let Some(name) = names.into_iter().find(|name| env::var_os(name).is_some()) else { return Vec::new() };
    let errors = rustls_native_certs::load_native_certs().errors;
    errors.iter().map(|error| format!("{name}: {error}")).collect()
}

/// Reads the PEM if it is given, and adds a problem if that fails. `path` names the setting in its `_file` form, such
/// as `content_store.ca_file`. The same setting without `_file` takes the PEM as text.
pub(super) fn check_pem<T>(
    path: &str,
    source: Option<&Pem>,
    read: fn(&Pem) -> Result<T, CertificateError>,
    problems: &mut SettingsProblems,
) {
    let Some(source) = source else { return };
    if let Err(error) = read(source) {
        add_problem(path, source, &error, problems);
    }
}

/// Checks a certificate and its private key. Each must be valid, neither may be given without the other, and the key
/// must match the certificate.
pub(super) fn check_identity(
    path: &str,
    certificate: Option<&Pem>,
    key: Option<&Pem>,
    problems: &mut SettingsProblems,
) {
    let (certificate_path, key_path) = (format!("{path}.certificate_file"), format!("{path}.key_file"));
    check_pem(&certificate_path, certificate, read_certificates, problems);
    check_pem(&key_path, key, read_private_key, problems);
    match (certificate, key) {
        (Some(certificate), None) => problems.add_missing(&key_path, certificate.setting(&certificate_path)),
        (None, Some(key)) => problems.add_missing(&certificate_path, key.setting(&key_path)),
        (Some(certificate), Some(key)) => {
            let are_valid =
                problems.is_valid(certificate.setting(&certificate_path)) && problems.is_valid(key.setting(&key_path));
            if are_valid && let Err(error) = read_identity(certificate, key) {
                add_problem(&key_path, key, &error, problems);
            }
        }
        (None, None) => {}
    }
}

/// Checks a secret that is sent in a header.
pub(super) fn check_secret(path: &str, secret: Option<&SecretString>, problems: &mut SettingsProblems) {
    let Some(secret) = secret else { return };
    if !secret.expose_secret().chars().all(|c| c.is_ascii_graphic()) {
        problems.add(path, None, "expected printable ASCII without spaces, as it goes into a header");
    }
}

fn add_problem(path: &str, source: &Pem, error: &CertificateError, problems: &mut SettingsProblems) {
    match source {
        Pem::File(file) => problems.add_for_file(path, file, &error.to_string()),
        Pem::Text(_) => problems.add(source.setting(path), None, &error.for_text()),
    }
}

const PREFIX: &str = "sha256:";

/// The SHA-256 of an API key. Keys are long and random, so the hash needs no salt.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct KeyHash([u8; 32]);

impl KeyHash {
    pub fn from_key(key: &[u8]) -> Self {
        Self(sha256::hash(key))
    }

    /// Whether both hashes are equal, compared in constant time.
    pub fn matches(&self, other: &Self) -> bool {
        self.0.ct_eq(&other.0).into()
    }

    pub(super) fn read(text: &str) -> Option<Self> {
        let digits = text.trim().strip_prefix(PREFIX)?;
        let mut hash = [0; 32];
        hex::decode_to_slice(digits, &mut hash).ok()?;
        Some(Self(hash))
    }
}

/// Writes the hash as the settings have it: `sha256:` and 64 hexadecimal digits.
impl fmt::Display for KeyHash {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(PREFIX)?;
        self.0.iter().try_for_each(|byte| write!(f, "{byte:02x}"))
    }
}

impl Value for Vec<KeyHash> {
    fn expected() -> String {
        "a list of hashes as `postrider key` prints them, each sha256: and 64 hexadecimal digits (the value is not shown, \
         it may hold a key)"
            .to_owned()
    }

    fn read(raw: &RawValue) -> Option<Self> {
        Vec::<String>::read(raw)?.iter().map(|text| KeyHash::read(text)).collect()
    }

    fn show(&self) -> String {
        format!("[{}]", self.iter().map(|hash| format!("\"{hash}\"")).collect::<Vec<_>>().join(", "))
    }

    /// Somebody may have written the key in place of its hash: never show it.
    fn show_wrong_type(_: &RawValue) -> Option<String> {
        None
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_hash_is_written_as_sha256sum_has_it() {
        // printf %s abc | sha256sum
        let text = "sha256:ba7816bf8f01cfea414140de5dae2223b00361a396177a9cb410ff61f20015ad";
        assert_eq!(KeyHash::from_key(b"abc").to_string(), text);
        assert_eq!(KeyHash::read(text), Some(KeyHash::from_key(b"abc")));
        assert_eq!(KeyHash::read(&text.to_uppercase().replace("SHA256", "sha256")), Some(KeyHash::from_key(b"abc")));
        assert!(
            KeyHash::from_key(b"abc").matches(&KeyHash::from_key(b"abc"))
                && !KeyHash::from_key(b"abc").matches(&KeyHash::from_key(b"abd"))
        );
    }

    #[test]
    fn an_invalid_hash_is_refused() {
        let digits = "ba7816bf8f01cfea414140de5dae2223b00361a396177a9cb410ff61f20015ad";
        for text in [digits, "sha256:", "sha256:ba78", &format!("sha256:{digits}0"), &format!("sha256:{digits}00")] {
            assert_eq!(KeyHash::read(text), None, "{text}");
        }
        assert_eq!(KeyHash::read(&format!("sha256:{}", digits.replace('b', "g"))), None);
        assert_eq!(KeyHash::read(&format!("sha256:{}é", &digits[2..])), None);
    }
}
