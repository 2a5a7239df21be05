//! Logs clients that use the wrong protocol for a port, or whose TLS handshake fails. Such a client gets no answer that
//! it can read: it sees only an error of its TLS library, or a timeout.

use std::{collections::HashMap, io, net::SocketAddr, time::Duration};

use parking_lot::Mutex;
use postrider_net::{handshake_fault, is_plain_text_error};
use postrider_primitives::named_enum;
use tokio::time::Instant;

/// How often a port logs each cause above the level debug. Scanners look the same, and must not fill the log.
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
    /// Each cause has a limit of its own, so that scanners do not hide the others.
    logged_at: Mutex<HashMap<&'static str, Instant>>,
}

impl WrongProtocolLog {
    pub(crate) fn new(expected: &'static str) -> Self {
        Self { expected, logged_at: Mutex::default() }
    }

    pub(crate) fn record(&self, from: SocketAddr, received: Received) {
        let expected = self.expected;
        let received = received.as_str();
        if self.takes_turn(received) {
            tracing::info!(%from, expected, received, "a client uses the wrong protocol for its port");
        } else {
            tracing::debug!(%from, expected, received, "a client uses the wrong protocol for its port");
        }
    }

    /// Logs a failed handshake, unless the client has not begun one.
    pub(crate) fn record_handshake(&self, from: SocketAddr, error: &io::Error) {
        if let Some(cause) = handshake_fault(error) {
            self.record_tls_fault(from, cause, error);
        }
    }

    pub(crate) fn record_tls_fault(&self, from: SocketAddr, cause: &'static str, error: &io::Error) {
        if self.takes_turn(cause) {
            tracing::info!(%from, cause, %error, "the TLS handshake of a client has failed");
        } else {
            tracing::debug!(%from, cause, %error, "the TLS handshake of a client has failed");
        }
    }

    /// Whether this cause may be logged above the level debug. If so, it notes the time.
    fn takes_turn(&self, cause: &'static str) -> bool {
        let mut logged_at = self.logged_at.lock();
        let is_due = logged_at.get(cause).is_none_or(|at| at.elapsed() >= LOG_INTERVAL);
        if is_due {
            logged_at.insert(cause, Instant::now());
        }
        is_due
    }
}
