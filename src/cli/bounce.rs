//! `postrider bounce`: hands an email from a mail server's pipe to the service.

use std::{
    io::{self, Read as _},
    path::PathBuf,
};

use clap::Args;
use postrider_config::{Pem, read_secret, show_file};
use postrider_primitives::webhook_secret::WebhookSecret;
use postrider_provider::events::BounceForwarder;
use secrecy::ExposeSecret as _;
use url::Url;

use super::{CommandError, ExitStatus, output};

/// Report a bounce or a complaint that a mail server pipes to standard input.
///
/// Other emails, such as automatic replies, are ignored. The exit code is 75 if the service did not take the email, so
/// that the mail server keeps it and tries again.
#[derive(Debug, Args)]
#[command(after_help = "\
Examples:
  postrider bounce --url http://127.0.0.1:8080/events/relay --secret-file secret < bounce.eml")]
pub(super) struct ReportBounce {
    /// The events URL of the SMTP provider.
    #[arg(long, value_name = "URL")]
    url: String,
    /// A file with the provider's events.secret.
    #[arg(long, value_name = "FILE")]
    secret_file: PathBuf,
    /// The envelope recipient of the bounce.
    ///
    /// Default: the address in the header X-Original-To, Delivered-To, Envelope-To or To.
    #[arg(long, value_name = "ADDRESS")]
    recipient: Option<String>,
    /// Certificates (PEM) to trust besides the public ones.
    #[arg(long, value_name = "FILE")]
    ca_file: Option<PathBuf>,
}

impl ReportBounce {
    pub(super) async fn run(&self) -> Result<ExitStatus, CommandError> {
        // Every error exits as a temporary failure, even a wrong URL or secret. With any other exit code, the mail
        // server would discard the bounce. Success prints nothing, since some mail servers treat output as a failure.
        let Err(reason) = self.forward().await else { return Ok(ExitStatus::Done) };
        output::print_note(&reason).ok();
        Ok(ExitStatus::TryAgain)
    }

    async fn forward(&self) -> Result<u64, String> {
        let email = self.read_email().map_err(|error| format!("cannot read standard input: {error}"))?;
        let url = Url::parse(&self.url).ok().filter(|url| matches!(url.scheme(), "http" | "https"));
        let url = url.ok_or("--url: expected an http:// or https:// URL")?;
        let secret =
            self.secret().map_err(|reason| format!("--secret-file {}: {reason}", show_file(&self.secret_file)))?;
        let ca = self.ca_file.as_ref().map(Pem::from);
        let forwarder = BounceForwarder::new(url, secret, ca.as_ref()).map_err(|error| error.to_string())?;
        forwarder.forward(email).await.map_err(|error| error.to_string())
    }

    fn secret(&self) -> Result<WebhookSecret, String> {
        let secret = read_secret(&self.secret_file).map_err(|error| error.to_string())?.ok_or("the file is empty")?;
        Ok(WebhookSecret::parse(secret.expose_secret())?)
    }

    /// Reads the email up to the size limit. The rest is read and discarded, so that the mail server sees no broken
    /// pipe.
    fn read_email(&self) -> io::Result<Vec<u8>> {
        // The email becomes the body of a signed request to the events URL, which also takes events as JSON. Always
        // prepend the `X-Original-To` header, so that the body is never valid JSON. Otherwise somebody could mail us
        // JSON with forged delivery events, and this command would sign it. The signature does not cover the content
        // type, so the service could accept that JSON as real delivery events.
        let recipient = self.recipient.as_deref().unwrap_or_default().replace(char::is_control, "");
        let mut email = format!("X-Original-To: {recipient}\n").into_bytes();
        let mut input = io::stdin().lock();
        input.by_ref().take(BounceForwarder::MAX_EMAIL_BYTES as u64).read_to_end(&mut email)?;
        io::copy(&mut input, &mut io::sink())?;
        Ok(email)
    }
}
