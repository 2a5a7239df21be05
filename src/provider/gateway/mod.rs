//! The adapter of kind `http`: a user's own mail gateway, whose API is `deploy/gateway/openapi.yaml`.

mod check;
pub(super) mod events;
mod request;
mod response;

use reqwest::{Url, header::HeaderMap};

use super::{
    Capabilities, SendRequest,
    check::CheckFinding,
    http_api::{
        Api, Classification, HttpApiProvider, RequestContext, UnsupportedMessage,
        classify::{by_status, server_error},
        fields,
    },
};
use crate::{
    config,
    email::{
        delivery::{Outcome, OutcomeClass, OutcomeScope, ProviderName, Verdict},
        message::{RecipientIndex, address_key},
    },
    net::outbound::{ApiResponse, ClientOptions, Request, SettingsError, authorization_header, parse_url},
};
use response::{GatewayError, GatewayResponse, RecipientResult};

/// Creates the adapter. Reads `ca_file`; opens no connection.
pub fn provider(name: ProviderName, settings: &config::HttpProvider) -> Result<HttpApiProvider, SettingsError> {
    let authorization = settings.token.as_ref().map(|token| authorization_header("Bearer", "token", token));
    let gateway = MailGateway {
        url: parse_url(&settings.url)?,
        headers: fields::json_headers(authorization.transpose()?),
        capabilities: Capabilities {
            max_bytes: settings.max_bytes,
            // Our API call `SendEmail` allows no empty attachments, so a gateway might not be prepared for one.
            allows_empty_files: false,
            idempotency: (!settings.idempotency.is_zero()).then_some(settings.idempotency),
            ..Capabilities::unlimited()
        },
    };
    let options = ClientOptions {
        connect_timeout: settings.connect_timeout,
        timeout: settings.timeout,
        ca_file: settings.ca_file.as_ref(),
        proxy: Some(&settings.proxy),
    };
    HttpApiProvider::new(name, options, Box::new(gateway))
}

struct MailGateway {
    url: Url,
    headers: HeaderMap,
    capabilities: Capabilities,
}

impl Api for MailGateway {
    fn capabilities(&self) -> Capabilities {
        self.capabilities.clone()
    }

    fn request(&self, context: &RequestContext<'_>, request: &SendRequest) -> Result<Request, UnsupportedMessage> {
        let message = &request.message;
        let mut headers = self.headers.clone();
        fields::insert_text(&mut headers, "idempotency-key", &message.id.to_string());
        fields::insert_text(&mut headers, "x-correlation-id", &message.correlation_id);
        fields::insert_text(&mut headers, "traceparent", &request.traceparent);
        // `tracestate` is only valid with `traceparent` (W3C Trace Context, section 3.3).
        if headers.contains_key("traceparent") {
            fields::insert_text(&mut headers, "tracestate", &message.trace.tracestate);
        }
        Ok(Request::post(self.url.clone(), headers, request::render(message, &context.recipients)?))
    }

    fn classify(&self, context: &RequestContext<'_>, response: &ApiResponse) -> Option<Classification> {
        Some(classify(context, response, GatewayResponse::read(response.bytes()).as_ref()))
    }

    fn outcome(&self, context: &RequestContext<'_>, response: &ApiResponse) -> Outcome {
        outcome(context, response)
    }

    fn check_request(&self) -> Request {
        check::request(self.url.clone(), self.headers.clone())
    }

    fn classify_check(&self, response: &ApiResponse, default_finding: CheckFinding) -> CheckFinding {
        check::classify(response, default_finding)
    }

    fn liveness_request(&self) -> Option<Request> {
        Some(Request::get(self.url.clone(), self.headers.clone()))
    }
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

/// Classifies a response. An error class in the body takes precedence over the status.
fn classify(context: &RequestContext<'_>, response: &ApiResponse, report: Option<&GatewayResponse>) -> Classification {
    // A redirect does not come from the gateway, whatever the body says.
    let is_redirect = (300..400).contains(&response.status);
    let report = match report {
        Some(report) if !is_redirect => report,
        _ => return by_status(context.unknown_outcome, response),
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
        Some(class) => Classification::new(class),
        // Only an error in the format of the OpenAPI contract rejects the message. Others may come from a framework or
        // a proxy.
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
    Verdict { class: OutcomeClass::Declined, scope, ..general }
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
