//! Settings of providers: what all kinds have in common, and the circuit breaker.

mod api;
mod aws;
mod events;
mod http;
pub(super) mod kinds;
mod mapping;
mod oauth;
mod plan_limits;
mod proxy;
mod smtp;

use std::{collections::BTreeSet, time::Duration};

use url::Url;

use super::{
    Chain, Role, Settings,
    addresses::is_loopback,
    checks::is_address,
    reader::{
        DAY, HOUR, MINUTE, SECOND, Section, SettingsProblems, Value, ValueRule, Visitor, check_name, millis, section,
        setting_enum,
    },
};
pub use api::{ApiProvider, ApiService, GraphAccount, MailgunRegion, SendgridRegion, SesAccount};
pub use aws::{AwsPartition, AwsRole};
pub(super) use aws::{check_aws_keys, is_region};
pub use events::ProviderEvents;
pub use http::HttpProvider;
use kinds::Kind;
pub use kinds::ProviderKind;
pub use oauth::OAuth;
pub use plan_limits::{LimitPeriod, PlanLimits};
pub use proxy::Proxy;
pub use smtp::{Dkim, SmtpAuth, SmtpProvider, SmtpTls};

/// By default, a provider that refuses all emails is probed this often. So email flows within 20 seconds of a recovery.
pub const PROBE_INTERVAL: Duration = Duration::from_secs(15);

section! {
    /// When a provider's circuit opens and closes.
    #[derive(Clone, Debug)]
    pub struct Breaker {
        /// The fraction of calls that must fail for the circuit to open, above 0 and up to 1.
        failure_ratio: f64 = 0.5 => within(0.01..=1.0),
        /// The time window in which calls are counted. With a longer window, a failure counts for longer.
        window: Duration = 30 * SECOND => within(millis(100)..=HOUR),
        /// The minimum number of calls in the window before the ratio applies.
        min_calls: u32 = 5 => within(1..=10_000),
        /// How many consecutive failures open the circuit regardless of the ratio, so that traffic quickly moves away
        /// from a provider that stops answering.
        consecutive_failures: u32 = 5 => within(1..=10_000),
        /// A call that takes longer counts as failed. By default 15 seconds, or twice as long as the last successful
        /// call.
        slow_call: Option<Duration> => optional_within(millis(1)..=HOUR),
        /// How long the circuit stays open the first time. The time doubles after each failed probe (a call made while
        /// the circuit is half-open).
        open_for: Duration = 5 * SECOND => within(millis(10)..=DAY),
        /// The longest time the circuit stays open, counted from the start of the last probe, unless the provider asks
        /// for a longer wait. By default [`PROBE_INTERVAL`], or `open_for` if that is longer.
        open_longest: Option<Duration> => optional_within(millis(10)..=7 * DAY),
        /// How many calls may run concurrently while the circuit is half-open. It closes when that many have succeeded.
        probes: u32 = 2 => within(1..=100),
    }
}

/// One provider: an account at a service that sends email.
#[derive(Clone, Debug)]
pub struct Provider {
    /// Its kind, with the settings of that kind.
    pub kind: ProviderKind,
    /// The address that replaces the sender of every email, for an account that may send only under its own.
    pub from: Option<String>,
    /// How many messages all processes together send through it concurrently; each process gets its share.
    pub concurrency: usize,
    /// How many messages per second all processes together send through it; no limit by default.
    pub rate_per_second: Option<f64>,
    /// The limits of its plan.
    pub limits: PlanLimits,
    /// The cooldown if the provider goes on throttling although its calls are paced, and does not say how long to wait.
    pub throttle_rest: Duration,
    /// The cooldown after the quota was used up or the credentials were refused, if the provider did not say how long
    /// to wait. The default depends on what is refused.
    pub account_rest: Option<Duration>,
    /// Whether a message waits or goes to the next provider when `concurrency` or `rate_per_second` is reached.
    pub when_busy: WhenBusy,
    /// Its circuit breaker.
    pub breaker: Breaker,
    /// How its delivery events are authenticated; `None` if none are accepted.
    pub events: Option<ProviderEvents>,
}

