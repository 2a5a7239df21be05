//! Decides which TLS protection a database URL asks for. A URL gets at least the protection that libpq would give it
//! (PostgreSQL documentation, "SSL Support"), or it is refused.

use std::{env, fmt, path::Path};

use rustls::sign::CertifiedKey;
use rustls_pki_types::{CertificateDer, CertificateRevocationListDer, PrivateKeyDer, pem::PemObject};

use super::parameters::{Parameter, Parameters};
use crate::{
    read_pem,
    reader::{is_pem, pem::restore_lines},
};

/// How the connections to a database are protected. A Unix socket never has TLS.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct DatabaseTls {
    /// Whether TLS is used, and how the server is verified.
    pub mode: SslMode,
    /// The client certificate.
    pub identity: Option<ClientIdentity>,
}

/// Whether TLS is used (libpq: `sslmode`).
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum SslMode {
    /// TLS is never used.
    Disable,
    /// TLS is used only if the server refuses a login without it.
    Allow,
    /// TLS is used unless the server does not offer it, or refuses a login with it.
    Prefer,
    /// TLS is always used, and the server's certificate is not verified.
    Require,
    /// TLS is always used, and the server's certificate is verified.
    Verify(Verification),
}

/// The rules for verifying a server and its certificate.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Verification {
    /// The only CAs that are trusted; `None` for [those of the system](crate::trusted_roots).
    pub roots: Option<PemSource>,
    /// The certificate revocation lists (CRLs).
    pub revoked: Option<PemSource>,
    /// Whether the certificate must name the host.
    pub checks_name: bool,
    /// Whether TLS 1.2 is refused.
    pub needs_tls13: bool,
    /// The parameter that requested verification, for error messages: `sslmode=verify-full`.
    pub asked_by: String,
}

/// A client certificate and its private key.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ClientIdentity {
    /// The certificate, followed by the certificates of intermediate CAs.
    pub certificate: PemSource,
    /// The certificate's private key.
    pub key: PemSource,
}

/// A parameter whose value is the path of a file in PEM, or the PEM itself.
#[derive(Clone, PartialEq, Eq)]
pub struct PemSource {
    /// The name of the parameter, variable or default file that gave the value, for error messages.
    name: String,
    value: String,
}

impl DatabaseTls {
    /// Reads the parameters and the default files in `home`. Adds a warning for each parameter or file whose effect may
    /// surprise the user.
    pub(super) fn from_parameters(
        parameters: &Parameters,
        home: Option<&Path>,
        warnings: &mut Vec<String>,
    ) -> Result<Self, String> {
        let sources = Sources { parameters, home };
        let mode = sources.mode(warnings)?;
        refuse_unsupported(parameters, &mode)?;
        let identity = sources.identity(&mode, warnings)?;
        Ok(Self { mode, identity })
    }

    /// Checks that the files that every connection needs can be read.
    pub(crate) fn check_files(&self) -> Result<(), String> {
        if let SslMode::Verify(verification) = &self.mode {
            verification.roots.as_ref().map(PemSource::certificates).transpose()?;
            verification.revoked.as_ref().map(PemSource::revocation_lists).transpose()?;
        }
        if let Some(identity) = &self.identity
            && self.mode.needs_tls()
        {
            identity.read()?;
        }
        Ok(())
    }
}

impl SslMode {
    fn needs_tls(&self) -> bool {
        matches!(self, Self::Require | Self::Verify(_))
    }
}

impl ClientIdentity {
    /// Reads the certificate and the key, and checks that they belong together.
    pub fn read(&self) -> Result<CertifiedKey, String> {
        let chain = self.certificate.certificates()?;
        let key = self.key.read::<PrivateKeyDer<'static>>("a private key without a passphrase")?.swap_remove(0);
        CertifiedKey::from_der(chain, key, &crate::crypto_provider()).map_err(|_| {
            let Self { certificate, key } = self;
            format!("{}: expected a certificate of X.509 version 3 for the key in {}", certificate.name, key.name)
        })
    }
}

impl PemSource {
    /// The file; `None` if the value is the PEM itself.
    pub fn file(&self) -> Option<&Path> {
        (!self.value.trim_start().starts_with("-----BEGIN")).then(|| Path::new(&self.value))
    }

    /// The path, or the PEM itself.
    pub fn value(&self) -> &str {
        &self.value
    }

