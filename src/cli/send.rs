//! `postrider send`: builds a request from options and files. The service validates it.

use std::{path::PathBuf, time::Duration};

use clap::{Args, ValueEnum};
use postrider_proto::v1;
use serde_json::json;
use tonic::Code;

use super::{
    CommandError, ExitStatus,
    connection::ConnectionOptions,
    duration::{self, MAX_WAIT_SECONDS},
    eml,
    input_files::{self, parse_mailbox, parse_timestamp, read_attachment},
    output::{self, Format, FormatArg},
    status, status_output,
    values::status_name,
};

/// Send an email through a running service.
///
/// The email is built from the options, or read from a JSON file or an .eml file; options are added to what was read.
/// --to replaces all recipients of the file.
#[derive(Debug, Args)]
#[command(after_help = "\
Examples:
  postrider send --from 'Shop <shop@example.com>' --to ada@example.org \\
    --subject Hello --text 'Sent by Postrider.' --attach invoice.pdf --wait
  postrider send --eml invoice.eml --idempotency-key invoice-4711
  postrider send --request request.json --output json")]
pub(super) struct Send {
    /// Read the request from a JSON file ("-" for standard input).
    ///
    /// It has the fields of SendEmailRequest. An attachment can have `path` in place of `content`.
    #[arg(long, value_name = "FILE", conflicts_with = "eml")]
    request: Option<PathBuf>,
    /// Read the email from an .eml file ("-" for standard input).
    ///
    /// Besides the addresses and the subject, only these headers are kept: In-Reply-To, References, Auto-Submitted and
    /// the common List- headers. With X-Postrider-Idempotency-Key, the file is sent only once.
    #[arg(long, value_name = "FILE")]
    eml: Option<PathBuf>,
    /// The sender: `address` or `Name <address>`.
    #[arg(long, value_name = "MAILBOX")]
    from: Option<String>,
    /// A recipient; replaces all recipients of the file.
    #[arg(long, value_name = "MAILBOX")]
    to: Vec<String>,
    /// A recipient in Cc.
    #[arg(long, value_name = "MAILBOX")]
    cc: Vec<String>,
    /// A recipient in Bcc, which no header names.
    #[arg(long, value_name = "MAILBOX")]
    bcc: Vec<String>,
    /// Address for replies.
    #[arg(long, value_name = "MAILBOX")]
    reply_to: Vec<String>,
    /// The subject.
    #[arg(long, short)]
    subject: Option<String>,
    /// The body as plain text.
    #[arg(long)]
    text: Option<String>,
    /// The body as HTML.
    #[arg(long)]
    html: Option<String>,
    /// A file to attach.
    #[arg(long, short, value_name = "FILE")]
    attach: Vec<PathBuf>,
    /// An image that the HTML shows as `cid:ID`.
    #[arg(long, value_name = "ID=FILE")]
    inline: Vec<String>,
    /// An additional header.
    #[arg(long, value_name = "NAME: VALUE")]
    header: Vec<String>,
    /// A tag, to find the message by.
    #[arg(long)]
    tag: Vec<String>,
    /// Document type, for example INVOICE.
    #[arg(long, value_name = "WORD")]
    document_type: Option<String>,
    /// Calls with the same key create one message.
    ///
    /// So it is safe to retry a call that got no answer.
    #[arg(long, value_name = "KEY")]
    idempotency_key: Option<String>,
    /// Your own ID, shown in logs and traces.
    #[arg(long, value_name = "ID")]
    correlation_id: Option<String>,
    /// Priority over other waiting messages.
    #[arg(long, value_enum, ignore_case = true)]
    priority: Option<PriorityArg>,
    /// Do not resend if it is unknown whether it was sent.
    ///
    /// The message then needs manual action.
    #[arg(long)]
    hold: bool,
    /// Also send to addresses on the suppression list.
    ///
    /// The client needs the scope ignore_suppression.
    #[arg(long)]
    ignore_suppression: bool,
    /// Hide the body, and remove it after sending.
    ///
    /// For a password reset, for example. Sender, recipients and subject stay visible.
    #[arg(long)]
    sensitive: bool,
    /// Not before this time (RFC 3339).
    #[arg(long, value_name = "TIME")]
    send_at: Option<String>,
    /// Not after this time (RFC 3339).
    #[arg(long, value_name = "TIME")]
    expire_at: Option<String>,
    /// Only check the email; store nothing.
    #[arg(long, visible_alias = "dry-run")]
    validate_only: bool,
    /// Wait until it is sent or has failed, 60 s at most.
    ///
    /// A value sets another maximum: seconds, or with a unit, such as 2m. Each failed attempt is shown immediately, on
    /// standard error. The exit code follows the result, as for `status`.
    #[arg(long, value_name = "SECONDS", num_args = 0..=1, default_missing_value = "60")]
    #[arg(value_parser = duration::parser(0..=MAX_WAIT_SECONDS))]
    wait: Option<Duration>,
    /// Output format.
    ///
    /// JSON output is one line; --wait adds another with the resulting status.
    #[arg(long, short, value_enum, default_value_t, value_name = "FORMAT")]
    output: FormatArg,
    #[command(flatten)]
    service: ConnectionOptions,
}

