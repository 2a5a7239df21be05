//! Sends the email of an invoice through Postrider, and follows it: send-invoice INVOICE[:REVISION] RECIPIENT [PDF]
//!
//! Reads POSTRIDER_ADDRESS, POSTRIDER_CA_FILE and POSTRIDER_API_KEY.

use std::{
    env,
    error::Error,
    fs,
    time::{Duration, Instant},
};

use postrider::{
    Attachment, Email, EmailResult, GetStatusRequest, Mailbox, SendEmailRequest,
    email_service_client::EmailServiceClient,
};
use tonic::{
    Code, Request, Response, Status,
    metadata::AsciiMetadataValue,
    service::{Interceptor, interceptor::InterceptedService},
    transport::{Certificate, Channel, ClientTlsConfig},
};
use tonic_types::StatusExt as _;

mod postrider {
    tonic::include_proto!("postrider.v1");
}

/// No attempt starts after this time. A longer wait, such as that for tomorrow's quota, is left to the caller.
const RETRY_FOR: Duration = Duration::from_secs(20);
const ATTEMPT_TIMEOUT: Duration = Duration::from_secs(5);
const MAX_BACKOFF: Duration = Duration::from_secs(2);
/// An email can be pending for hours while its providers are down.
const POLL_FOR: Duration = Duration::from_secs(300);
const MAX_POLL_DELAY: Duration = Duration::from_secs(30);
/// Without pings, calls keep using the connection to a machine that has vanished.
const PING_INTERVAL: Duration = Duration::from_secs(30);

type Emails = EmailServiceClient<InterceptedService<Channel, Authorization>>;

/// Adds the API key to every call.
#[derive(Clone)]
struct Authorization(Option<AsciiMetadataValue>);

impl Interceptor for Authorization {
    fn call(&mut self, mut request: Request<()>) -> Result<Request<()>, Status> {
        if let Some(value) = &self.0 {
            request.metadata_mut().insert("authorization", value.clone());
        }
        Ok(request)
    }
}

/// A client for the whole application. It reconnects by itself.
fn connect() -> Result<Emails, Box<dyn Error>> {
    let variable = |name| env::var(name).ok().filter(|value| !value.is_empty());
    let endpoint = Channel::from_shared(variable("POSTRIDER_ADDRESS").unwrap_or("http://127.0.0.1:50051".into()))?;
    let endpoint = match endpoint.uri().scheme_str() {
        Some("https") => endpoint.tls_config(match variable("POSTRIDER_CA_FILE") {
            Some(file) => ClientTlsConfig::new().ca_certificate(Certificate::from_pem(fs::read(file)?)),
            None => ClientTlsConfig::new().with_webpki_roots(),
        })?,
        Some("http") => endpoint,
        _ => Err("POSTRIDER_ADDRESS must begin with https:// or http://")?,
    };
    let key = variable("POSTRIDER_API_KEY").map(|key| format!("Bearer {key}").parse()).transpose()?;
    let channel = endpoint.connect_timeout(ATTEMPT_TIMEOUT).http2_keep_alive_interval(PING_INTERVAL).connect_lazy();
    Ok(EmailServiceClient::with_interceptor(channel, Authorization(key)))
}

/// Returns the message ID. The idempotency key makes retries safe.
async fn send(emails: &Emails, email: &SendEmailRequest) -> Result<String, Status> {
    match with_retries(email, |request| async { emails.clone().send_email(request).await }).await {
        Ok(response) => Ok(response.message_id),
        // An earlier call with this key was accepted, for example with a PDF that was rendered at another time.
        Err(status) if status.code() == Code::AlreadyExists => {
            let earlier = status.get_details_resource_info().ok_or(status)?;
            eprintln!("{} was accepted earlier with other content, so this is not sent", earlier.resource_name);
            Ok(earlier.resource_name)
        }
        Err(status) => Err(status),
    }
}

