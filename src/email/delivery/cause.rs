//! Why a provider is unhealthy, in text that is safe to log.

use std::{borrow::Cow, fmt};

/// The longest code that is accepted as a cause, in bytes.
const MAX_CODE_BYTES: usize = 80;

/// Why a provider is unhealthy: "certificate expired", "sender not verified", or the provider's own code.
///
/// Operators read it in the log and in `ListProviders`, so it never holds an address or content: it is either one of
/// the fixed texts below or a short code.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct HealthCause {
    text: Cow<'static, str>,
    reply: Option<ReplyClass>,
}

/// The class of the HTTP status or SMTP reply code that a cause begins with.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ReplyClass {
    /// 401.
    Unauthorized,
    /// Any other code that begins with 4.
    Other4xx,
    Any5xx,
    /// A success or a redirect that was not expected.
    Other,
}

impl ReplyClass {
    const fn parse(code: &str) -> Option<Self> {
        match code.as_bytes() {
            [b'4', b'0', b'1'] | [b'4', b'0', b'1', b' ', ..] => Some(Self::Unauthorized),
            [b'4', ..] => Some(Self::Other4xx),
            [b'5', ..] => Some(Self::Any5xx),
            [b'0'..=b'9', ..] => Some(Self::Other),
            _ => None,
        }
    }
}

impl HealthCause {
    pub const CERTIFICATE_EXPIRED: Self = Self::new("certificate expired");
    /// The provider's certificate is not valid yet: one of the clocks is wrong, or it was installed too early.
    pub const CERTIFICATE_NOT_YET_VALID: Self = Self::new("certificate not yet valid");
    pub const CERTIFICATE_ISSUER_UNKNOWN: Self = Self::new("certificate of an unknown issuer");
    pub const CERTIFICATE_FOR_ANOTHER_NAME: Self = Self::new("certificate for another host name");
    pub const CERTIFICATE_REVOKED: Self = Self::new("certificate revoked");
    /// The provider presents a CA certificate instead of a server certificate.
    pub const CA_CERTIFICATE: Self = Self::new("certificate of an authority, not of a server");
    /// The provider's certificate is invalid for another reason.
    pub const CERTIFICATE_INVALID: Self = Self::new("certificate invalid");
    /// These four can mean that the setting `tls` does not fit the port of an SMTP server.
    pub const NO_TLS: Self = Self::new("answers without TLS");
    pub const TLS_MISMATCH: Self = Self::new("no cipher or TLS version in common");
    /// The server has given the one alert that stands for both causes.
    pub const TLS_HANDSHAKE_REFUSED: Self = Self::new("no cipher or TLS version in common, or no client certificate");
    pub const NO_STARTTLS: Self = Self::new("offers no STARTTLS");
    pub const NO_GREETING: Self = Self::new("no greeting");
    pub const LOGIN_OR_TLS_REQUIRED: Self = Self::new("server requires a login or TLS");
    /// The provider rejects our API key, or user name and password.
    pub const CREDENTIALS_REFUSED: Self = Self::new("credentials refused");
    /// The provider does not allow our account to send.
    pub const ACCOUNT_BLOCKED: Self = Self::new("account may not send");
    /// Our account has sent as many emails as its plan allows.
    pub const QUOTA_USED_UP: Self = Self::new("quota used up");
    /// The provider takes emails only from listed IP addresses, and ours is not among them.
    pub const IP_NOT_ALLOWED: Self = Self::new("our IP address may not send");
    /// Our account is in the provider's sandbox, which sends to verified recipients only.
    pub const ACCOUNT_IN_SANDBOX: Self = Self::new("account in the sandbox, recipient not verified");
    /// A check found that our account is a sandbox account: it accepts emails, but delivers none or only some.
    pub const SANDBOX: Self = Self::new("account is a sandbox");
    /// The sender's address or domain is not verified with the provider.
    pub const SENDER_NOT_VERIFIED: Self = Self::new("sender not verified");
    /// The provider has refused several different emails in a row as invalid.
    pub const ALL_INVALID: Self = Self::new("every email is refused as invalid");
    /// A relay limits how many connections we may open in some time.
    pub const CONNECTING_TOO_OFTEN: Self = Self::new("connecting too often");
    /// A gateway has answered 2xx, but its JSON is not that of `deploy/gateway/openapi.yaml`.
    pub const FOREIGN_ANSWER: Self = Self::new("answers with JSON of its own");
    /// The provider has accepted an email, and says that it may deliver it late.
    pub const DELAY_ANNOUNCED: Self = Self::new("announces delays");
    /// The call for a code was [cut](super::Outcome::into_cut).
    pub const CUT: Self = Self::new("no answer in time for a code");
    /// A call took longer than the setting `breaker.slow_call`.
    pub const SLOW: Self = Self::new("slow answers");
    /// Calls that hang hold all of the provider's slots in one process.
    pub const STUCK: Self = Self::new("calls that hang hold all of its slots");
    /// A failure came without a code that is safe to log.
    pub const UNKNOWN: Self = Self::new("no cause is known");

