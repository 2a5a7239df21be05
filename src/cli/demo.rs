//! `postrider demo`: sends emails while a provider fails and recovers, and checks every inbox.

use std::{collections::HashMap, convert::Infallible, fmt, time::Duration};

use bytes::Bytes;
use clap::Args;
use time::OffsetDateTime;
use tokio::{task::JoinSet, time::Instant};
use tonic::transport::Channel;

use super::{
    CommandError, ExitStatus,
    dev::{BACKUP, LocalSystem, PRIMARY, SPARE},
    output,
};
use crate::{
    config::{Telemetry, Web},
    message::counted,
    proto::v1::{
        self, GetStatusRequest, email_service_client::EmailServiceClient,
        operator_service_client::OperatorServiceClient,
    },
    sandbox::{Inbox, http::Fault},
    telemetry,
};

/// An email with its own recipient and idempotency key, and an invoice attached.
fn request(nth: u32) -> v1::SendEmailRequest {
    let mailbox = |address: String, name: &str| v1::Mailbox { address, name: name.to_owned() };
    let invoice = v1::Attachment {
        filename: format!("invoice-{nth}.pdf"),
        content_type: "application/pdf".to_owned(),
        content: invoice(nth),
        content_id: String::new(),
    };
    let email = v1::Email {
        from: Some(mailbox("billing@shop.example".to_owned(), "The Shop")),
        to: vec![mailbox(format!("customer-{nth}@example.org"), "")],
        subject: format!("Your invoice {nth}"),
        text: "Dear customer,\n\nyour invoice is attached.\n".to_owned(),
        html: "<p>Dear customer,</p><p>your invoice is attached.</p>".to_owned(),
        attachments: vec![invoice],
        document_type: "INVOICE".to_owned(),
        ..v1::Email::default()
    };
    v1::SendEmailRequest {
        idempotency_key: format!("demo-invoice-{nth}"),
        email: Some(email),
        ..v1::SendEmailRequest::default()
    }
}

/// A small PDF of 16 KB.
fn invoice(nth: u32) -> Bytes {
    let mut pdf = format!("%PDF-1.4\n% Invoice {nth}\n").into_bytes();
    let line = format!("% {nth:0>60}\n");
    while pdf.len() < 16 * 1024 {
        pdf.extend_from_slice(line.as_bytes());
    }
    pdf.extend_from_slice(b"%%EOF\n");
    pdf.into()
}

/// Demonstrate a failover.
///
/// Sends 200 emails, lets a provider fail and recover, and checks every inbox. Also shows the
/// warning for a provider with a wrong password.
#[derive(Debug, Args)]
#[command(after_help = "\
Examples:
  postrider demo
  postrider demo --emails 1000 --rate 100")]
pub(super) struct Demo {
    /// Number of emails.
    #[arg(long, default_value_t = 200, value_parser = clap::value_parser!(u32).range(20..=100_000))]
    emails: u32,
    /// Emails per second.
    #[arg(long, default_value_t = 40, value_parser = clap::value_parser!(u32).range(1..=1000))]
    rate: u32,
}

/// The longest time from the last `SendEmail` to the last arrival: far more than the pauses between rounds.
const LONGEST: Duration = Duration::from_secs(60);

impl Demo {
    pub(super) async fn run(&self) -> Result<ExitStatus, CommandError> {
        let quiet = Telemetry { log_level: "error".into(), ..Telemetry::default() };
        let telemetry = telemetry::init(&quiet, &Web::default())
            .map_err(|error| CommandError::Usage(format!("telemetry: {error}")))?;
        output::print_result("Starting a private Postgres, three providers and Postrider …\n")?;
        let system = LocalSystem::start(None).await?;
        let (start, mut circuit) = (Instant::now(), Vec::new());
        let report = tokio::select! {
            report = self.run_script(&system, start) => report,
            never = watch_circuit(&system, start, &mut circuit) => match never {},
        };
        system.stop().await?;
        telemetry.shutdown().await;
        let mut report = report?;
        report.notes.extend(circuit);
        report.notes.sort_by_key(|(at, _)| *at);
        output::print_result(&report.to_string())?;
        if report.has_passed() { Ok(ExitStatus::Done) } else { Err(CommandError::other("the demo found a fault")) }
    }

