//! Runs one SMTP session (RFC 5321): checks the order of commands and replies to them. Most refusals leave the session
//! open.

use std::{io, mem, net::SocketAddr, sync::Arc, time::Duration};

use http::HeaderMap;
use postrider_email::message::MessageId;
use postrider_intake::{self as intake, Caller, EmailSummary, IntakeResult, Protocol, RefusedCall, with_call_timeout};
use postrider_monitoring::telemetry;
use postrider_net::{
    UnauthenticatedConnection,
    smtp::{Command, LineError, SaslCredentials, SmtpStream, Syntax, Verb},
};
use tokio::net::TcpStream;
use tokio_util::sync::CancellationToken;
use tracing::{Instrument as _, Span};

use super::{
    SubmissionServer,
    login::Identity,
    outline::{self, Outline},
    reply::{self, ErrorReply},
    transaction::{ReceivedEmail, Transaction},
    wait::{SessionEnd, Timer},
};
use crate::{
    refusal::{ErrorReason, RequestRefusal},
    wrong_protocol::{Received, WrongProtocolLog},
};

/// A session is closed after this many refused logins.
const MAX_FAILED_LOGINS: u8 = 5;

/// How long a client has to read the last replies.
const REPLY_GRACE_PERIOD: Duration = Duration::from_secs(1);

/// Whether a connection has TLS.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Encryption {
    None,
    Tls,
}

/// An accepted connection, with the tokens that end it.
pub(super) struct SessionConnection {
    /// The client's address. It is used only in logs and refusal records. No decision depends on it, so a proxy in
    /// front need not pass it on.
    pub(super) address: SocketAddr,
    pub(super) encryption: Encryption,
    pub(super) wrong_protocol: Arc<WrongProtocolLog>,
    /// Until the client logs in, the connection may be evicted (closed) to make room for a new connection.
    pub(super) unauthenticated: Arc<UnauthenticatedConnection>,
    /// Canceled when the process stops.
    pub(super) stop: CancellationToken,
    /// Canceled when the shutdown timeout has passed, which also cuts off an email in progress.
    pub(super) stop_timed_out: CancellationToken,
}

pub(super) struct Session {
    server: Arc<SubmissionServer>,
    connection: SessionConnection,
    stream: SmtpStream,
    timer: Timer,
    /// The longest wait for a command.
    command_timeout: Duration,
    identity: Identity,
    /// Whether the client has sent no command since its TLS handshake.
    is_silent_after_handshake: bool,
    is_logged_in: bool,
    failed_logins: u8,
    transaction: Option<Transaction>,
    stage: Stage,
    /// Whether an email or a recipient was refused since the last MAIL.
    has_refusal: bool,
    outline: Outline,
    /// The refused recipients of the transaction. They are recorded when it ends, with the subject and IDs of its email.
    refused_recipients: Vec<(String, ErrorReply)>,
}

/// What a session is doing. It decides whether an error reply is recorded as a refused email.
#[derive(Clone, Copy)]
enum Stage {
    Idle,
    Login,
    /// A recipient was refused, and is in `refused_recipients`.
    Recipient,
    Email,
}

/// Why a command has not succeeded.
enum Failure {
    Refused(ErrorReply),
    SessionEnd(SessionEnd),
}

impl From<ErrorReply> for Failure {
    fn from(refusal: ErrorReply) -> Self {
        Self::Refused(refusal)
    }
}

impl From<SessionEnd> for Failure {
    fn from(end: SessionEnd) -> Self {
        Self::SessionEnd(end)
    }
}

impl Session {
    pub(super) fn new(server: Arc<SubmissionServer>, stream: TcpStream, connection: SessionConnection) -> Self {
        Self {
            stream: SmtpStream::new(Box::new(stream), Syntax::Lenient),
            timer: Timer::new(),
            command_timeout: server.call_timeout.min(server.idle_timeout),
            identity: Identity::new(None),
            is_silent_after_handshake: false,
            is_logged_in: false,
            failed_logins: 0,
            transaction: None,
            stage: Stage::Idle,
            has_refusal: false,
            outline: Outline::default(),
            refused_recipients: Vec::new(),
            server,
            connection,
        }
    }

