//! `postrider demo`: sends emails while a provider fails in several ways and recovers, and checks every inbox.
//!
//! The chain has three test providers: `primary` (the first), `backup`, and `spare` (the third), which has a wrong
//! password.

mod report;

use std::{convert::Infallible, time::Duration};

use bytes::Bytes;
use clap::Args;
use postrider_config::{Telemetry, Web};
use postrider_devtools::sandbox::{AddressPattern, DeliveryFault, http::Fault, smtp};
use postrider_email::delivery::ProviderName;
use postrider_monitoring::telemetry;
use postrider_proto::v1::{
    self, GetStatusRequest, email_service_client::EmailServiceClient, operator_service_client::OperatorServiceClient,
};
use postrider_shared_health::{Demotion, DemotionReason};
use tokio::{task::JoinSet, time::Instant};
use tonic::transport::Channel;

use self::report::{AcceptedEmail, DemoReport, Note};
use super::{
    CommandError, ExitStatus,
    dev::{LocalSystem, PRIMARY, SPARE},
    output,
};

/// The domains of most recipients. The demo needs several unrelated ones: if emails were late at only a few domains,
/// the provider would be demoted only for those.
const USUAL_DOMAINS: &[&str] =
    &["example.org", "example.net", "example.com", "inbox.example", "post.example", "letters.example"];

/// The domain that blocks the first provider.
const BLOCKING_DOMAIN: &str = "mail.example";

/// The time between two emails while the demo waits for a demotion or its end.
const SEND_INTERVAL: Duration = Duration::from_millis(50);

/// How many emails are sent after a demotion, while the fault lasts.
const EMAILS_AFTER_DEMOTION: u32 = 5;

/// An email with its own idempotency key, and an invoice attached.
fn request(index: u32, recipient: &str) -> v1::SendEmailRequest {
    let invoice = v1::Attachment {
        filename: format!("invoice-{index}.pdf"),
        content_type: "application/pdf".to_owned(),
        content: invoice(index),
        content_id: String::new(),
    };
    let email = v1::Email {
        from: Some(mailbox("billing@shop.example".to_owned(), "The Shop")),
        to: vec![mailbox(recipient.to_owned(), "")],
        subject: format!("Your invoice {index}"),
        text: "Dear customer,\n\nyour invoice is attached.\n".to_owned(),
        html: "<p>Dear customer,</p><p>your invoice is attached.</p>".to_owned(),
        attachments: vec![invoice],
        document_type: "INVOICE".to_owned(),
        ..v1::Email::default()
    };
    v1::SendEmailRequest {
        idempotency_key: format!("demo-invoice-{index}"),
        email: Some(email),
        ..v1::SendEmailRequest::default()
    }
}

fn mailbox(address: String, name: &str) -> v1::Mailbox {
    v1::Mailbox { address, name: name.to_owned() }
}

/// A small PDF of 16 KB.
fn invoice(index: u32) -> Bytes {
    let mut pdf = format!("%PDF-1.4\n% Invoice {index}\n").into_bytes();
    let line = format!("% {index:0>60}\n");
    while pdf.len() < 16 * 1024 {
        pdf.extend_from_slice(line.as_bytes());
    }
    pdf.extend_from_slice(b"%%EOF\n");
    pdf.into()
}

/// Demonstrate a failover.
///
/// Sends 200 emails while a provider fails and recovers. Sends some more while a domain blocks it
/// and the backup is throttled, and while it accepts emails without delivering them. Then checks
/// every inbox. Also shows the warning for a provider with a wrong password.
#[derive(Debug, Args)]
#[command(after_help = "\
Examples:
  postrider demo
  postrider demo --emails 1000 --rate 100")]
pub(super) struct Demo {
    /// Number of emails during the first failure.
    #[arg(long, default_value_t = 200, value_parser = clap::value_parser!(u32).range(20..=100_000))]
    emails: u32,
    /// Emails per second.
    #[arg(long, default_value_t = 40, value_parser = clap::value_parser!(u32).range(1..=1000))]
    rate: u32,
}

