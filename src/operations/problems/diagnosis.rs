//! Says why a provider is not fully available, and what to do about it.

use std::collections::BTreeSet;

use postrider_config::{self as config, ProviderKind, SmtpTls};
use postrider_email::{
    delivery::{Check, HealthCause, ReplyClass},
    message::EmailAddress,
};
use postrider_provider::CHECK_TIMEOUT;
use postrider_shared_health::{ProblemOrigin, UnavailableReason};

use super::{RELOAD, effects::WAIT, some_names};
use crate::providers::ProviderSummary;

/// The cause if an SMTP session offers no way to log in that may be used.
const NO_SMTP_LOGIN: &str = "auth";

/// Names the server, the cause and the remedy if a provider's check has failed, for `check-config`.
pub fn check_advice(name: &str, settings: &config::Provider, check: &Check) -> Option<String> {
    let Diagnosis { cause, action, .. } = Diagnosis::of_check(name, settings, check)?;
    // The URL of another kind may hold a secret.
    let server = smtp(Some(settings)).map(|smtp| {
        let port = smtp.port.unwrap_or(if smtp.tls == SmtpTls::Implicit { 465 } else { 587 });
        format!(" ({}:{port})", smtp.host)
    });
    Some(format!("Provider {name}{} {cause}. {action}", server.unwrap_or_default()))
}

/// The cause of a provider's problem, and its remedy.
pub(super) struct Diagnosis {
    /// Completes "Provider main …". It is public, so it has none of the provider's own words.
    pub cause: String,
    /// What becomes of the emails that no other provider can take. Completes "Emails …".
    pub without_fallback: &'static str,
    /// In whole sentences, without a command.
    pub action: String,
}

impl Diagnosis {
    /// `settings` is `None` if only other processes have the provider in their settings. `senders` are those that it
    /// is known to refuse.
    pub(super) fn of(
        provider: &ProviderSummary,
        settings: Option<&config::Provider>,
        senders: &[EmailAddress],
    ) -> Self {
        let diagnosis = Self::of_state(provider, settings, senders);
        if provider.evidence.finding_for_all().is_some() && provider.availability.unavailable.is_none() {
            return Self { without_fallback: "may be lost", ..diagnosis };
        }
        diagnosis
    }

    fn of_state(provider: &ProviderSummary, settings: Option<&config::Provider>, senders: &[EmailAddress]) -> Self {
        let name = &provider.name;
        let cause = provider.cause();
        let is_unverified = cause == Some(&HealthCause::SENDER_NOT_VERIFIED);
        let has_own_sender = settings.is_some_and(|settings| settings.from.is_some());
        if has_own_sender && (is_unverified || provider.refuses_a_sender()) {
            let action = format!("Correct `providers.{name}.from`, or verify that address at the provider.");
            Self::new("refuses the sender address of its settings", action)
        } else if provider.refuses_a_sender() {
            let mut domains = BTreeSet::from_iter(provider.refused_domains.iter().map(String::as_str));
            domains.extend(senders.iter().map(EmailAddress::domain));
            let at = if domains.is_empty() { "" } else { " at " };
            let cause = format!("refuses a sender address{at}{}", some_names(domains.into_iter()));
            Self::new(cause, format!("Verify the address or its domain at {name}."))
        } else if provider.is_in_cooldown() && cause == Some(&HealthCause::CONNECTING_TOO_OFTEN) {
            let action = format!(
                "Lift that limit at the relay. Or set `providers.{name}.concurrency` to 4 and \
                 `providers.{name}.idle` to \"4m\", {RELOAD}."
            );
            Self::new("limits how often we may connect", action)
        } else if provider.is_in_cooldown() {
            let action =
                format!("If this happens often, set `providers.{name}.rate_per_second` to the provider's limit.");
            Self::new("has asked us to slow down", action)
        } else if provider.availability.reason() == Some(&UnavailableReason::QuotaUsedUp) {
            Self::quota_used_up()
        } else if provider.is_probed() && provider.problem().is_none() {
            let cause = "has failed, and has not yet shown that it works again";
            Self::new(cause, "Wait: Postrider tests it with the next emails.")
        } else {
            Self::of_fault(provider, cause.unwrap_or(&HealthCause::UNKNOWN), settings)
        }
    }

    fn new(cause: impl Into<String>, action: impl Into<String>) -> Self {
        Self { cause: cause.into(), without_fallback: WAIT, action: action.into() }
    }

    fn of_fault(provider: &ProviderSummary, cause: &HealthCause, settings: Option<&config::Provider>) -> Self {
        if let Some(diagnosis) = Self::of_cause(&provider.name, &provider.kind, cause, settings) {
            diagnosis
        } else if provider.evidence.finding_for_all() == Some(HealthCause::SANDBOX) {
            Self::sandbox()
        } else {
            Self::of_other_fault(provider, cause, settings)
        }
    }

