//! Finds a connection on which the server asks for the content of an envelope.
//!
//! Until then, another connection cannot send the email twice. So if the server is silent, a second connection is
//! opened beside the first, and the one that is ready first gets the content. That serves both a connection that a
//! router has forgotten, and a server that is only slow.
//!
//! The second connection does not count toward `concurrency`. A connection that another email has finished with is
//! tried too.
//!
//! For the same reason, a refusal before the content is tried once more where another connection could fare better: on
//! a fresh session, or at another address of the server.

use std::{future::pending, time::Duration};

use postrider_email::{
    delivery::{ProviderSignal, TEST_CLIENT, Verdict},
    message::RecipientIndex,
};
use tokio::time::sleep;

use super::{
    SmtpProvider,
    classify::{ClassifiedReply, classify},
    failure::{ConnectionLoss, SmtpFailure},
    message_data::MessageData,
    recipients::{Envelope, TransactionResult},
    session::{ClientSession, Extensions},
    timeouts::{SILENCE, StageTimeouts},
    transaction::Offered,
};
use crate::{Capabilities, SendRequest, form::may_need_conversion};

/// How long a second connection has before another takes its place. The first one stays for as long as its timeouts
/// allow.
const SECOND_CONNECTION_TIME: Duration = Duration::from_secs(15);

/// How often an email at a silent server looks for an idle connection.
const IDLE_CONNECTION_INTERVAL: Duration = Duration::from_millis(250);

/// How often an email at the beginning of a burst does so.
const RAMP_UP_INTERVAL: Duration = Duration::from_millis(2);

/// An envelope to be offered.
#[derive(Clone, Copy)]
pub(super) struct EnvelopeOffer<'a> {
    pub(super) provider: &'a SmtpProvider,
    pub(super) request: &'a SendRequest,
    pub(super) message: &'a MessageData,
    pub(super) recipients: &'a [RecipientIndex],
    pub(super) timeouts: &'a StageTimeouts,
}

pub(super) enum Answer {
    Ready(Box<ReadySession>),
    /// The envelope has ended without its content.
    Ended(TransactionResult),
}

impl Answer {
    fn signal(&self) -> ProviderSignal {
        match self {
            Self::Ready(_) => ProviderSignal::Healthy,
            Self::Ended(result) => result.outcome.signal,
        }
    }

    /// Whether the server has refused us, or may have.
    fn may_refuse_us(&self) -> bool {
        matches!(self.signal(), ProviderSignal::Misconfigured | ProviderSignal::Refusing)
            || matches!(self, Self::Ended(result) if result.outcome.claims_invalid())
    }
}

/// Where to offer an envelope again, after a reused session has failed it.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Retry {
    /// The session is closed, or takes no more recipients.
    OnAnySession,
    /// The server has refused. Only a fresh session shows whether it meant the session or us.
    OnFreshSession,
}

/// A session whose server waits for the content.
pub(super) struct ReadySession {
    pub(super) session: ClientSession,
    pub(super) envelope: Envelope,
    /// The form of a MIME email that was offered, if the server does not support the given one.
    pub(super) form: Option<MessageData>,
}

