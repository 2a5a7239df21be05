//! Output, errors and exit codes of the commands.
//!
//! All output passes through here, which escapes control characters: text that comes from a provider, an email, a
//! setting or a file name must not be able to control the terminal.

use std::{
    borrow::Cow,
    env,
    error::Error as _,
    io::{self, ErrorKind, IsTerminal as _, Write},
    ops::ControlFlow,
    process::ExitCode,
    sync::OnceLock,
};

use clap::{Args, ValueEnum};
use postrider_monitoring::{telemetry::printable, wording::shorten};
use serde_json::Value;
use tonic::{Code, TimeoutExpired};
use tonic_types::StatusExt as _;

use super::table::Table;

/// The maximum width of a subject in a table, in characters.
pub(super) const SUBJECT_WIDTH: usize = 60;

/// The options for the output format.
#[derive(Debug, Args)]
pub(super) struct Format {
    /// Output format.
    #[arg(long, short, global = true, value_enum, default_value_t, value_name = "FORMAT")]
    pub(super) output: FormatArg,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, ValueEnum)]
pub(super) enum FormatArg {
    #[default]
    Text,
    Json,
}

impl Format {
    pub(super) fn is_json(&self) -> bool {
        self.output == FormatArg::Json
    }

    /// Prints a result as JSON on several lines, or as text for people.
    pub(super) fn print(&self, json: &Value, text: &str) -> Result<(), CommandError> {
        if self.is_json() { print_result(&format!("{json:#}\n")) } else { print_colored(text) }
    }

    /// Prints one of several results, or a short one: as JSON on one line, or as text for people.
    pub(super) fn print_line(&self, json: &Value, text: &str) -> Result<(), CommandError> {
        if self.is_json() { print_result(&format!("{json}\n")) } else { print_colored(text) }
    }
}

/// Colors of results, statuses and events (ECMA-48, section 8.3.117): green for sent, yellow for retrying or
/// unknown, red for failed or bounced, faint for finished without being sent.
const COLORS: [(&str, &str); 14] = [
    ("SENT", "32"),
    ("DELIVERED", "32"),
    ("UNKNOWN", "33"),
    ("NOT_ARRIVED", "31"),
    ("REJECTED", "31"),
    ("SUCCESS_SENT", "32"),
    ("REQUIRED_RESEND", "33"),
    ("FAILED_NOT_RETRYABLE", "31"),
    ("FAILED_RETRIES_EXHAUSTED", "31"),
    ("FAILED_OUTCOME_UNKNOWN", "31"),
    ("BOUNCED", "31"),
    ("PARTLY_SENT", "31"),
    ("EXPIRED", "2"),
    ("CANCELED", "2"),
];

/// Returns to the start of the line and clears it.
const CLEAR_LINE: &str = "\r\x1b[K";

/// Writes a result to standard output. A closed pipe is not an error (`postrider status … | head -1`).
pub(super) fn print_result(text: &str) -> Result<(), CommandError> {
    write(&mut io::stdout().lock(), printable(text).as_bytes())
}

/// Writes one part of a streamed result. Returns `Break` if the pipe is closed.
pub(super) fn print_part(text: &str) -> Result<ControlFlow<()>, CommandError> {
    write_part(&mut io::stdout().lock(), printable(text).as_bytes())
}

/// Writes a result for people, with colored statuses on a terminal, unless NO_COLOR is set.
pub(super) fn print_colored(text: &str) -> Result<(), CommandError> {
    print_part_colored(text).map(drop)
}

/// Like `print_colored`, for one part of a streamed result. Returns `Break` if the pipe is closed.
pub(super) fn print_part_colored(text: &str) -> Result<ControlFlow<()>, CommandError> {
    let has_no_color = env::var_os("NO_COLOR").is_some_and(|value| !value.is_empty());
    let is_plain = has_no_color || env::var_os("TERM").is_none_or(|term| term == "dumb");
    if is_plain || !io::stdout().is_terminal() {
        return print_part(text);
    }
    write_part(&mut io::stdout().lock(), colored(&printable(text)).as_bytes())
}

/// Writes a file's content to standard output. A terminal gets escaped text; a file or a pipe gets the exact bytes.
pub(super) fn print_file(bytes: &[u8]) -> Result<(), CommandError> {
    print_file_part(bytes).map(drop)
}