/// The timeout of each wait in the demo. It is far longer than a quick retry.
const WAIT_TIMEOUT: Duration = Duration::from_secs(60);

impl Demo {
    pub(super) async fn run(&self) -> Result<ExitStatus, CommandError> {
        let quiet = Telemetry { log_level: "error".into(), ..Telemetry::default() };
        let telemetry = telemetry::init(&quiet, &Web::default())
            .map_err(|error| CommandError::Usage(format!("telemetry: {error}")))?;
        output::print_result("Starting a private Postgres, three providers and Postrider …\n")?;
        let system = LocalSystem::start_demo().await?;
        let start = Instant::now();
        let mut circuit_notes = Vec::new();
        let report = tokio::select! {
            report = self.run_script(&system, start) => report,
            never = watch_circuit(&system, start, &mut circuit_notes) => match never {},
        };
        system.stop().await?;
        telemetry.shutdown().await;
        let mut report = report?;
        report.notes.extend(circuit_notes);
        report.notes.sort_by_key(|(at, _)| *at);
        output::print_result(&report.to_string())?;
        if report.has_passed() { Ok(ExitStatus::Done) } else { Err(CommandError::other("the demo found a fault")) }
    }

    async fn run_script(&self, system: &LocalSystem, start: Instant) -> Result<DemoReport, CommandError> {
        let endpoint = Channel::from_shared(format!("http://{}", system.app.address())).map_err(CommandError::other)?;
        let channel = endpoint.connect().await.map_err(|error| CommandError::Unavailable(error.to_string()))?;
        let client = EmailServiceClient::new(channel.clone());
        let operator = OperatorServiceClient::new(channel);
        let mut script = Script { system, client, operator, start, report: DemoReport::default() };
        self.run_outage(&mut script).await?;
        script.send_until_primary_has_delivered().await?;
        script.run_domain_block().await?;
        script.run_throttled_backup().await?;
        script.run_stall().await?;
        let mut report = script.report;
        report.unsent = count_unsent(script.client, &report).await?;
        report.read_inbox(&system.inbox, start);
        report.warning = wait_for_warning(script.operator).await?;
        Ok(report)
    }

    /// Sends at a steady rate. Meanwhile the first provider fails in two ways and recovers.
    async fn run_outage(&self, script: &mut Script<'_>) -> Result<(), CommandError> {
        let mut sends = JoinSet::new();
        let mut pace = tokio::time::interval(Duration::from_secs(1) / self.rate);
        for index in 0..self.emails {
            pace.tick().await;
            if let Some((fault, text)) = self.fault_at(index) {
                script.switch_to(fault, text)?;
            }
            sends.spawn(send(script.client.clone(), index, USUAL_DOMAINS, script.start));
        }
        script.report.accepted = sends.join_all().await.into_iter().collect::<Result<_, _>>()?;
        script.wait_for_arrivals().await;
        Ok(())
    }

    /// The fault that the first provider switches to just before email `index`, if any, with its text for the report.
    fn fault_at(&self, index: u32) -> Option<(Fault, &'static str)> {
        if index == self.emails * 3 / 10 {
            Some((Fault::Status { code: 503, retry_after: None }, "primary breaks: it answers 503 to everything"))
        } else if index == self.emails * 5 / 10 {
            Some((Fault::Refuse, "primary breaks further: it refuses connections"))
        } else if index == self.emails * 7 / 10 {
            Some((Fault::None, "primary works again"))
        } else {
            None
        }
    }
}

/// The running demo.
struct Script<'a> {
    system: &'a LocalSystem,
    client: EmailServiceClient<Channel>,
    operator: OperatorServiceClient<Channel>,
    start: Instant,
    report: DemoReport,
}

