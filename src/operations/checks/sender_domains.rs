//! Compares the sender domains of the settings with those that a check has found in the account.

use std::collections::BTreeSet;

use postrider_config::Settings;
use postrider_email::{
    delivery::{Check, CheckStep, DomainCoverage, HealthCause, SenderDomains, StepResult},
    message::EmailAddress,
    policy::DomainPatterns,
};
use postrider_provider::Provider;

const MAX_SHOWN_DOMAINS: usize = 3;

/// See [`has_unknown_senders`].
const UNKNOWN_SENDERS: &str = "the account's senders cannot all be read, so an email from an address that is not \
    validated may be accepted and lost";

/// The account may discard the emails of the test email's sender.
const UNVALIDATED_SENDER: &str =
    "the provider has not validated this sender, and may accept and discard its emails. So it is no backup for them";

const BEYOND_FIRST_PAGE: &str =
    "the account has more domains than a check reads; a test email shows whether this one may send";

/// Adds steps about the sender domains to a passed check. It fails only if the account can send none of the emails that
/// the policies allow. Otherwise it still passes, and notes each domain of the settings that may not send. Other domains
/// do not count, since accounts often keep some that are not in use. If the key may not ask, the check is inconclusive.
///
/// The signal stays, since the credentials work.
///
/// A provider with the setting `from` needs only the domain of that `sender`.
pub(super) fn with_domain_steps(mut check: Check, sender: Option<&EmailAddress>, settings: &Settings) -> Check {
    if check.result() != StepResult::Passed {
        return check;
    }
    let configured = ConfiguredDomains::new(sender, settings);
    if let Some(step) = failed_step(&check.domains, &configured) {
        check.steps.push(step);
        check.cause = Some(HealthCause::SENDER_NOT_VERIFIED);
        return check;
    }
    check.steps.extend(unlisted_step(check.domains.coverage, &configured));
    if has_unknown_senders(&check) {
        check.steps.push(warning("senders", StepResult::Passed, UNKNOWN_SENDERS));
    }
    for domain in needed_domains(&check, &configured, settings) {
        if let Some(fault) = fault(&check.domains, domain) {
            check.steps.push(lacking_domain(domain, &fault));
            check.domains.lacking.push(domain.to_owned());
        } else if is_beyond_first_page(&check.domains, domain) {
            check.steps.push(warning(&format!("domain {domain}"), StepResult::Passed, BEYOND_FIRST_PAGE));
        }
    }
    check
}

/// Adds a warning if the account has not validated the sender of a test email. Such an account accepts the email.
/// So does one that replaces the sender's domain.
pub(super) fn warn_of_sender(check: &mut Check, adapter: &dyn Provider, from: &EmailAddress) {
    let sender = adapter.capabilities().sender.as_ref().unwrap_or(from);
    if check.accepts_anyway && check.lacks_sender(sender) {
        check.steps.push(warning("sender", StepResult::Inconclusive, UNVALIDATED_SENDER));
    } else if let Some(substitute) = check.domains.substitute_for(sender.domain()) {
        let fault = format!("it is not authenticated, so the provider replaces it with {substitute} in From");
        check.steps.push(lacking_domain(sender.domain(), &fault));
    }
}

/// Whether the account discards the emails of unknown senders, and the provider's answer does not name the known ones.
pub(super) fn has_unknown_senders(check: &Check) -> bool {
    let is_answered = check.failure().is_none() && check.domains.coverage != DomainCoverage::Unanswered;
    check.accepts_anyway && is_answered && check.domains.senders.is_none()
}

/// The sender domains of the general policy and of all clients. If any of those lists is empty, which allows every
/// domain, the result is empty too.
pub(super) fn all_sender_domains(settings: &Settings) -> Vec<String> {
    let client_lists = settings.clients.values().filter_map(|client| client.policy.sender_domains.as_ref());
    let lists: Vec<&Vec<String>> = client_lists.chain([&settings.policy.sender_domains]).collect();
    if lists.iter().any(|list| list.is_empty()) { Vec::new() } else { lists.into_iter().flatten().cloned().collect() }
}

/// The sender domains of the settings that concern one provider. They may be wildcards.
struct ConfiguredDomains {
    /// The only domains that emails may come from; empty if any may.
    allowed: Vec<String>,
    /// Every domain that a setting names, even if others are allowed too.
    named: BTreeSet<String>,
}

impl ConfiguredDomains {
    fn new(sender: Option<&EmailAddress>, settings: &Settings) -> Self {
        match sender.map(EmailAddress::domain) {
            Some(domain) => Self { allowed: vec![domain.to_owned()], named: [domain.to_owned()].into() },
            None => Self { allowed: all_sender_domains(settings), named: named_domains(settings) },
        }
    }
}

