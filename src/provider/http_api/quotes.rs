//! Keeps what an API's refusal quotes, from the email or from a receiver, from counting against the provider.

use postrider_email::delivery::{HealthCause, Outcome};
use postrider_net::outbound::ApiResponse;
use serde_json::Value;

use super::{Api, RequestContext};
use crate::wording::{Blame, receiver_reply, with_address_parts, without_quotes};

/// The outcome of a response. If it blames the provider more than the same response without its quotations would, the
/// latter decides.
pub(super) fn outcome(api: &dyn Api, context: &RequestContext<'_>, response: &ApiResponse) -> Outcome {
    let as_written = api.outcome(context, response);
    let blame = Blame::from(as_written.signal);
    let is_refusal = (400..500).contains(&response.status) && !response.is_incomplete() && !response.is_web_page();
    // A sandbox is recognized by the recipient that it names, and other emails are still sent.
    if !is_refusal || blame == Blame::None || as_written.cause == Some(HealthCause::ACCOUNT_IN_SANDBOX) {
        return as_written;
    }

    let body = match response.json() {
        Some(mut json) => {
            remove_from_messages(context, &mut json);
            json.to_string()
        }
        None => own_words(context, &String::from_utf8_lossy(response.bytes())),
    };
    let unquoted = ApiResponse { body: Some(body.into_bytes()), headers: response.headers.clone(), ..*response };
    let mut outcome = api.outcome(context, &unquoted);
    if Blame::from(outcome.signal) >= blame {
        return as_written;
    }
    for ((_, verdict), (_, written)) in outcome.verdicts.iter_mut().zip(as_written.verdicts) {
        verdict.detail = written.detail;
    }
    outcome
}

/// Removes the quotations from the error texts in JSON. The provider's codes stay as they are.
fn remove_from_messages(context: &RequestContext<'_>, json: &mut Value) {
    match json {
        Value::Array(items) => items.iter_mut().for_each(|item| remove_from_messages(context, item)),
        Value::Object(fields) => {
            for (name, value) in fields {
                match value {
                    Value::String(text) if name.eq_ignore_ascii_case("message") => *text = own_words(context, text),
                    other => remove_from_messages(context, other),
                }
            }
        }
        _ => {}
    }
}

fn own_words(context: &RequestContext<'_>, text: &str) -> String {
    let mut quotes = with_address_parts(&context.lines);
    quotes.extend(receiver_reply(text));
    without_quotes(text, &quotes, context.sender)
}