    /// Reads its certificates, at least one.
    pub fn certificates(&self) -> Result<Vec<CertificateDer<'static>>, String> {
        self.read("certificates")
    }

    /// Reads its certificate revocation lists, at least one.
    pub fn revocation_lists(&self) -> Result<Vec<CertificateRevocationListDer<'static>>, String> {
        self.read("a certificate revocation list")
    }

    fn read<T: PemObject>(&self, description: &str) -> Result<Vec<T>, String> {
        let pem = self.file().map_or_else(|| Ok(self.value.clone().into_bytes()), read_pem);
        let pem =
            pem.map_err(|error| format!("{}: the file cannot be read: {error}{}", self.name, self.directory_hint()))?;
        let items = T::pem_slice_iter(&pem).collect::<Result<Vec<T>, _>>().ok().filter(|items| !items.is_empty());
        items.ok_or_else(|| format!("{}: expected a file with {description} in PEM", self.name))
    }

    /// Names the directory that a relative path starts from, for an error message. The path itself is left out, since
    /// the value may really be a malformed private key that was given inline.
    fn directory_hint(&self) -> String {
        let folder = env::current_dir().ok().filter(|_| self.file().is_some_and(Path::is_relative));
        folder.map(|folder| format!("; the path is relative to {}", folder.display())).unwrap_or_default()
    }

    fn is_missing(&self) -> bool {
        self.file().is_some_and(|file| matches!(file.try_exists(), Ok(false)))
    }
}

/// Prints only the name, because the value may be a private key.
impl fmt::Debug for PemSource {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.name)
    }
}

/// Finds TLS files as libpq does: in the parameters, then in `~/.postgresql`.
struct Sources<'a> {
    parameters: &'a Parameters,
    home: Option<&'a Path>,
}

impl Sources<'_> {
    fn mode(&self, warnings: &mut Vec<String>) -> Result<SslMode, String> {
        let is_system = self.parameters.get("sslrootcert").is_some_and(|root| root.value == "system");
        let sslmode = self.parameters.lowercase_value("sslmode");
        let sslmode = sslmode.as_deref().unwrap_or(if is_system { "verify-full" } else { "prefer" });
        if is_system && sslmode != "verify-full" {
            return Err(format!("sslrootcert=system needs sslmode=verify-full, not {sslmode}"));
        }
        let roots = self.pem("sslrootcert", "root.crt").filter(|_| !is_system);
        if let Some(binding) = self.parameters.with_value("channel_binding", "require") {
            let asked_by = format!("{}=require", binding.given_as);
            if sslmode == "disable" {
                return Err(format!("{asked_by} needs TLS: use sslmode=verify-full in its place"));
            }
            warnings.push(format!("{asked_by} is not supported: sslmode=verify-full applies in its place"));
            return Ok(self.verify(roots, true, format!("sslmode=verify-full in place of {asked_by}")));
        }
        Ok(match (sslmode, roots) {
            ("disable", _) => SslMode::Disable,
            ("verify-full", roots) => self.verify(roots, true, "sslmode=verify-full".to_owned()),
            // Without `sslrootcert`, the public CAs are trusted. Anybody can get a certificate from one of them, so the
            // host name must be checked too.
            ("verify-ca", None) => self.verify(None, true, "sslmode=verify-ca without sslrootcert".to_owned()),
            ("verify-ca", roots) => self.verify(roots, false, "sslmode=verify-ca".to_owned()),
            ("require", Some(roots)) if !roots.is_missing() => {
                let asked_by = format!("sslmode=require with {}", roots.name);
                self.verify(Some(roots), false, asked_by)
            }
            ("require", roots) => {
                if let Some(PemSource { name, .. }) = roots {
                    warnings.push(format!("{name}: the file does not exist, so the server is not verified"));
                }
                SslMode::Require
            }
            (sslmode, _) => {
                if let Some(Parameter { given_as, .. }) = self.parameters.get("sslrootcert") {
                    warnings.push(format!("{given_as} has no effect with sslmode={sslmode}: use sslmode=verify-full"));
                }
                if sslmode == "allow" { SslMode::Allow } else { SslMode::Prefer }
            }
        })
    }

    fn verify(&self, roots: Option<PemSource>, checks_name: bool, asked_by: String) -> SslMode {
        let needs_tls13 = self.parameters.with_value("ssl_min_protocol_version", "TLSv1.3").is_some();
        let revoked = self.pem("sslcrl", "root.crl");
        SslMode::Verify(Verification { roots, revoked, checks_name, needs_tls13, asked_by })
    }

    fn identity(&self, mode: &SslMode, warnings: &mut Vec<String>) -> Result<Option<ClientIdentity>, String> {
        let sslcert = self.parameters.get("sslcert");
        if let Some(off) = self.parameters.with_value("sslcertmode", "disable") {
            return match sslcert {
                Some(sslcert) => Err(format!("{}=disable excludes {}: remove one", off.given_as, sslcert.given_as)),
                None => Ok(None),
            };
        }
        let Some(certificate) = self.pem("sslcert", "postgresql.crt").filter(|_| *mode != SslMode::Disable) else {
            return Ok(None);
        };
        let is_optional = sslcert.is_none() || (certificate.is_missing() && !mode.needs_tls());
        // Without a key file, look for the key in the certificate's file.
        let key = self.pem("sslkey", "postgresql.key").unwrap_or_else(|| certificate.clone());
        let identity = ClientIdentity { certificate, key };
        if is_optional && let Err(reason) = identity.read() {
            warnings.push(format!("{reason}; no client certificate is sent"));
            return Ok(None);
        }
        Ok(Some(identity))
    }

    /// Returns the value of `parameter`. If it is not set, returns the file `default` in `~/.postgresql`, if that
    /// exists.
    fn pem(&self, parameter: &str, default: &str) -> Option<PemSource> {
        if let Some(Parameter { given_as, value, .. }) = self.parameters.get(parameter) {
            let value = if is_pem(value) { restore_lines(value) } else { value.clone() };
            return Some(PemSource { name: given_as.clone(), value });
        }
        let file = self.home?.join(".postgresql").join(default);
        let value = file.to_str().filter(|_| file.exists())?.to_owned();
        Some(PemSource { name: format!("~/.postgresql/{default}"), value })
    }
}