/// A finding that keeps only some emails from being sent, and so does not fail the check.
fn warning(name: &str, result: StepResult, text: &str) -> CheckStep {
    CheckStep::new(name, result, format!("warning: {text}"))
}

/// The account cannot send from a domain that it needs.
fn lacking_domain(domain: &str, fault: &str) -> CheckStep {
    warning(&format!("domain {domain}"), StepResult::Inconclusive, fault)
}

/// Returns a failed step if the account can send from no allowed domain. It names one domain as an example, if any is
/// known.
fn failed_step(account: &SenderDomains, configured: &ConfiguredDomains) -> Option<CheckStep> {
    let ConfiguredDomains { allowed, named } = configured;
    let has_no_domain = account.coverage == DomainCoverage::All && account.usable.is_empty();
    let lacks_all_allowed = !allowed.is_empty() && allowed.iter().all(|name| fault(account, name).is_some());
    if !has_no_domain && !lacks_all_allowed {
        return None;
    }
    let unusable = account.unusable.iter().map(|(domain, _)| domain);
    let example = allowed.iter().chain(named).chain(unusable).next().map_or("", String::as_str);
    let detail = fault(account, example).unwrap_or_default();
    Some(CheckStep::new(format!("domain {example}").trim_end(), StepResult::Failed, detail))
}

/// Returns an inconclusive step if the provider did not list the account's domains when asked.
fn unlisted_step(coverage: DomainCoverage, configured: &ConfiguredDomains) -> Option<CheckStep> {
    let detail = match coverage {
        DomainCoverage::Forbidden if !configured.named.is_empty() => {
            "the key may not list the sender domains; a test email shows whether they may send"
        }
        DomainCoverage::Unanswered => "the provider did not answer the request for the sender domains",
        DomainCoverage::Forbidden | DomainCoverage::Some | DomainCoverage::FirstPage | DomainCoverage::All => {
            return None;
        }
    };
    Some(CheckStep::new("domains", StepResult::Inconclusive, detail))
}

/// The named domains that the account must be able to send from. A wildcard does not say that a domain is in use.
///
/// With several chains, a provider may be meant for only some domains, so it needs only those that it lists as
/// unusable. It still needs all if it has none of them, or if it would discard the emails of the others.
fn needed_domains<'a>(check: &Check, configured: &'a ConfiguredDomains, settings: &Settings) -> Vec<&'a str> {
    let account = &check.domains;
    let lacks_all_named = configured.named.iter().all(|name| fault(account, name).is_some());
    let needs_all = settings.chains.len() <= 1 || check.accepts_anyway || lacks_all_named;
    let domains = configured.named.iter().map(String::as_str).filter(|name| !name.starts_with('*'));
    domains.filter(|name| needs_all || account.unusable.iter().any(|(domain, _)| domain == name)).collect()
}

fn is_beyond_first_page(domains: &SenderDomains, name: &str) -> bool {
    domains.coverage == DomainCoverage::FirstPage
        && !domains.usable.iter().any(|domain| domain.eq_ignore_ascii_case(name))
}

/// Why the account cannot send from a domain, or from any that a wildcard matches. `None` if it can, or may be able to.
fn fault(domains: &SenderDomains, name: &str) -> Option<String> {
    if let Some((domain, state)) = domains.unusable.iter().find(|(domain, _)| domain.eq_ignore_ascii_case(name)) {
        return Some(format!("the provider lists {domain} as {state}"));
    }
    if domains.coverage != DomainCoverage::All {
        return None;
    }
    if domains.usable.is_empty() {
        return Some(format!("the account has no domain that may send{}", domains.advice));
    }
    let pattern = DomainPatterns::new(&[name.to_owned()]);
    let is_missing = !domains.usable.iter().any(|domain| pattern.matches(domain));
    let shown = domains.usable[..domains.usable.len().min(MAX_SHOWN_DOMAINS)].join(", ");
    is_missing.then(|| format!("the account does not have it, but {shown}{}", domains.advice))
}

/// The sender domains of the policies, of the regular test email and of notices.
pub(crate) fn named_domains(settings: &Settings) -> BTreeSet<String> {
    let client_lists = settings.clients.values().filter_map(|client| client.policy.sender_domains.as_ref());
    let allowed = client_lists.flatten().chain(&settings.policy.sender_domains);
    let mut domains: BTreeSet<String> = allowed.map(|domain| domain.to_ascii_lowercase()).collect();
    for sender in settings.checks.from.iter().chain(&settings.alerts.from) {
        if let Ok(address) = EmailAddress::parse(sender) {
            domains.insert(address.domain().to_owned());
        }
    }
    domains
}
