//! Tries a mapping on sample emails, to find its mistakes before a real email meets them.

use postrider_net::outbound::SettingsError;
use postrider_primitives::jq::{CallError, Function};
use serde_json::{Value, json};
use url::Url;

use super::{
    mapped_request::{MappedRequest, Mistake},
    mapping::{Mapping, email_without_recipients},
};

const SUBJECT: &str = "Your sample";
const BODY: &str = "Thank you";
const REPLY_TO: &str = "replies@example.com";
const HEADER_VALUE: &str = "value-of-the-header";
const CONTENT_ID: &str = "id-of-the-image";

/// The texts that a request should have if its sample does, each after its name.
const PARTS: [(&str, &str); 5] = [
    ("subject", SUBJECT),
    ("body", BODY),
    ("`reply_to`, so replies go to the address in From", REPLY_TO),
    ("`headers`", HEADER_VALUE),
    ("`content_id`, so the HTML cannot show the image", CONTENT_ID),
];

/// Runs the functions that make requests. Fails if no email or no check could be sent. Otherwise returns a warning for
/// each kind of email that would skip this provider, or arrive changed.
pub(super) fn try_mapping(mapping: &Mapping, url: &Url) -> Result<Vec<String>, SettingsError> {
    if let Some(function) = &mapping.check {
        let mapped = mapping.map_request(function, url, Value::Null);
        mapped.map_err(|mistake| SettingsError::new("mapping", mapping.describe(function, &mistake, false)))?;
    }
    let mut warnings = Vec::new();
    if mapping.lacks_token {
        warnings.push("uses $token, which is null: set `token` or `token_file`".to_owned());
    }
    if let Some(function) = &mapping.request {
        warnings.extend(try_request(mapping, function, url)?);
        if shows_bcc(mapping, function, url) {
            warnings
                .push("the request treats Bcc like To or Cc, so all recipients may see the blind copies".to_owned());
        }
    }
    Ok(warnings)
}

fn try_request(mapping: &Mapping, function: &Function, url: &Url) -> Result<Vec<String>, SettingsError> {
    let mut warnings: Vec<String> = Vec::new();
    for (index, (kind, fields)) in variations().into_iter().enumerate() {
        let email = with_fields(plain_sample(), &fields);
        let mistake = match mapping.map_email(function, url, email.clone()) {
            Ok(mapped) => {
                // Only a warning, since a mapping may encode these texts.
                for part in missing_parts(&email, mapped) {
                    if !warnings.iter().any(|warning| warning.ends_with(part)) {
                        warnings.push(format!("the request for {kind} lacks its {part}"));
                    }
                }
                continue;
            }
            Err(mistake) => mistake,
        };
        let description = mapping.describe(function, &mistake, false);
        // A mapping may refuse the plain sample on purpose, for its sender for example.
        if index == 0 && !matches!(mistake, Mistake::Call(CallError::Raised(_))) {
            return Err(SettingsError::new("mapping", format!("for {kind}, {description}")));
        }
        warnings.push(format!("{kind} would skip this provider: {description}"));
        if index == 0 {
            break;
        }
    }
    Ok(warnings)
}

fn missing_parts(email: &Value, mapped: MappedRequest) -> Vec<&'static str> {
    let email = email.to_string();
    let request = mapped.text_outside_body() + &mapped.body.unwrap_or_default().to_string().to_lowercase();
    let missing = PARTS.into_iter().filter(|(_, text)| email.contains(text) && !request.contains(&text.to_lowercase()));
    missing.map(|(part, _)| part).collect()
}

/// Whether the request stays the same when a recipient moves from Bcc to To or Cc.
fn shows_bcc(mapping: &Mapping, function: &Function, url: &Url) -> bool {
    let plain = plain_sample();
    let bob = json!({"address": "bob@example.org"});
    let lists = [json!({"bcc": [bob]}), json!({"cc": [bob]}), json!({"to": [plain["to"][0], bob]})];
    let [bcc, cc, to] = lists.map(|list| mapping.map_email(function, url, with_fields(plain.clone(), &list)).ok());
    bcc.is_some() && (bcc == cc || bcc == to)
}

/// What is special about each sample, in words and as fields of the contract. The plain one comes first.
fn variations() -> Vec<(&'static str, Value)> {
    let (ada, bob) = (json!({"address": "ada@example.org", "name": "Ada"}), json!({"address": "bob@example.org"}));
    let file = json!({
        "filename": "invoice.pdf", "content_type": "application/pdf", "disposition": "attachment",
        "content": "content-of-the-sample",
    });
    let image = json!({
        "filename": "logo.png", "content_type": "image/png", "disposition": "inline", "content_id": CONTENT_ID,
        "content": "content-of-the-sample",
    });
    vec![
        ("a sample email", json!({})),
        ("an email without HTML", json!({"html": null})),
        ("an email without plain text", json!({"text": null})),
        ("an email without display names", json!({"from": {"address": "shop@example.com"}, "to": [bob]})),
        ("an email with two recipients in To", json!({"to": [ada, bob]})),
        ("an email with Cc", json!({"cc": [bob]})),
        ("an email with Bcc", json!({"bcc": [bob]})),
        ("an email with Reply-To", json!({"reply_to": [{"address": REPLY_TO}]})),
        ("an email with a header", json!({"headers": [{"name": "X-Order", "value": HEADER_VALUE}]})),
        ("an email with an attachment", json!({"attachments": [file]})),
        ("an email with an inline image", json!({"attachments": [image]})),
    ]
}

fn plain_sample() -> Value {
    let email = email_without_recipients();
    let fields = json!({
        "idempotency_key": email["message_id"],
        "from": {"address": "shop@example.com", "name": "Shop"},
        "to": [{"address": "ada@example.org", "name": "Ada"}],
        "subject": SUBJECT, "text": BODY, "html": format!("<p>{BODY}</p>"),
    });
    with_fields(email, &fields)
}

/// Replaces fields of an email, and lists its recipients again.
fn with_fields(mut email: Value, fields: &Value) -> Value {
    for (name, value) in fields.as_object().into_iter().flatten() {
        email[name] = value.clone();
    }
    let mailboxes = ["to", "cc", "bcc"].into_iter().filter_map(|list| email[list].as_array()).flatten();
    let recipient = |(index, mailbox): (usize, &Value)| json!({"index": index, "address": mailbox["address"]});
    email["recipients"] = mailboxes.enumerate().map(recipient).collect();
    email
}

#[cfg(test)]
mod tests;
