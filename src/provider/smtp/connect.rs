//! Opens an SMTP session as the settings describe it, including TLS and authentication.

use std::{net::IpAddr, pin::pin, sync::Arc};

use lettre::transport::smtp::extension::ClientId;
use postrider_config::{self as config, SmtpAuth, SmtpTls};
use postrider_email::delivery::ProviderName;
use postrider_net::{
    credentials::{CredentialCache, CredentialError, oauth::TokenServer},
    outbound::{ClientOptions, SettingsError, tls},
};
use rustls_pki_types::ServerName;
use secrecy::SecretString;
use tokio::time::{timeout, timeout_at};
use tokio_rustls::TlsConnector;

use super::{
    dial::{Dialer, without_brackets},
    failure::{Cause, ConnectionLoss, LocalRefusal, SmtpFailure, Stage},
    login::{ClientLogin, LoginSecret},
    ramp_up::RampUp,
    session::ClientSession,
    stream::ClientStream,
    timeouts::{SILENCE, StageTimeouts},
};
use crate::{LoginGate, login_gate::LoginAttempt};

pub(super) struct SmtpServer {
    pub(super) host: String,
    pub(super) port: u16,
    pub(super) dialer: Dialer,
    security: Security,
    /// Without a name, EHLO has the address of our end of the connection (RFC 5321, section 4.1.4).
    hello_name: Option<ClientId>,
    account: Option<Account>,
    /// Stops further logins after the server has refused one, because many servers ban repeated failures.
    pub(super) login_gate: LoginGate,
    pub(super) ramp_up: RampUp,
}

struct Account {
    username: String,
    mechanism: Option<SmtpAuth>,
    secret: Secret,
}

enum Secret {
    Password(SecretString),
    /// OAuth access tokens, fetched from a token server and cached.
    Tokens(Arc<CredentialCache<TokenServer>>),
}

enum Security {
    StartTls(Tls),
    Implicit(Tls),
    None,
}

struct Tls {
    connector: TlsConnector,
    name: ServerName<'static>,
}

impl SmtpServer {
    pub(super) fn new(name: &ProviderName, settings: &config::SmtpProvider) -> Result<Self, SettingsError> {
        let options = ClientOptions {
            connect_timeout: settings.connect_timeout,
            timeout: settings.max_command_wait(),
            ca_file: settings.ca_file.as_ref(),
            identity: None,
            proxy: Some(&settings.proxy),
        };
        let tokens = TokenServer::new(&settings.oauth, options).map_err(|error| SettingsError::new("oauth", error))?;
        let tokens = tokens.map(|server| Secret::Tokens(CredentialCache::new(name.clone(), server)));
        let account = match (&settings.username, tokens.or(settings.password.clone().map(Secret::Password))) {
            (Some(_), None) => {
                return Err(SettingsError::new("username", "is given without password or password_file"));
            }
            (Some(username), Some(secret)) => {
                Some(Account { username: username.clone(), mechanism: settings.auth, secret })
            }
            (None, _) => None,
        };
        let security = match settings.tls {
            SmtpTls::Starttls => Security::StartTls(Tls::new(settings)?),
            SmtpTls::Implicit => Security::Implicit(Tls::new(settings)?),
            SmtpTls::None => Security::None,
        };
        let port = settings.port.unwrap_or(if settings.tls == SmtpTls::Implicit { 465 } else { 587 });
        Ok(Self {
            host: settings.host.clone(),
            port,
            dialer: Dialer::new(settings, port)?,
            security,
            hello_name: settings.hello_name.as_deref().map(parse_hello_name).transpose()?.or_else(qualified_host_name),
            account,
            login_gate: LoginGate::default(),
            ramp_up: RampUp::default(),
        })
    }

    /// The user name of the login, if there is one.
    pub(super) fn username(&self) -> Option<&str> {
        self.account.as_ref().map(|account| account.username.as_str())
    }

    /// Lists the steps of [`open`](Self::open) before the login. Each has a name, and the text that a check shows if
    /// the step passes.
    pub(super) fn steps(&self) -> Vec<(&'static str, String)> {
        let mut steps = Vec::new();
        if matches!(self.account, Some(Account { secret: Secret::Tokens(_), .. })) {
            steps.push(("token", "issued".to_owned()));
        }
        let via = if self.dialer.has_proxy() { " through the proxy" } else { "" };
        steps.push(("connection", format!("{}:{}{via}", self.host, self.port)));
        if matches!(self.security, Security::Implicit(_)) {
            steps.push(("TLS", "certificate verified".to_owned()));
        }
        steps.push(("greeting", "accepted".to_owned()));
        if matches!(self.security, Security::StartTls(_)) {
            steps.push(("TLS", "certificate verified".to_owned()));
        }
        steps
    }

