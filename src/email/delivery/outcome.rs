//! The outcome of one attempt: a verdict for each recipient, and separately what it says about the provider's health.
//!
//! Each provider's adapter (the code that speaks its protocol) decides which answer belongs to which outcome class.

use std::{fmt, sync::Arc, time::Duration};

use postrider_primitives::named_enum;

use super::HealthCause;
use crate::message::RecipientIndex;

/// The name of a configured provider.
#[derive(Clone, Debug, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub struct ProviderName(Arc<str>);

impl ProviderName {
    /// A provider's name as in the settings.
    pub fn new(name: &str) -> Self {
        Self(name.into())
    }

    pub fn as_str(&self) -> &str {
        &self.0
    }

    /// The name as a shared string, without a copy.
    pub fn shared(&self) -> Arc<str> {
        self.0.clone()
    }
}

impl fmt::Display for ProviderName {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.0)
    }
}

named_enum! {
    /// What an attempt means for a recipient, which decides what happens next.
    #[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
    pub enum OutcomeClass {
        /// Accepted by the provider: the recipient is finished.
        Accepted = "ACCEPTED",
        /// The recipient is permanently rejected and finished; no other provider is tried.
        RecipientRejected = "RECIPIENT_REJECTED",
        /// Every provider would reject the message: all open recipients are finished.
        MessageRejected = "MESSAGE_REJECTED",
        /// This provider cannot send this message: the next one that can is tried immediately.
        Declined = "UNFIT_HERE",
        /// The provider does not take this recipient at present, as in greylisting: the next one is tried immediately.
        Deferred = "DEFERRED",
        /// The provider is down and the message was certainly not sent: the next provider is tried immediately.
        Unavailable = "UNAVAILABLE",
        /// The provider's capacity is used up: the next provider is tried immediately.
        Throttled = "THROTTLED",
        /// The account's quota is used up: the next provider is tried immediately.
        QuotaUsedUp = "QUOTA_USED_UP",
        /// The credentials, the account or the sender domain are not set up: the next provider is tried immediately,
        /// and the round does not count towards the message's maximum number of rounds.
        Misconfigured = "MISCONFIGURED",
        /// It is unknown whether the message was sent: another provider could send a duplicate.
        OutcomeUnknown = "OUTCOME_UNKNOWN",
    }
}

impl OutcomeClass {
    /// Whether the recipient is finished.
    pub fn is_final(self) -> bool {
        matches!(self, OutcomeClass::Accepted | OutcomeClass::RecipientRejected | OutcomeClass::MessageRejected)
    }

    /// Whether the provider or our account kept the message from being sent, whatever its recipients and content.
    pub fn is_provider_failure(self) -> bool {
        use OutcomeClass::{Misconfigured, QuotaUsedUp, Throttled, Unavailable};
        matches!(self, Unavailable | Throttled | QuotaUsedUp | Misconfigured)
    }

    /// Whether an attempt with this outcome makes its round count towards the maximum number of rounds. Problems with
    /// our account or the provider's capacity do not.
    pub fn counts_as_round(self) -> bool {
        !matches!(self, OutcomeClass::Throttled | OutcomeClass::QuotaUsedUp | OutcomeClass::Misconfigured)
    }
}

named_enum! {
    /// What an outcome applies to.
    #[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
    pub enum OutcomeScope {
        /// One recipient, with every provider.
        Recipient = "RECIPIENT",
        /// One recipient, with this provider.
        RecipientAtProvider = "RECIPIENT_AT_PROVIDER",
        /// The message, with every provider. With an unknown outcome, that is an [unread answer](Verdict::is_unread_answer).
        Message = "MESSAGE",
        /// The message, with this provider.
        MessageAtProvider = "MESSAGE_AT_PROVIDER",
        /// The provider as a whole.
        Provider = "PROVIDER",
        /// Our account with the provider.
        Account = "ACCOUNT",
        /// One sender domain with the provider.
        SenderDomain = "SENDER_DOMAIN",
        /// The connection, which was lost before the answer arrived.
        Connection = "WIRE",
    }
}

