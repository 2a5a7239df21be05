//! Classifies responses of HTTP APIs, as far as that does not depend on the provider. Adapters classify the provider's
//! own error codes.
//!
//! To change what one status says about the provider, for example so that a 500 does not count as a provider failure,
//! change its arm in `by_status`. Leave `server_error` alone: other statuses and several adapters use it too.

use std::time::Duration;

use postrider_email::{
    delivery::{HealthCause, Outcome, OutcomeClass, OutcomeScope, ProviderSignal, Verdict},
    message::{RecipientIndex, UnknownOutcome},
};
use postrider_net::outbound::ApiResponse;

use super::{
    account::{AccountFault, account_fault},
    fields,
    request_context::{List, RequestContext},
};

/// The meaning of a response for the message as a whole and for individual recipients.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Classification {
    pub(crate) class: OutcomeClass,
    pub(crate) scope: OutcomeScope,
    code: Option<String>,
    detail: Option<String>,
    id: Option<String>,
    signal: Option<ProviderSignal>,
    cause: Option<HealthCause>,
    retry_after: Option<Duration>,
    recipient_classes: Vec<(RecipientIndex, OutcomeClass)>,
    /// See [`Verdict::is_unconfirmed`].
    is_unconfirmed: bool,
    /// Whether the response names the class, or a reason that settles it.
    is_named: bool,
    /// Whether it is a 503 from a proxy that had passed the request on.
    is_passed_on: bool,
}

impl Classification {
    /// A classification with the default scope of the class. The scope is what the outcome applies to: a recipient, the
    /// message, our account or the whole provider, for example.
    pub(crate) fn new(class: OutcomeClass) -> Self {
        Self {
            class,
            scope: default_scope(class),
            code: None,
            detail: None,
            id: None,
            signal: None,
            cause: None,
            retry_after: None,
            recipient_classes: Vec::new(),
            is_unconfirmed: false,
            is_named: false,
            is_passed_on: false,
        }
    }

    /// A class that the response names, or that follows from a reason that it names.
    pub(crate) fn named(class: OutcomeClass) -> Self {
        Self { is_named: true, ..Self::new(class) }
    }

    /// An acceptance, with the provider's id of the message.
    pub(crate) fn accepted(id: Option<String>) -> Self {
        Self { id, ..Self::new(OutcomeClass::Accepted) }
    }

    /// Our account is misconfigured, for the given cause.
    pub(crate) fn misconfigured(cause: HealthCause) -> Self {
        Self { cause: Some(cause), ..Self::new(OutcomeClass::Misconfigured) }
    }

    /// Our account may not send for the sender's domain.
    pub(crate) fn sender_not_verified() -> Self {
        Self::new(OutcomeClass::Misconfigured).with_scope(OutcomeScope::SenderDomain)
    }

    /// The provider refuses only this email. Its text is not searched for problems with our account.
    pub(crate) fn declined_for_this_email() -> Self {
        Self::new(OutcomeClass::Declined).with_signal(ProviderSignal::Healthy)
    }

    /// The response is not from the provider's API.
    fn not_the_provider() -> Self {
        Self::new(OutcomeClass::Misconfigured).with_scope(OutcomeScope::Provider)
    }

    /// The provider has seen the idempotency key before. It is healthy, but we cannot tell whether it has the message.
    pub(crate) fn idempotency_key_reused() -> Self {
        Self { signal: Some(ProviderSignal::Healthy), ..Self::new(OutcomeClass::OutcomeUnknown) }
    }

    /// The provider refused the request because of recipients. The recipients in `named` are rejected. The others did
    /// not get the email either, and can be offered to the same provider again. If there are several recipients and the
    /// provider names none, the message goes to another provider, which may name the faulty address.
    pub(crate) fn recipients_refused(context: &RequestContext<'_>, mut named: Vec<RecipientIndex>) -> Self {
        // Several errors may name the same recipient.
        named.sort_unstable();
        named.dedup();
        let count = context.recipients.len();
        if count == 1 || named.len() == count {
            return Self::new(OutcomeClass::RecipientRejected);
        }
        let declined = Self::named(OutcomeClass::Declined);
        if named.is_empty() {
            return declined;
        }
        declined.with_scope(OutcomeScope::Recipient).with_recipient_class(named, OutcomeClass::RecipientRejected)
    }

