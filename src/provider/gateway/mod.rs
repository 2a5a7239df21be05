//! The adapter of kind `http`. It speaks the contract `deploy/gateway/openapi.yaml` to a user's own gateway, or through
//! a [mapping] to any other JSON API.

mod check;
pub(super) mod events;
mod login;
mod mapped_request;
mod mapped_response;
mod mapping;
mod request;
mod response;
mod samples;

use std::sync::Arc;

use futures_util::future::BoxFuture;
use http::header::HeaderMap;
use postrider_config as config;
use postrider_email::{
    delivery::{HealthCause, Outcome, OutcomeClass, OutcomeScope, ProviderName, Verdict, one_line},
    message::{RecipientIndex, address_key},
};
use postrider_net::{
    credentials::{CredentialCache, CredentialError, oauth::TokenServer},
    outbound::{ApiResponse, ClientOptions, Request, SettingsError, body::JsonAttachments, parse_url},
};
use secrecy::ExposeSecret;
use serde_json::Value;
use url::Url;

use super::{
    Capabilities, SendRequest,
    check::{CheckFinding, without_secrets},
    http_api::{
        Api, Classification, HttpApiProvider, RequestContext, UnsupportedMessage,
        classify::{by_status, is_reset_at_envoy, may_be_passed_on, server_error, without_api_error},
        fields, secrets_in,
    },
};
use mapped_request::MappedRequest;
use mapping::Mapping;
use response::{GatewayError, GatewayResponse, RecipientResult};

/// Creates the adapter. Reads the certificates and tries the mapping; opens no connection.
pub fn provider(name: ProviderName, settings: &config::HttpProvider) -> Result<HttpApiProvider, SettingsError> {
    let options = ClientOptions {
        connect_timeout: settings.connect_timeout,
        timeout: settings.timeout,
        ca_file: settings.ca_file.as_ref(),
        identity: settings.certificate_file.as_ref().zip(settings.key_file.as_ref()),
        proxy: Some(&settings.proxy),
    };
    let (url, mapping) = (parse_url(&settings.url)?, Mapping::new(settings)?);
    samples::try_mapping(&mapping, &url)?;
    // Another API takes the recipients from To, Cc and Bcc, and requires a To.
    let follows_contract = mapping.request.is_none();
    let gateway = MailGateway {
        url,
        headers: fields::json_headers(login::fixed_header(settings, &mapping)?),
        tokens: login::access_tokens(&name, settings, options)?,
        capabilities: Capabilities {
            max_bytes: settings.max_bytes,
            // Our API call `SendEmail` allows no empty attachments, so a gateway might not be prepared for one.
            allows_empty_files: false,
            idempotency: (!settings.idempotency.is_zero()).then_some(settings.idempotency),
            separate_envelope: follows_contract,
            allows_empty_to: follows_contract,
            allows_duplicate_recipients: follows_contract,
            ..Capabilities::unlimited()
        },
        mapping,
    };
    HttpApiProvider::new(name, options, Box::new(gateway))
}

/// Names the likely mistakes of the mapping.
pub(super) fn warnings(settings: &config::HttpProvider) -> Result<Vec<String>, SettingsError> {
    samples::try_mapping(&Mapping::new(settings)?, &parse_url(&settings.url)?)
}

struct MailGateway {
    url: Url,
    headers: HeaderMap,
    tokens: Option<Arc<CredentialCache<TokenServer>>>,
    capabilities: Capabilities,
    mapping: Mapping,
}

impl MailGateway {
    /// Redacts our credentials, which an answer may repeat.
    fn without_secrets(&self, text: &str) -> String {
        let mut secrets = secrets_in(&self.headers);
        let access_token = self.tokens.as_ref().and_then(|tokens| tokens.current());
        secrets.extend(access_token.map(|token| token.expose_secret().to_owned()));
        self.mapping.without_token(&without_secrets(text, &secrets))
    }

    /// The request that the mapping's `check` gives, if it has that function.
    fn mapped_check(&self) -> Option<Request> {
        let mapped = self.mapping.map_request(self.mapping.check.as_ref()?, &self.url, Value::Null).ok()?;
        http_request(mapped, self.headers.clone(), JsonAttachments::default()).ok()
    }
}

impl Api for MailGateway {
    fn capabilities(&self) -> Capabilities {
        self.capabilities.clone()
    }

