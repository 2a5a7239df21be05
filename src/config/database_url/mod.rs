//! Parses the URL of a database as libpq does (PostgreSQL documentation, "Connection URIs"). It may name several
//! servers: `postgres://user:password@a:5432,b:5432/postrider?target_session_attrs=read-write`.

mod parameters;
mod protection;
#[cfg(test)]
mod tests;

use std::{env, path::Path};

use secrecy::SecretString;
use url::{Host, ParseError, form_urlencoded};

use parameters::{Parameters, TARGET_SESSION_ATTRS, Variables, decode};
pub use protection::{ClientIdentity, DatabaseTls, PemSource, SslMode, Verification};

/// A parsed database URL.
#[derive(Debug)]
pub struct DatabaseUrl {
    /// One URL for each server, in order, written so that sqlx parses it correctly. These URLs have no TLS parameters.
    pub servers: Vec<SecretString>,
    /// Which of the servers to use.
    pub target: Target,
    /// How the connections are protected.
    pub tls: DatabaseTls,
    /// Probable mistakes in the URL, one line each.
    pub(super) warnings: Vec<String>,
}

/// Which server to use (libpq: `target_session_attrs`).
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Target {
    /// The first server that answers.
    Any,
    /// A server that accepts writes. This is the default if several servers are named.
    ReadWrite,
    /// A server that is not a standby, even if it is set to read-only.
    Primary,
}

impl DatabaseUrl {
    /// Parses a URL. Hosts and ports are in its authority or in the parameters `host` and `port`, separated by commas.
    /// libpq's environment variables (`PGHOST` and so on) and the files in `~/.postgresql` supply the defaults. The
    /// error quotes no part of the URL, which may hold the password.
    pub fn parse(url: &str) -> Result<Self, String> {
        Self::parse_with(url, &|name| env::var(name).ok(), env::home_dir().as_deref())
    }

    fn parse_with(url: &str, variables: Variables<'_>, home: Option<&Path>) -> Result<Self, String> {
        let (scheme, rest) = url.trim().split_once("://").ok_or("it has no scheme")?;
        if !matches!(scheme, "postgres" | "postgresql") {
            return Err("its scheme is not postgres".to_owned());
        }
        let (authority, path) = split_authority(rest);
        if let Some(character) = unescaped_password_character(authority, path) {
            let escaped = percent_encoding::utf8_percent_encode(character, percent_encoding::NON_ALPHANUMERIC);
            return Err(format!("the password has a \"{character}\" that is not escaped: write {escaped}"));
        }
        let (login, hosts) = authority.rsplit_once('@').unwrap_or(("", authority));
        let (user, password) = login.split_once(':').unwrap_or((login, ""));
        let (database, query) = path.split_once('?').unwrap_or((path, ""));
        let database = decode(database.trim_start_matches('/'))?;
        let common = [("user", decode(user)?), ("password", decode(password)?), ("dbname", database)];
        let parameters = Parameters::parse(query, variables)?;

        let lists = PER_SERVER_PARAMETERS.iter().filter_map(|name| Some(parameters.get(name)?.value.as_str()));
        let count = lists.chain([hosts]).map(|list| list.split(',').count()).max().unwrap_or(1);
        let mut servers = Vec::with_capacity(count);
        for index in 0..count {
            let address = Address::at_index(index, hosts, &parameters, variables)?;
            servers.push(address.url(&common, &parameters));
        }
        let target = parameters.get(TARGET_SESSION_ATTRS).map(|target| Target::parse(&target.value)).transpose()?;
        let target = target.unwrap_or(if count > 1 { Target::ReadWrite } else { Target::Any });

        let mut warnings = parameters.warnings();
        let tls = DatabaseTls::from_parameters(&parameters, home, &mut warnings)?;
        if login.contains('@') {
            let advice = "write it as %40, since other programs end the password there";
            warnings.push(format!("the user or the password has an \"@\"; {advice}"));
        }
        Ok(Self { servers, target, tls, warnings })
    }

    /// Parses a URL, and checks that the files that every connection needs can be read.
    pub(super) fn check(url: &str) -> Result<(), String> {
        Self::parse(url)?.tls.check_files()
    }
}

/// The parameters that list a value for each server.
const PER_SERVER_PARAMETERS: [&str; 3] = ["host", "hostaddr", "port"];

/// The address of one server: its values of [`PER_SERVER_PARAMETERS`]. An empty value stands for the default.
struct Address([String; 3]);