    /// Serves the connection to its end.
    pub(super) async fn serve(mut self) {
        let evicted = self.connection.unauthenticated.evicted.clone();
        let stop_timed_out = self.connection.stop_timed_out.clone();
        let end = tokio::select! {
            biased;
            end = self.run() => end,
            () = evicted.cancelled() => SessionEnd::Full,
            () = stop_timed_out.cancelled() => SessionEnd::Stopping,
        };
        self.close(end).await;
    }

    /// Sends the reply that the server is full instead of the greeting, and closes the connection.
    pub(super) async fn refuse(mut self) {
        // A client connects in order to send an email, so record this as a refused email.
        self.stage = Stage::Email;
        let end = self.handshake_if_implicit_tls().await.err().unwrap_or(SessionEnd::Full);
        self.close(end).await;
    }

    async fn handshake_if_implicit_tls(&mut self) -> Result<(), SessionEnd> {
        match self.connection.encryption {
            Encryption::None => Ok(()),
            Encryption::Tls => self.handshake().await.inspect_err(|end| self.log_failed_handshake(end)),
        }
    }

    fn log_failed_handshake(&self, end: &SessionEnd) {
        let received = match end {
            SessionEnd::Broken(error) => Received::from_handshake_error(error),
            SessionEnd::TimedOut(_) => Some(Received::Nothing),
            SessionEnd::Replied | SessionEnd::Stopping | SessionEnd::Full => None,
        };
        if let Some(received) = received {
            self.log_wrong_protocol(received);
        }
    }

    fn log_wrong_protocol(&self, received: Received) {
        self.connection.wrong_protocol.record(self.connection.address, received);
    }

    async fn run(&mut self) -> SessionEnd {
        if let Err(end) = self.handshake_if_implicit_tls().await {
            return end;
        }
        self.stream.reply(format_args!("220 {} ESMTP Postrider", self.server.hostname));
        loop {
            match self.next_command().await {
                Ok(()) => {}
                Err(Failure::Refused(refusal)) => {
                    self.reply_refused(&refusal);
                    if refusal.ends_session() {
                        return SessionEnd::Replied;
                    }
                }
                Err(Failure::SessionEnd(end)) => return end,
            }
            if self.transaction.is_none() {
                self.record_refused_recipients();
                self.outline = Outline::default();
            }
            if self.failed_logins == MAX_FAILED_LOGINS {
                return SessionEnd::Replied;
            }
        }
    }

    async fn close(mut self, end: SessionEnd) {
        self.transaction = None;
        // Closing with unread input resets the connection, and the client may lose the 250 of its last email. A
        // shutdown can interrupt a client that is still sending, so the input is then read and discarded below.
        let may_have_input = matches!(end, SessionEnd::Stopping);
        match end {
            SessionEnd::Replied => {}
            // With TLS 1.2, Node.js looks at our certificate only after the handshake.
            SessionEnd::Broken(error) if self.is_silent_after_handshake => {
                let cause = "it hung up after the handshake: a probe, or it does not trust our certificate";
                self.connection.wrong_protocol.record_tls_fault(self.connection.address, cause, &error);
            }
            // The health probes of load balancers end this way every few seconds, so this is logged only at debug
            // level.
            SessionEnd::Broken(error) => {
                tracing::debug!(from = %self.connection.address, %error, "an SMTP session ended without QUIT");
            }
            SessionEnd::TimedOut(limit) => self.reply_refused(&ErrorReply::timed_out(limit)),
            SessionEnd::Stopping => self.reply_refused(&ErrorReply::stopping()),
            SessionEnd::Full => self.reply_refused(&ErrorReply::full()),
        }
        self.record_refused_recipients();
        let closing = async {
            if self.stream.close().await.is_ok() && may_have_input {
                self.stream.discard_input().await;
            }
        };
        // The accept loop waits until an evicted session has closed. So an evicted session gets no grace period, and
        // its last reply is sent only if it can be written immediately.
        tokio::select! {
            biased;
            _ = self.timer.within(REPLY_GRACE_PERIOD, closing) => {}
            () = self.connection.unauthenticated.evicted.cancelled() => {}
        }
    }