    /// Opens a session that is ready for MAIL. If an earlier login was refused, it fails without connecting.
    pub(super) async fn open(&self, timeouts: &StageTimeouts) -> Result<ClientSession, SmtpFailure> {
        self.open_through_login_gate(self.login_gate.attempt_for_email(), timeouts).await
    }

    /// Opens a session for a check. Unlike `open`, it retries a refused login.
    pub(super) async fn open_for_check(&self, timeouts: &StageTimeouts) -> Result<ClientSession, SmtpFailure> {
        let opened = self.open_through_login_gate(self.login_gate.attempt_for_check(), timeouts).await;
        opened.inspect_err(|_| self.dialer.avoid_address_of(timeouts))
    }

    async fn open_through_login_gate(
        &self,
        mut attempt: LoginAttempt<'_>,
        timeouts: &StageTimeouts,
    ) -> Result<ClientSession, SmtpFailure> {
        let Some(account) = &self.account else { return self.connect(timeouts).await };
        require_login_allowed(&attempt)?;
        let opened = self.open_with_account(account, &mut attempt, timeouts).await;
        match &opened {
            Ok(_) => attempt.record_accepted(),
            Err(SmtpFailure { stage: Stage::Auth, cause: Cause::Reply(reply) }) if !reply.is_temporary() => {
                attempt.record_refused(&format!("{} {}", reply.code_text(), reply.text()));
            }
            Err(_) => {}
        }
        opened
    }

    async fn open_with_account(
        &self,
        account: &Account,
        attempt: &mut LoginAttempt<'_>,
        timeouts: &StageTimeouts,
    ) -> Result<ClientSession, SmtpFailure> {
        let tokens = match &account.secret {
            Secret::Password(password) => {
                return self
                    .connect_and_log_in(account.login(LoginSecret::Password(password)), attempt, timeouts)
                    .await;
            }
            Secret::Tokens(tokens) => tokens,
        };
        let mut is_token_renewed = false;
        loop {
            let token = fetch_token(tokens, timeouts).await?;
            let login = account.login(LoginSecret::Token(&token, &self.host, self.port));
            match self.connect_and_log_in(login, attempt, timeouts).await {
                // The token may have been revoked. Retry once with a fresh token. If that is refused too, the account
                // itself is refused.
                Err(failure) if failure.refuses_credentials() => {
                    tokens.forget(&token);
                    if is_token_renewed {
                        return Err(failure);
                    }
                    is_token_renewed = true;
                }
                result => return result,
            }
        }
    }

    async fn connect_and_log_in(
        &self,
        login: ClientLogin<'_>,
        attempt: &mut LoginAttempt<'_>,
        timeouts: &StageTimeouts,
    ) -> Result<ClientSession, SmtpFailure> {
        let mut session = self.connect(timeouts).await?;
        // Unless a login has succeeded recently, only one login runs at a time.
        let turn = timeout_at(timeouts.until(Stage::Auth), attempt.wait_for_turn()).await;
        turn.map_err(|_| SmtpFailure::lost(Stage::Auth, ConnectionLoss::Timeout))?;
        require_login_allowed(attempt)?;
        let result = pass_turn_on_silence(attempt, session.authenticate(&login, timeouts)).await;
        result.map_err(|failure| login.redact_secret(failure))?;
        Ok(session)
    }

    /// Opens a session up to the login.
    async fn connect(&self, timeouts: &StageTimeouts) -> Result<ClientSession, SmtpFailure> {
        let mut stream = self.dialer.dial(timeouts).await?;
        if let Security::Implicit(tls) = &self.security {
            stream = tls.secure(stream, timeouts).await?;
        }
        let hello_name = self.hello_name.clone().unwrap_or_else(|| address_literal(stream.local_address));
        let mut session = ClientSession::greet(stream, &hello_name, timeouts).await?;
        self.ramp_up.record_greeting();
        if let Security::StartTls(tls) = &self.security {
            session.send_starttls(timeouts).await?;
            session = ClientSession { stream: tls.secure(session.stream, timeouts).await?, ..session };
            session.hello(&hello_name, timeouts).await?;
        }
        Ok(session)
    }
}

impl Account {
    fn login<'a>(&'a self, secret: LoginSecret<'a>) -> ClientLogin<'a> {
        ClientLogin { username: &self.username, secret, mechanism: self.mechanism }
    }
}