/// Polls until the message is not pending, or `POLL_FOR` has passed. A pending email can still be sent.
///
/// It keeps polling during an outage of Postrider, and returns the last error if the time runs out.
async fn follow(emails: &Emails, message_id: String) -> Result<EmailResult, Status> {
    let query = GetStatusRequest { message_id, ..Default::default() };
    let start = Instant::now();
    let mut delay = Duration::from_secs(1);
    loop {
        let answer = with_retries(&query, |request| async { emails.clone().get_status(request).await }).await;
        let has_time = start.elapsed() < POLL_FOR;
        match answer.map(|message| message.result()) {
            Ok(EmailResult::Pending) if has_time => {}
            Err(status) if has_time && is_retryable(&status) => {}
            outcome => return outcome,
        }
        tokio::time::sleep(delay).await;
        delay = MAX_POLL_DELAY.min(delay * 2);
    }
}

/// Makes a call and retries it, since tonic reads no service config.
async fn with_retries<M: Clone, R, F>(message: &M, call: impl Fn(Request<M>) -> F) -> Result<R, Status>
where
    F: Future<Output = Result<Response<R>, Status>>,
{
    let start = Instant::now();
    let mut backoff = Duration::from_millis(200);
    loop {
        let mut request = Request::new(message.clone());
        request.set_timeout(ATTEMPT_TIMEOUT);
        let status = match call(request).await {
            Ok(response) => return Ok(response.into_inner()),
            Err(status) => status,
        };
        let delay = status.get_details_retry_info().and_then(|info| info.retry_delay).unwrap_or(backoff);
        if !is_retryable(&status) || start.elapsed() + delay > RETRY_FOR {
            return Err(status);
        }
        tokio::time::sleep(delay).await;
        backoff = MAX_BACKOFF.min(backoff * 2);
    }
}

/// tonic's own words for a connection that was lost and a deadline that passed are Unknown and Cancelled.
fn is_retryable(status: &Status) -> bool {
    let code = status.code();
    matches!(
        code,
        Code::Unavailable | Code::DeadlineExceeded | Code::ResourceExhausted | Code::Unknown | Code::Cancelled
    )
}

#[tokio::main]
async fn main() -> Result<(), Box<dyn Error>> {
    let mut args = env::args().skip(1);
    let (Some(invoice), Some(recipient)) = (args.next(), args.next()) else {
        return Err("send-invoice INVOICE[:REVISION] RECIPIENT [PDF]".into());
    };
    let (invoice, revision) = invoice.split_once(':').unwrap_or((invoice.as_str(), "1"));
    let pdf = args.next().map(fs::read).transpose()?;
    let attachment =
        pdf.map(|content| Attachment { filename: format!("{invoice}.pdf"), content, ..Default::default() });
    let request = SendEmailRequest {
        // No address in the key: erasing the person would delete such a key, and a retry would mail them again.
        // To send an invoice to a corrected address, raise its revision.
        idempotency_key: format!("invoice-{invoice}:{revision}"),
        email: Some(Email {
            from: Some(Mailbox { address: "billing@shop.example".into(), name: "Shop".into() }),
            to: vec![Mailbox { address: recipient, name: String::new() }],
            subject: format!("Your invoice {invoice}"),
            text: "It is attached.".into(),
            document_type: "INVOICE".into(),
            attachments: attachment.into_iter().collect(),
            ..Default::default()
        }),
        ..Default::default()
    };
    let emails = connect()?;
    let message_id = match send(&emails, &request).await {
        Ok(message_id) => message_id,
        Err(status) => {
            for violation in status.get_details_bad_request().into_iter().flat_map(|bad| bad.field_violations) {
                println!("{}: {}", violation.field, violation.description);
            }
            return Err(format!("{:?}: {}", status.code(), status.message()).into());
        }
    };
    println!("{message_id}");
    let result = follow(&emails, message_id).await?;
    println!("{}", result.as_str_name());
    if !matches!(result, EmailResult::Sent | EmailResult::Delivered) {
        return Err("the email is not confirmed as sent".into());
    }
    Ok(())
}