    /// Classifies a refusal whose text names recipient lists; `is_named` tells whether it names `to`, `cc` or `bcc`.
    /// Returns `None` if it names no list, or is about a provider limit rather than an address.
    pub(crate) fn recipient_lists_refused(
        context: &RequestContext<'_>,
        text: &str,
        is_named: impl Fn(&str) -> bool,
    ) -> Option<Self> {
        if fields::mentions_a_limit(text) {
            return None;
        }

        let all = [("to", List::To), ("cc", List::Cc), ("bcc", List::Bcc)];
        let lists: Vec<List> = all.into_iter().filter(|(name, _)| is_named(name)).map(|(_, list)| list).collect();
        if lists.is_empty() {
            return None;
        }
        Some(Self::recipients_refused(context, context.refused_recipients(&lists, text)))
    }

    pub(crate) fn with_scope(self, scope: OutcomeScope) -> Self {
        Self { scope, ..self }
    }

    pub(crate) fn with_cause(self, cause: Option<HealthCause>) -> Self {
        Self { cause, ..self }
    }

    /// Overrides the provider signal that the class implies.
    pub(crate) fn with_signal(self, signal: ProviderSignal) -> Self {
        Self { signal: Some(signal), ..self }
    }

    /// Sets the delay that the provider asks for, for providers that use something other than Retry-After.
    pub(crate) fn with_retry_after(self, retry_after: Option<Duration>) -> Self {
        Self { retry_after, ..self }
    }

    /// Sets another class for some recipients.
    pub(crate) fn with_recipient_class(self, recipients: Vec<RecipientIndex>, class: OutcomeClass) -> Self {
        Self { recipient_classes: recipients.into_iter().map(|index| (index, class)).collect(), ..self }
    }

    /// Adds the provider's code and text.
    pub(crate) fn with_text(self, code: Option<String>, text: impl Into<String>) -> Self {
        Self { code, detail: Some(text.into()), ..self }
    }

    /// Changes the class if the text shows a problem with our account that the code and the status did not show.
    fn detect_account_fault(self, context: &RequestContext<'_>, response: &ApiResponse) -> Self {
        let may_be_about_account = match self.class {
            OutcomeClass::Declined => {
                self.scope == OutcomeScope::MessageAtProvider && self.recipient_classes.is_empty()
            }
            OutcomeClass::Misconfigured => self.scope == OutcomeScope::Account && self.cause.is_none(),
            _ => false,
        };
        if !may_be_about_account || self.signal.is_some() || !matches!(response.status, 400 | 401 | 403 | 422) {
            return self;
        }
        let code = self.code.as_deref().unwrap_or_default();
        let text = self.detail.clone().unwrap_or_else(|| describe(response));
        let (class, cause) = match account_fault(context, &format!("{code} {text}")) {
            Some(AccountFault::QuotaUsedUp) => (OutcomeClass::QuotaUsedUp, None),
            Some(AccountFault::MayNotSend) => (OutcomeClass::Misconfigured, Some(HealthCause::ACCOUNT_BLOCKED)),
            Some(AccountFault::IpNotAllowed) => (OutcomeClass::Misconfigured, Some(HealthCause::IP_NOT_ALLOWED)),
            None => return self,
        };
        // A 401 is about our account, whatever its text says.
        Self { class, scope: OutcomeScope::Account, cause, is_unconfirmed: response.status != 401, ..self }
    }

    /// Weakens the signal of an unexplained 403 to `Refusing`. It may be about this email only: its sender, a
    /// recipient, or content that a firewall blocks. `Refusing` counts against our account only if several emails in a
    /// row get it.
    fn soften_unexplained_403(self, response: &ApiResponse) -> Self {
        let is_about_account = self.class == OutcomeClass::Misconfigured && self.scope == OutcomeScope::Account;
        if response.status == 403 && is_about_account && self.cause.is_none() && self.signal.is_none() {
            return self.with_signal(ProviderSignal::Refusing);
        }
        self
    }