/// Like `print_file`, for one part of a streamed file. Returns `Break` if the pipe is closed.
pub(super) fn print_file_part(bytes: &[u8]) -> Result<ControlFlow<()>, CommandError> {
    if io::stdout().is_terminal() {
        return print_part(&String::from_utf8_lossy(bytes).trim_start_matches('\u{feff}').replace("\r\n", "\n"));
    }
    write_part(&mut io::stdout().lock(), bytes)
}

/// Writes a note to standard error, so that it does not mix with the result.
pub(super) fn print_note(text: &str) -> Result<(), CommandError> {
    print_stderr(&format!("postrider: {text}"))
}

/// Writes a line to standard error.
pub(super) fn print_stderr(text: &str) -> Result<(), CommandError> {
    write(&mut io::stderr().lock(), format!("{}\n", printable(text)).as_bytes())
}

/// Writes a question to standard error, without a trailing newline.
pub(super) fn prompt(text: &str) -> Result<(), CommandError> {
    write(&mut io::stderr().lock(), printable(text).as_bytes())
}

/// Replaces the progress line, if standard error is a terminal. Errors are ignored.
pub(super) fn show_progress(text: &str) {
    if io::stderr().is_terminal() {
        write(&mut io::stderr().lock(), format!("{CLEAR_LINE}{}", printable(text)).as_bytes()).ok();
    }
}

/// Removes the progress line.
pub(super) fn clear_progress() {
    show_progress("");
}

/// Prints clap's message about invalid arguments, or the help. Text with control characters is escaped and has no
/// colors.
pub(super) fn print_usage(error: &clap::Error) {
    let text = error.to_string();
    match printable(&text) {
        Cow::Borrowed(_) => error.print().ok(),
        Cow::Owned(text) if error.use_stderr() => write(&mut io::stderr().lock(), text.as_bytes()).ok(),
        Cow::Owned(text) => write(&mut io::stdout().lock(), text.as_bytes()).ok(),
    };
}

fn write(stream: &mut impl Write, bytes: &[u8]) -> Result<(), CommandError> {
    write_part(stream, bytes).map(drop)
}

fn write_part(stream: &mut impl Write, bytes: &[u8]) -> Result<ControlFlow<()>, CommandError> {
    match stream.write_all(bytes).and_then(|()| stream.flush()) {
        Ok(()) => Ok(ControlFlow::Continue(())),
        Err(error) if error.kind() == ErrorKind::BrokenPipe => Ok(ControlFlow::Break(())),
        Err(error) => Err(CommandError::Other(format!("cannot write the output: {error}"))),
    }
}

fn colored(text: &str) -> String {
    let is_outside_word = |c: char| !c.is_alphanumeric() && c != '_';
    let mut result = String::new();
    for part in text.split_inclusive(is_outside_word) {
        let word = part.trim_end_matches(is_outside_word);
        match COLORS.iter().find(|(name, _)| *name == word) {
            Some((_, color)) => result += &format!("\x1b[{color}m{word}\x1b[0m{}", &part[word.len()..]),
            None => result += part,
        }
    }
    result
}

/// The exit codes, for `--help`.
pub(super) const EXIT_CODES_HELP: &str = "\
Exit codes:
  0  done; for `status`, `watch` and `send --wait`: SENT or DELIVERED; for `cancel`: canceled
  1  any other failure; for `problems`: there is a problem
  2  wrong arguments or settings
  3  the service or the database cannot be reached or is overloaded: try again
  4  no such message, or its content was erased
  5  the request was refused: its content or the credentials are wrong
  10 the message is still on its way (PENDING); for `erase`: some messages were skipped for this reason
  11 the message has failed (FAILED_…) and needs manual action, or its result is UNKNOWN
  12 the message has not arrived (NOT_ARRIVED), as after a bounce, expiry or cancellation
  13 `cancel` or `retry` came too late: the message was sent
  75 `bounce` could not hand over the email: the mail server should try again";

/// Shown if the connection was lost, which also happens if the service rejects the client certificate.
const BROKEN_PIPE: &str = "the connection was closed before there was an answer\n  \
                       check that this is the port of server.listen\n  \
                       if the service uses TLS, begin the address with https://; \
                       it may also require another client certificate";

/// Shown if the response was not HTTP/2.
const NOT_HTTP2: &str =
    "the answer is not from a gRPC service\n  if the service uses TLS, begin the address with https://";

/// The advice that is shown if a copy is refused because its recipient is on the suppression list.
pub(super) const SUPPRESSED_ADVICE: &str =
    "correct the address with --to ADDRESS --in-place-of WRONG, or, with the scope operate, add --remove-suppression";