    fn request(&self, context: &RequestContext<'_>, request: &SendRequest) -> Result<Request, UnsupportedMessage> {
        let message = &request.message;
        let mut headers = self.headers.clone();
        fields::insert_text(&mut headers, "x-correlation-id", &message.correlation_id);
        fields::insert_text(&mut headers, "traceparent", &request.traceparent);
        // `tracestate` is only valid with `traceparent` (W3C Trace Context, section 3.3).
        if headers.contains_key("traceparent") {
            fields::insert_text(&mut headers, "tracestate", &message.trace.tracestate);
        }
        let Some(function) = &self.mapping.request else {
            fields::insert_text(&mut headers, "idempotency-key", &message.id.to_string());
            return Ok(Request::post(self.url.clone(), headers, request::render(message, &context.recipients)?));
        };

        if self.capabilities.idempotency.is_some() {
            fields::insert_text(&mut headers, "idempotency-key", &context.idempotency_key(message).to_string());
        }
        let mut contents = JsonAttachments::default();
        let email = request::for_mapping(message, context, &mut contents)?;
        let mapped = self.mapping.map_email(function, &self.url, email).map_err(|mistake| {
            UnsupportedMessage::new("mapping", self.mapping.describe(function, &mistake, message.sensitive))
        })?;
        Ok(http_request(mapped, headers, contents)?)
    }

    fn authorize(&self, request: Request) -> BoxFuture<'_, Result<Request, CredentialError>> {
        Box::pin(async move {
            match &self.tokens {
                Some(tokens) => tokens.authorize(request).await,
                None => Ok(request),
            }
        })
    }

    fn forget_credentials(&self) {
        if let Some(tokens) = &self.tokens {
            tokens.forget_current();
        }
    }

    /// A token can be revoked before it expires.
    fn prepare_retry(&self, response: &ApiResponse) -> bool {
        let is_token_refused = self.tokens.is_some() && response.status == 401;
        if is_token_refused {
            self.forget_credentials();
        }
        is_token_refused
    }

    fn renew_credentials(&self) -> Option<BoxFuture<'_, Result<(), CredentialError>>> {
        Some(Box::pin(self.tokens.as_ref()?.renew_now()))
    }

    fn classify(&self, context: &RequestContext<'_>, response: &ApiResponse) -> Option<Classification> {
        Some(classify(context, response, GatewayResponse::read(response.bytes()).as_ref()))
    }

    fn outcome(&self, context: &RequestContext<'_>, response: &ApiResponse) -> Outcome {
        let mut outcome = match &self.mapping.response {
            Some(function) => mapped_response::outcome(&self.mapping, function, context, response),
            None => doubt_foreign_answer(context, response, outcome(context, response)),
        };
        for (_, verdict) in outcome.verdicts.iter_mut().filter(|(_, verdict)| !verdict.detail.is_empty()) {
            verdict.detail = one_line(&self.without_secrets(&verdict.detail), Verdict::DETAIL_LIMIT);
        }
        outcome
    }

    /// Another API might send the contract's email without recipients, or count it against us. It gets a GET.
    fn check_request(&self) -> Request {
        let (url, headers) = (self.url.clone(), self.headers.clone());
        match self.mapped_check() {
            Some(request) => request,
            None if self.mapping.request.is_some() => Request::get(url, headers),
            None => check::request(url, headers),
        }
    }

    fn classify_check(&self, response: &ApiResponse, default_finding: CheckFinding) -> CheckFinding {
        match (&self.mapping.check, &self.mapping.request) {
            (Some(_), _) => {
                check::classify_mapped(&self.mapping, &self.check_request().method, response, default_finding)
            }
            (None, Some(_)) => check::classify_get(response, default_finding),
            (None, None) => check::classify(response, default_finding),
        }
    }

    fn liveness_request(&self) -> Option<Request> {
        Some(Request::get(self.url.clone(), self.headers.clone()))
    }
}

/// A POST, or a GET if the mapping gives no body. The mapping's headers replace ours of the same name.
fn http_request(
    mapped: MappedRequest,
    mut headers: HeaderMap,
    contents: JsonAttachments,
) -> serde_json::Result<Request> {
    headers.extend(mapped.headers);
    Ok(match mapped.body {
        Some(body) => Request::post(mapped.url, headers, contents.into_body(&body)?),
        None => Request::get(mapped.url, headers),
    })
}

/// The outcome of a response, including its verdicts for individual recipients.
fn outcome(context: &RequestContext<'_>, response: &ApiResponse) -> Outcome {
    let report = GatewayResponse::read(response.bytes());
    let classification = classify(context, response, report.as_ref());
    let report = report.unwrap_or_default();
    // The `cause` of an outcome tells operators why the provider does not work. The gateway's own error code is more
    // specific than our generic text, so if there is a code, the outcome gets no `cause`.
    let has_code = report.refusal.as_ref().is_some_and(|refusal| refusal.code.is_some());
    let others = verdict_for_unnamed_recipients(context, &report, classification.verdict(response));

    let mut verdicts = Vec::with_capacity(context.recipients.len());
    for &(index, address) in &context.recipients {
        let verdict = match report.recipients.iter().find(|result| is_about(result, index, address)) {
            Some(result) => verdict_of(result, response.status),
            None => others.clone(),
        };
        verdicts.push((index, verdict));
    }

    Outcome {
        verdicts,
        signal: classification.signal(response),
        cause: classification.cause(response).filter(|_| !has_code),
        provider_message_id: report.id,
    }
}

