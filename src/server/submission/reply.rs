//! SMTP error replies. Each is one line of ASCII with the SMTP codes, the same reason that the API would give, and a
//! message.

use std::{
    fmt::{self, Write as _},
    time::Duration,
};

use postrider_monitoring::telemetry;
use postrider_primitives::duration;

use crate::refusal::{ErrorReason, RequestRefusal};

/// The longest reply without its CRLF (RFC 5321, section 4.5.3.1.5).
const MAX_REPLY_BYTES: usize = 510;

/// Marks the end of a truncated message.
const ELLIPSIS: &str = "...";

/// A reply that refuses a command or an email.
#[derive(Clone, Debug)]
pub(super) struct ErrorReply {
    /// The reply code and the enhanced status code (RFC 3463).
    codes: &'static str,
    pub(super) reason: ErrorReason,
    pub(super) message: String,
}

impl ErrorReply {
    fn new(codes: &'static str, reason: ErrorReason, message: impl ToString) -> Self {
        Self { codes, reason, message: message.to_string() }
    }

    /// A command that is wrong, or comes at the wrong time.
    pub(super) fn invalid(codes: &'static str, message: impl ToString) -> Self {
        Self::new(codes, ErrorReason::InvalidRequest, message)
    }

    pub(super) fn out_of_order(message: &str) -> Self {
        Self::invalid("503 5.5.1", message)
    }

    pub(super) fn login_missing() -> Self {
        Self::new("530 5.7.0", ErrorReason::CredentialsMissing, "log in first, with an API key as the password")
    }

    pub(super) fn login_revoked() -> Self {
        Self::new("421 4.7.0", ErrorReason::CredentialsUnknown, "the login of this session is not valid; connect again")
    }

    pub(super) fn tls_missing() -> Self {
        Self::new("530 5.7.0", ErrorReason::CredentialsMissing, "this server requires TLS; send STARTTLS first")
    }

    pub(super) fn stopping() -> Self {
        Self::new("421 4.3.2", ErrorReason::Stopping, "the server is stopping; connect again")
    }

    pub(super) fn full() -> Self {
        Self::new("421 4.3.2", ErrorReason::Overloaded, "too many sessions are open; connect again later")
    }

    pub(super) fn timed_out(limit: Duration) -> Self {
        let message = format!("no complete command or email arrived within {}", duration::format(limit));
        Self::new("421 4.4.2", ErrorReason::DeadlinePassed, message)
    }

    /// Returns the three-digit reply code.
    pub(super) fn code(&self) -> &'static str {
        &self.codes[..3]
    }

    /// Whether this reply refuses a key or a certificate.
    pub(super) fn is_failed_login(&self) -> bool {
        self.code() == "535"
    }

    /// Whether the server closes the connection after this reply (RFC 5321, section 3.8).
    pub(super) fn ends_session(&self) -> bool {
        self.code() == "421"
    }

    /// Whether this reply refuses a command that came at the wrong time.
    pub(super) fn is_out_of_order(&self) -> bool {
        self.code() == "503"
    }

    /// Whether the server is at fault, and not the client or one of the client's limits.
    pub(super) fn is_server_error(&self) -> bool {
        matches!(self.codes, "451 4.3.0" | "452 4.3.1")
    }
}

impl From<RequestRefusal> for ErrorReply {
    fn from(refusal: RequestRefusal) -> Self {
        let codes = match &refusal {
            RequestRefusal::DatabaseUnavailable
            | RequestRefusal::ContentStoreUnavailable
            | RequestRefusal::DeadlinePassed
            | RequestRefusal::Internal(_) => "451 4.3.0",
            RequestRefusal::RateLimited(_)
            | RequestRefusal::RecipientLimited(_)
            | RequestRefusal::QuotaUsedUp { .. } => "451 4.7.1",
            RequestRefusal::QueueFull { .. } | RequestRefusal::MemoryFull => "452 4.3.1",
            RequestRefusal::CredentialsUnknown | RequestRefusal::ScopeMissing(_) => "535 5.7.8",
            RequestRefusal::TooLarge { .. } => "552 5.3.4",
            RequestRefusal::Invalid(violations) if violations.is_too_large() => "552 5.3.4",
            RequestRefusal::Invalid(_)
            | RequestRefusal::KeyReused(_)
            | RequestRefusal::BodyRemoved(_)
            | RequestRefusal::BatchShifted(_) => "554 5.6.0",
        };
        Self::new(codes, refusal.reason(), refusal)
    }
}

/// The message may quote the client's input, so anything but printable ASCII is replaced: a line break would end the
/// reply.
impl fmt::Display for ErrorReply {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let mut line = format!("{} {}: ", self.codes, self.reason.as_str());
        for c in self.message.chars() {
            match c {
                ' '..='~' => line.write_char(c)?,
                '…' => line.write_str(ELLIPSIS)?,
                _ => line.write_char('?')?,
            }
        }
        if line.len() > MAX_REPLY_BYTES {
            line.replace_range(MAX_REPLY_BYTES - ELLIPSIS.len().., ELLIPSIS);
        }
        f.write_str(&line)
    }
}

/// Counts an email that got 250.
pub(super) fn count_accepted() {
    telemetry::count_submission_reply("250", "OK", 1);
}

/// Starts the counters for alerts at zero, so that the first reply shows as an increase.
pub(super) fn init_counters() {
    telemetry::count_submission_reply("250", "OK", 0);
    for (code, reason) in [
        ("421", ErrorReason::Overloaded),
        ("452", ErrorReason::Overloaded),
        ("451", ErrorReason::DatabaseUnavailable),
        ("451", ErrorReason::DeadlinePassed),
        ("451", ErrorReason::InternalError),
    ] {
        telemetry::count_submission_reply(code, reason.as_str(), 0);
    }
}

#[cfg(test)]
mod tests {
    use postrider_intake as intake;
    use postrider_test_base::generated;
    use proptest::prelude::*;

    use super::*;

    #[test]
    fn faults_of_the_server_ask_for_a_retry() {
        for (error, expected) in [
            (intake::Error::Panicked, "451 4.3.0 INTERNAL_ERROR: "),
            (intake::Error::Overloaded { retry_after: Duration::ZERO }, "452 4.3.1 OVERLOADED: too many messages"),
        ] {
            let refused = ErrorReply::from(RequestRefusal::from(error));
            assert!(refused.to_string().starts_with(expected) && refused.is_server_error(), "{refused}");
        }
    }

    #[test]
    fn any_message_gives_one_line_of_ascii_within_512_bytes() {
        generated::check(200, "(\\PC|[\r\n\0…]){0,700}", |message| {
            let line = ErrorReply::invalid("554 5.6.0", message).to_string();
            prop_assert!(line.starts_with("554 5.6.0 INVALID_REQUEST: ") && line.len() + 2 <= 512);
            prop_assert!(line.bytes().all(|byte| (b' '..=b'~').contains(&byte)));
            Ok(())
        });
    }
}