    /// Sends at a steady rate. Meanwhile the first provider fails in two ways and recovers.
    async fn run_script(&self, system: &LocalSystem, start: Instant) -> Result<DemoReport, CommandError> {
        let client = EmailServiceClient::connect(format!("http://{}", system.app.address())).await;
        let client = client.map_err(|error| CommandError::Unavailable(error.to_string()))?;
        let mut report = DemoReport::default();
        let mut sends = JoinSet::new();
        let mut pace = tokio::time::interval(Duration::from_secs(1) / self.rate);
        for nth in 0..self.emails {
            pace.tick().await;
            if let Some((fault, words)) = self.fault_at(nth) {
                system.primary.set_fault(fault).map_err(CommandError::other)?;
                report.notes.push((start.elapsed(), words));
            }
            let mut client = client.clone();
            sends.spawn(async move {
                let response = client.send_email(request(nth)).await?.into_inner();
                Ok::<_, tonic::Status>((response.message_id, start.elapsed()))
            });
        }
        report.accepted = sends.join_all().await.into_iter().collect::<Result<_, _>>()?;
        // Each email has one recipient, so there is one arrival for each.
        let expected = u64::from(self.emails);
        if system.inbox.wait_until(|inbox| inbox.count() >= expected, LONGEST).await.is_err() {
            report.notes.push((start.elapsed(), "gave up waiting for the last emails"));
        }
        report.unsent = count_unsent(client, &report).await?;
        report.read_inbox(&system.inbox, start);
        report.warning = wait_for_warning(system).await?;
        Ok(report)
    }

    /// The change at the first provider before the email `nth`.
    fn fault_at(&self, nth: u32) -> Option<(Fault, &'static str)> {
        let part = |tenths: u32| self.emails * tenths / 10;
        match nth {
            n if n == part(3) => {
                Some((Fault::Status { code: 503, retry_after: None }, "primary breaks: it answers 503 to everything"))
            }
            n if n == part(5) => Some((Fault::Refuse, "primary breaks further: it refuses connections")),
            n if n == part(7) => Some((Fault::None, "primary works again")),
            _ => None,
        }
    }
}

/// Polls the status of each message until it is sent or the time is up: a message is settled shortly after it arrives.
async fn count_unsent(mut client: EmailServiceClient<Channel>, report: &DemoReport) -> Result<usize, CommandError> {
    let (deadline, mut unsent) = (Instant::now() + LONGEST, 0);
    for message_id in report.accepted.keys() {
        let request = GetStatusRequest { message_id: message_id.clone() };
        while client.get_status(request.clone()).await?.into_inner().status() != v1::Status::SuccessSent {
            if Instant::now() > deadline {
                unsent += 1;
                break;
            }
            tokio::time::sleep(Duration::from_millis(20)).await;
        }
    }
    Ok(unsent)
}

/// What the check of the third provider has found; `None` if it has found nothing in time.
async fn wait_for_warning(system: &LocalSystem) -> Result<Option<v1::ProviderProblem>, CommandError> {
    let client = OperatorServiceClient::connect(format!("http://{}", system.app.address())).await;
    let mut client = client.map_err(|error| CommandError::Unavailable(error.to_string()))?;
    let deadline = Instant::now() + LONGEST;
    loop {
        let providers = client.list_providers(v1::ListProvidersRequest {}).await?.into_inner().providers;
        let problem = providers.into_iter().find(|provider| provider.name == SPARE).and_then(|spare| spare.problem);
        if problem.is_some() || Instant::now() > deadline {
            return Ok(problem);
        }
        tokio::time::sleep(Duration::from_millis(20)).await;
    }
}

/// Notes each change of the first provider's circuit. It misses a change that is undone between two polls.
async fn watch_circuit(system: &LocalSystem, start: Instant, notes: &mut Vec<Note>) -> Infallible {
    let mut last = "closed";
    loop {
        tokio::time::sleep(Duration::from_millis(2)).await;
        let state = system.app.circuit_state(PRIMARY);
        let note = match state {
            _ if state == last => continue,
            "closed" => "circuit of primary is closed: it gets emails again",
            "open" => "circuit of primary is open: it gets no emails",
            _ => "circuit of primary is half-open: a few emails test it",
        };
        notes.push((start.elapsed(), note));
        last = state;
    }
}