    pub(crate) fn verdict(&self, response: &ApiResponse) -> Verdict {
        let code = match &self.code {
            _ if self.is_passed_on => Verdict::PASSED_ON.to_owned(),
            Some(code) => format!("{} {code}", response.status),
            None => response.status.to_string(),
        };
        let detail = self.detail.clone().unwrap_or_else(|| describe(response));
        Verdict {
            is_unconfirmed: self.is_unconfirmed,
            claims_invalid: self.claims_invalid(response),
            ..Verdict::new(self.class, self.scope, code, &detail)
        }
    }

    /// Whether it is a 400 or 422 for the whole email, and nothing more is known of its reason.
    fn claims_invalid(&self, response: &ApiResponse) -> bool {
        let is_refusal = matches!(self.class, OutcomeClass::MessageRejected | OutcomeClass::Declined)
            && matches!(self.scope, OutcomeScope::Message | OutcomeScope::MessageAtProvider);
        let is_explained = self.is_named || self.signal.is_some();
        matches!(response.status, 400 | 422) && is_refusal && !is_explained
    }

    /// The signal about the provider's health that the response gives.
    pub(crate) fn signal(&self, response: &ApiResponse) -> ProviderSignal {
        if let Some(signal) = self.signal {
            return signal;
        }
        let retry_after = self.retry_after.or_else(|| response.retry_after());
        match self.class {
            OutcomeClass::Throttled | OutcomeClass::QuotaUsedUp => ProviderSignal::Cooldown { retry_after },
            OutcomeClass::Misconfigured if self.scope == OutcomeScope::SenderDomain => {
                ProviderSignal::MisconfiguredForSenderDomain
            }
            // A sandbox account can still send to verified recipients, so one refusal must not take it out of use.
            OutcomeClass::Misconfigured if self.cause == Some(HealthCause::ACCOUNT_IN_SANDBOX) => {
                ProviderSignal::Refusing
            }
            OutcomeClass::Misconfigured => ProviderSignal::Misconfigured,
            OutcomeClass::Unavailable | OutcomeClass::OutcomeUnknown => ProviderSignal::Failing { retry_after },
            // The status is enough to classify the message, but a provider with incomplete responses is failing.
            _ if response.is_incomplete() => ProviderSignal::Failing { retry_after },
            _ => ProviderSignal::Healthy,
        }
    }

    /// Why the provider does not work; `None` if the response code is all that we know.
    pub(crate) fn cause(&self, response: &ApiResponse) -> Option<HealthCause> {
        if self.cause.is_some() || self.class != OutcomeClass::Misconfigured {
            return self.cause.clone();
        }
        match (self.scope, response.status) {
            (OutcomeScope::SenderDomain, _) => Some(HealthCause::SENDER_NOT_VERIFIED),
            (OutcomeScope::Provider, 300..400) => Some(HealthCause::new("answers with a redirect")),
            (OutcomeScope::Provider, _) if response.is_web_page() => Some(HealthCause::new("answers with a web page")),
            (OutcomeScope::Account, 401) => Some(HealthCause::CREDENTIALS_REFUSED),
            _ => None,
        }
    }

    pub(crate) fn outcome(self, context: &RequestContext<'_>, response: &ApiResponse) -> Outcome {
        let general = self.verdict(response);
        let mut verdicts = Vec::with_capacity(context.recipients.len());
        for &(index, _) in &context.recipients {
            let verdict = match self.recipient_classes.iter().find(|(named, _)| *named == index) {
                Some(&(_, class)) => {
                    Verdict { class, scope: default_scope(class), claims_invalid: false, ..general.clone() }
                }
                None => general.clone(),
            };
            verdicts.push((index, verdict));
        }

        Outcome { verdicts, signal: self.signal(response), cause: self.cause(response), provider_message_id: self.id }
    }
}

