//! The adapter of kind `mailgun`: Mailgun's messages API, version 3, with raw MIME
//! (<https://documentation.mailgun.com/docs/mailgun/api-reference/send/mailgun/messages>).
//!
//! Mailgun's other endpoint, which takes a field for each header, cannot send to a subset of the recipients, and uses
//! an image's file name as its Content-ID. With MIME the envelope is separate, and the content is the same as over
//! SMTP.
//!
//! Mailgun answers 401 for a wrong key, for a domain that the account lacks, and for a domain in its other region.
//! Without the setting `domain`, a 401 for an email is followed by a request for the account's domains. If that gets
//! 401 too, the key is wrong. Otherwise only emails from that sender are held back.

pub(super) mod events;
pub(super) mod limits;

use std::time::Duration;

use base64::{Engine, prelude::BASE64_STANDARD};
use http::header::CONTENT_TYPE;
use postrider_config::{ApiProvider, MailgunRegion};
use postrider_email::{
    delivery::{
        DomainCoverage, HealthCause, OutcomeClass, OutcomeScope, ProviderSignal, SenderDomains, StepResult,
        SuppressionReason,
    },
    message::{EmailAddress, Requirement},
};
use postrider_net::outbound::{
    ApiResponse, Request, SettingsError, api_key, authorization_header, body::MultipartForm,
};
use secrecy::{ExposeSecret, SecretString};

use super::{
    Capabilities, Encoding, SendRequest,
    check::CheckFinding,
    http_api::{
        Api, ApiEndpoint, Classification, RemovalRequests, RequestContext, UnsupportedMessage, classify,
        fields::{self, MESSAGE_ID_FIELD},
    },
};

/// The `url` of the settings has a wrong path.
const WRONG_PATH: HealthCause = HealthCause::new("url has a wrong path");

const SANDBOX_DOMAIN: &str = "the domain is a sandbox, which sends only to authorized recipients";

/// How many domains a check lists. Many more would exceed the size limit of a response.
const DOMAINS_IN_CHECK: &str = "50";

pub(super) struct Mailgun {
    endpoint: ApiEndpoint,
    domain: Option<String>,
    /// How to reach the other region. A domain exists in only one, and the other refuses it like a wrong key.
    region_advice: &'static str,
}

