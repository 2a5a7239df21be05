//! Reads an SMTP AUTH exchange (RFC 4954) with the SASL mechanism PLAIN (RFC 4616) or LOGIN.

use std::io;

use base64::{Engine as _, prelude::BASE64_STANDARD};

use super::{LineError, SmtpStream};

/// The user name and password that a client sent with AUTH. It has no `Debug`, so that it cannot be logged.
#[derive(PartialEq, Eq)]
pub struct SaslCredentials {
    pub username: Vec<u8>,
    pub password: Vec<u8>,
}

/// Why AUTH has not led to a login.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum LoginError {
    #[error("the mechanisms are PLAIN and LOGIN")]
    Mechanism,
    /// The response is invalid, or is `*`, with which a client cancels the exchange.
    #[error("the response is not a login in base64")]
    Response,
}

impl SaslCredentials {
    /// The line that advertises AUTH in the reply to EHLO.
    pub const EXTENSION: &'static str = "AUTH PLAIN LOGIN";

    /// Runs the rest of the AUTH exchange. `arguments` holds the mechanism and an optional initial response.
    pub async fn read(stream: &mut SmtpStream, arguments: &str) -> io::Result<Result<Self, LoginError>> {
        let mut words = arguments.split_ascii_whitespace();
        let mechanism = words.next().unwrap_or_default().to_ascii_uppercase();
        let initial = words.next();
        let login = match mechanism.as_str() {
            "PLAIN" => read_response(stream, "", initial).await?.and_then(|response| Self::parse_plain(&response)),
            // The challenges are "Username:" and "Password:".
            "LOGIN" => match read_response(stream, "VXNlcm5hbWU6", initial).await? {
                Some(username) => {
                    read_response(stream, "UGFzc3dvcmQ6", None).await?.map(|password| Self { username, password })
                }
                None => None,
            },
            _ => return Ok(Err(LoginError::Mechanism)),
        };
        Ok(login.ok_or(LoginError::Response))
    }

    /// Parses a PLAIN response: `authorization NUL user NUL password`.
    fn parse_plain(response: &[u8]) -> Option<Self> {
        let mut fields = response.splitn(3, |byte| *byte == 0).skip(1);
        Some(Self { username: fields.next()?.to_vec(), password: fields.next()?.to_vec() })
    }
}

impl LoginError {
    /// The reply code and the enhanced status code.
    pub fn codes(self) -> &'static str {
        match self {
            Self::Mechanism => "504 5.5.4",
            Self::Response => "501 5.5.2",
        }
    }
}

/// Returns the client's decoded response, or `None` if it is invalid. Sends the challenge first, unless the response
/// came with the AUTH command.
async fn read_response(stream: &mut SmtpStream, challenge: &str, initial: Option<&str>) -> io::Result<Option<Vec<u8>>> {
    let encoded = match initial {
        // An empty initial response (RFC 4954, section 4).
        Some("=") => String::new(),
        Some(initial) => initial.to_owned(),
        None => {
            stream.reply(format_args!("334 {challenge}"));
            match stream.line().await? {
                Ok(line) => line,
                // A line that is too long stays in the stream, and ends the session at the next command.
                Err(LineError::Malformed | LineError::TooLong | LineError::Tls) => return Ok(None),
            }
        }
    };
    Ok(BASE64_STANDARD.decode(encoded.trim_ascii()).ok())
}