impl Script<'_> {
    /// Sends until the first provider has reported a delivery at each of the usual domains. The demo later makes that
    /// provider accept emails without delivering them, and expects it to be demoted for missing delivery events
    /// ("silence"). Only domains to which it has delivered before count for that.
    async fn send_until_primary_has_delivered(&mut self) -> Result<(), CommandError> {
        let deadline = Instant::now() + WAIT_TIMEOUT;
        for domain in USUAL_DOMAINS {
            let request = v1::ListMessagesRequest {
                filter: Some(v1::MessageFilter {
                    provider: PRIMARY.to_owned(),
                    recipient_domain: (*domain).to_owned(),
                    delivery: v1::DeliveryFilter::Delivered.into(),
                    ..v1::MessageFilter::default()
                }),
                page_size: 1,
                ..v1::ListMessagesRequest::default()
            };
            while self.operator.list_messages(request.clone()).await?.into_inner().messages.is_empty() {
                if Instant::now() > deadline {
                    self.give_up("gave up waiting for primary to report a delivery");
                    return Ok(());
                }
                self.send_next(USUAL_DOMAINS).await?;
            }
        }
        Ok(())
    }

    /// One domain blocks the first provider. The emails that bounce are sent again through another provider, because
    /// the demo turns on `policy.resend_blocked`.
    async fn run_domain_block(&mut self) -> Result<(), CommandError> {
        // On a busy machine, events can be so late that the provider is demoted already. Wait until that ends.
        self.send_until(USUAL_DOMAINS, <[Demotion]>::is_empty).await?;
        let fault = DeliveryFault::Blocked(AddressPattern::new(&format!("*@{BLOCKING_DOMAIN}")));
        self.switch_to(Fault::Delivery(fault), &format!("{BLOCKING_DOMAIN} blocks the IP address of primary"))?;
        self.send_until_demoted(&[BLOCKING_DOMAIN], |_| true).await?;
        if self.wait_for_arrivals().await {
            self.note("the emails that bounced were sent again through backup");
        }
        Ok(())
    }

    /// The backup is throttled while the domain still blocks the first provider, so emails to that domain wait.
    async fn run_throttled_backup(&mut self) -> Result<(), CommandError> {
        let reply = smtp::Reply::new(454, "Throttling failure: Maximum sending rate exceeded");
        self.system.backup.set_fault(smtp::Fault::Status { stage: smtp::Stage::Mail, reply })?;
        self.note("backup is throttled");
        let deadline = Instant::now() + WAIT_TIMEOUT;
        loop {
            let message_id = self.send_next(&[BLOCKING_DOMAIN]).await?;
            let status =
                self.client.get_status(GetStatusRequest { message_id, ..Default::default() }).await?.into_inner();
            if status.skipped.iter().any(|skip| skip.provider == PRIMARY && skip.until.is_some()) {
                self.note(&format!("an email to {BLOCKING_DOMAIN} waits: {}", status.waiting_for));
                break;
            }
            if Instant::now() > deadline {
                self.give_up("gave up waiting for an email that waits for backup");
                break;
            }
        }
        self.system.backup.set_fault(smtp::Fault::None)?;
        self.note("backup takes emails again");
        if self.wait_for_arrivals().await {
            self.note("the emails that waited have arrived");
        }
        Ok(())
    }

    /// Makes the first provider accept emails without delivering them until it is demoted, then lets it recover.
    async fn run_stall(&mut self) -> Result<(), CommandError> {
        let text = "primary goes silent: it accepts emails and delivers none";
        self.switch_to(Fault::Delivery(DeliveryFault::Stall), text)?;
        self.send_until_demoted(USUAL_DOMAINS, is_silent).await?;
        self.switch_to(Fault::None, "primary works again, and delivers the emails that it has held")?;
        if self.send_until(USUAL_DOMAINS, |demotions| !demotions.iter().any(is_silent)).await? {
            self.note("primary has passed its trials: it gets emails again");
        }
        self.wait_for_arrivals().await;
        Ok(())
    }

    /// Sends until the first provider has a demotion that matches `is_expected`, then sends a few more emails.
    async fn send_until_demoted(
        &mut self,
        domains: &'static [&'static str],
        is_expected: impl Fn(&Demotion) -> bool,
    ) -> Result<(), CommandError> {
        self.send_until(domains, |demotions| demotions.iter().any(&is_expected)).await?;
        if let Some(demotion) = self.demotions().into_iter().find(is_expected) {
            self.note(&format!("primary is demoted for {}: {}", demotion.scope, demotion.evidence()));
        }
        for _ in 0..EMAILS_AFTER_DEMOTION {
            self.send_next(domains).await?;
        }
        Ok(())
    }

    /// Sends until the demotions of the first provider meet the condition. Returns whether they did in time.
    async fn send_until(
        &mut self,
        domains: &'static [&'static str],
        condition: impl Fn(&[Demotion]) -> bool,
    ) -> Result<bool, CommandError> {
        let deadline = Instant::now() + WAIT_TIMEOUT;
        while !condition(&self.demotions()) {
            if Instant::now() > deadline {
                self.give_up("gave up waiting for a demotion to begin or end");
                return Ok(false);
            }
            self.send_next(domains).await?;
        }
        Ok(true)
    }

    /// Sends one email, and returns its message ID.
    async fn send_next(&mut self, domains: &'static [&'static str]) -> Result<String, CommandError> {
        let index = u32::try_from(self.report.accepted.len()).map_err(CommandError::other)?;
        let (recipient, accepted) = send(self.client.clone(), index, domains, self.start).await?;
        let message_id = accepted.message_id.clone();
        self.report.accepted.insert(recipient, accepted);
        tokio::time::sleep(SEND_INTERVAL).await;
        Ok(message_id)
    }

    /// Waits until as many emails have arrived as were sent. Returns `false` on a timeout.
    async fn wait_for_arrivals(&mut self) -> bool {
        let expected = self.report.accepted.len() as u64;
        let have_arrived = self.system.inbox.wait_until(|inbox| inbox.count() >= expected, WAIT_TIMEOUT).await.is_ok();
        if !have_arrived {
            self.give_up("gave up waiting for the last emails");
        }
        have_arrived
    }

    fn demotions(&self) -> Vec<Demotion> {
        self.system.app.providers().provider(&ProviderName::new(PRIMARY)).unwrap_or_default().demotions
    }

    fn switch_to(&mut self, fault: Fault, text: &str) -> Result<(), CommandError> {
        self.system.primary.set_fault(fault)?;
        self.note(text);
        Ok(())
    }

    fn give_up(&mut self, text: &str) {
        self.report.has_given_up = true;
        self.note(text);
    }

    fn note(&mut self, text: &str) {
        self.report.notes.push((self.start.elapsed(), text.to_owned()));
    }
}

