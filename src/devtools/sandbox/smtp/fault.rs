//! The faults that can be injected into the SMTP test provider, and how they are parsed and printed.

use std::{fmt, str::FromStr, time::Duration};

use postrider_net::smtp::Verb;
use postrider_primitives::{duration, named_enum};

use crate::sandbox::{AddressPattern, DeliveryFault, FaultButton, ProviderFault, SandboxError};

named_enum! {
    /// A point of the session at which the server replies.
    #[derive(Clone, Copy, Debug, PartialEq, Eq)]
    pub enum Stage {
        /// The greeting.
        Banner = "banner",
        /// EHLO or HELO.
        Hello = "hello",
        /// The reply to STARTTLS, before the TLS handshake.
        StartTls = "starttls",
        /// The first reply to AUTH.
        Auth = "auth",
        Mail = "mail",
        /// The reply to each RCPT TO.
        Rcpt = "rcpt",
        /// The reply to the DATA command, before the content is sent.
        Data = "data",
        /// The dot that ends the data.
        Dot = "dot",
    }
}

impl Stage {
    /// The stage that a command begins.
    pub(super) fn for_command(verb: Verb) -> Option<Self> {
        match verb {
            Verb::Ehlo | Verb::Helo => Some(Self::Hello),
            Verb::StartTls => Some(Self::StartTls),
            Verb::Auth => Some(Self::Auth),
            Verb::Mail => Some(Self::Mail),
            Verb::Rcpt => Some(Self::Rcpt),
            Verb::Data => Some(Self::Data),
            _ => None,
        }
    }
}

impl fmt::Display for Stage {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.as_str())
    }
}

/// A reply of one line.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Reply {
    pub(crate) code: u16,
    /// The text after the code; an enhanced status code comes first.
    pub(crate) text: String,
}

impl Reply {
    /// A reply. Line breaks in the text become spaces.
    pub fn new(code: u16, text: &str) -> Self {
        Self { code, text: text.replace(['\r', '\n'], " ") }
    }

    fn parse(text: &str) -> Option<Self> {
        let (code, text) = text.split_once(' ').unwrap_or((text, "a fault is switched on"));
        let code = code.parse().ok().filter(|code| (200..=599).contains(code))?;
        Some(Self::new(code, text))
    }
}

impl fmt::Display for Reply {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} {}", self.code, self.text)
    }
}

/// A fault of an SMTP provider. It stays active until another one is set.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub enum Fault {
    #[default]
    None,
    /// The port is closed: open connections are cut, new ones refused.
    Refuse,
    /// From this stage on, the server reads its input but never replies, and stores no email.
    Silent {
        /// The first stage without a reply.
        stage: Stage,
    },
    /// The server always gives this reply at this stage; after 421 it closes the connection. At [`Stage::Dot`] the
    /// email is read first, but not stored.
    Status { stage: Stage, reply: Reply },
    /// The reply at this stage is delayed. At [`Stage::Dot`] the email is stored before the delay.
    Delay { stage: Stage, by: Duration },
    /// The connection is closed instead of a reply at this stage.
    Drop { stage: Stage },
    /// The connection is closed instead of a reply to the final dot.
    DropAfterDot {
        /// Whether the email is stored in the inbox.
        stored: bool,
    },
    /// Matching recipients are rejected with 550 5.1.1.
    RejectRecipient(AddressPattern),
    /// Matching recipients are deferred with 450 4.2.0.
    DeferRecipient(AddressPattern),
    /// Matching senders are refused with 553 5.7.1. Like Postfix, the server says so only at RCPT.
    RefuseSender(AddressPattern),
    /// The server accepts emails, but then stalls or bounces them.
    Delivery(DeliveryFault),
}

const KNOWN_FAULTS: &str = "none, refuse, silent:STAGE, status:STAGE:451 4.3.0 text, delay:STAGE:2s, drop:STAGE, \
                            drop-after-dot, drop-after-dot:stored, reject:*@bad.example, defer:*@slow.example, stall, \
                            blocked:*@example.org, refuse-sender:billing@*; stages are banner, hello, starttls, auth, \
                            mail, rcpt, data, dot";

