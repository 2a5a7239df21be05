//! Shows a received email: its addresses, its attachments, and its body as an HTML document that runs no scripts.

use base64::{Engine as _, prelude::BASE64_STANDARD};
use maud::{Html, html};
use postrider_console::preview::{self, Links};
use postrider_email::{
    eml,
    message::{Attachment, safe_filename},
    policy::{Draft, DraftAttachment, DraftMailbox},
};
use serde_json::Value;

use super::inbox::{Mail, MailContent};

/// The email as its recipient would see it, with links that work; `None` if its content is gone or cannot be read.
pub(super) fn alone(mail: &Mail) -> Option<String> {
    read(mail).map(|email| document(email, ""))
}

/// The same for the frame of the inbox page. Its links open a tab of their own.
pub(super) fn framed(mail: &Mail) -> Option<String> {
    let document = document(read(mail)?, "<style>body { margin: 16px; font-family: sans-serif }</style>");
    // The first `title` is the preview's own. An email cannot set `base`, since the preview removes that element.
    Some(document.replacen("<title>", "<base target=_blank><title>", 1))
}

/// The addresses and the attachments, as the items of a description list.
pub(super) fn headers(mail: &Mail) -> Option<&Html> {
    mail.shown_headers.get_or_init(|| read(mail).map(|email| render_headers(mail, &email))).as_ref()
}

pub(super) fn attachment(mail: &Mail, index: usize) -> Option<DraftAttachment> {
    read(mail)?.attachments.into_iter().nth(index)
}

fn render_headers(mail: &Mail, email: &Draft) -> Html {
    // Only the envelope has the blind copies.
    let mut bcc = mail.recipients.clone();
    bcc.retain(|address| !email.to.iter().chain(&email.cc).any(|named| named.address.eq_ignore_ascii_case(address)));
    let lists = [
        ("From", mailbox_list(email.from.as_slice())),
        ("Reply-To", mailbox_list(&email.reply_to)),
        ("To", mailbox_list(&email.to)),
        ("Cc", mailbox_list(&email.cc)),
        ("Bcc", bcc.join(", ")),
    ];
    html! {
        @for (name, list) in lists.iter().filter(|(_, list)| !list.is_empty()) { dt { (name) } dd { (list) } }
        @if !email.attachments.is_empty() {
            dt { "Attached" }
            dd.links {
                @for (index, file) in email.attachments.iter().enumerate() {
                    a href={ "inbox/" (mail.number) "/attachments/" (index) } { (safe_filename(&file.filename)) }
                }
            }
        }
    }
}

fn mailbox_list(mailboxes: &[DraftMailbox]) -> String {
    let texts = mailboxes.iter().map(
        |DraftMailbox { name, address }| {
            if name.is_empty() { address.clone() } else { format!("{name} <{address}>") }
        },
    );
    Vec::from_iter(texts).join(", ")
}

fn read(mail: &Mail) -> Option<Draft> {
    match &mail.content {
        MailContent::Mime(bytes) => eml::read_delivered(bytes),
        MailContent::Json(bytes) => Some(read_json(&serde_json::from_slice(bytes).ok()?)),
        MailContent::Dropped => None,
    }
}

/// Sanitizes the body of the email, with the HTML `top` before it.
fn document(email: Draft, top: &str) -> String {
    let images =
        email.attachments.into_iter().map(|DraftAttachment { filename, content_type, content, content_id }| {
            Attachment { filename, content_type, content, content_id: Some(content_id) }
        });
    let html = if email.html.is_empty() { text_with_links(&email.text).into_string() } else { email.html };
    preview::document(&format!("{top}{html}"), &images.collect::<Vec<_>>(), Links::Enabled)
}

/// Reads a request to a gateway.
fn read_json(request: &Value) -> Draft {
    let text = |value: &Value| value.as_str().unwrap_or_default().to_owned();
    let files = request["attachments"].as_array().into_iter().flatten().map(|file| DraftAttachment {
        filename: text(&file["filename"]),
        content_type: text(&file["content_type"]),
        content: BASE64_STANDARD.decode(text(&file["content"])).unwrap_or_default().into(),
        content_id: text(&file["content_id"]),
    });
    let mailbox = |value: &Value| DraftMailbox { address: text(&value["address"]), name: text(&value["name"]) };
    let list = |name: &str| request[name].as_array().into_iter().flatten().map(mailbox).collect();
    Draft {
        from: Some(mailbox(&request["from"])),
        reply_to: list("reply_to"),
        to: list("to"),
        cc: list("cc"),
        text: text(&request["text"]),
        html: text(&request["html"]),
        attachments: files.collect(),
        ..Draft::default()
    }
}

fn text_with_links(text: &str) -> Html {
    html! {
        pre style="white-space: pre-wrap" {
            @for word in text.split_inclusive(char::is_whitespace) {
                @let url = word.trim_end().trim_start_matches(['<', '(']).trim_end_matches(['>', ')', '.', ',']);
                @match word.split_once(url).filter(|_| is_link_in_text(url)) {
                    Some((before, after)) => { (before) a href=(url) { (url) } (after) }
                    None => (word),
                }
            }
        }
    }
}

/// A word such as "Note:" is a valid URL too, but is not meant as one.
fn is_link_in_text(word: &str) -> bool {
    (word.contains("://") || word.starts_with("mailto:")) && preview::is_link(word)
}
