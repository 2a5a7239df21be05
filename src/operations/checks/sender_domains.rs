//! Fails a check whose answer says that one of our sender domains may not send.

use std::collections::BTreeSet;

use crate::{
    config::Settings,
    email::{
        delivery::{Check, CheckStep, HealthCause, StepResult},
        message::EmailAddress,
    },
};

/// Adds a failed step to a passed check if a domain that the settings name may not send, or if no domain of the account
/// may. Other domains do not count, since accounts often keep some that are not in use.
///
/// The signal stays, so the provider keeps its traffic: the credentials work, and other domains may too.
pub(super) fn with_domain_step(mut check: Check, settings: &Settings) -> Check {
    let named = named_domains(settings);
    let mut failing: Vec<&(String, String)> =
        check.domains.unusable.iter().filter(|(domain, _)| named.contains(domain)).collect();
    if failing.is_empty() && !check.domains.has_others {
        failing.extend(&check.domains.unusable);
    }
    if let Some((first, _)) = failing.first()
        && check.result() == StepResult::Passed
    {
        let states: Vec<String> = failing.iter().map(|(domain, state)| format!("{domain} as {state}")).collect();
        let detail = format!("the provider lists {}", states.join(", "));
        check.steps.push(CheckStep::new(&format!("domain {first}"), StepResult::Failed, detail));
        check.cause = Some(HealthCause::SENDER_NOT_VERIFIED);
    }
    check
}

/// The sender domains of the policies, of the regular test email and of notices. A wildcard equals no domain.
fn named_domains(settings: &Settings) -> BTreeSet<String> {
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