/// Advice for an error, by its reason in `google.rpc.ErrorInfo`.
const ADVICE: [(&str, &str); 6] = [
    ("RECIPIENT_SUPPRESSED", SUPPRESSED_ADVICE),
    ("CREDENTIALS_MISSING", "use --api-key-file, or --certificate-file and --key-file"),
    ("CREDENTIALS_UNKNOWN", "check the API key or the certificate, and [clients] of the server's settings"),
    ("SCOPE_MISSING", "call as a client that has the scope: --profile, --api-key-file"),
    ("CLIENT_MISMATCH", "leave out --client: it names the caller, and selects no messages"),
    ("IDEMPOTENCY_KEY_REUSED", "use another --idempotency-key for another email"),
];

/// The reasons of the errors that another API key could prevent.
const KEY_REASONS: [&str; 3] = ["CREDENTIALS_UNKNOWN", "SCOPE_MISSING", "CLIENT_MISMATCH"];

/// Where the command's API key came from. It is global because `?` converts the error of any call, without a context.
static KEY_SOURCE: OnceLock<String> = OnceLock::new();

/// Lets errors about the API key name its source: an option, a variable or a profile.
pub(super) fn set_key_source(source: String) {
    KEY_SOURCE.get_or_init(|| source);
}

/// The result of a command that ran without an error, with its exit code.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum ExitStatus {
    /// Done. If the command reports the status of a message: it was sent.
    Done = 0,
    /// The message is not finished yet.
    Waiting = 10,
    /// The message has failed and needs manual action, or nobody knows whether it has arrived.
    Failed = 11,
    /// The message has not arrived, and cannot be retried.
    NotSent = 12,
    /// The message to cancel or retry was already sent.
    TooLate = 13,
    /// The mail server should pipe the email again later (EX_TEMPFAIL).
    TryAgain = 75,
}

/// Why a command failed.
#[derive(Debug, thiserror::Error)]
pub(crate) enum CommandError {
    /// Wrong arguments or settings.
    #[error("{0}")]
    Usage(String),
    /// The service or the database is unreachable or overloaded. A retry may succeed.
    #[error("{0}")]
    Unavailable(String),
    /// No such message, or its content was erased.
    #[error("{0}")]
    NotFound(String),
    /// The request was refused.
    #[error("{0}")]
    Refused(String),
    /// Any other failure.
    #[error("{0}")]
    Other(String),
}

impl From<&CommandError> for ExitCode {
    fn from(failure: &CommandError) -> Self {
        Self::from(match failure {
            CommandError::Other(_) => 1,
            CommandError::Usage(_) => 2,
            CommandError::Unavailable(_) => 3,
            CommandError::NotFound(_) => 4,
            CommandError::Refused(_) => 5,
        })
    }
}

impl From<tonic::Status> for CommandError {
    fn from(status: tonic::Status) -> Self {
        Self::from_status(&status)
    }
}

impl CommandError {
    pub(super) fn usage(cause: impl ToString) -> Self {
        Self::Usage(cause.to_string())
    }

    pub(super) fn other(cause: impl ToString) -> Self {
        Self::Other(cause.to_string())
    }

    /// Converts a gRPC status to an error. Its text lists the invalid fields, and ends with advice if there is any.
    pub(super) fn from_status(status: &tonic::Status) -> Self {
        let mut text = format!("{:?}: {}", status.code(), describe(status));
        if let Some(source) = KEY_SOURCE.get().filter(|_| KEY_REASONS.contains(&reason(status).as_str())) {
            text.push_str(&format!("\n  the API key came from {source}"));
        }
        if let Some((_, advice)) = ADVICE.iter().find(|(code, _)| *code == reason(status)) {
            text.push_str(&format!("\n  {advice}"));
        }
        // A status has an `Error::source` only if tonic created it locally: the call timed out, the connection was
        // lost, or the peer does not speak gRPC.
        if status.source().is_some() {
            match status.code() {
                _ if status.message() == TimeoutExpired(()).to_string() => {
                    return Self::Unavailable("no answer in time\n  wait longer with --timeout SECONDS".to_owned());
                }
                Code::Unknown | Code::Cancelled => return Self::Unavailable(BROKEN_PIPE.to_owned()),
                Code::Internal => return Self::Other(NOT_HTTP2.to_owned()),
                _ => {}
            }
        }
        // This is how the client of gRPC-Web reports a response that breaks off, as when a proxy ends a quiet stream.
        if status.message().starts_with("tonic-web: ") {
            return Self::Unavailable(BROKEN_PIPE.to_owned());
        }
        match status.code() {
            Code::InvalidArgument
            | Code::AlreadyExists
            | Code::OutOfRange
            | Code::FailedPrecondition
            | Code::Unauthenticated
            | Code::PermissionDenied => Self::Refused(text),
            Code::NotFound => Self::NotFound(text),
            Code::Unavailable | Code::DeadlineExceeded | Code::ResourceExhausted | Code::Cancelled => {
                Self::Unavailable(text)
            }
            _ => Self::Other(text),
        }
    }

