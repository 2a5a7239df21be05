//! Opens connections to one server, with or without TLS as libpq would.

use std::{
    str::FromStr as _,
    sync::atomic::{AtomicUsize, Ordering},
};

use parking_lot::Mutex;
use postrider_config::{ClientIdentity, DatabaseTls, SslMode};
use secrecy::{ExposeSecret as _, SecretString};
use sqlx::{
    ConnectOptions as _, PgConnection,
    postgres::{PgConnectOptions, PgDatabaseError, PgSslMode},
};
use url::Url;

use super::{
    tls,
    tunnel::{Destination, TlsTunnel},
};
use crate::error::{CANNOT_CONNECT, ConnectError, has_code};

/// The SQLSTATE codes with which Postgres (by `pg_hba.conf`) and PgBouncer refuse a connection because it uses TLS, or
/// because it does not. Refusals for other reasons can have these codes too.
const REFUSED_FOR_TLS: [&str; 2] = ["28000", "08P01"];

/// One server, and how to log in to it.
pub(super) struct ServerEndpoint {
    /// Its host and port, or its socket.
    pub(super) name: String,
    /// The options from the URL, apart from TLS.
    options: Mutex<PgConnectOptions>,
    /// The URL's `hostaddr` parameter: an IP address to connect to instead of resolving the host name.
    address: Option<String>,
    tls: DatabaseTls,
    /// The sqlx TLS modes to try, in order. None of them verifies the certificate: [`TlsTunnel`] does that.
    modes: &'static [PgSslMode],
    /// The index of the mode that worked last.
    last_mode: AtomicUsize,
    tunnel: Option<TlsTunnel>,
}

impl ServerEndpoint {
    /// Creates the endpoint for one of [`DatabaseUrl::servers`](postrider_config::DatabaseUrl::servers). Does not
    /// connect.
    pub(super) fn new(url: &SecretString, tls: &DatabaseTls) -> Result<Self, String> {
        let (options, address) = parse(url).ok_or("a parameter is invalid")?;
        let mode = if is_socket(&options) { &SslMode::Disable } else { &tls.mode };
        let modes: &[PgSslMode] = match mode {
            SslMode::Disable | SslMode::Verify(_) => &[PgSslMode::Disable],
            SslMode::Allow => &[PgSslMode::Disable, PgSslMode::Prefer],
            SslMode::Prefer => &[PgSslMode::Prefer, PgSslMode::Disable],
            SslMode::Require => &[PgSslMode::Require],
        };
        let tunnel = match mode {
            SslMode::Verify(verification) => Some(TlsTunnel::open(Destination {
                host: options.get_host().to_owned(),
                address: address.clone(),
                port: options.get_port(),
                verification: verification.clone(),
                identity: tls.identity.clone(),
            })),
            _ => None,
        };
        let tunnel = tunnel.transpose().map_err(|error| format!("no Unix socket for verified TLS: {error}"))?;
        Ok(Self {
            name: name_of(&options),
            options: Mutex::new(options),
            address,
            tls: tls.clone(),
            modes,
            last_mode: AtomicUsize::new(0),
            tunnel,
        })
    }

    /// Connects and logs in. Tries the next TLS mode if the server may have refused the connection because of the mode.
    pub(super) async fn connect(&self) -> Result<PgConnection, ConnectError> {
        let mut index = 0;
        let mut earlier_error: Option<ConnectError> = None;
        loop {
            let error = match self.options_with(self.modes[index]).connect().await {
                Ok(connection) => {
                    self.last_mode.store(index, Ordering::Relaxed);
                    return Ok(connection);
                }
                Err(error) => error,
            };
            let combined = match earlier_error {
                Some(earlier) => earlier.and(self.explain(&error)),
                None => self.explain(&error),
            };
            index += 1;
            if index == self.modes.len() || !has_code(&error, &REFUSED_FOR_TLS) {
                return Err(combined);
            }
            earlier_error = Some(combined);
        }
    }

    /// The options with which the last connection was opened.
    pub(super) fn options(&self) -> PgConnectOptions {
        self.options_with(self.modes[self.last_mode.load(Ordering::Relaxed)])
    }

