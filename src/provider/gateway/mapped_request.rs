//! The request that a mapping returns, and the check that it has each recipient and each attachment of its email.

use http::header::HeaderMap;
use percent_encoding::percent_decode_str;
use postrider_primitives::jq::CallError;
use serde_json::Value;
use url::Url;

/// What `request` or `check` has returned.
#[derive(PartialEq)]
pub(super) struct MappedRequest {
    pub(super) url: Url,
    pub(super) headers: HeaderMap,
    pub(super) body: Option<Value>,
}

impl MappedRequest {
    /// The URL and the values of the headers, in lowercase.
    pub(super) fn text_outside_body(&self) -> String {
        let mut text = percent_decode_str(self.url.as_str()).decode_utf8_lossy().to_lowercase();
        text.extend(self.headers.values().map(|value| String::from_utf8_lossy(value.as_bytes()).to_lowercase()));
        text
    }
}

/// Why the result of a function cannot be used.
#[derive(Debug, thiserror::Error)]
pub(super) enum Mistake {
    /// The text comes from jq, and may quote any value.
    #[error("failed: {0}")]
    Call(#[from] CallError),
    /// The text quotes no value.
    #[error("{0}")]
    Result(String),
}

pub(super) fn mistake(text: impl Into<String>) -> Mistake {
    Mistake::Result(text.into())
}

/// What a request for one email must contain.
pub(super) struct Expected {
    /// The recipients' addresses, in lowercase.
    addresses: Vec<String>,
    /// The placeholders of the attachments.
    contents: Vec<String>,
    /// The email with a mark in each recipient's address. It is set if an address also occurs elsewhere, as when the
    /// sender gets a blind copy. Finding that address in a request then proves nothing.
    marked: Option<Value>,
}

impl Expected {
    /// `email` is the contract's request.
    pub(super) fn of(email: &Value) -> Self {
        let addresses = addresses(email);
        let text = text_with_addresses(email);
        // The contract names a recipient in `recipients`, and in one of `to`, `cc` and `bcc`.
        let is_ambiguous = addresses.iter().any(|address| text.matches(address.as_str()).count() > 2);
        let contents = texts_at(&email["attachments"], "content").map(str::to_owned).collect();
        Self { addresses, contents, marked: is_ambiguous.then(|| with_marks(email.clone())) }
    }

    /// `map` runs the mapping on another email.
    pub(super) fn verify(
        self,
        mapped: &MappedRequest,
        map: impl FnOnce(Value) -> Result<MappedRequest, Mistake>,
    ) -> Result<(), Mistake> {
        let Some(body) = &mapped.body else { return Err(mistake("gives no body")) };
        let mut texts = Vec::new();
        collect_texts(body, &mut texts);
        let is_missing = |content: &String| !texts.iter().any(|text| text.contains(content.as_str()));
        if let Some(index) = self.contents.iter().position(is_missing) {
            return Err(mistake(format!("leaves out attachment {}, or changes its content", index + 1)));
        }
        require_addresses(mapped, &self.addresses)?;
        let Some(marked) = self.marked else { return Ok(()) };
        let addresses = addresses(&marked);
        require_addresses(&map(marked)?, &addresses)
    }
}

fn require_addresses(mapped: &MappedRequest, addresses: &[String]) -> Result<(), Mistake> {
    let text = mapped.body.as_ref().map(text_with_addresses).unwrap_or_default() + &mapped.text_outside_body();
    match addresses.iter().position(|address| !text.contains(address.as_str())) {
        Some(index) => Err(mistake(format!("leaves out recipient {} of {}", index + 1, addresses.len()))),
        None => Ok(()),
    }
}

fn addresses(email: &Value) -> Vec<String> {
    texts_at(&email["recipients"], "address").map(str::to_lowercase).collect()
}

fn texts_at<'a>(list: &'a Value, key: &'a str) -> impl Iterator<Item = &'a str> {
    list.as_array().into_iter().flatten().filter_map(move |item| item[key].as_str())
}

/// Puts a random word and the recipient's position in front of each recipient's address.
fn with_marks(mut email: Value) -> Value {
    let word: u32 = rand::random();
    for lists in [&["recipients"][..], &["to", "cc", "bcc"]] {
        let mut position = 0;
        for list in lists {
            for mailbox in email[*list].as_array_mut().into_iter().flatten() {
                let address = mailbox["address"].as_str().unwrap_or_default();
                mailbox["address"] = format!("{word:08x}-{position}-{address}").into();
                position += 1;
            }
        }
    }
    email
}

/// The keys and texts that may hold an address, in lowercase, one on each line.
fn text_with_addresses(json: &Value) -> String {
    let mut texts = Vec::new();
    collect_texts(json, &mut texts);
    texts.retain(|text| text.contains('@'));
    texts.join("\n").to_lowercase()
}

fn collect_texts<'a>(json: &'a Value, texts: &mut Vec<&'a str>) {
    match json {
        Value::String(text) => texts.push(text),
        Value::Array(items) => items.iter().for_each(|item| collect_texts(item, texts)),
        Value::Object(fields) => {
            for (name, value) in fields {
                texts.push(name);
                collect_texts(value, texts);
            }
        }
        _ => {}
    }
}