impl EnvelopeOffer<'_> {
    /// Offers the envelope.
    pub(super) async fn run(self) -> Answer {
        let during_silence = async {
            self.timeouts.silence(SILENCE).await;
            // Boxed, since the future is large and most sends do not get here.
            Box::pin(self.outlast_silence()).await
        };
        tokio::select! {
            biased;
            answer = self.on_first_connection() => answer,
            answer = during_silence => answer,
        }
    }

    /// Uses a connection from the pool, or else opens one.
    async fn on_first_connection(self) -> Answer {
        let SmtpProvider { name, server, .. } = self.provider;
        while let Some(session) = self.pooled_session().await {
            let (answer, retry) = self.on_session(session).await;
            let Some(retry) = retry else { return answer };
            tracing::debug!(provider = %name, "connection from the pool is unusable; using another one");
            if retry == Retry::OnFreshSession {
                break;
            }
        }

        let answer = self.on_fresh_session().await;
        if answer.may_refuse_us()
            && !server.login_gate.is_closed()
            && server.dialer.turn_to_another_address(self.timeouts)
        {
            return self.on_fresh_session().await;
        }
        answer
    }

    /// Waits for an idle session. Returns `None` once the email may open a connection instead.
    async fn pooled_session(self) -> Option<ClientSession> {
        let SmtpProvider { pool, server, .. } = self.provider;
        loop {
            if let Some(session) = pool.take() {
                return Some(session);
            }
            if server.ramp_up.admits(pool.usable_connections()) {
                return None;
            }
            sleep(RAMP_UP_INTERVAL).await;
        }
    }

    /// Tries second connections, until one is answered or another provider could take the email.
    async fn outlast_silence(self) -> Answer {
        loop {
            tracing::debug!(provider = %self.provider.name, "the server is silent; opening a second connection");
            self.provider.server.dialer.avoid_address_of(self.timeouts);
            let is_due = async {
                sleep(SECOND_CONNECTION_TIME).await;
                self.timeouts.silence(SILENCE).await;
            };
            tokio::select! {
                biased;
                answer = self.on_second_connection(None) => return answer,
                answer = self.on_idle_connection() => return answer,
                stage = self.timeouts.silence_beside_alternative(SILENCE) => {
                    return self.ended(classify(&SmtpFailure::lost(stage, ConnectionLoss::Timeout)));
                }
                () = is_due => {}
            }
        }
    }

    /// Waits for a connection that another email has finished with. A server that serves one at a time greets no other
    /// while that one is open.
    async fn on_idle_connection(self) -> Answer {
        loop {
            if let Some(session) = self.provider.pool.take() {
                return self.on_second_connection(Some(session)).await;
            }
            sleep(IDLE_CONNECTION_INTERVAL).await;
        }
    }

    /// Never completes if the connection fails: the server may allow no further one, and still serve the first.
    async fn on_second_connection(self, pooled: Option<ClientSession>) -> Answer {
        let (answer, retry) = match pooled {
            Some(session) => self.on_session(session).await,
            None => (self.on_fresh_session().await, None),
        };
        if retry.is_none() && answer.signal() == ProviderSignal::Healthy { answer } else { pending().await }
    }

    async fn on_fresh_session(self) -> Answer {
        // Boxed, since the future is large and most sends use a pooled connection.
        match Box::pin(self.provider.open(self.timeouts)).await {
            Ok(session) => self.on_session(session).await.0,
            Err(classified) => self.ended(classified),
        }
    }

    /// Offers the envelope on this session. Also says whether the answer is the fault of a reused session.
    async fn on_session(self, mut session: ClientSession) -> (Answer, Option<Retry>) {
        let SmtpProvider { pool, pipelining, server, .. } = self.provider;
        let form = match self.form_for(&session.extensions).await {
            Ok(form) => form,
            Err(classified) => {
                pool.keep(session);
                return (self.ended(classified), None);
            }
        };

        pipelining.disable_if_failed_recently(&mut session);
        let offered = session.offer(form.as_ref().unwrap_or(self.message), self.recipients, self.timeouts).await;
        pipelining.record_failure_of(&session);
        let (result, is_stale) = match offered {
            Ok(Offered::Ready(envelope)) => {
                return (Answer::Ready(Box::new(ReadySession { session, envelope, form })), None);
            }
            Ok(Offered::NoRoom(result)) => (result, true),
            Ok(Offered::Ended(result)) => (result, false),
            Err(failure) => (TransactionResult::uniform(self.recipients, classify(&failure)), failure.is_stale()),
        };
        if is_stale && session.is_reused {
            session.close();
            return (Answer::Ended(result), Some(Retry::OnAnySession));
        }
        // This address may be one that does not relay for us, so it must not get the next email too.
        if result.outcome.claims_invalid() && server.dialer.has_several_addresses() {
            session.close();
            return (Answer::Ended(result), Some(Retry::OnFreshSession));
        }

        // Only the verdict of a reply has a number as its code.
        let is_reply = |(_, verdict): &(_, Verdict)| verdict.code.starts_with(['4', '5']);
        let is_refusal = result.outcome.verdicts.iter().all(is_reply);
        // A session keeps the server's settings from its start, so only a fresh one shows a test that they are repaired.
        if is_refusal && session.is_reused && self.request.message.client.as_str() == TEST_CLIENT {
            session.close();
            return (Answer::Ended(result), Some(Retry::OnFreshSession));
        }
        let is_session_to_blame = pool.return_session(session, &result.outcome);
        (Answer::Ended(result), (is_refusal && is_session_to_blame).then_some(Retry::OnFreshSession))
    }

    fn ended(self, classified: ClassifiedReply) -> Answer {
        Answer::Ended(TransactionResult::uniform(self.recipients, classified))
    }

    /// The form of a MIME email that this server supports; `None` if it supports the given one.
    async fn form_for(self, extensions: &Extensions) -> Result<Option<MessageData>, ClassifiedReply> {
        let originals = Some(extensions.mime_support());
        let smtputf8 = extensions.smtputf8;
        let capabilities = Capabilities { originals, smtputf8, ..self.provider.capabilities.clone() };
        let email = &self.request.message.email;
        let lacks_smtputf8 = self.message.needs_smtputf8 && !smtputf8;
        if may_need_conversion(email, &capabilities) || (email.converted().is_some() && lacks_smtputf8) {
            return self.provider.prepare(&mut self.request.clone(), &capabilities).await.map(Some);
        }
        Ok(None)
    }
}
