//! Sends one message in a session: MAIL, RCPT for each recipient, DATA, the content and the final dot.
//!
//! If the server supports pipelining (RFC 2920), MAIL, RCPT and DATA are sent together. A message then needs two round
//! trips, whatever the number of its recipients. The content is sent only after the server has accepted at least one
//! recipient and has replied to DATA.

use std::time::Duration;

use bytes::Buf;
use lettre::transport::smtp::{
    commands::{Data, Mail, Rset},
    extension::{MailBodyParameter, MailParameter},
};
use parking_lot::Mutex;
use postrider_email::message::RecipientIndex;
use tokio::time::{Instant, timeout};

use super::{
    classify::{ClassifiedReply, classify_acceptance},
    failure::{Cause, ConnectionLoss, LocalRefusal, SmtpFailure, Stage},
    message_data::MessageData,
    recipients::{Envelope, TransactionResult},
    reply::Reply,
    session::ClientSession,
    timeouts::StageTimeouts,
};

/// How many bytes of the content are written at a time. Between blocks, an early reply is noticed.
const BLOCK_BYTES: usize = 64 * 1024;

/// If a write of the content fails, how long to wait for a reply that says why the server closed the connection.
const REASON_TIMEOUT: Duration = Duration::from_millis(100);

/// How long to wait for replies that only matter for the next use of the connection.
const RESET_TIMEOUT: Duration = Duration::from_secs(5);

/// How the server has answered an envelope.
pub(super) enum Offered {
    /// It waits for the content.
    Ready(Envelope),
    /// It had no room for even one recipient. Some servers count the recipients of a whole session.
    NoRoom(TransactionResult),
    Ended(TransactionResult),
}

impl ClientSession {
    /// Sends MAIL, RCPT and DATA. An error means that MAIL was not accepted: it applies to every recipient.
    pub(super) async fn offer(
        &mut self,
        message: &MessageData,
        recipients: &[RecipientIndex],
        timeouts: &StageTimeouts,
    ) -> Result<Offered, SmtpFailure> {
        let mail = self.mail_command(message, recipients)?;
        let mut envelope = Envelope::new(message, recipients, &self.extensions);
        let rcpt: Vec<&str> = envelope.commands().collect();
        if rcpt.is_empty() {
            return Ok(Offered::Ended(envelope.finish_refused()));
        }

        if self.transaction_open {
            self.execute(Stage::Mail, Rset, timeouts).await?;
            self.transaction_open = false;
        }
        if self.extensions.pipelining {
            let commands = format!("{mail}{}{Data}", rcpt.concat());
            // Expect one reply for each RCPT, one for MAIL and one for DATA.
            self.write(Stage::Mail, commands.as_bytes(), rcpt.len() + 2, timeouts).await?;
        }

        let reply = self.reply_to(Stage::Mail, &mail, timeouts).await?;
        if let Err(failure) = self.require_success(Stage::Mail, reply) {
            // If the pipelined DATA gets 354 ("send the content") although MAIL was refused, the server has a
            // transaction open after all. Do not reuse the session.
            let last = self.read_pending_replies(Stage::Mail, timeouts).await?;
            self.is_unusable |= last.is_some_and(|last| last.code == 354);
            return Err(failure);
        }
        self.transaction_open = true;

        if let Err(failure) = self.offer_recipients(message, &mut envelope, timeouts).await {
            if self.may_have_mismatched_replies(&failure) {
                return Ok(Offered::Ended(envelope.finish_mismatched(&failure)));
            }
            if envelope.had_too_many_errors(&failure) {
                return Ok(Offered::Ended(envelope.finish_refused()));
            }
            return Ok(Offered::Ended(envelope.finish_failed(&message.classify(&failure))));
        }
        if !envelope.has_accepted() {
            return Ok(match self.end_without_recipient(timeouts).await {
                Ok(()) if envelope.has_no_room() => Offered::NoRoom(envelope.finish_refused()),
                Ok(()) => Offered::Ended(envelope.finish_refused()),
                Err(mismatch) => Offered::Ended(envelope.finish_mismatched(&mismatch)),
            });
        }

        let Err(failure) = self.send_data_command(timeouts).await else { return Ok(Offered::Ready(envelope)) };
        Ok(Offered::Ended(if failure.stage != Stage::Data {
            envelope.finish_sent(classify_content(message, &failure), None)
        } else if self.may_have_mismatched_replies(&failure) {
            envelope.finish_mismatched(&failure)
        } else if envelope.had_too_many_errors(&failure) {
            envelope.finish_refused()
        } else {
            match self.reset(timeouts).await {
                Ok(()) => envelope.finish_sent(message.classify(&failure), None),
                Err(mismatch) => envelope.finish_mismatched(&mismatch),
            }
        }))
    }

