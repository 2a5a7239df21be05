//! Remembers the messages that a confirmation page has counted, so that its form acts on those and on no others.
//!
//! There can be too many for a form, so the session stores them. They are found by all the hidden fields of the form, so
//! the audit log names the selection that was really counted.

use std::time::Duration;

use http::StatusCode;
use maud::html;
use postrider_email::message::MessageId;
use postrider_operations::operator::left_for_next_time;
use time::OffsetDateTime;
use tokio::time::timeout;

use super::filter;
use crate::{
    error::PageError, format, layout::Page, parameters::Parameters, request::PageContext, session::random_token,
};

/// The second count must not keep the result of the action from its page.
const RECOUNT_TIMEOUT: Duration = Duration::from_secs(5);

/// The hidden fields that a form has besides its selection.
pub(super) const FIELDS: [&str; 2] = ["counted_at", "count_id"];

/// Stores the messages that this request has counted, and returns the hidden fields of its form.
pub(super) async fn save(
    context: &PageContext,
    selection: &Parameters,
    ids: &[MessageId],
) -> Result<Parameters, PageError> {
    let fields =
        selection.clone().with("counted_at", &filter::write_time(context.now)).with("count_id", &random_token());
    context.console.sessions.save_preview(&context.session, &fields.link(&context.input.page), ids).await?;
    Ok(fields)
}

/// The messages of the form with these hidden fields; `None` if they are not kept.
pub(super) async fn read(context: &PageContext, fields: &Parameters) -> Result<Option<Vec<MessageId>>, PageError> {
    Ok(context.console.sessions.preview(&context.session, &fields.link(&context.input.page)).await?)
}

/// Like [`read`], but a second submission of the form finds nothing.
pub(super) async fn take(context: &PageContext, fields: &Parameters) -> Result<Option<Vec<MessageId>>, PageError> {
    Ok(context.console.sessions.take_preview(&context.session, &fields.link(&context.input.page)).await?)
}

/// The time from which a period such as `1h` was counted back.
pub(super) fn time(context: &PageContext, fields: &Parameters) -> Result<OffsetDateTime, PageError> {
    Ok(filter::time(fields, "counted_at", context.now)?.unwrap_or(context.now))
}

/// A sentence after a space about the messages that have come to match since the count; empty if there are none. The
/// action is done, so a failure of the second count is no error.
pub(super) async fn left_out(
    previewed: &[MessageId],
    count: impl Future<Output = Result<Vec<MessageId>, PageError>>,
) -> String {
    let matching = timeout(RECOUNT_TIMEOUT, count).await.unwrap_or(Err(PageError::TooSlow));
    match matching.map(|matching| left_for_next_time(previewed, &matching)) {
        Ok(None) => String::new(),
        Ok(Some(text)) => format!(" {}.", format::capitalized(&text)),
        Err(_) => " It could not be checked whether more messages match.".to_owned(),
    }
}

/// The answer to a form whose messages are not kept.
pub(super) fn gone(context: &PageContext, fields: &Parameters) -> Page {
    let body = html! {
        p {
            "It was not carried out this time. The audit log shows what an earlier submission did. "
            "If no entry appears there, nothing was changed."
        }
        div.buttons {
            a.button href="audit" { "Show the audit log" }
            a.button href=(fields.without(&FIELDS).link(&context.input.page)) { "Count again" }
        }
    };
    Page::dialog("This form was already submitted, or is too old", body).with_status(StatusCode::CONFLICT)
}