/// The outcome for one recipient.
#[derive(Clone, PartialEq, Eq)]
pub struct Verdict {
    pub class: OutcomeClass,
    pub scope: OutcomeScope,
    /// The provider's code: `503`, `550 5.1.1`. If the provider did not answer, Postrider sets its own code: `connect`,
    /// `timeout`.
    pub code: String,
    /// Whether the provider rejected the message's content, where the code does not say so.
    pub about_content: bool,
    /// Whether it blames our account, quota or sender domain in words that the provider may have from a receiver.
    pub is_unconfirmed: bool,
    /// Whether the provider calls the email invalid. A provider that is broken says that of every email.
    pub claims_invalid: bool,
    /// Whether it is a relay's refusal of MAIL or a later command, which a check does not get to see.
    pub follows_login: bool,
    /// Whether a relay has throttled us in its reply to `RCPT`.
    pub is_throttle_at_rcpt: bool,
    /// Whether a relay has read the whole email, and then given a 4xx without a reason that rules out that it was sent.
    pub is_unclear_after_content: bool,
    /// Whether it accepts only a copy, as for an archive, of an email that the provider has not taken for those it is
    /// meant for. That says nothing about the provider, and uses up no round.
    pub is_mere_copy: bool,
    /// The provider's text, cut to [`Verdict::DETAIL_LIMIT`]. It may hold addresses: it is stored in the history and
    /// returned by `GetStatus`, but never logged.
    pub detail: String,
}

/// Replaces the control characters in a provider's text with spaces, and cuts the text to `limit` characters.
pub fn one_line(text: &str, limit: usize) -> String {
    text.chars().map(|c| if c.is_control() { ' ' } else { c }).take(limit).collect()
}