impl Tls {
    fn new(settings: &config::SmtpProvider) -> Result<Self, SettingsError> {
        let host = without_brackets(&settings.host).to_owned();
        let name =
            ServerName::try_from(host).map_err(|_| SettingsError::new("host", "is not a host name or an address"))?;
        let ca_file = settings.ca_file.as_ref();
        let config = match (&settings.certificate_file, &settings.key_file) {
            (Some(certificate), Some(key)) => tls::client_config(ca_file, Some((certificate, key)))?,
            (None, None) => tls::client_config(ca_file, None)?,
            _ => return Err(SettingsError::new("certificate_file and key_file", "must be set together")),
        };
        Ok(Self { connector: TlsConnector::from(Arc::new(config)), name })
    }

    async fn secure(&self, stream: ClientStream, timeouts: &StageTimeouts) -> Result<ClientStream, SmtpFailure> {
        let handshake = stream.secure(&self.connector, self.name.clone());
        let error = match timeout_at(timeouts.until(Stage::Tls), handshake).await {
            Ok(Ok(stream)) => return Ok(stream),
            Ok(Err(error)) => error,
            Err(_) => return Err(SmtpFailure::lost(Stage::Tls, ConnectionLoss::Timeout)),
        };
        Err(match error.get_ref().and_then(|inner| inner.downcast_ref::<rustls::Error>()) {
            Some(reason) if let cause @ Some(_) = tls::mismatch(reason) => {
                SmtpFailure::local(Stage::Tls, LocalRefusal::UnacceptableTls { detail: tls::describe(reason), cause })
            }
            None | Some(rustls::Error::AlertReceived(_)) => {
                SmtpFailure::lost(Stage::Tls, ConnectionLoss::from_io(&error))
            }
            Some(rustls::Error::InvalidMessage(rustls::InvalidMessage::InvalidContentType)) => {
                SmtpFailure::local(Stage::Tls, LocalRefusal::NoTls)
            }
            Some(reason) => SmtpFailure::local(
                Stage::Tls,
                LocalRefusal::UnacceptableTls { detail: tls::describe(reason), cause: tls::cause_of(reason) },
            ),
        })
    }
}

/// Awaits a login. If the server is silent, one more login may begin. The others go on waiting, since the server may
/// only be delaying a refusal.
async fn pass_turn_on_silence<T>(attempt: &mut LoginAttempt<'_>, login: impl Future<Output = T>) -> T {
    let mut login = pin!(login);
    if let Ok(result) = timeout(SILENCE, &mut login).await {
        return result;
    }
    attempt.pass_turn();
    login.await
}

fn require_login_allowed(attempt: &LoginAttempt<'_>) -> Result<(), SmtpFailure> {
    match attempt.denial_reason() {
        Some(reason) => Err(SmtpFailure::local(Stage::Auth, LocalRefusal::LoginBlocked(reason))),
        None => Ok(()),
    }
}

async fn fetch_token(
    tokens: &Arc<CredentialCache<TokenServer>>,
    timeouts: &StageTimeouts,
) -> Result<Arc<SecretString>, SmtpFailure> {
    let end = timeouts.latest_end(Stage::Auth);
    let refusal = match timeout_at(end, tokens.get()).await {
        Ok(Ok(token)) => return Ok(token),
        Ok(Err(reason)) => LocalRefusal::NoToken(reason),
        Err(_) if end < timeouts.deadline => LocalRefusal::NoToken(CredentialError::failing("no token in time")),
        Err(_) => LocalRefusal::DeadlinePassed,
    };
    Err(SmtpFailure::local(Stage::Auth, refusal))
}

/// The host name of this machine, if it has a domain. Strict servers refuse any other, such as that of a container.
fn qualified_host_name() -> Option<ClientId> {
    let ClientId::Domain(name) = ClientId::default() else { return None };
    parse_hello_name(&name).ok().filter(|_| name.trim_matches('.').contains('.'))
}

fn address_literal(address: IpAddr) -> ClientId {
    match address {
        IpAddr::V4(address) => ClientId::Ipv4(address),
        IpAddr::V6(address) => ClientId::Ipv6(address),
    }
}

fn parse_hello_name(name: &str) -> Result<ClientId, SettingsError> {
    let bare = without_brackets(name).trim_start_matches("IPv6:");
    let is_host_name =
        !name.is_empty() && name.bytes().all(|byte| byte.is_ascii_alphanumeric() || matches!(byte, b'-' | b'.' | b'_'));
    match bare.parse() {
        Ok(address) => Ok(address_literal(address)),
        Err(_) if is_host_name => Ok(ClientId::Domain(name.to_owned())),
        Err(_) => Err(SettingsError::new("hello_name", "is not a host name or an address")),
    }
}
