//! The adapter of kind `resend`: Resend's email API (<https://resend.com/docs/api-reference/emails/send-email>,
//! <https://resend.com/docs/api-reference/errors>).

pub(super) mod events;

use std::time::Duration;

use postrider_config::ApiProvider;
use postrider_email::{
    delivery::{DomainCoverage, HealthCause, OutcomeClass, SenderDomains},
    message::{Attachment, EmailAddress, Mailbox},
};
use postrider_net::outbound::{
    ApiResponse, Request, SettingsError, api_key, authorization_header, body::JsonAttachments,
};
use serde_json::{Value, json};

use super::{
    AttachmentNames, Capabilities, RepeatedHeaders, SendRequest,
    check::CheckFinding,
    http_api::{
        Api, ApiEndpoint, Classification, List, RemovalRequests, RequestContext, UnsupportedMessage, classify, fields,
    },
    ses,
};

/// How long Resend remembers an idempotency key (<https://resend.com/docs/dashboard/emails/idempotency-keys>).
const IDEMPOTENCY_WINDOW: Duration = Duration::from_secs(24 * 60 * 60);

/// The tag for an email that has Cc or Bcc recipients. An event for such an email may name the wrong recipient, so
/// `events.rs` compares that recipient with the addresses in the bounce's text.
const HAS_CC_OR_BCC: &str = "postrider_copies";

/// File extensions of texts, with their media types.
const TEXT_TYPES: [(&str, &str); 4] =
    [("csv", "text/csv"), ("ics", "text/calendar"), ("txt", "text/plain"), ("vcf", "text/vcard")];

pub(super) struct Resend(ApiEndpoint);

impl Resend {
    pub(super) fn new(settings: &ApiProvider) -> Result<Self, SettingsError> {
        let credentials = authorization_header("Bearer", "key", api_key(settings)?)?;
        Ok(Self(ApiEndpoint::new(settings, "https://api.resend.com", Some(credentials))?))
    }
}

impl Api for Resend {
    fn capabilities(&self) -> Capabilities {
        Capabilities {
            max_bytes: Some(40 * 1024 * 1024),
            // Resend documents this limit for To; we apply it to all recipients together.
            max_recipients: Some(50),
            separate_envelope: false,
            allows_empty_files: false,
            // Resend sends through Amazon SES, and documents the same refused extensions.
            attachments: AttachmentNames::AllBut(ses::REFUSED_EXTENSIONS),
            repeated_headers: RepeatedHeaders::None,
            allows_empty_to: false,
            allows_empty_subject: false,
            smtputf8: false,
            idempotency: Some(IDEMPOTENCY_WINDOW),
            ..Capabilities::unlimited()
        }
    }

    fn request(&self, context: &RequestContext<'_>, request: &SendRequest) -> Result<Request, UnsupportedMessage> {
        let (message, email) = (&request.message, &request.message.email);
        let mut contents = JsonAttachments::default();
        let attachments: Value = email.attachments.iter().map(|each| attachment_json(each, &mut contents)).collect();
        let mut labels = fields::labels(message);
        if !email.cc.is_empty() || !email.bcc.is_empty() {
            labels.push((HAS_CC_OR_BCC.to_owned(), "true".to_owned()));
        }

        let json = fields::object([
            ("from", fields::mailbox(&email.from).into()),
            ("to", mailboxes(context.mailboxes(List::To, email))),
            ("cc", mailboxes(context.mailboxes(List::Cc, email))),
            ("bcc", mailboxes(context.mailboxes(List::Bcc, email))),
            ("reply_to", mailboxes(&email.reply_to)),
            ("subject", email.subject.as_str().into()),
            // Without a text, Resend creates one from the HTML.
            ("text", email.text.as_deref().into()),
            ("html", email.html.as_deref().into()),
            ("headers", fields::custom_headers_by_name(email).into()),
            ("tags", labels.into_iter().map(|(name, value)| json!({"name": name, "value": value})).collect()),
            ("attachments", attachments),
        ]);
        let mut http_request = self.0.post(&["emails"], contents.into_body(&json)?);
        let key = context.idempotency_key(message).to_string();
        fields::insert_text(&mut http_request.headers, "idempotency-key", &key);
        Ok(http_request)
    }

    /// Classifies a response by the name of Resend's error, whatever its status. Some errors have only a text.
    fn classify(&self, context: &RequestContext<'_>, response: &ApiResponse) -> Option<Classification> {
        let json = response.json()?;
        let name = json["name"].as_str().filter(|_| json["id"].is_null());
        let message = json["message"].as_str().unwrap_or_default();
        if name.is_none() && (200..300).contains(&response.status) {
            return Some(Classification::accepted(fields::provider_id(&json["id"])));
        }
        // A proxy's 503 may have a `message` too.
        if name.is_none() && (message.is_empty() || classify::may_be_passed_on(response)) {
            return None;
        }
        let classification = match name.unwrap_or_default() {
            _ if is_about_api_key(&json) => Classification::misconfigured(HealthCause::CREDENTIALS_REFUSED),
            "invalid_from_address" => Classification::sender_not_verified(),
            "daily_quota_exceeded" | "monthly_quota_exceeded" => Classification::new(OutcomeClass::QuotaUsedUp),
            "rate_limit_exceeded" => Classification::new(OutcomeClass::Throttled),
            // Resend has seen this idempotency key, or is processing a request with it. It is healthy, but we cannot
            // tell whether it has the message.
            "concurrent_idempotent_requests" | "invalid_idempotent_request" => Classification::idempotency_key_reused(),
            "invalid_attachment" => Classification::new(OutcomeClass::Declined),
            _ => classify_general_error(context, response, &message.to_lowercase()),
        };
        Some(classification.with_text(fields::plain_code(&json["name"]), message))
    }