    /// Prefixes the error message, for example with a message ID.
    pub(super) fn with_prefix(mut self, prefix: &str) -> Self {
        let (Self::Usage(text)
        | Self::Unavailable(text)
        | Self::NotFound(text)
        | Self::Refused(text)
        | Self::Other(text)) = &mut self;
        text.insert_str(0, &format!("{prefix}: "));
        self
    }

    /// Like [`Self::from_status`], for a call that sees only the messages of one client.
    pub(super) fn from_client_status(status: &tonic::Status) -> Self {
        match Self::from_status(status) {
            Self::NotFound(text) if reason(status) == "MESSAGE_NOT_FOUND" => {
                Self::NotFound(format!("{text}\n  operators see the messages of every client: postrider show ID"))
            }
            failure => failure,
        }
    }
}

/// The reason in `google.rpc.ErrorInfo`.
pub(super) fn reason(status: &tonic::Status) -> String {
    status.get_details_error_info().map(|info| info.reason).unwrap_or_default()
}

/// Formats the message of a status. If several fields are invalid, each gets its own line. The lines come from the
/// error details, because the message may list only some of the fields.
fn describe(status: &tonic::Status) -> String {
    let message = status.message();
    let violations = status.get_details_bad_request().map(|details| details.field_violations).unwrap_or_default();
    let Some((beginning, _)) = message.split_once(": ").filter(|_| violations.len() > 1) else {
        return message.to_owned();
    };
    let lines = violations.iter().map(|violation| format!("\n  {}: {}", violation.field, violation.description));
    format!("{beginning}:{}", lines.collect::<String>())
}

/// Formats a table with aligned columns.
pub(super) fn table<const N: usize>(headers: [&str; N], rows: impl IntoIterator<Item = [String; N]>) -> String {
    Table::new(headers).format_rows(rows)
}

/// The text of a cell; a dash if it is empty.
pub(super) fn cell(text: &str) -> String {
    if text.is_empty() { "-".to_owned() } else { text.to_owned() }
}

/// The first recipient, and the number of the others.
pub(super) fn recipients_cell(recipients: &[String]) -> String {
    match recipients {
        [] => cell(""),
        [only] => only.clone(),
        [first, others @ ..] => format!("{first} +{}", others.len()),
    }
}

/// Cuts a text after `width` characters, and replaces its newlines, which would look like the start of another row.
pub(super) fn one_line(text: &str, width: usize) -> String {
    shorten(&text.replace('\n', " "), width)
}

#[cfg(test)]
mod tests {
    use super::*;
    use tonic_types::{ErrorDetails, FieldViolation};

    #[test]
    fn only_our_own_colors_reach_the_terminal() {
        let line = "7  FAILED_NOT_RETRYABLE  no \x1b[2Juser\n";
        assert_eq!(colored(&printable(line)), "7  \x1b[31mFAILED_NOT_RETRYABLE\x1b[0m  no \\u001b[2Juser\n");
    }

    #[test]
    fn each_invalid_field_is_listed_once() {
        let refusal = |message: &str, fields: &[&str]| {
            let violations = fields.iter().map(|field| FieldViolation::new(*field, "is empty")).collect::<Vec<_>>();
            let details = ErrorDetails::with_bad_request(violations);
            CommandError::from_status(&tonic::Status::with_error_details(Code::InvalidArgument, message, details))
                .to_string()
        };
        assert_eq!(refusal("it is invalid: a: is empty", &["a"]), "InvalidArgument: it is invalid: a: is empty");
        assert_eq!(
            refusal("it has 2 violations: a: is empty; b: is …", &["a", "b"]),
            "InvalidArgument: it has 2 violations:\n  a: is empty\n  b: is empty"
        );
    }
}