    /// Completes an envelope whose content the server waits for.
    pub(super) async fn complete(
        &mut self,
        message: &MessageData,
        envelope: Envelope,
        timeouts: &StageTimeouts,
    ) -> TransactionResult {
        match self.send_content(message, timeouts).await {
            Ok(reply) => {
                self.is_exim |= reply.lines.first().is_some_and(|line| line.starts_with("OK id="));
                envelope.finish_sent(classify_acceptance(&reply), reply.queue_id())
            }
            Err(failure) => envelope.finish_sent(classify_content(message, &failure), None),
        }
    }

    /// MAIL with the parameters that the message needs and the server supports.
    fn mail_command(&self, message: &MessageData, recipients: &[RecipientIndex]) -> Result<String, SmtpFailure> {
        let extensions = &self.extensions;
        if message.needs_smtputf8 && !extensions.smtputf8 {
            return Err(SmtpFailure::local(Stage::Mail, LocalRefusal::NeedsSmtpUtf8));
        }
        if extensions.is_too_large(message.size) {
            return Err(SmtpFailure::local(Stage::Mail, LocalRefusal::TooLarge));
        }
        let mut parameters = Vec::new();
        if extensions.size.is_some() {
            parameters.push(MailParameter::Size(message.size));
        }
        if extensions.smtputf8 && (message.needs_smtputf8 || message.has_non_ascii(recipients)) {
            parameters.push(MailParameter::SmtpUtfEight);
        }
        if extensions.eight_bit && message.has_eight_bit {
            parameters.push(MailParameter::Body(MailBodyParameter::EightBitMime));
        }
        Ok(Mail::new(Some(message.from.clone()), parameters).to_string())
    }

    /// Reads the reply to a command. Sends the command first, unless it was already pipelined.
    async fn reply_to(&mut self, stage: Stage, command: &str, timeouts: &StageTimeouts) -> Result<Reply, SmtpFailure> {
        if self.extensions.pipelining {
            self.read_reply(stage, timeouts).await
        } else {
            self.send(stage, command, timeouts).await
        }
    }

    /// Offers each recipient. An error means that the session has failed, not that a recipient was refused.
    async fn offer_recipients(
        &mut self,
        message: &MessageData,
        envelope: &mut Envelope,
        timeouts: &StageTimeouts,
    ) -> Result<(), SmtpFailure> {
        while let Some(command) = envelope.next_command() {
            let reply = self.reply_to(Stage::Rcpt, &command, timeouts).await?;
            self.refused_recipients += u32::from(reply.is_refusal() && !reply.is_temporary());
            let reply = self.require_success(Stage::Rcpt, reply);
            if self.is_unusable && reply.is_err() {
                return reply.map(drop);
            }
            envelope.record_reply(message, reply);
            // The server takes no more recipients in this envelope, so do not offer the rest. With pipelining they were
            // already offered, and their replies must still be read.
            if envelope.is_full() && !self.extensions.pipelining {
                return Ok(());
            }
        }
        Ok(())
    }

