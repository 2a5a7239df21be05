//! Logs clients that use the wrong protocol or a wrong certificate for a port. Such a client gets no answer that it can
//! read: it sees only an error of its TLS library, or a timeout.

use std::{io, net::SocketAddr, time::Duration};

use parking_lot::Mutex;
use postrider_net::{certificate_fault, is_plain_text_error};
use postrider_primitives::named_enum;
use tokio::time::Instant;

/// How often a port logs such a client above the level debug. Scanners look the same, and must not fill the log.
const LOG_INTERVAL: Duration = Duration::from_secs(10 * 60);

named_enum! {
    /// What a client has sent in place of the port's protocol.
    #[derive(Clone, Copy)]
    pub(crate) enum Received {
        Tls = "TLS",
        PlainText = "plain text",
        Http = "gRPC or HTTP",
        Nothing = "nothing in time, as from an SMTP client that waits for a greeting",
    }
}

impl Received {
    /// What a failed TLS handshake shows. It is `None` for a wrong certificate, and for a probe that only connects.
    pub(crate) fn from_handshake_error(error: &io::Error) -> Option<Self> {
        if error.kind() == io::ErrorKind::TimedOut {
            return Some(Self::Nothing);
        }
        is_plain_text_error(error).then_some(Self::PlainText)
    }
}

/// The log of one port.
pub(crate) struct WrongProtocolLog {
    /// The port's protocol, and how it uses TLS.
    expected: &'static str,
    protocol_logged_at: Mutex<Option<Instant>>,
    /// It has a limit of its own, so that scanners do not hide it.
    certificate_logged_at: Mutex<Option<Instant>>,
}

impl WrongProtocolLog {
    pub(crate) fn new(expected: &'static str) -> Self {
        Self { expected, protocol_logged_at: Mutex::default(), certificate_logged_at: Mutex::default() }
    }

    pub(crate) fn record(&self, from: SocketAddr, received: Received) {
        let expected = self.expected;
        let received = received.as_str();
        if takes_turn(&self.protocol_logged_at) {
            tracing::info!(%from, expected, received, "a client uses the wrong protocol for its port");
        } else {
            tracing::debug!(%from, expected, received, "a client uses the wrong protocol for its port");
        }
    }

    /// Logs a failed handshake if the client's certificate is its cause.
    pub(crate) fn record_certificate(&self, from: SocketAddr, error: &io::Error) {
        let Some(cause) = certificate_fault(error) else { return };
        if takes_turn(&self.certificate_logged_at) {
            tracing::info!(%from, cause, "the certificate of a client was refused");
        } else {
            tracing::debug!(%from, cause, "the certificate of a client was refused");
        }
    }
}

/// Whether a line may be logged above the level debug. If so, it notes the time.
fn takes_turn(logged_at: &Mutex<Option<Instant>>) -> bool {
    let mut logged_at = logged_at.lock();
    let is_due = logged_at.is_none_or(|at| at.elapsed() >= LOG_INTERVAL);
    if is_due {
        *logged_at = Some(Instant::now());
    }
    is_due
}