#[derive(Clone, Copy, Debug, ValueEnum)]
pub(super) enum PriorityArg {
    High,
    Normal,
    Bulk,
}

impl From<PriorityArg> for v1::Priority {
    fn from(priority: PriorityArg) -> Self {
        match priority {
            PriorityArg::High => Self::High,
            PriorityArg::Normal => Self::Normal,
            PriorityArg::Bulk => Self::Bulk,
        }
    }
}

impl Send {
    pub(super) async fn run(&self) -> Result<ExitStatus, CommandError> {
        let request = self.request()?;
        let is_safe_to_retry = request.validate_only || !request.idempotency_key.is_empty();
        let mut client = self.service.connect().await?;
        let answer = client.send_email(self.service.request(request)).await;
        let answer = answer.map_err(|status| match CommandError::from_status(&status) {
            CommandError::Unavailable(text) if !is_safe_to_retry && !nothing_was_stored(&status) => {
                CommandError::Unavailable(format!("{text}\n  {MAY_BE_ACCEPTED}"))
            }
            failure => failure,
        });
        let response = answer?.into_inner();
        self.report(&response)?;
        match self.wait {
            // With `--validate-only`, the response has no message ID, so there is nothing to wait for.
            Some(timeout) if !response.message_id.is_empty() => {
                let last = status::wait(&self.service, &mut client, &response.message_id, timeout).await?;
                self.format().print_line(&status_output::to_json(&last), &status_output::to_text(&last))?;
                Ok(status_output::exit_status_of_result(&last))
            }
            _ => Ok(ExitStatus::Done),
        }
    }

    fn format(&self) -> Format {
        Format { output: self.output }
    }

    fn request(&self) -> Result<v1::SendEmailRequest, CommandError> {
        let mut request = match (&self.request, &self.eml) {
            (Some(path), _) => input_files::read(path)?,
            (None, Some(path)) => eml::read(path)?,
            (None, None) => v1::SendEmailRequest::default(),
        };
        self.add_options(&mut request)?;
        let email = request.email.get_or_insert_default();
        self.add_addresses(email)?;
        self.add_content(email)?;
        Ok(request)
    }

    fn add_options(&self, request: &mut v1::SendEmailRequest) -> Result<(), CommandError> {
        overwrite(&mut request.idempotency_key, &self.idempotency_key);
        overwrite(&mut request.correlation_id, &self.correlation_id);
        request.validate_only |= self.validate_only;
        request.ignore_suppression |= self.ignore_suppression;
        request.sensitive |= self.sensitive;
        if self.hold {
            request.set_unknown_outcome_policy(v1::UnknownOutcomePolicy::Hold);
        }
        if let Some(priority) = self.priority {
            request.set_priority(priority.into());
        }
        if let Some(text) = &self.send_at {
            request.send_at = Some(parse_timestamp("--send-at", text)?);
        }
        if let Some(text) = &self.expire_at {
            request.expire_at = Some(parse_timestamp("--expire-at", text)?);
        }
        Ok(())
    }

