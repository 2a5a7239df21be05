//! Renders an email as the JSON request for a gateway (`deploy/gateway/openapi.yaml`).

use std::collections::BTreeMap;

use postrider_email::message::{Attachment, EmailHeader, Mailbox, Message, RecipientIndex, mime};
use postrider_net::outbound::body::{JsonAttachments, RequestBody};
use postrider_primitives::rfc3339;
use serde::{Serialize, ser::Error as _};
use serde_json::Value;

use crate::http_api::{List, RequestContext};

#[derive(Serialize)]
struct Request<'a> {
    message_id: String,
    /// Only a mapping gets it. The contract has the key in a header.
    #[serde(skip_serializing_if = "Option::is_none")]
    idempotency_key: Option<String>,
    /// Tells a mapping to turn tracking off, so it is also true for an email that only asks for that.
    #[serde(skip_serializing_if = "Option::is_none")]
    sensitive: Option<bool>,
    internet_message_id: String,
    /// In whole seconds, like the Date header of the email.
    date: String,
    recipients: Vec<Recipient<'a>>,
    from: Address<'a>,
    to: Vec<Address<'a>>,
    cc: Vec<Address<'a>>,
    bcc: Vec<Address<'a>>,
    reply_to: Vec<Address<'a>>,
    subject: &'a str,
    #[serde(skip_serializing_if = "Option::is_none")]
    text: Option<&'a str>,
    #[serde(skip_serializing_if = "Option::is_none")]
    html: Option<&'a str>,
    headers: Vec<Header<'a>>,
    tags: &'a [String],
    metadata: &'a BTreeMap<String, String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    document_type: Option<&'a str>,
    attachments: Vec<File<'a>>,
}

/// Renders the request that sends a message to these recipients only.
pub(super) fn render(message: &Message, recipients: &[(RecipientIndex, &str)]) -> serde_json::Result<RequestBody> {
    let mut contents = JsonAttachments::default();
    let request = contract_request(message, recipients, &mut contents)?;
    contents.into_body(&request)
}

/// The input of a mapping's `request`. Its `to`, `cc` and `bcc` have only the recipients to send to.
pub(super) fn for_mapping(
    message: &Message,
    context: &RequestContext<'_>,
    contents: &mut JsonAttachments,
) -> serde_json::Result<Value> {
    serde_json::to_value(narrowed_request(message, context, contents)?)
}

/// The same without text, HTML and the content of files, for a mapping's `response`.
pub(super) fn without_content(message: &Message, context: &RequestContext<'_>) -> serde_json::Result<Value> {
    let mut request = narrowed_request(message, context, &mut JsonAttachments::default())?;
    request.attachments.iter_mut().for_each(|file| file.content.clear());
    serde_json::to_value(Request { text: None, html: None, ..request })
}

fn narrowed_request<'a>(
    message: &'a Message,
    context: &RequestContext<'a>,
    contents: &mut JsonAttachments,
) -> serde_json::Result<Request<'a>> {
    let list = |list: List| context.mailboxes(list, &message.email).into_iter().map(Address::new).collect();
    Ok(Request {
        idempotency_key: Some(context.idempotency_key(message).to_string()),
        sensitive: Some(message.is_untracked()),
        to: list(List::To),
        cc: list(List::Cc),
        bcc: list(List::Bcc),
        ..contract_request(message, &context.recipients, contents)?
    })
}

fn contract_request<'a>(
    message: &'a Message,
    recipients: &[(RecipientIndex, &'a str)],
    contents: &mut JsonAttachments,
) -> serde_json::Result<Request<'a>> {
    let email = &message.email;
    Ok(Request {
        idempotency_key: None,
        sensitive: None,
        message_id: message.id.to_string(),
        internet_message_id: mime::message_id_header(message),
        date: rfc3339::seconds(mime::sent_at(message)).map_err(serde_json::Error::custom)?,
        recipients: recipients.iter().map(|&(index, address)| Recipient { index: index.0, address }).collect(),
        from: Address::new(&email.from),
        to: addresses(&email.to),
        cc: addresses(&email.cc),
        bcc: addresses(&email.bcc),
        reply_to: addresses(&email.reply_to),
        subject: &email.subject,
        text: email.text.as_deref(),
        html: email.html.as_deref(),
        headers: email.headers.iter().map(|EmailHeader { name, value }| Header { name, value }).collect(),
        tags: &email.tags,
        metadata: &email.metadata,
        document_type: email.document_type.as_deref(),
        attachments: email.attachments.iter().map(|attachment| File::new(attachment, contents)).collect(),
    })
}

#[derive(Serialize)]
struct Recipient<'a> {
    index: u16,
    address: &'a str,
}

#[derive(Serialize)]
struct Address<'a> {
    address: &'a str,
    #[serde(skip_serializing_if = "Option::is_none")]
    name: Option<&'a str>,
}

impl<'a> Address<'a> {
    fn new(mailbox: &'a Mailbox) -> Self {
        Self { address: mailbox.address.as_str(), name: mailbox.name.as_deref() }
    }
}

fn addresses(mailboxes: &[Mailbox]) -> Vec<Address<'_>> {
    mailboxes.iter().map(Address::new).collect()
}

#[derive(Serialize)]
struct Header<'a> {
    name: &'a str,
    value: &'a str,
}

#[derive(Serialize)]
struct File<'a> {
    filename: &'a str,
    content_type: &'a str,
    disposition: &'static str,
    #[serde(skip_serializing_if = "Option::is_none")]
    content_id: Option<&'a str>,
    /// A placeholder, which [`JsonAttachments`] replaces with the file's content in base64.
    content: String,
}

impl<'a> File<'a> {
    fn new(attachment: &'a Attachment, contents: &mut JsonAttachments) -> Self {
        let content_id = attachment.content_id.as_deref();
        Self {
            filename: &attachment.filename,
            content_type: &attachment.content_type,
            disposition: if content_id.is_some() { "inline" } else { "attachment" },
            content_id,
            content: contents.placeholder_for(&attachment.content),
        }
    }
}
