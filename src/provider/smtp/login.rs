//! Logs in to an SMTP server with the AUTH command, using a password or an OAuth access token.

use std::fmt::Display;

use base64::{Engine, prelude::BASE64_STANDARD};
use lettre::transport::smtp::{
    authentication::{Credentials, Mechanism},
    commands::Auth,
};
use postrider_config::SmtpAuth;
use secrecy::{ExposeSecret, SecretString};

use super::{
    failure::{Cause, ConnectionLoss, LocalRefusal, SmtpFailure, Stage},
    reply::Reply,
    session::ClientSession,
    timeouts::StageTimeouts,
};
use crate::check::without_secrets;

/// The longest command line, in bytes (RFC 5321, section 4.5.3.1.4). A longer response to AUTH goes on a line of its
/// own (RFC 4954, section 4).
const MAX_COMMAND_BYTES: usize = 512;

pub(super) struct ClientLogin<'a> {
    pub(super) username: &'a str,
    pub(super) secret: LoginSecret<'a>,
    pub(super) mechanism: Option<SmtpAuth>,
}

#[derive(Clone, Copy)]
pub(super) enum LoginSecret<'a> {
    Password(&'a SecretString),
    /// An access token, with the host name and port of the server.
    Token(&'a SecretString, &'a str, u16),
}

impl ClientLogin<'_> {
    /// Redacts the password or token in a reply that echoes it, in clear text or in base64.
    pub(super) fn redact_secret(&self, mut failure: SmtpFailure) -> SmtpFailure {
        let Cause::Reply(reply) = &mut failure.cause else { return failure };
        let (LoginSecret::Password(secret) | LoginSecret::Token(secret, ..)) = self.secret;
        let secret = secret.expose_secret();
        // Base64 encodes groups of three bytes, so how the secret is encoded depends on the number of bytes before it.
        // The first three prefixes cover the three possible cases. The fourth gives the exact response of AUTH PLAIN.
        let prefixes = ["", " ", "  ", &format!("\0{}\0", self.username)];
        let encoded = prefixes.map(|prefix| BASE64_STANDARD.encode(format!("{prefix}{secret}")));
        let secrets: Vec<String> = encoded.into_iter().chain([secret.to_owned()]).collect();
        for line in &mut reply.lines {
            *line = without_secrets(line, &secrets);
        }
        failure
    }
}

impl LoginSecret<'_> {
    /// The mechanisms for this kind of credentials, the preferred one first.
    fn mechanisms(self) -> [SmtpAuth; 2] {
        match self {
            LoginSecret::Password(_) => [SmtpAuth::Plain, SmtpAuth::Login],
            LoginSecret::Token(..) => [SmtpAuth::Xoauth2, SmtpAuth::Oauthbearer],
        }
    }
}

impl ClientSession {
    pub(super) async fn authenticate(
        &mut self,
        login: &ClientLogin<'_>,
        timeouts: &StageTimeouts,
    ) -> Result<(), SmtpFailure> {
        if !self.stream.is_private() {
            return Err(auth_refusal(LocalRefusal::CredentialsInClearText));
        }
        let supported = login.secret.mechanisms();
        let mechanism = self
            .extensions
            .mechanism(login.mechanism, supported)
            .ok_or_else(|| auth_refusal(LocalRefusal::NoMechanism))?;
        match (mechanism, login.secret) {
            (SmtpAuth::Plain, LoginSecret::Password(password)) => {
                let credentials = Credentials::new(login.username.to_owned(), password.expose_secret().to_owned());
                let command = Auth::new(Mechanism::Plain, credentials, None)
                    .map_err(|_| auth_refusal(LocalRefusal::NoMechanism))?;
                self.execute(Stage::Auth, command, timeouts).await?;
            }
            // Servers word the prompts differently, and lettre recognizes only some wordings. So we ignore the text and
            // rely on the order: first the user name, then the password.
            (SmtpAuth::Login, LoginSecret::Password(password)) => {
                self.expect_prompt("AUTH LOGIN\r\n", timeouts).await?;
                self.expect_prompt(encoded_line(login.username), timeouts).await?;
                self.execute(Stage::Auth, encoded_line(password.expose_secret()), timeouts).await?;
            }
            (SmtpAuth::Xoauth2, LoginSecret::Token(token, ..)) => {
                let response = format!("user={}\x01auth=Bearer {}\x01\x01", login.username, token.expose_secret());
                self.send_token("XOAUTH2", &response, "", timeouts).await?;
            }
            (SmtpAuth::Oauthbearer, LoginSecret::Token(token, host, port)) => {
                let user = login.username.replace('=', "=3D").replace(',', "=2C");
                let token = token.expose_secret();
                let response = format!("n,a={user},\x01host={host}\x01port={port}\x01auth=Bearer {token}\x01\x01");
                self.send_token("OAUTHBEARER", &response, "\x01", timeouts).await?;
            }
            _ => return Err(auth_refusal(LocalRefusal::NoMechanism)),
        }
        Ok(())
    }

    /// Authenticates with a token. A server that refuses the token first sends the reason as a prompt (334). It sends
    /// the final refusal only after our `acknowledgement`, which is empty for XOAUTH2
    /// (<https://developers.google.com/workspace/gmail/imap/xoauth2-protocol>) and a single byte for OAUTHBEARER (RFC
    /// 7628, section 3.2.3).
    async fn send_token(
        &mut self,
        mechanism: &str,
        response: &str,
        acknowledgement: &str,
        timeouts: &StageTimeouts,
    ) -> Result<Reply, SmtpFailure> {
        let response = encoded_line(response);
        let with_initial_response = format!("AUTH {mechanism} {response}");
        let mut reply = if with_initial_response.len() <= MAX_COMMAND_BYTES {
            self.send(Stage::Auth, with_initial_response, timeouts).await?
        } else {
            self.expect_prompt(format!("AUTH {mechanism}\r\n"), timeouts).await?;
            self.send(Stage::Auth, response, timeouts).await?
        };
        if reply.code == 334 {
            reply = self.send(Stage::Auth, encoded_line(acknowledgement), timeouts).await?;
        }
        self.require_success(Stage::Auth, reply)
    }

    /// Sends a step of AUTH that the server must answer with a prompt.
    async fn expect_prompt(&mut self, command: impl Display, timeouts: &StageTimeouts) -> Result<(), SmtpFailure> {
        let reply = self.send(Stage::Auth, command, timeouts).await?;
        match reply.code {
            334 => Ok(()),
            _ if reply.is_refusal() => Err(SmtpFailure::reply(Stage::Auth, reply)),
            _ => Err(self.abort(Stage::Auth, ConnectionLoss::InvalidReply)),
        }
    }
}

fn auth_refusal(refusal: LocalRefusal) -> SmtpFailure {
    SmtpFailure::local(Stage::Auth, refusal)
}

fn encoded_line(text: &str) -> String {
    format!("{}\r\n", BASE64_STANDARD.encode(text))
}