    fn reply_refused(&mut self, refusal: &ErrorReply) {
        let from = self.connection.address;
        self.failed_logins += u8::from(refusal.is_failed_login());
        if refusal.is_failed_login() && self.server.login_log_limiter.check().is_ok() {
            tracing::warn!(%from, reason = refusal.message, "an SMTP login was refused");
        } else {
            tracing::debug!(%from, code = refusal.code(), reason = refusal.reason.as_str(), "an SMTP client was refused");
        }
        telemetry::count_submission_reply(refusal.code(), refusal.reason.as_str(), 1);
        if refusal.is_server_error() || refusal.reason == ErrorReason::Overloaded {
            self.server.intake.calls().count_failed();
        }
        if self.refuses_an_email(refusal) {
            self.has_refusal = true;
            let emails = match self.stage {
                // An application whose key was removed never gets as far as its email.
                Stage::Login if refusal.reason == ErrorReason::CredentialsUnknown => vec![EmailSummary::default()],
                Stage::Login => Vec::new(),
                _ => vec![self.outline.summary()],
            };
            self.record(refusal, emails);
        }
        self.stream.reply(refusal);
    }

    fn record_refused_recipients(&mut self) {
        if self.refused_recipients.is_empty() {
            return;
        }
        let email = self.outline.summary();
        for (address, refusal) in mem::take(&mut self.refused_recipients) {
            self.record(&refusal, vec![EmailSummary { recipients: vec![address], ..email.clone() }]);
        }
    }

    fn record(&self, refusal: &ErrorReply, emails: Vec<EmailSummary>) {
        let client = self.identity.client(&self.server.clients.get());
        let call = RefusedCall {
            client: client.as_ref(),
            is_revoked: self.identity.is_revoked,
            from: Some(self.connection.address.ip()),
            protocol: Protocol::Smtp,
            reason: refusal.reason.as_str(),
            detail: &refusal.message,
        };
        self.server.intake.refusals().record(call, emails);
    }

    fn refuses_an_email(&self, refusal: &ErrorReply) -> bool {
        match self.stage {
            Stage::Idle | Stage::Recipient => false,
            // An unknown SASL mechanism does not stop an email, because the client then tries its next mechanism.
            Stage::Login => refusal.reason != ErrorReason::InvalidRequest,
            // A pipelining client sends the rest of an email's commands before it reads the refusal. Count the email
            // once.
            Stage::Email => !(self.has_refusal && refusal.is_out_of_order()),
        }
    }

    async fn next_command(&mut self) -> Result<(), Failure> {
        self.stage = if self.transaction.is_some() { Stage::Email } else { Stage::Idle };
        let line = self.timer.for_client(self.command_timeout, self.stream.line());
        let line = match until_stop(&self.connection.stop, line).await? {
            Ok(line) => line,
            Err(error @ LineError::Malformed) => return Err(ErrorReply::invalid("500 5.5.2", error).into()),
            Err(error @ LineError::TooLong) => return self.refuse_and_end(&ErrorReply::invalid("500 5.5.2", error)),
            Err(error @ LineError::Tls) => {
                self.log_wrong_protocol(Received::Tls);
                return self.refuse_and_end(&ErrorReply::invalid("500 5.5.2", error));
            }
        };
        self.is_silent_after_handshake = false;
        let Command { verb, arguments } = Command::parse(&line);
        match verb {
            Verb::Auth => self.stage = Stage::Login,
            Verb::Mail => {
                self.stage = Stage::Email;
                self.has_refusal = false;
            }
            Verb::Rcpt | Verb::Data => self.stage = Stage::Email,
            _ => {}
        }
        // The login was revoked. The reply is temporary, so that a connection pool reconnects with its current key.
        if self.is_logged_in && !self.identity.may_send(&self.server.clients.get()) {
            return Err(ErrorReply::login_revoked().into());
        }
        match verb {
            Verb::Ehlo | Verb::Helo => self.hello(verb),
            Verb::StartTls => self.start_tls().await?,
            Verb::Auth => self.log_in(arguments).await?,
            Verb::Mail => self.mail(arguments)?,
            Verb::Rcpt => self.rcpt(arguments)?,
            Verb::Data => self.data().await?,
            Verb::Rset => {
                self.transaction = None;
                self.stream.reply("250 2.0.0 Ok");
            }
            Verb::Noop => self.stream.reply("250 2.0.0 Ok"),
            Verb::Vrfy => self.stream.reply("252 2.0.0 Addresses are not verified"),
            Verb::Quit => {
                self.stream.reply("221 2.0.0 Bye");
                return Err(SessionEnd::Replied.into());
            }
            // A malicious web page can make a browser send an HTTP request with SMTP commands in its body.
            Verb::Http => {
                self.log_wrong_protocol(Received::Http);
                return self.refuse_and_end(&ErrorReply::invalid("500 5.5.1", "this port speaks SMTP, not HTTP"));
            }
            Verb::Unknown => return Err(ErrorReply::invalid("500 5.5.1", "unknown command").into()),
        }
        Ok(())
    }