    /// Sends the content and the final dot, and reads the reply.
    async fn send_content(&mut self, message: &MessageData, timeouts: &StageTimeouts) -> Result<Reply, SmtpFailure> {
        // The kernel must not give up before our own timeouts: a server may stop reading for a while, and the reply to
        // the final dot is worth its whole wait, also if the line drops.
        self.stream.outlast(timeouts.timeout(Stage::Body).max(timeouts.timeout(Stage::FinalDot)));
        self.stream.report_to(&timeouts.progress);
        self.messages_sent += 1;
        self.pending_replies += 1;
        let mut content = message.wire_form();
        while content.has_remaining() {
            if !self.stream.is_quiet() {
                return Err(self.fail_on_early_reply(timeouts).await);
            }
            if content.remaining() <= BLOCK_BYTES {
                timeouts.progress.end_upload();
            }
            if let Err(failure) = self.write(Stage::Body, (&mut content).take(BLOCK_BYTES), 0, timeouts).await {
                return Err(self.refusal_after_write_error(failure).await);
            }
        }
        let reply = self.read_reply(Stage::FinalDot, timeouts).await?;
        self.stream.outlast(Duration::ZERO);
        self.transaction_open = false;
        self.require_success(Stage::FinalDot, reply)
    }

    /// Sends DATA and waits for the permission to send the content.
    async fn send_data_command(&mut self, timeouts: &StageTimeouts) -> Result<(), SmtpFailure> {
        let go_ahead = self.reply_to(Stage::Data, &Data.to_string(), timeouts).await?;
        if go_ahead.is_refusal() {
            return Err(SmtpFailure::reply(Stage::Data, go_ahead));
        }
        if go_ahead.code == 354 && self.is_in_sync() {
            return Ok(());
        }
        if go_ahead.code == 354 && self.stream.has_unread() {
            return Err(self.fail_on_early_reply(timeouts).await);
        }
        // The replies do not match our commands. The reply after the final dot might not either.
        Err(self.abort(Stage::Data, ConnectionLoss::InvalidReply))
    }

    /// Handles a reply that arrives before the final dot. It is never an acceptance, and later replies would be out of
    /// sync, so the session ends. If it is a refusal, it becomes the reason of the failure.
    async fn fail_on_early_reply(&mut self, timeouts: &StageTimeouts) -> SmtpFailure {
        let reply = self.read_reply(Stage::Body, timeouts).await;
        self.is_unusable = true;
        match reply {
            Ok(reply) if reply.is_refusal() => SmtpFailure::reply(Stage::Body, reply),
            Ok(_) => SmtpFailure::lost(Stage::Body, ConnectionLoss::InvalidReply),
            Err(failure) => failure,
        }
    }

    /// After a failed write of the content, returns the server's refusal if it sent one, or else `failure`.
    async fn refusal_after_write_error(&mut self, failure: SmtpFailure) -> SmtpFailure {
        match timeout(REASON_TIMEOUT, self.stream.reply()).await {
            Ok(Ok(reply)) if reply.is_refusal() => SmtpFailure::reply(Stage::Body, reply),
            _ => failure,
        }
    }

    /// Aborts the transaction with RSET. Pipelined replies are matched to commands by order alone. So if RSET gets
    /// another command's reply, the earlier replies were mismatched too, and this returns an error. A connection that
    /// closes here says nothing about earlier replies.
    async fn reset(&mut self, timeouts: &StageTimeouts) -> Result<(), SmtpFailure> {
        self.is_unusable |= self.pending_replies > 0;
        if self.is_unusable || !self.transaction_open {
            return Ok(());
        }
        let reply = timeout(RESET_TIMEOUT, self.send(Stage::Data, Rset, timeouts)).await;
        self.is_unusable |= !matches!(&reply, Ok(Ok(reply)) if reply.is_success());
        // The transaction has ended only if RSET succeeded.
        self.transaction_open = self.is_unusable;
        let is_mismatched = match &reply {
            // These refusals are plausible replies to RSET: 421 (closing), 500 and 502 (unknown command).
            Ok(Ok(reply)) => !reply.is_success() && !matches!(reply.code, 421 | 500 | 502),
            Ok(Err(failure)) => matches!(failure.cause, Cause::Lost(ConnectionLoss::InvalidReply)),
            Err(_) => false,
        };
        if is_mismatched && self.extensions.pipelining {
            return Err(SmtpFailure::lost(Stage::Data, ConnectionLoss::InvalidReply));
        }
        Ok(())
    }

