//! Settings of the provider kind `smtp`, with DKIM keys.

use std::{collections::BTreeMap, net::IpAddr, time::Duration};

use postrider_primitives::jq::Program;
use secrecy::SecretString;

use super::{OAuth, Proxy, mapping, oauth};
use crate::{
    Pem,
    addresses::{is_loopback, parse_ip},
    credentials::{check_identity, check_pem, read_ca_certificates, read_private_key},
    reader::{DAY, HOUR, MINUTE, SECOND, SettingsProblems, is_domain, millis, section, setting_enum},
};

section! {
    /// An SMTP server that relays email.
    #[derive(Clone, Debug)]
    pub struct SmtpProvider {
        /// The server's host name, which its certificate must contain. Required.
        host: String => required,
        /// The user name, if the server requires authentication.
        username: Option<String> => optional,
        /// The password. Secret.
        password: Option<SecretString> => secret,
        /// The server's port; by default 465 for implicit TLS, else 587.
        port: Option<u16> => optional_within(1..=u16::MAX),
        /// How the connection is secured; by default with implicit TLS on port 465, else with STARTTLS.
        tls: SmtpTls = SmtpTls::Starttls => with_default(SmtpTls::default_for(port)),
        /// The authentication mechanism.
        auth: Option<SmtpAuth> => optional,
        /// Our name in EHLO; by default the machine's host name, or its IP address if that name has no dot.
        hello_name: Option<String> => optional,
        /// The longest wait for the connection and for TLS.
        connect_timeout: Duration = 10 * SECOND => within(millis(10)..=HOUR),
        /// The longest wait for the reply to a command. Without it, the wait is shorter while another provider could
        /// take the email.
        command_timeout: Option<Duration> => optional_within(millis(10)..=HOUR),
        /// The longest wait for the reply to the dot that ends `DATA`. Without it, the wait may be shorter too.
        data_timeout: Option<Duration> => optional_within(millis(10)..=HOUR),
        /// How long an idle connection is kept. Without it, one is kept for 4 minutes and the others for 5 seconds.
        idle: Option<Duration> => optional_within(millis(0)..=HOUR),
        /// The longest time a connection is used.
        connection_age: Duration = 10 * MINUTE => within(millis(10)..=DAY),
        /// The maximum number of messages on one connection. Without it, Exim gets 10 and other servers 100.
        messages_per_connection: Option<u32> => optional_within(1..=1_000_000),
        /// Header lines for the relay, such as `X-SES-CONFIGURATION-SET: events`. Each email gets them.
        headers: Vec<String> = Vec::new() => any,
        /// CA certificates (PEM) to trust in addition to the public CAs and the system's trust store.
        ca_file: Option<Pem> => optional_pem,
        /// The client certificate chain (PEM), for servers that use mutual TLS.
        certificate_file: Option<Pem> => optional_pem,
        /// The private key of that certificate (PEM).
        key_file: Option<Pem> => optional_pem,
        /// A jq program whose function `events` reads the relay's webhook. It is not printed, since it may hold a key.
        mapping: Option<SecretString> => secret,
        /// The forward proxy, if any.
        proxy: Proxy => section,
        /// How access tokens are obtained, if the server wants them instead of a password.
        oauth: Box<OAuth> => section,
        /// The DKIM keys, each under a name that the user chooses.
        dkim: BTreeMap<String, Dkim> => sections(Dkim::default),
    }
}

setting_enum! {
    /// How an SMTP connection is secured.
    #[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd)]
    pub enum SmtpTls {
        /// STARTTLS (RFC 3207), required: without it nothing is sent.
        Starttls = "starttls",
        /// TLS from the first byte (RFC 8314).
        Implicit = "implicit",
        /// The connection is not encrypted. Credentials are then sent only to a loopback address.
        None = "none",
    }
}

impl SmtpTls {
    /// Port 465 is reserved for implicit TLS (RFC 8314, section 7.3).
    fn default_for(port: Option<u16>) -> Self {
        if port == Some(465) { Self::Implicit } else { Self::Starttls }
    }
}

setting_enum! {
    /// An SMTP authentication mechanism.
    #[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd)]
    pub enum SmtpAuth {
        /// PLAIN, with a user name and a password (RFC 4616).
        Plain = "plain",
        /// LOGIN, an older mechanism that some servers require.
        Login = "login",
        /// An access token, for Exchange Online and Gmail.
        Xoauth2 = "xoauth2",
        /// An access token (RFC 7628).
        Oauthbearer = "oauthbearer",
    }
}