    /// Returns the options of another URL, if it has the same server, database and TLS settings as this endpoint.
    pub(super) fn options_if_same_database(&self, url: &SecretString, tls: &DatabaseTls) -> Option<PgConnectOptions> {
        let (options, address) = parse(url)?;
        let is_same_server = name_of(&options) == self.name && address == self.address && *tls == self.tls;
        let is_same_database = is_same_server && database_name(&options) == database_name(&self.options.lock());
        is_same_database.then_some(options)
    }

    /// Switches to the options that [`ServerEndpoint::options_if_same_database`] returned.
    pub(super) fn replace(&self, options: PgConnectOptions) {
        *self.options.lock() = options;
    }

    fn options_with(&self, mode: PgSslMode) -> PgConnectOptions {
        // Setting the mode also clears the TLS state that clones share, so that renewed files are read.
        let options = self.options.lock().clone().ssl_mode(mode);
        match (&self.tunnel, &self.tls.identity) {
            (Some(tunnel), _) => options.socket(tunnel.folder()),
            (None, Some(identity)) => with_identity(options, identity),
            (None, None) => options,
        }
    }

    fn explain(&self, error: &sqlx::Error) -> ConnectError {
        let options = self.options.lock().clone();
        if is_socket(&options) && is_refused_identity(error) {
            let user = options.get_username();
            let note = format!("the login depends on the system user: put `runuser -u {user} --` before the command");
            return ConnectError::new(&self.name, error).with_note(&note);
        }
        let cause = match error {
            sqlx::Error::Io(error) => tls::cause_of(error),
            sqlx::Error::Tls(error) => error.downcast_ref(),
            _ => None,
        };
        let Some(cause) = cause else { return ConnectError::new(&self.name, error) };
        let explained = ConnectError::with_code(CANNOT_CONNECT, format!("{}: {}", self.name, tls::explain(cause)));
        match self.tls.mode {
            SslMode::Prefer => explained.with_note("sslmode=disable connects without TLS"),
            _ => explained,
        }
    }
}

fn is_socket(options: &PgConnectOptions) -> bool {
    options.get_socket().is_some() || options.get_host().starts_with('/')
}

/// Whether a method without a password, such as `peer`, has refused the login. An unknown role has the same SQLSTATE,
/// and the message is in the server's language, so only the routine tells them apart.
fn is_refused_identity(error: &sqlx::Error) -> bool {
    let answer = error.as_database_error().and_then(|error| error.try_downcast_ref::<PgDatabaseError>());
    answer.is_some_and(|answer| answer.code() == "28000" && answer.routine() == Some("auth_failed"))
}

/// Parses a URL into its options and its `hostaddr`. The error is discarded because it may quote a parameter, which
/// could be a secret.
fn parse(url: &SecretString) -> Option<(PgConnectOptions, Option<String>)> {
    let options = PgConnectOptions::from_str(url.expose_secret()).ok()?;
    let url = Url::parse(url.expose_secret()).ok()?;
    let address = url.query_pairs().find(|(name, _)| name == "hostaddr").map(|(_, address)| address.into_owned());
    // Do not send the startup parameter `extra_float_digits`: a pooler may refuse it, and our statements do not need
    // it.
    Some((options.application_name("postrider").extra_float_digits(None), address))
}

/// The name of the database, which defaults to that of the user.
fn database_name(options: &PgConnectOptions) -> &str {
    options.get_database().unwrap_or(options.get_username())
}

fn name_of(options: &PgConnectOptions) -> String {
    match (options.get_socket(), options.get_host()) {
        (Some(folder), _) => folder.display().to_string(),
        (None, host) if host.contains(':') => format!("[{host}]:{}", options.get_port()),
        (None, host) => format!("{host}:{}", options.get_port()),
    }
}

fn with_identity(options: PgConnectOptions, identity: &ClientIdentity) -> PgConnectOptions {
    let ClientIdentity { certificate, key } = identity;
    let options = match certificate.file() {
        Some(file) => options.ssl_client_cert(file),
        None => options.ssl_client_cert_from_pem(certificate.value()),
    };
    match key.file() {
        Some(file) => options.ssl_client_key(file),
        None => options.ssl_client_key_from_pem(key.value()),
    }
}