    /// `None` if the remedy depends on more than the cause.
    fn of_cause(name: &str, kind: &str, cause: &HealthCause, settings: Option<&config::Provider>) -> Option<Self> {
        // A gateway's own code follows the status, and takes the place of our cause.
        Some(if *cause == HealthCause::CREDENTIALS_REFUSED || cause.reply_class() == Some(ReplyClass::Unauthorized) {
            let (credential, setting) = credential(kind, settings);
            Self::new(format!("refuses our {credential}"), format!("Correct `providers.{name}{setting}`, {RELOAD}."))
        } else if *cause == HealthCause::SENDER_NOT_VERIFIED && kind == "graph" {
            Self::new("refuses our sender", "Give the sender a mailbox, or grant the right Send As.")
        } else if *cause == HealthCause::SENDER_NOT_VERIFIED {
            Self::new("has not verified our sender domain", "Verify the domain at the provider.")
        } else if *cause == HealthCause::ACCOUNT_BLOCKED {
            // An account that awaits Postmark's approval may still send to its own domain.
            let action = "Ask the provider to enable the account. Then test it with a recipient outside your domain.";
            Self::new("does not let our account send", action)
        } else if *cause == HealthCause::IP_NOT_ALLOWED {
            Self::new("does not let our IP address send", "Allow the IP address of Postrider at the provider.")
        } else if *cause == HealthCause::QUOTA_USED_UP {
            Self::quota_used_up()
        } else if *cause == HealthCause::NO_TLS && kind != "smtp" {
            Self::new("answers without TLS on this port", format!("Correct `providers.{name}.url`, {RELOAD}."))
        } else if let Some(diagnosis) = Self::of_tls(name, cause) {
            diagnosis
        } else if *cause == HealthCause::ALL_INVALID {
            let action = format!("Correct what its reply names, in the emails or in `providers.{name}`.");
            Self { without_fallback: "wait or fail", ..Self::new("rejects every email as invalid", action) }
        } else if [HealthCause::SANDBOX, HealthCause::ACCOUNT_IN_SANDBOX].contains(cause) {
            Self::sandbox()
        } else if cause.as_str() == NO_SMTP_LOGIN && smtp(settings).is_some_and(|smtp| smtp.tls == SmtpTls::None) {
            Self::new("takes no login without TLS", format!("Set `providers.{name}.tls` to \"starttls\", {RELOAD}."))
        } else {
            return None;
        })
    }

    fn of_check(name: &str, settings: &config::Provider, check: &Check) -> Option<Self> {
        let step = check.failure()?;
        let cause = &check.cause.clone().unwrap_or(HealthCause::UNKNOWN);
        if let Some(diagnosis) = Self::of_cause(name, settings.kind.as_str(), cause, Some(settings)) {
            return Some(diagnosis);
        }
        Some(if *cause == HealthCause::NO_GREETING {
            Self::no_greeting(name, Some(settings))
        } else if step.name != "connection" {
            Self::new(
                "has failed its check",
                format!("Correct what its reply names in `providers.{name}`, or at the provider."),
            )
        } else if smtp(Some(settings)).is_some() {
            let action = format!(
                "Check `providers.{name}.host` and `providers.{name}.port`, and that no firewall blocks that port."
            );
            Self::new("cannot be reached", action)
        } else {
            Self::new(
                "cannot be reached",
                format!("Check `providers.{name}.url` if it is set, and this machine's network."),
            )
        })
    }

