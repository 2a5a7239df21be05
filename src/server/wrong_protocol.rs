//! Logs clients that use the wrong protocol for a port. Such a client gets no answer that it can read: it sees only an
//! error of its TLS library, or a timeout.

use std::{io, net::SocketAddr, time::Duration};

use parking_lot::Mutex;
use postrider_monitoring::telemetry::log;
use postrider_net::is_plain_text_error;
use tokio::time::Instant;

/// How often a port logs such a client above the level debug. Scanners look the same, and must not fill the log.
const LOG_INTERVAL: Duration = Duration::from_secs(10 * 60);

/// What a client has sent in place of the port's protocol.
#[derive(Clone, Copy)]
pub(crate) enum Received {
    Tls,
    PlainText,
    Http,
    Nothing,
}

impl Received {
    /// What a failed TLS handshake shows. It is `None` for a wrong certificate, and for a probe that only connects.
    pub(crate) fn from_handshake_error(error: &io::Error) -> Option<Self> {
        if error.kind() == io::ErrorKind::TimedOut {
            return Some(Self::Nothing);
        }
        is_plain_text_error(error).then_some(Self::PlainText)
    }

    fn as_str(self) -> &'static str {
        match self {
            Self::Tls => "TLS",
            Self::PlainText => "plain text",
            Self::Http => "gRPC or HTTP",
            Self::Nothing => "nothing in time, as from an SMTP client that waits for a greeting",
        }
    }
}

/// The log of one port.
pub(crate) struct WrongProtocolLog {
    /// The port's protocol, and how it uses TLS.
    expected: &'static str,
    logged_at: Mutex<Option<Instant>>,
}

impl WrongProtocolLog {
    pub(crate) fn new(expected: &'static str) -> Self {
        Self { expected, logged_at: Mutex::default() }
    }

    pub(crate) fn record(&self, from: SocketAddr, received: Received) {
        let expected = self.expected;
        let received = received.as_str();
        let mut logged_at = self.logged_at.lock();
        if logged_at.is_none_or(|at| at.elapsed() >= LOG_INTERVAL) {
            *logged_at = Some(Instant::now());
            log::info!(%from, expected, received, "a client uses the wrong protocol for its port");
        } else {
            log::debug!(%from, expected, received, "a client uses the wrong protocol for its port");
        }
    }
}
