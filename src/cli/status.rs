//! `postrider status`, and the polling of `send --wait`.

use std::time::Duration;

use clap::{Args, builder::NonEmptyStringValueParser};
use postrider_primitives::backoff::Backoff;
use postrider_proto::v1::{GetStatusRequest, GetStatusResponse};
use tokio::time::Instant;

use super::{
    CommandError, ExitStatus, any_client,
    connection::{ConnectionOptions, EmailClient},
    output::{self, Format},
    status_output::{exit_status, exit_status_of_result, progress_lines, to_json, to_text},
    table::fit_lines,
};

/// Show the result and the history of a message.
///
/// The exit code follows the result: 0 for SENT and DELIVERED, 10 for PENDING, 11 for UNKNOWN or a failure that needs
/// action, and 12 for any other NOT_ARRIVED.
#[derive(Debug, Args)]
#[command(after_help = "\
Examples:
  postrider status 01a231ab-bfb8-7e39-84bf-7aabb408eade
  postrider status 01a231ab-bfb8-7e39-84bf-7aabb408eade --output json
  postrider status --idempotency-key invoice-4711")]
pub(super) struct ShowStatus {
    /// The message ID, as printed by `send`.
    #[arg(required_unless_present = "idempotency_key", conflicts_with = "idempotency_key")]
    message_id: Option<String>,
    /// The idempotency key of the message, in place of its ID.
    #[arg(long, value_name = "KEY", value_parser = NonEmptyStringValueParser::new())]
    idempotency_key: Option<String>,
    #[command(flatten)]
    format: Format,
    #[command(flatten)]
    service: ConnectionOptions,
}

impl ShowStatus {
    pub(super) async fn run(&self) -> Result<ExitStatus, CommandError> {
        let mut client = self.service.connect().await?;
        let response = match &self.idempotency_key {
            Some(key) => get_status_by_key(&self.service, &mut client, key).await?,
            None => get_status(&self.service, &mut client, self.message_id.as_deref().unwrap_or_default()).await?,
        };
        self.format.print(&to_json(&response), &fit_lines(&to_text(&response)))?;
        Ok(exit_status_of_result(&response))
    }
}

/// `wait` prints no progress during this time, so an email that is sent quickly produces none.
const QUIET_PERIOD: Duration = Duration::from_millis(300);

/// Polls until the message is finished or has failed, or the time is up, and returns the last status. It continues
/// while the service is unavailable, since the message is already accepted. Progress, such as a failed attempt, is
/// printed to standard error.
pub(super) async fn wait(
    service: &ConnectionOptions,
    client: &mut EmailClient,
    message_id: &str,
    timeout: Duration,
) -> Result<GetStatusResponse, CommandError> {
    let deadline = Instant::now() + timeout;
    let quiet_until = Instant::now() + QUIET_PERIOD;
    let mut backoff = Backoff::new(Duration::from_millis(50), Duration::from_secs(1));
    let mut printed = Vec::new();
    loop {
        let answer = get_status(service, client, message_id).await;
        let keeps_waiting = match &answer {
            Ok(response) => exit_status(response.status()) == ExitStatus::Waiting,
            Err(failure) => matches!(failure, CommandError::Unavailable(_)),
        };
        let delay = backoff.next_delay();
        if !keeps_waiting || Instant::now() + delay > deadline {
            return answer;
        }
        if Instant::now() >= quiet_until {
            let lines = match &answer {
                Ok(response) => progress_lines(response),
                Err(failure) => vec![format!("    no status: {failure}")],
            };
            for line in lines {
                if !printed.contains(&line) {
                    output::print_stderr(&line)?;
                    printed.push(line);
                }
            }
        }
        tokio::time::sleep(delay).await;
    }
}

async fn get_status(
    service: &ConnectionOptions,
    client: &mut EmailClient,
    id: &str,
) -> Result<GetStatusResponse, CommandError> {
    let request = service.request(GetStatusRequest { message_id: id.to_owned(), ..Default::default() });
    match client.get_status(request).await {
        Ok(response) => Ok(response.into_inner()),
        // The key may still have an operator scope, which allows reading any client's message.
        Err(refusal) if any_client::is_permission_denied(&refusal) => {
            Ok(any_client::status(service, &mut service.connect_as_operator().await?, id, &refusal).await?)
        }
        Err(status) => Err(CommandError::from_client_status(&status)),
    }
}

/// A key is unique only within its client, so this does not fall back to the operators' calls.
pub(super) async fn get_status_by_key(
    service: &ConnectionOptions,
    client: &mut EmailClient,
    key: &str,
) -> Result<GetStatusResponse, CommandError> {
    let request = service.request(GetStatusRequest { idempotency_key: key.to_owned(), ..Default::default() });
    let response = client.get_status(request).await.map_err(|status| key_error(&status))?;
    Ok(response.into_inner())
}

/// The advice if a call by idempotency key is denied, or finds nothing among the caller's own messages.
const SEARCH_ADVICE: &str = "operators search the messages of every client: postrider list --search KEY";

/// Converts the error of a call that names its message by an idempotency key.
pub(super) fn key_error(status: &tonic::Status) -> CommandError {
    match CommandError::from_status(status) {
        CommandError::NotFound(text) => CommandError::NotFound(format!("{text}\n  {SEARCH_ADVICE}")),
        CommandError::Refused(text) if output::reason(status) == "SCOPE_MISSING" => {
            CommandError::Refused(format!("{text}\n  {SEARCH_ADVICE}"))
        }
        failure => failure,
    }
}