setting_enum! {
    /// What happens to a message while a provider is at its configured limit.
    #[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd)]
    pub enum WhenBusy {
        /// It waits for that provider.
        #[default]
        Wait = "wait",
        /// It goes to the next provider of the chain.
        Next = "next",
    }
}

/// A limit of 100 requests that a provider's checks count against.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum CheckAllowance {
    /// Brevo's, for reading the account (<https://developers.brevo.com/docs/api-limits>). A check makes up to three
    /// requests.
    Hourly,
    /// That of Mailgun's free plan, for posting emails. A check posts an empty one, which may count.
    Daily,
}

impl Provider {
    /// A provider of this kind, with default settings.
    pub fn new(kind: ProviderKind) -> Self {
        Self {
            concurrency: kind.default_concurrency(),
            kind,
            from: None,
            rate_per_second: None,
            limits: PlanLimits::default(),
            throttle_rest: 10 * SECOND,
            account_rest: None,
            when_busy: WhenBusy::default(),
            breaker: Breaker::default(),
            events: None,
        }
    }

    /// The domain of `from`, in lowercase.
    pub fn sender_domain(&self) -> Option<String> {
        Some(self.from.as_ref()?.rsplit_once('@')?.1.to_ascii_lowercase())
    }

    /// The cooldown after an email was refused for our quota, account or sender.
    pub fn account_cooldown(&self) -> Duration {
        self.account_rest.unwrap_or(PROBE_INTERVAL)
    }

    /// The first delay after a refused login. It is longer, since a server may ban us for them.
    pub fn login_delay(&self) -> Duration {
        self.account_rest.unwrap_or(5 * MINUTE)
    }

    /// Whether a delivery event is expected for each message. Graph, and an SMTP relay without a mapping, report only
    /// bounces.
    pub fn reports_deliveries(&self) -> bool {
        let is_plain_relay = matches!(&self.kind, ProviderKind::Smtp(smtp) if smtp.mapping.is_none());
        self.events.is_some() && !is_plain_relay && !self.kind.is_graph()
    }

    /// Whether the URL of its webhook needs a password, because its events are not signed.
    pub(super) fn posts_events_with_password(&self) -> bool {
        match &self.kind {
            ProviderKind::Http(http) => mapping::defines(http.mapping.as_ref(), "events"),
            ProviderKind::Smtp(smtp) => smtp.mapping.is_some(),
            ProviderKind::Api(_) => matches!(self.kind.as_str(), "postmark" | "brevo"),
        }
    }

    /// Whether a misconfigured account is checked to find out when it works again. These checks run even if the regular
    /// checks are off. The kinds `smtp` and `http` do not get them.
    pub fn has_account_checks(&self) -> bool {
        matches!(self.kind, ProviderKind::Api(_))
    }

    /// The provider's limit on requests that its checks could use up.
    pub fn check_allowance(&self) -> Option<CheckAllowance> {
        let ProviderKind::Api(api) = &self.kind else { return None };
        match api.service {
            ApiService::Brevo => Some(CheckAllowance::Hourly),
            ApiService::Mailgun { domain: Some(_), .. } => Some(CheckAllowance::Daily),
            _ => None,
        }
    }

    /// Whether the provider may accept and discard the emails that a check has found it unable to send. The others
    /// refuse such an email.
    pub fn may_discard_emails(&self) -> bool {
        match &self.kind {
            ProviderKind::Api(api) => matches!(api.service, ApiService::Postmark { .. } | ApiService::Brevo),
            ProviderKind::Http(http) => http.mapping.is_some(),
            ProviderKind::Smtp(_) => false,
        }
    }