    fn add_addresses(&self, email: &mut v1::Email) -> Result<(), CommandError> {
        if let Some(from) = &self.from {
            email.from = Some(parse_mailbox(from));
        }
        // `--to` replaces all recipients, so that a user who tests a file with their own address does not email the
        // customers in it.
        if !self.to.is_empty() {
            email.to.clear();
            email.cc.clear();
            email.bcc.clear();
        }
        email.to.extend(self.to.iter().map(|text| parse_mailbox(text)));
        email.cc.extend(self.cc.iter().map(|text| parse_mailbox(text)));
        email.bcc.extend(self.bcc.iter().map(|text| parse_mailbox(text)));
        email.reply_to.extend(self.reply_to.iter().map(|text| parse_mailbox(text)));
        for header in &self.header {
            let (name, value) =
                header.split_once(':').ok_or_else(|| CommandError::usage("--header: expected \"Name: value\""))?;
            email.headers.push(v1::Header { name: name.trim().to_owned(), value: value.trim().to_owned() });
        }
        Ok(())
    }

    fn add_content(&self, email: &mut v1::Email) -> Result<(), CommandError> {
        overwrite(&mut email.subject, &self.subject);
        overwrite(&mut email.text, &self.text);
        overwrite(&mut email.html, &self.html);
        overwrite(&mut email.document_type, &self.document_type);
        email.tags.extend(self.tag.iter().cloned());
        for path in &self.attach {
            email.attachments.push(read_attachment(path, String::new())?);
        }
        for inline in &self.inline {
            let (id, path) = inline.split_once('=').ok_or_else(|| CommandError::usage("--inline: expected ID=FILE"))?;
            email.attachments.push(read_attachment(&PathBuf::from(path), id.to_owned())?);
        }
        Ok(())
    }

    fn report(&self, response: &v1::SendEmailResponse) -> Result<(), CommandError> {
        let status = status_name(response.status);
        let line = if self.format().is_json() {
            json!({ "message_id": response.message_id, "status": status, "deduplicated": response.deduplicated })
                .to_string()
        } else if response.message_id.is_empty() {
            "valid; nothing was stored".to_owned()
        } else if response.deduplicated && self.wait.is_some() {
            // The status follows, with any bounce since then.
            format!("{} (accepted before under this key)", response.message_id)
        } else {
            let remark = if response.deduplicated { " (accepted before under this key)" } else { "" };
            format!("{} {status}{remark}", response.message_id)
        };
        output::print_result(&(line + "\n"))
    }
}

/// Whether this error guarantees that no message was stored: a limit was exceeded, or the upload to the content store
/// failed.
pub(super) fn nothing_was_stored(status: &tonic::Status) -> bool {
    status.code() == Code::ResourceExhausted || output::reason(status) == "CONTENT_STORE_UNAVAILABLE"
}

/// Warns a caller without an idempotency key that a retry may create a second message.
const MAY_BE_ACCEPTED: &str =
    "it may have been accepted: without --idempotency-key, sending it again can create a second message";

/// Overwrites a field if the option was given.
fn overwrite(field: &mut String, option: &Option<String>) {
    if let Some(value) = option {
        field.clone_from(value);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_mailbox_keeps_the_quotes_that_are_a_part_of_its_name() {
        for (typed, name) in [
            ("a@b.example", ""),
            ("<a@b.example>", ""),
            ("Ada <a@b.example>", "Ada"),
            ("\"Byron, Ada\" <a@b.example> ", "Byron, Ada"),
            ("Shop \"Köln\" <a@b.example>", "Shop \"Köln\""),
            ("\"Köln\" Shop <a@b.example>", "\"Köln\" Shop"),
            ("\"Shop \\\"Köln\\\"\" <a@b.example>", "Shop \"Köln\""),
            ("\"A\" und \"B\" <a@b.example>", "\"A\" und \"B\""),
        ] {
            let expected = v1::Mailbox { address: "a@b.example".to_owned(), name: name.to_owned() };
            assert_eq!(parse_mailbox(typed), expected, "{typed}");
        }
    }
}
