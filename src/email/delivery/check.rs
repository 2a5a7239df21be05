//! The result of checking a provider without an email, and the addresses of a test email.

use std::{fmt, time::Duration};

use postrider_primitives::named_enum;

use super::{HealthCause, ProviderSignal};
use crate::message::{EmailAddress, MessageId};

/// The client name of test emails and notices.
pub const TEST_CLIENT: &str = "postrider";

/// The result of checking a provider.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Check {
    /// The steps in their order, at least one. Only the last one can have failed.
    pub steps: Vec<CheckStep>,
    /// What the check says about our account. [`ProviderSignal::Healthy`] means that our credentials are accepted, or
    /// that none are needed. [`ProviderSignal::Misconfigured`] means that the account is not set up. With any other
    /// signal, only sending a message can tell.
    pub signal: ProviderSignal,
    /// Why a step failed, in text that is safe to log.
    pub cause: Option<HealthCause>,
    /// How long to wait before the next check. It is set if our credentials lack the permission for a check.
    pub backoff: Option<Duration>,
    /// What the provider's answer says about the account's sender domains.
    pub domains: SenderDomains,
    /// Whether the provider accepts emails despite a fault that this check shows, so that they do not disprove it.
    pub accepts_anyway: bool,
}

/// The state of an account's sender domains. The default says nothing against any domain.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct SenderDomains {
    /// The domains that may not send, each with the provider's word for its state.
    pub unusable: Vec<(String, String)>,
    /// The domains that may send.
    pub usable: Vec<String>,
    pub coverage: DomainCoverage,
    /// What an operator can do about a domain that the account lacks, besides adding it.
    pub advice: &'static str,
    /// The domains of the settings that may not send, although others may. They do not keep the check from passing.
    pub lacking: Vec<String>,
    /// All senders of an account that discards the emails of any other; `None` if they are not known.
    pub senders: Option<ValidatedSenders>,
    /// The provider's own domain, if it puts that into `From` unless `senders` has the sender's whole domain.
    pub substitute: Option<&'static str>,
}

/// The senders that an account has validated, in lowercase: addresses, and `*@domain` for a whole domain.
#[derive(Clone, PartialEq, Eq)]
pub struct ValidatedSenders(pub Vec<String>);

impl ValidatedSenders {
    /// Whether a sender at `domain` is among them. `is_sender` compares it with an address.
    fn cover(&self, domain: &str, is_sender: impl Fn(&str) -> bool) -> bool {
        self.0.iter().any(|listed| listed.strip_prefix("*@") == Some(domain) || is_sender(listed))
    }
}

/// Whether an account lacks a sender at `domain`: it lacks the domain, or its validated `senders` are known and do not
/// cover the sender. `is_sender` compares the sender with an address in lowercase.
pub fn is_sender_lacking(
    lacking_domains: &[String],
    senders: Option<&ValidatedSenders>,
    domain: &str,
    is_sender: impl Fn(&str) -> bool,
) -> bool {
    lacking_domains.iter().any(|lacking| lacking == domain)
        || senders.is_some_and(|senders| !senders.cover(domain, is_sender))
}

impl fmt::Debug for ValidatedSenders {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("ValidatedSenders").finish_non_exhaustive()
    }
}

/// How many of an account's sender domains a check has seen.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum DomainCoverage {
    /// The answer lists some of them, or none.
    #[default]
    Some,
    /// The answer is the first page of a longer list.
    FirstPage,
    All,
    /// The key may not ask for them.
    Forbidden,
    /// The request for them failed or was throttled.
    Unanswered,
}

impl SenderDomains {
    pub fn with_coverage(coverage: DomainCoverage) -> Self {
        Self { coverage, ..Self::default() }
    }

    /// The domains of an account that can send only from these addresses, in which `*@domain` stands for a whole
    /// domain. An entry that is not an address is ignored, since no email has it as its sender.
    pub fn from_all_senders(senders: impl IntoIterator<Item = impl AsRef<str>>) -> Self {
        let mut domains = Self::with_coverage(DomainCoverage::All);
        let mut validated = Vec::new();
        for address in senders.into_iter().filter_map(|sender| EmailAddress::parse(sender.as_ref()).ok()) {
            if !domains.usable.iter().any(|domain| domain == address.domain()) {
                domains.usable.push(address.domain().to_owned());
            }
            validated.push(address.as_str().to_ascii_lowercase());
        }
        Self { senders: Some(ValidatedSenders(validated)), ..domains }
    }

