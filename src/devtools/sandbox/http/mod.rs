//! The HTTP test provider: a mail gateway that stores what it receives, deduplicates by `Idempotency-Key`, and supports
//! fault injection.

mod gateway;

use std::{fmt, str::FromStr, sync::Arc, time::Duration};

use axum::{Router, extract::DefaultBodyLimit};
use postrider_primitives::{boxed, duration};

use super::{
    AddressPattern, DeliveryFault, FaultButton, Inbox, ProviderFault, SandboxError, TestServer,
    listener::{AcceptLoop, serve_http},
    test_server::ServerState,
};
use gateway::Gateway;

/// The largest request body, in bytes.
const MAX_BODY_BYTES: usize = 128 * 1024 * 1024;

/// The setting `idempotency` for an HTTP provider. It remembers a fixed number of keys, however old they are.
pub const IDEMPOTENCY: Duration = Duration::from_hours(24);

/// The options of an HTTP provider.
#[derive(Clone)]
pub struct HttpOptions {
    /// The provider name that the inbox shows for its emails.
    pub name: String,
    /// Where received emails are kept. Several providers can share an inbox.
    pub inbox: Inbox,
    /// The bearer token that clients must use; without it anybody may send.
    pub token: Option<String>,
}

impl Default for HttpOptions {
    fn default() -> Self {
        Self { name: "http".to_owned(), inbox: Inbox::default(), token: None }
    }
}

/// A running HTTP provider. It accepts a POST at any path, since its clients configure the whole URL.
pub type HttpServer = TestServer<Fault>;

impl HttpServer {
    /// Starts the provider on a free port of 127.0.0.1. It accepts connections when this returns.
    #[boxed]
    pub async fn start(options: HttpOptions) -> Result<Self, SandboxError> {
        let state = ServerState::open(&options.name, options.inbox, "http", "/v1/emails")?;
        let router = Router::new()
            .fallback(gateway::answer)
            .layer(DefaultBodyLimit::max(MAX_BODY_BYTES))
            .with_state(Arc::new(Gateway::new(state.clone(), options.token)));
        let accepting = AcceptLoop::start(&state.listener, serve_http(router));
        Ok(Self::new(state, accepting))
    }
}

/// A fault of an HTTP provider. It stays active until another fault is set. An email that is "kept" is stored in the
/// inbox.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub enum Fault {
    #[default]
    None,
    /// The port is closed: open connections are cut, new ones refused.
    Refuse,
    /// Every request gets this status; nothing is kept.
    Status {
        code: u16,
        /// The seconds in the header `Retry-After`.
        retry_after: Option<u64>,
    },
    /// Every request gets 429 and a `Retry-After` of one second; nothing is kept.
    Throttle,
    /// Emails are kept immediately and answered after this delay.
    Delay(Duration),
    /// Emails are kept immediately and answered only when this fault is switched off.
    Hold,
    /// Requests are read and never answered; nothing is kept.
    Silent,
    /// Emails are kept, then the connection is closed without an answer.
    DropAfterAccept,
    /// Emails are kept and answered with 200 and a meaningless body.
    Garble,
    /// Matching recipients are rejected; the others get their email.
    RejectRecipient(AddressPattern),
    /// Matching recipients are deferred; the others get their email.
    DeferRecipient(AddressPattern),
    /// Emails are accepted, but their delivery stalls or bounces.
    Delivery(DeliveryFault),
}

const KNOWN_FAULTS: &str = "none, refuse, status:503, status:503:30 (with Retry-After), throttle, delay:2s, silent, \
                            drop, hold, garble, reject:*@bad.example, defer:*@slow.example, stall, \
                            blocked:*@example.org";

impl ProviderFault for Fault {
    const REFUSE: Self = Fault::Refuse;
    const DOWN: &'static str = "status:503";
    const HANGS: &'static str = "silent";