/// Turns an acceptance whose JSON is not the contract's into an [unread answer](Verdict::is_unread_answer): `{"ok": false}`
/// and `{"ok": true}` look alike to us. Its circuit stays closed, or an only gateway that sends every email would get no more.
///
/// The history keeps the start of the answer. It may repeat the request, so none of it is kept for a sensitive email.
fn doubt_foreign_answer(context: &RequestContext<'_>, response: &ApiResponse, mut outcome: Outcome) -> Outcome {
    let is_accepted = outcome.verdicts.iter().all(|(_, verdict)| verdict.class == OutcomeClass::Accepted);
    if !is_accepted || !response::is_foreign_json(response.bytes()) {
        return outcome;
    }
    let detail = if context.message.is_some_and(|message| message.sensitive) {
        "the answer is not the contract's, and is not kept for a sensitive email".to_owned()
    } else {
        format!("the answer is not the contract's: {}", String::from_utf8_lossy(response.bytes()))
    };
    for (_, verdict) in &mut outcome.verdicts {
        *verdict = Verdict::new(OutcomeClass::OutcomeUnknown, OutcomeScope::Message, &verdict.code, &detail);
    }
    outcome.with_cause(HealthCause::FOREIGN_ANSWER)
}

/// Classifies a response. An error class in the body takes precedence over the status.
fn classify(context: &RequestContext<'_>, response: &ApiResponse, report: Option<&GatewayResponse>) -> Classification {
    // A redirect does not come from the gateway, whatever the body says.
    let is_redirect = (300..400).contains(&response.status);
    let has_own_error = report.is_some_and(GatewayResponse::has_error_of_contract) && !is_reset_at_envoy(response);
    let report = match report {
        Some(report) if !is_redirect && (has_own_error || !may_be_passed_on(response)) => report,
        _ => return without_api_error(context.unknown_outcome, response),
    };
    let (classification, code, detail) = match &report.refusal {
        None => (by_status(context.unknown_outcome, response), None, ""),
        Some(refusal) => (classify_refusal(context, response, refusal), refusal.code.clone(), refusal.detail.as_str()),
    };
    let is_known_key = response.status == 409 && classification.class == OutcomeClass::OutcomeUnknown;
    let classification = if is_known_key { Classification::idempotency_key_reused() } else { classification };
    classification.with_text(code, detail)
}

fn classify_refusal(context: &RequestContext<'_>, response: &ApiResponse, refusal: &GatewayError) -> Classification {
    match refusal.class {
        Some(OutcomeClass::Misconfigured) if refusal.about_sender_domain => Classification::sender_not_verified(),
        Some(class) => Classification::named(class),
        // Only an error in the format of the OpenAPI contract rejects the message, and only if no other provider is
        // left (see `Verdict::claims_invalid`). Others may come from a framework or a proxy.
        None if matches!(response.status, 400 | 422) && refusal.follows_contract => {
            Classification::new(OutcomeClass::MessageRejected)
        }
        None if (200..300).contains(&response.status) => server_error(context.unknown_outcome),
        None => by_status(context.unknown_outcome, response),
    }
}

/// The verdict for recipients that the response does not name.
///
/// If the gateway rejects named recipients, the others are offered to it again immediately, which is what `Declined`
/// with the scope `Recipient` means. If it rejects a recipient without naming one, the message goes to the next
/// provider, which may name the recipient.
fn verdict_for_unnamed_recipients(context: &RequestContext<'_>, report: &GatewayResponse, general: Verdict) -> Verdict {
    let has_rejected_recipient = report.recipients.iter().any(|result| result.class == OutcomeClass::RecipientRejected);
    let class = report.refusal.as_ref().and_then(|refusal| refusal.class);
    let scope = match general.class {
        OutcomeClass::RecipientRejected | OutcomeClass::MessageRejected | OutcomeClass::Declined
            if has_rejected_recipient
                && !matches!(class, Some(OutcomeClass::MessageRejected | OutcomeClass::Declined)) =>
        {
            OutcomeScope::Recipient
        }
        OutcomeClass::RecipientRejected if context.recipients.len() > 1 => OutcomeScope::MessageAtProvider,
        _ => return general,
    };
    Verdict { class: OutcomeClass::Declined, scope, claims_invalid: false, ..general }
}

fn is_about(result: &RecipientResult, index: RecipientIndex, address: &str) -> bool {
    match (result.index, &result.address) {
        (Some(named), _) => named == u64::from(index.0),
        (None, Some(named)) => address_key(named) == address_key(address),
        (None, None) => false,
    }
}

fn verdict_of(result: &RecipientResult, status: u16) -> Verdict {
    let Classification { class, scope, .. } = Classification::new(result.class);
    let code = result.code.clone().unwrap_or_else(|| status.to_string());
    Verdict::new(class, scope, code, &result.detail)
}

#[cfg(test)]
mod tests;