impl Mailgun {
    pub(super) fn new(
        settings: &ApiProvider,
        region: MailgunRegion,
        domain: Option<&str>,
    ) -> Result<Self, SettingsError> {
        let (default_url, region_advice) = match region {
            MailgunRegion::Us => ("https://api.mailgun.net", r#"; if your domain is in the EU, set region = "eu""#),
            MailgunRegion::Eu => ("https://api.eu.mailgun.net", r#"; if your domain is in the US, set region = "us""#),
        };
        let key = api_key(settings)?.expose_secret();
        if key.is_empty() {
            return Err(SettingsError::new("key", "is empty"));
        }
        let login = SecretString::from(BASE64_STANDARD.encode(format!("api:{key}")));
        let credentials = authorization_header("Basic", "key", &login)?;
        let endpoint = ApiEndpoint::new(settings, default_url, Some(credentials))?;
        Ok(Self { endpoint, domain: domain.map(str::to_owned), region_advice })
    }

    /// Builds a request that posts the multipart form to `/v3/{domain}/{resource}`.
    fn post(&self, domain: &str, form: MultipartForm, resource: &str) -> Request {
        let (content_type, body) = form.finish();
        let mut request = self.endpoint.post(&["v3", domain, resource], body);
        request.headers.insert(CONTENT_TYPE, content_type);
        request
    }
}

impl Api for Mailgun {
    fn capabilities(&self) -> Capabilities {
        Capabilities {
            max_bytes: Some(25 * 1024 * 1024),
            encoding: Encoding::Mime,
            max_recipients: Some(1000),
            smtputf8: false,
            // Mailgun takes the original of a MIME email with 8-bit bodies, but not with UTF-8 headers.
            originals: Some(Requirement::EightBitBody),
            ..Capabilities::unlimited()
        }
    }

    fn request(&self, context: &RequestContext<'_>, request: &SendRequest) -> Result<Request, UnsupportedMessage> {
        let (message, email) = (&request.message, &request.message.email);
        let content = request.mime.get_or_render(message)?;
        let size = content.len() as u64;
        // The boundary contains the message ID. The client learns that ID only after it has submitted the content, so
        // the content cannot contain the boundary.
        let mut form = MultipartForm::new(format!("postrider-{}", message.id.as_uuid().simple()));
        for (_, address) in &context.recipients {
            form = form.field("to", address);
        }
        form = form.field(&format!("v:{MESSAGE_ID_FIELD}"), &message.id.to_string());
        for tag in &email.tags {
            form = form.field("o:tag", &fields::ascii_tag(tag));
        }
        if message.is_untracked() {
            // Tracking would rewrite and store its links.
            for option in ["o:tracking", "o:tracking-clicks", "o:tracking-opens"] {
                form = form.field(option, "no");
            }
        }
        form = form.file("message", "message.eml", "message/rfc822", content);

        let domain = self.domain.as_deref().unwrap_or(email.from.address.domain());
        Ok(Request { size, ..self.post(domain, form, "messages.mime") })
    }

    /// Classifies a response by its status and the text of Mailgun's error.
    fn classify(&self, context: &RequestContext<'_>, response: &ApiResponse) -> Option<Classification> {
        if (200..300).contains(&response.status) && is_greeting(response) {
            let classification = Classification::misconfigured(WRONG_PATH).with_scope(OutcomeScope::Provider);
            return Some(classification.with_text(None, WRONG_PATH.as_str()));
        }
        let json = response.json();
        let message = json.as_ref().and_then(|json| json["message"].as_str());
        let text = String::from_utf8_lossy(response.bytes());
        let lowercase = message.unwrap_or(&text).to_lowercase();
        let with_retry_after = |class| Classification::new(class).with_retry_after(requested_delay(response, &text));
        let classification = match response.status {
            200..300 => return classify_success(json.as_ref(), message),
            400..500 if lowercase.contains("for test purposes only") => {
                Classification::misconfigured(HealthCause::ACCOUNT_IN_SANDBOX)
            }
            400..500 if limits::has_too_many_recipients(&lowercase, context.recipients.len()) => {
                Classification::declined_for_this_email()
            }
            400..500 if limits::RATE_LIMITS.iter().any(|words| lowercase.contains(words)) => {
                Classification::new(OutcomeClass::Throttled)
                    .with_retry_after(limits::throttle_delay(&text, response.sent_at()))
            }
            400..500 if lowercase.contains("activate your") => {
                Classification::misconfigured(HealthCause::ACCOUNT_BLOCKED)
            }
            // Mailgun does not know the sending domain, or has not verified it. The response does not say whether that
            // is temporary, so both count as a sender that is not verified.
            400 | 403 | 404 if lowercase.contains("domain not found") || lowercase.contains("domain is unverified") => {
                Classification::sender_not_verified()
            }
            // Mailgun limits a recently added domain to a few recipients in each email.
            400 | 403 if lowercase.contains("large batches") => Classification::declined_for_this_email(),
            // "Domain shop.example is not allowed to send: …", followed by the reason.
            400 | 403 if lowercase.contains("not allowed to send") || lowercase.contains("try again after") => {
                if lowercase.contains("limit") {
                    with_retry_after(OutcomeClass::QuotaUsedUp)
                } else {
                    // The refusal may concern only this email or only one of the account's domains, so the signal is
                    // `Refusing`. `Misconfigured` would stop all traffic to the provider after this one refusal.
                    Classification::misconfigured(HealthCause::ACCOUNT_BLOCKED).with_signal(ProviderSignal::Refusing)
                }
            }
            402 | 420 => with_retry_after(OutcomeClass::QuotaUsedUp),
            429 if lowercase.contains("daily") => with_retry_after(OutcomeClass::QuotaUsedUp),
            429 => with_retry_after(OutcomeClass::Throttled),
            400 if message.is_some() => classify_bad_request(context, &lowercase),
            401 if lowercase.trim() == "forbidden" => Classification::new(OutcomeClass::Misconfigured),
            // A proxy's 503 looks like an error of Mailgun.
            _ if message.is_some() && !classify::may_be_passed_on(response) => {
                classify::by_status(context.unknown_outcome, response)
            }
            _ => return None,
        };
        let may_be_other_region = response.status == 401 || lowercase.contains("domain not found");
        let advice = if may_be_other_region { self.region_advice } else { "" };
        Some(classification.with_text(None, format!("{}{advice}", message.unwrap_or(&text).trim_end())))
    }

    /// With a configured domain, all emails get the same answer, whichever of the two is wrong.
    fn refuses_key_or_domain(&self, response: &ApiResponse) -> bool {
        response.status == 401 && self.domain.is_none()
    }

    /// Posts an empty message in test mode. If the key is valid, Mailgun answers 400 because the message is incomplete.
    /// A GET request would not work with a key that may only send. Without a configured domain there is no URL to post
    /// to, so the check lists the account's domains instead.
    fn check_request(&self) -> Request {
        let Some(domain) = &self.domain else {
            let mut request = self.endpoint.get(&["v4", "domains"]);
            request.url.query_pairs_mut().append_pair("limit", DOMAINS_IN_CHECK);
            return request;
        };
        self.post(domain, MultipartForm::new("postrider-check".to_owned()).field("o:testmode", "yes"), "messages")
    }

    fn classify_check(&self, response: &ApiResponse, default_finding: CheckFinding) -> CheckFinding {
        let json = response.json().unwrap_or_default();
        let is_key_accepted = json["message"].is_string() && default_finding.result == StepResult::Inconclusive;
        let only_domain = json["items"][0]["name"].as_str().filter(|_| json["total_count"] == 1);
        match (&self.domain, response.status) {
            (Some(domain), 400) if is_key_accepted && is_sandbox(domain) => CheckFinding::sandbox(SANDBOX_DOMAIN),
            (Some(_), 400) if is_key_accepted => CheckFinding::passed("the key is accepted"),
            (None, 200) if only_domain.is_some_and(is_sandbox) => {
                CheckFinding::sandbox(&format!("{SANDBOX_DOMAIN}{}", self.region_advice))
            }
            (None, 200) => CheckFinding { domains: sender_domains(&json, self.region_advice), ..default_finding },
            // A valid key that may only send for one domain gets the same 401 as a wrong key. So the signal is only
            // `Refusing`, and emails are still tried.
            (None, 401) => CheckFinding { signal: ProviderSignal::Refusing, ..default_finding }
                .with_note("if this is a domain sending key, set domain so that it can be checked"),
            (None, 403) => CheckFinding::inconclusive(default_finding.detail)
                .with_note("set domain so that the key can be checked"),
            (None, _) if default_finding.signal == ProviderSignal::Misconfigured => {
                CheckFinding { signal: ProviderSignal::Refusing, ..default_finding }
            }
            _ => default_finding,
        }
    }

    fn removal_requests(&self, address: &EmailAddress, sender_domain: Option<&str>) -> Option<RemovalRequests> {
        let Some(domain) = self.domain.as_deref().or(sender_domain) else {
            return Some(Err("Mailgun has lists for each sending domain; set sender_domain (--sender-domain)"));
        };
        let lists = [
            (SuppressionReason::Bounce, "bounces"),
            (SuppressionReason::Complaint, "complaints"),
            (SuppressionReason::Unsubscribe, "unsubscribes"),
        ];
        Some(Ok(lists
            .map(|(reason, list)| (Some(reason), self.endpoint.delete(&["v3", domain, list], address)))
            .into()))
    }
}

/// Reads the list of domains. The sandbox domain does not count, since it cannot send to everybody.
fn sender_domains(list: &serde_json::Value, region_advice: &'static str) -> SenderDomains {
    let items = list["items"].as_array().map(Vec::as_slice).unwrap_or_default();
    let coverage = match list["total_count"].as_u64() {
        Some(total) if total == items.len() as u64 => DomainCoverage::All,
        Some(_) => DomainCoverage::FirstPage,
        None => DomainCoverage::Some,
    };
    let mut domains = SenderDomains::with_coverage(coverage);
    for domain in items {
        let Some(name) = domain["name"].as_str().filter(|name| !is_sandbox(name)) else { continue };
        let fault = match domain["state"].as_str() {
            Some(state @ ("unverified" | "disabled")) => Some(state),
            _ => (domain["is_disabled"] == true).then_some("disabled"),
        };
        domains.add(name, fault);
    }
    let domain_advice = "; to send through one of these, name it in the provider's setting `domain`";
    SenderDomains { advice: if domains.usable.is_empty() { region_advice } else { domain_advice }, ..domains }
}

/// Whether this is the domain that each account gets for testing.
fn is_sandbox(domain: &str) -> bool {
    let domain = domain.to_ascii_lowercase();
    domain.starts_with("sandbox") && domain.ends_with(".mailgun.org")
}

/// Whether this is the greeting that Mailgun returns for any unknown path.
fn is_greeting(response: &ApiResponse) -> bool {
    String::from_utf8_lossy(response.bytes()).contains("Mailgun Magnificent API")
}

fn classify_success(json: Option<&serde_json::Value>, message: Option<&str>) -> Option<Classification> {
    let id = fields::provider_id(&json?["id"]);
    match message {
        // The response has no ID, and its text does not say that the email was queued.
        Some(text) if id.is_none() && !text.starts_with("Queued") => {
            Some(Classification::new(OutcomeClass::OutcomeUnknown).with_text(None, text))
        }
        _ => Some(Classification::accepted(id)),
    }
}

fn classify_bad_request(context: &RequestContext<'_>, lowercase: &str) -> Classification {
    // The parameter's name may be in quotes.
    let parameter = lowercase.split(' ').next().unwrap_or_default().trim_matches('\'');
    if matches!(parameter, "to" | "cc" | "bcc") && lowercase.contains("not a valid address") {
        return Classification::recipients_refused(context, context.named_in(lowercase));
    }
    // A limit of Mailgun, such as 16 kB for options, variables and headers together, or an unknown reason.
    Classification::new(OutcomeClass::Declined)
}

/// The delay that Mailgun asks for: in Retry-After, as a Unix timestamp in milliseconds in `X-RateLimit-Reset`, or as a
/// date in the text.
fn requested_delay(response: &ApiResponse, text: &str) -> Option<Duration> {
    response
        .retry_after()
        .or_else(|| response.delay_from_header("x-ratelimit-reset"))
        .or_else(|| limits::delay_until_date(text, response.sent_at()))
}