    /// Whether the failure leaves it unknown which commands the earlier replies belong to. With pipelining, a timeout
    /// is such a failure: the server may have skipped a reply, so each reply that we read may belong to a later
    /// command. If the connection was closed, the earlier replies were in order.
    fn may_have_mismatched_replies(&self, failure: &SmtpFailure) -> bool {
        match failure.cause {
            Cause::Lost(ConnectionLoss::InvalidReply) => true,
            Cause::Lost(ConnectionLoss::Timeout) => self.extensions.pipelining,
            _ => false,
        }
    }

    /// Reads the remaining replies of pipelined commands after a failure. Returns the last one, or `None` if there is
    /// none or the connection was closed. An error means that the earlier replies may belong to other commands.
    async fn read_pending_replies(
        &mut self,
        stage: Stage,
        timeouts: &StageTimeouts,
    ) -> Result<Option<Reply>, SmtpFailure> {
        let mut last = None;
        while self.pending_replies > 0 && !self.is_unusable {
            last = match self.read_reply(stage, timeouts).await {
                Ok(reply) => Some(reply),
                Err(failure) if self.may_have_mismatched_replies(&failure) => return Err(failure),
                Err(_) => None,
            };
        }
        Ok(last)
    }

    /// Ends a transaction without an accepted recipient. If the server asks for the content anyway, we send empty
    /// content (RFC 2920, section 3.1), which is delivered to nobody.
    async fn end_without_recipient(&mut self, timeouts: &StageTimeouts) -> Result<(), SmtpFailure> {
        let last = self.read_pending_replies(Stage::Data, timeouts).await?;
        if last.is_some_and(|last| last.code == 354) && self.is_in_sync() {
            let ended = timeout(RESET_TIMEOUT, self.send(Stage::Data, ".\r\n", timeouts)).await;
            self.transaction_open = !matches!(ended, Ok(Ok(_)));
        }
        self.reset(timeouts).await
    }
}

/// Classifies a failure during or after the content. Only at this stage does Amazon SES report that it refuses an
/// identity, which is its term for an address or a domain that an account must have verified.
fn classify_content(message: &MessageData, failure: &SmtpFailure) -> ClassifiedReply {
    let classified = message.classify(failure);
    match message.refused_identity(&classified.verdict.detail) {
        Some(identity) => classified.for_identity(identity),
        None => classified,
    }
}

/// How long to send commands one by one after the server did not reply to pipelined ones. The server may only have been
/// slow, and each command costs a round trip.
const PIPELINING_COOLDOWN: Duration = Duration::from_secs(15 * 60);

/// Remembers whether pipelining failed at a server.
///
/// Some servers and firewalls offer PIPELINING but drop the commands after the first. Each message would wait for a
/// reply that never comes, and the circuit breaker would stay open although the server works.
#[derive(Default)]
pub(super) struct PipeliningSupport(Mutex<Option<Instant>>);

impl PipeliningSupport {
    pub(super) fn disable_if_failed_recently(&self, session: &mut ClientSession) {
        let failed_at = *self.0.lock();
        session.extensions.pipelining &= failed_at.is_none_or(|failed_at| failed_at.elapsed() >= PIPELINING_COOLDOWN);
    }

    /// Remembers the time if pipelining failed in this session.
    pub(super) fn record_failure_of(&self, session: &ClientSession) {
        if session.pipelining_failed {
            *self.0.lock() = Some(Instant::now());
        }
    }
}