    fn refuse_and_end(&mut self, refusal: &ErrorReply) -> Result<(), Failure> {
        self.reply_refused(refusal);
        Err(SessionEnd::Replied.into())
    }
}

// Greeting, TLS and login.
impl Session {
    fn hello(&mut self, verb: Verb) {
        self.transaction = None;
        // If no clients are configured, there is no login to wait for. Allow `idle_timeout` between commands, as after
        // a login, because a connection pool may keep the session idle until its first email.
        if self.server.clients.get().is_empty() {
            self.command_timeout = self.server.idle_timeout;
        }
        if verb == Verb::Helo {
            return self.stream.reply(format_args!("250 {}", self.server.hostname));
        }
        let extensions: &[&str] = if !self.offers_tls() {
            &[SaslCredentials::EXTENSION]
        } else if self.server.requires_tls {
            &["STARTTLS"]
        } else {
            &["STARTTLS", SaslCredentials::EXTENSION]
        };
        self.stream.reply_to_ehlo(&self.server.hostname, self.server.max_bytes, extensions);
    }

    fn offers_tls(&self) -> bool {
        self.server.tls.is_some() && self.connection.encryption == Encryption::None
    }

    fn ensure_tls_if_required(&self) -> Result<(), ErrorReply> {
        if self.server.requires_tls && self.offers_tls() { Err(ErrorReply::tls_missing()) } else { Ok(()) }
    }

    async fn start_tls(&mut self) -> Result<(), Failure> {
        match (&self.server.tls, self.connection.encryption) {
            (None, _) => return Err(ErrorReply::invalid("502 5.5.1", "this server has no certificate").into()),
            (_, Encryption::Tls) => return Err(ErrorReply::out_of_order("TLS is active already").into()),
            (Some(_), Encryption::None) => self.stream.reply("220 2.0.0 Ready to start TLS"),
        }
        self.timer.for_client(self.command_timeout, self.stream.flush()).await?;
        Ok(self.handshake().await?)
    }

    /// Does the TLS handshake, and discards all state from before it (RFC 3207, section 4.2).
    async fn handshake(&mut self) -> Result<(), SessionEnd> {
        let tls = self.server.tls.as_ref().ok_or_else(|| SessionEnd::Broken(io::ErrorKind::Unsupported.into()))?;
        self.transaction = None;
        let accepted = Box::pin(tls.accept(self.stream.take_transport()));
        let accepted = self.timer.for_client(self.server.handshake_timeout, accepted);
        let accepted = until_stop(&self.connection.stop, accepted).await;
        if let Err(SessionEnd::Broken(error)) = &accepted {
            self.connection.wrong_protocol.record_handshake(self.connection.address, error);
        }
        let (transport, names) = accepted?;
        self.stream = SmtpStream::new(Box::new(transport), Syntax::Lenient);
        self.connection.encryption = Encryption::Tls;
        self.is_silent_after_handshake = true;
        self.identity = Identity::new(names);
        self.is_logged_in = false;
        if self.identity.is_known(&self.server.clients.get()) {
            self.mark_logged_in();
        }
        Ok(())
    }

    async fn log_in(&mut self, arguments: &str) -> Result<(), Failure> {
        self.ensure_tls_if_required()?;
        if self.identity.has_key() || self.transaction.is_some() {
            return Err(ErrorReply::out_of_order("AUTH is not allowed after a login, or within an email").into());
        }
        let login = self.timer.for_client(self.command_timeout, SaslCredentials::read(&mut self.stream, arguments));
        let login = until_stop(&self.connection.stop, login).await?;
        let login = login.map_err(|error| ErrorReply::invalid(error.codes(), error))?;
        self.is_logged_in = false;
        self.identity.log_in(&login.password, &self.server.clients.get())?;
        self.mark_logged_in();
        self.stream.reply("235 2.7.0 Authentication successful");
        Ok(())
    }

    fn mark_logged_in(&mut self) {
        self.is_logged_in = true;
        self.connection.unauthenticated.mark_authenticated();
        self.command_timeout = self.server.idle_timeout;
    }
}

