//! The adapter of kind `smtp`: sends messages to an SMTP server.
//!
//! We use the addresses, commands and AUTH mechanisms of the `lettre` crate, but not its transport, its pool or its
//! connection. The transport's errors do not tell the stage of a failure, which decides whether the message may have
//! been sent. `AsyncSmtpConnection` does tell it, since each stage is a call of its own, but it has other limits:
//!
//! - It takes no TLS configuration of ours, and does not fall back to HELO.
//! - It reads no reply during the upload, and so misses a refusal there.
//! - It fails on a reply that is not UTF-8, and the reply's code is then lost.
//! - It awaits the reply to each command, so it cannot pipeline.
//! - It discards the greeting, and the `SIZE` that the server announces.
//!
//! Here a send owns its `ClientSession`. A session returns to the pool only if every command has its reply, so dropping
//! the future of a send closes the connection.

mod check;
mod classify;
mod connect;
mod connection_count;
mod dial;
mod dkim;
pub(super) mod events;
mod failure;
mod login;
mod message_data;
mod offer;
mod pool;
mod ramp_up;
mod recipients;
pub(super) mod refusal_reason;
pub(super) mod reply;
mod session;
mod stream;
mod timeouts;
mod transaction;
pub(super) mod verp;

use std::sync::Arc;

use futures_util::future::BoxFuture;
use parking_lot::Mutex;
use postrider_config as config;
use postrider_email::{
    delivery::{Check, Outcome, OutcomeClass, ProviderName, ProviderSignal},
    message::{EmailAddress, RecipientIndex, Requirement},
};
use postrider_monitoring::telemetry;
use postrider_net::outbound::SettingsError;
use tokio::time::Instant;

use self::{
    classify::{
        ClassifiedReply, classify, connection_limit_reached, connection_rate_exceeded, decline_over_limit,
        may_be_connection_limit, signal_priority,
    },
    connect::SmtpServer,
    dkim::Keys,
    failure::{LocalRefusal, SmtpFailure, Stage},
    message_data::MessageData,
    offer::{Answer, EnvelopeOffer, ReadySession},
    pool::SessionPool,
    recipients::TransactionResult,
    session::ClientSession,
    timeouts::{SmtpTimeouts, StageTimeouts},
    transaction::PipeliningSupport,
    verp::Verp,
};
use super::{Capabilities, LoginGate, Provider, SendRequest, form::with_repairs};

/// An account at an SMTP server.
pub struct SmtpProvider {
    name: ProviderName,
    capabilities: Capabilities,
    server: SmtpServer,
    keys: Keys,
    /// The header lines that each email gets.
    headers: Vec<String>,
    verp: Option<Verp>,
    /// Whether a mapping reads the relay's events. Those of a relay that gives no IDs can only name the Message-ID.
    has_webhook: bool,
    pool: Arc<SessionPool>,
    pipelining: PipeliningSupport,
    timeouts: SmtpTimeouts,
    /// See [`Provider::take_announced_size`].
    announced_size: Mutex<Option<u64>>,
}

impl SmtpProvider {
    /// Creates the adapter. Reads the files that the settings name; opens no connection.
    pub fn new(name: ProviderName, settings: &config::SmtpProvider) -> Result<Self, SettingsError> {
        Ok(Self {
            // No limits are declared here. The server's SIZE and extensions are known only once we are connected. The
            // number of recipients needs no limit, because a long list is split into several envelopes.
            capabilities: Capabilities { originals: Some(Requirement::Utf8Headers), ..Capabilities::unlimited() },
            server: SmtpServer::new(&name, settings)?,
            keys: Keys::read(&settings.dkim)?,
            headers: settings.headers.clone(),
            verp: None,
            has_webhook: settings.mapping.is_some(),
            pool: SessionPool::new(settings.idle, settings.connection_age, settings.messages_per_connection),
            pipelining: PipeliningSupport::default(),
            timeouts: SmtpTimeouts::new(settings),
            announced_size: Mutex::default(),
            name,
        })
    }

    /// Turns on VERP: each message gets an envelope sender (return path) that identifies the message.
    pub(super) fn with_verp(self, verp: Option<Verp>) -> Self {
        Self { verp, ..self }
    }

    /// Sets the address under which all emails are sent.
    pub(super) fn with_sender(self, sender: Option<EmailAddress>) -> Self {
        Self { capabilities: Capabilities { sender, ..self.capabilities }, ..self }
    }
}

impl Provider for SmtpProvider {
    fn name(&self) -> &ProviderName {
        &self.name
    }

    fn capabilities(&self) -> &Capabilities {
        &self.capabilities
    }

    fn send(&self, request: SendRequest) -> BoxFuture<'_, Outcome> {
        Box::pin(self.prepare_and_deliver(request))
    }

    fn check(&self) -> BoxFuture<'_, Check> {
        Box::pin(self.check_server())
    }

    fn take_announced_size(&self) -> Option<u64> {
        self.announced_size.lock().take()
    }

    fn login_gate(&self) -> Option<&LoginGate> {
        Some(&self.server.login_gate)
    }

    fn retire(&self) {
        self.pool.retire();
    }
}

