//! Classifies a response through the function `response` of a mapping. An email counts as accepted only if the function
//! says so.

use http::header::{HeaderValue, LOCATION};
use postrider_email::delivery::{Outcome, OutcomeClass, OutcomeScope, TEST_CLIENT, one_line};
use postrider_net::outbound::ApiResponse;
use postrider_primitives::jq::Function;
use serde_json::Value;

use super::{is_about, mapped_request::Mistake, mapping::Mapping, request, response::GatewayResponse};
use crate::http_api::{Classification, RequestContext, classify};

/// How many characters of an answer are shown.
const MAX_SHOWN_CHARS: usize = 200;

/// The outcome of a response to an email or to a check.
pub(super) fn outcome(
    mapping: &Mapping,
    function: &Function,
    context: &RequestContext<'_>,
    response: &ApiResponse,
) -> Outcome {
    let is_sensitive = context.message.is_some_and(|message| message.sensitive);
    let mut outcome = match translate(mapping, function, context, response) {
        Ok(Some(translated)) => translated_outcome(context, translated),
        _ if !is_from_api(response) => classify::outcome(context, response, None),
        untold if (200..300).contains(&response.status) => {
            let reason = match untold {
                Err(mistake) => mapping.describe(function, &mistake, is_sensitive),
                Ok(_) => "the mapping's `response` gives no id, status or error".to_owned(),
            };
            Classification::new(OutcomeClass::OutcomeUnknown).with_text(None, reason).outcome(context, response)
        }
        untold => {
            let mut outcome = classify::outcome(context, response, None);
            // The text of a refusal may be logged, so it gets no error of jq.
            for (_, verdict) in outcome.verdicts.iter_mut().filter(|_| untold.is_err()) {
                verdict.detail = format!("{:.400} (the mapping's `response` failed)", verdict.detail);
            }
            outcome
        }
    };

    // Whoever writes a mapping needs to see the answer: in a test, and where the mapping explains nothing.
    let is_test = context.message.is_none_or(|message| message.client.as_str() == TEST_CLIENT);
    let answer = start_of(response);
    for (_, verdict) in &mut outcome.verdicts {
        let is_unexplained = match verdict.class {
            OutcomeClass::Accepted => false,
            OutcomeClass::OutcomeUnknown => true,
            _ => verdict.detail.is_empty(),
        };
        let shows_answer = (is_test || is_unexplained) && !is_sensitive && !verdict.detail.contains(&answer);
        if shows_answer && verdict.detail.is_empty() {
            verdict.detail.clone_from(&answer);
        } else if shows_answer {
            verdict.detail = format!("{:.280}; the answer: {answer}", verdict.detail);
        }
    }
    outcome
}

/// The author of a mapping cannot tell an invalid email from an API that calls all emails so. An error that leaves the
/// email to the next provider therefore counts as such a claim (`Verdict::claims_invalid`), and is never final.
fn translated_outcome(context: &RequestContext<'_>, mut translated: ApiResponse) -> Outcome {
    // The contract has no redirects, so one that the mapping has read is classified like a 200.
    let status = translated.status;
    if is_redirect(status) {
        translated.status = 200;
    }
    let mut outcome = super::outcome(context, &translated);
    let class = GatewayResponse::read(translated.bytes()).and_then(|report| report.refusal?.class);
    for (_, verdict) in &mut outcome.verdicts {
        if is_redirect(status) && verdict.code.split(' ').next() == Some("200") {
            verdict.code.replace_range(..3, &status.to_string());
        }
        let is_unfit = class == Some(OutcomeClass::Declined) && verdict.scope == OutcomeScope::MessageAtProvider;
        verdict.claims_invalid |= is_unfit;
        if class.is_none() && translated.json().is_some_and(|json| !json["error"]["class"].is_null()) {
            verdict.detail = format!("{:.400} (the mapping names a class that does not exist)", verdict.detail);
        }
    }
    outcome.with_invalid_as_declined()
}