// The mail transaction: MAIL, RCPT, DATA (RFC 5321, section 3.3).
impl Session {
    fn mail(&mut self, arguments: &str) -> Result<(), ErrorReply> {
        self.ensure_tls_if_required()?;
        if self.transaction.is_some() {
            return Err(ErrorReply::out_of_order("an email has begun already; send RSET first"));
        }
        self.outline = Outline::new(arguments);
        let client = self.identity.begin_email(&self.server.clients.get())?;
        self.mark_logged_in();
        self.transaction = Some(Transaction::begin(&self.server, client, arguments)?);
        self.stream.reply("250 2.1.0 Ok");
        Ok(())
    }

    fn rcpt(&mut self, arguments: &str) -> Result<(), ErrorReply> {
        let transaction = self.transaction.as_mut().ok_or_else(|| ErrorReply::out_of_order("send MAIL first"))?;
        if let Err(refusal) = transaction.add_recipient(arguments) {
            self.stage = Stage::Recipient;
            self.has_refusal = true;
            self.refused_recipients.push((outline::address(arguments, "TO"), refusal.clone()));
            if self.refused_recipients.len() == EmailSummary::MAX_ADDRESSES {
                self.record_refused_recipients();
            }
            return Err(refusal);
        }
        self.outline.add_recipient(arguments);
        self.stream.reply("250 2.1.5 Ok");
        Ok(())
    }

    /// Reads and stores an email. A graceful shutdown lets this finish.
    async fn data(&mut self) -> Result<(), Failure> {
        let Some(mut transaction) = self.transaction.take_if(|transaction| transaction.has_recipients()) else {
            self.record_refused_recipients();
            return Err(ErrorReply::out_of_order("no recipient has been accepted").into());
        };
        self.stream.reply("354 End data with <CR><LF>.<CR><LF>");
        let data = self.stream.data(|piece| {
            self.outline.add_data(piece);
            transaction.add_data(piece);
        });
        self.timer.for_client(self.server.idle_timeout, data).await?;
        let span = telemetry::submission_span(&transaction.client);
        // Boxed, so that an idle session does not hold the memory of this future.
        let answer = Box::pin(self.pass_to_intake(transaction)).instrument(span.clone()).await;
        record_answer(&span, &answer);
        let id = answer?;
        reply::count_accepted();
        self.server.intake.calls().count_answered();
        self.stream.reply(format_args!("250 2.0.0 Ok: queued as {id}"));
        Ok(())
    }

    async fn pass_to_intake(&mut self, transaction: Transaction) -> Result<MessageId, ErrorReply> {
        let client = transaction.client.clone();
        self.identity.confirm_client(&client, &self.server.clients.get())?;
        let ReceivedEmail { request, memory } = transaction.finish()?;
        let trace = telemetry::context_for_new_message(&HeaderMap::new());
        let caller = Caller { client, correlation_id: telemetry::trace_id(&trace).map(str::to_owned), trace };
        let limit = self.server.call_timeout;
        let answer =
            self.timer.within(limit, with_call_timeout(limit, self.server.intake.accept_mime(caller, request))).await;
        drop(memory);
        match answer.ok_or(RequestRefusal::DeadlinePassed)? {
            Ok(IntakeResult::New(id) | IntakeResult::Duplicate { id, .. }) => Ok(id),
            // This cannot happen: only an API request can ask to validate an email without storing it.
            Ok(IntakeResult::Valid) => Err(RequestRefusal::Internal("the email was only checked".to_owned()).into()),
            // A reload has removed the client since it was confirmed.
            Err(intake::Error::ScopeMissing(_)) => Err(ErrorReply::login_revoked()),
            Err(error) => Err(RequestRefusal::from(error).into()),
        }
    }
}

/// Waits for a step unless the process is stopping. Stopping wins even if the step is ready, so busy sessions end too.
async fn until_stop<T>(
    stop: &CancellationToken,
    step: impl Future<Output = Result<T, SessionEnd>>,
) -> Result<T, SessionEnd> {
    stop.run_until_cancelled(step).await.unwrap_or(Err(SessionEnd::Stopping))
}

fn record_answer(span: &Span, answer: &Result<MessageId, ErrorReply>) {
    span.record("code", answer.as_ref().map_or_else(ErrorReply::code, |_| "250"));
    if let Err(refusal) = answer
        && refusal.is_server_error()
    {
        span.record("otel.status_code", "ERROR");
        span.record("error.type", refusal.reason.as_str());
    }
}