impl SmtpAuth {
    /// Whether the mechanism uses an access token instead of a password.
    pub(crate) fn uses_token(self) -> bool {
        matches!(self, Self::Xoauth2 | Self::Oauthbearer)
    }
}

impl SmtpProvider {
    /// A server at this host, with default settings.
    pub fn new(host: impl Into<String>) -> Self {
        Self { host: host.into(), ..Self::default() }
    }

    /// `command_timeout`, or else the 5 minutes of RFC 5321, section 4.5.3.2.
    pub fn max_command_wait(&self) -> Duration {
        self.command_timeout.unwrap_or(5 * MINUTE)
    }

    /// `data_timeout`, or else the 10 minutes of RFC 5321, section 4.5.3.2.
    pub fn max_data_wait(&self) -> Duration {
        self.data_timeout.unwrap_or(10 * MINUTE)
    }
}

const SIGNED_HEADERS: [&str; 12] = [
    "From",
    "To",
    "Cc",
    "Reply-To",
    "Subject",
    "Date",
    "Message-ID",
    "MIME-Version",
    "In-Reply-To",
    "References",
    "List-Unsubscribe",
    "List-Unsubscribe-Post",
];

section! {
    /// A DKIM key (RFC 6376).
    #[derive(Clone, Debug)]
    pub struct Dkim {
        /// The signing domain (`d=`). Messages from it and its subdomains are signed. Required.
        domain: String => required,
        /// The selector (`s=`): the public key is in the DNS at `<selector>._domainkey.<domain>`. Required.
        selector: String => required,
        /// The private key (PEM): RSA of at least 2048 bits, or Ed25519. Required.
        key_file: Pem => required_pem,
        /// The header fields to sign, if a message has them.
        headers: Vec<String> = SIGNED_HEADERS.map(str::to_owned).to_vec() => any,
    }
}

impl Dkim {
    /// DKIM settings for this domain and selector, with defaults for the rest. `key_file` must still be set.
    pub fn new(domain: impl Into<String>, selector: impl Into<String>) -> Self {
        Self { domain: domain.into(), selector: selector.into(), ..Self::default() }
    }
}

pub(super) fn check(path: &str, smtp: &SmtpProvider, problems: &mut SettingsProblems) {
    let path_of = |key: &str| format!("{path}.{key}");
    let error_text = "expected a host name or an IP address, without a port";
    problems.require(
        parse_ip(&smtp.host).is_some() || is_domain(&smtp.host),
        &[&path_of("host")],
        &smtp.host,
        error_text,
    );
    if let Some(name) = &smtp.hello_name {
        let error_text = "expected a host name or an address in square brackets";
        problems.require(is_hello_name(name), &[&path_of("hello_name")], name, error_text);
    }
    let error_text = "expected lines like \"X-Name: value\", of at most 998 printable ASCII characters";
    let are_valid = smtp.headers.iter().all(|line| is_relay_header(line));
    problems.require(are_valid, &[&path_of("headers")], &smtp.headers, error_text);
    check_credentials(path, smtp, problems);
    check_pem(&path_of("ca_file"), smtp.ca_file.as_ref(), read_ca_certificates, problems);
    check_identity(path, smtp.certificate_file.as_ref(), smtp.key_file.as_ref(), problems);
    let has_identity = smtp.certificate_file.is_some() && smtp.key_file.is_some();
    let error_text = "expected \"starttls\" or \"implicit\": a client certificate requires TLS";
    let can_present_identity = !has_identity || smtp.tls != SmtpTls::None;
    problems.require(can_present_identity, &[&path_of("tls"), &path_of("certificate_file")], &smtp.tls, error_text);
    for (name, dkim) in &smtp.dkim {
        check_dkim(&format!("{path}.dkim.{name}"), dkim, problems);
    }
    mapping::check(path, smtp.mapping.as_ref(), check_functions, problems);
    if smtp.mapping.is_some() {
        problems.require_secret(&path_of("events.secret"), "the password of the webhook that the mapping reads");
    }
}

fn check_functions(program: &Program<'_>) -> Result<(), String> {
    let error_text = "expected the function `events`, the only one that the kind smtp uses";
    program.line_of("events").map(drop).ok_or_else(|| error_text.to_owned())
}