    const BUTTON_FAULTS: &'static [FaultButton] = &[
        ("none", "Works normally."),
        ("refuse", "Refuses connections."),
        ("status:503", "Answers 503, as in an outage."),
        ("status:503:5", "Answers 503, and asks for a retry in 5 seconds."),
        ("status:500", "Answers 500, as after an internal error."),
        ("status:401", "Answers 401, as if the API key were wrong."),
        ("throttle", "Answers 429, and asks for a retry in 1 second."),
        ("delay:5s", "Accepts emails, and answers after 5 seconds."),
        ("hold", "Accepts emails, and answers when you switch the fault."),
        ("silent", "Reads requests and never answers."),
        ("drop", "Accepts emails, then closes the connection without an answer."),
        ("garble", "Accepts emails, and answers 200 with a meaningless body."),
        ("reject:*@bad.example", "Rejects recipients at bad.example for good."),
        ("defer:*@slow.example", "Refuses recipients at slow.example for the moment."),
        ("stall", "Accepts emails, and delivers them only when you switch the fault."),
        ("blocked:*@example.org", "Accepts emails; those to example.org bounce as blocked."),
    ];

    fn delivery_fault(&self) -> Option<&DeliveryFault> {
        match self {
            Fault::Delivery(fault) => Some(fault),
            _ => None,
        }
    }
}

impl FromStr for Fault {
    type Err = SandboxError;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        parse(text).ok_or_else(|| SandboxError::NoSuchFault(text.to_owned(), KNOWN_FAULTS))
    }
}

fn parse(text: &str) -> Option<Fault> {
    let (word, rest) = text.split_once(':').map_or((text, None), |(word, rest)| (word, Some(rest)));
    Some(match (word, rest) {
        ("none", None) => Fault::None,
        ("refuse", None) => Fault::Refuse,
        ("throttle", None) => Fault::Throttle,
        ("hold", None) => Fault::Hold,
        ("silent", None) => Fault::Silent,
        ("drop", None) => Fault::DropAfterAccept,
        ("garble", None) => Fault::Garble,
        ("delay", Some(time)) => Fault::Delay(duration::parse(time)?),
        ("reject", Some(pattern)) => Fault::RejectRecipient(AddressPattern::new(pattern)),
        ("defer", Some(pattern)) => Fault::DeferRecipient(AddressPattern::new(pattern)),
        ("status", Some(rest)) => {
            let (code, retry_after) = rest.split_once(':').map_or((rest, None), |(code, after)| (code, Some(after)));
            let code = code.parse().ok().filter(|code| (200..=599).contains(code))?;
            let retry_after = retry_after.map(str::parse).transpose().ok()?;
            Fault::Status { code, retry_after }
        }
        _ => Fault::Delivery(DeliveryFault::parse(text)?),
    })
}

impl fmt::Display for Fault {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Fault::None => f.write_str("none"),
            Fault::Refuse => f.write_str("refuse"),
            Fault::Status { code, retry_after: None } => write!(f, "status:{code}"),
            Fault::Status { code, retry_after: Some(seconds) } => write!(f, "status:{code}:{seconds}"),
            Fault::Throttle => f.write_str("throttle"),
            Fault::Delay(time) => write!(f, "delay:{}", duration::format(*time)),
            Fault::Hold => f.write_str("hold"),
            Fault::Silent => f.write_str("silent"),
            Fault::DropAfterAccept => f.write_str("drop"),
            Fault::Garble => f.write_str("garble"),
            Fault::RejectRecipient(pattern) => write!(f, "reject:{pattern}"),
            Fault::DeferRecipient(pattern) => write!(f, "defer:{pattern}"),
            Fault::Delivery(fault) => write!(f, "{fault}"),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_offered_fault_is_read_and_written_back() {
        for (text, _) in Fault::BUTTON_FAULTS {
            let fault: Fault = text.parse().expect(text);
            assert_eq!(fault.to_string(), *text);
        }
    }

    #[test]
    fn an_unknown_fault_is_refused_with_the_known_ones() {
        for text in ["", "nonsense", "status", "status:99", "status:503:soon", "delay:5", "reject", "none:1"] {
            let error = text.parse::<Fault>().expect_err(text);
            assert!(error.to_string().contains("throttle"), "{error}");
        }
    }
}