fn default_scope(class: OutcomeClass) -> OutcomeScope {
    match class {
        OutcomeClass::Accepted | OutcomeClass::RecipientRejected => OutcomeScope::Recipient,
        OutcomeClass::MessageRejected => OutcomeScope::Message,
        OutcomeClass::Declined => OutcomeScope::MessageAtProvider,
        OutcomeClass::Deferred => OutcomeScope::RecipientAtProvider,
        OutcomeClass::Unavailable | OutcomeClass::Throttled => OutcomeScope::Provider,
        OutcomeClass::QuotaUsedUp | OutcomeClass::Misconfigured => OutcomeScope::Account,
        OutcomeClass::OutcomeUnknown => OutcomeScope::Connection,
    }
}

/// The outcome of a response. `by_adapter` is the classification by the provider's error codes, and is ignored if
/// the response does not come from the provider. Without it, the HTTP status decides.
pub(crate) fn outcome(
    context: &RequestContext<'_>,
    response: &ApiResponse,
    by_adapter: Option<Classification>,
) -> Outcome {
    let classification = not_the_provider(response).or(by_adapter.filter(|_| !is_reset_at_envoy(response)));
    let classification = classification.unwrap_or_else(|| without_api_error(context.unknown_outcome, response));
    classification.detect_account_fault(context, response).soften_unexplained_403(response).outcome(context, response)
}

/// Recognizes responses that cannot be trusted as the provider's: a redirect, a web page, or an incomplete 2xx.
fn not_the_provider(response: &ApiResponse) -> Option<Classification> {
    match response.status {
        300..400 => Some(Classification::not_the_provider()),
        200..300 if response.is_incomplete() => Some(Classification::new(OutcomeClass::OutcomeUnknown)),
        200..300 | 400 | 422 if response.is_web_page() => Some(Classification::not_the_provider()),
        _ => None,
    }
}

/// Classifies a response by its status alone.
///
/// A refusal for an unknown reason declines the message for this provider only: each provider has its own limits.
pub(crate) fn by_status(unknown: UnknownOutcome, response: &ApiResponse) -> Classification {
    if let Some(classification) = not_the_provider(response) {
        return classification;
    }
    match response.status {
        200..300 => Classification::new(OutcomeClass::Accepted),
        401 | 403 | 407 | 511 => Classification::new(OutcomeClass::Misconfigured),
        402 => Classification::new(OutcomeClass::QuotaUsedUp),
        404 | 405 | 406 | 410 | 411 | 415 | 421 | 426 | 501 | 505 => Classification::not_the_provider(),
        // By RFC 9110 the server did not read the whole request, but some servers also send 408 when a server behind
        // them times out.
        408 => server_error(unknown),
        // The idempotency key is in use or was used for another request. In both cases the provider may have the
        // message.
        409 => Classification::new(OutcomeClass::OutcomeUnknown),
        425 => Classification::new(OutcomeClass::Unavailable),
        429 => Classification::new(OutcomeClass::Throttled),
        // These statuses are about the message, so a Retry-After on them starts no cooldown.
        400 | 413 | 422 => Classification::new(OutcomeClass::Declined),
        400..500 if response.header("retry-after").is_some() => Classification::new(OutcomeClass::Throttled),
        400..500 => Classification::new(OutcomeClass::Declined),
        500 => server_error(unknown),
        503 => Classification::new(OutcomeClass::Unavailable),
        // 502 and 504 come from a proxy, which may have passed the message on. Other codes are not defined.
        _ => Classification::new(OutcomeClass::OutcomeUnknown),
    }
}

/// Classifies a response that has no error in the format of the API, so that a proxy may have written it.
pub(crate) fn without_api_error(unknown: UnknownOutcome, response: &ApiResponse) -> Classification {
    if may_be_passed_on(response) {
        return Classification { is_passed_on: true, ..server_error(unknown) };
    }
    by_status(unknown, response)
}

/// Whether it is a 503 as a proxy gives it after it has passed the request on. Heroku's router and Amazon's API Gateway
/// give up after 30 seconds, with a web page and with JSON.
pub(crate) fn may_be_passed_on(response: &ApiResponse) -> bool {
    is_reset_at_envoy(response) || (response.status == 503 && response.waited >= Duration::from_secs(25))
}

