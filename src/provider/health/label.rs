//! The names of the states of a provider. The inbox, the console and the commands share them.

/// How the API's field `reason` says that a provider is [`ProviderLabel::PartlyAvailable`]. No other field shows that.
pub(crate) const REFUSES_SENDER: &str = "refuses a sender address";

/// The state of a provider as people are shown it, best first.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum ProviderLabel {
    Available,
    /// The provider gets messages, but no check or email has shown yet that it works.
    Untested,
    /// It is demoted only for some sender or recipient domains.
    PartlyDemoted,
    /// It refuses a sender address, and takes all other messages.
    PartlyAvailable,
    /// It has failed, and the next calls will show whether it has recovered.
    Probing,
    /// It works, and has asked us to wait.
    InCooldown,
    /// A check, an email or a test email has failed, so it is tried after the providers that work.
    Failing,
    /// It accepts emails and does not deliver them, so it is tried last.
    Demoted,
    /// It gets only probes.
    Unavailable,
    AtDailyLimit,
    /// It gets no new messages, only retries of messages that it has deferred or may already have received.
    Draining,
    Off,
}

impl ProviderLabel {
    /// Returns the words that complete the sentence "the provider is …".
    pub(crate) fn text(self) -> &'static str {
        match self {
            Self::Available => "working",
            Self::Untested => "not known to work",
            Self::PartlyDemoted => "demoted for some emails",
            Self::PartlyAvailable => "refusing a sender",
            Self::Probing => "being tested",
            Self::InCooldown => "in a cooldown",
            Self::Failing | Self::Unavailable => "failing",
            Self::Demoted => "demoted",
            Self::AtDailyLimit => "at its daily limit",
            Self::Draining => "draining",
            Self::Off => "off",
        }
    }

    /// Whether the provider gets emails, at the latest after a cooldown.
    pub(crate) fn takes_emails(self) -> bool {
        self < Self::Unavailable
    }
}
