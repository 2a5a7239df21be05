//! Downloads a list as CSV.

use std::{io, sync::Arc};

use axum::body::Body;
use futures_util::{StreamExt as _, stream};
use postrider_operations::operator::{ExportPosition, INCOMPLETE_EXPORT};
use postrider_store::{Actor, ListQuery};

use super::filter;
use crate::{Console, error::PageError, headers, layout::PageReply, request::PageContext};

/// An export whose first part has been read.
struct Download {
    console: Arc<Console>,
    actor: Actor,
    query: ListQuery,
    next: Option<ExportPosition>,
    has_failed: bool,
}

/// Reads each further part only when the browser has taken the one before.
pub(crate) async fn download(context: &PageContext, start: ExportPosition) -> Result<PageReply, PageError> {
    let query = match start {
        ExportPosition::Messages(_) => filter::read_query(context, context.parameters()).await?,
        ExportPosition::Refused(_) => super::refused::read_query(context).await?,
    };
    let actor = context.session.actor();
    let first = context.operator().export(&actor, &query, start).await?;
    let rest = Download { console: context.console.clone(), actor, query, next: first.next, has_failed: false };
    let parts = stream::iter([Ok(first.csv)]).chain(stream::try_unfold(rest, Download::next_part));
    Ok(headers::attachment(&format!("emails-{}.csv", context.now.date()), Body::from_stream(parts)).into())
}

impl Download {
    /// A failure breaks the response off, so that the browser reports a failed download. A proxy may hide that, so the
    /// file first gets a line that says it.
    async fn next_part(mut self) -> io::Result<Option<(Vec<u8>, Self)>> {
        if self.has_failed {
            // This lets the server write that line before it closes the connection.
            tokio::task::yield_now().await;
            return Err(io::Error::other("the export was cut short"));
        }
        let Some(from) = self.next else { return Ok(None) };
        let Ok(page) = self.console.operator.export(&self.actor, &self.query, from).await else {
            self.has_failed = true;
            return Ok(Some((INCOMPLETE_EXPORT.into(), self)));
        };
        self.next = page.next;
        Ok(Some((page.csv, self)))
    }
}