/// Whether the API itself has plainly answered in full. Some label any text as HTML, so only markup counts as a page,
/// and not if JSON follows it, as after a notice of PHP.
pub(super) fn is_from_api(response: &ApiResponse) -> bool {
    let text = String::from_utf8_lossy(response.bytes().trim_ascii());
    let has_markup = text.trim_start_matches('\u{feff}').starts_with('<') || text.contains("</");
    let is_page = response.is_web_page() && has_markup && !text.ends_with(['}', ']']);
    !is_page && !response.is_incomplete() && !is_redirect(response.status)
}

fn is_redirect(status: u16) -> bool {
    (300..400).contains(&status)
}

/// The start of a response's body, on one line.
pub(super) fn start_of(response: &ApiResponse) -> String {
    one_line(&String::from_utf8_lossy(response.bytes()), MAX_SHOWN_CHARS)
}

/// The response as a gateway of the contract would give it; `None` if the mapping does not tell.
pub(super) fn translate(
    mapping: &Mapping,
    function: &Function,
    context: &RequestContext<'_>,
    response: &ApiResponse,
) -> Result<Option<ApiResponse>, Mistake> {
    if response.is_incomplete() {
        return Ok(None);
    }
    // A mapping that takes any 200 for success would lose emails to a proxy's login page. So its result for a page or a
    // redirect counts only if it treats such a login page differently.
    if !is_from_api(response) {
        let [own, of_login_page] = [response, &login_page(response)].map(|response| {
            let translated = run(mapping, function, context, response).ok()??;
            let verdicts = translated_outcome(context, translated).verdicts;
            Some(verdicts.into_iter().map(|(_, verdict)| verdict.class).collect::<Vec<_>>())
        });
        if own == of_login_page {
            return Ok(None);
        }
    }
    run(mapping, function, context, response)
}

/// What a proxy might answer in place of this response. It differs only in what tells the two apart: the text, and a
/// redirect's target. Other headers stay, since a proxy may send a request ID too.
fn login_page(response: &ApiResponse) -> ApiResponse {
    let mut headers = response.headers.clone();
    if is_redirect(response.status) {
        headers.insert(LOCATION, HeaderValue::from_static("/login"));
    }
    let is_text = !response.bytes().trim_ascii().is_empty() && response.json().is_none();
    let body = if is_text { b"<html>Sign in</html>" } else { response.bytes() };
    ApiResponse { headers, body: Some(body.to_vec()), ..*response }
}

fn run(
    mapping: &Mapping,
    function: &Function,
    context: &RequestContext<'_>,
    response: &ApiResponse,
) -> Result<Option<ApiResponse>, Mistake> {
    let request = context.message.and_then(|message| request::without_content(message, context).ok());
    let json = mapping.map_response(function, response, request.unwrap_or_default())?.unwrap_or_default();
    let body = json.to_string().into_bytes();
    let report = GatewayResponse::read(&body).unwrap_or_default();
    let translated = ApiResponse { body: Some(body), headers: response.headers.clone(), ..*response };
    Ok(is_conclusive(context, response.status, &json, &report).then_some(translated))
}

/// Whether the mapping has said what became of the email for each recipient.
fn is_conclusive(context: &RequestContext<'_>, status: u16, json: &Value, report: &GatewayResponse) -> bool {
    let keeps_its_meaning = matches!(status, 401 | 429 | 503);
    match &report.refusal {
        Some(refusal) => refusal.class.is_some() || !(keeps_its_meaning || is_redirect(status)),
        None if keeps_its_meaning => false,
        None if (200..400).contains(&status) && (report.id.is_some() || json["status"] == "accepted") => true,
        None => {
            let is_named = |index, address| report.recipients.iter().any(|result| is_about(result, index, address));
            context.recipients.iter().all(|&(index, address)| is_named(index, address))
        }
    }
}