/// Prepares a server's text to be shown after its code. Removes a leading `smtp;` (RFC 3464, section 2.3.6), and the
/// code if the text repeats it.
pub fn text_after_code<'a>(code: &str, detail: &'a str) -> &'a str {
    let mut text = match detail.split_once(';') {
        Some((r#type, reply)) if r#type.trim().eq_ignore_ascii_case("smtp") => reply.trim_start(),
        _ => detail,
    };
    for part in code.split(' ').filter(|part| part.starts_with(|first: char| first.is_ascii_digit())) {
        if let Some(rest) = text.strip_prefix(part)
            && (rest.is_empty() || rest.starts_with([' ', '-']))
        {
            text = rest.trim_start_matches([' ', '-']);
        }
    }
    text
}

impl Verdict {
    /// How much of a provider's text is kept, in characters.
    pub const DETAIL_LIMIT: usize = 500;

    /// The code of a 503 from a proxy that had passed the request on.
    pub const PASSED_ON: &str = "503 PASSED_ON";

    /// Creates a verdict. The detail is cut to the limit, and control characters become spaces.
    pub fn new(class: OutcomeClass, scope: OutcomeScope, code: impl Into<String>, detail: &str) -> Self {
        let detail = one_line(detail, Self::DETAIL_LIMIT);
        Self {
            class,
            scope,
            code: code.into(),
            about_content: false,
            is_unconfirmed: false,
            claims_invalid: false,
            follows_login: false,
            is_throttle_at_rcpt: false,
            is_unclear_after_content: false,
            is_mere_copy: false,
            detail,
        }
    }

    /// Whether an attempt with this verdict counts as a round. An error that blames our account normally does not
    /// count. It does count with the scope `MessageAtProvider`: the provider accepts other messages, so the cause must
    /// be this message.
    pub fn counts_as_round(&self) -> bool {
        !self.is_mere_copy && (self.class.counts_as_round() || self.scope == OutcomeScope::MessageAtProvider)
    }

    /// Whether it is an error after which an API may have sent the message.
    pub fn is_server_error(&self) -> bool {
        self.class == OutcomeClass::Unavailable
            && ["500", "408", "2", Self::PASSED_ON].iter().any(|status| self.code.starts_with(status))
    }

    /// Whether the provider may have sent the message although it did not accept it: the reply was lost, or is a server
    /// error.
    pub(super) fn may_have_sent(&self) -> bool {
        self.class == OutcomeClass::OutcomeUnknown || self.is_server_error()
    }

    /// Whether the provider has answered in full, in words that Postrider cannot read. Another attempt would most likely
    /// get the same answer, and each might send the email, so that provider is not asked again.
    pub fn is_unread_answer(&self) -> bool {
        self.class == OutcomeClass::OutcomeUnknown && self.scope == OutcomeScope::Message
    }

    /// Whether its attempt counts for the [`CopyLimit`](super::CopyLimit). A relay's 4xx means "not sent", so the
    /// result is not unknown. But some relays queue the email and then fail. The limit bounds the worst case, so it asks
    /// about one reply, and not whether the recipient [has the email](super::Reach).
    pub(super) fn is_possible_copy(&self) -> bool {
        self.may_have_sent() || self.is_unclear_after_content
    }

    /// Whether it asks us to try this message again later: a deferral, or a temporary refusal that singles it out.
    pub fn is_deferral(&self) -> bool {
        let is_singled_out = self.scope == OutcomeScope::MessageAtProvider;
        match self.class {
            OutcomeClass::Deferred => true,
            OutcomeClass::Unavailable | OutcomeClass::Throttled => is_singled_out && !self.may_have_sent(),
            // A relay's "454 Relay access denied" is temporary, unlike its 5xx and an API's 403.
            OutcomeClass::QuotaUsedUp | OutcomeClass::Misconfigured => {
                is_singled_out && ["421", "45"].iter().any(|code| self.code.starts_with(code))
            }
            _ => false,
        }
    }

    /// Whether waiting may help: it is a deferral, or a failure that does not single the message out.
    pub(super) fn is_temporary(&self) -> bool {
        let is_failure = self.class.is_provider_failure() || self.class == OutcomeClass::OutcomeUnknown;
        self.is_deferral() || (is_failure && self.scope != OutcomeScope::MessageAtProvider)
    }

    /// Marks the verdict as a rejection of the content.
    pub fn about_content(self) -> Self {
        Self { about_content: true, ..self }
    }

    /// Whether this provider declined the recipient but not the message: another provider may accept it.
    pub fn declines_only_recipient(&self) -> bool {
        self.class == OutcomeClass::Declined && self.scope == OutcomeScope::RecipientAtProvider
    }

    /// Whether the provider has turned the recipient away, without blaming our account or calling the email invalid.
    /// Only its treatment of other recipients shows whether it works.
    pub fn refuses_without_blame(&self) -> bool {
        match self.class {
            OutcomeClass::Deferred => true,
            OutcomeClass::Declined | OutcomeClass::Unavailable | OutcomeClass::Throttled => {
                self.follows_login && !self.claims_invalid
            }
            _ => false,
        }
    }

    /// Whether this recipient was declined only because another was rejected. The provider accepts a message for all
    /// recipients or for none, so it can be tried again without the offending recipient.
    pub fn is_declined_with_another(&self) -> bool {
        self.class == OutcomeClass::Declined && self.scope == OutcomeScope::Recipient
    }

    /// Whether the message was rejected for its content (spam, or 5.7.1 after the content was sent). Another provider
    /// may accept it, but offering it to many of them makes us look like a spammer.
    pub fn is_about_content(&self) -> bool {
        // The rejection of a recipient cannot be about the content, because it comes before the content is sent.
        if self.class != OutcomeClass::Declined || self.scope == OutcomeScope::RecipientAtProvider {
            return false;
        }
        self.about_content || self.code.split(' ').any(|part| part == "5.7.1")
    }
}

impl fmt::Debug for Verdict {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Verdict")
            .field("class", &self.class)
            .field("scope", &self.scope)
            .field("code", &self.code)
            .finish_non_exhaustive()
    }
}

/// What an attempt says about the provider's health. This is independent of the outcome for the message. In the
/// variants, "it" is the provider.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ProviderSignal {
    /// It answered normally.
    Healthy,
    /// It failed, which counts against the circuit breaker. If it named a time (Retry-After), it gets no traffic before
    /// then.
    Failing {
        /// How long it asked us to wait.
        retry_after: Option<Duration>,
    },
    /// It deferred the message, for a reason that has nothing to do with the message. Several such answers in a row
    /// mean that it is unhealthy.
    Deferring,
    /// It refused the message, and the reply does not show whether the message is at fault. From an adapter, several
    /// such answers in a row mean that our account is not set up.
    Refusing,
    /// Its connection limit is reached: it is healthy, but gets fewer messages concurrently.
    ConnectionLimit {
        /// How many other connections this process has to it.
        others: usize,
    },
    /// It is healthy but needs a cooldown (throttling, quota). It gets no traffic for `retry_after`, or else for the
    /// default cooldown that its settings give for the outcome class.
    Cooldown {
        /// How long it asked us to wait.
        retry_after: Option<Duration>,
    },
    /// Our account is not set up: the provider gets no traffic.
    Misconfigured,
    /// One sender domain is not set up: the provider gets no traffic for that domain.
    MisconfiguredForSenderDomain,
    /// The attempt says nothing about its health: we ended it before the provider could answer, or the message is at
    /// fault.
    Neutral,
}