    /// Whether failed logins can lock the account or get our IP address blocked, as is common at SMTP relays.
    pub fn may_ban_for_failed_logins(&self) -> bool {
        matches!(self.kind, ProviderKind::Smtp(_))
    }

    /// The name of a setting with which it logs in, and what looks like a mistake in that secret.
    pub fn odd_credential(&self) -> Option<(String, &'static str)> {
        section::odd_secrets(Self { events: None, ..self.clone() }).into_iter().next()
    }

    /// A placeholder into which a provider's table is read before its kind is known.
    pub(super) fn blank() -> Self {
        Self::new(ProviderKind::Http(HttpProvider::new("")))
    }
}

impl Section for Provider {
    fn visit(self, v: &mut impl Visitor) -> Self {
        // When settings are read, `self` is the placeholder from `Provider::blank`, and the setting `kind` decides
        // which other settings exist. When settings are printed, or hashed to detect changes, `self` already has its
        // kind.
        let is_blank = matches!(&self.kind, ProviderKind::Http(http) if http.url.is_empty());
        let current_kind = (!is_blank).then(|| Kind::from_settings(&self.kind));
        let kind = match v.setting("kind", current_kind, ValueRule::Required) {
            Some(kind) if Some(kind) == current_kind => self.kind.visit(v),
            Some(kind) => kind.blank().visit(v),
            None => {
                v.skip_rest();
                self.kind
            }
        };
        let concurrency = if is_blank { kind.default_concurrency() } else { self.concurrency };
        Self {
            from: v.optional("from", self.from),
            concurrency: v.within("concurrency", concurrency, 1..=10_000),
            rate_per_second: v.optional_within("rate_per_second", self.rate_per_second, 0.01..=1_000_000.0),
            limits: self.limits.visit(v),
            throttle_rest: v.within("throttle_rest", self.throttle_rest, millis(10)..=DAY),
            account_rest: v.optional_within("account_rest", self.account_rest, millis(10)..=DAY),
            when_busy: v.any("when_busy", self.when_busy),
            breaker: v.section("breaker", self.breaker),
            events: events::visit(Kind::from_settings(&kind), self.events, v),
            kind,
        }
    }
}

pub(super) fn check(settings: &Settings, problems: &mut SettingsProblems) {
    for (name, provider) in &settings.providers {
        let path = format!("providers.{name}");
        check_name("providers", name, &settings.providers, problems);
        let [open_for, longest] = ["open_for", "open_longest"].map(|key| format!("{path}.breaker.{key}"));
        if let Some(open_longest) = provider.breaker.open_longest {
            problems.require_at_most((&open_for, provider.breaker.open_for), (&longest, open_longest));
        }
        match &provider.kind {
            ProviderKind::Http(http) => http::check(&path, http, problems),
            ProviderKind::Smtp(smtp) => smtp::check(&path, smtp, problems),
            ProviderKind::Api(api) => api::check(&path, api, problems),
        }
        if let Some(events) = &provider.events {
            events::check(&path, &provider.kind, events, problems);
        }
        if let Some(from) = &provider.from {
            let error_text = "expected an email address in ASCII, without a name";
            problems.require(from.is_ascii() && is_address(from), &[&format!("{path}.from")], from, error_text);
        }
        provider.limits.check(&path, problems);
        check_proxy(&path, provider, problems);
        check_timeouts(&path, provider, settings.dispatch.attempt_timeout, problems);
    }
}

