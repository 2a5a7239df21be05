//! Asks for confirmation on a terminal before a bulk change. Scripts are not asked.

use std::io::{self, IsTerminal as _};

use clap::Args;

use super::{CommandError, connection::ConnectionOptions, output};

/// The option that skips the question.
#[derive(Debug, Args)]
pub(super) struct Confirmation {
    /// On a terminal, do not ask first.
    #[arg(long, short)]
    yes: bool,
}

impl Confirmation {
    /// Whether to ask. The question goes to standard error, so a pipe after the command does not matter.
    pub(super) fn is_needed(&self) -> bool {
        !self.yes && io::stdin().is_terminal() && io::stderr().is_terminal()
    }
}

/// Shows the details, the server and the question. Fails unless the answer is yes.
pub(super) fn ask(service: &ConnectionOptions, details: &str, question: &str) -> Result<(), CommandError> {
    output::prompt(&format!("{details}Server: {}\n{question} [y/N] ", service.url()?))?;
    let mut answer = String::new();
    io::stdin()
        .read_line(&mut answer)
        .map_err(|error| CommandError::Other(format!("cannot read the answer: {error}")))?;
    match answer.trim().to_lowercase().as_str() {
        "y" | "yes" => Ok(()),
        _ => Err(CommandError::other("nothing was changed; --yes skips the question")),
    }
}