/// The time since the start, and what happened then.
type Note = (Duration, &'static str);

/// What the demo observed.
#[derive(Default)]
struct DemoReport {
    /// When each message was accepted, by its ID.
    accepted: HashMap<String, Duration>,
    unsent: usize,
    notes: Vec<Note>,
    arrivals: Vec<Arrival>,
    /// The problem of the third provider.
    warning: Option<v1::ProviderProblem>,
}

/// An email in an inbox.
struct Arrival {
    message_id: String,
    provider: String,
    at: Duration,
    times: u32,
}

impl DemoReport {
    /// Adds the emails that arrived.
    fn read_inbox(&mut self, inbox: &Inbox, start: Instant) {
        let started_at = OffsetDateTime::now_utc() - start.elapsed();
        self.arrivals = inbox
            .all()
            .iter()
            .map(|mail| Arrival {
                message_id: mail.id().to_owned(),
                provider: mail.provider.to_string(),
                at: (mail.received_at - started_at).try_into().unwrap_or_default(),
                times: mail.repeats + 1,
            })
            .collect();
        if let Some(at) = self.through(BACKUP).map(|arrival| arrival.at).min() {
            self.notes.push((at, "first email through backup"));
        }
    }

    /// Whether every email is SUCCESS_SENT and arrived exactly once, both working providers were used, and the broken one
    /// was found.
    fn has_passed(&self) -> bool {
        let is_used = |provider| self.through(provider).next().is_some();
        self.warning.is_some() && self.unsent == 0 && self.misdelivered() == 0 && is_used(BACKUP) && is_used(PRIMARY)
    }

    /// Emails that did not arrive exactly once, and arrivals that belong to no email.
    fn misdelivered(&self) -> usize {
        let mut times: HashMap<&str, u32> = HashMap::new();
        for arrival in &self.arrivals {
            *times.entry(&arrival.message_id).or_default() += arrival.times;
        }
        let unexpected = times.keys().filter(|id| !self.accepted.contains_key(**id)).count();
        unexpected + self.accepted.keys().filter(|id| times.get(id.as_str()) != Some(&1)).count()
    }

    fn through(&self, provider: &str) -> impl Iterator<Item = &Arrival> {
        self.arrivals.iter().filter(move |arrival| arrival.provider == provider)
    }

    /// Times from the response of `SendEmail` to the arrival through this provider, shortest first.
    fn delays(&self, provider: &str) -> Vec<Duration> {
        let delay = |arrival: &Arrival| Some(arrival.at.saturating_sub(*self.accepted.get(&arrival.message_id)?));
        let mut delays: Vec<Duration> = self.through(provider).filter_map(delay).collect();
        delays.sort();
        delays
    }
}

impl fmt::Display for DemoReport {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        writeln!(f, "\nWhat happened, in seconds since the first SendEmail:\n")?;
        for (at, what) in &self.notes {
            writeln!(f, "  {:>7.3}  {what}", at.as_secs_f64())?;
        }
        writeln!(f, "\nEmails through each provider, and the time from the response of SendEmail to the inbox:\n")?;
        for (provider, kind) in [(PRIMARY, "http"), (BACKUP, "smtp")] {
            let delays = self.delays(provider);
            let ms = |delay: Option<&Duration>| delay.map_or(0.0, |delay| delay.as_secs_f64() * 1000.0);
            let (count, median, max) = (delays.len(), ms(delays.get(delays.len() / 2)), ms(delays.last()));
            writeln!(f, "  {provider:<8} {kind}  {count:>5} emails   median {median:>6.1} ms   longest {max:>6.1} ms")?;
        }
        writeln!(f, "\nThe third provider, {SPARE}, has a wrong password. No email was needed to find that out:\n")?;
        match &self.warning {
            Some(problem) => writeln!(f, "  Warning: {SPARE} does not work: {}\n  {}", problem.summary, problem.reply)?,
            None => writeln!(f, "  NO warning was given")?,
        }
        let total = self.accepted.len();
        let verdict = |bad: usize| {
            if bad == 0 { "yes".to_owned() } else { format!("NO, {}", counted(bad as u64, "is not", "are not")) }
        };
        writeln!(f, "\nAll {total} emails are SUCCESS_SENT: {}", verdict(self.unsent))?;
        writeln!(f, "Each is in exactly one inbox, exactly once: {}", verdict(self.misdelivered()))
    }
}