fn check_credentials(path: &str, smtp: &SmtpProvider, problems: &mut SettingsProblems) {
    let path_of = |key: &str| format!("{path}.{key}");
    let has_password = problems.is_secret_given(&path_of("password"));
    let has_token = check_oauth(path, smtp, problems);
    if let Some(username) = &smtp.username {
        problems.require(!username.is_empty(), &[&path_of("username")], username, "expected a text that is not empty");
    }
    if has_token && has_password {
        let error_text = format!("given together with {}, expected only one of the two", path_of("oauth"));
        problems.add(&path_of("password"), None, &error_text);
    }
    if smtp.username.is_some() && !has_password && !has_token {
        problems.add(&path_of("password"), None, &format!("missing, since {} is given", path_of("username")));
    }
    if smtp.username.is_none() && has_password && problems.is_valid(&path_of("username")) {
        problems.add(&path_of("username"), None, "missing, since a password is given");
    }
    if let (Some(auth), None) = (smtp.auth, &smtp.username) {
        let has_secret = has_password || has_token;
        problems.require(has_secret, &[&path_of("auth"), &path_of("username")], &auth, "expected a username as well");
    }
    let is_clear_text =
        smtp.tls == SmtpTls::None && (smtp.username.is_some() || has_password) && !is_loopback(&smtp.host);
    let error_text = "expected \"starttls\" or \"implicit\": credentials are not sent to another machine in clear text";
    problems.require(!is_clear_text, &[&path_of("tls"), &path_of("host")], &smtp.tls, error_text);
}

/// Checks the OAuth settings, and returns whether OAuth is used. OAuth requires the token URL, the client ID, the
/// client secret, and a mechanism that takes a token.
fn check_oauth(path: &str, smtp: &SmtpProvider, problems: &mut SettingsProblems) -> bool {
    let auth_path = format!("{path}.auth");
    if !oauth::is_given(path, problems) {
        if let Some(auth) = smtp.auth.filter(|auth| auth.uses_token()) {
            let error_text = format!("expected {path}.oauth as well, which configures access tokens");
            problems.require(false, &[&auth_path], &auth, &error_text);
        }
        return false;
    }
    oauth::check(path, &smtp.oauth, problems);
    if smtp.username.is_none() && problems.is_valid(&format!("{path}.username")) {
        let error_text =
            format!("missing, since {path}.oauth is given: expected the mailbox that the token is used for");
        problems.add(&format!("{path}.username"), None, &error_text);
    }
    if let Some(auth) = smtp.auth {
        let error_text = format!("expected \"xoauth2\" or \"oauthbearer\", since {path}.oauth is given");
        problems.require(auth.uses_token(), &[&auth_path], &auth, &error_text);
    }
    true
}

fn check_dkim(path: &str, dkim: &Dkim, problems: &mut SettingsProblems) {
    let path_of = |key: &str| format!("{path}.{key}");
    problems.require(is_domain(&dkim.domain), &[&path_of("domain")], &dkim.domain, "expected a domain");
    let error_text = "expected the part of the key's name in the DNS that precedes ._domainkey";
    problems.require(is_domain(&dkim.selector), &[&path_of("selector")], &dkim.selector, error_text);
    let key_file = Some(&dkim.key_file).filter(|key| **key != Pem::default());
    check_pem(&path_of("key_file"), key_file, read_private_key, problems);
    let has_from = dkim.headers.iter().any(|name| name.eq_ignore_ascii_case("From"));
    let are_valid = has_from && dkim.headers.iter().all(|name| is_header_name(name));
    problems.require(
        are_valid,
        &[&path_of("headers")],
        &dkim.headers,
        "expected names of header fields, From among them",
    );
}

fn is_header_name(name: &str) -> bool {
    !name.is_empty() && name.bytes().all(|byte| byte.is_ascii_graphic() && !matches!(byte, b':' | b';'))
}

/// Vendors' headers begin with `X-`. Any other name could contradict a header of the email.
fn is_relay_header(line: &str) -> bool {
    let Some((name, value)) = line.split_once(':') else { return false };
    let is_one_line = line.len() <= 998 && line.bytes().all(|byte| (b' '..=b'~').contains(&byte));
    is_one_line && is_header_name(name) && name.to_ascii_uppercase().starts_with("X-") && !value.trim().is_empty()
}

fn is_hello_name(name: &str) -> bool {
    let literal = name.strip_circumfix('[', ']');
    is_domain(name) || literal.is_some_and(|ip| ip.trim_prefix("IPv6:").parse::<IpAddr>().is_ok())
}
