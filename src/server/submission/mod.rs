//! The SMTP server, to which applications submit emails. [`postrider_intake`] accepts them.
//!
//! It shares the clients, the memory budget, the certificates and the wording of refusals with the API server.
//! `listener.rs` opens the ports, `session.rs` answers commands, `login.rs` authenticates the client, `transaction.rs`
//! collects one email, `outline.rs` describes it for a refusal, `reply.rs` maps refusals to SMTP replies, and `wait.rs`
//! has the timeouts.

mod listener;
mod login;
mod outline;
mod reply;
mod session;
mod transaction;
mod wait;

use std::{num::NonZeroU32, time::Duration};

use governor::{DefaultDirectRateLimiter, Quota, RateLimiter};
use postrider_config::{CertificateError, PlainText, Reloadable, Settings};
use postrider_intake::Intake;
use postrider_net::{MemoryBudget, Tls};

use crate::clients::ClientDirectory;
pub use listener::{ListenError, SubmissionAddresses, SubmissionPorts};

/// The SMTP submission server, with the state and limits that its sessions share.
pub struct SubmissionServer {
    intake: Intake,
    clients: Reloadable<ClientDirectory>,
    memory: MemoryBudget,
    tls: Option<Tls>,
    /// Whether AUTH and MAIL need TLS.
    requires_tls: bool,
    hostname: String,
    /// The maximum size of one email's DATA.
    max_bytes: usize,
    max_connections: usize,
    idle_timeout: Duration,
    call_timeout: Duration,
    handshake_timeout: Duration,
    /// Limits log lines about refused logins, so that guessing keys cannot fill the log.
    login_log_limiter: DefaultDirectRateLimiter,
}

impl SubmissionServer {
    /// Creates the server. Fails if the certificates of `server.tls` cannot be used.
    pub fn new(
        settings: &Settings,
        intake: Intake,
        clients: Reloadable<ClientDirectory>,
        memory: MemoryBudget,
    ) -> Result<Self, CertificateError> {
        let (server, submission) = (&settings.server, &settings.submission);
        let tls = Tls::new(&server.tls, &[])?;
        Ok(Self {
            requires_tls: tls.is_some() && submission.plain_text == PlainText::Loopback,
            hostname: submission.greeting_name(),
            // Cap the size at what fits into the memory budget, so that an email that can never fit is refused as too
            // large (permanent), and not for lack of memory (temporary).
            max_bytes: server.max_request_bytes.min(transaction::max_email_bytes(&memory)),
            max_connections: settings.connection_limits().submission,
            idle_timeout: submission.idle_timeout,
            call_timeout: server.call_timeout,
            handshake_timeout: server.handshake_timeout,
            login_log_limiter: RateLimiter::direct(Quota::per_second(NonZeroU32::MIN)),
            intake,
            clients,
            memory,
            tls,
        })
    }
}