fn is_silent(demotion: &Demotion) -> bool {
    demotion.reason == DemotionReason::Silent && demotion.covers_all()
}

/// Sends an email to a unique recipient at one of `domains`, and returns that recipient.
async fn send(
    mut client: EmailServiceClient<Channel>,
    index: u32,
    domains: &'static [&'static str],
    start: Instant,
) -> Result<(String, AcceptedEmail), tonic::Status> {
    let recipient = format!("customer-{index}@{}", domains[index as usize % domains.len()]);
    let message_id = client.send_email(request(index, &recipient)).await?.into_inner().message_id;
    Ok((recipient, AcceptedEmail { message_id, at: start.elapsed() }))
}

/// Counts the messages that are not sent by the deadline. It polls, because a message is settled shortly after it
/// arrives.
async fn count_unsent(mut client: EmailServiceClient<Channel>, report: &DemoReport) -> Result<usize, CommandError> {
    let deadline = Instant::now() + WAIT_TIMEOUT;
    let mut unsent = 0;
    for AcceptedEmail { message_id, .. } in report.accepted.values() {
        let request = GetStatusRequest { message_id: message_id.clone(), ..Default::default() };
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

/// Waits for the check of the third provider to report a problem. Returns `None` on a timeout.
async fn wait_for_warning(
    mut client: OperatorServiceClient<Channel>,
) -> Result<Option<v1::ProviderProblem>, CommandError> {
    let deadline = Instant::now() + WAIT_TIMEOUT;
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
        notes.push((start.elapsed(), note.to_owned()));
        last = state;
    }
}
