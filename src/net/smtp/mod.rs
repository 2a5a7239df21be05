//! The server side of SMTP (RFC 5321) as it is on the wire: commands, logins, the data of an email, and replies. What a
//! command leads to is up to the server: submission, or the test provider of the sandbox.

mod command;
mod data;
mod sasl;
mod stream;
#[cfg(test)]
mod tests;

pub(crate) use command::{Command, Path, Verb};
pub(crate) use sasl::Login;
pub(crate) use stream::{LineError, SmtpStream, Transport};

/// How exactly a client has to follow the grammar.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Syntax {
    /// As RFC 5321 has it, so that tests find the mistakes of our own client.
    Strict,
    /// As applications write it.
    Lenient,
}