/// Refuses security parameters that libpq supports and Postrider does not.
fn refuse_unsupported(parameters: &Parameters, mode: &SslMode) -> Result<(), String> {
    let (verifies, may_use_tls) = (matches!(mode, SslMode::Verify(_)), *mode != SslMode::Disable);
    let refusals = [
        (
            parameters.get("require_auth"),
            " is not supported: remove it, and use sslmode=verify-full to verify the server",
        ),
        (
            parameters.with_value("gssencmode", "require"),
            "=require is not supported: use sslmode=verify-full in its place",
        ),
        (
            parameters.with_value("sslcertmode", "require"),
            "=require is not supported: remove it, and set clientcert in the server's pg_hba.conf",
        ),
        (
            parameters.get("sslcrldir").filter(|_| verifies),
            " is not supported: put the lists into one file, for sslcrl",
        ),
        (
            parameters.with_value("ssl_min_protocol_version", "TLSv1.3").filter(|_| may_use_tls && !verifies),
            "=TLSv1.3 is supported only with sslmode=verify-ca or verify-full",
        ),
        (
            parameters.with_value("sslnegotiation", "direct").filter(|_| !mode.needs_tls()),
            "=direct needs sslmode=require",
        ),
        (
            parameters.get("service").filter(|_| may_use_tls),
            " is not supported, and a service may ask for TLS: remove it, and put its parameters into the URL",
        ),
    ];
    refuse_first(refusals)
}

/// Refuses security parameters that cannot be honoured on a Unix socket.
pub(super) fn refuse_for_socket(parameters: &Parameters) -> Result<(), String> {
    refuse_first([
        (
            parameters.get("requirepeer"),
            " is not supported: remove it, and let only the server write to its socket's folder",
        ),
        (
            parameters.with_value("channel_binding", "require"),
            "=require needs TLS, which a Unix socket has not: name a host",
        ),
    ])
}

/// Fails for the first parameter that is set. The error is the parameter's name, followed by the text that it is paired
/// with.
fn refuse_first<const N: usize>(refusals: [(Option<&Parameter>, &str); N]) -> Result<(), String> {
    for (parameter, reason) in refusals {
        if let Some(parameter) = parameter {
            return Err(format!("{}{reason}", parameter.given_as));
        }
    }
    Ok(())
}