    /// A cause with a fixed text: short, lowercase, with nothing taken from a message or a provider.
    pub const fn new(phrase: &'static str) -> Self {
        Self { text: Cow::Borrowed(phrase), reply: ReplyClass::parse(phrase) }
    }

    /// A cause from a provider's code or from the database. `None` if the text is empty, too long, or has characters
    /// other than ASCII letters, digits, spaces and `,._-`. That keeps addresses and long replies out of the log.
    pub fn from_code(code: &str) -> Option<Self> {
        let has_valid_length = (1..=MAX_CODE_BYTES).contains(&code.len());
        let is_plain = code.bytes().all(|byte| byte.is_ascii_alphanumeric() || b" ,._-".contains(&byte));
        if has_valid_length && is_plain { Self::from_stored(code) } else { None }
    }

    /// A cause that Postrider itself has stored as text; `None` if the text is empty.
    pub fn from_stored(text: &str) -> Option<Self> {
        (!text.is_empty()).then(|| Self { text: Cow::Owned(text.to_owned()), reply: ReplyClass::parse(text) })
    }

    /// Whether it is the provider's HTTP status or SMTP reply code, such as "503" or "550 5.7.1".
    pub fn is_reply_code(&self) -> bool {
        self.reply.is_some()
    }

    /// `None` if it is no reply code.
    pub fn reply_class(&self) -> Option<ReplyClass> {
        self.reply
    }

    pub fn as_str(&self) -> &str {
        &self.text
    }
}

impl fmt::Display for HealthCause {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.text)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_reply_code_has_the_same_class_after_it_was_stored() {
        for (code, class) in [
            ("401", Some(ReplyClass::Unauthorized)),
            ("401 bad_key", Some(ReplyClass::Unauthorized)),
            ("403", Some(ReplyClass::Other4xx)),
            ("454 4.7.0", Some(ReplyClass::Other4xx)),
            ("503", Some(ReplyClass::Any5xx)),
            ("550 5.7.1", Some(ReplyClass::Any5xx)),
            ("302", Some(ReplyClass::Other)),
            ("connect", None),
        ] {
            let cause = HealthCause::from_code(code).unwrap();
            assert_eq!(cause.reply_class(), class, "{code}");
            assert_eq!(HealthCause::from_stored(cause.as_str()), Some(cause));
        }
    }

    #[test]
    fn a_code_that_could_hold_an_address_is_no_cause() {
        for code in ["550 5.7.1", "403 invalid_from_address", "connect", HealthCause::CERTIFICATE_EXPIRED.as_str()] {
            assert_eq!(HealthCause::from_code(code).as_ref().map(HealthCause::as_str), Some(code));
        }
        for code in ["", "write to <anna@example.com>", "anna@example.com", "a\r\nb", "é", &"x".repeat(81)] {
            assert_eq!(HealthCause::from_code(code), None, "{code:?}");
        }
    }
}