impl ProviderSignal {
    /// Whether it blames our account or the provider's capacity, so that the provider gets a cooldown.
    fn starts_cooldown(self) -> bool {
        matches!(self, Self::Cooldown { .. } | Self::Misconfigured | Self::MisconfiguredForSenderDomain)
    }
}

/// The outcome of one attempt.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Outcome {
    /// One verdict for each recipient that was offered.
    pub verdicts: Vec<(RecipientIndex, Verdict)>,
    /// The provider's own id of the message, if it returned one.
    pub provider_message_id: Option<String>,
    /// What the attempt says about the provider's health.
    pub signal: ProviderSignal,
    /// Why the provider is unhealthy. If absent, the code of the [`Outcome::overall_verdict`] is used.
    pub cause: Option<HealthCause>,
}

impl Outcome {
    /// The same verdict for every recipient.
    pub fn uniform(recipients: &[RecipientIndex], verdict: &Verdict, signal: ProviderSignal) -> Self {
        Self {
            verdicts: recipients.iter().map(|&recipient| (recipient, verdict.clone())).collect(),
            provider_message_id: None,
            signal,
            cause: None,
        }
    }

    /// Whether a recipient's verdict has that class.
    pub fn has_class(&self, class: OutcomeClass) -> bool {
        self.verdicts.iter().any(|(_, verdict)| verdict.class == class)
    }

    /// Whether it would start a cooldown because of words that the provider may have from a receiver.
    pub fn is_unconfirmed_refusal(&self) -> bool {
        self.signal.starts_cooldown() && self.verdicts.iter().any(|(_, verdict)| verdict.is_unconfirmed)
    }

    /// Whether the provider refused the email as invalid, and accepted at most a copy.
    pub fn claims_invalid(&self) -> bool {
        self.verdicts.iter().any(|(_, verdict)| verdict.claims_invalid) && !self.is_acceptance()
    }

    /// Whether the provider refused the email because our account is in its sandbox, and accepted at most a copy.
    pub fn shows_sandbox(&self) -> bool {
        self.cause == Some(HealthCause::ACCOUNT_IN_SANDBOX)
            && self.has_class(OutcomeClass::Misconfigured)
            && !self.is_acceptance()
    }

    /// The recipients whose verdict meets the condition.
    pub fn recipients_with(&self, condition: impl Fn(&Verdict) -> bool) -> impl Iterator<Item = RecipientIndex> {
        self.verdicts.iter().filter(move |(_, verdict)| condition(verdict)).map(|(recipient, _)| *recipient)
    }

    /// Whether it shows that the provider takes emails: a recipient was accepted, and not just a copy.
    pub fn is_acceptance(&self) -> bool {
        self.verdicts.iter().any(|(_, verdict)| verdict.class == OutcomeClass::Accepted && !verdict.is_mere_copy)
    }

    /// Marks the accepted recipients as [mere copies](Verdict::is_mere_copy).
    pub fn with_accepted_as_copies(mut self) -> Self {
        for (_, verdict) in &mut self.verdicts {
            verdict.is_mere_copy = verdict.class == OutcomeClass::Accepted;
        }
        self
    }

    /// Limits a claim that the email is invalid to this provider, so that another one is asked.
    pub fn with_invalid_as_declined(mut self) -> Self {
        for (_, verdict) in self.verdicts.iter_mut().filter(|(_, verdict)| verdict.claims_invalid) {
            verdict.class = OutcomeClass::Declined;
            verdict.scope = OutcomeScope::MessageAtProvider;
        }
        self
    }

    /// Adds the reason why the provider is unhealthy.
    pub fn with_cause(self, cause: impl Into<Option<HealthCause>>) -> Self {
        Self { cause: cause.into(), ..self }
    }

