//! Checks an SMTP server without an email, on a connection of its own.
//!
//! If the provider has the setting `from`, the check offers an envelope from that address to itself, and fails if the
//! server refuses the sender. A VERP address, which takes its place in the envelope of an email, is not checked.

use postrider_email::delivery::{Check, HealthCause, OutcomeClass, ProviderSignal, StepResult};
use postrider_net::credentials::CredentialError;
use tokio::time::Instant;

use super::{
    SmtpProvider,
    classify::{classify, may_be_connection_limit},
    failure::{Cause, ConnectionLoss, LocalRefusal, SmtpFailure, Stage},
    message_data::command_address,
    session::ClientSession,
    timeouts::StageTimeouts,
};
use crate::{
    FailoverTimeouts,
    check::{CHECK_TIMEOUT, CheckFinding, reply_line},
};

impl SmtpProvider {
    pub(super) async fn check_server(&self) -> Check {
        let timeouts =
            self.timeouts.start(FailoverTimeouts::default(), Instant::now() + CHECK_TIMEOUT, Default::default());
        // If this counter rises after a refusal, the server still works on our other connections.
        let completed_commands = self.pool.completed_commands();
        let running_check = self.pool.count_check();
        let mut opened = self.server.open_for_check(&timeouts).await;
        // Connections that have sent QUIT still count toward the server's limit, so retry once they are closed.
        if opened.as_ref().is_err_and(may_be_connection_limit) && self.pool.wait_for_quitting(timeouts.deadline).await {
            opened = self.server.open_for_check(&timeouts).await;
        }
        let (step, finding) = match opened {
            Ok(mut session) => {
                running_check.record_accepted();
                *self.announced_size.lock() = Some(session.extensions.size.unwrap_or(0));
                let finding = match self.server.username() {
                    Some(username) => CheckFinding::passed(format!("logged in as {username}")),
                    None => check_without_login(&mut session, &timeouts).await,
                };
                let refusal = self.sender_refusal(&mut session, &timeouts).await;
                session.quit().await;
                if let Some(refusal) = refusal.filter(|_| finding.result != StepResult::Failed) {
                    let mut steps = self.server.steps();
                    steps.push(("login", finding.detail));
                    return refusal.into_check("sender", steps);
                }
                ("login", finding)
            }
            Err(failure) => {
                // Let the sends that wait for this check continue immediately.
                drop(running_check);
                // If the server still serves our other connections, it is not down: we have reached its limit.
                let is_connection_limit = may_be_connection_limit(&failure)
                    && (self.pool.has_idle()
                        || self.pool.other_checks_work(completed_commands, timeouts.deadline).await
                        || self.pool.other_connections_work(completed_commands, timeouts.until(Stage::Connect)).await);
                let (step, finding) = classify_failure(&failure);
                if is_connection_limit {
                    (step, CheckFinding::inconclusive(finding.detail).with_note("other connections are open"))
                } else {
                    (step, finding)
                }
            }
        };
        finding.into_check(step, self.server.steps())
    }

    /// Offers an envelope from the address of the setting `from` to itself, and returns a finding if the server refuses
    /// that sender. Postfix does so only at RCPT. With VERP, the envelope of an email has another sender.
    async fn sender_refusal(&self, session: &mut ClientSession, timeouts: &StageTimeouts) -> Option<CheckFinding> {
        let sender = command_address(self.capabilities.sender.as_ref().filter(|_| self.verp.is_none())?)?;
        let envelope = async {
            session.execute(Stage::Mail, "RSET\r\n", timeouts).await?;
            session.execute(Stage::Mail, format!("MAIL FROM:<{sender}>\r\n"), timeouts).await?;
            session.execute(Stage::Rcpt, format!("RCPT TO:<{sender}>\r\n"), timeouts).await
        };
        let classified = classify(&envelope.await.err()?);
        // The signal `Refusing` lets emails be tried all the same.
        (classified.signal == ProviderSignal::MisconfiguredForSenderDomain).then(|| {
            let cause = Some(HealthCause::SENDER_NOT_VERIFIED);
            CheckFinding::failed(reply_line(&classified.verdict), ProviderSignal::Refusing, cause)
        })
    }
}

/// For a provider without a configured login, finds out whether the server requires one.
///
/// A server that requires a login or STARTTLS answers MAIL with 530 (RFC 4954, section 6; RFC 3207, section 4). Some
/// servers refuse only later, at RCPT, so any other reply proves nothing.
async fn check_without_login(session: &mut ClientSession, timeouts: &StageTimeouts) -> CheckFinding {
    if !session.extensions.offers_auth_or_starttls() {
        return CheckFinding::passed("none is set, and the server offers none");
    }
    match session.execute(Stage::Mail, "MAIL FROM:<>\r\n", timeouts).await {
        Err(failure) if matches!(&failure.cause, Cause::Reply(reply) if reply.code == 530) => {
            let cause = HealthCause::LOGIN_OR_TLS_REQUIRED;
            // The check used an empty sender. The server may accept a real one, so emails must still be tried. Unlike
            // `Misconfigured`, the signal `Refusing` allows that.
            CheckFinding::failed(reply_line(&classify(&failure).verdict), ProviderSignal::Refusing, Some(cause))
        }
        _ => CheckFinding::inconclusive("none is set; only an email can tell whether the server requires one"),
    }
}

/// Returns the name of the step at which opening the session failed, and the finding to report for it.
fn classify_failure(failure: &SmtpFailure) -> (&'static str, CheckFinding) {
    let step = match (&failure.cause, failure.stage) {
        (Cause::Local(LocalRefusal::NoToken(reason)), _) => {
            return ("token", CheckFinding::without_credentials(reason));
        }
        (Cause::Local(LocalRefusal::DeadlinePassed), _) => {
            return ("token", CheckFinding::without_credentials(&CredentialError::failing("no token in time")));
        }
        (_, Stage::Connect) => "connection",
        (_, Stage::Banner | Stage::Hello) => "greeting",
        (_, Stage::Tls) => "TLS",
        _ => "login",
    };
    let classified = classify(failure);
    let detail = match failure.cause {
        Cause::Reply(_) => reply_line(&classified.verdict),
        Cause::Lost(_) | Cause::Local(_) => classified.verdict.detail.clone(),
    };
    if classified.verdict.class == OutcomeClass::Throttled {
        return (step, CheckFinding { signal: classified.signal, ..CheckFinding::inconclusive(detail) });
    }
    let code = match failure.cause {
        Cause::Lost(ConnectionLoss::Connect(kind)) => kind.to_string(),
        Cause::Lost(ConnectionLoss::Timeout | ConnectionLoss::Eof) if failure.stage == Stage::Banner => {
            HealthCause::NO_GREETING.to_string()
        }
        _ => classified.verdict.code,
    };
    let cause = classified.cause.or_else(|| HealthCause::from_code(&code));
    (step, CheckFinding::failed(detail, classified.signal, cause))
}
