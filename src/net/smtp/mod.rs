//! The server side of the SMTP wire format (RFC 5321): commands, logins, the data of an email, and replies. Two servers
//! use this module, and each decides what the commands do: the submission server, and the fake SMTP provider in the
//! `sandbox` module.

mod command;
mod data;
mod sasl;
mod stream;
#[cfg(test)]
mod tests;

pub use command::{Command, Path, Verb};
pub use sasl::SaslCredentials;
pub use stream::{LineError, SmtpStream, Transport};

/// How exactly a client has to follow the grammar.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Syntax {
    /// Follows RFC 5321 exactly, so that tests find the mistakes of Postrider's own SMTP client.
    Strict,
    /// Accepts the deviations of real applications.
    Lenient,
}
