//! The email of a message: its headers and attachments, the preview of HTML and text, and its source.

use axum::response::{Html, IntoResponse as _};
use http::header::{CONTENT_DISPOSITION, CONTENT_TYPE};
use maud::{Markup, html};

use crate::{
    console::{
        error::PageError,
        format::{self, dl_item},
        headers::PREVIEW_HEADERS,
        layout::Reply,
        parameters::link,
        preview,
        request::PageContext,
        session::Access,
    },
    message::MessageId,
    proto::v1::{self as pb, operator_service_server::OperatorService as _},
};

/// How much of the text and of the source the page shows.
const SHOWN_BYTES: usize = 256 * 1024;

struct Content {
    email: pb::Email,
    mime: bytes::Bytes,
}

pub fn message_id(context: &PageContext) -> Result<MessageId, PageError> {
    context.parameters().message_ids("id")?.pop().ok_or_else(|| PageError::invalid("id", "is missing"))
}

/// The section on the page of a message. If the content cannot be read, the rest of that page is still of use.
pub async fn section(context: &PageContext, id: MessageId) -> Markup {
    let body = match read(context, id).await {
        Ok(content) => html! { (headers(&content.email)) (views(context, &id.to_string(), &content)) },
        Err(PageError::ScopeMissing(_)) => {
            html! { p.muted { "The scope monitor does not show addresses and content." } }
        }
        Err(PageError::NotFound(why)) => html! { p.muted { (format::capitalized(&why)) "." } },
        Err(_) => html! { p.notice.bad { "The content could not be read. Load the page again, or see the log." } },
    };
    html! { section #email .card { h2 { "Email" } (body) } }
}

/// The document in the frame.
pub async fn preview(context: &PageContext) -> Result<Reply, PageError> {
    let Content { email, .. } = read(context, message_id(context)?).await?;
    let document = tokio::task::spawn_blocking(move || preview::document(&email.html, &email.attachments)).await;
    Ok((PREVIEW_HEADERS, Html(document.map_err(|_| PageError::Internal)?)).into_response().into())
}

/// The email as a file.
pub async fn download(context: &PageContext) -> Result<Reply, PageError> {
    let id = message_id(context)?;
    let Content { mime, .. } = read(context, id).await?;
    let disposition = format!("attachment; filename=\"{id}.eml\"");
    Ok(([(CONTENT_TYPE, "message/rfc822"), (CONTENT_DISPOSITION, &disposition)], mime).into_response().into())
}

/// Reads the content. The call records that in the audit log.
async fn read(context: &PageContext, id: MessageId) -> Result<Content, PageError> {
    let request = context.require(Access::Inspect)?.request(pb::GetMessageRequest { message_id: id.to_string() });
    let answer = context.operator().get_message(request).await?.into_inner();
    let missing =
        || PageError::NotFound("the content is not stored: it was erased, or removed after sending".to_owned());
    let email = answer.request.and_then(|request| request.email).ok_or_else(missing)?;
    Ok(Content { email, mime: answer.mime })
}

fn headers(email: &pb::Email) -> Markup {
    let mailboxes = [
        ("From", email.from.as_slice()),
        ("To", &email.to),
        ("Cc", &email.cc),
        ("Bcc", &email.bcc),
        ("Reply-To", &email.reply_to),
    ];
    let mut metadata: Vec<String> = email.metadata.iter().map(|(name, value)| format!("{name}={value}")).collect();
    metadata.sort();
    html! {
        dl {
            (dl_item("Subject", &email.subject))
            @for (name, list) in mailboxes.into_iter().filter(|(_, list)| !list.is_empty()) {
                dt { (name) }
                dd { @for (nth, each) in list.iter().enumerate() { @if nth > 0 { ", " } (mailbox(each)) } }
            }
            (dl_item("Tags", &email.tags.join(", ")))
            (dl_item("Metadata", &metadata.join(", ")))
            @for file in &email.attachments {
                dt { "Attachment" }
                dd {
                    bdi { (file.filename) } " "
                    span.muted { (file.content_type) ", " (format::count(file.content.len() as u64, "byte")) }
                }
            }
        }
    }
}

fn mailbox(mailbox: &pb::Mailbox) -> Markup {
    html! {
        @if mailbox.name.is_empty() { (mailbox.address) } @else { bdi { (mailbox.name) } " <" (mailbox.address) ">" }
    }
}

/// The view that the parameter `view` names, else the first one that the email has.
fn views(context: &PageContext, id: &str, Content { email, mime }: &Content) -> Markup {
    let all =
        [("html", "HTML", email.html.as_bytes()), ("text", "Text", email.text.as_bytes()), ("source", "Source", mime)];
    let views: Vec<(&str, &str, &[u8])> = all.into_iter().filter(|(.., bytes)| !bytes.is_empty()).collect();
    let wanted = views.iter().find(|(view, ..)| *view == context.parameters().get("view"));
    let Some(&(shown, _, bytes)) = wanted.or(views.first()) else { return Markup::default() };
    let limit = if shown == "html" { preview::HTML_BYTES } else { SHOWN_BYTES };
    html! {
        div.heading {
            nav aria-label="Views of the email" {
                @for &(view, text, _) in &views {
                    a href={ (link("message", &[("id", id), ("view", view)])) "#email" }
                        aria-current=[(view == shown).then_some("true")] { (text) }
                }
            }
            @if !mime.is_empty() { a href=(link("download", &[("id", id)])) { "Download as .eml" } }
        }
        @if bytes.len() > limit {
            p.notice.warning { "Only the beginning is shown. The download has the whole email." }
        }
        @if shown == "html" {
            iframe sandbox="" src=(link("preview", &[("id", id)])) title="Preview of the email" {}
            small { "Remote images, scripts and links are disabled. Point at a link to see its address." }
        } @else {
            pre tabindex="0" dir="auto" { (String::from_utf8_lossy(&bytes[..bytes.len().min(limit)])) }
        }
    }
}