    /// Lists the domains of the account.
    fn check_request(&self) -> Request {
        self.0.get(&["domains"])
    }

    fn classify_check(&self, response: &ApiResponse, default_finding: CheckFinding) -> CheckFinding {
        match response.json() {
            Some(json) if response.status == 401 && json["name"] == "restricted_api_key" => {
                let domains = SenderDomains::with_coverage(DomainCoverage::Forbidden);
                CheckFinding { domains, ..CheckFinding::passed("the key is valid, and may only send") }
            }
            Some(json) => CheckFinding { domains: sender_domains(&json), ..default_finding },
            None => default_finding,
        }
    }

    fn removal_requests(&self, address: &EmailAddress, _: Option<&str>) -> Option<RemovalRequests> {
        Some(Ok(vec![(None, self.0.delete(&["suppressions"], address))]))
    }
}

/// Reads the list of domains (<https://resend.com/docs/api-reference/domains/list-domains>). A domain that is partly
/// verified, or has a temporary failure, may still be able to send.
fn sender_domains(list: &Value) -> SenderDomains {
    let mut domains = SenderDomains::default();
    if list["data"].is_array() {
        domains.coverage = if list["has_more"] == true { DomainCoverage::FirstPage } else { DomainCoverage::All };
    }
    for domain in list["data"].as_array().into_iter().flatten() {
        let fault = match domain["status"].as_str() {
            Some(status @ ("failed" | "pending" | "not_started")) => Some(status),
            _ => (domain["capabilities"]["sending"] == "disabled").then_some("disabled"),
        };
        domains.add(domain["name"].as_str().unwrap_or_default(), fault);
    }
    domains
}

fn mailboxes<'a>(list: impl IntoIterator<Item = &'a Mailbox>) -> Value {
    list.into_iter().map(fields::mailbox).collect()
}

fn attachment_json(attachment: &Attachment, contents: &mut JsonAttachments) -> Value {
    // Resend silently drops an attachment whose type contradicts its file extension, and derives the type from the
    // extension by itself. So we send the type in only two cases. One is a file without an extension. The other is a
    // text file, because the type carries its `charset` and, for a calendar invitation, its `method`.
    let extension = attachment.filename.rsplit_once('.').map(|(_, extension)| extension.to_ascii_lowercase());
    let media_type = attachment.content_type.split(';').next().unwrap_or_default().trim_end();
    let sends_type = match extension.as_deref() {
        None | Some("") => true,
        Some(extension) => TEXT_TYPES.contains(&(extension, media_type)),
    };
    let content_type = sends_type.then_some(attachment.content_type.as_str());
    fields::object([
        ("filename", attachment.filename.as_str().into()),
        ("content", contents.placeholder_for(&attachment.content).into()),
        ("content_type", content_type.into()),
        ("content_id", attachment.content_id.as_deref().into()),
    ])
}

fn is_about_api_key(json: &Value) -> bool {
    let names = ["missing_api_key", "restricted_api_key", "invalid_api_key", "suspended_api_key", "invalid_permission"];
    let message = json["message"].as_str().unwrap_or_default().to_lowercase();
    // A deleted key is reported as `validation_error`.
    names.iter().any(|name| json["name"] == *name) || message.starts_with("api key is invalid")
}

/// Classifies an error by its status and its text, if its name is missing or as general as `validation_error`.
fn classify_general_error(context: &RequestContext<'_>, response: &ApiResponse, lowercase: &str) -> Classification {
    match response.status {
        // From Resend's test domain, an account can send only to its owner. A key may be restricted to another domain.
        400 | 403
            if lowercase.contains("testing emails")
                || lowercase.contains("not authorized to send emails from")
                || (lowercase.contains("domain") && lowercase.contains("not verified")) =>
        {
            Classification::sender_not_verified()
        }
        400 | 422 => {
            Classification::recipient_lists_refused(context, lowercase, |list| mentions_field(lowercase, list))
                .unwrap_or_else(|| classify::by_status(context.unknown_outcome, response))
        }
        429 if lowercase.contains("sending quota") => Classification::new(OutcomeClass::QuotaUsedUp),
        200..300 => classify::server_error(context.unknown_outcome),
        _ => classify::by_status(context.unknown_outcome, response),
    }
}

fn mentions_field(text: &str, field: &str) -> bool {
    ['`', '\'', '"'].iter().any(|quote| text.contains(&format!("{quote}{field}{quote}")))
}
