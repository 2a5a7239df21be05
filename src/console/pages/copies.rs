//! Renders where a copy of a message went, for the history and for the form that sends another.

use maud::{Html, html};
use postrider_email::message::EmailAddress;
use postrider_operations::status::Copies;
use postrider_store::MessageStatus;

use crate::{format, request::PageContext};

/// "as ID to ADDRESS", and whether it is extra.
pub(super) fn destination(context: &PageContext, copy: &MessageStatus, family: &Copies) -> Html {
    let addresses = Vec::from_iter(copy.recipients.iter().map(EmailAddress::as_str)).join(", ");
    html! {
        "as " (format::message_link(&copy.id.to_string())) " to " (context.hide_from_monitor(&addresses))
        @if family.is_extra(copy.id) { ", an extra copy that counts for nobody" }
    }
}
