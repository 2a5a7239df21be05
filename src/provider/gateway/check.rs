//! Checks a gateway (a user's own HTTP mail service) by posting an email without any recipient
//! (`deploy/gateway/openapi.yaml`).
//!
//! A gateway needs no special support for checks. The request looks like a normal email, so it reaches the code that
//! verifies the token; with another method or a smaller body, many frameworks would answer first. The missing
//! recipients or the placeholder sender may themselves cause an error. Such an error does not fail the check.
//!
//! An API behind a mapping gets the request of the mapping's `check` instead, or else a GET.

use http::{Method, header::HeaderMap};
use postrider_email::delivery::{OutcomeClass, ProviderSignal, SenderDomains, StepResult};
use postrider_net::outbound::{
    ApiResponse, Request,
    body::{Piece, RequestBody},
};
use serde_json::Value;
use url::Url;

use super::{
    mapped_response,
    mapping::{DOMAIN, Mapping, email_without_recipients},
    response::GatewayResponse,
};
use crate::{
    check::CheckFinding,
    http_api::{RequestContext, fields},
};

/// The request of a check, with every field that an email must have.
pub(super) fn request(url: Url, mut headers: HeaderMap) -> Request {
    let json = email_without_recipients();
    fields::insert_text(&mut headers, "idempotency-key", json["message_id"].as_str().unwrap_or_default());
    Request::post(url, headers, RequestBody::new(vec![Piece::Plain(json.to_string().into())]))
}

/// Classifies the response to a check. `default_finding` is what the same response would mean for an email.
pub(super) fn classify(response: &ApiResponse, default_finding: CheckFinding) -> CheckFinding {
    let refusal = GatewayResponse::read(response.bytes()).and_then(|read| read.refusal).unwrap_or_default();
    let text = default_finding.detail.to_lowercase();
    let refuses_the_sender = response.status < 500 && text.contains("sender");
    let is_about_the_check = refuses_the_sender || text.contains("recipient") || text.contains(DOMAIN);

    match response.status {
        401 | 429 => default_finding,
        // The errors of the next two arms have the format of `openapi.yaml`. They come from the gateway's own handler,
        // so the request has passed authentication.
        _ if refusal.about_sender_domain => CheckFinding::passed("the request is authorized"),
        400 | 422 if refusal.follows_contract && default_finding.result == StepResult::Inconclusive => {
            CheckFinding::passed("the request is authorized")
        }
        200..300 | 500
            if refusal.class.is_none() && matches!(default_finding.signal, ProviderSignal::Failing { .. }) =>
        {
            inconclusive_without_recipients(default_finding)
        }
        _ if default_finding.result == StepResult::Failed && is_about_the_check => {
            inconclusive_without_recipients(default_finding)
        }
        400 | 422 if default_finding.result == StepResult::Inconclusive => {
            inconclusive_without_recipients(default_finding)
        }
        // Unless the token is refused, only a real email may mark the gateway as misconfigured and take it out of use.
        // So the signal is weakened to `Refusing`.
        _ if default_finding.signal == ProviderSignal::Misconfigured => {
            CheckFinding { signal: ProviderSignal::Refusing, ..default_finding }
        }
        _ => default_finding,
    }
}

/// Classifies the response to a mapping's `check`. Its `response` is written for the answers to emails, so it fails a
/// 2xx only by naming a class.
///
/// If it reads a missing sender or a used-up quota from the 2xx of a GET, the API has described the account, and may
/// still accept emails. The answer to a POST is the refusal that an email would get too.
pub(super) fn classify_mapped(
    mapping: &Mapping,
    method: &Method,
    response: &ApiResponse,
    default_finding: CheckFinding,
) -> CheckFinding {
    if (200..300).contains(&response.status) && mapped_response::is_from_api(response) {
        let context = RequestContext::for_check();
        let translate = |function| mapped_response::translate(mapping, function, &context, response).ok()?;
        let translated = mapping.response.as_ref().and_then(translate);
        let senders = translated.as_ref().and_then(|translated| translated.json()?.get("senders").cloned());
        let refusal = translated.and_then(|translated| GatewayResponse::read(translated.bytes())?.refusal);
        let answer = mapping.without_token(&format!("{} {}", response.status, mapped_response::start_of(response)));
        let refusal = refusal.unwrap_or_default();
        let is_about_account = refusal.about_sender_domain || refusal.class == Some(OutcomeClass::QuotaUsedUp);
        let accepts_anyway = is_about_account && *method == Method::GET;
        return match refusal.class {
            Some(class) if class != OutcomeClass::Declined => CheckFinding { accepts_anyway, ..default_finding },
            _ => with_senders(CheckFinding::passed(answer.trim_end()), senders.as_ref()),
        };
    }
    // A wrong path in `check` must not take the provider out of use.
    if default_finding.signal == ProviderSignal::Misconfigured && response.status != 401 {
        return CheckFinding { signal: ProviderSignal::Refusing, ..default_finding };
    }
    default_finding
}

/// Adds a mapping's `senders`. With that field, the mapping says that its API discards the emails of other senders.
fn with_senders(passed: CheckFinding, senders: Option<&Value>) -> CheckFinding {
    let Some(senders) = senders else { return passed };
    let addresses: Option<Vec<&str>> = senders.as_array().and_then(|list| list.iter().map(Value::as_str).collect());
    let domains = addresses.map(SenderDomains::from_all_senders).unwrap_or_default();
    CheckFinding { domains, ..passed }.accepting_anyway()
}

/// Classifies the response to a GET of the URL for emails. It shows only whether the server is up.
pub(super) fn classify_get(response: &ApiResponse, default_finding: CheckFinding) -> CheckFinding {
    if matches!(response.status, 502..=504) && default_finding.result == StepResult::Failed {
        return default_finding;
    }
    CheckFinding::inconclusive(format!("the server answers a GET with {}", response.status))
        .with_note("the mapping has no `check`")
}

fn inconclusive_without_recipients(finding: CheckFinding) -> CheckFinding {
    CheckFinding::inconclusive(finding.detail).with_note("the check has no recipients")
}