impl Address {
    /// The address of the server at `index` in the URL's lists.
    fn at_index(index: usize, hosts: &str, parameters: &Parameters, variables: Variables<'_>) -> Result<Self, String> {
        let (host, port) = split_port(list_item(hosts, index, "host")?)?;
        let ip = server_parameter(parameters, "hostaddr", index)?.unwrap_or_default();
        let port = server_parameter(parameters, "port", index)?.unwrap_or(port);
        let mut host = server_parameter(parameters, "host", index)?.map_or(host, str::to_owned);
        if host.is_empty() {
            host = variables("PGHOST").unwrap_or_default();
        }
        // sqlx uses a Unix socket if the host is empty or a path. So if `hostaddr` is given, pass it as the host.
        if host.is_empty() || host.starts_with('/') {
            match ip {
                "" => protection::refuse_for_socket(parameters)?,
                ip => host = ip.to_owned(),
            }
        }
        Ok(Self([host, ip.to_owned(), port.to_owned()]))
    }

    /// Builds a URL with every value in the query string, since sqlx accepts any value there.
    fn url(&self, common: &[(&str, String)], parameters: &Parameters) -> SecretString {
        let common = common.iter().map(|(name, value)| (*name, value));
        let resolved =
            common.chain(PER_SERVER_PARAMETERS.into_iter().zip(&self.0)).filter(|(_, value)| !value.is_empty());
        let passed_on = parameters.driver_parameters().map(|parameter| (parameter.name.as_str(), &parameter.value));
        let all = resolved.chain(passed_on.filter(|(name, _)| !PER_SERVER_PARAMETERS.contains(name)));
        format!("postgres:///?{}", form_urlencoded::Serializer::new(String::new()).extend_pairs(all).finish()).into()
    }
}

/// The value of a parameter for the server at `index`, if the parameter is set.
fn server_parameter<'a>(parameters: &'a Parameters, name: &str, index: usize) -> Result<Option<&'a str>, String> {
    let Some(list) = parameters.get(name) else { return Ok(None) };
    list_item(&list.value, index, name).map(Some)
}

/// Splits `host:port` or `[IPv6]:port`. Either part may be empty.
fn split_port(server: &str) -> Result<(String, &str), String> {
    let host_end = if server.starts_with('[') { server.find(']').map(|at| at + 1) } else { server.find(':') };
    let (host, port) = server.split_at(host_end.unwrap_or(server.len()));
    Host::parse_opaque(host).map_err(|error| error.to_string())?;
    let port = port.trim_prefix(':');
    if !port.is_empty() && port.parse::<u16>().is_err() {
        return Err(ParseError::InvalidPort.to_string());
    }
    Ok((decode(host.trim_matches(['[', ']']))?, port))
}

/// Splits the authority (user, password and hosts) from the rest of the URL.
fn split_authority(rest: &str) -> (&str, &str) {
    rest.split_at(rest.find(['/', '?', '#']).unwrap_or(rest.len()))
}

/// Finds an unescaped `/`, `?` or `#` in the password. Such a character ends the authority too early. For example,
/// `user:pa/ss@host/db` is split into the authority `user:pa` and the path `/ss@host/db`. So an `@` in the path is the
/// sign of this mistake.
fn unescaped_password_character<'a>(authority: &str, path: &'a str) -> Option<&'a str> {
    let (before, after) = path.split_once('@')?;
    // The `@` ends a password if the authority looks like `user:password` without a host, or if a `/database` still
    // follows the `@`.
    let is_password = (authority.contains(':') && !authority.contains('@')) || after.contains('/');
    // The `@` is no mistake in the value of a parameter. But a password may have a `=` too, and then its beginning
    // stands where the port should be.
    let has_hosts = authority.contains('@') || authority.split(',').all(|server| split_port(server).is_ok());
    let is_parameter = before.split_once('?').is_some_and(|(_, query)| query.contains('='));
    let is_in_value = is_parameter && has_hosts;
    (is_password && !is_in_value).then(|| &path[..1])
}

impl Target {
    fn parse(word: &str) -> Result<Self, String> {
        match word {
            // `prefer-standby` works like `any`: Postrider needs to write, so it could not stay connected to a standby
            // anyway.
            "any" | "prefer-standby" => Ok(Self::Any),
            "read-write" => Ok(Self::ReadWrite),
            "primary" => Ok(Self::Primary),
            "read-only" | "standby" => {
                Err(format!("{TARGET_SESSION_ATTRS}={word} asks for a server that takes no writes"))
            }
            _ => Err(format!("{TARGET_SESSION_ATTRS} is read-write, primary or any")),
        }
    }
}

/// Returns the value for the server at `index` from a comma-separated list. A single value applies to all servers.
fn list_item<'a>(list: &'a str, index: usize, name: &str) -> Result<&'a str, String> {
    let found = if list.contains(',') { list.split(',').nth(index) } else { Some(list) };
    found.ok_or_else(|| format!("it has fewer values for {name} than servers"))
}