    /// The domain that recipients see in place of this one; `None` if they see this one, or if that is not known.
    pub fn substitute_for(&self, domain: &str) -> Option<&'static str> {
        self.substitute.filter(|_| self.senders.as_ref().is_some_and(|senders| !senders.cover(domain, |_| false)))
    }

    /// Adds a domain in the form that addresses have. `fault` is its state if it may not send. A name that is not a
    /// domain is ignored, since it would be logged.
    pub fn add(&mut self, name: &str, fault: Option<&str>) {
        let Ok(address) = EmailAddress::parse(&format!("a@{name}")) else { return };
        let domain = address.domain().to_owned();
        match fault {
            Some(state) => self.unusable.push((domain, state.to_owned())),
            None => self.usable.push(domain),
        }
    }
}

impl Check {
    /// The step that failed.
    pub fn failure(&self) -> Option<&CheckStep> {
        self.steps.iter().find(|step| step.result == StepResult::Failed)
    }

    /// The overall result: a check has passed only if every step has, apart from those of lacking domains.
    pub fn result(&self) -> StepResult {
        if self.failure().is_some() {
            StepResult::Failed
        } else if self.domains.lacking.is_empty()
            && self.steps.iter().any(|step| step.result == StepResult::Inconclusive)
        {
            StepResult::Inconclusive
        } else {
            StepResult::Passed
        }
    }

    /// The sender domains that the account lacks; `None` if the check has failed, or has had no answer about them.
    pub fn lacking_domains(&self) -> Option<&[String]> {
        let is_throttled = matches!(self.signal, ProviderSignal::Cooldown { .. });
        let is_answered = !is_throttled && self.domains.coverage != DomainCoverage::Unanswered;
        (is_answered && self.failure().is_none()).then_some(self.domains.lacking.as_slice())
    }

    /// Whether the check shows that the account lacks this sender. A failed check shows nothing about senders.
    pub fn lacks_sender(&self, sender: &EmailAddress) -> bool {
        let Some(lacking_domains) = self.lacking_domains() else { return false };
        let is_sender = |address: &str| sender.as_str().eq_ignore_ascii_case(address);
        is_sender_lacking(lacking_domains, self.domains.senders.as_ref(), sender.domain(), is_sender)
    }
}

/// One step of a check, or of sending a test email.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct CheckStep {
    /// What was tried, in a word or two: `connection`, `TLS`, `greeting`, `token`, `login`, `email`.
    pub name: String,
    pub result: StepResult,
    /// One line for operators, with the provider's reply and its text. It may name the account or an address, so it is
    /// not logged. It holds no secret.
    pub detail: String,
}

impl CheckStep {
    pub const EMAIL: &'static str = "email";
    /// The step that sends the email of a full test. An answer without it comes from a version that has no full test.
    pub const FULL_EMAIL: &'static str = "full email";
    /// The step that tells whether the provider has reported the delivery of a test email.
    pub const DELIVERY: &'static str = "delivery";
    /// A step of a full test that names something to look for in the inbox.
    pub const INBOX: &'static str = "inbox";

    pub fn new(name: &str, result: StepResult, detail: impl Into<String>) -> Self {
        Self { name: name.to_owned(), result, detail: detail.into() }
    }
}

/// The sender and the recipient of a test email, as an operator wrote them. They are not parsed yet.
#[derive(Clone)]
pub struct TestAddresses {
    pub from: String,
    pub to: String,
}

/// A test email to send.
#[derive(Clone)]
pub struct TestEmail {
    pub addresses: TestAddresses,
    pub kind: TestEmailKind,
}

#[derive(Clone, Copy, PartialEq, Eq)]
pub enum TestEmailKind {
    /// One line of text.
    Plain,
    /// Every field that the provider can carry. The email gets this ID, by which its delivery is looked up.
    Full(MessageId),
}

/// The email of a notice about problems.
#[derive(Clone)]
pub struct NoticeEmail {
    pub from: String,
    pub to: Vec<String>,
    pub subject: String,
    /// The body, as plain text.
    pub text: String,
}

/// A request that one process makes to another process, which is able to send through the provider.
pub enum ProviderRequest {
    /// Check the provider, and send a test email if one is given.
    Test(Option<TestEmail>),
    /// Send this notice through the provider.
    Notice(NoticeEmail),
}

named_enum! {
    /// How a step of a check ended.
    #[derive(Clone, Copy, Debug, PartialEq, Eq)]
    pub enum StepResult {
        Passed = "PASSED",
        /// It did not work, and an email would not be sent either.
        Failed = "FAILED",
        /// Only sending an email can tell: for example, the provider has no endpoint for a check, or throttles it.
        Inconclusive = "INCONCLUSIVE",
    }
}