/// Valid settings that are probably a mistake.
pub(super) fn warnings(settings: &Settings) -> Vec<String> {
    let used: BTreeSet<&str> = settings.chains.values().flat_map(Chain::providers).collect();
    let unused = settings.providers.keys().filter(|name| !used.contains(name.as_str()));
    let mut warnings: Vec<String> =
        unused.map(|name| format!("providers.{name}: is in no chain, so it is never used")).collect();
    for (name, provider) in &settings.providers {
        if provider.events.is_some() && !settings.receives_events() && settings.process.roles.has(Role::Api) {
            warnings.push(format!("providers.{name}.events: no events are received, since neither events.listen nor server.public_url is set"));
        }
        let (url, secret) = match &provider.kind {
            ProviderKind::Http(HttpProvider { url, token: Some(_), .. }) => (url, "token"),
            ProviderKind::Http(HttpProvider { url, password: Some(_), .. }) => (url, "password"),
            ProviderKind::Http(HttpProvider { url, oauth, .. }) if oauth.token_url.is_some() => (url, "token"),
            ProviderKind::Api(ApiProvider { url: Some(url), .. }) if provider.kind.is_graph() => (url, "token"),
            ProviderKind::Api(ApiProvider { url: Some(url), .. }) => (url, "key"),
            _ => continue,
        };
        if Url::parse(url).is_ok_and(|url| url.scheme() == "http" && !url.host_str().is_some_and(is_loopback)) {
            warnings.push(format!("providers.{name}.url: the {secret} is sent over it without TLS"));
        }
    }
    warnings
}

/// Checks the proxy, and the settings of the provider that depend on it.
fn check_proxy(path: &str, provider: &Provider, problems: &mut SettingsProblems) {
    let (proxy, provider_url) = match &provider.kind {
        ProviderKind::Http(http) => (&http.proxy, Some(&http.url)),
        ProviderKind::Api(api) => (&api.proxy, api.url.as_ref()),
        ProviderKind::Smtp(smtp) => (&smtp.proxy, None),
    };
    proxy::check(&format!("{path}.proxy"), proxy, problems);
    if proxy.url.is_none() {
        return;
    }
    // Behind a proxy, URLs must use HTTPS. Plain HTTP would not be tunnelled, so an error response from the proxy would
    // look like one from the provider.
    let sns_url = provider.events.as_ref().and_then(|events| events.sns_url.as_ref());
    for (key, url) in [("url", provider_url), ("events.sns_url", sns_url)] {
        let Some(url) = url.filter(|url| Url::parse(url).is_ok_and(|url| url.scheme() == "http")) else { continue };
        let error_text = format!("expected an https:// URL, since {path}.proxy is given");
        problems.require(false, &[&format!("{path}.{key}")], url, &error_text);
    }
    if let ProviderKind::Smtp(smtp) = &provider.kind {
        let error_text =
            "expected \"starttls\" or \"implicit\": credentials are not sent through a proxy in clear text";
        let is_protected = smtp.tls != SmtpTls::None || smtp.username.is_none();
        problems.require(is_protected, &[&format!("{path}.tls")], &smtp.tls, error_text);
    }
}

/// Checks that the provider's own timeouts expire before the round times out. Only the provider's adapter can tell
/// whether the email was already transmitted when the time ran out.
fn check_timeouts(path: &str, provider: &Provider, round_timeout: Duration, problems: &mut SettingsProblems) {
    let (keys, sum): (&[&str], Duration) = match &provider.kind {
        ProviderKind::Http(http) => (&["connect_timeout", "timeout"], http.connect_timeout + http.timeout),
        ProviderKind::Api(api) => (&["connect_timeout", "timeout"], api.connect_timeout + api.timeout),
        ProviderKind::Smtp(smtp) => (
            &["connect_timeout", "command_timeout", "data_timeout"],
            smtp.connect_timeout + smtp.max_command_wait() + smtp.max_data_wait(),
        ),
    };
    let keys: Vec<String> = keys.iter().map(|key| format!("{path}.{key}")).collect();
    let mut paths = vec!["dispatch.attempt_timeout"];
    paths.extend(keys.iter().map(String::as_str));
    let error_text = format!("expected {} at least, the sum of {}", sum.show(), keys.join(", "));
    problems.require(sum <= round_timeout, &paths, &round_timeout, &error_text);
}