/// Whether Envoy says that the server behind it has hung up. That counts even inside an error in the API's format.
pub(crate) fn is_reset_at_envoy(response: &ApiResponse) -> bool {
    let says = |reason: &str| String::from_utf8_lossy(response.bytes()).contains(reason);
    response.status == 503 && (says("reset reason: connection termination") || says("reset reason: remote reset"))
}

/// Classifies an internal error of the provider. It has probably not sent the message, but this is not certain, so the
/// client's choice for unknown outcomes decides: `Resend` accepts the risk of a duplicate, and `Hold` leaves the
/// message to an operator.
pub(crate) fn server_error(unknown: UnknownOutcome) -> Classification {
    match unknown {
        UnknownOutcome::Resend => Classification::new(OutcomeClass::Unavailable),
        UnknownOutcome::Hold => Classification::new(OutcomeClass::OutcomeUnknown),
    }
}

/// A description for responses without an error text.
fn describe(response: &ApiResponse) -> String {
    match response.status {
        300..400 => "a redirect, which is not followed".to_owned(),
        _ if response.is_incomplete() => "the response is incomplete".to_owned(),
        _ if response.is_web_page() => "a web page instead of a response".to_owned(),
        // The body of a 2xx has nothing useful besides the ID. The body of an error is worth keeping.
        200..300 => String::new(),
        _ => String::from_utf8_lossy(response.bytes()).into_owned(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_503_is_a_server_error_only_after_a_proxy_has_passed_the_request_on() {
        let envoy =
            |reason| format!("upstream connect error or disconnect/reset before headers. reset reason: {reason}");
        for (body, seconds, is_server_error) in [
            (envoy("connection termination"), 0, true),
            (envoy("remote reset"), 0, true),
            (envoy("remote connection failure"), 0, false),
            (envoy("overflow"), 0, false),
            ("<html>Application Error</html>".to_owned(), 25, true),
            ("<html>Application Error</html>".to_owned(), 24, false),
            (r#"{"message": "Service Unavailable"}"#.to_owned(), 30, true),
            (r#"{"message": "Service Unavailable"}"#.to_owned(), 0, false),
        ] {
            let response =
                ApiResponse { waited: Duration::from_secs(seconds), ..ApiResponse::example(503, &[], &body) };
            let verdict = |policy| without_api_error(policy, &response).verdict(&response);
            assert_eq!(verdict(UnknownOutcome::Resend).is_server_error(), is_server_error, "{body}");
            assert_eq!(verdict(UnknownOutcome::Hold).class == OutcomeClass::OutcomeUnknown, is_server_error, "{body}");
        }
    }

    #[test]
    fn an_address_is_found_in_a_text_only_as_a_whole() {
        let context = RequestContext::example(&["anna@example.com", "b.o'r@example.org"], UnknownOutcome::Resend);
        let named = |text: &str| context.named_in(text).iter().map(|index| index.0).collect::<Vec<_>>();
        for (text, expected) in [
            ("Illegal address 'Anna@Example.com'.", &[0][..]),
            ("inactive: <anna@example.com>, b.o'r@example.org", &[0, 1]),
            ("anna@example.com", &[0]),
            ("joanna@example.com", &[]),
            ("jo.anna@example.com", &[]),
            ("anna@example.com.au", &[]),
            ("anna@example.community", &[]),
            ("joanna@example.com and anna@example.com.", &[0]),
            ("", &[]),
        ] {
            assert_eq!(named(text), expected, "{text}");
        }
    }

    #[test]
    fn lists_contain_only_the_requested_recipients() {
        let recipients = [1, 2, 4, 5].map(|n| (RecipientIndex(n), "a@example.com")).to_vec();
        let context =
            RequestContext { recipients, cc_count: 2, ..RequestContext::example(&["", ""], UnknownOutcome::Resend) };
        let recipients_in = |list| context.recipients_in(list).iter().map(|index| index.0).collect::<Vec<_>>();
        assert_eq!(
            [recipients_in(List::To), recipients_in(List::Cc), recipients_in(List::Bcc)],
            [vec![1], vec![2], vec![4, 5]]
        );
    }
}