    /// Why the provider is unhealthy, for logs and operators: the adapter's cause, or else the provider's code.
    pub fn health_cause(&self) -> Option<HealthCause> {
        match &self.cause {
            Some(cause) => Some(cause.clone()),
            None => HealthCause::from_code(&self.overall_verdict()?.code),
        }
    }

    /// Marks a failure that has come when the short time of a code was over. Such a *cut* does not count against the
    /// provider, which might have answered a moment later. Any other outcome stays as it is.
    pub fn into_cut(mut self) -> Self {
        let is_unanswered =
            |verdict: &Verdict| matches!(verdict.class, OutcomeClass::Unavailable | OutcomeClass::OutcomeUnknown);
        let may_be_timeout =
            matches!(self.signal, ProviderSignal::Failing { retry_after: None } | ProviderSignal::Neutral);
        if !may_be_timeout || self.recipients_with(is_unanswered).next().is_none() {
            return self;
        }
        for (_, verdict) in self.verdicts.iter_mut().filter(|(_, verdict)| is_unanswered(verdict)) {
            let detail = format!("{}; a code does not wait longer", verdict.detail);
            verdict.detail = one_line(&detail, Verdict::DETAIL_LIMIT);
        }
        Self { signal: ProviderSignal::Neutral, cause: Some(HealthCause::CUT), ..self }
    }

    /// See [`Self::into_cut`].
    pub fn is_cut(&self) -> bool {
        self.cause == Some(HealthCause::CUT)
    }

    /// Turns deferrals into unavailability, for a provider that is at fault.
    pub fn with_deferrals_as_outage(mut self) -> Self {
        for (_, verdict) in &mut self.verdicts {
            if verdict.class == OutcomeClass::Deferred {
                verdict.class = OutcomeClass::Unavailable;
                verdict.scope = OutcomeScope::Provider;
            }
        }
        self
    }

    /// The verdict shown for the whole attempt. The order of preference is an unknown outcome, a verdict that leaves a
    /// recipient open, an acceptance, a rejection. `None` only for an attempt without recipients, which no adapter
    /// makes.
    pub fn overall_verdict(&self) -> Option<&Verdict> {
        self.verdicts.iter().map(|(_, verdict)| verdict).min_by_key(|verdict| display_rank(verdict.class))
    }
}

/// The class with the lowest rank is shown for an attempt.
fn display_rank(class: OutcomeClass) -> u8 {
    match class {
        OutcomeClass::OutcomeUnknown => 0,
        class if !class.is_final() => 1,
        OutcomeClass::Accepted => 2,
        _ => 3,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_call_without_an_answer_is_cut() {
        use OutcomeClass::{Accepted, Declined, OutcomeUnknown, Unavailable};
        use ProviderSignal::{Failing, Healthy, Neutral};
        for (class, signal, is_cut) in [
            (OutcomeUnknown, Failing { retry_after: None }, true),
            (Unavailable, Failing { retry_after: None }, true),
            (Unavailable, Neutral, true),
            (Unavailable, Failing { retry_after: Some(Duration::from_secs(60)) }, false),
            (OutcomeUnknown, Healthy, false),
            (Declined, Neutral, false),
            (Accepted, Healthy, false),
        ] {
            let verdict = Verdict::new(class, OutcomeScope::Provider, "", "");
            let outcome = Outcome::uniform(&[RecipientIndex(0)], &verdict, signal).into_cut();
            let expected = (is_cut, if is_cut { Neutral } else { signal });
            assert_eq!((outcome.is_cut(), outcome.signal), expected, "{class:?}, {signal:?}");
            assert!(outcome.has_class(class));
        }
    }

    #[test]
    fn a_text_is_shown_without_its_type_and_its_code() {
        for (code, detail, expected) in [
            ("550 5.1.1", "smtp;550 5.1.1 user unknown", "user unknown"),
            ("550 5.1.1", "SMTP; 550-5.1.1 user unknown", "user unknown"),
            ("550 5.1.1", "5.1.1 user unknown; sorry", "user unknown; sorry"),
            ("550 5.1.1", "5.1.10 null MX", "5.1.10 null MX"),
            ("General", "General failure", "General failure"),
            ("", "550 no", "550 no"),
        ] {
            assert_eq!(text_after_code(code, detail), expected, "{detail}");
        }
    }
}