impl ProviderFault for Fault {
    const REFUSE: Self = Fault::Refuse;
    const DOWN: &'static str = "refuse";
    const HANGS: &'static str = "silent:banner";

    const BUTTON_FAULTS: &'static [FaultButton] = &[
        ("none", "Works normally."),
        ("refuse", "Refuses connections."),
        ("silent:banner", "Accepts connections and never greets."),
        ("silent:dot", "Reads the whole email and never replies."),
        ("status:banner:554 5.7.1 go away", "Refuses the session in its greeting."),
        ("status:mail:451 4.3.0 mail system full", "Refuses the sender for the moment."),
        ("status:dot:451 4.3.0 try later", "Reads the email, and refuses it for the moment."),
        ("status:dot:421 4.3.2 shutting down", "Reads the email, refuses it and closes the connection."),
        ("status:dot:554 5.6.0 not wanted", "Reads the email, and rejects it as invalid."),
        ("delay:dot:5s", "Accepts emails, and replies after 5 seconds."),
        ("drop:mail", "Closes the connection when it is told the sender."),
        ("drop-after-dot", "Reads the email, loses it and closes the connection without a reply."),
        ("drop-after-dot:stored", "Accepts the email, then closes the connection without a reply."),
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
        ("silent", Some(stage)) => Fault::Silent { stage: Stage::parse(stage)? },
        ("drop", Some(stage)) => Fault::Drop { stage: Stage::parse(stage)? },
        ("drop-after-dot", None) => Fault::DropAfterDot { stored: false },
        ("drop-after-dot", Some("stored")) => Fault::DropAfterDot { stored: true },
        ("reject", Some(pattern)) => Fault::RejectRecipient(AddressPattern::new(pattern)),
        ("defer", Some(pattern)) => Fault::DeferRecipient(AddressPattern::new(pattern)),
        ("refuse-sender", Some(pattern)) => Fault::RefuseSender(AddressPattern::new(pattern)),
        ("status", _) => {
            let (stage, reply) = split_stage(rest?)?;
            Fault::Status { stage, reply: Reply::parse(reply)? }
        }
        ("delay", _) => {
            let (stage, by) = split_stage(rest?)?;
            Fault::Delay { stage, by: duration::parse(by)? }
        }
        _ => Fault::Delivery(DeliveryFault::parse(text)?),
    })
}

/// Splits `STAGE:rest`.
fn split_stage(text: &str) -> Option<(Stage, &str)> {
    let (stage, rest) = text.split_once(':')?;
    Some((Stage::parse(stage)?, rest))
}

impl fmt::Display for Fault {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Fault::None => f.write_str("none"),
            Fault::Refuse => f.write_str("refuse"),
            Fault::Silent { stage } => write!(f, "silent:{stage}"),
            Fault::Status { stage, reply } => write!(f, "status:{stage}:{reply}"),
            Fault::Delay { stage, by } => write!(f, "delay:{stage}:{}", duration::format(*by)),
            Fault::Drop { stage } => write!(f, "drop:{stage}"),
            Fault::DropAfterDot { stored: false } => f.write_str("drop-after-dot"),
            Fault::DropAfterDot { stored: true } => f.write_str("drop-after-dot:stored"),
            Fault::RejectRecipient(pattern) => write!(f, "reject:{pattern}"),
            Fault::DeferRecipient(pattern) => write!(f, "defer:{pattern}"),
            Fault::RefuseSender(pattern) => write!(f, "refuse-sender:{pattern}"),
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
        for stage in Stage::ALL {
            assert_eq!(format!("silent:{stage}").parse().ok(), Some(Fault::Silent { stage }));
        }
    }

    #[test]
    fn an_unknown_fault_is_refused_with_the_known_ones() {
        for text in ["", "silent", "silent:late", "status:mail", "status:mail:99 x", "delay:dot:5", "drop-after-dot:x"]
        {
            let error = text.parse::<Fault>().expect_err(text);
            assert!(error.to_string().contains("drop-after-dot"), "{error}");
        }
    }

    #[test]
    fn a_reply_stays_on_one_line() {
        assert_eq!(Reply::new(451, "a\r\n250 ok").to_string(), "451 a  250 ok");
    }
}