impl SmtpProvider {
    async fn prepare_and_deliver(&self, mut request: SendRequest) -> Outcome {
        request.progress.begin_call();
        telemetry::record_server(&self.server.host, self.server.port);
        let message = match self.prepare(&mut request, &self.capabilities).await {
            Ok(message) => message,
            Err(classified) => return TransactionResult::uniform(&request.recipients, classified).outcome,
        };
        self.deliver(&request, message).await
    }

    /// Renders and signs the message. For a MIME email, chooses the original or the converted form, depending on the
    /// server's capabilities.
    async fn prepare(
        &self,
        request: &mut SendRequest,
        capabilities: &Capabilities,
    ) -> Result<MessageData, ClassifiedReply> {
        if request.progress.extend(request.deadline) <= Instant::now() {
            return Err(classify_local(LocalRefusal::DeadlinePassed));
        }
        let repairs =
            request.choose_form(capabilities).await.map_err(|error| classify_local(LocalRefusal::Conversion(error)))?;
        let mut message =
            MessageData::new(request, &self.keys, &self.server.host, &self.headers).map_err(classify_local)?;
        message.repairs = repairs;
        if let Some(sender) = self.verp.as_ref().and_then(|verp| verp.sender(&request.message)) {
            message.from = sender;
        }
        Ok(message)
    }

    /// Sends the message in as many envelopes as needed.
    async fn deliver(&self, request: &SendRequest, mut message: MessageData) -> Outcome {
        let mut outcome =
            Outcome { verdicts: Vec::new(), provider_message_id: None, signal: ProviderSignal::Neutral, cause: None };
        let mut remaining = request.recipients.clone();
        while !remaining.is_empty() {
            // The server has finished any earlier envelope, so each one gets the failover timeouts in full.
            let timeouts = self.timeouts.start(request.failover_timeouts, request.deadline, request.progress.clone());
            let transaction = self.deliver_envelope(request, &mut message, &remaining, &timeouts).await;
            let part = decline_over_limit(transaction.outcome);
            remaining = transaction.remaining;
            if part.signal != ProviderSignal::Healthy {
                self.server.dialer.avoid_address_of(&timeouts);
            }
            outcome.verdicts.extend(part.verdicts);
            if signal_priority(part.signal) > signal_priority(outcome.signal) {
                outcome.signal = part.signal;
                outcome.cause = part.cause;
            }
            outcome.provider_message_id = outcome.provider_message_id.or(part.provider_message_id);
        }
        if self.has_webhook && outcome.provider_message_id.is_none() && outcome.has_class(OutcomeClass::Accepted) {
            outcome.provider_message_id = message.internet_message_id();
        }
        with_repairs(outcome, message.email(), &message.repairs)
    }

    /// Sends one envelope. If the server does not support this form of a MIME email, `message` is replaced by one that
    /// it supports.
    async fn deliver_envelope(
        &self,
        request: &SendRequest,
        message: &mut MessageData,
        recipients: &[RecipientIndex],
        timeouts: &StageTimeouts,
    ) -> TransactionResult {
        let offer = EnvelopeOffer { provider: self, request, message, recipients, timeouts };
        let ReadySession { mut session, envelope, form } = match offer.run().await {
            Answer::Ready(ready) => *ready,
            Answer::Ended(result) => return result,
        };
        if let Some(form) = form {
            *message = form;
        }
        let result = session.complete(message, envelope, timeouts).await;
        self.pool.return_session(session, &result.outcome);
        result
    }

    /// Opens a connection.
    ///
    /// The server may refuse it because of its connection limit. If one of our other connections belongs to a check or
    /// has just sent QUIT, this waits until that one is closed, and then tries again. If the server refuses again, its
    /// text often does not say why. The refusal then counts as the connection limit if the server still works on our
    /// other connections, and otherwise as an outage. A limit on the rate of connections leaves those in use too.
    async fn open(&self, timeouts: &StageTimeouts) -> Result<ClientSession, ClassifiedReply> {
        let completed_commands = self.pool.completed_commands();
        let connection_guard = self.pool.count_connection();
        let checks_ended = self.pool.checks_ended();
        let latest_end = timeouts.latest_end(Stage::Banner);
        let mut opened = self.server.open(timeouts).await;
        if opened.as_ref().is_err_and(may_be_connection_limit)
            && self.pool.wait_for_checks(checks_ended, latest_end).await
        {
            opened = self.server.open(timeouts).await;
        }
        if opened.as_ref().is_err_and(may_be_connection_limit) && self.pool.wait_for_quitting(latest_end).await {
            opened = self.server.open(timeouts).await;
        }
        let failure = match opened {
            Ok(session) => return Ok(ClientSession { connection_guard: Some(connection_guard), ..session }),
            Err(failure) => failure,
        };
        drop(connection_guard);
        let rate_exceeded = connection_rate_exceeded(&failure);
        let may_be_limit = rate_exceeded.is_some() || may_be_connection_limit(&failure);
        let classified = rate_exceeded.unwrap_or_else(|| classify(&failure));
        let is_connection_limit = matches!(classified.signal, ProviderSignal::ConnectionLimit { .. })
            || (may_be_limit
                && self.pool.other_connections_work(completed_commands, timeouts.until(Stage::Connect)).await);
        Err(if is_connection_limit { connection_limit_reached(&failure, self.pool.connections()) } else { classified })
    }
}

fn classify_local(refusal: LocalRefusal) -> ClassifiedReply {
    classify(&SmtpFailure::local(Stage::Connect, refusal))
}