    fn of_tls(name: &str, cause: &HealthCause) -> Option<Self> {
        let tls = format!("`providers.{name}.tls`");
        let unusable =
            [HealthCause::CERTIFICATE_EXPIRED, HealthCause::CERTIFICATE_REVOKED, HealthCause::CERTIFICATE_INVALID];
        Some(if [HealthCause::CERTIFICATE_ISSUER_UNKNOWN, HealthCause::CA_CERTIFICATE].contains(cause) {
            let action =
                format!("If you trust the issuer, set `providers.{name}.ca_file` to its certificate, {RELOAD}.");
            Self::new("has a TLS certificate that is self-signed or from an unknown issuer", action)
        } else if *cause == HealthCause::CERTIFICATE_FOR_ANOTHER_NAME {
            let action = format!("Use a host name of the certificate in `providers.{name}`, {RELOAD}.");
            Self::new("has a TLS certificate for another host name", action)
        } else if *cause == HealthCause::CERTIFICATE_NOT_YET_VALID {
            Self::new("has a TLS certificate that is not valid yet", "Check the clock of Postrider's machine.")
        } else if unusable.contains(cause) {
            Self::new(format!("is failing ({cause})"), "Ask whoever runs the provider to renew its TLS certificate.")
        } else if [HealthCause::TLS_MISMATCH, HealthCause::TLS_HANDSHAKE_REFUSED].contains(cause) {
            let mut action =
                "Ask whoever runs the provider to offer TLS 1.3, or 1.2 with ECDHE and AES-GCM.".to_owned();
            if *cause == HealthCause::TLS_HANDSHAKE_REFUSED {
                action += &format!(" If it wants a client certificate, set `providers.{name}.certificate_file`.");
            }
            Self::new(format!("is failing ({cause})"), action)
        } else if *cause == HealthCause::NO_TLS {
            Self::new(
                "answers without TLS on this port",
                format!("If it expects STARTTLS, set {tls} to \"starttls\", {RELOAD}."),
            )
        } else if *cause == HealthCause::NO_STARTTLS {
            let action = format!(
                "Set `providers.{name}.port` to a port with STARTTLS, {RELOAD}. In a trusted network, you can set \
                 {tls} to \"none\" instead."
            );
            Self::new("offers no STARTTLS on this port", action)
        } else if *cause == HealthCause::LOGIN_OR_TLS_REQUIRED {
            let action = format!("As its reply asks, set {tls} to \"starttls\" or add a login, {RELOAD}.");
            Self::new("requires a login or TLS", action)
        } else {
            return None;
        })
    }

    fn of_other_fault(provider: &ProviderSummary, cause: &HealthCause, settings: Option<&config::Provider>) -> Self {
        let name = &provider.name;
        let has_worked = provider.assessment.worked_at.is_some();
        if *cause == HealthCause::NO_GREETING && !has_worked {
            return Self::no_greeting(name, settings);
        }
        let cause = if cause.is_reply_code() {
            "answers with an error".to_owned()
        } else if *cause == HealthCause::UNKNOWN {
            "is failing".to_owned()
        } else if cause.as_str() == "connect" {
            "cannot be reached".to_owned()
        } else {
            format!("is failing ({cause})")
        };
        if provider.is_misconfigured {
            Self::new(cause, format!("Correct what its reply names, in `providers.{name}` or at the provider."))
        } else if provider.problem().is_some_and(|problem| problem.origin == ProblemOrigin::TestEmail) {
            let without_fallback =
                if provider.evidence.current_delivery_failure().is_some() { "may be lost" } else { WAIT };
            Self { without_fallback, ..Self::new(cause, "Look up the last test email at the provider.") }
        } else if !has_worked {
            Self::new(cause, format!("Check `providers.{name}`, since {name} has not worked yet."))
        } else {
            Self::new(cause, format!("Check the status page of {name}."))
        }
    }

    fn no_greeting(name: &str, settings: Option<&config::Provider>) -> Self {
        let seconds = CHECK_TIMEOUT.as_secs();
        let mut action =
            format!("If its greeting is late on purpose, have that turned off: a check waits only {seconds} s.");
        if smtp(settings).is_none_or(|smtp| smtp.tls != SmtpTls::Implicit) {
            action += &format!(" If it expects TLS first, set `providers.{name}.tls` to \"implicit\", {RELOAD}.");
        }
        Self::new("sends no greeting in time", action)
    }

    fn sandbox() -> Self {
        let cause = "has our account in a sandbox, which delivers to few addresses or none";
        Self { without_fallback: "may be lost", ..Self::new(cause, "Switch to a live account at the provider.") }
    }

    fn quota_used_up() -> Self {
        Self::new("says that our quota is used up", "Raise the quota at the provider, or wait until it is renewed.")
    }
}

fn smtp(settings: Option<&config::Provider>) -> Option<&config::SmtpProvider> {
    match &settings?.kind {
        ProviderKind::Smtp(smtp) => Some(smtp),
        _ => None,
    }
}

/// What the provider's credential is called, and the end of the path of its setting.
fn credential(kind: &str, settings: Option<&config::Provider>) -> (&'static str, &'static str) {
    const OAUTH: (&str, &str) = ("OAuth login", ".oauth");
    const PASSWORD: (&str, &str) = ("user name or password", ".password");
    match settings.map(|settings| &settings.kind) {
        Some(ProviderKind::Smtp(smtp)) if smtp.oauth.token_url.is_some() => OAUTH,
        Some(ProviderKind::Smtp(_)) => PASSWORD,
        Some(ProviderKind::Http(http)) if http.oauth.token_url.is_some() => OAUTH,
        Some(ProviderKind::Http(http)) if http.username.is_some() => PASSWORD,
        Some(ProviderKind::Http(_)) => ("token", ".token"),
        Some(ProviderKind::Api(_)) if kind == "graph" => OAUTH,
        // Amazon SES can also take its credentials from a role.
        Some(ProviderKind::Api(api)) if api.key.is_some() => ("API key", ".key"),
        _ => ("login", ""),
    }
}
